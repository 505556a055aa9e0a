package engine

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/debrief"
	"ksim/internal/report/printable"
	"ksim/internal/report/stage"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/incident"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/prompt"
)

// browserSession is a session that the page shows.
type browserSession struct {
	*engine
	session  *session.Session
	streams  *cli.Streams
	isInExam bool
	mockExam *MockExamDrill // nil outside of the mock exam
	history  []string       // the commands of this session and of earlier ones, oldest first

	typeahead       []string // keys that have arrived, but have not been read yet
	pendingCommands []string // commands sent by the page that have not been typed at the prompt yet

	sentLink              string // the link of the last State that was sent
	journalSentAfterState bool   // a Journal reply was sent after the last State
	sceneIsStale          bool   // the session has changed since the last scene was sent
}

// runSession opens a session, and shows it until it ends or the page opens another.
func (e *engine) runSession(r *OpenRequest) error {
	if r.MockExam != nil && r.Link == "" {
		name, err := r.MockExam.incidentName()
		if err != nil {
			return err
		}
		r.Link = name
	}
	if incident.IsIncidentName(r.Link) {
		e.reply(Reply{Status: "Drawing the incident, and testing that it can be solved. This can take half a minute."})
	}
	s, err := openSession(r)
	if err != nil {
		return err
	}
	defer s.Close()
	screen := &printable.Writer{Destination: e}
	streams := &cli.Streams{Out: screen, Err: screen, InIsTerminal: true, OutIsTerminal: true, ErrIsTerminal: true,
		Width: e.size.Columns, Getenv: func(string) string { return "" }}
	p := &browserSession{engine: e, session: s, streams: streams, isInExam: r.Exam != "", mockExam: r.MockExam, history: r.History}
	e.view = ViewPrompt
	p.greet(r)
	s.KeepJournal(p.sendJournal)
	for !e.sessionIsOver() && !s.PromptClosed() {
		if e.view == ViewCockpit {
			p.runCockpit()
		} else {
			p.runPrompt()
		}
	}
	if e.sessionIsOver() {
		return nil
	}
	if s.Drill != nil {
		if err := p.finishDrill(r); err != nil {
			return err
		}
	}
	p.sendState()
	p.sendScene()
	e.reply(Reply{Ended: true})
	return nil
}

// openSession stores the files of a request, and runs its scenario up to the moment in its link.
func openSession(r *OpenRequest) (*session.Session, error) {
	for _, name := range slices.Sorted(maps.Keys(r.Files)) {
		if err := os.WriteFile(name, []byte(r.Files[name]), 0o644); err != nil {
			return nil, err
		}
	}
	link, err := session.ParseLink(r.Link)
	if err != nil {
		return nil, err
	}
	options := cli.SessionOptions{
		Student:    r.Student,
		Exam:       r.Exam,
		WatchOnly:  !r.Drill && !link.HasTime && len(link.Actions) == 0,
		RecordRuns: !r.Drill, // Do not record a drill live: it is animated only once, from a later replay.
	}
	return options.OpenScenarioAtTime(r.Link)
}

// greet prints what a user needs to know before the first prompt.
func (b *browserSession) greet(r *OpenRequest) {
	fmt.Fprint(b, clearScreen+eraseScrollback)
	s := b.session
	b.streams.WarnAboutOmittedObjects(s.Scenario)
	b.streams.WarnAboutScenario(s.Scenario)
	if s.Drill == nil {
		b.streams.PrintNote("Time passes only while a command runs.\nType help for what to try first.")
	} else {
		if !r.Drill {
			story.WriteDrillTask(b.streams.Out, s.Report(), s.Drill.Attempt.Task, b.streams.Style("auto"))
		}
		if problem := s.Drill.InitialStateProblem; problem != "" {
			b.streams.PrintNote("warning: this drill does not start as it should: %s", problem)
		}
		b.streams.PrintNote("Time passes only while a command runs.\nAlso: %s.", s.Drill.Attempt.BuiltinCommandList())
	}
	if len(s.Actions) > 0 {
		b.streams.PrintNote("Typed so far:")
	}
	for _, action := range s.Actions {
		text := story.FirstLine(action.String())
		if action.InterruptAfter != nil {
			text += "  (interrupted)"
		}
		b.streams.PrintNote("  %s %s", scenario.FormatScenarioTime(action.At), text)
	}
	if len(s.Actions) > 0 && !s.PromptClosed() && r.MockExam == nil {
		button := "Reset"
		if r.Drill {
			button = "Start again"
		}
		b.streams.PrintNote("The session resumes here. To start afresh, click %s.", button)
	}
}

// runPrompt shows the prompt until it closes or the page requests another view or session.
func (b *browserSession) runPrompt() {
	b.reply(Reply{View: ViewPrompt})
	s := b.session
	// A link or the cockpit can leave a command running, for which the prompt would wait forever.
	if s.IsCommandRunning() {
		b.streams.PrintNote("interrupted: %s", story.FirstLine(s.Interrupt()))
	}
	s.TakeOutput() // Discard the output of earlier commands, which the prompt would otherwise print after the next one.
	(&prompt.Prompt{Streams: b.streams, Session: s}).RunOn(b)
	s.Terminal = nil
	if s.Drill == nil && s.Shell().Closed() {
		s.Undo()
		b.streams.PrintNote("This is the outermost shell, so it stays open.")
	}
}

// finishDrill saves what was typed, and grades the drill unless it is sealed or belongs to the mock exam.
func (b *browserSession) finishDrill(r *OpenRequest) error {
	s := b.session
	b.sendState() // Save the learner's work first, in case the page is closed during the examination.
	prompt.NoteIfTimeIsUsedUp(b.streams, s)
	if b.mockExam != nil {
		b.streams.PrintNote("This incident is done. You see your points at the end of the exam.")
		return nil
	}
	s.SaveDrill()
	if s.Scenario.IsHiddenFromLearner() {
		b.streams.PrintNote("%s", s.SubmissionInstructions())
		return nil
	}
	b.streams.PrintNote("The cluster is being examined.")
	b.flush()
	s.FinishDrill()
	if r.Drill {
		fmt.Fprint(b.streams.Out, "\nThe debrief is below the terminal.\n")
		s.PrintDrillVerdict(b.streams.Out, b.streams.Style("auto"))
	} else { // The page has no place for a debrief.
		s.PrintDrillResult(b.streams.Out, b.streams.Style("auto"))
	}
	grade, err := newGrade(s.Drill.Debrief())
	if err != nil {
		return err
	}
	b.reply(Reply{Grade: grade})
	b.sceneIsStale = true
	return nil
}

func newGrade(d *debrief.Debrief) (*Grade, error) {
	html, err := d.HTML()
	return &Grade{Score: d.Result.Score, Max: d.Result.Max, Passed: d.Result.Passed, Debrief: html}, err
}

// sendState sends the state of the session if it has changed.
func (b *browserSession) sendState() { b.sendStateWithLink(b.session.ShareLink(b.session.Now())) }

func (b *browserSession) sendStateWithLink(link string) {
	switch {
	case link != b.sentLink:
		b.sentLink = link
		b.sceneIsStale = true
		b.reply(Reply{State: b.state(link)})
	case b.journalSentAfterState: // The page's stored journal has commands that were undone since, so replace it.
		b.reply(Reply{Journal: b.state(link)})
	}
	b.journalSentAfterState = false
}

// sendJournal sends the page a checkpoint to store while a command is running or the cockpit is shown, when no State is sent.
func (b *browserSession) sendJournal() {
	if b.session.IsCommandRunning() || b.view == ViewCockpit {
		b.journalSentAfterState = true
		b.reply(Reply{Journal: b.state(b.session.ResumeLink())})
	}
}

// state returns the session's State. link is the link that reopens the session.
func (b *browserSession) state(link string) *State {
	s := b.session
	d := s.Drill
	if d == nil {
		return &State{Link: link}
	}
	used := s.Now()
	if d.Ended {
		used = d.PromptClosedAt
	}
	typed := s.DrillProgress()
	typed.Unfinished = nil // Drop the data for resuming the session: the web page resumes from State.Link instead.
	text, err := typed.Save()
	if err != nil {
		panic(err) // Every session can be written as YAML.
	}
	return &State{Link: link, MockExam: b.mockExam, Drill: &DrillState{
		Task:     d.Attempt.Task,
		TimeLeft: scenario.FormatScenarioTime(max(d.Attempt.TimeLimit()-used.Truncate(time.Second), 0)),
		Hints:    d.Attempt.GivenHints(),
		Session:  string(text),
		Empty:    typed.IsEmpty(),
		Done:     s.PromptClosed(),
	}}
}

// sendScene sends the animation scene of the run so far, if it has changed. It sends nothing in an exam, or while a drill hides its root
// causes.
func (b *browserSession) sendScene() {
	if !b.sceneIsStale || b.isInExam || b.session.Drill.HidesRootCauses() {
		return
	}
	// An incident's grading steps are named after the desired state, and the animation would present those names as facts.
	if b.session.Drill != nil && incident.IsIncidentName(b.session.Scenario.Name) {
		return
	}
	b.sceneIsStale = false
	b.flush() // Send the pending output first, so that the prompt appears without waiting for the animation to be built.
	run := b.session.RecordedReport()
	// Unlike pages.NewScene, this also gives a scene before any time has passed.
	b.reply(Reply{Scene: stage.NewScene(run.Recording, steps.Derive(run))})
}

// handlePromptRequest handles a request that arrives while the prompt is shown. It queues input for whoever reads next.
func (b *browserSession) handlePromptRequest(r Request) {
	switch {
	case r.Keys != "":
		b.typeahead = append(b.typeahead, splitKeys(r.Keys)...)
	case r.Command != "":
		b.pendingCommands = append(b.pendingCommands, r.Command)
	case r.ToggleMachinePower != "":
		b.pendingCommands = append(b.pendingCommands, b.session.TogglePowerCommand(r.ToggleMachinePower))
	default:
		b.handle(r)
		b.streams.Width = b.size.Columns
	}
}

// Edit implements prompt.Terminal.
func (b *browserSession) Edit(program, name, text string) (string, error) {
	b.reply(Reply{Edit: &EditRequest{Program: cmp.Or(program, "vi"), Name: name, Text: text}})
	for !b.sessionIsOver() {
		request := b.receive()
		if request.EditedText != nil {
			return *request.EditedText, nil
		}
		b.handlePromptRequest(request)
	}
	return "", errors.New("the editor was not closed")
}
