package whatif

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/controlplane/controllers/endpointslice"
)

// addNotice records something that is not modeled, unless it has been recorded already.
func (v *inventory) addNotice(what, realEffect string) {
	if notice := (runner.Notice{What: what, RealEffect: realEffect}); !slices.Contains(v.notices, notice) {
		v.notices = append(v.notices, notice)
	}
}

// noteAbsentControllers adds a notice if pods from a manifest wait for a component that is not simulated: a custom scheduler, or the
// controller of a scheduling gate or readiness gate.
func (v *inventory) noteAbsentControllers(c *workloadCandidate) {
	if !slices.ContainsFunc(c.Parts, v.isInManifests) {
		return
	}
	for _, pod := range c.pods() {
		if v.dump != nil && v.dump.PodFailure(pod) != "" {
			continue
		}
		var absent string
		switch latest := v.latestVersionOf(pod); {
		case len(latest.Spec.SchedulingGates) > 0:
			absent = "the controller of the scheduling gate " + latest.Spec.SchedulingGates[0].Name
		case latest.Spec.NodeName == "" && !usesDefaultScheduler(latest):
			absent = "the scheduler " + latest.Spec.SchedulerName
		case runner.BlockingReadinessGate(latest) != "":
			absent = "the controller of the readiness gate " + runner.BlockingReadinessGate(latest)
		default:
			continue
		}
		v.addNotice(fmt.Sprintf("%s does not run in the copy, so the new pods of %s never become ready", absent, v.displayName(c.Name)),
			"they may in a cluster that runs it")
	}
}

// noteDependencyObstacles adds notices for NetworkPolicies and unknown target ports that may keep a workload from reaching its
// dependencies. A dependency does not specify a port, so the simulation treats it as available whenever it has ready pods.
func (v *inventory) noteDependencyObstacles(c *workloadCandidate) {
	for _, need := range c.Needs {
		for _, provider := range v.candidates {
			if slices.Contains(need.AnyOf, provider.Name) {
				v.noteNetworkPolicies(c, networkingv1.PolicyTypeEgress)
				v.noteNetworkPolicies(provider, networkingv1.PolicyTypeIngress)
				v.noteUnknownTargetPorts(need, provider)
			}
		}
	}
}

// noteNetworkPolicies adds a notice for each NetworkPolicy that isolates pods of a workload in the given direction.
func (v *inventory) noteNetworkPolicies(c *workloadCandidate, direction networkingv1.PolicyType) {
	for _, policy := range listObjects[*networkingv1.NetworkPolicy](v.clusterState, api.NetworkPolicies) {
		if policy.Namespace != c.namespace() || !slices.Contains(policy.Spec.PolicyTypes, direction) {
			continue
		}
		selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
		if err == nil && slices.ContainsFunc(c.pods(), func(pod *corev1.Pod) bool { return selector.Matches(labels.Set(pod.Labels)) }) {
			v.addNotice(fmt.Sprintf("the NetworkPolicy %s has no effect on whether a dependency counts as available", api.KeyOf(policy)),
				"it may block the connections between a workload and one that it needs")
		}
	}
}

// noteUnknownTargetPorts checks a Service that a workload depends on. It adds a notice for each named targetPort that no pod of provider, a
// workload behind the Service, declares.
func (v *inventory) noteUnknownTargetPorts(need Dependency, provider *workloadCandidate) {
	pods := provider.pods()
	for _, service := range listObjects[*corev1.Service](v.clusterState, api.Services) {
		if service.Namespace != provider.namespace() || nameOfObject(service) != need.Name {
			continue
		}
		for _, port := range service.Spec.Ports {
			hasPort := func(pod *corev1.Pod) bool { return endpointslice.FindPort(pod, &port) != 0 }
			if len(pods) > 0 && !slices.ContainsFunc(pods, hasPort) {
				what := fmt.Sprintf("the Service %s counts as available, although no pod of %s has its targetPort %s",
					api.KeyOf(service), v.displayName(provider.Name), port.TargetPort.String())
				v.addNotice(what, fmt.Sprintf("connections to its port %d do not reach those pods", port.Port))
			}
		}
	}
}
