package cluster

import (
	"fmt"
	"time"

	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models the etcd write load of a larger, busier cluster: each node renews its Lease every 10s and posts its status
// every 5 minutes, and applications write at the rate given in the spec. Each write occurs at a random time within its
// second. Leaves out: the writes' path through the API servers, the objects themselves, the accompanying reads and
// watches, and CPU time.

const (
	etcdLoadKeyPrefix = "/ksim/load/"
	etcdLoadKeyCount  = 1000 // an arbitrary key count; etcdLoadValueSize is roughly the size of a Lease
	etcdLoadValueSize = 512
	// a heuristic: the time after which a kubelet abandons a Lease renewal
	etcdLoadWriteTimeout    = 10 * time.Second
	nodeStatusPeriodSeconds = 300 // the kubelet's nodeStatusReportFrequency, in seconds
	// Lease and status writes per node in one nodeStatusPeriodSeconds
	nodeWritesPerStatusPeriod = nodeStatusPeriodSeconds/10 + 1
)

// installEtcdLoadGenerator makes the administrator's machine, which never fails, send the background write load to the etcd members
// in turn.
func (c *Cluster) installEtcdLoadGenerator(h *host) {
	load := c.spec.BackgroundEtcdLoad
	perPeriod := load.ExtraWritesPerSecond*nodeStatusPeriodSeconds + max(load.NodeCount-c.spec.NodeCount(), 0)*nodeWritesPerStatusPeriod
	if perPeriod == 0 {
		return
	}
	// the same keepalive settings as an API server's etcd client
	config := raft.ClientConfig{KeepAliveTime: 30 * time.Second, KeepAliveTimeout: 10 * time.Second}
	for _, member := range c.hosts {
		if member.HasRole(spec.RoleEtcd) {
			config.Endpoints = append(config.Endpoints, member.Name+":2379")
		}
	}
	h.machine.OnBoot(func() {
		h.machine.StartProcess("load", func(p *hardware.Process) { sendEtcdWriteLoad(p, raft.NewClient(p, config), perPeriod) })
	})
}

// sendEtcdWriteLoad sends perPeriod writes in each nodeStatusPeriodSeconds. Writes are concurrent and are never retried.
func sendEtcdWriteLoad(p *hardware.Process, client *raft.Client, perPeriod int) {
	random, due := p.Kernel().Rand("load"), 0
	write := func() {
		client.Start(&raft.PutRequest{Key: fmt.Append([]byte(etcdLoadKeyPrefix), random.IntN(etcdLoadKeyCount)), UnstoredValueBytes: etcdLoadValueSize},
			etcdLoadWriteTimeout, func(any, error) {})
	}
	var second func()
	second = func() {
		for due += perPeriod; due >= nodeStatusPeriodSeconds; due -= nodeStatusPeriodSeconds {
			p.Scope().After(random.Between(0, time.Second), "load", write)
		}
		p.Scope().After(time.Second, "load", second)
	}
	second()
}
