package memory

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/host/memory/huge"
)

func TestHeapMayGrowToTheBudgetAndBeyondItByAShareOfWhatIsAlive(t *testing.T) {
	assert.EqualValues(t, Budget, limit(Budget, 0))
	assert.EqualValues(t, Budget, limit(Budget, 300<<20))
	assert.EqualValues(t, 1400<<20, limit(Small, 1000<<20))
}

func TestACollectionIsMadeWhenTheLimitIsReachedAndNotBefore(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	defer debug.SetGCPercent(100)
	Enable()
	var before, after debug.GCStats
	k := Keep(Budget)
	debug.ReadGCStats(&before)
	k.Look()
	debug.ReadGCStats(&after)
	assert.Equal(t, before.NumGC, after.NumGC)
	k.limit = 1
	k.Look()
	debug.ReadGCStats(&after)
	assert.Equal(t, before.NumGC+1, after.NumGC)
	assert.EqualValues(t, Budget, k.limit)

	k.limit = heap() * 3 / 2
	k.Look()
	k.Ended() // more than half of the limit is in use
	debug.ReadGCStats(&after)
	assert.Equal(t, before.NumGC+2, after.NumGC)
}

func TestWhoeverHasSetTheCollectorIsLeftAlone(t *testing.T) {
	t.Setenv("GOGC", "100")
	Enable()
	k := Keep(Budget)
	assert.Zero(t, k.limit)
	k.Look()
}

func TestHugePagesCoverTheBudget(t *testing.T) {
	assert.Equal(t, Budget, huge.Size)
}
