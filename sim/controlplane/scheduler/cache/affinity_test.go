package cache

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

func drawOneOf[T any](r *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(r, label)
}

func drawAffinityTerm(r *rapid.T) corev1.PodAffinityTerm {
	selector, err := metav1.ParseToLabelSelector(drawOneOf(r, "selector", "app=web", "app=db", "app=web,tier=x", "app in (web,db)", "!tier"))
	require.NoError(r, err)
	return corev1.PodAffinityTerm{
		LabelSelector:     drawOneOf(r, "has selector", selector, selector, nil),
		Namespaces:        drawOneOf(r, "namespaces", nil, []string{"a"}, []string{"a", "b", "a"}),
		NamespaceSelector: drawOneOf(r, "namespace selector", nil, nil, &metav1.LabelSelector{}),
	}
}

func drawPodWithAffinity(r *rapid.T, name string) *corev1.Pod {
	pod := makePod(name, drawOneOf(r, "node", "n1", "n2"), "")
	pod.Namespace = drawOneOf(r, "namespace", "a", "b")
	pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution:  rapid.SliceOfN(rapid.Custom(drawAffinityTerm), 0, 2).Draw(r, "terms"),
		PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 1, PodAffinityTerm: drawAffinityTerm(r)}},
	}}
	return pod
}

// requireSameMatchesAsScan compares both affinity lookups for a pod with a scan of all pods on all nodes.
func requireSameMatchesAsScan(r *rapid.T, c *Cache, pod *fwk.PodInfo) {
	term := &pod.PreferredAntiAffinity[0].AffinityTerm
	var wantPods, gotPods []string
	type ruleOnNode struct {
		fwk.AffinityRule
		node string
	}
	var wantRules, gotRules []ruleOnNode
	for _, node := range c.Nodes() {
		for _, existing := range node.Pods {
			if term.Matches(existing.Pod, nil) {
				wantPods = append(wantPods, existing.Pod.Name+" on "+node.Name())
			}
			for _, rule := range existing.AffinityRules() {
				if rule.Matches(pod.Pod, nil) {
					wantRules = append(wantRules, ruleOnNode{rule, node.Name()})
				}
			}
		}
	}
	for existing, node := range c.PodsMatching(term) {
		gotPods = append(gotPods, existing.Pod.Name+" on "+node.Name())
	}
	for rule, node := range c.AffinityRulesMatching(pod.Pod, nil) {
		gotRules = append(gotRules, ruleOnNode{rule, node.Name()})
	}
	require.ElementsMatch(r, wantPods, gotPods)
	require.ElementsMatch(r, wantRules, gotRules)
}

func TestAffinityIndexesFindTheSameMatchesAsAScan(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		c := New(fwk.FeaturesOf(api.ReleaseOf(36)))
		c.AddNode(makeNode("n1", "a"))
		podName := func(r *rapid.T) string { return drawOneOf(r, "pod", "p1", "p2", "p3", "p4") }
		r.Repeat(map[string]func(*rapid.T){
			"add node":    func(*rapid.T) { c.AddNode(makeNode("n2", "a")) },
			"remove node": func(*rapid.T) { c.RemoveNode(makeNode("n2", "a")) },
			"remove pod":  func(r *rapid.T) { c.RemovePod(types.UID(podName(r))) },
			"add or relabel pod": func(r *rapid.T) {
				pod := drawPodWithAffinity(r, podName(r))
				old := c.pods[pod.UID]
				if old != nil {
					pod = old.info.Pod.DeepCopy()
				}
				pod.Labels = drawOneOf(r, "labels", nil, map[string]string{"app": "db"}, map[string]string{"app": "web", "tier": "x"})
				if old == nil && rapid.Bool().Draw(r, "assumed") {
					c.AssumePod(c.PodInfo(pod), "n1")
				} else {
					c.AddPod(pod)
				}
			},
			"hide pods": func(r *rapid.T) {
				pod := drawPodWithAffinity(r, "new")
				pod.Labels["app"] = "web"
				c.RunWithPodsHidden([]types.UID{types.UID(podName(r)), types.UID(podName(r))}, func() {
					requireSameMatchesAsScan(r, c, c.PodInfo(pod))
				})
			},
			"": func(r *rapid.T) {
				require.Equal(r, len(c.pods) > 0, c.HasAffinityRules())
				for _, node := range c.Nodes() {
					for _, pod := range node.Pods {
						requireSameMatchesAsScan(r, c, pod)
					}
				}
			},
		})
	})
}
