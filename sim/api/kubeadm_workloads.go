package api

import (
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// IsKubeadmWorkload reports whether kubeadm creates a workload, named as in deployment/kube-system/coredns. The trace and reports treat all
// other workloads as the user's, even in kube-system.
func IsKubeadmWorkload(workload string) bool {
	switch workload {
	case "deployment/kube-system/coredns", "deployment/kube-system/kube-dns", "daemonset/kube-system/kube-proxy":
		return true
	}
	return strings.HasPrefix(workload, "job/kube-system/upgrade-health-check")
}

// IsKubeadmWorkloadPod reports whether a pod belongs to a workload that kubeadm creates.
func IsKubeadmWorkloadPod(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return false
	}
	kind, name := strings.ToLower(owner.Kind), owner.Name
	if owner.Kind == "ReplicaSet" {
		kind = "deployment"
		name = strings.TrimSuffix(name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	}
	return IsKubeadmWorkload(kind + "/" + pod.Namespace + "/" + name)
}
