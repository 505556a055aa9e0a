package controlplane

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
)

type operatedKindsKey struct{}

func operatedKinds(k *sim.Kernel) map[schema.GroupKind]bool {
	return k.Singleton(operatedKindsKey{}, func() any { return map[schema.GroupKind]bool{} }).(map[schema.GroupKind]bool)
}

// DeclareOperator records that the user runs a controller for a kind, inside or outside the simulation. That only suppresses the notice
// that no operator runs for its objects.
func DeclareOperator(k *sim.Kernel, kind schema.GroupKind) { operatedKinds(k)[kind] = true }

// HasOperator reports whether DeclareOperator was called for a kind.
func HasOperator(k *sim.Kernel, kind schema.GroupKind) bool { return operatedKinds(k)[kind] }
