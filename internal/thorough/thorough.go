// Package thorough controls how exhaustively tests run. The environment variable KSIM_TESTS selects one of three suites:
//
//   - If it is unset, `go test ./...` skips slow tests and samples large families of similar cases.
//   - KSIM_TESTS=all runs everything, which can take an hour on two cores.
//   - KSIM_TESTS=ci is like all, but samples the largest families and skips the slowest tests. It includes the whole default suite, so
//     that CI needs to run only one.
//
// Start reading at SkipUnlessFullSuite.
package thorough

import (
	"flag"
	"fmt"
	"hash/fnv"
	"os"
	"strings"
	"testing"
)

// selectedSuite returns the value of KSIM_TESTS. It panics on an unknown one, which would otherwise skip the slow tests unnoticed.
func selectedSuite() string {
	suite := os.Getenv("KSIM_TESTS")
	if suite != "" && suite != "ci" && suite != "all" {
		panic(fmt.Sprintf("KSIM_TESTS: %q, want all, ci or nothing", suite))
	}
	return suite
}

// FullSuiteEnabled reports whether the slow tests are enabled, with KSIM_TESTS=all or KSIM_TESTS=ci.
func FullSuiteEnabled() bool { return selectedSuite() != "" }

// BySuite returns the value for the selected suite, such as a number of seeds.
func BySuite[T any](inDefault, inCI, inAll T) T {
	switch selectedSuite() {
	case "ci":
		return inCI
	case "all":
		return inAll
	}
	return inDefault
}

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

// SkipUnlessAll skips a test unless KSIM_TESTS is all. It is for tests that take about half a minute or more, too long for every push.
func SkipUnlessAll(t *testing.T) {
	t.Helper()
	if selectedSuite() != "all" {
		t.Skip("only with KSIM_TESTS=all")
	}
}

// SkipUnlessSampled runs about one in n tests and skips the rest, unless the full test suite is enabled. The choice depends only on
// the test's name, so adding a test does not affect the others. Subtests that are selected with -run, as in
// -run TestX/name, are not skipped.
func SkipUnlessSampled(n uint32, t *testing.T) {
	t.Helper()
	if !isSampled(n, t) {
		SkipUnlessFullSuite(t)
	}
}

// SkipUnlessSampledWithCI is like SkipUnlessSampled, for families that are too large for CI. If KSIM_TESTS is ci, it runs about one in
// nInCI tests. nInCI must divide n, so that this sample includes that of the default suite.
func SkipUnlessSampledWithCI(n, nInCI uint32, t *testing.T) {
	t.Helper()
	if n%nInCI != 0 {
		t.Fatalf("nInCI is %d, which does not divide %d", nInCI, n)
	}
	if !isSampled(BySuite(n, nInCI, 1), t) {
		t.Skip("only with KSIM_TESTS=all")
	}
}

func isSampled(n uint32, t *testing.T) bool {
	if selected := flag.Lookup("test.run"); selected != nil && strings.Contains(selected.Value.String(), "/") {
		return true
	}
	name := fnv.New32a()
	_, _ = name.Write([]byte(t.Name()))
	return name.Sum32()%n == 0
}
