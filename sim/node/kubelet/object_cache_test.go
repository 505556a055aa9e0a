package kubelet

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

var testConfigMap = corev1.LocalObjectReference{Name: "cfg"}

// putConfigMap stores the ConfigMap cfg, whose keys A, B and C all have the given value.
func (f *fixture) putConfigMap(value string) api.Object {
	return f.server.put(&corev1.ConfigMap{Namespace: "default", Name: testConfigMap.Name,
		Data: map[string]string{"A": value, "B": value, "C": value}}, nil)
}

// podWithEnv returns pod a, which takes three variables from the ConfigMap cfg.
func podWithEnv(behavior string, optional bool) *corev1.Pod {
	pod := testPod("a", "", behavior)
	for _, key := range []string{"A", "B", "C"} {
		ref := &corev1.ConfigMapKeySelector{LocalObjectReference: testConfigMap, Key: key, Optional: &optional}
		pod.Spec.Containers[0].Env = append(pod.Spec.Containers[0].Env,
			corev1.EnvVar{Name: key, ValueFrom: &corev1.EnvVarSource{ConfigMapKeyRef: ref}})
	}
	return pod
}

// withVolume mounts a volume in the pod's container.
func withVolume(pod *corev1.Pod, source corev1.VolumeSource) *corev1.Pod {
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "v", VolumeSource: source})
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "v", MountPath: "/v"}}
	return pod
}

func configMapVolume(optional bool) corev1.VolumeSource {
	return corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: testConfigMap, Optional: &optional}}
}

// hasRestarted reports whether a later instance of the container of pod a is running.
func (f *fixture) hasRestarted() bool {
	c := f.runtime.FindContainer("default", "a", "c")
	return c != nil && c.Attempt > 0
}

func TestRestartedContainerReadsConfigMapAgain(t *testing.T) {
	for _, optional := range []bool{false, true} {
		b := newFixture(t, 1)
		b.putConfigMap("old")
		b.putPod(podWithEnv("runs=60s exits=1", optional))
		b.runFor(30 * time.Second)
		changed := b.putConfigMap("new")
		b.runFor(time.Minute)
		require.True(t, b.hasRestarted())
		assert.Equal(t, "new", b.runtime.FindContainer("default", "a", "c").Env()["A"])

		b.server.deleteNow(changed, nil)
		b.runFor(80 * time.Second)
		if optional {
			assert.NotContains(t, b.runtime.FindContainer("default", "a", "c").Env(), "A")
		} else {
			assert.Contains(t, strings.Join(b.podHistory("a", 0), "\n"), "CreateContainerConfigError")
		}
	}
}

func TestContainerRestartOverSlowLinkGetsCurrentValues(t *testing.T) {
	b := newFixture(t, 1)
	b.putConfigMap("old")
	b.putPod(podWithEnv("runs=60s exits=1", false))
	b.runFor(20 * time.Second)
	b.datacenter.SlowLink(b.machine, b.apiMachine, 1500*time.Millisecond, 0)
	b.putConfigMap("new")
	b.runFor(70 * time.Second)
	require.True(t, b.hasRestarted())
	assert.Equal(t, "new", b.runtime.FindContainer("default", "a", "c").Env()["A"])
}

func TestContainerRestartDuringOutage(t *testing.T) {
	tests := []struct {
		name                string
		minor               int
		runs                time.Duration
		isAbsent, isMounted bool
		restarts            bool
	}{
		{name: "cached object", minor: 36, runs: 4 * time.Minute, restarts: true},
		{name: "cached absence", minor: 36, runs: 4 * time.Minute, isAbsent: true, restarts: true},
		{name: "idle watch", minor: 36, runs: 7 * time.Minute},
		{name: "a volume keeps the watch", minor: 36, runs: 7 * time.Minute, isMounted: true, restarts: true},
		{name: "old release keeps the watch", minor: 20, runs: 7 * time.Minute, restarts: true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			b := newFixture(t, 1)
			b.release = api.ReleaseOf(test.minor)
			b.runFor(5 * time.Second)
			b.restartKubeletWith()
			if !test.isAbsent {
				b.putConfigMap("old")
			}
			pod := podWithEnv("runs="+test.runs.String()+" exits=1", test.isAbsent)
			if test.isMounted {
				withVolume(pod, configMapVolume(false))
			}
			b.putPod(pod)
			b.runFor(test.runs - 5*time.Second)
			b.datacenter.Isolate(b.machine)
			b.runFor(14 * time.Second)
			assert.Equal(t, test.restarts, b.hasRestarted())
			b.datacenter.HealNetwork()
			b.runFor(time.Minute)
			assert.True(t, b.hasRestarted())
		})
	}
}

func TestDeletedConfigMapEmptiesOnlyOptionalVolume(t *testing.T) {
	for _, optional := range []bool{false, true} {
		b := newFixture(t, 1)
		configMap := b.putConfigMap("old")
		pod := withVolume(testPod("a", "", ""), configMapVolume(optional))
		pod.Spec.Containers[0].Image = "nginx:1.28"
		pod = b.putPod(pod)
		b.runFor(time.Minute)
		b.server.deleteNow(configMap, nil)
		b.runFor(4 * time.Minute)
		assert.Equal(t, !optional, b.machine.Disk().Exists(volumeDir(pod, &pod.Spec.Volumes[1])+"/A"))
	}
}
