package api

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"ksim/sim/api/convert"
)

// versionViewOf returns a view of r in the given API version. It uses the newest release, which drops the fewest fields.
func versionViewOf(r *Resource, apiVersion string) *VersionView {
	return (&KindMapping{r, schema.FromAPIVersionAndKind(apiVersion, r.GVK.Kind), NewestMinor}).VersionView()
}

func asJSON(t *testing.T, obj Object) string {
	text, err := json.Marshal(obj)
	require.NoError(t, err)
	return string(text)
}

func TestRandomObjectsRoundTripThroughEveryVersion(t *testing.T) {
	tried := 0
	for _, s := range servedVersions {
		for _, r := range s.resources {
			if !convert.NeedsConversion(s.apiVersion, r.GVK.Kind) || r == CustomResourceDefinitions {
				continue
			}
			tried++
			view := versionViewOf(r, s.apiVersion)
			for seed := range int64(20) {
				obj := randomObject(r, seed)
				stripInvalidFields(obj, int(seed))
				want := asJSON(t, obj)
				shown, err := view.FromStorage(obj)
				require.NoError(t, err)
				require.Equal(t, want, asJSON(t, obj), "the stored object is not changed")
				require.Equal(t, view.GVK, shown.GetObjectKind().GroupVersionKind())
				back, err := view.ToStorage(shown)
				require.NoError(t, err)
				require.Empty(t, back.StrictErrors, "%s, seed %d", view.GVK, seed)
				require.JSONEq(t, want, asJSON(t, back.Object), "%s, seed %d", view.GVK, seed)
			}
		}
	}
	assert.Equal(t, 11, tried)
}

// stripInvalidFields removes the parts of a random object that validation rejects or that upstream's conversion also loses.
func stripInvalidFields(obj Object, seed int) {
	switch o := obj.(type) {
	case *autoscalingv2.HorizontalPodAutoscaler:
		o.Spec.Metrics, o.Status.CurrentMetrics = nil, nil
		for i := range 5 { // the CPU metric goes last, where conversion from autoscaling/v1 puts it
			if seed>>i&1 == 1 || i == 4 && seed%3 == 0 {
				addHPAMetric(o, i)
			}
		}
	// v1beta1 lacks the fields of conditional authorization.
	case *authorizationv1.SubjectAccessReview:
		o.Spec.AuthorizationOptions, o.Status.ConditionalDecision = nil, nil
	case *authorizationv1.LocalSubjectAccessReview:
		o.Spec.AuthorizationOptions, o.Status.ConditionalDecision = nil, nil
	case *authorizationv1.SelfSubjectAccessReview:
		o.Spec.AuthorizationOptions, o.Status.ConditionalDecision = nil, nil
	case *networkingv1.Ingress:
		backends := []*networkingv1.IngressBackend{o.Spec.DefaultBackend}
		for _, rule := range o.Spec.Rules {
			for i := 0; rule.HTTP != nil && i < len(rule.HTTP.Paths); i++ {
				backends = append(backends, &rule.HTTP.Paths[i].Backend)
			}
		}
		for _, b := range backends {
			if b != nil && b.Service != nil {
				b.Service.Port = [...]networkingv1.ServiceBackendPort{{Name: "http"}, {Number: 80}}[seed%2]
			}
		}
	}
}

func addHPAMetric(o *autoscalingv2.HorizontalPodAutoscaler, which int) {
	amount, percent := new(resource.MustParse("3k")), new(int32(60))
	name := autoscalingv2.MetricIdentifier{Name: "queue",
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"a": "b"}}}
	average := autoscalingv2.MetricTarget{Type: "AverageValue", AverageValue: amount}
	whole := autoscalingv2.MetricTarget{Type: "Value", Value: amount}
	isAverage := autoscalingv2.MetricValueStatus{AverageValue: amount}
	isWhole := autoscalingv2.MetricValueStatus{Value: amount}
	o.Spec.Metrics = append(o.Spec.Metrics, []autoscalingv2.MetricSpec{
		{Type: "Pods", Pods: &autoscalingv2.PodsMetricSource{Metric: name, Target: average}},
		{Type: "Object", Object: &autoscalingv2.ObjectMetricSource{Metric: name, Target: whole,
			DescribedObject: o.Spec.ScaleTargetRef}},
		{Type: "External", External: &autoscalingv2.ExternalMetricSource{Metric: name, Target: average}},
		{Type: "ContainerResource", ContainerResource: &autoscalingv2.ContainerResourceMetricSource{Name: "memory",
			Container: "app", Target: average}},
		{Type: "Resource", Resource: &autoscalingv2.ResourceMetricSource{Name: corev1.ResourceCPU,
			Target: autoscalingv2.MetricTarget{Type: "Utilization", AverageUtilization: percent}}},
	}[which])
	o.Status.CurrentMetrics = append(o.Status.CurrentMetrics, []autoscalingv2.MetricStatus{
		{Type: "Pods", Pods: &autoscalingv2.PodsMetricStatus{Metric: name, Current: isAverage}},
		{Type: "Object", Object: &autoscalingv2.ObjectMetricStatus{Metric: name, Current: isWhole,
			DescribedObject: o.Spec.ScaleTargetRef}},
		{Type: "External", External: &autoscalingv2.ExternalMetricStatus{Metric: name, Current: isWhole}},
		{Type: "ContainerResource", ContainerResource: &autoscalingv2.ContainerResourceMetricStatus{Name: "memory",
			Container: "app", Current: isAverage}},
		{Type: "Resource", Resource: &autoscalingv2.ResourceMetricStatus{Name: corev1.ResourceCPU,
			Current: autoscalingv2.MetricValueStatus{AverageUtilization: percent, AverageValue: amount}}},
	}[which])
}

func TestOlderVersionsRoundTripThroughStorage(t *testing.T) {
	for _, written := range []string{
		`{apiVersion: extensions/v1beta1, kind: Ingress, spec: {backend: {serviceName: web, servicePort: 80}}}`,
		`{apiVersion: flowcontrol.apiserver.k8s.io/v1beta2, kind: PriorityLevelConfiguration,
		  spec: {type: Limited, limited: {assuredConcurrencyShares: 5, limitResponse: {type: Reject}}}}`,
		`{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, spec: {selector: {}}}`,
		`{apiVersion: autoscaling/v2beta1, kind: HorizontalPodAutoscaler, spec: {maxReplicas: 3,
		  scaleTargetRef: {kind: Deployment, name: web},
		  metrics: [{type: External, external: {metricName: queue, targetValue: "5"}}]}}`,
		`{apiVersion: apiextensions.k8s.io/v1beta1, kind: CustomResourceDefinition, spec: {version: v1,
		  versions: [{name: v1, served: true, storage: true}], preserveUnknownFields: true, subresources: {status: {}},
		  validation: {openAPIV3Schema: {type: object}}, additionalPrinterColumns: [{name: A, JSONPath: .spec.a}]}}`,
	} {
		u := &unstructured.Unstructured{}
		require.NoError(t, yaml.Unmarshal([]byte(strings.ReplaceAll(written, "\t", "")), u))
		view := versionViewOf(ResourceByKind(u.GetKind()), u.GetAPIVersion())
		stored, err := view.ToStorage(u)
		require.NoError(t, err)
		require.Empty(t, stored.StrictErrors)
		shown, err := view.FromStorage(stored.Object)
		require.NoError(t, err)
		got := &unstructured.Unstructured{}
		require.NoError(t, got.UnmarshalJSON([]byte(asJSON(t, shown))))
		assert.Equal(t, u.Object["spec"], got.Object["spec"], u.GetKind())
	}
}
