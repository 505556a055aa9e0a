package api

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// KubeletLabels are the labels in the reserved domains that a kubelet may set on its Node (kubelet
// pkg/apis/well_known_labels.go, v0.34).
var KubeletLabels = []string{
	"beta.kubernetes.io/arch", corev1.LabelInstanceType, "beta.kubernetes.io/os", corev1.LabelFailureDomainBetaRegion,
	corev1.LabelFailureDomainBetaZone, corev1.LabelArchStable, corev1.LabelHostname, corev1.LabelOSStable,
	corev1.LabelInstanceTypeStable, corev1.LabelTopologyRegion, corev1.LabelTopologyZone,
}

// KubeletLabelDomains are the reserved domains in which a kubelet may set any label.
var KubeletLabelDomains = []string{corev1.LabelNamespaceSuffixKubelet, corev1.LabelNamespaceSuffixNode}

// KubeletMaySetLabel reports whether a kubelet may set the label with the given key on its own Node. Most labels under
// kubernetes.io and k8s.io are reserved for administrators, so that a node cannot attract pods that are not meant for it.
func KubeletMaySetLabel(key string) bool {
	return !LabelIsInDomain(key, "kubernetes.io") && !LabelIsInDomain(key, "k8s.io") || slices.Contains(KubeletLabels, key) ||
		slices.ContainsFunc(KubeletLabelDomains, func(domain string) bool { return LabelIsInDomain(key, domain) })
}

// LabelIsInDomain reports whether the prefix of a label's key is the given domain or one of its subdomains.
func LabelIsInDomain(key, domain string) bool {
	prefix, _, hasPrefix := strings.Cut(key, "/")
	return hasPrefix && (prefix == domain || strings.HasSuffix(prefix, "."+domain))
}

// NodeZone is the failure domain by which the scheduler and the node lifecycle controller group a node. Either field may be empty.
type NodeZone struct{ Region, Zone string }

// ZoneOfNode returns the region and zone in a node's labels. The deprecated failure-domain.beta.kubernetes.io labels take precedence
// (component-helpers node/topology GetZoneKey, v0.34).
func ZoneOfNode(node *corev1.Node) NodeZone {
	label := func(deprecated, current string) string {
		if value, found := node.Labels[deprecated]; found {
			return value
		}
		return node.Labels[current]
	}
	return NodeZone{
		Region: label(corev1.LabelFailureDomainBetaRegion, corev1.LabelTopologyRegion),
		Zone:   label(corev1.LabelFailureDomainBetaZone, corev1.LabelTopologyZone),
	}
}
