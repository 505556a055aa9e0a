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
)

// completeOwners cares for objects whose owner is not in the files: the garbage collector would delete them. Owners of
// pods are made up as the pods show them.
func (d *Dump) completeOwners(notes *notes) {
	there := map[types.UID]bool{}
	for _, obj := range d.stored.all {
		there[obj.GetUID()] = true
	}
	for _, obj := range d.stored.all {
		var kept []metav1.OwnerReference
		for _, ref := range obj.GetOwnerReferences() {
			pod, isPod := obj.(*corev1.Pod)
			if isPod && !there[ref.UID] {
				if ended(pod) {
					continue // it is not replaced
				}
				owner := d.ownerOf(pod, ref)
				if owner == nil {
					d.orphan(pod, ref, notes)
					continue
				}
				d.make(owner)
				d.keepRevision(owner)
				there[ref.UID] = true
			}
			if there[ref.UID] {
				kept = append(kept, ref)
			}
		}
		obj.SetOwnerReferences(kept)
	}
}

// operated is the annotation of a pod that an operator would replace: its owner.
const operated = "dump.ksim.dev/operated-by"

// OperatorOf returns the custom resource that a pod belongs to, as catalogsource/NAMESPACE/NAME; "": there is none.
func OperatorOf(pod *corev1.Pod) string { return pod.Annotations[operated] }

// orphan notes that a pod belongs to a custom resource.
func (d *Dump) orphan(pod *corev1.Pod, ref metav1.OwnerReference, notes *notes) {
	name := strings.ToLower(ref.Kind) + "/" + pod.Namespace + "/" + ref.Name
	notes.add("pods of custom resources (%s) are not replaced when they are lost, as no operator runs in the copy",
		name)
	if pod.Annotations == nil {
		pod.Annotations = map[string]string{}
	}
	pod.Annotations[operated] = name
}

// ownerOf makes the workload that a pod belongs to; nil: it is none of Kubernetes.
func (d *Dump) ownerOf(pod *corev1.Pod, ref metav1.OwnerReference) api.Object {
	common := d.common(pod, ref.UID)
	if len(common) == 0 {
		return nil // nothing would tell its pods from others
	}
	meta := metav1.ObjectMeta{Name: ref.Name, Namespace: pod.Namespace, UID: ref.UID,
		CreationTimestamp: pod.CreationTimestamp, Labels: common}
	selector, template := &metav1.LabelSelector{MatchLabels: common}, templateOf(pod, common)
	replicas := int32(len(d.owned[ref.UID]))
	var owner api.Object
	switch ref.Kind {
	case "ReplicaSet":
		owner = d.ofDeployment(pod, &appsv1.ReplicaSet{ObjectMeta: meta,
			Spec: appsv1.ReplicaSetSpec{Replicas: &replicas, Selector: selector, Template: template}})
	case "ReplicationController":
		owner = &corev1.ReplicationController{ObjectMeta: meta,
			Spec: corev1.ReplicationControllerSpec{Replicas: &replicas, Selector: common, Template: &template}}
	case "StatefulSet":
		owner = d.statefulSetOf(pod, &appsv1.StatefulSet{ObjectMeta: meta,
			Spec: appsv1.StatefulSetSpec{Replicas: &replicas, Selector: selector, Template: template}})
	case "DaemonSet":
		owner = d.onItsNodes(&appsv1.DaemonSet{ObjectMeta: meta,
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

// ofDeployment has a ReplicaSet be as the Deployment of its name wants it, if there is one.
func (d *Dump) ofDeployment(pod *corev1.Pod, set *appsv1.ReplicaSet) *appsv1.ReplicaSet {
	hash := pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
	owner, ok := d.stored.find(api.Deployments, pod.Namespace, strings.TrimSuffix(set.Name, "-"+hash)).(*appsv1.Deployment)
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
		for key, value := range labels { // any order: into a map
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

// statefulSetOf gives a StatefulSet as many replicas as its last pod needs, and templates for the claims of its pods.
func (d *Dump) statefulSetOf(pod *corev1.Pod, set *appsv1.StatefulSet) *appsv1.StatefulSet {
	for _, other := range d.owned[set.UID] {
		ordinal, err := strconv.Atoi(strings.TrimPrefix(other.Name, set.Name+"-"))
		if err == nil {
			*set.Spec.Replicas = max(*set.Spec.Replicas, int32(ordinal)+1)
		}
	}
	spec := &set.Spec.Template.Spec
	set.Spec.ServiceName, spec.Hostname, spec.Subdomain = spec.Subdomain, "", ""
	spec.Volumes = slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool {
		if v.PersistentVolumeClaim == nil || v.PersistentVolumeClaim.ClaimName != v.Name+"-"+pod.Name {
			return false
		}
		set.Spec.VolumeClaimTemplates = append(set.Spec.VolumeClaimTemplates, corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Name: v.Name}, Spec: corev1.PersistentVolumeClaimSpec{
				AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}}})
		return true
	})
	return set
}

// onItsNodes has a DaemonSet want pods on the nodes that have one.
func (d *Dump) onItsNodes(set *appsv1.DaemonSet) *appsv1.DaemonSet {
	var terms []corev1.NodeSelectorTerm
	for _, pod := range d.owned[set.UID] {
		terms = append(terms, onNode(pod.Spec.NodeName))
	}
	set.Spec.Template.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: terms}}}
	return set
}

func onNode(name string) corev1.NodeSelectorTerm {
	return corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{
		{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn, Values: []string{name}}}}
}

// podLabels are those of a pod that its owner's template does not have.
var podLabels = []string{appsv1.ControllerRevisionHashLabelKey, appsv1.DeprecatedTemplateGeneration,
	appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel}

// common returns the labels that all pods of an owner have, without those that tell of a node or of a revision.
func (d *Dump) common(pod *corev1.Pod, owner types.UID) map[string]string {
	labels := map[string]string{}
	for key, value := range pod.Labels { // any order: into a map
		differs := slices.ContainsFunc(d.owned[owner], func(other *corev1.Pod) bool { return other.Labels[key] != value })
		if !differs && !strings.HasPrefix(key, "topology.kubernetes.io/") && !slices.Contains(podLabels, key) {
			labels[key] = value
		}
	}
	return labels
}

// templateOf returns the template that a pod was made of: without its node, and without what API servers add.
func templateOf(pod *corev1.Pod, labels map[string]string) corev1.PodTemplateSpec {
	spec := pod.Spec.DeepCopy()
	spec.NodeName, spec.Priority, spec.PreemptionPolicy = "", nil, nil
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: *spec}
}
