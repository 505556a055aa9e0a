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
	"ksim/internal/ui/cli"
)

// progress is what ksim learn remembers between runs, in a small JSON file. Problems with the file are reported as
// notes and never stop the course.
type progress struct {
	path   string
	today  time.Time
	course []scenario.Chapter
	// Scenarios that were played to the end, by name, or by path for files.
	Scenarios map[string]learnt `json:"scenarios"`
	Missed    []missed          `json:"missed"`
}

type learnt struct {
	Drill bool `json:"drill,omitempty"` // its drill is done, too
}

// missed is a question that was answered wrongly. It is asked again after a day, and each correct answer triples that
// interval.
type missed struct {
	Scenario string `json:"scenario"`
	Ask      string `json:"ask"`
	Due      string `json:"due"` // a date: 2026-12-24
	Days     int    `json:"days"`
}

// lesson is a part of the course: the questions of a scenario, or its drill.
type lesson struct {
	scenario, chapter string
	word              string // the argument that opens it, if it has more than the name
	drill             bool
	only              []string // the questions that are repeated; nil: all are asked
}

func readProgress(s *cli.Streams) *progress {
	p := &progress{today: time.Now(), course: scenario.Course(), Scenarios: map[string]learnt{}}
	home, err := os.UserHomeDir()
	dir := filepath.Join(home, ".local", "state")
	if given := s.Getenv("XDG_STATE_HOME"); filepath.IsAbs(given) { // others are to be ignored, says its specification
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
		s.Note("note: your progress cannot be read, so the course starts again: %s: %v", p.path, files.Reason(err))
	}
	p.Missed = slices.DeleteFunc(p.Missed, func(m missed) bool {
		_, err := cli.Find(m.Scenario)
		return err != nil
	})
	return p
}

func (p *progress) write(s *cli.Streams) {
	data, _ := json.MarshalIndent(p, "", "  ")   // cannot fail: texts and numbers
	_ = os.MkdirAll(filepath.Dir(p.path), 0o755) // without the folder, the file cannot be written either
	if err := files.Replace(p.path, append(data, '\n')); err != nil {
		s.Note("note: your progress cannot be saved: %s: %s", p.path, files.Reason(err))
	}
}

// in returns the date that many days from today.
func (p *progress) in(days int) string { return p.today.AddDate(0, 0, days).Format(time.DateOnly) }

// answered remembers an answer.
func (p *progress) answered(scenario, ask string, right bool) {
	const known = 30 // days. A heuristic: what is remembered after a month is known.
	i := slices.IndexFunc(p.Missed, func(m missed) bool { return m.Scenario == scenario && m.Ask == ask })
	switch {
	case i < 0 && right || i >= 0 && right && p.Missed[i].Due > p.in(0):
		return
	case i < 0:
		i = len(p.Missed)
		p.Missed = append(p.Missed, missed{Scenario: scenario, Ask: ask})
	}
	m := &p.Missed[i]
	m.Days = max(3*m.Days, 1)
	if !right {
		m.Days = 1
	}
	m.Due = p.in(m.Days)
	if m.Days > known {
		p.Missed = slices.Delete(p.Missed, i, i+1)
	}
}

// done reports whether a lesson was played to the end.
func (p *progress) done(l *lesson) bool {
	was, played := p.Scenarios[l.scenario]
	return played && (was.Drill || !l.drill)
}

// finish remembers that a lesson was played to the end.
func (p *progress) finish(l *lesson) {
	if l.only == nil {
		p.Scenarios[l.scenario] = learnt{Drill: l.drill || p.Scenarios[l.scenario].Drill}
	}
}

// missed reports whether a question belongs to the scenario of the lesson.
func (l *lesson) missed(m missed) bool { return m.Scenario == l.scenario }

// next returns the lesson that follows after, which may be nil. Questions that are due come first, then unfinished
// lessons. It returns nil if nothing is left.
func (p *progress) next(after *lesson) *lesson {
	again := &lesson{chapter: "Again"}
	for _, m := range p.Missed {
		if m.Due <= p.in(0) && (again.scenario == "" || again.scenario == m.Scenario) {
			again.scenario, again.only = m.Scenario, append(again.only, m.Ask)
		}
	}
	if again.only != nil {
		return again
	}
	var all []*lesson
	for _, chapter := range p.course {
		for i, name := range slices.Concat(chapter.Lessons, chapter.Drills) {
			all = append(all, &lesson{scenario: name, chapter: chapter.Title, drill: i >= len(chapter.Lessons)})
		}
	}
	same := func(l *lesson) bool { return after != nil && l.scenario == after.scenario }
	start := max(slices.IndexFunc(all, same), 0)
	for _, l := range slices.Concat(all[start:], all[:start]) {
		if !p.done(l) && !(same(l) && l.drill == after.drill) {
			return l
		}
	}
	return nil
}
