package main

import (
	"flag"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

var updateGoldenFlag = flag.Bool("update", false, "write the expected outputs anew; read the difference before keeping it")

// TestMain puts this test binary on the PATH as ksim, for the tests that need a separate process.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"ksim": main})
}
