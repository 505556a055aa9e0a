package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/queue"
)

// BenchmarkSchedule measures only the scheduling decisions, for 10,000 pods of 50 workloads. Pods are assumed but not
// bound.
func BenchmarkSchedule(b *testing.B) {
	for _, nodes := range []int{100, 1000, 5000} {
		b.Run(fmt.Sprintf("%d-nodes", nodes), func(b *testing.B) {
			w := newFixture(b, 1, 36)
			yes := true
			for i := range 50 {
				rs := &appsv1.ReplicaSet{Namespace: "default", Name: fmt.Sprintf("app-%d", i)}
				rs.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": rs.Name}}
				w.putObject(rs)
			}
			w.runFor(time.Second)
			for i := range nodes {
				w.sched.cache.AddNode(makeNode(fmt.Sprintf("worker-%d", i), string(rune('a'+i%3))))
			}
			pods := make([]*queue.QueuedPodInfo, b.N)
			for i := range pods {
				app := fmt.Sprintf("app-%d", i%50)
				p := makePod(fmt.Sprintf("web-%d", i), 10, func(p *corev1.Pod) {
					p.Labels = map[string]string{"app": app}
					p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: app,
						Controller: &yes}}
				})
				p.UID = types.UID(p.Name)
				pods[i] = &queue.QueuedPodInfo{PodInfo: w.sched.cache.PodInfo(p)}
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i := range b.N {
				var d fwk.Diagnosis
				node, err := w.sched.schedulePod(&fwk.CycleState{}, pods[i], &d)
				require.NoError(b, err)
				if node != nil {
					w.sched.cache.AssumePod(pods[i].PodInfo, node.Name())
				}
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "pods/s")
		})
	}
}

// BenchmarkFullCluster measures one attempt to schedule a pod on 1,000 full nodes, whose 1,000 workloads each have a PDB. With priority 0,
// the pod fits nowhere. With priority 1, it can preempt any other pod.
func BenchmarkFullCluster(b *testing.B) {
	const nodes, podsPerNode = 1000, 20
	w := newFixture(b, 1, 36)
	for i := range nodes {
		name := fmt.Sprint("app-", i)
		labels := map[string]string{"app": name}
		w.putObject(makeNode(fmt.Sprint("worker-", i), "a"))
		w.putObject(&policyv1.PodDisruptionBudget{Namespace: "default", Name: name,
			Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
			Status: policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: 1}})
		for j := range podsPerNode {
			pod := makePod(fmt.Sprint(name, "-", j), 200, withNodeName(fmt.Sprint("worker-", (i+j)%nodes)))
			pod.Labels = labels
			w.putObject(pod)
		}
	}
	w.runFor(time.Second)
	for priority := range int32(2) {
		b.Run(fmt.Sprint("priority-", priority), func(b *testing.B) {
			pod := &queue.QueuedPodInfo{PodInfo: w.sched.cache.PodInfo(makePod("new", 200, withPriority(priority)))}
			for b.Loop() {
				var state fwk.CycleState
				var d fwk.Diagnosis
				node, err := w.sched.schedulePod(&state, pod, &d)
				require.NoError(b, err)
				require.Nil(b, node)
				result, _ := w.sched.framework.RunPostFilterPlugins(&state, pod.PodInfo, d.NodeToStatus)
				require.Len(b, result.Victims, int(priority))
			}
		})
	}
}

// BenchmarkCluster runs 10,000 pods through the queue, scheduling cycle, binding and informer on 1000 nodes.
func BenchmarkCluster(b *testing.B) {
	for range b.N {
		options := newFlags(api.ReleaseOf(36)).Options
		options.RateLimit.QPS = -1 // disable the rate limit
		w := newFixtureWithOptions(b, 1, options, 36)
		for i := range 1000 {
			w.putObject(makeNode(fmt.Sprintf("worker-%d", i), string(rune('a'+i%3))))
		}
		for i := range 10_000 {
			w.putObject(makePod(fmt.Sprintf("web-%d", i), 10))
		}
		w.runFor(30 * time.Second)
		require.Len(b, w.completedBindings, 10_000)
		w.kernel.Close()
	}
	b.ReportMetric(float64(b.N)*10_000/b.Elapsed().Seconds(), "pods/s")
}
