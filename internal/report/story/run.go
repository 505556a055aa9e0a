// Package story turns simulation runs into reports: a human-readable timeline (the story), diagnoses, forecasts,
// comparisons and JUnit XML.
//
// The timeline is built in stages. Trace events are grouped into scenes by subject, time and topic. Each topic turns
// its scenes into lines of text; an event with an unknown reason uses its own message. The lines are then laid out in
// columns.
//
// The package knows nothing about flags, and nothing about terminals except width and color support. Its only entry
// point that runs a simulation is Simulate.
//
// The same run always gives the same text, apart from the reported wall time. A report states only what the trace and
// the recorded cluster state show.
//
// Start reading at BuildScenes, then topics. phrases.yaml holds the wording, text.go lays out the scenes, and why.go
// follows causal chains. Package layout wraps text, and package printable sanitizes it.
package story

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/history"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// RunRecord holds everything that reports need to know about one run of a scenario.
type Run struct {
	Name, Title string
	Source      string // command-line argument that selects this scenario (a name or a file); "" means Name
	File        string // path of the scenario file; "" for a built-in scenario
	Level       string // beginner, intermediate or advanced
	Lesson      string `text:"lines"` // the lesson text, in Markdown
	Drill       bool   // the scenario can also be run as a drill
	Kubernetes  string // Kubernetes version, such as v1.36
	Cluster     string // summary such as "v1.36, 3 stacked control plane nodes, 4 workers in zones a b c"
	Seed        uint64
	Duration    time.Duration // virtual time since the scenario started
	From        time.Duration // the timeline covers only events from this time on
	Wall        time.Duration // wall-clock time of the run; never included in output that must be reproducible
	Passed      bool
	Unjudged    bool // expectations were skipped because settings were changed; Passed is then true
	Paused      bool // the run continues after Duration, so reports must not claim that something never happens

	Trace  []sim.Event `text:"-"` // events in order: either all of them or only those the timeline needs
	Start  sim.Time    // trace time at which the scenario started
	Epoch  time.Time   // simulated wall-clock time at trace time 0
	Dated  bool        // the scenario sets the date at which it starts
	Before *Snapshot   // cluster state at the start; nil if unknown
	After  *Snapshot   // cluster state at the end; nil if unknown
	// Pods lists every pod that existed during the scenario, in creation order. Changes lists the state changes of
	// machines, nodes and leaders. Both use trace time.
	Pods    []*PodLife
	Changes []Change
	History *history.History `text:"-"` // nil if no history was kept
	Log     *sim.Trace       `text:"-"` // all events, including those after Duration

	Result       *runner.Result `text:"-"` // the unsanitized result, for machine-readable output
	Steps        []runner.StepResult
	Notes        []scenario.Note // the author's notes up to Duration, in order
	Expectations []runner.ExpectationResult
	Traffic      []runner.TrafficResult
	Guidance     []runner.Crossing

	Changed    string   // the changed settings, formatted by Scenario.ChangesText
	Remarks    []string // side effects of the changed settings
	Warnings   []string // warnings about changed settings that have no effect
	Diff       *Diff    // comparison with the unchanged scenario; nil if there is none
	Suggestion string   // a command that runs the scenario with a further change; "" for none
}

// Date returns the simulated wall-clock time at offset t from the scenario's start.
func (r *Run) Date(t time.Duration) time.Time { return r.Epoch.Add(r.Start.Duration() + t) }

// ScenarioArg returns the shell-quoted command-line argument that selects this scenario.
func (r *Run) Word() string { return printable.Quoted(cmp.Or(r.Source, r.Name)) }

// Sanitize makes all text in the run safe to display, since it may come from untrusted files and commands.
func (r *Run) Clean() {
	printable.Clean(r)
	own := false // The trace is shared with the kernel, so it is copied before the first change.
	for i, e := range r.Trace {
		if printable.Clean(&e); e != r.Trace[i] {
			if !own {
				r.Trace, own = slices.Clone(r.Trace), true
			}
			r.Trace[i] = e
		}
	}
}

// eventByID returns the event with the given ID, or nil if it is not in Trace.
func (r *Run) event(id sim.EventID) *sim.Event {
	i, there := slices.BinarySearchFunc(r.Trace, id, func(e sim.Event, id sim.EventID) int {
		return cmp.Compare(e.Seq, id)
	})
	if !there {
		return nil
	}
	return &r.Trace[i]
}

// States indexes the changes of a run, to look up the true state of the cluster at any time.
type States struct {
	run    *Run
	of     map[property][]Change // changes by property, oldest first
	starts map[string][]sim.Time // container start times by pod, after the first power-on or restore; built lazily
	ended  map[string]sim.Time   // time of the latest kubelet eviction by pod; built lazily
}

// States returns an index of the run's state changes.
func (r *Run) States() *States {
	s := &States{run: r, of: map[property][]Change{}}
	for _, c := range r.Changes {
		key := property{c.Kind, c.Name}
		s.of[key] = append(s.of[key], c)
	}
	return s
}

// At returns the change that is in effect at time t. If there is none, the result has a zero value and the time of the
// scenario's start.
func (s *States) At(kind ChangeKind, name string, t sim.Time) Change {
	for _, c := range slices.Backward(s.of[property{kind, name}]) {
		if c.T <= t {
			return c
		}
	}
	return Change{T: s.run.Start, Kind: kind, Name: name}
}

// NamesInState returns the sorted names of the machines or nodes that are in one of the given states at the end of the
// run.
func (s *States) Those(kind ChangeKind, states ...State) []string {
	var names []string
	for key, changes := range s.of { // any order: the names are sorted afterward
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
func (s *States) Back(pod, machine string, t sim.Time) bool {
	from, boot := s.At(RestoreChange, pod, t).T, s.At(PowerChange, machine, t)
	if boot.State == MachineDown {
		return false
	}
	if boot.State == MachineUp {
		from = max(from, boot.T)
	}
	return from <= s.run.Start || slices.ContainsFunc(s.started(pod), func(at sim.Time) bool {
		return at >= from && at <= t
	})
}

// Evicted reports whether a pod's kubelet has evicted it. The API does not show that while the node is partitioned.
func (s *States) Evicted(pod string) bool {
	if s.ended == nil {
		s.ended = map[string]sim.Time{}
		for e := range each(s.run.Trace) {
			if e.Reason == "Evicted" {
				s.ended[e.Object] = e.T
			}
		}
		for _, p := range s.run.Pods {
			if p.Created > s.ended[p.Name] { // A StatefulSet has recreated the pod under the same name.
				delete(s.ended, p.Name)
			}
		}
	}
	return s.ended[pod] > 0
}

// containerStartTimes returns when a pod's containers started, counting only starts after the run's first power-on or
// etcd restore.
func (s *States) started(pod string) []sim.Time {
	if s.starts != nil {
		return s.starts[pod]
	}
	s.starts = map[string][]sim.Time{}
	began := first(s.run.Changes, func(c *Change) bool {
		return (c.Kind == PowerChange && c.State == MachineUp || c.Kind == RestoreChange) && c.T > s.run.Start
	})
	if log := s.run.Log; log != nil && began != nil {
		for id := log.Len(); id > 0; id-- {
			e := log.Event(sim.EventID(id))
			if e.T < began.T {
				break
			}
			if e.Reason == "ContainerStarted" {
				s.starts[e.Object] = append(s.starts[e.Object], e.T)
			}
		}
	}
	return s.starts[pod]
}

func (s *States) powered(machine string, t sim.Time) bool {
	return s.At(PowerChange, machine, t).State != MachineDown
}

// wasOff reports whether a machine had no power at any time in an interval.
func (s *States) wasOff(machine string, from, to sim.Time) bool {
	if !s.powered(machine, from) {
		return true
	}
	return slices.ContainsFunc(s.of[property{PowerChange, machine}], func(c Change) bool {
		return c.T > from && c.T < to && c.State == MachineDown
	})
}

// Until returns the run as it was at the earlier time t, without any later information.
func (r *Run) Until(t time.Duration) *Run {
	now := r.Start.Add(t)
	past := *r
	past.Duration, past.Paused, past.Lesson = max(t, 1), true, "" // at least 1ns, because a zero Duration means that the run never began
	past.Trace = upTo(r.Trace, func(e sim.Event) bool { return e.T > now })
	past.Changes = upTo(r.Changes, func(c Change) bool { return c.T > now })
	past.Steps = upTo(r.Steps, func(s runner.StepResult) bool { return s.T > t })
	past.Notes = upTo(r.Notes, func(n scenario.Note) bool { return n.At > t })
	past.Pods = nil
	for _, p := range r.Pods {
		if p.Created <= now {
			past.Pods = append(past.Pods, p.until(now))
		}
	}
	if t < r.Duration {
		past.After = nil
	}
	if h := r.History; h != nil && t < r.Duration { // With a history, the end-of-run snapshot can be rebuilt for any time.
		objects := func(res *api.Resource) []api.Object { return h.Objects(res, now) }
		past.After = &Snapshot{Etcd: h.Etcd(now), Workloads: workloads(objects)}
		for _, p := range past.Pods {
			pod, there := h.Object(api.Pods, namespace(p.Name), short(p.Name), now).(*corev1.Pod)
			p.clearWaitReason()
			if there && !p.last().Ready {
				p.setWaitReason(pod)
			}
		}
	}
	past.Traffic = slices.Clone(r.Traffic)
	for probe := range each(past.Traffic) {
		probe.Spells = slices.Clone(upTo(probe.Spells, func(s runner.Spell) bool { return s.From > t }))
		for s := range each(probe.Spells) {
			if s.To > t {
				s.To, s.Open = t, true
				s.Sent, s.Failed = s.Between(s.From, t)
			}
		}
	}
	return &past
}

// takeUntil returns the elements before the first one for which late returns true.
func upTo[T any](all []T, late func(T) bool) []T {
	if end := slices.IndexFunc(all, late); end >= 0 {
		return all[:end:end]
	}
	return all
}

// asOf returns the pod's lifecycle as it was known at the given time.
func (p *PodLife) until(now sim.Time) *PodLife {
	past := *p
	for _, moment := range []*sim.Time{&past.Scheduled, &past.Ready, &past.Marked, &past.Gone} {
		if *moment > now {
			*moment = never
		}
	}
	if past.Ended > now {
		past.Ended = 0
	}
	if past.Scheduled == never {
		past.Node = ""
	}
	past.States = upTo(p.States, func(m PodMoment) bool { return m.T > now })
	return &past
}

// IsRetired reports whether the pod is no longer expected to run: it has completed, or its controller may already have
// replaced it.
func (p *PodLife) Left() bool {
	completed := p.last().Status == "Completed" && (p.Ended > 0 || kind(p.Owner) == "job")
	return completed || p.Ended > 0 && !p.bare() || p.Leaving() && kind(p.Owner) != "statefulset"
}

// Exists reports whether the pod object exists at the end of the run.
func (p *PodLife) There() bool { return p.Gone == never }

// IsTerminating reports whether the pod is marked for deletion but still exists.
func (p *PodLife) Leaving() bool { return p.Marked != never && p.Gone == never }

// Period is an interval, measured from the scenario's start.
type Period struct {
	From, To time.Duration
	State    string // describes the interval, for display only
}

// changePeriod is the interval in which a change was in effect.
type changePeriod struct {
	From, To time.Duration
	Change
}

// periods returns the intervals in which a property had each of its values, in order.
func (s *States) periods(kind ChangeKind, name string) []changePeriod {
	var all []changePeriod
	for _, c := range s.of[property{kind, name}] {
		t := min(max(c.T.Sub(s.run.Start), 0), s.run.Duration)
		if n := len(all); n > 0 {
			all[n-1].To = t
		}
		all = append(all, changePeriod{t, s.run.Duration, c})
	}
	return slices.DeleteFunc(all, func(p changePeriod) bool { return p.From == p.To })
}

// ProbeGap is an interval in which a probe sent no requests, because its machine was off or paused.
type Silence struct {
	Period
	Cause hardware.FaultKind // FaultPoweredOff or FaultMachinePaused
}

// ProbeGaps returns the intervals in which a probe sent no requests, in order.
func (r *Run) Silences(t *runner.TrafficResult) []Silence {
	var all []Silence
	states := r.States()
	for _, p := range states.periods(PowerChange, t.From) {
		if p.State == MachineDown {
			all = append(all, Silence{Period{p.From, p.To, "has no power"}, hardware.FaultPoweredOff})
		}
	}
	for _, p := range states.periods(FaultChange, t.From) {
		if p.Faults.Has(hardware.FaultMachinePaused) {
			all = append(all, Silence{Period{p.From, p.To, "stands still"}, hardware.FaultMachinePaused})
		}
	}
	slices.SortFunc(all, func(a, b Silence) int { return cmp.Compare(a.From, b.From) })
	return all
}

// NodeWait is a timeout that the control plane waited out before it marked a node NotReady or evicted its pods.
type Wait struct {
	Node, Setting string
	Period
}

// NodeWaits returns the run's node timeouts in the order in which they expired.
func (r *Run) NodeWaits() (all []Wait) {
	m, known := remember(r), map[string]time.Duration{}
	for e := range each(r.Trace) {
		lost := e.Reason == "NodeNotReady" && kind(e.Object) == "node"
		since := r.event(e.Since)
		if !lost && (e.Reason != "TaintManagerEviction" || e.How == cancelled) || e.Setting == "" || since == nil ||
			e.T <= r.Start {
			continue
		}
		node, from, to := onNode(m, e), max(m.since(m.counts(e, since)), 0), m.since(e.T)
		if known[node] <= from+time.Second { // otherwise this wait was already recorded for another pod on the node
			all = append(all, Wait{node, e.Setting, Period{from, to, Span((to - from).Round(time.Second))}})
			known[node] = to
		}
	}
	return all
}

// cronJobSuffix matches the timestamp, in minutes, that a CronJob appends to the name of each Job.
var jobTime = regexp.MustCompile(`-\d{8}$`)

// TopLevelWorkload returns the name of the pod's workload, or of the CronJob if a CronJob created the pod's Job.
func (p *PodLife) Family() string {
	if kind(p.Owner) == "job" {
		return jobTime.ReplaceAllString(p.Workload, "")
	}
	return p.Workload
}

// ReplacedPods maps the name of each replacement pod to the name of the pod that it replaced.
func (r *Run) Replaced() map[string]string {
	names := map[string]string{}
	for p, old := range remember(r).replaces { // any order: each pod sets its own map entry
		names[p.Name] = short(old.Name)
	}
	return names
}

// DescribeCluster summarizes a cluster spec, as in "v1.36, 3 stacked control plane nodes, 4 workers in zones a b c".
func Describe(c *spec.Cluster) string {
	planes, workers := Count(c.ControlPlanes, "control plane node"), Count(len(c.Workers), "worker")
	switch {
	case c.Topology == spec.External:
		planes += ", " + Count(c.Etcd, "etcd machine")
	case c.ControlPlanes > 1:
		planes = Count(c.ControlPlanes, "stacked control plane node")
	}
	if len(c.Zones) > 0 {
		workers += Say(len(c.Zones), " in {zone|zones} ") + strings.Join(c.Zones, " ")
	}
	if c.Install == spec.Systemd {
		workers += ", systemd"
	}
	if c.Load.Nodes > 0 {
		workers += ", the load of " + Count(c.Load.Nodes, "node")
	}
	if c.Load.Writes > 0 {
		workers += fmt.Sprintf(", %s a second", Count(c.Load.Writes, "extra write"))
	}
	release := c.Kubernetes
	if r, err := api.ParseRelease(release); err == nil && r.Patch != 0 { // show the full version: v1.28 stands for v1.28.5
		release = r.Version()
	}
	return release + ", " + planes + ", " + workers
}

// Simulate runs a scenario with the given seed. An error means that ksim could not run it, not that an expectation
// failed.
func Play(s *scenario.Scenario, seed uint64, o runner.Options) (*Run, error) {
	began := time.Now()
	o.Seed = &seed
	r, err := runner.NewRun(s, o)
	if err != nil {
		return nil, err
	}
	defer r.Kernel.Close()
	err = r.Prepare()
	result := r.GiveUp(err) // nil if the run started, or if the error is internal to ksim
	if err != nil && result == nil {
		return nil, err
	}
	recorder := NewRecorder(r, false)
	for result == nil && !r.Ended() {
		if err := r.Step(); err != nil {
			return nil, err
		}
	}
	if result == nil {
		result = r.Finish()
	}
	run := Of(r, result, recorder)
	if o.AllEvents {
		run.Trace = r.Kernel.Trace().Events()
	}
	run.Wall = time.Since(began)
	return run, nil
}

// NewRunRecord returns the record of a run, or of its latest part, with the events that the timeline needs.
func Of(r *runner.Run, result *runner.Result, recorder *Recorder) *Run {
	s := r.Scenario
	run := &Run{Name: s.Name, Title: s.Title, Level: s.Level, Lesson: s.Lesson, Drill: drill.Is(s),
		Kubernetes: s.Spec.Kubernetes, Cluster: Describe(s.Spec), Seed: r.Seed, Duration: time.Duration(result.Duration),
		Passed: result.Verdict != runner.Fail, Start: r.Start, Epoch: r.Kernel.Wall(0),
		Dated: !s.Cluster.Clock.IsZero(), Trace: r.Kernel.Trace().Told(), Log: r.Kernel.Trace(), Result: result}
	run.Steps, run.Expectations = slices.Clone(result.Steps), slices.Clone(result.Expectations) // cloned because Sanitize modifies them
	run.Unjudged = !s.Judged()
	run.Changed = s.ChangesText()
	run.Remarks = slices.Clone(s.Remarks)
	run.Traffic, run.Guidance = slices.Clone(result.Traffic), result.Guidance
	run.Notes = upTo(s.Notes, func(n scenario.Note) bool { return n.At > run.Duration })
	recorder.Fill(run)
	return run
}

// DescribeProbe describes what a probe sends, as in "requests to the Service web from worker-2, 5 a second".
func Sends(t *runner.TrafficResult) string {
	what := cmp.Or(map[string]string{"write": "writes to the API", "read": "reads from the API",
		"repair": "pods deleted, each must be replaced", "schedule": "pods created, each must get a node",
		"heartbeat": "checks that every worker's heartbeats reach the API"}[t.API],
		"requests to the Service "+t.Service)
	if t.From != "" && t.From != spec.Admin {
		what += " from " + t.From
	}
	if n := time.Second / max(t.Every, 1); n > 0 && n*t.Every == time.Second {
		return fmt.Sprintf("%s, %d a second", what, n)
	}
	return fmt.Sprintf("%s, one every %s", what, t.Every)
}
