package mvcc

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// logEntry is one operation that the stores under test apply.
type logEntry struct {
	key          string
	value        string // "" deletes the key
	deletesRange bool   // first delete the key and all keys after it
	compact      bool   // instead of writing, compact all but the last two revisions
}

func (e logEntry) apply(s *Store) {
	if e.compact {
		_ = s.Compact(s.Revision() - 2)
		return
	}
	txn := s.Write()
	switch {
	case e.deletesRange:
		txn.DeleteRange([]byte(e.key), []byte{0})
		txn.Put([]byte(e.key), []byte(e.value), 0)
	case e.value == "":
		txn.DeleteRange([]byte(e.key), nil)
	default:
		txn.Put([]byte(e.key), []byte(e.value), 0)
	}
	txn.End()
}

// replica pairs a store that shares its history with an unshared twin, for comparison.
type replica struct {
	store, unsharedStore *Store
	log                  []logEntry
	applied              int
}

// formatWatchEvents returns all events that a new watcher receives when it starts after the last compaction.
func formatWatchEvents(s *Store) (text []string) {
	w := s.Watch(WatchOptions{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: s.CompactRevision() + 1, PrevKV: true,
		OnCompacted: func(int64) {}, Deliver: func(events []Event) {
			for _, e := range events {
				was := "nothing"
				if e.PrevKv != nil {
					was = formatKV(e.PrevKv)
				}
				text = append(text, fmt.Sprint(e.Type, formatKV(e.Kv), was))
			}
		}})
	s.SyncWatchers()
	s.Unwatch(w)
	return text
}

func formatKV(kv *KeyValue) string {
	return fmt.Sprintf("%s=%s %d %d %d %d", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
}

// formatReadResults returns the results of Len, Get, Range and Each on the latest revision.
func formatReadResults(s *Store) (text []string) {
	text = append(text, fmt.Sprint(s.Len()))
	for _, key := range testKeys {
		if kv := s.Get([]byte(key)); kv != nil {
			text = append(text, formatKV(kv))
		}
		kvs, count, _ := s.Range([]byte(key), []byte{0}, RangeOptions{Limit: 2})
		text = append(text, fmt.Sprint(count))
		for _, kv := range kvs {
			text = append(text, formatKV(kv))
		}
	}
	s.Each(testKeys[0][:1], func(kv *KeyValue) bool {
		text = append(text, formatKV(kv))
		return len(text)%3 > 0
	})
	return text
}

func (r *replica) check(t require.TestingT) {
	require.Equal(t, r.unsharedStore.Revision(), r.store.Revision())
	require.Equal(t, r.unsharedStore.CompactRevision(), r.store.CompactRevision())
	require.Equal(t, r.unsharedStore.SizeInUse(), r.store.SizeInUse())
	for at := max(r.unsharedStore.CompactRevision(), 1); at <= r.unsharedStore.Revision(); at++ {
		want, _, err := r.unsharedStore.HashKV(at)
		require.NoError(t, err)
		got, _, err := r.store.HashKV(at)
		require.NoError(t, err)
		require.Equal(t, want, got, "at %d", at)
	}
	require.Equal(t, formatWatchEvents(r.unsharedStore), formatWatchEvents(r.store))
	require.Equal(t, formatReadResults(r.unsharedStore), formatReadResults(r.store))
	require.Equal(t, r.unsharedStore.Snapshot().KeyVersionCount(), r.store.Snapshot().KeyVersionCount())
}

// Stores that share a history behave exactly like unshared stores, even when they lag, restore from a snapshot or
// diverge.
func TestSharedHistoriesDoNotMix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shared := NewSharedHistory()
		members := make([]*replica, 3)
		for i := range members {
			members[i] = &replica{store: NewShared(shared), unsharedStore: New()}
		}
		type saved struct {
			store, twin *Snapshot
			applied     int
			log         []logEntry
		}
		var snapshots []saved
		pick := func(t *rapid.T) *replica { return members[rapid.IntRange(0, 2).Draw(t, "member")] }
		t.Repeat(map[string]func(*rapid.T){
			"propose": func(t *rapid.T) { // append an entry to all members that have the same log
				r := pick(t)
				e := logEntry{rapid.SampledFrom(testKeys).Draw(t, "key"), rapid.StringMatching(`[ab]{0,20}`).Draw(t, "value"),
					rapid.IntRange(0, 9).Draw(t, "wide") == 0, rapid.IntRange(0, 9).Draw(t, "compact") == 0}
				log := append(r.log[:len(r.log):len(r.log)], e)
				for _, other := range members {
					if len(other.log) == len(r.log) && fmt.Sprint(other.log) == fmt.Sprint(r.log) && other != r {
						other.log = log
					}
				}
				r.log = log
			},
			"part": func(t *rapid.T) { // diverge, like a member that is forced into a new cluster
				r := pick(t)
				r.log = r.log[:r.applied:r.applied]
			},
			"apply": func(t *rapid.T) {
				r := pick(t)
				for n := rapid.IntRange(1, 8).Draw(t, "entries"); n > 0 && r.applied < len(r.log); n-- {
					r.log[r.applied].apply(r.store)
					r.log[r.applied].apply(r.unsharedStore)
					r.applied++
				}
				for _, other := range members {
					other.check(t)
				}
			},
			"save": func(t *rapid.T) {
				r := pick(t)
				snapshots = append(snapshots, saved{r.store.Snapshot(), r.unsharedStore.Snapshot(), r.applied, r.log})
			},
			"restore": func(t *rapid.T) {
				if len(snapshots) == 0 {
					return
				}
				r, from := pick(t), rapid.SampledFrom(snapshots).Draw(t, "snapshot")
				r.store.Restore(from.store)
				r.unsharedStore.Restore(from.twin)
				r.applied, r.log = from.applied, from.log
				r.check(t)
			},
		})
	})
}
