package dump

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/api/defaults"
	"ksim/sim/controlplane/controllers"
)

// ensureOwners handles objects whose owner is missing from the files, which the garbage collector would delete. Missing
// workloads are reconstructed from their pods; other dangling owner references are removed.
func (d *Dump) ensureOwners(notes *caveatSet) {
	present := map[types.UID]bool{}
	for _, obj := range d.objectStore.all {
		present[obj.GetUID()] = true
	}
	for _, obj := range d.objectStore.all {
		var kept []metav1.OwnerReference
		for _, ref := range obj.GetOwnerReferences() {
			pod, isPod := obj.(*corev1.Pod)
			if isPod && !present[ref.UID] {
				if isTerminated(pod) {
					// A terminated pod is not replaced, so its owner is not synthesized. Record an owner that has no scale subresource in an
					// annotation, because that affects PDBs that select the pod.
					if ref.Kind == "Job" || ref.Kind == "DaemonSet" {
						metav1.SetMetaDataAnnotation(&pod.ObjectMeta, controllers.UnscalableControllerAnnotation, ref.Kind+"/"+ref.Name)
					}
					continue
				}
				owner := d.synthesizeOwner(pod, ref)
				if owner == nil {
					d.markOperatorOwned(pod, ref, notes)
					continue
				}
				d.addSynthesized(owner)
				d.rewriteRevisionHashes(owner)
				noteSynthesizedOwner(owner, notes)
				if slices.ContainsFunc(d.podsByOwner[ref.UID], func(other *corev1.Pod) bool { return revisionHashOf(other) != revisionHashOf(pod) }) {
					notes.add("workloads that are in a rollout (%s) are missing from the files, so the copy may roll out the wrong template",
						api.KeyOf(owner).String())
				}
				present[ref.UID] = true
			}
			if present[ref.UID] {
				kept = append(kept, ref)
			}
		}
		obj.SetOwnerReferences(kept)
	}
}

// noteSynthesizedOwner records the assumptions behind a reconstructed controller. A ReplicaSet that is derived from its Deployment has none.
func noteSynthesizedOwner(owner api.Object, notes *caveatSet) {
	name := api.KeyOf(owner).String()
	if len(owner.GetOwnerReferences()) == 0 {
		notes.assume("controllers that are not in the files (%s) are reconstructed from their pods", name)
	}
	if set, isStatefulSet := owner.(*appsv1.StatefulSet); isStatefulSet && set.Spec.Ordinals != nil {
		notes.assume("StatefulSets without the pods 0 and 1 (%s) start at a later ordinal, and lack no earlier pods", name)
	}
}

// operatorAnnotation marks a pod that an operator would replace. Its value names the custom resource that owned the
// pod.
const operatorAnnotation = "dump.ksim.dev/operated-by"

// OwningCustomResource returns the custom resource that owns a pod, such as catalogsource/NAMESPACE/NAME, or "" if there is none.
func OwningCustomResource(pod *corev1.Pod) string { return pod.Annotations[operatorAnnotation] }

// markOperatorOwned annotates a pod that belongs to a custom resource, and records a caveat that it will not be
// replaced.
func (d *Dump) markOperatorOwned(pod *corev1.Pod, ref metav1.OwnerReference, notes *caveatSet) {
	name := strings.ToLower(ref.Kind) + "/" + pod.Namespace + "/" + ref.Name
	notes.add("pods of custom resources (%s) are not replaced when they are lost, as no operator runs in the copy",
		name)
	if pod.Annotations == nil {
		pod.Annotations = map[string]string{}
	}
	pod.Annotations[operatorAnnotation] = name
}

// synthesizeOwner reconstructs the workload that owns a pod. It returns nil if the owner is not a built-in workload
// kind or no selector can be derived.
func (d *Dump) synthesizeOwner(pod *corev1.Pod, ref metav1.OwnerReference) api.Object {
	common := d.commonLabels(pod, ref.UID)
	if len(common) == 0 {
		return nil // without common labels, no selector could identify the workload's pods
	}
	meta := metav1.ObjectMeta{Name: ref.Name, Namespace: pod.Namespace, UID: ref.UID,
		CreationTimestamp: pod.CreationTimestamp, Labels: common}
	selector := &metav1.LabelSelector{MatchLabels: common}
	template := podTemplateOf(pod, common)
	replicas := int32(len(d.podsByOwner[ref.UID]))
	var owner api.Object
	switch ref.Kind {
	case "ReplicaSet":
		owner = d.alignReplicaSetWithDeployment(pod, &appsv1.ReplicaSet{ObjectMeta: meta,
			Spec: appsv1.ReplicaSetSpec{Replicas: &replicas, Selector: selector, Template: template}})
	case "ReplicationController":
		owner = &corev1.ReplicationController{ObjectMeta: meta,
			Spec: corev1.ReplicationControllerSpec{Replicas: &replicas, Selector: common, Template: &template}}
	case "StatefulSet":
		owner = d.inferStatefulSetSpec(pod, &appsv1.StatefulSet{ObjectMeta: meta,
			Spec: appsv1.StatefulSetSpec{Replicas: &replicas, Selector: selector, Template: template}})
	case "DaemonSet":
		owner = d.pinToCurrentNodes(&appsv1.DaemonSet{ObjectMeta: meta,
			Spec: appsv1.DaemonSetSpec{Selector: selector, Template: template}})
	case "Job":
		manual := true
		owner = &batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{Parallelism: &replicas, Completions: &replicas,
			ManualSelector: &manual, Selector: selector, Template: template}}
	default:
		return nil
	}
	defaults.Set(owner)
	return owner
}

// alignReplicaSetWithDeployment makes a synthesized ReplicaSet match the template and selector of its Deployment, if the files
// contain that Deployment.
func (d *Dump) alignReplicaSetWithDeployment(pod *corev1.Pod, set *appsv1.ReplicaSet) *appsv1.ReplicaSet {
	hash := pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
	owner, ok := d.objectStore.find(api.Deployments, pod.Namespace, strings.TrimSuffix(set.Name, "-"+hash)).(*appsv1.Deployment)
	if !ok || hash == "" {
		return set
	}
	const revision = "deployment.kubernetes.io/revision"
	set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, api.Deployments.GVK)}
	set.Annotations = map[string]string{revision: owner.Annotations[revision]}
	set.Spec.Template = *owner.Spec.Template.DeepCopy()
	set.Spec.Selector = owner.Spec.Selector.DeepCopy()
	set.Labels = map[string]string{}
	for _, labels := range []map[string]string{set.Spec.Template.Labels, {appsv1.DefaultDeploymentUniqueLabelKey: hash}} {
		for key, value := range labels { // any order: the labels are copied into a map
			set.Labels[key] = value
		}
	}
	set.Spec.Template.Labels = set.Labels
	if set.Spec.Selector.MatchLabels == nil {
		set.Spec.Selector.MatchLabels = map[string]string{}
	}
	set.Spec.Selector.MatchLabels[appsv1.DefaultDeploymentUniqueLabelKey] = hash
	return set
}

// inferStatefulSetSpec gives a synthesized StatefulSet the range of ordinals that its pods have, and claim templates
// for its pods' volumes.
func (d *Dump) inferStatefulSetSpec(pod *corev1.Pod, set *appsv1.StatefulSet) *appsv1.StatefulSet {
	var ordinals []int32
	for _, other := range d.podsByOwner[set.UID] {
		if ordinal, err := strconv.Atoi(strings.TrimPrefix(other.Name, set.Name+"-")); err == nil {
			ordinals = append(ordinals, int32(ordinal))
		}
	}
	if len(ordinals) > 0 {
		var start int32
		// A heuristic: pod 0 may be missing by chance, but a set that also lacks pod 1 most likely starts at a later ordinal.
		hasPod := func(suffix string) bool { return d.objectStore.find(api.Pods, set.Namespace, set.Name+suffix) != nil }
		if d.release.StatefulSetStartOrdinal && !hasPod("-0") && !hasPod("-1") {
			start = slices.Min(ordinals)
			set.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: start}
		}
		*set.Spec.Replicas = max(*set.Spec.Replicas, slices.Max(ordinals)-start+1)
	}
	spec := &set.Spec.Template.Spec
	set.Spec.ServiceName = spec.Subdomain
	spec.Hostname = ""
	spec.Subdomain = ""
	spec.Volumes = slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool {
		if v.PersistentVolumeClaim == nil || v.PersistentVolumeClaim.ClaimName != v.Name+"-"+pod.Name {
			return false
		}
		claim := corev1.PersistentVolumeClaim{Name: v.Name}
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
		ensureStorageRequest(&claim.Spec)
		set.Spec.VolumeClaimTemplates = append(set.Spec.VolumeClaimTemplates, claim)
		return true
	})
	return set
}

// pinToCurrentNodes restricts a synthesized DaemonSet to the nodes that already run one of its pods.
func (d *Dump) pinToCurrentNodes(set *appsv1.DaemonSet) *appsv1.DaemonSet {
	var terms []corev1.NodeSelectorTerm
	for _, pod := range d.podsByOwner[set.UID] {
		terms = append(terms, nodeNameTerm(pod.Spec.NodeName))
	}
	set.Spec.Template.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: terms}}}
	return set
}

func nodeNameTerm(name string) corev1.NodeSelectorTerm {
	return corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{
		{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn, Values: []string{name}}}}
}

// controllerAddedLabels lists the labels that controllers add to pods and that are not part of the pod template.
var controllerAddedLabels = []string{appsv1.ControllerRevisionHashLabelKey, templateGenerationLabel,
	appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel}

// commonLabels returns the labels shared by all pods of an owner, excluding topology labels and labels added by
// controllers.
func (d *Dump) commonLabels(pod *corev1.Pod, owner types.UID) map[string]string {
	labels := map[string]string{}
	for key, value := range pod.Labels { // any order: the labels are copied into a map
		differs := slices.ContainsFunc(d.podsByOwner[owner], func(other *corev1.Pod) bool { return other.Labels[key] != value })
		if !differs && !strings.HasPrefix(key, "topology.kubernetes.io/") && !slices.Contains(controllerAddedLabels, key) {
			labels[key] = value
		}
	}
	return labels
}

// podTemplateOf reconstructs the template from which a pod was created. It removes the node name, the ephemeral containers from kubectl
// debug, and what the API server adds: priority fields, readiness gates and selector requirements.
func podTemplateOf(pod *corev1.Pod, labels map[string]string) corev1.PodTemplateSpec {
	spec := pod.Spec.DeepCopy()
	spec.NodeName = ""
	spec.EphemeralContainers = nil
	spec.ReadinessGates = nil
	spec.Priority = nil
	spec.PreemptionPolicy = nil
	api.RemoveMergedLabelKeys(spec)
	return corev1.PodTemplateSpec{Labels: labels, Spec: *spec}
}
