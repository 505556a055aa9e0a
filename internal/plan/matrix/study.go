package matrix

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/recovery"
	"ksim/internal/scenario/source"
	"ksim/sim/cluster/spec"
)

// Study holds the runs of one topology. The caller calls TrialStart, executes FirstRuns and then RemainingRuns, and passes each result to
// FailureRun.Record. Runs that have the same command have the same result, even in different studies.
type Study struct {
	topology     *scenario.Topology
	analysis     *topologyAnalysis
	delays       recovery.Delays // what makes this topology and its workloads recover later than usual
	searches     []*cutSetSearch // one cut set search for the API and one for the application
	runs         []FailureRun    // all runs that have been planned
	observations map[string]*Observation
}

// NewStudy returns the study of a topology. If workloads is nil, it runs the built-in application.
func NewStudy(t *scenario.Topology, workloads *Workloads) *Study {
	s := &Study{topology: t, analysis: newTopologyAnalysis(t.Spec, workloads), observations: map[string]*Observation{}}
	s.estimateDelays(nil)
	for _, subject := range []Subject{API, Application} {
		// Each search gets its own analysis, because RemainingRuns later updates s.analysis.apiAddressHolder, and that must not change
		// which losses the search treats as equivalent.
		s.searches = append(s.searches, newCutSetSearch(newTopologyAnalysis(t.Spec, workloads), subject))
	}
	return s
}

// estimateDelays works out what makes the cluster recover later than usual. startedPods is passed to recovery.WorkloadDelays.
func (s *Study) estimateDelays(startedPods []*corev1.Pod) {
	s.delays = recovery.ClusterDelays(s.topology.Spec)
	if w := s.analysis.workloads; w != nil {
		s.delays = append(s.delays, recovery.WorkloadDelays(w.source.Copy.Objects(), startedPods)...)
	}
}

// FirstRuns returns the run without a failure, and the runs that are needed to find the minimal cut sets.
func (s *Study) FirstRuns() []FailureRun {
	failures := []failure{s.noFailure()}
	for _, search := range s.searches {
		for _, set := range search.representatives {
			failures = append(failures, s.analysis.powerLoss(set.targets...))
		}
	}
	return s.planNewRuns(failures)
}

// RemainingRuns returns the runs for the rows of the matrix, and those that confirm the cut sets, unless FirstRuns has already returned
// them. The results of FirstRuns must have been recorded.
func (s *Study) RemainingRuns() []FailureRun {
	s.updateAddressHolder()
	failures := casesOfAllRows(s.analysis)
	for _, search := range s.searches {
		for _, set := range search.cutSets(s.outcomesByClass(search)) {
			failures = append(failures, s.analysis.powerLoss(set.Example...))
		}
	}
	return s.planNewRuns(failures)
}

// updateAddressHolder records which machine held the virtual IP in the baseline run. The failures to simulate for some matrix rows depend
// on that machine.
func (s *Study) updateAddressHolder() {
	s.analysis.apiAddressHolder = cmp.Or(s.baseline().VirtualIPHolder, s.analysis.apiAddressHolder)
}

// UnconditionalRuns returns the runs that are needed regardless of the results of other runs, so that they can be split among several
// processes. Call it instead of FirstRuns and RemainingRuns.
func (s *Study) UnconditionalRuns() []FailureRun {
	failures := casesOfAllRows(s.analysis)
	// Which machine holds the API's address is not known before a simulation has run, so keep only the failures that must be simulated for
	// every possible holder.
	for _, entrance := range s.analysis.apiAddressCandidates {
		other := newTopologyAnalysis(s.topology.Spec, s.analysis.workloads)
		other.apiAddressHolder = entrance.Name
		needed := map[string]bool{}
		for _, f := range casesOfAllRows(other) {
			needed[s.runOf(f).command] = true
		}
		failures = slices.DeleteFunc(failures, func(f failure) bool { return !needed[s.runOf(f).command] })
	}
	return slices.Concat(s.FirstRuns(), s.planNewRuns(failures))
}

func casesOfAllRows(s *topologyAnalysis) []failure {
	var failures []failure
	for _, row := range rowKinds() {
		cases, _ := s.casesOf(row)
		failures = append(failures, cases...)
	}
	return failures
}

// planNewRuns returns the runs of those failures that have not been planned before.
func (s *Study) planNewRuns(failures []failure) []FailureRun {
	planned := len(s.runs)
	for _, f := range failures {
		run := s.runOf(f)
		if !slices.ContainsFunc(s.runs, func(other FailureRun) bool { return other.command == run.command }) {
			s.runs = append(s.runs, run)
		}
	}
	return s.runs[planned:]
}

func (s *Study) noFailure() failure { return failure{description: "nothing fails", fault: "heal"} }

func (s *Study) baseline() *Observation { return s.runOf(s.noFailure()).observation() }

// CommandWithoutFailure returns the command line of the run in which nothing fails.
func (s *Study) CommandWithoutFailure() string { return s.runOf(s.noFailure()).command }

// IsDownWithoutFailure reports whether requests to a subject keep failing in the run in which nothing fails. That run must be recorded.
func (s *Study) IsDownWithoutFailure(subject Subject) bool {
	return s.baseline().Impacts[subject].Outcome.steadyState() == Down
}

// failsBeforeSomeFault reports whether, in any run, requests to a subject began to fail before the fault and never recovered. Moving the
// leaders can be enough for that, for example if it makes writes slower than their timeout.
func (s *Study) failsBeforeSomeFault(subject Subject) bool {
	return slices.ContainsFunc(s.runs, func(run FailureRun) bool {
		impact := run.observation().Impacts[subject]
		return impact.BeganBeforeFault && impact.Outcome.steadyState() != Unaffected
	})
}

func (s *Study) outcomesByClass(search *cutSetSearch) map[string]Outcome {
	return search.outcomesByClass(func(targets []string) Outcome {
		return s.runOf(s.analysis.powerLoss(targets...)).observation().Impacts[search.subject].Outcome.steadyState()
	})
}

// cutSets returns the cut sets of a search that a simulation has confirmed. If some run had a different outcome than the search
// predicted, the result is marked as incomplete, and its Scope names that run.
func (s *Study) cutSets(search *cutSetSearch) CutSets {
	found := CutSets{Sets: []CutSet{}, Scope: search.describeScope()}
	switch outcome := s.baseline().Impacts[search.subject].Outcome; {
	case outcome == NotApplicable:
		found.Scope = "unknown: no workload was examined"
		return found
	case outcome.steadyState() != Unaffected || s.failsBeforeSomeFault(search.subject):
		found.Scope = "unknown: requests fail even while nothing has failed"
		return found
	}
	found.Complete = true
	outcomes := s.outcomesByClass(search)
	for _, set := range search.cutSets(outcomes) {
		run := s.runOf(s.analysis.powerLoss(set.Example...))
		if run.observation().Impacts[search.subject].Outcome.steadyState() == set.Outcome {
			set.Run = run.command
			found.Sets = append(found.Sets, set)
		}
	}
	for _, run := range s.runs {
		expected, known := outcomes[search.classOf(s.analysis.machinesOf(run.failure.targets...))]
		if known && run.failure.isPowerLoss() && run.observation().Impacts[search.subject].Outcome.steadyState() != expected {
			found.Complete = false
			found.Scope = "not complete: the loss of " + run.failure.description + " ends differently than similar losses"
			break
		}
	}
	return found
}

// FailureRun is one simulation that a Study needs.
type FailureRun struct {
	study   *Study
	failure failure
	params  []scenario.Param // the parameters of the scenario, except for the topology and its overrides
	command string
}

// Command returns the ksim command line that replays the run.
func (r FailureRun) Command() string { return r.command }

// Topology returns the topology that the run simulates.
func (r FailureRun) Topology() *scenario.Topology { return r.study.topology }

// Record stores the result of the run in its study.
func (r FailureRun) Record(o *Observation) { r.study.observations[r.command] = o }

func (r FailureRun) observation() *Observation { return r.study.observations[r.command] }

func (r FailureRun) isMissing() bool { return r.observation() == nil }

// runOf returns the worst-case run for a failure: the leaders and as many pods as possible are put on the failing machines first.
func (s *Study) runOf(f failure) FailureRun {
	run := FailureRun{study: s, failure: f}
	set := func(name, value string) { run.params = append(run.params, scenario.Param{Name: name, Value: value}) }
	if f.isPause {
		set("fault", f.fault+" --for "+scenario.FormatDuration(s.pauseLength()))
	} else {
		set("fault", f.fault)
	}
	if f.machineInMaintenance != "" {
		set("maintain", f.machineInMaintenance)
	}
	failedMachines := s.analysis.machinesOf(f.targets...)
	leader := worstCaseLeader(failedMachines, s.analysis.etcdMembers)
	active := worstCaseLeader(failedMachines, s.analysis.controlPlanes)
	if leader != "" {
		set("leader", leader)
	}
	if active != leader {
		set("active", active)
	}
	if extra := s.extraHandoverTime(); active != "" && extra > 0 {
		set("handover", scenario.FormatDuration(usualHandoverTime+extra))
		set("probesAt", scenario.FormatDuration(usualProbeStart+extra))
		set("faultAt", scenario.FormatDuration(usualFaultTime+extra))
	}
	podTargets := f.targets
	if f.podTargets != nil {
		podTargets = f.podTargets
	}
	if slices.ContainsFunc(s.analysis.machinesOf(podTargets...), s.analysis.hostsApplication) {
		set("crowd", yamlList(podTargets))
	}
	// With a proxy on each node, the cluster may keep working while outside clients cannot reach the API. So the pod replacement probe
	// runs on a surviving worker.
	if s.topology.Spec.LoadBalancerKind() == spec.BalancerPerNode {
		spared := without(s.analysis.machines, slices.Concat(failedMachines, s.analysis.machinesOf(f.machineInMaintenance)))
		if workers := withRole(spared, spec.RoleWorker); len(workers) > 0 {
			set("from", workers[len(workers)-1].Name)
		}
	}
	run.command = s.commandPrefix() + formatSettings(run.params)
	return run
}

// yamlList formats fault targets as a YAML list. It quotes the names that YAML would not read as text, such as 101 or null.
func yamlList(targets []string) string {
	var items []string
	for _, target := range targets {
		if source.IsNumber(target) || slices.Contains([]string{"null", "true", "false"}, target) {
			target = strconv.Quote(target)
		}
		items = append(items, target)
	}
	return "[" + strings.Join(items, ",") + "]"
}

// worstCaseLeader returns the machine among failedMachines that should be made the leader among peers before the fault. It returns "" if
// none or all of the peers fail, because it then makes no difference which one leads.
func worstCaseLeader(failedMachines, peers []spec.Machine) string {
	candidates := filter(failedMachines, func(m spec.Machine) bool { return includes(peers, m) })
	if len(candidates) == 0 || len(candidates) == len(peers) {
		return ""
	}
	return candidates[0].Name
}

// The scenario's defaults for how long the controller managers and schedulers are paused so that the chosen ones acquire their Leases, and
// for when the probes begin and the fault strikes.
const (
	usualHandoverTime = 25 * time.Second
	usualProbeStart   = 40 * time.Second
	usualFaultTime    = time.Minute
)

// extraHandoverTime returns how much longer than usual it takes to move the Leases. The probes and the fault wait for that.
func (s *Study) extraHandoverTime() time.Duration {
	return (recovery.LeaderElectionDelay(s.topology.Spec) + time.Second - 1).Truncate(time.Second)
}

// commandPrefix returns the common prefix of the ksim command lines that replay the study's runs.
func (s *Study) commandPrefix() string {
	t := s.topology
	command := "ksim run " + scenario.WorstCaseScenarioName
	if w := s.analysis.workloads; w != nil {
		for _, file := range w.files {
			command += " " + printable.ShellQuote(file)
		}
	}
	command += formatSettings([]scenario.Param{{Name: "topology", Value: cmp.Or(t.Of, t.Name)}})
	return command + formatSettings(slices.Concat(t.Overrides, s.commonParams()))
}

// How long a failure is observed if nothing delays the recovery. builtInObservationTime is the scenario's default. The user's workloads
// are observed for longer, because a volume is not detached from a dead node until six minutes after its pod was evicted.
const (
	builtInObservationTime   = 8 * time.Minute
	workloadsObservationTime = 15 * time.Minute
)

func (s *Study) usualObservationTime() time.Duration {
	if s.analysis.workloads == nil {
		return builtInObservationTime
	}
	return workloadsObservationTime
}

// observationTime returns how long each failure is observed, in whole minutes.
func (s *Study) observationTime() time.Duration {
	return s.usualObservationTime() + s.delays.ExtraTime()
}

// pauseLength returns for how long a process is paused so that it hangs until the end of the run, in whole hours.
func (s *Study) pauseLength() time.Duration {
	const margin = 5 * time.Minute // a run with a duration lasts a few minutes longer than its observation
	return (margin + s.extraHandoverTime() + s.observationTime()).Truncate(time.Hour) + time.Hour
}

// commonParams returns the parameters that all runs of the study set.
func (s *Study) commonParams() []scenario.Param {
	var params []scenario.Param
	if s.analysis.workloads == nil {
		params = s.topology.ApplicationParams()
	}
	if length := s.observationTime(); length != builtInObservationTime {
		params = append(params, scenario.Param{Name: "for", Value: scenario.FormatDuration(length)})
	}
	// Without a duration, the scenario would end when its last step exceeds scenario.StepTimeLimit.
	const latestFault = 3 * time.Minute // The fault comes after one minute, or after the drain of a machine that begins then.
	if length := latestFault + s.extraHandoverTime() + s.observationTime(); length > scenario.StepTimeLimit {
		params = append(params, scenario.Param{Name: "duration", Value: scenario.FormatDuration(length)})
	}
	return params
}

func formatSettings(params []scenario.Param) string {
	text := ""
	for _, p := range params {
		text += " --set " + p.Name + "=" + printable.ShellQuote(p.Value)
	}
	return text
}
