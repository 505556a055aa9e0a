package describe

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// networkPolicy describes a NetworkPolicy, like kubectl's describeNetworkPolicy.
func (p *describer) networkPolicy(n *networkingv1.NetworkPolicy) {
	p.field(0, "Name", n.Name)
	p.field(0, "Namespace", n.Namespace)
	p.field(0, "Created on", n.CreationTimestamp.UTC())
	p.labels("Labels", n.Labels)
	p.annotations("Annotations", n.Annotations)
	p.printf(0, "Spec:\n")
	selector := "<none> (Allowing the specific traffic to all pods in this namespace)"
	if len(n.Spec.PodSelector.MatchLabels) > 0 || len(n.Spec.PodSelector.MatchExpressions) > 0 {
		selector = metav1.FormatLabelSelector(&n.Spec.PodSelector)
	}
	p.printf(1, "PodSelector:     %s\n", selector)
	types := n.Spec.PolicyTypes
	if len(types) == 0 || slices.Contains(types, networkingv1.PolicyTypeIngress) {
		p.printf(1, "Allowing ingress traffic:\n")
		for i, rule := range n.Spec.Ingress {
			p.writeNetworkPolicyRule(i, rule.Ports, "From", "source", rule.From)
		}
		if len(n.Spec.Ingress) == 0 {
			p.printf(2, "<none> (Selected pods are isolated for ingress connectivity)\n")
		}
	} else {
		p.printf(1, "Not affecting ingress traffic\n")
	}
	if len(types) == 0 && len(n.Spec.Egress) > 0 || slices.Contains(types, networkingv1.PolicyTypeEgress) {
		p.printf(1, "Allowing egress traffic:\n")
		for i, rule := range n.Spec.Egress {
			p.writeNetworkPolicyRule(i, rule.Ports, "To", "destination", rule.To)
		}
		if len(n.Spec.Egress) == 0 {
			p.printf(2, "<none> (Selected pods are isolated for egress connectivity)\n")
		}
	} else {
		p.printf(1, "Not affecting egress traffic\n")
	}
	var names []string
	for _, t := range types {
		names = append(names, string(t))
	}
	p.printf(1, "Policy Types: %s\n", textOrNone(strings.Join(names, ", ")))
}

// writeNetworkPolicyRule writes the ports and peers of one ingress or egress rule.
func (p *describer) writeNetworkPolicyRule(i int, ports []networkingv1.NetworkPolicyPort, direction, end string,
	peers []networkingv1.NetworkPolicyPeer) {
	if i > 0 {
		p.printf(2, "----------\n")
	}
	if len(ports) == 0 {
		p.printf(2, "To Port: <any> (traffic allowed to all ports)\n")
	}
	for _, port := range ports {
		protocol, number := corev1.ProtocolTCP, "<nil>"
		if port.Protocol != nil {
			protocol = *port.Protocol
		}
		if port.Port != nil {
			number = port.Port.String()
		}
		p.printf(2, "To Port: %s/%s\n", number, protocol)
	}
	if len(peers) == 0 {
		p.printf(2, "%s: <any> (traffic not restricted by %s)\n", direction, end)
	}
	for _, peer := range peers {
		p.printf(2, "%s:\n", direction)
		if peer.NamespaceSelector != nil {
			p.printf(3, "NamespaceSelector: %s\n", metav1.FormatLabelSelector(peer.NamespaceSelector))
		}
		if peer.PodSelector != nil {
			p.printf(3, "PodSelector: %s\n", metav1.FormatLabelSelector(peer.PodSelector))
		}
		if peer.IPBlock != nil {
			p.printf(3, "IPBlock:\n")
			p.printf(4, "CIDR: %s\n", peer.IPBlock.CIDR)
			p.printf(4, "Except: %s\n", strings.Join(peer.IPBlock.Except, ", "))
		}
	}
}
