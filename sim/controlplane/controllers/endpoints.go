package controllers

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/controllers/endpointslice"
)

// Models kube-controller-manager's Endpoints controller (pkg/controller/endpoint, v1.36, v1.20, v1.31): each Service
// with a selector gets an Endpoints object, which is deleted with the Service.

// endpointsManagedByLabel marks the Endpoints that this controller manages (pkg/controller/endpoint LabelManagedBy).
const endpointsManagedByLabel = "endpoints.kubernetes.io/managed-by"

// endpointsController maintains the Endpoints of Services that have a selector.
type endpointsController struct {
	*manager
	*servicePodTracker
	endpoints             *controlplane.Informer[*corev1.Endpoints]
	queue                 *serviceQueue
	events                *controlplane.EventRecorder
	resourceVersionsByKey map[api.Key]endpointsResourceVersions
	// untruncatedSubsets holds the full subsets of each over-capacity Endpoints object, as of its last sync.
	untruncatedSubsets map[api.Key][]corev1.EndpointSubset
}

// endpointsResourceVersions tracks the resource versions of an Endpoints object.
type endpointsResourceVersions struct {
	overwritten string // version overwritten by the last write; a cache that still has it is stale
	lastSynced  string // version that matched the pods at the last sync
}

func newEndpointsController(m *manager, sp *servicePodTracker) *endpointsController {
	c := &endpointsController{manager: m, servicePodTracker: sp, events: m.recorder("endpoint-controller"),
		endpoints: informerFor[*corev1.Endpoints](m, api.Endpoints), resourceVersionsByKey: map[api.Key]endpointsResourceVersions{},
		untruncatedSubsets: map[api.Key][]corev1.EndpointSubset{},
		queue:              sp.newQueue(controlplane.DefaultRateLimits(), m.options.EndpointUpdatesBatchPeriod)}
	c.endpoints.AddHandler(controlplane.InformerHandler[*corev1.Endpoints]{
		OnDelete: func(e *corev1.Endpoints, _ bool) { c.queue.Add(api.KeyOf(e)) },
	})
	return c
}

func (c *endpointsController) run() {
	c.whenSynced("endpoint", func(*sim.Proc) {
		c.queue.RunRetrying("endpoint", int(c.options.ConcurrentEndpointSyncs), endpointRetries, c.sync)
		for i := range c.endpoints.Len() { // find Endpoints whose Service was deleted while the controller was not running
			if e := c.endpoints.At(i); !isLeaderElectionLock(e) {
				c.queue.Add(api.KeyOf(e))
			}
		}
	}, c.services, c.endpoints, c.pods)
}

// isLeaderElectionLock reports whether e is a leader election lock (tools/leaderelection/resourcelock).
func isLeaderElectionLock(e *corev1.Endpoints) bool {
	_, is := e.Annotations[controlplane.LeaderAnnotation]
	return is
}

func (c *endpointsController) sync(p *sim.Proc, key api.Key) error {
	service, ok := c.services.Get(key)
	if !ok {
		err := api.DeleteObject[*corev1.Endpoints](p, c.client, key, api.DeleteOptions{})
		if err != nil && !api.IsNotFound(err) {
			return err
		}
		delete(c.queue.syncStateByService, key)
		delete(c.resourceVersionsByKey, key)
		delete(c.untruncatedSubsets, key)
		return nil
	}
	if service.Spec.Type == corev1.ServiceTypeExternalName || len(service.Spec.Selector) == 0 {
		return nil
	}
	current, exists := c.endpoints.Get(key)
	if !exists {
		current = &corev1.Endpoints{Namespace: key.Namespace, Name: key.Name}
	} else if c.release.EndpointsDetectStaleCache && c.resourceVersionsByKey[key].overwritten == current.ResourceVersion {
		return fmt.Errorf("endpoints informer cache is out of date, resource version %s already processed for endpoints %s",
			current.ResourceVersion, key)
	}
	pods, trigger := c.takeChangedPods(c.queue, service)
	subsets := c.desiredSubsets(service, pods, current)
	delete(c.untruncatedSubsets, key)
	_, over := current.Annotations[corev1.EndpointsOverCapacity]
	labels := c.labelsForEndpoints(service)
	if exists && !over && sameSubsets(current.Subsets, subsets) && labelsEqualIgnoringHeadless(current.Labels, labels) {
		c.resourceVersionsByKey[key] = endpointsResourceVersions{lastSynced: current.ResourceVersion}
		c.queue.markSynced(service)
		return nil
	}
	next := &corev1.Endpoints{ObjectMeta: *current.ObjectMeta.DeepCopy(), Subsets: slices.Clone(subsets)}
	next.Labels, next.Annotations = labels, cloneStringMap(current.Annotations)
	setTriggerTimeAnnotation(next.Annotations, trigger)
	delete(next.Annotations, corev1.EndpointsOverCapacity)
	if c.release.EndpointsTruncated && endpointslice.TruncateSubsets(next.Subsets) {
		next.Annotations[corev1.EndpointsOverCapacity] = "truncated"
		c.untruncatedSubsets[key] = subsets
	}
	return c.write(p, service, next, exists)
}

// desiredSubsets returns the subsets of a Service before truncation. If possible, it applies only the changed pods to the result of
// the last sync.
func (c *endpointsController) desiredSubsets(service *corev1.Service, pods endpointslice.SelectedPods,
	current *corev1.Endpoints) []corev1.EndpointSubset {
	if pods.Changed == nil {
		return endpointslice.ComputeSubsets(c.release, service, pods.List)
	}
	key := api.KeyOf(service)
	previous, known := c.untruncatedSubsets[key]
	if !known && current.ResourceVersion == c.resourceVersionsByKey[key].lastSynced {
		previous, known = current.Subsets, true
	}
	if known {
		if subsets, ok := endpointslice.UpdateSubsetsIncrementally(c.release, service, pods, previous); ok {
			return subsets
		}
	}
	return endpointslice.ComputeSubsets(c.release, service, c.podsOf(service))
}

// labelsForEndpoints returns the labels for the Endpoints of service.
func (c *endpointsController) labelsForEndpoints(service *corev1.Service) map[string]string {
	labels := cloneStringMap(service.Labels)
	delete(labels, corev1.IsHeadlessService)
	if endpointslice.IsHeadless(service) {
		labels[corev1.IsHeadlessService] = ""
	}
	if c.release.EndpointsManagedByLabel {
		labels[endpointsManagedByLabel] = "endpoint-controller"
	}
	return labels
}

func labelsEqualIgnoringHeadless(a, b map[string]string) bool {
	a, b = maps.Clone(a), maps.Clone(b)
	delete(a, corev1.IsHeadlessService)
	delete(b, corev1.IsHeadlessService)
	return maps.Equal(a, b)
}

// sameSubsets reports whether two lists of subsets are equal. Both must be in the order in which the controller writes
// them.
func sameSubsets(a, b []corev1.EndpointSubset) bool {
	same := func(x, y corev1.EndpointAddress) bool {
		return x.IP == y.IP && x.Hostname == y.Hostname && ptr.Equal(x.NodeName, y.NodeName) &&
			x.TargetRef != nil && y.TargetRef != nil && x.TargetRef.UID == y.TargetRef.UID &&
			x.TargetRef.Name == y.TargetRef.Name
	}
	return slices.EqualFunc(a, b, func(x, y corev1.EndpointSubset) bool {
		return slices.EqualFunc(x.Addresses, y.Addresses, same) &&
			slices.EqualFunc(x.NotReadyAddresses, y.NotReadyAddresses, same) &&
			len(x.Ports) == len(y.Ports) && (len(x.Ports) == 0 || reflect.DeepEqual(x.Ports, y.Ports))
	})
}

// write creates or updates the Endpoints of a Service.
func (c *endpointsController) write(p *sim.Proc, service *corev1.Service, next *corev1.Endpoints, exists bool) error {
	key := api.KeyOf(next)
	before := next.ResourceVersion
	cause := c.kernel.Cause()
	reason, message := "FailedToCreateEndpoint", "Failed to create endpoint for service %s: %v"
	send := api.CreateObject[*corev1.Endpoints]
	if exists {
		reason, message = "FailedToUpdateEndpoint", "Failed to update endpoint %s: %v"
		send = api.UpdateObject[*corev1.Endpoints]
	}
	written, err := send(p, c.client, next)
	if err == nil {
		c.resourceVersionsByKey[key] = endpointsResourceVersions{lastSynced: written.ResourceVersion}
		if exists && written.ResourceVersion != before { // an update of truncated Endpoints may be a no-op
			c.resourceVersionsByKey[key] = endpointsResourceVersions{overwritten: before, lastSynced: written.ResourceVersion}
		}
		c.queue.markSynced(service)
	}
	if err == nil || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return nil
	}
	c.kernel.SetCause(cause)
	c.events.Record(controlplane.Event{Resource: api.Endpoints, Object: &corev1.Endpoints{
		Namespace: service.Namespace, Name: service.Name}, Type: corev1.EventTypeWarning, Reason: reason,
		Message: fmt.Sprintf(message, key, err), TraceEvent: sim.Event{Level: sim.LevelDetail}})
	return err
}
