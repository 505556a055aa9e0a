package raft

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/hardware"
)

// exitStatus runs the cluster until member i has exited, and returns its exit status.
func (tc *testCluster) exitStatus(i int) (status hardware.ExitStatus) {
	tc.t.Helper()
	tc.members[i].Wait(tc.machines[i].Scope(), func(s hardware.ExitStatus) { status = s })
	tc.run(10 * time.Second)
	require.False(tc.t, tc.members[i].Alive())
	return status
}

// addMember adds a machine and announces it to the cluster as a member, without starting it. It returns the member's ID.
func (tc *testCluster) addMember(name string, learner bool) uint64 {
	tc.t.Helper()
	tc.addMachine(name)
	request := &MemberAddRequest{PeerURLs: []string{"https://" + name + ":2380"}, IsLearner: learner}
	r, err := tc.doRequest(tc.client("m1"), request, time.Second)
	require.NoError(tc.t, err)
	return r.(*MemberAddResponse).Member.ID
}

func TestRemovingAllVotersEndsOnlyTheMember(t *testing.T) {
	want := hardware.ExitStatus{Code: 2, Reason: "panic: removed all voters"}
	t.Run("a new cluster is forced on a removed member", func(t *testing.T) {
		g := newTestCluster(t, 1, 3)
		g.run(10 * time.Second)
		i := (g.leader() + 1) % 3
		_, err := g.doRequest(g.client(g.machines[g.leader()].Name), &MemberRemoveRequest{ID: g.server(i).id}, time.Second)
		require.NoError(t, err)
		g.exitStatus(i)
		g.extraFlags = []string{"--force-new-cluster"}
		g.restart(i)
		assert.Equal(t, want, g.exitStatus(i))
	})
	t.Run("a new cluster is forced on a learner", func(t *testing.T) {
		g := newTestCluster(t, 1, 3)
		g.run(10 * time.Second)
		g.addMember("m4", true)
		g.start(3, "existing", g.names()...)
		g.run(5 * time.Second)
		g.stop(3)
		g.extraFlags = []string{"--force-new-cluster"}
		for range 2 { // the second start finds the removals in the WAL
			g.restart(3)
			assert.Equal(t, want, g.exitStatus(3))
			g.extraFlags = nil
		}
	})
	t.Run("the last member is removed", func(t *testing.T) {
		g := newTestCluster(t, 1, 1, "--strict-reconfig-check=false")
		g.run(10 * time.Second)
		g.client("m1").Start(&MemberRemoveRequest{ID: g.server(0).id}, time.Second, func(any, error) {})
		assert.Equal(t, want, g.exitStatus(0))
	})
}

func TestForcingANewClusterOnAJoinerAddsIt(t *testing.T) {
	for name, wantsEntries := range map[string]bool{"with an empty log": false, "with a part of the log": true} {
		t.Run(name, func(t *testing.T) {
			g := newTestCluster(t, 1, 3)
			g.run(10 * time.Second)
			for range 8 { // too much for one message
				require.NoError(t, g.put(g.client("m1"), "big", strings.Repeat("x", maxSizePerMessage/2)))
			}
			id := g.addMember("m4", false)
			g.start(3, "existing", g.names()...)
			for g.server(3) == nil || wantsEntries && g.server(3).applied < 3 {
				g.run(10 * time.Microsecond)
			}
			for i := range 3 {
				g.members[i].Signal(hardware.SIGKILL)
			}
			g.run(time.Second)
			require.Nil(t, g.server(3).cluster.members.find(id))
			g.stop(3)
			g.extraFlags = []string{"--force-new-cluster"}
			for range 2 { // the second start finds the changes in the WAL
				g.restart(3)
				g.run(5 * time.Second)
				require.NoError(t, g.put(g.client("m4"), "key", "value"))
				members := g.server(3).cluster.list()
				require.Len(t, members, 1)
				assert.Equal(t, []string{"http://localhost:2380"}, members[0].PeerURLs)
				g.stop(3)
				g.extraFlags = nil
			}
		})
	}
}

func TestPanicsOutsideTheRaftLibraryAreNotRecovered(t *testing.T) {
	s := &Server{}
	assert.PanicsWithValue(t, "a bug", func() {
		defer s.recoverRaftPanic()
		panic("a bug")
	})
}

func TestMemberUpdateRejectsThePeerURLOfAnotherMember(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(10 * time.Second)
	c, id := g.client("m1"), g.server(2).id
	_, err := g.doRequest(c, &MemberUpdateRequest{ID: id, PeerURLs: []string{"https://m2:2380"}}, time.Second)
	assert.Equal(t, error(ErrPeerURLExist), err)
	_, err = g.doRequest(c, &MemberUpdateRequest{ID: id, PeerURLs: []string{"https://m3:2380", "https://m3:2390"}}, time.Second)
	assert.NoError(t, err, "a member may keep its own URL")
}

func TestAdvertisedPeerURLsAreCheckedOnlyInANewCluster(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(10 * time.Second)
	g.addMember("m4", false)
	g.extraFlags = []string{"--initial-advertise-peer-urls=http://localhost:2380"}
	g.start(3, "new", g.names()...)
	assert.Contains(t, g.exitStatus(3).Reason, "but missing from --initial-advertise-peer-urls")
	g.start(3, "existing", g.names()...)
	assert.Equal(t, "0 keys.", g.outcome(3, 5*time.Second))
}

func TestJoinWithAMistypedPeerURLNamesTheUnmatchedMember(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(10 * time.Second)
	g.addMember("m4", false)
	g.start(3, "existing", "m1", "typo", "m3", "m4")
	assert.Contains(t, g.exitStatus(3).Reason,
		fmt.Sprintf("no match found for existing member (%x, [https://m2:2380]), last resolver error (resolved urls: ", g.server(1).id))
}

func TestRequestsForTheLeaderWaitForOne(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(10 * time.Second)
	id := g.addMember("m4", true)
	c := g.client("m1")
	g.stop(1)
	g.stop(2)
	g.run(5 * time.Second)
	began := g.kernel.Now()
	_, err := g.doRequest(c, &MemberPromoteRequest{ID: id}, time.Minute)
	assert.Equal(t, error(ErrNoLeader), err)
	assert.InDelta(t, 7, g.kernel.Now().Sub(began).Seconds(), 0.1)

	g.restart(1)
	_, err = g.doRequest(c, &MemberPromoteRequest{ID: id}, time.Minute)
	assert.Equal(t, error(ErrLearnerNotReady), err, "the new leader answers")
}
