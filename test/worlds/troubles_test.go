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
	longestPause   = 70 * time.Second
	longestCommand = 45 * time.Second // the administrator interrupts a command after this long
)

// disruption is an injected fault or an administrator's command. See expand for the uppercase placeholders.
type disruption struct {
	name, run string
	undo      string // the command that ends the disruption, if "fault heal" and "fault start" do not
	needs     string // text that the manifests must contain for the disruption to have a target
	// unsafeDuringUpgrade excludes the disruption while kubeadm changes files. An interrupted upgrade can leave a real
	// node with a missing or empty manifest, which needs manual repair.
	unsafeDuringUpgrade bool
}

var allDisruptions = []disruption{
	{name: "a machine loses power", run: "fault crash MACHINE", unsafeDuringUpgrade: true},
	{name: "a worker loses power", run: "fault crash WORKER", unsafeDuringUpgrade: true},
	{name: "the leader of etcd loses power", run: "fault crash etcd/leader", unsafeDuringUpgrade: true},
	{name: "the active controller manager loses power", run: "fault crash holder/kube-controller-manager", unsafeDuringUpgrade: true},
	{name: "etcd loses power after a write", run: "note last-UNIQUE; fault crash MEMBERS", unsafeDuringUpgrade: true},
	{name: "the power fails for a moment", run: "fault crash MACHINES; sleep 2; fault start MACHINES", unsafeDuringUpgrade: true},
	{name: "all machines are switched on", run: "fault start MACHINES"},
	{name: "a machine reboots", run: "fault reboot MACHINE --for A_WHILE", unsafeDuringUpgrade: true},
	{name: "a process is killed", run: "fault kill PROCESS"},
	{name: "a pod crashes", run: "fault kill A_POD"},
	{name: "a process is paused", run: "fault pause PROCESS --for A_WHILE"},
	{name: "a machine is paused", run: "fault pause MACHINE --for A_WHILE"},
	{name: "a machine is cut off", run: "fault isolate MACHINE", unsafeDuringUpgrade: true},
	{name: "the network splits", run: "fault partition SOME THE_REST"},
	{name: "the network splits in one direction", run: "fault partition SOME THE_REST --one-way"},
	{name: "a link fails in one direction", run: "fault partition MACHINE OTHER --one-way"},
	{name: "a firewall refuses connections", run: "fault partition SOME THE_REST --reject"},
	{name: "a link is slow", run: "fault slow-link MACHINE OTHER NUMBER50ms --jitter 50ms"},
	{name: "a link loses packets", run: "fault drop-link MACHINE OTHER NUMBER5%"},
	{name: "a disk is slow", run: "fault slow-disk MEMBER NUMBER.3s"},
	{name: "a disk is full", run: "fault full-disk MACHINE", unsafeDuringUpgrade: true},
	{name: "a clock jumps ahead", run: "fault skew-clock MACHINE A_WHILE"},
	{name: "a clock jumps back", run: "fault skew-clock MACHINE -A_WHILE"},
	{name: "faults are healed", run: "fault heal"},
	{name: "a kubelet is stopped", run: "ssh NODE systemctl stop kubelet", undo: "ssh NODE systemctl start kubelet"},
	{name: "a kubelet is restarted", run: "ssh NODE systemctl restart kubelet"},
	{name: "containerd is stopped", run: "ssh NODE systemctl stop containerd",
		undo: "ssh NODE systemctl start containerd"},

	{name: "writes are made", run: "for i in 1 2 3 4 5 6 7 8; do note write-UNIQUE-$i; sleep 2; done"},
	{name: "a workload is scaled", run: "kubectl scale WORKLOAD --replicas=NUMBER"},
	{name: "a workload gets a new image", run: "kubectl set image WORKLOAD main=nginx:1.28.UNIQUE"},
	{name: "a rollout is undone",
		run: "kubectl set env WORKLOAD TRY=UNIQUE && sleep NUMBER && kubectl rollout undo WORKLOAD"},
	{name: "a workload is deleted", run: "kubectl delete WORKLOAD"},
	{name: "a workload is deleted in the foreground", run: "kubectl delete WORKLOAD FOREGROUND"},
	{name: "a workload is replaced", run: "kubectl get WORKLOAD -o yaml | kubectl replace --force -f -"},
	{name: "a workload adopts the pods of its predecessor",
		run: "kubectl get WORKLOAD -o yaml > UNIQUE.yaml && kubectl delete WORKLOAD ORPHAN && kubectl create -f UNIQUE.yaml"},
	{name: "a pod is deleted", run: "kubectl delete A_POD"},
	{name: "a pod is deleted by force", run: "kubectl delete A_POD --force --grace-period=0"},
	{name: "all pods are deleted", run: "kubectl delete pods --all"},
	{name: "a namespace is deleted", run: "kubectl delete namespace limited", needs: "limited"},
	{name: "a custom resource is deleted", run: "kubectl delete shop corner FOREGROUND", needs: "Shop"},
	{name: "a definition is deleted", run: "kubectl delete crd shops.example.com", needs: "Shop"},
	{name: "a node is drained", run: "kubectl drain WORKER --ignore-daemonsets --force", undo: "uncordon WORKER"},
	{name: "a node is tainted", run: "kubectl taint node WORKER repair=yes:NoExecute", undo: "untaint WORKER repair"},
	{name: "a dead node is declared out of service", unsafeDuringUpgrade: true, undo: "untaint WORKER node.kubernetes.io/out-of-service",
		run: "fault crash WORKER; kubectl taint node WORKER node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"},
	{name: "a node is deleted", run: "kubectl delete node WORKER", undo: "ssh WORKER systemctl restart kubelet",
		unsafeDuringUpgrade: true},
}

// undoHelpers defines shell functions that also succeed when there is nothing to undo.
const undoHelpers = `uncordon() { kubectl uncordon $1 2>&1 | grep -e uncordoned -e 'nodes .* not found'; }
untaint() { kubectl taint node $1 $2- 2>&1 | grep -e untainted -e 'not found'; }`

// addDisruptions adds up to n random disruptions from the world's pool, some of them in quick succession.
func (w *world) addDisruptions(n int, duringUpgrade bool) {
	from := slices.DeleteFunc(slices.Clone(w.disruptionPool), func(t disruption) bool { return duringUpgrade && t.unsafeDuringUpgrade })
	for range min(n, len(from)) {
		t := pick(w, from...)
		run, undo, _ := strings.Cut(w.expand(t.run+"\n"+t.undo), "\n")
		after := w.randomDelay()
		w.steps = append(w.steps, step{name: t.name, run: run, after: after, isDisruption: true})
		if undo != "" && !slices.Contains(w.undoCommands, "retry "+undo) {
			w.undoCommands = append(w.undoCommands, "retry "+undo)
		}
		w.busyFor -= after
		switch {
		case strings.Contains(run, "--for "+longestPause.String()):
			w.busyFor = longestPause
		case strings.Contains(run, "--for ") || !strings.HasPrefix(run, "fault ") || strings.Contains(run, ";"):
			w.busyFor = max(w.busyFor, longestCommand)
		}
	}
}

// randomDelay returns a delay between two steps. A few delays are long enough for the pods' default tolerations to
// expire.
func (w *world) randomDelay() time.Duration {
	most := pick(w, 50*time.Millisecond, time.Second, 5*time.Second, 20*time.Second, time.Minute, 100*time.Second)
	if w.oneIn(40) {
		most = 10 * time.Minute
	}
	return time.Duration(w.Int64N(most.Milliseconds())) * time.Millisecond
}

// heal adds a step that ends all disruptions.
func (w *world) heal() {
	after := w.randomDelay()
	run := []string{"fault heal; fault start MACHINES"}
	if w.busyFor > after {
		run = append(run, fmt.Sprintf("sleep %d", (w.busyFor-after)/time.Second+1), run[0])
	}
	run = append(run, "for machine in MACHINES; do retry ssh $machine true; done")
	if len(w.undoCommands) > 0 {
		// sort so that ssh commands come first, because kubectl may need a kubelet to start the control plane
		slices.Sort(w.undoCommands)
		run = slices.Concat(run, []string{undoHelpers}, w.undoCommands)
	}
	w.steps = append(w.steps, step{name: "all faults end", run: w.expand(strings.Join(run, "\n")), after: after})
	w.undoCommands, w.busyFor = nil, 0
}

const (
	upgradedStepName       = "the upgrade is complete"
	restoredStepName       = "etcd is restored"
	workerReplacedStepName = "a worker that has lost its disk joins again"
	memberReplacedStepName = "a member of etcd that has lost its disk is replaced"
)

// stepNames returns the names of all disruptions and procedures.
func stepNames() []string {
	names := []string{upgradedStepName, restoredStepName, workerReplacedStepName, memberReplacedStepName}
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

// upgrade adds an upgrade to the next minor release, with disruptions while it is in progress.
func (w *world) upgrade() {
	version := api.ReleaseOf(w.minor + 1).Version()
	repository := "true" // a no-op by default, because apt.kubernetes.io has all of its releases in one repository
	if url := packages.RepositoryOf(api.ReleaseOf(w.minor + 1)).URL(); url != packages.Legacy.URL() {
		repository = fmt.Sprintf("mkdir -p /etc/apt/keyrings; curl -fsSL %[1]s/Release.key | gpg --dearmor --yes -o %[2]s && "+
			"echo 'deb [signed-by=%[2]s] %[1]s/ /' > %[3]s", url, packages.KeyFile, packages.SourceFile)
	}
	w.addRequiredStep("an upgrade begins", fmt.Sprintf("version=%s repository=%q\n", version[1:], repository)+
		w.expand(upgradeScript))
	w.addDisruptions(w.IntN(4), true)
	w.heal()
	w.addRequiredStep(upgradedStepName, fmt.Sprintf(`wait
wait until %s.all(m, ["kubelet", "kube-apiserver", "kube-scheduler", "kube-controller-manager"].all(c, `+
		`!(c in machines[m].releases) || machines[m].releases[c] == "%s"))`, quotedList(w.nodes()), version))
}

func quotedList(names []string) string { return `["` + strings.Join(names, `", "`) + `"]` }

// etcdctl returns the etcdctl command with its certificate flags, to be run on an etcd member's machine.
func (w *world) etcdctl() string {
	dir, name := "/etc/kubernetes/pki/etcd", "server"
	if w.etcdIsAService() {
		dir, name = "/etc/etcd", "etcd-server"
	}
	return fmt.Sprintf("ETCDCTL_API=3 etcdctl --cacert %[1]s/ca.crt --cert %[1]s/%[2]s.crt --key %[1]s/%[2]s.key", dir, name)
}

func (w *world) initialCluster() string {
	var peers []string
	for _, m := range w.members {
		peers = append(peers, m+"=https://"+m+":2380")
	}
	return strings.Join(peers, ",")
}

// restore adds an etcd snapshot, disruptions and a restore
// (kubernetes.io/docs/tasks/administer-cluster/configure-upgrade-etcd). The control plane is stopped during the
// restore, which either bumps the revision or is followed by restarting all clients.
func (w *world) restore() {
	w.addDisruptions(w.IntN(2), false)
	w.heal()
	w.addRequiredStep("a snapshot is saved", w.expand(`retry note before-the-snapshot; sleep 1; cp acknowledged in-snapshot
retry ssh MEMBER "`+w.etcdctl()+` get health && `+w.etcdctl()+` snapshot save snapshot.db"
scp MEMBER:snapshot.db .`))
	w.addDisruptions(1+w.IntN(4), false)
	w.heal()
	stop := "systemctl stop kube-apiserver kube-controller-manager kube-scheduler"
	start := strings.Replace(stop, "stop", "start", 1)
	if w.kubeadm {
		stop = `mkdir -p off; mv /etc/kubernetes/manifests/*.yaml off; ` +
			`until crictl ps > running && ! grep -q -e etcd -e apiserver -e manager -e scheduler running; do sleep 1; done`
		start = "mv off/*.yaml /etc/kubernetes/manifests/"
	}
	bump := w.byRelease(29, w.sometimes(2, " --bump-revision 1000000000 --mark-compacted"), "")
	tool := w.byRelease(22, "etcdutl", "ETCDCTL_API=3 etcdctl")
	lines := []string{"(set -e", "for machine in MASTERS; do ssh $machine '" + stop + "'; done"}
	if w.etcdIsAService() {
		lines = append(lines, "for machine in MEMBERS; do ssh $machine systemctl stop etcd; done")
	}
	lines = append(lines, `for machine in MEMBERS; do
  scp snapshot.db $machine:
  ssh $machine "rm -rf /var/lib/etcd; `+tool+` snapshot restore snapshot.db --data-dir /var/lib/etcd --name $machine \
    --initial-advertise-peer-urls https://$machine:2380 --initial-cluster-token restored \
    --initial-cluster `+w.initialCluster()+bump+`"
done`)
	if w.etcdIsAService() {
		lines = append(lines, "for machine in MEMBERS; do ssh $machine systemctl start etcd & done; wait")
	}
	lines = append(lines, "for machine in MASTERS; do ssh $machine '"+start+"'; done", "cp in-snapshot acknowledged")
	if proxy := "systemctl restart kube-proxy"; bump == "" {
		if w.addons {
			proxy = "crictl ps -q --name 'kube-proxy|coredns' | xargs -r crictl stop"
		}
		lines = append(lines, `for machine in NODES; do ssh $machine "systemctl restart kubelet && `+proxy+`"; done`)
	}
	lines = append(lines, "for machine in MACHINES; do ssh $machine sync; done)")
	w.addRequiredStep(restoredStepName, w.expand(strings.Join(lines, "\n")))
}

// replaceWorker adds steps in which a worker loses its disk and rejoins the cluster.
func (w *world) replaceWorker() {
	worker := pick(w, w.workers...)
	w.addRequiredStep("a worker loses its disk", "fault crash "+worker+"; fault lose-disk "+worker)
	w.addDisruptions(w.IntN(3), false)
	w.heal()
	join := "ssh " + worker + " systemctl restart kubelet"
	if w.kubeadm {
		join = fmt.Sprintf(`join=$(retry ssh cp-1 kubeadm token create --print-join-command)
retry ssh %s "kubeadm reset --force; $join"`, worker)
	}
	w.addRequiredStep(workerReplacedStepName, fmt.Sprintf("retry kubectl delete node %s --ignore-not-found\n%s\nssh %[1]s sync",
		worker, join))
}

// replaceMember adds steps in which an etcd member loses its disk and is replaced. The member is not restarted before
// that, because a member that forgets its acknowledged entries and votes breaks Raft's guarantees.
func (w *world) replaceMember() {
	i := w.IntN(len(w.members))
	lost, etcdctl := w.members[i], "ssh "+w.members[(i+1)%len(w.members)]+" "+w.etcdctl()
	w.addRequiredStep("a member of etcd loses its disk", fmt.Sprintf(`id=$(%s member list | grep %s | cut -d, -f1)
ssh %[2]s 'systemctl disable etcd; sync'; fault crash %[2]s; fault lose-disk %[2]s`, etcdctl, lost))
	w.addDisruptions(w.IntN(3), false)
	w.heal()
	w.addRequiredStep(memberReplacedStepName, fmt.Sprintf(`retry %[1]s put health ok
while %[1]s member list | grep $id; do %[1]s member remove $id || sleep 5; done
until %[1]s member list | grep %[2]s; do %[1]s member add %[2]s --peer-urls=https://%[2]s:2380 || sleep 5; done
ssh %[2]s "sed -i s/cluster-state=new/cluster-state=existing/ /etc/systemd/system/etcd.service"
retry ssh %[2]s "systemctl daemon-reload; systemctl enable --now etcd && sync"
retry ssh %[2]s %[3]s endpoint health`, etcdctl, lost, w.etcdctl()))
}
