package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/interactive"
)

func newDrillCommand(s *cli.Streams) *cobra.Command {
	o := &interactive.DrillOptions{}
	cmd := &cobra.Command{
		Use:   "drill [scenario]",
		Short: "Repair a cluster at a prompt, and get a grade",
		Long: `Something has happened to a cluster, or is about to happen, and you get a task.
Type what you would type in real life: kubectl, ssh, systemctl and everything
else that works in ksim shell (see ksim help commands). The only faults allowed
are those that power machines on and off: fault start, crash and reboot. "task"
shows the task again, "status" shows how much time is left, and "hint" gives you
a hint.

"done" ends the drill. So do Ctrl-D and the time limit. Then the cluster keeps
running without you, and more may happen to it: a machine may reboot, for
example. The checks run from a machine that you cannot reach. If the cluster is
too broken for them to run, you get no points. At the end you get a debrief: the
cause and its evidence, your commands and what changed, what users lost, one
solution, and your grade. With -o json, it is under "debrief".

Time is virtual: it passes while a command runs and stands still at the prompt.
The exit status is 0 if the drill is passed, and 1 if not.

After each command, what you typed is saved in a file in the current folder. You
can submit it or replay it. If the terminal closes or ksim is killed, the same
command resumes the drill or exam; an exam's clock keeps running meanwhile. A
finished session is never resumed or overwritten. Commands from a pipe or from
--session always start afresh.

With --random, ksim makes up an incident: a cluster, an application, and one to
three causes. It has tested that the incident can be solved. Its name, such as
'incident?seed=4711&level=beginner', works wherever the name of a drill does.
Topics: nodes, control-plane, etcd, certificates, upgrades, backups,
load-balancer, dns, services and scheduling.

ksim play shows the same drill on one screen, where you can rewind and try
again.

An exam is a file with several drills, which may differ from student to student.
You do them one after the other, and "done" takes you to the next. Everything
you type is saved in one file. An exam ends without a debrief, except for the
mock exam of ksim learn. A sealed copy of a drill or an exam shows neither a
debrief nor a grade. Your instructor gets both from ksim grade.`,
		Example: `  # A first drill
  $ ksim drill node-repair
  # The same task with different machines
  $ ksim drill node-repair --seed 2
  # A new incident each time
  $ ksim drill --random --level beginner
  # As a student: the ID determines the seed and the file name
  $ ksim drill node-repair --student ann
  # Replay a saved session or a script
  $ ksim drill node-repair --session ann.yaml`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.StartNewAttempt, "fresh", false, "begin a new attempt instead of resuming an unfinished one, whose file stays")
	flags.StringVar(&o.ReplayFile, "session", "", "read commands from this `file` (a saved session or a script) instead of the prompt")
	flags.StringVar(&o.Student, "student", "", "student `ID`, which determines the seed unless --seed is given")
	flags.BoolVar(&o.Random, "random", false, "draw a new incident; with --seed, always the same one")
	flags.StringVar(&o.Level, "level", "", "for --random: the `level`, one of beginner, intermediate and advanced (default: any)")
	flags.StringVar(&o.Topic, "topic", "", "for --random: draw only causes of this `topic` (default: any)")
	flags.StringVar(&o.CauseFolder, "causes", "", "for --random: also draw your own causes from this `folder`")
	addOutputFlag(cmd, &o.Output, "text", "json")
	addSeedFlag(cmd, &o.Seed)
	addStrictFlag(cmd, &o.StrictOption)
	return cmd
}
