package story

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Units of metrics.
const (
	unitTimeSinceStart = "time"    // seconds since the scenario started
	unitDuration       = "span"    // a duration in seconds
	unitLatency        = "latency" // request latency in seconds
	unitCount          = "count"
	unitCommandResult  = "result" // the result of a command; the MetricValue has only a text, no number
)

// metricOutcome says what a run showed for a metric that has no numeric value. The order of the constants is the order
// in which outcomes are sorted for a median. compareMetricValues makes two exceptions.
type metricOutcome int

const (
	outcomeMeasured metricOutcome = iota // the metric has a value
	outcomeZeroDesiredPods
	outcomeNoPodShortage
	outcomeNotStarted
	outcomeDidNotExist
	outcomeStepUnfinished
	outcomeExisted
	outcomeStepFailed
	outcomeNotByRunEnd
	outcomeDidNotHappen
	outcomeStepPartlyFailed
	outcomeStepSucceeded
)

var metricOutcomeTexts = map[metricOutcome]string{
	outcomeZeroDesiredPods:  "no pods desired",
	outcomeNotStarted:       "did not start",
	outcomeDidNotExist:      "did not exist",
	outcomeStepUnfinished:   "did not finish",
	outcomeExisted:          "existed",
	outcomeStepFailed:       "failed",
	outcomeNoPodShortage:    "never short of pods",
	outcomeNotByRunEnd:      "not by the end",
	outcomeDidNotHappen:     "not in this run",
	outcomeStepPartlyFailed: "partly failed",
	outcomeStepSucceeded:    "succeeded",
}

// NotReachedValue returns the MetricValue of something that had not happened when the run ended. evidence describes the
// state then.
func NotReachedValue(evidence string) MetricValue {
	amount := outcomeNotByRunEnd.metricValue()
	amount.MissingReason += ": " + evidence
	return amount
}

// metricValue returns a MetricValue that has this outcome instead of a value.
func (o metricOutcome) metricValue() MetricValue {
	return MetricValue{MissingReason: metricOutcomeTexts[o], IsNotReached: o == outcomeNotByRunEnd, outcome: o}
}

// RunMetric is one metric of a run.
type RunMetric struct {
	Name string `json:"name"`
	Unit string `json:"unit"` // time, span, latency, count or result
	MetricValue

	comparisonKey   string        // identifies the metric across runs of the scenario, if Name does not
	outcomeIfAbsent metricOutcome // the outcome of a run that lacks the metric; if unset, such runs cannot be compared
	// whyMisleading is a sentence that says why the value, although correct, would be misread next to that of another run, or "".
	whyMisleading string
	redundant     bool // another metric conveys the same, or this one is too noisy for a short comparison
}

func (m *RunMetric) keyOrName() string { return cmp.Or(m.comparisonKey, m.Name) }

// isTrivial reports whether the metric only says that nothing went wrong.
func (m *RunMetric) isTrivial() bool {
	return m.MetricValue == MetricValue{} || m.outcome == outcomeDidNotHappen || m.outcome == outcomeNoPodShortage ||
		m.outcome == outcomeZeroDesiredPods
}

// MetricValue is the value of a metric. Times are in seconds.
type MetricValue struct {
	Value         float64 `json:"value"`
	MissingReason string  `json:"none,omitempty"` // why there is no value
	// the value is a lower bound, because the interval was still open when the run ended
	IsLowerBound bool `json:"atLeast,omitempty"`
	// the measured event had not happened when the run ended
	IsNotReached bool `json:"notReached,omitempty"`

	outcome metricOutcome // classifies MissingReason
}

// RunMetrics returns the metrics of a run: how long problems lasted and how large they were. Metrics that are zero are
// omitted.
func RunMetrics(run *RunRecord) []RunMetric {
	return slices.DeleteFunc(measureRun(run), func(o RunMetric) bool { return o.isTrivial() })
}

// ComparisonCaveats returns a sentence for each reason why the metrics of a run would be misread next to those of another run.
func ComparisonCaveats(run *RunRecord) []string {
	var all []string
	for _, metric := range measureRun(run) {
		if metric.whyMisleading != "" && !slices.Contains(all, metric.whyMisleading) {
			all = append(all, metric.whyMisleading)
		}
	}
	return all
}

// ControlPlaneWasInterrupted reports whether the cluster was ever without an API server or a leader, or lost writes.
func (r *RunRecord) ControlPlaneWasInterrupted() bool {
	if r.After == nil {
		return false
	}
	return slices.ContainsFunc(newRunIndex(r).controlPlaneMetrics(), func(metric RunMetric) bool { return !metric.isTrivial() })
}

// measureRun returns all metrics of a run, with the user-facing ones first.
func measureRun(run *RunRecord) []RunMetric {
	if run.IsSummary() {
		return restoreMetrics(run.summary.Metrics)
	}
	if run.After == nil || run.Duration == 0 {
		return []RunMetric{{Name: "fully recovered", Unit: unitTimeSinceStart, MetricValue: outcomeNotStarted.metricValue()}}
	}
	m := newRunIndex(run)
	return slices.Concat(trafficMetrics(run), m.nodeFailureMetrics(), m.workloadMetrics(), m.controlPlaneMetrics(),
		[]RunMetric{recoveryMetric(run)}, latencyMetrics(run))
}

func newCountMetric(name string, n int) RunMetric {
	return RunMetric{Name: name, Unit: unitCount, Value: float64(n)}
}

// trafficMetrics returns, for each probe, its total downtime and its number of failed requests.
func trafficMetrics(run *RunRecord) []RunMetric {
	var all []RunMetric
	for _, probe := range run.Traffic {
		unavailable := MetricValue{Value: run.Downtime(&probe).Seconds()}
		unavailable.IsLowerBound = run.RequestsAt(&probe, run.Duration).Now == AllRequestsFail
		failed := newCountMetric(probe.Name+": requests failed", probe.Failed)
		// If nearly all failures occurred during downtime, the failure count adds no information.
		failed.redundant = float64(probe.Failed)*probe.RequestInterval.Seconds() <= 1.5*unavailable.Value
		all = append(all, RunMetric{Name: probe.Name + " unavailable", Unit: unitDuration, MetricValue: unavailable}, failed)
	}
	return all
}

// ErrorDurationMetrics returns, for each probe with failed requests, the total length of the periods in which some or all of them failed. If
// only a share fails, as with one dead pod behind a Service, that is far longer than the time for which the probe counts as unavailable.
func ErrorDurationMetrics(run *RunRecord) []RunMetric {
	var all []RunMetric
	for _, probe := range run.Traffic {
		var total MetricValue
		for _, outage := range probe.Outages {
			total.Value += (outage.End() - outage.From).Seconds()
			total.IsLowerBound = outage.Ongoing
		}
		if probe.Failed > 0 {
			all = append(all, RunMetric{Name: probe.Name + ": time with errors", Unit: unitDuration, MetricValue: total})
		}
	}
	return all
}

func latencyMetrics(run *RunRecord) []RunMetric {
	if run.Paused { // runs that were paused at different times would not be comparable
		return nil
	}
	var all []RunMetric
	for _, probe := range run.Traffic {
		if probe.OK == 0 {
			continue
		}
		whyMisleading := ""
		if probe.Failed > probe.OK/10 {
			whyMisleading = "The latencies of " + probe.Name + " look better than they are, because they leave out the many requests that failed."
		}
		for _, p := range percentiles(&probe) {
			// Around an outage, p99 depends on whether the slowest requests just succeeded or just failed.
			informative := p.name == "p50" || p.name == "p99" && probe.Failed == 0
			all = append(all, RunMetric{Name: probe.Name + ": " + p.name, Unit: unitLatency,
				Value: p.latency.Seconds(), redundant: !informative, whyMisleading: whyMisleading})
		}
	}
	return all
}

// nodeFailureMetrics returns when the cluster first noticed a lost worker and first evicted a pod because of a node.
func (r *runIndex) nodeFailureMetrics() []RunMetric {
	noticed, evicted := outcomeDidNotHappen.metricValue(), outcomeDidNotHappen.metricValue()
	notReady := map[string]bool{}
	for _, c := range r.run.Changes {
		if c.Kind != NodeChange || c.State == NodeReady || c.State == NodeDeleted || c.Time <= r.run.Start {
			continue
		}
		notReady[c.Name] = true
		if noticed.outcome != outcomeMeasured && r.isWorker(c.Name) {
			noticed = MetricValue{Value: r.sinceScenarioStart(c.Time).Seconds()}
		}
	}
	eviction := findFirst(r.run.Trace, func(e *sim.Event) bool {
		return e.T > r.run.Start && r.isEvictionFromLostNode(e)
	})
	if eviction != nil {
		evicted = MetricValue{Value: r.sinceScenarioStart(eviction.T).Seconds()}
	}
	marked := newCountMetric("nodes marked NotReady", len(notReady))
	if r.timeWithoutWorkingLeader("kube-controller-manager").Value > time.Minute.Seconds() {
		marked.whyMisleading = "The number of nodes marked NotReady may be too low, because a dead node stays Ready while the " +
			"controller manager has no leader."
	}
	return []RunMetric{
		{Name: "first worker marked NotReady", Unit: unitTimeSinceStart, MetricValue: noticed},
		{Name: "first pod evicted from a lost node", Unit: unitTimeSinceStart, MetricValue: evicted},
		marked,
	}
}

// isEvictionFromLostNode reports whether an event evicts a pod from a lost node. A taint can also evict pods from a healthy node.
func (r *runIndex) isEvictionFromLostNode(e *sim.Event) bool {
	if e.Reason != "TaintManagerEviction" || e.How == howEvictionCanceled {
		return e.Reason == "NodeControllerEviction"
	}
	return isLostNodeTaint(e.Name) || r.At(NodeChange, nodeNameOfEvent(r, e), e.T).State != NodeReady
}

// isWorker reports whether a machine ran no API server at the start.
func (r *runIndex) isWorker(name string) bool {
	for _, machine := range r.run.Before.Machines {
		if machine.Name == name {
			return !slices.Contains(machine.Processes, "kube-apiserver")
		}
	}
	return true
}

// comparisonKeyOf returns the key that pairs a workload with its counterpart in another run. The key includes the kind only if namespace
// and name are ambiguous, so that a Deployment can be compared with a StatefulSet that takes its place.
func (s *StateIndex) comparisonKeyOf(w *Workload) string {
	hasSameName := func(o Workload) bool { return o.Name == w.Name && o.Namespace == w.Namespace && o.Kind != w.Kind }
	if s.NeedsKindPrefix(w.traceName()) && slices.ContainsFunc(s.run.After.Workloads, hasSameName) {
		return w.traceName()
	}
	return w.Namespace + "/" + w.Name
}

// workloadMetrics returns, for each workload, when it had all its pods again and how many are missing at the end.
func (r *runIndex) workloadMetrics() []RunMetric {
	var all []RunMetric
	for w := range elementPointers(r.run.After.Workloads) {
		complete := outcomeNoPodShortage.metricValue()
		if w.Wanted == 0 { // for example, a DaemonSet that matches no node
			complete = outcomeZeroDesiredPods.metricValue()
		}
		if shortages := r.podShortagePeriods(w); len(shortages) > 0 {
			complete = outcomeNotByRunEnd.metricValue()
			if end := shortages[len(shortages)-1].To; end != NeverTime {
				complete = MetricValue{Value: end.Seconds()}
			}
		}
		working := 0
		if tallies := r.PodCounts(r.podsOf(w)); len(tallies) > 0 {
			working = tallies[len(tallies)-1].Serving
		}
		key := r.comparisonKeyOf(w)
		label := r.workloadLabel(w.traceName())
		missing := newCountMetric(label+": pods missing at the end", max(w.Wanted-working, 0))
		missing.comparisonKey = key + " missing"
		recovered := RunMetric{Name: label + " has all its pods again", Unit: unitTimeSinceStart, MetricValue: complete, comparisonKey: key}
		all = append(all, recovered, missing)
	}
	created, replaced := 0, 0
	for _, pod := range r.run.Pods {
		if pod.CreatedAt > r.run.Start && !pod.IsSystemPod() {
			created++
			if r.predecessorByPod[pod] != nil {
				replaced++
			}
		}
	}
	allCreated := newCountMetric("pods created", created)
	allCreated.redundant = created == replaced
	return append(all, newCountMetric("pods replaced", replaced), allCreated)
}

// controlPlaneMetrics returns how long each part of the control plane was unavailable.
func (r *runIndex) controlPlaneMetrics() []RunMetric {
	lost := int(r.At(LostWritesChange, "etcd", neverHappenedTime).LostWrites)
	all := []RunMetric{
		newCountMetric("acknowledged writes lost", lost),
		{Name: "no API server ready", Unit: unitDuration, MetricValue: r.timeWithoutMatchingMachine(APIServerChange, r.hasReadyAPIServer)},
		{Name: "virtual IP unavailable", Unit: unitDuration, MetricValue: r.timeWithoutMatchingMachine(VirtualIPChange, r.servesVirtualIP)},
	}
	for _, component := range componentsWithLeader {
		without := r.timeWithoutWorkingLeader(component)
		outcome := RunMetric{Name: displayName(component) + " without a working leader", Unit: unitDuration, MetricValue: without}
		// The scheduler usually fails together with the controller manager (the previous metric), so its metric is redundant if the values are
		// close.
		if component == "kube-scheduler" {
			manager := all[len(all)-1].Value
			outcome.redundant = math.Abs(without.Value-manager) <= 0.25*manager
		}
		all = append(all, outcome)
	}
	return append(all, newCountMetric("controller manager failovers", r.countLeaderChanges("kube-controller-manager")))
}

func (r *runIndex) hasReadyAPIServer(machine string, t sim.Time) bool {
	return r.At(APIServerChange, machine, t).State == APIServerReady
}

// servesVirtualIP reports whether a machine holds a virtual IP at time t, and is neither paused nor isolated.
func (r *runIndex) servesVirtualIP(machine string, t sim.Time) bool {
	return len(r.At(VirtualIPChange, machine, t).VirtualIPs) > 0 &&
		!r.At(FaultChange, machine, t).Faults.Has(hardware.FaultMachinePaused, hardware.FaultIsolated)
}

// countLeaderChanges returns how often a different machine became the working leader of a leader-elected component.
func (r *runIndex) countLeaderChanges(component string) int {
	count, last := 0, ""
	for _, p := range r.periodsOfChanges(r.workingLeaderChanges(component)) {
		if p.Leaderless() || slices.Contains(p.Leaders, last) {
			continue
		}
		if last != "" {
			count++
		}
		last = p.Leaders[0]
	}
	return count
}

// timeWithoutMatchingMachine returns the total time during which matches was false for all machines that have changes of the given
// kind. matches is reevaluated only on those changes and on changes to the machine's faults.
func (r *runIndex) timeWithoutMatchingMachine(kind ChangeKind, matches func(machine string, t sim.Time) bool) MetricValue {
	machines := map[string]bool{}
	var total, since time.Duration
	none := false
	for _, c := range r.run.Changes {
		if c.Kind != kind && c.Kind != FaultChange || len(r.changesByProperty[changeSeriesKey{kind, c.Name}]) == 0 {
			continue
		}
		now := max(r.sinceScenarioStart(c.Time), 0)
		if none {
			total += now - since
		}
		if matches(c.Name, c.Time) {
			machines[c.Name] = true
		} else {
			delete(machines, c.Name)
		}
		none, since = len(machines) == 0, now
	}
	if none {
		total += r.run.Duration - since
	}
	return MetricValue{Value: total.Seconds(), IsLowerBound: none}
}

func recoveryMetric(run *RunRecord) RunMetric {
	recovery := MeasureRecovery(run)
	healthySince := MetricValue{Value: recovery.ClusterHealthySince.Seconds()}
	if len(recovery.UnresolvedProblems) > 0 {
		healthySince = outcomeNotByRunEnd.metricValue()
		healthySince.MissingReason += ": " + recovery.UnresolvedProblems[0].What
	} else if recovery.ClusterHealthySince == NeverTime {
		healthySince = outcomeNotByRunEnd.metricValue()
	}
	return RunMetric{Name: "fully recovered", Unit: unitTimeSinceStart, MetricValue: healthySince}
}

// stepMetrics returns the result of each scenario step, and its duration if it succeeded completely.
func stepMetrics(run *RunRecord) []RunMetric {
	var all []RunMetric
	stepsOnLine := map[int]int{} // A line number alone does not identify a step: in JSON and flow-style YAML, several steps can share a line.
	for _, step := range run.Steps {
		stepsOnLine[step.Line]++
		result, command := outcomeStepSucceeded, step.Command
		if len(step.FailedCommands) > 0 {
			result, command = outcomeStepPartlyFailed, step.FailedCommands[0]
		}
		switch {
		case step.ExitCode == -1:
			result = outcomeStepUnfinished
		case step.ExitCode != 0:
			result = outcomeStepFailed
		}
		key := fmt.Sprintf("step %d.%d", step.Line, stepsOnLine[step.Line])
		name := "step at " + FormatClock(step.T) + " (" + abbreviateCommand(command) + ")"
		all = append(all, RunMetric{Name: name, Unit: unitCommandResult, MetricValue: result.metricValue(), comparisonKey: key,
			outcomeIfAbsent: outcomeNotStarted})
		if result == outcomeStepSucceeded {
			all = append(all, RunMetric{Name: name + " took", Unit: unitDuration, comparisonKey: key + " took",
				Value: (step.EndedAt - step.T).Seconds()})
		}
	}
	return all
}

// abbreviateCommand returns the first words of a command.
func abbreviateCommand(command string) string {
	const longest = 28 // This length limit keeps most lines of a run comparison within 80 columns.
	text := ""
	for word := range strings.FieldsSeq(FirstLine(command)) {
		if text != "" && len(text)+1+len(word) > longest {
			break
		}
		text = strings.TrimSpace(text + " " + word)
	}
	if text != command {
		text += " ..."
	}
	return text
}

// survivingWorkloadMetrics returns which workloads exist at the end.
func survivingWorkloadMetrics(run *RunRecord) []RunMetric {
	var all []RunMetric
	states := run.IndexStates()
	for _, w := range run.After.Workloads {
		label := states.workloadLabel(w.traceName())
		all = append(all, RunMetric{Name: label + " at the end", Unit: unitCommandResult, MetricValue: outcomeExisted.metricValue(),
			comparisonKey: states.comparisonKeyOf(&w) + " exists", outcomeIfAbsent: outcomeDidNotExist})
	}
	return all
}
