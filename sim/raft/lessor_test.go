package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// stallLeaderWithLease grants lease 7 for 10 s and then stalls the leader's disk until another member leads. It returns a client of the
// old leader and one of another member.
func stallLeaderWithLease(t *testing.T, version string) (g *testCluster, stalled, healthy *Client) {
	g = newTestCluster(t, 1, 3, "--ksim-version="+version)
	g.run(10 * time.Second)
	old := g.leader()
	other := (old + 1) % 3
	stalled, healthy = g.client(g.machines[old].Name), g.client(g.machines[other].Name)
	_, err := g.doRequest(healthy, &LeaseGrantRequest{ID: 7, TTL: 10}, time.Second)
	require.NoError(t, err)
	g.machines[old].Disk().SetSlow(20*time.Second, 0)
	healthy.Start(&PutRequest{Key: []byte("a")}, time.Second, func(any, error) {})
	g.run(4 * time.Second)
	require.NotContains(t, []uint64{0, g.server(old).id}, g.server(other).lead)
	g.machines[old].Disk().SetSlow(0, 0) // the sync in progress stays slow
	return g, stalled, healthy
}

func TestStalledLeaderRevokesRenewedLeasesOnlyInOldReleases(t *testing.T) {
	for _, c := range []struct {
		version  string
		survives bool
	}{{"3.4.30", false}, {"3.4.31", true}, {"3.5.12", false}, {"3.5.13", true}, {"3.6.5", true}} {
		g, _, healthy := stallLeaderWithLease(t, c.version)
		var ttl int64
		for range 15 {
			r, err := g.doRequest(healthy, &LeaseKeepAliveRequest{ID: 7}, time.Second)
			require.NoError(t, err)
			ttl = r.(*LeaseKeepAliveResponse).TTL
			g.run(2 * time.Second)
		}
		assert.Equal(t, c.survives, ttl > 0, c.version)
	}
}

func TestStalledLeaderDoesNotRenewLeases(t *testing.T) {
	g, stalled, _ := stallLeaderWithLease(t, "3.6.5")
	_, err := g.doRequest(stalled, &LeaseKeepAliveRequest{ID: 7}, 10*time.Second)
	assert.EqualError(t, err, "rpc error: code = Unknown desc = not a primary lessor")
}

func TestTheShortestLeaseFollowsTheElectionTimeout(t *testing.T) {
	for timeout, want := range map[string]int64{"1000": 2, "5000": 8} {
		g := newTestCluster(t, 1, 1, "--election-timeout="+timeout)
		g.run(20 * time.Second)
		r, err := g.doRequest(g.client(g.machines[0].Name), &LeaseGrantRequest{ID: 7, TTL: 1}, time.Second)
		require.NoError(t, err)
		assert.Equal(t, want, r.(*LeaseGrantResponse).TTL, timeout)
	}
}
