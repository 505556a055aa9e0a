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

// Comparison is what two tries of a session have in common, and what differs.
type Comparison struct {
	A, B     *Run
	Outcomes []Compared
	Story    []Pair
}

// Compared is a figure of both runs.
type Compared struct {
	Name string
	Unit string
	A, B Amount
}

// Pair is an entry of the story as both runs have it; nil: only the other has it.
type Pair struct {
	A, B     *Scene
	T        time.Duration // when it first happened
	Act      bool          // the outside world did it
	Headline string        // one sentence: who, and the first that is told
	Differs  string        // in what; "": it is chance
}

// Compare finds what differs between two runs of one scenario.
func Compare(a, b *Run) *Comparison {
	c := &Comparison{A: a, B: b}
	inA, inB := measure(a), measure(b)
	for _, figure := range comparableFigures(inB, inA) {
		absent := &Outcome{Amount: Amount{None: didNotHappen}} // as a workload that only one of the runs has
		ofA, ofB := cmp.Or(findFigure(inA, figure.id()), absent), cmp.Or(findFigure(inB, figure.id()), absent)
		if !ofA.trivial() || !ofB.trivial() {
			c.Outcomes = append(c.Outcomes, Compared{Name: figure.Name, Unit: figure.Unit, A: ofA.Amount, B: ofB.Amount})
		}
	}
	c.pair(Tell(a), Tell(b))
	return c
}

// First returns the first entry of the story in which the runs differ, nil if there is none.
func (c *Comparison) First() *Pair {
	return first(c.Story, func(p *Pair) bool { return p.Differs != "" })
}

// Differs reports whether the figures differ by more than chance brings.
func (c *Compared) Differs() bool {
	apart, least := math.Abs(c.A.Value-c.B.Value), noticeable.Seconds()
	if c.Unit == unitCount {
		least = max(c.A.Value, c.B.Value) / 10
	}
	return c.A.None != c.B.None || apart > least
}

// noticeable is from when on a difference in time is one. chosen: heartbeats come every ten seconds, so chance alone
// makes that much.
const noticeable = 10 * time.Second

// pair finds the entries of two stories that tell the same. The first of a kind in one is the first of that kind in the
// other.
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

// apart takes entries apart that tell of several probes: in the other run they may not have fared alike.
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

// within reports whether another story tells all of this at the same time, as parts of other entries.
func (s *Scene) within(story []Scene) bool {
	missing := func(e *sim.Event) bool {
		return first(story, func(o *Scene) bool { return o.find(e.Reason) != nil && (o.T-s.T).Abs() <= noticeable }) == nil
	}
	return len(s.events) > 0 && !s.Act && !slices.ContainsFunc(s.events, missing)
}

// about says what an entry of the story is about, in words that are the same with any seed.
func (s *Scene) about() string {
	switch {
	case s.Act:
		return "act " + cmp.Or(s.Step.Name, s.Step.Command)
	case s.events == nil:
		return fmt.Sprint(s.topic.name, s.Who, s.Lines[0].Tone)
	case s.topic == &leadership: // chance decides whose turn it is
		return "leadership " + s.events[0].Object + " " + s.events[0].How
	case s.topic == &etcdGroup, s.topic == &plain:
		return s.topic.name + " " + s.events[0].Reason
	}
	return s.topic.name + " " + s.Who
}

// difference says in what the runs differ here, "" if it is no more than chance brings.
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

// Tally says how many pods there are from a time on.
type Tally struct {
	T                   sim.Time
	There, Ready, Alive int // not marked for deletion; ready in the API; ready, and their containers really run
}

// Tallies returns how many of some pods there were, whenever that changed, oldest first.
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
	for _, t := range slices.Sorted(maps.Keys(changes)) { // any order: sorted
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

// alive reports whether a pod is ready, and its containers really run.
func (s *States) alive(p *PodLife, t sim.Time) bool { return p.readyAt(t) && s.Back(p.Name, p.Node, t) }

func (t Tally) plus(o Tally, times int) Tally {
	return Tally{t.T, t.There + times*o.There, t.Ready + times*o.Ready, t.Alive + times*o.Alive}
}

// Recovery says since when all has been well in a run, to its end; Never: it is not at its end.
type Recovery struct {
	Users        time.Duration // every request succeeds
	Applications time.Duration // every workload has its pods, but for those that are replaced at once
	Cluster      time.Duration // nothing else is wrong either
	All          time.Duration // and no pods come and go
	Left         []*Trouble    // what is wrong at the end
}

// replacing is how long a workload may lack a pod that is replaced at once. chosen: a pod starts in less.
const replacing = 5 * time.Second

// Recovered finds out since when all has been well.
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

// shortages returns when a workload had fewer working pods than it should have. That it has all of them for a moment,
// as while a rollout swaps pods, does not end that.
func (s *States) shortages(w *Workload) []Period {
	const moment = 10 * time.Second // chosen: less than anybody waits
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
