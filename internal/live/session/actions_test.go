package session

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// A session that opens at 40s begins at the time of an event, because the first sleep ends then.
const sleepingScenario = "ksim: 1\nname: sleeping\ncluster: {topology: single, workers: 0}\nsteps: [{at: 10s, run: sleep 30; sleep 60}]\n"

func openSleepingScenario(t *testing.T, startAt time.Duration) *Session {
	parsed, err := scenario.Parse(scenario.Source{Name: "sleeping", Data: []byte(sleepingScenario)})
	require.NoError(t, err)
	s, err := New(parsed, Options{Seed: 1, StartAt: startAt})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

// outputOf runs a command at the prompt, and returns what it has printed.
func outputOf(s *Session, command string) string {
	s.TakeOutput()
	s.RunBlockingCommand(runner.RecordedCommand{Run: command}, nil)
	return s.TakeOutput()
}

func TestCtrlCKeepsTheVariablesOfTheInterruptedLine(t *testing.T) {
	s := openSleepingScenario(t, 0)
	s.TypeCommand("node=cp-1; sleep 100")
	s.Advance(5*time.Second, neverStopCondition)
	s.Interrupt()
	assert.Equal(t, "cp-1\n", outputOf(s, "echo $node"))
}

func TestCtrlCStopsACommandThatHasAnEventInEveryMillisecond(t *testing.T) {
	s := openSleepingScenario(t, 0)
	s.TypeCommand("for i in $(seq 5000); do sleep 0.001; done")
	s.Advance(1500*time.Millisecond, neverStopCondition)
	s.Interrupt()
	assert.Less(t, s.Now(), 2*time.Second)
	assert.False(t, s.IsCommandRunning())

	reopened, err := New(s.Scenario, Options{Seed: 1, Actions: s.Actions, StartAt: s.Now()})
	require.NoError(t, err)
	defer reopened.Close()
	assert.Equal(t, s.Actions, reopened.Actions)
}

func TestThePromptOfAnEarlierTimeIsThatAfterARewind(t *testing.T) {
	for _, at := range []time.Duration{5 * time.Second, 15 * time.Second, 25 * time.Second} {
		s := openSleepingScenario(t, 9*time.Second)
		s.TypeCommand("ssh cp-1")
		s.Advance(20*time.Second, neverStopCondition)
		s.TypeCommand("exit")
		s.Advance(30*time.Second, neverStopCondition)
		shown := s.PromptAt(at)
		assert.Equal(t, at == 15*time.Second, shown.IsNested, at)
		s.Rewind(at)
		assert.Equal(t, s.PromptAt(at), shown, at)
	}
}

func TestARebootEndsALogin(t *testing.T) {
	s := openSleepingScenario(t, 0)
	outputOf(s, "ssh cp-1")
	outputOf(s, "reboot")
	s.Advance(5*time.Minute, neverStopCondition)
	assert.Equal(t, "Connection to cp-1 closed by remote host.\n", outputOf(s, "hostname"))
	assert.Equal(t, "admin\n", outputOf(s, "hostname"))
}

func TestALineResumesOnlyAfterItHasLeftEveryLostLogin(t *testing.T) {
	s := openSleepingScenario(t, 0)
	outputOf(s, "ssh cp-1")
	outputOf(s, "sudo -i")
	output := outputOf(s, "fault crash cp-1; date; exit; hostname; exit; hostname; sleep 1 && fault start cp-1; sleep 60")
	assert.Contains(t, output, "connection is closed: hostname\nadmin\n")

	outputOf(s, "ssh cp-1")
	output = outputOf(s, "fault crash cp-1; date; sudo -i; exit; hostname; sleep 1 && fault start cp-1")
	assert.Contains(t, output, "connection is closed: hostname\n")
	assert.True(t, s.run.Cluster.Machine("cp-1").Up())
}

func TestWhatDoesNotNeedALostMachineStillRuns(t *testing.T) {
	s := openSleepingScenario(t, 0)
	outputOf(s, "ssh cp-1")
	output := outputOf(s, "fault crash cp-1; date; sleep 30; fault start cp-1; hostname; exit; hostname")
	assert.True(t, strings.HasSuffix(output, "connection is closed: hostname\nadmin\n"), output)
	assert.Greater(t, s.Now(), 30*time.Second)
	assert.True(t, s.run.Cluster.Machine("cp-1").Up())
}

func TestAnUnsetVariableEndsOnlyTheLineAtAPrompt(t *testing.T) {
	s := openSleepingScenario(t, 0)
	assert.Equal(t, "bash: node: unbound variable\n", outputOf(s, "set -u; echo $node; echo later"))
	assert.False(t, s.PromptClosed())
}

func TestRewindingIntoABlockingCommandSaysWhereItStopped(t *testing.T) {
	s := openSleepingScenario(t, 0)
	outputOf(s, "sleep 120")
	s.Rewind(time.Minute)
	assert.Contains(t, strings.Join(s.TakeMessages(), "\n"), "it is 2:00 instead of 1:00")
}

func TestTheFirstCommandKeepsItsTimeWhenSavedOrReplayed(t *testing.T) {
	for _, startAt := range []time.Duration{40 * time.Second, 40500 * time.Millisecond} {
		for _, undo := range []bool{false, true} {
			t.Run(fmt.Sprintf("at %s, undo %t", startAt, undo), func(t *testing.T) {
				s := openSleepingScenario(t, startAt)
				s.RunBlockingCommand(runner.RecordedCommand{Run: "kubectl create configmap first"}, nil)
				if undo {
					s.RunBlockingCommand(runner.RecordedCommand{Run: "kubectl create configmap second"}, nil)
					s.Undo()
				}

				saved, err := scenario.Parse(scenario.Source{Name: "saved", Data: s.Save()})
				require.NoError(t, err)
				require.Len(t, saved.Steps, 2)
				require.NotNil(t, saved.Steps[1].At)
				assert.InDelta(t, startAt, *saved.Steps[1].At, float64(10*time.Millisecond))
			})
		}
	}
}

func TestASavedSessionKeepsItsTimeAndItsLastNoteBetweenTwoEvents(t *testing.T) {
	const now = 2*time.Minute + 345*time.Millisecond
	s := openSleepingScenario(t, now)
	require.Less(t, s.run.Now(), now, "the test needs a time at which nothing happens")
	s.AddTimelineNote(now, "look here")

	saved, err := scenario.Parse(scenario.Source{Name: "saved", Data: s.Save()})
	require.NoError(t, err)
	assert.Equal(t, []scenario.Note{{At: now, Text: "look here"}}, saved.Notes)
	assert.InDelta(t, now, *saved.Duration, float64(time.Millisecond))
}

// replayOfSaved saves a session and runs the file. It fails the test unless each step ends as it did in the session.
func replayOfSaved(t *testing.T, s *Session) *runner.Result {
	saved, err := scenario.Parse(scenario.Source{Name: "saved", Data: s.Save()})
	require.NoError(t, err)
	_, result, err := runner.Execute(saved, runner.Options{})
	require.NoError(t, err)
	require.Equal(t, runner.VerdictPass, result.Verdict, result.Expectations)
	return result
}

func TestAReplayNumbersJobsAsThePromptDid(t *testing.T) {
	s := openSleepingScenario(t, 0)
	for _, command := range []string{"sleep 1 &", "sleep 5", "sleep 20 &", "kill %1"} {
		outputOf(s, command)
	}
	require.Zero(t, s.ExitStatus())
	replayOfSaved(t, s)
}

func TestAReplaySurvivesAnUnsetVariableAsThePromptDid(t *testing.T) {
	s := openSleepingScenario(t, 0)
	for _, command := range []string{"trap 'kubectl create configmap cleanup' EXIT", "set -u; echo $node", "kubectl get configmap cleanup"} {
		outputOf(s, command)
	}
	require.Equal(t, 1, s.ExitStatus())
	replayOfSaved(t, s)
}

func TestTheSameCommandMayReadFromTheKeyboardTwice(t *testing.T) {
	s := openSleepingScenario(t, 0)
	for range 2 {
		s.RunBlockingCommand(runner.RecordedCommand{Run: "read answer", Input: "y\n"}, nil)
	}
	replayOfSaved(t, s)
}

func TestASavedSessionKeepsTheTimesAfterASkippedStepAndBeforeALateProbe(t *testing.T) {
	parsed, err := scenario.Parse(scenario.Source{Name: "skipping", Data: []byte(`ksim: 1
name: skipping
cluster: {topology: single, workers: 0}
duration: 10m
traffic: [{name: reads, api: read, begins: 5m}]
steps:
  - {when: '!machines["cp-1"].up', timeout: 1m, run: echo never}
  - {after: 10s, run: echo later}
  - {at: 30s, run: echo overdue}
`)})
	require.NoError(t, err)
	s, err := New(parsed, Options{Seed: 1, StartAt: 90 * time.Second})
	require.NoError(t, err)
	defer s.Close()
	assert.Equal(t, 70*time.Second, replayOfSaved(t, s).Steps[0].T)
}

func TestASaveSaysThatItLeavesOutLaterNotes(t *testing.T) {
	s := openSleepingScenario(t, time.Minute)
	s.AddTimelineNote(30*time.Second, "a note")
	assert.Empty(t, s.DescribePartialSave())
	s.Rewind(10 * time.Second)
	assert.Equal(t, " up to 0:10, without later notes", s.DescribePartialSave())
}
