package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/change"
	"ksim/internal/plan/whatif"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// changeDeployment returns a manifest of nine lines. pod holds further fields of the pod's spec, each followed by a comma.
func changeDeployment(name string, replicas int, pod string) string {
	return fmt.Sprintf(`---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, annotations: {}}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  template: {metadata: {labels: {app: %[1]s}}, spec: {%[3]s
    containers: [{name: c, image: "shop/%[1]s:1", resources: {}}]}}
`, name, replicas, pod)
}

func changePDB(name, app, rule string) string {
	return fmt.Sprintf("---\napiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: %s}\nspec: {%s, selector: {matchLabels: {app: %s}}}\n",
		name, rule, app)
}

func asStatefulSet(manifest string) string {
	return strings.Replace(manifest, "kind: Deployment", "kind: StatefulSet", 1)
}

func tolerating(seconds int) string {
	return fmt.Sprintf("tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: %d}],", seconds)
}

func withNewImage(manifest string) string { return strings.ReplaceAll(manifest, `:1"`, `:2"`) }

func withCPUs(manifest string, cpus int) string {
	return strings.Replace(manifest, "resources: {}", fmt.Sprintf("resources: {requests: {cpu: %d}}", cpus), 1)
}

func withMemory(manifest, amount string) string {
	return strings.Replace(manifest, "resources: {}", "resources: {requests: {memory: "+amount+"}}", 1)
}

// changeNodes returns a dump of nodes with four CPUs. A node's name begins with that of its zone.
func changeNodes(names ...string) string {
	text := ""
	for _, name := range names {
		text += fmt.Sprintf(`---
apiVersion: v1
kind: Node
metadata: {name: %[1]s, resourceVersion: "1", labels: {kubernetes.io/hostname: %[1]s, topology.kubernetes.io/zone: %[2]s}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}, nodeInfo: {kubeletVersion: v1.34.3}, conditions: [{type: Ready, status: "True"}]}
`, name, name[:1])
	}
	return text
}

// changeDump returns a dump of a Deployment with one pod on each of the nodes.
func changeDump(name string, nodes ...string) string {
	text := strings.Replace(changeDeployment(name, len(nodes), ""), "annotations: {}", `namespace: default, resourceVersion: "1"`, 1)
	for i, node := range nodes {
		text += fmt.Sprintf(`---
apiVersion: v1
kind: Pod
metadata:
  name: %[1]s-5d8c-%[2]d
  namespace: default
  resourceVersion: "1"
  labels: {app: %[1]s, pod-template-hash: 5d8c}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: %[1]s-5d8c, uid: %[1]s, controller: true}]
spec: {nodeName: %[3]s, containers: [{name: c, image: "shop/%[1]s:1"}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
`, name, i, node)
	}
	return text
}

// withFirstPodFailing puts the first pod of a changeDump into CrashLoopBackOff.
func withFirstPodFailing(dump string) string {
	return strings.Replace(dump, `status: "True"}]`,
		`status: "False"}], containerStatuses: [{name: c, restartCount: 9, state: {waiting: {reason: CrashLoopBackOff}}}]`, 1)
}

// handwrittenPods returns a pod on each of the nodes. They belong to an object named db, and have no field that is not required.
func handwrittenPods(apiVersion, ownerKind string, nodes ...string) string {
	text := ""
	for i, node := range nodes {
		text += fmt.Sprintf(`---
apiVersion: v1
kind: Pod
metadata: {name: db-%d, labels: {app: db}, ownerReferences: [{apiVersion: %s, kind: %s, name: db, controller: true}]}
spec: {nodeName: %s, containers: [{name: c, image: "shop/db:1"}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
`, i, apiVersion, ownerKind, node)
	}
	return text
}

// writeChange writes base.yaml and change.yaml into a new working directory.
func writeChange(t *testing.T, base, changed string) {
	t.Helper()
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("base.yaml", []byte(base), 0o644))
	require.NoError(t, os.WriteFile("change.yaml", []byte(changed), 0o644))
}

// decodeKsimOutput runs ksim and decodes the JSON document that it prints first.
func decodeKsimOutput(t *testing.T, into any, status int, args ...string) {
	t.Helper()
	require.NoError(t, json.NewDecoder(strings.NewReader(runKsim(t, status, args...))).Decode(into))
}

func TestChangeReportsOnlyWhatBecameWorse(t *testing.T) {
	const (
		nowhere = "nodeSelector: {pool: typo},"
		onB1    = "nodeSelector: {kubernetes.io/hostname: b1},"
		job     = "---\n{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {template: {metadata: {labels: {app: web}}, " +
			"spec: {" + onB1 + " restartPolicy: Never, containers: [{name: c, image: shop/migrate}]}}}}\n"
		apart = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},"
	)
	nodes := changeNodes("a1", "b1")
	one, two := changeDeployment("web", 1, ""), changeDeployment("web", 2, "")
	members, budget := asStatefulSet(changeDeployment("db", 3, "")), changePDB("db", "db", "maxUnavailable: 1")
	webBudget := changePDB("web", "web", "maxUnavailable: 1")
	needsDB := strings.Replace(two, "annotations: {}", "annotations: {ksim.dev/needs: db}", 1)
	quota := func(hard string) string {
		return "---\n{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {" + hard + "}}}\n"
	}
	const (
		limitRange  = "---\n{apiVersion: v1, kind: LimitRange, metadata: {name: l}, spec: {limits: [{type: Container, max: {cpu: 500m}}]}}\n"
		restricted  = "---\n{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {pod-security.kubernetes.io/enforce: restricted}}}\n"
		briefLoss   = "--lose zone/a --for 1m"
		systemClass = "---\n{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: system-node-critical, resourceVersion: '1'}, " +
			"value: 2000001000}\n"
		onOtherNodes = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, " +
			"labelSelector: {matchLabels: {app: web}}}],"
	)
	const (
		fastClass = "---\n{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast, resourceVersion: '1'}, " +
			"provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer}\n"
		otherClaim = "---\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: other, resourceVersion: '1'}, " +
			"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}\n"
		mountingData = "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],"
	)
	withScratchDisk := func(class string) string {
		return changeDeployment("web", 2, "volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: "+class+
			", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}],")
	}
	inOtherZones := strings.Replace(apart, "kubernetes.io/hostname", "topology.kubernetes.io/zone", 1)
	withFailingPod := withFirstPodFailing(changeDump("web", "b1", "a1"))
	running, refused := nodes+changeDump("web", "a1", "b1"), []string{"not-replaceable web change.yaml:2"}
	for _, test := range []struct {
		name, base, change string
		flags              string
		findings           []string // each as rule, workload and location
		failsUnexamined    bool
	}{
		{name: "a new image for a single replica", base: nodes + changeDump("web", "b1"), change: withNewImage(one), flags: "--lose node/a1"},
		{name: "a new image for replicas that were apart by luck", flags: "--lose zone/a --lose zone/b",
			base: changeNodes("a1", "a2", "b1") + changeDump("web", "a1", "b1"), change: withNewImage(two)},
		{name: "one replica fewer", base: nodes + changeDump("web", "a1", "b1"), change: one, flags: "--lose zone/a --lose zone/b",
			findings: []string{"no-ready-pod web change.yaml:2"}},
		{name: "a scale-down of pods that are not placed yet", base: nodes + changeDeployment("web", 3, ""), change: one, flags: "--lose zone/a",
			findings: []string{"no-ready-pod web change.yaml:2"}},
		{name: "a waiver", base: nodes, change: one, flags: "--lose zone/a --ignore web"},
		{name: "a PDB that allows nothing", base: nodes + two, change: two + changePDB("web", "web", "minAvailable: 2"), flags: "--drain node/a1",
			findings: []string{"blocked-drain web change.yaml:11"}},
		{name: "a second PDB", base: nodes + two + changePDB("web", "web", "maxUnavailable: 1"), flags: "--drain node/a1",
			change: changePDB("other", "web", "maxUnavailable: 1"), findings: []string{"blocked-drain web change.yaml:2"}},
		{name: "a longer toleration", base: nodes + one, change: changeDeployment("web", 1, tolerating(360)), flags: "--lose zone/a",
			findings: []string{"longer-outage web change.yaml:2"}},
		{name: "a longer toleration when both outlast the run", base: nodes + changeDeployment("web", 1, tolerating(900)),
			change: changeDeployment("web", 1, tolerating(3600)), flags: "--lose zone/a", findings: []string{"longer-outage web change.yaml:2"}},
		{name: "a quorum of two members", base: changeNodes("a1", "b1", "c1") + members + budget, flags: "--lose zone/a",
			change: asStatefulSet(changeDeployment("db", 2, "")), findings: []string{"below-quorum db change.yaml:2"}},
		{name: "a quorum of two members with a smaller PDB", flags: "--lose zone/a", findings: []string{"below-quorum db change.yaml:2"},
			base:   changeNodes("a1", "b1", "c1") + members + changePDB("db", "db", "minAvailable: 2"),
			change: asStatefulSet(changeDeployment("db", 2, "")) + changePDB("db", "db", "minAvailable: 1")},
		{name: "a StatefulSet without its old anti-affinity", flags: "--lose zone/a", findings: []string{"no-ready-pod web change.yaml:2"},
			base:   changeNodes("a1", "a2", "b1", "b2") + asStatefulSet(changeDeployment("web", 2, inOtherZones)),
			change: asStatefulSet(changeDeployment("web", 2, onOtherNodes))},
		{name: "a PDB that allows nothing, after a pod that was failing", base: nodes + withFailingPod + webBudget, flags: "--drain node/a1",
			change: withNewImage(two) + changePDB("web", "web", "maxUnavailable: 0"), findings: []string{"blocked-drain web change.yaml:11"}},
		{name: "a PriorityClass that the cluster lacks", base: running + systemClass, change: changeDeployment("web", 2, "priorityClassName: typo,"),
			flags: briefLoss, findings: []string{"not-ready web change.yaml:2"}},
		{name: "a PriorityClass that the dump may lack", base: running, change: changeDeployment("web", 2, "priorityClassName: high,"),
			flags: briefLoss},
		{name: "a StorageClass that the cluster lacks", base: running + fastClass, change: withScratchDisk("fsat"), flags: briefLoss,
			findings: []string{"not-ready web change.yaml:2"}},
		{name: "a StorageClass that the cluster has", base: running + fastClass, change: withScratchDisk("fast"), flags: briefLoss},
		{name: "a claim that the cluster lacks", base: running + otherClaim, change: changeDeployment("web", 2, mountingData), flags: briefLoss,
			findings: []string{"not-ready web change.yaml:2"}},
		{name: "a claim that an operator may create", base: running + otherClaim, flags: briefLoss,
			change: changeDeployment("web", 2, mountingData) + "---\n{apiVersion: example.com/v1, kind: Disk, metadata: {name: data}}\n"},
		{name: "a claim that the dump may lack", base: running, change: changeDeployment("web", 2, mountingData), flags: briefLoss},
		{name: "a PDB that only reveals a quorum", base: nodes + members, change: budget, flags: "--lose zone/a"},
		{name: "a PDB for the pods of an operator", base: nodes + handwrittenPods("example.com/v1", "Database", "a1", "b1"), change: budget,
			flags: "--drain node/a1"},
		{name: "a needed workload", base: nodes + needsDB + changeDeployment("db", 2, ""), change: withNewImage(needsDB) + changeDeployment("db", 1, ""),
			flags: "--lose zone/a --lose zone/b", findings: []string{"no-ready-pod db change.yaml:11", "dependency-down web change.yaml:11"}},
		{name: "no room left", base: nodes + withCPUs(one, 2), flags: "--lose zone/a",
			change:   withCPUs(changeDeployment("batch", 1, "nodeSelector: {kubernetes.io/hostname: b1},"), 3),
			findings: []string{"longer-outage web change.yaml:2"}},
		{name: "no room left, and a new image", base: nodes + withCPUs(one, 2), flags: "--lose zone/a",
			change:   withNewImage(withCPUs(one, 2)) + withCPUs(changeDeployment("batch", 1, onB1), 3),
			findings: []string{"longer-outage web change.yaml:11"}},
		{name: "no CPU left, and more memory for another workload", base: nodes + withCPUs(one, 2), flags: "--lose zone/a --ignore cache",
			change:   withMemory(changeDeployment("cache", 1, onB1), "15Gi") + withCPUs(changeDeployment("batch", 1, onB1), 3),
			findings: []string{"longer-outage web change.yaml:11"}},
		{name: "a Job under an unchanged PDB", base: nodes + two + webBudget, change: two + webBudget + job, flags: "--drain node/a1",
			findings: []string{"blocked-drain web change.yaml:16"}},
		{name: "a stuck rollout", base: nodes + changeDeployment("web", 2, apart), change: withNewImage(changeDeployment("web", 2, apart)),
			flags: "--lose zone/a", findings: []string{"not-ready web change.yaml:2"}},
		{name: "a new workload that never runs", base: nodes, change: changeDeployment("web", 2, nowhere), flags: "--lose zone/a", failsUnexamined: true},
		{name: "an unchanged workload that never runs", base: nodes + changeDeployment("old", 2, nowhere),
			change: changeDeployment("old", 2, nowhere) + two, flags: "--lose zone/a"},
		{name: "a quota that requires limits", base: running, change: quota("limits.memory: 1Gi"), flags: briefLoss, findings: refused},
		{name: "a quota below the usage", base: running, change: quota("pods: 1"), flags: briefLoss, findings: refused},
		{name: "a quota that is just enough", base: running, change: quota("pods: 2"), flags: briefLoss},
		{name: "a quota that refused pods before", base: running + quota("pods: 1"), change: webBudget, flags: briefLoss},
		{name: "a LimitRange below the requests", base: withCPUs(running, 1), change: limitRange, flags: briefLoss, findings: refused},
		{name: "a stricter Pod Security level", base: running, change: restricted + webBudget, flags: briefLoss, findings: refused},
		{name: "no replicas", base: nodes + two, change: changeDeployment("web", 0, ""), flags: "--lose zone/a"},
	} {
		t.Run(test.name, func(t *testing.T) {
			writeChange(t, test.base, test.change)
			status := cli.ExitOK
			if test.findings != nil || test.failsUnexamined {
				status = cli.ExitFailed
			}
			var report change.Report
			decodeKsimOutput(t, &report, status, strings.Fields("whatif -f base.yaml --change change.yaml -o json "+test.flags)...)
			var findings []string
			for _, f := range report.Findings {
				findings = append(findings, fmt.Sprintf("%s %s %s", f.Rule, filepath.Base(f.Workload), f.Location))
			}
			assert.Equal(t, test.findings, findings, report.Findings)
		})
	}
}

func TestChangeWithoutNamespaceReachesTheWorkloadsOfTheDump(t *testing.T) {
	writeChange(t, changeNodes("a1", "b1")+strings.ReplaceAll(changeDump("web", "a1", "b1"), "namespace: default", "namespace: shop"),
		changeDeployment("web", 2, "")+changePDB("web", "web", "minAvailable: 2")+changePDB("typo", "wbe", "minAvailable: 1"))
	out := runKsim(t, cli.ExitFailed, strings.Fields("whatif -f base.yaml --change change.yaml --drain node/a1 -o markdown")...)
	assert.Contains(t, out, "makes shop/web block the drain")
	assert.Contains(t, out, "No pod is selected by the PodDisruptionBudget shop/typo;")
}

func TestChangeNamesWhatItCannotJudge(t *testing.T) {
	const (
		autoscaler = "---\n{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {minReplicas: 2, " +
			"maxReplicas: 4, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}\n"
		service = "---\n{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {selector: {app: %s}, ports: [{port: 80}]}}\n"
		policy  = "---\n{apiVersion: kyverno.io/v1, kind: ClusterPolicy, metadata: {name: %s}, spec: {}}\n"
	)
	unchanged := fmt.Sprintf(service, "same", "web") + fmt.Sprintf(policy, "same")
	writeChange(t, changeNodes("a1", "b1")+changeDeployment("web", 2, "")+autoscaler+fmt.Sprintf(service, "front", "web")+unchanged,
		changeDeployment("web", 1, "")+fmt.Sprintf(service, "front", "wbe")+fmt.Sprintf(policy, "new")+unchanged)
	out := runKsim(t, cli.ExitOK, strings.Fields("whatif -f base.yaml --change change.yaml --drain node/a1 -o markdown")...)
	assert.Contains(t, out, "The HorizontalPodAutoscaler default/web is not in the change")
	assert.Contains(t, out, "the Service default/front no longer selects")
	assert.Regexp(t, `the change to clusterpolicy/\S*new is not evaluated`, out)
}

func TestChangeSaysWhatADumpCannotShow(t *testing.T) {
	const scaler = "---\n{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: web}, spec: {minReplicaCount: 2}}\n"
	writeChange(t, changeNodes("a1", "b1")+withFirstPodFailing(changeDump("web", "b1", "a1"))+changePDB("web", "web", "maxUnavailable: 1"),
		changePDB("web", "web", "maxUnavailable: 0")+scaler)
	out := runKsim(t, cli.ExitOK, strings.Fields("whatif -f base.yaml --change change.yaml --drain node/a1 -o markdown")...)
	assert.Contains(t, out, "Drains are blocked by default/web with and without the change")
	assert.NotContains(t, out, "is not evaluated", "the cluster may have this ScaledObject already")
}

func TestAnImprovementDoesNotContradictAFinding(t *testing.T) {
	writeChange(t, changeNodes("a1", "b1")+changeDump("web", "a1"),
		changeDeployment("web", 2, "")+changePDB("web", "web", "minAvailable: 2"))
	out := runKsim(t, cli.ExitFailed, strings.Fields("whatif -f base.yaml --change change.yaml -o markdown")...)
	assert.Contains(t, out, "The change improves default/web in at least one respect.")
}

func TestHandwrittenPodsBehaveLikeRealOnes(t *testing.T) {
	nodes := strings.ReplaceAll(changeNodes("a1", "b1", "c1"), "resourceVersion", "namespace: default, resourceVersion")
	db := strings.Replace(asStatefulSet(changeDeployment("db", 3, "")), "annotations: {}", "annotations: {ksim.dev/quorum: majority}", 1)
	writeChange(t, nodes+changeDump("web", "a1")+db+handwrittenPods("apps/v1", "StatefulSet", "a1", "a1", "b1"), "")
	var report whatif.Report
	decodeKsimOutput(t, &report, cli.ExitOK, strings.Fields("whatif -f base.yaml --lose zone/a -o json")...)
	hit := report.Cases[0].Workloads
	require.Len(t, hit, 2)
	assert.Equal(t, whatif.StateBelowQuorum, hit[0].State, "the StatefulSet keeps its annotation, and its pods their nodes")
	assert.Greater(t, hit[1].Down, 300.0, "the pod of the Deployment has the default tolerations")
}

func TestAnElectionInEtcdIsNoOutageOfTheAPI(t *testing.T) {
	const roles = `labels: {node-role.kubernetes.io/control-plane: "true", node-role.kubernetes.io/etcd: "true", `
	writeChange(t, strings.NewReplacer("labels: {", roles, "v1.34.3", "v1.34.3+k3s1").Replace(changeNodes("a1", "b1", "c1")), "")
	runKsim(t, cli.ExitOK, strings.Fields("whatif -f base.yaml --lose zone/a --lose zone/b --lose zone/c --for 1m --require api==0")...)
}

func TestTheCommandOfAFindingShowsIt(t *testing.T) {
	writeChange(t, changeDeployment("web", 2, ""), changeDeployment("web", 2, "")+changePDB("web", "web", "minAvailable: 2"))
	var report change.Report
	decodeKsimOutput(t, &report, cli.ExitFailed, strings.Fields("whatif --nodes 2x1 -f base.yaml --change change.yaml -o json")...)
	require.Len(t, report.Findings, 1)
	assert.Contains(t, runKsim(t, cli.ExitFailed, splitShellWords(report.Findings[0].Command)[1:]...), "disruption budget")
}

func TestSARIFPointsToTheHelmTemplate(t *testing.T) {
	writeChange(t, "", strings.Replace(changeDeployment("web", 1, ""), "---\n", "---\n# Source: shop/templates/web.yaml\n", 1))
	require.NoError(t, os.MkdirAll("charts/shop/templates", 0o755))
	require.NoError(t, os.WriteFile("charts/shop/templates/web.yaml", nil, 0o644))
	const command = "whatif --nodes 2x1 --lose zone/a -o sarif "

	out := runKsim(t, cli.ExitFailed, strings.Fields(command+"--change change.yaml")...)
	assert.Contains(t, out, `"uri": "charts/shop/templates/web.yaml"`)
	assert.NotContains(t, out, `"level": "warning"`)

	// Without --change, a weakness is a warning.
	assert.Contains(t, runKsim(t, cli.ExitOK, strings.Fields(command+"-f change.yaml")...), `"level": "warning"`)
}

func TestSARIFDoesNotPointToATemplateOfAnotherChart(t *testing.T) {
	writeChange(t, "", strings.Replace(changeDeployment("web", 1, ""), "---\n", "---\n# Source: shop/templates/web.yaml\n", 1))
	require.NoError(t, os.MkdirAll("chart/templates", 0o755))
	require.NoError(t, os.WriteFile("chart/templates/web.yaml", nil, 0o644))
	for name, want := range map[string]string{"shop": "chart/templates/web.yaml", "blog": "change.yaml"} {
		require.NoError(t, os.WriteFile("chart/Chart.yaml", []byte("name: "+name), 0o644))
		out := runKsim(t, cli.ExitFailed, strings.Fields("whatif --nodes 2x1 --lose zone/a --for 2m -o sarif --change change.yaml")...)
		assert.Contains(t, out, `"uri": "`+want+`"`)
	}
}

func TestSARIFPointsToTheDumpForAWorkloadThatIsOnlyThere(t *testing.T) {
	writeChange(t, "", changePDB("other", "other", "maxUnavailable: 1"))
	require.NoError(t, os.Mkdir("dump", 0o755))
	require.NoError(t, os.WriteFile("dump/all.yaml", []byte(changeNodes("a1", "b1")+changeDump("web", "a1")), 0o644))
	require.NoError(t, os.WriteFile("dump/a-pdb.yaml", []byte(changePDB("third", "third", "maxUnavailable: 1")), 0o644))
	out := runKsim(t, cli.ExitOK, strings.Fields("whatif -f change.yaml -f dump --lose zone/a --for 2m -o sarif")...)
	assert.Contains(t, out, `"uri": "dump/all.yaml"`)
}

func TestAFileThatHasOnlyAnErrorOfKubectlCountsAsSkipped(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("all.yaml", []byte(changeNodes("a1", "b1")+changeDump("web", "a1", "b1")), 0o644))
	for text, status := range map[string]int{
		"error: You must be logged in to the server (Unauthorized)\n":                         cli.ExitFailed,
		"error: the server doesn't have a resource type \"pdbs\"\n":                           cli.ExitFailed,
		"Warning: deprecated\nerror: unexpected EOF\n":                                        cli.ExitFailed,
		"apiVersion: v1\nkind: Status\nstatus: Failure\n":                                     cli.ExitFailed,
		`{"kind": "Status", "apiVersion": "v1", "status": "Failure", "message": "forbidden"}`: cli.ExitFailed,
		"info: green\nerror: red\n":                                                           cli.ExitOK,
	} {
		require.NoError(t, os.WriteFile("pdb.yaml", []byte(text), 0o644))
		out := runKsim(t, status, strings.Fields("whatif -f . --drain node/a1 --require blockedDrains.size()==0")...)
		assert.Equal(t, status == cli.ExitFailed, strings.Contains(out, "pdb.yaml"), text)
	}
}

func TestTheStorageClassOfTheCopyDoesNotStandInForAMissingOneUnnoticed(t *testing.T) {
	const class = "---\n{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: gp2, resourceVersion: '1'}, provisioner: example.com}\n"
	writeChange(t, changeNodes("a1", "b1")+changeDump("web", "a1", "b1")+class, changeDeployment("web", 2,
		"volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}],"))
	out := runKsim(t, cli.ExitFailed, strings.Fields("whatif -f base.yaml --change change.yaml --drain node/a1 --strict -o markdown")...)
	assert.Contains(t, out, "the dump has no default StorageClass")
}

func TestAMissingProvisionerIsNamed(t *testing.T) {
	const class = "---\n{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: rancher.io/local-path}\n"
	web := changeDeployment("web", 1, "volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: local, "+
		"accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}],")
	writeChange(t, class+web, changeDeployment("local-path-provisioner", 1, ""))
	const command, note = "whatif -f base.yaml --nodes 1x2 --drain node/worker-a1 -o json ", "no pod for the provisioner rancher.io/local-path"
	assert.Contains(t, runKsim(t, cli.ExitOK, strings.Fields(command)...), note)
	assert.NotContains(t, runKsim(t, cli.ExitOK, strings.Fields(command+"-f change.yaml")...), note)
}

func TestChangeRefusesWhatItCannotCheck(t *testing.T) {
	writeChange(t, changeNodes("a1"), "")
	require.NoError(t, os.WriteFile("valid.yaml", []byte("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\n"), 0o644))
	for args, want := range map[string]string{ // any order: the cases are independent
		"-f base.yaml --change change.yaml":               "change.yaml",
		"-f base.yaml --change change.yaml --maintenance": "not with --maintenance",
		"-f base.yaml --change valid.yaml --shard 1/2":    "requires --results",
		"-f - --change -": "only once",
	} {
		assert.Contains(t, runKsim(t, cli.ExitUsage, strings.Fields("whatif "+args)...), want)
	}
}

func TestPullRequestsDocumentQuotesCurrentOutput(t *testing.T) {
	if !thorough.FullSuiteEnabled() {
		t.Skip("only with KSIM_TESTS=all")
	}
	document := readDocuments(t)["docs/pull-requests.md"]
	pdb := changePDB("checkout", "checkout", "minAvailable: 1")
	writeChange(t, changeDeployment("checkout", 3, "")+pdb, changeDeployment("checkout", 1, "")+pdb)
	out := runKsim(t, cli.ExitFailed, strings.Fields("whatif --nodes 3x2 -f base.yaml --change change.yaml")...)
	findings, _, _ := strings.Cut(out, "\nASSUMED\n")
	assert.Contains(t, document, "```\n"+findings+"```\n")
}

func TestAStuckRolloutAndItsCommandNameTheCause(t *testing.T) {
	const (
		claim = "---\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, " +
			"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}\n"
		volume = "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],"
	)
	for _, test := range []struct{ before, after, want string }{
		{"", "readinessGates: [{conditionType: x.io/y}],", "waits for its readiness gate x.io/y"},
		{"", "schedulerName: typo,", "the scheduler typo has not scheduled"},
		{volume + "nodeSelector: {kubernetes.io/hostname: a1},", volume + "nodeSelector: {kubernetes.io/hostname: a2},", "Multi-Attach error"},
	} {
		writeChange(t, changeNodes("a1", "a2")+claim+changeDeployment("web", 1, test.before), changeDeployment("web", 1, test.after))
		var report change.Report
		decodeKsimOutput(t, &report, cli.ExitFailed, strings.Fields("whatif -f base.yaml --change change.yaml --lose node/a1 --for 1m -o json")...)
		require.Len(t, report.Findings, 1)
		assert.Contains(t, report.Findings[0].Message, test.want)
		assert.Contains(t, runKsim(t, cli.ExitFailed, splitShellWords(report.Findings[0].Command + " -o json")[1:]...), test.want)
	}
}

func TestANewGateOrSchedulerGivesANotice(t *testing.T) {
	writeChange(t, "", changeDeployment("a", 1, "readinessGates: [{conditionType: x.io/ready}],")+
		changeDeployment("b", 1, "schedulingGates: [{name: x.io/hold}],")+changeDeployment("c", 1, "schedulerName: other,"))
	out := runKsim(t, cli.ExitFailed, strings.Fields("whatif --nodes 2x1 --change change.yaml --lose zone/a --for 1m -o json")...)
	assert.Contains(t, out, "it waits for its readiness gate x.io/ready")
	for _, absent := range []string{"readiness gate x.io/ready", "scheduling gate x.io/hold", "scheduler other"} {
		assert.Contains(t, out, absent+" does not run in the copy")
	}
}

func TestWhatMayCutOffADependencyGivesANotice(t *testing.T) {
	policy := func(app, direction string) string {
		return fmt.Sprintf("---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: %[1]s-%[2]s}, "+
			"spec: {podSelector: {matchLabels: {app: %[1]s}}, policyTypes: [%[3]s]}}\n", app, strings.ToLower(direction), direction)
	}
	const service = "---\n{apiVersion: v1, kind: Service, metadata: {name: s}, spec: {selector: {app: db}, ports: [{port: 80, targetPort: 80}]}}\n"
	web := strings.Replace(changeDeployment("web", 2, ""), "annotations: {}", "annotations: {ksim.dev/needs: s}", 1)
	base := web + changeDeployment("db", 2, "") + service
	args := strings.Fields("whatif --nodes 2x1 -f base.yaml --change change.yaml --lose zone/a --for 1m --strict -o json")

	writeChange(t, base, policy("db", "Egress")+policy("web", "Ingress"))
	runKsim(t, cli.ExitOK, args...)

	writeChange(t, base, policy("db", "Ingress")+policy("web", "Egress")+strings.Replace(service, "targetPort: 80", "targetPort: nope", 1))
	out := runKsim(t, cli.ExitFailed, args...)
	assert.Contains(t, out, "NetworkPolicy default/db-ingress")
	assert.Contains(t, out, "NetworkPolicy default/web-egress")
	assert.Contains(t, out, "no pod of default/db has its targetPort nope")
}

func TestReplacementsThatWereAlreadyRefusedGetANote(t *testing.T) {
	const restricted = `---
{apiVersion: v1, kind: Namespace, metadata: {name: default, resourceVersion: "1", labels: {pod-security.kubernetes.io/enforce: restricted}}}
`
	writeChange(t, changeNodes("a1", "b1")+changeDump("web", "a1", "b1")+restricted, "{apiVersion: v1, kind: ConfigMap, metadata: {name: c}}")
	out := runKsim(t, cli.ExitOK, strings.Fields("whatif -f base.yaml --change change.yaml --lose zone/a --for 1m -o json")...)
	assert.Contains(t, out, "The API server refuses replacement pods of")
}

func TestARefusalNamesTheAssumedDefaultPriorityClass(t *testing.T) {
	dump := strings.NewReplacer("kind: Deployment", "kind: ReplicaSet", "name: web-5d8c,", "name: web,",
		"nodeName:", "priority: 7, priorityClassName: gold, nodeName:").Replace(changeDump("web", "a1"))
	writeChange(t, changeNodes("a1")+dump,
		"{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: silver}, value: 5, globalDefault: true}")
	out := runKsim(t, cli.ExitUsage, strings.Fields("whatif -f base.yaml --change change.yaml")...)
	assert.Contains(t, out, "ksim has inferred from the pods that gold is the default")
}

func TestAMalformedPlaceOnlyIsReportedUnderItsOwnName(t *testing.T) {
	writeChange(t, changeNodes("a1"), "")
	out := runKsim(t, cli.ExitUsage, strings.Fields("run base.yaml --set lose=node/a1 --set placeOnly=web")...)
	assert.Contains(t, out, `placeOnly: "web", want KIND/NAMESPACE/NAME`)
}

func TestAPlacementPrefixThatCannotApplyIsReported(t *testing.T) {
	writeChange(t, changeNodes("a1", "b1"), asStatefulSet(changeDeployment("db", 2, "")))
	const command = "run base.yaml change.yaml --strict --set lose=node/a1 --set for=1m --set placeOnly="
	out := runKsim(t, cli.ExitUsage, strings.Fields(command+"first:statefulset/default/db,beside:statefulset/default/db")...)
	assert.Contains(t, out, "want only one of them")
	assert.Contains(t, runKsim(t, 1, strings.Fields(command+"beside:pod/default/db-0")...), "ignores the prefix of pod/default/db-0")
}

// following returns the field of a pod's spec that attracts it to the pods of another workload.
func following(app, topologyKey string, isRequired bool) string {
	term := fmt.Sprintf("{topologyKey: %s, labelSelector: {matchLabels: {app: %s}}}", topologyKey, app)
	if isRequired {
		return "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [" + term + "]}},"
	}
	return "affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: " + term + "}]}},"
}

// statesWithout examines the files of writeChange together. It returns the states of the workloads after a loss, and the assumptions.
func statesWithout(t *testing.T, lost string) (states map[string]whatif.State, assumed string) {
	t.Helper()
	var report whatif.Report
	decodeKsimOutput(t, &report, 0, strings.Fields("whatif -f base.yaml -f change.yaml --for 2m -o json --lose "+lost)...)
	states = map[string]whatif.State{}
	for _, w := range report.Cases[0].Workloads {
		states[w.Name] = w.State
	}
	return states, strings.Join(report.Assumed, "\n")
}

func TestWorstPlacementIsNotDecidedByTheClaimsOfOthers(t *testing.T) {
	claim := func(name, fields string) string {
		return "---\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: " + name + "}, spec: {" + fields +
			"accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}\n"
	}
	using := func(name, claim string) string {
		return changeDeployment(name, 1, "volumes: [{name: v, persistentVolumeClaim: {claimName: "+claim+"}}],")
	}
	local := "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, " +
		"volumeBindingMode: WaitForFirstConsumer}\n"
	for _, node := range []string{"a1", "b1"} {
		local += fmt.Sprintf("---\n{apiVersion: v1, kind: PersistentVolume, metadata: {name: %[1]s}, spec: {storageClassName: local, "+
			"accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, local: {path: /d}, nodeAffinity: {required: {nodeSelectorTerms: "+
			"[{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[1]s]}]}]}}}}\n", node)
	}
	local += claim("one", "storageClassName: local, ")
	for name, manifests := range map[string]string{
		"the last local volume": local + claim("two", "storageClassName: local, ") + using("db", "one") + using("web", "two"),
		"a claim that any node can use": strings.ReplaceAll(claim("files", ""), "ReadWriteOnce", "ReadWriteMany") +
			withCPUs(using("db", "files"), 3) + withCPUs(using("web", "files"), 3),
		"a shared claim": local + withCPUs(changeDeployment("big", 1, ""), 3) + withCPUs(using("db", "one"), 2) + using("web", "one"),
	} {
		t.Run(name, func(t *testing.T) {
			writeChange(t, changeNodes("a1", "b1"), manifests)
			states, _ := statesWithout(t, "node/a1")
			assert.Equal(t, whatif.StateNoPod, states["deployment/default/db"])
			assert.Equal(t, whatif.StateNoPod, states["deployment/default/web"])
		})
	}
}

func TestARerunOfOneControllerDoesNotHideAnOutageOfItsWorkload(t *testing.T) {
	members := ""
	for _, name := range []string{"pg-a", "pg-b", "pg-c"} {
		members += strings.NewReplacer("shop/"+name, "shop/pg", "{app: ", "{app: pg, member: ",
			"annotations: {}", "annotations: {ksim.dev/quorum: majority}, "+
				"ownerReferences: [{apiVersion: x.io/v1, kind: Cluster, name: pg, uid: u, controller: true}]").
			Replace(asStatefulSet(withCPUs(changeDeployment(name, 1, ""), 3)))
	}
	writeChange(t, changeNodes("a1", "a2", "b1", "b2", "c1", "c2"), members)
	states, _ := statesWithout(t, "zone/a")
	assert.Equal(t, map[string]whatif.State{"cluster/default/pg": whatif.StateBelowQuorum}, states)
}

func TestPlacementsThatAreNotTriedAreDisclosed(t *testing.T) {
	const spread = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, " +
		"labelSelector: {matchExpressions: [{key: app, operator: Exists}]}}],"
	writeChange(t, changeNodes("a1", "b1"), changeDeployment("web", 2, spread)+changeDeployment("db", 2, ""))
	_, assumed := statesWithout(t, "zone/a")
	assert.Contains(t, assumed, "an even worse placement may exist")
	assert.Contains(t, assumed, "rolling updates keep the spread of default/web;")
	assert.Contains(t, runKsim(t, 0, strings.Fields("whatif -f base.yaml -f change.yaml --lose zone/a --for 1m")...),
		"may allow a worse placement; see the assumptions.\nExamined 2")
}

func TestAddingAFollowerDoesNotMoveExistingPods(t *testing.T) {
	writeChange(t, changeDeployment("cache", 2, ""), changeDeployment("web", 1, following("cache", "kubernetes.io/hostname", false)))
	runKsim(t, 0, strings.Fields("whatif --nodes 2x1 -f base.yaml --change change.yaml --lose zone/a --ignore web")...)
}

func TestWorstPlacementFollowsPodAffinity(t *testing.T) {
	const zone, host = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
	app := func(name string, replicas int, pod string) string {
		return withCPUs(changeDeployment(name, replicas, pod), 1)
	}
	for name, manifests := range map[string]string{
		"the followed pod takes the failing node": app("cache", 1, "") + app("web", 1, following("cache", zone, true)),
		"the followed pod comes later":            app("web", 2, following("zoo", host, false)) + app("zoo", 1, ""),
		"a follower draws the replicas together":  app("web", 2, "") + app("zoo", 1, following("web", host, true)),
		"a chain is crowded out": withCPUs(changeDeployment("big", 1, ""), 4) + app("cache", 1, "") +
			app("proxy", 1, following("cache", host, true)) + app("web", 1, following("proxy", host, true)),
	} {
		t.Run(name, func(t *testing.T) {
			writeChange(t, changeNodes("a1", "a2", "b1", "b2"), manifests)
			states, assumed := statesWithout(t, "node/a1")
			assert.Equal(t, whatif.StateNoPod, states["deployment/default/web"])
			assert.Contains(t, assumed, "an even worse placement may exist")
		})
	}
}

func TestAQuotaThatIsJustFullGetsANote(t *testing.T) {
	for limit, isFull := range map[string]bool{"2": true, "3": false} {
		writeChange(t, changeNodes("a1", "b1")+changeDump("web", "a1", "b1"),
			"apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q}\nspec: {hard: {pods: "+limit+"}}\n")
		out := runKsim(t, 0, strings.Fields("whatif -f base.yaml --change change.yaml --lose node/a1 -o json")...)
		assert.Equal(t, isFull, strings.Contains(out, "no room for one more pod of default/web"), out)
	}
}

func TestATopologyCannotBeADump(t *testing.T) {
	writeChange(t, changeNodes("a1"), "cluster: {dump: [base.yaml]}")
	assert.Contains(t, runKsim(t, cli.ExitUsage, "topology", "compare", "change.yaml", "single"), "change.yaml:1:11: dump: a topology cannot")
}

func TestTrafficMayUseAServiceOfTheDump(t *testing.T) {
	const service = `---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default, resourceVersion: "1"},
  spec: {selector: {app: web}, clusterIP: 10.96.0.20, ports: [{port: 80}]}}
`
	writeChange(t, changeNodes("a1")+changeDump("web", "a1")+service,
		"ksim: 1\nname: test\nduration: 1s\ncluster: {dump: [base.yaml]}\ntraffic: [{name: a, service: web}, {name: b, service: wbe}]\n")
	out := runKsim(t, cli.ExitOK, "run", "change.yaml")
	assert.Contains(t, out, `no manifest defines "wbe" (did you mean "web"?)`)
	assert.NotContains(t, out, `no manifest defines "web"`)
}

// Before v1.35, the StatefulSet controller can take almost twice minReadySeconds to notice that a pod is available.
func TestARolloutThatNoticesAvailablePodsLateIsNotStuck(t *testing.T) {
	statefulSet := func(image string) string {
		return "---\n{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 3, minReadySeconds: 120, " +
			"selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {containers: " +
			"[{name: c, image: '" + image + "', readinessProbe: {initialDelaySeconds: 10, httpGet: {port: 80}}}]}}}}\n"
	}
	nodes := strings.ReplaceAll(changeNodes("a1", "a2", "a3"), "v1.34.3", "v1.33.4")
	writeChange(t, nodes+statefulSet("db:1"), statefulSet("db:2"))
	out := runKsim(t, cli.ExitOK, strings.Fields("whatif -f base.yaml --change change.yaml --lose node/a1 --for 1m")...)
	assert.Contains(t, out, "Examined 1 workload")
}

func TestStrictFailsTheCheckOfAChangeInEveryFormat(t *testing.T) {
	writeChange(t, changeDeployment("web", 1, ""), withNewImage(changeDeployment("web", 1, "")))
	require.NoError(t, os.Mkdir("dump", 0o755))
	require.NoError(t, os.WriteFile("dump/nodes.yaml", []byte(changeNodes("a1", "b1")), 0o644))
	require.NoError(t, os.WriteFile("dump/cut.yaml", []byte("apiVersion: v1\nkind: List\nitems: [{"), 0o644))
	command := strings.Fields("whatif -f dump -f base.yaml --change change.yaml --lose zone/a --for 10s")
	runKsim(t, cli.ExitOK, command...)
	assert.Contains(t, runKsim(t, cli.ExitFailed, append(command, "--strict")...), "1 file could not be read")

	writeChange(t, "", changeDeployment("web", 1, "readinessGates: [{conditionType: x.io/ready}],"))
	command = strings.Fields("whatif --nodes 2x1 --change change.yaml --lose zone/a --for 10s -o sarif")
	assert.NotContains(t, runKsim(t, cli.ExitFailed, command...), `"ruleId": "not-modelled"`)
	assert.Contains(t, runKsim(t, cli.ExitFailed, append(command, "--strict")...), `"ruleId": "not-modelled"`)
}

func TestASlowRecoveryThatBecomesImpossibleIsAFinding(t *testing.T) {
	writeChange(t, changeDeployment("web", 1, tolerating(600)),
		changeDeployment("web", 1, tolerating(600)+" nodeSelector: {topology.kubernetes.io/zone: a},"))
	out := runKsim(t, cli.ExitFailed, strings.Fields("whatif --nodes 2x1 -f base.yaml --change change.yaml --lose zone/a -o json")...)
	assert.Contains(t, out, `"rule": "longer-outage"`)
}

func TestAnotherDumpIsComparedWithTheOriginal(t *testing.T) {
	writeChange(t, changeDeployment("web", 1, ""), changeDeployment("web", 2, ""))
	require.NoError(t, os.WriteFile("s.yaml", []byte("{ksim: 1, name: s, duration: 1s, cluster: {dump: [base.yaml], nodes: 1x1}}"), 0o644))
	assert.Contains(t, runKsim(t, cli.ExitOK, "run", "s.yaml", "--set", "dump=[base.yaml]"), "already uses these values")
	assert.NotContains(t, runKsim(t, cli.ExitOK, "run", "s.yaml", "--set", "dump=[change.yaml]"), "already uses these values")
	assert.NotContains(t, runKsim(t, cli.ExitOK, "run", "s.yaml", "--set", "duration=2s"), "Compared with")
}

// capacityAfterLosingZoneA returns the capacity that ksim whatif reports for a cluster of the given objects.
func capacityAfterLosingZoneA(t *testing.T, objects string) *whatif.Capacity {
	t.Helper()
	writeChange(t, objects, "")
	var report whatif.Report
	decodeKsimOutput(t, &report, cli.ExitOK, strings.Fields("whatif -f base.yaml --lose zone/a -o json")...)
	return report.Cases[0].Capacity
}

const highPriorityClass = "---\n{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}\n"

func TestOnePodThatIsPendingAnywayDoesNotExcuseTheOthers(t *testing.T) {
	const cronJob = `---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: big}, spec: {schedule: "* * * * *", concurrencyPolicy: Forbid, jobTemplate: {spec: {
  template: {spec: {restartPolicy: Never, priorityClassName: high,
    containers: [{name: c, image: busybox, command: [sleep, "9999"], resources: {requests: {cpu: 1}}}]}}}}}}
`
	capacity := capacityAfterLosingZoneA(t, changeNodes("a1", "b1")+highPriorityClass+cronJob+withCPUs(changeDeployment("web", 8, ""), 1))
	assert.GreaterOrEqual(t, capacity.NoRoom, 3)
}

func TestAPreemptedDaemonSetPodDoesNotFit(t *testing.T) {
	asDaemonSet := strings.NewReplacer("kind: Deployment", "kind: DaemonSet", "  replicas: 1\n", "")
	agent := asDaemonSet.Replace(withCPUs(changeDeployment("agent", 1, ""), 1))
	web := withCPUs(changeDeployment("web", 2, "priorityClassName: high,"), 2)
	capacity := capacityAfterLosingZoneA(t, changeNodes("a1", "b1")+highPriorityClass+agent+web)
	assert.Equal(t, 1, capacity.PreemptedPods)
	require.Len(t, capacity.Obstacles, 1)
	assert.Contains(t, capacity.Obstacles[0].Why, "its pod on b1 was preempted")
}
