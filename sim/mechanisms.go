package sim

// Break disables the named mechanism, so that a test can show that some scenario depends on it. The name is the one
// that the mechanism's code passes to Broken; "" disables nothing.
func (k *Kernel) Break(mechanism string) { k.brokenMechanism = mechanism }

// Broken reports whether a test has disabled the named mechanism. Only tests disable mechanisms. Every name passed here
// needs an entry in test/scenarios/mechanisms_test.go.
func (k *Kernel) Broken(mechanism string) bool { return k.brokenMechanism == mechanism }
