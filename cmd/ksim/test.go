package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/interactive"
)

func newTestCommand(s *cli.Streams) *cobra.Command {
	o := &interactive.ClientTestOptions{}
	cmd := &cobra.Command{
		Use:   "test [scenario] -- [command]...",
		Short: "Run your own tests against a fresh cluster",
		Long: `Start a scenario's cluster as ksim serve does, and run a command while the
scenario's steps happen. The command gets KUBECONFIG, etcdctl's variables, and
USE_EXISTING_CLUSTER=true, which controller-runtime's envtest reads.

If the command fails, ksim exits with the command's status. Otherwise ksim runs
the rest of the scenario at full speed, and exits with status 1 if one of its
expectations fails, or if the command ended before its faults began.`,
		Example: `  # An operator's tests, with kubelets, a scheduler and controllers
  $ ksim test -- go test ./...
  # The same while a scenario injects faults
  $ ksim test lose-quorum.yaml --speed 5 -- go test ./...`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	cli.FileVarP(flags, &o.SaveFile, "save", "",
		"at the end, write the session to this `file`, as a scenario that replays it exactly")
	addExpectFlag(cmd, &o.CheckExpectations)
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	addSpeedFlag(cmd, &o.SimulationSpeed)
	addStrictFlag(cmd, &o.StrictOption)
	return cmd
}
