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
)

// schedulerFilterRules maps substrings of scheduler filter messages to SchedulingObstacle rule names. A node that fails
// a later rule was closer to accepting the pod.
var schedulerFilterRules = [][2]string{{"taint", "taint"}, {"node selector", "node affinity"},
	{"Pod's node affinity", "node affinity"}, {"free ports", "host port"}, {"Insufficient", "size"},
	{"Too many pods", "size"}, {"olume", "volume"}, {"topology spread", "spread"},
	{"pod affinity rules", "pod affinity"}, {"anti-affinity rules", "anti-affinity"}}

// ObstacleRules returns the values that SchedulingObstacle.Rule can have, apart from the names of extended resources and huge pages.
func ObstacleRules() []string {
	rules := []string{"StatefulSet", "admission", "control plane", "cpu", "ephemeral-storage", "memory", "no controller", "node pool",
		"not evicted", "not ready", "pods", "preemption", "quota", "scheduler"}
	for _, filter := range schedulerFilterRules {
		rules = append(rules, filter[1])
	}
	slices.Sort(rules)
	return slices.Compact(rules)
}

// schedulerFilterRuleIndex returns the index in schedulerFilterRules of the rule that rejected a pod, or -1 if no rule matches.
func schedulerFilterRuleIndex(s *fwk.Status) int {
	message := strings.Join(s.Reasons, ", ")
	return slices.IndexFunc(schedulerFilterRules, func(r [2]string) bool { return strings.Contains(message, r[0]) })
}

// commonestRejectionReason returns the most common reason why the nodes that are eligible for a pod reject it.
func (p *podBinPacker) commonestRejectionReason(pod *corev1.Pod) SchedulingObstacle {
	if pod.Spec.NodeName != "" {
		return p.obstacleForPod(pod, "preemption", "it is preempted, and nothing replaces it")
	}
	filterNode := p.schedulerFilterFor(pod)
	counts := map[string]int{}
	for _, node := range p.cache.Nodes() {
		s := filterNode(node)
		if s == nil || !p.machinePoweredOn[node.Name()] || s.Code != fwk.Unschedulable && schedulerFilterRules[max(schedulerFilterRuleIndex(s), 0)][1] != "size" {
			continue
		}
		for _, reason := range s.Reasons {
			counts[reason]++
		}
	}
	if len(counts) == 0 {
		return p.obstacleForPod(pod, "node pool", "no node of the required kind is left")
	}
	why := slices.MaxFunc(slices.Sorted(maps.Keys(counts)), func(a, b string) int { return counts[a] - counts[b] })
	if resource, is := strings.CutPrefix(strings.Replace(why, "Too many", "Insufficient", 1), "Insufficient "); is {
		return p.obstacleForPod(pod, resource, why)
	}
	return p.obstacleForPod(pod, schedulerFilterRules[max(schedulerFilterRuleIndex(&fwk.Status{Reasons: []string{why}}), 0)][1], "the nodes that have room "+
		strings.TrimPrefix(why, "node(s) "))
}

// nearestMissRejection returns the rejection from the candidate new node that came closest to accepting the pod, or nil if
// some candidate accepts it.
func (p *podBinPacker) nearestMissRejection(pod *corev1.Pod) *fwk.Status {
	filterNode := p.schedulerFilterFor(pod)
	closest := fwk.NewStatus(fwk.Unschedulable, "", "no zone is left in which nodes could be added")
	for _, o := range p.nodeTemplates {
		s := filterNode(o.nodeInfo)
		if s == nil {
			return nil
		}
		if schedulerFilterRuleIndex(s) >= schedulerFilterRuleIndex(closest) {
			closest = s
		}
	}
	return closest
}

// newNodeObstacle returns the obstacle that keeps a pod off every candidate new node. Its Rule is empty if some
// candidate accepts the pod.
func (p *podBinPacker) newNodeObstacle(pod *corev1.Pod) SchedulingObstacle {
	s := p.nearestMissRejection(pod)
	if s == nil {
		return SchedulingObstacle{}
	}
	if schedulerFilterRuleIndex(s) < 0 {
		return p.obstacleForPod(pod, "scheduler", strings.Join(s.Reasons, ", "))
	}
	o := p.obstacleForPod(pod, schedulerFilterRules[schedulerFilterRuleIndex(s)][1], "even on a new node: "+strings.Join(s.Reasons, ", "))
	switch o.Rule {
	case "node affinity":
		o.Why = "no new node in a remaining zone matches " + describeNodeSelector(pod)
	case "volume":
		p.explainVolumeConflict(pod, &o)
	case "spread":
		o.Why = cmp.Or(p.explainTopologySpread(pod), o.Why)
	case "anti-affinity":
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
		v := p.listers.PersistentVolume(claim.Spec.VolumeName)
		if v != nil && !slices.ContainsFunc(p.nodeTemplates, func(n *nodeTemplate) bool { return fwk.CanAccessVolume(n.nodeInfo.Node(), v) }) {
			o.PVCName, o.Why = name, "its PersistentVolume is tied to "+describeNodeSelectorTerms(v.Spec.NodeAffinity.Required.NodeSelectorTerms)
			return
		}
	}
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
			return s == nil || schedulerFilterRuleIndex(s) > schedulerFilterRuleIndex(p.nearestMissRejection(pod))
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
