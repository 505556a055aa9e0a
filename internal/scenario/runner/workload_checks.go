package runner

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim"
	"ksim/sim/api"
)

// workloadChecker decides the expectations that ksim generates for manifests and dumps (scenario.Expectation.Workload). It indexes the
// cluster's state at the end of the run.
type workloadChecker struct {
	run       *ScenarioRun
	now       time.Time
	objects   map[scenario.ObjectRef]api.Object
	pods      map[types.UID][]*corev1.Pod // by the UID of their workload
	warnings  map[types.UID]*corev1.Event // the latest Warning Event of each object
	evictions map[string][]sim.Event      // the evictions by kubelets, keyed by the pod's trace name
	// deletedDaemonPods holds the result of podsDeletedByDaemonSets, if any pod was evicted.
	deletedDaemonPods map[string][]string
	// jobEvents holds the trace events of Jobs and CronJobs, if any is checked. Unlike the Events in the API, they do not expire.
	jobEvents []sim.Event
}

// workloadFinding is the result of checking a workload. The zero value means that the workload works.
type workloadFinding struct {
	problem string // why the workload does not work
	remark  string // if there is no problem: what limits that result, such as that the workload has no pods
}

func (r *ScenarioRun) newWorkloadChecker() *workloadChecker {
	c := &workloadChecker{run: r, now: r.Kernel.WallClockTime(r.Kernel.Now()), objects: map[scenario.ObjectRef]api.Object{},
		pods: r.podsByOwner(), warnings: r.latestWarnings(), evictions: r.evictionsByPod()}
	if len(c.evictions) > 0 {
		c.deletedDaemonPods = r.podsDeletedByDaemonSets()
	}
	var refs []scenario.ObjectRef
	for _, t := range r.expectationTrackers {
		if t.Workload != nil {
			refs = append(refs, *t.Workload)
		}
	}
	if slices.ContainsFunc(refs, func(ref scenario.ObjectRef) bool { return ref.Resource == api.Jobs || ref.Resource == api.CronJobs }) {
		c.jobEvents = r.traceEventsOfJobs()
	}
	for _, obj := range r.currentObjects(refs) {
		c.objects[refOf(obj)] = obj
	}
	return c
}

// decide gives a generated expectation its verdict. end is the scenario time at which the run has ended.
func (c *workloadChecker) decide(t *expectationTracker, end time.Duration) {
	at := scenario.FormatScenarioTime(end)
	if obj := c.objects[*t.Workload]; obj != nil {
		t.result.Workload = api.TraceObjectName(obj)
	}
	switch found := c.check(*t.Workload); {
	case found.problem != "":
		t.decide(VerdictFail, end, "false at %s (%s)", at, found.problem)
	case found.remark != "":
		t.decide(VerdictPass, end, "at %s (%s)", at, found.remark)
	default:
		t.decide(VerdictPass, end, "at %s", at)
	}
}

func (c *workloadChecker) check(ref scenario.ObjectRef) workloadFinding {
	switch obj := c.objects[ref].(type) {
	case nil:
		if ref.Resource == api.Jobs {
			return c.checkDeletedJob(ref)
		}
		return workloadFinding{problem: "it does not exist"}
	case *corev1.Pod:
		if obj.Status.Phase == corev1.PodSucceeded {
			return workloadFinding{}
		}
		if !isPodReady(obj) {
			return workloadFinding{problem: c.whyPodIsUnready(obj)}
		}
		if c.run.isOnStoppedMachine(obj) {
			return workloadFinding{problem: describeStaleReadiness(obj)}
		}
		return c.checkRestarts([]*corev1.Pod{obj})
	case *batchv1.Job:
		return c.checkJob(obj)
	case *batchv1.CronJob:
		return c.checkCronJob(obj)
	default:
		return c.checkReplicas(obj)
	}
}

// checkReplicas checks a workload that keeps a number of pods running, such as a Deployment.
func (c *workloadChecker) checkReplicas(workload api.Object) workloadFinding {
	status := rolloutStatusOf(workload)
	daemonSet, isDaemonSet := workload.(*appsv1.DaemonSet)
	if isDaemonSet && daemonSet.Status.ObservedGeneration == 0 {
		status.wanted = int32(c.run.countEligibleNodes(daemonSet)) // up to v1.24, a DaemonSet gets no status while its pods are refused
	}
	switch {
	case status.wanted == 0 && isDaemonSet:
		return workloadFinding{remark: "it matches no node, so it has no pods"}
	case status.wanted == 0:
		return workloadFinding{remark: "it is scaled to zero"}
	case status.ready < status.wanted:
		return workloadFinding{problem: fmt.Sprintf("%d of %d ready: %s", status.ready, status.wanted, c.whyPodsAreMissing(workload))}
	}
	// The status is out of date until a lost node is noticed, and for as long as the control plane is down.
	_, countsTerminatingPods := workload.(*appsv1.StatefulSet)
	lost := slices.DeleteFunc(slices.Clone(c.pods[workload.GetUID()]), func(pod *corev1.Pod) bool {
		return !isPodReady(pod) || pod.DeletionTimestamp != nil && !countsTerminatingPods || !c.run.isOnStoppedMachine(pod)
	})
	if left := max(status.ready-int32(len(lost)), 0); left < status.wanted {
		return workloadFinding{problem: fmt.Sprintf("%d of %d ready: %s", left, status.wanted, describeStaleReadiness(lost[0]))}
	}
	found := c.checkRestarts(c.pods[workload.GetUID()])
	if evictions := c.checkEvictions(workload, int(status.wanted)); found.problem == "" && evictions != (workloadFinding{}) {
		found = evictions
	}
	if found.remark == "" && status.minReadySeconds > 0 && status.available < status.wanted {
		found.remark = "its pods have not yet been ready for minReadySeconds"
	}
	if old := status.existing - status.updated; old > 0 {
		remains := fmt.Sprintf("the old template remains in %d of %d pods: ", old, status.existing)
		held := whyRolloutIsHeld(workload)
		if held == "" {
			return workloadFinding{problem: remains + c.whyPodsAreMissing(workload)}
		}
		found.remark = remains + held
	}
	if d := c.run.Scenario.Dump; d != nil {
		switch refusal := d.UnexplainedPodRefusal(api.TraceObjectName(workload)); {
		case refusal == "":
		case c.manifestsMayEndRefusal(workload):
			found.remark = "the real cluster refuses its pods without these manifests, and may still do so"
		default:
			found.problem = "the real cluster refuses its new pods: " + refusal
		}
	}
	return found
}

func describeStaleReadiness(pod *corev1.Pod) string {
	return fmt.Sprintf("pod %s is on %s, which is down, although the API still calls it ready", pod.Name, pod.Spec.NodeName)
}

// manifestsMayEndRefusal reports whether the user's manifests change something that decides if the real cluster admits a workload's pods.
func (c *workloadChecker) manifestsMayEndRefusal(workload api.Object) bool {
	ref := refOf(workload)
	before, _ := c.run.Scenario.Dump.Find(ref.Resource, ref.Namespace, ref.Name)
	for _, o := range c.run.Scenario.Copy.Objects() {
		switch o.Kind {
		case "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "ValidatingWebhookConfiguration",
			"MutatingWebhookConfiguration", "PriorityClass":
			return true
		case "ResourceQuota", "LimitRange", "ServiceAccount":
			if o.Namespace == ref.Namespace {
				return true
			}
		case "Namespace":
			if o.Name == ref.Namespace {
				return true
			}
		}
	}
	return c.run.rollouts.workloads[ref] && before != nil && (desiredPods(workload) < desiredPods(before) ||
		!equality.Semantic.DeepEqual(api.PodTemplateOf(workload), api.PodTemplateOf(before)))
}

// whyPodIsUnready is like ScenarioRun.whyPodIsUnready, but names the failed container of a pod that has ended, or a failing probe.
func (c *workloadChecker) whyPodIsUnready(pod *corev1.Pod) string {
	if pod.Status.Phase == corev1.PodFailed && pod.Status.Message == "" {
		for _, container := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if ended := container.State.Terminated; ended != nil && ended.ExitCode != 0 {
				return fmt.Sprintf("container %s of pod %s exited with status %d", container.Name, pod.Name, ended.ExitCode)
			}
		}
	}
	why := c.run.whyPodIsUnready(pod, c.warnings)
	if c.run.isOnStoppedMachine(pod) || describeCrashLoop(pod) != "" { // the description of a crash loop already names the probe
		return why
	}
	return withProbeFailure(why, c.warnings[pod.UID])
}

// whyPodsAreMissing explains why a workload lacks ready pods, or pods of its current template.
func (c *workloadChecker) whyPodsAreMissing(workload api.Object) string {
	var newest *corev1.Pod
	var terminating string
	for _, pod := range c.pods[workload.GetUID()] {
		switch {
		case pod.DeletionTimestamp != nil:
			terminating = "pod " + pod.Name + " is still Terminating on " + pod.Spec.NodeName
			if c.run.isOnStoppedMachine(pod) {
				terminating += ", which is down"
			}
		case isPodReady(pod):
		case newest == nil || newest.CreationTimestamp.Before(&pod.CreationTimestamp):
			newest = pod
		}
	}
	if newest != nil {
		return c.whyPodIsUnready(newest)
	}
	return cmp.Or(creationError(workload, c.pods[workload.GetUID()], c.warnings), terminating, whyRolloutIsHeld(workload),
		"its controller has not finished; try a longer run")
}

// checkRestarts looks for a crash loop among containers that happen to be running at the end. A heuristic: a container is still in the
// loop if it has restarted twice, and has not yet run twice as long as the last time. So one that crashed only until its database was up
// passes.
func (c *workloadChecker) checkRestarts(pods []*corev1.Pod) workloadFinding {
	const timestampPrecision = time.Second
	timeZero := c.run.Kernel.WallClockTime(c.run.Start)
	var found workloadFinding
	for _, pod := range pods {
		for _, container := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			current, last := container.State.Running, container.LastTerminationState.Terminated
			if current == nil || last == nil || current.StartedAt.Time.Before(timeZero) {
				continue
			}
			which := "container " + container.Name + " of pod " + pod.Name
			lastRun := last.FinishedAt.Sub(last.StartedAt.Time)
			if container.RestartCount >= 2 && c.now.Sub(current.StartedAt.Time) < 2*(lastRun+timestampPrecision) {
				loop := fmt.Sprintf("%s has restarted %d times, last after running for %s", which, container.RestartCount, humanDuration(lastRun))
				return workloadFinding{problem: withProbeFailure(loop, c.warnings[pod.UID])}
			}
			found.remark = which + " has restarted"
		}
	}
	return found
}

// checkEvictions looks for evictions by the kubelet among the pods of a workload that wants the given number of them. Like checkRestarts, it
// finds a loop even if the pods happen to be ready at the end. A heuristic: there is a loop if more pods were evicted than the workload wants,
// and the last eviction was less than twice a pod's average lifetime ago.
func (c *workloadChecker) checkEvictions(workload api.Object, wanted int) workloadFinding {
	evictions := c.evictionsOf(workload)
	if len(evictions) == 0 {
		return workloadFinding{}
	}
	first, last := evictions[0], evictions[len(evictions)-1]
	message := strings.TrimRight(last.Message, ". ")
	if len(evictions) == 1 {
		return workloadFinding{remark: "a pod was evicted: " + message}
	}
	text := fmt.Sprintf("%d of its pods were evicted: %s", len(evictions), message)
	if replacements := len(evictions) - wanted; replacements > 0 {
		// Each of the wanted pods has been replaced replacements/wanted times between the first eviction and the last.
		lifetime := last.T.Sub(first.T) * time.Duration(wanted) / time.Duration(replacements)
		if c.run.Kernel.Now().Sub(last.T) < 2*lifetime {
			return workloadFinding{problem: text}
		}
	}
	return workloadFinding{remark: text}
}

// evictionsOf returns the evictions of a workload's pods in chronological order. Evicted pods remain in the API, or return under the same
// name, except for those of a DaemonSet, whose controller deletes them.
func (c *workloadChecker) evictionsOf(workload api.Object) []sim.Event {
	pods := slices.Clone(c.deletedDaemonPods[api.TraceObjectName(workload)])
	for _, pod := range c.pods[workload.GetUID()] {
		pods = append(pods, api.TraceObjectName(pod))
	}
	var evictions []sim.Event
	for _, pod := range pods {
		evictions = append(evictions, c.evictions[pod]...)
	}
	slices.SortFunc(evictions, func(a, b sim.Event) int { return cmp.Compare(a.Seq, b.Seq) })
	// A pod that its controller has deleted may still be Terminating, and is then listed twice.
	return slices.CompactFunc(evictions, func(a, b sim.Event) bool { return a.Seq == b.Seq })
}

// podsDeletedByDaemonSets maps each DaemonSet to the pods that its controller has deleted. All names are trace names.
func (r *ScenarioRun) podsDeletedByDaemonSets() map[string][]string {
	pods := map[string][]string{}
	for _, e := range r.Kernel.Trace().SignificantEvents() {
		if e.Reason == "SuccessfulDelete" && strings.HasPrefix(e.Object, "daemonset/") {
			pods[e.Object] = append(pods[e.Object], e.Related)
		}
	}
	return pods
}

// evictionsByPod returns the events with which kubelets have evicted pods, keyed by the pod's trace name.
func (r *ScenarioRun) evictionsByPod() map[string][]sim.Event {
	evictions := map[string][]sim.Event{}
	for _, e := range r.Kernel.Trace().SignificantEvents() {
		if e.Reason == "Evicted" && e.Component == "kubelet" {
			evictions[e.Object] = append(evictions[e.Object], e)
		}
	}
	return evictions
}

// jobPodStartTimeout is how long a Job's pod may be Pending without an error. A heuristic: pods start within seconds.
const jobPodStartTimeout = time.Minute

// checkJob checks that a Job has succeeded, or is running without failures.
func (c *workloadChecker) checkJob(job *batchv1.Job) workloadFinding {
	pods := c.pods[job.UID]
	podFailure := ""
	if i := slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodFailed }); i >= 0 {
		podFailure = c.whyPodIsUnready(pods[i])
	}
	for _, condition := range job.Status.Conditions {
		switch {
		case condition.Status != corev1.ConditionTrue:
		case condition.Type == batchv1.JobComplete || condition.Type == batchv1.JobSuccessCriteriaMet:
			return workloadFinding{}
		case condition.Type == batchv1.JobFailed || condition.Type == batchv1.JobFailureTarget:
			return workloadFinding{problem: strings.TrimSuffix(condition.Message+": "+podFailure, ": ")}
		}
	}
	switch {
	case ptr.Deref(job.Spec.Suspend, false):
		return workloadFinding{remark: "it is suspended"}
	case desiredPods(job) == 0:
		return workloadFinding{remark: "its parallelism is 0"}
	case podFailure != "" || job.Status.Failed > 0:
		return workloadFinding{problem: cmp.Or(podFailure, "a pod has failed and been deleted")}
	}
	return c.checkActiveJobPods(job, slices.DeleteFunc(slices.Clone(pods), hasEnded))
}

// checkActiveJobPods checks that an unfinished Job is making progress. pods are those that have not ended.
func (c *workloadChecker) checkActiveJobPods(job *batchv1.Job, pods []*corev1.Pod) workloadFinding {
	const unfinished = "it has not finished"
	if len(pods) == 0 {
		return workloadFinding{problem: creationError(job, c.pods[job.UID], c.warnings), remark: unfinished + ", and has no active pod"}
	}
	// Once a pod has started, the others may be waiting for its resources.
	hasStarted := job.Status.Succeeded > 0 || slices.ContainsFunc(pods, hasStartedContainer)
	for _, pod := range pods {
		isStuck := !hasStarted && (isUnschedulable(pod) || c.now.Sub(pod.CreationTimestamp.Time) > jobPodStartTimeout)
		if isStuck || podFailureReason(pod, c.warnings) != "" {
			return workloadFinding{problem: c.whyPodIsUnready(pod)}
		}
	}
	found := c.checkRestarts(pods)
	if found.remark == "" && pods[0].Status.Phase == corev1.PodPending {
		found.remark = podWaitReason(pods[0])
	}
	found.remark = strings.TrimSuffix(unfinished+"; "+found.remark, "; ")
	return found
}

// hasStartedContainer reports whether a pod is Running, or is Pending with an init container that runs or has succeeded.
func hasStartedContainer(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning ||
		slices.ContainsFunc(pod.Status.InitContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running != nil || c.Ready })
}

// checkDeletedJob checks a Job that has finished and been deleted because of its ttlSecondsAfterFinished.
func (c *workloadChecker) checkDeletedJob(job scenario.ObjectRef) workloadFinding {
	for _, event := range c.jobFailures() {
		if event.Object == "job/"+job.Namespace+"/"+job.Name {
			return workloadFinding{problem: event.Message}
		}
	}
	return workloadFinding{}
}

// checkCronJob checks the Jobs that a CronJob has started.
func (c *workloadChecker) checkCronJob(cronJob *batchv1.CronJob) workloadFinding {
	unfinishedJob := ""
	for _, job := range c.run.actualClusterState.Objects(api.Jobs) {
		if !metav1.IsControlledBy(job, cronJob) {
			continue
		}
		if cronJob.Status.LastSuccessfulTime != nil && c.now.Sub(job.GetCreationTimestamp().Time) < jobPodStartTimeout {
			continue // it may be waiting for quota or room, as the earlier Jobs did before they succeeded
		}
		switch found := c.checkJob(job.(*batchv1.Job)); {
		case found.problem != "":
			return workloadFinding{problem: "Job " + job.GetName() + ": " + found.problem}
		case found.remark != "" && unfinishedJob == "":
			unfinishedJob = "Job " + job.GetName() + ": " + found.remark
		}
	}
	// The name of a CronJob's Job ends in its scheduled time, in minutes or seconds since 1970.
	jobName := regexp.MustCompile("^job/" + regexp.QuoteMeta(cronJob.Namespace+"/"+cronJob.Name) + `-\d{8,}$`)
	for _, event := range c.jobFailures() { // a failed Job may have been deleted already
		if jobName.MatchString(event.Object) {
			return workloadFinding{problem: "Job " + path.Base(event.Object) + ": " + event.Message}
		}
	}
	// Count the run's own events, because the status of a CronJob from a dump describes the real cluster.
	counts := map[string]int{}
	for _, e := range c.jobEvents {
		if e.Object == api.TraceObjectName(cronJob) || e.Reason == "Completed" && jobName.MatchString(e.Object) {
			counts[e.Reason]++
		}
	}
	wasReplaced := cronJob.Spec.ConcurrencyPolicy == batchv1.ReplaceConcurrent && counts["SuccessfulCreate"] > 1 && counts["SuccessfulDelete"] > 0
	hasSucceeded := counts["Completed"]+counts["SawCompletedJob"] > 0
	switch {
	case wasReplaced && !hasSucceeded:
		return workloadFinding{problem: "each Job was replaced by the next one before it had succeeded"}
	case ptr.Deref(cronJob.Spec.Suspend, false):
		return workloadFinding{remark: "it is suspended"}
	case cronJob.Status.LastScheduleTime == nil:
		return workloadFinding{problem: creationError(cronJob, nil, c.warnings), remark: "not tested: it has started no Job yet"}
	case !hasSucceeded && unfinishedJob != "":
		return workloadFinding{remark: "no Job has succeeded yet; " + unfinishedJob}
	}
	return workloadFinding{}
}

// jobFailures returns the events that report failed Jobs. They outlive the Jobs.
func (c *workloadChecker) jobFailures() []sim.Event {
	reasons := []string{batchv1.JobReasonBackoffLimitExceeded, batchv1.JobReasonDeadlineExceeded, batchv1.JobReasonPodFailurePolicy,
		batchv1.JobReasonFailedIndexes, batchv1.JobReasonMaxFailedIndexesExceeded}
	return slices.DeleteFunc(slices.Clone(c.jobEvents), func(e sim.Event) bool { return !slices.Contains(reasons, e.Reason) })
}

// traceEventsOfJobs returns the events of the trace that are about a Job or a CronJob.
func (r *ScenarioRun) traceEventsOfJobs() []sim.Event {
	var events []sim.Event
	trace := r.Kernel.Trace()
	for id := sim.EventID(1); id <= sim.EventID(trace.Len()); id++ {
		if e := trace.Event(id); strings.HasPrefix(e.Object, "job/") || strings.HasPrefix(e.Object, "cronjob/") {
			events = append(events, e)
		}
	}
	return events
}
