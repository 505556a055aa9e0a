package kubelet

import (
	"reflect"
	"slices"
	"sort"

	corev1 "k8s.io/api/core/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the kubelet's pod manager and the merging of pod sources (pkg/kubelet/pod/pod_manager.go, config/config.go,
// v1.36): the pods that should run on the node, and the mapping between static pods and mirror pods.

const (
	configSourceAnnotation = "kubernetes.io/config.source" // pkg/kubelet/types/pod_update.go
	configHashAnnotation   = "kubernetes.io/config.hash"
	configSeenAnnotation   = "kubernetes.io/config.seen"
	apiSourceName          = "api"
	fileSourceName         = "file"
)

// podManager holds the desired pods from all sources.
type podManager struct {
	byUID              map[types.UID]*desiredPodEntry
	podsInArrivalOrder []*desiredPodEntry     // the pods in order of arrival
	mirrorPods         map[string]*corev1.Pod // mirror pods by full name
	staticPods         map[string]*corev1.Pod // static pods by full name
}

// desiredPodEntry holds the latest version of a desired pod. It is updated in place, so holders of the pointer see changes.
type desiredPodEntry struct{ pod *corev1.Pod } // pod is nil once its source has removed it

func (m *podManager) init() {
	m.byUID, m.mirrorPods = map[types.UID]*desiredPodEntry{}, map[string]*corev1.Pod{}
	m.staticPods = map[string]*corev1.Pod{}
}

func (m *podManager) set(pod *corev1.Pod) {
	if isMirrorPod(pod) {
		m.mirrorPods[podFullName(pod.Namespace, pod.Name)] = pod
		return
	}
	if k := m.byUID[pod.UID]; k != nil {
		k.pod = pod
	} else {
		k = &desiredPodEntry{pod}
		m.byUID[pod.UID] = k
		m.podsInArrivalOrder = append(m.podsInArrivalOrder, k)
	}
	if isStaticPod(pod) {
		m.staticPods[podFullName(pod.Namespace, pod.Name)] = pod
	}
}

func (m *podManager) remove(pod *corev1.Pod) {
	name := podFullName(pod.Namespace, pod.Name)
	if isMirrorPod(pod) {
		if have := m.mirrorPods[name]; have != nil && have.UID == pod.UID {
			delete(m.mirrorPods, name)
		}
		return
	}
	k := m.byUID[pod.UID]
	if k == nil {
		return
	}
	delete(m.byUID, pod.UID)
	k.pod = nil
	i := slices.Index(m.podsInArrivalOrder, k)
	m.podsInArrivalOrder = slices.Delete(m.podsInArrivalOrder, i, i+1)
	if have := m.staticPods[name]; have != nil && have.UID == pod.UID {
		delete(m.staticPods, name)
	}
}

func (m *podManager) get(uid types.UID) *corev1.Pod {
	if k := m.byUID[uid]; k != nil {
		return k.pod
	}
	return nil
}

// mirrorOf returns the mirror pod of a static pod, or nil if there is none.
func (m *podManager) mirrorOf(pod *corev1.Pod) *corev1.Pod {
	if !isStaticPod(pod) {
		return nil
	}
	return m.mirrorPods[podFullName(pod.Namespace, pod.Name)]
}

// all returns the pods in order of arrival.
func (m *podManager) all() []*corev1.Pod {
	list := make([]*corev1.Pod, 0, len(m.podsInArrivalOrder))
	for _, k := range m.podsInArrivalOrder {
		list = append(list, k.pod)
	}
	return list
}

// orphanedMirrors returns the mirror pods that have no static pod, sorted by name.
func (m *podManager) orphanedMirrors() []*corev1.Pod {
	var names []string
	for name := range m.mirrorPods { // any order: the names are sorted below
		if m.staticPods[name] == nil {
			names = append(names, name)
		}
	}
	sort.Strings(names)
	list := make([]*corev1.Pod, len(names))
	for i, name := range names {
		list[i] = m.mirrorPods[name]
	}
	return list
}

// podAdded handles a new pod from the API server (HandlePodAdditions).
func (kl *Kubelet) podAdded(pod *corev1.Pod) {
	if isMirrorPod(pod) {
		kl.mirrorPodChanged(pod, false)
		kl.statusManager.onPodObserved(pod) // the status that was posted to the previous mirror pod was deleted with it
		return
	}
	kl.addPod(pod)
}

// addInitialPods handles the first list of pods from the API server. The oldest are admitted first, which matters if not all of them fit.
func (kl *Kubelet) addInitialPods() {
	pods := slices.Clone(kl.pods.List())
	slices.SortStableFunc(pods, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	defer kl.kernel.SetCause(kl.kernel.Cause())
	for _, pod := range pods {
		kl.kernel.SetCause(api.TraceEventOfWrite(kl.kernel, pod))
		kl.podAdded(pod)
	}
}

// addPod runs admission for a pod from any source, and dispatches it to a worker if it is admitted.
func (kl *Kubelet) addPod(pod *corev1.Pod) {
	kl.podManager.set(pod)
	w := kl.workers.get(pod.UID)
	if pod.DeletionTimestamp == nil && !isTerminalPhase(pod.Status.Phase) && (w == nil || !w.terminating) {
		switch refused, lacks := kl.admit(pod); {
		case refused != nil:
			kl.rejectPod(pod, refused)
			return
		case len(lacks) > 0:
			kl.preemptAndAdmit(pod, lacks)
			return
		}
	}
	kl.dispatchAdmittedPod(pod)
}

// dispatchAdmittedPod hands an admitted pod to its worker. Up to v1.24, its probes are added at this point, so they affect
// even the first status.
func (kl *Kubelet) dispatchAdmittedPod(pod *corev1.Pod) {
	kl.workers.update(updatePodOptions{kind: syncPodCreate, pod: pod, mirror: kl.podManager.mirrorOf(pod)})
	if w := kl.workers.get(pod.UID); w != nil && !w.terminating && kl.options.Release.ProbesAddedBeforeSync {
		kl.probes.add(w, pod)
	}
}

// podUpdated handles a pod update from the API server. A change that affects only the status does not trigger a sync
// (checkAndUpdatePod), unless it concerns a readiness gate (HandlePodReconcile).
func (kl *Kubelet) podUpdated(old, pod *corev1.Pod) {
	if old.UID != pod.UID {
		kl.podRemoved(old)
		kl.podAdded(pod)
		return
	}
	if isMirrorPod(pod) {
		if podsDifferSemantically(old, pod) {
			kl.mirrorPodChanged(pod, false)
		} else {
			kl.podManager.set(pod)
		}
		kl.statusManager.onPodObserved(pod)
		return
	}
	kl.podManager.set(pod)
	if podsDifferSemantically(old, pod) || readinessGateChanged(old, pod) && kl.workers.get(pod.UID) != nil {
		kl.workers.update(updatePodOptions{kind: syncPodUpdate, pod: pod})
	} else if w := kl.workers.get(pod.UID); w != nil {
		w.refreshPod(pod)
		kl.statusManager.refreshPod(pod)
	}
	kl.statusManager.onPodObserved(pod)
}

// readinessGateChanged reports whether the status of any readiness gate's condition differs between two versions of a pod.
func readinessGateChanged(old, pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.ReadinessGates, func(gate corev1.PodReadinessGate) bool {
		before := ptr.Deref(findCondition(old.Status.Conditions, gate.ConditionType), corev1.PodCondition{})
		after := ptr.Deref(findCondition(pod.Status.Conditions, gate.ConditionType), corev1.PodCondition{})
		return before.Status != after.Status
	})
}

// podsDifferSemantically reports whether two versions of a pod differ in anything other than their status
// (pkg/kubelet/config/config.go).
func podsDifferSemantically(a, b *corev1.Pod) bool {
	if a.DeletionTimestamp.Equal(b.DeletionTimestamp) && ptr.Equal(a.DeletionGracePeriodSeconds,
		b.DeletionGracePeriodSeconds) &&
		api.SameLabels(a.Labels, b.Labels) && api.SameLabels(a.Annotations, b.Annotations) {
		// After an etcd restore, the same generation can have a different spec. reflect.DeepEqual runs first because it is much faster.
		return a.Generation != b.Generation || !reflect.DeepEqual(&a.Spec, &b.Spec) && !apiequality.Semantic.DeepEqual(a.Spec, b.Spec)
	}
	return true
}

// podRemoved handles a pod that was deleted from the API server by killing its containers (HandlePodRemoves).
func (kl *Kubelet) podRemoved(pod *corev1.Pod) {
	if isMirrorPod(pod) {
		kl.mirrorPodChanged(pod, true)
		return
	}
	kl.removePod(pod)
}

func (kl *Kubelet) removePod(pod *corev1.Pod) {
	if w := kl.workers.get(pod.UID); w != nil {
		w.wake()
	}
	kl.podManager.remove(pod)
	kl.releaseConfigMapsAndSecrets(pod)
	if kl.sourcesReady() {
		kl.workers.update(updatePodOptions{kind: syncPodKill, pod: pod})
	}
	kl.scheduleHousekeeping()
}

// mirrorPodChanged notifies a static pod's worker that its mirror pod was added, updated or deleted. A deleted mirror pod
// is passed on in its last state, which is why a force-deleted one is recreated only at the pod's next sync.
func (kl *Kubelet) mirrorPodChanged(mirror *corev1.Pod, gone bool) {
	if gone {
		kl.podManager.remove(mirror)
	} else {
		kl.podManager.set(mirror)
	}
	static := kl.podManager.staticPods[podFullName(mirror.Namespace, mirror.Name)]
	if static == nil {
		kl.scheduleHousekeeping()
		return
	}
	kl.workers.update(updatePodOptions{kind: syncPodUpdate, pod: static, mirror: mirror})
}

// rejectPod marks a pod that failed admission as Failed (rejectPod).
func (kl *Kubelet) rejectPod(pod *corev1.Pod, rejected *admissionRejection) {
	// A starting kubelet runs admission again for all its pods, so its start is the cause of rejecting a pod that was already there.
	kl.kernel.SetCause(max(kl.kernel.Cause(), kl.startTraceEvent))
	if pressure := kl.evictionManager.thresholdChangeEvent; rejected.reason == evictedReason && pressure != 0 {
		kl.kernel.SetCause(pressure)
	}
	trace := sim.Event{Level: traceLevelFor(pod), How: "Rejected"}
	kl.kernel.SetCause(kl.recordPodEvent(pod, corev1.EventTypeWarning, rejected.reason, rejected.message, trace))
	message := kl.options.Release.RejectedPodPrefix + rejected.message
	status := corev1.PodStatus{Phase: corev1.PodFailed, Reason: rejected.reason, QOSClass: pod.Status.QOSClass,
		Message: message, ObservedGeneration: pod.Generation}
	kl.statusManager.set(pod, &status)
	kl.scheduleHousekeeping() // the rejected pod may still have running containers
}
