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

	"ksim/internal/report/layout"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

// quote finds the outputs that documents show. Before each stands where it is from, one of
//
//	output of ksim run node-failure
//	output of ksim run node-failure | sed -n '/NotReady/,/taint/p'
//	output of ksim run node-failure | grep -E 'NotReady|pass'
//	output of ksim topology compare stacked-3 | sed '/^Assumptions/,$d'
//	output of ksim shell node-failure
//	the session goes on
//
// After the last two the lines that begin with a prompt are typed, and the rest is what the shell answers.
var (
	quote   = regexp.MustCompile("(?s)<!-- begin: ([^\n]+) -->\n```\n(.*?)```\n<!-- end -->")
	part    = regexp.MustCompile(`^(.*) \| sed -n '/(.+)/,/(.+)/p'$`)
	some    = regexp.MustCompile(`^(.*) \| grep -E '(.+)'$`)
	until   = regexp.MustCompile(`^(.*) \| sed '/(.+)/,[$]d'$`)
	typedAt = regexp.MustCompile(`(?m)^\d+:\d\d(?:\.\d)? root@[\w-]+:\S*# (.*\n)`)
)

const goesOn = "the session goes on"

// comparison begins the commands that take hundreds of runs. Documents quote only those that the site has.
const comparison = "ksim topology compare"

// slow matches quotes that take seconds each.
var slow = regexp.MustCompile(`^output of ksim whatif `)

var comparisons = flag.Bool("comparisons", false, "with -run Documents: play the recorded runs again, for minutes")

const recordedRuns = "../../internal/ui/studies/recorded.jsonl.gz"

// decided returns what the comparisons of the site print, by their commands. They rest on recorded runs, so the
// recording must have every run that they need. With -comparisons, it must also be what the simulation does today.
func decided(t *testing.T) map[string]string {
	t.Helper()
	from := studies.Recorded
	if *comparisons {
		from = nil
	}
	decisions, used, err := studies.Decisions(quiet(), from)
	require.NoError(t, err)
	if *update {
		require.NoError(t, os.WriteFile(recordedRuns, used, 0o644))
	} else {
		assert.True(t, bytes.Equal(studies.Recorded, used),
			"%s is out of date: go test ./cmd/ksim -timeout 0 -run Documents -comparisons -update", recordedRuns)
	}
	printed := map[string]string{}
	agreeWithWhatIsPublished(t, decisions)
	for _, d := range decisions {
		var out strings.Builder
		require.NoError(t, d.Text(layout.Page{Writer: &out, Width: quiet().Style("never").Width}))
		printed[d.Command] = out.String()
	}
	return printed
}

// ownCluster is what documents call the file with the reader's own cluster, and realCluster the one that stands in.
const (
	ownCluster  = "cluster.yaml"
	realCluster = "../../internal/scenario/dump/testdata/cluster.yaml.gz"
)

// TestDocumentsShowWhatIsPrinted: the outputs in the README and in the guide are the output, but for the wall time.
func TestDocumentsShowWhatIsPrinted(t *testing.T) {
	known := decided(t)
	for document, text := range documents(t) {
		if !quote.MatchString(text) {
			continue
		}
		t.Run(document, func(t *testing.T) {
			t.Parallel()
			quotes := quote.FindAllStringSubmatchIndex(text, -1)
			var from, shown []string
			quotes = slices.DeleteFunc(quotes, func(at []int) bool {
				return !thorough.All() && slow.MatchString(text[at[2]:at[3]])
			})
			for _, at := range quotes {
				from, shown = append(from, text[at[2]:at[3]]), append(shown, text[at[4]:at[5]])
			}
			printed := printedNow(t, known, from, shown)
			if !*update {
				for i := range from {
					assert.Equal(t, timeless(printed[i]), timeless(shown[i]), "%s: go test ./cmd/ksim -run Documents -update", from[i])
				}
				return
			}
			for i := len(quotes) - 1; i >= 0; i-- {
				if timeless(printed[i]) == timeless(shown[i]) {
					continue
				}
				text = text[:quotes[i][4]] + printed[i] + text[quotes[i][5]:]
			}
			require.NoError(t, os.WriteFile(filepath.Join("..", "..", document), []byte(text), 0o644))
		})
	}
}

// printedNow returns for each quote what ksim prints now.
func printedNow(t *testing.T, known map[string]string, from, shown []string) []string {
	t.Helper()
	var printed []string
	for i := 0; i < len(from); i++ {
		command, ok := strings.CutPrefix(from[i], "output of ")
		require.True(t, ok, "%q: want \"output of COMMAND\", or after a session \"%s\"", from[i], goesOn)
		args := strings.Fields(strings.TrimPrefix(strings.TrimPrefix(command, "go run ./cmd/"), "ksim "))
		if args[0] != "shell" {
			printed = append(printed, outputOf(t, known, command))
			continue
		}
		first := i
		for i+1 < len(from) && from[i+1] == goesOn {
			i++
		}
		printed = append(printed, sessionOf(t, args, shown[first:i+1])...)
	}
	return printed
}

// outputOf runs a command, and takes from its output the lines that sed would take.
func outputOf(t *testing.T, known map[string]string, command string) string {
	t.Helper()
	lines, end := part.FindStringSubmatch(command), until.FindStringSubmatch(command)
	picked := some.FindStringSubmatch(command)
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
	streams := quiet()
	streams.Out = &out
	if strings.HasPrefix(command, comparison) {
		require.NotEmpty(t, known[command], "%s is not among the decisions of the site", command)
		out.WriteString(known[command])
	} else {
		command = strings.TrimPrefix(strings.TrimPrefix(command, "go run ./cmd/"), "ksim ")
		args, err := shell.Fields(strings.ReplaceAll(command, ownCluster, realCluster), nil)
		require.NoError(t, err, command)
		require.Equal(t, cli.ExitOK, Main(args, streams), command)
	}
	if end != nil {
		at := regexp.MustCompile("(?m)" + end[2]).FindStringIndex(out.String())
		require.NotNil(t, at, "%s: no line has %q", command, end[2])
		return strings.TrimRight(out.String()[:at[0]], "\n") + "\n"
	}
	if picked != nil {
		return linesWith(t, out.String(), picked[2])
	}
	if lines == nil {
		return strings.ReplaceAll(out.String(), realCluster, ownCluster)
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

// linesWith returns the lines of a text that match.
func linesWith(t *testing.T, text, pattern string) string {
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

// sessionOf types into one shell what stands after the prompts of several quotes, and returns them with its answers.
func sessionOf(t *testing.T, args, shown []string) []string {
	t.Helper()
	var typed strings.Builder
	for _, text := range shown {
		for _, match := range typedAt.FindAllStringSubmatch(text, -1) {
			typed.WriteString(match[1])
		}
	}
	file := filepath.Join(t.TempDir(), "transcript")
	streams := quiet()
	streams.In = strings.NewReader(typed.String())
	Main(append(args, "--transcript", file), streams) // its status is that of the last command typed
	written, err := os.ReadFile(file)
	require.NoError(t, err)
	prompts := append(typedAt.FindAllStringIndex(string(written), -1), []int{len(written)})
	var printed []string
	for _, text := range shown {
		count := len(typedAt.FindAllString(text, -1))
		require.Greater(t, len(prompts), count, "the shell ended before: %s", text)
		printed = append(printed, string(written[prompts[0][0]:prompts[count][0]]))
		prompts = prompts[count:]
	}
	return printed
}
