package scenarios_test

import (
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

var listDetectingScenariosFlag = flag.Bool("every", false, "play all built-in scenarios without each mechanism, and list those that notice")

// mechanismMutation names a mechanism that can be disabled, and the test that must fail without it.
type mechanismMutation struct {
	// mechanism is the name that the mechanism's code passes to sim.Kernel.Broken. Controllers, admission plugins and
	// scheduler plugins use their own names.
	mechanism                 string
	disableBeforeClusterBuild bool // disable the mechanism before the cluster is built, rather than when the scenario starts
	// detectingTest is a built-in scenario, a file in testdata/field, or a package followed by one of its tests. A Go test must
	// pass thorough.MechanismToDisable to its kernel.
	detectingTest string
	wantFailure   string // a substring of the failure message, which shows that the test fails for the right reason
}

const (
	disableBeforeClusterBuild, disableAtScenarioStart = true, false
	controllersPackage                                = "./sim/controlplane/controllers "
)

var mechanismMutations = []mechanismMutation{
	{"eviction", disableAtScenarioStart, "node-failure", "replaced on another worker"},
	{"admin.conf needs a binding", disableAtScenarioStart, "kube-vip-init", "nobody has the address"},
	{"node monitor", disableAtScenarioStart, "back-in-time", "NotReady 50 s after"},
	{"replacement", disableAtScenarioStart, "no-room", "two new pods are created"},
	{"disruption budget", disableAtScenarioStart, "drain-pdb-deadlock", "the other one is not evicted"},
	{"lease expiry", disableAtScenarioStart, "leader-killed", "a standby takes over"},
	{"renew deadline", disableAtScenarioStart, "leader-frozen", "gives up after 10 seconds"},
	{"lock", disableAtScenarioStart, "leader-stopped", "never two leaders"},
	{"default tolerations", disableBeforeClusterBuild, "toleration-seconds", "replaced after 300 s"},
	{"wait for unmount", disableAtScenarioStart, "volume-six-minutes", "six more minutes"},
	{"out-of-service taint", disableAtScenarioStart, "out-of-service", "the disk leaves the dead machine"},
	{"full disruption", disableAtScenarioStart, "balancer-lost-before", "keeps its pods"},
	{"partial disruption", disableAtScenarioStart, "all-workers-off", "not marked for deletion"},
	{"container restart", disableAtScenarioStart, "master-loss", "restarts the crashed container"},
	{"balancer check", disableAtScenarioStart, "active-active", "at most one request fails"},
	{"hairpin", disableAtScenarioStart, "cloud-hairpin", "a third of the requests from cp-1 fail"},
	{"address takeover", disableAtScenarioStart, "two-balancers", "lb-2 takes over"},
	{"check script", disableAtScenarioStart, "hanging-haproxy", "another node takes the address"},
	{"upgrade policy", disableBeforeClusterBuild, "one-minor-at-a-time", "cannot install a newer release"},
	{"drain refusal", disableAtScenarioStart, "what-drain-refuses", "a refused drain evicts nothing"},
	{"eviction timeout", disableBeforeClusterBuild, "the-old-timeout", "its pod is deleted 2 minutes after"},
	{"database commit", disableBeforeClusterBuild, "./sim/raft TestRequestsTakeAsLongAsMeasured", "fsync 100 ms: all"},
	{"election", disableAtScenarioStart, "election", "becomes a candidate"},
	{"linearizable read", disableAtScenarioStart, "quorum-loss", "no linearizable read succeeds"},
	{"TaintToleration", disableBeforeClusterBuild, "noexecute-taint", "only two pods are ready"},
	{"InterPodAffinity", disableBeforeClusterBuild, "antiaffinity-deadlock", "the new pod is Pending"},
	{"PodTopologySpread", disableBeforeClusterBuild, "zone-loss-spread", "no worker takes the new ones"},
	{"cordon before drain", disableAtScenarioStart, "after-the-reboot", "worker-1 is unschedulable"},
	{"local API server", disableBeforeClusterBuild, "balancer-lost", "control plane nodes stay Ready"},
	{"client certificate", disableAtScenarioStart, "etcdctl-certificates", "without certificates"},
	{"majority", disableAtScenarioStart, "majority", "that etcd-3 does not have yet"},
	{"forwarding", disableAtScenarioStart, "any-member", "each member accepts a write"},
	{"grace period", disableAtScenarioStart, "sts-poweroff", "it stays Terminating"},
	{"readiness", disableAtScenarioStart, "dead-endpoints", "removes the dead pod from the list"},
	{"tolerations of DaemonSets", disableBeforeClusterBuild, "node-failure", "only the DaemonSet's pod runs there"},
	{"category all", disableAtScenarioStart, "get-all", "its ConfigMap is not"},
	{"new cluster ID", disableAtScenarioStart, "cluster-id-mismatch", "does not belong to the new cluster"},
	{"success threshold", disableAtScenarioStart, "success-threshold", "only after further answers"},
	{"grace period of a drain", disableAtScenarioStart, "drain-flags", "with --grace-period it has that"},
	{"end of a failed eviction", disableAtScenarioStart, controllersPackage + "TestFailedEvictionCountsAgainstPDBForTwoMinutes",
		"actual : [2]int32{3, 0}"},
	{"terminating is not healthy", disableAtScenarioStart, controllersPackage + "TestPDBDoesNotCountTerminatingOrUnreadyPods",
		"Messages: deleted"},
	{"owner by UID", disableAtScenarioStart, controllersPackage + "TestGarbageCollectorMatchesOwnersByUID", "of-the-first"},
	{"check before adoption", disableAtScenarioStart, controllersPackage + "TestDeletedOwnerAdoptsNothing",
		"expected: false actual : true"},
	{"foreground deletion", disableAtScenarioStart, controllersPackage + "TestOrphanAndForegroundDeletion", "it waits for its pods"},
	{"orphaning", disableAtScenarioStart, "owners-of-all-kinds", "an orphan stays"},
	{"leases of a new leader", disableAtScenarioStart, "./sim/raft TestNewLeaderResetsLeaseTTLs", "its time is 10 s"},
	{"durable vote", disableAtScenarioStart, "./sim/raft TestVoteIsDurableBeforeCandidateReceivesIt", "Not equal"},
	{"durable log", disableAtScenarioStart, "./sim/raft TestAcknowledgedChangesSurviveTotalPowerLoss",
		"is not greater than or equal"},
	{"read after apply", disableAtScenarioStart, "./sim/raft TestLinearizableReadSeesAllAcknowledgedWrites", "actual : \"old\""},
	{"exclusive attachment", disableAtScenarioStart, "volume-six-minutes", "Multi-Attach error"},
	{"interrupted sync", disableAtScenarioStart, "delete-while-pulling-before-v1-22", "still pulling is gone"},
	{"write-back", disableAtScenarioStart, "files-reach-the-disk", "cat /root/note"},
	{"tcp_retries2", disableAtScenarioStart, "./sim/hardware TestSenderTimesOutAfterFifteenRetransmissions", "timed out"},
	{"TCP keepalive", disableAtScenarioStart, "keepalive-meets-a-reboot", "Connection timed out"},
	{"ResourceQuota", disableAtScenarioStart, "quotas-and-limits", "failed quota: strict"},
	{"LimitRanger", disableAtScenarioStart, "quotas-and-limits", "metadata.annotations"},
	{"PodSecurity", disableAtScenarioStart, "pods-that-are-refused", "violates PodSecurity"},
	{"ServiceAccount", disableAtScenarioStart, "pods-that-are-refused", "looking up service account"},
	{"pvc-protection", disableBeforeClusterBuild, "claim-in-use-is-kept", "a disk of its own"},
	{"pv-protection", disableBeforeClusterBuild, "claim-in-use-is-kept", "a disk of its own"},
	{"token-cleaner", disableBeforeClusterBuild, "tokens-expire", "expired tokens are removed"},
	{"resource quota", disableBeforeClusterBuild, "quotas-and-limits", "failed quota: strict"},
	{"csr-signing", disableBeforeClusterBuild, "a-user-of-ones-own", "Approved,Issued"},
	{"ephemeral-volume", disableBeforeClusterBuild, "volumes-with-claims-of-their-own", "get pvc -l kind=scratch"},
	{"garbagecollector", disableBeforeClusterBuild, "owners-of-all-kinds", "deleted in the foreground"},
	{"podgc", disableBeforeClusterBuild, "deleted-node", "deleted a minute later"},
	{"namespace", disableBeforeClusterBuild, "namespace-stuck", "the object is marked for deletion"},
	{"horizontal-pod-autoscaler", disableBeforeClusterBuild, "autoscaler-follows-load", "FailedGetResourceMetric"},
	{"stabilization window", disableAtScenarioStart, "autoscaler-follows-load", "ScaleDownStabilized"},
	{"ValidatingAdmissionWebhook", disableAtScenarioStart, "dead-webhook", "no pod is replaced"},
	{"MutatingAdmissionWebhook", disableAtScenarioStart, "webhooks", "mutating ones in turn"},
	{"NetworkPolicy", disableAtScenarioStart, "network-policies", "requests from outside are dropped"},
	{"NodeResourcesFit", disableBeforeClusterBuild, "no-room", "no node takes them"},
	{"DefaultPreemption", disableBeforeClusterBuild, "priority", "report has one pod left"},
	{"VolumeBinding", disableBeforeClusterBuild, "volumes-that-some-nodes-reach", "available persistent volumes"},
}

// Each mechanism is disabled in turn, and its test must then fail. This proves that the test really covers that
// behavior.
func TestDisabledMechanismsFailTheirTests(t *testing.T) {
	for _, m := range mechanismMutations {
		t.Run(m.mechanism, func(t *testing.T) {
			thorough.SkipUnlessSampled(4, t)
			t.Parallel()
			if *listDetectingScenariosFlag {
				t.Logf("%s: %s", m.mechanism, strings.Join(m.failingScenarios(t), " "))
			}
			var failure string
			if pkg, name, ok := strings.Cut(m.detectingTest, " "); ok {
				failure = m.runGoTest(t, pkg, name)
			} else {
				failure = strings.Join(m.runScenario(t, m.detectingTest), "\n")
			}
			require.NotEmpty(t, failure, "%s should not pass without it", m.detectingTest)
			require.Contains(t, failure, m.wantFailure)
		})
	}
}

// A Kernel.Broken switch that is missing from mechanismMutations would never be tested.
func TestEveryDisableableMechanismIsListed(t *testing.T) {
	asks, found := regexp.MustCompile(`\.Broken\("([^"]+)"\)`), 0
	require.NoError(t, filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range asks.FindAllSubmatch(text, -1) {
			found++
			if !slices.ContainsFunc(mechanismMutations, func(m mechanismMutation) bool { return m.mechanism == string(match[1]) }) {
				t.Errorf("%s: %q needs an entry in the list of mechanisms_test.go", path, match[1])
			}
		}
		return err
	}))
	require.NotZero(t, found)
}

// failingScenarios returns the built-in scenarios that fail without the mechanism.
func (m *mechanismMutation) failingScenarios(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, name := range scenario.Builtins() {
		if len(m.runScenario(t, name)) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// runGoTest runs another package's test with the mechanism disabled, and returns its output if it fails.
func (m *mechanismMutation) runGoTest(t *testing.T, pkg, name string) string {
	t.Helper()
	thorough.SkipUnlessFullSuite(t)
	command := exec.Command("go", "test", "-vet=off", "-timeout=2m", "-run", "^"+name+"$", pkg)
	command.Dir, command.Env = "../..", append(os.Environ(), "KSIM_WITHOUT="+m.mechanism)
	output, err := command.CombinedOutput()
	if err == nil {
		return ""
	}
	require.Contains(t, string(output), "--- FAIL: "+name)
	return strings.Join(strings.Fields(string(output)), " ")
}

// runScenario runs a scenario with the mechanism disabled, and returns the failed expectations.
func (m *mechanismMutation) runScenario(t *testing.T, name string) []string {
	t.Helper()
	var seed *uint64
	from, err := scenario.Builtin(name)
	if err != nil {
		seed = new(uint64) // use seed 0, as TestRegressionScenarios does
		from = scenario.Source{Name: "testdata/field/" + name + ".yaml"}
		from.Data, err = os.ReadFile(from.Name)
	}
	require.NoError(t, err)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	build := func(k *sim.Kernel, spec *spec.ClusterSpec) (shell.Cluster, error) {
		if m.disableBeforeClusterBuild {
			k.DisableMechanism(m.mechanism)
		}
		return runner.BuildCluster(k, spec)
	}
	r, err := runner.NewRun(s, runner.Options{OmitEvents: true, Seed: seed, BuildCluster: build})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare(), "the cluster comes up without it, too")
	r.Kernel.DisableMechanism(m.mechanism)
	for !r.Ended() {
		require.NoError(t, r.Step())
	}
	return failedExpectations(r.Finish())
}
