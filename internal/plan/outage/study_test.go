package outage

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

// observeShortenedScenario executes a study's run in a shortened scenario that has only the write probe.
func observeShortenedScenario(t *testing.T, p StudyRun) *Observation {
	t.Helper()
	from, err := scenario.Builtin("lose")
	require.NoError(t, err)
	params := append(p.params(), scenario.Param{Name: "topology", Value: p.Value},
		scenario.Param{Name: "settle", Value: "90s"})
	s, err := scenario.Parse(from, params...)
	require.NoError(t, err)
	s.Traffic = slices.DeleteFunc(s.Traffic, func(t scenario.Traffic) bool { return t.Name != "write" })
	o, err := runFailureScenario(s, runner.Options{OmitEvents: true}, nil)
	require.NoError(t, err, "%v", params)
	return o
}

// controlPlaneStudy returns a study in which only control plane nodes fail.
func controlPlaneStudy(t *testing.T, topology string, most int, every bool) *Study {
	t.Helper()
	found, err := scenario.NamedTopology(topology)
	require.NoError(t, err)
	s := NewStudy(found, most, every, 90*time.Second)
	s.FailureUnits = slices.DeleteFunc(s.FailureUnits, func(p FailureUnit) bool {
		return p.Kind != KindMachine || !strings.HasPrefix(p.Name, "cp-")
	})
	s.maintenanceUnits = nil
	s.latencyAndRestoreUnits = nil
	s.correlatedUnitGroups = nil
	s.correlatedUnitGroups = s.buildCorrelatedUnitGroups()
	return s
}

// Simulating only one of several equivalent sequences must give the same minimal cut sets and the same downtime as
// simulating all of them, apart from individual requests that fail by chance.
func TestEquivalentSequencesNeedOneRun(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	every, few := controlPlaneStudy(t, "stacked-4", 2, true), controlPlaneStudy(t, "stacked-4", 2, false)
	for runs := every.NextRuns(); runs != nil; runs = every.NextRuns() {
		for _, p := range runs {
			p.Record(observeShortenedScenario(t, p))
		}
	}
	for runs := few.NextRuns(); runs != nil; runs = few.NextRuns() {
		for _, p := range runs {
			p.Record(every.observations[p.failureSequence.key()][0])
		}
	}
	assert.Len(t, every.observations, 4+4*3)
	assert.Less(t, len(few.observations), len(every.observations))
	rates, err := availability.ReadRates("", nil)
	require.NoError(t, err)
	a, b := every.computeResult(&rates).SLOs[SLOWrite], few.computeResult(&rates).SLOs[SLOWrite]
	assert.Equal(t, "any 2 of cp-1, cp-2, cp-3, cp-4", DescribeFailureSets(a.MinimalCutSets))
	assert.Equal(t, a.MinimalCutSets, b.MinimalCutSets)
	assert.InEpsilon(t, a.AnnualDowntime.SteadyState, b.AnnualDowntime.SteadyState, 1e-9)
	assert.InEpsilon(t, a.AnnualDowntime.Total(), b.AnnualDowntime.Total(), 0.2)
}

// For 1 to 7 etcd members, writes must fail exactly when quorum is lost, and the resulting downtime must match the
// binomial distribution.
func TestDowntimeFollowsQuorumForOneToSevenMembers(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	rates, err := availability.ReadRates("", nil)
	require.NoError(t, err)
	down := rates.Machine.NewComponent("").Unavailability()
	for n := 1; n <= 7; n++ {
		topology := fmt.Sprintf("stacked-%d", n)
		if n == 1 {
			topology = "single"
		}
		most := min(n, 3)
		s := controlPlaneStudy(t, topology, most, true)
		require.Len(t, s.FailureUnits, n)
		lost := func(failed int) float64 {
			if n-failed > n/2 {
				return 0
			}
			return 1
		}
		shown := observeShortenedScenario(t, StudyRun{s, failureSequence{0, 1, 2}[:most], 1})
		for failed := 1; failed <= most; failed++ {
			assert.Equal(t, lost(failed), shown.ImpactAfterFailure[failed-1][SLOWrite].SteadyFailureRatio, "%s without %d members", topology, failed)
		}
		for _, set := range s.failureSets() { // assume the same result for every other set of members
			for _, q := range set.permutations() {
				s.observations[q.key()] = []*Observation{fakeObservation(lost, len(q))}
			}
		}
		want := 0.0
		for failed := range most + 1 {
			want += lost(failed) * binomial(n, failed) * math.Pow(down, float64(failed)) * math.Pow(1-down, float64(n-failed))
		}
		assert.InDelta(t, 525_600*want, s.annualDowntime(&rates)[SLOWrite].AnnualDowntime.SteadyState, 1e-9, topology)
	}
}

// fakeObservation returns an observation in which the given number of units fail in turn. lost maps the number of
// failed units to the fraction of failing writes.
func fakeObservation(lost func(failed int) float64, parts int) *Observation {
	o := &Observation{}
	for i := range parts {
		o.ImpactAfterFailure = append(o.ImpactAfterFailure, map[SLO]PhaseImpact{SLOWrite: {SteadyFailureRatio: lost(i + 1)}})
		o.ImpactAfterRecovery = append(o.ImpactAfterRecovery, map[SLO]PhaseImpact{SLOWrite: {SteadyFailureRatio: lost(parts - i - 1)}})
	}
	return o
}

func binomial(n, k int) float64 {
	c := 1.0
	for i := range k {
		c *= float64(n-i) / float64(i+1)
	}
	return c
}

// Kubernetes upgrades skip load balancers. Reboots cover all machines, starting with the nodes.
func TestMaintenanceMachineOrder(t *testing.T) {
	found, err := scenario.NamedTopology("stacked-2")
	require.NoError(t, err)
	planned := plannedMaintenanceUnits(found.Spec, time.Minute)
	assert.Equal(t, []scenario.Param{{Name: "machines", Value: "cp-1 cp-2 worker-1 worker-2 worker-3"},
		{Name: "work", Value: "upgrade"}, {Name: "release", Value: "1.37.0"}}, planned[0].params)
	assert.Equal(t, []scenario.Param{{Name: "machines", Value: "cp-1 cp-2 worker-1 worker-2 worker-3 lb-1"},
		{Name: "takes", Value: "1m0s"}}, planned[1].params)
	assert.Equal(t, "1.38.3", nextRelease("v1.38.2"))
}

// A zone failure includes the failure of its machines, but a hung process is a different failure from the loss of its
// machine.
func TestZoneFailureDoesNotContainHungProcess(t *testing.T) {
	s := &Study{FailureUnits: []FailureUnit{{Name: "lb-1", Kind: KindMachine, Machines: []string{"lb-1"}},
		{Name: "zone/a", Kind: KindZone, Machines: []string{"lb-1", "cp-1"}},
		{Name: "haproxy@lb-1", Kind: KindProcess, Machines: []string{"lb-1"}}}}
	machine := failureSequence{0}
	zone := failureSequence{1}
	process := failureSequence{2}
	assert.True(t, s.failureSetContains(zone, machine))
	for _, other := range []failureSequence{machine, zone} {
		assert.False(t, s.failureSetContains(process, other))
		assert.False(t, s.failureSetContains(other, process))
	}
}

// Links and processes add downtime only if they have a failure rate. An SLO that one of them violates alone is also
// violated while other units are down.
func TestLinksAndProcessesCountOnlyWithRates(t *testing.T) {
	s := &Study{maxFailures: 2, observations: map[string][]*Observation{}, meanImpactCache: map[string]FailureImpact{}, FailureUnits: []FailureUnit{
		{Name: "lb-1", Kind: KindMachine, Machines: []string{"lb-1"}},
		{Name: "lb-2", Kind: KindMachine, Machines: []string{"lb-2"}},
		{Name: "link/a-b", Kind: KindZoneLink},
		{Name: "haproxy@lb-1", Kind: KindProcess, Machines: []string{"lb-1"}}}}
	for i, settled := range []float64{0, 0, 0.5, 1} {
		s.observations[failureSequence{i}.key()] = []*Observation{fakeObservation(func(int) float64 { return settled }, 1)}
	}
	pair := []*Observation{fakeObservation(func(failed int) float64 { return float64(failed - 1) }, 2)}
	s.observations[failureSequence{0, 1}.key()], s.observations[failureSequence{1, 0}.key()] = pair, pair
	minutes := func(rates string) float64 {
		always := "machine: {perYear: 1, repair: 876h}\n" // each machine is down 1/11 of the time
		r, err := availability.ReadRates("mine.yaml", []byte(always+rates))
		require.NoError(t, err)
		return s.annualDowntime(&r)[SLOWrite].AnnualDowntime.SteadyState / 525_600
	}
	both := 1.0 / 11 / 11
	assert.InDelta(t, both, minutes(""), 1e-9)
	assert.InDelta(t, both*10/11+0.5/11*10/11*10/11+2*0.5/11/11*10/11,
		minutes("link: {perYear: 1, repair: 876h}"), 1e-9)
	assert.InDelta(t, both*10/11+1.0/11*10/11*10/11+2*1.0/11/11*10/11,
		minutes("process: {perYear: 1, repair: 876h}"), 1e-9)
}

func TestMaintenanceMayTakeLongerThanAnHour(t *testing.T) {
	study := func(workers int, reboot time.Duration) *Study {
		topology, err := scenario.ParseTopology(scenario.Source{Name: "mine.yaml", Data: fmt.Appendf(nil, "cluster: {workers: %d}", workers)})
		require.NoError(t, err)
		return NewStudy(topology, 1, false, reboot)
	}
	reboots := func(s *Study) StudyRun { return StudyRun{s, failureSequence{len(s.FailureUnits) + 1}, 1} }
	o, err := reboots(study(1, 30*time.Minute)).Simulate(nil)
	require.NoError(t, err)
	assert.Greater(t, o.MaintenanceOrRestoreSeconds, time.Hour.Seconds())

	largest := study(57, time.Hour)
	require.NoError(t, largest.CheckMaintenanceLength())
	_, err = parseBuiltinScenario("planned-work", largest.Topology, reboots(largest).params())
	require.NoError(t, err)
	upgrade := StudyRun{largest, failureSequence{len(largest.FailureUnits)}, 1}
	assert.Contains(t, upgrade.Command(), "--set duration=2h17m")
	assert.ErrorContains(t, study(58, time.Hour).CheckMaintenanceLength(), "the reboots of 59 machines may take 60 h 58 min")
}

func TestSlowFailoverIsNotCountedUntilTheRepair(t *testing.T) {
	study := func(flags string) *Study {
		text := "cluster: {controlPlanes: 1, workers: 3, flags: {kube-controller-manager: {" + flags + "}}}"
		topology, err := scenario.ParseTopology(scenario.Source{Name: "mine.yaml", Data: []byte(text)})
		require.NoError(t, err)
		return NewStudy(topology, 2, false, time.Minute)
	}
	runOf := func(s *Study, names ...string) StudyRun {
		run := StudyRun{Study: s, seed: 1}
		for _, name := range names {
			run.failureSequence = append(run.failureSequence, slices.IndexFunc(s.FailureUnits, func(u FailureUnit) bool { return u.Name == name }))
		}
		return run
	}
	observe := func(run StudyRun) *Observation {
		o, err := run.Simulate(nil)
		require.NoError(t, err)
		return o
	}

	lateDetection := study("node-monitor-grace-period: 10m")
	app := observe(runOf(lateDetection, "worker-1")).ImpactAfterFailure[0][SLOApp]
	assert.Zero(t, app.SteadyFailureRatio)
	assert.InDelta(t, 200, app.TransientDowntimeSeconds, 40, "a third of the requests fail for ten minutes")
	assert.Contains(t, runOf(lateDetection, "kubelet@worker-1").Command(), "--for 17m")
	assert.Contains(t, lateDetection.observationAssumptions()[0].Text, "17 minutes instead of 7, because of node-monitor-grace-period=10m")

	// After a reboot, the controller manager waits until its own old Lease has expired.
	longLease := study("leader-elect-lease-duration: 10m")
	assert.Zero(t, observe(runOf(longLease, "cp-1")).ImpactAfterRecovery[0][SLOPodReplacement].SteadyFailureRatio)
	assert.Positive(t, observe(longLease.latencyOrRestoreRun(len(longLease.latencyAndRestoreUnits)-1)).MaintenanceOrRestoreSeconds)

	assert.Contains(t, runOf(study("node-monitor-grace-period: 30m"), "worker-1", "worker-2").Command(),
		"--set settle=37m --set recover=35m --set duration=2h26m")
}
