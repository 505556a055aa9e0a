package scheduler

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// newPlacementFixture returns a scheduler with the nodes a1, a2, b1, b2, c1 and c2, in three zones.
func newPlacementFixture(t *testing.T, seed uint64, placement *WorstPlacement) *fixture {
	options := newFlags(api.ReleaseOf(api.DefaultMinor)).Options
	options.WorstPlacement = placement
	w := newFixtureWithOptions(t, seed, options, api.DefaultMinor)
	for _, name := range []string{"a1", "a2", "b1", "b2", "c1", "c2"} {
		w.putObject(makeNode(name, name[:1]))
	}
	w.runFor(time.Second)
	return w
}

// deploy creates a ReplicaSet and its pods, and returns their nodes, sorted.
func (f *fixture) deploy(name string, replicas int, milliCPU int64, change ...func(*corev1.Pod)) []string {
	set := &appsv1.ReplicaSet{Namespace: "default", Name: name,
		Spec: appsv1.ReplicaSetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}}}
	f.putObject(set)
	f.runFor(time.Second)
	var nodes []string
	for i := range replicas {
		pod := makePod(fmt.Sprintf("%s-%d", name, i), milliCPU, change...)
		pod.Labels = map[string]string{"app": name, "release": "shop"}
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, api.ReplicaSets.GVK)}
		f.putObject(pod)
		f.runFor(time.Second)
		nodes = append(nodes, f.nodeOf(pod.Name))
	}
	slices.Sort(nodes)
	return nodes
}

func countInZoneA(nodes []string) int {
	count := 0
	for _, node := range nodes {
		if strings.HasPrefix(node, "a") {
			count++
		}
	}
	return count
}

func preferredPodTerm(key, value string) []corev1.WeightedPodAffinityTerm {
	return []corev1.WeightedPodAffinityTerm{{Weight: 100, PodAffinityTerm: corev1.PodAffinityTerm{
		TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{key: value}}}}}
}

func spreadOverHostsOnly(pod *corev1.Pod) {
	pod.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{MaxSkew: 1, TopologyKey: corev1.LabelHostname,
		WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"release": "shop"}}}}
}

func avoidPodsOfTheRelease(pod *corev1.Pod) {
	pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
		PreferredDuringSchedulingIgnoredDuringExecution: preferredPodTerm("release", "shop")}}
}

func TestWorstPlacementIsTheWorstThatRandomTiesProduce(t *testing.T) {
	for _, tc := range []struct {
		name           string
		replicas, want int
		change         []func(*corev1.Pod)
	}{
		{name: "one replica", replicas: 1, want: 1},
		{name: "default spreading keeps two replicas apart", replicas: 2, want: 1},
		{name: "four replicas in three zones", replicas: 4, want: 2},
		{name: "a constraint replaces default spreading", replicas: 3, want: 2, change: []func(*corev1.Pod){spreadOverHostsOnly}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			worstByLuck := 0
			for seed := range uint64(40) {
				nodes := newPlacementFixture(t, seed, nil).deploy("web", tc.replicas, 100, tc.change...)
				worstByLuck = max(worstByLuck, countInZoneA(nodes))
			}
			assert.Equal(t, tc.want, worstByLuck)

			w := newPlacementFixture(t, 1, NewWorstPlacement([]string{"a1", "a2"}, nil))
			assert.Equal(t, tc.want, countInZoneA(w.deploy("web", tc.replicas, 100, tc.change...)))
		})
	}
}

func TestWorstPlacementDoesNotDependOnWhichWorkloadComesFirst(t *testing.T) {
	placement := NewWorstPlacement([]string{"b1"}, nil)
	w := newPlacementFixture(t, 1, placement)
	assert.Equal(t, []string{"b1"}, w.deploy("early", 1, 1000))
	assert.Equal(t, []string{"b1"}, w.deploy("late", 1, 1000), "although b1 is now the fullest node")
	assert.Equal(t, []string{"b1"}, w.deploy("shy", 1, 1000, avoidPodsOfTheRelease))
	assert.False(t, placement.HasCrowdedOutPods())

	placement.End()
	assert.NotEqual(t, []string{"b1"}, w.deploy("replacement", 1, 100))
}

func TestWorstPlacementLetsPodsFollowOthers(t *testing.T) {
	w := newPlacementFixture(t, 1, NewWorstPlacement([]string{"b1"}, nil))
	w.deploy("cache", 1, 100)
	followCache := func(pod *corev1.Pod) {
		pod.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
			PreferredDuringSchedulingIgnoredDuringExecution: preferredPodTerm("app", "cache")}}
	}
	assert.Equal(t, []string{"b1", "b1"}, w.deploy("web", 2, 100, followCache))
}

func TestWorstPlacementReportsPodsThatFoundNoRoom(t *testing.T) {
	placement := NewWorstPlacement([]string{"b1"}, nil)
	w := newPlacementFixture(t, 1, placement)
	assert.Equal(t, []string{"b1"}, w.deploy("early", 1, 3000))
	assert.NotEqual(t, []string{"b1"}, w.deploy("late", 1, 3000))
	assert.False(t, placement.IsCrowdedOut(w.pod("early-0")))
	assert.True(t, placement.IsCrowdedOut(w.pod("late-0")))

	placement = NewWorstPlacement([]string{"b1"}, []string{ControllerName(w.pod("late-0"))})
	w = newPlacementFixture(t, 1, placement)
	assert.NotEqual(t, []string{"b1"}, w.deploy("early", 1, 3000))
	assert.Equal(t, []string{"b1"}, w.deploy("late", 1, 3000))
	assert.False(t, placement.HasCrowdedOutPods())
}
