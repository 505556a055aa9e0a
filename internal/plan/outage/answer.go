package outage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/runner"
)

// ReviewSummary summarizes a review in a few sentences.
type ReviewSummary struct {
	Verdict  string    `json:"verdict"`
	Findings []Finding `json:"findings"`
}

// Finding summarizes what the runs show about one topic, such as latency or data loss.
type Finding struct {
	Topic string   `json:"topic"`
	Text  string   `json:"text"`
	Runs  []string `json:"runs,omitempty"` // commands that reproduce the finding, if no table lists them

	// maps the name of each topology that is clearly worse than another to a description of the drawback
	drawbackByTopology map[string]string
}

func newFinding(topic string) Finding {
	return Finding{Topic: topic, drawbackByTopology: map[string]string{}}
}

// PrimarySLOs returns the SLOs on which the verdict is based. The other SLOs are left out because their downtime is within a few seconds
// of that of API writes.
func (r *Review) PrimarySLOs() []SLO {
	return slices.DeleteFunc(r.Topologies[0].testedSLOs(), func(p SLO) bool {
		return p != SLOWrite && p != SLOApp && p != SLOHeartbeat
	})
}

func (r *Review) buildSummary() ReviewSummary {
	all := []Finding{r.failedMaintenanceFinding(), r.unsimulatedDowntimeFinding()}
	for _, p := range r.PrimarySLOs() {
		all = append(all, r.downtimeFinding(p))
	}
	all = append(all, r.latencyFinding(), r.failureDetectionFinding(), r.restoreFinding(), r.singlePointsOfFailure(), r.excludedLoadBalancerFinding())
	all = slices.DeleteFunc(all, func(f Finding) bool { return f.Text == "" })
	return ReviewSummary{r.verdict(all), all}
}

// inconclusiveDrawbackText describes a topology whose mean write downtime is much higher than another's, although the
// difference is not statistically significant.
const inconclusiveDrawbackText = "perhaps more minutes without API writes"

// firstDrawbackOf returns the first drawback that the findings list for topology t. If they list none, it returns
// inconclusiveDrawbackText if that applies to t, and otherwise "".
func (r *Review) firstDrawbackOf(findings []Finding, t *Result) string {
	for _, f := range findings {
		if f.drawbackByTopology[t.Name] != "" {
			return f.drawbackByTopology[t.Name]
		}
	}
	for _, c := range r.Comparisons {
		middle := math.Sqrt(c.DowntimeRatioInterval[0] * c.DowntimeRatioInterval[1])
		if c.SLO == SLOWrite && c.verdict() == Inconclusive && r.Topologies[c.topologyIndexes[1]] == t && middle < 1/equivalentDowntimeRatio {
			return inconclusiveDrawbackText
		}
	}
	return ""
}

// verdict returns the review's overall answer. That is the first policy violation if there is one, or the write downtime if there is only
// one topology. Otherwise it names the topologies without drawbacks and lists the drawbacks of the others.
func (r *Review) verdict(findings []Finding) string {
	var favoured, others []*Result
	var drawbacks []string
	for _, t := range r.Topologies {
		if r.firstDrawbackOf(findings, t) == "" {
			favoured = append(favoured, t)
		} else {
			others = append(others, t)
		}
	}
	for _, s := range mergeConclusions(others, func(t *Result) []Conclusion {
		return []Conclusion{{Text: r.firstDrawbackOf(findings, t) + " in %s"}}
	}) {
		drawbacks = append(drawbacks, s.Text)
	}
	open := slices.ContainsFunc(r.Comparisons, func(c Comparison) bool { return c.SLO == SLOWrite && c.CommonCauseNote != "" })
	isIncomplete := slices.ContainsFunc(r.Comparisons, func(c Comparison) bool { return c.isIncomplete && slices.Contains(r.PrimarySLOs(), c.SLO) })
	switch {
	case len(r.Missed) > 0:
		return r.Missed[0].Text
	case len(r.Topologies) == 1:
		only := r.Topologies[0]
		text := fmt.Sprintf("%s cannot serve API writes for %s minutes a year", only.Name,
			only.SLOs[SLOWrite].AnnualDowntime.FormatConfidenceInterval())
		if only.balancerNeverFails {
			text += ", plus the provider's outages"
		}
		if only.SLOs[SLOWrite].AnnualDowntime.isIncomplete() {
			text += ", and perhaps for much longer"
		}
		return text + "."
	case favoured == nil:
		return "It is a trade-off: " + strings.Join(drawbacks, "; ") + "."
	case others == nil && open:
		return "There is no clear answer: it depends on how often one cause stops several machines at once."
	case isIncomplete && (others == nil || len(drawbacks) == 1 && strings.HasPrefix(drawbacks[0], inconclusiveDrawbackText)):
		return "There is no clear answer: more parts are often down at once than were simulated. Raise --failures."
	case others == nil:
		return "The runs show no clear advantage for any of them."
	case len(drawbacks) == 1 && strings.HasPrefix(drawbacks[0], inconclusiveDrawbackText):
		return "There are too few runs to decide. A larger --budget adds more."
	}
	text := "The runs favour " + joinWords(topologyNames(favoured), "and")
	machines := func(a, b *Result) int { return cmp.Compare(a.Machines, b.Machines) }
	if has, least := slices.MinFunc(favoured, machines), slices.MinFunc(others, machines); has.Machines > least.Machines {
		text += fmt.Sprintf(", with %d machines instead of %d", has.Machines, least.Machines)
	}
	return text + ". They show " + strings.Join(drawbacks, "; ") + "."
}

func topologyNames(results []*Result) (all []string) {
	for _, r := range results {
		all = append(all, r.Name)
	}
	return all
}

// isIncomplete reports whether the failure states that were not simulated could change the total by much. A heuristic: by more than
// the ratio within which two totals count as equal, and by more than a minute.
func (d *AnnualDowntime) isIncomplete() bool {
	return d.UnsimulatedUpperBound > 1 && d.mayExceed(equivalentDowntimeRatio*d.Total())
}

// unsimulatedDowntimeFinding warns about the topologies whose downtime may be much higher than the runs show.
func (r *Review) unsimulatedDowntimeFinding() Finding {
	var each []string
	for _, t := range r.Topologies {
		// The time that is left out is about the same for all SLOs, so one of them is enough.
		for _, p := range r.PrimarySLOs() {
			if downtime := &t.SLOs[p].AnnualDowntime; downtime.isIncomplete() {
				each = append(each, FormatNumber(downtime.UnsimulatedUpperBound)+" in "+t.Name)
				break
			}
		}
	}
	if each == nil {
		return Finding{}
	}
	return Finding{Topic: "Incomplete", Text: "At these rates, more parts are often down at once than were simulated. The minutes a year " +
		"leave that time out, which is " + joinWords(each, "and") + ". Raise --failures before you rely on them."}
}

// downtimeFinding compares the topology with the least annual downtime for SLO p with each of the other topologies.
func (r *Review) downtimeFinding(p SLO) Finding {
	total := func(t *Result) float64 { return t.SLOs[p].AnnualDowntime.Total() }
	fewer := func(a, b *Result) int { return cmp.Or(cmp.Compare(total(a), total(b)), cmp.Compare(a.Name, b.Name)) }
	best, worst := slices.MinFunc(r.Topologies, fewer), slices.MaxFunc(r.Topologies, fewer)
	f := newFinding(strings.ToUpper(p.What()[:1]) + p.What()[1:])
	f.Text = fmt.Sprintf("%s is down for %s minutes a year.", best.Name, best.SLOs[p].AnnualDowntime.FormatConfidenceInterval())
	others, turns := map[Verdict][]string{}, ""
	for i, t := range r.Topologies {
		isBeaten := func(c Comparison) bool {
			return c.SLO == p && c.Says == LessDowntime && c.topologyIndexes[1] == i && (t.balancerNeverFails || !r.Topologies[c.topologyIndexes[0]].balancerNeverFails)
		}
		if slices.ContainsFunc(r.Comparisons, isBeaten) {
			f.drawbackByTopology[t.Name] = "more minutes without " + p.What()
		}
		if t == best {
			continue
		}
		c := findComparison(r.Comparisons, p, [2]int{slices.Index(r.Topologies, best), i})
		others[c.verdict()] = append(others[c.verdict()], t.Name+" ("+t.SLOs[p].AnnualDowntime.FormatConfidenceInterval()+")")
		turns = cmp.Or(turns, c.CommonCauseNote)
	}
	forms := map[Verdict]string{LessDowntime: " That is less than %s.", SameDowntime: " That is about the same as %s.",
		Inconclusive:                 " These runs cannot tell whether that is less than %s.",
		verdictDependsOnCommonCauses: " Compared with %s, the ranking is unclear: "}
	for _, v := range []Verdict{LessDowntime, SameDowntime, Inconclusive, verdictDependsOnCommonCauses} {
		if others[v] != nil {
			f.Text += fmt.Sprintf(forms[v], joinWords(others[v], "and"))
		}
	}
	if len(others) > 0 && others[LessDowntime] == nil && others[verdictDependsOnCommonCauses] == nil {
		f.Text = r.describeDowntimeWithoutWinner(p, others[Inconclusive] != nil)
	}
	if turns != "" {
		f.Text += turns + "."
	}
	if causes := worst.SLOs[p].Causes; len(causes) > 0 && causes[0].Run != "" && others[LessDowntime] != nil {
		f.Text += fmt.Sprintf(" In %s, the largest cause is %s, with %s minutes.", worst.Name, causes[0].What,
			FormatNumber(causes[0].Minutes))
	}
	if p == SLOWrite && best.SLOs[SLOHeartbeat] != nil {
		f.Text += " This is what clients outside the cluster see; the heartbeats show what the workers see."
	}
	wide := func(t *Result) bool { return t.SLOs[p].AnnualDowntime.ConfidenceLow == 0 && total(t) > 1 }
	if slices.ContainsFunc(r.Topologies, wide) {
		f.Text += " A range that starts at 0 is based on too few runs: raise --budget."
	}
	return f
}

// describeDowntimeWithoutWinner lists the annual downtime of each topology when none is clearly better. It keeps the input order so that
// no topology appears to win.
func (r *Review) describeDowntimeWithoutWinner(p SLO, inconclusive bool) string {
	var each []string
	for _, t := range r.Topologies {
		each = append(each, t.SLOs[p].AnnualDowntime.FormatConfidenceInterval()+" in "+t.Name)
	}
	text := "Their downtime is about the same."
	if inconclusive {
		text = "These runs cannot tell them apart."
	}
	return text + " Downtime in minutes a year is " + joinWords(each, "and") + "."
}

// singlePointsOfFailure lists the machines, zones and other components whose failure alone stops API writes, including those that have no
// failure rate and therefore add no downtime.
func (r *Review) singlePointsOfFailure() Finding {
	var sentences []string
	listsLinkOrProcess := false
	for _, s := range mergeConclusions(r.Topologies, func(t *Result) []Conclusion {
		alone := slices.DeleteFunc(slices.Clone(t.SLOs[SLOWrite].MinimalCutSets), func(set []string) bool { return len(set) > 1 })
		if len(alone) == 0 {
			return []Conclusion{{Text: "In %s, writes survive any single failure."}}
		}
		var parts []string
		for _, set := range alone {
			parts = append(parts, DescribeFailureUnit(set[0]))
			listsLinkOrProcess = listsLinkOrProcess || isLinkOrProcess(set[0])
		}
		return []Conclusion{{Text: "In %s, some or all writes fail until the repair of " + joinWords(parts, "or") + "."}}
	}) {
		sentences = append(sentences, s.Text)
	}
	if listsLinkOrProcess {
		sentences = append(sentences, "Links and hanging processes count as downtime only if you give their rates.")
	}
	return Finding{Topic: "Weak spots", Text: strings.Join(sentences, " ")}
}

// excludedLoadBalancerFinding names the topologies whose downtime does not include load balancer failures.
func (r *Review) excludedLoadBalancerFinding() Finding {
	all := topologyNames(slices.DeleteFunc(slices.Clone(r.Topologies), func(t *Result) bool { return !t.balancerNeverFails }))
	if all == nil {
		return Finding{}
	}
	return Finding{Topic: "Not counted", Text: "What a provider runs (DNS, a load balancer or the control plane) never fails in " +
		joinWords(all, "and") + ". Less downtime there is therefore not counted as an advantage over machines that do fail. Add " +
		"what your provider's SLA allows: 99.99% is 53 minutes a year."}
}

// FormatLatency formats a request latency given in seconds. Zero is rendered as "-".
func FormatLatency(seconds float64) string {
	if seconds == 0 {
		return "-"
	}
	return runner.FormatLatency(time.Duration(seconds * float64(time.Second)))
}

// latencyFinding compares the write latency of the healthy clusters, each with its worst etcd leader placement.
func (r *Review) latencyFinding() Finding {
	if r.Topologies[0].NotableLatencies() == nil {
		return Finding{}
	}
	writes := func(t *Result) Percentiles { return t.NotableLatencies()[0].Write }
	f := newFinding("Speed")
	var each, beyond []string
	for _, t := range r.Topologies {
		text := fmt.Sprintf("%s (p99 %s) in %s", FormatLatency(writes(t).P50), FormatLatency(writes(t).P99), t.Name)
		if writes(t).Failed >= 0.01 {
			text += ", where " + formatPercent(writes(t).Failed) + " fail"
		}
		each = append(each, text)
		better := func(o *Result) bool {
			return writes(t).slowerThan(writes(o)) || writes(t).Failed > writes(o).Failed+0.01 ||
				len(t.Guidance) > 0 && len(o.Guidance) == 0
		}
		if slices.ContainsFunc(r.Topologies, better) {
			f.drawbackByTopology[t.Name] = "slower requests"
		}
		if len(t.Guidance) > 0 {
			beyond = append(beyond, t.Name)
		}
	}
	f.Text = "The median write takes " + joinWords(each, "and") + "."
	if len(each) > 1 && len(f.drawbackByTopology) == 0 {
		median := func(a, b *Result) int { return cmp.Compare(writes(a).P50, writes(b).P50) }
		ends := []string{FormatLatency(writes(slices.MinFunc(r.Topologies, median)).P50),
			FormatLatency(writes(slices.MaxFunc(r.Topologies, median)).P50)}
		f.Text = "There is no significant difference. The median write takes " +
			strings.Join(slices.Compact(ends), " to ") + "."
	}
	if beyond != nil {
		f.Text += " Published guidance for etcd is not met by " + joinWords(beyond, "and") + "."
	}
	return f
}

// failureDetectionFinding reports how quickly dead workers are detected and how often healthy ones are wrongly marked NotReady, if the
// topologies differ in either. Measured false alarms are too rare to count as a drawback. However, a topology that detects dead workers
// faster is assumed to have more false alarms, because the runs lack the brief network interruptions that would cause them.
func (r *Review) failureDetectionFinding() Finding {
	// Thresholds below which topologies do not count as different: sooner is in seconds of detection time, and more is in false alarms per
	// year. Heuristics: heartbeats are 10s apart, and 3 alarms a year is one alarm in four reboot runs.
	const sooner, more = 15, 3
	f, noisy := newFinding("Dead workers"), false
	var noticed, wrong []string
	for _, t := range r.Topologies {
		for _, other := range r.Topologies {
			if t.Alarms.Noticed > other.Alarms.Noticed+sooner && other.Alarms.Noticed > 0 {
				f.drawbackByTopology[t.Name], f.drawbackByTopology[other.Name] = "slower detection of dead workers", "more false alarms"
			}
			noisy = noisy || t.Alarms.PerYear > 2*other.Alarms.PerYear+more
		}
		noticed = append(noticed, FormatSeconds(t.Alarms.Noticed)+" in "+t.Name)
		if perYear := FormatNumber(t.Alarms.PerYear); perYear == "0" {
			wrong = append(wrong, "never in the runs of "+t.Name)
		} else {
			wrong = append(wrong, "about "+perYear+" times a year in "+t.Name)
			f.Runs = append(f.Runs, t.Alarms.Runs[len(t.Alarms.Runs)-1])
		}
	}
	alarms := "Healthy workers are marked NotReady while other machines fail, reboot or are upgraded: " +
		joinWords(wrong, "and") + "."
	if len(f.drawbackByTopology) > 0 {
		f.Text = "A dead worker is detected after " + joinWords(noticed, "and") + ". " + alarms +
			" Each interruption of a worker's network that lasts that long adds a false alarm."
	} else if noisy {
		f.Topic, f.Text = "False alarms", alarms
	}
	return f
}

// DescribeFrequency describes how often an etcd restore is needed, such as "once in 20 years".
func (r *RestoreCost) DescribeFrequency() string {
	switch {
	case r.PerYear == 0:
		return "never"
	case r.PerYear > 0.5:
		return FormatNumber(r.PerYear) + " times a year"
	case r.PerYear < 1e-6:
		return "less than once in a million years"
	}
	return "once in " + FormatNumber(1/r.PerYear) + " years"
}

// restoreFinding reports how often etcd must be restored from a backup and what a restore costs. It is empty if several
// topologies are compared and all need a restore equally often, or if none ever needs one.
func (r *Review) restoreFinding() Finding {
	restored := slices.DeleteFunc(slices.Clone(r.Topologies), func(t *Result) bool { return t.Restore == nil })
	if len(restored) == 0 {
		return Finding{}
	}
	byFrequency := func(a, b *Result) int { return cmp.Compare(a.Restore.PerYear, b.Restore.PerYear) }
	worst, best := slices.MaxFunc(restored, byFrequency), slices.MinFunc(restored, byFrequency)
	if worst.Restore.PerYear == 0 || byFrequency(worst, best) == 0 && len(restored) > 1 {
		return Finding{}
	}
	cost := worst.Restore
	f := newFinding("Lost data")
	f.Text = fmt.Sprintf("%s needs its backup after the loss of %s, %s.", worst.Name, cost.After, cost.DescribeFrequency())
	if cost.Takes == 0 {
		f.Text += " The cluster had not recovered from the restore when the run ended."
	} else {
		f.Text += fmt.Sprintf(" The API is then back after %s (RTO), of which the restore takes %s. Up to %s of "+
			"changes are lost (RPO).", FormatSeconds(cost.RecoveryTime), FormatSeconds(cost.Takes), FormatSeconds(cost.RecoveryPoint))
	}
	for _, t := range restored {
		if byFrequency(t, best) > 0 {
			f.drawbackByTopology[t.Name] = "more restores from a backup"
		}
	}
	if best.Restore.PerYear == 0 {
		f.Text += fmt.Sprintf(" At the assumed rates, %s never needs it.", best.Name)
	} else if len(f.drawbackByTopology) > 0 {
		f.Text += fmt.Sprintf(" %s needs it only after the loss of %s, %s.", best.Name, best.Restore.After,
			best.Restore.DescribeFrequency())
	}
	return f
}
