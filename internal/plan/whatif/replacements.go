package whatif

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
)

// RefusedReplacement says that the API server would not admit the replacement of a running pod.
type RefusedReplacement struct {
	Node string `json:"node"` // the node that the existing pod runs on
	Why  string `json:"why"`  // the API server's error
}

// findRefusedReplacements sets RefusedReplacement in the workloads of b, from a dry run of one new pod for each controller. Admission
// leaves running pods alone, so a run without a disruption does not show that a quota or a policy forbids them.
func (v *inventory) findRefusedReplacements(b *Baseline) error {
	var requests []api.Request
	for _, c := range v.candidates {
		for _, part := range c.parts {
			i := slices.IndexFunc(part.pods, isServing)
			if c.whyNotExamined != "" || i < 0 || hasKind(part.name, "pod") {
				continue
			}
			old := part.pods[i]
			requests = append(requests, api.Request{Verb: api.Create, Resource: api.Pods, Namespace: old.Namespace,
				Object: part.replacementFor(old), QuotaExcludedObject: old})
		}
	}
	results, err := v.run.DryRun(requests)
	if err != nil {
		return err
	}
	var admitted []api.Request
	for i, err := range results {
		if err == nil {
			admitted = append(admitted, requests[i])
		}
		// An internal error counts as a refusal, because that is how a failed webhook call is reported. Other errors, such as a webhook that
		// does not support dry runs, say nothing about the pod.
		if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsInternalError(err) {
			old := requests[i].QuotaExcludedObject.(*corev1.Pod)
			b.Find(b.workloadOf(v.controllerOf(old))).RefusedReplacement = &RefusedReplacement{Node: old.Spec.NodeName, Why: err.Error()}
		}
	}
	return v.findFullQuotas(b, admitted)
}

// findFullQuotas sets QuotaIsFull in the workloads of b. It repeats the dry runs that were admitted, this time with the old pod still
// counting against the quota. StatefulSets and DaemonSets are skipped, because they wait for the old pod to be deleted anyway.
func (v *inventory) findFullQuotas(b *Baseline, admitted []api.Request) error {
	if len(v.clusterState.Objects(api.ResourceQuotas)) == 0 {
		return nil
	}
	var requests []api.Request
	var workloads []*Workload
	for _, request := range admitted {
		if old := request.QuotaExcludedObject.(*corev1.Pod); !ownedBy(old, "StatefulSet", "DaemonSet") {
			request.QuotaExcludedObject = nil
			requests = append(requests, request)
			workloads = append(workloads, b.Find(b.workloadOf(v.controllerOf(old))))
		}
	}
	results, err := v.run.DryRun(requests)
	if err != nil {
		return err
	}
	for i, err := range results {
		if apierrors.IsForbidden(err) {
			workloads[i].QuotaIsFull = true
		}
	}
	return nil
}

// replacementFor returns the pod that the controller would create in place of old, as far as it matters for admission.
func (c *controllerWithPods) replacementFor(old *corev1.Pod) *corev1.Pod {
	template := c.template.DeepCopy()
	pod := &corev1.Pod{Spec: template.Spec,
		GenerateName:    c.object.GetName() + "-",
		Namespace:       old.Namespace,
		Labels:          labels.Merge(old.Labels, template.Labels),
		Annotations:     template.Annotations,
		OwnerReferences: slices.Clone(old.OwnerReferences)}
	if set, isStatefulSet := c.object.(*appsv1.StatefulSet); isStatefulSet {
		for _, claim := range set.Spec.VolumeClaimTemplates {
			source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name + "-" + old.Name}}
			pod.Spec.Volumes = slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == claim.Name })
			pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: claim.Name, VolumeSource: source})
		}
	}
	return pod
}
