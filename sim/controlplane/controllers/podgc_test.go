package controllers

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
)

func TestPodGCFindsTheLastEventOfANodeInAGrowingTrace(t *testing.T) {
	kernel := newFixture(t, 1, "v1.36").kernel
	gcc := &podGC{manager: &manager{kernel: kernel}, lastEventByNode: map[string]sim.EventID{}}
	random := rand.New(rand.NewPCG(1, 1))
	last := map[string]sim.EventID{}
	for range 100 {
		for range random.IntN(4) {
			object := fmt.Sprint([]string{"node/", "pod/"}[random.IntN(2)], random.IntN(5))
			last[object] = kernel.Root().Emit(sim.Event{Level: sim.LevelDetail, Reason: "Changed", Object: object})
		}
		node := fmt.Sprint(random.IntN(5))
		require.Equal(t, last[nodeTraceName(node)], gcc.nodeDeletionEvent(node, &corev1.Pod{}))
	}
}
