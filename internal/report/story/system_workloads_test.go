package story

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheUsersWorkloadsInKubeSystemAreReported(t *testing.T) {
	run := simulatedRun(t, "cluster: {topology: single, workers: 1, addons: true}",
		[]string{pinnedWorkload("Deployment", "kube-system", "mine"), testNamespace, pinnedWorkload("Deployment", "test", "web")},
		"10s fault crash worker-1")

	assert.Equal(t, "web 1/1 on worker-1, mine 1/1 on worker-1", strings.Join(DescribeInitialState(run)[1:], ", "))
	metrics := fmt.Sprint(newRunIndex(run).workloadMetrics())
	assert.Contains(t, metrics, "mine: pods missing at the end")
	assert.NotRegexp(t, "coredns|kube-proxy", metrics)
}
