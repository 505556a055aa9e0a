package dump

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/cluster/spec"
)

// addCustomResources keeps the custom resources whose definitions are in the dump. They are stored as plain data and
// own no objects in the copy. Objects of other unknown kinds are dropped.
func (d *Dump) addCustom(unknown []*object, noted *notes) error {
	defined := map[schema.GroupKind]*api.Resource{}
	for _, u := range each[*unstructured.Unstructured](d.stored) {
		if !crd.Is(u) {
			continue
		}
		if definition, _, err := crd.Read(u); err == nil && len(definition.Spec.Versions) > 0 {
			resource := api.CustomResource(definition, &definition.Spec.Versions[0]) // any version will do: all versions share the same etcd keys
			defined[resource.GVK.GroupKind()] = resource
		}
	}
	var leftOut notes
	for _, o := range unknown {
		kind := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind).GroupKind()
		resource := defined[kind]
		if resource == nil && d.snapshot { // a snapshot contains the definitions of all its custom resources, so this kind is built in
			leftOut.add("kinds that ksim does not know in "+d.release.MinorVersion()+" (%s) are left out", kind.String())
			continue
		}
		noted.unknown(o.APIVersion, o.Kind)
		if resource == nil {
			continue
		}
		u := &unstructured.Unstructured{}
		if err := u.UnmarshalJSON(moved(o.raw, d.shift)); err != nil {
			return o.failed(err)
		}
		if resource.Namespaced && u.GetNamespace() == "" {
			u.SetNamespace(corev1.NamespaceDefault)
		}
		d.custom = append(d.custom, custom{u, resource.Key(u.GetNamespace(), u.GetName())})
	}
	d.LeftOut = append(d.LeftOut, leftOut.list()...)
	return nil
}

// customResource is a custom resource object together with its etcd key.
type custom struct {
	api.Object
	key string
}

// encodeCustomResources encodes the custom resources for etcd. Owner references to missing objects are removed, since
// the garbage collector would otherwise delete the resources.
func (d *Dump) storeCustom() error {
	there := map[types.UID]bool{}
	for _, obj := range d.objects() {
		there[obj.GetUID()] = true
	}
	d.restored.UIDs = there
	for _, c := range d.custom {
		c.SetManagedFields(nil)
		c.SetOwnerReferences(slices.DeleteFunc(c.GetOwnerReferences(),
			func(ref metav1.OwnerReference) bool { return !there[ref.UID] }))
		if c.GetUID() == "" {
			c.SetUID(types.UID("made-up:" + c.key))
		}
		there[c.GetUID()] = true
		value, err := api.Encode(c.Object)
		if err != nil {
			return err
		}
		d.restored.Keys = append(d.restored.Keys, spec.Key{Name: c.key, Value: value})
	}
	return nil
}

// objects returns all objects in the dump, with custom resources last.
func (d *Dump) objects() []api.Object {
	all := slices.Clone(d.stored.all)
	for _, c := range d.custom {
		all = append(all, c.Object)
	}
	return all
}
