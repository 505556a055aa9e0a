package whatif

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// findDependencies records the workloads and Services that a workload depends on. They come from its ksim.dev/needs annotation, and from
// "needs=" in the annotations that describe the behavior of its containers.
func (v *inventory) findDependencies(c *workloadCandidate) error {
	for _, a := range v.annotations(c, scenario.NeedsAnnotation) {
		words := strings.Fields(strings.ReplaceAll(a.value, ",", " "))
		if len(words) == 0 {
			return v.annotationError(a, "want workloads or Services, such as db, NAMESPACE/cache")
		}
		for _, word := range words {
			if err := v.addNamedDependency(c, word); err != nil {
				return v.annotationError(a, err.Error())
			}
		}
	}
	for _, container := range c.parts[0].template.Spec.Containers {
		for _, a := range v.annotations(c, containerd.AnnotationPrefix+container.Name) {
			behavior, err := containerd.ParseBehavior(a.value)
			if err != nil {
				return v.annotationError(a, err.Error())
			}
			for _, need := range behavior.Needs {
				service := v.serviceAt(need.Address, c.namespace())
				if service == nil {
					return v.annotationError(a, "no Service has the address "+need.Address)
				}
				v.addServiceDependency(c, service)
				v.addAddressedPodDependency(c, need.Address, service)
			}
		}
	}
	return nil
}

// addNamedDependency makes c depend on the workload with the given name or, if there is none, on the Service with that name. A name without a
// namespace is looked up in c's namespace.
func (v *inventory) addNamedDependency(c *workloadCandidate, word string) error {
	matches := func(full string) bool {
		kind, namespace, name := splitWorkloadName(full)
		withoutNamespace := strings.EqualFold(word, name) || strings.EqualFold(word, kind+"/"+name)
		return IsNameOf(word, full) && (!withoutNamespace || namespace == c.namespace())
	}
	var known, found []string
	for _, other := range v.candidates {
		known = append(known, other.Name)
		if matches(other.Name) || slices.ContainsFunc(other.Parts, matches) {
			found = append(found, other.Name)
		}
	}
	for _, other := range v.absentWorkloads {
		known = append(known, other.Name)
		if matches(other.Name) {
			found = append(found, other.Name)
		}
	}
	if len(found) == 1 {
		c.addDependency(Dependency{Name: found[0], AnyOf: found})
		return nil
	}
	for _, service := range listObjects[*corev1.Service](v.clusterState, api.Services) {
		known = append(known, nameOfObject(service))
		if matches(nameOfObject(service)) {
			v.addServiceDependency(c, service)
			return nil
		}
	}
	if len(found) > 1 {
		return fmt.Errorf("%q can mean %s; want one of these names", word, strings.Join(found, " or "))
	}
	var forms []string
	for _, full := range known {
		_, namespace, name := splitWorkloadName(full)
		if name == word && namespace != c.namespace() {
			return fmt.Errorf("no workload or Service %q in the namespace %s (did you mean %q?)", word, c.namespace(), namespace+"/"+name)
		}
		if namespace == c.namespace() {
			forms = append(forms, name)
		}
		forms = append(forms, namespace+"/"+name)
	}
	return fmt.Errorf("no workload or Service %q%s; want NAME or NAMESPACE/NAME", word, source.SuggestClosestWord(word, forms))
}

// serviceAt returns the Service that a pod in the given namespace reaches at HOST:PORT, or nil if there is none. The host is
// a cluster IP, or a name of the form [POD.]SERVICE[.NAMESPACE[.svc...]].
func (v *inventory) serviceAt(address, namespace string) *corev1.Service {
	host, _, _ := strings.Cut(address, ":")
	name, _, _ := strings.Cut(host+".", ".svc.")
	name = strings.TrimSuffix(name, ".")
	_, withoutPod, _ := strings.Cut(name, ".")
	services := listObjects[*corev1.Service](v.clusterState, api.Services)
	for _, wanted := range []string{name + "." + namespace, name, withoutPod + "." + namespace, withoutPod} {
		for _, service := range services {
			if service.Name+"."+service.Namespace == wanted || service.Spec.ClusterIP == host {
				return service
			}
		}
	}
	return nil
}

// addServiceDependency makes a workload depend on the workloads behind a Service.
func (v *inventory) addServiceDependency(c *workloadCandidate, service *corev1.Service) {
	if len(service.Spec.Selector) == 0 {
		v.assumptions = appendMissing(v.assumptions,
			fmt.Sprintf("the Service %s has no selector, so it counts as always available", api.KeyOf(service)))
		return
	}
	if ptr.Deref(service.Spec.InternalTrafficPolicy, "") == corev1.ServiceInternalTrafficPolicyLocal {
		what := fmt.Sprintf("internalTrafficPolicy: Local of the Service %s has no effect on the workloads that need it",
			api.KeyOf(service))
		notice := runner.Notice{What: what, RealEffect: "a pod cannot reach it from a node where none of its pods is ready"}
		if !slices.Contains(v.notices, notice) {
			v.notices = append(v.notices, notice)
		}
	}
	selector := labels.SelectorFromSet(service.Spec.Selector)
	need := Dependency{Name: nameOfObject(service)}
	for _, other := range v.candidates {
		if other.namespace() != service.Namespace {
			continue
		}
		selected := selector.Matches(labels.Set(other.parts[0].template.Labels))
		for _, pod := range other.pods() {
			selected = selected || selector.Matches(labels.Set(pod.Labels))
		}
		if selected {
			need.AnyOf = append(need.AnyOf, other.Name)
		}
	}
	v.addSelectedPodsDependency(c, need, service)
}

// addDependency adds a dependency to the workload, unless it is already listed or the workload is itself one of its providers.
func (c *workloadCandidate) addDependency(need Dependency) {
	known := slices.ContainsFunc(c.Needs, func(other Dependency) bool { return other.Name == need.Name })
	if !known && !slices.Contains(need.AnyOf, c.Name) {
		c.Needs = append(c.Needs, need)
	}
}

// excludeDependents marks a workload as not examined if it has a dependency that no examined workload provides. It then removes the
// unexamined workloads from the providers (Dependency.AnyOf) of every dependency.
func (v *inventory) excludeDependents() {
	examined := map[string]bool{}
	for _, c := range v.candidates {
		examined[c.Name] = c.whyNotExamined == ""
	}
	isExamined := func(name string) bool { return examined[name] || strings.HasPrefix(name, nodeDependencyPrefix) }
	for spreading := true; spreading; {
		spreading = false
		for _, c := range v.candidates {
			i := slices.IndexFunc(c.Needs, func(need Dependency) bool { return !slices.ContainsFunc(need.AnyOf, isExamined) })
			if c.whyNotExamined != "" || i < 0 {
				continue
			}
			c.whyNotExamined = fmt.Sprintf("it needs the Service %s, which selects no workload", ShortName(c.Needs[i].Name))
			if providers := c.Needs[i].AnyOf; len(providers) > 0 {
				c.whyNotExamined = fmt.Sprintf("it needs %s, which is not examined", v.displayName(providers[0]))
			}
			examined[c.Name] = false
			spreading = true
		}
	}
	for _, c := range v.candidates {
		for i := range c.Needs {
			c.Needs[i].AnyOf = slices.DeleteFunc(c.Needs[i].AnyOf, func(name string) bool { return !isExamined(name) })
		}
	}
}
