package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// describe returns a sentence that describes a regression, without the final period.
func (c *checker) describe(r regression) string {
	name := c.report.DisplayName(r.workload)
	if r.rule == BlockedDrain {
		return c.describeBlockedDrain(name, r)
	}
	worst := r.worstOutage()
	when := " when " + c.describeCasesWithReasons(r)
	if r.withoutQueue != nil {
		after := formatSeconds(r.withoutQueue.Down)
		if r.withoutQueue.StillDown {
			after = "at least " + after
		}
		return fmt.Sprintf("Not counting the time in which lost nodes wait in line for eviction, this change lengthens the outage of %s "+
			"from %s to %s when %s", name, formatSeconds(r.before.Down), after, describeCases(r.disruptions()))
	}
	if r.rule == LongerOutage && r.before.Down > 0 {
		before := formatSeconds(r.before.Down)
		if r.before.StillDown {
			before = "at least " + before
		}
		// The end of the run cut the new outage short, so its measured length would not show that it is worse.
		if worst.StillDown && worst.Down <= r.before.Down+maxOutageGrowthSeconds {
			return fmt.Sprintf("This change turns an outage of %s that ends after %s into one that outlasts the run%s", name, before, when)
		}
		return fmt.Sprintf("This change lengthens the outage of %s from %s to %s%s", name, before, c.describeOutageLength(r), when)
	}
	subject := name + " is "
	if c.hasOriginalCluster() {
		subject = "This change leaves " + name + " "
	}
	return subject + c.describeState(worst) + " for " + c.describeOutageLength(r) + when
}

// maxReasons is the maximum number of distinct outage reasons in a finding's message.
const maxReasons = 3

// describeCasesWithReasons is like describeCases, but groups the disruptions by the reason for the outage, and puts each reason in
// parentheses after its group. If there are more than maxReasons reasons, it gives only that of the worst disruption.
func (c *checker) describeCasesWithReasons(r regression) string {
	var reasons []string
	for _, o := range r.outages {
		reasons = appendMissing(reasons, c.reasonFor(o))
	}
	if len(reasons) > maxReasons {
		text := describeCases(r.disruptions())
		if worst := r.worstOutage(); c.reasonFor(worst) != "" {
			text += fmt.Sprintf(" (with %s: %s)", worst.caseResult.Name(), c.reasonFor(worst))
		}
		return text
	}
	// Put the cases without a reason last, so that a reason in parentheses is not misread as applying to them too.
	if i := slices.Index(reasons, ""); i >= 0 {
		reasons = append(slices.Delete(reasons, i, i+1), "")
	}
	var clauses []string
	for _, why := range reasons {
		similar := r
		similar.outages = filter(r.outages, func(o outage) bool { return c.reasonFor(o) == why })
		clause := describeCases(similar.disruptions())
		if why != "" {
			clause += " (" + why + ")"
		}
		clauses = append(clauses, clause)
	}
	return strings.Join(clauses, ", or when ")
}

// reasonFor says why an outage does not end, or why it affects nodes that were not lost. It returns "" for any other outage.
func (c *checker) reasonFor(o outage) string {
	if why := o.whyNotRecovered(); why != "" && o.StillDown {
		return strings.TrimSuffix(runner.ShortenUnschedulableMessage(why), ".")
	}
	return o.SideEffect
}

func (c *checker) describeBlockedDrain(name string, r regression) string {
	subject := name + " blocks"
	if c.hasOriginalCluster() {
		subject = "This change makes " + name + " block"
	}
	var nodes []string
	for _, e := range r.disruptions() {
		nodes = append(nodes, targetName(e))
	}
	first := r.blockedEvictions[0]
	if !first.isByPDB() {
		return fmt.Sprintf("%s the drain of %s (an evicted pod does not go: %s)", subject, describeAlternatives("node", nodes), first.Why)
	}
	return fmt.Sprintf("%s the drain of %s (PodDisruptionBudget %s: %s)", subject, describeAlternatives("node", nodes),
		first.PDBName, first.Why)
}

// describeState returns a phrase that says how a workload is down, such as "without a ready pod". The reported duration covers every
// way of being down, so ", and down" is appended if the workload may have been down in other ways for part of that time.
func (c *checker) describeState(o outage) string {
	var needs []string
	for _, name := range o.Needs {
		needs = append(needs, c.report.DisplayName(name))
	}
	switch {
	case o.State == whatif.StateDependencyDown:
		return "without " + layout.JoinTruncatedList(needs, maxNamesPerSentence) + ", which it needs,"
	case o.State == whatif.StateBelowQuorum && len(needs) == 0:
		return fmt.Sprintf("below its quorum of %d", o.Quorum)
	case o.State == whatif.StateBelowQuorum:
		return fmt.Sprintf("below its quorum of %d, and down", o.Quorum)
	case o.Quorum > 1 || len(needs) > 0:
		return "without a ready pod, and down"
	}
	return "without a ready pod"
}

// describeOutageLength says how long the outages of a regression last.
func (c *checker) describeOutageLength(r regression) string {
	longest := r.longestOutageSeconds()
	varies := slices.ContainsFunc(r.outages, func(o outage) bool { return o.Down < longest-maxOutageGrowthSeconds })
	if c.lastsWholeRun(longest) && r.worstOutage().ObservedFor == 0 {
		longest = c.ObserveFor.Seconds()
	}
	switch outlastsRun := r.worstOutage().StillDown; {
	case outlastsRun && varies:
		return "as long as " + formatSeconds(longest) + " or more"
	case outlastsRun:
		return "at least " + formatSeconds(longest)
	case varies:
		return "as long as " + formatSeconds(longest)
	}
	return formatSeconds(longest)
}

// lastsWholeRun reports whether an outage of the given length lasts for the whole observation time. It allows one second of slack, because
// a drain does not evict the first pod instantly.
func (c *checker) lastsWholeRun(seconds float64) bool { return seconds >= c.ObserveFor.Seconds()-1 }

// whyNotRecovered says why a pod of the workload is missing at the end of the run, or returns "" if none is.
func (o outage) whyNotRecovered() string {
	if len(o.NotRescheduled) == 0 {
		return ""
	}
	return runner.ShortenUnschedulableMessage(o.NotRescheduled[0].Why)
}

// disruptions returns the losses and drains in which the regression occurs, sorted by name.
func (r regression) disruptions() []whatif.Disruption {
	var all []whatif.Disruption
	for _, o := range r.outages {
		all = appendMissing(all, disruptionOf(o.caseResult))
	}
	for _, b := range r.blockedEvictions {
		all = appendMissing(all, disruptionOf(b.caseResult))
	}
	slices.SortFunc(all, func(a, b whatif.Disruption) int {
		return cmp.Or(strings.Compare(a.Action, b.Action), strings.Compare(a.Target, b.Target))
	})
	return all
}

// describeCases returns a clause such as "zone a, b or c fails, or when node n-1 is drained".
func describeCases(cases []whatif.Disruption) string {
	names := map[caseKind][]string{}
	var others []string
	for _, e := range cases {
		switch kind := kindOf(e); kind {
		case caseNodeLoss, caseZoneLoss, caseDrain:
			names[kind] = append(names[kind], targetName(e))
		default:
			others = append(others, e.Target)
		}
	}
	var clauses []string
	for _, kind := range []caseKind{caseZoneLoss, caseNodeLoss} {
		if len(names[kind]) > 0 {
			clauses = append(clauses, describeAlternatives(string(kind), names[kind])+" fails")
		}
	}
	if len(others) > 0 {
		clauses = append(clauses, "all of "+strings.Join(others, " or ")+" fail")
	}
	if len(names[caseDrain]) > 0 {
		clauses = append(clauses, describeAlternatives("node", names[caseDrain])+" is drained")
	}
	return strings.Join(clauses, ", or when ")
}

// targetName returns the name of the single node or zone that a disruption targets.
func targetName(e whatif.Disruption) string {
	_, name, _ := strings.Cut(e.Target, "/")
	return name
}

// describeAlternatives returns a phrase such as "zone a, b or c", or "node n-1 or one of 11 others".
func describeAlternatives(noun string, names []string) string {
	if len(names) > maxNamesPerSentence {
		return fmt.Sprintf("%s %s or one of %d others", noun, names[0], len(names)-1)
	}
	return noun + " " + english.WordSeries(names, "or")
}

// formatSeconds formats a duration with ordinary spaces, as in "5 min 41 s".
func formatSeconds(seconds float64) string {
	return strings.ReplaceAll(story.FormatDuration(time.Duration(seconds*float64(time.Second))), layout.NBSP, " ")
}
