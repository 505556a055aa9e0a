package convert

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	kjson "sigs.k8s.io/json"
)

// Models the versions of a HorizontalPodAutoscaler (pkg/apis/autoscaling/v1/conversion.go, v1.36, and
// v2beta1/conversion.go, v1.24). Version v1 has fields only for CPU utilization. It keeps everything else in
// annotations, with metrics in their v2beta1 format.

const (
	hpaAnnotationPrefix = "autoscaling.alpha.kubernetes.io/"

	// A metric has a target and a current value. Older API versions use these words as field name prefixes.
	targetFieldPrefix, currentFieldPrefix = "target", "current"
)

// hpaBehavior is the JSON content of the behavior annotation. It mirrors upstream's internal type, which has no JSON tags.
type hpaBehavior struct{ ScaleUp, ScaleDown *scalingRules }

type scalingRules struct {
	StabilizationWindowSeconds *int32
	SelectPolicy               *string
	Policies                   []struct {
		Type                 string
		Value, PeriodSeconds int32
	}
	Tolerance *string
}

// metricValueField describes one value field of a metric: its name in older versions, its name in v2 and the matching target
// type.
type metricValueField struct{ legacyName, name, targetType string }

// metricValueFields returns the value fields of a metric source. The first field that is set determines the target type.
func metricValueFields(source, side string) []metricValueField {
	average := metricValueField{side + "AverageValue", "averageValue", "AverageValue"}
	whole := metricValueField{side + "Value", "value", "Value"}
	switch source {
	case "pods":
		return []metricValueField{average}
	case "object":
		average.legacyName = "averageValue"
		return []metricValueField{average, whole}
	case "external":
		return []metricValueField{whole, average}
	}
	return []metricValueField{{side + "AverageUtilization", "averageUtilization", "Utilization"}, average}
}

// forEachMetricSource calls do for the source of each metric in list, passing the legacy name of the source's selector field.
func forEachMetricSource(list any, do func(m map[string]any, source, selector string)) {
	forEachMap(list, func(metric map[string]any) {
		for _, source := range [...]string{"resource", "containerResource", "pods", "object", "external"} {
			if m, ok := metric[source].(map[string]any); ok {
				selector := "selector"
				if source == "external" {
					selector = "metricSelector"
				}
				do(m, source, selector)
			}
		}
	})
}

// metricsToV2 converts metrics from the v2beta1 format to v2.
func metricsToV2(list any, side string) {
	forEachMetricSource(list, func(m map[string]any, source, selector string) {
		if source == "object" {
			renameKey(m, "target", "describedObject")
		}
		if m["metricName"] != nil {
			moveMapEntry(m, "metricName", ensureMap(m, "metric"), "name")
			moveMapEntry(m, selector, ensureMap(m, "metric"), "selector")
		}
		for _, v := range metricValueFields(source, side) {
			if m[v.legacyName] == nil {
				continue
			}
			moveMapEntry(m, v.legacyName, ensureMap(m, side), v.name)
			if side == targetFieldPrefix {
				setDefault(ensureMap(m, side), "type", v.targetType)
			}
		}
	})
}

// metricsToV2beta1 converts metrics from the v2 format to v2beta1.
func metricsToV2beta1(list any, side string) {
	forEachMetricSource(list, func(m map[string]any, source, selector string) {
		values, metric := nestedMap(m, side), nestedMap(m, "metric")
		delete(m, side)
		delete(m, "metric")
		renameKey(m, "describedObject", "target")
		moveMapEntry(metric, "name", m, "metricName")
		moveMapEntry(metric, "selector", m, selector)
		for _, v := range metricValueFields(source, side) {
			moveMapEntry(values, v.name, m, v.legacyName)
		}
	})
}

// cpuUtilization returns the CPU utilization percentage of a v2beta1 metric, or nil for any other metric.
func cpuUtilization(metric any, side string) any {
	m, _ := metric.(map[string]any)
	if resource := nestedMap(m, "resource"); m["type"] == "Resource" && resource["name"] == "cpu" {
		return resource[side+"AverageUtilization"]
	}
	return nil
}

func hpaToStorage(apiVersion string, raw map[string]any) {
	spec, status := nestedMap(raw, "spec"), nestedMap(raw, "status")
	if rules, ok := takeAnnotation(raw, "behavior").(map[string]any); ok && spec != nil {
		spec["behavior"] = lowerCamelKeys(rules)
	}
	if apiVersion == "autoscaling/v1" {
		cpu := func(from map[string]any, side string) []any {
			percent := from[side+"CPUUtilizationPercentage"]
			delete(from, side+"CPUUtilizationPercentage")
			if percent == nil {
				return nil
			}
			return []any{map[string]any{"type": "Resource",
				"resource": map[string]any{"name": "cpu", side + "AverageUtilization": percent}}}
		}
		others, _ := takeAnnotation(raw, "metrics").([]any)
		setNestedList(raw, "spec", "metrics", append(others, cpu(spec, targetFieldPrefix)...))
		setNestedList(raw, "status", "currentMetrics", cpu(status, currentFieldPrefix))
		all, _ := takeAnnotation(raw, "current-metrics").([]any)
		setNestedList(raw, "status", "currentMetrics", all)
		conditions, _ := takeAnnotation(raw, "conditions").([]any)
		setNestedList(raw, "status", "conditions", conditions)
	}
	metricsToV2(nestedMap(raw, "spec")["metrics"], targetFieldPrefix)
	metricsToV2(nestedMap(raw, "status")["currentMetrics"], currentFieldPrefix)
}

func hpaFromStorage(apiVersion string, raw map[string]any) {
	spec, status := nestedMap(raw, "spec"), nestedMap(raw, "status")
	metricsToV2beta1(spec["metrics"], targetFieldPrefix)
	metricsToV2beta1(status["currentMetrics"], currentFieldPrefix)
	setJSONAnnotation(raw, "behavior", spec["behavior"], &hpaBehavior{})
	delete(spec, "behavior")
	if apiVersion != "autoscaling/v1" {
		return
	}
	wanted, _ := spec["metrics"].([]any)
	others := slices.DeleteFunc(wanted, func(metric any) bool {
		percent := cpuUtilization(metric, targetFieldPrefix)
		if percent != nil {
			setDefault(spec, "targetCPUUtilizationPercentage", percent)
		}
		return percent != nil
	})
	forEachMap(status["currentMetrics"], func(metric map[string]any) {
		if percent := cpuUtilization(metric, currentFieldPrefix); percent != nil {
			status["currentCPUUtilizationPercentage"] = percent
		}
	})
	setJSONAnnotation(raw, "metrics", others, &[]autoscalingv1.MetricSpec{})
	setJSONAnnotation(raw, "current-metrics", status["currentMetrics"], &[]autoscalingv1.MetricStatus{})
	setJSONAnnotation(raw, "conditions", status["conditions"], &[]autoscalingv1.HorizontalPodAutoscalerCondition{})
	delete(spec, "metrics")
	delete(status, "currentMetrics")
	delete(status, "conditions")
}

func setNestedList(raw map[string]any, part, key string, list []any) {
	if len(list) > 0 {
		ensureMap(raw, part)[key] = list
	}
}

// setJSONAnnotation stores value as JSON in an annotation. The argument "as" points to a Go value whose type determines the field order. An
// empty value removes the annotation.
func setJSONAnnotation(raw map[string]any, name string, value, as any) {
	takeAnnotation(raw, name)
	if list, isList := value.([]any); value == nil || isList && len(list) == 0 {
		return
	}
	text, _ := json.Marshal(value) // cannot fail: the value was parsed from JSON
	if json.Unmarshal(text, as) == nil {
		text, _ = json.Marshal(as)
	}
	ensureMap(ensureMap(raw, "metadata"), "annotations")[hpaAnnotationPrefix+name] = string(text)
}

// takeAnnotation removes an annotation and returns its parsed value. Like upstream, it ignores invalid JSON.
func takeAnnotation(raw map[string]any, name string) (value any) {
	annotations := nestedMap(nestedMap(raw, "metadata"), "annotations")
	text, has := annotations[hpaAnnotationPrefix+name].(string)
	delete(annotations, hpaAnnotationPrefix+name)
	if has && len(annotations) == 0 {
		delete(nestedMap(raw, "metadata"), "annotations")
	}
	if kjson.UnmarshalCaseSensitivePreserveInts([]byte(text), &value) != nil {
		return nil
	}
	return value
}

// lowerCamelKeys recursively lowercases the first letter of each map key and drops null entries.
func lowerCamelKeys(value any) any {
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = lowerCamelKeys(v[i])
		}
	case map[string]any:
		renamed := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if key != "" && v[key] != nil {
				renamed[strings.ToLower(key[:1])+key[1:]] = lowerCamelKeys(v[key])
			}
		}
		return renamed
	}
	return value
}
