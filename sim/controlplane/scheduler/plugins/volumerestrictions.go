package plugins

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// VolumeRestrictions keeps a pod off every node while another pod uses one of its ReadWriteOncePod claims.
//
// Models kube-scheduler's VolumeRestrictions plugin (pkg/scheduler/framework/plugins/volumerestrictions, v1.36). Leaves out:
// conflicts between disks that pods name directly, without a claim.
type VolumeRestrictions struct {
	framework        *fwk.Framework
	claimInUseStatus *fwk.Status
}

func newVolumeRestrictions(fw *fwk.Framework, f *fwk.Features) VolumeRestrictions {
	return VolumeRestrictions{framework: fw,
		claimInUseStatus: fwk.NewStatus(fwk.Unschedulable, volumeRestrictionsPluginName, f.ClaimInUseReason)}
}

var statusSkipVolumeRestrictions = fwk.NewStatus(fwk.Skip, volumeRestrictionsPluginName)

// exclusiveClaimsState holds a pod's ReadWriteOncePod claims, and the number of other pods that use any of them.
type exclusiveClaimsState struct {
	namespace           string
	claims              []string
	conflictingPodCount int
}

// Clone implements fwk.StateData.
func (s *exclusiveClaimsState) Clone() fwk.StateData {
	clone := *s
	return &clone
}

// countConflictingPod adds delta to the number of users if the pod uses one of the claims.
func (s *exclusiveClaimsState) countConflictingPod(pod *corev1.Pod, delta int) {
	if pod.Namespace == s.namespace && slices.ContainsFunc(s.claims, func(claim string) bool { return api.UsesClaim(pod, claim) }) {
		s.conflictingPodCount += delta
	}
}

func exclusiveClaimsOf(state *fwk.CycleState) *exclusiveClaimsState {
	return state.Read(fwk.VolumeRestrictionsStateKey).(*exclusiveClaimsState)
}

// Name implements fwk.Plugin.
func (VolumeRestrictions) Name() string { return volumeRestrictionsPluginName }

// PreFilter implements fwk.PreFilterPlugin. Missing claims are left to VolumeBinding, which reports them in the same words.
func (pl VolumeRestrictions) PreFilter(state *fwk.CycleState, pod *fwk.PodInfo) ([]string, *fwk.Status) {
	var exclusive []string
	for i := range pod.Pod.Spec.Volumes {
		source := pod.Pod.Spec.Volumes[i].PersistentVolumeClaim
		if source == nil {
			continue
		}
		claim := pl.framework.Listers.PersistentVolumeClaim(pod.Pod.Namespace, source.ClaimName)
		if claim != nil && slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteOncePod) {
			exclusive = append(exclusive, claim.Name)
		}
	}
	if exclusive == nil {
		return nil, statusSkipVolumeRestrictions
	}
	s := &exclusiveClaimsState{namespace: pod.Pod.Namespace, claims: exclusive}
	for _, node := range pl.framework.Nodes() {
		for _, other := range node.Pods {
			s.countConflictingPod(other.Pod, 1)
		}
	}
	if s.conflictingPodCount == 0 {
		return nil, statusSkipVolumeRestrictions
	}
	state.Write(fwk.VolumeRestrictionsStateKey, s)
	return nil, nil
}

// AddPod implements fwk.PreFilterExtensions.
func (VolumeRestrictions) AddPod(state *fwk.CycleState, _, added *fwk.PodInfo, _ *fwk.NodeInfo) {
	exclusiveClaimsOf(state).countConflictingPod(added.Pod, 1)
}

// RemovePod implements fwk.PreFilterExtensions. It lets a pod preempt the user of its claim.
func (VolumeRestrictions) RemovePod(state *fwk.CycleState, _, removed *fwk.PodInfo, _ *fwk.NodeInfo) {
	exclusiveClaimsOf(state).countConflictingPod(removed.Pod, -1)
}

// Filter implements fwk.FilterPlugin.
func (pl VolumeRestrictions) Filter(state *fwk.CycleState, _ *fwk.PodInfo, _ *fwk.NodeInfo) *fwk.Status {
	if exclusiveClaimsOf(state).conflictingPodCount > 0 {
		return pl.claimInUseStatus
	}
	return nil
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (VolumeRestrictions) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Pod, Action: fwk.Delete},
			Hint: func(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
				return c.OldPod.Namespace == pod.Pod.Namespace && slices.ContainsFunc(pod.Pod.Spec.Volumes, func(v corev1.Volume) bool {
					return v.PersistentVolumeClaim != nil && api.UsesClaim(c.OldPod, v.PersistentVolumeClaim.ClaimName)
				})
			}},
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add}},
		{Event: fwk.ClusterEvent{Resource: fwk.PersistentVolumeClaim, Action: fwk.Add}, Hint: isClaimOfPod},
	}
}
