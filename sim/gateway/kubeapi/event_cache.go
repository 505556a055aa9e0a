package kubeapi

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// Models the caching of encoded watch events (apiserver pkg/storage/cacher/caching_object.go, v0.36): an event is encoded once
// for all watchers that want the same format.

// maxEventCacheBytes limits the size of the cache. A heuristic: room for a few of the largest possible objects is enough, because all
// watchers receive an event at about the same time.
const maxEventCacheBytes = 8 << 20

// eventCache holds recently encoded watch events.
type eventCache struct {
	encoded map[eventKey][]byte
	bytes   int
}

// eventKey holds every input that affects the encoding of an event.
type eventKey struct {
	eventType api.EventType
	object    api.Object // compared by address: the watch cache sends all watchers the same immutable object
	kind      schema.GroupVersionKind
	format    responseFormat
	release   *api.Release
}

func (c *eventCache) add(key eventKey, data []byte) {
	if c.encoded == nil || c.bytes > maxEventCacheBytes {
		*c = eventCache{encoded: map[eventKey][]byte{}}
	}
	c.encoded[key] = data
	c.bytes += len(data)
}
