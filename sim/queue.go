package sim

import (
	"math/bits"
	"slices"
)

// Runner is the action of an event, as an alternative to a closure. Objects that reschedule themselves often implement
// it to avoid allocating.
type Runner interface{ Run() }

// runnerFunc adapts a function to the Runner interface without allocating.
type runnerFunc func()

func (fn runnerFunc) Run() { fn() }

// event is a scheduled action. Events are recycled, so a Timer refers to one by pointer and generation; the queue
// refers to it by index. An event fills exactly one CPU cache line.
type event struct {
	generation uint64
	index      int32
	cause      EventID
	scope      *Scope
	name       string
	runner     Runner
}

// queueItem is an event index and its due time. It contains no pointers, so moving items in the heap needs no GC write
// barriers.
type queueItem struct {
	at         Time
	seq        uint64
	eventIndex int32 // index of the event in Kernel.eventChunks
}

func (q *queueItem) before(b *queueItem) bool { return q.at < b.at || q.at == b.at && q.seq < b.seq }

// queuePosition is the location of a scheduled event in the queue.
type queuePosition struct {
	slot  int32 // slot number across all wheels, or positionInHeap or positionDeferredByFreeze
	index int32 // index within the slot
}

const (
	positionInHeap           = -1 // in the heap; the index is not tracked because it changes too often
	positionDeferredByFreeze = -2 // the event is due, but its scope is frozen
)

// eventQueue holds events ordered by (at, seq). Events due soon are in a heap. Later events are kept unsorted in
// hierarchical timing wheels and move to the heap as their time approaches. Most timers are timeouts that are stopped
// long before they fire, so they are never sorted, and the heap holds little more than the messages in flight.
type eventQueue struct {
	nearTermHeap  []queueItem // 4-ary heap of the events due in or before the slot that contains wheelBaseTime
	wheelBaseTime Time
	length        int
	positions     []queuePosition // indexed by event index
	wheels        [timingWheelCount]timingWheel
}

const (
	wheelSlotBits        = 6
	slotsPerWheel        = 1 << wheelSlotBits
	finestWheelSlotShift = 22 // a slot of the first wheel spans 2^22 ns, about 4 ms
	timingWheelCount     = (63 - finestWheelSlotShift + wheelSlotBits - 1) / wheelSlotBits
)

// timingWheel is one level of the timing wheel. It holds the events whose due time matches queue.wheelBaseTime in all bits above this
// level's bit range, and exceeds it within that range. The bits in the range select the slot. Events within a slot are
// unordered.
type timingWheel struct {
	occupiedSlotBitmap uint64 // bitmap of the non-empty slots
	slots              [slotsPerWheel][]queueItem
	freeSlotBuffers    [][]queueItem // backing arrays of drained slots, kept for reuse
}

// push adds an event that is not yet in the queue.
func (q *eventQueue) push(item queueItem) {
	q.length++
	q.placeItem(item)
}

// placeItem inserts an item into the heap, or into the wheel that covers the highest bit in which its time differs from wheelBaseTime.
func (q *eventQueue) placeItem(item queueItem) {
	if item.at>>finestWheelSlotShift <= q.wheelBaseTime>>finestWheelSlotShift {
		q.positions[item.eventIndex].slot = positionInHeap
		q.nearTermHeap = append(q.nearTermHeap, item)
		q.siftUp(len(q.nearTermHeap)-1, item)
		return
	}
	n := (bits.Len64(uint64(item.at^q.wheelBaseTime)) - 1 - finestWheelSlotShift) / wheelSlotBits
	i := int(item.at>>(finestWheelSlotShift+n*wheelSlotBits)) % slotsPerWheel
	w := &q.wheels[n]
	if last := len(w.freeSlotBuffers) - 1; last >= 0 && w.slots[i] == nil {
		w.slots[i], w.freeSlotBuffers = w.freeSlotBuffers[last], w.freeSlotBuffers[:last]
	}
	q.positions[item.eventIndex] = queuePosition{int32(n*slotsPerWheel + i), int32(len(w.slots[i]))}
	w.slots[i] = append(w.slots[i], item)
	w.occupiedSlotBitmap |= 1 << i
}

// nextTime returns when the earliest event is due; ok is false if the queue is empty.
func (q *eventQueue) nextTime() (at Time, ok bool) {
	if len(q.nearTermHeap) == 0 {
		if q.length == 0 {
			return 0, false
		}
		q.advance()
	}
	return q.nearTermHeap[0].at, true
}

// pop removes and returns the earliest event. The queue must not be empty.
func (q *eventQueue) pop() queueItem {
	if len(q.nearTermHeap) == 0 {
		q.advance()
	}
	q.length--
	top, last := q.nearTermHeap[0], len(q.nearTermHeap)-1
	moved := q.nearTermHeap[last]
	q.nearTermHeap = q.nearTermHeap[:last]
	if last > 0 {
		q.siftDown(0, moved)
	}
	return top
}

// advance moves wheelBaseTime to the next occupied slot and redistributes its events, repeating until the heap is not empty.
func (q *eventQueue) advance() {
	for n := 0; len(q.nearTermHeap) == 0; n++ {
		w := &q.wheels[n]
		if w.occupiedSlotBitmap == 0 {
			continue
		}
		i := bits.TrailingZeros64(w.occupiedSlotBitmap)
		w.occupiedSlotBitmap &^= 1 << i
		width := finestWheelSlotShift + n*wheelSlotBits
		q.wheelBaseTime = (q.wheelBaseTime>>(width+wheelSlotBits)<<wheelSlotBits | Time(i)) << width
		items := w.slots[i]
		// the slot's events move to the heap or to finer wheels
		w.slots[i], w.freeSlotBuffers = nil, append(w.freeSlotBuffers, items[:0])
		for _, item := range items {
			q.placeItem(item)
		}
		n = -1
	}
}

// remove removes the event with index n, which must be in the queue.
func (q *eventQueue) remove(n int32) {
	q.length--
	at := q.positions[n]
	if at.slot == positionInHeap {
		q.removeFromHeap(slices.IndexFunc(q.nearTermHeap, func(item queueItem) bool { return item.eventIndex == n }))
		return
	}
	w := &q.wheels[at.slot/slotsPerWheel]
	i := at.slot % slotsPerWheel
	items := w.slots[i]
	last := len(items) - 1
	if moved := items[last]; moved.eventIndex != n {
		items[at.index] = moved
		q.positions[moved.eventIndex].index = at.index
	}
	w.slots[i] = items[:last]
	if last == 0 {
		w.occupiedSlotBitmap &^= 1 << i
	}
}

func (q *eventQueue) removeFromHeap(i int) {
	last := len(q.nearTermHeap) - 1
	moved := q.nearTermHeap[last]
	q.nearTermHeap = q.nearTermHeap[:last]
	if i < last && !q.siftUp(i, moved) {
		q.siftDown(i, moved)
	}
}

// siftUp places item at heap index i and moves it toward the root as needed. It reports whether the item moved. The
// heap is hand-written because container/heap boxes every item.
func (q *eventQueue) siftUp(i int, item queueItem) bool {
	start := i
	for i > 0 {
		parent := (i - 1) / 4
		if !item.before(&q.nearTermHeap[parent]) {
			break
		}
		q.nearTermHeap[i] = q.nearTermHeap[parent]
		i = parent
	}
	q.nearTermHeap[i] = item
	return i != start
}

func (q *eventQueue) siftDown(i int, item queueItem) {
	items := q.nearTermHeap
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
	q.nearTermHeap[i] = item
}
