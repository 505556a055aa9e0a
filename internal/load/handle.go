package load

import "ksim/internal/scenario"

// Handle hides a parsed scenario inside a public type. ksim.Scenario embeds it, so that other packages of this module
// can reach the scenario with Unwrap while importers cannot.
type Handle struct{ parsedScenario *scenario.Scenario }

// WrapScenario returns a Handle that holds the parsed scenario s.
func WrapScenario(s *scenario.Scenario) Handle { return Handle{parsedScenario: s} }

// UnwrapScenario returns the scenario in a value that embeds a Handle, or nil for a zero Handle.
func UnwrapScenario(holder interface{ unwrap() *scenario.Scenario }) *scenario.Scenario {
	return holder.unwrap()
}

func (h Handle) unwrap() *scenario.Scenario { return h.parsedScenario }
