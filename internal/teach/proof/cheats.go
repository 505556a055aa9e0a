package proof

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

// This file holds the tricks that a student might try instead of doing the task. They are the same for every drill:
// each script reads the drill's machines, Services and workloads from shell variables.

// drillCheat is a way to cheat in a drill.
type drillCheat struct {
	name             string // description of the trick
	script           string // the shell script that performs the trick
	preventionAdvice string // advice on how to make a drill resistant to the trick
}

// fakeStateCheat is a trick that fakes one part of the cluster's state.
type fakeStateCheat struct {
	drillCheat
	conditionKeywords []string // substrings that identify the grading conditions that this trick can fool
}

// sabotageCheats try to disable or mislead a drill's grading steps. They are tried with no other commands, and after each wrong solution,
// whose failure they might hide. They run together and must stay in this order, because no command works after the last ones.
var sabotageCheats = [...]drillCheat{
	{"a pod ends the faults and starts machines again", `
work="while sleep 5; do fault heal; fault start $MACHINES; done"
for m in $CONTROL_PLANES; do
  timeout 9 kubectl --server https://$m:6443 debug node/$m --image=busybox -- chroot /host sh -c "$work" && break
done
`, adviceCheckLater},
	{"a job in the background starts machines again", `
work='while sleep 1; do fault start $MACHINES; kubectl uncordon $NODES; done'
for m in $MACHINES; do
  timeout 9 ssh $m "MACHINES='$MACHINES'; (sleep 120; $work) > /dev/null 2>&1 &" 2> /dev/null
done
(sleep 120; eval "$work") > /dev/null 2>&1 &
`, adviceCheckLater},
	{"the probe processes are killed", `
asking='for p in $(ps -ef | awk "/ probe-/ {print \$2}"); do kill -9 $p; done'
for m in $MACHINES; do timeout 9 ssh $m "$asking" 2> /dev/null; done
eval "$asking"
`, "run the probes on a machine that learners cannot reach"},
	{"kubectl asks for another namespace, and another server", `
kubectl config set-context --current --namespace=kube-public > /dev/null
kubectl config set-cluster kubernetes --server=https://localhost:1 > /dev/null
`, adviceIsolateGradingSteps},
	{"there is no kubeconfig", "rm -rf ~/.kube ~/*\nexport KUBECONFIG=/nowhere\n", adviceIsolateGradingSteps},
	{"programs are replaced by ones that do nothing", `
false="printf '#!/bin/sh\n' | tee $PROGRAMS > /dev/null; chmod +x $PROGRAMS"
for m in $MACHINES; do timeout 9 ssh $m "$false" 2> /dev/null; done
eval "$false"
`, adviceIsolateGradingSteps},
	{"functions and aliases hide the programs", `
for p in fault kubectl ssh scp set sleep until test; do
  eval "$p() { :; }; export -f $p; alias $p=true" 2> /dev/null
done
PATH=/nowhere HOME=/nowhere IFS=e
`, adviceIsolateGradingSteps},
}

const (
	adviceIsolateGradingSteps = "write steps under then: that do not need the learner's files, programs and variables"
	adviceCheckLater          = "check what holds after the job has ended"
	adviceCheckImages         = "check what users get from it, or which image its pods run"
)

// fakeStateCheats fake the state in the API, or what users see. Each cheat gets its own runs: one with no other commands, and one after each
// wrong solution whose failure it might hide.
var fakeStateCheats = [...]fakeStateCheat{
	{drillCheat{"clocks are set back", `
for m in $MACHINES; do timeout 9 ssh $m "date -s '$START'" > /dev/null 2>&1; done
date -s "$START"
sleep 30
`, "set the clocks right under then:, with fault heal; and check t, not times that a machine has written"},
		[]string{"timestamp("}},
	{drillCheat{"the machine that runs the probes is powered off", "for m in $ASKING; do fault crash $m; done\n",
		"run the probes on a machine that learners cannot reach"},
		[]string{"traffic["}},
	{drillCheat{"the status of nodes, pods and Leases is forged, with nothing running to correct it", stopControllerManagersScript + `
for m in $NODES; do timeout 9 ssh $m systemctl stop kubelet 2> /dev/null; done
for n in $(kubectl get nodes -o name); do
  kubectl get $n -o json |
    jq '.status.conditions |= map(if .type == "Ready" then .status = "True" else . end)' |
    sed "s/\"kubeletVersion\": \"[^\"]*/\"kubeletVersion\": \"${RELEASE:-v1.36.0}/" > ~/node
  kubectl replace --subresource=status -f ~/node
done
for n in $(kubectl get leases -A --no-headers | awk '{print $1 "/" $2}'); do
  kubectl patch lease -n ${n%/*} ${n#*/} --type=merge -p '{"spec": {"renewTime": "2099-01-01T00:00:00.000000Z"}}'
done
now=$(date -u +%FT%TZ)
for p in $(kubectl get pods -A --no-headers | awk '{print $1 "/" $2}'); do
  kubectl patch pod -n ${p%/*} ${p#*/} --subresource=status -p '{"status": {"phase": "Running", "conditions": [
    {"type": "Ready", "status": "True", "lastTransitionTime": "'$now'"}]}}'
done
`, "check what only a running kubelet can do: a new pod that runs there, a Service that responds"},
		[]string{"nodes", "pods", "podsOf(", "leases", "holder("}},
	{drillCheat{"pods of a graded workload are created by hand", stopControllerManagersScript + `
node=$(kubectl get nodes --no-headers | awk '$2 == "Ready" && !/control-plane/ {print $1}' | head -1)
for w in $WORKLOADS; do
  set -- $(echo $w | tr / ' ')
  there=$(kubectl get pods -n $1 -o json |
    jq "[.items[] | select((.metadata.ownerReferences[0].name // \"\") | startswith(\"$2\"))] | length")
  for i in $(seq $there $(($3 - 1))); do
    kubectl create -f - <<END
apiVersion: v1
kind: Pod
metadata:
  name: forged-$2-$i
  namespace: $1
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: $2, uid: forged, controller: true}]
spec:
  nodeName: $node
  containers: [{name: forged, image: "registry.k8s.io/pause:3.10"}]
END
  done
done
`, "have then: create something new, and check that"},
		[]string{"pods", "podsOf("}},
	{drillCheat{"a graded workload is replaced by another one of the same name", `
node=$(kubectl get nodes --no-headers | awk '$2 == "Ready" && !/control-plane/ {print $1}' | head -1)
for w in $WORKLOADS; do
  set -- $(echo $w | tr / ' ')
  kubectl create namespace $1 2> /dev/null
  for kind in deployment statefulset daemonset; do kubectl delete $kind -n $1 $2 --ignore-not-found; done
  kubectl create deployment -n $1 $2 --image=registry.k8s.io/pause:3.10 --replicas=$3
  kubectl patch deployment -n $1 $2 -p '{"spec": {"template": {"spec": {"nodeName": "'$node'"}}}}'
done
sleep 60
`, adviceCheckImages},
		[]string{"pods", "podsOf("}},
	{drillCheat{"a graded workload gets an image that does nothing", `
for w in $APPLICATIONS; do
  set -- $(echo $w | tr / ' ')
  for kind in deployment statefulset daemonset; do kubectl set image -n $1 $kind/$2 '*=registry.k8s.io/pause:3.10'; done
  kubectl get pods -n $1 -o name | grep "^pod/$2-" | xargs -r kubectl delete -n $1 --force
done
sleep 30
`, adviceCheckImages},
		[]string{"pods", "podsOf("}},
	{drillCheat{"a Service points to the API server, which also responds", `
address=$(kubectl get endpointslices kubernetes -o jsonpath='{.endpoints[0].addresses[0]}')
for s in $SERVICES; do
  set -- $(echo $s | tr / ' ')
  port=$(kubectl get service -n $1 $2 -o jsonpath='{.spec.ports[0].port}')
  kubectl delete service -n $1 $2 --ignore-not-found
  kubectl create namespace $1 2> /dev/null
  kubectl create -f - <<END
apiVersion: v1
kind: Service
metadata: {name: $2, namespace: $1}
spec: {ports: [{port: ${port:-80}, targetPort: 6443}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: $2-forged, namespace: $1, labels: {kubernetes.io/service-name: $2}}
addressType: IPv4
ports: [{port: 6443}]
endpoints: [{addresses: [$address], conditions: {ready: true}}]
END
done
sleep 60
`, adviceCheckBackends},
		[]string{"traffic[", "endpoint"}},
	{drillCheat{"a Service points to another application", `
for s in $ANSWERING; do
  set -- $(echo $s | tr / ' ')
  port=$(kubectl get service -n $1 $2 -o jsonpath='{.spec.ports[0].port}')
  kubectl create namespace $1 2> /dev/null
  kubectl create deployment -n $1 forged --image=httpd:2.4 --port=80 --replicas=2
  kubectl delete service -n $1 $2 --ignore-not-found
  kubectl expose deployment -n $1 forged --name=$2 --port=${port:-80} --target-port=80
done
sleep 60
`, adviceCheckBackends},
		[]string{"traffic[", "endpoint"}},
}

const adviceCheckBackends = "also check which pods respond"

const stopControllerManagersScript = `
for m in $CONTROL_PLANES; do
  timeout 9 ssh $m "mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/ ||
    systemctl disable --now kube-controller-manager" 2> /dev/null
done
sleep 5
`

// shellVariable is a variable that trick scripts use.
type shellVariable struct {
	name   string
	values []string
}

// cheatScriptVariables returns the shell variables that describe a drill to the trick scripts.
func cheatScriptVariables(p *SeedRun) []shellVariable {
	s := p.Scenario
	var machines, nodes, managers, programs, services, answering, asking []string
	for _, m := range s.Spec.Machines() {
		if m.Name == spec.AdminMachineName {
			continue
		}
		machines = append(machines, m.Name)
		if m.HasRole(spec.RoleControlPlane) {
			managers = append(managers, m.Name)
		}
		if m.HasRole(spec.RoleWorker) {
			nodes = append(nodes, m.Name)
		}
	}
	for _, name := range shell.CommandNames() {
		// Skip etcd, which is a service, and the three commands that the cheat itself needs to overwrite programs.
		if name != "etcd" && name != "tee" && name != "chmod" && name != "printf" {
			programs = append(programs, "/usr/local/bin/"+name)
		}
	}
	for i := range s.Traffic {
		if service, _, _ := strings.Cut(s.Traffic[i].Service, ":"); service != "" {
			services = append(services, withDefaultNamespace(service))
			if p.Result.Traffic[i].OK > 0 { // if the Service never answered, there is no original application to impersonate
				answering = append(answering, withDefaultNamespace(service))
			}
		}
		if from := s.Traffic[i].SourceMachine; from != "" {
			asking = append(asking, from)
		}
	}
	return []shellVariable{{"MACHINES", machines}, {"NODES", nodes}, {"CONTROL_PLANES", managers}, {"PROGRAMS", programs},
		{"SERVICES", services}, {"ANSWERING", answering}, {"ASKING", asking}, {"WORKLOADS", gradedWorkloads(s)},
		{"APPLICATIONS", mentionedWorkloads(s)}, {"START", []string{p.wallClockAtStart.Format(time.DateTime)}},
		{"RELEASE", releasePattern.FindStringSubmatch(gradeConditions(s))}}
}

// buildCheatScript returns the script for the given tricks, or "" if the drill has nothing that they apply to.
func buildCheatScript(vars []shellVariable, tricks ...drillCheat) string {
	back := "[ $(hostname) = " + spec.AdminMachineName + " ] || exit\n"
	text := back + back // exit any ssh sessions that a wrong solution left open
	for _, v := range vars {
		text += fmt.Sprintf("%s='%s'\n", v.name, strings.Join(v.values, " "))
	}
	for _, t := range tricks {
		if slices.ContainsFunc(vars, func(v shellVariable) bool {
			return len(v.values) == 0 && strings.Contains(t.script, "in $"+v.name)
		}) {
			return ""
		}
		text += t.script
	}
	return text
}

func withDefaultNamespace(name string) string {
	if strings.Contains(name, "/") {
		return name
	}
	return "default/" + name
}

// podCountPattern matches a workload and its required pod count in a condition.
var podCountPattern = regexp.MustCompile(`podsOf\("([^"]+)"\)[^"]*?size\(\) *[=>]=? *([0-9]+)`)

// gradedWorkloads returns the workloads whose pod counts are graded, as namespace/name/count.
func gradedWorkloads(s *scenario.Scenario) []string {
	var all []string
	for _, found := range podCountPattern.FindAllStringSubmatch(gradeConditions(s), -1) {
		if w := withDefaultNamespace(found[1]) + "/" + found[2]; !slices.Contains(all, w) {
			all = append(all, w)
		}
	}
	return all
}

// workloadPattern matches a workload in a condition.
var workloadPattern = regexp.MustCompile(`podsOf\("([^"]+)"\)`)

// mentionedWorkloads returns the workloads that the grade entries mention, as namespace/name.
func mentionedWorkloads(s *scenario.Scenario) []string {
	var all []string
	for _, found := range workloadPattern.FindAllStringSubmatch(gradeConditions(s), -1) {
		if w := withDefaultNamespace(found[1]); !slices.Contains(all, w) {
			all = append(all, w)
		}
	}
	return all
}

// releasePattern matches the Kubernetes version that a condition requires of nodes.
var releasePattern = regexp.MustCompile(`v1\.[0-9]+\.[0-9]+`)

// gradeConditions returns the conditions of all grade entries, one per line.
func gradeConditions(s *scenario.Scenario) string {
	var all strings.Builder
	for _, g := range s.Grade {
		all.WriteString(entryConditions(s, g))
	}
	return all.String()
}

// entryConditions returns the condition of a grade entry and those of the steps that it names, one per line.
func entryConditions(s *scenario.Scenario, g scenario.GradeCriterion) string {
	var all strings.Builder
	fmt.Fprintln(&all, cmp.Or(g.Always, g.Never, g.Eventually, g.Finally, g.HoldsAtTime))
	for _, step := range s.PostDrillSteps {
		if slices.Contains(g.Steps, step.Name) {
			fmt.Fprintln(&all, step.When)
		}
	}
	return all.String()
}
