package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
)

func newSchemaCommand(s *cli.Streams) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of the scenario format, for editors",
		Long: `Print the JSON Schema of the scenario format. With it, editors can complete keys
and mark mistakes while you write.`,
		Example: `  # Keep it next to your scenarios
  $ ksim schema > ksim.schema.json
  # and name it in the first line of each, for editors with a YAML language server
  $ echo '# yaml-language-server: $schema=ksim.schema.json' > mine.yaml`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE: func(*cobra.Command, []string) error {
			return cli.WriteJSON(s.Out, scenario.Schema())
		},
	}
}
