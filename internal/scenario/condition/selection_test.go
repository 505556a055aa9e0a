package condition

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// changeTrackingWorld is a fake world that reports its pod changes through ObjectChangesSince, as a running cluster does.
type changeTrackingWorld struct {
	*fakeWorld
	history []truth.ObjectChange
}

func (w *changeTrackingWorld) ObjectChangesSince(res *api.Resource, position uint64) ([]truth.ObjectChange, uint64, bool) {
	now := uint64(len(w.history)) + 1
	if res.Plural != "pods" || position == 0 {
		return nil, now, false
	}
	return w.history[position-1:], now, true
}

// changeRandomPod creates, updates or deletes a random pod.
func (w *changeTrackingWorld) changeRandomPod(random *rand.Rand) {
	pods := w.objects["pods"]
	name := fmt.Sprintf("web-1-%02d", random.IntN(30))
	at, there := slices.BinarySearchFunc(pods, name, func(obj api.Object, name string) int {
		return compareStrings(obj.GetName(), name)
	})
	var now *corev1.Pod
	if random.IntN(4) > 0 {
		now = newTestPod(name, fmt.Sprintf("worker-%d", random.IntN(3)), []string{"web-1", "web-2", ""}[random.IntN(3)])
		now.Status.Phase = []corev1.PodPhase{corev1.PodRunning, corev1.PodPending}[random.IntN(2)]
		if random.IntN(3) == 0 {
			now.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)}
		}
	}
	switch {
	case there && now != nil:
		w.history = append(w.history, truth.ObjectChange{Old: pods[at], New: now})
		w.objects["pods"][at] = now
	case there:
		w.history = append(w.history, truth.ObjectChange{Old: pods[at]})
		w.objects["pods"] = slices.Delete(pods, at, at+1)
	case now != nil:
		w.history = append(w.history, truth.ObjectChange{New: now})
		w.objects["pods"] = slices.Insert(pods, at, api.Object(now))
	}
	w.changes.Increment(truth.CategoryPods)
}

func compareStrings(a, b string) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// After every change, incremental counting must give the same result as evaluating from scratch.
func TestPodsAreCountedAsTheyChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	w := &changeTrackingWorld{fakeWorld: newFakeWorld()}
	w.objects["pods"] = nil
	l, plain := New(DeclaredNames{}), New(DeclaredNames{})
	l.incrementalCountThreshold = 0
	follows := l.InitObserver(&Observer{World: w})
	var conditions, recompiled []*Condition
	for _, text := range []string{
		`podsOf("web").running().size() > 5`, `pods.on("worker-1").size() > 4`, `pods.terminating().size() == 3`,
		`podsOf("web-2").pending().on("worker-2").size() < 2`, `pods.size() < 20`,
		`podsOf("web")[0].spec.nodeName == "worker-1"`,
		`pods.filter(p, p.spec.nodeName == "worker-1").running().size() > 2`,
		`pods.running().all(p, p.spec.nodeName != "worker-2")`, `pods.exists(p, has(p.metadata.deletionTimestamp))`,
		`podsOf("web").exists_one(p, p.spec.nodeName == "worker-0")`, `pods.all(p, p.metadata.deletionTimestamp != null)`,
		`deployments.exists(d, d.spec.replicas == 3) && replicasets.filter(r, r.metadata.name != "web").size() == 1`,
		`pods.filter(p, pods.exists(q, q.metadata.name > p.metadata.name)).size() > 10`,
		`pods.exists(p, p.metadata.name == "web-1-03" && p.spec.nodeName == "worker-1")`,
		`pods.exists(p, p.metadata.deletionTimestamp != null && p.metadata.name == "web-1-04")`,
		`pods.filter(p, p.metadata.name == "web-1-03" || p.spec.nodeName == "worker-1").size() > 4`,
		`pods.filter(p, !(p.metadata.name == "web-1-03") && true).size() > 20`,
	} {
		c, issues := l.Compile(text)
		require.Empty(t, issues, text)
		conditions = append(conditions, c)
		c, _ = plain.Compile(text)
		recompiled = append(recompiled, c)
	}
	for range 300 {
		w.changeRandomPod(random)
		for i, c := range conditions {
			value, _ := c.Evaluate(follows)
			want, _ := recompiled[i].Evaluate(plain.InitObserver(&Observer{World: w.fakeWorld}))
			require.Equal(t, want, value, c.Text)
		}
	}
	assert.Greater(t, len(w.history), 200)
}
