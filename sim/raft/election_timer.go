package raft

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/cespare/xxhash/v2"
	etcdraft "go.etcd.io/raft/v3"

	"ksim/sim"
)

// electionTimer makes raft elections deterministic. The library draws its randomized election timeout from crypto/rand
// and offers no hook, and replacing crypto/rand.Reader would affect other simulations. So after every call that may
// have redrawn the timeout, the library's private field is overwritten. The new value is the base timeout plus a pure
// function of (seed, member, term, raft state), with the same distribution that the library uses.
type electionTimer struct {
	randomizedTimeout *int
	elapsed           *int // a follower's ticks since the last heartbeat, or a leader's since its last quorum check
	term              *uint64
	raftState         *etcdraft.StateType
	baseTimeoutTicks  int
	member            uint64
	kernel            *sim.Kernel // provides the current random seed

	lastTerm         uint64
	lastState        etcdraft.StateType
	lastSeed         uint64
	lastTimeoutTicks int
}

// raftFieldOffsets holds the offsets of the fields needed from the library's private raft struct.
type raftFieldOffsets struct{ raft, randomizedTimeout, electionElapsed, term, state, electionTimeout uintptr }

// findRaftFields looks up the field offsets. It panics, naming the field, if a library upgrade has removed or changed
// one.
func findRaftFields() (f raftFieldOffsets) {
	node := reflect.TypeFor[etcdraft.RawNode]()
	holder := mustFindField(node, "raft", reflect.Pointer)
	f.raft = holder.Offset
	inner := holder.Type.Elem()
	f.randomizedTimeout = mustFindField(inner, "randomizedElectionTimeout", reflect.Int).Offset
	f.electionElapsed = mustFindField(inner, "electionElapsed", reflect.Int).Offset
	f.electionTimeout = mustFindField(inner, "electionTimeout", reflect.Int).Offset
	f.term = mustFindField(inner, "Term", reflect.Uint64).Offset
	f.state = mustFindField(inner, "state", reflect.Uint64).Offset
	return f
}

func mustFindField(in reflect.Type, name string, kind reflect.Kind) reflect.StructField {
	field, ok := in.FieldByName(name)
	if !ok || field.Type.Kind() != kind {
		panic(fmt.Sprintf("raft: field %s of %s is not there or is no %s any more: election timeouts of this version of "+
			"go.etcd.io/raft cannot be made repeatable", name, in, kind))
	}
	return field
}

// newElectionTimer takes control of node's election timeout.
func newElectionTimer(node *etcdraft.RawNode, kernel *sim.Kernel, member uint64) *electionTimer {
	f := findRaftFields()
	raft := *(*unsafe.Pointer)(unsafe.Add(unsafe.Pointer(node), f.raft))
	t := &electionTimer{
		randomizedTimeout: (*int)(unsafe.Add(raft, f.randomizedTimeout)),
		elapsed:           (*int)(unsafe.Add(raft, f.electionElapsed)),
		term:              (*uint64)(unsafe.Add(raft, f.term)),
		raftState:         (*etcdraft.StateType)(unsafe.Add(raft, f.state)),
		baseTimeoutTicks:  *(*int)(unsafe.Add(raft, f.electionTimeout)),
		member:            member,
		kernel:            kernel,
	}
	t.lastTimeoutTicks = -1
	t.overrideTimeout()
	return t
}

// overrideTimeout overwrites the library's election timeout if it may have been redrawn.
func (t *electionTimer) overrideTimeout() {
	seed := t.kernel.CurrentSeed()
	if *t.randomizedTimeout == t.lastTimeoutTicks && *t.term == t.lastTerm && *t.raftState == t.lastState && seed == t.lastSeed {
		return
	}
	t.lastTerm = *t.term
	t.lastState = *t.raftState
	t.lastSeed = seed
	t.lastTimeoutTicks = t.baseTimeoutTicks + electionJitter(seed^t.member*0x9e3779b97f4a7c15, t.lastTerm, uint64(t.lastState), t.baseTimeoutTicks)
	*t.randomizedTimeout = t.lastTimeoutTicks
}

// ticksLeft returns the number of ticks until the member campaigns, unless it hears from a leader first.
func (t *electionTimer) ticksLeft() int { return *t.randomizedTimeout - *t.elapsed }

// skipLeaderTicks accounts for n skipped ticks of a leader whose followers all responded.
func (t *electionTimer) skipLeaderTicks(n int) { *t.elapsed = (*t.elapsed + n) % t.baseTimeoutTicks }

// resetFollowerTicks sets a follower's elapsed ticks to 1 if it has ticked since the last heartbeat, and to 0
// otherwise.
func (t *electionTimer) resetFollowerTicks(ticked bool) {
	*t.elapsed = 0
	if ticked {
		*t.elapsed = 1
	}
}

// electionJitter returns a pseudo-random number in [0, n) that depends only on its arguments.
func electionJitter(salt, term, state uint64, n int) int {
	var key [24]byte
	for i := range 8 {
		key[i] = byte(salt >> (8 * i))
		key[8+i] = byte(term >> (8 * i))
		key[16+i] = byte(state >> (8 * i))
	}
	return int(xxhash.Sum64(key[:]) % uint64(n))
}

// durationToTicks converts a duration to a number of raft ticks.
func durationToTicks(d, tick time.Duration) int { return int(d / tick) }
