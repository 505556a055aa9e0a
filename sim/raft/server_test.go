package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/hardware"
)

func TestThreeMembersElectALeaderAndServe(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(5 * time.Second)
	require.GreaterOrEqual(t, g.leader(), 0)
	c := g.client("m1", "m2", "m3")
	g.run(time.Second)
	require.NoError(t, g.put(c, "a", "1"))
	for range 3 {
		v, err := g.get(c, "a")
		require.NoError(t, err)
		assert.Equal(t, "1", v)
	}
	g.run(time.Second)
	for i := range 3 {
		assert.EqualValues(t, 2, g.server(i).Revision())
		assert.True(t, g.server(i).Serving())
	}
}

func TestRestartReplaysTheLog(t *testing.T) {
	g := newTestCluster(t, 2, 3)
	c := g.client("m1", "m2", "m3")
	g.run(5 * time.Second)
	for range 50 {
		require.NoError(t, g.put(c, "k", "v"))
	}
	for i := range 3 {
		g.machines[i].PowerOff()
	}
	g.run(time.Second)
	for i := range 3 {
		g.machines[i].PowerOn()
		g.run(10 * time.Millisecond)
		g.restart(i)
	}
	g.run(6 * time.Second)
	require.GreaterOrEqual(t, g.leader(), 0)
	for i := range 3 {
		assert.EqualValues(t, 51, g.server(i).Revision())
	}
	require.NoError(t, g.put(g.client("m1", "m2"), "k", "after"))
}

func TestLeaderWithoutQuorumStepsDownAndWatchesEnd(t *testing.T) {
	g := newTestCluster(t, 3, 3)
	g.run(5 * time.Second)
	l := g.leader()
	name := g.machines[l].Name
	c := g.client(name)
	g.run(time.Second)
	var ended time.Duration
	start := g.kernel.Now()
	c.Watch(&WatchRequest{Key: []byte("a"), RangeEnd: []byte("b"), RequireLeader: true}, func(r *WatchResponse) {
		if r.Canceled {
			assert.Equal(t, error(ErrNoLeader), r.Err)
			ended = g.kernel.Now().Sub(start)
		}
	})
	g.run(time.Second)
	start = g.kernel.Now()
	for i := range 3 {
		if i != l {
			g.members[i].Signal(1)
		}
	}
	for g.server(l).Role() == "leader" {
		_, err := g.kernel.Step()
		require.NoError(t, err)
	}
	down := g.kernel.Now().Sub(start)
	assert.Greater(t, down, 900*time.Millisecond)
	assert.Less(t, down, 2100*time.Millisecond)
	g.run(5 * time.Second)
	assert.Greater(t, ended, 3*time.Second)
	assert.Less(t, ended, 5100*time.Millisecond)
	r, err := g.doRequest(c, &RangeRequest{Key: []byte("a"), Serializable: true}, time.Second)
	require.NoError(t, err)
	assert.NotNil(t, r)
	begin := g.kernel.Now()
	_, err = g.doRequest(c, &RangeRequest{Key: []byte("a")}, 17*time.Second)
	require.EqualError(t, err, "context deadline exceeded")
	assert.Equal(t, 17*time.Second, g.kernel.Now().Sub(begin))
}

// The leader's outgoing packets are dropped. Its TCP ACKs are lost too, so the streams toward it also stall. After the
// partition heals, it follows the new leader.
func TestOutboundCutIsolatesLeaderInBothDirections(t *testing.T) {
	g := newTestCluster(t, 3, 3)
	g.run(5 * time.Second)
	l := g.leader()
	c := g.client(g.machines[l].Name)
	var ended error
	c.Watch(&WatchRequest{Key: []byte("a"), RequireLeader: true}, func(r *WatchResponse) { ended = r.Err })
	g.run(time.Second)
	for i, m := range g.machines {
		if i != l {
			g.datacenter.CutLink(g.machines[l], m, false)
		}
	}
	g.run(7 * time.Second)
	assert.Equal(t, error(ErrNoLeader), ended)
	assert.Zero(t, g.server(l).lead)
	g.run(time.Minute)
	assert.Zero(t, g.server(l).lead)
	next := g.leader()
	require.GreaterOrEqual(t, next, 0)
	g.datacenter.HealNetwork()
	g.run(5 * time.Second)
	assert.Equal(t, next, g.leader())
	assert.Equal(t, g.server(next).id, g.server(l).lead)
}

func TestLaggingFollowerReceivesSnapshot(t *testing.T) {
	g := newTestCluster(t, 5, 3, "--snapshot-count=100", "--snapshot-catchup-entries=50")
	g.run(5 * time.Second)
	l := g.leader()
	lag := (l + 1) % 3
	c := g.client(g.machines[l].Name)
	g.run(time.Second)
	g.members[lag].Signal(1)
	g.run(time.Second)
	for range 3000 {
		require.NoError(t, g.put(c, "k", "v"))
	}
	g.restart(lag)
	g.run(5 * time.Second)
	assert.Equal(t, g.server(l).Revision(), g.server(lag).Revision())
	taken := false
	for _, e := range g.kernel.Trace().Events() {
		taken = taken || e.Reason == "SnapshotApplied"
	}
	assert.True(t, taken)
	g.members[lag].Signal(1)
	g.run(time.Second)
	g.restart(lag)
	g.run(5 * time.Second)
	assert.Equal(t, g.server(l).Revision(), g.server(lag).Revision())
}

func TestSIGTERMTransfersLeadership(t *testing.T) {
	g := newTestCluster(t, 6, 3)
	g.run(5 * time.Second)
	l := g.leader()
	start := g.kernel.Now()
	g.members[l].Signal(0)
	for g.members[l].Alive() {
		_, err := g.kernel.Step()
		require.NoError(t, err)
	}
	assert.Less(t, g.kernel.Now().Sub(start), 200*time.Millisecond)
	assert.GreaterOrEqual(t, g.leader(), 0)
}

func TestMemberWithLostDataFailsToStart(t *testing.T) {
	g := newTestCluster(t, 7, 3)
	g.run(5 * time.Second)
	i := (g.leader() + 1) % 3
	g.members[i].Signal(1)
	g.run(time.Second)
	g.machines[i].Disk().Wipe()
	g.restart(i)
	var why string
	g.members[i].Wait(g.machines[i].Scope(), func(s hardware.ExitStatus) { why = s.Reason })
	g.run(5 * time.Second)
	assert.Contains(t, why, "has already been bootstrapped")
	g.start(i, "existing", g.names()...)
	code := 0
	g.members[i].Wait(g.machines[i].Scope(), func(s hardware.ExitStatus) { why, code = s.Reason, s.Code })
	g.run(5 * time.Second)
	assert.Contains(t, why, "is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?")
	assert.Equal(t, 2, code)
}

func TestMemberIsReplaced(t *testing.T) {
	g := newTestCluster(t, 8, 3)
	g.run(10 * time.Second)
	l := g.leader()
	i := (l + 1) % 3
	c := g.client(g.machines[l].Name)
	g.run(time.Second)
	require.NoError(t, g.put(c, "k", "v"))
	g.members[i].Signal(1)
	g.run(time.Second)
	_, err := g.doRequest(c, &MemberAddRequest{PeerURLs: []string{"https://m9:2380"}}, 5*time.Second)
	assert.Equal(t, error(ErrUnhealthy), err)
	id := memberID([]string{"https://" + g.machines[i].Name + ":2380"}, "etcd-cluster")
	_, err = g.doRequest(c, &MemberRemoveRequest{ID: id}, 5*time.Second)
	require.NoError(t, err)
	g.run(6 * time.Second)
	r, err := g.doRequest(c, &MemberAddRequest{PeerURLs: []string{"https://" + g.machines[i].Name + ":2380"}}, 5*time.Second)
	require.NoError(t, err)
	assert.Len(t, r.(*MemberAddResponse).Members, 3)
	g.machines[i].Disk().Wipe()
	g.start(i, "existing", g.names()...)
	g.run(6 * time.Second)
	require.NotNil(t, g.server(i))
	assert.Equal(t, g.server(l).Revision(), g.server(i).Revision())
	assert.True(t, g.server(i).Serving())
}

// A restarted member receives from the leader on the stream that it dialed. Proposals that it forwards before the
// leader has dialed back go through the pipeline and are not lost. A real member serves after 0.2 to 0.9 s.
func TestRestartedMemberServesRegardlessOfStreamOrder(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(5 * time.Second)
	for round := range 20 {
		i := round % 3
		g.machines[i].PowerOff() // the other members are in the middle of a dial when it comes back
		g.run(10*time.Second + time.Duration(round)*70*time.Millisecond)
		g.machines[i].PowerOn()
		g.run(10 * time.Millisecond)
		g.restart(i)
		g.run(time.Second)
		require.True(t, g.server(i).rpcServer.memberPublished, "round %d", round)
	}
}

// A member that cannot write its WAL exits, and the others elect a new leader.
func TestMemberExitsOnFullDisk(t *testing.T) {
	g := newTestCluster(t, 9, 3)
	g.run(5 * time.Second)
	l := g.leader()
	c := g.client(g.machines[(l+1)%3].Name)
	g.run(time.Second)
	g.machines[l].Disk().SetFull(true)
	var ended hardware.ExitStatus
	g.members[l].Wait(g.machines[l].Scope(), func(s hardware.ExitStatus) { ended = s })
	require.NoError(t, g.put(c, "k", "v"), "the leader has sent it before it saved it: the next one commits it")
	assert.Equal(t, hardware.ExitStatus{Code: 1,
		Reason: "failed to save Raft hard state and entries: no space left on device"}, ended)
}

// A write costs eleven events: the request, two appends, three syncs, two acknowledgments, two commit notifications and
// the response. The followers' acknowledgments of the commit would add two more.
func TestCommitAcksCostNoEvents(t *testing.T) {
	g := newTestCluster(t, 4, 3)
	g.run(5 * time.Second)
	c := g.client(g.machines[g.leader()].Name)
	require.NoError(t, g.put(c, "k", "v"))
	steps, began := g.kernel.Steps(), g.kernel.Now()
	const writes = 1000
	for range writes {
		require.NoError(t, g.put(c, "k", "v"))
	}
	// events for ticks, heartbeats and heartbeat responses
	background := uint64(g.kernel.Now().Sub(began) / (20 * time.Millisecond))
	require.InDelta(t, 11*writes, g.kernel.Steps()-steps-background, writes/4)
}

func TestOnlyCommitAcksAreRedundant(t *testing.T) {
	x := &peer{}
	isRedundant := func(m *pb.Message, committed uint64) bool { return x.isRedundantAck(m, committed) }
	accepts := func(term, index uint64) *pb.Message {
		return &pb.Message{Type: pb.MsgAppResp.Enum(), Term: &term, Index: &index}
	}
	assert.False(t, isRedundant(accepts(2, 7), 5), "entries are there")
	assert.True(t, isRedundant(accepts(2, 7), 7), "and are committed")
	assert.False(t, isRedundant(accepts(2, 7), 7), "no news: the leader probes")
	assert.False(t, isRedundant(accepts(3, 7), 8), "another leader")
	refusal := accepts(3, 7)
	refusal.Reject = new(true)
	assert.False(t, isRedundant(refusal, 9), "the logs differ")
	assert.False(t, isRedundant(accepts(3, 7), 10), "and are alike again")
	assert.False(t, isRedundant(&pb.Message{Type: pb.MsgHeartbeatResp.Enum(), Term: new(uint64(3))}, 11))
}
