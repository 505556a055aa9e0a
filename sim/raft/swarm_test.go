package raft

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/hardware"
)

var (
	seedCountFlag  = flag.Int("seeds", 8, "how many seeds TestConsistencyUnderRandomFaults runs")
	singleSeedFlag = flag.Uint64("seed", 0, "the only seed that TestConsistencyUnderRandomFaults runs")
)

// randomFaultRun is a run in which clients send requests while random faults are injected.
type randomFaultRun struct {
	*testCluster
	random              *sim.RandomStream
	history             opHistory
	writes              int
	nextHistoryClientID int
	ackedWrites         int
}

// startClient starts a client that reads and writes keys sequentially, through either one member or all of them.
func (fr *randomFaultRun) startClient(id int, until sim.Time) {
	names := fr.names()
	if id%2 == 0 {
		names = names[id/2%len(names) : id/2%len(names)+1]
	}
	c := fr.client(names...)
	var next func()
	next = func() {
		if fr.kernel.Now() >= until {
			return
		}
		op := registerOperation{key: fmt.Sprintf("k%d", fr.random.IntN(3)), write: fr.random.IntN(2) == 0}
		start := fr.kernel.Now()
		finish := func(output string, err error) {
			end := int64(fr.kernel.Now())
			if err != nil {
				end = noReturnTimestamp
			} else {
				fr.ackedWrites++
			}
			if err == nil || op.write {
				fr.history = append(fr.history, porcupine.Operation{ClientId: fr.nextHistoryClientID, Input: op, Call: int64(start), Output: output,
					Return: end})
				fr.nextHistoryClientID++
			}
			fr.clientProcess.Scope().After(fr.random.Between(time.Millisecond, 300*time.Millisecond), "next", next)
		}
		if op.write {
			fr.writes++
			op.value = fmt.Sprint(fr.writes)
			c.StartPut(&PutRequest{Key: []byte(op.key), Value: []byte(op.value)}, 3*time.Second,
				func(_ *PutResponse, err error) { finish("", err) })
			return
		}
		c.StartRange(&RangeRequest{Key: []byte(op.key)}, 3*time.Second, func(r *RangeResponse, err error) {
			value := ""
			if err == nil && len(r.Kvs) > 0 {
				value = string(r.Kvs[0].Value)
			}
			finish(value, err)
		})
	}
	fr.clientProcess.Scope().After(0, "drive", next)
}

// injectFault injects a random fault of one of the given kinds into a random member.
func (fr *randomFaultRun) injectFault(kinds []int) {
	i := fr.random.IntN(len(fr.machines))
	m := fr.machines[i]
	switch kinds[fr.random.IntN(len(kinds))] {
	case 0:
		if p := fr.members[i]; p.Alive() {
			p.Signal(hardware.SIGKILL)
		}
	case 1:
		m.PowerOff()
	case 2:
		fr.datacenter.Isolate(m)
	case 3:
		fr.datacenter.CutLink(m, fr.machines[(i+1)%len(fr.machines)], false) // cut one direction only
	case 4:
		m.Disk().SetSlow(fr.random.Between(50*time.Millisecond, time.Second), 0)
	case 5:
		fr.datacenter.SetLinkPacketLoss(m, fr.machines[(i+1)%len(fr.machines)], 100_000)
	case 6:
		if p := fr.members[i]; p.Alive() {
			p.Signal(hardware.SIGTERM)
		}
	case 7:
		m.Freeze()
	}
}

// repair removes all faults and restarts anything that is down.
func (fr *randomFaultRun) repair() {
	fr.datacenter.HealNetwork()
	for i, m := range fr.machines {
		m.Disk().SetSlow(0, 0)
		m.Thaw()
		if !m.Up() {
			m.PowerOn()
		}
		if !fr.members[i].Alive() {
			fr.restart(i)
		}
	}
}

func runRandomFaults(t *testing.T, seed uint64) {
	defer func() {
		if t.Failed() {
			t.Logf("again: go test ./sim/raft -run TestConsistencyUnderRandomFaults -seed=%d", seed)
		}
	}()
	sizes := [...]int{1, 3, 3, 3, 5}
	flags := []string{"--snapshot-count=50", "--snapshot-catchup-entries=20"}
	w := &randomFaultRun{testCluster: newTestCluster(t, seed, sizes[seed%5], flags...)}
	w.random = w.kernel.Rand("swarm")
	w.run(4 * time.Second)
	var kinds []int
	for kind := range 8 {
		if w.random.IntN(2) == 0 {
			kinds = append(kinds, kind)
		}
	}
	if len(kinds) == 0 {
		kinds = []int{0}
	}
	until := w.kernel.Now().Add(40 * time.Second)
	for id := range 6 {
		w.startClient(id, until)
	}
	for w.kernel.Now() < until {
		w.run(w.random.Between(100*time.Millisecond, 3*time.Second))
		w.injectFault(kinds)
		if w.random.IntN(3) == 0 {
			w.repair()
		}
	}
	w.repair()
	w.run(15 * time.Second) // long enough for members that received SIGTERM to exit
	w.repair()
	w.run(15 * time.Second)
	w.check(t)
}

func (fr *randomFaultRun) check(t *testing.T) {
	leaders := map[int64]string{} // the leader of each term
	for _, e := range fr.kernel.Trace().Events() {
		if e.Reason != "BecameLeader" {
			continue
		}
		require.Contains(t, []string{"", e.Object}, leaders[e.Count], "two leaders of one term")
		leaders[e.Count] = e.Object
	}
	require.GreaterOrEqual(t, fr.leader(), 0, "no leader after everything was repaired")
	first := fr.server(0)
	require.NotNil(t, first)
	hash, _, err := first.Store().HashKV(0)
	require.NoError(t, err)
	for i := range fr.machines {
		s := fr.server(i)
		require.NotNil(t, s, "member %d is not there", i)
		other, _, err := s.Store().HashKV(0)
		require.NoError(t, err)
		assert.Equal(t, first.Applied(), s.Applied())
		assert.Equal(t, hash, other, "stores differ")
	}

	assert.Positive(t, fr.ackedWrites)
	assert.True(t, fr.history.linearizable(), "the history is not linearizable")
}

// Clients read and write while members are killed, lose power, are partitioned or are slowed down. No acknowledged
// write may be lost, no read may be stale, and no term may have two leaders. After all faults are repaired, all members
// must have identical stores.
func TestConsistencyUnderRandomFaults(t *testing.T) {
	if *singleSeedFlag != 0 {
		runRandomFaults(t, *singleSeedFlag)
		return
	}
	for seed := range uint64(*seedCountFlag) {
		runRandomFaults(t, seed+1)
		if t.Failed() {
			return
		}
	}
}

func TestSameSeedSameTrace(t *testing.T) {
	digest := func() string {
		g := newTestCluster(t, 77, 3)
		c := g.client("m1", "m2", "m3")
		g.run(5 * time.Second)
		for range 20 {
			_ = g.put(c, "a", "b")
		}
		g.machines[g.leader()].PowerOff()
		g.run(5 * time.Second)
		return g.kernel.Trace().Digest()
	}
	assert.Equal(t, digest(), digest())
}
