package runner

import (
	"slices"
	"time"

	"ksim/internal/scenario"
	"ksim/sim"
)

// probeRequest is one request sent by a probe, and its outcome.
type shot struct {
	number int
	at     time.Duration // the scenario time at which the request was sent
	ended  time.Duration // the scenario time at which the outcome was known, or inFlight
	what   string        // why the request failed; empty if it succeeded
	to     string        // the machine that the request was routed to; empty if unknown
	slot   int           // index of the ConfigMap that a write request updates
	rule   sim.EventID   // the trace event that created the Service rule by which the request was routed
	cause  sim.EventID   // the trace event that caused the outcome
}

const undecided time.Duration = -1

// probeStats accumulates a probe's request outcomes and groups the failures into outages.
type record struct {
	slow    time.Duration // a successful request that takes longer than this does not count as a recovery
	calm    int           // number of consecutive successful requests that ends an outage
	shots   []*shot       // requests in send order, starting with the oldest one still in flight
	numbers int
	past    int // number of requests sent in earlier phases of the run

	ok, failed int
	late       int  // number of successful requests that were late
	up         bool // whether the most recently sent of the completed requests succeeded
	latest     int  // sequence number of the most recently sent of the completed requests
	lastOK     time.Duration
	longest    time.Duration
	times      Times // latencies of the successful requests

	spells []Spell
	open   bool          // true while the last outage is ongoing
	row    int           // number of consecutive successful requests since the last failure
	again  time.Duration // the tentative end of the current outage; see processSuccess
	answer time.Duration // when the first response of the current streak arrived
	before int           // number of requests in the streak that count as part of the outage
	rule   sim.EventID   // the Service rule that routed the last failed request; 0 once requests use another rule
	sentOK time.Duration // when the last successful request was sent
}

// newProbeStats returns empty statistics for a probe.
func newRecord(t *scenario.Traffic) record {
	if t.ChecksPods() {
		return record{slow: t.Within(), calm: 3}
	}
	return record{slow: slow, calm: calmRow}
}

// forNextPhase returns empty statistics for the next phase of the run. Requests that are in flight count toward neither
// phase.
func (r *record) next() record {
	return record{slow: r.slow, calm: r.calm, numbers: r.numbers, past: r.numbers, up: r.up, latest: r.latest}
}

// send records that a request was sent at the given time, and returns that request.
func (r *record) send(now time.Duration) *shot {
	r.numbers++
	s := &shot{number: r.numbers, at: now, ended: undecided}
	r.shots = append(r.shots, s)
	return s
}

// recordOutcome counts a completed request and returns the outages that started or ended as a result. Outages are
// derived in send order, so a request that is still in flight delays the processing of later ones.
func (r *record) note(s *shot) (news []*Spell) {
	if s.number > r.latest {
		r.up, r.latest = s.what == "", s.number
	}
	if s.what == "" {
		if r.ok+r.failed > 0 {
			r.longest = max(r.longest, s.ended-r.lastOK)
		}
		r.ok++
		r.times.Add(s.ended - s.at)
		r.lastOK = s.ended
	} else {
		r.failed++
	}
	return r.settle()
}

// dropInFlight discards the requests that are in flight when the probe's machine goes down.
func (r *record) abandon() (news []*Spell) {
	r.shots = slices.DeleteFunc(r.shots, func(s *shot) bool { return s.ended == undecided })
	return r.settle()
}

// processCompleted processes pending requests in send order, stopping at the first one that is still in flight.
func (r *record) settle() (news []*Spell) {
	for len(r.shots) > 0 && r.shots[0].ended != undecided {
		if spell := r.follow(r.shots[0]); spell != nil {
			news = append(news, spell)
		}
		r.shots = r.shots[1:]
	}
	return news
}

// An outage ends after this many consecutive successes and this much time. Heuristics: a 10% failure rate should count
// as one outage, not many. See also isStreakSignificant.
const (
	calmRow  = 30
	calmTime = 2 * time.Second
)

// isStreakSignificant reports whether the current success streak is at least factor times the outage's mean gap between
// failures.
func (r *record) enough(s *Spell, times int) bool { return r.row*s.Failed >= times*s.Sent }

// process handles the next request in send order, and returns the outage that it starts or ends, if any.
func (r *record) follow(s *shot) *Spell {
	if s.what == "" {
		return r.followOK(s)
	}
	news := !r.open
	if news {
		r.spells, r.open = append(r.spells, Spell{From: s.at, began: s.cause}), true
	}
	spell := &r.spells[len(r.spells)-1]
	spell.Sent += r.row + 1
	spell.Failed++
	r.row, r.rule = 0, s.rule
	spell.count(s)
	spell.tick(s.at, 1)
	spell.Seconds[len(spell.Seconds)-1].Cause = s.cause
	if news {
		return spell
	}
	return nil
}

// defaultSlowThreshold is the longest latency at which a request still counts as healthy. A heuristic: it equals TCP's
// initial retransmission timeout.
const slow = time.Second

// processSuccess handles a successful request and returns the outage if this request ends it. In a partial outage some
// requests succeed by chance, so recovery is dated to when requests use a different Service rule and the requests that
// the outage delayed have completed. A request sent after the first response does not count as delayed, however slow it
// is.
func (r *record) followOK(s *shot) *Spell {
	gap := s.at - r.sentOK
	r.sentOK = s.at
	if !r.open {
		return nil
	}
	spell := &r.spells[len(r.spells)-1]
	spell.tick(s.at, 0)
	spell.Gap = max(spell.Gap, gap)
	if r.row++; r.row == 1 || r.rule != 0 && s.rule != r.rule {
		r.again, r.answer, spell.ended, r.before = s.at, s.ended, s.cause, r.row-1
		if s.rule != r.rule {
			r.rule = 0
		}
	}
	if s.at < r.answer && s.ended-s.at > r.slow && s.ended > r.again {
		r.again, spell.ended = s.ended, s.cause
	}
	r.answer = min(r.answer, s.ended)
	if s.at < r.again {
		r.before = r.row
	}
	if r.row < r.calm || s.at-r.again < calmTime || !r.enough(spell, min(r.calm, 10)) {
		return nil
	}
	spell.To, r.open, r.row = r.again, false, 0
	spell.Sent += r.before
	return spell
}

// addRequest counts a request in the bucket for the second in which it was sent.
func (s *Spell) tick(at time.Duration, failed uint16) {
	second := int((at - s.From) / time.Second)
	for len(s.Seconds) <= second {
		s.Seconds = append(s.Seconds, Requests{})
	}
	s.Seconds[second].Sent++
	s.Seconds[second].Failed += failed
}

// addFailure counts a failed request under its error and target machine.
func (s *Spell) count(failed *shot) {
	for i := range s.Failures {
		if f := &s.Failures[i]; f.What == failed.what && f.Machine == failed.to {
			f.Count++
			return
		}
	}
	s.Failures = append(s.Failures, Failure{failed.what, failed.to, 1})
}

// finish returns the outages as of the end of the run. The last one counts as over if the success streak is seven times
// the mean gap between failures, which happens by chance once in a thousand, and no request has been in flight for
// long.
func (r *record) finish(end time.Duration) []Spell {
	if !r.open {
		return r.spells
	}
	spell := &r.spells[len(r.spells)-1]
	hangs := len(r.shots) > 0 && end-r.shots[0].at > r.slow
	if spell.To = r.again; r.row == 0 || hangs || !r.enough(spell, 7) {
		spell.To, spell.Open = end, true
		spell.Gap = max(spell.Gap, end-r.sentOK)
		spell.Sent += r.row
	} else {
		spell.Sent += r.before
	}
	return r.spells
}
