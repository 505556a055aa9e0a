package validation

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// Models the validation of the statuses that users and their programs write (pkg/apis/*/validation, pkg/registry/batch/job/strategy.go,
// v1.34). Leaves out: the transitions of container states and of Job conditions, and the statuses of Nodes and Ingresses.

// ValidateClientStatus validates an update of the status subresource, in addition to ValidateUpdate. The simulated components always
// satisfy these rules, and their status updates are most of a cluster's writes, so the server checks them only for other clients.
func ValidateClientStatus(obj, old runtime.Object, minor int) field.ErrorList {
	f := &validator{minor: minor}
	at := field.NewPath("status")
	switch o := obj.(type) {
	case *corev1.Pod:
		f.validatePodStatus(&o.Status, &old.(*corev1.Pod).Status, at)
		f.validateResourceClaimStatuses(o, at.Child("resourceClaimStatuses"))
	case *corev1.Service:
		f.validateLoadBalancerStatus(o, at.Child("loadBalancer", "ingress"))
	case *corev1.Namespace:
		if o.DeletionTimestamp == nil && o.Status.Phase != corev1.NamespaceActive {
			f.addInvalid(at.Child("Phase"), o.Status.Phase, "may only be 'Active' if `deletionTimestamp` is empty")
		}
	case *corev1.ResourceQuota:
		f.validateQuotaResources(o.Status.Hard, at.Child("hard"))
		f.validateQuotaResources(o.Status.Used, at.Child("used"))
	case *corev1.PersistentVolumeClaim:
		f.validateStorageResourceNames(slices.Sorted(maps.Keys(o.Status.AllocatedResources)), at.Child("allocatedResources"))
		f.validateStorageResourceNames(slices.Sorted(maps.Keys(o.Status.AllocatedResourceStatuses)), at.Child("allocatedResourceStatuses"))
	case *corev1.ReplicationController:
		f.validateNonNegative(at.Child("replicas"), int64(o.Status.Replicas))
		f.validateReplicaCount(at.Child("fullyLabeledReplicas"), o.Status.FullyLabeledReplicas, o.Status.Replicas)
		f.validateReplicaCount(at.Child("readyReplicas"), o.Status.ReadyReplicas, o.Status.Replicas)
		f.validateReplicaCount(at.Child("availableReplicas"), o.Status.AvailableReplicas, o.Status.Replicas)
		f.validateAvailableReplicas(o.Status.AvailableReplicas, o.Status.ReadyReplicas)
	case *appsv1.Deployment:
		f.validateNonNegative32(at.Child("collisionCount"), o.Status.CollisionCount)
	case *appsv1.StatefulSet:
		f.validateNonNegative32(at.Child("collisionCount"), o.Status.CollisionCount)
	case *policyv1.PodDisruptionBudget:
		f.add(metavalidation.ValidateConditions(o.Status.Conditions, at.Child("conditions"))...)
		f.validateNonNegative(at.Child("disruptionsAllowed"), int64(o.Status.DisruptionsAllowed))
		f.validateNonNegative(at.Child("currentHealthy"), int64(o.Status.CurrentHealthy))
		f.validateNonNegative(at.Child("desiredHealthy"), int64(o.Status.DesiredHealthy))
		f.validateNonNegative(at.Child("expectedPods"), int64(o.Status.ExpectedPods))
	case *appsv1.DaemonSet:
		f.validateDaemonSetStatus(&o.Status, at)
	case *batchv1.Job:
		f.validateJobStatus(o, at)
	}
	return f.errs
}

func (f *validator) validatePodStatus(s, old *corev1.PodStatus, at *field.Path) {
	if s.NominatedNodeName != "" && s.NominatedNodeName != old.NominatedNodeName {
		f.validateDNSSubdomain(at.Child("nominatedNodeName"), s.NominatedNodeName)
	}
	if f.isAtLeastMinor(immutableQOSClassMinor) && old.QOSClass != "" {
		f.validateImmutable(at.Child("qosClass"), s.QOSClass, old.QOSClass)
	}
	var podIPs, hostIPs []string
	for _, ip := range s.PodIPs {
		podIPs = append(podIPs, ip.IP)
	}
	for _, ip := range s.HostIPs {
		hostIPs = append(hostIPs, ip.IP)
	}
	f.validateDualStackIPs(at.Child("podIPs"), podIPs)
	if len(hostIPs) > 0 && hostIPs[0] != s.HostIP {
		f.addInvalid(at.Child("hostIPs").Index(0).Child("ip"), hostIPs[0], "must be equal to `hostIP`")
	}
	f.validateDualStackIPs(at.Child("hostIPs"), hostIPs)
}

func (f *validator) validateResourceClaimStatuses(p *corev1.Pod, at *field.Path) {
	seen := map[string]bool{}
	for i, status := range p.Status.ResourceClaimStatuses {
		if !slices.ContainsFunc(p.Spec.ResourceClaims, func(c corev1.PodResourceClaim) bool { return c.Name == status.Name }) {
			f.addInvalid(at.Index(i).Child("name"), status.Name, "must match the name of an entry in `spec.resourceClaims`")
		}
		f.validateUnique(at.Index(i).Child("name"), seen, status.Name)
	}
}

func (f *validator) validateStorageResourceNames(names []corev1.ResourceName, at *field.Path) {
	for _, name := range names {
		if name != corev1.ResourceStorage && !isExtendedResource(name) {
			f.add(field.NotSupported(at, name, []corev1.ResourceName{corev1.ResourceStorage}))
		}
	}
}

func (f *validator) validateDualStackIPs(at *field.Path, ips []string) {
	for i, ip := range ips {
		f.validateIP(at.Index(i), ip)
	}
	if !hasOnePerFamily(ips) {
		f.addInvalid(at, ips, "may specify no more than one IP for each IP family")
	}
}

// hasOnePerFamily reports whether a list of addresses or CIDRs has at most one for IPv4 and one for IPv6.
func hasOnePerFamily(list []string) bool {
	return len(list) < 2 || len(list) == 2 && strings.Contains(list[0], ":") != strings.Contains(list[1], ":")
}

func (f *validator) validateLoadBalancerStatus(s *corev1.Service, at *field.Path) {
	if f.isAtLeastMinor(loadBalancerStatusMinor) && s.Spec.Type != corev1.ServiceTypeLoadBalancer && len(s.Status.LoadBalancer.Ingress) > 0 {
		f.addForbidden(at, "may only be used when `spec.type` is 'LoadBalancer'")
		return
	}
	for i, ingress := range s.Status.LoadBalancer.Ingress {
		if ingress.IP != "" {
			f.validateIP(at.Index(i).Child("ip"), ingress.IP)
			validateOptionalEnum(f, at.Index(i).Child("ipMode"), ingress.IPMode, corev1.LoadBalancerIPModeProxy, corev1.LoadBalancerIPModeVIP)
		} else if ingress.IPMode != nil {
			f.addForbidden(at.Index(i).Child("ipMode"), "may not be specified when `ip` is not set")
		}
		if _, err := netip.ParseAddr(ingress.Hostname); err == nil {
			f.addInvalid(at.Index(i).Child("hostname"), ingress.Hostname, "must be a DNS name, not an IP address")
		} else if ingress.Hostname != "" {
			f.validateDNSSubdomain(at.Index(i).Child("hostname"), ingress.Hostname)
		}
	}
}

func (f *validator) validateDaemonSetStatus(s *appsv1.DaemonSetStatus, at *field.Path) {
	f.validateNonNegative(at.Child("currentNumberScheduled"), int64(s.CurrentNumberScheduled))
	f.validateNonNegative(at.Child("numberMisscheduled"), int64(s.NumberMisscheduled))
	f.validateNonNegative(at.Child("desiredNumberScheduled"), int64(s.DesiredNumberScheduled))
	f.validateNonNegative(at.Child("numberReady"), int64(s.NumberReady))
	f.validateNonNegative(at.Child("observedGeneration"), s.ObservedGeneration)
	f.validateNonNegative(at.Child("updatedNumberScheduled"), int64(s.UpdatedNumberScheduled))
	f.validateNonNegative(at.Child("numberAvailable"), int64(s.NumberAvailable))
	f.validateNonNegative(at.Child("numberUnavailable"), int64(s.NumberUnavailable))
	f.validateNonNegative32(at.Child("collisionCount"), s.CollisionCount)
}

func (f *validator) validateJobStatus(j *batchv1.Job, at *field.Path) {
	s := &j.Status
	f.validateNonNegative(at.Child("active"), int64(s.Active))
	f.validateNonNegative(at.Child("succeeded"), int64(s.Succeeded))
	f.validateNonNegative(at.Child("failed"), int64(s.Failed))
	f.validateNonNegative32(at.Child("ready"), s.Ready)
	f.validateNonNegative32(at.Child("terminating"), s.Terminating)
	if uncounted := s.UncountedTerminatedPods; uncounted != nil {
		seen := map[string]bool{}
		for i, uid := range uncounted.Succeeded {
			f.validateUnique(at.Child("uncountedTerminatedPods", "succeeded").Index(i), seen, string(uid))
		}
		for i, uid := range uncounted.Failed {
			f.validateUnique(at.Child("uncountedTerminatedPods", "failed").Index(i), seen, string(uid))
		}
	}
	if !f.isAtLeastMinor(jobStatusRulesMinor) {
		return
	}
	complete := slices.ContainsFunc(s.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobComplete && c.Status == corev1.ConditionTrue
	})
	if s.CompletionTime != nil && !complete {
		f.addInvalid(at.Child("completionTime"), s.CompletionTime, "cannot set completionTime when there is no Complete=True condition")
	}
	if s.FailedIndexes != nil && j.Spec.BackoffLimitPerIndex == nil {
		f.addInvalid(at.Child("failedIndexes"), *s.FailedIndexes, "cannot set non-null failedIndexes when backoffLimitPerIndex is null")
	}
	if j.Spec.Completions != nil {
		if _, err := CountCompletionIndexes(s.CompletedIndexes, int(*j.Spec.Completions)); err != nil {
			f.addInvalid(at.Child("completedIndexes"), s.CompletedIndexes, "error parsing completedIndexes: "+err.Error())
		}
	}
	if ptr.Deref(s.Ready, 0) > s.Active {
		f.addInvalid(at.Child("ready"), *s.Ready, "cannot set more ready pods than active")
	}
}
