package dump

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// An object is usually missing from a dump only because its kind was not exported, so missing.go synthesizes it. This file detects the
// cases in which that would make the simulated cluster healthier than the real one.

// filesContain reports whether an object is in the dump's files, even if it is left out of the simulated cluster.
func (d *Dump) filesContain(resource *api.Resource, namespace, name string) bool {
	_, found := d.owners[ownedObject{Owner{resource.GVK.Group, resource.GVK.Kind, name}, cmp.Or(namespace, corev1.NamespaceDefault)}]
	return found
}

// kindInNamespace identifies what one request lists. The namespace is "" for a cluster-scoped kind.
type kindInNamespace struct {
	resource  *api.Resource
	namespace string
}

// recordExportedKinds remembers of which kinds the files have objects from an API server, as opposed to handwritten ones.
func (d *Dump) recordExportedKinds() {
	d.exportedKinds = map[kindInNamespace]bool{}
	for _, obj := range d.objectStore.all {
		if obj.GetResourceVersion() != "" {
			d.exportedKinds[kindInNamespace{api.ResourceOf(obj), obj.GetNamespace()}] = true
		}
	}
}

// IsAbsentFromCluster reports whether an object is missing from the real cluster, not just from the dump. A heuristic: the dump is assumed
// to have all objects of a kind if it has the one that Kubernetes always creates, such as the "default" ServiceAccount. For StorageClasses
// and for the claims of a namespace, any one exported object is enough.
func (d *Dump) IsAbsentFromCluster(resource *api.Resource, namespace, name string) bool {
	wasListed := false
	switch resource {
	case api.PriorityClasses:
		wasListed = d.filesContain(resource, "", "system-node-critical")
	case api.ServiceAccounts:
		wasListed = d.filesContain(resource, namespace, "default")
	case api.ConfigMaps:
		wasListed = d.filesContain(resource, namespace, "kube-root-ca.crt")
	case api.StorageClasses, api.PersistentVolumeClaims:
		wasListed = d.exportedKinds[kindInNamespace{resource, namespace}]
	case api.Secrets: // There is no standard Secret to look for, but an etcd snapshot contains all Secrets unless some objects were unreadable.
		wasListed = d.fromSnapshot && len(d.OmittedObjectNotes) == 0
	}
	return wasListed && !d.filesContain(resource, namespace, name)
}

// isLivePod reports whether a pod is from the files, rather than from podsFromTemplates, and has neither ended nor been deleted.
func isLivePod(pod *corev1.Pod) bool {
	return pod.UID != "" && !isTerminated(pod) && pod.DeletionTimestamp == nil
}

// mustNotSynthesize reports whether a pod's ServiceAccount or PriorityClass must not be synthesized, because the real cluster lacks it too.
func (d *Dump) mustNotSynthesize(pod *corev1.Pod, resource *api.Resource, key api.Key, notes *caveatSet) bool {
	if !d.IsAbsentFromCluster(resource, key.Namespace, key.Name) {
		return false
	}
	if isLivePod(pod) {
		notes.assume("the dump has every "+resource.GVK.Kind+", so new pods that name a missing one (%s) are refused until it is created",
			key.String())
	}
	return true
}

// absentSource is a ConfigMap or Secret that a pod requires, but that the real cluster lacks. It is synthesized anyway, because the pod
// has to start again in the simulation.
type absentSource struct {
	resource *api.Resource
	key      api.Key
}

// noteAbsentSource records a ConfigMap or Secret that a pod refers to, if it is an absentSource.
func (d *Dump) noteAbsentSource(pod *corev1.Pod, resource *api.Resource, name string, optional *bool) {
	if isLivePod(pod) && !ptr.Deref(optional, false) && d.IsAbsentFromCluster(resource, pod.Namespace, name) {
		d.absentSources = append(d.absentSources, absentSource{resource, api.Key{Namespace: pod.Namespace, Name: name}})
	}
}

// describeAbsentSources returns the entries of NotModelled that are about d.absentSources.
func (d *Dump) describeAbsentSources() []string {
	var notes caveatList
	for _, s := range d.absentSources {
		notes.add(s.resource.GVK.Kind+"s that pods require (%s) seem to be missing from the real cluster. Until they are created, "+
			"new pods that use them start only in the copy", s.key.String())
	}
	return notes.sentences()
}

// WithoutCaveatsAbout returns a Dump that no longer reports the given objects as missing from the real cluster, because the user's
// manifests create them. It does not modify d.
func (d *Dump) WithoutCaveatsAbout(created []api.Object) *Dump {
	isCreated := map[absentSource]bool{}
	for _, obj := range created {
		isCreated[absentSource{api.ResourceOf(obj), api.KeyOf(obj)}] = true
	}
	remaining := slices.DeleteFunc(slices.Clone(d.absentSources), func(s absentSource) bool { return isCreated[s] })
	if len(remaining) == len(d.absentSources) {
		return d
	}
	outdated := d.describeAbsentSources()
	next := *d
	next.absentSources = remaining
	next.NotModelled = slices.DeleteFunc(slices.Clone(d.NotModelled), func(note string) bool { return slices.Contains(outdated, note) })
	next.NotModelled = append(next.NotModelled, next.describeAbsentSources()...)
	return &next
}

// claimNotFoundPattern matches the scheduler's message for a missing claim (plugins/volumebinding, v1.34).
var claimNotFoundPattern = regexp.MustCompile(`persistentvolumeclaim "([^"]+)" not found`)

// findAbsentClaims returns the PersistentVolumeClaims that the real scheduler could not find for a Pending pod.
func (d *Dump) findAbsentClaims() map[api.Key]bool {
	absent := map[api.Key]bool{}
	pods := objectsOfType[*corev1.Pod](d.objectStore)
	for _, pod := range pods {
		scheduled := podCondition(pod, corev1.PodScheduled)
		if scheduled == nil || pod.Spec.NodeName != "" || !isLivePod(pod) {
			continue
		}
		match := claimNotFoundPattern.FindStringSubmatch(scheduled.Message)
		if match == nil {
			continue
		}
		// The message is out of date if another pod has been scheduled with the claim.
		if !slices.ContainsFunc(pods, func(other *corev1.Pod) bool {
			return other.Namespace == pod.Namespace && other.Spec.NodeName != "" && !isTerminated(other) && api.UsesClaim(other, match[1])
		}) {
			absent[api.Key{Namespace: pod.Namespace, Name: match[1]}] = true
		}
	}
	return absent
}

// UnexplainedPodRefusal returns the error with which the real cluster refuses a workload's new pods, if its cause is not in the files, and
// "" otherwise. The simulated cluster admits such pods. The workload is named as in deployment/NAMESPACE/NAME.
func (d *Dump) UnexplainedPodRefusal(workload string) string {
	return d.unexplainedPodRefusals[workload]
}

// findUnexplainedPodRefusals finds the workloads whose new pods the real cluster rejects for a reason that is not in the dump. It adds a
// caveat for each, and returns the error messages by workload.
func (d *Dump) findUnexplainedPodRefusals(notes *caveatSet) map[string]string {
	refusals := map[string]string{}
	for _, obj := range d.objectStore.all {
		message := failedCreateMessage(obj)
		if message == "" || d.filesExplainRefusal(obj, message) {
			continue
		}
		if owner := managerOf(obj); owner.Kind == "Deployment" {
			obj = cmp.Or(d.objectStore.find(api.Deployments, obj.GetNamespace(), owner.Name), obj)
		}
		refusals[api.TraceObjectName(obj)] = message
		notes.add("the real cluster refuses the new pods of some workloads (%s; see their ReplicaFailure condition), but the copy admits them. "+
			"If a quota or LimitRange is the cause, add the output of kubectl get resourcequotas,limitranges -A -o yaml", api.KeyOf(obj).String())
	}
	return refusals
}

// failedCreateMessage returns the message of a ReplicaFailure condition which says that pods cannot be created, or "" if obj has none.
func failedCreateMessage(obj api.Object) string {
	const reason = "FailedCreate"
	switch o := obj.(type) {
	case *appsv1.Deployment:
		for _, c := range o.Status.Conditions {
			if c.Reason == reason && c.Status == corev1.ConditionTrue {
				return c.Message
			}
		}
	case *appsv1.ReplicaSet:
		for _, c := range o.Status.Conditions {
			if c.Reason == reason && c.Status == corev1.ConditionTrue {
				return c.Message
			}
		}
	case *corev1.ReplicationController:
		for _, c := range o.Status.Conditions {
			if c.Reason == reason && c.Status == corev1.ConditionTrue {
				return c.Message
			}
		}
	}
	return ""
}

// These patterns match the errors of the admission plugins ResourceQuota and LimitRanger (v1.34).
var (
	quotaErrorPattern      = regexp.MustCompile(`(?:exceeded|failed) quota: ([^,: ]+)`)
	limitRangeErrorPattern = regexp.MustCompile(`per (Container|Pod) is`)
)

// filesExplainRefusal reports whether the dump shows the cause of a controller's pod creation error, such as a ResourceQuota, so that the
// simulated API servers can reject the pods too.
func (d *Dump) filesExplainRefusal(controller api.Object, message string) bool {
	namespace := controller.GetNamespace()
	pod := ptr.Deref(api.PodTemplateOf(controller), corev1.PodTemplateSpec{}).Spec
	switch quota := quotaErrorPattern.FindStringSubmatch(message); {
	case quota != nil:
		return d.filesContain(api.ResourceQuotas, namespace, quota[1])
	case limitRangeErrorPattern.MatchString(message):
		return slices.ContainsFunc(d.List(api.LimitRanges), func(limits api.Object) bool { return limits.GetNamespace() == namespace })
	case strings.Contains(message, "violates PodSecurity"):
		return d.enforcesPodSecurity(namespace)
	case strings.Contains(message, "error looking up service account"):
		return d.IsAbsentFromCluster(api.ServiceAccounts, namespace, pod.ServiceAccountName)
	case strings.Contains(message, "no PriorityClass with name"):
		return d.IsAbsentFromCluster(api.PriorityClasses, "", pod.PriorityClassName)
	}
	return false
}

// enforcesPodSecurity reports whether a namespace has a Pod Security label that can refuse pods.
func (d *Dump) enforcesPodSecurity(name string) bool {
	namespace := d.objectStore.find(api.Namespaces, "", name)
	if namespace == nil {
		return false
	}
	level := namespace.GetLabels()["pod-security.kubernetes.io/enforce"]
	return level != "" && level != "privileged"
}

// noteUnderestimatedReplicas adds a caveat for each PDB whose status shows that a synthesized controller wants more pods than it has.
func (d *Dump) noteUnderestimatedReplicas(notes *caveatSet) {
	podsByNamespace := map[string][]*corev1.Pod{}
	hasSynthesizedOwner := func(pod *corev1.Pod) bool {
		owner := managerOf(pod)
		_, isInFiles := d.owners[ownedObject{owner, pod.Namespace}]
		return owner != (Owner{}) && !isInFiles
	}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if !isTerminated(pod) {
			podsByNamespace[pod.Namespace] = append(podsByNamespace[pod.Namespace], pod)
		}
	}
	for _, budget := range objectsOfType[*policyv1.PodDisruptionBudget](d.objectStore) {
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err != nil || budget.Status.CurrentHealthy >= budget.Status.ExpectedPods || !NeedsReplicaCount(budget) {
			continue // A selector error needs no caveat here, because noteInvalidValues reports it.
		}
		selected := slices.DeleteFunc(slices.Clone(podsByNamespace[budget.Namespace]), func(pod *corev1.Pod) bool {
			return !selector.Matches(labels.Set(pod.Labels))
		})
		if len(selected) < int(budget.Status.ExpectedPods) && slices.ContainsFunc(selected, hasSynthesizedOwner) {
			notes.add("some PDBs (%s) expect more pods than exist, and the controllers are not in the files, so the copy may allow evictions "+
				"that the real cluster refuses", api.KeyOf(budget).String())
		}
	}
}
