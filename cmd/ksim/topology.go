package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
)

func newTopologyCommand(s *cli.Streams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "topology",
		Short: "List, draw and compare cluster topologies",
		Long: `A topology defines which machines a cluster has and which zones they are in:
control plane nodes, etcd members, load balancers and workers. ksim has some
built in, and can run any scenario on any of them. To describe your own, write a
YAML file with a cluster: section, as in a scenario. A suffix on the name
selects the load balancer, as in external-3+3-kube-vip; ksim topology list shows
all.`,
		Example: `  # Which ones are built in?
  $ ksim topology list
  # What can two locations lose?
  $ ksim topology show two-locations
  # Look at your own
  $ ksim topology show mine.yaml
  # Are five control plane nodes worth it?
  $ ksim topology compare stacked-3 stacked-5
  # See what happens when a zone fails
  $ ksim run lose --set topology=two-locations --set fail=zone/a`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              cli.RequireSubcommand,
	}
	cmd.AddCommand(newTopologyListCommand(s), newTopologyShowCommand(s), newTopologyCompareCommand(s))
	return cmd
}
