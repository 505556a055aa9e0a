package files

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/manifest"
)

const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"

// tarOf returns an archive with one file.
func tarOf(t *testing.T, name, text string) string {
	t.Helper()
	var packed bytes.Buffer
	archive := tar.NewWriter(&packed)
	require.NoError(t, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(text))}))
	_, err := io.WriteString(archive, text)
	require.NoError(t, err)
	require.NoError(t, archive.Close())
	return packed.String()
}

func TestFilesWithObjectsAreReadOrNamed(t *testing.T) {
	dir := t.TempDir()
	var archives string
	for name, text := range map[string]string{
		"a.yaml.gz":       string(gzipped(t, configMap, 1)),
		"b.txt":           configMap,
		"c.tar":           tarOf(t, "c.yaml", configMap),
		"d.json":          `[{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "d"}}]`,
		"a.yaml~":         configMap,
		"NOTES.txt":       "Thank you.",
		"logs.tar":        tarOf(t, "a.log", "started"),
		"metrics.json.gz": string(gzipped(t, "{}\n", 2<<20)),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		archives += tarOf(t, name, text)
	}
	ofFolder, err := Read(dir, MaxFileSize)
	require.NoError(t, err)
	ofArchives, err := ReadText(strings.NewReader(archives), MaxFileSize)
	require.NoError(t, err)
	for _, text := range [][]byte{ofFolder, ofArchives} {
		in, err := manifest.Read("in", text)
		require.NoError(t, err)
		assert.Len(t, in.Manifests, 1)
		assert.ElementsMatch(t, []string{"in/b.txt", "in/c.tar", "in/d.json"}, in.UnreadFiles)
	}
}

func TestLinksWithinAFolderAddNothing(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "sub"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "sub", "web.yaml"), []byte(configMap), 0o644))
	for name, target := range map[string]string{".#web.yaml": "me@host.1:2", "data": filepath.Join(dir, "sub"), "a.yaml": "data/web.yaml"} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Skip("cannot create links:", err)
		}
	}
	text, err := Read(dir, MaxFileSize)
	require.NoError(t, err)
	assert.Equal(t, "--- # file in a folder: sub/web.yaml\n"+configMap+"\n", string(text))
}
