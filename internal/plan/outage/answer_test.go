package outage

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
)

// fakeStudy returns a study with fabricated observations: common-cause failures stop writes, and reboots cost the given
// number of seconds. If stops names a machine, losing it also stops writes, but not heartbeats.
func fakeStudy(t *testing.T, topology string, reboots float64, stops string) *Study {
	t.Helper()
	found, err := scenario.NamedTopology(topology)
	require.NoError(t, err)
	s := NewStudy(found, 1, true, 90*time.Second)
	s.latencyAndRestoreUnits = nil
	for runs := s.NextRuns(); runs != nil; runs = s.NextRuns() {
		for _, p := range runs {
			var write PhaseImpact
			switch part := s.failureUnitsOf(p.failureSequence)[0]; {
			case part.Kind == KindCommonCause && part.Name != "all workers", part.Name == stops:
				write.SteadyFailureRatio = 1
			case part.Kind == KindReboot:
				write.TransientDowntimeSeconds = reboots
			}
			o := &Observation{ImpactAfterFailure: []map[SLO]PhaseImpact{{SLOWrite: write, SLOHeartbeat: {}}}, ImpactAfterRecovery: []map[SLO]PhaseImpact{{}}}
			for range 4 { // identical samples have zero variance
				p.Record(o)
			}
		}
	}
	return s
}

// External etcd saves a few seconds per reboot but adds a group of machines that a common cause can take down. Twelve
// reboots that are 10s shorter save 2 minutes, which equals the cost of a 6% common-cause share (of 0.56 failures a
// year, 60 minutes each).
func TestRankingReversedByCommonCausesIsInconclusive(t *testing.T) {
	const stacked, external = "stacked-3-two-balancers", "external-3+3-two-balancers"
	review := func(stackedLoses, externalLoses float64) *Review {
		return NewReview([]*Study{fakeStudy(t, stacked, stackedLoses, ""), fakeStudy(t, external, externalLoses, "")},
			*defaultRates(t))
	}
	r := review(15, 5)
	assert.Equal(t, Inconclusive, r.Comparisons[0].Says)
	assert.Equal(t, "on average, "+external+" has less downtime if less than 6% of the failures have a common cause, "+
		"and "+stacked+" if more do", r.Comparisons[0].CommonCauseNote)
	assert.Contains(t, r.Answer.Verdict, "There is no clear answer")

	r = review(5, 5.1)
	assert.Equal(t, Inconclusive, r.Comparisons[0].Says)
	assert.Contains(t, r.Comparisons[0].CommonCauseNote, "only because of the assumed common causes")

	r = review(5, 15)
	assert.Equal(t, LessDowntime, r.Comparisons[0].Says)
	assert.Equal(t, "The runs favour "+stacked+". They show more minutes without API writes in "+external+".",
		r.Answer.Verdict)
}

// Regression test: a review said that its ranking depends on common causes, and that it is the same without them.
func TestConclusionsAgreeAboutCommonCauses(t *testing.T) {
	r := NewReview([]*Study{fakeStudy(t, "stacked-3-two-balancers", 63, ""), fakeStudy(t, "external-3+3-two-balancers", 60, "")},
		*defaultRates(t))
	require.NotEmpty(t, r.Comparisons[0].CommonCauseNote)
	for _, conclusion := range r.Conclusions {
		assert.NotContains(t, conclusion.Text, "Without them, the result is the same")
	}
}

// The listed causes must sum to the total downtime, and each must be a product of rate and duration that a reader can
// recompute.
func TestCausesSumToTotalDowntime(t *testing.T) {
	r := NewReview([]*Study{fakeStudy(t, "stacked-3", 120, "lb-1")}, *defaultRates(t))
	sum, total := r.Topologies[0].SLOs[SLOWrite], 0.0
	for _, c := range sum.Causes {
		total += c.Minutes
	}
	assert.InDelta(t, sum.AnnualDowntime.Total(), total, 0.05)
	first := sum.Causes[0]
	assert.Equal(t, []any{"lb-1", 0.56, "100% for 1 h", "ksim run lose --set topology=stacked-3 --set fail=lb-1"},
		[]any{first.What, first.PerYear, first.Each, first.Run})
	assert.InDelta(t, 0.56*60, first.Minutes, 0.01)
	assert.Equal(t, []any{"the reboots", "2 min", 24.0},
		[]any{sum.Causes[1].What, sum.Causes[1].Each, sum.Causes[1].Minutes})
}

// Heartbeats are reported for all topologies as soon as one topology has a failure that affects external clients but
// not the workers.
func TestHeartbeatsReportedWhenWorkersHaveSeparatePath(t *testing.T) {
	// any order: each test case is independent
	for stops, want := range map[string][]SLO{"": {SLOWrite}, "cp-1": {SLOWrite, SLOHeartbeat}} {
		r := NewReview([]*Study{fakeStudy(t, "stacked-2", 1, ""), fakeStudy(t, "stacked-3", 1, stops)}, *defaultRates(t))
		assert.Equal(t, want, r.Topologies[0].testedSLOs())
	}
}

// studyWithOverride returns a study of a built-in topology with one field overridden.
func studyWithOverride(t *testing.T, topology, field, value string) *Study {
	t.Helper()
	found, err := scenario.NamedTopology(topology)
	require.NoError(t, err)
	found, _, err = WithOverrides(found, []scenario.Param{{Name: field, Value: value}})
	require.NoError(t, err)
	return NewStudy(found, 1, false, time.Minute)
}

func mustObserve(t *testing.T, p StudyRun) *Observation {
	t.Helper()
	o, err := p.Simulate(nil)
	require.NoError(t, err, p.Command())
	p.Record(o)
	return o
}

// With two etcd members in zone a and one in zone b, a leader in a commits without crossing zones. A leader in b needs
// a 50 ms round trip to commit, and the API servers in a need another to reach the leader.
func TestLeaderPlacementDeterminesWriteLatency(t *testing.T) {
	s := studyWithOverride(t, "two-locations", "network.betweenZones", "25ms")
	s.latencyAndRestoreUnits = s.latencyAndRestoreUnits[:2]
	near, far := mustObserve(t, s.latencyOrRestoreRun(0)).Latencies[SLOWrite], mustObserve(t, s.latencyOrRestoreRun(1)).Latencies[SLOWrite]
	assert.InDelta(t, 0.1, far.P50-near.P50, 0.02)
	states := (&Result{Latencies: s.latencies()}).NotableLatencies()
	require.Len(t, states, 2)
	assert.Equal(t, "cp-2 leads etcd", states[0].State)
	assert.Equal(t, "ksim run response-times --set topology=two-locations --set network.betweenZones=25ms --set leader=cp-2",
		states[0].Run)
}

// The duration of the restore is measured in the run; the disk replacement time and the backup age come from the
// configured rates.
func TestRestoreReportsRTOAndRPO(t *testing.T) {
	s := studyWithOverride(t, "single", "workers", "1")
	s.FailureUnits = s.FailureUnits[3:4]
	require.Equal(t, "disk/cp-1", s.FailureUnits[0].Name)
	mustObserve(t, StudyRun{s, failureSequence{0}, 1})
	mustObserve(t, s.latencyOrRestoreRun(len(s.latencyAndRestoreUnits)-1))
	rates, err := availability.ReadRates("mine.yaml", []byte("disk: {repair: 20m}\nbackup: {every: 1h}\n"))
	require.NoError(t, err)
	r := s.restoreCost(&rates)
	assert.Equal(t, "the disk of cp-1", r.After)
	assert.InDelta(t, 60, r.Takes, 30, "a boot, the start of the control plane, and the controller manager's lock")
	assert.InDelta(t, 20*60+r.Takes, r.RecoveryTime, 1e-9)
	assert.InDelta(t, 3600, r.RecoveryPoint, 1e-9)
	assert.Positive(t, r.WritesLost)
}

// When the only load balancer fails, the three healthy workers cannot send heartbeats and count as false alarms. A
// worker that really died does not.
func TestDetectionTimeAndFalseAlarms(t *testing.T) {
	s := studyWithOverride(t, "stacked-3", "flags.kube-controller-manager.node-monitor-grace-period", "20s")
	require.Equal(t, []string{"worker-1", "lb-1"}, s.unitNames(failureSequence{3, 6}))
	worker, balancer := mustObserve(t, StudyRun{s, failureSequence{3}, 1}), mustObserve(t, StudyRun{s, failureSequence{6}, 1})
	assert.InDelta(t, 18, worker.DetectionSeconds, 8)
	assert.Equal(t, []any{0, PhaseImpact{}}, []any{worker.FalseNotReadyCount, worker.ImpactAfterFailure[0][SLOHeartbeat]})
	assert.Equal(t, []any{3, 1.0}, []any{balancer.FalseNotReadyCount, balancer.ImpactAfterFailure[0][SLOHeartbeat].SteadyFailureRatio})
}

func TestManagedControlPlaneIsAnAssumption(t *testing.T) {
	r := NewReview([]*Study{fakeStudy(t, "managed", 0, "")}, *defaultRates(t))
	assert.Contains(t, r.Answer.Verdict, "minutes a year, plus the provider's outages.")
	assert.Contains(t, r.Assumptions, Assumption{Text: "In managed, the provider's control plane never fails, not even with a zone."})
}

// reviewWithRecoveryLimit reviews a topology whose policy allows five minutes without writes, and in which one unit stops them.
func reviewWithRecoveryLimit(t *testing.T, stops, ratesYAML string) *Review {
	t.Helper()
	rates, err := availability.ReadRates("rates.yaml", []byte(ratesYAML))
	require.NoError(t, err)
	s := fakeStudy(t, "single", 0, stops)
	limit := 5 * time.Minute
	s.AvailabilityPolicy = &availability.DowntimePolicy{Write: &availability.DowntimeLimit{MaxRecoveryTime: &limit}}
	return NewReview([]*Study{s}, rates)
}

func TestFailureWithRateZeroExceedsNoLimit(t *testing.T) {
	assert.Len(t, reviewWithRecoveryLimit(t, "disk/cp-1", "disk: {perYear: 1}").Missed, 1)
	assert.Empty(t, reviewWithRecoveryLimit(t, "disk/cp-1", "disk: {perYear: 0}").Missed)
	assert.Len(t, reviewWithRecoveryLimit(t, "etcd@cp-1", "disk: {perYear: 0}").Missed, 1, "an unknown rate is not zero")
	assert.Empty(t, reviewWithRecoveryLimit(t, "etcd@cp-1", "process: {perYear: 0, repair: 1h}").Missed)
}

func TestRestoreWithRateZeroIsNotNeeded(t *testing.T) {
	r := &Review{Topologies: []*Result{{Name: "three", Restore: &RestoreCost{}}}}
	assert.Empty(t, r.restoreFinding().Text)
	r.Topologies = append(r.Topologies, &Result{Name: "one", Restore: &RestoreCost{PerYear: 1}})
	assert.Contains(t, r.restoreFinding().Text, "three never needs it.")
}

func TestMetPolicyNamesTheExemptionOfTheOnlySite(t *testing.T) {
	assert.Equal(t, []string{"single meets its policy. The recovery limit does not apply to the loss of its only site, " +
		"which leaves it without API writes for 2 h."}, reviewWithRecoveryLimit(t, wholeSiteName, "zone: {repair: 2h}").PoliciesMet)
	assert.Equal(t, []string{"single meets its policy."}, reviewWithRecoveryLimit(t, wholeSiteName, "zone: {repair: 1m}").PoliciesMet)
	assert.Empty(t, reviewWithRecoveryLimit(t, "cp-1", "zone: {repair: 2h}").PoliciesMet)
}

func TestRecoveryLimitCountsTheTimeAfterTheRepair(t *testing.T) {
	rates, err := availability.ReadRates("rates.yaml", []byte("machine: {repair: 5m}\ndisk: {repair: 5m}"))
	require.NoError(t, err)
	outageOf := func(unit string, afterRepair PhaseImpact, writesLost int64, restore *RestoreCost) (time.Duration, string) {
		s := fakeStudy(t, "single", 0, unit)
		i := slices.IndexFunc(s.FailureUnits, func(u FailureUnit) bool { return u.Name == unit })
		observation := s.singleFailureObservations(i)[0]
		observation.ImpactAfterRecovery[0][SLOWrite], observation.WritesLost = afterRepair, writesLost
		result := s.computeResult(&rates)
		result.Restore = restore
		return s.outageAfterFailure(i, SLOWrite, result, &rates)
	}
	length, phrase := outageOf("cp-1", PhaseImpact{TransientDowntimeSeconds: 34}, 0, nil)
	assert.Equal(t, 5*time.Minute+34*time.Second, length)
	assert.Equal(t, "until repair, 5 min, and for 34 s after that,", phrase)

	length, _ = outageOf("disk/cp-1", PhaseImpact{SteadyFailureRatio: 1}, 7, &RestoreCost{Takes: 50})
	assert.Equal(t, 5*time.Minute+50*time.Second, length)

	_, phrase = outageOf("disk/cp-1", PhaseImpact{SteadyFailureRatio: 1}, 7, &RestoreCost{})
	assert.Equal(t, "even after a restore of etcd", phrase)
}

// With such rates, several machines are down most of the time, so the runs of single failures cover little of the year.
func TestPolicyIsNotMetIfUnsimulatedFailuresCouldExceedIt(t *testing.T) {
	review := func(ratesYAML string) *Review {
		rates, err := availability.ReadRates("rates.yaml", []byte(ratesYAML))
		require.NoError(t, err)
		s := fakeStudy(t, "single", 0, "cp-1")
		s.AvailabilityPolicy = &availability.DowntimePolicy{
			Write: &availability.DowntimeLimit{MinutesPerYear: new(availability.NonNegativeNumber(70_000))}}
		return NewReview([]*Study{s}, rates)
	}
	r := review("machine: {perYear: 52, repair: 168h}")
	assert.Empty(t, r.PoliciesMet)
	assert.Contains(t, r.Answer.Verdict, "single may be without API writes for more than the 70,000 minutes a year that its policy allows")
	assert.Equal(t, "Incomplete", r.Answer.Findings[0].Topic)

	r = review("machine: {perYear: 1}")
	assert.Equal(t, []string{"single meets its policy."}, r.PoliciesMet)
	assert.NotEqual(t, "Incomplete", r.Answer.Findings[0].Topic)
}

func TestNoTopologyWinsByTheFailuresThatWereNotSimulated(t *testing.T) {
	review := func(ratesYAML string) *Review {
		rates, err := availability.ReadRates("rates.yaml", []byte(ratesYAML))
		require.NoError(t, err)
		return NewReview([]*Study{fakeStudy(t, "single", 0, "cp-1"), fakeStudy(t, "stacked-3", 0, "")}, rates)
	}
	r := review("machine: {perYear: 1}")
	assert.Equal(t, LessDowntime, r.Comparisons[0].Says)
	assert.Equal(t, []bool{true, false}, r.Sensitivity[0].Behind[SLOWrite])

	// Two machines are down at once most of the time, and only single failures are simulated.
	r = review("machine: {perYear: 20, repair: 168h}")
	assert.Equal(t, Inconclusive, r.Comparisons[0].Says)
	assert.Equal(t, []bool{false, false}, r.Sensitivity[0].Behind[SLOWrite])
	assert.Equal(t, []bool{true, true}, r.Sensitivity[0].Incomplete[SLOWrite])
}

func TestAMetPolicySaysIfItsLimitIsWithinTheConfidenceInterval(t *testing.T) {
	s := fakeStudy(t, "single", 0, "cp-1")
	s.AvailabilityPolicy = &availability.DowntimePolicy{
		Write: &availability.DowntimeLimit{MinutesPerYear: new(availability.NonNegativeNumber(16))}}
	result := func(high float64) *Result {
		return &Result{SLOs: map[SLO]*SLOSummary{SLOWrite: {AnnualDowntime: AnnualDowntime{ConfidenceLow: 13, ConfidenceHigh: high}}}}
	}
	assert.Contains(t, s.describeNarrowMargins(result(18)), "the runs give 13 to 18 minutes a year, and the policy allows 16")
	assert.Empty(t, s.describeNarrowMargins(result(15)))
}

func TestAssumptionsShowSmallRatesAndRatesWithoutEffect(t *testing.T) {
	assumptions := fmt.Sprint(reviewWithRecoveryLimit(t, "", "disk: {perYear: 0.0001}\nlink: {perYear: 2, repair: 1h}").Assumptions)
	assert.Contains(t, assumptions, "A disk fails 0.0001 times a year")
	assert.Contains(t, assumptions, "The rate of link: has no effect")
	assert.Equal(t, "less than once in a million years", (&RestoreCost{PerYear: 1e-300}).DescribeFrequency())
}

func TestRecoveryLimitAppliesToTheWorstCases(t *testing.T) {
	missed := func(topology, ratesYAML string, c WorstCase) []Conclusion {
		rates, err := availability.ReadRates("rates.yaml", []byte(ratesYAML))
		require.NoError(t, err)
		s := fakeStudy(t, topology, 0, "")
		s.AvailabilityPolicy = &availability.DowntimePolicy{Write: &availability.DowntimeLimit{MaxRecoveryTime: new(30 * time.Second)}}
		s.WorstCases = []WorstCase{c}
		return NewReview([]*Study{s}, rates).Missed
	}
	zone := WorstCase{SLO: SLOWrite, Kind: KindZone, Description: "zone c", Length: 45 * time.Second, Run: "replay"}
	assert.Equal(t, []Conclusion{{"In the worst case (zone c), stacked-3 has errors in API writes for 45 s; its policy allows 30 s.",
		[]string{"replay"}}}, missed("stacked-3", "common: 5%", zone))
	assert.Empty(t, missed("stacked-3", "zone: {perYear: 0}", zone))
	assert.Empty(t, missed("single", "common: 5%", zone), "the only site is exempt")
	assert.Empty(t, missed("single", "common: 5%", WorstCase{SLO: SLOApp, Kind: KindMachine, NeedsRepair: true}), "another SLO")
	assert.Len(t, missed("single", "common: 5%", WorstCase{SLO: SLOWrite, Kind: KindProcess, NeedsRepair: true}), 1)
}

func TestRecoveryByHandIsNotIgnoredByThePolicy(t *testing.T) {
	review := func(unit string) *Review {
		s := fakeStudy(t, "single", 0, unit)
		i := slices.IndexFunc(s.FailureUnits, func(u FailureUnit) bool { return u.Name == unit })
		s.singleFailureObservations(i)[0].ImpactAfterRecovery[0][SLOWrite] = PhaseImpact{SteadyFailureRatio: 1}
		s.AvailabilityPolicy = &availability.DowntimePolicy{Write: &availability.DowntimeLimit{MaxRecoveryTime: new(5 * time.Hour)}}
		return NewReview([]*Study{s}, *defaultRates(t))
	}
	assert.Contains(t, review("worker-1").Answer.Verdict, "without API writes even after the repair")
	assert.Equal(t, []string{"single meets its policy. That assumes that the repair of a disk, 4 h, includes setting up worker-1 again."},
		review("disk/worker-1").PoliciesMet)
}
