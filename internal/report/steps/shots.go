package steps

import (
	"math"
	"slices"
	"strings"

	"ksim/internal/report/film"
)

// Durations in simulated time, in seconds.
const (
	minStepGapSimSeconds   = 4e-6 // the least time between two steps: enough for an animation segment with a still picture inside it
	defaultHoldSimSeconds  = 0.4  // how long a step goes on after its last change
	minShownWaitSimSeconds = 0.2  // shorter gaps between consecutive messages are skipped rather than played
	// lostMessageFlightSimSeconds is how long a lost message is shown in flight. It is the default latency of the network.
	lostMessageFlightSimSeconds = 0.0005
)

// Durations in playback time, in seconds. They are heuristics.
const (
	hopPlaybackSeconds   = 1.2
	proxyPlaybackSeconds = 0.5 // extra playback time for each proxy that a message passes through
	holdPlaybackSeconds  = 1.5
	maxTimeLapseSeconds  = 7.0
	secondsPerWord       = 0.22 // reading time per word, which sets a step's minimum duration
	minReadingSeconds    = 2.5
)

// buildSteps turns drafts, which must be in order of time, into steps by giving each its shots. Two steps show overlapping times of the run
// only if they are never played in the same sequence.
func (n *narrator) buildSteps(drafts []*stepDraft) []film.Step {
	steps := []film.Step{}
	for i, d := range drafts {
		frame := timeFrame{to: max(n.recording.Length, d.at+minStepGapSimSeconds), shownMessages: map[int]bool{}}
		for j, earlier := range drafts[:i] {
			if canPlayInSameSequence(earlier, d) {
				frame.exclude(&steps[j])
			}
		}
		for _, later := range drafts[i+1:] {
			if canPlayInSameSequence(d, later) {
				frame.to = min(frame.to, n.latestStart(later, d))
			}
		}
		step := film.Step{ID: d.id, Lens: d.lens, Sentence: d.sentence, Reason: d.reason, IsUserAction: d.isUserAction, OnlyInOwnLens: d.onlyInOwnLens,
			Focus: d.focus}
		step.Shots, step.StillFrameAt = n.shotsOf(d, frame)
		step.Command = commandAt(d, step.StillFrameAt)
		stretchForReading(&step)
		steps = append(steps, step)
	}
	return steps
}

// canPlayInSameSequence reports whether two steps can be played in the same sequence: either the default one, or that of a single lens.
func canPlayInSameSequence(a, b *stepDraft) bool {
	return !a.onlyInOwnLens && !b.onlyInOwnLens || a.isUserAction || b.isUserAction || a.lens == b.lens
}

// timeFrame is the part of the run that a step may show.
type timeFrame struct {
	from, to      float64
	shownMessages map[int]bool // the indexes of the messages that earlier steps already show
}

// exclude removes the time span and the messages that an earlier step already shows from f.
func (f *timeFrame) exclude(earlier *film.Step) {
	f.from = max(f.from, last(earlier.Shots).To)
	for _, shot := range earlier.Shots {
		for _, message := range shot.Messages {
			f.shownMessages[message] = true
		}
	}
}

// latestStart returns the latest time at which the step d may begin, which is also when the step earlier must end. That is when d's
// first message after earlier.at is sent, not counting messages that both steps show. Without such a message, it is just before d.at.
func (n *narrator) latestStart(d, earlier *stepDraft) float64 {
	room := d.at - earlier.at
	start := d.at - min(room/2, minStepGapSimSeconds)
	if d.isUserAction {
		start = d.at - min(room/2, d.leadInSeconds)
	}
	for _, h := range d.hops {
		isOwn := earlier.isUserAction || !slices.ContainsFunc(earlier.hops, func(other messageHop) bool { return slices.Equal(h, other) })
		if sent, _ := n.sendAndArrivalTimes(h); isOwn && sent > earlier.at {
			start = min(start, max(sent, earlier.at+minStepGapSimSeconds/2))
		}
	}
	return roundTime(start)
}

// shotsOf returns the shots (animation segments) of a step within the time frame, and the time of its still picture.
func (n *narrator) shotsOf(d *stepDraft, frame timeFrame) (shots []film.Shot, still float64) {
	hops := n.hopShots(d, frame)
	now := max(frame.from, roundTime(d.at-d.leadInSeconds))
	if d.leadInSeconds == 0 || d.isUserAction {
		now = math.Inf(1)
	}
	for _, h := range hops {
		if h.From-now >= minShownWaitSimSeconds {
			shots = append(shots, newTimeLapseShot(now, h.From))
		}
		shots = append(shots, h)
		now = h.To
	}
	if d.showsMessagesInFlight && len(hops) > 0 {
		return shots, n.momentInFlight(last(hops))
	}

	// The last animation segment shows the change happen, and stays on the new state.
	from := min(now, d.at)
	switch {
	case len(hops) > 0:
		from = now
	case d.isUserAction || d.leadInSeconds == 0:
		from = max(frame.from, roundTime(d.at-max(d.leadInSeconds, minShownWaitSimSeconds)), 0)
	}
	changed := max(from, d.at)
	hold := d.holdSeconds
	if hold == 0 {
		hold = defaultHoldSimSeconds
	}
	to := roundTime(min(max(d.at+hold, changed+min(hold, defaultHoldSimSeconds)), frame.to))
	if to <= from && len(hops) > 0 {
		return shots, n.momentInFlight(last(hops))
	}
	still = max(d.at+d.stillFrameDelay, changed+minStepGapSimSeconds/4)
	afterEffects := changed + defaultHoldSimSeconds/2
	if d.holdSeconds == 0 && (d.undoneAt == 0 || afterEffects < d.undoneAt) {
		still = max(still, afterEffects)
	}
	if still >= to {
		still = changed + (to-changed)*3/4
		if still <= d.effectAt && d.effectAt < to {
			still = (d.effectAt + to) / 2
		}
	}
	if d.holdSeconds == 0 && d.at-from >= 1 {
		// After a long wait, a separate and slower animation segment shows its result.
		shots = append(shots, newTimeLapseShot(from, roundTime(d.at-minShownWaitSimSeconds)))
		from = last(shots).To
	}
	final := newTimeLapseShot(from, to)
	if to-from < 1 && d.holdSeconds == 0 {
		final.Seconds = holdPlaybackSeconds
	}
	return append(shots, final), min(roundTime(still), roundTime(to-minStepGapSimSeconds/4))
}

// hopShots returns one shot (animation segment) for each of the step's hops, or groups of messages. It skips hops that an earlier step
// shows or that lie outside the time frame.
func (n *narrator) hopShots(d *stepDraft, frame timeFrame) []film.Shot {
	var shots []film.Shot
	now := frame.from
	for i, h := range d.hops {
		if len(h) == 0 || slices.ContainsFunc(h, func(message int) bool { return frame.shownMessages[message] }) {
			continue
		}
		from, to := n.sendAndArrivalTimes(h)
		from = max(from, now)
		to = min(to, frame.to)
		// A hop ends early if the messages of a later hop are sent before all of its own have arrived.
		for _, next := range d.hops[i+1:] {
			if sent, _ := n.sendAndArrivalTimes(next); len(next) > 0 && sent > from {
				to = min(to, sent)
			}
		}
		shot := film.Shot{From: from, To: to, Seconds: hopPlaybackSeconds, Messages: h}
		if roundTime(to-from) < minStepGapSimSeconds/2 || !n.isInFlight(shot, n.momentInFlight(shot)) {
			continue
		}
		shot.Seconds += proxyPlaybackSeconds * float64(max(len(n.message(h[0]).Path)-2, 0))
		shots = append(shots, shot)
		now = to
	}
	return shots
}

// sendAndArrivalTimes returns when the first message in h was sent, and when the last one arrived.
func (n *narrator) sendAndArrivalTimes(h messageHop) (sent, arrived float64) {
	sent = math.Inf(1)
	for _, index := range h {
		sent = min(sent, n.message(index).Sent)
		arrived = max(arrived, endOfFlight(n.message(index)))
	}
	return sent, arrived
}

func endOfFlight(m *film.Message) float64 {
	if m.Lost() {
		return roundTime(m.Sent + lostMessageFlightSimSeconds)
	}
	return m.ArrivedAt
}

// momentInFlight returns a time at which a message of an animation segment (shot) is under way: the middle of the shot if possible, and
// otherwise the middle of the first message's flight.
func (n *narrator) momentInFlight(shot film.Shot) float64 {
	middle := roundTime((shot.From + shot.To) / 2)
	if n.isInFlight(shot, middle) {
		return middle
	}
	first := n.message(shot.Messages[0])
	return roundTime((max(shot.From, first.Sent) + min(shot.To, endOfFlight(first))) / 2)
}

func (n *narrator) isInFlight(shot film.Shot, t float64) bool {
	return shot.From < t && t < shot.To && slices.ContainsFunc(shot.Messages, func(index int) bool {
		return n.message(index).Sent <= t && t <= endOfFlight(n.message(index))
	})
}

// newTimeLapseShot returns an animation segment in which the clock runs evenly. Its playback time grows with the logarithm of its simulated
// duration.
func newTimeLapseShot(from, to float64) film.Shot {
	seconds := min(2.5+1.7*math.Log10(1+to-from), maxTimeLapseSeconds)
	return film.Shot{From: from, To: to, Seconds: math.Round(seconds*10) / 10}
}

// stretchForReading slows a step down until there is time to read it.
func stretchForReading(step *film.Step) {
	words := len(strings.Fields(step.Sentence + " " + step.Reason))
	needed := max(float64(words)*secondsPerWord, minReadingSeconds)
	total := 0.0
	for _, shot := range step.Shots {
		total += shot.Seconds
	}
	for i := range step.Shots {
		shot := &step.Shots[i]
		shot.Seconds = math.Round(shot.Seconds*max(needed/total, 1)*10) / 10
	}
}
