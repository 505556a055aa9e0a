package story

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// Severity orders problems and forecasts by importance: impact on users first, then on applications, then on the cluster.
type Severity uint8

// The severities, most important first.
const (
	SeverityAPIDown        Severity = iota // the API accepts no writes
	SeverityUserImpact                     // user requests are affected
	SeverityWorkloadImpact                 // pods and workloads are affected
	SeverityClusterImpact                  // nodes or the control plane are affected, including by user actions
	SeverityOther
)

// ForecastEntry is an upcoming event.
type ForecastEntry struct {
	T        time.Duration // time since the scenario started
	Object   string        // the affected object, such as node/worker-1 or traffic/users; "" for several or none
	What     string        // description, such as "worker-1 becomes NotReady"
	Setting  string        // the setting that determines the timing; "" if there is none
	Value    time.Duration // the value of Setting; 0 if unknown
	Act      bool          // the entry is a scenario step, and What is its command
	Severity Severity
}

// Forecast returns, in chronological order, what happens after the given time in a run that was simulated beyond it.
// For events that recur on a pod, only the next occurrence is included.
func Forecast(run *RunRecord, at time.Duration) []ForecastEntry {
	n := &forecaster{runIndex: newRunIndex(run), startTime: at, alreadyReportedPods: map[string]bool{}}
	for s := range elementPointers(run.Steps) {
		step := n.add(run.Start.Add(s.T), SeverityUserImpact, "", "$ "+FirstLine(s.Command), "")
		step.Act, step.Setting = true, "the scenario"
	}
	n.addTrafficChanges()
	n.addEvents()
	n.addWorkloadRecoveries()
	times := map[string]int{}
	all := slices.DeleteFunc(n.entries(), func(c ForecastEntry) bool {
		most := 2 // A heuristic: an event that occurs a third time will keep recurring.
		if c.Severity == SeverityWorkloadImpact || objectKind(c.Object) == "service" {
			most = 1
		}
		if c.T > at {
			times[c.What]++
		}
		return c.T <= at || !c.Act && times[c.What] > most
	})
	slices.SortStableFunc(all, func(a, b ForecastEntry) int {
		return cmp.Or(cmp.Compare(a.T.Truncate(time.Microsecond), b.T.Truncate(time.Microsecond)),
			compareActionsFirst(a.Act, b.Act), cmp.Compare(a.Severity, b.Severity))
	})
	return all
}

// FirstLine returns the first non-blank line of command.
func FirstLine(command string) string {
	first, _, _ := strings.Cut(strings.TrimSpace(command), "\n")
	return first
}

// forecaster collects the events that occur after a given time.
type forecaster struct {
	*runIndex
	startTime           time.Duration
	sharedEntries       []*sharedForecastEntry
	alreadyReportedPods map[string]bool // pods whose creation is already reported with the pods they replace
}

// sharedForecastEntry is a forecast entry shared by one or more objects.
type sharedForecastEntry struct {
	ForecastEntry
	verbPhrase string // the predicate in singular form, as conjugateForCount expects it
	names      []string
}

// add records a forecast sentence with name as its subject and predicate as its verb phrase. If predicate is empty, name
// is the whole sentence. Objects with the same verb phrase within one second share an entry.
func (o *forecaster) add(at sim.Time, rank Severity, object, name, predicate string) *sharedForecastEntry {
	t := max(o.sinceScenarioStart(at), 0)
	plural := conjugateForCount(2, predicate) // The singular can have details that the plural leaves out, such as a pod's new node.
	i := slices.IndexFunc(o.sharedEntries, func(f *sharedForecastEntry) bool {
		return predicate != "" && f.Severity == rank && (t-f.T).Abs() < time.Second && conjugateForCount(2, f.verbPhrase) == plural
	})
	if i < 0 {
		i = len(o.sharedEntries)
		o.sharedEntries = append(o.sharedEntries, &sharedForecastEntry{verbPhrase: predicate, T: t, Object: object, Severity: rank})
	}
	f := o.sharedEntries[i]
	if !slices.Contains(f.names, name) {
		f.names = append(f.names, name)
	}
	return f
}

// entries returns the collected forecast, with the object names prepended to each predicate.
func (o *forecaster) entries() []ForecastEntry {
	merged := make([]ForecastEntry, 0, len(o.sharedEntries))
	for _, f := range o.sharedEntries {
		names, n := JoinNames(f.names), len(f.names)
		if objectKind(f.Object) == "pod" && f.Severity == SeverityWorkloadImpact && n > 2 {
			names = FormatCountWithNoun(n, "pod")
		}
		f.What = strings.TrimSpace(names + " " + conjugateForCount(n, f.verbPhrase))
		if n > 1 {
			f.Object = ""
		}
		merged = append(merged, f.ForecastEntry)
	}
	return merged
}

// addTrafficChanges forecasts when requests next start failing, and when they succeed again for more than a minute.
func (o *forecaster) addTrafficChanges() {
	for t := range elementPointers(o.run.Traffic) {
		var next *runner.Outage  // the last outage in the next series of closely spaced outages
		var phases []OutagePhase // the phases of the first upcoming outage
		const calm = time.Minute // A heuristic: requests that succeed for this long count as recovered.
		for s := range elementPointers(t.Outages) {
			if s.End() <= o.startTime || s.Sent == 1 || next != nil && s.From-next.To >= calm {
				continue
			}
			if next == nil {
				phases = OutagePhases(t, s)
			}
			next = s
		}
		if next == nil {
			continue
		}
		add := func(at time.Duration, what string) {
			o.add(o.run.Start.Add(at), SeverityUserImpact, "traffic/"+t.Name, t.Name+": "+what, "")
		}
		for i, phase := range phases {
			lasts := phase.Ongoing || phase.To-phase.From >= shortOutageThreshold
			switch {
			case phase.From <= o.startTime:
			case phase.State == AllRequestsFail && lasts:
				add(o.firstFailureTime(t, &phase), "all requests start to fail")
			case i == 0:
				add(o.firstFailureTime(t, &phase), "some requests fail")
			}
		}
		if !next.Ongoing && next.To+calm < o.run.Duration {
			add(next.End(), "all requests succeed again")
		}
	}
}

// addEvents adds the timeline events to the forecast. A step's immediate effects are skipped because the step has its
// own entry; delayed effects, such as the end of a pause, are included.
func (o *forecaster) addEvents() {
	byTime := func(a, b *sim.Event) int { return cmp.Compare(a.T, b.T) } // some events reach the API server late
	for _, e := range slices.SortedStableFunc(o.runIndex.timelineEvents(), byTime) {
		at, cause := e.T, o.run.EventByID(e.Cause)
		if p := o.podAt(e.Object, e.T); p != nil && strings.HasSuffix(e.Reason, "Eviction") && p.CreatedAt <= e.T {
			if p.finishedAt != 0 && p.finishedAt < e.T {
				continue // The pod has already ended, as in a graceful node shutdown, so its eviction changes nothing.
			}
			at = p.becameInactiveAt() // Use the time of the pod's deletion, which a slow etcd can delay well beyond the eviction event.
		}
		if p := o.podAt(e.Related, e.T); p != nil && e.Reason == "SuccessfulCreate" && p.ScheduledAt.Sub(p.CreatedAt) <= podPendingThreshold {
			at = max(at, p.ScheduledAt) // The entry names the pod's node, so it cannot precede scheduling.
		}
		acted := e.Level == sim.LevelFault && (e.IsUserAction() || cause == nil || e.T.Sub(cause.T) < faultAttributionWindow)
		if acted || at == neverHappenedTime || o.sinceScenarioStart(at) <= o.startTime || o.isTransientExit(e) || o.isRepeatedPressureReport(e) {
			continue
		}
		if e.Reason == "FullDisruption" && !o.At(LeaderChange, e.Component, e.T).IsSoleLeader(e.Machine) {
			continue // Skip the event of a stale leader: this controller manager was paused, and another one has taken over.
		}
		rank, name, phrase := o.describeEvent(e)
		if phrase == "" {
			continue
		}
		if e.Reason == "SteppedDown" && !o.At(LeaderChange, "etcd", e.T.Add(-time.Second)).IsSoleLeader(objectBaseName(e.Object)) {
			continue // Skip the step-down of a stale etcd leader, which had already been replaced.
		}
		if f := o.add(at, rank, e.Object, name, phrase); len(f.names) == 1 && o.withContextualWording(e).Setting != "" {
			f.Setting, f.Value = e.Setting, e.Wait
		}
	}
}

// addWorkloadRecoveries forecasts when workloads that are short of pods next have all of them again for more than a
// moment.
func (o *forecaster) addWorkloadRecoveries() {
	if o.run.Before == nil || o.run.After == nil {
		return
	}
	for w := range elementPointers(o.run.After.Workloads) {
		if !slices.Contains(o.run.Before.Workloads, *w) {
			continue // Skip workloads that were created or scaled during the run, because their desired pod count has changed.
		}
		over := func(p Period) bool { return p.To <= o.startTime }
		if left := slices.DeleteFunc(o.podShortagePeriods(w), over); len(left) > 0 && left[0].To != NeverTime {
			wanted := o.desiredPodsAt(w, o.run.Start.Add(left[0].To))
			if wanted < o.desiredPodsAt(w, o.run.Start.Add(left[0].To)-1) {
				continue // The shortage ends only because the workload is scaled down.
			}
			name := o.workloadLabel(w.traceName())
			what := name + InflectForCount(wanted, " has {its pod|all {n} pods} again")
			o.add(o.run.Start.Add(left[0].To), SeverityWorkloadImpact, name, what, "")
		}
	}
}

// describeEvent returns the severity, subject and predicate for an upcoming event. The predicate is "" if the event is
// unimportant or is covered by another one.
func (o *forecaster) describeEvent(e *sim.Event) (rank Severity, name, predicate string) {
	p, known := wordingForEvent(e)
	ranks := []string{"users", "applications", "cluster", "rest"}
	rank = SeverityUserImpact + Severity(max(slices.Index(ranks, p.Rank), 0))
	about := e.Object
	if e.Reason == "SuccessfulCreate" || e.Reason == "SuccessfulDelete" {
		about = e.Related
	}
	if about == "" { // The event is about a Job or a PersistentVolumeClaim. The pods that follow have their own entries.
		return 0, "", ""
	}
	name, predicate = objectBaseName(about), expandWordingPlaceholders(p.Next, e)
	switch objectKind(about) {
	case "pod":
		pod := o.podAt(about, e.T)
		if pod == nil || pod.IsSystemPod() || o.isStartupEvent(e) || e.Reason == "FailedAttachVolume" && !pod.MountsPVC {
			return 0, "", ""
		}
		name, predicate = o.ShortPodLabel(pod), o.podVerbPhrase(pod, e, predicate)
	case "lease", "endpoints", "configmap": // a component's leader election lock; its kind depends on the release
		name = objectBaseName(e.Related)
		if e.How == "Released" && !o.isNotableLeaderChange(e) {
			return 0, "", ""
		}
	case "process", "service": // the object has the form process/cp-2/kube-scheduler
		name = "the " + displayName(name) + " on " + strings.Split(e.Object, "/")[1]
	case "controller": // Only the node lifecycle controller emits events of this kind, and they are about evictions.
		name = "evictions"
	case "job":
		name = "Job " + strings.TrimPrefix(o.ObjectLabel(about), "job/")
	case "persistentvolume": // generated volume names are long and uninformative
		name = "a volume"
	}
	if !known || p.Fault != "" && p.Next == "" {
		return SeverityOther, name + ":", "{" + eventSentence(e) + "|" + eventSentence(e) + "}"
	}
	return rank, name, predicate
}

// maxReplacementDelay is how soon after an eviction a controller must create the replacement for both to count as one event. A heuristic:
// a controller that works is faster, even at its rate limit.
const maxReplacementDelay = 30 * time.Second

// podVerbPhrase describes what an event means for the given pod. The last argument is the generic wording, used as a
// fallback.
func (o *forecaster) podVerbPhrase(p *PodLifecycle, e *sim.Event, phrase string) string {
	waits := func(p *PodLifecycle) bool { return p.ScheduledAt.Sub(p.CreatedAt) > podPendingThreshold }
	switch e.Reason {
	case "SuccessfulCreate", "Scheduled":
		switch created := e.Reason == "SuccessfulCreate"; {
		case created && o.alreadyReportedPods[p.Name]:
			return ""
		case created && waits(p):
			return "{is created and waits|are created and wait} for a node"
		}
		return "is scheduled on " + p.Node
	case "TaintManagerEviction", "NodeControllerEviction":
		next := o.replacementByPod[p]
		switch {
		case e.How == howEvictionCanceled:
			return ""
		case p.hasNoController():
			return "is deleted and not replaced"
		case objectKind(p.Owner) == "statefulset":
			return "is marked for deletion, but not replaced until {it is|they are} gone"
		case next == nil || next.CreatedAt.Sub(e.T) > maxReplacementDelay: // A late replacement gets an entry of its own.
			return "is deleted"
		}
		o.alreadyReportedPods[next.Name] = true
		if waits(next) {
			return "is deleted; {its replacement waits|their replacements wait} for a node"
		}
		return "{is replaced on " + next.Node + "|are replaced}"
	}
	return phrase
}

// shortName returns an abbreviated pod name, such as web-..nn7g9.
func (p *PodLifecycle) shortName() string {
	name := objectBaseName(p.Name)
	family := p.TopLevelWorkload()
	if i := strings.LastIndexByte(name, '-'); p.Owner != "" && i > len(family)+1 && strings.HasPrefix(name, family+"-") {
		return family + "-.." + name[i+1:]
	}
	return name
}

// StepHeadline returns a short description of a step: its headline, or else the first line of its command.
func StepHeadline(s *runner.StepResult) string { return cmp.Or(s.Headline(), FirstLine(s.Command)) }
