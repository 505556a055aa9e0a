package flagtable

import (
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

//go:embed gates.txt
var gatesText string

// gateStates maps each feature gate to its states, one per release. The special key "minor" lists those releases.
var gateStates = func() map[string][]string {
	states := map[string][]string{}
	for _, row := range splitRows(gatesText) {
		states[row[0]] = row[1:]
	}
	return states
}()

// ChangedGates parses a list such as "Name=true,Other=false" as a minor release does (component-base
// featuregate/feature_gate.go, v0.36), and returns the names of the gates that it may change from their defaults. In a
// release whose gates are not listed, every name is accepted and returned.
func ChangedGates(list string, minor int) (names []string, err error) {
	column := slices.Index(gateStates["minor"], strconv.Itoa(minor))
	for pair := range strings.SplitSeq(list, ",") {
		if pair == "" {
			continue
		}
		name, value, isPair := strings.Cut(strings.TrimPrefix(strings.TrimSpace(pair), "kube:"), "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !isPair {
			return nil, fmt.Errorf("missing bool value for %s", name)
		}
		on, err := strconv.ParseBool(value)
		if err != nil {
			return nil, fmt.Errorf("invalid value of %s=%s, err: %w", name, value, err)
		}
		state := "-"
		switch {
		case column < 0 || name == "AllAlpha" || name == "AllBeta":
			state = "?"
		case gateStates[name] != nil && name != "minor":
			state = gateStates[name][column]
		}
		byDefault, locked := strings.CutSuffix(state, "!")
		switch {
		case state == "-":
			return nil, fmt.Errorf("unrecognized feature gate: %s", name)
		case byDefault == strconv.FormatBool(on):
		case locked:
			return nil, fmt.Errorf("cannot set feature gate %s to %t, feature is locked to %s", name, on, byDefault)
		default:
			names = append(names, name)
		}
	}
	return names, nil
}
