package cluster

import (
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/raft/mvcc"
)

// listing is a resource's objects as an observer last saw them, by key of etcd, and what has changed since: who looks
// once a second at ten thousand pods pays for the few that have changed.
type listing struct {
	stored  []*mvcc.KeyValue // that the objects were decoded from
	objects []api.Object
	changed []*mvcc.KeyValue // Version 0: deleted
	events  bool             // the resource is Events

	followed bool           // somebody wants to know what has changed
	first    uint64         // position of the first of told
	told     []truth.Change // the last changes that were taken in
}

// chosen: when that many changes lie there, and more than there are objects, nobody looks any more.
const manyChanges = 1 << 10

// note keeps a change for when somebody looks; false says that the listing is better made anew. Event objects are more
// than all others and seldom looked at, so their listing is given up early.
func (l *listing) note(kv *mvcc.KeyValue) bool {
	l.changed = append(l.changed, kv)
	return len(l.changed) <= manyChanges || !l.events && len(l.changed) <= len(l.objects)
}

// update takes the changes in, where they are: a list that was given out holds only until the next event. decode gets
// the state before, too, if there is one.
func (l *listing) update(decode func(kv, was *mvcc.KeyValue, before api.Object) api.Object) {
	if len(l.changed) == 0 {
		return
	}
	slices.SortStableFunc(l.changed, byKey)
	var stored []*mvcc.KeyValue // of keys that are new, and their objects
	var objects []api.Object
	gone := false
	for i, kv := range l.changed {
		if i+1 < len(l.changed) && l.changed[i+1].Name() == kv.Name() {
			continue // the last change of a key counts
		}
		at, there := slices.BinarySearchFunc(l.stored, kv, byKey)
		var object api.Object
		switch {
		case kv.Version == 0:
		case there:
			object = decode(kv, l.stored[at], l.objects[at])
		default:
			object = decode(kv, nil, nil)
		}
		switch {
		case there:
			l.tell(l.objects[at], object)
			l.stored[at], l.objects[at] = kv, object
			gone = gone || object == nil
		case object != nil:
			l.tell(nil, object)
			stored, objects = append(stored, kv), append(objects, object)
		}
	}
	clear(l.changed)
	l.changed = l.changed[:0]
	if gone {
		l.compact()
	}
	l.merge(stored, objects)
}

func byKey(a, b *mvcc.KeyValue) int { return strings.Compare(a.Name(), b.Name()) }

// chosen: who follows looks after every event, and few change so much.
const maxTold = 1 << 12

func (l *listing) tell(was, is api.Object) {
	if !l.followed {
		return
	}
	if len(l.told) == maxTold {
		n := copy(l.told, l.told[maxTold/2:])
		clear(l.told[n:])
		l.told, l.first = l.told[:n], l.first+maxTold/2
	}
	l.told = append(l.told, truth.Change{Was: was, Is: is})
}

// since returns what was taken in after a position, and the position now.
func (l *listing) since(position uint64) (changes []truth.Change, now uint64, known bool) {
	now = l.first + uint64(len(l.told))
	if !l.followed || position < l.first || position > now {
		l.followed = true
		return nil, now, false
	}
	return l.told[position-l.first:], now, true
}

// compact removes the places of objects that are gone.
func (l *listing) compact() {
	n := 0
	for i, object := range l.objects {
		if object != nil {
			l.stored[n], l.objects[n] = l.stored[i], object
			n++
		}
	}
	clear(l.stored[n:])
	clear(l.objects[n:])
	l.stored, l.objects = l.stored[:n], l.objects[:n]
}

// merge adds objects of keys that are new and sorted, from the end, so that each object moves once.
func (l *listing) merge(stored []*mvcc.KeyValue, objects []api.Object) {
	end := len(l.objects)
	l.stored, l.objects = append(l.stored, stored...), append(l.objects, objects...)
	for i := len(stored) - 1; i >= 0; i-- {
		at, _ := slices.BinarySearchFunc(l.stored[:end], stored[i], byKey)
		copy(l.stored[at+i+1:], l.stored[at:end])
		copy(l.objects[at+i+1:], l.objects[at:end])
		l.stored[at+i], l.objects[at+i] = stored[i], objects[i]
		end = at
	}
}

// Objects returns the objects of a resource as they stand in the most advanced member's store.
func (w *world) Objects(res *api.Resource) []api.Object { return w.listing(res).objects }

// Since returns what has changed in Objects since a position.
func (w *world) Since(res *api.Resource, position uint64) (changes []truth.Change, now uint64, known bool) {
	return w.listing(res).since(position)
}

// listing returns a resource's objects as they are now.
func (w *world) listing(res *api.Resource) *listing {
	decode := func(kv, was *mvcc.KeyValue, object api.Object) api.Object {
		before := api.Stored{Object: object}
		if object != nil {
			before.Value = was.Value
		}
		object, err := w.codec.DecodeAfter(res, kv.Value, kv.ModRevision, before)
		if err != nil {
			return nil
		}
		return object
	}
	place := w.place(res)
	list := place.list
	if list == nil {
		w.listings++
		list = &listing{events: res == api.Events, first: w.listings << 32} // no position of one is one of another
		place.list = list
		if w.newest != nil {
			w.newest.Each(res.Prefix, func(kv *mvcc.KeyValue) bool {
				list.changed = append(list.changed, kv)
				return true
			})
		}
	}
	list.update(decode)
	return list
}
