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
func (w *objectConditionWaiter) run() error {
	for first := true; ; first = false {
		limited := *w.kubectl
		if w.deadline != noDeadline {
			limited.timeout = max(w.deadline.Sub(w.proc.Now()), 1)
		}
		resp, err := limited.sendRequest(&api.Request{Verb: api.List, Resource: w.object.resource, Namespace: w.object.namespace,
			FieldSelector: fields.OneTermEqualSelector("metadata.name", w.object.name)})
		if api.IsNotFound(err) { // the resource type is no longer served, so the object is gone
			if done, err := w.processList(nil, w.lastResourceVersion == ""); done || err != nil {
				return err
			}
		}
		if first && w.onForbidden != nil && apierrors.IsForbidden(err) {
			if done, err := w.onForbidden(); done || err != nil {
				return err
			}
		}
		if err == nil {
			if done, err := w.processList(resp.Items, first); done || err != nil {
				return err
			}
			if done, err := w.watch(resp.ResourceVersion); done || err != nil {
				return err
			}
		}
		if w.proc.Now() >= w.deadline {
			return errTimedOut
		}
		w.proc.Sleep(min(relistDelay, w.deadline.Sub(w.proc.Now())))
	}
}

// processList delivers an event if a list result differs from the last state seen.
func (w *objectConditionWaiter) processList(items []api.Object, first bool) (done bool, err error) {
	switch {
	case len(items) > 0 && items[0].GetResourceVersion() != w.lastResourceVersion:
		return w.handleWatchEvent(api.WatchEvent{Type: api.Added, Object: items[0]})
	case len(items) == 0 && first && w.onAbsent != nil:
		return w.onAbsent()
	case len(items) == 0 && w.lastResourceVersion != "":
		return w.handleWatchEvent(api.WatchEvent{Type: api.Deleted})
	}
	return false, nil
}

func (w *objectConditionWaiter) handleWatchEvent(event api.WatchEvent) (done bool, err error) {
	w.lastResourceVersion = ""
	if event.Type != api.Deleted {
		w.lastResourceVersion = event.Object.GetResourceVersion()
	}
	return w.onEvent(event)
}

// watch delivers the object's events from the given resourceVersion until the watch ends.
func (w *objectConditionWaiter) watch(from string) (done bool, err error) {
	events := sim.NewQueue[*api.WatchEvent](w.proc.Kernel())
	cancel := w.client.Watch(&api.Request{Verb: api.Watch, Resource: w.object.resource, Namespace: w.object.namespace,
		ResourceVersion: from, FieldSelector: fields.OneTermEqualSelector("metadata.name", w.object.name)},
		func(e api.WatchEvent) { events.Put(&e) }, func(error) { events.Put(nil) })
	defer cancel()
	for {
		wait := sim.NoTimeout
		if w.deadline != noDeadline {
			wait = max(w.deadline.Sub(w.proc.Now()), 0)
		}
		event, received := events.Get(w.proc, wait)
		switch {
		case !received:
			return true, errTimedOut
		case event == nil || event.Type == api.Error:
			return false, nil
		case event.Type == api.Bookmark:
			continue
		}
		if done, err := w.handleWatchEvent(*event); done || err != nil {
			return true, err
		}
	}
}
