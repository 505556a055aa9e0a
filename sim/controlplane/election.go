package controlplane

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models client-go's leader election (tools/leaderelection/leaderelection.go, v0.36, with the differences from v8 to
// v0.37): acquiring, renewing (including the fast path) and releasing the lock, and the leader's health check. Leaves
// out: coordinated leader election (alpha in v1.31, off by default in every release).

// LeaderElectionConfig specifies the lock and the timing of a leader election.
type LeaderElectionConfig struct {
	api.ElectionBehavior

	Enabled       bool
	LeaseDuration time.Duration // how long other candidates wait after they observed the last renewal
	RenewDeadline time.Duration // how long the holder retries a renewal before it stops leading
	RetryPeriod   time.Duration // interval between attempts to acquire or renew the lock
	ResourceLock  string        // lock type: leases, endpoints, configmaps, endpointsleases or configmapsleases
	Namespace     string
	Name          string
	// ReleaseOnCancel makes the leader clear the lock's holder identity when it stops leading.
	ReleaseOnCancel bool
	// EventSourceComponent is the source component of LeaderElection Events. It defaults to Name.
	EventSourceComponent string
	// NoEvents is set for a lock without an event recorder.
	NoEvents bool
	// Identity is the candidate's name in the lock. It defaults to the machine name followed by a new UUID.
	Identity string
	// RequestTimeout is the timeout of each request. If it is 0, RequestTimeoutPolicy determines the timeout, as in the Kubernetes
	// components.
	RequestTimeout time.Duration
}

// DefaultLeaderElection returns component-base's defaults (config/v1alpha1/defaults.go, the same in every release): a
// lease duration of 15s, a renew deadline of 10s, a retry period of 2s and a lock in kube-system.
func DefaultLeaderElection(name string, release *api.Release) LeaderElectionConfig {
	return LeaderElectionConfig{ElectionBehavior: release.ElectionBehavior, Enabled: true, LeaseDuration: 15 * time.Second,
		RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second, ResourceLock: string(release.DefaultLockType),
		Namespace: "kube-system", Name: name}
}

// ValidateDurations returns client-go's error if the durations are invalid or inconsistent.
func (c *LeaderElectionConfig) ValidateDurations() error {
	switch {
	case !c.Enabled:
		return nil
	case c.LeaseDuration <= c.RenewDeadline:
		return errors.New("leaseDuration must be greater than renewDeadline")
	case c.RenewDeadline*1000 <= c.RetryPeriod*jitterPerMille:
		return errors.New("renewDeadline must be greater than retryPeriod*JitterFactor")
	case c.LeaseDuration < 1:
		return errors.New("leaseDuration must be greater than zero")
	case c.RenewDeadline < 1:
		return errors.New("renewDeadline must be greater than zero")
	case c.RetryPeriod < 1:
		return errors.New("retryPeriod must be greater than zero")
	}
	return nil
}

const (
	// jitterPerMille spreads attempts to acquire the lock over 1 to 2.2 retry periods (leaderelection.JitterFactor =
	// 1.2).
	jitterPerMille = 1200
	// expiredLeaseHealthTolerance is how long a leader is still reported healthy after its lease has expired (the argument of
	// NewLeaderHealthzAdaptor in the components).
	expiredLeaseHealthTolerance = 20 * time.Second
	// unsetTime is a sentinel for an unset time. It lies in the distant past.
	unsetTime sim.Time = -1 << 62
)

// LeaderElector competes for a lock. A process with the same Identity as the current holder continues as the holder.
type LeaderElector struct {
	Identity string

	config   LeaderElectionConfig
	process  *hardware.Process
	kernel   *sim.Kernel
	recorder *EventRecorder
	lock     resourceLock
	random   *sim.RandomStream

	leading        bool
	observedRecord LeaderElectionRecord // the record most recently read or written
	// local time when that record was first seen; its own timestamps are never compared
	observedAt           sim.Time
	lastReadLockState    lockState   // the lock state most recently read
	observedWriteEventID sim.EventID // trace event of the write that produced the observed record
	lastRenewal          sim.EventID // trace event of this elector's last successful write
	previousRecord       LeaderElectionRecord
	standby              standbyCandidate
}

// NewLeaderElector returns an elector for process p. It returns client-go's error if the durations are inconsistent or
// the release does not support the lock type.
func NewLeaderElector(p *hardware.Process, client api.Client, config LeaderElectionConfig) (*LeaderElector, error) {
	if err := config.ValidateDurations(); err != nil {
		return nil, err
	}
	random := p.Scope().Rand(p.Machine().Name + "/" + p.Name + "/leader-election")
	identity := cmp.Or(config.Identity, p.Machine().Name+"_"+api.NewUUID(random))
	elector := &LeaderElector{Identity: identity, config: config, process: p, kernel: p.Kernel(),
		random: random, recorder: NewEventRecorder(client, cmp.Or(config.EventSourceComponent, config.Name)).WithHost("", p.Machine().Clock().Now),
		observedAt: unsetTime, standby: standbyCandidate{kernel: p.Kernel()}}
	elector.standby.elector = elector
	lock, err := newResourceLock(client, &config, identity)
	elector.lock = lock
	return elector, err
}

// IsLeader reports whether the last record that the elector read or wrote names it as the holder.
func (le *LeaderElector) IsLeader() bool { return le.observedRecord.HolderIdentity == le.Identity }

// Leader returns the identity of the last observed lock holder, or "" if there is none.
func (le *LeaderElector) Leader() string { return le.observedRecord.HolderIdentity }

// IsRunningLeaderWork reports whether the work guarded by the lock is running. The work can continue for up to RenewDeadline after
// the lock is lost.
func (le *LeaderElector) IsRunningLeaderWork() bool { return le.leading }

// Check returns an error if the elector is the leader but its lease expired more than expiredLeaseHealthTolerance ago. It backs
// the health endpoints (HealthzAdaptor.Check).
func (le *LeaderElector) Check() error {
	if le.IsLeader() && le.kernel.Now().Sub(le.observedAt) > le.config.LeaseDuration+expiredLeaseHealthTolerance {
		return fmt.Errorf("failed election to renew leadership on lease %s", le.config.Name)
	}
	return nil
}

// Run blocks until it acquires the lock, calls started in a new process, and returns once it has failed to renew the
// lock for RenewDeadline. The caller is responsible for stopping what started began.
func (le *LeaderElector) Run(p *sim.Proc, started func(p *sim.Proc)) {
	le.acquire(p)
	le.setLeading(true)
	p.Scope().Go("leading", started)
	le.renew(p)
}

// Stop notifies the elector that Run and the work guarded by the lock have been stopped. It releases the lock if it is
// leading, then calls exit.
func (le *LeaderElector) Stop(exit func()) {
	if !le.leading {
		exit()
		return
	}
	le.setLeading(false)
	le.process.Go("release lock", func(p *sim.Proc) {
		le.Release(p)
		exit()
	})
}

func (le *LeaderElector) setLeading(leading bool) {
	if le.leading != leading {
		le.leading = leading
		le.process.NotifyObservableStateChanged()
	}
}

func (le *LeaderElector) acquire(p *sim.Proc) {
	le.log(msgAttemptingToAcquire, nil)
	for began := p.Now(); !le.tryAcquireOrRenew(p, sim.NoTimeout) && !le.kernel.Broken("lock"); began = p.Now() {
		le.waitForNextPoll(p, began)
	}
	le.reportTimerStopped(LeaseDurationSetting)
	le.log(msgAcquiredLease, nil)
	le.becameLeader()
}

func (le *LeaderElector) renew(p *sim.Proc) {
	if le.config.RequestTimeoutPolicy == api.NoElectionRequestTimeout {
		for le.renewOnceLegacy(p) {
		}
	} else {
		for le.renewOnce(p) || le.kernel.Broken("renew deadline") {
			le.reportTimerStopped(RenewDeadlineSetting)
			p.Sleep(le.config.RetryPeriod)
		}
	}
	le.reportTimerStopped(RenewDeadlineSetting)
	le.log(msgFailedToRenew, sim.ErrTimeout)
	le.stoppedLeading()
	if le.config.ReleaseOnCancel {
		le.Release(p)
	}
}

// renewOnce tries to renew the lock every RetryPeriod until it succeeds or RenewDeadline has passed. If an attempt
// takes longer than the period, the next starts immediately, because the ticker buffers one tick (apimachinery
// wait.PollUntilContextTimeout).
func (le *LeaderElector) renewOnce(p *sim.Proc) bool {
	start := p.Now()
	le.reportTimer(RenewDeadlineSetting, start, le.config.RenewDeadline)
	for tick := time.Duration(0); ; tick++ {
		if le.tryAcquireOrRenew(p, le.config.RenewDeadline-p.Now().Sub(start)) {
			return true
		}
		if passed := p.Now().Sub(start) / le.config.RetryPeriod; passed > tick {
			tick = passed - 1
			if p.Now().Sub(start) >= le.config.RenewDeadline {
				return false
			}
			continue
		}
		next := (tick + 1) * le.config.RetryPeriod
		p.Sleep(min(next, le.config.RenewDeadline) - p.Now().Sub(start))
		if next >= le.config.RenewDeadline {
			return false
		}
	}
}

// renewOnceLegacy is renewOnce as implemented in client-go v8 (Kubernetes v1.11). It waits before the first attempt,
// attempts have no timeout, ticks during an attempt are dropped, and a final attempt is made at the deadline
// (apimachinery wait.Poll).
func (le *LeaderElector) renewOnceLegacy(p *sim.Proc) bool {
	start := p.Now()
	le.reportTimer(RenewDeadlineSetting, start, le.config.RenewDeadline)
	for {
		passed := p.Now().Sub(start)
		next := min((passed/le.config.RetryPeriod+1)*le.config.RetryPeriod, le.config.RenewDeadline)
		p.Sleep(next - passed)
		if le.tryAcquireOrRenew(p, sim.NoTimeout) {
			return true
		}
		if next >= le.config.RenewDeadline {
			return false
		}
	}
}

// tryAcquireOrRenew makes one attempt to acquire or renew the lock and reports whether it succeeded. If timeout is
// sim.NoTimeout, only the per-request timeout applies.
func (le *LeaderElector) tryAcquireOrRenew(p *sim.Proc, timeout time.Duration) bool {
	start := p.Now()
	limit := le.requestTimeLimits(start, timeout)
	record := LeaderElectionRecord{HolderIdentity: le.Identity, LeaseDuration: le.config.LeaseDuration,
		RenewTime: le.wallClockNow(), AcquireTime: le.wallClockNow()}

	if le.config.RenewFastPath && le.IsLeader() && le.leaseValid(start) {
		record.AcquireTime, record.Transitions = le.observedRecord.AcquireTime, le.observedRecord.Transitions
		err := le.lock.update(p, record, limit)
		if err == nil {
			le.observeOwnWrite(record)
			return true
		}
		le.log(msgFailedFastRenewal, err)
		le.process.RecordServingFailure()
	}

	old, err := le.lock.get(p, limit)
	if apierrors.IsNotFound(err) {
		if err := le.lock.create(p, record, limit); err != nil {
			le.log(msgFailedToCreateLock, err)
			return false
		}
		le.previousRecord = LeaderElectionRecord{}
		le.observeOwnWrite(record)
		return true
	}
	if err != nil {
		le.log(msgFailedToGetLock, err)
		if le.IsLeader() {
			le.process.RecordServingFailure()
		}
		return false
	}
	if !old.equal(&le.lastReadLockState) {
		le.setObservedRecord(old.record)
		le.standby.observeChange(le, &old)
		le.lastReadLockState, le.observedWriteEventID = old, old.writeEvent
		if !le.leading {
			le.reportTimer(LeaseDurationSetting, le.observedAt, le.leaseDuration())
		}
	}
	held := old.record.HolderIdentity != "" || !le.config.AcquiresUnheldLocks
	if held && (le.leaseValid(start) || le.kernel.Broken("lease expiry")) && !le.IsLeader() {
		return false
	}
	le.previousRecord = old.record
	if le.IsLeader() {
		record.AcquireTime, record.Transitions = old.record.AcquireTime, old.record.Transitions
	} else {
		record.Transitions = old.record.Transitions + 1
		le.setTakeoverCause(old.record)
	}
	if err := le.lock.update(p, record, limit); err != nil {
		le.log(msgFailedToUpdateLock, err)
		return false
	}
	le.observeOwnWrite(record)
	return true
}

// requestTimeLimits returns the time limits for the requests of an attempt that began at start: the per-request timeout of the
// lock's client, and the deadline of the attempt.
func (le *LeaderElector) requestTimeLimits(start sim.Time, within time.Duration) requestTimeLimits {
	l := requestTimeLimits{timeout: sim.NoTimeout, deadline: unsetTime}
	switch le.config.RequestTimeoutPolicy {
	case api.RenewDeadlineTimeout:
		l.timeout = le.config.RenewDeadline
	case api.HalfRenewDeadlineTimeout:
		l.timeout = max(le.config.RenewDeadline/2, time.Second)
	}
	l.timeout = cmp.Or(le.config.RequestTimeout, l.timeout)
	if within >= 0 {
		l.deadline = start.Add(within)
	}
	return l
}

// setObservedRecord remembers a record and when it was first seen.
func (le *LeaderElector) setObservedRecord(record LeaderElectionRecord) {
	le.observedRecord, le.observedAt = record, le.kernel.Now()
}

func (le *LeaderElector) observeOwnWrite(record LeaderElectionRecord) {
	le.setObservedRecord(record)
	le.lastRenewal = le.lock.lastWrite()
}

func (le *LeaderElector) leaseValid(now sim.Time) bool {
	return le.observedAt.Add(le.leaseDuration()) > now
}

// leaseDuration returns how long the observed record stays valid.
func (le *LeaderElector) leaseDuration() time.Duration {
	if le.config.UsesRecordedLeaseDuration {
		return le.observedRecord.LeaseDuration
	}
	return le.config.LeaseDuration
}

// Flag names that label an elector's timers when they are reported to observers.
const (
	LeaseDurationSetting = "leader-elect-lease-duration"
	RenewDeadlineSetting = "leader-elect-renew-deadline"
)

func (le *LeaderElector) reportTimer(setting string, start sim.Time, length time.Duration) {
	if le.process.Observed() {
		le.process.ReportTimer(setting, le.lockObjectName(), start, start.Add(length))
	}
}

func (le *LeaderElector) reportTimerStopped(setting string) {
	if le.process.Observed() {
		le.process.ReportTimerStopped(setting, le.lockObjectName())
	}
}

func (le *LeaderElector) wallClockNow() time.Time {
	return le.process.Machine().Clock().Now().UTC().Truncate(time.Microsecond)
}

// Release clears the lock's holder identity so that another candidate can acquire the lock on its next attempt
// (ReleaseOnCancel). It takes at most RenewDeadline and reports whether it succeeded.
func (le *LeaderElector) Release(p *sim.Proc) bool {
	limit := le.requestTimeLimits(p.Now(), le.config.RenewDeadline)
	for {
		transitions := le.observedRecord.Transitions
		if le.config.ReadsLockBeforeReleasing {
			old, err := le.lock.get(p, limit)
			if err != nil {
				return false
			}
			transitions = old.record.Transitions
		}
		if !le.IsLeader() {
			return true
		}
		now := le.wallClockNow()
		record := LeaderElectionRecord{Transitions: transitions, LeaseDuration: time.Second, RenewTime: now, AcquireTime: now}
		err := le.lock.update(p, record, limit)
		if err == nil {
			le.setObservedRecord(record)
			return true
		}
		if !le.config.RetriesLockRelease || !apierrors.IsConflict(err) {
			return false
		}
	}
}

func (le *LeaderElector) lockObjectName() string {
	return le.lock.objectLocks()[0].resource.Singular + "/" + le.config.Namespace + "/" + le.config.Name
}

// missedRenewalCause returns the trace event that may have kept the candidate on machine from renewing the lock since
// the given renewal, or 0.
func (le *LeaderElector) missedRenewalCause(machine string, renewal sim.EventID) sim.EventID {
	m := le.process.Machine().Datacenter().Machine(machine)
	if m == nil || renewal == 0 {
		return 0
	}
	return m.DowntimeCause(le.process.Name, le.kernel.Trace().Event(renewal).T)
}

// setTakeoverCause attributes the write that takes over the lock to the event that kept the previous holder from
// renewing it.
func (le *LeaderElector) setTakeoverCause(old LeaderElectionRecord) {
	if old.HolderIdentity != "" {
		le.kernel.SetCause(cmp.Or(le.missedRenewalCause(machineOfHolderIdentity(old.HolderIdentity), le.observedWriteEventID), le.observedWriteEventID))
	} else {
		le.kernel.SetCause(le.observedWriteEventID)
	}
}

func (le *LeaderElector) becameLeader() {
	le.kernel.SetCause(le.lastRenewal)
	event := sim.Event{Level: sim.LevelSignificant, Related: "machine/" + le.process.Machine().Name}
	old := le.previousRecord
	event.Name = machineOfHolderIdentity(old.HolderIdentity)
	switch {
	case old.HolderIdentity == "" && old.AcquireTime.IsZero():
		event.How, event.Since = "Acquired", le.observedWriteEventID
	case old.HolderIdentity == "":
		event.How, event.Since = "Released", le.observedWriteEventID
	case old.HolderIdentity == le.Identity:
		event.How = "Again"
	default:
		event.How, event.Since = "Expired", le.observedWriteEventID
		event.Wait, event.Setting = old.LeaseDuration, "leaseDurationSeconds"
	}
	le.recordEvent("became leader", event)
}

func (le *LeaderElector) stoppedLeading() {
	since := le.lastRenewal
	le.kernel.SetCause(le.missedRenewalCause(le.process.Machine().Name, since))
	event := sim.Event{Level: sim.LevelSignificant, Since: since, Wait: le.config.RenewDeadline, Setting: "renewDeadline",
		Related: "machine/" + le.process.Machine().Name, How: "NotRenewed"}
	if other := le.Leader(); other != "" && !le.IsLeader() {
		event.How, event.Name = "Overtaken", machineOfHolderIdentity(other)
	}
	le.recordEvent("stopped leading", event)
}

// IsEndOfLeadership reports whether a trace event says that a leader has lost its Lease: it could not renew it, or another candidate has
// taken it. All other LeaderElection events say that a candidate has become the leader.
func IsEndOfLeadership(e *sim.Event) bool {
	return e.Reason == "LeaderElection" && (e.How == "NotRenewed" || e.How == "Overtaken")
}

// machineOfHolderIdentity returns the machine name from a holder identity. Identities generated by NewLeaderElector start with the
// machine name.
func machineOfHolderIdentity(identity string) string {
	machine, _, _ := strings.Cut(identity, "_")
	return machine
}

// recordEvent writes a LeaderElection Event for each of the lock's objects and emits the trace event (client-go resourcelock
// RecordEvent).
func (le *LeaderElector) recordEvent(what string, event sim.Event) {
	event.Object = le.lockObjectName()
	if le.config.NoEvents {
		event.Reason, event.Message = "LeaderElection", le.Identity+" "+what
		le.kernel.SetCause(le.process.Scope().Emit(event))
		return
	}
	for i, lock := range le.lock.objectLocks() {
		e := Event{Resource: lock.resource, Object: lock.object(), Reason: "LeaderElection", Message: le.Identity + " " + what}
		if i == 0 {
			e.TraceEvent = event
			le.kernel.SetCause(le.recorder.Record(e))
		} else {
			le.recorder.RecordWithoutTrace(e, le.kernel.Cause())
		}
	}
}
