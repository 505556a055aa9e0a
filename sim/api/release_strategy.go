package api

import (
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api/defaults"
	"ksim/sim/api/fields"
	"ksim/sim/api/validation"
)

// Models how defaults and create strategies differ between releases (pkg/apis/*/v1/defaults.go, pkg/registry/*/strategy.go, as recorded
// from v1.25.3 and v1.34.3). Leaves out: the absence of clusterIPs and IP families from Services before v1.20.

// The minor releases that introduced these behaviors.
const (
	// a Job also gets generated labels with the batch.kubernetes.io/ prefix and uses them in its selector
	// (pkg/registry/batch/job/strategy.go, v1.27)
	prefixedJobLabelsMinor     = 27
	manualSelectorDefaultMinor = 29 // a Job's manualSelector defaults to false
	autoscalerGenerationMinor  = 37 // feature gate HPAGeneration
	// VolumePhaseTimeMinor is the first minor release that records when the phase of a PersistentVolume changed (feature gate
	// PersistentVolumeLastPhaseTransitionTime).
	VolumePhaseTimeMinor = 29
)

// SetDefaults fills in the default values of obj, except for those that later releases introduced.
func (r *Release) SetDefaults(obj Object) {
	switch o := obj.(type) {
	case *batchv1.Job:
		written := o.Spec
		defaults.Set(obj)
		if !fields.IsEnabled[batchv1.JobSpec]("podReplacementPolicy", r.Minor) {
			o.Spec.PodReplacementPolicy = written.PodReplacementPolicy
		}
		if !fields.IsEnabled[batchv1.JobSpec]("completionMode", r.Minor) {
			o.Spec.CompletionMode = written.CompletionMode
		}
		if !fields.IsEnabled[batchv1.JobSpec]("suspend", r.Minor) {
			o.Spec.Suspend = written.Suspend
		}
		if r.Minor < manualSelectorDefaultMinor {
			o.Spec.ManualSelector = written.ManualSelector
		}
	case *corev1.Service:
		trafficPolicy := o.Spec.InternalTrafficPolicy
		defaults.Set(obj)
		if !fields.IsEnabled[corev1.ServiceSpec]("internalTrafficPolicy", r.Minor) {
			o.Spec.InternalTrafficPolicy = trafficPolicy
		}
	case *appsv1.StatefulSet:
		retentionPolicy := o.Spec.PersistentVolumeClaimRetentionPolicy
		defaults.Set(obj)
		if !fields.IsEnabled[appsv1.StatefulSetSpec]("persistentVolumeClaimRetentionPolicy", r.Minor) {
			o.Spec.PersistentVolumeClaimRetentionPolicy = retentionPolicy
		}
	case *corev1.Node:
		podCIDRs := o.Spec.PodCIDRs
		defaults.Set(obj)
		if len(podCIDRs) == 0 && !fields.IsEnabled[corev1.NodeSpec]("podCIDRs", r.Minor) {
			o.Spec.PodCIDRs = nil
		}
	case *storagev1.CSIDriver:
		defaults.Set(obj)
		fields.DropDisabled(obj, r.Minor)
	default:
		defaults.Set(obj)
	}
}

// prepareForCreateInRelease applies the parts of the create strategy that depend on the release or the creation time. It complements
// PrepareForCreate.
func prepareForCreateInRelease(obj Object, minor int) {
	created := obj.GetCreationTimestamp()
	switch o := obj.(type) {
	case *corev1.Pod:
		for i := range o.Status.Conditions {
			o.Status.Conditions[i].LastTransitionTime = created
		}
		if minor >= validation.SpreadKeysMergedMinor {
			for _, c := range o.Spec.TopologySpreadConstraints {
				addLabelKeys(c.LabelSelector, c.MatchLabelKeys, metav1.LabelSelectorOpIn, o.Labels)
			}
		}
	case *batchv1.Job:
		if minor < prefixedJobLabelsMinor {
			useLegacyJobLabels(o)
		}
		if len(o.Labels) == 0 {
			o.Labels = maps.Clone(o.Spec.Template.Labels)
		}
		// In these releases, Jobs from before the feature gate JobTrackingWithFinalizers could still exist, so an annotation marks the new
		// ones.
		if minor == 25 || minor == 26 {
			annotations := map[string]string{"batch.kubernetes.io/job-tracking": ""}
			maps.Copy(annotations, o.Annotations)
			o.Annotations = annotations
		}
	case *autoscalingv2.HorizontalPodAutoscaler:
		if minor < autoscalerGenerationMinor {
			o.Generation = 0
		}
	case *corev1.PersistentVolume:
		if minor >= VolumePhaseTimeMinor {
			o.Status.LastPhaseTransitionTime = created.DeepCopy()
		}
	}
}
