package controlplane

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/internal/fakeapi"
	"ksim/sim/hardware"
)

// electionFixture is a test setup with a fake API server and candidates that compete for one lock.
type electionFixture struct {
	t          *testing.T
	kernel     *sim.Kernel
	server     *fakeapi.Server
	datacenter *hardware.Datacenter
	config     LeaderElectionConfig

	releaseLockOnSIGTERM bool // candidates release the lock on SIGTERM
}

func newElectionFixture(t *testing.T, seed uint64) *electionFixture {
	k := sim.New(seed)
	t.Cleanup(k.Close)
	return &electionFixture{t: t, kernel: k, server: fakeapi.New(k), datacenter: hardware.New(k, hardware.NetworkConfig{}),
		config: DefaultLeaderElection("kube-controller-manager", api.ReleaseOf(api.DefaultMinor))}
}

func (f *electionFixture) startCandidate(name string) *hardware.Process {
	m := f.datacenter.Machine(name)
	if m == nil {
		m = f.datacenter.AddMachine(hardware.MachineSpec{Name: name})
		m.PowerOn()
	}
	config, release := f.config, f.releaseLockOnSIGTERM
	return m.StartProcess("kube-controller-manager", func(p *hardware.Process) {
		elector, err := NewLeaderElector(p, f.server.Client(p.Scope()), config)
		require.NoError(f.t, err)
		p.SetObservableState(elector)
		run := p.Scope().Child("run")
		run.Go("election", func(proc *sim.Proc) {
			elector.Run(proc, func(*sim.Proc) {})
			p.Exit(1, "leaderelection lost/stopped")
		})
		if release {
			p.OnSIGTERM(func() {
				run.Kill("SIGTERM")
				p.Go("release", func(proc *sim.Proc) { elector.Release(proc); p.Exit(0, "released") })
			})
		}
	})
}

func (f *electionFixture) lease() *coordinationv1.LeaseSpec {
	if lease, ok := f.server.Get(api.Leases, "kube-system", "kube-controller-manager").(*coordinationv1.Lease); ok {
		return &lease.Spec
	}
	return &coordinationv1.LeaseSpec{}
}

func (f *electionFixture) holder() string {
	if holder := f.lease().HolderIdentity; holder != nil && *holder != "" {
		return (*holder)[:4]
	}
	return ""
}

// lastRenewTime returns the Lease's renewTime as simulation time. It assumes that no machine's clock is skewed.
func (f *electionFixture) lastRenewTime() sim.Time {
	return sim.Time(f.lease().RenewTime.Sub(f.kernel.WallClockTime(0)))
}

func (f *electionFixture) advanceTo(d time.Duration) {
	require.NoError(f.t, f.kernel.RunUntil(sim.Time(d)))
}

// runUntil advances the simulation in steps of 10ms until cond returns true, and returns the simulation time.
func (f *electionFixture) runUntil(cond func() bool) time.Duration {
	for !cond() {
		f.advanceTo(f.kernel.Now().Duration() + 10*time.Millisecond)
		require.Less(f.t, f.kernel.Now().Duration(), time.Hour)
	}
	return f.kernel.Now().Duration()
}

// Measured on a real cluster: a controller manager that starts while the lock names a dead holder waits 15.5s to 17.9s,
// regardless of the record's age.
func TestRestartedHolderWaitsForItsOldLeaseToExpire(t *testing.T) {
	c := newElectionFixture(t, 1)
	c.startCandidate("cp-1").Signal(hardware.SIGKILL)
	c.advanceTo(time.Second)
	first := c.startCandidate("cp-1")
	c.advanceTo(10 * time.Second)
	first.Signal(hardware.SIGKILL)
	c.advanceTo(10 * time.Minute)
	c.startCandidate("cp-1")
	var again bool
	c.kernel.Observe(func(e sim.Event) { again = again || e.Reason == "LeaderElection" })
	start := c.kernel.Now().Duration()
	for !again {
		c.advanceTo(c.kernel.Now().Duration() + 10*time.Millisecond)
	}
	took := c.kernel.Now().Duration() - start
	assert.True(t, took >= 15*time.Second && took <= 20*time.Second, "%s", took)
}

func TestLeaseHolderExitsWhenRenewalsTimeOut(t *testing.T) {
	for _, how := range []string{"hang", "refuse"} {
		c := newElectionFixture(t, 3)
		p := c.startCandidate("cp-1")
		c.advanceTo(20 * time.Second)
		var exited time.Duration
		p.Wait(c.kernel.Root(), func(s hardware.ExitStatus) {
			exited = c.kernel.Now().Duration()
			assert.Equal(t, 1, s.Code)
		})
		if how == "hang" {
			c.server.ShouldHang = func(*api.Request) bool { return true }
		} else {
			c.server.FailRequest = func(*api.Request) error { return hardware.ErrRefused }
		}
		c.advanceTo(60 * time.Second)
		took := exited - 20*time.Second
		assert.True(t, took >= 10*time.Second && took <= 12100*time.Millisecond, "%s: %s", how, took)
	}
}

func TestEveryLockTypeElectsOneLeader(t *testing.T) {
	for _, lock := range []string{"leases", "endpoints", "configmaps", "endpointsleases"} {
		c := newElectionFixture(t, 7)
		c.config.ElectionBehavior = api.ReleaseOf(19).ElectionBehavior
		c.config.ResourceLock = lock
		leading := 0
		c.kernel.Observe(func(e sim.Event) {
			if e.Reason == "LeaderElection" {
				leading++
			}
		})
		for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
			c.startCandidate(name)
		}
		c.advanceTo(2 * time.Minute)
		assert.Equal(t, 1, leading, lock)
	}
}

func TestTakeoverIsTracedToFaultThatStoppedHolder(t *testing.T) {
	c := newElectionFixture(t, 9)
	c.startCandidate("cp-1")
	c.advanceTo(time.Second)
	c.startCandidate("cp-2")
	c.advanceTo(30 * time.Second)
	fault := c.kernel.Root().Emit(sim.Event{Level: sim.LevelFault, Reason: "Crash", Object: "machine/cp-1"})
	c.kernel.SetCause(fault)
	c.datacenter.Machine("cp-1").PowerOff()
	c.runUntil(func() bool { return c.holder() == "cp-2" })
	c.advanceTo(c.kernel.Now().Duration() + time.Second)
	var takeover sim.Event
	for _, e := range c.kernel.Trace().Events() {
		if e.Reason == "LeaderElection" && e.Machine == "cp-2" {
			takeover = e
		}
	}
	assert.Equal(t, "leaseDurationSeconds", takeover.Setting)
	assert.Equal(t, 15*time.Second, takeover.Wait)
	assert.NotZero(t, takeover.Since)
	write := c.kernel.Trace().Event(takeover.Cause)
	assert.Equal(t, "lease/kube-system/kube-controller-manager", write.Object)
	assert.Equal(t, fault, write.Cause)
}

// A leader that is paused for longer than its lease duration does not notice, and resumes its work when it is
// continued. There are two leaders until its renew deadline expires.
func TestPausedLeaderOverlapsSuccessorUntilRenewDeadline(t *testing.T) {
	c := newElectionFixture(t, 11)
	first := c.startCandidate("cp-1")
	c.advanceTo(time.Second)
	c.startCandidate("cp-2")
	c.advanceTo(30 * time.Second)
	first.Signal(hardware.SIGSTOP)
	took := c.runUntil(func() bool { return c.holder() == "cp-2" }) - 30*time.Second
	assert.True(t, took >= 13*time.Second && took <= 24*time.Second, "%s", took)
	c.advanceTo(90 * time.Second)
	assert.Equal(t, []string{"cp-1", "cp-2"}, c.leaders())
	status := hardware.ExitStatus{}
	first.Wait(c.kernel.Root(), func(s hardware.ExitStatus) { status = s })
	first.Signal(hardware.SIGCONT)
	c.advanceTo(91 * time.Second)
	elector := first.ObservableState().(*LeaderElector)
	assert.False(t, elector.IsLeader(), "it has seen the other in the lock")
	assert.Equal(t, []string{"cp-1", "cp-2"}, c.leaders(), "its work goes on")
	c.advanceTo(99900 * time.Millisecond)
	assert.True(t, first.Alive())
	c.advanceTo(102100 * time.Millisecond)
	assert.False(t, first.Alive())
	assert.Equal(t, hardware.ExitStatus{Code: 1, Reason: "leaderelection lost/stopped"}, status)
	assert.Equal(t, []string{"cp-2"}, c.leaders())
	assert.Equal(t, int32(1), *c.lease().LeaseTransitions)
}

func TestPausedLeaderKeepsLeadingIfNotReplaced(t *testing.T) {
	for _, pause := range []time.Duration{12 * time.Second, 5 * time.Minute} {
		c := newElectionFixture(t, 12)
		first := c.startCandidate("cp-1")
		c.advanceTo(time.Second)
		if pause < 13*time.Second {
			c.startCandidate("cp-2")
		}
		c.advanceTo(30 * time.Second)
		first.Signal(hardware.SIGSTOP)
		c.advanceTo(30*time.Second + pause)
		first.Signal(hardware.SIGCONT)
		c.advanceTo(time.Minute + pause)
		assert.Equal(t, []string{"cp-1"}, c.leaders())
		assert.Equal(t, int32(0), *c.lease().LeaseTransitions)
	}
}

// Lease expiry depends only on when the candidate last saw the record change, measured by its own monotonic clock.
func TestClockJumpsDoNotChangeLeader(t *testing.T) {
	c := newElectionFixture(t, 13)
	c.startCandidate("cp-1")
	c.advanceTo(time.Second)
	c.startCandidate("cp-2")
	for i, jump := range []time.Duration{time.Hour, -2 * time.Hour, time.Hour + 30*time.Second} {
		for j, name := range []string{"cp-1", "cp-2"} {
			c.advanceTo(time.Duration(60*(2*i+j+1)) * time.Second)
			c.datacenter.Machine(name).Clock().AddSkew(jump)
		}
	}
	c.advanceTo(10 * time.Minute)
	assert.Equal(t, []string{"cp-1"}, c.leaders())
	assert.Equal(t, int32(0), *c.lease().LeaseTransitions)
	c.datacenter.Machine("cp-1").Clock().AddSkew(time.Hour)
	c.advanceTo(10*time.Minute + 5*time.Second)
	c.datacenter.Machine("cp-1").Processes()[0].Signal(hardware.SIGKILL)
	took := c.runUntil(func() bool { return c.holder() == "cp-2" }) - 605*time.Second
	assert.True(t, took >= 13*time.Second && took <= 24*time.Second, "a renewTime in the future delays nobody: %s", took)
}

// The first candidate to poll recreates a deleted lock. If that is not the leader, the leader exits.
func TestDeletingLockEventuallyLeavesOneLeader(t *testing.T) {
	kept := 0
	for seed := range uint64(20) {
		c := newElectionFixture(t, seed)
		first := c.startCandidate("cp-1")
		c.advanceTo(time.Second)
		c.startCandidate("cp-2")
		c.advanceTo(30*time.Second + time.Duration(seed)*100*time.Millisecond)
		c.datacenter.WakePeriodicCheckers() // wake the cluster, as running kubectl would
		c.server.Remove(c.server.Get(api.Leases, "kube-system", "kube-controller-manager"))
		c.advanceTo(50 * time.Second)
		assert.Len(t, c.leaders(), 1)
		assert.Equal(t, c.leaders()[0], c.holder())
		assert.Equal(t, first.Alive(), c.holder() == "cp-1")
		if first.Alive() {
			kept++
		}
	}
	assert.True(t, kept > 8 && kept < 20, "the leader looks every 2 s, the standby every 2 to 4.4: %d", kept)
}

func TestLeaderWithLongExpiredLeaseIsUnhealthy(t *testing.T) {
	c := newElectionFixture(t, 14)
	p := c.startCandidate("cp-1")
	c.advanceTo(30 * time.Second)
	elector := p.ObservableState().(*LeaderElector)
	p.Signal(hardware.SIGSTOP)
	c.advanceTo(63 * time.Second)
	assert.NoError(t, elector.Check())
	c.advanceTo(66 * time.Second)
	assert.EqualError(t, elector.Check(), "failed election to renew leadership on lease kube-controller-manager")
}

func TestInconsistentElectionDurationsAreRejected(t *testing.T) {
	for _, tc := range []struct {
		lease, renew, retry time.Duration
		want                string
	}{
		{15, 10, 2, ""},
		{10, 10, 2, "leaseDuration must be greater than renewDeadline"},
		{15, 10, 9, "renewDeadline must be greater than retryPeriod*JitterFactor"},
		{15, 10, 0, "retryPeriod must be greater than zero"},
	} {
		config := DefaultLeaderElection("kube-scheduler", api.ReleaseOf(api.DefaultMinor))
		config.LeaseDuration, config.RenewDeadline = tc.lease*time.Second, tc.renew*time.Second
		config.RetryPeriod = tc.retry * time.Second
		if tc.want == "" {
			assert.NoError(t, config.ValidateDurations())
		} else {
			assert.EqualError(t, config.ValidateDurations(), tc.want)
		}
	}
}
