package cockpit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/shell"
)

// This file decides which commands the action menu (the key b) offers. menu.go displays them.

// menuSection is a group of menu items under a heading, which may be empty. A section without items is not shown.
type menuSection struct {
	heading string
	items   []menuItem
}

// menuItem is a command that the user can run, or a submenu. A submenu without items is not shown.
type menuItem struct {
	command     string // "" for a submenu
	faultVerb   string // the verb, if the command is a fault
	description string

	submenuTitle string
	submenu      []menuItem
}

func commandItem(command, description string) menuItem {
	return menuItem{command: command, description: description}
}

// faultItem returns an item for "fault VERB ARGS" with a description of its own.
func faultItem(verb, args, description string) menuItem {
	return menuItem{command: "fault " + verb + " " + args, faultVerb: verb, description: description}
}

func submenuItem(title, description string, items []menuItem) menuItem {
	return menuItem{submenuTitle: title, description: description, submenu: items}
}

// faultItems returns an item for each suggested fault, with the description from "fault --help".
func faultItems(suggestions []shell.Suggestion) []menuItem {
	var items []menuItem
	for _, s := range suggestions {
		items = append(items, menuItem{command: s.Command, faultVerb: s.Verb, description: s.Help})
	}
	return items
}

// selectedFaultItems returns items for only the given verbs on a target. It is for menus that show a few instructive faults
// rather than all that apply.
func selectedFaultItems(target string, verbs ...string) []menuItem {
	return slices.DeleteFunc(faultItems(shell.SuggestFaults(target)), func(item menuItem) bool {
		return !slices.Contains(verbs, item.faultVerb)
	})
}

// effectiveFaultItems returns items for the faults that would have an effect on a target, given the current state of the
// machines that it names.
func (f *clusterFrame) effectiveFaultItems(target string, machines []string) []menuItem {
	var state shell.TargetState
	for _, m := range machines {
		if f.isMachineOn(m) {
			state.AnyOn = true
		} else {
			state.AnyOff = true
		}
		if len(f.currentStateChange(story.FaultChange, m).Faults) > 0 {
			state.AnyImpaired = true
		}
	}
	return faultItems(shell.SuggestEffectiveFaults(target, state))
}

// rowMenu returns the menu for a row of the overview, or nil if there are no commands for it.
func (f *clusterFrame) rowMenu(r *overviewRow) []menuSection {
	switch {
	case r.isMachine:
		return f.machineMenu(r)
	case r.workerGroup != "":
		return []menuSection{{items: f.zoneItems(r.zone)}}
	case r.trafficResult != nil:
		return f.probeMenu(r.trafficResult)
	}
	for _, p := range f.runSoFar.Pods {
		if p.Name == r.objectName {
			return f.workloadMenu(p)
		}
	}
	return nil
}

// machineMenu returns the commands that break or maintain the machine of a row.
func (f *clusterFrame) machineMenu(r *overviewRow) []menuSection {
	var processes []string
	if f.isMachineOn(r.name) {
		processes = shell.KillableProcesses(r.processes)
	}
	breaking := f.effectiveFaultItems(r.name, []string{r.name})
	breaking = append(breaking, processesSubmenu(r.name, processes), f.networkFaultsSubmenu(r.name))
	breaking = append(breaking, f.zoneItems(r.zone)...)

	var maintenance []menuItem
	node, isNode := f.history.Object(api.Nodes, "", r.name, f.now).(*corev1.Node)
	if isNode {
		maintenance = nodeMaintenanceItems(node, f.runSoFar.Kubernetes)
	}
	for _, process := range processes {
		maintenance = append(maintenance, processMaintenanceItems(r.name, process, isNode, f.runSoFar.Kubernetes)...)
	}
	return []menuSection{{"BREAK", breaking}, {"MAINTAIN", maintenance}}
}

// processesSubmenu returns a submenu with the faults of each of the given processes of a machine.
func processesSubmenu(machine string, processes []string) menuItem {
	var items []menuItem
	for _, process := range processes {
		items = append(items, faultItems(shell.SuggestFaults(process+"@"+machine))...)
	}
	return submenuItem("its processes", "kill or pause "+strings.Join(processes, ", "), items)
}

// networkFaultsSubmenu returns a submenu with the network faults between a machine and each of the others.
func (f *clusterFrame) networkFaultsSubmenu(machine string) menuItem {
	var links []menuItem
	for _, other := range f.machines {
		if other.Name != machine {
			faults := faultItems(shell.SuggestLinkFaults(machine, other.Name))
			links = append(links, submenuItem("to "+other.Name, "cut this link, slow it down, or drop packets", faults))
		}
	}
	return submenuItem("its links", "cut or slow down the network to one other machine", links)
}

// zoneItems returns a submenu with the faults of a whole zone. It returns nothing if zone is "" or contains all machines.
func (f *clusterFrame) zoneItems(zone string) []menuItem {
	if zone == "" {
		return nil
	}
	inside := f.machineNames(func(m truth.Machine) bool { return m.Zone == zone })
	outside := f.machinesExcept(inside)
	if len(outside) == 0 {
		return nil
	}
	target := "zone/" + zone
	items := faultItems(shell.SuggestGroupFaults(target, strings.Join(outside, ",")))
	items = append(items, f.effectiveFaultItems(target, inside)...)
	return []menuItem{submenuItem("its zone "+zone, "cut off or break "+strings.Join(inside, ", "), items)}
}

// nodeMaintenanceItems returns the commands that cordon or uncordon a node, and that drain it. version is the cluster's, as in v1.36.
func nodeMaintenanceItems(node *corev1.Node, version string) []menuItem {
	volumesFlag := "--delete-emptydir-data"
	if release, err := api.ParseRelease(version); err == nil && !release.Drain.DeleteEmptyDirData {
		volumesFlag = "--delete-local-data"
	}
	scheduling := commandItem("kubectl cordon "+node.Name, "it gets no new pods; its running pods stay")
	if node.Spec.Unschedulable {
		scheduling = commandItem("kubectl uncordon "+node.Name, "allow new pods on it again")
	}
	drain := commandItem("kubectl drain "+node.Name+" --ignore-daemonsets "+volumesFlag,
		"cordon it and evict its pods, so that it can be powered off")
	return []menuItem{scheduling, drain}
}

// processMaintenanceItems returns the routine commands for one process of a machine. Most processes have none. version is the cluster's,
// as in v1.36.
func processMaintenanceItems(machine, process string, isNode bool, version string) []menuItem {
	restart := "ssh " + machine + " systemctl restart " + process
	switch process {
	case "kubelet":
		return []menuItem{commandItem(restart, "restart its kubelet; containers keep running")}
	case "haproxy":
		return []menuItem{commandItem(restart, "restart the load balancer; its connections drop")}
	case "keepalived":
		return []menuItem{commandItem(restart, "restart keepalived; if this machine has the virtual IP, it moves")}
	case "etcd":
		etcdctl := etcdctlCommand(machine, isNode)
		if release, err := api.ParseRelease(version); err == nil && release.EtcdVersion() < "3.4" {
			etcdctl = "ETCDCTL_API=3 " + etcdctl
		}
		return []menuItem{
			commandItem(etcdctl+" endpoint status --cluster -w table", "show the status of each etcd member"),
			commandItem(etcdctl+" snapshot save backup.db", "save a backup of etcd"),
		}
	}
	return nil
}

// etcdctlCommand returns etcdctl with the flags that connect it to the member on a machine. A member on a node uses kubeadm's
// certificates; an external member has its own.
func etcdctlCommand(machine string, isNode bool) string {
	certificates := "--cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key"
	if isNode {
		const dir = "/etc/kubernetes/pki/etcd"
		certificates = "--cacert " + dir + "/ca.crt --cert " + dir + "/server.crt --key " + dir + "/server.key"
	}
	return "etcdctl --endpoints https://" + machine + ":2379 " + certificates
}

// markedMachinesMenu returns the faults between the two sides of the marked machines, and those that hit all of them. If the
// second side is empty, the network faults are between the first side and the rest of the cluster.
func (f *clusterFrame) markedMachinesMenu(one, two []string) []menuSection {
	marked := slices.Concat(one, two)
	here := strings.Join(one, ",")
	there := cmp.Or(strings.Join(two, ","), strings.Join(f.machinesExcept(one), ","))
	var network []menuItem
	if there != "" {
		network = append(faultItems(shell.SuggestLinkFaults(here, there)),
			faultItem("partition", here+" "+there+" --one-way", "drop only what the first side sends"),
			faultItem("partition", here+" "+there+" --reject", "cut it and refuse connections, like a firewall"))
	}
	return []menuSection{
		{"THE NETWORK", network},
		{"ALL MARKED MACHINES", f.effectiveFaultItems(strings.Join(marked, " "), marked)},
	}
}

// probeMenu returns commands that break what a probe depends on: its own machine, and either the API or a Service.
func (f *clusterFrame) probeMenu(probe *runner.TrafficResult) []menuSection {
	var items []menuItem
	if probe.From != "" && probe.From != spec.AdminMachineName {
		items = selectedFaultItems(probe.From, "isolate")
	}
	if probe.Service == "" {
		items = append(items, f.apiFaultItems()...)
	} else if service := f.probedService(probe); service != nil {
		items = append(items, f.serviceFaultItems(service)...)
	}
	return []menuSection{{"BREAK WHAT IT DEPENDS ON", items}}
}

// apiFaultItems returns faults along the path of an API request: the load balancers, the API servers and etcd.
func (f *clusterFrame) apiFaultItems() []menuItem {
	var items []menuItem
	for _, balancer := range f.machineNames(isLoadBalancer) {
		items = append(items, selectedFaultItems(balancer, "crash")...)
	}
	items = append(items, selectedFaultItems("kube-apiserver@role/control-plane", "kill")...)
	return append(items, selectedFaultItems("etcd/leader", "crash", "pause", "slow-disk")...)
}

// isLoadBalancer reports whether a machine balances the API requests of other machines. A node's local proxy does not count.
func isLoadBalancer(m truth.Machine) bool {
	return slices.Contains(m.Processes, "haproxy") && !slices.Contains(m.Processes, "kube-proxy") || len(m.Addresses) > 0
}

// probedService returns the Service to which a probe sends its requests, or nil if it does not exist.
func (f *clusterFrame) probedService(probe *runner.TrafficResult) *corev1.Service {
	ref, err := scenario.ParseServiceRef(probe.Service)
	if err != nil {
		return nil
	}
	service, _ := f.history.Object(api.Services, ref.Namespace, ref.Name, f.now).(*corev1.Service)
	return service
}

// serviceFaultItems returns commands that break a Service, one of its pods, or that pod's machine.
func (f *clusterFrame) serviceFaultItems(service *corev1.Service) []menuItem {
	var items []menuItem
	if pod := f.podBehind(service); pod != nil {
		items = append(selectedFaultItems(pod.Spec.NodeName, "crash", "isolate"), deletePodItem(pod.Namespace, pod.Name))
	}
	command := "kubectl delete service " + service.Name + session.NamespaceFlag(service.Namespace)
	return append(items, commandItem(command, "requests to its address fail"))
}

// podBehind returns the first pod that a Service selects and whose machine is on, or nil if there is none.
func (f *clusterFrame) podBehind(service *corev1.Service) *corev1.Pod {
	if len(service.Spec.Selector) == 0 {
		return nil
	}
	selector := labels.SelectorFromSet(service.Spec.Selector)
	for _, object := range f.history.Objects(api.Pods, f.now) {
		pod := object.(*corev1.Pod)
		if pod.Namespace == service.Namespace && selector.Matches(labels.Set(pod.Labels)) && f.isMachineOn(pod.Spec.NodeName) {
			return pod
		}
	}
	return nil
}

func deletePodItem(namespace, name string) menuItem {
	return commandItem("kubectl delete pod "+name+session.NamespaceFlag(namespace), "delete one pod; a new one replaces it")
}

// workloadMenu returns the commands for a pod, and for its workload if it has one.
func (f *clusterFrame) workloadMenu(p *story.PodLifecycle) []menuSection {
	parts := strings.Split(p.Name, "/") // a pod name has the form pod/default/web-1
	namespace, name := parts[1], parts[2]
	podItems := []menuItem{
		faultItem("kill", "pod/"+name+session.NamespaceFlag(namespace), "its container crashes; the kubelet starts it again"),
		deletePodItem(namespace, name),
	}
	object := f.workloadAt(p.TopLevelObject(), f.now)
	if object == nil {
		return []menuSection{{"BREAK", podItems}}
	}
	w := newMenuWorkload(object)
	return []menuSection{{"BREAK", append(podItems, w.podFaultItems()...)}, {"MAINTAIN", w.maintenanceItems()}}
}

// menuWorkload holds what kubectl commands need to know about a Deployment, ReplicaSet, StatefulSet or DaemonSet.
type menuWorkload struct {
	name              string
	namespaceFlag     string // " -n shop", or "" for the default namespace
	kubectlTargetArgs string // the arguments that name the workload, such as "deployment web -n shop"
	selector          string // the label selector for the workload's pods, such as app=web
	container         string // the name of the first container
	scalable          bool   // false for a DaemonSet
	replicas          int
}

func newMenuWorkload(object api.Object) menuWorkload {
	selector, template, replicas := story.WorkloadSpec(object)
	kind := strings.ToLower(object.GetObjectKind().GroupVersionKind().Kind)
	namespaceFlag := session.NamespaceFlag(object.GetNamespace())
	return menuWorkload{
		name:              object.GetName(),
		namespaceFlag:     namespaceFlag,
		kubectlTargetArgs: kind + " " + object.GetName() + namespaceFlag,
		selector:          metav1.FormatLabelSelector(selector),
		container:         template.Spec.Containers[0].Name,
		scalable:          kind != "daemonset",
		replicas:          replicas,
	}
}

// podFaultItems returns the commands that break all pods of the workload.
func (w menuWorkload) podFaultItems() []menuItem {
	failPulls := `{"spec":{"template":{"metadata":{"annotations":{"container.ksim.dev/` + w.container + `":"pulls=fail"}}}}}`
	items := []menuItem{
		commandItem(fmt.Sprintf("kubectl delete pods -l %q%s", w.selector, w.namespaceFlag), "delete all its pods at once"),
		commandItem(fmt.Sprintf("kubectl patch %s -p '%s'", w.kubectlTargetArgs, failPulls), "roll out a version whose image cannot be pulled"),
	}
	if w.scalable {
		items = append(items, commandItem("kubectl scale "+w.kubectlTargetArgs+" --replicas 0", "stop all its pods"))
	}
	return append(items, commandItem("kubectl delete "+w.kubectlTargetArgs, "delete it and its pods"))
}

// maintenanceItems returns the commands that scale, protect, edit and roll out the workload.
func (w menuWorkload) maintenanceItems() []menuItem {
	var items []menuItem
	if w.scalable {
		scale := fmt.Sprintf("kubectl scale %s --replicas %d", w.kubectlTargetArgs, w.replicas+2)
		pdb := fmt.Sprintf("kubectl create pdb %s --selector %q --min-available %d%s", w.name, w.selector, w.replicas, w.namespaceFlag)
		items = append(items,
			commandItem(scale, "start two more pods"),
			commandItem(pdb, "a PodDisruptionBudget: blocks evictions that would leave fewer pods ready"))
	}
	return append(items,
		commandItem("kubectl edit "+w.kubectlTargetArgs, "change it in your editor"),
		commandItem("kubectl rollout restart "+w.kubectlTargetArgs, "replace its pods, a few at a time"),
		commandItem("kubectl rollout status "+w.kubectlTargetArgs, "wait until the rollout completes"),
		commandItem("kubectl rollout undo "+w.kubectlTargetArgs, "return to the previous version"))
}

// machineNames returns the names of the machines for which fits returns true.
func (f *clusterFrame) machineNames(fits func(m truth.Machine) bool) (names []string) {
	for _, m := range f.machines {
		if fits(m) {
			names = append(names, m.Name)
		}
	}
	return names
}

// machinesExcept returns all machines that are not in inside, naming a whole zone as zone/NAME where possible.
func (f *clusterFrame) machinesExcept(inside []string) (all []string) {
	for _, m := range f.machines {
		name := "zone/" + m.Zone
		if m.Zone == "" || slices.ContainsFunc(f.machines, func(o truth.Machine) bool {
			return o.Zone == m.Zone && slices.Contains(inside, o.Name)
		}) {
			name = m.Name
		}
		if !slices.Contains(inside, m.Name) && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}
