package velero

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"ksim/sim/api"
)

// Models how Velero collects a backup (pkg/backup, v1.17): it lists one resource after another, and adds the claims,
// volumes, cluster roles and CRDs that the items need. Leaves out: pagination, and API versions other than the preferred one.

// excludeLabel keeps an object, or a whole namespace, out of every backup.
const excludeLabel = "velero.io/exclude-from-backup"

// backupper is the state of a backup in progress.
type backupper struct {
	*server
	backup             *backup
	resourceFilter     includesExcludes
	excludedNamespaces map[string]bool // the namespaces with excludeLabel
	seen               map[itemKey]bool
	// clusterRoleBindings caches the cluster's ClusterRoleBindings. They are fetched when the first ServiceAccount is backed up.
	clusterRoleBindings []api.Object
}

func newBackupper(s *server, b *backup) *backupper {
	return &backupper{server: s, backup: b, excludedNamespaces: map[string]bool{}, seen: map[itemKey]bool{}}
}

func (b *backupper) run() error {
	f := &b.backup.filter
	b.logf("info", "Including namespaces: %s", joinOrDefault(f.namespaces.includes, "*"))
	b.logf("info", "Excluding namespaces: %s", joinOrDefault(f.namespaces.excludes, none))
	if err := b.discover(); err != nil {
		return err
	}
	b.backup.release = b.release
	b.resourceFilter = f.resources.resolved(b.resources)
	resp, err := b.do(&api.Request{Verb: api.List, Resource: api.Namespaces})
	if err != nil {
		return fmt.Errorf("error getting namespace list: %w", err)
	}
	namespaces := resp.Items
	for _, namespace := range namespaces {
		b.excludedNamespaces[namespace.GetName()] = namespace.GetLabels()[excludeLabel] == "true"
	}
	for _, name := range f.namespaces.includes {
		if _, exists := b.excludedNamespaces[name]; !exists && !strings.Contains(name, "*") {
			b.recordError(api.Namespaces, "fail to get the namespace "+name+" specified in backup.Spec.IncludedNamespaces", nil)
		}
	}
	for _, resource := range b.resources {
		if resource != api.Namespaces && b.resourceFilter.matches(resource.String()) && (resource.Namespaced || f.listsClusterResources()) {
			b.backUpResource(resource)
		}
	}
	for _, namespace := range namespaces {
		if b.wantsNamespace(namespace) {
			b.backUpItem(api.Namespaces, namespace)
		}
	}
	b.logf("info", "Backed up a total of %d items", b.backup.doneItems)
	return nil
}

// wantsNamespace reports whether a Namespace object belongs in the backup. Without a namespace filter, a Namespace is included if it
// matches the label selector or contains a backed-up item.
func (b *backupper) wantsNamespace(namespace api.Object) bool {
	f, name := &b.backup.filter, namespace.GetName()
	if !f.namespaces.includesEverything() {
		return f.namespaces.matches(name)
	}
	return f.selector.matches(namespace.GetLabels()) ||
		slices.ContainsFunc(b.backup.items, func(i *backupItem) bool { return i.object.GetNamespace() == name })
}

func (b *backupper) backUpResource(resource *api.Resource) {
	f := &b.backup.filter
	namespaces := []string{""}
	if resource.Namespaced && len(f.namespaces.includes) > 0 && !strings.Contains(strings.Join(f.namespaces.includes, ""), "*") {
		namespaces = f.namespaces.includes
	}
	for _, namespace := range namespaces {
		resp, err := b.do(&api.Request{Verb: api.List, Resource: resource, Namespace: namespace, LabelSelector: f.selector.parsed,
			ManagedFields: resource == api.Services})
		if err != nil {
			b.recordError(resource, "Error listing resources", err)
			continue
		}
		for _, obj := range resp.Items {
			b.backUpItem(resource, obj)
		}
	}
}

// recordError logs an error and counts it, which makes the backup PartiallyFailed.
func (b *backupper) recordError(resource *api.Resource, message string, err error) {
	entry := fmt.Sprintf(" resource: /%s message: /%s", resource, message)
	fields := " resource=" + resource.String()
	if err != nil {
		entry += " error: /" + err.Error()
		fields = fmt.Sprintf(" error=%q%s", err, fields)
	}
	b.logWithFields("error", message, fields)
	b.backup.errors.velero = append(b.backup.errors.velero, entry)
}

// backUpItem adds an object and the objects that it needs, unless they are excluded.
func (b *backupper) backUpItem(resource *api.Resource, obj api.Object) {
	it := &backupItem{resource: resource, apiVersion: resource.GVK.GroupVersion().String(), object: obj}
	if resource.Definition == nil {
		it.apiVersion = b.release.DisplayAPIVersion(resource)
	}
	key, f := it.key(), &b.backup.filter
	switch {
	case b.seen[key], !b.resourceFilter.matches(key.resource):
		return
	case resource.Namespaced && (!f.namespaces.matches(key.namespace) || b.excludedNamespaces[key.namespace]):
		return
	case !resource.Namespaced && resource != api.Namespaces && f.clusterResources.isFalse():
		b.logItem("info", key, "Excluding item because resource is cluster-scoped and is excluded by cluster filter.")
		return
	case obj.GetLabels()[excludeLabel] == "true":
		b.logItem("info", key, "Excluding item because it has label %s=true", excludeLabel)
		return
	case obj.GetDeletionTimestamp() != nil:
		b.logItem("info", key, "Skipping item because it's being deleted.")
		return
	}
	b.seen[key] = true
	b.logItem("info", key, "Backing up item")
	b.backup.items = append(b.backup.items, it)
	b.backup.totalItems++
	b.backup.doneItems++
	b.backup.resourceList[it.apiVersionAndKind()] = append(b.backup.resourceList[it.apiVersionAndKind()], qualifiedName(key.namespace, key.name))
	b.backUpAdditionalItems(it)
}

// backUpAdditionalItems adds what Velero's built-in backup item actions add for an item (pkg/backup/actions).
func (b *backupper) backUpAdditionalItems(it *backupItem) {
	if it.resource.Definition != nil {
		b.backUpByName(api.CustomResourceDefinitions, "", it.resource.String())
	}
	switch obj := it.object.(type) {
	case *corev1.Pod:
		b.reportUnmodeledAnnotations(obj)
		b.backUpByName(api.PriorityClasses, "", obj.Spec.PriorityClassName)
		for _, volume := range obj.Spec.Volumes {
			if claim := volume.PersistentVolumeClaim; claim != nil {
				b.backUpByName(api.PersistentVolumeClaims, obj.Namespace, claim.ClaimName)
			}
		}
	case *corev1.PersistentVolumeClaim:
		if obj.Status.Phase == corev1.ClaimBound {
			b.backUpByName(api.PersistentVolumes, "", obj.Spec.VolumeName)
		}
	case *corev1.PersistentVolume:
		b.logItem("info", it.key(),
			"Persistent volume is not a supported volume type for Velero-native volumeSnapshotter snapshot, skipping.")
	case *corev1.ServiceAccount:
		b.backUpClusterRolesOf(obj)
	}
}

// reportUnmodeledAnnotations emits a notice for each pod annotation that requests a hook or a file system backup.
func (b *backupper) reportUnmodeledAnnotations(pod *corev1.Pod) {
	for _, name := range slices.Sorted(maps.Keys(pod.Annotations)) {
		switch {
		case name == "backup.velero.io/backup-volumes":
			b.process.ReportUnmodeled("Velero's file system backup (the annotation "+name+") has no effect",
				"a real Velero with a node agent copies the files in these volumes")
		case strings.Contains(name, "hook.backup.velero.io/command"), strings.Contains(name, "hook.restore.velero.io/command"):
			b.process.ReportUnmodeled("Velero's hooks (the annotation "+name+") have no effect", "a real Velero runs the command in the pod")
		}
	}
}

func (b *backupper) backUpByName(resource *api.Resource, namespace, name string) {
	key := itemKey{resource.String(), namespace, name}
	if name == "" || b.seen[key] || !b.resourceFilter.matches(key.resource) {
		return
	}
	obj, err := b.get(resource, namespace, name)
	switch {
	case api.IsNotFound(err):
		const message = "Additional item was not found in Kubernetes API, can't back it up"
		b.logItem("warning", key, message)
		b.backup.warnings.add(namespace, fmt.Sprintf(" resource: /%s name: /%s message: /%s", resource, name, message))
	case err != nil:
		b.recordError(resource, "Error backing up item", err)
	default:
		b.backUpItem(resource, obj)
	}
}

// backUpClusterRolesOf adds the ClusterRoleBindings that name a ServiceAccount, and their ClusterRoles.
func (b *backupper) backUpClusterRolesOf(account *corev1.ServiceAccount) {
	if b.clusterRoleBindings == nil {
		resp, err := b.do(&api.Request{Verb: api.List, Resource: api.ClusterRoleBindings})
		if err != nil {
			b.recordError(api.ServiceAccounts, "Error backing up item", err)
			return
		}
		b.clusterRoleBindings = resp.Items
	}
	for _, obj := range b.clusterRoleBindings {
		binding, ok := obj.(*rbacv1.ClusterRoleBinding)
		if ok && slices.ContainsFunc(binding.Subjects, func(s rbacv1.Subject) bool {
			return s.Kind == rbacv1.ServiceAccountKind && s.Namespace == account.Namespace && s.Name == account.Name
		}) {
			b.backUpItem(api.ClusterRoleBindings, binding)
			b.backUpByName(api.ClusterRoles, "", binding.RoleRef.Name)
		}
	}
}

// joinOrDefault joins names with commas, or returns ifEmpty if there are none.
func joinOrDefault(names []string, ifEmpty string) string {
	return cmp.Or(strings.Join(names, ", "), ifEmpty)
}
