package story

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func formatNodeTimeouts(run *RunRecord) (waits []string) {
	for _, w := range run.NodeTimeouts() {
		waits = append(waits, fmt.Sprintf("%s %s-%s %s %s", w.Node, FormatClock(w.From), FormatClock(w.To), w.State, w.Setting))
	}
	return waits
}

// TestNodeWaitsCoverGracePeriodAndToleration checks both waits: from the last heartbeat to NotReady, and from there to
// the eviction. A controller manager that takes over in between restarts the timer.
func TestNodeWaitsCoverGracePeriodAndToleration(t *testing.T) {
	const second = "worker-1 1:50-6:50 300\u00a0s tolerationSeconds"
	run := nodeFailureRun()
	assert.Equal(t, []string{"worker-1 0:59-1:50 51\u00a0s node-monitor-grace-period", second}, formatNodeTimeouts(run))
	run.Changes = append(run.Changes,
		StateChange{Time: run.Start.Add(65 * time.Second), Kind: LeaderChange, Name: "kube-controller-manager"},
		StateChange{Time: run.Start.Add(80 * time.Second), Kind: LeaderChange, Name: "kube-controller-manager", Leaders: []string{"cp-1"}})
	assert.Equal(t, []string{"worker-1 1:20-1:50 30\u00a0s node-monitor-grace-period", second}, formatNodeTimeouts(run))
}
