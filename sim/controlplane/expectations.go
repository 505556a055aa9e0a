package controlplane

import (
	"time"

	"ksim/sim"
)

// Models kube-controller-manager's UIDTrackingControllerExpectations and slowStartBatch
// (pkg/controller/controller_utils.go, pkg/controller/replicaset/replica_set.go, v1.36).

// expectationsTimeout is how long a controller waits for its own writes to appear in its cache
// (pkg/controller/controller_utils.go ExpectationsTimeout, v1.36).
const expectationsTimeout = 5 * time.Minute

// Expectations tracks the creations and deletions that a controller has requested but not yet seen in its informer, so
// that it does not repeat them.
type Expectations struct {
	kernel *sim.Kernel
	byKey  map[Key]*expectation
}

type expectation struct {
	creations int
	deletions map[Key]struct{}
	timestamp sim.Time
}

// NewExpectations returns an empty set of expectations.
func NewExpectations(k *sim.Kernel) *Expectations {
	return &Expectations{kernel: k, byKey: map[Key]*expectation{}}
}

// ExpectCreations records that n objects are about to be created for owner.
func (x *Expectations) ExpectCreations(owner Key, n int) {
	x.byKey[owner] = &expectation{creations: n, timestamp: x.kernel.Now()}
}

// ExpectDeletions records that the given objects are about to be deleted for owner.
func (x *Expectations) ExpectDeletions(owner Key, objects []Key) {
	e := &expectation{deletions: make(map[Key]struct{}, len(objects)), timestamp: x.kernel.Now()}
	for _, key := range objects {
		e.deletions[key] = struct{}{}
	}
	x.byKey[owner] = e
}

// Expect records both expected creations and expected deletions for owner.
func (x *Expectations) Expect(owner Key, creations int, deletions []Key) {
	x.ExpectDeletions(owner, deletions)
	x.byKey[owner].creations = creations
}

// CreationObserved records that one of owner's expected creations was observed or has failed.
func (x *Expectations) CreationObserved(owner Key) {
	if e := x.byKey[owner]; e != nil {
		e.creations--
	}
}

// DeletionObserved records that the expected deletion of object was observed or has failed.
func (x *Expectations) DeletionObserved(owner, object Key) {
	if e := x.byKey[owner]; e != nil {
		delete(e.deletions, object)
	}
}

// Satisfied reports whether owner may be synced, which is the case if its expectations are fulfilled, have expired
// after five minutes, or were never set.
func (x *Expectations) Satisfied(owner Key) bool {
	e := x.byKey[owner]
	return e == nil || e.creations <= 0 && len(e.deletions) == 0 || x.kernel.Now().Sub(e.timestamp) > expectationsTimeout
}

// Delete removes the expectations of owner.
func (x *Expectations) Delete(owner Key) { delete(x.byKey, owner) }

// RunInParallel calls fn concurrently for each i from 0 to n-1 and waits for all calls to return. It returns the number of
// successful calls and the error with the lowest i.
func RunInParallel(p *sim.Proc, n int, fn func(p *sim.Proc, i int) error) (succeeded int, err error) {
	if n == 1 {
		if err = fn(p, 0); err == nil {
			succeeded = 1
		}
		return succeeded, err
	}
	errs := make([]error, n)
	left := n
	cause := p.Kernel().Cause()
	done := sim.NewFuture[struct{}]()
	for i := range n {
		p.Scope().Go("parallel", func(p *sim.Proc) {
			errs[i] = fn(p, i)
			left--
			if left == 0 {
				done.Resolve(struct{}{}, nil)
			}
		})
	}
	if n > 0 {
		_, _ = done.Await(p, sim.NoTimeout) // Await cannot fail without a deadline
	}
	p.SetCause(cause)
	for _, e := range errs {
		if e == nil {
			succeeded++
		} else if err == nil {
			err = e
		}
	}
	return succeeded, err
}

// SlowStartBatch calls fn count times in concurrent batches of 1, 2, 4 and so on. It stops after the first batch with
// an error, so that a request that is bound to fail is not sent a thousand times.
func SlowStartBatch(p *sim.Proc, count int, fn func(p *sim.Proc, i int) error) (succeeded int, err error) {
	remaining := count
	for batch := min(count, 1); batch > 0; batch = min(2*batch, remaining) {
		from := count - remaining
		done, err := RunInParallel(p, batch, func(p *sim.Proc, i int) error { return fn(p, from+i) })
		succeeded += done
		if err != nil {
			return succeeded, err
		}
		remaining -= batch
	}
	return succeeded, nil
}
