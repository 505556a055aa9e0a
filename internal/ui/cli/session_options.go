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

// SessionOptions holds the options of an interactive session at a prompt, in the terminal UI or on a web page.
type SessionOptions struct {
	LoadOptions
	Student    string // the student's ID; "" for none
	Exam       string // name of the exam that the drill belongs to; "" for none
	WatchOnly  bool   // show the scenario from the start, even if it has a drill
	RecordRuns bool   // record messages and timers as the session runs, so that Session.RecordedReport needs no replay
}

// SpeedFlag is the value of --speed: the virtual seconds that pass in one real second.
type SpeedFlag float64

// Set implements pflag.Value.
func (s *SpeedFlag) Set(text string) error {
	const most = 100_000 // The highest accepted --speed. A heuristic: faster than any cluster can be simulated.
	speed, err := strconv.ParseFloat(text, 64)
	*s = SpeedFlag(speed)
	if err != nil || !(speed >= 0 && speed <= most) {
		return fmt.Errorf("--speed: %q, want a number from 0 to %d", text, most)
	}
	return nil
}

func (s *SpeedFlag) String() string { return fmt.Sprint(float64(*s)) }

// Type returns the value's name in help output.
func (*SpeedFlag) Type() string { return "number" }

// Open starts a session and runs it until it accepts commands. The seed comes from the command line, the student's ID
// or the scenario, in that order.
func (o *SessionOptions) Open(in ScenarioInput) (*session.Session, error) {
	options := in.ParsedArg.Options
	for _, word := range o.MoreFiles {
		options.MoreFiles = append(options.MoreFiles, ScenarioNameInArg(word))
	}
	options.Student = o.Student
	options.ExamName = o.Exam
	options.Record = o.RecordRuns
	options.ParamOverrides = slices.Concat(options.ParamOverrides, o.SetFlagValues)
	options.InBrowser = runtime.GOOS == "js"
	if err := CheckStudentID(o.Student); err != nil {
		return nil, fmt.Errorf("--student: %w", err)
	}
	if o.Seed != nil { // a saved session may have set the seed after the scenario was loaded
		options.Seed = *o.Seed
	} else if o.Student != "" && in.ParsedArg.ExplicitSeed == nil && in.SimulationSeed() == nil {
		// This does not apply to a drill that was sealed for one seed, which keeps that seed.
		options.Seed = drill.SeedForStudent(o.Student, cmp.Or(o.Exam, in.Name))
	}
	options.OnProgress = memory.NewGCTuner(memory.InteractiveHeapBudget).CollectIfNeeded
	f, err := session.New(in.Scenario, options)
	var stuck *runner.ClusterNotReadyError
	var refused *runner.ManifestsRejectedError
	if errors.As(err, &stuck) || errors.As(err, &refused) {
		if !in.ChecksExpectations() {
			return nil, in.StartupError(err)
		}
		return nil, StatusErrorf(ExitFailed, "%v", err)
	}
	if err != nil {
		return nil, InternalError(err)
	}
	// If the changed settings keep a drill from breaking the cluster, its task, grade and debrief would all be false.
	if f.Drill != nil && f.Drill.InitialStateProblem != "" && in.IsChangedBuiltin() {
		f.Close()
		return nil, &scenario.OverrideError{Scenario: in.Name, Overrides: in.FormatOverrides(), ConcernsSteps: true,
			Reasons: []string{"its setup fails: " + f.Drill.InitialStateProblem}}
	}
	return f, nil
}

// CheckStudentID returns an error unless an ID is empty or usable as a file name, where ksim grade looks for it.
func CheckStudentID(id string) error {
	if id != "" && (id != filepath.Base(id) || strings.HasPrefix(id, ".") || id != printable.EscapeLine(id) || len(id) > 200) {
		return fmt.Errorf("%q, want an ID that is a valid file name", id)
	}
	if id != strings.TrimSpace(id) { // Class lists trim IDs, so the student would be graded on a different variant.
		return fmt.Errorf("%q, want an ID without spaces at its start or end", id)
	}
	return nil
}

// LoadForRealClients loads a scenario for use by real clients. With realTime, simulated clocks start at the current time
// unless the scenario sets them, because clients compare object timestamps with their own clock. Such runs are not
// reproducible.
func (o *SessionOptions) LoadForRealClients(word string, realTime bool) (ScenarioInput, error) {
	in, err := o.LoadOne(word)
	if err != nil {
		return ScenarioInput{}, err
	}
	if in.IsHiddenFromLearner() {
		return ScenarioInput{}, fmt.Errorf("%s is sealed for learners: real clients cannot use its cluster", in.Word)
	}
	if realTime && in.Cluster.StartTime.IsZero() && in.ClientMessages == nil {
		// A built-in scenario loses its expectations if its settings are changed. Setting only the clock must not have that effect.
		o.KeepAllSections = o.KeepAllSections || len(in.Overrides()) == 0
		o.SetFlagValues = append(slices.Clip(o.SetFlagValues), "clock="+time.Now().Add(-in.ParsedArg.StartAt).UTC().Format(time.RFC3339))
		return o.LoadOne(word)
	}
	return in, nil
}

// OpenScenarioAtTime opens a session of the scenario that word names, at the time that it specifies.
func (o *SessionOptions) OpenScenarioAtTime(word string) (*session.Session, error) {
	o.AllowSealedDrills = true
	moment, err := ParseScenarioArg(word)
	if err != nil {
		return nil, err
	}
	if set := slices.Concat(moment.ParamOverrides, o.SetFlagValues); !o.WatchOnly && !moment.HasTime && len(set) > 0 {
		o.KeepAllSections = isParameterizedBuiltinDrill(moment.ScenarioName, set)
	}
	in, err := o.LoadOne(word)
	if err != nil {
		return nil, err
	}
	if in.IsHiddenFromLearner() && (o.WatchOnly || in.ParsedArg.HasTime) {
		return nil, fmt.Errorf("%s is sealed for learners: it opens at its prompt only", in.Word)
	}
	if o.WatchOnly {
		in.ParsedArg.StartAt = 0
	} else if drill.IsDrill(in.Scenario) && !in.ParsedArg.HasTime {
		// Start the drill as an exercise, unless the argument has an @time, which means that the user only wants to watch.
		in.ParsedArg.DrillSubcommand = "play"
	} else if o.Student != "" {
		return nil, fmt.Errorf("--student: %s is not a drill: there is nothing to submit", in.Word)
	}
	return o.Open(in)
}

// isParameterizedBuiltinDrill reports whether name is a built-in drill and set, a list of NAME=VALUE, changes only its parameters. With
// a different cluster, its task might describe a failure that does not happen.
func isParameterizedBuiltinDrill(name string, set []string) bool {
	from, err := scenario.Builtin(name)
	if err != nil {
		return false
	}
	from.Prevalidated = true
	s, err := scenario.Parse(from)
	if err != nil || !drill.IsDrill(s) {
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
