package validation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// validateDeploymentSpec and the other apps validators in this file follow pkg/apis/apps/validation/validation.go,
// v1.36.
func (f *validator) validateDeploymentSpec(s *appsv1.DeploymentSpec) {
	at := specPath()
	f.validateReplicas(at.Child("replicas"), s.Replicas)
	f.validateWorkloadSelector(s.Selector, "deployment")
	f.validateWorkloadTemplate(&s.Template, s.Selector, "ReplicaSet")
	f.validateDeploymentStrategy(&s.Strategy, at.Child("strategy"))
	f.validateNonNegative(at.Child("minReadySeconds"), int64(s.MinReadySeconds))
	f.validateNonNegative32(at.Child("revisionHistoryLimit"), s.RevisionHistoryLimit)
	if d := s.ProgressDeadlineSeconds; d != nil {
		f.validateNonNegative32(at.Child("progressDeadlineSeconds"), d)
		if *d <= s.MinReadySeconds {
			f.addInvalid(at.Child("progressDeadlineSeconds"), d, "must be greater than minReadySeconds")
		}
	}
}

// validateWorkloadSelector checks that a workload's selector is present, valid and not empty.
func (f *validator) validateWorkloadSelector(s *metav1.LabelSelector, kind string) {
	at := specPath().Child("selector")
	if s == nil {
		f.addRequired(at, "")
		return
	}
	f.validateSelector(s, at)
	if len(s.MatchLabels)+len(s.MatchExpressions) == 0 {
		f.addInvalid(at, s, "empty selector is invalid for "+kind)
	}
}

// validateWorkloadTemplate validates a pod template that must match the selector, use restartPolicy Always and have no
// active deadline.
func (f *validator) validateWorkloadTemplate(t *corev1.PodTemplateSpec, s *metav1.LabelSelector, kind string) {
	at := specPath().Child("template")
	if f.validateSelectorMatch(t, s) {
		f.validatePodTemplate(t, at)
	}
	if t.Spec.RestartPolicy != corev1.RestartPolicyAlways {
		f.add(field.NotSupported(at.Child("spec").Child("restartPolicy"), t.Spec.RestartPolicy,
			[]corev1.RestartPolicy{corev1.RestartPolicyAlways}))
	}
	if t.Spec.ActiveDeadlineSeconds != nil {
		f.addForbidden(at.Child("spec").Child("activeDeadlineSeconds"), "activeDeadlineSeconds in "+kind+" is not Supported")
	}
}

// validateSelectorMatch checks that a selector matches the template's labels. It reports whether the selector could be
// parsed.
func (f *validator) validateSelectorMatch(t *corev1.PodTemplateSpec, s *metav1.LabelSelector) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		f.addInvalid(specPath().Child("selector"), s, "invalid label selector")
		return false
	}
	if !selector.Empty() && !selector.Matches(labels.Set(t.Labels)) {
		f.addInvalid(specPath().Child("template").Child("metadata").Child("labels"), t.Labels,
			"`selector` does not match template `labels`")
	}
	return true
}

func (f *validator) validateDeploymentStrategy(s *appsv1.DeploymentStrategy, at *field.Path) {
	rolling := at.Child("rollingUpdate")
	switch s.Type {
	case appsv1.RecreateDeploymentStrategyType:
		if s.RollingUpdate != nil {
			f.addForbidden(rolling, "may not be specified when strategy `type` is 'Recreate'")
		}
	case appsv1.RollingUpdateDeploymentStrategyType:
		if s.RollingUpdate == nil {
			f.addRequired(rolling, "this should be defaulted and never be nil")
			return
		}
		unavailable, surge := s.RollingUpdate.MaxUnavailable, s.RollingUpdate.MaxSurge
		f.validateIntOrPercent(unavailable, rolling.Child("maxUnavailable"))
		f.validateIntOrPercent(surge, rolling.Child("maxSurge"))
		if intOrPercentValue(unavailable) == 0 && intOrPercentValue(surge) == 0 {
			f.addInvalid(rolling.Child("maxUnavailable"), unavailable, "may not be 0 when `maxSurge` is 0")
		}
		f.validateAtMost100Percent(unavailable, rolling.Child("maxUnavailable"))
	default:
		f.add(field.NotSupported(at, s.Type,
			[]appsv1.DeploymentStrategyType{appsv1.RecreateDeploymentStrategyType, appsv1.RollingUpdateDeploymentStrategyType}))
	}
}

func (f *validator) validateIntOrPercent(v *intstr.IntOrString, at *field.Path) {
	switch {
	case v == nil:
	case v.Type == intstr.String:
		f.addInvalid(at, v, validation.IsValidPercent(v.StrVal)...)
	default:
		f.validateNonNegative(at, int64(v.IntVal))
	}
}

// percentOf returns the number in a percentage such as "25%". ok is false if v is not a valid percentage.
func percentOf(v *intstr.IntOrString) (percent int, ok bool) {
	if v == nil || v.Type != intstr.String || len(validation.IsValidPercent(v.StrVal)) > 0 {
		return 0, false
	}
	percent, _ = strconv.Atoi(v.StrVal[:len(v.StrVal)-1])
	return percent, true
}

func intOrPercentValue(v *intstr.IntOrString) int {
	if percent, ok := percentOf(v); ok {
		return percent
	}
	if v == nil {
		return 0
	}
	return v.IntValue()
}

func (f *validator) validateAtMost100Percent(v *intstr.IntOrString, at *field.Path) {
	if percent, ok := percentOf(v); ok && percent > 100 {
		f.addInvalid(at, v, "must not be greater than 100%")
	}
}

func (f *validator) validateReplicaSetSpec(s *appsv1.ReplicaSetSpec) {
	f.validateReplicas(specPath().Child("replicas"), s.Replicas)
	f.validateNonNegative(specPath().Child("minReadySeconds"), int64(s.MinReadySeconds))
	f.validateWorkloadSelector(s.Selector, "deployment") // upstream's message says "deployment" for ReplicaSets too
	f.validateWorkloadTemplate(&s.Template, s.Selector, "ReplicaSet")
}

func (f *validator) validateDaemonSetSpec(s *appsv1.DaemonSetSpec) {
	at := specPath()
	f.validateSelector(s.Selector, at.Child("selector"))
	if selector, err := metav1.LabelSelectorAsSelector(s.Selector); err == nil &&
		!selector.Matches(labels.Set(s.Template.Labels)) {
		f.addInvalid(at.Child("template").Child("metadata").Child("labels"), s.Template.Labels,
			"`selector` does not match template `labels`")
	}
	if s.Selector != nil && len(s.Selector.MatchLabels)+len(s.Selector.MatchExpressions) == 0 {
		f.addInvalid(at.Child("selector"), s.Selector, "empty selector is invalid for daemonset")
	}
	f.validatePodTemplate(&s.Template, at.Child("template"))
	if s.Template.Spec.RestartPolicy != corev1.RestartPolicyAlways {
		policy := at.Child("template").Child("spec").Child("restartPolicy")
		f.add(field.NotSupported(policy, s.Template.Spec.RestartPolicy,
			[]corev1.RestartPolicy{corev1.RestartPolicyAlways}))
	}
	if s.Template.Spec.ActiveDeadlineSeconds != nil {
		f.addForbidden(at.Child("template").Child("spec").Child("activeDeadlineSeconds"),
			"activeDeadlineSeconds in DaemonSet is not Supported")
	}
	f.validateNonNegative(at.Child("minReadySeconds"), int64(s.MinReadySeconds))
	f.validateDaemonSetStrategy(&s.UpdateStrategy, at.Child("updateStrategy"))
	f.validateNonNegative32(at.Child("revisionHistoryLimit"), s.RevisionHistoryLimit)
}

func (f *validator) validateDaemonSetStrategy(s *appsv1.DaemonSetUpdateStrategy, at *field.Path) {
	rolling := at.Child("rollingUpdate")
	switch s.Type {
	case appsv1.OnDeleteDaemonSetStrategyType:
	case appsv1.RollingUpdateDaemonSetStrategyType:
		if s.RollingUpdate == nil {
			f.addRequired(rolling, "")
			return
		}
		unavailable, surge := s.RollingUpdate.MaxUnavailable, s.RollingUpdate.MaxSurge
		f.validateIntOrPercent(unavailable, rolling.Child("maxUnavailable"))
		f.validateIntOrPercent(surge, rolling.Child("maxSurge"))
		f.validateAtMost100Percent(unavailable, rolling.Child("maxUnavailable"))
		f.validateAtMost100Percent(surge, rolling.Child("maxSurge"))
		switch {
		case intOrPercentValue(unavailable) != 0 && intOrPercentValue(surge) != 0:
			f.addInvalid(rolling.Child("maxSurge"), surge, "may not be set when maxUnavailable is non-zero")
		case intOrPercentValue(unavailable) == 0 && intOrPercentValue(surge) == 0:
			f.addRequired(rolling.Child("maxUnavailable"), "cannot be 0 when maxSurge is 0")
		}
	default:
		f.add(field.NotSupported(at, s.Type, []appsv1.DaemonSetUpdateStrategyType{
			appsv1.RollingUpdateDaemonSetStrategyType, appsv1.OnDeleteDaemonSetStrategyType}))
	}
}

func (f *validator) validateStatefulSetSpec(s *appsv1.StatefulSetSpec) {
	at := specPath()
	switch s.PodManagementPolicy {
	case "":
		f.addRequired(at.Child("podManagementPolicy"), "")
	case appsv1.OrderedReadyPodManagement, appsv1.ParallelPodManagement:
	default:
		f.addInvalid(at.Child("podManagementPolicy"), s.PodManagementPolicy, "must be 'OrderedReady' or 'Parallel'")
	}
	f.validateStatefulSetStrategy(&s.UpdateStrategy, at.Child("updateStrategy"))
	if r := s.PersistentVolumeClaimRetentionPolicy; r != nil {
		retain, del := appsv1.RetainPersistentVolumeClaimRetentionPolicyType,
			appsv1.DeletePersistentVolumeClaimRetentionPolicyType
		validateOptionalEnum(f, at.Child("persistentVolumeClaimRetentionPolicy").Child("whenDeleted"), &r.WhenDeleted, retain, del)
		validateOptionalEnum(f, at.Child("persistentVolumeClaimRetentionPolicy").Child("whenScaled"), &r.WhenScaled, retain, del)
	}
	f.validateReplicas(at.Child("replicas"), s.Replicas)
	f.validateNonNegative(at.Child("minReadySeconds"), int64(s.MinReadySeconds))
	if s.Ordinals != nil {
		f.validateNonNegative(at.Child("ordinals.start"), int64(s.Ordinals.Start))
	}
	f.validateWorkloadSelector(s.Selector, "statefulset")
	template := &s.Template
	if len(s.VolumeClaimTemplates) > 0 || template.Spec.Hostname != "" || template.Spec.Subdomain != "" {
		template = template.DeepCopy() // the StatefulSet controller sets hostname, subdomain and claim volumes itself
		template.Spec.Hostname, template.Spec.Subdomain = "", ""
		for _, claim := range s.VolumeClaimTemplates { // claim templates replace volumes of the same name
			template.Spec.Volumes = slices.DeleteFunc(template.Spec.Volumes, func(v corev1.Volume) bool {
				return v.Name == claim.Name
			})
			template.Spec.Volumes = append(template.Spec.Volumes, corev1.Volume{Name: claim.Name,
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{
					ClaimName: claim.Name}})
		}
	}
	f.validateWorkloadTemplate(template, s.Selector, "StatefulSet")
}

// validateStatefulSetIdentity validates the immutable fields from which the pods get their DNS names and claims. Before v1.34, a mistake
// in them showed only when the controller failed to create a pod or a claim.
func (f *validator) validateStatefulSetIdentity(s *appsv1.StatefulSetSpec) {
	if !f.isAtLeastMinor(statefulSetIdentityMinor) {
		return
	}
	if s.ServiceName != "" {
		f.validateDNSLabel(specPath().Child("serviceName"), s.ServiceName)
	}
	for i := range s.VolumeClaimTemplates {
		f.validatePVCSpec(&s.VolumeClaimTemplates[i].Spec, specPath().Child("volumeClaimTemplates").Index(i).Child("spec"))
	}
}

func (f *validator) validateStatefulSetStrategy(s *appsv1.StatefulSetUpdateStrategy, at *field.Path) {
	rolling := at.Child("rollingUpdate")
	switch s.Type {
	case "":
		f.addRequired(at, "")
	case appsv1.OnDeleteStatefulSetStrategyType:
		if s.RollingUpdate != nil {
			f.addInvalid(rolling, s.RollingUpdate, "only allowed for updateStrategy 'RollingUpdate'")
		}
	case appsv1.RollingUpdateStatefulSetStrategyType:
		if s.RollingUpdate == nil {
			return
		}
		f.validateNonNegative32(rolling.Child("partition"), s.RollingUpdate.Partition)
		if m := s.RollingUpdate.MaxUnavailable; m != nil {
			f.validateIntOrPercent(m, rolling.Child("maxUnavailable"))
			if intOrPercentValue(m) == 0 {
				f.addInvalid(rolling.Child("maxUnavailable"), m, "cannot be 0")
			}
			f.validateAtMost100Percent(m, rolling.Child("maxUnavailable"))
		}
	default:
		f.addInvalid(at, s, "must be 'RollingUpdate' or 'OnDelete'")
	}
}

func (f *validator) validateStatefulSetUpdate(s, old *appsv1.StatefulSet) {
	f.validateStatefulSetSpec(&s.Spec)
	fixed := s.Spec
	fixed.Replicas = old.Spec.Replicas
	fixed.Template = old.Spec.Template
	fixed.UpdateStrategy = old.Spec.UpdateStrategy
	fixed.MinReadySeconds, fixed.Ordinals = old.Spec.MinReadySeconds, old.Spec.Ordinals
	fixed.RevisionHistoryLimit = old.Spec.RevisionHistoryLimit
	fixed.PersistentVolumeClaimRetentionPolicy = old.Spec.PersistentVolumeClaimRetentionPolicy
	if !equality.Semantic.DeepEqual(fixed, old.Spec) {
		f.addForbidden(specPath(), "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', "+
			"'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' "+
			"are forbidden")
	}
}

// validateJob validates a Job as pkg/apis/batch/validation/validation.go does in v1.36.
func (f *validator) validateJob(j *batchv1.Job) {
	f.validateMeta(j, validateSubdomainName)
	f.validateGeneratedSelector(j)
	f.validateIndexedJobName(j)
	f.validateJobSpec(&j.Spec, specPath())
	if j.Spec.Selector == nil {
		f.addRequired(specPath().Child("selector"), "")
	} else {
		f.validateSelector(j.Spec.Selector, specPath().Child("selector"))
	}
	if s, err := metav1.LabelSelectorAsSelector(j.Spec.Selector); err == nil &&
		!s.Matches(labels.Set(j.Spec.Template.Labels)) {
		f.addInvalid(specPath().Child("template").Child("metadata").Child("labels"), j.Spec.Template.Labels,
			"`selector` does not match template `labels`")
	}
}

// validateGeneratedSelector checks that a Job without manualSelector has the generated labels and selector.
func (f *validator) validateGeneratedSelector(j *batchv1.Job) {
	if j.Spec.ManualSelector != nil && *j.Spec.ManualSelector || j.Spec.Selector == nil {
		return
	}
	at := specPath().Child("template").Child("metadata")
	for _, l := range [...][2]string{{"controller-uid", string(j.UID)}, {"job-name", j.Name},
		{batchv1.ControllerUidLabel, string(j.UID)}, {batchv1.JobNameLabel, j.Name}} {
		value, has := j.Spec.Template.Labels[l[0]]
		if prefixed := strings.Contains(l[0], "/"); !has && (!prefixed || f.isAtLeastMinor(prefixedJobLabelsMinor)) {
			f.addRequired(at.Child("labels").Key(l[0]), fmt.Sprintf("must be '%s'", l[1]))
		} else if has && value != l[1] {
			f.addInvalid(at.Child("labels").Key(l[0]), j.Spec.Template.Labels, fmt.Sprintf("must be '%s'", l[1]))
		}
	}
	expected := labels.Set{batchv1.ControllerUidLabel: string(j.UID), batchv1.JobNameLabel: j.Name,
		"controller-uid": string(j.UID), "job-name": j.Name}
	if s, err := metav1.LabelSelectorAsSelector(j.Spec.Selector); err == nil && !s.Matches(expected) {
		f.addInvalid(specPath().Child("selector"), j.Spec.Selector, "`selector` not auto-generated")
	}
}

func (f *validator) validateJobSpec(s *batchv1.JobSpec, at *field.Path) {
	f.validateNonNegative32(at.Child("parallelism"), s.Parallelism)
	if s.Completions == nil || *s.Completions > MaxPodsPerWorkload { // the number of completions also caps how many pods a Job runs
		f.validateMaxPodCount(at.Child("parallelism"), s.Parallelism)
	}
	f.validateNonNegative32(at.Child("completions"), s.Completions)
	if s.ActiveDeadlineSeconds != nil {
		f.validateNonNegative(at.Child("activeDeadlineSeconds"), *s.ActiveDeadlineSeconds)
	}
	f.validateNonNegative32(at.Child("backoffLimit"), s.BackoffLimit)
	f.validateNonNegative32(at.Child("ttlSecondsAfterFinished"), s.TTLSecondsAfterFinished)
	f.validateNonNegative32(at.Child("backoffLimitPerIndex"), s.BackoffLimitPerIndex)
	f.validateNonNegative32(at.Child("maxFailedIndexes"), s.MaxFailedIndexes)
	validateOptionalEnum(f, at.Child("completionMode"), s.CompletionMode, batchv1.NonIndexedCompletion, batchv1.IndexedCompletion)
	if s.ManagedBy != nil {
		f.add(validation.IsDomainPrefixedPath(at.Child("managedBy"), *s.ManagedBy)...)
	}
	f.validateIndexedJob(s, at)
	f.validatePodFailurePolicy(s, at.Child("podFailurePolicy").Child("rules"))
	validateOptionalEnum(f, at.Child("podReplacementPolicy"), s.PodReplacementPolicy, batchv1.Failed, batchv1.TerminatingOrFailed)
	if s.PodFailurePolicy != nil && s.PodReplacementPolicy != nil && *s.PodReplacementPolicy != batchv1.Failed {
		f.add(field.NotSupported(at.Child("podReplacementPolicy"), *s.PodReplacementPolicy,
			[]batchv1.PodReplacementPolicy{batchv1.Failed}))
	}
	f.validatePodTemplate(&s.Template, at.Child("template"))
	policy := at.Child("template").Child("spec").Child("restartPolicy")
	switch s.Template.Spec.RestartPolicy {
	case corev1.RestartPolicyAlways, "":
		f.addRequired(policy, `valid values: "OnFailure", "Never"`)
	case corev1.RestartPolicyNever:
	case corev1.RestartPolicyOnFailure:
		if s.PodFailurePolicy != nil {
			f.addInvalid(policy, s.Template.Spec.RestartPolicy, `only "Never" is supported when podFailurePolicy is specified`)
		}
	default:
		f.add(field.NotSupported(policy, s.Template.Spec.RestartPolicy,
			[]corev1.RestartPolicy{corev1.RestartPolicyOnFailure, corev1.RestartPolicyNever}))
	}
}

func (f *validator) validateJobUpdate(j, old *batchv1.Job) {
	at := specPath()
	f.validateJob(j)
	indexed := j.Spec.CompletionMode != nil && *j.Spec.CompletionMode == batchv1.IndexedCompletion
	if !indexed {
		f.validateImmutable(at.Child("completions"), j.Spec.Completions, old.Spec.Completions)
	} else if !equality.Semantic.DeepEqual(j.Spec.Completions, old.Spec.Completions) && j.Spec.Completions != nil &&
		(j.Spec.Parallelism == nil || *j.Spec.Completions != *j.Spec.Parallelism) {
		f.addInvalid(at.Child("completions"), j.Spec.Completions, "can only be modified in tandem with spec.parallelism")
	}
	f.validateImmutable(at.Child("selector"), j.Spec.Selector, old.Spec.Selector)
	template := &old.Spec.Template
	if old.Spec.Suspend != nil && *old.Spec.Suspend && old.Status.StartTime == nil {
		template = template.DeepCopy() // scheduling constraints are mutable while a suspended Job has never started
		template.Spec.NodeSelector = j.Spec.Template.Spec.NodeSelector
		template.Spec.Tolerations = j.Spec.Template.Spec.Tolerations
		template.Spec.SchedulingGates = j.Spec.Template.Spec.SchedulingGates
		template.Spec.Affinity = j.Spec.Template.Spec.Affinity
		template.Annotations, template.Labels = j.Spec.Template.Annotations, j.Spec.Template.Labels
	}
	f.validateImmutable(at.Child("template"), &j.Spec.Template, template)
	f.validateImmutable(at.Child("completionMode"), j.Spec.CompletionMode, old.Spec.CompletionMode)
	f.validateImmutable(at.Child("podFailurePolicy"), j.Spec.PodFailurePolicy, old.Spec.PodFailurePolicy)
	f.validateImmutable(at.Child("backoffLimitPerIndex"), j.Spec.BackoffLimitPerIndex, old.Spec.BackoffLimitPerIndex)
	f.validateImmutable(at.Child("managedBy"), j.Spec.ManagedBy, old.Spec.ManagedBy)
	f.validateImmutable(at.Child("successPolicy"), j.Spec.SuccessPolicy, old.Spec.SuccessPolicy)
}

// validateCronJob validates a CronJob as pkg/apis/batch/validation/validation.go does in v1.36. The name must leave
// room for the suffix of its Jobs' names.
func (f *validator) validateCronJob(c *batchv1.CronJob) {
	f.validateMeta(c, validateSubdomainName)
	if len(c.Name) > 52 { // the 63-character limit minus an 11-character Job name suffix
		f.addInvalid(field.NewPath("metadata").Child("name"), c.Name, "must be no more than 52 characters")
	}
	if c.Spec.Schedule == "" {
		f.addRequired(specPath().Child("schedule"), "")
	} else if wrong := cronScheduleError(c.Spec.Schedule); wrong != "" {
		f.addInvalid(specPath().Child("schedule"), c.Spec.Schedule, wrong)
	}
	validateOptionalEnum(f, specPath().Child("concurrencyPolicy"), &c.Spec.ConcurrencyPolicy, batchv1.AllowConcurrent,
		batchv1.ForbidConcurrent, batchv1.ReplaceConcurrent)
	if c.Spec.StartingDeadlineSeconds != nil {
		f.validateNonNegative(specPath().Child("startingDeadlineSeconds"), *c.Spec.StartingDeadlineSeconds)
	}
	if zone := c.Spec.TimeZone; zone != nil {
		f.addInvalid(specPath().Child("timeZone"), *zone, timeZoneErrors(*zone)...)
	}
	job := &c.Spec.JobTemplate.Spec
	jobAt := specPath().Child("jobTemplate", "spec")
	f.validateJobSpec(job, jobAt)
	if job.Selector != nil {
		f.addInvalid(jobAt.Child("selector"), job.Selector, "`selector` will be auto-generated")
	}
	if job.ManualSelector != nil && *job.ManualSelector {
		f.add(field.NotSupported(jobAt.Child("manualSelector"), true, []string{"nil", "false"}))
	}
	f.validateNonNegative32(specPath().Child("successfulJobsHistoryLimit"), c.Spec.SuccessfulJobsHistoryLimit)
	f.validateNonNegative32(specPath().Child("failedJobsHistoryLimit"), c.Spec.FailedJobsHistoryLimit)
}

// MaxPodsPerWorkload is the maximum number of pods that one workload may request at a time. It equals the maximum that Kubernetes
// supports in a whole cluster (kubernetes.io/docs/setup/best-practices/cluster-large). A real API server has no such
// limit.
const MaxPodsPerWorkload = 150_000

// TooManyPodsMessage is the error detail for a workload that requests more than MaxPodsPerWorkload.
const TooManyPodsMessage = "ksim simulates at most 150000 pods, the most that Kubernetes supports (a real API server " +
	"would accept this value)"

// validateReplicas validates a workload's optional replica count.
func (f *validator) validateReplicas(at *field.Path, count *int32) {
	f.validateNonNegative32(at, count)
	f.validateMaxPodCount(at, count)
}

func (f *validator) validateMaxPodCount(at *field.Path, count *int32) {
	if count != nil && *count > MaxPodsPerWorkload {
		f.addInvalid(at, *count, TooManyPodsMessage)
	}
}
