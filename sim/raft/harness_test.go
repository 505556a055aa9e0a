package raft

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
	"ksim/sim"
	"ksim/sim/hardware"
)

// testCluster is a set of etcd members, each on its own machine, and one machine for clients.
type testCluster struct {
	t             testing.TB
	kernel        *sim.Kernel
	datacenter    *hardware.Datacenter
	machines      []*hardware.Machine
	members       []*hardware.Process
	clientProcess *hardware.Process
	extraFlags    []string // additional etcd flags for every member
	clients       []*Client
}

func newTestCluster(t testing.TB, seed uint64, n int, extra ...string) *testCluster {
	k := sim.New(seed)
	k.DisableMechanism(thorough.MechanismToDisable())
	t.Cleanup(k.Close)
	g := &testCluster{t: t, kernel: k, extraFlags: extra}
	g.datacenter = hardware.New(k, hardware.NetworkConfig{Latency: 500 * time.Microsecond})
	for i := range n {
		g.addMachine(fmt.Sprintf("m%d", i+1))
	}
	operator := g.datacenter.AddMachine(hardware.MachineSpec{Name: "operator"})
	operator.PowerOn()
	g.clientProcess = operator.StartProcess("etcdctl", func(*hardware.Process) {})
	g.run(time.Second)
	for i := range n {
		g.start(i, "new", g.names()...)
	}
	return g
}

func (tc *testCluster) addMachine(name string) {
	m := tc.datacenter.AddMachine(hardware.MachineSpec{Name: name, FsyncLatency: 2 * time.Millisecond})
	m.PowerOn()
	tc.machines = append(tc.machines, m)
	tc.members = append(tc.members, nil)
}

func (tc *testCluster) names() (names []string) {
	for _, m := range tc.machines {
		names = append(names, m.Name)
	}
	return names
}

func (tc *testCluster) start(i int, state string, names ...string) {
	name := tc.machines[i].Name
	var cluster []string
	for _, n := range names {
		cluster = append(cluster, n+"=https://"+n+":2380")
	}
	argv := append([]string{"--name=" + name, "--data-dir=/var/lib/etcd", "--listen-peer-urls=https://0.0.0.0:2380",
		"--auto-tls", "--peer-auto-tls",
		"--listen-client-urls=https://0.0.0.0:2379", "--listen-metrics-urls=http://127.0.0.1:2381",
		"--advertise-client-urls=https://" + name + ":2379", "--initial-advertise-peer-urls=https://" + name + ":2380",
		"--initial-cluster=" + strings.Join(cluster, ","), "--initial-cluster-state=" + state}, tc.extraFlags...)
	tc.members[i] = tc.machines[i].StartProcess("etcd", func(p *hardware.Process) { Main(p, argv) })
}

func (tc *testCluster) restart(i int) { tc.start(i, "new", tc.names()...) }

func (tc *testCluster) run(d time.Duration) {
	tc.t.Helper()
	require.NoError(tc.t, tc.kernel.RunUntil(tc.kernel.Now().Add(d)))
}

func (tc *testCluster) server(i int) *Server {
	if tc.members[i] == nil {
		return nil
	}
	s, _ := tc.members[i].ObservableState().(*Server)
	return s
}

func (tc *testCluster) leader() int {
	for i := range tc.members {
		if s := tc.server(i); s != nil && s.Role() == "leader" {
			return i
		}
	}
	return -1
}

func (tc *testCluster) client(names ...string) *Client {
	var endpoints []string
	for _, n := range names {
		endpoints = append(endpoints, n+":2379")
	}
	c := NewClient(tc.clientProcess, ClientConfig{Endpoints: endpoints, KeepAliveTime: 30 * time.Second,
		KeepAliveTimeout: 10 * time.Second})
	tc.clients = append(tc.clients, c)
	return c
}

// doRequest sends one request and runs the simulation until it completes.
func (tc *testCluster) doRequest(c *Client, request any, timeout time.Duration) (any, error) {
	tc.t.Helper()
	done := false
	var response any
	var err error
	c.Start(request, timeout, func(r any, e error) {
		response = r
		err = e
		done = true
	})
	for !done {
		_, stepErr := tc.kernel.Step()
		require.NoError(tc.t, stepErr)
	}
	return response, err
}

func (tc *testCluster) put(c *Client, key, value string) error {
	_, err := tc.doRequest(c, &PutRequest{Key: []byte(key), Value: []byte(value)}, 5*time.Second)
	return err
}

func (tc *testCluster) get(c *Client, key string) (string, error) {
	r, err := tc.doRequest(c, &RangeRequest{Key: []byte(key)}, 5*time.Second)
	if err != nil {
		return "", err
	}
	if kvs := r.(*RangeResponse).Kvs; len(kvs) > 0 {
		return string(kvs[0].Value), nil
	}
	return "", nil
}
