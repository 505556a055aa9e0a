package scheduler

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// changeUnwatched calls change while the watches are down, so that the scheduler learns the result from a relist.
func (f *fixture) changeUnwatched(change func()) {
	f.server.BreakWatches(errors.New("connection reset"))
	change()
	f.server.Compact()
}

func TestPodThatLeavesItsNodeIsRescheduledOrEndsTheScheduler(t *testing.T) {
	for _, tc := range []struct {
		minor    int
		uid      types.UID
		node     string
		wantExit bool
	}{
		{22, "same", "", false},
		{34, "same", "", false},
		{35, "same", "", true},
		{22, "same", "worker-2", true},
		{34, "same", "worker-2", true},
		{22, "other", "worker-2", false},
		{24, "other", "worker-2", true},
	} {
		exited := false
		options := newFlags(api.ReleaseOf(tc.minor)).Options
		options.Exit = func(int, string) { exited = true }
		w := newFixtureWithOptions(t, 1, options, tc.minor)
		w.putObject(makeNode("worker-1", "a"))
		pod := makePod("web-1", 3000, withNodeName("worker-1"))
		pod.UID = "same"
		w.putObject(pod)
		w.runFor(5 * time.Second)
		pod.UID, pod.Spec.NodeName = tc.uid, tc.node
		w.changeUnwatched(func() { w.putObject(pod) })
		w.runFor(time.Minute)
		assert.Equal(t, tc.wantExit, exited, "%+v", tc)
		if !tc.wantExit {
			assert.NotEmpty(t, w.nodeOf("web-1"), "%+v", tc)
		}
	}
}

func TestRelistReleasesAssumedPodThatIsGone(t *testing.T) {
	for _, minor := range []int{22, 34, 36} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		w.onBind = func(string) {
			w.onBind = nil
			w.server.FailRequest = func(*api.Request) error { return errors.New("connection refused") }
			w.server.BreakWatches(errors.New("connection reset"))
		}
		w.putObject(makePod("web-1", 3000))
		w.runFor(2 * time.Second)
		assert.Equal(t, "worker-1", w.nodeOf("web-1"))
		assert.True(t, w.sched.cache.IsAssumed(w.pod("web-1").UID))
		w.changeUnwatched(func() { w.server.Remove(w.pod("web-1")) })
		w.server.FailRequest = nil
		w.putObject(makePod("web-2", 3000))
		w.runFor(2 * time.Minute)
		assert.Equal(t, "worker-1", w.nodeOf("web-2"), "v1.%d", minor)
	}
}
