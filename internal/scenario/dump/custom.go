package dump

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/cluster/spec"
)

// addCustomResources keeps the custom resources whose definitions are in the dump. They are stored as plain data and own
// no objects in the simulated cluster. Objects of other unknown kinds are not stored in the simulated etcd.
func (d *Dump) addCustomResources(unknown []*rawObject, noted *caveatSet) error {
	defined := map[schema.GroupKind]*api.Resource{}
	for _, u := range objectsOfType[*unstructured.Unstructured](d.objectStore) {
		if !crd.IsDefinition(u) {
			continue
		}
		if definition, _, err := crd.Parse(u); err == nil && len(definition.Spec.Versions) > 0 {
			// any version will do: all versions share the same etcd keys
			resource := api.CustomResource(definition, &definition.Spec.Versions[0])
			defined[resource.GVK.GroupKind()] = resource
		}
	}
	var leftOut caveatSet
	var objects []*unstructured.Unstructured
	for _, o := range unknown {
		kind := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind).GroupKind()
		resource := defined[kind]
		// a snapshot contains the definitions of all its custom resources, so this kind is built in
		if resource == nil && d.fromSnapshot {
			leftOut.add("kinds that ksim does not know in "+d.release.MinorVersion()+" (%s) are left out", kind.String())
			continue
		}
		noted.addUnknownKind(o.APIVersion, o.Kind)
		u := &unstructured.Unstructured{}
		if err := kjson.UnmarshalCaseSensitivePreserveInts(shiftTimestamps(o.raw, d.timeShift), &u.Object); err != nil {
			return d.decodeError(o, err)
		}
		u.SetAPIVersion(o.APIVersion) // items of a typed list may lack apiVersion and kind
		u.SetKind(o.Kind)
		if resource != nil && resource.Namespaced && u.GetNamespace() == "" {
			u.SetNamespace(corev1.NamespaceDefault)
		}
		objects = append(objects, u)
	}
	d.unknownObjects = withoutDuplicates(objects, noted)
	for _, u := range d.unknownObjects {
		if resource := defined[u.GroupVersionKind().GroupKind()]; resource != nil {
			d.customResources = append(d.customResources, customResource{u, resource.Key(u.GetNamespace(), u.GetName())})
		}
	}
	d.OmittedObjectNotes = append(d.OmittedObjectNotes, leftOut.list()...)
	return nil
}

// CustomResources returns the objects in the files whose kinds are not built in, including those whose
// CustomResourceDefinitions are missing. The caller must not modify them.
func (d *Dump) CustomResources() []*unstructured.Unstructured { return d.unknownObjects }

// customResource is a custom resource object together with its etcd key.
type customResource struct {
	api.Object
	key string
}

// encodeCustomResources encodes the custom resources for etcd. Owner references to missing objects are removed, since
// the garbage collector would otherwise delete the resources.
func (d *Dump) encodeCustomResources() error {
	present := map[types.UID]bool{}
	for _, obj := range d.objects() {
		present[obj.GetUID()] = true
	}
	d.restoredState.UIDs = present
	for _, c := range d.customResources {
		c.SetManagedFields(nil)
		c.SetOwnerReferences(slices.DeleteFunc(c.GetOwnerReferences(),
			func(ref metav1.OwnerReference) bool { return !present[ref.UID] }))
		if c.GetUID() == "" {
			c.SetUID(types.UID("made-up:" + c.key))
		}
		present[c.GetUID()] = true
		value, err := api.Encode(c.Object)
		if err != nil {
			return err
		}
		d.restoredState.Keys = append(d.restoredState.Keys, spec.KeyValue{Name: c.key, Value: value})
	}
	return nil
}

// objects returns all objects in the dump, with custom resources last.
func (d *Dump) objects() []api.Object {
	all := slices.Clone(d.objectStore.all)
	for _, c := range d.customResources {
		all = append(all, c.Object)
	}
	return all
}
