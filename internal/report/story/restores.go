package story

import (
	"slices"

	"ksim/sim"
	"ksim/sim/api"
)

// An etcdRestore is the state of the API right after etcd's data has been replaced or wiped. The trace has no event for the objects
// that this brings back or loses.
type etcdRestore struct {
	at      sim.Time
	objects map[string]objectPresence // by trace name; only for the resources that isTrackedAcrossRestores accepts
}

// objectPresence says whether etcd holds an object.
type objectPresence uint8

const (
	objectAbsent objectPresence = iota
	objectPresent
	objectTerminating
)

// isTrackedAcrossRestores reports whether an etcdRestore lists the objects of a resource, which is nil if it is not built in.
func isTrackedAcrossRestores(resource *api.Resource) bool {
	return resource != nil && resource != api.Events
}

// recordRestore records the objects that etcd holds now.
func (r *Recorder) recordRestore() {
	restore := etcdRestore{at: r.now, objects: map[string]objectPresence{}}
	for _, resource := range api.Resources() {
		if !isTrackedAcrossRestores(resource) {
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
	r.etcdRestores = append(r.etcdRestores, restore)
}

// lastRestoreFor returns the last restore between the times since and now, or nil if there is none or if it does not track the object.
func (r *RunRecord) lastRestoreFor(object string, since, now sim.Time) *etcdRestore {
	if !isTrackedAcrossRestores(api.ResourceFor(objectKind(object))) {
		return nil
	}
	for i, restore := range slices.Backward(r.etcdRestores) {
		if since < restore.at && restore.at <= now {
			return &r.etcdRestores[i]
		}
	}
	return nil
}

// describeEffectOfRestore says how a restore of etcd has contradicted the last API write to an object before the time now: the object
// is back, gone or replaced. It returns "" if no restore has.
func describeEffectOfRestore(run *RunRecord, object string, now sim.Time) string {
	var write *sim.Event
	written := objectPresent
	for e := range elementPointers(run.Trace) {
		if e.Object != object || e.T > now {
			continue
		}
		switch {
		case e.Reason == "Deleted":
			write, written = e, objectAbsent
		case e.Reason == "MarkedForDeletion":
			write, written = e, objectTerminating
		case e.Reason == "Created":
			write, written = e, objectPresent
		}
	}
	if write == nil {
		return ""
	}
	restore := run.lastRestoreFor(object, write.T, now)
	if restore == nil {
		return ""
	}
	at := FormatClock(restore.at.Sub(run.Start))
	switch restored := restore.objects[object]; {
	case restored == objectAbsent && written != objectAbsent:
		return "is gone: it was lost with etcd's data at " + at
	case restored == objectPresent && written != objectPresent:
		return "is back: the restore of etcd at " + at + " undid its deletion"
	}
	m := newRunIndex(run)
	if before, after := m.podAt(object, restore.at-1), m.podAt(object, now); before != nil && before.uid != after.uid {
		return "was replaced by an earlier pod of the same name when etcd was restored at " + at
	}
	return ""
}
