package cockpit

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/sim/cluster/truth"
)

// Long names that differ only at the end stay distinct when they are abbreviated.
func TestLongNamesOfMachinesStayDistinct(t *testing.T) {
	names := []string{"worker-1", "gke-production-default-pool-4b1c9e7a-x1k2", "gke-production-default-pool-4b1c9e7a-p9qz",
		"gke-production-default-pool-4b1c9e7b-p9qz", "ip-10-0-12-34.eu-central-1.compute.internal",
		"ip-10-0-13-34.eu-central-1.compute.internal"}
	var machines []truth.Machine
	for _, name := range names {
		machines = append(machines, truth.Machine{Name: name})
	}
	require.Equal(t, "worker-1 gke-..c9e7a-x1k2 gke-..c9e7a-p9qz gke-..c9e7b-p9qz ip-..10-0-12-34 ip-..10-0-13-34",
		newNameShortener(machines).Replace(strings.Join(names, " ")))
	require.Equal(t, names[1], newNameShortener(machines[:1]).Replace(names[1]))
	parts := []truth.Machine{{Name: "prod-frontend-node-1"}, {Name: "prod-backend-node-1"}}
	require.Equal(t, "prod-..tend-node-1 prod-..kend-node-1",
		newNameShortener(parts).Replace("prod-frontend-node-1 prod-backend-node-1"))
}

// Many workers are collapsed into one row per zone, which shows how many have problems now and had them earlier.
func TestManyWorkersAreFoldedByZone(t *testing.T) {
	f := &clusterFrame{viewTime: 100, rows: []*overviewRow{{name: "cp-1"}}}
	run := &story.RunRecord{}
	for i := range maxWorkerRows + 1 {
		name := string(rune('a' + i))
		r := &overviewRow{name: name, isMachine: true, workerGroup: "zone " + string(rune('a'+i%2))}
		run.Changes = append(run.Changes, story.StateChange{Kind: story.PowerChange, Name: name, State: story.MachineUp})
		if i <= 2 {
			run.Changes[i].State = story.MachineDown
			r.unhealthy, r.problemIntervals = true, []problemInterval{{from: 40, to: 100, labelVariants: []string{"OFF"}}}
		}
		f.rows = append(f.rows, r)
	}
	f.stateHistory = run.IndexStates()
	f.collapseWorkers()
	folded := f.collapsedRows
	require.Len(t, folded, 3)
	require.Equal(t, "zone a: 13 nodes, 2 unhealthy", folded[1].name+": "+folded[1].state)
	require.Equal(t, []problemInterval{{from: 40, to: 100, labelVariants: []string{"2 unhealthy", "2"}}}, folded[1].problemIntervals)
	f.rows = f.rows[:maxWorkerRows+1]
	f.collapseWorkers()
	require.Equal(t, f.rows, f.collapsedRows)
}
