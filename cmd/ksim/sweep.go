package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newSweepCommand(s *cli.Streams) *cobra.Command {
	o := &studies.SweepOptions{}
	cmd := &cobra.Command{
		Use:   "sweep <scenario>",
		Short: "Run a scenario with several values of a setting, and compare them",
		Long: `Run a scenario once for each value of a setting, and print a column for each:
how long user requests failed, how many pods were replaced, and when everything
worked again. A probe's "time with errors" includes periods in which only some
requests failed. "unavailable" adds up the longest gap between two successes in
each such period.

For your own file, the table also counts the steps and expectations that failed.
They do not change the exit status.

A setting that reacts faster has a cost, so ksim also tries each value on the
same cluster when nothing fails: how many writes etcd gets per minute, how often
leaders change, and how often a working node becomes NotReady when its network
is interrupted for 10, 20, 30, 40 and 50 seconds.

Separate the values of --set with commas. Put a value that has commas outside of
brackets in quotes: --set 'name="a,b",c'. If several settings have a list, there
is a column for each combination.`,
		Example: `  # Is it worth detecting a dead node sooner?
  $ ksim sweep node-failure --set node-monitor-grace-period=20s,40s,50s
  # How many control plane nodes?
  $ ksim sweep lose --set topology=single,stacked-3,stacked-5`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	addOutputFlag(cmd, &o.Output, "text", "json")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	addBatchFlags(cmd, &o.Batch)
	return cmd
}
