// Package dump turns the objects of a real cluster, from "kubectl get -o yaml" output or an etcd snapshot, into a
// cluster that can be simulated. Nodes become machines, and all other objects are placed in etcd before the first
// machine boots, as if a backup had been restored. Pods therefore keep their names, owners and nodes.
//
// The simulated cluster, which this package also calls "the copy", cannot reproduce what containers do, how busy they are,
// or what operators and webhooks decide. Dump.NotModelled lists these gaps and how they affect the results.
//
// The same files always yield the same cluster, and Secret values are never kept. Objects that others depend on but
// that the files lack are synthesized, with a note in Assumed where that matters.
//
// Start reading at Read, then machines.go, roles.go and missing.go.
package dump

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// Dump is the state of a real cluster, prepared for simulation. It is immutable and may be shared by concurrent runs.
type Dump struct {
	Files              []File
	ObjectCount        int      // number of objects in the files
	Pods               int      // number of pods in the files
	NotModelled        []string // notes on how the simulated cluster differs from the real one, and what that affects
	OmittedObjectNotes []string // notes on objects that could not be copied; they also appear in NotModelled
	// OmittedWorkloads lists the workloads among the objects that could not be copied.
	OmittedWorkloads []OmittedWorkload
	// Assumed lists the assumptions that ksim made where the files lack information, in one sentence each.
	Assumed []string
	// AssumedDefaultPriorityClass names the PriorityClass that ksim has made the global default although the files lack it, or is "".
	AssumedDefaultPriorityClass string
	// Automation names the autoscalers, node replacement and upgrade tools that are at work in the real cluster, in one
	// sentence each. None of them is simulated.
	Automation []string
	// SkippedFiles lists the damaged files of directories and archives. None of their objects is in the simulated cluster.
	// It also has the entry "poddisruptionbudgets" if kubectl could not list those, and one for the unreadable part of a snapshot.
	SkippedFiles   []SkippedFile
	unreadKinds    []string // the resources that kubectl could not list, by their plural names
	hpasWereListed bool
	// WebhookConfigsJSON is a JSON List of the webhook configurations, or nil if there are none. They must be created only after
	// the pods are running, because the real cluster never had to start while its webhooks were down.
	WebhookConfigsJSON []byte
	hasWebhooks        bool // the dump has webhooks, even if the simulated cluster can call none of them

	release        *api.Release
	timeShift      time.Duration // offset added to the timestamps in the objects
	powerOnTime    time.Time     // when the simulated machines are powered on
	timeSinceDump  time.Duration // how long before powerOnTime the dump was taken; 0 if its timestamps are shifted
	isUndated      bool          // the files do not show when the dump was taken
	fromSnapshot   bool          // true if one of the files is an etcd snapshot
	nodes          []*corev1.Node
	lostNodes      map[string]bool // the nodes whose machines stay off
	cordonedNodes  []string        // the nodes that are cordoned in the real cluster
	layout         *controlPlaneLayout
	balancer       *Balancer
	flags          map[string][]spec.Flag // the real cluster's flags that the simulation uses, by program
	objectStore    *objectStore
	keysInFiles    map[storeKey]int             // the objects that come from the files; the values are unused
	takenAt        time.Time                    // approximate time of the dump, with timeShift applied
	unknownObjects []*unstructured.Unstructured // all objects of kinds that are not built in
	exportedKinds  map[kindInNamespace]bool     // the kinds of which the files have objects from an API server
	owners         map[ownedObject]Owner        // the owner of each object in the files; the zero Owner if it has none
	// caveats about unknown fields that decoding dropped, for the objects that WorkloadManifests exports.
	unknownFields   caveatSet
	customResources []customResource
	podsByOwner     map[types.UID][]*corev1.Pod              // non-terminated pods, keyed by their controller's UID
	newestRevisions map[types.UID]*appsv1.ControllerRevision // keyed by their controller's UID
	readyPods       map[types.UID]bool                       // pods that were Ready in the real cluster
	readySince      map[types.UID]time.Time                  // when each pod became Ready in the real cluster
	restoredState   *spec.RestoredState

	absentSources          []absentSource    // the ConfigMaps and Secrets that pods require, but that the real cluster lacks
	absentClaims           map[api.Key]bool  // the PersistentVolumeClaims that pods wait for, but that the real cluster lacks
	unexplainedPodRefusals map[string]string // the real cluster's pod creation errors whose cause is not in the dump, by workload
}

// OmittedWorkload is a workload that is in the files but was left out of the simulated cluster.
type OmittedWorkload struct {
	Name string // such as deployment/NAMESPACE/NAME
	Why  string
}

// PodWasReady reports whether a pod was Ready in the real cluster. It is false for a new pod with the name of such a pod.
func (d *Dump) PodWasReady(pod *corev1.Pod) bool { return d.readyPods[pod.UID] }

// Options configures how Read loads a dump.
type Options struct {
	Release string // the Kubernetes release; empty means the release of the nodes
	// PowerOnTime is when the simulated machines are powered on. If the dump was taken later, its timestamps are shifted back to that time.
	// If PowerOnTime is zero, they are always shifted to the simulation's default start time.
	PowerOnTime time.Time
	// ParallelFor calls do for every index below n, possibly in parallel. If ParallelFor is nil, the calls are
	// sequential.
	ParallelFor func(n int, do func(i int))
}

// Read loads the state of a cluster from files. Syntax errors are returned as a *source.Problems.
func Read(files []File, o Options) (*Dump, error) {
	if o.ParallelFor == nil {
		o.ParallelFor = func(n int, do func(i int)) {
			for i := range n {
				do(i)
			}
		}
	}
	notes := &caveatSet{}
	found, skipped, err := readAll(files, o.ParallelFor)
	if err != nil {
		return nil, err
	}
	d := &Dump{Files: files, ObjectCount: len(found), SkippedFiles: skipped, readyPods: map[types.UID]bool{}}
	for _, f := range files {
		d.noteUnreadKinds(f, notes)
		if IsSnapshot(f.Data) {
			d.fromSnapshot = true
			d.readSnapshotHeader(f.Data)
		}
	}
	if d.release, err = detectRelease(found, o.Release, notes); err != nil {
		return nil, err
	}
	if err := d.decode(found, notes, &o); err != nil {
		return nil, err
	}
	d.Pods = len(objectsOfType[*corev1.Pod](d.objectStore))
	if latest := d.objectStore.latestTimestamp(); latest.After(d.takenAt) {
		d.takenAt = latest
	}
	d.Automation = d.findAutomation()
	d.hpasWereListed = d.guessHPAsWereListed()
	d.recordOwners()
	d.recordExportedKinds()
	installed := d.objectStore.readInstallation(notes)
	d.objectStore.deleteFunc(func(obj api.Object) bool { return isRecreatedByCluster(obj, notes) || d.isInvalidWorkload(obj) })
	d.noteInvalidValues(notes, o.ParallelFor)
	d.findMachines(installed, notes)
	d.stripRuntimeState(notes)
	d.keysInFiles = maps.Clone(d.objectStore.indexByKey)
	d.synthesizeMissing(notes)
	d.inferDefaultPriorityClass(notes)
	d.resolvePriorities(notes)
	d.addDefaultTolerations(notes)
	d.dropUnservedAPIServices(notes)
	if err := d.extractWebhooks(notes); err != nil {
		return nil, err
	}
	podEdits := d.inferPodEdits(notes)
	d.Assumed = notes.assumptions()
	d.NotModelled = slices.Concat(notes.list(), d.describeAbsentSources(), d.OmittedObjectNotes)
	if err := d.encodeForEtcd(o.ParallelFor); err != nil {
		return nil, err
	}
	d.restoredState.PodEdits = podEdits
	d.restoredState.PodsReadySince = d.readySince
	return d, nil
}

// decode converts the raw objects to API objects and shifts all their timestamps.
func (d *Dump) decode(found []rawObject, notes *caveatSet, o *Options) error {
	d.chooseTimeShift(found, o)
	objects, errs := make([]api.Object, len(found)), make([]error, len(found))
	unknownFields := make([][]error, len(found))
	o.ParallelFor(len(found), func(i int) { objects[i], unknownFields[i], errs[i] = d.decodeOne(&found[i]) })
	for i, err := range errs {
		if err == nil {
			continue
		}
		if !found[i].chunk.inFolder {
			return d.decodeError(&found[i], err)
		}
		d.SkippedFiles = addSkippedFile(d.SkippedFiles, found[i].chunk.file, found[i].wrapError(err).Error())
	}
	d.objectStore = newObjectStore()
	var unknown []*rawObject
	for i, obj := range objects {
		switch {
		case isSkipped(d.SkippedFiles, found[i].chunk.file):
			d.ObjectCount--
		case obj == nil:
			unknown = append(unknown, &found[i])
		default:
			setNamespace(obj, notes)
			notes.addUnknownFields(obj, unknownFields[i])
			if isPortable(obj) {
				d.unknownFields.addUnknownFields(obj, unknownFields[i])
			}
			notes.addUnmodeledFields(obj, d.release)
			earlier := d.objectStore.find(api.ResourceOf(obj), obj.GetNamespace(), obj.GetName())
			if earlier == nil || supersedes(obj, earlier, notes) {
				d.objectStore.add(obj)
			}
		}
	}
	lacksUID := map[storeKey]bool{}
	for _, obj := range d.objectStore.all {
		lacksUID[storeKeyOf(obj)] = obj.GetUID() == ""
		ensureUID(obj)
		ensureGeneration(obj)
	}
	d.objectStore.linkOwnersByName(lacksUID)
	return d.addCustomResources(unknown, notes)
}

// setNamespace gives an object the namespace that an API server would.
func setNamespace(obj api.Object, notes *caveatSet) {
	switch {
	case !api.ResourceOf(obj).Namespaced:
		obj.SetNamespace("")
	case obj.GetNamespace() == "":
		obj.SetNamespace(corev1.NamespaceDefault)
		// A UID alone does not prove that the object was exported: handwritten objects may have one too.
		if obj.GetUID() != "" && obj.GetResourceVersion() != "" {
			notes.assume("exported objects that name no namespace (%s) are in the namespace default",
				api.ResourceOf(obj).GVK.Kind+" "+obj.GetName())
		}
	}
}

// decodeOne decodes a single object. It returns nil if the Kubernetes release does not serve the object's kind.
// unknownFields has an error for each field that was dropped.
func (d *Dump) decodeOne(o *rawObject) (obj api.Object, unknownFields []error, err error) {
	gvk := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind)
	raw := shiftTimestamps(o.raw, d.timeShift)
	// the object is already in the version that ksim stores
	if resource := api.ResourceByGVK(gvk); resource != nil && d.release.Serves(resource) {
		obj = resource.New()
		unknownFields, err = kjson.UnmarshalStrict(raw, obj, kjson.DisallowUnknownFields)
		return obj, unknownFields, err
	}
	mapping := d.release.KindMappingFor(gvk)
	if mapping == nil {
		return nil, nil, nil
	}
	var shape map[string]any
	if err := kjson.UnmarshalCaseSensitivePreserveInts(raw, &shape); err != nil {
		return nil, nil, err
	}
	mapping.Convert(shape)
	text, err := json.Marshal(shape)
	if err != nil {
		return nil, nil, err
	}
	read, err := mapping.Decode(text)
	if err != nil {
		return nil, nil, err
	}
	return read.Object, read.StrictErrors, nil
}

// encodeForEtcd encodes all objects as etcd keys and values.
func (d *Dump) encodeForEtcd(each func(int, func(int))) error {
	d.restoredState = &spec.RestoredState{Keys: make([]spec.KeyValue, len(d.objectStore.all)), Nodes: map[string]*corev1.NodeStatus{}}
	errs := make([]error, len(d.objectStore.all))
	each(len(d.objectStore.all), func(i int) {
		obj := d.objectStore.all[i]
		obj.SetManagedFields(nil)
		resource := api.ResourceOf(obj)
		value, err := api.Encode(obj)
		d.restoredState.Keys[i], errs[i] = spec.KeyValue{Name: resource.Key(obj.GetNamespace(), obj.GetName()), Value: value}, err
	})
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	if err := d.shareEqualPodFields(); err != nil {
		return err
	}
	for _, node := range d.nodes {
		d.restoredState.Nodes[node.Name] = &node.Status
	}
	d.restoredState.HasDefaultStorageClass = slices.ContainsFunc(d.List(api.StorageClasses), api.IsDefaultClass)
	return d.encodeCustomResources()
}

// shareEqualPodFields lets replicas share the memory of the fields that they have in common, as they do in a simulated cluster. It
// replaces these fields with what a Codec decodes from the pods' etcd values, so the pods must not be modified afterward.
func (d *Dump) shareEqualPodFields() error {
	codec := api.NewCodec()
	for i, obj := range d.objectStore.all {
		pod, isPod := obj.(*corev1.Pod)
		if !isPod {
			continue
		}
		decoded, err := codec.Decode(api.Pods, d.restoredState.Keys[i].Value, int64(i+1))
		if err != nil {
			return err
		}
		shared := decoded.(*corev1.Pod)
		pod.Labels = shared.Labels
		pod.OwnerReferences = shared.OwnerReferences
		pod.Spec = shared.Spec
	}
	return nil
}
