// Package thorough controls how exhaustively tests run. By default, `go test ./...` takes only a few minutes because
// it skips slow tests and samples large families of similar cases. CI runs everything with KSIM_TESTS=all go test ./...
//
// Start reading at SkipUnlessFullSuite.
package thorough

import (
	"flag"
	"hash/fnv"
	"os"
	"strings"
	"testing"
)

// FullSuiteEnabled reports whether the full test suite is enabled with KSIM_TESTS=all.
func FullSuiteEnabled() bool { return os.Getenv("KSIM_TESTS") == "all" }

// MechanismToDisable returns the name of the mechanism that a test should disable with sim.Kernel.DisableMechanism to prove
// that the test can fail, or "" if there is none. It is set by test/scenarios/mechanisms_test.go.
func MechanismToDisable() string { return os.Getenv("KSIM_WITHOUT") }

// SkipUnlessFullSuite skips a slow test unless the full test suite is enabled.
func SkipUnlessFullSuite(t *testing.T) {
	t.Helper()
	if !FullSuiteEnabled() {
		t.Skip("only with KSIM_TESTS=all")
	}
}

// SkipUnlessSampled runs about one in n tests and skips the rest, unless the full test suite is enabled. The choice depends only on
// the test's name, so adding a test does not affect the others. Subtests that are selected with -run, as in
// -run TestX/name, are not skipped.
func SkipUnlessSampled(n uint32, t *testing.T) {
	t.Helper()
	if selected := flag.Lookup("test.run"); selected != nil && strings.Contains(selected.Value.String(), "/") {
		return
	}
	name := fnv.New32a()
	_, _ = name.Write([]byte(t.Name()))
	if name.Sum32()%n > 0 {
		SkipUnlessFullSuite(t)
	}
}
