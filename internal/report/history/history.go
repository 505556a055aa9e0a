// Package history records the state of a cluster over time, so that an earlier moment can be shown without rerunning
// the simulation. It either keeps every version of every API object, along with the state of etcd and the reachability of the API,
// or only the latest version of the resources that its caller follows; see New.
//
// Machines are not recorded here; see story.Recorder. Start reading at History.Record.
package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/cluster/truth"
)

// History is the recorded state of a cluster.
type History struct {
	clusterState    truth.ActualClusterState
	keepAllVersions bool // keep every version of every object, not just the latest version of watched resources
	resources       []*resourceHistory
	followedCRDs    map[string]bool // the names of the CRDs whose custom resources are being recorded
	etcd            []timedVersion[truth.Etcd]
	apiBlockages    []timedVersion[truth.APIBlockage]
	isRelisting     bool     // see IsRelisting
	apiCheckedAt    sim.Time // when the API's reachability was last checked
}

type resourceHistory struct {
	*api.Resource
	changeSource      truth.StateCategory
	changeLogPosition uint64
	versions          map[string][]timedVersion[api.Object] // object versions by namespace/name; a nil value marks a deletion
	onChange          func(key string, object api.Object)   // change callback; nil if the resource is not watched
}

// timedVersion is a value together with the time from which it was valid.
type timedVersion[T any] struct {
	validFrom sim.Time
	value     T
}

// valueAt returns the value that was valid at time t, or the zero value if t precedes the first version.
func valueAt[T any](versions []timedVersion[T], t sim.Time) (value T) {
	for _, v := range slices.Backward(versions) {
		if v.validFrom <= t {
			return v.value
		}
	}
	return value
}

// commitSampleInterval is how often the etcd commit index is recorded while nothing else changes. A heuristic: often
// enough for the user to see it grow.
const commitSampleInterval = 500 * time.Millisecond

// apiCheckInterval is how often the API's reachability is polled. Polling catches what no change counter tracks, such as edited files and
// a load balancer's health checks. A heuristic: it is well below the one-second resolution of the clock on the screen.
const apiCheckInterval = 100 * time.Millisecond

// New returns an empty history. Each callback in follow is called for every changed object of its resource, with nil
// for a deletion. Keys have the form namespace/name, as in default/web or /worker-1. If keepAll is set, all versions of
// all resources are kept, including custom resources.
func New(w truth.ActualClusterState, keepAll bool, follow map[*api.Resource]func(key string, object api.Object)) *History {
	h := &History{clusterState: w, keepAllVersions: keepAll, followedCRDs: map[string]bool{}}
	for _, r := range api.Resources() {
		if changed := follow[r]; keepAll || changed != nil {
			h.resources = append(h.resources, &resourceHistory{r, truth.CategoryOfResource(r.Plural), 0, map[string][]timedVersion[api.Object]{}, changed})
		}
	}
	return h
}

// Record records the changes in each category of cluster state for which fresh returns true. It must be called between simulation events.
func (h *History) Record(now sim.Time, fresh func(truth.StateCategory) bool) {
	for i := 0; i < len(h.resources); i++ { // a new CustomResourceDefinition makes the list grow
		if k := h.resources[i]; fresh(k.changeSource) {
			h.recordResource(k, now)
		}
	}
	if h.keepAllVersions && fresh(truth.CategoryEtcdState) {
		h.recordEtcd(now)
	}
	isDue := now.Sub(h.apiCheckedAt) >= apiCheckInterval
	if h.keepAllVersions && (isDue || fresh(truth.CategoryMachines) || fresh(truth.CategoryAPIReadiness)) {
		h.recordAPIBlockage(now)
	}
}

func (h *History) recordAPIBlockage(now sim.Time) {
	h.apiCheckedAt = now
	current, last := h.clusterState.APIBlockage(), valueAt(h.apiBlockages, now)
	if current.Server != last.Server || current.KubectlTLS != last.KubectlTLS || !slices.Equal(current.Obstacles, last.Obstacles) {
		h.apiBlockages = append(h.apiBlockages, timedVersion[truth.APIBlockage]{now, current})
	}
}

func (h *History) recordResource(k *resourceHistory, now sim.Time) {
	recordVersion := func(key string, object api.Object) {
		old := k.versions[key]
		if n := len(old); n == 0 && object == nil || n > 0 && old[n-1].value == object {
			return
		}
		if !h.keepAllVersions {
			old = old[:0]
		}
		k.versions[key] = append(old, timedVersion[api.Object]{now, object})
		if k.onChange != nil {
			k.onChange(key, object)
		}
		if h.keepAllVersions && k.Resource == api.CustomResourceDefinitions && object != nil {
			h.followCustomResource(object.(*unstructured.Unstructured))
		}
	}
	keyOf := func(object api.Object) string { return object.GetNamespace() + "/" + object.GetName() }
	changes, position, complete := h.clusterState.ObjectChangesSince(k.Resource, k.changeLogPosition)
	k.changeLogPosition = position
	for _, c := range changes {
		recordVersion(keyOf(cmp.Or(c.New, c.Old)), c.New)
	}
	if complete {
		return
	}
	h.isRelisting = true
	defer func() { h.isRelisting = false }()
	present := map[string]bool{}
	for _, object := range h.clusterState.Objects(k.Resource) {
		present[keyOf(object)] = true
		recordVersion(keyOf(object), object)
	}
	for _, key := range slices.Sorted(maps.Keys(k.versions)) {
		if !present[key] {
			recordVersion(key, nil)
		}
	}
}

// followCustomResource starts to record the objects of a CustomResourceDefinition, unless they are recorded already.
func (h *History) followCustomResource(definition *unstructured.Unstructured) {
	if h.followedCRDs[definition.GetName()] {
		return
	}
	d, _, err := crd.Parse(definition)
	if err != nil || d.PreferredVersion() == nil {
		return
	}
	h.followedCRDs[definition.GetName()] = true
	h.resources = append(h.resources, &resourceHistory{Resource: api.CustomResource(d, d.PreferredVersion()),
		changeSource: truth.CategoryOtherObjects, versions: map[string][]timedVersion[api.Object]{}})
}

// Resources returns the resources whose objects are recorded: first the built-in ones, and then the custom ones in the order in which
// they were defined.
func (h *History) Resources() []*api.Resource {
	resources := make([]*api.Resource, len(h.resources))
	for i, k := range h.resources {
		resources[i] = k.Resource
	}
	return resources
}

// IsRelisting reports, during a change callback, whether the change was found by comparing all objects. That happens at the start, and
// after etcd's data has been restored or wiped. An object that is missing then was not deleted through the API.
func (h *History) IsRelisting() bool { return h.isRelisting }

func (h *History) recordEtcd(now sim.Time) {
	state, n := h.clusterState.Etcd(), len(h.etcd)
	if n == 0 || etcdChanged(&h.etcd[n-1].value, &state) || now.Sub(h.etcd[n-1].validFrom) >= commitSampleInterval {
		state.Members = slices.Clone(state.Members)
		h.etcd = append(h.etcd, timedVersion[truth.Etcd]{now, state})
	}
}

// etcdChanged reports whether two etcd states differ in anything other than the commit index.
func etcdChanged(a, b *truth.Etcd) bool {
	return a.Leader != b.Leader || a.Quorum != b.Quorum ||
		!slices.EqualFunc(a.Members, b.Members, func(a, b truth.EtcdMember) bool {
			return a.Name == b.Name && a.Up == b.Up && a.Connected == b.Connected && a.Role == b.Role && a.Term == b.Term &&
				a.ElectionDeadline == b.ElectionDeadline && a.Alarm == b.Alarm
		})
}

// versions returns all versions of the objects of a resource, oldest first.
func (h *History) versions(res *api.Resource) map[string][]timedVersion[api.Object] {
	if i := slices.IndexFunc(h.resources, func(k *resourceHistory) bool { return k.Resource == res }); i >= 0 {
		return h.resources[i].versions
	}
	return nil
}

// Objects returns all objects of a resource as they were at time t, sorted by namespace and name.
func (h *History) Objects(res *api.Resource, t sim.Time) []api.Object {
	var all []api.Object
	versions := h.versions(res)
	for _, key := range slices.Sorted(maps.Keys(versions)) {
		if object := valueAt(versions[key], t); object != nil {
			all = append(all, object)
		}
	}
	return all
}

// Object returns an object as it was at time t, or nil if it did not exist.
func (h *History) Object(res *api.Resource, namespace, name string, t sim.Time) api.Object {
	return valueAt(h.versions(res)[namespace+"/"+name], t)
}

// Etcd returns the state of etcd at time t.
func (h *History) Etcd(t sim.Time) truth.Etcd { return valueAt(h.etcd, t) }

// APIBlockage returns what kept clients from reaching the API at time t, and the next time at which it became reachable. until is 0 if
// the history has no such time.
func (h *History) APIBlockage(t sim.Time) (blockage truth.APIBlockage, until sim.Time) {
	for _, v := range h.apiBlockages {
		if v.validFrom > t && len(v.value.Obstacles) == 0 {
			until = v.validFrom
			break
		}
	}
	return valueAt(h.apiBlockages, t), until
}
