// Package story turns simulation runs into reports: a human-readable timeline (the story), diagnoses, forecasts,
// comparisons and JUnit XML.
//
// The timeline is built in stages. Trace events are grouped into timeline entries by subject, time and category. Each
// category turns its timeline entries into lines of text; an event with an unknown reason uses its own message. The lines
// are then laid out in columns.
//
// The package parses no flags, although its advice names some. It knows nothing about terminals except width and color
// support. Its only entry point that runs a simulation is Simulate.
//
// The same run always gives the same text, apart from the reported wall time. A report states only what the trace and
// the recorded cluster state show.
//
// Start reading at BuildTimeline, then eventCategoryOf. phrases.yaml holds the wording, text.go lays out the timeline
// entries, and why.go follows causal chains. Package layout wraps text, and package printable sanitizes it.
package story

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/film"
	"ksim/internal/report/history"
	"ksim/internal/report/observer"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// RunRecord holds everything that reports need to know about one run of a scenario.
type RunRecord struct {
	Name, Title         string
	Source              string // command-line argument that selects this scenario (a name or a file); "" means Name
	SourceWithoutTime   string // Source without its @TIME; "" if it has none
	NeedsExtraManifests bool   // extra command-line arguments added workloads, so Source alone does not reproduce the run
	File                string // path of the scenario file; "" for a built-in scenario
	Level               string // beginner, intermediate or advanced
	Lesson              string `text:"lines"` // the lesson text, in Markdown
	Drill               bool   // the scenario can also be run as a drill
	Kubernetes          string // Kubernetes version, such as v1.36
	Cluster             string // summary such as "v1.36, 3 stacked control plane nodes, 4 workers in zones a b c"
	Seed                uint64
	Duration            time.Duration // virtual time since the scenario started
	From                time.Duration // the timeline covers only events from this time on
	Wall                time.Duration // wall-clock time of the run; never included in output that must be reproducible
	Passed              bool
	Unjudged            bool // expectations were skipped because of changed settings or a link's typed commands; Passed is then true
	Paused              bool // the run continues after Duration, so reports must not claim that something never happens
	// IsStrict is true if inputs that are not modelled make the command fail.
	IsStrict bool
	// StoppedByUser is true if the run ended at a time that the user gave with --until or SCENARIO@TIME, rather than at the scenario's
	// own end.
	StoppedByUser bool
	// Interruption says when the run, or the series of runs that it belongs to, was interrupted, as in "after 3 of 50 runs".
	// Reports then give no verdict. It is empty for a complete result.
	Interruption string

	Trace        []sim.Event `text:"-"` // events in order: either all of them or only those the timeline needs
	Start        sim.Time    // trace time at which the scenario started
	Epoch        time.Time   // simulated wall-clock time at trace time 0
	HasStartDate bool        // the scenario sets the date at which it starts
	Before       *Snapshot   // cluster state at the start; nil if unknown
	After        *Snapshot   // cluster state at the end; nil if unknown
	// Pods lists every pod that existed during the scenario, in creation order. Changes lists the state changes of
	// machines, nodes and leaders. Both use trace time.
	Pods         []*PodLifecycle
	Changes      []StateChange
	TaintChanges []StateChange           // changes in the nodes' NoExecute taints, in trace time; not shortened by TruncatedAt
	VoterChanges []StateChange           // changes in the number of etcd voters, in trace time; not shortened by TruncatedAt
	DelayLogs    []controlplane.DelayLog `text:"-"` // when rate limits held work back, in trace time
	History      *history.History        `text:"-"` // nil if no history was kept
	FullTrace    *sim.Trace              `text:"-"` // all events, including those after Duration

	WorkingEtcdLeaderChanges []StateChange // changes of the etcd leader that can reach a quorum, in trace time; not shortened by TruncatedAt

	Scenario *scenario.Scenario `text:"-"` // the scenario that was run, unsanitized
	// Recording is nil unless runner.Options.RecordAnimation was set. Its text is already sanitized, and TruncatedAt does not shorten it.
	Recording *film.Recording `text:"-"`

	Result        *runner.Result `text:"-"` // the unsanitized result, for machine-readable output
	Steps         []runner.StepResult
	Notes         []scenario.Note // the author's notes up to Duration, in order
	Expectations  []runner.ExpectationResult
	Traffic       []runner.TrafficResult
	Guidance      []runner.GuidelineViolation
	StartWarnings []string        // warnings about what was not ready when the scenario started, such as missing pods or outdated endpoints
	Unmodeled     []runner.Notice // inputs that have no effect in ksim, up to Duration

	Changed  string   // the changed settings, formatted by Scenario.FormatOverrides
	Remarks  []string // side effects of the changed settings
	Warnings []string // warnings about changed settings of a built-in scenario that have no effect
	// FileWarnings holds the warnings about the user's own files, with their positions. They are for reports that are written to a file,
	// because a terminal shows them before the run.
	FileWarnings []string
	Diff         *BaselineDiff // comparison with the unchanged scenario; nil if there is none
	Suggestion   string        // a suggested follow-up command that reruns the scenario with another change; "" for none

	summary *RunSummary // set if the record was made from a summary, and so has no trace

	namespaceDeletions []namespaceDeletion
	statefulSetSpecs   statefulSetSpecHistory
	replicas           replicasHistory
	nodeZones          nodeZoneHistory
	taintValues        taintValueHistory
	etcdRestores       []etcdRestore
}

// HasResult reports whether the run has a result. It is false for the placeholder of a run that was stopped before it had one.
func (r *RunRecord) HasResult() bool { return r.Result != nil }

// WallClockAt returns the simulated wall-clock time at offset t from the scenario's start.
func (r *RunRecord) WallClockAt(t time.Duration) time.Time {
	return r.Epoch.Add(r.Start.Duration() + t)
}

// Word returns the shell-quoted command-line argument that selects this scenario.
func (r *RunRecord) Word() string { return printable.ShellQuote(cmp.Or(r.Source, r.Name)) }

// Sanitize makes all text in the run safe to display, since it may come from untrusted files and commands.
func (r *RunRecord) Sanitize() {
	printable.SanitizeAllStrings(r)
	own := false // own is set once r.Trace is a private copy. The original is shared with the simulation kernel and must not be modified.
	for i, e := range r.Trace {
		printable.SanitizeAllStrings(&e)
		if e != r.Trace[i] {
			if !own {
				r.Trace, own = slices.Clone(r.Trace), true
			}
			r.Trace[i] = e
		}
	}
}

// HideEventsUpTo hides all events up to and including the given one from reports. It uses an event ID because some of those
// events may share the run's start time.
func (r *RunRecord) HideEventsUpTo(last sim.EventID) {
	for e := range elementPointers(r.Trace) {
		if e.Seq <= last {
			e.Level = min(e.Level, sim.LevelRoutine)
		}
	}
}

// EventByID returns the event with the given ID, or nil if it is not in Trace.
func (r *RunRecord) EventByID(id sim.EventID) *sim.Event {
	i, exists := slices.BinarySearchFunc(r.Trace, id, func(e sim.Event, id sim.EventID) int {
		return cmp.Compare(e.Seq, id)
	})
	if !exists {
		return nil
	}
	return &r.Trace[i]
}

// StateIndex indexes the changes of a run, to look up the true state of the cluster at any time.
type StateIndex struct {
	run               *RunRecord
	changesByProperty map[changeSeriesKey][]StateChange // state changes by kind and subject name, oldest first
	// container start times by pod, after the first power-on or restore; built lazily
	containerStarts      map[string][]sim.Time
	evictedAt            map[string]sim.Time        // time of the latest kubelet eviction by pod; built lazily
	podsByWorkload       map[string][]*PodLifecycle // by the workload's trace name; built lazily
	workloadByOwner      map[string]string          // workload by pod owner, both as trace names; built lazily
	cachedAmbiguousNames *ambiguousNames            // built lazily
}

// IndexStates returns an index of the run's state changes.
func (r *RunRecord) IndexStates() *StateIndex {
	s := &StateIndex{run: r, changesByProperty: map[changeSeriesKey][]StateChange{}}
	for _, c := range r.Changes {
		key := changeSeriesKey{c.Kind, c.Name}
		s.changesByProperty[key] = append(s.changesByProperty[key], c)
	}
	return s
}

// At returns the change that is in effect at time t. If there is none, the result has a zero value and the time of the
// scenario's start.
func (s *StateIndex) At(kind ChangeKind, name string, t sim.Time) StateChange {
	for _, c := range slices.Backward(s.changesByProperty[changeSeriesKey{kind, name}]) {
		if c.Time <= t {
			return c
		}
	}
	return StateChange{Time: s.run.Start, Kind: kind, Name: name}
}

// NamesInState returns the sorted names of the machines or nodes that are in one of the given states at the end of the
// run.
func (s *StateIndex) NamesInState(kind ChangeKind, states ...State) []string {
	var names []string
	for key, changes := range s.changesByProperty { // any order: the names are sorted afterward
		if key.kind == kind && slices.Contains(states, changes[len(changes)-1].State) {
			names = append(names, key.name)
		}
	}
	slices.Sort(names)
	return names
}

// ContainersRunning reports whether a pod's machine is on and the pod has started since the latest reboot or etcd
// restore, if any. After a reboot the kubelet starts no pods until it reaches an API server, although the API still
// shows them as Running.
func (s *StateIndex) ContainersRunning(pod, machine string, t sim.Time) bool {
	from := s.At(EtcdRestoreChange, pod, t).Time
	boot := s.At(PowerChange, machine, t)
	if boot.State == MachineDown {
		return false
	}
	if boot.State == MachineUp {
		from = max(from, boot.Time)
	}
	return from <= s.run.Start || slices.ContainsFunc(s.containerStartTimes(pod), func(at sim.Time) bool {
		return at >= from && at <= t
	})
}

// Evicted reports whether a pod's kubelet has evicted it. The API does not show that while the node is partitioned.
func (s *StateIndex) Evicted(pod string) bool {
	if s.evictedAt == nil {
		s.evictedAt = map[string]sim.Time{}
		for e := range elementPointers(s.run.Trace) {
			if e.Reason == "Evicted" {
				s.evictedAt[e.Object] = e.T
			}
		}
		for _, p := range s.run.Pods {
			if p.CreatedAt > s.evictedAt[p.Name] { // A StatefulSet has recreated the pod under the same name.
				delete(s.evictedAt, p.Name)
			}
		}
	}
	return s.evictedAt[pod] > 0
}

// containerStartTimes returns when a pod's containers started, counting only starts after the run's first power-on or
// etcd restore.
func (s *StateIndex) containerStartTimes(pod string) []sim.Time {
	if s.containerStarts != nil {
		return s.containerStarts[pod]
	}
	s.containerStarts = map[string][]sim.Time{}
	began := findFirst(s.run.Changes, func(c *StateChange) bool {
		return (c.Kind == PowerChange && c.State == MachineUp || c.Kind == EtcdRestoreChange) && c.Time > s.run.Start
	})
	if log := s.run.FullTrace; log != nil && began != nil {
		for id := log.Len(); id > 0; id-- {
			e := log.Event(sim.EventID(id))
			if e.T < began.Time {
				break
			}
			if e.Reason == "ContainerStarted" {
				s.containerStarts[e.Object] = append(s.containerStarts[e.Object], e.T)
			}
		}
	}
	return s.containerStarts[pod]
}

func (s *StateIndex) isPoweredOn(machine string, t sim.Time) bool {
	return s.At(PowerChange, machine, t).State != MachineDown
}

// wasOff reports whether a machine had no power at any time in an interval.
func (s *StateIndex) wasOff(machine string, from, to sim.Time) bool {
	if !s.isPoweredOn(machine, from) {
		return true
	}
	return slices.ContainsFunc(s.changesByProperty[changeSeriesKey{PowerChange, machine}], func(c StateChange) bool {
		return c.Time > from && c.Time < to && c.State == MachineDown
	})
}

// TruncatedAt returns the run as it was at the earlier time t, without any later information.
func (r *RunRecord) TruncatedAt(t time.Duration) *RunRecord {
	now := r.Start.Add(t)
	past := *r
	past.Duration = max(t, 1) // at least 1ns, because a zero Duration means that the run never began
	past.Paused = true
	past.Lesson = ""
	past.Trace = prefixBeforeFirstMatch(r.Trace, func(e sim.Event) bool { return e.T > now })
	past.Changes = prefixBeforeFirstMatch(r.Changes, func(c StateChange) bool { return c.Time > now })
	past.Steps = prefixBeforeFirstMatch(r.Steps, func(s runner.StepResult) bool { return s.T > t })
	past.Notes = prefixBeforeFirstMatch(r.Notes, func(n scenario.Note) bool { return n.At > t })
	past.Unmodeled = prefixBeforeFirstMatch(r.Unmodeled, func(n runner.Notice) bool { return time.Duration(n.T) > t })
	past.Pods = nil
	for _, p := range r.Pods {
		if p.CreatedAt <= now {
			past.Pods = append(past.Pods, p.asOf(now))
		}
	}
	if t < r.Duration {
		past.After = nil
	}
	if h := r.History; h != nil && t < r.Duration { // With a history, the end-of-run snapshot can be rebuilt for any time.
		objects := func(res *api.Resource) []api.Object { return h.Objects(res, now) }
		past.After = &Snapshot{Etcd: h.Etcd(now), Workloads: listWorkloads(objects), jobsLackingPods: findJobsLackingPods(objects)}
		for _, p := range past.Pods {
			pod, exists := h.Object(api.Pods, objectNamespace(p.Name), objectBaseName(p.Name), now).(*corev1.Pod)
			p.clearWaitReason()
			if exists && !p.lastStatus().Ready {
				p.setWaitReason(pod)
			}
		}
	}
	past.Traffic = slices.Clone(r.Traffic)
	for i := range past.Traffic {
		past.Traffic[i] = r.Traffic[i].AsOf(t)
	}
	return &past
}

// prefixBeforeFirstMatch returns the elements before the first one for which late returns true.
func prefixBeforeFirstMatch[T any](all []T, late func(T) bool) []T {
	if end := slices.IndexFunc(all, late); end >= 0 {
		return all[:end:end]
	}
	return all
}

// asOf returns the pod's lifecycle as it was known at the given time.
func (p *PodLifecycle) asOf(now sim.Time) *PodLifecycle {
	past := *p
	for _, moment := range []*sim.Time{&past.ScheduledAt, &past.ReadyAt, &past.MarkedForDeletionAt, &past.RemovedAt} {
		if *moment > now {
			*moment = neverHappenedTime
		}
	}
	if past.TerminatedAt > now {
		past.TerminatedAt = 0
	}
	if past.ScheduledAt == neverHappenedTime {
		past.Node = ""
	}
	past.StatusChanges = prefixBeforeFirstMatch(p.StatusChanges, func(m PodStatusChange) bool { return m.Time > now })
	return &past
}

// IsCompletedOrReplaced reports whether the pod is no longer expected to run: it has completed, or its controller may already have
// replaced it.
func (p *PodLifecycle) IsCompletedOrReplaced() bool {
	completed := p.lastStatus().Status == "Completed" && (p.TerminatedAt > 0 || objectKind(p.Owner) == "job")
	return completed || p.TerminatedAt > 0 && !p.hasNoController() || p.IsTerminating() && objectKind(p.Owner) != "statefulset"
}

// Exists reports whether the pod object exists at the end of the run.
func (p *PodLifecycle) Exists() bool { return p.RemovedAt == neverHappenedTime }

// IsTerminating reports whether the pod is marked for deletion but still exists.
func (p *PodLifecycle) IsTerminating() bool {
	return p.MarkedForDeletionAt != neverHappenedTime && p.RemovedAt == neverHappenedTime
}

// Period is an interval, measured from the scenario's start.
type Period struct {
	From, To time.Duration
	State    string // describes the interval, for display only
}

// stateChangePeriod is the interval in which a change was in effect.
type stateChangePeriod struct {
	From, To time.Duration
	StateChange
}

// periods returns one interval for each successive state of the given kind and name, such as a node's readiness, in chronological order.
func (s *StateIndex) periods(kind ChangeKind, name string) []stateChangePeriod {
	return s.periodsOfChanges(s.changesByProperty[changeSeriesKey{kind, name}])
}

// periodsOfChanges returns the interval in which each of a property's changes was in effect. changes must be ordered by time.
func (s *StateIndex) periodsOfChanges(changes []StateChange) []stateChangePeriod {
	var all []stateChangePeriod
	for _, c := range changes {
		t := min(max(c.Time.Sub(s.run.Start), 0), s.run.Duration)
		if n := len(all); n > 0 {
			all[n-1].To = t
		}
		all = append(all, stateChangePeriod{t, s.run.Duration, c})
	}
	return slices.DeleteFunc(all, func(p stateChangePeriod) bool { return p.From == p.To })
}

// ProbeGap is an interval in which a probe sent no requests, because its machine was off or paused.
type ProbeGap struct {
	Period
	Cause hardware.FaultKind // FaultPoweredOff or FaultMachinePaused
}

// ProbeGaps returns the intervals in which a probe sent no requests, in order.
func (r *RunRecord) ProbeGaps(t *runner.TrafficResult) []ProbeGap {
	var all []ProbeGap
	states := r.IndexStates()
	for _, p := range states.periods(PowerChange, t.From) {
		if p.State == MachineDown {
			all = append(all, ProbeGap{Period{p.From, p.To, "has no power"}, hardware.FaultPoweredOff})
		}
	}
	for _, p := range states.periods(FaultChange, t.From) {
		if p.Faults.Has(hardware.FaultMachinePaused) {
			all = append(all, ProbeGap{Period{p.From, p.To, "is paused"}, hardware.FaultMachinePaused})
		}
	}
	// Before its start, the probe would not have sent anything anyway.
	all = slices.DeleteFunc(all, func(gap ProbeGap) bool { return gap.To <= t.StartAt && gap.From < t.StartAt })
	for i := range all {
		all[i].From = max(all[i].From, t.StartAt)
	}
	slices.SortFunc(all, func(a, b ProbeGap) int { return cmp.Compare(a.From, b.From) })
	return all
}

// NodeTimeout is a timeout that the control plane waited out before it marked a node NotReady or evicted its pods.
type NodeTimeout struct {
	Node, Setting string
	Period
}

// NodeTimeouts returns the run's node timeouts in the order in which they expired.
func (r *RunRecord) NodeTimeouts() (all []NodeTimeout) {
	m, known := newRunIndex(r), map[string]time.Duration{}
	for e := range elementPointers(r.Trace) {
		lost := e.Reason == "NodeNotReady" && objectKind(e.Object) == "node"
		since := r.EventByID(e.Since)
		if !lost && (e.Reason != "TaintManagerEviction" || e.How == howEvictionCanceled) || e.Setting == "" || since == nil ||
			e.T <= r.Start {
			continue
		}
		node := nodeNameOfEvent(m, e)
		from := max(m.sinceScenarioStart(m.timeoutStartTime(e, since)), 0)
		to := m.sinceScenarioStart(e.T)
		if known[node] <= from+time.Second { // Skip a timeout that was already recorded for another pod on the same node.
			all = append(all, NodeTimeout{node, e.Setting, Period{from, to, FormatDuration((to - from).Round(time.Second))}})
			known[node] = to
		}
	}
	return all
}

// PredecessorsByPod maps each element of r.Pods that is a replacement to the pod that it replaced. Names would not do as keys: a
// StatefulSet reuses them, and a restore of etcd can bring a pod back.
func (r *RunRecord) PredecessorsByPod() map[*PodLifecycle]*PodLifecycle {
	return newRunIndex(r).predecessorByPod
}

// Simulate runs a scenario with the given seed. An error means that ksim could not run it, not that an expectation
// failed. o.Seed and o.AtEnd are ignored.
func Simulate(s *scenario.Scenario, seed uint64, o runner.Options) (*RunRecord, error) {
	began := time.Now()
	o.Seed = &seed
	if o.RecordAnimation {
		o.BuildCluster = observer.Attach(o.BuildCluster)
	}
	var recorder *Recorder
	atStart := o.AtStart
	o.AtStart = func(r *runner.ScenarioRun) error {
		recorder = NewRecorder(r, false)
		if atStart != nil {
			return atStart(r)
		}
		return nil
	}
	var run *RunRecord
	o.AtEnd = func(r *runner.ScenarioRun, result *runner.Result) {
		if recorder != nil {
			run = NewRunRecord(r, result, recorder)
			run.Recording = recorder.Recording(run.Duration)
		} else { // The cluster has failed to start.
			run = NewRunRecord(r, result, NewRecorder(r, false))
			if o.RecordAnimation {
				run.Recording = &film.Recording{}
			}
		}
		if o.AllEvents {
			run.Trace = r.Kernel.Trace().Events()
		}
	}
	if _, _, err := runner.Execute(s, o); err != nil {
		return nil, err
	}
	run.Wall = time.Since(began)
	return run, nil
}

// NewRunRecord returns the record of a run, or of its latest part, with the events that the timeline needs.
func NewRunRecord(r *runner.ScenarioRun, result *runner.Result, recorder *Recorder) *RunRecord {
	s := r.Scenario
	run := &RunRecord{Name: s.Name, Title: s.Title, Level: s.Level, Lesson: s.Lesson, Drill: drill.IsDrill(s),
		Kubernetes: s.Spec.KubernetesVersion, Cluster: DescribeCluster(s.Spec), Seed: r.Seed, Duration: time.Duration(result.Duration),
		Passed: result.Verdict != runner.VerdictFail, Start: r.Start, Epoch: r.Kernel.WallClockTime(0),
		HasStartDate: !s.Cluster.StartTime.IsZero(), Trace: r.Kernel.Trace().SignificantEvents(), FullTrace: r.Kernel.Trace(), Result: result}
	// cloned because Sanitize modifies them
	run.Steps, run.Expectations = slices.Clone(result.Steps), slices.Clone(result.Expectations)
	run.Unmodeled = slices.Clone(result.Unmodeled)
	run.StartWarnings = result.StartWarnings()
	run.Scenario = s
	run.DelayLogs = controlplane.DelayLogs(r.Kernel)
	run.Unjudged = !s.ChecksExpectations()
	run.Changed = s.FormatOverrides()
	run.Remarks = slices.Clone(s.Remarks)
	run.Traffic, run.Guidance = slices.Clone(result.Traffic), result.Guidance
	run.Notes = prefixBeforeFirstMatch(s.Notes, func(n scenario.Note) bool { return n.At > run.Duration })
	if result.Interrupted {
		run.Interruption = "at " + FormatClock(run.Duration) + ", before the end of the run"
		run.Passed = false
		run.Paused = true
		run.Lesson = "" // The lesson describes a complete run, so it does not apply to an interrupted one.
	}
	recorder.FillRunRecord(run)
	return run
}

// DescribeProbe describes what a probe sends, as in "requests to the Service web from worker-2, 5 per second".
func DescribeProbe(t *runner.TrafficResult) string {
	what := cmp.Or(map[string]string{"write": "API writes", "read": "API reads",
		"repair": "pods deleted, each must be replaced", "schedule": "pods created, each must be scheduled",
		"heartbeat": "checks that every worker's heartbeats reach the API"}[t.APIRequestKind],
		"requests to the Service "+t.Service)
	if t.From != "" && t.From != spec.AdminMachineName {
		what += " from " + t.From
	}
	if n := time.Second / max(t.RequestInterval, 1); n > 0 && n*t.RequestInterval == time.Second {
		return fmt.Sprintf("%s, %d per second", what, n)
	}
	return fmt.Sprintf("%s, one every %s", what, t.RequestInterval)
}
