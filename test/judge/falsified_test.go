package judge_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/thorough"
	"ksim/internal/ui/cockpit"
)

// assertJudgeNotices checks that the judge accepts the screen at a time, and that a rule rejects it once truth is replaced with lie.
func assertJudgeNotices(t *testing.T, source string, at time.Duration, truth, lie string) {
	t.Helper()
	j, err := newFactChecker(source, 1)
	require.NoError(t, err)
	j.referenceRun, err = recordReferenceRun(j.scenario, 1, at+predictionHorizon+time.Minute, 0, "")
	require.NoError(t, err)
	run, err := session.New(j.scenario, session.Options{Seed: 1})
	require.NoError(t, err)
	defer run.Close()
	run.Advance(at, neverStop)
	screen := cockpit.Summarize(run)
	found := &falseStatementReport{}
	j.check(screen, at, found)
	require.Empty(t, found.String())

	screen.Headline = strings.ReplaceAll(screen.Headline, truth, lie)
	for i, event := range screen.UpcomingEvents {
		screen.UpcomingEvents[i].Description = strings.ReplaceAll(event.Description, truth, lie)
	}
	j.check(screen, at, found)
	assert.NotEmpty(t, found.String(), "%s\n%v", screen.Headline, screen.UpcomingEvents)
	assert.NotContains(t, found.String(), "no check for")
}

func TestJudgeRejectsFalsifiedScreensOfLibraryScenarios(t *testing.T) {
	thorough.SkipUnlessAll(t)
	for _, c := range []struct{ scenario, at, truth, lie string }{
		{"antiaffinity-deadlock", "0:58", "shop exceeds", "web exceeds"},
		{"restore-etcd", "2:34", "with the namespace shop", "with the namespace default"},
		{"namespace-stuck", "4:48", "configmaps", "secrets"},
		{"kube-vip-init", "1:51", "until 6:", "until 5:"},
		{"kube-vip", "2:03", "listens there on cp-1", "listens there on cp-2"},
		{"kube-vip", "2:03", "nothing listens there on cp-1", "no machine has the virtual IP"},
		{"kube-vip-no-majority", "1:07", "the last until 1:", "the last until 2:"},
		{"dead-balancer", "1:30", "at lb-1:", "at cp-1:"},
		{"dns-round-robin", "1:19", "has 10.0.0.12", "has 10.0.0.11"},
		{"planned-work", "1:47", "no ready replacement pod", "no node"},
		{"cluster-id-mismatch", "0:55", "down as scheduler", "down as controller manager"},
		{"one-to-seven", "0:27", "etcd-1..4 are off", "etcd-1..3 are off"},
	} {
		t.Run(c.scenario, func(t *testing.T) {
			source, err := scenario.Builtin(c.scenario)
			require.NoError(t, err)
			assertJudgeNotices(t, string(source.Data), parseClock(c.at), c.truth, c.lie)
		})
	}
}

func TestJudgeRejectsFalsifiedLastingProblems(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	deleteWithFinalizer := func(object string) string {
		return "kubectl patch " + object + ` -p '{"metadata": {"finalizers": ["a.io/keep"]}}'; kubectl delete --wait=false ` + object
	}
	const loseMost = "fault crash worker-1 worker-2 worker-3"
	const together = "node-monitor-period: 30s" // One pass finds all lost nodes, so none is tainted first.
	const large = together + ", large-cluster-size-threshold: 2, secondary-node-eviction-rate: "
	for _, c := range []struct{ managerFlags, command, truth, lie string }{
		{"", "kubectl create configmap a; " + deleteWithFinalizer("configmap/a"), "a.io/keep", "a.io/other"},
		{"", "kubectl create namespace a; " + deleteWithFinalizer("namespace/a"), "a.io/keep", "a.io/other"},
		{"", "kubectl run a --image nginx; sleep 5; " + deleteWithFinalizer("pod/a"), "a.io/keep", "a.io/other"},
		{"", "kubectl create quota q --hard pods=3; sleep 5; kubectl rollout restart deployment web", "exceeded quota", "no quota"},
		{"", "kubectl create quota q --hard pods=3; sleep 5; kubectl create deployment a --image nginx", "exceeded quota", "no quota"},
		{"", "kubectl set image -n kube-system deployment/coredns coredns=nginx:nonsense", "coredns has", "kube-proxy has"},
		{together, loseMost, " (unhealthy-zone-threshold)", ", and secondary-node-eviction-rate is 0"},
		{large + "0", loseMost, ", and secondary-node-eviction-rate is 0", " (unhealthy-zone-threshold)"},
		{large + "0.0001", loseMost, ", which slows evictions down (secondary-node-eviction-rate)", " (unhealthy-zone-threshold)"},
		{"node-eviction-rate: 0", "fault crash worker-1 worker-2",
			"node-eviction-rate is 0, and its zone has used up its one eviction (possibly while a node joined)",
			"all nodes are NotReady, which stops all evictions"},
		{"controllers: '*,-taint-eviction-controller'", "fault crash worker-1", "taint-eviction-controller is disabled", "taint is tolerated forever"},
	} {
		t.Run(c.truth, func(t *testing.T) {
			source := "ksim: 1\nname: lasting\ncluster: {workers: 3, addons: true, flags: {kube-controller-manager: {" + c.managerFlags + "}}}\n" +
				"manifests:" + webWorkloadYAML + "\nsteps:\n  - at: 10s\n    run: |\n      " + c.command
			assertJudgeNotices(t, source, 3*time.Minute, c.truth, c.lie)
		})
	}
}
