package plugins

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/controlplane/scheduler/cache"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// fixture is a test framework with the default plugins and a cache that the test fills.
type fixture struct {
	*fwk.Framework
	cache       *cache.Cache
	features    *fwk.Features
	services    []*corev1.Service
	replicaSets map[string]*appsv1.ReplicaSet
	namespaces  []*corev1.Namespace
}

func newFixture(minor int) *fixture {
	b := &fixture{features: fwk.FeaturesOf(api.ReleaseOf(minor)), replicaSets: map[string]*appsv1.ReplicaSet{}}
	b.cache = cache.New(b.features)
	random := rand.New(rand.NewPCG(1, 2))
	b.Framework = fwk.New(b.cache, &fwk.Listers{
		Services:   func(*corev1.Pod) []*corev1.Service { return b.services },
		ReplicaSet: func(_, name string) *appsv1.ReplicaSet { return b.replicaSets[name] },
		Namespaces: func() []*corev1.Namespace { return b.namespaces },
		Namespace: func(name string) *corev1.Namespace {
			for _, n := range b.namespaces {
				if n.Name == name {
					return n
				}
			}
			return nil
		},
		PersistentVolumeClaim: func(string, string) *corev1.PersistentVolumeClaim { return nil },
		NominatedPodsOnNode:   func(string) []*fwk.PodInfo { return nil },
		IsPreempting:          func(*corev1.Pod) bool { return false },
		RandomIntBelow:        random.IntN,
		Now:                   func() int64 { return 0 },
	})
	b.RegisterPlugins(DefaultPlugins(b.Framework, b.features)...)
	return b
}

func mustParseQuantity(text string) resource.Quantity { return resource.MustParse(text) }

func (f *fixture) addNode(name string, labels map[string]string, change ...func(*corev1.Node)) *fwk.NodeInfo {
	n := &corev1.Node{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}
	for key, value := range labels { // any order: entries are copied into another map
		n.Labels[key] = value
	}
	n.Status.Allocatable = corev1.ResourceList{corev1.ResourceCPU: mustParseQuantity("4"), corev1.ResourceMemory: mustParseQuantity("8Gi"),
		corev1.ResourcePods: mustParseQuantity("10")}
	for _, fn := range change {
		fn(n)
	}
	f.cache.AddNode(n)
	return f.cache.Node(name)
}

func zoneLabels(name string) map[string]string {
	return map[string]string{corev1.LabelTopologyZone: name}
}

func makePod(name string, change ...func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{Namespace: "default", Name: name, UID: types.UID(name)}
	p.Spec.Containers = []corev1.Container{{Name: "c", Image: "nginx"}}
	for _, fn := range change {
		fn(p)
	}
	return p
}

func withRequests(cpu, memory string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: mustParseQuantity(cpu),
			corev1.ResourceMemory: mustParseQuantity(memory)}
	}
}

func withLabel(key, value string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		if p.Labels == nil {
			p.Labels = map[string]string{}
		}
		p.Labels[key] = value
	}
}

func withNodeName(node string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Spec.NodeName = node }
}

// filterRejectionReasons returns the reasons why a pod is rejected on a node, or nil if it fits.
func (f *fixture) filterRejectionReasons(p *corev1.Pod, node string) (reasons []string, code fwk.Code) {
	state, info := &fwk.CycleState{}, fwk.NewPodInfo(p, f.features, nil)
	if _, _, s := f.RunPreFilterPlugins(state, info); s != nil {
		return s.Reasons, s.Code
	}
	if s := f.RunFilterPlugins(state, info, f.cache.Node(node)); s != nil {
		return s.Reasons, s.Code
	}
	return nil, fwk.Success
}

// pluginScoresByNode returns one plugin's normalized scores by node name, or nil if the plugin skips the pod.
func (f *fixture) pluginScoresByNode(t *testing.T, plugin string, p *corev1.Pod) map[string]int64 {
	for _, w := range DefaultPlugins(f.Framework, f.features) {
		if w.Name() != plugin {
			continue
		}
		state, info := &fwk.CycleState{}, fwk.NewPodInfo(p, f.features, nil)
		nodes := f.cache.Nodes()
		if pre, ok := w.Plugin.(fwk.PreScorePlugin); ok && fwk.CodeOf(pre.PreScore(state, info, nodes)) == fwk.Skip {
			return nil
		}
		scores := make([]int64, len(nodes))
		for i, node := range nodes {
			scores[i] = w.Plugin.(fwk.ScorePlugin).Score(state, info, node)
		}
		if ext, ok := w.Plugin.(fwk.ScoreExtensions); ok {
			ext.NormalizeScore(state, nodes, scores)
		}
		byName := map[string]int64{}
		for i, node := range nodes {
			byName[node.Name()] = scores[i]
			require.True(t, 0 <= scores[i] && scores[i] <= fwk.MaxNodeScore, "%s scores %d", plugin, scores[i])
		}
		return byName
	}
	t.Fatalf("no plugin %s", plugin)
	return nil
}

func TestNodeFilters(t *testing.T) {
	taint := func(key, value string, effect corev1.TaintEffect) func(*corev1.Node) {
		return func(n *corev1.Node) {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Value: value, Effect: effect})
		}
	}
	tolerates := func(ts ...corev1.Toleration) func(*corev1.Pod) {
		return func(p *corev1.Pod) { p.Spec.Tolerations = ts }
	}
	cordoned := func(n *corev1.Node) { n.Spec.Unschedulable = true }
	hostPort := func(ip string, port int32) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostIP: ip, HostPort: port}}
		}
	}
	affinity := func(terms ...corev1.NodeSelectorTerm) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: terms}}}
		}
	}
	expression := func(key string, op corev1.NodeSelectorOperator, values ...string) corev1.NodeSelectorTerm {
		return corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{
			{Key: key, Operator: op, Values: values}}}
	}
	hasGPU := func(n *corev1.Node) { n.Status.Allocatable["example.com/gpu"] = mustParseQuantity("1") }
	wantsGPUs := func(n string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"example.com/gpu": mustParseQuantity(n)}
		}
	}
	const repelled, unmatched = "node(s) had untolerated taint(s)", "node(s) didn't match Pod's node affinity/selector"
	for _, tc := range []struct {
		name  string
		node  func(*corev1.Node)
		there *corev1.Pod
		pod   *corev1.Pod
		want  []string
		code  fwk.Code
	}{
		{name: "nothing special", pod: makePod("p")},
		{name: "cordoned", node: cordoned, pod: makePod("p"), want: []string{"node(s) were unschedulable"},
			code: fwk.UnschedulableAndUnresolvable},
		{name: "cordoned, tolerated as a DaemonSet's pod does", node: cordoned, pod: makePod("p", tolerates(
			corev1.Toleration{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists,
				Effect: corev1.TaintEffectNoSchedule}))},
		{name: "NoSchedule", node: taint("a", "b", corev1.TaintEffectNoSchedule), pod: makePod("p"), want: []string{repelled},
			code: fwk.UnschedulableAndUnresolvable},
		{name: "NoExecute", node: taint("a", "b", corev1.TaintEffectNoExecute), pod: makePod("p"), want: []string{repelled},
			code: fwk.UnschedulableAndUnresolvable},
		{name: "PreferNoSchedule keeps nobody off", node: taint("a", "b", corev1.TaintEffectPreferNoSchedule),
			pod: makePod("p")},
		{name: "the right value is tolerated", node: taint("a", "b", corev1.TaintEffectNoSchedule),
			pod: makePod("p", tolerates(corev1.Toleration{Key: "a", Value: "b"}))},
		{name: "another value is not", node: taint("a", "b", corev1.TaintEffectNoSchedule),
			pod: makePod("p", tolerates(corev1.Toleration{Key: "a", Value: "c"})), want: []string{repelled},
			code: fwk.UnschedulableAndUnresolvable},
		{name: "another effect is not", node: taint("a", "b", corev1.TaintEffectNoSchedule), pod: makePod("p", tolerates(
			corev1.Toleration{Key: "a", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute})),
			want: []string{repelled}, code: fwk.UnschedulableAndUnresolvable},
		{name: "everything is tolerated", node: taint("a", "b", corev1.TaintEffectNoSchedule),
			pod: makePod("p", tolerates(corev1.Toleration{Operator: corev1.TolerationOpExists}))},
		{name: "a selector", pod: makePod("p", func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"disk": "ssd"} })},
		{name: "a selector that does not match", want: []string{unmatched}, code: fwk.UnschedulableAndUnresolvable,
			pod: makePod("p", func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"disk": "hdd"} })},
		{name: "terms are alternatives", pod: makePod("p", affinity(expression("disk", corev1.NodeSelectorOpIn, "hdd"),
			expression("disk", corev1.NodeSelectorOpExists)))},
		{name: "greater than", pod: makePod("p", affinity(expression("cores", corev1.NodeSelectorOpGt, "7")))},
		{name: "not greater than", pod: makePod("p", affinity(expression("cores", corev1.NodeSelectorOpGt, "8"))),
			want: []string{unmatched}, code: fwk.UnschedulableAndUnresolvable},
		{name: "an empty term matches nothing", pod: makePod("p", affinity(corev1.NodeSelectorTerm{})),
			want: []string{unmatched}, code: fwk.UnschedulableAndUnresolvable},
		{name: "the node by its name", pod: makePod("p", affinity(corev1.NodeSelectorTerm{
			MatchFields: []corev1.NodeSelectorRequirement{{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn,
				Values: []string{"n"}}}}))},
		{name: "another node by its name", pod: makePod("p", withNodeName("other")),
			want: []string{"node(s) didn't match the requested node name"}, code: fwk.UnschedulableAndUnresolvable},
		{name: "a port that is taken", there: makePod("q", hostPort("", 80)), pod: makePod("p", hostPort("10.0.0.1", 80)),
			want: []string{"node(s) didn't have free ports for the requested pod ports"}, code: fwk.Unschedulable},
		{name: "the port of another address", there: makePod("q", hostPort("10.0.0.2", 80)),
			pod: makePod("p", hostPort("10.0.0.1", 80))},
		{name: "no room", there: makePod("q", withRequests("3", "1Gi")), pod: makePod("p", withRequests("2", "7.5Gi")),
			want: []string{"Insufficient cpu", "Insufficient memory"}, code: fwk.Unschedulable},
		{name: "never room", pod: makePod("p", withRequests("5", "1Gi")), want: []string{"Insufficient cpu"},
			code: fwk.UnschedulableAndUnresolvable},
		{name: "a device", node: hasGPU, pod: makePod("p", wantsGPUs("1"))},
		{name: "a device that is taken", node: hasGPU, there: makePod("q", wantsGPUs("1")), pod: makePod("p", wantsGPUs("1")),
			want: []string{"Insufficient example.com/gpu"}, code: fwk.Unschedulable},
		{name: "a device that is not there", pod: makePod("p", wantsGPUs("1")),
			want: []string{"Insufficient example.com/gpu"}, code: fwk.UnschedulableAndUnresolvable},
		{name: "exactly room", there: makePod("q", withRequests("3", "1Gi")), pod: makePod("p", withRequests("1", "7Gi"))},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newFixture(36)
			var change []func(*corev1.Node)
			if tc.node != nil {
				change = append(change, tc.node)
			}
			b.addNode("n", map[string]string{"disk": "ssd", "cores": "8"}, change...)
			if tc.there != nil {
				tc.there.Spec.NodeName = "n"
				b.cache.AddPod(tc.there)
			}
			reasons, code := b.filterRejectionReasons(tc.pod, "n")
			assert.Equal(t, tc.want, reasons)
			assert.Equal(t, tc.code, code)
		})
	}
}

func TestTooManyPods(t *testing.T) {
	b := newFixture(36)
	b.addNode("n", nil, func(n *corev1.Node) { n.Status.Allocatable[corev1.ResourcePods] = mustParseQuantity("1") })
	b.cache.AddPod(makePod("q", withNodeName("n")))
	reasons, _ := b.filterRejectionReasons(makePod("p"), "n")
	assert.Equal(t, []string{"Too many pods"}, reasons)
}

// A pod's requests are the larger of the sum of its containers and its largest init container, including the sidecars
// that run at that time.
func TestPodRequests(t *testing.T) {
	always := corev1.ContainerRestartPolicyAlways
	cpu := func(n string) corev1.Container {
		return corev1.Container{Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{corev1.ResourceCPU: mustParseQuantity(n)}}}
	}
	sidecar := func(n string) corev1.Container {
		c := cpu(n)
		c.RestartPolicy = &always
		return c
	}
	for _, tc := range []struct {
		init, run []corev1.Container
		want      int64
	}{
		{nil, []corev1.Container{cpu("1"), cpu("500m")}, 1500},
		{[]corev1.Container{cpu("2"), cpu("1")}, []corev1.Container{cpu("1")}, 2000},
		{[]corev1.Container{sidecar("1"), cpu("2")}, []corev1.Container{cpu("1")}, 3000},
		{[]corev1.Container{cpu("2"), sidecar("1")}, []corev1.Container{cpu("1500m")}, 2500},
	} {
		spec := &corev1.PodSpec{InitContainers: tc.init, Containers: tc.run}
		r := fwk.PodRequests(spec, fwk.FeaturesOf(api.ReleaseOf(36)), false)
		assert.Equal(t, tc.want, r.MilliCPU)
	}
	r := fwk.PodRequests(&corev1.PodSpec{Containers: []corev1.Container{{}, cpu("1")}},
		fwk.FeaturesOf(api.ReleaseOf(36)), true)
	assert.Equal(t, int64(1100), r.MilliCPU, "a container that asks for no CPU counts as 100m")
	assert.Equal(t, int64(400<<20), r.Memory)
}

// The expected scores come from upstream's tests (noderesources/least_allocated_test.go, balanced_allocation_test.go).
func TestResourceScores(t *testing.T) {
	b := newFixture(36)
	machine := func(cpu, memory string) func(*corev1.Node) {
		return func(n *corev1.Node) {
			n.Status.Allocatable[corev1.ResourceCPU] = mustParseQuantity(cpu)
			n.Status.Allocatable[corev1.ResourceMemory] = mustParseQuantity(memory)
		}
	}
	b.addNode("small", nil, machine("4", "10000"))
	b.addNode("big", nil, machine("6", "10000"))
	pod := makePod("p", withRequests("3", "5000"))
	// Node small scores (4000-3000)*100/4000 = 25 for CPU and 50 for memory. Node big scores 50 for both.
	assert.Equal(t, map[string]int64{"small": 37, "big": 50}, b.pluginScoresByNode(t, resourcesFitPluginName, pod))
	// Node small has a deviation of |0.75-0.5|/2 = 0.125, so its balance drops from 100 to 87 and it scores 50 +
	// (50+87-100)/2. Node big stays balanced.
	assert.Equal(t, map[string]int64{"small": 68, "big": 75}, b.pluginScoresByNode(t, balancedAllocationPluginName, pod))
	assert.Nil(t, b.pluginScoresByNode(t, balancedAllocationPluginName, makePod("p")), "best effort")

	old := newFixture(31)
	old.addNode("small", nil, machine("4", "10000"))
	old.addNode("big", nil, machine("6", "10000"))
	assert.Equal(t, map[string]int64{"small": 87, "big": 100}, old.pluginScoresByNode(t, balancedAllocationPluginName, pod))
}

// A node's fit score is computed once for pods with equal requests, and recomputed when the node changes.
func TestFitScoreIsCachedUntilNodeChanges(t *testing.T) {
	b := newFixture(36)
	n := b.addNode("n", nil)
	fit := newFit(b.features)
	score := func() int64 { return fit.Score(nil, b.cache.PodInfo(makePod("p", withRequests("1", "2Gi"))), n) }
	assert.Equal(t, int64(75), score())
	n.CachedFitScore = 1
	assert.Equal(t, int64(1), score(), "of another pod that asks alike")
	b.cache.AddPod(makePod("q", withRequests("1", "2Gi"), withNodeName("n")))
	assert.Equal(t, int64(50), score())
	b.addNode("n", nil, func(n *corev1.Node) { n.Status.Allocatable[corev1.ResourceCPU] = mustParseQuantity("8") })
	assert.Equal(t, int64(62), score())
	assert.Equal(t, int64(31), fit.Score(nil, b.cache.PodInfo(makePod("p", withRequests("4", "4Gi"))), n))
}

func TestAffinityTaintAndImageScores(t *testing.T) {
	b := newFixture(36)
	b.addNode("a", map[string]string{"disk": "ssd"})
	b.addNode("b", map[string]string{"zone": "x"})
	b.addNode("c", nil, func(n *corev1.Node) {
		n.Spec.Taints = []corev1.Taint{{Key: "k", Effect: corev1.TaintEffectPreferNoSchedule}}
		n.Status.Images = []corev1.ContainerImage{{Names: []string{"nginx:latest"}, SizeBytes: 1500 << 20}}
	})
	prefer := func(key string, weight int32) corev1.PreferredSchedulingTerm {
		return corev1.PreferredSchedulingTerm{Weight: weight, Preference: corev1.NodeSelectorTerm{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpExists}}}}
	}
	p := makePod("p", func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
			PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{prefer("disk", 4),
				prefer("zone", 1)}}}
	})
	assert.Equal(t, map[string]int64{"a": 100, "b": 25, "c": 0}, b.pluginScoresByNode(t, nodeAffinityPluginName, p))
	assert.Equal(t, map[string]int64{"a": 100, "b": 100, "c": 0}, b.pluginScoresByNode(t, taintTolerationPluginName, p))
	// A 1500 MiB image on one of three nodes counts as 500 MiB, so the score is 100*(500-23)/(1000-23).
	assert.Equal(t, map[string]int64{"a": 0, "b": 0, "c": 48}, b.pluginScoresByNode(t, imageLocalityPluginName, p))
}
