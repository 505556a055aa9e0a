package controllers

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's DaemonSet controller (pkg/controller/daemon, v1.36): which nodes get a pod, the
// pods' tolerations, adoption, backoff for failed pods, OnDelete, and RollingUpdate with maxUnavailable or maxSurge.

const (
	// daemonSetBurstReplicas limits the pod creations and deletions per sync (pkg/controller/daemon BurstReplicas).
	daemonSetBurstReplicas = 250
	// The backoff for replacing failed daemon pods grows from 1s to 15 minutes (cmd/kube-controller-manager/app/apps.go
	// failedPodsBackoff).
	failedDaemonBackoff    = time.Second
	failedDaemonBackoffMax = 15 * time.Minute
)

// daemonSetController runs one pod of each DaemonSet on every eligible node.
type daemonSetController struct {
	*manager
	podControl        *podControl
	history           *revisionHistory
	queue             *controlplane.WorkQueue[api.Key]
	nodeQueue         *controlplane.WorkQueue[string]
	expectations      *controlplane.Expectations
	failedPodBackoffs map[string]*podBackoff // backoff for failed pods, by DaemonSet UID, generation and node

	counters               map[api.Key]*daemonCounter
	podsByDaemonSetAndNode *controlplane.Index[*corev1.Pod]
}

type podBackoff struct {
	delay             time.Duration
	lastFailureAt     sim.Time
	unreplacedFailure sim.EventID // the last write of the failed pod, until its replacement is created; for tracing only
}

func newDaemonSetController(m *manager) *daemonSetController {
	dsc := &daemonSetController{manager: m, podControl: newPodControl(m, "daemonset-controller"),
		history:      newRevisionHistory(m),
		queue:        controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits()),
		nodeQueue:    controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits()),
		expectations: controlplane.NewExpectations(m.kernel), failedPodBackoffs: map[string]*podBackoff{},
		counters: map[api.Key]*daemonCounter{}}
	dsc.trackStaleCounts()
	m.daemonSets.AddHandler(controlplane.InformerHandler[*appsv1.DaemonSet]{
		OnAdd: func(ds *appsv1.DaemonSet) { dsc.queue.Add(api.KeyOf(ds)) },
		OnUpdate: func(old, ds *appsv1.DaemonSet) {
			if old.UID != ds.UID { // the DaemonSet was recreated with the same name
				dsc.expectations.Delete(api.KeyOf(old))
			}
			dsc.queue.Add(api.KeyOf(ds))
		},
		OnDelete: func(ds *appsv1.DaemonSet, _ bool) { dsc.queue.Add(api.KeyOf(ds)) },
	})
	m.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{
		OnAdd:    dsc.addNode,
		OnUpdate: dsc.updateNode,
	})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd:    dsc.addPod,
		OnUpdate: dsc.updatePod,
		OnDelete: func(pod *corev1.Pod, _ bool) { dsc.deletePod(pod) },
	})
	dsc.history.revisions.AddHandler(controlplane.InformerHandler[*appsv1.ControllerRevision]{
		OnUpdate: func(old, revision *appsv1.ControllerRevision) {
			dsc.enqueueOwnerOf(old)
			dsc.enqueueOwnerOf(revision)
		},
		OnDelete: func(revision *appsv1.ControllerRevision, _ bool) { dsc.enqueueOwnerOf(revision) },
	})
	return dsc
}

// enqueueOwnerOf queues the DaemonSet that controls a ControllerRevision, if there is one (updateHistory, deleteHistory). Unlike upstream,
// it ignores the UID: a DaemonSet recreated with the same name uses its predecessor's revision until the revision is garbage collected.
func (dsc *daemonSetController) enqueueOwnerOf(revision *appsv1.ControllerRevision) {
	if owner := controllerOf(revision); owner != nil && owner.Kind == "DaemonSet" {
		dsc.queue.Add(api.Key{Namespace: revision.Namespace, Name: owner.Name})
	}
}

func (dsc *daemonSetController) run() {
	dsc.whenSynced("daemonset", func(*sim.Proc) {
		dsc.nodeQueue.Run("daemonset-nodes", int(dsc.options.ConcurrentDaemonSetSyncs), dsc.syncNode)
		dsc.queue.RunRetrying("daemonset", int(dsc.options.ConcurrentDaemonSetSyncs), 0, dsc.sync)
	}, dsc.daemonSets, dsc.pods, dsc.nodes, dsc.history.revisions)
}

func (dsc *daemonSetController) addNode(node *corev1.Node) {
	if dsc.release.DaemonSetNodeQueue {
		dsc.nodeQueue.Add(node.Name)
		return
	}
	for i := range dsc.daemonSets.Len() {
		ds := dsc.daemonSets.At(i)
		if run, _ := ShouldRunDaemonPod(node, ds); run {
			dsc.queue.Add(api.KeyOf(ds))
		}
	}
}

func (dsc *daemonSetController) updateNode(old, node *corev1.Node) {
	same := func(a, b corev1.Taint) bool { return a.Key == b.Key && a.Value == b.Value && a.Effect == b.Effect }
	if api.SameLabels(old.Labels, node.Labels) && slices.EqualFunc(old.Spec.Taints, node.Spec.Taints, same) {
		return
	}
	if dsc.release.DaemonSetNodeQueue {
		dsc.nodeQueue.Add(node.Name)
		return
	}
	for i := range dsc.daemonSets.Len() {
		ds := dsc.daemonSets.At(i)
		runBefore, stayBefore := ShouldRunDaemonPod(old, ds)
		if run, stay := ShouldRunDaemonPod(node, ds); run != runBefore || stay != stayBefore {
			dsc.queue.Add(api.KeyOf(ds))
		}
	}
}

// syncNode queues the DaemonSets affected by a new or changed node.
func (dsc *daemonSetController) syncNode(_ *sim.Proc, name string) {
	node, ok := dsc.nodes.GetByName("", name)
	if !ok {
		return
	}
	scheduled := map[string]bool{}
	for _, pod := range dsc.podsByNode.Get(name) {
		if ref := controllerOf(pod); ref != nil && ref.Kind == "DaemonSet" {
			scheduled[pod.Namespace+"/"+ref.Name] = true
		}
	}
	for i := range dsc.daemonSets.Len() {
		ds := dsc.daemonSets.At(i)
		run, stay := ShouldRunDaemonPod(node, ds)
		has := scheduled[ds.Namespace+"/"+ds.Name]
		if run && !has || !stay && has || has && ds.Status.NumberMisscheduled > 0 {
			dsc.queue.Add(api.KeyOf(ds))
		}
	}
}

func (dsc *daemonSetController) ownerOf(pod *corev1.Pod) *appsv1.DaemonSet {
	return ownerOf(dsc.daemonSets, "DaemonSet", pod)
}

func (dsc *daemonSetController) addPod(pod *corev1.Pod) {
	if pod.DeletionTimestamp != nil {
		dsc.deletePod(pod)
	} else if ds := dsc.ownerOf(pod); ds != nil {
		dsc.expectations.CreationObserved(api.KeyOf(ds))
		dsc.queue.Add(api.KeyOf(ds))
	} else if controllerOf(pod) == nil {
		dsc.enqueueMatching(pod)
	}
}

// enqueueMatching queues the DaemonSets that might adopt an orphaned pod.
func (dsc *daemonSetController) enqueueMatching(pod *corev1.Pod) {
	for i := range dsc.daemonSets.Len() {
		if ds := dsc.daemonSets.At(i); ds.Namespace == pod.Namespace && selectorMatchesLabels(ds.Spec.Selector, pod.Labels) {
			dsc.queue.Add(api.KeyOf(ds))
		}
	}
}

func (dsc *daemonSetController) updatePod(old, pod *corev1.Pod) {
	if pod.DeletionTimestamp != nil {
		dsc.deletePod(pod)
		return
	}
	if before := dsc.ownerOf(old); before != nil && controllerUID(old) != controllerUID(pod) {
		dsc.queue.Add(api.KeyOf(before))
	}
	ds := dsc.ownerOf(pod)
	if ds == nil {
		if controllerOf(pod) == nil && mayHaveBecomeAdoptable(old, pod) {
			dsc.enqueueMatching(pod)
		}
		return
	}
	dsc.queue.Add(api.KeyOf(ds))
	if !isPodReady(old) && isPodReady(pod) && ds.Spec.MinReadySeconds > 0 {
		dsc.queue.AddAfter(api.KeyOf(ds), time.Duration(ds.Spec.MinReadySeconds)*time.Second+time.Second)
	}
}

func (dsc *daemonSetController) deletePod(pod *corev1.Pod) {
	if ds := dsc.ownerOf(pod); ds != nil {
		dsc.expectations.DeletionObserved(api.KeyOf(ds), api.KeyOf(pod))
		dsc.queue.Add(api.KeyOf(ds))
	}
}

// daemonTolerations returns the tolerations of spec plus those that every DaemonSet pod gets (util/daemonset_util.go
// AddOrUpdateDaemonPodTolerations). The latter replace matching tolerations of the template, so its tolerationSeconds
// have no effect.
func daemonTolerations(spec *corev1.PodSpec) []corev1.Toleration {
	// reserve room for the tolerations added below
	all := append(make([]corev1.Toleration, 0, len(spec.Tolerations)+7), spec.Tolerations...)
	add := func(key string, effect corev1.TaintEffect) {
		forever := corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: effect}
		all = slices.DeleteFunc(all, func(t corev1.Toleration) bool { return forever.MatchToleration(&t) })
		all = append(all, forever)
	}
	add(corev1.TaintNodeNotReady, corev1.TaintEffectNoExecute)
	add(corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute)
	add(corev1.TaintNodeDiskPressure, corev1.TaintEffectNoSchedule)
	add(corev1.TaintNodeMemoryPressure, corev1.TaintEffectNoSchedule)
	add(corev1.TaintNodePIDPressure, corev1.TaintEffectNoSchedule)
	add(corev1.TaintNodeUnschedulable, corev1.TaintEffectNoSchedule)
	if spec.HostNetwork {
		add(corev1.TaintNodeNetworkUnavailable, corev1.TaintEffectNoSchedule)
	}
	return all
}

// ShouldRunDaemonPod reports whether node should get a pod of the DaemonSet, and whether an existing pod may keep
// running there.
func ShouldRunDaemonPod(node *corev1.Node, ds *appsv1.DaemonSet) (run, stay bool) {
	spec := &ds.Spec.Template.Spec
	if spec.NodeName != "" && spec.NodeName != node.Name || !api.MatchesNode(spec, node) {
		return false, false
	}
	if len(node.Spec.Taints) == 0 {
		return true, true
	}
	run, stay = true, true
	tolerations := daemonTolerations(spec)
	for i := range node.Spec.Taints {
		taint := &node.Spec.Taints[i]
		if taint.Effect == corev1.TaintEffectPreferNoSchedule || api.FindToleration(tolerations, taint) != nil {
			continue
		}
		run = false
		stay = stay && taint.Effect != corev1.TaintEffectNoExecute
	}
	return run, stay
}

func (dsc *daemonSetController) sync(p *sim.Proc, key api.Key) error {
	ds, ok := dsc.daemonSets.Get(key)
	if !ok {
		dsc.expectations.Delete(key)
		delete(dsc.counters, key)
		return nil
	}
	if ds.DeletionTimestamp != nil {
		return nil
	}
	hash, err := dsc.history.daemonSetRevision(p, ds)
	if err != nil {
		return err
	}
	if err := dsc.adoptAndReleasePods(p, ds, hash); err != nil {
		return err
	}
	if !dsc.expectations.Satisfied(key) {
		return dsc.updateStatus(p, ds, hash, false)
	}
	err = dsc.createAndDeletePods(p, ds, hash)
	if err == nil && ds.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType &&
		dsc.expectations.Satisfied(key) {
		err = dsc.rollingUpdate(p, ds, hash)
	}
	if err == nil {
		err = dsc.cleanupHistory(p, ds, hash)
	}
	if err != nil && !dsc.release.DaemonSetStatusAfterError {
		return err
	}
	if statusErr := dsc.updateStatus(p, ds, hash, true); err == nil {
		err = statusErr
	}
	return err
}

// adoptAndReleasePods adopts the orphans that match the DaemonSet's selector, and releases its pods that no longer do.
func (dsc *daemonSetController) adoptAndReleasePods(p *sim.Proc, ds *appsv1.DaemonSet, hash string) error {
	matches := func(pod *corev1.Pod) bool { return selectorMatchesLabels(ds.Spec.Selector, pod.Labels) }
	orphans := dsc.podsByOwner.Get(orphanIndexKey(ds.Namespace))
	if dsc.counts(ds, hash).unselectedPods == 0 && !slices.ContainsFunc(orphans, matches) {
		return nil
	}
	_, err := dsc.claimPods(p, ds, matches)
	return err
}

// ignoresPod reports whether a pod does not count, because it has terminated and is only awaiting removal.
func (dsc *daemonSetController) ignoresPod(pod *corev1.Pod) bool {
	return isPodTerminal(pod) && pod.DeletionTimestamp != nil && dsc.release.DaemonSetIgnoresTerminal
}

// podsByTargetNode returns the DaemonSet's pods, grouped by the node that they are bound or pinned to.
func (dsc *daemonSetController) podsByTargetNode(ds *appsv1.DaemonSet) map[string][]*corev1.Pod {
	pods := dsc.podsByOwner.Get(string(ds.UID))
	byNode := make(map[string][]*corev1.Pod, len(pods))
	for _, pod := range pods {
		if dsc.ignoresPod(pod) {
			continue
		}
		name := targetNode(pod)
		byNode[name] = append(byNode[name], pod)
	}
	return byNode
}

// targetNode returns the node that a daemon pod is bound to, or pinned to by its node affinity.
func targetNode(pod *corev1.Pod) string {
	if pod.Spec.NodeName != "" || pod.Spec.Affinity == nil || pod.Spec.Affinity.NodeAffinity == nil {
		return pod.Spec.NodeName
	}
	required := pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if required == nil {
		return ""
	}
	for _, term := range required.NodeSelectorTerms {
		for _, field := range term.MatchFields {
			if field.Key == "metadata.name" && field.Operator == corev1.NodeSelectorOpIn && len(field.Values) == 1 {
				return field.Values[0]
			}
		}
	}
	return ""
}

// createAndDeletePods creates pods on nodes that need one and deletes pods from nodes that should have none.
func (dsc *daemonSetController) createAndDeletePods(p *sim.Proc, ds *appsv1.DaemonSet, hash string) error {
	if dsc.counts(ds, hash).nodesToReconcile == 0 {
		return nil
	}
	byNode := dsc.podsByTargetNode(ds)
	var needing []string
	var victims []*corev1.Pod
	for i := range dsc.nodes.Len() {
		node := dsc.nodes.At(i)
		run, stay := ShouldRunDaemonPod(node, ds)
		pods := byNode[node.Name]
		switch {
		case run && len(pods) == 0:
			needing = append(needing, node.Name)
		case stay:
			excess, none := dsc.excessPods(ds, node.Name, pods, hash)
			victims = append(victims, excess...)
			if none && run && dsc.allowsSurge(ds) {
				needing = append(needing, node.Name)
			}
		default:
			for _, pod := range pods {
				if pod.DeletionTimestamp == nil {
					victims = append(victims, pod)
				}
			}
		}
		if !run {
			// Discard any recorded pod failure, so that the trace does not give it as the cause of a later pod on this node.
			dsc.takeUnreplacedFailure(ds, node.Name)
		}
		delete(byNode, node.Name)
	}
	for name, pods := range byNode { // any order: sorted below
		for _, pod := range pods {
			if name != "" && pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil {
				victims = append(victims, pod) // the pod was never scheduled and its node is gone
			}
		}
	}
	slices.SortFunc(victims, func(a, b *corev1.Pod) int { return lessToCmp(a.Name < b.Name) })
	return dsc.syncNodes(p, ds, victims, needing, hash)
}

// excessPods returns the daemon pods to delete from a node: terminated pods (subject to backoff), and all running pods
// except the oldest or those that a surge needs. none reports whether the node has no running or pending pod.
func (dsc *daemonSetController) excessPods(ds *appsv1.DaemonSet, node string, pods []*corev1.Pod,
	hash string) (victims []*corev1.Pod, none bool) {
	var running []*corev1.Pod
	for _, pod := range pods {
		switch {
		case pod.DeletionTimestamp != nil:
		case pod.Status.Phase == corev1.PodFailed:
			if wait := dsc.nextFailedPodDelay(ds, node); wait > 0 {
				dsc.queue.AddAfter(api.KeyOf(ds), wait)
				continue
			}
			dsc.failedPodBackoffs[failedPodBackoffKey(ds, node)].unreplacedFailure = api.TraceEventOfWrite(dsc.kernel, pod)
			dsc.podControl.recordEvent(ds, corev1.EventTypeWarning, "FailedDaemonPod", fmt.Sprintf(
				"Found failed daemon pod %s/%s on node %s, will try to kill it", pod.Namespace, pod.Name, node), pod)
			victims = append(victims, pod)
		case pod.Status.Phase == corev1.PodSucceeded:
			dsc.podControl.recordEvent(ds, corev1.EventTypeNormal, "SucceededDaemonPod", fmt.Sprintf(
				"Found succeeded daemon pod %s/%s on node %s, will try to delete it", pod.Namespace, pod.Name, node), pod)
			victims = append(victims, pod)
		default:
			running = append(running, pod)
		}
	}
	if len(running) > 1 {
		slices.SortStableFunc(running, comparePodsScheduledThenAge)
		if dsc.allowsSurge(ds) {
			return append(victims, dsc.excessSurgePods(ds, running, hash)...), false
		}
		victims = append(victims, running[1:]...)
	}
	return victims, len(running) == 0
}

func failedPodBackoffKey(ds *appsv1.DaemonSet, node string) string {
	return fmt.Sprintf("%s/%d/%s", ds.UID, ds.Status.ObservedGeneration, node)
}

// takeUnreplacedFailure returns and clears the trace event in which the node's daemon pod failed. It returns 0 if no failed pod awaits a
// replacement.
func (dsc *daemonSetController) takeUnreplacedFailure(ds *appsv1.DaemonSet, node string) sim.EventID {
	if len(dsc.failedPodBackoffs) == 0 {
		return 0
	}
	b := dsc.failedPodBackoffs[failedPodBackoffKey(ds, node)]
	if b == nil {
		return 0
	}
	failure := b.unreplacedFailure
	b.unreplacedFailure = 0
	return failure
}

// nextFailedPodDelay returns how long to wait before replacing a failed pod on node. If the pod can be replaced now, it
// returns 0 and doubles the backoff.
func (dsc *daemonSetController) nextFailedPodDelay(ds *appsv1.DaemonSet, node string) time.Duration {
	key := failedPodBackoffKey(ds, node)
	now := dsc.kernel.Now()
	b := dsc.failedPodBackoffs[key]
	switch {
	case b == nil || now.Sub(b.lastFailureAt) > 2*failedDaemonBackoffMax:
		dsc.failedPodBackoffs[key] = &podBackoff{delay: failedDaemonBackoff, lastFailureAt: now}
		return 0
	case now < b.lastFailureAt.Add(b.delay):
		return b.delay // the full delay rather than the remainder, as upstream does
	}
	b.delay, b.lastFailureAt = min(2*b.delay, failedDaemonBackoffMax), now
	return 0
}

// syncNodes deletes the victims and creates pods on the given nodes, up to daemonSetBurstReplicas of each.
func (dsc *daemonSetController) syncNodes(p *sim.Proc, ds *appsv1.DaemonSet, victims []*corev1.Pod,
	needing []string, hash string) error {
	victims, needing = victims[:min(len(victims), daemonSetBurstReplicas)], needing[:min(len(needing), daemonSetBurstReplicas)]
	if len(victims)+len(needing) == 0 {
		return nil
	}
	key, cause := api.KeyOf(ds), dsc.kernel.Cause()
	keys := make([]api.Key, len(victims))
	for i, pod := range victims {
		keys[i] = api.KeyOf(pod)
	}
	dsc.expectations.Expect(key, len(needing), keys)
	created, createErr := controlplane.SlowStartBatch(p, len(needing), func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		if failure := dsc.takeUnreplacedFailure(ds, needing[i]); failure != 0 {
			p.SetCause(failure) // Attribute the new pod to the failure of the one it replaces. The sync itself may have been triggered by another node.
		}
		err := dsc.podControl.create(p, dsc.newPodForNode(ds, needing[i], hash), ds)
		if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			return nil
		}
		return err
	})
	for range len(needing) - created {
		dsc.expectations.CreationObserved(key)
	}
	_, err := controlplane.RunInParallel(p, len(victims), func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		if victims[i].Status.Phase == corev1.PodFailed {
			dsc.setTraceCause(victims[i])
		}
		err := dsc.podControl.delete(p, victims[i], ds)
		if err != nil {
			dsc.expectations.DeletionObserved(key, keys[i])
		}
		if api.IsNotFound(err) {
			return nil
		}
		return err
	})
	if createErr != nil {
		return createErr
	}
	return err
}

// newPodForNode builds the daemon pod for node. The pod is pinned by node affinity and left to the scheduler, except in old
// releases, where it is bound directly.
func (dsc *daemonSetController) newPodForNode(ds *appsv1.DaemonSet, node, hash string) *corev1.Pod {
	pod := dsc.podControl.podFromTemplate(&ds.Spec.Template, ds, ownerReference(ds))
	if pod.Labels == nil {
		pod.Labels = map[string]string{}
	}
	pod.Labels[appsv1.DefaultDaemonSetUniqueLabelKey] = hash
	if generation := ds.Annotations[appsv1.DeprecatedTemplateGeneration]; generation != "" {
		pod.Labels["pod-template-generation"] = generation
	}
	if !dsc.kernel.Broken("tolerations of DaemonSets") {
		pod.Spec.Tolerations = daemonTolerations(&pod.Spec)
	}
	if !dsc.release.SchedulesDaemonSetPods {
		pod.Spec.NodeName = node
		return pod
	}
	field := []corev1.NodeSelectorRequirement{{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn,
		Values: []string{node}}}
	if pod.Spec.Affinity == nil {
		pod.Spec.Affinity = &corev1.Affinity{}
	}
	if pod.Spec.Affinity.NodeAffinity == nil {
		pod.Spec.Affinity.NodeAffinity = &corev1.NodeAffinity{}
	}
	// The template's node selector terms have already been checked, so they can be replaced.
	pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution = &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchFields: field}}}
	return pod
}
