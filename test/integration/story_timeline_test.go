package integration_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// simulatedTimeline runs steps such as "1m fault crash worker-1" on a cluster, and returns the timeline with the time before each line.
// The run ends two minutes after the last step.
func simulatedTimeline(t *testing.T, cluster string, manifests []string, steps ...string) string {
	t.Helper()
	return simulatedTimelineWith(t, "cluster: "+cluster, manifests, steps...)
}

// simulatedTimelineWith is like simulatedTimeline. fields holds the scenario's cluster and further fields.
func simulatedTimelineWith(t *testing.T, fields string, manifests []string, steps ...string) string {
	t.Helper()
	return timelineOf(simulatedRun(t, fields, manifests, steps...))
}

// simulatedRun is like simulatedTimelineWith, but returns the run.
func simulatedRun(t *testing.T, fields string, manifests []string, steps ...string) *story.RunRecord {
	t.Helper()
	return simulatedRunWith(t, runner.Options{OmitEvents: true}, fields, manifests, steps...)
}

// tracedRun is like simulatedRun, but keeps all events, as ksim why does.
func tracedRun(t *testing.T, fields string, steps ...string) *story.RunRecord {
	t.Helper()
	return simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true}, fields, nil, steps...)
}

func simulatedRunWith(t *testing.T, options runner.Options, fields string, manifests []string, steps ...string) *story.RunRecord {
	t.Helper()
	text := "ksim: 1\nname: test\n" + fields + "\nmanifests:\n"
	for _, manifest := range manifests {
		text += fmt.Sprintf("  - %q\n", manifest)
	}
	text += "steps:\n"
	for _, step := range steps {
		at, command, _ := strings.Cut(step, " ")
		text += fmt.Sprintf("  - {at: %s, run: %q}\n", at, command)
	}
	s, err := scenario.Parse(scenario.Source{Name: "test.yaml", Data: []byte(text)})
	require.NoError(t, err)
	run, err := story.Simulate(s, 1, options)
	require.NoError(t, err)
	require.True(t, run.Passed)
	return run
}

// explanationOf returns what ksim why says about an object at the end of a run.
func explanationOf(t *testing.T, run *story.RunRecord, object string) string {
	t.Helper()
	explanation, err := run.Explain(object, run.Duration, false)
	require.NoError(t, err)
	var text strings.Builder
	explanation.Write(&text, run, story.Style{Width: 300})
	return strings.ReplaceAll(text.String(), layout.NBSP, " ")
}

func timelineOf(run *story.RunRecord) string {
	var timeline strings.Builder
	for _, entry := range story.BuildTimeline(run) {
		if entry.Act {
			fmt.Fprintln(&timeline, story.FormatClock(entry.T), entry.Step.Command)
		}
		for _, line := range entry.Lines {
			fmt.Fprintln(&timeline, story.FormatClock(entry.T), line.Text)
		}
	}
	return strings.ReplaceAll(timeline.String(), layout.NBSP, " ")
}

const threeWorkers = "{topology: single, workers: 3}"

// podOnWorker1 returns the manifest of a bare pod. spec holds further fields of its spec.
func podOnWorker1(name, spec string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: %s}, "+
		"spec: {nodeName: worker-1, containers: [{name: c, image: nginx}], %s}}", name, spec)
}

// workloadManifest returns the manifest of a workload with one pod, or one per node. spec holds further fields of the pod's spec.
func workloadManifest(kind, name, spec string) string {
	return fmt.Sprintf("{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {selector: {matchLabels: {app: %[2]s}}, "+
		"template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: c, image: nginx}], %s}}}}", kind, name, spec)
}

// tolerates returns the tolerations field of a pod's spec. seconds may be "null".
func tolerates(taint, seconds string) string {
	return fmt.Sprintf("tolerations: [{key: %s, operator: Exists, effect: NoExecute, tolerationSeconds: %s}]", taint, seconds)
}

func TestPodsThatStayAreJudgedByTheNodesTaint(t *testing.T) {
	t.Run("not-ready", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, []string{
			podOnWorker1("first", tolerates("node.kubernetes.io/not-ready", "10")),
			podOnWorker1("later", tolerates("node.kubernetes.io/unreachable", "null")),
			podOnWorker1("never", tolerates("node.kubernetes.io/not-ready", "null")),
		}, "10s ssh worker-1 systemctl stop containerd")
		assert.Contains(t, got, "later stays for now: longer tolerationSeconds")
		assert.Contains(t, got, "never stays: it tolerates the taint forever")
	})
	t.Run("custom", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, []string{
			podOnWorker1("first", ""),
			podOnWorker1("never", tolerates("x", "null")),
			workloadManifest("DaemonSet", "agent", tolerates("x", "600")),
		}, "10s kubectl taint node worker-1 x=y:NoExecute")
		assert.Contains(t, got, "never stays: it tolerates the taint forever")
		assert.Regexp(t, `agent-\w+ stays for now: longer tolerationSeconds`, got)
	})
	t.Run("two taints", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, []string{
			podOnWorker1("first", tolerates("x", "null")),
			podOnWorker1("later", "tolerations: [{key: x, operator: Exists}, "+
				"{key: z, operator: Exists, effect: NoExecute, tolerationSeconds: 30}]"),
		}, "10s kubectl taint node worker-1 x:NoExecute", "20s kubectl taint node worker-1 z:NoExecute")
		assert.Contains(t, got, "later stays for now")
	})
}

func TestPodsEvictedTogetherMayHaveWaitedForDifferentTimes(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{
		podOnWorker1("long", tolerates("x", "60")),
		workloadManifest("DaemonSet", "agent", tolerates("x", "30")),
	}, "10s kubectl taint node worker-1 x=y:NoExecute")
	assert.Contains(t, got, "1:10 they tolerated the taint for 30 s to 60 s")
}

func TestSwappedTaintDoesNotRestartEvictionTimers(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", "")},
		"10s ssh worker-1 systemctl stop containerd", "1m fault crash worker-1")
	assert.Contains(t, got, "taint not-ready:NoExecute added: its pods will be evicted in 300 s")
	assert.Contains(t, got, "taint unreachable:NoExecute added: eviction timers that are already running are not restarted")
}

func TestATaintThatANewControllerManagerAddsAgainRestartsTheEvictionTimers(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", "")},
		"10s fault crash worker-1", "2m fault kill kube-controller-manager@holder/kube-controller-manager")
	assert.Equal(t, 2, strings.Count(got, "NoExecute added: its pods will be evicted in 300 s"), got)
	assert.NotContains(t, got, "not restarted")
}

func TestALaterTaintDoesNotChangeWhyAPodHasStayed(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", ""), workloadManifest("DaemonSet", "agent", "")},
		"10s fault crash worker-1", "7m kubectl taint node worker-1 x=y:NoExecute")
	assert.Contains(t, got, "stays: DaemonSet pods tolerate the taint forever")
}

func TestAPodWithARunningTimerStaysOnlyForNowEvenIfTheTimerIsRestarted(t *testing.T) {
	got := simulatedTimelineWith(t, "duration: 16m\ncluster: "+threeWorkers,
		[]string{podOnWorker1("web", tolerates("x", "9000")), workloadManifest("DaemonSet", "agent", tolerates("x", "500"))},
		"10s fault crash worker-1", "70s kubectl taint node worker-1 x=y:NoExecute",
		"7m fault kill kube-controller-manager@holder/kube-controller-manager")
	assert.Contains(t, got, "stays for now")
	assert.NotContains(t, got, "DaemonSet pods tolerate the taint forever")
	assert.Contains(t, got, "restarted the timer")
	assert.NotContains(t, got, "are not restarted")
}

func TestAComponentThatHasLostItsLeaseReturnsBeforeItLosesItAgain(t *testing.T) {
	s := parseBuiltin(t, "cluster-id-mismatch")
	run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true})
	require.NoError(t, err)
	changes := regexp.MustCompile(`scheduler (stop|is active|are active|takes over)`).FindAllString(timelineOf(run), -1)
	require.Greater(t, len(changes), 4)
	for i, change := range changes {
		assert.Equal(t, i%2 == 0, change == "scheduler stop", "change %d of %q", i, changes)
	}
}

func TestEvictionsByTheKubeletCountWhenANodeReturns(t *testing.T) {
	const overflowing = `{apiVersion: v1, kind: Pod, metadata: {name: full}, spec: {nodeName: worker-1, terminationGracePeriodSeconds: 1,
  volumes: [{name: d, emptyDir: {sizeLimit: 1Mi}}],
  containers: [{name: c, image: busybox, volumeMounts: [{name: d, mountPath: /d}],
    command: [sh, -c, "sleep 10; dd if=/dev/zero of=/d/x bs=1M count=5; sleep 9999"]}]}}`
	steps := []string{"1m fault isolate worker-1", "2m30s fault heal worker-1"}
	assert.Contains(t, simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", "")}, steps...), "its pod was not evicted")
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", ""), overflowing}, steps...)
	assert.Contains(t, got, "evicted by the kubelet")
	assert.NotContains(t, got, "not evicted")
}

func TestTimelinesOfLessonsAgreeWithWhatHappens(t *testing.T) {
	for _, c := range []struct{ scenario, want, unwanted string }{
		{"all-in-one", "its kube-vip is active again", "stays active"},
		{"cluster-id-mismatch", "its controller manager is active again after waiting", "now that the API is back"},
		{"restore-under-running-apiserver", "2 of its pods are marked not ready", "its pod is marked"},
		{"balancer-lost-before", "the pods on worker-3 will be evicted", "their pods will be evicted"},
		{"dead-webhook", "the next call to the webhook pods.checker.example.com succeeds", "pods.checker.example.com answers"},
	} {
		s := parseBuiltin(t, c.scenario)
		run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true})
		require.NoError(t, err)
		assert.Contains(t, timelineOf(run), c.want, c.scenario)
		assert.NotContains(t, timelineOf(run), c.unwanted, c.scenario)
	}
}

func TestSuspendedEvictionsAreNotCalledRateLimited(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", "")}, "10s fault crash role/worker", "3m fault start worker-3")
	assert.Regexp(t, `added after a wait of 2 min \d+ s, during which evictions were suspended for 2 min \d+ s`, got)
	assert.NotContains(t, got, "rate limited")
}

// shortJob runs two pods on worker-1, one after the other, for 40 s each.
const shortJob = "{apiVersion: batch/v1, kind: Job, metadata: {name: batch}, spec: {completions: 2, template: {spec: " +
	"{nodeName: worker-1, restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, '40']}]}}}}"

func TestPodRemovalNamesWhatItWaitedFor(t *testing.T) {
	t.Run("a completed pod waits for nothing", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, []string{shortJob}, "2m fault crash worker-1", "3m kubectl delete pods --all")
		assert.NotContains(t, got, "force-deleted")
		assert.NotContains(t, got, "finally removed")
	})
	t.Run("a finalizer", func(t *testing.T) {
		held := strings.Replace(podOnWorker1("held", ""), "name: held", "name: held, finalizers: [example.com/keep]", 1)
		got := simulatedTimeline(t, threeWorkers, []string{held},
			"10s fault isolate worker-1", "70s kubectl delete pod held --wait=false", "3m fault heal",
			`5m kubectl patch pod held --type merge -p '{"metadata":{"finalizers":null}}'`)
		assert.Contains(t, got, "5:00 held is finally removed: it was Terminating until the removal of the finalizer example.com/keep")
	})
	t.Run("a pod that never ran is deleted by force", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, []string{strings.Replace(podOnWorker1("typo", ""), "nginx", "'nginx:1.91'", 1)},
			"10s fault isolate worker-1", "90s kubectl delete pod typo --force")
		assert.Contains(t, got, "1:30 typo is force-deleted")
	})
}

func TestCompletedJobPodIsNotReplaced(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{strings.Replace(shortJob, "completions: 2", "completions: 3", 1)},
		"1m kubectl delete pods --field-selector status.phase=Succeeded")
	assert.Regexp(t, `1:\d\d batch-\w+ is created`, got)
	assert.NotContains(t, got, "replaces")
}

func TestReturningNodeCountsThePodsOfThatOutage(t *testing.T) {
	pods := []string{podOnWorker1("one", tolerates("node.kubernetes.io/unreachable", "60")), podOnWorker1("two", "")}
	t.Run("a pod is deleted afterwards", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, pods, "10s fault isolate worker-1", "80s fault heal", "3m kubectl delete pod one")
		assert.Contains(t, got, "none of its 2 pods was evicted")
	})
	t.Run("an evicted pod is already gone", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, pods,
			"10s fault isolate worker-1", "150s kubectl delete pod one --force", "3m fault heal")
		assert.Contains(t, got, "marked for deletion: one")
		assert.NotContains(t, got, "not evicted")
	})
	t.Run("a pod was replaced before", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, []string{pods[1], workloadManifest("Deployment", "web", "nodeSelector: {web: here}")},
			"1s kubectl label node worker-1 web=here", "20s kubectl label node worker-1 web-; kubectl label node worker-2 web=here",
			"30s kubectl delete pod -l app=web", "1m fault isolate worker-1", "130s fault heal")
		assert.Contains(t, got, "its pod was not evicted")
	})
}

func TestMergedNodesKeepTheirOwnTimes(t *testing.T) {
	got := simulatedTimeline(t, "{topology: single, workers: 4}", []string{workloadManifest("DaemonSet", "agent", "")},
		"10s fault crash worker-1", "20s fault crash worker-2")
	assert.Regexp(t, `0:5\d NotReady: .*\n0:5\d the last, worker-2, at 1:0\d\n`, got)
}

func TestReversedScalingIsNotNettedOut(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{workloadManifest("Deployment", "web", "")},
		"10s kubectl scale deployment web --replicas 3", "20s kubectl scale deployment web --replicas 1")
	assert.Regexp(t, `0:10 ReplicaSet \S+ scales from 1 to 3 pods\n`, got)
	assert.Regexp(t, `0:20 ReplicaSet \S+ scales from 3 to 1 pod\n`, got)
}

func TestRecoveryIsListedAfterTheHeal(t *testing.T) {
	web := []string{workloadManifest("Deployment", "web", "")}
	t.Run("etcd", func(t *testing.T) {
		got := simulatedTimeline(t, "{controlPlanes: 3, workers: 3}", web, "1m fault isolate etcd/leader", "65s fault heal")
		assert.Regexp(t, `(?s)has no leader.*fault heal\n.*has a leader again`, got)
	})
	t.Run("a node", func(t *testing.T) { // The kubelet sends its status before the heal, and it arrives just afterwards.
		got := simulatedTimeline(t, threeWorkers, web,
			"1m fault isolate worker-1", "108s fault heal", "109s fault isolate worker-1", "161s fault heal")
		assert.Contains(t, got, "2:41 fault heal\n2:41 Ready")
	})
}

func TestUnnoticedFailureIsTrueAtItsTime(t *testing.T) {
	web := []string{podOnWorker1("web", "")}
	t.Run("the controller manager is lost later", func(t *testing.T) {
		got := simulatedTimeline(t, "{topology: single, flags: {kube-controller-manager: {node-monitor-grace-period: 200s}}}", web,
			"10s fault crash worker-1", "100s fault crash cp-1")
		assert.Contains(t, got, "1:40 worker-1 is not marked NotReady")
	})
	t.Run("the machine is back in between", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, web, "5s ssh cp-1 rm /etc/kubernetes/manifests/kube-controller-manager.yaml",
			"10s fault crash worker-1", "20s fault start worker-1", "100s fault crash worker-1", "2m true")
		assert.NotContains(t, got, "1:10 worker-1 is not marked NotReady")
		assert.Contains(t, got, "2:40 worker-1 is not marked NotReady")
	})
}

func TestContainerThatIsKilledOftenIsNotACrashLoop(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", "")},
		"10s fault kill pod/web", "1m fault kill pod/web", "2m fault kill pod/web")
	assert.Equal(t, 3, strings.Count(got, "started again"), got)
}

const threeControlPlanes = "{controlPlanes: 3, workers: 3}"

func TestTakeoverAfterAnOutageIsNotBlamedOnTheLease(t *testing.T) {
	got := simulatedTimeline(t, "{topology: external, controlPlanes: 3, etcd: 3}", []string{podOnWorker1("web", "")},
		"10s fault crash etcd-1 etcd-2", "55s fault start etcd-1 etcd-2")
	assert.Regexp(t, `1:[12]\d its .* over from cp-\d, whose Lease expired while no API server was ready\n`, got)
}

func TestNothingShowsAsReadyWithoutAnAPIServer(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", "")}, "10s fault crash cp-1", "20s true")
	assert.Contains(t, got, "1:10 cp-1 is not marked NotReady: no controller manager is active")
}

func TestStoppedAPIServerIsReportedAlthoughItsMirrorPodStays(t *testing.T) {
	const manifest = " /etc/kubernetes/manifests/kube-apiserver.yaml"
	web := []string{podOnWorker1("web", "")}
	t.Run("the manifest is removed", func(t *testing.T) {
		got := simulatedTimeline(t, threeControlPlanes, web, "10s ssh cp-1 rm"+manifest, "2m true")
		assert.Contains(t, got, "0:10 its API server is stopped by the kubelet\n")
	})
	t.Run("the manifest is changed", func(t *testing.T) {
		got := simulatedTimeline(t, threeControlPlanes, web, "10s ssh cp-1 sed -i s/250m/300m/"+manifest, "2m true")
		assert.NotContains(t, got, "is stopped by the kubelet")
	})
}

func TestFailuresOfASecondFaultAreNotShownBeforeIt(t *testing.T) {
	got := simulatedTimelineWith(t, "cluster: "+threeWorkers+"\ntraffic: [{name: web, service: web, every: 500ms, from: admin}]", []string{
		workloadManifest("DaemonSet", "web", ""),
		"{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}",
	}, "10s fault crash worker-1", "18s fault crash worker-2")
	before, after, _ := strings.Cut(got, "fault crash worker-2")
	assert.Contains(t, before, "of requests fail until")
	assert.NotContains(t, before, "worker-2")
	assert.Contains(t, after, "of requests fail until")
}

func TestStatefulSetWaitsOnlyForAPodThatLingers(t *testing.T) {
	db := []string{workloadManifest("StatefulSet", "db", "")}
	const taint = "kubectl taint node -l '!node-role.kubernetes.io/control-plane' x=y:NoExecute"
	assert.NotContains(t, simulatedTimeline(t, threeWorkers, db, "10s "+taint), "not replaced yet")
	assert.Contains(t, simulatedTimeline(t, threeWorkers, db, "5s fault crash role/worker", "10s "+taint), "db-0 is not replaced yet")
}

func TestTaintDelayNamesBothEvictionRates(t *testing.T) {
	got := simulatedTimeline(t, "{topology: single, workers: 4, flags: {kube-controller-manager: {large-cluster-size-threshold: 2}}}",
		[]string{podOnWorker1("web", "")}, "10s fault isolate worker-1 worker-2 worker-3 worker-4", "2m fault heal worker-3 worker-4")
	assert.Contains(t, got, "(secondary-node-eviction-rate, then node-eviction-rate)")
}

func TestCertificateHasNotExpiredBecauseAClockIsAhead(t *testing.T) {
	got := simulatedTimeline(t, threeControlPlanes, []string{podOnWorker1("web", "")}, "20s fault skew-clock cp-2 9000h")
	assert.Contains(t, got, "a client rejects the API server's certificate as expired; the clock is ahead on cp-2")
	assert.NotContains(t, got, "has expired")
}

func TestStaticPodDoesNotStopWhenItsMirrorPodIsRemovedLate(t *testing.T) {
	const manifests = " /etc/kubernetes/manifests/"
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("web", "")}, "20s ssh cp-1 mv"+manifests+"kube-apiserver.yaml /tmp/",
		"40s ssh cp-1 rm"+manifests+"kube-scheduler.yaml", "3m ssh cp-1 mv /tmp/kube-apiserver.yaml"+manifests)
	assert.Regexp(t, `3:\d\d its scheduler has not run for some time and is now removed from the API`, got)
}

func TestEtcdMemberIsRemovedOnce(t *testing.T) {
	const etcdctl = "kubectl -n kube-system exec etcd-cp-1 -- etcdctl --cacert /etc/kubernetes/pki/etcd/ca.crt " +
		"--cert /etc/kubernetes/pki/etcd/server.crt --key /etc/kubernetes/pki/etcd/server.key"
	got := simulatedTimeline(t, threeControlPlanes, []string{podOnWorker1("web", "")},
		"20s "+etcdctl+" member remove $("+etcdctl+" member list | grep cp-2 | cut -d, -f1)")
	assert.Equal(t, 1, strings.Count(got, "was removed from the cluster"), got)
}

func TestCertificateExpiresAlthoughAClockIsSlightlyAhead(t *testing.T) {
	got := simulatedTimeline(t, "{topology: single, workers: 2, certificateAge: 8759h54m}", []string{podOnWorker1("web", "")},
		"10s fault skew-clock worker-2 1s", "7m true")
	assert.Contains(t, got, "the certificate of the API server has expired")
}

// A request that was sent before a second fault can fail because of it.
func TestFailuresDoNotEndBeforeTheyBegin(t *testing.T) {
	got := simulatedTimelineWith(t, "cluster: {topology: stacked, controlPlanes: 3, workers: 3}\ntraffic: [{name: writes, api: write}]", nil,
		"14s fault slow-disk cp-3 2s", "23s fault slow-disk cp-2 2s")
	phases := regexp.MustCompile(`(?m)^(\d:\d\d) .* fail until (\d:\d\d)`).FindAllStringSubmatch(got, -1)
	require.NotEmpty(t, phases, got)
	for _, phase := range phases {
		assert.Less(t, phase[1], phase[2], phase[0])
	}
}

func TestTakeoverIsDatedFromTheNewLeaderWhileTheOldOneIsStillActive(t *testing.T) {
	timeline := simulatedTimeline(t, "{controlPlanes: 3, workers: 1}", nil,
		"20s fault pause kube-controller-manager@holder/kube-controller-manager --for 40s", "25s fault crash worker-1")
	assert.Contains(t, timeline, "its controller manager stops")
	takeover := regexp.MustCompile(`(\d:\d\d) its controller manager takes over`).FindStringSubmatch(timeline)
	require.NotNil(t, takeover, timeline)
	assert.Contains(t, timeline, "took over at "+takeover[1]+" and restarted the timer")
}

func TestRestartedLeaderThatWaitedForTheAPIDoesNotBlameTheLease(t *testing.T) {
	timeline := simulatedTimeline(t, "{topology: single, workers: 1}", nil,
		"20s fault kill kube-controller-manager@cp-1", "28s ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root",
		"90s ssh cp-1 mv /root/kube-apiserver.yaml /etc/kubernetes/manifests")
	assert.Contains(t, timeline, "its controller manager is active again, now that the API is back")
	assert.Contains(t, timeline, "its scheduler is active again after waiting 15 s", "it restarted only after the API was back")
}

func TestTheEndOfASharedVirtualIPIsReported(t *testing.T) {
	timeline := simulatedTimeline(t, "{controlPlanes: 3, workers: 1, loadBalancer: {count: 2}}", nil,
		"20s fault isolate lb-1", "50s fault heal")
	assert.Regexp(t, `(?s)now both have it.*0:5\d gives the virtual IP up to lb-1`, timeline)
}

func TestARebootedMachineIsNotCalledGone(t *testing.T) {
	timeline := simulatedTimeline(t, "{topology: single, workers: 1}", nil,
		"10s ssh cp-1 mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root", "40s fault reboot cp-1 --for 1s", "3m true")
	assert.NotContains(t, timeline, "is not marked NotReady")
}

const (
	externalEtcd = "{install: systemd, topology: external, controlPlanes: 1, etcd: 1, workers: 1}"
	etcdctl      = "ssh etcd-1 etcdctl --cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key"
)

func TestANodeThatComesBackWithASnapshotDoesNotBecomeReady(t *testing.T) {
	timeline := simulatedTimeline(t, externalEtcd, nil, "10s "+etcdctl+" snapshot save /root/s.db", "20s kubectl delete node worker-1",
		"30s ssh etcd-1 'systemctl stop etcd; rm -rf /var/lib/etcd; etcdutl snapshot restore /root/s.db --data-dir /var/lib/etcd; "+
			"systemctl start etcd'")
	assert.NotRegexp(t, `(?m)^0:\d\d Ready`, timeline)
}

func TestATakeoverAfterAnAlarmIsNotBlamedOnTheLease(t *testing.T) {
	const cluster = "cluster: {install: systemd, topology: external, controlPlanes: %d, etcd: 1, workers: 1, " +
		"flags: {etcd: {quota-backend-bytes: 4194304}}}"
	for _, controlPlanes := range []int{1, 3} {
		run := simulatedRun(t, fmt.Sprintf(cluster, controlPlanes), nil,
			"10s head -c 400000 /dev/zero | tr '\\0' x > data; for i in $(seq 20); do kubectl create cm c$i --from-file=data || break; done",
			"60s kubectl delete cm c1 c2 c3 c4",
			"70s "+etcdctl+" compact $("+etcdctl+" endpoint status -w json | jq .[0].Status.header.revision); "+etcdctl+" defrag",
			"90s "+etcdctl+" alarm disarm")
		for _, text := range []string{timelineOf(run), explanationOf(t, run, "lease/kube-system/kube-scheduler")} {
			assert.Contains(t, text, "now that etcd accepts writes")
			assert.NotContains(t, text, "after waiting 15 s")
		}
	}
}

func TestAQuorumThatIsLostByAddingAMemberIsTracedToTheCommand(t *testing.T) {
	run := simulatedRun(t, "cluster: "+externalEtcd, nil, "10s "+etcdctl+" member add etcd-2 --peer-urls https://worker-1:2380")
	assert.Contains(t, explanationOf(t, run, "etcdmember/etcd-1"), "member add etcd-2")
}

func TestTheLongestOfTwoGapsIsNotCalledTheOnlyOne(t *testing.T) {
	timeline := simulatedTimelineWith(t, "cluster: {workers: 1}\ntraffic: [{name: reads, api: read, every: 500ms, timeout: 1s}]", nil,
		"10s fault pause kube-apiserver@cp-1 --for 20s", "34s fault pause kube-apiserver@cp-1 --for 10s")
	assert.Contains(t, timeline, "no request fails until")
	assert.Contains(t, timeline, "at worst, none did for")
}

func TestACrashLoopIsNotSaidToBecomeReady(t *testing.T) {
	const crashing = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: bad}, spec: {replicas: 20, selector: {matchLabels: {app: bad}},
  template: {metadata: {labels: {app: bad}}, spec: {containers: [{name: c, image: busybox, command: [sh, -c, exit 1]}]}}}}`
	run := simulatedRun(t, "duration: 40s\ncluster: {controlPlanes: 1, workers: 20}", []string{crashing}, "30s kubectl get pods")
	initial := fmt.Sprint(story.DescribeInitialState(run))
	assert.Contains(t, initial, "exited with status 1")
	assert.NotContains(t, initial, "ready at")
}

func TestTheShutdownOfOneMachineIsNotTracedToAnother(t *testing.T) {
	const configure = `for n in 1 2; do ssh worker-$n "echo shutdownGracePeriod: 30s >> /var/lib/kubelet/config.yaml; systemctl restart kubelet"; done`
	run := tracedRun(t, "cluster: "+threeWorkers, "10s "+configure, "1m fault reboot worker-1 worker-2 --for 10m")
	got := explanationOf(t, run, "node/worker-2")
	assert.Contains(t, got, "worker-2 shuts down")
	assert.NotContains(t, got, "worker-1 is NotReady")
}
