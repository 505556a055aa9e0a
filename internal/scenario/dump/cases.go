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

// Workloads returns the objects that want a fixed number of pods: Deployments, StatefulSets, and the ReplicaSets and
// ReplicationControllers without an owner. DaemonSets are left out: they want no pod for a node that is gone.
func (d *Dump) Workloads() []api.Object {
	var list []api.Object
	for _, obj := range d.stored.all {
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

// Replicas returns how many pods a Deployment or a StatefulSet wants, called KIND/NAMESPACE/NAME.
func (d *Dump) Replicas(name string) int {
	wanted := func(kind string, obj api.Object, replicas *int32) bool {
		return name == kind+"/"+api.KeyOf(obj).String() && replicas != nil
	}
	for _, set := range each[*appsv1.StatefulSet](d.stored) {
		if wanted("statefulset", set, set.Spec.Replicas) {
			return int(*set.Spec.Replicas)
		}
	}
	for _, deployment := range each[*appsv1.Deployment](d.stored) {
		if wanted("deployment", deployment, deployment.Spec.Replicas) {
			return int(*deployment.Spec.Replicas)
		}
	}
	return 1
}

// DrainFlags are those with which kubectl drain goes as far as budgets allow.
func (d *Dump) DrainFlags() string {
	volumes := "--delete-emptydir-data"
	if d.release.Minor < 20 {
		volumes = "--delete-local-data"
	}
	return " --ignore-daemonsets " + volumes + " --force --timeout="
}

// Masters lists the machines of the control plane.
func (d *Dump) Masters() []string {
	var masters []string
	for _, node := range d.nodes {
		if isMaster(node) {
			masters = append(masters, "control-plane/"+node.Name)
		}
	}
	return masters
}

// Zones lists the zones of the nodes.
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

// Target returns how fault and kubectl name what a user calls node/a, zone/b or control-plane/c. Several have commas
// between them.
func (d *Dump) Target(words string) (string, error) {
	all := slices.Concat(d.Workers(len(d.nodes)), d.Masters(), d.Zones())
	for _, master := range d.Masters() {
		all = append(all, strings.Replace(master, "control-plane/", "node/", 1))
	}
	var targets []string
	for _, word := range strings.Split(words, ",") {
		if !slices.Contains(all, word) {
			return "", fmt.Errorf("the cluster has no %q%s; want node/NAME, zone/NAME or control-plane/NAME", word,
				source.Suggest(word, all))
		}
		if !strings.HasPrefix(word, "zone/") {
			word = word[strings.Index(word, "/")+1:]
		}
		targets = append(targets, word)
	}
	return strings.Join(targets, " "), nil
}
