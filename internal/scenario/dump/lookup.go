package dump

import "ksim/sim/api"

// Find returns an object of a built-in kind, or nil if there is none. isMadeUp is true if ksim has synthesized the object
// because the files lack it. The caller must not modify the object.
func (d *Dump) Find(resource *api.Resource, namespace, name string) (obj api.Object, isMadeUp bool) {
	obj = d.objectStore.find(resource, namespace, name)
	if obj == nil {
		return nil, false
	}
	_, inFiles := d.keysInFiles[storeKeyOf(obj)]
	return obj, !inFiles
}

// List returns the objects of a built-in kind. The caller must not modify them.
func (d *Dump) List(resource *api.Resource) []api.Object {
	var all []api.Object
	for _, obj := range d.objectStore.all {
		if api.ResourceOf(obj) == resource {
			all = append(all, obj)
		}
	}
	return all
}
