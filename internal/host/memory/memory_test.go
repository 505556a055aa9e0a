package memory

import (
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

func TestMemoryIsExhaustedWhenTheLiveHeapNearsTheLimit(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	EnableGCTuning()
	SetLimit(100 << 20)
	defer SetLimit(0)
	k := NewGCTuner(DefaultHeapBudget)
	k.collectNow()
	assert.False(t, k.Exhausted())
	held := make([]byte, 90<<20)
	k.lock.Lock()
	k.setLimit(heapSize()) // as after a collection that the runtime has started
	k.lock.Unlock()
	k.CollectIfNeeded()
	assert.True(t, k.Exhausted())
	runtime.KeepAlive(held)
	k.collectNow()
	assert.False(t, k.Exhausted())
}

func TestCollectsOnlyWhenLimitIsReached(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	defer debug.SetGCPercent(100)
	EnableGCTuning()
	var before, after debug.GCStats
	k := NewGCTuner(DefaultHeapBudget)
	debug.ReadGCStats(&before)
	k.CollectIfNeeded()
	debug.ReadGCStats(&after)
	assert.Equal(t, before.NumGC, after.NumGC)
	k.limit = 1
	k.CollectIfNeeded()
	debug.ReadGCStats(&after)
	assert.Equal(t, before.NumGC+1, after.NumGC)
	assert.EqualValues(t, DefaultHeapBudget, k.limit)

	k.limit = heapSize() * 3 / 2
	k.CollectIfNeeded()
	k.CollectAfterRun() // more than half of the limit is in use
	debug.ReadGCStats(&after)
	assert.Equal(t, before.NumGC+2, after.NumGC)
}

func TestUserGOGCDisablesTuning(t *testing.T) {
	t.Setenv("GOGC", "100")
	EnableGCTuning()
	k := NewGCTuner(DefaultHeapBudget)
	assert.Zero(t, k.limit)
	k.CollectIfNeeded()
}

func TestHugePagesCoverTheBudget(t *testing.T) {
	assert.Equal(t, DefaultHeapBudget, huge.HugePageHeapBytes)
}
