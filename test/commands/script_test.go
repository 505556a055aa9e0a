package commands

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"ksim/internal/thorough"
)

var updateGoldenFlag = flag.Bool("update", false, "write the expected outputs anew; read the difference before keeping it")

// TestScripts runs the command-line tests in testdata. Each file name starts with the subcommand that it tests.
func TestScripts(t *testing.T) {
	binDir := buildCommand(t)
	testscript.Run(t, testscript.Params{
		Dir:                "testdata",
		UpdateScripts:      *updateGoldenFlag,
		RequireUniqueNames: true,
		Condition:          evaluateCondition,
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

// evaluateCondition evaluates the conditions that select a suite: [full] holds if KSIM_TESTS is all or ci, and [all] only if it is all.
func evaluateCondition(name string) (bool, error) {
	switch name {
	case "full":
		return thorough.FullSuiteEnabled(), nil
	case "all":
		return thorough.BySuite(false, false, true), nil
	}
	return false, fmt.Errorf("unknown condition %q", name)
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
