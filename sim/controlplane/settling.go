package controlplane

import (
	"time"

	"ksim/sim"
	"ksim/sim/api"
)

// Settling is the switch for the fast start of a large cluster. It has no counterpart in Kubernetes. While it is on, components
// make their usual decisions, but skip work that has no lasting effect on the cluster's state:
//   - Clients have no rate limits, except for creating pods while LimitsPodCreation is set.
//   - Events of the type Normal are not written.
//   - Kubelets do not report the statuses through which a starting pod passes, unless it has a DNS name of its own.
//   - The controllers of ReplicaSets, PodDisruptionBudgets and endpoints handle the changes of pods in batches.
type Settling struct {
	On bool
	// LimitsPodCreation keeps the rate limits for requests that create pods. Those limits decide which workload gets scarce room or quota:
	// without them, a large Deployment takes it all before a workload that is applied with it has its pods.
	LimitsPodCreation bool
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
	createsPod := r.Verb == api.Create && r.Resource == api.Pods && r.Subresource == ""
	return s.On && !(s.LimitsPodCreation && createsPod)
}
