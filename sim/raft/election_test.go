package raft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/internal/samples"
)

// Measurements of etcd 3.6 with three members on one machine, in seconds: from kill -9 of the leader to the first
// successful write, and from its restart to the first write through it.
var (
	measuredFailoverSeconds = samples.Sample{
		1.244, 1.494, 1.719, 0.913, 1.574, 1.318, 1.149, 1.276, 1.430, 1.550, 1.167, 1.075,
		0.973, 0.899, 1.099, 1.252, 1.136, 1.092, 1.035, 1.537, 0.983, 0.952, 1.578, 1.226,
		0.888, 0.994, 1.377, 1.053, 1.358, 1.194, 1.017, 1.194, 1.727, 1.392, 1.026, 1.032,
		1.079, 1.255, 1.099, 1.616, 1.593, 1.172, 1.280, 1.121, 1.512,
	}
	measuredRejoinSeconds = samples.Sample{
		1.225, 1.177, 0.657, 1.635, 0.774, 0.962, 1.163, 0.925, 0.930, 0.737, 1.153, 1.303,
		1.278, 1.365, 1.216, 1.371, 1.382, 1.243, 1.228, 0.697, 1.313, 1.670, 0.972, 1.269,
		1.264, 1.577, 1.164, 1.505, 1.296, 1.224, 1.649, 1.304, 0.643, 1.046, 1.108, 1.698,
		1.362, 1.433, 1.277, 0.836, 0.886, 1.255, 1.081, 1.066, 0.893,
	}
)

// measureElections repeatedly kills the leader and returns how many seconds each election took.
func measureElections(t testing.TB, seed uint64, kills int) (took []float64) {
	g := newTestCluster(t, seed, 3)
	g.run(5 * time.Second)
	for range kills {
		g.run(g.kernel.Rand("test").Between(4*time.Second, 6*time.Second))
		l := g.leader()
		require.GreaterOrEqual(t, l, 0)
		start := g.kernel.Now()
		g.members[l].Signal(hardware.SIGKILL)
		for g.leader() < 0 || g.leader() == l {
			_, err := g.kernel.Step()
			require.NoError(t, err)
		}
		took = append(took, g.kernel.Now().Sub(start).Seconds())
		g.run(time.Second)
		g.restart(l)
	}
	return took
}

func TestElectionsTakeAsLongAsMeasured(t *testing.T) {
	for seed := uint64(1); seed <= 3; seed++ {
		took := samples.Sample(measureElections(t, seed, 200))
		t.Logf("min %.3f p10 %.3f median %.3f p90 %.3f max %.3f; p %.2f", took.Quantile(0), took.Quantile(0.1),
			took.Quantile(0.5), took.Quantile(0.9), took.Quantile(1), samples.TwoSampleKSPValue(took, measuredFailoverSeconds))
		assert.Greater(t, samples.TwoSampleKSPValue(took, measuredFailoverSeconds), 0.05)
	}
}

// A member campaigns at exactly the time that ElectionDeadline reports.
func TestMemberCampaignsAtElectionDeadline(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(10 * time.Second)
	l := g.leader()
	follower := g.server((l + 1) % 3)
	require.Zero(t, follower.ElectionDeadline(), "it hears the leader")
	killed := g.kernel.Now()
	g.members[l].Signal(hardware.SIGKILL)
	g.members[(l+2)%3].Signal(hardware.SIGKILL)
	g.run(500 * time.Millisecond)
	electionAt := follower.ElectionDeadline()
	require.InDelta(t, follower.ElectionTimeout().Seconds(), electionAt.Sub(killed).Seconds(), 0.2)
	g.run(electionAt.Sub(g.kernel.Now()) - time.Millisecond)
	require.Equal(t, "follower", follower.Role())
	g.run(2 * time.Millisecond)
	require.Equal(t, "candidate", follower.Role())
	require.Greater(t, follower.ElectionDeadline(), electionAt, "it tries again")
}

// writeProber sends a write every 10 ms, rotating through the given members with a 150 ms timeout, until one succeeds.
type writeProber struct {
	*testCluster
	clients []*Client
}

func (p *writeProber) secondsUntilWrite(members ...int) float64 {
	start, written := p.kernel.Now(), false
	for turn := 0; ; turn++ {
		put := &PutRequest{Key: []byte("k"), Value: []byte("v")}
		p.clients[members[turn%len(members)]].Start(put, 150*time.Millisecond,
			func(_ any, err error) { written = written || err == nil })
		for next := p.kernel.Now().Add(10 * time.Millisecond); !written; {
			if at, more := p.kernel.NextEventTime(); !more || at > next {
				p.run(next.Sub(p.kernel.Now()))
				break
			}
			_, err := p.kernel.Step()
			require.NoError(p.t, err)
		}
		if written {
			return p.kernel.Now().Sub(start).Seconds()
		}
	}
}

// A client reconnects to a restarted member on its next dial, which is the third since the connection was lost, about
// 2.6 s later.
func TestLossAndReturnOfALeaderTakeAsLongAsMeasured(t *testing.T) {
	p := &writeProber{testCluster: newTestCluster(t, 1, 3)}
	p.run(5 * time.Second)
	for _, m := range p.machines {
		p.clients = append(p.clients, p.client(m.Name))
	}
	var writes, rejoins samples.Sample
	for range 200 {
		p.run(p.kernel.Rand("test").Between(2*time.Second, 3*time.Second))
		l := p.leader()
		p.members[l].Signal(hardware.SIGKILL)
		writes = append(writes, p.secondsUntilWrite((l+1)%3, (l+2)%3))
		p.run(200 * time.Millisecond) // an estimate; the recording does not show when the member was restarted
		p.restart(l)
		rejoins = append(rejoins, p.secondsUntilWrite(l))
	}
	t.Logf("writes %.2f, rejoins %.2f", samples.TwoSampleKSPValue(writes, measuredFailoverSeconds), samples.TwoSampleKSPValue(rejoins, measuredRejoinSeconds))
	assert.Greater(t, samples.TwoSampleKSPValue(writes, measuredFailoverSeconds), 0.05)
	assert.Greater(t, samples.TwoSampleKSPValue(rejoins, measuredRejoinSeconds), 0.05)
}

// Measured: writes are interrupted for 0.03 to 0.12 s by SIGTERM of the leader, and for 0.02 to 0.09 s by the loss of a
// follower.
func TestGracefulLeaderStopAndFollowerLossBarelyDelayWrites(t *testing.T) {
	p := &writeProber{testCluster: newTestCluster(t, 1, 3)}
	p.run(5 * time.Second)
	for _, m := range p.machines {
		p.clients = append(p.clients, p.client(m.Name))
	}
	for round := range 40 {
		p.run(p.kernel.Rand("test").Between(2*time.Second, 3*time.Second))
		gone, signal := p.leader(), hardware.SIGTERM
		if round%2 == 1 {
			gone, signal = (gone+1)%3, hardware.SIGKILL
		}
		p.members[gone].Signal(signal)
		assert.Less(t, p.secondsUntilWrite((gone+1)%3, (gone+2)%3), 0.13)
		p.run(time.Second)
		p.restart(gone)
	}
}

func TestElectionTimeoutsAreAFunctionOfSeedMemberTermAndState(t *testing.T) {
	assert.Equal(t, measureElections(t, 9, 5), measureElections(t, 9, 5))
	seen := map[int]bool{}
	for term := range uint64(200) {
		d := electionJitter(7, term, 0, 10)
		assert.True(t, d >= 0 && d < 10)
		seen[d] = true
	}
	assert.Len(t, seen, 10)
}

// The trace attributes the election of a new leader to the fault on the old leader's machine.
func TestElectionIsAttributedToLeaderFault(t *testing.T) {
	g := newTestCluster(t, 50, 3)
	g.run(5 * time.Second)
	old := g.machines[g.leader()]
	fault := g.kernel.Root().Emit(sim.Event{Level: sim.LevelFault, Reason: "Crash", Object: "machine/" + old.Name})
	g.kernel.SetCause(fault)
	old.PowerOff()
	g.run(5 * time.Second)
	events := g.kernel.Trace().Events()
	var chain []string
	for _, event := range slices.Backward(events) {
		if event.Reason != "BecameLeader" {
			continue
		}
		require.NotEqual(t, old.Name, event.Machine)
		for id := event.Seq; id != 0; id = g.kernel.Trace().Event(id).Cause {
			chain = append(chain, g.kernel.Trace().Event(id).Reason)
			if id == fault {
				break
			}
		}
		break
	}
	assert.Equal(t, "BecameLeader", chain[0])
	assert.Equal(t, "Crash", chain[len(chain)-1])
	assert.Contains(t, chain, "LostLeader")
}

// Without pre-vote (v3.4), an isolated member increments its term with every failed election and forces the leader to
// step down when it returns. With pre-vote (v3.5 and later), its return causes no disruption.
func TestReturningMemberDisruptsLeaderOnlyWithoutPreVote(t *testing.T) {
	// any order: the test cases are independent
	for version, disturbs := range map[string]bool{"3.4.13": true, "3.5.0": false} {
		g := newTestCluster(t, 1, 3, "--ksim-version="+version)
		g.run(5 * time.Second)
		leader := g.leader()
		away := (leader + 1) % 3
		g.datacenter.Isolate(g.machines[away])
		g.run(30 * time.Second)
		require.Equal(t, leader, g.leader(), version)
		term := g.server(leader).term
		g.datacenter.HealNetwork()
		g.run(5 * time.Second)
		require.GreaterOrEqual(t, g.leader(), 0, version)
		assert.Equal(t, disturbs, g.server(g.leader()).term > term+5, version)
	}
}
