package controllers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/thorough"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/internal/fakeapi"
	"ksim/sim/hardware"
)

// controllerFixture is a test setup with a controller manager, a fake API server, and fake kubelets that only renew their Leases.
type controllerFixture struct {
	t                      *testing.T
	kernel                 *sim.Kernel
	server                 *fakeapi.Server
	datacenter             *hardware.Datacenter
	release                *api.Release
	options                *Options
	kubeletScopes          map[string]*sim.Scope
	lastLeaseRenewalByNode map[string]time.Duration
	process                *hardware.Process
}

func newFixture(t *testing.T, seed uint64, version string) *controllerFixture {
	k := sim.New(seed)
	k.DisableMechanism(thorough.MechanismToDisable())
	t.Cleanup(k.Close)
	release, err := api.ParseRelease(version)
	require.NoError(t, err)
	b := &controllerFixture{t: t, kernel: k, server: fakeapi.New(k), datacenter: hardware.New(k, hardware.NetworkConfig{}), release: release,
		options: newOptions(release), kubeletScopes: map[string]*sim.Scope{}, lastLeaseRenewalByNode: map[string]time.Duration{}}
	b.datacenter.AddMachine(hardware.MachineSpec{Name: "cp-1"}).PowerOn()
	return b
}

// start runs the controllers in a new process, killing the previous one if there is one.
func (f *controllerFixture) start() {
	if f.process != nil {
		f.process.Signal(hardware.SIGKILL)
	}
	f.process = f.datacenter.Machine("cp-1").StartProcess("kube-controller-manager", func(p *hardware.Process) {
		m := newManager(p, f.server.Client(p.Scope()), f.release, f.options)
		p.Go("controllers", m.runControllers)
	})
}

func (f *controllerFixture) advanceTo(d time.Duration) {
	require.NoError(f.t, f.kernel.RunUntil(sim.Time(d)))
}

// addNode creates a Ready node whose kubelet renews its Lease every 10s.
func (f *controllerFixture) addNode(name, zone string) {
	now := metav1.NewTime(f.kernel.WallClockTime(f.kernel.Now()))
	node := &corev1.Node{Name: name, UID: types.UID("uid-" + name),
		Labels: map[string]string{}}
	if zone != "" {
		node.Labels[corev1.LabelTopologyZone] = zone
	}
	for _, kind := range []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure,
		corev1.NodePIDPressure} {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: kind,
			Status:            corev1.ConditionFalse,
			LastHeartbeatTime: now, LastTransitionTime: now})
	}
	node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeReady,
		Status: corev1.ConditionTrue, LastHeartbeatTime: now, LastTransitionTime: now})
	f.server.Put(node)
	f.startKubelet(name)
}

// startKubelet starts a node's kubelet, which posts a Ready status.
func (f *controllerFixture) startKubelet(name string) {
	if f.datacenter.Machine(name) == nil {
		f.datacenter.AddMachine(hardware.MachineSpec{Name: name})
	}
	f.datacenter.Machine(name).PowerOn()
	f.datacenter.Machine(name).StartProcess("kubelet", func(*hardware.Process) {})
	scope := f.kernel.Root().Child(name)
	f.kubeletScopes[name] = scope
	scope.Go("kubelet", func(p *sim.Proc) {
		f.postNodeReadyStatus(name)
		p.Sleep(p.Scope().Rand(name).Between(0, 10*time.Second))
		for {
			now := metav1.NewMicroTime(f.kernel.WallClockTime(f.kernel.Now()))
			f.lastLeaseRenewalByNode[name] = p.Now().Duration()
			f.server.Put(&coordinationv1.Lease{Namespace: "kube-node-lease", Name: name,
				Spec: coordinationv1.LeaseSpec{RenewTime: &now}})
			p.Sleep(p.Scope().Rand(name).Jitter(10*time.Second, 40))
		}
	})
}

func (f *controllerFixture) postNodeReadyStatus(name string) {
	node := f.node(name).DeepCopy()
	now := metav1.NewTime(f.kernel.WallClockTime(f.kernel.Now()))
	for i := range node.Status.Conditions {
		c := &node.Status.Conditions[i]
		c.LastHeartbeatTime = now
		if want := corev1.ConditionFalse; c.Type != corev1.NodeReady && c.Status != want {
			c.Status, c.LastTransitionTime = want, now
		}
		if c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue {
			c.Status, c.LastTransitionTime = corev1.ConditionTrue, now
		}
	}
	f.server.Put(node)
}

// crashNodes powers off the named nodes and returns the trace event of the last fault.
func (f *controllerFixture) crashNodes(names ...string) sim.EventID {
	var id sim.EventID
	for _, name := range names {
		id = f.kernel.Root().Emit(sim.Event{Level: sim.LevelFault, Reason: "Crash", Object: "machine/" + name})
		f.kernel.SetCause(id)
		f.datacenter.Machine(name).PowerOff()
		f.kubeletScopes[name].Kill("crash")
	}
	return id
}

func (f *controllerFixture) node(name string) *corev1.Node {
	return f.server.Get(api.Nodes, "", name).(*corev1.Node)
}

func (f *controllerFixture) pod(name string) *corev1.Pod {
	pod, _ := f.server.Get(api.Pods, "default", name).(*corev1.Pod)
	return pod
}

func (f *controllerFixture) pods() []*corev1.Pod {
	var pods []*corev1.Pod
	for _, obj := range f.server.List(api.Pods) {
		pods = append(pods, obj.(*corev1.Pod))
	}
	return pods
}

func nodeReadyStatus(node *corev1.Node) corev1.ConditionStatus {
	return nodeCondition(node, corev1.NodeReady).Status
}

// addPod creates a Running, Ready pod that tolerates not-ready and unreachable nodes for 300s.
func (f *controllerFixture) addPod(name, node string) *corev1.Pod {
	pod := &corev1.Pod{Namespace: "default", Name: name,
		Spec: corev1.PodSpec{NodeName: node, Tolerations: defaultTolerations()}}
	f.markPodReady(pod)
	return f.server.Put(pod).(*corev1.Pod)
}

// defaultTolerations returns the tolerations that admission adds to every pod.
func defaultTolerations() []corev1.Toleration {
	five := int64(300)
	return []corev1.Toleration{
		{Key: corev1.TaintNodeNotReady, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute,
			TolerationSeconds: &five},
		{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute,
			TolerationSeconds: &five}}
}

func (f *controllerFixture) markPodReady(pod *corev1.Pod) {
	pod.Status.Phase = corev1.PodRunning
	setPodCondition(pod, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue,
		LastTransitionTime: metav1.NewTime(f.kernel.WallClockTime(f.kernel.Now()))})
}

// runNewPods acts as scheduler and kubelets. Every 500ms, it binds unscheduled pods to live nodes and makes them Ready,
// and removes terminating pods from live nodes.
func (f *controllerFixture) runNewPods(nodes ...string) {
	n := 0
	f.kernel.Root().Go("world", func(p *sim.Proc) {
		for {
			p.Sleep(500 * time.Millisecond)
			for _, pod := range f.pods() {
				alive := f.kubeletScopes[pod.Spec.NodeName] != nil && f.kubeletScopes[pod.Spec.NodeName].Alive()
				switch {
				case pod.DeletionTimestamp != nil && alive:
					f.server.Remove(pod)
				case pod.DeletionTimestamp == nil && pod.Spec.NodeName == "":
					pod = pod.DeepCopy()
					for n++; !f.kubeletScopes[nodes[n%len(nodes)]].Alive(); n++ {
					}
					pod.Spec.NodeName = nodes[n%len(nodes)]
					f.markPodReady(pod)
					f.server.Put(pod)
				}
			}
		}
	})
}

func (f *controllerFixture) addReplicaSet(name string, replicas int32) *appsv1.ReplicaSet {
	labels := map[string]string{"app": name}
	return f.server.Put(&appsv1.ReplicaSet{Namespace: "default", Name: name, Generation: 1,
		Spec: appsv1.ReplicaSetSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec: corev1.PodSpec{Tolerations: defaultTolerations()}}}}).(*appsv1.ReplicaSet)
}

// runUntil advances the simulation in steps of 10ms until cond returns true, and returns the simulation time. It fails
// the test at limit.
func (f *controllerFixture) runUntil(limit time.Duration, what string, cond func() bool) time.Duration {
	for !cond() {
		next := f.kernel.Now().Duration() + 10*time.Millisecond
		require.Less(f.t, next, limit, "%s never happened", what)
		f.advanceTo(next)
	}
	return f.kernel.Now().Duration()
}

// traceEventsWithReason returns the trace events with the given reason, oldest first.
func (f *controllerFixture) traceEventsWithReason(reason string) []sim.Event {
	var found []sim.Event
	for _, e := range f.kernel.Trace().Events() {
		if e.Reason == reason {
			found = append(found, e)
		}
	}
	return found
}

// rootCause follows the causes of e back to a fault, or to the first event in the chain.
func (f *controllerFixture) rootCause(e sim.Event) sim.Event {
	for e.Cause != 0 && e.Level != sim.LevelFault {
		e = f.kernel.Trace().Event(e.Cause)
	}
	return e
}

func numberedNames(prefix string, n int) []string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("%s%d", prefix, i+1))
	}
	return all
}

func podNames(pods []*corev1.Pod) string {
	var all []string
	for _, pod := range pods {
		all = append(all, pod.Name)
	}
	return strings.Join(all, " ")
}
