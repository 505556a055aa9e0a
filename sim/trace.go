package sim

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"
	"time"
)

// EventID is the 1-based position of an event in the trace. As a cause, 0 means an action from outside the simulation.
type EventID uint64

// Level classifies a trace event by how much it matters to the reader.
type Level uint8

const (
	// LevelDetail events appear only in verbose output: reconciliations and minor writes.
	LevelDetail Level = iota
	// LevelRoutine events recur constantly in a healthy cluster: heartbeats and Lease renewals.
	LevelRoutine
	// LevelSignificant events are the significant events shown in the report of a run.
	LevelSignificant
	// LevelFault events are external actions: scenario steps, injected faults and commands.
	LevelFault
)

// Event is one entry of the trace: what happened to an object, and why. Reports must rely on the structured fields
// only. Message is for display; code must not search or parse it.
type Event struct {
	Seq       EventID
	T         Time
	Cause     EventID // the event that led to this one
	Level     Level
	Machine   string // the machine where the event happened, or "" if none
	Component string // name of the process that acted, such as kube-controller-manager
	Reason    string // in CamelCase; the Kubernetes Event reason where one exists
	Object    string // kind/name or kind/namespace/name
	Message   string // one human-readable sentence, often the real component's message
	// Since, Wait and Setting describe a delay that ends with this event: the event that started it, its duration, and
	// the setting that determines it (such as "node-monitor-grace-period").
	Since   EventID
	Wait    time.Duration
	Setting string
	// Related is a second object involved in the event, such as the node for Scheduled or the pod for SuccessfulCreate.
	Related string
	Details
}

// IsUserAction reports whether the event records that a step of the scenario, a shell command or a real client's request began.
func (e *Event) IsUserAction() bool {
	return e.Reason == "Step" || e.Reason == "Command" || e.Reason == "ClientRequest"
}

// IsFault reports whether the event records an injected fault or its end, such as MachineCrashed. The command that injected it is
// a separate event.
func (e *Event) IsFault() bool { return e.Level == LevelFault && !e.IsUserAction() }

// Details holds the event fields whose meaning depends on the Reason:
//
//	Step, Command          Name: the command as typed; for a step, all of its lines
//	Created, Updated ...   Name: the subresource that was written, such as status or eviction
//	NodeNotReady           How: "" (no heartbeat arrived), OlderHeartbeats (heartbeat timestamps went backward),
//	                       Reported (by the kubelet); in the kubelet's own event, Message gives the reason
//	PodsMarkedNotReady     Count: the number of the node's pods that were marked not ready
//	TaintAdded             Name: key:effect; How: EvictionDisabled if no controller acts on a NoExecute taint
//	TaintRemoved           Name: key:effect; How: why a NoExecute taint was removed (NodeReady, NewController,
//	                       AllNotReady)
//	EvictionScheduled      Name: the taint's key; How: Terminating if the pod is already being deleted
//	TaintManagerEviction   Name: the taint's key; How: Cancelled if the pod is no longer to be evicted
//	LeaderElection         How: Acquired (the Lease had no holder), Released (the holder gave it up), Expired (the
//	                       holder stopped renewing), Again (the same holder reacquired it), NotRenewed (the leader
//	                       could not reach the Lease), Overtaken (another candidate holds it). Related: the
//	                       candidate's machine; Name: the other candidate's machine
//	ZoneStateChanged       Name: the zone; How: its state; Count of Total nodes are not ready
//	ContainerDied          Name: the container; Count: its exit status; How: the cause if known, such as OOMKilled
//	BackOff                How: CrashLoop if the container Name is not restarted until Wait after its exit
//	Killing                How: DefinitionChanged if the container's spec has changed
//	Unhealthy              Name: the container; How: Liveness, Readiness, Startup
//	ServerDown, ServerUp   Count of Total servers accept new connections; How: ConnectionFailed or TunnelBroken
//	                       (detected without a health check), FailsOpen (all are down, so all get connections);
//	                       Name: proxies, if each node has its own
//	EvictionRefused        Related: the PDB; Count pods are healthy of the Total that it requires
//	PodGone                Wait: how far termination overran the pod's grace period, by its machine's clock
//	BecameLeader           Count: the term
//	MemberFailed           Name: the missing file, if that is the cause
//	FailedScheduling       Name: why no node fits, without the preemption details; "" after an error
//	OutOfcpu, NodePorts... How: Rejected, for every reason with which a kubelet refuses to admit a pod
type Details struct {
	How          string // tells apart events with the same Reason, such as Acquired and Expired for LeaderElection
	Name         string // a name that is not an API object, such as a container or taint
	Count, Total int64
}

// Trace is the record of a run: all events in order, and a running digest of them.
type Trace struct {
	history         encodedEventLog
	decodedEvents   []Event               // the events decoded so far by Events
	hash            hash.Cloner           // hash of the history's full chunks
	kernelSteps     uint64                // the kernel's step count when the newest event was emitted
	etcdWriteRanges []etcdWriteRange      // sorted ranges of revisions; restoring etcd may bump the revision by a billion
	recoveries      map[outageKey]EventID // maps an outage to the event that ended it
}

// etcdWriteRange holds the trace events of the writes that created consecutive etcd revisions, starting at firstRevision.
type etcdWriteRange struct {
	firstRevision int64
	eventIDs      []EventID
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
	if missing := t.Len() - len(t.decodedEvents); missing > 0 {
		t.decodedEvents = t.history.appendEventsFrom(EventID(len(t.decodedEvents)+1), slices.Grow(t.decodedEvents, missing))
	}
	return t.decodedEvents
}

// SignificantEvents returns, in order, the events of level LevelSignificant or LevelFault and the events that their
// Since fields refer to. In a large run this is a small fraction of the trace.
func (t *Trace) SignificantEvents() []Event {
	var ids []EventID
	for id := EventID(1); id <= EventID(t.Len()); id++ {
		if t.history.level(id) >= LevelSignificant {
			if since := t.history.event(id).Since; since != 0 {
				ids = append(ids, since)
			}
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	events := make([]Event, len(ids))
	for i, id := range ids {
		events[i] = t.history.event(id)
	}
	return events
}

// Event returns the event with the given ID, which must be between 1 and Len.
func (t *Trace) Event(id EventID) Event { return t.history.event(id) }

// TimeOf is a cheaper equivalent of Event(id).T.
func (t *Trace) TimeOf(id EventID) Time { return t.history.time(id) }

// Digest returns the hex-encoded SHA-256 of every field of every event so far and of the kernel's step count.
func (t *Trace) Digest() string {
	h, err := t.hash.Clone()
	Assert(err == nil, "SHA-256 cannot be copied: %v", err)
	if t.Len()%historyChunkSize != 0 {
		t.history.hashLastChunk(h, t.kernelSteps)
	}
	t.history.hashInternedStrings(h)
	return hex.EncodeToString(h.Sum(nil))
}

// RecordEtcdWrite records that event id is the write that created the given etcd revision.
func (t *Trace) RecordEtcdWrite(revision int64, id EventID) {
	const gap = 1 << 10 // a range is padded across gaps of fewer than this many revisions; a larger gap starts a new range
	w := t.findWriteRange(revision, gap)
	if w == nil {
		t.etcdWriteRanges = append(t.etcdWriteRanges, etcdWriteRange{firstRevision: revision})
		slices.SortFunc(t.etcdWriteRanges, func(a, b etcdWriteRange) int { return cmp.Compare(a.firstRevision, b.firstRevision) })
		w = t.findWriteRange(revision, gap)
	}
	for w.firstRevision+int64(len(w.eventIDs)) <= revision {
		w.eventIDs = append(w.eventIDs, 0)
	}
	w.eventIDs[revision-w.firstRevision] = id
}

// EventOfRevision returns the event of the write that created the given revision, or 0 if there is none. It propagates causes
// through the API: a component that reacts to an object calls SetCause(EventOfRevision(resourceVersion)).
func (t *Trace) EventOfRevision(revision int64) EventID {
	if w := t.findWriteRange(revision, 0); w != nil {
		return w.eventIDs[revision-w.firstRevision]
	}
	return 0
}

// findWriteRange returns the range that contains revision or that ends fewer than gap revisions before it, or nil if
// there is none.
func (t *Trace) findWriteRange(revision, gap int64) *etcdWriteRange {
	for i := len(t.etcdWriteRanges) - 1; i >= 0; i-- { // search backward, since most lookups are for recent revisions
		if w := &t.etcdWriteRanges[i]; revision >= w.firstRevision {
			if revision < w.firstRevision+int64(len(w.eventIDs))+gap {
				return w
			}
			return nil
		}
	}
	return nil
}

// OriginOf returns the nearest fault or user action in the chain of causes that begins with the event id, or 0 if there is none.
func (t *Trace) OriginOf(id EventID) EventID {
	for id != 0 && t.history.level(id) != LevelFault {
		id = min(t.Event(id).Cause, id-1) // A cause must precede its effect; this guards against cycles.
	}
	return id
}

// IsCausedBy reports whether the event id is origin, or has origin in its chain of causes. It returns false if origin is 0.
func (t *Trace) IsCausedBy(id, origin EventID) bool {
	if origin == 0 {
		return false
	}
	for id > origin {
		cause := t.Event(id).Cause
		if cause >= id {
			return false
		}
		id = cause
	}
	return id == origin
}

// outageKey identifies an outage by the event that caused it. machine is "" for the whole outage, or names the part of it that affects
// one machine.
type outageKey struct {
	cause            EventID
	machine          string
	isProgramFailure bool // the recovery is the restart of a program that had exited by itself; see RecordRestartAfterFailure
}

// RecordRestartAfterFailure is like RecordRecovery, for the restart of a program that had exited by itself. The program may have been only
// a victim of the outage, so this counts only if no other recovery is recorded.
func (t *Trace) RecordRestartAfterFailure(lost, by EventID) {
	t.setRecovery(outageKey{cause: lost, isProgramFailure: true}, by)
}

// RecordRecovery records the end of an outage: lost is the event that caused it, and by is the event that ended it. If the outage can end
// for some machines before others, as a network partition can, machines names the ones that have recovered.
func (t *Trace) RecordRecovery(lost, by EventID, machines ...string) {
	t.setRecovery(outageKey{cause: lost}, by)
	for _, machine := range machines {
		t.setRecovery(outageKey{cause: lost, machine: machine}, by)
	}
}

func (t *Trace) setRecovery(key outageKey, by EventID) {
	if t.recoveries == nil {
		t.recoveries = map[outageKey]EventID{}
	}
	t.recoveries[key] = by
}

// RecoveryEventOf returns the event that ended the outage that the given event is part of, or 0 if unknown. It follows the
// chain of causes to the first event with a recorded recovery. This is used to explain recoveries, which have no direct
// cause of their own.
func (t *Trace) RecoveryEventOf(id EventID) EventID { return t.RecoveryEventOn("", id) }

// RecoveryEventOn is like RecoveryEventOf, but prefers the event that ended the outage for the named machine.
func (t *Trace) RecoveryEventOn(machine string, id EventID) EventID {
	// restart is the restart of the first failed program in the chain, and failedAt is its failure. A later repair of the underlying fault
	// is the better explanation, unless the program was restarted by a command that came after that repair.
	var restart, failedAt EventID
	for id != 0 {
		if end := cmp.Or(t.recoveries[outageKey{cause: id, machine: machine}], t.recoveries[outageKey{cause: id}]); end > failedAt {
			if t.OriginOf(restart) > end {
				return restart
			}
			return end
		}
		if by := t.recoveries[outageKey{cause: id, isProgramFailure: true}]; by != 0 && restart == 0 {
			restart, failedAt = by, id
		}
		cause := t.Event(id).Cause
		if cause >= id {
			break
		}
		id = cause
	}
	return restart
}

// Emit adds an event to the trace and returns its ID. It sets the time, and defaults the cause to the current cause and
// the machine and component to the scope's labels. A dead scope emits nothing and returns 0.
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
	e.Seq, t.kernelSteps = EventID(t.Len()), k.steps
	if t.Len()%historyChunkSize == 0 {
		t.history.hashLastChunk(t.hash, t.kernelSteps)
	}
	for _, fn := range k.observers {
		fn(e)
	}
	return e.Seq
}
