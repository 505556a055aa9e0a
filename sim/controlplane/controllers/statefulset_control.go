package controllers

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models how a sync of a StatefulSet manages its pods (pkg/controller/statefulset stateful_set_control.go,
// stateful_set_utils.go and stateful_pod_control.go, v1.36).

// splitOrdinal splits a StatefulSet pod's name into the StatefulSet's name and the ordinal. The ordinal is -1 if the
// name has none.
func splitOrdinal(pod string) (set string, ordinal int) {
	i := strings.LastIndexByte(pod, '-')
	if i < 0 {
		return "", -1
	}
	n, err := strconv.ParseUint(pod[i+1:], 10, 31)
	if err != nil {
		return "", -1
	}
	return pod[:i], int(n)
}

func isRunningAndReady(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning && isPodReady(pod)
}

// isUnavailable reports whether a replica is missing, terminating or not available.
func (s *statefulSetSync) isUnavailable(pod *corev1.Pod) bool {
	return pod == nil || pod.DeletionTimestamp != nil || !isPodAvailable(pod, s.set.Spec.MinReadySeconds, s.now())
}

// isUnhealthy reports whether a replica is missing, terminating or not available. Before v1.34, being ready was enough
// to count as healthy.
func (s *statefulSetSync) isUnhealthy(pod *corev1.Pod) bool {
	if s.release.StatefulSetHealthUsesMinReady {
		return s.isUnavailable(pod)
	}
	return pod == nil || pod.DeletionTimestamp != nil || !isRunningAndReady(pod)
}

// reconcilePods creates, deletes and updates pods. It processes one ordinal at a time and stops at the first that it
// must wait for, unless the pod management policy is Parallel.
func (s *statefulSetSync) reconcilePods(p *sim.Proc) error {
	monotonic := s.set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
	firstUnavailable := s.firstUnavailable()
	wait, err := s.forEachPodIndex(p, len(s.replicas), monotonic, func(p *sim.Proc, i int) (bool, error) {
		return s.processReplica(p, i, monotonic)
	})
	if wait || err != nil {
		return err
	}
	for _, pod := range s.condemned {
		if err := s.updateClaimOwners(p, pod); err != nil {
			return err
		}
	}
	wait, err = s.forEachPodIndex(p, len(s.condemned), monotonic, func(p *sim.Proc, i int) (bool, error) {
		return s.processCondemned(p, s.condemned[i], firstUnavailable, monotonic)
	})
	if wait || err != nil || s.set.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
		return err
	}
	return s.rollingUpdate(p)
}

// forEachPodIndex calls fn for each index from 0 to n-1. If monotonic is true, it goes in order and stops when fn asks to wait.
// Otherwise it uses slow-start batches.
func (s *statefulSetSync) forEachPodIndex(p *sim.Proc, n int, monotonic bool,
	fn func(p *sim.Proc, i int) (wait bool, err error)) (bool, error) {
	if monotonic || !s.release.StatefulSetParallelBatches {
		for i := range n {
			if wait, err := fn(p, i); err != nil || wait && monotonic {
				return true, err
			}
		}
		return false, nil
	}
	cause := s.kernel.Cause()
	_, err := controlplane.SlowStartBatch(p, n, func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		_, err := fn(p, i)
		return err
	})
	return err != nil, err
}

// firstUnavailable returns the unhealthy pod with the lowest ordinal, or nil.
func (s *statefulSetSync) firstUnavailable() *corev1.Pod {
	for _, pod := range s.replicas {
		if s.isUnhealthy(pod) {
			return pod
		}
	}
	for _, pod := range slices.Backward(s.condemned) {
		if s.isUnhealthy(pod) {
			return pod
		}
	}
	return nil
}

// processReplica reconciles the pod of one ordinal. wait reports that ordered processing must stop here.
func (s *statefulSetSync) processReplica(p *sim.Proc, i int, monotonic bool) (wait bool, err error) {
	pod := s.replicas[i]
	if pod != nil && (pod.Status.Phase == corev1.PodFailed ||
		pod.Status.Phase == corev1.PodSucceeded && s.release.StatefulSetReplacesSucceeded) {
		if wait, err = s.recreate(p, pod); wait || err != nil {
			return true, err
		}
		pod = nil
	}
	if pod != nil && pod.Status.Phase == corev1.PodPending && s.release.StatefulSetRecreatesClaims {
		if err := s.createClaims(p, pod); err != nil {
			return true, err
		}
	}
	switch {
	case pod == nil:
		created, err := s.createPod(p, i+s.startOrdinal())
		if err != nil {
			return true, err
		}
		s.replicas[i] = created
		return monotonic, s.updateClaimOwners(p, created)
	case monotonic && s.isUnavailable(pod): // a terminating pod keeps its identity until the object is gone
		return true, nil
	case pod.Labels[appsv1.StatefulSetPodNameLabel] != pod.Name:
		copied := pod.DeepCopy()
		s.setIdentityLabels(copied)
		_, err := api.UpdateObject(p, s.client, copied)
		return err != nil, err
	}
	return false, s.updateClaimOwners(p, pod)
}

// recreate deletes a terminated pod. wait reports that its replacement must wait until the object is gone; old releases
// create the replacement immediately.
func (s *statefulSetSync) recreate(p *sim.Proc, pod *corev1.Pod) (wait bool, err error) {
	if s.release.StatefulSetAwaitsDeletion {
		if pod.DeletionTimestamp == nil {
			err = s.deletePod(p, pod)
		}
		return true, err
	}
	kind := corev1.EventTypeWarning
	reason := "RecreatingFailedPod"
	ended := "failed"
	if pod.Status.Phase == corev1.PodSucceeded {
		kind = corev1.EventTypeNormal
		reason = "RecreatingTerminatedPod"
		ended = "terminated"
	}
	s.podControl.recordEvent(s.set, kind, reason, fmt.Sprintf("StatefulSet %s/%s is recreating %s Pod %s", s.set.Namespace,
		s.set.Name, ended, pod.Name), pod)
	return false, s.deletePod(p, pod)
}

func (s *statefulSetSync) processCondemned(p *sim.Proc, pod, firstUnavailable *corev1.Pod,
	monotonic bool) (wait bool, err error) {
	switch {
	case pod.DeletionTimestamp != nil:
		return monotonic, nil
	case monotonic && s.isUnavailable(pod) && pod != firstUnavailable:
		return true, nil // do not scale down while a pod with a lower ordinal is unhealthy
	}
	return true, s.deletePod(p, pod)
}

// createPod creates the pod with ordinal n. It uses the current revision below the partition, and the update revision
// otherwise.
func (s *statefulSetSync) createPod(p *sim.Proc, n int) (*corev1.Pod, error) {
	revision := s.updateRevision
	if rolling := s.set.Spec.UpdateStrategy.RollingUpdate; rolling != nil {
		if rolling.Partition != nil && n < s.startOrdinal()+int(*rolling.Partition) {
			revision = s.currentRevision
		}
	} else if s.set.Spec.UpdateStrategy.Type == appsv1.RollingUpdateStatefulSetStrategyType &&
		n < s.startOrdinal()+int(s.set.Status.CurrentReplicas) {
		revision = s.currentRevision
	}
	template := &s.set.Spec.Template
	if revision != s.updateRevision {
		var err error
		if template, err = s.history.template(revision); err != nil {
			return nil, err
		}
	}
	pod := s.podControl.podFromTemplate(template, s.set, ownerReference(s.set))
	pod.Name = fmt.Sprintf("%s-%d", s.set.Name, n)
	s.setIdentityLabels(pod)
	pod.Labels[appsv1.StatefulSetRevisionLabel] = revision.Name
	pod.Spec.Hostname, pod.Spec.Subdomain = pod.Name, s.set.Spec.ServiceName
	for _, claim := range s.set.Spec.VolumeClaimTemplates {
		pod.Spec.Volumes = append(slices.DeleteFunc(pod.Spec.Volumes,
			func(v corev1.Volume) bool { return v.Name == claim.Name }),
			corev1.Volume{Name: claim.Name,
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{
					ClaimName: claim.Name + "-" + pod.Name}})
	}
	if err := s.checkClaimsAreCurrent(pod.Name); err != nil {
		return nil, err
	}
	name := pod.Name
	if err := s.createClaims(p, pod); err != nil {
		s.recordFailedCreate(name, err)
		return nil, err
	}
	created, err := api.CreateObject(p, s.client, pod)
	if err != nil {
		if !api.IsAlreadyExists(err) {
			s.recordFailedCreate(name, err)
		}
		return nil, err
	}
	s.setTraceCause(created)
	s.podControl.recordEvent(s.set, corev1.EventTypeNormal, "SuccessfulCreate", fmt.Sprintf(
		"%s Pod %s in StatefulSet %s successful", s.eventVerb("Create"), name, s.set.Name), created)
	return created, nil
}

func (s *statefulSetSync) recordFailedCreate(pod string, err error) {
	s.podControl.recordEvent(s.set, corev1.EventTypeWarning, "FailedCreate", fmt.Sprintf(
		"%s Pod %s in StatefulSet %s failed error: %v", s.eventVerb("Create"), pod, s.set.Name, err), nil)
}

// eventVerb returns the first word of an Event about a pod or a claim: "Create" or "create", depending on the Kubernetes version.
func (s *statefulSetSync) eventVerb(verb string) string {
	if s.release.StatefulSetLowercaseEvents {
		return strings.ToLower(verb)
	}
	return verb
}

// setIdentityLabels labels a pod with its name and ordinal.
func (s *statefulSetSync) setIdentityLabels(pod *corev1.Pod) {
	if pod.Labels == nil {
		pod.Labels = map[string]string{}
	}
	pod.Labels[appsv1.StatefulSetPodNameLabel] = pod.Name
	if s.release.StatefulSetPodIndexLabel {
		_, n := splitOrdinal(pod.Name)
		pod.Labels[appsv1.PodIndexLabel] = strconv.Itoa(n)
	}
}

// deletePod deletes a pod of the StatefulSet and records an Event.
func (s *statefulSetSync) deletePod(p *sim.Proc, pod *corev1.Pod) error {
	err := api.DeleteObject[*corev1.Pod](p, s.client, api.KeyOf(pod), api.DeleteOptions{})
	if err != nil {
		if api.IsNotFound(err) {
			return nil
		}
		s.podControl.recordEvent(s.set, corev1.EventTypeWarning, "FailedDelete", fmt.Sprintf(
			"%s Pod %s in StatefulSet %s failed error: %v", s.eventVerb("Delete"), pod.Name, s.set.Name, err), pod)
		return err
	}
	s.podControl.recordEvent(s.set, corev1.EventTypeNormal, "SuccessfulDelete", fmt.Sprintf(
		"%s Pod %s in StatefulSet %s successful", s.eventVerb("Delete"), pod.Name, s.set.Name), pod)
	return nil
}

// rollingUpdate deletes outdated pods from the highest ordinal down to the partition. It deletes one pod once all
// higher ones are available, or as many as maxUnavailable allows. With maxUnavailable and Parallel pod management, outdated pods that
// are unavailable anyway are always deleted (updateStatefulSetAfterInvariantEstablished, v1.37).
func (s *statefulSetSync) rollingUpdate(p *sim.Proc) error {
	if slices.ContainsFunc(s.replicas, func(pod *corev1.Pod) bool { return isStartingFromDump(pod, s.updateRevision.Name) }) {
		return nil
	}
	partition, room := 0, 1
	rolling := s.set.Spec.UpdateStrategy.RollingUpdate
	if rolling != nil && rolling.Partition != nil {
		partition = int(*rolling.Partition)
	}
	if s.release.StatefulSetMaxUnavailable {
		if rolling != nil && rolling.MaxUnavailable != nil {
			room = max(int(resolveIntOrPercent(rolling.MaxUnavailable, int32(len(s.replicas)), false)), 1)
		}
		for _, pod := range s.replicas {
			if s.isUnavailable(pod) {
				room--
			}
		}
	}
	replacesUnavailable := s.release.StatefulSetMaxUnavailable && s.set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement
	for n := len(s.replicas) - 1; n >= partition; n-- {
		pod := s.replicas[n]
		needsRoom := !replacesUnavailable || !s.isUnavailable(pod)
		if needsRoom && room <= 0 {
			continue
		}
		if pod != nil && pod.Labels[appsv1.StatefulSetRevisionLabel] != s.updateRevision.Name && pod.DeletionTimestamp == nil {
			if err := s.deletePod(p, pod); err != nil {
				return err
			}
			s.podsDeletedForUpdate++
			if needsRoom {
				room--
			}
		} else if !s.release.StatefulSetMaxUnavailable && s.isUnhealthy(pod) {
			return nil
		}
	}
	return nil
}
