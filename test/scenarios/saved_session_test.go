package scenarios_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// runSession types commands into a sandbox starting at the given time, and interrupts any that run for more than an
// hour. It returns the saved scenario, the run and its result.
func runSession(t *testing.T, s *scenario.Scenario, at time.Duration, commands ...string) (saved string, r *runner.ScenarioRun, result *runner.Result) {
	t.Helper()
	r, err := runner.NewRun(s.InteractiveCopy(at), runner.Options{})
	require.NoError(t, err)
	require.NoError(t, r.Prepare())
	require.NoError(t, r.RunUntilPrompt(at))
	for _, text := range commands {
		began := r.Now()
		for typed := r.TypeCommand(text); !typed.Done(); {
			require.NoError(t, r.Step())
			if r.Now() > began+time.Hour {
				require.NoError(t, typed.Interrupt())
				began = r.Now()
			}
		}
	}
	text, err := r.Save(runner.SaveOptions{SavedBy: "ksim v1"})
	require.NoError(t, err)
	r.EndAfter(0)
	for !r.Ended() {
		require.NoError(t, r.Step())
	}
	return string(text), r, r.Finish()
}

func TestSavedSessionReplaysExactly(t *testing.T) {
	s := parseScenario(t, "start.yaml", `ksim: 1
name: start
seed: 7
params: {workers: 2}
cluster: {kubernetes: 1.30, workers: "${workers}", controlPlanes: 1}
manifests: [dep.yaml]
files: {admin: {note.txt: "a ${HOME} b\n"}}
traffic: [{name: web, api: read, every: 1s}]
steps: [{at: 1m, run: fault crash worker-1}]
expect: [{name: never, never: "true"}]
`)
	text, live, want := runSession(t, s, 0, "kubectl get pods", "fault crash worker-2",
		`wait until nodes["worker-2"].ready == "Unknown" && t > duration("1m")`, "nonsense 'x'",
		"nonsense | kubectl port-forward x | cat", "cat note.txt; ssh cp-1",
		"crictl ps | wc -l", "journalctl -f -u kubelet", "sleep 90\nexit", "kubectl get nodes",
		"kubectl get nodes -w > log &", "(sleep 100; echo late) &", "kubectl get pods -w | grep -v nothing | cat",
		"fault start worker-2",
		"wait until nodes[\"worker-2\"].ready == \"True\"", "kill %1; wait; cat log | tail -1; echo $RANDOM")
	require.Equal(t, runner.VerdictPass, want.Verdict)
	require.Equal(t, "a ${HOME} b\n", want.Steps[5].Stdout)
	require.Equal(t, 130, want.Steps[7].ExitCode)
	_, got, err := runner.Execute(parseScenario(t, "saved.yaml", text), runner.Options{})
	require.NoError(t, err)
	require.Empty(t, failedExpectations(got), text)
	for i := range got.Steps {
		got.Steps[i].Line = want.Steps[i].Line // typed commands have no source line
	}
	require.Equal(t, want.Steps, got.Steps)
	require.Equal(t, live.Kernel.Trace().Digest(), got.Digest, text)
}

// A prompt that opens in the middle of a scenario sees the effects of earlier steps, but not of later ones. Commands
// typed there replay after the earlier steps.
func TestSessionBeginsInTheMiddleOfAScenario(t *testing.T) {
	s := parseScenario(t, "start.yaml", `ksim: 1
name: start
cluster: {workers: 2}
steps:
  - {at: 1m, run: cd /tmp; fault crash worker-1}
  - {when: 'nodes["worker-1"].ready == "Unknown"', run: echo $PWD > seen}
  - {after: 1m, run: fault start worker-1}
`)
	text, live, want := runSession(t, s, 150*time.Second, "cat seen", "kubectl get nodes | grep -c NotReady", "wait 5m",
		"kubectl get nodes | grep -c NotReady")
	require.Equal(t, "/tmp\n", want.Steps[2].Stdout)
	require.Equal(t, 150.0, want.Steps[2].T.Seconds())
	require.Equal(t, "1\n", want.Steps[5].Stdout, "nobody starts it")
	_, got, err := runner.Execute(parseScenario(t, "saved.yaml", text), runner.Options{})
	require.NoError(t, err)
	require.Empty(t, failedExpectations(got), text)
	require.Equal(t, live.Kernel.Trace().Digest(), got.Digest, text)
}

// A command typed while another is still running gets a second terminal on the same machine and directory, and both
// replay exactly.
func TestConcurrentTypedCommandsReplay(t *testing.T) {
	s := parseScenario(t, "start.yaml", `ksim: 1
name: start
cluster: {workers: 1, controlPlanes: 1}
`)
	live, err := runner.NewRun(s.InteractiveCopy(0), runner.Options{})
	require.NoError(t, err)
	require.NoError(t, live.Prepare())
	var typed []*runner.InteractiveCommand
	for i, command := range []string{"cd /tmp; A=1; sleep 1 &", "cd /etc; sleep 100", "pwd; echo $A", "ssh worker-1",
		"sleep 200", "hostname", "jobs; wait; kubectl get pods -w", "fault crash worker-1"} {
		require.NoError(t, live.RunUntilPrompt(time.Duration(i+1)*7*time.Second+time.Millisecond))
		typed = append(typed, live.TypeCommand(command))
	}
	require.NoError(t, live.RunUntilPrompt(150*time.Second))
	require.True(t, typed[1].Done())
	require.False(t, typed[4].Done() && typed[4].ExitCode() == 0)
	text, err := live.Save(runner.SaveOptions{SavedBy: "ksim v1"})
	require.NoError(t, err)
	require.Equal(t, "/tmp\n1\n", live.PartialResult().Steps[2].Stdout)
	require.Equal(t, "worker-1\n", live.PartialResult().Steps[5].Stdout)
	_, got, err := runner.Execute(parseScenario(t, "saved.yaml", string(text)), runner.Options{})
	require.NoError(t, err)
	require.Empty(t, failedExpectations(got), string(text))
	require.Equal(t, live.Kernel.Trace().Digest(), got.Digest, string(text))
}

// After the first typed command, a scenario's remaining steps are either dropped or continue alongside it, each with
// its own time, delay or condition. Both variants replay exactly.
func TestScenarioStepsCanContinueAlongsideTypedCommands(t *testing.T) {
	s := parseScenario(t, "start.yaml", `ksim: 1
name: start
cluster: {workers: 2, controlPlanes: 1}
steps:
  - {at: 5s, run: X=1}
  - {name: command 3, at: 10s, run: sleep 20}
  - {after: 5s, run: "echo $X", on: admin}
  - {at: 60s, run: fault crash worker-1}
  - {when: 'nodes["worker-1"].ready == "Unknown"', run: echo seen}
  - {when: "false", timeout: 30s, run: echo never}
  - {after: 2m, run: sleep 1000, background: true}
  - {after: 1s, run: fault start worker-1}
`)
	runFor := func(follows bool) []string {
		live, err := runner.NewRun(s.InteractiveCopy(scenario.MaxDuration), runner.Options{})
		require.NoError(t, err)
		require.NoError(t, live.Prepare())
		for i, command := range []string{"hostname", "ssh worker-2", "hostname; sleep 100"} {
			require.NoError(t, live.RunUntilPrompt(time.Duration(15+20*i)*time.Second+time.Millisecond))
			live.TypeCommand(command)
			if i == 0 {
				require.Len(t, live.SkippedSteps(), 6)
				live.SetRunRemainingSteps(follows)
			}
		}
		require.NoError(t, live.RunUntilPrompt(6*time.Minute))
		text, err := live.Save(runner.SaveOptions{SavedBy: "ksim v1"})
		require.NoError(t, err)
		_, got, err := runner.Execute(parseScenario(t, "saved.yaml", string(text)), runner.Options{})
		require.NoError(t, err)
		require.Empty(t, failedExpectations(got), string(text))
		require.Equal(t, live.Kernel.Trace().Digest(), got.Digest, string(text))
		var steps []string
		for _, step := range live.PartialResult().Steps {
			at := scenario.FormatScenarioTime(step.T)
			steps = append(steps, at+" "+step.Command+": "+strings.TrimSpace(step.Stdout))
		}
		return steps
	}
	require.Equal(t, []string{"0:05 X=1: ", "0:10 sleep 20: ", "0:15 hostname: admin", "0:35 ssh worker-2: ",
		"0:55 hostname; sleep 100: worker-2"}, runFor(false))
	require.Equal(t, []string{"0:05 X=1: ", "0:10 sleep 20: ", "0:15 hostname: admin", "0:35 echo $X: 1",
		"0:35 ssh worker-2: ", "0:55 hostname; sleep 100: worker-2", "1:00 fault crash worker-1: ", "1:48.3 echo seen: seen",
		"4:18.3 sleep 1000: ", "4:19.3 fault start worker-1: "}, runFor(true))
}

// A step that was still waiting for its condition when a command was typed leaves no trace, so the saved file can omit
// it.
func TestWaitingStepIsOmittedFromSavedSession(t *testing.T) {
	s := parseScenario(t, "start.yaml", `ksim: 1
name: start
cluster: {workers: 1, controlPlanes: 1}
steps:
  - {when: 't > duration("4s") && etcd.leader == ""', timeout: 10s, run: echo never}
  - {when: 't > duration("20s")', run: echo 20}
  - {when: 't > duration("40s") && etcd.leader == ""', run: echo never}
`)
	text, live, want := runSession(t, s, time.Minute, "hostname")
	require.Len(t, want.Steps, 2)
	require.Equal(t, 20*time.Second, want.Steps[0].T.Round(time.Microsecond))
	_, got, err := runner.Execute(parseScenario(t, "saved.yaml", text), runner.Options{})
	require.NoError(t, err)
	require.Equal(t, live.Kernel.Trace().Digest(), got.Digest, text)
}
