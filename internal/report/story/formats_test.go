package story

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/internal/scenario/runner"
)

// TestJUnitReportsFailures checks for one suite per run and one case per expectation, and that failures include their
// evidence.
func TestJUnitReportsFailures(t *testing.T) {
	run := nodeFailureRun()
	run.Expectations[1].Verdict = runner.VerdictFail
	run.Steps[1].Failed = "exit status 1, wanted 0"
	var out bytes.Buffer
	require.NoError(t, JUnit(&out, []*RunRecord{run}))
	golden.Assert(t, "testdata/junit.xml", out.String())
}

// TestFailureReportEndsWithNextCommand checks that a failed report ends with the verdict, the first failed expectation
// with its evidence, and a suggested command.
func TestFailureReportEndsWithNextCommand(t *testing.T) {
	run := nodeFailureRun()
	run.Lesson, run.Passed = "", false
	run.Expectations[0].Verdict = runner.VerdictFail
	var out bytes.Buffer
	WriteText(&out, run, Style{Width: 80})
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	require.Greater(t, len(lines), 3)
	assert.True(t, strings.HasPrefix(lines[len(lines)-4], "fail"), lines[len(lines)-4])
	assert.Contains(t, lines[len(lines)-3], "NotReady comes a grace period after")
	assert.Contains(t, lines[len(lines)-1], "ksim why node-failure")
}

// TestRepeatedEventsAreCollapsed checks that an event repeated a hundred times is reported once, with a count.
func TestRepeatedEventsAreCollapsed(t *testing.T) {
	run := nodeFailureRun()
	last := run.Trace[len(run.Trace)-1]
	for range 99 {
		run.Trace = append(run.Trace, last)
	}
	var out bytes.Buffer
	WriteText(&out, run, Style{Width: 80})
	assert.Equal(t, 1, strings.Count(out.String(), "a thing happened"))
	assert.Contains(t, out.String(), "a thing happened (100 times)")
}
