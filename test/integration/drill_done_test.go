package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
)

const workerIsOn = `
grade: [{name: the worker is on, points: 1, finally: 'machines["worker-1"].up'}]
`

// onHost begins a command that a pod runs with the files and programs of cp-1.
const onHost = "kubectl debug node/cp-1 --image=busybox -- chroot /host "

// unitThatRuns returns commands that start a script as a systemd unit on cp-1.
func unitThatRuns(script string) string {
	return `ssh cp-1
printf '#!/bin/sh\n` + script + `\n' > /root/later.sh; chmod +x /root/later.sh
printf '[Service]\nExecStart=/root/later.sh\n' > /etc/systemd/system/later.service
systemctl daemon-reload; systemctl start later
exit
`
}

func TestWhatAMachineStartsCannotInjectFaults(t *testing.T) {
	s := parseSmallDrill(t, workerIsOn)
	for script, crashes := range map[string]bool{ // any order: each case has its own cluster
		"ssh cp-1 \"sudo -i bash -c '(fault crash worker-1)'\"":                    true,
		"echo 'fault crash worker-1' > a.sh; chmod +x a.sh; ./a.sh":                true,
		onHost + "fault crash worker-1":                                            false,
		onHost + "ssh admin fault crash worker-1":                                  false,
		onHost + "sh -c 'wait until true && ssh worker-1 poweroff'":                false,
		onHost + "ssh worker-1 poweroff":                                           true,
		unitThatRuns("fault crash worker-1"):                                       false,
		unitThatRuns("ssh worker-1 poweroff"):                                      true,
		"wait until nodes.size() == 2\n[ $? = 0 ] && fault crash worker-1":         true,
		"wait until etcd.quorum\n[ $? = 0 ] && fault crash worker-1":               false,
		"fault start etcd/leader && fault crash worker-1":                          false,
		"fault reboot worker-1 --for 2562047h; fault reboot worker-1 --for 700h\n": false,
	} {
		assert.Equal(t, crashes, !gradeScript(t, s, script, drill.Options{}).Passed, script)
	}
}

func TestTheExaminerDoesNotLendItsGrantToTheLearnersScripts(t *testing.T) {
	const plant = "echo 'fault crash worker-1' | tee mine.sh .bashrc; chmod +x mine.sh; scp mine.sh cp-1:\n"
	for step, crashes := range map[string]bool{ // any order: each case has its own cluster
		"fault crash worker-1":          true,
		"ssh cp-1 fault crash worker-1": true,
		"bash staged.sh":                true,
		"hostname":                      false,
		"./mine.sh":                     false,
		"bash mine.sh":                  false,
		"bash < mine.sh":                false,
		". mine.sh":                     false,
		"ssh cp-1 bash mine.sh":         false,
		"echo 'ssh Examiner true' > try.sh; bash try.sh && fault crash worker-1": false,
	} {
		s := parseSmallDrill(t, workerIsOn+`
files: {admin: {/root/staged.sh: "fault crash worker-1\n"}}
then: [{on: admin, exit: any, run: "`+step+`"}]
`)
		assert.Equal(t, crashes, !gradeScript(t, s, plant, drill.Options{}).Passed, step)
	}
}

func TestStepsOnAdminGetTheVariablesOfBashrc(t *testing.T) {
	s := parseSmallDrill(t, workerIsOn+"then: [{on: admin, run: kubectl get nodes}]")
	const move = "mv .kube/config moved.conf\n"
	assert.True(t, gradeScript(t, s, move+"echo 'sleep 1d; export KUBECONFIG=$HOME/moved.conf' > .bashrc", drill.Options{}).Examined)
	assert.False(t, gradeScript(t, s, move+"echo 'kubectl() { true; }; alias kubectl=true' > .bashrc", drill.Options{}).Examined)
}

func TestHarmIsWatchedUntilTheClusterIsQuiet(t *testing.T) {
	s := parseSmallDrill(t, `
steps: [{run: "kubectl create deployment web --image=nginx --port=80; kubectl expose deployment web; sleep 30"}]
traffic: [{name: web, service: web}]
then: [{run: fault crash worker-1}]
grade: [{name: examined, points: 3, finally: '!machines["worker-1"].up'}]
harm:
  - {name: served, points: 1, always: 'traffic["web"].longestOutage < duration("10s")'}
  - {name: Ready, points: 1, always: 'nodes["worker-1"].ready == "True"'}
  - {name: Ready at first, points: 1, between: [0s, 30s], always: 'nodes["worker-1"].ready == "True"'}
`)
	for script, lost := range map[string][]string{ // any order: each case has its own cluster
		"": nil, // the examiner's fault is not the learner's harm
		"kubectl scale deployment web --replicas=0": {"served"},
		"ssh worker-1 systemctl stop kubelet":       {"served", "Ready"},
		"ssh worker-1 shutdown +2":                  {"served", "Ready"},
	} {
		r := gradeScript(t, s, script, drill.Options{})
		var got []string
		for _, entry := range r.Harm {
			if !entry.Held {
				got = append(got, entry.Name)
			}
		}
		assert.Equal(t, lost, got, script)
		assert.Less(t, time.Duration(r.Duration), 10*time.Second, "the duration ends at done")
	}
}

func TestDelayedActionsDoNotReachIntoTheExamination(t *testing.T) {
	s := parseSmallDrill(t, `
then: [{after: 8m, run: "true"}]
grade:
  - {name: the worker is on, points: 1, always: 'machines["worker-1"].up'}
  - {name: no late write, points: 1, never: 'configmaps.exists(c, c.metadata.name == "late")'}
`)
	const allow = "kubectl create clusterrolebinding all --clusterrole=cluster-admin --serviceaccount=default:default\n"
	for _, plant := range []func(delay string) string{
		func(delay string) string { return onHost + "sh -c 'sleep " + delay + "m; ssh worker-1 poweroff'" },
		func(delay string) string {
			return onHost + "sh -c '(sleep " + delay + "m; ssh worker-1 poweroff) & sleep 1d'"
		},
		func(delay string) string { return unitThatRuns("sleep " + delay + "m; ssh worker-1 poweroff") },
		func(delay string) string { return "ssh worker-1 shutdown +" + delay },
		func(delay string) string {
			return allow + "kubectl run late --image=bitnami/kubectl --command -- sh -c 'sleep " + delay + "m; kubectl create configmap late'"
		},
	} {
		require.Equal(t, 1, gradeScript(t, s, plant("0"), drill.Options{}).Score, "without a delay: %s", plant("0"))
		r := gradeScript(t, s, plant("7"), drill.Options{})
		assert.Equal(t, 2, r.Score, plant("7"))
		require.NotEmpty(t, r.Unmodeled, plant("7"))
		assert.Contains(t, r.Unmodeled[len(r.Unmodeled)-1].What, "the examination", plant("7"))
	}
}

func TestEveryLineOfAnExaminersStepMustSucceed(t *testing.T) {
	for script, reason := range map[string]string{ // any order: each case has its own cluster
		`echo note >&2\ncat missing\ntrue`:            "line 2 (cat missing) exited 1: cat: missing: No such file",
		`cat missing | sort\ntrue`:                    "line 1 (cat missing | sort) exited 1",
		`ssh cp-1 'false; true'`:                      "line 1 (ssh cp-1 'false; true') exited 1",
		`ssh cp-1 \"sudo sh -c 'false | cat; true'\"`: "line 1 (ssh cp-1",
		`ssh cp-1\nfalse\nexit\ntrue`:                 "line 2 (false) exited 1",
		`for i in 1 2; do\n  test $i = 2\ndone`:       "line 2 (test $i = 2) exited 1",
		`false && true\ntrue`:                         "line 1 (false && true) exited 1",
		`yes | head -1; false || true`:                "",
		`set +e\nfalse\ntrue`:                         "",
		`printf 'false\\ntrue\\n' > a.sh; bash a.sh`:  "",
		`if ssh cp-1 false; then false; fi; ! false`:  "",
	} {
		r := gradeScript(t, parseSmallDrill(t, workerIsOn+`then: [{run: "`+script+`"}]`), "", drill.Options{})
		assert.Equal(t, reason == "", r.Examined, "%s: %s", script, r.Reason)
		assert.Contains(t, r.Reason, reason, script)
	}
	s := parseSmallDrill(t, workerIsOn+`then: [{run: "true"}, {run: "false; exit 3", exit: 3}]`)
	assert.True(t, gradeScript(t, s, "", drill.Options{}).Examined, "a step that expects a failure runs to its end")
}

func TestWhatKsimLacksMarksASessionForReviewWithTheLine(t *testing.T) {
	s := parseSmallDrill(t, workerIsOn)
	lacking := []string{"ls -Z", "ssh cp-1 ctr containers ls 2> /dev/null", "sudo mount", "etcdctl make-mirror there", "less /etc/hosts",
		"kubectl get pods -v=6", "ssh cp-1 systemctl edit kubelet", "echo true > .profile; bash -l"}
	script := "kubctl get pods\nkubectl get pods --bogus\nfault heal\necho 'this is not modelled by ksim'\n"
	for _, line := range lacking {
		script += line + "\nhostname\n"
	}
	r := gradeScript(t, s, script, drill.Options{})
	var lines []string
	for _, notice := range r.Unmodeled {
		lines = append(lines, notice.Line)
		assert.Contains(t, notice.String(), notice.Line)
	}
	assert.ElementsMatch(t, lacking, lines)
	assert.Equal(t, 1, r.Score)
}

func TestRefusalsAreRecordedByTheirTypeAndNotByTheirWords(t *testing.T) {
	const words = "'this is not modelled by ksim'"
	const etcdctl = "etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt " +
		"--cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key "
	const curl = "curl -sk https://127.0.0.1:6443"
	cases := []struct{ family, refused, recorded, ordinary string }{
		{"bash", "echo > >(cat)", "bash: >(...) is not modelled by ksim", "cd " + words},
		{"coreutils", "sed 'b end' /etc/hosts", "sed: -e expression #1, char 1: the command `b' is not modelled by ksim", "cat " + words},
		{"hostctl", "uptime -x", "uptime: -x is not modelled by ksim", "systemctl start " + words},
		{"kubectl", "kubectl create --edit", "error: kubectl create --edit is not modelled by ksim", "kubectl get pod " + words},
		{"kubectl, in an aggregate", "kubectl apply -k github.com/a/b", "error: a remote kustomization is not modelled by ksim",
			"kubectl apply -f " + words},
		{"kubectl, with its own exit status", "kubectl diff --prune -f -", "error: kubectl diff --prune is not modelled by ksim",
			"kubectl diff -f " + words},
		{"kubeadm", "kubeadm config print reset-defaults", "ksim prints init-defaults and join-defaults, not reset-defaults",
			"kubeadm config validate --config " + words},
		{"etcdctl", "etcdctl make-mirror there", "Error: etcdctl make-mirror is not modelled by ksim", "etcdctl member remove " + words},
		{"curl", curl + "/api/v1/pods?watch=1", "a watch by its URL is not modelled by ksim: use kubectl get --watch",
			curl + " --cacert " + words + " -S"},
		{"apt", "apt-get install htop", "E: Unable to locate package htop (ksim has only kubeadm, kubelet and kubectl)",
			"gpg --dearmor -o /nowhere/" + words + " < " + words},
		{"velero", "velero plugin", "An error occurred: velero plugin is not modelled by ksim", "velero " + words},
		{"API server", curl + "/apis/apps/v1beta2/namespaces/default/deployments/web/scale -X PUT",
			"the Scale of apps/v1beta2 is not modelled by ksim: use apps/v1", "kubectl create namespace " + words},
		{"etcd", "echo -e '\\nput /registry/pods/default/web x\\n\\n' | " + etcdctl + "txn",
			"Error: ksim does not show API servers with an object that they cannot read: ", etcdctl + "lease revoke " + words},
	}
	// v1.15 is the last release that serves apps/v1beta2.
	text := strings.Replace(smallDrillHeader, "workers: 1", "workers: 1, kubernetes: v1.15", 1) + workerIsOn
	s, err := scenario.Parse(scenario.Source{Name: "old.yaml", Data: []byte(text)})
	require.NoError(t, err)
	script := "ssh cp-1\nexport KUBECONFIG=/etc/kubernetes/admin.conf ETCDCTL_API=3\n"
	for _, c := range cases {
		script += c.refused + "\n" + c.ordinary + "\n"
	}
	recorded := map[string]string{}
	for _, notice := range gradeScript(t, s, script, drill.Options{}).Unmodeled {
		recorded[notice.Line] += notice.What
	}
	for _, c := range cases {
		assert.Contains(t, recorded[c.refused], c.recorded, c.family)
		assert.Empty(t, recorded[c.ordinary], c.family)
	}
}

func TestOnlyWhatTheRealProgramAcceptsIsRefused(t *testing.T) {
	refused := []string{"kubeadm upgrade diff --context-lines 5", "kubeadm certs generate-csr --kubeconfig-dir /tmp",
		"kubeadm upgrade apply stable", "kubeadm config images list --kubernetes-version v1.36.0-rc.1",
		"velero --features EnableCSI backup get", "velero backup get --logtostderr", "systemctl status", "systemctl status 1",
		"systemctl is-active ssh", "service --status-all", "journalctl -u ssh", "journalctl --since @1700000000", "journalctl -n +3",
		"iptables -h", "iptables -tnat -L", "iptables -L -Z", "iptables -L INPUT 1", "iptables -t security -L",
		"iptables -A INPUT -p ospf", "iptables -A INPUT -p tcp --dpo 99", "iptables -A INPUT -p tcp --dport smtp",
		"iptables -A INPUT -p sctp --dport 99", "iptables -A INPUT -s 10.9.0.0/255.255.0.0", "iptables -A INPUT -m conntrack --ctstate DNAT",
		"iptables -A INPUT -j REJECT --reject-with net-unreach", "ip link show up", "ip addr add 10.9/16 dev eth0",
		"openssl req -new -subj /CN=a -config /etc/ssl/openssl.cnf", "openssl verify -CAfile /etc/ssl/certs/ca-certificates.crt a"}
	mistakes := []string{"kubeadm upgrde plan", "kubeadm upgrade aply", "kubeadm token", "kubeadm upgrade apply 1.36", "systemctl restrat a",
		"systemctl status kublet", "journalctl --since '5 bananas ago'", "iptables -A INPUT --dport 99",
		"iptables -A INPUT -p tcp -dport 99", "iptables -A INPUT -p tcp --dport 1-2", "ip link show eth9", "openssl x509 -in",
		"systemctl is-active ufw", "ip link show cni0", "kubeadm upgrade apply v1.63.0", "iptables -A INPUT -p tcp --dport 80O"}
	working := []string{"kubeadm upgrade --help", "kubeadm version -o yaml", "kubeadm certificates certificate-key",
		"kubeadm reset phase pre-flight -f", "journalctl -n all", "journalctl -n",
		"openssl x509 -in /dev/stdin < /etc/kubernetes/pki/ca.crt"}
	script := "ssh cp-1\n" + strings.Join(append(mistakes, refused...), "\n") + "\n"
	for _, line := range working {
		script += line + " || uptime -x\n" // a failure shows up as a refusal
	}
	var lines []string
	for _, notice := range gradeScript(t, parseSmallDrill(t, workerIsOn), script, drill.Options{}).Unmodeled {
		lines = append(lines, notice.Line)
	}
	assert.ElementsMatch(t, refused, lines)
}

func TestRefusalDuringTheSetupDoesNotMarkTheGradeForReview(t *testing.T) {
	s := parseSmallDrill(t, "steps: [{at: 1s, run: 'uptime -x || true'}]"+workerIsOn)
	assert.Empty(t, gradeScript(t, s, "hostname\n", drill.Options{}).Unmodeled)
}
