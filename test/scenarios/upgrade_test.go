package scenarios_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// Every upgrade procedure for the control plane and workers must work from both an old and a recent release. Each
// scenario file covers one pair of releases, and this test covers the other.
func TestEveryUpgradeWorksOnOldAndNewReleases(t *testing.T) {
	const oldNode = "kubeadm upgrade node config --kubelet-version 1.13.0"
	for name, set := range map[string][]scenario.Param{
		"upgrade-master":            {{Name: "from", Value: "v1.35"}, {Name: "to", Value: "1.36.0"}, {Name: "apart", Value: "1.34.0"}},
		"upgrade-workers-at-once":   {{Name: "from", Value: "v1.12"}, {Name: "to", Value: "1.13.0"}, {Name: "upgrade", Value: oldNode}},
		"upgrade-workers-rolling":   {{Name: "from", Value: "v1.35"}, {Name: "to", Value: "1.36.0"}, {Name: "upgrade", Value: "kubeadm upgrade node"}},
		"upgrade-systemd":           {{Name: "from", Value: "v1.12"}, {Name: "to", Value: "v1.13.0"}, {Name: "etcd", Value: "3.2.24"}},
		"upgrade-workers-new-nodes": {{Name: "from", Value: "v1.12"}, {Name: "to", Value: "1.13.0"}},
	} {
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(scenarioDir, name+".yaml"))
			require.NoError(t, err)
			_, result, err := runner.Execute(parseScenario(t, name, string(text), set...), runner.Options{})
			require.NoError(t, err)
			require.Empty(t, failedExpectations(result))
			require.Empty(t, versionSkewEvents(result))
			require.Empty(t, versionSkewNotices(result))
		})
	}
}

// switchRepositoryCommand returns the commands that switch a machine to the package repository of another minor
// release.
func switchRepositoryCommand(minor string) string {
	return "sed -i s/v1.../v" + minor + "/ /etc/apt/sources.list.d/kubernetes.list; apt-get update"
}

func versionSkewEvents(r *runner.Result) []string {
	var messages []string
	for _, e := range r.Events {
		if e.Reason == "VersionSkew" {
			messages = append(messages, e.Machine+": "+e.Message)
		}
	}
	return messages
}

func versionSkewNotices(r *runner.Result) []string {
	var notices []string
	for _, n := range r.Unmodeled {
		if what, ok := strings.CutSuffix(n.What, ", which is unsupported"); ok {
			notices = append(notices, what)
		}
	}
	return notices
}

// Components with an unsupported version skew still run. Each component on a machine is reported once, with the rule
// that it violates. It also gives a notice, unless it is kubectl or a correct upgrade causes the skew.
func TestVersionSkewIsReportedOnce(t *testing.T) {
	const policy = " (kubernetes.io/releases/version-skew-policy, which nothing enforces)"
	notices := map[string][]string{
		"a kubelet that is newer":   {"kubelet v1.33.0 is newer than the API server (v1.32.0)"},
		"a kubelet that is too old": {"kubelet v1.24.0 is 3 minor releases older than the API server (v1.27.9)"},
		"an API server that skips a release": {"kube-apiserver v1.34.0 is 2 minor releases newer than another API server (v1.32.0)",
			"kube-controller-manager v1.32.0 is 2 minor releases older than the API server (v1.34.0)",
			"kube-scheduler v1.32.0 is 2 minor releases older than the API server (v1.34.0)"},
	}
	for name, test := range map[string]struct {
		kubernetes, run string
		want            []string
	}{
		"a kubelet that is newer": {"v1.32", `
      ssh worker-1 "` + switchRepositoryCommand("1.33") + `"
      ssh worker-1 "apt-get install -y kubelet=1.33.0-*; systemctl restart kubelet; sleep 5; systemctl restart kubelet"`,
			[]string{"worker-1: kubelet v1.33.0 is not supported with kube-apiserver v1.32.0 on cp-1: it may be up to 3 minor " +
				"releases older and never newer"}},
		"a kubelet that is too old": {"v1.27", `
      ssh worker-1 "` + switchRepositoryCommand("1.25") + `"; ssh worker-2 "` + switchRepositoryCommand("1.24") + `"
      ssh worker-1 "apt-get install -y --allow-downgrades kubelet=1.25.0-*; systemctl restart kubelet"
      ssh worker-2 "apt-get install -y --allow-downgrades kubelet=1.24.0-*; systemctl restart kubelet"`,
			[]string{"worker-2: kubelet v1.24.0 is not supported with kube-apiserver v1.27.9 on cp-1: it may be up to 2 minor " +
				"releases older and never newer"}},
		"kubectl": {"v1.32", `
      ` + switchRepositoryCommand("1.33") + `; apt-get install -y kubectl=1.33.0-*; kubectl get nodes
      ` + switchRepositoryCommand("1.34") + `; apt-get install -y kubectl=1.34.0-*; kubectl get nodes`,
			[]string{"admin: kubectl v1.34.0 is not supported with kube-apiserver v1.32.0 on cp-1: it may be one minor " +
				"release older or newer"}},
		"up to v1.19 controllers and schedulers reach masters that are not upgraded yet": {"v1.18", `
      ssh cp-1 "apt-get install -y kubeadm=1.19.0-*; kubeadm upgrade apply -y v1.19.0"`,
			[]string{"cp-1: kube-controller-manager v1.19.0 is not supported with kube-apiserver v1.18.0 on cp-2: it may be one " +
				"minor release older and never newer",
				"cp-1: kube-scheduler v1.19.0 is not supported with kube-apiserver v1.18.0 on cp-2: it may be one minor release " +
					"older and never newer"}},
		"an API server that skips a release": {"v1.32", `
      ssh cp-1 "sed -i s/v1.32.0/v1.34.0/ /etc/kubernetes/manifests/kube-apiserver.yaml"; sleep 30`,
			[]string{"cp-1: kube-apiserver v1.34.0 is not supported with kube-apiserver v1.32.0 on cp-2: they may be one minor " +
				"release apart",
				"cp-1: kube-controller-manager v1.32.0 is not supported with kube-apiserver v1.34.0 on cp-1: it may be one minor " +
					"release older and never newer",
				"cp-1: kube-scheduler v1.32.0 is not supported with kube-apiserver v1.34.0 on cp-1: it may be one minor release " +
					"older and never newer"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, result, err := runner.Execute(parseScenario(t, "skew.yaml", `ksim: 1
name: skew
cluster: {kubernetes: `+test.kubernetes+`, controlPlanes: 2, workers: 2}
steps:
  - name: other releases come
    run: |`+test.run+"\n"), runner.Options{})
			require.NoError(t, err)
			for i := range test.want {
				test.want[i] += policy
			}
			require.ElementsMatch(t, test.want, versionSkewEvents(result))
			require.ElementsMatch(t, notices[name], versionSkewNotices(result))
		})
	}
}

// Up to v1.14, additional control plane nodes are upgraded with a separate command.
func TestMastersOfOldReleasesAreUpgradedOneAfterTheOther(t *testing.T) {
	_, result, err := runner.Execute(parseScenario(t, "masters.yaml", `ksim: 1
name: masters
cluster: {kubernetes: v1.12, controlPlanes: 3, workers: 1}
traffic: [{name: reads, api: read, every: 500ms}]
steps:
  - name: the first
    run: ssh cp-1 "apt-get install -y kubeadm=1.13.0-* && kubeadm upgrade apply -y v1.13.0"
  - name: the others
    run: |
      for master in cp-2 cp-3; do
        ssh $master "apt-get install -y kubeadm=1.13.0-* && kubeadm upgrade node experimental-control-plane" || exit 1
      done
    output: 'The control plane instance for this node was successfully updated!'
  - name: all servers are new
    run: |
      kubectl get pods -n kube-system \
        -o custom-columns=IMAGE:.spec.containers[0].image | grep -c kube-apiserver:v1.13.0
    output: '^3$'
expect: [{name: the API stays, finally: 'traffic["reads"].longestOutage < duration("15s")'}]
`), runner.Options{})
	require.NoError(t, err)
	require.Empty(t, failedExpectations(result))
}

// kubeadm reads the cluster's configuration first, and rejects one that is two releases older than itself.
func TestUpgradeThatSkipsAReleaseIsRefusedFirst(t *testing.T) {
	const refused = "FATAL: this version of kubeadm only supports deploying clusters with the control plane version >= "
	for release, expected := range map[string][3]string{ // any order: each release gets its own cluster
		"v1.34": {"1.36.0", "error: [upgrade] " + refused + "1.35.0. Current version: v1.34.0\n",
			"error: [upgrade/init config] " + refused + "1.35.0. Current version: v1.34.0\n"},
		"v1.26": {"1.28.0", "[upgrade/config] " + refused + "1.27.0. Current version: v1.26.0\n",
			"[upgrade/config] " + refused + "1.27.0. Current version: v1.26.0\n"},
	} {
		output := runCommands(t, release, "ssh cp-1 '"+switchRepositoryCommand(expected[0][:4])+"; apt-get install -y kubeadm="+expected[0]+"-*'",
			"ssh cp-1 kubeadm upgrade apply -y v"+expected[0], "ssh cp-1 kubeadm upgrade plan")
		for i, want := range expected[1:] {
			require.Contains(t, output[i+1], "\n"+want+"To see the stack trace")
			require.NotContains(t, output[i+1], "Cluster version")
		}
	}
}

// etcd still lists the member of a machine that lost its disk, and kubeadm checks that member's health before it adds
// another one.
func TestMasterDoesNotJoinWhileEtcdListsItsOldMember(t *testing.T) {
	_, result, err := runner.Execute(parseScenario(t, "lost.yaml", `ksim: 1
name: lost
cluster: {controlPlanes: 3, workers: 1}
steps:
  - name: its member is not removed
    run: |
      fault crash cp-2; fault lose-disk cp-2; fault start cp-2; sleep 60
      kubectl delete node cp-2; ssh cp-2 kubeadm reset -f
      KEY=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      ssh cp-2 "$(ssh cp-1 kubeadm token create --print-join-command) --control-plane --certificate-key $KEY"
    exit: 1
    output: 'error execution phase check-etcd: etcd cluster is not healthy: failed to dial endpoint
      https://[0-9.]+:2379 with maintenance client: context deadline exceeded'
`), runner.Options{})
	require.NoError(t, err)
	require.Empty(t, failedExpectations(result))
}
