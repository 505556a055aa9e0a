package condition

import (
	"reflect"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// test is something that holds of an object or not. Nothing but the object decides it.
type test struct {
	name  string // two tests of the same name are the same
	holds func(api.Object) (bool, error)
}

// ofPod is a test of pods that can always be made.
func ofPod(name string, holds func(*corev1.Pod) bool) test {
	return test{name, func(obj api.Object) (bool, error) { return holds(obj.(*corev1.Pod)), nil }}
}

// selection is a list of objects: those of a resource for which all tests hold, in their order in etcd. Most conditions
// want to know how many they are, after each of the hundred thousand changes that the pods of a large cluster go
// through: that is kept count of. The list itself is made when something else is asked.
type selection struct {
	from  *objects
	name  string // of all tests
	tests []test
	list  traits.Lister // nil: not made
}

var _ traits.Lister = (*selection)(nil)

// where returns the objects of a selection for which one more test holds.
func (s *selection) where(t test) *selection {
	return &selection{from: s.from, name: s.name + "\n" + t.name, tests: append(s.tests[:len(s.tests):len(s.tests)], t)}
}

func (s *selection) holds(obj api.Object) (bool, error) {
	for i := range s.tests {
		if ok, err := s.tests[i].holds(obj); !ok || err != nil {
			return false, err
		}
	}
	return true, nil
}

// all makes the list.
func (s *selection) all() traits.Lister {
	if s.list != nil {
		return s.list
	}
	var kept []ref.Val
	for _, item := range s.from.all() {
		if ok, _ := s.holds(objectOf(item)); ok {
			kept = append(kept, item)
		}
	}
	s.list = types.NewRefValList(s.from.observer.language.registry, kept)
	return s.list
}

func objectOf(item ref.Val) api.Object { return item.(*object).v.Addr().Interface().(api.Object) }

// Size implements traits.Sizer.
func (s *selection) Size() ref.Val { return types.Int(s.tally().count) }

// Add implements traits.Adder.
func (s *selection) Add(other ref.Val) ref.Val { return s.all().Add(other) }

// Contains implements traits.Container.
func (s *selection) Contains(item ref.Val) ref.Val { return s.all().Contains(item) }

// Get implements traits.Indexer.
func (s *selection) Get(index ref.Val) ref.Val { return s.all().Get(index) }

// Iterator implements traits.Iterable.
func (s *selection) Iterator() traits.Iterator { return s.all().Iterator() }

// ConvertToNative implements ref.Val.
func (s *selection) ConvertToNative(t reflect.Type) (any, error) { return s.all().ConvertToNative(t) }

// ConvertToType implements ref.Val.
func (s *selection) ConvertToType(t ref.Type) ref.Val { return s.all().ConvertToType(t) }

// Equal implements ref.Val.
func (s *selection) Equal(other ref.Val) ref.Val { return s.all().Equal(other) }

// Type implements ref.Val.
func (s *selection) Type() ref.Type { return types.ListType }

// Value implements ref.Val.
func (s *selection) Value() any { return s.all().Value() }

// tally counts the objects of a selection.
type tally struct {
	selection *selection
	count     int
	wrong     int   // objects of which a test cannot say whether it holds
	problem   error // of one of them
}

// note takes an object in (by 1) or out (by -1).
func (t *tally) note(obj api.Object, by int) {
	if obj == nil {
		return
	}
	switch ok, err := t.selection.holds(obj); {
	case err != nil:
		t.wrong, t.problem = t.wrong+by, err
	case ok:
		t.count += by
	}
}

// objects is what an observer keeps of a resource's objects.
type objects struct {
	*cached
	observer *Observer
	tallies  map[string]*tally // of selections, by their names
	position uint64            // of the changes that the tallies have
	values   []ref.Val         // all objects
	spare    []ref.Val         // the memory of an earlier list
	made     uint64            // the generation of values, + 1
}

// tally returns how many objects the selection has now.
func (s *selection) tally() *tally {
	from := s.from
	world := from.observer.World
	changes, now, known := world.Since(from.resource, from.position)
	if from.position = now; !known {
		from.tallies = map[string]*tally{}
	}
	for _, c := range changes {
		for _, t := range from.tallies { // any order: each by itself
			t.note(c.Was, -1)
			t.note(c.Is, 1)
		}
	}
	t := from.tallies[s.name]
	if t == nil {
		t = &tally{selection: s}
		for _, obj := range world.Objects(from.resource) {
			t.note(obj, 1)
		}
		from.tallies[s.name] = t
	}
	return t
}

// all returns all objects as CEL values, until the next change. Objects that have not changed keep theirs.
func (o *objects) all() []ref.Val {
	now := o.observer.World.Changes().Of[o.input] + 1
	if o.made == now {
		return o.values
	}
	o.made = now
	before, lag := o.values, 0
	o.values, o.spare = o.spare[:0], o.values
	for _, obj := range o.observer.World.Objects(o.resource) {
		switch { // lag of those before are gone or changed, or as many new ones have come
		case lag < len(before) && objectOf(before[lag]) == obj:
			before = before[lag:]
		case len(before) == 0 || objectOf(before[0]) != obj:
			lag++
			o.values = append(o.values, o.observer.language.registry.value(reflect.ValueOf(obj)))
			continue
		}
		o.values, before, lag = append(o.values, before[0]), before[1:], 0
	}
	return o.values
}
