package scheduler

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/internal/fakeapi"
	"ksim/sim/hardware"
)

// fixture is a test setup with a scheduler and a fake API server.
type fixture struct {
	t      testing.TB
	kernel *sim.Kernel
	server *fakeapi.Server
	sched  *Scheduler
	// bindError, if set, is called before each binding and can fail it.
	bindError func(pod string) error
	// onBind, if set, is called before each binding is sent.
	onBind            func(pod string)
	completedBindings []string // completed bindings as "pod node", in order
	uidCounter        int
}

// bindingClient wraps a fake API client to add the binding subresource.
type bindingClient struct {
	api.Client
	fixture *fixture
}

func (b *bindingClient) Start(r *api.Request, done func(*api.Response, error)) {
	if r.Subresource != "binding" {
		b.Client.Start(r, done)
		return
	}
	if b.fixture.onBind != nil {
		b.fixture.onBind(r.Name)
	}
	b.Scope().After(b.fixture.server.Latency, "binding", func() {
		binding := r.Object.(*corev1.Binding)
		var err error
		if b.fixture.bindError != nil {
			err = b.fixture.bindError(r.Name)
		}
		if err == nil {
			err = b.fixture.bind(r.Namespace, r.Name, binding.Target.Name)
		}
		b.Scope().After(b.fixture.server.Latency, "bound", func() { done(&api.Response{}, err) })
	})
}

func (f *fixture) bind(namespace, name, node string) error {
	old, ok := f.server.Get(api.Pods, namespace, name).(*corev1.Pod)
	if !ok {
		return apierrors.NewNotFound(api.Pods.GroupResource(), name)
	}
	if old.Spec.NodeName != "" {
		return apierrors.NewConflict(api.Pods.GroupResource(), name,
			fmt.Errorf("pod %s is already assigned to node %q", name, old.Spec.NodeName))
	}
	pod := old.DeepCopy()
	pod.Spec.NodeName = node
	start := metav1.NewTime(f.kernel.WallClockTime(f.kernel.Now()))
	pod.Status.StartTime = &start
	f.server.Put(pod)
	f.completedBindings = append(f.completedBindings, name+" "+node)
	return nil
}

func newFixture(t testing.TB, seed uint64, minor int) *fixture {
	return newFixtureWithOptions(t, seed, newFlags(api.ReleaseOf(minor)).Options, minor)
}

func newFixtureWithOptions(t testing.TB, seed uint64, options Options, minor int) *fixture {
	w := &fixture{t: t, kernel: sim.New(seed)}
	t.Cleanup(w.kernel.Close)
	w.server = fakeapi.New(w.kernel)
	scope := w.kernel.Root().Child("kube-scheduler").SetTraceLabels("cp-1", "kube-scheduler")
	w.sched = New(&bindingClient{w.server.Client(scope), w}, api.ReleaseOf(minor), options, func() time.Time {
		return w.kernel.WallClockTime(w.kernel.Now())
	})
	scope.Go("kube-scheduler", func(p *sim.Proc) {
		w.sched.Start(p)
		w.sched.Run(p)
	})
	w.putObject(&corev1.Namespace{Name: "default",
		Labels: map[string]string{"kubernetes.io/metadata.name": "default"}})
	return w
}

func (f *fixture) putObject(obj api.Object) {
	if obj.GetUID() == "" {
		f.uidCounter++
		obj.SetUID(types.UID(fmt.Sprintf("uid-%d", f.uidCounter)))
	}
	f.server.Put(obj)
}

func (f *fixture) runFor(d time.Duration) {
	f.t.Helper()
	require.NoError(f.t, f.kernel.RunUntil(f.kernel.Now().Add(d)))
}

// makeNode returns a node with 4 cores, 8 GiB of memory and room for 110 pods.
func makeNode(name, zone string, change ...func(*corev1.Node)) *corev1.Node {
	n := &corev1.Node{Name: name, Labels: map[string]string{
		corev1.LabelHostname: name, corev1.LabelTopologyZone: zone}}
	n.Status.Allocatable = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4"),
		corev1.ResourceMemory: resource.MustParse("8Gi"), corev1.ResourcePods: resource.MustParse("110")}
	for _, fn := range change {
		fn(n)
	}
	return n
}

func withTaint(key string, effect corev1.TaintEffect) func(*corev1.Node) {
	return func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Effect: effect}) }
}

func markAsControlPlane(n *corev1.Node) {
	withTaint("node-role.kubernetes.io/control-plane", corev1.TaintEffectNoSchedule)(n)
}

func markCordoned(n *corev1.Node) { n.Spec.Unschedulable = true }

// makePod returns a pod with the label app=web that requests milliCPU.
func makePod(name string, milliCPU int64, change ...func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{Namespace: "default", Name: name,
		Labels: map[string]string{"app": "web"}}
	c := corev1.Container{Name: "c", Image: "nginx:1.28"}
	if milliCPU > 0 {
		c.Resources.Requests = corev1.ResourceList{
			corev1.ResourceCPU: *resource.NewMilliQuantity(milliCPU, resource.DecimalSI)}
	}
	p.Spec.Containers = []corev1.Container{c}
	p.Spec.SchedulerName = "default-scheduler"
	p.Status.Phase = corev1.PodPending
	for _, fn := range change {
		fn(p)
	}
	return p
}

func withPriority(n int32) func(*corev1.Pod) { return func(p *corev1.Pod) { p.Spec.Priority = &n } }

func withNodeName(node string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.NodeName = node }
}

func withNodeSelector(key, value string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{key: value} }
}

func (f *fixture) pod(name string) *corev1.Pod {
	p, _ := f.server.Get(api.Pods, "default", name).(*corev1.Pod)
	return p
}

// nodeOf returns the node of the named pod, or "" if it is unscheduled.
func (f *fixture) nodeOf(name string) string {
	if p := f.pod(name); p != nil {
		return p.Spec.NodeName
	}
	return ""
}

func (f *fixture) scheduledMessage(name string) string {
	for _, c := range f.pod(name).Status.Conditions {
		if c.Type == corev1.PodScheduled {
			return c.Message
		}
	}
	return ""
}

// failureTimes returns the times, in seconds, of a pod's FailedScheduling trace events.
func (f *fixture) failureTimes(name string) (at []float64) {
	for _, e := range f.kernel.Trace().Events() {
		if e.Reason == "FailedScheduling" && e.Object == "pod/default/"+name {
			at = append(at, float64(e.T.Duration().Round(10*time.Millisecond))/1e9)
		}
	}
	return at
}

func (f *fixture) updateObject(obj api.Object) { f.server.Put(obj) }

// addReferenceClusterNodes creates the nodes of the cluster on which the expected messages were recorded: cp-1 and worker-1
// to worker-4, in zones a, b and c.
func (f *fixture) addReferenceClusterNodes() {
	f.putObject(makeNode("cp-1", "a", markAsControlPlane))
	for i, zone := range []string{"a", "b", "c", "b"} {
		f.putObject(makeNode(fmt.Sprintf("worker-%d", i+1), zone))
	}
}

func TestFailedSchedulingMessageMatchesRealScheduler(t *testing.T) {
	for _, tc := range []struct {
		name   string
		minor  int
		pod    *corev1.Pod
		cordon bool
		want   string
	}{
		{"no node matches", 36, makePod("nowhere", 0, withNodeSelector("nobody", "here")), false,
			"0/5 nodes are available: 1 node(s) had untolerated taint(s), 4 node(s) didn't match Pod's node " +
				"affinity/selector. no new claims to deallocate, preemption: 0/5 nodes are available: " +
				"5 Preemption is not helpful for scheduling."},
		{"too big", 36, makePod("big", 3000), false,
			"0/5 nodes are available: 1 node(s) had untolerated taint(s), 4 Insufficient cpu. no new claims to deallocate, " +
				"preemption: 0/5 nodes are available: 1 Preemption is not helpful for scheduling, " +
				"4 No preemption victims found for incoming pod."},
		{"cordoned too", 36, makePod("nowhere", 0, withNodeSelector("nobody", "here")), true,
			"0/5 nodes are available: 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable, " +
				"3 node(s) didn't match Pod's node affinity/selector. no new claims to deallocate, " +
				"preemption: 0/5 nodes are available: 5 Preemption is not helpful for scheduling."},
		{"v1.31", 31, makePod("nowhere", 0, withNodeSelector("nobody", "here")), false,
			"0/5 nodes are available: 1 node(s) had untolerated taint {node-role.kubernetes.io/control-plane: }, " +
				"4 node(s) didn't match Pod's node affinity/selector. " +
				"preemption: 0/5 nodes are available: 5 Preemption is not helpful for scheduling."},
		{"v1.20", 20, makePod("nowhere", 0, withNodeSelector("nobody", "here")), false,
			"0/5 nodes are available: 1 node(s) had taint {node-role.kubernetes.io/control-plane: }, " +
				"that the pod didn't tolerate, 4 node(s) didn't match Pod's node affinity."},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := newFixture(t, 1, tc.minor)
			w.addReferenceClusterNodes()
			if tc.cordon {
				w.putObject(makeNode("worker-2", "b", markCordoned))
			}
			for i := range 4 {
				w.putObject(makePod(fmt.Sprintf("there-%d", i), 2000, withNodeName(fmt.Sprintf("worker-%d", i+1))))
			}
			w.putObject(tc.pod)
			w.runFor(5 * time.Second)
			assert.Equal(t, tc.want, w.scheduledMessage(tc.pod.Name))
		})
	}
}

func TestNoNodesAvailable(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makePod("web-1", 100))
	w.runFor(5 * time.Second)
	assert.Equal(t, "no nodes available to schedule pods", w.scheduledMessage("web-1"))
	w.putObject(makeNode("worker-1", "a"))
	w.runFor(11 * time.Second)
	assert.Equal(t, "worker-1", w.nodeOf("web-1"))
}

// The default spread constraints are soft, but on four empty workers in three zones, each of four replicas gets its own
// node.
func TestReplicasSpreadOverNodes(t *testing.T) {
	for seed := range uint64(20) {
		w := newFixture(t, seed, 36)
		w.addReferenceClusterNodes()
		service := &corev1.Service{Namespace: "default", Name: "web"}
		service.Spec.Selector = map[string]string{"app": "web"}
		w.putObject(service)
		w.runFor(time.Second)
		for i := range 4 {
			w.putObject(makePod(fmt.Sprintf("web-%d", i), 250))
		}
		w.runFor(time.Second)
		used := map[string]int{}
		for i := range 4 {
			used[w.nodeOf(fmt.Sprintf("web-%d", i))]++
		}
		assert.Equal(t, map[string]int{"worker-1": 1, "worker-2": 1, "worker-3": 1, "worker-4": 1}, used, "seed %d", seed)
		w.kernel.Close()
	}
}

// A replacement pod goes to the node and zone with the fewest pods of the same workload.
func TestReplacementGoesToNodeWithFewestReplicas(t *testing.T) {
	w := newFixture(t, 3, 36)
	w.addReferenceClusterNodes()
	service := &corev1.Service{Namespace: "default", Name: "web"}
	service.Spec.Selector = map[string]string{"app": "web"}
	w.putObject(service)
	for i, n := range []string{"worker-1", "worker-2", "worker-4"} {
		w.putObject(makePod(fmt.Sprintf("web-%d", i), 250, withNodeName(n)))
	}
	w.putObject(makePod("web-3", 250))
	w.runFor(time.Second)
	assert.Equal(t, "worker-3", w.nodeOf("web-3"), "the only node and zone without one")
}

func TestOnlyLeaderSchedules(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.addReferenceClusterNodes()
	other := w.kernel.Root().Child("standby")
	standby := New(&bindingClient{w.server.Client(other), w}, api.ReleaseOf(36), newFlags(api.ReleaseOf(36)).Options,
		func() time.Time { return w.kernel.WallClockTime(w.kernel.Now()) })
	other.Go("standby", standby.Start)
	w.putObject(makePod("web-1", 100))
	w.runFor(time.Second)
	assert.Len(t, w.completedBindings, 1)
	assert.False(t, standby.queue.Has(w.pod("web-1").UID), "a pod that another has bound leaves the queue")
}

func TestScheduledEventNamesPodAndNode(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.addReferenceClusterNodes()
	w.putObject(makePod("web-1", 100))
	w.runFor(time.Second)
	var events []sim.Event
	for _, e := range w.kernel.Trace().Events() {
		if e.Reason == "Scheduled" {
			events = append(events, e)
		}
	}
	require.Len(t, events, 1)
	assert.Equal(t, sim.LevelSignificant, events[0].Level)
	assert.Equal(t, "pod/default/web-1", events[0].Object)
	assert.Equal(t, "node/"+w.nodeOf("web-1"), events[0].Related)
	assert.Equal(t, "Successfully assigned default/web-1 to "+w.nodeOf("web-1"), events[0].Message)
}

func TestBindingFailureReleasesResourcesAndRetries(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makeNode("worker-1", "a"))
	fails := 2
	w.bindError = func(string) error {
		fails--
		if fails >= 0 {
			return hardware.ErrRefused
		}
		return nil
	}
	w.putObject(makePod("web-1", 3000))
	w.runFor(15 * time.Second)
	assert.Equal(t, "worker-1", w.nodeOf("web-1"))
	failed := w.failureTimes("web-1")
	require.Len(t, failed, 2)
	assert.InDelta(t, 1.5, failed[1]-failed[0], 1.5, "a back-off of 1 s, seen at a whole second")
	assert.Equal(t, int64(3000), w.sched.cache.Node("worker-1").Requested.MilliCPU)
}

func TestDeletingAssumedPodReleasesResources(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makeNode("worker-1", "a"))
	w.server.Latency = 500 * time.Millisecond
	w.runFor(5 * time.Second)
	w.putObject(makePod("web-1", 3000))
	w.runFor(600 * time.Millisecond)
	p := w.pod("web-1")
	require.True(t, w.sched.cache.IsAssumed(p.UID))
	w.server.Remove(p)
	w.runFor(2 * time.Second)
	assert.Zero(t, w.sched.cache.Node("worker-1").Requested.MilliCPU)
}

func TestSameSeedSameBindings(t *testing.T) {
	once := func() string {
		w := newFixture(t, 7, 36)
		w.addReferenceClusterNodes()
		for i := range 40 {
			w.putObject(makePod(fmt.Sprintf("web-%d", i), 300))
		}
		w.runFor(time.Minute)
		return strings.Join(w.completedBindings, "\n") + w.kernel.Trace().Digest()
	}
	assert.Equal(t, once(), once())
}

func TestThrottlingPacesBindings(t *testing.T) {
	w := newFixture(t, 1, 36)
	for i := range 30 {
		w.putObject(makeNode(fmt.Sprintf("worker-%d", i), "a"))
	}
	for i := range 400 {
		w.putObject(makePod(fmt.Sprintf("web-%d", i), 10))
	}
	w.runFor(3 * time.Second)
	// Expect a burst of 100, then 50 bindings per second (--kube-api-qps, --kube-api-burst).
	assert.InDelta(t, 100+3*50, len(w.completedBindings), 10)
}
