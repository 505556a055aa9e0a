package session

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

// A drill's typed commands are never lost and never overwrite another file.
func TestDrillSessionIsSavedSafely(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink("outside", "small-session.yaml"))
	small, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(
		"ksim: 1\nname: small\ncluster: {topology: single, workers: 0}\n" +
			"grade: [{name: on, points: 1, finally: api.ready.size() > 0}]\n")})
	require.NoError(t, err)
	s, err := New(small, Options{DrillSubcommand: "drill"})
	require.NoError(t, err)
	defer s.Close()
	assert.Equal(t, "small-session-2.yaml", s.SaveDrill())
	assert.NoFileExists(t, "outside")

	useTemporaryHome(t)
	require.NoError(t, os.Mkdir("gone", 0o755))
	t.Chdir("gone")
	require.NoError(t, os.Remove("../gone"))
	kept, err := os.ReadFile(s.SaveDrill())
	require.NoError(t, err)
	assert.Contains(t, string(kept), "drill: small")
	assert.Equal(t, "no such file or directory", s.Drill.CurrentDirError)
}

// useTemporaryHome gives the test a cache directory of its own.
func useTemporaryHome(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{"HOME", "XDG_CACHE_HOME", "LocalAppData"} {
		t.Setenv(name, home)
	}
}
