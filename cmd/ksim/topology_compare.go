package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newTopologyCompareCommand(s *cli.Streams) *cobra.Command {
	o := &studies.TopologyCompare{}
	cmd := &cobra.Command{
		Use:   "compare <topology>...",
		Short: "Compare what users lose in each topology when its parts fail",
		Long: `Simulate the failure of each machine, zone, disk, link and process of a
topology, of machines and zones together, and planned work on all machines.
Report how many minutes a year users lose, how long requests take, and what a
restore of etcd costs. docs/decisions.md explains the output.

-o html writes a document to print and sign. It also shows what decides the
answer, what would reverse it, and the command behind each number.

Name topologies from "ksim topology list", or files with a section cluster:. A
file may also have a section policy:, with limits for its topology. The exit
status is 1 if the topology exceeds them:

  policy: {write: {minutesPerYear: 60, recovery: 5m}}

--set changes a setting of the cluster in all topologies. If you give several
values, separated by commas, ksim tries each topology with each value.

--failures 2, the default, lets up to two machines or zones be down at the same
time. Each more takes about five times as long. Runs with other seeds are added
until it is clear which topology loses fewer minutes; --budget limits how many.
The same command prints the same on each machine.`,
		Example: `  # Does it pay to have five control plane nodes?
  $ ksim topology compare stacked-3 stacked-5
  # Your own, with your own rates
  $ ksim topology compare mine.yaml stacked-3 --rates rates.yaml
  # How far apart may the zones be?
  $ ksim topology compare stacked-3 --set network.betweenZones=1ms,5ms,25ms
  # A document to sign
  $ ksim topology compare single stacked-3 --question 'One node or three?' -o html > decision.html`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.DurationVar(&o.TimeBudget, "budget", studies.DefaultTimeBudget,
		"approximate time to spend on extra runs that narrow the ranges")
	flags.BoolVar(&o.AllCombinations, "every", false, "run every combination of failures, also those equivalent to another one")
	cli.CountVar(flags, &o.MaxFailures, "failures", studies.DefaultSimultaneousFailures,
		"maximum number of machines or zones that fail at the same time: 1 to 4")
	flags.StringVar(&o.Question, "question", "", "the heading of the document that -o html writes")
	flags.StringVar(&o.FailureRatesFile, "rates", "", "`file` with failure rates and repair times")
	flags.StringArrayVar(&o.Settings, "set", nil, "`field=value,value` of the cluster, as disk.fsync=1ms,100ms")
	addOutputFlag(cmd, &o.Output, "table", "json", "html")
	addShardFlags(cmd, &o.Shards)
	return cmd
}
