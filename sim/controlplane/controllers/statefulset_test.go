package controllers

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// newStatefulSetFixture starts the controllers with a three-replica StatefulSet named db. Its pods become ready only
// through setReady.
func newStatefulSetFixture(t *testing.T, edit func(*appsv1.StatefulSetSpec)) *controllerFixture {
	b := newFixture(t, 1, "v1.36")
	labels, replicas := map[string]string{"app": "db"}, int32(3)
	set := &appsv1.StatefulSet{Namespace: "default", Name: "db", Generation: 1,
		Spec: appsv1.StatefulSetSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "db:1"}}}}}}
	edit(&set.Spec)
	b.server.Put(set)
	b.start()
	b.letControllersReact()
	return b
}

func (f *controllerFixture) letControllersReact() {
	f.advanceTo(f.kernel.Now().Duration() + 5*time.Second)
}

// setReady sets the Ready condition of the named pods and lets the controllers react.
func (f *controllerFixture) setReady(status corev1.ConditionStatus, names ...string) {
	for _, name := range names {
		pod := f.pod(name).DeepCopy()
		pod.Status.Phase = corev1.PodRunning
		setPodCondition(pod, corev1.PodCondition{Type: corev1.PodReady, Status: status})
		f.server.Put(pod)
	}
	f.letControllersReact()
}

func (f *controllerFixture) updateStatefulSet(edit func(*appsv1.StatefulSetSpec)) {
	set := f.server.Get(api.StatefulSets, "default", "db").(*appsv1.StatefulSet).DeepCopy()
	edit(&set.Spec)
	set.Generation++
	f.server.Put(set)
	f.letControllersReact()
}

// podImages returns a space-separated list of "pod=image" for all pods.
func (f *controllerFixture) podImages() string {
	var all []string
	for _, pod := range f.pods() {
		all = append(all, pod.Name+"="+pod.Spec.Containers[0].Image)
	}
	return strings.Join(all, " ")
}

// By default, each pod is created only when all pods before it are ready, so that, for example, a database's second
// replica can find the first.
func TestStatefulSetCreatesPodsInOrderUnlessParallel(t *testing.T) {
	b := newStatefulSetFixture(t, func(*appsv1.StatefulSetSpec) {})
	require.Equal(t, "db-0", podNames(b.pods()))
	b.setReady(corev1.ConditionTrue, "db-0")
	require.Equal(t, "db-0 db-1", podNames(b.pods()))
	b.setReady(corev1.ConditionFalse, "db-0")
	b.setReady(corev1.ConditionTrue, "db-1")
	require.Equal(t, "db-0 db-1", podNames(b.pods()), "db-0 is not ready any more")
	b.setReady(corev1.ConditionTrue, "db-0")
	require.Equal(t, "db-0 db-1 db-2", podNames(b.pods()))

	b = newStatefulSetFixture(t, func(spec *appsv1.StatefulSetSpec) { spec.PodManagementPolicy = appsv1.ParallelPodManagement })
	require.Equal(t, "db-0 db-1 db-2", podNames(b.pods()))
}

// A StatefulSet scales down from the highest ordinal, and pauses while another condemned pod is unhealthy.
func TestStatefulSetScalesDownOnlyWhileHealthy(t *testing.T) {
	b := newStatefulSetFixture(t, func(spec *appsv1.StatefulSetSpec) { spec.PodManagementPolicy = appsv1.ParallelPodManagement })
	b.updateStatefulSet(func(spec *appsv1.StatefulSetSpec) { spec.PodManagementPolicy = appsv1.OrderedReadyPodManagement })
	b.setReady(corev1.ConditionTrue, "db-0")
	one := int32(1)
	b.updateStatefulSet(func(spec *appsv1.StatefulSetSpec) { spec.Replicas = &one })
	require.Equal(t, "db-0 db-1 db-2", podNames(b.pods()), "neither db-1 nor db-2 is ready")
	b.setReady(corev1.ConditionTrue, "db-1")
	require.Equal(t, "db-0", podNames(b.pods()))
}

// A rolling update starts with the highest ordinal, continues when the replacement is ready, and stops at the
// partition.
func TestStatefulSetIsUpdatedOneByOneDownToItsPartition(t *testing.T) {
	partition := int32(1)
	b := newStatefulSetFixture(t, func(spec *appsv1.StatefulSetSpec) {
		spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: &partition}
	})
	for _, name := range []string{"db-0", "db-1", "db-2"} {
		b.setReady(corev1.ConditionTrue, name)
	}
	kept := b.pod("db-0").UID
	b.updateStatefulSet(func(spec *appsv1.StatefulSetSpec) { spec.Template.Spec.Containers[0].Image = "db:2" })
	require.Equal(t, "db-0=db:1 db-1=db:1 db-2=db:2", b.podImages())
	b.setReady(corev1.ConditionTrue, "db-2")
	require.Equal(t, "db-0=db:1 db-1=db:2 db-2=db:2", b.podImages())
	b.setReady(corev1.ConditionTrue, "db-1")
	require.Equal(t, "db-0=db:1 db-1=db:2 db-2=db:2", b.podImages())
	require.Equal(t, kept, b.pod("db-0").UID, "it is below the partition")
}
