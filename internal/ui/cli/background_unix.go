//go:build unix

package cli

import (
	"os/signal"
	"syscall"
)

// ReadInBackground makes reads from the terminal fail if ksim is a background job. Otherwise they would stop ksim.
func ReadInBackground() { signal.Ignore(syscall.SIGTTIN) }
