package judge_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/thorough"
	"ksim/internal/ui/cockpit"
)

// These are regression cases in which the UI once made a false statement. A command is typed at 10s, and the screen is
// checked at the given time. Only a sample of the cases runs unless KSIM_TESTS=all is set.
func TestUIStatementRegressions(t *testing.T) {
	const two, three = "{controlPlanes: 2, workers: 2}", "{controlPlanes: 3, workers: 3, zones: [a, b, c]}"
	for i, c := range []struct {
		cluster, command string
		at               time.Duration
		width            int
		sees, not        string // regular expressions that the screen must and must not match
	}{
		{three, "fault crash worker-1", time.Minute, 120, `2\d|3\d% of requests from users are failing`, "OK again"},
		{three, "fault crash role/worker cp-2 cp-3", time.Minute, 120, "API writes fail", "(?i)app.* run"},
		{three, "kubectl delete node worker-1", 12 * time.Second, 120, `in 0:4\d +web-\S+ .*(deleted|replaced)`, "taint"},
		{three, "ssh cp-2 rm /etc/kubernetes/pki/etcd/server.crt; fault kill etcd@cp-2", time.Minute, 200,
			"etcd on cp-2 does not start .*server.crt is missing", "was killed"},
		// the machine is still off at that time
		{three, "fault reboot cp-3 --for 3m", 11 * time.Second, 200, "cp-3 is shutting down", "down until"},
		{two, "ssh worker-2 systemctl stop containerd; fault crash cp-2", 15 * time.Second, 200,
			"API writes fail", "worker-2 becomes NotReady"}, // no API server can observe the change
		// one of the pods only returns with its machine
		{three, createDaemonSetScript + "fault crash worker-1", 110 * time.Second, 200, "2 pods down", "down until"},
		{"{workers: [{name: pool-of-a-cloud-with-long-names-x1k2}, {name: pool-of-a-cloud-with-long-names-p9qz}]}",
			"fault crash pool-of-a-cloud-with-long-names-x1k2", time.Minute, 80,
			`(?m)^ pool\S+x1k2 .*off(.|\n)*^ pool\S+p9qz `, ""},
		{"{workers: 2}", "fault pause cp-1 --for 60s", 20 * time.Second, 80,
			`etcd 0/1 !(.|\n)*cp-1 is paused until 1:10(.|\n)*in 0:50 +cp-1 resumes`, "never|reach each other"},
		{three, "ssh worker-1 systemctl stop containerd", 20 * time.Second, 80,
			`containerd on worker-1 is stopped(.|\n)*in 0:\d\d +worker-1 becomes NotReady`, "All is well"},
		{three, "ssh worker-1 systemctl stop kubelet", 20 * time.Second, 80, "kubelet on worker-1 is stopped", "All is well"},
		{three, "ssh cp-2 mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/", 10500 * time.Millisecond, 80,
			`in 0:0[0-2] +cp-\d takes over as scheduler`, "(waits|waiting|Pending:|still|ongoing|never) "},
		{three, "fault slow-disk cp-2 500ms; fault slow-disk cp-2 3s", 20 * time.Second, 80, "takes 3s", "takes 500ms"},
		{three, "kubectl taint nodes worker-1 a=b:NoExecute", 10 * time.Second, 120, "", `web-\S+ (stays|is stuck)`},
		{three, "ssh worker-1 systemctl stop containerd; fault partition cp-2 worker-2", time.Minute, 200,
			`start containerd \(a partial fix\)`, "pods are back"}, // the pods never stopped running
		{three, "fault isolate zone/b", 64 * time.Second, 120, "cp-2 and worker-2 are cut off", "stays|stuck"},
		{two, "fault slow-disk cp-1 500ms; sleep 60; ssh cp-2 mv /etc/kubernetes/manifests/etcd.yaml /root/",
			90 * time.Second, 200, "etcd on cp-2 does not run: API writes fail", ""},
		{two, "fault isolate cp-2; fault skew-clock cp-1 -5m", 15 * time.Second, 200, "every machine: API writes fail", ""},
		{three, "fault crash zone/b; sleep 60; fault full-disk cp-3", 80 * time.Second, 200,
			"cp-2 and worker-2 are off, and the disk on cp-3 is full: API writes fail", ""},
		{three, "fault crash worker-1; kubectl delete deployment web", 25 * time.Second, 200,
			"All requests from users are failing: the Service has no pods", ""},
		{three, "kubectl set image deployment web web=nginx:nonsense; sleep 60; ssh worker-2 reboot", 85 * time.Second, 200,
			"worker-2 is booting.*: .* from users are failing", "after kubectl"},
		{three, "kubectl delete deployment web --cascade=orphan; fault crash worker-1", 25 * time.Second, 200,
			"worker-1 has been off since 0:1.: .* from users are failing", "has no pods"},
		{three, "fault slow-disk cp-1 20ms; ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /tmp/", time.Minute,
			200, "The API server on cp-1 is not ready", "20ms:"},
		{three, "fault slow-disk cp-1 cp-2 20s", 45 * time.Second, 200, "An fsync on cp-1 and cp-2 takes 20s: no", ""},
		{three, "fault crash worker-1; fault isolate worker-2", 30 * time.Second, 200,
			"worker-1 has been off since 0:10, and worker-2 is cut off from every machine: .* from users are failing", ""},
		{three, "ssh cp-2 rm /etc/kubernetes/pki/etcd/server.crt; sleep 10; fault kill etcd@cp-2", 3 * time.Minute, 200,
			`server.crt is missing\): .*cp-2 is NotReady`, ""},
		{three, "fault slow-disk cp-2 500ms", 136 * time.Second, 200, "An fsync on cp-2 takes 500ms: the API server on", ""},
		{"{workers: 2}", "fault full-disk worker-1; fault partition worker-1 cp-1", 80 * time.Second, 200,
			`pods? down(.|\n)*worker-1 +1/1 Running +stopped`, `running but not ready|is evicted by|in \d:\d\d +worker-1 reports DiskPressure`},
	} {
		if i%thorough.BySuite(8, 2, 1) > 0 {
			continue
		}
		s, err := scenario.Parse(scenario.Source{Name: "told.yaml", Data: []byte(buildScenarioYAML(c.cluster, nil))})
		require.NoError(t, err)
		run, err := session.New(s, session.Options{Seed: 1})
		require.NoError(t, err)
		run.Advance(10*time.Second, neverStop)
		run.TypeCommand(c.command)
		run.Advance(c.at, neverStop)
		shown := strings.ReplaceAll(cockpit.RenderPlainText(run, c.width, 40), "\u00a0", " ")
		assert.Regexp(t, c.sees, shown, c.command)
		if c.not != "" {
			assert.NotRegexp(t, c.not, shown, c.command)
		}
		run.Close()
	}
}

// createDaemonSetScript is a script that creates a DaemonSet and waits for its pods.
const createDaemonSetScript = `echo '{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "agent"}, "spec": {
  "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}},
  "spec": {"containers": [{"name": "a", "image": "a"}]}}}}' | kubectl apply -f -; sleep 10; `

// These are regression cases in which the UI once made a false statement about a built-in scenario.
func TestUIStatementRegressionsInLibraryScenarios(t *testing.T) {
	for i, c := range []struct {
		scenario  string
		at        time.Duration
		sees, not string // regular expressions that the headline must and must not match
	}{
		// the end time must not include the next failure
		{"not-rebalanced", 3*time.Minute + 19*time.Second, "1 pod down until 6:47", ""},
		{"node-failure", 110 * time.Second, "3 pods down", "down until"}, // one of the pods is never replaced
		// a restart would save only half a minute, so it must not be advised
		{"back-in-time", 4 * time.Minute, "worker-1 is booting", "rollout restart"},
		{"graceful-reboot", 248500 * time.Millisecond, "broker has 1 of 2 pods", "All is well"},
		{"etcd-restore", 157 * time.Second, "2 of 2 pods .* until 5:02", "all is well"},
		{"planned-work", 385 * time.Second, "repair are failing until 6:40", "all is well"}, // other machines are repaired afterward
		{"expired-certificates", 450 * time.Second, "API server's certificate on cp-1 has expired: .*not replaced", ""},
		{"three-backups", 280 * time.Second, "All is well", ""},         // the ReplicaSet has adopted the restored pods
		{"learner", 104 * time.Second, "All is well", "can(not)? lose"}, // one of the etcd members is only a learner
	} {
		if i%thorough.BySuite(8, 2, 1) > 0 {
			continue
		}
		source, err := scenario.Builtin(c.scenario)
		require.NoError(t, err)
		s, err := scenario.Parse(source)
		require.NoError(t, err)
		run, err := session.New(s, session.Options{Seed: 1})
		require.NoError(t, err)
		run.Advance(c.at, neverStop)
		top := cockpit.Summarize(run).Headline
		assert.Regexp(t, c.sees, top, c.scenario)
		if c.not != "" {
			assert.NotRegexp(t, c.not, top, c.scenario)
		}
		run.Close()
	}
}

func TestForecastNamesTheNodeOfAPodThatARestoreLaterReplaces(t *testing.T) {
	j, err := newFactChecker(`ksim: 1
name: restore
duration: 2m
cluster: {workers: 2}
steps:
  - {at: 1s, run: kubectl cordon worker-2; kubectl run web --image nginx}
  - {at: 10s, on: cp-1, run: cd /etc/kubernetes/pki/etcd; etcdctl --cacert ca.crt --cert server.crt --key server.key snapshot save /root/db}
  - {at: 15s, run: kubectl delete pod web; kubectl cordon worker-1; kubectl run web --image nginx; sleep 15; kubectl uncordon worker-2}
  - at: 50s
    on: cp-1
    run: |
      mv /etc/kubernetes/manifests/*.yaml /root; sleep 40; rm -r /var/lib/etcd
      etcdutl snapshot restore /root/db --data-dir /var/lib/etcd; mv /root/*.yaml /etc/kubernetes/manifests`, 1)
	require.NoError(t, err)
	run, err := session.New(j.scenario, session.Options{Seed: 1})
	require.NoError(t, err)
	defer run.Close()
	run.Advance(25*time.Second, neverStop)
	assert.Contains(t, cockpit.RenderPlainText(run, 200, 40), "web is scheduled on worker-2")
}

func neverStop() bool { return false }
