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

var listAllNoticing = flag.Bool("every", false, "play all built-in scenarios without each mechanism, and list those that notice")

// brokenMechanism names a mechanism that can be disabled, and the test that must fail without it.
type brokenMechanism struct {
	// mechanism is the name that the mechanism's code passes to sim.Kernel.Broken. Controllers, admission plugins and
	// scheduler plugins use their own names.
	mechanism string
	fromStart bool // disable the mechanism before the cluster is built, rather than when the scenario starts
	// test is a built-in scenario, a file in testdata/field, or a package followed by one of its tests. A Go test must
	// pass thorough.BrokenMechanism to its kernel.
	test        string
	wantFailure string // a substring of the failure message, which shows that the test fails for the right reason
}

const (
	beforeBuild, atScenarioStart = true, false
	controllersPackage           = "./sim/controlplane/controllers "
)

var brokenMechanisms = []brokenMechanism{
	{"eviction", atScenarioStart, "node-failure", "replaced on another worker"},
	{"admin.conf needs a binding", atScenarioStart, "kube-vip-init", "nobody has the address"},
	{"node monitor", atScenarioStart, "back-in-time", "NotReady 50 s after"},
	{"replacement", atScenarioStart, "no-room", "two new pods are created"},
	{"disruption budget", atScenarioStart, "drain-pdb-deadlock", "the other one is not evicted"},
	{"lease expiry", atScenarioStart, "leader-killed", "a standby takes over"},
	{"renew deadline", atScenarioStart, "leader-frozen", "gives up after 10 seconds"},
	{"lock", atScenarioStart, "leader-stopped", "never two leaders"},
	{"default tolerations", beforeBuild, "toleration-seconds", "replaced after 300 s"},
	{"wait for unmount", atScenarioStart, "volume-six-minutes", "six more minutes"},
	{"out-of-service taint", atScenarioStart, "out-of-service", "the disk leaves the dead machine"},
	{"full disruption", atScenarioStart, "balancer-lost-before", "keeps its pods"},
	{"partial disruption", atScenarioStart, "all-workers-off", "not marked for deletion"},
	{"container restart", atScenarioStart, "master-loss", "restarts the crashed container"},
	{"balancer check", atScenarioStart, "active-active", "at most one request fails"},
	{"hairpin", atScenarioStart, "cloud-hairpin", "a third of the requests from cp-1 fail"},
	{"address takeover", atScenarioStart, "two-balancers", "lb-2 takes over"},
	{"check script", atScenarioStart, "hanging-haproxy", "another node takes the address"},
	{"upgrade policy", beforeBuild, "one-minor-at-a-time", "cannot install a newer release"},
	{"drain refusal", atScenarioStart, "what-drain-refuses", "a refused drain evicts nothing"},
	{"eviction timeout", beforeBuild, "the-old-timeout", "its pod is deleted 2 minutes after"},
	{"database commit", beforeBuild, "./sim/raft TestRequestsTakeAsLongAsMeasured", "fsync 100 ms: all"},
	{"election", atScenarioStart, "election", "becomes a candidate"},
	{"linearizable read", atScenarioStart, "quorum-loss", "no linearizable read succeeds"},
	{"TaintToleration", beforeBuild, "noexecute-taint", "only two pods are ready"},
	{"InterPodAffinity", beforeBuild, "antiaffinity-deadlock", "the new pod is Pending"},
	{"PodTopologySpread", beforeBuild, "zone-loss-spread", "no worker takes the new ones"},
	{"cordon before drain", atScenarioStart, "after-the-reboot", "worker-1 is unschedulable"},
	{"local API server", beforeBuild, "balancer-lost", "control plane nodes stay Ready"},
	{"client certificate", atScenarioStart, "etcdctl-certificates", "without certificates"},
	{"majority", atScenarioStart, "majority", "that etcd-3 does not have yet"},
	{"forwarding", atScenarioStart, "any-member", "each member accepts a write"},
	{"grace period", atScenarioStart, "sts-poweroff", "it stays Terminating"},
	{"readiness", atScenarioStart, "dead-endpoints", "removes the dead pod from the list"},
	{"tolerations of DaemonSets", beforeBuild, "node-failure", "only the DaemonSet's pod runs there"},
	{"category all", atScenarioStart, "get-all", "its ConfigMap is not"},
	{"new cluster ID", atScenarioStart, "cluster-id-mismatch", "does not belong to it"},
	{"success threshold", atScenarioStart, "success-threshold", "only after further answers"},
	{"grace period of a drain", atScenarioStart, "drain-flags", "with --grace-period it has that"},
	{"end of a failed eviction", atScenarioStart, controllersPackage + "TestFailedEvictionCountsAgainstPDBForTwoMinutes",
		"actual : [2]int32{3, 0}"},
	{"terminating is not healthy", atScenarioStart, controllersPackage + "TestPDBDoesNotCountTerminatingOrUnreadyPods",
		"Messages: deleted"},
	{"owner by UID", atScenarioStart, controllersPackage + "TestGarbageCollectorMatchesOwnersByUID", "of-the-first"},
	{"check before adoption", atScenarioStart, controllersPackage + "TestDeletedOwnerAdoptsNothing",
		"expected: false actual : true"},
	{"foreground deletion", atScenarioStart, controllersPackage + "TestOrphanAndForegroundDeletion", "it waits for its pods"},
	{"orphaning", atScenarioStart, "owners-of-all-kinds", "an orphan stays"},
	{"leases of a new leader", atScenarioStart, "./sim/raft TestNewLeaderResetsLeaseTTLs", "its time is 10 s"},
	{"durable vote", atScenarioStart, "./sim/raft TestVoteIsDurableBeforeCandidateReceivesIt", "Not equal"},
	{"durable log", atScenarioStart, "./sim/raft TestAcknowledgedChangesSurviveTotalPowerLoss",
		"is not greater than or equal"},
	{"read after apply", atScenarioStart, "./sim/raft TestLinearizableReadSeesAllAcknowledgedWrites", "actual : \"old\""},
	{"exclusive attachment", atScenarioStart, "volume-six-minutes", "Multi-Attach error"},
	{"interrupted sync", atScenarioStart, "delete-while-busy", "still pulling is gone"},
	{"write-back", atScenarioStart, "files-reach-the-disk", "cat /root/note"},
	{"tcp_retries2", atScenarioStart, "./sim/hardware TestSenderTimesOutAfterFifteenRetransmissions", "timed out"},
	{"TCP keepalive", atScenarioStart, "keepalive-meets-a-reboot", "Connection timed out"},
	{"ResourceQuota", atScenarioStart, "quotas-and-limits", "failed quota: strict"},
	{"LimitRanger", atScenarioStart, "quotas-and-limits", "metadata.annotations"},
	{"PodSecurity", atScenarioStart, "pods-that-are-refused", "violates PodSecurity"},
	{"ServiceAccount", atScenarioStart, "pods-that-are-refused", "looking up service account"},
	{"pvc-protection", beforeBuild, "claim-in-use-is-kept", "a disk of its own"},
	{"pv-protection", beforeBuild, "claim-in-use-is-kept", "a disk of its own"},
	{"token-cleaner", beforeBuild, "tokens-expire", "expired tokens are removed"},
	{"resource quota", beforeBuild, "quotas-and-limits", "failed quota: strict"},
	{"csr-signing", beforeBuild, "a-user-of-ones-own", "Approved,Issued"},
	{"ephemeral-volume", beforeBuild, "volumes-with-claims-of-their-own", "get pvc -l kind=scratch"},
	{"garbagecollector", beforeBuild, "owners-of-all-kinds", "deleted in the foreground"},
	{"podgc", beforeBuild, "deleted-node", "deleted a minute later"},
	{"namespace", beforeBuild, "namespace-stuck", "the object is marked for deletion"},
	{"horizontal-pod-autoscaler", beforeBuild, "autoscaler-follows-load", "FailedGetResourceMetric"},
	{"stabilization window", atScenarioStart, "autoscaler-follows-load", "ScaleDownStabilized"},
	{"ValidatingAdmissionWebhook", atScenarioStart, "dead-webhook", "no pod is replaced"},
	{"MutatingAdmissionWebhook", atScenarioStart, "webhooks", "mutating ones in turn"},
	{"NetworkPolicy", atScenarioStart, "network-policies", "requests from outside are dropped"},
	{"NodeResourcesFit", beforeBuild, "no-room", "no node takes them"},
	{"DefaultPreemption", beforeBuild, "priority", "report has one pod left"},
	{"VolumeBinding", beforeBuild, "volumes-that-some-nodes-reach", "available persistent volumes"},
}

// Each mechanism is disabled in turn, and its test must then fail. This proves that the test really covers that
// behavior.
func TestBrokenMechanismsAreNoticed(t *testing.T) {
	for _, m := range brokenMechanisms {
		t.Run(m.mechanism, func(t *testing.T) {
			thorough.OneOf(4, t)
			t.Parallel()
			if *listAllNoticing {
				t.Logf("%s: %s", m.mechanism, strings.Join(m.noticedBy(t), " "))
			}
			var failure string
			if pkg, name, ok := strings.Cut(m.test, " "); ok {
				failure = m.goTest(t, pkg, name)
			} else {
				failure = strings.Join(m.runScenario(t, m.test), "\n")
			}
			require.NotEmpty(t, failure, "%s should not pass without it", m.test)
			require.Contains(t, failure, m.wantFailure)
		})
	}
}

// A Kernel.Broken switch that is missing from brokenMechanisms would never be tested.
func TestEverySwitchIsInTheList(t *testing.T) {
	asks, found := regexp.MustCompile(`\.Broken\("([^"]+)"\)`), 0
	require.NoError(t, filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range asks.FindAllSubmatch(text, -1) {
			found++
			if !slices.ContainsFunc(brokenMechanisms, func(m brokenMechanism) bool { return m.mechanism == string(match[1]) }) {
				t.Errorf("%s: %q needs an entry in the list of mechanisms_test.go", path, match[1])
			}
		}
		return err
	}))
	require.NotZero(t, found)
}

// noticedBy returns the built-in scenarios that fail without the mechanism.
func (m *brokenMechanism) noticedBy(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, name := range scenario.Builtins() {
		if len(m.runScenario(t, name)) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// goTest runs another package's test with the mechanism disabled, and returns its output if it fails.
func (m *brokenMechanism) goTest(t *testing.T, pkg, name string) string {
	t.Helper()
	thorough.Skip(t)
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
func (m *brokenMechanism) runScenario(t *testing.T, name string) []string {
	t.Helper()
	var seed *uint64
	from, err := scenario.Builtin(name)
	if err != nil {
		seed = new(uint64) // use seed 0, as TestFieldInputs does
		from = scenario.Source{Name: "testdata/field/" + name + ".yaml"}
		from.Data, err = os.ReadFile(from.Name)
	}
	require.NoError(t, err)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	build := func(k *sim.Kernel, spec *spec.ClusterSpec) (shell.Cluster, error) {
		if m.fromStart {
			k.Break(m.mechanism)
		}
		return runner.Build(k, spec)
	}
	r, err := runner.NewRun(s, runner.Options{OmitEvents: true, Seed: seed, Build: build})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare(), "the cluster comes up without it, too")
	r.Kernel.Break(m.mechanism)
	for !r.Ended() {
		require.NoError(t, r.Step())
	}
	return failedExpectations(r.Finish())
}
