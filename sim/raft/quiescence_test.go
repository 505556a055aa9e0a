package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/hardware"
)

// A fault has the same effects, at the same times, on a cluster that has quiesced as on one that never did.
func TestQuiescingDoesNotChangeBehavior(t *testing.T) {
	const idleTime = 30 * time.Second
	after := func(i int, keepAwake bool, change func(g *testCluster, leader int)) (events []string, steps uint64) {
		g := newTestCluster(t, uint64(i), 3)
		g.run(5 * time.Second)
		c := g.client(g.names()...)
		until := g.kernel.Now().Add(idleTime + time.Duration(i)*37*time.Millisecond)
		for g.kernel.Now() < until {
			require.NoError(t, g.put(c, "k", "v"))
			g.run(min(time.Second, until.Sub(g.kernel.Now())))
			if keepAwake {
				g.members[0].WakePeriodicCheckers()
			}
		}
		steps, from := g.kernel.Steps(), g.kernel.Trace().Len()
		change(g, g.leader())
		g.run(20 * time.Second)
		for _, e := range g.kernel.Trace().Events()[from:] {
			why := ""
			if e.Cause != 0 {
				why = g.kernel.Trace().Event(e.Cause).Reason
			}
			events = append(events, e.T.String()+" "+e.Object+" "+e.Reason+" "+e.Message+" <- "+why)
		}
		return events, steps
	}
	changes := map[string]func(g *testCluster, leader int){
		"leader killed":       func(g *testCluster, leader int) { g.members[leader].Signal(hardware.SIGKILL) },
		"leader's power lost": func(g *testCluster, leader int) { g.machines[leader].PowerOff() },
		"leader frozen":       func(g *testCluster, leader int) { g.machines[leader].Freeze() },
		"leader cut off":      func(g *testCluster, leader int) { g.datacenter.Isolate(g.machines[leader]) },
		"quorum lost": func(g *testCluster, leader int) {
			g.machines[(leader+1)%3].PowerOff()
			g.machines[(leader+2)%3].PowerOff()
		},
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			for i := range 10 {
				withQuiescing, few := after(i, false, change)
				awake, many := after(i, true, change)
				require.NotEmpty(t, awake)
				assert.Equal(t, awake, withQuiescing, "seed %d", i)
				require.Less(t, 2*few, many)
			}
		})
	}
}

// A quorum quiesces without the members that its leader cannot reach. No stream breaks because of that, and a member that
// returns catches up.
func TestQuorumQuiescesWithoutUnreachableMembers(t *testing.T) {
	for name, lose := range map[string]func(g *testCluster, leader, lost int){
		"killed":   func(g *testCluster, _, lost int) { g.members[lost].Signal(hardware.SIGKILL) },
		"isolated": func(g *testCluster, _, lost int) { g.datacenter.Isolate(g.machines[lost]) },
		"cut off from the leader only": func(g *testCluster, leader, lost int) {
			g.datacenter.CutLink(g.machines[leader], g.machines[lost], false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newTestCluster(t, 1, 3)
			g.run(5 * time.Second)
			leader := g.leader()
			follower, lost := (leader+1)%3, (leader+2)%3
			lostID, term := g.server(lost).id, g.server(leader).term
			lose(g, leader, lost)
			g.run(30 * time.Second)
			quiescedAt := g.server(leader).quiescence.quiescedAt
			require.NoError(t, g.put(g.client(g.machines[leader].Name), "k", "v"))
			g.run(time.Minute)
			require.True(t, g.server(leader).quiescence.quiesced)
			require.True(t, g.server(follower).quiescence.quiesced)
			require.Equal(t, quiescedAt, g.server(leader).quiescence.quiescedAt, "nothing has woken the leader")
			require.Len(t, g.server(leader).quiescence.Schedule().Exchanges, 1, "only the follower answers heartbeats")
			warned := g.server(leader).peers.find(lostID).lastProbeWarning
			require.Less(t, g.kernel.Now().Sub(warned), 2*probeWarningInterval, "the leader still logs that the peer is unhealthy")

			g.datacenter.HealNetwork()
			if name == "killed" {
				g.restart(lost)
			}
			g.run(5 * time.Second)
			require.Equal(t, term, g.server(leader).term)
			require.Equal(t, g.server(leader).applied, g.server(lost).applied)
		})
	}
}

// resumeCountingChecker is a hardware.PeriodicChecker that counts how often it is resumed.
type resumeCountingChecker struct{ count int }

func (c *resumeCountingChecker) Resume() { c.count++ }

// Internal state changes of etcd members wake quiesced health checkers.
func TestMemberStateChangesWakeCheckers(t *testing.T) {
	asked := func(request any) func(g *testCluster, c *Client) {
		return func(g *testCluster, c *Client) {
			_, err := g.doRequest(c, request, 5*time.Second)
			require.NoError(g.t, err)
		}
	}
	for name, change := range map[string]func(g *testCluster, c *Client){
		"defragmentation": asked(&DefragmentRequest{}),
		"an alarm":        asked(&AlarmRequest{Action: AlarmActivate, MemberID: 1, Alarm: AlarmNoSpace}),
		"a new member":    asked(&MemberAddRequest{PeerURLs: []string{"https://m4:2380"}, IsLearner: true}),
		"another leader": func(g *testCluster, _ *Client) {
			s := g.server(g.leader())
			s.raftNode.TransferLeader(s.peers.peers[0].id)
			s.processPendingReadys()
			g.run(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newTestCluster(t, 1, 3)
			g.run(5 * time.Second)
			c := g.client(g.machines[g.leader()].Name)
			require.NoError(t, g.put(c, "k", "v"))
			w := &resumeCountingChecker{}
			g.datacenter.ResumeCheckerOnWake(w)
			change(g, c)
			require.Equal(t, 1, w.count)
		})
	}
}

// Members keep ticking if one of them hangs, if the election timeout is short enough to lose the leader by
// chance, or if there is no leader.
func TestMembersQuiesceOnlyWhenTicksHaveNoEffect(t *testing.T) {
	steps := func(g *testCluster) uint64 {
		g.run(20 * time.Second)
		before := g.kernel.Steps()
		g.run(time.Minute)
		return g.kernel.Steps() - before
	}
	require.Less(t, steps(newTestCluster(t, 1, 3)), uint64(500))
	require.Greater(t, steps(newTestCluster(t, 1, 3, "--heartbeat-interval=20", "--election-timeout=200")), uint64(5000))
	g := newTestCluster(t, 1, 3)
	g.run(5 * time.Second)
	g.members[(g.leader()+1)%3].Signal(hardware.SIGSTOP)
	require.Greater(t, steps(g), uint64(2000))
}

// Peer streams that were idle while the cluster was quiesced do not time out afterward, whichever tick checks them.
func TestPeerStreamsSurviveQuiescence(t *testing.T) {
	for i := range 16 {
		g := newTestCluster(t, 1, 3)
		g.run(5 * time.Second)
		follower := (g.leader() + 1) % 3
		g.members[follower].Signal(hardware.SIGKILL)
		g.run(time.Duration(i) * 100 * time.Millisecond)
		g.restart(follower)
		g.run(time.Minute)
		from := g.kernel.Trace().Len()
		since := g.server(follower).peers.peers[0].activeSince
		g.datacenter.WakePeriodicCheckers()
		g.run(8 * time.Second)
		require.Equal(t, since, g.server(follower).peers.peers[0].activeSince, "%d", i)
		require.Empty(t, g.kernel.Trace().Events()[from:])
	}
}
