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

// Driver holds the options of an interactive session: at a prompt, in the terminal UI or on a web page.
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

// Open starts a session and runs it until it can take commands. The seed comes from the command line, else from the
// student's ID, else from the scenario.
func (o *Driver) Open(in Input) (*session.Session, error) {
	how := in.Moment.Options
	how.Student, how.Exam, how.Set = o.Student, o.Exam, slices.Concat(how.Set, o.Set)
	how.OnPage = runtime.GOOS == "js"
	// ksim grade looks for the ID among file names.
	if o.Student != "" && (o.Student != filepath.Base(o.Student) || strings.HasPrefix(o.Student, ".") ||
		o.Student != printable.Line(o.Student) || len(o.Student) > 200) {
		return nil, fmt.Errorf("--student: %q, want an ID that can be the name of a file", o.Student)
	}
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
			return nil, in.CannotBegin(err)
		}
		return nil, StatusErrorf(ExitFailed, "%v", err)
	}
	if err != nil {
		return nil, InternalError(err)
	}
	return f, nil
}

// Live loads a scenario for real clients. With realTime, its clocks show the real time, unless it sets them itself:
// clients compare the times in objects with their own. No two such runs are the same.
func (o *Driver) Live(word string, realTime bool) (Input, error) {
	in, err := o.LoadOne(word)
	if err != nil {
		return Input{}, err
	}
	if in.Sealed() {
		return Input{}, fmt.Errorf("%s is sealed for learners: real clients cannot use its cluster", in.Word)
	}
	if realTime && in.Cluster.Clock.IsZero() && in.Messages == nil {
		o.AsWritten = o.AsWritten || len(in.Changes()) == 0 // the clock alone makes no variant
		o.Set = append(slices.Clip(o.Set), "clock="+time.Now().Add(-in.Moment.At).UTC().Format(time.RFC3339))
		return o.LoadOne(word)
	}
	return in, nil
}

// Play opens a session of the scenario that word names, at the time that it names.
func (o *Driver) Play(word string) (*session.Session, error) {
	o.Learner = true
	moment, err := MomentOf(word)
	if err != nil {
		return nil, err
	}
	if set := slices.Concat(moment.Set, o.Set); !o.Watched && !moment.Timed && len(set) > 0 {
		o.AsWritten = staysADrill(moment.Word, set)
	}
	in, err := o.LoadOne(word)
	if err != nil {
		return nil, err
	}
	if in.Sealed() && (o.Watched || in.Moment.Timed) {
		return nil, fmt.Errorf("%s is sealed for learners: it opens at its prompt only", in.Word)
	}
	if o.Watched {
		in.Moment.At = 0
	} else if drill.Is(in.Scenario) && !in.Moment.Timed { // with a time, one wants to watch
		in.Moment.Drill = "play"
	} else if o.Student != "" {
		return nil, fmt.Errorf("--student: %s is no drill: there is nothing to hand in", in.Word)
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
