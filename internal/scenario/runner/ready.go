package runner

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/shell"
)

// unmetReadinessChecks describes what keeps the cluster from being ready. It checks, in order, for booted machines, an
// etcd leader, ready API servers, elected component leaders and Ready nodes.
func (r *ScenarioRun) unmetReadinessChecks() []string {
	for _, m := range r.actualClusterState.Machines() {
		if !r.Cluster.Machine(m.Name).Booted() && !r.startsPoweredOff(m.Name) {
			return []string{"the machine " + m.Name + " has not booted"}
		}
	}
	if r.gradingMachine != nil && !r.gradingMachine.Booted() {
		return []string{"the examiner's machine has not booted"}
	}
	if r.actualClusterState.Etcd().Leader == "" {
		return []string{"etcd has no leader"}
	}
	for _, server := range r.startedAPIServers() {
		if !server.Ready {
			return []string{"the API server of " + server.Machine + " is not ready"}
		}
	}
	for _, component := range condition.LeaderElectedComponents() {
		if r.usesLeaderElection(component) {
			if r.actualClusterState.LeaseHolder(component) == "" {
				return []string{"no instance holds the Lease of " + component}
			}
			continue
		}
		for _, server := range r.startedAPIServers() {
			if !slices.Contains(r.actualClusterState.ActingLeaders(component), server.Machine) {
				return []string{"the " + component + " of " + server.Machine + " has not started working"}
			}
		}
	}
	ready := map[string]bool{}
	for _, obj := range r.actualClusterState.Objects(api.Nodes) {
		ready[obj.GetName()] = isNodeReady(obj.(*corev1.Node))
	}
	var lacks []string
	for _, name := range r.Scenario.NamesUsableInConditions().Nodes {
		if !ready[name] && !r.startsPoweredOff(name) {
			lacks = append(lacks, "node "+name+" is not Ready")
		}
	}
	return lacks
}

func isNodeReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// waitUntilNodesAreUntainted waits until the controller manager has removed the taint that a new node has before it is Ready.
// With a low kube-api-qps that takes long, and pods would avoid those nodes in the meantime. It gives up when no more taints
// are removed, because a scenario may have switched the controller off.
func (r *ScenarioRun) waitUntilNodesAreUntainted() error {
	tainted := func() (names []string) {
		for _, obj := range r.actualClusterState.Objects(api.Nodes) {
			isNotReady := func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeNotReady }
			if !r.startsPoweredOff(obj.GetName()) && slices.ContainsFunc(obj.(*corev1.Node).Spec.Taints, isNotReady) {
				names = append(names, obj.GetName())
			}
		}
		return names
	}
	left := len(tainted())
	_, err := r.runUntilNothingMissing(tainted, time.Minute, func(sim.Time) bool {
		before := left
		left = len(tainted())
		return left >= before
	})
	return err
}

// waitForHealthChecks waits until load balancers and the node lifecycle controller have noticed that the cluster is up. With kubeadm, the
// readiness probes of the static pods take longer than that. It gives up after a while, because a scenario may break a check on purpose.
func (r *ScenarioRun) waitForHealthChecks() error {
	// How long to wait for the health checks to pass. A heuristic: it covers several default intervals of each check.
	const longestWait = 20 * time.Second
	if r.Scenario.Spec.InstallMethod == spec.InstallKubeadm {
		return nil
	}
	trace := r.Kernel.Trace()
	next := sim.EventID(1)
	failing := map[string]bool{}
	failingChecks := func() []string {
		for ; int(next) <= trace.Len(); next++ {
			switch e := trace.Event(next); e.Reason {
			case "ServerDown", "CheckScriptFailed", "FullDisruption":
				failing[e.Object+" on "+e.Machine] = true
			case "ServerUp", "CheckScriptPassed", "FullDisruptionEnded":
				delete(failing, e.Object+" on "+e.Machine)
			}
		}
		return slices.Sorted(maps.Keys(failing)) // any order: the keys are sorted
	}
	_, err := r.runUntilNothingMissing(failingChecks, longestWait, func(sim.Time) bool { return true })
	return err
}

// startsPoweredOff reports whether a machine is already lost when the simulation begins.
func (r *ScenarioRun) startsPoweredOff(machine string) bool {
	return r.Scenario.Dump != nil && r.Scenario.Dump.IsAlreadyLost(machine)
}

// startedAPIServers returns the readiness of the API servers whose machines have been powered on.
func (r *ScenarioRun) startedAPIServers() []truth.APIServerReadiness {
	return slices.DeleteFunc(slices.Clone(r.actualClusterState.APIReady()), func(server truth.APIServerReadiness) bool {
		return r.startsPoweredOff(server.Machine)
	})
}

// usesLeaderElection reports whether leader election is enabled for a component.
func (r *ScenarioRun) usesLeaderElection(component string) bool {
	for _, f := range slices.Backward(r.Scenario.Spec.Flags[component]) {
		if enabled, err := strconv.ParseBool(f.Value); f.Name == "leader-elect" && err == nil {
			return enabled
		}
	}
	return true
}

// prepareSystemPods installs kubeadm's add-ons if the scenario enables them, and waits until all system pods are ready.
// A scenario's files may prevent that, so it gives up without an error when they make no more progress.
func (r *ScenarioRun) prepareSystemPods() error {
	if r.Scenario.Spec.Addons {
		if err := r.installAddons(); err != nil {
			return err
		}
		r.awaited.add(true,
			scenario.ObjectRef{Resource: api.Deployments, Namespace: metav1.NamespaceSystem, Name: "coredns"},
			scenario.ObjectRef{Resource: api.DaemonSets, Namespace: metav1.NamespaceSystem, Name: "kube-proxy"})
	}
	return r.waitForPods(r.pendingSystemPods)
}

// installAddons runs kubeadm on the first control plane node to install CoreDNS and kube-proxy.
func (r *ScenarioRun) installAddons() error {
	var installing sim.EventID
	first := r.Scenario.Spec.FirstControlPlane()
	r.Kernel.RunExternalAction(func() {
		installing = r.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "Installing", Object: "scenario/" + r.Scenario.Name,
			Machine: first, Component: "shell", Message: "kubeadm installs CoreDNS and kube-proxy"})
	})
	command := "kubeadm init phase addon all"
	if release, err := api.ParseRelease(r.Scenario.Spec.KubernetesVersion); err == nil && !release.Kubeadm.InitPhases {
		command = "kubeadm alpha phase addon all"
	}
	command += " --control-plane-endpoint " + r.Scenario.Spec.KubeProxyAPIEndpoint() + " --pod-network-cidr 10.244.0.0/16"
	// retry, because hairpin connections through the load balancer time out
	if lb := r.Scenario.Spec.LoadBalancer; lb != nil && lb.Hairpin == spec.HairpinFails {
		command = "until " + command + "; do sleep 1; done"
	}
	return r.runSetupScript(shell.NewSession(r.Cluster, first), command, installing)
}

// pendingSystemPods describes the first control plane or add-on pods that are missing or not ready.
func (r *ScenarioRun) pendingSystemPods() []string {
	ready := map[string]int{} // ready pod counts, keyed by pod name and by k8s-app label
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		if pod.Namespace == metav1.NamespaceSystem && isPodReady(pod) {
			ready[pod.Name]++
			ready[pod.Labels["k8s-app"]]++
		}
	}
	var lacks []string
	want := func(name string, count int) {
		if ready[name] < count && lacks == nil {
			lacks = []string{fmt.Sprintf("%d of %d pods %s are ready", ready[name], count, name)}
		}
	}
	s := r.Scenario.Spec
	for _, server := range r.startedAPIServers() {
		if s.InstallMethod != spec.InstallKubeadm {
			break
		}
		for _, component := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
			want(component+"-"+server.Machine, 1)
		}
		if s.LoadBalancerKind() == spec.BalancerKubeVIP {
			want("kube-vip-"+server.Machine, 1)
		}
		if s.HasStackedEtcd() {
			want("etcd-"+server.Machine, 1)
		}
	}
	if s.Addons {
		want("kube-dns", 2)
		want("kube-proxy", len(r.Scenario.NamesUsableInConditions().Nodes))
	}
	return lacks
}

func isPodReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
