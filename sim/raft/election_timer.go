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

// electionTimer makes raft repeatable. The library draws its randomized election timeouts from crypto/rand and
// offers no way in; replacing crypto/rand.Reader would reach beyond this simulation. So after every call that may
// have redrawn the timeout this private field is overwritten: with the election timeout plus a pure function of
// (seed, member, term, raft state) below the election timeout, the distribution that the library draws from.
type electionTimer struct {
	randomized *int
	elapsed    *int // ticks since the last heartbeat, or of the leader's count of who answers
	term       *uint64
	state      *etcdraft.StateType
	base       int
	member     uint64
	kernel     *sim.Kernel // whose seed of chance counts

	lastTerm  uint64
	lastState etcdraft.StateType
	lastSeed  uint64
	last      int
}

// raftFields are the places of the fields of the library's private struct raft that are needed.
type raftFields struct{ raft, randomized, elapsed, term, state, election uintptr }

// findRaftFields looks the fields up and panics, naming the field, when an upgrade of the library has moved one.
func findRaftFields() (f raftFields) {
	node := reflect.TypeOf(etcdraft.RawNode{})
	holder := find(node, "raft", reflect.Pointer)
	f.raft = holder.Offset
	inner := holder.Type.Elem()
	f.randomized = find(inner, "randomizedElectionTimeout", reflect.Int).Offset
	f.elapsed = find(inner, "electionElapsed", reflect.Int).Offset
	f.election = find(inner, "electionTimeout", reflect.Int).Offset
	f.term = find(inner, "Term", reflect.Uint64).Offset
	f.state = find(inner, "state", reflect.Uint64).Offset
	return f
}

func find(in reflect.Type, name string, kind reflect.Kind) reflect.StructField {
	field, ok := in.FieldByName(name)
	if !ok || field.Type.Kind() != kind {
		panic(fmt.Sprintf("raft: field %s of %s is not there or is no %s any more: election timeouts of this version of "+
			"go.etcd.io/raft cannot be made repeatable", name, in, kind))
	}
	return field
}

// newElectionTimer takes over the election timeout of node.
func newElectionTimer(node *etcdraft.RawNode, kernel *sim.Kernel, member uint64) *electionTimer {
	f := findRaftFields()
	raft := *(*unsafe.Pointer)(unsafe.Add(unsafe.Pointer(node), f.raft))
	t := &electionTimer{
		randomized: (*int)(unsafe.Add(raft, f.randomized)),
		elapsed:    (*int)(unsafe.Add(raft, f.elapsed)),
		term:       (*uint64)(unsafe.Add(raft, f.term)),
		state:      (*etcdraft.StateType)(unsafe.Add(raft, f.state)),
		base:       *(*int)(unsafe.Add(raft, f.election)),
		member:     member,
		kernel:     kernel,
	}
	t.last = -1
	t.fix()
	return t
}

// fix overwrites the timeout if it may have been redrawn.
func (t *electionTimer) fix() {
	seed := t.kernel.Chance()
	if *t.randomized == t.last && *t.term == t.lastTerm && *t.state == t.lastState && seed == t.lastSeed {
		return
	}
	t.lastTerm, t.lastState, t.lastSeed = *t.term, *t.state, seed
	t.last = t.base + draw(seed^t.member*0x9e3779b97f4a7c15, t.lastTerm, uint64(t.lastState), t.base)
	*t.randomized = t.last
}

// left is how many ticks there are until the member stands for election, if it hears no leader.
func (t *electionTimer) left() int { return *t.randomized - *t.elapsed }

// leaderTicked counts ticks of a leader whom everybody has answered.
func (t *electionTimer) leaderTicked(n int) { *t.elapsed = (*t.elapsed + n) % t.base }

// followerTicked says whether a follower has ticked since the last heartbeat.
func (t *electionTimer) followerTicked(ticked bool) {
	*t.elapsed = 0
	if ticked {
		*t.elapsed = 1
	}
}

// draw is the pure function: a number in [0, n).
func draw(salt, term, state uint64, n int) int {
	var key [24]byte
	for i := range 8 {
		key[i], key[8+i], key[16+i] = byte(salt>>(8*i)), byte(term>>(8*i)), byte(state>>(8*i))
	}
	return int(xxhash.Sum64(key[:]) % uint64(n))
}

// ticks converts a duration to raft ticks.
func ticks(d, tick time.Duration) int { return int(d / tick) }
