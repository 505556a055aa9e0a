package controllers

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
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

// contendedScaleClient serves a scale that somebody else changes right after its first read.
type contendedScaleClient struct {
	api.Client
	reads    int
	replicas int32
}

func (c *contendedScaleClient) Do(p *sim.Proc, r *api.Request) (*api.Response, error) {
	if r.Subresource != "scale" {
		return c.Client.Do(p, r)
	}
	if r.Verb == api.Get {
		c.reads++
		return &api.Response{Object: &autoscalingv1.Scale{ResourceVersion: strconv.Itoa(c.reads),
			Spec: autoscalingv1.ScaleSpec{Replicas: c.replicas}}}, nil
	}
	if r.Object.GetResourceVersion() == "1" {
		return nil, apierrors.NewConflict(r.Resource.GroupResource(), r.Name, errors.New("the object has been modified"))
	}
	c.replicas = r.Object.(*autoscalingv1.Scale).Spec.Replicas
	return &api.Response{Object: r.Object}, nil
}

func TestHPARetriesAConflictSinceV134(t *testing.T) {
	for _, tt := range []struct {
		version  string
		replicas int32
	}{{"v1.33", 5}, {"v1.34", 3}} {
		b := newFixture(t, 1, tt.version)
		b.options.HPA = HPAOptions{SyncPeriod: 15 * time.Second, Workers: 1}
		b.server.Put(&hpa{Namespace: "default", Name: "web",
			Spec: autoscalingv2.HorizontalPodAutoscalerSpec{MaxReplicas: 3,
				ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: "Deployment", Name: "web"}}})
		client := &contendedScaleClient{replicas: 5}
		b.datacenter.Machine("cp-1").StartProcess("kube-controller-manager", func(p *hardware.Process) {
			client.Client = b.server.Client(p.Scope())
			p.Go("controllers", newManager(p, client, b.release, b.options).runControllers)
		})
		b.advanceTo(20 * time.Second)
		require.Positive(t, client.reads)
		assert.Equal(t, tt.replicas, client.replicas, tt.version)
	}
}
