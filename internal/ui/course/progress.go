package course

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/scenario"
	"ksim/internal/teach/exam"
	"ksim/internal/ui/cli"
)

// progress is the state that ksim learn keeps between runs in a small JSON file. Problems with the file are reported as
// notes and never stop the course.
type progress struct {
	path     string
	today    time.Time
	chapters []scenario.Chapter
	// Scenarios holds the completed scenarios, keyed by name, or by path for files.
	Scenarios       map[string]scenarioCompletion `json:"scenarios"`
	MissedQuestions []missedQuestion              `json:"missed"`
}

type scenarioCompletion struct {
	DrillDone bool `json:"drill,omitempty"` // the scenario's drill is also completed
}

// missedQuestion is a question that was answered incorrectly. It is asked again after a day, and each correct answer
// triples that interval.
type missedQuestion struct {
	Scenario           string `json:"scenario"`
	QuestionText       string `json:"ask"`
	Due                string `json:"due"` // review date, such as 2026-12-24
	ReviewIntervalDays int    `json:"days"`
}

// lesson is one unit of the course: the questions of a scenario, or its drill.
type lesson struct {
	scenario, chapter string
	scenarioArg       string // the argument that opens the scenario, if it is more than the name
	isDrill           bool
	reviewQuestions   []string // the questions to review; nil to ask all
}

// isMockExam reports whether the lesson is the mock exam, which runs at a prompt instead of in the terminal UI.
func (l *lesson) isMockExam() bool { return l != nil && l.scenario == exam.MockName }

// chaptersWithMockExam returns the chapters of the course, with the mock exam after those of the guide.
func chaptersWithMockExam() []scenario.Chapter {
	mockExam := scenario.Chapter{Title: "Mock exam", Drills: []string{exam.MockName}}
	return slices.Insert(scenario.CourseChapters(), len(scenario.GuideChapters()), mockExam)
}

func readProgress(s *cli.Streams) *progress {
	p := &progress{today: time.Now(), chapters: chaptersWithMockExam(), Scenarios: map[string]scenarioCompletion{}}
	home, err := os.UserHomeDir()
	dir := filepath.Join(home, ".local", "state")
	if given := s.Getenv("XDG_STATE_HOME"); filepath.IsAbs(given) { // the XDG specification says to ignore relative paths
		dir, err = given, nil
	}
	if err == nil {
		p.path = filepath.Join(dir, "ksim", "learn.json")
		var data []byte
		if data, err = os.ReadFile(p.path); err == nil {
			err = json.Unmarshal(data, p)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.PrintNote("note: your progress cannot be read, so the course starts again: %s: %v", p.path, files.ErrorTextWithoutPath(err))
	}
	p.MissedQuestions = slices.DeleteFunc(p.MissedQuestions, func(m missedQuestion) bool {
		_, err := cli.FindScenario(m.Scenario)
		return err != nil
	})
	return p
}

func (p *progress) write(s *cli.Streams) {
	data, _ := json.MarshalIndent(p, "", "  ")   // cannot fail: the data holds only strings, numbers and booleans
	_ = os.MkdirAll(filepath.Dir(p.path), 0o755) // a failure here is reported by the write below
	if err := files.Replace(p.path, append(data, '\n')); err != nil {
		s.PrintNote("note: your progress cannot be saved: %s: %s", p.path, files.ErrorTextWithoutPath(err))
	}
}

// dateAfterDays returns the date the given number of days from today.
func (p *progress) dateAfterDays(days int) string {
	return p.today.AddDate(0, 0, days).Format(time.DateOnly)
}

// recordAnswer updates the review schedule for a question.
func (p *progress) recordAnswer(scenario, ask string, right bool) {
	const known = 30 // in days. A heuristic: a question remembered after a month counts as learned.
	i := slices.IndexFunc(p.MissedQuestions, func(m missedQuestion) bool { return m.Scenario == scenario && m.QuestionText == ask })
	switch {
	case i < 0 && right || i >= 0 && right && p.MissedQuestions[i].Due > p.dateAfterDays(0):
		return
	case i < 0:
		i = len(p.MissedQuestions)
		p.MissedQuestions = append(p.MissedQuestions, missedQuestion{Scenario: scenario, QuestionText: ask})
	}
	m := &p.MissedQuestions[i]
	m.ReviewIntervalDays = max(3*m.ReviewIntervalDays, 1)
	if !right {
		m.ReviewIntervalDays = 1
	}
	m.Due = p.dateAfterDays(m.ReviewIntervalDays)
	if m.ReviewIntervalDays > known {
		p.MissedQuestions = slices.Delete(p.MissedQuestions, i, i+1)
	}
}

// isDone reports whether a lesson was completed.
func (p *progress) isDone(l *lesson) bool {
	was, attempted := p.Scenarios[l.scenario]
	return attempted && (was.DrillDone || !l.isDrill)
}

// markDone records that a lesson was completed.
func (p *progress) markDone(l *lesson) {
	if l.reviewQuestions == nil {
		p.Scenarios[l.scenario] = scenarioCompletion{DrillDone: l.isDrill || p.Scenarios[l.scenario].DrillDone}
	}
}

// ownsQuestion reports whether a missed question belongs to the lesson's scenario.
func (l *lesson) ownsQuestion(m missedQuestion) bool { return m.Scenario == l.scenario }

// nextLesson returns the lesson that follows after, which may be nil. Questions due for review come first, then
// unfinished lessons. It returns nil if nothing is left.
func (p *progress) nextLesson(after *lesson) *lesson {
	again := &lesson{chapter: "Again"}
	for _, m := range p.MissedQuestions {
		if m.Due <= p.dateAfterDays(0) && (again.scenario == "" || again.scenario == m.Scenario) {
			again.scenario, again.reviewQuestions = m.Scenario, append(again.reviewQuestions, m.QuestionText)
		}
	}
	if again.reviewQuestions != nil {
		return again
	}
	var all []*lesson
	for _, chapter := range p.chapters {
		for i, name := range slices.Concat(chapter.Lessons, chapter.Drills) {
			all = append(all, &lesson{scenario: name, chapter: chapter.Title, isDrill: i >= len(chapter.Lessons)})
		}
	}
	same := func(l *lesson) bool { return after != nil && l.scenario == after.scenario }
	start := max(slices.IndexFunc(all, same), 0)
	for _, l := range slices.Concat(all[start:], all[:start]) {
		if !p.isDone(l) && !(same(l) && l.isDrill == after.isDrill) {
			return l
		}
	}
	return nil
}
