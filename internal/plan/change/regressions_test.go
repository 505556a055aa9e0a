package change

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ksim/internal/plan/whatif"
)

const web = "deployment/shop/web"

func lose(target string, state whatif.State, seconds float64) *whatif.DisruptionResult {
	w := whatif.DegradedWorkload{Name: web, State: state, Down: seconds, StillDown: seconds == 600}
	return &whatif.DisruptionResult{Lost: target, Workloads: []whatif.DegradedWorkload{w}}
}

// loseLate returns a loss whose outage begins the given number of seconds before the run ends, and outlasts it.
func loseLate(target string, seconds float64) *whatif.DisruptionResult {
	result := loseForGood(target, "A")
	result.Workloads[0].Down = seconds
	return result
}

// loseForGood returns a loss after which the pod does not come back.
func loseForGood(target, why string) *whatif.DisruptionResult {
	result := lose(target, whatif.StateNoPod, 600)
	result.Workloads[0].NotRescheduled = []whatif.MissingPod{{Pod: "shop/web-1", Why: why}}
	return result
}

func drainWithOutage(node string, seconds float64) *whatif.DisruptionResult {
	result := lose("", whatif.StateNoPod, seconds)
	result.DrainedNode = node
	return result
}

func blockedDrain(node string) *whatif.DisruptionResult {
	return &whatif.DisruptionResult{DrainedNode: node, BlockedDrains: []whatif.BlockedEviction{{Workload: web, PDBName: "shop/web", Why: "why"}}}
}

func TestCasesOfOneKindAreComparedByTheirWorstResult(t *testing.T) {
	type cases = []*whatif.DisruptionResult
	const noPod = whatif.StateNoPod
	for _, test := range []struct {
		name          string
		before, after cases
		want          string
	}{
		{"another node", cases{lose("node/1", noPod, 341)}, cases{lose("control-plane/2", noPod, 350)}, ""},
		{"30 s longer", cases{lose("node/1", noPod, 341)}, cases{lose("node/1", noPod, 371)}, ""},
		{"fewer pods", nil, cases{lose("node/1", whatif.StateDegraded, 0)}, ""},
		{"a less severe state", cases{lose("zone/a", noPod, 341)}, cases{lose("zone/a", whatif.StateBelowQuorum, 341)}, ""},
		{"a short outage in a drain", nil, cases{drainWithOutage("node/1", 2)}, ""},
		{"a drain that was blocked", cases{blockedDrain("node/1")}, cases{drainWithOutage("node/1", 60)}, ""},
		{"another blocked drain", cases{blockedDrain("node/1")}, cases{blockedDrain("node/2")}, ""},
		{"31 s longer", cases{lose("node/1", noPod, 341)}, cases{lose("node/1", noPod, 372)},
			"This change lengthens the outage of shop/web from 5 min 41 s to 6 min 12 s when node 1 fails"},
		{"a late outage that does not end", cases{lose("node/1", noPod, 341)}, cases{lose("node/1", noPod, 341), loseLate("node/2", 251)},
			"This change turns an outage of shop/web that ends after 5 min 41 s into one that outlasts the run when node 2 fails (A)"},
		{"a longer outage that does not end", cases{lose("node/1", noPod, 341)}, cases{loseLate("node/1", 500)},
			"This change lengthens the outage of shop/web from 5 min 41 s to at least 8 min 20 s when node 1 fails (A)"},
		{"an outage that now ends", cases{loseLate("node/1", 251)}, cases{lose("node/1", noPod, 341)}, ""},
		{"an outage that did not end before", cases{loseLate("node/1", 251)}, cases{loseLate("node/2", 260)}, ""},
		{"a milder state that does not end", nil, cases{lose("node/1", noPod, 341), lose("node/2", whatif.StateBelowQuorum, 600)},
			"This change leaves shop/web without a ready pod for 5 min 41 s when node 1 fails" +
				"This change leaves shop/web below its quorum of 0 for at least 10 min when node 2 fails"},
		{"another kind", cases{lose("zone/a", noPod, 341)}, cases{lose("zone/a", noPod, 341), lose("node/1", noPod, 341)},
			"This change leaves shop/web without a ready pod for 5 min 41 s when node 1 fails"},
		{"several zones", nil, cases{lose("zone/c", noPod, 600), lose("zone/a", noPod, 600), lose("zone/b", noPod, 600)},
			"This change leaves shop/web without a ready pod for at least 10 min when zone a, b or c fails"},
		{"one reason", nil, cases{loseForGood("node/2", "A"), loseForGood("node/1", "A")},
			"This change leaves shop/web without a ready pod for at least 10 min when node 1 or 2 fails (A)"},
		{"two reasons", nil, cases{loseForGood("node/3", "A"), loseForGood("node/1", "B"), loseForGood("node/2", "B")},
			"This change leaves shop/web without a ready pod for at least 10 min when node 3 fails (A), or when node 1 or 2 fails (B)"},
		{"a reason for some cases", nil, cases{lose("node/1", noPod, 341), loseForGood("node/2", "A")},
			"This change leaves shop/web without a ready pod for as long as 10 min or more when node 2 fails (A), or when node 1 fails"},
		{"many reasons", nil, cases{loseForGood("node/1", "A"), loseForGood("node/2", "B"), loseForGood("node/3", "C"), loseForGood("node/4", "D")},
			"This change leaves shop/web without a ready pod for at least 10 min when node 1, 2, 3 or 4 fails (with node/1: A)"},
		{"a long outage in a drain", cases{drainWithOutage("node/1", 2)}, cases{drainWithOutage("node/1", 60)},
			"This change lengthens the outage of shop/web from 2 s to 60 s when node 1 is drained"},
		{"a blocked drain", nil, cases{blockedDrain("node/1"), blockedDrain("node/2")},
			"This change makes shop/web block the drain of node 1 or 2 (PodDisruptionBudget shop/web: why)"},
	} {
		c := &checker{report: &whatif.Report{}, ObserveFor: 10 * time.Minute, original: &clusterVariant{}}
		got := ""
		for _, r := range regressions(exposuresOf(test.before), exposuresOf(test.after)) {
			got += c.describe(r)
		}
		assert.Equal(t, test.want, got, test.name)
	}
}
