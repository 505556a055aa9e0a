// Package history records the state of a cluster over time, so that an earlier moment can be shown without a new run:
// every version of every API object, and the state of the etcd members.
//
// It leaves out custom resources. Machines are recorded by the report's recorder. Records are only ever added, so what
// is known of an earlier moment does not change. Start reading at Look.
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
	whole bool // every version of every object is kept, not only the last one of what somebody follows
	kinds []*kind
	etcd  []version[truth.Etcd]
}

type kind struct {
	*api.Resource
	input    truth.Input
	position uint64
	versions map[string][]version[api.Object]    // by namespace/name; nil after an object was deleted
	changed  func(key string, object api.Object) // nil: nobody follows them
}

// version is what something was from a time on.
type version[T any] struct {
	since sim.Time
	is    T
}

// at returns what something was at a time; nothing before its first version.
func at[T any](versions []version[T], t sim.Time) (is T) {
	for _, v := range slices.Backward(versions) {
		if v.since <= t {
			return v.is
		}
	}
	return is
}

// commitsEvery is how often the members' commit index is recorded while nothing else changes. chosen: the user sees it
// grow.
const commitsEvery = 500 * time.Millisecond

// New returns a history that follows some resources: their functions are called for each object that has changed, with
// nil if it was deleted. Objects are known by namespace and name: default/web, /worker-1.
func New(w truth.World, whole bool, follow map[*api.Resource]func(key string, object api.Object)) *History {
	h := &History{world: w, whole: whole}
	for _, r := range api.Resources() {
		if changed := follow[r]; whole || changed != nil {
			h.kinds = append(h.kinds, &kind{r, truth.InputOf(r.Plural), 0, map[string][]version[api.Object]{}, changed})
		}
	}
	return h
}

// Look records what has changed in the inputs that are fresh. It must be called between two events of the simulation.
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

// moved reports whether two states differ in more than the commit index.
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

// Objects returns all objects of a resource as they stood at a time, by namespace and name.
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

// Object returns an object as it stood at a time, nil if there was none.
func (h *History) Object(res *api.Resource, namespace, name string, t sim.Time) api.Object {
	return at(h.versions(res)[namespace+"/"+name], t)
}

// Etcd returns the state of etcd at a time.
func (h *History) Etcd(t sim.Time) truth.Etcd { return at(h.etcd, t) }
