package judge_test

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
	"ksim/sim/shell"
)

// referenceRun is a second run with the same scenario and seed as the one that the cockpit shows. It records the true
// cluster state after each event, independently of reports and screens.
type referenceRun struct {
	run                *runner.ScenarioRun
	lastChangeCounters truth.ChangeCounters
	states             []*clusterState // the recorded states in chronological order
	traffic            []runner.TrafficResult
	end                time.Duration
}

// clusterState is the true state of a cluster from a given time until the next recorded state.
type clusterState struct {
	startTime time.Duration
	machines  map[string]truth.Machine
	etcd      truth.Etcd
	leaders   map[string][]string
	apiReady  map[string]bool // whether the API server on each machine is ready
	objects   map[string][]api.Object
}

// recordedResources lists the resources whose objects are stored in each clusterState.
var recordedResources = []*api.Resource{api.Pods, api.Nodes, api.Deployments, api.ReplicaSets, api.StatefulSets, api.DaemonSets,
	api.PodDisruptionBudgets, api.Namespaces}

// recordReferenceRun runs a scenario until the given time. If command is not empty, it is typed at time at.
func recordReferenceRun(s *scenario.Scenario, seed uint64, until, at time.Duration, command string) (*referenceRun, error) {
	r, err := runner.NewRun(s.InteractiveCopy(scenario.MaxDuration), runner.Options{Seed: &seed, OmitEvents: true})
	if err != nil {
		return nil, err
	}
	defer r.Kernel.Close()
	if err := r.Prepare(); err != nil {
		return nil, err
	}
	w := &referenceRun{run: r, end: until}
	w.recordState()
	r.AfterEvent = func(sim.Time) { w.recordState() }
	if command != "" {
		if err := r.RunUntilPrompt(at); err != nil {
			return nil, err
		}
		r.TypeCommand(command)
	}
	if err := r.RunUntil(until); err != nil {
		return nil, err
	}
	w.traffic = r.PartialResult().Traffic
	return w, nil
}

// inspectClusterAt repeats the run until the given time and calls inspect. It is for state that is too rarely needed to be recorded.
func (f *factChecker) inspectClusterAt(at time.Duration, inspect func(shell.Cluster)) {
	r, err := runner.NewRun(f.scenario.InteractiveCopy(scenario.MaxDuration), runner.Options{Seed: &f.seed, OmitEvents: true})
	if err != nil {
		panic(err) // unexpected, like the next two: the scenario has already run
	}
	defer r.Kernel.Close()
	if err := r.Prepare(); err != nil {
		panic(err)
	}
	if err := r.RunUntil(max(at, 0)); err != nil {
		panic(err)
	}
	inspect(r.Cluster)
}

// objectAt returns an object of any resource as it is stored at the given time, or nil.
func (f *factChecker) objectAt(at time.Duration, resource *api.Resource, namespace, name string) (found api.Object) {
	f.inspectClusterAt(at, func(c shell.Cluster) {
		for _, o := range c.World().Objects(resource) {
			if o.GetNamespace() == namespace && o.GetName() == name {
				found = o
			}
		}
	})
	return found
}

// recordState appends a new state if anything has changed.
func (rr *referenceRun) recordState() {
	world := rr.run.Cluster.World()
	changes := world.ChangeCounters()
	if rr.states != nil && changes.Total == rr.lastChangeCounters.Total {
		return
	}
	first := rr.states == nil
	now := clusterState{}
	if !first {
		now = *rr.states[len(rr.states)-1]
	}
	fresh := func(inputs ...truth.StateCategory) bool {
		return first || slices.ContainsFunc(inputs, func(i truth.StateCategory) bool { return changes.ByCategory[i] != rr.lastChangeCounters.ByCategory[i] })
	}
	changed := false
	if fresh(truth.CategoryMachines, truth.CategoryMachinePower, truth.CategoryMachineFaults) {
		changed, now.machines = true, map[string]truth.Machine{}
		for _, m := range world.Machines() {
			machine := world.InspectMachine(m.Name)
			machine.Containers = slices.Clone(machine.Containers) // the original slice is valid only until the next event
			now.machines[m.Name] = machine
		}
	}
	if etcd := world.Etcd(); fresh(truth.CategoryEtcdState) && (first || summarizeEtcdState(&etcd) != summarizeEtcdState(&now.etcd)) {
		changed, now.etcd = true, etcd
		now.etcd.Members = slices.Clone(etcd.Members)
	}
	if fresh(truth.CategoryComponentLeaders) {
		changed, now.leaders = true, map[string][]string{}
		for _, c := range []string{"kube-controller-manager", "kube-scheduler"} {
			now.leaders[c] = slices.Clone(world.ActingLeaders(c))
		}
	}
	if fresh(truth.CategoryAPIReadiness) {
		changed, now.apiReady = true, map[string]bool{}
		for _, r := range world.APIReady() {
			now.apiReady[r.Machine] = r.Ready
		}
	}
	for _, res := range recordedResources {
		if fresh(truth.CategoryOfResource(res.Plural)) {
			objects := map[string][]api.Object{}
			for plural, list := range now.objects { // any order: the entries are copied into another map
				objects[plural] = list
			}
			objects[res.Plural] = slices.Clone(world.Objects(res))
			changed, now.objects = true, objects
		}
	}
	rr.lastChangeCounters = *changes
	now.startTime = rr.run.Now()
	if changed {
		rr.states = append(rr.states, &now)
	}
}

// summarizeEtcdState summarizes the relevant parts of etcd's state for comparison, ignoring log progress.
func summarizeEtcdState(e *truth.Etcd) string {
	var b strings.Builder
	fmt.Fprint(&b, e.Leader, e.Quorum, e.ClusterID, e.LostWrites)
	for _, m := range e.Members {
		fmt.Fprint(&b, " ", m.Name, m.Machine, m.Up, m.Connected, m.Role, m.Alarm)
	}
	return b.String()
}

// stateAt returns the cluster state at time t.
func (rr *referenceRun) stateAt(t time.Duration) *clusterState {
	i := sort.Search(len(rr.states), func(i int) bool { return rr.states[i].startTime > t })
	return rr.states[max(i-1, 0)]
}

// firstTimeConditionHolds returns the first time at or after from when a condition holds. It returns false if the condition never
// holds before the run ends.
func (rr *referenceRun) firstTimeConditionHolds(from time.Duration, holds func(*clusterState) bool) (time.Duration, bool) {
	i := sort.Search(len(rr.states), func(i int) bool { return rr.states[i].startTime > from })
	for i = max(i-1, 0); i < len(rr.states); i++ {
		if holds(rr.states[i]) {
			return max(rr.states[i].startTime, from), true
		}
	}
	return 0, false
}

// holdsThroughout reports whether a condition holds for the whole interval from from to to.
func (rr *referenceRun) holdsThroughout(from, to time.Duration, holds func(*clusterState) bool) bool {
	at, fails := rr.firstTimeConditionHolds(from, func(s *clusterState) bool { return !holds(s) })
	return !fails || at > to
}

// countRequests returns how many of a probe's requests were sent and how many failed in an interval. Only requests during
// outages are counted.
func (rr *referenceRun) countRequests(probe string, from, to time.Duration) (sent, failed int) {
	for i := range rr.traffic {
		for _, s := range rr.traffic[i].Outages {
			for j, second := range s.PerSecond {
				at := s.From + time.Duration(j)*time.Second
				if rr.traffic[i].Name == probe && at+time.Second > from && at < to {
					sent, failed = sent+int(second.Sent), failed+int(second.Failed)
				}
			}
		}
	}
	return sent, failed
}

// isTrafficFailing reports whether a probe's requests are failing, and have failed long enough for users to notice.
func (rr *referenceRun) isTrafficFailing(probe string, at time.Duration) bool {
	return slices.ContainsFunc(rr.traffic, func(t runner.TrafficResult) bool {
		return t.Name == probe && slices.ContainsFunc(t.Outages, func(s runner.Outage) bool {
			return s.From < at-time.Second && s.To > at && s.IsFailingAt(at)
		})
	})
}

// node returns the named Node as stored in etcd, or nil if there is none.
func (s *clusterState) node(name string) *corev1.Node {
	for _, o := range s.objects["nodes"] {
		if o.GetName() == name {
			return o.(*corev1.Node)
		}
	}
	return nil
}

// terminatingNamespace returns the named Namespace if it is marked for deletion, or else nil.
func (s *clusterState) terminatingNamespace(name string) *corev1.Namespace {
	for _, o := range s.objects["namespaces"] {
		if o.GetName() == name && o.GetDeletionTimestamp() != nil {
			return o.(*corev1.Namespace)
		}
	}
	return nil
}

// deploymentConditions returns the conditions of a Deployment, whose name may be prefixed with its namespace.
func (s *clusterState) deploymentConditions(name string) []appsv1.DeploymentCondition {
	for _, o := range s.objects["deployments"] {
		if o.GetName() == name || o.GetNamespace()+"/"+o.GetName() == name {
			return o.(*appsv1.Deployment).Status.Conditions
		}
	}
	return nil
}

// nodeReadyStatus returns the status of a Node's Ready condition, or "" if the condition or the Node does not exist.
func (s *clusterState) nodeReadyStatus(node string) string {
	if n := s.node(node); n != nil {
		for _, c := range n.Status.Conditions {
			if c.Type == corev1.NodeReady {
				return string(c.Status)
			}
		}
	}
	return ""
}

// pods returns the pods outside kube-system.
func (s *clusterState) pods() []*corev1.Pod {
	var all []*corev1.Pod
	for _, o := range s.objects["pods"] {
		if o.GetNamespace() != "kube-system" {
			all = append(all, o.(*corev1.Pod))
		}
	}
	return all
}

// isPodRunning reports whether all of a pod's containers are actually running on a machine that is up.
func (s *clusterState) isPodRunning(pod *corev1.Pod) bool {
	m := s.machines[pod.Spec.NodeName]
	running := 0
	for _, c := range m.Containers {
		if c.Pod == pod.Name && c.Namespace == pod.Namespace && c.Running {
			running++
		}
	}
	return m.Up && running >= len(pod.Spec.Containers)
}

// isReady reports whether the pod's Ready condition is True.
func isReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// isPodServing reports whether a pod can actually serve requests: it is running, its kubelet last reported it as ready,
// and its machine is reachable.
func (s *clusterState) isPodServing(pod *corev1.Pod) bool {
	node := pod.Spec.NodeName
	return s.isPodRunning(pod) && (isReady(pod) || s.nodeReadyStatus(node) == "Unknown") && !s.hasFault(node, "cut off from every") &&
		!s.hasFault(node, "paused machine")
}

// missingPods lists the workloads that have fewer working pods than desired, and standalone pods that do not work.
func (s *clusterState) missingPods(works func(*corev1.Pod) bool) []string {
	serving := map[string]int{}
	there := map[string]int{}
	pods := s.pods()
	var all []string
	for _, p := range pods {
		owner := s.workloadOf(p)
		if p.DeletionTimestamp == nil {
			there[owner]++
		}
		switch {
		case p.DeletionTimestamp != nil || !works(p):
			if owner == "" && p.DeletionTimestamp == nil && p.Status.Phase != corev1.PodSucceeded {
				all = append(all, p.Name+" is down")
			}
		default:
			serving[owner]++
		}
	}
	for _, plural := range []string{"deployments", "statefulsets", "daemonsets"} {
		for _, o := range s.objects[plural] {
			wanted := desiredReplicas(o)
			if plural == "daemonsets" { // a DaemonSet's status does not count pods on lost nodes
				wanted = max(wanted, there[o.GetName()])
			}
			if o.GetNamespace() != "kube-system" && serving[o.GetName()] < wanted {
				all = append(all, fmt.Sprintf("%s has %d of %d pods", o.GetName(), serving[o.GetName()], wanted))
			}
		}
	}
	return all
}

func desiredReplicas(workload api.Object) int {
	switch o := workload.(type) {
	case *appsv1.Deployment:
		return int(*o.Spec.Replicas)
	case *appsv1.StatefulSet:
		return int(*o.Spec.Replicas)
	case *appsv1.DaemonSet:
		return int(o.Status.DesiredNumberScheduled)
	}
	return 0
}

// workloadOf returns the name of the workload that owns a pod, or "" if there is none.
func (s *clusterState) workloadOf(p *corev1.Pod) string {
	if len(p.OwnerReferences) == 0 {
		return ""
	}
	owner := p.OwnerReferences[0]
	for _, o := range s.objects["replicasets"] {
		if o.GetUID() == owner.UID && len(o.GetOwnerReferences()) > 0 {
			return o.GetOwnerReferences()[0].Name
		}
	}
	return owner.Name
}

// hasFault reports whether a machine has a fault whose label has the given prefix.
func (s *clusterState) hasFault(machine, fault string) bool {
	return slices.ContainsFunc(s.machines[machine].Faults, func(f hardware.Fault) bool {
		return strings.HasPrefix(story.FaultLabel(f), fault)
	})
}

// isNodeUnhealthy reports whether a node is not Ready, or its machine is off or has a fault.
func (s *clusterState) isNodeUnhealthy(node string) bool {
	m := s.machines[node]
	return node != "" && (!m.Up || len(m.Faults) > 0 || s.nodeReadyStatus(node) != "True")
}

// acceptsWrites reports whether the Kubernetes API accepts writes.
func (s *clusterState) acceptsWrites() bool {
	return s.etcd.Quorum && s.etcd.Leader != "" && slices.Contains(slices.Collect(maps.Values(s.apiReady)), true)
}

// hasSlowEtcd reports whether etcd may be slow enough for single requests, such as load balancer health checks and
// Lease renewals, to fail although everything is ready.
func (s *clusterState) hasSlowEtcd() bool {
	return slices.ContainsFunc(s.etcd.Members, func(m truth.EtcdMember) bool { return s.hasFault(m.Machine, "slow disk") })
}

// hasLeader reports whether a component has an active leader on a working machine.
func (s *clusterState) hasLeader(component string) bool {
	return slices.ContainsFunc(s.leaders[component], func(name string) bool {
		return s.machines[name].Up && !s.hasFault(name, "paused machine") && !s.hasFault(name, "paused "+component) &&
			(!s.hasFault(name, "cut off from every") || slices.ContainsFunc(s.etcd.Members, func(e truth.EtcdMember) bool {
				return e.Machine == name && e.Connected
			}))
	})
}

// podsNamed returns the pods that match a name, which may be abbreviated as in web-..nn7g9.
func (s *clusterState) podsNamed(name string) []*corev1.Pod {
	return slices.DeleteFunc(s.pods(), func(p *corev1.Pod) bool { return !podHasName(p, name) })
}

func podHasName(p *corev1.Pod, name string) bool {
	begin, end, short := strings.Cut(name, "..")
	return p.Name == name || short && strings.HasPrefix(p.Name, begin) && strings.HasSuffix(p.Name, end)
}

// isProcessOrPodRunning reports whether a process, such as "scheduler on cp-2", or all containers of a pod are running.
func (s *clusterState) isProcessOrPodRunning(name string) bool {
	if process, machine, ok := strings.Cut(name, " on "); ok {
		return slices.ContainsFunc(s.machines[machine].Processes, func(p string) bool {
			return p == process || p == componentOf(process)
		})
	}
	return slices.ContainsFunc(s.podsNamed(name), s.isPodRunning)
}

// etcdMember returns the etcd member on a machine.
func (s *clusterState) etcdMember(machine string) truth.EtcdMember {
	for _, m := range s.etcd.Members {
		if m.Machine == machine || m.Name == machine {
			return m
		}
	}
	return truth.EtcdMember{}
}

// countEtcdVoters returns the number of running voting etcd members, and the total number of voting members.
func (s *clusterState) countEtcdVoters() (up, all int) {
	for _, m := range s.etcd.Members {
		if m.Role != "learner" {
			all++
			if m.Up && !s.hasFault(m.Machine, "paused machine") && !s.hasFault(m.Machine, "paused etcd") {
				up++
			}
		}
	}
	return up, all
}

// countWorkingEtcdMembers returns the number of working etcd members.
func (s *clusterState) countWorkingEtcdMembers() (n int) {
	for _, m := range s.etcd.Members {
		if m.Connected {
			n++
		}
	}
	return n
}

// problemsAt lists the cluster's problems at a given time.
func (f *factChecker) problemsAt(at time.Duration) []string {
	s := f.referenceRun.stateAt(at)
	all := s.missingPods(s.isPodServing)
	for name, m := range s.machines { // any order: the result is sorted below
		if !m.Up {
			all = append(all, name+" is off")
		}
		for _, fault := range m.Faults {
			all = append(all, name+": "+story.FaultLabel(fault))
		}
		for _, process := range []string{"kubelet", "containerd"} {
			if s.node(name) != nil && m.Up && !slices.Contains(m.Processes, process) {
				all = append(all, name+": no "+process)
			}
		}
		if s.node(name) != nil && s.nodeReadyStatus(name) != "True" {
			all = append(all, name+" is NotReady")
		}
	}
	for _, m := range s.etcd.Members {
		if m.Machine != "" && !m.Connected || m.Alarm != "" { // a member without a machine has not been started yet
			all = append(all, "etcd on "+m.Machine+" does not work")
		}
	}
	for machine, ready := range s.apiReady { // any order: the result is sorted below
		if !ready {
			all = append(all, "the API server on "+machine+" is not ready")
		}
	}
	for component := range s.leaders { // any order: the result is sorted below
		if !s.hasLeader(component) {
			all = append(all, "no "+component+" leads")
		}
	}
	for _, t := range f.traffic {
		if f.isTrafficFailing(t.Name, at) {
			all = append(all, "requests of "+t.Name+" fail")
		}
	}
	slices.Sort(all)
	return all
}
