package raft

import (
	"testing"
	"time"
)

// BenchmarkIdleMinute measures the cost of three idle members, which is the baseline for the cost of a run.
func BenchmarkIdleMinute(b *testing.B) {
	g := newTestCluster(b, 1, 3)
	g.run(10 * time.Second)
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		for range 12 {
			g.run(5 * time.Second)
			g.datacenter.WakePeriodicCheckers() // otherwise the members would quiesce
		}
	}
}

// BenchmarkCommit measures one 500-byte write to a three-member cluster, from the client's request to the response.
func BenchmarkCommit(b *testing.B) {
	g := newTestCluster(b, 1, 3)
	g.run(10 * time.Second)
	c := g.client(g.machines[g.leader()].Name)
	g.run(time.Second)
	value := make([]byte, 500)
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		if _, err := g.doRequest(c, &PutRequest{Key: []byte("/registry/leases/kube-node-lease/worker-1"), Value: value},
			time.Second); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRead measures one linearizable read of a key.
func BenchmarkRead(b *testing.B) {
	g := newTestCluster(b, 1, 3)
	g.run(10 * time.Second)
	c := g.client(g.machines[g.leader()].Name)
	g.run(time.Second)
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		if _, err := g.doRequest(c, &RangeRequest{Key: []byte("k")}, time.Second); err != nil {
			b.Fatal(err)
		}
	}
}
