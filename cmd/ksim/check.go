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

For each question, the run must show the answer, and only after the question was
asked: by an expectation, or by holds: or prints:. If the question has at: and
holds:, times: or prints:, only the correct choice may match the run.

A drill must fail if the learner does nothing, but without violating any entry
under harm:. Each of its solutions must earn all points without being marked for
review, and each of its wrong solutions must fail on the entry that it names.
Cheats that avoid the task, such as a forged status, must not earn any points,
alone or after a wrong solution. An entry that trusts what anybody can write
into the API gets a warning.

Seeds are added until each value under vary: has been played at least once.

The file of a root cause is tested in incidents of its own, in each kind of
cluster that it allows (see docs/incidents.md).

Of an exam, the drills that it names are checked, and one copy is drawn. A slot
with fewer than five possible causes gets a warning, as do random drills without
a secret.

Every problem is reported with its location and a way to fix it. The exit status
is then 1.`,
		Example: `  # Does my scenario teach what it claims?
  $ ksim check mine.yaml
  # The same with more seeds
  $ ksim check mine.yaml --seeds 20
  # Several scenarios, as JSON
  $ ksim check node-failure quorum-loss -o json`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	cli.CountVar(flags, &o.Seeds, "seeds", 5, "run with this many seeds, beginning with the scenario's own")
	addOutputFlag(cmd, &o.Output, "text", "json")
	addBatchFlags(cmd, &o.Batch)
	return cmd
}
