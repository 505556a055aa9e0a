package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/authoring"
	"ksim/internal/ui/cli"
)

func newLintCommand(s *cli.Streams) *cobra.Command {
	o := &authoring.LintOptions{}
	cmd := &cobra.Command{
		Use:   "lint <scenario>...",
		Short: "Check scenario files for mistakes",
		Long: `Check scenario files, or files with Kubernetes objects, without running them.
Every mistake is reported with its location, what is wrong, and what is allowed.
A warning means that something is accepted but has no effect. Warnings do not
change the exit status.`,
		Example: `  # Check a file
  $ ksim lint mine.yaml
  # Check all files in a folder, as JSON
  $ ksim lint -o json drills/*.yaml`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&o.ParamOverrides, "set", nil, "`param=value` of the scenario's params; may be repeated")
	addOutputFlag(cmd, &o.Output, "text", "json")
	return cmd
}
