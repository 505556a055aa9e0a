package experiment

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// runOnHost runs a command with the functions of host.sh, which keep their notes in a folder of the test. It returns the command's output.
func runOnHost(t *testing.T, notes, command string) (string, error) {
	bash := requireBash5(t)
	functions := strings.ReplaceAll(hostHelperScript, "/run/ksim", filepath.ToSlash(notes))
	run := exec.Command(bash, "-s")
	run.Stdin = strings.NewReader(functions + "\nTAG=fault; " + command)
	output, err := run.CombinedOutput()
	return string(output), err
}

func TestUndoReportsAndKeepsACommandThatFails(t *testing.T) {
	t.Parallel()
	notes := t.TempDir()
	output, err := runOnHost(t, notes, "undo_later echo first; undo_later false; undo_later echo last; TAG=pause undo_later true; undo '*'")
	require.Error(t, err)
	assert.Equal(t, "first\nlast\n", output)

	left, err := os.ReadDir(notes)
	require.NoError(t, err)
	require.Len(t, left, 1)
	failed, err := os.ReadFile(filepath.Join(notes, "fault"))
	require.NoError(t, err)
	assert.Equal(t, "false\n", string(failed))
}

func TestUndoSucceedsIfThereIsNothingToUndo(t *testing.T) {
	t.Parallel()
	output, err := runOnHost(t, t.TempDir(), "undo 'fault*'")
	require.NoError(t, err)
	assert.Empty(t, output)
}

func TestUndoOfADelayNoticesEachCommandThatFails(t *testing.T) {
	t.Parallel()
	// delayAndUndo uses a tc that fails for one kind of command, and returns the exit statuses.
	delayAndUndo := func(failing string) string {
		output, err := runOnHost(t, t.TempDir(), `address() { echo "$1"; }; device() { echo eth0; }
			tc() { [ "$1 $2" != "`+failing+`" ]; }; export -f tc
			delay_link 10.0.0.2 1000 0; echo -n "delay $?, "; undo '*'; echo -n "undo $?"`)
		require.NoError(t, err, output)
		return output
	}
	assert.Equal(t, "delay 0, undo 0", delayAndUndo("nothing"))
	assert.Equal(t, "delay 0, undo 1", delayAndUndo("filter del"))
	assert.Equal(t, "delay 0, undo 1", delayAndUndo("qdisc del"))
	assert.Equal(t, "delay 1, undo 0", delayAndUndo("filter add"))
}
