package condition

import (
	"reflect"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// predicate is a boolean function of a single API object. It must not depend on any other state.
type predicate struct {
	name    string // identifies the predicate; predicates with the same name are interchangeable
	matches func(api.Object) (bool, error)
}

// podPredicate returns a predicate over pods that never returns an error.
func podPredicate(name string, holds func(*corev1.Pod) bool) predicate {
	return predicate{name, func(obj api.Object) (bool, error) { return holds(obj.(*corev1.Pod)), nil }}
}

// filteredObjectList is a lazy CEL list of the objects of one resource that satisfy all its predicates, in etcd key order. Most
// conditions need only its size, after each of perhaps 100,000 pod changes in a large cluster, so the size is
// maintained incrementally. The list itself is built only for other operations.
type filteredObjectList struct {
	source     *objectCache
	name       string // the concatenated names of all predicates
	predicates []predicate
	list       traits.Lister // the materialized list; nil until first needed
}

var _ traits.Lister = (*filteredObjectList)(nil)

// where returns a new list that is further filtered by the given predicate.
func (l *filteredObjectList) where(t predicate) *filteredObjectList {
	return &filteredObjectList{source: l.source, name: l.name + "\n" + t.name, predicates: append(l.predicates[:len(l.predicates):len(l.predicates)], t)}
}

func (l *filteredObjectList) matches(obj api.Object) (bool, error) {
	for i := range l.predicates {
		if ok, err := l.predicates[i].matches(obj); !ok || err != nil {
			return false, err
		}
	}
	return true, nil
}

// materialize builds and caches the list of matching objects.
func (l *filteredObjectList) materialize() traits.Lister {
	if l.list != nil {
		return l.list
	}
	var kept []ref.Val
	for _, item := range l.source.all() {
		if ok, _ := l.matches(unwrapAPIObject(item)); ok {
			kept = append(kept, item)
		}
	}
	l.list = types.NewRefValList(l.source.observer.language.registry, kept)
	return l.list
}

func unwrapAPIObject(item ref.Val) api.Object {
	return item.(*structValue).goValue.Addr().Interface().(api.Object)
}

// Size implements traits.Sizer.
func (l *filteredObjectList) Size() ref.Val { return types.Int(l.currentCount().count) }

// Add implements traits.Adder.
func (l *filteredObjectList) Add(other ref.Val) ref.Val { return l.materialize().Add(other) }

// Contains implements traits.Container.
func (l *filteredObjectList) Contains(item ref.Val) ref.Val { return l.materialize().Contains(item) }

// Get implements traits.Indexer.
func (l *filteredObjectList) Get(index ref.Val) ref.Val { return l.materialize().Get(index) }

// Iterator implements traits.Iterable.
func (l *filteredObjectList) Iterator() traits.Iterator { return l.materialize().Iterator() }

// ConvertToNative implements ref.Val.
func (l *filteredObjectList) ConvertToNative(t reflect.Type) (any, error) {
	return l.materialize().ConvertToNative(t)
}

// ConvertToType implements ref.Val.
func (l *filteredObjectList) ConvertToType(t ref.Type) ref.Val {
	return l.materialize().ConvertToType(t)
}

// Equal implements ref.Val.
func (l *filteredObjectList) Equal(other ref.Val) ref.Val { return l.materialize().Equal(other) }

// Type implements ref.Val.
func (l *filteredObjectList) Type() ref.Type { return types.ListType }

// Value implements ref.Val.
func (l *filteredObjectList) Value() any { return l.materialize().Value() }

// filteredListCount is the incrementally maintained size of a filteredObjectList.
type filteredListCount struct {
	list       *filteredObjectList
	count      int
	errorCount int   // number of objects for which a predicate returned an error
	lastErr    error // the most recent predicate error
}

// adjust updates the count for an object that was added (by is 1) or removed (by is -1).
func (c *filteredListCount) adjust(obj api.Object, by int) {
	if obj == nil {
		return
	}
	switch ok, err := c.list.matches(obj); {
	case err != nil:
		c.errorCount, c.lastErr = c.errorCount+by, err
	case ok:
		c.count += by
	}
}

// objectCache caches the objects of one resource as CEL values, together with the sizes of the filtered lists derived from them.
type objectCache struct {
	*cachedVariable
	observer          *Observer
	countsByFilter    map[string]*filteredListCount // the size of each filteredObjectList, keyed by the list's name
	changeLogPosition uint64                        // position in the change history up to which the counts are current
	values            []ref.Val                     // the CEL value of every object
	reusableValues    []ref.Val                     // backing array of the previous values, kept for reuse
	valuesGeneration  uint64                        // the resource's change counter when values was built, plus 1
}

// currentCount applies any pending object changes and returns the up-to-date number of objects in the filtered list.
func (l *filteredObjectList) currentCount() *filteredListCount {
	from := l.source
	world := from.observer.World
	changes, now, known := world.ObjectChangesSince(from.resource, from.changeLogPosition)
	from.changeLogPosition = now
	if !known {
		from.countsByFilter = map[string]*filteredListCount{}
	}
	for _, c := range changes {
		for _, t := range from.countsByFilter { // any order: each count is updated independently
			t.adjust(c.Old, -1)
			t.adjust(c.New, 1)
		}
	}
	t := from.countsByFilter[l.name]
	if t == nil {
		t = &filteredListCount{list: l}
		for _, obj := range world.Objects(from.resource) {
			t.adjust(obj, 1)
		}
		from.countsByFilter[l.name] = t
	}
	return t
}

// all returns every object as a CEL value. The result is valid until the next change. Values of unchanged objects are
// reused.
func (o *objectCache) all() []ref.Val {
	now := o.observer.World.ChangeCounters().ByCategory[o.stateInput] + 1
	if o.valuesGeneration == now {
		return o.values
	}
	o.valuesGeneration = now
	before, lag := o.values, 0
	o.values, o.reusableValues = o.reusableValues[:0], o.values
	for _, obj := range o.observer.World.Objects(o.resource) {
		switch { // lag counts the consecutive objects that were new or changed, and so had no CEL value to reuse.
		case lag < len(before) && unwrapAPIObject(before[lag]) == obj:
			before = before[lag:]
		case len(before) == 0 || unwrapAPIObject(before[0]) != obj:
			lag++
			o.values = append(o.values, o.observer.language.registry.wrapValue(reflect.ValueOf(obj)))
			continue
		}
		o.values = append(o.values, before[0])
		before = before[1:]
		lag = 0
	}
	return o.values
}
