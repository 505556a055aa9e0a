package condition

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// fakeWorld is a static truth.ActualClusterState that changes only when a test modifies it.
type fakeWorld struct {
	changes     truth.ChangeCounters
	objects     map[string][]api.Object
	machines    []truth.Machine
	etcd        truth.Etcd
	queryCounts map[string]int
}

func (w *fakeWorld) ChangeCounters() *truth.ChangeCounters { return &w.changes }
func (w *fakeWorld) Objects(res *api.Resource) []api.Object {
	w.queryCounts[res.Plural]++
	return w.objects[res.Plural]
}
func (w *fakeWorld) PublishedObjects(res *api.Resource) []api.Object { return w.Objects(res) }
func (w *fakeWorld) Machines() []truth.Machine                       { return w.machines }
func (w *fakeWorld) Etcd() truth.Etcd                                { return w.etcd }
func (w *fakeWorld) ObjectChangesSince(*api.Resource, uint64) ([]truth.ObjectChange, uint64, bool) {
	return nil, 0, false
}
func (w *fakeWorld) MachineFaults(string) hardware.Faults { return nil }
func (w *fakeWorld) MachineFaultGeneration(string) uint64 { return 0 }

func (w *fakeWorld) InspectMachine(name string) truth.Machine {
	for _, m := range w.Machines() {
		if m.Name == name {
			return m
		}
	}
	return truth.Machine{}
}
func (w *fakeWorld) ActingLeaders(string) []string     { return []string{"cp-2"} }
func (w *fakeWorld) LeaseHolder(string) string         { return "cp-1" }
func (w *fakeWorld) LastNodeHeartbeat(string) sim.Time { return 0 }
func (w *fakeWorld) Kubelets() []truth.Kubelet         { return nil }

func (w *fakeWorld) APIReady() []truth.APIServerReadiness {
	return []truth.APIServerReadiness{{Machine: "cp-1", Ready: true}}
}

func newTestPod(name, node, owner string) *corev1.Pod {
	p := &corev1.Pod{
		Name: name, Namespace: "default", Labels: map[string]string{"app": "web"},
		Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "c", Image: "nginx"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning,
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
	if owner != "" {
		yes := true
		p.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Name: owner, Controller: &yes}}
	}
	return p
}

func newFakeWorld() *fakeWorld {
	yes, three := true, int32(3)
	set := &appsv1.ReplicaSet{Name: "web-1", Namespace: "default",
		OwnerReferences: []metav1.OwnerReference{{Kind: "Deployment", Name: "web", Controller: &yes}}}
	web := &appsv1.Deployment{Name: "web", Namespace: "default",
		Spec: appsv1.DeploymentSpec{Replicas: &three}}
	leaving := newTestPod("web-1-b", "worker-2", "web-1")
	leaving.DeletionTimestamp = &metav1.Time{Time: time.Date(2026, 1, 1, 0, 1, 0, 0, time.UTC)}
	pending := newTestPod("lonely", "", "")
	pending.Status = corev1.PodStatus{Phase: corev1.PodPending}
	node := &corev1.Node{Name: "worker-1", Status: corev1.NodeStatus{
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}}}
	return &fakeWorld{queryCounts: map[string]int{}, objects: map[string][]api.Object{
		"pods":        {pending, newTestPod("web-1-a", "worker-1", "web-1"), leaving},
		"replicasets": {set}, "deployments": {web}, "nodes": {node},
	}, machines: []truth.Machine{{Name: "worker-1", Zone: "a", Up: true, Processes: []string{"kubelet"},
		Releases:   map[string]string{"kubelet": "v1.36.0"},
		Containers: []truth.Container{{Pod: "web-1-a", Namespace: "default", Name: "c", Running: true, Restarts: 2}}}},
		etcd: truth.Etcd{Leader: "cp-1", Term: 4, Quorum: true, Revision: 100,
			Members: []truth.EtcdMember{{Name: "cp-1", Up: true, Role: "leader", Term: 4, Commit: 7, Applied: 7}}}}
}

func (w *fakeWorld) APIBlockage() truth.APIBlockage     { return truth.APIBlockage{} }
func (w *fakeWorld) NodesReachingAPIEndpoint() []string { return nil }
func (w *fakeWorld) EtcdReplacementCause() sim.EventID  { return 0 }
