package cache

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

func makeNode(name, zone string) *corev1.Node {
	n := &corev1.Node{Name: name, Labels: map[string]string{corev1.LabelTopologyZone: zone}}
	n.Status.Allocatable = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4")}
	return n
}

func makePod(name, node, app string) *corev1.Pod {
	p := &corev1.Pod{Name: name, Namespace: "default", UID: types.UID(name),
		Labels: map[string]string{"app": app}}
	p.Spec.NodeName = node
	p.Spec.Containers = []corev1.Container{{Resources: corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m")}}}}
	return p
}

func nodeNames(c *Cache) (list []string) {
	for _, n := range c.Nodes() {
		list = append(list, n.Name())
	}
	return list
}

func TestNodeListInterleavesZones(t *testing.T) {
	c := New(fwk.FeaturesOf(api.ReleaseOf(36)))
	for _, n := range [][2]string{{"a1", "a"}, {"a2", "a"}, {"a3", "a"}, {"b1", "b"}, {"c1", "c"}, {"c2", "c"}} {
		c.AddNode(makeNode(n[0], n[1]))
	}
	assert.Equal(t, []string{"a1", "b1", "c1", "a2", "c2", "a3"}, nodeNames(c))
	c.AddPod(makePod("p", "a2", "web"))
	c.RemoveNode(makeNode("b1", "b"))
	c.AddNode(makeNode("a2", "c")) // move a2 to zone c
	assert.Equal(t, []string{"a1", "c1", "a3", "c2", "a2"}, nodeNames(c))
	c.AddPod(makePod("q", "a2", "web"))
	assert.Equal(t, int64(200), c.Nodes()[4].Requested.MilliCPU, "its pods go with it")
}

func TestAssumedPodCountsUntilForgottenOrConfirmed(t *testing.T) {
	c := New(fwk.FeaturesOf(api.ReleaseOf(36)))
	c.AddNode(makeNode("n1", "a"))
	c.AddNode(makeNode("n2", "a"))
	unbound := makePod("p", "", "web")
	info := c.PodInfo(unbound)
	c.AssumePod(info, "n1")
	assert.True(t, c.IsAssumed("p"))
	assert.Equal(t, int64(100), c.Node("n1").Requested.MilliCPU)
	c.ForgetPod("p")
	assert.Zero(t, c.Node("n1").Requested.MilliCPU)
	c.AssumePod(info, "n1")
	c.AddPod(makePod("p", "n1", "web"))
	assert.False(t, c.IsAssumed("p"))
	c.ForgetPod("p") // no effect, because the pod is no longer assumed
	assert.Equal(t, int64(100), c.Node("n1").Requested.MilliCPU)
	c.RemovePod("p")
	c.AssumePod(info, "n1")
	c.AddPod(makePod("p", "n2", "web")) // another client bound the pod to a different node
	assert.Zero(t, c.Node("n1").Requested.MilliCPU)
	assert.Equal(t, int64(100), c.Node("n2").Requested.MilliCPU)
}

func TestPodCanBeAddedBeforeItsNode(t *testing.T) {
	c := New(fwk.FeaturesOf(api.ReleaseOf(36)))
	c.AddPod(makePod("p", "n1", "web"))
	assert.Empty(t, c.Nodes())
	assert.Nil(t, c.Node("n1"))
	c.AddNode(makeNode("n1", "a"))
	assert.Equal(t, int64(100), c.Node("n1").Requested.MilliCPU)
	c.RemoveNode(makeNode("n1", "a"))
	assert.Empty(t, c.Nodes())
	c.RemovePod("p")
	assert.Empty(t, c.nodes)
}

// The incremental pod counts match a full recount after any sequence of additions, updates and deletions.
func TestCountersMatchFullRecount(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		c := New(fwk.FeaturesOf(api.ReleaseOf(36)))
		selector := func(app string) fwk.Selector {
			s := fwk.Selector{Text: "app=" + app, Match: func(l map[string]string) bool { return l["app"] == app }}
			if app != "db" { // one selector does without the index
				s.RequiredLabels = map[string]string{"app": app}
			}
			return s
		}
		pods := map[string]*corev1.Pod{}
		nodeName := func(r *rapid.T) string { return fmt.Sprintf("n%d", rapid.IntRange(1, 3).Draw(r, "node")) }
		check := func(r *rapid.T, app, hiddenPod string) {
			table := c.CountPods("default", selector(app))
			for _, n := range c.Nodes() {
				want := 0
				for _, p := range pods { // any order: matching pods are only counted
					if p.Name != hiddenPod && p.Spec.NodeName == n.Name() && p.Labels["app"] == app && p.DeletionTimestamp == nil {
						want++
					}
				}
				require.Equal(r, want, int(table[n.CacheSlotIndex]), "%s on %s", app, n.Name())
			}
		}
		r.Repeat(map[string]func(*rapid.T){
			"node": func(r *rapid.T) {
				c.AddNode(makeNode(nodeName(r), rapid.SampledFrom([]string{"a", "b"}).Draw(r, "zone")))
			},
			"remove": func(r *rapid.T) { c.RemoveNode(makeNode(nodeName(r), "")) },
			"ask": func(r *rapid.T) {
				c.CountPods("default", selector(rapid.SampledFrom([]string{"web", "db", "cache"}).Draw(r, "app")))
			},
			"pod": func(r *rapid.T) {
				name := fmt.Sprintf("p%d", rapid.IntRange(1, 6).Draw(r, "pod"))
				on := nodeName(r)
				if old := pods[name]; old != nil {
					on = old.Spec.NodeName
				}
				p := makePod(name, on, rapid.SampledFrom([]string{"web", "db", "cache"}).Draw(r, "app"))
				if rapid.Bool().Draw(r, "terminating") {
					p.DeletionTimestamp = &metav1.Time{}
				}
				pods[name] = p
				c.AddPod(p)
			},
			"delete": func(r *rapid.T) {
				name := fmt.Sprintf("p%d", rapid.IntRange(1, 6).Draw(r, "pod"))
				delete(pods, name)
				c.RemovePod(types.UID(name))
			},
			"hide": func(r *rapid.T) {
				name := fmt.Sprintf("p%d", rapid.IntRange(1, 6).Draw(r, "pod"))
				c.RunWithPodsHidden([]types.UID{types.UID(name)}, func() { check(r, drawOneOf(r, "app", "web", "db", "cache"), name) })
			},
			"": func(r *rapid.T) {
				check(r, "web", "")
				check(r, "db", "")
				if len(pods) >= 3 { // this counter usually starts from pods that are already indexed
					check(r, "cache", "")
				}
			},
		})
	})
}
