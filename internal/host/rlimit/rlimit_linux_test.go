//go:build !race

package rlimit

import (
	"bytes"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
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
	fillLimit := func(t *testing.T) {
		child, err := Start([]string{"holds-200-MiB"}, Limits{Memory: 200 << 20}, nil)
		require.NoError(t, err)
		require.NoError(t, child.Wait())
		assert.Zero(t, child.ExitStatus())
	}
	t.Run("on this machine", fillLimit)
	t.Run("with many cores", func(t *testing.T) {
		t.Setenv("GOMAXPROCS", "64")
		fillLimit(t)
	})
	t.Run("with a large stack limit", func(t *testing.T) {
		var before unix.Rlimit
		require.NoError(t, unix.Getrlimit(unix.RLIMIT_STACK, &before))
		t.Cleanup(func() { assert.NoError(t, unix.Setrlimit(unix.RLIMIT_STACK, &before)) })
		require.NoError(t, unix.Setrlimit(unix.RLIMIT_STACK, &unix.Rlimit{Cur: min(256<<20, before.Max), Max: before.Max}))
		fillLimit(t)
	})
}

func TestOnlyAChildWithoutACPULimitMayOvershoot(t *testing.T) {
	const limitMiB = 4000
	kernelLimitMiB := func(cpuTime time.Duration) int {
		var output bytes.Buffer
		child, err := Start([]string{"prints-ulimit-d"}, Limits{Memory: limitMiB << 20, CPUTime: cpuTime},
			func(c *exec.Cmd) { c.Stdout = &output })
		require.NoError(t, err)
		require.NoError(t, child.Wait())
		kib, err := strconv.Atoi(strings.TrimSpace(output.String()))
		require.NoError(t, err)
		return kib >> 10
	}
	t.Setenv("GOMAXPROCS", "2")
	handIn, ownFile := kernelLimitMiB(time.Minute), kernelLimitMiB(0)
	assert.InDelta(t, limitMiB+160, handIn, 8)
	assert.InDelta(t, 200, ownFile-handIn, 8)
}
