package commands

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
)

var updateGoldenFlag = flag.Bool("update", false, "write the expected outputs anew; read the difference before keeping it")

// TestScripts runs the command-line tests in testdata. Each file name starts with the subcommand that it tests.
func TestScripts(t *testing.T) {
	binDir := buildCommand(t)
	testscript.Run(t, testscript.Params{
		Files:              scriptsToRun(t),
		UpdateScripts:      *updateGoldenFlag,
		RequireUniqueNames: true,
		Condition:          func(name string) (bool, error) { return name == "all" && thorough.FullSuiteEnabled(), nil },
		Setup: func(env *testscript.Env) error {
			env.Setenv("COLUMNS", "80")
			env.Setenv("PATH", binDir+string(filepath.ListSeparator)+env.Getenv("PATH"))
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
	paths, err := filepath.Glob("testdata/*.txtar")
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
	report := wallTimePattern.ReplaceAllString(ts.ReadFile(args[0]), "$1")
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(report), 0o644))
}

// wallTimePattern matches the end of a report's verdict line. Its group is the part before the wall time.
var wallTimePattern = regexp.MustCompile(`(  simulated .*?) in .*`)

// cmdCreateLargeFile is a testscript command that creates a file of at least the given size in bytes, as in "grow big.yaml
// 10000000".
func cmdCreateLargeFile(ts *testscript.TestScript, _ bool, args []string) {
	const line = "# a line of forty characters, and again.\n"
	size, err := strconv.Atoi(args[1])
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(strings.Repeat(line, size/len(line)+1)), 0o644))
}
