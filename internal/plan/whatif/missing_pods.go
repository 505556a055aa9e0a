package whatif

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/scenario/dump"
	"ksim/sim/api"
)

// missingPods returns, for each workload, the pods that are not serving and the reason for each.
func (t *podTracker) missingPods() map[string][]MissingPod {
	list, seen := map[string][]MissingPod{}, map[string]bool{}
	for _, obj := range t.clusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		name := t.workloadOf(pod)
		seen[name] = true
		if name == "" || t.workloadByServingPod[pod.UID] != nil {
			continue
		}
		if why := t.whyNotServing(pod); why != "" {
			list[name] = append(list[name], MissingPod{api.KeyOf(pod).String(), why})
		}
	}
	for _, g := range t.sortedWorkloads {
		if !seen[g.name] && strings.HasPrefix(g.name, "pod/") {
			list[g.name] = []MissingPod{{strings.TrimPrefix(g.name, "pod/"), whyNotReplaced(g.owningCustomResource)}}
		}
	}
	return list
}

// unexpectedlyNotReady returns the pods that are Ready in the real cluster but not in its simulated copy, before any
// disruption.
func (t *podTracker) unexpectedlyNotReady(d *dump.Dump) (list []MissingPod) {
	for _, obj := range t.clusterState.Objects(api.Pods) {
		if pod := obj.(*corev1.Pod); d.PodWasReady(pod) && !isServing(pod) {
			list = append(list, MissingPod{api.KeyOf(pod).String(), t.whyNotServing(pod)})
		}
	}
	return list
}

// whyNotServing explains why a pod is not serving. It returns "" if the pod is being replaced by another.
func (t *podTracker) whyNotServing(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Message
		}
	}
	owner, node := metav1.GetControllerOfNoCopy(pod), pod.Spec.NodeName
	dead := node != "" && !t.machinePoweredOn[node]
	switch {
	case dead && owner == nil:
		return whyNotReplaced(dump.OwningCustomResource(pod))
	case dead && owner.Kind == "StatefulSet":
		return "a StatefulSet replaces a pod only after its node has confirmed that it terminated, which a lost node cannot do"
	case dead && pod.DeletionTimestamp == nil:
		return t.whyNotEvicted(pod)
	case dead || pod.DeletionTimestamp != nil:
		return ""
	}
	for _, s := range pod.Status.ContainerStatuses {
		if s.State.Waiting != nil {
			return strings.TrimSuffix(fmt.Sprintf("on %s: %s: %s", node, s.State.Waiting.Reason, s.State.Waiting.Message), ": ")
		}
	}
	return "on " + node + ", not ready yet"
}

// whyNotEvicted explains why a pod is still bound to its lost node.
func (t *podTracker) whyNotEvicted(pod *corev1.Pod) string {
	taint := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	tolerates := api.FindToleration(pod.Spec.Tolerations, taint)
	switch {
	case !t.clusterState.Etcd().Quorum:
		return "etcd has no quorum, so nothing can be replaced"
	case tolerates != nil && tolerates.TolerationSeconds == nil:
		return "it tolerates the taint " + taint.Key + " without tolerationSeconds, so it is never evicted from a lost node"
	case tolerates != nil && *tolerates.TolerationSeconds > defaultTolerationSeconds:
		return fmt.Sprintf("it tolerates the taint %s for %d seconds, and is evicted only then", taint.Key,
			*tolerates.TolerationSeconds)
	}
	return "no pods are evicted while most nodes of the cluster are lost"
}

// defaultTolerationSeconds is how long a pod stays on a lost node by default, as set by the DefaultTolerationSeconds
// admission plugin.
const defaultTolerationSeconds = 300

// whyNotReplaced explains why a pod that belongs to no workload is not replaced. operator is the result of
// dump.OwningCustomResource for the pod.
func whyNotReplaced(operator string) string {
	if operator != "" {
		return "an operator would replace it, and none runs in the copy"
	}
	return "it belongs to no workload, so nothing replaces it"
}

// blockedEvictions returns the pods that a drain left on a node, each with the PodDisruptionBudget that blocks its
// eviction.
func (t *podTracker) blockedEvictions(node string) []BlockedEviction {
	list := []BlockedEviction{}
	name := strings.TrimPrefix(node, "node/")
	for _, obj := range t.clusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		owner := metav1.GetControllerOfNoCopy(pod)
		if pod.Spec.NodeName != name || pod.DeletionTimestamp != nil ||
			owner != nil && (owner.Kind == "DaemonSet" || owner.Kind == "Node") {
			continue
		}
		for _, obj := range t.clusterState.Objects(api.PodDisruptionBudgets) {
			budget := obj.(*policyv1.PodDisruptionBudget)
			if budget.Namespace != pod.Namespace || budget.Status.DisruptionsAllowed > 0 || !pdbSelects(budget, pod) {
				continue
			}
			list = append(list, BlockedEviction{api.KeyOf(pod).String(), t.workloadOf(pod), api.KeyOf(budget).String(), whyPDBBlocks(budget)})
		}
	}
	return list
}

// whyPDBBlocks explains why a PodDisruptionBudget allows no eviction.
func whyPDBBlocks(budget *policyv1.PodDisruptionBudget) string {
	desired, healthy := budget.Status.DesiredHealthy, budget.Status.CurrentHealthy
	if healthy < desired {
		return fmt.Sprintf("requires %d healthy pods and has %d", desired, healthy)
	}
	return fmt.Sprintf("%d of %d healthy pods must stay", desired, healthy)
}

func pdbSelects(budget *policyv1.PodDisruptionBudget, pod *corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}
