package queue

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Nominator tracks which pods are nominated to which nodes.
//
// Models kube-scheduler's nominator (pkg/scheduler/backend/queue/nominator.go, v1.36).
type Nominator struct {
	byNode    map[string][]*fwk.PodInfo
	nodeByPod map[types.UID]string
}

func newNominator() *Nominator {
	return &Nominator{byNode: map[string][]*fwk.PodInfo{}, nodeByPod: map[types.UID]string{}}
}

// AddNominatedPod nominates a pod to node, or clears its nomination if node is "".
func (n *Nominator) AddNominatedPod(pod *fwk.PodInfo, node string) {
	n.DeleteNominatedPodIfExists(pod.Pod.UID)
	if node != "" {
		n.nodeByPod[pod.Pod.UID] = node
		n.byNode[node] = append(n.byNode[node], pod)
	}
}

// updateNominatedPod stores a newer version of a pod. It keeps an in-memory nomination that the pod's status does not
// show yet.
func (n *Nominator) updateNominatedPod(old *corev1.Pod, pod *fwk.PodInfo) {
	node := pod.Pod.Status.NominatedNodeName
	if old.Status.NominatedNodeName == "" && pod.Pod.Status.NominatedNodeName == "" {
		node = n.nodeByPod[pod.Pod.UID]
	}
	n.AddNominatedPod(pod, node)
}

// DeleteNominatedPodIfExists removes a pod's nomination, if it has one.
func (n *Nominator) DeleteNominatedPodIfExists(uid types.UID) {
	node, known := n.nodeByPod[uid]
	if !known {
		return
	}
	delete(n.nodeByPod, uid)
	n.byNode[node] = slices.DeleteFunc(slices.Clone(n.byNode[node]), func(p *fwk.PodInfo) bool {
		return p.Pod.UID == uid
	})
	if len(n.byNode[node]) == 0 {
		delete(n.byNode, node)
	}
}

// HasNominatedPods reports whether any pod is nominated to a node.
func (n *Nominator) HasNominatedPods() bool { return len(n.nodeByPod) > 0 }

// NominatedPodsForNode returns the pods nominated to a node. The slice must not be modified.
func (n *Nominator) NominatedPodsForNode(node string) []*fwk.PodInfo { return n.byNode[node] }
