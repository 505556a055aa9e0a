// Package limits decides how much memory and CPU time a command may use, and whether it runs in a child process (see ksim help
// limits).
// The limits themselves are applied by internal/host/rlimit.
package limits

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ksim/internal/host/files"
	"ksim/internal/host/memory"
	"ksim/internal/host/rlimit"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
)

// ForUntrustedSession returns the limits of a command that replays a session, which somebody else may have written.
func ForUntrustedSession() rlimit.Limits {
	return rlimit.Limits{Memory: 2 << 30, CPUTime: 10 * time.Minute}
}

// minChildMemory is the lowest memory limit of a child process, in bytes. The kernel also counts memory that Go has only
// reserved, so a child could not start with much less. A lower limit is enforced only by package memory, not by the kernel.
const minChildMemory = 1 << 30

// RunInLimitedProcess tells package memory how much the command may use. If the command reads files, it runs it in a child
// process with that limit, because a Go program cannot report by itself that an allocation has failed.
// It then returns a cli.StatusError with the child's exit status, even if that is 0, so that the command does not run
// again in this process. It returns nil if the command is to run here.
func RunInLimitedProcess(s *cli.Streams, c *cobra.Command, args []string) error {
	// grade applies limits to its own workers, and reads only files of bounded size.
	if s.Stdout == nil || c.Name() == "help" || c.Name() == "grade" {
		return nil
	}
	usable, err := rlimit.UsableMemory()
	if err != nil {
		return err
	}
	memory.SetLimit(usable)
	files.SetMemoryLimit(usable)
	// These commands run for as long as the user wants.
	unlimited := []string{grading.WorkerCommand, "play", "serve", "test"}
	if rlimit.ShouldRunInProcess() || slices.Contains(unlimited, c.Name()) {
		return nil
	}
	inputs := commandInputFiles(s, c, args)
	limits := rlimit.Limits{Memory: max(usable, minChildMemory)}
	if c.Name() == "drill" && c.Flags().Changed("session") {
		limits = ForUntrustedSession()
	} else if usable == 0 {
		return nil
	}
	if len(inputs) == 0 {
		return nil
	}
	if i := slices.IndexFunc(inputs, rlimit.IsReservedPath); i >= 0 {
		return fmt.Errorf("%s: ksim uses this file descriptor itself; use a higher one, or - for standard input", inputs[i])
	}
	child, err := rlimit.Start(os.Args[1:], limits, rlimit.InheritStdio)
	if err != nil { // on platforms without child processes, the command runs without limits
		return nil
	}
	if !hasPrompt(c) { // Do not forward Ctrl-C to a child with a prompt: it would interrupt only the script's current command.
		defer s.Interrupts.OnFirstInterrupt(func() bool {
			// Forward the signal: Ctrl-C at a terminal also reaches the child, but kill(1) does not. On Windows this call fails, which is
			// harmless because interrupts there come only from the terminal.
			_ = child.Process.Signal(s.Interrupts.Signal())
			return true
		})()
	}
	err = child.Wait()
	var over *rlimit.LimitError
	switch names := strings.Join(inputs, ", "); {
	case errors.As(err, &over):
		s.EraseProgress()
		return fmt.Errorf("%s: stopped because %v (see ksim help limits)", names, over)
	case errors.Is(err, rlimit.ErrKilled):
		s.EraseProgress()
		// The input is not to blame, so the status must be one for which a batch system tries again.
		return cli.StatusErrorf(cli.ExitInternal, "%s: %v, probably because the machine ran out of memory (see ksim help limits)", names, err)
	case err != nil:
		return cli.InternalError(err)
	}
	return cli.ExitStatus(child.ExitStatus())
}

// hasPrompt reports whether a command reads simulated commands from standard input.
func hasPrompt(c *cobra.Command) bool {
	return slices.Contains([]string{"shell", "drill", "learn"}, c.Name())
}

// commandInputFiles returns the files that a command line names, and standard input if it is named as "-" or is a script.
func commandInputFiles(s *cli.Streams, c *cobra.Command, args []string) (inputs []string) {
	if hasPrompt(c) && !c.Flags().Changed("session") {
		if s.InIsTerminal {
			return nil
		}
		inputs = append(inputs, cli.StdinDisplayName)
	}
	words := slices.Clone(args)
	for _, flag := range cli.ChangedFlags(c) {
		_, value, _ := strings.Cut(flag, "=")
		words = append(words, value)
	}
	for _, word := range words {
		file := cli.ScenarioNameInArg(word)
		if _, err := os.Stat(file); err == nil && cli.IsFileArg(file) {
			inputs = append(inputs, file)
		} else if file == "-" {
			inputs = append(inputs, cli.StdinDisplayName)
		}
	}
	return inputs
}
