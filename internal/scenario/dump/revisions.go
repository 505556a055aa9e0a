package dump

import (
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/api/defaults"
	"ksim/sim/controlplane/controllers"
)

// templateGenerationLabel on a DaemonSet's pod holds the generation of the template that it was created from.
const templateGenerationLabel = "pod-template-generation"

// rewriteRevisionHashes rewrites the revision hash of a DaemonSet's or StatefulSet's up-to-date pods to the hash that ksim
// computes. Kubernetes releases hash templates differently, and a mismatch would make the controller replace every pod.
// Outdated pods that were Ready get controllers.ReadyInDumpAnnotation.
func (d *Dump) rewriteRevisionHashes(owner api.Object) {
	var hash, was string
	switch o := owner.(type) {
	case *appsv1.StatefulSet:
		data, err := api.ControllerRevisionData(&o.Spec.Template)
		if err != nil {
			return
		}
		collisions := int32(0)
		if o.Status.CollisionCount != nil {
			collisions = *o.Status.CollisionCount
		}
		was, hash = cmp.Or(o.Status.UpdateRevision, d.mostCommonRevision(owner)), o.Name+"-"+api.RevisionHash(data, &collisions)
		if o.Status.CurrentRevision == was || o.Status.CurrentRevision == "" {
			o.Status.CurrentRevision = hash
		}
		o.Status.UpdateRevision = hash
		if revision := d.revisionWithTemplate(o, &o.Spec.Template); revision != nil && revision.Name == was {
			d.renameRevision(revision, o, strings.TrimPrefix(hash, o.Name+"-"))
		}
	case *appsv1.DaemonSet:
		hash = api.ComputeHash(&o.Spec.Template, o.Status.CollisionCount)
		was = d.guessCurrentRevision(o)
		if revision := d.revisionWithTemplate(o, &o.Spec.Template); revision != nil {
			was = cmp.Or(revision.Labels[appsv1.ControllerRevisionHashLabelKey], was)
			d.renameRevision(revision, o, hash)
		}
	}
	if hash == "" {
		return
	}
	for _, pod := range d.podsByOwner[owner.GetUID()] {
		// A pod without a hash is handwritten, and is taken to be up to date.
		if revision := revisionHashOf(pod); revision == was || revision == "" || hasTemplateGenerationOf(owner, pod) {
			metav1.SetMetaDataLabel(&pod.ObjectMeta, appsv1.ControllerRevisionHashLabelKey, hash)
			continue
		}
		ready := podCondition(pod, corev1.PodReady) // cleanPod may already have removed the Ready condition.
		if (d.PodWasReady(pod) || ready != nil && ready.Status == corev1.ConditionTrue) && !d.lostNodes[pod.Spec.NodeName] {
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, controllers.ReadyInDumpAnnotation, hash)
		}
	}
}

// revisionWithTemplate returns an owner's newest ControllerRevision if the files have it and it holds the given template, or else nil.
func (d *Dump) revisionWithTemplate(owner api.Object, template *corev1.PodTemplateSpec) *appsv1.ControllerRevision {
	revision := d.newestRevisions[owner.GetUID()]
	var stored appsv1.DaemonSet // A revision holds only spec.template, so this type can decode a StatefulSet's revision too.
	if revision == nil || json.Unmarshal(revision.Data.Raw, &stored) != nil {
		return nil
	}
	defaults.Set(&stored)
	if !equality.Semantic.DeepEqual(&stored.Spec.Template, template) {
		return nil
	}
	return revision
}

// renameRevision gives an owner's current ControllerRevision the hash that ksim computes. The controller would otherwise record the same
// template a second time, and "kubectl rollout undo" would do nothing.
func (d *Dump) renameRevision(revision *appsv1.ControllerRevision, owner api.Object, hash string) {
	name := owner.GetName() + "-" + hash
	if d.objectStore.find(api.ControllerRevisions, revision.Namespace, name) != nil {
		return
	}
	d.objectStore.rename(revision, name)
	for _, label := range []string{appsv1.ControllerRevisionHashLabelKey, "controller.kubernetes.io/hash"} {
		if metav1.HasLabel(revision.ObjectMeta, label) {
			revision.Labels[label] = hash
		}
	}
}

// newestRevisionsByOwner returns the ControllerRevision with the highest number for each controller's UID.
func (s *objectStore) newestRevisionsByOwner() map[types.UID]*appsv1.ControllerRevision {
	newest := map[types.UID]*appsv1.ControllerRevision{}
	for _, revision := range objectsOfType[*appsv1.ControllerRevision](s) {
		owner := metav1.GetControllerOfNoCopy(revision)
		if owner != nil && (newest[owner.UID] == nil || revision.Revision > newest[owner.UID].Revision) {
			newest[owner.UID] = revision
		}
	}
	return newest
}

// noteMissingOldRevision adds a caveat if the files lack the old template that a StatefulSet needs for the pods below its partition.
func (d *Dump) noteMissingOldRevision(set *appsv1.StatefulSet, notes *caveatSet) {
	rolling, current := set.Spec.UpdateStrategy.RollingUpdate, set.Status.CurrentRevision
	isPartitioned := rolling != nil && ptr.Deref(rolling.Partition, 0) > 0 && current != set.Status.UpdateRevision
	if isPartitioned && d.objectStore.find(api.ControllerRevisions, set.Namespace, current) == nil {
		notes.add("StatefulSets with a partitioned rollout (%s) recreate all pods from their new template, because the files lack the old "+
			"one. Add controllerrevisions to the dump", api.KeyOf(set).String())
	}
}

// guessCurrentRevision returns the revision hash of a DaemonSet's up-to-date pods, which its status does not name. It prefers pods with
// the generation of the template, then with its images, then newer pods, and then the most common revision.
func (d *Dump) guessCurrentRevision(owner *appsv1.DaemonSet) string {
	pods := d.podsByOwner[owner.UID]
	for _, pod := range pods {
		if hasTemplateGenerationOf(owner, pod) {
			return revisionHashOf(pod)
		}
	}
	// If no pod has the exact images, a webhook may have replaced their registry with a mirror.
	for _, isSameImage := range []func(a, b string) bool{
		func(a, b string) bool { return a == b },
		func(a, b string) bool { return path.Base(a) == path.Base(b) },
	} {
		if matching := podsWithImagesOf(&owner.Spec.Template, pods, isSameImage); len(matching) > 0 {
			pods = matching
			break
		}
	}
	common := d.mostCommonRevision(owner)
	var newest string
	var newestTime time.Time
	for _, pod := range pods {
		revision, created := revisionHashOf(pod), pod.CreationTimestamp.Time
		if revision != "" && (newest == "" || created.After(newestTime) || created.Equal(newestTime) && revision == common) {
			newest, newestTime = revision, created
		}
	}
	return newest
}

// hasTemplateGenerationOf reports whether a pod has the template generation of its owner, which only DaemonSets have. Such a pod is up to
// date, whatever its hash is (IsPodUpdated in pkg/controller/daemon/util, v1.36).
func hasTemplateGenerationOf(owner api.Object, pod *corev1.Pod) bool {
	generation := owner.GetAnnotations()[appsv1.DeprecatedTemplateGeneration]
	return generation != "" && pod.Labels[templateGenerationLabel] == generation
}

// podsWithImagesOf returns the pods that have every image of a template.
func podsWithImagesOf(template *corev1.PodTemplateSpec, pods []*corev1.Pod, isSameImage func(a, b string) bool) []*corev1.Pod {
	pods = slices.Clone(pods)
	for _, want := range template.Spec.Containers {
		hasImage := func(c corev1.Container) bool { return isSameImage(c.Image, want.Image) }
		pods = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return !slices.ContainsFunc(pod.Spec.Containers, hasImage) })
	}
	return pods
}

func revisionHashOf(pod *corev1.Pod) string { return pod.Labels[appsv1.ControllerRevisionHashLabelKey] }

// mostCommonRevision returns the revision hash that most of an owner's pods have.
func (d *Dump) mostCommonRevision(owner api.Object) string {
	count, usual := map[string]int{}, ""
	for _, pod := range d.podsByOwner[owner.GetUID()] {
		revision := revisionHashOf(pod)
		count[revision]++
		if count[revision] > count[usual] {
			usual = revision
		}
	}
	return usual
}
