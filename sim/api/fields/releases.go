package fields

import (
	_ "embed"
	"reflect"
	"strconv"
	"strings"
)

// neverEnabledMinor is the placeholder release for a feature that no release enables by default.
const neverEnabledMinor = 1 << 30

// restartRulesAlphaMinor is the only minor release in which the feature gate ContainerRestartRules is off.
const restartRulesAlphaMinor = 34

// fieldHistory says which releases have a field. The zero value means all.
type fieldHistory struct {
	addedMinor   int // the first minor release whose API has the field
	enabledMinor int // the first minor release that keeps the field without a feature gate being set
}

// apiType names a type of k8s.io/api by the folder of its group, such as core, and its own name.
type apiType struct{ group, name string }

//go:embed releases.txt
var historyTableText string

// historyTable holds the fields that some releases lack or drop, by type and JSON name. tools/apifields generates it.
var historyTable = parseHistoryTable(historyTableText)

func parseHistoryTable(text string) map[apiType]map[string]fieldHistory {
	table := map[apiType]map[string]fieldHistory{}
	for line := range strings.Lines(text) {
		if line[0] == '#' {
			continue
		}
		columns := strings.Fields(line)
		t := apiType{columns[0], columns[1]}
		if table[t] == nil {
			table[t] = map[string]fieldHistory{}
		}
		table[t][columns[2]] = fieldHistory{parseMinor(columns[3]), parseMinor(columns[4])}
	}
	return table
}

func parseMinor(text string) int {
	if text == "never" {
		return neverEnabledMinor
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		panic(err) // cannot fail: the table is embedded and parsed by the tests
	}
	return n
}

// apiTypeOf returns the name of a Go type in the table. ok is false if the type is not from k8s.io/api.
func apiTypeOf(t reflect.Type) (name apiType, ok bool) {
	path, ok := strings.CutPrefix(t.PkgPath(), "k8s.io/api/")
	group, _, _ := strings.Cut(path, "/")
	return apiType{group, t.Name()}, ok
}

// ExistsInRelease reports whether a release's API has the field with the given JSON name. t is the struct that declares the
// field.
func ExistsInRelease(t reflect.Type, name string, minor int) bool {
	declaredIn, _ := apiTypeOf(t)
	return historyTable[declaredIn][name].addedMinor <= minor
}

// IsEnabled reports whether a release has the field of struct T with the given JSON name, and its feature is on by default.
func IsEnabled[T any](name string, minor int) bool {
	declaredIn, _ := apiTypeOf(reflect.TypeFor[T]())
	return historyTable[declaredIn][name].enabledMinor <= minor
}

// isGatedOff reports whether a release has the field of struct T with the given JSON name, but its feature is off by default.
func isGatedOff[T any](name string, minor int) bool {
	return ExistsInRelease(reflect.TypeFor[T](), name, minor) && !IsEnabled[T](name, minor)
}
