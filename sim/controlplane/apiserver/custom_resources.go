package apiserver

import (
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/raft"
)

// Models how an API server serves custom resources (apiextensions-apiserver pkg/apiserver/customresource_handler.go,
// pkg/controller/status, establish, finalizer, v0.36): a CRD's names are accepted, it becomes established, and it is
// deleted after its objects. A rarely used or custom resource gets its watch cache when a client other than the cluster's
// components first watches it. Leaves out: conversion webhooks, and the five-second delay that --apiserver-count causes.

// crdState holds an API server's state for CRDs and custom resources.
type crdState struct {
	registries  map[schema.GroupResource]*registry
	established map[string]*establishedCRD // established CRDs by name
	syncing     bool                       // the CRD controller loop is running
	needsResync bool                       // a CRD has changed, so the controller loop must run again
	watching    bool                       // an etcd watch on CRDs is open
}

// establishedCRD is a parsed CRD at a given revision, with the resources of its served versions.
type establishedCRD struct {
	revision   int64
	definition *crd.Definition
	resources  map[string]*api.Resource
}

// crdRetryDelay is how long the server waits before retrying a failed CRD sync. A heuristic: client-go's workqueue
// starts with shorter delays.
const crdRetryDelay = time.Second

// crdNamesAcceptedMessage is the message of a CRD's Established condition (naming_controller.go,
// establishing_controller.go).
const crdNamesAcceptedMessage = "the initial names have been accepted"

// crdFinalizerPollInterval and crdFinalizerTimeout control how the CRD finalizer waits for custom resources to be deleted
// (crd_finalizer.go).
const (
	crdFinalizerPollInterval = 5 * time.Second
	crdFinalizerTimeout      = time.Minute
)

// createRegistryOnDemand creates the storage of a rarely used or custom resource on first use.
func (s *Server) createRegistryOnDemand(r *api.Resource) *registry {
	if r.Definition == nil {
		g := &registry{client: s.newEtcdClient()}
		s.registries[r] = g
		if r == api.CustomResourceDefinitions { // another API server may have left a CRD half-processed
			s.syncCRDs()
		}
		return g
	}
	g := s.crdState.registries[r.GroupResource()]
	if g == nil {
		if s.crdState.registries == nil {
			s.crdState.registries = map[schema.GroupResource]*registry{}
		}
		g = &registry{client: s.newEtcdClient()}
		s.crdState.registries[r.GroupResource()] = g
	}
	return g
}

// serveRareOrCustomResource handles a request for a rarely used or custom resource. For a custom resource, the server's own CRD takes
// precedence over the definition in the request.
func (q *request) serveRareOrCustomResource(p *sim.Proc) (*api.Response, error) {
	if q.Resource.Definition != nil {
		known, err := q.server.lookupCRD(p, q, q.Resource)
		if err != nil {
			return nil, err
		}
		if known == nil || known.resources[q.Resource.GVK.Version] == nil {
			return nil, newResourceNotServedError(q.Request)
		}
		q.definitionIsTerminating = known.definition.IsConditionTrue(crd.Terminating)
		if q.Verb == api.Create && q.definitionIsTerminating && !q.server.release.AdmissionGuardsTerminatingCRD {
			refused := apierrors.NewMethodNotSupported(q.Resource.GroupResource(), string(q.Verb))
			refused.ErrStatus.Message = fmt.Sprintf("%s not allowed while custom resource definition is terminating", q.Verb)
			return nil, refused
		}
		own := *q.Request
		own.Resource = known.resources[q.Resource.GVK.Version]
		q.Request = &own
		if err := q.validateRequest(); err != nil {
			return nil, err
		}
	}
	if q.Resource == api.CustomResourceDefinitions && q.isMutating {
		return q.writeCRD(p)
	}
	resp, err := q.dispatchVerb(p)
	if err == nil && q.Resource == api.APIServices && isFromExternalClient(q.Request) && !q.isMutating {
		q.server.setAPIServiceAvailability(p, resp)
	}
	return resp, err
}

// writeCRD handles a write to a CRD and triggers the CRD controllers.
func (q *request) writeCRD(p *sim.Proc) (resp *api.Response, err error) {
	if q.Verb == api.Delete {
		resp, err = q.markCRDDeleted(p)
	}
	if resp == nil && err == nil {
		resp, err = q.dispatchVerb(p)
	}
	var status apierrors.APIStatus
	refused := errors.As(err, &status) && status.Status().Code < 500
	switch c := &q.server.crdState; {
	case err == nil:
		q.server.syncCRDs()
	case !refused && !c.watching:
		c.watching = true
		q.server.watchCRDs()
	}
	return resp, err
}

// validateCRDWrite runs the CRD checks that depend on the server's release or on the stored CRD. old is nil for a create.
func (q *request) validateCRDWrite(obj, old api.Object) error {
	if q.Resource != api.CustomResourceDefinitions || q.Subresource != "" {
		return nil
	}
	stored, _ := old.(*unstructured.Unstructured)
	if errs := crd.ValidateWrite(obj.(*unstructured.Unstructured), stored, q.server.release.Minor); len(errs) > 0 {
		return api.NewInvalidError(q.Resource, obj.GetName(), errs)
	}
	return nil
}

// watchCRDs triggers the CRD controllers on every change to a CRD. The real controllers always watch. To save work, ksim starts
// this watch only after a write has returned a server error, because etcd may still commit that write.
func (s *Server) watchCRDs() {
	prefix := api.CustomResourceDefinitions.EtcdPrefix
	s.registryOf(api.CustomResourceDefinitions).client.Watch(&raft.WatchRequest{Key: []byte(prefix),
		RangeEnd: prefixEnd(prefix), RequireLeader: true}, func(resp *raft.WatchResponse) {
		if resp.Canceled {
			s.scope.After(crdRetryDelay, "etcd watch", s.watchCRDs)
		} else {
			s.syncCRDs()
		}
	})
}

// lookupCRD returns the established CRD of a custom resource, or nil if there is none yet.
func (s *Server) lookupCRD(p *sim.Proc, q *request, r *api.Resource) (*establishedCRD, error) {
	name := r.Plural + "." + r.GVK.Group
	// the informer cache works without etcd quorum
	if c := s.discoveryState.crdCache; q.FromRealClient && c != nil && c.getByName("", name) != nil {
		return s.parseEstablishedCRD(name, c.getByName("", name).keyValue), nil
	}
	live := *q
	live.etcdClient = s.registryOf(api.CustomResourceDefinitions).client
	kv, err := live.readEtcdKey(p, []byte(api.CustomResourceDefinitions.Key("", name)))
	if err != nil || kv == nil {
		return nil, err
	}
	return s.parseEstablishedCRD(name, kv), nil
}

// parseEstablishedCRD returns the parsed form of a stored CRD, or nil if it is not established.
func (s *Server) parseEstablishedCRD(name string, kv *raft.KeyValue) *establishedCRD {
	if known := s.crdState.established[name]; known != nil && known.revision == kv.ModRevision {
		return known
	}
	d, _, err := crd.Parse(s.decode(api.CustomResourceDefinitions, kv).(*unstructured.Unstructured))
	if err != nil || !d.IsConditionTrue(crd.Established) {
		return nil // a CRD that is malformed or not established is not served
	}
	known := &establishedCRD{revision: kv.ModRevision, definition: d, resources: map[string]*api.Resource{}}
	for i := range d.Spec.Versions {
		if v := &d.Spec.Versions[i]; v.Served {
			r := api.CustomResource(d, v)
			r.Validator = crd.NewValidator(v, s.release.Minor)
			known.resources[v.Name] = r
		}
	}
	if s.crdState.established == nil {
		s.crdState.established = map[string]*establishedCRD{}
	}
	s.crdState.established[name] = known
	return known
}

// markCRDDeleted marks a CRD for deletion and adds the finalizer that removes its objects first. It returns a nil
// response if the CRD is already marked.
func (q *request) markCRDDeleted(p *sim.Proc) (*api.Response, error) {
	marked := false
	obj, err := q.guaranteedUpdate(p, "Updated", func(existing api.Object) (updateAction, error) {
		if err := q.checkPreconditions(existing); err != nil {
			return updateAction{}, err
		}
		if existing.GetDeletionTimestamp() != nil {
			return updateAction{keepExisting: true}, nil
		}
		next := existing.DeepCopyObject().(*unstructured.Unstructured)
		now := q.server.now()
		next.SetDeletionTimestamp(&now)
		if !slices.Contains(next.GetFinalizers(), crd.Finalizer) {
			next.SetFinalizers(append(next.GetFinalizers(), crd.Finalizer))
		}
		setCRDCondition(next, now, crdCondition{crd.Terminating, "True", "InstanceDeletionPending",
			"CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon"})
		marked = true
		return updateAction{object: next}, nil
	})
	if err != nil || !marked {
		return nil, err
	}
	return &api.Response{Object: obj, Status: 200}, nil
}

// syncCRDs starts the CRD controller loop, or makes a running loop do another pass.
func (s *Server) syncCRDs() {
	c := &s.crdState
	c.needsResync = true
	if c.syncing {
		return
	}
	c.syncing = true
	s.scope.Go("customresourcedefinitions", func(p *sim.Proc) {
		for c.needsResync {
			c.needsResync = false
			list, err := s.doLoopbackRequest(p, &api.Request{Verb: api.List, Resource: api.CustomResourceDefinitions})
			for i := 0; err == nil && i < len(list.Items); i++ {
				p.SetCause(api.TraceEventOfWrite(s.kernel, list.Items[i]))
				err = s.syncCRD(p, list.Items[i].(*unstructured.Unstructured), list.Items)
			}
			if err != nil {
				c.needsResync = true
				p.Sleep(crdRetryDelay)
			}
		}
		c.syncing = false
	})
}

// syncCRD advances a CRD by one step: accepting its names, establishing it or finalizing it.
func (s *Server) syncCRD(p *sim.Proc, u *unstructured.Unstructured, all []api.Object) error {
	d, _, err := crd.Parse(u)
	if err != nil {
		return nil // skip a CRD that was stored without validation
	}
	next := u.DeepCopy()
	switch {
	case d.DeletionTimestamp != nil:
		if slices.Contains(d.Finalizers, crd.Finalizer) {
			return s.finalizeCRD(p, next, d)
		}
		return nil
	case !d.IsConditionTrue(crd.NamesAccepted):
		if taken, reason := conflictingCRDName(d, all); taken != "" {
			if hasCondition(d, crd.NamesAccepted) {
				return nil // the name conflict is already reported in a condition
			}
			setCRDCondition(next, s.now(), crdCondition{crd.NamesAccepted, "False", reason, fmt.Sprintf("%q is already in use", taken)})
			setCRDCondition(next, s.now(), crdCondition{crd.Established, "False", "NotAccepted", "not all names are accepted"})
			return s.updateCRDStatus(p, next)
		}
		names, _, _ := unstructured.NestedMap(u.Object, "spec", "names")
		_ = unstructured.SetNestedMap(next.Object, names, "status", "acceptedNames") // cannot fail: the CRD was just parsed
		setCRDCondition(next, s.now(), crdCondition{crd.NamesAccepted, "True", "NoConflicts", "no conflicts found"})
		setCRDCondition(next, s.now(), crdCondition{crd.Established, "False", "Installing", crdNamesAcceptedMessage})
	case !d.IsConditionTrue(crd.Established):
		setCRDCondition(next, s.now(), crdCondition{crd.Established, "True", "InitialNamesAccepted", crdNamesAcceptedMessage})
	default:
		return nil
	}
	s.crdState.needsResync = true
	return s.updateCRDStatus(p, next)
}

func (s *Server) updateCRDStatus(p *sim.Proc, u *unstructured.Unstructured) error {
	_, err := s.doLoopbackRequest(p, &api.Request{Verb: api.Update, Resource: api.CustomResourceDefinitions, Subresource: "status",
		Name: u.GetName(), Object: u})
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		s.crdState.needsResync = true
		return nil
	}
	return err
}

// conflictingCRDName returns a name of d that another CRD in the same group already uses, and the reason for the NamesAccepted condition. Both
// are "" if there is none. Of several conflicts, the last one counts (apiextensions-apiserver naming_controller.go, v0.34).
func conflictingCRDName(d *crd.Definition, all []api.Object) (taken, reason string) {
	var resources, kinds []string
	for _, obj := range all {
		other, _, err := crd.Parse(obj.(*unstructured.Unstructured))
		if err != nil || other.Name == d.Name || other.Spec.Group != d.Spec.Group {
			continue
		}
		given := &other.Status.AcceptedNames
		resources = append(append(resources, given.Plural, given.Singular), given.ShortNames...)
		kinds = append(kinds, given.Kind, given.ListKind)
	}
	check := func(conflict string, used []string, names ...string) {
		for _, name := range names {
			if name != "" && slices.Contains(used, name) {
				taken, reason = name, conflict
			}
		}
	}
	wanted := &d.Spec.Names
	check("PluralConflict", resources, wanted.Plural)
	check("SingularConflict", resources, wanted.Singular)
	check("ShortNamesConflict", resources, wanted.ShortNames...)
	check("KindConflict", kinds, wanted.Kind)
	check("ListKindConflict", kinds, wanted.ListKind)
	return taken, reason
}

// finalizeCRD deletes a CRD's objects, waits until they are gone and removes the CRD's finalizer.
func (s *Server) finalizeCRD(p *sim.Proc, u *unstructured.Unstructured, d *crd.Definition) error {
	version := d.PreferredVersion()
	if d.IsConditionTrue(crd.Established) && version != nil {
		r := api.CustomResource(d, version)
		for waited := time.Duration(0); ; waited += crdFinalizerPollInterval {
			list, err := s.doLoopbackRequest(p, &api.Request{Verb: api.List, Resource: r})
			if err != nil {
				return err
			}
			if len(list.Items) == 0 {
				break
			}
			if waited >= crdFinalizerTimeout {
				return fmt.Errorf("could not confirm zero CustomResources remaining: timed out waiting for the condition")
			}
			for _, obj := range list.Items {
				if obj.GetDeletionTimestamp() != nil {
					continue
				}
				_, err := s.doLoopbackRequest(p, &api.Request{Verb: api.Delete, Resource: r, Namespace: obj.GetNamespace(),
					Name: obj.GetName()})
				if err != nil && !apierrors.IsNotFound(err) {
					return err
				}
			}
			if list, err = s.doLoopbackRequest(p, &api.Request{Verb: api.List, Resource: r}); err == nil && len(list.Items) == 0 {
				break
			}
			p.Sleep(crdFinalizerPollInterval)
		}
	}
	u.SetFinalizers(slices.DeleteFunc(u.GetFinalizers(), func(f string) bool { return f == crd.Finalizer }))
	_, err := s.doLoopbackRequest(p, &api.Request{Verb: api.Update, Resource: api.CustomResourceDefinitions, Name: u.GetName(),
		Object: u})
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	return err
}

func hasCondition(d *crd.Definition, kind string) bool {
	return slices.ContainsFunc(d.Status.Conditions, func(c crd.Condition) bool { return c.Type == kind })
}

// crdCondition holds the type, status, reason and message of a CRD condition.
type crdCondition struct{ kind, status, reason, message string }

// setCRDCondition adds or replaces a status condition of a CRD.
func setCRDCondition(u *unstructured.Unstructured, now metav1.Time, cond crdCondition) {
	list, _, _ := unstructured.NestedSlice(u.Object, "status", "conditions")
	condition := map[string]any{"type": cond.kind, "status": cond.status, "reason": cond.reason, "message": cond.message,
		"lastTransitionTime": now.UTC().Format(time.RFC3339)}
	at := slices.IndexFunc(list, func(c any) bool {
		m, ok := c.(map[string]any)
		return ok && m["type"] == cond.kind
	})
	if at >= 0 {
		list[at] = condition
	} else {
		list = append(list, condition)
	}
	_ = unstructured.SetNestedSlice(u.Object, list, "status", "conditions") // cannot fail: status is a map
}
