package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
)

// screensAfterKeys presses the keys in the terminal UI and returns the screen contents after each key.
func screensAfterKeys(t *testing.T, f *session.Session, width, height int, keys ...string) []string {
	t.Helper()
	shown, _, _ := pressKeys(t, f, width, height, keys)
	return shown
}

// screenAfterForecast presses the keys and returns the screen contents once the forecast has been computed.
func screenAfterForecast(t *testing.T, f *session.Session, width, height int, keys ...string) string {
	t.Helper()
	_, cockpit, screen := pressKeys(t, f, width, height, keys)
	cockpit.WaitForForecast(screen)
	return screenText(screen)
}

func pressKeys(t *testing.T, f *session.Session, width, height int, keys []string) ([]string, *uiDriver,
	tcell.SimulationScreen) {
	t.Helper()
	screen := newScreen(t)
	cockpit := newUIDriver(f)
	screen.SetSize(width, height)
	var shown []string
	for _, key := range keys {
		cockpit.Press(screen, key)
		shown = append(shown, screenText(screen))
	}
	return shown, cockpit, screen
}

func screenText(screen tcell.SimulationScreen) string {
	cells, width, height := screen.GetContents()
	var b strings.Builder
	for y := range height {
		var line strings.Builder
		for x := range width {
			line.WriteString(string(cells[y*width+x].Runes))
		}
		b.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
	return b.String()
}

func newPlaygroundSession(t *testing.T) *session.Session {
	s, err := scenario.Parse(scenario.Source{Name: "playground", Data: []byte(scenarioText("playground"))})
	require.NoError(t, err)
	f, err := session.New(s, session.Options{Seed: 1, ScenarioName: "playground"})
	require.NoError(t, err)
	t.Cleanup(f.Close)
	return f
}

// The user kills the etcd leader, watches the election, rewinds, injects a different fault, compares both attempts and
// saves the second. "ksim run" replays the saved file to the same digest.
func TestRewindCompareAndSaveEndToEnd(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	f := newPlaygroundSession(t)
	screen := newScreen(t)
	cockpit := newUIDriver(f)
	press := func(keys ...string) string {
		for _, key := range keys {
			cockpit.Press(screen, key)
		}
		return screenText(screen)
	}
	checkScreen := func(name string) {
		for _, size := range [][2]int{{200, 60}, {120, 40}, {80, 24}} {
			screen.SetSize(size[0], size[1])
			cockpit.WaitForForecast(screen)
			assertGolden(t, fmt.Sprintf("story-%s-%dx%d", name, size[0], size[1]), screenText(screen))
		}
	}
	press(" ")
	for f.Now() < 10*time.Second {
		cockpit.AdvanceWallClock(screen, time.Second/30)
	}
	assert.Contains(t, press(" "), "All is well")
	assert.Contains(t, press("$", "fault crash etcd/leader", "enter"), "API writes fail while etcd elects a leader")
	checkScreen("election")
	press(":", "1:00", "enter")
	checkScreen("elected")

	assert.Contains(t, press(":", "0:10", "enter"), "LOOKING BACK from 1:00")
	press("down", "down", "down", "b")
	assert.Contains(t, screenText(screen), "fault crash worker-1")
	assert.Contains(t, press("enter"), "worker-1 ")
	press(":", "1:30", "enter")
	checkScreen("second-try")
	press("=")
	checkScreen("compared")

	press("esc", "$", "kubectl cordon worker-2", "enter")
	assert.Contains(t, press("u"), "undone: $ kubectl cordon worker-2")
	file := filepath.Join(t.TempDir(), "saved.yaml")
	press("M", "the pager goes off", "enter")
	press("$", "fault crash worker-2", "enter")
	assert.Contains(t, press(":", "save "+file, "enter"), "saved")
	loaded, err := cli.LoadScenarioArgs([]string{file})
	require.NoError(t, err)
	require.Empty(t, loaded[0].Scenario.Warnings, "the last command begins before the end")
	assert.Equal(t, "the pager goes off", loaded[0].Scenario.Notes[0].Text)
	_, result, err := runner.Execute(loaded[0].Scenario, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Equal(t, f.InteractiveRun.Report().FullTrace.Digest(), result.Digest)
}

// Quitting asks for confirmation once if there is unsaved work, and saving never overwrites an unrelated file.
func TestQuittingAndSavingLoseNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("mine.yaml", []byte("mine"), 0o644))
	screen := newScreen(t)
	cockpit := newUIDriver(newPlaygroundSession(t))
	for _, key := range []string{"$", "fault crash worker-1", "enter", ":", "save mine.yaml", "enter", "q"} {
		cockpit.Press(screen, key)
	}
	over := cockpit.HasQuit()
	assert.False(t, over)
	kept, err := os.ReadFile("mine.yaml")
	require.NoError(t, err)
	assert.Equal(t, "mine", string(kept))
	for _, key := range []string{":", "save other.yaml", "enter", "q"} {
		cockpit.Press(screen, key)
	}
	over = cockpit.HasQuit()
	assert.True(t, over)
}

// sigtermScreen is a screen that sends SIGTERM to its own process as soon as anything is drawn.
type sigtermScreen struct{ tcell.SimulationScreen }

func (s sigtermScreen) Show() {
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Signal(syscall.SIGTERM)
	}
}

func TestSignalQuitsTerminalUI(t *testing.T) {
	err := cockpit.RunOnScreen(newPlaygroundSession(t), sigtermScreen{tcell.NewSimulationScreen("UTF-8")}, &cockpit.Options{})
	assert.ErrorIs(t, err, cockpit.ErrInterrupted)
}

// faultInjectingScreen is a screen that injects a fault once the forecast is ready, and quits when the status line suggests
// a fix.
type faultInjectingScreen struct {
	tcell.SimulationScreen
	*session.Session
	faultInjected, fixSuggested bool
}

func (s *faultInjectingScreen) Show() {
	s.SimulationScreen.Show()
	if !s.faultInjected && s.PrecomputeWhileIdle(s.Now(), func() bool { return true }) {
		s.faultInjected = true
		s.InjectKeyBytes([]byte("b"))
		s.InjectKey(tcell.KeyEnter, 0, tcell.ModNone)
	} else if !s.fixSuggested && strings.Contains(screenText(s), "Press a: fault start cp-1") {
		s.fixSuggested = true
		s.InjectKeyBytes([]byte("qq"))
	}
}

func TestFixIsSuggestedWithoutFurtherInput(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	h := &faultInjectingScreen{SimulationScreen: tcell.NewSimulationScreen("UTF-8"), Session: newPlaygroundSession(t)}
	defer time.AfterFunc(time.Minute, func() { h.InjectKeyBytes([]byte("qq")) }).Stop()
	require.NoError(t, cockpit.RunOnScreen(h.Session, h, &cockpit.Options{}))
	assert.True(t, h.fixSuggested)
}

// Rewinding keeps the abandoned timeline, so the user can return to it and compare it with the current one.
func TestRewindKeepsPreviousAttempt(t *testing.T) {
	f := newPlaygroundSession(t)
	press := func(keys ...string) string {
		shown := screensAfterKeys(t, f, 80, 24, keys...)
		return shown[len(shown)-1]
	}
	press("down", "down", "down", "b", "enter", ":", "6:30", "enter")
	press(":", "0:00", "enter", "$", "kubectl scale deployment web --replicas 5", "enter")
	assert.Contains(t, press(":", "1:00", "enter"), "other attempt: press t")
	assert.Contains(t, press("="), "The first difference is at 0:00: fault crash worker-1; only in A.")
	assert.Contains(t, press("=", "pagedown"), "▶ kubectl scale deployment web --replicas 5")
	assert.Contains(t, press("t"), "worker-1 is off")
	assert.Equal(t, 6*time.Minute+30*time.Second, f.Now())
	assert.Contains(t, press("t"), "5/5")
	assert.Equal(t, "playground@1:00?seed=1&do=0:0.002 kubectl scale deployment web --replicas 5", f.ShareLink(time.Minute))

	assert.Contains(t, press("$", "kubectl get po", "tab", "tab"), "poddisruptionbudgets")
	press("esc", "$", "kubectl get pods -w", "enter")
	press("$", "fault crash worker-3", "enter")
	assert.Contains(t, press("ctrl-c"), "stopped: kubectl get pods -w")
}

// Rewinding twice keeps the abandoned timeline that ran the longest.
func TestRewindingTwiceKeepsLongestAttempt(t *testing.T) {
	f := newPlaygroundSession(t)
	f.Advance(time.Minute, neverStopCondition)
	f.Rewind(20 * time.Second)
	f.Rewind(10 * time.Second)
	assert.Equal(t, time.Minute, f.PreviousBranch().End)
	assert.Contains(t, screenAfterForecast(t, f, 80, 24, ":", "tries", "enter"), "until 0:10  (you are here)")
}

// After a user command, the scenario's remaining steps do not run unless the user resumes them, and the screen says so.
func TestUserCommandSuspendsScenarioSteps(t *testing.T) {
	in, err := loadScenario("node-failure")
	require.NoError(t, err)
	f, err := session.New(in.Scenario, session.Options{Seed: 1})
	require.NoError(t, err)
	defer f.Close()
	shown := screensAfterKeys(t, f, 80, 24, "$", "kubectl cordon worker-2", "enter", ":", "3:00", "enter")
	assert.Len(t, f.InteractiveRun.Report().Steps, 1)
	assert.Contains(t, shown[2], "2 steps of the scenario will not run; f resumes it.")
	assert.Contains(t, shown[5], "never    2 steps of the scenario: f resumes it")
	assert.NotContains(t, shown[5], "OFF")

	shown = screensAfterKeys(t, f, 80, 24, ":", "0:30", "enter", "f", ":", "3:00", "enter", "$", "kubectl cordon worker-3", "enter")
	assert.Contains(t, shown[6], "worker-1 has been off since 1:00")
	assert.Contains(t, shown[9], "worker-1 has been off since 1:00", "in spite of another command")
	assert.Contains(t, screensAfterKeys(t, f, 80, 24, "u", "f")[1], "The scenario is paused")
	assert.Len(t, f.SuspendedSteps(), 1)
}

// A fault shows on screen immediately, and the output of one command does not block typing the next.
func TestUIUpdatesImmediately(t *testing.T) {
	f := newPlaygroundSession(t)
	shown := screensAfterKeys(t, f, 80, 24, "down", "down", "down", "b", "enter", "s", "b", "enter", "w", "esc", "up", "l")
	assert.Contains(t, shown[4], "worker-1 has been off since 0:00")
	assert.Contains(t, shown[7], "worker-1 has been off since 0:00")
	assert.Contains(t, shown[8], "worker-1 loses power   ▶ fault crash worker-1", "what no component has noticed")
	assert.NotContains(t, shown[11], "more line", "the last lines of a log are seen first")
	shown = screensAfterKeys(t, f, 80, 24, "u", "u", "u", "$", "kubectl create pdb web --selector app=web --min-available 3", "enter",
		"$", "kubectl drain worker-1 --ignore-daemonsets", "enter", ":", "0:20", "enter", "ctrl-c")
	assert.Contains(t, shown[11], " stays on worker-1: its PDB needs 3 ready and has 3.", "why a drain hangs")
	assert.Contains(t, shown[12], "worker-1 is cordoned")
	shown = screensAfterKeys(t, f, 80, 24, "$", "kubectl get nodes", "enter", ":", "2:00", "enter")
	assert.Contains(t, shown[2], "VERSION")
	assert.Contains(t, shown[5], "playground  2:00")
}

// Pasted commands run one after another at the current time, even if the user views an earlier time meanwhile.
func TestQueuedCommandsRunAtCurrentTime(t *testing.T) {
	f := newPlaygroundSession(t)
	screen := newScreen(t)
	cockpit := newUIDriver(f)
	for _, key := range []string{"$", "sleep 60\npwd\nkubectl cordon worker-2", "enter", "esc", "home"} {
		cockpit.Press(screen, key)
	}
	for i := 0; i < 1000 && len(f.Actions) < 3; i++ {
		cockpit.AdvanceWallClock(screen, time.Second/30)
	}
	require.Len(t, f.Actions, 3)
	assert.Greater(t, f.Actions[1].At, time.Minute)
	assert.Contains(t, screenText(screen), "LOOKING BACK from 1:0")
}

// The screen blames the isolated machine, not its peers. After healing, the forecast no longer predicts any
// consequences.
func TestHealingClearsForecast(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	f := newPlaygroundSession(t)
	shown := screenAfterForecast(t, f, 80, 24, "$", "fault isolate cp-2", "enter", ":", "0:01", "enter")
	assert.Contains(t, shown, "etcd 2/3 !")
	assert.Contains(t, shown, "cut off  etcd+")
	assert.Contains(t, shown, "cp-1     a ·········································  control plane\n")
	assert.Contains(t, shown, "is elected etcd leader")
	assert.NotContains(t, screenAfterForecast(t, f, 80, 24, "h"), "NotReady")
}

// In an old release, controller managers wait for the kernel to detect a dead connection. The forecast shows when that
// happens, instead of claiming that no leader will ever be elected.
func TestForecastIncludesDeadConnectionTimeout(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	in, err := loadScenario("../../test/scenarios/testdata/field/dead-connection-ends.yaml")
	require.NoError(t, err)
	f, err := session.New(in.Scenario, session.Options{Seed: 16}) // both other managers are connected to the lost machine
	require.NoError(t, err)
	defer f.Close()
	shown := screenAfterForecast(t, f, 120, 30, ":", "5:00", "enter")
	assert.Regexp(t, `in 11:\d\d +cp-\d takes over as controller manager`, shown)
}

// An output page scrolls to follow a command's output, like a terminal, unless the user has scrolled up.
func TestOutputPageAutoScrolls(t *testing.T) {
	f := newPlaygroundSession(t)
	screen := newScreen(t)
	cockpit := newUIDriver(f)
	cockpit.Paste(screen, "echo one\nfor i in $(seq 100 200); do echo n$i; sleep 1; done\n")
	wait := func(until int) string {
		for i := 0; i < 1000 && f.Now() < time.Duration(until)*time.Second; i++ {
			cockpit.AdvanceWallClock(screen, time.Second/30)
		}
		return screenText(screen)
	}
	assert.Contains(t, wait(40), "n139")
	cockpit.Press(screen, "k")
	assert.NotContains(t, wait(60), "n142")
	assert.Contains(t, screenText(screen), "n130")
	cockpit.Press(screen, "G")
	assert.Contains(t, wait(80), "n179")
}

func TestNoOutputOfACommandIsLost(t *testing.T) {
	f := newPlaygroundSession(t)
	screenAfter := func(command string) string {
		return screensAfterKeys(t, f, 80, 24, "]", "$", command, "enter")[3]
	}
	assert.Regexp(t, `(?s)line 1.*line 2`, screenAfter("for i in 1 2; do touch a; echo line $i; sleep 1; done"))
	assert.Contains(t, screenAfter("touch a; seq -s, 100 199"), ",199")
}

func TestACommandInACopyOfTheClusterShowsOnlyItsOwnOutput(t *testing.T) {
	f := newPlaygroundSession(t)
	f.TypeCommand("while sleep 0.5; do echo other; done")
	assert.Equal(t, "admin\n", f.PreviewCommandOutput(f.Now(), "sleep 1; hostname", true))
	f.Interrupt()
	f.TypeCommand("fault crash lb-1")
	output := f.PreviewCommandOutput(f.Now(), "kubectl get nodes", true)
	assert.Contains(t, output, "Unable to connect to the server")
	assert.NotContains(t, output, "closed by remote host")
	assert.Regexp(t, `^\n\(still running after 5.s\)\n$`, f.PreviewCommandOutput(f.Now(), "kubectl get nodes", false))
}

func TestCommandsThatWouldMisleadAreNotRun(t *testing.T) {
	f := newPlaygroundSession(t)
	assert.Contains(t, screensAfterKeys(t, f, 80, 24, "$", "cat > note", "enter")[2], "cannot read the keyboard")
	assert.Contains(t, screensAfterKeys(t, f, 80, 24, "$", "kubectl get pod nope", "enter", "$", "echo $?", "enter")[5], "$? is unknown")
	assert.Empty(t, f.Actions)
}

// The status line reports the worst problem, its cause and its fix, even when there are other problems.
func TestStatusLineShowsRootCause(t *testing.T) {
	for i, c := range []struct{ commands, at, sees string }{
		// Some requests still fail until 10:09, but the API can be reached from 10:00.
		{"fault crash cp-2; fault pause haproxy@lb-1 --for 10m", "2:00",
			"haproxy on lb-1 is paused until 10:00: the API is unreachable until 10:00, 3 pods are running but not ready until 10:05."},
		{"fault full-disk cp-2", "0:20",
			"The disk on cp-2 is full: etcd has 2 of 3 members and cannot lose another. Press a: fault heal (all is well in 0:20)."},
		{"ssh worker-1 systemctl stop kubelet", "0:20", "kubelet on worker-1 is stopped. At 0:51 worker-1 becomes " +
			"NotReady. Press a: ssh worker-1 systemctl start kubelet (all is well immediately)."},
		{"ssh worker-1 systemctl stop kubelet", "1:10",
			"kubelet on worker-1 is stopped: 1 pod is running but not ready until 5:52. Press a: ssh worker-1 systemctl " +
				"start kubelet (all is well in 0:01)."},
		{"fault crash worker-1; fault crash lb-1", "0:20",
			"lb-1 and worker-1 are off: the API is unreachable at lb-1:6443, 26% of requests from users are failing, 1 pod down. " +
				"Press a: fault start worker-1 lb-1."},
		{"fault crash cp-1; fault start cp-1", "0:10",
			"cp-1 is booting until 0:29: etcd has 2 of 3 members and cannot lose another."},
		{"kubectl delete service web", "0:20", "All requests from users are failing after kubectl delete service web."},
	} {
		if i%6 > 0 && !thorough.FullSuiteEnabled() {
			continue
		}
		t.Run(c.commands+" "+c.at, func(t *testing.T) {
			keys := []string{}
			for command := range strings.SplitSeq(c.commands, "; ") {
				keys = append(keys, "$", command, "enter")
			}
			shown := screenAfterForecast(t, newPlaygroundSession(t), 156, 24, append(keys, ":", c.at, "enter")...)
			assert.Equal(t, c.sees, strings.TrimSpace(strings.Split(shown, "\n")[1]))
		})
	}
}

// The s key starts the machine named in the status line, and the u key undoes a command together with the Ctrl-C that
// interrupted it.
func TestKeysActOnMachineInStatusLine(t *testing.T) {
	shown := screensAfterKeys(t, newPlaygroundSession(t), 80, 24, "$", "fault crash worker-1", "enter", "$", "fault crash lb-1", "enter", "s")
	assert.Contains(t, shown[6], "$ fault start lb-1")
	shown = screensAfterKeys(t, newPlaygroundSession(t), 80, 24, "$", "kubectl get pods -w", "enter", "esc", "ctrl-c", "u")
	assert.Contains(t, shown[4], "stopped: kubectl get pods -w")
	assert.Contains(t, shown[5], "undone: $ kubectl get pods -w")
	shown = screensAfterKeys(t, newPlaygroundSession(t), 80, 24, "$", "kubectl get nodes", "enter", "u")
	assert.Contains(t, shown[2], "VERSION")
	assert.NotContains(t, shown[3], "VERSION", "what the command printed is undone, too")
}

// The ] and [ keys stop at each timeline event in turn, even while the simulation is running. The E key makes playback
// pause at each event.
func TestPlaybackStopsAtEachTimelineEvent(t *testing.T) {
	f := newSessionAt(t, "node-failure", 0)
	screen := newScreen(t)
	cockpit := newUIDriver(f)
	seconds := func() string {
		clock, _, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(screenText(screen), " node-failure")), " ")
		return clock
	}
	var halted, back, there []string
	for _, key := range []string{"E", ".", ".", ".", "."} { // speed up to 300 times real time
		cockpit.Press(screen, key)
	}
	for range 6 {
		cockpit.Press(screen, " ")
		for strings.Contains(screenText(screen), "PLAYING") {
			cockpit.AdvanceWallClock(screen, time.Second/30)
		}
		halted = append(halted, seconds())
	}
	assert.Equal(t, "1:01", halted[0], "a second after the first step")
	assert.Len(t, slices.Compact(slices.Clone(halted)), 6)
	for _, key := range []string{"E", " "} { // resume playback, so that [ is pressed while the simulation is running
		cockpit.Press(screen, key)
	}
	cockpit.AdvanceWallClock(screen, time.Second/30)
	for range 6 {
		cockpit.Press(screen, "[")
		back = append([]string{seconds()}, back...)
	}
	assert.Equal(t, halted, back)
	for range 6 {
		there = append(there, seconds())
		cockpit.Press(screen, "]")
	}
	assert.Equal(t, halted, there)
	for _, key := range []string{":", "5:00", "enter", "M", "the pager goes off", "enter", "home", "]", "]", "]"} {
		cockpit.Press(screen, key)
	}
	assert.Equal(t, "5:00", seconds(), "at a note")
	assert.Contains(t, screenText(screen), "5:00  note  the pager goes off")
	cockpit.Press(screen, "e")
	assert.Regexp(t, `^\d+:\d\d\.\d\d\d$`, seconds(), "events follow each other within milliseconds")
}

// A link encodes the typed commands, including special characters, and reopens the same run.
func TestLinkEncodesTypedCommands(t *testing.T) {
	f := newPlaygroundSession(t)
	for _, command := range []string{"fault crash worker-1", `echo "100 % & more" > '#notes'
cat '#notes'`, "kubectl scale deployment web --replicas=5"} {
		f.Advance(f.Now()+3*time.Second, neverStopCondition)
		f.TypeCommand(command)
	}
	f.Advance(20*time.Second, neverStopCondition)
	link := f.ShareLink(f.Now())
	loaded, err := (&cli.LoadOptions{}).Load(link)
	require.NoError(t, err)
	again, err := session.New(loaded[0].Scenario, session.Options{Seed: loaded[0].ParsedArg.Seed, Actions: loaded[0].ParsedArg.Actions,
		StartAt: loaded[0].ParsedArg.StartAt})
	require.NoError(t, err, link)
	defer again.Close()
	assert.Equal(t, f.Actions, again.Actions)
	assert.Equal(t, f.InteractiveRun.Report().FullTrace.Digest(), again.InteractiveRun.Report().FullTrace.Digest())
}

// On a control plane node, the w key explains the failing component, not why the Node is Ready.
func TestWhyExplainsFailingComponent(t *testing.T) {
	shown := screensAfterKeys(t, newPlaygroundSession(t), 100, 40, "$", "ssh cp-2 rm /etc/kubernetes/pki/etcd/server.crt; fault kill etcd@cp-2",
		"enter", ":", "0:30", "enter", "down", "w")
	assert.Contains(t, shown[7], "why pod/kube-system/etcd-cp-2")
	assert.Contains(t, shown[7], "container etcd exited")
	assert.Contains(t, shown[7], "listener failed: open /etc/kubernetes/pki/etcd/server.crt")
}

func TestTheCopiedLinkNamesAllFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"a", "b"} {
		require.NoError(t, os.WriteFile(name+".yaml", []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+"}}"), 0o644))
	}
	options := cli.SessionOptions{MoreFiles: []string{"b.yaml"}}
	f, err := options.OpenScenarioAtTime("a.yaml")
	require.NoError(t, err)
	defer f.Close()
	assert.Contains(t, screensAfterKeys(t, f, 80, 24, "m")[0], "ksim play 'a.yaml@0:00?seed=1' b.yaml")
}
