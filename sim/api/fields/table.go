package fields

import (
	_ "embed"
	"strings"
)

// supportLevel says how ksim treats a field.
type supportLevel uint8

const (
	supportModeled supportLevel = iota + 1 // ksim acts on the field; its nested fields have their own rows
	// irrelevant in a simulation, for example because containers run no code and images are not pulled
	supportIrrelevant
	supportUnmodeled // ksim ignores the field and warns, because a real cluster would behave differently
)

// fieldSupport is the field table's entry for one field.
type fieldSupport struct {
	level           supportLevel
	noOpValues      []string // values that match what ksim does anyway and need no warning
	unmodeledReason string   // user-facing explanation of the behavior that is missing
}

//go:embed table.txt
var supportTableText string

// supportTable maps a type name and a JSON field name to the field's row. The format is described in table.txt.
var supportTable = parseSupportTable(supportTableText)

func parseSupportTable(text string) map[string]map[string]fieldSupport {
	types := map[string]map[string]fieldSupport{}
	var current map[string]fieldSupport
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0, line[0] == '#':
		case line[0] != ' ':
			current = map[string]fieldSupport{}
			types[words[0]] = current
		default:
			current[words[0]] = parseSupportRow(words[1:])
		}
	}
	return types
}

func parseSupportRow(words []string) fieldSupport {
	var r fieldSupport
	for i, word := range words {
		name, value, _ := strings.Cut(word, "=")
		switch name {
		case "acts":
			r.level = supportModeled
		case "harmless":
			r.level = supportIrrelevant
		case "warns":
			r.level = supportUnmodeled
		case "unless":
			r.noOpValues = strings.Split(value, ",")
		default:
			r.unmodeledReason = strings.Join(words[i:], " ")
			return r
		}
	}
	return r
}
