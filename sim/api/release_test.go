package api

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseReleaseAcceptsCommonFormats(t *testing.T) {
	for text, want := range map[string]string{ // any order: each case is checked independently
		"v1.36": "v1.36.0", "1.36": "v1.36.0", "v1.36.2": "v1.36.2", "1.11": "v1.11.0", "v1.37.0": "v1.37.0",
	} {
		r, err := ParseRelease(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, r.Version())
	}
}

func TestParseReleaseErrorListsSupportedVersions(t *testing.T) {
	for _, text := range []string{"", "v1", "1.10", "v1.39", "2.36", "v1.36.x", "latest", "v1.36.0.1", "v1.-36"} {
		_, err := ParseRelease(text)
		require.Error(t, err, text)
		assert.Contains(t, err.Error(), "known: v1.11 to v1.38")
	}
}

func TestEveryReleaseHasItsImages(t *testing.T) {
	require.Len(t, bundledImages, NewestMinor-OldestMinor+1)
	for minor := OldestMinor; minor <= NewestMinor; minor++ {
		r := ReleaseOf(minor)
		assert.NotEmpty(t, r.Etcd)
		assert.NotEmpty(t, r.CoreDNS)
		assert.NotEmpty(t, r.Pause)
	}
	assert.Equal(t, BundledImages{"3.5.6-0", "v1.9.3", "3.9"}, ReleaseOf(26).BundledImages)
	assert.Equal(t, BundledImages{"3.6.8-0", "v1.14.2", "3.10.2"}, ReleaseOf(36).BundledImages)
	assert.Equal(t, "3.5.6", ReleaseOf(26).EtcdVersion())
}

func TestBehaviorChangesInExpectedRelease(t *testing.T) {
	assert.Equal(t, 40*time.Second, ReleaseOf(31).NodeMonitorGracePeriod)
	assert.Equal(t, 50*time.Second, ReleaseOf(32).NodeMonitorGracePeriod)
	assert.True(t, ReleaseOf(33).TaintsOnNextMonitorPass)
	assert.False(t, ReleaseOf(34).TaintsOnNextMonitorPass)
	assert.False(t, ReleaseOf(12).TaintBasedEvictions)
	assert.True(t, ReleaseOf(13).TaintBasedEvictions)
	assert.Equal(t, NoElectionRequestTimeout, ReleaseOf(11).RequestTimeoutPolicy)
	assert.Equal(t, RenewDeadlineTimeout, ReleaseOf(20).RequestTimeoutPolicy)
	assert.Equal(t, HalfRenewDeadlineTimeout, ReleaseOf(21).RequestTimeoutPolicy)
	assert.False(t, ReleaseOf(29).RenewFastPath)
	assert.True(t, ReleaseOf(30).RenewFastPath)
	assert.False(t, ReleaseOf(16).PodGCQuarantine)
	assert.True(t, ReleaseOf(17).PodGCQuarantine)
	assert.False(t, ReleaseOf(24).JobFinalizers)
	assert.True(t, ReleaseOf(25).JobFinalizers)
	assert.False(t, releaseOf(28, 4).StatefulSetReplacesSucceeded)
	assert.True(t, ReleaseOf(28).StatefulSetReplacesSucceeded)
	assert.False(t, ReleaseOf(30).StatefulSetAwaitsDeletion)
	assert.True(t, ReleaseOf(31).StatefulSetAwaitsDeletion)
	assert.True(t, ReleaseOf(32).DeletesTaintedPodsOnce)
	assert.False(t, ReleaseOf(33).DeletesTaintedPodsOnce)
	assert.True(t, ReleaseOf(31).JobAwaitsPodTermination)
	assert.Equal(t, EndpointsLock, ReleaseOf(16).DefaultLockType)
	assert.Equal(t, EndpointsLeasesLock, ReleaseOf(19).DefaultLockType)
	assert.Equal(t, LeasesLock, ReleaseOf(20).DefaultLockType)
	assert.Equal(t, time.Minute, ReleaseOf(23).Scheduler.PodMaxInUnschedulablePods)
	assert.Equal(t, 5*time.Minute, ReleaseOf(24).Scheduler.PodMaxInUnschedulablePods)
	assert.Equal(t, 2, ReleaseOf(27).MaxKubeletVersionSkew)
	assert.Equal(t, 3, ReleaseOf(28).MaxKubeletVersionSkew)
	assert.Equal(t, []string{LabelMaster, LabelControlPlane}, ReleaseOf(24).Kubeadm.ControlPlaneTaints)
	assert.Equal(t, int64(3), ReleaseOf(23).Scheduler.Weights.TaintToleration)
	assert.Equal(t, "/health", ReleaseOf(24).Kubeadm.Probes.Etcd.Liveness)
	assert.Equal(t, "/livez", ReleaseOf(31).Kubeadm.Probes.Etcd.Liveness)
}

func TestRemovedFlagsAreUnknown(t *testing.T) {
	assert.True(t, ReleaseOf(26).HasFlag("kube-controller-manager", "pod-eviction-timeout"))
	assert.False(t, ReleaseOf(27).HasFlag("kube-controller-manager", "pod-eviction-timeout"))
	assert.False(t, ReleaseOf(19).HasFlag("kubectl drain", "delete-emptydir-data"))
	assert.True(t, ReleaseOf(20).HasFlag("kubectl drain", "delete-emptydir-data"))
	assert.True(t, ReleaseOf(36).HasFlag("kubelet", "node-status-update-frequency"))
}
