package dump

import (
	"cmp"
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
)

// MostCriticalWorkers returns the nodes outside the control plane that are not already lost, each as "node/NAME".
// If there are more than most, it returns those whose loss
// matters most: nodes that serve volumes, host a large fraction of a workload, or host pods that a PodDisruptionBudget protects from
// eviction.
func (d *Dump) MostCriticalWorkers(most int) []string {
	var nodes []string
	for _, node := range d.nodes {
		if !d.layout.includes(node.Name) && !d.lostNodes[node.Name] {
			nodes = append(nodes, "node/"+node.Name)
		}
	}
	if len(nodes) <= most {
		return nodes
	}
	weight := map[string]float64{}
	for _, pods := range d.podsByWorkload() {
		for _, pod := range pods {
			weight["node/"+pod.Spec.NodeName] += 1 / float64(len(pods))
		}
	}
	for _, pod := range d.unevictablePods() {
		weight["node/"+pod.Spec.NodeName]++
	}
	for _, node := range d.fileServerNodes() {
		weight["node/"+node] = math.Inf(1)
	}
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(weight[b], weight[a]) })
	return nodes[:most]
}

// fileServerNodes returns the nodes that are the NFS or SMB server of a volume.
func (d *Dump) fileServerNodes() []string {
	servers := map[string]bool{}
	for _, volume := range objectsOfType[*corev1.PersistentVolume](d.objectStore) {
		class, _ := d.objectStore.find(api.StorageClasses, "", api.StorageClassOfVolume(volume)).(*storagev1.StorageClass)
		servers[provisioner.FileServerOf(volume, class)] = true
	}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		for i := range pod.Spec.Volumes {
			if nfs := pod.Spec.Volumes[i].NFS; nfs != nil {
				servers[nfs.Server] = true
			}
		}
	}
	var nodes []string
	for _, server := range slices.Sorted(maps.Keys(servers)) {
		if node := d.NodeWithAddress(server); node != "" {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// NodeWithAddress returns the name of the node that has the given host name or IP address in the real cluster, or "" if there is none.
func (d *Dump) NodeWithAddress(host string) string {
	for _, node := range d.nodes {
		if host != "" && hasAddress(node, host) {
			return node.Name
		}
	}
	return ""
}

// podsByWorkload returns the pods of each workload, except DaemonSets and Jobs. The groups are sorted by namespace and
// pod name.
func (d *Dump) podsByWorkload() [][]*corev1.Pod {
	var all [][]*corev1.Pod
	for _, pods := range d.podsByOwner { // any order: the result is sorted below
		if owner := metav1.GetControllerOfNoCopy(pods[0]); owner != nil && owner.Kind != "DaemonSet" && owner.Kind != "Job" {
			all = append(all, pods)
		}
	}
	slices.SortFunc(all, func(a, b []*corev1.Pod) int {
		return cmp.Or(cmp.Compare(a[0].Namespace, b[0].Namespace), cmp.Compare(a[0].Name, b[0].Name))
	})
	return all
}

// unevictablePods returns the pods whose PodDisruptionBudget currently allows no disruption.
func (d *Dump) unevictablePods() []*corev1.Pod {
	full := map[string][]labels.Selector{}
	for _, budget := range objectsOfType[*policyv1.PodDisruptionBudget](d.objectStore) {
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err == nil && budget.Status.DisruptionsAllowed == 0 {
			full[budget.Namespace] = append(full[budget.Namespace], selector)
		}
	}
	var pods []*corev1.Pod
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		has := labels.Set(pod.Labels)
		if slices.ContainsFunc(full[pod.Namespace], func(s labels.Selector) bool { return s.Matches(has) }) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// NodePairsWithWholeWorkload returns the pairs of nodes, as "node/a,node/b", that together host all pods of a workload.
// Losing only one node of a pair would not reveal this risk. Pairs of control plane nodes are left out: losing two of
// three breaks etcd's quorum, and such a cluster is not meant to survive that.
func (d *Dump) NodePairsWithWholeWorkload() []string {
	var pairs []string
	for _, pods := range d.podsByWorkload() {
		var nodes []string
		for _, pod := range pods {
			if name := pod.Spec.NodeName; !slices.Contains(nodes, name) {
				nodes = append(nodes, name)
			}
		}
		slices.Sort(nodes)
		if len(nodes) != 2 || nodes[0] == "" || d.lostNodes[nodes[0]] || d.lostNodes[nodes[1]] {
			continue
		}
		if d.layout.includes(nodes[0]) && d.layout.includes(nodes[1]) {
			continue
		}
		if pair := "node/" + nodes[0] + ",node/" + nodes[1]; !slices.Contains(pairs, pair) {
			pairs = append(pairs, pair)
		}
	}
	return pairs
}
