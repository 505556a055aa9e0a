package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newMergeCommand(s *cli.Streams) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "merge <file>...",
		Short: "Merge the results of shards that ran on several machines",
		Long: `Merge the results of all shards of a command, and print what the command would
have printed without --shard.

ksim topology compare, ksim whatif and ksim sweep run many simulations. They use
all cores of a machine; --shard 1/4 to --shard 4/4 spread them over four
machines. With --results, an interrupted shard resumes where it stopped.

With --kubernetes-job 16, these commands print the manifest of a Job that runs
16 shards in a Kubernetes cluster. Their results are the logs of its pods.

Files that the command reads, such as the input of ksim whatif -f, must also be
present when you merge.`,
		Example: `  # On two machines
  $ ksim whatif -f cluster.yaml --shard 1/2 --results 1.jsonl
  # and
  $ ksim whatif -f cluster.yaml --shard 2/2 --results 2.jsonl
  # Then
  $ ksim merge 1.jsonl 2.jsonl
  # In a cluster
  $ ksim topology compare stacked-3 stacked-5 --image example.org/ksim --kubernetes-job 16 | kubectl apply -f -
  # When the Job is complete
  $ kubectl logs -l job-name=ksim --tail=-1 > all.jsonl && ksim merge all.jsonl`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE: func(_ *cobra.Command, files []string) error {
			return studies.MergeShardResults(newRootCommand(s), files, output)
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "output format, if different from the one given to the shards")
	return cmd
}
