package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
)

func TestOnlyTheUsersWorkloadsInKubeSystemAreReported(t *testing.T) {
	run := simulatedRun(t, "cluster: {topology: single, workers: 1, addons: true}",
		[]string{pinnedWorkload("Deployment", "kube-system", "mine"), testNamespace, pinnedWorkload("Deployment", "test", "web")},
		"10s fault crash worker-1")

	assert.Equal(t, "web 1/1 on worker-1, mine 1/1 on worker-1", strings.Join(story.DescribeInitialState(run)[1:], ", "))
	metrics := fmt.Sprint(story.RunMetrics(run))
	assert.Contains(t, metrics, "mine: pods missing at the end")
	assert.NotRegexp(t, "coredns|kube-proxy", metrics)
}
