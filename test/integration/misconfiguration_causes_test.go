package integration_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
)

// The commands of each case run at 0:10, 0:15 and 1:30. The last one is the repair.
func TestMistakesOnMachinesAreTracedToTheirCommands(t *testing.T) {
	onAll := func(command string) string { return "for n in 1 2 3; do ssh cp-$n '" + command + "'; done" }
	const single, stacked = "{controlPlanes: 1, workers: 1}", "{controlPlanes: 3, workers: 1}"
	for name, c := range map[string]struct {
		cluster, object           string
		commands                  [3]string
		wantFailure, wantRecovery string
	}{
		"one of two firewall rules": {single, "node/worker-1", [3]string{
			"ssh worker-1 iptables -A OUTPUT -p tcp --dport 6443 -j DROP",
			"ssh worker-1 iptables -A INPUT -p tcp --dport 23 -j DROP",
			"ssh worker-1 'iptables -F OUTPUT; iptables -F INPUT'"}, "--dport 6443", "iptables -F OUTPUT [on worker-1]"},
		"firewalls between etcd members": {stacked, "traffic/api", [3]string{
			onAll("iptables -A INPUT -p tcp --dport 2380 -j DROP"), "true", onAll("iptables -F")}, "--dport 2380", "iptables -F"},
		"firewalls behind the balancer": {stacked, "traffic/api", [3]string{
			onAll("iptables -A INPUT -p tcp --dport 6443 -j DROP"), "true", onAll("iptables -F")}, "--dport 6443", "iptables -F"},
		"a mistake that waits for a restart": {single, "node/worker-1", [3]string{
			"ssh worker-1 sed -i s/ca.crt/ca.pem/ /var/lib/kubelet/config.yaml",
			"ssh worker-1 systemctl restart kubelet",
			"ssh worker-1 sed -i s/ca.pem/ca.crt/ /var/lib/kubelet/config.yaml"}, "s/ca.crt/ca.pem/", "s/ca.pem/ca.crt/"},
		"wrong port in the balancer": {stacked, "traffic/api", [3]string{
			"ssh lb-1 sed -i /server/s/6443/6444/ /etc/haproxy/haproxy.cfg",
			"ssh lb-1 systemctl restart haproxy",
			"ssh lb-1 'sed -i s/6444/6443/ /etc/haproxy/haproxy.cfg; systemctl restart haproxy.service'"}, "s/6443/6444/", "haproxy.service"},
		"wrong port of etcd": {single, "traffic/api", [3]string{
			"ssh cp-1 sed -i s/:2379/:2399/ /etc/kubernetes/manifests/kube-apiserver.yaml", "true",
			"ssh cp-1 sed -i s/:2399/:2379/ /etc/kubernetes/manifests/kube-apiserver.yaml"}, "s/:2379/:2399/", "s/:2399/:2379/"},
		"a certificate without the balancer's name": {stacked, "traffic/api", [3]string{
			onAll("mv /etc/kubernetes/pki/apiserver.* /root"), onAll("kubeadm init phase certs apiserver"),
			onAll("mv /root/apiserver.* /etc/kubernetes/pki")}, "kubeadm init phase", "mv /root/apiserver.crt"},
		"wrong CA of etcd's peers": {stacked, "traffic/api", [3]string{
			onAll("sed -i /peer-trusted/s/ca.crt/server.crt/ /etc/kubernetes/manifests/etcd.yaml"), "true",
			onAll("sed -i /peer-trusted/s/server.crt/ca.crt/ /etc/kubernetes/manifests/etcd.yaml")}, "s/ca.crt/server", "s/server.crt/ca"},
		"a harmless rule and slow disks": {stacked, "traffic/api", [3]string{
			onAll("iptables -A INPUT -p tcp --dport 2380 -m conntrack --ctstate NEW -j DROP"),
			"fault slow-disk cp-1 cp-2 cp-3 5s", "fault heal"}, "fault slow-disk", "fault heal"},
		"a harmless restart during a repair": {stacked, "traffic/api", [3]string{
			"fault crash lb-1", "true", "fault start lb-1; sleep 3; ssh cp-3 pkill -9 etcd"}, "fault crash lb-1", "fault start lb-1"},
		"a harmless edit after a harmful one": {single, "node/worker-1", [3]string{
			"ssh worker-1 mv /etc/kubernetes/pki/ca.crt /root",
			"ssh worker-1 'echo >> /var/lib/kubelet/config.yaml; systemctl restart kubelet'",
			"ssh worker-1 mv /root/ca.crt /etc/kubernetes/pki"}, "mv /etc/kubernetes/pki/ca.crt", "mv /root/ca.crt"},
		"a harmless edit while the runtime is down": {single, "node/worker-1", [3]string{
			"ssh worker-1 'systemctl mask containerd; systemctl stop containerd'",
			"ssh worker-1 'echo >> /var/lib/kubelet/config.yaml; systemctl restart kubelet'",
			"ssh worker-1 'systemctl unmask containerd; systemctl start containerd'"}, "stop containerd", "start containerd"},
		"an etcd member with two faults": {stacked, "traffic/api", [3]string{
			"fault crash cp-1; fault crash cp-2; fault partition cp-1 cp-3", "fault start cp-1", "fault heal"}, "fault partition", "fault heal"},
	} {
		t.Run(name, func(t *testing.T) {
			run := simulatedRunWith(t, runner.Options{OmitEvents: true, AllEvents: true},
				"duration: 4m\ncluster: "+c.cluster+"\ntraffic: [{name: api, api: write}]", nil,
				"10s "+c.commands[0], "15s "+c.commands[1], "90s "+c.commands[2])
			recovery, failure, found := strings.Cut(explanationOf(t, run, c.object), "the earlier failure")
			require.True(t, found, recovery)
			assert.Contains(t, failure, c.wantFailure)
			assert.Contains(t, recovery, c.wantRecovery)
		})
	}
}

func TestTheDeletionOfANetworkPolicyExplainsARecovery(t *testing.T) {
	const denyAll = "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}"
	run := probedRun(t, "10s (echo ---; echo '"+denyAll+"') | kubectl apply -f -", "1m kubectl delete netpol deny")
	assert.Contains(t, explanationOf(t, run, "traffic/web"), "kubectl delete netpol deny")
}

func TestACrashLoopIsNoChangeOfState(t *testing.T) {
	run := probedRun(t, "10s ssh worker-3 'rm /var/lib/kubelet/config.yaml; systemctl restart kubelet'")
	assert.NotContains(t, explanationOf(t, run, "node/worker-3"), "has changed since")
}

func TestARenewedCertificateIsNotBlamedForAClientWithoutItsCA(t *testing.T) {
	run := probedRun(t, "10s ssh worker-3 'sed -i /certificate-authority-data/d /etc/kubernetes/kubelet.conf; systemctl restart kubelet'",
		"20s ssh cp-1 kubeadm certs renew apiserver")
	assert.Contains(t, explanationOf(t, run, "node/worker-3"), "systemctl restart kubelet")
}
