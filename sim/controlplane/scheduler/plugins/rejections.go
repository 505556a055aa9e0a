package plugins

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Constraint is a kind of requirement that a node must meet to run a pod. The constraints are ordered as the default filter plugins
// check them, so a node that fails a later one came closer to accepting the pod.
type Constraint int

// The constraints. OtherConstraint covers cordoned nodes, node conditions and errors of plugins.
const (
	OtherConstraint Constraint = iota
	TaintConstraint
	NodeAffinityConstraint
	HostPortConstraint
	ResourceConstraint
	VolumeConstraint
	TopologySpreadConstraint
	PodAffinityConstraint
	PodAntiAffinityConstraint
)

// Rejection is one reason why the filter plugins reject a node.
type Rejection struct {
	Constraint Constraint
	Resource   string // for ResourceConstraint, the resource that the node has too little of, such as "cpu" or "pods"
	Reason     string // the scheduler's message, which varies between releases
}

// Rejections returns the reasons in a status from a PreFilter or Filter plugin, in the order of s.Reasons. It returns at least
// one unless s has no reasons.
func Rejections(s *fwk.Status) []Rejection {
	reasons := s.Reasons
	if s.Plugin == podAffinityPluginName && len(reasons) > 1 {
		reasons = reasons[1:] // up to v1.21, a reason that covers both affinity and anti-affinity comes first
	}
	var all []Rejection
	for _, reason := range reasons {
		all = append(all, classifyRejection(s.Plugin, reason))
	}
	return all
}

func classifyRejection(plugin, reason string) Rejection {
	r := Rejection{Reason: reason}
	switch plugin {
	case taintTolerationPluginName:
		r.Constraint = TaintConstraint
	case nodeAffinityPluginName:
		r.Constraint = NodeAffinityConstraint
	case nodePortsPluginName:
		r.Constraint = HostPortConstraint
	case volumeRestrictionsPluginName, volumeBindingPluginName, volumeZonePluginName:
		r.Constraint = VolumeConstraint
	case topologySpreadPluginName:
		r.Constraint = TopologySpreadConstraint
	case podAffinityPluginName:
		r.Constraint = PodAntiAffinityConstraint
		if reason == reasonAffinityMismatch {
			r.Constraint = PodAffinityConstraint
		}
	case resourcesFitPluginName, generalPredicatesPluginName: // GeneralPredicates joins the reasons of several plugins
		resource, isShortage := strings.CutPrefix(reason, reasonInsufficientPrefix)
		switch {
		case isShortage:
			r.Constraint, r.Resource = ResourceConstraint, resource
		case reason == reasonTooManyPods:
			r.Constraint, r.Resource = ResourceConstraint, string(corev1.ResourcePods)
		case reason == reasonPortsInUse:
			r.Constraint = HostPortConstraint
		default:
			r.Constraint = NodeAffinityConstraint
		}
	}
	return r
}
