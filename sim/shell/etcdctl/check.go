package etcdctl

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/raft"
)

// Models check perf (ctlv3/command/check.go, pkg/report, v3.6): it writes at a fixed rate for one minute and reports
// throughput and latency. It measures the simulated disks and network, in virtual time. Leaves out: check datascale,
// and the progress bar before it reaches 100%.

// perfWorkload is a load level of check perf.
type perfWorkload struct{ writesPerSecond, clients int }

var perfWorkloads = map[string]perfWorkload{"s": {150, 50}, "small": {150, 50}, "m": {1000, 200}, "medium": {1000, 200},
	"l": {8000, 500}, "large": {8000, 500}, "xl": {15000, 1000}, "xLarge": {15000, 1000}}

// perfCheckDuration is how long check perf generates load.
const perfCheckDuration = time.Minute

func (c *invocation) checkCommand() *command {
	check := &command{Use: "check <subcommand>", Short: "commands for checking properties of the etcd cluster"}
	perf := &command{Use: "perf [options]", Short: "Check the performance of the etcd cluster"}
	load := perf.Flags().String("load", "s", "The performance check's workload model. Accepted workloads: s(small), "+
		"m(medium), l(large), xl(xLarge). Different workload models use different configurations in terms of number of "+
		"clients and expected throughput.")
	prefix := perf.Flags().String("prefix", "/etcdctl-check-perf/", "The prefix for writing the performance check's keys.")
	compact := perf.Flags().Bool("auto-compact", false, "Compact storage with last revision after test is finished.")
	defrag := perf.Flags().Bool("auto-defrag", false, "Defragment storage after test is finished.")
	perf.Run = c.wrapCobraRun(func(cmd *command, _ []string) error {
		w, known := perfWorkloads[*load]
		if !known {
			return exitErrorf(exitBadFeature, "unknown load option %v", *load)
		}
		run := &perfRun{invocation: c, perfWorkload: w, prefix: *prefix, writes: sim.NewQueue[[]byte](c.proc.Kernel())}
		if err := run.prepare(cmd); err != nil {
			return err
		}
		run.measure()
		if err := run.cleanUp(*compact, *defrag); err != nil {
			return err
		}
		return run.report()
	})
	scale := &command{Use: "datascale [options]",
		Short: "Check the memory usage of holding data for different workloads on a given server endpoint.",
		Long: "If no endpoint is provided, localhost will be used. If multiple endpoints are provided, first endpoint " +
			"will be used.", Run: c.wrapCobraRun(func(cmd *command, _ []string) error {
			return sim.Refusalf("%s is not modelled by ksim: members here have no memory that could be measured",
				cmd.CommandPath())
		})}
	scale.Flags().String("load", "s",
		"The datascale check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge)")
	scale.Flags().String("prefix", "/etcdctl-check-datascale/", "The prefix for writing the datascale check's keys.")
	scale.Flags().Bool("auto-compact", false, "Compact storage with last revision after test is finished.")
	scale.Flags().Bool("auto-defrag", false, "Defragment storage after test is finished.")
	check.AddCommand(perf, scale)
	return check
}

// perfRun is the state of one run of check perf.
type perfRun struct {
	*invocation
	perfWorkload
	prefix        string
	clientSpec    *clientSpec
	clients       []*raft.Client
	writes        *sim.Queue[[]byte] // keys waiting to be written by a client; a nil key stops one client
	keyDequeued   sim.Signal         // signaled when a client takes a key from the queue
	activeClients int                // number of clients still running
	latencies     []time.Duration
	errorCounts   map[string]int
	errors        []string // the keys of errorCounts, in order of first occurrence
	elapsed       time.Duration
}

// prepare creates the clients, each with its own connections, and checks that the key prefix is unused.
func (r *perfRun) prepare(cmd *command) error {
	var err error
	if r.clientSpec, err = r.buildClientSpec(cmd); err != nil {
		return err
	}
	for range r.perfWorkload.clients {
		client, err := r.connectAll(r.clientSpec)
		if err != nil {
			return err
		}
		r.clients = append(r.clients, client)
	}
	key := []byte(r.prefix)
	request := &raft.RangeRequest{Key: key, RangeEnd: prefixEnd(key), Limit: 1}
	left, err := r.clients[0].Range(r.proc, request, perfCheckDuration)
	switch {
	case err != nil:
		return err
	case len(left.Kvs) > 0:
		return exitErrorf(exitInvalidInput, "prefix %q has keys. Delete with 'etcdctl del --prefix %s' first", r.prefix, r.prefix)
	}
	return nil
}

// measure issues writes for perfCheckDuration. Slow clients apply backpressure to later writes.
func (r *perfRun) measure() {
	began := r.proc.Now()
	random := r.proc.Kernel().Rand("etcdctl check perf")
	r.errorCounts, r.activeClients = map[string]int{}, len(r.clients)
	done := sim.NewFuture[bool]()
	for _, client := range r.clients {
		r.process.Go("check perf", func(p *sim.Proc) {
			r.write(p, client)
			r.activeClients--
			if r.activeClients == 0 {
				done.Resolve(true, nil)
			}
		})
	}
	each := time.Second / time.Duration(r.writesPerSecond)
	for next := began; next.Sub(began) < perfCheckDuration; next = max(next.Add(each), r.proc.Now()) {
		r.proc.Sleep(next.Sub(r.proc.Now()))
		for r.writes.Len() >= len(r.clients) {
			r.keyDequeued.Wait(r.proc, sim.NoTimeout)
		}
		key := make([]byte, 256)
		binary.PutVarint(key, random.Int64N(math.MaxInt64))
		r.writes.Put(append([]byte(r.prefix), key...))
	}
	for range r.clients {
		r.writes.Put(nil)
	}
	_, _ = done.Await(r.proc, sim.NoTimeout)
	r.elapsed = r.proc.Now().Sub(began)
}

// write runs one client, which writes keys from the queue until it receives nil.
func (r *perfRun) write(p *sim.Proc, client *raft.Client) {
	for {
		key, _ := r.writes.Get(p, sim.NoTimeout)
		r.keyDequeued.Broadcast()
		if key == nil {
			return
		}
		began := p.Now()
		if _, err := client.Put(p, &raft.PutRequest{Key: key, Value: make([]byte, 1024)}, noTimeout); err != nil {
			text := err.Error()
			r.errorCounts[text]++
			if r.errorCounts[text] == 1 {
				r.errors = append(r.errors, text)
			}
			continue
		}
		r.latencies = append(r.latencies, p.Now().Sub(began))
	}
}

// cleanUp deletes the test keys, then compacts and defragments if requested.
func (r *perfRun) cleanUp(compact, defrag bool) error {
	const within = 30 * time.Second
	key := []byte(r.prefix)
	deleted, err := r.clients[0].DeleteRange(r.proc, &raft.DeleteRangeRequest{Key: key, RangeEnd: prefixEnd(key)}, within)
	if err != nil {
		r.Printf("FAIL: Cleanup failed during key deletion: ERROR(%v)\n", err)
	} else if compact {
		revision := deleted.Header.Revision
		r.Printf("Compacting with revision %d\n", revision)
		_, err := r.clients[0].Compact(r.proc, &raft.CompactionRequest{Revision: revision, Physical: true}, within)
		if err != nil {
			return err
		}
		r.Printf("Compacted with revision %d\n", revision)
	}
	if !defrag {
		return nil
	}
	for _, endpoint := range r.clientSpec.endpoints {
		r.Printf("Defragmenting %q\n", endpoint)
		client := r.dial(r.clientSpec, endpoint)
		if _, err := client.Defragment(r.proc, noTimeout); err != nil {
			return err
		}
		r.Printf("Defragmented %q\n", endpoint)
	}
	return nil
}

// report prints the results and whether they pass the check.
func (r *perfRun) report() error {
	r.Failf(0, "60 / 60 [----------------------------------------------------------------------------] 100.00%% 1 p/s")
	ok := len(r.errors) == 0
	if !ok {
		r.Printf("FAIL: too many errors\n")
	}
	for _, text := range r.errors {
		r.Printf("FAIL: ERROR(%s) -> %d\n", text, r.errorCounts[text])
	}
	printResult := func(good bool, pass, fail string, value any) {
		ok = ok && good
		if good {
			r.Printf(pass, value)
		} else {
			r.Printf(fail, value)
		}
	}
	rate := int(time.Duration(len(r.latencies)) * time.Second / r.elapsed)
	printResult(10*rate > 9*r.writesPerSecond, "PASS: Throughput is %d writes/s\n", "FAIL: Throughput too low: %d writes/s\n", rate+1)
	slowest, deviation := latencyStats(r.latencies)
	printResult(slowest <= 0.5, "PASS: Slowest request took %fs\n", "Slowest request took too long: %fs\n", slowest)
	printResult(deviation <= 0.1, "PASS: Stddev is %fs\n", "Stddev too high: %fs\n", deviation)
	if !ok {
		r.Printf("FAIL\n")
		return &statusError{exitError, nil}
	}
	r.Printf("PASS\n")
	return nil
}

// latencyStats returns the maximum and the standard deviation of the latencies, in seconds.
func latencyStats(took []time.Duration) (slowest, deviation float64) { // float: the values are only used for output
	if len(took) == 0 {
		return 0, math.NaN()
	}
	mean := float64(0) // float: the mean is only used for output
	for _, d := range took {
		mean += d.Seconds() / float64(len(took)) // float: the mean is only used for output
	}
	for _, d := range took {
		deviation += (d.Seconds() - mean) * (d.Seconds() - mean)
	}
	return slices.Max(took).Seconds(), math.Sqrt(deviation / float64(len(took))) // float: the values are only used for output
}
