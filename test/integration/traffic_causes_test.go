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

// probedRun runs steps while worker-1 sends requests to the Service web, whose pods are on worker-2.
func probedRun(t *testing.T, steps ...string) *story.RunRecord {
	t.Helper()
	manifests := []string{manyPods("web", 2, "nodeSelector: {kubernetes.io/hostname: worker-2},", ""),
		"{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}"}
	return simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true},
		"duration: 4m\ncluster: "+threeWorkers+"\ntraffic: [{name: web, service: web}]", manifests, steps...)
}

// In each case, the first step is why requests fail, and the last one is why they recover.
func TestOutagesOfAServiceAreTracedToTheirSteps(t *testing.T) {
	for name, steps := range map[string][]string{
		"proxy cut off":        {"10s fault partition worker-1 cp-1", "20s kubectl rollout restart deploy web", "1m fault heal"},
		"proxy paused":         {"10s ssh worker-1 pkill -STOP kube-proxy", "20s kubectl delete pod -l app=web", "1m ssh worker-1 pkill -CONT kube-proxy"},
		"boot without the API": {"10s fault crash cp-1", "20s fault reboot worker-1 --for 1s", "80s fault start cp-1"},
		"Service deleted":      {"10s kubectl delete svc web", "30s kubectl expose deploy web --port 80"},
		"two outages in a row": {"10s fault partition worker-1 worker-2", "30s fault heal", "40s kubectl scale deploy web --replicas 0",
			"1m kubectl scale deploy web --replicas 2"},
	} {
		t.Run(name, func(t *testing.T) {
			commandOf := func(step string) string { return strings.TrimPrefix(strings.SplitN(step, " ", 2)[1], "ssh worker-1 ") }
			recovery, failure, found := strings.Cut(explanationOf(t, probedRun(t, steps...), "traffic/web"), "the earlier failure")
			require.True(t, found, recovery)
			assert.Contains(t, failure, commandOf(steps[0]))
			assert.Contains(t, recovery, commandOf(steps[len(steps)-1]))
		})
	}
}

func TestAFailedRequestIsNotTracedToALaterFault(t *testing.T) {
	run := probedRun(t, "10s kubectl delete pod -l app=web --wait=false", "13s fault crash cp-1")
	assert.NotContains(t, explanationOf(t, run, "traffic/web"), "fault crash")
}

func TestARuleThatDropsRequestsIsNotCalledMissing(t *testing.T) {
	run := probedRun(t, `10s kubectl patch svc web -p '{"spec":{"internalTrafficPolicy":"Local"}}'`)
	assert.Contains(t, timelineOf(run), "(no local endpoints on worker-1)")
}

func TestPausingAProbeIsNoFailureOfItsTarget(t *testing.T) {
	run := probedRun(t, "10.0005s fault pause worker-1 --for 30s")
	assert.Contains(t, timelineOf(run), "(the sender, worker-1, was paused)")
	assert.Contains(t, explanationOf(t, run, "traffic/web"), "worker-1 is frozen")
}

func TestWhyKnowsAProbeWithoutFailures(t *testing.T) {
	run := probedRun(t, "1s date")
	_, err := run.Explain("traffic/web", run.Duration, false)
	assert.ErrorContains(t, err, "requests succeeded")
}

func TestAnHPAThatUndoesAManualScaleIsTracedToIt(t *testing.T) {
	run := tracedRun(t, "duration: 2m\ncluster: "+threeWorkers,
		"1s kubectl create deploy web --image nginx; kubectl autoscale deploy web --min 2 --max 3", "1m kubectl scale deploy web --replicas 6")
	assert.Contains(t, explanationOf(t, run, "deployment/web"), "kubectl scale")
}

func TestAnUnboundClaimIsNotTracedToAVolumeThatDoesNotMatch(t *testing.T) {
	const spec = "accessModes: [ReadWriteOnce], storageClassName: "
	run := tracedRun(t, "duration: 22s\ncluster: "+threeWorkers,
		"1s echo '{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {"+spec+
			"a, resources: {requests: {storage: 1Gi}}}}' > claim.yaml; kubectl apply -f claim.yaml",
		"20s echo '{apiVersion: v1, kind: PersistentVolume, metadata: {name: other}, spec: {"+spec+
			"b, capacity: {storage: 1Gi}, hostPath: {path: /x}}}' > volume.yaml; kubectl apply -f volume.yaml")
	assert.Contains(t, explanationOf(t, run, "persistentvolumeclaim/data"), "claim.yaml")
}

func TestACommandThatTimesOutRepairsNothing(t *testing.T) {
	const curl = "kubectl exec client -- curl -s -m 4 web; true"
	run := probedRun(t, `1s kubectl run client --image nginx -l app=web --overrides '{"spec":{"nodeName":"worker-3"}}'`,
		"20s fault crash worker-2", "22s for i in 1 2 3 4 5 6; do "+curl+"; done")
	explanation := explanationOf(t, run, "traffic/web")
	assert.Contains(t, explanation, "worker-2 is NotReady")
	assert.NotContains(t, explanation, "curl")
}

func TestAStaleRuleIsNotBlamedIfTheCurrentOneFailsToo(t *testing.T) {
	run := probedRun(t, `0s kubectl run local --image nginx -l app=web --overrides '{"spec":{"nodeName":"worker-1"}}'`,
		`20s kubectl patch svc web -p '{"spec":{"internalTrafficPolicy":"Local"}}'`, "30s ssh worker-1 pkill -STOP kube-proxy",
		"40s kubectl delete pod local")
	explanation := explanationOf(t, run, "traffic/web")
	assert.Contains(t, explanation, "kubectl delete pod local")
	assert.NotContains(t, explanation, "kube-proxy")
}

func TestAnOutageLastsWhileARareEndpointIsDead(t *testing.T) {
	manifests := []string{manyPods("web", 15, "", ""),
		"{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}"}
	// Without a control plane, the endpoint is never removed.
	run := simulatedRunWith(t, runner.Options{OmitEvents: true},
		"duration: 60m\ncluster: {workers: 15}\ntraffic: [{name: web, service: web}]", manifests, "5s fault crash cp-1",
		"10s for i in $(seq 10); do fault partition worker-1 worker-2; sleep 120; fault heal; sleep 200; done")
	require.NotEmpty(t, run.Traffic[0].Outages)
	for _, outage := range run.Traffic[0].Outages {
		sinceCut := (outage.To - 10*time.Second) % (320 * time.Second)
		assert.InDelta(t, 120, sinceCut.Seconds(), 2, "the outage from %s", outage.From)
	}
}

func TestAProbeSaysWhereItsNameLookupIsNotModeled(t *testing.T) {
	const wipe = "ssh cp-1 'mkdir m; mv /etc/kubernetes/manifests/* m; sleep 40; rm -r /var/lib/etcd; mv m/* /etc/kubernetes/manifests'"
	for _, c := range []struct{ step, notice, cause string }{
		{wipe, "from etcd's replaced data", "mv m/etcd.yaml"},
		{`kubectl patch svc web -p '{"spec":{"type":"ExternalName","externalName":"x.test"}}'`, "has no cluster IP", "kubectl patch"},
	} {
		run := probedRun(t, "10s "+c.step)
		assert.Contains(t, fmt.Sprint(run.Unmodeled), c.notice)
		assert.Contains(t, explanationOf(t, run, "traffic/web"), c.cause)
	}
}

func TestARequestThatIsLostWithItsSenderIsNotStillWaiting(t *testing.T) {
	run := probedRun(t, "10.0005s fault crash worker-1")
	assert.NotContains(t, run.TrafficSummary(&run.Traffic[0]), "waiting")

	run = probedRun(t, "10s fault crash worker-2", "15s fault crash worker-1")
	assert.Contains(t, run.TrafficSummary(&run.Traffic[0]), "still waiting for an answer when worker-1 lost power")
}

func TestARuleThatIsMissingAfterABootIsTracedToTheBoot(t *testing.T) {
	run := probedRun(t, "5s kubectl annotate svc web x=y", "10s fault reboot worker-1")
	assert.NotContains(t, explanationOf(t, run, "traffic/web"), "annotate")
	assert.Regexp(t, `none were sent from 0:10 to 2:\d\d: worker-1 has no power or is booting`, run.TrafficSummary(&run.Traffic[0]))
}

func TestFailuresBehindAHangingRequestAreExplained(t *testing.T) {
	manifests := []string{manyPods("web", 2, "nodeSelector: {kubernetes.io/hostname: worker-2},", ""),
		"{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}"}
	run := simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true},
		"duration: 2m\ncluster: "+threeWorkers+"\ntraffic: [{name: web, service: web, timeout: 5m}]", manifests, "10s fault crash worker-2")
	assert.Contains(t, run.TrafficSummary(&run.Traffic[0]), "still waiting for an answer at the end, since 0:10")
	assert.Contains(t, explanationOf(t, run, "traffic/web"), "fault crash worker-2")
}

func TestTheRestartOfAVictimIsNotTheRepair(t *testing.T) {
	run := tracedRun(t, "duration: 7m\ncluster: {controlPlanes: 3, workers: 1}\ntraffic: [{name: reads, api: read}]",
		"1m fault crash cp-2 cp-3", "5m fault start cp-2 cp-3")
	recovery, _, _ := strings.Cut(explanationOf(t, run, "traffic/reads"), "the earlier failure")
	assert.Contains(t, recovery, "fault start")
	assert.NotContains(t, recovery, "CrashLoopBackOff")
}

func TestTheEndOfACrashLoopIsTracedToTheFix(t *testing.T) {
	const manifest = " /etc/kubernetes/manifests/kube-apiserver.yaml"
	run := tracedRun(t, "duration: 7m\ncluster: {workers: 1}\ntraffic: [{name: reads, api: read}]",
		"1m ssh cp-1 sed -i s/--etcd-servers/--broken/"+manifest, "4m ssh cp-1 sed -i s/--broken/--etcd-servers/"+manifest)
	recovery, _, _ := strings.Cut(explanationOf(t, run, "traffic/reads"), "the earlier failure")
	assert.Contains(t, recovery, "s/--broken/--etcd-servers/")
}

func TestAnOutageEndsSoonAfterItsRareEndpointIsRemoved(t *testing.T) {
	manifests := []string{manyPods("web", 12, "", ""),
		"{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}"}
	run := simulatedRunWith(t, runner.Options{OmitEvents: true},
		"duration: 9m\ncluster: {workers: 12}\ntraffic: [{name: web, service: web, every: 5s}]", manifests,
		"5s fault crash cp-1", "10s fault crash worker-3", "6m fault start cp-1")
	require.Len(t, run.Traffic[0].Outages, 1)
	assert.False(t, run.Traffic[0].Outages[0].Ongoing)
}
