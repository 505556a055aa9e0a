package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

func TestTheJobsOfACronJobCountAsOneWorkload(t *testing.T) {
	const cronJob = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: %s}, spec: {schedule: "* * * * *",
		jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "5"]}]}}}}}}`
	run := simulatedRun(t, "cluster: "+threeWorkers, []string{fmt.Sprintf(cronJob, "backup"), fmt.Sprintf(cronJob, "report")}, "6m true")

	var subjects []string
	for _, entry := range story.BuildTimeline(run) {
		if strings.Contains(entry.Who, " and ") {
			subjects = append(subjects, entry.Who)
		}
	}
	assert.Equal(t, []string{"backup and report"}, subjects)
}

// manyPods returns the manifest of a Deployment. spec holds further fields of its pods, and container those of their container.
func manyPods(name string, replicas int, spec, container string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s}, spec: {replicas: %[2]d,
		selector: {matchLabels: {app: %[1]s}}, template: {metadata: {labels: {app: %[1]s}},
		spec: {%[3]s containers: [{%[4]s name: c, image: nginx}]}}}}`, name, replicas, spec, container)
}

// onePerNode is a field of a container that keeps other such pods off its node.
const onePerNode = "ports: [{containerPort: 80, hostPort: 80}],"

func TestPodsOfFlappingNodesAreCountedOnce(t *testing.T) {
	run := simulatedRun(t, "duration: 200s\ncluster: {topology: single, workers: 10}", []string{manyPods("web", 10, "", onePerNode)},
		"1s for round in 1 2; do for i in {1..10}; do ssh worker-$i systemctl stop kubelet; done; sleep 70; "+
			"for i in {1..10}; do ssh worker-$i systemctl start kubelet; done; sleep 20; done")
	assert.Contains(t, timelineOf(run), "their 10 pods are marked not ready")
	assert.Contains(t, timelineOf(run), "up to 2 times per node")
}

func TestPreemptorsAreNotCountedAsPreempted(t *testing.T) {
	manifests := []string{"{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 10}",
		manyPods("low", 10, "", onePerNode), manyPods("high", 0, "priorityClassName: high,", onePerNode)}
	run := simulatedRun(t, "duration: 4m\ncluster: {topology: single, workers: 10}", manifests,
		"1s for i in $(seq 10); do kubectl scale deployment high --replicas $i; sleep 20; done")
	assert.Regexp(t, "Preempted by .*\n.*, 10 pods in total", timelineOf(run))
}

func TestEveryWayToLoseManyNodesGivesCountsOverTime(t *testing.T) {
	const workers = "worker-{1..10}"
	for command, want := range map[string]story.FailureCounts{
		"kubectl taint node " + workers + " repair:NoExecute": {NodesTainted: 10, PodsEvicted: 10, PodsNotReady: 10, ReplacementsPending: 10},
		"kubectl delete node " + workers:                      {NodesDeleted: 10, PodsNotReady: 10, ReplacementsPending: 10},
		"fault full-disk " + workers:                          {PodsEvicted: 10, PodsNotReady: 10, ReplacementsPending: 10},
	} {
		run := simulatedRun(t, "duration: 2m\ncluster: {topology: single, workers: 10}", []string{manyPods("web", 10, "", onePerNode)},
			"1s "+command)
		failure := story.DescribeLargeFailure(run)
		require.NotNil(t, failure, command)
		assert.Equal(t, want, failure.Rows[len(failure.Rows)-1].FailureCounts, command)
	}
}

func TestPendingPodsOfManyNodesKeepTheirDifferentReasons(t *testing.T) {
	const evictAtOnce = "tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 0}],"
	manifests := []string{manyPods("port", 20, evictAtOnce, onePerNode), manyPods("cpu", 20, evictAtOnce, "resources: {requests: {cpu: 3}},")}
	run := simulatedRun(t, "duration: 4m\ncluster: {topology: single, workers: 20}", manifests, "1s fault crash worker-{1..10}")
	assert.Contains(t, timelineOf(run), "Insufficient cpu")
	assert.Contains(t, timelineOf(run), "free ports")
	assert.NotContains(t, timelineOf(run), "the same for 1 more workload")
}

func TestAPausedLeaderDelaysNoEvictionsAfterAnotherHasTakenOver(t *testing.T) {
	run := simulatedRun(t, "duration: 4m\ncluster: {controlPlanes: 3, workers: 12}", nil, "1s fault crash worker-{1..10}",
		"80s fault pause holder/kube-controller-manager --for 30m", "2m fault start worker-{1..10}")
	limits := story.DescribeLargeFailure(run).RateLimits
	require.NotEmpty(t, limits)
	for _, limit := range limits {
		assert.False(t, limit.Ongoing, limit.Kind)
	}
}

func TestACrashLoopIsNoNewFault(t *testing.T) {
	run := simulatedRun(t, "duration: 5m\ncluster: {topology: single, workers: 12}", nil,
		"1s for i in {1..10}; do ssh worker-$i 'rm /var/lib/kubelet/config.yaml; systemctl restart kubelet'; done")
	assert.Empty(t, story.DescribeLargeFailure(run).Unfinished)
}

func TestReplacementsThatAQuotaRefusesMayStillCome(t *testing.T) {
	manifests := []string{"{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: '20'}}}", manyPods("web", 20, "", "")}
	run := simulatedRun(t, "duration: 9m\ncluster: {topology: single, workers: 20}", manifests, "1s fault crash worker-{1..10}")
	assert.Contains(t, story.DescribeLargeFailure(run).Unfinished, "a ReplicaSet could not create the replacements")
}

func TestQuestionAboutARefusedEvictionNamesItsTimeIfThePodLeavesLater(t *testing.T) {
	for lastStep, stays := range map[string]bool{"true": true, "kubectl delete pdb web": false} {
		run := simulatedRun(t, "duration: 1m\ncluster: {topology: single, workers: 1}", []string{manyPods("web", 1, "", "")},
			"1s kubectl create pdb web --selector app=web --min-available 1",
			"5s kubectl drain worker-1 --ignore-daemonsets --timeout 30s & sleep 10; "+lastStep)
		hint := fmt.Sprint(story.FollowUpHints(run)[0])
		assert.Contains(t, hint, "why is it not evicted?")
		assert.Equal(t, !stays, strings.Contains(hint, "@0:06"), hint)
	}
}

func TestScalingUpAndDownAreNotCalledSimilar(t *testing.T) {
	var manifests []string
	for i := range 12 {
		manifests = append(manifests, manyPods(fmt.Sprint("app-", i), 1, "", ""))
	}
	run := simulatedRun(t, "duration: 20s\ncluster: "+threeWorkers, manifests,
		"1s kubectl scale deploy app-{0..5} --replicas 2; kubectl scale deploy app-{6..11} --replicas 0")
	assert.Contains(t, timelineOf(run), "from 1 to 2")
	assert.Contains(t, timelineOf(run), "from 1 to 0")
}

func TestEachRecreationOfAStatefulSetPodIsCounted(t *testing.T) {
	statefulSet := strings.Replace(manyPods("db", 1, "", ""), "Deployment", "StatefulSet", 1)
	run := simulatedRun(t, "duration: 7m\ncluster: "+threeWorkers, []string{statefulSet},
		"1s for i in {1..12}; do kubectl delete pod db-0; sleep 30; done")
	assert.Contains(t, timelineOf(run), "12 pods in total")
}

func TestPodsWithOneNameInTwoNamespacesAreListedSeparately(t *testing.T) {
	manifests := []string{"{apiVersion: v1, kind: Namespace, metadata: {name: shop}}", podOnWorker1("db", ""), podOnWorker1("db, namespace: shop", "")}
	run := simulatedRun(t, "duration: 9m\ncluster: "+threeWorkers, manifests, "1s fault crash worker-1", "7m fault start worker-1")
	assert.Regexp(t, "shop/db .*are finally removed", timelineOf(run))
}

func TestASettledStartWarnsAboutAJobThatEndsDuringIt(t *testing.T) {
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: import},
		spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "%d"]}]}}}}`
	for seconds, warns := range map[int]bool{10: true, 600: false} {
		run := simulatedRun(t, "duration: 2s\ncluster: {topology: single, workers: 99}", []string{fmt.Sprintf(job, seconds)}, "1s true")
		assert.Equal(t, warns, strings.Contains(fmt.Sprint(run.StartWarnings), "containers of job/default/import exited before 0:00"))
	}
}

func TestASettledStartWarnsAboutPodsThatAreNotReadyYet(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: slow},
		spec: {containers: [{name: c, image: nginx, readinessProbe: {httpGet: {port: 80}, initialDelaySeconds: %d}}]}}`
	for seconds, warns := range map[int]bool{0: false, 600: true} {
		run := simulatedRun(t, "duration: 2s\ncluster: {topology: single, workers: 99}", []string{fmt.Sprintf(pod, seconds)}, "1s true")
		assert.Equal(t, warns, strings.Contains(fmt.Sprint(run.StartWarnings), "running but not ready: pod/default/slow"), seconds)
	}
}

func TestASettledStartWarnsAboutJobsWhosePodsAreGone(t *testing.T) {
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: %s},
		spec: {%s, template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "%d"]}]}}}}`
	manifests := []string{
		fmt.Sprintf(job, "deleted", "ttlSecondsAfterFinished: 0", 5),
		fmt.Sprintf(job, "late", "activeDeadlineSeconds: 5", 600),
		fmt.Sprintf(job, "running", "activeDeadlineSeconds: 600", 600),
	}
	run := simulatedRun(t, "duration: 2s\ncluster: {topology: single, workers: 99}", manifests, "1s true")
	warnings := fmt.Sprint(run.StartWarnings)
	assert.Contains(t, warnings, "job/default/deleted")
	assert.Contains(t, warnings, "job/default/late")
	assert.NotContains(t, warnings, "job/default/running")
}

// workloadRequesting returns a workload whose pods each request the given CPU. replicas is ignored for a DaemonSet.
func workloadRequesting(cpu, kind, name string, replicas int) string {
	count := fmt.Sprintf("replicas: %d,", replicas)
	if kind == "DaemonSet" {
		count = ""
	}
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: %[1]s, metadata: {name: %[2]s}, spec: {%[3]s selector: {matchLabels: {app: %[2]s}},
		template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: c, image: nginx, resources: {requests: {cpu: "%[4]s"}}}]}}}}`,
		kind, name, count, cpu)
}

// With 98 workers a cluster starts at the usual rate limits, and with 99 it starts settled.
func TestASettledStartGivesScarceRoomToTheSameWorkloadsAsTheUsualStart(t *testing.T) {
	for name, c := range map[string]struct {
		manifests []string
		winner    string
	}{
		"a DaemonSet follows a large Deployment": {
			[]string{workloadRequesting("1", "Deployment", "web", 400), workloadRequesting("1", "DaemonSet", "agent", 0)}, "agent"},
		"a StatefulSet precedes a large Deployment": {
			[]string{workloadRequesting("1", "StatefulSet", "db", 3), workloadRequesting("1", "Deployment", "web", 400)}, "db"},
		"a DaemonSet follows a Deployment whose pods need whole nodes": {
			[]string{workloadRequesting("4", "Deployment", "web", 60), workloadRequesting("100m", "DaemonSet", "agent", 0)}, "web"},
	} {
		for _, workers := range []int{98, 99} {
			run := simulatedRun(t, fmt.Sprintf("duration: 2s\ncluster: {topology: single, workers: %d}", workers), c.manifests,
				"1s kubectl get pods -o name --field-selector status.phase=Pending --selector app="+c.winner)
			assert.Empty(t, run.Steps[0].Stdout, "%s, %d workers", name, workers)
			assert.Empty(t, run.Result.Unmodeled, "%s, %d workers", name, workers)
		}
	}
}

func TestASettledStartGivesANoticeIfItMayHaveDecidedWhichPodsFit(t *testing.T) {
	for cpu, givesNotice := range map[string]bool{"100m": false, "1": true} {
		manifests := []string{workloadRequesting(cpu, "Deployment", "a", 300), workloadRequesting(cpu, "Deployment", "b", 300)}
		run := simulatedRun(t, "duration: 2s\ncluster: {topology: single, workers: 99}", manifests, "1s true")
		assert.Equal(t, givesNotice, strings.Contains(fmt.Sprint(run.Result.Unmodeled), "room or quota ran out"), cpu)
	}
	// The order in which pods are created does not matter to those that no node would ever take.
	misplaced := strings.Replace(workloadRequesting("100m", "Deployment", "b", 300), "containers:", "nodeSelector: {gpu: large}, containers:", 1)
	manifests := []string{workloadRequesting("100m", "Deployment", "a", 300), misplaced}
	assert.Empty(t, simulatedRun(t, "duration: 2s\ncluster: {topology: single, workers: 99}", manifests, "1s true").Result.Unmodeled)
}

func TestTheMirrorPodsOfADeletedNodeAreNamed(t *testing.T) {
	run := simulatedRun(t, "duration: 90s\ncluster: {controlPlanes: 3, workers: 1}", nil,
		"1s fault crash cp-1; kubectl --server https://cp-2:6443 delete node cp-1")
	assert.Regexp(t, `kube-scheduler[^:]*: deleted without grace`, timelineOf(run))
}

func TestWhyDoesNotAnnounceTheDeletionOfAPodThatIsAlreadyTerminating(t *testing.T) {
	run := simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true}, "duration: 2m\ncluster: "+threeWorkers,
		[]string{podOnWorker1("old", ""), podOnWorker1("kept", "")}, "1s fault crash worker-1; kubectl delete pod old --wait=false")
	assert.Contains(t, explanationOf(t, run, "pod/kept"), "to be deleted in 300 s")
	assert.NotContains(t, explanationOf(t, run, "pod/old"), "to be deleted in")
	assert.Contains(t, explanationOf(t, run, "pod/old"), "already Terminating")
}

func TestAPodWithAnInitContainerWaitsForAVolumeOnlyUntilItIsMounted(t *testing.T) {
	pod := podOnWorker1("web", `volumes: [{name: v, configMap: {name: late}}],
		initContainers: [{name: i, image: busybox, command: [sleep, "9999"], volumeMounts: [{name: v, mountPath: /v}]}],`)
	for step, want := range map[string]string{"true": "waiting for a volume", "kubectl create configmap late": "init container i has not"} {
		run := simulatedRun(t, "duration: 3m\ncluster: "+threeWorkers, []string{pod}, "1s "+step)
		i := slices.IndexFunc(run.Pods, func(p *story.PodLifecycle) bool { return p.Name == "pod/default/web" })
		assert.Contains(t, run.Pods[i].InitialWaitReason, "waiting for a volume")
		assert.Contains(t, run.Pods[i].WaitReason, want)
	}
}

func TestAWorkloadThatTheFirstStepCreatesHasNotRecovered(t *testing.T) {
	run := simulatedRun(t, "duration: 30s\ncluster: "+threeWorkers, nil, "0s kubectl create deployment web --image nginx --replicas 2")
	assert.NotContains(t, fmt.Sprint(story.RunMetrics(run)), "has all its pods again")

	run = simulatedRun(t, "duration: 30s\ncluster: "+threeWorkers, nil, "0s kubectl create deployment web --image nginx --replicas 2",
		"3s kubectl delete pods --all --wait=false")
	assert.Contains(t, fmt.Sprint(story.RunMetrics(run)), "has all its pods again", "a loss soon after the creation counts")
}
