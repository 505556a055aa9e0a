package cluster

import (
	"fmt"
	"time"

	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models the writes that a larger and busier cluster sends to etcd: each node renews its Lease every 10 s and posts its
// status every 5 minutes, and applications write as often as the spec says. Each write comes at a random moment of its
// second. Leaves out: their way through the API servers, the objects themselves, the reads and watches that go with
// them, and the time that processors need.

const (
	loadPrefix   = "/ksim/load/"
	loadKeys     = 1000 // chosen, as is the size: about that of a Lease
	loadBytes    = 512
	loadTimeout  = 10 * time.Second    // chosen: a kubelet gives up the renewal of its Lease after that
	statusPeriod = 300                 // seconds: the kubelet's nodeStatusReportFrequency
	perNode      = statusPeriod/10 + 1 // writes in such a period
)

// installLoad has the administrator's machine, which does not fail, send the load to all members in turn.
func (c *Cluster) installLoad(h *host) {
	load := c.spec.Load
	perPeriod := load.Writes*statusPeriod + max(load.Nodes-c.spec.Nodes(), 0)*perNode
	if perPeriod == 0 {
		return
	}
	config := raft.ClientConfig{KeepAliveTime: 30 * time.Second, KeepAliveTimeout: 10 * time.Second} // an API server's
	for _, member := range c.hosts {
		if member.Member {
			config.Endpoints = append(config.Endpoints, member.Name+":2379")
		}
	}
	h.machine.OnBoot(func() {
		h.machine.Start("load", func(p *hardware.Process) { sendLoad(p, raft.NewClient(p, config), perPeriod) })
	})
}

// sendLoad sends that many writes in each statusPeriod. No write waits for another one, and none is repeated.
func sendLoad(p *hardware.Process, client *raft.Client, perPeriod int) {
	random, due := p.Kernel().Rand("load"), 0
	write := func() {
		client.Start(&raft.PutRequest{Key: fmt.Append([]byte(loadPrefix), random.IntN(loadKeys)), Unstored: loadBytes},
			loadTimeout, func(any, error) {})
	}
	var second func()
	second = func() {
		for due += perPeriod; due >= statusPeriod; due -= statusPeriod {
			p.Scope().After(random.Between(0, time.Second), "load", write)
		}
		p.Scope().After(time.Second, "load", second)
	}
	second()
}
