//go:build release

package sim

// Broken returns false, because no mechanism can be disabled in a released program. Where the compiler inlines the call, it also
// removes the code that only tests need. See mechanisms.go for the other builds.
func (k *Kernel) Broken(string) bool { return false }
