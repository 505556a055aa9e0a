package matrix

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
)

// Observation is the result of one run. It is encoded as JSON when results are saved to disk.
type Observation struct {
	Impacts map[Subject]Impact `json:"impacts"`
	// InitialWriteLatency and FinalWriteLatency are the median latencies of a write before the fault and at the end, in seconds.
	InitialWriteLatency float64 `json:"writeBefore"`
	FinalWriteLatency   float64 `json:"writeAfter"`
	// VirtualIPHolder is the machine that had the API's virtual IP before the fault, if there is one.
	VirtualIPHolder string `json:"address,omitempty"`
	// LeadersMisplaced is true if a leader could not be moved to the machine that fails.
	LeadersMisplaced bool `json:"leadersMisplaced,omitempty"`
	// ExaminedWorkloadCount, NotExamined and HasUntriedPlacements describe the user's workloads before the fault. For the worst case, as many
	// pods as possible are placed on the machines that will fail; HasUntriedPlacements is true if some pod did not fit there because other
	// pods took the room, or if another placement may be worse for some workload (see whatif.Rerun).
	ExaminedWorkloadCount int           `json:"examined,omitempty"`
	NotExamined           []NotExamined `json:"notExamined,omitempty"`
	HasUntriedPlacements  bool          `json:"crowdedOut,omitempty"`
	Assumed               []string      `json:"assumed,omitempty"` // what ksim assumed because the user's files did not specify it
	Notices               []string      `json:"notices,omitempty"` // features that the run used but ksim does not model
	// WorkloadNeedsOtherPods is true if one of the user's workloads needs a quorum of its pods, or another workload.
	WorkloadNeedsOtherPods bool `json:"needsOtherPods,omitempty"`
	// WorkloadsLackingPods names the user's workloads that are up at the end, but have not regained all their pods.
	WorkloadsLackingPods []string `json:"lackingPods,omitempty"`
	// ReplacementsGetNoRequests is true if a workload counts as down although it has a ready pod again, because no kube-proxy hears of it.
	ReplacementsGetNoRequests bool `json:"replacementsGetNoRequests,omitempty"`
}

// Impact is the effect of one simulated failure on API writes, pod replacement or the application.
type Impact struct {
	Outcome   Outcome  `json:"outcome"`
	Seconds   float64  `json:"seconds,omitempty"`   // how long requests failed, if the outcome is Interrupted
	Workloads []string `json:"workloads,omitempty"` // those of the user's workloads that have this outcome
	// BeganBeforeFault is true if requests were already failing when the fault struck.
	BeganBeforeFault bool `json:"beganBeforeFault,omitempty"`
}

// TrialStart starts the cluster and its workloads once. It returns an error, which is caused by the user's input, if they fail to start.
// It also measures how long the workloads take to become ready, which decides how long failures are observed. So it must be called before
// any run is planned.
func (s *Study) TrialStart(progress func(time.Duration) bool) error {
	run, err := s.runOf(s.noFailure()).prepare(progress)
	if err != nil {
		return fmt.Errorf("%s: %w", s.topology.Name, err)
	}
	defer run.Close()
	if s.analysis.workloads == nil {
		return nil
	}
	if _, err := whatif.FindWorkloads(run); err != nil { // called only to validate the workloads' annotations
		return err
	}
	var pods []*corev1.Pod
	for _, object := range run.Cluster.World().Objects(api.Pods) {
		// The cluster's own pods were created before there was a node for them.
		if pod, ok := object.(*corev1.Pod); ok && pod.Namespace != metav1.NamespaceSystem {
			pods = append(pods, pod)
		}
	}
	s.estimateDelays(pods)
	return nil
}

// prepare starts the cluster and its workloads. The caller must close the run's kernel.
func (r FailureRun) prepare(progress func(time.Duration) bool) (*runner.ScenarioRun, error) {
	s, err := r.scenario()
	if err != nil {
		return nil, err
	}
	run, err := runner.NewRun(s, runner.Options{OmitEvents: true, Progress: progress})
	if err != nil {
		return nil, err
	}
	if err := run.Prepare(); err != nil {
		run.Close()
		return nil, err
	}
	return run, nil
}

// Simulate executes the run. progress is passed on as runner.Options.Progress.
func (r FailureRun) Simulate(progress func(time.Duration) bool) (*Observation, error) {
	run, err := r.prepare(progress)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	steps := run.Scenario.Steps
	faultTime := *steps[len(steps)-1].At
	if err := run.RunUntil(faultTime - time.Nanosecond); err != nil {
		return nil, err
	}
	o := &Observation{Impacts: map[Subject]Impact{}}
	r.observeLeaders(run.Cluster.World(), o)
	var workloads *workloadImpacts
	if r.study.analysis.workloads != nil {
		workloads, err = r.observeWorkloads(run, o)
	} else {
		err = run.RunUntil(scenario.MaxDuration)
	}
	if err != nil {
		return nil, err
	}
	servicesFollowPods := r.servicesFollowPods(run.Cluster.World())
	if err := o.readResult(run, faultTime); err != nil {
		return nil, err
	}
	switch {
	case workloads == nil:
	case o.Impacts[API].Outcome.steadyState() == Down && o.Impacts[Pods].Outcome == Down && !servicesFollowPods:
		o.Impacts[Application] = workloads.ifAPIStaysDown
		o.ReplacementsGetNoRequests = workloads.ifAPIStaysDown.Outcome == Down && workloads.atEnd.Outcome != Down
	default:
		o.Impacts[Application] = workloads.atEnd
		o.WorkloadsLackingPods = workloads.lackingPodsAtEnd
	}
	return o, nil
}

// servicesFollowPods reports whether kube-proxy still learns of changed endpoints on some node that the application's clients can reach.
// That is possible although the API is down for outside clients, as when both sides of a broken link claim the virtual IP.
func (r FailureRun) servicesFollowPods(world truth.ActualClusterState) bool {
	var cutOff []string
	if r.failure.losesPods {
		cutOff = spec.Names(r.study.analysis.machinesOf(r.failure.targets...))
	}
	return slices.ContainsFunc(world.NodesReachingAPIEndpoint(), func(node string) bool { return !slices.Contains(cutOff, node) })
}

func (r FailureRun) scenario() (*scenario.Scenario, error) {
	t := r.study.topology
	params := slices.Concat([]scenario.Param{{Name: "topology", Value: t.Value}}, t.Overrides, r.study.commonParams(), r.params)
	from, err := scenario.Builtin(scenario.WorstCaseScenarioName)
	if err != nil {
		return nil, err
	}
	if w := r.study.analysis.workloads; w != nil {
		from = w.source
	}
	from.OverrideMode = scenario.OverrideDropExpectations // drop the expectations when parameters are overridden, as ksim run does
	return scenario.Parse(from, params...)
}

// observeLeaders records which machine has the virtual IP, and whether the etcd leader and the active controller manager have been
// moved to a machine that is about to fail.
func (r FailureRun) observeLeaders(world truth.ActualClusterState, o *Observation) {
	for _, m := range r.study.analysis.apiAddressCandidates {
		if len(world.InspectMachine(m.Name).Addresses) > 0 {
			o.VirtualIPHolder = m.Name
		}
	}
	st := r.study.analysis
	failedMachines := st.machinesOf(r.failure.targets...)
	if leader := worstCaseLeader(failedMachines, st.etcdMembers); leader != "" && world.Etcd().Leader != leader {
		o.LeadersMisplaced = true
	}
	active := worstCaseLeader(failedMachines, st.controlPlanes)
	if active != "" && !slices.Contains(world.ActingLeaders("kube-controller-manager"), active) {
		o.LeadersMisplaced = true
	}
}

// readResult finishes a run that has reached its end, and records the results of its probes in o.
func (o *Observation) readResult(run *runner.ScenarioRun, faultTime time.Duration) error {
	lostWrites := run.Cluster.World().Etcd().LostWrites
	end := run.Now()
	for _, notice := range run.Notices(run.Start) {
		if !slices.Contains(o.Notices, notice.What) {
			o.Notices = append(o.Notices, notice.What)
		}
	}
	result := run.Finish()
	for _, step := range result.Steps {
		if step.ExitCode > 0 {
			return fmt.Errorf("a step failed: %s", strings.TrimSpace(step.Stderr))
		}
	}
	var podRequests []runner.Request
	for i := range result.Traffic {
		switch probe := &result.Traffic[i]; probe.APIRequestKind {
		case "write":
			o.Impacts[API] = probeImpact(probe, faultTime, end)
			o.InitialWriteLatency = medianLatency(probe.RequestsBetween(0, faultTime))
			o.FinalWriteLatency = medianLatency(probe.RequestsBetween(end-steadyStateWindow, end))
		case "repair":
			o.Impacts[Pods] = probeImpact(probe, faultTime, end)
			podRequests = probe.RequestsBetween(faultTime, end)
		default:
			o.Impacts[Application] = probeImpact(probe, faultTime, end)
		}
	}
	// The pod probe sends so few requests that all of its last ones may succeed by chance while the API still fails at random.
	if o.Impacts[API].Outcome == Degraded && o.Impacts[Pods].Outcome == Interrupted && failuresKeepRecurring(podRequests) {
		o.Impacts[Pods] = Impact{Outcome: Degraded}
	}
	if lostWrites > 0 && o.Impacts[API].Outcome == Down {
		o.Impacts[API] = Impact{Outcome: NeedsRestore}
	}
	// Pod replacement needs API writes, so if those failed before the fault, assume that pod replacement did too. Its own probe sends too few
	// requests to show that.
	if pods := o.Impacts[Pods]; o.Impacts[API].BeganBeforeFault && pods.Outcome.steadyState() != Unaffected {
		pods.BeganBeforeFault = true
		o.Impacts[Pods] = pods
	}
	return nil
}

// steadyStateWindow is the length of the final part of a run. Requests that still fail in that part are taken to fail until a repair. A
// heuristic: it covers six requests of the slowest probe, and begins after evicted pods have been replaced.
const steadyStateWindow = time.Minute

// probeImpact classifies the failures of a probe's requests between the fault and the end of the run.
func probeImpact(probe *runner.TrafficResult, faultTime, end time.Duration) Impact {
	failed := 0
	succeeded := 0
	for _, request := range probe.RequestsBetween(end-steadyStateWindow, end) {
		if request.Failed() {
			failed++
		} else if !request.StillInFlight() {
			succeeded++
		}
	}
	early := failsBeforeFault(probe, faultTime)
	var total time.Duration
	for _, outage := range probe.Outages {
		switch {
		case outage.Ongoing && succeeded == 0:
			return Impact{Outcome: Down, BeganBeforeFault: early}
		case outage.Ongoing && failed > 0:
			return Impact{Outcome: Degraded, BeganBeforeFault: early}
		case outage.Ongoing: // requests succeed again, but too few of them for the probe to have marked the outage as over
			outage.To = lastFailure(probe) + probe.RequestInterval
		}
		total += max(outage.To-max(outage.From, faultTime), 0)
	}
	if total == 0 {
		return Impact{Outcome: Unaffected}
	}
	return Impact{Outcome: Interrupted, Seconds: total.Round(100 * time.Millisecond).Seconds(), BeganBeforeFault: early}
}

// failsBeforeFault reports whether the fault struck during an outage of the probe. Requests that were still in flight do not count,
// because the fault may have broken them.
func failsBeforeFault(probe *runner.TrafficResult, faultTime time.Duration) bool {
	// minFailures is how many requests must fail before the fault to count as an outage. A heuristic: one or two may fail by chance.
	const minFailures = 3
	failures := 0
	for _, outage := range probe.Outages {
		if !outage.Ongoing && outage.To <= faultTime {
			continue
		}
		for _, request := range probe.RequestsBetween(outage.From, faultTime) {
			if request.Failed() && request.EndedAt < faultTime {
				failures++
			}
		}
	}
	return failures >= minFailures
}

// failuresKeepRecurring reports whether requests have failed repeatedly, with successes in between, and the final streak of successes is
// too short to show that the failures have stopped.
func failuresKeepRecurring(requests []runner.Request) bool {
	const (
		// minRelapses is how many times requests must start failing again for the failures to count as recurring. A heuristic: a single fault
		// can cause up to three interruptions (the fault itself, a failover and an eviction), which is only two relapses.
		minRelapses = 3
		// Failures count as over once the final streak of successes is this many times as long as the mean streak between failures. If requests
		// still fail at random, that happens by chance about once in a thousand runs.
		convincingStreak = 7
	)
	relapses, successesBetweenFailures, streak := 0, 0, 0
	hasFailed := false
	for _, request := range requests {
		switch {
		case request.Failed():
			if hasFailed && streak > 0 {
				relapses++
				successesBetweenFailures += streak
			}
			hasFailed, streak = true, 0
		case !request.StillInFlight():
			streak++
		}
	}
	return relapses >= minRelapses && streak*relapses < convincingStreak*successesBetweenFailures
}

// lastFailure returns when the last request that failed was sent.
func lastFailure(probe *runner.TrafficResult) time.Duration {
	for _, request := range slices.Backward(probe.Requests) {
		if request.Failed() {
			return request.SentAt
		}
	}
	return 0
}

// medianLatency returns the median latency of the successful requests in seconds, or 0 if there are none.
func medianLatency(requests []runner.Request) float64 {
	var latencies runner.LatencyHistogram
	for _, request := range requests {
		if !request.Failed() && !request.StillInFlight() {
			latencies.Add(request.EndedAt - request.SentAt)
		}
	}
	return latencies.Percentile(50).Seconds()
}
