package controllers

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// serviceDisturbance changes an input of the syncs of the Service web. slice is a copy of one of its slices.
type serviceDisturbance struct {
	name  string
	apply func(b *controllerFixture, slice *discoveryv1.EndpointSlice)
}

func serviceDisturbances() []serviceDisturbance {
	return []serviceDisturbance{
		{"slice deleted", func(b *controllerFixture, slice *discoveryv1.EndpointSlice) { b.server.Remove(slice) }},
		{"slice orphaned", func(b *controllerFixture, slice *discoveryv1.EndpointSlice) {
			slice.OwnerReferences = nil
			b.server.Put(slice)
		}},
		{"slice rolled back within its generation", func(b *controllerFixture, slice *discoveryv1.EndpointSlice) {
			slice.Endpoints = nil
			b.server.Put(slice)
		}},
		{"slice deleted while the watch is down", func(b *controllerFixture, slice *discoveryv1.EndpointSlice) {
			b.server.BreakWatches(apierrors.NewResourceExpired("too old"))
			b.server.Remove(slice)
			b.server.Compact()
		}},
		// As upstream, a controller that has itself written the slice would take its cache for stale from then on.
		{"slice relabeled after a restart", func(b *controllerFixture, slice *discoveryv1.EndpointSlice) {
			b.advanceTo(time.Duration(b.kernel.Now()) + time.Second)
			b.start()
			b.advanceTo(time.Duration(b.kernel.Now()) + 5*time.Second)
			slice.Labels[discoveryv1.LabelServiceName] = "other"
			b.server.Put(slice)
		}},
		{"slice of another client", func(b *controllerFixture, slice *discoveryv1.EndpointSlice) {
			slice.Name = fmt.Sprint("copy-", b.server.Revision)
			slice.UID = ""
			b.server.Put(slice)
		}},
		{"Endpoints edited", func(b *controllerFixture, _ *discoveryv1.EndpointSlice) {
			endpoints := b.server.Get(api.Endpoints, "default", "web").(*corev1.Endpoints).DeepCopy()
			endpoints.Subsets[0].Addresses = endpoints.Subsets[0].Addresses[:1]
			b.server.Put(endpoints)
		}},
		{"zone changed", func(b *controllerFixture, _ *discoveryv1.EndpointSlice) {
			node := b.server.Get(api.Nodes, "", "n1").(*corev1.Node).DeepCopy()
			node.Labels[corev1.LabelTopologyZone] = fmt.Sprint("zone-", b.server.Revision)
			b.server.Put(node)
		}},
		{"pod bound after it got its address", func(b *controllerFixture, _ *discoveryv1.EndpointSlice) {
			pod := b.pod("web-1").DeepCopy()
			pod.Spec.NodeName = "n2"
			b.server.Put(pod)
		}},
		{"write failed", func(b *controllerFixture, _ *discoveryv1.EndpointSlice) {
			failed := map[*api.Resource]bool{}
			b.server.FailRequest = func(r *api.Request) error {
				if r.Verb == api.List || r.Resource != api.EndpointSlices && r.Resource != api.Endpoints || failed[r.Resource] {
					return nil
				}
				failed[r.Resource] = true
				return errors.New("etcd is unavailable")
			}
			b.addBackendPod(len(b.pods()) + 1)
		}},
	}
}

// newServiceFixture returns a cluster at 10s in which the Service web has three pods on n1, and its slices hold two endpoints each.
func newServiceFixture(t *testing.T, seed uint64) *controllerFixture {
	b := newFixture(t, seed, "v1.36")
	b.options.MaxEndpointsPerSlice = 2
	b.addNodes(2)
	for i := 1; i <= 3; i++ {
		b.addBackendPod(i)
	}
	b.addService("web", map[string]string{"app": "web"})
	b.start()
	b.advanceTo(10 * time.Second)
	return b
}

// requireNextSyncIsRight causes a sync of web by adding a pod, and compares the result with the pods and their Nodes.
func (f *controllerFixture) requireNextSyncIsRight() {
	f.addBackendPod(len(f.pods()) + 1)
	f.advanceTo(time.Duration(f.kernel.Now()) + 40*time.Second)
	var wantInSlices, wantInEndpoints, inSlices, inEndpoints []string
	for _, pod := range f.pods() {
		zone := f.server.Get(api.Nodes, "", pod.Spec.NodeName).GetLabels()[corev1.LabelTopologyZone]
		wantInSlices = append(wantInSlices, pod.Name+" "+pod.Spec.NodeName+" "+zone)
		wantInEndpoints = append(wantInEndpoints, pod.Name+" "+pod.Spec.NodeName)
	}
	for _, slice := range f.slicesOf("web") {
		for _, e := range slice.Endpoints {
			inSlices = append(inSlices, e.TargetRef.Name+" "+*e.NodeName+" "+ptr.Deref(e.Zone, ""))
		}
	}
	for _, a := range f.server.Get(api.Endpoints, "default", "web").(*corev1.Endpoints).Subsets[0].Addresses {
		inEndpoints = append(inEndpoints, a.TargetRef.Name+" "+*a.NodeName)
	}
	require.ElementsMatch(f.t, wantInSlices, inSlices)
	require.ElementsMatch(f.t, wantInEndpoints, inEndpoints)
}

// Upstream computes every sync from all pods, so the next sync repairs whatever has happened in between.
func TestNextSyncOfAServiceSeesEveryChange(t *testing.T) {
	for _, d := range serviceDisturbances() {
		t.Run(d.name, func(t *testing.T) {
			b := newServiceFixture(t, 1)
			d.apply(b, b.slicesOf("web")[0].DeepCopy())
			b.advanceTo(20 * time.Second)
			b.requireNextSyncIsRight()
		})
	}
}

// The same holds for several changes, of which some arrive while a sync is writing.
func TestNextSyncOfAServiceSeesRandomChanges(t *testing.T) {
	all := serviceDisturbances()
	for seed := range uint64(30) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			b := newServiceFixture(t, seed)
			for range 3 {
				b.addBackendPod(len(b.pods()) + 1)
				b.advanceTo(time.Duration(b.kernel.Now()) + time.Duration(random.IntN(5000))*time.Microsecond)
				d, existing := all[random.IntN(len(all))], b.slicesOf("web")
				t.Log(d.name)
				d.apply(b, existing[random.IntN(len(existing))].DeepCopy())
				b.advanceTo(time.Duration(b.kernel.Now()) + time.Minute)
				b.requireNextSyncIsRight()
			}
		})
	}
}

func TestPodsOfADeletedNodeLeaveTheSlicesAtTheNextSync(t *testing.T) {
	b := newServiceFixture(t, 1)
	b.crashNodes("n1")
	b.server.Remove(b.server.Get(api.Nodes, "", "n1"))
	b.advanceTo(12 * time.Second)
	require.Len(t, b.slicesOf("web"), 2, "the deletion does not cause a sync")

	pod := b.addPod("elsewhere", "n2").DeepCopy()
	pod.Labels = map[string]string{"app": "web"}
	pod.Status.PodIP = "10.244.1.1"
	b.server.Put(pod)
	b.advanceTo(13 * time.Second)
	require.Len(t, b.slicesOf("web"), 1)
	require.Len(t, b.slicesOf("web")[0].Endpoints, 1)
}

// After a restore of etcd, a relist can show another template under the same generation.
func TestPodsAreRecountedForAnotherTemplateOfTheSameGeneration(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addReplicaSet("web", 2)
	b.runNewPods(b.addNodes(1)...)
	b.start()
	b.advanceTo(10 * time.Second)
	rs := b.server.Get(api.ReplicaSets, "default", "web").(*appsv1.ReplicaSet).DeepCopy()
	require.EqualValues(t, 2, rs.Status.FullyLabeledReplicas)
	rs.Spec.Template.Labels["tier"] = "front"
	b.server.Put(rs)
	b.advanceTo(20 * time.Second)
	require.Zero(t, b.server.Get(api.ReplicaSets, "default", "web").(*appsv1.ReplicaSet).Status.FullyLabeledReplicas)
}
