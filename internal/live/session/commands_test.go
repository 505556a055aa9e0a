package session

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Read-only commands do not start a new branch. Any command that may change something does, even when it is nested in a
// script.
func TestCommandsAreClassifiedByEffect(t *testing.T) {
	for _, command := range []string{
		"k get pods -A -owide", "kubectl -n kube-system logs etcd-cp-1 --tail 5", "kubectl get -f web.yaml",
		"kubectl get po | grep web | wc -l", "ssh worker-1 journalctl -u kubelet -n 20", "sudo systemctl status kubelet",
		"kubectl logs $(kubectl get pod -o name | head -1) 2>/dev/null", `ssh cp-1 "cat /etc/hosts; ls -l | tail -2"`,
		"ETCDCTL_API=3 etcdctl --endpoints https://cp-1:2379 endpoint status -w table", "kubectl config view",
	} {
		assert.Equal(t, commandReadsOnly, classifyShellScript(command), command)
	}
	for _, command := range []string{
		"kubectl get pods -w", "kubectl get pods -A --watch | grep web", "kubectl logs -f web",
		"ssh cp-1 journalctl -fu etcd", "tail -f /var/log/syslog", "watch -n 1 kubectl get pods",
		"journalctl -f", "kubectl get --watch pods",
	} {
		assert.Equal(t, commandStreamsChanges, classifyShellScript(command), command)
	}
	for _, command := range []string{
		"", "kubectl delete pod web", "kubectl get pods > pods.txt", "kubectl get pods | xargs kubectl delete pod",
		"ssh cp-1", "echo $(kubectl delete pod web)", "kubectl get pods; reboot", "kubectl get pods &", "sed -i s/a/b/ f",
		"sort -o f f", "ssh cp-1 'systemctl restart kubelet'", "kubectl config use-context x", "unheard-of", "cd /tmp", "a=1",
		"while true; do kubectl get pods; done", "ssh -t cp-1 cat f", "cat f | tee g",
		"kubectl rollout restart deployment web", "kubectl delete pod web --watch", "journalctl --rotate",
		"awk '{\n print > \"f\" }' g",
		"fault heal", "kubectl get pods -w; kubectl delete pod web", "find / -delete",
		"ip link set eth0 down", "if true", "watch rm f",
	} {
		assert.Equal(t, commandMutates, classifyShellScript(command), command)
	}
}
