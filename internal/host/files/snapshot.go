//go:build !js

package files

import (
	"io"

	"ksim/internal/scenario/dump/snapshot"
)

// fromSnapshot reads the Kubernetes objects in an etcd snapshot.
func fromSnapshot(file io.ReaderAt, size, maxBytes int64) ([]byte, error) {
	if size > MaxSnapshotSize {
		return nil, tooLargeError(size, MaxSnapshotSize)
	}
	return snapshot.Read(file, size, maxBytes)
}
