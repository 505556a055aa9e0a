package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/internal/samples"
)

// The timelines in this file cover node failures. The recorded setup had one API server and fake kubelets, whose pods
// became Ready 1s after binding and disappeared 1s after their deletionTimestamp was seen, and which were Ready
// immediately on return.

// sixNodesSpec returns a cluster with six zoneless workers and one control plane machine that is not a node.
func sixNodesSpec() *spec.ClusterSpec {
	s := newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 6)
	removeZones(s)
	return s
}

// sampleWorkloads returns a Deployment and a StatefulSet with n replicas each, a DaemonSet and a bare pod.
func sampleWorkloads(n int32) []api.Object {
	template := func(name string) (*metav1.LabelSelector, corev1.PodTemplateSpec) {
		d := newDeployment(name, n)
		return d.Spec.Selector, d.Spec.Template
	}
	set := &appsv1.StatefulSet{Name: "sts", Namespace: "default",
		Spec: appsv1.StatefulSetSpec{Replicas: &n, ServiceName: "sts"}}
	set.Spec.Selector, set.Spec.Template = template("sts")
	daemon := &appsv1.DaemonSet{Name: "ds", Namespace: "default"}
	daemon.Spec.Selector, daemon.Spec.Template = template("ds")
	bare := &corev1.Pod{Name: "bare", Namespace: "default",
		Spec: newDeployment("bare", 1).Spec.Template.Spec}
	return []api.Object{newDeployment("web", n), set, daemon, bare}
}

// stopKubelet kills a worker's kubelet and prevents its restart.
func (r *testRig) stopKubelet(worker string) {
	require.NoError(r.t, r.faults.Kill("kubelet", worker))
	require.NoError(r.t, r.Systemd(worker).Stop("kubelet", func() {}))
}

func (r *testRig) podsOn(node string) (names []string) {
	for _, pod := range defaultNamespacePods(r.Cluster) {
		if pod.Spec.NodeName == node {
			names = append(names, pod.Name)
		}
	}
	return names
}

func TestTimelineNodeDetection(t *testing.T) {
	many := func() *spec.ClusterSpec {
		s := newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 24)
		removeZones(s)
		return s
	}
	runTimelineTest(t, "00", many, func(r *testRig, f *timelineMeasurements) {
		r.markFaultTime()
		r.advanceAndObserve(15 * time.Second) // wait until every node has renewed its Lease
		random := r.kernel.Rand("when nodes die and return")
		var losses, renewals samples.Sample
		for len(renewals) < 200 {
			lost := map[string]float64{}
			for _, worker := range r.spec.Workers()[:12] { // only half of the zone fails, so the zone's state stays Normal
				r.advanceAndObserve(random.Between(0, 2*time.Second))
				r.stopKubelet(worker.Name)
				lost[worker.Name] = r.now()
			}
			r.advanceAndObserve(time.Minute)
			for _, worker := range r.spec.Workers()[:12] {
				at := lost[worker.Name]
				unknown, ok := r.firstObservationTime("node "+worker.Name, "Unknown", at)
				require.True(t, ok)
				renewed := r.leaseRenewalTimes[worker.Name]
				losses, renewals = append(losses, unknown-at), append(renewals, unknown-renewed[len(renewed)-1])
				require.NoError(t, r.Systemd(worker.Name).Start("kubelet"))
				r.advanceAndObserve(random.Between(0, 2*time.Second))
			}
			r.advanceAndObserve(random.Between(10*time.Second, 20*time.Second))
		}
		// any order: each quantile is stored under its own name
		for part, q := range map[string]float64{"least": 0, "median": 0.5, "most": 1} {
			f.set("Unknown after the loss, "+part, losses.Quantile(q))
			f.set("Unknown after the last renewal, "+part, renewals.Quantile(q))
		}
		f.set("Unknown after the last renewal, p", samples.TwoSampleKSPValue(renewals, recordedNotReadyDelays))
	})
}

// recordedNotReadyDelays holds the recorded seconds from a node's last Lease renewal until it became Unknown. Of nodes that
// failed together and were detected in the same pass, only the first is included.
var recordedNotReadyDelays = samples.Sample{51.850, 54.936, 52.017, 53.885, 52.833, 52.631, 51.651, 52.337, 54.645, 51.141, 52.985,
	52.849, 52.627, 53.624, 50.348, 55.067, 53.237, 51.038, 53.040, 52.353}

func TestTimelineNodeFailure(t *testing.T) {
	runTimelineTest(t, "01", sixNodesSpec, func(r *testRig, f *timelineMeasurements) {
		mustCreate(t, r.Cluster, sampleWorkloads(6)...)
		r.advanceAndObserve(40 * time.Second)
		lost := r.podNode("bare")
		there := r.podsOn(lost)
		r.markFaultTime()
		require.NoError(t, r.faults.Crash(lost))
		r.advanceAndObserve(7 * time.Minute)
		unknown := f.recordDelay(r, "Unknown", "node "+lost, "Unknown", 0)
		tainted := f.recordDelay(r, "NoExecute after Unknown", "node "+lost, "Unknown unreachable:NoExecute", unknown)
		for _, pod := range there {
			f.recordDelay(r, "pod not Ready after Unknown", "pod "+pod, "Running", unknown)
			deleted, ok := r.firstObservationTime("pod "+pod, "Running Terminating", 0)
			require.Equal(t, strings.HasPrefix(pod, "ds-"), !ok, "of all only the DaemonSet's is not deleted: %s", pod)
			if ok {
				f.set("deletionTimestamp after NoExecute", deleted-tainted)
			}
			if strings.HasPrefix(pod, "web-") {
				f.set("replacement after deletionTimestamp", r.podCreatedAt("web-", deleted)-deleted)
			}
			require.Contains(t, r.podsOn(lost), pod, "it stays Terminating")
		}
		require.NoError(t, r.faults.PowerOn(lost))
		r.advanceAndObserve(90 * time.Second)
		back := r.secondsUntilState("node "+lost, "True", 420) + 420
		f.set("NoExecute off after Ready", r.secondsUntilExactState("node "+lost, "True", back))
		for _, pod := range there {
			gone, deleted := r.firstObservationTime("pod "+pod, "gone", 0)
			require.Equal(t, strings.HasPrefix(pod, "ds-"), !deleted)
			switch {
			case deleted && strings.HasPrefix(pod, "sts-"):
				f.set("StatefulSet's pod again after", r.podCreatedAt(pod, gone)-gone)
				fallthrough
			case deleted:
				f.set("Terminating pod gone after Ready", gone-back)
			}
		}
	})
}

// podNode returns the node that the named pod is bound to.
func (r *testRig) podNode(name string) string {
	for _, pod := range defaultNamespacePods(r.Cluster) {
		if pod.Name == name {
			return pod.Spec.NodeName
		}
	}
	return ""
}

// podCreatedAt returns when the next pod with the given name prefix was first seen.
func (r *testRig) podCreatedAt(name string, from float64) float64 {
	for _, m := range r.observations {
		if m.at >= from && strings.HasPrefix(m.subject, "pod "+name) && m.state == "Pending" {
			return m.at
		}
	}
	return 86400
}

// In the recording, the node returns instantly at 124s. In the simulation, a machine takes 20 to 30s to boot.
func TestTimelineNodeReboot(t *testing.T) {
	runTimelineTest(t, "02", sixNodesSpec, func(r *testRig, f *timelineMeasurements) {
		mustCreate(t, r.Cluster, sampleWorkloads(6)...)
		r.advanceAndObserve(40 * time.Second)
		lost := r.podNode("bare")
		there := r.podsOn(lost)
		r.markFaultTime()
		require.NoError(t, r.faults.Crash(lost))
		r.advanceAndObserve(100 * time.Second)
		require.NoError(t, r.faults.PowerOn(lost))
		r.advanceAndObserve(60 * time.Second)
		f.recordDelay(r, "Unknown", "node "+lost, "Unknown", 0)
		back := r.secondsUntilState("node "+lost, "True", 100) + 100
		f.set("NoExecute off after Ready", r.secondsUntilExactState("node "+lost, "True", back))
		for _, pod := range there {
			f.set("pod Ready after the node", r.secondsUntilExactState("pod "+pod, "Running Ready", back))
		}
		f.set("pods deleted", float64(r.countObservations("pod ", "Running Terminating")))
		require.ElementsMatch(t, there, r.podsOn(lost))
	})
}

func TestTimelineMostNodesDown(t *testing.T) {
	runTimelineTest(t, "04", sixNodesSpec, func(r *testRig, f *timelineMeasurements) {
		mustCreate(t, r.Cluster, sampleWorkloads(6)...)
		r.advanceAndObserve(40 * time.Second)
		r.markFaultTime()
		require.NoError(t, r.faults.Crash("worker-4"))
		r.advanceAndObserve(20 * time.Second) // so that worker-4 is detected in an earlier monitor pass than the others
		for _, worker := range []string{"worker-1", "worker-2", "worker-3"} {
			require.NoError(t, r.faults.Crash(worker))
		}
		r.advanceAndObserve(400 * time.Second)
		first := f.recordDelay(r, "Unknown of the first", "node worker-4", "Unknown", 0)
		tainted := f.recordDelay(r, "NoExecute of the first after Unknown", "node worker-4", "Unknown unreachable:NoExecute", first)
		others := []string{"worker-1", "worker-2", "worker-3"}
		passTime := 0.0 // time of the monitor pass in which more than 55% of the zone becomes unhealthy
		for _, worker := range others {
			f.set("Unknown of the others", r.secondsUntilState("node "+worker, "Unknown", 20))
			passTime = max(passTime, r.secondsUntilState("node "+worker, "Unknown", 0))
		}
		for _, worker := range others {
			if r.secondsUntilState("node "+worker, "Unknown", 0) < passTime-1 {
				continue // this node was detected while the zone was still Normal
			}
			require.NotContains(t, r.stateAt("node "+worker, 420), "NoExecute", "the zone has passed 55 %")
			for _, pod := range r.podsOn(worker) {
				require.Zero(t, r.lastObservationTime("pod "+pod, "Running Terminating"), pod)
			}
		}
		for _, pod := range r.podsOn("worker-4") {
			if !strings.HasPrefix(pod, "ds-") {
				deleted := r.lastObservationTime("pod "+pod, "Running Terminating")
				f.set("deletionTimestamp after NoExecute", deleted-tainted)
			}
		}
		require.Contains(t, r.stateAt("node worker-4", 420), "NoExecute", "its taint is not taken off")
	})
}
