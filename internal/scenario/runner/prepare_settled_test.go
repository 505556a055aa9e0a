package runner

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// summarizeWorkloads counts the pods, containers and endpoints in each state. It leaves out names, addresses and times, which
// depend on the order of events.
func summarizeWorkloads(t *testing.T, r *ScenarioRun) map[string]int {
	t.Helper()
	counts := map[string]int{}
	podIPs := map[string]string{}
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		if pod.Namespace != metav1.NamespaceDefault {
			continue
		}
		counts[fmt.Sprintf("pod %s %s ready=%t scheduled=%t ip=%t deleted=%t conditions=%d containers=%d", pod.Labels["app"],
			pod.Status.Phase, isPodReady(pod), pod.Spec.NodeName != "", pod.Status.PodIP != "", pod.DeletionTimestamp != nil,
			len(pod.Status.Conditions), len(pod.Status.ContainerStatuses))]++
		if pod.Labels["app"] == "web" {
			counts["web on "+pod.Spec.NodeName]++
		}
		if pod.Status.PodIP != "" {
			require.Empty(t, podIPs[pod.Status.PodIP], "two pods have one address")
			podIPs[pod.Status.PodIP] = pod.Name
		}
	}
	for _, obj := range r.actualClusterState.Objects(api.EndpointSlices) {
		for _, e := range obj.(*discoveryv1.EndpointSlice).Endpoints {
			if e.TargetRef != nil {
				require.Equal(t, e.TargetRef.Name, podIPs[e.Addresses[0]])
				counts[fmt.Sprintf("endpoint ready=%t", *e.Conditions.Ready)]++
			}
		}
	}
	for _, obj := range r.actualClusterState.Objects(api.Deployments) {
		counts["available in "+obj.GetName()] = int(obj.(*appsv1.Deployment).Status.AvailableReplicas)
	}
	for _, obj := range r.actualClusterState.Objects(api.PodDisruptionBudgets) {
		counts["healthy in "+obj.GetName()] = int(obj.(*policyv1.PodDisruptionBudget).Status.CurrentHealthy)
	}
	return counts
}

// compareStarts runs a scenario with both starts, and requires the same state at 0:00 and at the end. The ordinary start
// gets until 0:50 to become ready. It returns the settled run, and how often it had written pods at 0:00.
func compareStarts(t *testing.T, s *scenario.Scenario) (settled *ScenarioRun, podWrites uint64) {
	t.Helper()
	prepare := func(fastStartDisabled bool) *ScenarioRun {
		r, err := NewRun(s, Options{OmitEvents: true})
		require.NoError(t, err)
		t.Cleanup(r.Kernel.Close)
		r.fastStartDisabled = fastStartDisabled
		require.NoError(t, r.Prepare())
		return r
	}
	ordinary := prepare(true)
	settled = prepare(false)
	require.False(t, settled.isFastStartOn())
	podWrites = settled.actualClusterState.ChangeCounters().ByCategory[truth.CategoryPods]
	require.NoError(t, ordinary.RunUntil(50*time.Second))
	atStart := summarizeWorkloads(t, settled)
	assert.Equal(t, summarizeWorkloads(t, ordinary), atStart)
	require.NoError(t, ordinary.RunUntil(9*time.Minute))
	require.NoError(t, settled.RunUntil(9*time.Minute))
	atEnd := summarizeWorkloads(t, settled)
	assert.NotEqual(t, atStart, atEnd)
	assert.Equal(t, summarizeWorkloads(t, ordinary), atEnd)
	return settled, podWrites
}

const (
	webService = `{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}`
	evenSpread = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, " +
		"nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: web}}}],"
)

func TestManifestsReachTheSameStateWithASettledStart(t *testing.T) {
	s := scenarioWithManifests(t, "duration: 10m\ncluster: {topology: single, workers: 11}\nsteps: [{at: 1m, run: fault crash worker-1}]",
		webService,
		"{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}}",
		workloadManifest("Deployment", "web", "replicas: 550,", evenSpread, ""),
		workloadManifest("DaemonSet", "unready", "", "", "ready=1h"),
		workloadManifest("DaemonSet", "image", "", "", "pulls=fail"),
		workloadManifest("DaemonSet", "volume", "", missingVolume, ""),
		workloadManifest("DaemonSet", "init", "", `initContainers: [{name: i, image: busybox, command: [sleep, "70"]}],`, ""),
		workloadManifest("StatefulSet", "db", "replicas: 3,", "nodeSelector: {kubernetes.io/hostname: worker-2},", ""),
		workloadManifest("Deployment", "unschedulable", "", "nodeSelector: {a: b},", ""))
	r, podWrites := compareStarts(t, s)
	assert.Less(t, podWrites, uint64(3.6*600), "a pod is created, bound and reported once; only failing pods are reported again")
	require.Len(t, r.missingPods, 1)
	assert.Equal(t, "daemonset/default/volume", r.missingPods[0].Workload)
}

func TestADumpReachesTheSameStateWithASettledStart(t *testing.T) {
	source, _, err := Execute(scenarioWithManifests(t, "duration: 1m\ncluster: {topology: single, workers: 11}", webService,
		workloadManifest("Deployment", "web", "replicas: 550,", evenSpread, ""),
		workloadManifest("DaemonSet", "image", "", "", "pulls=fail"),
		workloadManifest("Deployment", "unschedulable", "", "nodeSelector: {a: b},", "")), Options{OmitEvents: true})
	require.NoError(t, err)
	var items []api.Object
	for _, resource := range []*api.Resource{api.Nodes, api.Services, api.Deployments, api.ReplicaSets, api.DaemonSets, api.Pods} {
		for _, obj := range source.actualClusterState.Objects(resource) {
			item := obj.DeepCopyObject().(api.Object)
			item.GetObjectKind().SetGroupVersionKind(resource.GVK)
			items = append(items, item)
		}
	}
	text, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
	require.NoError(t, err)
	c, err := scenario.NewClusterCopy([]scenario.Source{{Name: "dump.json", Data: text}}, scenario.CopyOptions{})
	require.NoError(t, err)
	s, err := scenario.Parse(scenario.Source{Name: "copy.yaml", Copy: c,
		Data: []byte("ksim: 1\nname: copy\nduration: 10m\ncluster: {dump: [dump.json]}\nsteps: [{at: 1m, run: fault crash worker-1}]\n")})
	require.NoError(t, err)
	r, podWrites := compareStarts(t, s)
	assert.Less(t, podWrites, uint64(2.5*570), "a pod is restored and reported once")
	assert.Less(t, time.Duration(r.Start), 4*time.Minute, "failed pods are not awaited for long")
	assert.Empty(t, r.missingPods)
	assert.True(t, slices.ContainsFunc(r.actualClusterState.Objects(api.Events), func(obj api.Object) bool {
		return obj.(*corev1.Event).Reason == "Scheduled"
	}), "Events are written again after 0:00")
}

const (
	hundredNodes = "duration: 1s\ncluster: {topology: single, workers: 99}"
	// webhookOfWeb makes the pods of the Service web guard the creation of those with the label app=guarded.
	webhookOfWeb = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: web}, ` +
		`webhooks: [{name: a.example.com, admissionReviewVersions: [v1], sideEffects: None, objectSelector: {matchLabels: {app: guarded}}, ` +
		`clientConfig: {service: {name: web, namespace: default, port: 80}}, ` +
		`rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}]}`
)

func TestASettledStartDoesNotAwaitFailedPodsForLong(t *testing.T) {
	r, result, err := Execute(scenarioWithManifests(t, hundredNodes, workloadManifest("Deployment", "volume", "", missingVolume, ""),
		workloadManifest("Deployment", "refused", "", "serviceAccountName: absent,", "")), Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Len(t, result.MissingPods, 2)
	assert.Less(t, time.Duration(r.Start), 3*time.Minute)
}

func TestASettledStartAwaitsPodsWhoseErrorPasses(t *testing.T) {
	// Other objects come in between, so that the kubelet tries to mount the ConfigMap before it exists.
	lateConfigMap := []string{workloadManifest("Deployment", "web", "", strings.Replace(missingVolume, "[ls]", `[sleep, "120"]`, 1), "")}
	for i := range 20 {
		lateConfigMap = append(lateConfigMap, fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: other-%d}}", i))
	}
	lateConfigMap = append(lateConfigMap, "{apiVersion: v1, kind: ConfigMap, metadata: {name: absent}}")
	for name, manifests := range map[string][]string{
		"the first mount fails": lateConfigMap,
		"a webhook is slow to become ready": {workloadManifest("Deployment", "web", "", "", "ready=90s"), webService, webhookOfWeb,
			workloadManifest("Deployment", "guarded", "replicas: 3,", "", "")},
		"a webhook refuses the first pod of a slow StatefulSet": {workloadManifest("Deployment", "web", "", "", "starts=3s"), webService,
			webhookOfWeb, workloadManifest("StatefulSet", "guarded", "replicas: 3,", "", "ready=90s")},
	} {
		t.Run(name, func(t *testing.T) {
			r, result, err := Execute(scenarioWithManifests(t, hundredNodes, manifests...), Options{OmitEvents: true})
			require.NoError(t, err)
			assert.True(t, slices.ContainsFunc(r.actualClusterState.Objects(api.Events), func(obj api.Object) bool {
				return slices.Contains([]string{"FailedMount", "FailedCreate"}, obj.(*corev1.Event).Reason)
			}), "there was an error")
			assert.Empty(t, result.MissingPods)
		})
	}
}

func TestStartingPodsFindEachOtherInASettledStart(t *testing.T) {
	const (
		service = `{apiVersion: v1, kind: Service, metadata: {name: peers}, ` +
			`spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {job-name: train}}}`
		job = `{apiVersion: batch/v1, kind: Job, metadata: {name: train}, spec: {backoffLimit: 0, completionMode: Indexed, completions: 2, ` +
			`parallelism: 2, template: {spec: {restartPolicy: Never, subdomain: peers, ` +
			`containers: [{name: c, image: busybox, command: [sleep, "600"]}], ` +
			`initContainers: [{name: i, image: busybox, command: [sh, -c, "sleep 4; nslookup train-0.peers.default.svc.cluster.local"]}]}}}}`
	)
	r, _, err := Execute(scenarioWithManifests(t, hundredNodes, service, job), Options{OmitEvents: true})
	require.NoError(t, err)
	status := r.actualClusterState.Objects(api.Jobs)[0].(*batchv1.Job).Status
	assert.Zero(t, status.Failed)
	assert.EqualValues(t, 2, status.Active)
}
