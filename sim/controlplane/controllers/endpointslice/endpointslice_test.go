package endpointslice

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"pgregory.net/rapid"

	"ksim/sim/api"
)

func newTestReconciler(minor, limit int) *Reconciler {
	node := func(name string) *corev1.Node {
		if name == "gone" {
			return nil
		}
		return &corev1.Node{Name: name}
	}
	return &Reconciler{Release: api.ReleaseOf(minor), ControllerName: "test", MaxPerSlice: limit, GetNode: node}
}

func testService(target intstr.IntOrString) *corev1.Service {
	return &corev1.Service{Namespace: "default", Name: "web", UID: "service",
		Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.9", Selector: map[string]string{"app": "web"},
			Ports: []corev1.ServicePort{{Port: 80, TargetPort: target, Protocol: corev1.ProtocolTCP}}}}
}

func testPod(i int, port int32, ready bool) *corev1.Pod {
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	return &corev1.Pod{Namespace: "default", Name: fmt.Sprintf("web-%03d", i),
		UID: types.UID(fmt.Sprint("uid-", i)),
		Spec: corev1.PodSpec{NodeName: "n1", Containers: []corev1.Container{{Ports: []corev1.ContainerPort{{Name: "http",
			ContainerPort: port, Protocol: corev1.ProtocolTCP}}}}},
		Status: corev1.PodStatus{PodIP: fmt.Sprintf("10.244.%d.%d", i/250, i%250), Phase: corev1.PodRunning,
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: status}}}}
}

func testPods(from, to int) (list []*corev1.Pod) {
	for i := from; i < to; i++ {
		list = append(list, testPod(i, 8080, true))
	}
	return list
}

// applySliceChanges returns the slices that result from applying c, as an API server would.
func applySliceChanges(existing []*discoveryv1.EndpointSlice, c SliceChanges, next *int) []*discoveryv1.EndpointSlice {
	named := func(s *discoveryv1.EndpointSlice) func(*discoveryv1.EndpointSlice) bool {
		return func(other *discoveryv1.EndpointSlice) bool { return other.Name == s.Name }
	}
	after := slices.Clone(existing)
	for _, s := range c.Delete {
		after = slices.DeleteFunc(after, named(s))
	}
	for _, s := range c.Update {
		after[slices.IndexFunc(after, named(s))] = s
	}
	for _, s := range c.Create {
		*next++
		s.Name = fmt.Sprintf("%s%03d", s.GenerateName, *next)
		after = append(after, s)
	}
	return after
}

func sliceSizes(list []*discoveryv1.EndpointSlice) (sizes []int) {
	for _, s := range list {
		sizes = append(sizes, len(s.Endpoints))
	}
	return sizes
}

// New endpoints go first into slices that are being updated anyway, then into the slice that they fill best, and only
// then into new slices. Slices are not rebalanced when endpoints are removed.
func TestAsFewSlicesAsPossibleChange(t *testing.T) {
	r := newTestReconciler(36, 100)
	service := testService(intstr.FromInt32(80))
	next := 0
	step := func(existing []*discoveryv1.EndpointSlice, list []*corev1.Pod) ([]*discoveryv1.EndpointSlice, SliceChanges) {
		c, err := r.Reconcile(service, SelectedPods{List: list}, existing)
		require.NoError(t, err)
		return applySliceChanges(existing, c, &next), c
	}
	list, _ := step(nil, testPods(0, 250))
	require.Equal(t, []int{100, 100, 50}, sliceSizes(list))
	list, c := step(list, slices.Concat(testPods(5, 110), testPods(120, 250)))
	require.Equal(t, []int{95, 90, 50}, sliceSizes(list))
	require.Len(t, c.Update, 2)
	list, c = step(list, slices.Concat(testPods(5, 110), testPods(120, 258)))
	require.Equal(t, []int{95, 98, 50}, sliceSizes(list), "eight fit best where ten are missing")
	require.Len(t, c.Update, 1)
	list, _ = step(list, nil)
	require.Equal(t, []int{0}, sliceSizes(list))
	assert.Empty(t, list[0].Ports, "the placeholder of a Service without pods has no ports")
	_, c = step(list, nil)
	assert.Empty(t, slices.Concat(c.Create, c.Update, c.Delete))
}

// Pods that resolve a named port to different numbers are put in different slices.
func TestNamedPortsSplitSlices(t *testing.T) {
	r, service := newTestReconciler(36, 100), testService(intstr.FromString("http"))
	list := []*corev1.Pod{testPod(1, 8080, true), testPod(2, 9090, true), testPod(3, 8080, true)}
	c, err := r.Reconcile(service, SelectedPods{List: list}, nil)
	require.NoError(t, err)
	require.Equal(t, []int{2, 1}, sliceSizes(c.Create))
	assert.EqualValues(t, 9090, *c.Create[1].Ports[0].Port)
	subsets := ComputeSubsets(r.Release, service, list)
	require.Len(t, subsets, 2)
}

// Since v1.25, a pod whose Node is missing is skipped. Before that, it blocked all updates for its Service.
func TestPodOnMissingNodeIsSkippedSinceV125(t *testing.T) {
	lost := testPod(2, 80, true)
	lost.Spec.NodeName = "gone"
	list, service := []*corev1.Pod{testPod(1, 80, true), lost}, testService(intstr.FromInt32(80))
	c, err := newTestReconciler(25, 100).Reconcile(service, SelectedPods{List: list}, nil)
	require.ErrorContains(t, err, "skipping Pod web-002 for Service default/web: Node gone Not Found")
	require.Equal(t, []int{1}, sliceSizes(c.Create))
	c, err = newTestReconciler(24, 100).Reconcile(service, SelectedPods{List: list}, nil)
	require.Error(t, err)
	require.Empty(t, c.Create)
}

// Since v1.22, terminating pods are listed as endpoints, but never as ready.
func TestTerminatingPods(t *testing.T) {
	pod, service := testPod(1, 80, true), testService(intstr.FromInt32(80))
	pod.DeletionTimestamp = &metav1.Time{}
	c, _ := newTestReconciler(22, 100).Reconcile(service, SelectedPods{List: []*corev1.Pod{pod}}, nil)
	conditions := c.Create[0].Endpoints[0].Conditions
	assert.Equal(t, []bool{false, true, true}, []bool{*conditions.Ready, *conditions.Serving, *conditions.Terminating})
	c, _ = newTestReconciler(21, 100).Reconcile(service, SelectedPods{List: []*corev1.Pod{pod}}, nil)
	assert.Empty(t, c.Create[0].Endpoints)
}

// Endpoints are limited to 1000 addresses, and not ready addresses are dropped first. Up to v1.21 there was no limit.
func TestEndpointsAreTruncated(t *testing.T) {
	service, list := testService(intstr.FromInt32(80)), testPods(0, 990)
	for i := 990; i < 1040; i++ {
		list = append(list, testPod(i, 80, false))
	}
	subsets := ComputeSubsets(api.ReleaseOf(36), service, list)
	require.True(t, TruncateSubsets(subsets))
	ready, notReady := countAddresses(subsets)
	assert.Equal(t, []int{990, 10}, []int{ready, notReady})
	assert.False(t, TruncateSubsets(subsets))
}

// Reconciling only the changed pods gives the same result as reconciling all pods.
func TestIncrementalReconcileMatchesFullReconcile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newTestReconciler(36, 3)
		service := testService(intstr.FromString("http"))
		next := 0
		all := map[string]*corev1.Pod{}
		var slicesNow []*discoveryv1.EndpointSlice
		var subsets []corev1.EndpointSubset
		for range rapid.IntRange(1, 8).Draw(t, "rounds") {
			changed, list := map[string]time.Time{}, []*corev1.Pod(nil)
			for _, i := range rapid.SliceOfNDistinct(rapid.IntRange(0, 12), 0, 6, rapid.ID[int]).Draw(t, "changed") {
				pod := testPod(i, rapid.SampledFrom([]int32{80, 80, 81}).Draw(t, "port"), rapid.Bool().Draw(t, "ready"))
				changed[pod.Name] = time.Time{}
				delete(all, pod.Name)
				if rapid.Bool().Draw(t, "there") {
					all[pod.Name] = pod
					list = append(list, pod)
				}
			}
			c, err := r.Reconcile(service, SelectedPods{List: list, Changed: changed}, slicesNow)
			require.NoError(t, err)
			slicesNow = applySliceChanges(slicesNow, c, &next)
			whole := []*corev1.Pod{}
			for _, pod := range all { // any order: results are sorted before they are compared
				whole = append(whole, pod)
			}
			if amended, ok := UpdateSubsetsIncrementally(r.Release, service, SelectedPods{List: list, Changed: changed}, subsets); ok {
				require.Equal(t, fmt.Sprint(formatSubsets(ComputeSubsets(r.Release, service, whole))), fmt.Sprint(formatSubsets(amended)))
			}
			subsets = ComputeSubsets(r.Release, service, whole)
			require.Equal(t, formatPods(whole), formatSlices(t, slicesNow))
		}
	})
}

func formatSubsets(subsets []corev1.EndpointSubset) (all []string) {
	for _, s := range subsets {
		text := fmt.Sprint(s.Ports[0].Port)
		for _, list := range [][]corev1.EndpointAddress{s.Addresses, s.NotReadyAddresses} {
			text += "/"
			for _, a := range list {
				text += " " + a.IP
			}
		}
		all = append(all, text)
	}
	return all
}

func formatPods(list []*corev1.Pod) string {
	var all []string
	for _, pod := range list {
		all = append(all, fmt.Sprint(pod.Name, pod.Spec.Containers[0].Ports[0].ContainerPort, isReady(pod)))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func formatSlices(t *rapid.T, list []*discoveryv1.EndpointSlice) string {
	var all []string
	require.NotEmpty(t, list)
	for _, s := range list {
		require.LessOrEqual(t, len(s.Endpoints), 3)
		require.True(t, len(s.Endpoints) > 0 || len(list) == 1)
		for _, e := range s.Endpoints {
			all = append(all, fmt.Sprint(e.TargetRef.Name, *s.Ports[0].Port, *e.Conditions.Ready))
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}
