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

var every = flag.Bool("every", false, "play all built-in scenarios without each mechanism, and list those that notice")

// brokenMechanism names a mechanism that can be disabled, and the test that must fail without it.
type missing struct {
	// mechanism is the name that the mechanism's code passes to sim.Kernel.Broken. Controllers, admission plugins and
	// scheduler plugins use their own names.
	mechanism string
	early     bool // disable the mechanism before the cluster is built, rather than when the scenario starts
	// test is a built-in scenario, a file in testdata/field, or a package followed by one of its tests. A Go test must
	// pass thorough.Without to its kernel.
	test string
	says string // a substring of the failure message, which shows that the test fails for the right reason
}

const (
	always, midway = true, false
	ofControllers  = "./sim/controlplane/controllers "
)

var missed = []missing{
	{"eviction", midway, "node-failure", "replaced on another worker"},
	{"admin.conf needs a binding", midway, "kube-vip-init", "nobody has the address"},
	{"node monitor", midway, "back-in-time", "NotReady 50 s after"},
	{"replacement", midway, "no-room", "two new pods are created"},
	{"disruption budget", midway, "drain-pdb-deadlock", "the other one is not evicted"},
	{"lease expiry", midway, "leader-killed", "a standby takes over"},
	{"renew deadline", midway, "leader-frozen", "gives up after 10 seconds"},
	{"lock", midway, "leader-stopped", "never two leaders"},
	{"default tolerations", always, "toleration-seconds", "replaced after 300 s"},
	{"wait for unmount", midway, "volume-six-minutes", "six more minutes"},
	{"out-of-service taint", midway, "out-of-service", "the disk leaves the dead machine"},
	{"full disruption", midway, "balancer-lost-before", "keeps its pods"},
	{"partial disruption", midway, "all-workers-off", "not marked for deletion"},
	{"container restart", midway, "master-loss", "restarts the crashed container"},
	{"balancer check", midway, "active-active", "at most one request fails"},
	{"hairpin", midway, "cloud-hairpin", "a third of the requests from cp-1 fail"},
	{"address takeover", midway, "two-balancers", "lb-2 takes over"},
	{"check script", midway, "hanging-haproxy", "another node takes the address"},
	{"upgrade policy", always, "one-minor-at-a-time", "cannot install a newer release"},
	{"drain refusal", midway, "what-drain-refuses", "a refused drain evicts nothing"},
	{"eviction timeout", always, "the-old-timeout", "its pod is deleted 2 minutes after"},
	{"database commit", always, "./sim/raft TestRequestsTakeAsLongAsMeasured", "fsync 100 ms: all"},
	{"election", midway, "election", "becomes a candidate"},
	{"linearizable read", midway, "quorum-loss", "no linearizable read succeeds"},
	{"TaintToleration", always, "noexecute-taint", "only two pods are ready"},
	{"InterPodAffinity", always, "antiaffinity-deadlock", "the new pod is Pending"},
	{"PodTopologySpread", always, "zone-loss-spread", "no worker takes the new ones"},
	{"cordon before drain", midway, "after-the-reboot", "worker-1 is unschedulable"},
	{"local API server", always, "balancer-lost", "control plane nodes stay Ready"},
	{"client certificate", midway, "etcdctl-certificates", "without certificates"},
	{"majority", midway, "majority", "that etcd-3 does not have yet"},
	{"forwarding", midway, "any-member", "each member accepts a write"},
	{"grace period", midway, "sts-poweroff", "it stays Terminating"},
	{"readiness", midway, "dead-endpoints", "removes the dead pod from the list"},
	{"tolerations of DaemonSets", always, "node-failure", "only the DaemonSet's pod runs there"},
	{"category all", midway, "get-all", "its ConfigMap is not"},
	{"new cluster ID", midway, "cluster-id-mismatch", "does not belong to it"},
	{"success threshold", midway, "success-threshold", "only after further answers"},
	{"grace period of a drain", midway, "drain-flags", "with --grace-period it has that"},
	{"end of a failed eviction", midway, ofControllers + "TestAnEvictionThatCameToNothingCountsForTwoMinutes",
		"actual : [2]int32{3, 0}"},
	{"terminating is not healthy", midway, ofControllers + "TestABudgetCountsOnNoPodThatIsOnItsWayOut",
		"Messages: deleted"},
	{"owner by UID", midway, ofControllers + "TestGarbageIsWhoseOwnersUIDIsGoneThoughItsNameIsThere", "of-the-first"},
	{"check before adoption", midway, ofControllers + "TestNothingIsAdoptedForAnOwnerThatIsNotThereAnyMore",
		"expected: false actual : true"},
	{"foreground deletion", midway, ofControllers + "TestOrphanAndForegroundDeletion", "it waits for its pods"},
	{"orphaning", midway, "owners-of-all-kinds", "an orphan stays"},
	{"leases of a new leader", midway, "./sim/raft TestANewLeaderGivesLeasesTheirWholeTimeAgain", "its time is 10 s"},
	{"durable vote", midway, "./sim/raft TestAVoteSurvivesAPowerCutAtTheMomentWhenItArrives", "Not equal"},
	{"durable log", midway, "./sim/raft TestWhatIsAcknowledgedSurvivesAPowerCutOfAllMembers",
		"is not greater than or equal"},
	{"read after apply", midway, "./sim/raft TestAReadWaitsForEveryWriteThatWasAcknowledgedBefore", "actual : \"old\""},
	{"exclusive attachment", midway, "volume-six-minutes", "Multi-Attach error"},
	{"interrupted sync", midway, "delete-while-busy", "still pulling is gone"},
	{"write-back", midway, "files-reach-the-disk", "cat /root/note"},
	{"tcp_retries2", midway, "./sim/hardware TestSenderGivesUpASilentPeerAfterFifteenRetransmissions", "timed out"},
	{"TCP keepalive", midway, "keepalive-meets-a-reboot", "Connection timed out"},
	{"ResourceQuota", midway, "quotas-and-limits", "failed quota: strict"},
	{"LimitRanger", midway, "quotas-and-limits", "metadata.annotations"},
	{"PodSecurity", midway, "pods-that-are-refused", "violates PodSecurity"},
	{"ServiceAccount", midway, "pods-that-are-refused", "looking up service account"},
	{"pvc-protection", always, "claim-in-use-is-kept", "a disk of its own"},
	{"pv-protection", always, "claim-in-use-is-kept", "a disk of its own"},
	{"token-cleaner", always, "tokens-expire", "expired tokens are removed"},
	{"resource quota", always, "quotas-and-limits", "failed quota: strict"},
	{"csr-signing", always, "a-user-of-ones-own", "Approved,Issued"},
	{"ephemeral-volume", always, "volumes-with-claims-of-their-own", "get pvc -l kind=scratch"},
	{"garbagecollector", always, "owners-of-all-kinds", "deleted in the foreground"},
	{"podgc", always, "deleted-node", "deleted a minute later"},
	{"namespace", always, "namespace-stuck", "the object is marked for deletion"},
	{"horizontal-pod-autoscaler", always, "autoscaler-follows-load", "FailedGetResourceMetric"},
	{"stabilization window", midway, "autoscaler-follows-load", "ScaleDownStabilized"},
	{"ValidatingAdmissionWebhook", midway, "dead-webhook", "no pod is replaced"},
	{"MutatingAdmissionWebhook", midway, "webhooks", "mutating ones in turn"},
	{"NetworkPolicy", midway, "network-policies", "requests from outside are dropped"},
	{"NodeResourcesFit", always, "no-room", "no node takes them"},
	{"DefaultPreemption", always, "priority", "report has one pod left"},
	{"VolumeBinding", always, "volumes-that-some-nodes-reach", "available persistent volumes"},
}

// Each mechanism is disabled in turn, and its test must then fail. This proves that the test really covers that
// behavior.
func TestBrokenMechanismsAreNoticed(t *testing.T) {
	for _, m := range missed {
		t.Run(m.mechanism, func(t *testing.T) {
			thorough.OneOf(4, t)
			t.Parallel()
			if *every {
				t.Logf("%s: %s", m.mechanism, strings.Join(m.noticedBy(t), " "))
			}
			var failure string
			if pkg, name, ok := strings.Cut(m.test, " "); ok {
				failure = m.goTest(t, pkg, name)
			} else {
				failure = strings.Join(m.play(t, m.test), "\n")
			}
			require.NotEmpty(t, failure, "%s should not pass without it", m.test)
			require.Contains(t, failure, m.says)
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
			if !slices.ContainsFunc(missed, func(m missing) bool { return m.mechanism == string(match[1]) }) {
				t.Errorf("%s: %q needs an entry in the list of mechanisms_test.go", path, match[1])
			}
		}
		return err
	}))
	require.NotZero(t, found)
}

// noticedBy returns the built-in scenarios that fail without the mechanism.
func (m *missing) noticedBy(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, name := range scenario.Builtins() {
		if len(m.play(t, name)) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// goTest runs another package's test with the mechanism disabled, and returns its output if it fails.
func (m *missing) goTest(t *testing.T, pkg, name string) string {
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
func (m *missing) play(t *testing.T, name string) []string {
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
	build := func(k *sim.Kernel, spec *spec.Cluster) (shell.Cluster, error) {
		if m.early {
			k.Break(m.mechanism)
		}
		return runner.Build(k, spec)
	}
	r, err := runner.NewRun(s, runner.Options{Quiet: true, Seed: seed, Build: build})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare(), "the cluster comes up without it, too")
	r.Kernel.Break(m.mechanism)
	for !r.Ended() {
		require.NoError(t, r.Step())
	}
	return failures(r.Finish())
}
