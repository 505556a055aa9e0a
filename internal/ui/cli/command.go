// Package cli contains what the commands of ksim share: their input and output streams, output formats, exit statuses,
// flag types, loading the scenarios that a command line names, and running them in parallel.
//
// A command returns an error to fail. A StatusError carries an exit status; any other error is a mistake in the user's
// request and leads to ExitUsage.
//
// Start reading at Streams and LoadOptions.Load.
package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// RunE turns a command's implementation into a cobra.Command.RunE. It sets s.Command before it calls do.
func RunE(s *Streams, do func(s *Streams, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		s.Command = c
		return do(s, args)
	}
}

// RequireSubcommand is the RunE of a command that only groups others. It prints the help if there are no arguments, and
// otherwise reports an unknown subcommand.
func RequireSubcommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return c.Help()
	}
	var names []string
	for _, command := range c.Commands() {
		names = append(names, command.Name())
	}
	return fmt.Errorf("%s %s does not exist%s; available: %s", c.CommandPath(), args[0],
		source.SuggestClosestWord(args[0], names), strings.Join(names, ", "))
}

// CheckArgs checks the number of arguments against the command's Use line, in which <scenario> is required, [scenario]
// is optional, and <file>... may be repeated. In [scenario|files...], only the files may be repeated.
func CheckArgs(c *cobra.Command, args []string) error {
	_, wanted, _ := strings.Cut(c.Use, " ")
	least := strings.Count(wanted, "<")
	most := len(strings.Fields(wanted))
	switch path := c.CommandPath(); {
	case len(args) >= least && (len(args) <= most || strings.Contains(wanted, "...")):
		return nil
	case wanted == "" && c.Flags().ShorthandLookup("f") != nil && pathExists(args[0]):
		return fmt.Errorf("%s takes no arguments, but got %q; put -f before each file", path, args)
	case wanted == "":
		return fmt.Errorf("%s takes no arguments, but got %q", path, args)
	default:
		return fmt.Errorf("%s takes %s, but got %d arguments (see %s --help)", path, wanted, len(args), path)
	}
}

func pathExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// CompleteArgs offers shell completions for an argument, based on its name in the command's Use line. After an @ it
// offers the times of the scenario's steps, and after a ? its parameters. The shell adds file names.
func CompleteArgs(c *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	wanted := strings.Fields(c.Use)[1:]
	if len(wanted) == 0 || len(args) >= len(wanted) && !strings.Contains(c.Use, "...") {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	switch name := wanted[min(len(args), len(wanted)-1)]; {
	case strings.Contains(name, "topology"):
		return scenario.TopologyNames(), cobra.ShellCompDirectiveDefault
	case !strings.Contains(name, "scenario"), len(args) >= len(wanted) && strings.HasSuffix(name, "...]"):
		return nil, cobra.ShellCompDirectiveDefault
	case strings.ContainsAny(prefix, "@?"):
		return completeScenarioArg(prefix), cobra.ShellCompDirectiveNoSpace
	}
	return scenario.Builtins(), cobra.ShellCompDirectiveDefault
}

func completeScenarioArg(prefix string) (words []string) {
	loaded, err := LoadScenarioArgs([]string{prefix[:strings.IndexAny(prefix, "@?")]})
	if err != nil {
		return nil
	}
	done := prefix[:strings.LastIndexAny(prefix, "@?&")+1]
	if strings.HasSuffix(done, "@") {
		for _, step := range loaded[0].Steps {
			if step.At != nil {
				words = append(words, done+scenario.FormatScenarioTime(*step.At)+"\t"+step.Name)
			}
		}
		return words
	}
	words = append(words, done+"seed=\tthe random seed")
	for _, p := range loaded[0].Params {
		words = append(words, done+p.Name+"=\t"+p.Value+" if it is not set")
	}
	return words
}
