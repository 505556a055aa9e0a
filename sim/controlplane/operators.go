package controlplane

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
)

type kindsWithOperatorKey struct{}

func kindsWithOperator(k *sim.Kernel) map[schema.GroupKind]bool {
	return k.Singleton(kindsWithOperatorKey{}, func() any { return map[schema.GroupKind]bool{} }).(map[schema.GroupKind]bool)
}

// DeclareOperator records that the user runs a controller for a kind, inside or outside the simulation. That only suppresses the notice
// that no operator runs for its objects.
func DeclareOperator(k *sim.Kernel, kind schema.GroupKind) { kindsWithOperator(k)[kind] = true }

// HasOperator reports whether DeclareOperator was called for a kind.
func HasOperator(k *sim.Kernel, kind schema.GroupKind) bool { return kindsWithOperator(k)[kind] }
