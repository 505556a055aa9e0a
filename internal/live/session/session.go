// Package session implements an interactive simulation, driven from the ksim play UI, a prompt or a program.
//
// Every input is an Action with a timestamp: a typed command, or a message of a real client. A scenario, a seed and a list of
// actions fully determine a session. Rewinding therefore means rerunning the scenario with fewer actions, and a session without real
// clients fits in a link. The package also saves sessions as journals, runs drills, and suggests repairs.
//
// The future is simulated rather than predicted (forecast.go). Runs are deterministic, so a second run ahead of the
// current time shows what happens next if the user does nothing. That run advances in short slices while the user is
// idle.
//
// The package contains no UI or command-line code. Start reading at Session, then InteractiveRun.
package session

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/host/version"
	"ksim/internal/report/observer"
	"ksim/internal/report/printable"
	"ksim/internal/report/sequence"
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
	Seed            uint64
	ScenarioName    string   // the scenario name or path as the user gave it, without time or settings
	MoreFiles       []string // further files with Kubernetes objects, which the user gave after ScenarioName
	ParamOverrides  []string // parameters set by the user, as name=value
	DrillSubcommand string   // the subcommand that opened the scenario as a drill, play or drill; "" if it is not a drill
	Student         string   // the student taking the drill; "" if the drill is not handed in
	ExamName        string   // the exam that the drill belongs to; "" if there is none
	InBrowser       bool     // the session runs on the website, where the user has no ksim command line
	// NonInteractive is true if input comes from a script. Only an interactive shell reports job status and keeps a
	// history.
	NonInteractive bool
	DiscardHistory bool // do not record object history, which would grow for hours; Report must not be called
	// HasNoTimeline is true if the user sees no timeline, as in ksim serve. The session then warns about pods that cannot be scheduled at
	// time zero, and records the failures of steps for StepFailures even after a command has been typed.
	HasNoTimeline     bool
	Record            bool          // attach an observer.Observer to every run, so that RecordedReport need not replay the session
	CheckExpectations bool          // track the scenario's expectations, so that RunToEnd can check them
	Actions           []Action      // actions to replay before StartAt
	StartAt           time.Duration // the virtual time at which the session opens
	OnProgress        func()        // optional hook for garbage collection, called between events about every thousand events
}

// Session is a scenario that a user drives interactively. The embedded InteractiveRun is the current state.
type Session struct {
	*InteractiveRun
	Scenario *scenario.Scenario // the scenario with its seed-dependent parameters resolved
	// RepairAdvice is the command that repairs the current problem. It is nil if the cluster is healthy, no candidate repair helps, or the
	// candidates are still being simulated.
	RepairAdvice         *RepairAdvice
	CurrentBranch        *Branch // the active branch
	ClockRunning         bool    // the clock is running, so RepairAdvice may be a few seconds old
	options              Options
	baselineDiff         *story.BaselineDiff        // comparison with the unmodified scenario, cached by DifferencesFromBaseline
	savedAs              string                     // the file that the session was last saved to; "" if there is none
	overwrittenPath      string                     // the file that SaveOverwriting has written last; "" if there is none
	dumpReferencesByFile map[string][]dumpReference // cached by dumpReferences
	otherBranches        []*Branch                  // the inactive branches, in the order in which the user left them
	redoStack            []*Branch                  // the redo stack: Redo returns to the end of the last branch in it
	standbyRun           *InteractiveRun            // a run paused near the time of the next likely action; nil if there is none
	forecastRun          *InteractiveRun            // a run ahead of the current time that shows what happens if the user does nothing
	forecastState        forecastState
	shownNotices         map[string]bool // the notices that TakeNotices has returned, keyed by Notice.What
	adviceComputedAt     time.Duration   // when RepairAdvice was computed; -1 if it has not been computed since the user's last action

	journal                *journal   // nil unless KeepJournal was called
	drillFile              *DrillFile // cached by DrillFile
	cachedDrillFingerprint string     // cached by drillFingerprint
	messages               []string   // lines for the user that TakeNotices has not returned yet

	// State of PrecomputeWhileIdle's background work, which runs in slices between keystrokes.
	resumeBackgroundWork func() (bool, bool) // runs the background work until it next yields; nil if no work is in progress
	cancelBackgroundWork func()
	shouldYield          func() bool // reports whether the background work should pause; nil while it is not running
	yieldBackgroundWork  func() bool // suspends the background work until it is resumed; returns false if the work was canceled
}

// New opens a session and runs the scenario up to its start time. With Options.DrillSubcommand, that is when the drill's prompt
// opens. New returns any error from preparing the run or opening the drill.
func New(scenario *scenario.Scenario, options Options) (*Session, error) {
	scenario, err := scenario.ForSeed(options.Seed)
	if err != nil {
		return nil, err
	}
	own := *scenario // copy the scenario, because the session adds its own notes
	s := &Session{Scenario: &own, options: options, adviceComputedAt: -1, CurrentBranch: &Branch{}}
	if s.InteractiveRun, err = s.start(); err != nil {
		return nil, err
	}
	warnings := s.run.StartWarnings()
	if options.HasNoTimeline {
		warnings = append(warnings, s.run.UnschedulableWorkloads()...)
	}
	for _, line := range warnings {
		s.AddMessage("ksim: " + line)
	}
	s.replay(s.InteractiveRun, nil, 0)
	for _, a := range options.Actions {
		if a.Blocking {
			s.waitForCommand(nil)
			s.advanceIfEarlier(a.At)
			s.RunBlockingCommand(a.RecordedCommand, nil)
			continue
		}
		// A hand-edited action time may coincide with an event, so move the action to a time at which no event occurs.
		a.At = s.advanceToIdleAfter(a.At)
		s.performAction(a, nil)
	}
	if n := len(options.Actions); n > 0 && options.Actions[n-1].Blocking {
		s.advanceIfEarlier(options.StartAt)
		if options.StartAt > options.Actions[n-1].At {
			s.noteIfPastRequestedTime(s.InteractiveRun, options.StartAt)
		}
	} else {
		s.Advance(options.StartAt, neverStopCondition)
	}
	return s, nil
}

// ScenarioWithActions returns the scenario with the actions in options turned into steps, as Save would write it.
func ScenarioWithActions(sc *scenario.Scenario, options Options) (*scenario.Scenario, error) {
	s, err := New(sc, options)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return scenario.Parse(scenario.Source{Name: sc.Name, Data: s.Save(), Copy: sc.Copy})
}

// Close shuts down all of the session's runs, and releases its file.
func (s *Session) Close() {
	if s.drillFile != nil {
		s.drillFile.Close()
	}
	s.invalidateForecast()
	s.standbyRun.close()
	s.InteractiveRun.close()
}

func neverStopCondition() bool { return false }

// must panics if err is not nil. It is used for errors that can only come from a bug in the simulator.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

// replayRunUpTo returns a run at the given time with all earlier actions applied. It reuses the standby run if that can still be advanced
// to this state.
func (s *Session) replayRunUpTo(acts []Action, to time.Duration) *InteractiveRun {
	var r *InteractiveRun
	if s.standbyRun.canAdvanceTo(acts, to) {
		r, s.standbyRun = s.standbyRun, nil
	}
	return s.replay(r, acts, to)
}

// replay advances r to the given time and applies the actions that it does not have yet. If r is nil, it starts a new
// run.
func (s *Session) replay(r *InteractiveRun, acts []Action, to time.Duration) *InteractiveRun {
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
	for _, a := range acts[len(r.Actions):] {
		if a.At <= to {
			r.performAction(a, nil)
		}
	}
	if !r.isAtLastEventTime() || to > r.Now() {
		r.Advance(to, neverStopCondition)
	}
	r.pendingOutput.Reset()
	r.setTimelineNotes(s.Scenario.Notes) // the notes may have changed in the meantime
	ended = true
	return r
}

// onRunProgress is the callback that runs call periodically. During background work, it yields to the user. Returning false
// aborts the run with runner.ErrInterrupted.
func (s *Session) onRunProgress(time.Duration) bool {
	if s.options.OnProgress != nil {
		s.options.OnProgress()
	}
	return s.shouldYield == nil || !s.shouldYield() || s.yieldBackgroundWork()
}

// start starts a new run of the scenario.
func (s *Session) start() (*InteractiveRun, error) { return s.startRun(s.options.Record) }

// startRun starts a new run of the scenario. If record is set, it attaches an observer.Observer, which RecordedReport needs.
func (s *Session) startRun(record bool) (*InteractiveRun, error) {
	var build runner.ClusterBuilder
	if record {
		build = observer.Attach(nil)
	}
	if s.options.DrillSubcommand != "" {
		return s.openDrill(build)
	}
	sandbox := s.Scenario.InteractiveCopy(scenario.MaxDuration)
	if s.options.CheckExpectations {
		sandbox.Expect = s.Scenario.Expect
	}
	r, err := runner.NewRun(sandbox, runner.Options{Seed: &s.options.Seed, OmitEvents: true, Progress: s.onRunProgress,
		BuildCluster: build, CheckRemainingSteps: s.options.CheckExpectations || s.options.HasNoTimeline})
	if err != nil {
		return nil, err
	}
	if err := r.Prepare(); err != nil {
		r.Close()
		return nil, err
	}
	admin := r.ShellSession(spec.AdminMachineName)
	admin.Interactive = !s.options.NonInteractive || s.Scenario.HasInteractiveShell
	admin.SurvivesUnsetVariable = !s.options.NonInteractive
	if s.options.DiscardHistory && !record {
		return &InteractiveRun{run: r, start: r.Start}, nil
	}
	return newRecordedRun(r), nil
}

// newRecordedRun wraps a prepared run at time zero and attaches a history recorder.
func newRecordedRun(r *runner.ScenarioRun) *InteractiveRun {
	return &InteractiveRun{run: r, start: r.Start, recorder: story.NewRecorder(r, true)}
}

// RecordedReport is like Report, but the result also has a Recording, unless the session is a drill that still hides its
// causes. Without Options.Record, it replays the session up to now with an observer.
func (s *Session) RecordedReport() *story.RunRecord {
	r := s.InteractiveRun
	if r.Drill.HidesRootCauses() {
		return r.Report()
	}
	if !s.options.Record {
		observed, err := s.startRun(true)
		must(err)
		r = s.replay(observed, s.Actions, s.Now())
		defer r.close()
	}
	report := *r.Report()
	report.Recording = r.recorder.Recording(report.Duration)
	return &report
}

// PreviewCommandOutput returns the output of a command at the given time. The command runs in a copy of the cluster, so it has no
// effect on the session. If mayWait is true, a command that prints nothing at first gets the time to run into its own timeout. It may
// then reveal what happens in the next minutes.
func (s *Session) PreviewCommandOutput(at time.Duration, command string, mayWait bool) string {
	var out bytes.Buffer
	s.runInClusterCopy(at, command, &shell.LiveIO{Stdout: &out, Stderr: &out}, func() bool { return mayWait && out.Len() == 0 })
	return printable.EscapeText(out.String())
}

// runInClusterCopy runs a command in a copy of the cluster and returns its exit status. If the command is slow, a line on the terminal's
// standard error says so. shouldWait is called after a few seconds, and decides whether the command may go on.
func (s *Session) runInClusterCopy(at time.Duration, command string, terminal *shell.LiveIO, shouldWait func() bool) (status int) {
	// Both are in virtual time. Heuristics: a healthy cluster answers within the first, and clients give up within the second.
	const usualDuration, longestWait = 5 * time.Second, 3 * time.Minute
	r := s.replayRunUpTo(s.Actions, at)
	defer r.close()
	r.commandsWithoutOutput = slices.Clone(r.commands)
	r.Terminal = terminal
	r.typeCommand(command)
	started := r.Now()
	hasEnded := func() bool { return !r.IsCommandRunning() }
	r.Advance(started+usualDuration, hasEnded)
	if !hasEnded() && shouldWait() {
		r.Advance(started+longestWait, hasEnded)
	}
	if took := (r.Now() - started).Round(time.Second); !hasEnded() {
		fmt.Fprintf(terminal.Stderr, "\n(still running after %s)\n", story.FormatDuration(took))
	} else if took > usualDuration {
		fmt.Fprintf(terminal.Stderr, "\n(ended after %s)\n", story.FormatDuration(took))
	}
	r.commandsWithoutOutput = r.commands // Closing the run ends them with an error message.
	return r.ExitStatus()
}

// ShareLink returns a link that opens the session at the given time, such as quorum-loss@7:12?seed=3. It includes the
// commands typed up to that time, but not the requests of real clients.
func (s *Session) ShareLink(at time.Duration) string { return s.linkWithActions(s.Actions, at) }

// MoreFiles returns the files that have to follow a ShareLink on the command line.
func (s *Session) MoreFiles() []string { return s.options.MoreFiles }

func (s *Session) linkWithActions(actions []Action, at time.Duration) string {
	settings := append([]string{fmt.Sprintf("seed=%d", s.options.Seed)}, s.options.ParamOverrides...)
	word := s.options.ScenarioName
	query := ""
	if _, isIncident := scenario.IncidentSeed(word); isIncident { // an incident's name already includes the seed
		query = strings.TrimPrefix(word, scenario.IncidentName)
		word = scenario.IncidentName
		settings = settings[1:]
	}
	if s.options.DrillSubcommand == "" { // a drill always opens at its prompt
		word += "@" + scenario.FormatScenarioTime(at.Truncate(time.Second))
	}
	word += query
	for _, a := range actions {
		if a.At <= at && a.ClientMessage == nil {
			settings = append(settings, linkSettingsOf(a)...)
		}
	}
	return AppendSettingsToLink(word, settings)
}

// AppendSettingsToLink appends settings to a scenario link. Each setting is written as for --set, and is URL-escaped where
// necessary.
func AppendSettingsToLink(link string, settings []string) string {
	sign := "?"
	if strings.Contains(link, "?") {
		sign = "&"
	}
	for _, setting := range settings {
		escaped := linkEscapePattern.ReplaceAllStringFunc(setting, url.QueryEscape)
		link += sign + trailingTimePattern.ReplaceAllString(escaped, "%40$1")
		sign = "&"
	}
	return link
}

// linkEscapePattern matches the text that must be escaped in a link: separators, control characters and existing percent
// escapes.
var linkEscapePattern = regexp.MustCompile(`[&#\x00-\x1f\x7f]|%[0-9A-Fa-f]{2}`)

// AddTimelineNote adds a note to the timeline at a time that has already been simulated. An empty text removes the notes at that
// second.
func (s *Session) AddTimelineNote(at time.Duration, text string) {
	notes := slices.Clone(s.Scenario.Notes)
	if text == "" {
		notes = slices.DeleteFunc(notes, func(n scenario.Note) bool {
			return scenario.FormatScenarioTime(n.At) == scenario.FormatScenarioTime(at)
		})
	} else {
		notes = append(notes, scenario.Note{At: at, Text: text})
		slices.SortStableFunc(notes, func(a, b scenario.Note) int { return cmp.Compare(a.At, b.At) })
	}
	s.Scenario.Notes = notes
	s.InteractiveRun.setTimelineNotes(notes)
	if s.forecastRun != nil {
		s.forecastRun.setTimelineNotes(notes)
		s.forecastRun.Report()
	}
}

// Expectations returns the results of the scenario's expectations, including those decided later in the run. It returns
// nil if there are none, if the user or a real client has intervened, or in a drill.
func (s *Session) Expectations() []runner.ExpectationResult {
	if s.UserIntervened() || len(s.ReceivedClientMessages()) > len(s.Scenario.ClientMessages) || len(s.Scenario.Expect) == 0 ||
		s.options.DrillSubcommand != "" {
		return nil
	}
	record, err := story.Simulate(s.Scenario, s.options.Seed, runner.Options{OmitEvents: true})
	must(err)
	return record.Expectations
}

// DifferencesFromBaseline describes how the whole scenario's outcome differs from that of the unmodified scenario. It returns nil
// unless this is a variant of a built-in scenario in which the user has typed nothing. The first call takes several
// simulation runs.
func (s *Session) DifferencesFromBaseline() []story.Line {
	if s.UserIntervened() || s.Scenario.ChecksExpectations() {
		return nil
	}
	if s.baselineDiff == nil {
		simulate := func(all []*scenario.Scenario, seeds []uint64) (runs []*story.RunRecord, err error) {
			for i, scenario := range all {
				run, err := story.Simulate(scenario, seeds[i], runner.Options{OmitEvents: true})
				if err != nil {
					return nil, err
				}
				run.Sanitize()
				runs = append(runs, run)
			}
			return runs, nil
		}
		changed, err := simulate([]*scenario.Scenario{s.Scenario}, []uint64{s.options.Seed})
		must(err)
		s.baselineDiff, err = story.Baseline{RunScenarios: simulate, SkipExtraSeeds: s.options.InBrowser}.Compare(s.Scenario, changed)
		must(err)
	}
	return s.baselineDiff.Lines()
}

// quotedWordPattern matches a word in double or single quotes.
var quotedWordPattern = regexp.MustCompile(`^(?:"([^"]+)"|'([^']+)')$`)

// Unquote removes the double or single quotes around a file name. Any other text is returned as it is.
func Unquote(text string) string { return quotedWordPattern.ReplaceAllString(text, "$1$2") }

// SaveAs saves the session to a new file, or overwrites the file it was last saved to. The path may be in quotes, and an empty one means
// that last file. SaveAs returns the command that replays the session.
func (s *Session) SaveAs(path string) (replay string, err error) {
	path = cmp.Or(Unquote(path), s.savedAs, "session.yaml")
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		home, _ := os.UserHomeDir()
		path = filepath.Join(home, rest)
	}
	write := s.writeNewFile
	if path == s.savedAs {
		write = s.replaceFile
	} else if _, err := os.Lstat(path); err == nil {
		return "", fmt.Errorf("%s: file exists; choose a new name", path)
	}
	if err := s.saveUsing(path, write); err != nil {
		return "", err
	}
	s.savedAs = path
	return s.ReplayCommand(path), nil
}

// DescribePartialSave returns a phrase to follow the word "saved", which warns that notes after the current time are not saved, nor the later
// steps of a saved session that this one replays. It returns "" if there are none.
func (s *Session) DescribePartialSave() string {
	upToNow := " up to " + story.FormatClock(s.Now())
	switch {
	case s.Scenario.SavedByVersion != "" && len(s.Scenario.Steps) > 0 && !s.HasBegunLastStep():
		return upToNow + ", without the file's later steps and notes"
	case slices.ContainsFunc(s.Scenario.Notes, func(n scenario.Note) bool { return n.At > s.Now() }):
		return upToNow + ", without later notes"
	}
	return ""
}

// SaveOverwriting saves the session to path, overwriting any existing file.
func (s *Session) SaveOverwriting(path string) error {
	if err := s.saveUsing(path, s.replaceFile); err != nil {
		return err
	}
	s.overwrittenPath = path
	return nil
}

// HasOverwritten reports whether path is the file that SaveOverwriting has written last.
func (s *Session) HasOverwritten(path string) bool { return path == s.overwrittenPath }

// mayHoldSecrets reports whether the saved session includes requests of real clients, with any Secrets and tokens that they sent.
func (s *Session) mayHoldSecrets() bool {
	return s.clientActionCount > 0 || len(s.Scenario.ClientMessages) > 0
}

// replaceFile overwrites a saved session's file. If the session may contain secrets, only the owner can read the file.
func (s *Session) replaceFile(path string, text []byte) error {
	if s.mayHoldSecrets() {
		return files.ReplacePrivate(path, text)
	}
	return files.Replace(path, text)
}

// writeNewFile creates a file for a saved session. If the session may contain secrets, only the owner can read the file.
func (s *Session) writeNewFile(path string, text []byte) error {
	if s.mayHoldSecrets() {
		return files.WriteNewPrivate(path, text)
	}
	return files.WriteNew(path, text)
}

// saveUsing saves the session. If the recording of real clients is too large for a scenario file, it is written to a
// separate file in the same directory.
func (s *Session) saveUsing(path string, write func(path string, text []byte) error) (err error) {
	text := []byte(nil)
	recording := gateway.FormatRecording(s.ReceivedClientMessages())
	copiedFrom := s.dumpNames(path)
	if len(recording) < source.MaxFileBytes/2 {
		text = s.Save(copiedFrom...)
	} else {
		beside := strings.TrimSuffix(path, filepath.Ext(path)) + ".clients.jsonl"
		if err := write(beside, []byte(recording)); err != nil {
			return fmt.Errorf("%s: %s", beside, files.ErrorTextWithoutPath(err))
		}
		options := s.saveOptions(copiedFrom)
		options.ClientsFile = filepath.Base(beside)
		text, err = s.run.Save(options)
		must(err)
	}
	if err := write(path, text); err != nil {
		return fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
	}
	return nil
}

// InteractiveRun is one run of the scenario together with the user's actions in it. All times are relative to its
// start.
type InteractiveRun struct {
	run                    *runner.ScenarioRun
	start                  sim.Time      // the kernel time that counts as time zero
	Drill                  *Drill        // the drill state; nil if the run is not a drill
	Terminal               *shell.LiveIO // streams command output and supplies command input; if nil, use TakeOutput
	Actions                []Action      // the user's actions in the current branch, oldest first
	recorder               *story.Recorder
	commands               []*runner.InteractiveCommand // the commands that the actions have started
	commandsWithoutOutput  []*runner.InteractiveCommand // the commands whose output is discarded
	earlierPrompts         []earlierPrompt              // where each command was typed, oldest first
	lastCommandStart       time.Duration                // when the most recent command started
	clientActionCount      int                          // how many of the actions are messages from real clients
	clock                  time.Duration                // the current time; the last event may be earlier
	pendingOutput          bytes.Buffer                 // output of the last command that TakeOutput has not returned yet
	backgroundOutput       string                       // the last output line of an earlier command that is still running
	noticesPrintedAsErrors map[string]bool              // the notices, keyed by Notice.What, whose error a typed command has already printed
	takenNoticeCount       int                          // how many notices the kernel had at the last call of TakeNotices
	cachedReport           *story.RunRecord             // the cached result of Report
}

func (r *InteractiveRun) close() {
	if r != nil {
		r.run.Close()
	}
}

// canAdvanceTo reports whether the run can be advanced to the given time with exactly the actions in acts applied.
func (r *InteractiveRun) canAdvanceTo(acts []Action, to time.Duration) bool {
	if r == nil || len(r.Actions) > len(acts) || !slices.Equal(r.Actions, acts[:len(r.Actions)]) {
		return false
	}
	if len(r.Actions) < len(acts) {
		to = min(to, acts[len(r.Actions)].At)
	}
	return r.Now() <= to
}

// Now returns the run's current virtual time.
func (r *InteractiveRun) Now() time.Duration {
	return max(r.drillPhaseStartTime()+r.run.Now(), r.clock)
}

// Advance runs the simulation up to the given time. It calls shouldStop before each event and returns early if that is
// true.
func (r *InteractiveRun) Advance(to time.Duration, shouldStop func() bool) {
	for {
		r.advanceDrillPhase()
		at, more := r.run.NextEventTime()
		if end, ends := r.run.End(); ends && (!more || end < at) { // treat the end of a drill phase as the next event
			at, more = end, true
		}
		switch {
		case more && at <= r.run.Kernel.Now().Sub(r.run.Start): // never stop between events of the same instant
		case !more || r.drillPhaseStartTime()+at > to:
			r.clock = max(r.clock, to)
			return
		case shouldStop():
			return
		}
		must(r.run.Step())
	}
}

// NextEvent advances to the next trace event of any kind and returns it as one line, or "" if nothing happens for a
// minute.
func (r *InteractiveRun) NextEvent() string {
	trace := r.run.Kernel.Trace()
	known := trace.Len()
	r.Advance(r.Now()+time.Minute, func() bool { return trace.Len() > known })
	if trace.Len() <= known {
		return ""
	}
	e := trace.Event(sim.EventID(known + 1))
	what := strings.Join(strings.Fields(e.Machine+" "+e.Component+" "+e.Reason+" "+e.Object), " ")
	return printable.EscapeLine(strings.TrimSuffix(what+": "+e.Message, ": "))
}

// CompileCondition compiles a "wait until" condition. The returned function reports whether the condition currently
// holds.
func (r *InteractiveRun) CompileCondition(condition string) (func() bool, error) {
	if r.Drill.HidesRootCauses() {
		if err := r.run.ValidateDrillCondition(condition); err != nil {
			return nil, err
		}
	}
	return r.run.CompileCondition(condition)
}

// ScenarioStepsActive reports whether the scenario's remaining steps still run.
func (r *InteractiveRun) ScenarioStepsActive() bool { return r.run.RunsRemainingSteps() }

// Why explains what happened to an object up to the given time. If verbose is set, it lists every event in the chain of
// causes.
func (r *InteractiveRun) Why(object string, at time.Duration, verbose bool, style story.Style) (string, error) {
	run := r.Report().TruncatedAt(at)
	run.Trace = r.run.Kernel.Trace().Events()
	a, err := run.Explain(object, at, verbose)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	a.Write(&out, run, style)
	return out.String(), nil
}

// WhySequence is like Why, but draws the messages behind the event as a sequence diagram.
func (s *Session) WhySequence(object string, at time.Duration, verbose bool, style story.Style) (string, error) {
	if s.Drill.HidesRootCauses() {
		return "", errors.New("a drill hides its causes until it is graded")
	}
	run := s.RecordedReport().TruncatedAt(at)
	run.Trace = s.run.Kernel.Trace().Events()
	a, err := run.Explain(object, at, verbose)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	sequence.Write(&out, run, a, verbose, style)
	return out.String(), nil
}

// Report describes the run so far.
func (r *InteractiveRun) Report() *story.RunRecord {
	if r.cachedReport == nil || r.cachedReport.Duration != r.Now() {
		r.cachedReport = story.NewRunRecord(r.run, r.resultSoFar(), r.recorder)
		r.cachedReport.Start, r.cachedReport.Paused = r.start, true
		if r.Drill != nil {
			r.Drill.redactSetupEvents(r.cachedReport)
		}
		r.cachedReport.Sanitize()
	}
	return r.cachedReport
}

// setTimelineNotes replaces the notes in the run's timeline.
func (r *InteractiveRun) setTimelineNotes(all []scenario.Note) {
	r.run.Scenario.Notes, r.cachedReport = all, nil
}

// UpcomingSteps returns the scenario's steps that have yet to run.
func (r *InteractiveRun) UpcomingSteps() []scenario.Step {
	if r.Drill != nil { // a drill's steps after "done" are hidden
		return nil
	}
	return r.run.UpcomingSteps()
}

// SuspendedSteps returns the steps that will not run because the user typed a command.
func (r *InteractiveRun) SuspendedSteps() []scenario.Step { return r.run.SkippedSteps() }

func (r *InteractiveRun) saveOptions(copiedFrom []string) runner.SaveOptions {
	return runner.SaveOptions{SavedBy: version.WithProgramName(), Until: r.Now(), CopiedFrom: copiedFrom}
}

// Save returns a scenario file that replays the run or, for a drill, the drill's session file.
func (r *InteractiveRun) Save(copiedFrom ...string) []byte {
	save := func() ([]byte, error) { return r.run.Save(r.saveOptions(copiedFrom)) }
	if r.Drill != nil {
		typed := r.Drill.Attempt.Transcript()
		typed.SavedBy = version.WithProgramName()
		save = typed.Save
	}
	text, err := save()
	must(err)
	return text
}
