package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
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

func TestWhyDoesNotBlameAnUnrelatedCommand(t *testing.T) {
	const (
		failover         = "fault kill kube-controller-manager@cp-1"
		label            = "kubectl label node worker-1 x=y"
		service          = "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}"
		traffic          = "traffic: [{name: users, service: web, every: 1s, from: admin}]"
		toleratesBriefly = "tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 10}],"
	)
	web := manyPods("web", 1, toleratesBriefly, "")
	withStorageLimit := strings.Replace(podOnWorker1("a", ""), "image:", "resources: {limits: {ephemeral-storage: 100Mi}}, image:", 1)
	statefulSet := strings.Replace(manyPods("db", 2, "", ""), "Deployment", "StatefulSet", 1)
	daemonSet := strings.NewReplacer("Deployment", "DaemonSet", "replicas: 1,", "").Replace(manyPods("agent", 1, "", ""))
	for _, c := range []struct {
		name, fields      string
		manifests, steps  []string
		object            string
		blamed, unrelated string
	}{
		{name: "a read during an outage", fields: traffic, manifests: []string{web, service},
			steps:  []string{"10s kubectl scale deploy web --replicas=0", "30s kubectl get nodes", "50s kubectl scale deploy web --replicas=1"},
			object: "traffic/users", blamed: "--replicas=1", unrelated: "kubectl get"},
		{name: "a repair after the recovery", fields: traffic, manifests: []string{web, service},
			steps: []string{"10s node=$(kubectl get pods -o jsonpath='{.items[0].spec.nodeName}'); fault crash $node; " +
				"sleep 75; fault start $node"},
			object: "traffic/users", blamed: "toleration", unrelated: "powered on"},
		{name: "a futile retry of the scheduler",
			steps:  []string{`10s kubectl run a --image nginx --overrides '{"spec":{"nodeSelector":{"x":"y"}}}'`, "20s fault crash worker-2"},
			object: "pod/a", blamed: "kubectl run", unrelated: "fault crash"},
		{name: "an old failover", steps: []string{"1s " + failover, "1m fault crash worker-{1..3}"},
			object: "controller/node-lifecycle-controller", blamed: "fault crash", unrelated: "fault kill"},
		{name: "a write that the previous leader has seen", manifests: []string{statefulSet},
			steps:  []string{"10s fault kill pod/db-1", "58s " + failover, "1m kubectl delete pod db-0"},
			object: "pod/db-0", blamed: failover, unrelated: "pod/db-1"},
		{name: "a failover during unfinished work", manifests: []string{web},
			steps:  []string{"10s kubectl scale deploy web --replicas=100", "12s " + failover},
			object: "deployment/web", blamed: "kubectl scale", unrelated: "fault kill"},
		{name: "a crash before a node is relabeled",
			steps:  []string{"1s fault crash worker-{1..3}", "2m kubectl label node cp-1 node.kubernetes.io/exclude-disruption=true"},
			object: "controller/node-lifecycle-controller", blamed: "kubectl label", unrelated: "fault crash"},
		{name: "the repair of another machine",
			steps:  []string{"1m fault partition cp-1 worker-1,worker-2", "150s fault heal worker-1", "151s fault heal worker-2"},
			object: "node/worker-1", blamed: "fault heal worker-1", unrelated: "fault heal worker-2"},
		{name: "a label before a failover", steps: []string{"10s fault crash worker-1", "90s " + label, "100s " + failover},
			object: "node/worker-1", blamed: "fault crash", unrelated: label},
		{name: "a label after a taint", manifests: []string{podOnWorker1("a", "")},
			steps: []string{"10s fault crash worker-1", "90s kubectl taint node worker-1 node.kubernetes.io/out-of-service:NoExecute",
				"91s kubectl cordon worker-1; " + label},
			object: "pod/a", blamed: "kubectl taint", unrelated: label},
		{name: "a write of another pod", manifests: []string{withStorageLimit, podOnWorker1("b", "")},
			steps: []string{"10s kubectl exec a -- dd if=/dev/zero of=/tmp/x bs=1M count=200",
				"11s kubectl exec b -- dd if=/dev/zero of=/tmp/x bs=1M count=50"},
			object: "pod/a", blamed: "kubectl exec a", unrelated: "kubectl exec b"},
		{name: "a label on an autoscaler", manifests: []string{web},
			steps:  []string{"1s kubectl autoscale deploy web --max=3", "30s kubectl label hpa web x=y", "165s kubectl scale deploy web --replicas=6"},
			object: "hpa/web", blamed: "kubectl autoscale", unrelated: "kubectl label"},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true},
				"duration: 3m\ncluster: "+threeWorkers+"\n"+c.fields, c.manifests, c.steps...)
			explanation := explanationOf(t, run, c.object)
			assert.Contains(t, explanation, c.blamed)
			assert.NotContains(t, explanation, c.unrelated)
		})
	}
	t.Run("a daemon pod on another node", func(t *testing.T) {
		run := simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true}, "duration: 2m\ncluster: "+threeWorkers,
			[]string{daemonSet}, "60s fault full-disk worker-1", "85s fault full-disk worker-2")
		for _, pod := range run.Pods {
			if pod.CreatedAt > run.Start {
				assert.Contains(t, explanationOf(t, run, pod.Name), "fault full-disk "+pod.Node)
			}
		}
	})
}

func TestWhyKeepsLostNodesApartAfterAFailoverOfTheControllerManager(t *testing.T) {
	run := tracedRun(t, "duration: 200s\ncluster: {topology: single, workers: 4}",
		"10s fault crash worker-1", "20s fault isolate worker-2", "2m fault kill kube-controller-manager@cp-1")
	assert.Contains(t, explanationOf(t, run, "node/worker-1"), "fault crash worker-1")
	assert.Contains(t, explanationOf(t, run, "node/worker-2"), "fault isolate worker-2")
}

func TestAStatusUpdateCountsAsTheLastHeartbeatIfTheLeaseIsOlder(t *testing.T) {
	const heartbeat = `kubectl patch node worker-1 --subresource status ` +
		`-p '{"status":{"conditions":[{"type":"Ready","status":"True","lastHeartbeatTime":"2030-01-01T00:00:00Z"}]}}'`
	run := tracedRun(t, "duration: 5m\ncluster: {topology: single, workers: 2}", "10s fault crash worker-1", "3m "+heartbeat)
	assert.Regexp(t, `3:00\.\d .* status of node/worker-1 updated`, explanationOf(t, run, "node/worker-1"))
}

// recoveryOf returns the part of an object's explanation that is about its recovery.
func recoveryOf(t *testing.T, run *story.RunRecord, object string) string {
	t.Helper()
	recovery, _, _ := strings.Cut(explanationOf(t, run, object), "the earlier failure")
	return recovery
}

func TestWhyTracesARecoveryToTheFileThatWasPutBack(t *testing.T) {
	for _, c := range []struct{ machine, file, restart, object string }{
		{"cp-1", "/etc/kubernetes/pki/apiserver.crt", "fault kill kube-apiserver@cp-1", "traffic/writes"},
		{"cp-1", "/etc/kubernetes/pki/etcd/server.key", "fault kill etcd@cp-1", "traffic/writes"},
		{"worker-1", "/var/lib/kubelet/config.yaml", "ssh worker-1 systemctl restart kubelet", "node/worker-1"},
		{"worker-1", "/usr/bin/containerd", "fault kill containerd@worker-1", "node/worker-1"},
		{"worker-1", "/etc/cni/net.d", "true", "node/worker-1"},
	} {
		t.Run(c.file, func(t *testing.T) {
			fix := "ssh " + c.machine + " mv /root/aside " + c.file
			run := tracedRun(t, "duration: 5m\ncluster: {topology: single, workers: 1}\ntraffic: [{name: writes, api: write, every: 1s}]",
				"1s ssh "+c.machine+" mv "+c.file+" /root/aside", "5s "+c.restart, "70s "+fix, "71s ssh "+c.machine+" touch /root/unrelated",
				"4m ! ssh "+c.machine+" journalctl -u kubelet | grep 'automatic restart'")
			assert.Contains(t, recoveryOf(t, run, c.object), fix)
		})
	}
}

func TestWhyTracesAQuorumToTheMemberThatCameBack(t *testing.T) {
	const manifest = " /etc/kubernetes/manifests/etcd.yaml"
	const fix = "ssh cp-1 sed -i s/--worse-dir/--data-dir/" + manifest
	run := tracedRun(t, "duration: 6m\ncluster: {controlPlanes: 3, workers: 1}\ntraffic: [{name: writes, api: write, every: 1s}]",
		"1s ssh cp-1 sed -i s/--data-dir/--bad-dir/"+manifest, "2s ssh cp-2 sed -i s/--data-dir/--bad-dir/"+manifest,
		"90s ssh cp-1 sed -i s/--bad-dir/--worse-dir/"+manifest, "3m "+fix)
	assert.Contains(t, recoveryOf(t, run, "etcdmember/cp-3"), fix)
	assert.Contains(t, recoveryOf(t, run, "traffic/writes"), fix)
	assert.NotContains(t, explanationOf(t, run, "pod/etcd-cp-2"), "kube-apiserver")
}

func TestWhyNamesTheSlowdownOrRepairThatMattered(t *testing.T) {
	for _, c := range []struct {
		object, blamed string
		steps          []string
	}{
		{"traffic/writes", "cp-1 20s", []string{"10s fault slow-disk cp-1 20ms", "1m fault slow-disk cp-1 20s"}},
		{"traffic/writes", "cp-1 10ms", []string{"10s fault slow-disk cp-1 20s", "1m fault slow-disk cp-1 10ms"}},
		{"traffic/writes", "fault heal", []string{"10s fault slow-disk cp-1 20s", "40s fault slow-disk cp-1 15s", "90s fault heal"}},
		{"node/worker-1", "cp-1 1ms", []string{"10s fault slow-link worker-1 cp-1 30s", "2m fault slow-link worker-1 cp-1 1ms"}},
		{"node/worker-1", "worker-1 -10m", []string{"10s fault skew-clock worker-1 -10m", "30s fault skew-clock worker-1 1s"}},
		{"node/worker-1", "fault heal", []string{"5s fault partition worker-1 cp-1", "2m fault heal; fault kill containerd@worker-1"}},
	} {
		run := tracedRun(t, "duration: 4m\ncluster: "+threeWorkers+"\ntraffic: [{name: writes, api: write}]", c.steps...)
		assert.Contains(t, recoveryOf(t, run, c.object), c.blamed, c.steps)
	}
	run := tracedRun(t, "duration: 1m\ncluster: {controlPlanes: 3, workers: 1}",
		"5s fault drop-link cp-3 cp-1 100%; fault drop-link cp-3 cp-2 100%")
	assert.Contains(t, explanationOf(t, run, "etcdmember/cp-3"), "fault drop-link")
}

func TestWhyTracesARecoveryToTheRenewedCertificate(t *testing.T) {
	run := tracedRun(t, "duration: 3m\ncluster: {workers: 1, certificateAge: 8759h58m}\ntraffic: [{name: reads, api: read}]",
		"2m ssh cp-1 kubeadm certs renew all")
	assert.Contains(t, recoveryOf(t, run, "traffic/reads"), "kubeadm certs renew")
}
