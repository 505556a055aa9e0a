package dump

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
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
		if IsWorkload(obj) {
			list = append(list, obj)
		}
	}
	return list
}

// IsCordoned reports whether the named node is cordoned in the real cluster. In the simulated cluster, nodes that were not Ready are
// cordoned too.
func (d *Dump) IsCordoned(node string) bool { return slices.Contains(d.cordonedNodes, node) }

// StandalonePods returns the pods that have no controller in the simulated cluster, except those that have ended or are being deleted.
func (d *Dump) StandalonePods() []*corev1.Pod {
	return slices.DeleteFunc(objectsOfType[*corev1.Pod](d.objectStore), func(pod *corev1.Pod) bool {
		return metav1.GetControllerOfNoCopy(pod) != nil || isTerminated(pod) || pod.DeletionTimestamp != nil
	})
}

// IsWorkload reports whether an object is of the kind that Workloads returns.
func IsWorkload(obj api.Object) bool {
	switch obj.(type) {
	case *appsv1.Deployment, *appsv1.StatefulSet:
		return true
	case *appsv1.ReplicaSet, *corev1.ReplicationController:
		return metav1.GetControllerOfNoCopy(obj) == nil
	}
	return false
}

// DrainFlags returns the kubectl drain flags that evict every pod that PodDisruptionBudgets allow. The result ends in
// "--timeout=", to which the caller appends a duration.
func (d *Dump) DrainFlags() string {
	volumes := "--delete-emptydir-data"
	if !d.release.Drain.DeleteEmptyDirData {
		volumes = "--delete-local-data"
	}
	return " --ignore-daemonsets " + volumes + " --force --timeout="
}

// ControlPlaneNodes returns the nodes that run an API server or an etcd member and are not already lost, each as
// "control-plane/NAME".
func (d *Dump) ControlPlaneNodes() []string {
	var masters []string
	for _, node := range d.nodes {
		if d.layout.includes(node.Name) && !d.lostNodes[node.Name] {
			masters = append(masters, "control-plane/"+node.Name)
		}
	}
	return masters
}

// ControlPlaneNodesWithWorkloads returns the ControlPlaneNodes that also serve as workers, each as "node/NAME". Such a node is either
// untainted or runs workload pods despite its taint.
func (d *Dump) ControlPlaneNodesWithWorkloads() []string {
	used := map[string]bool{}
	for _, pods := range d.podsByWorkload() {
		for _, pod := range pods {
			used[pod.Spec.NodeName] = true
		}
	}
	var nodes []string
	for _, node := range d.nodes {
		if d.layout.includes(node.Name) && !d.lostNodes[node.Name] && (used[node.Name] || !hasBlockingCustomTaint(node)) {
			nodes = append(nodes, "node/"+node.Name)
		}
	}
	return nodes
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

// ResolveFaultTarget converts a comma-separated list of node/NAME, zone/NAME, control-plane/NAME or LABEL=VALUE to space-separated
// arguments for the fault and kubectl commands. It returns an error for an unknown name, and for a label that no node has.
func (d *Dump) ResolveFaultTarget(words string) (string, error) {
	all := slices.Concat(d.MostCriticalWorkers(len(d.nodes)), d.ControlPlaneNodes(), d.Zones())
	for _, master := range d.ControlPlaneNodes() {
		all = append(all, strings.Replace(master, "control-plane/", "node/", 1))
	}
	var targets []string
	for word := range strings.SplitSeq(words, ",") {
		if strings.Contains(word, "=") {
			nodes, err := d.nodesWithLabel(word)
			if err != nil {
				return "", err
			}
			targets = append(targets, slices.DeleteFunc(nodes, func(node string) bool { return slices.Contains(targets, node) })...)
			continue
		}
		if _, name, _ := strings.Cut(word, "/"); d.lostNodes[name] && !strings.HasPrefix(word, "zone/") {
			return "", fmt.Errorf("%s is already lost in the dump: its Ready condition is Unknown", word)
		}
		if !slices.Contains(all, word) {
			return "", fmt.Errorf("the cluster has no %q%s; %s", word, source.SuggestClosestWord(word, all), describeValidTargets(word, all))
		}
		if !strings.HasPrefix(word, "zone/") {
			word = word[strings.Index(word, "/")+1:]
		}
		targets = append(targets, word)
	}
	return strings.Join(targets, " "), nil
}

// describeValidTargets returns a hint for an unknown target: the valid targets with the same prefix, such as "zone/". If there
// are none, it lists the forms that a target can have.
func describeValidTargets(unknown string, all []string) string {
	kind, _, hasKind := strings.Cut(unknown, "/")
	sameKind := slices.DeleteFunc(slices.Clone(all), func(target string) bool { return !strings.HasPrefix(target, kind+"/") })
	if !hasKind || len(sameKind) == 0 {
		return "want node/NAME, zone/NAME, control-plane/NAME or LABEL=VALUE"
	}
	slices.Sort(sameKind)
	return "it has " + joinNames(slices.Compact(sameKind))
}

// nodesWithLabel returns the names of the nodes that have a label, which is given as LABEL=VALUE. It returns an error if there are none.
func (d *Dump) nodesWithLabel(label string) ([]string, error) {
	key, _, _ := strings.Cut(label, "=")
	var names, keys, values []string
	for _, node := range d.nodes {
		if MatchesLabelTarget(node, label) {
			names = append(names, node.Name)
		}
		if value, has := node.Labels[key]; has {
			values = append(values, strconv.Quote(value))
		}
		keys = append(keys, slices.Sorted(maps.Keys(node.Labels))...)
	}
	if names != nil {
		return names, nil
	}
	if values == nil {
		slices.Sort(keys)
		return nil, fmt.Errorf("no node has the label %q%s", key, source.SuggestClosestWord(key, slices.Compact(keys)))
	}
	slices.Sort(values)
	return nil, fmt.Errorf("no node has the label %s; its values are %s", label, strings.Join(slices.Compact(values), ", "))
}

// MatchesLabelTarget reports whether a node matches a LABEL=VALUE entry in words, which is a comma-separated list of fault targets.
func MatchesLabelTarget(node *corev1.Node, words string) bool {
	for word := range strings.SplitSeq(words, ",") {
		key, wanted, isLabel := strings.Cut(word, "=")
		if value, has := node.Labels[key]; isLabel && has && value == wanted {
			return true
		}
	}
	return false
}
