package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newCheckCommand(s *cli.Streams) *cobra.Command {
	o := &studies.CheckOptions{}
	cmd := &cobra.Command{
		Use:   "check <scenario>...",
		Short: "Test that scenarios teach what they claim",
		Long: `Run scenarios with several seeds, and once more without their steps, to test
that they teach what they claim:

Each expectation must hold with every seed, and fail when the steps are left
out. Those that hold in both cases, such as "the application never stops", need
steady: true.

For each question, an expectation must show the answer, and only after the
question was asked. If the question has at: and holds:, times: or prints:, the
right choice must fit the run, and no other may.

A drill must fail if the learner does nothing, but no entry of harm may. Each of
its solutions must earn all points, and each of its wrong ways must fail because
of the entry that it names. Tricks that do not do the task, such as a forged
status, must not earn any points. An entry that trusts what anybody can write
into the API gets a warning.

Every problem is reported with its place in the file and a way to fix it. The
exit status is then 1.`,
		Example: `  # Does my scenario teach what it claims?
  $ ksim check mine.yaml
  # The same with more seeds
  $ ksim check mine.yaml --seeds 20
  # Several scenarios, for a program to read
  $ ksim check node-failure quorum-loss -o json`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	cli.CountVar(flags, &o.Seeds, "seeds", 5, "run with this many seeds, beginning with the scenario's own")
	addOutputFlag(cmd, &o.Output, "text", "json")
	return cmd
}
