package condition

import (
	"reflect"
	"slices"
	"time"

	celast "cel.dev/cel-go/common/ast"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Anyone with API write access can forge a status: a Ready node whose kubelet is off, a Running pod with no containers,
// or a held Lease. NewForgeryProofState presents the cluster's state with such false claims corrected.

// heartbeatPollInterval is how often forgeryProofState checks for kubelet heartbeats. A heuristic: infrequent enough that
// the cost is negligible.
const heartbeatPollInterval = time.Second

// forgeryProofState is a truth.ActualClusterState in which node status, pod status and Lease holders are verified against what is really
// running on the machines.
type forgeryProofState struct {
	truth.ActualClusterState
	now                         func() sim.Time
	changes                     truth.ChangeCounters
	changeCountAtRefresh        uint64        // the wrapped state's total change count at the last refresh, plus 1
	gracePeriod                 time.Duration // how long a node counts as Ready after its kubelet's last heartbeat
	lastPoll                    sim.Time
	lastHeartbeat               map[string]sim.Time // time of the last kubelet heartbeat, by node name
	silentNodes                 []string            // nodes whose last heartbeat is older than the grace period
	silentNodesGeneration       uint64              // number of times that silentNodes has changed
	runningContainers           map[containerKey]bool
	runningContainersGeneration uint64 // the machine change counter when the running map was built, plus 1
	pods                        verifiedObjectCache
	nodes                       verifiedObjectCache
	endpointSlices              verifiedObjectCache
	creationTrackers            []*creationTracker
}

type containerKey struct{ machine, namespace, pod, name string }

// verifiedObjectCache caches a resource's objects. Those that contradict the machines' real state are replaced by corrected copies.
type verifiedObjectCache struct {
	generation     uint64 // the resource's change counter when list was built, plus 1
	list           []api.Object
	correctedCount int  // number of objects in list that are corrected copies
	hadCorrections bool // true if list held any corrected copies at the last call to ObjectChangesSince
}

// NewForgeryProofState wraps w so that it reports only the state that the cluster's machines confirm. Drills use it to keep
// forged API objects from earning points. A node counts as Ready for gracePeriod after its kubelet's last heartbeat. That period is fixed,
// so that a learner cannot hide a dead node by raising the controller manager's --node-monitor-grace-period.
func NewForgeryProofState(w truth.ActualClusterState, k *sim.Kernel, gracePeriod time.Duration) truth.ActualClusterState {
	return &forgeryProofState{ActualClusterState: w, now: k.Now, gracePeriod: gracePeriod, lastHeartbeat: map[string]sim.Time{},
		creationTrackers: newCreationTrackers(k)}
}

// ChangeCounters returns the change counters, extended by indirect dependencies: the verified state of pods and nodes also
// changes with the machines.
func (s *forgeryProofState) ChangeCounters() *truth.ChangeCounters {
	base := s.ActualClusterState.ChangeCounters()
	if s.changeCountAtRefresh == base.Total+1 {
		return &s.changes
	}
	s.changeCountAtRefresh = base.Total + 1
	for _, b := range s.creationTrackers {
		b.update(s.ActualClusterState, s.now())
	}
	if now := s.now(); now.Sub(s.lastPoll) >= heartbeatPollInterval || s.lastPoll == 0 {
		s.pollHeartbeats(now)
	}
	s.changes = *base
	s.changes.ByCategory[truth.CategoryPods] += base.ByCategory[truth.CategoryMachines]
	s.changes.ByCategory[truth.CategoryNodes] += s.silentNodesGeneration
	s.changes.ByCategory[truth.CategoryEndpointSlices] += base.ByCategory[truth.CategoryPods] + base.ByCategory[truth.CategoryMachines]
	s.changes.ByCategory[truth.CategoryLeases] += base.ByCategory[truth.CategoryComponentLeaders]
	return &s.changes
}

// pollHeartbeats updates the list of nodes whose kubelets have stopped sending heartbeats.
func (s *forgeryProofState) pollHeartbeats(now sim.Time) {
	s.lastPoll = now
	var silent []string
	for _, m := range s.ActualClusterState.Machines() {
		last := max(s.lastHeartbeat[m.Name], s.ActualClusterState.LastNodeHeartbeat(m.Name))
		s.lastHeartbeat[m.Name] = last
		if last == 0 || now.Sub(last) > s.gracePeriod {
			silent = append(silent, m.Name)
		}
	}
	if !slices.Equal(silent, s.silentNodes) {
		s.silentNodes = silent
		s.silentNodesGeneration++
	}
}

// Objects returns the objects of a resource, with the status of nodes, pods and endpoints and the creation timestamps
// corrected.
func (s *forgeryProofState) Objects(res *api.Resource) []api.Object {
	switch res {
	case api.Pods:
		return s.correctedObjects(&s.pods, res, s.ChangeCounters().ByCategory[truth.CategoryPods], s.correctPodStatus)
	case api.Nodes:
		return s.correctedObjects(&s.nodes, res, s.ChangeCounters().ByCategory[truth.CategoryNodes], s.correctNodeStatus)
	case api.EndpointSlices:
		var ready map[string]bool
		return s.correctedObjects(&s.endpointSlices, res, s.ChangeCounters().ByCategory[truth.CategoryEndpointSlices], func(slice api.Object) api.Object {
			if ready == nil {
				ready = s.readyPodIPs()
			}
			return dropForgedEndpoints(slice.(*discoveryv1.EndpointSlice), ready)
		})
	}
	if b := s.creationTrackerFor(res); b != nil {
		return s.correctedObjects(&b.correctedObjects, res, s.ChangeCounters().ByCategory[b.stateCategory], b.correctCreationTime)
	}
	return s.ActualClusterState.Objects(res)
}

func (s *forgeryProofState) creationTrackerFor(res *api.Resource) *creationTracker {
	if i := slices.IndexFunc(s.creationTrackers, func(b *creationTracker) bool { return b.resource == res }); i >= 0 {
		return s.creationTrackers[i]
	}
	return nil
}

func (s *forgeryProofState) correctedObjects(c *verifiedObjectCache, res *api.Resource, now uint64, fix func(api.Object) api.Object) []api.Object {
	if c.generation == now+1 {
		return c.list
	}
	c.generation = now + 1
	c.list = s.ActualClusterState.Objects(res)
	c.correctedCount = 0
	for i, object := range c.list {
		better := fix(object)
		if better == object {
			continue
		}
		if c.correctedCount == 0 {
			c.list = slices.Clone(c.list)
		}
		c.list[i] = better
		c.correctedCount++
	}
	return c.list
}

// ObjectChangesSince returns the changes to a resource since a position. While any of its objects are being corrected, the changes
// are reported as unknown.
func (s *forgeryProofState) ObjectChangesSince(res *api.Resource, position uint64) (changes []truth.ObjectChange, now uint64, known bool) {
	changes, now, known = s.ActualClusterState.ObjectChangesSince(res, position)
	var c *verifiedObjectCache
	switch res {
	case api.Pods:
		c = &s.pods
	case api.Nodes:
		c = &s.nodes
	case api.EndpointSlices:
		c = &s.endpointSlices
	}
	if b := s.creationTrackerFor(res); b != nil {
		c = &b.correctedObjects
	}
	if c == nil {
		return changes, now, known
	}
	s.Objects(res)
	before := c.hadCorrections
	c.hadCorrections = c.correctedCount > 0
	if c.hadCorrections || before {
		return nil, now, false
	}
	return changes, now, known
}

// LeaseHolder returns the machine named in a component's leader election lock, but only if the component on that machine
// also considers itself the leader.
func (s *forgeryProofState) LeaseHolder(component string) string {
	if machine := s.ActualClusterState.LeaseHolder(component); slices.Contains(s.ActualClusterState.ActingLeaders(component), machine) {
		return machine
	}
	return ""
}

// correctNodeStatus returns the node with its Ready condition set to Unknown if no kubelet is sending heartbeats for it.
func (s *forgeryProofState) correctNodeStatus(object api.Object) api.Object {
	node := object.(*corev1.Node)
	if !slices.Contains(s.silentNodes, node.Name) && s.hasMachine(node.Name) {
		return object
	}
	for i := range node.Status.Conditions {
		if c := &node.Status.Conditions[i]; c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			node = node.DeepCopy()
			c = &node.Status.Conditions[i]
			c.Status = corev1.ConditionUnknown
			c.Reason = "NodeStatusUnknown"
			c.Message = "its kubelet is not reporting"
			return node
		}
	}
	return object
}

func (s *forgeryProofState) hasMachine(machine string) bool {
	return slices.ContainsFunc(s.ActualClusterState.Machines(), func(m truth.Machine) bool { return m.Name == machine })
}

// correctPodStatus returns the pod with its status corrected to match its containers. It is Running only if some container
// runs, and Ready only if all do.
func (s *forgeryProofState) correctPodStatus(object api.Object) api.Object {
	pod := object.(*corev1.Pod)
	if pod.Status.Phase != corev1.PodRunning && !podReady(pod) {
		return object
	}
	running := 0
	for i := range pod.Spec.Containers {
		if s.isRunning(containerKey{pod.Spec.NodeName, pod.Namespace, pod.Name, pod.Spec.Containers[i].Name}) {
			running++
		}
	}
	if running == len(pod.Spec.Containers) || running > 0 && !podReady(pod) {
		return object
	}
	pod = pod.DeepCopy()
	if running == 0 {
		pod.Status.Phase = corev1.PodUnknown
	}
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == corev1.PodReady || c.Type == corev1.ContainersReady {
			c.Status, c.Reason = corev1.ConditionFalse, "ContainersNotReady"
		}
	}
	return pod
}

// readyPodIPs returns the IP addresses of the pods that are verified to be running and ready.
func (s *forgeryProofState) readyPodIPs() map[string]bool {
	ready := map[string]bool{}
	for _, object := range s.Objects(api.Pods) {
		if pod := object.(*corev1.Pod); podReady(pod) {
			ready[pod.Status.PodIP] = true
		}
	}
	return ready
}

// dropForgedEndpoints returns the EndpointSlice without endpoints that are not ready pods. The slice of the "kubernetes"
// Service is exempt, because its endpoints are API servers.
func dropForgedEndpoints(slice *discoveryv1.EndpointSlice, ready map[string]bool) api.Object {
	idle := func(e discoveryv1.Endpoint) bool {
		return !slices.ContainsFunc(e.Addresses, func(address string) bool { return ready[address] })
	}
	if slice.Namespace == metav1.NamespaceDefault && slice.Name == "kubernetes" ||
		!slices.ContainsFunc(slice.Endpoints, idle) {
		return slice
	}
	slice = slice.DeepCopy()
	slice.Endpoints = slices.DeleteFunc(slice.Endpoints, idle)
	return slice
}

// isRunning reports whether a container is really running on its machine.
func (s *forgeryProofState) isRunning(c containerKey) bool {
	if now := s.ActualClusterState.ChangeCounters().ByCategory[truth.CategoryMachines] + 1; s.runningContainersGeneration != now {
		s.runningContainersGeneration, s.runningContainers = now, map[containerKey]bool{}
		for _, m := range s.ActualClusterState.Machines() {
			if !m.Up {
				continue
			}
			for _, c := range s.ActualClusterState.InspectMachine(m.Name).Containers {
				if c.Running {
					s.runningContainers[containerKey{m.Name, c.Namespace, c.Pod, c.Name}] = true
				}
			}
		}
	}
	return s.runningContainers[c]
}

// A learner could cheat by recreating lost objects by hand, and forging their creationTimestamp directly in etcd. Drills check that field
// to see whether data survived, so NewForgeryProofState reports when each UID was first seen. An object that returns from a snapshot, or
// from an etcd member that was down, keeps its UID.

// creationTrackedResources returns the resources whose creation times are verified: those that users create and drills
// check.
func creationTrackedResources() [4]*api.Resource {
	return [...]*api.Resource{api.ConfigMaps, api.Deployments, api.StatefulSets, api.Services}
}

// creationTracker records when each object of one resource was first seen.
type creationTracker struct {
	kernel            *sim.Kernel
	resource          *api.Resource
	stateCategory     truth.StateCategory
	lastGeneration    uint64 // the resource's change counter at the last update, plus 1
	changeLogPosition uint64
	firstSeen         map[types.UID]sim.Time
	correctedObjects  verifiedObjectCache
}

func newCreationTrackers(k *sim.Kernel) []*creationTracker {
	var all []*creationTracker
	for _, res := range creationTrackedResources() {
		all = append(all, &creationTracker{kernel: k, resource: res,
			stateCategory: truth.CategoryOfResource(res.Plural), firstSeen: map[types.UID]sim.Time{}})
	}
	return all
}

// update records the first-seen time of objects that have appeared since the last call.
func (t *creationTracker) update(w truth.ActualClusterState, now sim.Time) {
	count := w.ChangeCounters().ByCategory[t.stateCategory] + 1
	if count == t.lastGeneration {
		return
	}
	t.lastGeneration = count
	changes, position, known := w.ObjectChangesSince(t.resource, t.changeLogPosition)
	t.changeLogPosition = position
	if !known {
		for _, object := range w.Objects(t.resource) {
			t.record(object, now)
		}
	}
	for _, change := range changes {
		if change.New != nil {
			t.record(change.New, now)
		}
	}
}

func (t *creationTracker) record(object api.Object, now sim.Time) {
	if _, known := t.firstSeen[object.GetUID()]; !known {
		t.firstSeen[object.GetUID()] = now
	}
}

// correctCreationTime returns the object with its creationTimestamp set to its first-seen time, if it claims to be older
// than that.
func (t *creationTracker) correctCreationTime(object api.Object) api.Object {
	first := metav1.NewTime(t.kernel.WallClockTime(t.firstSeen[object.GetUID()])).Rfc3339Copy()
	if claimed := object.GetCreationTimestamp(); !claimed.Before(&first) {
		return object
	}
	older := reflect.ValueOf(object).Elem()
	younger := reflect.New(older.Type())
	younger.Elem().Set(older)
	dated := younger.Interface().(api.Object)
	dated.SetCreationTimestamp(first)
	return dated
}

// unverifiedFields returns the status and Lease fields that an expression reads, or nil if the expression also reads
// state that the machines confirm.
func unverifiedFields(e celast.Expr, inputs []truth.StateCategory) []string {
	for _, input := range inputs {
		if input >= truth.CategoryMachines {
			return nil
		}
	}
	var fields []string
	readsVerifiedState := false
	celast.PostOrderVisit(e, celast.NewExprVisitor(func(e celast.Expr) {
		switch e.Kind() {
		case celast.CallKind:
			name := e.AsCall().FunctionName()
			readsVerifiedState = readsVerifiedState || name == "ready" || name == "running" || name == "holder"
		case celast.SelectKind:
			name := e.AsSelect().FieldName()
			of := e.AsSelect().Operand()
			switch {
			case of.Kind() == celast.SelectKind && of.AsSelect().FieldName() == "status":
				fields = append(fields, "status."+name)
			case name == "endpoints":
				readsVerifiedState = true
			case name == "holderIdentity":
				fields = append(fields, name)
			case name == "ready" && slices.Contains(inputs, truth.CategoryNodes):
				readsVerifiedState = true
			}
		}
	}))
	if readsVerifiedState {
		return nil
	}
	return slices.Compact(fields)
}
