package dump

import (
	"slices"

	"ksim/sim/api"
)

// objectStore holds API objects in insertion order, indexed by resource, namespace and name.
type objectStore struct {
	all        []api.Object
	indexByKey map[storeKey]int
}

// storeKey identifies an object in an objectStore by resource, namespace and name.
type storeKey struct {
	resource *api.Resource
	api.Key
}

func newObjectStore() *objectStore { return &objectStore{indexByKey: map[storeKey]int{}} }

func storeKeyOf(obj api.Object) storeKey { return storeKey{api.ResourceOf(obj), api.KeyOf(obj)} }

// add inserts an object, replacing any existing object with the same key.
func (s *objectStore) add(obj api.Object) {
	at := storeKeyOf(obj)
	if i, ok := s.indexByKey[at]; ok {
		s.all[i] = obj
		return
	}
	s.indexByKey[at] = len(s.all)
	s.all = append(s.all, obj)
}

// rename gives an object of the store a name that is not in use.
func (s *objectStore) rename(obj api.Object, name string) {
	i := s.indexByKey[storeKeyOf(obj)]
	delete(s.indexByKey, storeKeyOf(obj))
	obj.SetName(name)
	s.indexByKey[storeKeyOf(obj)] = i
}

// find returns the named object, or nil if there is none.
func (s *objectStore) find(resource *api.Resource, namespace, name string) api.Object {
	if i, ok := s.indexByKey[storeKey{resource, api.Key{Namespace: namespace, Name: name}}]; ok {
		return s.all[i]
	}
	return nil
}

// deleteFunc removes every object for which shouldDelete returns true.
func (s *objectStore) deleteFunc(shouldDelete func(api.Object) bool) {
	s.all = slices.DeleteFunc(s.all, shouldDelete)
	clear(s.indexByKey)
	for i, obj := range s.all {
		s.indexByKey[storeKeyOf(obj)] = i
	}
}

// objectsOfType returns all objects of type T in the store.
func objectsOfType[T api.Object](s *objectStore) []T {
	var list []T
	for _, obj := range s.all {
		if one, ok := obj.(T); ok {
			list = append(list, one)
		}
	}
	return list
}
