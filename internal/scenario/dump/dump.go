// Package dump turns the objects of a real cluster, as kubectl get -o yaml prints them or an etcd snapshot holds them,
// into a cluster that can be simulated: its Nodes become machines, and everything else lies in etcd before the first
// machine is switched on, as after a backup was restored. So pods keep their names, their owners and their nodes.
//
// It leaves out what only the real cluster knows: what its containers do, how busy they are, what its operators and
// webhooks decide. NotModelled says so, with what it means for the answer.
//
// What always holds: the same files give the same cluster; no value of a Secret is kept; an object that others need and
// that the files lack is made up, and NotModelled says so where it matters.
//
// It is driven by one call. Start reading at Read, then machines.go and missing.go.
package dump

import (
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	kjson "sigs.k8s.io/json"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// Dump is the state of a cluster. It never changes, and runs that go on side by side may share it.
type Dump struct {
	Files       []File
	Objects     int      // that the files hold
	Pods        int      // of these
	NotModelled []string // what the simulated cluster does not do as the real one, and what hangs on it
	LeftOut     []string // objects that could not be copied; NotModelled says that, too
	// Webhooks is a List of the webhook configurations, nil if there are none. They are to be created when the pods run:
	// the real cluster did not have to start with its webhooks down.
	Webhooks []byte

	release  *api.Release
	shift    time.Duration // by which all times are moved
	snapshot bool          // one of the files is an etcd snapshot
	managed  bool          // the files have no Node of a control plane
	external bool          // etcd runs on machines that are no Nodes
	nodes    []*corev1.Node
	servers  []string // nodes with a static pod of the API server
	stored   *store
	custom   []custom
	owned    map[types.UID][]*corev1.Pod // by their controllers; none that has ended
	ready    map[string]bool             // pods that were Ready, as NAMESPACE/NAME
	restored *spec.Restored
}

// WasReady reports whether a pod was Ready in the real cluster.
func (d *Dump) WasReady(pod *corev1.Pod) bool { return d.ready[pod.Namespace+"/"+pod.Name] }

// Options say how to read a dump.
type Options struct {
	Release string    // of Kubernetes; "": that of the nodes
	Latest  time.Time // no object is made after that; zero: the newest is made when a simulation begins
	// Each calls do for every number below n, side by side where that is possible. nil: one after the other.
	Each func(n int, do func(i int))
}

// Read reads the state of a cluster. Errors: a *source.Problems with what cannot be read.
func Read(files []File, o Options) (*Dump, error) {
	if o.Each == nil {
		o.Each = func(n int, do func(i int)) {
			for i := range n {
				do(i)
			}
		}
	}
	notes := &notes{}
	found, err := readAll(files, notes, o.Each)
	if err != nil {
		return nil, err
	}
	d := &Dump{Files: files, Objects: len(found), ready: map[string]bool{}}
	for _, f := range files {
		if IsSnapshot(f.Data) {
			d.snapshot, d.LeftOut = true, append(d.LeftOut, leftOutOf(f.Data)...)
		}
	}
	if d.release, err = releaseOf(found, o.Release, notes); err != nil {
		return nil, err
	}
	if err := d.decode(found, notes, &o); err != nil {
		return nil, err
	}
	d.Pods = len(each[*corev1.Pod](d.stored))
	d.clean(notes)
	d.complete(notes)
	d.findMachines(notes)
	if err := d.holdWebhooks(notes); err != nil {
		return nil, err
	}
	d.NotModelled = append(notes.list(), d.LeftOut...)
	return d, d.store(o.Each)
}

// decode makes objects of what the files hold, with all times moved.
func (d *Dump) decode(found []object, notes *notes, o *Options) error {
	if latest := newest(found); !latest.IsZero() && o.Latest.IsZero() {
		d.shift = sim.New(0).Wall(0).Sub(latest)
	} else if latest.After(o.Latest) {
		d.shift = o.Latest.Sub(latest)
	}
	objects, errs := make([]api.Object, len(found)), make([]error, len(found))
	o.Each(len(found), func(i int) { objects[i], errs[i] = d.decodeOne(&found[i]) })
	d.stored = newStore()
	var unknown []*object
	for i, obj := range objects {
		switch {
		case errs[i] != nil:
			return found[i].failed(errs[i])
		case obj == nil:
			unknown = append(unknown, &found[i])
		default:
			if api.ResourceOf(obj).Namespaced && obj.GetNamespace() == "" {
				obj.SetNamespace(corev1.NamespaceDefault)
			}
			identify(obj)
			d.stored.add(obj)
		}
	}
	return d.addCustom(unknown, notes)
}

// newest returns when the last of the objects was made; zero: none of them says.
func newest(found []object) time.Time {
	latest := ""
	for i := range found {
		latest = max(latest, found[i].Metadata.CreationTimestamp) // of one format and zone
	}
	at, _ := time.Parse(time.RFC3339, latest)
	return at
}

// decodeOne returns nil for an object of a kind that the release does not know.
func (d *Dump) decodeOne(o *object) (api.Object, error) {
	gvk := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind)
	raw := moved(o.raw, d.shift)
	if resource := api.ResourceByGVK(gvk); resource != nil && d.release.Serves(resource) { // in the stored version
		obj := resource.New()
		return obj, kjson.UnmarshalCaseSensitivePreserveInts(raw, obj)
	}
	mapping := d.release.Mapping(gvk)
	if mapping == nil {
		return nil, nil
	}
	var shape map[string]any
	if err := kjson.UnmarshalCaseSensitivePreserveInts(raw, &shape); err != nil {
		return nil, err
	}
	mapping.Convert(shape)
	text, err := json.Marshal(shape)
	if err != nil {
		return nil, err
	}
	read, err := mapping.Decode(text)
	if err != nil {
		return nil, err
	}
	return read.Object, nil
}

// moved returns a text with all its times, as "2026-11-22T11:36:20Z", moved by d. The text itself is kept.
func moved(raw []byte, d time.Duration) []byte {
	const layout = `"2006-01-02T15:04:05Z"`
	if d == 0 {
		return raw
	}
	text := slices.Clone(raw)
	for i := 0; i+len(layout) <= len(text); i++ {
		if text[i] != '"' || text[i+5] != '-' || text[i+11] != 'T' || text[i+20] != 'Z' || text[i+21] != '"' {
			continue
		}
		if at, err := time.Parse(layout, string(text[i:i+len(layout)])); err == nil {
			at.Add(d).AppendFormat(text[i:i], layout)
			i += len(layout) - 1
		}
	}
	return text
}

// store encodes all objects as they lie in etcd.
func (d *Dump) store(each func(int, func(int))) error {
	d.restored = &spec.Restored{Keys: make([]spec.Key, len(d.stored.all)), Nodes: map[string]*corev1.NodeStatus{}}
	errs := make([]error, len(d.stored.all))
	each(len(d.stored.all), func(i int) {
		obj := d.stored.all[i]
		obj.SetManagedFields(nil)
		resource := api.ResourceOf(obj)
		value, err := api.Encode(obj)
		d.restored.Keys[i], errs[i] = spec.Key{Name: resource.Key(obj.GetNamespace(), obj.GetName()), Value: value}, err
	})
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	for _, node := range d.nodes {
		d.restored.Nodes[node.Name] = &node.Status
	}
	d.restored.HostPaths = d.hostPaths()
	return d.storeCustom()
}
