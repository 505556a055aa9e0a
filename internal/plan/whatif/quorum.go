package whatif

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim/api"
)

// minQuorumMembers is the size of the smallest group that can lose a member and keep a majority.
const minQuorumMembers = 3

func majorityOf(members int) int { return members/2 + 1 }

// findQuorum sets a workload's quorum from its ksim.dev/quorum annotation or, without one, from its PodDisruptionBudgets.
func (v *inventory) findQuorum(c *workloadCandidate) error {
	annotations := v.annotations(c, scenario.QuorumAnnotation)
	if len(annotations) == 0 {
		v.inferQuorum(c)
		return nil
	}
	for i, a := range annotations {
		quorum, valid := parseQuorum(a.value, c.Replicas)
		switch {
		case !valid:
			return v.annotationError(a, "want a number of pods, majority or none")
		case i > 0 && quorum != c.Quorum:
			return v.annotationError(a, fmt.Sprintf("%s has %q; want the same value on both", annotations[0].object, annotations[0].value))
		}
		c.Quorum = quorum
	}
	return nil
}

// parseQuorum parses the value of the ksim.dev/quorum annotation, for a workload with the given number of replicas.
func parseQuorum(value string, replicas int) (quorum int, valid bool) {
	switch value {
	case "none":
		return 0, true
	case "majority":
		return majorityOf(replicas), true
	}
	quorum, err := strconv.Atoi(value)
	return quorum, err == nil && quorum > 0
}

// inferQuorum sets a workload's quorum to a majority of its pods if it has the PodDisruptionBudget that kubernetes.io recommends for
// quorum-based applications ("Specifying a Disruption Budget for your Application"): maxUnavailable 1, or minAvailable set to the
// quorum. Stateless Deployments often have maxUnavailable 1 as well, so for them only the second form counts.
//
// A change does not take away a StatefulSet's need for a majority, so its previous size and its previous budgets count, too.
func (v *inventory) inferQuorum(c *workloadCandidate) {
	if c.Replicas < minQuorumMembers-1 || hasKind(c.Name, "daemonset") {
		return
	}
	previousSize := cmp.Or(v.statefulSetReplicasBeforeChange(c), c.Replicas)
	members := c.Replicas
	if members < minQuorumMembers {
		members = previousSize
	}
	for _, budget := range listObjects[*policyv1.PodDisruptionBudget](v.clusterState, api.PodDisruptionBudgets) {
		if v.suggestsQuorum(budget, c, members) || hasKind(c.Name, "statefulset") && v.suggestsQuorum(v.budgetBeforeChange(budget), c, previousSize) {
			c.Quorum = majorityOf(c.Replicas)
			c.QuorumIsInferred = true
			return
		}
	}
}

// suggestsQuorum reports whether a PodDisruptionBudget protects the majority of a workload, if that had the given number of replicas.
func (v *inventory) suggestsQuorum(budget *policyv1.PodDisruptionBudget, c *workloadCandidate, members int) bool {
	if members < minQuorumMembers || budget == nil || !c.isCoveredBy(budget) {
		return false
	}
	covered := v.replicasCoveredBy(budget) + members - c.Replicas
	first := c.parts[0].name
	if isStateless := hasKind(first, "replicaset", "replicationcontroller") || hasKind(first, "deployment") && len(c.parts) == 1; isStateless {
		least := budget.Spec.MinAvailable
		return covered == c.Replicas && least != nil && *least == intstr.FromInt(majorityOf(members))
	}
	return members-disruptionsAllowed(budget, covered) >= majorityOf(members)
}

// budgetBeforeChange returns the version of a PodDisruptionBudget from before the proposed change, or nil if the change creates it.
func (v *inventory) budgetBeforeChange(budget *policyv1.PodDisruptionBudget) *policyv1.PodDisruptionBudget {
	for _, obj := range v.manifests {
		if obj.InProposedChange && obj.Kind == "PodDisruptionBudget" && obj.Namespace == budget.Namespace && obj.Name == budget.Name {
			previous, _ := obj.Previous.(*policyv1.PodDisruptionBudget)
			return previous
		}
	}
	return budget
}

// statefulSetReplicasBeforeChange returns the replica count that a StatefulSet had before the manifests were applied. It returns 0 if
// the workload is not a StatefulSet that the manifests update.
func (v *inventory) statefulSetReplicasBeforeChange(c *workloadCandidate) int {
	for _, obj := range v.manifests {
		if set, isSet := obj.Previous.(*appsv1.StatefulSet); isSet && nameOfObject(set) == c.Name {
			return int(ptr.Deref(set.Spec.Replicas, 1))
		}
	}
	return 0
}

// AdoptInferredQuorums sets the quorum of a workload in b to a majority if it has no quorum in b, but one was inferred for it in other.
// If a change adds a PodDisruptionBudget that reveals a quorum, the workload needed that quorum before the change, too.
func (b *Baseline) AdoptInferredQuorums(other *Baseline) {
	for i := range b.Workloads {
		w := &b.Workloads[i]
		if same := other.Find(w.Name); same != nil && same.QuorumIsInferred && w.Quorum == 0 {
			w.Quorum = min(majorityOf(w.Replicas), w.Wanted)
		}
	}
}

// isCoveredBy reports whether a PodDisruptionBudget selects all pods of a workload.
func (c *workloadCandidate) isCoveredBy(budget *policyv1.PodDisruptionBudget) bool {
	if budget.Namespace != c.namespace() {
		return false
	}
	pods := c.pods()
	return len(pods) > 0 && !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return !pdbSelects(budget, pod) })
}

// replicasCoveredBy returns the number of replicas of all workloads that a PodDisruptionBudget covers. The PDB's status cannot be used
// for this, because the simulated disruption controller cannot count the replicas of a custom resource.
func (v *inventory) replicasCoveredBy(budget *policyv1.PodDisruptionBudget) int {
	replicas := 0
	for _, c := range v.candidates {
		if c.isCoveredBy(budget) {
			replicas += c.Replicas
		}
	}
	return replicas
}

// disruptionsAllowed returns how many of the given number of healthy pods a PodDisruptionBudget allows to be evicted. Percentages are
// rounded up, as in the disruption controller.
func disruptionsAllowed(budget *policyv1.PodDisruptionBudget, replicas int) int {
	if unavailable, err := intstr.GetScaledValueFromIntOrPercent(budget.Spec.MaxUnavailable, replicas, true); err == nil {
		return unavailable
	}
	if available, err := intstr.GetScaledValueFromIntOrPercent(budget.Spec.MinAvailable, replicas, true); err == nil {
		return replicas - available
	}
	return replicas
}
