// Package story tells finished runs: as a story for people, as JSON, JSONL, YAML, JUnit and HTML for everything else.
//
// The story is a pipeline: trace events are gathered into scenes (who, when, one topic), scenes are told as lines by
// the topic that knows their reasons (a reason nobody foresaw is told by its own message), lines are laid out in
// columns.
//
// It leaves out running anything: it gets a Run and writes. It knows of no flags and no terminals beyond a width and
// whether there is colour.
//
// What always holds: the same run gives the same text, save for the wall time that the text and HTML reports state;
// nothing is told that the trace or the two snapshots of the cluster do not show.
//
// Start reading at Tell, then topics; phrases.yaml has the sentences, text.go lays out what Tell returns, why.go
// follows causes. Package layout fits text into a page's width, package printable makes it safe to show.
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

// Run is one finished run of a scenario, with all that reports tell of it.
type Run struct {
	Name, Title string
	Source      string // what to type to mean this scenario: its name, or a file; "": the name
	File        string // that it was read from; "" for a built-in one
	Level       string // beginner, intermediate, advanced
	Lesson      string `text:"lines"` // Markdown
	Drill       bool   // the scenario has one, too
	Kubernetes  string // v1.36
	Cluster     string // v1.36, 3 stacked control plane nodes, 4 workers in zones a b c
	Seed        uint64
	Duration    time.Duration // virtual, since the start
	From        time.Duration // the story tells what has happened since then; what came before is known
	Wall        time.Duration // what it took to run; never part of anything that must be repeatable
	Passed      bool
	Unjudged    bool // it has no expectations, because settings were changed; Passed is then true
	Paused      bool // it goes on after Duration: nothing can be said yet of what never happens

	Trace  []sim.Event `text:"-"` // in order; all, or those that the story needs
	Start  sim.Time    // of the scenario, in the trace's time
	Epoch  time.Time   // what clocks show at the trace's time 0
	Dated  bool        // the scenario says what they show at its start
	Before *Snapshot   // at the start; nil if unknown
	After  *Snapshot   // at the end; nil if unknown
	// Pods are all that were there from the start on, in the order in which they appeared, and Changes how machines,
	// nodes and leaders changed; times in the trace's.
	Pods    []*PodLife
	Changes []Change
	History *history.History `text:"-"` // nil if none was kept
	Log     *sim.Trace       `text:"-"` // every event, also later ones than Duration

	Result       *runner.Result `text:"-"` // for programs: nothing in it is cleaned
	Steps        []runner.StepResult
	Notes        []scenario.Note // up to Duration, in order
	Expectations []runner.ExpectationResult
	Traffic      []runner.TrafficResult
	Guidance     []runner.Crossing

	Changed    string   // the changed settings, as Scenario.ChangesText writes them
	Remarks    []string // what else the changed settings have changed
	Warnings   []string // about changed settings that have no effect
	Diff       *Diff    // against the unchanged scenario; nil if there is no comparison
	Suggestion string   // a command that runs the scenario with a further change; "" for none
}

// Date returns what clocks show at a time since the start.
func (r *Run) Date(t time.Duration) time.Time { return r.Epoch.Add(r.Start.Duration() + t) }

// Word is what to type to mean this scenario, in quotes if a shell needs them.
func (r *Run) Word() string { return printable.Quoted(cmp.Or(r.Source, r.Name)) }

// Clean makes all texts of the run safe to show: they come from files and commands of strangers.
func (r *Run) Clean() {
	printable.Clean(r)
	own := false // the trace is the kernel's until something in it has to change
	for i, e := range r.Trace {
		if printable.Clean(&e); e != r.Trace[i] {
			if !own {
				r.Trace, own = slices.Clone(r.Trace), true
			}
			r.Trace[i] = e
		}
	}
}

// event returns the event with that ID, nil if Trace has none.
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
	of     map[property][]Change // oldest first
	starts map[string][]sim.Time // of containers, by pod, after a machine was switched on; nil: nobody has asked yet
	ended  map[string]sim.Time   // when a kubelet last evicted a pod; nil: nobody has asked yet
}

// States returns what is known of the run's changes.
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

// Those returns the sorted names of the machines or nodes that are in one of the given states at the end of the run.
func (s *States) Those(kind ChangeKind, states ...State) []string {
	var names []string
	for key, changes := range s.of { // any order: sorted
		if key.kind == kind && slices.Contains(states, changes[len(changes)-1].State) {
			names = append(names, key.name)
		}
	}
	slices.Sort(names)
	return names
}

// Back reports whether a pod's machine is on, and the pod has started since that was last switched on, or a backup of
// etcd brought it back, if that has happened at all. Until an API server answers the kubelet, it starts none, while the
// API calls them Running.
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

// Evicted reports whether a pod's kubelet has evicted it. The API does not hear of that while the node is cut off.
func (s *States) Evicted(pod string) bool {
	if s.ended == nil {
		s.ended = map[string]sim.Time{}
		for e := range each(s.run.Trace) {
			if e.Reason == "Evicted" {
				s.ended[e.Object] = e.T
			}
		}
		for _, p := range s.run.Pods {
			if p.Created > s.ended[p.Name] { // a StatefulSet has made another of the same name
				delete(s.ended, p.Name)
			}
		}
	}
	return s.ended[pod] > 0
}

// started returns when containers of a pod started after the first event that Back asks for.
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

// Until returns the run as it stood at an earlier time, when nobody knew what was to come.
func (r *Run) Until(t time.Duration) *Run {
	now := r.Start.Add(t)
	past := *r
	past.Duration, past.Paused, past.Lesson = max(t, 1), true, "" // 1: it has begun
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
	if h := r.History; h != nil && t < r.Duration { // what is known of the end is known of each moment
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

// upTo returns the elements before the first that is too late.
func upTo[T any](all []T, late func(T) bool) []T {
	if end := slices.IndexFunc(all, late); end >= 0 {
		return all[:end:end]
	}
	return all
}

// until returns what was known of the pod's life at that time.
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

// Left reports whether nobody waits for the pod: it has done its work, or another may already have taken its place.
func (p *PodLife) Left() bool {
	completed := p.last().Status == "Completed" && (p.Ended > 0 || kind(p.Owner) == "job")
	return completed || p.Ended > 0 && !p.bare() || p.Leaving() && kind(p.Owner) != "statefulset"
}

// There reports whether the API has the pod at the end of the run.
func (p *PodLife) There() bool { return p.Gone == never }

// Leaving reports whether the pod is marked for deletion and still there.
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

// Silence is an interval in which a probe sent no requests, because its machine was off or paused.
type Silence struct {
	Period
	Cause hardware.FaultKind // FaultPoweredOff or FaultMachinePaused
}

// Silences returns the intervals in which a probe sent no requests, in order.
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

// Wait is what the control plane waited for before it called a node NotReady, or before it evicted its pods.
type Wait struct {
	Node, Setting string
	Period
}

// NodeWaits returns the waits because of nodes, in the order in which they ended.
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
		if known[node] <= from+time.Second { // else it is that of another pod
			all = append(all, Wait{node, e.Setting, Period{from, to, Span((to - from).Round(time.Second))}})
			known[node] = to
		}
	}
	return all
}

// jobTime is what a CronJob adds to its name for each Job: the time in minutes.
var jobTime = regexp.MustCompile(`-\d{8}$`)

// Family is the workload of a pod, and of the Jobs of a CronJob that CronJob.
func (p *PodLife) Family() string {
	if kind(p.Owner) == "job" {
		return jobTime.ReplaceAllString(p.Workload, "")
	}
	return p.Workload
}

// Replaced returns the name of the pod whose place a pod has taken, by the name of the new one.
func (r *Run) Replaced() map[string]string {
	names := map[string]string{}
	for p, old := range remember(r).replaces { // any order: each has its own entry
		names[p.Name] = short(old.Name)
	}
	return names
}

// Describe says what a cluster is made of: v1.36, 3 stacked control plane nodes, 4 workers in zones a b c.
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
	if r, err := api.ParseRelease(release); err == nil && r.Patch != 0 { // v1.28 means v1.28.5
		release = r.Version()
	}
	return release + ", " + planes + ", " + workers
}

// Play runs a scenario with a seed. Its error means that ksim could not run it.
func Play(s *scenario.Scenario, seed uint64, o runner.Options) (*Run, error) {
	began := time.Now()
	o.Seed = &seed
	r, err := runner.NewRun(s, o)
	if err != nil {
		return nil, err
	}
	defer r.Kernel.Close()
	err = r.Prepare()
	result := r.GiveUp(err) // nil: it has begun, or ksim has failed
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

// Of returns the report of a run, or of its last part, with the events that the story needs.
func Of(r *runner.Run, result *runner.Result, recorder *Recorder) *Run {
	s := r.Scenario
	run := &Run{Name: s.Name, Title: s.Title, Level: s.Level, Lesson: s.Lesson, Drill: drill.Is(s),
		Kubernetes: s.Spec.Kubernetes, Cluster: Describe(s.Spec), Seed: r.Seed, Duration: time.Duration(result.Duration),
		Passed: result.Verdict != runner.Fail, Start: r.Start, Epoch: r.Kernel.Wall(0),
		Dated: !s.Cluster.Clock.IsZero(), Trace: r.Kernel.Trace().Told(), Log: r.Kernel.Trace(), Result: result}
	run.Steps, run.Expectations = slices.Clone(result.Steps), slices.Clone(result.Expectations) // Clean changes them
	run.Unjudged = !s.Judged()
	run.Changed = s.ChangesText()
	run.Remarks = slices.Clone(s.Remarks)
	run.Traffic, run.Guidance = slices.Clone(result.Traffic), result.Guidance
	run.Notes = upTo(s.Notes, func(n scenario.Note) bool { return n.At > run.Duration })
	recorder.Fill(run)
	return run
}

// Sends says what a probe sends: requests to the Service web from worker-2, 5 a second.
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
