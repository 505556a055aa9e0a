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

// addCustom keeps the custom resources whose definitions are in the files. They are only data, and own nothing in the
// copy. Objects of other unknown kinds are left out.
func (d *Dump) addCustom(unknown []*object, noted *notes) error {
	defined := map[schema.GroupKind]*api.Resource{}
	for _, u := range each[*unstructured.Unstructured](d.stored) {
		if !crd.Is(u) {
			continue
		}
		if definition, _, err := crd.Read(u); err == nil && len(definition.Spec.Versions) > 0 {
			resource := api.CustomResource(definition, &definition.Spec.Versions[0]) // all versions share their keys
			defined[resource.GVK.GroupKind()] = resource
		}
	}
	var leftOut notes
	for _, o := range unknown {
		kind := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind).GroupKind()
		resource := defined[kind]
		if resource == nil && d.snapshot { // a snapshot has the definitions of all its custom resources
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

// custom is a custom resource, and its key in etcd.
type custom struct {
	api.Object
	key string
}

// storeCustom encodes the custom resources. They lose the owners that the copy lacks: the garbage collector would
// delete them.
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

// objects returns all objects, the custom resources last.
func (d *Dump) objects() []api.Object {
	all := slices.Clone(d.stored.all)
	for _, c := range d.custom {
		all = append(all, c.Object)
	}
	return all
}
