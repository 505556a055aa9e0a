package cli

import (
	"ksim/internal/report/printable"
	"ksim/internal/scenario/runner"
)

// PrintNotices writes a line for each notice to standard error. It is for commands whose output has no place for them.
// scenario names the scenario whose runs gave the notices.
func (s *Streams) PrintNotices(scenario string, notices []runner.Notice) {
	for _, n := range notices {
		s.PrintNote("%s", printable.EscapeLine(scenario+": not modelled: "+n.String()))
	}
}

// StrictOption holds the flag --strict, which makes a command fail if its input uses something that ksim does not model.
type StrictOption struct{ Strict bool }

// CheckNotices returns an error with the status ExitFailed if --strict is given and there are notices. The caller must
// have shown them.
func (o *StrictOption) CheckNotices(notices []runner.Notice) error {
	if !o.Strict || len(notices) == 0 {
		return nil
	}
	if len(notices) == 1 {
		return StatusErrorf(ExitFailed, "--strict: one input is not modelled")
	}
	return StatusErrorf(ExitFailed, "--strict: %d inputs are not modelled", len(notices))
}
