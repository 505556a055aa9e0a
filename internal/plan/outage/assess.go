package outage

import (
	"cmp"
	"math"
	"slices"
	"time"

	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

// computeResult combines the study's runs with the given failure rates into a Result.
func (s *Study) computeResult(rates *availability.Rates) *Result {
	r := &Result{Name: s.Name, Title: s.Title, SLOs: s.annualDowntime(rates), Latencies: s.latencies(),
		Guidance: append([]runner.GuidelineViolation{}, runner.CheckEtcdGuidelines(s.Spec)...), Alarms: s.failureDetection(rates),
		Restore: s.restoreCost(rates), balancerNeverFails: s.Spec.LoadBalancerKind().IsCloud() || s.Spec.LoadBalancerKind() == spec.BalancerDNS}
	r.FailedMaintenance = s.failedMaintenance()
	r.balancerNeverFails = r.balancerNeverFails || s.Spec.HasManagedControlPlane()
	for i := range s.FailureUnits {
		if s.FailureUnits[i].Kind == KindMachine {
			r.Machines++
		}
	}
	for _, all := range s.observations { // any order: the runs are only counted
		r.Runs += len(all)
	}
	for p, sum := range r.SLOs { // any order: each SLO is summarized independently
		sum.WorstOutage = s.worstOutage(p)
		sum.MinimalCutSets = [][]string{}
		sum.Causes = s.largestDowntimeCauses(p, sum, rates)
		for _, set := range s.minimalCutSets(p) {
			sum.MinimalCutSets = append(sum.MinimalCutSets, s.unitNames(set))
		}
	}
	for _, set := range s.failureSets() {
		var differing []failureSequence
		for _, q := range set.permutations() {
			if !slices.ContainsFunc(differing, func(other failureSequence) bool { return !s.failureOrderMatters(q, other) }) {
				differing = append(differing, q)
			}
		}
		for _, q := range differing {
			r.FailureSets = append(r.FailureSets, s.failureSetResult(q, len(differing) > 1))
		}
	}
	return r
}

// testedSLOs returns the SLOs that the study's runs measure.
func (s *Study) testedSLOs() []SLO {
	return slices.DeleteFunc(AllSLOs(), func(p SLO) bool {
		_, tested := s.singleFailureObservations(0)[0].ImpactAfterFailure[0][p]
		return !tested || p == SLOHeartbeat && !s.reportsHeartbeatSLO
	})
}

func (s *Study) unitNames(q failureSequence) []string {
	var names []string
	for _, p := range s.failureUnitsOf(q) {
		names = append(names, p.Name)
	}
	return names
}

func (s *Study) failureSetResult(q failureSequence, order bool) FailureSet {
	r := FailureSet{Failed: s.unitNames(q), OrderMatters: order, SLOs: map[SLO]FailureImpact{}}
	for _, p := range s.testedSLOs() {
		r.SLOs[p] = s.impactOfSequence(q, p)
	}
	if all, simulated := s.observationsFor(q); all != nil {
		r.Run, r.WritesLost = StudyRun{s, simulated, 1}.Command(), all[0].WritesLost
	}
	return r
}

// failureOrderToleranceSeconds is the difference in downtime, in seconds, that two orderings of the same failures may show by chance.
// A heuristic: a few requests of a probe that sends one every ten seconds.
const failureOrderToleranceSeconds = 60

// failureOrderMatters reports whether two orderings of the same failures have a different impact on any SLO.
func (s *Study) failureOrderMatters(a, b failureSequence) bool {
	return slices.ContainsFunc(s.testedSLOs(), func(p SLO) bool {
		lost := func(q failureSequence) (seconds float64) {
			for n := range q {
				seconds += s.impactOfSequence(q[:n+1], p).FailoverSeconds
			}
			return seconds
		}
		settled := s.impactOfSequence(a, p).SteadyFailureRatio
		return math.Abs(settled-s.impactOfSequence(b, p).SteadyFailureRatio) > 0.1 || settled < 1 && math.Abs(lost(a)-lost(b)) > failureOrderToleranceSeconds
	})
}

// annualDowntime computes the rate-dependent results for each SLO: minutes of downtime and number of outages per year.
func (s *Study) annualDowntime(rates *availability.Rates) map[SLO]*SLOSummary {
	var parts []availability.Component
	for i := range s.FailureUnits {
		parts = append(parts, s.FailureUnits[i].Rate(rates).NewComponent(s.FailureUnits[i].Name))
	}
	all := map[SLO]*SLOSummary{}
	for _, p := range s.testedSLOs() {
		lost := sloImpact{s, p}
		year := availability.ComputeYearlyDowntime(parts, s.maxFailures, lost)
		sum := &SLOSummary{Contributions: []DowntimeContribution{}, OutagesPerYear: year.OutagesPerYear, OutageMinutes: year.MeanOutageLength.Minutes(),
			AnnualDowntime: AnnualDowntime{SteadyState: year.SteadyStateMinutes, Failover: year.FailoverMinutes, UnsimulatedUpperBound: year.OmittedStatesMinutes}}
		minutes := &sum.AnnualDowntime
		for i := range s.maintenanceUnits {
			perYear := float64(s.maintenanceUnits[i].Rate(rates).PerYear)
			loss := s.impactOfSequence(failureSequence{len(s.FailureUnits) + i}, p)
			minutes.Planned += perYear * loss.FailoverSeconds / 60
			sum.DuringWork += perYear * s.outagesDuringMaintenance(i, parts, lost)
		}
		for down, share := range year.MinutesByFailedSet { // any order: the result is sorted below
			common := slices.ContainsFunc(down.Indexes(), func(i int) bool { return s.FailureUnits[i].Kind == KindCommonCause })
			sum.Contributions = append(sum.Contributions, DowntimeContribution{s.unitNames(down.Indexes()), share, common})
		}
		slices.SortFunc(sum.Contributions, func(a, b DowntimeContribution) int {
			return cmp.Or(cmp.Compare(b.Minutes, a.Minutes), slices.Compare(a.Failed, b.Failed))
		})
		for _, share := range sum.Contributions {
			if share.isCommonCause {
				minutes.CommonCause += share.Minutes
			}
		}
		sum.annualDowntimeEstimate = s.estimateTotalDowntime(p, rates)
		sum.annualDowntimeEstimate.Mean = minutes.Total()
		minutes.ConfidenceLow, minutes.ConfidenceHigh = sum.annualDowntimeEstimate.ConfidenceInterval(0.05)
		all[p] = sum
	}
	return all
}

// outagesDuringMaintenance returns the expected number of outages per maintenance round that occur because a unit fails
// while a machine is out of service, where the cluster would tolerate either event alone. It assumes that exactly one
// machine is out of service at any time during maintenance.
func (s *Study) outagesDuringMaintenance(work int, parts []availability.Component, lost sloImpact) float64 {
	outages, machines := 0.0, s.maintenanceUnits[work].Machines
	took := s.singleFailureObservations(len(s.FailureUnits) + work)[0].MaintenanceOrRestoreSeconds
	stops := func(parts ...int) bool {
		down := availability.ComponentSet("")
		for _, i := range parts {
			down = down.With(i)
		}
		return lost.SteadyStateFailureFraction(down) >= availability.OutageErrorRateThreshold
	}
	for i := range s.FailureUnits {
		if s.FailureUnits[i].Kind != KindMachine || !slices.Contains(machines, s.FailureUnits[i].Name) || stops(i) {
			continue
		}
		for j := range parts {
			if j != i && !stops(j) && stops(i, j) {
				outages += parts[j].FailuresPerYear * took / float64(len(machines)) / secondsPerYear
			}
		}
	}
	return outages
}

const secondsPerYear = 365 * 24 * 3600

// minimalCutSets returns the smallest sets of failed units that violate SLO p until a repair. Common-cause groups, such
// as "all workers", are omitted as obvious.
func (s *Study) minimalCutSets(p SLO) []failureSequence {
	var all []failureSequence
	for _, set := range s.failureSets() { // subsets are listed before their supersets
		contained := func(other failureSequence) bool { return s.failureSetContains(set, other) }
		if s.FailureUnits[set[0]].Kind != KindCommonCause && !slices.ContainsFunc(all, contained) &&
			s.meanImpact(set, nil, p).SteadyFailureRatio >= availability.OutageErrorRateThreshold {
			all = append(all, set)
		}
	}
	return all
}

// failureSetContains reports whether every unit that fails in other also fails in set. A hung process is not implied by the loss
// of its machine and may be worse: it keeps its role, whereas a dead process is replaced.
func (s *Study) failureSetContains(set, other failureSequence) bool {
	var machines []string
	for _, p := range s.failureUnitsOf(set) {
		if p.Kind != KindProcess {
			machines = append(machines, p.Machines...)
		}
	}
	return !slices.ContainsFunc(other, func(i int) bool {
		return !slices.Contains(set, i) && (s.FailureUnits[i].Kind == KindProcess || !s.FailureUnits[i].isWithinMachines(machines))
	})
}

// worstOutage returns the longest outage of SLO p. An outage that needs manual recovery ranks above one that ends with
// the repair, which ranks above one from which the cluster recovers on its own.
func (s *Study) worstOutage(p SLO) WorstOutage {
	worst := WorstOutage{Failed: []string{}, Outage: "0s"}
	longest := []float64{0, 0, 0}
	for _, set := range s.failureSets() {
		for _, q := range set.permutations() {
			loss := s.impactOfSequence(q, p)
			seconds := max(loss.FailoverSeconds, loss.FailbackSeconds)
			length := []float64{0, 0, seconds}
			text := (time.Duration(seconds) * time.Second).String()
			needsRepair := true
			switch {
			case loss.Recovers == NeedsManualRecovery:
				length, text = []float64{1, 0, 0}, "until repaired by hand"
			case loss.SteadyFailureRatio >= availability.OutageErrorRateThreshold:
				length, text = []float64{0, loss.SteadyFailureRatio, 0}, "until repaired"
			default:
				needsRepair = false
			}
			if slices.Compare(length, longest) > 0 {
				longest = length
				worst = WorstOutage{Failed: s.unitNames(q), Outage: text, NeedsRepair: needsRepair}
			}
		}
	}
	return worst
}
