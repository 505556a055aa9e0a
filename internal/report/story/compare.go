package story

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// RunComparison describes the similarities and differences between two runs of one scenario.
type RunComparison struct {
	A, B     *RunRecord
	Outcomes []MetricPair
	Story    []TimelineEntryPair
}

// MetricPair holds the values of one metric in both runs.
type MetricPair struct {
	Name string
	Unit string
	A, B MetricValue
}

// TimelineEntryPair is a timeline entry matched across two runs. A or B is nil if only the other run has the entry.
type TimelineEntryPair struct {
	A, B     *TimelineEntry
	T        time.Duration // the earlier of the two entries' times
	Act      bool          // the entry is a scenario step or user command
	Headline string        // one-line summary: the subject and the entry's first line
	Differs  string        // how the runs differ here; "" if only by random variation
}

// Compare finds what differs between two runs of one scenario.
func Compare(a, b *RunRecord) *RunComparison {
	c := &RunComparison{A: a, B: b}
	inA, inB := measureRun(a), measureRun(b)
	for _, figure := range comparableMetrics(inB, inA) {
		// used for a metric that one run lacks, such as that of a workload only the other run has
		absent := &RunMetric{MetricValue: outcomeDidNotHappen.metricValue()}
		ofA, ofB := cmp.Or(findMetric(inA, figure.keyOrName()), absent), cmp.Or(findMetric(inB, figure.keyOrName()), absent)
		if !ofA.isTrivial() || !ofB.isTrivial() {
			c.Outcomes = append(c.Outcomes, MetricPair{Name: figure.Name, Unit: figure.Unit, A: ofA.MetricValue, B: ofB.MetricValue})
		}
	}
	c.matchTimelineEntries(BuildTimeline(a), BuildTimeline(b))
	return c
}

// First returns the first timeline entry in which the runs differ, or nil.
func (c *RunComparison) First() *TimelineEntryPair {
	return findFirst(c.Story, func(p *TimelineEntryPair) bool { return p.Differs != "" })
}

// Differs reports whether the two values differ by more than random variation.
func (p *MetricPair) Differs() bool {
	distance := math.Abs(p.A.Value - p.B.Value)
	least := timingJitterTolerance.Seconds()
	if p.Unit == unitCount {
		least = max(p.A.Value, p.B.Value) / 10
	}
	return p.A.MissingReason != p.B.MissingReason || distance > least
}

// timingJitterTolerance is the largest time difference attributed to random variation. A heuristic: heartbeats are ten
// seconds apart, which alone causes that much jitter.
const timingJitterTolerance = 10 * time.Second

// matchTimelineEntries pairs up the equivalent entries of two timelines. The nth entry with a given key in one is matched with
// the nth in the other.
func (c *RunComparison) matchTimelineEntries(a, b []TimelineEntry) {
	a, b = splitEntriesByProbe(a), splitEntriesByProbe(b)
	left := map[string][]*TimelineEntry{}
	for s := range elementPointers(b) {
		left[s.matchKey()] = append(left[s.matchKey()], s)
	}
	for s := range elementPointers(a) {
		if same := left[s.matchKey()]; len(same) > 0 {
			c.Story = append(c.Story, pairTimelineEntries(s, same[0]))
			left[s.matchKey()] = same[1:]
		} else if !s.appearsInTimeline(b) {
			c.Story = append(c.Story, pairTimelineEntries(s, nil))
		}
	}
	for s := range elementPointers(b) {
		if slices.Contains(left[s.matchKey()], s) && !s.appearsInTimeline(a) {
			c.Story = append(c.Story, pairTimelineEntries(nil, s))
		}
	}
	slices.SortStableFunc(c.Story, func(p, q TimelineEntryPair) int {
		return cmp.Or(cmp.Compare(p.T/time.Second, q.T/time.Second), compareActionsFirst(p.Act, q.Act), cmp.Compare(p.T, q.T))
	})
}

func pairTimelineEntries(a, b *TimelineEntry) TimelineEntryPair {
	s := cmp.Or(a, b)
	p := TimelineEntryPair{A: a, B: b, T: min(s.T, cmp.Or(b, a).T), Act: s.Act}
	if s.Act {
		p.Headline = StepHeadline(s.Step)
	} else {
		p.Headline = s.Who + ": " + s.Lines[0].Text
	}
	p.Differs = p.difference()
	return p
}

// splitEntriesByProbe splits entries that cover several probes into one entry per probe, because the probes may behave
// differently in the other run.
func splitEntriesByProbe(scenes []TimelineEntry) []TimelineEntry {
	var all []TimelineEntry
	for _, s := range scenes {
		who := s.subjects()
		if s.category != &trafficCategory {
			who = []string{s.Who}
		}
		for _, s.Who = range who {
			all = append(all, s)
		}
	}
	return all
}

// appearsInTimeline reports whether every event of the timeline entry also appears, at about the same time, in some entry of another
// timeline.
func (t *TimelineEntry) appearsInTimeline(story []TimelineEntry) bool {
	missing := func(e *sim.Event) bool {
		return findFirst(story, func(o *TimelineEntry) bool {
			return o.findEvent(e.Reason) != nil && (o.T-t.T).Abs() <= timingJitterTolerance
		}) == nil
	}
	return len(t.events) > 0 && !t.Act && !slices.ContainsFunc(t.events, missing)
}

// matchKey returns a key for the entry's subject that does not depend on the seed.
func (t *TimelineEntry) matchKey() string {
	switch {
	case t.Act:
		return "act " + cmp.Or(t.Step.Name, t.Step.Command)
	case t.events == nil:
		return fmt.Sprint(t.category.name, t.Who, t.Lines[0].Tone)
	case t.category == &leaderElectionCategory: // which instance becomes leader is random
		return "leadership " + t.events[0].Object + " " + t.events[0].How
	case t.category == &etcdCategory, t.category == &membershipCategory, t.category == &defaultEventCategory:
		return t.category.name + " " + t.events[0].Reason
	}
	return t.category.name + " " + t.Who
}

// difference describes how the runs differ in this entry, or returns "" if only by random variation.
func (p *TimelineEntryPair) difference() string {
	switch {
	case p.B == nil:
		return "only in A"
	case p.A == nil:
		return "only in B"
	}
	var sentences []string
	for _, e := range p.A.events {
		i := slices.IndexFunc(p.B.events, func(o *sim.Event) bool { return o.Setting == e.Setting })
		if i < 0 || waitDiffersFromSetting(e.Setting) || p.B.events[i].Wait == 0 || p.B.events[i].Wait == e.Wait {
			continue
		}
		text := fmt.Sprintf("%s is %s in A, %s in B", e.Setting, FormatDuration(e.Wait), FormatDuration(p.B.events[i].Wait))
		if !slices.Contains(sentences, text) {
			sentences = append(sentences, text)
		}
	}
	if d := p.B.T - p.A.T; d.Abs() > timingJitterTolerance {
		when := " earlier in B"
		if d > 0 {
			when = " later in B"
		}
		sentences = append(sentences, FormatDuration(d.Abs().Round(time.Second))+when)
	}
	return strings.Join(sentences, "; ")
}

// PodCount holds the numbers of pods from Time on.
type PodCount struct {
	Time sim.Time
	// pods not marked for deletion; pods ready according to the API; ready pods whose containers run, on a machine that is not paused
	NotTerminating, Ready, Serving int
}

// PodCounts returns the counts of the given pods at every time they may have changed, oldest first.
func (s *StateIndex) PodCounts(pods []*PodLifecycle) []PodCount {
	changes := map[sim.Time]PodCount{}
	for _, p := range pods {
		moments := append([]sim.Time{p.CreatedAt, p.MarkedForDeletionAt, p.RemovedAt, p.TerminatedAt}, s.containerStartTimes(p.Name)...)
		for _, m := range p.StatusChanges {
			moments = append(moments, m.Time)
		}
		for _, kind := range []ChangeKind{PowerChange, FaultChange} {
			for _, c := range s.changesByProperty[changeSeriesKey{kind, p.Node}] {
				moments = append(moments, c.Time)
			}
		}
		slices.Sort(moments)
		var was PodCount
		for _, t := range slices.Compact(moments) {
			if t < p.CreatedAt || t > s.run.Start.Add(s.run.Duration) {
				continue
			}
			is := PodCount{}
			if t < min(p.MarkedForDeletionAt, p.RemovedAt) && (p.TerminatedAt == 0 || t < p.TerminatedAt) {
				is = PodCount{NotTerminating: 1}
				if p.readyAt(t) {
					is.Ready = 1
				}
				if s.isServing(p, t) {
					is.Serving = 1
				}
			}
			changes[t] = changes[t].plus(is, 1).plus(was, -1)
			was = is
		}
	}
	var all []PodCount
	sum := PodCount{}
	for _, t := range slices.Sorted(maps.Keys(changes)) { // any order: the keys are sorted
		sum = sum.plus(changes[t], 1)
		sum.Time = t
		all = append(all, sum)
	}
	return all
}

func (p *PodLifecycle) readyAt(t sim.Time) bool {
	states := prefixBeforeFirstMatch(p.StatusChanges, func(m PodStatusChange) bool { return m.Time > t })
	return len(states) > 0 && states[len(states)-1].Ready
}

// isServing reports whether a pod is ready at time t and its containers are actually running, on a machine that is not paused.
func (s *StateIndex) isServing(p *PodLifecycle, t sim.Time) bool {
	return p.readyAt(t) && s.ContainersRunning(p.Name, p.Node, t) &&
		!s.At(FaultChange, p.Node, t).Faults.Has(hardware.FaultMachinePaused)
}

func (c PodCount) plus(o PodCount, times int) PodCount {
	return PodCount{c.Time, c.NotTerminating + times*o.NotTerminating, c.Ready + times*o.Ready, c.Serving + times*o.Serving}
}

// RecoveryTimes holds the times from which a run stayed healthy until its end. A time is NeverTime if the run did not
// recover.
type RecoveryTimes struct {
	RequestsHealthySince  time.Duration // the scenario time from which all requests succeed
	WorkloadsHealthySince time.Duration // the time from which every workload has all its pods, ignoring immediate replacements
	ClusterHealthySince   time.Duration // the time from which requests, workloads, machines and the control plane are all healthy
	FullyStableSince      time.Duration // the time from which the cluster is healthy and no user pod is created, is deleted or changes status
	UnresolvedProblems    []*Problem    // the problems that remain at the end of the run
}

// podReplacementGracePeriod is how long a workload may be short of a pod without counting as degraded. A heuristic: a pod starts
// faster than this.
const podReplacementGracePeriod = 5 * time.Second

// MeasureRecovery returns the times at which a run recovered.
func MeasureRecovery(run *RunRecord) *RecoveryTimes {
	effects, faults := Diagnose(run, run, false)
	effects = filter(effects, func(p *Problem) bool { return !p.affectsOnlyKubectl })
	r := &RecoveryTimes{UnresolvedProblems: append(faults, effects...)}
	for _, t := range run.Traffic {
		for _, s := range t.Outages {
			r.RequestsHealthySince = max(r.RequestsHealthySince, s.To)
			if s.Ongoing {
				r.RequestsHealthySince = max(r.RequestsHealthySince, NeverTime)
			}
		}
	}
	states := run.IndexStates()
	for w := range elementPointers(run.After.Workloads) {
		for _, p := range states.podShortagePeriods(w) {
			if p.To-p.From > podReplacementGracePeriod {
				r.WorkloadsHealthySince = max(r.WorkloadsHealthySince, p.To)
			}
		}
	}
	for _, c := range run.Changes {
		r.ClusterHealthySince = max(r.ClusterHealthySince, c.Time.Sub(run.Start))
	}
	for _, t := range r.UnresolvedProblems {
		r.ClusterHealthySince = NeverTime
		if t.Severity == SeverityWorkloadImpact {
			r.WorkloadsHealthySince = NeverTime
		}
	}
	r.ClusterHealthySince = max(r.RequestsHealthySince, r.WorkloadsHealthySince, r.ClusterHealthySince)
	r.FullyStableSince = r.ClusterHealthySince
	for _, p := range run.Pods {
		switch {
		case p.IsSystemPod():
		case p.IsTerminating():
			r.FullyStableSince = NeverTime
		case p.Exists():
			r.FullyStableSince = max(r.FullyStableSince, p.lastStatus().Time.Sub(run.Start))
		default:
			r.FullyStableSince = max(r.FullyStableSince, p.RemovedAt.Sub(run.Start))
		}
	}
	return r
}

// podShortagePeriods returns the intervals in which a workload had fewer working pods than it asked for at the time. Reaching that
// count briefly, as during a rollout, does not end an interval. An interval that begins with a scale-up and lasts at most
// podReplacementGracePeriod is left out.
func (s *StateIndex) podShortagePeriods(w *Workload) []Period {
	const moment = 10 * time.Second // How long a workload must have all its pods to count as recovered. A heuristic.
	if w.Wanted == 0 {
		return nil
	}
	isScaleUp := func(at sim.Time) bool { return s.desiredPodsAt(w, at) > s.desiredPodsAt(w, at-1) }
	all := []Period{{To: NeverTime}}
	hasLostPod := map[time.Duration]bool{0: !isScaleUp(s.run.Start)} // by the start of the period
	for _, supply := range s.podSupplyChanges(w) {
		t := supply.at.Sub(s.run.Start)
		last := &all[len(all)-1]
		switch {
		case supply.isComplete:
			last.To = min(last.To, t)
		case last.To == NeverTime: // The shortage goes on.
		case last.To > 0 && t-last.To <= moment:
			last.To = NeverTime
			hasLostPod[last.From] = hasLostPod[last.From] || !isScaleUp(supply.at)
		default:
			all = append(all, Period{From: t, To: NeverTime})
			hasLostPod[t] = !isScaleUp(supply.at)
		}
	}
	return slices.DeleteFunc(all, func(p Period) bool {
		return p.To == 0 || !hasLostPod[p.From] && p.To-p.From <= podReplacementGracePeriod
	})
}
