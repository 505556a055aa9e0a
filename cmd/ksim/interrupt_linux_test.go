package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"ksim/internal/ui/cli"
)

// A built-in scenario runs in the process that gets the signal, and a file in its child.
func TestSIGTERMGivesAPartialResult(t *testing.T) {
	for _, scenario := range []string{"election", "mine.yaml"} {
		t.Run(scenario, func(t *testing.T) {
			enterStudyFolder(t)
			var stdout, stderr bytes.Buffer
			process := exec.CommandContext(t.Context(), "ksim", "run", scenario, "--runs", "1000", "--results", "runs")
			process.Stdout = &stdout
			process.Stderr = &stderr
			require.NoError(t, process.Start())
			awaitFirstResults(t)

			require.NoError(t, process.Process.Signal(syscall.SIGTERM))
			require.Error(t, process.Wait())
			assert.Equal(t, cli.ExitTerminated, process.ProcessState.ExitCode(), stderr.String())
			assert.Regexp(t, `interrupted after \d+ of 1000 runs`, stdout.String())
			assert.NotContains(t, stderr.String(), "Ctrl-C")
		})
	}
}

// The kernel's OOM killer may choose only the child, which does the work.
func TestKilledChildGivesAStatusForWhichTheJobRetries(t *testing.T) {
	enterStudyFolder(t)
	var stderr bytes.Buffer
	process := exec.CommandContext(t.Context(), "ksim", "run", "mine.yaml", "--runs", "1000", "--results", "runs", "--shard", "1/2")
	process.Stderr = &stderr
	require.NoError(t, process.Start())
	awaitFirstResults(t)

	require.NoError(t, syscall.Kill(childOf(t, process.Process.Pid), syscall.SIGKILL))
	require.Error(t, process.Wait())
	assert.Contains(t, stderr.String(), "killed from outside")
	assert.Equal(t, cli.ExitInternal, process.ProcessState.ExitCode())
}

// childOf returns the ID of a child of the given process.
func childOf(t *testing.T, parent int) int {
	statusFiles, _ := filepath.Glob("/proc/[0-9]*/status") // The pattern is valid.
	for _, file := range statusFiles {
		status, _ := os.ReadFile(file) // The process may have ended.
		if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent)) {
			child, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			require.NoError(t, err)
			return child
		}
	}
	require.Failf(t, "no child", "process %d has none", parent)
	return 0
}

func awaitFirstResults(t *testing.T) {
	require.Eventually(t, func() bool {
		results, _ := filepath.Glob("runs/*") // The pattern is valid.
		return len(results) > 2
	}, terminalTimeout, 10*time.Millisecond)
}

func TestASecondSignalEndsTheProcessEvenIfItsOutputIsBlocked(t *testing.T) {
	enterStudyFolder(t)
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	defer reader.Close()
	defer writer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), terminalTimeout)
	defer cancel()
	process := exec.CommandContext(ctx, "ksim", "run", "election", "--runs", "1000", "--results", "runs")
	process.Stdout = writer
	process.Stderr = writer
	capacity, err := unix.FcntlInt(writer.Fd(), unix.F_GETPIPE_SZ, 0)
	require.NoError(t, err)
	_, err = writer.Write(make([]byte, capacity))
	require.NoError(t, err)
	require.NoError(t, process.Start())
	awaitFirstResults(t)

	require.NoError(t, process.Process.Signal(os.Interrupt))
	require.NoError(t, process.Process.Signal(syscall.SIGTERM))
	require.Error(t, process.Wait())
	assert.Equal(t, cli.ExitTerminated, process.ProcessState.ExitCode())
}

func TestCtrlCAtATerminalFailsATestWhoseCommandExitsWithZero(t *testing.T) {
	enterStudentFolder(t)
	k := startOnTerminal(t, "test", "--", "sh", "-c", `trap "exit 0" INT; echo running; while :; do sleep 1; done`)
	k.waitFor("running\r\n")
	k.press("\x03")
	k.waitFor("interrupted, so the test has no result")
	require.Error(t, k.process.Wait())
	assert.Equal(t, cli.ExitInterrupted, k.process.ProcessState.ExitCode())
}
