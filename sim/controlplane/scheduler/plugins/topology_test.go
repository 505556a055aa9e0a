package plugins

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// addWebPods adds the given number of app=web pods to each node.
func (f *fixture) addWebPods(counts map[string]int) {
	for name, n := range counts { // any order: pod names do not depend on the iteration order
		for i := range n {
			f.cache.AddPod(makePod(fmt.Sprintf("%s-%d", name, i), withLabel("app", "web"), withNodeName(name)))
		}
	}
}

func (f *fixture) addZonedNodes() {
	f.addNode("a1", zoneLabels("a"))
	f.addNode("a2", zoneLabels("a"))
	f.addNode("b1", zoneLabels("b"))
	f.addNode("b2", zoneLabels("b"))
}

func withSpreadConstraint(maxSkew int32, key string, when corev1.UnsatisfiableConstraintAction,
	change ...func(*corev1.TopologySpreadConstraint)) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		c := corev1.TopologySpreadConstraint{MaxSkew: maxSkew, TopologyKey: key, WhenUnsatisfiable: when,
			LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}
		for _, fn := range change {
			fn(&c)
		}
		p.Spec.TopologySpreadConstraints = append(p.Spec.TopologySpreadConstraints, c)
	}
}

// The cases follow upstream's podtopologyspread/filtering_test.go: given the matching pods on each node, they check
// where one more may go.
func TestSpreadConstraintsFilter(t *testing.T) {
	three := int32(3)
	for _, tc := range []struct {
		name   string
		counts map[string]int
		pod    *corev1.Pod
		fits   string
	}{
		{"zones 3 to 3", map[string]int{"a1": 2, "a2": 1, "b2": 3},
			makePod("p", withLabel("app", "web"), withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.DoNotSchedule)), "a1 a2 b1 b2"},
		{"zones 3 to 2", map[string]int{"a1": 2, "a2": 1, "b2": 2},
			makePod("p", withLabel("app", "web"), withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.DoNotSchedule)), "b1 b2"},
		{"nodes 2, 1, 0, 3", map[string]int{"a1": 2, "a2": 1, "b2": 3},
			makePod("p", withLabel("app", "web"), withSpreadConstraint(1, corev1.LabelHostname, corev1.DoNotSchedule)), "b1"},
		{"nodes with skew 2", map[string]int{"a1": 2, "a2": 1, "b2": 3},
			makePod("p", withLabel("app", "web"), withSpreadConstraint(2, corev1.LabelHostname, corev1.DoNotSchedule)), "a2 b1"},
		{"a pod that does not count itself", map[string]int{"a1": 1},
			makePod("p", withSpreadConstraint(1, corev1.LabelHostname, corev1.DoNotSchedule)), "a1 a2 b1 b2"},
		{"zone and node together", map[string]int{"a1": 1, "b1": 1, "b2": 1}, makePod("p", withLabel("app", "web"),
			withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.DoNotSchedule),
			withSpreadConstraint(1, corev1.LabelHostname, corev1.DoNotSchedule)), "a2"},
		{"too few domains", map[string]int{"a1": 1, "b1": 1}, makePod("p", withLabel("app", "web"),
			withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.DoNotSchedule,
				func(c *corev1.TopologySpreadConstraint) { c.MinDomains = &three })), ""},
		{"soft ones refuse nobody", map[string]int{"a1": 5},
			makePod("p", withLabel("app", "web"), withSpreadConstraint(1, corev1.LabelHostname, corev1.ScheduleAnyway)), "a1 a2 b1 b2"},
		{"a label that no node has", nil, makePod("p", withSpreadConstraint(1, "rack", corev1.DoNotSchedule)), ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newFixture(36)
			b.addZonedNodes()
			b.addWebPods(tc.counts)
			assert.Equal(t, tc.fits, b.feasibleNodes(tc.pod))
		})
	}
}

// feasibleNodes returns the space-separated names of the nodes on which p fits.
func (f *fixture) feasibleNodes(p *corev1.Pod) string {
	text := ""
	for _, name := range []string{"a1", "a2", "b1", "b2"} {
		if reasons, _ := f.filterRejectionReasons(p, name); reasons == nil {
			if text != "" {
				text += " "
			}
			text += name
		}
	}
	return text
}

func TestTaintedNodesCountUnlessTaintsAreHonored(t *testing.T) {
	honor := corev1.NodeInclusionPolicyHonor
	repelling := func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{{Key: "k", Effect: corev1.TaintEffectNoSchedule}} }
	for _, tc := range []struct {
		minor  int
		policy *corev1.NodeInclusionPolicy
		fits   bool
	}{{36, nil, false}, {36, &honor, true}, {24, &honor, false}} {
		b := newFixture(tc.minor)
		b.addNode("a1", zoneLabels("a"))
		b.addNode("b1", zoneLabels("b"), repelling)
		b.addWebPods(map[string]int{"a1": 1})
		reasons, _ := b.filterRejectionReasons(makePod("p", withLabel("app", "web"), withSpreadConstraint(1, corev1.LabelTopologyZone, corev1.DoNotSchedule,
			func(c *corev1.TopologySpreadConstraint) { c.NodeTaintsPolicy = tc.policy })), "a1")
		assert.Equal(t, tc.fits, reasons == nil, "v1.%d", tc.minor)
	}
}

// Terminating pods do not count toward spreading, so a replacement may go to the same domain.
func TestTerminatingPodsDoNotCount(t *testing.T) {
	b := newFixture(36)
	b.addZonedNodes()
	b.addWebPods(map[string]int{"a1": 1, "b1": 1, "b2": 1, "a2": 1})
	p := makePod("p", withLabel("app", "web"), withSpreadConstraint(1, corev1.LabelHostname, corev1.DoNotSchedule))
	assert.Equal(t, "a1 a2 b1 b2", b.feasibleNodes(p))
	going := makePod("a1-0", withLabel("app", "web"), withNodeName("a1"))
	now := metav1.Now()
	going.DeletionTimestamp = &now
	b.cache.UpdatePod(going)
	assert.Equal(t, "a1", b.feasibleNodes(p))
}

// The default spread constraints apply to pods that belong to a Service or controller. The expected scores use
// upstream's floating-point formula.
func TestSystemDefaultSpreading(t *testing.T) {
	yes := true
	owned := makePod("p", withLabel("app", "web"), func(p *corev1.Pod) {
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web",
			Controller: &yes}}
	})
	counts := map[string]int{"a1": 2, "a2": 1, "b1": 0, "b2": 1}
	b := newFixture(36)
	b.addZonedNodes()
	b.addWebPods(counts)
	assert.Nil(t, b.pluginScoresByNode(t, topologySpreadPluginName, owned), "its ReplicaSet is not known")
	rs := &appsv1.ReplicaSet{}
	rs.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	b.replicaSets["web"] = rs

	raw, zones := map[string]float64{}, map[string]int{"a": 3, "b": 1}
	lowest, highest := math.Inf(1), 0.0
	for name, n := range counts { // any order: each node's score is computed independently
		raw[name] = math.Round(float64(n)*math.Log(4+2) + 2 + float64(zones[name[:1]])*math.Log(2+2) + 4)
		lowest, highest = min(lowest, raw[name]), max(highest, raw[name])
	}
	want := map[string]int64{}
	for name, score := range raw { // any order: each node's score is computed independently
		want[name] = int64(100*(highest+lowest-score)) / int64(highest)
	}
	assert.Equal(t, want, b.pluginScoresByNode(t, topologySpreadPluginName, owned))

	b.replicaSets = map[string]*appsv1.ReplicaSet{}
	service := &corev1.Service{}
	service.Spec.Selector = map[string]string{"app": "web"}
	b.services = []*corev1.Service{service}
	assert.Equal(t, want, b.pluginScoresByNode(t, topologySpreadPluginName, makePod("q", withLabel("app", "web"))), "a Service's pod")
	assert.Nil(t, b.pluginScoresByNode(t, topologySpreadPluginName, makePod("q", withLabel("app", "other"))))

	old := newFixture(19)
	old.addZonedNodes()
	old.services = b.services
	assert.Nil(t, old.pluginScoresByNode(t, topologySpreadPluginName, makePod("q", withLabel("app", "web"))), "not before v1.20")
}

func TestNaturalLogarithm(t *testing.T) {
	for _, n := range []uint64{1, 2, 3, 4, 5, 7, 10, 100, 1000, 5002, 150_002} {
		assert.InDelta(t, math.Log(float64(n)), float64(fixedPointNaturalLog(n))/(1<<32), 1e-8, "ln %d", n)
	}
}

func affinityTerms(app, key string) []corev1.PodAffinityTerm {
	return []corev1.PodAffinityTerm{{TopologyKey: key,
		LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}}}
}

func withPodAffinity(app, key string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: affinityTerms(app, key)}}
	}
}

func withPodAntiAffinity(app, key string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: affinityTerms(app, key)}}
	}
}

func TestInterPodAffinityFilter(t *testing.T) {
	for _, tc := range []struct {
		name  string
		there []*corev1.Pod
		pod   *corev1.Pod
		fits  string
		why   string
	}{
		{"near, by zone", []*corev1.Pod{makePod("db", withLabel("app", "db"), withNodeName("a1"))},
			makePod("p", withPodAffinity("db", corev1.LabelTopologyZone)), "a1 a2", "node(s) didn't match pod affinity rules"},
		{"nobody to be near to", nil, makePod("p", withPodAffinity("db", corev1.LabelTopologyZone)), "",
			"node(s) didn't match pod affinity rules"},
		{"the first of its kind may go anywhere", nil,
			makePod("p", withLabel("app", "db"), withPodAffinity("db", corev1.LabelTopologyZone)), "a1 a2 b1 b2", ""},
		{"away from its kind", []*corev1.Pod{makePod("q", withLabel("app", "web"), withNodeName("b1"))},
			makePod("p", withLabel("app", "web"), withPodAntiAffinity("web", corev1.LabelHostname)), "a1 a2 b2",
			"node(s) didn't match pod anti-affinity rules"},
		{"refused by those that are there", []*corev1.Pod{
			makePod("q", withLabel("app", "lonely"), withPodAntiAffinity("web", corev1.LabelTopologyZone), withNodeName("b1"))},
			makePod("p", withLabel("app", "web")), "a1 a2", "node(s) didn't satisfy existing pods anti-affinity rules"},
		{"those of another namespace do not matter", []*corev1.Pod{makePod("q", withLabel("app", "web"), withNodeName("b1"),
			func(p *corev1.Pod) { p.Namespace = "other" })},
			makePod("p", withLabel("app", "web"), withPodAntiAffinity("web", corev1.LabelHostname)), "a1 a2 b1 b2", ""},
		{"unless the term says so", []*corev1.Pod{makePod("q", withLabel("app", "web"), withNodeName("b1"),
			func(p *corev1.Pod) { p.Namespace = "other" })},
			makePod("p", withLabel("app", "web"), withPodAntiAffinity("web", corev1.LabelHostname), func(p *corev1.Pod) {
				p.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].NamespaceSelector =
					&metav1.LabelSelector{MatchLabels: map[string]string{"team": "x"}}
			}), "a1 a2 b2", "node(s) didn't match pod anti-affinity rules"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newFixture(36)
			b.addZonedNodes()
			b.namespaces = []*corev1.Namespace{{Name: "default"},
				{Name: "other", Labels: map[string]string{"team": "x"}}}
			for _, p := range tc.there {
				b.cache.AddPod(p)
			}
			assert.Equal(t, tc.fits, b.feasibleNodes(tc.pod))
			if tc.why != "" {
				nodeName := "a1"
				if tc.fits != "" {
					nodeName = "b1"
				}
				reasons, _ := b.filterRejectionReasons(tc.pod, nodeName)
				assert.Equal(t, []string{tc.why}, reasons)
			}
		})
	}
}

func TestInterPodAffinityScore(t *testing.T) {
	b := newFixture(36)
	b.addZonedNodes()
	b.cache.AddPod(makePod("db", withLabel("app", "db"), withNodeName("a1")))
	b.cache.AddPod(makePod("cache", withLabel("app", "cache"), withNodeName("b2")))
	prefers := func(weight int32, app, key string) []corev1.WeightedPodAffinityTerm {
		return []corev1.WeightedPodAffinityTerm{{Weight: weight, PodAffinityTerm: affinityTerms(app, key)[0]}}
	}
	p := makePod("p", func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{
			PodAffinity: &corev1.PodAffinity{
				PreferredDuringSchedulingIgnoredDuringExecution: prefers(10, "db", corev1.LabelTopologyZone)},
			PodAntiAffinity: &corev1.PodAntiAffinity{
				PreferredDuringSchedulingIgnoredDuringExecution: prefers(10, "cache", corev1.LabelHostname)}}
	})
	assert.Equal(t, map[string]int64{"a1": 100, "a2": 100, "b1": 50, "b2": 0}, b.pluginScoresByNode(t, podAffinityPluginName, p))
	assert.Nil(t, b.pluginScoresByNode(t, podAffinityPluginName, makePod("q")), "nobody prefers anything")

	b.cache.AddPod(makePod("fan", withLabel("app", "fan"), withPodAffinity("star", corev1.LabelHostname), withNodeName("b1")))
	assert.Equal(t, map[string]int64{"a1": 0, "a2": 0, "b1": 100, "b2": 0},
		b.pluginScoresByNode(t, podAffinityPluginName, makePod("star", withLabel("app", "star"))), "a fan is pleased")
}

func TestScoreWeightsByRelease(t *testing.T) {
	weights := func(minor int) map[string]int64 {
		b, of := newFixture(minor), map[string]int64{}
		for _, w := range DefaultPlugins(b.Framework, b.features) {
			if _, scores := w.Plugin.(fwk.ScorePlugin); scores {
				of[w.Name()] = w.Weight
			}
		}
		return of
	}
	assert.Equal(t, map[string]int64{taintTolerationPluginName: 3, nodeAffinityPluginName: 2, resourcesFitPluginName: 1, topologySpreadPluginName: 2,
		podAffinityPluginName: 2, balancedAllocationPluginName: 1, imageLocalityPluginName: 1}, weights(36))
	assert.Equal(t, map[string]int64{taintTolerationPluginName: 1, nodeAffinityPluginName: 1, resourcesFitPluginName: 1, topologySpreadPluginName: 2,
		podAffinityPluginName: 1, balancedAllocationPluginName: 1, imageLocalityPluginName: 1}, weights(22))
}
