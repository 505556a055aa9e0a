package scenario

import (
	"crypto/sha256"
	"fmt"

	"ksim/internal/scenario/manifest"
)

// CopyCache returns the ClusterCopy stored under key, or else calls create and stores the result. It may be called concurrently.
//
// The cache lets scenarios that are parsed from the same dump share one ClusterCopy, which takes about ten times the memory of its files.
// This matters because a study reparses its scenario for each setting and, with "vary", for each seed.
type CopyCache func(key string, create func() (*ClusterCopy, error)) (*ClusterCopy, error)

// getOrCreate is like newClusterCopy, but returns the same ClusterCopy for the same files and options, unless cache is nil. inputs must have been
// read from files.
func (cache CopyCache) getOrCreate(files []Source, inputs []*manifest.Input, o CopyOptions) (*ClusterCopy, error) {
	if cache == nil {
		return newClusterCopy(inputs, o)
	}
	return cache(copyKey(files, o), func() (*ClusterCopy, error) { return newClusterCopy(inputs, o) })
}

// copyKey returns the cache key of a ClusterCopy: its options, and the name and hash of each file.
func copyKey(files []Source, o CopyOptions) string {
	key := fmt.Sprintf("%q %t %q %s", o.Nodes, o.WithoutNodes, o.Release, o.powerOnTime)
	for _, f := range files {
		key += fmt.Sprintf(" %q %x", f.Name, sha256.Sum256(f.Data))
	}
	return key
}
