//go:build !race

package rlimit

import (
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The race detector reserves too much memory for this test.
func TestUsableMemoryFollowsUlimit(t *testing.T) {
	command := exec.Command("sh", "-c", `ulimit -d 524288 && exec "$0" prints-usable-memory`, os.Args[0])
	command.Env = []string{limitsEnvVar + "=4000000000 0"}
	output, err := command.Output()
	require.NoError(t, err)
	usable, err := strconv.Atoi(string(output))
	require.NoError(t, err)
	assert.Less(t, usable, 512<<20)
	assert.Greater(t, usable, 128<<20)
}

func TestTheHeapOfAChildMayFillItsLimit(t *testing.T) {
	child, err := Start([]string{"holds-200-MiB"}, Limits{Memory: 200 << 20}, nil)
	require.NoError(t, err)
	require.NoError(t, child.Wait())
	assert.Zero(t, child.ExitStatus())
}
