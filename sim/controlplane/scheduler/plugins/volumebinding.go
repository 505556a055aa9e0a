package plugins

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// VolumeBinding rejects pods whose claims are missing, being deleted or not yet bound, and nodes that cannot access a
// pod's volumes.
//
// Models kube-scheduler's VolumeBinding plugin (pkg/scheduler/framework/plugins/volumebinding, v1.36). Leaves out:
// storage capacity; the preference of v1.37 for nodes with larger unbound volumes; the limits of the NodeVolumeLimits plugin;
// rejecting a pod whose bound volume is gone before the volume controller has marked the claim as lost.
type VolumeBinding struct {
	listers                            *fwk.Listers
	nodeConflictStatus, noVolumeStatus *fwk.Status
}

func newVolumeBinding(listers *fwk.Listers, f *fwk.Features) VolumeBinding {
	reason := f.VolumeAffinityReason
	return VolumeBinding{listers: listers,
		nodeConflictStatus: fwk.NewStatus(fwk.UnschedulableAndUnresolvable, volumeBindingPluginName, reason),
		noVolumeStatus: fwk.NewStatus(fwk.UnschedulableAndUnresolvable, volumeBindingPluginName,
			"node(s) didn't find available persistent volumes to bind")}
}

var statusSkipVolumeBinding = fwk.NewStatus(fwk.Skip, volumeBindingPluginName)

// Name implements fwk.Plugin.
func (pl VolumeBinding) Name() string { return volumeBindingPluginName }

// PreFilter implements fwk.PreFilterPlugin.
func (pl VolumeBinding) PreFilter(_ *fwk.CycleState, pod *fwk.PodInfo) ([]string, *fwk.Status) {
	unbound := false
	for i := range pod.Pod.Spec.Volumes {
		volume := &pod.Pod.Spec.Volumes[i]
		name, ephemeral := api.ClaimName(pod.Pod, volume)
		if name == "" {
			continue
		}
		claim := pl.listers.PersistentVolumeClaim(pod.Pod.Namespace, name)
		reason := ""
		switch {
		case claim == nil && ephemeral:
			reason = fmt.Sprintf("waiting for ephemeral volume controller to create the persistentvolumeclaim %q", name)
		case claim == nil:
			reason = fmt.Sprintf("persistentvolumeclaim %q not found", name)
		case claim.Status.Phase == corev1.ClaimLost:
			reason = fmt.Sprintf("persistentvolumeclaim %q bound to non-existent persistentvolume %q", name,
				claim.Spec.VolumeName)
		case claim.DeletionTimestamp != nil:
			reason = fmt.Sprintf("persistentvolumeclaim %q is being deleted", name)
		case ephemeral:
			if err := api.CheckClaimOwner(pod.Pod, claim); err != nil {
				reason = err.Error()
			}
		}
		if reason != "" {
			return nil, fwk.NewStatus(fwk.UnschedulableAndUnresolvable, volumeBindingPluginName, reason)
		}
		// A claim that names its volume is bound by the volume controller alone, whatever the binding mode of its class.
		if !api.IsClaimBound(claim) && (claim.Spec.VolumeName != "" || !pl.waitsForConsumer(claim)) {
			unbound = true
		}
	}
	if unbound {
		return nil, fwk.NewStatus(fwk.UnschedulableAndUnresolvable, volumeBindingPluginName,
			"pod has unbound immediate PersistentVolumeClaims")
	}
	if !api.UsesClaim(pod.Pod, "") {
		return nil, statusSkipVolumeBinding
	}
	return nil, nil
}

// Filter implements fwk.FilterPlugin. The node must be able to access the pod's bound volumes, and needs a matching
// volume for each unbound claim whose class cannot provision one there. A claim whose volume is already being provisioned for
// a node admits only that node.
func (pl VolumeBinding) Filter(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	var matched map[*corev1.PersistentVolume]string // the volumes found so far, each with its claim
	for i := range pod.Pod.Spec.Volumes {
		name, _ := api.ClaimName(pod.Pod, &pod.Pod.Spec.Volumes[i])
		if name == "" {
			continue
		}
		claim := pl.listers.PersistentVolumeClaim(pod.Pod.Namespace, name)
		if claim == nil {
			continue
		}
		if claim.Spec.VolumeName != "" {
			if v := pl.listers.PersistentVolume(claim.Spec.VolumeName); v != nil && !fwk.CanAccessVolume(node.Node(), v) {
				return pl.nodeConflictStatus
			}
			continue
		}
		if selected := claim.Annotations[api.SelectedNodeAnnotation]; selected != "" && selected != node.Name() {
			return pl.noVolumeStatus
		}
		class := pl.listers.StorageClass(api.StorageClassOfClaim(claim))
		if class == nil || class.Provisioner != api.NoProvisioner && provisioner.AllowsNode(class, node.Node()) {
			continue
		}
		free := api.FindMatchingVolume(claim, pl.listers.CandidateVolumes(claim), func(v *corev1.PersistentVolume) bool {
			return (matched[v] == "" || matched[v] == name) && fwk.CanAccessVolume(node.Node(), v)
		})
		if free == nil {
			return pl.noVolumeStatus
		}
		if matched == nil {
			matched = map[*corev1.PersistentVolume]string{}
		}
		matched[free] = name
	}
	return nil
}

func (pl VolumeBinding) waitsForConsumer(claim *corev1.PersistentVolumeClaim) bool {
	if api.StorageClassOfClaim(claim) == "" {
		return false
	}
	class := pl.listers.StorageClass(api.StorageClassOfClaim(claim))
	return class != nil && class.VolumeBindingMode != nil &&
		*class.VolumeBindingMode == storagev1.VolumeBindingWaitForFirstConsumer
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (pl VolumeBinding) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.StorageClass, Action: fwk.Add | fwk.Update}},
		{Event: fwk.ClusterEvent{Resource: fwk.PersistentVolume, Action: fwk.Add | fwk.Update}},
		{Event: fwk.ClusterEvent{Resource: fwk.PersistentVolumeClaim, Action: fwk.Add | fwk.Update}, Hint: isClaimOfPod},
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add | fwk.UpdateNodeLabel}},
	}
}

// isClaimOfPod is the queueing hint for a new or changed claim. It reports whether the pod uses the claim.
func isClaimOfPod(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
	return c.NewPVC.Namespace == pod.Pod.Namespace && api.UsesClaim(pod.Pod, c.NewPVC.Name)
}

// DynamicResources is a stub of the upstream plugin. It only adds the reason "no new claims to deallocate" to
// scheduling failures, as the real plugin does for pods without claims.
//
// Models the PostFilter of kube-scheduler's DynamicResources plugin (pkg/scheduler/framework/plugins/dynamicresources,
// v1.36) for pods without claims. Leaves out: devices and claims.
type DynamicResources struct{}

var statusNoClaimsToDeallocate = fwk.NewStatus(fwk.Unschedulable, dynamicResourcesPluginName, "no new claims to deallocate")

// Name implements fwk.Plugin.
func (DynamicResources) Name() string { return dynamicResourcesPluginName }

// PostFilter implements fwk.PostFilterPlugin.
func (DynamicResources) PostFilter(*fwk.CycleState, *fwk.PodInfo, *fwk.NodeToStatus) (
	*fwk.PostFilterResult, *fwk.Status) {
	return nil, statusNoClaimsToDeallocate
}
