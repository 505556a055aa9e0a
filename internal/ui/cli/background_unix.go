//go:build unix

package cli

import (
	"os/signal"
	"syscall"
)

// ReadInBackground makes terminal reads fail if ksim is a background job. Otherwise they would suspend ksim.
func ReadInBackground() { signal.Ignore(syscall.SIGTTIN) }
