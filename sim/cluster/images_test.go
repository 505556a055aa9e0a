package cluster

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
)

// A static pod with a misspelled command never runs: every start fails and the kubelet backs off.
func TestMisspelledProgramOfAStaticPodCannotStart(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallKubeadm, 0))
	const manifest = phases.ManifestDir + "/kube-scheduler.yaml"
	disk := c.hostsByName["cp-1"].machine.Disk()
	text, err := disk.ReadFile(manifest)
	require.NoError(t, err)
	wrong := bytes.Replace(text, []byte("- kube-scheduler\n"), []byte("- kube-schedulerrrr\n"), 1)
	require.NoError(t, disk.WriteFileSync(manifest, wrong))
	runFor(t, c, 2*time.Minute)
	status := podStatus(c, "kube-scheduler-cp-1")
	require.Len(t, status.ContainerStatuses, 1)
	s := status.ContainerStatuses[0]
	require.NotNil(t, s.State.Waiting, "%+v", s)
	assert.Contains(t, []string{"RunContainerError", "CrashLoopBackOff"}, s.State.Waiting.Reason)
	assert.Greater(t, s.RestartCount, int32(1))
	last := s.LastTerminationState.Terminated
	require.NotNil(t, last, "%+v", s)
	assert.Equal(t, int32(128), last.ExitCode)
	assert.Equal(t, "StartError", last.Reason)
	assert.Equal(t, "failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create "+
		"failed: unable to start container process: error during container init: exec: \"kube-schedulerrrr\": executable "+
		"file not found in $PATH: unknown", last.Message)
	assert.Empty(t, c.World().ActingLeaders("kube-scheduler"))

	require.NoError(t, disk.WriteFileSync(manifest, text))
	runFor(t, c, time.Minute)
	assert.Equal(t, corev1.PodRunning, podStatus(c, "kube-scheduler-cp-1").Phase)
	assert.NotEmpty(t, c.World().ActingLeaders("kube-scheduler"))
}

func podStatus(c *Cluster, name string) corev1.PodStatus {
	for _, object := range c.World().Objects(api.Pods) {
		if pod := object.(*corev1.Pod); pod.Name == name {
			return pod.Status
		}
	}
	return corev1.PodStatus{}
}

func TestComponentImagesMayBePinnedByDigest(t *testing.T) {
	assert.False(t, isMissingImage("registry.k8s.io/kube-proxy:v1.36.0@sha256:0123"))
	assert.True(t, isMissingImage("registry.k8s.io/kube-proxy:v1.99.0@sha256:0123"))
}
