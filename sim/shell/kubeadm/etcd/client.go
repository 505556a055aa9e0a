package etcd

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models kubeadm's client of etcd (cmd/kubeadm/app/util/etcd/etcd.go, v1.13 to v1.36): each release's retry behavior,
// and learners. Leaves out: external etcd, and the warnings that the client library logs.

// timeouts returns the dial timeout and the request timeout for a request (etcdTimeout).
func (c *Client) timeouts(request any) (dial, call time.Duration) {
	_, status := request.(*raft.StatusRequest)
	switch {
	case c.kubeadmRelease.Kubeadm.EtcdRetries != api.NoEtcdRetries:
		return 2 * time.Second, 2 * time.Second
	case status:
		return 5 * time.Second, 5 * time.Second
	}
	return 20 * time.Second, 10 * time.Second
}

// Client sends requests to the members of an etcd cluster, using a new connection for each request.
type Client struct {
	Endpoints []string // the client URLs of the members to contact

	process        *hardware.Process
	proc           *sim.Proc
	kubeadmRelease *api.Release // kubeadm's release
	credentials    *raft.Credentials
}

// New returns a client that authenticates with the machine's etcd health check certificate. It returns an error if the
// certificate files are missing or invalid.
func New(p *hardware.Process, proc *sim.Proc, release *api.Release, endpoints []string) (*Client, error) {
	const dir = "/etc/kubernetes/pki/etcd/"
	files := raft.TLSFiles{KeyPair: hardware.KeyPairFiles{CertFile: dir + "healthcheck-client.crt", KeyFile: dir + "healthcheck-client.key"},
		CA: hardware.CAFile{Path: dir + "ca.crt"}}
	if err := files.Load(p); err != nil {
		return nil, fmt.Errorf("error creating etcd client for %v endpoints: %w", endpoints, err)
	}
	return &Client{Endpoints: endpoints, process: p, proc: proc, kubeadmRelease: release, credentials: files.Credentials()}, nil
}

// retry calls attempt until it succeeds or this release's retry limit is reached. It returns the last error.
func (c *Client) retry(attempt func() error) error {
	policy := c.kubeadmRelease.Kubeadm.EtcdRetries
	began := c.proc.Now()
	wait, steps := 100*time.Millisecond, 18 // kubeadm's etcdBackoff, about 200s in total
	for n := 1; ; n++ {
		err := attempt()
		switch {
		case err == nil:
			return nil
		case policy == api.NoEtcdRetries, policy == api.EtcdRetriesWithBackoff && n == steps:
			return err
		case policy == api.EtcdRetriesAtFixedInterval:
			// kubeadm's Timeouts.EtcdAPICall and EtcdAPICallRetryInterval
			const within, every = 2 * time.Minute, 500 * time.Millisecond
			if c.proc.Now().Sub(began) >= within {
				return err
			}
			c.proc.Sleep(every)
		default:
			c.proc.Sleep(wait + time.Duration(c.process.Scope().Rand("kubeadm etcd").Int64N(int64(wait)/10)))
			wait = wait * 3 / 2
		}
	}
}

// send sends one request to the given endpoints over a new connection.
func (c *Client) send(endpoints []string, request any) (any, error) {
	dial, within := c.timeouts(request)
	client := raft.NewClient(c.process, raft.ClientConfig{Endpoints: endpoints, Credentials: c.credentials})
	defer client.Close()
	if err := client.WaitConnected(c.proc, dial); err != nil {
		return nil, err
	}
	return client.Do(c.proc, request, within)
}

// SyncEndpoints replaces Endpoints with the client URLs of all members, except learners and members that have never started.
func (c *Client) SyncEndpoints() error {
	members, err := c.Members()
	if err != nil {
		return fmt.Errorf("error syncing endpoints with etcd: %w", err)
	}
	c.Endpoints = nil
	for _, m := range members {
		if m.Name != "" && !m.IsLearner {
			c.Endpoints = append(c.Endpoints, m.ClientURLs...)
		}
	}
	return nil
}

// memberListRequest returns a member list request. It is linearizable in the releases that use the etcd v3.5 client.
func (c *Client) memberListRequest() *raft.MemberListRequest {
	return &raft.MemberListRequest{Linearizable: c.kubeadmRelease.Kubeadm.LinearizableMemberList}
}

// Members returns the members of the cluster.
func (c *Client) Members() (members []raft.Member, err error) {
	err = c.retry(func() error {
		answer, err := c.send(c.Endpoints, c.memberListRequest())
		if err == nil {
			members = answer.(*raft.MemberListResponse).Members
		}
		return err
	})
	return members, err
}

// CheckHealth requests the status of each member. It returns an error if any member does not respond, even one whose
// machine is permanently gone.
func (c *Client) CheckHealth() error {
	for _, endpoint := range c.Endpoints {
		if err := c.retry(func() error {
			_, err := c.send([]string{endpoint}, &raft.StatusRequest{})
			if err == sim.ErrTimeout {
				err = fmt.Errorf("failed to dial endpoint %s with maintenance client: %w", endpoint, err)
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// WaitAvailable runs CheckHealth up to the given number of times, until it succeeds.
func (c *Client) WaitAvailable(times int, every time.Duration) error {
	for n := range times {
		if n > 0 {
			c.proc.Sleep(every)
		}
		if c.CheckHealth() == nil {
			return nil
		}
	}
	return fmt.Errorf("timeout waiting for etcd cluster to be available")
}

// AddMember adds a member with the given peer URL, optionally as a learner. It returns all members, with the new one's name
// filled in. It is not an error if the member already exists.
func (c *Client) AddMember(name, peerURL string, learner bool) (members []raft.Member, err error) {
	err = c.retry(func() error {
		answer, err := c.send(c.Endpoints, &raft.MemberAddRequest{PeerURLs: []string{peerURL}, IsLearner: learner})
		if err == raft.ErrPeerURLExist {
			answer, err = c.send(c.Endpoints, c.memberListRequest())
		}
		switch r := answer.(type) {
		case *raft.MemberAddResponse:
			members = r.Members
		case *raft.MemberListResponse:
			members = r.Members
		}
		return err
	})
	for i := range members {
		switch m := &members[i]; {
		case m.PeerURLs[0] == peerURL:
			m.Name = name
		case m.Name == "": // another member is joining concurrently
			m.Name = strconv.FormatUint(m.ID, 16)
		}
	}
	return members, err
}

// PromoteLearner promotes a learner to a voting member, retrying until etcd allows it.
func (c *Client) PromoteLearner(peerURL string) error {
	members, err := c.Members()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(members, func(m raft.Member) bool { return m.PeerURLs[0] == peerURL })
	if i < 0 {
		return fmt.Errorf("no member id found for peer URL")
	}
	if !members[i].IsLearner {
		return nil
	}
	id := members[i].ID
	if c.kubeadmRelease.Kubeadm.AwaitsLearnerStart {
		if err := c.retry(func() error { return c.checkMemberStarted(id) }); err != nil {
			return err
		}
	}
	return c.retry(func() error {
		_, err := c.send(c.Endpoints, &raft.MemberPromoteRequest{ID: id})
		return err
	})
}

func (c *Client) checkMemberStarted(id uint64) error {
	answer, err := c.send(c.Endpoints, c.memberListRequest())
	if err != nil {
		return err
	}
	for _, m := range answer.(*raft.MemberListResponse).Members {
		if m.ID == id && m.Name != "" {
			return nil
		}
	}
	return fmt.Errorf("the etcd member %x is not started", id)
}

// RemoveMember removes a member from the cluster. It is not an error if the member is already gone.
func (c *Client) RemoveMember(id uint64) error {
	return c.retry(func() error {
		_, err := c.send(c.Endpoints, &raft.MemberRemoveRequest{ID: id})
		if err == raft.ErrMemberNotFound {
			return nil
		}
		return err
	})
}
