package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/authoring"
	"ksim/internal/ui/cli"
)

func newShowCommand(s *cli.Streams) *cobra.Command {
	o := &authoring.ShowOptions{}
	cmd := &cobra.Command{
		Use:   "show <scenario>",
		Short: "Print a scenario's file, or the settings that matter to it",
		Long: `Print a scenario's file as it was written. To write your own scenario, start
from a similar one.

With --settings, ksim runs the scenario and lists what --set can change: first
the settings that affected the run, then the scenario's parameters and the shape
of its cluster.`,
		Example: `  # Read a built-in scenario
  $ ksim show node-failure
  # Start your own from it
  $ ksim show node-failure > mine.yaml
  # Which settings can I change?
  $ ksim show node-failure --settings`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.Settings, "settings", false, "list the settings that matter to the scenario, with their values")
	return cmd
}
