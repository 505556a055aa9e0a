package story

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim"
	"ksim/sim/api"
)

// An etcdRestore records the API objects that exist right after etcd's data was restored or lost. It is needed because the trace has no
// events for objects that reappear or vanish this way.
type etcdRestore struct {
	at      sim.Time
	objects map[string]restoredObject // keyed by trace name; excludes Events and custom resources
	// customKinds lists the kinds of custom resources. Their trace names can look like those of a built-in kind, such as a Service.
	customKinds []string
}

// A restoredObject is the state of one object after a restore. The zero value means that etcd does not hold it.
type restoredObject struct {
	presence  objectPresence
	lastWrite sim.EventID // the write that produced the restored version; 0 if it is unknown
}

// objectPresence says whether etcd holds an object.
type objectPresence uint8

const (
	objectAbsent objectPresence = iota
	objectPresent
	objectTerminating
)

// recordRestore records the objects that etcd holds now.
func (r *Recorder) recordRestore() {
	restore := etcdRestore{at: r.now, objects: map[string]restoredObject{}}
	for _, resource := range api.Resources() {
		if resource == api.Events {
			continue
		}
		for _, object := range r.clusterState.Objects(resource) {
			name := api.TraceNameForResource(resource, object.GetNamespace(), object.GetName())
			restored := restoredObject{presence: objectPresent, lastWrite: api.TraceEventOfWrite(r.kernel, object)}
			if object.GetDeletionTimestamp() != nil {
				restored.presence = objectTerminating
			}
			restore.objects[name] = restored
		}
	}
	for _, definition := range r.clusterState.Objects(api.CustomResourceDefinitions) {
		kind, _, _ := unstructured.NestedString(definition.(*unstructured.Unstructured).Object, "spec", "names", "singular")
		restore.customKinds = append(restore.customKinds, kind)
	}
	r.etcdRestores = append(r.etcdRestores, restore)
}

// restoresFor returns the etcd restores in the interval (since, now], oldest first. It omits those for which the object's kind was not
// recorded.
func (r *RunRecord) restoresFor(object string, since, now sim.Time) []etcdRestore {
	var restores []etcdRestore
	for _, restore := range r.etcdRestores {
		if restore.at > since && restore.at <= now && restore.listsKind(objectKind(object)) {
			restores = append(restores, restore)
		}
	}
	return restores
}

// listsKind reports whether r.objects covers a kind, such as "pod". It does not cover Events and custom resources.
func (r etcdRestore) listsKind(kind string) bool {
	resource := api.ResourceFor(kind)
	return resource != nil && resource != api.Events && !slices.Contains(r.customKinds, kind)
}

// isDeletionUndoneByRestore reports whether an object that was marked for deletion at markedAt is no longer Terminating because of an etcd
// restore between then and now.
func (r *RunRecord) isDeletionUndoneByRestore(object string, markedAt, now sim.Time) bool {
	restores := r.restoresFor(object, markedAt, now)
	return len(restores) > 0 && restores[len(restores)-1].objects[object].presence != objectTerminating
}

// isDeletedObjectRestored reports whether an object that was deleted at deletedAt exists again because of an etcd restore between then and
// now.
func (r *RunRecord) isDeletedObjectRestored(object string, deletedAt, now sim.Time) bool {
	restores := r.restoresFor(object, deletedAt, now)
	return len(restores) > 0 && restores[len(restores)-1].objects[object].presence != objectAbsent
}

// isObjectCreation reports whether an event is the API write that creates an object. A kubelet uses the same reason for the creation of a
// container, but adds a message.
func isObjectCreation(e *sim.Event) bool { return e.Reason == "Created" && e.Message == "" }

// describeEffectOfRestore says how a restore of etcd has undone the last creation or deletion of an object before the time now: the object
// is back, gone or replaced. It returns "" if no restore has. If several restores in a row had the same effect, it names the first.
func describeEffectOfRestore(run *RunRecord, object string, now sim.Time) string {
	traced := objectAbsent
	changedAt := neverHappenedTime
	var creation sim.EventID
	for e := range elementPointers(run.Trace) {
		switch {
		case e.Object != object || e.T > now:
		case e.Reason == "Deleted":
			traced, changedAt = objectAbsent, e.T
		case e.Reason == "MarkedForDeletion":
			traced, changedAt = objectTerminating, e.T
		case isObjectCreation(e):
			traced, changedAt = objectPresent, e.T
			creation = e.Seq
		}
	}
	effect := restoreChangedNothing
	at := ""
	for _, restore := range run.restoresFor(object, changedAt, now) {
		next := restore.objects[object].effectOn(traced, creation)
		if next != effect {
			effect = next
			at = FormatClock(restore.at.Sub(run.Start))
		}
	}
	switch effect {
	case restoreLostObject:
		return "is gone: it was lost with etcd's data at " + at
	case restoreUndidDeletion:
		return "is back: the restore of etcd at " + at + " undid its deletion"
	case restoreResumedDeletion:
		return "is back since the restore of etcd at " + at + ", and is Terminating again"
	case restoreReplacedObject:
		return "was replaced by an earlier " + objectKind(object) + " of the same name when etcd was restored at " + at
	}
	return ""
}

// describeVersionRestored says if the last restore of etcd before the time now has taken an object back to a version from before the
// event that "ksim why" explains. For a custom resource, whose restored version is not recorded, it says that this is possible. Otherwise
// it returns "".
func describeVersionRestored(run *RunRecord, object string, explained *sim.Event, now sim.Time) string {
	restores := filter(run.etcdRestores, func(r etcdRestore) bool { return r.at <= now })
	if len(restores) == 0 {
		return ""
	}
	restore := restores[len(restores)-1]
	if explained.T > restore.at {
		return ""
	}
	at := FormatClock(restore.at.Sub(run.Start))
	if slices.Contains(restore.customKinds, objectKind(object)) {
		return "may have gone back to an earlier state when etcd was restored at " + at + ", even if it had been deleted"
	}
	edit := lastEditUntil(run, object, now)
	lastWrite := restore.objects[object].lastWrite
	if edit == nil || edit.T > restore.at || lastWrite == 0 || lastWrite >= edit.Seq || lastWrite >= explained.Seq {
		return ""
	}
	return "went back to its version in the snapshot when etcd was restored at " + at + "; the changes since the snapshot are lost"
}

// restoreEffect says what a restore of etcd has done to an object.
type restoreEffect uint8

const (
	restoreChangedNothing restoreEffect = iota
	restoreLostObject
	restoreUndidDeletion
	restoreResumedDeletion // the object was gone, and is Terminating again
	restoreReplacedObject  // an earlier object of the same name is back
)

// effectOn returns what an etcd restore did to the object. traced is whether the object should exist according to the trace, and creation
// is the event that last created it.
func (o restoredObject) effectOn(traced objectPresence, creation sim.EventID) restoreEffect {
	switch {
	case o.presence == objectAbsent && traced != objectAbsent:
		return restoreLostObject
	case o.presence == objectPresent && traced != objectPresent:
		return restoreUndidDeletion
	case o.presence == objectTerminating && traced == objectAbsent:
		return restoreResumedDeletion
	case o.lastWrite != 0 && o.lastWrite < creation:
		return restoreReplacedObject
	}
	return restoreChangedNothing
}
