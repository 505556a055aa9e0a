package stage

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"ksim/internal/report/film"
)

// periodicTimerSettings names the timers that expire regularly in normal operation, to send a periodic message. The picture shows those
// messages instead of the timers.
var periodicTimerSettings = []string{"heartbeat-interval", "nodeLeaseDurationSeconds"}

// timer is a recorded timer with the intervals in which it is overdue, meaning that the message which normally resets it is late.
type timer struct {
	*film.Timer
	overdueIntervals intervals
}

func newTimer(recorded *film.Timer, length float64) timer {
	// A timer counts as overdue if it runs for more than this fraction of its timeout. A heuristic: in a healthy cluster, every timer is
	// reset sooner.
	const overdueShare = 0.45
	t := timer{Timer: recorded}
	for i, s := range recorded.Countdowns {
		end := length
		if i+1 < len(recorded.Countdowns) {
			end = recorded.Countdowns[i+1].T - timeResolutionSeconds
		}
		countdown := s.Value
		if countdown != (film.Countdown{}) && end-countdown.Start > overdueShare*(countdown.Deadline-countdown.Start) {
			t.overdueIntervals = append(t.overdueIntervals, interval{s.T, end})
		}
	}
	return t
}

// addTimers adds one picture element for each component and view (lens) that have timers. The element shows the most urgent of those
// timers.
func (pp *pictureParts) addTimers() {
	var timers []timer
	for i := range pp.recording.Timers {
		if t := &pp.recording.Timers[i]; t.Lens != "" && !slices.Contains(periodicTimerSettings, t.Setting) {
			timers = append(timers, newTimer(t, pp.recording.Length))
		}
	}
	for _, group := range groupBy(timers, func(t timer) string { return string(t.Owner) + " " + string(t.Lens) }) {
		// The layout always has room for the timers of etcd members, controller managers and schedulers. The timer of any other
		// component makes the picture larger, so it is shown only if a step is about that component.
		owner := pp.endpoints[group[0].Owner]
		if owner != nil && (owner.kind == memberPart || usesLeaderElection(owner.name) || pp.focus[string(group[0].Owner)]) {
			pp.addTimer(owner, group)
		}
	}
}

func (pp *pictureParts) addTimer(owner *part, timers []timer) {
	lens := timers[0].Lens
	// While no timer is overdue, one of them is shown as an example: if possible, one that becomes overdue at some time in the run.
	routine := timers[max(slices.IndexFunc(timers, func(t timer) bool { return len(t.overdueIntervals) > 0 }), 0)]
	var detailed intervals
	if owner.kind == memberPart || usesLeaderElection(owner.name) {
		detailed = pp.detailedIntervals(changeTimes(routine.Countdowns), lens)
	}
	times := [][]float64{
		detailed.edges(),
		slices.DeleteFunc(changeTimes(routine.Countdowns), func(t float64) bool { return !detailed.contains(t) }),
		changeTimes(owner.appearances),
	}
	for _, t := range timers {
		for _, overdue := range t.overdueIntervals {
			times = append(times, []float64{overdue.from, overdue.to + timeResolutionSeconds})
		}
	}
	for _, step := range pp.steps {
		times = append(times, []float64{step.Shots[0].From})
	}
	type shown struct {
		appearance appearance
		countdown  film.Countdown
	}
	series := sample(func(t float64) shown {
		chosen, others := pp.mostUrgentTimer(timers, t)
		if chosen == nil && detailed.contains(t) {
			chosen = routine.Timer
		}
		if chosen == nil || chosen.Countdowns.At(t) == (film.Countdown{}) || owner.card.powerStyle(t) != "" || !owner.isConnectable(t) {
			return shown{}
		}
		return shown{pp.timerAppearance(chosen, others), chosen.Countdowns.At(t)}
	}, times...)
	if len(series) == 1 && series[0].Value.appearance.style == "" {
		return
	}
	p := pp.add(&part{kind: timerPart, card: owner.card, visibleIn: []film.Lens{lens}})
	if owner.kind == memberPart {
		p.kind = electionPart
	} else if !usesLeaderElection(owner.name) {
		p.name = owner.name
	}
	p.appearances = sample(func(t float64) appearance { return series.At(t).appearance }, changeTimes(series))
	for _, s := range series {
		countdown := s.Value.countdown
		p.countdowns = append(p.countdowns, [3]float64{s.T, roundToMillis(countdown.Start), roundToMillis(countdown.Deadline)})
	}
	owner.timers = append(owner.timers, p)
}

func roundToMillis(seconds float64) float64 { return math.Round(seconds*1000) / 1000 }

// mostUrgentTimer returns the timer to show among those that are overdue at time t, or nil if none is. It prefers a timer whose subject the
// current step is about, and ranks those for the cluster's own pods last. Within a rank, the earliest deadline wins. It also returns how
// many other timers with the same setting are overdue.
func (pp *pictureParts) mostUrgentTimer(timers []timer, t float64) (*film.Timer, int) {
	var overdue []*film.Timer
	for _, candidate := range timers {
		if candidate.overdueIntervals.contains(t) {
			overdue = append(overdue, candidate.Timer)
		}
	}
	if len(overdue) == 0 {
		return nil, 0
	}
	var focus []string
	for _, step := range pp.steps {
		if step.Shots[0].From <= t && !step.OnlyInOwnLens {
			focus = step.Focus
		}
	}
	rank := func(candidate *film.Timer) int {
		if slices.Contains(focus, strings.TrimPrefix(candidate.Subject, "node/")) {
			return 0
		}
		if strings.HasPrefix(candidate.Subject, "pod/kube-system/") && !pp.userPods[candidate.Subject] {
			return 2
		}
		return 1
	}
	chosen := slices.MinFunc(overdue, func(a, b *film.Timer) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Countdowns.At(t).Deadline, b.Countdowns.At(t).Deadline))
	})
	sameSetting := slices.DeleteFunc(overdue, func(other *film.Timer) bool { return other.Setting != chosen.Setting })
	return chosen, len(sameSetting) - 1
}

// timerAppearance returns the text of a timer. The first line is its setting. If others is positive and the timer is about a pod or node, a
// second line says how many more are overdue.
func (pp *pictureParts) timerAppearance(t *film.Timer, others int) appearance {
	f := appearance{style: "timer", title: pp.podPrefixes[t.Subject] + withShortPodNames(lastSegment(t.Subject)), lines: []line{{text: t.Setting}}}
	if strings.HasPrefix(t.Subject, "lease/") {
		f.title = "Lease"
	}
	f.title, _, _ = strings.Cut(f.title, ":") // strip the port from a server address
	if kind, _, _ := strings.Cut(t.Subject, "/"); others > 0 && (kind == "pod" || kind == "node") {
		f.lines = append(f.lines, line{text: "+" + plural(others, kind)})
	}
	return f
}
