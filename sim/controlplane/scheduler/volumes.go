package scheduler

import (
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/queue"
)

// Models Reserve and PreBind of kube-scheduler's VolumeBinding plugin (pkg/scheduler/framework/plugins/volumebinding/binder.go,
// v1.36): WaitForFirstConsumer claims are assigned the pod's node, and the pod is bound once its claims are. Leaves out:
// setting nominatedNodeName during that wait, as releases since v1.35 do.

const (
	// annBoundByController marks a volume whose binding was not set by a user (pkg/volume/util AnnBoundByController).
	annBoundByController = "pv.kubernetes.io/bound-by-controller"
	// Poll interval and timeout for volume binding (volumebinding BindPodVolumes; apis/config/v1 defaults.go
	// VolumeBindingArgs.BindTimeoutSeconds).
	volumeBindingPollInterval = time.Second
	volumeBindingTimeout      = 10 * time.Minute
)

// volumeBindings holds the volume and claim updates that the scheduler writes to bind a pod's unbound claims.
type volumeBindings struct {
	reserved    []*corev1.PersistentVolume      // existing volumes, each with a reference to one of the claims
	toProvision []*corev1.PersistentVolumeClaim // claims that need a new volume, annotated with the pod's node
	unbound     []unboundClaim                  // all of the pod's unbound claims
}

// unboundClaim is a claim and the volume chosen for it, in the versions that the scheduling cycle saw.
type unboundClaim struct {
	claim  *corev1.PersistentVolumeClaim
	volume *corev1.PersistentVolume // nil if a volume is to be provisioned
}

// preBind binds the pod's unbound claims, if any, and then the pod.
func (s *Scheduler) preBind(info *queue.QueuedPodInfo, node *corev1.Node) {
	bindings := s.assumePodVolumes(info.Pod, node)
	if len(bindings.unbound) == 0 {
		s.bind(info, node.Name)
		return
	}
	s.scope.Go("pre-bind", func(p *sim.Proc) {
		err := s.bindPodVolumes(p, info.Pod, bindings, node.Name)
		s.revertAssumedPodVolumes(bindings) // Drop the assumed objects even after a success, because the informers then have the real updates.
		if err != nil {
			s.handleBindingCycleError(info, node.Name, schedulingFailure{reason: corev1.PodReasonSchedulerError,
				message: fmt.Sprintf("running PreBind plugin %q: %s", "VolumeBinding", err)})
			return
		}
		s.bind(info, node.Name)
	})
}

// candidateVolumes returns a superset of the volumes that a claim can be bound to, with the scheduler's assumed reservations.
func (s *Scheduler) candidateVolumes(claim *corev1.PersistentVolumeClaim) []*corev1.PersistentVolume {
	volumes := s.volumeIndex.Candidates(claim)
	for i, v := range volumes {
		volumes[i] = s.volumeCache.latest(v)
	}
	return volumes
}

// assumePodVolumes chooses an available volume that node can reach for each unbound claim of a pod, or else has one provisioned
// there. Later scheduling cycles see these choices at once.
func (s *Scheduler) assumePodVolumes(pod *corev1.Pod, node *corev1.Node) volumeBindings {
	var b volumeBindings
	for i := range pod.Spec.Volumes {
		name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i])
		if name == "" {
			continue
		}
		claim := s.claimCache.get(pod.Namespace, name)
		if claim == nil || claim.Spec.VolumeName != "" {
			continue
		}
		if claim.Annotations[api.SelectedNodeAnnotation] != "" { // another pod has already asked for a volume on this node
			b.unbound = append(b.unbound, unboundClaim{claim: claim})
			continue
		}
		free := api.FindMatchingVolume(claim, s.candidateVolumes(claim), func(v *corev1.PersistentVolume) bool {
			return fwk.CanAccessVolume(node, v)
		})
		b.unbound = append(b.unbound, unboundClaim{claim: claim, volume: free})
		switch {
		case free == nil:
			annotated := claim.DeepCopy()
			metav1.SetMetaDataAnnotation(&annotated.ObjectMeta, api.SelectedNodeAnnotation, node.Name)
			s.claimCache.assume(annotated)
			b.toProvision = append(b.toProvision, annotated)
		case !isReserved(free):
			reserved := free.DeepCopy()
			reserved.Spec.ClaimRef = api.ClaimReference(claim)
			metav1.SetMetaDataAnnotation(&reserved.ObjectMeta, annBoundByController, "yes")
			s.volumeCache.assume(reserved)
			b.reserved = append(b.reserved, reserved)
		}
	}
	return b
}

// isReserved reports whether a volume refers to a claim by its UID, and not only by its name.
func isReserved(volume *corev1.PersistentVolume) bool {
	return volume.Spec.ClaimRef != nil && volume.Spec.ClaimRef.UID != ""
}

func (s *Scheduler) revertAssumedPodVolumes(b volumeBindings) {
	for _, volume := range b.reserved {
		s.volumeCache.restore(volume)
	}
	for _, claim := range b.toProvision {
		s.claimCache.restore(claim)
	}
}

// bindPodVolumes writes the assumed changes, and waits until the volume controller has bound the claims.
func (s *Scheduler) bindPodVolumes(p *sim.Proc, pod *corev1.Pod, b volumeBindings, node string) error {
	cause, began := s.kernel.Cause(), p.Now()
	for _, volume := range b.reserved {
		p.SetCause(cause)
		if _, err := api.UpdateObject(p, s.client, volume.DeepCopy()); err != nil {
			return err
		}
	}
	for _, claim := range b.toProvision {
		p.SetCause(cause)
		if _, err := api.UpdateObject(p, s.client, claim.DeepCopy()); err != nil {
			return err
		}
	}
	for {
		allBound, err := s.checkBindings(pod, b.unbound, node)
		if err != nil {
			return fmt.Errorf("binding volumes: %w", err)
		}
		if allBound {
			p.SetCause(cause)
			return nil
		}
		if p.Now().Sub(began) > volumeBindingTimeout {
			return errors.New("binding volumes: " + s.features.VolumeBindingTimeoutError)
		}
		p.Sleep(volumeBindingPollInterval)
	}
}

// checkBindings reports whether all claims are bound. It returns an error if waiting any longer is pointless.
func (s *Scheduler) checkBindings(pod *corev1.Pod, claims []unboundClaim, nodeName string) (bool, error) {
	node, exists := s.informers.nodes.GetByName("", nodeName)
	if !exists {
		return false, fmt.Errorf("failed to get node %q: node %q not found", nodeName, nodeName)
	}
	if _, exists := s.latestPodFromInformer(pod); !exists {
		return false, fmt.Errorf("pod does not exist any more: pod %q not found", pod.Name)
	}
	for _, earlier := range claims {
		claim, exists := s.informers.claims.Get(api.KeyOf(earlier.claim))
		if !exists {
			return false, fmt.Errorf("failed to check binding: could not find v1.PersistentVolumeClaim %q", api.KeyOf(earlier.claim))
		}
		if err := s.checkBindingNotReset(earlier, claim, nodeName); err != nil {
			return false, err
		}
		volume, exists := s.informers.volumes.GetByName("", claim.Spec.VolumeName)
		if exists && !fwk.CanAccessVolume(node, volume) {
			return false, fmt.Errorf("pv %q node affinity doesn't match node %q: no matching NodeSelectorTerms", volume.Name, node.Name)
		}
		if !exists || !api.IsClaimBound(claim) {
			return false, nil
		}
	}
	return true, nil
}

// checkBindingNotReset returns an error if the scheduler's choice of a volume or node for a claim has been undone, which is how a
// provisioner asks for another node. earlier holds the objects from before the scheduler's write. An informer that still has those versions
// is merely lagging; any newer version must contain the choice.
func (s *Scheduler) checkBindingNotReset(earlier unboundClaim, claim *corev1.PersistentVolumeClaim, node string) error {
	if earlier.volume != nil {
		volume, exists := s.informers.volumes.Get(api.KeyOf(earlier.volume))
		switch {
		case !exists:
			return fmt.Errorf("failed to check binding: could not find v1.PersistentVolume %q", earlier.volume.Name)
		case volume.ResourceVersion != earlier.volume.ResourceVersion && !isReserved(volume):
			return fmt.Errorf("ClaimRef got reset for pv %q", volume.Name)
		}
		return nil
	}
	switch {
	case claim.ResourceVersion == earlier.claim.ResourceVersion:
		return nil
	case len(claim.Annotations) == 0:
		return fmt.Errorf("selectedNode annotation reset for PVC %q", claim.Name)
	case claim.Annotations[api.SelectedNodeAnnotation] != node:
		return fmt.Errorf("provisioning failed for PVC %q", claim.Name)
	}
	return nil
}
