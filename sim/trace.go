package sim

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"
	"time"
)

// EventID is the place of an event in the trace, from 1. 0 is the outside world.
type EventID uint64

// Level says for whom an event is.
type Level uint8

const (
	// Detail is for whoever asks for everything: reconciliations, writes of no consequence.
	Detail Level = iota
	// Routine is what repeats all the time and means that all is well: heartbeats, lease renewals.
	Routine
	// Story is what a reader of the run wants to be told.
	Story
	// Fault is an act of the outside world: a step, a fault, a command.
	Fault
)

// Event is one entry of the trace: what happened to an object, and why. Reports decide by the typed fields alone.
// Message is only for display: no program may search it, cut it or read numbers from it.
type Event struct {
	Seq       EventID
	T         Time
	Cause     EventID // the event that led to this one
	Level     Level
	Machine   string // where it happened, "" outside
	Component string // who did it, by its process name: kube-controller-manager
	Reason    string // CamelCase, Kubernetes' own where it has one
	Object    string // kind/name or kind/namespace/name
	Message   string // one sentence for people; often what the real component says
	// A wait that ends with this event: from Since, for Wait, because Setting says so ("node-monitor-grace-period").
	Since   EventID
	Wait    time.Duration
	Setting string
	// Related is a second object that the event speaks of: the node of a Scheduled pod, the pod of a SuccessfulCreate.
	Related string
	Details
}

// Details are what one kind of event has to say beyond the fields that all have. These events have them, by Reason:
//
//	Step, Command          Name: the command as it was typed; of a step, all its lines
//	Created, Updated ...   Name: the subresource that was written to: status, eviction
//	NodeNotReady           How: "" no heartbeat came, OlderHeartbeats: those that came bear older times than before,
//	                       Reported: its kubelet says so; in an event of the kubelet's own, Message is why
//	PodsMarkedNotReady     Count: pods of the node that no longer count as ready
//	TaintAdded             Name: key:effect
//	TaintRemoved           Name: key:effect; How: NodeReady, NewController, AllNotReady: why a NoExecute taint went
//	TaintManagerEviction   Name: the taint's key; How: Cancelled: the pod stays
//	LeaderElection         How: Acquired: nobody had held the lock, Released: its holder had given it up, Expired: its
//	                       holder was silent, Again: it held it before, NotRenewed: the leader could not reach the
//	                       lock, Overtaken: another has it. Related: the machine that this is about; Name: the
//	                       machine of the other one
//	ZoneStateChanged       Name: the zone; How: its state; Count of Of nodes are not ready
//	ContainerDied          Name: the container; Count: its exit status; How: more of it, if known: OOMKilled
//	Unhealthy              Name: the container; How: Liveness, Readiness, Startup
//	ServerDown, ServerUp   Count of Of servers take new connections; How: ConnectionFailed, TunnelBroken where no
//	                       health check says so, FailsOpen: none is left, and all get connections; Name: proxies,
//	                       if each node has one
//	EvictionRefused        Related: the budget; Count of Of pods that it wants healthy are
//	PodGone                Wait: how much longer than the pod's grace period it took, by its machine's clock
//	BecameLeader           Count: the term
//	MemberFailed           Name: the file that is missing, if that is why
//	FailedScheduling       Name: why no node fits, without what preemption would do; "" after an error
type Details struct {
	How       string // CamelCase: in which of several ways it came about
	Name      string // what it names that is no object
	Count, Of int64
}

// Trace is the memory of a run: all events in order and a running digest over them.
type Trace struct {
	history history
	flat    []Event             // what Events has put together
	hash    hash.Cloner         // of the history's full chunks
	steps   uint64              // of the kernel, at the newest event
	writes  []writes            // of revisions that follow each other; a restored etcd may go on a billion higher
	ends    map[EventID]EventID // of what an event took away: the event that gave it back
}

// writes are the events of the writes that made etcd's revisions from first on.
type writes struct {
	first int64
	ids   []EventID
}

func newTrace() *Trace {
	h, ok := sha256.New().(hash.Cloner)
	Assert(ok, "SHA-256 cannot be copied")
	return &Trace{hash: h}
}

// Len returns how many events there are.
func (t *Trace) Len() int { return t.history.length }

// Events returns all events in order. The slice must not be changed.
func (t *Trace) Events() []Event {
	if missing := t.Len() - len(t.flat); missing > 0 {
		t.flat = t.history.appendFrom(EventID(len(t.flat)+1), slices.Grow(t.flat, missing))
	}
	return t.flat
}

// Told returns the events of the story, faults among them, and those with which their waits began, in order: a small
// part of a large run's.
func (t *Trace) Told() []Event {
	var ids []EventID
	for id := EventID(1); id <= EventID(t.Len()); id++ {
		if t.history.level(id) >= Story {
			if since := t.history.at(id).Since; since != 0 {
				ids = append(ids, since)
			}
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	events := make([]Event, len(ids))
	for i, id := range ids {
		events[i] = t.history.at(id)
	}
	return events
}

// Event returns the event with that ID, from 1 to Len.
func (t *Trace) Event(id EventID) Event { return t.history.at(id) }

// TimeOf is Event(id).T, for less.
func (t *Trace) TimeOf(id EventID) Time { return t.history.time(id) }

// Digest returns the SHA-256, in hex, over every field of every event so far, and over how many events the kernel has
// run.
func (t *Trace) Digest() string {
	h, err := t.hash.Clone()
	Assert(err == nil, "SHA-256 cannot be copied: %v", err)
	if t.Len()%chunkSize != 0 {
		t.history.hash(h, t.steps)
	}
	t.history.hashTexts(h)
	return hex.EncodeToString(h.Sum(nil))
}

// Wrote records that event id was the write that made that revision of etcd's store.
func (t *Trace) Wrote(revision int64, id EventID) {
	const gap = 1 << 10 // revisions that are left out and still take memory
	w := t.writesAround(revision, gap)
	if w == nil {
		t.writes = append(t.writes, writes{first: revision})
		slices.SortFunc(t.writes, func(a, b writes) int { return cmp.Compare(a.first, b.first) })
		w = t.writesAround(revision, gap)
	}
	for w.first+int64(len(w.ids)) <= revision {
		w.ids = append(w.ids, 0)
	}
	w.ids[revision-w.first] = id
}

// WriteOf returns the event of the write that made that revision, 0 if there is none. It carries causes across the API:
// who acts on an object because of what it read says Because(WriteOf(its resourceVersion)).
func (t *Trace) WriteOf(revision int64) EventID {
	if w := t.writesAround(revision, 0); w != nil {
		return w.ids[revision-w.first]
	}
	return 0
}

// writesAround returns the writes that a revision is among, or follows after fewer than gap others; nil if there are
// none.
func (t *Trace) writesAround(revision, gap int64) *writes {
	for i := len(t.writes) - 1; i >= 0; i-- { // most often it is among the newest
		if w := &t.writes[i]; revision >= w.first {
			if revision < w.first+int64(len(w.ids))+gap {
				return w
			}
			return nil
		}
	}
	return nil
}

// Ended records that the event by restored what the event lost had taken away.
func (t *Trace) Ended(lost, by EventID) {
	if t.ends == nil {
		t.ends = map[EventID]EventID{}
	}
	t.ends[lost] = by
}

// EndOf returns the event that ended the trouble which the given event belongs to. It follows the event's causes to the
// first one whose effect has ended. A recovery is explained in this way, since it has no cause of its own. 0: nothing
// is known.
func (t *Trace) EndOf(id EventID) EventID {
	for id != 0 {
		if end := t.ends[id]; end != 0 {
			return end
		}
		cause := t.Event(id).Cause
		if cause >= id {
			return 0
		}
		id = cause
	}
	return 0
}

// Emit adds an event to the trace, with the time, the current cause unless one is given, and the scope's labels unless
// given; it returns the event's ID. A dead scope emits nothing.
func (s *Scope) Emit(e Event) EventID {
	if !s.alive {
		return 0
	}
	k := s.kernel
	e.T = k.now
	if e.Cause == 0 {
		e.Cause = k.cause
	}
	if e.Machine == "" {
		e.Machine = s.machine
	}
	if e.Component == "" {
		e.Component = s.component
	}
	t := k.trace
	t.history.add(&e)
	e.Seq, t.steps = EventID(t.Len()), k.steps
	if t.Len()%chunkSize == 0 {
		t.history.hash(t.hash, t.steps)
	}
	for _, fn := range k.observers {
		fn(e)
	}
	return e.Seq
}
