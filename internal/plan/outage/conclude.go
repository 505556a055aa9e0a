package outage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/availability"
	"ksim/sim/cluster/spec"
)

// Conclusion is a statement in a review, together with the commands that reproduce it.
type Conclusion struct {
	Text string   `json:"text"`
	Runs []string `json:"runs"`
}

// Total returns the total minutes of downtime per year over all failure states that were evaluated.
func (d *AnnualDowntime) Total() float64 { return d.SteadyState + d.Failover + d.Planned }

// oneSecond is a second in minutes. The review disregards unsimulated downtime below that.
const oneSecond = 1.0 / 60

// mayExceed reports whether the failure states that were not simulated could raise the total above a limit in minutes per year.
func (d *AnnualDowntime) mayExceed(limit float64) bool {
	return d.UnsimulatedUpperBound >= oneSecond && d.Total()+d.UnsimulatedUpperBound > limit
}

// findFailureSet returns the result for the given failures in this order, or in another order with the same impact. It returns
// nil if there is none.
func (r *Result) findFailureSet(failed ...string) *FailureSet {
	exact := func(s FailureSet) bool { return slices.Equal(s.Failed, failed) }
	isSimilar := func(s FailureSet) bool {
		other := func(name string) bool { return !slices.Contains(failed, name) }
		return len(s.Failed) == len(failed) && !slices.ContainsFunc(s.Failed, other)
	}
	i := slices.IndexFunc(r.FailureSets, exact)
	if i < 0 {
		i = slices.IndexFunc(r.FailureSets, isSimilar)
	}
	if i < 0 {
		return nil
	}
	return &r.FailureSets[i]
}

// testedSLOs returns the SLOs that were measured, in report order.
func (r *Result) testedSLOs() []SLO {
	return slices.DeleteFunc(AllSLOs(), func(p SLO) bool { return r.SLOs[p] == nil })
}

// deriveConclusions derives the review's conclusions from the results.
func deriveConclusions(studies []*Study, r *Review, rates *availability.Rates) []Conclusion {
	all, results := []Conclusion{}, r.Topologies
	if len(results) > 1 {
		all = rankingConclusions(studies, r, rates)
	}
	all = slices.Concat(all, commonCauseConclusions(studies, r, rates), mainCauseConclusions(results))
	for _, find := range []func(*Result) []Conclusion{failureOrderConclusions, manualRecoveryConclusions, hungProcessConclusions} {
		all = append(all, mergeConclusions(results, find)...)
	}
	return all
}

// mergeConclusions calls find for each topology and merges identical conclusions. The %s in each text is replaced with
// the names of the topologies to which it applies.
func mergeConclusions(results []*Result, find func(*Result) []Conclusion) []Conclusion {
	var all []Conclusion
	names := map[string][]string{}
	for _, r := range results {
		for _, s := range find(r) {
			if names[s.Text] == nil {
				all = append(all, s)
			}
			names[s.Text] = append(names[s.Text], r.Name)
		}
	}
	for i := range all {
		all[i].Text = strings.Replace(all[i].Text, "%s", joinWords(names[all[i].Text], "and"), 1)
	}
	return all
}

// mainCauseConclusions names the single unit that causes the most downtime, grouping topologies that have the same one.
// It also compares that downtime with the downtime from combinations of failures that violate the same SLO.
func mainCauseConclusions(results []*Result) []Conclusion {
	var all []Conclusion
	shares, more := map[string][]string{}, map[string]string{} // the middle and the end of each conclusion's text, keyed by its opening words
	for _, r := range results {
		done := map[string]bool{}
		for _, p := range r.testedSLOs() {
			top, run := r.mainCause(p)
			if top == nil || done[top.Failed[0]] {
				continue
			}
			done[top.Failed[0]] = true
			text := fmt.Sprintf("For %s, %s is the main cause of downtime: ", p.What(), DescribeFailureUnit(top.Failed[0]))
			if shares[text] == nil {
				s := Conclusion{text, []string{run}}
				if minutes, one := r.multiFailureDowntime(p); minutes > 0 && top.Minutes > 10*minutes {
					more[text] = fmt.Sprintf(" Failures that stop it only in combination cost %s times less in %s.",
						FormatNumber(top.Minutes/minutes), r.Name)
					s.Runs = append(s.Runs, one)
				}
				all = append(all, s)
			}
			shares[text] = append(shares[text], fmt.Sprintf("%s of %s in %s", FormatNumber(top.Minutes),
				FormatNumber(r.SLOs[p].AnnualDowntime.Total()), r.Name))
		}
	}
	for i, s := range all {
		all[i].Text += joinWords(shares[s.Text], "and") + "." + more[s.Text]
	}
	return all
}

// mainCause returns the single failure, such as that of one machine, that dominates the downtime of SLO p, and the command that reproduces
// it. It returns nil if no failure dominates.
func (r *Result) mainCause(p SLO) (*DowntimeContribution, string) {
	sum := r.SLOs[p]
	i := slices.IndexFunc(sum.Contributions, func(s DowntimeContribution) bool { return !s.isCommonCause })
	if i < 0 || len(sum.Contributions[i].Failed) > 1 {
		return nil, ""
	}
	top := &sum.Contributions[i]
	set := r.findFailureSet(sum.Contributions[i].Failed...)
	if set.Run == "" || top.Minutes < sum.AnnualDowntime.Total()/3 || set.SLOs[p].SteadyFailureRatio < availability.OutageErrorRateThreshold {
		return nil, ""
	}
	return top, set.Run
}

// multiFailureDowntime returns the annual downtime, in minutes, from sets of failures that violate SLO p only in
// combination, and the command that reproduces one such set.
func (r *Result) multiFailureDowntime(p SLO) (minutes float64, run string) {
	stops := func(s *FailureSet) bool {
		return s != nil && s.SLOs[p].SteadyFailureRatio >= availability.OutageErrorRateThreshold
	}
	for _, share := range r.SLOs[p].Contributions {
		alone := func(part string) bool { return stops(r.findFailureSet(part)) }
		set := r.findFailureSet(share.Failed...)
		if len(share.Failed) > 1 && stops(set) && set.Run != "" && !slices.ContainsFunc(share.Failed, alone) {
			minutes += share.Minutes
			run = cmp.Or(run, set.Run)
		}
	}
	return minutes, run
}

// failureOrderConclusions reports the pair of failures whose order makes the biggest difference.
func failureOrderConclusions(r *Result) []Conclusion {
	var best, other *FailureSet
	var slo SLO
	most := 0.1 // The largest difference so far in the fraction of failed requests. It starts at 0.1, because less may be noise.
	for i := range r.FailureSets {
		s := &r.FailureSets[i]
		if !s.OrderMatters || len(s.Failed) != 2 || s.Run == "" {
			continue
		}
		reverse := r.findFailureSet(s.Failed[1], s.Failed[0])
		for _, p := range r.testedSLOs() {
			if more := s.SLOs[p].SteadyFailureRatio - reverse.SLOs[p].SteadyFailureRatio; more > most && reverse.Run != "" {
				best = s
				other = reverse
				slo = p
				most = more
			}
		}
	}
	if best == nil {
		return nil
	}
	return []Conclusion{{fmt.Sprintf("In %%s, the order of failures matters. If %s fails before %s, %s until repair; "+
		"in the other order, %s.", DescribeFailureUnit(best.Failed[0]), DescribeFailureUnit(best.Failed[1]),
		slo.describeFailure(best.SLOs[slo].SteadyFailureRatio), formatPercent(other.SLOs[slo].SteadyFailureRatio)),
		[]string{best.Run, other.Run}}}
}

func formatPercent(share float64) string {
	if share < availability.OutageErrorRateThreshold {
		return "none"
	}
	return FormatNumber(100*share) + "%"
}

// manualRecoveryConclusions reports the single failures after which replacing the failed component, such as a disk, is not enough to
// restore the cluster.
func manualRecoveryConclusions(r *Result) []Conclusion {
	var all []Conclusion
	for i := range r.FailureSets {
		s := &r.FailureSets[i]
		var lost []string
		for _, p := range r.testedSLOs() {
			if s.SLOs[p].Recovers == NeedsManualRecovery {
				lost = append(lost, p.What())
			}
		}
		if len(s.Failed) == 1 && lost != nil && s.Run != "" {
			until := "sets up the machine again."
			if s.WritesLost > 0 {
				until = "restores a backup of etcd. Everything written after that backup is lost, although etcd had confirmed it."
			}
			text := fmt.Sprintf("In %%s, it is not enough to replace %s: %s do not work again until somebody %s",
				DescribeFailureUnit(s.Failed[0]), joinWords(lost, "and"), until)
			all = append(all, Conclusion{text, []string{s.Run}})
		}
	}
	return all
}

// hungProcessConclusions reports processes that do more harm when they hang than when their machine is lost.
func hungProcessConclusions(r *Result) []Conclusion {
	var all []Conclusion
	for i := range r.FailureSets {
		s := &r.FailureSets[i]
		_, machine, is := strings.Cut(s.Failed[0], "@")
		if !is || s.Run == "" {
			continue
		}
		dead := r.findFailureSet(machine)
		for _, p := range r.testedSLOs() {
			if s.SLOs[p].SteadyFailureRatio >= availability.OutageErrorRateThreshold &&
				dead.SLOs[p].SteadyFailureRatio < availability.OutageErrorRateThreshold {
				all = append(all, Conclusion{fmt.Sprintf("In %%s, %s is worse than the loss of that machine: %s until the process "+
					"responds again.", DescribeFailureUnit(s.Failed[0]), p.describeFailure(s.SLOs[p].SteadyFailureRatio)), []string{s.Run, dead.Run}})
				break // report each process for one SLO only
			}
		}
	}
	return all
}

func limitsBySLO(policy *availability.DowntimePolicy) map[SLO]*availability.DowntimeLimit {
	return map[SLO]*availability.DowntimeLimit{SLOWrite: policy.Write, SLORead: policy.Read, SLOPodReplacement: policy.PodReplacement,
		SLOSchedule: policy.PodScheduling, SLOApp: policy.App}
}

// describeMetPolicy says that the topology meets its policy, and what its recovery limits leave out.
func (s *Study) describeMetPolicy(r *Result, rates *availability.Rates) string {
	return s.Name + " meets its policy." + s.describeNarrowMargins(r) + s.describeExemptSite(r, rates) + s.describeAssumedSetup(r, rates)
}

// describeNarrowMargins returns a sentence, with a leading space, for each limit on the minutes per year that the mean meets although it lies
// within the confidence interval.
func (s *Study) describeNarrowMargins(r *Result) string {
	limits := limitsBySLO(s.AvailabilityPolicy)
	text := ""
	for _, p := range r.testedSLOs() {
		downtime := &r.SLOs[p].AnnualDowntime
		if limit := limits[p]; limit != nil && limit.MinutesPerYear != nil && downtime.ConfidenceHigh > float64(*limit.MinutesPerYear) {
			text += fmt.Sprintf(" For %s, that is not certain: the runs give %s minutes a year, and the policy allows %s. Raise --budget.",
				p.What(), downtime.FormatConfidenceInterval(), formatLimit(*limit.MinutesPerYear))
		}
	}
	return text
}

// describeAssumedSetup returns a sentence, with a leading space, if a recovery limit holds only if a machine with a new disk is set up within
// the disk's repair time. The runs do not measure that work.
func (s *Study) describeAssumedSetup(r *Result, rates *availability.Rates) string {
	limits := limitsBySLO(s.AvailabilityPolicy)
	var machines []string
	for _, unit := range s.FailureUnits {
		set := r.findFailureSet(unit.Name)
		needsSetup := func(p SLO) bool {
			return limits[p] != nil && limits[p].MaxRecoveryTime != nil && set.SLOs[p].Recovers == NeedsManualRecovery
		}
		if unit.Kind == KindDisk && set.WritesLost == 0 && slices.ContainsFunc(r.testedSLOs(), needsSetup) {
			machines = append(machines, unit.Machines...)
		}
	}
	if machines == nil || rates.Disk.IsExplicitlyZero() {
		return ""
	}
	return fmt.Sprintf(" That assumes that the repair of a disk, %s, includes setting up %s again.", formatDuration(rates.Disk.RepairTime),
		joinWords(machines, "or"))
}

// describeExemptSite returns a sentence, with a leading space, if a recovery limit holds only because it does not apply to the loss of the
// topology's only site.
func (s *Study) describeExemptSite(r *Result, rates *availability.Rates) string {
	site := r.findFailureSet(wholeSiteName)
	if site == nil || rates.Zone.IsExplicitlyZero() {
		return ""
	}
	limits := limitsBySLO(s.AvailabilityPolicy)
	var lost []string
	for _, p := range r.testedSLOs() {
		limit := limits[p]
		if limit == nil || limit.MaxRecoveryTime == nil {
			continue
		}
		outageSeconds := rates.Zone.RepairTime.Seconds() + site.SLOs[p].FailbackSeconds
		if site.SLOs[p].SteadyFailureRatio >= availability.OutageErrorRateThreshold && outageSeconds > limit.MaxRecoveryTime.Seconds() {
			lost = append(lost, p.What())
		}
	}
	if lost == nil {
		return ""
	}
	return fmt.Sprintf(" The recovery limit does not apply to the loss of its only site, which leaves it without %s for %s.",
		joinWords(lost, "and"), formatDuration(rates.Zone.RepairTime))
}

// policyViolations lists the limits of the availability policy that the topology exceeds, or may exceed when more parts are down at once
// than were simulated.
func (s *Study) policyViolations(policy *availability.DowntimePolicy, r *Result, rates *availability.Rates) []Conclusion {
	var all []Conclusion
	limits := limitsBySLO(policy)
	for _, p := range r.testedSLOs() {
		limit := limits[p]
		if limit == nil {
			continue
		}
		sum := r.SLOs[p]
		if most := limit.MinutesPerYear; most != nil && sum.AnnualDowntime.Total() > float64(*most) {
			missed := Conclusion{Text: fmt.Sprintf("%s is without %s for %s minutes a year; its policy allows %s.", s.Name,
				p.What(), sum.AnnualDowntime.formatAsAbove(float64(*most)), formatLimit(*most)), Runs: []string{}}
			if len(sum.Contributions) == 0 || sum.Contributions[0].Minutes < sum.AnnualDowntime.Planned {
				reboots := failureSequence{len(s.FailureUnits) + len(s.maintenanceUnits) - 1}
				missed.Runs = append(missed.Runs, StudyRun{s, reboots, 1}.Command())
			} else if set := r.findFailureSet(sum.Contributions[0].Failed...); set != nil && set.Run != "" {
				missed.Runs = append(missed.Runs, set.Run)
			}
			all = append(all, missed)
		} else if most != nil && sum.AnnualDowntime.mayExceed(float64(*most)) {
			all = append(all, Conclusion{Runs: []string{}, Text: fmt.Sprintf("%s may be without %s for more than the %s minutes a year "+
				"that its policy allows. The runs account for %s, and up to %s more are not simulated: raise --failures.", s.Name, p.What(),
				formatLimit(*most), FormatNumber(sum.AnnualDowntime.Total()), FormatNumber(sum.AnnualDowntime.UnsimulatedUpperBound))})
		}
		if limit.MaxRecoveryTime != nil {
			violations := s.recoveryViolations(p, *limit.MaxRecoveryTime, r, rates)
			if violations == nil {
				violations = s.worstCaseViolations(p, *limit.MaxRecoveryTime, rates)
			}
			all = append(all, violations...)
		}
	}
	return all
}

// recoveryViolations reports the single failure that violates SLO p for the longest time, if that exceeds the allowed recovery time.
func (s *Study) recoveryViolations(p SLO, allowed time.Duration, r *Result, rates *availability.Rates) []Conclusion {
	worst := -1
	longest := allowed
	lasts := ""
	for i := range s.FailureUnits {
		// The limit applies to single failures. No topology recovers on its own from losing all machines of a role, or its only site.
		if unit := &s.FailureUnits[i]; unit.Kind == KindCommonCause || unit.Name == wholeSiteName {
			continue
		}
		if s.FailureUnits[i].Rate(rates).IsExplicitlyZero() {
			continue
		}
		if gone, text := s.outageAfterFailure(i, p, r, rates); gone > longest {
			worst = i
			longest = gone
			lasts = text
		}
	}
	if worst < 0 {
		return nil
	}
	name := s.FailureUnits[worst].Name
	return []Conclusion{{fmt.Sprintf("%s is without %s %s when %s fails; its policy allows %s.", s.Name, p.What(), lasts,
		DescribeFailureUnit(name), formatDuration(allowed)), []string{r.findFailureSet(name).Run}}}
}

// worstCaseViolations reports the longest of the WorstCases of SLO p, if it exceeds the allowed recovery time.
func (s *Study) worstCaseViolations(p SLO, allowed time.Duration, rates *availability.Rates) []Conclusion {
	var violations []Conclusion
	longest := allowed
	for _, c := range s.WorstCases {
		rate := (&FailureUnit{Kind: c.Kind}).Rate(rates)
		if c.SLO != p || rate.IsExplicitlyZero() || c.Kind == KindZone && hasOnlyOneSite(s.Spec) {
			continue
		}
		length, phrase := c.Length, "for "+FormatSeconds(c.Length.Seconds())
		if c.NeedsRepair {
			length, phrase = rate.RepairTime, "until repair"
			if !rate.IsKnown() {
				length = math.MaxInt64
			}
		}
		if length > longest {
			longest = length
			violations = []Conclusion{{fmt.Sprintf("In the worst case (%s), %s has errors in %s %s; its policy allows %s.", c.Description,
				s.Name, p.What(), phrase, formatDuration(allowed)), []string{c.Run}}}
		}
	}
	return violations
}

// hasOnlyOneSite reports whether all nodes and etcd members are in the same zone, or all in none.
func hasOnlyOneSite(cluster *spec.ClusterSpec) bool {
	zones := map[string]bool{}
	for _, m := range cluster.Machines() {
		if !m.Managed && (cluster.IsNode(m) || m.HasRole(spec.RoleEtcd)) {
			zones[m.Zone] = true
		}
	}
	return len(zones) < 2
}

// outageAfterFailure returns for how long the failure of unit i alone violates SLO p, and a phrase that says so. If the length is not
// known, it returns the largest duration.
func (s *Study) outageAfterFailure(i int, p SLO, r *Result, rates *availability.Rates) (length time.Duration, phrase string) {
	toDuration := func(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
	unit := &s.FailureUnits[i]
	loss := s.impactOfSequence(failureSequence{i}, p)
	transient := toDuration(max(loss.FailoverSeconds, loss.FailbackSeconds)) // These are two separate outages.
	repair := unit.Rate(rates).RepairTime
	secondsAfterRepair := loss.FailbackSeconds
	needsRestore := loss.Recovers == NeedsManualRecovery && r.findFailureSet(unit.Name).WritesLost > 0 && r.Restore != nil
	if needsRestore {
		secondsAfterRepair = r.Restore.Takes
	}
	total := repair + toDuration(secondsAfterRepair)
	switch {
	case loss.SteadyFailureRatio < availability.OutageErrorRateThreshold:
	case !unit.Rate(rates).IsKnown():
		return math.MaxInt64, "until repair"
	case needsRestore && r.Restore.Takes == 0:
		return math.MaxInt64, "even after a restore of etcd"
	case loss.Recovers == NeedsManualRecovery && unit.Kind != KindDisk:
		return math.MaxInt64, "even after the repair"
	case total < transient: // The failover takes longer than the repair.
	case secondsAfterRepair == 0:
		return total, "until repair, " + formatDuration(repair) + ","
	default:
		return total, fmt.Sprintf("until repair, %s, and for %s after that,", formatDuration(repair), FormatSeconds(secondsAfterRepair))
	}
	return transient, "for " + formatDuration(transient.Round(time.Second))
}
