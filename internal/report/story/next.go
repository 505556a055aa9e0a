package story

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// Rank orders problems and forecasts by importance: impact on users first, then on applications, then on the cluster.
type Rank uint8

// The ranks, most important first.
const (
	Everything   Rank = iota // the API accepts no writes
	Users                    // user requests are affected
	Applications             // pods and workloads are affected
	Cluster                  // nodes or the control plane are affected, including by user actions
	Rest
)

// ForecastEntry is an upcoming event.
type Coming struct {
	T       time.Duration // time since the scenario started
	Object  string        // the affected object, such as node/worker-1 or traffic/users; "" for several or none
	What    string        // description, such as "worker-1 becomes NotReady"
	Setting string        // the setting that determines the timing; "" if there is none
	Value   time.Duration // the value of Setting; 0 if unknown
	Act     bool          // the entry is a scenario step, and What is its command
	Rank    Rank
}

// Forecast returns, in chronological order, what happens after the given time in a run that was simulated beyond it.
// For events that recur on a pod, only the next occurrence is included.
func Next(run *Run, at time.Duration) []Coming {
	n := &outlook{memory: remember(run), at: at, known: map[string]bool{}}
	for s := range each(run.Steps) {
		step := n.add(run.Start.Add(s.T), Users, "", "$ "+FirstLine(s.Command), "")
		step.Act, step.Setting = true, "the scenario"
	}
	n.requests()
	n.events()
	n.complete()
	times := map[string]int{}
	all := slices.DeleteFunc(n.tell(), func(c Coming) bool {
		most := 2 // A heuristic: an event that occurs a third time will keep recurring.
		if c.Rank == Applications || kind(c.Object) == "service" {
			most = 1
		}
		if c.T > at {
			times[c.What]++
		}
		return c.T <= at || !c.Act && times[c.What] > most
	})
	slices.SortStableFunc(all, func(a, b Coming) int {
		return cmp.Or(cmp.Compare(a.T.Truncate(time.Microsecond), b.T.Truncate(time.Microsecond)),
			actsFirst(a.Act, b.Act), cmp.Compare(a.Rank, b.Rank))
	})
	return all
}

// FirstLine returns the first non-blank line of command.
func FirstLine(command string) string {
	first, _, _ := strings.Cut(strings.TrimSpace(command), "\n")
	return first
}

// forecaster collects the events that occur after a given time.
type outlook struct {
	*memory
	at    time.Duration
	all   []*future
	known map[string]bool // pods whose creation is already reported with the pods they replace
}

// forecastGroup is a forecast entry shared by one or more objects.
type future struct {
	Coming
	says  string // the predicate in singular form, as conjugate expects it
	names []string
}

// add records a predicate for an object; an empty predicate means that name is the whole text. Objects with the same
// predicate within one second share an entry.
func (o *outlook) add(at sim.Time, rank Rank, object, name, says string) *future {
	t := max(o.since(at), 0)
	i := slices.IndexFunc(o.all, func(f *future) bool {
		return says != "" && f.says == says && f.Rank == rank && t-f.T < time.Second
	})
	if i < 0 {
		i = len(o.all)
		o.all = append(o.all, &future{says: says, Coming: Coming{T: t, Object: object, Rank: rank}})
	}
	f := o.all[i]
	if !slices.Contains(f.names, name) {
		f.names = append(f.names, name)
	}
	return f
}

// entries returns the collected forecast, with the object names prepended to each predicate.
func (o *outlook) tell() []Coming {
	told := make([]Coming, 0, len(o.all))
	for _, f := range o.all {
		names, n := Names(f.names), len(f.names)
		if kind(f.Object) == "pod" && f.Rank == Applications && n > 2 {
			names = Count(n, "pod")
		}
		if f.What = strings.TrimSpace(names + " " + agree(n, f.says)); n > 1 {
			f.Object = ""
		}
		told = append(told, f.Coming)
	}
	return told
}

// addTrafficChanges forecasts when requests next start failing, and when they succeed again for more than a minute.
func (o *outlook) requests() {
	for t := range each(o.run.Traffic) {
		var next *runner.Spell
		const calm = time.Minute // A heuristic: requests that succeed for this long count as recovered.
		for _, s := range t.Spells {
			switch {
			case s.To <= o.at || s.Sent == 1 || !s.Fails(o.at):
			case next == nil:
				next = &s
			case s.From-next.To < calm:
				next.To, next.Open = s.To, s.Open
			}
		}
		if next == nil {
			continue
		}
		add := func(at time.Duration, what string) {
			o.add(o.run.Start.Add(at), Users, "traffic/"+t.Name, t.Name+": "+what, "")
		}
		if _, failed := next.Between(next.From, o.at); next.From > o.at || failed == 0 {
			what := "some requests fail"
			if next.Failed == next.Sent && (next.Open || next.To-next.From >= shortSpell) {
				what = "no request succeeds any more"
			}
			add(max(next.From, o.at+1), what)
		}
		if !next.Open && next.To+calm < o.run.Duration {
			add(next.To, "every request succeeds again")
		}
	}
}

// addEvents adds the timeline events to the forecast. A step's immediate effects are skipped because the step has its
// own entry; delayed effects, such as the end of a pause, are included.
func (o *outlook) events() {
	byTime := func(a, b *sim.Event) int { return cmp.Compare(a.T, b.T) } // some events reach the API server late
	for _, e := range slices.SortedStableFunc(o.memory.events(), byTime) {
		at, cause := e.T, o.run.event(e.Cause)
		if p := o.pods[e.Object]; p != nil && strings.HasSuffix(e.Reason, "Eviction") && p.Created <= e.T {
			at = p.lost() // With a slow etcd, the deletion is written well after the decision.
		}
		if p := o.pods[e.Related]; p != nil && e.Reason == "SuccessfulCreate" && p.Scheduled.Sub(p.Created) <= soon {
			at = max(at, p.Scheduled) // The entry names the pod's node, so it cannot precede scheduling.
		}
		acted := e.Level == sim.Fault && (isTyped(e) || cause == nil || e.T.Sub(cause.T) < sameAct)
		if acted || at == never || o.since(at) <= o.at || o.healed(e) {
			continue
		}
		if e.Reason == "FullDisruption" && !o.At(LeaderChange, e.Component, e.T).LedBy(e.Machine) {
			continue // This controller manager was paused, and another one has taken over.
		}
		rank, name, says := o.ahead(e)
		if says == "" {
			continue
		}
		if e.Reason == "SteppedDown" && !o.At(LeaderChange, "etcd", e.T.Add(-time.Second)).LedBy(short(e.Object)) {
			continue // The member was replaced as leader long before it noticed.
		}
		if f := o.add(at, rank, e.Object, name, says); len(f.names) == 1 && e.Setting != "" {
			f.Setting, f.Value = e.Setting, e.Wait
		}
	}
}

// addWorkloadRecoveries forecasts when workloads that are short of pods next have all of them again for more than a
// moment.
func (o *outlook) complete() {
	if o.run.Before == nil || o.run.After == nil {
		return
	}
	for w := range each(o.run.After.Workloads) {
		if !slices.Contains(o.run.Before.Workloads, *w) {
			continue // The workload was scaled, so its desired count changed during the run.
		}
		over := func(p Period) bool { return p.To <= o.at }
		if left := slices.DeleteFunc(o.shortages(w), over); len(left) > 0 && left[0].To != Never {
			what := w.Name + Say(w.Wanted, " has {its pod|all its {n} pods} again")
			o.add(o.run.Start.Add(left[0].To), Applications, w.Name, what, "")
		}
	}
}

// describeEvent returns the rank, subject and predicate for an upcoming event. The predicate is "" if the event is
// unimportant or is covered by another one.
func (o *outlook) ahead(e *sim.Event) (rank Rank, name, says string) {
	p, known := phraseOf(e)
	ranks := []string{"users", "applications", "cluster", "rest"}
	rank = Users + Rank(max(slices.Index(ranks, p.Rank), 0))
	about := e.Object
	if e.Reason == "SuccessfulCreate" || e.Reason == "SuccessfulDelete" {
		about = e.Related
	}
	name, says = short(about), fill(p.Next, e)
	switch kind(about) {
	case "pod":
		pod := o.pods[about]
		if pod == nil || system(pod) || o.arriving(e) {
			return 0, "", ""
		}
		name, says = pod.Nick(), o.fate(pod, e, says)
	case "lease", "endpoints", "configmap": // a component's leader election lock; its kind depends on the release
		if name = short(e.Related); e.How == "Released" && !o.idle(e) {
			return 0, "", ""
		}
	case "process", "service": // the object has the form process/cp-2/kube-scheduler
		name = "the " + properName(name) + " on " + strings.Split(e.Object, "/")[1]
	case "controller": // only the node lifecycle controller emits such events
		name = "evictions"
	case "job":
		name = "Job " + name
	case "persistentvolume": // generated volume names are long and uninformative
		name = "a volume"
	}
	if !known {
		return Rest, name + ":", "{" + sentence(e) + "|" + sentence(e) + "}"
	}
	return rank, name, says
}

// podPredicate describes what an event means for the given pod. The last argument is the generic wording, used as a
// fallback.
func (o *outlook) fate(p *PodLife, e *sim.Event, says string) string {
	waits := func(p *PodLife) bool { return p.Scheduled.Sub(p.Created) > soon }
	switch e.Reason {
	case "SuccessfulCreate", "Scheduled":
		switch created := e.Reason == "SuccessfulCreate"; {
		case created && o.known[p.Name]:
			return ""
		case created && waits(p):
			return "{is created, and waits|are created, and wait} for a node"
		}
		return "{goes|go} to " + p.Node
	case "TaintManagerEviction", "NodeControllerEviction":
		next := o.next[p]
		switch {
		case e.How == cancelled:
			return ""
		case p.bare():
			return "is deleted, nothing replaces {it|them}"
		case kind(p.Owner) == "statefulset":
			return "is marked for deletion, not replaced before {it is|they are} gone"
		case next == nil:
			return "is deleted"
		}
		if o.known[next.Name] = true; waits(next) {
			return "is deleted, {a new one waits|new ones wait} for a node"
		}
		return "{is replaced on " + next.Node + "|are replaced}"
	}
	return says
}

func system(p *PodLife) bool { return namespace(p.Name) == "kube-system" }

// ShortName returns an abbreviated pod name, such as web-..nn7g9.
func (p *PodLife) Nick() string {
	name, family := short(p.Name), p.Family()
	if i := strings.LastIndexByte(name, '-'); p.Owner != "" && i > len(family)+1 && strings.HasPrefix(name, family+"-") {
		return family + "-.." + name[i+1:]
	}
	return name
}

// HeadlineOf returns a short description of a step: its headline, or else the first line of its command.
func HeadlineOf(s *runner.StepResult) string { return cmp.Or(s.Headline(), FirstLine(s.Command)) }
