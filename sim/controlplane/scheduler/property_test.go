package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// For any sequence of node and pod changes: no pod is bound to a node that the scheduler sees as cordoned, tainted or
// full; the cache's totals match its pods; and every pod that fits is eventually scheduled.
func TestNeverBindsToNodeThatFailsAFilter(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		minor := rapid.SampledFrom([]int{20, 24, 31, 32, 36}).Draw(r, "minor")
		w := newFixture(t, rapid.Uint64().Draw(r, "seed"), minor)
		defer w.kernel.Close()
		m := &propertyTestModel{fixture: w, podCount: 0}
		w.onBind = func(name string) { m.checkBinding(r, name) }
		r.Repeat(map[string]func(*rapid.T){
			"node":   m.changeNode,
			"pod":    m.addPod,
			"delete": m.deletePod,
			"wait": func(r *rapid.T) {
				w.runFor(time.Duration(rapid.IntRange(1, 5000).Draw(r, "milliseconds")) * time.Millisecond)
			},
			"": m.checkCache,
		})
		w.runFor(10 * time.Second)
		m.checkCache(r)
		w.runFor(7 * time.Minute) // let the periodic flush retry any pod that missed an event
		m.checkNoSchedulablePodIsPending(r)
	})
}

type propertyTestModel struct {
	fixture  *fixture
	podCount int
}

func (m *propertyTestModel) changeNode(r *rapid.T) {
	name := fmt.Sprintf("worker-%d", rapid.IntRange(1, 4).Draw(r, "node"))
	n := makeNode(name, rapid.SampledFrom([]string{"a", "b"}).Draw(r, "zone"))
	switch rapid.IntRange(0, 3).Draw(r, "state") {
	case 1:
		markCordoned(n)
	case 2:
		withTaint("example.com/broken", corev1.TaintEffectNoExecute)(n)
	case 3:
		if old := m.fixture.server.Get(api.Nodes, "", name); old != nil {
			m.fixture.server.Remove(old)
		}
		return
	}
	m.fixture.putObject(n)
}

func (m *propertyTestModel) addPod(r *rapid.T) {
	m.podCount++
	p := makePod(fmt.Sprintf("web-%d", m.podCount), rapid.SampledFrom([]int64{0, 500, 1500, 3500}).Draw(r, "cpu"))
	switch rapid.IntRange(0, 4).Draw(r, "wish") {
	case 1:
		p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	case 2:
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname,
				LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}}}
	case 3:
		p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{MaxSkew: 1,
			TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule,
			LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}
	case 4:
		p.Spec.NodeSelector = map[string]string{corev1.LabelTopologyZone: "a"}
	}
	m.fixture.putObject(p)
}

func (m *propertyTestModel) deletePod(r *rapid.T) {
	if m.podCount == 0 {
		return
	}
	name := fmt.Sprintf("web-%d", rapid.IntRange(1, m.podCount).Draw(r, "pod"))
	if p := m.fixture.pod(name); p != nil {
		m.fixture.server.Remove(p)
	}
}

// checkBinding verifies a scheduling decision at the moment it is made.
func (m *propertyTestModel) checkBinding(r *rapid.T, name string) {
	s := m.fixture.sched
	p, _ := s.informers.pods.GetByName("default", name)
	on := s.cache.Node(s.cache.AssumedNodeOfPod(p.UID))
	require.NotNil(r, on, "%s goes to a node that is not known", name)
	require.LessOrEqual(r, on.Requested.MilliCPU, on.Allocatable.MilliCPU, "%s does not fit on %s", name, on.Name())
	if len(p.Spec.Tolerations) > 0 {
		return
	}
	require.False(r, on.Node().Spec.Unschedulable, "%s goes to %s, which is cordoned", name, on.Name())
	_, repelled := fwk.FindUntoleratedTaint(on.Node().Spec.Taints, nil)
	require.False(r, repelled, "%s goes to %s, which repels it", name, on.Name())
}

// checkCache verifies that each node's cached totals match its pods.
func (m *propertyTestModel) checkCache(r *rapid.T) {
	s := m.fixture.sched
	counted := s.cache.CountPods("default", fwk.Selector{Text: "app=web",
		Match: func(l map[string]string) bool { return l["app"] == "web" }})
	for _, n := range s.cache.Nodes() {
		milliCPU := int64(0)
		for _, p := range n.Pods {
			milliCPU += p.Requests.MilliCPU
		}
		require.Equal(r, milliCPU, n.Requested.MilliCPU, "%s", n.Name())
		require.Equal(r, len(n.Pods), int(counted[n.CacheSlotIndex]), "the table of %s", n.Name())
	}
}

func (m *propertyTestModel) checkNoSchedulablePodIsPending(r *rapid.T) {
	s := m.fixture.sched
	for _, obj := range m.fixture.server.List(api.Pods) {
		p := obj.(*corev1.Pod)
		if p.Spec.NodeName != "" {
			continue
		}
		require.True(r, s.queue.Has(p.UID), "%s is in no queue", p.Name)
		state := &fwk.CycleState{}
		info := fwk.NewPodInfo(p, s.features, nil)
		if _, _, status := s.framework.RunPreFilterPlugins(state, info); status != nil {
			continue
		}
		for _, n := range s.cache.Nodes() {
			require.NotNil(r, s.framework.RunFilterPlugins(state, info, n), "%s fits on %s and waits", p.Name, n.Name())
		}
	}
}
