package plugins

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// VolumeZone keeps a pod in the zones and regions that the labels of its PersistentVolumes name. Such labels preceded the node
// affinity of volumes.
//
// Models kube-scheduler's VolumeZone plugin (pkg/scheduler/framework/plugins/volumezone, v1.36). Leaves out: that releases before
// v1.17 know only the failure-domain.beta labels.
type VolumeZone struct {
	listers  *fwk.Listers
	features *fwk.Features
}

var (
	statusSkipVolumeZone = fwk.NewStatus(fwk.Skip, volumeZonePluginName)
	statusNoVolumeZone   = fwk.NewStatus(fwk.UnschedulableAndUnresolvable, volumeZonePluginName, "node(s) had no available volume zone")
)

// topologyLabels lists the labels that tie a volume to zones or regions, each with the label that has replaced it, if any.
var topologyLabels = []struct{ key, successor string }{ // read-only
	{corev1.LabelFailureDomainBetaZone, corev1.LabelTopologyZone},
	{corev1.LabelFailureDomainBetaRegion, corev1.LabelTopologyRegion},
	{corev1.LabelTopologyZone, ""},
	{corev1.LabelTopologyRegion, ""},
}

// labeledVolumesState holds those of a pod's volumes that have a topology label.
type labeledVolumesState []*corev1.PersistentVolume

// Clone implements fwk.StateData. The state is never modified.
func (s labeledVolumesState) Clone() fwk.StateData { return s }

// Name implements fwk.Plugin.
func (VolumeZone) Name() string { return volumeZonePluginName }

// PreFilter implements fwk.PreFilterPlugin. Missing and unbound claims are left to VolumeBinding.
func (pl VolumeZone) PreFilter(state *fwk.CycleState, pod *fwk.PodInfo) ([]string, *fwk.Status) {
	var labeled labeledVolumesState
	for i := range pod.Pod.Spec.Volumes {
		source := pod.Pod.Spec.Volumes[i].PersistentVolumeClaim
		if source == nil {
			continue
		}
		claim := pl.listers.PersistentVolumeClaim(pod.Pod.Namespace, source.ClaimName)
		if claim == nil || claim.Spec.VolumeName == "" {
			continue
		}
		if volume := pl.listers.PersistentVolume(claim.Spec.VolumeName); volume != nil && hasTopologyLabel(volume) {
			labeled = append(labeled, volume)
		}
	}
	if labeled == nil {
		return nil, statusSkipVolumeZone
	}
	state.Write(fwk.VolumeZoneStateKey, labeled)
	return nil, nil
}

// Filter implements fwk.FilterPlugin. A node without any topology label passes.
func (pl VolumeZone) Filter(state *fwk.CycleState, _ *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	if !hasTopologyLabel(node.Node()) {
		return nil
	}
	for _, volume := range state.Read(fwk.VolumeZoneStateKey).(labeledVolumesState) {
		for _, label := range topologyLabels {
			allowed := strings.Split(volume.Labels[label.key], api.ZoneSeparator)
			if slices.Contains(allowed, "") { // the label is missing or malformed
				continue
			}
			value, found := node.Node().Labels[label.key]
			if !found && pl.features.VolumeZoneTranslatesLabels {
				value, found = node.Node().Labels[label.successor]
			}
			if !found || !slices.Contains(allowed, value) {
				return statusNoVolumeZone
			}
		}
	}
	return nil
}

func hasTopologyLabel(obj api.Object) bool {
	for _, label := range topologyLabels {
		if _, found := obj.GetLabels()[label.key]; found {
			return true
		}
	}
	return false
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (VolumeZone) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add | fwk.UpdateNodeLabel}},
		{Event: fwk.ClusterEvent{Resource: fwk.PersistentVolumeClaim, Action: fwk.Add | fwk.Update}, Hint: isClaimOfPod},
		{Event: fwk.ClusterEvent{Resource: fwk.PersistentVolume, Action: fwk.Add | fwk.Update}},
	}
}
