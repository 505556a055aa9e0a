package main

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// The suggested repair command is one that a Kubernetes operator would use, and it restores the cluster to health.
func TestSuggestedFixRepairsCluster(t *testing.T) {
	for _, c := range []struct {
		scenario, does, after, advises string
		quick                          bool
	}{
		{"", "fault crash worker-1", "2m", "fault start worker-1", true},
		{"", "fault crash cp-1 cp-2", "50s", "fault start cp-1 cp-2", false},
		{"", "fault pause etcd@cp-2 etcd@cp-3 --for 60s", "10s", "", true},
		{"", "kubectl create deployment crashes --image busybox -- sh -c 'sleep 30; exit 1'", "170s", "", true}, // no repair lasts
		{"", "kubectl create job once --image busybox -- sleep 180; fault crash cp-1 cp-2", "50s", "fault start cp-1 cp-2", true},
		{"", "fault isolate zone/a", "2m", "fault heal", false},
		{"", "fault slow-disk etcd/leader 2s", "20s", "fault heal", false},
		{"", "ssh worker-1 systemctl stop kubelet", "1m", "ssh worker-1 systemctl start kubelet", false},
		{"", "kubectl set image deployment web web=nginx:nowhere", "1m", "kubectl rollout undo deployment web", false},
		{"", "kubectl cordon worker-1 worker-2 worker-3; kubectl scale deployment web --replicas=5", "1m",
			"kubectl uncordon worker-1 worker-2 worker-3", false},
		{"", "ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/", "1m",
			"ssh cp-1 mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/", false},
		{"no-space@4:00", "kubectl delete configmap report-1 report-2 report-3", "5s", "etcdctl alarm disarm", false},
		{"expired-certificates@7:30", "", "", "kubeadm certs renew all", false},
		{"", "kubectl create pdb web --selector app=web --min-available 3; kubectl drain worker-1 --ignore-daemonsets", "20s",
			"kubectl scale deployment web --replicas=4", true},
	} {
		if !c.quick && !thorough.FullSuiteEnabled() {
			continue
		}
		t.Run(c.scenario+c.does, func(t *testing.T) {
			loaded, err := cli.LoadScenarioArgs([]string{cmp.Or(c.scenario, "playground")})
			require.NoError(t, err)
			f, err := session.New(loaded[0].Scenario, session.Options{Seed: 1})
			require.NoError(t, err)
			defer f.Close()
			f.Advance(loaded[0].ParsedArg.StartAt, neverStopCondition)
			if c.does != "" {
				f.TypeCommand(c.does)
				after, err := time.ParseDuration(c.after)
				require.NoError(t, err)
				f.Advance(f.Now()+after, neverStopCondition)
			}
			for !f.PrecomputeWhileIdle(f.Now(), neverStopCondition) {
				continue
			}
			if c.advises == "" {
				assert.Nil(t, f.RepairAdvice)
				return
			}
			require.NotNil(t, f.RepairAdvice)
			assert.Contains(t, f.RepairAdvice.Command, c.advises)
		})
	}
}
