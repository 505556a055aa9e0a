package dump

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// objectStore holds API objects in insertion order, indexed by resource, namespace and name.
type store struct {
	all   []api.Object
	known map[place]int
}

// storeKey identifies an object in an objectStore by resource, namespace and name.
type place struct {
	resource *api.Resource
	api.Key
}

func newStore() *store { return &store{known: map[place]int{}} }

func placeOfObject(obj api.Object) place { return place{api.ResourceOf(obj), api.KeyOf(obj)} }

// add inserts an object, replacing any existing object with the same key.
func (s *store) add(obj api.Object) {
	at := placeOfObject(obj)
	if i, ok := s.known[at]; ok {
		s.all[i] = obj
		return
	}
	s.known[at] = len(s.all)
	s.all = append(s.all, obj)
}

// find returns the named object, or nil if there is none.
func (s *store) find(resource *api.Resource, namespace, name string) api.Object {
	if i, ok := s.known[place{resource, api.Key{Namespace: namespace, Name: name}}]; ok {
		return s.all[i]
	}
	return nil
}

// deleteFunc removes every object for which shouldDelete returns true.
func (s *store) drop(goes func(api.Object) bool) {
	s.all = slices.DeleteFunc(s.all, goes)
	clear(s.known)
	for i, obj := range s.all {
		s.known[placeOfObject(obj)] = i
	}
}

// nodesWithStaticPod returns the nodes that run a static pod whose name has the given prefix.
func (s *store) mirrors(prefix string) []string {
	var nodes []string
	for _, pod := range each[*corev1.Pod](s) {
		if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror && strings.HasPrefix(pod.Name, prefix) {
			nodes = append(nodes, pod.Spec.NodeName)
		}
	}
	return nodes
}

// objectsOfType returns all objects of type T in the store.
func each[T api.Object](s *store) []T {
	var list []T
	for _, obj := range s.all {
		if one, ok := obj.(T); ok {
			list = append(list, one)
		}
	}
	return list
}
