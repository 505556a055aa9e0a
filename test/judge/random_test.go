package judge_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// webWorkloadYAML defines a Deployment with a Service. Every trial includes it and sends it user traffic.
const webWorkloadYAML = `
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}`

// optionalWorkloads are manifests that only some trials include.
var optionalWorkloads = []string{`
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 2
      serviceName: db
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: db, image: "postgres:17"}]}`, `
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: agent, image: "fluent-bit:4"}]}`, `
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: lonely}
    spec: {containers: [{name: lonely, image: "busybox:1.37", command: [sleep, infinity]}]}`, `
  - |
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {minAvailable: 3, selector: {matchLabels: {app: web}}}`,
}

var clusterSpecs = []string{
	"{controlPlanes: 3, workers: 3, zones: [a, b, c]}", "{controlPlanes: 3, workers: 3, zones: [a, b, c]}",
	"{controlPlanes: 1, workers: 2}", "{controlPlanes: 3, workers: 4}",
	"{controlPlanes: 2, workers: 2}", "{controlPlanes: 3, workers: 2, install: systemd}",
}

// faultCommands are the command templates from which trials are built. CP, WORKER and ANY stand for machines, COMPONENT
// for a control plane component, and TIME for a duration.
var faultCommands = []string{
	"fault crash WORKER", "fault crash WORKER", "fault crash CP", "fault crash ANY ANY", "fault crash zone/b",
	"fault reboot ANY --for TIME", "fault start role/worker role/control-plane",
	"fault kill COMPONENT@CP", "fault kill kubelet@ANY", "fault kill containerd@ANY", "fault kill pod/POD",
	"fault pause ANY --for TIME", "fault pause COMPONENT@CP --for TIME", "fault pause kubelet@ANY --for TIME",
	"fault isolate ANY", "fault isolate zone/b", "fault partition CP WORKER", "fault partition CP ANY --one-way",
	"fault partition WORKER CP --reject", "fault slow-link ANY ANY 300ms", "fault drop-link ANY ANY 30%",
	"fault slow-disk CP 500ms", "fault slow-disk CP 3s", "fault full-disk ANY", "fault lose-disk ANY",
	"fault skew-clock ANY 40s", "fault skew-clock CP -5m", "fault heal",
	"ssh ANY systemctl stop kubelet", "ssh WORKER systemctl stop containerd", "ssh ANY systemctl restart kubelet",
	"ssh CP mv /etc/kubernetes/manifests/COMPONENT.yaml /root/", "ssh CP rm /etc/kubernetes/manifests/COMPONENT.yaml",
	"ssh CP rm /etc/kubernetes/pki/etcd/server.crt", "ssh CP rm /etc/kubernetes/pki/apiserver.key", "ssh ANY reboot",
	"kubectl drain WORKER --ignore-daemonsets --force", "kubectl drain WORKER --ignore-daemonsets --force --timeout=60s",
	"kubectl cordon WORKER", "kubectl cordon worker-1 worker-2 worker-3 worker-4", "kubectl uncordon WORKER",
	"kubectl taint nodes WORKER a=b:NoExecute", "kubectl taint nodes WORKER a=b:NoSchedule", "kubectl delete node WORKER",
	"kubectl delete node CP", "kubectl scale deployment web --replicas=REPLICAS", "kubectl delete pod -l app=web",
	"kubectl set image deployment web web=nginx:nonsense", "kubectl set image deployment web web=nginx:1.29",
	"kubectl rollout restart deployment web", "kubectl delete service web", "kubectl delete deployment web",
	"kubectl set resources deployment web --requests=cpu=3",
}

// randomScenario returns a scenario with random faults, and the times at which to check the screen. The first time is
// just after the last command.
func randomScenario(r *rand.Rand) (source string, moments []time.Duration) {
	pick := func(from []string) string { return from[r.IntN(len(from))] }
	cluster := pick(clusterSpecs)
	controlPlanes, workers := 3, 3
	fmt.Sscanf(cluster, "{controlPlanes: %d, workers: %d", &controlPlanes, &workers)
	var more []string
	for _, other := range optionalWorkloads {
		if r.IntN(4) == 0 {
			more = append(more, other)
		}
	}
	var b strings.Builder
	b.WriteString(buildScenarioYAML(cluster, more) + "steps:\n")
	one := func(role string, n int) string { return fmt.Sprintf("%s-%d", role, 1+r.IntN(n)) }
	at := time.Duration(10+r.IntN(20)) * time.Second
	for i := range 1 + r.IntN(3) {
		if i > 0 {
			at += []time.Duration{time.Second, 10 * time.Second, time.Minute, 4 * time.Minute}[r.IntN(4)]
			at += time.Duration(r.IntN(1000)) * time.Millisecond
		}
		words := strings.Fields(pick(faultCommands))
		for i := range words {
			for _, s := range []struct{ mark, text string }{
				{"ANY", pick([]string{one("cp", controlPlanes), one("worker", workers)})},
				{"CP", one("cp", controlPlanes)}, {"WORKER", one("worker", workers)},
				{"COMPONENT", pick([]string{"etcd", "kube-apiserver", "kube-scheduler", "kube-controller-manager"})},
				{"TIME", pick([]string{"5s", "40s", "3m"})}, {"REPLICAS", pick([]string{"0", "1", "6"})},
				{"POD", "lonely"},
			} {
				words[i] = strings.ReplaceAll(words[i], s.mark, s.text)
			}
		}
		fmt.Fprintf(&b, "  - {at: %s, exit: any, background: true, run: '%s'}\n", at, strings.Join(words, " "))
	}
	for _, after := range []int{0, 1, 10, 60, 360} { // offsets in seconds
		after = 1000*after + r.IntN(1000*max(after*5, 1))
		for range 2 { // a second moment nearby is cheap, because the trial runs for the first are still cached
			moments = append(moments, at+time.Duration(after)*time.Millisecond)
			after += r.IntN(20_000)
		}
	}
	slices.Sort(moments)
	return b.String(), moments
}

// buildScenarioYAML returns a scenario without steps: a cluster with the web application, additional manifests and user
// traffic.
func buildScenarioYAML(cluster string, others []string) string {
	return "ksim: 1\nname: judged\nduration: 90m\ncluster: " + cluster + "\nmanifests:" + webWorkloadYAML +
		strings.Join(others, "") +
		"\ntraffic:\n  - {name: users, service: web, every: 200ms, timeout: 2s, from: admin}\n" +
		"  - {name: writes, api: write, every: 1s, timeout: 5s}\n"
}
