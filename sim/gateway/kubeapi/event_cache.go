package kubeapi

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// Models the caching of encoded watch events (apiserver pkg/storage/cacher/caching_object.go, v0.36): an event is encoded once
// for all watchers that want the same format.

// maxEventCacheBytes bounds the encoded events that are kept. A heuristic: several of the largest possible objects. All watchers get an
// event at about the same time.
const maxEventCacheBytes = 8 << 20

// eventCache holds recently encoded watch events.
type eventCache struct {
	encoded map[eventKey][]byte
	bytes   int
}

// eventKey is all that the encoding of an event depends on.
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
