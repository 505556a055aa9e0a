package controllers

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim/api"
)

// addPDB creates four ready pods, web-1 to web-4, and a PDB with minAvailable 3.
func (f *controllerFixture) addPDB(status policyv1.PodDisruptionBudgetStatus) {
	labels := map[string]string{"app": "web"}
	for i := range 4 {
		pod := f.addPod(fmt.Sprintf("web-%d", i+1), "n1").DeepCopy()
		pod.Labels = labels
		f.server.Put(pod)
	}
	three := intstr.FromInt32(3)
	f.server.Put(&policyv1.PodDisruptionBudget{Namespace: "default", Name: "web",
		Generation: 1, Spec: policyv1.PodDisruptionBudgetSpec{MinAvailable: &three,
			Selector: &metav1.LabelSelector{MatchLabels: labels}}, Status: status})
}

// pdbCounts returns the currentHealthy and disruptionsAllowed counts of the named PDB.
func (f *controllerFixture) pdbCounts(name string) [2]int32 {
	status := f.server.Get(api.PodDisruptionBudgets, "default", name).(*policyv1.PodDisruptionBudget).Status
	return [2]int32{status.CurrentHealthy, status.DisruptionsAllowed}
}

// A slowly terminating pod keeps serving for a while and stays Ready. The PDB must not count it as healthy, or the next
// eviction would leave too few pods.
func TestPDBDoesNotCountTerminatingOrUnreadyPods(t *testing.T) {
	for name, change := range map[string]func(*corev1.Pod){ // any order: the cases are independent
		"deleted": func(pod *corev1.Pod) { pod.DeletionTimestamp = &metav1.Time{Time: time.Unix(1<<31, 0)} },
		"not ready": func(pod *corev1.Pod) {
			setPodCondition(pod, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse})
		},
	} {
		b := newFixture(t, 1, "v1.36")
		b.addNodes(1)
		b.addPDB(policyv1.PodDisruptionBudgetStatus{})
		b.start()
		b.advanceTo(10 * time.Second)
		require.Equal(t, [2]int32{4, 1}, b.pdbCounts("web"))
		pod := b.pod("web-1").DeepCopy()
		change(pod)
		b.server.Put(pod)
		b.advanceTo(11 * time.Second)
		require.Equal(t, [2]int32{3, 0}, b.pdbCounts("web"), name)
	}
}

// The API server records an eviction in the PDB's status and then deletes the pod. If the deletion fails, the pod
// counts as healthy again after two minutes (DeletionTimeout), and the PDB allows another eviction.
func TestFailedEvictionCountsAgainstPDBForTwoMinutes(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(1)
	now := metav1.NewTime(b.kernel.WallClockTime(b.kernel.Now()))
	b.addPDB(policyv1.PodDisruptionBudgetStatus{DisruptedPods: map[string]metav1.Time{"web-1": now}})
	b.start()
	b.advanceTo(119 * time.Second)
	require.Equal(t, [2]int32{3, 0}, b.pdbCounts("web"))
	b.advanceTo(121 * time.Second)
	require.Equal(t, [2]int32{4, 1}, b.pdbCounts("web"))
}

// PDB percentages refer to the desired replicas, not to the remaining pods, and are rounded up.
func TestPDBPercentagesReferToDesiredReplicas(t *testing.T) {
	for _, spec := range []policyv1.PodDisruptionBudgetSpec{
		{MinAvailable: &intstr.IntOrString{Type: intstr.String, StrVal: "50%"}},   // 4 of 7 pods must be healthy
		{MaxUnavailable: &intstr.IntOrString{Type: intstr.String, StrVal: "30%"}}, // 3 of 7 pods may be unavailable
	} {
		b := newFixture(t, 1, "v1.36")
		b.runNewPods(b.addNodes(1)...)
		b.addReplicaSet("web", 7)
		spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
		b.server.Put(&policyv1.PodDisruptionBudget{Namespace: "default", Name: "web",
			Generation: 1, Spec: spec})
		b.start()
		b.advanceTo(10 * time.Second)
		require.Equal(t, [2]int32{7, 3}, b.pdbCounts("web"), "%+v", spec)
		b.server.FailRequest = func(r *api.Request) error {
			if r.Verb == api.Create && r.Resource == api.Pods {
				return errors.New("no more pods")
			}
			return nil
		}
		for _, pod := range b.pods()[:3] {
			b.server.Remove(pod)
		}
		b.advanceTo(20 * time.Second)
		require.Equal(t, [2]int32{4, 0}, b.pdbCounts("web"), "%+v", spec)
	}
}

// If a pod's controller does not exist, the desired replica count is unknown and the PDB allows no disruptions.
func TestPDBWithUnknownScaleAllowsNoDisruptions(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(1)
	b.addPDB(policyv1.PodDisruptionBudgetStatus{CurrentHealthy: 4, DesiredHealthy: 3, DisruptionsAllowed: 1})
	pod := b.pod("web-1").DeepCopy()
	yes := true
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: "Web", Name: "w", UID: "w",
		Controller: &yes}}
	b.server.Put(pod)
	budget := b.server.Get(api.PodDisruptionBudgets, "default", "web").(*policyv1.PodDisruptionBudget).DeepCopy()
	one := intstr.FromInt32(1)
	budget.Spec.MinAvailable, budget.Spec.MaxUnavailable = nil, &one
	b.server.Put(budget)
	b.start()
	b.advanceTo(10 * time.Second)
	require.Equal(t, [2]int32{4, 0}, b.pdbCounts("web"))
}
