package matrix

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
	"ksim/sim/cluster/spec"
)

func loadTopology(t *testing.T, nameOrYAML string) *scenario.Topology {
	t.Helper()
	if scenario.IsTopology(nameOrYAML) {
		topology, err := scenario.NamedTopology(nameOrYAML)
		require.NoError(t, err)
		return topology
	}
	topology, err := scenario.ParseTopology(scenario.Source{Name: "mine.yaml", Data: []byte(nameOrYAML)})
	require.NoError(t, err)
	topology.Name = "mine.yaml"
	return topology
}

// complete returns a study whose runs have all been answered by observe.
func complete(topology *scenario.Topology, workloads *Workloads, observe func(FailureRun) *Observation) *Study {
	study := NewStudy(topology, workloads)
	for _, runs := range []func() []FailureRun{study.FirstRuns, study.RemainingRuns} {
		for _, run := range runs() {
			run.Record(observe(run))
		}
	}
	return study
}

func simulate(t *testing.T, run FailureRun) *Observation {
	t.Helper()
	o, err := run.Simulate(nil)
	require.NoError(t, err, run.Command())
	return o
}

// idealOutcome stands in for the simulator where a test is about the search and the wording. The API follows the structure, and
// the application has a pod on each worker.
func idealOutcome(run FailureRun) *Observation {
	s := run.study.analysis
	lost := s.machinesOf(append([]string{run.failure.machineInMaintenance}, run.failure.targets...)...)
	o := &Observation{Impacts: map[Subject]Impact{API: {Outcome: Unaffected}, Pods: {Outcome: Unaffected}, Application: {Outcome: Unaffected}}}
	if s.stopsAPI(lost) {
		o.Impacts[API] = Impact{Outcome: Down}
	}
	workers := s.spec.Workers()
	switch left := len(without(workers, lost)); {
	case left == 0:
		o.Impacts[Application] = Impact{Outcome: Down}
	case left < len(workers) && s.stopsAPI(lost):
		o.Impacts[Application] = Impact{Outcome: Degraded}
	}
	return o
}

func compareIdeally(t *testing.T, topologies ...string) *Comparison {
	t.Helper()
	var studies []*Study
	for _, name := range topologies {
		studies = append(studies, complete(loadTopology(t, name), nil, idealOutcome))
	}
	return Compare(studies)
}

func textsOf(cuts CutSets) []string {
	var texts []string
	for _, set := range cuts.Sets {
		texts = append(texts, set.Text)
	}
	return texts
}

func cellOf(c *Comparison, id string, column int) Cell {
	return c.Rows[slices.IndexFunc(c.Rows, func(row Row) bool { return row.ID == id })].Cells[column]
}

func TestCutSetsAreGroupedInWords(t *testing.T) {
	c := compareIdeally(t, "stacked-3", "stacked-5", "stacked-7-two-balancers", "external-3+3-aws", "managed",
		"cluster: {topology: single, workers: 40}")
	assert.Equal(t, []string{"lb-1", "zone a", "any 2 of cp-1, cp-2, cp-3"}, textsOf(c.Columns[0].API))
	assert.Equal(t, []string{"lb-1", "zone a", "zone b with any of cp-1, cp-3, cp-4", "any 3 of cp-1, cp-2, cp-3, cp-4, cp-5"},
		textsOf(c.Columns[1].API))
	assert.Contains(t, textsOf(c.Columns[2].API), "lb-1 and lb-2")
	assert.Contains(t, textsOf(c.Columns[2].API), "any 4 of cp-1, cp-2, cp-3, cp-4, cp-5, cp-6, cp-7")
	assert.Contains(t, c.Columns[2].API.Scope, "complete up to 4 machines")
	assert.Equal(t, []string{"any 2 of etcd-1, etcd-2, etcd-3", "cp-1, cp-2 and cp-3"}, textsOf(c.Columns[3].API))
	assert.Empty(t, c.Columns[4].API.Sets)
	assert.Equal(t, []string{"cp-1 with any of worker-1, worker-2, worker-3 and 37 more"}, textsOf(c.Columns[5].Application))
}

func TestVerdictBeginsWithWhatDiffers(t *testing.T) {
	c := compareIdeally(t, "stacked-3", "stacked-5")
	assert.Equal(t, "API writes survive the loss of any two control plane nodes in stacked-5, and of any one in stacked-3.", c.Verdict[0])
	assert.Equal(t, "In both, API writes fail until the repair if the only load balancer (lb-1) or zone a is lost.", c.Verdict[1])

	c = compareIdeally(t, "stacked-3", "stacked-3-two-balancers")
	assert.Contains(t, c.Verdict[0], "in stacked-3-two-balancers, API writes survive the loss of any one machine or zone")
	assert.Contains(t, c.Preconditions[0], "stacked-3-two-balancers: The API's virtual IP moves between zones.")
}

func TestRowsSayWhyTheyDoNotApply(t *testing.T) {
	c := compareIdeally(t, "single", "managed")
	assert.Equal(t, []string{"n/a: has none"}, cellOf(c, "load-balancer", 0).Lines)
	assert.Equal(t, []string{"n/a: managed"}, cellOf(c, "etcd-member", 1).Lines)
	assert.Equal(t, Down, cellOf(c, "zone", 0).Outcome, "a cluster without zones has one site, which can fail")
}

func TestRunThatContradictsTheSearchIsReported(t *testing.T) {
	study := complete(loadTopology(t, "stacked-3"), nil, func(run FailureRun) *Observation {
		o := idealOutcome(run)
		if run.failure.description == "lb-1" {
			o.Impacts[API] = Impact{Outcome: Unaffected}
		}
		return o
	})
	cuts := Compare([]*Study{study}).Columns[0].API
	assert.NotContains(t, textsOf(cuts), "lb-1")
	assert.Contains(t, cuts.Scope, "not complete: the loss of lb-1")
}

func TestMatrixFitsIntoEightyColumns(t *testing.T) {
	var text strings.Builder
	c := compareIdeally(t, "single", "external-3+3-two-balancers", "managed", "two-sites-and-a-witness", "stacked-3-per-node")
	c.Text(layout.Page{Writer: &text, Width: 80})
	for line := range strings.SplitSeq(text.String(), "\n") {
		if strings.Count(line, "--set") != 1 { // one setting cannot be broken
			assert.LessOrEqual(t, layout.Width(line), 80, line)
		}
	}
}

// mixedTopology has machines with one, two and three roles.
const mixedTopology = `cluster:
  machines:
    - {name: a1, zone: a, roles: [control-plane, etcd, worker]}
    - {name: b1, zone: b, roles: [control-plane, etcd]}
    - {name: b2, zone: b, roles: [worker]}
    - {name: c1, zone: c, roles: [etcd]}
  loadBalancer: {zones: [c]}
`

// expand returns all sets that the choices stand for.
func expand(choices []Choice) [][]string {
	if len(choices) == 0 {
		return [][]string{nil}
	}
	var all [][]string
	for _, chosen := range combinations(choices[0].Of, choices[0].Count) {
		for _, rest := range expand(choices[1:]) {
			all = append(all, slices.Concat(chosen, rest))
		}
	}
	return all
}

// predictedOutcome returns the worst outcome of the listed sets that a loss includes.
func predictedOutcome(s *topologyAnalysis, cuts CutSets, targets []string) Outcome {
	worst := Unaffected
	for _, group := range cuts.Sets {
		for _, set := range expand(group.Choices) {
			if len(without(s.machinesOf(set...), s.machinesOf(targets...))) == 0 && group.Outcome.rank() > worst.rank() {
				worst = group.Outcome
			}
		}
	}
	return worst
}

func TestCutSetsAgreeWithExhaustiveSimulation(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	study := complete(loadTopology(t, mixedTopology), nil, func(run FailureRun) *Observation { return simulate(t, run) })
	column := Compare([]*Study{study}).Columns[0]
	require.Contains(t, column.API.Scope, "complete up to 3")
	require.Contains(t, column.Application.Scope, "complete up to 3")
	s := study.analysis
	parts := slices.Concat(s.zones, spec.Names(s.machines))
	for _, targets := range slices.Concat(combinations(parts, 1), combinations(parts, 2), combinations(spec.Names(s.machines), 3)) {
		run := study.runOf(s.powerLoss(targets...))
		o := run.observation()
		if o == nil {
			o = simulate(t, run)
		}
		assert.Equal(t, o.Impacts[API].Outcome.steadyState(), predictedOutcome(s, column.API, targets), "API: %v", targets)
		assert.Equal(t, o.Impacts[Application].Outcome.steadyState(), predictedOutcome(s, column.Application, targets), "app: %v", targets)
	}
}

func TestFailureStrikesTheLeaders(t *testing.T) {
	for _, name := range []string{"stacked-3", "external-3+3"} {
		study := NewStudy(loadTopology(t, name), nil)
		o := simulate(t, study.runOf(study.analysis.powerLoss("zone/c")))
		assert.False(t, o.LeadersMisplaced, name)
		assert.Equal(t, Interrupted, o.Impacts[API].Outcome, name)
		assert.GreaterOrEqual(t, o.Impacts[Pods].Seconds, 15.0, "%s: the controller manager's Lease must expire first", name)
	}
}

func TestOnlyEtcdDiskNeedsARestore(t *testing.T) {
	study := NewStudy(loadTopology(t, "single"), nil)
	cases, _ := study.analysis.lossOfDisk()
	o := simulate(t, study.runOf(cases[0]))
	assert.Equal(t, NeedsRestore, o.Impacts[API].Outcome)
	assert.Equal(t, Unaffected, o.Impacts[Application].Outcome)
}

const usersWorkloads = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: lonely}
spec:
  selector: {matchLabels: {app: lonely}}
  template:
    metadata: {labels: {app: lonely}}
    spec: {containers: [{name: c, image: example.org/unknown}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: trainer}
spec:
  selector: {matchLabels: {app: trainer}}
  template:
    metadata: {labels: {app: trainer}}
    spec: {nodeSelector: {gpu: "yes"}, containers: [{name: c, image: example.org/unknown}]}
`

func studyOfWorkloads(t *testing.T, topology, file string) *Study {
	t.Helper()
	workloads, err := NewWorkloads([]scenario.Source{{Name: "mine.yaml", Data: []byte(file)}})
	require.NoError(t, err)
	return NewStudy(loadTopology(t, topology), workloads)
}

func TestUsersWorkloadsAreOnWhatFails(t *testing.T) {
	study := studyOfWorkloads(t, "cluster: {topology: single, workers: 2, zones: [a, b], loadBalancer: {count: 1}}", usersWorkloads)
	cutOff, _ := study.analysis.isolationOfZone()
	o := simulate(t, study.runOf(cutOff[1]))
	assert.Equal(t, 1, o.ExaminedWorkloadCount)
	require.Len(t, o.NotExamined, 1)
	assert.Equal(t, "deployment/default/trainer", o.NotExamined[0].Name)
	assert.Equal(t, []string{"deployment/default/lonely"}, o.Impacts[Application].Workloads)
	assert.InDelta(t, 50+300, o.Impacts[Application].Seconds, 20, "it is gone from the first second, until it has been evicted")

	o = simulate(t, study.runOf(study.analysis.powerLoss("lb-1")))
	assert.Equal(t, Unaffected, o.Impacts[Application].Outcome, "pods keep serving while their nodes cannot reach the API")
}

func TestWorkloadsAreAlsoTriedOnTheFarSideOfALink(t *testing.T) {
	study := studyOfWorkloads(t, "all-in-one-3", usersWorkloads)
	cases, _ := study.analysis.lossOfLink()
	assert.Equal(t, Unaffected, simulate(t, study.runOf(cases[0])).Impacts[Application].Outcome)
	assert.NotEqual(t, Unaffected, simulate(t, study.runOf(cases[1])).Impacts[Application].Outcome)
}

func TestAControlPlaneNodeThatAPodNamesHostsTheApplication(t *testing.T) {
	const pinned = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {nodeName: cp-3, containers: [{name: c, image: nginx}]}}"
	s := studyOfWorkloads(t, "stacked-3", pinned).analysis
	assert.Equal(t, lossClassHarmless, s.applicationLossClass(s.machinesOf("cp-1")))
	assert.NotEqual(t, lossClassHarmless, s.applicationLossClass(s.machinesOf("cp-3")))
}

func TestVerdictNamesErrorsWithoutAFailure(t *testing.T) {
	study := complete(loadTopology(t, "managed"), nil, func(run FailureRun) *Observation {
		o := idealOutcome(run)
		o.Impacts[API] = Impact{Outcome: Degraded}
		if run.failure.targets == nil {
			o.Impacts[API] = Impact{Outcome: Interrupted, Seconds: 2}
		}
		return o
	})
	verdict := strings.Join(Compare([]*Study{study}).Verdict, " ")
	assert.Contains(t, verdict, "is lost, although a few requests also fail while nothing has failed.")
}

func TestWorkloadsOfADumpMoveToTheTopology(t *testing.T) {
	const pod = `---
apiVersion: v1
kind: Pod
metadata:
  name: db-N
  namespace: data
  uid: pod-N
  ownerReferences: [{apiVersion: example.org/v1, kind: Database, name: db, uid: db, controller: true}]
spec: {nodeName: old, containers: [{name: db, image: example.org/db}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
`
	dump := "{apiVersion: v1, kind: Node, metadata: {name: old, uid: old}, status: {allocatable: {cpu: '2', memory: 4Gi, pods: '9'}}}\n" +
		strings.ReplaceAll(pod, "-N", "-1") + strings.ReplaceAll(pod, "-N", "-2")
	study := studyOfWorkloads(t, "cluster: {topology: single, workers: 1}", dump)
	o := simulate(t, study.runOf(study.analysis.powerLoss("worker-1")))
	assert.Empty(t, o.NotExamined)
	assert.Equal(t, Impact{Outcome: Down, Workloads: []string{"database/data/db"}}, o.Impacts[Application])
}

func TestDistantWitnessSlowsWritesAfterALoss(t *testing.T) {
	study := NewStudy(loadTopology(t, "two-sites-and-a-witness"), nil)
	o := simulate(t, study.runOf(study.analysis.powerLoss("zone/a")))
	assert.Equal(t, Interrupted, o.Impacts[API].Outcome)
	assert.True(t, isMuchSlower(o.FinalWriteLatency, o.InitialWriteLatency), fmt.Sprint(o.InitialWriteLatency, o.FinalWriteLatency))
}

func TestVerdictExplainsALostQuorum(t *testing.T) {
	verdictOf := func(topology string) string { return strings.Join(compareIdeally(t, topology).Verdict, " ") }
	assert.Contains(t, verdictOf("two-locations"), "etcd needs 2 of its 3 members for a quorum, and has fewer without zone a (one of two")
	assert.Contains(t, verdictOf("cluster: {controlPlanes: 6, zones: [a, b]}"), "4 of its 6 members for a quorum, and has fewer without zone a or zone b")
	assert.Contains(t, verdictOf("stacked-2"), "etcd needs both of its members")
	assert.NotContains(t, verdictOf("stacked-3"), "quorum")
	assert.NotContains(t, verdictOf("single"), "quorum")
}

func TestZoneThatIsNotListedIsAPrecondition(t *testing.T) {
	preconditionsOf := func(topology string) []string { return NewStudy(loadTopology(t, topology), nil).zonePreconditions() }
	assert.Equal(t, []string{"Zone witness, with cp-3, fails independently of a and b."}, preconditionsOf("two-locations-and-a-witness"))
	assert.Empty(t, preconditionsOf("two-locations"))
}

func TestVerdictSaysThatOnlyTheWayToTheAPIIsLost(t *testing.T) {
	c := compareIdeally(t, "cluster: {controlPlanes: 3, loadBalancer: false}")
	assert.Contains(t, c.Verdict[0], "if the only API server that clients use (cp-1) is lost")
	assert.Contains(t, c.Preconditions[0], "There is no load balancer")
	assert.Contains(t, compareIdeally(t, "stacked-3-per-node").Verdict[0], "that clients outside the cluster use (cp-1)")
	assert.Contains(t, compareIdeally(t, "single").Verdict[0], "if cp-1 is lost")
}

func TestVerdictOfOneSiteSaysWhatSurvives(t *testing.T) {
	assert.Contains(t, compareIdeally(t, "single").Verdict,
		"In single, the application survives the loss of any one machine, but not the loss of the only site.")
}

func TestVerdictSaysThatPodsAreNotReplaced(t *testing.T) {
	study := complete(loadTopology(t, "cluster: {topology: external-2+3-two-balancers, kubernetes: v1.17}"), nil,
		func(run FailureRun) *Observation {
			o := idealOutcome(run)
			if run.failure.description == "cp-1" {
				o.Impacts[Pods] = Impact{Outcome: Down}
			}
			return o
		})
	c := Compare([]*Study{study})
	assert.Contains(t, c.Verdict, "In mine.yaml, the API works without cp-1, but pods are no longer replaced.")
	assert.Contains(t, c.Preconditions[0], "As in v1.17.0, the scheduler")
}

func TestApplicationRunsOnAReleaseWithoutSpreadConstraints(t *testing.T) {
	study := NewStudy(loadTopology(t, "cluster: {topology: single, kubernetes: v1.15}"), nil)
	o := simulate(t, study.runOf(study.analysis.powerLoss("cp-1")))
	assert.Equal(t, Unaffected, o.Impacts[Application].Outcome)
}

// Nobody is left to mark the pods as not ready, so the API's last word is that they are.
func TestWorkloadsAreLostWithTheDiskOfTheirNode(t *testing.T) {
	study := studyOfWorkloads(t, "cluster: {machines: [{name: m, roles: [control-plane, etcd, worker]}]}", usersWorkloads)
	cases, _ := study.analysis.lossOfDisk()
	o := simulate(t, study.runOf(cases[0]))
	assert.Equal(t, Impact{Outcome: Down, Workloads: []string{"deployment/default/lonely"}}, o.Impacts[Application])
}

func TestVerdictDoesNotCallControlPlaneNodesWorkers(t *testing.T) {
	c := compareIdeally(t, `cluster:
  machines: [{name: m1, roles: [control-plane, etcd, worker]}, {name: m2, roles: [control-plane, etcd, worker]}]`)
	assert.Contains(t, c.Verdict[0], "API writes fail until the repair if any node or the only load balancer")
}

func TestFailuresKeepRecurring(t *testing.T) {
	for outcomes, want := range map[string]bool{ // x is a failed request, and a dot a successful one
		"xx.x.xx.x.x........x...x..........xx.x.x......": true,
		"xx.x..x.x.xx.x................................": false, // the random failures have ended
		"xxx...x..........................xx...........": false, // a fault, a failover and an eviction
		"..............................................": false,
	} {
		requests := make([]runner.Request, len(outcomes))
		for i, outcome := range outcomes {
			if outcome == 'x' {
				requests[i].Failure = 1
			}
		}
		assert.Equal(t, want, failuresKeepRecurring(requests), outcomes)
	}
}

func TestMachinesMayHaveNamesThatLookLikeOtherYAMLValues(t *testing.T) {
	for _, name := range []string{"101", "010", "1e3", "0x1f", "null", "true", "no", "nan", "2026-01-01"} {
		study := NewStudy(loadTopology(t, fmt.Sprintf("cluster: {workers: [{name: %q}]}", name)), nil)
		s, err := study.runOf(study.analysis.powerLoss(name)).scenario()
		require.NoError(t, err, name)
		assert.Equal(t, []string{name}, s.Cluster.WorstPlacement.For)
	}
}

// With the leader on cp-1, writes take longer than their timeout.
func TestFaultIsNotBlamedForRequestsThatFailedBeforeIt(t *testing.T) {
	topology := loadTopology(t, "cluster: {topology: all-in-one-3, network: {betweenZones: 300ms}}")
	c := Compare([]*Study{complete(topology, nil, func(run FailureRun) *Observation {
		if strings.HasPrefix(run.failure.fault, "pause kube-vip@cp-1") {
			return simulate(t, run)
		}
		return idealOutcome(run)
	})})
	verdict := strings.Join(c.Verdict, " ")
	assert.NotContains(t, verdict, "hung load balancer")
	assert.Contains(t, verdict, "API writes fail even while nothing has failed")
	assert.Equal(t, "DOWN*", c.Rows[len(c.Rows)-1].Cells[0].Effects[0].Text)
	assert.True(t, c.Rows[len(c.Rows)-1].Cells[0].Effects[1].FailsWithoutFault)
	assert.False(t, c.Columns[0].API.Complete)
}

func TestFailuresAreObservedUntilTheLastNodeOfAZoneIsEvicted(t *testing.T) {
	topology := func(workers int, flags string) *scenario.Topology {
		return loadTopology(t, fmt.Sprintf("{ksim: 1, name: mine, cluster: {controlPlanes: 3, workers: %d, zones: [a, b, c], flags: {%s}}}", workers, flags))
	}
	assert.Equal(t, 8*time.Minute, NewStudy(topology(6, ""), nil).observationTime())
	assert.Equal(t, 13*time.Minute, NewStudy(topology(90, ""), nil).observationTime())

	// A step that runs for more than an hour ends a scenario that has no duration.
	verySlow := NewStudy(topology(6, "kube-controller-manager: {node-eviction-rate: 0.0006}"), nil)
	assert.Contains(t, verySlow.commandPrefix(), "--set for=1h4m --set duration=1h7m")

	// With one node in 200 s, the last of a zone's three nodes is tainted long after the usual eight minutes would have been enough.
	slow := NewStudy(topology(6, "kube-controller-manager: {node-eviction-rate: 0.005}"), nil)
	assert.Contains(t, slow.commandPrefix(), "--set for=15m")
	for _, zone := range slow.analysis.zones[1:] { // The load balancer is in the first zone.
		o := simulate(t, slow.runOf(slow.analysis.powerLoss(zone)))
		assert.Equal(t, Interrupted, o.Impacts[Application].Outcome, zone)
	}
}

func TestBuiltInTopologiesAreObservedForTheUsualTime(t *testing.T) {
	for _, name := range scenario.TopologyNames() {
		topology, err := scenario.NamedTopology(name)
		require.NoError(t, err)
		assert.Empty(t, NewStudy(topology, nil).delays, name)
	}
}

func TestSlowRecoveryIsNotMistakenForLastingDamage(t *testing.T) {
	const controllerManager = "flags: {kube-controller-manager: {%s}}"
	for _, c := range []struct {
		settings, lost string
		subject        Subject
	}{
		{fmt.Sprintf(controllerManager, "node-monitor-grace-period: 10m"), "worker-1", Application},
		{fmt.Sprintf(controllerManager, "endpointslice-updates-batch-period: 10m"), "worker-1", Application},
		{fmt.Sprintf(controllerManager, "leader-elect-lease-duration: 10m"), "cp-1", Pods},
		{"flags: {kube-scheduler: {leader-elect-lease-duration: 10m}}", "cp-1", Pods},
		{"loadBalancer: {inter: 6m}", "cp-1", API},
		{"loadBalancer: {count: 2, advertInt: 200s}", "lb-1", API},
	} {
		t.Run(c.settings, func(t *testing.T) {
			t.Parallel()
			study := NewStudy(loadTopology(t, "cluster: {controlPlanes: 3, workers: 3, "+c.settings+"}"), nil)
			o := simulate(t, study.runOf(study.analysis.powerLoss(c.lost)))
			assert.Equal(t, Interrupted, o.Impacts[c.subject].Outcome)
			assert.Greater(t, o.Impacts[c.subject].Seconds, 7*time.Minute.Seconds(), "the usual observation would have been enough")
		})
	}
}

func TestFaultWaitsUntilLongLeasesHaveMoved(t *testing.T) {
	for _, c := range []struct{ lease, renew, retry int }{{60, 40, 2}, {137, 107, 26}} { // the second are OpenShift's settings
		flags := fmt.Sprintf("{leader-elect-lease-duration: %ds, leader-elect-renew-deadline: %ds, leader-elect-retry-period: %ds}",
			c.lease, c.renew, c.retry)
		study := NewStudy(loadTopology(t, "cluster: {controlPlanes: 3, workers: 3, flags: {kube-controller-manager: "+flags+"}}"), nil)
		o := simulate(t, study.runOf(study.analysis.powerLoss("cp-2")))
		assert.False(t, o.LeadersMisplaced, flags)
		assert.False(t, o.Impacts[Pods].BeganBeforeFault, flags)
		const probeInterval = 10
		assert.InDelta(t, c.lease+c.retry, o.Impacts[Pods].Seconds, float64(2*probeInterval+2*c.retry), flags)
	}
}

func TestHungProcessStaysPausedUntilTheEndOfALongRun(t *testing.T) {
	study := NewStudy(loadTopology(t, "cluster: {controlPlanes: 3, flags: {kube-controller-manager: {node-monitor-grace-period: 1h}}}"), nil)
	hangs, _ := study.analysis.hungBalancer()
	assert.Contains(t, study.runOf(hangs[0]).Command(), "--set for=1h8m --set duration=1h11m --set fault='pause haproxy@lb-1 --for 2h'")
}

func TestWorkloadsThatRecoverSlowlyAreWaitedFor(t *testing.T) {
	study := func(tolerationSeconds int64, probe string) *Study {
		workloads, err := NewWorkloads([]scenario.Source{{Name: "web.yaml", Data: fmt.Appendf(nil, `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: %d}]
      containers: [{name: web, image: nginx, readinessProbe: {tcpSocket: {port: 80}, %s}}]
`, tolerationSeconds, probe)}})
		require.NoError(t, err)
		s := NewStudy(loadTopology(t, "cluster: {workers: 2}"), workloads)
		require.NoError(t, s.TrialStart(nil))
		return s
	}
	assert.Empty(t, study(300, "initialDelaySeconds: 30").delays)
	assert.Contains(t, study(300, "periodSeconds: 600").delays.DescribeAwaited(), "periodSeconds: 600 in Deployment default/web")
	for _, slow := range []*Study{study(1200, ""), study(300, "initialDelaySeconds: 600"),
		study(300, "periodSeconds: 120, successThreshold: 7")} {
		o := simulate(t, slow.runOf(slow.analysis.powerLoss("worker-1")))
		assert.Equal(t, Interrupted, o.Impacts[Application].Outcome, slow.delays)
		assert.Greater(t, o.Impacts[Application].Seconds, workloadsObservationTime.Seconds(), slow.delays)
	}

	tooSlow := study(math.MaxInt64, "")
	assert.Equal(t, workloadsObservationTime, tooSlow.observationTime())
	assert.Contains(t, strings.Join(tooSlow.simulationPreconditions(), " "),
		"more than an hour because of tolerationSeconds: 9223372036854775807 in Deployment default/web")
}

func TestTopologiesThatLoseDifferentWorkloadsDoNotSurviveTheSameFailures(t *testing.T) {
	losing := func(workloads ...string) Cell { return Cell{Effects: []Effect{{Outcome: Down, Workloads: workloads}}} }
	c := &Comparison{Columns: []Column{{Name: "a"}, {Name: "b"}},
		Rows: []Row{{Failure: "one worker", Cells: []Cell{losing("db"), losing("db", "web")}}}}
	assert.Equal(t, `What a and b survive differs only for "one worker".`, differingRowsStatement(c).text)
	c.Rows[0].Cells[0] = losing("web", "db")
	assert.Contains(t, differingRowsStatement(c).text, "survive the same ones")
}

// webDeployment returns a Deployment with the given number of replicas, and further fields of its container and its pods' spec.
func webDeployment(replicas int, container, pod string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: %d,
  selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
  spec: {containers: [{name: c, image: nginx, %s}], %s}}}}`, replicas, container, pod)
}

func TestWorkloadIsEvictedWhileOnlyOutsideClientsLackTheAPI(t *testing.T) {
	study := studyOfWorkloads(t, "cluster: {topology: two-locations-two-balancers, workers: 2}",
		webDeployment(1, "", "nodeSelector: {topology.kubernetes.io/zone: b}"))
	cases, _ := study.analysis.lossOfLink()
	o := simulate(t, study.runOf(cases[0]))
	assert.Equal(t, Down, o.Impacts[API].Outcome)
	assert.Equal(t, Down, o.Impacts[Application].Outcome)

	cases, _ = study.analysis.isolationOfZone()
	o = simulate(t, study.runOf(cases[0]))
	assert.Equal(t, Unaffected, o.Impacts[Application].Outcome, "only the zone that clients cannot reach hears of the eviction")
}

func TestWorkloadsAreAlsoPutOnTheMachineInMaintenance(t *testing.T) {
	study := studyOfWorkloads(t, "cluster: {managed: true, workers: 4}",
		webDeployment(2, "readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 120}", ""))
	cases, _ := study.analysis.lossDuringMaintenance()
	assert.Equal(t, Interrupted, simulate(t, study.runOf(cases[1])).Impacts[Application].Outcome)
}

func TestMachineInMaintenanceIsDrainedInOldReleases(t *testing.T) {
	study := studyOfWorkloads(t, "cluster: {kubernetes: v1.19, managed: true, workers: 3}", webDeployment(3, "", ""))
	cases, _ := study.analysis.lossDuringMaintenance()
	run, err := study.runOf(cases[0]).prepare(nil)
	require.NoError(t, err)
	defer run.Close()
	require.NoError(t, run.RunUntil(3*time.Minute))
	isCordoned, err := run.CompileCondition(`nodes["worker-2"].spec.unschedulable`)
	require.NoError(t, err)
	assert.True(t, isCordoned())
}

func TestPodsThatStayMissingAreAPrecondition(t *testing.T) {
	study := studyOfWorkloads(t, "cluster: {managed: true, workers: [{name: w1, cpu: 4}, {name: w2, cpu: 4}]}",
		webDeployment(6, "resources: {requests: {cpu: 1}}", ""))
	run := study.planNewRuns([]failure{study.analysis.powerLoss("w1")})[0]
	run.Record(simulate(t, run))
	assert.Equal(t, Unaffected, run.observation().Impacts[Application].Outcome)
	assert.Contains(t, study.describeLackingPods(), "deployment/default/web")
}
