package controllers

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/utils/ptr"

	"ksim/sim"
)

func TestHPAIsConservativeForPodsWithoutMetrics(t *testing.T) {
	pods := func(n int, percent int64) []podUsage { return slices.Repeat([]podUsage{{percent, 100}}, n) }
	for _, c := range []struct {
		name             string
		ready            []podUsage
		unready, missing int
		want             int32
	}{
		{"above the target", pods(4, 80), 0, 0, 7},
		{"at the edge of the tolerance", pods(4, 55), 0, 0, 4},
		{"beyond it", pods(4, 56), 0, 0, 5},
		{"unready pods count as idle", pods(2, 104), 2, 0, 4},
		{"and do not turn more into fewer", pods(1, 80), 3, 0, 4},
		{"but they do not hold back fewer", pods(2, 20), 2, 0, 1},
		{"missing pods count as busy on the way down", pods(3, 10), 0, 1, 3},
		{"and as idle on the way up", pods(3, 100), 0, 1, 6},
	} {
		m := &manager{options: &Options{HPA: HPAOptions{Tolerance: 100_000}}}
		g := replicaCalculator{hpaSync: &hpaSync{hpaController: &hpaController{manager: m}, hpa: &hpa{}}, currentReplicas: 4,
			target: autoscalingv2.MetricTarget{AverageUtilization: ptr.To[int32](50)}}
		assert.Equal(t, c.want, g.computeReplicas(c.ready, pods(c.unready, 0), pods(c.missing, 0)), c.name)
	}
}

// The numbers come from the example in the Kubernetes documentation: 80 replicas, scaled down by 4 pods or 10% per
// minute.
func TestScalingPoliciesLimitEachPeriod(t *testing.T) {
	rules := autoscalingv2.HPAScalingRules{Policies: []autoscalingv2.HPAScalingPolicy{
		{Type: autoscalingv2.PodsScalingPolicy, Value: 4, PeriodSeconds: 60},
		{Type: autoscalingv2.PercentScalingPolicy, Value: 10, PeriodSeconds: 60}}}
	h, start := &scaleHistory{}, sim.Time(0)
	assert.Equal(t, int32(72), h.replicaLimitFromPolicies(rules, 80, -1, start))
	h.changes = []timestampedReplicaCount{{start, -8}}
	assert.Equal(t, int32(72), h.replicaLimitFromPolicies(rules, 72, -1, start.Add(45*time.Second)))
	assert.Equal(t, int32(64), h.replicaLimitFromPolicies(rules, 72, -1, start.Add(time.Minute)))
	rules.SelectPolicy = ptr.To(autoscalingv2.MinChangePolicySelect)
	assert.Equal(t, int32(68), h.replicaLimitFromPolicies(rules, 72, -1, start.Add(time.Minute)))
	rules.SelectPolicy = ptr.To(autoscalingv2.DisabledPolicySelect)
	assert.Equal(t, int32(72), h.replicaLimitFromPolicies(rules, 72, -1, start.Add(time.Minute)))
}
