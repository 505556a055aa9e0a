package warnings

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim/api"
)

// ForObject returns the warnings that an API server of the given release sends when obj is created or its spec changes.
func ForObject(release *api.Release, obj runtime.Object) []string {
	template := func(t *corev1.PodTemplateSpec, at ...string) []string {
		path := field.NewPath(at[0], at[1:]...)
		return podWarnings(release, &t.ObjectMeta, &t.Spec, path)
	}
	switch o := obj.(type) {
	case *corev1.Service:
		return serviceWarnings(release, o)
	case *corev1.Pod:
		return podWarnings(release, &o.ObjectMeta, &o.Spec, nil)
	case *appsv1.Deployment:
		return template(&o.Spec.Template, "spec", "template")
	case *appsv1.ReplicaSet:
		return template(&o.Spec.Template, "spec", "template")
	case *appsv1.StatefulSet:
		return template(&o.Spec.Template, "spec", "template")
	case *appsv1.DaemonSet:
		return template(&o.Spec.Template, "spec", "template")
	case *corev1.ReplicationController:
		if o.Spec.Template != nil {
			return template(o.Spec.Template, "spec", "template")
		}
	case *batchv1.Job:
		return template(&o.Spec.Template, "spec", "template")
	case *batchv1.CronJob:
		return template(&o.Spec.JobTemplate.Spec.Template, "spec", "jobTemplate", "spec", "template")
	}
	return nil
}

// deprecatedNodeLabels lists the node labels that have been renamed, with their warnings (pkg/api/node/util.go).
var deprecatedNodeLabels = [...][2]string{
	{"beta.kubernetes.io/arch", `deprecated since v1.14; use "kubernetes.io/arch" instead`},
	{"beta.kubernetes.io/os", `deprecated since v1.14; use "kubernetes.io/os" instead`},
	{"failure-domain.beta.kubernetes.io/region", `deprecated since v1.17; use "topology.kubernetes.io/region" instead`},
	{"failure-domain.beta.kubernetes.io/zone", `deprecated since v1.17; use "topology.kubernetes.io/zone" instead`},
	{"beta.kubernetes.io/instance-type", `deprecated since v1.17; use "node.kubernetes.io/instance-type" instead`},
}

func deprecatedLabelMessage(key string) string {
	for _, l := range deprecatedNodeLabels {
		if l[0] == key {
			return l[1]
		}
	}
	return ""
}

// deprecatedAnnotations lists the pod annotations that were replaced by fields, with their warnings.
var deprecatedAnnotations = [...][2]string{
	{"scheduler.alpha.kubernetes.io/critical-pod",
		`non-functional in v1.16+; use the "priorityClassName" field instead`},
	{"security.alpha.kubernetes.io/sysctls", `non-functional in v1.11+; use the "sysctls" field instead`},
	{"security.alpha.kubernetes.io/unsafe-sysctls", `non-functional in v1.11+; use the "sysctls" field instead`},
}

func podWarnings(release *api.Release, meta *metav1.ObjectMeta, spec *corev1.PodSpec, at *field.Path) (all []string) {
	if !release.Warnings.Pods {
		return nil
	}
	warn := func(where *field.Path, format string, args ...any) {
		all = append(all, where.String()+": "+fmt.Sprintf(format, args...))
	}
	for _, l := range deprecatedNodeLabels {
		if _, exists := spec.NodeSelector[l[0]]; exists {
			warn(at.Child("spec", "nodeSelector").Key(l[0]), "%s", l[1])
		}
	}
	if a := spec.Affinity; a != nil && a.NodeAffinity != nil {
		warnNodeAffinity(a.NodeAffinity, at.Child("spec", "affinity", "nodeAffinity"), warn)
	}
	for i := range spec.TopologySpreadConstraints {
		c := &spec.TopologySpreadConstraints[i]
		fieldPath := at.Child("spec", "topologySpreadConstraints").Index(i)
		if why := deprecatedLabelMessage(c.TopologyKey); why != "" {
			warn(fieldPath.Child("topologyKey"), "%s is %s", c.TopologyKey, why)
		}
		if c.LabelSelector == nil {
			warn(fieldPath.Child("labelSelector"), "a null labelSelector results in matching no pod")
		}
	}
	annotations := at.Child("metadata", "annotations")
	for _, a := range deprecatedAnnotations {
		if _, exists := meta.Annotations[a[0]]; exists {
			warn(annotations.Key(a[0]), "%s", a[1])
		}
	}
	warnSeccomp(release, meta, spec, annotations, warn)
	eachContainer(spec, at.Child("spec"), func(c *corev1.Container, fieldPath *field.Path) {
		warnContainer(release, c, fieldPath, warn)
	})
	if release.Warnings.DuplicatePorts {
		warnPorts(release, spec, at.Child("spec"), warn)
	}
	if g := spec.TerminationGracePeriodSeconds; g != nil && *g < 0 {
		warn(at.Child("spec", "terminationGracePeriodSeconds"),
			"must be >= 0; negative values are invalid and will be treated as 1")
	}
	return all
}

// warnFunc adds a warning about a field.
type warnFunc func(where *field.Path, format string, args ...any)

func warnNodeAffinity(a *corev1.NodeAffinity, at *field.Path, warn warnFunc) {
	term := func(t *corev1.NodeSelectorTerm, fieldPath *field.Path) {
		for i, e := range t.MatchExpressions {
			if why := deprecatedLabelMessage(e.Key); why != "" {
				warn(fieldPath.Child("matchExpressions").Index(i).Child("key"), "%s is %s", e.Key, why)
			}
		}
	}
	if required := a.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
		fieldPath := at.Child("requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
		for i := range required.NodeSelectorTerms {
			term(&required.NodeSelectorTerms[i], fieldPath.Index(i))
		}
	}
	for i := range a.PreferredDuringSchedulingIgnoredDuringExecution {
		term(&a.PreferredDuringSchedulingIgnoredDuringExecution[i].Preference,
			at.Child("preferredDuringSchedulingIgnoredDuringExecution").Index(i).Child("preference"))
	}
}

// warnSeccomp warns about the seccomp annotations that the seccompProfile field replaced.
func warnSeccomp(release *api.Release, meta *metav1.ObjectMeta, spec *corev1.PodSpec, annotations *field.Path, warn warnFunc) {
	words := `non-functional in v1.27+; use the "seccompProfile" field instead`
	if !release.Warnings.SeccompNonFunctional {
		words = `deprecated since v1.19, non-functional in v1.27+; use the "seccompProfile" field instead`
	}
	if _, exists := meta.Annotations[corev1.SeccompPodAnnotationKey]; exists &&
		(spec.SecurityContext == nil || spec.SecurityContext.SeccompProfile == nil) {
		warn(annotations.Key(corev1.SeccompPodAnnotationKey), "%s", words)
	}
	eachContainer(spec, nil, func(c *corev1.Container, _ *field.Path) {
		key := corev1.SeccompContainerAnnotationKeyPrefix + c.Name
		if _, exists := meta.Annotations[key]; exists &&
			(c.SecurityContext == nil || c.SecurityContext.SeccompProfile == nil) {
			warn(annotations.Key(key), "%s", words)
		}
	})
}

func eachContainer(spec *corev1.PodSpec, at *field.Path, do func(*corev1.Container, *field.Path)) {
	for i := range spec.InitContainers {
		do(&spec.InitContainers[i], at.Child("initContainers").Index(i))
	}
	for i := range spec.Containers {
		do(&spec.Containers[i], at.Child("containers").Index(i))
	}
}

// hasFraction reports whether a quantity that is not negative is less than its Value, which rounds up to a whole number. MilliValue
// cannot tell that, because it overflows at about 10P.
func hasFraction(quantity resource.Quantity) bool { return quantity.CmpInt64(quantity.Value()) < 0 }

func warnContainer(release *api.Release, c *corev1.Container, at *field.Path, warn warnFunc) {
	for _, list := range []struct {
		name   string
		values corev1.ResourceList
	}{{"limits", c.Resources.Limits}, {"requests", c.Resources.Requests}} {
		if value, ok := list.values[corev1.ResourceMemory]; ok && hasFraction(value) {
			warn(at.Child("resources", list.name).Key(string(corev1.ResourceMemory)),
				"fractional byte value %q is invalid, must be an integer", value.String())
		}
	}
	hides := "hides previous definition of %q"
	if release.Warnings.DuplicatePorts {
		hides += ", which may be dropped when using apply"
	}
	for i, e := range c.Env {
		reference := "$(" + e.Name + ")"
		if slices.ContainsFunc(c.Env[:i], func(other corev1.EnvVar) bool { return other.Name == e.Name }) &&
			(e.ValueFrom != nil || e.Value == reference || !strings.Contains(e.Value, reference)) {
			warn(at.Child("env").Index(i), hides, e.Name)
		}
	}
}

// warnPorts warns about conflicting container ports within a pod.
func warnPorts(release *api.Release, spec *corev1.PodSpec, at *field.Path, warn warnFunc) {
	type block struct {
		port corev1.ContainerPort
		at   *field.Path
	}
	var before []block
	eachContainer(spec, at, func(c *corev1.Container, fieldPath *field.Path) {
		for i, port := range c.Ports {
			b := block{port, fieldPath.Child("ports").Index(i)}
			if port.HostIP != "" && port.HostPort == 0 {
				warn(b.at, "hostIP set without hostPort: %+v", port)
			}
			for _, other := range before {
				o := other.port
				switch {
				case o.ContainerPort != port.ContainerPort || o.Protocol != port.Protocol:
				case o.HostIP == port.HostIP && o.HostPort == port.HostPort:
					warn(b.at, "duplicate port definition with %s", other.at)
				case o.HostPort == 0 || port.HostPort == 0:
					warn(b.at, "overlapping port definition with %s", other.at)
				case o.HostPort == port.HostPort && (o.HostIP == "") != (port.HostIP == ""):
					warn(b.at, "dangerously ambiguous port definition with %s", other.at)
				}
			}
			before = append(before, b)
		}
	})
	if !release.Warnings.DuplicatePortNames {
		return
	}
	for i, b := range before {
		first := slices.IndexFunc(before[:i], func(o block) bool { return o.port.Name == b.port.Name })
		if b.port.Name != "" && first >= 0 {
			warn(b.at, "duplicate port name %q with %s, services and probes that select ports by name will use %[2]s",
				b.port.Name, before[first].at)
		}
	}
}

func serviceWarnings(release *api.Release, s *corev1.Service) (all []string) {
	warn := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	address := func(name string, index int, value string) {
		at := field.NewPath("spec", name)
		if index >= 0 {
			at = at.Index(index)
		}
		// Skip invalid IPs, which GetWarningsForIP would log to standard error.
		if len(validation.IsValidIPForLegacyField(at, value, false, nil)) == 0 {
			all = append(all, validation.GetWarningsForIP(at, value)...)
		}
	}
	if _, exists := s.Annotations[corev1.DeprecatedAnnotationTopologyAwareHints]; exists && release.Warnings.TopologyHints {
		warn("annotation %s is deprecated, please use %s instead", corev1.DeprecatedAnnotationTopologyAwareHints,
			corev1.AnnotationTopologyMode)
	}
	if release.Warnings.HeadlessServices && s.Spec.Type == corev1.ServiceTypeClusterIP && s.Spec.ClusterIP == corev1.ClusterIPNone {
		if s.Spec.LoadBalancerIP != "" {
			warn("spec.loadBalancerIP is ignored for headless services")
		}
		if len(s.Spec.ExternalIPs) > 0 {
			warn("spec.externalIPs is ignored for headless services")
		}
		if s.Spec.SessionAffinity == corev1.ServiceAffinityClientIP || release.Warnings.HeadlessWarnsOnAffinityNone {
			warn("spec.SessionAffinity is ignored for headless services")
		}
	}
	if release.Warnings.ServiceIPs {
		for i, ip := range s.Spec.ExternalIPs {
			address("externalIPs", i, ip)
		}
		if release.Warnings.ExternalIPsDeprecated && len(s.Spec.ExternalIPs) > 0 {
			warn("spec.externalIPs is deprecated and may no longer be implemented in some clusters")
		}
		if s.Spec.LoadBalancerIP != "" {
			address("loadBalancerIP", -1, s.Spec.LoadBalancerIP)
		}
	}
	if release.Warnings.ExternalName {
		if s.Spec.Type == corev1.ServiceTypeExternalName && len(s.Spec.ExternalIPs) > 0 {
			warn("spec.externalIPs is ignored when spec.type is %q", corev1.ServiceTypeExternalName)
		}
		if s.Spec.Type != corev1.ServiceTypeExternalName && s.Spec.ExternalName != "" {
			warn("spec.externalName is ignored when spec.type is not %q", corev1.ServiceTypeExternalName)
		}
	}
	return all
}
