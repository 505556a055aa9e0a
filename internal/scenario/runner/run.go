package runner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/recovery"
	"ksim/sim"
	"ksim/sim/cluster"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane/scheduler"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// ClusterBuilder creates a cluster in the given kernel, with all machines powered on at virtual time 0. It returns an error if
// the spec cannot be built.
type ClusterBuilder func(k *sim.Kernel, s *spec.ClusterSpec) (shell.Cluster, error)

// Options configures how a scenario is run.
type Options struct {
	// OnJobOutput, if set, receives the output that a step's background jobs write after the step has ended. Otherwise that output goes to
	// the step's result.
	OnJobOutput  func(text string, isError bool)
	Seed         *uint64        // the random seed; nil uses the scenario's seed
	StopAt       time.Duration  // if nonzero, the scenario time at which the run stops early
	BuildCluster ClusterBuilder // creates the cluster; nil uses the BuildCluster function
	// Progress, if set, is called about every thousand events with the scenario time, which is negative during setup.
	// Returning false aborts the run with ErrInterrupted.
	Progress func(t time.Duration) bool
	// AtStart, if set, is called by Execute at time zero, to attach observers or controllers to the run. It is not called if the
	// cluster fails to start. An error aborts the run.
	AtStart func(*ScenarioRun) error
	// AtEnd, if set, is called by Execute with the result, while the cluster is still running.
	AtEnd func(*ScenarioRun, *Result)
	// KeepPartialResult asks Execute to report a run that Progress aborts after time zero, instead of failing.
	KeepPartialResult bool
	// OmitEvents leaves the trace events out of the Result.
	OmitEvents bool
	// AllEvents includes every trace event in the Result, even routine ones.
	AllEvents bool
	// TraceCauses records, for each expectation, the trace event that made its condition true.
	TraceCauses bool
	// RecordAnimation asks story.Simulate for a recording of the run's messages, connections and timers. It does not change the run.
	RecordAnimation bool
	// AddGradingMachine adds an examiner machine for grading a drill. Probes without a "from" machine run on it, as do the
	// steps of a Phase that sets OnGradingMachine.
	AddGradingMachine bool
	// CheckRemainingSteps makes the scenario's steps fail as usual even if they run alongside typed commands.
	CheckRemainingSteps bool
	// OnProbeResult, if set, is called for each probe request once its outcome is known.
	OnProbeResult func(name string, sent, took time.Duration, ok bool)
}

// ErrInterrupted is returned when Options.Progress aborts a run.
var ErrInterrupted = errors.New("interrupted")

// ScenarioRun is one execution of a scenario. Its methods advance the simulation step by step; Execute runs it to
// completion.
type ScenarioRun struct {
	Scenario *scenario.Scenario
	Kernel   *sim.Kernel
	Cluster  shell.Cluster
	Start    sim.Time // the kernel time of the scenario's time zero; valid once Prepare has returned
	Seed     uint64
	// WorstPlacement makes the scheduler break ties in favor of the machines that will fail. It is nil unless the scenario sets
	// cluster.worstPlacement.
	WorstPlacement *scheduler.WorstPlacement
	// AfterEvent, if set, is called with the kernel time after each event. It must not modify the cluster.
	AfterEvent func(now sim.Time)
	// AfterProbeRequest, if set, is called when the outcome of a probe's request is known. It must not modify the cluster.
	AfterProbeRequest func(ProbeOutcome)

	options            Options
	scope              *sim.Scope
	actualClusterState truth.ActualClusterState
	conditionLanguage  *condition.Language
	conditionObserver  *condition.Observer
	// expectationObserver evaluates expectations. In a drill, it does not trust state that the learner may have forged. Otherwise it equals
	// conditionObserver.
	expectationObserver *condition.Observer
	expectationTrackers []*expectationTracker
	// monitoredTrackers are updated after each state change. "finally" expectations are included only with Options.TraceCauses.
	monitoredTrackers []*expectationTracker
	scheduledActions  []scheduledAction // pending actions, sorted by time
	steps             *stepSequence
	deferredSteps     *remainingSteps // the steps set aside when the user first typed a command; nil until then
	probes            []*trafficProbe
	sessions          map[string]*shell.Session
	shellPermissions  *program.Grant    // the permissions of the current phase's shells
	sleepEnds         []time.Duration   // when the long sleep commands that the steps are running will end; see trackSleep
	gradingMachine    *hardware.Machine // the machine from which a drill is graded; nil if there is none
	// proxyRulesForGrading returns the kube-proxy rules by which the gradingMachine reaches Services.
	proxyRulesForGrading        func(client *hardware.Machine) *kubeproxy.RuleTable
	untamperedScripts           map[string]map[string]program.Script // script contents by machine and path, saved by saveUntamperedScripts
	defaultMachine              string                               // the machine for steps that do not specify one
	changeCountAtLastEvaluation uint64                               // ChangeCounters().Total when conditions were last evaluated
	// the most recent state change; tracked only with Options.TraceCauses
	latestChange             stateChange
	expectationsDependOnTime bool // true if any expectation reads the scenario time t
	timeAdvancedTo           time.Duration
	eventCount               int
	interrupted              bool                 // true once finishInterrupted has ended the run
	pastFirstPhase           bool                 // true once StartPhase has begun a later phase of the run
	rollouts                 rolloutSet           // the workloads that the user's manifests created or changed in a copied cluster
	awaited                  awaitedObjects       // the objects whose pods should be up at time zero
	appliedObjects           []scenario.ObjectRef // the objects of the manifests, including those applied to a copied cluster
	competingWorkloads       []string             // the workloads that were creating pods side by side when the fast start lifted the rate limits
	missingPods              []MissingPods
	unschedulableAtStart     []MissingPods
	startupBacklog           []string         // warnings about what was not ready at time zero, such as outdated endpoints
	fastStartDisabled        bool             // set by tests to turn off the startup shortcuts for large clusters
	configuredStartTime      sim.Time         // the kernel time that corresponds to the scenario's "clock" setting
	clients                  *gateway.Clients // the gateway for real clients; nil until first needed
	receivedMessages         []*gateway.ClientMessage
	conditionWaiters         []*conditionWaiter // shell commands that are waiting for a condition
}

// Execute runs a scenario from power-on to its end. Failed expectations are reported in the Result; an error means that
// the scenario could not run or the simulator failed. The returned run's kernel is closed but can still be inspected.
func Execute(s *scenario.Scenario, options Options) (*ScenarioRun, *Result, error) {
	r, err := NewRun(s, options)
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	result, err := r.runToEnd()
	if err == nil && options.AtEnd != nil {
		options.AtEnd(r, result)
	}
	return r, result, err
}

// runToEnd starts the cluster and runs the scenario's steps. A cluster that fails to start gives a failed Result.
func (r *ScenarioRun) runToEnd() (*Result, error) {
	if err := r.Prepare(); err != nil {
		if result := r.SetupFailureResult(err); result != nil {
			return result, nil
		}
		return nil, err
	}
	if r.options.AtStart != nil {
		if err := r.options.AtStart(r); err != nil {
			return nil, err
		}
	}
	for !r.Ended() {
		err := r.Step()
		if r.options.KeepPartialResult && errors.Is(err, ErrInterrupted) {
			return r.finishInterrupted(), nil
		}
		if err != nil {
			return nil, err
		}
	}
	return r.Finish(), nil
}

// Close ends the simulation and frees its goroutines. Defer it rather than Kernel.Close, because Prepare may replace the kernel.
func (r *ScenarioRun) Close() { r.Kernel.Close() }

// NewRun builds the cluster and writes the scenario's files to its machines. It does not execute any events; call
// Prepare next.
func NewRun(s *scenario.Scenario, options Options) (*ScenarioRun, error) {
	seed := s.DefaultSeed()
	if options.Seed != nil {
		seed = *options.Seed
	}
	s, err := s.ForSeed(seed)
	if err != nil {
		return nil, err
	}
	if err := checkReplayProtocols(s); err != nil {
		return nil, err
	}
	build := options.BuildCluster
	if build == nil {
		build = BuildCluster
	}
	options.BuildCluster = build
	r := &ScenarioRun{Scenario: s, Seed: seed, options: options, defaultMachine: spec.AdminMachineName, shellPermissions: fullGrant()}
	r.shellPermissions.OnSleep = r.trackSleep
	if err := r.startSimulation(scenario.PowerOnLeadTimes[0]); err != nil {
		return nil, err
	}
	return r, nil
}

// startSimulation creates a new kernel and cluster. If the scenario sets a clock, lead is how long before that time the machines are
// powered on.
func (r *ScenarioRun) startSimulation(lead time.Duration) (err error) {
	s := r.Scenario
	k := sim.New(ptr.Deref(s.SimulationSeed(), r.Seed))
	if clock := s.Cluster.StartTime; !clock.IsZero() {
		k.SetEpoch(clock.Add(-lead))
	}
	r.Kernel = k
	r.configuredStartTime = sim.Time(lead)
	r.sessions = map[string]*shell.Session{}
	r.expectationTrackers = nil
	r.monitoredTrackers = nil
	r.scheduledActions = nil
	r.scope = k.Root().Child("scenario").SetTraceLabels("", "scenario")
	k.SetCause(r.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "Starting", Object: "scenario/" + s.Name,
		Message: "all machines are powered on"}))
	if s.Copy != nil {
		for _, note := range s.Copy.NotModelled() {
			k.ReportUnmodeled("", note, "")
		}
	}
	if s.Dump != nil {
		for _, file := range s.Dump.SkippedFiles {
			k.ReportUnmodeled("", file.String(), "")
		}
	}
	if r.Cluster, err = r.options.BuildCluster(k, s.Spec); err != nil {
		return err
	}
	if installed, ok := r.Cluster.(shellClusterAdapter); ok {
		r.WorstPlacement = installed.WorstPlacement()
		if s.Copy != nil && s.Copy.PodEdits != nil {
			installed.EditNewPods(s.Copy.PodEdits)
		}
		if r.options.AddGradingMachine {
			r.gradingMachine = installed.AddHiddenClient(GradingMachineName)
			r.proxyRulesForGrading = installed.RulesAtEntryNode
		}
	}
	r.Cluster = clusterWithConditionWait{r.Cluster, r}
	r.actualClusterState = r.Cluster.World()
	if err := r.writeFiles(); err != nil {
		return err
	}
	return r.bindConditions()
}

// bindConditions creates the CEL environment for this run and compiles the expectations.
func (r *ScenarioRun) bindConditions() error {
	r.conditionLanguage = condition.New(r.Scenario.NamesUsableInConditions())
	r.conditionObserver = r.newObserver(r.actualClusterState)
	r.expectationObserver = r.conditionObserver
	if r.options.AddGradingMachine {
		gracePeriod, _ := recovery.GracePeriod(r.Scenario.Spec)
		verified := condition.NewForgeryProofState(r.actualClusterState, r.Kernel, gracePeriod)
		r.expectationObserver = r.newObserver(verified)
	}
	return r.initPhase()
}

// initPhase sets up the expectation trackers and the step sequence of the current phase.
func (r *ScenarioRun) initPhase() error {
	expect := r.Scenario.Expect
	for i := range expect {
		if err := r.trackExpectation(&expect[i]); err != nil {
			return err
		}
	}
	r.sortScheduledActions()
	r.steps = &stepSequence{run: r}
	return nil
}

func (r *ScenarioRun) sortScheduledActions() {
	slices.SortStableFunc(r.scheduledActions, func(a, b scheduledAction) int {
		return cmp.Or(
			cmp.Compare(a.at, b.at),
			a.tieBreakRank()-b.tieBreakRank(),
		)
	})
}

// beginPhase starts the steps and the evaluation of expectations, at time zero of the current phase.
func (r *ScenarioRun) beginPhase() {
	r.steps.scheduleNext()
	r.evaluateConditions()
	for _, t := range r.expectationTrackers {
		if t.Workload != nil {
			continue
		}
		r.scheduleTimeConditionChecks(t.cond)
		if t.active && !t.decided {
			t.update(r.expectationObserver, 0)
		}
	}
}

func (r *ScenarioRun) trackExpectation(e *scenario.Expectation) error {
	t, err := newExpectationTracker(e, r.conditionLanguage)
	if err != nil {
		return err
	}
	r.expectationTrackers = append(r.expectationTrackers, t)
	if e.Workload != nil { // it has no condition to monitor, and is decided in Finish
		return nil
	}
	r.expectationsDependOnTime = r.expectationsDependOnTime || t.cond.DependsOnTime
	t.describeSilentProbes = func() []string { return r.describeSilentProbes(t.cond) }
	t.describePassCaveats = func() []string {
		return slices.Concat(r.describeHangingRequests(t.cond), r.describeMisplacedWorkloads(t.cond))
	}
	t.awaitsFirstResult = func() bool { return r.awaitsFirstResult(t.cond) }
	if r.options.AddGradingMachine {
		t.describeState = func() string { return r.expectationObserver.DescribeState(t.cond) }
	}
	if t.temporalOperator != "finally" || r.options.TraceCauses {
		r.monitoredTrackers = append(r.monitoredTrackers, t)
	}
	r.scheduledActions = append(r.scheduledActions, r.windowOpenCloseActions(t)...)
	return nil
}

// Now returns the virtual time since the scenario started.
func (r *ScenarioRun) Now() time.Duration { return max(r.Kernel.Now().Sub(r.Start), r.timeAdvancedTo) }

// Ended reports whether the run has reached its end.
func (r *ScenarioRun) Ended() bool {
	if len(r.scheduledActions) > 0 {
		return false
	}
	end, known := r.End()
	return known && r.timeAdvancedTo >= end
}

// End returns the scenario time at which the run ends. known is false for an interactive session whose end has not been
// set.
func (r *ScenarioRun) End() (end time.Duration, known bool) {
	if r.interrupted {
		return max(r.Now(), 1), true // a duration of zero would mean that the run never began
	}
	end, known = r.steps.scenarioEndTime()
	if !known && !r.Scenario.OpenEnded {
		end, known = scenario.MaxDuration, true // upper bound while steps are still waiting
	}
	if until := r.options.StopAt; until > 0 && (!known || until < end) {
		return until, true
	}
	return end, known
}

// Step executes one simulation event or one scheduled action, such as opening or closing an expectation's window.
func (r *ScenarioRun) Step() error {
	at, more := r.Kernel.NextEventTime()
	next := at.Sub(r.Start)
	if r.deferredSteps != nil && r.startRemainingStep(next, more) {
		return nil
	}
	end, known := r.End()
	if len(r.scheduledActions) > 0 {
		b := r.scheduledActions[0]
		if known && b.at > end {
			r.scheduledActions = nil
			return nil
		}
		first := b.at
		if more {
			first = min(next, first)
		}
		if r.steps.interruptIfDue(first, true, end, known) {
			return nil
		}
		if !more || next > b.at || b.beforeEvents && next >= b.at {
			r.scheduledActions = r.scheduledActions[1:]
			r.timeAdvancedTo = max(r.timeAdvancedTo, b.at)
			b.fire(r.Now())
			return nil
		}
	}
	if r.steps.interruptIfDue(next, more, end, known) {
		return nil
	}
	if known && (!more || next > end) {
		r.scheduledActions, r.timeAdvancedTo = nil, max(r.timeAdvancedTo, end)
		return nil
	}
	if !more {
		return fmt.Errorf("no events are left at %s, but the scenario has not finished", r.Kernel.Now())
	}
	return r.runNextEvent()
}

// runNextEvent executes the next simulation event and reevaluates the conditions that it affects.
func (r *ScenarioRun) runNextEvent() error {
	events := 0
	if r.options.TraceCauses {
		events = r.Kernel.Trace().Len()
	}
	if _, err := r.Kernel.Step(); err != nil {
		return err
	}
	if r.options.TraceCauses {
		r.latestChange.event = mainTraceEventOfStep(r.Kernel, events)
	}
	if r.AfterEvent != nil {
		r.AfterEvent(r.Kernel.Now())
	}
	r.noteSilentProbes()
	r.evaluateConditions()
	return r.reportProgress()
}

// evaluateConditions reevaluates the conditions that the last event may have affected.
func (r *ScenarioRun) evaluateConditions() {
	total := r.actualClusterState.ChangeCounters().Total
	if total == r.changeCountAtLastEvaluation && !r.expectationsDependOnTime && r.steps.awaitedCondition == nil && len(r.conditionWaiters) == 0 {
		return
	}
	changed := total != r.changeCountAtLastEvaluation
	r.changeCountAtLastEvaluation = total
	// Called for its side effect: in a drill, this records when objects first appear, which helps to detect state that the learner has
	// forged.
	r.expectationObserver.World.ChangeCounters()
	now := r.Now()
	if r.options.TraceCauses {
		r.latestChange.updateRevision(r.actualClusterState.Etcd().Revision)
	}
	for _, t := range r.monitoredTrackers {
		undecided := !t.decided
		if t.active && !t.decided && (changed || t.cond.DependsOnTime) {
			t.update(r.expectationObserver, now)
			if t.decided && len(r.steps.started) > 0 {
				t.result.StepsStarted = len(r.steps.started)
			}
		}
		if r.options.TraceCauses && changed && undecided {
			t.recordCausingChange(r.expectationObserver, r.latestChange)
		}
	}
	r.steps.checkAwaitedCondition(changed)
	if len(r.conditionWaiters) > 0 {
		r.wakeWaiters(changed)
	}
}

// scheduleTimeConditionChecks schedules a no-op event for each time at which the clock alone may change a condition's result.
func (r *ScenarioRun) scheduleTimeConditionChecks(cond *condition.Condition) {
	r.Kernel.RunExternalAction(func() {
		for _, at := range cond.TimeThresholds {
			if at > r.Now() {
				r.scope.At(r.Start.Add(at), "clock", func() {})
			}
		}
	})
}

func (r *ScenarioRun) reportProgress() error {
	// The number of events between calls to Options.Progress. A heuristic: frequent enough to feel responsive, and rare enough to cost
	// nothing.
	const every = 1024
	if r.options.Progress == nil {
		return nil
	}
	r.eventCount++
	if r.eventCount%every != 0 {
		return nil
	}
	if !r.options.Progress(r.Kernel.Now().Sub(r.Start)) {
		return ErrInterrupted
	}
	return nil
}

// ShellSession returns the shell session on a machine, creating it on first use.
func (r *ScenarioRun) ShellSession(machine string) *shell.Session {
	s := r.sessions[machine]
	if s == nil {
		s = r.NewShellSession(machine)
		s.Interactive = r.Scenario.HasInteractiveShell && machine == spec.AdminMachineName
		s.SurvivesUnsetVariable = s.Interactive
		r.sessions[machine] = s
	}
	return s
}

// NewShellSession opens another shell session on a machine. It has the same permissions as the current phase's steps, such as permission to
// inject faults.
func (r *ScenarioRun) NewShellSession(machine string) *shell.Session {
	s := shell.NewSession(r.Cluster, machine)
	s.Grant = r.shellPermissions
	return s
}

func fullGrant() *program.Grant { return &program.Grant{Capabilities: program.AllCapabilities} }

// newResult returns a passing Result with the run's metadata and events, but no steps, expectations or traffic yet.
func (r *ScenarioRun) newResult(end time.Duration) *Result {
	result := &Result{
		Scenario:       r.Scenario.Name,
		Seed:           r.Seed,
		Kubernetes:     r.Scenario.Spec.KubernetesVersion,
		Duration:       Seconds(end),
		Verdict:        VerdictPass,
		Steps:          []StepResult{},
		Expectations:   []ExpectationResult{},
		Traffic:        []TrafficResult{},
		Events:         []TraceEventJSON{},
		MissingPods:    r.missingPods,
		Unschedulable:  r.unschedulableAtStart,
		StartupBacklog: r.startupBacklog,
		Unmodeled:      r.Notices(r.Start),
		Guidance:       CheckEtcdGuidelines(r.Scenario.Spec),
		Digest:         r.Kernel.Trace().Digest(),
		LastFaultEnd:   r.Cluster.Faults().LastFaultEndTime().Sub(r.Start),
		LaggingNodes:   r.findLaggingNodes(),
	}
	if len(r.sleepEnds) > 0 {
		result.LastSleepEnd = slices.Max(r.sleepEnds)
	}
	for _, m := range r.machinesWithScheduledShutdown() {
		result.ScheduledShutdowns = append(result.ScheduledShutdowns, m.Name)
	}
	if !r.options.OmitEvents {
		result.Events = TraceEventsToJSON(r.Kernel.Trace(), r.Start, r.options.AllEvents)
	}
	return result
}

// wasStoppedEarly reports whether the run ends before its scenario does, because of Options.StopAt or an interruption.
func (r *ScenarioRun) wasStoppedEarly() bool {
	end, known := r.steps.scenarioEndTime()
	return r.interrupted || r.options.StopAt > 0 && (!known || r.options.StopAt < end)
}

// Finish decides all pending expectations and returns the run's Result.
func (r *ScenarioRun) Finish() *Result {
	if len(r.Scenario.Steps) == 0 { // The first step normally turns off worst-case pod placement. Without steps, do it here.
		r.endWorstCasePodPlacement()
	}
	end, _ := r.End()
	result := r.newResult(end)
	result.Steps = r.steps.results()
	r.failUnfinishedRemainingSteps()
	var workloads *workloadChecker
	for _, t := range r.expectationTrackers {
		switch {
		case t.decided:
		case r.wasStoppedEarly():
			t.decide(VerdictUndecided, end, "the run was stopped at %s", scenario.FormatScenarioTime(end))
		case !t.lastsUntilRunEnd && end < t.window.To && !r.options.AddGradingMachine:
			// The expectation's time has not come. Validation catches that only if all steps have fixed times. In a drill, a window
			// ends with its phase instead.
			t.decide(VerdictFail, end, "the run ended at %s, before %s; set duration: to make it longer", scenario.FormatScenarioTime(end),
				scenario.FormatScenarioTime(t.window.To))
		case t.Workload != nil:
			if workloads == nil {
				workloads = r.newWorkloadChecker()
			}
			workloads.decide(t, end)
		default:
			r.forgetResultDuringOutage(t.cond)
			t.closeWindow(r.expectationObserver, end)
		}
		t.result.Event = t.changeThatMadeTrue.causeEvent(r.Kernel.Trace())
		result.Expectations = append(result.Expectations, t.result)
	}
	if !r.Scenario.ChecksExpectations() {
		result.Verdict = VerdictUndecided
		r.steps.stepFailures = nil // ignore step failures, such as a "when" condition that never held
	}
	for _, p := range r.steps.stepFailures {
		for i := range result.Steps {
			if step := &result.Steps[i]; step.Index == p.FailedStepIndex {
				step.Failed = p.Detail
			}
		}
		result.Expectations = append(result.Expectations, p)
	}
	for _, e := range result.Expectations {
		if e.Verdict == VerdictFail {
			result.Verdict = VerdictFail
		}
	}
	for _, p := range r.probes {
		result.Traffic = append(result.Traffic, p.result(end, p.stats.finalOutages(end)))
	}
	return result
}

// finishInterrupted ends a run at its current time, after Step has returned ErrInterrupted. Pending expectations stay
// undecided, and so does the run, unless something has already failed.
func (r *ScenarioRun) finishInterrupted() *Result {
	r.interrupted = true
	result := r.Finish()
	result.Interrupted = true
	if result.Verdict == VerdictPass {
		result.Verdict = VerdictUndecided
	}
	return result
}

// PartialResult returns the steps and probe results of a run that is still in progress. It does not evaluate
// expectations.
func (r *ScenarioRun) PartialResult() *Result {
	now := r.Now()
	result := &Result{Scenario: r.Scenario.Name, Seed: r.Seed, Kubernetes: r.Scenario.Spec.KubernetesVersion,
		Duration: Seconds(now), Verdict: VerdictUndecided, MissingPods: r.missingPods, StartupBacklog: r.startupBacklog,
		LastFaultEnd: r.Cluster.Faults().LastFaultEndTime().Sub(r.Start)}
	for _, step := range r.steps.started {
		result.Steps = append(result.Steps, step.result)
	}
	for _, p := range r.probes {
		result.Traffic = append(result.Traffic, p.result(now, p.stats.finalOutages(now)))
	}
	return result
}

// result returns the probe's statistics up to the given time.
func (p *trafficProbe) result(now time.Duration, outages []Outage) TrafficResult {
	v, t := p.statsForConditions(now), p.spec
	var times LatencyHistogram
	times.Merge(p.stats.latencies) // work on a copy, because the run may continue
	result := TrafficResult{Name: t.Name, OK: v.OK, Failed: v.Failed, LateRequests: v.LateRequests, LongestOutage: v.LongestOutage,
		Service: t.Service, APIRequestKind: t.APIOperation, From: p.run.probeMachineName(t), RequestInterval: ptr.Deref(t.Interval, scenario.DefaultProbeInterval), LateThreshold: t.EffectiveLateThreshold(),
		Outages: outages, P50: v.P50, P90: v.P90, P99: v.P99, Max: v.MaxLatency, Latencies: times}
	result.StartAt = p.startAt
	result.LongestOutageGoesOn = v.LongestOutage > p.stats.longestOutage
	result.Requests = p.stats.allRequests()
	result.FailureKinds = slices.Clone(p.stats.failureKinds)
	if len(outages) > 0 {
		result.measureOutages(result.answerTimes(now), now)
	}
	result.ignoreNormalRequestGap()
	return result
}

// shellClusterAdapter adapts a cluster.Cluster to the shell.Cluster interface.
type shellClusterAdapter struct{ *cluster.Cluster }

// Faults returns the cluster's fault injection interface.
func (a shellClusterAdapter) Faults() shell.Faults { return a.Cluster.Faults() }

// BuildCluster is the default ClusterBuilder. It creates a simulated cluster from a spec and installs the command-line tools on it.
func BuildCluster(k *sim.Kernel, s *spec.ClusterSpec) (shell.Cluster, error) {
	c, err := cluster.New(k, s)
	if err != nil {
		return nil, err
	}
	c.SetContainerTools(shell.ContainerTools(shellClusterAdapter{c}))
	return shellClusterAdapter{c}, nil
}

// tieBreakRank orders actions that are due at the same time: those that fire before the events come first.
func (a scheduledAction) tieBreakRank() int {
	if a.beforeEvents {
		return 0
	}
	return 1
}
