package dump

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api"
	"ksim/sim/api/podresources"
)

// defaultNodeCapacity is the capacity of a node that is known only by name. It matches ksim's default machine size.
var defaultNodeCapacity = map[corev1.ResourceName]resource.Quantity{ // read-only
	corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("16Gi"),
	corev1.ResourcePods: resource.MustParse("110"),
}

// inferNodes synthesizes the Nodes that pods refer to but that are missing from the files.
func (d *Dump) inferNodes(in *installation, notes *caveatSet) {
	pods := objectsOfType[*corev1.Pod](d.objectStore)
	if len(pods) == 0 && len(d.Workloads()) > 0 {
		notes.assume("the files contain no pods, so the scheduler places all of them from scratch. Which pods a node runs is a guess; add "+
			"the output of kubectl get pods -A -o yaml", "")
	}
	inferred := map[string]*corev1.Node{}
	for _, pod := range slices.Concat(pods, in.staticPods[apiServer], in.staticPods[etcd]) {
		name := pod.Spec.NodeName
		if name == "" || inferred[name] == nil && d.objectStore.find(api.Nodes, "", name) != nil {
			continue
		}
		node := inferred[name]
		if node == nil {
			notes.assume("nodes that are not in the files (%s) have 4 CPUs and 16Gi, or as much as their pods request. Whether "+
				"replacements find room is a guess; add the output of kubectl get nodes -o yaml", name)
			node = &corev1.Node{Name: name, Labels: map[string]string{
				corev1.LabelHostname: name, corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64"}}
			node.Status.Allocatable = corev1.ResourceList{}
			if in.staticPodOn(name, apiServer) != nil {
				node.Labels[api.LabelControlPlane] = ""
				node.Spec.Taints = []corev1.Taint{{Key: api.LabelControlPlane, Effect: corev1.TaintEffectNoSchedule}}
			}
			inferred[name], d.nodes = node, append(d.nodes, node)
			d.addSynthesized(node)
		}
		if isStaticPod(pod) {
			continue
		}
		adaptNodeToPod(node, pod)
		if isTerminated(pod) {
			continue
		}
		addAllocatable(node, corev1.ResourcePods, *resource.NewQuantity(1, resource.DecimalSI))
		podresources.Add(node.Status.Allocatable, podresources.Total(&pod.Spec, podresources.Requests))
		podresources.Add(node.Status.Allocatable, pod.Spec.Overhead)
	}
	for _, node := range inferred { // any order: each node is updated independently
		for name, least := range defaultNodeCapacity { // any order: each resource is updated independently
			if has := node.Status.Allocatable[name]; has.Cmp(least) < 0 {
				node.Status.Allocatable[name] = least.DeepCopy()
			}
		}
		node.Status.Capacity = node.Status.Allocatable.DeepCopy()
	}
}

// addAllocatable increases a node's allocatable amount of a resource by the given quantity.
func addAllocatable(node *corev1.Node, name corev1.ResourceName, quantity resource.Quantity) {
	sum := node.Status.Allocatable[name]
	sum.Add(quantity)
	node.Status.Allocatable[name] = sum
}

// adaptNodeToPod adds the labels and removes the taints needed for an inferred node to admit a pod that ran on it.
func adaptNodeToPod(node *corev1.Node, pod *corev1.Pod) {
	if zone := pod.Labels[corev1.LabelTopologyZone]; zone != "" { // pods carry their node's zone label since v1.35
		node.Labels[corev1.LabelTopologyZone] = zone
	}
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return api.FindToleration(pod.Spec.Tolerations, &t) == nil
	})
	for key, value := range pod.Spec.NodeSelector { // any order: the labels are copied into a map
		node.Labels[key] = value
	}
	if api.MatchesNode(&pod.Spec, node) {
		return
	}
	wanted := pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if len(wanted.NodeSelectorTerms) == 0 { // A node affinity without terms matches no node, so adding labels cannot help.
		return
	}
	for _, e := range wanted.NodeSelectorTerms[0].MatchExpressions {
		switch {
		case e.Operator == corev1.NodeSelectorOpIn && len(e.Values) > 0:
			node.Labels[e.Key] = e.Values[0]
		case e.Operator == corev1.NodeSelectorOpExists:
			node.Labels[e.Key] = ""
		}
	}
}
