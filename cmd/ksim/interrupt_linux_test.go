package main

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
			require.Eventually(t, func() bool {
				results, _ := filepath.Glob("runs/*") // The pattern is valid.
				return len(results) > 2
			}, terminalTimeout, 10*time.Millisecond)

			require.NoError(t, process.Process.Signal(syscall.SIGTERM))
			require.Error(t, process.Wait())
			assert.Equal(t, cli.ExitTerminated, process.ProcessState.ExitCode(), stderr.String())
			assert.Regexp(t, `interrupted after \d+ of 1000 runs`, stdout.String())
			assert.NotContains(t, stderr.String(), "Ctrl-C")
		})
	}
}
