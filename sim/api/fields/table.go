package fields

import (
	_ "embed"
	"strconv"
	"strings"
)

// supportLevel says how ksim treats a field.
type verdict uint8

const (
	acts     verdict = iota + 1 // ksim acts on the field; its nested fields have their own rows
	harmless                    // irrelevant in a simulation, for example because containers run no code and images are not pulled
	warns                       // ksim ignores the field and warns, because a real cluster would behave differently
)

// neverEnabled is the placeholder release for a feature that no release enables by default.
const never = 1 << 30

// row is the field table's entry for one field.
type row struct {
	verdict verdict
	known   int      // first minor release whose API has the field; 0 means all
	on      int      // first minor release that accepts the field without a feature gate; 0 means the same as addedMinor
	unless  []string // values that match what ksim does anyway and need no warning
	why     string   // user-facing explanation of the behavior that is missing
}

//go:embed table.txt
var written string

// table maps a type name and a JSON field name to the field's row. The format is described in table.txt.
var table = parse(written)

func parse(text string) map[string]map[string]row {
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
			r.verdict = acts
		case "harmless":
			r.verdict = harmless
		case "warns":
			r.verdict = warns
		case "known":
			r.known = minor(value)
		case "on":
			r.on = minor(value)
		case "unless":
			r.unless = strings.Split(value, ",")
		default:
			r.why = strings.Join(words[i:], " ")
			return r
		}
	}
	return r
}

func minor(text string) int {
	if text == "never" {
		return never
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		panic(err) // cannot fail: the table is embedded and parsed by the tests
	}
	return n
}
