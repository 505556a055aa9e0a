package main

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/gdamore/tcell/v2"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
)

// Random input at any screen size does not crash the terminal UI, and the saved session replays to the same digest. A
// failure prints its seed and how to rerun it.
func TestRandomInputSavesReplayableSession(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	if flag.Lookup("rapid.checks").Value.String() == "100" { // -rapid.checks still has its default value
		require.NoError(t, flag.Set("rapid.checks", "4"))
		// A fixed seed repeats the same keys; pass -rapid.checks=300 to try others.
		require.NoError(t, flag.Set("rapid.seed", "1"))
	}
	t.Chdir(t.TempDir())
	keys := []string{" ", "]", "[", ",", ".", "e", "left", "right", "end", "up", "down", "b", "enter", "enter", "s", "h",
		"u", "f", "f", "w", "d", "y", "l", "t", "t", "=", "m", "?", "$", ":", "tab", "esc", "esc", "ctrl-c", "pagedown", "x",
		"backspace"}
	lines := []string{"cd /tmp; X=1; sleep 20", "pwd; echo $X", "kubectl get pods -w", "ssh worker-2", "exit",
		"sleep 100 &", "wait", "jobs", "kubectl drain worker-2 --ignore-daemonsets", "fault crash cp-1",
		"fault crash cp-2 cp-3", "fault start cp-1 cp-2 cp-3", "nonsense 'x", "cat", "wait 90s",
		"kubectl get pods -A -w | grep web", "cat > /tmp/note <<EOF\n日本語\nEOF\ncat /tmp/note", "kubectl delete pod --all",
		"ssh worker-1 reboot", "kubectl edit deployment web", "kubectl apply -f -", "etcdctl snapshot save a.db", "vi x",
		"top", "kubectl logs -f -l app=web", "kubectl exec -it deploy/web -- sh", "yes | head -5",
		"fault partition cp-1", "fault heal", "watch kubectl get nodes", "kubectl port-forward svc/web 80",
		":events", ":etcd", ":scenario", ":traffic", ":story", ":machines", "(sleep 30; reboot) &", "exec bash",
		"su - nobody", "read x; echo $x",
		"echo a\necho b", "until pwd; do\nsleep 1; done", "hint", "status", "done",
		"kubectl rollout restart deployment web", ":1:30", ":0:07", ":pods", ":until t > duration(\"20s\")"}
	rapid.Check(t, func(t *rapid.T) {
		words := append([]string{"playground", "node-failure", "drain-budget"}, scenario.Builtins()...)
		word := rapid.SampledFrom(words).Draw(t, "scenario")
		in, err := loadScenario(word)
		require.NoError(t, err)
		options := session.Options{ScenarioName: word}
		if word == "drain-budget" && rapid.Bool().Draw(t, "as a drill") {
			options.DrillSubcommand = "play"
		}
		options.Seed = rapid.Uint64Range(1, 9).Draw(t, "seed")
		f, err := session.New(in.Scenario, options)
		require.NoError(t, err)
		defer f.Close()
		screen := tcell.NewSimulationScreen("UTF-8")
		require.NoError(t, screen.Init())
		defer screen.Fini()
		cockpit := newUIDriver(f)
		for range 30 {
			switch rapid.IntRange(0, 9).Draw(t, "kind") {
			case 0:
				screen.SetSize(rapid.IntRange(1, 200).Draw(t, "width"), rapid.IntRange(1, 60).Draw(t, "height"))
			case 1:
				width, height := screen.Size()
				cockpit.Click(screen, rapid.IntRange(0, width-1).Draw(t, "x"), rapid.IntRange(0, height-1).Draw(t, "y"),
					rapid.SampledFrom([]tcell.ButtonMask{tcell.Button1, tcell.WheelUp, tcell.WheelDown}).Draw(t, "button"))
			case 2:
				cockpit.AdvanceWallClock(screen, time.Duration(rapid.IntRange(1, 3000).Draw(t, "ms"))*time.Millisecond)
			case 3:
				text := rapid.SliceOfN(rapid.SampledFrom(lines), 1, 4).Draw(t, "pasted")
				cockpit.Paste(screen, strings.Join(text, "\n")+"\n")
			case 4, 5:
				for _, key := range []string{"esc", "esc", "$", rapid.SampledFrom(lines).Draw(t, "line"), "enter"} {
					cockpit.Press(screen, key)
				}
			default:
				cockpit.Press(screen, rapid.SampledFrom(keys).Draw(t, "key"))
			}
			for _, wrong := range []string{"%!", "<nil>", "{{"} { // signs of a broken format string or template
				require.NotContains(t, screenText(screen), wrong)
			}
			if cockpit.HasQuit() {
				break
			}
		}
		if options.DrillSubcommand != "" {
			f.Advance(f.Drill.Attempt.TimeLimit()+time.Hour, func() bool { return f.Drill.Result != nil })
			saved := f.Save()
			typed, err := drill.ReadSession("saved.yaml", saved)
			require.NoError(t, err)
			result, err := drill.Replay(in.Scenario, typed, drill.Options{})
			require.NoError(t, err)
			require.Equal(t, f.Drill.Result.Digest, result.Digest, string(saved))
			return
		}
		saved := f.Save()
		again, err := scenario.Parse(scenario.Source{Name: "saved.yaml", Data: saved})
		require.NoError(t, err, string(saved))
		_, result, err := runner.Execute(again, runner.Options{OmitEvents: true})
		require.NoError(t, err)
		require.Equal(t, f.InteractiveRun.Report().FullTrace.Digest(), result.Digest, string(saved))
	})
}
