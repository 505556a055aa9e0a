package controllers

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

func (f *controllerFixture) agentDaemonSet() *appsv1.DaemonSet {
	return f.server.Get(api.DaemonSets, "default", "agent").(*appsv1.DaemonSet).DeepCopy()
}

// disturbDaemonSet makes a random change to the DaemonSet agent, to one of its pods, or to the node n1.
func (f *controllerFixture) disturbDaemonSet(random *rand.Rand) {
	pods := f.pods()
	pod := pods[random.IntN(len(pods))].DeepCopy()
	ds := f.agentDaemonSet()
	switch random.IntN(10) {
	case 0:
		f.server.Remove(pod)
	case 1:
		pod.Status.Phase = corev1.PodSucceeded
		f.server.Put(pod)
	case 2: // released, or adopted again
		pod.Labels["app"] = []string{"agent", "other"}[random.IntN(2)]
		f.server.Put(pod)
	case 3, 4:
		node := f.node("n1").DeepCopy()
		effects := []corev1.TaintEffect{corev1.TaintEffectNoSchedule, corev1.TaintEffectNoExecute, corev1.TaintEffectPreferNoSchedule}
		node.Spec.Taints = []corev1.Taint{{Key: "example.com/reserved", Effect: effects[random.IntN(len(effects))]}}
		f.server.Put(node)
	case 5:
		ds.Spec.Template.Spec.Hostname += "x"
		f.server.Put(ds)
	case 6:
		ds.Spec.MinReadySeconds = 5 - ds.Spec.MinReadySeconds
		f.server.Put(ds)
	default:
		pod.Spec.NodeName = targetNode(pod)
		f.markPodReady(pod)
		f.server.Put(pod)
	}
}

func TestDaemonSetStatusAgreesWithARecountAfterRandomChanges(t *testing.T) {
	for seed := range uint64(20) {
		b := newFixture(t, seed, "v1.36")
		nodes := b.addNodes(4)
		b.addDaemonSet()
		b.start()
		b.advanceTo(10 * time.Second)
		random := rand.New(rand.NewPCG(seed, 0))
		for step := range 20 {
			b.disturbDaemonSet(random)
			b.advanceTo(time.Duration(b.kernel.Now()) + 15*time.Second)
			// As upstream, not every change of a node causes a sync.
			ds := b.agentDaemonSet()
			metav1.SetMetaDataAnnotation(&ds.ObjectMeta, "sync", ds.ResourceVersion)
			b.server.Put(ds)
			b.advanceTo(time.Duration(b.kernel.Now()) + time.Second)

			got := b.agentDaemonSet().Status
			want := b.recountDaemonSet(ds, nodes)
			want.ObservedGeneration, want.UpdatedNumberScheduled = got.ObservedGeneration, got.UpdatedNumberScheduled
			require.Equal(t, want, got, "seed %d, step %d", seed, step)
		}
	}
}

// recountDaemonSet returns the counts of a DaemonSet that has had time to converge. It fails if a pod should be gone.
func (f *controllerFixture) recountDaemonSet(ds *appsv1.DaemonSet, nodes []string) (status appsv1.DaemonSetStatus) {
	for _, name := range nodes {
		run, stay := ShouldRunDaemonPod(f.node(name), ds)
		var oldest *corev1.Pod
		for _, pod := range f.pods() {
			deleted := pod.DeletionTimestamp != nil
			if targetNode(pod) != name || controllerUID(pod) != string(ds.UID) || deleted && isPodTerminal(pod) {
				continue
			}
			require.Equal(f.t, "agent", pod.Labels["app"])
			require.True(f.t, deleted || stay && !isPodTerminal(pod), pod.Name)
			if oldest == nil || comparePodsScheduledThenAge(pod, oldest) < 0 {
				oldest = pod
			}
		}
		if !run {
			if oldest != nil {
				status.NumberMisscheduled++
			}
			continue
		}
		require.NotNil(f.t, oldest, name)
		status.DesiredNumberScheduled++
		status.CurrentNumberScheduled++
		if isPodReady(oldest) {
			status.NumberReady++
			status.NumberAvailable++
		} else {
			status.NumberUnavailable++
		}
	}
	return status
}
