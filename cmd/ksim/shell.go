package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/interactive"
)

func newShellCommand(s *cli.Streams) *cobra.Command {
	o := &interactive.ShellOptions{}
	cmd := &cobra.Command{
		Use:   "shell [scenario|manifests...]",
		Short: "Open a prompt on a running cluster",
		Long: `Build a scenario's cluster, with its manifests and files but without its steps,
and open a prompt on it. There you can type kubectl, ssh, systemctl, fault and
everything else that works in steps (see ksim help commands). With --at, the
scenario's own steps run until that time. Without a scenario, the cluster has
three control plane nodes and three workers.

Time is virtual. It passes while a command runs and stands still at the prompt.
"wait 5m" and "wait until <condition>" let it pass. Ctrl-C interrupts a command.
Background jobs (&) continue while the next command runs. "why OBJECT" explains
what has happened to an object, as ksim why does. "undo" reverts the last
command, and "redo" reapplies it. vi, nano and kubectl edit open your own
editor. "save FILE" writes the session as a scenario that replays it exactly.

After each command, the session is also written to your cache folder, where it
stays for 30 days. If it is cut off, the next session says how to continue it.

If standard input is not a terminal, ksim runs it as a script and exits with the
script's exit status. A script cannot write files here; --save saves its
session.`,
		Example: `  # A cluster to play with
  $ ksim shell
  # The moment after the crash
  $ ksim shell node-failure --at 2m
  # A copy of your cluster, with a change applied
  $ ksim shell cluster.yaml change.yaml
  # A script
  $ ksim shell node-failure < upgrade.sh`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	cli.TimeVar(flags, &o.StartTime, "at", "run the scenario's own steps until this virtual time, and open the prompt there")
	cli.FileVarP(flags, &o.SaveFile, "save", "",
		"write the session to this `file`, as a scenario that replays it exactly")
	cli.FileVarP(flags, &o.Transcript, "transcript", "", "also write all input and output to this `file`")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	addStrictFlag(cmd, &o.StrictOption)
	return cmd
}
