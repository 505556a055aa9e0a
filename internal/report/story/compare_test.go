package story

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/sim/cluster/truth"
)

// TestComparisonReportsRealDifferences compares a run with one that has a shorter grace period and whose machine stays
// off. Random variation must not be reported as a difference.
func TestComparisonReportsRealDifferences(t *testing.T) {
	a, b := nodeFailureRun(), nodeFailureRun()
	a.Source, b.Source = "the other try", "this try"
	a.After = &Snapshot{Workloads: []Workload{{Kind: "deployment", Name: "web", Namespace: "default", Wanted: 4}}}
	b.After = a.After
	for _, run := range []*RunRecord{a, b} {
		for _, p := range run.Pods {
			p.StatusChanges = []PodStatusChange{{p.CreatedAt, "Running", true}}
		}
		run.Pods = slices.DeleteFunc(run.Pods, func(p *PodLifecycle) bool { // the fixture has no restart event for this pod
			return p.Name == "pod/default/agent-k4f2z"
		})
		run.Before.Machines = []truth.Machine{{Name: "worker-1"}}
	}
	b.Steps = b.Steps[:1]
	b.Changes = b.Changes[:len(b.Changes)-2] // the node stays NotReady
	for i := range b.Trace {
		if e := &b.Trace[i]; e.Setting == "node-monitor-grace-period" {
			e.Wait, e.T = 40*time.Second, e.T.Add(-5*time.Second)
		}
	}
	c := Compare(a, b)
	var out bytes.Buffer
	WriteComparison(&out, c, Style{Width: 80})
	golden.Assert(t, "testdata/compare.txt", out.String())
	require.NotNil(t, c.First())
	assert.Equal(t, "node-monitor-grace-period is 50\u00a0s in A, 40\u00a0s in B", c.First().Differs)
	assert.Nil(t, Compare(a, nodeFailureRun()).First(), "a run does not differ from itself")
}
