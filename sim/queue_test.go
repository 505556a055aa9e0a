package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// TestQueueOrdersByTimeThenSequence applies random pushes, pops and removals with near and distant due times, and
// compares the queue with a sorted slice.
func TestQueueOrdersByTimeThenSequence(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q eventQueue
		var model []queueItem // the expected contents, in sorted order
		now := Time(0)
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				ahead := Time(rapid.IntRange(0, 20).Draw(t, "ahead")) << rapid.IntRange(0, 58-5).Draw(t, "shift")
				n := len(q.positions)
				q.positions = append(q.positions, queuePosition{})
				item := queueItem{at: now + ahead, seq: uint64(n), eventIndex: int32(n)}
				q.push(item)
				i, _ := slices.BinarySearchFunc(model, item, compareQueueItems)
				model = slices.Insert(model, i, item)
			},
			"look": func(t *rapid.T) {
				at, ok := q.nextTime()
				require.Equal(t, len(model) > 0, ok)
				if ok {
					require.Equal(t, model[0].at, at)
				}
			},
			"pop": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip("empty")
				}
				first := q.pop()
				require.Equal(t, model[0], first)
				now, model = first.at, model[1:]
			},
			"remove": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip("empty")
				}
				i := rapid.IntRange(0, len(model)-1).Draw(t, "which")
				q.remove(model[i].eventIndex)
				model = append(model[:i:i], model[i+1:]...)
			},
			"": func(t *rapid.T) { requireQueueInvariants(t, &q, len(model)) },
		})
	})
}

func compareQueueItems(a, b queueItem) int {
	if a.before(&b) {
		return -1
	}
	return 1
}

// requireQueueInvariants checks the invariants that the queue maintains between calls.
func requireQueueInvariants(t *rapid.T, q *eventQueue, length int) {
	require.Equal(t, length, q.length)
	found := len(q.nearTermHeap)
	for i, item := range q.nearTermHeap {
		require.EqualValues(t, positionInHeap, q.positions[item.eventIndex].slot)
		require.LessOrEqual(t, item.at>>finestWheelSlotShift, q.wheelBaseTime>>finestWheelSlotShift)
		require.False(t, i > 0 && item.before(&q.nearTermHeap[(i-1)/4]), "a child before its parent")
	}
	for n := range q.wheels {
		w := &q.wheels[n]
		for i, items := range w.slots {
			require.Equal(t, len(items) > 0, w.occupiedSlotBitmap>>i&1 == 1)
			found += len(items)
			for at, item := range items {
				require.Equal(t, queuePosition{int32(n*slotsPerWheel + i), int32(at)}, q.positions[item.eventIndex])
				require.Greater(t, item.at>>finestWheelSlotShift, q.wheelBaseTime>>finestWheelSlotShift)
			}
		}
	}
	require.Equal(t, length, found)
}
