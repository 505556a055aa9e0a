package controlplane

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Settling is the switch for the fast start of a large cluster. It has no counterpart in Kubernetes. While it is on, components
// make their usual decisions, but skip work that has no lasting effect on the cluster's state:
//   - Clients have no rate limits.
//   - Events of the type Normal are not written.
//   - Kubelets do not report the statuses through which a starting pod passes.
//   - The controllers of ReplicaSets, PodDisruptionBudgets and endpoints handle the changes of pods in batches.
type Settling struct {
	On bool
	// DaemonSetsFirst keeps the rate limits for creating all pods but those of DaemonSets. Without a limit, a large Deployment could fill the
	// nodes before a DaemonSet that is applied a moment later has its pods. On a real cluster, the DaemonSet wins that race.
	DaemonSetsFirst bool
}

type settlingKey struct{}

// SettlingOf returns a simulation's switch for the fast start of a large cluster. All its components share it, and it is
// off at first.
func SettlingOf(k *sim.Kernel) *Settling {
	return k.Singleton(settlingKey{}, func() any { return new(Settling) }).(*Settling)
}

// SettlingBatchPeriod is how long controllers collect the changes of pods while a cluster is settling. A heuristic: most pods that
// are created together become ready within this time.
const SettlingBatchPeriod = 5 * time.Second

// BatchPeriod returns SettlingBatchPeriod while the switch is on, and otherwise 0.
func (s *Settling) BatchPeriod() time.Duration {
	if s.On {
		return SettlingBatchPeriod
	}
	return 0
}

// liftsRateLimitOf reports whether a client may send a request without waiting for its rate limit.
func (s *Settling) liftsRateLimitOf(r *api.Request) bool {
	if !s.On || !s.DaemonSetsFirst {
		return s.On
	}
	pod, isPod := r.Object.(*corev1.Pod)
	if !isPod || r.Verb != api.Create {
		return true
	}
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && owner.Kind == "DaemonSet"
}
