package whatif

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Tracker follows the examined workloads and the control plane during a run, and measures how long each is down.
type Tracker struct {
	*controllerIndex
	run                    *runner.ScenarioRun
	baseline               *Baseline
	workloads              []*workloadStats // sorted by name
	byName, byController   map[string]*workloadStats
	workloadByServingPod   map[types.UID]*workloadStats // the workload of each pod that currently counts as serving
	lastServingUID         map[api.Key]types.UID        // the pod that most recently served under each name
	workloadByPodTraceName map[string]*workloadStats    // the workload of each pod that has served at any time
	podsAtStart            map[types.UID]*corev1.Pod
	hasServed              map[types.UID]bool // the pods that have begun to serve during the run; only for workloads that regain pods
	isMissingSinceStart    map[types.UID]bool // the pods that existed at the start, have never served, and have not been deleted
	machinePoweredOn       map[string]bool
	unreachableMachines    []string            // machines that count as powered off
	sideOfMachine          map[string]linkSide // nil unless SetBrokenLink has been called
	controlPlane           controlPlaneStats
	untriedPlacements      []untriedPlacement // pod placements that this run did not try, and that may be worse for a workload
	lateVictims            []string           // the workloads whose pods were preempted by replacements after the usual observation time

	podChangeCursor    uint64               // how far the history of pod changes has been processed
	lastChangeCounters truth.ChangeCounters // the cluster's change counters at the last update that found a change
	now                time.Duration        // scenario time of the last update
	countedUntil       time.Duration        // scenario time up to which durations have been added up
	lastPodChange      time.Duration
}

// workloadStats holds the ready pod counts and the downtime of one workload.
type workloadStats struct {
	*Workload
	readyPods, minReadyPods int
	// wantedAtStart and expectedPods are the numbers of ready pods below which the workload is degraded, at the start of the run and now.
	// expectedPods drops for each pod that needs no replacement: a DaemonSet pod on a lost node, or a completed pod. It rises for each pod
	// that the workload regains; see noteRegainedPod.
	wantedAtStart, expectedPods int
	downAtStart                 bool
	daemonNodes                 []string // the surviving nodes on which a DaemonSet had a ready pod
	lostDaemonPods              int      // the number of a DaemonSet's pods that are not expected because their nodes were lost
	state, worstState           State    // "" while the workload has all its pods
	failedDependencies          []string // the dependencies that have been down at some point in the run
	degradedTime, downtime      time.Duration
	sideEffect                  string // see DegradedWorkload.SideEffect
	hasLostPod                  bool   // a pod has stopped serving during the run
	podsToRegain                int    // how many of Workload.Regained have not become ready yet
	awaitedReplacements         int    // how many pods that never served have been deleted, and have no ready replacement yet
}

// NewTracker starts tracking a run just before its fault. The caller must call Update after each step of the run.
func NewTracker(r *runner.ScenarioRun, b *Baseline) *Tracker {
	state := r.Cluster.World()
	t := &Tracker{controllerIndex: newControllerIndex(state), run: r, baseline: b, byName: map[string]*workloadStats{},
		byController: map[string]*workloadStats{}, podsAtStart: map[types.UID]*corev1.Pod{}, machinePoweredOn: map[string]bool{},
		lastServingUID: map[api.Key]types.UID{}, workloadByPodTraceName: map[string]*workloadStats{},
		hasServed: map[types.UID]bool{}, isMissingSinceStart: map[types.UID]bool{},
		lastChangeCounters: *state.ChangeCounters(), now: r.Now(), countedUntil: r.Now(), lastPodChange: r.Now()}
	for i := range b.Workloads {
		w := &workloadStats{Workload: &b.Workloads[i]}
		t.workloads = append(t.workloads, w)
		t.byName[w.Name] = w
		for _, part := range w.Parts {
			t.byController[part] = w
		}
	}
	t.recountReadyPods()
	for _, pod := range listObjects[*corev1.Pod](state, api.Pods) {
		t.podsAtStart[pod.UID] = pod
		if t.workloadByServingPod[pod.UID] == nil && pod.DeletionTimestamp == nil && !hasEnded(pod) {
			t.isMissingSinceStart[pod.UID] = true
		}
		if w := t.workloadByServingPod[pod.UID]; w != nil && ownedBy(pod, "DaemonSet") {
			w.daemonNodes = append(w.daemonNodes, pod.Spec.NodeName)
		}
	}
	for _, w := range t.workloads {
		w.wantedAtStart = w.Wanted
		w.downAtStart = w.readyPods < max(w.Quorum, 1)
		// Pods may be placed differently than in the baseline run, so that fewer fit. Do not attribute that to the fault.
		if !w.downAtStart {
			w.wantedAtStart = min(w.Wanted+w.Regained, w.readyPods)
		}
		w.podsToRegain = w.Regained - max(w.wantedAtStart-w.Wanted, 0)
		w.expectedPods = w.wantedAtStart
		w.minReadyPods = w.wantedAtStart
	}
	t.untriedPlacements = slices.Concat(t.findCrowdedOutControllers(), t.untriedUpdatePlacements(), t.untriedDependencyPlacements(),
		t.findAffinityAlternatives())
	t.updateStates()
	if cluster := r.Scenario.Spec; cluster.LoadBalancer == nil {
		t.controlPlane.endpointMachine = cluster.FirstControlPlane()
	}
	t.controlPlane.update(state, t.machinePoweredOn)
	return t
}

// Update records what has changed in the cluster. now is the scenario time.
func (t *Tracker) Update(now time.Duration) {
	t.now = max(t.now, now)
	counters := t.clusterState.ChangeCounters()
	if counters.Total == t.lastChangeCounters.Total {
		return
	}
	changed := func(categories ...truth.StateCategory) bool {
		return slices.ContainsFunc(categories, func(c truth.StateCategory) bool { return counters.ByCategory[c] != t.lastChangeCounters.ByCategory[c] })
	}
	if changed(truth.CategoryMachinePower, truth.CategoryPods) {
		t.addUpDurations()
		if changed(truth.CategoryMachinePower) {
			t.recountReadyPods()
		} else {
			t.applyPodChanges()
		}
		t.updateStates()
		t.lastPodChange = t.now
	}
	if changed(truth.CategoryMachinePower, truth.CategoryMachineFaults, truth.CategoryEtcdLeader, truth.CategoryAPIReadiness) {
		t.addUpDurations()
		t.controlPlane.update(t.clusterState, t.machinePoweredOn)
	}
	t.lastChangeCounters = *counters
}

// SetUnreachableMachines makes the given machines count as lost from now on even though they have power, for example because clients cannot
// reach them. It replaces the list from any earlier call.
func (t *Tracker) SetUnreachableMachines(machines []string) {
	t.addUpDurations()
	t.unreachableMachines = machines
	t.recountReadyPods()
	t.updateStates()
}

// addUpDurations adds the time since the previous call to the downtime and degraded-time totals of the workloads and the control plane.
func (t *Tracker) addUpDurations() {
	elapsed := t.now - t.countedUntil
	if elapsed == 0 {
		return
	}
	t.countedUntil = t.now
	t.controlPlane.add(elapsed)
	for _, w := range t.workloads {
		if w.readyPods < w.expectedPods || w.state == StateNoPod {
			w.degradedTime += elapsed
		}
		if w.state.IsDown() {
			w.downtime += elapsed
		}
	}
}

// recountReadyPods rebuilds the ready counts from the full list of pods.
func (t *Tracker) recountReadyPods() {
	for _, m := range t.clusterState.Machines() {
		t.machinePoweredOn[m.Name] = m.Up && !slices.Contains(t.unreachableMachines, m.Name)
	}
	for _, w := range t.workloads {
		w.readyPods = 0
		before := len(w.daemonNodes)
		w.daemonNodes = slices.DeleteFunc(w.daemonNodes, func(node string) bool { return !t.machinePoweredOn[node] })
		w.expectedPods -= before - len(w.daemonNodes)
		w.lostDaemonPods += before - len(w.daemonNodes)
	}
	t.workloadByServingPod = map[types.UID]*workloadStats{}
	for _, obj := range t.clusterState.Objects(api.Pods) {
		t.countIfServing(obj.(*corev1.Pod))
	}
	_, t.podChangeCursor, _ = t.clusterState.ObjectChangesSince(api.Pods, 0)
}

// expectDaemonPodsBack makes the DaemonSet pods of lost nodes count as missing unless they are ready again. Call it when all those
// nodes have returned.
func (t *Tracker) expectDaemonPodsBack() {
	t.addUpDurations()
	for _, w := range t.workloads {
		w.expectedPods += w.lostDaemonPods
		w.lostDaemonPods = 0
	}
	t.updateStates()
}

// applyPodChanges updates the ready counts from the pod changes since the last call.
func (t *Tracker) applyPodChanges() {
	changes, position, known := t.clusterState.ObjectChangesSince(api.Pods, t.podChangeCursor)
	t.podChangeCursor = position
	if !known {
		t.recountReadyPods()
		return
	}
	for _, c := range changes {
		pod, exists := c.New.(*corev1.Pod)
		if c.Old != nil {
			if w := t.workloadByServingPod[c.Old.GetUID()]; w != nil {
				w.readyPods--
				w.hasLostPod = w.hasLostPod || !exists || !isServing(pod)
				delete(t.workloadByServingPod, c.Old.GetUID())
				t.noteSideEffect(w, c.New)
			}
			if !exists || pod.DeletionTimestamp != nil {
				t.noteDeletedPod(c.Old.(*corev1.Pod))
			}
		}
		if exists {
			t.countIfServing(pod)
			t.noteRegainedPod(pod)
			t.noteCompletion(c.Old, pod)
		}
	}
}

// countIfServing counts a pod toward its workload if the pod is serving and its machine is powered on.
func (t *Tracker) countIfServing(pod *corev1.Pod) {
	if !t.machinePoweredOn[pod.Spec.NodeName] || !isServing(pod) {
		return
	}
	if w := t.byController[t.controllerOf(pod)]; w != nil {
		w.readyPods++
		t.workloadByServingPod[pod.UID] = w
		t.lastServingUID[api.KeyOf(pod)] = pod.UID
		t.workloadByPodTraceName[api.TraceObjectName(pod)] = w
	}
}

// staleConnectionReason explains why healthy nodes become NotReady when one of several API servers is lost. client-go gives up a
// silent connection after 45 s; v1.32 raised the default grace period from 40 s to 50 s for that reason (kubernetes issue 121793).
const staleConnectionReason = "healthy nodes become NotReady, because their kubelets wait for the lost API server for longer than " +
	"--node-monitor-grace-period allows; their pods keep running, but Services send them no traffic"

// noteSideEffect records a side effect of a lost API server: a pod has stopped serving because its node was marked NotReady, although
// the node is still running.
func (t *Tracker) noteSideEffect(w *workloadStats, changed api.Object) {
	pod, exists := changed.(*corev1.Pod)
	if !exists || t.controlPlane.stoppedAPIServers == 0 || isServing(pod) || !t.machinePoweredOn[pod.Spec.NodeName] {
		return
	}
	for _, node := range listObjects[*corev1.Node](t.clusterState, api.Nodes) {
		if node.Name == pod.Spec.NodeName && hasStoppedReporting(node) {
			w.sideEffect = staleConnectionReason
		}
	}
}

func hasStoppedReporting(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
	})
}

// noteCompletion lowers a workload's expected pod count when one of its standalone pods completes on its own. The baseline run accounts
// only for pods that complete within its observation time, and a maintenance plan takes much longer.
func (t *Tracker) noteCompletion(old api.Object, pod *corev1.Pod) {
	before, existed := old.(*corev1.Pod)
	if !existed || hasCompleted(before) || !hasCompleted(pod) || pod.DeletionTimestamp != nil {
		return
	}
	if w := t.byController[nameOfObject(pod)]; w != nil {
		w.expectedPods--
	}
}

// isServing reports whether Services route requests to a pod: it is Ready and not terminating.
func isServing(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// hasCompleted reports whether a pod that is meant to end has ended successfully. Its containers show that before its phase does.
func hasCompleted(pod *corev1.Pod) bool {
	if pod.Spec.RestartPolicy == corev1.RestartPolicyAlways {
		return false
	}
	statuses := pod.Status.ContainerStatuses
	return pod.Status.Phase == corev1.PodSucceeded || len(statuses) > 0 && !slices.ContainsFunc(statuses, func(s corev1.ContainerStatus) bool {
		return s.State.Terminated == nil || s.State.Terminated.ExitCode != 0
	})
}

// updateStates derives the state of each workload from its ready pods and from the workloads that it needs.
func (t *Tracker) updateStates() {
	for _, w := range t.workloads {
		w.minReadyPods = min(w.minReadyPods, w.readyPods)
		w.state = w.ownState()
	}
	// Propagate outages along dependencies, starting from the workloads that lack pods. Workloads that depend on each other in a cycle
	// therefore cannot keep each other down once their pods are back.
	for spreading := true; spreading; {
		spreading = false
		for _, w := range t.workloads {
			if !w.state.IsDown() && slices.ContainsFunc(w.Needs, t.isUnmet) {
				w.state = StateDependencyDown
				spreading = true
			}
		}
	}
	if t.sideOfMachine != nil {
		t.applyBrokenLink()
	}
	for _, w := range t.workloads {
		if w.state.severity() > w.worstState.severity() {
			w.worstState = w.state
		}
		for _, need := range w.Needs {
			if t.areProvidersDown(need) {
				w.failedDependencies = appendMissing(w.failedDependencies, need.AnyOf...)
			} else if t.isUnmet(need) {
				w.failedDependencies = appendMissing(w.failedDependencies, need.Pods...)
			}
		}
	}
}

// ownState returns the workload's state based only on its own pods, ignoring its dependencies.
func (w *workloadStats) ownState() State {
	switch {
	case w.expectedPods <= 0 && !hasKind(w.Name, "daemonset"): // all its pods have completed
		return ""
	case w.readyPods == 0:
		return StateNoPod
	case w.readyPods < w.Quorum:
		return StateBelowQuorum
	case w.readyPods < w.expectedPods:
		return StateDegraded
	}
	return ""
}

// isUnmet reports whether a dependency is unavailable: all its providers are down, or it names specific pods and none of them is serving.
func (t *Tracker) isUnmet(need Dependency) bool {
	return t.areProvidersDown(need) || len(need.Pods) > 0 && !slices.ContainsFunc(need.Pods, t.isPodServing)
}

// areProvidersDown reports whether all workloads that provide a dependency are down, or the node that provides it is lost.
func (t *Tracker) areProvidersDown(need Dependency) bool {
	if node, isNode := strings.CutPrefix(need.Name, nodeDependencyPrefix); isNode {
		return !t.machinePoweredOn[node]
	}
	return !slices.ContainsFunc(need.AnyOf, func(name string) bool { return !t.IsDown(name) })
}

// IsDown reports whether an examined workload is down now: it has no ready pod, is below its quorum, or needs one that is down.
func (t *Tracker) IsDown(workload string) bool {
	w := t.byName[workload]
	return w != nil && w.state.IsDown()
}

// DegradedWorkloads returns the workloads that have lost pods or have been down so far, worst first.
func (t *Tracker) DegradedWorkloads() []DegradedWorkload {
	t.addUpDurations()
	list := []DegradedWorkload{}
	missing := t.missingPods()
	for _, w := range t.workloads {
		if w.worstState == "" {
			continue
		}
		result := DegradedWorkload{Name: w.Name, Wanted: w.wantedAtStart, Quorum: w.Quorum, Lowest: w.minReadyPods, State: w.worstState,
			Needs: append([]string{}, w.failedDependencies...), Below: roundedSeconds(w.degradedTime), Down: roundedSeconds(w.downtime),
			Recovers: w.state == "", StillDown: w.state.IsDown(), NotRescheduled: []MissingPod{}, SideEffect: w.sideEffect}
		if w.ownState() != "" {
			result.NotRescheduled = append(result.NotRescheduled, missing[w]...)
		}
		list = append(list, result)
	}
	SortWorkloadsWorstFirst(list)
	return list
}

// SortWorkloadsWorstFirst orders workloads by how long they are down, and then by how many pods they lack and for how
// long. Standalone pods come last, both among those that are down and among the others.
func SortWorkloadsWorstFirst(list []DegradedWorkload) {
	slices.SortStableFunc(list, func(a, b DegradedWorkload) int {
		if isDown := a.WorstCaseDownSeconds() > 0; isDown != (b.WorstCaseDownSeconds() > 0) {
			if isDown {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(a.standalonePodSortKey(), b.standalonePodSortKey()), cmp.Compare(b.WorstCaseDownSeconds(), a.WorstCaseDownSeconds()),
			cmp.Compare(b.WorstCaseDegradedSeconds(), a.WorstCaseDegradedSeconds()), cmp.Compare(b.Wanted-b.Lowest, a.Wanted-a.Lowest))
	})
}

// workloadOf returns the name of the workload that a pod belongs to, whether or not it is examined.
func (t *Tracker) workloadOf(pod *corev1.Pod) string {
	return t.baseline.workloadOf(t.controllerOf(pod))
}

// appendMissing appends the elements that the list does not contain yet.
func appendMissing[T comparable](list []T, elements ...T) []T {
	for _, element := range elements {
		if !slices.Contains(list, element) {
			list = append(list, element)
		}
	}
	return list
}

func roundedSeconds(d time.Duration) float64 { return d.Round(100 * time.Millisecond).Seconds() }
