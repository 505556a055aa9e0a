package observer

import (
	"maps"
	"slices"
	"strings"

	"ksim/sim/api"
)

// A label names an object without its namespace, unless another namespace has the same name. That is known only at the end of the
// recording, so a message keeps the place at which the namespace would go.

// setObjectLabel sets the label to the words for an object between two texts.
func (m *message) setObjectLabel(before string, ref objectRef, after string) {
	words := ref.String()
	m.Label = before + words + after
	if ref.name != "" && ref.resource != api.Events {
		m.nameOffset = len(before) + len(words) - len(ref.name)
	}
}

// namespacesToShow returns, by trace name, the namespace of each object that could be mistaken for one in another namespace. As in reports,
// that includes the pods of workloads with the same name.
func (o *Observer) namespacesToShow(messages []*message) map[string]string {
	namesakes := map[string]map[string]string{} // by kind and name, and then by trace name: the namespace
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
