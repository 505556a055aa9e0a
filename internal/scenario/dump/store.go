package dump

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// store holds objects in the order in which they were found.
type store struct {
	all   []api.Object
	known map[place]int
}

// place is where an object is found.
type place struct {
	resource *api.Resource
	api.Key
}

func newStore() *store { return &store{known: map[place]int{}} }

func placeOfObject(obj api.Object) place { return place{api.ResourceOf(obj), api.KeyOf(obj)} }

// add puts an object in. Of two with the same name the last counts.
func (s *store) add(obj api.Object) {
	at := placeOfObject(obj)
	if i, ok := s.known[at]; ok {
		s.all[i] = obj
		return
	}
	s.known[at] = len(s.all)
	s.all = append(s.all, obj)
}

// find returns an object, nil if there is none.
func (s *store) find(resource *api.Resource, namespace, name string) api.Object {
	if i, ok := s.known[place{resource, api.Key{Namespace: namespace, Name: name}}]; ok {
		return s.all[i]
	}
	return nil
}

// drop takes out all objects that are not to stay.
func (s *store) drop(goes func(api.Object) bool) {
	s.all = slices.DeleteFunc(s.all, goes)
	clear(s.known)
	for i, obj := range s.all {
		s.known[placeOfObject(obj)] = i
	}
}

// mirrors returns the nodes with a static pod whose name begins so.
func (s *store) mirrors(prefix string) []string {
	var nodes []string
	for _, pod := range each[*corev1.Pod](s) {
		if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror && strings.HasPrefix(pod.Name, prefix) {
			nodes = append(nodes, pod.Spec.NodeName)
		}
	}
	return nodes
}

// each returns the objects of a type.
func each[T api.Object](s *store) []T {
	var list []T
	for _, obj := range s.all {
		if one, ok := obj.(T); ok {
			list = append(list, one)
		}
	}
	return list
}
