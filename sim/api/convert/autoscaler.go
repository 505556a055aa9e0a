package convert

import (
	"cmp"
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
	annotationPrefix = "autoscaling.alpha.kubernetes.io/"

	// A metric has a target and a current value. Older API versions use these words as field name prefixes.
	target, current = "target", "current"
)

// behavior is the JSON content of the behavior annotation. It mirrors upstream's internal type, which has no JSON tags.
type behavior struct{ ScaleUp, ScaleDown *rules }

type rules struct {
	StabilizationWindowSeconds *int32
	SelectPolicy               *string
	Policies                   []struct {
		Type                 string
		Value, PeriodSeconds int32
	}
	Tolerance *string
}

// metricValue describes one value field of a metric: its name in older versions, its name in v2 and the matching target
// type.
type metricValue struct{ old, name, kind string }

// valuesOf returns the value fields of a metric source. The first field that is set determines the target type.
func valuesOf(source, side string) []metricValue {
	average := metricValue{side + "AverageValue", "averageValue", "AverageValue"}
	whole := metricValue{side + "Value", "value", "Value"}
	switch source {
	case "pods":
		return []metricValue{average}
	case "object":
		average.old = "averageValue"
		return []metricValue{average, whole}
	case "external":
		return []metricValue{whole, average}
	}
	return []metricValue{{side + "AverageUtilization", "averageUtilization", "Utilization"}, average}
}

// eachSource calls do for the source of each metric in list, passing the legacy name of the source's selector field.
func eachSource(list any, do func(m map[string]any, source, selector string)) {
	each(list, func(metric map[string]any) {
		for _, source := range [...]string{"resource", "containerResource", "pods", "object", "external"} {
			if m, ok := metric[source].(map[string]any); ok {
				do(m, source, cmp.Or(map[string]string{"external": "metricSelector"}[source], "selector"))
			}
		}
	})
}

// metricsToV2 converts metrics from the v2beta1 format to v2.
func metricsUp(list any, side string) {
	eachSource(list, func(m map[string]any, source, selector string) {
		if source == "object" {
			move(m, "target", "describedObject")
		}
		if m["metricName"] != nil {
			transfer(m, "metricName", mapAt(m, "metric"), "name")
			transfer(m, selector, mapAt(m, "metric"), "selector")
		}
		for _, v := range valuesOf(source, side) {
			if m[v.old] == nil {
				continue
			}
			transfer(m, v.old, mapAt(m, side), v.name)
			if side == target {
				setDefault(mapAt(m, side), "type", v.kind)
			}
		}
	})
}

// metricsToV2beta1 converts metrics from the v2 format to v2beta1.
func metricsDown(list any, side string) {
	eachSource(list, func(m map[string]any, source, selector string) {
		values, metric := at(m, side), at(m, "metric")
		delete(m, side)
		delete(m, "metric")
		move(m, "describedObject", "target")
		transfer(metric, "name", m, "metricName")
		transfer(metric, "selector", m, selector)
		for _, v := range valuesOf(source, side) {
			transfer(values, v.name, m, v.old)
		}
	})
}

// cpuUtilization returns the CPU utilization percentage of a v2beta1 metric, or nil for any other metric.
func utilization(metric any, side string) any {
	m, _ := metric.(map[string]any)
	if resource := at(m, "resource"); m["type"] == "Resource" && resource["name"] == "cpu" {
		return resource[side+"AverageUtilization"]
	}
	return nil
}

func autoscalerUp(apiVersion string, raw map[string]any) {
	spec, status := at(raw, "spec"), at(raw, "status")
	if rules, ok := takeAnnotation(raw, "behavior").(map[string]any); ok && spec != nil {
		spec["behavior"] = withSmallKeys(rules)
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
		setList(raw, "spec", "metrics", append(others, cpu(spec, target)...))
		setList(raw, "status", "currentMetrics", cpu(status, current))
		all, _ := takeAnnotation(raw, "current-metrics").([]any)
		setList(raw, "status", "currentMetrics", all)
		conditions, _ := takeAnnotation(raw, "conditions").([]any)
		setList(raw, "status", "conditions", conditions)
	}
	metricsUp(at(raw, "spec")["metrics"], target)
	metricsUp(at(raw, "status")["currentMetrics"], current)
}

func autoscalerDown(apiVersion string, raw map[string]any) {
	spec, status := at(raw, "spec"), at(raw, "status")
	metricsDown(spec["metrics"], target)
	metricsDown(status["currentMetrics"], current)
	annotate(raw, "behavior", spec["behavior"], &behavior{})
	delete(spec, "behavior")
	if apiVersion != "autoscaling/v1" {
		return
	}
	wanted, _ := spec["metrics"].([]any)
	others := slices.DeleteFunc(wanted, func(metric any) bool {
		percent := utilization(metric, target)
		if percent != nil {
			setDefault(spec, "targetCPUUtilizationPercentage", percent)
		}
		return percent != nil
	})
	each(status["currentMetrics"], func(metric map[string]any) {
		if percent := utilization(metric, current); percent != nil {
			status["currentCPUUtilizationPercentage"] = percent
		}
	})
	annotate(raw, "metrics", others, &[]autoscalingv1.MetricSpec{})
	annotate(raw, "current-metrics", status["currentMetrics"], &[]autoscalingv1.MetricStatus{})
	annotate(raw, "conditions", status["conditions"], &[]autoscalingv1.HorizontalPodAutoscalerCondition{})
	delete(spec, "metrics")
	delete(status, "currentMetrics")
	delete(status, "conditions")
}

func setList(raw map[string]any, part, key string, list []any) {
	if len(list) > 0 {
		mapAt(raw, part)[key] = list
	}
}

// annotate stores value as JSON in an annotation, using the field order of the Go type of as. An empty value removes
// the annotation.
func annotate(raw map[string]any, name string, value, as any) {
	takeAnnotation(raw, name)
	if list, isList := value.([]any); value == nil || isList && len(list) == 0 {
		return
	}
	text, _ := json.Marshal(value) // cannot fail: the value was parsed from JSON
	if json.Unmarshal(text, as) == nil {
		text, _ = json.Marshal(as)
	}
	mapAt(mapAt(raw, "metadata"), "annotations")[annotationPrefix+name] = string(text)
}

// takeAnnotation removes an annotation and returns its parsed value. Like upstream, it ignores invalid JSON.
func takeAnnotation(raw map[string]any, name string) (value any) {
	annotations := at(at(raw, "metadata"), "annotations")
	text, has := annotations[annotationPrefix+name].(string)
	delete(annotations, annotationPrefix+name)
	if has && len(annotations) == 0 {
		delete(at(raw, "metadata"), "annotations")
	}
	if kjson.UnmarshalCaseSensitivePreserveInts([]byte(text), &value) != nil {
		return nil
	}
	return value
}

// lowerCamelKeys recursively lowercases the first letter of each map key and drops null entries.
func withSmallKeys(value any) any {
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = withSmallKeys(v[i])
		}
	case map[string]any:
		renamed := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if key != "" && v[key] != nil {
				renamed[strings.ToLower(key[:1])+key[1:]] = withSmallKeys(v[key])
			}
		}
		return renamed
	}
	return value
}
