//go:build unix

package cli

import (
	"os/signal"
	"syscall"
)

// IgnoreSIGTTIN makes terminal reads fail if ksim is a background job. Otherwise they would suspend ksim.
func IgnoreSIGTTIN() { signal.Ignore(syscall.SIGTTIN) }
