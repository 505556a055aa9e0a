package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/internal/scenario"
	"ksim/internal/teach/exam"
	"ksim/internal/ui/cli"
)

// documentedCommandPattern matches the ksim commands that the documentation tells readers to type.
var documentedCommandPattern = regexp.MustCompile("(?m)(?:^go run [.]/cmd/ksim|(?:`|^ *[$] )ksim) ([a-z-]+[^`\n]*)")

// TestDocumentedCommandsExist checks that every ksim command and flag shown in the documentation exists.
func TestDocumentedCommandsExist(t *testing.T) {
	for document, text := range readDocuments(t) {
		for _, line := range ksimCommandsInDocument(text) {
			root := newRootCommand(bufferedStreams(), nil)
			root.InitDefaultHelpCmd()
			root.InitDefaultCompletionCmd()
			command, rest, err := root.Find(splitShellWords(line))
			if !assert.NoError(t, err, "%s: ksim %s", document, line) || command == root {
				continue
			}
			if err := command.ParseFlags(rest); !errors.Is(err, pflag.ErrHelp) {
				assert.NoError(t, err, "%s: ksim %s", document, line)
			}
			if args := command.Flags().Args(); strings.HasPrefix(document, "docs/guide/") && len(args) > 0 {
				assertScenarioExists(t, command.Name(), args[0], document)
			}
		}
	}
}

// splitShellWords returns the unquoted words of a shell command, up to the first pipe or redirection.
func splitShellWords(command string) []string {
	var words []string
	// The parser returns an error at a pipe, which is ignored.
	_ = syntax.NewParser().Words(strings.NewReader(command), func(w *syntax.Word) bool {
		word, err := expand.Literal(nil, w)
		words = append(words, word)
		return err == nil
	})
	return words
}

// assertScenarioExists checks that a scenario named in the guide is built in, and that it has a task if the guide uses
// it as a drill.
func assertScenarioExists(t *testing.T, command, name, document string) {
	t.Helper()
	ofScenarios := []string{"run", "learn", "drill", "show", "why", "shell"}
	// A name with a dot refers to the reader's own file.
	if !slices.Contains(ofScenarios, command) || strings.Contains(name, ".") {
		return
	}
	if name == exam.MockName {
		assert.Contains(t, []string{"learn", "drill"}, command, "%s: ksim %s %s", document, command, name)
		return
	}
	from, err := scenario.Builtin(name)
	if !assert.NoError(t, err, "%s: ksim %s %s", document, command, name) {
		return
	}
	scenario, err := scenario.Parse(from)
	require.NoError(t, err)
	assert.True(t, command != "drill" || scenario.Task != "", "%s: %s is not a drill", document, name)
}

// readDocuments returns the text of all documents, keyed by path relative to the repository root.
func readDocuments(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/guide/*.md"} {
		paths, err := filepath.Glob(filepath.Join("..", "..", pattern))
		require.NoError(t, err)
		require.NotEmpty(t, paths, pattern)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			name, err := filepath.Rel(filepath.Join("..", ".."), path)
			require.NoError(t, err)
			texts[filepath.ToSlash(name)] = string(text)
		}
	}
	return texts
}

var codeBlockPattern = regexp.MustCompile("(?ms)^```([a-z]*)\n(.*?)^```$")

// ksimCommandsInDocument returns the ksim commands shown in a document, both inline and in code blocks.
func ksimCommandsInDocument(text string) []string {
	var lines []string
	for _, match := range documentedCommandPattern.FindAllStringSubmatch(text, -1) {
		lines = append(lines, match[1])
	}
	for _, match := range codeBlockPattern.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(match[2]) {
			if command, ok := strings.CutPrefix(line, "ksim "); ok && match[1] == "" {
				lines = append(lines, strings.TrimSpace(command))
			}
		}
	}
	return lines
}

// bufferedStreams returns non-terminal streams with empty input and in-memory output.
func bufferedStreams() *cli.Streams {
	return &cli.Streams{In: strings.NewReader(""), Out: &bytes.Buffer{}, Err: &bytes.Buffer{},
		Getenv: func(string) string { return "" }}
}

// loadScenario loads the scenario that a command-line argument refers to.
func loadScenario(word string) (cli.ScenarioInput, error) {
	loaded, err := cli.LoadScenarioArgs([]string{word})
	if err != nil {
		return cli.ScenarioInput{}, err
	}
	return loaded[0], nil
}

// scenarioText returns the YAML source of the named scenario.
func scenarioText(word string) string {
	from, err := cli.FindScenario(word)
	if err != nil {
		panic(err)
	}
	return string(from.Data)
}

// runKsim runs ksim, requires the given exit status, and returns stdout followed by stderr.
func runKsim(t *testing.T, status int, args ...string) string {
	t.Helper()
	var out, errors bytes.Buffer
	s := bufferedStreams()
	s.Out, s.Err = &out, &errors
	require.Equal(t, status, Main(args, s), "%v: %s", args, errors.String())
	return out.String() + errors.String()
}

// TestHelpConditionExamplesAreTrue checks that every example in "ksim help conditions" can be copied into a scenario and
// holds in a healthy cluster.
func TestHelpConditionExamplesAreTrue(t *testing.T) {
	scenario := `ksim: 1
name: examples
cluster: {workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 3
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {nodeName: worker-2, containers: [{name: shop, image: nginx, ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}
traffic: [{name: shop, service: shop, every: 1s}]
duration: 2m
expect:
`
	help, err := helpTopicFiles.ReadFile("topics/conditions.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(help)) {
		if example, is := strings.CutPrefix(strings.TrimRight(line, "\n"), "  "); is && !strings.HasPrefix(example, "#") {
			scenario += "  - {name: '" + example + "', finally: '" + example + "'}\n"
		}
	}
	file := t.TempDir() + "/examples.yaml"
	require.NoError(t, os.WriteFile(file, []byte(scenario), 0o644))
	var out bytes.Buffer
	streams := bufferedStreams()
	streams.Out, streams.Err = &out, &out
	assert.Equal(t, cli.ExitOK, Main([]string{"run", file}, streams), out.String())
}
