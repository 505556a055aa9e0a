package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/authoring"
	"ksim/internal/ui/cli"
)

func newNewCommand(s *cli.Streams) *cobra.Command {
	o := &authoring.NewScenarioOptions{}
	cmd := &cobra.Command{
		Use:   "new <name>",
		Short: "Create a scenario to start from",
		Long: `Write a scenario of about ten lines that you can run right away, with optional
parts as comments. Then change it bit by bit. The file is named after the
scenario, with the extension .yaml. An existing file is never overwritten.`,
		Example: `  # A scenario in which a worker dies
  $ ksim new my-scenario
  # One in which the learner repairs a cluster
  $ ksim new my-drill --drill
  # Print it without writing a file
  $ ksim new my-scenario -o -`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.Drill, "drill", false, "write a drill, with a task, a grade and a solution")
	flags.StringVarP(&o.Output, "output", "o", "",
		"write to this `file`, or - for standard output (default \"<name>.yaml\")")
	return cmd
}
