package load

import "ksim/internal/scenario"

// Handle hides a parsed scenario inside a public type. ksim.Scenario embeds it, so that other packages of this module
// can reach the scenario with Unwrap while importers cannot.
type Handle struct{ parsed *scenario.Scenario }

// Wrap returns a Handle that holds the parsed scenario s.
func Wrap(s *scenario.Scenario) Handle { return Handle{parsed: s} }

// Unwrap returns the scenario in a value that embeds a Handle, or nil for a zero Handle.
func Unwrap(holder interface{ unwrap() *scenario.Scenario }) *scenario.Scenario {
	return holder.unwrap()
}

func (h Handle) unwrap() *scenario.Scenario { return h.parsed }
