package dump

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// Workloads returns the objects that have a fixed replica count: Deployments, StatefulSets, and ReplicaSets and
// ReplicationControllers without an owner. DaemonSets are excluded because they need no replacement for a lost node's
// pod.
func (d *Dump) Workloads() []api.Object {
	var list []api.Object
	for _, obj := range d.objectStore.all {
		switch obj.(type) {
		case *appsv1.Deployment, *appsv1.StatefulSet:
			list = append(list, obj)
		case *appsv1.ReplicaSet, *corev1.ReplicationController:
			if metav1.GetControllerOfNoCopy(obj) == nil {
				list = append(list, obj)
			}
		}
	}
	return list
}

// Replicas returns the desired replica count of a Deployment or StatefulSet, named as KIND/NAMESPACE/NAME. It returns 1
// if there is no such workload.
func (d *Dump) Replicas(name string) int {
	wanted := func(kind string, obj api.Object, replicas *int32) bool {
		return name == kind+"/"+api.KeyOf(obj).String() && replicas != nil
	}
	for _, set := range objectsOfType[*appsv1.StatefulSet](d.objectStore) {
		if wanted("statefulset", set, set.Spec.Replicas) {
			return int(*set.Spec.Replicas)
		}
	}
	for _, deployment := range objectsOfType[*appsv1.Deployment](d.objectStore) {
		if wanted("deployment", deployment, deployment.Spec.Replicas) {
			return int(*deployment.Spec.Replicas)
		}
	}
	return 1
}

// DrainFlags returns the kubectl drain flags that evict every pod that PodDisruptionBudgets allow. The result ends in
// "--timeout=", to which the caller appends a duration.
func (d *Dump) DrainFlags() string {
	volumes := "--delete-emptydir-data"
	if d.release.Minor < 20 {
		volumes = "--delete-local-data"
	}
	return " --ignore-daemonsets " + volumes + " --force --timeout="
}

// ControlPlaneNodes returns the control plane nodes, each as "control-plane/NAME".
func (d *Dump) ControlPlaneNodes() []string {
	var masters []string
	for _, node := range d.nodes {
		if isControlPlane(node) {
			masters = append(masters, "control-plane/"+node.Name)
		}
	}
	return masters
}

// Zones returns the sorted zones of the nodes, each as "zone/NAME".
func (d *Dump) Zones() []string {
	var zones []string
	for _, node := range d.nodes {
		if zone := ZoneOf(node); zone != "" && !slices.Contains(zones, "zone/"+zone) {
			zones = append(zones, "zone/"+zone)
		}
	}
	slices.Sort(zones)
	return zones
}

// ResolveFaultTarget converts a comma-separated list of node/NAME, zone/NAME or control-plane/NAME to space-separated arguments for
// the fault and kubectl commands. It returns an error for an unknown name.
func (d *Dump) ResolveFaultTarget(words string) (string, error) {
	all := slices.Concat(d.MostCriticalWorkers(len(d.nodes)), d.ControlPlaneNodes(), d.Zones())
	for _, master := range d.ControlPlaneNodes() {
		all = append(all, strings.Replace(master, "control-plane/", "node/", 1))
	}
	var targets []string
	for _, word := range strings.Split(words, ",") {
		if !slices.Contains(all, word) {
			return "", fmt.Errorf("the cluster has no %q%s; want node/NAME, zone/NAME or control-plane/NAME", word,
				source.SuggestClosestWord(word, all))
		}
		if !strings.HasPrefix(word, "zone/") {
			word = word[strings.Index(word, "/")+1:]
		}
		targets = append(targets, word)
	}
	return strings.Join(targets, " "), nil
}
