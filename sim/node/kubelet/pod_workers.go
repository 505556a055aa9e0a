package kubelet

import (
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// Models the kubelet's pod workers (pkg/kubelet/pod_workers.go, v1.36): one worker per pod, its states (syncing,
// terminating, terminated), the queue of upcoming syncs, and static pods that wait for a predecessor with the same
// name.

// syncPodType is the reason for a pod sync (kubetypes.SyncPodType).
type syncPodType uint8

const (
	syncPodCreate syncPodType = iota
	syncPodUpdate
	syncPodPeriodic
	syncPodKill
)

// syncStep is the part of syncPod that a worker is in. It decides whether a deletion can interrupt the sync.
type syncStep uint8

const (
	stepNone syncStep = iota
	stepMirrorPod
	stepVolumes
	stepContainers
)

// updatePodOptions is a request to a pod worker (UpdatePodOptions).
type updatePodOptions struct {
	kind                syncPodType
	pod                 *corev1.Pod
	mirror              *corev1.Pod
	orphanRuntimeStatus *containerd.PodStatus // the runtime status of a pod that only the runtime knows
	graceOverride       *int64                // overrides the termination grace period, in seconds
	statusFn            func(*corev1.PodStatus)
	cause               sim.EventID
}

// podWorkers holds the workers of all pods.
type podWorkers struct {
	kubelet           *Kubelet
	byUID             map[types.UID]*podWorker
	inCreationOrder   []*podWorker // the workers in order of creation
	waitingStaticPods map[string][]types.UID
	startedStaticPods map[string]types.UID // the UIDs of the started static pods, by full name
}

// podWorker drives the lifecycle of one pod.
type podWorker struct {
	kubelet         *Kubelet
	uid             types.UID
	fullName        string           // the pod's full name; set only for static pods
	pod             *corev1.Pod      // the latest version of the pod that the worker has received
	podManagerEntry *desiredPodEntry // the pod's entry in the pod manager
	static          bool
	createdAt       sim.Time

	pendingUpdate         *updatePodOptions
	activeUpdate          updatePodOptions // the most recent update that the worker has processed
	hasActiveUpdate       bool             // activeUpdate has been set
	working               bool
	syncStep              syncStep
	loopProc              *sim.Proc // the process that is running the worker loop; nil when idle
	started               bool
	terminating           bool
	terminated            bool
	finished              bool
	observedInRuntime     bool // the pod was observed in the runtime
	restartRequested      bool // the pod was added again while terminating, and must restart afterward
	gracePeriodSeconds    int64
	terminationDelayEvent sim.EventID // the TerminationDelayed trace event, or 0
	statusFns             []func(*corev1.PodStatus)

	synced             bool     // the pod has been synced at least once
	lastSync           sim.Time // when the last sync finished
	relistedSinceSync  bool     // PLEG has relisted this pod on request since the last sync
	timer              sim.Timer
	deadlineTimer      sim.Timer       // fires when the pod's activeDeadlineSeconds expires
	inResyncQueue      bool            // the worker is parked in the kubelet's resyncQueue
	loopFunc           func(*sim.Proc) // the loop method value, cached to avoid an allocation
	needsSync          bool            // something has changed since the last sync, or that sync failed
	runtimeChangeCount int             // the number of container changes that the runtime has reported
	runtimeChangeCause sim.EventID     // the cause of the change that queued the pod for a relist
	plegChangeCount    int             // the number of container changes that PLEG has processed

	volumesMounted    bool
	adoptedContainers bool                     // adoptContainers has taken over the containers of earlier kubelet processes
	mount             *mountOperation          // nil unless the volumes are being mounted
	tokenTimer        sim.Timer                // refreshes the ServiceAccount token file; armed once a container's files are on disk
	refreshesVolumes  bool                     // a container has used files from API volumes, so each sync refreshes them
	waitingReasons    map[string]waitingReason // why each container failed to start (reasonCache)
}

// waitingReason is the reason and message in a waiting container's status.
type waitingReason struct{ code, message string }

func (ws *podWorkers) init(kl *Kubelet) {
	ws.kubelet, ws.byUID = kl, map[types.UID]*podWorker{}
	ws.waitingStaticPods, ws.startedStaticPods = map[string][]types.UID{}, map[string]types.UID{}
}

func (ws *podWorkers) get(uid types.UID) *podWorker { return ws.byUID[uid] }

// couldHaveRunningContainers reports whether a pod may still have running containers, like the upstream method of the
// same name.
func (ws *podWorkers) couldHaveRunningContainers(uid types.UID) bool {
	if w := ws.byUID[uid]; w != nil {
		return !w.terminated
	}
	return !ws.kubelet.sourcesReady()
}

// update delivers a change to a pod's worker, creating the worker if necessary (UpdatePod).
func (ws *podWorkers) update(o updatePodOptions) {
	o.cause = ws.kubelet.kernel.Cause()
	uid := o.podUID()
	w, known := ws.byUID[uid]
	if !known {
		if o.pod != nil && o.pod.DeletionTimestamp == nil {
			// for a pod that is older than this kubelet, the cause is the kubelet's start
			o.cause = max(o.cause, ws.kubelet.startTraceEvent)
		}
		w = ws.add(uid, &o)
	}
	runtimeOnly := o.orphanRuntimeStatus != nil && o.pod == nil
	if runtimeOnly {
		w.observedInRuntime = true
		switch {
		case w.pendingUpdate != nil && w.pendingUpdate.pod != nil:
			o.pod, o.orphanRuntimeStatus = w.pendingUpdate.pod, nil
		case w.activeUpdate.pod != nil:
			o.pod, o.orphanRuntimeStatus = w.activeUpdate.pod, nil
		}
	}
	if known && w.terminating && o.kind == syncPodCreate {
		w.restartRequested = true
		ws.kubelet.scheduleHousekeeping()
		return
	}
	if w.finished {
		return
	}
	beginsTermination := false
	if !w.terminating {
		w.decideTermination(&o, runtimeOnly)
		beginsTermination = w.terminating
	}
	switch {
	case w.terminated:
		if runtimeOnly {
			return
		}
		o.graceOverride = nil
	case w.terminating:
		if o.statusFn != nil {
			w.statusFns = append(w.statusFns, o.statusFn)
		}
		grace := w.effectiveGrace(&o)
		w.gracePeriodSeconds, o.graceOverride = grace, &w.gracePeriodSeconds
	default:
		o.graceOverride = nil
	}
	w.needsSync = true
	w.pendingUpdate = &o
	if beginsTermination && w.working && w.deletionCancelsSync() && !ws.kubelet.kernel.Broken("interrupted sync") {
		w.loopProc.Cancel()
		return
	}
	if beginsTermination && w.syncStep == stepContainers {
		ws.kubelet.scope.After(noticeableTerminationDelay, "delayed termination", w.traceDelayedTermination)
	}
	w.ensureRunning()
}

// noticeableTerminationDelay is how long a sync may hold up a pod's termination before the trace records that. A heuristic.
const noticeableTerminationDelay = 5 * time.Second

// traceDelayedTermination emits a trace event if a pod's termination is blocked by a sync that started earlier.
func (w *podWorker) traceDelayedTermination() {
	// A force-deleted pod gets no event, because its name may belong to a new pod by now.
	isForceDeleted := !w.static && w.kubelet.podManager.get(w.uid) == nil
	if w.syncStep != stepContainers || isForceDeleted {
		return
	}
	w.terminationDelayEvent = w.kubelet.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "TerminationDelayed",
		Object:  api.TraceObjectName(w.pod),
		Message: "the kubelet cannot stop the pod until earlier work on it has ended, such as an image pull or a lifecycle hook"})
}

// deletionCancelsSync reports whether deleting the pod cancels the worker's current sync. Calls to the runtime are never canceled, so an
// image pull or a postStart hook delays the deletion, and a shorter grace period does not speed up a termination that has begun (SyncPod and
// SyncTerminatingPod in pkg/kubelet/kubelet.go, v1.22 to v1.37).
//
// Releases before v1.22 canceled nothing, but confirmed the deletion of a pod without containers without waiting for the worker.
func (w *podWorker) deletionCancelsSync() bool {
	if release := w.kubelet.options.Release; release.PodWorkersTerminatePods {
		return w.syncStep == stepVolumes && release.DeletionCancelsVolumeWait || w.syncStep == stepMirrorPod && release.DeletionCancelsMirrorSync
	}
	status, err := w.kubelet.runtime.PodStatus(w.uid)
	return err == nil && len(status.Containers) == 0
}

func (o *updatePodOptions) podUID() types.UID {
	if o.pod != nil {
		return o.pod.UID
	}
	return o.orphanRuntimeStatus.UID
}

func (ws *podWorkers) add(uid types.UID, o *updatePodOptions) *podWorker {
	w := &podWorker{kubelet: ws.kubelet, uid: uid, pod: o.pod, createdAt: ws.kubelet.kernel.Now()}
	if o.pod != nil {
		if isTerminalPhase(o.pod.Status.Phase) && ws.kubelet.isStoppedInRuntime(uid) {
			w.terminating, w.terminated = true, true
		}
		if isStaticPod(o.pod) {
			w.static, w.fullName = true, podFullName(o.pod.Namespace, o.pod.Name)
			ws.waitingStaticPods[w.fullName] = append(ws.waitingStaticPods[w.fullName], uid)
		}
	}
	ws.byUID[uid] = w
	ws.inCreationOrder = append(ws.inCreationOrder, w)
	return w
}

func (kl *Kubelet) isStoppedInRuntime(uid types.UID) bool {
	status, err := kl.runtime.PodStatus(uid)
	if err != nil {
		return false
	}
	for _, c := range status.Containers {
		if c.State == containerd.ContainerRunning {
			return false
		}
	}
	return len(status.Sandboxes) == 0 || !status.Sandboxes[0].Ready
}

func (w *podWorker) decideTermination(o *updatePodOptions, runtimeOnly bool) {
	switch {
	case runtimeOnly, o.pod.DeletionTimestamp != nil, isTerminalPhase(o.pod.Status.Phase), o.kind == syncPodKill:
		w.terminating = true
	}
}

// effectiveGrace returns the shortest grace period that has been requested, in seconds (calculateEffectiveGracePeriod).
func (w *podWorker) effectiveGrace(o *updatePodOptions) int64 {
	grace, overridden := w.gracePeriodSeconds, false
	shorten := func(seconds *int64) {
		if seconds != nil && (grace == 0 || *seconds < grace) {
			grace, overridden = *seconds, true
		}
	}
	if o.pod != nil {
		shorten(o.pod.DeletionGracePeriodSeconds)
	}
	shorten(o.graceOverride)
	if !overridden && grace == 0 && o.pod != nil && o.pod.Spec.TerminationGracePeriodSeconds != nil {
		grace = *o.pod.Spec.TerminationGracePeriodSeconds
	}
	return max(grace, 1)
}

// refreshPod replaces the worker's pod with a version that differs only in status. Keeping the older version alive would
// cost one extra object per pod in the cluster.
func (w *podWorker) refreshPod(pod *corev1.Pod) {
	w.pod = pod
	if w.activeUpdate.pod != nil {
		w.activeUpdate.pod = pod
	}
	if w.pendingUpdate != nil && w.pendingUpdate.pod != nil {
		w.pendingUpdate.pod = pod
	}
}

// ensureRunning starts the worker's process unless it is already running. The process exits when no update is pending.
func (w *podWorker) ensureRunning() {
	if w.working {
		return
	}
	w.working = true
	w.cancelQueuedSync()
	if w.loopFunc == nil {
		w.loopFunc = w.loop
	}
	w.loopProc = w.kubelet.scope.Go("pod worker", w.loopFunc)
}

// loop processes updates until none is pending (podWorkerLoop). If its process was canceled, it starts a new one for
// the remaining work.
func (w *podWorker) loop(p *sim.Proc) {
	more := true
	for more && !p.Canceled() && w.pendingUpdate != nil && w.kubelet.workers.byUID[w.uid] == w {
		more = w.processPending(p)
	}
	w.working, w.loopProc = false, nil
	if p.Canceled() && w.pendingUpdate != nil && w.kubelet.workers.byUID[w.uid] == w {
		w.ensureRunning()
	}
}

// processPending processes the pending update. It returns false if the worker cannot continue for now.
func (w *podWorker) processPending(p *sim.Proc) bool {
	ws := &w.kubelet.workers
	o := w.pendingUpdate
	w.pendingUpdate = nil
	// If a sync delayed the termination, attribute what follows to that delay, not to an update that the sync triggered.
	p.SetCause(max(o.cause, w.terminationDelayEvent))
	if !w.started && o.orphanRuntimeStatus == nil {
		can, canEverStart := ws.allowStart(w, o)
		if !canEverStart {
			w.cleanupUnstarted()
			return false
		}
		if !can {
			w.pendingUpdate = o
			return false
		}
		w.started = true
	}
	w.mergeLastUpdate(o)
	err, phaseTransition := w.processUpdate(p, o)
	if w.finished {
		return false
	}
	w.completeWork(phaseTransition, err)
	return true
}

// mergeLastUpdate saves the latest pod and mirror pod for later updates that only ask for a kill, like the upstream
// method of the same name.
func (w *podWorker) mergeLastUpdate(o *updatePodOptions) {
	w.hasActiveUpdate = true
	if o.pod != nil {
		w.pod, w.activeUpdate.pod = o.pod, o.pod
	}
	if o.mirror != nil {
		w.activeUpdate.mirror = o.mirror
	}
	w.activeUpdate.graceOverride = o.graceOverride
	if o.orphanRuntimeStatus != nil {
		w.activeUpdate.orphanRuntimeStatus = o.orphanRuntimeStatus
	}
}

func (w *podWorker) processUpdate(p *sim.Proc, o *updatePodOptions) (err error, phaseTransition bool) {
	kl := w.kubelet
	if o.orphanRuntimeStatus != nil {
		if err = kl.syncTerminatingRuntimePod(p, o.orphanRuntimeStatus); err == nil {
			w.terminated, w.finished = true, true
			kl.scheduleHousekeeping()
		}
		return err, false
	}
	w.needsSync = false
	status, err := kl.waitForNewerStatus(p, w)
	if err != nil {
		return err, false
	}
	switch {
	case w.terminated:
		kl.syncTerminatedPod(p, w, o.pod, status)
		w.finished = true
		kl.workers.startNextStaticPod(w)
		kl.scheduleHousekeeping()
	case w.terminating:
		fns := w.statusFns
		if err = kl.syncTerminatingPod(p, w, o, status, fns); err == nil {
			w.terminated, phaseTransition = true, true
		}
	default:
		var terminal, relist bool
		terminal, relist, err = kl.syncPod(p, w, o, status)
		w.syncStep = stepNone
		w.synced = true
		w.lastSync = p.Now()
		w.relistedSinceSync = false
		if terminal {
			w.terminating, phaseTransition = true, true
			w.gracePeriodSeconds = w.effectiveGrace(&updatePodOptions{pod: o.pod})
		}
		if relist && err == nil {
			kl.relistPod(w)
		}
		return err, phaseTransition
	}
	w.synced = true
	w.lastSync = p.Now()
	w.relistedSinceSync = false
	return err, phaseTransition
}

// completeWork queues the pod's next sync (completeWork).
func (w *podWorker) completeWork(phaseTransition bool, err error) {
	kl := w.kubelet
	w.needsSync = w.needsSync || err != nil
	switch {
	case phaseTransition: // proceed to the next lifecycle state immediately (requeueLastPodUpdate)
		if w.pendingUpdate == nil {
			again := w.activeUpdate
			again.graceOverride, again.cause = &w.gracePeriodSeconds, kl.kernel.Cause()
			w.pendingUpdate = &again
		} else if w.pendingUpdate.kind == syncPodUpdate {
			// The pending update, such as a second deletion, did not bring about this transition, so replace its trace cause.
			w.pendingUpdate.cause = kl.kernel.Cause()
		}
	case err == nil:
		w.enqueue(kl.randomAfterSkippedResyncs().Jitter(kl.config.syncFrequency, 500))
	default:
		w.enqueue(kl.randomAfterSkippedResyncs().Jitter(kl.syncRetryDelay(err), 500))
	}
}

// syncRetryDelay returns the delay before a failed sync is retried.
func (kl *Kubelet) syncRetryDelay(err error) time.Duration {
	if errors.Is(err, errNetworkNotReady) {
		return time.Second // backOffOnTransientErrorPeriod
	}
	var expiry *backoffError
	if errors.As(err, &expiry) && kl.options.Release.RestartAtBackoffExpiry {
		return min(max(expiry.until.Sub(kl.kernel.Now()), 0), kl.config.syncFrequency)
	}
	return backOffPeriod
}

// desiredPod returns the pod as its source currently defines it, or nil if no source has it.
func (w *podWorker) desiredPod() *corev1.Pod {
	if w.podManagerEntry == nil || w.podManagerEntry.pod == nil {
		w.podManagerEntry = w.kubelet.podManager.byUID[w.uid]
		if w.podManagerEntry == nil {
			return nil
		}
	}
	return w.podManagerEntry.pod
}

// Run handles the worker's due entry in the work queue. If nothing has changed since the last sync, it only queues the
// next one, because every input of a sync notifies the worker when it changes.
func (w *podWorker) Run() {
	kl := w.kubelet
	pod := w.desiredPod()
	if pod == nil {
		pod = w.pod
	}
	if w.working || pod == nil {
		return
	}
	if w.idle() {
		w.enqueue(kl.randomAfterSkippedResyncs().Jitter(kl.config.syncFrequency, 500))
		return
	}
	mirror := kl.podManager.mirrorOf(pod)
	if w.pendingUpdate != nil {
		w.ensureRunning()
		return
	}
	kl.workers.update(updatePodOptions{kind: syncPodPeriodic, pod: pod, mirror: mirror})
}

// allowStart reports whether a pod can start now, and whether it can ever start. A static pod must wait until no other
// pod with its name is running (allowPodStart).
func (ws *podWorkers) allowStart(w *podWorker, o *updatePodOptions) (canStart, canEverStart bool) {
	if o.pod == nil {
		return false, false
	}
	if !w.static {
		return true, true
	}
	if w.terminating {
		return false, false
	}
	if !ws.allowStaticStart(w) {
		w.enqueue(ws.kubelet.randomAfterSkippedResyncs().Jitter(backOffPeriod, 500))
		return false, true
	}
	return true, true
}

func (ws *podWorkers) allowStaticStart(w *podWorker) bool {
	if running, ok := ws.startedStaticPods[w.fullName]; ok {
		return running == w.uid
	}
	waiting := ws.waitingStaticPods[w.fullName]
	for i, uid := range waiting {
		first := ws.byUID[uid]
		if first == nil || first.terminating {
			continue // this pod will never start
		}
		if first != w {
			ws.waitingStaticPods[w.fullName] = waiting[i:]
			return false
		}
		waiting = waiting[i+1:]
		break
	}
	ws.waitingStaticPods[w.fullName] = waiting
	if len(waiting) == 0 {
		delete(ws.waitingStaticPods, w.fullName)
	}
	ws.startedStaticPods[w.fullName] = w.uid
	return true
}

// cleanupUnstarted finishes a worker whose pod was terminated before it could start (cleanupUnstartedPod).
func (w *podWorker) cleanupUnstarted() {
	w.terminating = true
	w.terminated = true
	w.finished = true
	w.kubelet.workers.startNextStaticPod(w)
	w.kubelet.scheduleHousekeeping()
}

// startNextStaticPod allows the next static pod with the same name to start.
func (ws *podWorkers) startNextStaticPod(w *podWorker) {
	if ws.startedStaticPods[w.fullName] == w.uid {
		delete(ws.startedStaticPods, w.fullName)
	}
}

// forget removes a finished worker (the last step of removeTerminatedWorker).
func (ws *podWorkers) forget(w *podWorker) {
	ws.startNextStaticPod(w)
	w.cancelQueuedSync()
	delete(ws.byUID, w.uid)
	for i, other := range ws.inCreationOrder {
		if other == w {
			ws.inCreationOrder = append(ws.inCreationOrder[:i:i], ws.inCreationOrder[i+1:]...)
			return
		}
	}
}
