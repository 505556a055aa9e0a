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

var update = flag.Bool("update", false, "write the tables of docs/latency.md anew")

const ms = time.Millisecond

const leader, follower, third = 0, 1, 2

// latencySetup describes the network and disk delays of a measurement, in milliseconds.
type latencySetup struct {
	linkDelay, thirdMemberDelay int    // one-way delay between all members, or only between m3 and the others
	fsync                       int    // fsync latency of the members selected by slowDisks
	slowDisks                   string // "all", "leader" or "follower"
}

func (s latencySetup) String() string {
	switch {
	case s.thirdMemberDelay > 0:
		return fmt.Sprintf("m3 %d ms away", s.thirdMemberDelay)
	case s.fsync > 0:
		return fmt.Sprintf("fsync %d ms: %s", s.fsync, s.slowDisks)
	}
	return fmt.Sprintf("%d ms apart", s.linkDelay)
}

func withLinkDelay(ms int) latencySetup { return latencySetup{linkDelay: ms} }
func withSlowDisks(which string, ms int) latencySetup {
	return latencySetup{fsync: ms, slowDisks: which}
}

// latencyBench is a test cluster running under a latencySetup.
type latencyBench struct {
	*testCluster
	localClients [3]*Client
	logged       map[string]int // log line counts, keyed by member and message, such as "m1 slow fdatasync"
}

func newLatencyBench(t *testing.T, seed uint64, s latencySetup, flags ...string) *latencyBench {
	b := &latencyBench{testCluster: newTestCluster(t, seed, 3, flags...), logged: map[string]int{}}
	for b.run(time.Second); b.leader() < 0; {
		b.run(time.Second)
	}
	for i, m := range b.machines {
		b.localClients[i] = NewClient(m.Start("client", func(*hardware.Process) {}),
			ClientConfig{Endpoints: []string{"127.0.0.1:2379"}})
		b.server(i).log.sink = func(l *logline.Line) { b.logged[m.Name+" "+l.Message]++ }
	}
	_, err := b.do(b.localClients[b.leader()], &MoveLeaderRequest{b.server(leader).id}, 5*time.Second)
	require.NoError(t, err)
	// add the delay in two steps, because a sudden jump would look like an outage
	for _, unit := range []time.Duration{ms / 2, ms} {
		b.run(2 * time.Second)
		for i, m := range b.machines {
			for j, other := range b.machines {
				delay := s.linkDelay
				if i == third || j == third {
					delay = max(delay, s.thirdMemberDelay)
				}
				if i != j {
					b.dc.SlowLink(m, other, time.Duration(delay)*unit, 0)
				}
			}
		}
	}
	for i, m := range b.machines {
		if s.slowDisks == "all" || s.slowDisks == [...]string{"leader", "follower", "third"}[i] {
			m.Disk().SetSlow(time.Duration(s.fsync)*ms, 0)
		}
	}
	b.run(3*time.Second + b.k.Rand("test").Between(0, time.Second))
	require.Equal(t, leader, b.leader())
	clear(b.logged)
	return b
}

func newWrite() any            { return &PutRequest{Key: []byte("k"), Value: []byte("v")} }
func newLinearizableRead() any { return &RangeRequest{Key: []byte("k")} }
func newSerializableRead() any { return &RangeRequest{Key: []byte("k"), Serializable: true} }

// startRequestLoop makes a client send requests in sequence, with random delays of up to pause, and records their
// latencies.
func (b *latencyBench) startRequestLoop(at int, request func() any, pause time.Duration) *[]time.Duration {
	took := new([]time.Duration)
	var next func()
	next = func() {
		began := b.k.Now()
		b.localClients[at].Start(request(), time.Minute, func(_ any, err error) {
			assert.NoError(b.t, err)
			*took = append(*took, b.k.Now().Sub(began))
			b.k.Root().After(b.k.Rand("test").Between(0, pause), "pause", next)
		})
	}
	next()
	return took
}

// collect runs the simulation until a request loop has recorded n latencies.
func (b *latencyBench) collect(took *[]time.Duration, n int) []time.Duration {
	for len(*took) < n {
		b.run(100 * ms)
	}
	return *took
}

// docTable builds one of the tables in docs/latency.md.
type docTable struct {
	t     *testing.T
	noise time.Duration
	rows  strings.Builder
}

// addPercentile adds a row for a percentile of n real measurements. The measured value must fall within the 95%
// confidence interval of ksim's percentile, widened by the noise. If differs is true, it must fall outside.
func (tb *docTable) addPercentile(title string, percent, measured, n int, times []time.Duration, differs bool) {
	slices.Sort(times)
	at := func(share float64) time.Duration {
		return times[min(max(int(share*float64(len(times))), 0), len(times)-1)]
	}
	share, was := float64(percent)/100, time.Duration(measured)*ms
	margin := 2 * math.Sqrt(share*(1-share)/float64(n))
	low, high := at(share-margin)-tb.noise, at(share+margin)+tb.noise
	assert.Equal(tb.t, !differs, low <= was && was <= high, "%s: measured %s, ksim %s to %s", title, was, low, high)
	remark := ""
	if differs {
		remark = " (differs)"
	}
	fmt.Fprintf(&tb.rows, "| %s | %d | %d%s |\n", title, measured, at(share).Round(ms)/ms,
		remark)
}

// assertMatchesDoc compares the table with the table of the given name in docs/latency.md.
func (tb *docTable) assertMatchesDoc(name string) {
	const path = "../../docs/latency.md"
	text, err := os.ReadFile(path)
	require.NoError(tb.t, err)
	head, rest, found := strings.Cut(string(text), "<!-- table: "+name+" -->\n")
	require.True(tb.t, found)
	old, tail, _ := strings.Cut(rest, "<!-- end -->")
	rows := "| setup | | measured | ksim |\n|---|---|---|---|\n" + tb.rows.String()
	if *update {
		require.NoError(tb.t, os.WriteFile(path, []byte(head+"<!-- table: "+name+" -->\n"+rows+"<!-- end -->"+tail), 0o644))
		return
	}
	assert.Equal(tb.t, rows, old, "go test ./sim/raft -run AsMeasured -update")
}

func TestRequestsTakeAsLongAsMeasured(t *testing.T) {
	const steady, sparse = 40 * ms, time.Minute
	requests := map[string]func() any{"write": newWrite, "read": newLinearizableRead, "serializable read": newSerializableRead}
	tb := &docTable{t: t, noise: 11 * ms} // the largest median measured without any added delay
	for _, c := range []struct {
		setup     latencySetup
		what      string
		at        int
		pause     time.Duration
		median, n int
	}{
		{withLinkDelay(10), "write", leader, steady, 24, 300},
		{withLinkDelay(10), "write", follower, steady, 48, 300},
		{withLinkDelay(50), "write", leader, steady, 106, 300},
		{withLinkDelay(50), "write", follower, steady, 210, 300},
		{withLinkDelay(50), "read", leader, steady, 106, 300},
		{withLinkDelay(50), "read", follower, steady, 209, 300},
		{withLinkDelay(50), "serializable read", follower, steady, 1, 300},
		{latencySetup{thirdMemberDelay: 100}, "write", leader, steady, 1, 300},
		{latencySetup{thirdMemberDelay: 100}, "write", follower, steady, 2, 300},
		{latencySetup{thirdMemberDelay: 100}, "write", third, steady, 203, 300},
		{withSlowDisks("all", 100), "write", leader, sparse, 106, 25},
		{withSlowDisks("leader", 100), "write", follower, sparse, 109, 25},
		{withSlowDisks("follower", 100), "write", leader, sparse, 4, 25},
		{withSlowDisks("follower", 100), "write", follower, sparse, 108, 25},
		{withSlowDisks("all", 10), "write", leader, steady, 15, 120},
		{withSlowDisks("all", 30), "write", leader, steady, 42, 120},
		{withSlowDisks("all", 100), "write", leader, steady, 285, 127},
		{withSlowDisks("all", 100), "write", follower, steady, 284, 130},
		{withSlowDisks("all", 300), "write", leader, steady, 682, 57},
		{withSlowDisks("all", 1100), "write", leader, steady, 2281, 18},
		{withSlowDisks("leader", 300), "write", leader, steady, 686, 57},
		{withSlowDisks("leader", 300), "write", follower, steady, 310, 120},
		{withSlowDisks("follower", 300), "write", leader, steady, 12, 200},
		{withSlowDisks("follower", 300), "write", follower, steady, 682, 58},
	} {
		b := newLatencyBench(t, 1, c.setup)
		times := b.collect(b.startRequestLoop(c.at, requests[c.what], c.pause), c.n)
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
	tb := &docTable{t: t, noise: 75 * ms} // the smallest p90 measured with these clients and no added delay
	for _, c := range []struct {
		setup   latencySetup
		p90, n  [4]int // for linearizable reads at m1 and m2, then serializable reads at m1 and m2
		differs int    // 1-based index of the case that is known to differ; 0 if none
	}{
		{withSlowDisks("all", 300), [4]int{696, 669, 595, 596}, [4]int{27, 43, 110, 106}, 0},
		{withSlowDisks("leader", 300), [4]int{687, 279, 593, 15}, [4]int{30, 199, 102, 400}, 2},
		{withSlowDisks("follower", 300), [4]int{27, 1371, 14, 600}, [4]int{400, 21, 400, 107}, 0},
	} {
		b := newLatencyBench(t, 1, c.setup)
		b.startRequestLoop(leader, newWrite, 0)
		loops := []*[]time.Duration{b.startRequestLoop(leader, newLinearizableRead, 40*ms), b.startRequestLoop(follower, newLinearizableRead, 40*ms),
			b.startRequestLoop(leader, newSerializableRead, 40*ms), b.startRequestLoop(follower, newSerializableRead, 40*ms)}
		b.run(20 * time.Second)
		for i, what := range []string{"read at m1", "read at m2", "serializable read at m1", "serializable read at m2"} {
			tb.addPercentile(fmt.Sprintf("%s | %s", c.setup, what), 90, c.p90[i], c.n[i], *loops[i], c.differs == i+1)
		}
	}
	tb.assertMatchesDoc("reads")
}

func TestThroughputIsAsMeasured(t *testing.T) {
	const length = 10 * time.Second
	tb := &docTable{t: t}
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
		b := newLatencyBench(t, 1, c.setup)
		before := b.server(leader).store.Revision()
		for range c.clients {
			b.startRequestLoop(leader, newWrite, ms) // a real client also pauses briefly between requests
		}
		b.run(length)
		got := float64(b.server(leader).store.Revision()-before) / length.Seconds()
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
	tb := &docTable{t: t}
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
			b := newLatencyBench(t, seed, c.setup, fmt.Sprint("--heartbeat-interval=", c.heartbeat),
				fmt.Sprint("--election-timeout=", 10*c.heartbeat))
			began := b.k.Now()
			lost := b.server(leader).id
			m2 := b.server(follower)
			m3 := b.server(third)
			b.members[leader].Signal(hardware.SIGSTOP)
			for (m2.lead == lost || m2.lead == 0 || m2.lead != m3.lead) && b.k.Now().Sub(began) < 2*time.Minute {
				b.run(5 * ms)
			}
			times = append(times, b.k.Now().Sub(began))
		}
		// the shorter series were measured on a busy machine
		tb.noise = 500 * ms
		if c.n == 30 {
			tb.noise = 11 * ms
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
		{withLinkDelay(25), newLinearizableRead, leader, nil, nil},
		{withLinkDelay(25), newLinearizableRead, follower, []string{apply}, nil},
		{withLinkDelay(50), newWrite, follower, nil, nil},
		{withLinkDelay(100), newWrite, follower, []string{stats}, nil},
		{withLinkDelay(250), newLinearizableRead, follower, []string{apply, stats}, []string{retry}},
		{withLinkDelay(500), newWrite, leader, []string{stats}, nil},
		{withSlowDisks("all", 30), newWrite, leader, nil, nil},
		{withSlowDisks("all", 300), newWrite, leader, nil, []string{apply, stats, tooLate}},
		{withSlowDisks("follower", 1100), newWrite, follower, []string{stats}, []string{apply, sync}},
	} {
		b := newLatencyBench(t, 1, c.setup)
		term := b.server(leader).term
		requests := len(b.collect(b.startRequestLoop(c.at, c.request, 40*ms), 100))
		assert.Equal(t, term, b.server(leader).term, c.setup)
		for _, message := range []string{apply, retry, stats, sync, tooLate} {
			lines := b.logged[b.machines[c.at].Name+" "+message]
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
		b := newLatencyBench(t, seed, withSlowDisks("leader", 1100))
		term, answered := b.server(leader).term, func(any, error) {}
		for range 20 {
			b.localClients[leader].Start(newWrite(), time.Minute, answered)
			b.run(2300 * ms)
		}
		if b.server(leader).term == term {
			stayed++
		}
	}
	t.Log(stayed, "of", runs)
	assert.Greater(t, stayed, runs/2)
}
