package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// Merged shards produce byte-for-byte the same output as a single-machine run, even if a shard was interrupted.
func TestMergedShardsMatchUnshardedOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	run := func(status int, args ...string) string { return runKsim(t, status, args...) }
	write := func(file, text string) { require.NoError(t, os.WriteFile(file, []byte(text), 0o644)) }
	node := "{apiVersion: v1, kind: Node, metadata: {name: NAME}, status: {allocatable: {cpu: '2', memory: 4Gi, pods: '9'}}}\n"
	write("nodes.yaml", strings.ReplaceAll(node, "NAME", "a")+"---\n"+strings.ReplaceAll(node, "NAME", "b"))
	write("small.yaml", "cluster: {topology: single, workers: 1}\n")
	for i, command := range [][]string{
		{"whatif", "-f", "nodes.yaml", "-o", "json"},
		{"topology", "compare", "small.yaml", "--failures", "1", "--budget", "0s", "-o", "json"},
	} {
		if i > 0 && !thorough.FullSuiteEnabled() {
			break
		}
		shard := func(more ...string) []string { return append(command[:len(command):len(command)], more...) }
		whole := run(cli.ExitOK, command...)
		write("1.jsonl", run(cli.ExitOK, shard("--shard", "1/2")...))
		second := shard("--shard", "2/2", "--results", "2.jsonl")
		run(cli.ExitOK, second...)
		complete, err := os.ReadFile("2.jsonl")
		require.NoError(t, err)
		assert.Equal(t, whole, run(cli.ExitOK, "merge", "1.jsonl", "2.jsonl"))

		write("2.jsonl", string(complete[:len(complete)-9]))
		merged := run(cli.ExitOK, "merge", "1.jsonl", "2.jsonl") // merge simulates the missing runs itself
		assert.True(t, strings.HasPrefix(merged, whole), merged)
		assert.Contains(t, merged, "runs are not in the results; running them now")
		run(cli.ExitOK, second...)
		assert.Equal(t, whole, run(cli.ExitOK, "merge", "1.jsonl", "2.jsonl"))
		require.NoError(t, os.Remove("2.jsonl"))
	}
	assert.Contains(t, run(cli.ExitUsage, "merge", "nodes.yaml"), "nodes.yaml:1:1: not a result")
	assert.Contains(t, run(cli.ExitUsage, "whatif", "-f", "nodes.yaml", "--shard", "3/2"), `"3/2", want i/n`)
	assert.Contains(t, run(cli.ExitUsage, "whatif", "-f", "nodes.yaml", "--shard", "1/2", "--results", "/dev/full"),
		"--results: /dev/full: not an ordinary file") // reading this device would never end
	write("nodes.yaml", strings.ReplaceAll(node, "NAME", "a"))
	write("other.jsonl", run(cli.ExitOK, "whatif", "-f", "nodes.yaml", "--shard", "1/1"))
	write("nodes.yaml", strings.ReplaceAll(node, "NAME", "b"))
	assert.Contains(t, run(cli.ExitUsage, "merge", "other.jsonl"), "have changed since: nodes.yaml")

	write("job.yaml", run(cli.ExitOK, "whatif", "-f", "nodes.yaml", "--kubernetes-job", "3"))
	assert.Contains(t, run(cli.ExitOK, "run", "job.yaml"), "job.batch/ksim   Complete   3/3")
}
