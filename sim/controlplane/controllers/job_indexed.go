package controllers

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// Models Indexed Jobs (pkg/controller/job/indexed_job_utils.go and success_policy.go, v1.36): one successful pod per
// index, backoffLimitPerIndex and success policies.

const (
	// completionIndexEnv is the environment variable that holds a pod's completion index
	// (pkg/controller/job/indexed_job_utils.go completionIndexEnvName).
	completionIndexEnv     = "JOB_COMPLETION_INDEX"
	unknownCompletionIndex = -1
	// maxGeneratedNameLength is the maximum length of a generated name without its random suffix (apiserver pkg/storage/names).
	maxGeneratedNameLength = 58
)

// indexedJobSync holds the sync state specific to an Indexed Job. It is the zero value for other Jobs.
type indexedJobSync struct {
	prevSucceededIndexes completionIndexSet // indexes that the Job's status already lists as completed
	succeededIndexes     completionIndexSet
	failedIndexes        completionIndexSet // failed indexes; used only with backoffLimitPerIndex
	// last failed pod of each index that awaits a replacement; used only with backoffLimitPerIndex
	awaitingReplacement map[int]*corev1.Pod
}

func isIndexedJob(job *batchv1.Job) bool {
	return job.Spec.CompletionMode != nil && *job.Spec.CompletionMode == batchv1.IndexedCompletion &&
		job.Spec.Completions != nil
}

func (s *jobSync) hasBackoffLimitPerIndex() bool {
	return isIndexedJob(s.job) && s.job.Spec.BackoffLimitPerIndex != nil && s.release.JobBackoffLimitPerIndex
}

// completionIndex returns the completion index of a Job's pod, or unknownCompletionIndex if it is missing or out of range.
func completionIndex(job *batchv1.Job, pod *corev1.Pod) int {
	i, err := strconv.Atoi(pod.Annotations[batchv1.JobCompletionIndexAnnotation])
	if err != nil || i < 0 || i >= int(*job.Spec.Completions) {
		return unknownCompletionIndex
	}
	return i
}

// countsTowardJobStatus reports whether pod can count toward the Job's status. A pod of an Indexed Job needs a valid index.
func countsTowardJobStatus(job *batchv1.Job, pod *corev1.Pod) bool {
	return !isIndexedJob(job) || completionIndex(job, pod) != unknownCompletionIndex
}

func (s *jobSync) completionIndexesOf(pods []*corev1.Pod, match func(*corev1.Pod) bool) []int {
	var indexes []int
	for _, pod := range pods {
		if i := completionIndex(s.job, pod); i != unknownCompletionIndex && match(pod) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// evaluateCompletionIndexes determines which indexes have succeeded or failed, and whether that finishes the Job.
func (s *jobSync) evaluateCompletionIndexes() {
	completions := int(*s.job.Spec.Completions)
	s.prevSucceededIndexes = parseIndexes(s.job.Status.CompletedIndexes, completions)
	s.succeededIndexes = s.prevSucceededIndexes.withIndexes(s.completionIndexesOf(s.pods, func(pod *corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodSucceeded && (hasJobFinalizer(pod) || !s.release.JobFinalizers)
	})...)
	s.succeeded = int32(s.succeededIndexes.size())
	if s.hasBackoffLimitPerIndex() {
		s.evaluateFailedIndexes(completions)
	}
	if message := s.matchSuccessPolicy(completions); s.finishedCondition == nil && message != "" {
		s.finishedCondition = s.newCondition(batchv1.JobSuccessCriteriaMet, batchv1.JobReasonSuccessPolicy, message)
	}
}

// evaluateFailedIndexes determines the failed indexes of a Job with backoffLimitPerIndex, and whether they fail the
// Job.
func (s *jobSync) evaluateFailedIndexes(completions int) {
	if s.job.Status.FailedIndexes != nil {
		s.failedIndexes = parseIndexes(*s.job.Status.FailedIndexes, completions)
	}
	s.failedIndexes = s.failedIndexes.withIndexes(s.completionIndexesOf(s.pods, func(pod *corev1.Pod) bool {
		if !hasJobFinalizer(pod) || !s.isFailed(pod) {
			return false
		}
		failure := s.matchFailurePolicy(pod)
		return failure.failsIndex || failure.countsAsFailure && indexFailuresFromAnnotation(pod, batchv1.JobIndexFailureCountAnnotation) >=
			int(*s.job.Spec.BackoffLimitPerIndex)
	})...)
	failed := s.failedIndexes.size()
	limit := s.job.Spec.MaxFailedIndexes
	switch {
	case s.finishedCondition != nil:
	case limit != nil && failed > int(*limit):
		s.finishedCondition = s.failureCondition(batchv1.JobReasonMaxFailedIndexesExceeded,
			"Job has exceeded the specified maximal number of failed indexes")
	case failed > 0 && failed+int(s.succeeded) >= completions:
		s.finishedCondition = s.failureCondition(batchv1.JobReasonFailedIndexes, "Job has failed indexes")
	}
	s.findAwaitingReplacement()
}

// indexFailuresFromAnnotation returns the number of earlier failures of the pod's index, as recorded in the given annotation.
func indexFailuresFromAnnotation(pod *corev1.Pod, annotation string) int {
	n, err := strconv.Atoi(pod.Annotations[annotation])
	if err != nil {
		return 0
	}
	return max(n, 0)
}

func totalIndexFailures(pod *corev1.Pod) int {
	return indexFailuresFromAnnotation(pod, batchv1.JobIndexFailureCountAnnotation) +
		indexFailuresFromAnnotation(pod, batchv1.JobIndexIgnoredFailureCountAnnotation)
}

// findAwaitingReplacement finds the last failed pod of each index that has no active pod. That pod keeps its finalizer
// until a replacement has inherited its failure count.
func (s *jobSync) findAwaitingReplacement() {
	s.awaitingReplacement = map[int]*corev1.Pod{}
	taken := s.succeededIndexes.withIndexes(s.completionIndexesOf(s.activePods, func(*corev1.Pod) bool { return true })...)
	for _, pod := range s.pods {
		i := completionIndex(s.job, pod)
		if i == unknownCompletionIndex || !s.hasTrackingFinalizer(pod) || !s.isFailed(pod) || taken.has(i) || s.failedIndexes.has(i) {
			continue
		}
		if last := s.awaitingReplacement[i]; last == nil || totalIndexFailures(last) <= totalIndexFailures(pod) &&
			!podFinishTime(pod).Before(podFinishTime(last)) {
			s.awaitingReplacement[i] = pod
		}
	}
}

// matchSuccessPolicy returns the condition message if the Job meets its success policy, or "" if it does not.
func (s *jobSync) matchSuccessPolicy(completions int) string {
	// JobAwaitsPodTermination doubles as the check for success policy support, because both were enabled in v1.31.
	if s.job.Spec.SuccessPolicy == nil || !s.release.JobAwaitsPodTermination {
		return ""
	}
	for i, rule := range s.job.Spec.SuccessPolicy.Rules {
		have, want := s.succeededIndexes.size(), completions
		if rule.SucceededIndexes != nil {
			indexes := parseIndexes(*rule.SucceededIndexes, completions)
			have, want = indexes.intersectionSize(s.succeededIndexes), indexes.size()
		}
		if rule.SucceededCount != nil {
			want = min(want, int(*rule.SucceededCount))
		}
		if want > 0 && have >= want {
			return fmt.Sprintf("Matched rules at index %d", i)
		}
	}
	return ""
}

// nextIndexes returns up to n indexes for which to create pods now. If all of them are in backoff, it returns the
// shortest remaining wait instead.
func (s *jobSync) nextIndexes(n int) (indexes []int, wait time.Duration) {
	taken := s.succeededIndexes.withIndexes(s.completionIndexesOf(s.activePods, func(*corev1.Pod) bool { return true })...)
	if s.onlyReplacesFailedPods() {
		taken = taken.withIndexes(s.completionIndexesOf(s.pods, func(pod *corev1.Pod) bool {
			return pod.DeletionTimestamp != nil && !isPodTerminal(pod)
		})...)
	}
	indexes = append(taken, s.failedIndexes...).withIndexes().firstMissingIndexes(n, int(*s.job.Spec.Completions))
	if !s.hasBackoffLimitPerIndex() {
		return indexes, 0
	}
	indexes = slices.DeleteFunc(indexes, func(i int) bool {
		last := s.awaitingReplacement[i]
		if last == nil {
			return false
		}
		failures := jobFailures{count: totalIndexFailures(last) + 1, lastFailureAt: podFinishTime(last)}
		left := failures.remainingBackoff(s.release, s.wallClockNow())
		if left > 0 && (wait == 0 || left < wait) {
			wait = left
		}
		return left > 0
	})
	if len(indexes) > 0 {
		return indexes, 0
	}
	return nil, wait
}

// assignIndex sets the annotations, labels, host name and environment of pod for completion index i.
func (s *jobSync) assignIndex(pod *corev1.Pod, i int) {
	index := strconv.Itoa(i)
	pod.Annotations = cloneStringMap(pod.Annotations)
	pod.Annotations[batchv1.JobCompletionIndexAnnotation] = index
	place := "annotations"
	if s.release.StatefulSetPodIndexLabel { // the same feature gate controls the index label of Job pods
		place, pod.Labels = "labels", cloneStringMap(pod.Labels)
		pod.Labels[batchv1.JobCompletionIndexAnnotation] = index
	}
	pod.Spec.Hostname = s.job.Name + "-" + index
	pod.GenerateName = s.job.Name[:min(len(s.job.Name), maxGeneratedNameLength-len(index)-2)] + "-" + index + "-"
	for _, list := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for c := range list {
			if !slices.ContainsFunc(list[c].Env, func(e corev1.EnvVar) bool { return e.Name == completionIndexEnv }) {
				list[c].Env = append(list[c].Env, corev1.EnvVar{Name: completionIndexEnv, ValueFrom: &corev1.EnvVarSource{
					FieldRef: &corev1.ObjectFieldSelector{FieldPath: fmt.Sprintf("metadata.%s['%s']", place,
						batchv1.JobCompletionIndexAnnotation)}}})
			}
		}
	}
	if !s.hasBackoffLimitPerIndex() {
		return
	}
	failures, ignored := 0, 0
	if last := s.awaitingReplacement[i]; last != nil {
		failures = indexFailuresFromAnnotation(last, batchv1.JobIndexFailureCountAnnotation)
		ignored = indexFailuresFromAnnotation(last, batchv1.JobIndexIgnoredFailureCountAnnotation)
		if s.matchFailurePolicy(last).countsAsFailure {
			failures++
		} else {
			ignored++
		}
	}
	pod.Annotations[batchv1.JobIndexFailureCountAnnotation] = strconv.Itoa(failures)
	if ignored > 0 {
		pod.Annotations[batchv1.JobIndexIgnoredFailureCountAnnotation] = strconv.Itoa(ignored)
	}
}

// splitDuplicateIndexPods splits the active pods into those with an invalid or duplicate index, and the rest.
func (s *jobSync) splitDuplicateIndexPods(order *podDeletionOrder) (surplus, left []*corev1.Pod) {
	byIndex := map[int][]*corev1.Pod{}
	for _, pod := range s.activePods {
		i := completionIndex(s.job, pod)
		byIndex[i] = append(byIndex[i], pod)
	}
	for _, pod := range s.activePods {
		i := completionIndex(s.job, pod)
		if same := byIndex[i]; i != unknownCompletionIndex && pod == slices.MaxFunc(same, order.compare) {
			left = append(left, pod)
		} else {
			surplus = append(surplus, pod)
		}
	}
	return surplus, left
}

// updateStatusIndexes sets the completed and failed indexes in the Job's status and reports whether they changed.
func (s *jobSync) updateStatusIndexes() bool {
	status := &s.job.Status
	completed := s.succeededIndexes.String()
	changed := status.CompletedIndexes != completed
	status.CompletedIndexes, status.Succeeded = completed, int32(s.succeededIndexes.size())
	if s.hasBackoffLimitPerIndex() {
		failed := s.failedIndexes.String()
		changed = changed || status.FailedIndexes == nil || *status.FailedIndexes != failed
		status.FailedIndexes = &failed
	}
	return changed
}
