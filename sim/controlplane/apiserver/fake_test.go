package apiserver

import (
	"bytes"
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// fakeEtcd is an in-memory store that behaves like a healthy etcd, for tests that do not exercise etcd itself.
type fakeEtcd struct {
	kernel             *sim.Kernel
	revision           int64
	compactedRevision  int64
	keys               map[string]*raft.KeyValue
	history            []raft.Event
	watches            []*fakeWatch
	leases             int64
	unresponsive       bool  // if set, no request gets a response, as when quorum is lost
	txnError           error // if set, every transaction fails with it
	requests           int
	roundRobinAdvances []int // the arguments of all calls to AdvanceRoundRobin
}

type fakeWatch struct {
	client     *fakeEtcdClient
	request    *raft.WatchRequest
	onResponse func(*raft.WatchResponse)
	closed     bool
}

type fakeEtcdClient struct {
	etcd  *fakeEtcd
	scope *sim.Scope
}

const fakeLatency = 500 * time.Microsecond

func newFakeEtcd(k *sim.Kernel) *fakeEtcd {
	return &fakeEtcd{kernel: k, revision: 1, keys: map[string]*raft.KeyValue{}}
}

func (e *fakeEtcd) connect(s *Server) etcdClient { return &fakeEtcdClient{e, s.scope} }

// simulateLatency sleeps for the request latency, or until the timeout if the store is frozen.
func (c *fakeEtcdClient) simulateLatency(p *sim.Proc, within time.Duration) error {
	c.etcd.requests++
	if c.etcd.unresponsive {
		if within < 0 {
			within = 100 * 365 * 24 * time.Hour
		}
		p.Sleep(within)
		return raft.ErrDeadline
	}
	p.Sleep(fakeLatency)
	return nil
}

func (c *fakeEtcdClient) Range(p *sim.Proc, r *raft.RangeRequest, within time.Duration) (*raft.RangeResponse, error) {
	if err := c.simulateLatency(p, within); err != nil {
		return nil, err
	}
	return c.etcd.list(r), nil
}

func (e *fakeEtcd) list(r *raft.RangeRequest) *raft.RangeResponse {
	resp := &raft.RangeResponse{Header: raft.ResponseHeader{Revision: e.revision}}
	for _, key := range e.inRange(r.Key, r.RangeEnd) {
		resp.Kvs = append(resp.Kvs, e.keys[key])
	}
	resp.Count = int64(len(resp.Kvs))
	return resp
}

func (e *fakeEtcd) inRange(key, end []byte) []string {
	if len(end) == 0 {
		if e.keys[string(key)] == nil {
			return nil
		}
		return []string{string(key)}
	}
	var keys []string
	for k := range e.keys { // any order: the keys are sorted below
		if k >= string(key) && k < string(end) {
			keys = append(keys, k)
		}
	}
	sort.Strings(keys)
	return keys
}

func (c *fakeEtcdClient) Txn(p *sim.Proc, r *raft.TxnRequest, within time.Duration) (*raft.TxnResponse, error) {
	if err := c.simulateLatency(p, within); err != nil {
		return nil, err
	}
	e := c.etcd
	if e.txnError != nil {
		return nil, e.txnError
	}
	resp := &raft.TxnResponse{Succeeded: true}
	for _, cmp := range r.Compare {
		var is int64
		if kv := e.keys[string(cmp.Key)]; kv != nil {
			is = kv.ModRevision
			if cmp.Target == raft.CompareVersion {
				is = kv.Version
			}
		}
		resp.Succeeded = resp.Succeeded && is == cmp.Number
	}
	ops := r.Success
	if !resp.Succeeded {
		ops = r.Failure
	}
	for _, op := range ops {
		switch {
		case op.Put != nil:
			e.put(op.Put)
			resp.Responses = append(resp.Responses, raft.ResponseOp{Put: &raft.PutResponse{}})
		case op.DeleteRange != nil:
			e.remove(string(op.DeleteRange.Key))
			resp.Responses = append(resp.Responses, raft.ResponseOp{DeleteRange: &raft.DeleteRangeResponse{}})
		default:
			resp.Responses = append(resp.Responses, raft.ResponseOp{Range: e.list(op.Range)})
		}
	}
	resp.Header.Revision = e.revision
	return resp, nil
}

func (e *fakeEtcd) put(r *raft.PutRequest) {
	e.revision++
	kv := raft.KeyValue{Key: r.Key, ModRevision: e.revision, CreateRevision: e.revision, Version: 1,
		Lease: r.Lease}.WithValue(bytes.Clone(r.Value))
	old := e.keys[string(r.Key)]
	if old != nil {
		kv.CreateRevision, kv.Version = old.CreateRevision, old.Version+1
	}
	e.keys[string(r.Key)] = kv
	e.publish(raft.Event{Type: raft.EventPut, Kv: kv, PrevKv: old})
}

func (e *fakeEtcd) remove(key string) {
	old := e.keys[key]
	if old == nil {
		return
	}
	e.revision++
	delete(e.keys, key)
	e.publish(raft.Event{Type: raft.EventDelete, Kv: &raft.KeyValue{Key: []byte(key), ModRevision: e.revision}, PrevKv: old})
}

func (e *fakeEtcd) publish(ev raft.Event) {
	e.history = append(e.history, ev)
	for _, w := range e.watches {
		w.send(ev)
	}
}

func (w *fakeWatch) send(events ...raft.Event) {
	var mine []raft.Event
	for _, ev := range events {
		if bytes.Compare(ev.Kv.Key, w.request.Key) >= 0 && bytes.Compare(ev.Kv.Key, w.request.RangeEnd) < 0 &&
			ev.Kv.ModRevision >= w.request.StartRevision {
			mine = append(mine, ev)
		}
	}
	if len(mine) > 0 {
		w.respond(&raft.WatchResponse{Header: raft.ResponseHeader{Revision: w.client.etcd.revision}, Events: mine})
	}
}

func (w *fakeWatch) respond(resp *raft.WatchResponse) {
	w.client.scope.After(fakeLatency, "watch", func() {
		if !w.closed {
			w.onResponse(resp)
		}
	})
}

func (c *fakeEtcdClient) AdvanceRoundRobin(n int) {
	c.etcd.roundRobinAdvances = append(c.etcd.roundRobinAdvances, n)
}

func (c *fakeEtcdClient) WaitConnected(p *sim.Proc, within time.Duration) error {
	return c.simulateLatency(p, within)
}

func (c *fakeEtcdClient) LeaseGrant(p *sim.Proc, r *raft.LeaseGrantRequest,
	within time.Duration) (*raft.LeaseGrantResponse, error) {
	if err := c.simulateLatency(p, within); err != nil {
		return nil, err
	}
	c.etcd.leases++
	return &raft.LeaseGrantResponse{ID: c.etcd.leases, TTL: r.TTL}, nil
}

func (c *fakeEtcdClient) Compact(p *sim.Proc, r *raft.CompactionRequest,
	within time.Duration) (*raft.CompactionResponse, error) {
	if err := c.simulateLatency(p, within); err != nil {
		return nil, err
	}
	c.etcd.compactedRevision = r.Revision
	return &raft.CompactionResponse{}, nil
}

func (c *fakeEtcdClient) Watch(r *raft.WatchRequest, on func(*raft.WatchResponse)) (cancel func()) {
	w := &fakeWatch{client: c, request: r, onResponse: on}
	c.etcd.watches = append(c.etcd.watches, w)
	w.send(c.etcd.history...)
	return func() { w.closed = true }
}

func (c *fakeEtcdClient) RequestProgress() {
	for _, w := range c.etcd.watches {
		if w.client == c {
			w.respond(&raft.WatchResponse{Header: raft.ResponseHeader{Revision: c.etcd.revision}})
		}
	}
}

// failWatches cancels all watches with an error, as an etcd member without a leader does.
func (e *fakeEtcd) failWatches(compacted int64) {
	watches := slices.Clone(e.watches)
	e.watches = nil
	for _, w := range watches {
		w.respond(&raft.WatchResponse{Canceled: true, Err: raft.ErrNoLeader, CompactRevision: compacted})
	}
}

// serverFixture is a test setup with one API server on cp-1, a fake etcd and a client on worker-1.
type serverFixture struct {
	t             testing.TB
	kernel        *sim.Kernel
	datacenter    *hardware.Datacenter
	etcd          *fakeEtcd
	sharedState   *SharedState
	server        *hardware.Process
	clientProcess *hardware.Process
	client        api.Client
	release       *api.Release
}

func newFixture(t testing.TB, argv ...string) *serverFixture {
	return newFixtureForRelease(t, api.DefaultMinor, argv...)
}

func newFixtureForRelease(t testing.TB, minor int, argv ...string) *serverFixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	b := &serverFixture{t: t, kernel: k, datacenter: hardware.New(k, hardware.NetworkConfig{Latency: 500 * time.Microsecond}),
		etcd: newFakeEtcd(k), sharedState: NewSharedState(k), release: api.ReleaseOf(minor)}
	b.sharedState.newEtcdClient = b.etcd.connect
	for _, name := range []string{"cp-1", "worker-1"} {
		b.datacenter.AddMachine(hardware.MachineSpec{Name: name}).PowerOn()
	}
	b.start(argv...)
	b.clientProcess = b.datacenter.Machine("worker-1").StartProcess("kubectl", func(*hardware.Process) {})
	b.client = controlplane.NewClient(b.clientProcess, controlplane.ClientConfig{Server: "https://cp-1:6443",
		User: "kubernetes-admin", UserAgent: "kubectl/v1.36.0"})
	return b
}

// tokenFlags writes a key for service account tokens and returns the flags without which a server does not start.
func tokenFlags(m *hardware.Machine) []string {
	_ = m.Disk().WriteSync("/sa.key", hardware.FileBytes(hardware.PrivateKeyPEM("sa")))
	return []string{"--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=/sa.key",
		"--service-account-signing-key-file=/sa.key"}
}

// start starts an API server on cp-1.
func (f *serverFixture) start(argv ...string) {
	argv = append([]string{"--etcd-servers=https://127.0.0.1:2379", "--service-cluster-ip-range=10.96.0.0/12",
		"--authorization-mode=Node,RBAC"}, append(tokenFlags(f.datacenter.Machine("cp-1")), argv...)...)
	f.server = f.datacenter.Machine("cp-1").StartProcess("kube-apiserver", func(p *hardware.Process) {
		f.sharedState.startServer(p, f.release, argv)
	})
}

// waitReady runs the simulation until the server has started, and requires that it is ready.
func (f *serverFixture) waitReady() *serverFixture {
	f.advanceBy(6 * time.Second)
	require.True(f.t, f.server.ObservableState().(*ObservableState).Ready(), "the server is ready after six seconds")
	return f
}

// advanceBy advances the simulation by d.
func (f *serverFixture) advanceBy(d time.Duration) {
	f.t.Helper()
	require.NoError(f.t, f.kernel.RunUntil(f.kernel.Now().Add(d)))
}

// runInClientProcess runs body in the client's process and waits for it to finish.
func (f *serverFixture) runInClientProcess(body func(p *sim.Proc)) {
	f.t.Helper()
	done := false
	f.clientProcess.Go("test", func(p *sim.Proc) {
		body(p)
		done = true
	})
	for range 300 {
		f.advanceBy(time.Second)
		if done {
			return
		}
	}
	f.t.Fatal("the test's process does not end")
}

// request sends a request through the test client and waits for the response.
func (f *serverFixture) request(r *api.Request) (resp *api.Response, err error) {
	f.t.Helper()
	f.runInClientProcess(func(p *sim.Proc) { resp, err = f.client.Do(p, r) })
	return resp, err
}

// rawRequest sends a request without client-go's retries.
func (f *serverFixture) rawRequest(r *api.Request) (resp *api.Response, err error) {
	f.t.Helper()
	r.User = "kubernetes-admin"
	f.runInClientProcess(func(p *sim.Proc) {
		var answer any
		answer, err = hardware.NewTransport(f.clientProcess, hardware.TransportConfig{}).Do(p, "cp-1:6443", r, 100*time.Second)
		resp, _ = answer.(*api.Response)
	})
	return resp, err
}

func (f *serverFixture) create(obj api.Object) (*api.Response, error) {
	f.t.Helper()
	return f.request(&api.Request{Verb: api.Create, Resource: api.ResourceOf(obj), Namespace: obj.GetNamespace(),
		Object: obj})
}

func (f *serverFixture) update(obj api.Object) (*api.Response, error) {
	f.t.Helper()
	return f.request(&api.Request{Verb: api.Update, Resource: api.ResourceOf(obj), Namespace: obj.GetNamespace(),
		Name: obj.GetName(), Object: obj})
}

func (f *serverFixture) get(r *api.Resource, name string) (*api.Response, error) {
	f.t.Helper()
	return f.request(&api.Request{Verb: api.Get, Resource: r, Namespace: "default", Name: name})
}

func (f *serverFixture) bindPod(pod, node string) error {
	f.t.Helper()
	_, err := f.request(&api.Request{Verb: api.Create, Resource: api.Pods, Subresource: "binding", Namespace: "default",
		Name: pod, Object: &corev1.Binding{Name: pod, Namespace: "default",
			Target: corev1.ObjectReference{Kind: "Node", Name: node}}})
	return err
}

// watch opens a watch and records its events.
func (f *serverFixture) watch(r *api.Request) *watchRecorder {
	r.Verb = api.Watch
	c := &watchRecorder{}
	c.cancel = f.client.Watch(r, func(ev api.WatchEvent) { c.events = append(c.events, ev) },
		func(err error) {
			c.ended = true
			c.err = err
			c.endedAt = f.kernel.Now()
		})
	return c
}

type watchRecorder struct {
	events  []api.WatchEvent
	ended   bool
	endedAt sim.Time
	err     error
	cancel  api.CancelWatchFunc
}

// formatEvents formats the recorded events, as in "ADDED web-1".
func (r *watchRecorder) formatEvents() []string {
	var all []string
	for _, ev := range r.events {
		name := ""
		if ev.Object != nil {
			name = " " + ev.Object.GetName()
		}
		all = append(all, string(ev.Type)+name)
	}
	return all
}
