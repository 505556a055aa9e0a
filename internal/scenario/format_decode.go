package scenario

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/scenario/source"
	"ksim/sim/api/quantity"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

// Schema returns the JSON Schema of the scenario format, for editors.
func Schema() map[string]any {
	schema := source.Schema(reflect.TypeFor[Scenario]())
	schema["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	schema["type"] = "object" // Unlike nested values, the top level cannot be a ${name} parameter reference.
	delete(schema, "pattern")
	schema["title"] = "ksim scenario"
	return schema
}

func scalarSchema() map[string]any {
	return map[string]any{"type": []string{"string", "number", "boolean"}}
}

// DecodeNode decodes Machines from either a count or a list of machines.
func (m *Machines) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindList {
		d.Decode(n, &m.List)
		m.IsSet, m.Count = true, len(m.List)
		return
	}
	m.Count, m.IsSet = decodeCount(d, n, 1, maxEtcdMembers, "{name, zone}")
}

// Schema returns the JSON Schema of a control plane or etcd machine list.
func (m *Machines) Schema() map[string]any {
	return countOrListSchema(1, maxEtcdMembers, reflect.TypeFor[[]MachineEntry]())
}

// DecodeNode decodes Workers from either a count or a list of workers.
func (w *Workers) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindList {
		w.IsSet = true
		d.Decode(n, &w.List)
		return
	}
	w.Count, w.IsSet = decodeCount(d, n, 0, maxWorkers, "{name, zone, cpu, memory, pods, labels, taints}")
}

// Schema returns the JSON Schema of the "workers" field.
func (w *Workers) Schema() map[string]any {
	return countOrListSchema(0, maxWorkers, reflect.TypeFor[[]Worker]())
}

// machineRoles returns the roles that an entry of "machines" can have.
func machineRoles() []string {
	return []string{string(spec.RoleControlPlane), string(spec.RoleEtcd), string(spec.RoleWorker), string(spec.RoleLoadBalancer)}
}

// DecodeNode decodes a MachineRole, and rejects unknown ones.
func (r *MachineRole) DecodeNode(d *source.Decoder, n *source.Node) {
	if !slices.Contains(machineRoles(), n.Text) {
		d.Problems.AddAt(n, "roles: %s%s; allowed: %s", n.Describe(), source.SuggestClosestWord(n.Text, machineRoles()), joinOrNone(machineRoles()))
		return
	}
	*r = MachineRole(n.Text)
}

// Schema returns the JSON Schema of a MachineRole.
func (r *MachineRole) Schema() map[string]any {
	return source.SchemaOrParamReference(map[string]any{"enum": machineRoles()})
}

// decodeCount decodes a machine count in the range [least, most]. Its error message mentions that a list is also accepted; item describes
// that list's entries.
func decodeCount(d *source.Decoder, n *source.Node, least, most int, item string) (count int, ok bool) {
	count, err := strconv.Atoi(n.Text)
	if n.Kind != source.KindScalar || err != nil {
		d.Problems.AddAt(n, "%s: %s, want a number, or a list of %s", d.CurrentKey(), n.Describe(), item)
		return 0, false
	}
	if count < least || count > most {
		d.Problems.AddAt(n, "%s: %d, want %d to %d", d.CurrentKey(), count, least, most)
		return 0, false
	}
	return count, true
}

func countOrListSchema(least, most int, list reflect.Type) map[string]any {
	return source.SchemaOrParamReference(map[string]any{"type": "integer", "minimum": least, "maximum": most}, source.Schema(list))
}

// DecodeNode decodes a resource quantity and rejects values that are not positive.
func (q *Quantity) DecodeNode(d *source.Decoder, n *source.Node) {
	text, ok := d.ScalarAsString(n, "quantity")
	if !ok {
		return
	}
	if parsed, err := quantity.Parse(text); err != nil || parsed.Sign() <= 0 {
		d.Problems.AddAt(n, "%s is not a quantity above 0, such as 4, 500m, 8Gi", n.Describe())
		return
	}
	*q = Quantity(text)
}

// Schema returns the JSON Schema of a Quantity.
func (q *Quantity) Schema() map[string]any {
	return map[string]any{"type": []string{"string", "number"}}
}

// DecodeNode decodes an RFC 3339 timestamp.
func (t *Timestamp) DecodeNode(d *source.Decoder, n *source.Node) {
	const earliest, latest = 2000, 2200 // A heuristic: these years keep certificate dates and Unix times in range.
	var err error
	if t.Time, err = time.Parse(time.RFC3339, n.Text); n.Kind != source.KindScalar || err != nil || t.Year() < earliest ||
		t.Year() >= latest {
		d.Problems.AddAt(n, "%s: %s, want a date and time from %d to %d, such as 2026-03-14T09:02:00Z", d.CurrentKey(), n.Describe(),
			earliest, latest)
	}
}

// Schema returns the JSON Schema of a Timestamp.
func (t *Timestamp) Schema() map[string]any {
	return source.SchemaOrParamReference(map[string]any{"type": "string", "format": "date-time"})
}

// DecodeNode decodes any YAML scalar as a string.
func (s *Scalar) DecodeNode(d *source.Decoder, n *source.Node) {
	text, _ := d.ScalarAsString(n, "value")
	*s = Scalar(text)
}

// Schema returns the JSON Schema of a Scalar.
func (s *Scalar) Schema() map[string]any { return scalarSchema() }

// DecodeNode decodes a CEL condition. A YAML null (~) leaves the condition empty.
func (c *ChoiceCondition) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind != source.KindNull {
		d.Decode(n, &c.Condition)
	}
}

// Schema returns the JSON Schema of a ChoiceCondition.
func (c *ChoiceCondition) Schema() map[string]any {
	return map[string]any{"type": []string{"string", "null"}}
}

var taintPattern = regexp.MustCompile(`^([^=:]+)(?:=([^:]*))?:(NoSchedule|PreferNoSchedule|NoExecute)$`)

// DecodeNode decodes a taint from either "key=value:Effect" or a {key, value, effect} map.
func (t *Taint) DecodeNode(d *source.Decoder, n *source.Node) {
	const wanted = "want key=value:Effect or {key, value, effect}; effects: NoSchedule, PreferNoSchedule, NoExecute"
	text := n.Text
	if n.Kind == source.KindMap && len(n.MapEntries) == 1 {
		// In flow style, the YAML parser reads key=value:Effect as a map, although YAML 1.2 requires a space after the
		// colon for that (section 7.3.3).
		text = n.MapEntries[0].Key.Text + ":" + n.MapEntries[0].Value.Text
	} else if n.Kind == source.KindMap {
		parts := map[string]string{}
		for _, pair := range n.MapEntries {
			switch pair.Key.Text {
			case "key", "value", "effect":
				parts[pair.Key.Text] = pair.Value.Text
			default:
				d.Problems.AddAt(pair.Key, "unknown key %q; %s", pair.Key.Text, wanted)
				return
			}
		}
		text = parts["key"] + "=" + parts["value"] + ":" + parts["effect"]
	}
	m := taintPattern.FindStringSubmatch(text)
	if m == nil {
		d.Problems.AddAt(n, "taints: %s, %s", n.Describe(), wanted)
		return
	}
	t.Key = m[1]
	t.Value = m[2]
	t.Effect = m[3]
}

// Schema returns the JSON Schema of a Taint.
func (t *Taint) Schema() map[string]any {
	return map[string]any{"type": []string{"string", "object"}, "description": "key=value:Effect or {key, value, effect}"}
}

// plainLoadBalancer is LoadBalancer without its methods, so that it is decoded as a plain struct.
type plainLoadBalancer LoadBalancer

// DecodeNode decodes the "loadBalancer" section from true, false or a map of settings.
func (b *LoadBalancer) DecodeNode(d *source.Decoder, n *source.Node) {
	switch {
	case n.Kind == source.KindScalar && (n.Text == "true" || n.Text == "false"):
		b.Off = n.Text == "false"
	case n.Kind == source.KindMap:
		d.Decode(n, (*plainLoadBalancer)(b))
	default:
		d.Problems.AddAt(n, "loadBalancer: %s, want true, false or settings such as {kind: haproxy, count: 2}", n.Describe())
	}
}

// Schema returns the JSON Schema of the "loadBalancer" section.
func (b *LoadBalancer) Schema() map[string]any {
	return source.SchemaOrParamReference(map[string]any{"type": "boolean"}, source.Schema(reflect.TypeFor[plainLoadBalancer]()))
}

// DecodeNode decodes a fraction written as a decimal (0.01) or a percentage (1%).
func (f *Fraction) DecodeNode(d *source.Decoder, n *source.Node) {
	millionths, err := shell.ParsePartsPerMillion(n.Text)
	if n.Kind != source.KindScalar || err != nil {
		d.Problems.AddAt(n, "%s: %s, want a fraction such as 0.01 or 1%%", d.CurrentKey(), n.Describe())
		return
	}
	*f = Fraction(millionths)
}

// Schema returns the JSON Schema of a Fraction.
func (f *Fraction) Schema() map[string]any {
	return map[string]any{"type": []string{"string", "number"}}
}

// DecodeNode decodes component flags from a {component: {flag: value}} map.
func (f *Flags) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindNull || !d.ExpectKind(n, source.KindMap, "flags", "a map of components, each with a map of flags") {
		return
	}
	*f = Flags{}
	for _, pair := range n.MapEntries {
		if pair.Value.Kind == source.KindNull {
			continue
		}
		if !d.ExpectKind(pair.Value, source.KindMap, pair.Key.Text, "a map of flags, without dashes") {
			continue
		}
		for _, flag := range pair.Value.MapEntries {
			if value, ok := d.ScalarAsString(flag.Value, flag.Key.Text); ok {
				(*f)[pair.Key.Text] = append((*f)[pair.Key.Text], spec.Flag{Name: flag.Key.Text, Value: value})
			}
		}
	}
}

// Schema returns the JSON Schema of the "flags" section.
func (f *Flags) Schema() map[string]any {
	components := map[string]any{}
	for _, c := range ComponentsWithSettableFlags() {
		components[c] = map[string]any{"type": []string{"object", "null"}, "additionalProperties": scalarSchema()}
	}
	return map[string]any{"type": []string{"object", "null"}, "properties": components, "additionalProperties": false}
}

// DecodeNode decodes a hint from either a string or a {when, say} map.
func (h *Hint) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindMap {
		d.Decode(n, (*plainHint)(h))
	} else if d.ExpectKind(n, source.KindScalar, "hints", "text, or {when, say}") {
		h.Text = n.Text
		if strings.TrimSpace(h.Text) == "" {
			d.Problems.AddAt(n, "hints: this one is empty; want text, or {when, say}")
		}
	}
}

// plainHint is Hint without its methods, so that it is decoded as a plain struct.
type plainHint Hint

// Schema returns the JSON Schema of a Hint.
func (h *Hint) Schema() map[string]any {
	return map[string]any{"anyOf": []any{map[string]any{"type": "string"}, source.Schema(reflect.TypeFor[plainHint]())}}
}

// DecodeNode decodes a file's content from either inline text or a {from: path} map.
func (f *FileText) DecodeNode(d *source.Decoder, n *source.Node) {
	switch {
	case n.Text != "": // this includes a substituted parameter whose value looks like a list
		f.Text = n.Text
	case n.Kind == source.KindMap:
		for _, pair := range n.MapEntries {
			if pair.Key.Text != "from" || pair.Value.Kind != source.KindScalar {
				d.Problems.AddAt(pair.Key, "unknown key %q; allowed: from, with a path relative to the scenario", pair.Key.Text)
				return
			}
			f.SourcePath = pair.Value.Text
		}
	case n.Kind == source.KindList:
		d.Problems.AddAt(n, "files: a list, want text or {from: path}")
	}
}

// Schema returns the JSON Schema of a FileText.
func (f *FileText) Schema() map[string]any {
	from := map[string]any{"type": "object", "properties": map[string]any{"from": map[string]any{"type": "string"}},
		"required": []string{"from"}, "additionalProperties": false}
	return map[string]any{"oneOf": []any{map[string]any{"type": "string"}, from}}
}

// DecodeNode decodes an exit status from 0 to 255, or the word "any".
func (e *ExpectedExit) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindScalar && n.Text == "any" {
		e.Any = true
		return
	}
	status, err := strconv.Atoi(n.Text)
	if n.Kind != source.KindScalar || err != nil || status < 0 || status > 255 {
		d.Problems.AddAt(n, "exit: %s, want an exit status from 0 to 255, or any", n.Describe())
		return
	}
	e.Status = status
}

// Schema returns the JSON Schema of a step's "exit" field.
func (e *ExpectedExit) Schema() map[string]any {
	return source.SchemaOrParamReference(map[string]any{"type": "integer", "minimum": 0, "maximum": 255},
		map[string]any{"const": "any"})
}

// DecodeNode decodes the text of a CEL expression. The YAML booleans true and false are accepted as expressions.
func (c *Condition) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind != source.KindScalar || strings.TrimSpace(n.Text) == "" {
		d.Problems.AddAt(n, "%s, want a condition in CEL, such as  nodes[\"worker-1\"].ready == \"True\"", n.Describe())
		return
	}
	*c = Condition(n.Text)
}

// Schema returns the JSON Schema of a Condition.
func (c *Condition) Schema() map[string]any {
	return map[string]any{"type": []string{"string", "boolean"}, "description": "a condition in CEL"}
}

// DecodeNode decodes a time window from a [from, to] list.
func (w *Window) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind != source.KindList || len(n.Items) != 2 {
		d.Problems.AddAt(n, "between: %s, want two times: [1m, 2m30s]", n.Describe())
		return
	}
	from, ok := d.ReadDuration(n.Items[0], "between")
	to, toValid := d.ReadDuration(n.Items[1], "between")
	if ok && toValid && from > to {
		d.Problems.AddAt(n, "between: %s is after %s; the earlier time comes first", FormatDuration(from), FormatDuration(to))
	}
	*w = Window{from, to}
}

// Schema returns the JSON Schema of a Window.
func (w *Window) Schema() map[string]any {
	return map[string]any{"type": "array", "items": source.DurationSchema(), "minItems": 2, "maxItems": 2}
}
