package main

import (
	"github.com/spf13/cobra"

	"ksim/internal/ui/cli"
	"ksim/internal/ui/site"
)

func newSiteCommand(s *cli.Streams) *cobra.Command {
	o := &site.SiteOptions{}
	cmd := &cobra.Command{
		Use:   "site [folder] [scenario|folder]...",
		Short: "Generate a website of scenarios",
		Long: `Generate a website: a cluster that readers can break in their browser, the
course with its lessons and drills, and a library that can be searched. Every
scenario with questions gets a lesson, every one with a task a drill, and each
a page with the moving picture of its run, its timeline and its story.
Any web server can serve the folder, and the pages also work as local files.
They load nothing from other sites.

On a web server, the pages can also run ksim itself: a terminal with an editor,
and the UI of ksim play, for any scenario and any moment. Releases include it.
If you built ksim from source, it is compiled with Go, which takes a few minutes
the first time.

The site has all built-in scenarios, or those that you name: your own files, all
scenario files in a folder, or an exam.

With --class, each student gets their own sealed pages of the exam, at an
address that only the exam's secret gives, and ksim prints the links as CSV.
Without it, an exam with random drills or a secret is sealed once for everybody.
The site of any other unsealed exam or drill shows its grades and solutions.`,
		Example: `  # Look at the site in your browser
  $ ksim site --open
  # Write it to a folder
  $ ksim site public
  # A site of your own scenarios
  $ ksim site public scenarios/
  # An exam, with a link for each student
  $ ksim site public exam.yaml --class class.csv > links.csv`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.BaseURL, "base", "", "`address` of the site, for link previews: https://example.org/ksim/")
	flags.StringVar(&o.ClassListPath, "class", "", "make pages of the exam for each student in this CSV `file`, as for ksim grade")
	flags.BoolVar(&o.Engine, "engine", true, "let the pages run ksim in the browser")
	flags.BoolVar(&o.OpenBrowser, "open", false, "show the site in your browser; only this computer can see it")
	return cmd
}
