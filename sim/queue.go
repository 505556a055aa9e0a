package sim

import (
	"math/bits"
	"slices"
)

// Runner is the action of an event, as an alternative to a closure. Objects that reschedule themselves often implement
// it to avoid allocating.
type Runner interface{ Run() }

// callback adapts a function to the Runner interface without allocating.
type callback func()

func (fn callback) Run() { fn() }

// event is a scheduled action. Events are recycled, so a Timer refers to one by pointer and generation; the queue
// refers to it by index. An event fills exactly one CPU cache line.
type event struct {
	gen    uint64
	index  int32
	cause  EventID
	scope  *Scope
	name   string
	runner Runner
}

// queueItem is an event index and its due time. It contains no pointers, so moving items in the heap needs no GC write
// barriers.
type queueItem struct {
	at         Time
	seq        uint64
	eventIndex int32 // index of the event in Kernel.events
}

func (a *queueItem) before(b *queueItem) bool { return a.at < b.at || a.at == b.at && a.seq < b.seq }

// queuePosition is the location of a scheduled event in the queue.
type queuePosition struct {
	slot  int32 // slot number across all wheels, or inHeap or stashed
	index int32 // index within the slot
}

const (
	inHeap  = -1 // in the heap; the index is not tracked because it changes too often
	stashed = -2 // the event is due, but its scope is frozen
)

// queue holds events ordered by (at, seq). Events due soon are in a heap. Later events are kept unsorted in
// hierarchical timing wheels and move to the heap as their time approaches. Most timers are timeouts that are stopped
// long before they fire, so they are never sorted, and the heap holds little more than the messages in flight.
type queue struct {
	near      []queueItem // 4-ary heap of the events due in or before the slot that contains base
	base      Time
	length    int
	positions []queuePosition // indexed by event index
	wheels    [wheelCount]wheel
}

const (
	slotBits        = 6
	slotCount       = 1 << slotBits
	finestSlotShift = 22 // a slot of the first wheel spans 2^22 ns, about 4 ms
	wheelCount      = (63 - finestSlotShift + slotBits - 1) / slotBits
)

// wheel is one level of the timing wheel. It holds the events whose due time matches queue.base in all bits above this
// level's bit range, and exceeds it within that range. The bits in the range select the slot. Events within a slot are
// unordered.
type wheel struct {
	occupied uint64 // bitmap of the non-empty slots
	slots    [slotCount][]queueItem
	spare    [][]queueItem // backing arrays of drained slots, kept for reuse
}

// push adds an event that is not yet in the queue.
func (q *queue) push(item queueItem) {
	q.length++
	q.put(item)
}

// put inserts an item into the heap, or into the wheel that covers the highest bit in which its time differs from base.
func (q *queue) put(item queueItem) {
	if item.at>>finestSlotShift <= q.base>>finestSlotShift {
		q.positions[item.eventIndex].slot = inHeap
		q.near = append(q.near, item)
		q.siftUp(len(q.near)-1, item)
		return
	}
	n := (bits.Len64(uint64(item.at^q.base)) - 1 - finestSlotShift) / slotBits
	i := int(item.at>>(finestSlotShift+n*slotBits)) % slotCount
	w := &q.wheels[n]
	if last := len(w.spare) - 1; last >= 0 && w.slots[i] == nil {
		w.slots[i], w.spare = w.spare[last], w.spare[:last]
	}
	q.positions[item.eventIndex] = queuePosition{int32(n*slotCount + i), int32(len(w.slots[i]))}
	w.slots[i] = append(w.slots[i], item)
	w.occupied |= 1 << i
}

// nextTime returns when the earliest event is due; ok is false if the queue is empty.
func (q *queue) nextTime() (at Time, ok bool) {
	if len(q.near) == 0 {
		if q.length == 0 {
			return 0, false
		}
		q.advance()
	}
	return q.near[0].at, true
}

// pop removes and returns the earliest event. The queue must not be empty.
func (q *queue) pop() queueItem {
	if len(q.near) == 0 {
		q.advance()
	}
	q.length--
	top, last := q.near[0], len(q.near)-1
	moved := q.near[last]
	q.near = q.near[:last]
	if last > 0 {
		q.siftDown(0, moved)
	}
	return top
}

// advance moves base to the next occupied slot and redistributes its events, repeating until the heap is not empty.
func (q *queue) advance() {
	for n := 0; len(q.near) == 0; n++ {
		w := &q.wheels[n]
		if w.occupied == 0 {
			continue
		}
		i := bits.TrailingZeros64(w.occupied)
		w.occupied &^= 1 << i
		width := finestSlotShift + n*slotBits
		q.base = (q.base>>(width+slotBits)<<slotBits | Time(i)) << width
		items := w.slots[i]
		w.slots[i], w.spare = nil, append(w.spare, items[:0]) // the slot's events move to the heap or to finer wheels
		for _, item := range items {
			q.put(item)
		}
		n = -1
	}
}

// remove removes the event with index n, which must be in the queue.
func (q *queue) remove(n int32) {
	q.length--
	at := q.positions[n]
	if at.slot == inHeap {
		q.removeNear(slices.IndexFunc(q.near, func(item queueItem) bool { return item.eventIndex == n }))
		return
	}
	w, i := &q.wheels[at.slot/slotCount], at.slot%slotCount
	items := w.slots[i]
	last := len(items) - 1
	if moved := items[last]; moved.eventIndex != n {
		items[at.index] = moved
		q.positions[moved.eventIndex].index = at.index
	}
	w.slots[i] = items[:last]
	if last == 0 {
		w.occupied &^= 1 << i
	}
}

func (q *queue) removeNear(i int) {
	last := len(q.near) - 1
	moved := q.near[last]
	q.near = q.near[:last]
	if i < last && !q.siftUp(i, moved) {
		q.siftDown(i, moved)
	}
}

// siftUp places item at heap index i and moves it toward the root as needed. It reports whether the item moved. The
// heap is hand-written because container/heap boxes every item.
func (q *queue) siftUp(i int, item queueItem) bool {
	start := i
	for i > 0 {
		parent := (i - 1) / 4
		if !item.before(&q.near[parent]) {
			break
		}
		q.near[i] = q.near[parent]
		i = parent
	}
	q.near[i] = item
	return i != start
}

func (q *queue) siftDown(i int, item queueItem) {
	items := q.near
	for {
		first := 4*i + 1
		if first >= len(items) {
			break
		}
		least := first
		for child := first + 1; child < first+4 && child < len(items); child++ {
			if items[child].before(&items[least]) {
				least = child
			}
		}
		if !items[least].before(&item) {
			break
		}
		items[i] = items[least]
		i = least
	}
	q.near[i] = item
}
