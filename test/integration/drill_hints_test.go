package integration_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
)

// hintsAfterScript runs a script in a built-in drill and returns all hints that are available afterward.
func hintsAfterScript(t *testing.T, name string, seed uint64, script string) []string {
	t.Helper()
	from, err := scenario.Builtin(name)
	require.NoError(t, err)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	d, err := drill.Open(s, drill.Options{Seed: &seed})
	require.NoError(t, err)
	defer d.Kernel.Close()
	for _, line := range drill.SessionFromScript(script).RecordedCommands() {
		require.NoError(t, d.RunLine(line))
	}
	require.False(t, d.IsOver(), name)
	for range s.Hints {
		d.RunBuiltin("hint")
	}
	return d.GivenHints()
}

// Regression test: after a successful kubeadm upgrade, the first hint referred to a message that was never printed.
func TestHintsAfterAnUpgradeAreAboutTheKubelet(t *testing.T) {
	hints := hintsAfterScript(t, "master-upgrade", 1, `ssh cp-1
sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update
apt-mark unhold kubeadm
apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
kubeadm upgrade apply -y v1.36.0 | tail -3
kubectl get nodes`)
	require.Len(t, hints, 2)
	require.Contains(t, hints[0], "kubectl get nodes still shows v1.35.0 for cp-1")
	require.Contains(t, hints[1], "kubelet is on hold")
}

// Regression test: after the right backup was restored, no hint said that the API server still served from its cache.
func TestHintsAfterRestoreMentionAPIServerCache(t *testing.T) {
	const seed = 2 // with about one seed in six, a liveness probe restarts the API server during the restore
	const restored = `ssh cp-1
etcdutl snapshot restore /var/backups/etcd/00.01.db --data-dir /var/lib/etcd-restore 2> /dev/null
sed -i 's#path: /var/lib/etcd$#path: /var/lib/etcd-restore#' /etc/kubernetes/manifests/etcd.yaml
sleep 120
`
	// A moved manifest restarts the API server without raising its count of restarts, so the hints cannot depend on that.
	for _, restart := range []string{"", "crictl stop $(crictl ps -q --name kube-apiserver)\nsleep 60"} {
		hints := hintsAfterScript(t, "restore-etcd", seed, restored+restart)
		require.Len(t, hints, 2)
		require.Contains(t, hints[0], "If kubectl does not show it")
		require.Contains(t, hints[1], "the kubelets and kube-proxies have not noticed the restore")
	}
}

// Hints match the current state: once a drill is solved, the conditional hints that applied at the start are no longer
// given.
func TestHintsStopOnceProblemIsSolved(t *testing.T) {
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		if !strings.Contains(string(from.Data), "\ngrade:") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			thorough.SkipUnlessSampled(4, t)
			t.Parallel()
			s, err := scenario.Parse(from)
			require.NoError(t, err)
			s, err = s.ForSeed(1)
			require.NoError(t, err)
			general := map[string]bool{}
			for _, h := range s.Hints {
				general[strings.TrimSpace(h.Text)] = h.When == ""
			}
			first := hintsAfterScript(t, name, 1, "")
			assert.NotEmpty(t, first)
			for _, hint := range hintsAfterScript(t, name, 1, s.Solutions[0].Run+"\nsleep 60") {
				assert.True(t, general[hint] || !slices.Contains(first, hint), "still given: %s", hint)
			}
		})
	}
}
