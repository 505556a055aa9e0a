package kubectl

import (
	"time"

	"github.com/liggitt/tabwriter"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/table"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl get --watch (pkg/cmd/get/get.go, v0.36): it ends when the watch does, which the server does after 30
// to 60 minutes; it also ends after --request-timeout, or when its output is no longer read.

// watcher prints objects as they change.
type watcher struct {
	*getter
	resource *api.Resource
	printer  output.Printer
	out      *unread
	tabs     *tabwriter.Writer           // keeps its widths
	events   *sim.Queue[*api.WatchEvent] // nil: the watch has ended
}

// unread notes that what is written is not read any more.
type unread struct {
	to     interface{ Write([]byte) (int, error) }
	closed bool
}

func (u *unread) Write(p []byte) (int, error) {
	n, err := u.to.Write(p)
	u.closed = u.closed || err != nil
	return n, err
}

// exitPipe is the status of a program that writes to a pipe without a reader: SIGPIPE.
const exitPipe = 141

func (g *getter) watch(asked []target) error {
	for _, t := range asked {
		if t.resource != asked[0].resource {
			return usagef("you may only specify a single resource type")
		}
	}
	t := asked[0]
	began := g.proc.Now()
	byLabel, byField, err := g.selectors()
	if err != nil {
		return g.enhance(err, t.resource)
	}
	if t.name != "" {
		byField = fields.OneTermEqualSelector("metadata.name", t.name)
	}
	if len(asked) > 1 {
		return usagef("watch is only supported on individual resources and resource collections - more than 1 resource " +
			"was found")
	}
	w := &watcher{getter: g, resource: t.resource, events: sim.NewQueue[*api.WatchEvent](g.proc.Kernel()),
		out: &unread{to: g.Stdout}}
	w.tabs = output.Tabs(w.out)
	if w.printer, err = g.watchPrinter(t.resource); err != nil {
		return err
	}
	from, err := w.begin(t)
	if err != nil {
		if api.IsNotFound(err) && g.is("ignore-not-found") {
			return nil
		}
		return err
	}
	cancel := g.client.Watch(&api.Request{Verb: api.Watch, Resource: t.resource, Namespace: g.scopeOf(t.resource),
		LabelSelector: byLabel, FieldSelector: byField, ResourceVersion: from},
		func(e api.WatchEvent) { w.events.Put(&e) }, func(error) { w.events.Put(nil) })
	defer cancel()
	return w.follow(began)
}

func (g *getter) watchPrinter(res *api.Resource) (output.Printer, error) {
	if g.format.IsTable() {
		return g.tablePrinter(res), nil
	}
	return g.format.Printer()
}

// begin prints what is there and returns the revision to watch from.
func (w *watcher) begin(t target) (from string, err error) {
	var objects []api.Object
	if t.name != "" {
		if objects, err = w.fetch(t); err != nil {
			return "", err
		}
		from = objects[0].GetResourceVersion()
	} else {
		byLabel, byField, _ := w.selectors() // they were right before
		resp, err := w.do(&api.Request{Verb: api.List, Resource: t.resource, Namespace: w.scopeOf(t.resource),
			LabelSelector: byLabel, FieldSelector: byField})
		if err != nil {
			return "", w.enhance(err, t.resource)
		}
		objects, from = resp.Items, resp.ResourceVersion
	}
	if w.is("watch-only") {
		return from, nil
	}
	if w.format.IsTable() && !w.is("output-watch-events") {
		return from, w.print(api.Added, objects)
	}
	for _, obj := range objects {
		if err := w.print(api.Added, []api.Object{obj}); err != nil {
			return "", err
		}
	}
	return from, nil
}

func (w *watcher) print(kind api.EventType, objects []api.Object) error {
	var shown runtime.Object
	if w.format.IsTable() {
		shown = table.Make(w.resource, objects, w.serverTime(), w.release().Minor)
	} else {
		shown = w.content(objects[0])
	}
	if w.is("output-watch-events") {
		shown = &metav1.WatchEvent{Type: string(kind), Object: runtime.RawExtension{Object: shown}}
	}
	err := w.printer.PrintObj(shown, w.tabs)
	w.tabs.Flush()
	return err
}

// left is what remains of --request-timeout for a request that began then.
func (k *kubectl) left(began sim.Time) time.Duration {
	if k.timeout == 0 {
		return sim.Forever
	}
	return max(k.timeout-k.proc.Now().Sub(began), 0)
}

// follow prints events until there are no more.
func (w *watcher) follow(began sim.Time) error {
	for !w.out.closed {
		event, ok := w.events.Get(w.proc, w.left(began))
		if !ok || event == nil {
			return nil
		}
		switch event.Type {
		case api.Added, api.Modified, api.Deleted:
			if err := w.print(event.Type, []api.Object{event.Object}); err != nil {
				return err
			}
		case api.Error:
			return event.Err
		}
	}
	w.status = exitPipe
	return nil
}
