package controllers

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// receivedRequest is a request that reached the fake API server, with its arrival time.
type receivedRequest struct {
	at      time.Duration
	request *api.Request
}

// recordRequests returns a growing log of the controllers' resource requests, excluding lists and watches.
func (f *controllerFixture) recordRequests() *[]receivedRequest {
	all := &[]receivedRequest{}
	f.server.FailRequest = func(r *api.Request) error {
		if r.Verb != api.List && r.Verb != api.Watch && r.Path == "" {
			*all = append(*all, receivedRequest{f.kernel.Now().Duration(), r})
		}
		return nil
	}
	return all
}

func countRequests(all []receivedRequest, until time.Duration, match func(*api.Request) bool) int {
	n := 0
	for _, a := range all {
		if a.at <= until && match(a.request) {
			n++
		}
	}
	return n
}

func createRequestMatcher(resource *api.Resource) func(*api.Request) bool {
	return func(r *api.Request) bool { return r.Verb == api.Create && r.Resource == resource }
}

// For a ReplicaSet of 200 pods, the controller's client sends a burst of 30 requests and then 20 per second, including
// Events (--kube-api-qps, --kube-api-burst). Pods are created in growing batches, so the Events lag behind.
func TestReplicaSetControllerIsRateLimited(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	all := b.recordRequests()
	b.addReplicaSet("web", 200)
	b.start()
	b.advanceTo(time.Minute)
	require.Len(t, b.pods(), 200)
	require.Len(t, b.traceEventsWithReason("SuccessfulCreate"), 200)
	began := (*all)[0].at
	for second := range 25 {
		passed := time.Duration(second) * time.Second
		sent := countRequests(*all, began+passed+20*time.Millisecond, func(*api.Request) bool { return true })
		assert.LessOrEqual(t, sent, 30+20*second+1, "after %s", passed)
	}
	pods := func(after time.Duration) int { return countRequests(*all, began+after, createRequestMatcher(api.Pods)) }
	assert.InDelta(t, 30, pods(250*time.Millisecond), 3)
	assert.InDelta(t, 78, pods(5*time.Second)-pods(time.Second), 3, "nearly all tokens of four seconds")
}

// A busy controller does not slow down the others, because each has its own token bucket.
func TestEachControllerHasItsOwnRateLimit(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(4)
	b.addReplicaSet("web", 400)
	b.start()
	b.advanceTo(5 * time.Second)
	one := int32(1)
	b.server.Put(&appsv1.StatefulSet{Namespace: "default", Name: "db", Generation: 1,
		Spec: appsv1.StatefulSetSpec{Replicas: &one}})
	b.advanceTo(5500 * time.Millisecond)
	assert.NotNil(t, b.pod("db-0"))
	assert.Less(t, len(b.pods()), 200)
}

// The pods of a lost node are marked not ready one at a time, each with an Event. After the burst, the node lifecycle
// controller's rate limit allows ten pods per second, shared by all lost nodes.
func TestMarkingPodsOfALostNodeIsRateLimited(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(8)
	for i := range 100 {
		b.addPod(fmt.Sprintf("web-%d", i), "n1")
	}
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	lost := b.runUntil(2*time.Minute, "Unknown", func() bool { return nodeReadyStatus(b.node("n1")) == corev1.ConditionUnknown })
	marked := func() int {
		n := 0
		for _, pod := range b.pods() {
			if !isPodReady(pod) {
				n++
			}
		}
		return n
	}
	b.advanceTo(lost + 200*time.Millisecond)
	first := marked()
	assert.InDelta(t, 15, first, 4)
	b.advanceTo(lost + 5200*time.Millisecond)
	assert.InDelta(t, first+50, marked(), 5)
	done := b.runUntil(3*time.Minute, "all marked", func() bool { return marked() == 100 })
	assert.InDelta(t, 8.6, (done - lost).Seconds(), 1)
}

// --kube-api-qps and --kube-api-burst set the request rate. A negative QPS disables the limit.
func TestRateLimitFlags(t *testing.T) {
	for _, tt := range []struct {
		arguments []string
		want      int // expected number of pods after two seconds
	}{
		{nil, 60},
		{[]string{"--kube-api-qps=60", "--kube-api-burst=60"}, 165},
		{[]string{"--kube-api-qps=-1"}, 300},
	} {
		b := newFixture(t, 1, "v1.36")
		require.NoError(t, b.options.flags(b.release).Parse(tt.arguments))
		b.addReplicaSet("web", 300)
		b.start()
		began := b.runUntil(time.Minute, "first", func() bool { return len(b.pods()) > 0 })
		b.advanceTo(began + 2*time.Second)
		assert.InDelta(t, tt.want, len(b.pods()), float64(tt.want)/10, "%v", tt.arguments)
	}
	limit := controlplane.RateLimit{QPS: 20_000}
	assert.ErrorContains(t, limit.Validate(), "burst is required to be greater than 0")
}
