package cluster

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"ksim/sim/api"
	"ksim/sim/raft/mvcc"
)

// After any sequence of changes, the cache must match a sorted map of the objects, and so must the state of a follower
// that sees only the change log.
func TestObjectCacheFollowsChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := &objectCache{logStart: 1, unmergedObjects: map[string]cachedObject{}}
		model := map[string]int64{}
		revision := int64(0)
		followed, position := map[string]bool{}, uint64(0)
		decode := func(kv, was *mvcc.KeyValue, before api.Object) api.Object {
			require.Equal(t, was == nil, before == nil)
			if was != nil {
				require.Equal(t, fmt.Sprintf("%s@%d", kv.Key, was.ModRevision), before.GetName())
			}
			return &corev1.Pod{Name: fmt.Sprintf("%s@%d", kv.Key, kv.ModRevision)}
		}
		for range rapid.IntRange(1, 8).Draw(t, "looks") {
			for range rapid.IntRange(0, 12).Draw(t, "changes") {
				revision++
				key := rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f", "g", "h"}).Draw(t, "key")
				kv := &mvcc.KeyValue{Key: []byte(key), ModRevision: revision, Version: 1}
				delete(model, key)
				if rapid.Bool().Draw(t, "deleted") {
					kv.Version = 0
				} else {
					model[key] = revision
				}
				l.enqueue(kv)
			}
			l.update(decode)
			var want, have []string
			for key, at := range model { // any order: the names are sorted below
				want = append(want, fmt.Sprintf("%s@%d", key, at))
			}
			slices.Sort(want)
			if rapid.Bool().Draw(t, "lists") {
				for _, object := range l.sortedObjects() {
					have = append(have, object.GetName())
				}
				require.Equal(t, want, have)
				require.Len(t, l.etcdEntries, len(have))
			}
			changes, now, known := l.changesSince(position)
			require.Equal(t, position != 0, known)
			position = now
			if !known {
				for _, name := range want {
					followed[name] = true
				}
			}
			for _, c := range changes {
				if c.Old != nil {
					delete(followed, c.Old.GetName())
				}
				if c.New != nil {
					followed[c.New.GetName()] = true
				}
			}
			require.ElementsMatch(t, want, slices.Collect(maps.Keys(followed)))
		}
	})
}

// Each etcd key must belong to exactly one resource, so that the first matching prefix is the right one.
func TestResourcePrefixesAreUnique(t *testing.T) {
	prefixes := map[string]string{}
	for _, res := range api.Resources() {
		require.Empty(t, prefixes[res.EtcdPrefix], "%s lies where %s does", res.Plural, prefixes[res.EtcdPrefix])
		prefixes[res.EtcdPrefix] = res.Plural
	}
}
