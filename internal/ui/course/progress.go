package course

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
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
	path         string
	today        time.Time
	chapters     []scenario.Chapter
	fileContents []byte   // what the file held when it was last read or written
	notes        []string // problems with the file, each once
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
	if err != nil {
		p.addNote("Your progress cannot be read or saved: %v", err)
		return p
	}
	p.path = filepath.Join(dir, "ksim", "learn.json")
	p.reload()
	return p
}

// reload reads the file if it has changed, as it does if the learner has the course open in another terminal.
func (p *progress) reload() {
	data, err := os.ReadFile(p.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && bytes.Equal(data, p.fileContents) {
		return
	}
	var stored progress
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err != nil {
		p.renameDamagedFile(err)
		return
	}
	p.fileContents = data
	maps.Copy(p.Scenarios, stored.Scenarios)
	p.MissedQuestions = slices.DeleteFunc(stored.MissedQuestions, func(m missedQuestion) bool {
		_, err := cli.FindScenario(m.Scenario)
		return err != nil
	})
}

// renameDamagedFile renames a file that cannot be read, so that the learner can still repair it. If that fails, progress is no longer saved.
func (p *progress) renameDamagedFile(readErr error) {
	why := files.ErrorTextWithoutPath(readErr)
	aside := p.path + ".damaged-" + time.Now().Format("20060102-150405")
	if err := os.Rename(p.path, aside); err != nil {
		p.addNote("Your progress cannot be read or saved: %s: %s", p.path, why)
		p.path = ""
		return
	}
	p.addNote("Your progress cannot be read (%s). The file is kept as %s", why, aside)
}

// update applies a change to the latest progress, and saves the result.
func (p *progress) update(change func()) {
	if p.path != "" {
		p.reload()
	}
	change()
	if p.path == "" {
		return
	}
	data, _ := json.MarshalIndent(p, "", "  ") // cannot fail: the data holds only strings, numbers and booleans
	data = append(data, '\n')
	_ = os.MkdirAll(filepath.Dir(p.path), 0o755) // a failure here is reported by the write below
	if err := files.Replace(p.path, data); err != nil {
		p.addNote("Your progress cannot be saved: %s: %s", p.path, files.ErrorTextWithoutPath(err))
		return
	}
	p.fileContents = data
}

func (p *progress) addNote(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(p.notes, note) {
		p.notes = append(p.notes, note)
	}
}

// dateAfterDays returns the date the given number of days from today.
func (p *progress) dateAfterDays(days int) string {
	return p.today.AddDate(0, 0, days).Format(time.DateOnly)
}

// recordAnswer updates the review schedule for a question.
func (p *progress) recordAnswer(scenario, ask string, right bool) {
	const learnedAfterDays = 30 // A heuristic: a question remembered after a month counts as learned.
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
	if m.ReviewIntervalDays > learnedAfterDays {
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

// ownsQuestion reports whether a wrongly answered question belongs to the lesson's scenario.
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
