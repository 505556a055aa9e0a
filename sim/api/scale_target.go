package api

import (
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// ScaleTargetResource returns the built-in resource that an autoscaler's scaleTargetRef names in a release, or nil if there is none. As
// in client-go's REST mapper, the kind may be written in lower case, and the version does not matter.
func ScaleTargetResource(ref autoscalingv2.CrossVersionObjectReference, release *Release) *Resource {
	group := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
	for _, r := range resources {
		hasKind := ref.Kind == r.GVK.Kind || ref.Kind == strings.ToLower(r.GVK.Kind)
		if hasKind && (group == r.GVK.Group || group == "extensions" && release.HPAAcceptsExtensionsGroup) {
			return r
		}
	}
	return nil
}
