package controllers

import (
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
)

// Models how CSI drivers choose the place of a new volume (kubernetes-csi/external-provisioner
// pkg/controller/topology.go, v5): near the node that the scheduler has selected, or else in a zone that follows from
// the claim's name. Leaves out: the drivers' own topology labels, storage capacity, the loss of a replicated volume's
// copies.

// nodeAffinityFor returns the node affinity of a new volume for a claim, or nil if every node can use it.
func (c *volumeController) nodeAffinityFor(claim *corev1.PersistentVolumeClaim, class *storagev1.StorageClass) *corev1.VolumeNodeAffinity {
	reach := provisioner.ReachOf(class, claim.Spec.AccessModes)
	if reach == provisioner.ReachAnywhere {
		return nil
	}
	selected, hasSelected := c.nodes.GetByName("", claim.Annotations[api.SelectedNodeAnnotation])
	// The scheduler's selected node alone determines the affinity.
	if hasSelected && (reach == provisioner.ReachOneNode || reach == provisioner.ReachOneZone) {
		return provisioner.NodeAffinity(reach, []*corev1.Node{selected})
	}
	nodes := rotateForClaim(c.nodesByTopology(class, reach), claim.Name)
	if reach == provisioner.ReachUnknown && len(nodes) > 1 {
		c.process.ReportUnmodeled("every node can use the volumes of the unknown provisioner "+class.Provisioner,
			"real ones may stay in their zone or on their node: if so, annotate the StorageClass with "+
				provisioner.ReachAnnotation+"=zone or node")
	}
	if hasSelected {
		nodes = slices.Insert(nodes, 0, selected)
	}
	return provisioner.NodeAffinity(reach, nodes)
}

// nodesByTopology returns one node for each topology domain in which a StorageClass may create a volume, sorted by domain. A domain is a
// zone or, for local disks, a node. Nodes with a node-role taint, such as control plane nodes, do not count.
func (c *volumeController) nodesByTopology(class *storagev1.StorageClass, reach provisioner.VolumeReach) []*corev1.Node {
	byPlace := map[string]*corev1.Node{}
	for _, node := range c.nodes.List() {
		_, place := provisioner.ZoneLabel(node)
		if reach == provisioner.ReachOneNode {
			place = node.Name
		}
		reserved := slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
			return strings.HasPrefix(t.Key, "node-role.kubernetes.io/")
		})
		if place != "" && !reserved && provisioner.AllowsNode(class, node) {
			byPlace[place] = node
		}
	}
	var nodes []*corev1.Node
	for _, place := range slices.Sorted(maps.Keys(byPlace)) {
		nodes = append(nodes, byPlace[place])
	}
	return nodes
}

// rotateForClaim rotates nodes by the hash of a claim's name. The claims of a StatefulSet, named TEMPLATE-SET-ORDINAL,
// are rotated by one more for each ordinal, which spreads its pods and keeps the volumes of one pod together
// (getPVCNameHashAndIndexOffset).
func rotateForClaim(nodes []*corev1.Node, claim string) []*corev1.Node {
	if len(nodes) == 0 {
		return nil
	}
	words := strings.Split(claim, "-")
	hashed := claim
	ordinal, err := strconv.ParseUint(words[len(words)-1], 10, 32)
	if err == nil && len(words) > 1 {
		hashed = words[len(words)-2]
	}
	hash := fnv.New32()
	_, _ = hash.Write([]byte(hashed)) // a hash never returns an error
	first := (uint64(hash.Sum32()) + ordinal) % uint64(len(nodes))
	return slices.Concat(nodes[first:], nodes[:first])
}
