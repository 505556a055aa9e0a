package observer

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/internal/report/film"
	"ksim/sim"
	"ksim/sim/raft"
)

// etcdWrite is one write to etcd. As it proceeds, it is identified first by a Raft proposal ID, then by a log index and a revision, and
// finally by a trace event. All of its messages point to the same write, so that early messages also get the later identifiers.
type etcdWrite struct {
	object    string
	lens      film.Lens
	cause     uint64
	sentAt    sim.Time // when the client sent the write to etcd
	raftIndex uint64
	revision  int64 // the revision that the write creates if it succeeds
	succeeded bool
	event     sim.EventID
}

// writeIndex finds recent writes by proposal ID, log index, revision or trace event.
type writeIndex struct {
	byProposal boundedMap[uint64, *etcdWrite]
	byIndex    boundedMap[uint64, *etcdWrite]
	byRevision boundedMap[int64, *etcdWrite]
	byEvent    boundedMap[sim.EventID, *etcdWrite]
}

// attachWrite marks m as a message that carries the etcd write w, unless w is nil. The message takes over the write's cause, regardless of
// what else its sender was doing at the time.
func (m *message) attachWrite(w *etcdWrite) {
	if w != nil {
		m.write = w
		m.Object = w.object
		m.CauseEventID = w.cause
	}
}

func (wi *writeIndex) recordProposal(w *etcdWrite, id uint64) {
	if w != nil {
		wi.byProposal.put(id, w)
	}
}

// recordAppend records the log index of each write among entries that the leader replicates. An entry replaces whatever an earlier leader had
// at that index.
func (wi *writeIndex) recordAppend(entries []*pb.Entry) {
	for _, e := range entries {
		w, _ := wi.byProposal.get(raft.ProposalID(e))
		wi.byIndex.put(e.GetIndex(), w)
	}
}

// recordApply notes that a write is committed, when the first member applies it.
func (wi *writeIndex) recordApply(note raft.ApplyNotification) {
	w, found := wi.byProposal.get(note.ID)
	if !found || w.raftIndex != 0 {
		return
	}
	w.raftIndex = note.Index
	w.revision = note.Revision
	wi.byRevision.put(note.Revision, w)
}

// inEntries returns the write that represents a batch of log entries: the first one in film.LensWrite, or otherwise the last one. It
// returns nil if the entries hold no known write.
func (wi *writeIndex) inEntries(entries []*pb.Entry) *etcdWrite {
	var last *etcdWrite
	for _, e := range entries {
		w, found := wi.byProposal.get(raft.ProposalID(e))
		if !found {
			continue
		}
		if w.lens == film.LensWrite {
			return w
		}
		last = w
	}
	return last
}

// findEvent sets w.event to the trace event of the write, if w is not nil. An API server emits that event when it first learns
// that the write has succeeded. An event that is older than the write is ignored: it is from before a restore of etcd, when
// another write had the same revision.
func (wi *writeIndex) findEvent(w *etcdWrite, trace *sim.Trace) {
	if w == nil || !w.succeeded || w.event != 0 {
		return
	}
	// The write was a no-op, such as deleting a missing key, so the revision belongs to another write.
	if creator, _ := wi.byRevision.get(w.revision); creator != w {
		return
	}
	if id := trace.EventOfRevision(w.revision); id != 0 && trace.TimeOf(id) >= w.sentAt {
		w.event = id
		wi.byEvent.put(id, w)
	}
}

// ofRevision returns the write that created a revision, or nil if it is not known.
func (wi *writeIndex) ofRevision(revision int64, trace *sim.Trace) *etcdWrite {
	w, _ := wi.byRevision.get(revision)
	wi.findEvent(w, trace)
	return w
}
