package dump

import (
	"maps"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// inferPodEdits compares each workload's pods with its template to find changes that the real cluster made, such as injected
// sidecars or removed scheduling gates. The simulation applies the same changes to the workload's new pods. Otherwise a replacement
// pod would lack its sidecar, or stay gated forever.
func (d *Dump) inferPodEdits(notes *caveatSet) map[api.WorkloadKey]*api.PodEdits {
	var workloads []api.WorkloadKey
	podsOf := map[api.WorkloadKey][]*corev1.Pod{}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		key, hasWorkload := api.WorkloadOf(pod)
		if !hasWorkload || pod.Spec.NodeName == "" || isTerminated(pod) || d.templateOf(pod) == nil {
			continue
		}
		if podsOf[key] == nil {
			workloads = append(workloads, key)
		}
		podsOf[key] = append(podsOf[key], pod)
	}
	budgetsByNamespace := map[string][]*policyv1.PodDisruptionBudget{}
	for _, budget := range objectsOfType[*policyv1.PodDisruptionBudget](d.objectStore) {
		budgetsByNamespace[budget.Namespace] = append(budgetsByNamespace[budget.Namespace], budget)
	}
	all := map[api.WorkloadKey]*api.PodEdits{}
	for _, key := range workloads {
		pods, name := podsOf[key], key.Key.String()
		newest := slices.MaxFunc(pods, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
		original := d.templateOf(newest)
		template := &original.Spec
		edits := &api.PodEdits{}
		switch {
		case key.Kind == "DaemonSet": // Skip DaemonSets: their controller modifies pods itself, and never moves them to other nodes.
		case d.hasControllerInFiles(newest):
			d.inferAdmissionEdits(edits, template, newest, pods, notes)
		case key.Kind == "Deployment": // The ReplicaSet is missing, so the pod may come from an older template. Only report the differences.
			differences := &caveatSet{}
			d.inferAdmissionEdits(&api.PodEdits{}, template, newest, pods, differences)
			if len(differences.list())+len(differences.assumptions()) > 0 {
				notes.add("some pods have other containers, requests or scheduling rules than their template (%s); their replacements "+
					"follow the template. Add the output of kubectl get replicasets -A -o yaml", name)
			}
		}
		if key.Kind != "DaemonSet" {
			for _, pod := range pods {
				notePDBsOfChangedLabels(budgetsByNamespace[pod.Namespace], d.templateOf(pod), pod, notes)
			}
		}
		inferPassedGates(edits, template, slices.ContainsFunc(pods, d.PodWasReady), name, notes)
		if scheduler := template.SchedulerName; scheduler != "" && scheduler != corev1.DefaultSchedulerName {
			edits.ReplacedScheduler = scheduler
			notes.add("other schedulers do not run in the copy, so the default one places the new pods of %s", name+" ("+scheduler+")")
		}
		if !reflect.ValueOf(*edits).IsZero() {
			edits.OriginalTemplate = original
			all[key] = edits
		}
	}
	return all
}

// hasControllerInFiles reports whether a pod's controller comes from the files rather than being synthesized. The controller must be
// of a built-in kind.
func (d *Dump) hasControllerInFiles(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	_, isInFiles := d.keysInFiles[storeKeyOf(d.objectStore.find(api.ResourceByKind(owner.Kind), pod.Namespace, owner.Name))]
	return isInFiles
}

// templateOf returns the pod template of a pod's controller. It returns nil if there is none, or if the pod is known to come from an older
// template.
func (d *Dump) templateOf(pod *corev1.Pod) *corev1.PodTemplateSpec {
	owner := metav1.GetControllerOfNoCopy(pod)
	resource := api.ResourceByKind(owner.Kind)
	if resource == nil {
		return nil
	}
	switch controller := d.objectStore.find(resource, pod.Namespace, owner.Name).(type) {
	case *appsv1.ReplicaSet:
		return &controller.Spec.Template
	case *appsv1.DaemonSet:
		return &controller.Spec.Template
	case *batchv1.Job:
		return &controller.Spec.Template
	case *appsv1.StatefulSet:
		if pod.Labels[appsv1.ControllerRevisionHashLabelKey] == controller.Status.UpdateRevision {
			return &controller.Spec.Template
		}
	case *corev1.ReplicationController:
		return controller.Spec.Template
	}
	return nil
}

// inferAdmissionEdits records in edits the containers, resources, node selectors and tolerations that a workload's newest pod has
// but its template lacks. It adds caveats for the differences that the simulation cannot reproduce.
func (d *Dump) inferAdmissionEdits(edits *api.PodEdits, template *corev1.PodSpec, newest *corev1.Pod, all []*corev1.Pod, notes *caveatSet) {
	key, _ := api.WorkloadOf(newest)
	workload, pod := key.Key.String(), &newest.Spec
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
		added := corev1.ResourceRequirements{Limits: resourcesNotIn(actual.Resources.Limits, planned.Resources.Limits),
			// An API server sets a missing request to the limit.
			Requests: resourcesNotIn(resourcesNotIn(actual.Resources.Requests, planned.Resources.Requests), planned.Resources.Limits)}
		if added.Requests != nil || added.Limits != nil {
			if edits.Resources == nil {
				edits.Resources = map[string]corev1.ResourceRequirements{}
			}
			edits.Resources[planned.Name] = added
			notes.assume("new pods get the requests and limits that admission has added to the present ones (%s)", workload)
		}
		if quantitiesConflict(actual.Resources.Requests, planned.Resources.Requests) {
			notes.add("some pods have other requests than their template (%s); their replacements get those of the template", workload)
		}
	}
	d.inferAddedSchedulingRules(edits, template, pod)
	if dropPerPodNodeSelectors(edits, all) {
		notes.add("some pods have node selectors of their own (%s); their replacements lack them", workload)
	}
	if edits.NodeSelector != nil || edits.Tolerations != nil {
		notes.assume("new pods get the node selectors and tolerations that admission has added to the present ones (%s)", workload)
	}
	if d.hasUnexplainedToleration(template, pod) {
		notes.add("some pods stay on a lost node for a time (tolerationSeconds) that neither their template nor a flag of the API server "+
			"explains (%s); new pods get the default", workload)
	}
	noteUncopiedSettings(template, pod, workload, notes)
}

// injectedContainers returns the containers that a template lacks, reduced to what decides their size and when they are ready.
func injectedContainers(template *corev1.PodSpec, containers []corev1.Container) []corev1.Container {
	var injected []corev1.Container
	for i := range containers {
		if api.FindContainer(template, containers[i].Name) != nil {
			continue
		}
		c := containers[i].DeepCopy()
		// Clear the fields that refer to volumes and other objects that the template may lack.
		c.VolumeMounts = nil
		c.VolumeDevices = nil
		c.Env = nil
		c.EnvFrom = nil
		c.Resources.Claims = nil
		injected = append(injected, *c)
	}
	return injected
}

// resourcesNotIn returns the entries of list for the resources that other lacks, or nil if there are none.
func resourcesNotIn(list, other corev1.ResourceList) corev1.ResourceList {
	beyond := maps.Clone(list)
	for name := range other { // any order: the entries are only deleted
		delete(beyond, name)
	}
	if len(beyond) == 0 {
		return nil
	}
	return beyond
}

// quantitiesConflict reports whether two lists disagree about a resource that both have.
func quantitiesConflict(list, other corev1.ResourceList) bool {
	for name, amount := range list { // any order: one difference is enough
		if otherAmount, found := other[name]; found && !amount.Equal(otherAmount) {
			return true
		}
	}
	return false
}

// inferAddedSchedulingRules records in edits those node selectors and tolerations of a pod that come neither from its template nor
// from its RuntimeClass.
func (d *Dump) inferAddedSchedulingRules(edits *api.PodEdits, template, pod *corev1.PodSpec) {
	var ofClass nodev1.Scheduling
	if class, exists := d.objectStore.find(api.RuntimeClasses, "", ptr.Deref(pod.RuntimeClassName, "")).(*nodev1.RuntimeClass); exists {
		ofClass = ptr.Deref(class.Scheduling, ofClass)
	}
	planned := labels.Merge(template.NodeSelector, ofClass.NodeSelector)
	for key, value := range pod.NodeSelector { // any order: entries are copied into another map
		if planned.Has(key) {
			continue
		}
		if edits.NodeSelector == nil {
			edits.NodeSelector = map[string]string{}
		}
		edits.NodeSelector[key] = value
	}
	for _, t := range pod.Tolerations {
		// The simulated API servers add these tolerations themselves.
		isDefault := t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable
		if !isDefault && !api.HasToleration(template.Tolerations, t) && !api.HasToleration(ofClass.Tolerations, t) {
			edits.Tolerations = append(edits.Tolerations, t)
		}
	}
}

// hasUnexplainedToleration reports whether a pod tolerates a lost node for another time than a new pod of the template would in the
// simulated cluster.
func (d *Dump) hasUnexplainedToleration(template, pod *corev1.PodSpec) bool {
	lost := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	actual := api.FindToleration(pod.Tolerations, lost)
	if actual == nil || actual.Key != lost.Key || actual.TolerationSeconds == nil || api.FindToleration(template.Tolerations, lost) != nil {
		return false
	}
	return *actual.TolerationSeconds != *d.defaultToleration(lost.Key, "default-unreachable-toleration-seconds").TolerationSeconds
}

// dropPerPodNodeSelectors removes the node selectors from edits that name a single node, or for which another of the pods has a
// different value. It reports whether there were any.
func dropPerPodNodeSelectors(edits *api.PodEdits, pods []*corev1.Pod) bool {
	before := len(edits.NodeSelector)
	for key, value := range edits.NodeSelector { // any order: the entries are only deleted
		differs := func(pod *corev1.Pod) bool {
			other, isSet := pod.Spec.NodeSelector[key]
			return isSet && other != value
		}
		if key == corev1.LabelHostname || slices.ContainsFunc(pods, differs) {
			delete(edits.NodeSelector, key)
		}
	}
	if len(edits.NodeSelector) == 0 {
		edits.NodeSelector = nil
	}
	return len(edits.NodeSelector) < before
}

// inferPassedGates records in edits which of a template's gates the real cluster's controllers are known to satisfy. A scheduled pod
// has passed its scheduling gates, and a ready pod has passed its readiness gates.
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
