package cluster

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/cluster/coredns"
	"ksim/sim/node/containerd"
)

// startCoreDNS starts the stand-in for CoreDNS if the container runs it. In a copy of a real cluster it does not, because
// the Corefile there may depend on servers and files that the copy lacks.
func (c *Cluster) startCoreDNS(container *containerd.Container) {
	if c.spec.RestoredState != nil {
		return
	}
	if server := coredns.Start(container); server != nil {
		c.dnsServers = slices.DeleteFunc(c.dnsServers, func(s *coredns.Server) bool {
			return s.Container.State == containerd.ContainerExited
		})
		c.dnsServers = append(c.dnsServers, server)
		pod := &corev1.Pod{Spec: corev1.PodSpec{ServiceAccountName: container.ServiceAccount}}
		pod.Namespace, pod.CreationTimestamp.Time = container.Namespace, container.PodCreated
		token := c.apiServers.TokenSource(pod, container.Machine().Datacenter().Kernel().Now())
		server.IsUnauthorized = func() bool { return c.apiServers.RejectsSignature(token()) }
		c.apiServers.OnTokenKeyChange = c.checkDNSTokens
		if c.apiServers.TokenKeyChanged() {
			server.WaitForAPIServer()
		}
	}
}

// checkDNSTokens makes each running CoreDNS find out whether the API servers still accept its token.
func (c *Cluster) checkDNSTokens() {
	for _, s := range c.dnsServers {
		if s.Container.State == containerd.ContainerRunning {
			s.CheckToken()
		}
	}
}

// DNSConfig returns the configuration of the CoreDNS at a pod's address, or nil if there is none.
func (c *Cluster) DNSConfig(podIP string) *coredns.Config {
	for _, s := range c.dnsServers {
		if s.Container.State == containerd.ContainerRunning && s.Container.PodIP() == podIP {
			return s.Config()
		}
	}
	return nil
}

// wakeDNSVolumeUpdates is called with the namespace/name of a changed or deleted ConfigMap. It turns on volume updates for the CoreDNS
// containers in that namespace, which the kubelet skips until then as an optimization.
func (c *Cluster) wakeDNSVolumeUpdates(configMap string) {
	for _, s := range c.dnsServers {
		container := s.Container
		if container.State == containerd.ContainerRunning && !container.ImageUnpacked() &&
			strings.HasPrefix(configMap, container.Namespace+"/") {
			container.AfterUnlessExited(0, container.KeepVolumesUpdated)
		}
	}
}
