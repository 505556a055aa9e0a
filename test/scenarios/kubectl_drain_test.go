package scenarios_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// runCommands runs commands in sequence on a cluster of the given release, which has a DaemonSet and a bare pod on
// worker-1. It returns each command's stdout followed by its stderr, with random name suffixes replaced by X.
func runCommands(t *testing.T, release string, commands ...string) []string {
	t.Helper()
	text := strings.Builder{}
	fmt.Fprintf(&text, `ksim: 1
name: typed
cluster: {kubernetes: %s, topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: c, image: agent}]}
  - "{apiVersion: v1, kind: Pod, metadata: {name: bare}, spec: {nodeName: worker-1, containers: [{name: c, image: x}]}}"
steps:
`, release)
	for i, command := range commands {
		fmt.Fprintf(&text, "  - {name: s%d, after: 1s, exit: any, run: %q}\n", i, command)
	}
	s, err := scenario.Parse(scenario.Source{Name: "typed.yaml", Data: []byte(text.String())})
	require.NoError(t, err)
	_, result, err := runner.Execute(s, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	random := regexp.MustCompile(`agent-[a-z0-9]{5}\b`)
	var output []string
	for _, step := range result.Steps {
		output = append(output, random.ReplaceAllString(step.Stdout+stripAdviceLines(step.Stderr), "agent-X"))
	}
	require.Len(t, output, len(commands))
	return output
}

func TestDrainOutputMatchesRelease(t *testing.T) {
	const unmanaged = "ods not managed by ReplicationController, ReplicaSet, Job, DaemonSet or StatefulSet"
	for release, want := range map[string][2]string{
		"v1.13": {
			"node/worker-1 cordoned\nerror: unable to drain node \"worker-1\", aborting command...\n\nThere are pending nodes " +
				"to be drained:\n worker-1\nerror: DaemonSet-managed pods (use --ignore-daemonsets to ignore): agent-X; p" +
				unmanaged + " (use --force to override): bare\n",
			"node/worker-1 already cordoned\npod/bare evicted\nnode/worker-1 evicted\n" +
				"WARNING: Ignoring DaemonSet-managed pods: agent-X; Deleting p" + unmanaged + ": bare\n",
		},
		"v1.19": {
			"node/worker-1 cordoned\nerror: unable to drain node \"worker-1\", aborting command...\n\nThere are pending nodes " +
				"to be drained:\n worker-1\ncannot delete DaemonSet-managed Pods (use --ignore-daemonsets to ignore): " +
				"default/agent-X\ncannot delete P" + unmanaged + " (use --force to override): default/bare\n",
			"node/worker-1 already cordoned\nevicting pod default/bare\npod/bare evicted\nnode/worker-1 evicted\n" +
				"WARNING: ignoring DaemonSet-managed Pods: default/agent-X; deleting P" + unmanaged + ": default/bare\n",
		},
		"v1.32": {
			"node/worker-1 cordoned\nerror: unable to drain node \"worker-1\" due to error: [cannot delete DaemonSet-managed " +
				"Pods (use --ignore-daemonsets to ignore): default/agent-X, cannot delete cannot delete Pods that declare no " +
				"controller (use --force to override): default/bare], continuing command...\nThere are pending nodes to be " +
				"drained:\n worker-1\ncannot delete DaemonSet-managed Pods (use --ignore-daemonsets to ignore): " +
				"default/agent-X\ncannot delete cannot delete Pods that declare no controller (use --force to override): " +
				"default/bare\n",
			"node/worker-1 already cordoned\nevicting pod default/bare\npod/bare evicted\nnode/worker-1 drained\n" +
				"Warning: ignoring DaemonSet-managed Pods: default/agent-X; deleting Pods that declare no controller: " +
				"default/bare\n",
		},
	} {
		output := runCommands(t, release, "kubectl drain worker-1", "kubectl drain worker-1 --ignore-daemonsets --force")
		require.Equal(t, want[:], output, release)
	}
}

func TestDrainFlagsDependOnRelease(t *testing.T) {
	const unknown = "error: unknown flag: --%s\nSee 'kubectl drain --help' for usage.\n"
	const old, now = "kubectl drain worker-2 --ignore-daemonsets --delete-local-data",
		"kubectl drain worker-2 --ignore-daemonsets --delete-emptydir-data"
	output := runCommands(t, "v1.19", old, now)
	require.Contains(t, output[0], "node/worker-2 drained")
	require.Equal(t, fmt.Sprintf(unknown, "delete-emptydir-data"), output[1])
	output = runCommands(t, "v1.30", old, now)
	require.Contains(t, output[0], "Flag --delete-local-data has been deprecated, This option is deprecated and will be "+
		"deleted. Use --delete-emptydir-data.\n")
	require.Contains(t, output[1], "node/worker-2 drained")
	output = runCommands(t, "v1.31", old, now)
	require.Equal(t, fmt.Sprintf(unknown, "delete-local-data"), output[0])
	require.Contains(t, output[1], "node/worker-2 drained")
}

func TestSeveralNodesAreDrainedOneAfterTheOther(t *testing.T) {
	output := runCommands(t, "v1.36", "kubectl drain worker-1 worker-2 --ignore-daemonsets",
		"kubectl uncordon -l kubernetes.io/os=linux", "kubectl drain --selector kubernetes.io/hostname=worker-2 --ignore-daemonsets",
		"kubectl drain worker-2 --selector a=b", "kubectl drain pod/bare")
	require.Equal(t, "node/worker-1 cordoned\nnode/worker-2 cordoned\nnode/worker-2 drained\n"+
		"error: unable to drain node \"worker-1\" due to error: cannot delete Pods that declare no controller (use --force to "+
		"override): default/bare, continuing command...\nWarning: ignoring DaemonSet-managed Pods: default/agent-X\nThere are "+
		"pending nodes to be drained:\n worker-1\ncannot delete Pods that declare no controller (use --force to "+
		"override): default/bare\n", output[0])
	require.Equal(t, "node/cp-1 already uncordoned\nnode/worker-1 uncordoned\nnode/worker-2 uncordoned\n", output[1])
	require.Contains(t, output[2], "node/worker-2 drained\n")
	require.Equal(t, "error: cannot specify both a node name and a --selector option\n"+
		"See 'kubectl drain -h' for help and examples\n", output[3])
	require.Equal(t, "error: expected resource of type node, got \"/v1, Resource=pods\"\n", output[4])
}
