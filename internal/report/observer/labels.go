package observer

import (
	"maps"
	"slices"
	"strings"

	"ksim/sim/api"
)

// A message's label omits an object's namespace, unless another namespace has an object of the same name. That is known only at the end of
// the recording, so each message remembers where in its label to insert the namespace.

// setObjectLabel sets the message's label to before + ref.String() + after, and records the offset of the object's name.
func (m *message) setObjectLabel(before string, ref objectRef, after string) {
	words := ref.String()
	m.Label = before + words + after
	if ref.name != "" && ref.resource != api.Events {
		m.nameOffset = len(before) + len(words) - len(ref.name)
	}
}

// namespacesToShow maps the trace name of each ambiguous object to its namespace. An object is ambiguous if another namespace has one of
// the same kind and name. As in reports, so is a pod whose workload name occurs in several namespaces.
func (o *Observer) namespacesToShow(messages []*message) map[string]string {
	namesakes := map[string]map[string]string{} // maps kind/name to the objects that share it, and each object's trace name to its namespace
	add := func(key, object, namespace string) {
		if namesakes[key] == nil {
			namesakes[key] = map[string]string{}
		}
		namesakes[key][object] = namespace
	}
	for _, p := range o.state.pods {
		object := api.TraceNameForResource(api.Pods, p.Namespace, p.Name)
		add("pod/"+p.Name, object, p.Namespace)
		add("workload/"+p.Workload, object, p.Namespace)
	}
	for _, m := range messages {
		kind, rest, _ := strings.Cut(m.Object, "/")
		if namespace, name, isNamespaced := strings.Cut(rest, "/"); isNamespaced {
			add(kind+"/"+name, m.Object, namespace)
		}
	}
	shown := map[string]string{}
	for _, objects := range namesakes { // any order: the entries are copied into another map
		if namespaces := slices.Compact(slices.Sorted(maps.Values(objects))); len(namespaces) > 1 {
			maps.Copy(shown, objects)
		}
	}
	return shown
}
