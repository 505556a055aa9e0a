package memory

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// fakeHeap is a heap of 1000 bytes.
type fakeHeap struct {
	lock                sync.Mutex
	live, garbage, peak uint64
}

func (h *fakeHeap) usage() (live, ceiling uint64) {
	h.lock.Lock()
	defer h.lock.Unlock()
	return h.live, 1000
}

func (h *fakeHeap) collectNow() (before, after uint64) {
	h.lock.Lock()
	defer h.lock.Unlock()
	before = h.live + h.garbage
	h.garbage = 0
	return before, h.live
}

func (h *fakeHeap) allocateByte() {
	h.lock.Lock()
	defer h.lock.Unlock()
	h.live++
	h.peak = max(h.peak, h.live)
}

func (h *fakeHeap) release(size uint64) {
	h.lock.Lock()
	defer h.lock.Unlock()
	h.live -= size
	h.garbage = size
}

// runThrottled starts runs of the given sizes at once. Each allocates one byte per second of the test's fake clock.
func runThrottled(t *testing.T, sizes ...uint64) (peak uint64, took time.Duration) {
	synctest.Test(t, func(*testing.T) {
		began := time.Now()
		heap := &fakeHeap{}
		throttle := newThrottle(heap)
		var runs sync.WaitGroup
		for _, size := range sizes {
			runs.Go(func() {
				throttle.Begin()
				for range size {
					time.Sleep(time.Second)
					heap.allocateByte()
					throttle.PauseIfNeeded()
				}
				heap.release(size)
				throttle.End(true)
			})
		}
		runs.Wait()
		peak = heap.peak
		took = time.Since(began)
	})
	return peak, took
}

func TestSmallRunsAreNotThrottled(t *testing.T) {
	_, took := runThrottled(t, 20, 20, 20, 20)
	assert.Equal(t, 20*time.Second, took)
}

func TestLargeRunsTogetherStayWithinTheMemory(t *testing.T) {
	for _, sizes := range [][]uint64{{800, 800, 800, 800}, {300, 300, 300, 300, 300, 300}, {40, 40, 700, 700}} {
		peak, _ := runThrottled(t, sizes...)
		assert.LessOrEqual(t, peak, uint64(1000), sizes)
	}
}

func TestRunsThatFitProceedInParallelAfterTheFirst(t *testing.T) {
	_, took := runThrottled(t, 150, 150, 150, 150)
	assert.Less(t, took, 300*time.Second)
}
