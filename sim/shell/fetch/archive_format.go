package fetch

import (
	ustar "archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// errNotModeled is returned for content that ksim cannot convert to or from the real tar format.
var errNotModeled = sim.Refusalf("not modelled by ksim")

// maxArchiveSize limits the unpacked size of an archive, in bytes. A heuristic: the whole content is kept in memory.
const maxArchiveSize = 256 << 20

// encode writes the archive in the real tar format, compressed with gzip if zipped is true.
func (a *archive) encode(to io.Writer, zipped bool, now time.Time) error {
	var all bytes.Buffer // writes to a buffer cannot fail, so their errors are ignored below
	w := ustar.NewWriter(&all)
	for _, m := range a.members {
		if m.hasOpaqueContent() {
			return fmt.Errorf("%s: the bytes of this file are %w", m.path, errNotModeled)
		}
		data, _ := hardware.FileBytesOf(m.content) // directories and links have none
		header := &ustar.Header{Name: m.name(), Size: int64(len(data)), Mode: int64(m.mode), ModTime: now}
		switch content := m.content.(type) {
		case nil:
			header.Typeflag = ustar.TypeDir
		case hardware.Symlink:
			header.Typeflag, header.Linkname = ustar.TypeSymlink, content.Target
		}
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		_, _ = w.Write(data)
	}
	_ = w.Close()
	if !zipped {
		_, err := all.WriteTo(to)
		return err
	}
	z := gzip.NewWriter(to)
	_, err := all.WriteTo(z)
	return errors.Join(err, z.Close())
}

// decodeArchive parses an archive in the real tar format, with or without gzip compression.
func decodeArchive(data []byte) (*archive, error) {
	var from io.Reader = bytes.NewReader(data)
	if z, err := gzip.NewReader(bytes.NewReader(data)); err == nil {
		from = z
	}
	a := &archive{}
	r := ustar.NewReader(from)
	size := int64(0)
	for {
		header, err := r.Next()
		if err == io.EOF && len(data) > 0 {
			return a, nil
		} else if err != nil {
			return nil, err
		}
		m := archiveMember{path: cmp.Or(path.Clean("/" + header.Name)[1:], "."), mode: hardware.FileMode(header.Mode & 0o7777)}
		if strings.HasPrefix(header.Name, "./") && m.path != "." { // it counts for --strip-components
			m.path = "./" + m.path
		}
		size += header.Size
		switch {
		case header.Size > maxArchiveSize || size > maxArchiveSize:
			return nil, fmt.Errorf("archives of more than %d MiB are %w", maxArchiveSize>>20, errNotModeled)
		case header.Typeflag == ustar.TypeReg:
			content, err := io.ReadAll(r)
			m.content = hardware.FileBytes(content)
			if err != nil {
				return nil, err
			}
		case header.Typeflag == ustar.TypeSymlink:
			m.content = hardware.Symlink{Target: header.Linkname}
		case header.Typeflag != ustar.TypeDir:
			return nil, fmt.Errorf("%s: hard links and devices are %w", header.Name, errNotModeled)
		}
		a.members = append(a.members, m)
	}
}
