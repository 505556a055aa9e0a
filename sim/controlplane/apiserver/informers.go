package apiserver

import (
	"strings"

	"ksim/sim"
	"ksim/sim/api"
)

// Authenticators, authorizers and admission plugins read from informers, so they keep working without etcd. In ksim they read the
// watch caches instead, even those that are not ready, because an informer keeps its content while it cannot list or watch.

// lookUpAsInformer returns an object as the server's informers know it, or nil. A resource without a watch cache is read from etcd,
// unless p is nil.
func (s *Server) lookUpAsInformer(p *sim.Proc, r *api.Resource, namespace, name string) (api.Object, error) {
	if g := s.registries[r]; g != nil && g.cache != nil {
		return s.getCached(r, namespace, name), nil
	}
	if p == nil || s.registryOf(r) == nil {
		return nil, nil
	}
	return s.getFromEtcd(p, r, namespace, name)
}

// getAsInformer is like lookUpAsInformer, but an object that cannot be read counts as missing.
func (s *Server) getAsInformer(p *sim.Proc, r *api.Resource, namespace, name string) api.Object {
	obj, _ := s.lookUpAsInformer(p, r, namespace, name)
	return obj
}

// listAsInformer returns the objects in a namespace, or in all for "", as the server's informers know them. A resource without a
// watch cache is read from etcd.
func (s *Server) listAsInformer(p *sim.Proc, r *api.Resource, namespace string) ([]api.Object, error) {
	switch {
	case s.registryOf(r).cache == nil:
		return s.listFromEtcd(p, r, namespace)
	case namespace == "":
		return s.cachedObjects(r), nil
	}
	return s.cachedInNamespace(r, namespace), nil
}

// listFromEtcd returns the latest objects in a namespace, or in all for "", through a loopback request.
func (s *Server) listFromEtcd(p *sim.Proc, r *api.Resource, namespace string) ([]api.Object, error) {
	resp, err := s.doLoopbackRequest(p, &api.Request{Verb: api.List, Resource: r, Namespace: namespace})
	if err != nil {
		return nil, err
	}
	return resp.Items, nil
}

// cachedInNamespace returns the cached objects of a resource in one namespace, sorted by name.
func (s *Server) cachedInNamespace(r *api.Resource, namespace string) []api.Object {
	c := s.registryOf(r).cache
	if c == nil || namespace == "" {
		return nil
	}
	var found []api.Object
	prefix := r.Key(namespace, "")
	for key := range c.orderedKeys().Ascend(prefix) {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		found = append(found, c.decodeObject(c.get(key)))
	}
	return found
}
