package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/catalog"
	"ksim/internal/ui/cli"
)

func newTopologyShowCommand(s *cli.Streams) *cobra.Command {
	o := &catalog.TopologyShowOptions{}
	cmd := &cobra.Command{
		Use:   "show [topology]...",
		Short: "Draw topologies: machines by zone, etcd's quorum, single points of failure",
		Long: `Draw topologies: the machines in each zone and what runs on them, how many etcd
members may fail, and which machines and zones are single points of failure for
the API. Name a topology from "ksim topology list", or a YAML file with a
cluster: section, such as a scenario.`,
		Example: `  # Stacked or external etcd?
  $ ksim topology show stacked-3 external-3+3
  # Your own
  $ ksim topology show -f mine.yaml`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringArrayVarP(&o.File, "file", "f", nil, "a `file` with a cluster: section; may be given several times")
	addColorFlag(cmd, &o.Color)
	addOutputFlag(cmd, &o.Output, "text", "json")
	return cmd
}
