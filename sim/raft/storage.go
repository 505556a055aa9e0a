package raft

import (
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// raftLog is the in-memory part of a member's log. It is the raft library's MemoryStorage without locks and without
// stored snapshots. Entries are immutable and shared between members. A slice that was handed out is never overwritten,
// because messages in flight may still refer to it.
type raftLog struct {
	hardState  *pb.HardState
	confState  *pb.ConfState
	snapshot   func() *pb.Snapshot // builds a snapshot of the current state, for a follower that lags
	firstIndex uint64              // index of the oldest entry
	prevTerm   uint64              // term of the entry before the oldest one
	entries    []*pb.Entry         // entries[0] has the index firstIndex
}

// logCompactionBatch is how many entries must be obsolete before the in-memory log is compacted. A heuristic: each compaction
// copies the remaining entries, so it should be rare.
const logCompactionBatch = 1000

// entryOverhead is the approximate encoded size of an entry without its data, in bytes.
const entryOverhead = 12

func newRaftLog() *raftLog {
	return &raftLog{hardState: &pb.HardState{}, confState: &pb.ConfState{}, firstIndex: 1}
}

// newHardState returns a HardState with all fields set.
func newHardState(term, vote, commit uint64) *pb.HardState {
	return &pb.HardState{Term: &term, Vote: &vote, Commit: &commit}
}

// InitialState implements etcdraft.Storage.
func (l *raftLog) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return l.hardState, l.confState, nil
}

// Entries implements etcdraft.Storage.
func (l *raftLog) Entries(low, high, maxSize uint64) ([]*pb.Entry, error) {
	if low < l.firstIndex {
		return nil, etcdraft.ErrCompacted
	}
	if high > l.lastIndex()+1 {
		return nil, etcdraft.ErrUnavailable
	}
	entries := l.entries[low-l.firstIndex : high-l.firstIndex]
	size := uint64(0)
	for i, entry := range entries {
		size += uint64(len(entry.Data)) + entryOverhead
		if size > maxSize && i > 0 {
			entries = entries[:i]
			break
		}
	}
	return slices.Clip(entries), nil
}

// Term implements etcdraft.Storage.
func (l *raftLog) Term(index uint64) (uint64, error) {
	switch {
	case index+1 < l.firstIndex:
		return 0, etcdraft.ErrCompacted
	case index+1 == l.firstIndex:
		return l.prevTerm, nil
	case index > l.lastIndex():
		return 0, etcdraft.ErrUnavailable
	}
	return l.entries[index-l.firstIndex].GetTerm(), nil
}

// LastIndex implements etcdraft.Storage.
func (l *raftLog) LastIndex() (uint64, error) { return l.lastIndex(), nil }

// lastIndex returns the index of the newest entry, or firstIndex-1 if the log is empty.
func (l *raftLog) lastIndex() uint64 { return l.firstIndex + uint64(len(l.entries)) - 1 }

// FirstIndex implements etcdraft.Storage.
func (l *raftLog) FirstIndex() (uint64, error) { return l.firstIndex, nil }

// Snapshot implements etcdraft.Storage.
func (l *raftLog) Snapshot() (*pb.Snapshot, error) { return l.snapshot(), nil }

// append adds entries to the log. It replaces conflicting entries and skips those that are already compacted.
func (l *raftLog) append(entries []*pb.Entry) {
	for len(entries) > 0 && entries[0].GetIndex() < l.firstIndex {
		entries = entries[1:]
	}
	if len(entries) == 0 {
		return
	}
	l.truncate(entries[0].GetIndex())
	l.entries = append(l.entries, entries...)
}

// truncate drops the entry at index and all later entries.
func (l *raftLog) truncate(index uint64) {
	if index > l.lastIndex() {
		return
	}
	// Clipping makes the next append copy the log instead of overwriting a slice that was handed out.
	l.entries = slices.Clip(l.entries[:max(index, l.firstIndex)-l.firstIndex])
}

// compact drops the entries up to and including index.
func (l *raftLog) compact(index uint64) {
	if index < l.firstIndex || index > l.lastIndex() {
		return
	}
	l.prevTerm = l.entries[index-l.firstIndex].GetTerm()
	l.entries = slices.Clone(l.entries[index-l.firstIndex+1:])
	l.firstIndex = index + 1
}

// resetToSnapshot empties the log, so that it continues after the given snapshot.
func (l *raftLog) resetToSnapshot(snapshot *pb.SnapshotMetadata) {
	l.firstIndex = snapshot.GetIndex() + 1
	l.prevTerm = snapshot.GetTerm()
	l.entries = nil
	l.confState = snapshot.GetConfState()
}
