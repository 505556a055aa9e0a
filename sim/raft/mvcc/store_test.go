package mvcc

import (
	"fmt"
	"sort"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// referenceModel is the simplest possible MVCC store: a full copy of the state at every revision.
type referenceModel struct {
	states    []map[string]KeyValue // the state at each revision
	compacted int64
}

func (m *referenceModel) revision() int64 { return int64(len(m.states) - 1) }

func (m *referenceModel) newRevision() map[string]KeyValue {
	fresh := map[string]KeyValue{}
	for k, v := range m.states[m.revision()] {
		fresh[k] = v
	}
	m.states = append(m.states, fresh)
	return fresh
}

func (m *referenceModel) keys(revision int64, start, end string) (keys []string) {
	for k := range m.states[revision] {
		if k >= start && (end == "\x00" || k < end) || end == "" && k == start {
			keys = append(keys, k)
		}
	}
	sort.Strings(keys)
	return keys
}

func (m *referenceModel) put(state map[string]KeyValue, key, value string) {
	old, existed := state[key]
	kv := *KeyValue{Key: []byte(key), ModRevision: m.revision(), CreateRevision: m.revision(), Version: 1}.WithValue([]byte(value))
	if existed {
		kv.CreateRevision, kv.Version = old.CreateRevision, old.Version+1
	}
	state[key] = kv
}

var testKeys = []string{"a", "a/1", "a/2", "b", "b/1", "c"}

// Under random puts, deletes and compactions, every range at every revision matches the reference model, sizes stay
// consistent, snapshots do not change, and a watcher sees each change once, in order.
func TestStoreMatchesReferenceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, m := New(), &referenceModel{states: []map[string]KeyValue{{}, {}}}
		seen := map[string]KeyValue{}
		var last int64
		late := false // the watcher was told that its start revision is compacted
		watch := func(start int64) *Watcher {
			return s.Watch(WatchOptions{Key: []byte("a"), RangeEnd: []byte("b"), StartRevision: start, PrevKV: true,
				OnCompacted: func(int64) { late = true },
				Deliver: func(events []Event) {
					for _, e := range events {
						require.GreaterOrEqual(t, e.Kv.ModRevision, last)
						last = e.Kv.ModRevision
						if e.Type == EventDelete {
							delete(seen, string(e.Kv.Key))
						} else {
							seen[string(e.Kv.Key)] = *e.Kv
						}
					}
				}})
		}
		w := watch(0)
		var snapshots []*Snapshot
		key := rapid.SampledFrom(testKeys)
		t.Repeat(map[string]func(*rapid.T){
			"txn": func(t *rapid.T) {
				txn, state := s.Write(), m.newRevision()
				done := map[string]bool{}
				for range rapid.IntRange(1, 3).Draw(t, "ops") {
					k := key.Draw(t, "key")
					if done[k] {
						continue
					}
					done[k] = true
					v := rapid.StringN(0, 3, -1).Draw(t, "value")
					m.put(state, k, v)
					txn.Put([]byte(k), []byte(v), 0)
				}
				txn.End()
			},
			"delete": func(t *rapid.T) {
				start, end := key.Draw(t, "start"), rapid.SampledFrom([]string{"", "b", "\x00"}).Draw(t, "end")
				gone := m.keys(m.revision(), start, end)
				txn := s.Write()
				require.Len(t, txn.DeleteRange([]byte(start), []byte(end)), len(gone))
				txn.End()
				if len(gone) > 0 {
					state := m.newRevision()
					for _, k := range gone {
						delete(state, k)
					}
				}
			},
			"compact": func(t *rapid.T) {
				revision := rapid.Int64Range(1, m.revision()+1).Draw(t, "revision")
				err := s.Compact(revision)
				switch {
				case revision <= m.compacted:
					require.Equal(t, ErrCompacted, err)
				case revision > m.revision():
					require.Equal(t, ErrFutureRev, err)
				default:
					require.NoError(t, err)
					m.compacted = revision
				}
			},
			"rewatch": func(*rapid.T) {
				next := w.nextRevision
				s.Unwatch(w)
				if late { // relist and watch from there, as a reflector does
					clear(seen)
					for _, k := range m.keys(m.revision(), "a", "b") {
						seen[k] = m.states[m.revision()][k]
					}
					late, next = false, m.revision()+1
				}
				w = watch(next)
			},
			"sync":     func(*rapid.T) { s.SyncWatchers() },
			"snapshot": func(*rapid.T) { snapshots = append(snapshots, s.Snapshot()) },
			"restart":  func(*rapid.T) { s.Restore(s.Snapshot()) },
			"": func(t *rapid.T) {
				require.Equal(t, m.revision(), s.Revision())
				require.Equal(t, len(m.states[m.revision()]), s.Len())
				require.GreaterOrEqual(t, s.SizeInUse(), int64(4*filePageSize))
				require.GreaterOrEqual(t, s.Size(), s.SizeInUse())
				if w.Synced() && !late {
					want := m.keys(m.revision(), "a", "b")
					require.Len(t, seen, len(want))
					for _, k := range want {
						was, is := m.states[m.revision()][k], seen[k]
						require.Equal(t, formatKV(&was), formatKV(&is))
					}
				}
				requireMatchesModel(t, s, m)
			},
		})
		for _, snapshot := range snapshots {
			restored := snapshot.NewStore()
			old := *m
			old.states = m.states[:snapshot.Revision()+1]
			old.compacted = snapshot.compactRevision
			requireMatchesModel(t, restored, &old)
		}
	})
}

func requireMatchesModel(t require.TestingT, s *Store, m *referenceModel) {
	for revision := int64(1); revision <= m.revision()+1; revision++ {
		for _, r := range [...][2]string{{"a", "\x00"}, {"a", "b"}, {"b", ""}} {
			kvs, count, err := s.Range([]byte(r[0]), []byte(r[1]), RangeOptions{Revision: revision})
			switch {
			case revision > m.revision():
				require.Equal(t, ErrFutureRev, err)
				continue
			case revision < m.compacted:
				require.Equal(t, ErrCompacted, err)
				continue
			}
			require.NoError(t, err)
			want := m.keys(revision, r[0], r[1])
			require.EqualValues(t, len(want), count, "count of %q at %d", r, revision)
			require.Len(t, kvs, len(want))
			for i, k := range want {
				kv := m.states[revision][k]
				require.Equal(t, formatKV(&kv), formatKV(kvs[i]))
			}
			limited, count, err := s.Range([]byte(r[0]), []byte(r[1]), RangeOptions{Revision: revision, Limit: 1})
			require.NoError(t, err)
			require.EqualValues(t, len(want), count)
			require.Len(t, limited, min(1, len(want)))
		}
	}
}

func TestWatchFromPastRevisionGetsHistoryThenNewEvents(t *testing.T) {
	s := New()
	put := func(key string) {
		txn := s.Write()
		txn.Put([]byte(key), []byte("v"), 0)
		txn.End()
	}
	for i := range 5 {
		put(fmt.Sprintf("p/%d", i))
	}
	var got []string
	var compacted int64
	watch := func(start int64) {
		s.Watch(WatchOptions{Key: []byte("p/"), RangeEnd: []byte("p0"), StartRevision: start,
			Deliver:     func(events []Event) { got = append(got, string(events[0].Kv.Key), fmt.Sprint(len(events))) },
			OnCompacted: func(at int64) { compacted = at }})
	}
	watch(4)
	put("q")
	put("p/x")
	assert.Empty(t, got, "not synced yet")
	s.SyncWatchers()
	put("p/y")
	assert.Equal(t, []string{"p/2", "4", "p/y", "1"}, got)
	require.NoError(t, s.Compact(6))
	watch(5)
	s.SyncWatchers()
	assert.EqualValues(t, 6, compacted)
	assert.Equal(t, 1, s.WatcherCount())
}

func TestIntervalsFindExactlyTheSpansThatContainAKey(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var tree intervalIndex
		text := rapid.StringOfN(rapid.RuneFrom([]rune("abc")), 0, 3, -1)
		spans := map[keyRange]bool{}
		for range rapid.IntRange(0, 20).Draw(t, "spans") {
			s := keyRange{text.Draw(t, "start"), text.Draw(t, "end")}
			if s.end != "" && s.end <= s.start {
				continue
			}
			tree.getOrCreateGroup(s, 1)
			spans[s] = true
		}
		key := text.Draw(t, "key")
		want := map[keyRange]bool{}
		for s := range spans {
			if s.contains(key) {
				want[s] = true
			}
		}
		got := map[keyRange]bool{}
		for _, g := range tree.groupsContaining(key) {
			got[g.keyRange] = true
		}
		require.Equal(t, want, got)
	})
}

func TestRevokeDeletesAttachedKeys(t *testing.T) {
	s := New()
	s.Grant(7, 60)
	txn := s.Write()
	txn.Put([]byte("a"), []byte("1"), 7)
	txn.Put([]byte("b"), []byte("1"), 7)
	txn.End()
	txn = s.Write()
	txn.Put([]byte("b"), []byte("2"), 0) // overwrite the key without the lease
	txn.End()
	s = s.Snapshot().NewStore()
	assert.Equal(t, []string{"a"}, s.LeaseKeys(s.Lease(7)))
	assert.True(t, s.Revoke(7))
	assert.Nil(t, s.Get([]byte("a")))
	assert.NotNil(t, s.Get([]byte("b")))
	assert.False(t, s.Revoke(7))
}

func BenchmarkPutWithManyWatchers(b *testing.B) {
	s := New()
	for i := range 200 {
		prefix := fmt.Sprintf("/registry/%02d/", i/3)
		s.Watch(WatchOptions{Key: []byte(prefix), RangeEnd: []byte(prefixEnd(prefix)), PrevKV: true, Deliver: func([]Event) {}})
	}
	value := make([]byte, 500)
	keys := make([][]byte, 10000)
	for i := range keys {
		keys[i] = []byte(fmt.Sprintf("/registry/%02d/%d", i%60, i))
	}
	b.ReportAllocs()
	for i := range b.N {
		txn := s.Write()
		txn.Put(keys[i%len(keys)], value, 0)
		txn.End()
		if i%5000 == 4999 {
			_ = s.Compact(s.Revision() - 100)
		}
	}
}

func TestMembersRestoredWithTheSameBumpShareTheirHistory(t *testing.T) {
	original := New()
	txn := original.Write()
	txn.Put([]byte("a"), []byte("1"), 0)
	txn.End()
	restore := func(bump int64) *Store { return original.Snapshot().WithBumpedRevision(bump, true).NewStore() }
	restored := restore(1000)
	assert.Zero(t, restored.CountMissingWrites(restore(1000)))
	assert.False(t, restored.SharesHistory(original, original.Revision()))
	assert.False(t, restore(2000).SharesHistory(restored, restored.Revision()))
	const huge = 1 << 50 // too many revisions to examine one by one
	assert.Zero(t, restore(2*huge).CountMissingWrites(restore(huge)))
}

func TestOnlyWritesAfterTheSnapshotAreMissingDespiteCompaction(t *testing.T) {
	write := func(s *Store, keys ...string) {
		for _, key := range keys {
			txn := s.Write()
			txn.Put([]byte(key), []byte("1"), 0)
			txn.End()
		}
	}
	original := New()
	write(original, "a", "b", "c")
	snapshot := original.Snapshot()
	write(original, "c", "d")
	assert.EqualValues(t, 2, snapshot.WithBumpedRevision(1000, true).NewStore().CountMissingWrites(original))
	assert.NoError(t, original.Compact(original.Revision()))
	assert.EqualValues(t, 2, snapshot.NewStore().CountMissingWrites(original))

	unrelated := New()
	write(unrelated, "x", "y")
	assert.EqualValues(t, 5, unrelated.CountMissingWrites(original))

	// A second restore loses the writes since the snapshot, and not the revisions that the first one skipped.
	restored := snapshot.WithBumpedRevision(1000, true).NewStore()
	write(restored, "e")
	laterSnapshot := restored.Snapshot()
	write(restored, "f", "g")
	assert.EqualValues(t, 3, snapshot.NewStore().CountMissingWrites(restored))
	assert.EqualValues(t, 3, snapshot.WithBumpedRevision(1000, true).NewStore().CountMissingWrites(restored))
	assert.EqualValues(t, 3, snapshot.WithBumpedRevision(5000, true).NewStore().CountMissingWrites(restored))
	assert.EqualValues(t, 2, laterSnapshot.WithBumpedRevision(1000, true).NewStore().CountMissingWrites(restored))
	assert.EqualValues(t, 6, unrelated.CountMissingWrites(restored))
}
