package dump

import (
	"encoding/json"
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
)

// extractWebhooks moves the webhook configurations from the stored objects to d.WebhookConfigsJSON. It drops webhooks that the simulated
// cluster cannot call, since they would fail even though the real ones work.
func (d *Dump) extractWebhooks(notes *caveatSet) error {
	leftOut := func(name string, client admissionv1.WebhookClientConfig, conditions int) bool {
		d.hasWebhooks = true
		switch {
		case conditions > 0:
			notes.add("webhooks with matchConditions (%s) are not called: a real one whose pods are lost may block "+
				"replacements", name)
		case client.Service == nil || !d.hasBackend(client.Service.Namespace, client.Service.Name):
			notes.add("webhooks whose Service or pods are not in the files (%s) are not called: a real one that is down may "+
				"block replacements", name)
		default:
			notes.add("webhooks (%s) allow every request and change nothing as long as they respond", name)
			return false
		}
		return true
	}
	var held []api.Object
	d.objectStore.deleteFunc(func(obj api.Object) bool {
		meta := metav1.ObjectMeta{Name: obj.GetName(), Labels: obj.GetLabels()}
		var left int
		switch o := obj.(type) {
		case *admissionv1.MutatingWebhookConfiguration:
			o.Webhooks = slices.DeleteFunc(o.Webhooks, func(w admissionv1.MutatingWebhook) bool {
				return leftOut(w.Name, w.ClientConfig, len(w.MatchConditions))
			})
			o.ObjectMeta, left = meta, len(o.Webhooks)
		case *admissionv1.ValidatingWebhookConfiguration:
			o.Webhooks = slices.DeleteFunc(o.Webhooks, func(w admissionv1.ValidatingWebhook) bool {
				return leftOut(w.Name, w.ClientConfig, len(w.MatchConditions))
			})
			o.ObjectMeta, left = meta, len(o.Webhooks)
		default:
			return false
		}
		if left > 0 {
			gvk := api.ResourceOf(obj).GVK
			if d.release.KindMappingFor(gvk) == nil {
				gvk.Version = "v1beta1"
			}
			obj.GetObjectKind().SetGroupVersionKind(gvk)
			held = append(held, obj)
		}
		return true
	})
	if held == nil {
		return nil
	}
	var err error
	d.WebhookConfigsJSON, err = json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": held})
	return err
}

// hasBackend reports whether the dump contains a Service and at least one pod behind it.
func (d *Dump) hasBackend(namespace, name string) bool {
	service, found := d.objectStore.find(api.Services, namespace, name).(*corev1.Service)
	return found && len(service.Spec.Selector) > 0 &&
		slices.ContainsFunc(objectsOfType[*corev1.Pod](d.objectStore), func(pod *corev1.Pod) bool {
			return pod.Namespace == namespace && !isTerminated(pod) &&
				labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(pod.Labels))
		})
}
