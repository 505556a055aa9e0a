package main

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// runUntilPoll runs a command on one core, and presses Ctrl-C when the command polls for it for the nth time. It also returns the
// number of polls.
func runUntilPoll(command string, n int) (out studyOutput, polls int) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var stdout, stderr bytes.Buffer
	s := bufferedStreams()
	s.Out, s.Err = &stdout, &stderr
	s.Interrupts = &cli.InterruptRouter{FakeCtrlCPressed: func() bool {
		polls++
		return polls == n
	}}
	err := newRootCommand(s, strings.Fields(command)).Execute()
	if err != nil {
		stderr.WriteString(err.Error())
	}
	return studyOutput{cli.ExitStatusOf(err), stdout.String(), stderr.String()}, polls
}

func interruptAt(t *testing.T, command string, poll int) studyOutput {
	t.Helper()
	out, _ := runUntilPoll(command, poll)
	require.Equal(t, cli.ExitInterrupted, out.status, "%s, at poll %d: %s", command, poll, out.stderr)
	return out
}

func TestCtrlCGivesTheFinishedPartOfAStudy(t *testing.T) {
	const whatif = "whatif -f nodes.yaml -f web.yaml --for 2m"
	for _, c := range []struct {
		command        string
		percent        int // how much of the work is done at Ctrl-C
		want, unwanted string
		onlyThorough   bool
	}{
		{command: "sweep mine.yaml --set disk.fsync=1ms,7ms", percent: 75, want: `1 of 2 combinations.*fsync +1ms`, unwanted: `7ms`},
		{command: whatif, percent: 60, want: `There is no verdict.*worst case so far`, unwanted: `"verdict"|failedRequirements`},
		{command: whatif + " --maintenance --save plan.yaml", percent: 95, want: `no maintenance plan`,
			unwanted: `to upgrade|"maintenance"`, onlyThorough: true},
		{command: whatif + " --change budget.yaml", percent: 100, want: `changed cluster`,
			unwanted: `"verdict"|"findings"`, onlyThorough: true},
		{command: "check election --seeds 3", percent: 60, want: `election: stopped after`, unwanted: `: ok|"pass"`},
		{command: "check election mine.yaml --seeds 2", percent: 99, want: `election: ok.*mine: stopped.*"never holds" fails`,
			unwanted: `mine: ok`, onlyThorough: true},
		{command: "topology compare small.yaml", percent: 60, want: `DOWN.*not finished`, unwanted: `"verdict"|"sets"|The smallest sets`},
		{command: "topology compare small.yaml --budget 0s --failures 1", percent: 95, want: `matrix is complete.*too low`,
			unwanted: `Appendix|not finished`, onlyThorough: true},
	} {
		t.Run(c.command, func(t *testing.T) {
			if c.onlyThorough {
				thorough.SkipUnlessAll(t)
			}
			enterStudyFolder(t)
			whole, polls := runUntilPoll(c.command, math.MaxInt)
			require.NoError(t, os.RemoveAll("plan.yaml"))
			assert.Regexp(t, `^PARTIAL RESULT: `, interruptAt(t, c.command, 1).stdout)

			poll := polls * c.percent / 100
			text := strings.ReplaceAll(interruptAt(t, c.command, poll).stdout, "\n", " ")
			assert.Regexp(t, `^PARTIAL RESULT: .*`+c.want, text)
			out := interruptAt(t, c.command+" -o json --results runs", poll)
			var document struct{ Interrupted bool }
			require.NoError(t, json.Unmarshal([]byte(out.stdout), &document))
			assert.True(t, document.Interrupted)
			assert.NotRegexp(t, c.unwanted, text+out.stdout)
			assert.NoFileExists(t, "plan.yaml")

			continued, _ := runUntilPoll(c.command+" --results runs", math.MaxInt)
			assert.Equal(t, whole.stdout, continued.stdout, "no run that was cut short is kept")
		})
	}
}

func TestEveryFormatOfRunShowsThatRunsAreMissing(t *testing.T) {
	enterStudyFolder(t)
	_, polls := runUntilPoll("run election --runs 2", math.MaxInt)
	const two = "run election node-failure --runs 2"
	assert.Contains(t, interruptAt(t, two+" --html page.html", polls).stdout, "==> node-failure <==\ninterrupted before there was a result")
	page, err := os.ReadFile("page.html")
	require.NoError(t, err)
	assert.Regexp(t, `<h1>node-failure</h1>\s*<p[^>]*>Interrupted`, string(page))

	var documents []struct{ Interrupted bool }
	require.NoError(t, json.Unmarshal([]byte(interruptAt(t, two+" -o json", polls).stdout), &documents))
	assert.Equal(t, []struct{ Interrupted bool }{{false}, {true}}, documents)

	const series = "run election --runs 5"
	assert.Regexp(t, `"interrupted":true,"missingRuns":3}\n$`, interruptAt(t, series+" -o jsonl", polls).stdout)
	assert.Empty(t, interruptAt(t, series+" -o film", polls).stdout)
}

func TestCtrlCReportsStoredRunsEvenIfTheirPageIsMissing(t *testing.T) {
	enterStudyFolder(t)
	runUntilPoll("run election --runs 2 --results runs", math.MaxInt)
	out := interruptAt(t, "run election --runs 5 --results runs --html page.html --junit report.xml", 1)
	assert.Contains(t, out.stdout, "interrupted after 2 of 5 runs")
	for _, file := range []string{"page.html", "report.xml"} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.Contains(t, string(text), "after 2 of 5 runs", file)
	}
}

func TestCtrlCLeavesFormatsForOtherProgramsEmpty(t *testing.T) {
	enterStudyFolder(t)
	for _, command := range []string{
		"whatif -f nodes.yaml -f web.yaml -o sarif",
		"topology compare small.yaml -o html",
		"run node-failure --experiment shell",
	} {
		out := interruptAt(t, command, 1)
		assert.Empty(t, out.stdout, command)
		assert.Contains(t, out.stderr, "PARTIAL RESULT: ", command)
	}
}

func TestCtrlCGivesTheSmallestFailingScenarioSoFar(t *testing.T) {
	enterStudyFolder(t)
	const command = "shrink mine.yaml"
	assert.Empty(t, interruptAt(t, command, 1).stdout)
	_, polls := runUntilPoll(command, math.MaxInt)
	smaller := interruptAt(t, command, polls*9/10).stdout
	assert.Regexp(t, `^# PARTIAL RESULT`, smaller)
	require.NoError(t, os.WriteFile("smaller.yaml", []byte(smaller), 0o644))
	assert.Equal(t, cli.ExitFailed, runStudy(t, "run", "smaller.yaml").status)
}

func TestCtrlCGivesNoScoreToAFileThatWasNotReplayed(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("small.yaml", []byte(powerOnDrillYAML), 0o644))
	for _, file := range []string{"ann.sh", "bob.sh"} {
		require.NoError(t, os.WriteFile(file, []byte("fault start worker-1 worker-2"), 0o644))
	}
	const command = "grade small.yaml ann.sh bob.sh"
	table := interruptAt(t, command, 1).stdout
	assert.Regexp(t, `(?s)^PARTIAL RESULT: 1 of 2 files.*ann +4/4`, table)
	document := interruptAt(t, command+" -o json", 1).stdout
	assert.Contains(t, document, `"interrupted": true`)
	assert.NotContains(t, table+document, "bob")

	duringDebriefs := interruptAt(t, command+" -o html", 3)
	assert.Empty(t, duringDebriefs.stdout)
	assert.Regexp(t, `bob +4/4`, duringDebriefs.stderr)
}
