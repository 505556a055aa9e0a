package raft

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"
)

// raftLog holds the same entries as the library's MemoryStorage after any sequence of appends and compactions, and it
// never overwrites a slice that it has returned.
func TestRaftLogAgreesWithMemoryStorage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log, reference := newRaftLog(), etcdraft.NewMemoryStorage()
		term := uint64(1)
		var returned, copies [][]*pb.Entry
		appendFrom := func(t *rapid.T, from uint64) {
			var entries []*pb.Entry
			for i := range rapid.Uint64Range(1, 20).Draw(t, "entries") {
				entries = append(entries, &pb.Entry{Index: new(from + i), Term: new(term)})
			}
			log.append(entries)
			require.NoError(t, reference.Append(entries))
		}
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) { appendFrom(t, log.lastIndex()+1) },
			"overwrite in a new term": func(t *rapid.T) {
				term++
				appendFrom(t, rapid.Uint64Range(1, log.lastIndex()+1).Draw(t, "from"))
			},
			"compact": func(t *rapid.T) {
				if log.firstIndex > log.lastIndex() {
					t.Skip("the log is empty")
				}
				index := rapid.Uint64Range(log.firstIndex, log.lastIndex()).Draw(t, "index")
				log.compact(index)
				require.NoError(t, reference.Compact(index))
			},
			"": func(t *rapid.T) {
				for index := range log.lastIndex() + 2 {
					want, wantErr := reference.Term(index)
					got, err := log.Term(index)
					require.Equal(t, wantErr, err, "index %d", index)
					require.Equal(t, want, got, "index %d", index)
				}
				entries, err := log.Entries(log.firstIndex, log.lastIndex()+1, math.MaxUint64)
				require.NoError(t, err)
				returned = append(returned, entries)
				copies = append(copies, slices.Clone(entries))
				for i := range returned {
					require.True(t, slices.Equal(copies[i], returned[i]))
				}
			},
		})
	})
}
