package studies

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
)

func TestACombinedLossNamesOnlyWhatNoSingleLossExplains(t *testing.T) {
	down := func(name string, seconds float64) whatif.DegradedWorkload {
		return whatif.DegradedWorkload{Name: "deployment/n/" + name, Down: seconds, Recovers: true}
	}
	report := &whatif.Report{Cases: []*whatif.DisruptionResult{
		{Lost: "node/a,node/b", Workloads: []whatif.DegradedWorkload{down("longer", 600), down("alone", 350), down("both", 340)}},
		{Lost: "node/a", Workloads: []whatif.DegradedWorkload{down("alone", 340), down("longer", 340)}},
	}}
	assert.Equal(t, "Without node/a, n/alone and n/longer are down for 5 min 40 s. Without a and b, n/longer and n/both are down for up to 10 min.",
		strings.ReplaceAll(strings.Join(describeLosses(report), " "), layout.NBSP, " "))
}

func TestAShortenedNodeNameStaysRecognizable(t *testing.T) {
	for name, want := range map[string]string{
		"control-plane/192.168.100.101":             "control-plane/192.168.100.101",
		"control-plane/a-rather-long-name-of-a-box": "control-plane/a-rath...ame-of-a-box",
		"node/ip-10-0-1-1.ec2.internal":             "node/ip-10-0-1-1",
		"192.168.100.101 and 192.168.100.102":       "192.168.100.101 and 192.168.100.102",
	} {
		assert.Equal(t, want, shortenNodeName(name))
	}
}

func TestMoreNodesMeetsNoRequirementUnlessARunHasConfirmedIt(t *testing.T) {
	required, err := (&WhatifOptions{Require: []string{"capacity.moreNodes <= 5"}}).requirements()
	require.NoError(t, err)
	loss := &whatif.DisruptionResult{Capacity: &whatif.Capacity{NoRoom: 9, ExtraNodesNeeded: 3, NodesToAddAreMinimal: true}}
	met, _ := checkRequirement(required[0], loss, true)
	assert.True(t, met)

	loss.Capacity.NodesToAddAreMinimal = false
	met, remark := checkRequirement(required[0], loss, true)
	assert.False(t, met)
	assert.Contains(t, remark, "the search stopped early")
}

func TestAStandalonePodThatIsDownRanksBetweenWorkloadsThatAreDownAndOthers(t *testing.T) {
	degraded := whatif.DegradedWorkload{Name: "deployment/n/web", Wanted: 3, Lowest: 2, Below: 350, Recovers: true}
	pod := whatif.DegradedWorkload{Name: "pod/n/db", Wanted: 1, Down: 600, StillDown: true}
	down := whatif.DegradedWorkload{Name: "deployment/n/api", Wanted: 1, Down: 350, Recovers: true}
	all := []whatif.DegradedWorkload{degraded, pod, down}
	whatif.SortWorkloadsWorstFirst(all)
	assert.Equal(t, []whatif.DegradedWorkload{down, pod, degraded}, all)
}

func TestAnOngoingOutageIsWorseThanALongerOneThatHasEnded(t *testing.T) {
	ended := whatif.DegradedWorkload{Name: "deployment/n/hi", Wanted: 1, Down: 350, Recovers: true}
	ongoing := whatif.DegradedWorkload{Name: "deployment/n/lo", Wanted: 1, Down: 250, StillDown: true}
	plain := strings.NewReplacer(layout.NBSP, " ").Replace

	both := []whatif.DegradedWorkload{ended, ongoing}
	whatif.SortWorkloadsWorstFirst(both)
	assert.Equal(t, "n/lo and n/hi are down, at least one of them for 4 min 10 s or longer",
		plain(describeDownWorkloads(&whatif.Baseline{}, both)))
	assert.Equal(t, "2 (1 ≥4:10)", plain(formatDegradedWorkloads(both, true)))

	ended.Name = ongoing.Name
	single := &whatif.DisruptionResult{Lost: "node/a", Workloads: []whatif.DegradedWorkload{ended}}
	combined := &whatif.DisruptionResult{Lost: "node/a,node/b", Workloads: []whatif.DegradedWorkload{ongoing}}
	cases := []*whatif.DisruptionResult{single, combined}
	whatif.SortWorstFirst(cases)
	assert.Same(t, combined, cases[0])
	assert.Len(t, withoutEffectsOfSingleLosses(combined, cases).Workloads, 1)
}

func TestGoodNewsIsQualifiedByTheOtherResults(t *testing.T) {
	r := &whatif.Report{Cases: []*whatif.DisruptionResult{
		{DrainedNode: "node/a", Workloads: []whatif.DegradedWorkload{{Name: "deployment/n/web", Down: 30, Recovers: true}}},
		{Lost: "zone/a", Capacity: &whatif.Capacity{Budgets: []whatif.BlockingPDB{{Name: "n/job", BlockedBeforeLoss: true}}}},
	}}
	r.ExaminedWorkloadCount = 1
	assert.Contains(t, describeDrains(r)[0], "But the PDB n/job allows no eviction")
	r.Plan = &whatif.MaintenancePlan{}
	assert.Contains(t, strings.Join(describeMaintenance(r), " "), "in the worst placement, n/web is down for 30")
}
