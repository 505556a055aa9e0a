package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
)

func newGradeCommand(s *cli.Streams) *cobra.Command {
	o := &grading.Options{}
	cmd := &cobra.Command{
		Use:   "grade <scenario> <file|folder>...",
		Short: "Grade the drills that learners have submitted",
		Long: `Replay the saved sessions of a drill and grade them. ksim reads all files in a
folder and its subfolders. docs/instructors.md explains the whole process, from
writing a drill to grading it.

A session belongs to the student whose ID is in the name of the file or of its
folder. With a class list (--class) an email address or a name also works, and
students who have submitted nothing are listed, too. If a student has several
files, the last one with commands counts: ann-2.yaml comes after ann.yaml. A
saved session counts before any script. The part of a name that a learning
platform has added outranks the rest. A folder that is the only argument is not
taken for a student's, but one among several may be.

A session is reported if it has an unexpected seed, names another student, or
shares most of its commands with another. A student can edit a file before
handing it in, so a grade shows that the commands work, and not who found them.

With --seeds 3 each session is replayed three times, with different random
events after "done". The lowest score counts, so that nobody passes by luck.

A session that cannot be read, that belongs to another drill, or that takes too
much memory or time gets no points. The others are graded as usual.

A session is graded in the Kubernetes release that it was recorded with, unless
the drill pins a release or is easier in the recorded one. ksim tells you if
another version of ksim saved a session, because that one might grade it
differently.

With an exam of several drills, each drill is one entry, worth the points that
the exam gives it. Neither hints nor minutes change the score. If the exam has a
secret, a session is graded in the drills that were drawn for its author,
whatever it says itself.

--debriefs writes a page for each student with the causes, their evidence, the
student's commands and a repair. The html output has these debriefs, too.

The output formats are a table, csv, json, junit, a web page for the instructor
(html), and the result files of three platforms: gradescope, prairielearn and
classroom50. These three are for one student's submission.`,
		Example: `  # All files in a folder
  $ ksim grade drain-budget submissions/
  # A web page about the class
  $ ksim grade drain-budget submissions/ --class class.csv -o html > class.html
  # An exam, with a debrief to give back to each student
  $ ksim grade exam.yaml submissions/ --class class.csv --debriefs debriefs
  # For a spreadsheet, each with three different endings
  $ ksim grade drain-budget submissions/ --seeds 3 -o csv
  # In a Gradescope autograder
  $ ksim grade drain-budget /autograder/submission/ann.yaml -o gradescope`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.GradeSubmissions),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.ClassListPath, "class", "", "class list, a CSV `file` with a header row: id, name, email, section")
	flags.StringVar(&o.DebriefFolder, "debriefs", "", "write a debrief for each student to this `folder`")
	cli.CountVar(flags, &o.Seeds, "seeds", 1, "replay each session this many times; the lowest score counts")
	addOutputFlag(cmd, &o.Output, "table", "csv", "json", "junit", "html", "gradescope", "prairielearn", "classroom50")
	addStrictFlag(cmd, &o.StrictOption)
	return cmd
}

// newGradeWorkerCommand returns the hidden command that ksim grade starts for each session.
func newGradeWorkerCommand(s *cli.Streams) *cobra.Command {
	return &cobra.Command{
		Use:    grading.WorkerCommand,
		Hidden: true,
		Args:   cli.CheckArgs,
		RunE:   cli.RunE(s, grading.RunWorker),
	}
}
