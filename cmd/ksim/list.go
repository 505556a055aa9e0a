package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/scenario"
	"ksim/internal/ui/catalog"
	"ksim/internal/ui/cli"
)

func newListCommand(s *cli.Streams) *cobra.Command {
	o := &catalog.ListOptions{}
	cmd := &cobra.Command{
		Use:   "list [term]...",
		Short: "List the scenarios of the course, or search all built-in ones",
		Long: `List the scenarios of the guide's ten chapters, in order. With --all, a search
term or another filter, list the built-in scenarios by theme, easiest first. A
search finds those that have every term in their name, title, theme or lesson.
-o json always starts from all scenarios.

The columns show how many minutes of cluster time a scenario covers, whether
"ksim learn" has questions about it, whether it is also a drill, which claims it
demonstrates (docs/claims.md), and what it shows. A narrow terminal shows fewer
columns.

If the output is not a terminal, each scenario is a line of fields separated by
tabs: name, level, title, claims, theme, minutes, and "learn" and "drill" where
they apply.`,
		Example: `  # The course
  $ ksim list
  # Everything about etcd
  $ ksim list etcd
  # Only the easy ones about upgrades
  $ ksim list --theme upgrade --level beginner
  # Which scenarios demonstrate a claim?
  $ ksim list --claim C02
  # All of them, as JSON
  $ ksim list -o json`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.All, "all", false, "all scenarios, not only those of the course")
	flags.StringVar(&o.DemonstratedClaim, "claim", "", "only scenarios that demonstrate this `claim`, such as C02")
	flags.BoolVar(&o.Drills, "drills", false, "only drills")
	cli.ChoiceVarP(cmd, &o.Level, "level", "", "", scenario.DifficultyLevels(), "only scenarios of this `level`")
	cli.ChoiceVarP(cmd, &o.Theme, "theme", "", "", scenario.Themes(), "only scenarios of this `theme`")
	addOutputFlag(cmd, &o.Output, "text", "json")
	return cmd
}
