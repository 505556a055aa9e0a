package integration_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

func TestASettledStartWarnsOnlyAboutContainersThatExitInTheCopy(t *testing.T) {
	const (
		job = `{apiVersion: batch/v1, kind: Job, metadata: {name: %s},
  spec: {%s template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "5"]}]}}}}`
		statefulSet = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: crashing%s}, spec: {selector: {matchLabels: {app: x}},
  template: {metadata: {labels: {app: x}}, spec: {containers: [{name: c, image: app}]}}}}`
	)
	dump, manifests := &dumpBuilder{}, &dumpBuilder{}
	for i := range 100 {
		dump.addNodes(fmt.Sprint("a", i), "", "")
	}
	dump.add(`{apiVersion: batch/v1, kind: Job, metadata: {name: completed, uid: j}, spec: {selector: {matchLabels: {controller-uid: j}},
  template: {metadata: {labels: {controller-uid: j, job-name: completed}},
    spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "5"]}]}}},
  status: {succeeded: 1, conditions: [{type: Complete, status: "True"}]}}`)
	dump.add(statefulSet, ", uid: x")
	dump.add(`{apiVersion: v1, kind: Pod, metadata: {name: crashing-0, uid: crashing-0, labels: {app: x},
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: crashing, uid: x, controller: true}]},
  spec: {nodeName: a0, containers: [{name: c, image: app}]},
  status: {phase: Running, conditions: [{type: Ready, status: "False"}],
    containerStatuses: [{name: c, restartCount: 9, state: {waiting: {reason: CrashLoopBackOff}}}]}}`)
	manifests.add(job, "completed", "")
	manifests.add(statefulSet, "")
	manifests.add(job, "short", "ttlSecondsAfterFinished: 0,")

	files := []scenario.Source{{Name: "dump.yaml", Data: []byte(dump.String())}, {Name: "manifests.yaml", Data: []byte(manifests.String())}}
	s, err := scenario.FromKubernetesObjects(files, nil, scenario.Param{Name: "duration", Value: "1s"})
	require.NoError(t, err)
	run, err := story.Simulate(s, 1, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Contains(t, fmt.Sprint(run.StartWarnings), "containers of job/default/short exited before 0:00")
}

func TestASettledStartWarnsAboutACronJobThatRunsDuringIt(t *testing.T) {
	const cronJob = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: backup}, spec: {schedule: "* * * * *",
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "1"]}]}}}}}}`
	slowPod := podOnWorker1("slow", `initContainers: [{name: i, image: busybox, command: [sleep, "70"]}],`)
	run := simulatedRun(t, "duration: 2s\ncluster: {topology: single, workers: 99}", []string{cronJob, slowPod}, "1s true")
	assert.Contains(t, fmt.Sprint(run.StartWarnings), "containers of cronjob/default/backup exited before 0:00")
}

func TestPodsOfADumpThatAreSlowToBecomeReadyAreAwaited(t *testing.T) {
	for name, test := range map[string]struct{ nodes, delaySeconds int }{
		"in a settled start, although the next pod cannot be scheduled": {100, 180},
		"for longer than five minutes":                                  {2, 400},
	} {
		t.Run(name, func(t *testing.T) {
			c := &testCluster{}
			for i := range test.nodes {
				c.add(`{apiVersion: v1, kind: Node, metadata: {name: n%d, labels: {index: "%[1]d"}},
  status: {nodeInfo: {kubeletVersion: v1.36.0}, allocatable: {cpu: "4", memory: 8Gi, pods: "110"}}}`, i)
			}
			spec := fmt.Sprintf(`nodeSelector: {index: "0"}, containers: [{name: c, image: nginx, resources: {requests: {cpu: "3"}},
    readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: %d}}]`, test.delaySeconds)
			c.add(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, uid: db}, spec: {replicas: 2, selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {%s}}}}`, spec)
			const pod = `{apiVersion: v1, kind: Pod, metadata: {name: db-%d, labels: {app: db},
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]}, spec: {%s}, status: {%s}}`
			c.add(pod, 0, "nodeName: n0, "+spec, `phase: Running, conditions: [{type: Ready, status: "True"}]`)
			c.add(pod, 1, spec, `phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable}]`)
			_, baseline, err := c.runBaseline(t)
			require.NoError(t, err)
			assert.Empty(t, baseline.NotExamined)
		})
	}
}
