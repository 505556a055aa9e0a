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
		Short: "Compare what topologies survive",
		Long: `Simulate the failures that a design review asks about: of a machine, a zone, a
link, a disk, a process, and of several at once. Print a verdict with its
preconditions, a matrix of what survives each failure and for how long the rest
is gone, and the smallest sets of failures that break each topology. Each result
comes with the command that replays it. docs/decisions.md explains the output.

Name topologies from "ksim topology list", or files with a cluster: section.
--set changes a setting of the cluster in all topologies. If you give several
values, separated by commas, ksim tries each topology with each value. -f runs
your workloads in place of the built-in application. -o html writes a document
to print and sign. The same command prints the same result on every machine.

--availability adds an appendix with minutes of downtime per year, from assumed
failure rates. It takes minutes. --rates, --failures, --every and --budget
concern only this appendix, and imply it. So does a policy: section in a
topology's file. The exit status is 1 if the topology exceeds its limits:

  policy: {write: {minutesPerYear: 60, recovery: 5m}}

recovery applies to the failure of any one part, except for the only site.

The appendix always needs about a hundred runs for each topology, and five times
as many combinations for each further failure. --budget does not limit these,
but only the runs with other seeds that follow.`,
		Example: `  # Are five control plane nodes worth it?
  $ ksim topology compare stacked-3 stacked-5
  # Your own topology and your own workloads
  $ ksim topology compare mine.yaml all-in-one-3 -f shop.yaml
  # How far apart can the zones be?
  $ ksim topology compare stacked-3 --set network.betweenZones=1ms,5ms,25ms
  # A document to sign
  $ ksim topology compare single stacked-3 --question 'One node or three?' -o html > decision.html`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.Availability, "availability", false, "add the minutes of downtime per year")
	flags.StringArrayVarP(&o.WorkloadFiles, "filename", "f", nil, "`file` or folder with your workloads: manifests or a dump; - for standard input")
	flags.DurationVar(&o.TimeBudget, "budget", studies.DefaultTimeBudget,
		"approximate time for extra runs that narrow the minutes per year; not a limit on the whole command")
	flags.BoolVar(&o.AllCombinations, "every", false, "run every combination of failures, even those equivalent to another one")
	cli.CountVar(flags, &o.MaxFailures, "failures", studies.DefaultSimultaneousFailures,
		"maximum number of machines or zones that fail at the same time: 1 to 4")
	flags.StringVar(&o.Question, "question", "", "the heading of the document that -o html writes")
	flags.StringVar(&o.FailureRatesFile, "rates", "", "`file` with failure rates and repair times")
	flags.StringArrayVar(&o.Settings, "set", nil, "`field=value,value` of the cluster, such as disk.fsync=1ms,100ms")
	addOutputFlag(cmd, &o.Output, "table", "json", "html")
	addBatchFlags(cmd, &o.Batch)
	return cmd
}
