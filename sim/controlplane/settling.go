package controlplane

import (
	"time"

	"ksim/sim"
)

// Settling is the switch for the fast start of a large cluster. It has no counterpart in Kubernetes. While it is on, components
// make their usual decisions, but skip work that has no lasting effect on the cluster's state:
//   - Clients have no rate limits.
//   - Events of the type Normal are not written.
//   - Kubelets do not report the statuses through which a starting pod passes.
//   - The controllers of ReplicaSets, PodDisruptionBudgets and endpoints handle the changes of pods in batches.
type Settling struct{ On bool }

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
