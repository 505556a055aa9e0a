package story

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/sim"
	"ksim/sim/api"
)

// Link is one event of a chain of causes. Times are since the start.
type Link struct {
	Event sim.Event
	T     time.Duration
	// After is how long after this event the one above it came: 0 for the first.
	After time.Duration
	// Aside says that the event is not on the chain of causes: a wait of the one above began with it.
	Aside bool
	// Waited is the wait that began here and ended with the event above, with the name of the setting; "" for none.
	Waited  time.Duration
	Setting string

	seq sim.EventID // on the chain; Event may be one that tells the same with more words
}

// Why walks from an event to its cause, and on to the act of the outside world (or the start) that all of it goes back
// to. Steps between that a reader would not miss are left out unless all is set.
func Why(run *Run, id sim.EventID, all bool) []Link {
	chain := causes(run, id)
	var links []Link
	for i, e := range chain {
		told := e
		if !all {
			told = teller(run.Trace, e)
		}
		first, last := i == 0, i == len(chain)-1
		if all || first || last || told.Level >= sim.Story || isTurn(chain, i) ||
			slices.ContainsFunc(chain[:i], func(later *sim.Event) bool { return later.Since == e.Seq }) {
			links = append(links, Link{Event: *told, T: told.T.Sub(run.Start), seq: e.Seq})
		}
		if !all && isTyped(e) { // what it was typed for is said beside it
			break
		}
	}
	links = slices.CompactFunc(links, func(a, b Link) bool { // a fault has an event for each of its machines
		return a.Event.Seq == b.Event.Seq || !all && isFault(&a.Event) && isFault(&b.Event) && a.T == b.T
	})
	if n := len(links); n > 1 && !all && isTyped(&links[n-1].Event) && isFault(&links[n-2].Event) {
		links = links[:n-1] // the fault above names its command
	}
	return withWaits(run, links)
}

// trouble returns the last event, before one that says that all is well again, by which the same object had been lost.
// nil: the event says no such thing, or nothing was lost.
func trouble(run *Run, end *sim.Event) *sim.Event {
	lost := map[string]string{"NodeReady": "NodeNotReady", "TaintRemoved": "NodeNotReady", "ServerUp": "ServerDown",
		"RequestsSucceed": "RequestsFail", "QuorumRegained": "QuorumLost", "WebhookAnswers": "WebhookFails"}[end.Reason]
	for _, e := range slices.Backward(run.Trace) {
		if e.Object == end.Object && e.Reason == lost && e.T >= run.Start && e.Seq < end.Seq {
			return &e
		}
	}
	return nil
}

// teller returns the event that tells best what a quiet write was: one of the story, about the same object, by the same
// component at the same time, that the write caused or that has the write's cause.
func teller(trace []sim.Event, write *sim.Event) *sim.Event {
	if write.Level >= sim.Story {
		return write
	}
	const near = sim.Time(200 * time.Millisecond)
	best := write
	from := max(int(write.Seq)-200, 0) // chosen: what is said of a write is said close to it
	for i := from; i < min(int(write.Seq)+200, len(trace)); i++ {
		e := &trace[i]
		apart := max(e.T-write.T, write.T-e.T)
		if e.Level < sim.Story || e.Object != write.Object || e.Component != write.Component || apart > near {
			continue
		}
		related := e.Cause == write.Seq || e.Cause == write.Cause
		if related && (best == write || best.Setting == "" && e.Setting != "") {
			best = e
		}
	}
	return best
}

// causes returns the event and its causes, the outside world last.
func causes(run *Run, id sim.EventID) []*sim.Event {
	var chain []*sim.Event
	for e := run.event(id); e != nil; e = run.event(e.Cause) {
		chain = append(chain, e)
		if e.Cause >= e.Seq {
			break // a cause comes before its effect
		}
	}
	return chain
}

// Origin returns the act of the outside world that an event of the trace goes back to: a fault, or else the command
// that somebody typed. false: there is none.
func Origin(trace *sim.Trace, id sim.EventID) (act sim.Event, ok bool) {
	for id > 0 && !isFault(&act) {
		e := trace.Event(id)
		if isFault(&e) || isTyped(&e) && (!ok || strings.HasSuffix(e.Name, " "+act.Name)) { // a command that ran this one
			act, ok = e, true
		}
		id = min(e.Cause, id-1) // a cause comes before its effect
	}
	return act, ok
}

// isTyped reports whether an event is a command that somebody typed, or the request of a real client.
func isTyped(e *sim.Event) bool {
	return e.Reason == "Command" || e.Reason == "Step" || e.Reason == "ClientRequest"
}

// isFault reports whether an event is what a command did to machines, processes or the network.
func isFault(e *sim.Event) bool { return e.Level == sim.Fault && !isTyped(e) }

// isTurn reports whether the chain comes here to another object or after a wait: a quiet write by the same component
// about the same thing, at once, is none.
func isTurn(chain []*sim.Event, i int) bool {
	return chain[i-1].T.Sub(chain[i].T) > 500*time.Millisecond && chain[i].Message != ""
}

// withWaits puts in the events with which waits began, and says of each link how long it was until the one above.
func withWaits(run *Run, links []Link) []Link {
	var out []Link
	for i, link := range links {
		if i > 0 {
			link.After = links[i-1].T - link.T
		}
		out = append(out, link)
		e := link.Event
		since := run.event(e.Since)
		switch {
		case since == nil || link.seq == since.Seq || isTyped(&e):
		case i+1 < len(links) && (links[i+1].seq == e.Since || links[i+1].Event.Seq == e.Since):
			links[i+1].Waited, links[i+1].Setting = e.Wait, e.Setting
		default:
			out = append(out, Link{Event: *since, T: since.T.Sub(run.Start), After: e.T.Sub(since.T), Aside: true,
				Waited: e.Wait, Setting: e.Setting})
		}
	}
	return out
}

// WhyText prints a chain of causes, the last event first.
func WhyText(w io.Writer, run *Run, links []Link, style Style) {
	var rows [][]string
	for i, l := range links {
		after := ""
		if i > 0 && l.After > 0 && !links[i-1].Aside {
			after = fmt.Sprintf("+ %5.1f s", l.After.Seconds())
		}
		rows = append(rows, []string{fmt.Sprintf("%7s", clockTenths(l.T)), after, l.text(run, style)})
	}
	layout.Page{Writer: w, Width: style.Width}.Table(rows)
}

// text says what happened, and the command that did it, which is never broken, so that it can be copied.
func (l *Link) text(run *Run, style Style) string {
	command := CommandOf(run, &l.Event)
	if command != "" {
		command = style.paint(Act, layout.Whole("▶ "+command))
	}
	if isTyped(&l.Event) {
		return command
	}
	text, tone := explain(&l.Event), toneOf(&l.Event)
	if l.Setting != "" {
		text += " (" + setting(l.Setting, Span(l.Waited)) + ")"
	} else if l.Event.Since == 0 {
		text += waitOf(&l.Event)
	}
	if l.Aside {
		tone = Explain
	}
	return strings.TrimSpace(style.paint(tone, text) + " " + layout.Whole("  ") + command)
}

// explain says an event for a reader of a chain: what, by whom, where.
func explain(e *sim.Event) string {
	text := sentence(e)
	if kind(e.Object) == "etcdmember" && !strings.HasPrefix(text, "etcd") {
		text = "etcd " + text
	}
	if e.Component == "" || e.Level == sim.Fault || strings.Contains(text, e.Component) {
		return text
	}
	return text + ", by " + strings.TrimSuffix(e.Component+" on "+e.Machine, " on ")
}

// CommandOf returns the command by which the outside world brought an act about, "" for other events. A command that
// another one has run, as ssh and sudo do, is named with that.
func CommandOf(run *Run, act *sim.Event) string {
	if act.Level != sim.Fault {
		return ""
	}
	command := ""
	for _, e := range causes(run, act.Seq) {
		if command != "" && (e.Reason != "Command" || !strings.HasSuffix(e.Name, " "+command)) {
			break
		}
		if isTyped(e) {
			command = e.Name
		}
	}
	return FirstLine(command)
}

// subjects lists the objects that a run speaks of, sorted, without those that nobody asks about.
func subjects(run *Run) []string {
	names := map[string]bool{}
	for e := range each(run.Trace) {
		names[e.Object] = true
	}
	if run.Before != nil {
		for _, m := range run.Before.Machines { // nothing may have happened to one
			names["machine/"+m.Name] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool { // any order: sorted
		return slices.Contains([]string{"", "event", "step", "command", "client", "scenario"}, kind(name))
	})
}

// findSubject finds the objects that a person means: pod/default/web-1, pod/web-1 (any namespace), web-1, or a
// beginning of one of these. Kinds may be named as kubectl knows them: po/web-1, deployments.apps/web. Exact names win.
func findSubject(name string, subjects []string) []string {
	if typed, rest, ok := strings.Cut(name, "/"); ok {
		if r := api.ResourceFor(typed); r != nil {
			name = r.Singular + "/" + rest
		}
	}
	var exact, begins []string
	for _, object := range subjects {
		forms := []string{short(object), kind(object) + "/" + short(object), namespace(object) + "/" + short(object), object}
		if slices.Contains(forms, name) {
			exact = append(exact, object)
		} else if slices.ContainsFunc(forms, func(f string) bool { return strings.HasPrefix(f, name) }) {
			begins = append(begins, object)
		}
	}
	if len(exact) > 0 {
		return exact
	}
	return begins
}

// lastAbout returns the event that a reader asks about who names some objects, and which of them it is about: the last
// that the story tells, else the last at all, up to a time. worker-1 is a machine, a Node and a lease, and what has
// happened to it last is the loss of its power, or that its Node became NotReady. nil: there is none.
func lastAbout(run *Run, objects []string, at time.Duration) (last *sim.Event, object string) {
	for e := range each(run.Trace) {
		about := e.Object
		if e.Reason == "EvictionRefused" && !slices.Contains(objects, about) {
			about = e.Related // the budget
		}
		if e.Reason == "FailedCreate" && !slices.Contains(objects, about) {
			about = workloadOf(about)
		}
		if slices.Contains(objects, about) && e.T.Sub(run.Start) <= at && (last == nil || weight(e) >= weight(last)) {
			last, object = e, about
		}
	}
	return last, object
}

func weight(e *sim.Event) int {
	switch {
	case kind(e.Object) == "server": // what a load balancer thinks of a machine
		return 0
	case e.Level >= sim.Story, e.Setting != "",
		slices.Contains([]string{"Deleted", "MarkedForDeletion", "Rebooted"}, e.Reason):
		return 2
	case e.Message != "":
		return 1
	}
	return 0
}

// waitsFor says what an object waits for at a time since the start. While something waits nothing happens to it, so no
// event tells. "": it waits for nothing that is known.
func waitsFor(run *Run, object string, at time.Duration) string {
	m, now := remember(run), run.Start.Add(min(at, run.Duration))
	for _, p := range run.Pods {
		switch {
		case p.Created > now || p.Gone <= now:
		case p.Name == object:
			if since, what := m.waits(p, now); what != "" {
				return what + ", since " + Clock(m.since(since))
			}
		case p.Owner == object && kind(object) == "statefulset" && p.Marked <= now:
			return fmt.Sprintf("waits until %s is gone, which has been Terminating since %s: it never has two pods of the "+
				"same name", short(p.Name), Clock(m.since(p.Marked)))
		}
	}
	return ""
}

// held says why a pod of a lost node is not even to be evicted, "" if it is, or if nothing is known.
func (m *memory) held(p *PodLife, now sim.Time) string {
	why := ""
	for e := range each(m.run.Trace) {
		if e.T > now {
			break
		}
		switch {
		case e.Reason == "EvictionScheduled" && e.Object == p.Name, e.Reason == "FullDisruptionEnded",
			e.Reason == "ZoneStateChanged" && e.How != "PartialDisruption":
			why = ""
		case e.Reason == "FullDisruption":
			why = "is not evicted: all nodes are NotReady, which stops all evictions"
		case e.Reason == "ZoneStateChanged":
			why = fmt.Sprintf("is not evicted: %d of %d nodes of %s are NotReady, which stops all evictions (%s)", e.Count, e.Of,
				e.Name, e.Setting)
		}
	}
	return why
}

// Explanation is the answer of ksim why about an object.
type Explanation struct {
	Object string
	Waits  string // what it waits for
	Links  []Link
	Before []Link // how it was lost, if links tell why all is well again
}

// Write prints the chain of causes, and before it what the object waits for.
func (a *Explanation) Write(w io.Writer, run *Run, style Style) {
	if a.Waits != "" {
		fmt.Fprintf(w, "%s\n\n", strings.Join(layout.Prose(a.Object+" "+a.Waits, style.Width), "\n"))
	}
	WhyText(w, run, a.Links, style)
	if a.Before != nil {
		fmt.Fprintln(w, "\nbefore that")
		WhyText(w, run, a.Before, style)
	}
}

// Explain finds the object in question, and the chain of causes that led to the last event about it up to a time.
func (r *Run) Explain(name string, at time.Duration, verbose bool) (*Explanation, error) {
	all := subjects(r)
	found := findSubject(name, all)
	if len(found) == 0 {
		known := only(all, func(object string) bool {
			return slices.Contains([]string{"machine", "node", "pod"}, kind(object))
		})
		examples := slices.CompactFunc(known, func(a, b string) bool { return kind(a) == kind(b) })
		return nil, fmt.Errorf("no object %q in this run%s; there are, among others: %s", name, source.Suggest(name, all),
			layout.Some(examples, 3))
	}
	if slices.ContainsFunc(found, func(object string) bool { return short(object) != short(found[0]) }) {
		return nil, fmt.Errorf("%q may be any of %s", name, layout.Some(found, 12))
	}
	event, object := lastAbout(r, found, at)
	if event == nil {
		return nil, fmt.Errorf("nothing had happened to %s by %s", name,
			scenario.Clock(min(at, r.Duration).Truncate(time.Second)))
	}
	a := &Explanation{Object: object, Waits: waitsFor(r, object, at), Links: Why(r, event.Seq, verbose)}
	if lost := trouble(r, event); lost != nil {
		a.Before = Why(r, lost.Seq, verbose)
	}
	return a, nil
}
