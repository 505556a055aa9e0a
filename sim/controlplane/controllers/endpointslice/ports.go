package endpointslice

import (
	"encoding/hex"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/dump"
)

// FindPort returns the pod's port number that a Service port targets, or 0 if there is none (FindPort).
func FindPort(pod *corev1.Pod, port *corev1.ServicePort) int32 {
	if port.TargetPort.Type == intstr.Int {
		return port.TargetPort.IntVal
	}
	find := func(c *corev1.Container) int32 {
		for i := range c.Ports {
			if c.Ports[i].Name == port.TargetPort.StrVal && c.Ports[i].Protocol == port.Protocol {
				return c.Ports[i].ContainerPort
			}
		}
		return 0
	}
	for i := range pod.Spec.Containers {
		if number := find(&pod.Spec.Containers[i]); number != 0 {
			return number
		}
	}
	for i := range pod.Spec.InitContainers { // sidecar containers can also expose ports
		c := &pod.Spec.InitContainers[i]
		if c.RestartPolicy == nil || *c.RestartPolicy != corev1.ContainerRestartPolicyAlways {
			continue
		}
		if number := find(c); number != 0 {
			return number
		}
	}
	return 0
}

// portsOf returns the Service's ports as resolved for pod, sorted by hash as in an EndpointSlice.
func portsOf(service *corev1.Service, pod *corev1.Pod) []discoveryv1.EndpointPort {
	ports := []discoveryv1.EndpointPort{}
	for i := range service.Spec.Ports {
		port := &service.Spec.Ports[i]
		if number := FindPort(pod, port); number != 0 {
			name, protocol := port.Name, port.Protocol
			ports = append(ports, discoveryv1.EndpointPort{Name: &name, Protocol: &protocol, Port: &number,
				AppProtocol: port.AppProtocol})
		}
	}
	sortByHash(ports)
	return ports
}

// hasNamedPorts reports whether any targetPort of the Service is a name, whose number depends on the pod.
func hasNamedPorts(service *corev1.Service) bool {
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
		return p.TargetPort.Type == intstr.String
	})
}

// sortByHash sorts list by the hash of its elements, as upstream does for values with no natural order (pkg/util/hash
// DeepHashObject, FNV-128a, v1.36).
func sortByHash[T any](list []T) {
	if len(list) < 2 {
		return
	}
	hash := func(x T) string {
		hasher := fnv.New128a()
		_, _ = hasher.Write([]byte(dump.ForHash(x))) // writing to a hash never fails
		return hex.EncodeToString(hasher.Sum(nil))
	}
	type hashed struct {
		hash string
		of   T
	}
	all := make([]hashed, len(list))
	for i, x := range list {
		all[i] = hashed{hash(x), x}
	}
	slices.SortStableFunc(all, func(a, b hashed) int { return strings.Compare(a.hash, b.hash) })
	for i := range all {
		list[i] = all[i].of
	}
}

// portKey returns a key that identifies a set of ports regardless of their order.
func portKey(ports []discoveryv1.EndpointPort) string {
	keys := make([]string, len(ports))
	for i := range ports {
		p := &ports[i]
		var key []byte
		for _, text := range []*string{p.Name, (*string)(p.Protocol), p.AppProtocol} {
			if text != nil {
				key = append(key, *text...)
			}
			key = append(key, '/')
		}
		if p.Port != nil {
			key = strconv.AppendInt(key, int64(*p.Port), 10)
		}
		keys[i] = string(key)
	}
	slices.Sort(keys)
	return strings.Join(keys, ",")
}
