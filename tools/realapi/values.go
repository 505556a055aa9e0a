package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"ksim/test/conformance"
)

// fieldPath is a list of keys and indexes. As in JSON, indexes are of type float64.
type fieldPath []any

func (p fieldPath) with(step any) fieldPath { return append(slices.Clone(p), step) }

func (p fieldPath) String() string {
	text := ""
	for _, step := range p {
		if isIndex(step) {
			text += fmt.Sprintf("[%v]", step)
		} else {
			text += fmt.Sprintf(".%v", step)
		}
	}
	return strings.TrimPrefix(text, ".")
}

func isIndex(step any) bool {
	_, is := step.(float64)
	return is
}

// field is a path in an object, with its schema and value. It also describes a mutation, which sets the path to the value, or
// deletes it if the value is conformance.RemovedFieldValue.
type field struct {
	path   fieldPath
	schema *schema
	value  any
}

// descendants returns all fields and items below f, except for the object's apiVersion and kind.
func (f field) descendants() []field {
	var children []field
	switch value := f.value.(type) {
	case object:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if len(f.path) > 0 || name != "apiVersion" && name != "kind" {
				children = append(children, field{f.path.with(name), f.schema.child(name), value[name]})
			}
		}
	case []any:
		for i, item := range value {
			children = append(children, field{f.path.with(float64(i)), f.schema.Items, item})
		}
	}
	all := children
	for _, child := range children {
		all = append(all, child.descendants()...)
	}
	return all
}

// applyTo returns a copy of an object in which f.path is set to f.value.
func (f field) applyTo(o object) object {
	var copied object
	if err := json.Unmarshal(mustMarshalJSON(o), &copied); err != nil {
		panic(err) // cannot fail: the text was just encoded
	}
	return conformance.WithField(copied, f.path, f.value).(object)
}

func (g *generator) chance(percent int) bool { return g.random.IntN(100) < percent }

func (g *generator) oneOf(values ...any) any { return pick(g, values) }

func pick[T any](g *generator, values []T) T { return values[g.random.IntN(len(values))] }

// randomMutation returns a mutation of a kind's valid object. With a probability of addPercent percent it adds a field, and
// otherwise it gives an existing field an unusual value or removes it.
func (g *generator) randomMutation(k *kind, addPercent int) field {
	root := field{schema: k.schema, value: k.validObject}
	if g.chance(addPercent) {
		return g.addField(append(root.descendants(), root))
	}
	for {
		f := pick(g, root.descendants())
		// Mutate metadata less often, because its validation is the same for all kinds.
		if f.path[0] != "metadata" || len(f.path) > 1 && g.chance(30) {
			f.value = g.unusualValue(f.schema, f.value)
			return f
		}
	}
}

// addField returns a mutation that adds a random field to one of the parents. It picks among the unset fields that the schema allows.
func (g *generator) addField(parents []field) field {
	type absentField struct {
		parent field
		name   string
	}
	var absent []absentField
	for _, parent := range parents {
		present, _ := parent.value.(object)
		for _, name := range parent.schema.propertyNames() {
			if _, has := present[name]; !has && !slices.Contains([]string{"managedFields", "status", "selfLink"}, name) {
				absent = append(absent, absentField{parent, name})
			}
		}
	}
	chosen := pick(g, absent)
	for slices.Contains(chosen.parent.path, "metadata") && g.chance(85) {
		chosen = pick(g, absent)
	}
	parent, name := chosen.parent, chosen.name
	value := g.newValue(parent.schema.child(name), name)
	if parent.schema.name == "Volume" { // a volume can have only one source, so the new source replaces the old one
		return field{path: parent.path, value: object{"name": parent.value.(object)["name"], name: value}}
	}
	return field{path: parent.path.with(name), value: value}
}

// newValue returns a value for a field that is not set. Most are plausible.
func (g *generator) newValue(s *schema, name string) any {
	value := g.plausibleValue(s, name, 0)
	if other := g.unusualValue(s, value); other != conformance.RemovedFieldValue && g.chance(30) {
		return other
	}
	return value
}

// plausibleValue returns a value that a user might give a field. Objects get their required fields and one or two others.
func (g *generator) plausibleValue(s *schema, name string, depth int) any {
	switch {
	case len(s.Enum) > 0:
		return pick(g, s.Enum)
	case s.name == "Quantity":
		return g.oneOf("1", "500m", "1Gi")
	case s.name == "IntOrString":
		return g.oneOf(1, 80, "50%")
	case s.name == "Time":
		return "2026-01-02T03:04:05Z"
	case s.name == "MicroTime":
		return "2026-01-02T03:04:05.000000Z"
	case s.Type == "string":
		return plausibleString(s, strings.ToLower(name))
	case s.Type == "integer":
		return g.oneOf(1, 2, 10)
	case s.Type == "boolean":
		return g.chance(70)
	case s.Type == "array":
		return []any{g.plausibleValue(s.Items, name, depth)}
	case s.AdditionalProperties != nil && s.AdditionalProperties.name == "Quantity":
		return object{"cpu": g.plausibleValue(s.AdditionalProperties, "", depth)}
	case s.AdditionalProperties != nil:
		return object{"k": g.plausibleValue(s.AdditionalProperties, "", depth)}
	}
	const maxDepth = 3
	names := slices.Clone(s.Required)
	if len(s.Properties) > 0 && depth < maxDepth {
		names = append(names, pick(g, s.propertyNames()))
		if g.chance(25) {
			names = append(names, pick(g, s.propertyNames()))
		}
	}
	value := object{}
	for _, name := range names {
		value[name] = g.plausibleValue(s.child(name), name, depth+1)
	}
	return value
}

func plausibleString(s *schema, lowerName string) string {
	switch {
	case s.Format == "byte":
		return "YQ=="
	case strings.HasSuffix(lowerName, "ip") || strings.HasSuffix(lowerName, "ips"):
		return "10.1.2.4"
	case strings.Contains(lowerName, "path"):
		return "/p"
	}
	return "abc"
}

// unusualValue returns a value other than current, often an invalid one, or conformance.RemovedFieldValue.
func (g *generator) unusualValue(s *schema, current any) any {
	var choices []any
	list, _ := current.([]any)
	entries, _ := current.(object)
	switch {
	case len(s.Enum) > 0:
		choices = slices.Concat(s.Enum, s.Enum, []any{strings.ToLower(fmt.Sprint(s.Enum[0])), "Other", ""})
	case s.name == "Quantity":
		choices = []any{"0", "-1", "1.5", "100m", "1e3", "1gb", "0.0001", "2048Mi", 2, "9Ti"}
	case s.name == "IntOrString":
		choices = []any{0, -1, 2, 70000, "0%", "150%", "50%", "abc", "8080", "Bad_Name"}
	case s.Type == "string":
		choices = []any{"", "other", "other", "Bad_Name", "has space", strings.Repeat("a", 64), strings.Repeat("a", 254), "1", "a/b", "../x",
			"/abs", "a.b", "*", 5}
	case s.Type == "integer":
		choices = []any{-1, 0, 0, 1, 2, 7, 101, 70000, math.MaxInt32, "1"}
	case s.Type == "boolean":
		choices = []any{current != true, current != true, current != true, "true"}
	case s.Type == "array":
		reversed := slices.Clone(list)
		slices.Reverse(reversed)
		repeated := slices.Concat(list, list[:1])
		choices = []any{[]any{}, repeated, repeated, slices.Concat(list, g.plausibleValue(s, "", 0).([]any)), reversed}
	case s.AdditionalProperties != nil:
		choices = []any{object{}}
		for _, key := range []string{"bad key", "example.com/x", "extra"} {
			extended := maps.Clone(entries)
			extended[key] = g.plausibleValue(s.AdditionalProperties, "", 0)
			choices = append(choices, extended)
		}
	case entries != nil:
		choices = []any{object{}, g.plausibleValue(s, "", 0)}
	}
	choices = slices.DeleteFunc(choices, func(choice any) bool { return reflect.DeepEqual(choice, current) })
	for range max(1, len(choices)/5) {
		choices = append(choices, conformance.RemovedFieldValue)
	}
	return pick(g, choices)
}
