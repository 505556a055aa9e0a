package runner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/sim/api"
)

// workloadManifest returns a workload on one line. spec and podSpec are further fields, each followed by a comma. behavior
// is the annotation of the container c.
func workloadManifest(kind, name, spec, podSpec, behavior string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {%s selector: {matchLabels: {app: %[2]s}}, `+
		`template: {metadata: {labels: {app: %[2]s}, annotations: {container.ksim.dev/c: "%[5]s"}}, `+
		`spec: {%[4]s containers: [{name: c, image: nginx, readinessProbe: {httpGet: {port: 80}}}]}}}}`, kind, name, spec, podSpec, behavior)
}

// scenarioWithManifests returns a scenario with the given further top-level fields and manifests of one line each.
func scenarioWithManifests(t *testing.T, fields string, manifests ...string) *scenario.Scenario {
	t.Helper()
	text := "ksim: 1\nname: test\n" + fields + "\nmanifests:\n  - |\n    " + strings.Join(manifests, "\n  - |\n    ") + "\n"
	s, err := scenario.Parse(scenario.Source{Name: "test.yaml", Data: []byte(text)})
	require.NoError(t, err)
	return s
}

const (
	smallCluster  = "duration: 1s\ncluster: {topology: single, workers: 2}"
	missingVolume = "volumes: [{name: v, configMap: {name: absent}}], " +
		"initContainers: [{name: i, image: busybox, command: [ls], volumeMounts: [{name: v, mountPath: /v}]}],"
)

func TestPodsThatAreMissingAtTheStartAreReportedWithTheReason(t *testing.T) {
	_, result, err := Execute(scenarioWithManifests(t, smallCluster,
		workloadManifest("Deployment", "healthy", "replicas: 2,", "", ""),
		workloadManifest("Deployment", "refused", "replicas: 3,", "serviceAccountName: absent,", ""),
		workloadManifest("DaemonSet", "volume", "", missingVolume, ""),
		workloadManifest("StatefulSet", "ordered", "replicas: 3,", "", "ready=1h"),
		workloadManifest("Deployment", "init", "", `initContainers: [{name: i, image: busybox, command: [sleep, "9999"]}],`, ""),
		workloadManifest("Deployment", "crashing", "", `initContainers: [{name: i, image: busybox, command: ["false"]}],`, ""),
		workloadManifest("Deployment", "scheduler", "", "schedulerName: other,", ""),
		workloadManifest("Deployment", "unschedulable", "", "nodeSelector: {a: b},", ""),
		workloadManifest("StatefulSet", "intended", "replicas: 3,", "", "pulls=fail"),
	), Options{OmitEvents: true})
	require.NoError(t, err)
	want := []string{
		`^at 0:00, deployment/default/refused lacks 3 of its 3 pods: .*serviceaccount "absent" not found`,
		`daemonset/default/volume lacks 2 of its 2 pods: FailedMount: .*"absent" not found`,
		`statefulset/default/ordered lacks 2 of its 3 pods: pod ordered-0 is not ready`,
		`deployment/default/init is not up: .* waits for its init container i`,
		`deployment/default/crashing is not up: (CrashLoopBackOff|.* init container i)`,
		`deployment/default/scheduler is not up: the scheduler other has not scheduled`,
	}
	lines := DescribeMissingPods(result.MissingPods)
	require.Len(t, lines, len(want))
	for i, pattern := range want {
		assert.Regexp(t, pattern, lines[i])
	}
}

func TestADaemonSetThatNoControllerHandlesCountsAsMissing(t *testing.T) {
	_, result, err := Execute(scenarioWithManifests(t,
		"duration: 1s\ncluster: {topology: single, workers: 1, flags: {kube-controller-manager: {controllers: '*,-daemonset'}}}",
		workloadManifest("DaemonSet", "agent", "", "", "")), Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Equal(t, []string{"at 0:00, daemonset/default/agent is not up: its controller has not created all pods"},
		DescribeMissingPods(result.MissingPods))
}

func TestRefusedPodsOfADaemonSetWithoutAStatusAreCounted(t *testing.T) {
	_, result, err := Execute(scenarioWithManifests(t, "duration: 1s\ncluster: {topology: single, workers: 3, kubernetes: v1.24}",
		workloadManifest("DaemonSet", "agent", "", "serviceAccountName: absent,", "")), Options{OmitEvents: true})
	require.NoError(t, err)
	lines := DescribeMissingPods(result.MissingPods)
	require.Len(t, lines, 1)
	assert.Regexp(t, `daemonset/default/agent lacks 3 of its 3 pods: .*serviceaccount "absent" not found`, lines[0])
}

func TestPodsThatPreemptOthersAreAwaited(t *testing.T) {
	const (
		class = `{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}`
		large = "resources: {requests: {cpu: 1500m}},"
	)
	r, result, err := Execute(scenarioWithManifests(t,
		"duration: 1s\ncluster: {topology: single, workers: [{name: w1, cpu: 2}, {name: w2, cpu: 2}, {name: w3, cpu: 2}]}", class,
		workloadManifest("Deployment", "low", "replicas: 3,", large, "stops=20s"),
		workloadManifest("StatefulSet", "high", "replicas: 3,", large+"priorityClassName: high,", "")), Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Empty(t, result.MissingPods)
	var running []string
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		if pod := obj.(*corev1.Pod); pod.Namespace == "default" && pod.Status.Phase == corev1.PodRunning {
			running = append(running, pod.Name)
		}
	}
	assert.ElementsMatch(t, []string{"high-0", "high-1", "high-2"}, running)
}

func TestAPodWhoseContainerHasJustCrashedCountsAsMissing(t *testing.T) {
	crashed := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{
		{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 1}}},
	}}}
	w := awaitedWorkload{object: &appsv1.Deployment{}, desired: 1, pods: []*corev1.Pod{crashed}}
	missing, example := (&ScenarioRun{Scenario: &scenario.Scenario{}}).countMissingPods(w)
	assert.Equal(t, 1, missing)
	assert.Equal(t, "Error: container app exited with status 1", w.failureReason(example, nil))
}

func TestASlowStatefulSetIsAwaitedEvenBeyondTheLongestLeadTime(t *testing.T) {
	r, result, err := Execute(scenarioWithManifests(t, "duration: 1s\ncluster: {topology: single, workers: 1, clock: 2026-03-14T09:00:00Z}",
		workloadManifest("StatefulSet", "db", "replicas: 42,", "", "ready=3m")), Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Empty(t, result.MissingPods)
	assert.Greater(t, time.Duration(r.Start), 2*time.Hour)
	assert.Equal(t, "09:00:00", r.Kernel.WallClockTime(r.Start).UTC().Format(time.TimeOnly))
	assert.False(t, r.Kernel.Root().Alive(), "the kernel of the last attempt is closed")
}

func TestStartDoesNotWaitForPodsThatASuspendedOrPausedWorkloadNeverCreates(t *testing.T) {
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: %s}, spec: {%s, template: {spec: {restartPolicy: Never, ` +
		`containers: [{name: c, image: busybox, command: [sleep, "9999"]}]}}}}`
	r, result, err := Execute(scenarioWithManifests(t, smallCluster, fmt.Sprintf(job, "suspended", "suspend: true"),
		fmt.Sprintf(job, "short", "parallelism: 3, completions: 1"), workloadManifest("Deployment", "paused", "paused: true,", "", "")),
		Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Empty(t, result.MissingPods)
	assert.Less(t, time.Duration(r.Start), 2*time.Minute)
}

func TestManyWorkloadsWithMissingPodsAreSummedUp(t *testing.T) {
	workloads := make([]MissingPods, 8)
	for i := range workloads {
		workloads[i] = MissingPods{Workload: fmt.Sprint(i), Missing: 2, Desired: 3}
	}
	lines := DescribeMissingPods(workloads)
	require.Len(t, lines, 6)
	assert.Contains(t, lines[5], "3 more workloads lack 6 pods in all")
}

func TestWorkThatIsLeftAtTheStartIsReported(t *testing.T) {
	const service = `{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}`
	for name, c := range map[string]struct {
		cluster string
		want    []string
	}{
		"a healthy cluster": {cluster: "workers: 2"},
		"no controller writes the endpoints": {
			cluster: "workers: 2, flags: {kube-controller-manager: {controllers: '*,-endpointslice'}}",
			want:    []string{"at 0:00, ready pods are missing from the endpoints of service/default/web"},
		},
		"the controller manager is too slow to write the status": {
			cluster: "workers: 2, flags: {kube-controller-manager: {kube-api-qps: 0.1, kube-api-burst: 1}}",
			want: []string{
				"at 0:00, ready pods are missing from the endpoints of service/default/web",
				"at 0:00, ready pods are missing from the status of deployment/default/web",
			},
		},
		"kube-proxy rarely writes its rules": {
			cluster: "workers: 1, flags: {kube-proxy: {iptables-min-sync-period: 30s}}",
			want:    []string{"at 0:00, kube-proxy's rules are out of date on worker-1"},
		},
		"a cluster that starts settled has no endpoints": {
			cluster: "workers: 100, flags: {kube-controller-manager: {controllers: '*,-endpointslice'}}",
			want:    []string{"at 0:00, ready pods are missing from the endpoints of service/default/web"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := scenarioWithManifests(t, "duration: 1s\ncluster: {topology: single, "+c.cluster+"}",
				workloadManifest("Deployment", "web", "replicas: 2,", "", ""), service)
			_, result, err := Execute(s, Options{OmitEvents: true})
			require.NoError(t, err)
			assert.Equal(t, c.want, result.StartWarnings())
		})
	}
}

func TestReplicasBelowTheMinimumOfAnAutoscalerAreReportedAtTheStart(t *testing.T) {
	const autoscaler = `{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, ` +
		`spec: {minReplicas: 3, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}`
	for replicas, want := range map[int][]string{
		0: nil,
		1: {"at 0:00, replicas are still below the HorizontalPodAutoscaler's minReplicas in deployment/default/web"},
		3: nil,
	} {
		s := scenarioWithManifests(t, "duration: 1s\ncluster: {topology: single, workers: 1}",
			workloadManifest("Deployment", "web", fmt.Sprintf("replicas: %d,", replicas), "", ""), autoscaler)
		_, result, err := Execute(s, Options{OmitEvents: true})
		require.NoError(t, err)
		assert.Equal(t, want, result.StartWarnings())
	}
}

func TestListFirstNames(t *testing.T) {
	assert.Equal(t, "a, b, c", listFirstNames([]string{"c", "a", "b", "a"}))
	assert.Equal(t, "a, b, c and 2 more", listFirstNames([]string{"e", "d", "c", "b", "a"}))
}

// Up to v1.18, kube-proxy watches Endpoints, and the leaders of the control plane renew their locks in Endpoints too.
func TestLeaderElectionDoesNotMakeRulesOutOfDate(t *testing.T) {
	const service = `{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: absent}]}}`
	s := scenarioWithManifests(t, "duration: 1s\ncluster: {topology: single, workers: 2, kubernetes: v1.18}",
		workloadManifest("Deployment", "web", "", "", ""), service)
	for seed := range uint64(4) {
		_, result, err := Execute(s, Options{OmitEvents: true, Seed: &seed})
		require.NoError(t, err)
		assert.Equal(t, []string{"at 0:00, ready pods are missing from the endpoints of service/default/web"}, result.StartWarnings())
	}
}

func TestScenarioMayHaveMoreThanAThousandManifests(t *testing.T) {
	var manifests []string
	for i := range 1010 {
		manifests = append(manifests, fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: s%d}}", i))
	}
	r, err := NewRun(scenarioWithManifests(t, "cluster: {topology: single, workers: 0}", manifests...), Options{})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare())
	assert.Len(t, r.currentObjects(r.Scenario.ManifestObjects()), len(manifests))
}
