package files

import (
	"errors"
	"io"
)

// fromSnapshot keeps the code that reads snapshots out of the browser engine.
func fromSnapshot(io.ReaderAt, int64, int64) ([]byte, error) {
	return nil, errors.New("etcd snapshots cannot be read in a browser")
}
