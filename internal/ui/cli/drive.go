package cli

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/host/memory"
	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
)

// Driver is what somebody asks who drives a session: at a prompt, on the screen or on a page.
type Driver struct {
	Request
	Student string // their ID; "": nobody's
	Exam    string // name of the exam that the drill belongs to; "": none
	Watched bool   // from the start, though there may be a drill, too
}

// Speed is the value of --speed: the virtual seconds that pass in one real second.
type Speed float64

// Set reads the flag.
func (s *Speed) Set(text string) error {
	const most = 100_000 // chosen: more than any cluster can be played at
	speed, err := strconv.ParseFloat(text, 64)
	if *s = Speed(speed); err != nil || !(speed >= 0 && speed <= most) {
		return fmt.Errorf("--speed: %q, want a number from 0 to %d", text, most)
	}
	return nil
}

func (s *Speed) String() string { return fmt.Sprint(float64(*s)) }

// Type names the value in the help.
func (*Speed) Type() string { return "number" }

// Open plays a scenario until somebody can drive it. Its seed is that of the command line, of the student, or its own.
func (o *Driver) Open(in Input) *session.Session {
	how := in.Moment.Options
	how.Student, how.Exam, how.Set = o.Student, o.Exam, slices.Concat(how.Set, o.Set)
	how.OnPage = runtime.GOOS == "js"
	Refuse(o.Student != "" && (o.Student != filepath.Base(o.Student) || strings.HasPrefix(o.Student, ".") ||
		o.Student != printable.Line(o.Student) || len(o.Student) > 200), // ksim grade looks for it in a folder
		"--student: %q, want an ID that can be the name of a file", o.Student)
	if o.Seed != nil { // a saved session may have brought it after the scenario was loaded
		how.Seed = *o.Seed
	} else if o.Student != "" {
		how.Seed = drill.SeedOf(o.Student, cmp.Or(o.Exam, in.Name))
	}
	how.Look = memory.Keep(memory.Small).Look
	f, err := session.New(in.Scenario, how)
	var stuck *runner.StuckError
	var refused *runner.RefusedError
	if errors.As(err, &stuck) || errors.As(err, &refused) {
		if !in.Judged() {
			Check(in.CannotBegin(err))
		}
		Exit(ExitFailed, "%v", err)
	}
	Must(err)
	return f
}

// Live loads a scenario for real clients. With realTime, its clocks show the real time, unless it sets them itself:
// clients compare the times in objects with their own. No two such runs are the same.
func (o *Driver) Live(word string, realTime bool) Input {
	in := o.Load(word)[0]
	Refuse(in.Sealed(), "%s is sealed for learners: real clients cannot use its cluster", in.Word)
	if realTime && in.Cluster.Clock.IsZero() && in.Messages == nil {
		o.AsWritten = o.AsWritten || len(in.Changes()) == 0 // the clock alone makes no variant
		o.Set = append(slices.Clip(o.Set), "clock="+time.Now().Add(-in.Moment.At).UTC().Format(time.RFC3339))
		in = o.Load(word)[0]
	}
	return in
}

// Play plays the scenario that a word means up to the time that it names.
func (o *Driver) Play(word string) *session.Session {
	o.Learner = true
	moment := MomentOf(word)
	if set := slices.Concat(moment.Set, o.Set); !o.Watched && !moment.Timed && len(set) > 0 {
		o.AsWritten = staysADrill(moment.Word, set)
	}
	in := o.Load(word)[0]
	Refuse(in.Sealed() && (o.Watched || in.Moment.Timed),
		"%s is sealed for learners: it opens at its prompt only", in.Word)
	if o.Watched {
		in.Moment.At = 0
	} else if drill.Is(in.Scenario) && !in.Moment.Timed { // with a time, one wants to watch
		in.Moment.Drill = "play"
	} else {
		Refuse(o.Student != "", "--student: %s is no drill: there is nothing to hand in", in.Word)
	}
	return o.Open(in)
}

// staysADrill reports whether name is a built-in drill of which set, a list of NAME=VALUE, changes only parameters.
// With another cluster, its task might describe a failure that does not happen.
func staysADrill(name string, set []string) bool {
	from, err := scenario.Builtin(name)
	if err != nil {
		return false
	}
	from.Vetted = true
	s, err := scenario.Parse(from)
	if err != nil || !drill.Is(s) {
		return false
	}
	for _, setting := range set {
		changed, _, _ := strings.Cut(setting, "=")
		if !s.HasParam(changed) {
			return false
		}
	}
	return true
}
