package story

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
)

// TestJUnitTellsFailures: a suite a run, a case an expectation; a failure carries its evidence.
func TestJUnitTellsFailures(t *testing.T) {
	run := nodeFailure()
	run.Expectations[1].Verdict = runner.Fail
	run.Steps[1].Failed = "exit status 1, wanted 0"
	var out bytes.Buffer
	require.NoError(t, JUnit(&out, []*Run{run}))
	golden(t, "junit.xml", out.Bytes())
}

// TestFailureEndsWithWhatToDo: verdict, the first expectation that did not hold with its evidence, the next command.
func TestFailureEndsWithWhatToDo(t *testing.T) {
	run := nodeFailure()
	run.Lesson, run.Passed = "", false
	run.Expectations[0].Verdict = runner.Fail
	var out bytes.Buffer
	Text(&out, run, Style{Width: 80})
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	require.Greater(t, len(lines), 3)
	assert.True(t, strings.HasPrefix(lines[len(lines)-4], "fail"), lines[len(lines)-4])
	assert.Contains(t, lines[len(lines)-3], "NotReady comes a grace period after")
	assert.Contains(t, lines[len(lines)-1], "ksim why node-failure")
}

// TestLongRunsAreFolded: what is said a hundred times is said once, with a count.
func TestLongRunsAreFolded(t *testing.T) {
	run := nodeFailure()
	last := run.Trace[len(run.Trace)-1]
	for range 99 {
		run.Trace = append(run.Trace, last)
	}
	var out bytes.Buffer
	Text(&out, run, Style{Width: 80})
	assert.Equal(t, 1, strings.Count(out.String(), "a thing happened"))
	assert.Contains(t, out.String(), "a thing happened (100 times)")
}
