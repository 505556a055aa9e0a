package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/catalog"
	"ksim/internal/ui/cli"
)

func newTopologyListCommand(s *cli.Streams) *cobra.Command {
	o := &catalog.TopologyListOptions{}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the built-in topologies",
		Long: `List the built-in topologies: how many machines and etcd members each has, how
many of the members may fail, and which machines and zones are single points of
failure for the API. A second table lists the suffixes that give a topology
another kind of load balancer.

If the output is not a terminal, each topology is a line of fields separated by
tabs.`,
		Example: `  # List them
  $ ksim topology list
  # As JSON
  $ ksim topology list -o json`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	addOutputFlag(cmd, &o.Output, "text", "json")
	return cmd
}
