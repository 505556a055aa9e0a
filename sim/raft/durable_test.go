package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/hardware"
)

// until runs step by step to the first moment at which something holds.
func (g *group) until(what string, holds func() bool) {
	g.t.Helper()
	for limit := g.k.Now().Add(time.Minute); !holds(); {
		require.Less(g.t, g.k.Now(), limit, what)
		_, err := g.k.Step()
		require.NoError(g.t, err)
	}
}

// back starts the machine of a member that lost its power, and waits for the member.
func (g *group) back(i int) {
	g.t.Helper()
	g.machines[i].PowerOn()
	g.run(10 * time.Millisecond)
	g.restart(i)
	g.until("a member that starts", func() bool { return g.server(i) != nil && g.server(i).node != nil })
}

// askVote has a member asked for its vote by another one, as when a leader hands its lead over: it answers even while
// it hears its leader.
func (g *group) askVote(voter, candidate int, term uint64) {
	s := g.server(voter)
	last, err := s.raftLog.Term(s.raftLog.last())
	require.NoError(g.t, err)
	from := memberID([]string{"https://" + g.machines[candidate].Name + ":2380"}, "etcd-cluster")
	s.step(&pb.Message{Type: pb.MsgVote.Enum(), From: &from, To: new(s.id), Term: &term, Index: new(s.raftLog.last()),
		LogTerm: &last, Context: []byte("CampaignTransfer")})
}

// A member that forgot its vote could give a second one in the same term, and the term could have two leaders. So the
// vote is on its disk before the candidate hears of it.
func TestAVoteSurvivesAPowerCutAtTheMomentWhenItArrives(t *testing.T) {
	g := newGroup(t, 1, 3)
	g.run(5 * time.Second)
	candidate := g.leader()
	voter, rival := (candidate+1)%3, (candidate+2)%3
	asks := g.server(candidate)
	term := asks.term + 10
	g.askVote(voter, candidate, term)
	g.until("a vote that arrives", func() bool { return asks.node.BasicStatus().GetTerm() == term })
	for _, m := range g.machines {
		m.PowerOff()
	}
	g.back(voter)
	g.askVote(voter, rival, term)
	g.run(100 * time.Millisecond)
	state := g.server(voter).node.BasicStatus().HardState
	require.Equal(t, []uint64{term, asks.id}, []uint64{state.GetTerm(), state.GetVote()})
}

// Records that a snapshot makes superfluous are dropped from the log; the term and the vote are not among them.
func TestTermAndVoteOutliveTheRecordsThatASnapshotReplaces(t *testing.T) {
	g := newGroup(t, 1, 3, "--snapshot-count=20")
	g.run(5 * time.Second)
	member := (g.leader() + 1) % 3
	c, s := g.client(g.machines[g.leader()].Name), g.server(member)
	require.Zero(t, s.snapshotAt)
	for s.snapshotAt == 0 {
		require.NoError(t, g.put(c, "k", "v"))
	}
	was := s.node.BasicStatus().HardState
	require.NotZero(t, was.GetVote())
	for i := range g.machines {
		g.members[i].Signal(hardware.SIGKILL)
	}
	g.run(time.Second)
	g.restart(member)
	g.until("a member that starts", func() bool { return g.server(member) != nil && g.server(member).node != nil })
	state := g.server(member).node.BasicStatus().HardState
	require.Equal(t, []uint64{was.GetTerm(), was.GetVote()}, []uint64{state.GetTerm(), state.GetVote()})
}

// A request is acknowledged while one of three members still waits for its disk, and all power is cut at this moment.
// Whichever of the other two comes back, together with the slow one, has what was acknowledged.
func TestWhatIsAcknowledgedSurvivesAPowerCutOfAllMembers(t *testing.T) {
	for name, c := range map[string]struct { // any order: independent groups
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
				g := newGroup(t, 1, 3)
				g.run(10 * time.Second)
				leader := g.leader()
				follower, slow := (leader+1)%3, (leader+2)%3
				client := g.client(g.machines[leader].Name)
				g.run(time.Second)
				g.machines[slow].Disk().SetSlow(time.Minute, 0)
				_, err := g.ask(client, c.request, 5*time.Second)
				require.NoError(t, err)
				for _, m := range g.machines {
					m.PowerOff()
				}
				survivor := map[string]int{"leader": follower, "follower": leader}[lost]
				g.machines[slow].Disk().SetSlow(0, 0)
				g.back(survivor)
				g.back(slow)
				g.run(10 * time.Second)
				require.GreaterOrEqual(t, g.leader(), 0)
				require.True(t, c.there(g.server(survivor)))
				require.True(t, c.there(g.server(slow)))
			})
		}
	}
}

// A member was off when it was removed. It ends when it comes back, also when the others have begun anew from a
// snapshot since.
func TestAMemberStaysRemovedAfterTheOthersWereRestarted(t *testing.T) {
	g := newGroup(t, 1, 3, "--snapshot-count=20")
	g.run(10 * time.Second)
	leader := g.leader()
	other, gone := (leader+1)%3, (leader+2)%3
	c, id := g.client(g.machines[leader].Name), g.server(gone).id
	g.members[gone].Signal(hardware.SIGKILL)
	_, err := g.ask(c, &MemberRemoveRequest{ID: id}, 5*time.Second)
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

// A leader says how far the log is committed, and a member that is asked for a linearizable read applies everything up
// to there first. Here it hears of both while its disk is still busy with the entry itself.
func TestAReadWaitsForEveryWriteThatWasAcknowledgedBefore(t *testing.T) {
	g := newGroup(t, 1, 3)
	g.run(5 * time.Second)
	leader := g.leader()
	behind := (leader + 1) % 3
	writer, reader := g.client(g.machines[leader].Name), g.client(g.machines[behind].Name)
	require.NoError(t, g.put(writer, "k", "old"))
	g.run(time.Second)
	g.dc.SlowLink(g.machines[leader], g.machines[behind], 200*time.Millisecond, 0)
	g.machines[behind].Disk().SetSlow(100*time.Millisecond, 0)
	require.NoError(t, g.put(writer, "k", "new"))
	require.Equal(t, "old", string(g.server(behind).store.Get([]byte("k")).Value), "it has not heard of it yet")
	value, err := g.get(reader, "k")
	require.NoError(t, err)
	require.Equal(t, "new", value)
}

// A new leader does not know when leases were last renewed. It gives all of them their whole time again, and an
// election time-out on top of it (server/lease/lessor.go Promote); then they end.
func TestANewLeaderGivesLeasesTheirWholeTimeAgain(t *testing.T) {
	g := newGroup(t, 1, 3)
	g.run(5 * time.Second)
	leader := g.leader()
	c := g.client(g.names()...)
	_, err := g.ask(c, &LeaseGrantRequest{ID: 7, TTL: 10}, time.Second)
	require.NoError(t, err)
	g.run(9 * time.Second)
	g.members[leader].Signal(hardware.SIGKILL)
	g.until("another leader", func() bool { return g.leader() >= 0 && g.leader() != leader })
	next, elected := g.server(g.leader()), g.k.Now()
	g.run(10900 * time.Millisecond)
	require.NotNil(t, next.store.Lease(7), "its time is 10 s, and 1 s for the election")
	g.until("the end of the lease", func() bool { return next.store.Lease(7) == nil })
	require.InDelta(t, 11.3, g.k.Now().Sub(elected).Seconds(), 0.4, "leases are looked at every 0.5 s")
}

// cp does not sync, so that a power cut soon after it leaves the names of the files and nothing in them. etcd refuses
// to start on such a directory; as a new member it would begin an empty cluster.
func TestACopyThatAPowerCutHasEmptiedIsNoNewMember(t *testing.T) {
	g := newGroup(t, 1, 1)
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
	g.members[0].Wait(m.Scope(), func(s hardware.ExitStatus) { why = s.Why })
	g.run(time.Second)
	require.Equal(t, "failed to read WAL, cannot be repaired: wal: snapshot not found", why)
}
