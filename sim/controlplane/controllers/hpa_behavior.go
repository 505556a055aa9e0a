package controllers

import (
	"slices"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"ksim/sim"
)

// Models how an autoscaler limits its rate of change (normalizeDesiredReplicas and
// normalizeDesiredReplicasWithBehaviors in pkg/controller/podautoscaler/horizontal.go, v1.36): stabilization windows
// are applied first, then the policies of spec.behavior.

// scaleHistory is the controller's in-memory state for one HPA. It is lost when the leader changes.
type scaleHistory struct {
	recommendations []timestampedReplicaCount // replica counts that the metrics recently called for
	changes         []timestampedReplicaCount // recent changes of the replica count; negative for scaling down
	podSelector     labels.Selector
}

type timestampedReplicaCount struct {
	at    sim.Time
	count int32
}

// maxHPAStabilizationWindow is the maximum stabilization window or policy period that validation allows.
const maxHPAStabilizationWindow = time.Hour

func secondsToDuration(n int32) time.Duration { return time.Duration(n) * time.Second }

// scalingRules returns the scale-up and scale-down rules of spec.behavior, or zero values where they are unset.
func (s *hpaSync) scalingRules() (up, down autoscalingv2.HPAScalingRules) {
	if b := s.hpa.Spec.Behavior; b != nil {
		return ptr.Deref(b.ScaleUp, up), ptr.Deref(b.ScaleDown, down)
	}
	return up, down
}

// stabilize applies the stabilization windows to proposal and returns the resulting replica count.
func (s *hpaSync) stabilize(history *scaleHistory, current, proposal int32) int32 {
	up, down := s.scalingRules()
	now := s.kernel.Now()
	upWindow := secondsToDuration(ptr.Deref(up.StabilizationWindowSeconds, 0))
	downWindow := s.options.HPA.DownscaleStabilization
	if down.StabilizationWindowSeconds != nil {
		downWindow = secondsToDuration(*down.StabilizationWindowSeconds)
	}
	older := func(d time.Duration) func(timestampedReplicaCount) bool {
		return func(c timestampedReplicaCount) bool { return now.Sub(c.at) >= d }
	}
	history.changes = slices.DeleteFunc(history.changes, older(maxHPAStabilizationWindow))
	history.recommendations = slices.DeleteFunc(history.recommendations, older(max(upWindow, downWindow)))
	lowest, highest := proposal, proposal
	for _, r := range history.recommendations {
		if !older(upWindow)(r) {
			lowest = min(lowest, r.count)
		}
		if !older(downWindow)(r) && !s.kernel.Broken("stabilization window") {
			highest = max(highest, r.count)
		}
	}
	history.recommendations = append(history.recommendations, timestampedReplicaCount{now, proposal})
	stable := highest
	if s.hpa.Spec.Behavior != nil {
		stable = min(max(current, lowest), highest)
	}
	switch {
	case stable == proposal:
		s.setCondition(autoscalingv2.AbleToScale, true, "ReadyForNewScale", "recommended size matches current size")
	case stable < proposal:
		s.setCondition(autoscalingv2.AbleToScale, true, "ScaleUpStabilized",
			"recent recommendations were lower than current one, applying the lowest recent recommendation")
	default:
		s.setCondition(autoscalingv2.AbleToScale, true, "ScaleDownStabilized",
			"recent recommendations were higher than current one, applying the highest recent recommendation")
	}
	return stable
}

// clampReplicas clamps wanted to minReplicas, maxReplicas and the allowed rate of change.
func (s *hpaSync) clampReplicas(history *scaleHistory, current, wanted int32) int32 {
	least := ptr.Deref(s.hpa.Spec.MinReplicas, 1)
	most := s.hpa.Spec.MaxReplicas
	floor, ceiling := int32(0), max(2*current, 4) // the limits if spec.behavior is unset
	if s.hpa.Spec.Behavior != nil {
		up, down := s.scalingRules()
		floor, ceiling = history.replicaLimitFromPolicies(down, current, -1, s.kernel.Now()), history.replicaLimitFromPolicies(up, current, 1, s.kernel.Now())
	}
	allowed := min(max(wanted, least, floor), most, ceiling)
	reason, message := "DesiredWithinRange", "the desired count is within the acceptable range"
	switch {
	case allowed < wanted && ceiling < most:
		reason, message = "ScaleUpLimit", "the desired replica count is increasing faster than the maximum scale rate"
	case allowed < wanted:
		reason, message = "TooManyReplicas", "the desired replica count is more than the maximum replica count"
	case allowed > wanted && floor > least:
		reason, message = "ScaleDownLimit", "the desired replica count is decreasing faster than the maximum scale rate"
	case allowed > wanted:
		reason, message = "TooFewReplicas", "the desired replica count is less than the minimum replica count"
	}
	s.setCondition(autoscalingv2.ScalingLimited, allowed != wanted, reason, message)
	return allowed
}

// replicaLimitFromPolicies returns the highest (direction 1) or lowest (direction -1) replica count that the scaling policies allow
// now.
func (h *scaleHistory) replicaLimitFromPolicies(rules autoscalingv2.HPAScalingRules, current int32, direction int64, now sim.Time) int32 {
	choice := ptr.Deref(rules.SelectPolicy, autoscalingv2.MaxChangePolicySelect)
	if choice == autoscalingv2.DisabledPolicySelect || len(rules.Policies) == 0 {
		return current
	}
	var moves []int64
	for _, policy := range rules.Policies {
		start := int64(current) // replica count at the start of the policy's period
		for _, change := range h.changes {
			if now.Sub(change.at) < secondsToDuration(policy.PeriodSeconds) {
				start -= int64(change.count)
			}
		}
		step := int64(policy.Value)
		if policy.Type == autoscalingv2.PercentScalingPolicy {
			step = ceilDiv(start*step, 100)
		}
		moves = append(moves, step+(start-int64(current))*direction)
	}
	move := slices.Max(moves)
	if choice == autoscalingv2.MinChangePolicySelect {
		move = slices.Min(moves)
	}
	return int32(int64(current) + direction*min(max(move, 0), 1<<30))
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }
