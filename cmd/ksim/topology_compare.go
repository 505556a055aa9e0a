package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newTopologyCompareCommand(s *cli.Streams) *cobra.Command {
	o := &studies.TopologyCompareOptions{}
	cmd := &cobra.Command{
		Use:   "compare <topology>...",
		Short: "Compare the downtime of topologies when their parts fail",
		Long: `Simulate the failure of each machine, zone, disk, link and process of a
topology, of machines and zones together, and planned maintenance on all
machines. Report the downtime in minutes per year, request latency, and the cost
of an etcd restore. docs/decisions.md explains the output.

-o html writes a document to print and sign. It also shows what decides the
answer, what would change it, and the command behind each number.

Name topologies from "ksim topology list", or files with a cluster: section. A
file may also have a policy: section with limits for its topology. The exit
status is 1 if the topology exceeds them:

  policy: {write: {minutesPerYear: 60, recovery: 5m}}

--set changes a setting of the cluster in all topologies. If you give several
values, separated by commas, ksim tries each topology with each value.

--failures 2, the default, lets up to two machines or zones be down at the same
time. Each additional failure takes about five times as long. Runs with other
seeds are added until it is clear which topology has less downtime; --budget
limits how many. The same command prints the same result on every machine.`,
		Example: `  # Are five control plane nodes worth it?
  $ ksim topology compare stacked-3 stacked-5
  # Your own, with your own rates
  $ ksim topology compare mine.yaml stacked-3 --rates rates.yaml
  # How far apart can the zones be?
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
	flags.BoolVar(&o.AllCombinations, "every", false, "run every combination of failures, even those equivalent to another one")
	cli.CountVar(flags, &o.MaxFailures, "failures", studies.DefaultSimultaneousFailures,
		"maximum number of machines or zones that fail at the same time: 1 to 4")
	flags.StringVar(&o.Question, "question", "", "the heading of the document that -o html writes")
	flags.StringVar(&o.FailureRatesFile, "rates", "", "`file` with failure rates and repair times")
	flags.StringArrayVar(&o.Settings, "set", nil, "`field=value,value` of the cluster, such as disk.fsync=1ms,100ms")
	addOutputFlag(cmd, &o.Output, "table", "json", "html")
	addShardFlags(cmd, &o.ShardedExecution)
	return cmd
}
