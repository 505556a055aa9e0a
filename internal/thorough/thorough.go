// Package thorough decides how much tests play. `go test ./...` takes less than two minutes: it leaves out what takes
// many seconds, and plays only some of many cases of one kind. CI plays everything: KSIM_TESTS=all go test ./...
//
// Start reading at Skip.
package thorough

import (
	"hash/fnv"
	"os"
	"testing"
)

// All reports whether the tests play everything.
func All() bool { return os.Getenv("KSIM_TESTS") == "all" }

// Without returns the mechanism that a test should switch off with sim.Kernel.Break, to show that it notices; "" if
// there is none. test/scenarios/mechanisms_test.go sets it.
func Without() string { return os.Getenv("KSIM_WITHOUT") }

// Skip skips a test that takes many seconds.
func Skip(t *testing.T) {
	t.Helper()
	if !All() {
		t.Skip("only with KSIM_TESTS=all")
	}
}

// OneOf runs about one test in n, and skips the others. The test's name decides, so adding a test changes nothing for
// the rest.
func OneOf(n uint32, t *testing.T) {
	t.Helper()
	name := fnv.New32a()
	_, _ = name.Write([]byte(t.Name()))
	if name.Sum32()%n > 0 {
		Skip(t)
	}
}
