package kubelet

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

// readInContainer returns a file of the volume v of pod a, as the first command in its container would find it.
func (f *fixture) readInContainer(name string) string {
	f.runtime.FindContainer("default", "a", "c").Environment()
	pod := f.pod("a")
	text, err := f.machine.Disk().ReadFile(volumeDir(pod, &pod.Spec.Volumes[1]) + "/" + name)
	require.NoError(f.t, err)
	return string(text)
}

func TestFirstCommandAfterKubeletRestartSeesCurrentConfigMap(t *testing.T) {
	for _, isStopped := range []bool{false, true} {
		b := newFixture(t, 1)
		b.putConfigMap("old")
		pod := withVolume(testPod("a", "", ""), configMapVolume(false))
		pod.Spec.Containers[0].Image = "nginx:1.28"
		b.putPod(pod)
		b.runFor(time.Minute)
		b.restartKubeletWith()
		b.putConfigMap("new")
		b.runFor(2 * time.Minute)
		if isStopped {
			b.kubelet.Exit(137, "fault")
		}
		assert.Equal(t, "new", b.readInContainer("A"))
	}
}

func TestFirstCommandAfterKubeletRestartSeesCurrentLabels(t *testing.T) {
	b := newFixture(t, 1)
	item := corev1.DownwardAPIVolumeFile{Path: "label", FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.labels['l']"}}
	b.putPod(withVolume(testPod("a", "", ""),
		corev1.VolumeSource{DownwardAPI: &corev1.DownwardAPIVolumeSource{Items: []corev1.DownwardAPIVolumeFile{item}}}))
	b.runFor(time.Minute)
	b.restartKubeletWith()
	pod := b.pod("a").DeepCopy()
	pod.Labels = map[string]string{"l": "new"}
	b.putPod(pod)
	b.runFor(5 * time.Second)
	assert.Equal(t, "new", b.readInContainer("label"))
}

func TestStoppedKubeletDoesNotOverwriteTheFilesOfItsSuccessor(t *testing.T) {
	b := newFixture(t, 1)
	b.putConfigMap("old")
	b.putPod(withVolume(testPod("a", "", ""), configMapVolume(false)))
	b.runFor(time.Minute)
	container := b.runtime.FindContainer("default", "a", "c")
	firstWriter := container.WriteKubeletFiles
	b.putConfigMap("new")
	b.restartKubeletWith()
	container.WriteKubeletFiles = firstWriter
	assert.Equal(t, "new", b.readInContainer("A"))
}

func TestLastItemWinsAPathInAVolume(t *testing.T) {
	data := map[string]string{}
	var items []corev1.KeyToPath
	for key := range strings.SplitSeq("abcdefghij", "") {
		data[key] = key
		items = append(items, corev1.KeyToPath{Key: key, Path: "file"})
	}
	files := volumeFiles{}
	files.addKeys(data, items, nil)
	assert.Equal(t, volumeFiles{"file": {text: "j", mode: 0o644}}, files)
}
