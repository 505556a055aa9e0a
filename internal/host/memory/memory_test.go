package memory

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/host/memory/huge"
)

func TestHeapGrowsWithTheLiveHeapAndTheFreeMemory(t *testing.T) {
	for name, c := range map[string]struct{ live, ceiling, want uint64 }{ // in MiB
		"a small heap fills the budget":     {100, 20000, 424},
		"a larger one doubles":              {1000, 20000, 2000},
		"unless memory is short":            {1000, 2000, 1400},
		"the largest cluster":               {5200, 20000, 6736},
		"a huge heap grows by a fifth":      {20000, 100000, 24000},
		"growth ends at the ceiling":        {1000, 1200, 1200},
		"a small machine has less budget":   {10, 400, 100},
		"an exhausted heap still gets room": {1000, 1050, 1100},
	} {
		assert.Equal(t, c.want, heapLimit(DefaultHeapBudget, c.live<<20, c.ceiling<<20)>>20, name)
	}
}

// newTestTuner returns a GCTuner that only the test drives. It does not follow the runtime's own collections, because it would do
// so on another goroutine, at a moment that the test cannot know.
func newTestTuner(t *testing.T) *GCTuner {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	t.Cleanup(func() {
		debug.SetGCPercent(100)
		debug.SetMemoryLimit(math.MaxInt64)
	})
	EnableGCTuning()
	tuner := &GCTuner{budget: DefaultHeapBudget}
	tuner.setLimit(minRuntimeHeap)
	return tuner
}

func TestMemoryIsExhaustedWhenTheLiveHeapNearsTheLimit(t *testing.T) {
	SetLimit(100 << 20)
	defer SetLimit(0)
	tuner := newTestTuner(t)
	tuner.collectNow()
	assert.False(t, tuner.Exhausted())
	held := make([]byte, 90<<20)
	tuner.setLimit(heapSize()) // as after a collection that the runtime has started
	tuner.CollectIfNeeded()
	assert.True(t, tuner.Exhausted())
	runtime.KeepAlive(held)
	tuner.collectNow()
	assert.False(t, tuner.Exhausted())
}

func TestCollectsOnlyWhenLimitIsReached(t *testing.T) {
	const forcedCyclesMetric = "/gc/cycles/forced:gc-cycles"
	tuner := newTestTuner(t)
	before := readMetric(forcedCyclesMetric)
	tuner.CollectIfNeeded()
	assert.Equal(t, before, readMetric(forcedCyclesMetric))
	tuner.gcTriggerBytes = 1
	tuner.CollectIfNeeded()
	assert.Equal(t, before+1, readMetric(forcedCyclesMetric))
	assert.EqualValues(t, DefaultHeapBudget, tuner.gcTriggerBytes)

	held := make([]byte, 32<<20) // so that the test's own allocations make no difference
	tuner.gcTriggerBytes = heapSize() * 3 / 2
	tuner.CollectIfNeeded()
	assert.Equal(t, before+1, readMetric(forcedCyclesMetric))
	tuner.CollectAfterRun() // more than half of the limit is in use
	assert.Equal(t, before+2, readMetric(forcedCyclesMetric))
	runtime.KeepAlive(held)
}

func TestRuntimeDoesNotStartACollectionBeforeTheTuner(t *testing.T) {
	const limitMiB = 12000
	SetLimit(limitMiB << 20)
	defer SetLimit(0)
	tuner := newTestTuner(t)
	for _, liveMiB := range []uint64{10, 300, 1000, 3000, 6000} {
		live := liveMiB << 20
		tuner.setLimit(live)
		runtimeLimit := uint64(debug.SetMemoryLimit(-1))
		earliestStart := live + (runtimeLimit-live)*70/100
		assert.Greater(t, earliestStart, tuner.gcTriggerBytes, "with %d MiB live", liveMiB)
	}
	for _, liveMiB := range []uint64{6000, 8000, 9000} {
		tuner.setLimit(liveMiB << 20)
		assert.Less(t, debug.SetMemoryLimit(-1), int64(limitMiB<<20), "with %d MiB live", liveMiB)
	}
}

func TestUserGOGCDisablesTuning(t *testing.T) {
	t.Setenv("GOGC", "100")
	EnableGCTuning()
	tuner := NewGCTuner(DefaultHeapBudget)
	assert.Zero(t, tuner.gcTriggerBytes)
	tuner.CollectIfNeeded()
}

func TestHugePagesCoverTheBudget(t *testing.T) {
	assert.Equal(t, DefaultHeapBudget, huge.HugePageHeapBytes)
}

func TestHugePagesGrowAheadOfTheHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	const mb = 1 << 20
	for name, c := range map[string]struct {
		heap, ceiling uint64
		extensions    []int
	}{
		"a small heap":                       {heap: 200 * mb, ceiling: 20000 * mb},
		"a heap that fills the range":        {heap: 400 * mb, ceiling: 20000 * mb, extensions: []int{400 * mb}},
		"at most half of the limit":          {heap: 600 * mb, ceiling: 2000 * mb, extensions: []int{600 * mb}},
		"at most 4 GiB":                      {heap: 3000 * mb, ceiling: 20000 * mb, extensions: []int{3696 * mb}},
		"a heap above half of the limit":     {heap: 1100 * mb, ceiling: 2000 * mb},
		"a limit that leaves no room at all": {heap: 300 * mb, ceiling: 800 * mb},
	} {
		var extensions []int
		pages := hugePageRange{size: 400 * mb, extend: func(bytes int) { extensions = append(extensions, bytes) }}
		pages.extendBeforeCollection(c.heap, c.ceiling)
		pages.extendBeforeCollection(c.heap, c.ceiling)
		assert.Equal(t, c.extensions, extensions, name)
	}
}
