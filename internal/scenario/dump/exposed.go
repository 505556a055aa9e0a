package dump

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Workers lists the nodes outside the control plane. Of more than most it lists those whose pods are the largest part
// of their workloads, or that a budget holds: there is most to lose.
func (d *Dump) Workers(most int) []string {
	var nodes []string
	for _, node := range d.nodes {
		if !isMaster(node) {
			nodes = append(nodes, "node/"+node.Name)
		}
	}
	if len(nodes) <= most {
		return nodes
	}
	weight := map[string]float64{}
	for _, pods := range d.replicated() {
		for _, pod := range pods {
			weight["node/"+pod.Spec.NodeName] += 1 / float64(len(pods))
		}
	}
	for _, pod := range d.held() {
		weight["node/"+pod.Spec.NodeName]++
	}
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(weight[b], weight[a]) })
	return nodes[:most]
}

// replicated returns the pods of each workload that can place them anywhere, in the order of their names.
func (d *Dump) replicated() [][]*corev1.Pod {
	var all [][]*corev1.Pod
	for _, pods := range d.owned { // any order: sorted below
		if owner := metav1.GetControllerOfNoCopy(pods[0]); owner != nil && owner.Kind != "DaemonSet" && owner.Kind != "Job" {
			all = append(all, pods)
		}
	}
	slices.SortFunc(all, func(a, b []*corev1.Pod) int {
		return cmp.Or(cmp.Compare(a[0].Namespace, b[0].Namespace), cmp.Compare(a[0].Name, b[0].Name))
	})
	return all
}

// held returns the pods that no drain may evict now.
func (d *Dump) held() []*corev1.Pod {
	full := map[string][]labels.Selector{}
	for _, budget := range each[*policyv1.PodDisruptionBudget](d.stored) {
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err == nil && budget.Status.DisruptionsAllowed == 0 {
			full[budget.Namespace] = append(full[budget.Namespace], selector)
		}
	}
	var pods []*corev1.Pod
	for _, pod := range each[*corev1.Pod](d.stored) {
		has := labels.Set(pod.Labels)
		if slices.ContainsFunc(full[pod.Namespace], func(s labels.Selector) bool { return s.Matches(has) }) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// Pairs lists the pairs of nodes that hold all pods of a workload between them, as node/a,node/b, and that no single
// loss would tell of: neither has them all.
func (d *Dump) Pairs() []string {
	masters := map[string]bool{}
	for _, node := range d.nodes {
		masters[node.Name] = isMaster(node)
	}
	var pairs []string
	for _, pods := range d.replicated() {
		var nodes []string
		for _, pod := range pods {
			if name := pod.Spec.NodeName; !slices.Contains(nodes, name) {
				nodes = append(nodes, name)
			}
		}
		slices.Sort(nodes)
		if len(nodes) != 2 || nodes[0] == "" || masters[nodes[0]] || masters[nodes[1]] {
			continue
		}
		if pair := "node/" + nodes[0] + ",node/" + nodes[1]; !slices.Contains(pairs, pair) {
			pairs = append(pairs, pair)
		}
	}
	return pairs
}
