package fields

import (
	_ "embed"
	"strconv"
	"strings"
)

// supportLevel says how ksim treats a field.
type supportLevel uint8

const (
	modeled supportLevel = iota + 1 // ksim acts on the field; its nested fields have their own rows
	// irrelevant in a simulation, for example because containers run no code and images are not pulled
	harmless
	unmodeled // ksim ignores the field and warns, because a real cluster would behave differently
)

// neverEnabled is the placeholder release for a feature that no release enables by default.
const neverEnabled = 1 << 30

// row is the field table's entry for one field.
type row struct {
	support      supportLevel
	addedMinor   int      // first minor release whose API has the field; 0 means all
	enabledMinor int      // first minor release that accepts the field without a feature gate; 0 means the same as addedMinor
	noOpValues   []string // values that match what ksim does anyway and need no warning
	reason       string   // user-facing explanation of the behavior that is missing
}

//go:embed table.txt
var tableText string

// table maps a type name and a JSON field name to the field's row. The format is described in table.txt.
var table = parseTable(tableText)

func parseTable(text string) map[string]map[string]row {
	types := map[string]map[string]row{}
	var current map[string]row
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0, line[0] == '#':
		case line[0] != ' ':
			current = map[string]row{}
			types[words[0]] = current
		default:
			current[words[0]] = parseRow(words[1:])
		}
	}
	return types
}

func parseRow(words []string) row {
	var r row
	for i, word := range words {
		name, value, _ := strings.Cut(word, "=")
		switch name {
		case "acts":
			r.support = modeled
		case "harmless":
			r.support = harmless
		case "warns":
			r.support = unmodeled
		case "known":
			r.addedMinor = parseMinor(value)
		case "on":
			r.enabledMinor = parseMinor(value)
		case "unless":
			r.noOpValues = strings.Split(value, ",")
		default:
			r.reason = strings.Join(words[i:], " ")
			return r
		}
	}
	return r
}

func parseMinor(text string) int {
	if text == "never" {
		return neverEnabled
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		panic(err) // cannot fail: the table is embedded and parsed by the tests
	}
	return n
}
