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
	unitTime    = "time"    // seconds since the start
	unitSpan    = "span"    // a length of time, in seconds
	unitLatency = "latency" // the time of a request, in seconds
	unitCount   = "count"
	unitResult  = "result" // how a command ended; the amount has no value, only a text
)

// Texts of amounts that have no value.
const (
	didNotHappen = "not in this run"
	neverShort   = "never short of pods"
	wantsNoPods  = "asks for no pods"
	notByTheEnd  = "not by the end"
)

// Outcome is a figure of a run.
type Outcome struct {
	Name string `json:"name"`
	Unit string `json:"unit"` // time, span, latency or count
	Amount

	key    string // identifies the figure in other runs of the scenario, if Name does not
	absent string // the text for a run that lacks the figure; "": such runs cannot be compared
	// misleading is set if the figure is true but would be misread beside that of another run.
	misleading bool
	redundant  bool // another figure says the same, or it varies too much to be worth a line in a short comparison
}

func (o *Outcome) id() string { return cmp.Or(o.key, o.Name) }

// trivial reports whether the figure only says that nothing went wrong.
func (o *Outcome) trivial() bool {
	return o.Amount == Amount{} || o.None == didNotHappen || o.None == neverShort || o.None == wantsNoPods
}

// Amount is the value of a figure. Times are in seconds.
type Amount struct {
	Value   float64 `json:"value"`
	None    string  `json:"none,omitempty"`    // why there is no value
	AtLeast bool    `json:"atLeast,omitempty"` // a length of time that had not ended when the run did
}

// Outcomes measures a run: how long something was wrong, and how much. Figures that are 0 are left out.
func Outcomes(run *Run) []Outcome {
	return slices.DeleteFunc(measure(run), func(o Outcome) bool { return o.trivial() })
}

// measure returns all figures of a run, those that users notice first.
func measure(run *Run) []Outcome {
	if run.After == nil || run.Duration == 0 {
		return []Outcome{{Name: "all is well again", Unit: unitTime, Amount: Amount{None: "did not begin"}}}
	}
	m := remember(run)
	return slices.Concat(trafficOutcomes(run), m.nodeOutcomes(), m.workloadOutcomes(), m.controlPlaneOutcomes(),
		[]Outcome{recoveryOutcome(run)}, latencyOutcomes(run))
}

func countOutcome(name string, n int) Outcome {
	return Outcome{Name: name, Unit: unitCount, Amount: Amount{Value: float64(n)}}
}

// trafficOutcomes returns how long each probe got no answer at all, and how many of its requests failed.
func trafficOutcomes(run *Run) []Outcome {
	var all []Outcome
	for _, probe := range run.Traffic {
		var unavailable Amount
		for _, outage := range probe.Spells {
			unavailable.Value += outage.Gap.Seconds()
			_, down := outage.Down(run.Duration)
			unavailable.AtLeast = outage.Open && down
		}
		failed := countOutcome(probe.Name+": requests failed", probe.Failed)
		// If hardly any requests failed outside the times without an answer, their number tells nothing new.
		failed.redundant = float64(probe.Failed)*probe.Every.Seconds() <= 1.5*unavailable.Value
		all = append(all, Outcome{Name: probe.Name + " unavailable", Unit: unitSpan, Amount: unavailable}, failed)
	}
	return all
}

func latencyOutcomes(run *Run) []Outcome {
	if run.Paused { // the percentiles are those of the whole run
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
				Amount: Amount{Value: p.took.Seconds()}, redundant: !telling,
				misleading: probe.Failed > probe.OK/10}) // only successful requests count, so failures look fast
		}
	}
	return all
}

// nodeOutcomes returns when the cluster first noticed a lost worker and first evicted a pod because of a node.
func (m *memory) nodeOutcomes() []Outcome {
	noticed, evicted := Amount{None: didNotHappen}, Amount{None: didNotHappen}
	notReady := map[string]bool{}
	for _, c := range m.run.Changes {
		if c.Kind != NodeChange || c.State == NodeReady || c.State == NodeDeleted || c.T <= m.run.Start {
			continue
		}
		notReady[c.Name] = true
		if noticed.None != "" && m.isWorker(c.Name) {
			noticed = Amount{Value: m.since(c.T).Seconds()}
		}
	}
	eviction := first(m.run.Trace, func(e *sim.Event) bool {
		return e.T > m.run.Start &&
			(e.Reason == "NodeControllerEviction" || e.Reason == "TaintManagerEviction" && e.How != cancelled)
	})
	if eviction != nil {
		evicted = Amount{Value: m.since(eviction.T).Seconds()}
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
func (m *memory) isWorker(name string) bool {
	for _, machine := range m.run.Before.Machines {
		if machine.Name == name {
			return !slices.Contains(machine.Processes, "kube-apiserver")
		}
	}
	return true
}

// workloadOutcomes returns for each workload when it was complete again, and how many of its pods work at the end.
func (m *memory) workloadOutcomes() []Outcome {
	var all []Outcome
	for w := range each(m.run.After.Workloads) {
		complete := Amount{None: neverShort}
		if w.Wanted == 0 { // as a DaemonSet for which no node is fit
			complete = Amount{None: wantsNoPods}
		}
		if shortages := m.shortages(w); len(shortages) > 0 {
			complete = Amount{None: notByTheEnd}
			if end := shortages[len(shortages)-1].To; end != Never {
				complete = Amount{Value: end.Seconds()}
			}
		}
		working := 0
		if tallies := m.Tallies(m.podsOf(w)); len(tallies) > 0 {
			working = tallies[len(tallies)-1].Alive
		}
		key := w.Namespace + "/" + w.Name
		missing := countOutcome(w.Name+": pods missing at the end", max(w.Wanted-working, 0))
		missing.key = key + " missing"
		all = append(all, Outcome{Name: w.Name + " has all its pods again", Unit: unitTime, Amount: complete, key: key},
			missing)
	}
	created, replaced := 0, 0
	for _, pod := range m.run.Pods {
		if pod.Created > m.run.Start && !system(pod) {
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

// controlPlaneOutcomes returns how long each part of the control plane could not do its work.
func (m *memory) controlPlaneOutcomes() []Outcome {
	lost := int(m.At(LostWritesChange, "etcd", never).LostWrites)
	all := []Outcome{
		countOutcome("confirmed writes lost", lost),
		{Name: "no API server ready", Unit: unitSpan,
			Amount: m.timeWithout(APIServerChange, func(c Change) bool { return c.State == APIServerReady })},
		{Name: "shared address on no machine", Unit: unitSpan,
			Amount: m.timeWithout(AddressChange, func(c Change) bool { return len(c.Addresses) > 0 })},
	}
	for _, component := range components {
		without := m.timeWithoutLeader(component)
		outcome := Outcome{Name: properName(component) + " without a leader", Unit: unitSpan, Amount: without}
		if component == "kube-scheduler" { // which usually shares the fate of the controller manager, just before it
			manager := all[len(all)-1].Value
			outcome.redundant = math.Abs(without.Value-manager) <= 0.25*manager
		}
		all = append(all, outcome)
	}
	return append(all, countOutcome("takeovers by another controller manager", m.takeovers("kube-controller-manager")))
}

// timeWithoutLeader returns how long a component had no leader.
func (m *memory) timeWithoutLeader(component string) Amount {
	var without Amount
	for _, p := range m.periods(LeaderChange, component) {
		without.AtLeast = p.Leaderless()
		if p.Leaderless() {
			without.Value += (p.To - p.From).Seconds()
		}
	}
	return without
}

// takeovers returns how often another machine became the leader of a component.
func (m *memory) takeovers(component string) int {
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

// timeWithout returns how long no machine had a value of the given kind that fits.
func (m *memory) timeWithout(kind ChangeKind, fits func(Change) bool) Amount {
	machines := map[string]bool{}
	var total, since time.Duration
	none := false
	for _, c := range m.run.Changes {
		if c.Kind != kind {
			continue
		}
		now := max(m.since(c.T), 0)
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

func recoveryOutcome(run *Run) Outcome {
	recovery := Recovered(run)
	well := Amount{Value: recovery.Cluster.Seconds()}
	if len(recovery.Left) > 0 {
		well = Amount{None: notByTheEnd + ": " + recovery.Left[0].What}
	} else if recovery.Cluster == Never {
		well = Amount{None: notByTheEnd}
	}
	return Outcome{Name: "all is well again", Unit: unitTime, Amount: well}
}

// Results of steps.
const (
	stepSucceeded    = "succeeded"
	stepPartlyFailed = "failed in part"
	stepFailed       = "failed"
	stepUnfinished   = "did not finish"
	stepNotBegun     = "did not begin"
)

// stepOutcomes returns how each step of the scenario ended, and how long it took if all of it succeeded.
func stepOutcomes(run *Run) []Outcome {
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
		name := "step at " + Clock(step.T) + " (" + abbreviate(command) + ")"
		all = append(all, Outcome{Name: name, Unit: unitResult, Amount: Amount{None: result}, key: key,
			absent: stepNotBegun})
		if result == stepSucceeded {
			all = append(all, Outcome{Name: name + " took", Unit: unitSpan, key: key + " took",
				Amount: Amount{Value: (step.Ended - step.T).Seconds()}})
		}
	}
	return all
}

// abbreviate returns the first words of a command.
func abbreviate(command string) string {
	const longest = 28 // with the rest of a difference, this mostly fits on a line of 80 columns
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
func survivorOutcomes(run *Run) []Outcome {
	var all []Outcome
	for _, w := range run.After.Workloads {
		all = append(all, Outcome{Name: w.Name + " at the end", Unit: unitResult, Amount: Amount{None: "existed"},
			key: w.Namespace + "/" + w.Name + " exists", absent: "did not exist"})
	}
	return all
}
