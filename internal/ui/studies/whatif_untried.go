package studies

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/plan/change"
	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// caseSelection holds the losses and drains that ksim whatif simulates, and those that it leaves out because the cluster is large.
type caseSelection struct {
	cases   []whatif.Disruption
	untried whatif.Untried
	// workloadsAtUntriedRisk lists the workloads that only the nodes in untried can take down, or that can block only their drains.
	workloadsAtUntriedRisk []string
}

// addRiskyCases moves those untried cases to the simulated ones that can reveal a problem which the others cannot. There is a limit on
// how many it moves, except for the workloads about which --require or --change must give a verdict.
func (o *WhatifOptions) addRiskyCases(s *caseSelection, c *scenario.ClusterCopy, required []*disruptionRequirement,
	weakNodes func() (*whatif.WeakNodes, error)) error {
	requiresAll := !o.Maintenance && slices.ContainsFunc(required, readsWorkloads)
	if requiresAll {
		for _, pair := range s.untried.Pairs {
			s.cases = append(s.cases, whatif.Disruption{Action: "lose", Target: pair})
		}
		s.untried.Pairs = nil
	}
	if len(s.untried.Nodes) == 0 {
		return nil
	}
	weak, err := weakNodes()
	if err != nil {
		return cli.InternalError(err)
	}
	isChanged := change.Touches(c)
	needsVerdict := func(workload string) bool { return requiresAll || isChanged(workload) }
	chosen, atRisk := weak.ChooseAmongUntried(s.untried.Nodes, needsVerdict, whatif.MaxCasesPerKind(c.Dump))
	for _, node := range chosen {
		if !o.Maintenance {
			s.cases = append(s.cases, whatif.Disruption{Action: "lose", Target: node})
		}
		s.cases = append(s.cases, whatif.Disruption{Action: "drain", Target: node})
	}
	s.untried.Nodes = slices.DeleteFunc(s.untried.Nodes, func(node string) bool { return slices.Contains(chosen, node) })
	s.workloadsAtUntriedRisk = atRisk
	return nil
}

// readsWorkloads reports whether a requirement depends on what happens to workloads, or on whether they block a drain.
func readsWorkloads(r *disruptionRequirement) bool {
	return slices.ContainsFunc([]string{"workloads", "blockedDrains", "stillTerminating", "drainTook"}, r.References.HasVariable)
}

// untriedNotices returns notices about the nodes and the pairs of nodes that were not simulated.
func (o *WhatifOptions) untriedNotices(s *caseSelection, b *whatif.Baseline) []runner.Notice {
	var notices []runner.Notice
	if len(s.untried.Nodes) > 0 {
		var names, atRisk []string
		for _, node := range s.untried.Nodes {
			names = append(names, strings.TrimPrefix(node, "node/"))
		}
		for _, workload := range s.workloadsAtUntriedRisk {
			atRisk = append(atRisk, b.DisplayName(workload))
		}
		what, advice := "not tried", "name them with --lose or --drain to try them"
		if o.Maintenance {
			what, advice = "left out of the plan", "name them with --drain to plan them"
		}
		risk := "Preemption aside, they put no further workload at risk"
		if atRisk != nil {
			risk = "They put further workloads at risk of an outage or a blocked drain: " + layout.JoinTruncatedList(atRisk, 4)
		}
		notices = append(notices, runner.Notice{What: fmt.Sprintf("%s, as the cluster is large: %s (%s); %s. %s", what,
			story.FormatCountWithNoun(len(names), "node"), layout.JoinTruncatedList(names, 3), advice, risk)})
	}
	if pairs := s.untried.Pairs; len(pairs) > 0 {
		notices = append(notices, runner.Notice{What: story.InflectForCount(len(pairs),
			"not tried, as there are many: {n} more {pair|pairs} of nodes that {hosts|host} all pods of a workload, such as --lose %s", pairs[0])})
	}
	return notices
}

// describeUntried says how many cases were not simulated. It returns nil if all were.
func describeUntried(u whatif.Untried) []string {
	var parts []string
	if n := len(u.Nodes); n > 0 {
		parts = append(parts, story.FormatCountWithNoun(n, "node"))
	}
	if n := len(u.Pairs); n > 0 {
		parts = append(parts, story.InflectForCount(n, "{n} {pair|pairs} of nodes"))
	}
	if parts == nil {
		return nil
	}
	return []string{"Not tried: " + strings.Join(parts, " and ") + "; see NOT MODELLED."}
}
