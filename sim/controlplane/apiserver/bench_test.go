package apiserver

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// BenchmarkLeaseRenewal measures one kubelet heartbeat: request, admission, storage, watch cache and response. It uses
// a fake etcd, so it measures only the API server.
func BenchmarkLeaseRenewal(b *testing.B) {
	bench := newFixture(b).waitReady()
	runLeaseRenewalBenchmark(b, bench)
}

// BenchmarkLeaseRenewalThroughRaft is like BenchmarkLeaseRenewal, but uses a full simulated etcd member.
func BenchmarkLeaseRenewalThroughRaft(b *testing.B) {
	pl := newHAFixture(b, 1)
	pl.startServer(1)
	pl.advanceBy(8 * time.Second)
	pl.client = pl.clientOf("cp-1")
	runLeaseRenewalBenchmark(b, pl.serverFixture)
}

func runLeaseRenewalBenchmark(b *testing.B, bench *serverFixture) {
	resp, err := bench.create(&coordinationv1.Lease{
		Name: "worker-1", Namespace: corev1.NamespaceNodeLease,
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new("worker-1"), LeaseDurationSeconds: ptr.To[int32](40),
			RenewTime: new(metav1.NewMicroTime(time.Unix(0, 0)))}})
	require.NoError(b, err)
	w := bench.watch(&api.Request{Resource: api.Leases, ResourceVersion: "0"})
	bench.advanceBy(time.Second)
	b.ReportAllocs()
	b.ResetTimer()
	done := false
	bench.clientProcess.Go("kubelet", func(p *sim.Proc) {
		lease := resp.Object.(*coordinationv1.Lease)
		for range b.N {
			lease = lease.DeepCopy()
			lease.Spec.RenewTime = new(metav1.NewMicroTime(time.Unix(0, int64(p.Now()))))
			lease, err = api.UpdateObject(p, bench.client, lease)
			require.NoError(b, err)
			w.events = w.events[:0]
		}
		done = true
	})
	for !done {
		if _, err := bench.kernel.Step(); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkPodEventAmong5000Kubelets measures one pod update while 5000 kubelets each watch their own node's pods.
func BenchmarkPodEventAmong5000Kubelets(b *testing.B) {
	bench := newFixture(b).waitReady()
	for i := range 5000 {
		kubelet := controlplane.NewClient(bench.clientProcess, controlplane.ClientConfig{Server: "https://cp-1:6443"})
		kubelet.Watch(&api.Request{Verb: api.Watch, Resource: api.Pods, ResourceVersion: "0",
			FieldSelector: fields.ParseSelectorOrDie(fmt.Sprintf("spec.nodeName=worker-%d", i))},
			func(api.WatchEvent) {}, func(error) {})
	}
	bench.createBoundPod("web-1", "worker-7")
	resp, err := bench.get(api.Pods, "web-1")
	require.NoError(b, err)
	b.ReportAllocs()
	b.ResetTimer()
	done := false
	bench.clientProcess.Go("writer", func(p *sim.Proc) {
		pod := resp.Object.(*corev1.Pod)
		for i := range b.N {
			pod = pod.DeepCopy()
			pod.Annotations = map[string]string{"n": fmt.Sprint(i)}
			pod, err = api.UpdateObject(p, bench.client, pod)
			require.NoError(b, err)
		}
		done = true
	})
	for !done {
		if _, err := bench.kernel.Step(); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkStatusPatch measures a kubelet's strategic merge patch of a pod's status.
func BenchmarkStatusPatch(b *testing.B) {
	bench := newFixture(b).waitReady()
	bench.createBoundPod("web-1", "worker-1")
	b.ReportAllocs()
	b.ResetTimer()
	done := false
	bench.clientProcess.Go("kubelet", func(p *sim.Proc) {
		for i := range b.N {
			patch := fmt.Sprintf(`{"status":{"phase":"Running","podIP":"10.244.0.%d"}}`, i%200+1)
			_, err := api.PatchObject[*corev1.Pod](p, bench.client, api.PatchOptions{Namespace: "default", Name: "web-1",
				Subresource: "status", Type: "application/strategic-merge-patch+json"}, []byte(patch))
			require.NoError(b, err)
		}
		done = true
	})
	for !done {
		if _, err := bench.kernel.Step(); err != nil {
			b.Fatal(err)
		}
	}
}
