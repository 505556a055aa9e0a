package story

import (
	"fmt"
	"iter"
	"slices"
	"sort"
	"time"

	"ksim/sim"
)

// This file finds the pods that block a drain. Each refused eviction is an EvictionRefused event. Only a pod's first refusal is
// significant, so the retries are only in the full trace.

// evictionRetryInterval is how often kubectl drain retries a refused eviction.
const evictionRetryInterval = 5 * time.Second

// maxEvictionRetryGap is the longest time between two refusals of an eviction that kubectl drain keeps trying. A heuristic: it allows a
// second for the request itself.
const maxEvictionRetryGap = evictionRetryInterval + time.Second

// refusalsNewestFirst yields the refused evictions, including retries, from the end of the run back to the time since. It yields none if
// the run has no full trace.
func (r *runIndex) refusalsNewestFirst(since sim.Time) iter.Seq[sim.Event] {
	return func(yield func(sim.Event) bool) {
		log := r.run.FullTrace
		if log == nil {
			return
		}
		end := r.run.Start.Add(r.run.Duration)
		last := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) > end })
		for id := sim.EventID(last); id > 0 && log.TimeOf(id) >= since; id-- {
			if e := log.Event(id); e.Reason == "EvictionRefused" && !yield(e) {
				return
			}
		}
	}
}

// lastRetries returns the latest refusal of each of the pods that were retried last, by the pod's name in the trace. It considers the
// pods of firstRefusals, and the time from since on. It leaves out pods on which the client gave up before the others.
func (r *runIndex) lastRetries(firstRefusals []*sim.Event, since sim.Time) map[string]*sim.Event {
	isCandidate := map[string]bool{}
	for _, e := range firstRefusals {
		isCandidate[e.Object] = true
	}
	retries := map[string]*sim.Event{}
	for e := range r.refusalsNewestFirst(since) {
		if e.T < since {
			break
		}
		if isCandidate[e.Object] && retries[e.Object] == nil {
			retries[e.Object] = &e
			since = max(since, e.T.Add(-maxEvictionRetryGap))
		}
	}
	return retries
}

// refusalOfBlockingPod chooses, from the first refusals of one or more pods, the earliest one whose pod was among those retried last.
func (r *runIndex) refusalOfBlockingPod(firstRefusals []*sim.Event) *sim.Event {
	retries := r.lastRetries(firstRefusals, r.run.Start)
	i := slices.IndexFunc(firstRefusals, func(e *sim.Event) bool { return retries[e.Object] != nil })
	return firstRefusals[max(i, 0)]
}

// isRefusalOfRemainingPod reports whether e is the refused eviction of a pod that has still not been deleted at the end of the run.
func (r *runIndex) isRefusalOfRemainingPod(e *sim.Event) bool {
	if e.Reason != "EvictionRefused" {
		return false
	}
	p := r.podAt(e.Object, e.T)
	return p != nil && p.Exists() && !p.IsTerminating()
}

// refusalsAtEnd returns the latest refusals of the evictions that clients were still retrying at the end of the run.
func (r *runIndex) refusalsAtEnd() []sim.Event {
	return slices.Collect(r.refusalsNewestFirst(r.run.Start.Add(r.run.Duration - 2*evictionRetryInterval)))
}

// summarizeRefusedEvictions describes an entry with the first refused eviction of many pods. Its example is a pod that still blocks the
// drain, if there is one.
func (r *runIndex) summarizeRefusedEvictions(s *TimelineEntry) []Line {
	remaining := filter(s.events, r.isRefusalOfRemainingPod)
	example := s.events[0]
	outcome := "all are removed later"
	if len(remaining) > 0 {
		example = r.refusalOfBlockingPod(remaining)
		outcome = InflectForCount(len(remaining), fmt.Sprintf("{n} of the %d {has|have} not been evicted", len(s.events)))
	}
	more := fmt.Sprintf("and %s; %s", FormatCountWithNoun(len(s.events)-1, "more pod"), outcome)
	return append(describeEventMessages(r, &TimelineEntry{T: s.T, events: []*sim.Event{example}}), Line{ToneDetail, more})
}
