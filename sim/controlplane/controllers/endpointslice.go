package controllers

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/controllers/endpointslice"
)

// Models kube-controller-manager's EndpointSlice controller (pkg/controller/endpointslice, v1.36): slices track
// Services and their pods, changes by other clients are reverted, and nothing is written while the cache is stale.
// Leaves out: the cache for topology hints.

const (
	// Initial and maximum retry delay of an EndpointSlice sync (pkg/controller/endpointslice defaultSyncBackOff and
	// maxSyncBackOff).
	endpointSliceBackoff    = time.Second
	endpointSliceBackoffMax = 1000 * time.Second
	// externalChangeSyncDelay is the minimum delay before syncing a Service whose slice was changed by another client
	// (pkg/controller/endpointslice endpointSliceChangeMinSyncDelay).
	externalChangeSyncDelay = time.Second
	// endpointRetries is how many times a failed sync of a Service is retried (maxRetries in
	// pkg/controller/endpointslice, endpointslicemirroring and endpoint).
	endpointRetries = 15
	// sliceControllerName is the managed-by label value of the controller's slices (pkg/controller/endpointslice
	// ControllerName).
	sliceControllerName = "endpointslice-controller.k8s.io"
)

var errStaleSlices = errors.New("EndpointSlice informer cache is out of date")

// endpointSliceController maintains the EndpointSlices of Services that have a selector.
type endpointSliceController struct {
	*manager
	*servicePodTracker
	slices     *managedEndpointSlices
	queue      *serviceQueue
	reconciler endpointslice.Reconciler
	events     *controlplane.EventRecorder

	nodeChangeCount int                         // number of Node changes that affect endpoints; see countNodeChanges
	lastSyncs       map[api.Key]sliceSyncInputs // for each Service, the inputs at the end of its last complete sync
}

// sliceSyncInputs identifies the versions of the Nodes and EndpointSlices that a Service's sync reads. If they are unchanged since the
// last sync, only the changed pods need to be reconciled; otherwise all pods are.
type sliceSyncInputs struct {
	nodeChangeCount int
	sliceVersions   map[string]string // resource versions by slice name
}

func (c *endpointSliceController) currentInputs(existing []*discoveryv1.EndpointSlice) sliceSyncInputs {
	in := sliceSyncInputs{nodeChangeCount: c.nodeChangeCount, sliceVersions: make(map[string]string, len(existing))}
	in.setVersions(existing)
	return in
}

func (in sliceSyncInputs) setVersions(list []*discoveryv1.EndpointSlice) {
	for _, slice := range list {
		in.sliceVersions[slice.Name] = slice.ResourceVersion
	}
}

func (in sliceSyncInputs) equal(other sliceSyncInputs) bool {
	return in.nodeChangeCount == other.nodeChangeCount && maps.Equal(in.sliceVersions, other.sliceVersions)
}

func newEndpointSliceController(m *manager, sp *servicePodTracker) *endpointSliceController {
	c := &endpointSliceController{manager: m, servicePodTracker: sp, events: m.recorder("endpoint-slice-controller"),
		lastSyncs: map[api.Key]sliceSyncInputs{},
		reconciler: endpointslice.Reconciler{Release: m.release, ControllerName: sliceControllerName,
			MaxPerSlice: int(m.options.MaxEndpointsPerSlice), GetNode: func(name string) *corev1.Node {
				node, _ := m.nodes.GetByName("", name)
				return node
			}}}
	limits := controlplane.DefaultRateLimits()
	limits.BaseDelay, limits.MaxDelay = endpointSliceBackoff, endpointSliceBackoffMax
	c.queue = sp.newQueue(limits, m.options.EndpointSliceUpdatesBatchPeriod)
	c.slices = newManagedSlices(m, sliceControllerName, func(service api.Key) {
		c.queue.AddAfter(service, max(externalChangeSyncDelay, c.queue.batchPeriod))
	})
	c.countNodeChanges()
	return c
}

// countNodeChanges registers handlers that count the Node changes that affect endpoints. As upstream, these changes do not queue any
// Service. A new Node counts only if it has a zone: if a sync skipped a pod because its Node was missing, the next sync is a full one
// anyway.
func (c *endpointSliceController) countNodeChanges() {
	c.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{
		OnAdd: func(node *corev1.Node) {
			if node.Labels[corev1.LabelTopologyZone] != "" {
				c.nodeChangeCount++
			}
		},
		OnUpdate: func(old, node *corev1.Node) {
			if old.Labels[corev1.LabelTopologyZone] != node.Labels[corev1.LabelTopologyZone] {
				c.nodeChangeCount++
			}
		},
		OnDelete: func(*corev1.Node, bool) { c.nodeChangeCount++ },
	})
}

func (c *endpointSliceController) run() {
	c.whenSynced("endpointslice", func(*sim.Proc) {
		c.queue.RunRetrying("endpointslice", int(c.options.ConcurrentServiceEndpointSyncs), endpointRetries, c.sync)
	}, c.services, c.slices.informer, c.pods, c.nodes)
}

func (c *endpointSliceController) sync(p *sim.Proc, key api.Key) error {
	service, ok := c.services.Get(key)
	if !ok { // the garbage collector deletes the Service's slices
		delete(c.queue.syncStateByService, key)
		delete(c.lastSyncs, key)
		c.slices.tracker.DeleteService(key)
		return nil
	}
	if service.Spec.Type == corev1.ServiceTypeExternalName || len(service.Spec.Selector) == 0 {
		return nil
	}
	existing, err := c.slices.forService(key)
	if err != nil {
		return err
	}
	pods, trigger := c.takeChangedPods(c.queue, service)
	inputs := c.currentInputs(existing)
	if pods.Changed != nil && !inputs.equal(c.lastSyncs[key]) {
		pods = endpointslice.SelectedPods{List: c.podsOf(service)}
	}
	cause := c.kernel.Cause()
	change, skipped := c.reconciler.Reconcile(service, pods, existing)
	for _, list := range [][]*discoveryv1.EndpointSlice{change.Create, change.Update} {
		for _, slice := range list {
			slice.Annotations = cloneStringMap(slice.Annotations)
			setTriggerTimeAnnotation(slice.Annotations, trigger)
		}
	}
	needed := len(change.Create) + len(change.Update)
	if service.DeletionTimestamp != nil {
		change.Create = nil // creating slices now would race with the garbage collector
	}
	written, err := c.slices.write(p, "Service "+key.String(), change)
	if err == nil {
		err = skipped
	}
	if err != nil {
		c.kernel.SetCause(cause)
		c.events.Record(controlplane.Event{Resource: api.Services, Object: service, Type: corev1.EventTypeWarning,
			Reason: "FailedToUpdateEndpointSlices", Message: fmt.Sprintf("Error updating Endpoint Slices for Service %s: %v",
				key, err), TraceEvent: sim.Event{Level: sim.LevelDetail}})
		return err
	}
	if len(written) < needed { // writes were skipped, because the Service or its namespace is being deleted
		return nil
	}
	for _, slice := range change.Delete {
		delete(inputs.sliceVersions, slice.Name)
	}
	inputs.setVersions(written)
	c.lastSyncs[key] = inputs
	c.queue.markSynced(service)
	return nil
}

// managedEndpointSlices caches and writes the EndpointSlices that one controller manages.
type managedEndpointSlices struct {
	*manager
	controllerName string
	informer       *controlplane.Informer[*discoveryv1.EndpointSlice]
	byService      *controlplane.Index[*discoveryv1.EndpointSlice]
	tracker        *endpointslice.GenerationTracker
}

// newManagedSlices returns the slices managed by the named controller. When another client modifies or deletes one,
// changed is called with the key of its Service.
func newManagedSlices(m *manager, name string, changed func(service api.Key)) *managedEndpointSlices {
	own := &managedEndpointSlices{manager: m, controllerName: name, tracker: endpointslice.NewGenerationTracker(),
		informer: informerFor[*discoveryv1.EndpointSlice](m, api.EndpointSlices)}
	own.byService = own.informer.AddIndex(func(s *discoveryv1.EndpointSlice) string {
		if !own.manages(s) {
			return ""
		}
		return endpointslice.ServiceOf(s).String()
	})
	queue := func(s *discoveryv1.EndpointSlice) {
		if service := endpointslice.ServiceOf(s); service.Name != "" {
			changed(service)
		}
	}
	own.informer.AddHandler(controlplane.InformerHandler[*discoveryv1.EndpointSlice]{
		OnAdd: func(s *discoveryv1.EndpointSlice) {
			if own.manages(s) && own.tracker.ShouldSync(s) {
				queue(s)
			}
		},
		OnUpdate: func(old, s *discoveryv1.EndpointSlice) {
			if endpointslice.ServiceOf(old) != endpointslice.ServiceOf(s) {
				queue(s)
				queue(old)
			} else if own.manages(old) != own.manages(s) || own.manages(s) && own.tracker.ShouldSync(s) {
				queue(s)
			}
		},
		OnDelete: func(s *discoveryv1.EndpointSlice, _ bool) {
			if own.manages(s) && own.tracker.Has(s) && !own.tracker.HandleDeletion(s) {
				queue(s)
			}
		},
	})
	return own
}

func (own *managedEndpointSlices) manages(s *discoveryv1.EndpointSlice) bool {
	return s.Labels[discoveryv1.LabelManagedBy] == own.controllerName
}

// forService returns a Service's slices, sorted by name and excluding those being deleted. It returns an error if the
// cache has not yet seen the controller's own writes.
func (own *managedEndpointSlices) forService(service api.Key) ([]*discoveryv1.EndpointSlice, error) {
	list := slices.DeleteFunc(own.byService.Get(service.String()), func(s *discoveryv1.EndpointSlice) bool {
		return s.DeletionTimestamp != nil
	})
	if own.tracker.IsCacheStale(service, list) {
		return nil, errStaleSlices
	}
	slices.SortFunc(list, func(a, b *discoveryv1.EndpointSlice) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// write applies change one request at a time and stops at the first error. It returns the slices that it created or updated. owner is
// used in error messages.
func (own *managedEndpointSlices) write(p *sim.Proc, owner string,
	change endpointslice.SliceChanges) ([]*discoveryv1.EndpointSlice, error) {
	var written []*discoveryv1.EndpointSlice
	cause := own.kernel.Cause()
	for _, slice := range change.Create {
		p.SetCause(cause)
		created, err := api.CreateObject(p, own.client, slice)
		if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			return written, nil
		}
		if err != nil {
			return written, fmt.Errorf("failed to create EndpointSlice for %s: %w", owner, err)
		}
		own.tracker.Update(created)
		written = append(written, created)
	}
	for _, slice := range change.Update {
		p.SetCause(cause)
		name := slice.Name
		updated, err := api.UpdateObject(p, own.client, slice)
		if err != nil {
			return written, fmt.Errorf("failed to update %s EndpointSlice for %s: %w", name, owner, err)
		}
		own.tracker.Update(updated)
		written = append(written, updated)
	}
	for _, slice := range change.Delete {
		p.SetCause(cause)
		if err := api.DeleteObject[*discoveryv1.EndpointSlice](p, own.client, api.KeyOf(slice),
			api.DeleteOptions{}); err != nil {
			return written, fmt.Errorf("failed to delete %s EndpointSlice for %s: %w", slice.Name, owner, err)
		}
		own.tracker.ExpectDeletion(slice)
	}
	return written, nil
}
