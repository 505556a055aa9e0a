//go:build !js

package files

import (
	"io"

	"ksim/internal/scenario/dump/snapshot"
)

// fromSnapshot reads the Kubernetes objects in an etcd snapshot.
func fromSnapshot(file io.ReaderAt, size, most int64) ([]byte, error) {
	if size > MostOfSnapshot {
		return nil, tooLong(size, MostOfSnapshot)
	}
	return snapshot.Read(file, size, most)
}
