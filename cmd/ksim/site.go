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
scenario files in a folder, or the drills of an exam.`,
		Example: `  # Look at the site in your browser
  $ ksim site --open
  # Write it to a folder
  $ ksim site public
  # A site of your own scenarios
  $ ksim site public scenarios/`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE:              cli.RunE(s, o.Do),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.BaseURL, "base", "", "`address` of the site, for link previews: https://example.org/ksim/")
	flags.BoolVar(&o.Engine, "engine", true, "let the pages run ksim in the browser")
	flags.BoolVar(&o.OpenBrowser, "open", false, "show the site in your browser; only this computer can see it")
	return cmd
}
