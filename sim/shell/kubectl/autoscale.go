package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api/quantity"
)

// Models kubectl autoscale (pkg/cmd/autoscale/autoscale.go, v0.36).

func runAutoscale(k *kubectl, args []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	if err := requireFlag(k, "max"); err != nil {
		return err
	}
	least, _ := k.flags.GetInt32("min") // cannot fail: the command defines this flag
	most, _ := k.flags.GetInt32("max")  // cannot fail: the command defines this flag
	switch {
	case most < 1:
		return fmt.Errorf("--max=MAXPODS is required and must be at least 1, max: %d", most)
	case most < least:
		return fmt.Errorf("--max=MAXPODS must be larger or equal to --min=MINPODS, max: %d, min: %d", most, least)
	}
	metrics, err := k.autoscalerMetricsFromFlags()
	if err != nil {
		return err
	}
	visited, err := k.visitSelectedObjects(args, false, func(at *resourceInfo) error {
		if !slices.Contains(at.resource.Subresources, "scale") {
			return fmt.Errorf("cannot autoscale a %s: could not find scale subresource for %s in discovery information",
				at.resource.GVK.Kind, at.resource.GVK.GroupVersion().WithResource(at.resource.Plural))
		}
		scaler := &autoscalingv2.HorizontalPodAutoscaler{}
		scaler.Name = k.stringFlag("name")
		if scaler.Name == "" {
			scaler.Name = at.name
		}
		scaler.Spec.ScaleTargetRef = autoscalingv2.CrossVersionObjectReference{Kind: at.resource.GVK.Kind, Name: at.name,
			APIVersion: at.resource.GVK.GroupVersion().String()}
		scaler.Spec.MaxReplicas = most
		if least > 0 {
			scaler.Spec.MinReplicas = &least
		}
		scaler.Spec.Metrics = metrics
		created, err := k.createGenerated(scaler, dry)
		if err != nil {
			return err
		}
		done := "autoscaled"
		if dry == dryRunClient {
			done = "created"
		}
		return k.printResult(created, done, dry)
	})
	if err == nil && visited == 0 {
		return errors.New("no objects passed to autoscale")
	}
	return err
}

// autoscalerMetricsFromFlags builds the autoscaler's metrics from --cpu-percent, --cpu and --memory.
func (k *kubectl) autoscalerMetricsFromFlags() ([]autoscalingv2.MetricSpec, error) {
	percent, _ := k.flags.GetInt32("cpu-percent") // cannot fail: the command defines this flag
	cpu := k.stringFlag("cpu")
	if percent > 0 && cpu != "" {
		return nil, errors.New("--cpu-percent and --cpu are mutually exclusive")
	}
	if percent > 0 {
		cpu = fmt.Sprintf("%d%%", percent)
	}
	var metrics []autoscalingv2.MetricSpec
	for _, wanted := range [...]struct {
		name       corev1.ResourceName
		text, unit string
	}{{corev1.ResourceCPU, cpu, "m"}, {corev1.ResourceMemory, k.stringFlag("memory"), "Mi"}} {
		if wanted.text == "" {
			continue
		}
		target, err := parseMetricTarget(wanted.name, strings.TrimSpace(wanted.text), wanted.unit)
		if err != nil {
			return nil, err
		}
		metrics = append(metrics, autoscalingv2.MetricSpec{Type: autoscalingv2.ResourceMetricSourceType,
			Resource: &autoscalingv2.ResourceMetricSource{Name: wanted.name, Target: target}})
	}
	return metrics, nil
}

// parseMetricTarget parses a percentage such as 80%, a quantity such as 500m, or a bare number in the given default unit.
func parseMetricTarget(name corev1.ResourceName, text, unit string) (autoscalingv2.MetricTarget, error) {
	if number, isPercent := strings.CutSuffix(text, "%"); isPercent {
		percent, err := strconv.ParseInt(number, 10, 32)
		if err != nil || percent < 0 {
			return autoscalingv2.MetricTarget{}, fmt.Errorf("invalid percentage value: %s", number)
		}
		value := int32(percent)
		return autoscalingv2.MetricTarget{Type: autoscalingv2.UtilizationMetricType, AverageUtilization: &value}, nil
	}
	if strings.Trim(text, "0123456789.") == "" {
		text += unit
	}
	amount, err := quantity.Parse(text)
	if err != nil {
		return autoscalingv2.MetricTarget{}, fmt.Errorf("invalid resource %s value: %s", name, text)
	}
	return autoscalingv2.MetricTarget{Type: autoscalingv2.AverageValueMetricType, AverageValue: &amount}, nil
}
