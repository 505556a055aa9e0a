package engine

import (
	"fmt"

	"ksim/internal/report/debrief"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/exam"
	"ksim/internal/teach/incident"
	"ksim/internal/ui/cli"
)

// mockExamSlots returns the mock exam and its incidents for a seed. To save time, each is drawn only when it is needed.
func mockExamSlots(seed uint64) (*cli.ExamFile, []exam.Slot, error) {
	file, err := cli.LoadMockExam()
	if err != nil {
		return nil, nil, err
	}
	library, err := incident.Builtin()
	if err != nil {
		return nil, nil, err
	}
	slots, err := file.ChooseSlots(seed, exam.Catalog{Library: library})
	return file, slots, err
}

// incidentName returns the name of the drill's incident.
func (d *MockExamDrill) incidentName() (string, error) {
	_, slots, err := mockExamSlots(d.Seed)
	if err != nil {
		return "", err
	}
	if d.Index < 0 || d.Index >= len(slots) {
		return "", fmt.Errorf("the mock exam has no incident %d; it has %d", d.Index+1, len(slots))
	}
	return slots[d.Index].Drill, nil
}

// gradeMockExam replays the sessions of a mock exam, and sends its result.
func (e *engine) gradeMockExam(attempt *MockExamAttempt) error {
	file, slots, err := mockExamSlots(attempt.Seed)
	if err != nil {
		return err
	}
	if len(attempt.Sessions) != len(slots) {
		return fmt.Errorf("this attempt has %d incidents, but the mock exam has %d", len(attempt.Sessions), len(slots))
	}
	whole := &drill.Exam{Name: file.Name, Pass: file.Pass, Seed: attempt.Seed}
	var results []*drill.Result
	var reviewed []MockExamDrillResult
	for i, slot := range slots {
		e.reply(Reply{Status: fmt.Sprintf("Examining incident %d of %d…", i+1, len(slots))})
		in, err := (&cli.LoadOptions{}).LoadOne(slot.Drill)
		if err != nil {
			return err
		}
		d, err := replaySession(in.Scenario, attempt.Sessions[i])
		if err != nil {
			return fmt.Errorf("incident %d: %w", i+1, err)
		}
		html, err := d.HTML()
		if err != nil {
			return err
		}
		whole.Drills = append(whole.Drills, drill.ExamDrill{Label: slot.Drill, Points: slot.Points, Scenario: in.Scenario})
		results = append(results, d.Result)
		reviewed = append(reviewed, MockExamDrillResult{Name: slot.Drill, Max: slot.Points, Debrief: html})
	}
	result := whole.Result(results)
	for i, entry := range result.Grade {
		reviewed[i].Score = entry.Got
	}
	e.reply(Reply{MockExamResult: &MockExamResult{Score: result.Score, Max: result.Max, Passed: result.Passed, Drills: reviewed}})
	return nil
}

// replaySession grades a saved session and returns its debrief. sessionText is empty for an incident that was never opened.
func replaySession(s *scenario.Scenario, sessionText string) (*debrief.Debrief, error) {
	typed, err := drill.ReadSession("the saved session", []byte(sessionText))
	if err != nil {
		return nil, err
	}
	return debrief.Replay(s, typed, drill.Options{})
}
