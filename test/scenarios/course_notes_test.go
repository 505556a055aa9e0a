package scenarios_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
	"ksim/sim/shell"
)

// These tests run the commands from widely copied course notes, including their mistakes; see docs/course-notes.md.
// Each command either works, or fails as the real program does and prints one line of advice, which the test then
// follows. The only exception is a package version without a revision, which works but still prints advice.

// The longer commands from the course notes, with their placeholders filled in.
const (
	tutorialSnapshotSaveCommand    = "ETCDCTL_API=3 etcdctl snapshot save snapshot.db"
	tutorialKubeadmSnapshotCommand = "ETCDCTL_API=3 etcdctl --endpoints=https://[127.0.0.1]:2379 " +
		"--cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt " +
		"--key=/etc/kubernetes/pki/etcd/server.key snapshot save /tmp/snapshot-pre-boot.db. "
	tutorialEtcdCertFlags           = " --cacert=/etc/etcd/ca.crt --cert=/etc/etcd/etcd-server.crt --key=/etc/etcd/etcd-server.key"
	tutorialMistypedEndpointCommand = "ETCDCTL_API=3 etcdctl --endpoint=https://127.0.0.1:2379 member list" + tutorialEtcdCertFlags
	tutorialMemberListCommand       = "ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379 member list" + tutorialEtcdCertFlags
	tutorialInitialClusterFlag      = "--initial-cluster master1:https://10.0.0.11:2380,master2=https://10.0.0.11:2380"

	// The comments after the backslashes break the line continuation, so these lines run as three commands.
	tutorialRestoreCommandLine1 = "ETCDCTL_API=3 etcd snapshot restore snapshot.db \\\n" +
		`--data-dir /var/lib/etcd-from-backup \ # path to the new data directory`
	tutorialRestoreCommandLine2 = tutorialInitialClusterFlag + ` \ # addresses of the masters`
	tutorialRestoreCommandLine3 = "--initial-cluster-token new-token   #   a new cluster token"

	tutorialCertVariableExports = "export servercert=/etc/kubernetes/pki/etcd/server.crt\n" +
		"export cacert=/etc/kubernetes/pki/etcd/ca.crt\nexport serverkey=/etc/kubernetes/pki/etcd/server.key\n\n" +
		"# Initial cluster = master=https://172.17.0.20:2380\n# data-dir = /var/lib/etcd\n"
	tutorialSecondRestoreCommand = "ETCDCTL_API=3 etcdctl --cacert=$cacert --key=$serverkey --cert=$servercert --name=master " +
		"--data-dir /var/lib/etcd-new --initial-cluster=master=https://172.17.0.20:2380 " +
		"--initial-advertise-peer-urls=https://172.17.0.20:2380 --initial-cluster-token=new-etcd-1 " +
		"snapshot restore /tmp/snapshot-pre-boot.db"
)

// exitInterrupted is the exit status of a command that hangs until Ctrl-C.
const exitInterrupted = 130

// stripAdviceLines removes the suggested commands that ksim appends to a real program's stderr.
func stripAdviceLines(stderr string) string {
	return regexp.MustCompile(`(?m)^ksim: .*; type: .*\n`).ReplaceAllString(stderr, "")
}

// testShellUser is a test helper that types commands on the machines of a cluster.
type testShellUser struct {
	t           *testing.T
	scenarioRun *runner.ScenarioRun
	session     *shell.Session
}

func newTestShellUser(t *testing.T, cluster string) *testShellUser {
	t.Helper()
	run, err := runner.NewRun(parseScenario(t, "notes.yaml", "ksim: 1\nname: notes\ncluster: {"+cluster+"}\n"), runner.Options{})
	require.NoError(t, err)
	t.Cleanup(run.Kernel.Close)
	require.NoError(t, run.Prepare())
	s := &testShellUser{t: t, scenarioRun: run}
	s.loginTo("admin")
	return s
}

// loginTo switches to a new shell on a machine.
func (s *testShellUser) loginTo(machine string) {
	s.session = s.scenarioRun.NewShellSession(machine)
}

// runCommand runs a command, pressing Ctrl-C after five minutes. It returns the exit status, the combined output and ksim's
// advice lines.
func (s *testShellUser) runCommand(command string) (exit int, output string, advice []string) {
	s.t.Helper()
	kernel := s.scenarioRun.Kernel
	var result *shell.Result
	kernel.RunExternalAction(func() {
		s.session.Run(command).Then(s.scenarioRun.Kernel.Root(), func(done shell.Result, _ error) { result = &done })
	})
	deadline := kernel.Now().Add(5 * time.Minute)
	for result == nil {
		_, err := kernel.Step()
		require.NoError(s.t, err)
		if kernel.Now() > deadline {
			kernel.RunExternalAction(s.session.Interrupt)
		}
	}
	advice = regexp.MustCompile(`(?m)^ksim: .*`).FindAllString(result.Stderr, -1)
	s.t.Logf("$ %s\nexit status %d %s", command, result.ExitStatus, strings.Join(advice, "\n"))
	return result.ExitStatus, result.Stdout + result.Stderr, advice
}

// mustSucceed requires that a command succeeds without advice, and returns its output.
func (s *testShellUser) mustSucceed(command string) string {
	s.t.Helper()
	exit, output, advice := s.runCommand(command)
	require.Zero(s.t, exit, output)
	require.Empty(s.t, advice)
	return output
}

// mustGetAdvice requires the given exit status and output text, and exactly one line of advice. It returns the advised
// command.
func (s *testShellUser) mustGetAdvice(command string, wantExit int, wantText string) string {
	s.t.Helper()
	exit, output, advice := s.runCommand(command)
	require.Equal(s.t, wantExit, exit, output)
	require.Contains(s.t, output, wantText)
	require.Len(s.t, advice, 1, output)
	_, instead, _ := strings.Cut(advice[0], "; type: ")
	return instead
}

// followAdvice is like mustGetAdvice, but also requires that the advised command succeeds, and returns its output.
func (s *testShellUser) followAdvice(command string, wantExit int, wantText string) string {
	s.t.Helper()
	instead := s.mustGetAdvice(command, wantExit, wantText)
	require.NotEmpty(s.t, instead, "the advice names no command")
	return s.mustSucceed(instead)
}

func (s *testShellUser) requireKubeletCount(version string, want int) {
	s.t.Helper()
	nodes := s.mustSucceed("sleep 30; kubectl get nodes")
	require.Len(s.t, regexp.MustCompile(`(?m) Ready .* `+version+`$`).FindAllString(nodes, -1), want, nodes)
}

func TestCourseNotesUpgradeOnOriginalRelease(t *testing.T) {
	s := newTestShellUser(t, "kubernetes: v1.12, topology: single, workers: 2, addons: true")
	s.loginTo("worker-1")
	s.mustGetAdvice("kubeadm upgrade node config --kubelet-version 1.13.0", 1, `configmaps "kubelet-config-1.13" is forbidden`)

	s.loginTo("cp-1")
	s.followAdvice("apt-get upgrade -y kubeadm=1.13.0", 0, "a real apt would refuse this")
	s.mustSucceed("kubeadm upgrade apply v1.13.0")
	s.followAdvice("apt-get upgrade -y kubelet=1.13.0", 0, "Setting up kubelet (1.13.0-00)")
	s.mustSucceed("systemctl restart kubelet")
	s.mustSucceed("kubectl cordon worker-1")
	s.followAdvice("kubectl drain worker-1", 1, "DaemonSet-managed pods (use --ignore-daemonsets to ignore)")

	s.loginTo("worker-1")
	s.followAdvice("apt-get upgrade -y kubeadm=1.13.0", 0, "1 upgraded")
	s.followAdvice("apt-get upgrade -y kubelet=1.13.0", 0, "1 upgraded")
	s.mustSucceed("kubeadm upgrade node config --kubelet-version 1.13.0")
	s.followAdvice("kubeadm upgrade node", 1, "invalid subcommand")
	s.mustSucceed("systemctl restart kubelet")

	s.loginTo("admin")
	s.mustSucceed("kubectl uncordon worker-1")
	s.requireKubeletCount("v1.13.0", 2)
}

func TestCourseNotesUpgradeOnTheDefaultRelease(t *testing.T) {
	s := newTestShellUser(t, "topology: single, workers: 2, addons: true")
	s.loginTo("cp-1")
	s.followAdvice("apt-get upgrade -y kubeadm=1.13.0", 100, "E: Version '1.13.0' for 'kubeadm' was not found")
	s.followAdvice("kubeadm upgrade apply v1.13.0", 1, `Specified version to downgrade to "v1.13.0" is too low`)
	s.followAdvice("apt-get upgrade -y kubelet=1.13.0", 100, "E: Version '1.13.0' for 'kubelet' was not found")
	s.mustSucceed("systemctl restart kubelet")
	s.mustSucceed("kubectl cordon worker-1")
	s.followAdvice("kubectl drain worker-1", 1, "DaemonSet-managed Pods (use --ignore-daemonsets to ignore)")

	s.loginTo("worker-1")
	s.followAdvice("kubeadm upgrade node config --kubelet-version 1.13.0", 1, "error: unknown flag: --kubelet-version\n")
	s.followAdvice("kubeadm upgrade node config", 1, `error: unknown command "config" for "kubeadm upgrade node"`+"\n")
	s.mustSucceed("systemctl restart kubelet")

	s.loginTo("admin")
	s.mustSucceed("kubectl uncordon worker-1")
}

func TestUpgradeAdviceFitsOtherVersionsAndHeldPackages(t *testing.T) {
	s := newTestShellUser(t, "kubernetes: v1.34, topology: single, workers: 1, addons: true")
	s.loginTo("cp-1")
	s.mustSucceed("apt-mark hold kubeadm kubelet kubectl")
	require.Contains(t, s.followAdvice("kubeadm upgrade apply v1.36.0", 1, "is too high"), `upgraded to "v1.35.0"`)
	s.followAdvice("apt-get install kubelet=1.35.0-00 kubectl=1.35.0-00", 100, "was not found")
	s.mustSucceed("systemctl restart kubelet")

	s.loginTo("worker-1")
	s.followAdvice("apt install kubelet=v1.35", 100, "was not found")
	// The kubelet of v1.35 refuses --pod-infra-container-image, which this upgrade removes.
	s.mustSucceed("apt-get install -y kubeadm=1.35.0-1.1 && kubeadm upgrade node")
	s.mustSucceed("systemctl restart kubelet")

	s.loginTo("admin")
	s.requireKubeletCount("v1.35.0", 2)
}

func TestAptGetUpgradeAlsoUpgradesPackagesThatAreNotNamed(t *testing.T) {
	s := newTestShellUser(t, "kubernetes: v1.12, topology: single, workers: 1")
	s.loginTo("cp-1")
	s.followAdvice("apt-get upgrade -y kubeadm=1.13.0-00", 0, "Setting up kubelet (1.28.")
	require.Regexp(t, `kubeadm +1.13.0-00 .*\n.*kubectl +1.12.0-00 .*\n.*kubelet +1.12.0-00 `, s.mustSucceed("dpkg -l"))

	s.loginTo("worker-1")
	s.mustSucceed("apt-mark hold kubelet kubectl")
	require.Contains(t, s.mustSucceed("apt-get upgrade -y kubeadm=1.13.0-00"), "1 upgraded")
}

func TestDrainAdviceNamesEveryMissingFlag(t *testing.T) {
	s := newTestShellUser(t, "topology: single, workers: 1, addons: true")
	s.mustSucceed(`kubectl run bare --image=nginx:1.28 --overrides='{"spec":{"volumes":[{"name":"v","emptyDir":{}}]}}'`)
	s.mustSucceed("sleep 10")
	s.followAdvice("kubectl drain worker-1", 1, "(use --delete-emptydir-data to override)")
}

func TestCourseNotesBackUpAndRestore(t *testing.T) {
	for _, release := range []string{"v1.13", "default"} {
		for _, install := range []string{"kubeadm", "systemd"} {
			t.Run(release+"/"+install, func(t *testing.T) {
				old := release == "v1.13"
				cluster := "topology: single, workers: 1, install: " + install
				if old {
					cluster += ", kubernetes: v1.13"
				}
				s := newTestShellUser(t, cluster)
				s.loginTo("cp-1")
				s.mustSucceed("kubectl create namespace before")
				backUpEtcdFollowingTutorial(s, old, install == "systemd")
				s.mustSucceed("kubectl create namespace after")
				restoreEtcdFollowingTutorial(s, old, install == "systemd")

				namespaces := s.mustSucceed("sleep 120; kubectl get namespaces")
				require.Contains(t, namespaces, "before")
				require.NotContains(t, namespaces, "after")
			})
		}
	}
}

func backUpEtcdFollowingTutorial(s *testShellUser, old, systemd bool) {
	s.mustSucceed("kubectl get all --all-namespaces -o yaml > all-resources.yaml")
	require.Contains(s.t, s.followAdvice("etcd.service --data-dir", 127, "command not found"), "--data-dir=/var/lib/etcd")

	if old {
		s.followAdvice(tutorialSnapshotSaveCommand, 5, "Error:  rpc error: code = Unavailable desc = transport is closing")
	} else {
		s.followAdvice(tutorialSnapshotSaveCommand, exitInterrupted, "created temporary db file")
	}

	switch {
	case systemd:
		s.followAdvice(tutorialKubeadmSnapshotCommand, 128, "open /etc/kubernetes/pki/etcd/server.crt: no such file or directory")
	case old:
		s.mustSucceed(tutorialKubeadmSnapshotCommand)
	default:
		s.followAdvice(tutorialKubeadmSnapshotCommand, exitInterrupted, "brackets")
	}

	s.followAdvice(tutorialMistypedEndpointCommand, 1, "Error: unknown flag: --endpoint\n")
	if systemd {
		s.mustSucceed(tutorialMemberListCommand)
	} else {
		s.followAdvice(tutorialMemberListCommand, 128, "open /etc/etcd/etcd-server.crt: no such file or directory")
	}
}

func restoreEtcdFollowingTutorial(s *testShellUser, old, systemd bool) {
	const stop = "service kube-apiserver stop  #   before the restore"
	if systemd {
		s.mustSucceed(stop)
	} else {
		s.followAdvice(stop, 5, "Failed to stop kube-apiserver.service: Unit kube-apiserver.service not loaded.")
	}
	exit, _, _ := s.runCommand("sleep 90; kubectl get namespaces")
	require.NotZero(s.t, exit, "the API server has stopped")

	s.followAdvice(tutorialRestoreCommandLine1, 1, "is not a valid flag")
	s.mustGetAdvice(tutorialRestoreCommandLine2, 127, "bash: --initial-cluster: command not found")
	s.mustGetAdvice(tutorialRestoreCommandLine3, 127, "bash: --initial-cluster-token: command not found")

	// Even with the right program and without the comments, the member list is still invalid.
	members := " snapshot restore snapshot.db --data-dir /var/lib/etcd-members " + tutorialInitialClusterFlag
	const noScheme = "URL scheme must be http, https, unix, or unixs: \n"
	s.mustSucceed(tutorialCertVariableExports)
	if old {
		s.followAdvice("ETCDCTL_API=3 etcdctl"+members, 128, "Error:  "+noScheme)
		s.followAdvice(tutorialSecondRestoreCommand, 3, "open /tmp/snapshot-pre-boot.db: no such file or directory")
	} else {
		s.followAdvice("etcdutl"+members, 1, "Error: "+noScheme)
		s.followAdvice(tutorialSecondRestoreCommand, 1, "Error: unknown flag: --name")
	}

	// Each installation type uses a different one of the two restored data directories.
	if systemd {
		s.mustSucceed("sed -i 's#--data-dir=/var/lib/etcd#--data-dir=/var/lib/etcd-from-backup " +
			"--initial-cluster-token=new-token#' /etc/systemd/system/etcd.service")
		s.mustSucceed("systemctl daemon-reload")
		s.mustSucceed("service etcd restart")
	} else {
		s.mustSucceed("sed -i 's#path: /var/lib/etcd$#path: /var/lib/etcd-new#' /etc/kubernetes/manifests/etcd.yaml")
		s.mustSucceed("systemctl daemon-reload")
		s.followAdvice("service etcd restart", 5, "Failed to restart etcd.service: Unit etcd.service not found.")
	}
	s.followAdvice("service kube-api-service restart", 5, "Unit kube-api-service.service not found.")
}

func TestEtcdAdviceFitsSimilarMistakes(t *testing.T) {
	s := newTestShellUser(t, "kubernetes: v1.13, topology: single, workers: 1")
	s.followAdvice(tutorialSnapshotSaveCommand, 2, "connection refused") // the admin machine does not run etcd
	s.followAdvice("systemctl status apiserver", 4, "could not be found")
	s.loginTo("cp-1")
	restore := s.mustGetAdvice("etcd snapshot restore v2.db", 1, "you must first save or copy a snapshot to v2.db on cp-1")
	s.followAdvice("etcdctl snapshot save v2.db", 3, "No help topic for 'snapshot'")
	s.mustSucceed(restore)
	s.followAdvice("etcdutl snapshot restore v2.db --data-dir one", 127, "command not found")
	s.followAdvice("etcd snapshot save server.db", 1, "'snapshot' is not a valid flag")
	s.followAdvice("ETCDCTL_API=3 etcdctl --ca-cert /etc/kubernetes/pki/etcd/ca.crt endpoint health", 1, "unknown flag")
	s.followAdvice("systemctl restart kublet", 5, "not found")
	s.mustSucceed("export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/etcd/ca.crt")
	s.followAdvice("etcdctl member list", 128, "no such file or directory")

	exit, _, advice := s.runCommand("systemctl restart nginx")
	require.Equal(t, 5, exit)
	require.Empty(t, advice, "nothing in the cluster has a similar name")
}

func TestRestoreAdviceNamesAllMembers(t *testing.T) {
	s := newTestShellUser(t, "controlPlanes: 3, workers: 1")
	s.loginTo("cp-2")
	s.followAdvice(tutorialSnapshotSaveCommand, exitInterrupted, "")
	instead := s.mustGetAdvice("etcdctl snapshot restore snapshot.db", 0, "Manages etcd node snapshots")
	require.Contains(t, instead, "--name=cp-2 ")
	for member := 1; member <= 3; member++ {
		require.Regexp(t, fmt.Sprintf(`cp-%d=https://[0-9.]+:2380`, member), instead)
	}
	s.mustSucceed(instead)
}
