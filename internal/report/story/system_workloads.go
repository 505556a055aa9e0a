package story

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario"
	"ksim/sim"
	"ksim/sim/api"
)

// IsUserWorkload reports whether the workload with the given trace name comes neither from kubeadm nor from one of a scenario's probes.
func IsUserWorkload(s *scenario.Scenario, workload string) bool {
	return !api.IsKubeadmWorkload(workload) && !isProbeObject(s, workload)
}

// IsSystemPod reports whether the pod is part of the cluster itself: a static pod in kube-system, or a pod of one of kubeadm's workloads.
// Summaries of the user's workloads leave such pods out.
func (p *PodLifecycle) IsSystemPod() bool {
	if objectNamespace(p.Name) != metav1.NamespaceSystem {
		return false
	}
	return p.isMirror || objectKind(p.Owner) == "node" || api.IsKubeadmWorkload(p.workloadObject())
}

// isSystemPod reports whether a pod is a static pod in kube-system, or belongs to one of kubeadm's workloads or to a scenario's probe.
func (r *Recorder) isSystemPod(pod *corev1.Pod) bool {
	if pod.Namespace != metav1.NamespaceSystem {
		return false
	}
	return metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey) || api.IsKubeadmWorkloadPod(pod) ||
		isProbeObject(r.scenario, api.TraceObjectName(pod))
}

// isAboutSystemPod reports whether an event is about a pod that is part of the cluster itself.
func (r *RunRecord) isAboutSystemPod(e *sim.Event) bool {
	if objectKind(e.Object) != "pod" || objectNamespace(e.Object) != metav1.NamespaceSystem {
		return false
	}
	for _, p := range r.Pods {
		if p.Name == e.Object {
			return p.IsSystemPod()
		}
	}
	return true // a static pod without a mirror pod
}
