package validation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of a Job's completion indexes and policies (pkg/apis/batch/validation, v1.36). Leaves out: the
// limits for more than 100000 completions and the limits on the number of rules.

// maxIndexedParallelism is the maximum parallelism of an indexed Job.
const maxIndexedParallelism = 100000

// validateIndexedJob validates the Job fields that depend on the Indexed completion mode.
func (f *validator) validateIndexedJob(s *batchv1.JobSpec, at *field.Path) {
	if s.MaxFailedIndexes != nil && s.BackoffLimitPerIndex == nil {
		f.addRequired(at.Child("backoffLimitPerIndex"), "when maxFailedIndexes is specified")
	}
	if s.CompletionMode == nil || *s.CompletionMode != batchv1.IndexedCompletion {
		const why = "requires indexed completion mode"
		if s.BackoffLimitPerIndex != nil {
			f.addInvalid(at.Child("backoffLimitPerIndex"), *s.BackoffLimitPerIndex, why)
		}
		if s.MaxFailedIndexes != nil {
			f.addInvalid(at.Child("maxFailedIndexes"), *s.MaxFailedIndexes, why)
		}
		if s.SuccessPolicy != nil {
			f.addInvalid(at.Child("successPolicy"), *s.SuccessPolicy, why)
		}
		return
	}
	if s.Parallelism != nil && *s.Parallelism > maxIndexedParallelism {
		f.addInvalid(at.Child("parallelism"), *s.Parallelism, fmt.Sprintf(
			"must be less than or equal to %d when completion mode is Indexed", maxIndexedParallelism))
	}
	if s.Completions == nil {
		f.addRequired(at.Child("completions"), "when completion mode is Indexed")
		return
	}
	if s.MaxFailedIndexes != nil && *s.MaxFailedIndexes > *s.Completions {
		f.addInvalid(at.Child("maxFailedIndexes"), *s.MaxFailedIndexes, "must be less than or equal to completions")
	}
	if s.SuccessPolicy != nil {
		f.validateSuccessPolicy(s.SuccessPolicy, int(*s.Completions), at.Child("successPolicy").Child("rules"))
	}
}

// validateIndexedJobName checks that the Job's name plus its highest index is a valid pod hostname.
func (f *validator) validateIndexedJobName(j *batchv1.Job) {
	mode, completions := j.Spec.CompletionMode, j.Spec.Completions
	if mode == nil || *mode != batchv1.IndexedCompletion || completions == nil || *completions <= 0 {
		return
	}
	host := fmt.Sprintf("%s-%d", j.Name, *completions-1)
	if len(utilvalidation.IsDNS1123Label(host)) > 0 {
		f.addInvalid(field.NewPath("metadata", "name"), j.Name, "will not able to create pod with invalid DNS label: "+host)
	}
}

func (f *validator) validateSuccessPolicy(policy *batchv1.SuccessPolicy, completions int, at *field.Path) {
	if len(policy.Rules) == 0 {
		f.addRequired(at, "at least one rules must be specified when the successPolicy is specified")
	}
	for i := range policy.Rules {
		rule, at := &policy.Rules[i], at.Index(i)
		total := completions
		if rule.SucceededCount == nil && rule.SucceededIndexes == nil {
			f.addRequired(at, "at least one of succeededCount or succeededIndexes must be specified")
		}
		if rule.SucceededIndexes != nil {
			var err error
			if total, err = CountCompletionIndexes(*rule.SucceededIndexes, completions); err != nil {
				f.addInvalid(at.Child("succeededIndexes"), *rule.SucceededIndexes, "error parsing succeededIndexes: "+err.Error())
			}
		}
		f.validateNonNegative32(at.Child("succeededCount"), rule.SucceededCount)
		if rule.SucceededCount != nil && int(*rule.SucceededCount) > total {
			of := "specified completions"
			if rule.SucceededIndexes != nil {
				of = "indexes in the specified succeededIndexes field"
			}
			f.addInvalid(at.Child("succeededCount"), *rule.SucceededCount,
				fmt.Sprintf("must be less than or equal to %d (the number of %s)", total, of))
		}
	}
}

// CountCompletionIndexes returns the number of indexes in a list such as "0,2-4". It returns an error unless the indexes are
// increasing and less than end.
func CountCompletionIndexes(text string, end int) (total int, err error) {
	if text == "" {
		return 0, nil
	}
	last := -1
	for part := range strings.SplitSeq(text, ",") {
		limits := strings.Split(part, "-")
		if len(limits) > 2 {
			return 0, fmt.Errorf("the fragment %q violates the requirement that an index interval can have at most two "+
				"parts separated by '-'", part)
		}
		first := last
		for i, limit := range limits {
			n, err := strconv.Atoi(limit)
			switch {
			case err != nil:
				return 0, fmt.Errorf("cannot convert string to integer for index: %q", limit)
			case n >= end:
				return 0, fmt.Errorf("too large index: %q", limit)
			case n <= last:
				return 0, fmt.Errorf("non-increasing order, previous: %d, current: %d", last, n)
			}
			last = n
			if i == 0 {
				first = n
			}
		}
		total += last - first + 1
	}
	return total, nil
}

func (f *validator) validatePodFailurePolicy(s *batchv1.JobSpec, at *field.Path) {
	if s.PodFailurePolicy == nil {
		return
	}
	actions := []batchv1.PodFailurePolicyAction{batchv1.PodFailurePolicyActionCount,
		batchv1.PodFailurePolicyActionFailIndex, batchv1.PodFailurePolicyActionFailJob,
		batchv1.PodFailurePolicyActionIgnore}
	for i := range s.PodFailurePolicy.Rules {
		rule, at := &s.PodFailurePolicy.Rules[i], at.Index(i)
		switch {
		case rule.Action == "":
			f.addRequired(at.Child("action"), fmt.Sprintf("valid values: %q", actions))
		case rule.Action == batchv1.PodFailurePolicyActionFailIndex && s.BackoffLimitPerIndex == nil:
			f.addInvalid(at.Child("action"), rule.Action, "requires the backoffLimitPerIndex to be set")
		default:
			validateOptionalEnum(f, at.Child("action"), &rule.Action, actions...)
		}
		if rule.OnExitCodes != nil {
			f.validateOnExitCodes(rule.OnExitCodes, &s.Template.Spec, at.Child("onExitCodes"))
		}
		for c := range rule.OnPodConditions {
			pattern, at := &rule.OnPodConditions[c], at.Child("onPodConditions").Index(c)
			f.validateQualifiedName(at.Child("type"), string(pattern.Type))
			validateOptionalEnum(f, at.Child("status"), &pattern.Status, corev1.ConditionFalse, corev1.ConditionTrue,
				corev1.ConditionUnknown)
		}
		switch byCode, byCondition := rule.OnExitCodes != nil, len(rule.OnPodConditions) > 0; {
		case byCode && byCondition:
			f.addInvalid(at, field.OmitValueType{}, "specifying both OnExitCodes and OnPodConditions is not supported")
		case !byCode && !byCondition:
			f.addInvalid(at, field.OmitValueType{}, "specifying one of OnExitCodes and OnPodConditions is required")
		}
	}
}

func (f *validator) validateOnExitCodes(codes *batchv1.PodFailurePolicyOnExitCodesRequirement, pod *corev1.PodSpec,
	at *field.Path) {
	operators := []batchv1.PodFailurePolicyOnExitCodesOperator{batchv1.PodFailurePolicyOnExitCodesOpIn,
		batchv1.PodFailurePolicyOnExitCodesOpNotIn}
	if codes.Operator == "" {
		f.addRequired(at.Child("operator"), fmt.Sprintf("valid values: %q", operators))
	} else {
		validateOptionalEnum(f, at.Child("operator"), &codes.Operator, operators...)
	}
	named := func(c corev1.Container) bool { return c.Name == *codes.ContainerName }
	if codes.ContainerName != nil && !slices.ContainsFunc(pod.Containers, named) &&
		!slices.ContainsFunc(pod.InitContainers, named) {
		f.addInvalid(at.Child("containerName"), *codes.ContainerName,
			"must be one of the container or initContainer names in the pod template")
	}
	values := at.Child("values")
	if len(codes.Values) == 0 {
		f.addInvalid(values, codes.Values, "at least one value is required")
	}
	for i, code := range codes.Values {
		if codes.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn && code == 0 {
			f.addInvalid(values.Index(i), code, "must not be 0 for the In operator")
		}
		if slices.Contains(codes.Values[:i], code) {
			f.add(field.Duplicate(values.Index(i), code))
		}
	}
	if !slices.IsSorted(codes.Values) {
		f.addInvalid(values, codes.Values, "must be ordered")
	}
}
