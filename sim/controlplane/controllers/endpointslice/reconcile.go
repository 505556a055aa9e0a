package endpointslice

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the reconciler of EndpointSlices (staging/src/k8s.io/endpointslice/reconciler.go and utils.go, v0.36, and
// v1.20, v1.24 pkg/controller/endpointslice): the endpoints, their distribution over slices, labels, and the
// placeholder slice. Leaves out: topology hints, trafficDistribution, addresses other than IPv4.

// Reconciler computes EndpointSlice changes. Its fields are the settings shared by all Services.
type Reconciler struct {
	Release        *api.Release
	ControllerName string // value of the endpointslice.kubernetes.io/managed-by label
	MaxPerSlice    int    // maximum number of endpoints per slice
	GetNode        func(name string) *corev1.Node
}

// SelectedPods holds the pods that a Service selects: either all of them or, if the slices were up to date before, only those
// that have changed. The incremental form keeps each sync cheap when thousands of pods become ready one by one.
type SelectedPods struct {
	List []*corev1.Pod
	// Changed, if not nil, holds the names of all changed pods. A changed pod that is not in List is no longer selected.
	Changed map[string]time.Time
}

// isEndpointPodUnchanged reports whether the pod behind e is known not to have changed.
func (p *SelectedPods) isEndpointPodUnchanged(e *discoveryv1.Endpoint) bool {
	if p.Changed == nil || e.TargetRef == nil {
		return false
	}
	_, changed := p.Changed[e.TargetRef.Name]
	return !changed
}

// SliceChanges lists the EndpointSlices to create, update and delete. The slices to create have no name yet.
type SliceChanges struct{ Create, Update, Delete []*discoveryv1.EndpointSlice }

// endpointKey holds the fields that identify an endpoint (util/endpointset.go endpointHashObj).
type endpointKey struct{ address, hostname, name string }

// portGroup holds the desired endpoints that share one set of ports.
type portGroup struct {
	ports                []discoveryv1.EndpointPort
	endpoints            []discoveryv1.Endpoint
	unassignedEndpoints  map[endpointKey]int // endpoints not yet assigned to a slice, with their index in endpoints
	firstUnassignedIndex int                 // all endpoints before this index are assigned
	pods                 *SelectedPods
}

// Reconcile returns the changes that make a Service's slices match its pods. An error describes pods that were skipped.
// The SliceChanges still covers the other pods, except in releases that give up on such an error, where it is empty.
func (r *Reconciler) Reconcile(service *corev1.Service, pods SelectedPods,
	existing []*discoveryv1.EndpointSlice) (SliceChanges, error) {
	var c SliceChanges
	byPorts := map[string][]*discoveryv1.EndpointSlice{}
	for _, slice := range existing {
		if !OwnedBy(slice, service) {
			c.Delete = append(c.Delete, slice)
			continue
		}
		key := portKey(slice.Ports)
		byPorts[key] = append(byPorts[key], slice)
	}
	groups, keys, skipped := r.groupByPorts(service, &pods, existing)
	if skipped != nil && !r.Release.EndpointSlicesSkipMissingNodes {
		return SliceChanges{}, skipped
	}
	for i, g := range groups {
		c.add(r.assignEndpointsToSlices(service, g, byPorts[keys[i]]))
	}
	for _, slice := range existing {
		if OwnedBy(slice, service) && !slices.Contains(keys, portKey(slice.Ports)) {
			c.Delete = append(c.Delete, slice)
		}
	}
	if len(c.Delete) == len(existing) && len(c.Create) == 0 { // a Service always has at least a placeholder slice
		placeholder := r.newSlice(service, []discoveryv1.EndpointPort{})
		if len(c.Delete) == 1 && matchesPlaceholderSlice(c.Delete[0], placeholder) {
			c.Delete = nil
		} else {
			c.Create = append(c.Create, placeholder)
		}
	}
	c.mergeCreatesWithDeletes(service)
	return c, skipped
}

func (c *SliceChanges) add(other SliceChanges) {
	c.Create = append(c.Create, other.Create...)
	c.Update = append(c.Update, other.Update...)
	c.Delete = append(c.Delete, other.Delete...)
}

// mergeCreatesWithDeletes turns pairs of a slice creation and a slice deletion into single updates.
func (c *SliceChanges) mergeCreatesWithDeletes(service *corev1.Service) {
	for i := 0; i < len(c.Delete) && len(c.Create) > 0; {
		old, last := c.Delete[i], len(c.Create)-1
		if !OwnedBy(old, service) {
			i++
			continue
		}
		slice := c.Create[last]
		slice.Name = old.Name
		c.Create, c.Update = c.Create[:last], append(c.Update, slice)
		c.Delete = slices.Delete(c.Delete, i, i+1)
	}
}

// groupByPorts computes the desired endpoints and groups them by their ports.
func (r *Reconciler) groupByPorts(service *corev1.Service, pods *SelectedPods, existing []*discoveryv1.EndpointSlice) (groups []*portGroup,
	keys []string, err error) {
	with := func(ports []discoveryv1.EndpointPort) *portGroup {
		key := portKey(ports)
		if i := slices.Index(keys, key); i >= 0 {
			return groups[i]
		}
		g := &portGroup{ports: ports, unassignedEndpoints: map[endpointKey]int{}, pods: pods}
		groups, keys = append(groups, g), append(keys, key)
		return g
	}
	if pods.Changed != nil {
		for _, slice := range existing {
			if len(slice.Endpoints) > 0 { // keep the group, since the slice may have unchanged endpoints
				with(slice.Ports)
			}
		}
	}
	named := hasNamedPorts(service)
	var current *portGroup
	var skipped []error
	for _, pod := range pods.List {
		terminating := service.Spec.PublishNotReadyAddresses || r.Release.EndpointSliceTerminating
		if !ShouldIncludePod(r.Release, pod, terminating) {
			continue
		}
		if current == nil || named {
			current = with(portsOf(service, pod))
		}
		node := r.GetNode(pod.Spec.NodeName)
		if node == nil && !(service.Spec.PublishNotReadyAddresses && r.Release.EndpointSlicesSkipMissingNodes) {
			skipped = append(skipped, fmt.Errorf("skipping Pod %s for Service %s/%s: Node %s Not Found", pod.Name,
				service.Namespace, service.Name, pod.Spec.NodeName))
			continue
		}
		e := r.endpoint(service, pod, node)
		current.unassignedEndpoints[endpointKeyOf(&e)] = len(current.endpoints)
		current.endpoints = append(current.endpoints, e)
	}
	return groups, keys, errors.Join(skipped...)
}

// ShouldIncludePod reports whether a selected pod belongs in a Service's endpoints. terminating says whether to include
// terminating pods (ShouldPodBeInEndpoints).
func ShouldIncludePod(release *api.Release, pod *corev1.Pod, terminating bool) bool {
	ended := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	if !release.EndpointsDropTerminal {
		switch pod.Spec.RestartPolicy {
		case corev1.RestartPolicyNever:
		case corev1.RestartPolicyOnFailure:
			ended = pod.Status.Phase == corev1.PodSucceeded
		default:
			ended = false
		}
	}
	return !ended && pod.Status.PodIP != "" && (terminating || pod.DeletionTimestamp == nil)
}

// endpointPointerFields holds the values that an Endpoint points to, so that they take a single allocation.
type endpointPointerFields struct {
	ready, serving, terminating bool
	address                     [1]string
	target                      corev1.ObjectReference
}

func (r *Reconciler) endpoint(service *corev1.Service, pod *corev1.Pod, node *corev1.Node) discoveryv1.Endpoint {
	parts := &endpointPointerFields{serving: isReady(pod), terminating: pod.DeletionTimestamp != nil,
		address: [1]string{pod.Status.PodIP},
		target:  corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}}
	parts.ready = service.Spec.PublishNotReadyAddresses || parts.serving && !parts.terminating
	e := discoveryv1.Endpoint{Addresses: parts.address[:], Conditions: discoveryv1.EndpointConditions{Ready: &parts.ready},
		TargetRef: &parts.target}
	if r.Release.EndpointSliceTerminating {
		e.Conditions.Serving, e.Conditions.Terminating = &parts.serving, &parts.terminating
	}
	if pod.Spec.NodeName != "" {
		e.NodeName = &pod.Spec.NodeName
	}
	if node != nil {
		if zone := node.Labels[corev1.LabelTopologyZone]; zone != "" {
			e.Zone = &zone
		}
	}
	if hasHostname(pod, service) {
		e.Hostname = &pod.Spec.Hostname
	}
	return e
}

// hasHostname reports whether the pod has its own DNS name under the Service's domain.
func hasHostname(pod *corev1.Pod, service *corev1.Service) bool {
	return pod.Spec.Hostname != "" && pod.Spec.Subdomain == service.Name
}

// isReady reports whether the pod's Ready condition is True.
func isReady(pod *corev1.Pod) bool {
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

func endpointKeyOf(e *discoveryv1.Endpoint) endpointKey {
	var id endpointKey
	if len(e.Addresses) > 0 {
		id.address = e.Addresses[0]
	}
	if e.Hostname != nil {
		id.hostname = *e.Hostname
	}
	if e.TargetRef != nil {
		id.name = e.TargetRef.Name
	}
	return id
}

// markEndpointAssigned marks an existing endpoint as assigned and returns its desired state. It returns false if the endpoint is not
// needed or is already in another slice.
func (g *portGroup) markEndpointAssigned(e *discoveryv1.Endpoint) (discoveryv1.Endpoint, bool) {
	id := endpointKeyOf(e)
	i, ok := g.unassignedEndpoints[id]
	if !ok {
		return discoveryv1.Endpoint{}, false
	}
	delete(g.unassignedEndpoints, id)
	return g.endpoints[i], true
}

// fillSlice adds unassigned endpoints to slice until it has limit endpoints.
func (g *portGroup) fillSlice(slice *discoveryv1.EndpointSlice, limit int) {
	for ; len(g.unassignedEndpoints) > 0 && len(slice.Endpoints) < limit; g.firstUnassignedIndex++ {
		id := endpointKeyOf(&g.endpoints[g.firstUnassignedIndex])
		if at, missing := g.unassignedEndpoints[id]; missing && at == g.firstUnassignedIndex {
			slice.Endpoints = append(slice.Endpoints, g.endpoints[g.firstUnassignedIndex])
			delete(g.unassignedEndpoints, id)
		}
	}
}

// assignEndpointsToSlices assigns a group's endpoints to slices (reconcileByPortMapping). Existing endpoints stay in their slices.
// New ones go first into slices that must be updated anyway, fullest first, then into the unchanged slice that they
// fill best, or else into new slices.
func (r *Reconciler) assignEndpointsToSlices(service *corev1.Service, g *portGroup, existing []*discoveryv1.EndpointSlice) SliceChanges {
	var c SliceChanges
	var unchanged []*discoveryv1.EndpointSlice
	for _, slice := range existing {
		endpoints, changed := g.keepNeededEndpoints(slice)
		labels, relabelled := r.labels(service, slice)
		switch {
		case changed && len(endpoints) == 0:
			c.Delete = append(c.Delete, slice)
		case changed || relabelled:
			copied := *slice
			copied.Endpoints, copied.Labels = slices.Clip(endpoints), labels
			c.Update = append(c.Update, &copied)
		default:
			unchanged = append(unchanged, slice)
		}
	}
	slices.SortStableFunc(c.Update, func(a, b *discoveryv1.EndpointSlice) int {
		return len(b.Endpoints) - len(a.Endpoints)
	})
	for _, slice := range c.Update {
		g.fillSlice(slice, r.MaxPerSlice)
	}
	for len(g.unassignedEndpoints) > 0 {
		i := -1
		if len(g.unassignedEndpoints) < r.MaxPerSlice {
			i = fullestSliceWithRoom(unchanged, len(g.unassignedEndpoints), r.MaxPerSlice)
		}
		if i < 0 {
			slice := r.newSlice(service, g.ports)
			g.fillSlice(slice, r.MaxPerSlice)
			c.Create = append(c.Create, slice)
			continue
		}
		copied := *unchanged[i]
		copied.Endpoints = slices.Clone(copied.Endpoints)
		g.fillSlice(&copied, r.MaxPerSlice)
		c.Update = append(c.Update, &copied)
		unchanged = slices.Delete(unchanged, i, i+1)
	}
	return c
}

// keepNeededEndpoints returns the updated endpoints of slice that are still needed, and reports whether they differ from
// the current ones.
func (g *portGroup) keepNeededEndpoints(slice *discoveryv1.EndpointSlice) (kept []discoveryv1.Endpoint, changed bool) {
	first := slices.IndexFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool { return !g.pods.isEndpointPodUnchanged(&e) })
	if first < 0 {
		return slice.Endpoints, false
	}
	kept = append(make([]discoveryv1.Endpoint, 0, len(slice.Endpoints)), slice.Endpoints[:first]...)
	for i := first; i < len(slice.Endpoints); i++ {
		if g.pods.isEndpointPodUnchanged(&slice.Endpoints[i]) {
			kept = append(kept, slice.Endpoints[i])
		} else if e, wanted := g.markEndpointAssigned(&slice.Endpoints[i]); wanted {
			kept = append(kept, e)
			changed = changed || !endpointsEqualIgnoringKey(&e, &slice.Endpoints[i])
		}
	}
	return kept, changed || len(kept) != len(slice.Endpoints)
}

// endpointsEqualIgnoringKey compares the fields of two endpoints that are not part of endpointKey (EndpointsEqualBeyondHash).
func endpointsEqualIgnoringKey(a, b *discoveryv1.Endpoint) bool {
	return ptr.Equal(a.NodeName, b.NodeName) && ptr.Equal(a.Zone, b.Zone) &&
		ptr.Equal(a.Conditions.Ready, b.Conditions.Ready) && ptr.Equal(a.Conditions.Serving, b.Conditions.Serving) &&
		ptr.Equal(a.Conditions.Terminating, b.Conditions.Terminating) &&
		b.TargetRef != nil && a.TargetRef.UID == b.TargetRef.UID
}

// fullestSliceWithRoom returns the index of the slice that would be fullest after adding n endpoints, or -1 if none has room
// (getSliceToFill).
func fullestSliceWithRoom(list []*discoveryv1.EndpointSlice, n, limit int) int {
	best, least := -1, limit
	for i, slice := range list {
		if left := limit - n - len(slice.Endpoints); left >= 0 && left < least {
			best, least = i, left
		}
	}
	return best
}

// OwnedBy reports whether slice is owned by service, rather than by an earlier Service with the same name.
func OwnedBy(slice *discoveryv1.EndpointSlice, service *corev1.Service) bool {
	return slices.ContainsFunc(slice.OwnerReferences, func(o metav1.OwnerReference) bool {
		return o.UID == service.UID && o.Kind == "Service" && o.APIVersion == "v1"
	})
}

func (r *Reconciler) newSlice(service *corev1.Service, ports []discoveryv1.EndpointPort) *discoveryv1.EndpointSlice {
	owner := metav1.NewControllerRef(service, schema.GroupVersionKind{Version: "v1", Kind: "Service"})
	slice := &discoveryv1.EndpointSlice{Namespace: service.Namespace,
		GenerateName: service.Name + "-", OwnerReferences: []metav1.OwnerReference{*owner},
		AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{}, Ports: ports}
	slice.Labels, _ = r.labels(service, slice)
	return slice
}

// reservedLabels lists the slice labels that are set by the controller and not copied from the Service.
var reservedLabels = [...]string{discoveryv1.LabelServiceName, discoveryv1.LabelManagedBy, corev1.IsHeadlessService}

// labels returns the desired labels of slice, and whether the labels copied from its Service need updating.
func (r *Reconciler) labels(service *corev1.Service, slice *discoveryv1.EndpointSlice) (map[string]string, bool) {
	labels := map[string]string{}
	has := maps.Clone(slice.Labels)
	maps.Copy(labels, service.Labels)
	for _, key := range reservedLabels {
		delete(labels, key)
		delete(has, key)
	}
	differ := !maps.Equal(labels, has)
	if IsHeadless(service) {
		labels[corev1.IsHeadlessService] = ""
	}
	labels[discoveryv1.LabelServiceName], labels[discoveryv1.LabelManagedBy] = service.Name, r.ControllerName
	return labels, differ
}

// IsHeadless reports whether a Service has no cluster IP.
func IsHeadless(service *corev1.Service) bool {
	return service.Spec.ClusterIP == corev1.ClusterIPNone || service.Spec.ClusterIP == ""
}

// matchesPlaceholderSlice reports whether slice matches the empty placeholder slice of a Service without endpoints.
func matchesPlaceholderSlice(slice, placeholder *discoveryv1.EndpointSlice) bool {
	return len(slice.Endpoints)+len(slice.Ports) == 0 && maps.Equal(slice.Labels, placeholder.Labels)
}
