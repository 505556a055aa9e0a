package manifest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models client-side kubectl apply (pkg/cmd/apply/patcher.go, v0.36), and the API server's validation of the result.

// apply returns the write that applies a manifest, and the object as the cluster then stores it. The write is nil if the object is
// refused or stays as it is. live is the existing object, or nil.
func (p *planner) apply(o *decodedObject, live *existingObject, scaling autoscalerChange) (*Write, api.Object) {
	if live != nil && isRecreatedEachTime(o) {
		return nil, live.Object
	}
	var write *Write
	var merged api.Object
	var err error
	if live == nil {
		p.noteSameNameInOtherNamespace(o)
		write, merged, err = p.create(o, scaling)
	} else {
		write, merged, err = p.update(o, live, scaling)
	}
	if err != nil && live != nil && mayDifferFromRealObject(live) {
		// A PVC cannot be deleted and recreated, because the pods that use it block its deletion.
		if o.mapping.Resource == api.PersistentVolumeClaims {
			return nil, live.Object
		}
		write, merged, err = p.replace(o, live, scaling)
	}
	if err != nil {
		p.refuseWithError(o, err)
		return nil, nil
	}
	write.Resource = o.mapping.Resource
	write.Location = o.manifest.Location()
	p.store(o.key, &existingObject{Object: merged, lastApplied: o.content})
	return write, merged
}

// isRecreatedEachTime reports whether an object is a Job or pod that is deleted before its next version is applied: a
// hook, or a Job with a TTL. If such an object already exists, it is not run a second time in the simulation.
func isRecreatedEachTime(o *decodedObject) bool {
	_, expires, _ := unstructured.NestedFieldNoCopy(decodeJSON(o.content), "spec", "ttlSecondsAfterFinished")
	resource := o.mapping.Resource
	return resource == api.Jobs && expires || (resource == api.Jobs || resource == api.Pods) && isHook(o.manifest)
}

// mayDifferFromRealObject reports whether an object is a placeholder that ksim synthesized, or an immutable Secret from a dump, whose
// values are erased. If an update of such an object is refused, the real cluster might still accept it.
func mayDifferFromRealObject(live *existingObject) bool {
	secret, isSecret := live.Object.(*corev1.Secret)
	return live.isMadeUp || isSecret && live.lastApplied == nil && ptr.Deref(secret.Immutable, false)
}

// refuseWithError records why an API server would refuse an object.
func (p *planner) refuseWithError(o *decodedObject, err error) {
	var status *apierrors.StatusError
	if !errors.As(err, &status) || status.ErrStatus.Details == nil || len(status.ErrStatus.Details.Causes) == 0 {
		p.refuse(o.manifest, "", fmt.Sprintf("%s cannot be applied: %v", o.key, err))
		return
	}
	for _, cause := range status.ErrStatus.Details.Causes {
		p.refuse(o.manifest, cause.Field, fmt.Sprintf("%s is invalid: %s: %s", o.key, cause.Field, cause.Message))
	}
}

// noteSameNameInOtherNamespace adds a note if a manifest without a namespace creates a new workload, although another namespace has a
// workload of the same kind and name. The user may have meant to update that one.
func (p *planner) noteSameNameInOtherNamespace(o *decodedObject) {
	if o.manifest.Namespace != "" || o.mapping.Resource != api.Deployments && o.mapping.Resource != api.StatefulSets {
		return
	}
	for _, other := range p.list(o.mapping.Resource) {
		if other.GetName() == o.key.Name {
			p.notes.add("manifests without a namespace are applied to default, so they do not change %s",
				newObjectKey(o.mapping.Resource, other.GetNamespace(), other.GetName()).String())
		}
	}
}

// create plans the creation of an object.
func (p *planner) create(o *decodedObject, scaling autoscalerChange) (*Write, api.Object, error) {
	obj := o.object.DeepCopyObject().(api.Object)
	if replicas := replicasField(obj); replicas != nil {
		*replicas = new(p.autoscaledReplicas(o, ptr.Deref(*replicas, 1), scaling))
	}
	stored := obj.DeepCopyObject().(api.Object)
	api.SetDefaults(stored)
	api.PrepareForCreate(stored)
	if errs := api.Validate(o.mapping.Resource, stored); len(errs) > 0 {
		return nil, nil, api.NewInvalidError(o.mapping.Resource, o.key.Name, errs)
	}
	if service, isService := obj.(*corev1.Service); isService {
		p.clearServiceAddresses(service)
	}
	if len(o.content) <= maxLastAppliedBytes {
		annotations := obj.GetAnnotations()
		if annotations == nil {
			annotations = map[string]string{}
		}
		annotations[corev1.LastAppliedConfigAnnotation] = string(o.content)
		obj.SetAnnotations(annotations)
	}
	return &Write{Action: Create, Object: obj, Patch: o.content, PatchType: patchTypeOf(obj)}, stored, nil
}

// clearServiceAddresses removes the addresses that a new Service asks for. The simulated cluster has a single IPv4 range
// of its own, so it would refuse addresses that the real cluster accepts.
func (p *planner) clearServiceAddresses(service *corev1.Service) {
	spec := &service.Spec
	hasFixedIP := spec.ClusterIP != corev1.ClusterIPNone && (spec.ClusterIP != "" || len(spec.ClusterIPs) > 0)
	needsIPv6 := slices.Contains(spec.IPFamilies, corev1.IPv6Protocol) ||
		ptr.Deref(spec.IPFamilyPolicy, "") == corev1.IPFamilyPolicyRequireDualStack
	if hasFixedIP {
		spec.ClusterIP = ""
		spec.ClusterIPs = nil
	}
	if needsIPv6 {
		spec.IPFamilies = nil
		spec.IPFamilyPolicy = nil
	}
	if hasFixedIP || needsIPv6 {
		p.notes.add("the cluster has the addresses that Services ask for; in the copy they get others: %s", api.KeyOf(service).String())
	}
}

// replace plans to delete an existing object and create it again from its manifest. It is used when an update fails and
// ksim had only guessed the existing object's content (see mayDifferFromRealObject).
func (p *planner) replace(o *decodedObject, live *existingObject, scaling autoscalerChange) (*Write, api.Object, error) {
	if replicas := replicasField(o.object); replicas != nil && *replicas == nil {
		*replicas = *replicasField(live.Object)
	}
	write, stored, err := p.create(o, scaling)
	if err != nil {
		return nil, nil, err
	}
	write.Action = Replace
	if podSpecOf(stored) != nil {
		p.notes.add("workloads of which the files have only the pods are created anew, not updated: %s", o.key.String())
	}
	return write, stored, nil
}

// maxLastAppliedBytes is the size up to which a manifest is kept in the last-applied-configuration annotation, in case the user later
// runs kubectl apply in the simulated shell. A heuristic: larger manifests are CRDs and dashboards, which would only slow down each run.
const maxLastAppliedBytes = 16 << 10

// update plans the patch of an existing object.
func (p *planner) update(o *decodedObject, live *existingObject, scaling autoscalerChange) (*Write, api.Object, error) {
	modified := decodeJSON(o.content)
	if len(o.content) <= maxLastAppliedBytes {
		err := unstructured.SetNestedField(modified, string(o.content), "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
		if err != nil {
			return nil, nil, err
		}
	}
	original, patchType := p.lastAppliedOf(o, live, scaling)
	patch, merged, err := merge(o.mapping, patchType, original, encodeJSON(modified), live.Object)
	if err != nil {
		return nil, nil, err
	}
	if original == nil && slices.Contains(kindsWithGuessedManifest, o.mapping.Resource) {
		p.noteKeptFields(o, live, merged)
	}
	if replicas := replicasField(merged); replicas != nil {
		wanted := p.autoscaledReplicas(o, **replicas, scaling)
		// If the previous manifest was guessed, lastAppliedOf has already added any note about replicas.
		isGuessed := patchType == types.MergePatchType
		if !isGuessed && *replicasField(o.object) == nil && **replicas != ptr.Deref(*replicasField(live.Object), 1) {
			p.notes.add("kubectl apply resets replicas to 1 if the last manifest had the field and this one has not: %s", o.key.String())
		}
		if wanted != **replicas {
			*replicas = &wanted
			fields := decodeJSON(patch)
			_ = unstructured.SetNestedField(fields, int64(wanted), "spec", "replicas") // cannot fail: the spec is a map or is missing
			patch = encodeJSON(fields)
		}
	}
	old := live.DeepCopyObject().(api.Object)
	old.SetResourceVersion("1")
	merged.SetResourceVersion("1")
	if err := api.BeforeUpdate(o.mapping.Resource, merged, old, ""); err != nil {
		return nil, nil, err
	}
	if o.mapping.Resource.Definition != nil { // a dump's custom resource is not stored in etcd if the dump lacks its CRD
		return &Write{Action: Create, Object: o.object, Patch: patch, PatchType: patchType}, merged, nil
	}
	return &Write{Action: Update, Object: merged, Patch: patch, PatchType: patchType}, merged, nil
}

func patchTypeOf(obj api.Object) types.PatchType {
	if _, isUntyped := obj.(*unstructured.Unstructured); isUntyped {
		return types.MergePatchType
	}
	return types.StrategicMergePatchType
}

// merge returns the three-way patch that turns the live object into the modified one, and its result with defaults.
func merge(mapping *api.KindMapping, patchType types.PatchType, original, modified []byte,
	live api.Object) (patch []byte, merged api.Object, err error) {
	fields := decodeJSON(encodeJSON(live))
	fields["apiVersion"], fields["kind"] = mapping.Resource.GVK.ToAPIVersionAndKind()
	current := encodeJSON(fields)
	var result []byte
	if patchType == types.MergePatchType {
		patch, result, err = mergeUntyped(original, modified, current)
	} else {
		patch, result, err = mergeStrategically(original, modified, current, live)
	}
	if err != nil {
		return nil, nil, err
	}
	read, err := mapping.Decode(result)
	if err != nil {
		return nil, nil, err
	}
	api.SetDefaults(read.Object)
	return patch, read.Object, nil
}

func mergeUntyped(original, modified, current []byte) (patch, result []byte, err error) {
	patch, err = jsonmergepatch.CreateThreeWayJSONMergePatch(original, modified, current)
	if err != nil {
		return nil, nil, err
	}
	result, err = jsonpatch.MergePatch(current, patch)
	return patch, result, err
}

func mergeStrategically(original, modified, current []byte, schema api.Object) (patch, result []byte, err error) {
	meta, err := strategicpatch.NewPatchMetaFromStruct(schema)
	if err != nil {
		return nil, nil, err
	}
	patch, err = strategicpatch.CreateThreeWayMergePatch(original, modified, current, meta, true)
	if err != nil {
		return nil, nil, err
	}
	result, err = strategicpatch.StrategicMergePatchUsingLookupPatchMeta(current, patch, meta)
	return patch, result, err
}

// lastAppliedOf returns the previously applied manifest of an object, and the type of patch to use. The patch removes the
// fields that the previous manifest has and the new one lacks. original is nil if the previous manifest is unknown, so
// that nothing is removed. If original is a guess, the patch replaces lists instead of merging them.
func (p *planner) lastAppliedOf(o *decodedObject, live *existingObject, scaling autoscalerChange) (original []byte, patchType types.PatchType) {
	if live.lastApplied != nil {
		return live.lastApplied, patchTypeOf(live.Object)
	}
	annotated := decodeJSON([]byte(live.GetAnnotations()[corev1.LastAppliedConfigAnnotation]))
	// Helm does not update last-applied-configuration, so ignore that annotation on objects that Helm manages.
	if annotated != nil && live.GetAnnotations()[helmReleaseAnnotation] == "" {
		cleanMetadata(annotated, o.key, false)
		return encodeJSON(annotated), patchTypeOf(live.Object)
	}
	tool := deploymentToolOf(live)
	if tool == "" && o.manifest.HelmSource != "" {
		tool = "Helm"
	}
	if !slices.Contains(kindsWithGuessedManifest, o.mapping.Resource) || tool == "" && !live.isMadeUp {
		return nil, patchTypeOf(live.Object)
	}
	// A chart sets replicas until it gets an autoscaler. Helm then removes the field, and the workload drops to one pod.
	replicas := replicasField(o.object)
	mayLoseReplicas := scaling.isNew() && !live.isMadeUp && replicas != nil && *replicas == nil
	if mayLoseReplicas && !p.dump.HPAsWereListed() {
		p.unmodelled.add("the dump may lack autoscalers, so these workloads keep their replicas; if their HorizontalPodAutoscaler is "+
			"new, "+tool+" resets them to its minimum: %s", o.key.String())
	} else if mayLoseReplicas {
		p.notes.add("the dump has no HorizontalPodAutoscaler for these workloads, so the manifests add one, and "+tool+
			" removes replicas and all else that they lack: %s", o.key.String())
		guess := decodeJSON(guessLastApplied(live.Object))
		_ = unstructured.SetNestedField(guess, int64(ptr.Deref(*replicasField(live.Object), 1)), "spec", "replicas") // cannot fail: the spec is a map
		return encodeJSON(guess), types.MergePatchType
	}
	if !live.isMadeUp {
		p.notes.add("the previous manifests of objects that "+tool+" manages are not in the files, so each field of the spec "+
			"that the new ones lack is removed, except for replicas: %s", o.key.String())
	}
	return guessLastApplied(live.Object), types.MergePatchType
}

const helmReleaseAnnotation = "meta.helm.sh/release-name"

// deploymentToolOf returns the tool that manages an object and removes the fields that a new manifest lacks, or "".
func deploymentToolOf(obj api.Object) string {
	switch labels, annotations := obj.GetLabels(), obj.GetAnnotations(); {
	case annotations[helmReleaseAnnotation] != "" || labels["app.kubernetes.io/managed-by"] == "Helm" || labels["heritage"] == "Helm":
		return "Helm"
	case labels["kustomize.toolkit.fluxcd.io/name"] != "":
		return "Flux"
	case annotations["argocd.argoproj.io/tracking-id"] != "" || labels["argocd.argoproj.io/instance"] != "":
		return "Argo CD"
	}
	return ""
}

// kindsWithGuessedManifest lists the kinds whose previous manifest may be guessed from the live object. They matter for
// availability, and their spec has no field that the API server allocates.
var kindsWithGuessedManifest = []*api.Resource{api.Deployments, api.StatefulSets, api.DaemonSets, api.CronJobs,
	api.PodDisruptionBudgets, api.HorizontalPodAutoscalers}

// guessLastApplied guesses the manifest from which a live object was created. The guess has the object's ksim.dev/
// annotations and its spec, without the fields that autoscalers and kubectl rollout restart set.
func guessLastApplied(live api.Object) []byte {
	spec, _ := decodeJSON(encodeJSON(live))["spec"].(map[string]any)
	delete(spec, "replicas")
	unstructured.RemoveNestedField(spec, "template", "metadata", "annotations", "kubectl.kubernetes.io/restartedAt")
	if annotations, _, _ := unstructured.NestedMap(spec, "template", "metadata", "annotations"); len(annotations) == 0 {
		unstructured.RemoveNestedField(spec, "template", "metadata", "annotations")
	}
	guess := map[string]any{"spec": spec}
	forKsim := maps.Clone(live.GetAnnotations())
	maps.DeleteFunc(forKsim, func(key, _ string) bool { return !strings.HasPrefix(key, "ksim.dev/") })
	if len(forKsim) > 0 {
		guess["metadata"] = map[string]any{"annotations": forKsim}
	}
	return encodeJSON(guess)
}

// noteKeptFields adds a note about live fields that the manifest omits, but that are kept because the previous manifest is unknown.
func (p *planner) noteKeptFields(o *decodedObject, live *existingObject, merged api.Object) {
	_, exact, err := merge(o.mapping, types.MergePatchType, guessLastApplied(live.Object), o.content, live.Object)
	if err != nil {
		return
	}
	kept := differingFields(decodeJSON(encodeJSON(merged))["spec"], decodeJSON(encodeJSON(exact))["spec"])
	if len(kept) > 0 {
		p.notes.add("without the annotation last-applied-configuration, kubectl apply removes nothing, so what the "+
			"manifests lack stays: %s", fmt.Sprintf("%s (%s)", o.key, strings.Join(kept, ", ")))
	}
}

// differingFields returns the sorted names of the fields in which two specs differ. It descends into pod templates.
func differingFields(a, b any) []string {
	before, _ := a.(map[string]any)
	after, _ := b.(map[string]any)
	var names []string
	for name, value := range before { // any order: the names are sorted
		switch {
		case name == "template" || name == "jobTemplate" || name == "spec":
			names = append(names, differingFields(value, after[name])...)
		case !equality.Semantic.DeepEqual(value, after[name]):
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
