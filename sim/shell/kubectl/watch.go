package kubectl

import (
	"errors"
	"time"

	"github.com/liggitt/tabwriter"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/hardware"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl get --watch (pkg/cmd/get/get.go, v0.36): it runs until the server ends the watch after 30 to 60
// minutes, until --request-timeout expires, or until its output is closed.

// watcher prints objects as they change.
type watcher struct {
	*getter
	printer   output.Printer
	out       *closeDetectingWriter
	tabWriter *tabwriter.Writer           // remembers column widths across flushes
	events    *sim.Queue[*api.WatchEvent] // a nil event marks the end of the watch
}

// closeDetectingWriter records when a write fails, which means that the output's reader has exited.
type closeDetectingWriter struct {
	out    interface{ Write([]byte) (int, error) }
	closed bool
}

func (w *closeDetectingWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	w.closed = w.closed || err != nil
	return n, err
}

// exitCodeBrokenPipe is the exit status of a program terminated by SIGPIPE.
const exitCodeBrokenPipe = 141

func (g *getter) watch(asked []resourceTarget) error {
	for _, t := range asked {
		if t.resource != asked[0].resource {
			return usageErrorf("you may only specify a single resource type")
		}
	}
	t := asked[0]
	if t.resource.GVK.Group == metrics.Group {
		return apierrors.NewMethodNotSupported(t.resource.GroupResource(), "watch")
	}
	began := g.proc.Now()
	byLabel, byField, err := g.parseSelectorFlags()
	if err != nil {
		return g.enhanceListError(err, t.resource)
	}
	if t.name != "" {
		byField = fields.OneTermEqualSelector("metadata.name", t.name)
	}
	if len(asked) > 1 {
		return usageErrorf("watch is only supported on individual resources and resource collections - more than 1 resource " +
			"was found")
	}
	w := &watcher{getter: g, events: sim.NewQueue[*api.WatchEvent](g.proc.Kernel()),
		out: &closeDetectingWriter{out: g.Stdout}}
	w.tabWriter = output.NewTabWriter(w.out)
	if w.printer, err = g.watchPrinter(t.resource); err != nil {
		return err
	}
	from, err := w.printInitial(t)
	if err != nil {
		if api.IsNotFound(err) && g.boolFlag("ignore-not-found") {
			return nil
		}
		return err
	}
	cancel := g.client.Watch(&api.Request{Verb: api.Watch, Resource: t.resource, Namespace: g.namespaceToList(t.resource),
		LabelSelector: byLabel, FieldSelector: byField, ResourceVersion: from, AsTable: g.format.IsTable()},
		func(e api.WatchEvent) { w.events.Put(&e) }, func(err error) { w.events.Put(g.watchOpenErrorEvent(err)) })
	defer cancel()
	return w.follow(began)
}

// watchOpenErrorEvent returns an error event if a watch could not be opened, and nil if it ended in any other way.
func (k *kubectl) watchOpenErrorEvent(err error) *api.WatchEvent {
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok {
		return &api.WatchEvent{Type: api.Error, Err: status}
	}
	if errors.Is(err, hardware.ErrRefused) || errors.Is(err, hardware.ErrDialTimeout) || errors.Is(err, hardware.ErrUnreachable) {
		return &api.WatchEvent{Type: api.Error, Err: &connectionError{server: k.server, err: err}}
	}
	return nil
}

func (g *getter) watchPrinter(res *api.Resource) (output.Printer, error) {
	if g.format.IsTable() {
		return g.tablePrinter(res), nil
	}
	return g.format.Printer()
}

// printInitial prints the existing objects and returns the resourceVersion to watch from.
func (w *watcher) printInitial(t resourceTarget) (from string, err error) {
	var found fetchResult
	if t.name != "" {
		if found, err = w.fetchTarget(t, w.format.IsTable()); err != nil {
			return "", err
		}
		from = found.objects[0].GetResourceVersion()
	} else {
		byLabel, byField, _ := w.parseSelectorFlags() // cannot fail: the selectors were validated earlier
		resp, err := w.sendRequest(&api.Request{Verb: api.List, Resource: t.resource, Namespace: w.namespaceToList(t.resource),
			LabelSelector: byLabel, FieldSelector: byField, AsTable: w.format.IsTable()})
		if err != nil {
			return "", w.enhanceListError(err, t.resource)
		}
		found, from = fetchResult{t.resource, resp.Items, resp.Table}, resp.ResourceVersion
	}
	if w.boolFlag("watch-only") {
		return from, nil
	}
	if w.format.IsTable() && !w.boolFlag("output-watch-events") {
		return from, w.print(&api.WatchEvent{Type: api.Added, Table: found.table})
	}
	for i, obj := range found.objects {
		e := &api.WatchEvent{Type: api.Added, Object: obj}
		if t := found.table; t != nil {
			e.Table = &metav1.Table{ColumnDefinitions: t.ColumnDefinitions, Rows: t.Rows[i : i+1]}
		}
		if err := w.print(e); err != nil {
			return "", err
		}
	}
	return from, nil
}

func (w *watcher) print(e *api.WatchEvent) error {
	var shown runtime.Object = e.Table
	if e.Table == nil {
		shown = w.toUnstructured(e.Object)
	}
	if w.boolFlag("output-watch-events") {
		shown = &metav1.WatchEvent{Type: string(e.Type), Object: runtime.RawExtension{Object: shown}}
	}
	err := w.printer.PrintObj(shown, w.tabWriter)
	w.tabWriter.Flush()
	return err
}

// remainingTimeout returns what is left of --request-timeout for a request that started at began.
func (k *kubectl) remainingTimeout(began sim.Time) time.Duration {
	if k.timeout == 0 {
		return sim.NoTimeout
	}
	return max(k.timeout-k.proc.Now().Sub(began), 0)
}

// follow prints events until the watch ends.
func (w *watcher) follow(began sim.Time) error {
	for !w.out.closed {
		event, ok := w.events.Get(w.proc, w.remainingTimeout(began))
		if !ok || event == nil {
			return nil
		}
		switch event.Type {
		case api.Added, api.Modified, api.Deleted:
			if err := w.print(event); err != nil {
				return err
			}
		case api.Error:
			return event.Err
		}
	}
	w.exitStatus = exitCodeBrokenPipe
	return nil
}
