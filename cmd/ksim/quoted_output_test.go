package main

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"mvdan.cc/sh/v3/shell"

	"ksim/internal/gziptest"
	"ksim/internal/report/layout"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

// quotedOutputPattern matches the command output quoted in documents. Each quote is preceded by its source, in one of
// these forms:
//
//	output of ksim run node-failure
//	output of ksim run node-failure | sed -n '/NotReady/,/taint/p'
//	output of ksim run node-failure | grep -E 'NotReady|pass'
//	output of ksim topology compare stacked-3 | sed '/^Assumptions/,$d'
//	output of ksim shell node-failure
//	the session goes on
//
// For the last two forms, lines that begin with a prompt are input and the rest is shell output.
var (
	quotedOutputPattern = regexp.MustCompile("(?s)<!-- begin: ([^\n]+) -->\n```\n(.*?)```\n<!-- end -->")
	sedRangePattern     = regexp.MustCompile(`^(.*) \| sed -n '/(.+)/,/(.+)/p'$`)
	grepPattern         = regexp.MustCompile(`^(.*) \| grep -E '(.+)'$`)
	sedTruncatePattern  = regexp.MustCompile(`^(.*) \| sed '/(.+)/,[$]d'$`)
	promptLinePattern   = regexp.MustCompile(`(?m)^\d+:\d\d(?:\.\d)? root@[\w-]+:\S*# (.*\n)`)
)

const shellSessionContinuesMarker = "the session goes on"

// compareCommandPrefix identifies the commands that take hundreds of runs. Documents may quote only the comparisons
// that the site includes.
const compareCommandPrefix = "ksim topology compare"

// slowQuotedCommandPattern matches quotes that take several seconds each to regenerate.
var slowQuotedCommandPattern = regexp.MustCompile(`^output of ksim whatif `)

var rerunTopologyComparisonsFlag = flag.Bool("comparisons", false, "with -run Documents: play the recorded runs again, for minutes")

const recordedRunsFile = "../../internal/ui/studies/recorded.jsonl.gz"

// topologyComparisonOutputs returns the output of the site's topology comparisons, keyed by command. They use recorded runs, so
// the recording must contain every run they need. With -comparisons, the recording must also match the current
// simulation.
func topologyComparisonOutputs(t *testing.T) map[string]string {
	t.Helper()
	from := studies.RecordedComparisonRuns
	if *rerunTopologyComparisonsFlag {
		from = nil
	}
	decisions, used, err := studies.ComputeTopologyDecisions(bufferedStreams(), from)
	require.NoError(t, err)
	if *updateGoldenFlag {
		require.NoError(t, os.WriteFile(recordedRunsFile, used, 0o644))
	} else {
		assert.True(t, gziptest.SameContent(t, studies.RecordedComparisonRuns, used),
			"%s is out of date: go test ./cmd/ksim -timeout 0 -run Documents -comparisons -update", recordedRunsFile)
	}
	printed := map[string]string{}
	assertMatchesPublishedGuidance(t, decisions)
	for _, d := range decisions {
		var out strings.Builder
		require.NoError(t, d.Text(layout.Page{Writer: &out, Width: bufferedStreams().Style("never").Width}))
		printed[d.Command] = out.String()
	}
	return printed
}

// exampleDumpFileName is the file name that documents use for the reader's cluster dump, and realClusterDumpPath is the
// test file substituted for it.
const (
	exampleDumpFileName = "cluster.yaml"
	realClusterDumpPath = "../../internal/scenario/dump/testdata/cluster.yaml.gz"
)

// TestDocumentsQuoteCurrentOutput checks that the output quoted in the README and the guide is up to date, ignoring
// wall time.
func TestDocumentsQuoteCurrentOutput(t *testing.T) {
	known := topologyComparisonOutputs(t)
	for document, text := range readDocuments(t) {
		if !quotedOutputPattern.MatchString(text) {
			continue
		}
		t.Run(document, func(t *testing.T) {
			t.Parallel()
			quotes := quotedOutputPattern.FindAllStringSubmatchIndex(text, -1)
			var from, shown []string
			quotes = slices.DeleteFunc(quotes, func(at []int) bool {
				return !thorough.FullSuiteEnabled() && slowQuotedCommandPattern.MatchString(text[at[2]:at[3]])
			})
			for _, at := range quotes {
				from, shown = append(from, text[at[2]:at[3]]), append(shown, text[at[4]:at[5]])
			}
			printed := rerunQuotedCommands(t, known, from, shown)
			if !*updateGoldenFlag {
				for i := range from {
					assert.Equal(t, stripWallTime(printed[i]), stripWallTime(shown[i]), "%s: go test ./cmd/ksim -run Documents -update", from[i])
				}
				return
			}
			for i, quote := range slices.Backward(quotes) {
				if stripWallTime(printed[i]) == stripWallTime(shown[i]) {
					continue
				}
				text = text[:quote[4]] + printed[i] + text[quote[5]:]
			}
			require.NoError(t, os.WriteFile(filepath.Join("..", "..", document), []byte(text), 0o644))
		})
	}
}

// rerunQuotedCommands returns the current ksim output for each quote.
func rerunQuotedCommands(t *testing.T, known map[string]string, from, shown []string) []string {
	t.Helper()
	var printed []string
	for i := 0; i < len(from); i++ {
		command, ok := strings.CutPrefix(from[i], "output of ")
		require.True(t, ok, "%q: want \"output of COMMAND\", or after a session \"%s\"", from[i], shellSessionContinuesMarker)
		args := strings.Fields(strings.TrimPrefix(strings.TrimPrefix(command, "go run ./cmd/"), "ksim "))
		if args[0] != "shell" {
			printed = append(printed, runQuotedCommand(t, known, command))
			continue
		}
		first := i
		for i+1 < len(from) && from[i+1] == shellSessionContinuesMarker {
			i++
		}
		printed = append(printed, replayQuotedShellCommands(t, args, shown[first:i+1])...)
	}
	return printed
}

// runQuotedCommand runs a quoted command and applies its sed or grep filter to the output.
func runQuotedCommand(t *testing.T, known map[string]string, command string) string {
	t.Helper()
	lines, end := sedRangePattern.FindStringSubmatch(command), sedTruncatePattern.FindStringSubmatch(command)
	picked := grepPattern.FindStringSubmatch(command)
	if picked != nil {
		command = picked[1]
	}
	if lines != nil {
		command = lines[1]
	}
	if end != nil {
		command = end[1]
	}
	var out bytes.Buffer
	streams := bufferedStreams()
	streams.Out = &out
	if strings.HasPrefix(command, compareCommandPrefix) {
		require.NotEmpty(t, known[command], "%s is not among the decisions of the site", command)
		out.WriteString(known[command])
	} else {
		command = strings.TrimPrefix(strings.TrimPrefix(command, "go run ./cmd/"), "ksim ")
		args, err := shell.Fields(strings.ReplaceAll(command, exampleDumpFileName, realClusterDumpPath), nil)
		require.NoError(t, err, command)
		require.Equal(t, cli.ExitOK, Main(args, streams), command)
	}
	if end != nil {
		at := regexp.MustCompile("(?m)" + end[2]).FindStringIndex(out.String())
		require.NotNil(t, at, "%s: no line has %q", command, end[2])
		return strings.TrimRight(out.String()[:at[0]], "\n") + "\n"
	}
	if picked != nil {
		return linesMatching(t, out.String(), picked[2])
	}
	if lines == nil {
		return strings.ReplaceAll(out.String(), realClusterDumpPath, exampleDumpFileName)
	}
	first, last := regexp.MustCompile(lines[2]), regexp.MustCompile(lines[3])
	var taken strings.Builder
	inside := false
	for line := range strings.SplitSeq(out.String(), "\n") {
		begins := !inside && first.MatchString(line)
		if inside || begins {
			taken.WriteString(line + "\n")
		}
		inside = begins || inside && !last.MatchString(line)
	}
	require.False(t, inside, "%s: no line has %q", command, lines[3])
	require.NotEmpty(t, taken.String(), "%s: no line has %q", command, lines[2])
	return taken.String()
}

// linesMatching returns the lines of text that match pattern.
func linesMatching(t *testing.T, text, pattern string) string {
	t.Helper()
	wanted, taken := regexp.MustCompile(pattern), ""
	for line := range strings.Lines(text) {
		if wanted.MatchString(line) {
			taken += line
		}
	}
	require.NotEmpty(t, taken, "no line has %q", pattern)
	return taken
}

// replayQuotedShellCommands runs the commands of several quotes in one shell session and returns the resulting transcript of
// each quote.
func replayQuotedShellCommands(t *testing.T, args, shown []string) []string {
	t.Helper()
	var typed strings.Builder
	for _, text := range shown {
		for _, match := range promptLinePattern.FindAllStringSubmatch(text, -1) {
			typed.WriteString(match[1])
		}
	}
	file := filepath.Join(t.TempDir(), "transcript")
	streams := bufferedStreams()
	streams.In = strings.NewReader(typed.String())
	Main(append(args, "--transcript", file), streams) // The exit status is that of the last command and is ignored.
	written, err := os.ReadFile(file)
	require.NoError(t, err)
	prompts := append(promptLinePattern.FindAllStringIndex(string(written), -1), []int{len(written)})
	var printed []string
	for _, text := range shown {
		count := len(promptLinePattern.FindAllString(text, -1))
		require.Greater(t, len(prompts), count, "the shell ended before: %s", text)
		printed = append(printed, string(written[prompts[0][0]:prompts[count][0]]))
		prompts = prompts[count:]
	}
	return printed
}

// stripWallTime removes the wall time from a report's verdict line.
func stripWallTime(report string) string {
	lines := strings.Split(report, "\n")
	for i, line := range lines {
		if before, _, ok := strings.Cut(line, " in "); ok && strings.Contains(before, "  simulated ") {
			lines[i] = before
		}
	}
	return strings.Join(lines, "\n")
}
