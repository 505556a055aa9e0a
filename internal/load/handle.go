package load

import "ksim/internal/scenario"

// ScenarioHandle hides a parsed scenario inside a public type. ksim.Scenario embeds it, so that other packages of this module can
// reach the scenario with UnwrapScenario while importers cannot.
type ScenarioHandle struct{ parsedScenario *scenario.Scenario }

// WrapScenario returns a ScenarioHandle that holds the parsed scenario s.
func WrapScenario(s *scenario.Scenario) ScenarioHandle { return ScenarioHandle{parsedScenario: s} }

// UnwrapScenario returns the scenario in a value that embeds a ScenarioHandle, or nil for a zero ScenarioHandle.
func UnwrapScenario(holder interface{ unwrap() *scenario.Scenario }) *scenario.Scenario {
	return holder.unwrap()
}

func (h ScenarioHandle) unwrap() *scenario.Scenario { return h.parsedScenario }
