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
)

// Comparison describes the similarities and differences between two attempts in a session.
type Comparison struct {
	A, B     *Run
	Outcomes []Compared
	Story    []Pair
}

// MetricPair holds the values of one metric in both runs.
type Compared struct {
	Name string
	Unit string
	A, B Amount
}

// ScenePair is a timeline entry matched across two runs. A or B is nil if only the other run has the entry.
type Pair struct {
	A, B     *Scene
	T        time.Duration // the earlier of the two entries' times
	Act      bool          // the entry is a scenario step or user command
	Headline string        // one-line summary: the subject and the entry's first line
	Differs  string        // how the runs differ here; "" if only by random variation
}

// Compare finds what differs between two runs of one scenario.
func Compare(a, b *Run) *Comparison {
	c := &Comparison{A: a, B: b}
	inA, inB := measure(a), measure(b)
	for _, figure := range comparableFigures(inB, inA) {
		absent := &Outcome{Amount: Amount{None: didNotHappen}} // used for a metric that one run lacks, such as that of a workload only the other run has
		ofA, ofB := cmp.Or(findFigure(inA, figure.id()), absent), cmp.Or(findFigure(inB, figure.id()), absent)
		if !ofA.trivial() || !ofB.trivial() {
			c.Outcomes = append(c.Outcomes, Compared{Name: figure.Name, Unit: figure.Unit, A: ofA.Amount, B: ofB.Amount})
		}
	}
	c.pair(Tell(a), Tell(b))
	return c
}

// FirstDifference returns the first timeline entry in which the runs differ, or nil.
func (c *Comparison) First() *Pair {
	return first(c.Story, func(p *Pair) bool { return p.Differs != "" })
}

// Differs reports whether the two values differ by more than random variation.
func (c *Compared) Differs() bool {
	apart, least := math.Abs(c.A.Value-c.B.Value), noticeable.Seconds()
	if c.Unit == unitCount {
		least = max(c.A.Value, c.B.Value) / 10
	}
	return c.A.None != c.B.None || apart > least
}

// timingTolerance is the largest time difference attributed to random variation. A heuristic: heartbeats are ten
// seconds apart, which alone causes that much jitter.
const noticeable = 10 * time.Second

// matchScenes pairs up the equivalent entries of two timelines. The nth entry with a given key in one is matched with
// the nth in the other.
func (c *Comparison) pair(a, b []Scene) {
	a, b = apart(a), apart(b)
	left := map[string][]*Scene{}
	for s := range each(b) {
		left[s.about()] = append(left[s.about()], s)
	}
	for s := range each(a) {
		if same := left[s.about()]; len(same) > 0 {
			c.Story = append(c.Story, pairOf(s, same[0]))
			left[s.about()] = same[1:]
		} else if !s.within(b) {
			c.Story = append(c.Story, pairOf(s, nil))
		}
	}
	for s := range each(b) {
		if slices.Contains(left[s.about()], s) && !s.within(a) {
			c.Story = append(c.Story, pairOf(nil, s))
		}
	}
	slices.SortStableFunc(c.Story, func(p, q Pair) int {
		return cmp.Or(cmp.Compare(p.T/time.Second, q.T/time.Second), actsFirst(p.Act, q.Act), cmp.Compare(p.T, q.T))
	})
}

func pairOf(a, b *Scene) Pair {
	s := cmp.Or(a, b)
	p := Pair{A: a, B: b, T: min(s.T, cmp.Or(b, a).T), Act: s.Act}
	if s.Act {
		p.Headline = HeadlineOf(s.Step)
	} else {
		p.Headline = s.Who + ": " + s.Lines[0].Text
	}
	p.Differs = p.difference()
	return p
}

// splitByProbe splits entries that cover several probes into one entry per probe, because the probes may behave
// differently in the other run.
func apart(scenes []Scene) []Scene {
	var all []Scene
	for _, s := range scenes {
		who := s.all()
		if s.topic != &traffic {
			who = []string{s.Who}
		}
		for _, s.Who = range who {
			all = append(all, s)
		}
	}
	return all
}

// isCoveredBy reports whether every event of the scene also appears, at about the same time, in some entry of another
// timeline.
func (s *Scene) within(story []Scene) bool {
	missing := func(e *sim.Event) bool {
		return first(story, func(o *Scene) bool { return o.find(e.Reason) != nil && (o.T-s.T).Abs() <= noticeable }) == nil
	}
	return len(s.events) > 0 && !s.Act && !slices.ContainsFunc(s.events, missing)
}

// matchKey returns a key for the scene's subject that does not depend on the seed.
func (s *Scene) about() string {
	switch {
	case s.Act:
		return "act " + cmp.Or(s.Step.Name, s.Step.Command)
	case s.events == nil:
		return fmt.Sprint(s.topic.name, s.Who, s.Lines[0].Tone)
	case s.topic == &leadership: // which instance becomes leader is random
		return "leadership " + s.events[0].Object + " " + s.events[0].How
	case s.topic == &etcdGroup, s.topic == &plain:
		return s.topic.name + " " + s.events[0].Reason
	}
	return s.topic.name + " " + s.Who
}

// difference describes how the runs differ in this entry, or returns "" if only by random variation.
func (p *Pair) difference() string {
	switch {
	case p.B == nil:
		return "only in A"
	case p.A == nil:
		return "only in B"
	}
	var said []string
	for _, e := range p.A.events {
		i := slices.IndexFunc(p.B.events, func(o *sim.Event) bool { return o.Setting == e.Setting })
		if i < 0 || isRate(e.Setting) || p.B.events[i].Wait == 0 || p.B.events[i].Wait == e.Wait {
			continue
		}
		text := fmt.Sprintf("%s is %s in A, %s in B", e.Setting, Span(e.Wait), Span(p.B.events[i].Wait))
		if !slices.Contains(said, text) {
			said = append(said, text)
		}
	}
	if d := p.B.T - p.A.T; d.Abs() > noticeable {
		when := map[bool]string{true: " later in B", false: " earlier in B"}
		said = append(said, Span(d.Abs().Round(time.Second))+when[d > 0])
	}
	return strings.Join(said, "; ")
}

// PodCount holds the numbers of pods from time T on.
type Tally struct {
	T                   sim.Time
	There, Ready, Alive int // pods not marked for deletion; pods ready according to the API; ready pods whose containers actually run
}

// PodCounts returns the counts of the given pods at every time they may have changed, oldest first.
func (s *States) Tallies(pods []*PodLife) []Tally {
	changes := map[sim.Time]Tally{}
	for _, p := range pods {
		moments := append([]sim.Time{p.Created, p.Marked, p.Gone, p.Ended}, s.started(p.Name)...)
		for _, m := range p.States {
			moments = append(moments, m.T)
		}
		for _, c := range s.of[property{PowerChange, p.Node}] {
			moments = append(moments, c.T)
		}
		slices.Sort(moments)
		var was Tally
		for _, t := range slices.Compact(moments) {
			if t < p.Created || t > s.run.Start.Add(s.run.Duration) {
				continue
			}
			is := Tally{}
			if t < min(p.Marked, p.Gone) && (p.Ended == 0 || t < p.Ended) {
				one := map[bool]int{true: 1}
				is = Tally{There: 1, Ready: one[p.readyAt(t)], Alive: one[s.alive(p, t)]}
			}
			changes[t] = changes[t].plus(is, 1).plus(was, -1)
			was = is
		}
	}
	var all []Tally
	sum := Tally{}
	for _, t := range slices.Sorted(maps.Keys(changes)) { // any order: the keys are sorted
		sum = sum.plus(changes[t], 1)
		sum.T = t
		all = append(all, sum)
	}
	return all
}

func (p *PodLife) readyAt(t sim.Time) bool {
	states := upTo(p.States, func(m PodMoment) bool { return m.T > t })
	return len(states) > 0 && states[len(states)-1].Ready
}

// isServing reports whether a pod is ready at time t and its containers are actually running.
func (s *States) alive(p *PodLife, t sim.Time) bool { return p.readyAt(t) && s.Back(p.Name, p.Node, t) }

func (t Tally) plus(o Tally, times int) Tally {
	return Tally{t.T, t.There + times*o.There, t.Ready + times*o.Ready, t.Alive + times*o.Alive}
}

// Recovery holds the times from which a run stayed healthy until its end. A time is Never if the run did not recover.
type Recovery struct {
	Users        time.Duration // since when all requests succeed
	Applications time.Duration // since when every workload has all its pods, ignoring immediate replacements
	Cluster      time.Duration // since when the rest of the cluster is healthy too
	All          time.Duration // since when, in addition, no pods are created or deleted
	Left         []*Trouble    // the problems that remain at the end of the run
}

// replacementGrace is how long a workload may be short of a pod without counting as degraded. A heuristic: a pod starts
// faster than this.
const replacing = 5 * time.Second

// MeasureRecovery returns the times at which a run recovered.
func Recovered(run *Run) *Recovery {
	effects, faults := Troubles(run, run, false)
	r := &Recovery{Left: append(faults, effects...)}
	for _, t := range run.Traffic {
		for _, s := range t.Spells {
			r.Users = max(r.Users, s.To, map[bool]time.Duration{true: Never}[s.Open])
		}
	}
	for w := range each(run.After.Workloads) {
		for _, p := range run.States().shortages(w) {
			if p.To-p.From > replacing {
				r.Applications = max(r.Applications, p.To)
			}
		}
	}
	for _, c := range run.Changes {
		r.Cluster = max(r.Cluster, c.T.Sub(run.Start))
	}
	for _, t := range r.Left {
		if r.Cluster = Never; t.Rank == Applications {
			r.Applications = Never
		}
	}
	r.Cluster = max(r.Users, r.Applications, r.Cluster)
	r.All = r.Cluster
	for _, p := range run.Pods {
		switch {
		case system(p):
		case p.Leaving():
			r.All = Never
		case p.There():
			r.All = max(r.All, p.last().T.Sub(run.Start))
		default:
			r.All = max(r.All, p.Gone.Sub(run.Start))
		}
	}
	return r
}

// shortages returns the intervals in which a workload had fewer working pods than desired. Reaching the desired count
// briefly, as during a rollout, does not end an interval.
func (s *States) shortages(w *Workload) []Period {
	const moment = 10 * time.Second // A heuristic: a shorter recovery does not count as one.
	if w.Wanted == 0 {
		return nil
	}
	all := []Period{{To: Never}}
	for _, is := range s.Tallies(s.podsOf(w)) {
		switch t, last := max(is.T.Sub(s.run.Start), 0), &all[len(all)-1]; {
		case is.Alive >= w.Wanted:
			last.To = min(last.To, t)
		case t-last.To <= moment:
			last.To = Never
		default:
			all = append(all, Period{From: t, To: Never})
		}
	}
	return slices.DeleteFunc(all, func(p Period) bool { return p.To == 0 })
}
