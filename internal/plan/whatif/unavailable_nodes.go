package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/dump"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// unavailableNode is a kind of node that an administrator could add, but the capacity search cannot, because it can only copy a node into
// a zone. A pod that needs such a node must not be blamed for its own scheduling rules.
type unavailableNode struct {
	variants []*fwk.NodeInfo // the pod must fit on each of these
	why      string
}

// noteLostTemplate records a template that has a label by which the disruption selects nodes.
func (p *podBinPacker) noteLostTemplate(template *nodeTemplate) {
	unlabeled := template.nodeInfo.Node().DeepCopy()
	for target := range strings.SplitSeq(p.disruption.Target, ",") {
		if key, _, isLabel := strings.Cut(target, "="); isLabel {
			delete(unlabeled.Labels, key)
		}
	}
	p.unavailableNodes = append(p.unavailableNodes, unavailableNode{
		// A pod that fits both with and without the labels does not depend on them.
		variants: []*fwk.NodeInfo{template.nodeInfo, template.nodeInfoFor(unlabeled)},
		why: "it needs a node like " + template.TemplateNode + ", and a copy would have the lost label too. " +
			"To learn how many it takes, name the lost nodes one by one",
	})
}

// noteOtherLocations records the template in each other rack, or similar place, that has a surviving node in the template's zone.
func (p *podBinPacker) noteOtherLocations(template *nodeTemplate) {
	own := template.nodeInfo.Node()
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(own.Labels)), func(key string) bool { return !dump.IsLocationLabel(key) })
	locationOf := func(node *corev1.Node) map[string]string {
		location := map[string]string{}
		for _, key := range keys {
			location[key] = cmp.Or(node.Labels[key], own.Labels[key])
		}
		return location
	}
	isKnown := map[string]bool{fmt.Sprint(locationOf(own)): true}
	for _, neighbor := range p.nodes {
		if dump.ZoneOf(neighbor) != template.Zone || !p.machinePoweredOn[neighbor.Name] {
			continue
		}
		location := locationOf(neighbor)
		if isKnown[fmt.Sprint(location)] {
			continue
		}
		isKnown[fmt.Sprint(location)] = true
		moved := own.DeepCopy()
		maps.Copy(moved.Labels, location)
		p.unavailableNodes = append(p.unavailableNodes, unavailableNode{
			variants: []*fwk.NodeInfo{template.nodeInfoFor(moved)},
			why:      "it needs a node like " + template.TemplateNode + " in the same place as " + neighbor.Name + ", and ksim cannot add one there",
		})
	}
}

// whyNoSuitableNodeCanBeAdded describes the first unavailable node that would take the pod, or returns "" if there is none.
func (p *podBinPacker) whyNoSuitableNodeCanBeAdded(pod *corev1.Pod) string {
	if len(p.unavailableNodes) == 0 {
		return ""
	}
	filterNode := p.schedulerFilterFor(pod)
	rejects := func(node *fwk.NodeInfo) bool { return filterNode(node) != nil }
	for _, node := range p.unavailableNodes {
		if !slices.ContainsFunc(node.variants, rejects) {
			return node.why
		}
	}
	return ""
}

// nodeInfoFor returns the scheduler's view of a variant of the template's node, with the template's DaemonSet pods.
func (t *nodeTemplate) nodeInfoFor(variant *corev1.Node) *fwk.NodeInfo {
	info := fwk.NewNodeInfo()
	info.SetNode(variant)
	for _, daemon := range t.nodeInfo.Pods {
		info.AddPod(daemon)
	}
	return info
}
