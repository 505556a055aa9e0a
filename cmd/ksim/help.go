package main

import (
	"embed"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ksim/internal/host/files"
	"ksim/internal/host/rlimit"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/limits"
	"ksim/sim/api/validation"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// helpTopicFiles holds the help pages that are not about one command: topics/limits.txt is `ksim help limits`. The first line
// of a page is its title.
//
//go:embed topics/*.txt
var helpTopicFiles embed.FS // read-only

// newHelpTopics returns one non-runnable command per help page. Cobra lists such commands as help topics.
func newHelpTopics() []*cobra.Command {
	var all []*cobra.Command
	placeholders := helpPlaceholderReplacer()
	entries, _ := helpTopicFiles.ReadDir("topics") // Reading embedded files cannot fail.
	for _, entry := range entries {
		text, _ := helpTopicFiles.ReadFile("topics/" + entry.Name())
		title, body, _ := strings.Cut(placeholders.Replace(strings.TrimSpace(string(text))), "\n\n")
		all = append(all, &cobra.Command{Use: strings.TrimSuffix(entry.Name(), ".txt"), Short: title, Long: body})
	}
	return all
}

// helpPlaceholderReplacer returns a replacer that expands the placeholders in help pages with lists and limits defined in
// code.
func helpPlaceholderReplacer() *strings.Replacer {
	size := func(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) }
	resources := func(l rlimit.Limits) string {
		return scenario.FormatDuration(l.CPUTime) + " of CPU time, " + size(l.Memory) + " of memory"
	}
	return strings.NewReplacer(
		"{faults}", shell.FaultVerbsHelp(),
		"{command list}", shell.CommandList(),
		"{text}", size(source.MaxFileBytes),
		"{grown}", size(source.MaxSubstitutedBytes),
		"{values}", fmt.Sprint(source.MaxYAMLValues),
		"{depth}", fmt.Sprint(source.MaxNestingDepth),
		"{file}", size(files.MaxFileSize),
		"{folder}", size(files.MaxTotalSize),
		"{ratio}", fmt.Sprint(files.MaxCompressionRatio),
		"{snapshot}", size(files.MaxSnapshotSize),
		"{days}", fmt.Sprint(scenario.MaxDuration.Hours()/24),
		"{requests}", fmt.Sprint(scenario.MaxProbeRequests),
		"{pods}", fmt.Sprint(validation.MaxPodsPerWorkload),
		"{commands}", strings.Join(program.DescribeWorkLimits(), "\n"+strings.Repeat(" ", 37)),
		"{session}", resources(rlimit.Limits{CPUTime: grading.SessionCPULimit, Memory: grading.SessionMemoryLimit}),
		"{replay}", resources(limits.ForUntrustedSession()),
	)
}

// addHelpAndCompletion adds cobra's help and completion commands, and makes them reject unknown arguments. By default
// they would print their usage and succeed.
func addHelpAndCompletion(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Args = func(_ *cobra.Command, args []string) error {
		if _, extra, err := root.Find(args); err != nil || len(extra) > 0 {
			return fmt.Errorf("no help topic %q; see ksim --help", strings.Join(args, " "))
		}
		return nil
	}

	root.InitDefaultCompletionCmd()
	completion, _, _ := root.Find([]string{"completion"})
	completion.Args = cobra.ArbitraryArgs
	completion.RunE = cli.RequireSubcommand
}
