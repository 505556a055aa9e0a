package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newWhyCommand(s *cli.Streams) *cobra.Command {
	o := &studies.WhyOptions{}
	cmd := &cobra.Command{
		Use:   "why <scenario> <object>",
		Short: "Explain why something happened to an object",
		Long: `Run a scenario and explain the last event of an object, or the last one before
--at. The answer traces each effect to its cause, back to the command that
started it all. Each wait is shown with its length and the setting that decided
it. If the object is still waiting for something, that comes first. If it has
recovered, the answer also explains the failure.

With --sequence, the answer is a sequence diagram, earliest first. Each
component has a lifeline. Arrows are the messages that matter: the last
heartbeat that arrived, those that were lost, votes, writes, and the watch
events that woke the next component. Only the first write is followed through
etcd; with -v, all are. With -o json, the diagram is added as "sequence".

Objects are named as in the report: pod/default/web-1, node/worker-1,
machine/cp-1. A shorter name (pod/web-1, web-1, or the beginning of a name) is
enough if only one object matches. kubectl's short resource names work, too:
po/web-1, pdb/web.`,
		Example: `  # Why was that pod deleted?
  $ ksim why node-failure pod/default/lonely
  # What had happened to the node after three minutes?
  $ ksim why node-failure node/worker-1 --at 3m
  # Which messages and timers led to that?
  $ ksim why node-failure node/worker-1 --at 3m --sequence`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	cli.TimeVar(flags, &o.At, "at", "the last event up to this virtual time (default: the end)")
	flags.BoolVarP(&o.Verbose, "verbose", "v", false, "show every event of the chain, including routine ones")
	flags.BoolVar(&o.Sequence, "sequence", false, "draw the messages behind the event as a sequence diagram")
	addColorFlag(cmd, &o.Color)
	addOutputFlag(cmd, &o.Output, "text", "json")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	return cmd
}
