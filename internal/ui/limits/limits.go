// Package limits decides which commands run in a child process with memory and CPU time limits (see ksim help limits).
// The limits themselves are applied by internal/host/rlimit.
package limits

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ksim/internal/host/rlimit"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
)

// ForUntrustedInput returns the limits of a command that reads files. It may use 1 GiB of memory plus 512 MiB per processor,
// but at most three quarters of the installed memory.
func ForUntrustedInput() rlimit.Limits {
	memory := int64(1<<30 + runtime.GOMAXPROCS(0)*512<<20)
	if installed := rlimit.TotalMemory(); installed > 0 {
		memory = min(memory, installed/4*3)
	}
	return rlimit.Limits{Memory: memory, CPUTime: 10 * time.Minute}
}

// RunInLimitedProcess runs the command in a child process with resource limits if it reads files, because those may be untrusted.
// It then returns a cli.StatusError with the child's exit status, even if that is 0, so that the command does not run
// again in this process. It returns nil if the command is to run here.
func RunInLimitedProcess(s *cli.Streams, c *cobra.Command, args []string) error {
	// grade limits its own workers, and the other commands run for as long as the user wants.
	unlimited := []string{grading.WorkerCommand, "grade", "play", "serve", "test"}
	if s.Stdout == nil || rlimit.ShouldRunInProcess() || slices.Contains(unlimited, c.Name()) {
		return nil
	}
	files := commandInputFiles(s, c, args)
	if len(files) == 0 {
		return nil
	}
	limits := ForUntrustedInput()
	if isLongRunning(c) {
		limits.CPUTime = 0
	}
	child, err := rlimit.Start(os.Args[1:], limits, rlimit.InheritStdio)
	if err != nil { // on platforms without child processes, the command runs without limits
		return nil
	}
	err = child.Wait()
	var over *rlimit.LimitError
	if errors.As(err, &over) {
		return fmt.Errorf("%s: killed because %v. If you trust the file, see ksim help limits",
			strings.Join(files, ", "), over)
	}
	if err != nil {
		return cli.InternalError(err)
	}
	return cli.ExitStatus(child.ExitStatus())
}

// commandInputFiles returns the files that a command line names, and standard input if it is a script.
func commandInputFiles(s *cli.Streams, c *cobra.Command, args []string) (files []string) {
	if slices.Contains([]string{"shell", "drill", "learn"}, c.Name()) && !c.Flags().Changed("session") {
		if s.InIsTerminal {
			return nil
		}
		files = append(files, cli.StdinDisplayName)
	}
	words := slices.Clone(args)
	for _, flag := range cli.ChangedFlags(c) {
		_, value, _ := strings.Cut(flag, "=")
		words = append(words, value)
	}
	for _, word := range words {
		file := cli.ScenarioNameInArg(word)
		if _, err := os.Stat(file); err == nil && cli.IsFile(file) {
			files = append(files, file)
		}
	}
	return files
}

// isLongRunning reports whether a command repeats runs and is therefore expected to take long.
func isLongRunning(c *cobra.Command) bool {
	given := func(flag string) bool { return c.Flags().Changed(flag) }
	is := func(name string) bool { return slices.Contains(strings.Fields(c.CommandPath()), name) }
	return slices.ContainsFunc([]string{"runs", "seeds", "budget", "experiment", "class", "results"}, given) ||
		slices.ContainsFunc([]string{"sweep", "shrink", "topology", "whatif"}, is)
}
