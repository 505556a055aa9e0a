package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// newRemovedMergeCommand returns a hidden command that says what has replaced ksim merge.
func newRemovedMergeCommand() *cobra.Command {
	const advice = `ksim merge no longer exists. Give each shard --results FOLDER, copy the files
into one folder, and repeat the command with --results FOLDER and without
--shard. See ksim help results.`
	return &cobra.Command{
		Use:                "merge",
		Long:               advice,
		Hidden:             true,
		DisableFlagParsing: true,
		RunE:               func(*cobra.Command, []string) error { return errors.New(advice) },
	}
}
