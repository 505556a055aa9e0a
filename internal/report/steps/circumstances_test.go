package steps

// These tests check that a sentence stays true in circumstances that differ a little from those of the lessons.

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/film"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

const (
	oneControlPlane    = "{workers: 2}"
	threeControlPlanes = "{topology: stacked, controlPlanes: 3, workers: 3}" // cp-2 leads etcd, and holds both Leases
)

// recordFaults runs a cluster with a Service, whose users are on worker-1. Each action is a time and a command, as in "20s fault heal".
func recordFaults(t *testing.T, cluster, duration string, actions ...string) *story.RunRecord {
	t.Helper()
	text := fmt.Sprintf(`ksim: 1
name: f
duration: %s
cluster: %s
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx, ports: [{containerPort: 80}]}]}}
    ---
    {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
traffic:
  - {name: users, service: web}
  - {name: writes, api: write}
steps:
`, duration, cluster)
	for _, action := range actions {
		at, command, _ := strings.Cut(action, " ")
		text += fmt.Sprintf("  - {at: %s, run: %q}\n", at, command)
	}
	return recordText(t, text)
}

// captionOf returns the sentence and the reason of a step.
func captionOf(t *testing.T, run *story.RunRecord, id string) string {
	t.Helper()
	step := stepWithID(t, Derive(run), id)
	return strings.ReplaceAll(strings.TrimSpace(step.Sentence+" "+step.Reason), layout.NBSP, " ")
}

func TestATakeoverAfterAnOutageIsNotBlamedOnTheLeaseDuration(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "2m", "20s fault isolate cp-2", "30s fault crash cp-3", "90s fault heal")
	assert.Regexp(t, `takes over\. The old Lease expired at 0:3\d, but nobody could take it while the API was unavailable`,
		captionOf(t, run, "takeover/controller-manager"))
	assert.NotContains(t, idsOf(Derive(run)), "lease-wait/controller-manager")
}

func TestARestartedLeaderIsNotSaidToTakeOver(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "3m", "20s fault crash cp-1 cp-3", "100s fault start cp-3")
	assert.Contains(t, captionOf(t, run, "takeover/controller-manager"), "The controller manager on cp-3 takes over. A standby waits 15 s")
	assert.Contains(t, captionOf(t, run, "takeover/scheduler"), "The scheduler on cp-2 becomes active.")
}

func TestAReplacedLeaderThatWakesUpDoesNotEndAnOutage(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "2m", "20s fault pause cp-2 --for 70s", "30s fault crash cp-3")
	assert.Regexp(t, `no working leader for 6\d s`, captionOf(t, run, "quorum-back"))
}

func TestAPartitionThatRejectsIsNotCalledSilent(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, oneControlPlane, "30s", "20s fault partition worker-2 cp-1 --reject")
	assert.NotContains(t, captionOf(t, run, "do/fault-partition-worker-2-cp-1-reject"), "without an error")
}

func TestMembersThatAreCutOffDoNotMakeAQuorum(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "50s", "20s fault isolate cp-2", "30s fault crash cp-3")
	assert.Contains(t, captionOf(t, run, "do/fault-crash-cp-3"), "too few of them can reach each other")
	assert.Contains(t, captionOf(t, run, "quorum-lost"), "no member of etcd can reach another")
}

func TestFailedRequestsAreBlamedOnTheMachineThatIsCutOff(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, oneControlPlane, "1m", "20s fault isolate worker-1")
	assert.Contains(t, captionOf(t, run, "failing/users"), "They come from worker-1, which is cut off")
	run = recordFaults(t, oneControlPlane, "1m", "20s fault isolate worker-2")
	assert.Contains(t, captionOf(t, run, "failing/users"), "sends requests to worker-2, which is cut off")
}

func TestWhatIsFrozenIsNotCalledStopped(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, oneControlPlane, "3m", "20s fault pause etcd@cp-1 --for 30s", "90s fault pause kube-apiserver@cp-1 --for 30s",
		"150s fault pause worker-2 --for 20s")
	assert.Contains(t, captionOf(t, run, "etcd-down"), "etcd does not answer.")
	assert.Contains(t, captionOf(t, run, "failing/writes/2"), "No API server answers.")
	assert.Contains(t, captionOf(t, run, "failing/users"), "worker-2, which is frozen")
}

func TestAFailureRateDoesNotIncludeTheFailuresOfALaterFault(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "2m", "20s fault pause cp-2 --for 70s", "30s fault crash cp-3")
	assert.Contains(t, captionOf(t, run, "failing/writes"), "30% of the API writes now fail")
}

func TestAFrozenClientIsNotAnOutageOfTheService(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, oneControlPlane, "90s", "20s fault pause worker-1 --for 40s")
	assert.Equal(t, "One of the requests to web fails. The requests come from worker-1, which is frozen.",
		captionOf(t, run, "failing/users"))
	assert.NotContains(t, idsOf(Derive(run)), "recovered/users")
}

func TestAControllerManagerThatWasAlwaysActiveDoesNotBecomeActive(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, oneControlPlane, "70s", "0s fault crash worker-2")
	assert.Contains(t, captionOf(t, run, "not-ready/worker-2"), "It has seen no heartbeat for 50 s")
}

func TestTheEvictionTimeoutOfOldReleasesCountsFromTheLastHeartbeat(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, "{workers: 2, kubernetes: v1.12}", "6m", "20s fault crash worker-2")
	assert.Contains(t, captionOf(t, run, "evicted/web"), "After 300 s without a heartbeat")
}

func TestAVirtualIPThatReturnsToItsMachineDoesNotMove(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, "{topology: stacked, controlPlanes: 3, workers: 2, loadBalancer: {count: 2}}", "2m",
		"20s fault crash lb-1 lb-2", "30s fault start lb-1")
	assert.Contains(t, captionOf(t, run, "virtual-ip/lb-1"), "lb-1 has the virtual IP again")
}

func TestTheAuthorsWordsAreDroppedWhereTheRunDepartsFromTheScenario(t *testing.T) {
	t.Parallel()
	run := recordText(t, `ksim: 1
name: mine
duration: 1m
cluster: {workers: 2}
steps:
  - {name: all is well, at: 5s, run: kubectl get nodes}
  - {name: there is a third worker, at: 10s, run: kubectl get node worker-3}
`)
	assert.Equal(t, "All is well.", captionOf(t, run, "do/all-is-well"))
	assert.Equal(t, "You run kubectl get node worker-3, which fails.", captionOf(t, run, "do/there-is-a-third-worker"))

	run = recordText(t, `ksim: 1
name: mine
duration: 1m
cluster: {workers: 2}
steps:
  - {name: all is well, at: 5s, run: kubectl get nodes}
  - {at: 10s, run: kubectl cordon worker-1}
  - {name: nothing has changed, at: 20s, run: kubectl get nodes}
stage: {steps: [{step: do/nothing-has-changed, reason: Nobody has done anything.}]}
`)
	run.Steps[1].Line = 0 // as if the user had typed it
	assert.Equal(t, "All is well.", captionOf(t, run, "do/all-is-well"))
	assert.Equal(t, "You run kubectl get nodes.", captionOf(t, run, "do/nothing-has-changed"))
}

const (
	externalEtcd = "{install: systemd, topology: external, controlPlanes: 1, etcd: 1, workers: 2}"
	etcdctl      = "ssh etcd-1 etcdctl --cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key"
)

func TestLostDataIsNotCalledAnEarlierState(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, externalEtcd, "1m",
		"10s ssh etcd-1 'systemctl stop etcd; rm -rf /var/lib/etcd/member; systemctl start etcd'")
	assert.Contains(t, captionOf(t, run, "data-lost"), "etcd starts with an empty database")

	run = recordFaults(t, threeControlPlanes, "30s", "10s fault lose-disk cp-1 cp-2 cp-3")
	assert.Contains(t, captionOf(t, run, "data-lost"), "No member of etcd has the cluster's data")
	assert.Contains(t, captionOf(t, run, "do/fault-lose-disk-cp-1-cp-2-cp-3"), "cp-1, cp-2 and cp-3 lose everything on their disks")
	assert.NotContains(t, idsOf(Derive(run)), "restored")
}

func TestAMemberThatHasNeverStartedCountsForTheQuorum(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, externalEtcd, "1m", "10s "+etcdctl+" member add etcd-2 --peer-urls https://etcd-2:2380")
	assert.Contains(t, captionOf(t, run, "quorum-lost"), "only one of its two members runs")
}

func TestAVirtualIPOnTwoMachinesIsNotCalledAFailover(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, "{controlPlanes: 3, workers: 2, loadBalancer: {count: 2}}", "2m",
		"20s fault isolate lb-1", "50s fault heal", "80s fault crash lb-1")
	assert.Contains(t, captionOf(t, run, "virtual-ip/lb-2"), "lb-1 has not given it up, so two machines have the same address")
	assert.Contains(t, captionOf(t, run, "virtual-ip/lb-2/2"), "lb-2 takes over the virtual IP. Clients keep")
	assert.True(t, slices.ContainsFunc(Derive(run), func(step film.Step) bool {
		return step.Sentence == "The load balancer on lb-1 has no healthy API server left."
	}))
}

func TestAnUnnoticedPowerLossIsNotDatedAMinuteBack(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, "{workers: 2, flags: {kube-controller-manager: {node-monitor-grace-period: 110s}}}", "3m",
		"10s fault crash worker-2", "100s fault crash cp-1")
	assert.Contains(t, captionOf(t, run, "unnoticed/worker-2"), "still stored as Ready, although it has no power")
}

func TestTheHeartbeatPeriodKeepsItsFraction(t *testing.T) {
	t.Parallel()
	for wait, period := range map[float64]float64{9.99: 10, 10.39: 10, 7.5: 7.5, 7.79: 7.5, 15.55: 15, 0.51: 0.5} {
		assert.InDelta(t, period, withoutJitter(wait), 0.001, "a wait of %v s", wait)
	}
}

func TestPodsThatAreDeletedForDifferentReasonsDoNotShareOne(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, oneControlPlane, "40s", "5s kubectl create deployment other --image=nginx",
		"20s kubectl scale deployment web --replicas=1; kubectl delete deployment other")
	caption := captionOf(t, run, "deleted/web")
	assert.Contains(t, caption, "one other pod")
	assert.NotContains(t, caption, "scaled a ReplicaSet down")
}

func TestAuthorCaptionsRequireTheOriginalSeedAndSettings(t *testing.T) {
	t.Parallel()
	from := scenario.Source{Name: "mine.yaml", Data: []byte(`ksim: 1
name: mine
seed: 7
duration: 10s
cluster: {workers: 2}
steps:
  - {name: look, at: 5s, run: kubectl get nodes}
stage: {steps: [{step: do/look, sentence: There are two workers., reason: Both are Ready.}]}
`)}
	caption := func(seed uint64, overrides ...scenario.Param) string {
		s, err := scenario.Parse(from, overrides...)
		require.NoError(t, err)
		run, err := story.Simulate(s, seed, runner.Options{OmitEvents: true, RecordAnimation: true})
		require.NoError(t, err)
		return captionOf(t, run, "do/look")
	}
	assert.Equal(t, "There are two workers. Both are Ready.", caption(7))
	assert.Equal(t, "Look.", caption(1))
	assert.Equal(t, "Look.", caption(7, scenario.Param{Name: "workers", Value: "3"}))
}

const (
	startEmpty   = "ssh etcd-1 'systemctl stop etcd; rm -rf /var/lib/etcd/member; systemctl start etcd'"
	startRestore = "ssh etcd-1 'systemctl stop etcd; rm -rf /var/lib/etcd; etcdutl snapshot restore /tmp/s.db --data-dir /var/lib/etcd; " +
		"systemctl start etcd'"
)

// Nothing is written to the empty database, so the restore loses no further writes.
func TestARestoreAfterAnEmptyStartHasAStep(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, externalEtcd, "1m", "5s "+etcdctl+" snapshot save /tmp/s.db", "10s fault crash cp-1", "20s "+startEmpty,
		"40s "+startRestore)
	assert.Contains(t, captionOf(t, run, "data-lost"), "etcd starts with an empty database")
	assert.Contains(t, captionOf(t, run, "restored"), "It has web again")
	assert.NotContains(t, idsOf(Derive(run)), "restored/2")
}

func TestAnEmptyDatabaseIsNotCalledRestoredAndHasNoReadyNodes(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, externalEtcd, "100s", "5s "+etcdctl+" snapshot save /tmp/s.db", "20s "+startEmpty,
		"70s sleep 10; "+startRestore)
	assert.NotContains(t, captionOf(t, run, "api-wrong/worker-2"), "restored")
	assert.NotContains(t, idsOf(Derive(run)), "silent/worker-1", "the API had no Nodes that could count as Ready")
}

func TestAStepWithSeveralFaultsNamesThemAll(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "40s", "5s fault slow-disk role/etcd 20ms",
		"15s fault crash worker-3; fault isolate worker-2", "20s fault kill kube-scheduler@cp-1; fault kill kubelet@cp-3",
		"30s fault crash cp-1; fault lose-disk cp-1")
	var captions []string
	for _, step := range Derive(run) {
		if strings.HasPrefix(step.ID, "do/") {
			captions = append(captions, strings.TrimSpace(step.Sentence+" "+step.Reason))
		}
	}
	assert.Equal(t, []string{
		"The disks of cp-1, cp-2 and cp-3 become slow.",
		"worker-3 loses power, and worker-2 is cut off from every other machine.",
		"The scheduler on cp-1 is killed, and the kubelet on cp-3 is killed.",
		"cp-1 loses power, and cp-1 loses everything on its disk. Two of etcd's three members are left, and the quorum is two.",
	}, captions)
}

func TestALinkThatLosesEveryPacketIsCut(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "40s", "10s fault drop-link cp-1 cp-2 100%", "20s fault crash cp-3")
	assert.Contains(t, captionOf(t, run, "do/fault-crash-cp-3"), "too few of them can reach each other")
}

func TestDeletionIsNotExplainedByTheFateOfAnEarlierNamesake(t *testing.T) {
	const runApp = "kubectl run app --image nginx"
	run := recordFaults(t, oneControlPlane, "3m", "5s "+runApp, "20s kubectl taint node --all x=y:NoExecute", "40s kubectl taint node --all x-",
		"50s "+runApp, "70s kubectl delete pod app",
		"80s kubectl delete deployment web", "90s kubectl create deployment db --image nginx --replicas 2", "100s kubectl delete deployment db",
		"120s kubectl create deployment db --image nginx --replicas 2", "140s kubectl scale deployment db --replicas 1")
	assert.Equal(t, "The pod app is deleted.", captionOf(t, run, "deleted/app"))
	assert.Contains(t, captionOf(t, run, "deleted/db/2"), "The Deployment has scaled a ReplicaSet down")
}

func TestOutputIsNotExplainedByAPodInAnotherNamespace(t *testing.T) {
	const runApp = `kubectl create namespace %s; sleep 1; kubectl run -n %[1]s app --image nginx --overrides '{"spec":{"nodeName":"%s"}}'`
	run := recordFaults(t, oneControlPlane, "2m", "5s "+fmt.Sprintf(runApp, "a", "worker-1"), "10s "+fmt.Sprintf(runApp, "b", "worker-2"),
		"20s fault crash worker-1", "90s kubectl get pods -n a", "100s kubectl get pods -n b")
	assert.Contains(t, captionOf(t, run, "do/kubectl-get-pods-n-a"), "worker-1 is down")
	assert.NotContains(t, captionOf(t, run, "do/kubectl-get-pods-n-b"), "worker-1")
}

// narrationOf returns the sentences and reasons of all steps of a run.
func narrationOf(run *story.RunRecord) string {
	var text strings.Builder
	for _, step := range Derive(run) {
		fmt.Fprintln(&text, step.Sentence, step.Reason)
	}
	return strings.ReplaceAll(text.String(), layout.NBSP, " ")
}

func TestALostLoadBalancerDoesNotStopTheControlPlanesOwnClients(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "70s", "20s fault crash lb-1", "30s fault crash cp-2")
	assert.Contains(t, narrationOf(run), "cannot reach the API now: the load balancer is down")
	assert.Contains(t, captionOf(t, run, "takeover/controller-manager"), "A standby waits 15 s")
}

func TestNodesThatReturnTogetherMayHaveBeenAwayForDifferentTimes(t *testing.T) {
	t.Parallel()
	for _, order := range [][2]string{{"worker-1", "worker-2"}, {"worker-2", "worker-1"}} {
		run := recordFaults(t, "{workers: 3}", "8m30s", "1s fault crash "+order[0], "6m20s fault crash "+order[1],
			"7m30s fault start worker-1 worker-2")
		assert.Contains(t, narrationOf(run), "are Ready again. Pods that were evicted in the meantime do not come back", order)
	}
}

func TestAStepAboutSeveralPodsIsTrueOfEach(t *testing.T) {
	t.Parallel()
	text := narrationOf(recordFaults(t, oneControlPlane, "2m",
		`1s kubectl run big --image nginx --override-type strategic `+
			`--overrides '{"spec": {"containers": [{"name": "big", "resources": {"requests": {"cpu": "64"}}}]}}'; `+
			`kubectl run picky --image nginx --overrides '{"spec": {"nodeSelector": {"disk": "none"}}}'`,
		"10s kubectl run one --image busybox --restart Never -- sh -c 'exit 1'; kubectl run three --image busybox --restart Never -- sh -c 'exit 3'",
		"30s kubectl cordon worker-1 worker-2",
		`35s kubectl run pinned --image nginx --overrides '{"spec": {"nodeName": "worker-1"}}'`,
		"40s kubectl scale deployment web --replicas 4", "90s kubectl scale deployment web --replicas 5", "100s kubectl uncordon worker-1 worker-2"))
	assert.Regexp(t, `big stays Pending.*Insufficient cpu`, text)
	assert.Regexp(t, `picky stays Pending.*didn't match`, text)
	assert.Contains(t, text, "pod one exits with status 1")
	assert.Contains(t, text, "pod three exits with status 3")
	assert.NotRegexp(t, `pinned runs.*avoids`, text)
	assert.Contains(t, text, "Pending for 10 s to 60 s")
}

func TestAFirewallAroundTheLeaderLeavesEtcdWithoutOne(t *testing.T) {
	t.Parallel()
	run := recordFaults(t, threeControlPlanes, "40s",
		"20s ssh cp-2 'iptables -A INPUT -p tcp --dport 2380 -j DROP; iptables -A OUTPUT -p tcp --dport 2380 -j DROP'")
	assert.Regexp(t, `There was no working leader for [12](\.\d)? s`, narrationOf(run))
}

func TestACommandIsExplainedByItsOwnEffectsAndErrors(t *testing.T) {
	t.Parallel()
	text := narrationOf(recordFaults(t, oneControlPlane, "60s", "5s kubectl cordon worker-1", "15s kubectl uncordon worker-1; kubectl cordon worker-2",
		"25s fault crash cp-1", "35s kubectl --kubeconfig /missing get nodes", "45s kubectl get nodes --request-timeout 2s"))
	assert.Contains(t, text, "The scheduler may use worker-1 again")
	assert.NotRegexp(t, `/missing.*API server`, text)
	assert.Regexp(t, `kubectl get nodes.*No API server is running`, text)
}

func TestOnlyAnUpgradeByKubeadmIsAttributedToIt(t *testing.T) {
	t.Parallel()
	const reason = "because kubeadm does not upgrade it"
	assert.Contains(t, narrationOf(recordBuiltin(t, "only-master")), reason)
	byHand := narrationOf(recordFaults(t, "{kubernetes: v1.35, workers: 2}", "90s",
		"10s ssh cp-1 sed -i s/v1.35.0/v1.35.1/ /etc/kubernetes/manifests/kube-apiserver.yaml"))
	assert.Contains(t, byHand, "The kubelet there stays at v1.35.0")
	assert.NotContains(t, byHand, reason)
}
