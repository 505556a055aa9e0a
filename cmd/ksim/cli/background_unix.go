//go:build unix

package cli

import (
	"os/signal"
	"syscall"
)

// ReadInBackground has a read from the terminal fail if ksim is a background job. Otherwise it would be stopped.
func ReadInBackground() { signal.Ignore(syscall.SIGTTIN) }
