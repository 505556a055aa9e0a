package drill

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/text/unicode/norm"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell"
	"ksim/sim/shell/admin"
)

// defaultPass is the share of the points that is enough, in millionths, where the scenario does not say.
const defaultPass = 600_000

// The errors of requests that cannot be met.
var (
	ErrNoDrill    = errors.New("the scenario has no drill: nothing is graded in it")
	ErrOtherDrill = errors.New("the session belongs to another drill")
)

// Options say how to play a drill.
type Options struct {
	// Seed of all chance; nil: that of Student, of the session, or of the scenario, whichever is there first.
	Seed    *uint64
	Student string
	// Chance is the seed of what happens after done; nil: the same. Until done nothing changes with it.
	Chance *uint64
	// Idle is how long Replay lets the cluster run after the last line, before done; the time limit ends it, too.
	Idle time.Duration
	// Progress is called now and then with the time of the part that is played; false ends the drill with
	// scenarios.ErrInterrupted.
	Progress func(time.Duration) bool
}

// SeedOf returns the seed of a student in a drill.
func SeedOf(student, drill string) uint64 {
	return xxhash.Sum64String(drill+"\n"+known(student))&0xffffffff + 1 // short, so that it can be typed, and never 0
}

// SameStudent reports whether two IDs mean the same student, who has one seed: the case of letters does not count, nor
// how an accent is encoded, which file systems and platforms change.
func SameStudent(a, b string) bool { return known(a) == known(b) }

func known(student string) string { return strings.ToLower(norm.NFC.String(student)) }

// Is reports whether a scenario has a drill.
func Is(s *scenario.Scenario) bool { return len(s.Grade) > 0 }

// Drill is a drill under way. After Open somebody types at its prompt, then Close and Finish decide on the grade.
type Drill struct {
	*runner.Run
	// Task is what the learner is told.
	Task string
	// Staged are the steps of the scenario that did not go as its author meant.
	Staged []runner.ExpectationResult

	scenario *scenario.Scenario // with what the seed has picked
	options  Options
	prompt   *prompt
	lines    []entry
	hinted   []bool // by hint: it was given
	done     bool
	harm     *runner.Result
}

// entry is a line that was typed: into the cluster, or a word that the drill answers itself.
type entry struct {
	typed *runner.Typed
	word  runner.Line
}

// prompt is the cluster as the learner's shells see it. Of the outside world only the power switch is within reach.
type prompt struct {
	shell.Cluster
	admin.Awaiter
	jobs []*hardware.Process
}

// Allows implements admin.Supervisor.
func (p *prompt) Allows(fault string) bool { return Allows(fault) }

// Allows reports whether a fault is within reach of who repairs: only the power switch is.
func Allows(fault string) bool {
	return slices.Contains([]string{"crash", "start", "reboot"}, fault)
}

// Started implements admin.Supervisor.
func (p *prompt) Started(job *hardware.Process) { p.jobs = append(p.jobs, job) }

// Replay plays a session in a drill and grades it. Errors: the request is wrong (ErrNoDrill, ErrOtherDrill), the
// cluster cannot be prepared (as scenarios.Prepare says), or the simulator has failed.
func Replay(s *scenario.Scenario, session *Session, o Options) (*Result, error) {
	d, err := session.Open(s, o)
	if err != nil {
		return nil, err
	}
	defer d.Kernel.Close()
	for _, line := range session.Lines() {
		if err := d.Play(line); err != nil {
			return nil, err
		}
	}
	if err := d.Reach(runner.Line{}); err != nil {
		return nil, err
	}
	open := !d.done && !d.Session().Closed()
	if d.Over() {
		o.Idle = 0
	}
	if err := d.Close(o.Idle); err != nil {
		return nil, err
	}
	result, err := d.Finish()
	if err == nil {
		result.Open = open
	}
	return result, err
}

// For returns nil if the session was typed in that drill, or is a script; else ErrOtherDrill.
func (s *Session) For(in *scenario.Scenario) error {
	if s.Drill != "" && s.Drill != in.Name {
		return fmt.Errorf("%w: it was typed in %s, not in %s", ErrOtherDrill, s.Drill, in.Name)
	}
	return nil
}

// Open opens the drill that the session was typed in, with its seed unless the options have one.
func (s *Session) Open(in *scenario.Scenario, o Options) (*Drill, error) {
	if err := s.For(in); err != nil {
		return nil, err
	}
	if o.Student == "" && o.Seed == nil {
		o.Student, o.Seed = s.Student, s.Seed
	}
	return Open(in, o)
}

// Open builds the cluster, plays the scenario's steps, and opens the prompt.
func Open(s *scenario.Scenario, o Options) (*Drill, error) {
	if !Is(s) {
		return nil, ErrNoDrill
	}
	seed := uint64(1)
	switch {
	case o.Seed != nil:
		seed = *o.Seed
	case o.Student != "":
		seed = SeedOf(o.Student, s.Name)
	case s.Seed != nil:
		seed = *s.Seed
	}
	s, err := s.ForSeed(seed)
	if err != nil {
		return nil, err
	}
	r, err := runner.NewRun(s.Sandbox(scenario.MaxLength), runner.Options{Seed: &seed, Quiet: true,
		Examined: true, Progress: o.Progress})
	if err != nil {
		return nil, err
	}
	d := &Drill{Run: r, Task: strings.TrimSpace(s.Task), scenario: s, options: o, hinted: make([]bool, len(s.Hints))}
	if err := d.stage(); err != nil {
		r.Kernel.Close()
		return nil, err
	}
	return d, nil
}

// stage plays the scenario's steps and opens the prompt.
func (d *Drill) stage() error {
	if err := d.Prepare(); err != nil {
		return err
	}
	if err := d.PlaySteps(); err != nil {
		return err
	}
	d.Staged = d.Run.Finish().Expectations
	d.prompt = &prompt{Cluster: d.Cluster, Awaiter: d.Cluster.(admin.Awaiter)}
	err := d.Next(runner.Part{Expect: expectations(d.scenario.Harm), Length: d.Limit(), Cluster: d.prompt})
	d.Session().Prompt = true
	d.Cluster.Registry().Freeze()
	return err
}

// Session returns the shell that the learner types into.
func (d *Drill) Session() *shell.Session { return d.Run.Session(spec.Admin) }

// Limit returns how long the prompt is open at most.
func (d *Drill) Limit() time.Duration {
	if d.scenario.TimeLimit != nil {
		return *d.scenario.TimeLimit
	}
	return scenario.DrillLimit
}

// Over reports whether done was said, the time is up, or the shell was left.
func (d *Drill) Over() bool { return d.done || d.Ended() || d.Session().Closed() }

// Type types a command now; play it to its end.
func (d *Drill) Type(command string) *runner.Typed {
	t := d.Run.Type(command)
	d.lines = append(d.lines, entry{typed: t})
	return t
}

// Reach plays on to the moment when a line is typed: when the one before has ended, if the line has no time.
func (d *Drill) Reach(line runner.Line) error {
	switch n := len(d.lines); {
	case d.Over():
		return nil
	case line.At != nil:
		return d.Run.Reach(*line.At)
	case n > 0 && d.lines[n-1].typed != nil:
		return d.lines[n-1].typed.Play(nil)
	}
	return nil
}

// Play types a line at its time. A line without a time is played to its end. When the drill is over, nobody types any
// more.
func (d *Drill) Play(line runner.Line) error {
	if err := d.Reach(line); err != nil || d.Over() {
		return err
	}
	if _, answered := d.Answer(line.Run); answered {
		return nil
	}
	t := d.Type(line.Run)
	t.Again(line)
	if line.At != nil {
		return nil
	}
	return t.Play(nil)
}

// Typed returns the session up to now.
func (d *Drill) Typed() *Session {
	s := &Session{Drill: d.scenario.Name, Seed: &d.Seed, Student: d.options.Student,
		Kubernetes: d.scenario.Release()}
	for _, e := range d.lines {
		if e.typed != nil {
			s.Typed = append(s.Typed, typed(e.typed.Line()))
		} else {
			s.Typed = append(s.Typed, typed(e.word))
		}
	}
	return s
}

// Close ends the prompt after that time, with all that was started from it, and judges the harm. What comes after done
// has begun then.
func (d *Drill) Close(after time.Duration) error {
	d.done = true
	d.Leave(min(after, d.Limit()-d.Now()))
	if err := d.play(); err != nil {
		return err
	}
	d.harm = d.Run.Finish()
	d.Kernel.Outside(func() {
		d.Session().Interrupt()
		for _, line := range d.lines {
			if line.typed != nil { // it may work in another terminal
				line.typed.End()
			}
		}
		for _, job := range d.prompt.jobs {
			job.Signal(hardware.SIGKILL)
		}
		d.Cluster.Faults().Return() // no machine comes back in the middle of the examination
	})
	if d.options.Chance != nil {
		d.Kernel.Reseed(*d.options.Chance)
	}
	return d.Next(runner.Part{Steps: slices.Clone(d.scenario.Then), Expect: expectations(d.scenario.Grade),
		Cluster: d.prompt.Cluster, Examines: true})
}

// Finish plays what comes after done, and grades the drill: with nothing, if the examination itself has failed.
func (d *Drill) Finish() (*Result, error) {
	if err := d.play(); err != nil {
		return nil, err
	}
	after := d.Run.Finish()
	result := &Result{Scenario: d.scenario.Name, Seed: d.Seed, Student: d.options.Student, Duration: d.harm.Duration,
		Kubernetes: d.scenario.Release(), Digest: after.Digest, After: after,
		Grade: entries(d.scenario.Grade, after, false),
		Harm:  entries(d.scenario.Harm, d.harm, true)}
	for _, given := range d.hinted {
		if given {
			result.Hints++
		}
	}
	result.examine(d.scenario.Then, after.Expectations[len(d.scenario.Grade):])
	result.add(d.pass())
	return result, nil
}

// pass returns the share of the points that is enough, in millionths.
func (d *Drill) pass() int64 {
	if d.scenario.Pass != nil {
		return int64(*d.scenario.Pass)
	}
	return defaultPass
}

func (d *Drill) play() error {
	for !d.Ended() {
		if err := d.Step(); err != nil {
			return err
		}
	}
	return nil
}

func expectations(list []scenario.Grade) []scenario.Expectation {
	var all []scenario.Expectation
	for _, g := range list {
		all = append(all, g.Expectation)
	}
	return all
}
