package course

import (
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

// A damaged progress file is reported, and the course starts over.
func TestUnreadableProgressIsReported(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	var notes strings.Builder
	s := &cli.Streams{Getenv: os.Getenv, Err: &notes}
	p := readProgress(s)
	require.NoError(t, os.MkdirAll(filepath.Dir(p.path), 0o755))
	require.NoError(t, os.WriteFile(p.path, []byte("50\n2\n"), 0o600))
	require.Equal(t, "life-of-a-write", readProgress(s).nextLesson(nil).scenario)
	require.Contains(t, notes.String(), "note: your progress cannot be read")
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
