package session

import (
	"iter"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// horizons are the successive distances to which the future is simulated. A failed node becomes NotReady within the
// first minute, and its pods are replaced within seven. Whatever has not recovered after thirty minutes needs manual
// repair.
var horizons = []time.Duration{time.Minute, 7 * time.Minute, MinLookahead + time.Minute, 30 * time.Minute}

// MinLookahead is how far the future must be known before the NEXT panel lists the problems that remain at its end. A
// heuristic: half of the longest horizon, so that these lines appear early and stay while time passes.
const MinLookahead = 15 * time.Minute

// Prepare does background work while the user is idle: it simulates the future and readies a spare run for an action at
// the given time. It calls shouldStop about every thousand events, pauses if that returns true, and resumes there on
// the next call. It returns true if no work is left. Any user action invalidates the future.
func (s *Session) Prepare(at time.Duration, shouldStop func() bool) (done bool) {
	s.dropStaleForecast()
	if s.resumeWork == nil {
		if s.isPrepared(at) {
			return true
		}
		s.resumeWork, s.cancelWork = iter.Pull(func(yield func(bool) bool) {
			defer func() {
				if r := recover(); r != nil && r != runner.ErrInterrupted { // ErrInterrupted only means that the work was canceled
					panic(r)
				}
			}()
			s.yieldWork = func() bool { return yield(true) }
			s.prepare(at)
		})
	}
	s.shouldYield = shouldStop
	_, more := s.resumeWork()
	s.shouldYield = nil
	if !more {
		s.resumeWork = nil
	}
	return !more && s.isPrepared(at)
}

// isPrepared reports whether the future is known far enough ahead, the spare run is close to the given time, and the
// advice is current.
func (s *Session) isPrepared(at time.Duration) bool {
	return s.Lookahead() >= s.maxLookahead()*2/3 && // two thirds is enough, so that the future is not extended constantly
		s.spareIsReady(at) && s.adviceIsCurrent()
}

// maxLookahead returns how far ahead the future may be simulated. In a drill, the limit is the closing of the prompt,
// because what follows is hidden.
func (s *Session) maxLookahead() time.Duration {
	most := horizons[len(horizons)-1]
	if s.isLargeCluster() {
		most = horizons[1]
	}
	if s.Drill != nil && s.Drill.Over && s.Scenario.Sealed() {
		return 0 // a sealed drill shows nothing after "done"
	}
	if s.Drill.isOpen() {
		most = min(max(s.Drill.Played.TimeLimit()-s.Now()-time.Second, 0), most)
	}
	return most
}

// isLargeCluster reports whether simulating half an hour of the cluster would take seconds and a lot of memory. For
// such clusters, the lookahead is shorter and no repairs are tried.
func (s *Session) isLargeCluster() bool {
	const many = 200 // A heuristic: seven minutes with this many workers take about a second to simulate.
	return len(s.Scenario.Spec.Workers) > many
}

func (s *Session) prepare(at time.Duration) {
	if s.future == nil {
		s.forecastState.startedAt, s.forecastState.clientWrites = s.Now(), len(s.Clients().Changes)
		s.future = s.runAt(s.Actions, s.Now())
	}
	for _, ahead := range horizons {
		ahead = min(ahead, s.maxLookahead())
		if s.Lookahead() >= ahead {
			continue
		}
		s.future.Advance(s.Now()+ahead, neverStop)
		s.future.Report()
	}
	if !s.spareIsReady(at) {
		spare := s.runAt(s.Actions, at)
		s.spare.close()
		s.spare = spare
	}
	if !s.adviceIsCurrent() {
		s.computeAdvice()
	}
}

// spareIsReady reports whether the spare run is less than a minute before the given time.
func (s *Session) spareIsReady(at time.Duration) bool {
	return s.spare.canReach(s.Actions, at) && at-s.spare.Now() < time.Minute
}

// Lookahead returns how far beyond the current time the future has been simulated.
func (s *Session) Lookahead() time.Duration {
	if s.future == nil || s.future.cachedReport == nil {
		return 0
	}
	return max(s.future.cachedReport.Duration-s.Now(), 0)
}

// Report describes the run up to the current time, and beyond it as far as the future is known.
func (s *Session) Report() *story.RunRecord {
	if s.Lookahead() > 0 && s.futureIsExact() {
		return s.future.cachedReport
	}
	return s.InteractiveRun.Report()
}

// invalidateFuture discards the precomputed future, the advice and the redo stack. It is called when the user acts.
func (s *Session) invalidateFuture() {
	if s.resumeWork != nil {
		s.cancelWork()
		s.resumeWork = nil
	}
	s.future.close()
	s.Advice = nil
	s.advisedAt = -1
	s.future = nil
	s.undone = nil
	s.forecastState = forecast{}
}

// Advice is the repair that restored the cluster fastest in trial runs.
type Advice struct {
	Repair
	Part  string        // a clause naming what recovers, such as "requests succeed"; "" if everything does
	After time.Duration // time from the command to the recovery; 0 if that part is already healthy
}

// trial is the outcome of a trial run with one repair, or with none.
type trial struct {
	Repair
	*story.Recovery
}

// adviceIsCurrent reports whether the advice applies to the current time. The same command can have a different result
// a second later, so older advice is kept only while the clock is running and no new event has been reported.
func (s *Session) adviceIsCurrent() bool {
	const recent = 5 * time.Second // A heuristic: avoids repeating the trials constantly while the clock runs.
	if s.advisedAt < 0 || s.Now()-s.advisedAt >= recent || !s.Running && s.Now() != s.advisedAt {
		return false
	}
	run := s.InteractiveRun.Report()
	return len(run.Trace) == 0 || run.Trace[len(run.Trace)-1].T <= run.Start.Add(s.advisedAt)
}

// computeAdvice tries each candidate repair in its own run and keeps the best one. It gives no advice in a drill.
func (s *Session) computeAdvice() {
	s.advisedAt, s.Advice = s.Now(), nil
	if s.Drill != nil || s.isLargeCluster() || s.future == nil || s.future.cachedReport == nil {
		return
	}
	now, most := s.Now(), horizons[1]
	without := &trial{Recovery: story.MeasureRecovery(s.future.cachedReport)}
	if without.All <= now || len(story.MeasureRecovery(s.InteractiveRun.Report()).Unresolved) == 0 {
		return
	}
	best, least := without, s.minTrialEnd()
	for _, repair := range s.InteractiveRun.repairs() {
		t := s.tryRepair(repair, now, max(least, now), max(most, least-now))
		if slices.Compare(t.rank(), best.rank()) >= 0 {
			continue
		}
		best, s.Advice = t, t.advice(without, now)
		if t.All != story.Never { // later trials can stop early, because a slower repair cannot win
			const settled = 15 * time.Second
			most = min(most, t.All-now+settled)
		}
	}
}

// minTrialEnd returns the earliest time at which a trial may declare success: shortly after requests start to fail
// without a repair.
func (s *Session) minTrialEnd() (last time.Duration) {
	const late = 20 * time.Second // A heuristic: a command may merely delay a failure by this much.
	for _, t := range s.future.cachedReport.Traffic {
		for _, spell := range t.Outages {
			last = max(last, min(spell.From, s.Now()+horizons[1])+late)
		}
	}
	return last
}

// tryRepair runs a repair in a new run that starts at now. The trial lasts at least until minEnd and stops once the
// cluster has recovered, or after maxDuration.
func (s *Session) tryRepair(repair Repair, now, minEnd, maxDuration time.Duration) *trial {
	r := s.replay(nil, s.Actions, now)
	defer r.close()
	r.typeCommand(repair.Command)
	// A heuristic: building a report costs as much as simulating a few seconds of a small cluster.
	const step = 20 * time.Second
	for to := max(now+step, minEnd); ; to += step {
		r.Advance(min(to, now+maxDuration), neverStop)
		seen := r.Report()
		t := &trial{repair, story.MeasureRecovery(seen)}
		// a script that is still running may move on to the next machine
		runs := func(s runner.StepResult) bool { return s.Ended == 0 }
		well := t.All != story.Never && !slices.ContainsFunc(seen.Steps, runs)
		if well || to >= now+maxDuration {
			if !well {
				t.All = story.Never
			}
			return t
		}
	}
}

// rank returns a trial's sort key; a lexicographically smaller key is better. Users matter most, then applications,
// then everything else. Ties go to the cheaper repair and then to the shorter command, so that doing nothing beats a
// useless repair.
func (t *trial) rank() []int {
	// A heuristic: random variation alone causes differences of this size.
	const resolution = 5 * time.Second
	// A heuristic: each cost level must make the applications recover this much sooner.
	const costPenalty = 30 * time.Second
	usersNeverRecover := 0
	if t.Users == story.Never {
		usersNeverRecover = 1
	}
	return []int{
		usersNeverRecover,
		len(t.Unresolved),
		int(t.Users / resolution),
		int(t.Applications/resolution) + int(t.cost)*int(costPenalty/resolution),
		int(t.All / resolution),
		int(t.cost),
		len(t.Command),
	}
}

// advice returns what recovers with this trial's repair but not without it, or nil if nothing does.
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

// NamespaceFlag returns kubectl's -n flag for a namespace with a leading space, or "" for the default namespace.
func NamespaceFlag(namespace string) string {
	return strings.TrimSuffix(" -n "+namespace, " -n default")
}
