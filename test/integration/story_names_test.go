package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

const (
	testNamespace = "{apiVersion: v1, kind: Namespace, metadata: {name: test}}"
	pinned        = "nodeSelector: {kubernetes.io/hostname: worker-1}"
)

// pinnedWorkload returns the manifest of a workload with one pod on worker-1. Its selector matches no workload of another kind.
func pinnedWorkload(kind, namespace, name string) string {
	manifest := strings.ReplaceAll(workloadManifest(kind, name, pinned), "app: ", "app: "+kind+"-")
	return strings.Replace(manifest, "name: "+name, "name: "+name+", namespace: "+namespace, 1)
}

func TestWorkloadsOfTwoKindsWithOneNameAreKeptApart(t *testing.T) {
	run := simulatedRun(t, "cluster: "+threeWorkers,
		[]string{pinnedWorkload("Deployment", "default", "web"), pinnedWorkload("StatefulSet", "default", "web")},
		"10s kubectl patch statefulset web -p '{\"spec\": {\"template\": {\"spec\": {\"schedulerName\": \"none\"}}}}'")

	assert.Subset(t, story.DescribeInitialState(run), []string{"deployment/web 1/1 on worker-1", "statefulset/web 1/1 on worker-1"})
	missing := map[string]float64{}
	for _, metric := range story.RunMetrics(run) {
		if label, isCount := strings.CutSuffix(metric.Name, ": pods missing at the end"); isCount {
			missing[label] = metric.Value
		}
	}
	assert.Equal(t, map[string]float64{"statefulset/web": 1}, missing)
	compared := fmt.Sprint(story.Compare(run, run).Outcomes) // Metrics that are zero in both runs are left out.
	assert.Contains(t, compared, "statefulset/web: pods missing at the end")
	assert.NotContains(t, compared, "deployment/web: pods missing at the end")
}

func TestAWorkloadIsNotMistakenForAMachineOrAComponent(t *testing.T) {
	run := simulatedRun(t, "cluster: "+threeWorkers,
		[]string{pinnedWorkload("Deployment", "default", "worker-2"), pinnedWorkload("Deployment", "default", "etcd")},
		"10s kubectl scale deployment worker-2 etcd --replicas=2")

	subjects := map[string]bool{}
	for _, entry := range story.BuildTimeline(run) {
		if !entry.Act {
			subjects[entry.Who] = true
		}
	}
	assert.Equal(t, map[string]bool{"deployment/worker-2": true, "deployment/etcd": true}, subjects)
}

func TestAPodIsNotMistakenForAMachine(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{podOnWorker1("worker-2", "")}, "10s fault crash worker-1", "5m true")
	assert.Contains(t, got, "pod/worker-2 is not replaced")
}

func TestPodsWithOneNameInTwoNamespacesAreKeptApart(t *testing.T) {
	run := simulatedRun(t, "cluster: "+threeWorkers,
		[]string{testNamespace, pinnedWorkload("StatefulSet", "default", "db"), pinnedWorkload("StatefulSet", "test", "db")},
		"10s fault crash worker-1", "7m true")

	assert.Contains(t, timelineOf(run), "2 pods marked for deletion: default/db-0 and test/db-0\n")
	assert.Contains(t, timelineOf(run), "default/db-0 and test/db-0 are not replaced yet")
	assert.Contains(t, diagnosisOf(run), "default/db-0 and test/db-0 are stuck Terminating")
	assert.Contains(t, fmt.Sprint(story.Forecast(run, 3*time.Minute)), "default/db-0 and test/db-0 are marked for deletion")
}

func TestABareReplicaSetDoesNotBelongToTheDeploymentThatItsNameBeginsWith(t *testing.T) {
	run := simulatedRun(t, "cluster: "+threeWorkers,
		[]string{pinnedWorkload("Deployment", "default", "web"), pinnedWorkload("ReplicaSet", "default", "web-old")},
		"10s kubectl scale replicaset web-old --replicas=2; kubectl scale deployment web --replicas=2", "20s fault crash worker-1")

	assert.Contains(t, explanationOf(t, run, "deployment/web"), "deployment/default/web has 2 pods that do not work")
	assert.Contains(t, explanationOf(t, run, "replicaset/web-old"), "replicaset/default/web-old has 2 pods that do not work")
}

func TestAnAdoptedReplicaSetBelongsToItsDeployment(t *testing.T) {
	set := strings.Replace(workloadManifest("ReplicaSet", "web", ""), "name: web", "name: legacy, labels: {app: web}", 1)
	run := simulatedRun(t, "cluster: "+threeWorkers, []string{set, workloadManifest("Deployment", "web", "")}, "1s true")

	start := strings.Join(story.DescribeInitialState(run), "\n")
	assert.Contains(t, start, "\nweb 1/1")
	assert.NotContains(t, start, "legacy")
}

func TestOnlyTheJobsOfACronJobAreNamedAfterIt(t *testing.T) {
	const spec = "{template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, '600']}]}}}"
	run := simulatedRun(t, "cluster: "+threeWorkers, []string{
		"{apiVersion: batch/v1, kind: Job, metadata: {name: report-20240101}, spec: " + spec + "}",
		"{apiVersion: batch/v1, kind: CronJob, metadata: {name: backup}, spec: {schedule: '* * * * *', jobTemplate: {spec: " + spec + "}}}",
	}, "1s true")

	workloads := map[string]bool{}
	for _, p := range run.Pods {
		if !p.IsSystemPod() {
			workloads[p.TopLevelWorkload()] = true
		}
	}
	assert.Equal(t, map[string]bool{"report-20240101": true, "backup": true}, workloads)
}

func TestWhyDoesNotGuessBetweenObjectsWithOneName(t *testing.T) {
	run := simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true}, "cluster: "+threeWorkers, []string{testNamespace,
		pinnedWorkload("Deployment", "default", "web"), pinnedWorkload("StatefulSet", "default", "web"),
		pinnedWorkload("Deployment", "default", "db"), pinnedWorkload("StatefulSet", "test", "db"),
		pinnedWorkload("Deployment", "default", "api"), pinnedWorkload("Deployment", "default", "worker-2"),
	}, "1s kubectl expose deployment api --port=80", "10s fault crash worker-2", "20s kubectl scale deployment worker-2 --replicas=2")

	for _, name := range []string{"web", "db"} {
		_, err := run.Explain(name, run.Duration, false)
		assert.ErrorContains(t, err, "is ambiguous", name)
	}
	for name, want := range map[string]string{"sts/web": "^statefulset/", "test/db": "^statefulset/", "api": "/default/api$",
		"worker-2": "^(machine|node)/", "deploy/worker-2": "^deployment/"} {
		explanation, err := run.Explain(name, 30*time.Second, false)
		require.NoError(t, err)
		assert.Regexp(t, want, explanation.Object)
	}
}

func TestOnlyThePodsOfRealProbesAreHidden(t *testing.T) {
	got := simulatedTimelineWith(t, "cluster: "+threeWorkers+"\ntraffic: [{name: pods, api: repair, every: 20s}]",
		[]string{pinnedWorkload("Deployment", "kube-system", "probe-exporter")},
		"10s kubectl -n kube-system scale deployment probe-exporter --replicas=2")
	assert.Regexp(t, `probe-exporter-\S+ is created`, got)
	assert.NotContains(t, got, "probe-pods")
}
