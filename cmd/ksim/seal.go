package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/authoring"
	"ksim/internal/ui/cli"
)

func newSealCommand(s *cli.Streams) *cobra.Command {
	o := &authoring.SealOptions{}
	cmd := &cobra.Command{
		Use:   "seal <scenario>",
		Short: "Make the learners' copies of an exam or a drill",
		Long: `Make a copy of an exam or a drill for learners. It has the task, the steps that
break the cluster, and the names and points of what is graded. It has no
conditions, hints, solutions or causes, and not the exam's secret. ksim drill
opens it. At the end, learners are told which file to submit, and see no grade.
Grade the submissions with your original file.

With --student or --class, each student's drills are drawn now, and a copy has
only those of its student. Without them, an exam with random drills or a secret
gives everybody the same. For other exams and for single drills, each student's
ID selects a variant.

The steps are packed, not encrypted, because they run on the student's computer.
A student who unpacks them sees how the cluster was broken. docs/instructors.md
says what a grade proves, and what needs supervision.`,
		Example: `  # A copy for each student of a class
  $ ksim seal exam.yaml --class class.csv --folder copies
  # The copy for one student
  $ ksim seal exam.yaml --student ann > for-ann.yaml
  # What she types
  $ ksim drill for-ann.yaml`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Student, "student", "", "print the copy of an exam for the student with this `ID`")
	flags.StringVar(&o.ClassListPath, "class", "", "write a copy for each student in this CSV `file`, as for ksim grade")
	flags.StringVar(&o.Folder, "folder", "", "with --class: the `folder` for the copies")
	return cmd
}
