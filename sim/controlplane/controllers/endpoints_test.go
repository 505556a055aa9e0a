package controllers

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim/api"
	"ksim/sim/controlplane/controllers/endpointslice"
)

func (f *controllerFixture) addService(name string, selector map[string]string) *corev1.Service {
	return f.server.Put(&corev1.Service{Namespace: "default", Name: name,
		Spec: corev1.ServiceSpec{Selector: selector, ClusterIP: "10.96.0.7", Ports: []corev1.ServicePort{{Port: 80,
			Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromInt32(80)}}}}).(*corev1.Service)
}

// addBackendPod creates a ready pod with an IP address and the label app=web.
func (f *controllerFixture) addBackendPod(i int) {
	pod := f.addPod(fmt.Sprint("web-", i), "n1").DeepCopy()
	pod.Labels = map[string]string{"app": "web"}
	pod.Status.PodIP = fmt.Sprint("10.244.0.", i)
	f.server.Put(pod)
}

func (f *controllerFixture) slicesOf(service string) (found []*discoveryv1.EndpointSlice) {
	for _, obj := range f.server.List(api.EndpointSlices) {
		if s := obj.(*discoveryv1.EndpointSlice); s.Labels[discoveryv1.LabelServiceName] == service {
			found = append(found, s)
		}
	}
	return found
}

// An external change to an EndpointSlice is reverted after one second. Deleting a Service deletes its Endpoints; its
// slices are left to the garbage collector.
func TestEndpointsFollowTheirService(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(1)
	b.addBackendPod(1)
	b.addBackendPod(2)
	service := b.addService("web", map[string]string{"app": "web"})
	b.start()
	b.advanceTo(10 * time.Second)
	require.Len(t, b.slicesOf("web"), 1)
	require.Len(t, b.slicesOf("web")[0].Endpoints, 2)
	endpoints := b.server.Get(api.Endpoints, "default", "web").(*corev1.Endpoints)
	assert.Equal(t, "endpoint-controller", endpoints.Labels["endpoints.kubernetes.io/managed-by"])

	edited := b.slicesOf("web")[0].DeepCopy()
	edited.Endpoints, edited.Generation = nil, edited.Generation+1
	b.server.Put(edited)
	b.advanceTo(10900 * time.Millisecond)
	require.Empty(t, b.slicesOf("web")[0].Endpoints)
	b.advanceTo(12 * time.Second)
	require.Len(t, b.slicesOf("web")[0].Endpoints, 2)

	b.server.Remove(service)
	b.advanceTo(13 * time.Second)
	require.Nil(t, b.server.Get(api.Endpoints, "default", "web"))
}

// If a pod is added to the Endpoints and then deleted before the controller's cache has seen that update, the pod stays listed, unless the
// controller detects that its cache is stale.
func TestOnlyFixedReleasesDetectAStaleEndpointsCache(t *testing.T) {
	for version, want := range map[string]int{"v1.27": 2, "v1.30.2": 2, "v1.30.3": 1, "v1.36": 1} { // any order: the cases are independent
		b := newFixture(t, 1, version)
		b.addNodes(1)
		b.addBackendPod(1)
		b.addService("web", map[string]string{"app": "web"})
		b.start()
		b.advanceTo(10 * time.Second)
		b.server.FailRequest = func(r *api.Request) error {
			if pod := b.server.Get(api.Pods, "default", "web-2"); pod != nil && r.Resource == api.Endpoints && r.Verb == api.Update {
				b.server.Remove(pod)
			}
			return nil
		}
		b.server.WatchDelay = map[*api.Resource]time.Duration{api.Endpoints: time.Second}
		b.addBackendPod(2)
		b.advanceTo(20 * time.Second)
		assert.Len(t, b.server.Get(api.Endpoints, "default", "web").(*corev1.Endpoints).Subsets[0].Addresses, want, version)
	}
}

// Since v1.19, manually created Endpoints of a Service without a selector are mirrored to an EndpointSlice, which is
// deleted with them.
func TestManualEndpointsAreMirrored(t *testing.T) {
	for _, version := range []string{"v1.18", "v1.19"} {
		b := newFixture(t, 1, version)
		b.addNodes(1)
		b.addService("db", nil)
		endpoints := b.server.Put(&corev1.Endpoints{Namespace: "default", Name: "db",
			Subsets: []corev1.EndpointSubset{{Addresses: []corev1.EndpointAddress{{IP: "192.0.2.7"}, {IP: "not an address"}},
				Ports: []corev1.EndpointPort{{Port: 5432, Protocol: corev1.ProtocolTCP}}}}})
		b.start()
		b.advanceTo(10 * time.Second)
		if version == "v1.18" {
			require.Empty(t, b.slicesOf("db"))
			continue
		}
		require.Len(t, b.slicesOf("db"), 1)
		assert.Equal(t, []string{"192.0.2.7"}, b.slicesOf("db")[0].Endpoints[0].Addresses)
		assert.Len(t, b.slicesOf("db")[0].Endpoints, 1)
		b.server.Remove(endpoints)
		b.advanceTo(12 * time.Second)
		require.Empty(t, b.slicesOf("db"))
	}
}

// The number of pods varies at random around the capacity of 1000 addresses.
func TestTruncatedEndpointsMatchAFullComputation(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(1)
	for i := range 1005 {
		b.addBackendPod(i)
	}
	service := b.addService("web", map[string]string{"app": "web"})
	b.start()
	b.advanceTo(10 * time.Second)
	random := rand.New(rand.NewPCG(1, 1))
	seen := map[bool]bool{}
	for step := range 80 {
		i := random.IntN(12)
		switch pod, exists := b.server.Get(api.Pods, "default", fmt.Sprint("web-", i)).(*corev1.Pod); {
		case !exists:
			b.addBackendPod(i)
		case random.IntN(4) == 0:
			pod = pod.DeepCopy()
			setPodCondition(pod, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse})
			b.server.Put(pod)
		default:
			b.server.Remove(pod)
		}
		b.advanceTo(time.Duration(11+step) * time.Second)
		want := endpointslice.ComputeSubsets(api.ReleaseOf(36), service, b.pods())
		seen[endpointslice.TruncateSubsets(want)] = true
		got := b.server.Get(api.Endpoints, "default", "web").(*corev1.Endpoints)
		require.True(t, sameSubsets(want, got.Subsets), "step %d", step)
	}
	require.Len(t, seen, 2, "the test must cover Endpoints with and without truncation")
}
