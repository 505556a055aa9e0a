package plugins

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

func withReplicaSetOwner(set string) func(*corev1.Pod) {
	yes := true
	return func(p *corev1.Pod) {
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: set,
			Controller: &yes}}
	}
}

func (f *fixture) addReplicaSet(name string, selector map[string]string) {
	rs := &appsv1.ReplicaSet{}
	rs.Spec.Selector = &metav1.LabelSelector{MatchLabels: selector}
	f.replicaSets[name] = rs
}

// SelectorSpread counts the pods selected by the pod's Services and ReplicaSet, weighting the node by one third and the
// zone by two thirds.
func TestSelectorSpreadUpToV119(t *testing.T) {
	counts := map[string]int{"a1": 2, "a2": 1, "b1": 0, "b2": 1}
	pod := makePod("p", withLabel("app", "web"), withReplicaSetOwner("web"))
	scores := func(minor int) map[string]int64 {
		b := newFixture(minor)
		b.addZonedNodes()
		b.addWebPods(counts)
		b.addReplicaSet("web", map[string]string{"app": "web"})
		return b.pluginScoresByNode(t, selectorSpreadPluginName, pod)
	}
	// Zone a has 3 pods (the maximum) and zone b has 1. Node a1 has 2 (the maximum) and scores 0; a2 scores (1/2)/3; b1
	// scores 1/3 + 2/3*2/3 = 7/9; b2 scores (1/2)/3 + 4/9 = 11/18.
	assert.Equal(t, map[string]int64{"a1": 0, "a2": 16, "b1": 77, "b2": 61}, scores(19))
	assert.Equal(t, map[string]int64{"a1": 0, "a2": 1, "b1": 7, "b2": 6}, scores(16), "0 to 10")

	b := newFixture(19)
	b.addZonedNodes()
	b.addWebPods(counts)
	constrained := makePod("p", withLabel("app", "web"), withReplicaSetOwner("web"),
		withSpreadConstraint(1, corev1.LabelHostname, corev1.DoNotSchedule))
	b.addReplicaSet("web", map[string]string{"app": "web"})
	assert.Nil(t, b.pluginScoresByNode(t, selectorSpreadPluginName, constrained), "who has constraints of its own is left to them")
	assert.Equal(t, map[string]int64{"a1": 100, "a2": 100, "b1": 100, "b2": 100},
		b.pluginScoresByNode(t, selectorSpreadPluginName, makePod("alone")))
}

// Up to v1.13, a pod counts if either the Service or the ReplicaSet selects it. Later releases require both.
func TestSelectorSpreadWithOneServiceAndTwoReplicaSets(t *testing.T) {
	scores := func(minor int) map[string]int64 {
		b := newFixture(minor)
		b.addNode("x", nil)
		b.addNode("y", nil)
		service := &corev1.Service{}
		service.Spec.Selector = map[string]string{"app": "web"}
		b.services = []*corev1.Service{service}
		b.addReplicaSet("new", map[string]string{"app": "web", "hash": "new"})
		b.cache.AddPod(makePod("old", withLabel("app", "web"), withLabel("hash", "old"), withNodeName("x")))
		return b.pluginScoresByNode(t, selectorSpreadPluginName,
			makePod("p", withLabel("app", "web"), withLabel("hash", "new"), withReplicaSetOwner("new")))
	}
	assert.Equal(t, map[string]int64{"x": 0, "y": 10}, scores(13))
	assert.Equal(t, map[string]int64{"x": 10, "y": 10}, scores(14))
}

// In v1.20 to v1.22, the default spread constraints give a score of 0 to nodes without a zone.
func TestDefaultSpreadingWithoutZones(t *testing.T) {
	scores := func(minor int) map[string]int64 {
		b := newFixture(minor)
		b.addNode("x", nil)
		b.addNode("y", nil)
		b.addReplicaSet("web", map[string]string{"app": "web"})
		b.cache.AddPod(makePod("there", withLabel("app", "web"), withNodeName("x")))
		return b.pluginScoresByNode(t, topologySpreadPluginName, makePod("p", withLabel("app", "web"), withReplicaSetOwner("web")))
	}
	assert.Equal(t, map[string]int64{"x": 0, "y": 0}, scores(22))
	// The raw scores are 1*ln(4) + 2 = 3.39 for node x and 2 for node y.
	assert.Equal(t, map[string]int64{"x": 66, "y": 100}, scores(23))
	assert.Equal(t, map[string]int64{"x": 66, "y": 100}, scores(36))
}

func TestSoftConstraintsOfV118AreScoredByShare(t *testing.T) {
	scores := func(minor int) map[string]int64 {
		b := newFixture(minor)
		b.addZonedNodes()
		b.addWebPods(map[string]int{"a1": 3, "b1": 1})
		return b.pluginScoresByNode(t, topologySpreadPluginName,
			makePod("p", withLabel("app", "web"), withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.ScheduleAnyway)))
	}
	// Both nodes of zone a count 3 pods and both nodes of zone b count 1, so the total is 8 and the minimum is 1.
	assert.Equal(t, map[string]int64{"a1": 71, "a2": 71, "b1": 100, "b2": 100}, scores(18))
	// The raw scores are truncated: 3*ln(4) becomes 4 and 1*ln(4) becomes 1.
	assert.Equal(t, map[string]int64{"a1": 25, "a2": 25, "b1": 100, "b2": 100}, scores(19))
}

func TestResourceScoresByRelease(t *testing.T) {
	scores := func(minor int, plugin string, pod *corev1.Pod) int64 {
		b := newFixture(minor)
		b.addNode("n", nil)
		b.cache.AddPod(makePod("there", withRequests("1", "1Gi"), withNodeName("n")))
		return b.pluginScoresByNode(t, plugin, pod)["n"]
	}
	pod := makePod("p", withRequests("1", "3Gi")) // the node would use 2 of 4 cores and 4 of 8 GiB
	assert.Equal(t, int64(5), scores(16, resourcesFitPluginName, pod))
	assert.Equal(t, int64(50), scores(17, resourcesFitPluginName, pod))
	lean := makePod("p", withRequests("2", "0")) // the node would use 3 of 4 cores and 1 of 8 GiB
	assert.Equal(t, int64(3), scores(16, balancedAllocationPluginName, lean), "10 times 1 - (6/8-1/8)")
	assert.Equal(t, int64(37), scores(21, balancedAllocationPluginName, lean))
	assert.Equal(t, int64(68), scores(22, balancedAllocationPluginName, lean), "half the distance")
	assert.Equal(t, int64(68), scores(35, balancedAllocationPluginName, lean))
	none := makePod("p")
	assert.Equal(t, int64(93), scores(22, balancedAllocationPluginName, none), "counts as 100m and 200 MiB")
	assert.Equal(t, int64(93), scores(32, balancedAllocationPluginName, none))
}

func TestAffinityScoresAreNormalizedFromZeroUpToV120(t *testing.T) {
	scores := func(minor int) map[string]int64 {
		b := newFixture(minor)
		b.addZonedNodes()
		b.cache.AddPod(makePod("db", withLabel("app", "db"), withNodeName("a1")))
		b.cache.AddPod(makePod("db2", withLabel("app", "db"), withNodeName("b1")))
		b.cache.AddPod(makePod("db3", withLabel("app", "db"), withNodeName("b1")))
		return b.pluginScoresByNode(t, podAffinityPluginName, makePod("p", func(p *corev1.Pod) {
			p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
				PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{
					{Weight: 1, PodAffinityTerm: affinityTerms("db", corev1.LabelTopologyZone)[0]}}}}
		}))
	}
	assert.Equal(t, map[string]int64{"a1": 50, "a2": 50, "b1": 100, "b2": 100}, scores(20))
	assert.Equal(t, map[string]int64{"a1": 0, "a2": 0, "b1": 100, "b2": 100}, scores(21))
}

// The reason reported for a node that fails several filters depends on the release.
func TestFilterReasonsByRelease(t *testing.T) {
	tainted := func(n *corev1.Node) {
		n.Spec.Taints = []corev1.Taint{{Key: "k", Value: "v", Effect: corev1.TaintEffectNoSchedule}}
	}
	small := func(n *corev1.Node) { n.Status.Allocatable[corev1.ResourceCPU] = mustParseQuantity("1") }
	elsewhere := func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"disk": "ssd"} }
	for _, tc := range []struct {
		minor int
		node  []func(*corev1.Node)
		pod   *corev1.Pod
		want  []string
		code  fwk.Code
	}{
		{16, []func(*corev1.Node){tainted, small}, makePod("p", withRequests("2", "1Gi"), elsewhere),
			[]string{"Insufficient cpu", "node(s) didn't match node selector"}, fwk.UnschedulableAndUnresolvable},
		{16, []func(*corev1.Node){tainted}, makePod("p"),
			[]string{"node(s) had taints that the pod didn't tolerate"}, fwk.UnschedulableAndUnresolvable},
		{17, []func(*corev1.Node){tainted, small}, makePod("p", withRequests("2", "1Gi"), elsewhere),
			[]string{"Insufficient cpu"}, fwk.Unschedulable},
		{18, []func(*corev1.Node){tainted}, makePod("p"),
			[]string{"node(s) had taint {k: v}, that the pod didn't tolerate"}, fwk.UnschedulableAndUnresolvable},
		{19, []func(*corev1.Node){tainted}, makePod("p", elsewhere),
			[]string{"node(s) didn't match node selector"}, fwk.UnschedulableAndUnresolvable},
		{20, []func(*corev1.Node){tainted, small}, makePod("p", withRequests("2", "1Gi"), elsewhere),
			[]string{"node(s) had taint {k: v}, that the pod didn't tolerate"}, fwk.UnschedulableAndUnresolvable},
		{20, nil, makePod("p", elsewhere),
			[]string{"node(s) didn't match Pod's node affinity"}, fwk.UnschedulableAndUnresolvable},
		{21, nil, makePod("p", elsewhere),
			[]string{"node(s) didn't match Pod's node affinity/selector"}, fwk.UnschedulableAndUnresolvable},
		{24, []func(*corev1.Node){tainted}, makePod("p"),
			[]string{"node(s) had untolerated taint {k: v}"}, fwk.UnschedulableAndUnresolvable},
		{34, []func(*corev1.Node){tainted}, makePod("p"),
			[]string{"node(s) had untolerated taint {k: v}"}, fwk.UnschedulableAndUnresolvable},
		{35, []func(*corev1.Node){tainted}, makePod("p"),
			[]string{"node(s) had untolerated taint(s)"}, fwk.UnschedulableAndUnresolvable},
		{20, nil, makePod("p", withPodAffinity("db", corev1.LabelHostname)), []string{
			"node(s) didn't match pod affinity/anti-affinity", "node(s) didn't match pod affinity rules"},
			fwk.UnschedulableAndUnresolvable},
		{21, nil, makePod("p", withPodAffinity("db", corev1.LabelHostname)), []string{
			"node(s) didn't match pod affinity/anti-affinity rules", "node(s) didn't match pod affinity rules"},
			fwk.UnschedulableAndUnresolvable},
		{22, nil, makePod("p", withPodAffinity("db", corev1.LabelHostname)), []string{
			"node(s) didn't match pod affinity rules"}, fwk.UnschedulableAndUnresolvable},
		{18, nil, makePod("p", withSpreadConstraint(1, "rack", corev1.DoNotSchedule)),
			[]string{"node(s) didn't match pod topology spread constraints"}, fwk.Unschedulable},
		{19, nil, makePod("p", withSpreadConstraint(1, "rack", corev1.DoNotSchedule)),
			[]string{"node(s) didn't match pod topology spread constraints (missing required label)"},
			fwk.UnschedulableAndUnresolvable},
		{33, []func(*corev1.Node){small}, makePod("p", withRequests("2", "1Gi")), []string{"Insufficient cpu"}, fwk.Unschedulable},
		{34, []func(*corev1.Node){small}, makePod("p", withRequests("2", "1Gi")), []string{"Insufficient cpu"},
			fwk.UnschedulableAndUnresolvable},
	} {
		b := newFixture(tc.minor)
		b.addNode("n", nil, tc.node...)
		reasons, code := b.filterRejectionReasons(tc.pod, "n")
		assert.Equal(t, tc.want, reasons, "v1.%d", tc.minor)
		assert.Equal(t, tc.code, code, "v1.%d: %v", tc.minor, tc.want)
	}
}

// v1.11 has no condition taints, so the scheduler checks node conditions directly.
func TestV111FiltersByNodeConditions(t *testing.T) {
	lost := func(n *corev1.Node) {
		n.Spec.Unschedulable = true
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown},
			{Type: corev1.NodeNetworkUnavailable, Status: corev1.ConditionTrue}}
	}
	b := newFixture(11)
	b.addNode("n", nil, lost)
	reasons, code := b.filterRejectionReasons(makePod("p"), "n")
	assert.Equal(t, []string{"node(s) were not ready", "node(s) had unavailable network", "node(s) were unschedulable"},
		reasons)
	assert.Equal(t, fwk.UnschedulableAndUnresolvable, code)
	b = newFixture(12)
	b.addNode("n", nil, lost)
	reasons, _ = b.filterRejectionReasons(makePod("p"), "n")
	assert.Equal(t, []string{"node(s) were unschedulable"}, reasons)
}

// A pod has two zone constraints, one for app=web and one for app=db. Depending on the release, they share one count or
// are counted separately.
func TestConstraintsWithSameKeyByRelease(t *testing.T) {
	ofDatabases := func(c *corev1.TopologySpreadConstraint) {
		c.LabelSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}
	}
	fits := func(minor, databases int) string {
		b := newFixture(minor)
		b.addZonedNodes()
		b.addWebPods(map[string]int{"a1": 2})
		for i := range databases {
			b.cache.AddPod(makePod(fmt.Sprintf("db-%d", i), withLabel("app", "db"), withNodeName("b1")))
		}
		return b.feasibleNodes(makePod("p", withLabel("app", "web"),
			withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.DoNotSchedule),
			withSpreadConstraint(5, corev1.LabelTopologyZone, corev1.DoNotSchedule, ofDatabases)))
	}
	assert.Equal(t, "b1 b2", fits(23, 0), "2 to 0")
	assert.Equal(t, "a1 a2 b1 b2", fits(24, 0), "the second counts, for both: 0 to 0")
	assert.Equal(t, "a1 a2", fits(23, 3), "2 to 3")
	assert.Equal(t, "a1 a2", fits(32, 3), "0 to 3")
	assert.Equal(t, "b1 b2", fits(33, 3), "2 to 0, and 0 to 3")

	scores := func(minor int) map[string]int64 {
		b := newFixture(minor)
		b.addZonedNodes()
		b.addWebPods(map[string]int{"a1": 2})
		b.cache.AddPod(makePod("db", withLabel("app", "db"), withNodeName("b1")))
		return b.pluginScoresByNode(t, topologySpreadPluginName, makePod("p", withLabel("app", "web"),
			withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.ScheduleAnyway),
			withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.ScheduleAnyway, ofDatabases)))
	}
	// The raw score of zone a is 2*ln(4) + 2*ln(2) = 4.16, and that of zone b is half as much.
	assert.Equal(t, map[string]int64{"a1": 50, "a2": 50, "b1": 100, "b2": 100}, scores(32))
	// The raw scores are 2*ln(4) = 2.77 for zone a and 1*ln(4) = 1.39 for zone b.
	assert.Equal(t, map[string]int64{"a1": 33, "a2": 33, "b1": 100, "b2": 100}, scores(33))
}

// In v1.19 to v1.23, pods on ineligible nodes count toward their domain if any node in the domain is eligible.
func TestIneligibleNodesCountTowardZoneUpToV123(t *testing.T) {
	for _, tc := range []struct {
		minor int
		fits  string
	}{{18, "a1"}, {19, "b1"}, {23, "b1"}, {24, "a1"}} {
		b := newFixture(tc.minor)
		b.addNode("a1", map[string]string{corev1.LabelTopologyZone: "a", "disk": "ssd"})
		b.addNode("a2", zoneLabels("a"))
		b.addNode("b1", map[string]string{corev1.LabelTopologyZone: "b", "disk": "ssd"})
		b.addNode("b2", zoneLabels("b"))
		b.addWebPods(map[string]int{"a2": 2, "b1": 1})
		assert.Equal(t, tc.fits, b.feasibleNodes(makePod("p", withLabel("app", "web"),
			withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.DoNotSchedule),
			func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"disk": "ssd"} })), "v1.%d", tc.minor)
	}
}

func TestImageLocalityByRelease(t *testing.T) {
	containers := func(images ...string) (list []corev1.Container) {
		for _, image := range images {
			list = append(list, corev1.Container{Name: image, Image: image})
		}
		return list
	}
	score := func(minor int, pod *corev1.Pod) int64 {
		b := newFixture(minor)
		b.addNode("a", nil, func(n *corev1.Node) {
			n.Status.Images = []corev1.ContainerImage{{Names: []string{"nginx:latest"}, SizeBytes: 900 << 20}}
		})
		b.addNode("b", nil)
		return b.pluginScoresByNode(t, imageLocalityPluginName, pod)["a"]
	}
	one := makePod("p", func(p *corev1.Pod) { p.Spec.Containers = containers("nginx") })
	assert.Equal(t, int64(9), score(11, one), "1 + 10*877/977: its whole size")
	assert.Equal(t, int64(4), score(12, one), "10*(450-23)/977: on one of two nodes")
	two := makePod("p", func(p *corev1.Pod) { p.Spec.Containers = containers("nginx", "nginx") })
	assert.Equal(t, int64(89), score(18, two), "877 of 977")
	assert.Equal(t, int64(44), score(19, two), "877 of 1977")
	initial := makePod("p", func(p *corev1.Pod) {
		p.Spec.InitContainers, p.Spec.Containers = containers("nginx"), containers("other")
	})
	assert.Equal(t, int64(0), score(29, initial))
	assert.Equal(t, int64(21), score(30, initial), "427 of 1977")
}
