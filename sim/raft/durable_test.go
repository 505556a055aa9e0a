package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/hardware"
)

// stepUntil runs the simulation one event at a time until cond is true.
func (tc *testCluster) stepUntil(what string, cond func() bool) {
	tc.t.Helper()
	for limit := tc.kernel.Now().Add(time.Minute); !cond(); {
		require.Less(tc.t, tc.kernel.Now(), limit, what)
		_, err := tc.kernel.Step()
		require.NoError(tc.t, err)
	}
}

// powerOnMember powers a member's machine back on and waits for the member to start.
func (tc *testCluster) powerOnMember(i int) {
	tc.t.Helper()
	tc.machines[i].PowerOn()
	tc.run(10 * time.Millisecond)
	tc.restart(i)
	tc.stepUntil("a member that starts", func() bool { return tc.server(i) != nil && tc.server(i).raftNode != nil })
}

// requestVote sends the voter a vote request from the candidate. The request is marked as a leadership transfer, so the
// voter responds even while it has a leader.
func (tc *testCluster) requestVote(voter, candidate int, term uint64) {
	s := tc.server(voter)
	last, err := s.raftLog.Term(s.raftLog.lastIndex())
	require.NoError(tc.t, err)
	from := memberID([]string{"https://" + tc.machines[candidate].Name + ":2380"}, "etcd-cluster")
	s.step(&pb.Message{Type: pb.MsgVote.Enum(), From: &from, To: new(s.id), Term: &term, Index: new(s.raftLog.lastIndex()),
		LogTerm: &last, Context: []byte("CampaignTransfer")})
}

// A member that forgot its vote could vote twice in one term, allowing two leaders. The vote must therefore be on disk
// before the candidate receives it.
func TestVoteIsDurableBeforeCandidateReceivesIt(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(5 * time.Second)
	candidate := g.leader()
	voter, rival := (candidate+1)%3, (candidate+2)%3
	asks := g.server(candidate)
	term := asks.term + 10
	g.requestVote(voter, candidate, term)
	g.stepUntil("a vote that arrives", func() bool { return asks.raftNode.BasicStatus().GetTerm() == term })
	for _, m := range g.machines {
		m.PowerOff()
	}
	g.powerOnMember(voter)
	g.requestVote(voter, rival, term)
	g.run(100 * time.Millisecond)
	state := g.server(voter).raftNode.BasicStatus().HardState
	require.Equal(t, []uint64{term, asks.id}, []uint64{state.GetTerm(), state.GetVote()})
}

// WAL records that a snapshot makes obsolete are dropped, but the term and vote must be kept.
func TestTermAndVoteSurviveWALTruncation(t *testing.T) {
	g := newTestCluster(t, 1, 3, "--snapshot-count=20")
	g.run(5 * time.Second)
	member := (g.leader() + 1) % 3
	c, s := g.client(g.machines[g.leader()].Name), g.server(member)
	require.Zero(t, s.snapshotIndex)
	for s.snapshotIndex == 0 {
		require.NoError(t, g.put(c, "k", "v"))
	}
	was := s.raftNode.BasicStatus().HardState
	require.NotZero(t, was.GetVote())
	for i := range g.machines {
		g.members[i].Signal(hardware.SIGKILL)
	}
	g.run(time.Second)
	g.restart(member)
	g.stepUntil("a member that starts", func() bool { return g.server(member) != nil && g.server(member).raftNode != nil })
	state := g.server(member).raftNode.BasicStatus().HardState
	require.Equal(t, []uint64{was.GetTerm(), was.GetVote()}, []uint64{state.GetTerm(), state.GetVote()})
}

// A request is acknowledged while one of three members is still waiting for its disk, and then all machines lose power.
// The slow member plus either of the other two must still have the acknowledged change.
func TestAcknowledgedChangesSurviveTotalPowerLoss(t *testing.T) {
	for name, c := range map[string]struct { // any order: each test case has its own cluster
		request any
		there   func(*Server) bool
	}{
		"a write": {&PutRequest{Key: []byte("k"), Value: []byte("v")},
			func(s *Server) bool { return s.store.Get([]byte("k")) != nil }},
		"a lease": {&LeaseGrantRequest{ID: 7, TTL: 60}, func(s *Server) bool { return s.store.Lease(7) != nil }},
		"a new member": {&MemberAddRequest{PeerURLs: []string{"https://m9:2380"}, IsLearner: true},
			func(s *Server) bool { return len(s.cluster.members) == 4 }},
		"an alarm": {&AlarmRequest{Action: AlarmActivate, MemberID: 1, Alarm: AlarmNoSpace},
			func(s *Server) bool { return s.hasAlarm(AlarmNoSpace) }},
	} {
		for _, lost := range []string{"leader", "follower"} {
			t.Run(name+", without the "+lost, func(t *testing.T) {
				g := newTestCluster(t, 1, 3)
				g.run(10 * time.Second)
				leader := g.leader()
				follower, slow := (leader+1)%3, (leader+2)%3
				client := g.client(g.machines[leader].Name)
				g.run(time.Second)
				g.machines[slow].Disk().SetSlow(time.Minute, 0)
				_, err := g.doRequest(client, c.request, 5*time.Second)
				require.NoError(t, err)
				for _, m := range g.machines {
					m.PowerOff()
				}
				survivor := map[string]int{"leader": follower, "follower": leader}[lost]
				g.machines[slow].Disk().SetSlow(0, 0)
				g.powerOnMember(survivor)
				g.powerOnMember(slow)
				g.run(10 * time.Second)
				require.GreaterOrEqual(t, g.leader(), 0)
				require.True(t, c.there(g.server(survivor)))
				require.True(t, c.there(g.server(slow)))
			})
		}
	}
}

// A member that was down when it was removed exits when it restarts, even if the other members have since restarted
// from a snapshot.
func TestAMemberStaysRemovedAfterTheOthersWereRestarted(t *testing.T) {
	g := newTestCluster(t, 1, 3, "--snapshot-count=20")
	g.run(10 * time.Second)
	leader := g.leader()
	other, gone := (leader+1)%3, (leader+2)%3
	c, id := g.client(g.machines[leader].Name), g.server(gone).id
	g.members[gone].Signal(hardware.SIGKILL)
	_, err := g.doRequest(c, &MemberRemoveRequest{ID: id}, 5*time.Second)
	require.NoError(t, err)
	for range 50 {
		require.NoError(t, g.put(c, "k", "v"))
	}
	for _, i := range []int{leader, other} {
		g.members[i].Signal(hardware.SIGKILL)
		g.run(time.Second)
		g.restart(i)
	}
	g.run(5 * time.Second)
	g.restart(gone)
	g.run(10 * time.Second)
	require.False(t, g.members[gone].Alive())
	require.Len(t, g.server(leader).cluster.members, 2)
}

// For a linearizable read, a member must first apply everything up to the leader's commit index. Here the member learns
// that index while its disk is still syncing the entry.
func TestLinearizableReadSeesAllAcknowledgedWrites(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(5 * time.Second)
	leader := g.leader()
	behind := (leader + 1) % 3
	writer, reader := g.client(g.machines[leader].Name), g.client(g.machines[behind].Name)
	require.NoError(t, g.put(writer, "k", "old"))
	g.run(time.Second)
	g.datacenter.SlowLink(g.machines[leader], g.machines[behind], 200*time.Millisecond, 0)
	g.machines[behind].Disk().SetSlow(100*time.Millisecond, 0)
	require.NoError(t, g.put(writer, "k", "new"))
	require.Equal(t, "old", string(g.server(behind).store.Get([]byte("k")).Value), "it has not heard of it yet")
	value, err := g.get(reader, "k")
	require.NoError(t, err)
	require.Equal(t, "new", value)
}

// A new leader does not know when leases were last renewed. It resets each to its full TTL plus one election timeout
// (server/lease/lessor.go Promote), after which they expire.
func TestNewLeaderResetsLeaseTTLs(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(5 * time.Second)
	leader := g.leader()
	c := g.client(g.names()...)
	_, err := g.doRequest(c, &LeaseGrantRequest{ID: 7, TTL: 10}, time.Second)
	require.NoError(t, err)
	g.run(9 * time.Second)
	g.members[leader].Signal(hardware.SIGKILL)
	g.stepUntil("another leader", func() bool { return g.leader() >= 0 && g.leader() != leader })
	next, elected := g.server(g.leader()), g.kernel.Now()
	g.run(10900 * time.Millisecond)
	require.NotNil(t, next.store.Lease(7), "its time is 10 s, and 1 s for the election")
	g.stepUntil("the end of the lease", func() bool { return next.store.Lease(7) == nil })
	require.InDelta(t, 11.3, g.kernel.Now().Sub(elected).Seconds(), 0.4, "leases are looked at every 0.5 s")
}

// cp does not sync, so a power loss soon afterward leaves empty files. etcd must refuse to start on such a directory
// rather than bootstrap a new, empty cluster.
func TestMemberRefusesDataDirEmptiedByPowerLoss(t *testing.T) {
	g := newTestCluster(t, 1, 1)
	g.run(5 * time.Second)
	m := g.machines[0]
	g.members[0].Exit(137, "killed")
	require.NoError(t, m.Disk().CopyDir(m.Disk(), "/var/lib/etcd", "/root/copy"))
	g.run(10 * time.Second)
	m.PowerOff()
	m.PowerOn()
	m.Disk().Remove("/var/lib/etcd")
	require.NoError(t, m.Disk().Rename("/root/copy", "/var/lib/etcd"))
	g.run(10 * time.Millisecond)
	g.restart(0)
	why := ""
	g.members[0].Wait(m.Scope(), func(s hardware.ExitStatus) { why = s.Reason })
	g.run(time.Second)
	require.Equal(t, "panic: cannot use none as id", why)
}
