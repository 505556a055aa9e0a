package integration_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/scenario/runner"
)

func TestClientsOfAHeadlessServiceUseAllOfItsAddresses(t *testing.T) {
	pod := func(name, app, node string) string {
		return "{apiVersion: v1, kind: Pod, metadata: {name: " + name + ", labels: {app: " + app + "}}, spec: {hostname: " + name +
			", subdomain: web, nodeName: " + node + ", containers: [{name: c, image: nginx}]}}"
	}
	manifests := []string{pod("client", "client", "worker-1"), pod("a", "web", "worker-2"), pod("b", "web", "worker-3"),
		"{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {clusterIP: None, selector: {app: web}, ports: [{port: 80}]}}"}
	const requests = "for i in $(seq 12); do kubectl exec client -- curl -s -m 2 -o /dev/null -w '%{http_code} ' web; done"
	run := simulatedRunWith(t, runner.Options{OmitEvents: true}, "duration: 1m\ncluster: "+threeWorkers, manifests,
		"1s kubectl run tools --image busybox -- sleep 3600",
		"5s "+requests+" >/dev/null; kubectl logs a | grep -c GET; kubectl logs b | grep -c GET",
		"10s kubectl exec client -- getent hosts web | wc -l",
		"15s kubectl exec tools -- nslookup $(kubectl get pod a -o jsonpath={.status.podIP})",
		"16s kubectl exec client -- getent hosts 1-2-3-4.default.pod 1-2-3-5.missing.pod; true",
		"20s fault crash worker-2 >/dev/null; "+requests)

	assert.Regexp(t, `^[1-9]\d*\n[1-9]\d*\n$`, run.Steps[1].Stdout, "both pods get requests")
	assert.Equal(t, "2\n", run.Steps[2].Stdout)
	assert.Contains(t, run.Steps[3].Stdout, "a.web.default.svc.cluster.local")
	assert.Regexp(t, `^1\.2\.3\.4 .*\n$`, run.Steps[4].Stdout)
	assert.Equal(t, strings.Repeat("200 ", 12), run.Steps[5].Stdout, "curl tries the next address")
}
