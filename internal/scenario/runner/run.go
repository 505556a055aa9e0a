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
	"ksim/sim"
	"ksim/sim/cluster"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// Builder makes a cluster in a kernel: all machines powered on at virtual time 0. Errors: the spec cannot be built.
type Builder func(k *sim.Kernel, s *spec.Cluster) (shell.Cluster, error)

// Options say how to run a scenario.
type Options struct {
	Seed  *uint64       // nil: the scenario's
	Until time.Duration // ends the run early; 0: not
	Build Builder       // nil: Build
	// Progress is called every thousand events or so with the time since the start, negative before it; false ends the
	// run with ErrInterrupted. nil: none.
	Progress func(t time.Duration) bool
	// Quiet leaves the events out of the Result.
	Quiet bool
	// AllEvents puts every event of the trace into the Result, not only the story with its causes.
	AllEvents bool
	// Causes finds out for every expectation by which event it came to hold.
	Causes bool
	// Examined gives the cluster a machine for the examiner: probes without from run there, and so may a Part.
	Examined bool
	// Probed, if set, is called for each request of a probe once its outcome is known.
	Probed func(name string, sent, took time.Duration, ok bool)
}

// ErrInterrupted is the error of a run that Progress ended.
var ErrInterrupted = errors.New("interrupted")

// Run is a scenario being run. Its methods drive it step by step; Play drives it to the end.
type Run struct {
	Scenario *scenario.Scenario
	Kernel   *sim.Kernel
	Cluster  shell.Cluster
	Start    sim.Time // time zero of the scenario, once Prepare has returned
	Seed     uint64
	// Watch, if set, is called after each event with the kernel's time. It must not act on the cluster.
	Watch func(now sim.Time)

	options    Options
	scope      *sim.Scope
	world      truth.World
	language   *condition.Language
	observer   *condition.Observer
	judge      *condition.Observer // of expectations: the observer, or in a drill one that believes no status
	trackers   []*tracker
	boundaries []boundary // in the order of time
	steps      *sequence
	rest       *rest // of the steps, once somebody has typed; nil before
	probes     []*probe
	sessions   map[string]*shell.Session
	examiner   *hardware.Machine                    // nil: there is none
	scripts    map[string]map[string]program.Script // see keepScripts
	place      string                               // where steps run that name no machine
	seen       uint64                               // Changes.Total at the last look
	latest     moment                               // where Options.Causes wants it
	clocked    bool                                 // some condition looks at t
	floor      time.Duration
	counted    int
	later      bool // this is not the first part of the run
	bundle     []scenario.ObjectRef
	lead       sim.Time         // the time that the scenario's clock names
	lacking    string           // what the manifests' pods lack, while the cluster is prepared
	enough     int              // with fewer pods in all, they still do; 0: not known
	clients    *gateway.Clients // nil: nobody has asked for them
	received   []*gateway.Message
	awaited    []*awaited // by commands that wait for a condition
}

// Play runs a scenario from power-on to its end. An error means that it could not be run or that the simulator failed;
// what expectations say is in the Result. The kernel stays readable in the Run.
func Play(s *scenario.Scenario, options Options) (*Run, *Result, error) {
	r, err := NewRun(s, options)
	if err != nil {
		return nil, nil, err
	}
	defer r.Kernel.Close()
	if err := r.Prepare(); err != nil {
		if result := r.GiveUp(err); result != nil {
			return r, result, nil
		}
		return r, nil, err
	}
	for !r.Ended() {
		if err := r.Step(); err != nil {
			return r, nil, err
		}
	}
	return r, r.Finish(), nil
}

// NewRun builds the cluster and puts the scenario's files on its machines. Nothing has run yet.
func NewRun(s *scenario.Scenario, options Options) (*Run, error) {
	seed := s.OwnSeed()
	if options.Seed != nil {
		seed = *options.Seed
	}
	s, err := s.ForSeed(seed)
	if err != nil {
		return nil, err
	}
	if err := checkProtocols(s); err != nil {
		return nil, err
	}
	build := options.Build
	if build == nil {
		build = Build
	}
	if options.Examined {
		s = s.WithExaminer()
	}
	options.Build = build
	r := &Run{Scenario: s, Seed: seed, options: options, place: spec.Admin}
	if err := r.switchOn(scenario.BootLeadTimes[0]); err != nil {
		return nil, err
	}
	return r, nil
}

// switchOn begins the simulation. If the scenario has a clock, that is so long before its time.
func (r *Run) switchOn(lead time.Duration) (err error) {
	s, k := r.Scenario, sim.New(r.Seed)
	if clock := s.Cluster.Clock; !clock.IsZero() {
		k.Dated(clock.Add(-lead))
	}
	r.Kernel, r.lead, r.sessions, r.trackers, r.boundaries = k, sim.Time(lead), map[string]*shell.Session{}, nil, nil
	r.scope = k.Root().Child("scenario").Label("", "scenario")
	k.Because(r.scope.Emit(sim.Event{Level: sim.Story, Reason: "Starting", Object: "scenario/" + s.Name,
		Message: "all machines are powered on"}))
	if r.Cluster, err = r.options.Build(k, s.Spec); err != nil {
		return err
	}
	if installed, ok := r.Cluster.(interface{ Examiner() *hardware.Machine }); ok {
		r.examiner = installed.Examiner()
	}
	r.Cluster = judged{r.Cluster, r}
	r.world = r.Cluster.World()
	if err := r.placeFiles(); err != nil {
		return err
	}
	return r.bind()
}

// bind compiles the conditions for this run.
func (r *Run) bind() error {
	r.language = condition.New(r.Scenario.ConditionNames())
	r.observer = r.language.Bind(&condition.Observer{World: r.world, Now: r.Now, Traffic: r.trafficViews})
	if r.judge = r.observer; r.options.Examined {
		r.judge = r.language.Bind(&condition.Observer{World: condition.Proven(r.world, r.Kernel), Now: r.Now,
			Traffic: r.trafficViews})
	}
	return r.plan()
}

// plan readies the scenario's expectations and steps.
func (r *Run) plan() error {
	expect := r.Scenario.Expect
	for i := range expect {
		if err := r.track(&expect[i]); err != nil {
			return err
		}
	}
	r.sortBoundaries()
	r.steps = &sequence{run: r}
	return nil
}

func (r *Run) sortBoundaries() {
	slices.SortStableFunc(r.boundaries, func(a, b boundary) int {
		return cmp.Or(
			cmp.Compare(a.at, b.at),
			map[bool]int{true: -1, false: 1}[a.before]-map[bool]int{true: -1, false: 1}[b.before],
		)
	})
}

// begin starts the scenario's steps and expectations: now is time zero.
func (r *Run) begin() {
	r.steps.begin()
	r.look()
	for _, t := range r.trackers {
		r.expect(t.cond)
		if t.open && !t.decided {
			t.look(r.judge, 0)
		}
	}
}

func (r *Run) track(e *scenario.Expectation) error {
	t, err := newTracker(e, r.language)
	if err != nil {
		return err
	}
	r.clocked = r.clocked || t.cond.Clock
	if r.options.Examined {
		t.saw = func() string { return r.judge.Saw(t.cond) }
	}
	r.trackers = append(r.trackers, t)
	r.boundaries = append(r.boundaries, t.boundaries(r.judge)...)
	return nil
}

// Now returns the time since the start.
func (r *Run) Now() time.Duration { return max(r.Kernel.Now().Sub(r.Start), r.floor) }

// Ended reports whether the run is over.
func (r *Run) Ended() bool {
	if len(r.boundaries) > 0 {
		return false
	}
	end, known := r.End()
	return known && r.floor >= end
}

// End returns when the run ends; known is false while a step is to come whose time is not known.
func (r *Run) End() (end time.Duration, known bool) {
	if end, known = r.steps.end(); !known && !r.Scenario.OpenEnded {
		end, known = scenario.MaxLength, true // whatever the steps still wait for
	}
	if until := r.options.Until; until > 0 && (!known || until < end) {
		return until, true
	}
	return end, known
}

// Step runs one event of the simulation, or opens or closes a window of an expectation.
func (r *Run) Step() error {
	at, more := r.Kernel.NextAt()
	next := at.Sub(r.Start)
	if r.rest != nil && r.follow(next, more) {
		return nil
	}
	end, known := r.End()
	if len(r.boundaries) > 0 {
		b := r.boundaries[0]
		if known && b.at > end {
			r.boundaries = nil
			return nil
		}
		first := b.at
		if more {
			first = min(next, first)
		}
		if r.steps.interrupts(first, true, end, known) {
			return nil
		}
		if !more || next > b.at || b.before && next >= b.at {
			r.boundaries = r.boundaries[1:]
			r.floor = max(r.floor, b.at)
			b.fire(r.Now())
			return nil
		}
	}
	if r.steps.interrupts(next, more, end, known) {
		return nil
	}
	if known && (!more || next > end) {
		r.boundaries, r.floor = nil, max(r.floor, end)
		return nil
	}
	if !more {
		return fmt.Errorf("nothing more can happen at %s, and the scenario has not ended", r.Kernel.Now())
	}
	return r.event()
}

// event runs the next event of the simulation, and looks at what it has changed.
func (r *Run) event() error {
	events := 0
	if r.options.Causes {
		events = r.Kernel.Trace().Len()
	}
	if _, err := r.Kernel.Step(); err != nil {
		return err
	}
	if r.options.Causes {
		r.latest.event = told(r.Kernel, events)
	}
	if r.Watch != nil {
		r.Watch(r.Kernel.Now())
	}
	r.look()
	return r.progress()
}

// look evaluates the conditions that the last event may have changed.
func (r *Run) look() {
	total := r.world.Changes().Total
	if total == r.seen && !r.clocked && r.steps.waiting == nil && len(r.awaited) == 0 {
		return
	}
	changed := total != r.seen
	r.seen = total
	r.judge.World.Changes() // it remembers since when things are there
	now := r.Now()
	if r.options.Causes {
		r.latest.writes(r.world.Etcd().Revision)
	}
	for _, t := range r.trackers {
		undecided := !t.decided
		if t.open && !t.decided && (changed || t.cond.Clock) {
			if t.look(r.judge, now); t.decided && len(r.steps.list) > 0 {
				t.result.Last = len(r.steps.list)
			}
		}
		if r.options.Causes && changed && undecided {
			t.follow(r.judge, r.latest)
		}
	}
	r.steps.look(changed)
	if len(r.awaited) > 0 {
		r.lookForAwaited(changed)
	}
}

// expect schedules an event for each moment at which the clock alone may change a condition.
func (r *Run) expect(cond *condition.Condition) {
	r.Kernel.Outside(func() {
		for _, at := range cond.Moments {
			if at > r.Now() {
				r.scope.At(r.Start.Add(at), "clock", func() {})
			}
		}
	})
}

func (r *Run) progress() error {
	const every = 1024 // chosen: often enough for a person, seldom enough to cost nothing
	if r.options.Progress == nil {
		return nil
	}
	if r.counted++; r.counted%every != 0 {
		return nil
	}
	if !r.options.Progress(r.Kernel.Now().Sub(r.Start)) {
		return ErrInterrupted
	}
	return nil
}

// Session returns the shell on a machine, always the same.
func (r *Run) Session(machine string) *shell.Session {
	s := r.sessions[machine]
	if s == nil {
		s = shell.NewSession(r.Cluster, machine)
		r.sessions[machine] = s
	}
	return s
}

// result returns the Result of the run so far: scenario, length, steps and verdicts.
func (r *Run) result(end time.Duration) *Result {
	result := &Result{
		Scenario:     r.Scenario.Name,
		Seed:         r.Seed,
		Kubernetes:   r.Scenario.Spec.Kubernetes,
		Duration:     Seconds(end),
		Verdict:      Pass,
		Steps:        []StepResult{},
		Expectations: []ExpectationResult{},
		Traffic:      []TrafficResult{},
		Events:       []EventResult{},
		Guidance:     Guidance(r.Scenario.Spec),
		Digest:       r.Kernel.Trace().Digest(),
	}
	if !r.options.Quiet {
		result.Events = Events(r.Kernel.Trace(), r.Start, r.options.AllEvents)
	}
	return result
}

// Finish judges the run and returns its Result.
func (r *Run) Finish() *Result {
	end, _ := r.End()
	_, natural := r.steps.end()
	early := r.options.Until > 0 && (!natural || func() bool { e, _ := r.steps.end(); return r.options.Until < e }())
	result := r.result(end)
	result.Steps = r.steps.results()
	for _, t := range r.trackers {
		switch {
		case t.decided:
		case early:
			t.decide(Open, end, "the run was ended at %s", scenario.Clock(end))
		default:
			t.closes(r.judge, end)
		}
		t.result.Event = t.since.causedBy(r.Kernel.Trace())
		result.Expectations = append(result.Expectations, t.result)
	}
	if !r.Scenario.Judged() {
		result.Verdict = Open
		r.steps.problems = nil // such as a step whose condition never held
	}
	for _, p := range r.steps.problems {
		for i := range result.Steps {
			if step := &result.Steps[i]; p.Name == "step "+step.Name {
				step.Failed, p.OfStep = p.Detail, true
			}
		}
		result.Expectations = append(result.Expectations, p)
	}
	for _, e := range result.Expectations {
		if e.Verdict == Fail {
			result.Verdict = Fail
		}
	}
	for _, p := range r.probes {
		result.Traffic = append(result.Traffic, p.result(end, p.met.finish(end)))
	}
	return result
}

// SoFar returns what has happened in a run that goes on: its steps, and what probes have met. Nothing is judged.
func (r *Run) SoFar() *Result {
	now := r.Now()
	result := &Result{Scenario: r.Scenario.Name, Seed: r.Seed, Kubernetes: r.Scenario.Spec.Kubernetes,
		Duration: Seconds(now), Verdict: Open}
	for _, step := range r.steps.list {
		result.Steps = append(result.Steps, step.result)
	}
	for _, p := range r.probes {
		met := p.met
		met.spells = slices.Clone(met.spells) // it goes on
		result.Traffic = append(result.Traffic, p.result(now, met.finish(now)))
	}
	return result
}

// result is what a probe has met up to a time.
func (p *probe) result(now time.Duration, spells []Spell) TrafficResult {
	v, t := p.view(now), p.spec
	var times Times
	times.Merge(p.met.times) // a copy, because the run may go on
	return TrafficResult{Name: t.Name, OK: v.OK, Failed: v.Failed, Late: v.Late, LongestOutage: v.LongestOutage,
		Service: t.Service, API: t.API, From: p.run.comesFrom(t), Every: ptr.Deref(t.Every, scenario.DefaultProbeInterval), LateAfter: t.LateAfter(),
		Spells: spells, P50: v.P50, P90: v.P90, P99: v.P99, Max: v.Max, Times: times}
}

// built is a cluster as the command language sees it.
type built struct{ *cluster.Cluster }

// Faults returns what the outside world can do to the cluster.
func (b built) Faults() shell.Faults { return b.Cluster.Faults() }

// Build makes the simulated cluster of a spec.
func Build(k *sim.Kernel, s *spec.Cluster) (shell.Cluster, error) {
	c, err := cluster.New(k, s)
	if err != nil {
		return nil, err
	}
	c.Furnish(shell.Tools(built{c}))
	return built{c}, nil
}
