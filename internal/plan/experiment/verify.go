package experiment

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// VerifyOptions holds information from the user that is not in the observed files.
type VerifyOptions struct {
	Start    time.Time         // time of the first step; zero if unknown
	Until    *time.Duration    // time since the first step after which steps and events are ignored; nil means no limit
	Machines map[string]string // maps real machine names to the names used in the timeline
}

// Report is the result of comparing an observation with a timeline. Its JSON form is the output of "ksim verify -o
// json".
type Report struct {
	Scenario       string    `json:"scenario"`
	Verdict        string    `json:"verdict"` // "pass" or "fail"
	TimeZero       time.Time `json:"timeZero,omitzero"`
	TimeZeroSource string    `json:"timeZeroFrom"`
	Entries        []Row     `json:"entries"`
	Unexpected     []Row     `json:"unexpected"`
	Notes          []string  `json:"notes"`
}

// Row is one line of a Report: a timeline entry with its observed value, or an observed event that no entry expects.
type Row struct {
	Step      string          `json:"step,omitempty"` // the step ID; empty for entries of the timeline's "never" section
	ID        string          `json:"id,omitempty"`
	Event     string          `json:"event,omitempty"`
	Of        string          `json:"of,omitempty"`
	Probe     string          `json:"probe,omitempty"`
	Figure    string          `json:"figure,omitempty"`
	After     string          `json:"after,omitempty"`
	Expected  *runner.Seconds `json:"expected,omitempty"`
	Tolerance *runner.Seconds `json:"tolerance,omitempty"`
	Optional  bool            `json:"optional,omitempty"`
	Observed  *runner.Seconds `json:"observed,omitempty"`
	Verdict   string          `json:"verdict"`
	Failed    bool            `json:"failed"`
	// the likely cause of a failure, or the reason the entry was not checked
	Reason string `json:"reason,omitempty"`
}

// Possible values of Row.Verdict.
const (
	AsExpected          = "as expected"
	NotChecked          = "not checked"
	verdictMissing      = "missing"
	verdictAbsent       = "absent" // an optional event did not occur
	verdictEarly        = "early"
	verdictLate         = "late"
	verdictTooLow       = "too low"
	verdictTooHigh      = "too high"
	verdictForbidden    = "happened"
	verdictNotPredicted = "not predicted" // the event occurred but was neither predicted nor forbidden
)

// comparison holds the state needed to build a Report for one candidate time zero (the time of the first step).
type comparison struct {
	Report
	*Timeline
	observed  *Observation
	subjects  subjectMapper
	stepTimes []stepTime
	end       time.Time
	unmatched map[eventKey]time.Time // first occurrences of events that have not been matched to an entry
	matched   map[*Entry]time.Time   // the time at which each entry's event occurred
	// entries whose event time is unknown because Kubernetes aggregated the event into a count
	ambiguous   map[*Entry]bool
	anchorEntry *Entry // the entry from which time zero was inferred, if any
}

// Verify compares an observation with a timeline. Mismatches are listed in the Report; an error means that the two
// could not be compared at all.
func Verify(t *Timeline, o *Observation, hints VerifyOptions) (*Report, error) {
	for _, real := range slices.Sorted(maps.Keys(hints.Machines)) {
		name := hints.Machines[real]
		about := func(e *Entry) bool { return e.Of == nodeSubject(name) }
		if !slices.Contains(t.Machines, name) && !slices.ContainsFunc(t.entries(), about) {
			return nil, fmt.Errorf("--machine: the timeline has no machine %q; there are: %s", name,
				strings.Join(t.Machines, ", "))
		}
	}
	c, err := findTimeZero(t, o, hints)
	if err != nil {
		return nil, err
	}
	empty := len(o.events) == 0 // without any events, the absence of a forbidden or optional event proves nothing
	checked := func(r Row) bool {
		return r.Verdict != NotChecked && (!empty || r.Step != "" && r.Verdict != verdictAbsent)
	}
	if !slices.ContainsFunc(c.Entries, checked) {
		return nil, errors.New("nothing can be checked: the files have no events, and none of the timeline's probes")
	}
	if empty && o.hasEvents {
		c.Notes = append(c.Notes, "The files have none of the events that a timeline can name. Check that they were "+
			"collected from all namespaces, and within an hour: the API server deletes older events.")
	}
	var last time.Time
	for _, s := range o.events {
		last = maxTime(last, s.times[len(s.times)-1])
	}
	if gap := c.TimeZero.Sub(last); !empty && gap > timestampResolution {
		appendUnique(&c.Notes, "The last event that a timeline can name is %s older than time zero. Check the time zone of "+
			"time zero, and that the events were collected after the experiment.", scenario.FormatDuration(gap.Round(timestampResolution)))
	}
	return &c.Report, nil
}

// findTimeZero determines the time of the first step and returns the resulting comparison. The time comes from the user
// or from a log. Otherwise it is inferred by assuming that the first observed entry's event occurred exactly when
// expected; if several events match that entry, the best fit is used.
func findTimeZero(t *Timeline, o *Observation, hints VerifyOptions) (*comparison, error) {
	if !hints.Start.IsZero() {
		return compare(t, o, hints, stepTime{at: hints.Start}, nil).withTimeZeroSource("--start"), nil
	}
	for _, s := range t.Steps {
		if m := o.marks[s.ID]; m != nil {
			return compare(t, o, hints, stepTime{m.at.Add(-s.At), s.Tolerance}, nil).withTimeZeroSource("%s in %s", s.ID, m.sourceFile), nil
		}
	}
	var best *comparison
	n, _ := mapSubjects(t, o, hints, time.Time{})
	last, required := time.Time{}, false
	for _, s := range t.Steps {
		for i := range s.Expect {
			e := &s.Expect[i]
			if e.In == nil || e.After != "" || e.Optional || best != nil {
				continue
			}
			required = true
			for _, events := range o.events {
				for _, at := range events.times {
					last = maxTime(last, at)
					if events.kind != e.Event || n.subjectOf(events.object) != e.Of {
						continue
					}
					c := compare(t, o, hints, stepTime{at.Add(-*e.In - s.At), *e.Tolerance + s.Tolerance}, e)
					if best == nil || cmp.Or(c.countFailures()-best.countFailures(), best.TimeZero.Compare(c.TimeZero)) < 0 {
						best = c.withTimeZeroSource("the first matching event, %s of %s. No log or --start gave it, so the time of that event "+
							"is not checked, and its tolerance is added to the times that count from a step", e.Event, e.Of)
					}
				}
			}
		}
	}
	switch {
	case best != nil:
		return best, nil
	case required && o.hasEvents:
		c := compare(t, o, hints, stepTime{at: last.Add(minStepGap)}, nil)
		c.TimeZero = time.Time{}
		return c.withTimeZeroSource("no log or --start gave it, and none of the expected events happened"), nil
	}
	return nil, errors.New("cannot find time zero: no log has the first step, and no expected event can stand in " +
		"for it; give the time of the first step with --start")
}

func (c *comparison) withTimeZeroSource(format string, args ...any) *comparison {
	c.TimeZeroSource = fmt.Sprintf(format, args...)
	return c
}

func (c *comparison) countFailures() (n int) {
	for _, row := range slices.Concat(c.Entries, c.Unexpected) {
		if row.Failed {
			n++
		}
	}
	return n
}

func nodeSubject(name string) string {
	if strings.HasPrefix(name, "target of ") {
		return name
	}
	return "node/" + name
}

// mapSubjects maps real nodes to the timeline's nodes. If neither a log nor the user identifies a node that an entry
// refers to, it picks the first unmapped node with that entry's event and returns a note about the guess.
func mapSubjects(t *Timeline, o *Observation, hints VerifyOptions, zero time.Time) (n subjectMapper, notes []string) {
	n = subjectMapper{nodes: map[string]string{}, workloads: slices.Clone(t.Workloads)}
	settled, targets := map[string]bool{}, map[string]bool{}
	for _, given := range []map[string]string{o.machines, hints.Machines} {
		for real, name := range given { // any order: the results are stored in maps
			n.nodes[real], settled[nodeSubject(name)] = nodeSubject(name), true
		}
	}
	for _, s := range o.events {
		settled[n.subjectOf(s.object)] = true
	}
	var subjects []string
	for _, never := range t.Never {
		subjects = append(subjects, never.Of)
	}
	for _, e := range t.entries() {
		subjects = append(subjects, e.Of)
	}
	for _, of := range subjects {
		if workload, is := strings.CutPrefix(of, "workload/"); is {
			n.workloads = append(n.workloads, workload)
		}
		if m := o.marks[strings.TrimPrefix(of, "target of ")]; m != nil {
			for _, real := range m.machines {
				if !targets[real] {
					n.nodes[real] = of
					settled[of] = true
					targets[real] = true
				}
			}
		}
	}
	events := slices.Clone(o.events)
	slices.SortStableFunc(events, func(a, b *eventSeries) int { return a.times[0].Compare(b.times[0]) })
	for _, e := range t.entries() {
		target := strings.HasPrefix(e.Of, "target of ")
		for _, s := range events {
			real := s.object.Name
			free := n.nodes[real] == "" && !slices.Contains(t.Machines, real) ||
				target && !slices.Contains(subjects, n.subjectOf(s.object))
			if (target || strings.HasPrefix(e.Of, "node/")) && !settled[e.Of] && s.object.Kind == "Node" && free &&
				s.kind == e.Event && !s.times[len(s.times)-1].Before(zero) {
				n.nodes[real], settled[e.Of] = e.Of, true
				notes = append(notes, fmt.Sprintf("%s is taken to be %s, the first other node with the event %s. "+
					"If it is not, say which it is with --machine.", e.Of, real, e.Event))
			}
		}
	}
	return n, notes
}

func compare(t *Timeline, o *Observation, hints VerifyOptions, zero stepTime, origin *Entry) *comparison {
	c := &comparison{Timeline: t, observed: o, anchorEntry: origin, matched: map[*Entry]time.Time{}, ambiguous: map[*Entry]bool{},
		Report: Report{Scenario: t.Scenario, Verdict: runner.Pass, TimeZero: zero.at, Entries: []Row{},
			Unexpected: []Row{}, Notes: []string{}}}
	c.end = zero.at.Add(min(*cmp.Or(t.Ends, new(scenario.MaxDuration)), *cmp.Or(hints.Until, new(scenario.MaxDuration))))
	for i, s := range t.Steps {
		p := stepTime{zero.at.Add(s.At), zero.uncertainty + s.Tolerance}
		if m := o.marks[s.ID]; m != nil && (i > 0 || hints.Start.IsZero()) {
			p = stepTime{at: m.at}
		}
		if i == 0 || hints.Until == nil || p.at.Before(c.end) {
			c.stepTimes = append(c.stepTimes, p)
		}
	}
	var notes []string
	c.subjects, notes = mapSubjects(t, o, hints, zero.at.Add(-zero.uncertainty-timestampResolution))
	c.Notes = append(c.Notes, notes...)
	c.unmatched = o.firstOccurrences(c.subjects, c.stepTimes, c.end)
	c.matchEvents()
	for step := range c.stepTimes {
		for i := range t.Steps[step].Expect {
			c.Entries = append(c.Entries, c.checkEntry(step, &t.Steps[step].Expect[i], hints.Until != nil))
		}
	}
	c.checkUnmatched()
	if c.countFailures() > 0 {
		c.Verdict = runner.Fail
	}
	return c
}

// matchEvents assigns an observed event to each timeline entry. An event that spills into the previous or next step
// still matches its entry, provided that no entry of that step expects it.
func (c *comparison) matchEvents() {
	for _, shift := range []int{0, 1, -1} {
		for step := range c.stepTimes {
			for i := range c.Steps[step].Expect {
				e := &c.Steps[step].Expect[i]
				k := eventKey{step + shift, e.Event, e.Of}
				_, has := c.matched[e]
				if at, happened := c.unmatched[k]; happened && !has && (shift == 0 || !e.Optional) {
					c.matched[e] = at
					delete(c.unmatched, k)
				}
				began := c.stepTimes[step].at
				c.ambiguous[e] = slices.ContainsFunc(c.observed.events, func(s *eventSeries) bool {
					return s.kind == e.Event && s.count > len(s.times) && s.times[0].Before(began.Add(-timestampResolution)) &&
						s.times[len(s.times)-1].After(began) && c.subjects.subjectOf(s.object) == e.Of
				})
			}
		}
	}
}

func seconds(d *time.Duration) *runner.Seconds { return (*runner.Seconds)(d) }

// checkEntry compares one timeline entry with the observation. If the user truncated the observation with --until,
// events due after the cutoff are not reported as missing.
func (c *comparison) checkEntry(step int, e *Entry, truncated bool) Row {
	row := Row{Step: c.Steps[step].ID, ID: e.ID, Event: e.Event, Of: e.Of, Probe: e.Probe, Figure: e.Figure,
		After: e.After, Expected: seconds(cmp.Or(e.In, e.Is)), Tolerance: seconds(e.Tolerance), Optional: e.Optional,
		Verdict: NotChecked}
	if e.Probe != "" {
		return c.checkProbe(step, e, row, truncated)
	}
	at, happened := c.matched[e]
	from, cause := c.stepTimes[step], c.entryByID(e.After)
	caused, known := c.matched[cause]
	if cause != nil {
		from = stepTime{at: caused}
	}
	switch {
	case !c.observed.hasEvents:
		row.Reason = "no file has events"
	case c.ambiguous[e] || c.ambiguous[cause]:
		row.Reason = "a list of events has only the first and the last of several equal ones; collect them with --watch"
	case !happened && e.Optional:
		row.Verdict = verdictAbsent
	case !happened && truncated && c.deadline(step, e, 0).After(c.end):
		row.Reason = "it is due after --until"
	case !happened:
		row.Verdict = verdictMissing
		row.Failed = true
		row.Reason = eventKinds[eventKindIndex(e.Event)].missingHint
		if cause != nil && !known {
			row.Reason = ""
		} else if e.Event == reasonNodeNotReady && cause != nil && cause.Event == reasonNodeNotReady {
			row.Reason = "no pod of this workload ran on the node"
		}
	case cause != nil && !known:
		row.Reason = "it happened, but the event that it is counted from did not"
	case e == c.anchorEntry:
		row.Reason = "time zero is computed from it"
	default:
		row.Observed, row.Verdict = seconds(new(at.Sub(from.at))), AsExpected
		if e.In != nil {
			row.checkTolerance(from.uncertainty, verdictEarly, verdictLate)
		}
		if row.Failed {
			row.Reason = c.explain(e, cause, row)
		}
	}
	return row
}

// entryByID returns the timeline entry with the given ID, or nil if id is empty or unknown.
func (c *comparison) entryByID(id string) *Entry {
	for _, e := range c.entries() {
		if e.ID == id && id != "" {
			return e
		}
	}
	return nil
}

// deadline returns the latest time at which an entry's event is expected.
func (c *comparison) deadline(step int, e *Entry, depth int) time.Time {
	from := c.stepTimes[step].at.Add(c.stepTimes[step].uncertainty)
	// limit the depth: a hand-edited timeline may contain a cycle
	if cause := c.entryByID(e.After); cause != nil && depth < len(eventKinds) {
		from = c.matched[cause]
		if from.IsZero() {
			from = c.deadline(step, cause, depth+1)
		}
	}
	if e.In == nil {
		return from
	}
	return from.Add(*e.In + *e.Tolerance)
}

// checkTolerance sets the row's verdict by comparing the observed value with the expected range. slack widens the range
// when the step's time is not known exactly.
func (r *Row) checkTolerance(slack time.Duration, below, above string) {
	r.Tolerance, r.Verdict = new(*r.Tolerance+runner.Seconds(slack)), AsExpected
	if *r.Observed < *r.Expected-*r.Tolerance {
		r.Verdict, r.Failed = below, true
	} else if *r.Observed > *r.Expected+*r.Tolerance {
		r.Verdict, r.Failed = above, true
	}
}

func (c *comparison) checkProbe(step int, e *Entry, row Row, cut bool) Row {
	p, to := c.stepTimes[step], c.end
	if probed := c.Steps[step].Probed; probed != nil {
		to = p.at.Add(*probed)
	} else if step+1 < len(c.stepTimes) {
		to = c.stepTimes[step+1].at
	}
	figures := c.observed.probeMetrics(e.Probe, c.stepTimes[0].at, p.at, to)
	value, measured := figures[e.Figure]
	switch {
	case cut && to.After(c.end):
		row.Reason = "it is measured until after --until"
	case figures == nil:
		row.Reason = "no log has requests of the probe after the step"
	case !measured:
		row.Verdict = verdictMissing
		row.Failed = !e.Optional
		row.Reason = "no request was answered"
	default:
		row.Observed = seconds(&value)
		if e.Figure == p50Rise || e.Figure == p90Rise {
			p.uncertainty = 0
		}
		row.checkTolerance(p.uncertainty, verdictTooLow, verdictTooHigh)
		half := p.at.Add(to.Sub(p.at) / 2)
		if c.Steps[step].Probed != nil && c.observed.probeMetrics(e.Probe, p.at, half, to) == nil {
			appendUnique(&c.Notes, "The log of the probe %s covers less than half of the time after %s.", e.Probe, row.Step)
		}
	}
	return row
}

// checkUnmatched lists the events that matched no entry and checks them against the timeline's forbidden events.
func (c *comparison) checkUnmatched() {
	rest := slices.SortedFunc(maps.Keys(c.unmatched), func(a, b eventKey) int {
		return cmp.Or(c.unmatched[a].Compare(c.unmatched[b]), cmp.Compare(a.event, b.event), cmp.Compare(a.subject, b.subject))
	})
	forbids := func(n ForbiddenEvent, k eventKey) bool {
		return n.Event == k.event && (n.Of == "" || n.Of == k.subject)
	}
	for _, n := range c.Never {
		row := Row{Event: n.Event, Of: n.Of, Verdict: AsExpected}
		if !c.observed.hasEvents {
			row.Verdict, row.Reason = NotChecked, "no file has events"
		} else if slices.ContainsFunc(rest, func(k eventKey) bool { return forbids(n, k) }) {
			row.Verdict = verdictForbidden
			row.Failed = true
			row.Reason = eventKinds[eventKindIndex(n.Event)].unexpectedHint
		}
		c.Entries = append(c.Entries, row)
	}
	for _, k := range rest {
		row := Row{Step: c.Steps[k.step].ID, Event: k.event, Of: k.subject, Verdict: verdictNotPredicted,
			Observed: seconds(new(c.unmatched[k].Sub(c.stepTimes[k.step].at)))}
		if slices.ContainsFunc(c.Never, func(n ForbiddenEvent) bool { return forbids(n, k) }) {
			row.Verdict, row.Failed = verdictForbidden, true
		}
		c.Unexpected = append(c.Unexpected, row)
	}
}

// explain returns a hint that names the setting that would explain an early or late event, with the range of values
// that fit the observation.
func (c *comparison) explain(e, cause *Entry, row Row) string {
	observed, tolerance := time.Duration(*row.Observed), time.Duration(*row.Tolerance)
	setting := ""
	switch {
	case e.Event == reasonTaintEviction && cause != nil && cause.Event == reasonNodeNotReady:
		return fmt.Sprintf("the pods' tolerationSeconds is about %.0f, where the scenario leads to %.0f; the default comes "+
			"from kube-apiserver's default-unreachable-toleration-seconds", observed.Seconds(), e.In.Seconds())
	case e.Event == reasonNodeNotReady && (cause == nil || cause.Event == reasonLeaderElection):
		setting = gracePeriodFlag
	case e.Event == reasonLeaderElection && cause == nil:
		setting = leaseDurationFlag
	default:
		return ""
	}
	assumed, known := c.Settings[setting]
	fits := assumed + observed - *e.In
	if !known || fits+tolerance <= 0 {
		return setting + " may differ from what the timeline assumes"
	}
	text := fmt.Sprintf("%s is between %.1fs and %.1fs, not %s as in the scenario", setting,
		max(fits-tolerance, 0).Seconds(), (fits + tolerance).Seconds(), scenario.FormatDuration(assumed))
	if setting == gracePeriodFlag {
		text += "; its default is 40s up to v1.31, and 50s since v1.32"
	}
	return text
}
