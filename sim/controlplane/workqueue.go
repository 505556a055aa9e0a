package controlplane

import (
	"time"

	"ksim/sim"
)

// Models client-go's rate limiting work queue (util/workqueue, v0.36): deduplication, at most one worker per key, and
// delayed and rate-limited adds. Leaves out: metrics and shutdown (a queue stops when its scope ends).

// RetryRateLimits determines how long a WorkQueue waits before retrying a failed key.
type RetryRateLimits struct {
	BaseDelay, MaxDelay time.Duration // the per-key delay is BaseDelay * 2^failures, capped at MaxDelay
	// minimum interval between retries across all keys once Burst is used up; 0 means no limit
	TokenRefillInterval time.Duration
	Burst               int64
}

// DefaultRateLimits returns the limits of client-go's DefaultControllerRateLimiter: a per-key delay that doubles from
// 5ms to 1000s, and an overall limit of 10 per second with a burst of 100 (util/workqueue/default_rate_limiters.go,
// v0.36).
func DefaultRateLimits() RetryRateLimits {
	return RetryRateLimits{BaseDelay: 5 * time.Millisecond, MaxDelay: 1000 * time.Second, TokenRefillInterval: 100 * time.Millisecond, Burst: 100}
}

// WorkQueue holds the keys that a controller has yet to sync. Adding a key that is already queued has no effect. A key
// added while it is being synced is synced again afterward.
type WorkQueue[K comparable] struct {
	scope         *sim.Scope
	limits        RetryRateLimits
	queuedKeys    []K
	items         map[K]*queueItem
	failures      map[K]int
	bucketFullAt  sim.Time    // time at which the overall token bucket will be full again
	creationCause sim.EventID // the trace cause when the queue was created; for a controller, its manager's leader election

	workers, busyWorkers int
	name                 string
	sync                 func(*sim.Proc, K)
}

type queueItem struct {
	waiting    bool // the key is queued, or will be queued when processing ends
	processing bool
	cause      sim.EventID
	timer      sim.Timer // timer of a pending AddAfter
	readyAt    sim.Time
}

// NewWorkQueue returns an empty queue that stops when scope ends.
func NewWorkQueue[K comparable](scope *sim.Scope, limits RetryRateLimits) *WorkQueue[K] {
	return &WorkQueue[K]{scope: scope, limits: limits, items: map[K]*queueItem{}, failures: map[K]int{},
		creationCause: scope.Kernel().Cause()}
}

// Run starts syncing keys with at most the given number of concurrent workers. sync runs in a simulated process, with
// the trace cause of the key's latest Add.
//
// Workers are started on demand and exit when the queue is empty. This saves the memory of idle processes and makes no
// observable difference.
func (q *WorkQueue[K]) Run(name string, workers int, sync func(p *sim.Proc, key K)) {
	q.name = name
	q.workers = workers
	q.sync = sync
	q.attributeOldKeysToTakeover()
	for i := 0; i < len(q.queuedKeys); i++ {
		q.startWorker()
	}
}

// attributeOldKeysToTakeover corrects the trace causes of the keys from the initial lists. A write that the previous leader has had
// time to handle does not explain what the new leader does, so the leader election becomes the cause instead.
func (q *WorkQueue[K]) attributeOldKeysToTakeover() {
	const timeToHandle = 30 * time.Second // A heuristic: enough for a sync that creates 500 pods at the default kube-api-qps.
	if q.creationCause == 0 {
		return
	}
	trace := q.scope.Kernel().Trace()
	lastRenewal := trace.Event(q.creationCause).Since // the previous leader's last write of the Lease
	if lastRenewal == 0 {
		return
	}
	for _, key := range q.queuedKeys {
		if item := q.items[key]; item.cause == 0 || trace.TimeOf(lastRenewal).Sub(trace.TimeOf(item.cause)) > timeToHandle {
			item.cause = q.creationCause
		}
	}
}

// RunRetrying is like Run for a sync function that can fail. A failed key is requeued with rate limiting, and dropped
// after maxRetries consecutive retries (0 means no limit).
func (q *WorkQueue[K]) RunRetrying(name string, workers, maxRetries int, sync func(*sim.Proc, K) error) {
	q.Run(name, workers, func(p *sim.Proc, key K) {
		err := sync(p, key)
		if err == nil || maxRetries > 0 && q.failures[key] >= maxRetries {
			q.Forget(key)
			return
		}
		q.AddRateLimited(key)
	})
}

// Len returns the number of queued keys, excluding those that are waiting for a delay to expire.
func (q *WorkQueue[K]) Len() int { return len(q.queuedKeys) }

// Idle reports whether no key is queued or being synced.
func (q *WorkQueue[K]) Idle() bool { return len(q.queuedKeys) == 0 && q.busyWorkers == 0 }

// Add queues key immediately.
func (q *WorkQueue[K]) Add(key K) {
	item := q.getOrCreateItem(key)
	// Before Run, keys come from the initial lists, which are not in write order, so keep the newest write as the trace cause.
	if cause := q.scope.Kernel().Cause(); q.sync != nil || cause > item.cause {
		item.cause = cause
	}
	if item.waiting {
		return
	}
	item.waiting = true
	if !item.processing {
		q.enqueue(key)
	}
}

// AddAfter queues key after d. If the key already has a pending delay, the earlier time wins.
func (q *WorkQueue[K]) AddAfter(key K, d time.Duration) {
	if d <= 0 {
		q.Add(key)
		return
	}
	item := q.getOrCreateItem(key)
	readyAt := q.scope.Now().Add(d)
	if item.timer.Pending() {
		if item.readyAt <= readyAt {
			return
		}
		item.timer.Stop()
	}
	item.readyAt = readyAt
	item.timer = q.scope.After(d, "work queue delay", func() { q.Add(key) })
}

// AddRateLimited counts a failure for key and queues it after the delay given by the rate limits.
func (q *WorkQueue[K]) AddRateLimited(key K) { q.AddAfter(key, q.nextDelay(key)) }

// Forget resets the failure count of key.
func (q *WorkQueue[K]) Forget(key K) { delete(q.failures, key) }

// NumRequeues returns how many times AddRateLimited was called for key since the last Forget.
func (q *WorkQueue[K]) NumRequeues(key K) int { return q.failures[key] }

func (q *WorkQueue[K]) nextDelay(key K) time.Duration {
	failed := q.failures[key]
	q.failures[key] = failed + 1
	delay := q.limits.MaxDelay
	if failed < 40 && q.limits.BaseDelay<<failed>>failed == q.limits.BaseDelay { // guard against overflow
		delay = min(q.limits.BaseDelay<<failed, q.limits.MaxDelay)
	}
	if q.limits.TokenRefillInterval > 0 {
		now := q.scope.Now()
		q.bucketFullAt = max(q.bucketFullAt, now).Add(q.limits.TokenRefillInterval)
		delay = max(delay, q.bucketFullAt.Sub(now)-time.Duration(q.limits.Burst)*q.limits.TokenRefillInterval)
	}
	return delay
}

func (q *WorkQueue[K]) getOrCreateItem(key K) *queueItem {
	item := q.items[key]
	if item == nil {
		item = &queueItem{}
		q.items[key] = item
	}
	return item
}

func (q *WorkQueue[K]) enqueue(key K) {
	q.queuedKeys = append(q.queuedKeys, key)
	q.startWorker()
}

func (q *WorkQueue[K]) startWorker() {
	if q.sync != nil && q.busyWorkers < q.workers {
		q.busyWorkers++
		q.scope.Go(q.name, q.runWorker)
	}
}

// runWorker syncs keys until the queue is empty.
func (q *WorkQueue[K]) runWorker(p *sim.Proc) {
	for len(q.queuedKeys) > 0 {
		key := q.queuedKeys[0]
		var none K
		q.queuedKeys[0] = none
		q.queuedKeys = q.queuedKeys[1:]
		item := q.items[key]
		item.waiting, item.processing = false, true
		p.SetCause(item.cause)
		q.sync(p, key)
		item.processing = false
		switch {
		case item.waiting:
			q.queuedKeys = append(q.queuedKeys, key)
		case !item.timer.Pending():
			delete(q.items, key)
		}
	}
	q.busyWorkers--
}
