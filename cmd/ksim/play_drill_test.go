package main

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// drillTestUser simulates a learner who does a drill in the terminal UI.
type drillTestUser struct {
	*testing.T
	*session.Session
	ui     *uiDriver
	screen tcell.SimulationScreen
}

func newDrillTestUser(t *testing.T, s *scenario.Scenario, student string) *drillTestUser {
	return openDrill(t, s, session.Options{Student: student})
}

// openDrill opens a drill in the terminal UI with the given options.
func openDrill(t *testing.T, s *scenario.Scenario, options session.Options) *drillTestUser {
	t.Chdir(t.TempDir())
	options.Seed = s.DefaultSeed()
	options.DrillSubcommand = "play"
	options.ScenarioName = s.Name
	if options.Student != "" {
		options.Seed = drill.SeedForStudent(options.Student, s.Name)
	}
	f, err := session.New(s, options)
	require.NoError(t, err)
	t.Cleanup(f.Close)
	screen := tcell.NewSimulationScreen("UTF-8")
	require.NoError(t, screen.Init())
	t.Cleanup(screen.Fini)
	screen.SetSize(100, 60)
	return &drillTestUser{t, f, newUIDriver(f), screen}
}

// pressKeys presses the keys, waits for running commands to finish, and returns the screen contents.
func (t *drillTestUser) pressKeys(keys ...string) string {
	for _, key := range keys {
		t.ui.Press(t.screen, key)
		for t.IsCommandRunning() {
			t.ui.AdvanceWallClock(t.screen, time.Second/30)
		}
	}
	return screenText(t.screen)
}

// typeLine enters a line at the prompt and returns the screen contents.
func (t *drillTestUser) typeLine(line string) string { return t.pressKeys("esc", "$", line, "enter") }

// A drill in the terminal UI is graded like one at the "ksim drill" prompt. "ksim grade" gives the saved session the
// same grade and digest.
func TestDrillInUIMatchesOfflineGrade(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(powerOnDrillYAML +
		"hints: [Look at the machines.]\nthen: [{name: nobody knew of this, after: 1m, run: fault reboot cp-1}]\n")})
	require.NoError(t, err)
	ann := newDrillTestUser(t, s, "ann")
	victim := "worker-1"
	if strings.Contains(ann.Scenario.Steps[0].Run, "worker-2") {
		victim = "worker-2"
	}
	shown := ann.pressKeys("esc")
	for _, seen := range []string{"0:00 of 60:00", "Switch it on.", victim + " is off."} {
		assert.Contains(t, shown, seen)
	}
	assert.NotContains(t, shown, "fault", "how it has come to this")
	assert.Contains(t, ann.typeLine("why cp-1"), "The why command is disabled in drills")
	assert.Contains(t, ann.typeLine("fault heal"), "not allowed here")
	assert.Contains(t, ann.typeLine("fault isolate cp-1"), "not allowed here")
	menu := ann.pressKeys("b")
	assert.Contains(t, menu, "fault crash")
	assert.NotContains(t, menu, "isolate")
	assert.Contains(t, ann.typeLine("hint"), "Hint 1: Look at the machines.")
	assert.Contains(t, ann.typeLine("status"), "all machines are on")

	ann.typeLine("fault crash cp-1") // a harmful command, undone below
	ann.pressKeys("esc", ":", "2:00", "enter")
	assert.Contains(t, ann.pressKeys("u"), "undone: $ fault crash cp-1")
	ann.pressKeys(":", "1:30", "enter")
	ann.typeLine("fault start " + victim)
	shown = ann.typeLine("done")
	assert.Contains(t, shown, "PASSED  4 of 4 points  with 1 hint")
	assert.Contains(t, shown, "nobody knew of this")
	assert.Contains(t, shown, "$ fault crash "+victim)
	assert.Contains(t, ann.pressKeys("esc", "w"), "fault reboot cp-1", "nothing is hidden any more")

	result := ann.Drill.Result
	assert.Equal(t, 1, result.Hints)
	var out bytes.Buffer
	streams := bufferedStreams()
	streams.Out = &out
	require.NoError(t, os.WriteFile("drill.yaml", []byte(powerOnDrillYAML+
		"hints: [Look at the machines.]\nthen: [{name: nobody knew of this, after: 1m, run: fault reboot cp-1}]\n"), 0o644))
	require.Equal(t, cli.ExitOK, Main([]string{"grade", "drill.yaml", "ann.yaml", "-o", "json"}, streams))
	assert.Contains(t, out.String(), result.Digest)
	assert.Contains(t, out.String(), `"score": 4`)

	assert.Contains(t, ann.pressKeys("esc", "u"), "of 60:00", "one may try again")
	ann.typeLine("fault crash " + victim)
	assert.Contains(t, ann.typeLine("done"), "NOT PASSED  0 of 4 points")
}

// In a drill, a command typed without first pressing $ still runs, both on the overview and on an output page. Outside
// drills, letters are shortcut keys.
func TestLetterKeysTypeAtDrillPrompt(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(powerOnDrillYAML)})
	require.NoError(t, err)
	ann := newDrillTestUser(t, s, "")
	ann.typeLine("touch repaired")
	for range 2 {
		assert.Contains(t, ann.pressKeys(append(strings.Split("kubectl get nodes", ""), "enter")...), "VERSION")
	}
	require.Len(t, ann.Actions, 3)
	assert.Equal(t, "touch repaired", ann.Actions[0].Run)
	shown := ann.pressKeys(append(strings.Split("ssh cp-1", ""), "enter")...)
	assert.Contains(t, shown, "\n root@cp-1:~#  commands run here; exit to return\n")
	assert.Contains(t, ann.pressKeys("h"), "\n root@cp-1:~# h\n")
	assert.Contains(t, ann.pressKeys("esc", "u"), "undone: $ ssh cp-1")
	shown = ann.pressKeys("esc")
	assert.NotContains(t, shown, "root@")
	assert.Contains(t, shown, ":tries shows it", "t begins a command")
}

func TestACommandInADrillMayBeginWithAShortcut(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(powerOnDrillYAML)})
	require.NoError(t, err)
	ann := newDrillTestUser(t, s, "")
	// In "uls" and "urm a", the u is meant as undo.
	for _, keys := range []string{"touch a", "uname|cat", "unset X", "ufw status", "user=me", "touch b", "uls", "touch c", "urm a"} {
		ann.pressKeys(append(strings.Split(keys, ""), "enter", "esc")...)
	}
	var commands []string
	for _, action := range ann.Actions {
		commands = append(commands, action.Run)
	}
	assert.Equal(t, []string{"touch a", "uname|cat", "unset X", "ufw status", "user=me", "ls", "rm a"}, commands)
}

// The final screen of a failed drill says what went wrong, even on a phone-sized screen. In a browser it suggests no
// terminal commands, and within an exam it names no file to submit yet.
func TestTheLastScreenOfADrillSaysWhatWentWrong(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(powerOnDrillYAML +
		"lesson: |\n" + strings.Repeat("  A machine that is off does nothing.\n\n", 20))})
	require.NoError(t, err)
	for _, c := range []struct {
		how  session.Options
		ends string
	}{
		{session.Options{Student: "ann"}, "Hand in the file ann.yaml."},
		{session.Options{Student: "ann", InBrowser: true, ExamName: "week-7"}, "Your commands are saved for the exam."},
	} {
		ann := openDrill(t, s, c.how)
		ann.screen.SetSize(45, 24)
		shown := ann.typeLine("done")
		assert.Contains(t, shown, "Your grade\n")
		assert.Regexp(t, `✗ 0/4  all machines are on\n +\S`, shown)
		assert.Contains(t, shown, "NOT PASSED  0 of 4 points")
		assert.Contains(t, shown, c.ends)
		assert.Equal(t, !c.how.InBrowser, strings.Contains(ann.pressKeys("g", "/", "ksim ", "enter"), "ksim run small"))
	}
}

// A hint cannot be unseen, so it still counts after an undo or a rewind.
func TestHintsCannotBeUndone(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(powerOnDrillYAML +
		"hints: [one, two, three]\n")})
	require.NoError(t, err)
	ann := newDrillTestUser(t, s, "")
	ann.typeLine("hint")
	assert.Contains(t, ann.pressKeys("u"), "nothing to undo")
	ann.typeLine("fault crash cp-1")
	ann.typeLine("hint")
	assert.Contains(t, ann.pressKeys("u"), "undone: $ fault crash cp-1")
	assert.Equal(t, []string{"one", "two"}, ann.Drill.Attempt.GivenHints())
	ann.pressKeys(":", "1:00", "enter")
	ann.typeLine("hint")
	ann.Rewind(30 * time.Second)
	assert.Equal(t, []string{"one", "two", "three"}, ann.Drill.Attempt.GivenHints())
}

// Fast-forwarding cannot exceed the drill's time limit, and replaying the saved session gives the same grade.
func TestTimeLimitEndsDrillInUI(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(powerOnDrillYAML + "timeLimit: 5m\n")})
	require.NoError(t, err)
	ann := newDrillTestUser(t, s, "")
	assert.Contains(t, ann.pressKeys(":", "9:00", "enter"), "Time is up")
	file, err := os.ReadFile("small-session.yaml")
	require.NoError(t, err)
	typed, err := drill.ReadSession("small-session.yaml", file)
	require.NoError(t, err)
	result, err := drill.Replay(s, typed, drill.Options{})
	require.NoError(t, err)
	assert.Equal(t, ann.Drill.Result.Digest, result.Digest)
	again, err := session.New(s, session.Options{Seed: *typed.Seed, DrillSubcommand: "drill"})
	require.NoError(t, err)
	defer again.Close()
	for _, line := range typed.RecordedCommands() {
		again.RunBlockingCommand(line, nil)
	}
	again.FinishDrill()
	assert.Equal(t, result.Digest, again.Drill.Result.Digest)
	assert.Equal(t, 300.0, time.Duration(result.Duration).Seconds())
}

// Every built-in drill opens in the terminal UI and passes with its first solution.
func TestBuiltinDrillsAreSolvableInUI(t *testing.T) {
	few := []string{"node-repair", "drain-budget", "quorum-restart"}
	course, err := scenario.Summaries()
	require.NoError(t, err)
	for _, about := range course {
		if !about.Drill || !*runAllScenariosFlag && !slices.Contains(few, about.Name) {
			continue
		}
		t.Run(about.Name, func(t *testing.T) {
			loaded, err := cli.LoadScenarioArgs([]string{about.Name})
			require.NoError(t, err)
			bob := newDrillTestUser(t, loaded[0].Scenario, "")
			bob.typeLine(string(bob.Scenario.Solutions[0].Run))
			shown := bob.typeLine("done")
			assert.Contains(t, shown, "\n PASSED  ")
			file, err := os.ReadFile(about.Name + "-session.yaml")
			require.NoError(t, err)
			session, err := drill.ReadSession(about.Name, file)
			require.NoError(t, err)
			again, err := drill.Replay(loaded[0].Scenario, session, drill.Options{})
			require.NoError(t, err)
			assert.Equal(t, bob.Drill.Result.Digest, again.Digest)
		})
	}
}

// The screen does not reveal the root cause during a drill, but shows it after grading.
func TestDrillHidesRootCauseUntilGraded(t *testing.T) {
	for drill, cause := range map[string]string{ // any order: each drill is checked independently
		"lost-manifest": "scheduler", "renamed-labels": "endpoints", "no-space": "database is full",
	} {
		loaded, err := cli.LoadScenarioArgs([]string{drill})
		require.NoError(t, err)
		eve := newDrillTestUser(t, loaded[0].Scenario, "")
		assert.NotContains(t, eve.pressKeys(":", "3:00", "enter"), cause)
		eve.typeLine("done")
		assert.Contains(t, eve.pressKeys("esc", ":", "story", "enter"), cause)
	}
}

// A command typed while another is still running, such as a blocked drain, still produces output.
func TestDrillAcceptsCommandWhileAnotherRuns(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(powerOnDrillYAML)})
	require.NoError(t, err)
	ann := newDrillTestUser(t, s, "")
	for _, key := range []string{"$", "sleep 1000", "enter", "$", "hostname -f", "enter"} {
		ann.ui.Press(ann.screen, key)
	}
	ann.ui.AdvanceWallClock(ann.screen, time.Second/30)
	assert.Contains(t, screenText(ann.screen), "\n admin\n")
}
