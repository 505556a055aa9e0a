package observer

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/internal/report/film"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// In an idle cluster, the simulator skips periodic checks, such as Raft heartbeats, polls of a Lease and health checks. This is called
// quiescing. A checker (the code that runs such a check) that quiesces declares a hardware.Schedule: when its rounds of checks are due,
// which requests each round sends, and which timers it resets. The observer keeps only that schedule and the checker's last real
// requests and responses. When the recording is made, it copies them for each round that would have ended before the checker resumed.

// requestTarget identifies what a periodic request is about, to distinguish the periodic requests of one process.
type requestTarget struct {
	object objectRef
	path   string
	member uint64 // the receiver of a Raft heartbeat
}

// requestTargetOf returns what a request is about. isPeriodic is false for a request that no periodic check sends, such as a write.
func requestTargetOf(payload any) (t requestTarget, isPeriodic bool) {
	if r, isAPIRequest := payload.(*api.Request); isAPIRequest {
		t = requestTarget{object: objectRef{r.Resource, r.Namespace, r.Name}, path: r.Path}
		return t, r.Verb == api.Get && (r.Resource == nil || t.object.isLock())
	}
	if m := raft.WireMessageOf(payload).Raft; m != nil {
		return requestTarget{member: m.GetTo()}, m.GetType() == pb.MsgHeartbeat
	}
	return requestTarget{}, false
}

// periodicRequest is the latest request that a process has sent to one address about one requestTarget.
type periodicRequest struct {
	target  requestTarget
	address string
	message *message
}

func (o *Observer) rememberIfPeriodic(m *message, sent *hardware.Message) {
	t, isPeriodic := requestTargetOf(sent.Payload)
	_, process, _ := sent.From.Owner()
	if !isPeriodic || m.Kind == film.UserRequest || m.Kind == film.RaftOther {
		return
	}
	p := o.process(process)
	latest := periodicRequest{t, sent.From.RemoteName(), m}
	p.periodicRequests = slices.DeleteFunc(p.periodicRequests, func(r periodicRequest) bool {
		return r.target == t && r.address == latest.address
	})
	p.periodicRequests = append(p.periodicRequests, latest)
}

// latestRequest returns the last request that the process really sent for an exchange in its hardware.Schedule, or nil if there is none.
func (p *processState) latestRequest(exchange hardware.Exchange) *message {
	t, _ := requestTargetOf(exchange.Request)
	for _, r := range slices.Backward(p.periodicRequests) {
		if r.target == t && (exchange.Address == "" || exchange.Address == r.address) {
			return r.message
		}
	}
	return nil
}

// skippedChecks is an interval in which the simulator skipped one periodic check because the cluster was idle.
type skippedChecks struct {
	lastRealRoundAt, firstSkippedRoundAt sim.Time // when the last real round and the first skipped round begin
	period                               time.Duration
	jitter                               *hardware.Jitter
	resumedAt                            sim.Time   // 0 while the periodic check is still being skipped
	requests                             []*message // the requests of the last round of checks that was actually simulated
	resets                               []skippedReset
}

// skippedReset is a timer that each skipped round of a periodic check restarts.
type skippedReset struct {
	timer                 *timer
	offsetInRound, length time.Duration
}

// ChecksSkipped implements hardware.Observer.
func (o *Observer) ChecksSkipped(schedule hardware.Schedule) {
	if schedule.Process == nil {
		return
	}
	s := &skippedChecks{lastRealRoundAt: schedule.Last, firstSkippedRoundAt: schedule.Next, period: schedule.Period, jitter: schedule.Jitter}
	var lens film.Lens
	for _, reset := range schedule.Timers {
		if t := o.timerOf(schedule.Process, reset.Setting, reset.Subject); t != nil {
			s.resets = append(s.resets, skippedReset{t, reset.After, reset.Length})
			lens = t.Lens
		}
	}
	for _, exchange := range schedule.Exchanges {
		if request := o.process(schedule.Process).latestRequest(exchange); request != nil {
			s.requests = append(s.requests, request)
			lens = request.Lens
		}
	}
	o.ongoingSkippedChecks = append(o.ongoingSkippedChecks, s)
	t := o.messageTracks[lens]
	t.skippedChecks = append(t.skippedChecks, s)
	t.recordCount++
}

// ChecksResumed implements hardware.Observer.
func (o *Observer) ChecksResumed() {
	for _, s := range o.ongoingSkippedChecks {
		s.resumedAt = o.kernel.Now()
	}
	o.ongoingSkippedChecks = nil
}

// endTime returns when the skipped periodic check resumed, or end if it has not.
func (s *skippedChecks) endTime(end sim.Time) sim.Time {
	if s.resumedAt == 0 {
		return end
	}
	return s.resumedAt
}

// longestPeriod returns the longest time that can pass between the beginnings of two rounds of the periodic check.
func (s *skippedChecks) longestPeriod() time.Duration {
	if j := s.jitter; j != nil {
		return s.period + j.Pause + j.Pause/1000*time.Duration(j.PerMille)
	}
	return s.period
}

// affectsWindows reports whether the skipped periodic checks can affect the recorded time windows in kept. Their effect lasts until the
// first real check after they resume, because only that check resets their timers.
func (s *skippedChecks) affectsWindows(kept windows) bool {
	return s.resumedAt == 0 || kept.overlap(s.lastRealRoundAt, s.resumedAt.Add(2*s.longestPeriod()))
}

// sizeWithin returns an upper bound on the number of messages and timer resets that will be reconstructed within the time windows that the
// recording keeps.
func (s *skippedChecks) sizeWithin(kept windows, end sim.Time) int {
	shortest := s.period
	if s.jitter != nil {
		shortest += s.jitter.Pause
	}
	rounds := 0
	for _, w := range kept.between(s.firstSkippedRoundAt, s.endTime(end)) {
		rounds += int(min(w.to, s.endTime(end)).Sub(max(w.from, s.firstSkippedRoundAt))/shortest) + 1
	}
	return rounds * (2*len(s.requests) + len(s.resets))
}

// exchanges returns the requests of the last real round that were answered, and how long a round takes.
func (s *skippedChecks) exchanges() (answered []*message, took time.Duration) {
	for _, request := range s.requests {
		if request.hasArrived() && request.response != nil && request.response.hasArrived() {
			answered = append(answered, request)
			took = max(took, request.response.arrivedAt.Sub(s.beginningOfRound(request)))
		}
	}
	for _, reset := range s.resets {
		took = max(took, reset.offsetInRound)
	}
	return answered, took
}

// beginningOfRound returns the start time of the round of checks that really sent the request.
func (s *skippedChecks) beginningOfRound(request *message) sim.Time {
	return min(s.lastRealRoundAt, request.sentAt)
}

// roundIterator steps through the times at which the skipped rounds of a periodic check begin.
type roundIterator struct {
	checks *skippedChecks
	next   sim.Time
	random *sim.RandomStream // nil if the rounds are evenly spaced
}

func (s *skippedChecks) rounds() *roundIterator {
	r := &roundIterator{checks: s, next: s.firstSkippedRoundAt}
	if s.jitter != nil {
		r.random = s.jitter.Random.Clone()
	}
	return r
}

func (r *roundIterator) advance() {
	r.next = r.next.Add(r.checks.period)
	if j := r.checks.jitter; j != nil {
		r.next = r.next.Add(r.random.Jitter(j.Pause, j.PerMille))
	}
}

// skipTo advances to the first round of the periodic check that begins at or after t.
func (r *roundIterator) skipTo(t sim.Time) {
	if r.random == nil && r.next < t {
		r.next = r.next.Add(t.Sub(r.next) / r.checks.period * r.checks.period)
	}
	for r.next < t {
		r.advance()
	}
}

// reconstruction collects the messages and timer resets of the periodic checks that the simulator skipped.
type reconstruction struct {
	messages      []*message
	resets        map[*timer][]change[countdown]
	messageCount  int
	exchangeCount int
}

// reconstruct returns the messages and timer resets of the periodic checks that were skipped within the time windows that the recording
// keeps.
func (o *Observer) reconstruct(kept map[film.Lens]windows, end sim.Time) *reconstruction {
	r := &reconstruction{resets: map[*timer][]change[countdown]{}, messageCount: o.messageCount, exchangeCount: o.exchangeCount}
	for _, lens := range allLenses() {
		for _, s := range o.messageTracks[lens].skippedChecks {
			r.addRounds(s, kept[lens], s.endTime(end))
		}
	}
	return r
}

// addRounds reconstructs the skipped rounds of s that end before the time until. It adds only those that lie in a kept window, or so
// shortly before one that they determine the state of the timers at its beginning.
func (r *reconstruction) addRounds(s *skippedChecks, kept windows, until sim.Time) {
	requests, took := s.exchanges()
	lookBack := s.longestPeriod() + took
	isSkipped := func(round sim.Time) bool { return round.Add(took) < until }
	rounds := s.rounds()
	// Include windows that begin shortly after the checker resumes: the timers keep the values from the last skipped round until a real round
	// finishes.
	for _, w := range kept.between(s.firstSkippedRoundAt, until.Add(lookBack)) {
		if from := min(w.from, until).Add(-lookBack); rounds.next < from {
			r.recordTimersAsStopped(s, rounds.next) // The timers would otherwise seem to expire during the rounds that are jumped over.
			rounds.skipTo(from)
		}
		for ; rounds.next <= w.to && isSkipped(rounds.next); rounds.advance() {
			r.addResets(s, rounds.next)
			for _, request := range requests {
				r.addExchange(request, rounds.next.Sub(s.beginningOfRound(request)), kept)
			}
		}
	}
	if isSkipped(rounds.next) {
		r.recordTimersAsStopped(s, rounds.next)
	}
}

func (r *reconstruction) addResets(s *skippedChecks, round sim.Time) {
	for _, reset := range s.resets {
		at := round.Add(reset.offsetInRound)
		r.resets[reset.timer] = append(r.resets[reset.timer], change[countdown]{at, countdown{at, at.Add(reset.length)}})
	}
}

// recordTimersAsStopped records the timers of s as stopped at a round of periodic checks that the recording leaves out. Otherwise they
// would seem to expire.
func (r *reconstruction) recordTimersAsStopped(s *skippedChecks, round sim.Time) {
	for _, reset := range s.resets {
		r.resets[reset.timer] = append(r.resets[reset.timer], change[countdown]{at: round.Add(reset.offsetInRound)})
	}
}

// addExchange adds copies of a request and its response, shifted forward in time by delay. Copies outside the time windows that the
// recording keeps are dropped.
func (r *reconstruction) addExchange(request *message, delay time.Duration, kept windows) {
	r.exchangeCount++
	for _, original := range []*message{request, request.response} {
		if !kept.contain(original.sentAt.Add(delay)) {
			continue
		}
		m := *original
		r.messageCount++
		m.sequenceNumber = r.messageCount
		m.sentAt = m.sentAt.Add(delay)
		m.arrivedAt = m.arrivedAt.Add(delay)
		m.ExchangeID = r.exchangeCount
		m.Reconstructed = true
		r.messages = append(r.messages, &m)
	}
}
