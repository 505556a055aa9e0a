package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newShrinkCommand(s *cli.Streams) *cobra.Command {
	o := &studies.ShrinkOptions{}
	cmd := &cobra.Command{
		Use:   "shrink <scenario>",
		Short: "Find the smallest scenario that still fails in the same way",
		Long: `Make a failing scenario smaller: fewer steps, machines, objects and probes, and
less time. The result is a complete scenario that still fails the same
expectation. Put it into a bug report, or use it to find out which part of a
long scenario matters.

The scenario runs again after each change, about a hundred times in all. If
several expectations fail, ksim looks at the first. Comments are lost.`,
		Example: `  # Why does this fail?
  $ ksim shrink mine.yaml
  # Keep the smaller scenario, and look at it
  $ ksim shrink mine.yaml -o small.yaml && ksim run small.yaml
  # It fails with some seeds only
  $ ksim shrink mine.yaml --seed 7`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	cli.FileVarP(flags, &o.Output, "output", "o", "write to this `file` (default: standard output)")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	return cmd
}
