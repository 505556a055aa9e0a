package session

import (
	"iter"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// horizons are how far the future is played in turn. In the first minute a lost node becomes NotReady; seven minutes
// later its pods are replaced; after thirty, what has not ended by itself needs somebody.
var horizons = []time.Duration{time.Minute, 7 * time.Minute, FarSighted + time.Minute, 30 * time.Minute}

// FarSighted is how far the future must be known before NEXT lists what is still wrong at its end. chosen: half of what
// is played, so that these lines come early, and stay while time passes.
const FarSighted = 15 * time.Minute

// Prepare plays the future, and prepares a run for the next act at a time, while the user looks at the screen. It stops
// when enough returns true, which it asks about every thousand events, and goes on from there the next time. done:
// nothing is left to do. After an act, the future is made anew.
func (s *Session) Prepare(at time.Duration, enough func() bool) (done bool) {
	s.renew()
	if s.work == nil {
		if s.prepared(at) {
			return true
		}
		s.work, s.end = iter.Pull(func(yield func(bool) bool) {
			defer func() {
				if r := recover(); r != nil && r != runner.ErrInterrupted { // nobody needs the work any more
					panic(r)
				}
			}()
			s.rest = func() bool { return yield(true) }
			s.prepare(at)
		})
	}
	s.enough = enough
	_, more := s.work()
	if s.enough = nil; !more {
		s.work = nil
	}
	return !more && s.prepared(at)
}

// prepared reports whether the future is known far enough, and the spare run is near a time.
func (s *Session) prepared(at time.Duration) bool {
	return s.Ahead() >= s.most()*2/3 && // so that the future is not prolonged all the time
		s.ready(at) && s.timely()
}

// most is how far the future can be known: in a drill until the prompt closes, because what follows is hidden.
func (s *Session) most() time.Duration {
	most := horizons[len(horizons)-1]
	if s.large() {
		most = horizons[1]
	}
	if s.Drill != nil && s.Drill.Over && s.Scenario.Sealed() {
		return 0 // nothing comes after done
	}
	if s.Drill.open() {
		most = min(max(s.Drill.Played.Limit()-s.Now()-time.Second, 0), most)
	}
	return most
}

// large reports whether a cluster is so large that half an hour of it takes seconds to play, and much memory. Then less
// of the future is played, and no commands are tried.
func (s *Session) large() bool {
	const many = 200 // workers. chosen: seven minutes of those take about a second
	return len(s.Scenario.Spec.Workers) > many
}

func (s *Session) prepare(at time.Duration) {
	if s.future == nil {
		s.foresaw.made, s.foresaw.changes = s.Now(), len(s.Clients().Changes)
		s.future = s.take(s.Acts, s.Now())
	}
	for _, ahead := range horizons {
		if ahead = min(ahead, s.most()); s.Ahead() >= ahead {
			continue
		}
		s.future.Advance(s.Now()+ahead, never)
		s.future.Report()
	}
	if !s.ready(at) {
		spare := s.take(s.Acts, at)
		s.spare.close()
		s.spare = spare
	}
	if !s.timely() {
		s.advise()
	}
}

// ready reports whether the spare run is near a time.
func (s *Session) ready(at time.Duration) bool {
	return s.spare.leadsTo(s.Acts, at) && at-s.spare.Now() < time.Minute
}

// Ahead returns how long after the present the future is known.
func (s *Session) Ahead() time.Duration {
	if s.future == nil || s.future.seen == nil {
		return 0
	}
	return max(s.future.seen.Duration-s.Now(), 0)
}

// Report describes the run up to the present, and beyond it as far as the future is known.
func (s *Session) Report() *story.Run {
	if s.Ahead() > 0 && s.exact() {
		return s.future.seen
	}
	return s.Run.Report()
}

// drop forgets the future, and what was undone, because the user does something.
func (s *Session) drop() {
	if s.work != nil {
		s.end()
		s.work = nil
	}
	s.future.close()
	s.Advice, s.advised, s.future, s.undone, s.foresaw = nil, -1, nil, nil, forecast{}
}

// Advice is the command after which all is well soonest, found by trying.
type Advice struct {
	Repair
	Part  string        // of the trouble that ends, as a sentence says it; "": all does
	After time.Duration // how long after the command; 0 for a part that is as it should be already
}

// trial is how a run went on after a command, or without one.
type trial struct {
	Repair
	*story.Recovery
}

// timely reports whether the advice is for the present. A second later, chance can give the same command another
// result, so older advice is kept only while the clock runs, and until the story tells of something new.
func (s *Session) timely() bool {
	const recent = 5 * time.Second // chosen: a playing clock would have it tried again and again
	if s.advised < 0 || s.Now()-s.advised >= recent || !s.Running && s.Now() != s.advised {
		return false
	}
	run := s.Run.Report()
	return len(run.Trace) == 0 || run.Trace[len(run.Trace)-1].T <= run.Start.Add(s.advised)
}

// advise tries each candidate repair in a run of its own, and keeps the best. It gives no advice in a drill.
func (s *Session) advise() {
	s.advised, s.Advice = s.Now(), nil
	if s.Drill != nil || s.large() || s.future == nil || s.future.seen == nil {
		return
	}
	now, most := s.Now(), horizons[1]
	without := &trial{Recovery: story.Recovered(s.future.seen)}
	if without.All <= now || len(story.Recovered(s.Run.Report()).Left) == 0 {
		return
	}
	best, least := without, s.begins()
	for _, repair := range s.Run.repairs() {
		t := s.try(repair, now, max(least, now), max(most, least-now))
		if slices.Compare(t.rank(), best.rank()) >= 0 {
			continue
		}
		if best, s.Advice = t, t.advice(without, now); t.All != story.Never { // whatever takes longer is no better
			const settled = 15 * time.Second
			most = min(most, t.All-now+settled)
		}
	}
}

// begins returns until when a trial must last to say that all is well: by then, requests had begun to fail without it.
func (s *Session) begins() (last time.Duration) {
	const late = 20 * time.Second // chosen: a command may put off what happens
	for _, t := range s.future.seen.Traffic {
		for _, spell := range t.Spells {
			last = max(last, min(spell.From, s.Now()+horizons[1])+late)
		}
	}
	return last
}

// try plays on with a command, until all is well after that moment, or no longer than most.
func (s *Session) try(repair Repair, now, least, most time.Duration) *trial {
	r := s.play(nil, s.Acts, now)
	defer r.close()
	r.types(repair.Command)
	const step = 20 * time.Second // chosen: a look costs as much as a few seconds of a small cluster
	for to := max(now+step, least); ; to += step {
		r.Advance(min(to, now+most), never)
		seen := r.Report()
		t := &trial{repair, story.Recovered(seen)}
		runs := func(s runner.StepResult) bool { return s.Ended == 0 } // a script may go on to the next machine
		well := t.All != story.Never && !slices.ContainsFunc(seen.Steps, runs)
		if well || to >= now+most {
			if !well {
				t.All = story.Never
			}
			return t
		}
	}
}

// rank orders trials; a lexicographically smaller rank is better. Users count first, then applications, then the rest.
// Among equals the cheaper repair wins, and then the shorter command, so that doing nothing beats a useless repair.
func (t *trial) rank() []int {
	// A heuristic: chance alone makes differences of this size.
	const resolution = 5 * time.Second
	// A heuristic: each level of cost must bring the applications back this much sooner.
	const costPenalty = 30 * time.Second
	usersNeverRecover := 0
	if t.Users == story.Never {
		usersNeverRecover = 1
	}
	return []int{
		usersNeverRecover,
		len(t.Left),
		int(t.Users / resolution),
		int(t.Applications/resolution) + int(t.cost)*int(costPenalty/resolution),
		int(t.All / resolution),
		int(t.cost),
		len(t.Command),
	}
}

// advice returns what is better after a command than without it; nil: nothing is.
func (t *trial) advice(without *trial, now time.Duration) (a *Advice) {
	for _, ends := range []struct {
		part           string
		after, without time.Duration
	}{{"", t.All, story.Never}, {"requests succeed", t.Users, without.Users},
		{"the pods are back", t.Applications, without.Applications}} {
		if ends.after != story.Never && ends.without == story.Never && (a == nil || a.After == 0 && a.Part != "") {
			a = &Advice{t.Repair, ends.part, max(ends.after-now, 0)}
		}
	}
	return a
}

// In is the flag of kubectl for a namespace, with a space before it.
func In(namespace string) string { return strings.TrimSuffix(" -n "+namespace, " -n default") }
