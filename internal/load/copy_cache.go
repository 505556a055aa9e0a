package load

import (
	"sync"

	"ksim/internal/scenario"
)

// NewCopyCache returns an empty cache of parsed dumps. It keeps each one for as long as the cache itself is in use.
func NewCopyCache() scenario.CopyCache {
	var mu sync.Mutex
	copies := map[string]*scenario.ClusterCopy{}
	return func(key string, create func() (*scenario.ClusterCopy, error)) (*scenario.ClusterCopy, error) {
		mu.Lock()
		defer mu.Unlock()
		if c := copies[key]; c != nil {
			return c, nil
		}
		c, err := create()
		if err != nil {
			return nil, err
		}
		copies[key] = c
		return c, nil
	}
}
