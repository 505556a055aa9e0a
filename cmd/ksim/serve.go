package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/interactive"
)

func newServeCommand(s *cli.Streams) *cobra.Command {
	o := &interactive.ServeOptions{}
	cmd := &cobra.Command{
		Use:   "serve [scenario]",
		Short: "Open a cluster to the real kubectl, etcdctl and your own programs",
		Long: `Start a scenario's cluster, open a port on 127.0.0.1 for the load balancer, for
each API server and for each etcd member, and print two lines that point
kubectl and etcdctl at them. The scenario's steps happen at their times. Without
a scenario, the cluster has three control plane nodes and three workers.

Each port behaves as the simulated one does: it may refuse, ignore or reset
connections. kubectl --context cp-2 talks to one API server directly.

Lines on standard input run as commands in the simulation, such as "fault crash
cp-1" (see ksim help commands). The scenario's steps keep running alongside
them. exit or Ctrl-C stops the cluster. After each command, the session is
written to your cache folder, as in ksim shell.

At --speed 0, time passes only while a command runs, a request waits for its
response, or a watch of one object is open, as with kubectl wait.`,
		Example: `  # A cluster for your own kubectl
  $ ksim serve
  # A lost node, at twenty times real time
  $ ksim serve node-failure --speed 20
  # Keep what clients did, to replay it without them
  $ ksim serve --dir lab --save session.yaml`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.KubeconfigDir, "dir", "",
		"write kubeconfig and etcd's certificates into this `folder` (default: a temporary one)")
	cli.FileVarP(flags, &o.SaveFile, "save", "",
		"write the session to this `file`, as a scenario that replays it exactly")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	addSpeedFlag(cmd, &o.SimulationSpeed)
	return cmd
}
