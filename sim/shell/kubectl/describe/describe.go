package describe

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/duration"

	"ksim/sim/api"
)

// Models the output format of kubectl's describers (kubectl pkg/describe/describe.go, v0.36).

// Reader fetches the related objects that a description needs. The returned objects are shared and must not be
// modified.
type Reader interface {
	Find(res *api.Resource, namespace, name string) (api.Object, error)
	Search(res *api.Resource, namespace string, byLabel labels.Selector, byField fields.Selector) ([]api.Object, error)
}

// Options control the output of a description.
type Options struct {
	Now        time.Time
	Release    *api.Release // kubectl's release
	ShowEvents bool
}

// Object returns the description of obj. It returns an error only if the Reader fails to fetch something that the
// description requires.
func Object(obj api.Object, from Reader, o Options) (string, error) {
	var text bytes.Buffer
	aligned := tabwriter.NewWriter(&text, 0, 8, 2, ' ', 0)
	p := &describer{Options: o, Reader: from, out: aligned}
	err := p.describe(obj)
	aligned.Flush()
	return text.String(), err
}

// PodTemplate describes a pod template as rollout history does, leaving tabs unexpanded.
func PodTemplate(t *corev1.PodTemplateSpec, release *api.Release) string {
	var text bytes.Buffer
	p := &describer{Release: release, out: &text}
	p.podTemplate(t)
	return text.String()
}

// describer writes one description. Tabs separate cells, which are aligned across consecutive lines.
type describer struct {
	Options
	Reader
	out io.Writer
}

// printf writes formatted text, indented by two spaces per level.
func (p *describer) printf(level int, format string, args ...any) {
	fmt.Fprintf(p.out, strings.Repeat("  ", level)+format, args...)
}

func (p *describer) field(level int, name string, value any) {
	p.printf(level, "%s:\t%v\n", name, value)
}

// writeFieldIfSet writes a field only if its value is not nil.
func writeFieldIfSet[T any](p *describer, name string, value *T) {
	if value != nil {
		p.field(0, name, *value)
	}
}

// writeFieldOrUnset writes a field's value, or <unset> if it is nil.
func writeFieldOrUnset[T any](p *describer, name string, value *T) {
	if value == nil {
		p.field(0, name, "<unset>")
		return
	}
	p.field(0, name, *value)
}

func textOrNone(text string) string {
	if text == "" {
		return "<none>"
	}
	return text
}

func formatDate(t metav1.Time) string { return t.UTC().Format(time.RFC1123Z) }

func (p *describer) age(t metav1.Time) string {
	if t.IsZero() {
		return "<unknown>"
	}
	return duration.HumanDuration(p.Now.Sub(t.Time))
}

// writeMultilineField writes a title followed by one value per line.
func (p *describer) writeMultilineField(title string, lines []string) {
	if len(lines) == 0 {
		lines = []string{"<none>"}
	}
	p.printf(0, "%s:\t%s\n", title, lines[0])
	for _, line := range lines[1:] {
		p.printf(0, "\t%s\n", line)
	}
}

func (p *describer) labels(title string, set map[string]string) {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(set)) {
		lines = append(lines, key+"="+set[key])
	}
	p.writeMultilineField(title, lines)
}

// maxAnnotationLen is the maximum length of an annotation line, as in kubectl.
const maxAnnotationLen = 140

func (p *describer) annotations(title string, set map[string]string) {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(set)) {
		value := strings.TrimSuffix(set[key], "\n")
		switch {
		case key == corev1.LastAppliedConfigAnnotation:
		case len(key)+len(value)+2 > maxAnnotationLen || strings.Contains(value, "\n"):
			lines = append(lines, key+":")
			for part := range strings.SplitSeq(value, "\n") {
				if len(part) > maxAnnotationLen-2 {
					part = part[:maxAnnotationLen-2] + "..."
				}
				lines = append(lines, "  "+part)
			}
		default:
			lines = append(lines, key+": "+value)
		}
	}
	p.writeMultilineField(title, lines)
}

// header writes the name, namespace, labels and annotations with which most descriptions begin.
func (p *describer) header(obj api.Object) {
	p.field(0, "Name", obj.GetName())
	if obj.GetNamespace() != "" {
		p.field(0, "Namespace", obj.GetNamespace())
	}
	p.labelsAndAnnotations(obj)
}

func (p *describer) labelsAndAnnotations(obj api.Object) {
	p.labels("Labels", obj.GetLabels())
	p.annotations("Annotations", obj.GetAnnotations())
}

func (p *describer) controlledBy(obj api.Object) {
	if owner := metav1.GetControllerOf(obj); owner != nil {
		p.field(0, "Controlled By", owner.Kind+"/"+owner.Name)
	}
}

// events writes the events of an object.
func (p *describer) events(obj api.Object) {
	kind := ""
	if res := api.ResourceOf(obj); res != nil {
		kind = res.GVK.Kind
	}
	p.eventsOf(obj, kind, obj.GetUID())
}

// eventsOf writes the events that refer to the object by any of the given UIDs. An empty kind matches any kind.
func (p *describer) eventsOf(obj api.Object, kind string, ids ...types.UID) {
	if !p.ShowEvents {
		return
	}
	var list []*corev1.Event
	for _, id := range ids {
		by := fields.Set{"involvedObject.name": obj.GetName(), "involvedObject.namespace": obj.GetNamespace(),
			"involvedObject.uid": string(id)}
		if kind != "" {
			by["involvedObject.kind"] = kind
		}
		found, err := p.Search(api.Events, obj.GetNamespace(), nil, by.AsSelector())
		if err != nil {
			return // kubectl also omits the events silently on error
		}
		for _, e := range found {
			list = append(list, e.(*corev1.Event))
		}
	}
	if len(list) == 0 {
		p.printf(0, "Events:\t<none>\n")
		return
	}
	slices.SortStableFunc(list, func(a, b *corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	p.printf(0, "Events:\n  Type\tReason\tAge\tFrom\tMessage\n  ----\t------\t----\t----\t-------\n")
	for _, e := range list {
		p.event(e)
	}
}

func (p *describer) event(e *corev1.Event) {
	first := e.FirstTimestamp
	if !e.EventTime.IsZero() {
		first = metav1.Time(e.EventTime)
	}
	age := p.age(first)
	switch {
	case e.Series != nil:
		age = fmt.Sprintf("%s (x%d over %s)", p.age(metav1.Time(e.Series.LastObservedTime)), e.Series.Count, age)
	case e.Count > 1:
		age = fmt.Sprintf("%s (x%d over %s)", p.age(e.LastTimestamp), e.Count, age)
	}
	source := e.Source.Component
	message := strings.TrimSpace(e.Message)
	if source == "" {
		source = e.ReportingController
	}
	if e.InvolvedObject.FieldPath != "" && p.Release.Kubectl.DescribesEventFieldPath {
		message = e.InvolvedObject.FieldPath + ": " + message
	}
	p.printf(1, "%s\t%s\t%s\t%s\t%s\n", e.Type, e.Reason, age, source, message)
}
