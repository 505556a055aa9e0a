package endpointslice

import (
	"maps"
	"math"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the reconciler of mirrored Endpoints (pkg/controller/endpointslicemirroring/reconciler.go and utils.go,
// v1.36): one slice per subset and address type.

// SkippedAddressCounts counts the addresses that were not mirrored, by reason.
type SkippedAddressCounts struct{ Invalid, OverCapacity int }

// desiredMirroredSlice is a slice that mirroring should produce, with its address type and ports as key.
type desiredMirroredSlice struct {
	key   string
	slice *discoveryv1.EndpointSlice
}

// MirrorEndpoints returns the changes that make the existing slices mirror a user-managed Endpoints object. limit is the maximum
// number of addresses mirrored per subset.
func MirrorEndpoints(endpoints *corev1.Endpoints, existing []*discoveryv1.EndpointSlice, controller string,
	limit int) (SliceChanges, SkippedAddressCounts) {
	wanted, skipped := desiredMirroredSlices(endpoints, controller, limit)
	var c SliceChanges
	left := slices.Clone(existing)
	for _, w := range wanted {
		at := slices.IndexFunc(left, func(s *discoveryv1.EndpointSlice) bool { return addressTypeAndPortsKey(s) == w.key })
		if at < 0 {
			c.Create = append(c.Create, w.slice)
			continue
		}
		old := left[at]
		left = slices.Delete(left, at, at+1)
		if !sameMirroredSlice(old, w.slice) {
			w.slice.Name, w.slice.GenerateName = old.Name, ""
			c.Update = append(c.Update, w.slice)
		}
	}
	for _, old := range left {
		at := slices.IndexFunc(c.Create, func(s *discoveryv1.EndpointSlice) bool { return s.AddressType == old.AddressType })
		if at < 0 {
			c.Delete = append(c.Delete, old)
			continue
		}
		slice := c.Create[at]
		slice.Name, slice.GenerateName = old.Name, ""
		c.Create, c.Update = slices.Delete(c.Create, at, at+1), append(c.Update, slice)
	}
	if endpoints.DeletionTimestamp != nil {
		c.Create = nil
	}
	return c, skipped
}

// FromEndpoints returns nameless EndpointSlices with all addresses of an Endpoints object, for code that must also work in releases
// without EndpointSlices.
func FromEndpoints(endpoints *corev1.Endpoints) []api.Object {
	wanted, _ := desiredMirroredSlices(endpoints, "", math.MaxInt)
	var all []api.Object
	for _, w := range wanted {
		all = append(all, w.slice)
	}
	return all
}

func addressTypeAndPortsKey(s *discoveryv1.EndpointSlice) string {
	return string(s.AddressType) + "/" + portKey(s.Ports)
}

// desiredMirroredSlices returns the slices that should mirror an Endpoints object.
func desiredMirroredSlices(endpoints *corev1.Endpoints, controller string, limit int) (wanted []desiredMirroredSlice, skipped SkippedAddressCounts) {
	for i := range endpoints.Subsets {
		subset, taken := &endpoints.Subsets[i], 0
		places := map[discoveryv1.AddressType]int{} // index in wanted of the slice for each address type
		take := func(address *corev1.EndpointAddress, ready bool) {
			ip, err := netip.ParseAddr(address.IP)
			switch {
			case taken >= limit:
				skipped.OverCapacity++
				return
			case err != nil:
				skipped.Invalid++
				return
			}
			taken++
			kind := discoveryv1.AddressTypeIPv4
			if ip.Is6() && !ip.Is4In6() {
				kind = discoveryv1.AddressTypeIPv6
			}
			at, found := places[kind]
			if !found {
				slice := newMirroredSlice(endpoints, subset, controller, kind)
				key := addressTypeAndPortsKey(slice)
				at = slices.IndexFunc(wanted, func(w desiredMirroredSlice) bool { return w.key == key })
				if at < 0 {
					at = len(wanted)
					wanted = append(wanted, desiredMirroredSlice{key, slice})
				}
				places[kind] = at
			}
			e := discoveryv1.Endpoint{Addresses: []string{ip.String()}, TargetRef: address.TargetRef,
				Conditions: discoveryv1.EndpointConditions{Ready: &ready}, NodeName: address.NodeName}
			if address.Hostname != "" {
				e.Hostname = &address.Hostname
			}
			wanted[at].slice.Endpoints = append(wanted[at].slice.Endpoints, e)
		}
		for j := range subset.Addresses {
			take(&subset.Addresses[j], true)
		}
		for j := range subset.NotReadyAddresses {
			take(&subset.NotReadyAddresses[j], false)
		}
	}
	return wanted, skipped
}

// newMirroredSlice returns an empty slice for the addresses of one type in a subset.
func newMirroredSlice(endpoints *corev1.Endpoints, subset *corev1.EndpointSubset, controller string,
	kind discoveryv1.AddressType) *discoveryv1.EndpointSlice {
	owner := metav1.NewControllerRef(endpoints, schema.GroupVersionKind{Version: "v1", Kind: "Endpoints"})
	slice := &discoveryv1.EndpointSlice{Namespace: endpoints.Namespace,
		GenerateName: endpoints.Name + "-", OwnerReferences: []metav1.OwnerReference{*owner},
		Labels: map[string]string{}, Annotations: map[string]string{}, AddressType: kind}
	maps.Copy(slice.Labels, endpoints.Labels)
	slice.Labels[discoveryv1.LabelServiceName], slice.Labels[discoveryv1.LabelManagedBy] = endpoints.Name, controller
	maps.Copy(slice.Annotations, endpoints.Annotations)
	delete(slice.Annotations, corev1.EndpointsLastChangeTriggerTime)
	delete(slice.Annotations, corev1.LastAppliedConfigAnnotation)
	for i := range subset.Ports {
		port := subset.Ports[i]
		slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: &port.Name, Port: &port.Port,
			Protocol: &port.Protocol, AppProtocol: port.AppProtocol})
	}
	sortByHash(slice.Ports)
	return slice
}

func sameMirroredSlice(old, wanted *discoveryv1.EndpointSlice) bool {
	sameTarget := func(a, b *corev1.ObjectReference) bool {
		return a == b || a != nil && b != nil && a.UID == b.UID && a.Name == b.Name
	}
	return maps.Equal(old.Labels, wanted.Labels) && maps.Equal(old.Annotations, wanted.Annotations) &&
		len(old.OwnerReferences) == 1 && old.OwnerReferences[0].UID == wanted.OwnerReferences[0].UID &&
		slices.EqualFunc(old.Endpoints, wanted.Endpoints, func(a, b discoveryv1.Endpoint) bool {
			return slices.Equal(a.Addresses, b.Addresses) && ptr.Equal(a.Conditions.Ready, b.Conditions.Ready) &&
				ptr.Equal(a.NodeName, b.NodeName) && ptr.Equal(a.Hostname, b.Hostname) && sameTarget(a.TargetRef, b.TargetRef)
		})
}
