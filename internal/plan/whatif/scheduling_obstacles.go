package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/plugins"
)

// Rule names what keeps a pod from running. It is one of the constants below or, in a NoRoomReason, may be the name of a resource such as
// "cpu".
type Rule string

// The rules that the scheduler's filter plugins enforce.
const (
	RuleTaint        Rule = "taint"
	RuleNodeAffinity Rule = "node affinity"
	RuleHostPort     Rule = "host port"
	RuleSize         Rule = "size" // the pod is too large even for an empty node
	RuleVolume       Rule = "volume"
	RuleSpread       Rule = "spread"
	RulePodAffinity  Rule = "pod affinity"
	RuleAntiAffinity Rule = "anti-affinity"
)

// The rules that do not come from the scheduler's filter plugins.
const (
	RuleQuota        Rule = "quota"         // a ResourceQuota forbids the replacement pod
	RuleAdmission    Rule = "admission"     // another admission plugin or a webhook rejects the replacement pod
	RuleStatefulSet  Rule = "StatefulSet"   // the pod on the lost node must be gone before it is replaced
	RuleJob          Rule = "Job"           // the Job has failed, or it replaces only failed pods and the lost one stays Terminating
	RuleNoController Rule = "no controller" // nothing creates a replacement
	RuleNotEvicted   Rule = "not evicted"   // the pod stays on the lost node
	RuleNotReady     Rule = "not ready"     // the replacement has a node, but does not become ready
	RuleScheduler    Rule = "scheduler"     // the pod is not scheduled, for a reason that no other rule covers
	RuleControlPlane Rule = "control plane" // the API is down
	RuleNodePool     Rule = "node pool"     // no surviving node is of the kind that the pod needs
	RulePreemption   Rule = "preemption"    // a pod without a controller was preempted
)

var ruleOfConstraint = map[plugins.Constraint]Rule{
	plugins.OtherConstraint:           RuleScheduler,
	plugins.TaintConstraint:           RuleTaint,
	plugins.NodeAffinityConstraint:    RuleNodeAffinity,
	plugins.HostPortConstraint:        RuleHostPort,
	plugins.ResourceConstraint:        RuleSize,
	plugins.VolumeConstraint:          RuleVolume,
	plugins.TopologySpreadConstraint:  RuleSpread,
	plugins.PodAffinityConstraint:     RulePodAffinity,
	plugins.PodAntiAffinityConstraint: RuleAntiAffinity,
}

// ObstacleRules returns the rules that a SchedulingObstacle can have.
func ObstacleRules() []Rule {
	return []Rule{RuleSpread, RuleAntiAffinity, RulePodAffinity, RuleNodeAffinity, RuleTaint, RuleHostPort, RuleSize, RuleVolume,
		RuleQuota, RuleAdmission, RuleStatefulSet, RuleJob, RuleNoController, RuleNotEvicted, RuleNotReady, RuleScheduler, RuleControlPlane,
		RuleNodePool}
}

// NoRoomRules returns the rules that a NoRoomReason can have, apart from the names of extended resources and huge pages.
func NoRoomRules() []Rule {
	return []Rule{Rule(corev1.ResourceCPU), Rule(corev1.ResourceMemory), Rule(corev1.ResourcePods), Rule(corev1.ResourceEphemeralStorage),
		RuleHostPort, RuleSpread, RuleAntiAffinity, RulePodAffinity, RuleNodePool, RulePreemption}
}

// firstViolatedConstraint returns the constraint in a filter's status that the scheduler checks first.
func firstViolatedConstraint(s *fwk.Status) plugins.Constraint {
	rejections := plugins.Rejections(s)
	if len(rejections) == 0 {
		return plugins.OtherConstraint
	}
	return slices.MinFunc(rejections, func(a, b plugins.Rejection) int { return cmp.Compare(a.Constraint, b.Constraint) }).Constraint
}

// commonestRejectionReason returns the most common reason why the nodes that are eligible for a pod reject it. A node is eligible
// if only its size or other pods are in the way, and not its taints, its labels or the pod's volumes.
func (p *podBinPacker) commonestRejectionReason(pod *corev1.Pod) NoRoomReason {
	if pod.Spec.NodeName != "" {
		return NoRoomReason(p.obstacleForPod(pod, RulePreemption, "it is preempted, and nothing replaces it"))
	}
	filterNode := p.schedulerFilterFor(pod)
	requests := fwk.PodRequests(&pod.Spec, p.schedulerFeatures, false)
	counts := map[plugins.Rejection]int{}
	affinityCounts := map[plugins.Rejection]int{} // rejections by required pod affinity; used only if no node is eligible
	for _, node := range p.cache.Nodes() {
		s := filterNode(node)
		if s == nil || !p.machinePoweredOn[node.Name()] {
			continue
		}
		// The scheduler reports only the first filter that fails, and the order of filters varies between releases. A lack of resources can
		// therefore hide a taint or label mismatch, so run the filters again on an empty copy of the node.
		switch withRoom := filterNode(emptyNodeWithRoom(node.Node(), requests)); {
		case withRoom != nil && firstViolatedConstraint(withRoom) == plugins.PodAffinityConstraint:
			countRejections(affinityCounts, withRoom)
		case withRoom == nil || withRoom.Code == fwk.Unschedulable && firstViolatedConstraint(withRoom) >= plugins.TopologySpreadConstraint:
			countRejections(counts, s)
		}
	}
	if len(counts) == 0 {
		counts = affinityCounts
	}
	if len(counts) == 0 {
		return NoRoomReason(p.obstacleForPod(pod, RuleNodePool, "no node of the required kind is left"))
	}
	byReason := slices.SortedFunc(maps.Keys(counts), func(a, b plugins.Rejection) int { return strings.Compare(a.Reason, b.Reason) })
	commonest := slices.MaxFunc(byReason, func(a, b plugins.Rejection) int { return counts[a] - counts[b] })
	if commonest.Constraint == plugins.ResourceConstraint {
		return NoRoomReason(p.obstacleForPod(pod, Rule(commonest.Resource), commonest.Reason))
	}
	why := "the nodes that have room " + strings.TrimPrefix(commonest.Reason, "node(s) ")
	return NoRoomReason(p.obstacleForPod(pod, ruleOfConstraint[commonest.Constraint], why))
}

func countRejections(counts map[plugins.Rejection]int, s *fwk.Status) {
	for _, r := range plugins.Rejections(s) {
		counts[r]++
	}
}

// emptyNodeWithRoom returns a NodeInfo for the node that has no pods, and whose allocatable resources equal the given requests.
func emptyNodeWithRoom(node *corev1.Node, requests fwk.Resource) *fwk.NodeInfo {
	info := fwk.NewNodeInfo()
	info.SetNode(node)
	requests.AllowedPodNumber = info.Allocatable.AllowedPodNumber
	info.Allocatable = requests
	return info
}

// nearestMissRejection returns the rejection from the candidate new node that came closest to accepting the pod, or nil if
// some candidate accepts it.
func (p *podBinPacker) nearestMissRejection(pod *corev1.Pod) *fwk.Status {
	filterNode := p.schedulerFilterFor(pod)
	closest := fwk.NewStatus(fwk.Unschedulable, "", "no node can be added, because a copy of any node would be lost too")
	for _, o := range p.nodeTemplates {
		s := filterNode(o.nodeInfo)
		if s == nil {
			return nil
		}
		if firstViolatedConstraint(s) >= firstViolatedConstraint(closest) {
			closest = s
		}
	}
	return closest
}

// newNodeObstacle returns why a pod could not be scheduled even on a newly added node. The result's Rule is empty if some candidate node
// accepts the pod.
func (p *podBinPacker) newNodeObstacle(pod *corev1.Pod) SchedulingObstacle {
	s := p.nearestMissRejection(pod)
	if s == nil {
		return SchedulingObstacle{}
	}
	if why := p.whyNoSuitableNodeCanBeAdded(pod); why != "" {
		return p.obstacleForPod(pod, RuleNodePool, why)
	}
	reasons := strings.Join(s.Reasons, ", ")
	o := p.obstacleForPod(pod, ruleOfConstraint[firstViolatedConstraint(s)], "even on a new node: "+reasons)
	switch o.Rule {
	case RuleScheduler:
		o.Why = reasons
	case RuleNodeAffinity:
		o.Why = "no new node in a remaining zone matches " + describeNodeSelector(pod)
	case RuleVolume:
		p.explainVolumeConflict(pod, &o)
	case RuleSpread:
		o.Why = cmp.Or(p.explainTopologySpread(pod), o.Why)
	case RuleAntiAffinity:
		for _, t := range fwk.RequiredAntiAffinityOf(pod) {
			if t.TopologyKey != corev1.LabelHostname {
				o.Why = "each " + t.TopologyKey + " that is left has a pod that it must avoid, running or Terminating"
			}
		}
	}
	return o
}

// describeNodeSelector formats a pod's node selector and required node affinity for display.
func describeNodeSelector(pod *corev1.Pod) string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
		all = append(all, key+"="+pod.Spec.NodeSelector[key])
	}
	if terms := dump.RequiredNodeAffinity(&pod.Spec); terms != nil {
		all = append(all, describeNodeSelectorTerms(terms))
	}
	return strings.Join(all, ", ")
}

func describeNodeSelectorTerms(terms []corev1.NodeSelectorTerm) string {
	var either []string
	for _, term := range terms {
		var all []string
		for _, e := range slices.Concat(term.MatchExpressions, term.MatchFields) {
			operator := strings.Replace(" "+string(e.Operator)+" ", " In ", "=", 1)
			all = append(all, strings.TrimSpace(e.Key+operator+strings.Join(e.Values, "|")))
		}
		either = append(either, strings.Join(all, " and "))
	}
	return strings.Join(either, " or ")
}

// explainVolumeConflict fills in o with the pod's volume that no candidate new node can access.
func (p *podBinPacker) explainVolumeConflict(pod *corev1.Pod, o *SchedulingObstacle) {
	for i := range pod.Spec.Volumes {
		name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i])
		claim := p.listers.PersistentVolumeClaim(pod.Namespace, name)
		if claim == nil {
			continue
		}
		if slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteOncePod) && p.isClaimInUse(pod, name) {
			o.PVCName, o.Why = name, "another pod still uses its ReadWriteOncePod claim"
			return
		}
		v := p.listers.PersistentVolume(claim.Spec.VolumeName)
		if v == nil {
			continue
		}
		zones := dump.ZonesOfVolume(v)
		isInZones := func(n *nodeTemplate) bool { return slices.Contains(zones, n.Zone) }
		if zones != nil && v.Spec.NodeAffinity == nil && !slices.ContainsFunc(p.nodeTemplates, isInZones) {
			o.PVCName, o.Why = name, "its PersistentVolume is labeled with the zone "+strings.Join(zones, " or ")
			return
		}
		if v.Spec.NodeAffinity != nil && v.Spec.NodeAffinity.Required != nil &&
			!slices.ContainsFunc(p.nodeTemplates, func(n *nodeTemplate) bool { return fwk.CanAccessVolume(n.nodeInfo.Node(), v) }) {
			o.PVCName, o.Why = name, "its PersistentVolume is tied to "+describeNodeSelectorTerms(v.Spec.NodeAffinity.Required.NodeSelectorTerms)
			return
		}
	}
}

// isClaimInUse reports whether any pod on a node, other than the given one, uses the named PersistentVolumeClaim in that pod's namespace.
func (p *podBinPacker) isClaimInUse(pod *corev1.Pod, claim string) bool {
	return slices.ContainsFunc(p.cache.Nodes(), func(node *fwk.NodeInfo) bool {
		return slices.ContainsFunc(node.Pods, func(other *fwk.PodInfo) bool {
			return other.Pod.UID != pod.UID && other.Pod.Namespace == pod.Namespace && api.UsesClaim(other.Pod, claim)
		})
	})
}

// explainTopologySpread finds the topology spread constraint that keeps a pod off new nodes, and tests which change to it would
// let the pod be scheduled.
func (p *podBinPacker) explainTopologySpread(pod *corev1.Pod) string {
	honor := corev1.NodeInclusionPolicyHonor
	for i, c := range pod.Spec.TopologySpreadConstraints {
		changed := pod.DeepCopy()
		own := &changed.Spec.TopologySpreadConstraints[i]
		fitsSomewhere := func() bool {
			s := p.nearestMissRejection(changed)
			return s == nil || firstViolatedConstraint(s) > firstViolatedConstraint(p.nearestMissRejection(pod))
		}
		what := fmt.Sprintf("its topology spread constraint has maxSkew %d over %s", c.MaxSkew, c.TopologyKey)
		own.NodeTaintsPolicy = &honor
		if fitsSomewhere() {
			return what + ", and the lost nodes still count as a domain. With nodeTaintsPolicy: Honor they would not"
		}
		own.MinDomains = nil
		if c.MinDomains != nil && fitsSomewhere() {
			return fmt.Sprintf("%s, and fewer domains are left than minDomains (%d). Lower that, and use "+
				"nodeTaintsPolicy: Honor", what, *c.MinDomains)
		}
		own.WhenUnsatisfiable = corev1.ScheduleAnyway
		if fitsSomewhere() {
			return what + ", and no remaining domain may take a pod. With whenUnsatisfiable: ScheduleAnyway one would"
		}
	}
	return ""
}
