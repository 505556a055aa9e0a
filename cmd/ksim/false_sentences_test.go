package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
)

func builtinScenario(t *testing.T, name string) *scenario.Scenario {
	source, err := scenario.Builtin(name)
	require.NoError(t, err)
	s, err := scenario.Parse(source)
	require.NoError(t, err)
	return s
}

// The probes of a drill begin to count anew at "done" and after the grade. That is no recovery.
func TestDrillReportsNoRecoveryWithoutAnAnsweredRequest(t *testing.T) {
	user := openDrill(t, builtinScenario(t, "restore-etcd"), session.Options{})
	assert.NotRegexp(t, `(?m)^.shop .*OK`, user.pressKeys(""))

	user.pressKeys("$", "wait 2m", "enter", "$", "done", "enter")
	screen := user.pressKeys("esc")
	assert.NotContains(t, screen, "All is well")
	assert.Regexp(t, `(?m)^.shop .*down (7:59|8:00)`, screen) // including the quiet minute after done

	story := user.pressKeys(":", "story", "enter")
	assert.NotContains(t, story, "succeed again")
	assert.Equal(t, 1, strings.Count(story, "requests fail so far"), story)
}

// The forecast has simulated half an hour of requests. The view of the traffic must count none of them.
func TestTrafficViewDoesNotCountTheForecast(t *testing.T) {
	run := newPlaygroundSession(t)
	run.TypeCommand("fault crash worker-1")
	run.Advance(3*time.Second, neverStopCondition)
	screen := newScreen(t)
	screen.SetSize(160, 30)
	ui := newUIDriver(run)
	ui.WaitForForecast(screen)
	for _, key := range []string{":", "traffic", "enter"} {
		ui.Press(screen, key)
	}
	assert.Regexp(t, `users: .*; so far, [1-6] of [1-6] requests failed or hang`, screenText(screen))
	assert.Regexp(t, `writes: .*; so far, all 3 requests succeeded`, screenText(screen))
}
