// Package session is a run that somebody drives: on the screen of ksim play, at a prompt, or from a program.
//
// Everything that the user does is an Act: a command with its time. A scenario, a seed and a list of acts are the whole
// state of a session, so going back means to play the scenario again with fewer acts, and a link can hold a session.
//
// What will happen is not predicted but played (future.go): the same seed gives the same run, so a second run that is
// ahead of the present shows what comes next, as long as the user does nothing else. It is played in slices while the
// user looks at the screen.
//
// Start reading at Session, then Run. The package knows no screen and no command line.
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

// Options say how to open a session.
type Options struct {
	Seed    uint64
	Word    string   // the scenario, as the user named it, without time and settings
	Set     []string // parameters that the user has set: name=value
	Drill   string   // the command that opens the scenario as a drill: play or drill; "": it is watched
	Student string   // whose drill it is; "": it is not handed in
	Exam    string   // that the drill belongs to; "": none
	OnPage  bool     // of the site: its reader has no command line
	// Script is true if no person types. Only the shell of a person tells of jobs, and has a history.
	Script bool
	Untold bool          // nobody asks for Report, so the past of objects is not kept: it would grow for hours
	Judged bool          // the run follows the scenario's expectations, for Conclude
	Acts   []Act         // that were done before At
	At     time.Duration // when the session opens
	Look   func()        // is called between two events, about every thousandth, to collect garbage; nil: it is not
}

// Session is a scenario that somebody drives. Its embedded Run is the present.
type Session struct {
	*Run
	Scenario *scenario.Scenario // with the parameters that depend on the seed
	// Advice is the command that repairs what is wrong now; nil: nothing is wrong, nothing that was tried helps, or
	// commands are still being tried.
	Advice  *Advice
	Current *Try // the try that goes on
	Running bool // time passes by itself, so the advice may be a few seconds old
	options Options
	diff    *story.Diff // against the unchanged scenario; nil until Differences is called
	savedAs string      // the file; "": none
	left    []*Try      // the other tries, in the order in which they were left
	undone  []*Try      // to whose ends Redo returns
	spare   *Run        // stands at a time at which the next act may happen; nil: there is none
	future  *Run        // is ahead of the present: it shows what happens next if the user does nothing
	foresaw forecast
	advised time.Duration // when commands were tried for it; -1: not since the last act

	// The work of Prepare, which is done in slices, between two keys.
	work   func() (bool, bool) // does the next slice; nil: nothing is begun
	end    func()
	enough func() bool // ends the slice; nil: none is under way
	rest   func() bool // waits for the next slice; false: nobody needs the work any more
}

// New plays a scenario up to its start. With Options.Drill, that is when the prompt of its drill opens. Its errors are
// those of scenarios.Run.Prepare and drill.Open.
func New(scenario *scenario.Scenario, options Options) (*Session, error) {
	scenario, err := scenario.ForSeed(options.Seed)
	if err != nil {
		return nil, err
	}
	own := *scenario // with the notes of this session
	s := &Session{Scenario: &own, options: options, advised: -1, Current: &Try{}}
	if s.Run, err = s.start(); err != nil {
		return nil, err
	}
	s.play(s.Run, nil, 0)
	for _, a := range options.Acts {
		a.At = s.free(a.At) // somebody may have written the time by hand
		s.perform(a, nil)
	}
	s.Advance(options.At, never)
	return s, nil
}

// Replayed returns the scenario in which the acts of a session are steps, as Save writes it.
func Replayed(sc *scenario.Scenario, options Options) (*scenario.Scenario, error) {
	s, err := New(sc, options)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return scenario.Parse(scenario.Source{Name: sc.Name, Data: s.Save(), Dump: sc.Dump})
}

// Close ends all runs.
func (s *Session) Close() {
	s.drop()
	s.spare.close()
	s.Run.close()
}

func never() bool { return false }

// must stops everything if the simulator itself has failed, which is a mistake in this program.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

// take returns a run that stands at a time, with the acts before it. It uses the spare run if that is not too far.
func (s *Session) take(acts []Act, to time.Duration) *Run {
	var r *Run
	if s.spare.leadsTo(acts, to) {
		r, s.spare = s.spare, nil
	}
	return s.play(r, acts, to)
}

// play plays a run on to a time, with the acts that are missing in it; nil: a new run.
func (s *Session) play(r *Run, acts []Act, to time.Duration) *Run {
	if r == nil {
		var err error
		r, err = s.start()
		must(err)
	}
	ended := false
	defer func() {
		if !ended { // it was interrupted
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
	r.note(s.Scenario.Notes) // somebody may have changed them meanwhile
	ended = true
	return r
}

// progress is called by runs now and again. In the background, they let the user go on. false ends the run with
// scenarios.ErrInterrupted.
func (s *Session) progress(time.Duration) bool {
	if s.options.Look != nil {
		s.options.Look()
	}
	return s.enough == nil || !s.enough() || s.rest()
}

// start begins a new run of the scenario.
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

// begun returns a run that stands at its time zero.
func begun(r *runner.Run) *Run {
	return &Run{run: r, start: r.Start, recorder: story.NewRecorder(r, true)}
}

// Look returns the output of a command at a time. The command runs in a copy of the cluster, so it changes nothing.
func (s *Session) Look(at time.Duration, command string) string {
	var out bytes.Buffer
	s.look(at, command, &shell.Live{Stdout: &out, Stderr: &out})
	return printable.Text(out.String())
}

// look runs a command in a copy of the cluster, and returns its exit status.
func (s *Session) look(at time.Duration, command string, terminal *shell.Live) (status int) {
	r := s.take(s.Acts, at)
	defer r.close()
	r.Terminal = terminal
	r.types(command)
	const soon = 5 * time.Second // chosen: enough for any command that only reads
	if r.Advance(r.Now()+soon, func() bool { return !r.Busy() }); r.Busy() {
		fmt.Fprintln(terminal.Stderr, "\n(it had not ended after 5 s)")
	}
	return r.Exit()
}

// Link returns the word that opens a time of the session: quorum-loss@7:12?seed=3. What was typed before that time is
// in it, too, but not what real clients did.
func (s *Session) Link(at time.Duration) string {
	settings := append([]string{fmt.Sprintf("seed=%d", s.options.Seed)}, s.options.Set...)
	word := s.options.Word
	if s.options.Drill == "" { // a drill begins at its prompt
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

// With returns a word for the same scenario with more settings, each written as for --set, and escaped as in a URL
// where it has to be.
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

// unfit matches what would separate the settings of a link, what a line cannot hold, and what looks like one of these.
var unfit = regexp.MustCompile(`[&#\x00-\x1f\x7f]|%[0-9A-Fa-f]{2}`)

// Note puts a remark into the story at a time that was played. An empty text removes the remarks of that second.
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

// Expectations returns the results of the scenario's expectations, also of those that are decided later; nil: there are
// none, or they are not checked, because the user has typed a command or this is a drill.
func (s *Session) Expectations() []runner.ExpectationResult {
	if s.Acted() || len(s.Received()) > len(s.Scenario.Messages) || len(s.Scenario.Expect) == 0 || s.options.Drill != "" {
		return nil
	}
	played, err := story.Play(s.Scenario, s.options.Seed, runner.Options{Quiet: true})
	must(err)
	return played.Expectations
}

// Differences returns how the whole scenario differs from the unchanged one, for people. It returns nil unless this is
// a variant of a built-in scenario in which the user has typed nothing. The first call takes a few runs.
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

// SaveAs saves the session in a new file, or again in the one that it was saved in last, which "" means, too. It
// returns the command that replays it.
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

// SaveOver saves the session in a file, which may exist.
func (s *Session) SaveOver(path string) error { return s.write(path, files.Replace) }

// write saves the session. If real clients have done more than a scenario may hold, that goes into a file beside it.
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

// Run is a run of the scenario, with what the user did in it. Times are since its start.
type Run struct {
	run      *runner.Run
	start    sim.Time    // time zero
	Drill    *Drill      // nil: this is none
	Terminal *shell.Live // gets the output of commands as it comes, and types what they read; nil: see Said
	Acts     []Act       // what the user has done in the current try, oldest first
	recorder *story.Recorder
	typed    []*runner.Typed // the commands among the acts
	clock    time.Duration   // the current time; the last event may be earlier
	said     bytes.Buffer    // output of the last command that Said has not returned yet
	aside    string          // last line of output of an earlier command that still runs
	seen     *story.Run      // what Report returned last
}

func (r *Run) close() {
	if r != nil {
		r.run.Kernel.Close()
	}
}

// leadsTo reports whether the run can be played on to a time with those acts before it.
func (r *Run) leadsTo(acts []Act, to time.Duration) bool {
	if r == nil || len(r.Acts) > len(acts) || !slices.Equal(r.Acts, acts[:len(r.Acts)]) {
		return false
	}
	if len(r.Acts) < len(acts) {
		to = min(to, acts[len(r.Acts)].At)
	}
	return r.Now() <= to
}

// Now returns how far the run has been played.
func (r *Run) Now() time.Duration { return max(r.passed()+r.run.Now(), r.clock) }

// Advance plays on until that time. It stops early when enough returns true, which it asks before each event.
func (r *Run) Advance(to time.Duration, enough func() bool) {
	for {
		r.nextPart()
		at, more := r.run.NextAt()
		if end, ends := r.run.End(); ends && (!more || end < at) { // of a part of a drill
			at, more = end, true
		}
		switch {
		case more && at <= r.run.Kernel.Now().Sub(r.run.Start): // events of the same instant belong together
		case !more || r.passed()+at > to:
			r.clock = max(r.clock, to)
			return
		case enough():
			return
		}
		must(r.run.Step())
	}
}

// Event plays on until the next event of any kind, and returns it; "": nothing happens for a minute.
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

// Ask compiles a condition of wait until. The function that it returns reports whether the condition holds now.
func (r *Run) Ask(condition string) (func() bool, error) { return r.run.Ask(condition) }

// Follows reports whether they run.
func (r *Run) Follows() bool { return r.run.Follows() }

// Why explains what had happened to an object by that time. verbose: with each event of the chain.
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

// note replaces the remarks in the story.
func (r *Run) note(all []scenario.Note) { r.run.Scenario.Notes, r.seen = all, nil }

// Coming returns the steps of the scenario that are still to run.
func (r *Run) Coming() []scenario.Step {
	if r.Drill != nil { // the steps after done are hidden
		return nil
	}
	return r.run.Coming()
}

// LeftBehind returns the steps that will not run because a command was typed.
func (r *Run) LeftBehind() []scenario.Step { return r.run.LeftBehind() }

// Save returns a scenario that replays the run, or the session of a drill.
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
