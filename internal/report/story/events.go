package story

import (
	"cmp"
	"slices"

	"ksim/sim"
)

// ReportedEvents returns the events that a run's timeline shows, in chronological order. It omits unimportant events, and includes
// synthetic ones derived from the recorded cluster state.
func ReportedEvents(run *RunRecord) []*sim.Event {
	m := newRunIndex(run)
	events := append(slices.Collect(m.timelineEvents()), m.syntheticEvents()...)
	events = slices.DeleteFunc(events, m.isOmittedFromTimeline)
	slices.SortStableFunc(events, func(a, b *sim.Event) int { return cmp.Compare(a.T, b.T) })
	return events
}

// Events returns the events that the timeline entry describes. Entries for an author's note or a probe's outage have none.
func (t *TimelineEntry) Events() []*sim.Event { return t.events }

// IsHealthCheck reports whether kubeadm has created the pod only to check the cluster. The pods of traffic probes are not recorded.
func (p *PodLifecycle) IsHealthCheck() bool { return isUpgradeHealthCheck(p.Name) }
