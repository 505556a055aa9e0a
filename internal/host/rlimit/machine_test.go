package rlimit

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheLowestKnownLimitOfTheMachineCounts(t *testing.T) {
	size := func(bytes uint64) func() (uint64, error) { return func() (uint64, error) { return bytes, nil } }
	unknown := func() (uint64, error) { return 0, errors.New("no cgroup") }
	assert.EqualValues(t, 4, machineMemory(size(16), size(4)))
	assert.EqualValues(t, 16, machineMemory(size(16), size(64)))
	assert.EqualValues(t, 16, machineMemory(size(16), unknown))
	assert.Zero(t, machineMemory(unknown, unknown))
}

func TestTheUserSetsTheMemoryButCannotRaiseThatOfAChild(t *testing.T) {
	for _, c := range []struct {
		memory, limits string
		want           int64
	}{
		{"4GiB", "", 4 << 30},
		{"4GiB", "1073741824 0+", 1 << 30},
		{"100MiB", "1073741824 0", 100 << 20},
		{"100MiB", "1073741824 30000000000", 1 << 30},
		{"nonsense", "1073741824 30000000000", 1 << 30},
		{"", "off", 0},
	} {
		t.Setenv(memoryEnvVar, c.memory)
		t.Setenv(limitsEnvVar, c.limits)
		got, err := UsableMemory()
		require.NoError(t, err)
		assert.Equal(t, c.want, got, c)
	}
	t.Setenv(memoryEnvVar, "4")
	_, err := UsableMemory()
	assert.EqualError(t, err, `KSIM_MEMORY: "4", want a size of at least 64MiB, such as 4GiB`)
	t.Setenv(memoryEnvVar, "1,5GiB")
	_, err = UsableMemory()
	assert.Error(t, err)
}

func TestOnlyOffTurnsTheLimitsOff(t *testing.T) {
	t.Setenv(limitsEnvVar, "on")
	_, err := UsableMemory()
	assert.EqualError(t, err, `KSIM_FENCE: "on", want off; to keep the limits, unset it`)
}
