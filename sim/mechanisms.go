//go:build !release

package sim

// DisableMechanism disables the named mechanism, so that a test can show that some scenario depends on it. The name is the one
// that the mechanism's code passes to Broken; "" disables nothing. The method does not exist under the build tag "release".
func (k *Kernel) DisableMechanism(mechanism string) { k.mechanismDisabledByTest = mechanism }

// Broken reports whether a test has disabled the named mechanism. Only tests disable mechanisms. Every name passed here
// needs an entry in test/scenarios/mechanisms_test.go.
func (k *Kernel) Broken(mechanism string) bool { return k.mechanismDisabledByTest == mechanism }
