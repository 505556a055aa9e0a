package studies

import (
	"strings"

	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// formatCommand formats arguments as a shell-quoted ksim command line.
func formatCommand(args []string) string {
	text := "ksim"
	for _, arg := range args {
		text += " " + printable.ShellQuote(arg)
	}
	return text
}

// formatRunCommand returns the "ksim run" command that reproduces a run.
func formatRunCommand(words, set []string) string {
	text := formatCommand(append([]string{"run"}, words...))
	for _, setting := range set {
		name, value, _ := strings.Cut(setting, "=")
		text += " --set " + name + "=" + printable.ShellQuote(value)
	}
	return text
}

// digestOfFiles returns a hash of the names and contents of files.
func digestOfFiles(files []scenario.Source) string {
	var texts []string
	for _, file := range files {
		texts = append(texts, file.Name, string(file.Data))
	}
	return batch.Digest(texts...)
}

// digestOfScenario returns a hash of everything that affects the result of running a scenario with a seed, or "" if b stores no results.
func digestOfScenario(b *batch.Batch, in *cli.ScenarioInput, seed uint64) string {
	if !b.KeepsResults() {
		return ""
	}
	return batch.Digest(in.TextsToDigest(seed)...)
}

// inputFileLister returns a function that lists the files that the scenarios need, each with its own seed.
func inputFileLister(inputs []cli.ScenarioInput) func() []string {
	return func() (files []string) {
		for i := range inputs {
			files = append(files, inputs[i].AllFiles(inputs[i].ParsedArg.Seed)...)
		}
		return files
	}
}
