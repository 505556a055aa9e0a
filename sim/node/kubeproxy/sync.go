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
func (p *proxy) onChange() {
	if !p.started {
		p.finishStartup()
	}
	p.requestSync(p.scope.Now())
	p.startSyncTimer()
}

// requestSync handles a request at time t: a sync becomes due as soon as the rate limit allows.
func (p *proxy) requestSync(t sim.Time) {
	if p.services.Snapshot() == nil || p.endpoints.Snapshot() == nil {
		return
	}
	if !p.syncPending {
		p.syncRequestedAt = t
	} else if !p.options.Release.ProxySyncBurst || p.nextSyncAllowed(t) > t {
		return
	}
	p.syncPending = true
	p.syncDueAt = max(t, p.nextSyncAllowed(t))
	p.timerRunsSync = false
}

// nextSyncAllowed returns when a sync that is requested at time t may start, which is minSyncPeriod after the end of the previous
// one. Up to v1.33 it may start immediately if a token is left in a bucket of two, which regains one token per minSyncPeriod
// (pkg/util/async/bounded_frequency_runner.go).
func (p *proxy) nextSyncAllowed(t sim.Time) sim.Time {
	switch {
	case !p.hasWrittenRules:
		return 0
	case p.options.Release.ProxySyncBurst && p.tokenBucketFullAt <= t.Add(p.minSyncPeriod):
		return p.lastSyncEnd
	}
	return p.lastSyncEnd.Add(p.minSyncPeriod)
}

// startSyncTimer starts a timer that runs the pending sync, if there is one. Unlike catchUp, a timer waits while the process is paused.
func (p *proxy) startSyncTimer() {
	if !p.syncPending || p.timerRunsSync {
		return
	}
	p.timerRunsSync = true
	p.syncTimer.Stop()
	p.syncTimer = p.scope.At(p.syncDueAt, "syncProxyRules", func() {
		p.catchUp()
		if p.timerRunsSync {
			p.syncProxyRules(p.scope.Now())
		}
	})
}

// catchUp replays the elided changes, and runs the overdue syncs that have no timer. It schedules no event, and its result does not
// depend on how often it is called, so observers may call it.
func (p *proxy) catchUp() {
	for !p.exited {
		if p.syncPending {
			p.readElidedChangesUntil(p.requestsIgnoredUntil())
		}
		at, changed := p.nextElidedChangeTime()
		switch {
		case changed && (!p.syncPending || p.timerRunsSync || at <= p.syncDueAt):
			p.readElidedChangesUntil(at)
			p.requestSync(at)
		case p.syncPending && !p.timerRunsSync && p.syncDueAt < p.scope.Now():
			p.syncProxyRules(p.syncDueAt)
		default:
			return
		}
	}
}

// catchUpAndScheduleSync catches up and hands any pending sync to a timer. The informers call it when they stop eliding changes, because the
// process may be about to be paused or disconnected.
func (p *proxy) catchUpAndScheduleSync() {
	p.catchUp()
	p.startSyncTimer()
}

// requestsIgnoredUntil returns the time up to which further requests do not affect the pending sync.
func (p *proxy) requestsIgnoredUntil() sim.Time {
	if !p.options.Release.ProxySyncBurst {
		return p.syncDueAt
	}
	tokenAvailableAt := max(p.lastSyncEnd, p.tokenBucketFullAt.Add(-p.minSyncPeriod))
	return min(p.syncDueAt, tokenAvailableAt-1)
}

func (p *proxy) nextElidedChangeTime() (at sim.Time, ok bool) {
	at, ok = p.services.NextElidedChangeTime()
	if other, changed := p.endpoints.NextElidedChangeTime(); changed && (!ok || other < at) {
		return other, true
	}
	return at, ok
}

func (p *proxy) readElidedChangesUntil(t sim.Time) {
	p.services.ReadElidedUntil(t)
	p.endpoints.ReadElidedUntil(t)
}

// syncProxyRules starts at time t to write the kernel's rules from the informer caches, like the upstream method of the same name.
func (p *proxy) syncProxyRules(t sim.Time) {
	p.syncPending = false
	p.timerRunsSync = false
	rules := ruleSet{services: p.services.Snapshot(), endpoints: p.endpoints.Snapshot(), release: p.options.Release,
		kernel: p.scope.Kernel()}
	p.options.Table.scheduleReplace(rules, p.beginSync(t))
}

// beginSync records that a sync starts at time t, and returns when it will finish.
func (p *proxy) beginSync(t sim.Time) sim.Time {
	p.tokenBucketFullAt = max(p.tokenBucketFullAt, t).Add(p.minSyncPeriod)
	p.lastSyncEnd = t.Add(ruleWriteDuration)
	p.hasWrittenRules = true
	return p.lastSyncEnd
}

func (p *proxy) health() error {
	p.catchUp()
	if p.syncPending && p.scope.Now().Sub(p.syncRequestedAt) > maxHealthySyncDelay {
		return errors.New("the rules are not up to date")
	}
	return nil
}
