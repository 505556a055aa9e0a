package whatif

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
)

// addSelectedPodsDependency makes c depend on a Service that may select only some pods of its workloads. If the Service selects StatefulSet
// pods by name or index, c depends on exactly those pods. An operator may move any other label, such as role=primary, so in that case every
// pod counts as an endpoint and a notice says so.
func (v *inventory) addSelectedPodsDependency(c *workloadCandidate, need Dependency, service *corev1.Service) {
	var all []*corev1.Pod
	for _, provider := range v.candidates {
		if slices.Contains(need.AnyOf, provider.Name) {
			all = append(all, provider.pods()...)
		}
	}
	wanted := labels.Set(service.Spec.Selector)
	selector := labels.SelectorFromSet(wanted)
	selected := slices.DeleteFunc(slices.Clone(all), func(pod *corev1.Pod) bool { return !selector.Matches(labels.Set(pod.Labels)) })
	switch {
	case len(selected) == len(all) || slices.Contains(need.AnyOf, c.Name):
		c.addDependency(need)
	case len(selected) > 0 && (wanted.Has(appsv1.StatefulSetPodNameLabel) || wanted.Has(appsv1.PodIndexLabel)):
		v.addPodsDependency(c, need, selected)
	default:
		c.addDependency(need)
		what := fmt.Sprintf("the Service %s selects only %d of the %d pods of its workloads (%s), but any of them counts as its endpoint",
			api.KeyOf(service), len(selected), len(all), wanted)
		v.addNotice(what, "without the selected pods, the workloads that need it are down until another pod has these labels")
	}
}

// addAddressedPodDependency makes a workload depend on a single StatefulSet pod if the address begins with POD.SERVICE.
func (v *inventory) addAddressedPodDependency(c *workloadCandidate, address string, service *corev1.Service) {
	for _, provider := range v.candidates {
		if provider == c || provider.namespace() != service.Namespace {
			continue
		}
		for _, pod := range provider.pods() {
			if ownedBy(pod, "StatefulSet") && strings.HasPrefix(address, pod.Name+"."+service.Name) {
				v.addPodsDependency(c, Dependency{Name: nameOfObject(pod), AnyOf: []string{provider.Name}}, []*corev1.Pod{pod})
			}
		}
	}
}

// addPodsDependency adds a dependency that only the given pods can satisfy. If none of them stays ready, the workload is not examined.
func (v *inventory) addPodsDependency(c *workloadCandidate, need Dependency, pods []*corev1.Pod) {
	for _, pod := range pods {
		need.Pods = append(need.Pods, nameOfObject(pod))
	}
	if c.whyNotExamined == "" && !slices.ContainsFunc(pods, v.staysReady) {
		c.whyNotExamined = fmt.Sprintf("it needs the pod %s, which does not stay ready even without a loss", api.KeyOf(pods[0]))
	}
	c.addDependency(need)
}

// isPodServing reports whether a pod in Dependency.Pods, or its replacement of the same name, is serving.
func (t *Tracker) isPodServing(pod string) bool {
	_, namespace, name := splitWorkloadName(pod)
	return t.workloadByServingPod[t.lastServingUID[api.Key{Namespace: namespace, Name: name}]] != nil
}

// namesAnyOf reports whether one of the pods is in d.Pods.
func (d Dependency) namesAnyOf(pods []*corev1.Pod) bool {
	return len(d.Pods) > 0 && slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return slices.Contains(d.Pods, nameOfObject(pod)) })
}

// ProviderNames returns every name that can appear as a dependency in DegradedWorkload.Needs: all workloads, plus the pods and nodes that
// some workload depends on.
func (b *Baseline) ProviderNames() []string {
	names := b.WorkloadNames()
	for _, w := range b.Workloads {
		for _, need := range w.Needs {
			names = appendMissing(names, slices.Concat(need.AnyOf, need.Pods)...)
		}
	}
	return names
}
