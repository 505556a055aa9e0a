package velero

import (
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/api"
)

// store is the object storage bucket, with the records of all backups and restores. It belongs to no machine.
type store struct {
	backups  []*backup
	restores []*restore
}

type storeKey struct{}

func storeOf(k *sim.Kernel) *store {
	return k.Singleton(storeKey{}, func() any { return &store{} }).(*store)
}

// The phases of backups and restores (pkg/apis/velero/v1, v1.17).
const (
	phaseInProgress       = "InProgress"
	phaseCompleted        = "Completed"
	phasePartiallyFailed  = "PartiallyFailed"
	phaseFailed           = "Failed"
	phaseFailedValidation = "FailedValidation"
)

// operation is what backups and restores have in common.
type operation struct {
	name   string
	labels map[string]string
	filter filter

	phase                       string
	created, started, completed time.Time
	validationErrors            []string
	warnings, errors            messagesByScope
	totalItems, doneItems       int
	// resourceList holds the names of the processed items by group, version and kind.
	resourceList map[string][]string
	log          []string
}

func (o *operation) common() *operation { return o }

type backup struct {
	operation
	ttl             time.Duration
	snapshotVolumes optionalBool
	release         *api.Release // nil until the API server has answered
	items           []*backupItem
}

func (b *backup) expiration() time.Time { return b.created.Add(b.ttl) }

type restore struct {
	operation
	// clusterID identifies the cluster that has the Restore object. Unlike backups, restores are not synced from the bucket.
	clusterID              string
	backupName             string
	namespaceMappings      map[string]string
	existingResourcePolicy string
	preserveNodePorts      optionalBool
}

// backupItem is one object in a backup.
type backupItem struct {
	resource   *api.Resource
	apiVersion string     // the version in which the API server served the object
	object     api.Object // shared; must not be modified
}

// itemKey identifies an item. resource is a name such as pods or deployments.apps.
type itemKey struct{ resource, namespace, name string }

func (i *backupItem) key() itemKey {
	return itemKey{i.resource.String(), i.object.GetNamespace(), i.object.GetName()}
}

// apiVersionAndKind returns the heading of the item in a resource list, such as apps/v1/Deployment.
func (i *backupItem) apiVersionAndKind() string { return i.apiVersion + "/" + i.resource.GVK.Kind }

func qualifiedName(namespace, name string) string {
	if namespace == "" {
		return name
	}
	return namespace + "/" + name
}

// messagesByScope holds the warnings or the errors of an operation, grouped by scope: Velero itself, the cluster, or a namespace.
type messagesByScope struct {
	velero, cluster []string
	namespaces      map[string][]string
}

// add records a message about an item in a namespace, or about a cluster-scoped one if namespace is "".
func (s *messagesByScope) add(namespace, message string) {
	if namespace == "" {
		s.cluster = append(s.cluster, message)
		return
	}
	if s.namespaces == nil {
		s.namespaces = map[string][]string{}
	}
	s.namespaces[namespace] = append(s.namespaces[namespace], message)
}

func (s *messagesByScope) count() int {
	n := len(s.velero) + len(s.cluster)
	for _, messages := range s.namespaces { // any order: the loop only computes a sum
		n += len(messages)
	}
	return n
}

// deleteBackup removes a backup and the restores that were made from it.
func (s *store) deleteBackup(b *backup) {
	s.backups = slices.DeleteFunc(s.backups, func(other *backup) bool { return other == b })
	s.restores = slices.DeleteFunc(s.restores, func(r *restore) bool { return r.backupName == b.name })
}

// deleteExpired removes the backups that Velero's garbage collector would have deleted by now because their TTL has passed. The real
// one runs hourly (pkg/controller/gc_controller.go, v1.17); ksim assumes that it runs at the start of each hour.
func (s *store) deleteExpired(now time.Time) {
	for _, b := range slices.Clone(s.backups) {
		if b.phase != phaseInProgress && b.expiration().Before(now.Truncate(time.Hour)) {
			s.deleteBackup(b)
		}
	}
}

// restoresOf returns the restores that were created in the given cluster.
func (s *store) restoresOf(clusterID string) []*restore {
	return slices.DeleteFunc(slices.Clone(s.restores), func(r *restore) bool { return r.clusterID != clusterID })
}
