package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
)

// The terminal UI matches its golden text files at key moments. After a change, run with -update and review the diff as
// a new user would see it.
func TestScreensMatchGolden(t *testing.T) {
	for i, moment := range []struct {
		name, scenario string
		at             time.Duration
		selected       int
	}{
		{"healthy", "node-failure", 45 * time.Second, 3},
		{"worker-off", "node-failure", 160 * time.Second, 3},
		{"unnoticed", "node-failure", 80 * time.Second, 3},
		{"quorum-lost", "quorum-loss", 110 * time.Second, 2},
	} {
		if i != 1 && !thorough.FullSuiteEnabled() {
			continue
		}
		f := newSessionAt(t, moment.scenario, moment.at)
		for _, size := range [][2]int{{60, 20}, {80, 24}, {120, 40}, {200, 60}} {
			keys := []string{"esc"}
			for range moment.selected {
				keys = append(keys, "down")
			}
			assertGolden(t, fmt.Sprintf("%s-%dx%d", moment.name, size[0], size[1]), screenAfterForecast(t, f, size[0], size[1], keys...))
		}
	}
}

// The output of --print matches what a terminal of the same size shows.
func TestPrintMatchesTerminalScreen(t *testing.T) {
	f := newSessionAt(t, "node-failure", 160*time.Second)
	for _, size := range [][2]int{{40, 10}, {80, 24}, {200, 60}} {
		assert.Equal(t, screenAfterForecast(t, f, size[0], size[1], "esc"), cockpit.RenderPlainText(f, size[0], size[1]))
	}
}

// Each view shows the cluster state at the selected time.
func TestViewsMatchGolden(t *testing.T) {
	f := newSessionAt(t, "node-failure", 160*time.Second)
	for _, view := range []string{"pods -n default", "nodes", "events", "machines", "etcd", "story", "scenario"} {
		keys := append([]string{":"}, strings.Split(view, "")...)
		shown := screensAfterKeys(t, f, 100, 30, append(keys, "enter")...)
		name, _, _ := strings.Cut(view, " ")
		assertGolden(t, "view-"+name, shown[len(shown)-1])
	}
	back := screensAfterKeys(t, f, 100, 30, ":", "n", "o", "enter", "[", "[")
	assert.Contains(t, back[3], "NotReady")
	assert.NotContains(t, back[5], "NotReady", "at the start")
}

func newSessionAt(t *testing.T, scenario string, at time.Duration) *session.Session {
	loaded, err := cli.LoadScenarioArgs([]string{scenario})
	require.NoError(t, err)
	f, err := session.New(loaded[0].Scenario, session.Options{Seed: 1})
	require.NoError(t, err)
	t.Cleanup(f.Close)
	f.Advance(at, neverStopCondition)
	return f
}

func assertGolden(t *testing.T, name, got string) {
	file := filepath.Join("testdata", "screens", name+".txt")
	if *updateGoldenFlag {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err, "go test ./cmd/ksim -run MatchGolden -update writes it")
	assert.Equal(t, string(want), got, file)
}

func parseKeys(words string) []string {
	keys := strings.Fields(words)
	for i := range keys {
		keys[i] = strings.Replace(keys[i], "space", " ", 1)
	}
	return keys
}

// Each key sequence opens the view that a user would expect.
func TestKeysOpenExpectedViews(t *testing.T) {
	f := newSessionAt(t, "quorum-loss", 100*time.Second)
	for _, c := range []struct{ keys, sees, not string }{
		{"down down down enter", "$ kubectl get pods --field-selector spec.nodeName=worker-1 -A", "kube-system"},
		{"G enter", "no response within 10 s", "web"},
		{"G enter esc", "SO FAR", "PROBE"},
		{": pods enter / cp-1 enter", "kube-apiserver-cp-1", "kube-apiserver-cp-2"},
		{": pods enter / cp-1 enter esc", "kube-apiserver-cp-2", "only matching lines"},
		{": pods enter ?", "its YAML", "put a machine on side"},
		{": pods enter ? ?", "ACTUAL", "its YAML"},
		{": pods enter b", "kubectl delete pod web-", ""},
		{": pods space kube-system enter", "$ kubectl get pods -n kube-system", "NAMESPACE"},
		{": pods space -n space shop enter", "There is no namespace shop.", ""},
		{": podz enter", `There is no view "podz" (did you mean "pods"?)`, ""},
		{": d tab ep tab enter", "web", "resource type"},
		{"down down down d [ [", "$ kubectl describe node worker-1  at 1:0", "at 1:40"},
		{"w [ end", "why pod/kube-system/kube-apiserver-cp-1  at 1:40", ""},
		{"down down down down down down down down [ [", ">writes", ""},
		{"tab down enter", "$ kubectl describe pod web-", ""},
		{"tab down esc enter", "spec.nodeName=cp-1", ""},
		{": leases enter", "kube-scheduler", "ENDED 0"},
		{"b / drain enter enter", "$ kubectl drain cp-1", "MAINTAIN"},
	} {
		shown := screensAfterKeys(t, f, 120, 40, parseKeys(c.keys)...)
		assert.Contains(t, shown[len(shown)-1], c.sees, c.keys)
		if c.not != "" {
			assert.NotContains(t, shown[len(shown)-1], c.not, c.keys)
		}
	}
}

// A click selects a row, jumps to a time on a timeline strip, opens an already selected row, or activates a key hint.
func TestMouseMirrorsKeyboardActions(t *testing.T) {
	screen := newScreen(t)
	screen.SetSize(80, 24)
	cockpit := newUIDriver(newSessionAt(t, "node-failure", 160*time.Second))
	cockpit.WaitForForecast(screen)
	click := func(what string) string {
		for y, line := range strings.Split(screenText(screen), "\n") {
			if before, _, found := strings.Cut(line, what); found {
				cockpit.Click(screen, utf8.RuneCountInString(before)+1, y, tcell.Button1)
				return screenText(screen)
			}
		}
		t.Fatalf("%s is not there: %s", what, screenText(screen))
		return ""
	}
	assert.Contains(t, click("worker-3"), ">worker-3")
	assert.Contains(t, click("worker-3"), "spec.nodeName=worker-3")
	assert.Contains(t, click("web-"), ">default")
	assert.Contains(t, click("esc back"), "NEXT")
	assert.Contains(t, click("[OFF, NotReady"), "LOOKING BACK from 2:40")
	cockpit.Click(screen, 1, 1, tcell.WheelDown)
	assert.Contains(t, screenText(screen), ">worker-2")
}

// A filter only hides rows: shortcut keys still take all machines into account.
func TestViewFilterDoesNotAlterCommands(t *testing.T) {
	shown := screensAfterKeys(t, newPlaygroundSession(t), 120, 40, "$", "fault isolate worker-1", "enter", "/", "cp-1", "enter", "b", "esc", "h")
	assert.Contains(t, shown[6], "cut off or break cp-1, worker-1")
	assert.Contains(t, shown[6], "its links ...")
	assert.Contains(t, shown[8], "healed: worker-1 is cut off")
}

// A probe on a powered-off machine sends no requests, so the state of its target is unknown.
func TestAProbeOnAMachineThatIsOffIsSilent(t *testing.T) {
	from := strings.Replace(scenarioText("playground"), "from: admin", "from: cp-1", 1)
	s, err := scenario.Parse(scenario.Source{Name: "playground", Data: []byte(from)})
	require.NoError(t, err)
	f, err := session.New(s, session.Options{Seed: 1})
	require.NoError(t, err)
	defer f.Close()
	shown := screensAfterKeys(t, f, 80, 24, "$", "fault crash cp-1", "enter", ":", "0:30", "enter", ":", "traffic", "enter")
	assert.Regexp(t, `\n users .*\[SILENT *\]  silent: cp-1 is off !`, shown[5])
	assert.Regexp(t, `users +0:02 +now +none sent +cp-1 has no power`, shown[8])
}

// The other workers are full, so the forecast must not claim that the dead worker's pods will be rescheduled.
func TestForecastDoesNotRescheduleOntoFullNodes(t *testing.T) {
	screen := screenAfterForecast(t, newSessionAt(t, "no-room", 160*time.Second), 200, 40, "esc")
	assert.Regexp(t, `NEXT(.|\n)*wait for a node`, screen)
	assert.NotContains(t, screen, "replaced")
}

// Workloads with the same name are distinguished by their namespaces.
func TestSameNameWorkloadsShowNamespace(t *testing.T) {
	shown := screensAfterKeys(t, newPlaygroundSession(t), 80, 24, "$", "kubectl create namespace shop", "enter", "$",
		"kubectl create deployment web --image web -n shop", "enter", ":", "0:10", "enter")
	assert.Regexp(t, `\n web +·+`, shown[8])
	assert.Regexp(t, `\n shop/web +[·#]+`, shown[8])
}

// newScreen returns a simulated terminal screen that is closed when the test ends.
func newScreen(t testing.TB) tcell.SimulationScreen {
	t.Helper()
	screen := tcell.NewSimulationScreen("UTF-8")
	require.NoError(t, screen.Init())
	t.Cleanup(screen.Fini)
	return screen
}
