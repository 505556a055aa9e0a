package apiserver

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// haFixture is a test setup with several machines that each run an etcd member and an API server, and a client on
// another machine.
type haFixture struct {
	*serverFixture
	members      map[string]*hardware.Process
	servers      map[string]*hardware.Process
	exitStatuses map[string]hardware.ExitStatus
	exitTimes    map[string]sim.Time
}

func newHAFixture(t testing.TB, n int) *haFixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	config := hardware.NetworkConfig{Latency: 500 * time.Microsecond, Jitter: 200 * time.Microsecond}
	pl := &haFixture{serverFixture: &serverFixture{t: t, kernel: k, datacenter: hardware.New(k, config), release: api.ReleaseOf(api.DefaultMinor)},
		members: map[string]*hardware.Process{}, servers: map[string]*hardware.Process{},
		exitStatuses: map[string]hardware.ExitStatus{}, exitTimes: map[string]sim.Time{}}
	pl.sharedState = NewSharedState(k)
	for i := range n {
		pl.datacenter.AddMachine(hardware.MachineSpec{Name: fmt.Sprintf("cp-%d", i+1), FsyncLatency: time.Millisecond}).PowerOn()
	}
	pl.datacenter.AddMachine(hardware.MachineSpec{Name: "admin"}).PowerOn()
	pl.clientProcess = pl.datacenter.Machine("admin").StartProcess("kubectl", func(*hardware.Process) {})
	for i := range n {
		pl.startEtcd(i + 1)
	}
	pl.advanceBy(3 * time.Second)
	return pl
}

func (pl *haFixture) machineNames() []string {
	var names []string
	for i := range len(pl.datacenter.Machines()) - 1 {
		names = append(names, fmt.Sprintf("cp-%d", i+1))
	}
	return names
}

func (pl *haFixture) startEtcd(i int) {
	name := fmt.Sprintf("cp-%d", i)
	var cluster []string
	for _, other := range pl.machineNames() {
		cluster = append(cluster, other+"=https://"+other+":2380")
	}
	argv := []string{"--name=" + name, "--initial-advertise-peer-urls=https://" + name + ":2380",
		"--listen-peer-urls=https://" + name + ":2380", "--advertise-client-urls=https://" + name + ":2379",
		"--listen-client-urls=http://127.0.0.1:2379,https://" + name + ":2379", "--data-dir=/var/lib/etcd", "--auto-tls",
		"--peer-auto-tls",
		"--initial-cluster=" + strings.Join(cluster, ",")}
	pl.members[name] = pl.datacenter.Machine(name).StartProcess("etcd", func(p *hardware.Process) { raft.Main(p, argv) })
}

func (pl *haFixture) startServer(i int, argv ...string) *hardware.Process {
	name := fmt.Sprintf("cp-%d", i)
	argv = append([]string{"--etcd-servers=http://127.0.0.1:2379", "--service-cluster-ip-range=10.96.0.0/12"}, argv...)
	argv = append(tokenFlags(pl.datacenter.Machine(name)), argv...)
	p := pl.datacenter.Machine(name).StartProcess("kube-apiserver", func(p *hardware.Process) {
		pl.sharedState.Main(p, argv, pl.release.Version())
	})
	p.Wait(pl.kernel.Root(), func(s hardware.ExitStatus) { pl.exitStatuses[name], pl.exitTimes[name] = s, pl.kernel.Now() })
	pl.servers[name] = p
	return p
}

func (pl *haFixture) clientOf(name string) api.Client {
	return controlplane.NewClient(pl.clientProcess, controlplane.ClientConfig{Server: "https://" + name + ":6443",
		User: "kubernetes-admin", UserAgent: "kubectl/v1.36.0"})
}

// leader returns the machine of the etcd leader, or "".
func (pl *haFixture) leader() string {
	for _, name := range pl.machineNames() {
		if s, ok := pl.members[name].ObservableState().(*raft.Server); ok && s.Role() == "leader" {
			return name
		}
	}
	return ""
}

// loseQuorum kills all etcd members except the leader and returns the leader's machine.
func (pl *haFixture) loseQuorum() string {
	survivor := pl.leader()
	require.NotEmpty(pl.t, survivor)
	for _, name := range pl.machineNames() {
		if name != survivor {
			pl.members[name].Signal(hardware.SIGKILL)
		}
	}
	return survivor
}

// timedResponse is the outcome and duration of an asynchronous request.
type timedResponse struct {
	took time.Duration
	err  error
	done bool
	resp *api.Response
}

func (pl *haFixture) send(c api.Client, r *api.Request) *timedResponse {
	began, result := pl.kernel.Now(), &timedResponse{}
	c.Start(r, func(resp *api.Response, err error) {
		result.took = pl.kernel.Now().Sub(began)
		result.err = err
		result.done = true
		result.resp = resp
	})
	return result
}

func TestThreeServersShareOneStore(t *testing.T) {
	pl := newHAFixture(t, 3)
	for i := range 3 {
		pl.startServer(i + 1)
	}
	pl.advanceBy(8 * time.Second)
	for _, name := range pl.machineNames() {
		require.True(t, pl.servers[name].ObservableState().(*ObservableState).Ready(), name)
	}
	one, two := pl.clientOf("cp-1"), pl.clientOf("cp-2")
	w := &watchRecorder{}
	two.Watch(&api.Request{Verb: api.Watch, Resource: api.ConfigMaps, Namespace: "default", ResourceVersion: "0"},
		func(ev api.WatchEvent) { w.events = append(w.events, ev) }, func(error) {})
	pl.advanceBy(time.Second)
	pl.client = one
	resp, err := pl.create(newConfigMap("cm"))
	require.NoError(t, err)
	require.Len(t, w.events, 1)
	assert.Equal(t, pl.kernel.Trace().EventOfRevision(api.EtcdRevisionOf(resp.Object)), w.events[0].Cause)
	assert.NotZero(t, w.events[0].Cause)
	ep := pl.send(two, &api.Request{Verb: api.Get, Resource: api.Endpoints, Namespace: "default", Name: "kubernetes"})
	pl.advanceBy(12 * time.Second)
	require.NoError(t, ep.err)
	ep = pl.send(two, &api.Request{Verb: api.Get, Resource: api.Endpoints, Namespace: "default", Name: "kubernetes"})
	pl.advanceBy(time.Second)
	assert.Len(t, endpointIPs(ep.resp.Object.(*corev1.Endpoints)), 3)
}

// The expected timings come from recording 08, which shows how each kind of request fails when two of three etcd
// members are killed.
func TestQuorumLossTimings(t *testing.T) {
	pl := newHAFixture(t, 3)
	for i := range 3 {
		pl.startServer(i + 1)
	}
	pl.advanceBy(10 * time.Second)
	survivor := pl.leader()
	c := pl.clientOf(survivor)
	warm := pl.send(c, &api.Request{Verb: api.List, Resource: api.Pods, ResourceVersion: "0"})
	w := &watchRecorder{}
	c.Watch(&api.Request{Verb: api.Watch, Resource: api.Pods, ResourceVersion: "0"},
		func(ev api.WatchEvent) { w.events = append(w.events, ev) },
		func(err error) {
			w.ended = true
			w.err = err
			w.endedAt = pl.kernel.Now()
		})
	pl.advanceBy(time.Second)
	require.NoError(t, warm.err)
	t0 := pl.kernel.Now()
	pl.loseQuorum()
	pl.advanceBy(300 * time.Millisecond)
	early := pl.send(c, &api.Request{Verb: api.Create, Resource: api.ConfigMaps, Namespace: "default",
		Object: newConfigMap("a")})
	get := pl.send(c, &api.Request{Verb: api.Get, Resource: api.Pods, Namespace: "default", Name: "bare"})
	list := pl.send(c, &api.Request{Verb: api.List, Resource: api.Pods, Namespace: "default"})
	livez := pl.send(c, &api.Request{Verb: api.Get, Path: "/livez"})
	pl.advanceBy(15*time.Second - 300*time.Millisecond)
	late := pl.send(c, &api.Request{Verb: api.Create, Resource: api.ConfigMaps, Namespace: "default",
		Object: newConfigMap("b")})
	cached := pl.send(c, &api.Request{Verb: api.List, Resource: api.Pods, ResourceVersion: "0"})
	streamed := pl.send(c, &api.Request{Verb: api.List, Resource: api.Pods, SendInitialEvents: true, TimeoutSeconds: 300})
	pl.advanceBy(17 * time.Second)
	still := pl.send(c, &api.Request{Verb: api.List, Resource: api.Pods, ResourceVersion: "0"})
	pl.advanceBy(3500 * time.Millisecond)
	gone := pl.sendRaw(survivor, &api.Request{Verb: api.List, Resource: api.Pods, ResourceVersion: "0"})
	pl.advanceBy(60 * time.Second)

	assert.EqualError(t, early.err, "etcdserver: request timed out")
	assert.InDelta(t, 7.2, early.took.Seconds(), 0.5)
	const inTime = "the server was unable to return a response in the time allotted, but may still be processing the " +
		"request"
	assert.EqualError(t, get.err, inTime+" (get pods bare)")
	assert.InDelta(t, 60, get.took.Seconds(), 0.5)
	assert.EqualError(t, list.err, inTime+" (get pods)")
	assert.InDelta(t, 60, list.took.Seconds(), 0.5)
	require.NoError(t, livez.err)
	assert.Equal(t, 500, livez.resp.Status)
	assert.InDelta(t, 2, livez.took.Seconds(), 0.2)
	assert.EqualError(t, late.err,
		"Timeout: request did not complete within requested timeout - context deadline exceeded")
	assert.InDelta(t, 34, late.took.Seconds(), 0.5)
	require.NoError(t, cached.err)
	assert.Less(t, cached.took, time.Second)
	assert.False(t, streamed.done, "an informer that starts now wants the newest state, and waits for it")
	require.NoError(t, still.err, "32 s after the loss the cache still answers")
	assert.Less(t, still.took, time.Second)
	assert.True(t, apierrors.IsTooManyRequests(gone.err), "%v", gone.err)
	require.True(t, w.ended)
	require.NoError(t, w.err)
	assert.InDelta(t, 34.9, w.endedAt.Sub(t0).Seconds(), 1)
}

// sendRaw sends a request to the named server without client-go's retries.
func (pl *haFixture) sendRaw(name string, r *api.Request) *timedResponse {
	r.User = "kubernetes-admin"
	began, result := pl.kernel.Now(), &timedResponse{}
	hardware.NewTransport(pl.clientProcess, hardware.TransportConfig{}).Start(name+":6443", r, 0, func(answer any, err error) {
		result.took = pl.kernel.Now().Sub(began)
		result.err = err
		result.done = true
		result.resp, _ = answer.(*api.Response)
	})
	return result
}

// The expected timings come from recording 16.
func TestServerWithoutAnyMemberExitsAfterTwentySeconds(t *testing.T) {
	pl := newHAFixture(t, 3)
	for _, name := range pl.machineNames() {
		pl.members[name].Signal(hardware.SIGKILL)
	}
	pl.advanceBy(time.Second)
	began := pl.kernel.Now()
	pl.startServer(1)
	pl.advanceBy(time.Second)
	waiting := pl.send(pl.clientOf("cp-1"), &api.Request{Verb: api.Get, Resource: api.Pods, Namespace: "default",
		Name: "x"})
	pl.advanceBy(30 * time.Second)
	require.ErrorContains(t, waiting.err, "net/http: TLS handshake timeout", "the port is open, nobody shakes hands")
	assert.InDelta(t, 10, waiting.took.Seconds(), 0.1)
	assert.Equal(t, hardware.ExitStatus{Code: 1, Reason: "error creating storage factory: context deadline exceeded"}, pl.exitStatuses["cp-1"])
	assert.InDelta(t, 20.5, pl.exitTimes["cp-1"].Sub(began).Seconds(), 0.7)
}

func TestServerThatStartsWithoutQuorumExitsAfterAMinute(t *testing.T) {
	pl := newHAFixture(t, 3)
	survivor := pl.loseQuorum()
	pl.advanceBy(5 * time.Second)
	began := pl.kernel.Now()
	var number int
	_, err := fmt.Sscanf(survivor, "cp-%d", &number)
	require.NoError(t, err)
	pl.startServer(number, "--authorization-mode=Node,RBAC")
	pl.advanceBy(8 * time.Second)
	superAdmin := controlplane.NewClient(pl.clientProcess, controlplane.ClientConfig{Server: "https://" + survivor + ":6443",
		User: "kubernetes-super-admin"})
	livez := pl.send(superAdmin, &api.Request{Verb: api.Get, Path: "/livez"})
	pl.advanceBy(62 * time.Second)
	require.True(t, livez.done)
	assert.Equal(t, 500, livez.resp.Status)
	var failing []string
	for line := range strings.Lines(livez.resp.Body) {
		if check, failed := strings.CutPrefix(strings.Fields(line)[0], "[-]"); failed {
			failing = append(failing, strings.TrimPrefix(check, postStartHookPrefix))
		}
	}
	assert.Equal(t, []string{"etcd", "start-apiextensions-controllers", "crd-informer-synced", "start-service-ip-repair-controllers",
		"rbac/bootstrap-roles", "scheduling/bootstrap-system-priority-classes", "priority-and-fairness-config-producer",
		"bootstrap-controller", "start-kubernetes-service-cidr-controller", "apiservice-registration-controller",
		"apiservice-discovery-controller", "autoregister-completion"}, failing, "as recorded from v1.34.3")
	assert.Equal(t, hardware.ExitStatus{Code: 255, Reason: ipRepairFailedMessage}, pl.exitStatuses[survivor])
	assert.InDelta(t, 62.5, pl.exitTimes[survivor].Sub(began).Seconds(), 2.5)
}

// A stacked API server whose local etcd member is down keeps serving from its caches, while all other requests hang (HA
// recording 02a).
func TestServerWithDeadLocalEtcdServesOnlyFromCache(t *testing.T) {
	pl := newHAFixture(t, 3)
	for i := range 3 {
		pl.startServer(i + 1)
	}
	pl.advanceBy(10 * time.Second)
	c := pl.clientOf("cp-2")
	w := &watchRecorder{}
	c.Watch(&api.Request{Verb: api.Watch, Resource: api.Pods, ResourceVersion: "0"}, func(api.WatchEvent) {},
		func(err error) { w.ended = true })
	pl.advanceBy(time.Second)
	pl.members["cp-2"].Signal(hardware.SIGKILL)
	pl.advanceBy(time.Second)
	get := pl.send(c, &api.Request{Verb: api.Get, Resource: api.Pods, Namespace: "default", Name: "bare"})
	write := pl.send(c, &api.Request{Verb: api.Create, Resource: api.ConfigMaps, Namespace: "default",
		Object: newConfigMap("cm"), Timeout: 10 * time.Second})
	livez := pl.send(c, &api.Request{Verb: api.Get, Path: "/livez"})
	pl.advanceBy(70 * time.Second)
	assert.Equal(t, 500, livez.resp.Status)
	assert.InDelta(t, 2, livez.took.Seconds(), 0.5)
	assert.InDelta(t, 10, write.took.Seconds(), 0.1, "%v", write.err)
	assert.InDelta(t, 60, get.took.Seconds(), 0.5, "%v", get.err)
	cached := pl.send(c, &api.Request{Verb: api.List, Resource: api.Pods, ResourceVersion: "0"})
	pl.advanceBy(time.Second)
	require.NoError(t, cached.err)
	assert.False(t, w.ended, "open watches stay open and silent")
}

func endpointIPs(e *corev1.Endpoints) []string {
	var ips []string
	for _, subset := range e.Subsets {
		for _, a := range subset.Addresses {
			ips = append(ips, a.IP)
		}
	}
	return ips
}
