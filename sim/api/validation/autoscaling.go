package validation

import (
	"fmt"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of HorizontalPodAutoscalers (pkg/apis/autoscaling/validation/validation.go, v1.36). Leaves out:
// the tolerance of a scaling rule, and a minReplicas of 0, which requires a feature gate.

// validateHPASpec follows validateHorizontalPodAutoscalerSpec in pkg/apis/autoscaling/validation.
func (f *validator) validateHPASpec(s *autoscalingv2.HorizontalPodAutoscalerSpec, at *field.Path) {
	if s.MinReplicas != nil && *s.MinReplicas < 1 {
		f.addInvalid(at.Child("minReplicas"), *s.MinReplicas, "must be greater than or equal to 1")
	}
	switch most := at.Child("maxReplicas"); {
	case s.MaxReplicas == 0:
		f.addRequired(most, "must be set and greater than 0")
	case s.MaxReplicas < 0:
		f.addInvalid(most, s.MaxReplicas, "must be greater than or equal to 1")
	}
	if s.MinReplicas != nil && s.MaxReplicas < *s.MinReplicas {
		f.addInvalid(at.Child("maxReplicas"), s.MaxReplicas, "must be greater than or equal to `minReplicas`")
	}
	f.validateScaleTarget(&s.ScaleTargetRef, at.Child("scaleTargetRef"))
	ref := s.ScaleTargetRef
	hasGroup := strings.Index(ref.APIVersion, "/") > 0
	if f.isAtLeastMinor(hpaTargetGroupMinor) && !hasGroup && ref.Kind != "ReplicationController" {
		f.addInvalid(at.Child("scaleTargetRef", "apiVersion"), ref.APIVersion, "apiVersion must specify API group")
	}
	worksWithoutPods := func(m autoscalingv2.MetricSpec) bool {
		return m.Type == autoscalingv2.ObjectMetricSourceType || m.Type == autoscalingv2.ExternalMetricSourceType
	}
	if s.MinReplicas != nil && *s.MinReplicas == 0 && !slices.ContainsFunc(s.Metrics, worksWithoutPods) {
		f.addForbidden(at.Child("metrics"), "must specify at least one Object or External metric to support scaling to zero replicas")
	}
	for i := range s.Metrics {
		f.validateMetric(&s.Metrics[i], at.Child("metrics").Index(i))
	}
	if b := s.Behavior; b != nil {
		f.validateScalingRules(b.ScaleUp, at.Child("behavior").Child("scaleUp"))
		f.validateScalingRules(b.ScaleDown, at.Child("behavior").Child("scaleDown"))
	}
}

func (f *validator) validateScaleTarget(ref *autoscalingv2.CrossVersionObjectReference, at *field.Path) {
	f.validatePathSegment(at.Child("kind"), ref.Kind)
	f.validatePathSegment(at.Child("name"), ref.Name)
	if _, err := schema.ParseGroupVersion(ref.APIVersion); err != nil {
		f.addInvalid(at.Child("apiVersion"), ref.APIVersion, err.Error())
	}
}

// validateMetric follows upstream's validateMetricSpec.
func (f *validator) validateMetric(m *autoscalingv2.MetricSpec, at *field.Path) {
	var present []string
	add := func(is bool, name string, check func(*field.Path)) {
		if !is {
			return
		}
		present = append(present, name)
		if len(present) == 1 {
			check(at.Child(name))
		}
	}
	add(m.Object != nil, "object", func(at *field.Path) {
		f.validateScaleTarget(&m.Object.DescribedObject, at.Child("describedObject"))
		f.validateNamedMetric(m.Object.Metric.Name, &m.Object.Target, at)
		if m.Object.Target.Value == nil && m.Object.Target.AverageValue == nil {
			f.addRequired(at.Child("target").Child("averageValue"), "must set either a target value or averageValue")
		}
	})
	add(m.External != nil, "external", func(at *field.Path) {
		f.validateNamedMetric(m.External.Metric.Name, &m.External.Target, at)
		f.validateExactlyOne(at.Child("target"), m.External.Target.Value != nil, m.External.Target.AverageValue != nil, externalMetricTargetFields())
	})
	add(m.Pods != nil, "pods", func(at *field.Path) {
		f.validateNamedMetric(m.Pods.Metric.Name, &m.Pods.Target, at)
		if m.Pods.Target.AverageValue == nil {
			f.addRequired(at.Child("target").Child("averageValue"), "must specify a positive target averageValue")
		}
	})
	add(m.Resource != nil, "resource", func(at *field.Path) { f.validateResourceMetric(m.Resource.Name, &m.Resource.Target, at) })
	add(m.ContainerResource != nil, "containerResource", func(at *field.Path) {
		if m.ContainerResource.Container == "" {
			f.addRequired(at.Child("container"), "must specify a container")
		} else {
			f.validateDNSLabel(at.Child("container"), m.ContainerResource.Container)
		}
		f.validateResourceMetric(m.ContainerResource.Name, &m.ContainerResource.Target, at)
	})
	f.validateMetricType(m.Type, present, at)
}

// validateMetricType checks that a metric has the source named by its type and no other.
func (f *validator) validateMetricType(kind autoscalingv2.MetricSourceType, present []string, at *field.Path) {
	types := []autoscalingv2.MetricSourceType{autoscalingv2.ContainerResourceMetricSourceType,
		autoscalingv2.ExternalMetricSourceType, autoscalingv2.ObjectMetricSourceType, autoscalingv2.PodsMetricSourceType,
		autoscalingv2.ResourceMetricSourceType}
	wanted := ""
	switch {
	case kind == "":
		f.addRequired(at.Child("type"), "must specify a metric source type")
		fallthrough
	case !slices.Contains(types, kind):
		f.add(field.NotSupported(at.Child("type"), kind, types))
	default:
		wanted = strings.ToLower(string(kind[:1])) + string(kind[1:])
		if !slices.Contains(present, wanted) {
			f.addRequired(at.Child(wanted), "must populate information for the given metric source")
		}
	}
	for _, name := range present {
		if name != wanted && len(present) > 1 {
			f.addForbidden(at.Child(name), "must populate the given metric source only")
		}
	}
}

// exclusiveFields holds the names and error messages for two fields of which exactly one must be set.
type exclusiveFields struct{ firstName, secondName, noneMessage, bothMessage string }

func externalMetricTargetFields() exclusiveFields {
	return exclusiveFields{"value", "averageValue", "must set either a target value for metric or a per-pod target",
		"may not set both a target value for metric and a per-pod target"}
}

// validateExactlyOne checks that exactly one of two fields is set. As upstream does, it reports the two errors at
// different field paths.
func (f *validator) validateExactlyOne(at *field.Path, first, second bool, fields exclusiveFields) {
	switch {
	case !first && !second:
		f.addRequired(at.Child(fields.secondName), fields.noneMessage)
	case first && second:
		f.addForbidden(at.Child(fields.firstName), fields.bothMessage)
	}
}

func (f *validator) validateResourceMetric(name corev1.ResourceName, t *autoscalingv2.MetricTarget, at *field.Path) {
	if name == "" {
		f.addRequired(at.Child("name"), "must specify a resource name")
	}
	f.validateMetricTarget(t, at.Child("target"))
	f.validateExactlyOne(at.Child("target"), t.AverageValue != nil, t.AverageUtilization != nil, exclusiveFields{"averageValue",
		"averageUtilization", "must set either a target raw value or a target utilization",
		"may not set both a target raw value and a target utilization"})
}

func (f *validator) validateNamedMetric(name string, t *autoscalingv2.MetricTarget, at *field.Path) {
	if name == "" {
		f.addRequired(at.Child("metric").Child("name"), "must specify a metric name")
	} else {
		f.validatePathSegment(at.Child("metric").Child("name"), name)
	}
	f.validateMetricTarget(t, at.Child("target"))
}

// validateMetricTarget follows the upstream function of the same name.
func (f *validator) validateMetricTarget(t *autoscalingv2.MetricTarget, at *field.Path) {
	if t.Type == "" {
		f.addRequired(at.Child("type"), "must specify a metric target type")
	}
	if t.Type != autoscalingv2.UtilizationMetricType && t.Type != autoscalingv2.ValueMetricType &&
		t.Type != autoscalingv2.AverageValueMetricType {
		f.addInvalid(at.Child("type"), t.Type, "must be either Utilization, Value, or AverageValue")
	}
	if t.Value != nil && t.Value.Sign() != 1 {
		f.addInvalid(at.Child("value"), t.Value, "must be positive")
	}
	if t.AverageValue != nil && t.AverageValue.Sign() != 1 {
		f.addInvalid(at.Child("averageValue"), t.AverageValue, "must be positive")
	}
	if t.AverageUtilization != nil && *t.AverageUtilization < 1 {
		f.addInvalid(at.Child("averageUtilization"), t.AverageUtilization, "must be greater than 0")
	}
}

// validateScalingRules follows the upstream function of the same name.
func (f *validator) validateScalingRules(r *autoscalingv2.HPAScalingRules, at *field.Path) {
	if r == nil {
		return
	}
	if w := r.StabilizationWindowSeconds; w != nil {
		f.validateRange(at.Child("stabilizationWindowSeconds"), *w, 0, 3600)
	}
	validateOptionalEnum(f, at.Child("selectPolicy"), r.SelectPolicy, autoscalingv2.DisabledPolicySelect,
		autoscalingv2.MaxChangePolicySelect, autoscalingv2.MinChangePolicySelect)
	if len(r.Policies) == 0 {
		f.addRequired(at.Child("policies"), "must specify at least one Policy")
	}
	for i, p := range r.Policies {
		fieldPath := at.Child("policies").Index(i)
		types := []autoscalingv2.HPAScalingPolicyType{autoscalingv2.PercentScalingPolicy, autoscalingv2.PodsScalingPolicy}
		if !slices.Contains(types, p.Type) {
			f.add(field.NotSupported(fieldPath.Child("type"), p.Type, types))
		}
		if p.Value <= 0 {
			f.addInvalid(fieldPath.Child("value"), p.Value, "must be greater than zero")
		}
		f.validateRange(fieldPath.Child("periodSeconds"), p.PeriodSeconds, 1, 1800)
	}
}

// validateRange checks that a number of seconds is between least and most, inclusive.
func (f *validator) validateRange(at *field.Path, value, least, most int32) {
	switch {
	case value < least && least == 0:
		f.addInvalid(at, value, "must be greater than or equal to zero")
	case value < least:
		f.addInvalid(at, value, "must be greater than zero")
	case value > most:
		f.addInvalid(at, value, fmt.Sprintf("must be less than or equal to %d", most))
	}
}
