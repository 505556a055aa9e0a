package scheduler

import (
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/queue"
)

// Models PreBind of kube-scheduler's VolumeBinding plugin (pkg/scheduler/framework/plugins/volumebinding/binder.go,
// v1.36): WaitForFirstConsumer claims are assigned the pod's node, and the pod is bound once its claims are.

const (
	// annSelectedNode is the claim annotation that names the node chosen for its pod (pkg/volume/util AnnSelectedNode).
	annSelectedNode = "volume.kubernetes.io/selected-node"
	// annBoundByController marks a volume whose binding was not set by a user (pkg/volume/util AnnBoundByController).
	annBoundByController = "pv.kubernetes.io/bound-by-controller"
	// Poll interval and timeout for volume binding (volumebinding BindPodVolumes; apis/config/v1 defaults.go
	// VolumeBindingArgs.BindTimeoutSeconds).
	volumeBindingPollInterval = time.Second
	volumeBindingTimeout      = 10 * time.Minute
)

// unboundClaims returns the claims of a pod that have no volume yet.
func (s *Scheduler) unboundClaims(pod *corev1.Pod) []*corev1.PersistentVolumeClaim {
	var unbound []*corev1.PersistentVolumeClaim
	for i := range pod.Spec.Volumes {
		if name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i]); name != "" {
			claim, ok := s.informers.claims.GetByName(pod.Namespace, name)
			if ok && claim.Spec.VolumeName == "" {
				unbound = append(unbound, claim)
			}
		}
	}
	return unbound
}

// preBind binds the pod's unbound claims, if any, and then the pod.
func (s *Scheduler) preBind(info *queue.QueuedPodInfo, node string) {
	claims := s.unboundClaims(info.Pod)
	if len(claims) == 0 {
		s.bind(info, node)
		return
	}
	s.scope.Go("pre-bind", func(p *sim.Proc) {
		if err := s.bindVolumes(p, info.Pod, claims, node); err != nil {
			s.handleBindingCycleError(info, node, err)
			return
		}
		s.bind(info, node)
	})
}

// reserveVolume reserves an available volume that node can reach for claim, and reports whether it found one. The
// volume controller completes the binding (volume.GetBindVolumeToClaim).
func (s *Scheduler) reserveVolume(p *sim.Proc, claim *corev1.PersistentVolumeClaim, node string) (bool, error) {
	at, ok := s.informers.nodes.GetByName("", node)
	if !ok {
		return false, nil
	}
	free := api.FindMatchingVolume(claim, s.informers.volumes.List(), func(v *corev1.PersistentVolume) bool {
		return fwk.CanAccessVolume(at, v)
	})
	if free == nil {
		return false, nil
	}
	if free.Spec.ClaimRef != nil && free.Spec.ClaimRef.UID != "" {
		return true, nil
	}
	reserved := free.DeepCopy()
	reserved.Spec.ClaimRef = api.ClaimReference(claim)
	if reserved.Annotations == nil {
		reserved.Annotations = map[string]string{}
	}
	reserved.Annotations[annBoundByController] = "yes"
	_, err := api.UpdateObject(p, s.client, reserved)
	return true, err
}

// bindVolumes requests volumes on node for the given claims and waits until they are bound.
func (s *Scheduler) bindVolumes(p *sim.Proc, pod *corev1.Pod, claims []*corev1.PersistentVolumeClaim,
	node string) error {
	cause, began := s.kernel.Cause(), p.Now()
	for _, claim := range claims {
		p.SetCause(cause)
		if reserved, err := s.reserveVolume(p, claim, node); reserved || err != nil {
			if err != nil {
				return err
			}
			continue
		}
		copied := claim.DeepCopy()
		if copied.Annotations == nil {
			copied.Annotations = map[string]string{}
		}
		copied.Annotations[annSelectedNode] = node
		if _, err := api.UpdateObject(p, s.client, copied); err != nil {
			return err
		}
	}
	for len(s.unboundClaims(pod)) > 0 {
		if p.Now().Sub(began) > volumeBindingTimeout {
			return errors.New("binding volumes: timed out waiting for the condition")
		}
		p.Sleep(volumeBindingPollInterval)
	}
	p.SetCause(cause)
	return nil
}
