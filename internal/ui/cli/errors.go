package cli

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
)

// The exit statuses of ksim, as `ksim help exit-codes` lists them.
const (
	ExitOK          = 0
	ExitFailed      = 1   // an expectation did not hold
	ExitUsage       = 2   // invalid usage or input; nothing was run
	ExitInternal    = 3   // ksim itself failed
	ExitInterrupted = 130 // 128 + SIGINT, as in a shell
	ExitBrokenPipe  = 141 // 128 + SIGPIPE
	ExitTerminated  = 143 // 128 + SIGTERM
)

// StatusError is an error that determines the exit status. All other errors lead to ExitUsage.
type StatusError struct {
	Status int
	// Message is printed to standard error. It is empty if the command has already reported the outcome.
	Message string
}

func (e *StatusError) Error() string { return e.Message }

// StatusErrorf returns a StatusError with a formatted message.
func StatusErrorf(status int, format string, args ...any) error {
	return &StatusError{Status: status, Message: fmt.Sprintf(format, args...)}
}

// ExitStatus returns a StatusError without a message, for a command that has already reported its outcome.
func ExitStatus(status int) error {
	return &StatusError{Status: status}
}

// InternalError marks err as a failure of ksim itself, which leads to ExitInternal. It returns nil if err is nil, and
// err if that is a StatusError or joins only StatusErrors.
func InternalError(err error) error {
	if err == nil {
		return nil
	}
	if hasStatus(err) {
		return err
	}
	return StatusErrorf(ExitInternal, "ksim failed: %v", err)
}

// hasStatus reports whether err is a StatusError, or the result of errors.Join for nothing but such errors.
func hasStatus(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !hasStatus(err) })
	}
	_, ok := err.(*StatusError)
	return ok
}

// ExitStatusOf returns the exit status for the error that a command returned.
func ExitStatusOf(err error) int {
	if err == nil {
		return ExitOK
	}
	if withStatus, ok := errors.AsType[*StatusError](err); ok {
		return withStatus.Status
	}
	return ExitUsage
}

// CallRecoveringPanic calls do and returns its error. If do panics, the error holds the panic value and the stack, so that one
// broken run does not abort the others.
func CallRecoveringPanic(do func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v\n%s", r, debug.Stack())
		}
	}()
	return do()
}
