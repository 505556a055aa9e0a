package files

import (
	"errors"
	"io"
)

// fromSnapshot always fails in the browser build, which omits the snapshot reader.
func fromSnapshot(io.ReaderAt, int64, int64) ([]byte, error) {
	return nil, errors.New("etcd snapshots cannot be read in a browser")
}
