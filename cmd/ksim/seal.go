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
		Long: `Print a copy of a drill for learners. It says what they have to do, and hides how the
cluster was broken, how the result is judged, and the solutions. ksim drill and ksim
play open it. There, "status" names what is graded and for how many points, as in any
drill. At the end, learners are told which file to hand in, and see no grade.
Grade what was handed in with your own file. The copy of an exam of several drills
has them all in it.

The copy is packed, not encrypted. Somebody who can program could unpack it.`,
		Example: `  # Write the copy for your class
  $ ksim seal exam.yaml > for-students.yaml
  # What a student types
  $ ksim drill for-students.yaml --student ann`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, authoring.PrintLearnerCopy),
	}
}
