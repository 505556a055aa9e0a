package sequence

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
)

// rowSelector collects the rows of a diagram.
type rowSelector struct {
	run     *story.RunRecord
	log     messageLog
	end     float64 // the time of the event that is explained
	verbose bool
	states  *story.StateIndex

	rows                 []Row                      // all rows except messages
	remarks              map[*film.Message][]string // the chosen messages, with the remarks that follow their labels
	hasFollowedEtcdWrite bool                       // the diagram already shows one write's path through etcd
}

func newRowSelector(run *story.RunRecord, end float64, verbose bool) *rowSelector {
	return &rowSelector{run: run, log: run.Recording.Messages, end: end, verbose: verbose, states: run.IndexStates(),
		remarks: map[*film.Message][]string{}}
}

func (s *rowSelector) timeOf(e *sim.Event) float64 { return seconds(e.T.Sub(s.run.Start)) }

// isLost reports whether a message is lost, or held up until after the event that is explained. TCP delivers a message when a
// partition ends, but that is too late to matter.
func (s *rowSelector) isLost(m *film.Message) bool {
	return m.Lost() || m.ArrivedAt > s.end+sameInstantSeconds && m.ArrivedAt-m.Sent > maxEffectDelaySeconds
}

// includeMessages adds messages to the diagram. It ignores nil.
func (s *rowSelector) includeMessages(messages ...*film.Message) {
	for _, m := range messages {
		if _, chosen := s.remarks[m]; m != nil && !chosen {
			s.remarks[m] = nil
		}
	}
}

// includeWithRemark adds a message to the diagram, and a remark to its label.
func (s *rowSelector) includeWithRemark(m *film.Message, remark string) {
	if !slices.Contains(s.remarks[m], remark) {
		s.remarks[m] = append(s.remarks[m], remark)
	}
}

// selectChain selects the rows for a causal chain, which lists the latest event first.
func (s *rowSelector) selectChain(chain []story.CausalChainStep) {
	// The causal chain leaves out minor events, such as most writes, and may represent a write by an event that reports it, such as
	// Scheduled. So the messages are looked up from the complete list of causes.
	causes := s.run.CausesOf(chain[0].Event.Seq)
	events := slices.Clone(causes)
	var noted []*sim.Event
	for i := range chain {
		noted = append(noted, &chain[i].Event)
	}
	for _, e := range causes {
		if e.Setting != "" {
			noted = append(noted, e)
		}
	}
	events = inTraceOrder(append(events, noted...))
	noted = inTraceOrder(noted)
	events = slices.DeleteFunc(events, func(e *sim.Event) bool { return e.Seq < noted[0].Seq })

	for _, e := range noted {
		s.addEventRows(e)
	}
	for _, e := range events {
		if ownerOf(e) != "" {
			s.selectMessagesOf(e, slices.ContainsFunc(causes, func(cause *sim.Event) bool { return cause.Seq == e.Seq }))
		}
	}
	s.selectDescribedWrite(causes[0])
}

// inTraceOrder sorts events by their place in the trace, and removes duplicates.
func inTraceOrder(events []*sim.Event) []*sim.Event {
	slices.SortFunc(events, func(a, b *sim.Event) int { return cmp.Compare(a.Seq, b.Seq) })
	return slices.CompactFunc(events, func(a, b *sim.Event) bool { return a.Seq == b.Seq })
}

// addEventRows adds the row of an event. If the event followed the expiry of a timer, it also adds the rows of that timer.
func (s *rowSelector) addEventRows(e *sim.Event) {
	line := s.states.DescribeEvent(e)
	row := Row{T: s.timeOf(e), Kind: EventRow, From: ownerOf(e), Text: line.Text, tone: line.Tone}
	if e.Level == sim.LevelFault {
		row.Kind = ActionRow
		row.Command = story.CommandThatInjectedFault(s.run, e)
	}
	// Merge duplicate rows: a scenario step and its command are separate events, and a fault has one event for each machine it hits.
	if n := len(s.rows); n > 0 && row.Kind == ActionRow && s.rows[n-1].Command == row.Command && s.rows[n-1].T == row.T {
		if previous := s.rows[n-1].Text; previous == "" || previous == row.Text {
			s.rows = s.rows[:n-1]
		}
	}
	if timer, waited := s.countdownBefore(e); waited {
		wait := story.FormatDuration(e.Wait)
		s.rows = append(s.rows, Row{T: timer.Start, Kind: TimerRow, From: row.From, Setting: e.Setting, Until: min(timer.Deadline, row.T),
			Text: "waits " + wait + " (" + e.Setting + ")", tone: story.ToneStrong})
		if row.T-timer.Deadline >= time.Millisecond.Seconds() {
			s.rows = append(s.rows, Row{T: timer.Deadline, Kind: ExpiryRow, From: row.From, Setting: e.Setting,
				Text: "the wait of " + wait + " is over", tone: story.ToneStrong})
		}
	}
	s.rows = append(s.rows, row)
}

// countdownBefore returns the countdown whose expiry led to an event. A component that only polls acts some time after the
// expiry, so the recorded timer is more exact than the event.
func (s *rowSelector) countdownBefore(e *sim.Event) (countdown film.Countdown, waited bool) {
	if e.Setting == "" || e.Wait == 0 || ownerOf(e) == "" {
		return film.Countdown{}, false
	}
	// The most seconds that a polling component may take to act on an expired timer: twice the default of --node-monitor-period.
	const longestPoll = 10
	end := s.timeOf(e)
	earliestDeadline := end - min(seconds(e.Wait), longestPoll)
	for _, timer := range s.run.Recording.Timers {
		if timer.Owner != ownerOf(e) || !slices.Contains([]string{"", e.Object, e.Related}, timer.Subject) {
			continue
		}
		for _, sample := range slices.Backward(timer.Countdowns) {
			c := sample.Value
			// Match by duration too: the event may name the setting by its configuration field, and the timer by its flag.
			isSame := timer.Setting == e.Setting || math.Abs(c.Deadline-c.Start-seconds(e.Wait)) < sameInstantSeconds
			if isSame && c.Deadline != 0 && c.Deadline <= end+sameInstantSeconds && c.Deadline > earliestDeadline {
				return c, true
			}
		}
	}
	return film.Countdown{Start: end - seconds(e.Wait), Deadline: end}, true
}

// selectMessagesOf selects the messages that led to an event, and those of the event itself if it is a write. isCause is false
// if the event is shown only as context, and did not itself lead to the event that the diagram explains.
func (s *rowSelector) selectMessagesOf(e *sim.Event, isCause bool) {
	s.selectWrite(uint64(e.Seq), isCause)
	switch {
	case isEtcd(ownerOf(e)):
		s.selectRaftMessages(e)
	case strings.HasPrefix(e.Object, trafficPrefix):
		s.selectUserRequest(e)
	case e.Level != sim.LevelRoutine: // Routine events, such as heartbeats, need no explanation.
		s.selectTrigger(e, e.Cause)
		s.selectTrigger(e, e.Since)
		s.selectPolls(e)
		s.selectFailedAttempts(e)
		s.selectLastHealthCheck(e)
	}
}

// selectTrigger selects the message from which the component that emitted e learned of an earlier event.
func (s *rowSelector) selectTrigger(e *sim.Event, earlier sim.EventID) {
	cause := s.run.EventByID(earlier)
	if cause == nil {
		return
	}
	owner, now := ownerOf(e), s.timeOf(e)
	arrivals := s.log.between(s.timeOf(cause)-sameInstantSeconds, now).where(func(m *film.Message) bool {
		return receiverOf(m) == owner && !m.Lost() && m.ArrivedAt <= now
	})
	if watch := firstMessage(arrivals, func(m *film.Message) bool { return m.Kind == film.WatchEvent && m.WriteEventID == uint64(earlier) }); watch != nil {
		s.includeMessages(watch)
		return
	}
	request := lastMessage(arrivals, func(m *film.Message) bool {
		return m.Kind == film.APIRequest && m.CauseEventID == uint64(earlier) && isAbout(m, e) && now-m.ArrivedAt < maxEffectDelaySeconds
	})
	s.includeMessages(request, s.log.responseTo(request))
}

// isAbout reports whether a message concerns one of the objects of an event.
func isAbout(m *film.Message, e *sim.Event) bool {
	return m.Object != "" && (m.Object == e.Object || m.Object == e.Related)
}

// selectPolls selects two of a standby's reads of a Lease: the one that started its wait for the expiry, and the last one.
func (s *rowSelector) selectPolls(e *sim.Event) {
	timer, waited := s.countdownBefore(e)
	if !waited {
		return
	}
	answers := s.log.between(timer.Start-maxEffectDelaySeconds, s.timeOf(e)).where(func(m *film.Message) bool {
		isPoll := m.Kind == film.APIResponse && m.Lens == film.LensLeases && m.Verb == "get"
		return isPoll && m.Object == e.Object && receiverOf(m) == ownerOf(e) && !m.Lost() && !m.Failed
	})
	if len(answers) == 0 || answers[0].ArrivedAt > timer.Start+sameInstantSeconds {
		return
	}
	s.includeMessages(s.log.requestOf(answers[0]), answers[0])
	if len(answers) == 1 {
		return
	}
	final := answers[len(answers)-1]
	s.includeMessages(final)
	if request := s.log.requestOf(final); request != nil {
		s.includeWithRemark(request, "the last of "+story.FormatCountWithNoun(len(answers), "poll"))
	}
}

// selectFailedAttempts selects the first failed request that led to an event, and counts the rest in a remark. It looks at the requests of
// the component that emitted the event. If that component was waiting for heartbeats, it looks at the heartbeat sender's requests instead.
func (s *rowSelector) selectFailedAttempts(e *sim.Event) {
	cause := s.run.EventByID(e.Cause)
	if cause == nil || e.Level < sim.LevelSignificant {
		return
	}
	from := s.timeOf(cause) - maxEffectDelaySeconds
	isAttempt := func(m *film.Message) bool {
		return senderOf(m) == ownerOf(e) && (m.Kind == film.APIRequest && m.Object == e.Object || checksHealthOf(m, e.Object))
	}
	if since := s.run.EventByID(e.Since); since != nil && ownerOf(since) != "" && since.Level == sim.LevelRoutine {
		from = s.timeOf(since)
		isAttempt = func(m *film.Message) bool {
			return senderOf(m) == ownerOf(since) && (m.Kind == film.APIRequest && m.Object == since.Object || isFailedDial(m))
		}
	}
	attempts := s.log.between(from, s.timeOf(e)).where(isAttempt)
	// A program may pass one kind of health check while it fails another, so keep only the kind that failed last.
	check := lastMessage(attempts, func(m *film.Message) bool { return !s.log.succeededBy(m, s.timeOf(e)+maxEffectDelaySeconds) })
	if check != nil && check.Kind == film.HealthCheck {
		attempts = slices.DeleteFunc(attempts, func(m *film.Message) bool { return m.Label != check.Label })
	}
	failed := len(attempts)
	for failed > 0 && !s.log.succeededBy(attempts[failed-1], s.timeOf(e)+maxEffectDelaySeconds) {
		failed--
	}
	if failed == len(attempts) {
		return
	}
	s.selectFailure(attempts[failed], s.timeOf(e))
	if more := len(attempts) - failed - 1; more > 0 {
		s.includeWithRemark(attempts[failed], story.InflectForCount(more, "{n} more {attempt fails|attempts fail}"))
	}
}

// selectLastHealthCheck selects the health check whose answer has just led to an event, if there is one.
func (s *rowSelector) selectLastHealthCheck(e *sim.Event) {
	now := s.timeOf(e)
	for _, response := range s.log.between(now-maxEffectDelaySeconds, now).where(hasKind(film.HealthCheckResponse)) {
		if receiverOf(response) != ownerOf(e) || response.ArrivedAt != now {
			continue
		}
		if check := s.log.requestOf(response); check != nil && checksHealthOf(check, e.Object) {
			s.includeMessages(check, response)
		}
	}
}

// checksHealthOf reports whether m is a health check of object (a pod or a load balancer's backend), or a failed connection to it.
func checksHealthOf(m *film.Message, object string) bool {
	if m.Kind != film.HealthCheck && !isFailedDial(m) {
		return false
	}
	target := receiverOf(m)
	staticPod := "pod/kube-system/" + target.Name() + "-" + target.Machine()
	return object == target.Name() || object == staticPod || strings.HasPrefix(object, "server/") && strings.HasSuffix(object, "/"+target.Machine())
}

func isFailedDial(m *film.Message) bool { return m.Kind == film.OtherMessage && m.Failure != "" }

// selectUserRequest selects the first request that failed in an outage, or the first that succeeded after it.
func (s *rowSelector) selectUserRequest(e *sim.Event) {
	name := strings.TrimPrefix(e.Object, trafficPrefix)
	now := s.timeOf(e)
	began := -1.0
	for _, probe := range s.run.Traffic {
		for _, outage := range probe.Outages {
			change := outage.From
			if e.Reason == "RequestsSucceed" {
				change = outage.To
			}
			if probe.Name == name && seconds(change) <= now {
				began = seconds(change)
			}
		}
	}
	if began < 0 {
		return
	}
	request := firstMessage(s.log.between(began, now).all(), func(m *film.Message) bool { return m.Kind == film.UserRequest && m.Object == name })
	switch {
	case request == nil:
	case e.Reason == "RequestsSucceed" && !request.Failed:
		s.includeMessages(request, s.log.responseTo(request))
	case e.Reason == "RequestsFail" && request.Failed:
		s.selectFailure(request, now)
	}
}

// selectFailure selects a request that had failed by the time until, and the further messages that show where it got stuck.
func (s *rowSelector) selectFailure(request *film.Message, until float64) {
	s.includeMessages(request)
	if s.isLost(request) {
		return
	}
	if response := s.log.responseTo(request); response != nil && response.Sent <= until {
		s.includeMessages(response)
	} else if request.Failure == "" && !s.isOmitted(request.Lens, request.Sent, until) {
		s.includeWithRemark(request, "no answer")
	}
	for _, next := range s.log.between(request.ArrivedAt, min(request.ArrivedAt+maxEffectDelaySeconds, until)).all() {
		if senderOf(next) != receiverOf(request) || !sharesSubject(request, next) {
			continue
		}
		switch {
		case next.Kind == film.EtcdRequest && !s.log.succeededBy(next, until):
			s.selectFailure(next, until)
			return
		case request.Kind == film.EtcdRequest && (next.Kind == film.RaftProposal || next.Kind == film.RaftAppend):
			s.includeMessages(next)
		}
	}
}

// sharesSubject reports whether m and request are about the same API object.
func sharesSubject(request, m *film.Message) bool {
	if request.Kind == film.UserRequest {
		return m.Object != "" && m.Object == request.APIObject
	}
	return m.Object != "" && m.Object == request.Object
}

// messageRows returns the rows of the chosen messages, in the order in which they were sent.
func (s *rowSelector) messageRows() []Row {
	var rows []Row
	var knownRoutes []string
	for _, m := range s.log.all() {
		remarks, chosen := s.remarks[m]
		if !chosen {
			continue
		}
		row := Row{T: m.Sent, Kind: MessageRow, From: senderOf(m), To: receiverOf(m), Text: m.Label, Lost: s.isLost(m)}
		if m.Failure != "" {
			row.Text += ": " + m.Failure
		}
		if row.Lost || m.Failed {
			row.tone = story.ToneFailure
		}
		if !row.Lost && m.ArrivedAt-m.Sent > maxEffectDelaySeconds {
			remarks = append(remarks, "arrives at "+story.FormatClockMillis(duration(m.ArrivedAt)))
		}
		// Proxies get no lifeline. Instead, the first message between two endpoints gets a "via" remark that names the proxy's machine.
		route := string(min(row.From, row.To) + " " + max(row.From, row.To))
		if len(m.Path) > 2 && !slices.Contains(knownRoutes, route) {
			knownRoutes = append(knownRoutes, route)
			remarks = slices.Insert(remarks, 0, "via "+m.Path[1].Machine())
		}
		if len(remarks) > 0 {
			row.Text += " (" + strings.Join(remarks, "; ") + ")"
		}
		rows = append(rows, row)
	}
	return rows
}

// isOmitted reports whether the recording has left out messages of one topic (lens) at some time in an interval.
func (s *rowSelector) isOmitted(lens film.Lens, from, to float64) bool {
	return slices.ContainsFunc(s.run.Recording.Omissions, func(gap film.Omission) bool {
		return gap.Lens == lens && gap.From < to && from < gap.To
	})
}

// isIncomplete reports whether the recording has left out messages at the time of a row. Most recordings omit some
// background messages, such as heartbeats. That matters only if the diagram shows such messages, or has no others.
func (s *rowSelector) isIncomplete() bool {
	const background film.Lens = ""
	lenses := film.Lenses()
	chosen := slices.Collect(maps.Keys(s.remarks)) // any order: it is only searched
	if len(chosen) == 0 || slices.ContainsFunc(chosen, func(m *film.Message) bool { return m.Lens == background }) {
		lenses = append(lenses, background)
	}
	return slices.ContainsFunc(s.rows, func(row Row) bool {
		return slices.ContainsFunc(lenses, func(lens film.Lens) bool { return s.isOmitted(lens, row.T-sameInstantSeconds, row.T) })
	})
}
