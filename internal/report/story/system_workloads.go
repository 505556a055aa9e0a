package story

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// addonWorkloads lists the trace names of the workloads that kubeadm installs.
var addonWorkloads = []string{"deployment/kube-system/coredns", "deployment/kube-system/kube-dns", "daemonset/kube-system/kube-proxy"}

// isSystemWorkload reports whether the workload with the given trace name comes from kubeadm. Any other one counts as the user's, even in
// kube-system.
func isSystemWorkload(workload string) bool {
	return slices.Contains(addonWorkloads, workload) || isUpgradeHealthCheck(workload)
}

// IsSystemPod reports whether the pod is part of the cluster itself: a static pod in kube-system, or a pod of one of kubeadm's workloads.
// Summaries of the user's workloads leave such pods out.
func (p *PodLifecycle) IsSystemPod() bool {
	if objectNamespace(p.Name) != metav1.NamespaceSystem {
		return false
	}
	return p.isMirror || objectKind(p.Owner) == "node" || isSystemWorkload(p.workloadObject())
}
