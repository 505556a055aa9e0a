package site

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/browsertest"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

func TestAnIncidentIsALinkThatTheCommandLineAccepts(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "incident/?level=beginner&topic=services")
	page.CheckAccessibility()
	page.Click("#choice button")
	page.WaitForText(".console-status", "Drawing the incident")
	page.waitForPrompt()
	var query string
	page.Evaluate(`location.search`, &query)
	require.Regexp(t, `^\?seed=\d+&level=beginner&topic=services$`, query)
	t.Log("the incident is", query)
	assert.Equal(t, "ksim drill 'incident"+query+"'", page.Text("#incident-command"))
	in, err := (&cli.LoadOptions{}).LoadOne("incident" + query)
	require.NoError(t, err)
	firstParagraph, _, _ := strings.Cut(in.Task, "\n\n")
	assert.Contains(t, page.Text("#task"), plainText(firstParagraph))
	page.run("kubectl get nodes")
	assert.Empty(t, page.Text("#debrief-text"))

	page.Click("[data-command=done]")
	page.WaitForText("#verdict", "Not passed")
	assert.Contains(t, page.Text("#debrief"), in.Causes[0].Title)
	assert.True(t, page.IsTrue(`document.querySelector('#debrief mark')`))
	page.CheckAccessibility()

	page.Click("#another")
	page.Wait(fmt.Sprintf(`location.search !== %q && location.search.endsWith('&level=beginner&topic=services')`, query))
}

func TestTheMockExamKeepsItsClockAndEndsWithIt(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "mock-exam/")
	moveClock := func(minutes int) {
		page.Evaluate(fmt.Sprintf(`updateAttempt(attempt => attempt.began -= %d * 60000)`, minutes), nil)
	}
	page.CheckAccessibility()
	page.Evaluate(`randomSeed = () => 7`, nil)
	page.Click("#begin")
	page.waitForPrompt()
	page.run("echo kept > note")

	moveClock(20)
	page.Navigate(page.root + "mock-exam/")
	assert.Regexp(t, `^(40:00|3\d:\d\d)$`, page.Text("#clock"))
	page.waitForPrompt()
	assert.Contains(t, page.run("cat note"), "kept")
	page.CheckAccessibility()
	page.Type("done" + browsertest.Enter)
	page.WaitForText("#after-done", "Go to incident 2")
	assert.NotRegexp(t, "(?i)passed|the cause", page.Text("main"))

	moveClock(40)
	page.WaitForText("#verdict", "Not passed: 0 of 100 points")
	assert.Equal(t, "The time was up.", page.Text("#time-used"))
	page.Click("#debriefs summary")
	assert.Contains(t, page.Text("#debriefs"), "$ echo kept > note")
	page.CheckAccessibility()

	page.Navigate(page.root + "course/")
	assert.Contains(t, page.Text(`[data-progress="drill mock-exam"]`), "0 of 100 points")
}

func TestTheMockExamKeepsWhatIsSavedInTheEditor(t *testing.T) {
	thorough.SkipUnlessAll(t)
	page := openTerminalPage(t, sharedDrillSite, "mock-exam/")
	page.Evaluate(`randomSeed = () => 7`, nil)
	page.Click("#begin")
	page.waitForPrompt()
	page.run("save mine.yaml")
	page.WaitForText(".console-downloads", "mine.yaml")

	page.edit("nano note")
	for _, button := range []string{"#done", "#finish", ".exam-incidents button"} {
		page.Type("x") // This clears the editor's message.
		page.Click(button)
		page.WaitForText(".editor-message", "Save or discard this file first")
	}
	page.TypeWithControl("s")
	page.WaitForText(".editor-message", "written")
	page.Evaluate(`updateAttempt(attempt => attempt.began -= 60 * 60000)`, nil)
	page.WaitForText("#verdict", "Not passed")
	assert.True(t, page.IsTrue(`readAttempt().drills[0].session.includes('xxx')`))
}
