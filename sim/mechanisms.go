package sim

// Break switches a mechanism off, so that a test can show which scenario notices. Its name is the one that the
// mechanism's own code passes to Broken; "" switches nothing off.
func (k *Kernel) Break(mechanism string) { k.broken = mechanism }

// Broken reports whether a test has switched a mechanism off. Nothing else ever does. Each name that is passed here
// needs an entry in test/scenarios/mechanisms_test.go.
func (k *Kernel) Broken(mechanism string) bool { return k.broken == mechanism }
