package kubeproxy

import (
	"errors"

	"ksim/sim"
)

// This file decides when kube-proxy syncs its rules, as pkg/proxy/runner/bounded_frequency_runner.go does in v1.36.
//
// A change that arrives as a message requests a sync, and a timer runs it. In a large cluster, the watch events of a healthy proxy
// are elided: they are not sent as messages and cost no simulation event. catchUp then replays the changes and the syncs that they
// requested, with the times at which they would have happened, before anything depends on the proxy's state.

// onChange requests a sync for a change that an informer received as a network message. catchUp handles elided changes.
func (x *proxy) onChange() {
	if !x.started {
		x.finishStartup()
	}
	x.requestSync(x.scope.Now())
	x.startSyncTimer()
}

// requestSync handles a request at time t: a sync becomes due as soon as the rate limit allows.
func (x *proxy) requestSync(t sim.Time) {
	if x.services.Snapshot() == nil || x.endpoints.Snapshot() == nil {
		return
	}
	if !x.syncPending {
		x.syncRequestedAt = t
	} else if !x.options.Release.ProxySyncBurst || x.nextSyncAllowed(t) > t {
		return
	}
	x.syncPending = true
	x.syncDueAt = max(t, x.nextSyncAllowed(t))
	x.timerRunsSync = false
}

// nextSyncAllowed returns when a sync that is requested at time t may start, which is minSyncPeriod after the end of the previous
// one. Up to v1.33 it may start immediately if a token is left in a bucket of two, which regains one token per minSyncPeriod
// (pkg/util/async/bounded_frequency_runner.go).
func (x *proxy) nextSyncAllowed(t sim.Time) sim.Time {
	switch {
	case !x.hasWrittenRules:
		return 0
	case x.options.Release.ProxySyncBurst && x.tokenBucketFullAt <= t.Add(x.minSyncPeriod):
		return x.lastSyncEnd
	}
	return x.lastSyncEnd.Add(x.minSyncPeriod)
}

// startSyncTimer starts a timer that runs the pending sync, if there is one. Unlike catchUp, a timer waits while the process is paused.
func (x *proxy) startSyncTimer() {
	if !x.syncPending || x.timerRunsSync {
		return
	}
	x.timerRunsSync = true
	x.syncTimer.Stop()
	x.syncTimer = x.scope.At(x.syncDueAt, "syncProxyRules", func() {
		x.catchUp()
		if x.timerRunsSync {
			x.syncProxyRules(x.scope.Now())
		}
	})
}

// catchUp replays the elided changes, and runs the overdue syncs that have no timer. It schedules no event, and its result does not
// depend on how often it is called, so observers may call it.
func (x *proxy) catchUp() {
	for !x.exited {
		if x.syncPending {
			x.readElidedChangesUntil(x.requestsIgnoredUntil())
		}
		at, changed := x.nextElidedChangeTime()
		switch {
		case changed && (!x.syncPending || x.timerRunsSync || at <= x.syncDueAt):
			x.readElidedChangesUntil(at)
			x.requestSync(at)
		case x.syncPending && !x.timerRunsSync && x.syncDueAt < x.scope.Now():
			x.syncProxyRules(x.syncDueAt)
		default:
			return
		}
	}
}

// catchUpAndScheduleSync catches up and hands any pending sync to a timer. The informers call it when they stop eliding changes, because the
// process may be about to be paused or disconnected.
func (x *proxy) catchUpAndScheduleSync() {
	x.catchUp()
	x.startSyncTimer()
}

// requestsIgnoredUntil returns the time up to which further requests do not affect the pending sync.
func (x *proxy) requestsIgnoredUntil() sim.Time {
	if !x.options.Release.ProxySyncBurst {
		return x.syncDueAt
	}
	tokenAvailableAt := max(x.lastSyncEnd, x.tokenBucketFullAt.Add(-x.minSyncPeriod))
	return min(x.syncDueAt, tokenAvailableAt-1)
}

func (x *proxy) nextElidedChangeTime() (at sim.Time, ok bool) {
	at, ok = x.services.NextElidedChangeTime()
	if other, changed := x.endpoints.NextElidedChangeTime(); changed && (!ok || other < at) {
		return other, true
	}
	return at, ok
}

func (x *proxy) readElidedChangesUntil(t sim.Time) {
	x.services.ReadElidedUntil(t)
	x.endpoints.ReadElidedUntil(t)
}

// syncProxyRules starts at time t to write the kernel's rules from the informer caches, like the upstream method of the same name.
func (x *proxy) syncProxyRules(t sim.Time) {
	x.syncPending = false
	x.timerRunsSync = false
	rules := ruleSet{services: x.services.Snapshot(), endpoints: x.endpoints.Snapshot(), release: x.options.Release,
		kernel: x.scope.Kernel()}
	x.options.Table.scheduleReplace(rules, x.beginSync(t))
}

// beginSync records that a sync starts at time t, and returns when it will finish.
func (x *proxy) beginSync(t sim.Time) sim.Time {
	x.tokenBucketFullAt = max(x.tokenBucketFullAt, t).Add(x.minSyncPeriod)
	x.lastSyncEnd = t.Add(ruleWriteDuration)
	x.hasWrittenRules = true
	return x.lastSyncEnd
}

func (x *proxy) health() error {
	x.catchUp()
	if x.syncPending && x.scope.Now().Sub(x.syncRequestedAt) > maxHealthySyncDelay {
		return errors.New("the rules are not up to date")
	}
	return nil
}
