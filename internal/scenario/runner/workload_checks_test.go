package runner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

// assertWorkloadResults runs files of Kubernetes objects as ksim run does. want maps the name of each workload to a pattern for its
// verdict and detail.
func assertWorkloadResults(t *testing.T, texts []string, set []scenario.Param, want map[string]string) {
	t.Helper()
	var files []scenario.Source
	for i, text := range texts {
		files = append(files, scenario.Source{Name: fmt.Sprintf("%d.yaml", i+1), Data: []byte(text)})
	}
	s, err := scenario.FromKubernetesObjects(files, nil, set...)
	require.NoError(t, err)
	r, result, err := Execute(s, Options{OmitEvents: true})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.Len(t, result.Expectations, len(want))
	for i, e := range result.Expectations {
		name := s.Expect[i].Workload.Name
		require.Contains(t, want, name)
		assert.Regexp(t, want[name], e.Verdict+": "+e.Detail, name)
	}
}

// jobYAML returns a Job. spec and podSpec are further fields, each followed by a comma.
func jobYAML(name, spec, podSpec, script string) string {
	return fmt.Sprintf(`{apiVersion: batch/v1, kind: Job, metadata: {name: %s}, spec: {%s template: {spec: {%s restartPolicy: Never,
  containers: [{name: c, image: busybox, command: [sh, -c, %q]}]}}}}`, name, spec, podSpec, script)
}

func cronJobYAML(name, schedule, script string) string {
	return fmt.Sprintf(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: %s}, spec: {schedule: %q, failedJobsHistoryLimit: 0,
  jobTemplate: {spec: {backoffLimit: 0, template: {spec: {restartPolicy: Never,
    containers: [{name: c, image: busybox, command: [sh, -c, %q]}]}}}}}}`, name, schedule, script)
}

func controllerYAML(kind, name, podSpec string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {selector: {matchLabels: {app: %[2]s}},
  template: {metadata: {labels: {app: %[2]s}}, spec: {%s}}}}`, kind, name, podSpec)
}

func TestAJobPassesOnlyIfItRunsOrHasSucceeded(t *testing.T) {
	assertWorkloadResults(t, []string{
		jobYAML("deleted", "ttlSecondsAfterFinished: 0,", "", "true"),
		jobYAML("failed-and-deleted", "ttlSecondsAfterFinished: 0, backoffLimit: 0,", "", "false"),
		jobYAML("long", "", "", "sleep 3600"),
		jobYAML("suspended", "suspend: true,", "", "false"),
		jobYAML("unschedulable", "", "nodeSelector: {gpu: big},", "true"),
		jobYAML("refused", "", "serviceAccountName: gone,", "true"),
		jobYAML("slow-init", "", "initContainers: [{name: dump, image: busybox, command: [sleep, '3600']}],", "true"),
		jobYAML("report-1", "podFailurePolicy: {rules: [{action: Ignore, onExitCodes: {operator: In, values: [42]}}]},", "", "exit 42"),
		jobYAML("report-3", "backoffLimit: 0,", "", "exit 3"),
		cronJobYAML("report", "* * * * *", "true"),
		cronJobYAML("report-2", "* * * * *", "false"),
		cronJobYAML("yearly", "0 0 1 7 *", "false"),
	}, nil, map[string]string{
		"deleted":            "^pass: at 3:00$",
		"failed-and-deleted": "^fail.*backoff limit",
		"long":               "^pass.*has not finished",
		"suspended":          "^pass.*suspended",
		"unschedulable":      "^fail.*0/3 nodes",
		"refused":            `^fail.*serviceaccount "gone" not found`,
		"slow-init":          "^pass.*waits for its init container dump",
		"report-1":           "^fail.*exited with status 42",
		"report-3":           "^fail.*backoff limit: .*exited with status 3",
		"report":             "^pass: at 3:00$",
		"report-2":           "^fail.*Job report-2-",
		"yearly":             "^pass.*no Job yet",
	})
}

func TestACrashLoopFailsEvenIfItsPodIsReadyAtTheEnd(t *testing.T) {
	assertWorkloadResults(t, []string{
		controllerYAML("Deployment", "killed", `containers: [{name: c, image: nginx, livenessProbe: {exec: {command: ["false"]}, periodSeconds: 25}}]`),
		controllerYAML("Deployment", "waiting", `containers: [{name: c, image: nginx, livenessProbe: {exec: {command: ["false"]}, periodSeconds: 5}}]`),
		controllerYAML("Deployment", "recovered", `volumes: [{name: v, emptyDir: {}}], containers: [{name: c, image: busybox,
  volumeMounts: [{name: v, mountPath: /v}], command: [sh, -c, 'echo >> /v/starts; test $(wc -l < /v/starts) -gt 3 && sleep 3600']}]`),
		controllerYAML("DaemonSet", "nowhere", "nodeSelector: {gpu: big}, containers: [{name: c, image: nginx}]"),
	}, nil, map[string]string{
		"killed":    `^fail.*has restarted \d times.*; Liveness probe failed\)$`,
		"waiting":   `^fail.*CrashLoopBackOff: container c of pod \S+ exited with status 0; Liveness probe failed\)$`,
		"recovered": "^pass.*has restarted",
		"nowhere":   "^pass.*matches no node",
	})
}

func TestAStuckRolloutFailsUnlessItIsPaused(t *testing.T) {
	nodes := []scenario.Param{{Name: "nodes", Value: "3x1"}}
	changed := strings.Replace(onePerNode, "web:1", "web:2", 1)
	assertWorkloadResults(t, []string{onePerNode, changed, jobYAML("migrate", "", "nodeSelector: {gpu: big},", "true")}, nodes,
		map[string]string{"web": "^fail.*old template remains in 3 of 4 pods: .*anti-affinity", "migrate": "^fail"})
	assertWorkloadResults(t, []string{onePerNode, changed + "  paused: true\n"}, nodes,
		map[string]string{"web": "^pass.*old template remains in 3 of 3 pods: it is paused"})
}

func TestAWorkloadSaysThatItsPodIsOnALostNode(t *testing.T) {
	set := []scenario.Param{{Name: "nodes", Value: "3x1"}, {Name: "lose", Value: "zone/a"}, {Name: "for", Value: "2m"}}
	assertWorkloadResults(t, []string{onePerNode}, set, map[string]string{"web": "^fail.*2 of 3 ready: pod web-.*, which is down"})
}

func TestAWorkloadFailsIfTheRealClusterRefusesItsPods(t *testing.T) {
	const cluster = `{apiVersion: v1, kind: Node, metadata: {name: a, uid: a, resourceVersion: "1"},
  status: {allocatable: {cpu: "4", memory: 8Gi, pods: "110"}, conditions: [{type: Ready, status: "True"}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default, uid: web, resourceVersion: "1"},
  spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}},
  status: {conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate, message: denied by a policy}]}}`
	assertWorkloadResults(t, []string{cluster}, nil, map[string]string{"web": "^fail.*refuses its new pods: denied by a policy"})
	same := controllerYAML("Deployment", "web", "containers: [{name: c, image: nginx}]")
	assertWorkloadResults(t, []string{cluster, same}, nil, map[string]string{"web": "^fail"})
	const quota = `{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: "10"}}}`
	assertWorkloadResults(t, []string{cluster, quota}, nil, map[string]string{"web": "^pass.*may still do so"})
	change := controllerYAML("Deployment", "web", "containers: [{name: c, image: httpd}]")
	assertWorkloadResults(t, []string{cluster, change}, nil, map[string]string{"web": "^pass.*may still do so"})
}

func TestAFailedJobIsRememberedAfterItsEventHasExpired(t *testing.T) {
	assertWorkloadResults(t, []string{jobYAML("j", "ttlSecondsAfterFinished: 0, backoffLimit: 0,", "", "false")},
		[]scenario.Param{{Name: "duration", Value: "63m"}}, map[string]string{"j": "^fail: .*backoff limit"})
}

func TestACronJobFailsIfEachJobIsReplacedBeforeItSucceeds(t *testing.T) {
	replacing := func(name, script string) string {
		return strings.Replace(cronJobYAML(name, "* * * * *", script), "failedJobsHistoryLimit: 0",
			"concurrencyPolicy: Replace, successfulJobsHistoryLimit: 0", 1)
	}
	assertWorkloadResults(t, []string{replacing("slow", "sleep 100"), replacing("quick", "true")}, nil,
		map[string]string{"slow": "^fail: .*replaced by the next one", "quick": "^pass"})
}

func TestAPodOnAStoppedMachineIsNotReadyWhateverTheAPISays(t *testing.T) {
	node := func(name, labels string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {%s topology.kubernetes.io/zone: a}},
  status: {allocatable: {cpu: '2', memory: 4Gi, pods: '9'}}}`, name, labels)
	}
	assertWorkloadResults(t, []string{node("cp", "node-role.kubernetes.io/control-plane: '',"), node("w", ""),
		controllerYAML("Deployment", "web", "containers: [{name: c, image: nginx}]")},
		[]scenario.Param{{Name: "lose", Value: "zone/a"}}, map[string]string{"web": "^fail: .*0 of 1 ready: .*the API still calls it ready"})
}
