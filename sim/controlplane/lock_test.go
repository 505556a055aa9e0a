package controlplane

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// useKubernetesMinor makes candidates started from now on use the given minor release and its default lock type.
func (f *electionFixture) useKubernetesMinor(minor int) {
	name, release := f.config.Name, f.releaseLockOnSIGTERM
	f.config = DefaultLeaderElection(name, api.ReleaseOf(minor))
	f.releaseLockOnSIGTERM = release
}

// lockHolders returns the lock holder recorded in the Endpoints annotation and in the Lease. "-" means that the object
// does not exist.
func (f *electionFixture) lockHolders() (endpoints, lease string) {
	endpoints, lease = "-", "-"
	if e, ok := f.server.Get(api.Endpoints, "kube-system", "kube-controller-manager").(*corev1.Endpoints); ok {
		endpoints = (LockHolder(e) + "    ")[:4]
	}
	if l, ok := f.server.Get(api.Leases, "kube-system", "kube-controller-manager").(*coordinationv1.Lease); ok {
		lease = (LockHolder(l) + "    ")[:4]
	}
	return endpoints, lease
}

// leaders returns the machines whose candidate is acting as leader.
func (f *electionFixture) leaders() (names []string) {
	for _, m := range f.datacenter.Machines() {
		for _, p := range m.Processes() {
			if elector, ok := p.ObservableState().(*LeaderElector); ok && elector.IsRunningLeaderWork() {
				names = append(names, m.Name)
			}
		}
	}
	return names
}

func TestEachReleaseUsesItsDefaultLockObjects(t *testing.T) {
	for _, tc := range []struct {
		minor            int
		endpoints, lease string
		events           []string
	}{
		{11, "cp-1", "-", []string{"Endpoints"}},
		{16, "cp-1", "-", []string{"Endpoints"}},
		{17, "cp-1", "cp-1", []string{"Endpoints", "Lease"}},
		{19, "cp-1", "cp-1", []string{"Endpoints", "Lease"}},
		{20, "-", "cp-1", []string{"Lease"}},
		{36, "-", "cp-1", []string{"Lease"}},
	} {
		c := newElectionFixture(t, 1)
		c.useKubernetesMinor(tc.minor)
		c.startCandidate("cp-1")
		c.advanceTo(5 * time.Second)
		endpoints, lease := c.lockHolders()
		assert.Equal(t, tc.endpoints, endpoints, "v1.%d", tc.minor)
		assert.Equal(t, tc.lease, lease, "v1.%d", tc.minor)
		var kinds []string
		for _, object := range c.server.List(api.Events) {
			e := object.(*corev1.Event)
			assert.Regexp(t, "^cp-1_[0-9a-f-]{36} became leader$", e.Message)
			assert.Equal(t, "kube-controller-manager", e.Source.Component)
			kinds = append(kinds, e.InvolvedObject.Kind)
		}
		assert.ElementsMatch(t, tc.events, kinds, "v1.%d", tc.minor)
	}
}

// During an upgrade, candidates of two releases share a lock object: endpoints and endpointsleases share the Endpoints,
// and endpointsleases and leases share the Lease. A candidate that uses both objects respects a holder that renews
// either.
func TestCandidatesOfAdjacentReleasesNeverLeadTogether(t *testing.T) {
	for _, tc := range []struct{ first, second int }{{16, 17}, {17, 16}, {19, 20}, {20, 19}} {
		c := newElectionFixture(t, 3)
		c.useKubernetesMinor(tc.first)
		first := c.startCandidate("cp-1")
		c.advanceTo(2 * time.Second)
		c.useKubernetesMinor(tc.second)
		c.startCandidate("cp-2")
		for second := time.Duration(3); second < 90; second++ {
			c.advanceTo(second * time.Second)
			assert.Equal(t, []string{"cp-1"}, c.leaders(), "v1.%d, v1.%d", tc.first, tc.second)
		}
		first.Signal(hardware.SIGKILL)
		c.advanceTo(120 * time.Second)
		assert.Equal(t, []string{"cp-2"}, c.leaders())
		c.useKubernetesMinor(tc.first)
		c.startCandidate("cp-1")
		c.advanceTo(180 * time.Second)
		assert.Equal(t, []string{"cp-2"}, c.leaders())
	}
}

// A release that uses only a Lease never reads the Endpoints lock of an older release, so both candidates become
// leader.
func TestSkippingMultiLockElectsTwoLeaders(t *testing.T) {
	c := newElectionFixture(t, 4)
	c.useKubernetesMinor(16)
	c.startCandidate("cp-1")
	c.useKubernetesMinor(20)
	c.startCandidate("cp-2")
	c.advanceTo(time.Minute)
	assert.Equal(t, []string{"cp-1", "cp-2"}, c.leaders())
}

func TestUnsupportedLockTypesAreRejected(t *testing.T) {
	for _, tc := range []struct {
		minor      int
		lock, want string
	}{
		{11, "leases", "Invalid lock-type leases"},
		{16, "endpointsleases", "Invalid lock-type endpointsleases"},
		{16, "leases", ""},
		{17, "configmapsleases", ""},
		{23, "configmaps", ""},
		{24, "endpoints", "endpoints lock is removed, migrate to endpointsleases"},
		{26, "endpointsleases", ""},
		{27, "endpointsleases", `resourceLock value must be "leases"`},
		{36, "lease", `resourceLock value must be "leases"`},
	} {
		config := DefaultLeaderElection("kube-scheduler", api.ReleaseOf(tc.minor))
		require.NoError(t, config.ValidateLockType())
		config.ResourceLock = tc.lock
		if tc.want == "" {
			assert.NoError(t, config.ValidateLockType())
		} else {
			assert.EqualError(t, config.ValidateLockType(), tc.want, "v1.%d", tc.minor)
		}
		config.Enabled = false
		assert.NoError(t, config.ValidateLockType())
	}
}

// Since v1.27, candidates use the lease duration in the record. Before that, they use their own flag.
func TestLeaseDurationComesFromRecordSinceV127(t *testing.T) {
	for _, tc := range []struct {
		minor     int
		low, high time.Duration
	}{{26, 5 * time.Second, 14 * time.Second}, {27, 60 * time.Second, 69 * time.Second}} {
		c := newElectionFixture(t, 5)
		c.useKubernetesMinor(tc.minor)
		c.config.LeaseDuration = time.Minute
		first := c.startCandidate("cp-1")
		c.advanceTo(5 * time.Second)
		c.useKubernetesMinor(tc.minor)
		c.config.LeaseDuration, c.config.RenewDeadline = 5*time.Second, 4*time.Second
		c.config.RetryPeriod = 2 * time.Second
		c.startCandidate("cp-2")
		c.advanceTo(30 * time.Second)
		first.Signal(hardware.SIGKILL)
		took := c.runUntil(func() bool { return c.holder() == "cp-2" }) - 30*time.Second
		assert.True(t, took >= tc.low-2*time.Second && took <= tc.high, "v1.%d: %s", tc.minor, took)
	}
}

// Up to v1.13, an empty holder identity does not free the lock, so candidates wait for the full lease duration.
func TestEmptyHolderFreesLockSinceV114(t *testing.T) {
	for minor, free := range map[int]bool{13: false, 14: true} { // any order: the two runs are independent
		c := newElectionFixture(t, 6)
		c.useKubernetesMinor(minor)
		first := c.startCandidate("cp-1")
		c.advanceTo(5 * time.Second)
		first.Signal(hardware.SIGKILL)
		lock := c.server.Get(api.Endpoints, "kube-system", "kube-controller-manager")
		endpoints := lock.DeepCopyObject().(*corev1.Endpoints)
		writeRecordToAnnotation(endpoints, LeaderElectionRecord{})
		c.server.Put(endpoints)
		c.advanceTo(30 * time.Second)
		c.startCandidate("cp-2")
		took := c.runUntil(func() bool { return len(c.leaders()) > 0 }) - 30*time.Second
		assert.Equal(t, free, took < time.Second, "v1.%d: %s", minor, took)
	}
}

// A write in flight at SIGTERM makes the leader's copy of the lock stale. v1.33 fails to release the lock, v1.34 reads
// it first, and v1.37 also retries on conflict.
func TestReleasingLockAfterConcurrentWrite(t *testing.T) {
	for _, tc := range []struct {
		minor    int
		stale    bool // write the lock before the release starts, rather than between its read and its write
		released bool
	}{{33, true, false}, {34, true, true}, {36, false, false}, {37, false, true}} {
		c := newElectionFixture(t, 7)
		c.useKubernetesMinor(tc.minor)
		c.releaseLockOnSIGTERM = true
		p := c.startCandidate("cp-1")
		c.advanceTo(5500 * time.Millisecond)
		touch := func() {
			lease := c.server.Get(api.Leases, "kube-system", "kube-controller-manager").DeepCopyObject().(api.Object)
			lease.SetLabels(map[string]string{"touched": "yes"})
			c.server.Put(lease)
		}
		if tc.stale {
			touch()
		} else {
			touched := false
			c.server.FailRequest = func(r *api.Request) error {
				if r.Verb == api.Update && !touched {
					touched = true
					touch()
				}
				return nil
			}
		}
		p.Signal(hardware.SIGTERM)
		c.advanceTo(6 * time.Second)
		require.False(t, p.Alive())
		assert.Equal(t, tc.released, c.holder() == "", "v1.%d", tc.minor)
	}
}

// A leader whose request hangs stops leading at its renew deadline, whatever the request timeout. Only v1.11 waits for
// the response.
func TestLeaderWithHungRequestExitsAtRenewDeadline(t *testing.T) {
	for minor, limit := range map[int]time.Duration{11: time.Minute, 12: 12100 * time.Millisecond,
		21: 12100 * time.Millisecond, 36: 12100 * time.Millisecond} { // any order: the runs are independent
		c := newElectionFixture(t, 8)
		c.useKubernetesMinor(minor)
		p := c.startCandidate("cp-1")
		c.advanceTo(20 * time.Second)
		c.server.ShouldHang = func(*api.Request) bool { return true }
		ended := c.kernel.Now()
		c.advanceTo(ended.Duration() + 9900*time.Millisecond)
		assert.True(t, p.Alive())
		c.advanceTo(ended.Duration() + limit)
		assert.Equal(t, minor == 11, p.Alive(), "v1.%d", minor)
	}
}

// The 10s renew deadline starts at the first failed renewal, up to 2s after the last successful one. In v1.11 it starts
// at the last successful one.
func TestLeaderExitsAfterTenSecondsOfFailedRenewals(t *testing.T) {
	// any order: the runs are independent
	for minor, early := range map[int]time.Duration{11: 2 * time.Second, 12: 0, 36: 0} {
		c := newElectionFixture(t, 9)
		c.useKubernetesMinor(minor)
		p := c.startCandidate("cp-1")
		c.advanceTo(20 * time.Second)
		tries := 0
		c.server.FailRequest = func(*api.Request) error { tries++; return errors.New("refused") }
		var left sim.Time
		p.Wait(c.kernel.Root(), func(hardware.ExitStatus) { left = c.kernel.Now() })
		c.advanceTo(time.Minute)
		took := left.Duration() - 20*time.Second
		assert.True(t, took >= 9999*time.Millisecond-early && took <= 12100*time.Millisecond-early, "v1.%d: %s", minor, took)
		assert.GreaterOrEqual(t, tries, 5)
	}
}
