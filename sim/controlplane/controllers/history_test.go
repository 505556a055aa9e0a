package controllers

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// After an etcd restore, a workload can reuse a generation number with a different template.
func TestNewTemplateWithTheSameGenerationGetsARevision(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: "default", Name: "web", Generation: 2}
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	tests := []struct {
		revisions *api.Resource
		workload  func(corev1.PodTemplateSpec) api.Object
	}{
		{api.ReplicaSets, func(template corev1.PodTemplateSpec) api.Object {
			return &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Replicas: ptr.To[int32](0), Selector: selector,
				Template: template, Strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}}}
		}},
		{api.ControllerRevisions, func(template corev1.PodTemplateSpec) api.Object {
			return &appsv1.DaemonSet{ObjectMeta: meta, Spec: appsv1.DaemonSetSpec{Selector: selector, Template: template}}
		}},
		{api.ControllerRevisions, func(template corev1.PodTemplateSpec) api.Object {
			return &appsv1.StatefulSet{ObjectMeta: meta,
				Spec: appsv1.StatefulSetSpec{Replicas: ptr.To[int32](0), Selector: selector, Template: template}}
		}},
	}
	for _, test := range tests {
		b := newFixture(t, 1, "v1.36")
		b.start()
		var workload api.Object
		for i, image := range []string{"web:1", "web:2"} {
			workload = b.server.Put(test.workload(corev1.PodTemplateSpec{Labels: selector.MatchLabels,
				Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: image}}}}))
			b.advanceTo(time.Duration(i+1) * 30 * time.Second)
		}
		assert.Len(t, b.server.List(test.revisions), 2, "%T", workload)
	}
}
