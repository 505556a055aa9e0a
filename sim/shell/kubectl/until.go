package kubectl

import (
	"errors"
	"math"
	"time"

	"k8s.io/apimachinery/pkg/fields"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how kubectl waits on one object (client-go tools/watch/until.go UntilWithSync, v0.36): a list followed by a
// watch, repeated whenever the watch ends. Leaves out: the exponential backoff between failed lists.

// errTimedOut is returned when a wait exceeds its deadline (apimachinery pkg/util/wait).
var errTimedOut = errors.New("timed out waiting for the condition")

// relistDelay is the minimum delay before listing again after a watch ends (client-go tools/cache/reflector.go).
const relistPause = 800 * time.Millisecond

// noDeadline is a deadline that is never reached.
const never = sim.Time(math.MaxInt64)

// objectWait waits until one object satisfies a condition, using list and watch.
type following struct {
	*kubectl
	at       *info
	deadline sim.Time
	absent   func() (done bool, err error)            // if not nil, called when the first list does not contain the object
	see      func(event api.WatchEvent) (bool, error) // called for each change; returning true or an error ends the wait
	version  string                                   // the last resourceVersion seen
}

// deadlineAfter converts a timeout to a deadline. A timeout of 0 means no deadline.
func (k *kubectl) within(timeout time.Duration) sim.Time {
	if timeout == 0 {
		return never
	}
	return k.proc.Now().Add(timeout)
}

// run lists and watches the object until onEvent or onAbsent ends the wait, or the deadline passes.
func (f *following) run() error {
	for first := true; ; first = false {
		limited := *f.kubectl
		if f.deadline != never {
			limited.timeout = max(f.deadline.Sub(f.proc.Now()), 1)
		}
		resp, err := limited.do(&api.Request{Verb: api.List, Resource: f.at.resource, Namespace: f.at.namespace,
			FieldSelector: fields.OneTermEqualSelector("metadata.name", f.at.name)})
		if api.IsNotFound(err) { // the resource type is no longer served, so the object is gone
			if done, err := f.compare(nil, f.version == ""); done || err != nil {
				return err
			}
		}
		if err == nil {
			if done, err := f.compare(resp.Items, first); done || err != nil {
				return err
			}
			if done, err := f.watch(resp.ResourceVersion); done || err != nil {
				return err
			}
		}
		if f.proc.Now() >= f.deadline {
			return errTimedOut
		}
		f.proc.Sleep(min(relistPause, f.deadline.Sub(f.proc.Now())))
	}
}

// processList delivers an event if a list result differs from the last state seen.
func (f *following) compare(items []api.Object, first bool) (done bool, err error) {
	switch {
	case len(items) > 0 && items[0].GetResourceVersion() != f.version:
		return f.show(api.WatchEvent{Type: api.Added, Object: items[0]})
	case len(items) == 0 && first && f.absent != nil:
		return f.absent()
	case len(items) == 0 && f.version != "":
		return f.show(api.WatchEvent{Type: api.Deleted})
	}
	return false, nil
}

func (f *following) show(event api.WatchEvent) (done bool, err error) {
	f.version = ""
	if event.Type != api.Deleted {
		f.version = event.Object.GetResourceVersion()
	}
	return f.see(event)
}

// watch delivers the object's events from the given resourceVersion until the watch ends.
func (f *following) watch(from string) (done bool, err error) {
	events := sim.NewQueue[*api.WatchEvent](f.proc.Kernel())
	cancel := f.client.Watch(&api.Request{Verb: api.Watch, Resource: f.at.resource, Namespace: f.at.namespace,
		ResourceVersion: from, FieldSelector: fields.OneTermEqualSelector("metadata.name", f.at.name)},
		func(e api.WatchEvent) { events.Put(&e) }, func(error) { events.Put(nil) })
	defer cancel()
	for {
		wait := sim.Forever
		if f.deadline != never {
			wait = max(f.deadline.Sub(f.proc.Now()), 0)
		}
		event, came := events.Get(f.proc, wait)
		switch {
		case !came:
			return true, errTimedOut
		case event == nil || event.Type == api.Error:
			return false, nil
		case event.Type == api.Bookmark:
			continue
		}
		if done, err := f.show(*event); done || err != nil {
			return true, err
		}
	}
}
