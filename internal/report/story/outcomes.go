package story

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
)

// Units of outcomes.
const (
	unitTime     = "time"    // seconds since the scenario started
	unitDuration = "span"    // a duration in seconds
	unitLatency  = "latency" // request latency in seconds
	unitCount    = "count"
	unitResult   = "result" // the result of a command; the amount has only a text, no value
)

// Texts for amounts that have no numeric value.
const (
	didNotHappen = "not in this run"
	neverShort   = "never short of pods"
	wantsNoPods  = "asks for no pods"
	notByTheEnd  = "not by the end"
)

// Outcome is one metric of a run.
type Outcome struct {
	Name string `json:"name"`
	Unit string `json:"unit"` // time, span, latency or count
	Amount

	key        string // identifies the metric across runs of the scenario, if Name does not
	absentText string // text shown for a run that lacks the metric; if "", such runs cannot be compared
	// misleading is set if the value is correct but would be misread next to that of another run.
	misleading bool
	redundant  bool // another metric conveys the same, or this one is too noisy for a short comparison
}

func (o *Outcome) id() string { return cmp.Or(o.key, o.Name) }

// isTrivial reports whether the metric only says that nothing went wrong.
func (o *Outcome) isTrivial() bool {
	return o.Amount == Amount{} || o.None == didNotHappen || o.None == neverShort || o.None == wantsNoPods
}

// Amount is the value of a metric. Times are in seconds.
type Amount struct {
	Value float64 `json:"value"`
	None  string  `json:"none,omitempty"` // why there is no value
	// the value is a lower bound, because the interval was still open when the run ended
	AtLeast bool `json:"atLeast,omitempty"`
}

// Outcomes returns the metrics of a run: how long problems lasted and how large they were. Metrics that are zero are
// omitted.
func Outcomes(run *RunRecord) []Outcome {
	return slices.DeleteFunc(measureRun(run), func(o Outcome) bool { return o.isTrivial() })
}

// measureRun returns all metrics of a run, with the user-facing ones first.
func measureRun(run *RunRecord) []Outcome {
	if run.After == nil || run.Duration == 0 {
		return []Outcome{{Name: "all is well again", Unit: unitTime, Amount: Amount{None: "did not begin"}}}
	}
	m := newRunIndex(run)
	return slices.Concat(trafficOutcomes(run), m.nodeOutcomes(), m.workloadOutcomes(), m.controlPlaneOutcomes(),
		[]Outcome{recoveryOutcome(run)}, latencyOutcomes(run))
}

func countOutcome(name string, n int) Outcome {
	return Outcome{Name: name, Unit: unitCount, Amount: Amount{Value: float64(n)}}
}

// trafficOutcomes returns, for each probe, its total downtime and its number of failed requests.
func trafficOutcomes(run *RunRecord) []Outcome {
	var all []Outcome
	for _, probe := range run.Traffic {
		var unavailable Amount
		for _, outage := range probe.Outages {
			unavailable.Value += outage.LongestGap.Seconds()
			_, down := outage.TotalSince(run.Duration)
			unavailable.AtLeast = outage.Ongoing && down
		}
		failed := countOutcome(probe.Name+": requests failed", probe.Failed)
		// If nearly all failures occurred during downtime, the failure count adds no information.
		failed.redundant = float64(probe.Failed)*probe.Every.Seconds() <= 1.5*unavailable.Value
		all = append(all, Outcome{Name: probe.Name + " unavailable", Unit: unitDuration, Amount: unavailable}, failed)
	}
	return all
}

func latencyOutcomes(run *RunRecord) []Outcome {
	if run.Paused { // the percentiles cover the whole run, not just the part so far
		return nil
	}
	var all []Outcome
	for _, probe := range run.Traffic {
		if probe.OK == 0 {
			continue
		}
		for _, p := range percentiles(&probe) {
			// Around an outage, p99 depends on whether the slowest requests just succeeded or just failed.
			telling := p.name == "p50" || p.name == "p99" && probe.Failed == 0
			all = append(all, Outcome{Name: probe.Name + ": " + p.name, Unit: unitLatency,
				Amount: Amount{Value: p.latency.Seconds()}, redundant: !telling,
				misleading: probe.Failed > probe.OK/10}) // only successful requests are measured, so a failing run looks fast
		}
	}
	return all
}

// nodeOutcomes returns when the cluster first noticed a lost worker and first evicted a pod because of a node.
func (m *runIndex) nodeOutcomes() []Outcome {
	noticed, evicted := Amount{None: didNotHappen}, Amount{None: didNotHappen}
	notReady := map[string]bool{}
	for _, c := range m.run.Changes {
		if c.Kind != NodeChange || c.State == NodeReady || c.State == NodeDeleted || c.T <= m.run.Start {
			continue
		}
		notReady[c.Name] = true
		if noticed.None != "" && m.isWorker(c.Name) {
			noticed = Amount{Value: m.elapsed(c.T).Seconds()}
		}
	}
	eviction := findFirst(m.run.Trace, func(e *sim.Event) bool {
		return e.T > m.run.Start &&
			(e.Reason == "NodeControllerEviction" || e.Reason == "TaintManagerEviction" && e.How != evictionCanceled)
	})
	if eviction != nil {
		evicted = Amount{Value: m.elapsed(eviction.T).Seconds()}
	}
	marked := countOutcome("nodes marked NotReady", len(notReady))
	// Without a controller manager, a dead node stays Ready, and the run would look better for it.
	marked.misleading = m.timeWithoutLeader("kube-controller-manager").Value > time.Minute.Seconds()
	return []Outcome{
		{Name: "first worker marked NotReady", Unit: unitTime, Amount: noticed},
		{Name: "first pod evicted from a lost node", Unit: unitTime, Amount: evicted},
		marked,
	}
}

// isWorker reports whether a machine ran no API server at the start.
func (m *runIndex) isWorker(name string) bool {
	for _, machine := range m.run.Before.Machines {
		if machine.Name == name {
			return !slices.Contains(machine.Processes, "kube-apiserver")
		}
	}
	return true
}

// workloadOutcomes returns, for each workload, when it had all its pods again and how many are missing at the end.
func (m *runIndex) workloadOutcomes() []Outcome {
	var all []Outcome
	for w := range pointersTo(m.run.After.Workloads) {
		complete := Amount{None: neverShort}
		if w.Wanted == 0 { // for example, a DaemonSet that matches no node
			complete = Amount{None: wantsNoPods}
		}
		if shortages := m.shortages(w); len(shortages) > 0 {
			complete = Amount{None: notByTheEnd}
			if end := shortages[len(shortages)-1].To; end != Never {
				complete = Amount{Value: end.Seconds()}
			}
		}
		working := 0
		if tallies := m.PodCounts(m.podsOf(w)); len(tallies) > 0 {
			working = tallies[len(tallies)-1].Serving
		}
		key := w.Namespace + "/" + w.Name
		missing := countOutcome(w.Name+": pods missing at the end", max(w.Wanted-working, 0))
		missing.key = key + " missing"
		all = append(all, Outcome{Name: w.Name + " has all its pods again", Unit: unitTime, Amount: complete, key: key},
			missing)
	}
	created, replaced := 0, 0
	for _, pod := range m.run.Pods {
		if pod.CreatedAt > m.run.Start && !isSystemPod(pod) {
			created++
			if m.replaces[pod] != nil {
				replaced++
			}
		}
	}
	allCreated := countOutcome("pods created", created)
	allCreated.redundant = created == replaced
	return append(all, countOutcome("pods replaced", replaced), allCreated)
}

// controlPlaneOutcomes returns how long each part of the control plane was unavailable.
func (m *runIndex) controlPlaneOutcomes() []Outcome {
	lost := int(m.At(LostWritesChange, "etcd", neverHappened).LostWrites)
	all := []Outcome{
		countOutcome("acknowledged writes lost", lost),
		{Name: "no API server ready", Unit: unitDuration,
			Amount: m.timeWithout(APIServerChange, func(c Change) bool { return c.State == APIServerReady })},
		{Name: "shared address on no machine", Unit: unitDuration,
			Amount: m.timeWithout(AddressChange, func(c Change) bool { return len(c.Addresses) > 0 })},
	}
	for _, component := range componentsWithLeader {
		without := m.timeWithoutLeader(component)
		outcome := Outcome{Name: displayName(component) + " without a leader", Unit: unitDuration, Amount: without}
		// The scheduler usually fails together with the controller manager, which is the previous entry.
		if component == "kube-scheduler" {
			manager := all[len(all)-1].Value
			outcome.redundant = math.Abs(without.Value-manager) <= 0.25*manager
		}
		all = append(all, outcome)
	}
	return append(all, countOutcome("takeovers by another controller manager", m.countTakeovers("kube-controller-manager")))
}

// timeWithoutLeader returns how long a component had no leader.
func (m *runIndex) timeWithoutLeader(component string) Amount {
	var without Amount
	for _, p := range m.periods(LeaderChange, component) {
		without.AtLeast = p.Leaderless()
		if p.Leaderless() {
			without.Value += (p.To - p.From).Seconds()
		}
	}
	return without
}

// countTakeovers returns how often a different machine became the leader of a component.
func (m *runIndex) countTakeovers(component string) int {
	count, last := 0, ""
	for _, p := range m.periods(LeaderChange, component) {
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

// timeWithout returns the total time during which no machine's value of the given kind satisfied fits.
func (m *runIndex) timeWithout(kind ChangeKind, fits func(Change) bool) Amount {
	machines := map[string]bool{}
	var total, since time.Duration
	none := false
	for _, c := range m.run.Changes {
		if c.Kind != kind {
			continue
		}
		now := max(m.elapsed(c.T), 0)
		if none {
			total += now - since
		}
		if fits(c) {
			machines[c.Name] = true
		} else {
			delete(machines, c.Name)
		}
		none, since = len(machines) == 0, now
	}
	if none {
		total += m.run.Duration - since
	}
	return Amount{Value: total.Seconds(), AtLeast: none}
}

func recoveryOutcome(run *RunRecord) Outcome {
	recovery := MeasureRecovery(run)
	well := Amount{Value: recovery.Cluster.Seconds()}
	if len(recovery.Unresolved) > 0 {
		well = Amount{None: notByTheEnd + ": " + recovery.Unresolved[0].What}
	} else if recovery.Cluster == Never {
		well = Amount{None: notByTheEnd}
	}
	return Outcome{Name: "all is well again", Unit: unitTime, Amount: well}
}

// Results of steps.
const (
	stepSucceeded    = "succeeded"
	stepPartlyFailed = "partly failed"
	stepFailed       = "failed"
	stepUnfinished   = "did not finish"
	stepNotBegun     = "did not begin"
)

// stepOutcomes returns the result of each scenario step, and its duration if it succeeded completely.
func stepOutcomes(run *RunRecord) []Outcome {
	var all []Outcome
	for _, step := range run.Steps {
		result, command := stepSucceeded, step.Command
		if len(step.FailedCommands) > 0 {
			result, command = stepPartlyFailed, step.FailedCommands[0]
		}
		switch {
		case step.Exit == -1:
			result = stepUnfinished
		case step.Exit != 0:
			result = stepFailed
		}
		key := "step " + strconv.Itoa(step.Line)
		name := "step at " + FormatClock(step.T) + " (" + abbreviate(command) + ")"
		all = append(all, Outcome{Name: name, Unit: unitResult, Amount: Amount{None: result}, key: key,
			absentText: stepNotBegun})
		if result == stepSucceeded {
			all = append(all, Outcome{Name: name + " took", Unit: unitDuration, key: key + " took",
				Amount: Amount{Value: (step.Ended - step.T).Seconds()}})
		}
	}
	return all
}

// abbreviate returns the first words of a command.
func abbreviate(command string) string {
	const longest = 28 // keeps a line of the comparison within 80 columns in most cases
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

// survivorOutcomes returns which workloads exist at the end.
func survivorOutcomes(run *RunRecord) []Outcome {
	var all []Outcome
	for _, w := range run.After.Workloads {
		all = append(all, Outcome{Name: w.Name + " at the end", Unit: unitResult, Amount: Amount{None: "existed"},
			key: w.Namespace + "/" + w.Name + " exists", absentText: "did not exist"})
	}
	return all
}
