package velero

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/api/route"
)

// Models how Velero restores a backup (pkg/restore, v1.17): it creates the items in a fixed order, without status and
// owners, and leaves existing objects alone unless told to update them. Leaves out: restoring status and managedFields,
// resource modifiers, and the plugins that change images and storage classes.

// The values of --existing-resource-policy.
const (
	policyNone   = "none"
	policyUpdate = "update"
)

// The labels of restored objects.
const (
	backupNameLabel  = "velero.io/backup-name"
	restoreNameLabel = "velero.io/restore-name"
)

// What a restore did with an item, as velero restore describe --details shows it.
const (
	outcomeCreated = "created"
	outcomeUpdated = "updated"
	outcomeSkipped = "skipped"
	outcomeFailed  = "failed"
)

// restorePriorities is the default of the server's --restore-resource-priorities. Other resources follow alphabetically.
var restorePriorities = [...]string{"customresourcedefinitions.apiextensions.k8s.io", "namespaces", "storageclasses.storage.k8s.io",
	"persistentvolumes", "persistentvolumeclaims", "serviceaccounts", "secrets", "configmaps", "limitranges",
	"priorityclasses.scheduling.k8s.io", "pods", "replicasets.apps", "endpoints", "services"}

// nonRestorableResources are excluded from every restore (pkg/controller/restore_controller.go).
var nonRestorableResources = [...]string{"nodes", "events", "events.events.k8s.io", "backups.velero.io", "restores.velero.io",
	"resticrepositories.velero.io", "csinodes.storage.k8s.io", "volumeattachments.storage.k8s.io", "backuprepositories.velero.io"}

// validate completes the restore's filter and records its validation errors.
func (r *restore) validate(from *backup) {
	resources := &r.filter.resources
	for _, name := range nonRestorableResources {
		if slices.Contains(resources.includes, name) {
			r.validationErrors = append(r.validationErrors, name+" are non-restorable resources")
		}
		if !slices.Contains(resources.excludes, name) {
			resources.excludes = append(resources.excludes, name)
		}
	}
	r.validationErrors = append(r.validationErrors, r.filter.validate()...)
	if from.phase != phaseCompleted && from.phase != phasePartiallyFailed {
		r.validationErrors = append(r.validationErrors,
			fmt.Sprintf("Error retrieving backup: the backup %s is %s, and the storage location does not have it", from.name, from.phase))
	}
}

// restorer is the state of a restore in progress.
type restorer struct {
	*server
	restore        *restore
	backup         *backup
	resourceFilter includesExcludes
	items          map[itemKey]*backupItem
	seen           map[itemKey]bool
	// namespaceErrors caches the result of creating each target namespace. A nil error means that the namespace is usable.
	namespaceErrors map[string]error
	// volumesToProvision holds the PersistentVolumes that are not restored, so that their claims get new, empty ones.
	volumesToProvision map[string]bool
}

func newRestorer(s *server, r *restore, from *backup) *restorer {
	return &restorer{server: s, restore: r, backup: from, items: map[itemKey]*backupItem{}, seen: map[itemKey]bool{},
		namespaceErrors: map[string]error{}, volumesToProvision: map[string]bool{}}
}

func (r *restorer) run() error {
	r.logf("info", "Starting restore of backup %s/%s", installNamespace, r.backup.name)
	if err := r.discover(); err != nil {
		return err
	}
	known := slices.Clone(r.resources)
	for _, it := range r.backup.items {
		r.items[it.key()] = it
		if !slices.Contains(known, it.resource) {
			known = append(known, it.resource)
		}
	}
	r.resourceFilter = r.restore.filter.resources.resolved(known)
	selected := slices.DeleteFunc(slices.Clone(r.backup.items), func(it *backupItem) bool { return !r.selects(it) })
	slices.SortStableFunc(selected, compareRestoreOrder)
	r.restore.totalItems = len(selected)
	for _, it := range selected {
		r.restoreItem(it)
	}
	r.restore.totalItems = r.restore.doneItems
	r.logf("info", "restore completed")
	return nil
}

// selects reports whether the restore's filter selects an item. Other items are restored only if a selected one needs them.
func (r *restorer) selects(it *backupItem) bool {
	f, key := &r.restore.filter, it.key()
	switch {
	case !r.resourceFilter.matches(key.resource), !f.selector.matches(it.object.GetLabels()):
		return false
	case it.resource.Namespaced:
		return f.namespaces.matches(key.namespace)
	case it.resource == api.Namespaces:
		return f.namespaces.matches(key.name)
	}
	return f.listsClusterResources()
}

func compareRestoreOrder(a, b *backupItem) int {
	priority := func(key itemKey) int {
		if i := slices.Index(restorePriorities[:], key.resource); i >= 0 {
			return i
		}
		return len(restorePriorities)
	}
	x, y := a.key(), b.key()
	return cmp.Or(cmp.Compare(priority(x), priority(y)), cmp.Compare(x.resource, y.resource), cmp.Compare(x.namespace, y.namespace),
		cmp.Compare(x.name, y.name))
}

// targetNamespace applies --namespace-mappings.
func (r *restorer) targetNamespace(original string) string {
	if original == "" {
		return ""
	}
	return cmp.Or(r.restore.namespaceMappings[original], original)
}

func (r *restorer) recordOutcome(kind, namespace, name, outcome string) {
	r.restore.doneItems++
	r.restore.resourceList[kind] = append(r.restore.resourceList[kind], qualifiedName(namespace, name)+"("+outcome+")")
}

func (r *restorer) restoreItem(it *backupItem) {
	key := it.key()
	if r.seen[key] || !r.resourceFilter.matches(key.resource) {
		return
	}
	r.seen[key] = true
	namespace := r.targetNamespace(key.namespace)
	switch {
	case it.resource == api.Namespaces:
		r.ensureNamespace(key.name)
	case !it.resource.Namespaced && r.restore.filter.clusterResources.isFalse():
		r.logItem("info", key, "Not restoring item because it's cluster-scoped")
	case it.resource.Namespaced && !r.ensureNamespace(key.namespace):
	case isCompleted(it.object):
		r.logItem("info", key, "%s is complete - skipping", qualifiedName(key.namespace, key.name))
	default:
		r.recordOutcome(it.apiVersionAndKind(), namespace, key.name, r.createOrUpdate(it, namespace))
	}
}

// restoreAdditionalItem restores an item that another one needs, if the backup has it.
func (r *restorer) restoreAdditionalItem(resource *api.Resource, namespace, name string) {
	if it := r.items[itemKey{resource.String(), namespace, name}]; it != nil {
		r.restoreItem(it)
	}
}

// ensureNamespace creates the namespace into which original is restored, if it does not exist, and reports whether it is usable.
func (r *restorer) ensureNamespace(original string) bool {
	name := r.targetNamespace(original)
	err, done := r.namespaceErrors[name]
	if !done {
		err = r.createNamespace(original, name)
		r.namespaceErrors[name] = err
		if err != nil {
			r.logf("error", "Velero restore error: %v", err)
			r.restore.errors.velero = append(r.restore.errors.velero, err.Error())
		}
	}
	return err == nil
}

func (r *restorer) createNamespace(original, name string) error {
	for deadline := r.proc.Now().Add(resourceTimeout); ; r.proc.Sleep(time.Second) {
		existing, err := r.get(api.Namespaces, "", name)
		if api.IsNotFound(err) {
			break
		}
		switch {
		case err != nil:
			return fmt.Errorf("error getting namespace %s: %w", name, err)
		case existing.GetDeletionTimestamp() == nil:
			return nil
		case r.proc.Now() >= deadline:
			return fmt.Errorf("timed out waiting for terminating namespace %s to disappear before restoring: context deadline exceeded", name)
		}
	}
	namespace := &corev1.Namespace{Name: name}
	if it := r.items[itemKey{api.Namespaces.String(), "", original}]; it != nil {
		saved := it.object.DeepCopyObject().(api.Object)
		namespace.Labels, namespace.Annotations = saved.GetLabels(), saved.GetAnnotations()
	}
	_, err := r.do(&api.Request{Verb: api.Create, Resource: api.Namespaces, Name: name, Object: namespace})
	if err != nil && !api.IsAlreadyExists(err) {
		return fmt.Errorf("error creating namespace %s: %w", name, err)
	}
	r.recordOutcome("v1/Namespace", "", name, outcomeCreated)
	return nil
}

// createOrUpdate restores one item into a namespace, and returns the outcome.
func (r *restorer) createOrUpdate(it *backupItem, namespace string) string {
	key := it.key()
	obj := it.object.DeepCopyObject().(api.Object)
	if reason := r.prepare(obj); reason != "" {
		r.logItem("info", key, "%s", reason)
		return outcomeSkipped
	}
	obj.SetNamespace(namespace)
	r.logItem("info", key, "Attempting to restore %s: %s.", it.resource.GVK.Kind, key.name)
	resource, err := r.servedResource(it)
	if err == nil {
		existing, getErr := r.get(resource, namespace, key.name)
		if getErr == nil {
			return r.handleExisting(resource, existing, obj)
		}
		err = r.create(resource, obj)
	}
	if api.IsAlreadyExists(err) { // a controller has created the object in the meantime
		if existing, getErr := r.get(resource, namespace, key.name); getErr == nil {
			return r.handleExisting(resource, existing, obj)
		}
	}
	if err != nil {
		r.logItem("error", key, "error restoring %s: %v", key.name, err)
		r.restore.errors.add(namespace, fmt.Sprintf("error restoring %s/%s: %v", key.resource, qualifiedName(namespace, key.name), err))
		return outcomeFailed
	}
	if resource == api.CustomResourceDefinitions {
		r.waitForCRD(key.name)
	}
	return outcomeCreated
}

// servedResource returns the cluster's resource for an item, or an error if the item's API version is not served.
func (r *restorer) servedResource(it *backupItem) (*api.Resource, error) {
	if it.resource.Definition == nil {
		if r.release.KindMappingFor(schema.FromAPIVersionAndKind(it.apiVersion, it.resource.GVK.Kind)) == nil {
			return nil, route.NotFound()
		}
		return it.resource, nil
	}
	for _, resource := range r.resources {
		if resource.Definition != nil && resource.GroupResource() == it.resource.GroupResource() {
			if v := resource.Definition.ServedVersion(it.resource.GVK.Version); v != nil {
				return api.CustomResource(resource.Definition, v), nil
			}
		}
	}
	return nil, route.NotFound()
}

// waitForCRD waits until the API server serves the resource of a new CustomResourceDefinition.
func (r *restorer) waitForCRD(name string) {
	for deadline := r.proc.Now().Add(resourceTimeout); r.proc.Now() < deadline; r.proc.Sleep(time.Second) {
		if r.discover() == nil && slices.ContainsFunc(r.resources, func(res *api.Resource) bool { return res.String() == name }) {
			return
		}
	}
	r.restore.errors.add("", fmt.Sprintf("the CRD %s is not available to use for custom resources", name))
}

func (r *restorer) create(resource *api.Resource, obj api.Object) error {
	fresh := resource.New()
	if err := json.Unmarshal(restorableJSON(resource, r.withRestoreLabels(obj)), fresh); err != nil {
		return err
	}
	_, err := r.do(&api.Request{Verb: api.Create, Resource: resource, Namespace: obj.GetNamespace(), Name: obj.GetName(), Object: fresh})
	return err
}

// handleExisting applies the existing resource policy to an object that the cluster already has, and returns the outcome.
func (r *restorer) handleExisting(resource *api.Resource, existing, obj api.Object) string {
	key := itemKey{resource.String(), obj.GetNamespace(), obj.GetName()}
	policy := r.restore.existingResourcePolicy
	labeled := r.withRestoreLabels(existing)
	same := func(other api.Object) bool {
		return slices.Equal(restorableJSON(resource, labeled), restorableJSON(resource, r.withRestoreLabels(other)))
	}
	if resource == api.ServiceAccounts {
		obj = mergeServiceAccounts(existing, obj)
	}
	var warning string
	switch {
	case same(obj):
		if policy == policyUpdate {
			r.updateLabels(resource, existing)
		}
		r.logItem("info", key, "Restore of %s skipped: it already exists in the cluster and is the same as the backed up version", key.name)
		return outcomeSkipped
	case policy == policyUpdate || resource == api.ServiceAccounts:
		err := r.patch(resource, existing, r.withRestoreLabels(obj))
		if err == nil {
			r.logItem("info", key, "%s %s successfully updated", resource.GVK.Kind, qualifiedName(key.namespace, key.name))
			return outcomeUpdated
		}
		warning = err.Error()
		r.updateLabels(resource, existing)
	case policy == policyNone:
		warning = fmt.Sprintf("could not restore, %s %q %s", resource.GVK.Kind, key.name, alreadyExistsWarning)
	default:
		warning = fmt.Sprintf("could not restore, %s:%s %s", resource.GVK.Kind, key.name, alreadyExistsWarning)
	}
	r.logItem("warning", key, "%s", warning)
	r.restore.warnings.add(key.namespace, warning)
	return outcomeFailed
}

const alreadyExistsWarning = "already exists. Warning: the in-cluster version is different than the backed-up version"

// updateLabels marks an existing object as restored.
func (r *restorer) updateLabels(resource *api.Resource, existing api.Object) {
	if err := r.patch(resource, existing, r.withRestoreLabels(existing)); err != nil {
		r.restore.errors.add(existing.GetNamespace(), err.Error())
	}
}

// patch sends the merge patch that turns existing into desired.
func (r *restorer) patch(resource *api.Resource, existing, desired api.Object) error {
	patch, err := jsonpatch.CreateMergePatch(restorableJSON(resource, existing), restorableJSON(resource, desired))
	if err == nil {
		_, err = r.do(&api.Request{Verb: api.Patch, Resource: resource, Namespace: existing.GetNamespace(), Name: existing.GetName(),
			Patch: patch, PatchType: types.MergePatchType})
	}
	return err
}

// withRestoreLabels returns a copy of obj with the labels that name the backup and the restore.
func (r *restorer) withRestoreLabels(obj api.Object) api.Object {
	labeled := obj.DeepCopyObject().(api.Object)
	labels := labeled.GetLabels()
	if labels == nil {
		labels = map[string]string{}
	}
	labels[backupNameLabel], labels[restoreNameLabel] = truncateToLabelValue(r.backup.name), truncateToLabelValue(r.restore.name)
	labeled.SetLabels(labels)
	return labeled
}

// truncateToLabelValue truncates a name to the maximum length of a label value.
func truncateToLabelValue(name string) string {
	const maxLength = 63
	return strings.TrimRight(name[:min(len(name), maxLength)], ".-")
}
