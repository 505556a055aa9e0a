package kubectl

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/duration"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl events (pkg/cmd/events, v0.36).

func runEvents(k *kubectl, _ []string) error {
	types, _ := k.flags.GetStringSlice("types") // cannot fail: the command defines this flag
	for _, t := range types {
		if !strings.EqualFold(t, corev1.EventTypeNormal) && !strings.EqualFold(t, corev1.EventTypeWarning) {
			return usageErrorf("valid --types are Normal or Warning")
		}
	}
	wanted := func(e *corev1.Event) bool {
		return len(types) == 0 || slices.ContainsFunc(types, func(t string) bool { return strings.EqualFold(t, e.Type) })
	}
	about, err := k.eventSelectorFor(k.stringFlag("for"))
	if err != nil {
		return err
	}
	var printer output.Printer // nil for the table
	if k.hasFlag("output") {
		if printer, err = k.outputFormat().Printer(); err != nil {
			return err
		}
	}
	r := &api.Request{Verb: api.List, Resource: api.Events, Namespace: k.namespaceToList(api.Events), FieldSelector: about}
	if k.boolFlag("watch") {
		return k.watchEvents(r, wanted, printer)
	}
	resp, err := k.sendRequest(r)
	if err != nil {
		return k.enhanceListError(err, api.Events)
	}
	var found []api.Object
	for _, obj := range resp.Items {
		if wanted(obj.(*corev1.Event)) {
			found = append(found, obj)
		}
	}
	if len(found) == 0 {
		if k.boolFlag("all-namespaces") {
			k.Failf(0, "No events found.")
		} else {
			k.Failf(0, "No events found in %s namespace.", k.namespace)
		}
		return nil
	}
	slices.SortStableFunc(found, func(a, b api.Object) int { return EventLastSeen(a).Compare(EventLastSeen(b)) })
	if printer != nil {
		list := k.singleObjectOrList(found, false)
		list.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("EventList"))
		return printer.PrintObj(list, k.Stdout)
	}
	w := output.NewTabWriter(k.Stdout)
	defer w.Flush()
	k.printEventHeader(w)
	for _, obj := range found {
		k.printEventRow(w, obj.(*corev1.Event))
	}
	return nil
}

// eventSelectorFor returns a field selector for the events of TYPE/NAME, or nil if object is "".
func (k *kubectl) eventSelectorFor(object string) (fields.Selector, error) {
	if object == "" {
		return nil, nil
	}
	kind, name, named := strings.Cut(object, "/")
	if !named {
		return nil, usageErrorf("--for must be in resource/name form")
	}
	if strings.Contains(name, "/") {
		return nil, usageErrorf("arguments in resource/name form may not have more than one slash")
	}
	res, err := k.resourceOf(kind)
	if err != nil {
		return nil, err
	}
	gvk := schema.FromAPIVersionAndKind(k.serverRelease().DisplayAPIVersion(res), res.GVK.Kind)
	return fields.Set{"involvedObject.kind": gvk.Kind, "involvedObject.apiVersion": gvk.GroupVersion().String(),
		"involvedObject.name": name}.AsSelector(), nil
}

// EventLastSeen returns when an event was last seen.
func EventLastSeen(obj api.Object) time.Time {
	switch e := obj.(*corev1.Event); {
	case e.Series != nil:
		return e.Series.LastObservedTime.Time
	case !e.LastTimestamp.IsZero():
		return e.LastTimestamp.Time
	default:
		return e.EventTime.Time
	}
}

func (k *kubectl) printEventHeader(w io.Writer) {
	if k.boolFlag("no-headers") {
		return
	}
	if k.boolFlag("all-namespaces") {
		fmt.Fprint(w, "NAMESPACE\t")
	}
	fmt.Fprint(w, "LAST SEEN\tTYPE\tREASON\tOBJECT\tMESSAGE\n")
}

func (k *kubectl) printEventRow(w io.Writer, e *corev1.Event) {
	now := k.Env.Machine.Clock().Now()
	since := func(t metav1.Time) string {
		if t.IsZero() {
			return "<unknown>"
		}
		return duration.HumanDuration(now.Sub(t.Time))
	}
	first := since(e.FirstTimestamp)
	if !e.EventTime.IsZero() {
		first = since(metav1.Time(e.EventTime))
	}
	seen := first
	switch {
	case e.Series != nil:
		seen = fmt.Sprintf("%s (x%d over %s)", since(metav1.Time(e.Series.LastObservedTime)), e.Series.Count, first)
	case e.Count > 1:
		seen = fmt.Sprintf("%s (x%d over %s)", since(e.LastTimestamp), e.Count, first)
	}
	if k.boolFlag("all-namespaces") {
		fmt.Fprintf(w, "%s\t", e.Namespace)
	}
	fmt.Fprintf(w, "%s\t%s\t%s\t%s/%s\t%s\n", seen, e.Type, e.Reason, e.InvolvedObject.Kind, e.InvolvedObject.Name,
		strings.TrimSpace(e.Message))
}

// watchEvents prints the existing events, which cover the last hour, and then new ones as they arrive.
func (k *kubectl) watchEvents(r *api.Request, wanted func(*corev1.Event) bool, printer output.Printer) error {
	began := k.proc.Now()
	events := sim.NewQueue[*api.WatchEvent](k.proc.Kernel())
	r.Verb = api.Watch
	cancel := k.client.Watch(r, func(e api.WatchEvent) { events.Put(&e) }, func(err error) { events.Put(k.watchOpenErrorEvent(err)) })
	defer cancel()
	out := &closeDetectingWriter{out: k.Stdout}
	w := output.NewTabWriter(out)
	headed := false
	for !out.closed {
		event, ok := events.Get(k.proc, k.remainingTimeout(began))
		switch {
		case !ok || event == nil:
			return nil
		case event.Type == api.Error:
			return event.Err
		case event.Type != api.Added && event.Type != api.Modified || !wanted(event.Object.(*corev1.Event)):
			continue
		case printer != nil:
			if err := printer.PrintObj(k.toUnstructured(event.Object), out); err != nil {
				return err
			}
			continue
		case !headed:
			k.printEventHeader(w)
			headed = true
		}
		k.printEventRow(w, event.Object.(*corev1.Event))
		w.Flush()
	}
	k.exitStatus = exitCodeBrokenPipe
	return nil
}
