// Package history records the state of a cluster over time, so that an earlier moment can be shown without rerunning
// the simulation. It keeps every version of every API object, and the state of the etcd members.
//
// Custom resources are not recorded, and machines are recorded by the report's recorder. The history is append-only, so
// the state of an earlier moment never changes. Start reading at History.Record.
package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// History is the recorded state of a cluster.
type History struct {
	world truth.World
	whole bool // keep every version of every object, not just the latest version of watched resources
	kinds []*kind
	etcd  []version[truth.Etcd]
}

type kind struct {
	*api.Resource
	input    truth.Input
	position uint64
	versions map[string][]version[api.Object]    // object versions by namespace/name; a nil value marks a deletion
	changed  func(key string, object api.Object) // change callback; nil if the resource is not watched
}

// version is a value together with the time from which it was valid.
type version[T any] struct {
	since sim.Time
	is    T
}

// valueAt returns the value that was valid at time t, or the zero value if t precedes the first version.
func at[T any](versions []version[T], t sim.Time) (is T) {
	for _, v := range slices.Backward(versions) {
		if v.since <= t {
			return v.is
		}
	}
	return is
}

// commitSampleInterval is how often the etcd commit index is recorded while nothing else changes. A heuristic: often
// enough for the user to see it grow.
const commitsEvery = 500 * time.Millisecond

// New returns an empty history. Each callback in follow is called for every changed object of its resource, with nil
// for a deletion. Keys have the form namespace/name, as in default/web or /worker-1. If keepAll is set, all versions of
// all resources are kept.
func New(w truth.World, whole bool, follow map[*api.Resource]func(key string, object api.Object)) *History {
	h := &History{world: w, whole: whole}
	for _, r := range api.Resources() {
		if changed := follow[r]; whole || changed != nil {
			h.kinds = append(h.kinds, &kind{r, truth.InputOf(r.Plural), 0, map[string][]version[api.Object]{}, changed})
		}
	}
	return h
}

// Record records the changes in the inputs for which fresh returns true. It must be called between simulation events.
func (h *History) Look(now sim.Time, fresh func(truth.Input) bool) {
	for _, k := range h.kinds {
		if fresh(k.input) {
			h.look(k, now)
		}
	}
	if h.whole && fresh(truth.EtcdState) {
		h.lookAtEtcd(now)
	}
}

func (h *History) look(k *kind, now sim.Time) {
	look := func(key string, object api.Object) {
		old := k.versions[key]
		if n := len(old); n == 0 && object == nil || n > 0 && old[n-1].is == object {
			return
		}
		if !h.whole {
			old = old[:0]
		}
		if k.versions[key] = append(old, version[api.Object]{now, object}); k.changed != nil {
			k.changed(key, object)
		}
	}
	keyOf := func(object api.Object) string { return object.GetNamespace() + "/" + object.GetName() }
	changes, position, complete := h.world.Since(k.Resource, k.position)
	k.position = position
	for _, c := range changes {
		look(keyOf(cmp.Or(c.Is, c.Was)), c.Is)
	}
	if complete {
		return
	}
	there := map[string]bool{}
	for _, object := range h.world.Objects(k.Resource) {
		there[keyOf(object)] = true
		look(keyOf(object), object)
	}
	for _, key := range slices.Sorted(maps.Keys(k.versions)) {
		if !there[key] {
			look(key, nil)
		}
	}
}

func (h *History) lookAtEtcd(now sim.Time) {
	state, n := h.world.Etcd(), len(h.etcd)
	if n == 0 || moved(&h.etcd[n-1].is, &state) || now.Sub(h.etcd[n-1].since) >= commitsEvery {
		state.Members = slices.Clone(state.Members)
		h.etcd = append(h.etcd, version[truth.Etcd]{now, state})
	}
}

// etcdChanged reports whether two etcd states differ in anything other than the commit index.
func moved(a, b *truth.Etcd) bool {
	return a.Leader != b.Leader || a.Quorum != b.Quorum ||
		!slices.EqualFunc(a.Members, b.Members, func(a, b truth.Member) bool {
			return a.Name == b.Name && a.Up == b.Up && a.Connected == b.Connected && a.Role == b.Role && a.Term == b.Term &&
				a.Stands == b.Stands
		})
}

// versions returns all versions of the objects of a resource, oldest first.
func (h *History) versions(res *api.Resource) map[string][]version[api.Object] {
	if i := slices.IndexFunc(h.kinds, func(k *kind) bool { return k.Resource == res }); i >= 0 {
		return h.kinds[i].versions
	}
	return nil
}

// Objects returns all objects of a resource as they were at time t, sorted by namespace and name.
func (h *History) Objects(res *api.Resource, t sim.Time) []api.Object {
	var all []api.Object
	versions := h.versions(res)
	for _, key := range slices.Sorted(maps.Keys(versions)) {
		if object := at(versions[key], t); object != nil {
			all = append(all, object)
		}
	}
	return all
}

// Object returns an object as it was at time t, or nil if it did not exist.
func (h *History) Object(res *api.Resource, namespace, name string, t sim.Time) api.Object {
	return at(h.versions(res)[namespace+"/"+name], t)
}

// Etcd returns the state of etcd at time t.
func (h *History) Etcd(t sim.Time) truth.Etcd { return at(h.etcd, t) }
