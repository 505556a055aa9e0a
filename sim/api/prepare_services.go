package api

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// canonicalize is the last step before a write. It sets a Namespace's kubernetes.io/metadata.name label to its final,
// possibly generated, name.
func canonicalize(obj Object) {
	ns, ok := obj.(*corev1.Namespace)
	if ok && ns.Labels[corev1.LabelMetadataName] != ns.Name {
		if ns.Labels == nil {
			ns.Labels = map[string]string{}
		}
		ns.Labels[corev1.LabelMetadataName] = ns.Name
	}
}

// normalizeClusterIPs fills in clusterIPs from clusterIP (pkg/registry/core/service/storage, v1.36).
func normalizeClusterIPs(s *corev1.Service) {
	if s.Spec.ClusterIP != "" && len(s.Spec.ClusterIPs) == 0 {
		s.Spec.ClusterIPs = []string{s.Spec.ClusterIP}
	}
}

// NeedsHealthCheckNodePort reports whether a Service needs a healthCheckNodePort, which its load balancer probes to find the nodes with
// local endpoints.
func NeedsHealthCheckNodePort(s *corev1.Service) bool {
	return s.Spec.Type == corev1.ServiceTypeLoadBalancer && s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
}

func isExternallyAccessible(s *corev1.Service) bool {
	return s.Spec.Type == corev1.ServiceTypeLoadBalancer || s.Spec.Type == corev1.ServiceTypeNodePort ||
		s.Spec.Type == corev1.ServiceTypeClusterIP && len(s.Spec.ExternalIPs) > 0
}

// setIPFamilies defaults a Service's IP families for an IPv4-only cluster (alloc.go initIPFamilyFields).
func setIPFamilies(s *corev1.Service) {
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		return
	}
	bare := s.Spec.ClusterIP == corev1.ClusterIPNone && len(s.Spec.Selector) == 0
	if s.Spec.IPFamilyPolicy == nil {
		policy := corev1.IPFamilyPolicySingleStack
		if bare {
			policy = corev1.IPFamilyPolicyRequireDualStack
		}
		s.Spec.IPFamilyPolicy = &policy
	}
	if len(s.Spec.IPFamilies) == 0 {
		s.Spec.IPFamilies = []corev1.IPFamily{corev1.IPv4Protocol}
	}
	if bare && len(s.Spec.IPFamilies) == 1 && *s.Spec.IPFamilyPolicy != corev1.IPFamilyPolicySingleStack {
		other := corev1.IPv6Protocol
		if s.Spec.IPFamilies[0] == corev1.IPv6Protocol {
			other = corev1.IPv4Protocol
		}
		s.Spec.IPFamilies = append(s.Spec.IPFamilies, other)
	}
}

// needsClusterIP reports whether the Service is allocated a cluster IP.
func needsClusterIP(s *corev1.Service) bool {
	return s.Spec.ClusterIP != corev1.ClusterIPNone && s.Spec.Type != corev1.ServiceTypeExternalName
}

// needsNodePort reports whether the Service is allocated node ports.
func needsNodePort(s *corev1.Service) bool {
	return s.Spec.Type == corev1.ServiceTypeNodePort || s.Spec.Type == corev1.ServiceTypeLoadBalancer &&
		(s.Spec.AllocateLoadBalancerNodePorts == nil || *s.Spec.AllocateLoadBalancerNodePorts)
}

// prepareServiceUpdate preserves a Service's allocated IPs and ports and drops the fields that its new type does not
// use (pkg/registry/core/service/strategy.go and storage/storage.go patchAllocatedValues).
func prepareServiceUpdate(s, was *corev1.Service) {
	if needsClusterIP(was) && needsClusterIP(s) && s.Spec.ClusterIP == "" && len(s.Spec.ClusterIPs) == 0 {
		s.Spec.ClusterIP, s.Spec.ClusterIPs = was.Spec.ClusterIP, slices.Clone(was.Spec.ClusterIPs)
	}
	KeepNodePorts(s, was)
	if s.Spec.ClusterIP != was.Spec.ClusterIP && slices.Equal(s.Spec.ClusterIPs, was.Spec.ClusterIPs) {
		s.Spec.ClusterIPs = nil // the client changed only clusterIP, so clusterIPs is derived from it again
	}
	normalizeClusterIPs(s)
	if s.Spec.Type != corev1.ServiceTypeExternalName {
		if s.Spec.IPFamilyPolicy == nil {
			s.Spec.IPFamilyPolicy = was.Spec.IPFamilyPolicy
		}
		if len(s.Spec.IPFamilies) == 0 {
			s.Spec.IPFamilies = was.Spec.IPFamilies
		}
		setIPFamilies(s)
	}
	if was.Spec.Type != corev1.ServiceTypeExternalName && s.Spec.Type == corev1.ServiceTypeExternalName {
		if s.Spec.ClusterIP == was.Spec.ClusterIP {
			s.Spec.ClusterIP, s.Spec.ClusterIPs = "", nil
		}
		s.Spec.IPFamilies, s.Spec.IPFamilyPolicy = nil, nil
	}
	if mayHaveNodePorts(was) && !mayHaveNodePorts(s) && !addsNodePorts(s, was) {
		for i := range s.Spec.Ports {
			s.Spec.Ports[i].NodePort = 0
		}
	}
	if was.Spec.Type == corev1.ServiceTypeLoadBalancer && s.Spec.Type != corev1.ServiceTypeLoadBalancer {
		s.Spec.AllocateLoadBalancerNodePorts = nil
		s.Status.LoadBalancer = corev1.LoadBalancerStatus{}
		if ptr.Equal(s.Spec.LoadBalancerClass, was.Spec.LoadBalancerClass) {
			s.Spec.LoadBalancerClass = nil
		}
	}
	if NeedsHealthCheckNodePort(was) && !NeedsHealthCheckNodePort(s) && s.Spec.HealthCheckNodePort == was.Spec.HealthCheckNodePort {
		s.Spec.HealthCheckNodePort = 0
	}
	if isExternallyAccessible(was) && !isExternallyAccessible(s) && s.Spec.ExternalTrafficPolicy == was.Spec.ExternalTrafficPolicy {
		s.Spec.ExternalTrafficPolicy = ""
	}
}

// KeepNodePorts fills in the omitted node ports of an updated Service from the old ports of the same name. It skips a node port that
// another port now requests (patchAllocatedValues).
func KeepNodePorts(s, was *corev1.Service) {
	if !needsNodePort(was) || !needsNodePort(s) {
		return
	}
	requested := nodePortsOf(s)
	for i := range s.Spec.Ports {
		port := &s.Spec.Ports[i]
		for _, old := range was.Spec.Ports {
			if port.NodePort == 0 && port.Name == old.Name && !slices.Contains(requested, old.NodePort) {
				port.NodePort = old.NodePort
			}
		}
	}
}

// mayHaveNodePorts reports whether the type of a Service allows node ports.
func mayHaveNodePorts(s *corev1.Service) bool {
	return s.Spec.Type == corev1.ServiceTypeNodePort || s.Spec.Type == corev1.ServiceTypeLoadBalancer
}

func nodePortsOf(s *corev1.Service) (list []int32) {
	for _, p := range s.Spec.Ports {
		if p.NodePort != 0 {
			list = append(list, p.NodePort)
		}
	}
	return list
}

// addsNodePorts reports whether an updated Service has a node port that it did not have before.
func addsNodePorts(s, was *corev1.Service) bool {
	before := nodePortsOf(was)
	return slices.ContainsFunc(nodePortsOf(s), func(port int32) bool { return !slices.Contains(before, port) })
}

// QOSOf returns a pod's QoS class (pkg/apis/core/helper/qos/qos.go, v1.36): Guaranteed if every container has CPU and
// memory limits equal to its requests, BestEffort if no container sets any, and Burstable otherwise. Pod-level resources, if set, are
// used instead of the containers'.
func QOSOf(p *corev1.Pod) corev1.PodQOSClass {
	guaranteed, hasResources := true, false
	containers := p.Spec.Containers
	if len(p.Spec.InitContainers) > 0 {
		containers = slices.Concat(containers, p.Spec.InitContainers)
	}
	if p.Spec.Resources != nil {
		containers = []corev1.Container{{Resources: *p.Spec.Resources}}
	}
	for i := range containers {
		for _, name := range [...]corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			limit := containers[i].Resources.Limits[name]
			request, requested := containers[i].Resources.Requests[name]
			hasResources = hasResources || limit.Sign() > 0 || request.Sign() > 0
			if limit.Sign() <= 0 || requested && request.Cmp(limit) != 0 {
				guaranteed = false
			}
		}
	}
	switch {
	case !hasResources:
		return corev1.PodQOSBestEffort
	case guaranteed:
		return corev1.PodQOSGuaranteed
	}
	return corev1.PodQOSBurstable
}
