package apiserver

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

func (f *serverFixture) patch(r *api.Resource, name, sub string, kind types.PatchType, patch string) (*api.Response, error) {
	f.t.Helper()
	return f.request(&api.Request{Verb: api.Patch, Resource: r, Namespace: "default", Name: name, Subresource: sub,
		Patch: []byte(patch), PatchType: kind})
}

func TestAllPatchTypesApply(t *testing.T) {
	b := newFixture(t).waitReady()
	pod := newPod("web-1")
	pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "d", Image: "redis"})
	_, err := b.create(pod)
	require.NoError(t, err)
	resp, err := b.patch(api.Pods, "web-1", "", types.StrategicMergePatchType,
		`{"spec":{"containers":[{"name":"d","image":"redis:8"}]}}`)
	require.NoError(t, err)
	got := resp.Object.(*corev1.Pod)
	require.Len(t, got.Spec.Containers, 2, "lists are merged by name")
	assert.Equal(t, "redis:8", got.Spec.Containers[1].Image)
	resp, err = b.patch(api.Pods, "web-1", "", types.MergePatchType, `{"metadata":{"labels":{"a":"1","b":"2"}}}`)
	require.NoError(t, err)
	assert.Equal(t, "2", resp.Object.GetLabels()["b"])
	resp, err = b.patch(api.Pods, "web-1", "", types.JSONPatchType, `[{"op":"remove","path":"/metadata/labels/b"}]`)
	require.NoError(t, err)
	assert.NotContains(t, resp.Object.GetLabels(), "b")
	_, err = b.patch(api.Pods, "web-1", "", types.StrategicMergePatchType, `{nope`)
	assert.EqualError(t, err, "invalid character 'n' looking for beginning of object key string")
	resp, err = b.patch(api.Pods, "web-1", "status", types.StrategicMergePatchType,
		`{"status":{"phase":"Running"},"metadata":{"labels":{"a":"9"}}}`)
	require.NoError(t, err)
	assert.Equal(t, corev1.PodRunning, resp.Object.(*corev1.Pod).Status.Phase)
}

func TestOversizedPatchesAreRejected(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(newPod("web-1"))
	require.NoError(t, err)
	doubled := `[{"op":"add","path":"/metadata/annotations","value":{}}`
	for i := range 40 {
		doubled += fmt.Sprintf(`,{"op":"copy","from":"/metadata","path":"/metadata/x%d"}`, i)
	}
	_, err = b.patch(api.Pods, "web-1", "", types.JSONPatchType, doubled+`]`)
	assert.True(t, apierrors.IsInvalid(err), "%v", err)
	_, err = b.patch(api.Pods, "web-1", "", types.JSONPatchType,
		`[`+strings.Repeat(`{"op":"test","path":"/kind","value":"Pod"},`, maxPatchOperations)+`{"op":"remove","path":"/a"}]`)
	assert.ErrorContains(t, err, "The allowed maximum operations in a JSON patch is 10000, got 10001")
	_, err = b.patch(api.Pods, "web-1", "", types.MergePatchType, strings.Repeat(" ", maxRequestBytes)+`{}`)
	assert.ErrorContains(t, err, "limit is 3145728")
}

func TestStrategicMergeSupportsNumericKeys(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(&corev1.Service{Namespace: "default", Name: "web",
		Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(80)}}}})
	require.NoError(t, err)
	resp, err := b.patch(api.Services, "web", "", types.StrategicMergePatchType,
		`{"spec":{"$setElementOrder/ports":[{"port":80}],"ports":[{"port":80,"targetPort":8080}]}}`)
	require.NoError(t, err)
	ports := resp.Object.(*corev1.Service).Spec.Ports
	require.Len(t, ports, 1)
	assert.Equal(t, "8080", ports[0].TargetPort.String())
}

func TestSpecAndStatusAreUpdatedSeparately(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(newDeployment("web", 3))
	require.NoError(t, err)
	resp, err := b.patch(api.Deployments, "web", "status", types.MergePatchType,
		`{"spec":{"replicas":7},"status":{"replicas":2}}`)
	require.NoError(t, err)
	d := resp.Object.(*appsv1.Deployment)
	assert.Equal(t, int32(3), *d.Spec.Replicas)
	assert.Equal(t, int32(2), d.Status.Replicas)
	assert.Equal(t, int64(1), d.Generation)
	resp, err = b.patch(api.Deployments, "web", "", types.MergePatchType,
		`{"spec":{"replicas":5},"status":{"replicas":9}}`)
	require.NoError(t, err)
	d = resp.Object.(*appsv1.Deployment)
	assert.Equal(t, int32(5), *d.Spec.Replicas)
	assert.Equal(t, int32(2), d.Status.Replicas)
	assert.Equal(t, int64(2), d.Generation)
}

func newDeployment(name string, replicas int32) *appsv1.Deployment {
	set := map[string]string{"app": name}
	return &appsv1.Deployment{Name: name, Namespace: "default",
		Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: set},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: set}, Spec: newPod("x").Spec}}}
}

func TestScaleIsReadAndWritten(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(newDeployment("web", 3))
	require.NoError(t, err)
	r := &api.Request{Verb: api.Get, Resource: api.Deployments, Namespace: "default", Name: "web", Subresource: "scale"}
	resp, err := b.request(r)
	require.NoError(t, err)
	scale := resp.Object.(*autoscalingv1.Scale)
	assert.Equal(t, int32(3), scale.Spec.Replicas)
	assert.Equal(t, "app=web", scale.Status.Selector)
	scale.Spec.Replicas = 6
	_, err = b.request(&api.Request{Verb: api.Update, Resource: api.Deployments, Namespace: "default", Name: "web",
		Subresource: "scale", Object: scale})
	require.NoError(t, err)
	resp, err = b.patch(api.Deployments, "web", "scale", types.MergePatchType, `{"spec":{"replicas":8}}`)
	require.NoError(t, err)
	assert.Equal(t, int32(8), resp.Object.(*autoscalingv1.Scale).Spec.Replicas)
	resp, err = b.get(api.Deployments, "web")
	require.NoError(t, err)
	assert.Equal(t, int64(3), resp.Object.GetGeneration())
}

func TestTerminatingNamespaceRejectsCreates(t *testing.T) {
	b := newFixture(t).waitReady()
	ns := &corev1.Namespace{Name: "shop"}
	_, err := b.create(ns)
	require.NoError(t, err)
	b.advanceBy(time.Second)
	remove := func(name string) (*api.Response, error) {
		return b.request(&api.Request{Verb: api.Delete, Resource: api.Namespaces, Name: name})
	}
	resp, err := remove("shop")
	require.NoError(t, err)
	ending := resp.Object.(*corev1.Namespace)
	assert.Equal(t, corev1.NamespaceTerminating, ending.Status.Phase)
	b.advanceBy(time.Second)
	cm := newConfigMap("cm")
	cm.Namespace = "shop"
	_, err = b.create(cm)
	assert.EqualError(t, err, `configmaps "cm" is forbidden: unable to create new content in namespace shop because `+
		`it is being terminated`)
	final := ending.DeepCopy()
	final.Spec.Finalizers = nil
	_, err = b.request(&api.Request{Verb: api.Update, Resource: api.Namespaces, Subresource: "finalize", Name: "shop",
		Object: final})
	require.NoError(t, err)
	_, err = b.request(&api.Request{Verb: api.Get, Resource: api.Namespaces, Name: "shop"})
	assert.True(t, apierrors.IsNotFound(err), "%v", err)
	_, err = remove("kube-system")
	assert.EqualError(t, err, `namespaces "kube-system" is forbidden: this namespace may not be deleted`)
}

// An update that removes a terminating object's last finalizer deletes the object but returns it as updated, so that
// kubectl prints "patched" rather than "no change".
func TestRemovingLastFinalizerReturnsUpdatedObject(t *testing.T) {
	b := newFixture(t).waitReady()
	held := newConfigMap("held")
	held.Finalizers = []string{"example.com/hold"}
	_, err := b.create(held)
	require.NoError(t, err)
	resp, err := b.request(&api.Request{Verb: api.Delete, Resource: api.ConfigMaps, Namespace: "default", Name: "held"})
	require.NoError(t, err)
	free := resp.Object.DeepCopyObject().(*corev1.ConfigMap)
	require.NotNil(t, free.DeletionTimestamp)
	free.Finalizers = nil
	resp, err = b.request(&api.Request{Verb: api.Update, Resource: api.ConfigMaps, Namespace: "default", Name: "held",
		Object: free})
	require.NoError(t, err)
	assert.Empty(t, resp.Object.GetFinalizers())
	_, err = b.get(api.ConfigMaps, "held")
	assert.True(t, apierrors.IsNotFound(err), "%v", err)
}

func TestServicesGetUniqueClusterIPs(t *testing.T) {
	b := newFixture(t).waitReady()
	seen := map[string]bool{}
	for _, name := range []string{"a", "b", "c"} {
		resp, err := b.create(&corev1.Service{Name: name, Namespace: "default",
			Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, Ports: []corev1.ServicePort{{Port: 80}}}})
		require.NoError(t, err)
		svc := resp.Object.(*corev1.Service)
		assert.Regexp(t, `^10\.(9[6-9]|10[0-9]|11[01])\.`, svc.Spec.ClusterIP)
		assert.False(t, seen[svc.Spec.ClusterIP])
		seen[svc.Spec.ClusterIP] = true
		assert.GreaterOrEqual(t, svc.Spec.Ports[0].NodePort, int32(30000))
	}
	taken := b.countKeys(api.IPAddresses.EtcdPrefix)
	_, err := b.request(&api.Request{Verb: api.Delete, Resource: api.Services, Namespace: "default", Name: "a"})
	require.NoError(t, err)
	b.advanceBy(time.Second)
	assert.Equal(t, taken-1, b.countKeys(api.IPAddresses.EtcdPrefix))
}

func (f *serverFixture) countKeys(prefix string) int {
	return len(f.etcd.inRange([]byte(prefix), prefixEnd(prefix)))
}

func TestEventsAreStoredForAnHour(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(&corev1.Event{Name: "web-1.1", Namespace: "default",
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Name: "web-1", Namespace: "default"}, Reason: "Killing",
		Type: "Normal"})
	require.NoError(t, err)
	assert.NotZero(t, b.etcd.keys["/registry/events/default/web-1.1"].Lease)
}

func TestCompactionLagsByOneInterval(t *testing.T) {
	b := newFixture(t).waitReady()
	b.advanceBy(5*time.Minute + time.Second)
	assert.Zero(t, b.etcd.compactedRevision, "the first time nothing is known of five minutes ago")
	at := b.etcd.revision
	b.advanceBy(5 * time.Minute)
	assert.InDelta(t, at, b.etcd.compactedRevision, 5)
}

// createPDB creates a PodDisruptionBudget for app=web with the given status.
func (f *serverFixture) createPDB(name string, allowed, healthy, desired int32) {
	f.t.Helper()
	resp, err := f.create(&policyv1.PodDisruptionBudget{Name: name, Namespace: "default",
		Spec: policyv1.PodDisruptionBudgetSpec{MinAvailable: new(intstr.FromInt32(desired)),
			Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}})
	require.NoError(f.t, err)
	pdb := resp.Object.DeepCopyObject().(*policyv1.PodDisruptionBudget)
	pdb.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: pdb.Generation, DisruptionsAllowed: allowed,
		CurrentHealthy: healthy, DesiredHealthy: desired, ExpectedPods: 4}
	_, err = f.request(&api.Request{Verb: api.Update, Resource: api.PodDisruptionBudgets, Subresource: "status",
		Namespace: "default", Name: name, Object: pdb})
	require.NoError(f.t, err)
}

// createRunningPod creates a bound, running pod with the label app=web.
func (f *serverFixture) createRunningPod(name, ready string) {
	f.t.Helper()
	pod := newPod(name)
	pod.Labels = map[string]string{"app": "web"}
	_, err := f.create(pod)
	require.NoError(f.t, err)
	require.NoError(f.t, f.bindPod(name, "worker-1"))
	_, err = f.patch(api.Pods, name, "status", types.MergePatchType,
		`{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"`+ready+`"}]}}`)
	require.NoError(f.t, err)
}

func (f *serverFixture) evict(name string) error {
	f.t.Helper()
	_, err := f.rawRequest(&api.Request{Verb: api.Create, Resource: api.Pods, Subresource: "eviction", Namespace: "default",
		Name: name, Object: &policyv1.Eviction{Name: name, Namespace: "default"}})
	return err
}

func TestEvictionConsumesPDBUntilRefused(t *testing.T) {
	b := newFixture(t).waitReady()
	b.createRunningPod("web-1", "True")
	b.createRunningPod("web-2", "True")
	b.createPDB("web", 1, 4, 3)
	require.NoError(t, b.evict("web-1"))
	resp, err := b.get(api.Pods, "web-1")
	require.NoError(t, err)
	pod := resp.Object.(*corev1.Pod)
	require.NotNil(t, pod.DeletionTimestamp)
	last := pod.Status.Conditions[len(pod.Status.Conditions)-1]
	assert.Equal(t, "EvictionByEvictionAPI", last.Reason)
	resp, err = b.get(api.PodDisruptionBudgets, "web")
	require.NoError(t, err)
	assert.Contains(t, resp.Object.(*policyv1.PodDisruptionBudget).Status.DisruptedPods, "web-1",
		"or the controller would count on it until it sees the deletion")
	err = b.evict("web-2")
	require.True(t, apierrors.IsTooManyRequests(err), "%v", err)
	assert.EqualError(t, err, evictionRefusedMessage)
	_, retry := apierrors.SuggestsClientDelay(err)
	assert.False(t, retry)
}

func TestEvictionWithADryRunInItsBodyChangesNothing(t *testing.T) {
	b := newFixture(t).waitReady()
	b.createRunningPod("web-1", "True")
	b.createPDB("web", 1, 4, 3)
	_, err := b.rawRequest(&api.Request{Verb: api.Create, Resource: api.Pods, Subresource: "eviction", Namespace: "default",
		Name: "web-1", Object: &policyv1.Eviction{Name: "web-1",
			DeleteOptions: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}}})
	require.NoError(t, err)
	resp, err := b.get(api.Pods, "web-1")
	require.NoError(t, err)
	assert.Nil(t, resp.Object.GetDeletionTimestamp())
	resp, err = b.get(api.PodDisruptionBudgets, "web")
	require.NoError(t, err)
	assert.Empty(t, resp.Object.(*policyv1.PodDisruptionBudget).Status.DisruptedPods)
}

func TestEvictionErrorExplainsPDBRefusal(t *testing.T) {
	b := newFixture(t).waitReady()
	b.createRunningPod("web-1", "True")
	b.createPDB("web", 0, 4, 4)
	err := b.evict("web-1")
	require.Error(t, err)
	cause := err.(*apierrors.StatusError).ErrStatus.Details.Causes[0]
	assert.Equal(t, "The disruption budget web needs 4 healthy pods and has 4 currently", cause.Message)
	b.createPDB("web2", 1, 4, 1)
	assert.EqualError(t, b.evict("web-1"),
		"This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.")
}

func TestUnreadyPodIsEvictedWhilePDBIsSatisfied(t *testing.T) {
	b := newFixture(t).waitReady()
	b.createRunningPod("web-1", "False")
	b.createPDB("web", 0, 3, 3)
	require.NoError(t, b.evict("web-1"))
}

// An unready pod may be about to become ready, so it cannot be evicted while the PDB has fewer healthy pods than it
// requires.
func TestUnreadyPodIsNotEvictedWhilePDBIsViolated(t *testing.T) {
	b := newFixture(t).waitReady()
	b.createRunningPod("web-1", "False")
	b.createPDB("web", 0, 2, 3)
	assert.True(t, apierrors.IsTooManyRequests(b.evict("web-1")))
}

// After a PDB's spec changes, its status is stale. No pod can be evicted until the disruption controller has updated
// it.
func TestEvictionWaitsForUpdatedPDBStatus(t *testing.T) {
	b := newFixture(t).waitReady()
	b.createRunningPod("web-1", "True")
	b.createPDB("web", 1, 4, 3)
	_, err := b.patch(api.PodDisruptionBudgets, "web", "", types.MergePatchType, `{"spec":{"minAvailable":4}}`)
	require.NoError(t, err)
	err = b.evict("web-1")
	require.True(t, apierrors.IsTooManyRequests(err), "%v", err)
	seconds, retry := apierrors.SuggestsClientDelay(err)
	assert.Equal(t, []any{10, true}, []any{seconds, retry})
}

// Up to v1.19, evicting an unready pod also consumed the PDB. Since v1.20, it does not.
func TestOldReleasesCheckPDBForUnreadyPods(t *testing.T) {
	for minor, refused := range map[int]bool{12: true, 19: true, 20: false} { // any order: each release has its own server
		b := newFixtureForRelease(t, minor).waitReady()
		b.createRunningPod("web-1", "False")
		b.createPDB("web", 0, 3, 3)
		assert.Equal(t, refused, apierrors.IsTooManyRequests(b.evict("web-1")), "v1.%d", minor)
	}
}

// Since v1.33, pods have a generation, which spec changes and being marked for deletion both increment.
func TestPodGenerationIncrements(t *testing.T) {
	for minor, want := range map[int][3]int64{32: {0, 0, 0}, 36: {1, 2, 3}} { // any order: each release has its own server
		b := newFixtureForRelease(t, minor).waitReady()
		b.createBoundPod("web-1", "worker-1")
		resp, err := b.get(api.Pods, "web-1")
		require.NoError(t, err)
		assert.Equal(t, want[0], resp.Object.GetGeneration())
		resp, err = b.patch(api.Pods, "web-1", "", types.MergePatchType, `{"spec":{"activeDeadlineSeconds":100}}`)
		require.NoError(t, err)
		assert.Equal(t, want[1], resp.Object.GetGeneration())
		require.NoError(t, b.deletePod("web-1", nil))
		resp, err = b.get(api.Pods, "web-1")
		require.NoError(t, err)
		assert.Equal(t, want[2], resp.Object.GetGeneration())
	}
}

// A second delete can shorten the grace period. If the shorter period has already expired, the deletionTimestamp
// becomes the current time and the deletion stays graceful.
func TestShorterGraceNeverEndsInThePast(t *testing.T) {
	b := newFixture(t).waitReady()
	b.createBoundPod("web-1", "worker-1")
	require.NoError(t, b.deletePod("web-1", ptr.To[int64](600)))
	b.advanceBy(10 * time.Second)
	require.NoError(t, b.deletePod("web-1", ptr.To[int64](60)))
	resp, err := b.get(api.Pods, "web-1")
	require.NoError(t, err)
	assert.EqualValues(t, 60, *resp.Object.GetDeletionGracePeriodSeconds())
	b.advanceBy(20 * time.Second)
	require.NoError(t, b.deletePod("web-1", ptr.To[int64](5)))
	resp, err = b.get(api.Pods, "web-1")
	require.NoError(t, err)
	assert.EqualValues(t, 1, *resp.Object.GetDeletionGracePeriodSeconds())
	assert.WithinDuration(t, b.kernel.WallClockTime(b.kernel.Now()), resp.Object.GetDeletionTimestamp().Time, 2*time.Second)
	require.NoError(t, b.deletePod("web-1", ptr.To[int64](0)))
	_, err = b.get(api.Pods, "web-1")
	assert.True(t, apierrors.IsNotFound(err))
}
