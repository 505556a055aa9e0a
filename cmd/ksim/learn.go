package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/course"
)

func newLearnCommand(s *cli.Streams) *cobra.Command {
	o := &course.LearnOptions{}
	cmd := &cobra.Command{
		Use:   "learn [scenario]",
		Short: "Take the course: predict what will happen, then watch it",
		Long: `Take the course in the terminal UI of ksim play. Each lesson is a scenario with
questions: you predict what will happen, watch it, and see the right answer with
its causes. Before you answer, you can look around in the cluster. After the
lessons of a chapter comes a drill, in which you repair a cluster yourself. The
chapters are those of the guide, docs/guide. They end with a mock exam of three
generated incidents in 60 minutes, whose points and debriefs come at the end.

Without the name of a scenario, the course continues where you left off. A
question that you missed is repeated the next day and, if you then get it right,
after three days, nine days, and so on. To remember this, ksim keeps a small
file in your state directory ($XDG_STATE_HOME, or ~/.local/state).

With --answers, or without a terminal, the story is printed as text, and nothing
is remembered. The answers come from the file, or from standard input, one per
line in the order of the questions: the number of a choice, or a time, such as
50s (a bare number is seconds). An empty line skips a question.

Wrong answers do not change the exit status.

The questions of a built-in scenario are about its own settings. With --set,
none are asked: ksim shows what differs instead, as ksim run does.`,
		Example: `  # Begin or continue the course
  $ ksim learn
  # Learn about a worker that dies
  $ ksim learn node-failure
  # Take the mock exam, with new incidents each time
  $ ksim learn mock-exam
  # Check answers from a file, as JSON
  $ ksim learn node-failure --answers mine.txt -o json`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.AnswersFile, "answers", "", "read the answers from this `file`, one per line; - is standard input")
	addColorFlag(cmd, &o.Color)
	addOutputFlag(cmd, &o.Output, "text", "json")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	return cmd
}
