package fetch

import (
	ustar "archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"ksim/sim/hardware"
)

// errNotModelled is the error for a member that ksim cannot put into a real archive, or take out of one.
var errNotModelled = errors.New("not modelled by ksim")

// largestArchive is how many bytes an archive may unpack to: they are all kept in memory. chosen.
const largestArchive = 256 << 20

// encode writes an archive in the real format.
func (a *archive) encode(to io.Writer, zipped bool, now time.Time) error {
	var all bytes.Buffer // it takes everything, so that no write below can fail
	w := ustar.NewWriter(&all)
	for _, m := range a.members {
		data, ok := hardware.BytesOf(m.content)
		if !ok {
			return fmt.Errorf("%s: the bytes of this file are %w", m.path, errNotModelled)
		}
		header := &ustar.Header{Name: m.path, Size: int64(len(data)), Mode: 0o644, ModTime: now}
		if m.runs {
			header.Mode = 0o755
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

// decodeArchive reads an archive in the real format, compressed or not.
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
		m := member{path: path.Clean("/" + header.Name)[1:], runs: header.Mode&0o100 != 0}
		size += header.Size
		switch {
		case header.Size > largestArchive || size > largestArchive:
			return nil, fmt.Errorf("archives of more than %d MiB are %w", largestArchive>>20, errNotModelled)
		case header.Typeflag == ustar.TypeReg:
			content, err := io.ReadAll(r)
			m.content = hardware.Bytes(content)
			if err != nil {
				return nil, err
			}
		case header.Typeflag != ustar.TypeDir:
			return nil, fmt.Errorf("%s: links and devices are %w", header.Name, errNotModelled)
		}
		a.members = append(a.members, m)
	}
}
