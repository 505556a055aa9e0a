//go:build !unix || aix || solaris

package files

// TryLock always succeeds on a system without flock(2).
func TryLock(string) (unlock func(), ok bool) { return func() {}, true }
