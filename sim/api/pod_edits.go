package api

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// WorkloadKey identifies a Deployment, a StatefulSet or another controller of pods.
type WorkloadKey struct {
	Kind string
	Key
}

// WorkloadOf returns the workload to which a pod belongs: its controller, or the Deployment of that controller. The Deployment
// follows from the ReplicaSet's name. ok is false for a pod without a controller.
func WorkloadOf(pod *corev1.Pod) (key WorkloadKey, ok bool) {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return key, false
	}
	key = WorkloadKey{Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name}
	deployment, hasHash := strings.CutSuffix(owner.Name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	if owner.Kind == "ReplicaSet" && hasHash {
		key.Kind = "Deployment"
		key.Name = deployment
	}
	return key, true
}

// RevisionOfPod returns the hash of the template from which a Deployment, a StatefulSet or a DaemonSet has created a pod, and "" for other pods.
func RevisionOfPod(pod *corev1.Pod) string {
	return cmp.Or(pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey], pod.Labels[appsv1.ControllerRevisionHashLabelKey])
}

// PodEdits are changes applied to each new pod of a workload when ksim simulates a dump of a real cluster. They stand in for programs
// that only the real cluster runs: admission webhooks, custom schedulers, and controllers of readiness and scheduling gates. They never
// replace a resource, a node selector or a container that the pod's template has.
type PodEdits struct {
	// OriginalTemplate is the pod template from which the edits were inferred. Pods of a changed template may get only some of the edits.
	OriginalTemplate *corev1.PodTemplateSpec

	InitContainers, Containers []corev1.Container                     // injected containers, such as the sidecar of a service mesh
	Resources                  map[string]corev1.ResourceRequirements // default requests and limits, by container name
	NodeSelector               map[string]string
	Tolerations                []corev1.Toleration

	PassedReadinessGates  []corev1.PodReadinessGate  // readiness gates to remove from the pod
	PassedSchedulingGates []corev1.PodSchedulingGate // scheduling gates to remove from the pod
	ReplacedScheduler     string                     // a schedulerName that is replaced by the default
}

// ApplyTo applies the edits to the spec of a new pod. The pod shares no memory with e afterward.
func (e *PodEdits) ApplyTo(pod *corev1.Pod) {
	spec := &pod.Spec
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			addDefaultResources(&containers[i].Resources, e.Resources[containers[i].Name])
		}
	}
	disabled := disabledInjectors(&e.OriginalTemplate.ObjectMeta, &pod.ObjectMeta)
	spec.InitContainers = append(spec.InitContainers, containersToInject(spec, e.InitContainers, disabled)...)
	spec.Containers = append(spec.Containers, containersToInject(spec, e.Containers, disabled)...)
	// The node selector and tolerations may have come from the original RuntimeClass, so add them only if the pod still uses it.
	if ptr.Equal(spec.RuntimeClassName, e.OriginalTemplate.Spec.RuntimeClassName) {
		spec.NodeSelector = withDefaults(spec.NodeSelector, e.NodeSelector)
		spec.Tolerations = AddTolerations(spec.Tolerations, e.Tolerations)
	}

	spec.ReadinessGates = slices.DeleteFunc(spec.ReadinessGates, func(gate corev1.PodReadinessGate) bool {
		return slices.Contains(e.PassedReadinessGates, gate)
	})
	spec.SchedulingGates = slices.DeleteFunc(spec.SchedulingGates, func(gate corev1.PodSchedulingGate) bool {
		return slices.Contains(e.PassedSchedulingGates, gate)
	})
	if e.ReplacedScheduler != "" && spec.SchedulerName == e.ReplacedScheduler {
		spec.SchedulerName = corev1.DefaultSchedulerName
	}
}

// addDefaultResources adds the requests and limits that a container lacks. An added limit is at least the request.
func addDefaultResources(own *corev1.ResourceRequirements, defaults corev1.ResourceRequirements) {
	own.Requests = withDefaults(own.Requests, defaults.Requests.DeepCopy())
	limits := defaults.Limits.DeepCopy()
	for name, limit := range limits { // any order: each resource is updated independently
		if request := own.Requests[name]; request.Cmp(limit) > 0 {
			limits[name] = request.DeepCopy()
		}
	}
	own.Limits = withDefaults(own.Limits, limits)
}

// containersToInject returns copies of the containers, except those that the pod already has and those whose name or image
// mentions a disabled injector.
func containersToInject(spec *corev1.PodSpec, containers []corev1.Container, disabledInjectors []string) []corev1.Container {
	var injected []corev1.Container
	for i := range containers {
		c := &containers[i]
		isFrom := func(injector string) bool {
			return strings.Contains(c.Name, injector) || strings.Contains(c.Image, injector)
		}
		if FindContainer(spec, c.Name) == nil && !slices.ContainsFunc(disabledInjectors, isFrom) {
			injected = append(injected, *c.DeepCopy())
		}
	}
	return injected
}

// sidecarInjectionKeyPattern matches the key of a label or annotation that turns the injection of sidecars on or off, and captures the
// injector's name. A heuristic, from keys such as sidecar.istio.io/inject, vault.hashicorp.com/agent-inject, dapr.io/enabled and
// instrumentation.opentelemetry.io/inject-java.
var sidecarInjectionKeyPattern = regexp.MustCompile(`^(?:sidecar\.|instrumentation\.)?([a-z0-9-]+)[^/]*/(?:.*inject|inject-.*|enabled)$`)

// disabledInjectors returns the names of the sidecar injectors, such as "istio", that the changed labels and annotations turn off or no
// longer turn on, compared with the original ones.
func disabledInjectors(original, changed *metav1.ObjectMeta) []string {
	before := withDefaults(original.Labels, original.Annotations)
	after := withDefaults(changed.Labels, changed.Annotations)
	isOff := func(value string) bool { return value == "false" || value == "disabled" }
	var names []string
	for _, key := range slices.Sorted(maps.Keys(withDefaults(before, after))) {
		turnedOff := after[key] != before[key] && !isOff(before[key]) && (after[key] == "" || isOff(after[key]))
		if match := sidecarInjectionKeyPattern.FindStringSubmatch(key); turnedOff && match != nil {
			names = append(names, match[1])
		}
	}
	return names
}

// withDefaults returns the entries of own together with those of defaults that own lacks. It modifies neither map.
func withDefaults[M ~map[K]V, K comparable, V any](own, defaults M) M {
	if len(defaults) == 0 {
		return own
	}
	merged := maps.Clone(defaults)
	maps.Copy(merged, own)
	return merged
}

// FindContainer returns the container or init container with the given name, or nil if the pod has none.
func FindContainer(spec *corev1.PodSpec, name string) *corev1.Container {
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			if containers[i].Name == name {
				return &containers[i]
			}
		}
	}
	return nil
}

// HasToleration reports whether one of the tolerations has the same key, operator, value and effect as t.
func HasToleration(tolerations []corev1.Toleration, t corev1.Toleration) bool {
	return slices.ContainsFunc(tolerations, func(other corev1.Toleration) bool { return other.MatchToleration(&t) })
}

// AddTolerations appends copies of those tolerations in more that own lacks, and returns the result.
func AddTolerations(own, more []corev1.Toleration) []corev1.Toleration {
	for _, t := range more {
		if !HasToleration(own, t) {
			own = append(own, *t.DeepCopy())
		}
	}
	return own
}
