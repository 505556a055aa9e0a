// Command ksim simulates Kubernetes clusters under failure.
//
// Each subcommand has a file here with its help text and flags. What the commands do is in internal/ui, except for
// grade, which is in internal/teach/grading.
package main

import (
	"errors"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"ksim/internal/host/files"
	_ "ksim/internal/host/memory/tuned" // tunes the garbage collector
	"ksim/internal/host/rlimit"
	"ksim/internal/host/version"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/limits"
)

// The Kubernetes libraries log errors to stderr, for example when a client sends a malformed object. That would corrupt
// the terminal UI, so their error handlers are disabled.
func init() { utilruntime.ErrorHandlers = nil }

func main() {
	rlimit.InitChild()
	os.Exit(Main(os.Args[1:], cli.SystemStreams()))
}

// Main runs one command line and returns the exit status. If the command panics, its deferred calls save the user's
// work and Main returns cli.ExitInternal.
func Main(args []string, s *cli.Streams) (status int) {
	defer func() {
		if r := recover(); r != nil {
			s.PrintNote("ksim failed: %v\n%s", r, debug.Stack())
			status = cli.ExitInternal
		}
	}()
	s.Interrupts = &cli.InterruptRouter{
		// A child process with resource limits may get one Ctrl-C twice: from the terminal, and forwarded by its parent. It
		// ignores repeats, and the parent ends it on the second Ctrl-C. On Windows the parent can do neither.
		IgnoreRepeats: rlimit.IsChild() && runtime.GOOS != "windows",
	}
	s.Interrupts.Watch(func() { s.Abort(cli.ErrInterrupted) })
	root := newRootCommand(s, args)
	err := root.Execute()
	if s.Stdout != nil && errors.Is(s.Stdout.Err, syscall.EPIPE) && err == nil { // The command has ignored SIGPIPE to finish its files.
		return cli.ExitBrokenPipe
	}
	if s.Stdout != nil && s.Stdout.Err != nil {
		s.PrintNote("ksim: the output is incomplete: %s", files.ErrorTextWithoutPath(s.Stdout.Err))
		return cli.ExitInternal
	}
	if err != nil && err.Error() != "" {
		s.PrintNote("%v", err)
	}
	return s.Interrupts.ExitStatus(err)
}

// reportsPartialResults reports whether a command prints the finished part of its work when it is interrupted.
func reportsPartialResults(cmd *cobra.Command) bool {
	return slices.Contains([]string{"run", "sweep", "whatif", "compare", "check", "shrink", "grade"}, cmd.Name())
}

// newRootCommand returns the tree of all commands, ready to execute the given command line.
func newRootCommand(s *cli.Streams, commandLine []string) *cobra.Command {
	root := &cobra.Command{
		Use:   "ksim",
		Short: "Simulate Kubernetes clusters under failure",
		Long: `ksim simulates whole Kubernetes clusters in one process and in virtual time:
machines, disks, network, etcd, control plane, kubelets and pods. It shows what
happens when parts of a cluster fail: which component notices and when, which
setting controls the timing, and where pods are replaced.

All times and durations are in virtual time. Ten virtual minutes take a fraction
of a second.

To begin, type "ksim learn".`,
		Version:       version.Current(),
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if err := refuseEmptyFlags(cmd); err != nil {
				return err
			}
			if !rlimit.IsChild() { // The parent has already warned.
				warnAboutRepeatedFlags(s, cmd, commandLine)
			}
			if s.Stdout != nil && reportsPartialResults(cmd) { // Stdout is nil in tests that share their process with other commands.
				s.Interrupts.WatchSIGTERM()
			}
			return limits.RunInLimitedProcess(s, cmd, args)
		},
	}
	root.SetArgs(commandLine)
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)

	// The first group holds the commands that learners, instructors and cluster planners use most.
	addCommandGroup(root, &cobra.Group{ID: "main", Title: "Main Commands:"},
		newLearnCommand(s),
		newPlayCommand(s),
		newDrillCommand(s),
		newListCommand(s),
		newRunCommand(s),
		newGradeCommand(s),
		newWhatifCommand(s),
		newTopologyCommand(s),
	)
	addCommandGroup(root, &cobra.Group{ID: "explore", Title: "Explore and Test a Cluster:"},
		newShellCommand(s),
		newWhyCommand(s),
		newServeCommand(s),
		newTestCommand(s),
	)
	addCommandGroup(root, &cobra.Group{ID: "compare", Title: "Compare Runs:"},
		newSweepCommand(s),
		newVerifyCommand(s),
	)
	addCommandGroup(root, &cobra.Group{ID: "write", Title: "Write Scenarios:"},
		newNewCommand(s),
		newShowCommand(s),
		newLintCommand(s),
		newCheckCommand(s),
		newShrinkCommand(s),
		newSchemaCommand(s),
		newSealCommand(s),
		newSiteCommand(s),
	)
	root.AddCommand(newVersionCommand(s), newGradeWorkerCommand(s), newRemovedMergeCommand())
	root.AddCommand(newHelpTopics()...)
	addHelpAndCompletion(root)
	return root
}

// addCommandGroup adds commands that --help lists under one heading.
func addCommandGroup(root *cobra.Command, group *cobra.Group, commands ...*cobra.Command) {
	root.AddGroup(group)
	for _, cmd := range commands {
		cmd.GroupID = group.ID
		root.AddCommand(cmd)
	}
}
