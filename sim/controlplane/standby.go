package controlplane

import (
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// standbyCandidate is the state of a candidate while another one holds the lock. In an idle cluster every poll finds the lock
// renewed, so the datacenter quiesces the candidate and the polls are skipped. On waking, the candidate reconstructs
// what they would have observed.
type standbyCandidate struct {
	kernel              *sim.Kernel
	elector             *LeaderElector
	lastPollBegan       sim.Time
	nextPoll            sim.Time // when the poll after the last real one is due
	renewalSeenAt       sim.Time // time of the last poll that found the lock renewed by its holder
	wakeSignal          sim.Signal
	resumedAt           sim.Time
	lastSkippedPollTime sim.Time // time of the last skipped poll
}

// Resume wakes the candidate, which continues polling on its original schedule.
func (s *standbyCandidate) Resume() {
	s.resumedAt = s.kernel.Now()
	s.wakeSignal.Broadcast()
}

// Schedule describes the polls that are skipped while the candidate is quiesced. Each is assumed to take as long as the last real
// one, and to find the lock renewed.
func (s *standbyCandidate) Schedule() hardware.Schedule {
	le := s.elector
	took := s.kernel.Now().Sub(s.lastPollBegan)
	schedule := hardware.Schedule{Process: le.process, Last: s.lastPollBegan, Next: s.nextPoll, Period: took,
		Jitter: &hardware.Jitter{Random: le.random.Clone(), Pause: le.config.RetryPeriod, PerMille: jitterPerMille},
		Timers: []hardware.TimerReset{{Setting: LeaseDurationSetting, Subject: le.lockObjectName(), After: took, Length: le.leaseDuration()}}}
	for _, lock := range le.lock.objectLocks() {
		poll := &api.Request{Verb: api.Get, Resource: lock.resource, Namespace: lock.key.Namespace, Name: lock.key.Name}
		schedule.Exchanges = append(schedule.Exchanges, hardware.Exchange{Request: poll})
	}
	return schedule
}

// waitForNextPoll waits between two polls of the lock (wait.JitterUntil). began is the start time of the previous poll.
func (le *LeaderElector) waitForNextPoll(p *sim.Proc, began sim.Time) {
	pause := func() time.Duration { return le.random.Jitter(le.config.RetryPeriod, jitterPerMille) }
	s, ended := &le.standby, p.Now()
	next := ended.Add(pause())
	s.lastPollBegan, s.nextPoll = began, next
	if s.renewalSeenAt == ended && le.process.Machine().Datacenter().TryQuiesceChecker(s) {
		s.wakeSignal.Wait(p, sim.NoTimeout)
		for took := ended.Sub(began); next.Add(took) <= s.resumedAt; next = s.lastSkippedPollTime.Add(pause()) {
			s.lastSkippedPollTime = next.Add(took)
		}
	}
	p.Sleep(next.Sub(p.Now()))
}

// observeChange records that the lock has changed since the last poll. A renewal that a skipped poll would have seen
// counts as observed at that poll. A record older than the last one read was restored from a snapshot and counts as
// new.
func (s *standbyCandidate) observeChange(le *LeaderElector, state *lockState) {
	var written sim.Time // 0 if unknown, as for a write that was applied after its client gave up
	if state.writeEvent > 0 {
		written = s.kernel.Trace().Event(state.writeEvent).T
	}
	// Only a recent renewal shows that the holder is still alive.
	fresh := state.writeEvent > 0 && s.kernel.Now().Sub(written) < 2*le.config.RetryPeriod
	if holder := state.record.HolderIdentity; fresh && holder != "" && holder == le.lastReadLockState.record.HolderIdentity {
		s.renewalSeenAt = s.kernel.Now()
	}
	if s.lastSkippedPollTime > 0 && state.writeEvent > le.observedWriteEventID && written <= s.lastSkippedPollTime {
		le.observedAt = s.lastSkippedPollTime
	}
	s.lastSkippedPollTime = 0 // any later change was written after this poll
}
