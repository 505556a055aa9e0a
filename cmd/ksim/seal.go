package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/authoring"
	"ksim/internal/ui/cli"
)

func newSealCommand(s *cli.Streams) *cobra.Command {
	return &cobra.Command{
		Use:   "seal <scenario>",
		Short: "Print the learners' copy of a drill, for an exam",
		Long: `Print a copy of a drill for learners. It says what they have to do, and hides
how the cluster was broken, how the result is checked, and the solutions. ksim
drill and ksim play open it. In them, "status" lists what is graded and for how
many points, as in any drill. At the end, learners are told which file to
submit, and see no grade. Grade the submissions with your original file. The
copy of an exam contains all of its drills.

The copy is packed, not encrypted. Anyone who can program could unpack it.`,
		Example: `  # Write the copy for your class
  $ ksim seal exam.yaml > for-students.yaml
  # What a student types
  $ ksim drill for-students.yaml --student ann`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, authoring.PrintLearnerCopy),
	}
}
