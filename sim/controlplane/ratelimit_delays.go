package controlplane

import (
	"slices"
	"strings"

	"ksim/sim"
	"ksim/sim/api"
)

// This file records when rate limits held work back, so that reports can name the limits that mattered. The records are not
// part of the trace, and simulated programs never read them.

// LimitKind identifies a mechanism that slows a component down on purpose.
type LimitKind string

// The kinds of limits.
const (
	LimitAPIRequests           LimitKind = "APIRequests"           // a client's --kube-api-qps
	LimitNodeEviction          LimitKind = "NodeEviction"          // --node-eviction-rate
	LimitSecondaryNodeEviction LimitKind = "SecondaryNodeEviction" // --secondary-node-eviction-rate, in a large unhealthy zone
	LimitSmallUnhealthyZone    LimitKind = "SmallUnhealthyZone"    // no evictions in a small unhealthy zone
	LimitAllNodesNotReady      LimitKind = "AllNodesNotReady"      // no evictions while no node is Ready
	LimitRateNotRestored       LimitKind = "RateNotRestored"       // no evictions, because a change from rate 0 to 1 is ignored
)

// Limit describes a rate limit.
type Limit struct {
	Kind      LimitKind
	Component string // such as kube-controller-manager
	// Subject is what the limit applies to: a controller, or a zone such as "zone a". It is "" for the whole component.
	Subject string
	Flags   []LimitFlag // the flags that determine the limit, the most direct one first
}

// ZoneSubject returns the Limit.Subject for a zone, such as "zone a". zone is the value of the nodes' zone label, or "" if they have none.
func ZoneSubject(zone string) string {
	if zone == "" {
		return "the only zone"
	}
	return "zone " + zone
}

// LimitFlag is the name of a flag, without dashes, and its value as a decimal number.
type LimitFlag struct{ Name, Value string }

// Delay is an interval in which some work waited for a rate limit.
type Delay struct{ From, To sim.Time }

// IndefiniteDelayEnd is the end time of a Delay caused by a rate of zero, which blocks work indefinitely.
const IndefiniteDelayEnd = sim.Time(1<<63 - 1)

// DelayLog holds the delays that one rate limiter has caused. They are in order and do not overlap. The last one may end
// in the future.
type DelayLog struct {
	Limit
	Delays []Delay

	scope *sim.Scope // the scope of the limiter
}

type delayLogsKey struct{}

func delayLogsOf(k *sim.Kernel) *[]*DelayLog {
	return k.Singleton(delayLogsKey{}, func() any { return new([]*DelayLog) }).(*[]*DelayLog)
}

// NewDelayLog returns an empty log for a limiter that lives in the given scope, and adds it to the simulation's DelayLogs.
func NewDelayLog(scope *sim.Scope, limit Limit) *DelayLog {
	l := &DelayLog{Limit: limit, scope: scope}
	all := delayLogsOf(scope.Kernel())
	*all = append(*all, l)
	scope.OnKill(func() { l.EndAt(scope.Now()) })
	return l
}

// EndDelaysOfPausedInstances ends the ongoing delays of a component's paused processes. It is called when another instance takes over
// their work, which then no longer waits for them.
func EndDelaysOfPausedInstances(k *sim.Kernel, component string) {
	for _, l := range *delayLogsOf(k) {
		if l.Component == component && l.scope.Frozen() {
			l.EndAt(k.Now())
		}
	}
}

// DelayLogs returns a copy of the logs that have delays, in the order of their creation.
func DelayLogs(k *sim.Kernel) []DelayLog {
	var logs []DelayLog
	for _, l := range *delayLogsOf(k) {
		if len(l.Delays) > 0 {
			logs = append(logs, DelayLog{Limit: l.Limit, Delays: slices.Clone(l.Delays)})
		}
	}
	return logs
}

// Add records that work waits from now until the given time. It does nothing if the log is nil or that time has passed.
func (l *DelayLog) Add(now, until sim.Time) {
	if l == nil || until <= now {
		return
	}
	if n := len(l.Delays); n > 0 && l.Delays[n-1].To >= now {
		l.Delays[n-1].To = max(l.Delays[n-1].To, until)
		return
	}
	l.Delays = append(l.Delays, Delay{now, until})
}

// EndAt ends the ongoing delay, if any, at now. It does nothing if the log is nil.
func (l *DelayLog) EndAt(now sim.Time) {
	if l != nil && len(l.Delays) > 0 {
		last := &l.Delays[len(l.Delays)-1]
		last.To = min(last.To, now)
	}
}

// TrimTrailingZeros removes the trailing zeros from a number that has a decimal point: 0.100 becomes 0.1, and 20.000 becomes 20.
func TrimTrailingZeros(number string) string {
	return strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
}

// NodeZoneSubject is like ZoneSubject, but names the region of nodes that have no zone label.
func NodeZoneSubject(zone api.NodeZone) string {
	if zone.Zone == "" && zone.Region != "" {
		return "region " + zone.Region
	}
	return ZoneSubject(zone.Zone)
}
