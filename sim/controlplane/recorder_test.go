package controlplane

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/sim/api"
)

func TestRecorderCacheEvictsOldestEvent(t *testing.T) {
	r := &EventRecorder{seenEvents: map[uint64]seenEvent{}}
	hash := func(i int) uint64 {
		key := eventKey{resource: api.Pods, name: "web", message: strconv.Itoa(i)}
		return key.hash()
	}
	require.Equal(t, seenEvent{firstSeenUnixNano: 1, count: 1}, r.cacheEvent(hash(0), 1))
	require.Equal(t, seenEvent{firstSeenUnixNano: 1, count: 2}, r.cacheEvent(hash(0), 2))
	for i := range eventCacheSize {
		r.cacheEvent(hash(i+1), 3)
	}
	require.Len(t, r.seenEventOrder, eventCacheSize)
	require.Len(t, r.seenEvents, eventCacheSize)
	require.Equal(t, seenEvent{firstSeenUnixNano: 3, count: 2}, r.cacheEvent(hash(eventCacheSize), 4))
	require.Equal(t, seenEvent{firstSeenUnixNano: 5, count: 1}, r.cacheEvent(hash(0), 5), "the oldest was forgotten")
}

func TestDifferentEventKeysHaveDifferentHashes(t *testing.T) {
	a := eventKey{resource: api.Pods, namespace: "a", name: "b"}
	b := eventKey{resource: api.Pods, namespace: "b", name: "a"}
	c := eventKey{resource: api.Pods, namespace: "b", name: "a", message: "x"}
	require.NotEqual(t, a.hash(), b.hash())
	require.NotEqual(t, b.hash(), c.hash())
	require.NotEqual(t, a.spamHash(), b.spamHash())
	require.Equal(t, b.spamHash(), c.spamHash())
}

func TestEventNameTakesOneAllocation(t *testing.T) {
	e := &pendingEvent{name: "web-1", firstSeenUnixNano: 0x188672bea15978e8}
	require.Equal(t, "web-1.188672bea15978e8", e.objectName())
	require.Equal(t, 1.0, testing.AllocsPerRun(100, func() { _ = e.objectName() }))
}
