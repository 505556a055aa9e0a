package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// autoscalerChange holds the HorizontalPodAutoscaler that targets a workload before and after a batch of manifests (a Stage) is applied.
// Either may be nil.
type autoscalerChange struct {
	before, after *autoscalingv2.HorizontalPodAutoscaler
}

// isNew reports whether the workload gains an autoscaler that it did not have before.
func (a autoscalerChange) isNew() bool { return a.before == nil && a.after != nil }

func minReplicas(autoscaler *autoscalingv2.HorizontalPodAutoscaler) int32 {
	return max(ptr.Deref(autoscaler.Spec.MinReplicas, 1), 1)
}

// autoscalerChangesByTarget returns the autoscalers that the cluster has before and after the objects are applied, by what they scale.
func (p *planner) autoscalerChangesByTarget(objects []*decodedObject) map[objectKey]autoscalerChange {
	byTarget := map[objectKey]autoscalerChange{}
	for _, obj := range p.list(api.HorizontalPodAutoscalers) {
		if autoscaler, target := p.autoscalerAndTarget(obj); autoscaler != nil {
			byTarget[target] = autoscalerChange{before: autoscaler, after: autoscaler}
		}
	}
	for _, o := range objects {
		if autoscaler, target := p.autoscalerAndTarget(o.object); autoscaler != nil {
			byTarget[target] = autoscalerChange{before: byTarget[target].before, after: autoscaler}
		}
	}
	return byTarget
}

// autoscalerAndTarget returns obj as a HorizontalPodAutoscaler, with the key of its scale target. It returns nil unless obj is an
// autoscaler that scales a built-in kind.
func (p *planner) autoscalerAndTarget(obj api.Object) (*autoscalingv2.HorizontalPodAutoscaler, objectKey) {
	autoscaler, isAutoscaler := obj.(*autoscalingv2.HorizontalPodAutoscaler)
	if !isAutoscaler {
		return nil, objectKey{}
	}
	target := autoscaler.Spec.ScaleTargetRef
	resource := api.ScaleTargetResource(target, p.release)
	if resource == nil {
		return nil, objectKey{}
	}
	return autoscaler, newObjectKey(resource, autoscaler.Namespace, target.Name)
}

// autoscaledReplicas returns a workload's replica count after its autoscaler has brought the count into range. Autoscalers ignore workloads
// that are scaled to zero.
func (p *planner) autoscaledReplicas(o *decodedObject, replicas int32, scaling autoscalerChange) int32 {
	if scaling.after == nil || replicas <= 0 {
		return replicas
	}
	// A workload at the old minReplicas was probably held there by that minimum, so assume that it scales down to the new one.
	if lowest := minReplicas(scaling.after); scaling.before != nil && replicas == minReplicas(scaling.before) && lowest < replicas {
		p.notes.add("workloads that were at the minReplicas of their HorizontalPodAutoscaler follow it down: %s",
			fmt.Sprintf("%s to %d", o.key, lowest))
		return lowest
	}
	scaled := max(min(replicas, scaling.after.Spec.MaxReplicas), minReplicas(scaling.after))
	if scaled != replicas {
		p.notes.add("workloads with a HorizontalPodAutoscaler start within its range, and are not scaled further: %s",
			fmt.Sprintf("%s with %d", o.key, scaled))
	}
	return scaled
}

// noteUnexaminedMinReplicas adds a note for each autoscaler whose minReplicas changes while its target workload's manifest is not among
// objects. The plan adjusts a workload's replicas only when that manifest is applied.
func (p *planner) noteUnexaminedMinReplicas(objects []*decodedObject, byTarget map[objectKey]autoscalerChange) {
	for _, o := range objects {
		autoscaler, target := p.autoscalerAndTarget(o.object)
		before := byTarget[target].before
		if autoscaler == nil || before == nil || minReplicas(before) == minReplicas(autoscaler) {
			continue
		}
		if !slices.ContainsFunc(objects, func(other *decodedObject) bool { return other.key == target }) {
			p.unmodelled.add("a changed minReplicas is not examined unless the workload's manifest is applied with it: %s", o.key.String())
		}
	}
}

// noteMissingScaleTargets notes the autoscalers of the manifests whose workload is in none of the files, as after a typing mistake.
// Custom resources are not checked.
func (p *planner) noteMissingScaleTargets() {
	for _, r := range p.Results {
		autoscaler, isAutoscaler := r.Merged.(*autoscalingv2.HorizontalPodAutoscaler)
		if !isAutoscaler {
			continue
		}
		target := autoscaler.Spec.ScaleTargetRef
		switch resource := api.ScaleTargetResource(target, p.release); {
		case strings.Contains(schema.FromAPIVersionAndKind(target.APIVersion, target.Kind).Group, "."):
		case resource == nil:
			p.notes.add("HorizontalPodAutoscalers whose target has an unknown kind or API group scale nothing: %s",
				fmt.Sprintf("%s (%s of %s)", r.Key, target.Kind, cmp.Or(target.APIVersion, "v1")))
		case p.find(resource, autoscaler.Namespace, target.Name) == nil:
			p.notes.add("HorizontalPodAutoscalers whose target the files lack scale nothing: %s",
				fmt.Sprintf("%s (%s %s)", r.Key, target.Kind, target.Name))
		}
	}
}
