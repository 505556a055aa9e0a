package judge_test

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// checkNotEvicted checks that pods stay on lost nodes for the stated reason. subject lists or counts them. node is "" if none is stated.
func (sc *sentenceCheck) checkNotEvicted(subject, node, reason string) string {
	s := sc.currentState()
	stays := func(p *corev1.Pod) bool {
		isOnLostNode := s.node(p.Spec.NodeName) != nil && s.nodeReadyStatus(p.Spec.NodeName) != "True"
		return p.DeletionTimestamp == nil && isOnLostNode && (node == "" || node == p.Spec.NodeName) && sc.blocksEviction(reason, p)
	}
	if count, isCount := strings.CutSuffix(subject, " pods"); isCount {
		staying := slices.DeleteFunc(s.pods(), func(p *corev1.Pod) bool { return !stays(p) })
		return checkStatedCount("stay for that reason", len(staying), count)
	}
	for _, name := range expandNameList(subject) {
		if !slices.ContainsFunc(s.podsNamed(name), stays) {
			return name + " does not stay for that reason"
		}
	}
	return ""
}

// blocksEviction reports whether a stated reason applies to a pod on a lost node. It returns false for a reason that it does not know.
func (sc *sentenceCheck) blocksEviction(reason string, p *corev1.Pod) bool {
	s := sc.currentState()
	if slices.ContainsFunc(p.Spec.Tolerations, toleratesLostNodeForever) {
		return reason == "the taint is tolerated forever"
	}
	node := s.node(p.Spec.NodeName)
	if slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Effect == corev1.TaintEffectNoExecute }) {
		return reason == "the taint-eviction-controller is disabled" && strings.Contains(sc.managerFlag("controllers"), "-taint-eviction-controller")
	}
	zone := node.Labels[corev1.LabelTopologyZone]
	tooMany := "too many nodes in zone " + zone + " are NotReady"
	if zone == "" {
		tooMany = "too many nodes in the only zone are NotReady"
	}
	lost, all := s.countLostNodes(func(n *corev1.Node) bool { return n.Labels[corev1.LabelTopologyZone] == zone })
	isUnhealthy := lost > 2 && lost < all && float64(lost)/float64(all) >= sc.managerNumber("unhealthy-zone-threshold", 0.55)
	isLarge := float64(all) > sc.managerNumber("large-cluster-size-threshold", 50)
	secondaryRate := sc.managerNumber("secondary-node-eviction-rate", 0.01)
	switch reason {
	case "all nodes are NotReady, which stops all evictions":
		lost, all = s.countLostNodes(func(*corev1.Node) bool { return true })
		return lost == all
	case "node-eviction-rate is 0, and its zone has used up its one eviction (possibly while a node joined)":
		return sc.managerNumber("node-eviction-rate", 0.1) == 0
	case "Kubernetes does not resume suspended evictions at a rate of exactly 1":
		return sc.managerNumber("node-eviction-rate", 0.1) == 1 || secondaryRate == 1
	case tooMany + " (unhealthy-zone-threshold)":
		return isUnhealthy && !isLarge
	case tooMany + ", and secondary-node-eviction-rate is 0":
		return isUnhealthy && isLarge && secondaryRate == 0
	case tooMany + ", which slows evictions down (secondary-node-eviction-rate)":
		return isUnhealthy && isLarge && secondaryRate > 0
	}
	return false
}

func toleratesLostNodeForever(t corev1.Toleration) bool {
	return (t.Key == "" || t.Key == corev1.TaintNodeUnreachable) && (t.Effect == "" || t.Effect == corev1.TaintEffectNoExecute) &&
		t.TolerationSeconds == nil
}

// countLostNodes returns how many of the selected nodes are not Ready, and how many there are.
func (s *clusterState) countLostNodes(selects func(*corev1.Node) bool) (lost, all int) {
	for _, o := range s.objects["nodes"] {
		if !selects(o.(*corev1.Node)) {
			continue
		}
		all++
		if s.nodeReadyStatus(o.GetName()) != "True" {
			lost++
		}
	}
	return lost, all
}

// managerFlag returns the value that the scenario gives to a flag of the controller manager, or "".
func (f *factChecker) managerFlag(name string) string {
	for _, flag := range f.scenario.Spec.Flags["kube-controller-manager"] {
		if flag.Name == name {
			return flag.Value
		}
	}
	return ""
}

// managerNumber is like managerFlag for a numeric flag.
func (f *factChecker) managerNumber(name string, defaultValue float64) float64 {
	value, err := strconv.ParseFloat(f.managerFlag(name), 64)
	if err != nil {
		return defaultValue
	}
	return value
}
