package worlds

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
)

const (
	// the longest pause of a process or machine; it exceeds every Lease duration and node grace period
	maxProcessPause = 70 * time.Second
	commandTimeout  = 45 * time.Second // the administrator interrupts a command after this long
)

// disruption is an injected fault or an administrator's command. See expand for the uppercase placeholders.
type disruption struct {
	name, command        string
	undo                 string // the command that ends the disruption, if "fault heal" and "fault start" do not
	requiredManifestText string // text that the manifests must contain for the disruption to have a target
	// unsafeDuringUpgrade excludes the disruption while kubeadm changes files. An interrupted upgrade can leave a real
	// node with a missing or empty manifest, which needs manual repair.
	unsafeDuringUpgrade bool
}

var allDisruptions = []disruption{
	{name: "a machine loses power", command: "fault crash MACHINE", unsafeDuringUpgrade: true},
	{name: "a worker loses power", command: "fault crash WORKER", unsafeDuringUpgrade: true},
	{name: "the leader of etcd loses power", command: "fault crash etcd/leader", unsafeDuringUpgrade: true},
	{name: "the active controller manager loses power", command: "fault crash holder/kube-controller-manager", unsafeDuringUpgrade: true},
	{name: "etcd loses power after a write", command: "note last-UNIQUE; fault crash MEMBERS", unsafeDuringUpgrade: true},
	{name: "the power fails for a moment", command: "fault crash MACHINES; sleep 2; fault start MACHINES", unsafeDuringUpgrade: true},
	{name: "all machines are switched on", command: "fault start MACHINES"},
	{name: "a machine reboots", command: "fault reboot MACHINE --for A_WHILE", unsafeDuringUpgrade: true},
	{name: "a process is killed", command: "fault kill PROCESS"},
	{name: "a pod crashes", command: "fault kill A_POD"},
	{name: "a process is paused", command: "fault pause PROCESS --for A_WHILE"},
	{name: "a machine is paused", command: "fault pause MACHINE --for A_WHILE"},
	{name: "a machine is cut off", command: "fault isolate MACHINE", unsafeDuringUpgrade: true},
	{name: "the network splits", command: "fault partition SOME THE_REST"},
	{name: "the network splits in one direction", command: "fault partition SOME THE_REST --one-way"},
	{name: "a link fails in one direction", command: "fault partition MACHINE OTHER --one-way"},
	{name: "a firewall refuses connections", command: "fault partition SOME THE_REST --reject"},
	{name: "a link is slow", command: "fault slow-link MACHINE OTHER NUMBER50ms --jitter 50ms"},
	{name: "a link loses packets", command: "fault drop-link MACHINE OTHER NUMBER5%"},
	{name: "a disk is slow", command: "fault slow-disk MEMBER NUMBER.3s"},
	{name: "a disk is full", command: "fault full-disk MACHINE", unsafeDuringUpgrade: true},
	{name: "a clock jumps ahead", command: "fault skew-clock MACHINE A_WHILE"},
	{name: "a clock jumps back", command: "fault skew-clock MACHINE -A_WHILE"},
	{name: "faults are healed", command: "fault heal"},
	{name: "a kubelet is stopped", command: "ssh NODE systemctl stop kubelet", undo: "ssh NODE systemctl start kubelet"},
	{name: "a kubelet is restarted", command: "ssh NODE systemctl restart kubelet"},
	{name: "containerd is stopped", command: "ssh NODE systemctl stop containerd",
		undo: "ssh NODE systemctl start containerd"},

	{name: "writes are made", command: "for i in 1 2 3 4 5 6 7 8; do note write-UNIQUE-$i; sleep 2; done"},
	{name: "a workload is scaled", command: "kubectl scale WORKLOAD --replicas=NUMBER"},
	{name: "a workload gets a new image", command: "kubectl set image WORKLOAD main=nginx:1.28.UNIQUE"},
	{name: "a rollout is undone",
		command: "kubectl set env WORKLOAD TRY=UNIQUE && sleep NUMBER && kubectl rollout undo WORKLOAD"},
	{name: "a workload is deleted", command: "kubectl delete WORKLOAD"},
	{name: "a workload is deleted in the foreground", command: "kubectl delete WORKLOAD FOREGROUND"},
	{name: "a workload is replaced", command: "kubectl get WORKLOAD -o yaml | kubectl replace --force -f -"},
	{name: "a workload adopts the pods of its predecessor",
		command: "kubectl get WORKLOAD -o yaml > UNIQUE.yaml && kubectl delete WORKLOAD ORPHAN && kubectl create -f UNIQUE.yaml"},
	{name: "a pod is deleted", command: "kubectl delete A_POD"},
	{name: "a pod is deleted by force", command: "kubectl delete A_POD --force --grace-period=0"},
	{name: "all pods are deleted", command: "kubectl delete pods --all"},
	{name: "a namespace is deleted", command: "kubectl delete namespace limited", requiredManifestText: "limited"},
	{name: "a custom resource is deleted", command: "kubectl delete shop corner FOREGROUND", requiredManifestText: "Shop"},
	{name: "a definition is deleted", command: "kubectl delete crd shops.example.com", requiredManifestText: "Shop"},
	{name: "a node is drained", command: "kubectl drain WORKER --ignore-daemonsets --force", undo: "uncordon WORKER"},
	{name: "a node is tainted", command: "kubectl taint node WORKER repair=yes:NoExecute", undo: "untaint WORKER repair"},
	{name: "a dead node is declared out of service", unsafeDuringUpgrade: true, undo: "untaint WORKER node.kubernetes.io/out-of-service",
		command: "fault crash WORKER; kubectl taint node WORKER node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"},
	{name: "a node is deleted", command: "kubectl delete node WORKER", undo: "ssh WORKER systemctl restart kubelet",
		unsafeDuringUpgrade: true},
}

// undoShellFunctions defines shell functions that also succeed when there is nothing to undo.
const undoShellFunctions = `uncordon() { kubectl uncordon $1 2>&1 | grep -e uncordoned -e 'nodes .* not found'; }
untaint() { kubectl taint node $1 $2- 2>&1 | grep -e untainted -e 'not found'; }`

// addDisruptions adds up to n random disruptions from the world's pool, some of them in quick succession.
func (r *randomScenario) addDisruptions(n int, duringUpgrade bool) {
	from := slices.DeleteFunc(slices.Clone(r.disruptionPool), func(t disruption) bool { return duringUpgrade && t.unsafeDuringUpgrade })
	for range min(n, len(from)) {
		t := pickRandom(r, from...)
		run, undo, _ := strings.Cut(r.expandPlaceholders(t.command+"\n"+t.undo), "\n")
		after := r.randomDelay()
		r.steps = append(r.steps, scenarioStep{name: t.name, command: run, delay: after, isDisruption: true})
		if undo != "" && !slices.Contains(r.undoCommands, "retry "+undo) {
			r.undoCommands = append(r.undoCommands, "retry "+undo)
		}
		r.timeUntilIdle -= after
		switch {
		case strings.Contains(run, "--for "+maxProcessPause.String()):
			r.timeUntilIdle = maxProcessPause
		case strings.Contains(run, "--for ") || !strings.HasPrefix(run, "fault ") || strings.Contains(run, ";"):
			r.timeUntilIdle = max(r.timeUntilIdle, commandTimeout)
		}
	}
}

// randomDelay returns a delay between two steps. A few delays are long enough for the pods' default tolerations to
// expire.
func (r *randomScenario) randomDelay() time.Duration {
	most := pickRandom(r, 50*time.Millisecond, time.Second, 5*time.Second, 20*time.Second, time.Minute, 100*time.Second)
	if r.chanceOneIn(40) {
		most = 10 * time.Minute
	}
	return time.Duration(r.Int64N(most.Milliseconds())) * time.Millisecond
}

// addHealStep adds a step that ends all disruptions.
func (r *randomScenario) addHealStep() {
	after := r.randomDelay()
	run := []string{"fault heal; fault start MACHINES"}
	if r.timeUntilIdle > after {
		run = append(run, fmt.Sprintf("sleep %d", (r.timeUntilIdle-after)/time.Second+1), run[0])
	}
	run = append(run, "for machine in MACHINES; do retry ssh $machine true; done")
	if len(r.undoCommands) > 0 {
		// sort so that ssh commands come first, because kubectl may need a kubelet to start the control plane
		slices.Sort(r.undoCommands)
		run = slices.Concat(run, []string{undoShellFunctions}, r.undoCommands)
	}
	r.steps = append(r.steps, scenarioStep{name: "all faults end", command: r.expandPlaceholders(strings.Join(run, "\n")), delay: after})
	r.undoCommands, r.timeUntilIdle = nil, 0
}

const (
	upgradeCompleteStepName = "the upgrade is complete"
	etcdRestoredStepName    = "etcd is restored"
	workerReplacedStepName  = "a worker that has lost its disk joins again"
	memberReplacedStepName  = "a member of etcd that has lost its disk is replaced"
)

// stepNames returns the names of all disruptions and procedures.
func stepNames() []string {
	names := []string{upgradeCompleteStepName, etcdRestoredStepName, workerReplacedStepName, memberReplacedStepName}
	for _, t := range allDisruptions {
		names = append(names, t.name)
	}
	return names
}

// upgradeScript follows kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-upgrade, and retries failed
// commands.
const upgradeScript = `(
  command="upgrade apply --yes v$version"
  for node in NODES; do
    retry ssh $node "$repository && apt-get update"
    retry ssh $node "apt-get install -y --allow-change-held-packages kubeadm=$version-*"
    retry ssh $node kubeadm $command
    command="upgrade node"
  done
  for node in NODES; do
    kubectl drain $node --ignore-daemonsets --force --timeout=20s
    retry ssh $node "apt-get install -y --allow-change-held-packages kubelet=$version-*"
    retry ssh $node "systemctl restart kubelet && sync"
    retry kubectl uncordon $node
  done
) > upgrade.log 2>&1 &`

// addUpgradeSteps adds an upgrade to the next minor release, with disruptions while it is in progress.
func (r *randomScenario) addUpgradeSteps() {
	version := api.ReleaseOf(r.kubernetesMinor + 1).Version()
	repository := "true" // a no-op by default, because apt.kubernetes.io has all of its releases in one repository
	if url := packages.RepositoryOf(api.ReleaseOf(r.kubernetesMinor + 1)).URL(); url != packages.LegacyRepository.URL() {
		repository = fmt.Sprintf("mkdir -p /etc/apt/keyrings; curl -fsSL %[1]s/Release.key | gpg --dearmor --yes -o %[2]s && "+
			"echo 'deb [signed-by=%[2]s] %[1]s/ /' > %[3]s", url, packages.AptKeyringFile, packages.AptSourceListFile)
	}
	r.addMustSucceedStep("an upgrade begins", fmt.Sprintf("version=%s repository=%q\n", version[1:], repository)+
		r.expandPlaceholders(upgradeScript))
	r.addDisruptions(r.IntN(4), true)
	r.addHealStep()
	r.addMustSucceedStep(upgradeCompleteStepName, fmt.Sprintf(`wait
wait until %s.all(m, ["kubelet", "kube-apiserver", "kube-scheduler", "kube-controller-manager"].all(c, `+
		`!(c in machines[m].releases) || machines[m].releases[c] == "%s"))`, quotedList(r.nodes()), version))
}

func quotedList(names []string) string { return `["` + strings.Join(names, `", "`) + `"]` }

// etcdctlWithCertFlags returns the etcdctl command with its certificate flags, to be run on an etcd member's machine.
func (r *randomScenario) etcdctlWithCertFlags() string {
	dir, name := "/etc/kubernetes/pki/etcd", "server"
	if r.etcdRunsUnderSystemd() {
		dir, name = "/etc/etcd", "etcd-server"
	}
	return fmt.Sprintf("ETCDCTL_API=3 etcdctl --cacert %[1]s/ca.crt --cert %[1]s/%[2]s.crt --key %[1]s/%[2]s.key", dir, name)
}

func (r *randomScenario) etcdInitialCluster() string {
	var peers []string
	for _, m := range r.etcdMembers {
		peers = append(peers, m+"=https://"+m+":2380")
	}
	return strings.Join(peers, ",")
}

// addEtcdRestoreSteps adds an etcd snapshot, disruptions and a restore
// (kubernetes.io/docs/tasks/administer-cluster/configure-upgrade-etcd). The control plane is stopped during the
// restore, which either bumps the revision or is followed by restarting all clients.
func (r *randomScenario) addEtcdRestoreSteps() {
	r.addDisruptions(r.IntN(2), false)
	r.addHealStep()
	r.addMustSucceedStep("a snapshot is saved", r.expandPlaceholders(`retry note before-the-snapshot; sleep 1; cp acknowledged in-snapshot
retry ssh MEMBER "`+r.etcdctlWithCertFlags()+` get health && `+r.etcdctlWithCertFlags()+` snapshot save snapshot.db"
scp MEMBER:snapshot.db .`))
	r.addDisruptions(1+r.IntN(4), false)
	r.addHealStep()
	stop := "systemctl stop kube-apiserver kube-controller-manager kube-scheduler"
	start := strings.Replace(stop, "stop", "start", 1)
	if r.usesKubeadm {
		// A kubelet that has not reached the API since it started stops no pod, so its containers must be stopped by hand.
		stop = `waited=0; mkdir -p off; mv /etc/kubernetes/manifests/*.yaml off; ` +
			`until crictl ps > running && ! grep -q -e etcd -e apiserver -e manager -e scheduler running; do sleep 1; ` +
			`if [ $((++waited)) = 120 ]; then systemctl restart kubelet; crictl stop $(crictl ps -q); fi; done`
		start = "mv off/*.yaml /etc/kubernetes/manifests/"
	}
	bump := r.chooseTextByRelease(29, r.textOrEmptyAtRandom(2, " --bump-revision 1000000000 --mark-compacted"), "")
	tool := r.chooseTextByRelease(22, "etcdutl", "ETCDCTL_API=3 etcdctl")
	lines := []string{"(set -e", "for machine in MASTERS; do ssh $machine '" + stop + "'; done"}
	if r.etcdRunsUnderSystemd() {
		lines = append(lines, "for machine in MEMBERS; do ssh $machine systemctl stop etcd; done")
	}
	lines = append(lines, `for machine in MEMBERS; do
  scp snapshot.db $machine:
  ssh $machine "rm -rf /var/lib/etcd; `+tool+` snapshot restore snapshot.db --data-dir /var/lib/etcd --name $machine \
    --initial-advertise-peer-urls https://$machine:2380 --initial-cluster-token restored \
    --initial-cluster `+r.etcdInitialCluster()+bump+`"
done`)
	if r.etcdRunsUnderSystemd() {
		lines = append(lines, "for machine in MEMBERS; do ssh $machine systemctl start etcd & done; wait")
	}
	lines = append(lines, "for machine in MASTERS; do ssh $machine '"+start+"'; done", "cp in-snapshot acknowledged")
	if bump == "" {
		proxy := "systemctl restart kube-proxy"
		if r.addons {
			proxy = "crictl ps -q --name 'kube-proxy|coredns' | xargs -r crictl stop"
		}
		lines = append(lines, `for machine in NODES; do ssh $machine "systemctl restart kubelet && `+proxy+`"; done`)
	}
	lines = append(lines, "for machine in MACHINES; do ssh $machine sync; done)")
	r.addMustSucceedStep(etcdRestoredStepName, r.expandPlaceholders(strings.Join(lines, "\n")))
}

// replaceWorker adds steps in which a worker loses its disk and rejoins the cluster.
func (r *randomScenario) replaceWorker() {
	worker := pickRandom(r, r.workers...)
	r.addMustSucceedStep("a worker loses its disk", "fault crash "+worker+"; fault lose-disk "+worker)
	r.addDisruptions(r.IntN(3), false)
	r.addHealStep()
	join := "ssh " + worker + " systemctl restart kubelet"
	if r.usesKubeadm {
		join = fmt.Sprintf(`join=$(retry ssh cp-1 kubeadm token create --print-join-command)
retry ssh %s "kubeadm reset --force; $join"`, worker)
	}
	r.addMustSucceedStep(workerReplacedStepName, fmt.Sprintf("retry kubectl delete node %s --ignore-not-found\n%s\nssh %[1]s sync",
		worker, join))
}

// replaceEtcdMember adds steps in which an etcd member loses its disk and is replaced. The member is not restarted before
// that, because a member that forgets its acknowledged entries and votes breaks Raft's guarantees.
func (r *randomScenario) replaceEtcdMember() {
	i := r.IntN(len(r.etcdMembers))
	lost, etcdctl := r.etcdMembers[i], "ssh "+r.etcdMembers[(i+1)%len(r.etcdMembers)]+" "+r.etcdctlWithCertFlags()
	r.addMustSucceedStep("a member of etcd loses its disk", fmt.Sprintf(`id=$(%s member list | grep %s | cut -d, -f1)
ssh %[2]s 'systemctl disable etcd; sync'; fault crash %[2]s; fault lose-disk %[2]s`, etcdctl, lost))
	r.addDisruptions(r.IntN(3), false)
	r.addHealStep()
	r.addMustSucceedStep(memberReplacedStepName, fmt.Sprintf(`retry %[1]s put health ok
while %[1]s member list | grep $id; do %[1]s member remove $id || sleep 5; done
until %[1]s member list | grep %[2]s; do %[1]s member add %[2]s --peer-urls=https://%[2]s:2380 || sleep 5; done
ssh %[2]s "sed -i s/cluster-state=new/cluster-state=existing/ /etc/systemd/system/etcd.service"
retry ssh %[2]s "systemctl daemon-reload; systemctl enable --now etcd && sync"
retry ssh %[2]s %[3]s endpoint health`, etcdctl, lost, r.etcdctlWithCertFlags()))
}
