package quota

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/api/podresources"
)

// Models the ResourceQuota evaluators (pkg/quota/v1/evaluator/core, apiserver pkg/quota/v1/generic, v1.36). Leaves out:
// resource claims.

const (
	countPrefix       = "count/"
	requestPrefix     = "requests."
	storageClassInfix = ".storageclass.storage.k8s.io/"
)

// legacyCountNames maps resources to the object count quota names that predate the count/ prefix.
var legacyCountNames = map[schema.GroupResource]corev1.ResourceName{
	api.ConfigMaps.GroupResource(): corev1.ResourceConfigMaps, api.Secrets.GroupResource(): corev1.ResourceSecrets,
	api.ResourceQuotas.GroupResource():         corev1.ResourceQuotas,
	api.ReplicationControllers.GroupResource(): corev1.ResourceReplicationControllers,
	api.Services.GroupResource():               corev1.ResourceServices,
	api.PersistentVolumeClaims.GroupResource(): corev1.ResourcePersistentVolumeClaims,
}

var podResourceNames = []corev1.ResourceName{corev1.ResourcePods, corev1.ResourceCPU, corev1.ResourceMemory,
	corev1.ResourceEphemeralStorage, corev1.ResourceRequestsCPU, corev1.ResourceRequestsMemory,
	corev1.ResourceRequestsEphemeralStorage, corev1.ResourceLimitsCPU, corev1.ResourceLimitsMemory,
	corev1.ResourceLimitsEphemeralStorage}

// TracksResource reports whether objects of resource r count toward the named hard limit of a quota (upstream's
// MatchingResources).
func TracksResource(r *api.Resource, name corev1.ResourceName) bool {
	kind, text := r.GroupResource(), string(name)
	if text == countPrefix+kind.String() || legacyCountNames[kind] == name {
		return true
	}
	switch r {
	case api.Pods:
		extended, request := strings.CutPrefix(text, requestPrefix)
		return slices.Contains(podResourceNames, name) || request && strings.Contains(extended, "/") ||
			strings.HasPrefix(extended, corev1.ResourceHugePagesPrefix)
	case api.Services:
		return name == corev1.ResourceServicesNodePorts || name == corev1.ResourceServicesLoadBalancers
	case api.PersistentVolumeClaims:
		return name == corev1.ResourceRequestsStorage || strings.Contains(text, storageClassInfix)
	}
	return false
}

// MatchesScopes reports whether a quota's scopes include an object.
func MatchesScopes(q *corev1.ResourceQuota, obj api.Object) bool {
	for _, scope := range q.Spec.Scopes {
		if !inScope(obj, corev1.ScopedResourceSelectorRequirement{ScopeName: scope, Operator: corev1.ScopeSelectorOpExists}) {
			return false
		}
	}
	if q.Spec.ScopeSelector != nil {
		for _, selector := range q.Spec.ScopeSelector.MatchExpressions {
			if !inScope(obj, selector) {
				return false
			}
		}
	}
	return true
}

func inScope(obj api.Object, s corev1.ScopedResourceSelectorRequirement) bool {
	switch o := obj.(type) {
	case *corev1.Pod:
		return podIsInScope(o, s)
	case *corev1.PersistentVolumeClaim:
		return s.ScopeName == corev1.ResourceQuotaScopeVolumeAttributesClass && selectsClass(s, ptr.Deref(o.Spec.VolumeAttributesClassName, ""))
	}
	return false
}

// selectsClass reports whether a requirement selects the name of a PriorityClass or VolumeAttributesClass. class is "" for none.
func selectsClass(s corev1.ScopedResourceSelectorRequirement, class string) bool {
	switch s.Operator {
	case corev1.ScopeSelectorOpExists:
		return class != ""
	case corev1.ScopeSelectorOpDoesNotExist:
		return class == ""
	case corev1.ScopeSelectorOpNotIn:
		return !slices.Contains(s.Values, class)
	}
	return class != "" && slices.Contains(s.Values, class)
}

// InTerminatingScope reports whether a pod is in the scope Terminating: it has a deadline.
func InTerminatingScope(pod *corev1.Pod) bool {
	return pod.Spec.ActiveDeadlineSeconds != nil && *pod.Spec.ActiveDeadlineSeconds >= 0
}

func podIsInScope(pod *corev1.Pod, s corev1.ScopedResourceSelectorRequirement) bool {
	switch s.ScopeName {
	case corev1.ResourceQuotaScopeTerminating:
		return InTerminatingScope(pod)
	case corev1.ResourceQuotaScopeNotTerminating:
		return !InTerminatingScope(pod)
	case corev1.ResourceQuotaScopeBestEffort:
		return api.QOSOf(pod) == corev1.PodQOSBestEffort
	case corev1.ResourceQuotaScopeNotBestEffort:
		return api.QOSOf(pod) != corev1.PodQOSBestEffort
	case corev1.ResourceQuotaScopePriorityClass:
		return selectsClass(s, pod.Spec.PriorityClassName)
	case corev1.ResourceQuotaScopeCrossNamespacePodAffinity:
		return hasCrossNamespaceAffinity(pod.Spec.Affinity)
	}
	return false
}

func hasCrossNamespaceAffinity(a *corev1.Affinity) bool {
	if a == nil {
		return false
	}
	var terms []corev1.PodAffinityTerm
	var weighted []corev1.WeightedPodAffinityTerm
	if a.PodAffinity != nil {
		terms = append(terms, a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution...)
		weighted = append(weighted, a.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution...)
	}
	if a.PodAntiAffinity != nil {
		terms = append(terms, a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution...)
		weighted = append(weighted, a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution...)
	}
	for _, w := range weighted {
		terms = append(terms, w.PodAffinityTerm)
	}
	return slices.ContainsFunc(terms, func(t corev1.PodAffinityTerm) bool {
		return len(t.Namespaces) != 0 || t.NamespaceSelector != nil
	})
}

// Usage returns an object's quota usage under every applicable resource name. now is used to detect pods past their
// deletion grace period, which count only toward count/pods.
func Usage(r *api.Resource, obj api.Object, now time.Time) corev1.ResourceList {
	one := *resource.NewQuantity(1, resource.DecimalSI)
	kind := r.GroupResource()
	use := corev1.ResourceList{corev1.ResourceName(countPrefix + kind.String()): one}
	if alias := legacyCountNames[kind]; alias != "" {
		use[alias] = one
	}
	switch o := obj.(type) {
	case *corev1.Pod:
		if CountsTowardQuota(o, now) {
			use[corev1.ResourcePods] = one
			requests, limits := podresources.Total(&o.Spec, podresources.Requests), podresources.Total(&o.Spec, podresources.Limits)
			addOverhead(requests, limits, o.Spec.Overhead)
			addComputeUsage(use, requests, limits)
		}
	case *corev1.Service:
		ports := 0
		allocatesAll := o.Spec.Type == corev1.ServiceTypeNodePort ||
			o.Spec.Type == corev1.ServiceTypeLoadBalancer && ptr.Deref(o.Spec.AllocateLoadBalancerNodePorts, true)
		for _, port := range o.Spec.Ports {
			if allocatesAll || port.NodePort != 0 {
				ports++
			}
		}
		if o.Spec.Type == corev1.ServiceTypeLoadBalancer {
			use[corev1.ResourceServicesLoadBalancers] = one
		}
		if ports > 0 {
			use[corev1.ResourceServicesNodePorts] = *resource.NewQuantity(int64(ports), resource.DecimalSI)
		}
	case *corev1.PersistentVolumeClaim:
		class := api.StorageClassOfClaim(o)
		if class != "" {
			use[corev1.ResourceName(class+storageClassInfix+string(corev1.ResourcePersistentVolumeClaims))] = one
		}
		if storage, has := o.Spec.Resources.Requests[corev1.ResourceStorage]; has {
			use[corev1.ResourceRequestsStorage] = storage
			if class != "" {
				use[corev1.ResourceName(class+storageClassInfix+string(corev1.ResourceRequestsStorage))] = storage
			}
		}
	}
	return use
}

// CountsTowardQuota reports whether a pod counts toward quota: it is not terminal and not past its deletion grace period
// (upstream's QuotaV1Pod).
func CountsTowardQuota(pod *corev1.Pod, now time.Time) bool {
	if pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded {
		return false
	}
	grace := pod.DeletionGracePeriodSeconds
	return pod.DeletionTimestamp == nil || grace == nil ||
		!now.After(pod.DeletionTimestamp.Add(time.Duration(*grace)*time.Second))
}

// addOverhead adds the overhead of a pod's RuntimeClass to its requests, and to those limits that it has.
func addOverhead(requests, limits, overhead corev1.ResourceList) {
	podresources.Add(requests, overhead)
	for name, amount := range overhead { // any order: each resource is updated independently
		if limit := limits[name]; !limit.IsZero() {
			podresources.Add(limits, corev1.ResourceList{name: amount})
		}
	}
}

// addComputeUsage adds requests and limits to use under their quota names, such as requests.cpu.
func addComputeUsage(use, requests, limits corev1.ResourceList) {
	for key, value := range requests { // any order: entries are copied into another map
		switch {
		case key == corev1.ResourceCPU || key == corev1.ResourceMemory || key == corev1.ResourceEphemeralStorage,
			strings.HasPrefix(string(key), corev1.ResourceHugePagesPrefix):
			use[key], use[requestPrefix+key] = value, value
		case strings.Contains(string(key), "/"):
			use[requestPrefix+key] = value
		}
	}
	for key, value := range limits { // any order: entries are copied into another map
		if key == corev1.ResourceCPU || key == corev1.ResourceMemory || key == corev1.ResourceEphemeralStorage {
			use["limits."+key] = value
		}
	}
}

// UnspecifiedRequiredResources returns, sorted, the resources that a quota requires on every container but some containers omit, as
// in "limits.cpu for: web". Only CPU and memory are required (upstream's podEvaluator.Constraints).
func UnspecifiedRequiredResources(pod *corev1.Pod, names []corev1.ResourceName) []string {
	if r := pod.Spec.Resources; r != nil && len(r.Requests)+len(r.Limits) > 0 {
		return nil
	}
	var missing []string
	for _, wanted := range names {
		what := strings.TrimPrefix(strings.TrimPrefix(string(wanted), requestPrefix), "limits.")
		if what != string(corev1.ResourceCPU) && what != string(corev1.ResourceMemory) {
			continue
		}
		var containers []string
		for _, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
			use := corev1.ResourceList{}
			addComputeUsage(use, c.Resources.Requests, c.Resources.Limits)
			if _, specified := use[wanted]; !specified {
				containers = append(containers, c.Name)
			}
		}
		slices.Sort(containers)
		if len(containers) > 0 {
			missing = append(missing, string(wanted)+" for: "+strings.Join(containers, ","))
		}
	}
	slices.Sort(missing)
	return missing
}
