package whatif

import (
	"fmt"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/controlplane/controllers"
	"ksim/sim/controlplane/labelindex"
)

const overlappingPDBsReason = "a pod with more than one PDB cannot be evicted"

// podsLeftOn returns the pods that a drain has yet to remove from a node, which is named as node/NAME.
func (t *Tracker) podsLeftOn(node string) []*corev1.Pod {
	return slices.DeleteFunc(listObjects[*corev1.Pod](t.clusterState, api.Pods), func(pod *corev1.Pod) bool {
		return pod.Spec.NodeName != strings.TrimPrefix(node, "node/") || isPerNodePod(pod)
	})
}

// blockedEvictions returns the pods that a drain left on a node, each with the PodDisruptionBudget that blocks its
// eviction.
func (t *Tracker) blockedEvictions(node string) []BlockedEviction {
	list := []BlockedEviction{}
	for _, pod := range t.podsLeftOn(node) {
		if pod.DeletionTimestamp != nil {
			continue
		}
		budgets := t.pdbsOf(pod)
		for _, budget := range budgets {
			blocked := BlockedEviction{Pod: api.KeyOf(pod).String(), Workload: t.workloadOf(pod), PDBName: api.KeyOf(budget).String()}
			switch {
			case len(budgets) > 1:
				blocked.Why = overlappingPDBsReason
			case budget.Status.DisruptionsAllowed == 0:
				selected := t.podsSelectedBy(budget)
				blocked.Why = whyPDBBlocks(budget, selected)
				if slices.ContainsFunc(selected, t.isBeingReplaced) {
					blocked.Why += "; a pod was still being replaced " + t.whenWaitingEnded()
				}
			default:
				continue
			}
			list = append(list, blocked)
		}
	}
	return list
}

// evictionsAwaitingRetry returns the pods under a PodDisruptionBudget that an unfinished drain has left on a node, although nothing blocks
// them at this moment. kubectl retries a refused eviction only every five seconds.
func (t *Tracker) evictionsAwaitingRetry(node string) []BlockedEviction {
	list := []BlockedEviction{}
	for _, pod := range t.podsAwaitingEviction(node) {
		if budgets := t.pdbsOf(pod); len(budgets) == 1 {
			list = append(list, BlockedEviction{Pod: api.KeyOf(pod).String(), Workload: t.workloadOf(pod), PDBName: api.KeyOf(budgets[0]).String(),
				Why: "lets only some pods go at a time, and more were left " + t.whenWaitingEnded()})
		}
	}
	return list
}

// whenWaitingEnded returns a phrase such as "when ksim stopped waiting, after 2h".
func (t *Tracker) whenWaitingEnded() string {
	return "when ksim stopped waiting, after " + scenario.FormatDuration((t.now - scenario.DumpScenarioFaultTime).Truncate(time.Minute))
}

// pdbsOf returns the PodDisruptionBudgets that select a pod.
func (t *Tracker) pdbsOf(pod *corev1.Pod) []*policyv1.PodDisruptionBudget {
	return slices.DeleteFunc(listObjects[*policyv1.PodDisruptionBudget](t.clusterState, api.PodDisruptionBudgets),
		func(budget *policyv1.PodDisruptionBudget) bool {
			return budget.Namespace != pod.Namespace || !pdbSelects(budget, pod)
		})
}

// stillTerminating returns the pods that a drain has evicted from a node, and for which it is still waiting.
func (t *Tracker) stillTerminating(node string) []UnfinishedEviction {
	list := []UnfinishedEviction{}
	for _, pod := range t.podsLeftOn(node) {
		if pod.DeletionTimestamp != nil {
			list = append(list, t.unfinishedEviction(pod))
		}
	}
	return list
}

// unfinishedEviction says why an evicted pod still exists.
func (t *Tracker) unfinishedEviction(pod *corev1.Pod) UnfinishedEviction {
	why := fmt.Sprintf("it is still stopping, and may take %d s (terminationGracePeriodSeconds)", ptr.Deref(pod.DeletionGracePeriodSeconds, 0))
	if len(pod.Finalizers) > 0 && ptr.Deref(pod.DeletionGracePeriodSeconds, 0) == 0 {
		why = "nothing has removed its finalizer " + pod.Finalizers[0]
	}
	return UnfinishedEviction{Pod: api.KeyOf(pod).String(), Workload: t.workloadOf(pod), Why: why}
}

func (t *Tracker) podsSelectedBy(budget *policyv1.PodDisruptionBudget) []*corev1.Pod {
	return slices.DeleteFunc(listObjects[*corev1.Pod](t.clusterState, api.Pods), func(pod *corev1.Pod) bool {
		return pod.Namespace != budget.Namespace || !pdbSelects(budget, pod)
	})
}

// whyPDBBlocks explains why a PodDisruptionBudget that selects the given pods allows no eviction.
func whyPDBBlocks(budget *policyv1.PodDisruptionBudget, selected []*corev1.Pod) string {
	if budget.Spec.MinAvailable == nil && budget.Spec.MaxUnavailable == nil {
		return "has neither minAvailable nor maxUnavailable, so it allows no eviction"
	}
	if dump.NeedsReplicaCount(budget) {
		for _, pod := range selected {
			if controller := controllerWithoutReplicaCount(pod); controller != "" {
				return "cannot count its pods, because it selects a pod of " + controller
			}
		}
		if budget.Status.ExpectedPods == 0 {
			return "cannot count its pods, because nothing gives their replica count"
		}
	}
	desired, healthy := budget.Status.DesiredHealthy, budget.Status.CurrentHealthy
	if healthy < desired {
		return fmt.Sprintf("requires %d healthy pods and has %d", desired, healthy)
	}
	return fmt.Sprintf("%d of %d healthy pods must stay", desired, healthy)
}

// isStartingReplacement reports whether a pod was created during the disruption and has a node, but is not ready yet.
func (t *Tracker) isStartingReplacement(pod *corev1.Pod) bool {
	began := t.run.Kernel.WallClockTime(t.run.Start.Add(scenario.DumpScenarioFaultTime)).Truncate(time.Second)
	isRunning := pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil
	return isRunning && !isServing(pod) && !pod.CreationTimestamp.Time.Before(began) &&
		!slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.RestartCount > 0 })
}

// controllerWithoutReplicaCount describes the Job or DaemonSet that controls a pod, as in "the Job migrate". It returns "" for other
// pods. A PodDisruptionBudget with maxUnavailable or a percentage allows no eviction while it selects such a pod, even a finished one.
func controllerWithoutReplicaCount(pod *corev1.Pod) string {
	kind, name, _ := strings.Cut(pod.Annotations[controllers.UnscalableControllerAnnotation], "/")
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		kind, name = owner.Kind, owner.Name
	}
	if kind != "Job" && kind != "DaemonSet" {
		return ""
	}
	return "the " + kind + " " + name
}

// noticesForJobsUnderPDBs returns a notice for each Job or CronJob whose pods can make a PodDisruptionBudget block a drain. The simulation
// may miss this, because those pods need not exist during the simulated drain. Jobs that have finished in the dump are skipped.
func (v *inventory) noticesForJobsUnderPDBs() (notices []runner.Notice) {
	objects := slices.Concat(v.clusterState.Objects(api.CronJobs), v.clusterState.Objects(api.Jobs))
	if v.dump != nil { // Include the dump's Jobs, because a Job with a TTL may already have been deleted from the simulated cluster.
		objects = append(objects, v.dump.List(api.Jobs)...)
	}
	for _, obj := range objects {
		job, isJob := obj.(*batchv1.Job)
		if isJob && (metav1.GetControllerOfNoCopy(job) != nil || ptr.Deref(job.Spec.Suspend, false) || v.isFinishedInDump(job)) {
			continue
		}
		if cronJob, ok := obj.(*batchv1.CronJob); ok && ptr.Deref(cronJob.Spec.Suspend, false) {
			continue
		}
		jobPod := &corev1.Pod{ObjectMeta: api.PodTemplateOf(obj).ObjectMeta}
		for _, budget := range listObjects[*policyv1.PodDisruptionBudget](v.clusterState, api.PodDisruptionBudgets) {
			if budget.Namespace != obj.GetNamespace() || !pdbSelects(budget, jobPod) {
				continue
			}
			protectsOthers := slices.ContainsFunc(v.podsSelectedBy(budget), func(pod *corev1.Pod) bool {
				return controllerWithoutReplicaCount(pod) == ""
			})
			notice := runner.Notice{What: fmt.Sprintf("the PDB %s selects the pods of the %s %s, "+
				"which may not exist during a simulated drain", api.KeyOf(budget), api.ResourceOf(obj).GVK.Kind, obj.GetName())}
			switch {
			case !protectsOthers:
				notice.RealEffect = "while one is running, it can block the drain of its node"
			// Only a CronJob needs this notice. For a plain Job, the simulated drain itself shows that evictions are blocked.
			case dump.NeedsReplicaCount(budget) && api.ResourceOf(obj) == api.CronJobs:
				notice.RealEffect = "while one exists, even a finished one, the PDB cannot count its pods and allows no eviction"
			default:
				continue
			}
			if !slices.Contains(notices, notice) {
				notices = append(notices, notice)
			}
		}
	}
	return notices
}

func (v *inventory) isFinishedInDump(job *batchv1.Job) bool {
	if v.dump == nil {
		return false
	}
	found, _ := v.dump.Find(api.Jobs, job.Namespace, job.Name)
	original, isInDump := found.(*batchv1.Job)
	return isInDump && slices.ContainsFunc(original.Status.Conditions, func(c batchv1.JobCondition) bool {
		return (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) && c.Status == corev1.ConditionTrue
	})
}

func pdbSelects(budget *policyv1.PodDisruptionBudget, pod *corev1.Pod) bool {
	return api.SelectorMatches(budget.Spec.Selector, pod.Labels)
}

// podsOfEachPDB returns all PodDisruptionBudgets and, at the same indexes, the pods that they select.
func (t *Tracker) podsOfEachPDB() (budgets []*policyv1.PodDisruptionBudget, selected [][]*corev1.Pod) {
	budgets = listObjects[*policyv1.PodDisruptionBudget](t.clusterState, api.PodDisruptionBudgets)
	var index labelindex.Selectors[int]
	for i, budget := range budgets {
		index.Add(i, budget.Namespace, api.RequiredLabels(budget.Spec.Selector))
	}
	selected = make([][]*corev1.Pod, len(budgets))
	for _, pod := range listObjects[*corev1.Pod](t.clusterState, api.Pods) {
		for i := range index.Candidates(pod.Namespace, pod.Labels) {
			if pdbSelects(budgets[i], pod) {
				selected[i] = append(selected[i], pod)
			}
		}
	}
	return budgets, selected
}
