package raft

import (
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
)

// These tests reproduce measurements of three real etcd 3.6.16 members with distant zones and slow disks. Member m1 is
// the leader, and each client runs on the same machine as its member. docs/latency.md describes the measurements.

var updateDocsFlag = flag.Bool("update", false, "write the tables of docs/latency.md anew")

const millisecond = time.Millisecond

const leaderIndex, followerIndex, thirdMemberIndex = 0, 1, 2

// latencySetup describes the network and disk delays of a measurement, in milliseconds.
type latencySetup struct {
	linkDelay, thirdMemberLinkDelay int    // one-way delay between all members, or only between m3 and the others
	fsyncLatency                    int    // fsync latency of the members selected by slowDisks
	slowDisks                       string // "all", "leader" or "follower"
}

func (s latencySetup) String() string {
	switch {
	case s.thirdMemberLinkDelay > 0:
		return fmt.Sprintf("m3 %d ms away", s.thirdMemberLinkDelay)
	case s.fsyncLatency > 0:
		return fmt.Sprintf("fsync %d ms: %s", s.fsyncLatency, s.slowDisks)
	}
	return fmt.Sprintf("%d ms apart", s.linkDelay)
}

func withLinkDelay(ms int) latencySetup { return latencySetup{linkDelay: ms} }
func withSlowDisks(which string, ms int) latencySetup {
	return latencySetup{fsyncLatency: ms, slowDisks: which}
}

// latencyTestCluster is a test cluster running under a latencySetup.
type latencyTestCluster struct {
	*testCluster
	localClients  [3]*Client
	logLineCounts map[string]int // log line counts, keyed by member and message, such as "m1 slow fdatasync"
}

func newLatencyTestCluster(t *testing.T, seed uint64, s latencySetup, flags ...string) *latencyTestCluster {
	b := &latencyTestCluster{testCluster: newTestCluster(t, seed, 3, flags...), logLineCounts: map[string]int{}}
	for b.run(time.Second); b.leader() < 0; {
		b.run(time.Second)
	}
	for i, m := range b.machines {
		b.localClients[i] = NewClient(m.StartProcess("client", func(*hardware.Process) {}),
			ClientConfig{Endpoints: []string{"127.0.0.1:2379"}})
		b.server(i).log.sink = func(l *logline.Line) { b.logLineCounts[m.Name+" "+l.Message]++ }
	}
	_, err := b.doRequest(b.localClients[b.leader()], &MoveLeaderRequest{b.server(leaderIndex).id}, 5*time.Second)
	require.NoError(t, err)
	// add the delay in two steps, because a sudden jump would look like an outage
	for _, unit := range []time.Duration{millisecond / 2, millisecond} {
		b.run(2 * time.Second)
		for i, m := range b.machines {
			for j, other := range b.machines {
				delay := s.linkDelay
				if i == thirdMemberIndex || j == thirdMemberIndex {
					delay = max(delay, s.thirdMemberLinkDelay)
				}
				if i != j {
					b.datacenter.SlowLink(m, other, time.Duration(delay)*unit, 0)
				}
			}
		}
	}
	for i, m := range b.machines {
		if s.slowDisks == "all" || s.slowDisks == [...]string{"leader", "follower", "third"}[i] {
			m.Disk().SetSlow(time.Duration(s.fsyncLatency)*millisecond, 0)
		}
	}
	b.run(3*time.Second + b.kernel.Rand("test").Between(0, time.Second))
	require.Equal(t, leaderIndex, b.leader())
	clear(b.logLineCounts)
	return b
}

func newPutRequest() any       { return &PutRequest{Key: []byte("k"), Value: []byte("v")} }
func newLinearizableRead() any { return &RangeRequest{Key: []byte("k")} }
func newSerializableRead() any { return &RangeRequest{Key: []byte("k"), Serializable: true} }

// startRequestLoop makes a client send requests in sequence, with random delays of up to pause, and records their
// latencies.
func (c *latencyTestCluster) startRequestLoop(at int, request func() any, pause time.Duration) *[]time.Duration {
	took := new([]time.Duration)
	var next func()
	next = func() {
		began := c.kernel.Now()
		c.localClients[at].Start(request(), time.Minute, func(_ any, err error) {
			assert.NoError(c.t, err)
			*took = append(*took, c.kernel.Now().Sub(began))
			c.kernel.Root().After(c.kernel.Rand("test").Between(0, pause), "pause", next)
		})
	}
	next()
	return took
}

// collectLatencies runs the simulation until a request loop has recorded n latencies.
func (c *latencyTestCluster) collectLatencies(took *[]time.Duration, n int) []time.Duration {
	for len(*took) < n {
		c.run(100 * millisecond)
	}
	return *took
}

// latencyDocTable builds one of the tables in docs/latency.md.
type latencyDocTable struct {
	t         *testing.T
	tolerance time.Duration
	rows      strings.Builder
}

// addPercentile adds a row for a percentile of n real measurements. The measured value must fall within the 95%
// confidence interval of ksim's percentile, widened by the noise. If differs is true, it must fall outside.
func (tb *latencyDocTable) addPercentile(title string, percent, measured, n int, times []time.Duration, differs bool) {
	slices.Sort(times)
	at := func(share float64) time.Duration {
		return times[min(max(int(share*float64(len(times))), 0), len(times)-1)]
	}
	share, was := float64(percent)/100, time.Duration(measured)*millisecond
	margin := 2 * math.Sqrt(share*(1-share)/float64(n))
	low, high := at(share-margin)-tb.tolerance, at(share+margin)+tb.tolerance
	assert.Equal(tb.t, !differs, low <= was && was <= high, "%s: measured %s, ksim %s to %s", title, was, low, high)
	remark := ""
	if differs {
		remark = " (differs)"
	}
	fmt.Fprintf(&tb.rows, "| %s | %d | %d%s |\n", title, measured, at(share).Round(millisecond)/millisecond,
		remark)
}

// assertMatchesDoc compares the table with the table of the given name in docs/latency.md.
func (tb *latencyDocTable) assertMatchesDoc(name string) {
	const path = "../../docs/latency.md"
	text, err := os.ReadFile(path)
	require.NoError(tb.t, err)
	head, rest, found := strings.Cut(string(text), "<!-- table: "+name+" -->\n")
	require.True(tb.t, found)
	old, tail, _ := strings.Cut(rest, "<!-- end -->")
	rows := "| setup | | measured | ksim |\n|---|---|---|---|\n" + tb.rows.String()
	if *updateDocsFlag {
		require.NoError(tb.t, os.WriteFile(path, []byte(head+"<!-- table: "+name+" -->\n"+rows+"<!-- end -->"+tail), 0o644))
		return
	}
	assert.Equal(tb.t, rows, old, "go test ./sim/raft -run AsMeasured -update")
}

func TestRequestsTakeAsLongAsMeasured(t *testing.T) {
	const steady, sparse = 40 * millisecond, time.Minute
	requests := map[string]func() any{"write": newPutRequest, "read": newLinearizableRead, "serializable read": newSerializableRead}
	tb := &latencyDocTable{t: t, tolerance: 11 * millisecond} // the largest median measured without any added delay
	for _, c := range []struct {
		setup     latencySetup
		what      string
		at        int
		pause     time.Duration
		median, n int
	}{
		{withLinkDelay(10), "write", leaderIndex, steady, 24, 300},
		{withLinkDelay(10), "write", followerIndex, steady, 48, 300},
		{withLinkDelay(50), "write", leaderIndex, steady, 106, 300},
		{withLinkDelay(50), "write", followerIndex, steady, 210, 300},
		{withLinkDelay(50), "read", leaderIndex, steady, 106, 300},
		{withLinkDelay(50), "read", followerIndex, steady, 209, 300},
		{withLinkDelay(50), "serializable read", followerIndex, steady, 1, 300},
		{latencySetup{thirdMemberLinkDelay: 100}, "write", leaderIndex, steady, 1, 300},
		{latencySetup{thirdMemberLinkDelay: 100}, "write", followerIndex, steady, 2, 300},
		{latencySetup{thirdMemberLinkDelay: 100}, "write", thirdMemberIndex, steady, 203, 300},
		{withSlowDisks("all", 100), "write", leaderIndex, sparse, 106, 25},
		{withSlowDisks("leader", 100), "write", followerIndex, sparse, 109, 25},
		{withSlowDisks("follower", 100), "write", leaderIndex, sparse, 4, 25},
		{withSlowDisks("follower", 100), "write", followerIndex, sparse, 108, 25},
		{withSlowDisks("all", 10), "write", leaderIndex, steady, 15, 120},
		{withSlowDisks("all", 30), "write", leaderIndex, steady, 42, 120},
		{withSlowDisks("all", 100), "write", leaderIndex, steady, 285, 127},
		{withSlowDisks("all", 100), "write", followerIndex, steady, 284, 130},
		{withSlowDisks("all", 300), "write", leaderIndex, steady, 682, 57},
		{withSlowDisks("all", 1100), "write", leaderIndex, steady, 2281, 18},
		{withSlowDisks("leader", 300), "write", leaderIndex, steady, 686, 57},
		{withSlowDisks("leader", 300), "write", followerIndex, steady, 310, 120},
		{withSlowDisks("follower", 300), "write", leaderIndex, steady, 12, 200},
		{withSlowDisks("follower", 300), "write", followerIndex, steady, 682, 58},
	} {
		b := newLatencyTestCluster(t, 1, c.setup)
		times := b.collectLatencies(b.startRequestLoop(c.at, requests[c.what], c.pause), c.n)
		prefix := ""
		if c.pause == sparse {
			prefix = "sparse "
		}
		title := fmt.Sprintf("%s | %s%s at m%d", c.setup, prefix, c.what, c.at+1)
		tb.addPercentile(title, 50, c.median, c.n, times, false)
	}
	tb.assertMatchesDoc("requests")
}

// One client writes continuously to the leader, while two clients read from the leader and two from a follower.
func TestReadsBesideAWriterTakeAsLongAsMeasured(t *testing.T) {
	// the smallest p90 measured with these clients and no added delay
	tb := &latencyDocTable{t: t, tolerance: 75 * millisecond}
	for _, c := range []struct {
		setup   latencySetup
		p90, n  [4]int // for linearizable reads at m1 and m2, then serializable reads at m1 and m2
		differs int    // 1-based index of the case that is known to differ; 0 if none
	}{
		{withSlowDisks("all", 300), [4]int{696, 669, 595, 596}, [4]int{27, 43, 110, 106}, 0},
		{withSlowDisks("leader", 300), [4]int{687, 279, 593, 15}, [4]int{30, 199, 102, 400}, 2},
		{withSlowDisks("follower", 300), [4]int{27, 1371, 14, 600}, [4]int{400, 21, 400, 107}, 0},
	} {
		b := newLatencyTestCluster(t, 1, c.setup)
		b.startRequestLoop(leaderIndex, newPutRequest, 0)
		loops := []*[]time.Duration{b.startRequestLoop(leaderIndex, newLinearizableRead, 40*millisecond), b.startRequestLoop(followerIndex, newLinearizableRead, 40*millisecond),
			b.startRequestLoop(leaderIndex, newSerializableRead, 40*millisecond), b.startRequestLoop(followerIndex, newSerializableRead, 40*millisecond)}
		b.run(20 * time.Second)
		for i, what := range []string{"read at m1", "read at m2", "serializable read at m1", "serializable read at m2"} {
			tb.addPercentile(fmt.Sprintf("%s | %s", c.setup, what), 90, c.p90[i], c.n[i], *loops[i], c.differs == i+1)
		}
	}
	tb.assertMatchesDoc("reads")
}

func TestThroughputIsAsMeasured(t *testing.T) {
	const length = 10 * time.Second
	tb := &latencyDocTable{t: t}
	for _, c := range []struct {
		setup     latencySetup
		clients   int
		perSecond float64
		differs   bool
	}{
		{withSlowDisks("all", 30), 1, 24.1, false},
		{withSlowDisks("all", 30), 10, 98.9, false},
		{withSlowDisks("all", 30), 100, 920, false},
		{withSlowDisks("all", 100), 1, 3.4, false},
		{withSlowDisks("all", 100), 10, 25.1, true},
		{withSlowDisks("all", 100), 100, 208, true},
		{withSlowDisks("all", 300), 100, 78.5, false},
		{withSlowDisks("leader", 100), 1, 3.4, false},
		{withSlowDisks("leader", 100), 10, 32.9, false},
		{withSlowDisks("leader", 100), 100, 327, false},
		{withSlowDisks("leader", 300), 100, 121, false},
	} {
		b := newLatencyTestCluster(t, 1, c.setup)
		before := b.server(leaderIndex).store.Revision()
		for range c.clients {
			b.startRequestLoop(leaderIndex, newPutRequest, millisecond) // a real client also pauses briefly between requests
		}
		b.run(length)
		got := float64(b.server(leaderIndex).store.Revision()-before) / length.Seconds()
		assert.Equal(t, c.differs, math.Abs(got/c.perSecond-1) > 0.15, "%s, %d clients: %g", c.setup, c.clients, got)
		remark := ""
		if c.differs {
			remark = " (differs)"
		}
		fmt.Fprintf(&tb.rows, "| %s | clients: %d | %g | %g%s |\n", c.setup, c.clients, c.perSecond, got,
			remark)
	}
	tb.assertMatchesDoc("throughput")
}

// The leader is paused. The time is measured until both other members agree on a new leader.
func TestSlowElectionsTakeAsLongAsMeasured(t *testing.T) {
	tb := &latencyDocTable{t: t}
	for _, c := range []struct {
		setup                latencySetup
		heartbeat, median, n int
	}{
		{withLinkDelay(0), 100, 1133, 30},
		{withLinkDelay(25), 100, 1286, 30},
		{withLinkDelay(100), 100, 1732, 30},
		{withLinkDelay(250), 100, 4609, 15},
		{withLinkDelay(400), 100, 5909, 12},
		{withLinkDelay(600), 100, 12422, 10},
		{withLinkDelay(100), 250, 3435, 12},
		{withLinkDelay(250), 500, 7809, 8},
		{withSlowDisks("all", 300), 100, 1939, 12},
		{withSlowDisks("all", 1000), 100, 3333, 8},
	} {
		var times []time.Duration
		for seed := range uint64(40) {
			b := newLatencyTestCluster(t, seed, c.setup, fmt.Sprint("--heartbeat-interval=", c.heartbeat),
				fmt.Sprint("--election-timeout=", 10*c.heartbeat))
			began := b.kernel.Now()
			lost := b.server(leaderIndex).id
			m2 := b.server(followerIndex)
			m3 := b.server(thirdMemberIndex)
			b.members[leaderIndex].Signal(hardware.SIGSTOP)
			for (m2.lead == lost || m2.lead == 0 || m2.lead != m3.lead) && b.kernel.Now().Sub(began) < 2*time.Minute {
				b.run(5 * millisecond)
			}
			times = append(times, b.kernel.Now().Sub(began))
		}
		// the shorter series were measured on a busy machine
		tb.tolerance = 500 * millisecond
		if c.n == 30 {
			tb.tolerance = 11 * millisecond
		}
		tb.addPercentile(fmt.Sprintf("%s | timeout %d ms", c.setup, 10*c.heartbeat), 50, c.median, c.n, times, false)
	}
	tb.assertMatchesDoc("elections")
}

// In these setups, real members kept their leader and logged exactly the listed kinds of warnings.
func TestSlowMembersKeepTheirLeaderAndLogWhy(t *testing.T) {
	const (
		apply   = "apply request took too long"
		retry   = "waiting for ReadIndex response took too long, retrying"
		stats   = "request stats"
		sync    = "slow fdatasync"
		tooLate = "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk"
	)
	for _, c := range []struct {
		setup   latencySetup
		request func() any
		at      int
		each    []string // messages logged once per request
		some    []string
	}{
		{withLinkDelay(25), newLinearizableRead, leaderIndex, nil, nil},
		{withLinkDelay(25), newLinearizableRead, followerIndex, []string{apply}, nil},
		{withLinkDelay(50), newPutRequest, followerIndex, nil, nil},
		{withLinkDelay(100), newPutRequest, followerIndex, []string{stats}, nil},
		{withLinkDelay(250), newLinearizableRead, followerIndex, []string{apply, stats}, []string{retry}},
		{withLinkDelay(500), newPutRequest, leaderIndex, []string{stats}, nil},
		{withSlowDisks("all", 30), newPutRequest, leaderIndex, nil, nil},
		{withSlowDisks("all", 300), newPutRequest, leaderIndex, nil, []string{apply, stats, tooLate}},
		{withSlowDisks("follower", 1100), newPutRequest, followerIndex, []string{stats}, []string{apply, sync}},
	} {
		b := newLatencyTestCluster(t, 1, c.setup)
		term := b.server(leaderIndex).term
		requests := len(b.collectLatencies(b.startRequestLoop(c.at, c.request, 40*millisecond), 100))
		assert.Equal(t, term, b.server(leaderIndex).term, c.setup)
		for _, message := range []string{apply, retry, stats, sync, tooLate} {
			lines := b.logLineCounts[b.machines[c.at].Name+" "+message]
			if slices.Contains(c.each, message) {
				assert.Equal(t, requests, lines, "%s: %s", c.setup, message)
			} else {
				assert.Equal(t, slices.Contains(c.some, message), lines > 0, "%s: %s", c.setup, message)
			}
		}
	}
}

// A real leader whose fsync took 1.1 s remained leader, although a follower once started a pre-vote. The outcome
// depends on the followers' random election timeouts: only the shortest expire within 1.1 s.
func TestLeaderWithOneSecondFsyncUsuallyKeepsLeadership(t *testing.T) {
	const runs = 40
	stayed := 0
	for seed := range uint64(runs) {
		b := newLatencyTestCluster(t, seed, withSlowDisks("leader", 1100))
		term, answered := b.server(leaderIndex).term, func(any, error) {}
		for range 20 {
			b.localClients[leaderIndex].Start(newPutRequest(), time.Minute, answered)
			b.run(2300 * millisecond)
		}
		if b.server(leaderIndex).term == term {
			stayed++
		}
	}
	t.Log(stayed, "of", runs)
	assert.Greater(t, stayed, runs/2)
}
