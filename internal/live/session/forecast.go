package session

import (
	"iter"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// forecastHorizons lists how far ahead the forecast is simulated, stage by stage. A failed node becomes NotReady within the first minute,
// and its pods are replaced within seven. Whatever has not recovered after thirty minutes needs manual repair.
var forecastHorizons = []time.Duration{time.Minute, 7 * time.Minute, MinForecastLookahead + time.Minute, 30 * time.Minute}

// MinForecastLookahead is how far ahead the forecast must reach before the UI's NEXT panel lists the problems that are still unresolved
// when the forecast ends. A heuristic: half of the longest forecast, so that the list appears early and stays visible as time passes.
const MinForecastLookahead = 15 * time.Minute

// PrecomputeWhileIdle does background work while the user is idle: it simulates the future and prepares a standby run for an action at
// the given time. It calls shouldStop about every thousand events, pauses if that returns true, and resumes there on
// the next call. It returns true if no work is left. Any user action invalidates the future.
func (s *Session) PrecomputeWhileIdle(at time.Duration, shouldStop func() bool) (done bool) {
	s.dropStaleForecast()
	if s.resumeBackgroundWork == nil {
		if s.isPrecomputationDone(at) {
			return true
		}
		s.resumeBackgroundWork, s.cancelBackgroundWork = iter.Pull(func(yield func(bool) bool) {
			defer func() {
				if r := recover(); r != nil && r != runner.ErrInterrupted { // ErrInterrupted only means that the work was canceled
					panic(r)
				}
			}()
			s.yieldBackgroundWork = func() bool { return yield(true) }
			s.precomputeForecastAndAdvice(at)
		})
	}
	s.shouldYield = shouldStop
	_, more := s.resumeBackgroundWork()
	s.shouldYield = nil
	if !more {
		s.resumeBackgroundWork = nil
	}
	return !more && s.isPrecomputationDone(at)
}

// isPrecomputationDone reports whether the future is known far enough ahead, the standby run is close to the given time, and the
// advice is current.
func (s *Session) isPrecomputationDone(at time.Duration) bool {
	// Recompute only when less than two thirds of the maximum lookahead remains. Otherwise every advance of the clock would extend the
	// forecast.
	return s.ForecastLookahead() >= s.maxForecastLookahead()*2/3 &&
		s.standbyRunIsReady(at) && s.repairAdviceIsCurrent()
}

// maxForecastLookahead returns how far ahead the future may be simulated. In a drill, the limit is the closing of the prompt,
// because what follows is hidden.
func (s *Session) maxForecastLookahead() time.Duration {
	most := forecastHorizons[len(forecastHorizons)-1]
	if s.isLargeCluster() {
		most = forecastHorizons[1]
	}
	if s.Drill != nil && s.Drill.Ended && s.Scenario.IsHiddenFromLearner() {
		return 0 // a sealed drill shows nothing after "done"
	}
	if s.Drill.acceptsInput() {
		most = min(max(s.Drill.Attempt.TimeLimit()-s.Now()-time.Second, 0), most)
	}
	return most
}

// isLargeCluster reports whether simulating half an hour of the cluster would take seconds and a lot of memory. For
// such clusters, the lookahead is shorter and no repairs are tried.
func (s *Session) isLargeCluster() bool {
	// A cluster with more workers counts as large. A heuristic: at this size, seven virtual minutes take about a second to simulate.
	const maxWorkers = 200
	return len(s.Scenario.Spec.Workers()) > maxWorkers
}

func (s *Session) precomputeForecastAndAdvice(at time.Duration) {
	if s.forecastRun == nil {
		s.forecastState.startedAt = s.Now()
		s.forecastState.clientActionsAtStart = len(s.ConnectedClients().UserActions)
		s.forecastState.clientWritesAtStart = s.clientWriteCount()
		s.forecastRun = s.replayRunUpTo(s.Actions, s.Now())
	}
	for _, ahead := range forecastHorizons {
		ahead = min(ahead, s.maxForecastLookahead())
		if s.ForecastLookahead() >= ahead {
			continue
		}
		s.forecastRun.Advance(s.Now()+ahead, neverStopCondition)
		s.forecastRun.Report()
	}
	if !s.standbyRunIsReady(at) {
		standby := s.replayRunUpTo(s.Actions, at)
		s.standbyRun.close()
		s.standbyRun = standby
	}
	if !s.repairAdviceIsCurrent() {
		s.computeRepairAdvice()
	}
}

// standbyRunIsReady reports whether the standby run, a spare simulation kept for the user's next action, can reach the given time by
// advancing less than a minute.
func (s *Session) standbyRunIsReady(at time.Duration) bool {
	return s.standbyRun.canAdvanceTo(s.Actions, at) && at-s.standbyRun.Now() < time.Minute
}

// ForecastLookahead returns how far beyond the current time the future has been simulated.
func (s *Session) ForecastLookahead() time.Duration {
	if s.forecastRun == nil || s.forecastRun.cachedReport == nil {
		return 0
	}
	return max(s.forecastRun.cachedReport.Duration-s.Now(), 0)
}

// Report describes the run up to the current time, and beyond it as far as the future is known.
func (s *Session) Report() *story.RunRecord {
	if s.ForecastLookahead() > 0 && s.forecastIncludesAllActions() {
		return s.forecastRun.cachedReport
	}
	return s.InteractiveRun.Report()
}

// invalidateForecast discards the precomputed future, the advice and the redo stack. It is called when the user acts.
func (s *Session) invalidateForecast() {
	if s.resumeBackgroundWork != nil {
		s.cancelBackgroundWork()
		s.resumeBackgroundWork = nil
	}
	s.forecastRun.close()
	s.RepairAdvice = nil
	s.adviceComputedAt = -1
	s.forecastRun = nil
	s.redoStack = nil
	s.forecastState = forecastState{}
}

// RepairAdvice is the repair to suggest to the user: the candidate that restored the cluster fastest when simulated.
type RepairAdvice struct {
	Repair
	PartialRecovery string        // a clause naming what recovers, such as "requests succeed"; "" if everything does
	After           time.Duration // time from the command to the recovery; 0 if what PartialRecovery names is already healthy
}

// repairTrial holds the recovery times from a separate simulation that tries one candidate repair, or no repair at all.
type repairTrial struct {
	Repair
	*story.RecoveryTimes
	leavesBackgroundProblems bool // something that does not affect the applications' pods stays broken, such as CoreDNS
}

// repairAdviceIsCurrent reports whether the advice applies to the current time. The same command can have a different result
// a second later, so older advice is kept only while the clock is running and no new event has been reported.
func (s *Session) repairAdviceIsCurrent() bool {
	// recent is how long repair advice stays valid while the clock runs. A heuristic: it avoids simulating the candidate repairs constantly.
	const recent = 5 * time.Second
	if s.adviceComputedAt < 0 || s.Now()-s.adviceComputedAt >= recent || !s.ClockRunning && s.Now() != s.adviceComputedAt {
		return false
	}
	run := s.InteractiveRun.Report()
	return len(run.Trace) == 0 || run.Trace[len(run.Trace)-1].T <= run.Start.Add(s.adviceComputedAt)
}

// computeRepairAdvice tries each candidate repair in its own run and keeps the best one. It gives no advice in a drill.
func (s *Session) computeRepairAdvice() {
	s.adviceComputedAt, s.RepairAdvice = s.Now(), nil
	if s.Drill != nil || s.isLargeCluster() || s.forecastRun == nil || s.forecastRun.cachedReport == nil {
		return
	}
	now, most := s.Now(), forecastHorizons[1]
	without := &repairTrial{RecoveryTimes: story.MeasureRecovery(s.forecastRun.cachedReport)}
	if without.FullyStableSince <= now || len(story.MeasureRecovery(s.InteractiveRun.Report()).UnresolvedProblems) == 0 {
		return
	}
	best, least := without, s.earliestRepairSuccessTime()
	for _, repair := range s.InteractiveRun.candidateRepairs() {
		t := s.tryRepair(repair, now, max(least, now), max(most, least-now))
		if slices.Compare(t.sortKey(), best.sortKey()) >= 0 {
			continue
		}
		best, s.RepairAdvice = t, t.advice(without, now)
		// The remaining repairs need not be simulated for longer than this one took, because a slower repair cannot win.
		if t.FullyStableSince != story.NeverTime {
			const settled = 15 * time.Second
			most = min(most, t.FullyStableSince-now+settled)
		}
	}
}

// earliestRepairSuccessTime returns the earliest time at which a suggested repair may count as working. That is shortly after requests
// would start to fail without it; before then, they succeed either way.
func (s *Session) earliestRepairSuccessTime() (last time.Duration) {
	// maxFailureDelay is how long to keep watching after an outage would have started, in case a repair only postpones it. The value is a
	// heuristic.
	const maxFailureDelay = 20 * time.Second
	for _, t := range s.forecastRun.cachedReport.Traffic {
		for _, outage := range t.Outages {
			last = max(last, min(outage.From, s.Now()+forecastHorizons[1])+maxFailureDelay)
		}
	}
	return last
}

// tryRepair replays the session up to now in a separate simulation, and runs the repair command there. The simulation lasts at least until
// minEnd, and stops once the cluster has recovered or after maxDuration. A recovery that does not last counts as none.
func (s *Session) tryRepair(repair Repair, now, minEnd, maxDuration time.Duration) *repairTrial {
	r := s.replay(nil, s.Actions, now)
	defer r.close()
	r.typeCommand(repair.Command)
	// step is the virtual time between checks for recovery. A heuristic: each check builds a report, which costs as much as simulating a few
	// seconds of a small cluster.
	const step = 20 * time.Second
	for to := max(now+step, minEnd); ; to += step {
		r.Advance(min(to, now+maxDuration), neverStopCondition)
		seen := r.Report()
		t := &repairTrial{Repair: repair, RecoveryTimes: story.MeasureRecovery(seen)}
		// The cluster does not count as recovered while a step is running, because a script may go on to disrupt the next machine.
		runs := func(s runner.StepResult) bool { return s.EndedAt == 0 }
		recovered := t.FullyStableSince != story.NeverTime && !slices.ContainsFunc(seen.Steps, runs)
		if recovered || to >= now+maxDuration {
			if !recovered {
				t.FullyStableSince = story.NeverTime
			}
			t.leavesBackgroundProblems = len(story.BackgroundProblems(seen)) > 0
			if recovered && relapses(r, t.FullyStableSince) {
				t.RecoveryTimes = story.MeasureRecovery(s.forecastRun.cachedReport) // no better than doing nothing
			}
			return t
		}
	}
}

// relapses advances a run that has been healthy since the given time, and reports whether a problem appears again.
func relapses(r *InteractiveRun, healthySince time.Duration) bool {
	// watchTime is how long a recovery must last. A heuristic: a new pod of a program that keeps crashing usually fails sooner, and
	// each minute makes the advice slower.
	const watchTime = 2 * time.Minute
	r.Advance(r.Now()+watchTime, neverStopCondition)
	later := story.MeasureRecovery(r.Report()) // Its FullyStableSince would also count a Job that completes.
	return len(later.UnresolvedProblems) > 0 || max(later.RequestsHealthySince, later.WorkloadsHealthySince) > healthySince
}

// sortKey returns a key for ranking simulated repairs; a lexicographically smaller key is better. The recovery of user requests matters
// most, then that of workloads, then everything else. Ties go to the less invasive repair and then to the shorter command, so that doing
// nothing beats a useless repair.
func (t *repairTrial) sortKey() []int {
	// resolution is the granularity at which recovery times are compared. A heuristic: random variation alone causes differences of this
	// size.
	const resolution = 5 * time.Second
	// costPenalty is added to the workloads' recovery time for each level of repairCost, so that a more invasive repair wins only if it is
	// that much faster. The value is a heuristic.
	const costPenalty = 30 * time.Second
	usersNeverRecover := 0
	if t.RequestsHealthySince == story.NeverTime {
		usersNeverRecover = 1
	}
	return []int{
		usersNeverRecover,
		len(t.UnresolvedProblems),
		int(t.RequestsHealthySince / resolution),
		int(t.WorkloadsHealthySince/resolution) + int(t.cost)*int(costPenalty/resolution),
		int(t.FullyStableSince / resolution),
		int(t.cost),
		len(t.Command),
	}
}

// advice compares t with a simulation without any repair, and returns advice that says what t's repair restores. It returns nil if the
// repair restores nothing.
func (t *repairTrial) advice(without *repairTrial, now time.Duration) (a *RepairAdvice) {
	for _, ends := range []struct {
		part           string
		after, without time.Duration
	}{{"", t.FullyStableSince, story.NeverTime}, {"requests succeed", t.RequestsHealthySince, without.RequestsHealthySince},
		{"the pods are back", t.WorkloadsHealthySince, without.WorkloadsHealthySince}} {
		if ends.after != story.NeverTime && ends.without == story.NeverTime && (a == nil || a.After == 0 && a.PartialRecovery != "") {
			a = &RepairAdvice{t.Repair, ends.part, max(ends.after-now, 0)}
		}
	}
	if a != nil && a.PartialRecovery == "" && t.leavesBackgroundProblems { // Everything in the headline recovers, but not all is well.
		a.PartialRecovery = "this is over"
	}
	return a
}

// NamespaceFlag returns kubectl's -n flag for a namespace with a leading space, or "" for the default namespace.
func NamespaceFlag(namespace string) string {
	return strings.TrimSuffix(" -n "+namespace, " -n default")
}
