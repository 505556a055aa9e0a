package main

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
)

var updateGoldenFlag = flag.Bool("update", false, "write the expected outputs anew; read the difference before keeping it")

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"ksim": main})
}

// TestScripts runs the command-line tests in testdata/script. Each file name starts with the subcommand that it tests.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Files:               scriptsToRun(t),
		UpdateScripts:       *updateGoldenFlag,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Condition:           func(name string) (bool, error) { return name == "all" && thorough.FullSuiteEnabled(), nil },
		Setup: func(env *testscript.Env) error {
			env.Setenv("COLUMNS", "80")
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"status":   cmdExpectExitStatus,
			"timeless": cmdStripWallTime,
			"grow":     cmdCreateLargeFile,
			"snapshot": cmdWriteEtcdSnapshot,
			"example":  cmdExtractDocExample,
		},
	})
}

// scriptsToRun returns the paths of the scripts. CI also runs the default suite, so its own suite needs only the scripts that test the
// condition [all].
func scriptsToRun(t *testing.T) []string {
	paths, err := filepath.Glob("testdata/script/*.txtar")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	if !thorough.IsCISuite() {
		return paths
	}
	return slices.DeleteFunc(paths, func(path string) bool {
		script, err := os.ReadFile(path)
		require.NoError(t, err)
		return !bytes.Contains(script, []byte("[all]")) && !bytes.Contains(script, []byte("[!all]"))
	})
}

// cmdExpectExitStatus is a testscript command that runs a program and requires an exit status, as in "status 2 ksim run nothing".
func cmdExpectExitStatus(ts *testscript.TestScript, _ bool, args []string) {
	err := ts.Exec(args[1], args[2:]...)
	got := "0"
	if err != nil {
		got = strings.TrimPrefix(err.Error(), "exit status ")
	}
	if got != args[0] {
		ts.Fatalf("exit status %s, want %s", got, args[0])
	}
}

// cmdStripWallTime is a testscript command that copies a report without its nondeterministic wall time, as in "timeless
// stdout report.txt".
func cmdStripWallTime(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(stripWallTime(ts.ReadFile(args[0]))), 0o644))
}

// stripWallTime removes the wall time from a report's verdict line.
func stripWallTime(report string) string {
	lines := strings.Split(report, "\n")
	for i, line := range lines {
		if before, _, ok := strings.Cut(line, " in "); ok && strings.Contains(before, "  simulated ") {
			lines[i] = before
		}
	}
	return strings.Join(lines, "\n")
}

// cmdCreateLargeFile is a testscript command that creates a file of at least the given size in bytes, as in "grow big.yaml
// 10000000".
func cmdCreateLargeFile(ts *testscript.TestScript, _ bool, args []string) {
	const line = "# a line of forty characters, and again.\n"
	size := 0
	for _, digit := range args[1] {
		size = size*10 + int(digit-'0')
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(strings.Repeat(line, size/len(line)+1)), 0o644))
}
