package interactive

import (
	"fmt"
	"slices"
	"time"

	"ksim/internal/host/version"
	"ksim/internal/live/session"
	"ksim/internal/report/debrief"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/prompt"
)

// examAttempt is one student's attempt at an exam.
type examAttempt struct {
	*cli.Exam
	options                     *DrillOptions
	streams, interactiveStreams *cli.Streams
	script                      *drill.SavedSession // the commands to run; nil if they come from the terminal

	startedAt time.Time
	file      *session.DrillFile
	sessions  []drill.SavedSession // what was typed in each drill that has any input
	results   []*drill.Result      // one result per drill; nil if the drill was not started or the exam is sealed

	isMock   bool
	debriefs []*debrief.Debrief // one debrief per drill, filled in only for a mock exam; nil if the drill was not started
}

// runExam runs an exam, drill by drill. The commands come from the terminal, a file or standard input.
func (o *DrillOptions) runExam(s *cli.Streams, file *cli.ExamFile) error {
	exam, script, err := o.openExam(s, file)
	if err != nil {
		return err
	}
	o.Student = exam.Student
	o.Exam = exam.Name
	at := &examAttempt{Exam: exam, options: o, streams: s, interactiveStreams: o.interactiveStreams(s), script: script,
		startedAt: time.Now(), file: session.NewDrillFile(exam.Name, exam.Student, exam.Seed), results: make([]*drill.Result, len(exam.Drills)),
		isMock: file.IsMock, debriefs: make([]*debrief.Debrief, len(exam.Drills))}
	defer at.file.Close()
	// Save a mock exam even before its first command: each has different incidents, and only the file records its seed and start time.
	at.file.KeepEmpty = at.isMock && script == nil
	if script == nil {
		err = at.runAtTerminal()
	} else {
		err = at.runScript()
	}
	if err != nil {
		return err
	}
	if exam.IsLearnerCopy() {
		fmt.Fprintln(at.interactiveStreams.Out, at.file.SubmissionInstructions())
		o.noteMissingGrade(s)
		return nil
	}
	result := exam.Result(at.results)
	if at.isMock {
		at.printDebriefs()
	}
	at.printResult(result)
	if o.Output == "json" {
		if err := cli.WriteJSON(s.Out, result); err != nil {
			return err
		}
	}
	if !result.Passed {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return o.CheckNotices(result.Unmodeled)
}

// openExam draws the student's exam, and reads the commands unless they come from the terminal.
func (o *DrillOptions) openExam(s *cli.Streams, file *cli.ExamFile) (*cli.Exam, *drill.SavedSession, error) {
	if file.IsLearnerCopy() && o.ReplayFile != "" {
		return nil, nil, fmt.Errorf("--session: %s is sealed for learners; replay the session with the teacher's file", file.Name)
	}
	hasSeedFlag := o.Seed != nil
	script, err := o.readSession(s, o.ReplayFile, cli.ScenarioInput{Scenario: file.AsScenario()})
	if err != nil {
		return nil, nil, err
	}
	if !hasSeedFlag && o.Seed != nil && !file.AcceptsSeed(*o.Seed, o.Student) {
		s.PrintNote("warning: the session's seed %d is not that of a copy for its student, so it is ignored, as in ksim grade; "+
			"--seed %[1]d replays it as recorded", *o.Seed)
		o.Seed = nil
	}
	if file.IsMock && o.Seed == nil && o.Student == "" {
		seed := o.mockExamSeed(s)
		o.Seed = &seed
		s.PrintNote("Drawing the incidents. You see your points and the debriefs after the last one.\n")
	}
	exam, err := file.Open(o.Student, o.Seed)
	if err != nil {
		return nil, nil, err
	}
	if script != nil {
		for _, mismatch := range exam.SessionMismatches(script) {
			s.PrintNote("warning: the session %s", printable.EscapeLine(mismatch))
		}
	}
	return exam, script, nil
}

// openDrill runs drill i up to its prompt. typed is the script that will run there, or nil.
func (at *examAttempt) openDrill(i int, typed *drill.SavedSession) (*session.Session, error) {
	seed := at.SeedOf(i)
	at.options.Seed = &seed
	return at.options.openDrill(at.DrillInputs[i], typed)
}

// runScript runs the drills for which the script has commands, and saves them unless they come from a file.
func (at *examAttempt) runScript() error {
	for i := range at.Drills {
		if typed := at.SessionFor(at.script, i); typed != nil {
			if err := at.runDrillFromScript(i, typed); err != nil {
				return err
			}
		}
	}
	if at.options.ReplayFile == "" {
		at.saveAndReport(true)
	}
	return nil
}

func (at *examAttempt) runDrillFromScript(i int, typed *drill.SavedSession) error {
	at.printHeading(i)
	f, err := at.openDrill(i, typed)
	if err != nil {
		return err
	}
	defer f.Close()
	defer saveOnPanic(at.streams, f)
	printTask(at.interactiveStreams, f)
	runScript(at.interactiveStreams, f, typed)
	at.record(f)
	at.grade(i, f)
	fmt.Fprintln(at.interactiveStreams.Out)
	return nil
}

// runAtTerminal resumes or begins the exam, and prompts for each drill that is not finished.
func (at *examAttempt) runAtTerminal() error {
	if err := at.resume(); err != nil {
		return err
	}
	if at.file.Path == "" {
		at.saveAndReport(false) // Save the start time now, so that the exam clock runs even if the student types nothing.
	}
	for i := range at.Drills {
		if err := at.runDrillAtTerminal(i); err != nil {
			return err
		}
	}
	return nil
}

// resume restores the commands and the elapsed time of the student's unfinished attempt, if there is one.
func (at *examAttempt) resume() error {
	howToStartAfresh := freshHint
	if at.isMock { // The mock exam may have been started by ksim learn, which has no --fresh flag.
		howToStartAfresh = fmt.Sprintf("To start afresh: ksim drill %s --fresh", at.Name)
	}
	found, err := findUnfinishedSession(at.streams, at.file, at.options.StartNewAttempt, howToStartAfresh)
	if err != nil || found.Session == nil {
		return err
	}
	saved := found.Session
	at.sessions = slices.Clone(saved.Drills)
	// The elapsed time recorded in the file still counts if the computer's clock has been set back.
	at.startedAt = at.startedAt.Add(-time.Duration(saved.ExamDurationMinutes) * time.Minute)
	if began := time.Unix(saved.Unfinished.Began, 0); saved.Unfinished.Began > 0 && began.Before(at.startedAt) {
		at.startedAt = began
	}
	at.streams.PrintNote("Resuming the exam from %s. %s\n", printable.ShellQuote(found.From), howToStartAfresh)
	for _, part := range at.sessions {
		if !slices.ContainsFunc(at.Drills, func(d drill.ExamDrill) bool { return d.Scenario.Name == part.Drill }) {
			at.streams.PrintNote("warning: the exam has changed since then, and no longer has %s. What you typed there stays in the file, "+
				"but is not replayed.\n", printable.EscapeLine(part.Drill))
		}
	}
	return nil
}

// runDrillAtTerminal replays the commands saved for drill i, and then prompts for more unless they have finished the drill.
func (at *examAttempt) runDrillAtTerminal(i int) error {
	f, err := at.openDrill(i, nil)
	if err != nil {
		return err
	}
	defer f.Close()
	drillChanged := false
	if saved := at.indexOfSession(f); saved >= 0 {
		drillChanged = f.ResumeDrill(&at.sessions[saved])
	}
	isLast := i == len(at.Drills)-1
	if f.PromptClosed() {
		fmt.Fprintf(at.interactiveStreams.Out, "Drill %d of %d is done.\n", i+1, len(at.Drills))
		if isLast { // The drill has changed, so that the replayed commands now end it. Save the exam as finished.
			at.record(f)
			at.saveAndReport(true)
		}
	} else {
		at.printHeading(i)
		printTask(at.interactiveStreams, f)
		f.KeepJournal(func() {
			at.record(f)
			at.file.AfterUndo = f.HasJustUndone()
			f.AddMessage(at.save(isLast && f.PromptClosed()))
		})
		p := &prompt.Prompt{Streams: at.interactiveStreams, Session: f, ExamClock: at.clockText}
		if err := runAtTerminal(p, drillChanged); err != nil {
			return err
		}
		prompt.NoteIfTimeIsUsedUp(at.interactiveStreams, f)
	}
	at.grade(i, f)
	fmt.Fprintln(at.interactiveStreams.Out)
	return nil
}

// indexOfSession returns where at.sessions has the session of a drill, or -1.
func (at *examAttempt) indexOfSession(f *session.Session) int {
	return slices.IndexFunc(at.sessions, func(saved drill.SavedSession) bool { return saved.Drill == f.Scenario.Name })
}

// record notes what has been typed in a drill so far.
func (at *examAttempt) record(f *session.Session) {
	typed := f.DrillProgress()
	// Clear the fields that are stored once for the whole exam.
	typed.Seed = nil
	typed.Student = ""
	typed.SavedBy = ""
	if i := at.indexOfSession(f); i >= 0 {
		at.sessions[i] = *typed
	} else {
		at.sessions = append(at.sessions, *typed)
	}
}

// save writes the exam's file. It returns a warning for the student, for example that the write has failed, or "".
func (at *examAttempt) save(isFinished bool) (message string) {
	whole := &drill.SavedSession{Drill: at.Name, Seed: &at.Seed, Student: at.options.Student, SavedBy: version.WithProgramName(),
		ExamDurationMinutes: at.usedMinutes(), Drills: slices.Clone(at.sessions)}
	if !isFinished {
		whole.Unfinished = &drill.Progress{Began: at.startedAt.Unix()}
	}
	return at.file.Write(whole)
}

func (at *examAttempt) saveAndReport(isFinished bool) {
	if message := at.save(isFinished); message != "" {
		at.streams.PrintNote("%s", message)
	}
}

// grade grades drill i, unless the exam is sealed.
func (at *examAttempt) grade(i int, f *session.Session) {
	if !at.IsLearnerCopy() {
		f.FinishDrill()
		at.results[i] = f.Drill.Result
	}
	if at.isMock {
		at.debriefs[i] = f.Drill.Debrief()
	}
}

// usedMinutes returns the wall-clock time since the exam began, including any time in which ksim did not run.
func (at *examAttempt) usedMinutes() int { return int(time.Since(at.startedAt).Minutes()) }

func (at *examAttempt) printHeading(i int) {
	fmt.Fprintf(at.interactiveStreams.Out, "Drill %d of %d, worth %d points.%s\n\n", i+1, len(at.Drills), at.Drills[i].Points, at.timeLeftText())
}

// clockText returns the line of "status" about the exam's real time, or "" if the exam has no time limit.
func (at *examAttempt) clockText() string {
	if at.Minutes == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d minutes left for the whole exam, in real time\n", max(at.Minutes-at.usedMinutes(), 0), at.Minutes)
}

// timeLeftText describes the remaining time, or returns "" if the exam has no time limit.
func (at *examAttempt) timeLeftText() string {
	left := at.Minutes - at.usedMinutes()
	switch {
	case at.Minutes == 0:
		return ""
	case len(at.sessions) == 0 && left == at.Minutes:
		return fmt.Sprintf(" You have %d minutes for the exam.", at.Minutes)
	case left <= 0 && at.isMock:
		return fmt.Sprintf(" The %d minutes of the exam are over. You can go on for practice.", at.Minutes)
	case left <= 0:
		return fmt.Sprintf(" The %d minutes of the exam are over. You can go on, and your teacher will see it.", at.Minutes)
	}
	return fmt.Sprintf(" %d of %d minutes are left.", left, at.Minutes)
}

// printResult prints the points for each drill and the checks that failed.
func (at *examAttempt) printResult(result *drill.Result) {
	s := at.interactiveStreams
	rows := [][]string{{"DRILL", "POINTS", "WHAT DID NOT HOLD"}}
	for _, e := range result.Grade {
		rows = append(rows, []string{e.Name, fmt.Sprintf("%d/%d", e.Got, e.Points), printable.EscapeLine(e.Saw)})
	}
	layout.Page{Writer: s.Out, Width: s.Style("never").Width}.Table(rows)
	for _, failure := range result.SetupFailures {
		fmt.Fprintf(s.Out, "The setup failed, so the grade needs a review: %s\n", printable.EscapeLine(failure))
	}
	for _, notice := range result.Unmodeled {
		fmt.Fprintf(s.Out, "Not modelled, so the grade needs a review: %s\n", printable.EscapeLine(notice.String()))
	}
	verdict := "Not passed"
	if result.Passed {
		verdict = "Passed"
	}
	fmt.Fprintf(s.Out, "\n%s: %d of %d points.\n", verdict, result.Score, result.Max)
	if at.file.Path != "" && at.file.EarlierPath == "" {
		fmt.Fprintf(s.Out, "What you typed is in %s.\n", printable.ShellQuote(at.file.Path))
	}
}
