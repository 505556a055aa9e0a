//go:build unix && !aix && !solaris

package files

import (
	"errors"
	"os"
	"syscall"
)

// TryLock takes an advisory lock on an existing file, which lasts until unlock is called or the process ends. It reports
// false only if somebody else holds the lock: a file that cannot be opened, or whose file system has no locks, counts
// as free. The lock stays with the old file when Replace puts a new one in its place.
func TryLock(path string) (unlock func(), ok bool) {
	file, err := os.Open(path)
	if err != nil {
		return func() {}, true
	}
	err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		_ = file.Close() // nothing was written, so a close error does not matter
		return func() {}, false
	}
	return func() { _ = file.Close() }, true
}
