package controlplane

import (
	"time"

	"ksim/sim"
)

// standby is a candidate's wait while another holds the lock. As long as nothing happens each look finds it renewed, so
// the looks are left out (hardware.Datacenter.Rest); then the candidate remembers what they would have found.
type standby struct {
	kernel  *sim.Kernel
	renewed sim.Time // when a look last found that the holder had renewed the lock
	woken   sim.Signal
	resumed sim.Time
	looked  sim.Time // the last look that was left out
}

// Resume has the candidate look again, in its rhythm.
func (s *standby) Resume() {
	s.resumed = s.kernel.Now()
	s.woken.Broadcast()
}

// untilNextLook waits between two looks at the lock (wait.JitterUntil); the last one began then.
func (le *LeaderElector) untilNextLook(p *sim.Proc, began sim.Time) {
	pause := func() time.Duration { return le.random.Jitter(le.config.RetryPeriod, jitterPerMille) }
	s, ended := &le.standby, p.Now()
	next := ended.Add(pause())
	if s.renewed == ended && le.process.Machine().Datacenter().Rest(s) {
		s.woken.Wait(p, sim.Forever)
		for took := ended.Sub(began); next.Add(took) <= s.resumed; next = s.looked.Add(pause()) {
			s.looked = next.Add(took)
		}
	}
	p.Sleep(next.Sub(p.Now()))
}

// saw notes that the lock was found changed since the last look. A renewal that one of those that were left out would
// have found was seen then; what is older than the last look has come back from a snapshot, and is new.
func (s *standby) saw(le *LeaderElector, now *lockState) {
	var written sim.Time // 0 is unknown: of a write that was done after its client had given it up
	if now.written > 0 {
		written = s.kernel.Trace().Event(now.written).T
	}
	fresh := now.written > 0 && s.kernel.Now().Sub(written) < 2*le.config.RetryPeriod // not the last of a dead holder
	if holder := now.record.HolderIdentity; fresh && holder != "" && holder == le.read.record.HolderIdentity {
		s.renewed = s.kernel.Now()
	}
	if s.looked > 0 && now.written > le.seenBy && written <= s.looked {
		le.observedAt = s.looked
	}
	s.looked = 0 // later changes were written after this look
}
