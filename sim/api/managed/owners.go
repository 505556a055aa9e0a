package managed

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v7/typed"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/markers"
	"ksim/sim/api/quantity"
)

// Models managed fields and server-side apply (apimachinery pkg/util/managedfields, v0.37): objects, their status and
// their scale, using the upstream library itself. Leaves out: differences between releases after v1.18. For an
// untracked object, managedFields are missing from watches and etcd, and the entries of built-in components are
// inferred.

// Entries is the managedFields list of an object.
type Entries = []metav1.ManagedFieldsEntry

// OwnershipTracker computes field ownership for all objects of one simulation.
type OwnershipTracker struct {
	markers    markers.Table
	converters map[schema.GroupVersionKind]*converter
	histories  map[types.UID]*writeHistory
}

// NewOwnershipTracker returns an empty OwnershipTracker for one simulation.
func NewOwnershipTracker() *OwnershipTracker {
	return &OwnershipTracker{converters: map[schema.GroupVersionKind]*converter{}, histories: map[types.UID]*writeHistory{}}
}

// Write describes one write to an object.
type Write struct {
	Resource          *api.Resource
	ClientVersionView *api.VersionView // the client's API version; nil for the storage version
	Subresource       string
	Manager           string
	Time              metav1.Time
	Old               api.Object           // the stored object; nil for a create
	OldScale          *autoscalingv1.Scale // the Scale of Old, for a write to the scale subresource
	New               api.Object           // the object or Scale that the client sent, before admission
}

// Update returns an object's managedFields after a write other than an apply. before holds the managedFields of w.Old.
func (o *OwnershipTracker) Update(w *Write, before Entries) Entries {
	next := w.New.DeepCopyObject().(api.Object)
	api.SetDefaults(next)
	w.Resource.DefaultAndPrune(next)
	next, err := w.toClientVersion(next)
	if err != nil {
		return before
	}
	result, err := o.runFieldManager(w, before, next, func(m *managedfields.FieldManager, live api.Object) (runtime.Object, error) {
		return m.Update(live, next, w.Manager)
	})
	if err != nil { // the object is invalid, and validation will report that with a better message
		return before
	}
	return result.GetManagedFields()
}

// Apply merges the unstructured w.New into the object or its Scale. The result carries the managedFields of the whole
// object. It returns a StatusError for conflicts or a wrong kind, and a plain error if w.New does not match the schema.
func (o *OwnershipTracker) Apply(w *Write, before Entries, force bool) (api.Object, error) {
	result, err := o.runFieldManager(w, before, nil, func(m *managedfields.FieldManager, live api.Object) (runtime.Object, error) {
		return m.Apply(live, w.New, w.Manager, force)
	})
	if refusal, ok := errors.AsType[*apierrors.StatusError](err); ok && refusal.ErrStatus.Details != nil {
		slices.SortStableFunc(refusal.ErrStatus.Details.Causes, func(a, b metav1.StatusCause) int {
			return cmp.Compare(a.Message, b.Message)
		})
	}
	if err != nil {
		return nil, err
	}
	next := w.requestBodyResource().New()
	if merged, ok := result.(*unstructured.Unstructured); ok && !isUnstructured(next) {
		if err := quantity.CheckUnstructured(merged.Object, next); err != nil {
			return nil, err
		}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(merged.Object, next); err != nil {
			return nil, fmt.Errorf("failed to convert new object (%s/%s; %v) to proper version: unable to convert "+
				"unstructured object to %[3]v: %v", w.New.GetNamespace(), w.New.GetName(), w.requestBodyResource().GVK, err)
		}
		return next, nil
	}
	return result, nil
}

func isUnstructured(obj api.Object) bool {
	_, untyped := obj.(*unstructured.Unstructured)
	return untyped
}

// requestBodyResource returns the resource that describes the request body.
func (w *Write) requestBodyResource() *api.Resource {
	if w.OldScale != nil {
		return api.ScaleSubresource()
	}
	if w.ClientVersionView != nil {
		return w.ClientVersionView.Resource
	}
	return w.Resource
}

// toClientVersion converts obj to the client's API version.
func (w *Write) toClientVersion(obj api.Object) (api.Object, error) {
	if w.ClientVersionView == nil || w.OldScale != nil {
		return w.Resource.ConvertCustomObject(obj), nil
	}
	return w.ClientVersionView.FromStorage(obj)
}

// runFieldManager invokes call with a field manager and a copy of the old object. It may modify next, which is nil for
// an apply.
func (o *OwnershipTracker) runFieldManager(w *Write, before Entries, next api.Object,
	call func(*managedfields.FieldManager, api.Object) (runtime.Object, error)) (api.Object, error) {
	live := w.requestBodyResource().New()
	var scale *managedfields.ScaleHandler
	var err error
	if w.OldScale != nil {
		live, scale = w.OldScale.DeepCopy(), scaleHandler(w.Resource, before)
		if before, err = scale.ToSubresource(); err != nil {
			return nil, err
		}
	} else if w.Old != nil {
		if live, err = w.toClientVersion(w.Old.DeepCopyObject().(api.Object)); err != nil {
			return nil, err
		}
	}
	clock := timestampRanksOf(slices.Concat(before, w.New.GetManagedFields()))
	if next != nil {
		next.SetManagedFields(clock.encode(next.GetManagedFields()))
	}
	live.SetManagedFields(clock.encode(before))
	managedObject, err := call(o.fieldManager(w, before), live)
	if err != nil {
		return nil, err
	}
	result := managedObject.(api.Object)
	after := clock.restoreTimestamps(result.GetManagedFields(), w.Time)
	if scale != nil {
		after, err = scale.ToParent(after)
	}
	result.SetManagedFields(after)
	return result, err
}

func (o *OwnershipTracker) fieldManager(w *Write, before Entries) *managedfields.FieldManager {
	r := w.requestBodyResource()
	c := o.converters[r.GVK]
	if c == nil || c.resource.Version != r.Version { // the CRD may have changed since the converter was cached
		if o.markers == nil {
			o.markers = markers.LoadTable()
		}
		c = &converter{resource: r, storageResource: w.Resource, markers: o.markers, schemas: map[string]typed.ParseableType{}}
		o.converters[r.GVK] = c
	}
	version := r.GVK.GroupVersion()
	filters := map[fieldpath.APIVersion]fieldpath.Filter{}
	if w.OldScale == nil {
		for _, name := range apiVersionsInWrite(r, before) {
			filters[fieldpath.APIVersion(name)] = resetFieldsFilter(w.Resource, w.Subresource)
		}
	}
	m, err := managedfields.NewDefaultCRDFieldManager(c, c, c, c, r.GVK, version, w.Subresource, filters)
	sim.Assert(err == nil, "a field manager can be made of a converter: %v", err)
	return m
}

// apiVersionsInWrite returns the API versions involved in a write: its own and those of the existing managedFields entries.
func apiVersionsInWrite(r *api.Resource, before Entries) []string {
	versions := []string{r.GVK.GroupVersion().String()}
	for _, e := range before {
		if !slices.Contains(versions, e.APIVersion) {
			versions = append(versions, e.APIVersion)
		}
	}
	return versions
}

// resetFieldsFilter returns a filter that excludes the fields that a write to the subresource cannot change
// (pkg/registry/*/strategy.go GetResetFields, v1.36).
func resetFieldsFilter(r *api.Resource, subresource string) fieldpath.Filter {
	var reset []string
	switch {
	case subresource == "ephemeralcontainers":
		return fieldpath.NewIncludeMatcherFilter(fieldpath.MakePrefixMatcherOrDie("spec", "ephemeralContainers"))
	case subresource == "resize":
		var matchers []*fieldpath.SetMatcher
		for _, list := range []string{"containers", "initContainers"} {
			for _, name := range []string{"resources", "resizePolicy"} {
				matchers = append(matchers, fieldpath.MakePrefixMatcherOrDie("spec", list, fieldpath.MatchAnyPathElement(), name))
			}
		}
		return fieldpath.NewIncludeMatcherFilter(matchers...)
	case subresource == "approval":
		reset = []string{"spec", "status.certificate"}
	case subresource != "status" && r.HasSubresource("status"):
		reset = []string{"status"}
	case subresource != "status":
	case r == api.Deployments:
		reset = []string{"spec", "metadata.labels"}
	case r == api.Pods:
		reset = []string{"spec", "metadata.deletionTimestamp", "metadata.ownerReferences"}
	default:
		reset = []string{"spec"}
	}
	set := fieldpath.NewSet()
	for _, path := range reset {
		set.Insert(fieldPathOf(strings.Split(path, ".")))
	}
	return fieldpath.NewExcludeSetFilter(set)
}

func fieldPathOf(names []string) (path fieldpath.Path) {
	for _, name := range names {
		path = append(path, fieldpath.PathElement{FieldName: &name})
	}
	return path
}

func scaleHandler(r *api.Resource, entries Entries) *managedfields.ScaleHandler {
	replicas := fieldPathOf(r.ReplicasPath())
	paths := managedfields.ResourcePathMappings{r.GVK.GroupVersion().String(): replicas}
	for _, e := range entries {
		paths[e.APIVersion] = replicas
	}
	return managedfields.NewScaleHandler(entries, r.GVK.GroupVersion(), paths)
}

// timestampRanks hides virtual time from the managedfields library, which stamps the updated entry with the wall clock and
// then compares all timestamps. Each existing timestamp is replaced by its rank, as a second in 1970, so the wall clock
// is always the latest.
type timestampRanks []int64

func timestampRanksOf(entries Entries) (r timestampRanks) {
	for _, e := range entries {
		r = append(r, entryUnixTime(e))
	}
	slices.Sort(r)
	return r
}

func entryUnixTime(e metav1.ManagedFieldsEntry) int64 {
	if e.Time == nil {
		return 0
	}
	return e.Time.Unix()
}

func (r timestampRanks) encode(entries Entries) Entries {
	hidden := slices.Clone(entries)
	for i, e := range hidden {
		if e.Time != nil {
			hidden[i].Time = new(metav1.Unix(int64(slices.Index(r, entryUnixTime(e))+1), 0))
		}
	}
	return hidden
}

// restoreTimestamps reverses encode and sets the newly stamped entry's time to now. It sorts the entries as the library does.
func (r timestampRanks) restoreTimestamps(entries Entries, now metav1.Time) Entries {
	for i, e := range entries {
		if rank := entryUnixTime(e); rank > int64(len(r)) {
			entries[i].Time = &now
		} else if rank > 0 {
			entries[i].Time = new(metav1.NewTime(metav1.Unix(r[rank-1], 0).UTC()))
		}
	}
	slices.SortFunc(entries, func(a, b metav1.ManagedFieldsEntry) int {
		return cmp.Or(cmp.Compare(a.Operation, b.Operation), cmp.Compare(entryUnixTime(a), entryUnixTime(b)),
			cmp.Compare(a.Manager, b.Manager), cmp.Compare(a.APIVersion, b.APIVersion),
			cmp.Compare(a.Subresource, b.Subresource))
	})
	return entries
}
