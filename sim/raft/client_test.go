package raft

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/hardware"
)

func TestWatchResumesAfterMemberRestart(t *testing.T) {
	g := newTestCluster(t, 11, 3)
	g.run(5 * time.Second)
	f := (g.leader() + 1) % 3
	w := g.client(g.machines[f].Name)
	c := g.client(g.machines[g.leader()].Name)
	g.run(time.Second)
	var got []string
	created := 0
	w.Watch(&WatchRequest{Key: []byte("a"), RangeEnd: []byte("b"), PrevKv: true}, func(r *WatchResponse) {
		assert.False(t, r.Canceled)
		if r.Created {
			created++
		}
		for _, e := range r.Events {
			got = append(got, fmt.Sprintf("%s %s=%s", e.Type, e.Kv.Key, e.Kv.Value))
		}
	})
	g.run(time.Second)
	require.NoError(t, g.put(c, "a1", "1"))
	g.members[f].Signal(hardware.SIGKILL)
	g.run(time.Second)
	require.NoError(t, g.put(c, "a2", "2"))
	require.NoError(t, g.put(c, "x", "2"))
	_, err := g.doRequest(c, &DeleteRangeRequest{Key: []byte("a1")}, time.Second)
	require.NoError(t, err)
	g.restart(f)
	g.run(10 * time.Second)
	require.NoError(t, g.put(c, "a3", "3"))
	g.run(time.Second)
	assert.Equal(t, []string{"PUT a1=1", "PUT a2=2", "DELETE a1=", "PUT a3=3"}, got)
	assert.Equal(t, 1, created)
}

func TestWatchOfCompactedRevisionsIsCanceled(t *testing.T) {
	g := newTestCluster(t, 12, 1)
	g.run(5 * time.Second)
	c := g.client("m1")
	for range 5 {
		require.NoError(t, g.put(c, "a", "1"))
	}
	_, err := g.doRequest(c, &CompactionRequest{Revision: 4}, time.Second)
	require.NoError(t, err)
	_, err = g.doRequest(c, &CompactionRequest{Revision: 4}, time.Second)
	assert.Equal(t, error(ErrCompacted), err)
	_, err = g.doRequest(c, &RangeRequest{Key: []byte("a"), Revision: 3}, time.Second)
	assert.EqualError(t, err, "etcdserver: mvcc: required revision has been compacted")
	_, err = g.doRequest(c, &RangeRequest{Key: []byte("a"), Revision: 99}, time.Second)
	assert.EqualError(t, err, "etcdserver: mvcc: required revision is a future revision")
	var last *WatchResponse
	c.Watch(&WatchRequest{Key: []byte("a"), StartRevision: 2}, func(r *WatchResponse) { last = r })
	g.run(time.Second)
	require.NotNil(t, last)
	assert.True(t, last.Canceled)
	assert.EqualValues(t, 4, last.CompactRevision)
	assert.Equal(t, error(ErrCompacted), last.Err)
}

// gRPC redials an endpoint that refuses connections at about 0, 1, 2.7, 5, 9, 16, 27 and 43 s, with 20% jitter on each
// wait.
func TestDialsBackOffAsGrpcDoes(t *testing.T) {
	g := newTestCluster(t, 13, 1)
	g.run(3 * time.Second)
	g.members[0].Signal(hardware.SIGKILL)
	g.run(time.Second)
	c := g.client("m1")
	var at []float64
	start := g.kernel.Now()
	began := c.conns[0].connectStartedAt
	at = append(at, began.Sub(start).Seconds())
	for g.kernel.Now().Sub(start) < 45*time.Second {
		_, err := g.kernel.Step()
		require.NoError(t, err)
		if c.conns[0].connectStartedAt != began {
			began = c.conns[0].connectStartedAt
			at = append(at, began.Sub(start).Seconds())
		}
	}
	for i, want := range []float64{0, 1, 2.6, 5.2, 9.3, 15.8, 26.3, 43.1} {
		if i < len(at) {
			assert.InDelta(t, want, at[i], 0.21*want, "attempt %d", i)
		}
	}
	assert.GreaterOrEqual(t, len(at), 7)
	_, err := g.doRequest(c, &PutRequest{Key: []byte("a")}, 5*time.Second)
	assert.EqualError(t, err, "context deadline exceeded") // the request waits for a connection
}

// A write sent to a leader that has lost quorum but does not know it yet fails with "request timed out" after 7 s and
// is not retried. A write sent while there is no leader fails with a deadline error and is retried until the caller's
// own timeout.
func TestWritesWithoutQuorum(t *testing.T) {
	g := newTestCluster(t, 14, 3)
	g.run(5 * time.Second)
	l := g.leader()
	c := g.client(g.machines[l].Name)
	g.run(time.Second)
	for i := range 3 {
		if i != l {
			g.members[i].Signal(hardware.SIGKILL)
		}
	}
	start := g.kernel.Now()
	_, err := g.doRequest(c, &PutRequest{Key: []byte("a")}, 60*time.Second)
	assert.EqualError(t, err, "etcdserver: request timed out")
	assert.InDelta(t, 7, g.kernel.Now().Sub(start).Seconds(), 0.1)
	start = g.kernel.Now()
	_, err = g.doRequest(c, &PutRequest{Key: []byte("a")}, 60*time.Second)
	assert.EqualError(t, err, "context deadline exceeded")
	assert.InDelta(t, 60, g.kernel.Now().Sub(start).Seconds(), 0.1)
}

func TestNoSpaceIsRaisedForTheWholeClusterAndStaysUntilDisarmed(t *testing.T) {
	g := newTestCluster(t, 15, 3, "--quota-backend-bytes=200000")
	g.run(5 * time.Second)
	c := g.client("m1", "m2", "m3")
	g.run(time.Second)
	var err error
	for i := 0; err == nil && i < 500; i++ {
		err = g.put(c, "a", string(make([]byte, 1000)))
	}
	assert.EqualError(t, err, "etcdserver: mvcc: database space exceeded")
	g.run(time.Second)
	assert.EqualError(t, g.put(c, "b", ""), "etcdserver: mvcc: database space exceeded")
	_, err = g.doRequest(c, &DeleteRangeRequest{Key: []byte("nothing")}, time.Second)
	require.NoError(t, err)
	r, err := g.doRequest(c, &StatusRequest{}, time.Second)
	require.NoError(t, err)
	assert.Contains(t, r.(*StatusResponse).Errors[0], "alarm:NOSPACE")
	_, err = g.doRequest(c, &CompactionRequest{Revision: g.server(0).Revision()}, time.Second)
	require.NoError(t, err)
	for i := range 3 {
		one := g.client(g.machines[i].Name)
		_, err = g.doRequest(one, &DefragmentRequest{}, time.Minute)
		require.NoError(t, err)
	}
	assert.Error(t, g.put(c, "b", ""), "the alarm stays")
	_, err = g.doRequest(c, &AlarmRequest{Action: AlarmDeactivate, Alarm: AlarmNoSpace}, time.Second)
	require.NoError(t, err)
	assert.NoError(t, g.put(c, "b", ""))
}

func TestATransactionSucceedsOnlyIfAllItsComparisonsHold(t *testing.T) {
	g := newTestCluster(t, 1, 1)
	g.run(5 * time.Second)
	c := g.client("m1")
	require.NoError(t, g.put(c, "there", "v"))
	missing := func(key string) Compare {
		return Compare{Key: []byte(key), Target: CompareVersion, Result: CompareEqual}
	}
	for _, test := range []struct {
		compare []Compare
		holds   bool
	}{
		{[]Compare{missing("a"), missing("b")}, true},
		{[]Compare{missing("a"), missing("there")}, false},
		{[]Compare{missing("there"), missing("a")}, false},
	} {
		r, err := g.doRequest(c, &TxnRequest{Compare: test.compare,
			Success: []RequestOp{{Put: &PutRequest{Key: []byte("done")}}}}, time.Second)
		require.NoError(t, err)
		assert.Equal(t, test.holds, r.(*TxnResponse).Succeeded, "%s", test.compare)
		assert.Equal(t, test.holds, g.server(0).Store().Get([]byte("done")) != nil)
		_, err = g.doRequest(c, &DeleteRangeRequest{Key: []byte("done")}, time.Second)
		require.NoError(t, err)
	}
}

func TestLeasesExpireAndAreKeptAlive(t *testing.T) {
	g := newTestCluster(t, 16, 3)
	g.run(5 * time.Second)
	c := g.client(g.machines[(g.leader()+1)%3].Name) // a follower forwards renewals to the leader
	g.run(time.Second)
	r, err := g.doRequest(c, &LeaseGrantRequest{TTL: 5}, time.Second)
	require.NoError(t, err)
	id := r.(*LeaseGrantResponse).ID
	_, err = g.doRequest(c, &PutRequest{Key: []byte("a"), Value: []byte("1"), Lease: id}, time.Second)
	require.NoError(t, err)
	for range 4 {
		g.run(3 * time.Second)
		k, err := g.doRequest(c, &LeaseKeepAliveRequest{ID: id}, time.Second)
		require.NoError(t, err)
		assert.EqualValues(t, 5, k.(*LeaseKeepAliveResponse).TTL)
	}
	v, err := g.get(c, "a")
	require.NoError(t, err)
	assert.Equal(t, "1", v)
	g.run(6 * time.Second)
	v, err = g.get(c, "a")
	require.NoError(t, err)
	assert.Empty(t, v)
	_, err = g.doRequest(c, &PutRequest{Key: []byte("a"), Lease: id}, time.Second)
	assert.Equal(t, error(ErrLeaseNotFound), err)
}

// Clusters of 1 to 7 members tolerate 0, 0, 1, 1, 2, 2 and 3 failed members.
func TestClusterToleratesMinorityFailure(t *testing.T) {
	for n, survives := range []int{0, 0, 0, 1, 1, 2, 2, 3} {
		if n == 0 {
			continue
		}
		g := newTestCluster(t, uint64(20+n), n)
		g.run(5 * time.Second)
		dead := 0
		for dead < n {
			g.members[dead].Signal(hardware.SIGKILL)
			dead++
			g.run(6 * time.Second)
			if dead == n {
				break
			}
			c := g.client(g.machines[n-1].Name)
			if g.put(c, "a", "b") != nil {
				break
			}
		}
		assert.Equal(t, survives, dead-1, "%d members", n)
	}
}

func TestHealthEndpoints(t *testing.T) {
	g := newTestCluster(t, 30, 3)
	g.run(5 * time.Second)
	c := g.client("m1")
	get := func(path string) string {
		r, err := g.doRequest(c, &HealthRequest{path}, 20*time.Second)
		require.NoError(t, err)
		return fmt.Sprint(r.(*HealthResponse).Code, " ", r.(*HealthResponse).Body)
	}
	assert.Equal(t, `200 {"health":"true","reason":""}`, get("/health"))
	assert.Equal(t, "200 ok\n", get("/livez"))
	assert.Equal(t, "200 ok\n", get("/readyz"))
	g.members[1].Signal(hardware.SIGKILL)
	g.members[2].Signal(hardware.SIGKILL)
	g.run(5 * time.Second)
	assert.Equal(t, `503 {"health":"false","reason":"RAFT NO LEADER"}`+"\n", get("/health"))
	assert.Equal(t, `200 {"health":"true","reason":""}`, get("/health?exclude=NOSPACE&serializable=true"))
	assert.Equal(t, "200 ok\n", get("/livez"))
	assert.Contains(t, get("/readyz"), "503 ")
}

func TestHealthChecksWaitForTheDatabaseCommit(t *testing.T) {
	for _, path := range []string{"/livez", "/readyz", "/health", "/health?serializable=true"} {
		g := newTestCluster(t, 30, 1)
		g.run(5 * time.Second)
		c := g.client("m1")
		g.machines[0].Disk().SetSlow(2*time.Second, 0)
		require.NoError(t, g.put(c, "a", "1"))
		g.stepUntil("the commit", func() bool { return g.server(0).backendBlocked })
		began := g.kernel.Now()
		r, err := g.doRequest(c, &HealthRequest{path}, 20*time.Second)
		require.NoError(t, err)
		assert.Equal(t, 200, r.(*HealthResponse).Code, path)
		assert.Greater(t, g.kernel.Now().Sub(began), 3*time.Second, "%s waits for two fsyncs", path)
	}
}

// Requests to a member that has lost power hang until the client's TCP user timeout closes the connection, 10 s after
// the first of them. Requests to a hung member wait until a keepalive ping fails, after 40 s.
func TestDeadMemberIsDetectedByTCPAndHungMemberByPing(t *testing.T) {
	for name, c := range map[string]struct { // any order: the test cases are independent
		inject func(g *testCluster, member int)
		least  time.Duration
	}{
		"power": {func(g *testCluster, i int) { g.machines[i].PowerOff() }, 10 * time.Second},
		"hangs": {func(g *testCluster, i int) { g.members[i].Signal(hardware.SIGSTOP) }, 40 * time.Second},
	} {
		g := newTestCluster(t, 31, 3)
		g.run(5 * time.Second)
		client := g.client("m1", "m2", "m3")
		g.run(time.Second)
		c.inject(g, (g.leader()+1)%3)
		longest, began := time.Duration(0), g.kernel.Now()
		for range 450 {
			sent := g.kernel.Now()
			client.Start(&RangeRequest{Key: []byte("a")}, time.Minute, func(_ any, err error) {
				require.NoError(t, err, name)
				longest = max(longest, g.kernel.Now().Sub(sent))
			})
			g.run(100 * time.Millisecond)
			if now := g.kernel.Now().Sub(began); now > c.least+time.Second {
				break
			}
		}
		assert.InDelta(t, c.least.Seconds(), longest.Seconds(), 1.3, name)
	}
}

// Pings on a healthy connection are skipped. When the member hangs, they must resume on their original schedule.
func TestElidedPingsKeepTheirSchedule(t *testing.T) {
	g := newTestCluster(t, 31, 1)
	g.run(5 * time.Second)
	client := g.client("m1")
	g.run(7 * time.Second)
	client.Watch(&WatchRequest{Key: []byte("a")}, func(*WatchResponse) {}) // the watch's response is the last data received
	g.run(4*30*time.Second + 12*time.Second)
	g.members[0].Signal(hardware.SIGSTOP)
	g.run(27 * time.Second) // the fifth ping is sent after 18 s and times out 10 s later
	assert.True(t, client.Connected())
	g.run(2 * time.Second)
	assert.False(t, client.Connected())
}
