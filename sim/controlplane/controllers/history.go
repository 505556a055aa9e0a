package controllers

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the ControllerRevisions of DaemonSets and StatefulSets (pkg/controller/history, daemon/update.go,
// statefulset/stateful_set_control.go, v1.36). Leaves out: hash collisions.

// statefulSetRevisionHashLabel holds the hash of a StatefulSet's ControllerRevision (pkg/controller/history
// ControllerRevisionHashLabel).
const statefulSetRevisionHashLabel = "controller.kubernetes.io/hash"

// revisionHistory keeps a ControllerRevision for each pod template that a DaemonSet or StatefulSet has had.
type revisionHistory struct {
	*manager
	revisions              *controlplane.Informer[*appsv1.ControllerRevision]
	byOwner                *controlplane.Index[*appsv1.ControllerRevision]
	cache                  map[types.UID]cachedControllerRevision
	podTemplatesByRevision map[types.UID]*corev1.PodTemplateSpec // decoded pod templates, by ControllerRevision UID
}

// cachedControllerRevision is the revision computed for an owner's template. It is cached because hashing a template is slow.
type cachedControllerRevision struct {
	template   *corev1.PodTemplateSpec
	name, hash string
	data       []byte
}

// isTemplateUnchanged reports whether the cached template, which may be nil, equals the current one. Comparing the owner's generation is
// not enough, because after an etcd restore the same generation can have a different template. The comparison is usually fast, since the
// versions of an object share memory.
func isTemplateUnchanged(cached, current *corev1.PodTemplateSpec) bool {
	return cached == current || reflect.DeepEqual(cached, current)
}

func newRevisionHistory(m *manager) *revisionHistory {
	h := &revisionHistory{manager: m, revisions: informerFor[*appsv1.ControllerRevision](m, api.ControllerRevisions),
		cache: map[types.UID]cachedControllerRevision{}, podTemplatesByRevision: map[types.UID]*corev1.PodTemplateSpec{}}
	h.byOwner = h.revisions.AddIndex(ownerOrOrphanIndexKey[*appsv1.ControllerRevision])
	h.revisions.AddHandler(controlplane.InformerHandler[*appsv1.ControllerRevision]{
		OnDelete: func(r *appsv1.ControllerRevision, _ bool) { delete(h.podTemplatesByRevision, r.UID) },
	})
	return h
}

// revisionsOf returns the ControllerRevisions of owner, oldest first. It adopts matching orphans.
func (h *revisionHistory) revisionsOf(p *sim.Proc, owner api.Object,
	selector *metav1.LabelSelector) ([]*appsv1.ControllerRevision, error) {
	found := h.byOwner.Get(string(owner.GetUID()))
	if orphans := h.byOwner.Get(orphanIndexKey(owner.GetNamespace())); len(orphans) > 0 {
		c := controllerRefManager[*appsv1.ControllerRevision]{manager: h.manager, owner: owner,
			matchesSelector: func(r *appsv1.ControllerRevision) bool { return selectorMatchesLabels(selector, r.Labels) }}
		adopted, err := c.adoptAndRelease(p, orphans)
		if err != nil {
			return nil, err
		}
		found = append(found, adopted...)
	}
	slices.SortFunc(found, func(a, b *appsv1.ControllerRevision) int {
		if a.Revision != b.Revision {
			return int(a.Revision - b.Revision)
		}
		return lessToCmp(a.Name < b.Name)
	})
	return found, nil
}

// daemonSetRevision returns the hash of a DaemonSet's template, after ensuring that its ControllerRevision exists and
// is the newest.
func (h *revisionHistory) daemonSetRevision(p *sim.Proc, ds *appsv1.DaemonSet) (string, error) {
	k := h.cache[ds.UID]
	if !isTemplateUnchanged(k.template, &ds.Spec.Template) {
		data, err := api.ControllerRevisionData(&ds.Spec.Template)
		if err != nil {
			return "", fmt.Errorf("revision of %s: %w", api.KeyOf(ds), err)
		}
		hash := api.ComputeHash(&ds.Spec.Template, ds.Status.CollisionCount)
		k = cachedControllerRevision{name: ds.Name + "-" + hash, hash: hash, data: data}
	}
	k.template = &ds.Spec.Template
	h.cache[ds.UID] = k
	revisions, err := h.revisionsOf(p, ds, ds.Spec.Selector)
	if err != nil {
		return "", err
	}
	_, err = h.ensureLatestRevision(p, ds, &ds.Spec.Template, revisions)
	return k.hash, err
}

// statefulSetRevisions returns all revisions of a StatefulSet, its current revision according to the status, and the
// update revision for its template. It ensures that the update revision exists and is the newest.
func (h *revisionHistory) statefulSetRevisions(p *sim.Proc, set *appsv1.StatefulSet) (all []*appsv1.ControllerRevision,
	current, update *appsv1.ControllerRevision, err error) {
	k := h.cache[set.UID]
	if !isTemplateUnchanged(k.template, &set.Spec.Template) {
		data, err := api.ControllerRevisionData(&set.Spec.Template)
		if err != nil {
			return nil, nil, nil, fmt.Errorf("revision of %s: %w", api.KeyOf(set), err)
		}
		collisions := int32(0) // the collision count is hashed even if the status omits it
		if set.Status.CollisionCount != nil {
			collisions = *set.Status.CollisionCount
		}
		hash := api.RevisionHash(data, &collisions)
		k = cachedControllerRevision{name: set.Name + "-" + hash, hash: hash, data: data}
	}
	k.template = &set.Spec.Template
	h.cache[set.UID] = k
	if all, err = h.revisionsOf(p, set, set.Spec.Selector); err != nil {
		return nil, nil, nil, err
	}
	if update, err = h.ensureLatestRevision(p, set, &set.Spec.Template, all); err != nil {
		return nil, nil, nil, err
	}
	current = update
	for _, r := range all {
		if r.Name == set.Status.CurrentRevision {
			current = r
		}
	}
	return all, current, update, nil
}

// ensureLatestRevision makes the cached revision of owner its newest ControllerRevision, creating it if necessary.
func (h *revisionHistory) ensureLatestRevision(p *sim.Proc, owner api.Object, template *corev1.PodTemplateSpec,
	revisions []*appsv1.ControllerRevision) (*appsv1.ControllerRevision, error) {
	k, newest := h.cache[owner.GetUID()], int64(0)
	var found *appsv1.ControllerRevision
	for _, r := range revisions {
		newest = max(newest, r.Revision)
		if r.Name == k.name {
			found = r
		}
	}
	switch {
	case found != nil && found.Revision == newest:
		return found, nil
	case found != nil: // rolled back to an earlier template
		copied := found.DeepCopy()
		copied.Revision = newest + 1
		return api.UpdateObject(p, h.client, copied)
	}
	hashLabel := appsv1.DefaultDaemonSetUniqueLabelKey
	if _, ok := owner.(*appsv1.StatefulSet); ok {
		hashLabel = statefulSetRevisionHashLabel
	}
	labels := map[string]string{hashLabel: k.hash}
	for key, value := range template.Labels { // any order: entries are copied into another map
		labels[key] = value
	}
	created, err := api.CreateObject(p, h.client, &appsv1.ControllerRevision{
		Namespace: owner.GetNamespace(), Name: k.name, Labels: labels,
		Annotations:     owner.GetAnnotations(), // includes the change-cause annotation
		OwnerReferences: []metav1.OwnerReference{*ownerReference(owner)},
		Data:            runtime.RawExtension{Raw: k.data}, Revision: newest + 1})
	if !api.IsAlreadyExists(err) {
		return created, err
	}
	existing, readErr := api.GetObject[*appsv1.ControllerRevision](p, h.client, owner.GetNamespace(), k.name)
	if readErr == nil && bytes.Equal(existing.Data.Raw, k.data) {
		return existing, nil
	}
	return nil, err
}

// template returns the pod template stored in a ControllerRevision.
func (h *revisionHistory) template(r *appsv1.ControllerRevision) (*corev1.PodTemplateSpec, error) {
	if t := h.podTemplatesByRevision[r.UID]; t != nil {
		return t, nil
	}
	var data struct {
		Spec struct {
			Template corev1.PodTemplateSpec `json:"template"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(r.Data.Raw, &data); err != nil {
		return nil, fmt.Errorf("revision %s: %w", api.KeyOf(r), err)
	}
	h.podTemplatesByRevision[r.UID] = &data.Spec.Template
	return &data.Spec.Template, nil
}

// truncate deletes the oldest revisions in excess of limit, skipping those for which live returns true. A negative limit keeps all.
func (h *revisionHistory) truncate(p *sim.Proc, revisions []*appsv1.ControllerRevision, limit *int32,
	live func(*appsv1.ControllerRevision) bool) error {
	if limit != nil && *limit < 0 {
		return nil
	}
	excess := len(revisions) - 10 // the default revisionHistoryLimit (pkg/apis/apps/v1/defaults.go)
	if limit != nil {
		excess = len(revisions) - int(*limit)
	}
	for _, r := range revisions {
		if excess <= 0 {
			break
		}
		if live(r) {
			continue
		}
		err := api.DeleteObject[*appsv1.ControllerRevision](p, h.client, api.KeyOf(r), api.DeleteOptions{})
		if err != nil && !api.IsNotFound(err) {
			return err
		}
		excess--
	}
	return nil
}
