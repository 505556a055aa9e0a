package api

import "ksim/sim"

// Subscription lets many clients share the work of listing and watching all objects of a resource. It is a shortcut of the
// simulator and has no counterpart in Kubernetes; see "Shared watches" in docs/architecture.md.
//
// A server may answer a list or a watch that has a Subscription with its own Snapshot. While the connection of such a watch is
// healthy, the server elides the watch events: it appends each change to one ChangeLog, which the clients read when they need to.
type Subscription struct {
	// The client sets these fields.
	Index    IndexFunc // indexes the snapshots; all clients of a resource must use the same function
	Checksum uint64    // the checksum of the client's cache when the watch starts
	// CatchUp makes the client read the rest of Log. It schedules no event.
	CatchUp func()
	// BeforeEventsResume is like CatchUp, but may schedule events. The server calls it just before it stops eliding watch events.
	BeforeEventsResume func()

	// The server sets Log while it elides events.
	Log         *ChangeLog
	ChangesRead int // how many of the log's changes the client has read or does not need
}

// ChangeLog holds the recent changes of a resource on one API server, oldest first.
type ChangeLog struct{ Changes []Change }

// Change is one elided watch event.
type Change struct {
	At       sim.Time
	Revision int64
	Snapshot *Snapshot // all objects after the change
}

// Unread returns the elided changes that the client has not read.
func (s *Subscription) Unread() []Change {
	if s == nil || s.Log == nil {
		return nil
	}
	return s.Log.Changes[s.ChangesRead:]
}
