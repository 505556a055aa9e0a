package scenarios_test

import (
	"compress/gzip"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

// readRealClusterDump returns a kubectl dump of a real cluster with 27 nodes and 223 pods.
func readRealClusterDump(t *testing.T) []byte {
	t.Helper()
	file, err := os.Open("../../internal/scenario/dump/testdata/cluster.yaml.gz")
	require.NoError(t, err)
	defer file.Close()
	text, err := gzip.NewReader(file)
	require.NoError(t, err)
	data, err := io.ReadAll(text)
	require.NoError(t, err)
	return data
}

func runSequentially(n int, do func(int)) {
	for i := range n {
		do(i)
	}
}

// TestImportedPodsKeepNamesAndNodes checks that a copy of a real cluster has the same pods on the same nodes without
// restarts, and that its nodes have the same allocatable resources.
func TestImportedPodsKeepNamesAndNodes(t *testing.T) {
	data := readRealClusterDump(t)
	s, err := scenario.FromKubernetesObjects([]scenario.Source{{Name: "cluster.yaml", Data: data}}, runSequentially)
	require.NoError(t, err)
	assert.Empty(t, s.Warnings)
	r, err := runner.NewRun(s, runner.Options{})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare())

	var was struct{ Items []corev1.Pod }
	require.NoError(t, yaml.Unmarshal(data, &was))
	nodeBefore := map[string]string{}
	for _, pod := range was.Items { // the list also contains Nodes and other kinds
		if pod.Kind == "Pod" {
			nodeBefore[pod.Namespace+"/"+pod.Name] = pod.Spec.NodeName
		}
	}
	nodeAfter := map[string]string{}
	for _, obj := range r.Cluster.World().Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		nodeAfter[pod.Namespace+"/"+pod.Name] = pod.Spec.NodeName
		for _, c := range pod.Status.ContainerStatuses {
			assert.True(t, c.Ready && c.RestartCount == 0, "%s/%s", pod.Namespace, pod.Name)
		}
	}
	assert.Len(t, nodeAfter, 223)
	assert.Equal(t, nodeBefore, nodeAfter)
	for _, obj := range r.Cluster.World().Objects(api.Nodes) {
		if node := obj.(*corev1.Node); node.Name == "worker-6" {
			assert.Equal(t, "32668Mi", node.Status.Allocatable.Memory().String())
		}
	}
}
