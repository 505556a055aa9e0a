package kubelet

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

const manifestFile = "/etc/kubernetes/manifests/st.yaml"

const staticManifest = `apiVersion: v1
kind: Pod
metadata:
  name: st
  annotations: {container.ksim.dev/c: stops=2s}
spec:
  containers:
  - name: c
    image: registry.local/app:1
    imagePullPolicy: IfNotPresent
`

func (f *fixture) writeManifest(text string) sim.Time {
	require.NoError(f.t, f.machine.Disk().WriteFileSync(manifestFile, []byte(text)))
	return f.kernel.Now()
}

// containerStartsAndExits returns the start and exit times of a pod's containers, in seconds after since.
func (f *fixture) containerStartsAndExits(object string, since sim.Time) (starts, ends []float64) {
	for _, e := range f.kernel.Trace().Events() {
		if e.T < since || e.Object != object {
			continue
		}
		switch e.Reason {
		case "ContainerStarted":
			starts = append(starts, e.T.Sub(since).Seconds())
		case "ContainerDied":
			ends = append(ends, e.T.Sub(since).Seconds())
		}
	}
	return starts, ends
}

const staticPod = "st-" + testNode

// The expected times were recorded on a real kubelet.
func TestStaticPodFollowsItsManifest(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(10 * time.Second)
	object := "pod/default/" + staticPod
	at := b.writeManifest(staticManifest)
	b.runFor(12 * time.Second)
	starts, _ := b.containerStartsAndExits(object, at)
	require.Len(t, starts, 1)
	assert.InDelta(t, 0.07, starts[0], 0.03)
	mirror := b.pod(staticPod)
	require.NotNil(t, mirror)
	assert.Equal(t, corev1.PodRunning, mirror.Status.Phase)
	assert.NotEmpty(t, mirror.Annotations[corev1.MirrorPodAnnotationKey])

	at = b.writeManifest(strings.Replace(staticManifest, "app:1", "app:2", 1))
	b.runFor(30 * time.Second)
	starts, ends := b.containerStartsAndExits(object, at)
	require.Len(t, ends, 1)
	assert.InDelta(t, 2, ends[0], 0.1)
	require.Len(t, starts, 1)
	assert.GreaterOrEqual(t, starts[0], 10.0)
	assert.LessOrEqual(t, starts[0], 16.2)
	assert.NotEqual(t, mirror.UID, b.pod(staticPod).UID)
	assert.Equal(t, corev1.PodRunning, b.pod(staticPod).Status.Phase)

	b.machine.Disk().Remove(manifestFile)
	at = b.kernel.Now()
	b.runFor(10 * time.Second)
	_, ends = b.containerStartsAndExits(object, at)
	require.Len(t, ends, 1)
	assert.InDelta(t, 2, ends[0], 0.1)
	assert.Nil(t, b.pod(staticPod))
}

func TestManifestMovedAwayAndBackRestartsThePod(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(10 * time.Second)
	b.writeManifest(staticManifest)
	b.runFor(15 * time.Second)
	b.machine.Disk().Remove(manifestFile)
	at := b.kernel.Now()
	b.runFor(500 * time.Millisecond)
	b.writeManifest(staticManifest)
	b.runFor(20 * time.Second)
	starts, ends := b.containerStartsAndExits("pod/default/"+staticPod, at)
	require.Len(t, ends, 1)
	require.Len(t, starts, 1)
	assert.InDelta(t, 3.7, starts[0], 1.2)
	assert.Equal(t, int32(1), b.pod(staticPod).Status.ContainerStatuses[0].RestartCount)
}

func TestUnreadableManifestStopsThePodAtTheNextFullRead(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(10 * time.Second)
	b.writeManifest(staticManifest)
	b.runFor(15 * time.Second)
	at := b.writeManifest("apiVersion: v1\nkind: Pod\n  broken")
	b.runFor(30 * time.Second)
	_, ends := b.containerStartsAndExits("pod/default/"+staticPod, at)
	require.Len(t, ends, 1)
	assert.LessOrEqual(t, ends[0], 22.2)
	assert.Nil(t, b.pod(staticPod))
}

// Recorded on a real kubelet: a deleted mirror pod is recreated in 0.02s, or only at the next sync if it was
// force-deleted.
func TestDeletedMirrorPodComesBackAndItsContainerNeverStops(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(10 * time.Second)
	b.writeManifest(staticManifest)
	b.runFor(15 * time.Second)
	at := b.kernel.Now()
	old := b.pod(staticPod)
	b.server.delete(old, nil, nil)
	b.runFor(time.Second)
	require.NotNil(t, b.pod(staticPod))
	assert.NotEqual(t, old.UID, b.pod(staticPod).UID)
	b.runFor(15 * time.Second)
	zero := int64(0)
	b.server.delete(b.pod(staticPod), &zero, nil)
	b.runFor(5 * time.Second)
	assert.Nil(t, b.pod(staticPod))
	b.runFor(90 * time.Second)
	assert.NotNil(t, b.pod(staticPod))
	_, ends := b.containerStartsAndExits("pod/default/"+staticPod, at)
	assert.Empty(t, ends)
}

// If a mirror pod is recreated while a status update for the old one is in flight, the new one soon gets the static
// pod's status, even though that status no longer changes.
func TestRecreatedMirrorPodGetsTheStatus(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(10 * time.Second)
	b.writeManifest(staticManifest)
	b.runFor(15 * time.Second)
	zero, old := int64(0), b.pod(staticPod)
	again := old.DeepCopy()
	again.UID = ""
	again.ResourceVersion = ""
	again.Status = corev1.PodStatus{Phase: corev1.PodPending}
	b.server.delete(old, &zero, nil)
	b.putPod(again)
	b.runFor(12 * time.Second)
	assert.NotEqual(t, old.UID, b.pod(staticPod).UID)
	assert.Equal(t, corev1.PodRunning, b.pod(staticPod).Status.Phase)
}

func TestStaticPodRunsASimulatedProgram(t *testing.T) {
	b := newFixture(t, 1)
	started := 0
	b.runtime = containerd.New(b.machine, containerd.Options{
		LookupProgram: func(string, string) containerd.Program { return crashingProgram(&started) }})
	text := strings.Replace(staticManifest, "spec:", "spec:\n  hostNetwork: true", 1)
	text = strings.Replace(text, "    image:", "    command: [kube-scheduler, --leader-elect=true]\n    image:", 1)
	b.runFor(10 * time.Second)
	b.writeManifest(text)
	b.runFor(30 * time.Second)
	assert.Equal(t, 3, started, "at once, at once again, then after a back-off")
	assert.Equal(t, int32(2), b.pod(staticPod).Status.ContainerStatuses[0].RestartCount)
}

// crashingProgram returns a program that exits with status 1 after two seconds.
func crashingProgram(started *int) containerd.Program {
	return func(p *hardware.Process, argv []string) {
		*started++
		p.Scope().After(2*time.Second, "crash", func() { p.Exit(1, "leaderelection lost") })
	}
}
