package controlplane

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// clientFixture is a test setup with a client on worker-1 and a stub server on cp-1.
type clientFixture struct {
	t          *testing.T
	kernel     *sim.Kernel
	datacenter *hardware.Datacenter
	server     *hardware.Process
	client     api.Client
	calls      int
}

func newClientFixture(t *testing.T, answer func(b *clientFixture, call *hardware.Call)) *clientFixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	b := &clientFixture{t: t, kernel: k, datacenter: hardware.New(k, hardware.NetworkConfig{Latency: 500 * time.Microsecond})}
	for _, name := range []string{"cp-1", "worker-1"} {
		b.datacenter.AddMachine(hardware.MachineSpec{Name: name}).PowerOn()
	}
	b.server = b.datacenter.Machine("cp-1").StartProcess("kube-apiserver", func(p *hardware.Process) {
		if answer == nil {
			return
		}
		_, err := p.Serve(6443, func(call *hardware.Call) {
			b.calls++
			answer(b, call)
		})
		require.NoError(t, err)
	})
	user := b.datacenter.Machine("worker-1").StartProcess("kubelet", func(*hardware.Process) {})
	b.client = NewClient(user, ClientConfig{Server: "https://cp-1:6443", User: "system:node:worker-1",
		UserAgent: "kubelet/v1.36.0"})
	b.advanceBy(10 * time.Millisecond)
	return b
}

func (f *clientFixture) advanceBy(d time.Duration) {
	f.t.Helper()
	require.NoError(f.t, f.kernel.RunUntil(f.kernel.Now().Add(d)))
}

type requestResult struct {
	done    bool
	err     error
	elapsed time.Duration
}

func (f *clientFixture) startRequest(r *api.Request) *requestResult {
	o, began := &requestResult{}, f.kernel.Now()
	f.client.Start(r, func(_ *api.Response, err error) { *o = requestResult{true, err, f.kernel.Now().Sub(began)} })
	return o
}

func newGetPodRequest() *api.Request {
	return &api.Request{Verb: api.Get, Resource: api.Pods, Namespace: "default", Name: "web-1"}
}

func TestClientSendsUserAndUserAgent(t *testing.T) {
	b := newClientFixture(t, func(b *clientFixture, call *hardware.Call) {
		r := call.Request.(*api.Request)
		assert.Equal(b.t, "system:node:worker-1", r.User)
		assert.Equal(b.t, "kubelet/v1.36.0", r.UserAgent)
		call.Reply(&api.Response{})
	})
	o := b.startRequest(newGetPodRequest())
	b.advanceBy(time.Second)
	require.True(t, o.done)
	require.NoError(t, o.err)
}

func TestConnectionRefusedErrorIncludesURL(t *testing.T) {
	b := newClientFixture(t, nil)
	o := b.startRequest(newGetPodRequest())
	b.advanceBy(time.Second)
	require.ErrorIs(t, o.err, hardware.ErrRefused)
	assert.Equal(t, `Get "https://cp-1:6443/api/v1/namespaces/default/pods/web-1": dial tcp `+b.datacenter.Machine("cp-1").IP()+
		`:6443: connect: connection refused`, o.err.Error())
}

func TestRequestFailsAtClientTimeout(t *testing.T) {
	b := newClientFixture(t, func(*clientFixture, *hardware.Call) {})
	r := newGetPodRequest()
	r.Timeout = 10 * time.Second
	o := b.startRequest(r)
	b.advanceBy(time.Minute)
	require.ErrorIs(t, o.err, sim.ErrTimeout)
	assert.Equal(t, 10*time.Second, o.elapsed)
}

func TestResponseWithRetryAfterIsRetriedTenTimes(t *testing.T) {
	b := newClientFixture(t, func(_ *clientFixture, call *hardware.Call) {
		call.Fail(apierrors.NewTooManyRequests("storage is (re)initializing", 2))
	})
	o := b.startRequest(&api.Request{Verb: api.Create, Resource: api.Pods, Namespace: "default", Object: &corev1.Pod{}})
	b.advanceBy(time.Minute)
	require.True(t, apierrors.IsTooManyRequests(o.err))
	assert.Equal(t, 11, b.calls)
	assert.InDelta(t, 20, o.elapsed.Seconds(), 0.1)
}

func TestRejectionWithoutRetryAfterIsNotRetried(t *testing.T) {
	b := newClientFixture(t, func(_ *clientFixture, call *hardware.Call) {
		call.Fail(apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0))
	})
	o := b.startRequest(newGetPodRequest())
	b.advanceBy(time.Second)
	require.Error(t, o.err)
	assert.Equal(t, 1, b.calls)
}

func TestOnlyReadsAreRetriedAfterBrokenConnection(t *testing.T) {
	b := newClientFixture(t, func(*clientFixture, *hardware.Call) {})
	read := b.startRequest(newGetPodRequest())
	write := b.startRequest(&api.Request{Verb: api.Update, Resource: api.Pods, Namespace: "default", Name: "web-1",
		Object: &corev1.Pod{}})
	b.advanceBy(time.Second)
	b.server.Signal(hardware.SIGKILL)
	b.advanceBy(500 * time.Millisecond)
	require.ErrorIs(t, write.err, hardware.ErrReset)
	assert.False(t, read.done)
	b.advanceBy(time.Second)
	require.ErrorIs(t, read.err, hardware.ErrRefused, "the second try finds nobody")
}

func TestWatchDeliversEventsWithTheirCauseAndEndsOnce(t *testing.T) {
	var stream *hardware.Call
	b := newClientFixture(t, func(_ *clientFixture, call *hardware.Call) { stream = call })
	var causes []sim.EventID
	ended := 0
	var err error
	b.client.Watch(&api.Request{Verb: api.Watch, Resource: api.Pods},
		func(api.WatchEvent) { causes = append(causes, b.kernel.Cause()) }, func(e error) { ended, err = ended+1, e })
	b.advanceBy(time.Second)
	id := b.kernel.Root().Emit(sim.Event{Reason: "Created"})
	stream.Send(&api.WatchEvent{Type: api.Added, Object: &corev1.Pod{}, Cause: id})
	b.advanceBy(time.Second)
	assert.Equal(t, []sim.EventID{id}, causes)
	stream.Reply(&api.Response{})
	b.advanceBy(time.Second)
	assert.Equal(t, 1, ended)
	assert.NoError(t, err)
}

func TestStatusErrorsAreReturnedUnwrapped(t *testing.T) {
	b := newClientFixture(t, func(_ *clientFixture, call *hardware.Call) {
		call.Fail(apierrors.NewNotFound(api.Pods.GroupResource(), "web-1"))
	})
	o := b.startRequest(newGetPodRequest())
	b.advanceBy(time.Second)
	var status *apierrors.StatusError
	require.True(t, errors.As(o.err, &status))
	assert.Equal(t, metav1.StatusReasonNotFound, status.ErrStatus.Reason)
	assert.Equal(t, `pods "web-1" not found`, o.err.Error())
}

func TestCompletedRequestsAreRecycled(t *testing.T) {
	answer := &api.Response{}
	b := newClientFixture(t, func(_ *clientFixture, call *hardware.Call) {
		call.Reply(answer)
		call.Recycle()
	})
	r := &api.Request{Verb: api.Get, Resource: api.Pods, Name: "web", Timeout: time.Second}
	done := func(*api.Response, error) {}
	allocations := testing.AllocsPerRun(100, func() {
		b.client.Start(r, done)
		b.advanceBy(10 * time.Millisecond)
	})
	require.Zero(t, allocations)
	asks := func(p *sim.Proc) { _, _ = b.client.Do(p, r) }
	allocations = testing.AllocsPerRun(100, func() {
		b.client.Scope().Go("asks", asks)
		b.advanceBy(10 * time.Millisecond)
	})
	require.LessOrEqual(t, allocations, 1.0, "the process is new each time")
}
