package site

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHomePageRunsIgnoreAFolderNamedPlayground(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir(defaultScenario, 0o755))
	w := &siteWriter{executor: quietExecutor()}

	run, err := w.recordPlayground(15*time.Second, []string{"cp-1", "worker-2"})

	require.NoError(t, err)
	assert.Equal(t, 15*time.Second, run.Duration)
	require.Len(t, run.Steps, 1)
	assert.Equal(t, "fault crash cp-1 worker-2", run.Steps[0].Name)
	assert.True(t, run.Passed)
}
