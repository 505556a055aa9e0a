//go:build unix

package files

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNamedPipeInAFolderIsNotOpened(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, syscall.Mkfifo(filepath.Join(folder, "pipe.yaml"), 0o600))
	text, err := Read(folder, SizeLimit())
	require.NoError(t, err)
	assert.Contains(t, string(text), "it is not an ordinary file")
}
