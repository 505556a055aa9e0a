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
// deleted after its objects. Rarely used resources have no watch cache, and a custom resource gets one when a real
// client first requests it. Leaves out: conversion webhooks, and the five-second delay that --apiserver-count causes.

// crdState holds an API server's state for CRDs and custom resources.
type custom struct {
	registries map[schema.GroupResource]*registry
	known      map[string]*knownDefinition // established CRDs by name
	working    bool                        // the CRD controller loop is running
	again      bool                        // a CRD has changed, so the controller loop must run again
	watching   bool                        // an etcd watch on CRDs is open
}

// establishedCRD is a parsed CRD at a given revision, with the resources of its served versions.
type knownDefinition struct {
	revision   int64
	definition *crd.Definition
	resources  map[string]*api.Resource
}

// crdRetryDelay is how long the server waits before retrying a failed CRD sync. A heuristic: client-go's workqueue
// starts with shorter delays.
const definitionRetry = time.Second

// initialNamesMessage is the message of a CRD's Established condition (naming_controller.go,
// establishing_controller.go).
const initialNames = "the initial names have been accepted"

// instancePollInterval and instanceWaitTimeout control how the CRD finalizer waits for custom resources to be deleted
// (crd_finalizer.go).
const (
	instancePoll = 5 * time.Second
	instanceWait = time.Minute
)

// rareRegistry creates the storage of a rarely used or custom resource on first use.
func (s *Server) rareRegistry(r *api.Resource) *registry {
	if r.Definition == nil {
		g := &registry{client: s.newEtcdClient()}
		s.registries[r] = g
		if r == api.CustomResourceDefinitions { // another API server may have left a CRD half-processed
			s.careForDefinitions()
		}
		return g
	}
	g := s.custom.registries[r.GroupResource()]
	if g == nil {
		if s.custom.registries == nil {
			s.custom.registries = map[schema.GroupResource]*registry{}
		}
		g = &registry{client: s.newEtcdClient()}
		s.custom.registries[r.GroupResource()] = g
	}
	return g
}

// doRare handles a request for a rarely used or custom resource. For a custom resource, the server's own CRD takes
// precedence over the definition in the request.
func (q *request) doRare(p *sim.Proc) (*api.Response, error) {
	if q.Resource.Definition != nil {
		known, err := q.server.definition(p, q, q.Resource)
		if err != nil {
			return nil, err
		}
		if known == nil || known.resources[q.Resource.GVK.Version] == nil {
			return nil, apierrors.NewGenericServerResponse(404, string(q.Verb), q.Resource.GroupResource(), q.Name, "", 0, true)
		}
		if q.Verb == api.Create && known.definition.True(crd.Terminating) {
			refused := apierrors.NewMethodNotSupported(q.Resource.GroupResource(), string(q.Verb))
			refused.ErrStatus.Message = fmt.Sprintf("%s not allowed while custom resource definition is terminating", q.Verb)
			return nil, refused
		}
		own := *q.Request
		own.Resource = known.resources[q.Resource.GVK.Version]
		q.Request = &own
		if err := q.check(); err != nil {
			return nil, err
		}
	}
	if q.Resource == api.CustomResourceDefinitions && q.mutating {
		return q.writeDefinition(p)
	}
	resp, err := q.doVerb(p)
	if err == nil && q.Resource == api.APIServices && q.forPeople() && !q.mutating {
		q.server.addAvailability(p, resp)
	}
	return resp, err
}

// writeCRD handles a write to a CRD and triggers the CRD controllers.
func (q *request) writeDefinition(p *sim.Proc) (resp *api.Response, err error) {
	if q.Verb == api.Delete {
		resp, err = q.deleteDefinition(p)
	}
	if resp == nil && err == nil {
		resp, err = q.doVerb(p)
	}
	var status apierrors.APIStatus
	refused := errors.As(err, &status) && status.Status().Code < 500
	switch c := &q.server.custom; {
	case err == nil:
		q.server.careForDefinitions()
	case !refused && !c.watching:
		c.watching = true
		q.server.watchDefinitions()
	}
	return resp, err
}

// watchCRDs triggers the CRD controllers on every change to a CRD. The real controllers always watch. To save work,
// ksim starts this watch only after a write has failed that etcd may still apply.
func (s *Server) watchDefinitions() {
	prefix := api.CustomResourceDefinitions.Prefix
	s.registryOf(api.CustomResourceDefinitions).client.Watch(&raft.WatchRequest{Key: []byte(prefix),
		RangeEnd: prefixEnd(prefix), RequireLeader: true}, func(resp *raft.WatchResponse) {
		if resp.Canceled {
			s.scope.After(definitionRetry, "etcd watch", s.watchDefinitions)
		} else {
			s.careForDefinitions()
		}
	})
}

// lookupCRD returns the established CRD of a custom resource, or nil if there is none yet.
func (s *Server) definition(p *sim.Proc, q *request, r *api.Resource) (*knownDefinition, error) {
	name := r.Plural + "." + r.GVK.Group
	if c := s.catalog.definitions; q.Outside && c != nil && c.find("", name) != nil { // the informer cache works without etcd quorum
		return s.establishedBy(name, c.find("", name).kv), nil
	}
	live := *q
	live.client = s.registryOf(api.CustomResourceDefinitions).client
	kv, err := live.read(p, []byte(api.CustomResourceDefinitions.Key("", name)))
	if err != nil || kv == nil {
		return nil, err
	}
	return s.establishedBy(name, kv), nil
}

// parseEstablishedCRD returns the parsed form of a stored CRD, or nil if it is not established.
func (s *Server) establishedBy(name string, kv *raft.KeyValue) *knownDefinition {
	if known := s.custom.known[name]; known != nil && known.revision == kv.ModRevision {
		return known
	}
	d, _, err := crd.Read(s.decode(api.CustomResourceDefinitions, kv).(*unstructured.Unstructured))
	if err != nil || !d.True(crd.Established) {
		return nil // a CRD that is malformed or not established is not served
	}
	known := &knownDefinition{revision: kv.ModRevision, definition: d, resources: map[string]*api.Resource{}}
	for i := range d.Spec.Versions {
		if v := &d.Spec.Versions[i]; v.Served {
			known.resources[v.Name] = api.CustomResource(d, v)
		}
	}
	if s.custom.known == nil {
		s.custom.known = map[string]*knownDefinition{}
	}
	s.custom.known[name] = known
	return known
}

// markCRDDeleted marks a CRD for deletion and adds the finalizer that removes its objects first. It returns a nil
// response if the CRD is already marked.
func (q *request) deleteDefinition(p *sim.Proc) (*api.Response, error) {
	marked := false
	obj, err := q.update(p, "Updated", func(existing api.Object) (change, error) {
		if err := q.checkPreconditions(existing); err != nil {
			return change{}, err
		}
		if existing.GetDeletionTimestamp() != nil {
			return change{keep: true}, nil
		}
		next := existing.DeepCopyObject().(*unstructured.Unstructured)
		now := q.server.now()
		next.SetDeletionTimestamp(&now)
		if !slices.Contains(next.GetFinalizers(), crd.Finalizer) {
			next.SetFinalizers(append(next.GetFinalizers(), crd.Finalizer))
		}
		setCondition(next, now, statement{crd.Terminating, "True", "InstanceDeletionPending",
			"CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon"})
		marked = true
		return change{object: next}, nil
	})
	if err != nil || !marked {
		return nil, err
	}
	return &api.Response{Object: obj, Status: 200}, nil
}

// syncCRDs starts the CRD controller loop, or makes a running loop do another pass.
func (s *Server) careForDefinitions() {
	c := &s.custom
	c.again = true
	if c.working {
		return
	}
	c.working = true
	s.scope.Go("customresourcedefinitions", func(p *sim.Proc) {
		for c.again {
			c.again = false
			list, err := s.internal(p, &api.Request{Verb: api.List, Resource: api.CustomResourceDefinitions})
			for i := 0; err == nil && i < len(list.Items); i++ {
				p.Because(api.CauseOf(s.kernel, list.Items[i]))
				err = s.careForDefinition(p, list.Items[i].(*unstructured.Unstructured), list.Items)
			}
			if err != nil {
				c.again = true
				p.Sleep(definitionRetry)
			}
		}
		c.working = false
	})
}

// syncCRD advances a CRD by one step: accepting its names, establishing it or finalizing it.
func (s *Server) careForDefinition(p *sim.Proc, u *unstructured.Unstructured, all []api.Object) error {
	d, _, err := crd.Read(u)
	if err != nil {
		return nil // skip a CRD that was stored without validation
	}
	next := u.DeepCopy()
	switch {
	case d.DeletionTimestamp != nil:
		if slices.Contains(d.Finalizers, crd.Finalizer) {
			return s.finalizeDefinition(p, next, d)
		}
		return nil
	case !d.True(crd.NamesAccepted):
		if taken := takenName(d, all); taken != "" {
			if hasCondition(d, crd.NamesAccepted) {
				return nil // the name conflict is already reported in a condition
			}
			setCondition(next, s.now(), statement{crd.NamesAccepted, "False", "NamesConflict",
				fmt.Sprintf("%q is already in use", taken)})
			setCondition(next, s.now(), statement{crd.Established, "False", "NotAccepted", "not all names are accepted"})
			return s.updateDefinition(p, next)
		}
		names, _, _ := unstructured.NestedMap(u.Object, "spec", "names")
		_ = unstructured.SetNestedMap(next.Object, names, "status", "acceptedNames") // cannot fail: the CRD was just parsed
		setCondition(next, s.now(), statement{crd.NamesAccepted, "True", "NoConflicts", "no conflicts found"})
		setCondition(next, s.now(), statement{crd.Established, "False", "Installing", initialNames})
	case !d.True(crd.Established):
		setCondition(next, s.now(), statement{crd.Established, "True", "InitialNamesAccepted", initialNames})
	default:
		return nil
	}
	s.custom.again = true
	return s.updateDefinition(p, next)
}

func (s *Server) updateDefinition(p *sim.Proc, u *unstructured.Unstructured) error {
	_, err := s.internal(p, &api.Request{Verb: api.Update, Resource: api.CustomResourceDefinitions, Subresource: "status",
		Name: u.GetName(), Object: u})
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		s.custom.again = true
		return nil
	}
	return err
}

// conflictingName returns a name of d that another CRD in the same group already uses, or "".
func takenName(d *crd.Definition, all []api.Object) string {
	for _, obj := range all {
		other, _, err := crd.Read(obj.(*unstructured.Unstructured))
		if err != nil || other.Name == d.Name || other.Spec.Group != d.Spec.Group {
			continue
		}
		given, wanted := &other.Status.AcceptedNames, &d.Spec.Names
		words := append([]string{given.Plural, given.Singular}, given.ShortNames...)
		for _, name := range append([]string{wanted.Plural, wanted.Singular}, wanted.ShortNames...) {
			if name != "" && slices.Contains(words, name) {
				return name
			}
		}
		if wanted.Kind == given.Kind || wanted.Kind == given.ListKind {
			return wanted.Kind
		}
	}
	return ""
}

// finalizeCRD deletes a CRD's objects, waits until they are gone and removes the CRD's finalizer.
func (s *Server) finalizeDefinition(p *sim.Proc, u *unstructured.Unstructured, d *crd.Definition) error {
	version := d.Preferred()
	if d.True(crd.Established) && version != nil {
		r := api.CustomResource(d, version)
		for waited := time.Duration(0); ; waited += instancePoll {
			list, err := s.internal(p, &api.Request{Verb: api.List, Resource: r})
			if err != nil {
				return err
			}
			if len(list.Items) == 0 {
				break
			}
			if waited >= instanceWait {
				return fmt.Errorf("could not confirm zero CustomResources remaining: timed out waiting for the condition")
			}
			for _, obj := range list.Items {
				if obj.GetDeletionTimestamp() != nil {
					continue
				}
				_, err := s.internal(p, &api.Request{Verb: api.Delete, Resource: r, Namespace: obj.GetNamespace(),
					Name: obj.GetName()})
				if err != nil && !apierrors.IsNotFound(err) {
					return err
				}
			}
			if list, err = s.internal(p, &api.Request{Verb: api.List, Resource: r}); err == nil && len(list.Items) == 0 {
				break
			}
			p.Sleep(instancePoll)
		}
	}
	u.SetFinalizers(slices.DeleteFunc(u.GetFinalizers(), func(f string) bool { return f == crd.Finalizer }))
	_, err := s.internal(p, &api.Request{Verb: api.Update, Resource: api.CustomResourceDefinitions, Name: u.GetName(),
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
type statement struct{ kind, status, reason, message string }

// setCRDCondition adds or replaces a status condition of a CRD.
func setCondition(u *unstructured.Unstructured, now metav1.Time, say statement) {
	list, _, _ := unstructured.NestedSlice(u.Object, "status", "conditions")
	condition := map[string]any{"type": say.kind, "status": say.status, "reason": say.reason, "message": say.message,
		"lastTransitionTime": now.UTC().Format(time.RFC3339)}
	at := slices.IndexFunc(list, func(c any) bool {
		m, ok := c.(map[string]any)
		return ok && m["type"] == say.kind
	})
	if at >= 0 {
		list[at] = condition
	} else {
		list = append(list, condition)
	}
	_ = unstructured.SetNestedSlice(u.Object, list, "status", "conditions") // cannot fail: status is a map
}
