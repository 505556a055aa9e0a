package session

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// Repair is a candidate command for fixing the cluster. It is tried in a separate simulation to see whether it works.
type Repair struct {
	Command string
	Summary string // describes a long command; empty if the command is short enough to show
	cost    repairCost
}

// repairCost says how invasive a repair is. Among repairs that help equally, the cheapest is suggested.
type repairCost int

const (
	repairCostNone              repairCost = iota // the repair loses nothing
	repairCostReplacesResources                   // the repair replaces pods or configuration files
	repairCostRevertsChange                       // the repair reverts an intentional change
)

// candidateRepairs returns the commands that are worth trying in the current state of the cluster.
func (r *InteractiveRun) candidateRepairs() []Repair {
	f := &repairFinder{clusterState: r.run.Cluster.World(), cluster: r.run.Scenario.Spec}
	f.revertMovesAndTaints(r.run.PartialResult().Steps)
	f.startMachines()
	f.clearFaults()
	f.repairNodes()
	f.disarmEtcdAlarm()
	f.repairControlPlane()
	f.repairDeployments(r.run.Scenario)
	return f.repairs
}

// repairFinder collects candidate repairs. Their order matters: of two equally good ones, the first is suggested.
type repairFinder struct {
	clusterState truth.ActualClusterState
	cluster      *spec.ClusterSpec
	repairs      []Repair
}

// add appends a repair unless its command is already listed.
func (f *repairFinder) add(repair Repair) {
	if !slices.ContainsFunc(f.repairs, func(r Repair) bool { return r.Command == repair.Command }) {
		f.repairs = append(f.repairs, repair)
	}
}

// Patterns for the typed commands that revertMovesAndTaints can reverse.
var (
	mvCommandPattern    = regexp.MustCompile(`^(ssh \S+ )?mv (\S*/)([^/\s]+) (\S*/)$`)
	taintCommandPattern = regexp.MustCompile(`^kubectl taint .*[^-]$`)
)

// revertMovesAndTaints proposes moving files back and removing taints that earlier commands added.
func (f *repairFinder) revertMovesAndTaints(steps []runner.StepResult) {
	for _, step := range steps {
		command := strings.TrimSpace(step.Command)
		if match := mvCommandPattern.FindStringSubmatch(command); match != nil {
			ssh := match[1]
			fromDir := match[2]
			file := match[3]
			toDir := match[4]
			f.add(Repair{Command: ssh + "mv " + toDir + file + " " + fromDir, Summary: "move " + file + " back"})
		}
		if taintCommandPattern.MatchString(command) {
			f.add(Repair{Command: command + "-"})
		}
	}
}

// startMachines proposes powering on all machines that are off and, if there are only a few, each one individually.
func (f *repairFinder) startMachines() {
	const maxSingleStarts = 3 // Propose starting machines individually only if at most this many are off, because each proposal costs a simulation.
	var off []string
	for _, m := range f.clusterState.Machines() {
		if !m.Up {
			off = append(off, m.Name)
		}
	}
	if len(off) == 0 {
		return
	}
	f.add(Repair{Command: "fault start " + strings.Join(off, " ")})
	if len(off) <= maxSingleStarts {
		for _, name := range off {
			f.add(Repair{Command: "fault start " + name})
		}
	}
}

// clearFaults proposes starting stopped services and healing network, disk and clock faults.
func (f *repairFinder) clearFaults() {
	for _, m := range f.clusterState.Machines() {
		if !m.Up {
			continue
		}
		for _, fault := range f.clusterState.InspectMachine(m.Name).Faults {
			switch fault.Kind {
			case hardware.FaultServiceStopped:
				f.add(Repair{Command: "ssh " + m.Name + " systemctl start " + fault.Process})
			case hardware.FaultFirewall:
				f.add(Repair{Command: "ssh " + m.Name + " iptables -F"})
			case hardware.FaultMachinePaused, hardware.FaultProcessPaused, hardware.FaultCertificateExpired:
				// "fault heal" does not clear these faults.
			default:
				f.add(Repair{Command: "fault heal"})
			}
		}
	}
}

// repairNodes proposes restarting the kubelets of NotReady nodes on healthy machines, and uncordoning nodes.
func (f *repairFinder) repairNodes() {
	var cordoned []string
	for _, object := range f.clusterState.Objects(api.Nodes) {
		node := object.(*corev1.Node)
		machine := f.clusterState.InspectMachine(node.Name)
		if machine.Up && len(machine.Faults) == 0 && story.NodeReadyState(node) != story.NodeReady {
			f.add(Repair{Command: "ssh " + node.Name + " systemctl restart kubelet"})
		}
		if node.Spec.Unschedulable {
			cordoned = append(cordoned, node.Name)
		}
	}
	if len(cordoned) > 0 {
		f.add(Repair{Command: "kubectl uncordon " + strings.Join(cordoned, " ")})
	}
}

// etcdAlarmDisarmScript returns the commands that compact and defragment the local etcd member, and clear its alarm.
func (f *repairFinder) etcdAlarmDisarmScript() string {
	folder, certificate := "/etc/etcd/", "etcd-server" // where etcd is a service
	if f.cluster.InstallMethod == spec.InstallKubeadm && f.cluster.HasStackedEtcd() {
		folder, certificate = "/etc/kubernetes/pki/etcd/", "peer"
	}
	variables := "ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=" + folder + "ca.crt" +
		" ETCDCTL_CERT=" + folder + certificate + ".crt ETCDCTL_KEY=" + folder + certificate + ".key"
	if release, err := api.ParseRelease(f.cluster.KubernetesVersion); err == nil && release.EtcdVersion() < "3.4" {
		variables += " ETCDCTL_API=3"
	}
	return "export " + variables + "; " +
		"R=$(etcdctl endpoint status -w json | jq .[0].Status.header.revision); " +
		"etcdctl compact $R; " +
		"etcdctl defrag --command-timeout=60s; " +
		"etcdctl alarm disarm"
}

// disarmEtcdAlarm proposes freeing space on the first running etcd member that has an alarm, and clearing the alarm.
func (f *repairFinder) disarmEtcdAlarm() {
	for _, member := range f.clusterState.Etcd().Members {
		if member.Up && member.Alarm != "" {
			f.add(Repair{
				Command: "ssh " + member.Machine + " '" + f.etcdAlarmDisarmScript() + "'",
				Summary: "compact, defrag and disarm etcd",
			})
			return
		}
	}
}

// certRenewalScript renews the certificates and restarts the static pods, so that they load the new ones.
const certRenewalScript = "kubeadm certs renew all; " +
	"mkdir off; " +
	"mv /etc/kubernetes/manifests/*.yaml off/; " +
	"sleep 30; " +
	"mv off/*.yaml /etc/kubernetes/manifests/"

// repairControlPlane proposes kubeadm commands that regenerate the manifests of stopped components and renew
// certificates.
func (f *repairFinder) repairControlPlane() {
	if f.cluster.InstallMethod != spec.InstallKubeadm {
		return
	}
	for _, server := range f.clusterState.APIReady() {
		name := server.Machine
		machine := f.clusterState.InspectMachine(name)
		hasOtherFault := slices.ContainsFunc(machine.Faults, func(fault hardware.Fault) bool {
			return fault.Kind != hardware.FaultCertificateExpired
		})
		if !machine.Up || hasOtherFault {
			continue
		}
		for _, component := range []string{"apiserver", "controller-manager", "scheduler"} {
			if !slices.Contains(machine.Processes, "kube-"+component) {
				f.add(Repair{
					Command: "ssh " + name + " kubeadm init phase control-plane " + component,
					Summary: "regenerate the kube-" + component + " manifest",
					cost:    repairCostReplacesResources,
				})
			}
		}
		if f.cluster.HasStackedEtcd() && !slices.Contains(machine.Processes, "etcd") {
			f.add(Repair{
				Command: "ssh " + name + " kubeadm init phase etcd local",
				Summary: "regenerate the etcd manifest on " + name,
				cost:    repairCostReplacesResources,
			})
		}
		if !server.Ready || len(f.clusterState.ActingLeaders("kube-controller-manager")) == 0 {
			f.add(Repair{
				Command: fmt.Sprintf("ssh %s '%s'; scp %s:/etc/kubernetes/admin.conf ~/.kube/config", name, certRenewalScript, name),
				Summary: "renew the certificates on " + name,
				cost:    repairCostReplacesResources,
			})
		}
	}
}

// repairDeployments proposes rolling back or restarting Deployments with incomplete rollouts, and scaling up those that
// block a drain.
func (f *repairFinder) repairDeployments(s *scenario.Scenario) {
	for _, object := range f.clusterState.Objects(api.Deployments) {
		d := object.(*appsv1.Deployment)
		if !story.IsUserWorkload(s, api.TraceObjectName(d)) {
			continue
		}
		namespace := NamespaceFlag(d.Namespace)
		if !rolloutComplete(d) {
			if d.Status.UpdatedReplicas < d.Status.Replicas || d.Generation > 1 {
				f.add(Repair{Command: "kubectl rollout undo deployment " + d.Name + namespace, cost: repairCostRevertsChange})
			}
			f.add(Repair{Command: "kubectl rollout restart deployment " + d.Name + namespace, cost: repairCostReplacesResources})
		}
		if f.blockedByPDB(d) {
			command := fmt.Sprintf("kubectl scale deployment %s --replicas=%d%s", d.Name, *d.Spec.Replicas+1, namespace)
			f.add(Repair{Command: command, cost: repairCostReplacesResources})
		}
	}
}

// rolloutComplete reports whether a Deployment has exactly the desired pods, all of them updated and available.
func rolloutComplete(d *appsv1.Deployment) bool {
	desired := *d.Spec.Replicas
	return d.Status.AvailableReplicas >= desired && d.Status.UpdatedReplicas >= desired && d.Status.Replicas <= desired
}

// blockedByPDB reports whether a PodDisruptionBudget allows no eviction of a Deployment's pods.
func (f *repairFinder) blockedByPDB(d *appsv1.Deployment) bool {
	for _, object := range f.clusterState.Objects(api.PodDisruptionBudgets) {
		pdb := object.(*policyv1.PodDisruptionBudget)
		if pdb.Namespace != d.Namespace || pdb.Status.DisruptionsAllowed != 0 {
			continue
		}
		selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
		if err == nil && selector.Matches(labels.Set(d.Spec.Template.Labels)) {
			return true
		}
	}
	return false
}
