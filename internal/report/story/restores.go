package story

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim"
	"ksim/sim/api"
)

// An etcdRestore is the state of the API right after etcd's data has been restored, or lost in some other way. The trace has no event for the objects
// that this brings back or loses.
type etcdRestore struct {
	at      sim.Time
	objects map[string]objectPresence // by trace name; it has no Events and no custom resources
	// customKinds lists the kinds of custom resources. Their trace names can look like those of a built-in kind, such as a Service.
	customKinds []string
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
	restore := etcdRestore{at: r.now, objects: map[string]objectPresence{}}
	for _, resource := range api.Resources() {
		if resource == api.Events {
			continue
		}
		for _, object := range r.clusterState.Objects(resource) {
			name := api.TraceNameForResource(resource, object.GetNamespace(), object.GetName())
			restore.objects[name] = objectPresent
			if object.GetDeletionTimestamp() != nil {
				restore.objects[name] = objectTerminating
			}
		}
	}
	for _, definition := range r.clusterState.Objects(api.CustomResourceDefinitions) {
		kind, _, _ := unstructured.NestedString(definition.(*unstructured.Unstructured).Object, "spec", "names", "singular")
		restore.customKinds = append(restore.customKinds, kind)
	}
	r.etcdRestores = append(r.etcdRestores, restore)
}

// lastRestoreFor returns the last restore between the times since and now. It returns nil if there is none, or if it does not list
// objects of that kind.
func (r *RunRecord) lastRestoreFor(object string, since, now sim.Time) *etcdRestore {
	for i, restore := range slices.Backward(r.etcdRestores) {
		if restore.at <= since || restore.at > now {
			continue
		}
		resource := api.ResourceFor(objectKind(object))
		if resource == nil || resource == api.Events || slices.Contains(restore.customKinds, objectKind(object)) {
			return nil
		}
		return &r.etcdRestores[i]
	}
	return nil
}

// isMarkUndone reports whether an object that was marked for deletion at the time markedAt has lost that mark through a restore by now.
func (r *RunRecord) isMarkUndone(object string, markedAt, now sim.Time) bool {
	restore := r.lastRestoreFor(object, markedAt, now)
	return restore != nil && restore.objects[object] != objectTerminating
}

// isObjectCreation reports whether an event is the API write that creates an object. A kubelet uses the same reason for the creation of a
// container, but adds a message.
func isObjectCreation(e *sim.Event) bool { return e.Reason == "Created" && e.Message == "" }

// describeEffectOfRestore says how a restore of etcd has undone the last creation or deletion of an object before the time now: the object
// is back, gone or replaced. It returns "" if no restore has.
func describeEffectOfRestore(run *RunRecord, object string, now sim.Time) string {
	before := objectAbsent // according to the trace
	changedAt := neverHappenedTime
	for e := range elementPointers(run.Trace) {
		switch {
		case e.Object != object || e.T > now:
		case e.Reason == "Deleted":
			before, changedAt = objectAbsent, e.T
		case e.Reason == "MarkedForDeletion":
			before, changedAt = objectTerminating, e.T
		case isObjectCreation(e):
			before, changedAt = objectPresent, e.T
		}
	}
	restore := run.lastRestoreFor(object, changedAt, now)
	if restore == nil {
		return ""
	}
	at := FormatClock(restore.at.Sub(run.Start))
	switch after := restore.objects[object]; {
	case after == objectAbsent && before != objectAbsent:
		return "is gone: it was lost with etcd's data at " + at
	case after == objectPresent && before != objectPresent:
		return "is back: the restore of etcd at " + at + " undid its deletion"
	case after == objectTerminating && before == objectAbsent:
		return "is back since the restore of etcd at " + at + ", and is Terminating again"
	}
	m := newRunIndex(run)
	if lost, restored := m.podAt(object, restore.at-1), m.podAt(object, now); lost != nil && lost.uid != restored.uid {
		return "was replaced by an earlier pod of the same name when etcd was restored at " + at
	}
	return ""
}
