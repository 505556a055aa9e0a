package stage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"ksim/internal/report/film"
)

const (
	shotMovingFraction    = 0.7  // the fraction of an animation segment in which its messages move; then the picture pauses on the result
	messageTravelSeconds  = 0.9  // how long a periodic message travels on the screen
	endMarkVisibleSeconds = 0.25 // how long a message's arrowhead, or the cross of a lost message, stays on screen
	loopSeconds           = 4.0
	maxArrowsPerShot      = 12 // maximum number of message arrows in a still picture, or in an animation segment that follows particular messages
	maxLabelsPerShot      = 3  // maximum number of message arrows that are labeled at once
)

// messageRoute lists the picture elements that a message passes, from its sender on. It has no coordinates.
type messageRoute struct {
	stops []*part
	lost  bool
}

// labelSet holds the message labels that are on the screen at the same time.
type labelSet struct {
	during       interval
	lenses       []film.Lens // the views (lenses) in which the labels are visible
	routeIndexes []int       // indexes into storyboard.messageRoutes, for all messages on the screen, with or without a label
	labels       []label
}

// label is the text beside a message.
type label struct {
	routeIndex  int
	stops       []*part // the picture elements that the labeled message passes through
	text, style string
}

// storyboard says which messages travel in each segment of the animation.
type storyboard struct {
	pictureParts    *pictureParts
	steps           []Step
	loops           []Loop
	messageRoutes   []messageRoute // in the order of Picture.Routes
	labelSets       []labelSet     // concatenated, the labels of all sets are in the same order as Picture.Labels
	labelCount      int
	routeIndexByKey map[string]int
}

func newStoryboard(c *pictureParts) *storyboard {
	b := &storyboard{pictureParts: c, steps: []Step{}, loops: []Loop{}, routeIndexByKey: map[string]int{}}
	for _, step := range c.steps {
		b.addStep(step)
	}
	b.addLoops()
	return b
}

func (b *storyboard) addStep(step film.Step) {
	lenses := []film.Lens{step.Lens}
	if step.IsUserAction {
		lenses = film.Lenses()
	}
	sceneStep := Step{
		ID:            step.ID,
		Lens:          step.Lens,
		Sentence:      step.Sentence,
		Reason:        step.Reason,
		IsUserAction:  step.IsUserAction,
		OnlyInOwnLens: step.OnlyInOwnLens,
		Command:       step.Command,
		StillFrame:    Shot{From: step.StillFrameAt, To: step.StillFrameAt},
	}
	for _, shot := range step.Shots {
		s := Shot{From: shot.From, To: shot.To, Seconds: shot.Seconds, MovingFraction: 1}
		if shot.FollowsMessages() {
			s.MovingFraction = shotMovingFraction
			s.Flights = b.labelledFlights(shot.Messages, interval{shot.From, shot.To}, lenses, shot.Seconds)
		} else {
			for _, lens := range lenses {
				s.Flights = append(s.Flights, b.periodicFlights(shot, lens)...)
			}
		}
		s.Pace, s.Decimals = describePlaybackSpeed((s.To - s.From) / (s.Seconds * s.MovingFraction))
		if (interval{s.From, s.To}).contains(step.StillFrameAt) {
			sceneStep.StillFrame.Decimals = s.Decimals
		}
		sceneStep.Shots = append(sceneStep.Shots, s)
	}
	messages := b.withoutSuccessfulResponses(messagesAroundStill(step))
	sceneStep.StillFrame.Flights = b.labelledFlights(messages, interval{step.StillFrameAt, step.StillFrameAt}, lenses, 0)
	sceneStep.Focus = b.focusOf(step, messages)
	b.steps = append(b.steps, sceneStep)
}

// messagesAroundStill returns the messages of a step's shots, beginning with the shot that is closest in time to the step's still
// picture. The order matters because a still picture without room for all messages shows only the first ones.
func messagesAroundStill(step film.Step) []int {
	shots := slices.Clone(step.Shots)
	slices.SortStableFunc(shots, func(a, b film.Shot) int {
		return cmp.Compare(math.Abs(a.To-step.StillFrameAt), math.Abs(b.To-step.StillFrameAt))
	})
	var messages []int
	for _, shot := range shots {
		messages = append(messages, shot.Messages...)
	}
	return messages
}

// withoutSuccessfulResponses removes each successful API response whose request is also among the messages. In a still picture, the two
// arrows would lie on the same line, and the label of each would be next to the arrowhead of the other.
func (b *storyboard) withoutSuccessfulResponses(messages []int) []int {
	all := b.pictureParts.recording.Messages
	return slices.DeleteFunc(slices.Clone(messages), func(i int) bool {
		response := &all[i]
		if response.Kind != film.APIResponse || response.Failed || response.Lost() {
			return false
		}
		return slices.ContainsFunc(messages, func(j int) bool {
			return all[j].Kind == film.APIRequest && all[j].ExchangeID == response.ExchangeID
		})
	})
}

// describePlaybackSpeed returns a text such as "50× faster" for a playback speed, and the number of decimals that the clock needs at that
// speed. speed is in simulated seconds per second on the screen.
func describePlaybackSpeed(speed float64) (string, int) {
	switch {
	case speed <= 0 || math.IsNaN(speed) || math.IsInf(speed, 0):
		return "time stands still", 0
	case speed < 1/1.5:
		return formatRounded(1/speed) + "× slower", 3
	case speed < 1.5:
		return "real time", 1
	}
	return formatRounded(speed) + "× faster", 0
}

// formatRounded returns a number of at least 1 with one significant digit, and with commas.
func formatRounded(number float64) string {
	unit := math.Pow(10, math.Floor(math.Log10(number)))
	return humanize.Comma(int64(math.Round(number/unit) * unit))
}

// focusOf returns the elements that a step is about, or that its messages pass.
func (b *storyboard) focusOf(step film.Step, messages []int) []int {
	var parts []*part
	for _, name := range step.Focus {
		parts = append(parts, b.pictureParts.partsNamed(name)...)
	}
	for _, i := range messages {
		parts = append(parts, b.pictureParts.partsOnMessagePath(&b.pictureParts.recording.Messages[i])...)
	}
	var ids []int
	for _, p := range parts {
		ids = append(ids, p.id)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// flightOf returns the animation of a message, whose times the caller must still set. It returns false if the sender or the receiver is
// not drawn.
func (b *storyboard) flightOf(message *film.Message) (Flight, bool) {
	stops := b.pictureParts.partsOnMessagePath(message)
	if len(stops) == 0 {
		return Flight{}, false
	}
	key := strconv.FormatBool(message.Lost())
	for _, stop := range stops {
		key += fmt.Sprint(" ", stop.id)
	}
	id, known := b.routeIndexByKey[key]
	if !known {
		id = len(b.messageRoutes)
		b.routeIndexByKey[key] = id
		b.messageRoutes = append(b.messageRoutes, messageRoute{stops, message.Lost()})
	}
	return Flight{Route: id, Style: styleOf(message)}, true
}

// labelOf returns the label of a message, which also says if the message failed or was lost. all lists the messages that
// are on the screen with it.
func labelOf(message *film.Message, all []*film.Message) string {
	text := withShortPodNames(message.Label)
	switch {
	case message.Failure != "" && !strings.Contains(text, message.Failure):
		return text + ": " + message.Failure
	case message.Failure != "" || !message.Lost():
		return text
	case slices.ContainsFunc(all, func(other *film.Message) bool { return other.Label == message.Label && !other.Lost() }):
		return "lost"
	}
	return text + " (lost)"
}

func styleOf(message *film.Message) string {
	switch {
	case message.Lost() || message.Failed:
		return "lost"
	case message.Kind == film.WatchEvent:
		return "watch"
	case isEtcdMember(message.Path[0].Name()) && isEtcdMember(message.Path[len(message.Path)-1].Name()):
		return "raft"
	}
	return "request"
}

// labelledFlights returns the animations of messages that are on the screen together. If several have the same text, only the first gets a
// label.
func (b *storyboard) labelledFlights(messages []int, during interval, lenses []film.Lens, seconds float64) []Flight {
	set := labelSet{during: during, lenses: lenses}
	var flights []Flight
	var shown []*film.Message
	for _, i := range messages {
		message := &b.pictureParts.recording.Messages[i]
		flight, ok := b.flightOf(message)
		if !ok || slices.Contains(set.routeIndexes, flight.Route) || len(flights) == maxArrowsPerShot {
			continue
		}
		flight.ArrivesAt = roundToMillis(seconds * shotMovingFraction)
		flight.FadesAt = seconds
		flights = append(flights, flight)
		shown = append(shown, message)
		set.routeIndexes = append(set.routeIndexes, flight.Route)
	}
	for i, flight := range flights {
		text := labelOf(shown[i], shown)
		if text == "" || len(set.labels) == maxLabelsPerShot || slices.ContainsFunc(set.labels, func(l label) bool { return l.text == text }) {
			continue
		}
		set.labels = append(set.labels, label{flight.Route, b.messageRoutes[flight.Route].stops, text, flight.Style})
		b.labelCount++
		flights[i].Label = b.labelCount
	}
	b.labelSets = append(b.labelSets, set)
	return flights
}

// messagesDuring returns the messages that were sent in an interval.
func (b *storyboard) messagesDuring(during interval) []film.Message {
	messages := b.pictureParts.recording.Messages
	first := sort.Search(len(messages), func(i int) bool { return messages[i].Sent >= during.from })
	end := sort.Search(len(messages), func(i int) bool { return messages[i].Sent > during.to })
	return messages[first:max(first, end)]
}

// isPeriodic reports whether a message is routine traffic, such as a heartbeat, of the mechanism that a lens (a view) shows.
func (b *storyboard) isPeriodic(message *film.Message, lens film.Lens) bool {
	if message.Lens != lens || lens == film.LensWrite {
		return false
	}
	if sender := b.pictureParts.endpoints[message.Path[0]]; sender != nil && sender.name == film.Kubelet && sender.kind == badgePart {
		// If there are workers, hide the heartbeats of control plane kubelets. No wires are drawn for them, and they would distract from the
		// workers' heartbeats.
		if len(b.pictureParts.cardsOf(workerTier)) > 0 {
			return false
		}
	}
	switch message.Kind {
	case film.RaftHeartbeat, film.RaftPreVote, film.APIRequest, film.UserRequest:
		return true
	case film.APIResponse, film.UserResponse, film.OtherMessage:
		return message.Failed
	}
	return false
}

// periodicFlights returns animations for some of the periodic messages of one topic (lens), for a shot that follows no particular messages.
// Each departs when the shot's clock shows the time at which it was really sent.
func (b *storyboard) periodicFlights(shot film.Shot, lens film.Lens) []Flight {
	const mostAtOnce = 4
	if shot.To <= shot.From || shot.Seconds <= 0 {
		return nil
	}
	speed := (shot.To - shot.From) / shot.Seconds
	travel := min(messageTravelSeconds, shot.Seconds/3)
	if lens == film.LensRaft {
		travel /= 2 // Animate Raft messages faster: etcd members are drawn close together, and their heartbeats are frequent.
	}
	var flights []Flight
	messages := b.messagesDuring(interval{shot.From, shot.To - travel*speed})
	for i := range messages {
		message := &messages[i]
		departs := (message.Sent - shot.From) / speed
		if !b.isPeriodic(message, lens) {
			continue
		}
		flying := slices.DeleteFunc(slices.Clone(flights), func(f Flight) bool { return f.ArrivesAt <= departs })
		if len(flying) >= mostAtOnce && lens != film.LensRaft || b.isPathBlockedAt(message, message.Sent+travel*speed) {
			continue
		}
		flight, ok := b.flightOf(message)
		if !ok || slices.ContainsFunc(flying, func(f Flight) bool { return f.Route == flight.Route }) {
			continue
		}
		flights = append(flights, flight.withTiming(lens, departs, travel, shot.Seconds))
	}
	return flights
}

// isPathBlockedAt reports whether a fault blocks a message's path at time t. A message travels for longer on the screen than it really did,
// and must not be drawn crossing a link or machine that has failed in the meantime.
func (b *storyboard) isPathBlockedAt(message *film.Message, t float64) bool {
	previous := message.Path[0].Machine()
	for i, endpoint := range message.Path {
		if (i == 0 || !message.Lost()) && !b.pictureParts.canDeliver(previous, endpoint.Machine(), t) {
			return true
		}
		previous = endpoint.Machine()
	}
	return false
}

// withTiming returns the flight with its lens and times set. All times are seconds on the screen; end is the length of the shot or loop.
func (f Flight) withTiming(lens film.Lens, departs, travel, end float64) Flight {
	hundredths := func(seconds float64) float64 { return math.Round(seconds*100) / 100 }
	f.Lens = lens
	f.DepartsAt = hundredths(departs)
	f.ArrivesAt = hundredths(departs + travel)
	f.FadesAt = f.ArrivesAt
	if f.Style == "lost" {
		f.FadesAt = min(hundredths(f.ArrivesAt+endMarkVisibleSeconds), end)
	}
	return f
}

// addLoops adds a Loop for each of the longest intervals in which no machine, component or pod changes.
func (b *storyboard) addLoops() {
	const mostLoops = 24
	times := []float64{0, b.pictureParts.recording.Length}
	for _, p := range b.pictureParts.parts {
		if p.kind == framePart || p.kind >= pillPart && p.kind <= memberPart {
			times = append(times, changeTimes(p.appearances)...)
		}
	}
	slices.Sort(times)
	times = slices.Compact(times)
	var calm intervals
	for i := 1; i < len(times); i++ {
		calm = append(calm, interval{times[i-1], times[i]})
	}
	slices.SortStableFunc(calm, func(a, b interval) int { return cmp.Compare(b.to-b.from, a.to-a.from) })
	calm = calm[:min(len(calm), mostLoops)]
	slices.SortFunc(calm, func(a, b interval) int { return cmp.Compare(a.from, b.from) })
	for _, during := range calm {
		loop := Loop{From: during.from, To: during.to, Seconds: loopSeconds}
		for _, lens := range film.Lenses() {
			loop.Flights = append(loop.Flights, b.loopFlights(during, lens)...)
		}
		if len(loop.Flights) > 0 {
			b.loops = append(b.loops, loop)
		}
	}
}

// loopFlights returns the animations of up to six distinct periodic requests that a lens shows in an interval, spread evenly over the idle
// loop.
func (b *storyboard) loopFlights(during interval, lens film.Lens) []Flight {
	const mostFlights, travel = 6, 1.2
	var flights []Flight
	messages := b.messagesDuring(interval{during.from, during.to - timeResolutionSeconds})
	for i := 0; i < len(messages) && len(flights) < mostFlights; i++ {
		if !b.isPeriodic(&messages[i], lens) {
			continue
		}
		flight, ok := b.flightOf(&messages[i])
		if ok && !slices.Contains(flights, flight) {
			flights = append(flights, flight)
		}
	}
	for i := range flights {
		departs := (loopSeconds - travel) * (float64(i) + 0.5) / float64(len(flights))
		if lens == film.LensTraffic {
			departs = (loopSeconds - travel) * float64(i) / float64(max(len(flights)-1, 1))
		}
		flights[i] = flights[i].withTiming(lens, departs, travel, loopSeconds)
	}
	return flights
}
