package memory

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/host/memory/huge"
)

func TestHeapLimitIsBudgetOrScalesWithLiveHeap(t *testing.T) {
	assert.EqualValues(t, DefaultHeapBudget, heapLimit(DefaultHeapBudget, 0))
	assert.EqualValues(t, DefaultHeapBudget, heapLimit(DefaultHeapBudget, 300<<20))
	assert.EqualValues(t, 1400<<20, heapLimit(InteractiveHeapBudget, 1000<<20))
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
