package controllers

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's node lifecycle controller
// (pkg/controller/nodelifecycle/node_lifecycle_controller.go, v1.36, with the differences back to v1.11):
// monitorNodeHealth, NoSchedule and NoExecute taints, marking pods not ready, and eviction after
// --pod-eviction-timeout. Leaves out: reconciliation of the beta labels; and in v1.37, reading the Leases of nodes that are already Unknown
// in every pass, and pausing all checks while the cache of Leases is stale.

const (
	// How many times a failed update of a node's health is retried after the first attempt, and the delay before each retry
	// (nodelifecycle/scheduler NodeHealthUpdateRetry and retrySleepTime).
	healthUpdateRetries    = 5
	healthUpdateRetryDelay = 20 * time.Millisecond
	// Number of workers for node and pod updates (nodelifecycle nodeUpdateWorkerSize and podUpdateWorkerSize).
	nodeUpdateWorkerCount = 8
	podUpdateWorkerCount  = 4
	// nodeMonitorPassDuration is an estimate of how long one pass over the nodes takes; not measured. The next pass starts
	// one period after the previous one ends, so a grace period of n periods has expired by the nth pass after a
	// heartbeat was seen. This matches real clusters, where nodes became Unknown 50.3s to 55.1s after the last renewal.
	nodeMonitorPassDuration = time.Millisecond
)

// nodeLifecycleController monitors node heartbeats, and taints unhealthy nodes or evicts their pods.
type nodeLifecycleController struct {
	*manager
	events                *controlplane.EventRecorder
	health                map[string]*nodeHealth
	healthByInformerIndex []*nodeHealth // caches the entries of the health map by the node's position in the informer's store
	zones                 []*zone
	zonesByKey            map[api.NodeZone]*zone
	nodeQueue             *controlplane.WorkQueue[string]
	podQueue              *controlplane.WorkQueue[api.Key]
	registeredNodeCount   int             // number of nodes registered with the controller
	nodesToRetry          map[string]bool // nodes on which some pods could not be marked not ready
	monitorPassNumber     int             // number of the current monitoring pass, used to detect deleted nodes
	noExecuteTaintLoop    noExecuteTaintLoop
	evictByTimeout        bool // evict after --pod-eviction-timeout instead of by taints
}

// nodeHealth is the controller's record of a node. It is kept even after the node is deleted. Timeouts use the
// controller's own clock; timestamps from the kubelet are compared only with each other.
type nodeHealth struct {
	name                   string
	node                   *corev1.Node // the Node object as last inspected
	excludedFromDisruption bool         // the node is excluded from disruption checks
	zone                   *zone        // nil if the node is not registered
	observedBefore         bool         // the node has been inspected at least once
	probeTime              sim.Time     // when a new heartbeat was last observed
	readyTransitionTime    sim.Time
	ready                  readyCondition // saved Ready condition of the last observed status
	hasReadyCondition      bool
	lease                  *coordinationv1.Lease // the Lease as last inspected
	// renewTime of the last Lease accepted as a heartbeat; zero if none since the last status update
	renewTime               time.Time
	deletionEvent           sim.EventID // trace event of the Node's deletion
	leaseRenewTimeRegressed bool        // the Lease's renewTime is older than the last accepted one
	reportedRegressedLease  bool        // NodeCheckSkipped has been emitted since the last accepted renewal
	lastHeartbeatEventID    sim.EventID // trace event of the last heartbeat's write
	statusHeartbeatEventID  sim.EventID // trace event of the last heartbeat that this controller saw arrive as a status update
	notReadyEvent           sim.EventID // the NodeNotReady trace event, if this controller has emitted one
	evictionCause           sim.EventID // trace event that caused the node to be queued for eviction
	evictionQueuedAt        sim.Time
	evicted                 bool // the node's pods were deleted after --pod-eviction-timeout
	lastSeenPass            int
	shuffleKey              uint64 // decides the position of the node in a monitoring pass
}

// readyCondition holds the fields of a node's Ready condition that the controller compares.
type readyCondition struct {
	status             corev1.ConditionStatus
	lastHeartbeatTime  time.Time
	lastTransitionTime time.Time
}

func newNodeLifecycleController(m *manager) *nodeLifecycleController {
	nc := &nodeLifecycleController{manager: m, events: m.recorder("node-controller"), health: map[string]*nodeHealth{},
		zonesByKey: map[api.NodeZone]*zone{}, nodesToRetry: map[string]bool{},
		nodeQueue: controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits()),
		podQueue:  controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits())}
	controlplane.EndDelaysOfPausedInstances(m.kernel, "kube-controller-manager")
	nc.evictByTimeout = !m.release.TaintBasedEvictions && !m.kernel.Broken("eviction timeout") ||
		m.release.PodEvictionTimeoutFlag && !m.options.EnableTaintManager
	if m.options.NodeEvictionRate == 0 && m.release.ZeroEvictionRateOverflows {
		m.process.ReportUnmodeled("node-eviction-rate 0 lets only one node per zone through, as it does since v1.24",
			"earlier releases may have no limit at all: on amd64, v1.23 evicts from all lost nodes")
	}
	if m.release.TaintNodesByCondition {
		m.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{
			OnAdd:    nc.enqueueNode,
			OnUpdate: func(_, node *corev1.Node) { nc.enqueueNode(node) },
		})
	}
	m.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{
		OnUpdate: nc.traceStatusHeartbeat,
		OnDelete: func(node *corev1.Node, _ bool) {
			delete(nc.nodesToRetry, node.Name)
			if h := nc.health[node.Name]; h != nil {
				h.deletionEvent = nc.kernel.Cause()
				h.statusHeartbeatEventID = 0
			}
		},
	})
	if m.release.HandlesLateBoundPods {
		m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
			OnAdd:    func(pod *corev1.Pod) { nc.podUpdated(nil, pod) },
			OnUpdate: nc.podUpdated,
		})
	}
	return nc
}

func (nc *nodeLifecycleController) run() {
	nc.whenSynced("nodelifecycle", func(p *sim.Proc) {
		nc.nodeQueue.Run("node-taints", nodeUpdateWorkerCount, nc.doNoScheduleTaintingPass)
		nc.podQueue.RunRetrying("node-pods", podUpdateWorkerCount, 0, nc.processPod)
		nc.noExecuteTaintLoop.start(nc)
		for {
			nc.monitorNodeHealth(p)
			p.Sleep(nc.options.NodeMonitorPeriod + nodeMonitorPassDuration)
		}
	}, nc.leases, nc.nodes, nc.pods, nc.daemonSets)
}

// monitorNodeHealth runs one monitoring pass over all nodes. Healthy, unchanged nodes cost only a few comparisons.
func (nc *nodeLifecycleController) monitorNodeHealth(p *sim.Proc) {
	tick := nc.kernel.Cause()
	nc.monitorPassNumber++
	added := 0
	for i := range nc.nodes.Len() {
		if nc.updateNodeZone(i) {
			added++
		}
	}
	if nc.registeredNodeCount+added != nc.nodes.Len() {
		nc.forgetDeletedNodes()
	}
	if added > 0 {
		nc.kernel.SetCause(tick)
		nc.registerAddedNodes(p)
	}
	nc.kernel.SetCause(tick) // Reset the trace cause, so that changes to other nodes are not attributed to a node that was just added or deleted.
	for _, z := range nc.zones {
		z.resetNodeCounts()
	}
	var work []*nodeHealth
	for i := range nc.nodes.Len() {
		node := nc.nodes.At(i)
		h := nc.healthOf(i)
		if h == nil {
			continue // the node appeared during registration; the next pass handles it
		}
		if h.node == node && nc.observeIfStillHealthy(h) {
			h.zone.countNode(h.excludedFromDisruption, true)
			continue
		}
		h.node, h.excludedFromDisruption = node, nc.isExcludedFromDisruption(node)
		work = append(work, h)
	}
	nc.shuffle(work)
	nc.forEachNodeConcurrently(p, work, nc.updateNode)
	nc.kernel.SetCause(tick)
	nc.handleDisruption(p)
	nc.kernel.SetCause(tick)
}

// shuffle puts nodes in an arbitrary order, because upstream lists them from a map. That order decides which lost nodes are tainted first.
// It depends only on the seed and the names, so that it is the same in two runs that are compared with each other.
func (nc *nodeLifecycleController) shuffle(nodes []*nodeHealth) {
	var hash xxhash.Digest
	for _, h := range nodes {
		hash.ResetWithSeed(nc.kernel.CurrentSeed())
		_, _ = hash.WriteString(h.name) // never fails
		h.shuffleKey = hash.Sum64()
	}
	slices.SortFunc(nodes, func(a, b *nodeHealth) int { return cmp.Compare(a.shuffleKey, b.shuffleKey) })
}

// forEachNodeConcurrently calls fn for each node in work, with up to nodeUpdateWorkerCount calls at a time.
func (nc *nodeLifecycleController) forEachNodeConcurrently(p *sim.Proc, work []*nodeHealth, fn func(*sim.Proc, *nodeHealth)) {
	cause := nc.kernel.Cause()
	next := 0
	_, _ = controlplane.RunInParallel(p, min(nodeUpdateWorkerCount, len(work)), func(p *sim.Proc,
		_ int) error { // the workers never return an error
		for next < len(work) {
			h := work[next]
			next++
			p.SetCause(cause)
			fn(p, h)
		}
		return nil
	})
}

// observeIfStillHealthy reports whether a node that is unchanged since the last pass is Ready, untainted and has a recent
// heartbeat. As a side effect, it records any new heartbeat.
func (nc *nodeLifecycleController) observeIfStillHealthy(h *nodeHealth) bool {
	if !h.hasReadyCondition || h.ready.status != corev1.ConditionTrue || len(h.node.Spec.Taints) > 0 || nc.nodesToRetry[h.name] ||
		nc.evictByTimeout {
		return false
	}
	if nc.observeLease(h) {
		nc.reportGracePeriod(h)
	}
	return nc.kernel.Now() <= h.probeTime.Add(nc.options.NodeMonitorGracePeriod) && !h.zone.queue.has(h.name)
}

// healthOf returns the record of the i-th node in the store, or nil. Positions rarely change, so it usually avoids a
// map lookup.
func (nc *nodeLifecycleController) healthOf(i int) *nodeHealth {
	name := nc.nodes.At(i).Name
	if i >= len(nc.healthByInformerIndex) {
		nc.healthByInformerIndex = append(nc.healthByInformerIndex, make([]*nodeHealth, nc.nodes.Len()-i)...)
	}
	if nc.healthByInformerIndex[i] == nil || nc.healthByInformerIndex[i].name != name {
		nc.healthByInformerIndex[i] = nc.health[name]
	}
	return nc.healthByInformerIndex[i]
}

// updateNodeZone updates the zone of the i-th node and reports whether the node is new to the controller.
func (nc *nodeLifecycleController) updateNodeZone(i int) (added bool) {
	node, h := nc.nodes.At(i), nc.healthOf(i)
	if h == nil {
		h = &nodeHealth{name: node.Name}
		nc.health[node.Name] = h
	}
	h.lastSeenPass = nc.monitorPassNumber
	if h.zone == nil {
		return true
	}
	if h.node != node {
		previous := h.zone
		h.zone = nc.zoneFor(api.ZoneOfNode(node))
		if h.zone != previous || h.excludedFromDisruption != nc.isExcludedFromDisruption(node) {
			relabeling := api.TraceEventOfWrite(nc.kernel, node)
			previous.lastCountChange, h.zone.lastCountChange = relabeling, relabeling
		}
	}
	return false
}

// registerAddedNodes registers new nodes. This removes their NoExecute taints, even those added by a previous leader, so the
// tolerationSeconds of their pods start over.
func (nc *nodeLifecycleController) registerAddedNodes(p *sim.Proc) {
	cause := nc.kernel.Cause()
	for i := 0; i < nc.nodes.Len(); i++ {
		node := nc.nodes.At(i)
		h := nc.health[node.Name]
		if h == nil || h.zone != nil {
			continue
		}
		h.zone = nc.zoneFor(api.ZoneOfNode(node))
		nc.registeredNodeCount++
		nc.kernel.SetCause(cause)
		nc.recordNodeEvent(node.Name, "RegisteredNode", fmt.Sprintf("Node %s event: Registered Node %s in Controller",
			node.Name, node.Name))
		if nc.evictByTimeout {
			nc.cancelPodEviction(h)
			continue
		}
		nc.markNodeAsReachable(p, node, "NewController")
	}
}

// forgetDeletedNodes unregisters deleted nodes. As upstream, their health records are kept, so a node recreated with the
// same name inherits the old record.
func (nc *nodeLifecycleController) forgetDeletedNodes() {
	var gone []string
	for name, h := range nc.health { // any order: sorted below
		if h.zone != nil && h.lastSeenPass != nc.monitorPassNumber {
			gone = append(gone, name)
		}
	}
	for _, name := range sortedStrings(gone) {
		h := nc.health[name]
		nc.kernel.SetCause(h.deletionEvent)
		nc.recordNodeEvent(name, "RemovingNode", fmt.Sprintf("Node %s event: Removing Node %s from Controller", name, name))
		nc.reportTimerStopped(GracePeriodSetting, api.Nodes, api.Key{Name: name})
		nc.reportTimerStopped(PodEvictionTimeoutSetting, api.Nodes, api.Key{Name: name})
		h.zone.lastCountChange = max(h.zone.lastCountChange, h.deletionEvent)
		h.zone = nil
		h.evictionCause = 0
		h.evicted = false
		nc.registeredNodeCount--
	}
}

// updateNode updates the health of one node during a monitoring pass, and starts or cancels eviction as needed.
func (nc *nodeLifecycleController) updateNode(p *sim.Proc, h *nodeHealth) {
	cause := nc.kernel.Cause()
	var observed, current *corev1.NodeCondition
	node := h.node
	for try := 0; ; try++ {
		var err error
		if observed, current, err = nc.tryUpdateNodeHealth(p, h, node); err == nil {
			break
		}
		if try == healthUpdateRetries || errors.Is(err, errLeaseMayBeRenewed) {
			return
		}
		fresh, err := api.GetObject[*corev1.Node](p, nc.client, "", node.Name)
		if err != nil {
			return // skip the node; none of its pods are evicted in this pass
		}
		node = fresh
		p.Sleep(healthUpdateRetryDelay)
		nc.kernel.SetCause(cause)
	}
	h.zone.countNode(nc.isExcludedFromDisruption(node), current != nil && current.Status == corev1.ConditionTrue)
	if current == nil {
		delete(nc.nodesToRetry, h.name)
		return
	}
	decisive := current
	if nc.release.TaintsOnNextMonitorPass {
		decisive = observed
	}
	if nc.evictByTimeout {
		nc.processTimeoutEviction(p, h, decisive.Status)
	} else {
		nc.processTaintBaseEviction(p, h, node, decisive.Status)
	}
	lost := current.Status != corev1.ConditionTrue && observed.Status == corev1.ConditionTrue
	if lost {
		nc.recordNotReady(h, current)
	}
	if lost || nc.nodesToRetry[h.name] && observed.Status != corev1.ConditionTrue {
		if !nc.markPodsNotReady(p, nc.podsByNode.Get(h.name), h.name) && nc.release.HandlesLateBoundPods {
			nc.nodesToRetry[h.name] = true
			return
		}
	}
	delete(nc.nodesToRetry, h.name)
}

// tryUpdateNodeHealth compares node with its saved health and sets its conditions to Unknown if no heartbeat was
// observed within the grace period. It returns the Ready condition before and after.
func (nc *nodeLifecycleController) tryUpdateNodeHealth(p *sim.Proc, h *nodeHealth, node *corev1.Node) (observed,
	current *corev1.NodeCondition, err error) {
	now := nc.kernel.Now()
	current = nodeCondition(node, corev1.NodeReady)
	grace := nc.options.NodeMonitorGracePeriod
	observed = current
	if current == nil {
		// The node has never posted a status, so the startup grace period applies, starting at its creation.
		observed = &corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionUnknown,
			LastHeartbeatTime: node.CreationTimestamp, LastTransitionTime: node.CreationTimestamp}
		grace = nc.options.NodeStartupGracePeriod
	}
	if !nc.observeStatus(h, node, current) {
		nc.observeLease(h)
	}
	nc.reportGracePeriod(h)
	if now <= h.probeTime.Add(grace) || current != nil && current.Status == corev1.ConditionUnknown ||
		nc.kernel.Broken("node monitor") {
		return observed, current, nil // the node sent a recent heartbeat or is already Unknown
	}
	if nc.release.NodeMonitorVerifiesLease && !nc.isLeaseUnchanged(p, h) {
		return observed, current, errLeaseMayBeRenewed
	}
	copied := *node // a shallow copy suffices, because only the status is written
	copied.Status.Conditions = slices.Clone(node.Status.Conditions)
	setNodeConditionsUnknown(&copied, nc.now())
	current = nodeCondition(&copied, corev1.NodeReady)
	cause := nc.kernel.Cause()
	nc.kernel.SetCause(nc.missedHeartbeatCause(h))
	updated, err := api.UpdateStatus(p, nc.client, &copied)
	if err != nil {
		nc.kernel.SetCause(cause)
		return observed, current, err
	}
	h.node = node
	h.ready = toReadyCondition(current)
	h.hasReadyCondition = true
	h.readyTransitionTime, h.renewTime = nc.kernel.Now(), time.Time{}
	if h.lease != nil && h.lease.Spec.RenewTime != nil {
		h.renewTime = h.lease.Spec.RenewTime.Time
	}
	nc.reportGracePeriod(h)
	nc.setTraceCause(updated)
	return observed, current, nil
}

// errLeaseMayBeRenewed makes a monitoring pass skip a node without retrying.
var errLeaseMayBeRenewed = errors.New("the node's Lease may have been renewed")

// isLeaseUnchanged reads a node's Lease from the API, and reports whether it is gone or is still the one that last counted as a heartbeat
// (tryUpdateNodeHealth with NodeControllerLeaseCircuitBreaker, v1.37). It returns false if the request fails.
func (nc *nodeLifecycleController) isLeaseUnchanged(p *sim.Proc, h *nodeHealth) bool {
	live, err := api.GetObject[*coordinationv1.Lease](p, nc.client, corev1.NamespaceNodeLease, h.name)
	if err != nil {
		return api.IsNotFound(err)
	}
	if h.leaseRenewTimeRegressed && !h.reportedRegressedLease {
		h.reportedRegressedLease = true
		nc.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "NodeCheckSkipped", Object: "node/" + h.name,
			Cause: nc.missedHeartbeatCause(h), Message: "is not marked NotReady, even if it fails: its Lease has gone back in time, " +
				"which the controller takes for a stale cache (NodeControllerLeaseCircuitBreaker)"})
	}
	return h.lease != nil && live.ResourceVersion == h.lease.ResourceVersion && !h.leaseRenewTimeRegressed
}

// observeStatus records a heartbeat sent as a node status update, and reports whether there was a new one. On a new heartbeat, it
// also checks the Lease. If the Lease was not renewed, the saved copy is cleared, so the unchanged Lease counts as a heartbeat
// again in the next pass.
func (nc *nodeLifecycleController) observeStatus(h *nodeHealth, node *corev1.Node, current *corev1.NodeCondition) (isNew bool) {
	now := nc.kernel.Now()
	first, hadReadyCondition := !h.observedBefore, h.hasReadyCondition
	h.observedBefore, h.hasReadyCondition = true, current != nil
	switch {
	case current == nil && first:
		h.probeTime = nc.wallClockToSimTime(node.CreationTimestamp.Time)
		h.readyTransitionTime, h.lastHeartbeatEventID = h.probeTime, api.TraceEventOfWrite(nc.kernel, node)
		return false
	case current == nil || hadReadyCondition && current.LastHeartbeatTime.Time.Equal(h.ready.lastHeartbeatTime):
		return false
	case !hadReadyCondition || !current.LastTransitionTime.Time.Equal(h.ready.lastTransitionTime):
		h.readyTransitionTime = now
	}
	h.probeTime = now
	h.lastHeartbeatEventID = cmp.Or(h.statusHeartbeatEventID, api.TraceEventOfWrite(nc.kernel, node))
	h.ready = toReadyCondition(current)
	if !nc.observeLease(h) {
		h.lease, h.renewTime = nil, time.Time{}
	}
	return true
}

// traceStatusHeartbeat remembers which trace event wrote a Node's heartbeat, so that the next monitoring pass can name it as a cause. By
// then, the Node's last write may be an unrelated one. It has no effect on the controller's decisions.
func (nc *nodeLifecycleController) traceStatusHeartbeat(old, node *corev1.Node) {
	h := nc.health[node.Name]
	before, after := nodeCondition(old, corev1.NodeReady), nodeCondition(node, corev1.NodeReady)
	if h == nil || after == nil || before != nil && before.LastHeartbeatTime.Equal(&after.LastHeartbeatTime) {
		return
	}
	h.statusHeartbeatEventID = api.TraceEventOfWrite(nc.kernel, node)
	if h.zone != nil && isNodeReady(old) != isNodeReady(node) {
		h.zone.lastCountChange = h.statusHeartbeatEventID
	}
}

// setTraceCauseOfHealth sets the current trace cause to the event that explains a node's readiness, normally the node's last write. If the
// node is not Ready and an unrelated client made that write, perhaps only to change a label, it uses missedHeartbeatCause instead.
func (nc *nodeLifecycleController) setTraceCauseOfHealth(node *corev1.Node) {
	cause := api.TraceEventOfWrite(nc.kernel, node)
	if h := nc.health[node.Name]; h != nil && cause != 0 && !isNodeReady(node) {
		if writer := nc.kernel.Trace().Event(cause).Component; writer != nc.process.Name && writer != "kubelet" {
			cause = cmp.Or(nc.missedHeartbeatCause(h), cause)
		}
	}
	nc.kernel.SetCause(cause)
}

// wallClockToSimTime converts a reading of the machine's wall clock to simulation time.
func (nc *nodeLifecycleController) wallClockToSimTime(t time.Time) sim.Time {
	return nc.kernel.Now().Add(-nc.process.Machine().Clock().Now().Sub(t))
}

func toReadyCondition(c *corev1.NodeCondition) readyCondition {
	return readyCondition{c.Status, c.LastHeartbeatTime.Time, c.LastTransitionTime.Time}
}

// observeLease records a heartbeat if the node's Lease has a newer renewTime, and reports whether it did.
func (nc *nodeLifecycleController) observeLease(h *nodeHealth) bool {
	lease, ok := nc.leases.GetByName(corev1.NamespaceNodeLease, h.name)
	if !ok || lease == h.lease {
		return false
	}
	h.lease = lease
	h.leaseRenewTimeRegressed = lease.Spec.RenewTime != nil && lease.Spec.RenewTime.Time.Before(h.renewTime)
	if lease.Spec.RenewTime == nil || !h.renewTime.Before(lease.Spec.RenewTime.Time) {
		return false
	}
	h.reportedRegressedLease = false
	h.renewTime = lease.Spec.RenewTime.Time
	h.probeTime = nc.kernel.Now()
	// Keep the later event: after a status update, an older Lease renewal counts as a heartbeat again (see observeStatus).
	h.lastHeartbeatEventID = max(h.statusHeartbeatEventID, api.TraceEventOfWrite(nc.kernel, lease))
	return true
}

// missedHeartbeatCause returns the trace event that explains why a node's heartbeats stopped. It is used only for
// tracing and never affects the controller's decisions.
func (nc *nodeLifecycleController) missedHeartbeatCause(h *nodeHealth) sim.EventID {
	m := nc.process.Machine().Datacenter().Machine(h.name)
	if m == nil {
		return h.lastHeartbeatEventID
	}
	since := h.probeTime
	if h.lastHeartbeatEventID != 0 {
		since = nc.kernel.Trace().Event(h.lastHeartbeatEventID).T
	}
	if h.leaseRenewTimeRegressed {
		return cmp.Or(m.Clock().LastSetBackCause(), h.lastHeartbeatEventID)
	}
	var causeOnNode sim.EventID
	if m == nc.process.Machine() {
		causeOnNode = m.DowntimeCause("kubelet", since)
	} else {
		causeOnNode = m.SilenceCause("kubelet", "kube-apiserver", since)
	}
	return cmp.Or(causeOnNode, nc.process.BlockedCause(since), h.lastHeartbeatEventID)
}

// recordNotReady records a NodeNotReady Event and a trace event with its cause.
func (nc *nodeLifecycleController) recordNotReady(h *nodeHealth, current *corev1.NodeCondition) {
	message := fmt.Sprintf("Node %s status is now: NodeNotReady", h.name)
	trace := sim.Event{Level: sim.LevelSignificant, Object: nodeTraceName(h.name), How: "Reported"}
	if current.Status == corev1.ConditionUnknown {
		trace.Cause = nc.missedHeartbeatCause(h)
		trace.Since = h.lastHeartbeatEventID
		trace.Wait = nc.options.NodeMonitorGracePeriod
		trace.Setting = GracePeriodSetting
		trace.How = ""
		if h.leaseRenewTimeRegressed {
			trace.How = "OlderHeartbeats"
		}
	} else if h.node != nil {
		trace.Cause = api.TraceEventOfWrite(nc.kernel, h.node)
	}
	h.notReadyEvent = nc.events.Record(controlplane.Event{Resource: api.Nodes, Object: nodeReference(h.name, h.node),
		Reason: "NodeNotReady", Message: message, TraceEvent: trace})
	h.zone.lastCountChange = h.notReadyEvent
	nc.kernel.SetCause(h.notReadyEvent)
}

// recordNodeEvent records an Event about a node, with a Detail-level trace event.
func (nc *nodeLifecycleController) recordNodeEvent(name, reason, message string) {
	node, _ := nc.nodes.GetByName("", name)
	nc.events.Record(controlplane.Event{Resource: api.Nodes, Object: nodeReference(name, node), Reason: reason,
		Message: message, TraceEvent: sim.Event{Level: sim.LevelDetail}})
}

// markPodsNotReady sets the Ready condition of pods on a lost node to False and leaves the rest of their status
// unchanged. It reports whether all updates succeeded.
func (nc *nodeLifecycleController) markPodsNotReady(p *sim.Proc, pods []*corev1.Pod, node string) bool {
	cause := nc.kernel.Cause()
	marked := 0
	all := true
	for _, pod := range pods {
		ready := podCondition(pod, corev1.PodReady)
		if pod.Spec.NodeName != node || ready == nil || ready.Status == corev1.ConditionFalse {
			continue
		}
		copied := copyWithMutableConditions(pod)
		condition := *ready
		condition.Status, condition.LastTransitionTime = corev1.ConditionFalse, nc.now()
		setPodCondition(copied, condition)
		nc.kernel.SetCause(cause)
		if _, err := api.UpdateStatus(p, nc.client, copied); err != nil {
			if api.IsNotFound(err) {
				continue
			}
			all = false
		} else {
			marked++
		}
		if nc.release.NodeNotReadyPodEvents {
			nc.events.Record(controlplane.Event{Resource: api.Pods, Object: pod, Type: corev1.EventTypeWarning,
				Reason: "NodeNotReady", Message: "Node is not ready",
				TraceEvent: sim.Event{Level: sim.LevelDetail, Related: nodeTraceName(node), Cause: cause}})
		}
	}
	nc.kernel.SetCause(cause)
	if marked > 0 {
		nc.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "PodsMarkedNotReady", Object: nodeTraceName(node),
			Message: fmt.Sprintf("%s on %s no longer counted as ready; phase and containers still read Running",
				formatCountWithNoun(marked, "pod"), node), Count: int64(marked)})
	}
	return all
}

// setNodeConditionsUnknown sets the four conditions that the kubelet reports to Unknown.
func setNodeConditionsUnknown(node *corev1.Node, now metav1.Time) {
	for _, kind := range [...]corev1.NodeConditionType{corev1.NodeReady, corev1.NodeMemoryPressure,
		corev1.NodeDiskPressure,
		corev1.NodePIDPressure} {
		c := nodeCondition(node, kind)
		if c == nil {
			node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: kind,
				Status: corev1.ConditionUnknown, Reason: "NodeStatusNeverUpdated", Message: "Kubelet never posted node status.",
				LastHeartbeatTime: node.CreationTimestamp, LastTransitionTime: now})
			continue
		}
		if c.Status != corev1.ConditionUnknown {
			c.Status, c.Reason = corev1.ConditionUnknown, "NodeStatusUnknown"
			c.Message, c.LastTransitionTime = "Kubelet stopped posting node status.", now
		}
	}
}
