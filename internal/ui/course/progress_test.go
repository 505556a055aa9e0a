package course

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

// A missed question is asked again after a day, and then at growing intervals until it is learned.
func TestMissedQuestionsReturnAfterDays(t *testing.T) {
	p := &progress{today: time.Date(2026, 12, 30, 23, 0, 0, 0, time.UTC), Scenarios: map[string]scenarioCompletion{"one": {}},
		chapters: []scenario.Chapter{{Lessons: []string{"one", "two"}}}}
	p.recordAnswer("one", "When?", false)
	p.recordAnswer("one", "Where?", true)
	var returned []string
	for range 100 {
		if next := p.nextLesson(nil); next.scenario == "one" {
			returned = append(returned, p.dateAfterDays(0))
			require.Equal(t, []string{"When?"}, next.reviewQuestions)
			p.recordAnswer("one", "When?", len(returned) != 2)
		}
		require.Equal(t, "two", p.nextLesson(nil).scenario, "what is not due does not delay the course")
		p.today = p.today.AddDate(0, 0, 1)
	}
	require.Equal(t, "2026-12-31 2027-01-03 2027-01-04 2027-01-07 2027-01-16 2027-02-12", strings.Join(returned, " "))
	require.Empty(t, p.MissedQuestions)
}

// streamsWithProgress returns streams whose progress file has the given text, and the file's path.
func streamsWithProgress(t *testing.T, text string) (*cli.Streams, string) {
	t.Helper()
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	s := &cli.Streams{Getenv: os.Getenv, Err: io.Discard}
	path := readProgress(s).path
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return s, path
}

func TestDamagedProgressIsReportedAndKept(t *testing.T) {
	s, path := streamsWithProgress(t, "50\n2\n")
	p := readProgress(s)
	require.Equal(t, "life-of-a-write", p.nextLesson(nil).scenario)
	require.Len(t, p.notes, 1)
	require.Contains(t, p.notes[0], "Your progress cannot be read")
	p.update(func() { p.markDone(p.nextLesson(nil)) })
	aside, err := filepath.Glob(path + ".damaged-*")
	require.NoError(t, err)
	require.Len(t, aside, 1)
	kept, err := os.ReadFile(aside[0])
	require.NoError(t, err)
	require.Equal(t, "50\n2\n", string(kept))
}

func TestTwoCoursesAtOnceKeepTheProgressOfBoth(t *testing.T) {
	s, _ := streamsWithProgress(t, `{"scenarios": null}`)
	first, second := readProgress(s), readProgress(s)
	first.update(func() { first.markDone(&lesson{scenario: "election"}) })
	first.update(func() { first.recordAnswer("election", "Who?", false) })
	second.update(func() { second.markDone(&lesson{scenario: "node-failure"}) })
	later := readProgress(s)
	require.Len(t, later.Scenarios, 2)
	require.Len(t, later.MissedQuestions, 1)
}

func TestAReviewThatCannotBeOpenedDoesNotBlockTheCourse(t *testing.T) {
	s, _ := streamsWithProgress(t, `{"missed": [{"scenario": "sandbox", "ask": "Who?", "due": "2020-01-01", "days": 1}]}`)
	_, err := New(s, cli.LoadOptions{}).OpenLesson()
	require.ErrorContains(t, err, "have been dropped")
	require.Equal(t, "life-of-a-write", readProgress(s).nextLesson(nil).scenario)
}

func TestTheMockExamFollowsTheLastChapterOfTheGuide(t *testing.T) {
	p := &progress{chapters: chaptersWithMockExam(), Scenarios: map[string]scenarioCompletion{}}
	for _, chapter := range scenario.GuideChapters() {
		require.False(t, p.nextLesson(nil).isMockExam())
		for _, name := range slices.Concat(chapter.Lessons, chapter.Drills) {
			p.markDone(&lesson{scenario: name, isDrill: true})
		}
	}
	require.True(t, p.nextLesson(nil).isMockExam())
	p.markDone(p.nextLesson(nil))
	require.False(t, p.nextLesson(nil).isMockExam())
}
