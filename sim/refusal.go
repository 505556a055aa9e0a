package sim

import "fmt"

// Refusal is the error for an input that a real program may accept, but that ksim rejects because it does not model it. If a learner
// gets one during a drill, the grade is marked for review. Find it with errors.As, and wrap it only with %w.
//
// An input that ksim accepts without modelling its effect gives a Notice instead.
type Refusal struct{ err error }

// Refusalf returns a *Refusal whose text and wrapped errors are those that fmt.Errorf would give it.
func Refusalf(format string, args ...any) error { return &Refusal{fmt.Errorf(format, args...)} }

func (r *Refusal) Error() string { return r.err.Error() }
func (r *Refusal) Unwrap() error { return r.err }
