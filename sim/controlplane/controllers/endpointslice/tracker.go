package endpointslice

import (
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// Models the EndpointSliceTracker (staging/src/k8s.io/endpointslice/util/endpointslice_tracker.go, v0.36): a record of
// the controller's own writes, with which it detects a stale informer cache and changes by other clients.

// deletedSliceGeneration is the generation recorded for a deleted slice that may still be in the informer's cache.
const deletedSliceGeneration = -1

// GenerationTracker remembers the generations of the slices that a controller wrote, by Service.
type GenerationTracker struct {
	generations map[api.Key]map[types.UID]int64
}

// NewGenerationTracker returns an empty GenerationTracker.
func NewGenerationTracker() *GenerationTracker {
	return &GenerationTracker{generations: map[api.Key]map[types.UID]int64{}}
}

// ServiceOf returns the key of the Service named by the slice's service-name label.
func ServiceOf(slice *discoveryv1.EndpointSlice) api.Key {
	return api.Key{Namespace: slice.Namespace, Name: slice.Labels[discoveryv1.LabelServiceName]}
}

func (t *GenerationTracker) setGeneration(slice *discoveryv1.EndpointSlice, generation int64) {
	service := ServiceOf(slice)
	if t.generations[service] == nil {
		t.generations[service] = map[types.UID]int64{}
	}
	t.generations[service][slice.UID] = generation
}

// Update records the generation of a slice that the controller has written.
func (t *GenerationTracker) Update(slice *discoveryv1.EndpointSlice) {
	t.setGeneration(slice, slice.Generation)
}

// ExpectDeletion records that the controller has deleted a slice.
func (t *GenerationTracker) ExpectDeletion(slice *discoveryv1.EndpointSlice) {
	t.setGeneration(slice, deletedSliceGeneration)
}

// Has reports whether the slice is tracked.
func (t *GenerationTracker) Has(slice *discoveryv1.EndpointSlice) bool {
	_, known := t.generations[ServiceOf(slice)][slice.UID]
	return known
}

// ShouldSync reports whether the slice is untracked or newer than the controller's last write.
func (t *GenerationTracker) ShouldSync(slice *discoveryv1.EndpointSlice) bool {
	generation, known := t.generations[ServiceOf(slice)][slice.UID]
	return !known || slice.Generation > generation
}

// IsCacheStale reports whether list, which holds all cached slices of a Service, does not yet reflect the controller's writes.
func (t *GenerationTracker) IsCacheStale(service api.Key, list []*discoveryv1.EndpointSlice) bool {
	written := t.generations[service]
	if written == nil {
		return false
	}
	found := 0
	for _, slice := range list {
		generation, known := written[slice.UID]
		if known && (generation == deletedSliceGeneration || generation > slice.Generation) {
			return true
		}
		if known {
			found++
		}
	}
	for _, generation := range written { // any order: the entries are only counted
		if generation != deletedSliceGeneration {
			found--
		}
	}
	return found < 0
}

// HandleDeletion stops tracking a deleted slice and reports whether the deletion was expected.
func (t *GenerationTracker) HandleDeletion(slice *discoveryv1.EndpointSlice) bool {
	written := t.generations[ServiceOf(slice)]
	generation, known := written[slice.UID]
	delete(written, slice.UID)
	return !known || generation == deletedSliceGeneration
}

// DeleteService stops tracking the slices of a Service.
func (t *GenerationTracker) DeleteService(service api.Key) { delete(t.generations, service) }
