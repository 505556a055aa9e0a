// Package session implements an interactive simulation, driven from the ksim play UI, a prompt or a program.
//
// Every user input is an Action: a command with a timestamp. A scenario, a seed and a list of actions fully determine a
// session. Rewinding therefore means rerunning the scenario with fewer actions, and a whole session fits in a link.
//
// The future is simulated rather than predicted (future.go). Runs are deterministic, so a second run ahead of the
// current time shows what happens next if the user does nothing. That run advances in short slices while the user is
// idle.
//
// The package contains no UI or command-line code. Start reading at Session, then InteractiveRun.
package session

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
	"ksim/sim/shell"
)

// Options configure a new session.
type Options struct {
	Seed    uint64
	Word    string   // the scenario name or path as the user gave it, without time or settings
	Set     []string // parameters set by the user, as name=value
	Drill   string   // the subcommand that opened the scenario as a drill, play or drill; "" if it is not a drill
	Student string   // the student taking the drill; "" if the drill is not handed in
	Exam    string   // the exam that the drill belongs to; "" if there is none
	OnPage  bool     // the session runs on the website, where the user has no ksim command line
	// NonInteractive is true if input comes from a script. Only an interactive shell reports job status and keeps a
	// history.
	Script bool
	Untold bool          // do not record object history, which would grow for hours; Report must not be called
	Judged bool          // track the scenario's expectations, so that RunToEnd can check them
	Acts   []Act         // actions to replay before At
	At     time.Duration // the virtual time at which the session opens
	Look   func()        // optional hook for garbage collection, called between events about every thousand events
}

// Session is a scenario that a user drives interactively. The embedded InteractiveRun is the current state.
type Session struct {
	*Run
	Scenario *scenario.Scenario // the scenario with its seed-dependent parameters resolved
	// Advice is the command that repairs the current problem. It is nil if the cluster is healthy, no candidate helps, or
	// the trials are still running.
	Advice  *Advice
	Current *Try // the active branch
	Running bool // the clock is running, so the advice may be a few seconds old
	options Options
	diff    *story.Diff // the comparison with the unmodified scenario; nil until Differences is called
	savedAs string      // the file that the session was last saved to; "" if there is none
	left    []*Try      // the inactive branches, in the order in which the user left them
	undone  []*Try      // the redo stack: Redo returns to the end of the last branch in it
	spare   *Run        // a run paused near the time of the next likely action; nil if there is none
	future  *Run        // a run ahead of the current time that shows what happens if the user does nothing
	foresaw forecast
	advised time.Duration // when the advice was computed; -1 if not since the last action

	// State of Prepare's background work, which runs in slices between keystrokes.
	work   func() (bool, bool) // runs the next slice; nil if no work is in progress
	end    func()
	enough func() bool // reports whether the current slice should end; nil between slices
	rest   func() bool // suspends the work until the next slice; returns false if the work was canceled
}

// New opens a session and runs the scenario up to its start time. With Options.Drill, that is when the drill's prompt
// opens. New returns any error from preparing the run or opening the drill.
func New(scenario *scenario.Scenario, options Options) (*Session, error) {
	scenario, err := scenario.ForSeed(options.Seed)
	if err != nil {
		return nil, err
	}
	own := *scenario // copy the scenario, because the session adds its own notes
	s := &Session{Scenario: &own, options: options, advised: -1, Current: &Try{}}
	if s.Run, err = s.start(); err != nil {
		return nil, err
	}
	s.play(s.Run, nil, 0)
	for _, a := range options.Acts {
		a.At = s.free(a.At) // a handwritten time may coincide with an event
		s.perform(a, nil)
	}
	s.Advance(options.At, never)
	return s, nil
}

// ScenarioWithActions returns the scenario with the actions in options turned into steps, as Save would write it.
func Replayed(sc *scenario.Scenario, options Options) (*scenario.Scenario, error) {
	s, err := New(sc, options)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return scenario.Parse(scenario.Source{Name: sc.Name, Data: s.Save(), Dump: sc.Dump})
}

// Close shuts down all of the session's runs.
func (s *Session) Close() {
	s.drop()
	s.spare.close()
	s.Run.close()
}

func never() bool { return false }

// must panics if err is not nil. It is used for errors that can only come from a bug in the simulator.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

// runAt returns a run at the given time with all earlier actions applied. It reuses the spare run if that has not gone
// past them.
func (s *Session) take(acts []Act, to time.Duration) *Run {
	var r *Run
	if s.spare.leadsTo(acts, to) {
		r, s.spare = s.spare, nil
	}
	return s.play(r, acts, to)
}

// replay advances r to the given time and applies the actions that it does not have yet. If r is nil, it starts a new
// run.
func (s *Session) play(r *Run, acts []Act, to time.Duration) *Run {
	if r == nil {
		var err error
		r, err = s.start()
		must(err)
	}
	ended := false
	defer func() {
		if !ended { // the replay was interrupted by a panic
			r.close()
		}
	}()
	for _, a := range acts[len(r.Acts):] {
		if a.At <= to {
			r.perform(a, nil)
		}
	}
	if !r.still() || to > r.Now() {
		r.Advance(to, never)
	}
	r.said.Reset()
	r.note(s.Scenario.Notes) // the notes may have changed in the meantime
	ended = true
	return r
}

// progress is the callback that runs call periodically. During background work, it yields to the user. Returning false
// aborts the run with runner.ErrInterrupted.
func (s *Session) progress(time.Duration) bool {
	if s.options.Look != nil {
		s.options.Look()
	}
	return s.enough == nil || !s.enough() || s.rest()
}

// start starts a new run of the scenario.
func (s *Session) start() (*Run, error) {
	if s.options.Drill != "" {
		return s.openDrill()
	}
	sandbox := s.Scenario.Sandbox(scenario.MaxLength)
	if s.options.Judged {
		sandbox.Expect = s.Scenario.Expect
	}
	r, err := runner.NewRun(sandbox, runner.Options{Seed: &s.options.Seed, Quiet: true, Progress: s.progress})
	if err != nil {
		return nil, err
	}
	if err := r.Prepare(); err != nil {
		r.Kernel.Close()
		return nil, err
	}
	r.Session(spec.Admin).Prompt = !s.options.Script
	if s.options.Untold {
		return &Run{run: r, start: r.Start}, nil
	}
	return begun(r), nil
}

// newRecordedRun wraps a prepared run at time zero and attaches a history recorder.
func begun(r *runner.Run) *Run {
	return &Run{run: r, start: r.Start, recorder: story.NewRecorder(r, true)}
}

// Preview returns the output of a command at the given time. The command runs in a copy of the cluster, so it has no
// effect on the session.
func (s *Session) Look(at time.Duration, command string) string {
	var out bytes.Buffer
	s.look(at, command, &shell.Live{Stdout: &out, Stderr: &out})
	return printable.Text(out.String())
}

// runInCopy runs a command in a copy of the cluster and returns its exit status.
func (s *Session) look(at time.Duration, command string, terminal *shell.Live) (status int) {
	r := s.take(s.Acts, at)
	defer r.close()
	r.Terminal = terminal
	r.types(command)
	const soon = 5 * time.Second // A heuristic: long enough for any read-only command.
	if r.Advance(r.Now()+soon, func() bool { return !r.Busy() }); r.Busy() {
		fmt.Fprintln(terminal.Stderr, "\n(it had not ended after 5 s)")
	}
	return r.Exit()
}

// Link returns a link that opens the session at the given time, such as quorum-loss@7:12?seed=3. It includes the
// commands typed up to that time, but not the requests of real clients.
func (s *Session) Link(at time.Duration) string {
	settings := append([]string{fmt.Sprintf("seed=%d", s.options.Seed)}, s.options.Set...)
	word := s.options.Word
	if s.options.Drill == "" { // a drill always opens at its prompt
		word += "@" + scenario.Clock(at.Truncate(time.Second))
	}
	for _, a := range s.Acts {
		if a.At <= at && a.Client == nil {
			seconds := strconv.FormatFloat((a.At % time.Minute).Seconds(), 'f', -1, 64)
			settings = append(settings, fmt.Sprintf("do=%d:%s %s", a.At/time.Minute, seconds, a.Run))
		}
	}
	return With(word, settings)
}

// WithSettings appends settings to a scenario link. Each setting is written as for --set, and is URL-escaped where
// necessary.
func With(word string, settings []string) string {
	sign := "?"
	if strings.Contains(word, "?") {
		sign = "&"
	}
	for _, setting := range settings {
		word += sign + unfit.ReplaceAllStringFunc(setting, url.QueryEscape)
		sign = "&"
	}
	return word
}

// needsEscaping matches the text that must be escaped in a link: separators, control characters and existing percent
// escapes.
var unfit = regexp.MustCompile(`[&#\x00-\x1f\x7f]|%[0-9A-Fa-f]{2}`)

// Note adds a note to the timeline at a time that has already been simulated. An empty text removes the notes at that
// second.
func (s *Session) Note(at time.Duration, text string) {
	notes := slices.Clone(s.Scenario.Notes)
	if text == "" {
		notes = slices.DeleteFunc(notes, func(n scenario.Note) bool { return scenario.Clock(n.At) == scenario.Clock(at) })
	} else {
		notes = append(notes, scenario.Note{At: at, Text: text})
		slices.SortStableFunc(notes, func(a, b scenario.Note) int { return cmp.Compare(a.At, b.At) })
	}
	s.Scenario.Notes = notes
	s.Run.note(notes)
	if s.future != nil {
		s.future.note(notes)
		s.future.Report()
	}
}

// Expectations returns the results of the scenario's expectations, including those decided later in the run. It returns
// nil if there are none, if the user or a real client has intervened, or in a drill.
func (s *Session) Expectations() []runner.ExpectationResult {
	if s.Acted() || len(s.Received()) > len(s.Scenario.Messages) || len(s.Scenario.Expect) == 0 || s.options.Drill != "" {
		return nil
	}
	played, err := story.Play(s.Scenario, s.options.Seed, runner.Options{Quiet: true})
	must(err)
	return played.Expectations
}

// Differences describes how the whole scenario's outcome differs from that of the unmodified scenario. It returns nil
// unless this is a variant of a built-in scenario in which the user has typed nothing. The first call takes several
// simulation runs.
func (s *Session) Differences() []story.Line {
	if s.Acted() || s.Scenario.Judged() {
		return nil
	}
	if s.diff == nil {
		play := func(all []*scenario.Scenario, seeds []uint64) (runs []*story.Run, err error) {
			for i, scenario := range all {
				run, err := story.Play(scenario, seeds[i], runner.Options{Quiet: true})
				if err != nil {
					return nil, err
				}
				run.Clean()
				runs = append(runs, run)
			}
			return runs, nil
		}
		changed, err := play([]*scenario.Scenario{s.Scenario}, []uint64{s.options.Seed})
		must(err)
		s.diff, err = story.Baseline{Play: play, Hurried: s.options.OnPage}.Compare(s.Scenario, changed)
		must(err)
	}
	return s.diff.Lines()
}

// SaveAs saves the session to a new file, or overwrites the file it was last saved to. An empty path means that last
// file. SaveAs returns the command that replays the session.
func (s *Session) SaveAs(path string) (replay string, err error) {
	path = cmp.Or(path, s.savedAs, "session.yaml")
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		home, _ := os.UserHomeDir()
		path = filepath.Join(home, rest)
	}
	write := files.New
	if path == s.savedAs {
		write = files.Replace
	}
	if err := s.write(path, write); err != nil {
		return "", err
	}
	s.savedAs = path
	return s.Replay(path), nil
}

// SaveOver saves the session to path, overwriting any existing file.
func (s *Session) SaveOver(path string) error { return s.write(path, files.Replace) }

// write saves the session. If the recording of real clients is too large for a scenario file, it is written to a
// separate file in the same directory.
func (s *Session) write(path string, write func(path string, text []byte) error) (err error) {
	text, recording := []byte(nil), gateway.Recording(s.Received())
	copiedFrom, _ := s.copiedFrom(path)
	if len(recording) < source.MaxBytes/2 {
		text = s.Save(copiedFrom...)
	} else {
		beside := strings.TrimSuffix(path, filepath.Ext(path)) + ".clients.jsonl"
		if err := write(beside, []byte(recording)); err != nil {
			return fmt.Errorf("%s: %s", beside, files.Reason(err))
		}
		text, err = s.run.SaveWith(SavedBy(), filepath.Base(beside), copiedFrom...)
		must(err)
	}
	if err := write(path, text); err != nil {
		return fmt.Errorf("%s: %s", path, files.Reason(err))
	}
	return nil
}

// InteractiveRun is one run of the scenario together with the user's actions in it. All times are relative to its
// start.
type Run struct {
	run      *runner.Run
	start    sim.Time    // the kernel time that counts as time zero
	Drill    *Drill      // the drill state; nil if the run is not a drill
	Terminal *shell.Live // streams command output and supplies command input; if nil, use TakeOutput
	Acts     []Act       // the user's actions in the current branch, oldest first
	recorder *story.Recorder
	typed    []*runner.Typed // the commands that the actions have started
	clock    time.Duration   // the current time; the last event may be earlier
	said     bytes.Buffer    // output of the last command that TakeOutput has not returned yet
	aside    string          // the last output line of an earlier command that is still running
	seen     *story.Run      // the cached result of Report
}

func (r *Run) close() {
	if r != nil {
		r.run.Kernel.Close()
	}
}

// canReach reports whether the run can be advanced to the given time with exactly those actions applied.
func (r *Run) leadsTo(acts []Act, to time.Duration) bool {
	if r == nil || len(r.Acts) > len(acts) || !slices.Equal(r.Acts, acts[:len(r.Acts)]) {
		return false
	}
	if len(r.Acts) < len(acts) {
		to = min(to, acts[len(r.Acts)].At)
	}
	return r.Now() <= to
}

// Now returns the run's current virtual time.
func (r *Run) Now() time.Duration { return max(r.passed()+r.run.Now(), r.clock) }

// Advance runs the simulation up to the given time. It calls shouldStop before each event and returns early if that is
// true.
func (r *Run) Advance(to time.Duration, enough func() bool) {
	for {
		r.nextPart()
		at, more := r.run.NextAt()
		if end, ends := r.run.End(); ends && (!more || end < at) { // the end of a drill phase
			at, more = end, true
		}
		switch {
		case more && at <= r.run.Kernel.Now().Sub(r.run.Start): // never stop between events of the same instant
		case !more || r.passed()+at > to:
			r.clock = max(r.clock, to)
			return
		case enough():
			return
		}
		must(r.run.Step())
	}
}

// NextEvent advances to the next trace event of any kind and returns it as one line, or "" if nothing happens for a
// minute.
func (r *Run) Event() string {
	trace := r.run.Kernel.Trace()
	known := trace.Len()
	if r.Advance(r.Now()+time.Minute, func() bool { return trace.Len() > known }); trace.Len() <= known {
		return ""
	}
	e := trace.Event(sim.EventID(known + 1))
	what := strings.Join(strings.Fields(e.Machine+" "+e.Component+" "+e.Reason+" "+e.Object), " ")
	return printable.Line(strings.TrimSuffix(what+": "+e.Message, ": "))
}

// CompileCondition compiles a "wait until" condition. The returned function reports whether the condition currently
// holds.
func (r *Run) Ask(condition string) (func() bool, error) { return r.run.Ask(condition) }

// StepsContinue reports whether the scenario's remaining steps still run.
func (r *Run) Follows() bool { return r.run.Follows() }

// Why explains what happened to an object up to the given time. If verbose is set, it lists every event in the chain of
// causes.
func (r *Run) Why(object string, at time.Duration, verbose bool, style story.Style) (string, error) {
	run := r.Report().Until(at)
	run.Trace = r.run.Kernel.Trace().Events()
	a, err := run.Explain(object, at, verbose)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	a.Write(&out, run, style)
	return out.String(), nil
}

// Report describes the run so far.
func (r *Run) Report() *story.Run {
	if r.seen == nil || r.seen.Duration != r.Now() {
		r.seen = story.Of(r.run, r.soFar(), r.recorder)
		if r.seen.Start, r.seen.Paused = r.start, true; r.Drill != nil {
			r.Drill.redact(r.seen)
		}
		r.seen.Clean()
	}
	return r.seen
}

// setNotes replaces the notes in the run's timeline.
func (r *Run) note(all []scenario.Note) { r.run.Scenario.Notes, r.seen = all, nil }

// UpcomingSteps returns the scenario's steps that have yet to run.
func (r *Run) Coming() []scenario.Step {
	if r.Drill != nil { // a drill's steps after "done" are hidden
		return nil
	}
	return r.run.Coming()
}

// SuspendedSteps returns the steps that will not run because the user typed a command.
func (r *Run) LeftBehind() []scenario.Step { return r.run.LeftBehind() }

// Save returns a scenario file that replays the run or, for a drill, the drill's session file.
func (r *Run) Save(copiedFrom ...string) []byte {
	save := func() ([]byte, error) { return r.run.Save(SavedBy(), copiedFrom...) }
	if r.Drill != nil {
		typed := r.Drill.Played.Typed()
		typed.SavedBy = SavedBy()
		save = typed.Save
	}
	text, err := save()
	must(err)
	return text
}
