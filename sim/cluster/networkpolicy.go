package cluster

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// Models a network plugin that enforces NetworkPolicies
// (kubernetes.io/docs/concepts/services-networking/network-policies, v1.36). A new connection must be allowed as egress
// from the source pod and as ingress to the destination pod, after Service address translation; otherwise its packets
// are dropped. A pod's own node can always reach it, and hostNetwork pods count as their nodes. Leaves out: the
// plugin's agents (a policy takes effect on all nodes as soon as it is stored), established connections, masquerading
// at node ports and plugin-specific policy kinds.

// flowEndpoint is one end of a connection.
type flowEndpoint struct {
	ip  netip.Addr
	pod *corev1.Pod // nil for a machine or an address outside the cluster
}

// networkPoliciesAllow reports whether NetworkPolicies allow a new connection. If they do not, by is the trace event that wrote
// the isolating policy.
func (c *Cluster) networkPoliciesAllow(f hardware.Flow) (passes bool, by sim.EventID) {
	policies := c.groundTruth.PublishedObjects(api.NetworkPolicies)
	if len(policies) == 0 || f.Source == f.Destination || c.kernel.Broken("NetworkPolicy") {
		return true, 0
	}
	from, to := c.flowEndpointAt(f.From, f.Source), c.flowEndpointAt(f.To, f.Destination)
	evaluator := policyEvaluator{cluster: c, flow: f, destPod: to.pod}
	isolating := evaluator.blockingPolicy(policies, networkingv1.PolicyTypeEgress, from.pod, to)
	if isolating == nil && (from.pod != nil || f.From != f.To && !c.isImportedControlPlane(f.From)) {
		isolating = evaluator.blockingPolicy(policies, networkingv1.PolicyTypeIngress, to.pod, from)
	}
	if isolating == nil {
		return true, 0
	}
	return false, api.TraceEventOfWrite(c.kernel, isolating)
}

// isImportedControlPlane reports whether a machine is a control plane node in a copy of a real cluster. That cluster's
// policies allow its API servers by IP addresses that the copy does not have.
func (c *Cluster) isImportedControlPlane(m *hardware.Machine) bool {
	h := c.hostsByName[m.Name]
	return c.spec.RestoredState != nil && h != nil && h.HasRole(spec.RoleControlPlane)
}

// flowEndpointAt returns the pod or machine that has the given address on machine m. A nil machine denotes the built-in DNS
// of a cluster without CoreDNS, which stands in for kubeadm's CoreDNS pods.
func (c *Cluster) flowEndpointAt(m *hardware.Machine, address string) flowEndpoint {
	ip, _ := netip.ParseAddr(address) // an invalid address matches no ipBlock
	if m == nil {
		return flowEndpoint{ip, &corev1.Pod{Namespace: metav1.NamespaceSystem,
			Labels: map[string]string{"k8s-app": "kube-dns"}, Spec: corev1.PodSpec{Containers: []corev1.Container{{
				Ports: []corev1.ContainerPort{{Name: "dns", ContainerPort: 53, Protocol: corev1.ProtocolUDP}}}}}}}
	}
	if runtime := c.Containerd(m.Name); runtime != nil && address != m.IP() {
		uid := runtime.PodUIDForIP(address)
		for _, pod := range c.groundTruth.PublishedObjects(api.Pods) {
			if pod.GetUID() == uid {
				return flowEndpoint{ip, pod.(*corev1.Pod)}
			}
		}
	}
	return flowEndpoint{ip: ip}
}

// policyEvaluator evaluates NetworkPolicies for one connection.
type policyEvaluator struct {
	cluster *Cluster
	flow    hardware.Flow
	destPod *corev1.Pod // the destination pod, used to resolve named ports; nil if the destination is not a pod
}

// blockingPolicy returns a policy that isolates pod in the given direction. It returns nil if there is none, or if any
// policy has a rule that allows the connection with other.
func (e *policyEvaluator) blockingPolicy(policies []api.Object, direction networkingv1.PolicyType, pod *corev1.Pod,
	other flowEndpoint) (found *networkingv1.NetworkPolicy) {
	for _, obj := range policies {
		policy := obj.(*networkingv1.NetworkPolicy)
		if pod == nil || policy.Namespace != pod.Namespace || !slices.Contains(policy.Spec.PolicyTypes, direction) ||
			!api.SelectorMatches(&policy.Spec.PodSelector, pod.Labels) {
			continue
		}
		allows := func(peers []networkingv1.NetworkPolicyPeer, ports []networkingv1.NetworkPolicyPort) bool {
			return (len(ports) == 0 || slices.ContainsFunc(ports, e.matchesPort)) && (len(peers) == 0 ||
				slices.ContainsFunc(peers, func(p networkingv1.NetworkPolicyPeer) bool { return e.matchesPeer(p, policy, other) }))
		}
		for _, rule := range policy.Spec.Ingress {
			if direction == networkingv1.PolicyTypeIngress && allows(rule.From, rule.Ports) {
				return nil
			}
		}
		for _, rule := range policy.Spec.Egress {
			if direction == networkingv1.PolicyTypeEgress && allows(rule.To, rule.Ports) {
				return nil
			}
		}
		if found == nil || api.EtcdRevisionOf(policy) > api.EtcdRevisionOf(found) {
			found = policy
		}
	}
	return found
}

// matchesPeer reports whether a policy's from or to entry matches the other end of the connection.
func (e *policyEvaluator) matchesPeer(peer networkingv1.NetworkPolicyPeer, in *networkingv1.NetworkPolicy, other flowEndpoint) bool {
	holds := func(cidr string) bool {
		prefix, err := netip.ParsePrefix(cidr)
		return err == nil && prefix.Contains(other.ip)
	}
	switch {
	case peer.IPBlock != nil:
		return holds(peer.IPBlock.CIDR) && !slices.ContainsFunc(peer.IPBlock.Except, holds)
	case other.pod == nil, peer.PodSelector != nil && !api.SelectorMatches(peer.PodSelector, other.pod.Labels):
		return false
	case peer.NamespaceSelector == nil:
		return other.pod.Namespace == in.Namespace
	}
	return slices.ContainsFunc(e.cluster.groundTruth.PublishedObjects(api.Namespaces), func(ns api.Object) bool {
		return ns.GetName() == other.pod.Namespace && api.SelectorMatches(peer.NamespaceSelector, ns.GetLabels())
	})
}

// matchesPort reports whether a policy's ports entry matches the connection's destination port.
func (e *policyEvaluator) matchesPort(port networkingv1.NetworkPolicyPort) bool {
	protocol := corev1.Protocol(e.flow.Protocol)
	number := int32(e.flow.Port)
	switch {
	case ptr.Deref(port.Protocol, corev1.ProtocolTCP) != protocol:
		return false
	case port.Port == nil:
		return true
	case port.Port.Type == intstr.Int:
		return port.Port.IntVal <= number && number <= ptr.Deref(port.EndPort, port.Port.IntVal)
	case e.destPod == nil:
		return false
	}
	containers := slices.Concat(e.destPod.Spec.Containers, e.destPod.Spec.InitContainers)
	return slices.ContainsFunc(containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool {
			return p.Name == port.Port.StrVal && p.ContainerPort == number && p.Protocol == protocol
		})
	})
}
