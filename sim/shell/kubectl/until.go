package kubectl

import (
	"errors"
	"math"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how kubectl waits on one object (client-go tools/watch/until.go UntilWithSync, v0.36): a list followed by a
// watch, repeated whenever the watch ends. Leaves out: the exponential backoff between failed lists.

// errTimedOut is returned when a wait exceeds its deadline (apimachinery pkg/util/wait).
var errTimedOut = errors.New("timed out waiting for the condition")

// relistDelay is the minimum delay before listing again after a watch ends (client-go tools/cache/reflector.go).
const relistDelay = 800 * time.Millisecond

// noDeadline is a deadline that is never reached.
const noDeadline = sim.Time(math.MaxInt64)

// objectConditionWaiter waits until one object satisfies a condition, using list and watch.
type objectConditionWaiter struct {
	*kubectl
	object   *resourceInfo
	deadline sim.Time
	// if not nil, called when the first list does not contain the object
	onAbsent func() (done bool, err error)
	// if not nil, called when the first list is forbidden
	onForbidden func() (done bool, err error)
	// called for each change; returning true or an error ends the wait
	onEvent             func(event api.WatchEvent) (bool, error)
	lastResourceVersion string // the last resourceVersion seen
}

// deadlineAfter converts a timeout to a deadline. A timeout of 0 means no deadline.
func (k *kubectl) deadlineAfter(timeout time.Duration) sim.Time {
	if timeout == 0 {
		return noDeadline
	}
	return k.proc.Now().Add(timeout)
}

// run lists and watches the object until onEvent or onAbsent ends the wait, or the deadline passes.
func (f *objectConditionWaiter) run() error {
	for first := true; ; first = false {
		limited := *f.kubectl
		if f.deadline != noDeadline {
			limited.timeout = max(f.deadline.Sub(f.proc.Now()), 1)
		}
		resp, err := limited.sendRequest(&api.Request{Verb: api.List, Resource: f.object.resource, Namespace: f.object.namespace,
			FieldSelector: fields.OneTermEqualSelector("metadata.name", f.object.name)})
		if api.IsNotFound(err) { // the resource type is no longer served, so the object is gone
			if done, err := f.processList(nil, f.lastResourceVersion == ""); done || err != nil {
				return err
			}
		}
		if first && f.onForbidden != nil && apierrors.IsForbidden(err) {
			if done, err := f.onForbidden(); done || err != nil {
				return err
			}
		}
		if err == nil {
			if done, err := f.processList(resp.Items, first); done || err != nil {
				return err
			}
			if done, err := f.watch(resp.ResourceVersion); done || err != nil {
				return err
			}
		}
		if f.proc.Now() >= f.deadline {
			return errTimedOut
		}
		f.proc.Sleep(min(relistDelay, f.deadline.Sub(f.proc.Now())))
	}
}

// processList delivers an event if a list result differs from the last state seen.
func (f *objectConditionWaiter) processList(items []api.Object, first bool) (done bool, err error) {
	switch {
	case len(items) > 0 && items[0].GetResourceVersion() != f.lastResourceVersion:
		return f.handleWatchEvent(api.WatchEvent{Type: api.Added, Object: items[0]})
	case len(items) == 0 && first && f.onAbsent != nil:
		return f.onAbsent()
	case len(items) == 0 && f.lastResourceVersion != "":
		return f.handleWatchEvent(api.WatchEvent{Type: api.Deleted})
	}
	return false, nil
}

func (f *objectConditionWaiter) handleWatchEvent(event api.WatchEvent) (done bool, err error) {
	f.lastResourceVersion = ""
	if event.Type != api.Deleted {
		f.lastResourceVersion = event.Object.GetResourceVersion()
	}
	return f.onEvent(event)
}

// watch delivers the object's events from the given resourceVersion until the watch ends.
func (f *objectConditionWaiter) watch(from string) (done bool, err error) {
	events := sim.NewQueue[*api.WatchEvent](f.proc.Kernel())
	cancel := f.client.Watch(&api.Request{Verb: api.Watch, Resource: f.object.resource, Namespace: f.object.namespace,
		ResourceVersion: from, FieldSelector: fields.OneTermEqualSelector("metadata.name", f.object.name)},
		func(e api.WatchEvent) { events.Put(&e) }, func(error) { events.Put(nil) })
	defer cancel()
	for {
		wait := sim.NoTimeout
		if f.deadline != noDeadline {
			wait = max(f.deadline.Sub(f.proc.Now()), 0)
		}
		event, received := events.Get(f.proc, wait)
		switch {
		case !received:
			return true, errTimedOut
		case event == nil || event.Type == api.Error:
			return false, nil
		case event.Type == api.Bookmark:
			continue
		}
		if done, err := f.handleWatchEvent(*event); done || err != nil {
			return true, err
		}
	}
}
