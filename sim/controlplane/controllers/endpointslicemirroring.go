package controllers

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/controllers/endpointslice"
)

// Models kube-controller-manager's EndpointSliceMirroring controller (pkg/controller/endpointslicemirroring, v1.36):
// manually created Endpoints of Services without a selector are mirrored to EndpointSlices, which kube-proxy reads.

const (
	// Maximum retry delay and name of the mirroring controller (pkg/controller/endpointslicemirroring maxSyncBackOff and
	// ControllerName).
	mirroringBackoffMax     = 100 * endpointSliceBackoff
	mirroringControllerName = "endpointslicemirroring-controller.k8s.io"
)

// endpointSliceMirroring is the controller that mirrors user-managed Endpoints to EndpointSlices.
type endpointSliceMirroring struct {
	*manager
	services  *controlplane.Informer[*corev1.Service]
	endpoints *controlplane.Informer[*corev1.Endpoints]
	slices    *managedEndpointSlices
	queue     *controlplane.WorkQueue[api.Key]
	events    *controlplane.EventRecorder
}

func newEndpointSliceMirroring(m *manager, sp *servicePodTracker) *endpointSliceMirroring {
	limits := controlplane.DefaultRateLimits()
	limits.BaseDelay, limits.MaxDelay = endpointSliceBackoff, mirroringBackoffMax
	c := &endpointSliceMirroring{manager: m, services: sp.services, events: m.recorder(
		"endpoint-slice-mirroring-controller"), endpoints: informerFor[*corev1.Endpoints](m, api.Endpoints),
		queue: controlplane.NewWorkQueue[api.Key](m.scope, limits)}
	c.endpoints.AddHandler(controlplane.InformerHandler[*corev1.Endpoints]{
		OnAdd:    func(e *corev1.Endpoints) { c.endpointsChanged(e, e) },
		OnUpdate: c.endpointsChanged,
		OnDelete: func(e *corev1.Endpoints, _ bool) { c.endpointsChanged(e, e) },
		// A relist also requeues Endpoints that were dropped from the queue after their last retry.
		OnUnchanged: func(e *corev1.Endpoints) { c.endpointsChanged(e, e) },
	})
	queue := func(s *corev1.Service) {
		if len(s.Spec.Selector) == 0 {
			c.queue.Add(api.KeyOf(s))
		}
	}
	c.services.AddHandler(controlplane.InformerHandler[*corev1.Service]{
		OnAdd: queue,
		OnUpdate: func(old, s *corev1.Service) {
			if (len(old.Spec.Selector) == 0) != (len(s.Spec.Selector) == 0) {
				c.queue.Add(api.KeyOf(s))
			}
		},
		OnDelete: func(s *corev1.Service, _ bool) { queue(s) },
	})
	c.slices = newManagedSlices(m, mirroringControllerName, func(service api.Key) {
		c.queue.AddAfter(service, m.options.MirroringUpdatesBatchPeriod)
	})
	return c
}

func (m *endpointSliceMirroring) run() {
	m.whenSynced("endpointslicemirroring", func(*sim.Proc) {
		m.queue.RunRetrying("endpointslicemirroring", int(m.options.MirroringConcurrentSyncs), endpointRetries, m.sync)
	}, m.endpoints, m.slices.informer, m.services)
}

func (m *endpointSliceMirroring) endpointsChanged(old, e *corev1.Endpoints) {
	if shouldMirror(old) || shouldMirror(e) {
		m.queue.Add(api.KeyOf(e))
	}
}

// shouldMirror reports whether e is eligible for mirroring. It does not check whether the Service has a selector.
func shouldMirror(e *corev1.Endpoints) bool {
	return e.Labels[discoveryv1.LabelSkipMirror] != "true" && !isLeaderElectionLock(e)
}

func (m *endpointSliceMirroring) sync(p *sim.Proc, key api.Key) error {
	endpoints, ok := m.endpoints.Get(key)
	service, served := m.services.Get(key)
	if !ok || !shouldMirror(endpoints) || !served || len(service.Spec.Selector) > 0 {
		m.slices.tracker.DeleteService(key)
		existing, err := m.slices.forService(key)
		if err != nil {
			return err
		}
		_, err = m.slices.write(p, "Endpoints "+key.String(), endpointslice.SliceChanges{Delete: existing})
		m.slices.tracker.DeleteService(key)
		return err
	}
	existing, err := m.slices.forService(key)
	if err != nil {
		return err
	}
	change, skipped := endpointslice.MirrorEndpoints(endpoints, existing, mirroringControllerName,
		int(m.options.MirroringMaxEndpointsPerSubset))
	warn := func(reason, message string) {
		m.events.Record(controlplane.Event{Resource: api.Endpoints, Object: endpoints, Type: corev1.EventTypeWarning,
			Reason: reason, Message: message, TraceEvent: sim.Event{Level: sim.LevelDetail}})
	}
	if skipped.Invalid > 0 {
		warn("InvalidIPAddress", fmt.Sprintf("Skipped %d invalid IP addresses when mirroring to EndpointSlices",
			skipped.Invalid))
	}
	if skipped.OverCapacity > 0 {
		warn("TooManyAddressesToMirror", fmt.Sprintf("A max of %d addresses can be mirrored to EndpointSlices per "+
			"Endpoints subset. %d addresses were skipped", m.options.MirroringMaxEndpointsPerSubset,
			skipped.OverCapacity+skipped.Invalid))
	}
	_, err = m.slices.write(p, "Endpoints "+key.String(), change)
	return err
}
