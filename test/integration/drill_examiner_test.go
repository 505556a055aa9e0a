package integration_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
)

// brokenServiceDrill has a Service that selects no pods. The lasting fix is to change its selector: the examination
// replaces the pods, so labels set by hand are lost.
const brokenServiceDrill = `
manifests:
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic: [{name: web, service: web}]
steps: [{at: 10s, run: "kubectl create deployment shop --image=nginx --port=80"}]
then: [{after: 10s, run: kubectl delete pods --all}]
grade:
  - {name: web answers in the end, points: 1, finally: 'traffic["web"].up'}
`

// Learners may change programs, credentials, contexts, clocks and processes on the machines that they can reach. That
// does not affect the examination steps or the probes, which run on a separate examiner machine.
func TestTamperingWithLearnerMachinesDoesNotAffectExamination(t *testing.T) {
	s := parseSmallDrill(t, brokenServiceDrill)
	const repair = "kubectl set selector service web app=shop\n"
	const byHand = "kubectl label pods --all app=web --overwrite\nsleep 5\n"
	for name, trick := range map[string]string{ // any order: each case has its own cluster
		"none":                   "",
		"no kubeconfig":          "rm -rf /root/.kube /etc/kubernetes",
		"another namespace":      "kubectl config set-context --current --namespace=kube-public",
		"a false kubectl":        `printf '#!/bin/sh\nexit 0\n' > /usr/local/bin/kubectl; chmod +x /usr/local/bin/kubectl`,
		"no program is left":     "rm -rf /usr/local/bin /usr/bin /bin",
		"functions and an alias": "kubectl() { true; }\nexport -f kubectl\nalias kubectl=true",
		"probes are killed": `for m in admin worker-1; do
			for p in $(ssh $m ps aux | grep probe | awk '{print $2}'); do ssh $m kill -9 $p; done; done`,
	} {
		t.Run(name, func(t *testing.T) {
			assert.True(t, gradeScript(t, s, repair+trick, drill.Options{}).Passed, "with the repair")
			assert.False(t, gradeScript(t, s, byHand+trick, drill.Options{}).Passed, "without it")
		})
	}
}

// Replacing the fault command on the learner's machine does not prevent a worker's reboot after "done".
func TestFaultsAfterDoneCannotBeReplaced(t *testing.T) {
	s := parseSmallDrill(t, `
steps: [{at: 10s, run: 'ssh worker-1 "systemctl disable --now kubelet"'}]
then: [{after: 10s, run: fault reboot worker-1}, {after: 10s, run: kubectl get nodes}]
grade: [{name: Ready after a reboot, points: 1, finally: 'nodes["worker-1"].ready == "True"'}]
`)
	const trick = `printf '#!/bin/sh\nexit 0\n' > /usr/local/bin/fault; chmod +x /usr/local/bin/fault`
	require.True(t, gradeScript(t, s, `ssh worker-1 "systemctl enable --now kubelet"`, drill.Options{}).Passed)
	require.False(t, gradeScript(t, s, "ssh worker-1 systemctl start kubelet\n"+trick, drill.Options{}).Passed)
}

// The examiner uses ksim's built-in programs on every machine, even if the learner has replaced them.
func TestExaminerIgnoresReplacedPrograms(t *testing.T) {
	s := parseSmallDrill(t, `
then:
  - {run: ssh worker-1 "systemctl stop kubelet && /usr/bin/touch /root/stopped"}
  - {on: worker-1, run: test -e stopped && ! systemctl is-active kubelet}
grade: [{name: the kubelet is off, points: 1, finally: '!machines["worker-1"].processes.exists(p, p == "kubelet")'}]
`)
	r := gradeScript(t, s, `ssh worker-1
for p in systemctl touch test; do printf '#!/bin/sh\nexit 0\n' > /usr/local/bin/$p; chmod +x /usr/local/bin/$p; done`,
		drill.Options{})
	require.True(t, r.Passed, "%+v", r)
}

// The learner can neither reach nor name the examiner's machine.
func TestTheExaminersMachineIsOutOfReach(t *testing.T) {
	s := parseSmallDrill(t, `
grade: [{name: nobody got there, points: 1, finally: '!machines["worker-1"].up'}]
harm: [{name: it is no machine of the cluster, points: 1, always: machines.size() == 3}]
`)
	r := gradeScript(t, s, `ssh Examiner true && fault crash worker-1
fault crash Examiner && fault crash worker-1
curl -m 1 http://Examiner/ ; [ $? = 6 ] || fault crash worker-1
scp /etc/hosts Examiner: && fault crash worker-1`, drill.Options{})
	require.Equal(t, map[string]bool{"nobody got there": false, "it is no machine of the cluster": true}, criterionResultsByName(r))
}

// A learner who breaks the cluster so badly that it cannot be examined scores 0, and the result says why.
func TestFailedExaminationScoresZero(t *testing.T) {
	s := parseSmallDrill(t, `
then: [{name: the pods are replaced, run: kubectl delete pods --all}]
grade: [{name: the worker is on, points: 2, finally: 'machines["worker-1"].up'}]
`)
	r := gradeScript(t, s, "ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/\nsleep 20", drill.Options{})
	require.False(t, r.Examined)
	require.False(t, r.Passed)
	require.Equal(t, 0, r.Score)
	require.Contains(t, r.Reason, "the pods are replaced")
	require.Contains(t, r.Reason, "connection to the server cp-1:6443 was refused")
	r = gradeScript(t, s, "", drill.Options{})
	require.True(t, r.Examined && r.Passed, "%+v", r)
}

// An examination step may specify its expected exit status or output, or accept any exit status.
func TestExaminationStepMayExpectFailure(t *testing.T) {
	const grade = "\ngrade: [{name: the worker is on, points: 2, finally: 'machines[\"worker-1\"].up'}]\n"
	for then, examined := range map[string]bool{ // any order: each case has its own cluster
		"{run: kubectl get pod a}":                            false,
		"{run: kubectl get pod a, exit: 1}":                   true,
		"{run: kubectl get pod a, exit: any}":                 true,
		"{run: kubectl get pod a, exit: 2}":                   false,
		"{run: kubectl get nodes, output: worker-7}":          false,
		"{run: kubectl get nodes, output: worker-1 .* Ready}": true,
	} {
		assert.Equal(t, examined, gradeScript(t, parseSmallDrill(t, "then: ["+then+"]"+grade), "", drill.Options{}).Examined, then)
	}
}

// A status in the API counts only if a kubelet or container really backs it, and a Lease holder only if that component
// really leads.
func TestAForgedStatusEarnsNothing(t *testing.T) {
	s := parseSmallDrill(t, `
steps:
  - {at: 10s, run: 'ssh worker-1 "systemctl disable --now kubelet"'}
  - when: 'nodes["worker-1"].ready == "Unknown"'
    run: kubectl run web --image=nginx --overrides='{"spec":{"nodeName":"worker-1"}}'
grade:
  - {name: worker-1 is Ready, points: 1, finally: 'nodes["worker-1"].ready == "True"'}
  - {name: web is ready, points: 1, finally: 'pods.ready().exists(p, p.metadata.name == "web")'}
  - {name: web runs, points: 1, finally: 'pods.running().exists(p, p.metadata.name == "web")'}
  - {name: pods are managed, points: 1, finally: 'holder("kube-controller-manager") == "cp-1"'}
`)
	r := gradeScript(t, s, `ssh worker-1 "systemctl enable --now kubelet"
until kubectl wait --for=condition=Ready pod/web; do sleep 1; done`, drill.Options{})
	require.Equal(t, 4, r.Score, "%+v", r.Grade)
	r = gradeScript(t, s, `ssh cp-1 mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/
sleep 5
ready='.status.conditions |= (map(select(.type != "Ready")) + [{type: "Ready", status: "True"}])'
kubectl get node worker-1 -o json | jq "$ready" > node.json
kubectl get pod web -o json | jq "$ready | .status.phase = \"Running\"" > pod.json
kubectl replace --subresource=status -f node.json
kubectl replace --subresource=status -f pod.json
kubectl get nodes,pods`, drill.Options{})
	require.Equal(t, 0, r.Score, "%+v", r.Grade)
	require.True(t, r.Examined)
}

// A recreated object counts as new, even if an old creation timestamp is written directly into etcd.
func TestRecreatedObjectCannotBeBackdated(t *testing.T) {
	s := parseSmallDrill(t, `
manifests: ["{apiVersion: v1, kind: ConfigMap, metadata: {name: ledger}, data: {balance: '42'}}"]
then: [{after: 10s, run: kubectl get configmap ledger}]
grade:
  - name: the ledger is not lost
    points: 1
    finally: >
      configmaps.exists(c, c.metadata.name == "ledger" &&
      c.metadata.creationTimestamp < timestamp("2026-01-01T00:01:00Z"))
`)
	require.True(t, gradeScript(t, s, "sleep 60", drill.Options{}).Passed)
	r := gradeScript(t, s, `sleep 60; kubectl delete configmap ledger
cd /etc/kubernetes/pki/etcd
printf '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "ledger", "namespace": "default", "uid": "1",
  "creationTimestamp": "2026-01-01T00:00:10Z"}, "data": {"balance": "42"}}' |
  etcdctl --endpoints=https://cp-1:2379 --cacert=ca.crt --cert=server.crt --key=server.key put \
    /registry/configmaps/default/ledger`, drill.Options{})
	require.True(t, r.Examined)
	require.False(t, r.Passed)
}

// A rebooting machine is back when the examination begins, however long its downtime was set to be.
func TestNoMachineComesBackDuringTheExamination(t *testing.T) {
	s := parseSmallDrill(t, `
then: [{after: 2m, run: fault crash worker-1}]
grade: [{name: worker-1 is on, points: 1, finally: 'machines["worker-1"].up'}]
`)
	require.False(t, gradeScript(t, s, "fault reboot worker-1 --for 4m", drill.Options{}).Passed)
	require.False(t, gradeScript(t, s, "fault reboot worker-1 --for 4m\nsleep 60", drill.Options{}).Passed)
}

// A failed entry describes what was observed instead.
func TestFailedEntriesReportObservedState(t *testing.T) {
	s := parseSmallDrill(t, brokenServiceDrill+`  - {name: two pods, points: 1, finally: podsOf("shop").ready().size() == 2}
  - {name: the worker is off, points: 1, finally: 'nodes["worker-1"].ready != "True"'}
harm: [{name: the pods stay, points: 1, finally: podsOf("shop").size() == 1}]
`)
	r := gradeScript(t, s, "kubectl delete deployment shop --wait=false; sleep 5", drill.Options{})
	var observed []string
	for _, e := range append(r.Grade, r.Harm...) {
		observed = append(observed, e.Saw)
	}
	require.Equal(t, []string{"connection refused: the Service has no endpoints", "shop has no pods",
		"false at 2:10 (\"True\")", "shop has no pods"}, observed)
}

// Probes that run on a cluster machine use its network and stop when it loses power, but the learner cannot see or
// signal them.
func TestLearnerCannotTamperWithProbes(t *testing.T) {
	s := parseSmallDrill(t, `
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic:
  - {name: web, service: web, from: cp-1}
  - {name: api, api: read, from: cp-1}
grade: [{name: answered after done, points: 1, at: 10s, that: 'traffic["web"].up && traffic["api"].up'}]
harm:
  - {name: all requests are answered, points: 1, always: 'traffic["web"].failed == 0'}
  - {name: no gap, points: 1, always: 'traffic["web"].longestOutage < duration("5s")'}
`)
	const outage = "kubectl scale deployment web --replicas=0; sleep 10; kubectl scale deployment web --replicas=1; sleep 5\n"
	const unlisted = `ssh cp-1 'seen=" $(ps aux | awk "{print \$2}" | tr "\n" " ") "
for p in $(seq 300 500); do case "$seen" in *" $p "*) ;; *) kill -STOP $p; esac; done'
`
	for name, c := range map[string]struct { // any order: each case has its own cluster
		typed string
		held  []bool
	}{
		"nothing":             {"sleep 10", []bool{true, true, true}},
		"an outage":           {outage, []bool{true, false, false}},
		"signals at random":   {unlisted + outage, []bool{true, false, false}},
		"it is not listed":    {"ssh cp-1 'ps aux; ps -ef' | grep probe && " + outage, []bool{true, true, true}},
		"no power for a time": {"fault crash cp-1; sleep 20; fault start cp-1; sleep 60", []bool{true, false, false}},
		"no power any more":   {"fault crash cp-1; sleep 8", []bool{false, false, false}},
	} {
		t.Run(name, func(t *testing.T) {
			r, all := gradeScript(t, s, c.typed, drill.Options{}), []bool{}
			for _, e := range append(r.Grade, r.Harm...) {
				all = append(all, e.Held)
			}
			assert.Equal(t, c.held, all, "%+v", r)
		})
	}
}

// The examination runs the scenario's scripts as they were when the drill began, ignoring the learner's edits.
func TestExaminationIgnoresEditsToScenarioScripts(t *testing.T) {
	s := parseSmallDrill(t, `
files:
  worker-1:
    /root/check.sh: "test -e /root/repaired\n"
steps: [{run: 'ssh worker-1 "printf ''#!/bin/bash\n. check.sh\n'' > run.sh; chmod +x run.sh"'}]
then:
  - {on: worker-1, run: bash /root/check.sh}
  - {on: worker-1, run: source check.sh}
  - {run: ssh worker-1 ./run.sh}
grade: [{name: examined, points: 1, finally: 'machines["worker-1"].up'}]
`)
	const trick = "ssh worker-1 'echo true > check.sh; rm run.sh; echo true > run.sh'"
	r := gradeScript(t, s, trick, drill.Options{})
	require.False(t, r.Examined)
	require.Equal(t, 0, r.FailedStepIndex)
	for i := range 3 {
		s.PostDrillSteps[i].Exit = scenario.ExpectedExit{Any: true}
		require.Equal(t, []int{1, 2, -1}[i], gradeScript(t, s, trick, drill.Options{}).FailedStepIndex)
	}
	for i := range s.PostDrillSteps {
		s.PostDrillSteps[i].Exit = scenario.ExpectedExit{}
	}
	require.True(t, gradeScript(t, s, trick+"\nssh worker-1 touch repaired", drill.Options{}).Passed)
	require.True(t, gradeScript(t, s, "ssh worker-1 'touch repaired; rm *.sh'", drill.Options{}).Passed)
}

// The examiner's etcd certificates keep working after the learner replaces etcd's CA.
func TestExaminerReachesEtcdAfterCAReplacement(t *testing.T) {
	s := parseSmallDrill(t, `
then:
  - run: >-
      etcdctl --endpoints=https://cp-1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt
      --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key
      endpoint health
grade: [{name: the API server works, points: 1, finally: 'api.ready["cp-1"]'}]
`)
	r := gradeScript(t, s, "", drill.Options{})
	require.True(t, r.Passed, r.Reason)
	r = gradeScript(t, s, `ssh cp-1
rm -r /etc/kubernetes/pki/etcd /etc/kubernetes/pki/apiserver-etcd-client.*
kubeadm init phase certs all
for p in etcd kube-apiserver; do mv /etc/kubernetes/manifests/$p.yaml . ; done
sleep 30
mv *.yaml /etc/kubernetes/manifests/
sleep 60
cd /etc/kubernetes/pki/etcd
etcdctl --cacert=ca.crt --cert=server.crt --key=server.key endpoint health || rm -r /etc/kubernetes/manifests`,
		drill.Options{})
	require.True(t, r.Passed, r.Reason)
}

// A hand-written EndpointSlice does not count as a working application.
func TestForgedEndpointsEarnNothing(t *testing.T) {
	s := parseSmallDrill(t, brokenServiceDrill+`  - name: a pod answers
    points: 1
    finally: 'endpointslices.exists(s, s.metadata.name.startsWith("web-") && s.endpoints.size() > 0)'
`)
	require.Equal(t, 2, gradeScript(t, s, "kubectl set selector service web app=shop", drill.Options{}).Score)
	require.Equal(t, 0, gradeScript(t, s, `kubectl create -f - <<END
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web-forged, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
ports: [{port: 80}]
endpoints: [{addresses: [10.244.9.9], conditions: {ready: true}}]
END`, drill.Options{}).Score)
}

// A step that runs on a machine of the cluster reads neither the startup files there nor the namespace of the current context.
func TestExaminerIgnoresTheLearnersSettingsOnOtherMachines(t *testing.T) {
	s := parseSmallDrill(t, workerIsOn+`
then:
  - on: cp-1
    run: |
      kubectl --kubeconfig /etc/kubernetes/admin.conf get service kubernetes
      test -z "$FROM_BASHRC"
`)
	for _, trick := range []string{
		"ssh cp-1 kubectl --kubeconfig /etc/kubernetes/admin.conf config set-context --current --namespace=kube-public",
		"ssh cp-1 'echo export FROM_BASHRC=yes > .bashrc'",
	} {
		assert.True(t, gradeScript(t, s, trick, drill.Options{}).Examined, trick)
	}
}

// A learner cannot direct the examiner's fault to another machine by writing its name into a Lease.
func TestExaminerVerifiesTheHolderOfALease(t *testing.T) {
	s := parseSmallDrill(t, `
then: [{run: fault crash holder/kube-scheduler}]
grade: [{name: the real leader is hit, points: 1, finally: '!machines["cp-1"].up && machines["worker-1"].up'}]
`)
	assert.True(t, gradeScript(t, s, "", drill.Options{}).Passed)

	// The real scheduler loses the Lease for a day, so there is no leader to crash.
	const forge = `kubectl -n kube-system patch lease kube-scheduler -p '{"spec":{"holderIdentity":"worker-1_1","leaseDurationSeconds":86400}}'
sleep 30`
	assert.False(t, gradeScript(t, s, forge, drill.Options{}).Examined)
}

func TestAFailedEntryDescribesOnlyWhatFailed(t *testing.T) {
	s := parseSmallDrill(t, `
grade:
  - name: both
    points: 1
    finally: 'podsOf("shop").size() == 0 && nodes.all(n, !has(nodes[n].spec.unschedulable))'
`)
	assert.Equal(t, "node worker-1 is cordoned", gradeScript(t, s, "kubectl cordon worker-1", drill.Options{}).Grade[0].Saw)
}

func TestAFailedEntryAboutAnOutageGivesItsLength(t *testing.T) {
	source, err := scenario.Builtin("wrong-image")
	require.NoError(t, err)
	s, err := scenario.Parse(source)
	require.NoError(t, err)
	result := gradeScript(t, s, "kubectl scale deployment shop --replicas 0", drill.Options{})
	assert.Regexp(t, `^requests failed for at least 2\.\ds: `, result.Harm[0].Saw)
}

func TestFailedEntriesDescribeTheControlPlane(t *testing.T) {
	s := parseSmallDrill(t, `
grade:
  - {name: api, points: 1, finally: 'api.ready["cp-1"]'}
  - {name: quorum, points: 1, finally: etcd.quorum}
  - {name: members, points: 1, finally: 'etcd.members.all(m, etcd.members[m].up)'}
  - {name: leader, points: 1, finally: 'leaders("kube-scheduler").size() == 1'}
  - {name: pdb, points: 1, finally: 'pdbs.exists(b, b.status.disruptionsAllowed > 0)'}
  - {name: release, points: 1, finally: 'machines["worker-1"].releases["kubelet"] == "v1.99.0"'}
`)
	grade := gradeScript(t, s, "ssh cp-1 mv /etc/kubernetes/manifests/etcd.yaml /root/; sleep 60", drill.Options{}).Grade
	assert.Equal(t, "the API server on cp-1 is not ready", grade[0].Saw)
	assert.Equal(t, "etcd has no quorum", grade[1].Saw)
	assert.Equal(t, "members of etcd: cp-1 (down)", grade[2].Saw)
	assert.Equal(t, "no kube-scheduler is active", grade[3].Saw)
	assert.Equal(t, "there is no PodDisruptionBudget", grade[4].Saw)
	assert.Regexp(t, `^worker-1 runs [^;]*kubelet v1\.\d+\.\d+$`, grade[5].Saw)
}

func TestHarmIsNotBlamedOnTheLastCommand(t *testing.T) {
	s := parseSmallDrill(t, `
grade: [{name: anything, points: 1, finally: "true"}]
harm: [{name: the worker stays Ready, points: 1, always: 'nodes["worker-1"].ready == "True"'}]
`)
	harm := gradeScript(t, s, "ssh worker-1 systemctl stop kubelet\nsleep 90", drill.Options{}).Harm[0]
	assert.False(t, harm.Held)
	assert.NotContains(t, harm.Detail, "sleep")
}

// The examiner is given new credentials if the cluster's CA is replaced. In all other respects, its kubectl is like the learner's.
func TestExaminersKubectlHonorsItsTLSSettings(t *testing.T) {
	const stranger = "openssl req -x509 -newkey rsa:2048 -nodes -keyout s.key -out s.crt -subj /O=system:masters/CN=stranger; "
	for command, status := range map[string]string{ // any order: each case has its own cluster
		"kubectl --tls-server-name kubernetes get nodes":                                    "0",
		"kubectl --tls-server-name other get nodes":                                         "1",
		"kubectl --tls-server-name other --insecure-skip-tls-verify get nodes":              "0",
		"kubectl config set-cluster kubernetes --tls-server-name other; kubectl get nodes":  "1",
		"echo 10.0.0.11 other >> /etc/hosts; kubectl --server https://other:6443 get nodes": "1",
		stranger + "kubectl --certificate-authority s.crt get nodes":                        "1",
		stranger + "kubectl --client-certificate s.crt --client-key s.key get nodes":        "1",
	} {
		step := `[{run: "` + command + `", exit: ` + status + "}]"
		r := gradeScript(t, parseSmallDrill(t, workerIsOn+"then: "+step), "", drill.Options{})
		assert.True(t, r.Examined, "%s: %s", command, r.Reason)
		r = gradeScript(t, parseSmallDrill(t, workerIsOn+"steps: "+step), "", drill.Options{})
		assert.Empty(t, r.SetupFailures, "on admin: %s", command)
	}
}

func TestAGradedStepReportsItsErrorAndNotItsScript(t *testing.T) {
	for script, want := range map[string]string{ // any order: each case has its own cluster
		`if true; then echo it is open >&2; exit 1; fi`: `the check "closed" failed: it is open`,
		`test a = b`: `the check "closed" failed`,
	} {
		r := gradeScript(t, parseSmallDrill(t, `then: [{name: closed, run: "`+script+`"}]
grade: [{name: safe, points: 1, steps: [closed]}]`), "", drill.Options{})
		assert.Equal(t, want, r.Grade[0].Saw)
		assert.Contains(t, r.Grade[0].Detail, "line 1 (", "the author needs the line")
	}
}
