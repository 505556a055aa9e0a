package controllers

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models how the node lifecycle controller limits evictions when many nodes are lost at once
// (pkg/controller/nodelifecycle handleDisruption, ComputeZoneState and setLimiterInZone,
// nodelifecycle/scheduler/rate_limited_queue.go, v1.36). Leaves out: a race in which a taint that is added during the pass that finds all
// nodes NotReady is not removed, so that this node's pods are evicted after all.

// zoneState classifies a zone by how many of its nodes are not Ready.
type zoneState string

const (
	zoneStateInitial           zoneState = "Initial"
	zoneStateNormal            zoneState = "Normal"
	zoneStateFullDisruption    zoneState = "FullDisruption"
	zoneStatePartialDisruption zoneState = "PartialDisruption"
)

// zone is a failure domain: nodes with the same region and zone labels.
type zone struct {
	key              api.NodeZone
	state            zoneState
	ready, notReady  int // node counts in the current monitoring pass
	excluded         int // the nodes that are left out of those counts
	queue            evictionQueue
	limiter          evictionLimiter
	limitKind        controlplane.LimitKind // which eviction rate limit is in effect
	lastTokenWaitEnd sim.Time               // when the eviction queue's latest wait for a rate limiter token ends
	delays           *controlplane.DelayLog // the intervals in which the rate limiter held back evictions; only for reports

	lastCountChange sim.EventID // the last trace event that changed how many nodes count as Ready and NotReady; 0 if unknown
}

func (z *zone) resetNodeCounts() {
	z.ready = 0
	z.notReady = 0
	z.excluded = 0
}

// countNode adds a node to the zone's ready or notReady count, unless it is excluded from disruption checks.
func (z *zone) countNode(excluded, ready bool) {
	switch {
	case excluded:
		z.excluded++
	case ready:
		z.ready++
	default:
		z.notReady++
	}
}

// isExcludedFromDisruption reports whether a node is left out of its zone's counts, because of its label or, in old
// releases, its name.
func (nc *nodeLifecycleController) isExcludedFromDisruption(node *corev1.Node) bool {
	if nc.release.ZoneHealthIgnoresMasterNames && isMasterName(node.Name) {
		return true
	}
	_, labelled := node.Labels["node.kubernetes.io/exclude-disruption"]
	return labelled && nc.release.DisruptionExclusionLabel
}

// isMasterName reports whether a node name ends in "master", or in "master-" and three more characters (v1.20
// legacyIsMasterNode).
func isMasterName(name string) bool {
	return strings.HasSuffix(name, "master") || len(name) >= 10 && strings.HasSuffix(name[:len(name)-3], "master-")
}

// computeZoneState returns the state of a zone with the given numbers of ready and not ready nodes. threshold is
// --unhealthy-zone-threshold.
func computeZoneState(ready, notReady int, threshold fixedPointDecimal) zoneState {
	switch {
	case ready == 0 && notReady > 0:
		return zoneStateFullDisruption
	case notReady > 2 && int64(notReady)*1_000_000 >= int64(threshold)*int64(ready+notReady):
		return zoneStatePartialDisruption
	}
	return zoneStateNormal
}

func (nc *nodeLifecycleController) zoneFor(key api.NodeZone) *zone {
	z := nc.zonesByKey[key]
	if z == nil {
		z = &zone{key: key, state: zoneStateInitial, limiter: newEvictionLimiter(nc.options.NodeEvictionRate)}
		z.limitKind = controlplane.LimitNodeEviction
		nc.zonesByKey[key] = z
		nc.zones = append(nc.zones, z)
	}
	return z
}

// handleDisruption slows down evictions in zones where most nodes are not Ready, and stops them if no zone has a Ready
// node.
func (nc *nodeLifecycleController) handleDisruption(p *sim.Proc) {
	tick := nc.kernel.Cause()
	var lastCountChange sim.EventID
	allDisrupted, allWereDisrupted := true, true
	for _, z := range nc.zones {
		lastCountChange = max(lastCountChange, z.lastCountChange)
		if z.ready+z.notReady == 0 { // no node was counted, so treat the zone as new
			z.state = zoneStateInitial
			continue
		}
		if nc.currentZoneState(z) != zoneStateFullDisruption || nc.kernel.Broken("full disruption") {
			allDisrupted = false
		}
		if z.state != zoneStateFullDisruption {
			allWereDisrupted = false
		}
	}
	nc.kernel.SetCause(cmp.Or(lastCountChange, tick))
	switch {
	case allDisrupted && allWereDisrupted:
	case allDisrupted:
		nc.enterMasterDisruption(p)
	case allWereDisrupted:
		nc.leaveMasterDisruption()
	default:
		for _, z := range nc.zones {
			if state := nc.currentZoneState(z); z.ready+z.notReady > 0 && state != z.state {
				nc.kernel.SetCause(cmp.Or(z.lastCountChange, tick))
				nc.emitZoneState(z, state)
				nc.setLimiter(z, state)
				z.state = state
			}
		}
	}
	nc.noExecuteTaintLoop.schedule()
}

func (nc *nodeLifecycleController) currentZoneState(z *zone) zoneState {
	state := computeZoneState(z.ready, z.notReady, nc.options.UnhealthyZoneThreshold)
	if state == zoneStatePartialDisruption && nc.kernel.Broken("partial disruption") {
		return zoneStateNormal
	}
	return state
}

// enterMasterDisruption stops all evictions. If no node is Ready, the problem is more likely in the control plane than
// in the nodes.
func (nc *nodeLifecycleController) enterMasterDisruption(p *sim.Proc) {
	excluded := 0
	for _, z := range nc.zones {
		excluded += z.excluded
	}
	message := "all nodes are NotReady" + describeExcluded(excluded) + ": pod eviction is suspended"
	if !nc.evictByTimeout {
		message += ", and NoExecute taints are removed"
	}
	nc.emitTraceEvent(sim.Event{Level: sim.LevelSignificant, Reason: "FullDisruption", Object: "controller/node-lifecycle-controller",
		Message: message})
	cause := nc.kernel.Cause()
	for _, node := range nc.nodes.List() {
		nc.kernel.SetCause(cause)
		if h := nc.health[node.Name]; h != nil && h.zone != nil {
			if nc.evictByTimeout {
				nc.cancelPodEviction(h)
			} else {
				nc.markNodeAsReachable(p, node, "AllNotReady")
			}
		}
	}
	for _, z := range nc.zones {
		z.limiter.setRate(nc.kernel.Now(), 0)
		z.limitKind = controlplane.LimitAllNodesNotReady
		z.state = zoneStateFullDisruption
	}
}

// leaveMasterDisruption gives every node a full new grace period, because no heartbeats could be received during the
// disruption.
func (nc *nodeLifecycleController) leaveMasterDisruption() {
	message := "some nodes are Ready again: every node gets a fresh grace period"
	if !nc.evictByTimeout {
		message += ", but it does not delay the taint of a node that is already NotReady"
	}
	nc.emitTraceEvent(sim.Event{Level: sim.LevelSignificant, Reason: "FullDisruptionEnded", Object: "controller/node-lifecycle-controller",
		Message: message, Wait: nc.options.NodeMonitorGracePeriod, Setting: "node-monitor-grace-period"})
	now := nc.kernel.Now()
	for _, node := range nc.nodes.List() {
		if h := nc.health[node.Name]; h != nil {
			h.probeTime, h.readyTransitionTime = now, now
		}
	}
	for _, z := range nc.zones {
		state := nc.currentZoneState(z)
		nc.setLimiter(z, state)
		z.state = state
	}
}

// evictionRateIn returns the zone's eviction rate in the given state, and the kind of limit that sets it.
func (nc *nodeLifecycleController) evictionRateIn(z *zone, state zoneState) (fixedPointDecimal, controlplane.LimitKind) {
	switch {
	case state != zoneStatePartialDisruption:
		return nc.options.NodeEvictionRate, controlplane.LimitNodeEviction
	case z.ready+z.notReady > int(nc.options.LargeClusterSizeThreshold):
		return nc.options.SecondaryNodeEvictionRate, controlplane.LimitSecondaryNodeEviction
	}
	return 0, controlplane.LimitSmallUnhealthyZone
}

func (nc *nodeLifecycleController) setLimiter(z *zone, state zoneState) {
	rate, kind := nc.evictionRateIn(z, state)
	z.limitKind = kind
	if z.limiter.ignoresChangeTo(rate) {
		z.limitKind = controlplane.LimitRateNotRestored
	}
	z.limiter.setRate(nc.kernel.Now(), rate)
}

// recordEvictionDelay records whether the nodes in a zone's queue now wait for its limiter, and until when.
func (nc *nodeLifecycleController) recordEvictionDelay(z *zone) {
	now := nc.kernel.Now()
	z.delays.EndAt(now)
	z.lastTokenWaitEnd = min(z.lastTokenWaitEnd, now)
	// A deleted node stays in the queue and uses up a token of the rate limiter, but its wait does not count as a delay.
	stillExists := func(n queuedNode) bool {
		_, exists := nc.nodes.GetByName("", n.name)
		return exists
	}
	if !slices.ContainsFunc(z.queue.pendingNodes, stillExists) {
		return
	}
	if z.delays == nil || z.delays.Kind != z.limitKind {
		z.delays = controlplane.NewDelayLog(nc.scope, controlplane.Limit{Kind: z.limitKind, Component: "kube-controller-manager",
			Subject: z.name(), Flags: nc.flagsOfLimit(z.limitKind)})
	}
	if until := z.limiter.nextTokenAt; until > now {
		z.delays.Add(now, until)
		z.lastTokenWaitEnd = until
	}
}

func (nc *nodeLifecycleController) flagsOfLimit(kind controlplane.LimitKind) []controlplane.LimitFlag {
	decimal := func(name string, value fixedPointDecimal) controlplane.LimitFlag {
		return controlplane.LimitFlag{Name: name, Value: controlplane.TrimTrailingZeros(value.String())}
	}
	unhealthy := decimal("unhealthy-zone-threshold", nc.options.UnhealthyZoneThreshold)
	large := controlplane.LimitFlag{Name: "large-cluster-size-threshold", Value: strconv.Itoa(int(nc.options.LargeClusterSizeThreshold))}
	switch kind {
	case controlplane.LimitNodeEviction:
		return []controlplane.LimitFlag{decimal("node-eviction-rate", nc.options.NodeEvictionRate)}
	case controlplane.LimitSecondaryNodeEviction:
		return []controlplane.LimitFlag{decimal("secondary-node-eviction-rate", nc.options.SecondaryNodeEvictionRate), unhealthy, large}
	case controlplane.LimitSmallUnhealthyZone:
		return []controlplane.LimitFlag{unhealthy, large}
	case controlplane.LimitRateNotRestored:
		rates := []controlplane.LimitFlag{decimal("node-eviction-rate", nc.options.NodeEvictionRate),
			decimal("secondary-node-eviction-rate", nc.options.SecondaryNodeEvictionRate)}
		return slices.DeleteFunc(rates, func(rate controlplane.LimitFlag) bool { return rate.Value != "1" })
	}
	return nil
}

// delayingRateFlag returns the name of the eviction rate flag that last held back the zone's queue. It returns "" if the rate limiter has
// caused no wait since the given time, as when nodes waited only for slow API requests.
func (z *zone) delayingRateFlag(since sim.Time) string {
	switch {
	case z.lastTokenWaitEnd <= since:
		return ""
	case z.limitKind == controlplane.LimitSecondaryNodeEviction:
		return "secondary-node-eviction-rate"
	}
	return "node-eviction-rate"
}

func (nc *nodeLifecycleController) emitZoneState(z *zone, state zoneState) {
	if z.state == zoneStateInitial && state == zoneStateNormal {
		return
	}
	level := sim.LevelSignificant
	if z.state == zoneStateFullDisruption && state == zoneStateNormal { // both states have the same eviction rate
		level = sim.LevelDetail
	}
	nc.scope.Emit(sim.Event{Level: level, Reason: "ZoneStateChanged", Object: "controller/node-lifecycle-controller",
		Setting: "unhealthy-zone-threshold", Message: z.describeNotReady() + describeExcluded(z.excluded) + ": " + nc.describeEvictionsIn(z, state),
		How: string(state), Name: z.name(), Count: int64(z.notReady), Total: int64(z.ready + z.notReady)})
}

// describeEvictionsIn says what a state of the zone means for the eviction of pods from its lost nodes.
func (nc *nodeLifecycleController) describeEvictionsIn(z *zone, state zoneState) string {
	treated, usual := "tainted NoExecute", "taints and evictions go on as usual"
	if nc.evictByTimeout {
		treated, usual = "cleared of pods", "evictions go on as usual"
	}
	switch rate, kind := nc.evictionRateIn(z, state); {
	case rate <= 0 && rate == z.limiter.rate && !z.limiter.isExhausted():
		return "only one node is " + treated + ", because node-eviction-rate is " + controlplane.TrimTrailingZeros(rate.String())
	case z.limiter.ignoresChangeTo(rate):
		return "evictions should resume but do not, because Kubernetes ignores a change of the eviction rate from 0 to exactly 1"
	case kind == controlplane.LimitSecondaryNodeEviction:
		return fmt.Sprintf("further nodes are %s at %s/s (secondary-node-eviction-rate)", treated,
			controlplane.TrimTrailingZeros(nc.options.SecondaryNodeEvictionRate.String()))
	case state == zoneStatePartialDisruption:
		return fmt.Sprintf("too many for a zone of up to %d, so no further node is %s", nc.options.LargeClusterSizeThreshold, treated)
	case nc.options.NodeEvictionRate <= 0:
		return "no further node is " + treated + ", because node-eviction-rate is " +
			controlplane.TrimTrailingZeros(nc.options.NodeEvictionRate.String())
	case state == zoneStateFullDisruption:
		return "evictions go on, since other zones have Ready nodes"
	}
	return usual
}

// describeExcluded returns a remark on the number of nodes that a count leaves out, or "" if there are none.
func describeExcluded(count int) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf(" (not counting %d excluded from disruption checks)", count)
}

// describeNotReady describes how many of the zone's nodes are NotReady.
func (z *zone) describeNotReady() string {
	where := ""
	if z.key != (api.NodeZone{}) {
		where = " in " + z.name()
	}
	switch all := z.ready + z.notReady; {
	case z.notReady == 0:
		return "no node" + where + " is NotReady any more"
	case all == 1:
		return "the only node" + where + " is NotReady"
	case z.ready == 0 && all == 2:
		return "both nodes" + where + " are NotReady"
	case z.ready == 0:
		return fmt.Sprintf("all %d nodes%s are NotReady", all, where)
	default:
		return fmt.Sprintf("%d of %d nodes%s are NotReady", z.notReady, all, where)
	}
}

func (z *zone) name() string { return controlplane.NodeZoneSubject(z.key) }

// evictionQueue is the ordered queue of nodes waiting to be tainted. A processed node is remembered until it is
// removed, so that it is not processed twice (UniqueQueue with RemoveFromQueue and Remove).
type evictionQueue struct {
	pendingNodes []queuedNode
	knownNodes   map[string]bool
}

type queuedNode struct {
	name      string
	processAt sim.Time
}

func (q *evictionQueue) has(name string) bool { return q.knownNodes[name] }

func (q *evictionQueue) add(name string, now sim.Time) bool {
	if q.knownNodes[name] {
		return false
	}
	if q.knownNodes == nil {
		q.knownNodes = map[string]bool{}
	}
	q.knownNodes[name] = true
	q.pendingNodes = append(q.pendingNodes, queuedNode{name, now})
	return true
}

// markProcessed takes a node off the queue but remembers it, so that it cannot be added again.
func (q *evictionQueue) markProcessed(name string) {
	q.pendingNodes = slices.DeleteFunc(q.pendingNodes, func(n queuedNode) bool { return n.name == name })
}

func (q *evictionQueue) remove(name string) bool {
	if !q.knownNodes[name] {
		return false
	}
	delete(q.knownNodes, name)
	q.markProcessed(name)
	return true
}

// retryLater reschedules the node at the head of the queue for the given time.
func (q *evictionQueue) retryLater(at sim.Time) {
	q.pendingNodes[0].processAt = at
	slices.SortStableFunc(q.pendingNodes, func(a, b queuedNode) int { return int(min(max(a.processAt-b.processAt, -1), 1)) })
}

// evictionLimiter is a token bucket with a burst of 1 (EvictionRateLimiterBurst).
type evictionLimiter struct {
	rate        fixedPointDecimal // tokens per 1,000,000s; a bucket with a rate of 0 or less is never refilled
	nextTokenAt sim.Time          // when the next token becomes available; controlplane.IndefiniteDelayEnd if there is none
	isDisabled  bool              // setRate has lowered the rate to 0
}

// newEvictionLimiter returns a full bucket. Even a rate of 0 therefore lets one node through (observed with v1.24.3 and v1.34.3).
func newEvictionLimiter(rate fixedPointDecimal) evictionLimiter { return evictionLimiter{rate: rate} }

func (l *evictionLimiter) interval() time.Duration {
	return time.Duration(int64(time.Second) * 1000 / int64(l.rate) * 1000)
}

// isExhausted reports whether the limiter will accept nothing until its rate changes.
func (l *evictionLimiter) isExhausted() bool { return l.nextTokenAt == controlplane.IndefiniteDelayEnd }

func (l *evictionLimiter) tryAccept(now sim.Time) bool {
	if now < l.nextTokenAt {
		return false
	}
	l.nextTokenAt = controlplane.IndefiniteDelayEnd
	if l.rate > 0 {
		l.nextTokenAt = now.Add(l.interval())
	}
	return true
}

// disabledLimiterReportedQPS is the rate that upstream's limiter reports when it is set to 0 (client-go flowcontrol
// fakeNeverRateLimiter). A change from 0 to 1 per second therefore looks like no change, so --node-eviction-rate=1 is
// not restored after a disruption.
const disabledLimiterReportedQPS fixedPointDecimal = 1_000_000

// ignoresChangeTo reports whether the limiter is disabled and would stay disabled if it were set to rate; see
// disabledLimiterReportedQPS.
func (l *evictionLimiter) ignoresChangeTo(rate fixedPointDecimal) bool {
	return l.isDisabled && rate == disabledLimiterReportedQPS
}

// setRate changes the limiter's rate. An empty bucket stays empty.
func (l *evictionLimiter) setRate(now sim.Time, rate fixedPointDecimal) {
	if l.rate == rate || l.ignoresChangeTo(rate) {
		return
	}
	empty := !l.tryAccept(now)
	*l = evictionLimiter{rate: rate}
	l.isDisabled = rate <= 0
	if empty || l.isDisabled {
		l.tryAccept(now)
	}
}

func sortedStrings(names []string) []string { slices.Sort(names); return names }
