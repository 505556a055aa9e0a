package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// runAsAdmin runs a function with an API client on the administrator's workstation and waits for it to finish.
func runAsAdmin(t testing.TB, c *Cluster, what func(p *sim.Proc, client api.Client)) {
	done := false
	c.Machine(spec.AdminMachineName).StartProcess("kubectl", func(process *hardware.Process) {
		client := c.Client(process, controlplane.ClientConfig{Server: "https://" + c.spec.ControlPlaneEndpoint(),
			User:      "kubernetes-admin",
			UserAgent: "kubectl/v1.36.0"})
		process.Go("kubectl", func(p *sim.Proc) {
			what(p, client)
			done = true
		})
	})
	for !done {
		_, err := c.kernel.Step()
		require.NoError(t, err)
	}
}

func newDeployment(name string, replicas int32) *appsv1.Deployment {
	labels := map[string]string{"app": name}
	return &appsv1.Deployment{Name: name, Namespace: "default",
		Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "registry.local/app:1"}}}}}}
}

// mustCreate creates the objects and fails the test if the API server rejects one.
func mustCreate(t testing.TB, c *Cluster, objects ...api.Object) {
	runAsAdmin(t, c, func(p *sim.Proc, client api.Client) {
		for _, object := range objects {
			res := api.ResourceOf(object)
			require.NotNil(t, res)
			_, err := client.Do(p, &api.Request{Verb: api.Create, Resource: res, Namespace: object.GetNamespace(),
				Name: object.GetName(), Object: object, Timeout: 30 * time.Second})
			require.NoError(t, err)
		}
	})
}

func defaultNamespacePods(c *Cluster) []*corev1.Pod {
	var all []*corev1.Pod
	for _, object := range c.World().Objects(api.Pods) {
		if pod := object.(*corev1.Pod); pod.Namespace == "default" {
			all = append(all, pod)
		}
	}
	return all
}

func isReady(pod *corev1.Pod) bool {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady {
			return condition.Status == corev1.ConditionTrue && pod.DeletionTimestamp == nil
		}
	}
	return false
}

func readyPods(c *Cluster) int {
	n := 0
	for _, pod := range defaultNamespacePods(c) {
		if isReady(pod) {
			n++
		}
	}
	return n
}

// runFor advances the simulation by d.
func runFor(t testing.TB, c *Cluster, d time.Duration) {
	require.NoError(t, c.kernel.RunUntil(c.kernel.Now().Add(d)))
}

// eventDelaysByObject returns, for each object, how long after t its first event with the given reason occurred.
func eventDelaysByObject(c *Cluster, t sim.Time, reason string) map[string]time.Duration {
	found := map[string]time.Duration{}
	for _, e := range c.kernel.Trace().Events() {
		if _, seen := found[e.Object]; e.T >= t && e.Reason == reason && !seen {
			found[e.Object] = e.T.Sub(t)
		}
	}
	return found
}

// A worker running a Deployment's pod loses power and returns after eight minutes. The pod is evicted after the 50s
// grace period plus the 300s toleration. An assertion fails if any mechanism is missing: heartbeats, taints,
// tolerations, the ReplicaSet or the kubelet's deletion confirmation.
func TestLostWorkerPodsMoveAfterGraceAndToleration(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologyStacked, spec.InstallKubeadm, 4))
	mustCreate(t, c, newDeployment("web", 4))
	runFor(t, c, 30*time.Second)
	require.Equal(t, 4, readyPods(c))
	var victim string
	for _, pod := range defaultNamespacePods(c) {
		if pod.Spec.NodeName == "worker-1" {
			victim = "pod/default/" + pod.Name
		}
	}
	require.NotEmpty(t, victim, "the scheduler spreads four pods over four workers")

	at := c.kernel.Now()
	c.kernel.RunExternalAction(func() { require.NoError(t, c.faults.Crash("worker-1")) })
	runFor(t, c, 8*time.Minute)
	unknown := eventDelaysByObject(c, at, "NodeNotReady")["node/worker-1"]
	require.True(t, unknown >= 39*time.Second && unknown <= 56*time.Second, "Unknown after %s", unknown)
	evicted := eventDelaysByObject(c, at, "TaintManagerEviction")[victim]
	require.InDelta(t, 300, (evicted - unknown).Seconds(), 0.7)
	require.Equal(t, 4, readyPods(c), "the ReplicaSet has put another pod in its place")
	require.Len(t, defaultNamespacePods(c), 5, "the deleted pod stays Terminating: nobody can confirm its end")

	back := c.kernel.Now()
	c.kernel.RunExternalAction(func() { require.NoError(t, c.faults.PowerOn("worker-1")) })
	runFor(t, c, 2*time.Minute)
	require.Len(t, defaultNamespacePods(c), 4, "its kubelet has confirmed the end")
	require.NotZero(t, eventDelaysByObject(c, back, "NodeReady")["node/worker-1"])
	for _, pod := range defaultNamespacePods(c) {
		require.NotEqual(t, "worker-1", pod.Spec.NodeName, "nothing moves back")
	}
	requireCausedByCrash(t, c, victim)
}

// requireCausedByCrash follows the cause chain of an object's eviction and requires that it starts with a machine
// crash.
func requireCausedByCrash(t *testing.T, c *Cluster, object string) {
	trace := c.kernel.Trace()
	var last sim.EventID
	for _, e := range trace.Events() {
		if e.Object == object && e.Reason == "TaintManagerEviction" {
			last = e.Seq
		}
	}
	require.NotZero(t, last)
	var reasons []string
	for id := last; id != 0; id = trace.Event(id).Cause {
		require.Less(t, trace.Event(id).Cause, id, "a cause comes before its effect")
		reasons = append(reasons, trace.Event(id).Reason)
	}
	require.Equal(t, "MachineCrashed", reasons[len(reasons)-1], "%v", reasons)
}
