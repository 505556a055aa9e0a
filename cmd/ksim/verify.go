package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newVerifyCommand(s *cli.Streams) *cobra.Command {
	o := &studies.VerifyOptions{}
	cmd := &cobra.Command{
		Use:   "verify <expected> [file]...",
		Short: "Compare what a real cluster did with what ksim expected",
		Long: `Compare the events and probes of a real cluster with the timeline that ksim
expects. "ksim run --experiment" writes a failure for a real cluster, with that
timeline in its comments. You may edit the timeline, or write one as a separate
YAML file. docs/experiments.md explains it.

The first argument is the file with the timeline. The other files are the output
of "kubectl get events -A" with -o json or -o yaml, with or without --watch, and
the log of the experiment's script. Pods are matched by their workload, so their
names do not matter.

Time zero is the first step. ksim takes it from --start, or else from the log, or
else from the first expected event. The report says which.

The exit status is 0 if everything that could be checked was as expected, 1 if
not, and 2 if a file cannot be read.`,
		Example: `  # Write the experiment, read it, and run it on a test cluster
  $ ksim run node-failure --experiment shell > node-failure.sh
  # Compare what it has collected
  $ ksim verify node-failure.sh -f events.json probes.log
  # You have pulled the plug yourself, and have only the events
  $ ksim verify node-failure.sh -f events.json --machine worker-1=node-a --until 7m`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringArrayVarP(&o.Filename, "filename", "f", nil,
		"a `file` with events, or a log of probes; - is standard input; more files may follow")
	flags.StringArrayVar(&o.Machine, "machine", nil,
		"`name=node`: the real name of one of the timeline's machines; may be repeated")
	flags.StringVar(&o.Start, "start", "",
		"the `time` of the first step, such as 2026-03-14T09:02:00Z or in seconds since 1970")
	cli.TimeVar(flags, &o.Until, "until", "compare only this much time after the first step")
	addOutputFlag(cmd, &o.Output, "text", "json")
	return cmd
}
