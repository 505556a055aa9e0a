package observer

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/report/film"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

// objectRef identifies an API object, or a collection if it has no name.
type objectRef struct {
	resource        *api.Resource
	namespace, name string
}

// traceName returns the object's name in the trace, or "" for a collection.
func (r objectRef) traceName() string {
	if r.name == "" {
		return ""
	}
	return api.TraceNameForResource(r.resource, r.namespace, r.name)
}

// String returns the object as it appears in a message label, such as "pod web-x7k2p" or "pods".
func (r objectRef) String() string {
	if r.name == "" {
		return r.resource.Plural
	}
	if r.resource == api.Events { // the name of an Event is generated and uninformative
		return r.resource.Singular
	}
	return r.resource.Singular + " " + r.name
}

func (r objectRef) isNodeLease() bool {
	return r.resource == api.Leases && r.namespace == corev1.NamespaceNodeLease
}

// isLock reports whether the object is used for leader election. API servers have Leases too, but only to say that they exist.
func (r objectRef) isLock() bool {
	switch r.resource {
	case api.Leases:
		return r.name != "" && !r.isNodeLease() && !strings.Contains(r.name, "apiserver-")
	case api.Endpoints, api.ConfigMaps:
		return r.namespace == metav1.NamespaceSystem && (r.name == film.ControllerManager || r.name == film.Scheduler)
	}
	return false
}

// lockNoun returns the word that message labels use for a leader election lock.
func (r objectRef) lockNoun() string {
	if r.resource == api.Leases {
		return "Lease"
	}
	return "lock"
}

// lens returns the topic (lens) of the cluster components' requests for the object, such as LensHeartbeats for a Node.
func (r objectRef) lens() film.Lens {
	switch {
	case r.name == "":
		return backgroundLens
	case r.isNodeLease(), r.resource == api.Nodes:
		return film.LensHeartbeats
	case r.isLock():
		return film.LensLeases
	case r.resource == api.Leases, r.resource == api.Events, r.resource.IsReviewKind:
		return backgroundLens
	case r.resource == api.ConfigMaps && strings.HasPrefix(r.name, runner.ProbeProcessPrefix):
		return backgroundLens
	}
	return film.LensWrite
}

// objectNames maps etcd keys to the API objects stored under them.
type objectNames struct {
	resourcesByPrefix map[string]*api.Resource
	// lenses has, for each object, the topic (lens) of the latest request to change it. The resulting etcd and watch messages get the same
	// lens.
	lenses boundedMap[string, film.Lens]
}

func newObjectNames() *objectNames {
	n := &objectNames{resourcesByPrefix: map[string]*api.Resource{}}
	for _, r := range api.Resources() {
		n.resourcesByPrefix[r.EtcdPrefix] = r
	}
	return n
}

// registerCustomResource registers the etcd key prefix of a custom resource. Those of built-in resources are registered from the start.
func (n *objectNames) registerCustomResource(r *api.Resource) {
	if r.Definition != nil {
		n.resourcesByPrefix[r.EtcdPrefix] = r
	}
}

// objectAtEtcdKey returns the object or collection that an API server stores under a key. found is false for any other key.
func (n *objectNames) objectAtEtcdKey(key string) (ref objectRef, found bool) {
	for end := strings.LastIndexByte(key, '/'); end > 0; end = strings.LastIndexByte(key[:end], '/') {
		resource := n.resourcesByPrefix[key[:end+1]]
		if resource == nil {
			continue
		}
		ref = objectRef{resource: resource, name: key[end+1:]}
		if resource.Namespaced {
			ref.namespace, ref.name, _ = strings.Cut(ref.name, "/")
		}
		return ref, true
	}
	return objectRef{}, false
}

// lensOfChange returns the topic (film.Lens) under which the messages that carry a change to the object are shown.
func (n *objectNames) lensOfChange(ref objectRef) film.Lens {
	if lens, known := n.lenses.get(ref.traceName()); known {
		return lens
	}
	return ref.lens()
}

// boundedMap is a map that forgets its oldest entries. The zero value is empty and ready to use.
type boundedMap[K comparable, V any] struct {
	newer, older map[K]V
}

// boundedMapEntries is how many entries a boundedMap keeps at least. A heuristic: more than the writes that are under way at once
// in a large cluster.
const boundedMapEntries = 1 << 13

func (m *boundedMap[K, V]) put(key K, value V) {
	if m.newer == nil || len(m.newer) >= boundedMapEntries {
		m.older = m.newer
		m.newer = map[K]V{}
	}
	m.newer[key] = value
}

func (m *boundedMap[K, V]) get(key K) (value V, found bool) {
	if value, found = m.newer[key]; found {
		return value, true
	}
	value, found = m.older[key]
	return value, found
}
