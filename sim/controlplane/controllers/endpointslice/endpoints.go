package endpointslice

import (
	"cmp"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the content of an Endpoints object (pkg/controller/endpoint/endpoints_controller.go and
// pkg/api/v1/endpoints/util.go, v1.36, v1.20): subsets of addresses with the same ports, limited to 1000 addresses
// since v1.22. Leaves out: the annotation with which v1.21 warns about too many addresses.

// maxEndpointsAddresses is the maximum number of addresses in an Endpoints object (endpoints_controller.go maxCapacity).
const maxEndpointsAddresses = 1000

// UpdateSubsetsIncrementally returns current, the subsets of a Service's Endpoints, updated for the pods that have changed since they were
// computed. It returns false if the subsets must be recomputed from all pods.
func UpdateSubsetsIncrementally(release *api.Release, service *corev1.Service, pods SelectedPods,
	current []corev1.EndpointSubset) ([]corev1.EndpointSubset, bool) {
	if len(current) != 1 {
		return nil, false
	}
	replacing := addressesOf(release, service, pods.List)
	for i := range replacing {
		if !slices.EqualFunc(resolveServicePorts(service, replacing[i].pod), current[0].Ports, samePort) {
			return nil, false
		}
	}
	return replaceAddresses(current[0], &pods, replacing), true
}

func samePort(a, b corev1.EndpointPort) bool {
	return a.Name == b.Name && a.Port == b.Port && a.Protocol == b.Protocol && ptr.Equal(a.AppProtocol, b.AppProtocol)
}

// ComputeSubsets computes the subsets of a Service's Endpoints from all the pods that it selects.
func ComputeSubsets(release *api.Release, service *corev1.Service, pods []*corev1.Pod) []corev1.EndpointSubset {
	offers := map[corev1.EndpointPort][]int{} // the addresses that serve each port, as indexes into the slice "all"
	var ports []corev1.EndpointPort           // the keys of offers, in insertion order
	all := addressesOf(release, service, pods)
	for i := range all {
		for _, port := range resolveServicePorts(service, all[i].pod) {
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

// replaceAddresses returns subset with the addresses of the changed pods replaced. All addresses must have the same
// ports.
func replaceAddresses(subset corev1.EndpointSubset, pods *SelectedPods, replacing []podAddress) []corev1.EndpointSubset {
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

// compareAddresses orders addresses by IP, then by pod UID (LessEndpointAddress).
func compareAddresses(a, b corev1.EndpointAddress) int {
	return cmp.Or(cmp.Compare(a.IP, b.IP), cmp.Compare(a.TargetRef.UID, b.TargetRef.UID))
}

type podAddress struct {
	pod     *corev1.Pod
	ready   bool
	address corev1.EndpointAddress
}

// addressesOf returns the addresses of the pods that belong in a Service's Endpoints, sorted by compareAddresses.
func addressesOf(release *api.Release, service *corev1.Service, pods []*corev1.Pod) []podAddress {
	var all []podAddress
	anyState := service.Spec.PublishNotReadyAddresses
	if text, isSet := service.Annotations["service.alpha.kubernetes.io/tolerate-unready-endpoints"]; isSet && release.TolerateUnreadyAnnotation {
		if tolerates, err := strconv.ParseBool(text); err == nil {
			anyState = tolerates
		}
	}
	for _, pod := range pods {
		ready := anyState || isReady(pod)
		if !ShouldIncludePod(release, pod, anyState) {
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

// resolveServicePorts returns the Service's ports as resolved for pod, sorted by hash. A headless Service without ports yields
// one placeholder port.
func resolveServicePorts(service *corev1.Service, pod *corev1.Pod) []corev1.EndpointPort {
	if len(service.Spec.Ports) == 0 && service.Spec.ClusterIP == corev1.ClusterIPNone {
		return []corev1.EndpointPort{{Port: -1}}
	}
	var ports []corev1.EndpointPort
	for i := range service.Spec.Ports {
		port := &service.Spec.Ports[i]
		if number := FindPort(pod, port); number != 0 {
			ports = append(ports, corev1.EndpointPort{Name: port.Name, Port: number, Protocol: port.Protocol,
				AppProtocol: port.AppProtocol})
		}
	}
	sortByHash(ports)
	return ports
}

// countAddresses returns the numbers of ready and not ready addresses in subsets.
func countAddresses(subsets []corev1.EndpointSubset) (ready, notReady int) {
	for i := range subsets {
		ready += len(subsets[i].Addresses)
		notReady += len(subsets[i].NotReadyAddresses)
	}
	return ready, notReady
}

// TruncateSubsets shrinks subsets proportionally to a total of 1000 addresses, dropping not ready addresses first. It modifies
// subsets in place and reports whether it dropped any.
func TruncateSubsets(subsets []corev1.EndpointSubset) bool {
	ready, notReady := countAddresses(subsets)
	if ready+notReady <= maxEndpointsAddresses {
		return false
	}
	room := maxEndpointsAddresses - ready
	total := notReady
	of := func(s *corev1.EndpointSubset) *[]corev1.EndpointAddress {
		return &s.NotReadyAddresses
	}
	if ready > maxEndpointsAddresses {
		room = maxEndpointsAddresses
		total = ready
		of = func(s *corev1.EndpointSubset) *[]corev1.EndpointAddress {
			s.NotReadyAddresses = nil
			return &s.Addresses
		}
	}
	left := room
	for i := range subsets {
		list := of(&subsets[i])
		share := min((len(*list)*room+total-1)/total, left) // round up
		*list = (*list)[:min(share, len(*list))]
		left -= len(*list)
	}
	return true
}
