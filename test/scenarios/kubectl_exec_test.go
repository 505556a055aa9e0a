package scenarios_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExecWithoutDashesIsDeprecatedThenRemoved(t *testing.T) {
	const old = "kubectl exec [POD] [COMMAND] is DEPRECATED and will be removed in a future version. Use "
	for release, want := range map[string][2]string{ // any order: each release gets its own cluster
		"v1.17": {"hi\n", "hi\n"},
		"v1.18": {"hi\n" + old + "kubectl kubectl exec [POD] -- [COMMAND] instead.\n", "hi\n"},
		"v1.30": {"hi\n" + old + "kubectl exec [POD] -- [COMMAND] instead.\n", "hi\n"},
		"v1.31": {"error: exec [POD] [COMMAND] is not supported anymore. Use exec [POD] -- [COMMAND] instead\n" +
			"See 'kubectl exec -h' for help and examples\n", "hi\n"},
	} {
		output := runCommands(t, release, "kubectl exec bare echo hi", "kubectl exec bare -- echo hi")
		require.Equal(t, want[:], output, release)
	}
}

func TestRolloutHistoryShowsChangeCause(t *testing.T) {
	output := runCommands(t, "v1.36", "kubectl create deployment d --image=x; kubectl annotate deployment d kubernetes.io/change-cause=new",
		"sleep 1; kubectl rollout history deployment d --revision=1")
	require.Contains(t, output[1], "\n  Annotations:\tkubernetes.io/change-cause: new\n  Containers:\n")
}
