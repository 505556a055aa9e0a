package files

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/dump"
)

// TestTextDecodesArchivesAndUTF16 covers support bundles, which are archives, and PowerShell output, which is UTF-16.
func TestTextDecodesArchivesAndUTF16(t *testing.T) {
	const node = "kind: Node\nmetadata: {uid: a}\n"
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	archive := tar.NewWriter(zip)
	for _, name := range []string{"bundle/nodes.yaml", "bundle/log.txt"} {
		require.NoError(t, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(node))}))
		_, err := io.WriteString(archive, node)
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	require.NoError(t, zip.Close())
	for text, want := range map[string]string{
		packed.String():                    "--- # file in a folder: bundle/nodes.yaml\n" + node + "\n",
		"\xff\xfek\x00i\x00\xfc\x00\n\x00": "ki\u00fc\n",
		"\xfe\xff\x00k":                    "k",
		"short":                            "short",
		"":                                 "",
	} {
		data, err := ReadText(bytes.NewReader([]byte(text)), MaxFileSize)
		require.NoError(t, err)
		assert.Equal(t, want, string(data))
	}
	_, err := ReadText(bytes.NewReader([]byte("PK\x03\x04...")), MaxFileSize)
	assert.EqualError(t, err, "packed with zip; unpack it first")
}

// gzipped returns the gzip compression of text repeated the given number of times.
func gzipped(t *testing.T, text string, times int) []byte {
	t.Helper()
	var packed bytes.Buffer
	zip, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	require.NoError(t, err)
	for range times {
		_, err := io.WriteString(zip, text)
		require.NoError(t, err)
	}
	require.NoError(t, zip.Close())
	return packed.Bytes()
}

// allocatedBytes calls run and returns the total number of bytes that it allocated.
func allocatedBytes(run func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// TestOversizedFilesAreRejectedCheaply covers compressed and sparse files, which can be far larger than their size on
// disk.
func TestOversizedFilesAreRejectedCheaply(t *testing.T) {
	dir := t.TempDir()
	holes := filepath.Join(dir, "holes")
	require.NoError(t, os.Mkdir(holes, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(holes, "cluster.yaml"), nil, 0o644))
	require.NoError(t, os.Truncate(filepath.Join(holes, "cluster.yaml"), 10<<30))
	bomb := filepath.Join(dir, "bomb.yaml")
	line := "#" + strings.Repeat("a", 1022) + "\n"
	require.NoError(t, os.WriteFile(bomb, gzipped(t, line, 32<<10), 0o644))
	archived := filepath.Join(dir, "many.tar.gz")
	var many bytes.Buffer
	for _, name := range []string{"a.yaml", "b.yaml", "c.yaml"} {
		var header bytes.Buffer
		file := &tar.Header{Name: name, Mode: 0o600, Size: 16 << 20, Format: tar.FormatGNU}
		require.NoError(t, tar.NewWriter(&header).WriteHeader(file))
		many.Write(gzipped(t, header.String(), 1))
		many.Write(gzipped(t, line, 16<<10))
	}
	require.NoError(t, os.WriteFile(archived, many.Bytes(), 0o644))

	for _, c := range []struct {
		file  string
		most  int64
		wrong string
	}{
		{holes, MaxFileSize, "cluster.yaml: the file has 10737418240 bytes; at most 268435456 are read"},
		{filepath.Join(holes, "cluster.yaml"), MaxFileSize, "the file has 10737418240 bytes; at most 268435456 are read"},
		{bomb, MaxFileSize, "it unpacks to more than 250 times its size, as no text does"},
		{bomb, 1 << 20, "it has more than 1048576 bytes, which is the limit"},
		{archived, MaxFileSize, "a.yaml: it unpacks to more than 250 times its size, as no text does"},
	} {
		var err error
		assert.Less(t, allocatedBytes(func() { _, err = Read(c.file, c.most) }), uint64(50<<20), c.file)
		assert.EqualError(t, err, c.wrong)
	}
}

func TestTheRestOfATruncatedArchiveIsNamed(t *testing.T) {
	const node = "{apiVersion: v1, kind: Node, metadata: {name: a}}"
	var packed bytes.Buffer
	archive := tar.NewWriter(&packed)
	for _, name := range []string{"first.yaml", "second.yaml"} {
		require.NoError(t, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(node))}))
		_, err := archive.Write([]byte(node))
		require.NoError(t, err)
	}
	text, err := ReadText(bytes.NewReader(packed.Bytes()[:packed.Len()-5]), MaxFileSize)
	require.NoError(t, err)
	d, err := dump.Read([]dump.File{{Name: "bundle.tar", Data: text}}, dump.Options{})
	require.NoError(t, err)
	assert.Equal(t, 1, d.Nodes())
	assert.Equal(t, []dump.SkippedFile{{Name: "bundle.tar", Why: "the rest of the archive cannot be read: second.yaml: unexpected EOF"}},
		d.SkippedFiles)

	const firstMember = 1024 // a header and one block of content
	text, err = ReadText(bytes.NewReader(packed.Bytes()[:firstMember]), MaxFileSize)
	require.NoError(t, err)
	d, err = dump.Read([]dump.File{{Name: "bundle.tar", Data: text}}, dump.Options{})
	require.NoError(t, err)
	assert.Equal(t, []dump.SkippedFile{{Name: "bundle.tar", Why: "the archive lacks its end marker, so files may have been cut off"}},
		d.SkippedFiles)
}
