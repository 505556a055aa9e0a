package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

func newRunCommand(s *cli.Streams) *cobra.Command {
	o := &studies.RunOptions{}
	cmd := &cobra.Command{
		Use:   "run <scenario>...",
		Short: "Run scenarios and report what happened",
		Long: `Run scenarios and report what happened: when, to which part of the cluster, and
which setting decided it. At the end, the report says which expectations of the
scenario held. Name a built-in scenario (see ksim list) or your own file. You
can add a time, a seed and parameters to the name (see ksim help moments).

With --set, the report ends with what differs from the unchanged scenario,
unless only the duration is set. A built-in scenario with changed settings is
not checked against its expectations (see ksim help settings).

You can also run files with Kubernetes objects, without a scenario: ksim applies
them together to a cluster with two workers and reports whether their pods come
up. --set nodes=3x2 applies them to two large nodes in each of three zones, as
ksim whatif --nodes does. - is standard input.

With -o film, ksim prints what the web page of a run shows, as JSON: machines,
pods (what runs, and what the API reports), leaders, connections, messages,
timers and the story, each with its times in seconds. See docs/film.md.

With --experiment, ksim writes the scenario's steps for a real cluster instead,
with the timeline that it expects there (see ksim verify --help). The tolerances
come from 50 runs; --runs changes that number.

Ctrl-C stops the run and reports it up to that time, with pending expectations
left open; with --runs, it reports the finished runs. In JSON, such a result has
"interrupted": true. A second Ctrl-C quits at once. Earlier reports in the files
of --html, --svg and --junit are emptied at the start.

All files are checked before anything runs. The same scenario, seed and version
of ksim always give the same trace.`,
		Example: `  # A worker dies: watch its pods being replaced
  $ ksim run node-failure
  # What if I had five control plane nodes?
  $ ksim run quorum-loss --set controlPlanes=5
  # How much does the result depend on the seed?
  $ ksim run node-failure --runs 50
  # Does a manifest come up?
  $ ksim run deployment.yaml service.yaml
  # Your own scenario, as JSON
  $ ksim run mine.yaml -o json
  # A page to share, with a moving picture of the run
  $ ksim run quorum-loss --html quorum-loss.html
  # The same picture for a slide or a README
  $ ksim run election --svg election.svg
  # The same failure for a real cluster
  $ ksim run node-failure --experiment shell > node-failure.sh`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	cli.ChoiceVarP(cmd, &o.Experiment, "experiment", "", "", []string{"shell"},
		"write the steps for a real cluster, in this `format`")
	cli.FileVarP(flags, &o.HTML, "html", "",
		"also write a web page to this `file`: the stage, the timeline and the story")
	cli.FileVarP(flags, &o.SVG, "svg", "", "also write the stage to this `file`, as an animated SVG without scripts")
	cli.FileVarP(flags, &o.JUnit, "junit", "", "also write JUnit XML to this `file`")
	cli.CountVar(flags, &o.Runs, "runs", 1, "run with this many seeds, one after another, and report the spread")
	cli.TimeVar(flags, &o.Until, "until", "stop no later than this virtual time")
	flags.BoolVarP(&o.Verbose, "verbose", "v", false, "show every event, and the full output of all commands")
	addColorFlag(cmd, &o.Color)
	addExpectFlag(cmd, &o.CheckExpectations)
	addOutputFlag(cmd, &o.Output, "text", "json", "jsonl", "yaml", "film")
	addSeedFlag(cmd, &o.Seed)
	addSetFlag(cmd, &o.SetFlagValues)
	addStrictFlag(cmd, &o.StrictOption)
	addBatchFlags(cmd, &o.Batch)
	return cmd
}
