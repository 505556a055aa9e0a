package controlplane

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/internal/samples"
)

// Leader failover times, in seconds from the termination of the lock holder until another candidate acquires the lock.
// Recorded with kube-controller-manager and kube-scheduler v1.36.0.
var (
	// Failover times with two controller managers after SIGKILL or SIGTERM of the holder, which does not release the
	// lock.
	failoverTimesAfterSIGKILL = samples.Sample{17.085, 17.740, 20.348, 14.447, 18.796, 19.184, 18.186}
	failoverTimesAfterSIGTERM = samples.Sample{18.059, 14.620, 18.992, 13.872, 19.841}
	// The same failovers, measured from the holder's last renewal.
	failoverTimesSinceRenewal = samples.Sample{18.399, 18.065, 21.996, 16.240, 19.380, 19.713, 18.989,
		18.470, 16.309, 19.954, 15.826, 20.064}
	// Failover times with three instances of each component after the leaders' machine was killed, lost its API server or
	// etcd, or lost power.
	failoverTimesThreeCandidates = samples.Sample{15.58, 16.96, 16.61, 16.09, 14.5, 20.65, 16.62, 15.34, 16.71, 18.5}
)

// failoverFixture causes repeated leader failovers. It kills the lock holder at a random time and restarts it as a
// candidate once another has taken over.
type failoverFixture struct {
	*electionFixture
	random         *sim.RandomStream
	candidateNames []string
}

func newFailoverFixture(t *testing.T, seed uint64, candidates int) *failoverFixture {
	h := &failoverFixture{electionFixture: newElectionFixture(t, seed)}
	h.random = h.kernel.Rand("when the holder is killed")
	for i := range candidates {
		h.candidateNames = append(h.candidateNames, fmt.Sprintf("cp-%d", i+1))
		h.startCandidate(h.candidateNames[i])
		h.advanceBy(time.Second)
	}
	h.advanceBy(20 * time.Second)
	return h
}

func (f *failoverFixture) advanceBy(d time.Duration) { f.advanceTo(f.kernel.Now().Duration() + d) }

// failOver sends sig to the lock holder and returns the seconds until the takeover, measured from the signal and from
// the last renewal.
func (f *failoverFixture) failOver(sig hardware.Signal) (fromEnd, fromRenewal float64) {
	f.advanceBy(f.random.Between(8*time.Second, 12*time.Second))
	old, renewed := f.holder(), f.lastRenewTime()
	require.NotEmpty(f.t, old)
	f.datacenter.Machine(old).Processes()[0].Signal(sig)
	ended := f.kernel.Now()
	for f.holder() == old || f.holder() == "" {
		_, err := f.kernel.Step()
		require.NoError(f.t, err)
		require.Less(f.t, f.kernel.Now().Sub(ended), time.Minute)
	}
	taken := f.kernel.Now()
	f.startCandidate(old)
	return taken.Sub(ended).Seconds(), taken.Sub(renewed).Seconds()
}

func (f *failoverFixture) sampleFailovers(n int, sig hardware.Signal) (ends, renewals samples.Sample) {
	for range n {
		end, renewal := f.failOver(sig)
		ends, renewals = append(ends, end), append(renewals, renewal)
	}
	return ends, renewals
}

func TestFailoverTimesMatchRecording(t *testing.T) {
	for seed := uint64(1); seed <= 3; seed++ {
		ends, renewals := newFailoverFixture(t, seed, 2).sampleFailovers(300, hardware.SIGKILL)
		t.Logf("seed %d: %.1f %.1f %.1f; p %.2f %.2f %.2f", seed, ends.Quantile(0), ends.Quantile(0.5), ends.Quantile(1),
			samples.TwoSampleKSPValue(ends, failoverTimesAfterSIGKILL), samples.TwoSampleKSPValue(ends, failoverTimesAfterSIGTERM), samples.TwoSampleKSPValue(renewals, failoverTimesSinceRenewal))
		assert.Greater(t, samples.TwoSampleKSPValue(ends, failoverTimesAfterSIGKILL), 0.05)
		assert.Greater(t, samples.TwoSampleKSPValue(ends, failoverTimesAfterSIGTERM), 0.05)
		assert.Greater(t, samples.TwoSampleKSPValue(renewals, failoverTimesSinceRenewal), 0.05)
	}
}

func TestFailoverTimesWithTwoStandbysMatchRecording(t *testing.T) {
	for seed := uint64(1); seed <= 3; seed++ {
		ends, _ := newFailoverFixture(t, seed, 3).sampleFailovers(300, hardware.SIGKILL)
		t.Logf("seed %d: %.1f %.1f %.1f; p %.2f", seed, ends.Quantile(0), ends.Quantile(0.5), ends.Quantile(1),
			samples.TwoSampleKSPValue(ends, failoverTimesThreeCandidates))
		assert.Greater(t, samples.TwoSampleKSPValue(ends, failoverTimesThreeCandidates), 0.05)
	}
}

// probabilityOfPollWithin returns the probability that a standby polls the lock within x seconds of an arbitrary moment, given a
// poll interval of 2s to 4.4s. This is the residual life distribution of a renewal process.
func probabilityOfPollWithin(x float64) float64 {
	switch {
	case x <= 0:
		return 0
	case x <= 2:
		return x / 3.2
	case x <= 4.4:
		return (2 + (4.4*x-x*x/2-6.8)/2.4) / 3.2
	}
	return 1
}

func TestStandbyAcquiresReleasedLockAtNextPoll(t *testing.T) {
	for seed := uint64(1); seed <= 3; seed++ {
		h := newFailoverFixture(t, seed, 0)
		h.releaseLockOnSIGTERM = true
		h.startCandidate("cp-1")
		h.advanceBy(time.Second)
		h.startCandidate("cp-2")
		h.advanceBy(20 * time.Second)
		ends, _ := h.sampleFailovers(300, hardware.SIGTERM)
		assert.LessOrEqual(t, ends.Quantile(1), 4.5)
		assert.Greater(t, samples.OneSampleKSPValue(ends, probabilityOfPollWithin), 0.05, "seed %d", seed)
	}
}

// Standbys whose polls were skipped acquire the lock at the same time as standbys that made every poll.
func TestQuiescingDoesNotChangeFailover(t *testing.T) {
	taken := func(seed uint64, keepAwake bool) (by string, at time.Duration, steps uint64) {
		h := newFailoverFixture(t, seed, 3)
		until := h.kernel.Now().Duration() + 5*time.Minute + h.random.Between(0, 5*time.Second)
		for h.kernel.Now().Duration() < until {
			h.advanceTo(min(until, h.kernel.Now().Duration()+3*time.Second))
			if keepAwake {
				h.datacenter.WakePeriodicCheckers()
			}
		}
		steps = h.kernel.Steps()
		old := h.holder()
		h.datacenter.Machine(old).PowerOff()
		at = h.runUntil(func() bool { return h.holder() != old })
		return h.holder(), at - until, steps
	}
	for seed := range uint64(100) {
		by, at, few := taken(seed, false)
		wanted, when, many := taken(seed, true)
		require.Equal(t, wanted, by, "seed %d", seed)
		require.InDelta(t, when.Seconds(), at.Seconds(), 0.02, "seed %d", seed)
		require.Less(t, few, many)
	}
}

// A standby that first reads the lock long after the last write must not mistake a dead holder for a live one, or a
// released lock for a held one, however its release treats an empty holder.
func TestStandbyDoesNotQuiesceBeforeSeeingRenewal(t *testing.T) {
	for _, end := range []hardware.Signal{hardware.SIGKILL, hardware.SIGTERM} {
		for _, free := range []bool{false, true} {
			c := newElectionFixture(t, 1)
			c.releaseLockOnSIGTERM, c.config.AcquiresUnheldLocks = true, free
			first := c.startCandidate("cp-1")
			c.advanceTo(5 * time.Second)
			first.Signal(end)
			c.advanceTo(6 * time.Second)
			c.server.FailRequest = func(*api.Request) error { return hardware.ErrRefused }
			c.startCandidate("cp-2")
			c.advanceTo(time.Minute)
			c.server.FailRequest = nil
			took := c.runUntil(func() bool { return c.holder() == "cp-2" }) - time.Minute
			require.Less(t, took, 25*time.Second)
		}
	}
}

// If a standby cannot read the lock for a while after the holder dies, it then sees the dead holder's last renewal as a
// change. This happens with external etcd when an API server loses an etcd member at the same time.
func TestStandbyDoesNotQuiesceOnDeadHoldersLastRenewal(t *testing.T) {
	c := newElectionFixture(t, 1)
	holder := c.startCandidate("cp-1")
	c.startCandidate("cp-2")
	c.advanceTo(time.Minute)
	c.server.FailRequest = func(*api.Request) error { return hardware.ErrRefused }
	holder.Signal(hardware.SIGKILL)
	c.advanceTo(time.Minute + 12*time.Second)
	c.server.FailRequest = nil
	taken := c.runUntil(func() bool { return c.holder() == "cp-2" })
	require.Less(t, taken, time.Minute+35*time.Second, "12 s, a look, and leaseDurationSeconds")
}

// After a standby wakes, a renewal counts as observed at the skipped poll that would have seen it. A record restored
// from a snapshot, which is older than the last one read, counts as new.
func TestOnlyRenewalsAreBackdatedToSkippedPolls(t *testing.T) {
	c := newElectionFixture(t, 1)
	var writes []sim.EventID
	for i := range 3 {
		c.advanceTo(time.Duration(i+1) * time.Second)
		writes = append(writes, c.kernel.Root().Emit(sim.Event{Reason: "Updated"}))
	}
	c.advanceTo(time.Minute)
	lastPoll, now := sim.Time(5*time.Second), c.kernel.Now()
	for written, seen := range map[sim.EventID]sim.Time{0: now, writes[0]: now, writes[1]: now, writes[2]: lastPoll} {
		le := &LeaderElector{kernel: c.kernel, standby: standbyCandidate{kernel: c.kernel, lastSkippedPollTime: lastPoll}, observedWriteEventID: writes[1],
			observedAt: now}
		le.standby.observeChange(le, &lockState{writeEvent: written})
		require.Equal(t, seen, le.observedAt, "write %d", written)
	}
}
