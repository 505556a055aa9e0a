package api

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestPodEditsGiveWayToAChangedTemplate(t *testing.T) {
	cpu := func(amount string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(amount)}
	}
	original := &corev1.PodTemplateSpec{Spec: corev1.PodSpec{RuntimeClassName: new("kata"), Containers: []corev1.Container{{Name: "app"}}}}
	original.Annotations = map[string]string{"linkerd.io/inject": "enabled", "vault.hashicorp.com/agent-inject": "false"}
	edits := &PodEdits{OriginalTemplate: original, NodeSelector: map[string]string{"pool": "x"},
		Containers: []corev1.Container{{Name: "proxy", Image: "linkerd/proxy"}, {Name: "daprd"}},
		Resources:  map[string]corev1.ResourceRequirements{"app": {Limits: cpu("1")}}}
	edited := func(change func(*corev1.Pod)) corev1.PodSpec {
		template := original.DeepCopy()
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		change(pod)
		edits.ApplyTo(pod)
		return pod.Spec
	}

	unchanged := edited(func(*corev1.Pod) {})
	assert.Len(t, unchanged.Containers, 3)
	assert.Equal(t, edits.NodeSelector, unchanged.NodeSelector)
	assert.Equal(t, cpu("1"), unchanged.Containers[0].Resources.Limits)

	optedOut := edited(func(p *corev1.Pod) { p.Labels = map[string]string{"dapr.io/enabled": "false"} })
	assert.Equal(t, edits.Containers[:1], optedOut.Containers[1:])
	notOptedIn := edited(func(p *corev1.Pod) { delete(p.Annotations, "linkerd.io/inject") })
	assert.Equal(t, edits.Containers[1:], notOptedIn.Containers[1:])
	assert.Empty(t, edited(func(p *corev1.Pod) { p.Spec.RuntimeClassName = nil }).NodeSelector)
	larger := edited(func(p *corev1.Pod) { p.Spec.Containers[0].Resources.Requests = cpu("2") })
	assert.Equal(t, cpu("2"), larger.Containers[0].Resources.Limits)
}
