//go:build unix

package files

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// limitFileSize limits the size of the files that this process can write, to simulate a full disk.
func limitFileSize(t *testing.T, size uint64) {
	var before syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &before))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: size, Max: before.Max}))
	t.Cleanup(func() { require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &before)) })
}

func TestFailedWriteKeepsExistingFile(t *testing.T) {
	dir := t.TempDir()
	path, link := filepath.Join(dir, "old.yaml"), filepath.Join(dir, "link.yaml")
	require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
	require.NoError(t, os.Symlink("old.yaml", link))
	require.NoError(t, Replace(link, []byte("newer")))
	limitFileSize(t, 8)
	require.Error(t, Replace(path, []byte("more than there is room for")))
	require.Error(t, WriteNew(filepath.Join(dir, "new.yaml"), []byte("more than there is room for")))
	require.ErrorIs(t, WriteNew(path, []byte("new")), fs.ErrExist)

	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "newer", string(text))
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, fs.FileMode(0o600), info.Mode())
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, left, 2)
}
