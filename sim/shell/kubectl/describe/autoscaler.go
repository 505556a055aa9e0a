package describe

import (
	"fmt"

	autoscalingv2 "k8s.io/api/autoscaling/v2"

	"ksim/sim/api/table"
)

func (p *describer) autoscaler(h *autoscalingv2.HorizontalPodAutoscaler) {
	p.header(h)
	p.field(0, "CreationTimestamp", formatDate(h.CreationTimestamp))
	p.field(0, "Reference", h.Spec.ScaleTargetRef.Kind+"/"+h.Spec.ScaleTargetRef.Name)
	p.field(0, "Metrics", "( current / target )")
	for i := range h.Spec.Metrics {
		now, amount, target := table.FormatMetric(h, i)
		if amount != "" {
			now += " (" + amount + ")"
		}
		p.printf(1, "%s:\t%s / %s\n", metricName(&h.Spec.Metrics[i]), now, target)
	}
	writeFieldOrUnset(p, "Min replicas", h.Spec.MinReplicas)
	p.field(0, "Max replicas", h.Spec.MaxReplicas)
	if b := h.Spec.Behavior; b != nil {
		p.printf(0, "Behavior:\n")
		p.scalingRules("Scale Up", b.ScaleUp)
		p.scalingRules("Scale Down", b.ScaleDown)
	}
	p.printf(0, "%s pods:\t%d current / %d desired\n", h.Spec.ScaleTargetRef.Kind, h.Status.CurrentReplicas,
		h.Status.DesiredReplicas)
	if len(h.Status.Conditions) > 0 {
		p.printf(0, "Conditions:\n  Type\tStatus\tReason\tMessage\n  ----\t------\t------\t-------\n")
	}
	for _, c := range h.Status.Conditions {
		p.printf(1, "%s\t%s\t%s\t%s\n", c.Type, c.Status, c.Reason, c.Message)
	}
	p.events(h)
}

func metricName(m *autoscalingv2.MetricSpec) string {
	of := func(target autoscalingv2.MetricTarget, average, other string) string {
		if target.AverageValue != nil {
			return average
		}
		return other
	}
	const percentage, average, value = "  (as a percentage of request)", " (target average value)", " (target value)"
	switch {
	case m.Resource != nil:
		return fmt.Sprintf("resource %s on pods%s", m.Resource.Name, of(m.Resource.Target, "", percentage))
	case m.ContainerResource != nil:
		c := m.ContainerResource
		return fmt.Sprintf("resource %s of container %q on pods%s", c.Name, c.Container, of(c.Target, "", percentage))
	case m.Pods != nil:
		return fmt.Sprintf("%q on pods", m.Pods.Metric.Name)
	case m.Object != nil:
		o := m.Object
		return fmt.Sprintf("%q on %s/%s%s", o.Metric.Name, o.DescribedObject.Kind, o.DescribedObject.Name,
			of(o.Target, average, value))
	case m.External != nil:
		return fmt.Sprintf("%q%s", m.External.Metric.Name, of(m.External.Target, average, value))
	}
	return fmt.Sprintf("<unknown metric type %q>", m.Type)
}

func (p *describer) scalingRules(direction string, rules *autoscalingv2.HPAScalingRules) {
	if rules == nil {
		return
	}
	p.printf(1, "%s:\n", direction)
	if window := rules.StabilizationWindowSeconds; window != nil {
		p.printf(2, "Stabilization Window: %d seconds\n", *window)
	}
	if rules.SelectPolicy != nil {
		p.printf(2, "Select Policy: %s\n", *rules.SelectPolicy)
	}
	p.printf(2, "Policies:\n")
	for _, policy := range rules.Policies {
		p.printf(3, "- Type: %s\tValue: %d\tPeriod: %d seconds\n", policy.Type, policy.Value, policy.PeriodSeconds)
	}
}
