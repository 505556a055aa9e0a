package main

import (
	"embed"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ksim/internal/host/fence"
	"ksim/internal/host/files"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/limits"
	"ksim/sim/api/validation"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// topics holds the help pages that are not about one command: topics/limits.txt is `ksim help limits`. The first line
// of a page is its title.
//
//go:embed topics/*.txt
var topics embed.FS // read-only

// newHelpTopics returns one non-runnable command per help page. Cobra lists such commands as help topics.
func newHelpTopics() []*cobra.Command {
	var all []*cobra.Command
	placeholders := topicPlaceholders()
	entries, _ := topics.ReadDir("topics") // Reading embedded files cannot fail.
	for _, entry := range entries {
		text, _ := topics.ReadFile("topics/" + entry.Name())
		title, body, _ := strings.Cut(placeholders.Replace(strings.TrimSpace(string(text))), "\n\n")
		all = append(all, &cobra.Command{Use: strings.TrimSuffix(entry.Name(), ".txt"), Short: title, Long: body})
	}
	return all
}

// topicPlaceholders returns a replacer that expands the placeholders in help pages with lists and limits defined in
// code.
func topicPlaceholders() *strings.Replacer {
	size := func(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) }
	resources := func(l fence.Limits) string {
		return scenario.FormatDuration(l.Time) + " of processor time, " + size(l.Memory) + " of memory"
	}
	return strings.NewReplacer(
		"{faults}", shell.FaultList(),
		"{command list}", shell.CommandList(),
		"{text}", size(source.MaxBytes),
		"{grown}", size(source.MaxSubstitutedBytes),
		"{values}", fmt.Sprint(source.MaxValues),
		"{depth}", fmt.Sprint(source.MaxLevels),
		"{file}", size(files.MaxFileSize),
		"{folder}", size(files.MaxTotalSize),
		"{ratio}", fmt.Sprint(files.MaxCompressionRatio),
		"{snapshot}", size(files.MaxSnapshotSize),
		"{days}", fmt.Sprint(scenario.MaxDuration.Hours()/24),
		"{requests}", fmt.Sprint(scenario.MaxRequests),
		"{pods}", fmt.Sprint(validation.MaxPods),
		"{commands}", strings.Join(program.Limits(), "\n"+strings.Repeat(" ", 37)),
		"{session}", resources(fence.Limits{Time: grading.SessionTime, Memory: grading.SessionMemory}),
		"{command}", resources(limits.ForCommand()),
	)
}

// addBuiltinCommands adds cobra's help and completion commands, and makes them reject unknown arguments. By default
// they would print their usage and succeed.
func addBuiltinCommands(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Args = func(_ *cobra.Command, args []string) error {
		if _, _, err := root.Find(args); err != nil {
			return fmt.Errorf("no help topic %q; see ksim --help", strings.Join(args, " "))
		}
		return nil
	}

	root.InitDefaultCompletionCmd()
	completion, _, _ := root.Find([]string{"completion"})
	completion.Args = cobra.ArbitraryArgs
	completion.RunE = cli.RequireSubcommand
}
