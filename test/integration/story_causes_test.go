package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/layout"
	"ksim/internal/report/story"
)

// diagnosisOf returns the effects at the end of a run, one per line, each followed by the faults that cause it.
func diagnosisOf(run *story.RunRecord) string {
	var text strings.Builder
	effects, _ := story.Diagnose(run, run, true)
	for _, effect := range effects {
		text.WriteString(effect.TextWithReason())
		for _, cause := range effect.Causes {
			text.WriteString(" <- " + cause.What)
		}
		text.WriteString("\n")
	}
	return text.String()
}

func TestWhyBlamesAPartitionThatPrecedesACrashOnlyIfItCutOffTheKubelet(t *testing.T) {
	for _, c := range []struct {
		name, cluster, blamed string
		steps                 []string
	}{
		{"only API server", "{}", "fault partition", []string{"10s fault partition worker-1 cp-1", "30s fault crash worker-1"}},
		{"balancer", "{controlPlanes: 3}", "fault partition", []string{"10s fault partition worker-1 lb-1", "12s fault crash worker-1"}},
		{"unused link", "{}", "fault crash", []string{"10s fault partition worker-1 worker-2", "30s fault crash worker-1"}},
		{"healed", "{}", "fault crash", []string{"10s fault partition worker-1 cp-1", "15s fault crash worker-1", "20s fault heal"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := tracedRun(t, "duration: 90s\ncluster: "+c.cluster, c.steps...)
			assert.Contains(t, explanationOf(t, run, "node/worker-1"), c.blamed)
		})
	}
}

func TestWhyEndsAtAnExpiredCertificate(t *testing.T) {
	run := tracedRun(t, "duration: 4m\ncluster: {workers: 1, certificateAge: 8759h57m}", "3m ssh worker-1 systemctl restart kubelet")
	assert.Regexp(t, "certificate of system:kube-controller-manager on cp-1 has expired.*\n$",
		explanationOf(t, run, "lease/kube-controller-manager"))
	assert.Regexp(t, "fails to renew its Lease.*\n.*the certificate of the API server has expired.*\n$",
		explanationOf(t, run, "lease/worker-1"))
}

func TestWhyTracesARejectedCertificateToTheClock(t *testing.T) {
	run := tracedRun(t, "duration: 2m\ncluster: {workers: 2}",
		"20s fault skew-clock worker-1 9000h", "30s ssh worker-1 systemctl restart kubelet")
	assert.Contains(t, explanationOf(t, run, "node/worker-1"), "fault skew-clock worker-1")
}

func TestAClockThatIsFarBehindIsACause(t *testing.T) {
	run := tracedRun(t, "duration: 90s\ncluster: {workers: 1}", "20s fault skew-clock cp-1 -9000h")
	assert.Contains(t, diagnosisOf(run), "no scheduler is active <- the clock on cp-1 is off")
	assert.Contains(t, explanationOf(t, run, "lease/kube-scheduler"), "fault skew-clock cp-1")
	assert.Contains(t, timelineOf(run), "as not yet valid; the clock is behind on cp-1")
}

func TestWhyNamesAClusterIDMismatch(t *testing.T) {
	const etcdctl = "etcdctl --cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key " +
		"--endpoints https://127.0.0.1:2379"
	const restore = "for m in etcd-1 etcd-2; do ssh $m '" + etcdctl + " snapshot save s.db'; done; " +
		"for m in etcd-1 etcd-2; do ssh $m 'systemctl stop etcd; rm -r /var/lib/etcd; " +
		"etcdutl snapshot restore s.db --data-dir /var/lib/etcd " +
		"--name $(hostname) --initial-advertise-peer-urls https://$(hostname):2380 --initial-cluster-token new " +
		"--initial-cluster etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380,etcd-3=https://etcd-3:2380; " +
		"systemctl start etcd' & done; wait"
	run := tracedRun(t, "duration: 2m\ncluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 1}", "10s "+restore)
	assert.Regexp(t, "(?s)cluster ID mismatch.*systemctl start etcd", explanationOf(t, run, "etcdmember/etcd-3"))
}

func TestWhyReachesTheFaultAfterQuorumIsLost(t *testing.T) {
	run := tracedRun(t, "duration: 1m\ncluster: {controlPlanes: 3, workers: 1}", "10s fault crash cp-2 cp-3")
	assert.Contains(t, explanationOf(t, run, "pod/etcd-cp-1"), "fault crash cp-2 cp-3")
	assert.Regexp(t, "(?s)is still Ready in the API.*fault crash cp-2 cp-3", explanationOf(t, run, "node/cp-2"))
}

func TestWhyDoesNotBlameTheStartOfTheCluster(t *testing.T) {
	run := tracedRun(t, "duration: 30s\ncluster: {workers: 1}", "1s true")
	text := explanationOf(t, run, "lease/worker-1")
	assert.Contains(t, text, "no fault or command is known to have caused this")
	assert.NotContains(t, text, "powered on")
}

func TestWhyExplainsTheMissingPodsOfADeployment(t *testing.T) {
	run := tracedRun(t, "duration: 7m\ncluster: {workers: 2}",
		"1s kubectl create deployment web --image nginx --replicas 2", "20s fault crash worker-1",
		"90s kubectl scale deployment web --replicas 3")
	for at, want := range map[time.Duration]string{ // any order: the cases are independent
		30 * time.Second: "has 1 pod that does not work.*worker-1 loses power",
		2 * time.Minute:  "has 1 pod that does not work.*worker-1 is NotReady.*worker-1 loses power",
		7 * time.Minute:  "^ *6:.*worker-1 is NotReady.*worker-1 loses power",
	} {
		explanation, err := run.Explain("deployment/web", at, false)
		require.NoError(t, err)
		var text strings.Builder
		explanation.Write(&text, run, story.Style{Width: 300})
		assert.Regexp(t, "(?s)"+want, text.String())
	}
}

func TestWhySaysThatNothingReplacesADeletedPod(t *testing.T) {
	run := tracedRun(t, "duration: 1m\ncluster: {workers: 1}", "1s kubectl create deployment web --image nginx",
		"10s ssh cp-1 mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/", "40s kubectl delete pod -l app=web")
	assert.Regexp(t, "(?s)no controller manager is active to replace web-.*kubectl delete pod", explanationOf(t, run, "deployment/web"))
}

func TestAHealedFaultHasEndedEvenIfAnotherMachineHasTheSameKind(t *testing.T) {
	run := simulatedRun(t, "duration: 80010ms\ncluster: {workers: 3}", nil,
		"10s fault isolate worker-1", "70s fault isolate worker-2", "80s fault heal worker-1")
	assert.Contains(t, diagnosisOf(run), "worker-1 is NotReady after an earlier fault (at 0:10)")
}

func TestALostVirtualIPIsTracedToItsCommand(t *testing.T) {
	const command = "ssh cp-1 mv /etc/kubernetes/manifests/kube-vip.yaml /root/"
	run := simulatedRun(t, "duration: 40s\ncluster: {controlPlanes: 1, workers: 1, loadBalancer: {kind: kube-vip}}", nil, "10s "+command)
	assert.Regexp(t, "the API is unreachable at .* after "+command, diagnosisOf(run))
}

func TestTheLongestOutageLeavesOutAPauseOfTheProbe(t *testing.T) {
	run := simulatedRun(t, "duration: 2m\ncluster: {workers: 2}\n"+
		"traffic: [{name: reads, api: read, from: worker-1, every: 1s, timeout: 1s}]",
		nil, "10500ms fault isolate worker-1", "15500ms fault heal", "40500ms fault pause worker-1 --for 40s")
	summary := strings.ReplaceAll(run.TrafficSummary(&run.Traffic[0]), layout.NBSP, " ")
	assert.Regexp(t, `longest outage \d(\.\d)? s; none were sent from 0:40 to 1:20`, summary)
}

func TestAlarmsAreReportedByMember(t *testing.T) {
	const etcdctl = "etcdctl --endpoints https://cp-1:2379 --cacert /etc/kubernetes/pki/etcd/ca.crt " +
		"--cert /etc/kubernetes/pki/etcd/server.crt --key /etc/kubernetes/pki/etcd/server.key "
	timeline := simulatedTimelineWith(t, "duration: 50s\ntraffic: [{name: writes, api: write}]\n"+
		"cluster: {controlPlanes: 3, workers: 1, flags: {etcd: {quota-backend-bytes: 4194304}}}", nil,
		`10s head -c 400000 /dev/zero | tr '\0' x > d; for i in $(seq 1 20); do kubectl create configmap r-$i --from-file=d || break; done`,
		"20s "+etcdctl+"del --prefix /registry/configmaps/default/r-",
		"30s "+etcdctl+"compact $("+etcdctl+"endpoint status -w json | jq '.[0].Status.header.revision'); "+etcdctl+"defrag",
		"40s "+etcdctl+"alarm disarm")
	assert.Regexp(t, `0:40 cp-1..3 have their alarm NOSPACE disarmed\n0:40 cp-2 and cp-3 raise the alarm NOSPACE`, timeline)
	assert.NotContains(t, timeline, " times")
}

func TestARolledBackUpgradeIsReported(t *testing.T) {
	timeline := simulatedTimelineWith(t, "duration: 7m\ncluster: {kubernetes: v1.35, workers: 1}", nil,
		"1s ssh cp-1 'sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update; "+
			"apt-get install -y --allow-change-held-packages kubeadm'",
		"30s ssh cp-1 kubeadm upgrade apply --yes v1.36.0 | tail -1 &", "45s ssh cp-1 systemctl stop kubelet")
	assert.Contains(t, timeline, "kubeadm fails to upgrade etcd, and restores the old manifests")
}
