package story

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/sim"
)

func TestEachDeletedPodHasItsOwnReplacement(t *testing.T) {
	life := func(created, marked sim.Time) *PodLifecycle {
		return &PodLifecycle{Owner: "replicaset/default/web-7c9d", CreatedAt: created, MarkedForDeletionAt: marked}
	}
	// The younger pod is deleted first, and is replaced before the older one is deleted.
	older, younger := life(1, 30), life(2, 10)
	first, second := life(20, neverHappenedTime), life(40, neverHappenedTime)
	m := newRunIndex(&RunRecord{Pods: []*PodLifecycle{older, younger, first, second}})
	assert.Same(t, younger, m.predecessorByPod[first])
	assert.Same(t, older, m.predecessorByPod[second])
}

func TestNewJobsAreNotSummarizedWithNewPods(t *testing.T) {
	newJob := &sim.Event{Reason: "SuccessfulCreate", Object: "cronjob/default/backup"}
	newPod := &sim.Event{Reason: "SuccessfulCreate", Object: "job/default/migrate", Related: "pod/default/migrate-zvvpk"}
	m := newRunIndex(&RunRecord{})
	assert.NotEqual(t, m.kindOfEvent(newJob), m.kindOfEvent(newPod))
}
