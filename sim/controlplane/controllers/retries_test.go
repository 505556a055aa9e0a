package controllers

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// failRequests makes the matching requests fail, and returns a growing log of their arrival times.
func (f *controllerFixture) failRequests(match func(*api.Request) bool) *[]time.Duration {
	times := &[]time.Duration{}
	f.server.FailRequest = func(r *api.Request) error {
		if !match(r) {
			return nil
		}
		*times = append(*times, f.kernel.Now().Duration())
		return apierrors.NewInternalError(errors.New("failed calling webhook"))
	}
	return times
}

func secondsBetween(times []time.Duration) []float64 {
	var gaps []float64
	for i := 1; i < len(times); i++ {
		gaps = append(gaps, (times[i] - times[i-1]).Seconds())
	}
	return gaps
}

func TestRelistRevivesDroppedKeys(t *testing.T) {
	b := newFixture(t, 1, "v1.34")
	// Without a progress deadline, a failure writes no status, which would queue the Deployment again.
	b.updateDeployment(b.addDeployment("web", 0, appsv1.RollingUpdateDeploymentStrategyType),
		func(d *appsv1.Deployment) { d.Spec.ProgressDeadlineSeconds = nil })
	b.addService("web", map[string]string{"app": "web"})
	b.addService("db", nil)
	b.server.Put(&corev1.Endpoints{Namespace: "default", Name: "db",
		Subsets: []corev1.EndpointSubset{{Addresses: []corev1.EndpointAddress{{IP: "192.0.2.7"}}}}})
	b.failRequests(func(r *api.Request) bool {
		return r.Verb == api.Create && slices.Contains([]*api.Resource{api.ReplicaSets, api.Endpoints, api.EndpointSlices}, r.Resource)
	})
	created := func() []bool {
		return []bool{len(b.server.List(api.ReplicaSets)) > 0, b.server.Get(api.Endpoints, "default", "web") != nil,
			len(b.slicesOf("web")) > 0, len(b.slicesOf("db")) > 0}
	}
	b.start()
	b.advanceTo(2 * time.Hour)
	b.server.FailRequest = nil
	b.advanceTo(3 * time.Hour)
	require.Equal(t, []bool{false, false, false, false}, created())
	b.server.BreakWatches(apierrors.NewResourceExpired("too old resource version"))
	b.advanceTo(3*time.Hour + time.Minute)
	assert.Equal(t, []bool{true, true, true, true}, created())
}

func TestJobBackoffByRelease(t *testing.T) {
	for _, tt := range []struct {
		version          string
		afterAPIErrors   float64 // longest delay, in seconds
		afterPodFailures time.Duration
	}{
		{"v1.27", 360, 6 * time.Minute},
		{"v1.28", 60, 10 * time.Minute},
	} {
		b := newFixture(t, 1, tt.version)
		labels := map[string]string{"job": "task"}
		b.server.Put(&batchv1.Job{Namespace: "default", Name: "task", Generation: 1,
			Spec: batchv1.JobSpec{Parallelism: ptr.To[int32](1), BackoffLimit: ptr.To[int32](6),
				Selector: &metav1.LabelSelector{MatchLabels: labels},
				Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}}}})
		attempts := b.failRequests(createRequestMatcher(api.Pods))
		b.start()
		b.advanceTo(30 * time.Minute)
		assert.InDelta(t, tt.afterAPIErrors, slices.Max(secondsBetween(*attempts)), 1, tt.version)
		now := b.kernel.WallClockTime(b.kernel.Now())
		assert.Equal(t, tt.afterPodFailures, jobFailures{count: 7, lastFailureAt: now}.remainingBackoff(b.release, now), tt.version)
	}
}

func TestPodGCRetriesOrphansAfterAnotherQuarantine(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addPod("bare", "gone")
	attempts := b.failRequests(func(r *api.Request) bool { return r.Verb == api.Delete && r.Resource == api.Pods })
	b.start()
	b.advanceTo(3 * time.Minute)
	assert.InDeltaSlice(t, []float64{40, 40, 40}, secondsBetween(*attempts), 1)
}

func TestDaemonSetGetsAStatusDespiteRefusedPodsSinceV125(t *testing.T) {
	for _, tt := range []struct {
		version string
		desired int32
	}{{"v1.24", 0}, {"v1.25", 3}} {
		b := newFixture(t, 1, tt.version)
		b.addNodes(3)
		b.addDaemonSet()
		b.failRequests(createRequestMatcher(api.Pods))
		b.start()
		b.advanceTo(time.Minute)
		ds := b.server.Get(api.DaemonSets, "default", "agent").(*appsv1.DaemonSet)
		assert.Equal(t, tt.desired, ds.Status.DesiredNumberScheduled, tt.version)
	}
}
