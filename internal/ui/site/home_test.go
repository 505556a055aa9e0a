package site

import (
	"bytes"
	"os"
	"path/filepath"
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

func TestPagesDoNotNameTheFolderOfTheirAuthor(t *testing.T) {
	file := filepath.Join(t.TempDir(), "private", "mine.yaml")
	require.NoError(t, os.Mkdir(filepath.Dir(file), 0o755))
	const text = "ksim: 1\nname: mine\nduration: 70s\ntry: [node-monitor-grace-period=20s]\ncluster: {topology: single, workers: 1}\n" +
		"steps: [{at: 1s, run: fault crash worker-1}]\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	w, err := (&SiteOptions{}).newSiteWriter(quietExecutor(), []string{file})
	require.NoError(t, err)
	require.NoError(t, w.writeLibrary())
	assert.Contains(t, string(w.files["scenarios/mine/index.html"]), "ksim run mine.yaml --set")
	for name, content := range w.files {
		assert.False(t, bytes.Contains(content, []byte(filepath.Dir(file))), name)
	}
}
