package manifest

import (
	"cmp"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/api/fields"
)

// Plan says how manifests are applied to a cluster. It is immutable.
type Plan struct {
	// Stages are applied in order, each after the rollouts of the one before have ended.
	Stages []Stage
	// Results has an entry for each object of the manifests. If an object occurs several times, its entry describes the last occurrence.
	Results []Result
	// Assumed lists the assumptions that ksim made where the manifests lack information, one sentence each.
	Assumed []string
	// NotModelled lists the kinds and fields of the manifests that have no effect in the simulation.
	NotModelled []string
	// Warnings repeats the entries of Assumed and NotModelled that concern the kind or a field of one object, at that object's position.
	Warnings []source.Problem
	// Refusals lists the objects that an API server would refuse. A plan that has any must not be applied.
	Refusals []Refusal
}

// Stage is a list of requests to an API server, in the order in which they are sent.
type Stage []Write

// Action says which API requests carry out a Write.
type Action int

// The actions of a Write.
const (
	Create         Action = iota // creates Object, or sends Patch if it already exists
	CreateIfAbsent               // creates Object, a missing prerequisite that ksim synthesized, unless it already exists
	Update                       // sends Patch
	Replace                      // deletes a placeholder that ksim synthesized, and creates Object instead
)

// Write is the request that applies one object.
type Write struct {
	Action    Action
	Resource  *api.Resource
	Object    api.Object // shared by all runs, so it must be copied
	Patch     []byte
	PatchType types.PatchType
	Location  string // file and line of the manifest
}

// Result is the outcome of applying one manifest object.
type Result struct {
	Manifest         *Object
	Key              api.Key
	InProposedChange bool
	// Merged is the object as the cluster stores it, or nil if it is of a built-in kind and is not applied.
	Merged api.Object
	// Previous is the object as it was before the user's proposed change. It is nil if the object is new or InProposedChange is false.
	Previous api.Object
	// WhyNotSimulated is set for a custom resource for which an operator would create pods. It says why the simulation has no such pods.
	WhyNotSimulated string
}

// Refusal describes why an API server would reject a manifest.
type Refusal struct {
	Manifest *Object
	Field    string // the path of the wrong field, if it is known
	Message  string
	// Undecodable is true if the kind is not served, or a field is unknown or has the wrong type.
	Undecodable bool
}

// objectKey identifies an object in a cluster.
type objectKey struct {
	schema.GroupKind
	api.Key
}

func newObjectKey(resource *api.Resource, namespace, name string) objectKey {
	if !resource.Namespaced {
		namespace = ""
	}
	return objectKey{resource.GVK.GroupKind(), api.Key{Namespace: namespace, Name: name}}
}

// keyOfManifest returns the key of an object that is not yet known to be namespaced or cluster-scoped. namespace is the default.
func keyOfManifest(o *Object, namespace string) objectKey {
	return objectKey{o.gvk().GroupKind(), api.Key{Namespace: cmp.Or(o.Namespace, namespace), Name: o.Name}}
}

// String returns a name such as "Secret shop/db".
func (k objectKey) String() string { return k.Kind + " " + k.Key.String() }

// existingObject is an object that the cluster has when a manifest is applied.
type existingObject struct {
	api.Object
	lastApplied []byte // the manifest that was applied last, if it is among the inputs
	isMadeUp    bool
	// hasMadeUpKeys is true for a ConfigMap or Secret that was empty, and to which ksim has added the keys that pods refer to.
	hasMadeUpKeys bool
}

// decodedObject is an object of the manifests whose kind the cluster serves.
type decodedObject struct {
	manifest *Object
	mapping  *api.KindMapping
	key      objectKey
	content  []byte     // the manifest in the version that ksim stores, without the fields that only a server sets
	object   api.Object // the decoded form of content, without defaults
}

// planner builds a Plan.
type planner struct {
	Plan
	release          *api.Release
	dump             *dump.Dump // nil for a new cluster
	namespace        string     // the namespace for manifests that name none
	writtenObjects   map[objectKey]*existingObject
	writeOrder       []objectKey
	resultIndex      map[objectKey]int
	inProposedChange map[*Object]bool
	customKinds      []*api.Resource
	notes            noteSet
	unmodelled       noteSet
}

// NewPlan plans how the inputs' manifests are applied to a dump, or to a new cluster if d is nil.
func NewPlan(inputs []*Input, release *api.Release, d *dump.Dump) *Plan {
	p := &planner{release: release, dump: d, writtenObjects: map[objectKey]*existingObject{}, resultIndex: map[objectKey]int{},
		inProposedChange: map[*Object]bool{}}
	for _, in := range inputs {
		p.Assumed = append(p.Assumed, in.Notes...)
		for _, name := range in.UnreadFiles {
			p.unmodelled.add("files with Kubernetes objects are not read (%s): in a folder or archive, only objects and Lists in "+
				".yaml, .yml and .json files count", name)
		}
		for _, o := range in.Manifests {
			p.inProposedChange[o] = in.IsChange
		}
	}
	p.namespace = p.chooseNamespace(inputs)
	p.noteOverriddenState(inputs)
	stages := groupIntoStages(inputs, p.namespace)
	if len(stages) > 0 {
		for _, definition := range p.list(api.CustomResourceDefinitions) {
			p.defineCustomKind(definition)
		}
		p.addInstalledStorageClass()
	}
	for _, manifests := range stages {
		p.planStage(manifests)
	}
	p.noteLeftoverHelmObjects()
	p.noteMissingScaleTargets()
	p.noteNamespaceSchedulingRules()
	p.Assumed = append(p.Assumed, p.notes.sentences()...)
	p.NotModelled = p.unmodelled.sentences()
	return &p.Plan
}

// groupIntoStages groups the manifests of consecutive inputs into stages. An input that redefines an object of the current stage
// starts a new one. File order therefore does not matter within a stage, and a second version of a workload causes a rolling update.
// namespace is the default for manifests that have none.
func groupIntoStages(inputs []*Input, namespace string) [][]*Object {
	var stages [][]*Object
	var inStage map[objectKey]bool
	for _, in := range inputs {
		if len(in.Manifests) == 0 {
			continue
		}
		if stages == nil || slices.ContainsFunc(in.Manifests, func(o *Object) bool { return inStage[keyOfManifest(o, namespace)] }) {
			stages = append(stages, nil)
			inStage = map[objectKey]bool{}
		}
		for _, o := range in.Manifests {
			inStage[keyOfManifest(o, namespace)] = true
		}
		stages[len(stages)-1] = append(stages[len(stages)-1], in.Manifests...)
	}
	return stages
}

// installOrder is Helm's order of kinds (InstallOrder in pkg/releaseutil/kind_sorter.go, v3), with RuntimeClasses and
// CustomResourceDefinitions moved to the front. All other kinds follow.
var installOrder = []string{"PriorityClass", "RuntimeClass", "Namespace", "CustomResourceDefinition", "NetworkPolicy",
	"ResourceQuota", "LimitRange", "PodSecurityPolicy", "PodDisruptionBudget", "ServiceAccount", "Secret", "ConfigMap",
	"StorageClass", "PersistentVolume", "PersistentVolumeClaim", "ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding",
	"Service", "DaemonSet", "Pod", "ReplicationController", "ReplicaSet", "Deployment", "HorizontalPodAutoscaler",
	"StatefulSet", "Job", "CronJob"}

func installRank(kind string) int {
	if i := slices.Index(installOrder, kind); i >= 0 {
		return i
	}
	return len(installOrder)
}

// planStage adds the stage that applies the manifests.
func (p *planner) planStage(manifests []*Object) {
	manifests = slices.Clone(manifests)
	slices.SortStableFunc(manifests, func(a, b *Object) int { return installRank(a.Kind) - installRank(b.Kind) })
	var objects []*decodedObject
	for _, o := range manifests {
		if decoded := p.decode(o); decoded != nil {
			p.defineCustomKind(decoded.object)
			dropLargeSchemas(decoded)
			objects = append(objects, decoded)
		}
	}
	p.noteDuplicates(objects)
	autoscalers := p.autoscalerChangesByTarget(objects)
	p.noteUnexaminedMinReplicas(objects, autoscalers)
	var stage Stage
	var applied []api.Object
	for _, o := range objects {
		live := p.findKey(o.key)
		write, merged := p.apply(o, live, autoscalers[o.key])
		p.addResult(o.key, o.manifest, live, merged)
		if write != nil {
			stage = append(stage, *write)
			applied = append(applied, merged)
		}
	}
	stage = append(stage, p.makeUpPrerequisites(applied)...)
	slices.SortStableFunc(stage, func(a, b Write) int { return installRank(a.Resource.GVK.Kind) - installRank(b.Resource.GVK.Kind) })
	p.Stages = append(p.Stages, stage)
}

// addResult records the outcome of applying a manifest. live is the existing object, or nil.
func (p *planner) addResult(key objectKey, o *Object, live *existingObject, merged api.Object) {
	result := Result{Manifest: o, Key: key.Key, InProposedChange: p.inProposedChange[o], Merged: merged}
	if live != nil && result.InProposedChange {
		result.Previous = live.Object
	}
	if merged != nil && !IsBuiltIn(o.gvk()) && describesPods(o) && !p.runsInDump(key, merged) {
		result.WhyNotSimulated = "an operator would create its pods, and no operator runs in the copy"
	}
	i, found := p.resultIndex[key]
	if !found {
		p.resultIndex[key] = len(p.Results)
		p.Results = append(p.Results, result)
		return
	}
	if p.Results[i].InProposedChange {
		result.Previous = p.Results[i].Previous
	}
	p.Results[i] = result
}

// runsInDump reports whether the dump has this custom resource with the same spec. If so, its pods are in the dump too.
func (p *planner) runsInDump(key objectKey, merged api.Object) bool {
	inDump := p.customResourceOfDump(key)
	u, isUnstructured := merged.(*unstructured.Unstructured)
	return inDump != nil && isUnstructured && equality.Semantic.DeepEqual(inDump.Object["spec"], u.Object["spec"])
}

// recordUndefinedCustomResource handles a custom resource whose definition is unknown. The resource is merged with its previous version and
// listed in the Results, but is not sent to the API server.
func (p *planner) recordUndefinedCustomResource(key objectKey, o *Object) {
	p.notes.add("custom resources whose definitions are not in the files are neither checked nor applied: %s", o.Kind)
	content := o.Content()
	cleanMetadata(content, key, false)
	modified := encodeJSON(content)
	live := p.findKey(key)
	if live != nil {
		_, merged, err := mergeUntyped(live.lastApplied, modified, encodeJSON(live.Object))
		if err != nil {
			p.refuse(o, "", fmt.Sprintf("%s cannot be applied: %v", key, err))
			return
		}
		content = decodeJSON(merged)
	}
	merged := &unstructured.Unstructured{Object: content}
	p.store(key, &existingObject{Object: merged, lastApplied: modified})
	p.addResult(key, o, live, merged)
}

// refuse records why a manifest is rejected.
func (p *planner) refuse(o *Object, field, message string) {
	p.Refusals = append(p.Refusals, Refusal{Manifest: o, Field: field, Message: message})
}

// decode decodes a manifest. It returns nil if the object is refused or is not applied.
func (p *planner) decode(o *Object) *decodedObject {
	mapping := cmp.Or(p.release.KindMappingFor(o.gvk()), p.release.CustomKindMappingFor(p.customKinds, o.gvk()))
	key := keyOfManifest(o, p.namespace)
	if mapping != nil {
		key = newObjectKey(mapping.Resource, key.Namespace, o.Name)
	}
	switch {
	case isSkippedHook(o):
		p.notes.add("Helm's tests and its hooks for deletion and rollback are not applied: %s", key.String())
		p.addResult(key, o, nil, nil)
		return nil
	case mapping == nil && !IsBuiltIn(o.gvk()):
		p.recordUndefinedCustomResource(key, o)
		return nil
	case mapping == nil:
		message := fmt.Sprintf("no kind %q in version %q in %s", o.Kind, o.APIVersion, p.release.MinorVersion())
		p.Refusals = append(p.Refusals, Refusal{Manifest: o, Message: message, Undecodable: true})
		return nil
	}
	content := o.Content()
	mapping.Convert(content)
	key.Name = cleanMetadata(content, key, isHook(o))
	if spec, ok := content["spec"].(map[string]any); ok && mapping.Resource == api.Jobs && isDeletedOnSuccess(o) {
		if !fields.IsEnabled[batchv1.JobSpec]("ttlSecondsAfterFinished", p.release.Minor) {
			p.notes.add("hooks that are deleted once they have succeeded are not applied: %s", key.String())
			p.addResult(key, o, nil, nil)
			return nil
		}
		spec["ttlSecondsAfterFinished"] = 0 // The TTL controller deletes the Job, as Helm or Argo CD would.
	}
	text := encodeJSON(content)
	read, err := mapping.Decode(text)
	if err == nil {
		err = firstUnknownField(read)
	}
	if err != nil {
		p.Refusals = append(p.Refusals, Refusal{Manifest: o, Message: err.Error(), Undecodable: true})
		return nil
	}
	if key.Name == "" {
		p.refuse(o, "metadata", "metadata.name is missing; kubectl apply needs it, also with generateName")
		return nil
	}
	if why := whyNotInstalled(mapping.Resource); why != "" {
		p.unmodelled.add(why, o.Name)
		p.addResult(key, o, nil, nil)
		return nil
	}
	if mapping.Resource == api.Pods && o.annotation(helmHookAnnotation) != "" {
		p.notes.add("pods that are Helm hooks are not applied, because Helm waits until they have ended: %s", key.Key.String())
		p.addResult(key, o, nil, nil)
		return nil
	}
	p.noteUnmodelled(o, key, mapping.Resource, read)
	p.noteOperatorPDB(read.Object)
	return &decodedObject{manifest: o, mapping: mapping, key: key, content: text, object: read.Object}
}

// cleanMetadata sets a manifest's namespace, removes what only a server sets, and returns the object's name. A hook
// may have only a generateName, since it is created and not applied.
func cleanMetadata(content map[string]any, key objectKey, isHook bool) (name string) {
	delete(content, "status")
	metadata, isMap := content["metadata"].(map[string]any)
	if !isMap {
		return key.Name
	}
	for _, field := range []string{"namespace", "uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "selfLink"} {
		delete(metadata, field)
	}
	unstructured.RemoveNestedField(metadata, "annotations", corev1.LastAppliedConfigAnnotation)
	// A null value would delete the live object's annotations. kubectl avoids this by always adding its own annotation.
	if metadata["annotations"] == nil {
		delete(metadata, "annotations")
	}
	if key.Namespace != "" {
		metadata["namespace"] = key.Namespace
	}
	if prefix, _ := metadata["generateName"].(string); isHook && key.Name == "" && prefix != "" {
		metadata["name"] = prefix + "hook"
		return prefix + "hook"
	}
	return key.Name
}

// whyNotInstalled returns the note for a kind that would route the API server's requests to a program that ksim does not
// run, or "" for any other kind.
func whyNotInstalled(resource *api.Resource) string {
	switch resource {
	case api.MutatingWebhookConfigurations, api.ValidatingWebhookConfigurations:
		return "the webhooks of the manifests are not installed; a real one whose pods are lost may block replacements: %s"
	case api.APIServices:
		return "the APIServices of the manifests are not installed: %s"
	}
	return ""
}

// defineCustomKind makes a kind known if obj is a CustomResourceDefinition.
func (p *planner) defineCustomKind(obj api.Object) {
	u, isUnstructured := obj.(*unstructured.Unstructured)
	if !isUnstructured || !crd.IsDefinition(u) {
		return
	}
	if definition, _, err := crd.Parse(u); err == nil && definition.PreferredVersion() != nil {
		// The newest definition comes first, so that it is found first.
		p.customKinds = slices.Insert(p.customKinds, 0, api.CustomResource(definition, definition.PreferredVersion()))
	}
}

// dropLargeSchemas replaces the schemas of a large CustomResourceDefinition with one that accepts any fields. Otherwise every run would
// spend most of its time on the schemas. The manifests' custom resources are still checked against the full schemas once, during planning.
func dropLargeSchemas(o *decodedObject) {
	if o.mapping.Resource != api.CustomResourceDefinitions || len(o.content) <= maxLastAppliedBytes {
		return
	}
	content := o.object.(*unstructured.Unstructured).Object
	field, _, _ := unstructured.NestedFieldNoCopy(content, "spec", "versions")
	versions, _ := field.([]any)
	for _, version := range versions {
		if fields, isMap := version.(map[string]any); isMap {
			fields["schema"] = map[string]any{"openAPIV3Schema": map[string]any{"type": "object", "x-kubernetes-preserve-unknown-fields": true}}
			delete(fields, "selectableFields")
		}
	}
	o.content = encodeJSON(content)
}

// find returns an object that the cluster has at this point of the plan, or nil.
func (p *planner) find(resource *api.Resource, namespace, name string) *existingObject {
	key := newObjectKey(resource, namespace, name)
	if found := p.writtenObjects[key]; found != nil || p.dump == nil {
		return found
	}
	if obj, isMadeUp := p.dump.Find(resource, key.Namespace, name); obj != nil {
		return &existingObject{Object: obj, isMadeUp: isMadeUp}
	}
	return nil
}

// findKey returns the built-in or custom object that the cluster has under key at this point of the plan, or nil.
func (p *planner) findKey(key objectKey) *existingObject {
	if resource := api.ResourceByKind(key.Kind); resource != nil && resource.GVK.Group == key.Group {
		return p.find(resource, key.Namespace, key.Name)
	}
	if found := p.writtenObjects[key]; found != nil {
		return found
	}
	if inDump := p.customResourceOfDump(key); inDump != nil {
		return &existingObject{Object: inDump}
	}
	return nil
}

func (p *planner) customResourceOfDump(key objectKey) *unstructured.Unstructured {
	if p.dump == nil {
		return nil
	}
	for _, u := range p.dump.CustomResources() {
		if u.GetName() == key.Name && u.GetNamespace() == key.Namespace && u.GroupVersionKind().GroupKind() == key.GroupKind {
			return u
		}
	}
	return nil
}

// list returns the objects of a built-in resource that the cluster has at this point of the plan.
func (p *planner) list(resource *api.Resource) []api.Object {
	var all []api.Object
	if p.dump != nil {
		all = slices.DeleteFunc(p.dump.List(resource), func(obj api.Object) bool {
			return p.writtenObjects[newObjectKey(resource, obj.GetNamespace(), obj.GetName())] != nil
		})
	}
	for _, key := range p.writeOrder {
		if key.GroupKind == resource.GVK.GroupKind() {
			all = append(all, p.writtenObjects[key].Object)
		}
	}
	return all
}

// store records an object as the cluster has it after a write.
func (p *planner) store(key objectKey, obj *existingObject) {
	if p.writtenObjects[key] == nil {
		p.writeOrder = append(p.writeOrder, key)
	}
	p.writtenObjects[key] = obj
}
