package interactive

import (
	"cmp"
	"fmt"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// examAttempt is one student's attempt at an exam.
type examAttempt struct {
	*cli.Exam
	began   time.Time
	saved   *drill.SavedSession // the commands entered so far
	file    string              // the file that the commands are saved in; empty before the first save
	notes   string              // explains why the file is not in the current folder, if it is not
	results []*drill.Result     // one result per drill; nil if the drill was not started or the exam is sealed
}

// runExam runs an exam, drill by drill. The commands come from the terminal, a file or standard input.
func (o *Drill) runExam(s *cli.Streams, exam *cli.Exam) error {
	if exam.Sealed() && o.Session != "" {
		return fmt.Errorf("--session: %s is sealed for learners; replay the session with the teacher's file", exam.Name)
	}
	from, err := o.readSession(s, o.Session, cli.Input{Scenario: exam.AsScenario()})
	if err != nil {
		return err
	}
	seed := exam.Seed(from, drill.Options{Seed: o.Seed, Student: o.Student})
	o.Seed = &seed
	at := &examAttempt{Exam: exam, began: time.Now(), results: make([]*drill.Result, len(exam.Drills)),
		saved: &drill.SavedSession{Drill: exam.Name, Seed: &seed, Student: o.Student, SavedBy: session.SavedBy()}}
	shown := o.dialogStreams(s)
	for i := range exam.Drills {
		var typed *drill.SavedSession
		if from != nil {
			typed = exam.SessionFor(from, i)
			if typed == nil {
				continue
			}
		}
		fmt.Fprintf(shown.Out, "Drill %d of %d, worth %d points.%s\n\n", i+1, len(exam.Drills), exam.Drills[i].Points,
			at.timeLeftText())
		if err := at.runDrill(i, o, s, shown, typed); err != nil {
			return err
		}
	}
	if exam.Sealed() {
		fmt.Fprintln(shown.Out, session.HandInMessage(at.file, at.notes))
		return nil
	}
	result := exam.Result(seed, o.Student, at.results)
	at.printResult(shown, result)
	if o.Output == "json" {
		if err := cli.WriteJSON(s.Out, result); err != nil {
			return err
		}
	}
	if !result.Passed {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

// runDrill runs drill i of the exam.
func (at *examAttempt) runDrill(i int, o *Drill, s, shown *cli.Streams, typed *drill.SavedSession) error {
	f, release, err := o.runPrompt(s, shown, at.Inputs[i], typed)
	if err != nil {
		return err
	}
	defer f.Close()
	done := f.Drill.Played.Transcript()
	done.Seed, done.Student = nil, "" // these are stored once, for the whole exam
	at.saved.Drills = append(at.saved.Drills, *done)
	at.saved.Minutes = int(time.Since(at.began).Minutes())
	if o.Session == "" {
		if err := at.save(); err != nil {
			return err
		}
	}
	release()
	if !at.Sealed() {
		f.FinishDrill()
		at.results[i] = f.Drill.Result
	}
	fmt.Fprintln(shown.Out)
	return nil
}

// timeLeftText describes the remaining time, or returns "" if the exam has no time limit.
func (at *examAttempt) timeLeftText() string {
	left := at.Minutes - int(time.Since(at.began).Minutes())
	switch {
	case at.Minutes == 0:
		return ""
	case len(at.saved.Drills) == 0:
		return fmt.Sprintf(" You have %d minutes for the exam.", at.Minutes)
	case left <= 0:
		return fmt.Sprintf(" The %d minutes of the exam are over. You can go on, and your teacher will see it.", at.Minutes)
	}
	return fmt.Sprintf(" %d of %d minutes are left.", left, at.Minutes)
}

// save saves the commands so far, so that they survive a crash during the next drill.
func (at *examAttempt) save() error {
	text, err := at.saved.Save()
	if err != nil {
		return err
	}
	if at.file == "" || files.Replace(at.file, text) != nil {
		at.file, at.notes = session.SaveNewFile(cmp.Or(at.saved.Student, at.Name+"-session"), text)
	}
	return nil
}

// printResult prints the points for each drill and the checks that failed.
func (at *examAttempt) printResult(s *cli.Streams, result *drill.Result) {
	rows := [][]string{{"DRILL", "POINTS", "WHAT DID NOT HOLD"}}
	for _, e := range result.Grade {
		rows = append(rows, []string{e.Name, fmt.Sprintf("%d/%d", e.Got, e.Points), printable.Line(e.Saw)})
	}
	layout.Page{Writer: s.Out, Width: s.Style("never").Width}.Table(rows)
	verdict := "Not passed"
	if result.Passed {
		verdict = "Passed"
	}
	fmt.Fprintf(s.Out, "\n%s: %d of %d points.\n", verdict, result.Score, result.Max)
	if at.file != "" {
		fmt.Fprintf(s.Out, "What you typed is in %s.\n", printable.ShellQuote(at.file))
	}
}
