package main

import (
	"os"
	"testing"
	"time"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/internal/ui/course"
)

// testLearner simulates a learner who takes the course on an 80x24 screen.
type testLearner struct {
	*course.Course
	screen tcell.SimulationScreen
	ui     *uiDriver
}

func newTestLearner(t *testing.T, scenario string) *testLearner {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Chdir(t.TempDir())
	c := course.New(&cli.Streams{Getenv: os.Getenv}, cli.LoadOptions{}, scenario)
	questions, err := c.OpenLesson()
	require.NoError(t, err)
	t.Cleanup(func() { c.CloseLesson(false) })
	begun := cockpit.New(c.Session, &cockpit.Options{Course: c, Questions: questions})
	l := &testLearner{c, newScreen(t), &uiDriver{Cockpit: begun, session: c.Session}}
	l.screen.SetSize(80, 24)
	l.pressKeys("")
	return l
}

// pressKeys presses the keys, runs the simulation until it pauses, and returns the screen contents.
func (l *testLearner) pressKeys(keys ...string) string {
	for _, key := range keys {
		l.ui.Press(l.screen, key)
	}
	for {
		before := l.Session.Now()
		l.ui.AdvanceWallClock(l.screen, time.Second/30)
		if l.Session.Now() == before {
			l.ui.WaitForForecast(l.screen)
			return screenText(l.screen)
		}
	}
}

// A lesson asks its question before showing the outcome. The learner can inspect the cluster meanwhile, and the screen
// does not reveal the answer. The verdict fits on 24 lines, and the next lesson opens on the same screen.
func TestLessonAsksQuestionBeforeShowingOutcome(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	l := newTestLearner(t, "node-failure")
	assert.Contains(t, screenText(l.screen), "worker-1 loses power now. When is its web pod replaced?")
	shown := l.pressKeys("esc")
	for _, answer := range []string{"fault", "replaced", "deleted", "NEXT"} {
		assert.NotContains(t, shown, answer)
		assert.NotContains(t, l.pressKeys(":", "scenario", "enter"), "$ fault")
		l.pressKeys("esc")
	}
	assert.Contains(t, l.pressKeys("$", "kubectl get nodes", "enter"), "worker-4   Ready")
	assert.Contains(t, l.pressKeys("esc", "$", "fault crash cp-1", "enter", "esc", "h"), "nodes 7/7", "nothing has changed")
	assert.Contains(t, l.pressKeys(":", "7:12", "enter"), "Answer the question first")
	assert.Contains(t, l.pressKeys("]"), "Question 1 of 3", "time passes only after the answer")
	assert.Contains(t, l.pressKeys("x", "enter"), "answer with a number from 1 to 4")
	assert.Contains(t, l.pressKeys("2", "enter"), "Question 2 of 3")

	l.ui.Press(l.screen, "?")
	l.ui.Press(l.screen, "enter")
	for l.Session.Now() < 3*time.Minute {
		l.ui.AdvanceWallClock(l.screen, time.Second/30)
	}
	l.ui.WaitForForecast(l.screen)
	assert.Contains(t, screenText(l.screen), "worker-1 is off.\n", "and not for how long")
	assert.NotContains(t, screenText(l.screen), "NEXT")
	shown = l.pressKeys("")
	assert.Contains(t, shown, "✗ Not quite. The answer is: after about 6 minutes. You said: after about 50")
	assert.Contains(t, shown, "Two waits add up")

	assert.Contains(t, l.pressKeys("enter"), "Question 3 of 3")
	assert.Contains(t, l.pressKeys("3", "enter"), "✗ The answer is: only the Deployment's.")
	assert.Contains(t, l.pressKeys("enter"), "✓ Correct: no.")
	shown = l.pressKeys("enter")
	assert.Contains(t, shown, "You got 1 of 3 right. Missed questions come back tomorrow. Next: no-room.")
	assert.Contains(t, shown, "When a node dies, there are two waits, not one.")
	assert.Len(t, l.MissedQuestions, 2)
	assert.Contains(t, l.pressKeys("enter"), "Three workers have 4 CPUs each.")
	assert.Contains(t, l.Scenarios, "node-failure")
}

// The lessons of a chapter are followed by its drill. Typing a command suspends the questions until the learner
// continues.
func TestAChapterEndsWithADrill(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	l := newTestLearner(t, "crash-or-delete")
	l.pressKeys("1", "enter")
	assert.Contains(t, l.pressKeys("esc", "$", "kubectl cordon worker-1", "enter"), "worker-1 is cordoned")
	assert.Contains(t, l.pressKeys("n"), "Question 2 of 2")
	l.pressKeys("2", "enter")
	assert.Contains(t, l.pressKeys("enter", "enter"), "TASK")
	l.pressKeys("$", "ssh worker-1 systemctl enable --now kubelet", "enter", "$", "done", "enter")
	assert.Contains(t, screenText(l.screen), "PASSED")
	assert.Contains(t, l.pressKeys("enter"), "worker-1 runs one of web's three pods")
	assert.True(t, l.Scenarios["node-repair"].DrillDone)
}
