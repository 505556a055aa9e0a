package endpointslice

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the content of an Endpoints object (pkg/controller/endpoint/endpoints_controller.go and pkg/api/v1/endpoints/
// util.go, v1.36, K@1.20): subsets of addresses with the same ports, at most 1000 addresses from v1.22 on. Leaves out:
// the annotation by which v1.21 warns of too many.

// maxCapacity is how many addresses an Endpoints object has at most (endpoints_controller.go maxCapacity).
const maxCapacity = 1000

// Amend returns what the Endpoints of a Service should say when some of its pods have changed since they were right;
// false: that takes all its pods.
func Amend(release *api.Release, service *corev1.Service, pods Pods,
	current []corev1.EndpointSubset) ([]corev1.EndpointSubset, bool) {
	if len(current) != 1 {
		return nil, false
	}
	replacing := addressesOf(release, service, pods.List)
	for i := range replacing {
		if !slices.EqualFunc(addressPorts(service, replacing[i].pod), current[0].Ports, samePort) {
			return nil, false
		}
	}
	return amend(current[0], &pods, replacing), true
}

func samePort(a, b corev1.EndpointPort) bool {
	return a.Name == b.Name && a.Port == b.Port && a.Protocol == b.Protocol && ptr.Equal(a.AppProtocol, b.AppProtocol)
}

// Subsets returns what the Endpoints of a Service should say of its pods, which are all that it selects.
func Subsets(release *api.Release, service *corev1.Service, pods []*corev1.Pod) []corev1.EndpointSubset {
	offers := map[corev1.EndpointPort][]int{} // the addresses, by their place in all, that have a port
	var ports []corev1.EndpointPort           // the keys of offers, as they were found
	all := addressesOf(release, service, pods)
	for i := range all {
		for _, port := range addressPorts(service, all[i].pod) {
			if offers[port] == nil {
				ports = append(ports, port)
			}
			offers[port] = append(offers[port], i)
		}
	}
	var subsets []corev1.EndpointSubset
	for len(ports) > 0 {
		members := offers[ports[0]]
		subset := corev1.EndpointSubset{}
		ports = slices.DeleteFunc(ports, func(port corev1.EndpointPort) bool {
			if !slices.Equal(offers[port], members) {
				return false
			}
			if port.Port > 0 {
				subset.Ports = append(subset.Ports, port)
			}
			return true
		})
		sortByHash(subset.Ports)
		for _, i := range members {
			if all[i].ready {
				subset.Addresses = append(subset.Addresses, all[i].address)
			} else {
				subset.NotReadyAddresses = append(subset.NotReadyAddresses, all[i].address)
			}
		}
		subsets = append(subsets, subset)
	}
	sortByHash(subsets)
	return subsets
}

// amend returns a subset of all pods with some addresses replaced; they all have the same ports.
func amend(subset corev1.EndpointSubset, pods *Pods, replacing []podAddress) []corev1.EndpointSubset {
	changed := func(a corev1.EndpointAddress) bool {
		_, is := pods.Changed[a.TargetRef.Name]
		return is
	}
	merge := func(list []corev1.EndpointAddress, ready bool) []corev1.EndpointAddress {
		var merged []corev1.EndpointAddress
		list = slices.DeleteFunc(slices.Clone(list), changed)
		for _, with := range replacing {
			if with.ready == ready {
				at, _ := slices.BinarySearchFunc(list, with.address, compareAddresses)
				merged = append(append(merged, list[:at]...), with.address)
				list = list[at:]
			}
		}
		return append(merged, list...)
	}
	subset.Addresses, subset.NotReadyAddresses = merge(subset.Addresses, true), merge(subset.NotReadyAddresses, false)
	if len(subset.Addresses)+len(subset.NotReadyAddresses) == 0 {
		return nil
	}
	return []corev1.EndpointSubset{subset}
}

// compareAddresses is the order of addresses (LessEndpointAddress).
func compareAddresses(a, b corev1.EndpointAddress) int {
	return cmp.Or(cmp.Compare(a.IP, b.IP), cmp.Compare(a.TargetRef.UID, b.TargetRef.UID))
}

type podAddress struct {
	pod     *corev1.Pod
	ready   bool
	address corev1.EndpointAddress
}

// addressesOf returns the addresses of the pods that belong into a Service's Endpoints, in the order of their text.
func addressesOf(release *api.Release, service *corev1.Service, pods []*corev1.Pod) []podAddress {
	var all []podAddress
	anyState := service.Spec.PublishNotReadyAddresses
	for _, pod := range pods {
		ready := anyState || isReady(pod)
		if !IsEndpoint(release, pod, anyState) {
			continue
		}
		address := corev1.EndpointAddress{IP: pod.Status.PodIP, NodeName: &pod.Spec.NodeName,
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}}
		if hasHostname(pod, service) {
			address.Hostname = pod.Spec.Hostname
		}
		all = append(all, podAddress{pod, ready, address})
	}
	slices.SortFunc(all, func(a, b podAddress) int { return compareAddresses(a.address, b.address) })
	return all
}

// addressPorts returns the ports that a pod has of a Service, by hash; a headless one without ports has one without
// number.
func addressPorts(service *corev1.Service, pod *corev1.Pod) []corev1.EndpointPort {
	if len(service.Spec.Ports) == 0 && service.Spec.ClusterIP == corev1.ClusterIPNone {
		return []corev1.EndpointPort{{Port: -1}}
	}
	var ports []corev1.EndpointPort
	for i := range service.Spec.Ports {
		port := &service.Spec.Ports[i]
		if number := findPort(pod, port); number != 0 {
			ports = append(ports, corev1.EndpointPort{Name: port.Name, Port: number, Protocol: port.Protocol,
				AppProtocol: port.AppProtocol})
		}
	}
	sortByHash(ports)
	return ports
}

// addresses counts all addresses of subsets.
func addresses(subsets []corev1.EndpointSubset) (ready, notReady int) {
	for i := range subsets {
		ready += len(subsets[i].Addresses)
		notReady += len(subsets[i].NotReadyAddresses)
	}
	return ready, notReady
}

// Truncate cuts subsets to 1000 addresses, each in proportion, those that are not ready first; it reports whether there
// were more. It changes what it is given.
func Truncate(subsets []corev1.EndpointSubset) bool {
	ready, notReady := addresses(subsets)
	if ready+notReady <= maxCapacity {
		return false
	}
	room := maxCapacity - ready
	total := notReady
	of := func(s *corev1.EndpointSubset) *[]corev1.EndpointAddress {
		return &s.NotReadyAddresses
	}
	if ready > maxCapacity {
		room = maxCapacity
		total = ready
		of = func(s *corev1.EndpointSubset) *[]corev1.EndpointAddress {
			s.NotReadyAddresses = nil
			return &s.Addresses
		}
	}
	left := room
	for i := range subsets {
		list := of(&subsets[i])
		share := min((len(*list)*room+total-1)/total, left) // rounded up
		*list = (*list)[:min(share, len(*list))]
		left -= len(*list)
	}
	return true
}
