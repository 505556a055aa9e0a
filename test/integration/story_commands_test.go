package integration_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
)

func TestEffectsOfAStepAreListedAfterIt(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, nil,
		"1s kubectl create deployment web --image=nginx --replicas=2", "20s kubectl scale deployment web --replicas=5")
	assert.Regexp(t, `0:01 ReplicaSet \S+ scales from 0 to 2 pods\n`, got)
	assert.Regexp(t, `0:20 ReplicaSet \S+ scales from 2 to 5 pods\n`, got)
}

func TestWorkloadsWithOneNameInTwoNamespacesAreKeptApart(t *testing.T) {
	inTest := strings.Replace(workloadManifest("Deployment", "web", ""), "name: web", "name: web, namespace: test", 1)
	run := simulatedRun(t, "cluster: "+threeWorkers, []string{"{apiVersion: v1, kind: Namespace, metadata: {name: test}}",
		workloadManifest("Deployment", "web", ""), inTest, workloadManifest("Deployment", "api", "")},
		"10s kubectl scale deployment web api --replicas=4; kubectl -n test scale deployment web --replicas=3")

	scalings := map[string]string{}
	for _, entry := range story.BuildTimeline(run) {
		for _, line := range entry.Lines {
			if _, scaling, found := strings.Cut(line.Text, " scales "); found {
				scalings[entry.Who] = scaling
			}
		}
	}
	assert.Equal(t, map[string]string{"default/web": "from 1 to 4 pods", "test/web": "from 1 to 3 pods", "api": "from 1 to 4 pods"}, scalings)

	start := strings.Join(story.DescribeInitialState(run), "\n")
	assert.Contains(t, start, "\ndefault/web 1/1")
	assert.Contains(t, start, "\ntest/web 1/1")
	assert.Contains(t, start, "\napi 1/1")
}

func TestRollingUpdateDoesNotSeemToDeleteAllPodsAtOnce(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{workloadManifest("DaemonSet", "agent", "")},
		"10s kubectl rollout restart daemonset agent")
	assert.Regexp(t, `0:10 3 pods deleted by their controller, the last at 0:1[1-9]: `, got)
}

func TestRefusedPodsShareOneLine(t *testing.T) {
	got := simulatedTimeline(t, threeWorkers, []string{workloadManifest("Deployment", "web", "")},
		"5s kubectl create quota small --hard=pods=1", "10s kubectl scale deployment web --replicas=3")
	assert.Equal(t, 1, strings.Count(got, "exceeded quota"), got)
	assert.Regexp(t, `pods "web-\w+-\.\.\." is forbidden: exceeded quota.* \(\d+ times, last at \d:\d\d\)`, got)
}

func TestPodsThatAKubeletRejectsAreReported(t *testing.T) {
	run := tracedRun(t, "cluster: "+threeWorkers, "1s kubectl label node worker-1 disk=ssd",
		"2s echo '"+workloadManifest("Deployment", "web", "nodeSelector: {disk: ssd}")+"' | kubectl apply -f -",
		"10s kubectl label node worker-1 disk-", "20s ssh worker-1 sudo systemctl restart kubelet")
	assert.Regexp(t, `0:2\d web-\S+: rejected by the kubelet: Predicate NodeAffinity failed`, timelineOf(run))
	assert.Regexp(t, `(?s)rejected by the kubelet.*▶ .*systemctl restart kubelet`, explanationOf(t, run, "deployment/web"))
}

func TestRejectedPodsOfOneWorkloadShareOneLine(t *testing.T) {
	manifest := workloadManifest("Deployment", "web", "nodeName: worker-1, nodeSelector: {disk: ssd}")
	got := simulatedTimelineWith(t, "duration: 8s\ncluster: "+threeWorkers, nil, "1s echo '"+manifest+"' | kubectl apply -f -")
	assert.Equal(t, 1, strings.Count(got, "rejected by the kubelet"), got)
}

func TestPodThatIsDeletedRepeatedlyIsNamedOnce(t *testing.T) {
	manifest := workloadManifest("StatefulSet", "web", "nodeName: worker-1, nodeSelector: {disk: ssd}")
	timeline := func(manifest string) string {
		return simulatedTimelineWith(t, "duration: 4s\ncluster: "+threeWorkers, nil, "1s echo '"+manifest+"' | kubectl apply -f -")
	}
	assert.Regexp(t, `web-0 is deleted by its controller \(\d+ times, last at 0:0[34]\)`, timeline(manifest))

	parallel := strings.Replace(manifest, "spec: {", "spec: {replicas: 2, podManagementPolicy: Parallel, ", 1)
	assert.Regexp(t, `web-\d and web-\d are deleted by their controller \(\d+ times in total, last at 0:0[34]\)`, timeline(parallel))
}

func TestWaitIsNotShownAsTheValueOfTheSchedulersSetting(t *testing.T) {
	run := tracedRun(t, "cluster: "+threeWorkers,
		"1s echo '"+workloadManifest("Deployment", "web", "nodeSelector: {disk: ssd}")+"' | kubectl apply -f -", "5m true")
	assert.Regexp(t, `after 5 min \d+ s, per pod-max-in-unschedulable-pods-duration`, explanationOf(t, run, "deployment/web"))
}

func TestChangeOfEtcdMembershipIsReported(t *testing.T) {
	got := simulatedTimeline(t, "{controlPlanes: 3, workers: 1}", nil, "10s ssh cp-3 sudo kubeadm reset -f")
	assert.Contains(t, got, "cp-3 is removed from the member list: a quorum is now 2 of 2")
}

func TestNewEtcdMemberIsNotNamedLikeAnotherOnItsMachine(t *testing.T) {
	got := simulatedTimeline(t, "{controlPlanes: 3, workers: 1}", nil, "10s ssh cp-1 sudo etcdctl --cacert /etc/kubernetes/pki/etcd/ca.crt "+
		"--cert /etc/kubernetes/pki/etcd/server.crt --key /etc/kubernetes/pki/etcd/server.key "+
		"member add x --peer-urls=https://10.0.0.11:2382")
	assert.Regexp(t, `0:10 [0-9a-f]{12,} is added as a voting member: a quorum is now 3 of 4`, got)
}
