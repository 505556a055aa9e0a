package dump

import (
	"maps"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// inferPodEdits compares the newest pod of each workload with its template. What the real cluster has done to that pod, the copy
// will do to the workload's new pods. Without that, a replacement would lack its sidecar, or wait for ever for a gate.
func (d *Dump) inferPodEdits(notes *caveatSet) map[api.WorkloadKey]*api.PodEdits {
	var workloads []api.WorkloadKey
	newest := map[api.WorkloadKey]*corev1.Pod{}
	hasReadyPod := map[api.WorkloadKey]bool{}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		key, hasWorkload := api.WorkloadOf(pod)
		if !hasWorkload || pod.Spec.NodeName == "" || isTerminated(pod) || d.templateOf(pod) == nil {
			continue
		}
		hasReadyPod[key] = hasReadyPod[key] || d.PodWasReady(pod)
		if newest[key] == nil {
			workloads = append(workloads, key)
		}
		if newest[key] == nil || newest[key].CreationTimestamp.Before(&pod.CreationTimestamp) {
			newest[key] = pod
		}
	}
	all := map[api.WorkloadKey]*api.PodEdits{}
	for _, key := range workloads {
		pod, name := newest[key], key.Key.String()
		template := d.templateOf(pod)
		edits := &api.PodEdits{}
		if key.Kind != "DaemonSet" { // Its controller changes pods itself, and does not replace them on other nodes.
			inferAdmissionEdits(edits, template, &pod.Spec, name, notes)
		}
		inferPassedGates(edits, template, hasReadyPod[key], name, notes)
		if scheduler := template.SchedulerName; scheduler != "" && scheduler != corev1.DefaultSchedulerName {
			edits.ReplacedScheduler = scheduler
			notes.add("other schedulers do not run in the copy, so the default one places the new pods of %s", name+" ("+scheduler+")")
		}
		if !reflect.ValueOf(*edits).IsZero() {
			all[key] = edits
		}
	}
	return all
}

// templateOf returns the template from which a pod was made, or nil if its controller does not have that template any more.
func (d *Dump) templateOf(pod *corev1.Pod) *corev1.PodSpec {
	owner := metav1.GetControllerOfNoCopy(pod)
	resource := api.ResourceByKind(owner.Kind)
	if resource == nil {
		return nil
	}
	switch controller := d.objectStore.find(resource, pod.Namespace, owner.Name).(type) {
	case *appsv1.ReplicaSet:
		return &controller.Spec.Template.Spec
	case *appsv1.DaemonSet:
		return &controller.Spec.Template.Spec
	case *batchv1.Job:
		return &controller.Spec.Template.Spec
	case *appsv1.StatefulSet:
		if pod.Labels[appsv1.ControllerRevisionHashLabelKey] == controller.Status.UpdateRevision {
			return &controller.Spec.Template.Spec
		}
	case *corev1.ReplicationController:
		if controller.Spec.Template != nil {
			return &controller.Spec.Template.Spec
		}
	}
	return nil
}

// inferAdmissionEdits records in edits what a pod has beyond its template and what affects where it fits. It gives notices for the
// differences that it cannot repeat. workload is the name for the notes.
func inferAdmissionEdits(edits *api.PodEdits, template, pod *corev1.PodSpec, workload string, notes *caveatSet) {
	edits.InitContainers = injectedContainers(template, pod.InitContainers)
	edits.Containers = injectedContainers(template, pod.Containers)
	if edits.InitContainers != nil || edits.Containers != nil {
		notes.assume("new pods get the containers that admission has injected into the present ones (%s)", workload)
	}
	for _, planned := range slices.Concat(template.InitContainers, template.Containers) {
		actual := api.FindContainer(pod, planned.Name)
		if actual == nil {
			continue
		}
		added := corev1.ResourceRequirements{Limits: resourcesBeyond(actual.Resources.Limits, planned.Resources.Limits),
			// An API server sets a missing request to the limit.
			Requests: resourcesBeyond(resourcesBeyond(actual.Resources.Requests, planned.Resources.Requests), planned.Resources.Limits)}
		if added.Requests != nil || added.Limits != nil {
			if edits.Resources == nil {
				edits.Resources = map[string]corev1.ResourceRequirements{}
			}
			edits.Resources[planned.Name] = added
			notes.assume("new pods get the requests and limits that admission has added to the present ones (%s)", workload)
		}
		if hasOtherAmounts(actual.Resources.Requests, planned.Resources.Requests) {
			notes.add("some pods have other requests than their template (%s); their replacements get those of the template", workload)
		}
	}
	inferAddedSchedulingRules(edits, template, pod)
	if edits.NodeSelector != nil || edits.Tolerations != nil {
		notes.assume("new pods get the node selectors and tolerations that admission has added to the present ones (%s)", workload)
	}
	if template.Affinity == nil && pod.Affinity != nil || len(pod.TopologySpreadConstraints) > len(template.TopologySpreadConstraints) {
		notes.add("some pods have affinities or spread constraints that their template lacks (%s); their replacements lack them too",
			workload)
	}
}

// injectedContainers returns the containers that a template lacks, reduced to what decides their size and when they are ready.
func injectedContainers(template *corev1.PodSpec, containers []corev1.Container) []corev1.Container {
	var injected []corev1.Container
	for i := range containers {
		if api.FindContainer(template, containers[i].Name) != nil {
			continue
		}
		c := containers[i].DeepCopy()
		// These refer to volumes and other objects that the template may lack.
		c.VolumeMounts = nil
		c.VolumeDevices = nil
		c.Env = nil
		c.EnvFrom = nil
		c.Resources.Claims = nil
		injected = append(injected, *c)
	}
	return injected
}

// resourcesBeyond returns the entries of list for the resources that other lacks, or nil if there are none.
func resourcesBeyond(list, other corev1.ResourceList) corev1.ResourceList {
	beyond := maps.Clone(list)
	for name := range other { // any order: the entries are only deleted
		delete(beyond, name)
	}
	if len(beyond) == 0 {
		return nil
	}
	return beyond
}

// hasOtherAmounts reports whether two lists disagree about a resource that both have.
func hasOtherAmounts(list, other corev1.ResourceList) bool {
	for name, amount := range list { // any order: one difference is enough
		if otherAmount, found := other[name]; found && !amount.Equal(otherAmount) {
			return true
		}
	}
	return false
}

// inferAddedSchedulingRules records in edits the node selectors and tolerations that a pod has and its template lacks.
func inferAddedSchedulingRules(edits *api.PodEdits, template, pod *corev1.PodSpec) {
	for key, value := range pod.NodeSelector { // any order: entries are copied into another map
		if _, isPlanned := template.NodeSelector[key]; isPlanned {
			continue
		}
		if edits.NodeSelector == nil {
			edits.NodeSelector = map[string]string{}
		}
		edits.NodeSelector[key] = value
	}
	for _, t := range pod.Tolerations {
		isDefault := t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable // the copy's API servers add these
		if !isDefault && !api.HasToleration(template.Tolerations, t) {
			edits.Tolerations = append(edits.Tolerations, t)
		}
	}
}

// inferPassedGates records in edits the gates of a template that the real cluster opens. A pod on a node has passed its
// scheduling gates, and a ready pod its readiness gates.
func inferPassedGates(edits *api.PodEdits, template *corev1.PodSpec, hasReadyPod bool, workload string, notes *caveatSet) {
	if len(template.SchedulingGates) > 0 {
		edits.PassedSchedulingGates = template.SchedulingGates
	}
	if hasReadyPod && len(template.ReadinessGates) > 0 {
		edits.PassedReadinessGates = template.ReadinessGates
	}
	if edits.PassedSchedulingGates != nil || edits.PassedReadinessGates != nil {
		notes.add("the controllers of scheduling and readiness gates do not run in the copy; new pods (%s) pass their gates at once", workload)
	}
}
