package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/interactive"
)

func newPlayCommand(s *cli.Streams) *cobra.Command {
	o := &interactive.PlayOptions{}
	cmd := &cobra.Command{
		Use:   "play [scenario|manifests...]",
		Short: "Watch a cluster on one screen, break it, and rewind",
		Long: `Watch a whole cluster on one screen. Play and pause time, break something,
rewind, and try something else. Each key that changes the cluster types a
command and shows it, so that you learn the commands. Press ? for the keys.

Without a scenario, you get a small cluster with three control plane nodes, an
application and its users. With a scenario, its steps run and its questions are
asked until you type a command yourself. After that, press f to run the
remaining steps.

A scenario with a drill opens as a drill, as in ksim drill: the screen shows the
task and the time, and you type "hint", "status" and "done" like commands. You
can rewind and try again, even after "done". The commands that you typed are
saved in the current folder, for ksim grade, and an unfinished drill is resumed.
To watch such a scenario instead, add a time to its name. Other sessions are
kept in your cache folder, as in ksim shell.

With --listen, your own kubectl, etcdctl and programs can use the cluster, as
with ksim serve. The cluster then runs in real time. While you pause it, time
passes only for clients that wait. The u key also undoes a client's changes.

With --print, ksim play prints the screen at that moment and exits. This needs
no terminal, so you can use it for slides, documents and tests. With -o json, it
prints the screen's contents as data.`,
		Example: `  # Something to break
  $ ksim play
  # A scenario
  $ ksim play node-failure
  # A drill
  $ ksim play node-repair
  # Watch how that drill's cluster gets broken
  $ ksim play node-repair@0:00
  # A moment that a friend has sent you
  $ ksim play 'quorum-loss@1:50?seed=3'
  # The same moment as text, for a slide
  $ ksim play 'quorum-loss@1:50?seed=3' --print --size 100x30`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.KubeconfigDir, "dir", "", "with --listen: write kubeconfig and etcd's certificates into this `folder`")
	flags.BoolVar(&o.StartNewAttempt, "fresh", false, "begin a new attempt at a drill instead of resuming an unfinished one")
	flags.BoolVar(&o.ListenForClients, "listen", false, "open ports for real clients")
	flags.BoolVar(&o.PrintOneScreen, "print", false, "print one screen as text and exit; no terminal is needed")
	flags.StringVar(&o.ScreenSize, "size", interactive.DefaultScreenSize, "`COLUMNSxLINES` of the screen for --print")
	flags.StringVar(&o.Student, "student", "", "student `ID`, which determines the seed of a drill unless --seed is given")
	addOutputFlag(cmd, &o.Output, "text", "json")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	return cmd
}
