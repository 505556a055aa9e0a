package controlplane

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/internal/fakeapi"
	"ksim/sim/hardware"
)

// informerFixture is a test setup with a kernel, a fake API server and a client.
type informerFixture struct {
	t      *testing.T
	kernel *sim.Kernel
	server *fakeapi.Server
	client api.Client
}

func newInformerFixture(t *testing.T) *informerFixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	server := fakeapi.New(k)
	return &informerFixture{t, k, server, server.Client(k.Root().Child("component"))}
}

func (f *informerFixture) advanceTo(d time.Duration) {
	require.NoError(f.t, f.kernel.RunUntil(sim.Time(d)))
}

func newPod(name, node string) *corev1.Pod {
	return &corev1.Pod{Namespace: "default", Name: name,
		Spec: corev1.PodSpec{NodeName: node}}
}

// podInformer starts a pod informer and returns it with a log of its handler calls.
func podInformer(b *informerFixture, config InformerConfig) (*Informer[*corev1.Pod], *[]string) {
	config.Resource = api.Pods
	var calls []string
	inf := NewInformer[*corev1.Pod](b.client, config)
	inf.AddHandler(InformerHandler[*corev1.Pod]{
		OnAdd:    func(pod *corev1.Pod) { calls = append(calls, "add "+pod.Name) },
		OnUpdate: func(_, pod *corev1.Pod) { calls = append(calls, "update "+pod.Name) },
		OnDelete: func(pod *corev1.Pod, final bool) { calls = append(calls, fmt.Sprint("delete ", pod.Name, " ", final)) },
	})
	inf.Start()
	return inf, &calls
}

func TestInformerReportsEachChangeWithWriteAsCause(t *testing.T) {
	b := newInformerFixture(t)
	b.server.Put(newPod("a", ""))
	inf, calls := podInformer(b, InformerConfig{})
	var causes []sim.EventID
	inf.AddHandler(InformerHandler[*corev1.Pod]{OnUpdate: func(_, _ *corev1.Pod) { causes = append(causes, b.kernel.Cause()) }})
	b.advanceTo(time.Second)
	require.True(t, inf.HasSynced())
	written := b.server.Put(newPod("a", "n1"))
	b.server.Put(newPod("b", ""))
	b.server.Remove(newPod("a", ""))
	b.advanceTo(2 * time.Second)
	assert.Equal(t, []string{"add a", "update a", "add b", "delete a true"}, *calls)
	assert.Equal(t, []sim.EventID{api.TraceEventOfWrite(b.kernel, written)}, causes)
	assert.Equal(t, 1, inf.Len())
}

func TestObjectLeavingSelectorIsReportedAsDeleted(t *testing.T) {
	b := newInformerFixture(t)
	_, calls := podInformer(b, InformerConfig{Fields: fields.OneTermEqualSelector("spec.nodeName", "n1")})
	b.advanceTo(time.Second)
	b.server.Put(newPod("a", "n1"))
	b.server.Put(newPod("b", "n2"))
	b.server.Put(newPod("a", "n2"))
	b.advanceTo(2 * time.Second)
	assert.Equal(t, []string{"add a", "delete a true"}, *calls)
}

// If a watch cannot be resumed, the informer relists and reports missing objects as deleted with an unknown final
// state. Otherwise controllers would keep pods that no longer exist.
func TestRelistInfersDeletionsThatWereMissed(t *testing.T) {
	b := newInformerFixture(t)
	b.server.Put(newPod("a", ""))
	b.server.Put(newPod("b", ""))
	inf, calls := podInformer(b, InformerConfig{})
	b.advanceTo(time.Second)
	b.server.BreakWatches(hardware.ErrReset)
	b.server.Remove(newPod("a", ""))
	b.server.Put(newPod("c", ""))
	b.server.Compact()
	b.advanceTo(10 * time.Second)
	assert.Equal(t, []string{"add a", "add b", "add c", "delete a false"}, *calls)
	assert.Equal(t, 2, inf.Len())
}

// After a connection reset, the watch resumes immediately from the same resource version and no event is lost.
func TestWatchResumesImmediatelyAfterReset(t *testing.T) {
	b := newInformerFixture(t)
	_, calls := podInformer(b, InformerConfig{})
	b.advanceTo(2 * time.Second)
	b.server.BreakWatches(hardware.ErrReset)
	b.server.Put(newPod("a", ""))
	b.advanceTo(2*time.Second + 10*time.Millisecond)
	assert.Equal(t, []string{"add a"}, *calls)
}

func TestRefusedWatchBacksOffFromOneSecondToAMinute(t *testing.T) {
	b := newInformerFixture(t)
	_, calls := podInformer(b, InformerConfig{})
	b.advanceTo(2 * time.Second)
	var tries []time.Duration
	b.server.FailRequest = func(*api.Request) error {
		tries = append(tries, b.kernel.Now().Duration())
		return hardware.ErrRefused
	}
	b.server.BreakWatches(hardware.ErrReset)
	b.advanceTo(90 * time.Second)
	b.server.FailRequest = nil
	b.server.Put(newPod("a", ""))
	b.advanceTo(200 * time.Second)
	assert.Equal(t, []string{"add a"}, *calls)
	low := 800 * time.Millisecond
	for i := 1; i < len(tries); i++ {
		gap := tries[i] - tries[i-1]
		assert.True(t, gap >= low && gap <= 2*low+2*time.Millisecond, "gap %d is %s, wanted %s to %s", i, gap, low, 2*low)
		low = min(2*low, 30*time.Second)
	}
	assert.GreaterOrEqual(t, len(tries), 5)
}

func TestIndexTracksUpdatesAndDeletions(t *testing.T) {
	b := newInformerFixture(t)
	inf, _ := podInformer(b, InformerConfig{})
	byNode := inf.AddIndex(func(pod *corev1.Pod) string { return pod.Spec.NodeName })
	for i := range 20 {
		b.server.Put(newPod(fmt.Sprint("p", i), fmt.Sprint("n", i%3)))
	}
	b.advanceTo(time.Second)
	assert.Equal(t, 7, byNode.Len("n0"))
	for i := range 10 {
		b.server.Put(newPod(fmt.Sprint("p", i), "n2"))
	}
	for i := 10; i < 15; i++ {
		b.server.Remove(newPod(fmt.Sprint("p", i), ""))
	}
	b.advanceTo(2 * time.Second)
	names := map[string]bool{}
	for _, pod := range byNode.Get("n2") {
		names[pod.Name] = true
		assert.Equal(t, "n2", pod.Spec.NodeName)
	}
	assert.Len(t, names, 11)
	assert.Equal(t, 15, inf.Len())
	assert.Nil(t, byNode.Get("n9"))
}

func BenchmarkLeaseUpdateThroughInformer(b *testing.B) {
	k := sim.New(1)
	defer k.Close()
	inf := NewInformer[*coordinationv1.Lease](fakeapi.New(k).Client(k.Root()), InformerConfig{Resource: api.Leases})
	leases := make([]*coordinationv1.Lease, 5000)
	for i := range leases {
		leases[i] = &coordinationv1.Lease{Namespace: "kube-node-lease",
			Name: fmt.Sprintf("worker-%d", i), ResourceVersion: "7"}
		inf.set(leases[i])
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		inf.handleWatchEvent(api.WatchEvent{Type: api.Modified, Object: leases[i%len(leases)], Cause: 1})
	}
}

// requestsDuringOutage returns the times of an informer's requests, in seconds, while all of them fail with err for five minutes.
func requestsDuringOutage(t *testing.T, version string, err error) (lists, watches []float64) {
	release, parseErr := api.ParseRelease(version)
	require.NoError(t, parseErr)
	b := newInformerFixture(t)
	inf := NewInformer[*corev1.Pod](b.client, InformerConfig{Resource: api.Pods})
	inf.clientGoBehavior = &release.LibraryBehavior
	inf.Start()
	b.advanceTo(2 * time.Second)
	b.server.FailRequest = func(r *api.Request) error {
		if now := b.kernel.Now().Duration().Seconds(); r.Verb == api.Watch {
			watches = append(watches, now)
		} else {
			lists = append(lists, now)
		}
		return err
	}
	b.server.BreakWatches(hardware.ErrReset)
	b.advanceTo(302 * time.Second)
	return lists, watches
}

// A load balancer without backends accepts connections and closes them.
func TestWatchOnClosedConnectionIsRepeatedEverySecondSinceV122(t *testing.T) {
	lists, watches := requestsDuringOutage(t, "v1.22", hardware.ErrClosed)
	assert.Empty(t, lists)
	assert.InDelta(t, 300, len(watches), 3)

	lists, watches = requestsDuringOutage(t, "v1.21", hardware.ErrClosed)
	assert.Len(t, watches, 1)
	assert.InDelta(t, 11, len(lists), 4)
}

func TestBackoffOfRefusedWatchByRelease(t *testing.T) {
	// shortestLateDelay returns the shortest time between two attempts after the backoff has had time to reach its maximum.
	shortestLateDelay := func(version string) float64 {
		_, watches := requestsDuringOutage(t, version, hardware.ErrRefused)
		shortest := math.Inf(1)
		for i := 1; i < len(watches); i++ {
			if watches[i-1] > 100 {
				shortest = min(shortest, watches[i]-watches[i-1])
			}
		}
		return shortest
	}
	assert.InDelta(t, 1, shortestLateDelay("v1.19"), 0.01, "no backoff")
	assert.InDelta(t, 45, shortestLateDelay("v1.20"), 15)
	assert.InDelta(t, 45, shortestLateDelay("v1.35"), 15)
	assert.Less(t, shortestLateDelay("v1.36"), 1.7, "the backoff starts anew after two minutes")
}
