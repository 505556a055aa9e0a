package kubelet

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func TestMountBackoffOutlivesPodSync(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	began := b.kernel.Now()
	b.putPod(withVolume(testPod("a", "", ""), configMapVolume(false)))
	b.runFor(260 * time.Second)
	var attempts []float64
	for _, e := range b.kernel.Trace().Events() {
		if at := e.T.Sub(began).Seconds(); at > 60 && strings.Contains(e.Message, "MountVolume.SetUp failed") {
			attempts = append(attempts, at)
		}
	}
	require.Len(t, attempts, 3)
	assert.InDeltaSlice(t, []float64{64, 128, 250}, attempts, 2)

	b.putConfigMap("new")
	b.runFor(105 * time.Second)
	assert.Nil(t, b.runtime.FindContainer("default", "a", "c"))
	b.runFor(15 * time.Second)
	assert.NotNil(t, b.runtime.FindContainer("default", "a", "c"))
}

func TestNewKubeletCannotMountTokenWithoutEtcd(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	b.server.isEtcdDown = true
	b.kubelet.Exit(137, "fault")
	token := corev1.VolumeProjection{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: "token"}}
	b.putPod(withVolume(testPod("a", "", ""), corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{
		Sources: []corev1.VolumeProjection{token}}}))
	b.putPod(testPod("without-token", "", ""))
	b.startKubelet()
	b.runFor(40 * time.Second)
	assert.Nil(t, b.runtime.FindContainer("default", "a", "c"))
	assert.NotNil(t, b.runtime.FindContainer("default", "without-token", "c"))

	b.server.isEtcdDown = false
	b.runFor(40 * time.Second)
	assert.NotNil(t, b.runtime.FindContainer("default", "a", "c"))
}
