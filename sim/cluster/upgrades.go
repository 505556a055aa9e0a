package cluster

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// This file records for observers how each node was upgraded, so that a drill can grade the procedure by its effects.

// upgradeHistory is what has happened to the kubelet of one machine.
type upgradeHistory struct {
	kubeletVersion      string // the version of the kubelet that started last; "" if none has
	stoppedWhileDrained bool   // the last kubelet stopped while the node was drained and a different kubelet version was installed
	upgrades            []truth.KubeletUpgrade
	configuredBy        string // the version of the kubeadm that last wrote the kubelet's configuration
}

// recordKubeletStart notes the start of a kubelet, which is an upgrade if the previous one had another version. The node
// counts as drained if it is now, or was when the previous kubelet stopped, as for a reboot.
func (c *Cluster) recordKubeletStart(h *host, p *hardware.Process, release *api.Release) {
	history := &h.upgradeHistory
	if from := history.kubeletVersion; from != "" && from != release.Version() {
		drained := history.stoppedWhileDrained || c.isDrained(h.Name)
		history.upgrades = append(history.upgrades, truth.KubeletUpgrade{From: from, To: release.Version(), Drained: drained})
	}
	history.kubeletVersion = release.Version()
	history.stoppedWhileDrained = false
	p.Scope().OnKill(func() {
		installed := packages.InstalledRelease(h.machine, "kubelet")
		history.stoppedWhileDrained = installed != nil && installed.Version() != release.Version() && c.isDrained(h.Name)
	})
}

// RecordKubeletConfigured implements admin.MachineServices.
func (c *Cluster) RecordKubeletConfigured(machine string, kubeadm *api.Release) {
	if h := c.hostsByName[machine]; h != nil {
		h.upgradeHistory.configuredBy = kubeadm.Version()
		c.groundTruth.changeCounters.Increment(truth.CategoryMachines)
	}
}

// isDrained reports whether a node is as kubectl drain leaves it, however that came about: it takes no new pods, or has
// been deleted, and every pod that a drain would evict is gone or terminating.
func (c *Cluster) isDrained(node string) bool {
	for _, object := range c.groundTruth.Objects(api.Nodes) {
		if object.GetName() == node && takesNewPods(object.(*corev1.Node)) {
			return false
		}
	}
	return !slices.ContainsFunc(c.groundTruth.Objects(api.Pods), func(object api.Object) bool {
		pod := object.(*corev1.Pod)
		return pod.Spec.NodeName == node && awaitsEviction(pod)
	})
}

// takesNewPods reports whether a node is neither cordoned nor tainted with NoSchedule or NoExecute. The not-ready and unreachable
// taints, which Kubernetes sets automatically, do not count.
func takesNewPods(node *corev1.Node) bool {
	return !node.Spec.Unschedulable && !slices.ContainsFunc(node.Spec.Taints, func(taint corev1.Taint) bool {
		automatic := taint.Key == corev1.TaintNodeUnreachable || taint.Key == corev1.TaintNodeNotReady
		return !automatic && taint.Effect != corev1.TaintEffectPreferNoSchedule
	})
}

// awaitsEviction reports whether a drain would still have to evict a pod.
func awaitsEviction(pod *corev1.Pod) bool {
	_, isStatic := pod.Annotations[corev1.MirrorPodAnnotationKey]
	owner := metav1.GetControllerOfNoCopy(pod)
	isDaemon := owner != nil && owner.Kind == "DaemonSet"
	hasEnded := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	return !isStatic && !isDaemon && !hasEnded && pod.DeletionTimestamp == nil
}
