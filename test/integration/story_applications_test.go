package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
)

func applyCommand(manifest string) string { return "echo '" + manifest + "' | kubectl apply -f -" }

// deploymentWith returns the manifest of a Deployment. container holds the fields of its container, and spec further fields of its pods.
func deploymentWith(name, container, spec string) string {
	return strings.Replace(workloadManifest("Deployment", name, spec), "image: nginx", container, 1)
}

func TestFailureOfAPodIsNotBlamedOnItsNeighbor(t *testing.T) {
	const same = "nodeName: worker-1"
	run := tracedRun(t, "cluster: "+threeWorkers,
		"1s "+applyCommand(deploymentWith("crash", `image: busybox, command: [sh, -c, "exit 2"]`, same)),
		"2s "+applyCommand(deploymentWith("web", "image: nginx, envFrom: [{configMapRef: {name: missing}}]", same)))
	got := explanationOf(t, run, "pod/web")
	assert.Contains(t, got, `configmap "missing" not found`)
	assert.NotContains(t, got, "crash")
}

func TestVolumeThatCannotBeMountedIsReported(t *testing.T) {
	run := tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand(deploymentWith("web",
		"image: nginx, volumeMounts: [{name: v, mountPath: /v}]", "volumes: [{name: v, secret: {secretName: key}}]")))
	assert.Contains(t, timelineOf(run), `secret "key" not found`)
	assert.Contains(t, explanationOf(t, run, "deployment/web"), `secret "key" not found`)
}

func TestClaimThatGetsNoVolumeIsReported(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, nil, "1s "+applyCommand("{apiVersion: v1, kind: PersistentVolumeClaim, "+
		"metadata: {name: data}, spec: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"),
		"1m true")
	assert.Equal(t, 1, strings.Count(got, `the claim gets no volume: storageclass.storage.k8s.io "fast" not found`), got)
}

func TestDiskPressureIsReported(t *testing.T) {
	run := tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand(podOnWorker1("web", "")),
		"10s ssh worker-1 sudo fallocate -l 95G /var/big")
	assert.Contains(t, timelineOf(run), "evicted by the kubelet: The node was low on resource")
	assert.Regexp(t, `(?s)the kubelet reports DiskPressure.*▶ .*fallocate`, explanationOf(t, run, "node/worker-1"))
}

func TestMissedProgressDeadlineIsReported(t *testing.T) {
	manifest := strings.Replace(workloadManifest("Deployment", "web", ""), "spec: {", "spec: {progressDeadlineSeconds: 60, ", 1)
	run := tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand(manifest), "10s kubectl set image deployment/web c=nginx:1.91")
	assert.Regexp(t, `1:1\d the rollout exceeds its progress deadline.*progressDeadlineSeconds: 60 s\)\n`, timelineOf(run))
	assert.Contains(t, explanationOf(t, run, "deployment/web"), "Failed to pull image")
}

func TestReadinessProbeThatBeginsToFail(t *testing.T) {
	const container = `image: busybox, command: [sh, -c, "touch /tmp/ok; sleep %d; exit 1"], ` +
		`readinessProbe: {exec: {command: [cat, /tmp/ok]}}`
	runFor := func(t *testing.T, seconds int) *story.RunRecord {
		return tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand(deploymentWith("web", fmt.Sprintf(container, seconds), "")),
			"30s kubectl exec deployment/web -- rm /tmp/ok", "70s kubectl exec deployment/web -- touch /tmp/ok")
	}
	t.Run("the effect and the recovery are reported", func(t *testing.T) {
		run := runFor(t, 9999)
		assert.Regexp(t, `(?s)0:3\d \S+ Readiness probe failed.*0:5\d \S+ marked not ready.*1:1\d \S+ ready again`, timelineOf(run))
		assert.Regexp(t, `(?s)has recovered: it became ready at 1:1\d.*▶ [^\n]*touch /tmp/ok\n.*earlier failure.*▶ [^\n]*rm /tmp/ok\n$`,
			explanationOf(t, run, "pod/web"))
	})
	t.Run("a pod that ends not ready does not seem to have recovered", func(t *testing.T) {
		got := simulatedTimeline(t, threeWorkers, []string{deploymentWith("web", fmt.Sprintf(container, 9999), "")},
			"30s kubectl exec deployment/web -- sh -c 'rm /tmp/ok; sleep 40; touch /tmp/ok; sleep 20; rm /tmp/ok'")
		assert.Regexp(t, `(?s)ready again.*marked not ready again\n$`, got)
	})
	t.Run("a later exit does not hide the failure", func(t *testing.T) {
		assert.Regexp(t, `0:3\d \S+ Readiness probe failed`, timelineOf(runFor(t, 100)))
	})
}

func TestFirstRestartOfANewPodIsReported(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, nil,
		"1s "+applyCommand(deploymentWith("web", "image: nginx, startupProbe: {httpGet: {port: 81}}", "")))
	assert.Contains(t, got, "started again, restart 1")
}

func TestWhySaysWhatDelaysADeletion(t *testing.T) {
	steps := []string{"1s kubectl create namespace a",
		"2s " + applyCommand("{apiVersion: v1, kind: ConfigMap, metadata: {name: k, namespace: a, finalizers: [example.com/keep]}}"),
		"10s kubectl delete namespace a --wait=false"}
	run := tracedRun(t, "cluster: "+threeWorkers, steps...)
	assert.Contains(t, explanationOf(t, run, "namespace/a"), "is Terminating: waiting for the removal of configmap/a/k, since 0:10")
	assert.Contains(t, explanationOf(t, run, "configmap/k"), "is Terminating: waiting for the removal of its finalizers")

	steps = append(steps, `30s kubectl -n a patch configmap k -p '{"metadata":{"finalizers":null}}'`)
	run = tracedRun(t, "cluster: "+threeWorkers, steps...)
	assert.NotContains(t, explanationOf(t, run, "namespace/a"), "Terminating")
	assert.NotContains(t, explanationOf(t, run, "configmap/k"), "Terminating")
}

func TestSuggestedWhyCommandNamesACronJob(t *testing.T) {
	run := simulatedRun(t, "cluster: "+threeWorkers, nil, `1s kubectl create cronjob tick --image=busybox --schedule="* * * * *" -- true`)
	assert.Contains(t, fmt.Sprint(story.FollowUpHints(run)), "cronjob/default/tick")
}

func TestLivenessRestartIsTracedToItsCause(t *testing.T) {
	const container = `image: busybox, command: [sh, -c, "touch /tmp/ok; sleep 9999"], livenessProbe: {exec: {command: [cat, /tmp/ok]}}`
	run := tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand(deploymentWith("web", container, "")),
		"30s kubectl exec deployment/web -- rm /tmp/ok", "31s kubectl exec deployment/web -- touch /tmp/other", "2m true")
	for _, object := range []string{"pod/web", "deployment/web"} {
		assert.Regexp(t, `(?s)restart 1.*Liveness probe failed.*▶ [^\n]*rm /tmp/ok\n$`, explanationOf(t, run, object))
	}
}

func TestProbeFailureWithAnUnknownCauseBlamesNoCommand(t *testing.T) {
	const container = `image: busybox, command: [sh, -c, "echo $(( $(date +%s) + 20 )) > /tmp/end; sleep 9999"], ` +
		`readinessProbe: {initialDelaySeconds: 2, exec: {command: [sh, -c, "test $(date +%s) -lt $(cat /tmp/end)"]}}`
	run := tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand(deploymentWith("web", container, "")), "30s true")
	got := explanationOf(t, run, "pod/web")
	assert.Contains(t, got, "no fault or command is known")
	assert.NotContains(t, got, "kubectl apply")
}

func TestRecoveryIsTracedToTheCreationOfWhatWasMissing(t *testing.T) {
	run := tracedRun(t, "cluster: "+threeWorkers,
		"1s "+applyCommand(deploymentWith("env", "image: nginx, envFrom: [{configMapRef: {name: c}}]", "")),
		"2s "+applyCommand(deploymentWith("vol", "image: nginx, volumeMounts: [{name: v, mountPath: /v}]",
			"volumes: [{name: v, secret: {secretName: s}}]")),
		"40s kubectl create configmap c", "41s kubectl create secret generic s", "42s kubectl label secret s a=b", "2m true")
	assert.Regexp(t, `(?s)has recovered.*▶ kubectl create configmap c\n.*earlier failure.*not found`, explanationOf(t, run, "pod/env"))
	assert.Regexp(t, `(?s)has recovered.*▶ kubectl create secret generic s\n.*earlier failure`, explanationOf(t, run, "deployment/vol"))
}

func TestCrashLoopIsFoldedAndNamesTheBackoff(t *testing.T) {
	run := tracedRun(t, "cluster: "+threeWorkers,
		"1s "+applyCommand(deploymentWith("web", `image: busybox, command: [sh, -c, "sleep 5; exit 1"]`, "")), "4m true")
	for _, object := range []string{"pod/web", "deployment/web"} {
		got := explanationOf(t, run, object)
		assert.Contains(t, got, "is in CrashLoopBackOff: container c is not restarted until")
		assert.Regexp(t, `exited with status 1.*\(\d times since 0:0\d\)`, got)
		assert.Equal(t, 1, strings.Count(got, "exited with status"), got)
	}
}

func TestEndOfMemoryPressureIsTracedToTheEviction(t *testing.T) {
	run := tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand("{apiVersion: v1, kind: Pod, metadata: {name: hog}, spec: "+
		`{nodeName: worker-1, containers: [{name: c, image: polinux/stress, command: [stress, --vm, "1", --vm-bytes, 15850M]}]}}`),
		"6m true")
	assert.Regexp(t, `(?s)reports no MemoryPressure.*evicted by the kubelet`, explanationOf(t, run, "node/worker-1"))
}

func TestCommandsOfContainersAndProbesAreNotTheUsers(t *testing.T) {
	const container = `image: busybox, command: [sh, -c, "sleep 20; touch /tmp/ok; sleep 9999"], ` +
		`readinessProbe: {exec: {command: [cat, /tmp/ok]}}`
	run := tracedRun(t, "cluster: "+threeWorkers, "1s "+applyCommand(deploymentWith("web", container, "nodeName: worker-1")),
		"1m fault reboot worker-1 --for 10s", "3m true")
	got := explanationOf(t, run, "deployment/web")
	assert.Regexp(t, `(?s)has recovered.*▶ fault reboot.*earlier failure.*▶ fault reboot`, got)
	assert.NotRegexp(t, `▶ (touch|cat)`, got)
}

func TestFoldedRestartsKeepTheirBeginning(t *testing.T) {
	const container = `image: busybox, command: [sleep, "9999"], livenessProbe: {exec: {command: [nslookup, db.default.svc.cluster.local]}}`
	run := tracedRun(t, "cluster: "+threeWorkers, "1s kubectl create service clusterip db --tcp 80",
		"2s "+applyCommand(deploymentWith("web", container, "")), "30s kubectl delete service db", "5m true")
	assert.Regexp(t, `(?s)times since.*0:3\d.*Liveness probe failed.*no fault or command is known`, explanationOf(t, run, "pod/web"))
}

func TestUsersStaticPodIsListedAtTheStart(t *testing.T) {
	const files = `files: {worker-1: {/etc/kubernetes/manifests/agent.yaml: ` +
		`"{apiVersion: v1, kind: Pod, metadata: {name: agent}, spec: {containers: [{name: c, image: nginx}]}}"}}`
	run := simulatedRun(t, "cluster: "+threeWorkers+"\n"+files, nil, "1s true")
	assert.Contains(t, story.DescribeInitialState(run), "agent-worker-1 1/1 on worker-1")
}
