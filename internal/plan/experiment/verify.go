package experiment

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// VerifyOptions holds information from the user that is not in the observed files.
type VerifyOptions struct {
	Start          time.Time         // time of the first step; zero if unknown
	Until          *time.Duration    // time since the first step after which steps and events are ignored; nil means no limit
	MachineAliases map[string]string // maps real machine names to the names used in the timeline
}

// Report is the result of comparing an observation with a timeline. Its JSON form is the output of "ksim verify -o
// json".
type Report struct {
	Scenario            string      `json:"scenario"`
	Verdict             string      `json:"verdict"` // "pass" or "fail"
	FirstStepTime       time.Time   `json:"timeZero,omitzero"`
	FirstStepTimeSource string      `json:"timeZeroFrom"`
	Entries             []ReportRow `json:"entries"`
	UnexpectedEvents    []ReportRow `json:"unexpected"`
	Notes               []string    `json:"notes"`
}

// ReportRow is one line of a Report: a timeline entry with its observed value, or an observed event that no entry expects.
type ReportRow struct {
	Step         string          `json:"step,omitempty"` // the step ID; empty for entries of the timeline's "never" section
	ID           string          `json:"id,omitempty"`
	Event        string          `json:"event,omitempty"`
	Subject      string          `json:"of,omitempty"`
	Probe        string          `json:"probe,omitempty"`
	Metric       string          `json:"figure,omitempty"`
	AfterEntryID string          `json:"after,omitempty"`
	Expected     *runner.Seconds `json:"expected,omitempty"`
	Tolerance    *runner.Seconds `json:"tolerance,omitempty"`
	Optional     bool            `json:"optional,omitempty"`
	Observed     *runner.Seconds `json:"observed,omitempty"`
	Verdict      string          `json:"verdict"`
	Failed       bool            `json:"failed"`
	// the likely cause of a failure, or the reason the entry was not checked
	Reason string `json:"reason,omitempty"`
}

// Possible values of ReportRow.Verdict.
const (
	VerdictAsExpected     = "as expected"
	VerdictNotChecked     = "not checked"
	verdictMissing        = "missing"
	verdictOptionalAbsent = "absent" // an optional event did not occur
	verdictEarly          = "early"
	verdictLate           = "late"
	verdictTooLow         = "too low"
	verdictTooHigh        = "too high"
	verdictForbidden      = "happened"
	verdictNotPredicted   = "not predicted" // the event occurred but was neither predicted nor forbidden
)

// timelineComparison holds the state needed to build a Report for one candidate time zero (the time of the first step).
type timelineComparison struct {
	Report
	*Timeline
	observed            *Observation
	subjectMapper       eventSubjectMapper
	stepTimes           []stepTime
	end                 time.Time
	occurrences         map[eventKey][]eventOccurrence
	unmatchedEventTimes map[eventKey]time.Time       // the first occurrence of each event that no entry accounts for
	matchedEventTimes   map[*TimelineEntry]time.Time // the time at which each entry's event occurred
	// entries whose event time is unknown because Kubernetes aggregated the event into a count
	ambiguousEntries map[*TimelineEntry]bool
	timeZeroEntry    *TimelineEntry // the entry from which time zero was inferred, if any
}

// Verify compares an observation with a timeline. Mismatches are listed in the Report; an error means that the two
// could not be compared at all.
func Verify(t *Timeline, o *Observation, hints VerifyOptions) (*Report, error) {
	if hints.Until != nil && *hints.Until <= 0 {
		return nil, errors.New("--until: 0, want a time after the first step")
	}
	for _, real := range slices.Sorted(maps.Keys(hints.MachineAliases)) {
		name := hints.MachineAliases[real]
		about := func(e *TimelineEntry) bool { return e.Subject == nodeSubject(name) }
		if !slices.Contains(t.Machines, name) && !slices.ContainsFunc(t.entries(), about) {
			return nil, fmt.Errorf("--machine: the timeline has no machine %q; available: %s", name,
				strings.Join(t.Machines, ", "))
		}
	}
	if err := checkMachineAliases(hints.MachineAliases); err != nil {
		return nil, err
	}
	if err := checkFirstStepIsFirst(t, o); err != nil && hints.Start.IsZero() {
		return nil, err
	}
	c, err := findTimeZero(t, o, hints)
	if err != nil {
		return nil, err
	}
	if err := c.checkNotAborted(); err != nil {
		return nil, err
	}
	empty := len(o.events) == 0 // without any events, the absence of a forbidden or optional event proves nothing
	checked := func(r ReportRow) bool {
		return r.Verdict != VerdictNotChecked && (!empty || r.Step != "" && r.Verdict != verdictOptionalAbsent)
	}
	if !slices.ContainsFunc(c.Entries, checked) {
		if i := slices.IndexFunc(c.Entries, func(r ReportRow) bool { return r.Probe != "" && r.Observed != nil }); i >= 0 {
			return nil, fmt.Errorf("nothing can be checked: the files have no events, and %s (%s)", c.Entries[i].Reason, c.Entries[i].Probe)
		}
		return nil, errors.New("nothing can be checked: the files have no events, and none of the timeline's probes")
	}
	if empty && o.hasEvents {
		c.Notes = append(c.Notes, "The files have none of the events that a timeline can name. Check that they were "+
			"collected from all namespaces, and within an hour: the API server deletes older events.")
	}
	if len(o.watchErrors) > 0 {
		appendUnique(&c.Notes, "A watch of events ended with an error (%s). Nothing is missing if the events were listed again afterward, "+
			"as the experiment script does.", o.watchErrors[0])
	}
	if !empty {
		c.noteIfAllEventsAreOutside(hints.Until != nil)
	}
	return &c.Report, nil
}

// noteIfAllEventsAreOutside adds a note if all events are older than time zero, or later than the end of the comparison. Time zero is then
// probably wrong. hasUntil is true if --until has set the end.
func (c *timelineComparison) noteIfAllEventsAreOutside(hasUntil bool) {
	first, last := c.observed.events[0].times[0], time.Time{}
	for _, s := range c.observed.events {
		last = maxTime(last, s.times[len(s.times)-1])
		if s.times[0].Before(first) {
			first = s.times[0]
		}
	}
	if gap := c.FirstStepTime.Sub(last); gap > timestampResolution {
		appendUnique(&c.Notes, "The last event that a timeline can name is %s older than time zero. Check the time zone of "+
			"time zero, and that the events were collected after the experiment.", scenario.FormatDuration(gap.Round(timestampResolution)))
	}
	if first.After(c.end) && !hasUntil {
		appendUnique(&c.Notes, "All events come after the end of the timeline, so none was compared. The first is at %s. Check the time "+
			"zone of time zero.", first.UTC().Format(time.RFC3339))
	}
}

// checkNotAborted returns an error if the script stopped observing before the end of the comparison.
func (c *timelineComparison) checkNotAborted() error {
	aborted := c.observed.abortedAt
	if aborted.IsZero() || !aborted.Before(c.end) {
		return nil
	}
	observed := aborted.Sub(c.FirstStepTime).Truncate(time.Second)
	if c.FirstStepTime.IsZero() || observed <= 0 {
		return errors.New("the log says that the experiment was aborted at its beginning; run it again")
	}
	return fmt.Errorf("the log says that the experiment was aborted; run it again, or compare its beginning with --until %s",
		scenario.FormatDuration(observed))
}

// checkFirstStepIsFirst returns an error if the logs have a step long before the timeline's first one.
func checkFirstStepIsFirst(t *Timeline, o *Observation) error {
	if len(t.Steps) == 0 || o.stepRecords[t.Steps[0].ID] == nil {
		return nil
	}
	first := t.Steps[0].ID
	for _, s := range t.Steps[1:] {
		if logged := o.stepRecords[s.ID]; logged != nil && o.stepRecords[first].at.Sub(logged.at) > maxLogDelay {
			return fmt.Errorf("%s has the step %q at %s, which is before %q; want the log of a single run, with the timeline's order of steps",
				logged.sourceFile, s.ID, logged.at.UTC().Format(time.RFC3339), first)
		}
	}
	return nil
}

// checkMachineAliases returns an error if two real nodes are mapped to the same machine of the timeline. Several nodes may be mapped to
// "target of fault N", because one fault can hit several machines.
func checkMachineAliases(aliases map[string]string) error {
	realByName := map[string]string{}
	for _, real := range slices.Sorted(maps.Keys(aliases)) {
		name := aliases[real]
		if other := realByName[name]; other != "" && !strings.HasPrefix(name, faultTargetPrefix) {
			return fmt.Errorf("--machine: %s is both %s and %s; want one node for each machine", name, other, real)
		}
		realByName[name] = real
	}
	return nil
}

// findTimeZero determines the time of the first step and returns the resulting comparison. The time comes from the user
// or from a log. Otherwise it is inferred by assuming that the first observed entry's event occurred exactly when
// expected; if several events match that entry, the best fit is used.
func findTimeZero(t *Timeline, o *Observation, hints VerifyOptions) (*timelineComparison, error) {
	if !hints.Start.IsZero() {
		for i, s := range t.Steps { // --start replaces only the logged time of the first step.
			if m := o.stepRecords[s.ID]; i > 0 && m != nil && m.at.Before(hints.Start) {
				return nil, fmt.Errorf("--start: %s has the step %q at %s, which is before time zero; want an earlier time, or no --start",
					m.sourceFile, s.ID, m.at.UTC().Format(time.RFC3339))
			}
		}
		return compareWithTimeline(t, o, hints, stepTime{at: hints.Start}, nil).withTimeZeroSource("--start"), nil
	}
	for _, s := range t.Steps {
		if m := o.stepRecords[s.ID]; m != nil {
			return compareWithTimeline(t, o, hints, stepTime{m.at.Add(-s.At), s.Tolerance}, nil).withTimeZeroSource("%s in %s", s.ID, m.sourceFile), nil
		}
	}
	var best *timelineComparison
	n, _ := mapRealNodeNames(t, o, hints, time.Time{})
	last, required := time.Time{}, false
	for _, s := range t.Steps {
		for i := range s.Expect {
			e := &s.Expect[i]
			if e.ExpectedDelay == nil || e.AfterEntryID != "" || e.Optional || best != nil {
				continue
			}
			required = true
			for _, events := range o.events {
				for _, at := range events.times {
					last = maxTime(last, at)
					if events.kind != e.Event || n.subjectOf(events.object) != e.Subject {
						continue
					}
					c := compareWithTimeline(t, o, hints, stepTime{at.Add(-*e.ExpectedDelay - s.At), *e.Tolerance + s.Tolerance}, e)
					if best == nil || cmp.Or(c.countFailures()-best.countFailures(), best.FirstStepTime.Compare(c.FirstStepTime)) < 0 {
						best = c.withTimeZeroSource("the first matching event, %s of %s. No log or --start gave it, so the time of that event "+
							"is not checked, and its tolerance is added to the times that count from a step", e.Event, e.Subject)
					}
				}
			}
		}
	}
	switch {
	case best != nil:
		return best, nil
	case required && o.hasEvents:
		c := compareWithTimeline(t, o, hints, stepTime{at: last.Add(minStepGap)}, nil)
		c.FirstStepTime = time.Time{}
		for i := range c.Entries {
			if row := &c.Entries[i]; row.Step == "" && len(o.events) > 0 { // an entry of "never"
				row.Verdict, row.Reason = VerdictNotChecked, "time zero is unknown"
			}
		}
		return c.withTimeZeroSource("no log or --start gave it, and none of the expected events happened"), nil
	}
	return nil, errors.New("cannot find time zero: no log has the first step, and no expected event can substitute " +
		"for it; give the time of the first step with --start")
}

func (c *timelineComparison) withTimeZeroSource(format string, args ...any) *timelineComparison {
	c.FirstStepTimeSource = fmt.Sprintf(format, args...)
	return c
}

func (c *timelineComparison) countFailures() (n int) {
	for _, row := range slices.Concat(c.Entries, c.UnexpectedEvents) {
		if row.Failed {
			n++
		}
	}
	return n
}

func nodeSubject(name string) string {
	if strings.HasPrefix(name, faultTargetPrefix) {
		return name
	}
	return "node/" + name
}

// mapRealNodeNames maps real nodes to the timeline's nodes. If neither a log nor the user identifies a node that an entry
// refers to, it picks the first unmapped node with that entry's event, preferring those that a fault has hit, and returns a note about the
// guess.
func mapRealNodeNames(t *Timeline, o *Observation, hints VerifyOptions, zero time.Time) (n eventSubjectMapper, notes []string) {
	n = eventSubjectMapper{nodes: map[string]string{}, workloads: slices.Clone(t.Workloads)}
	settled, targets := map[string]bool{}, map[string]bool{}
	namedByUser := slices.Sorted(maps.Values(hints.MachineAliases))
	for _, real := range slices.Sorted(maps.Keys(o.machineAliases)) {
		name := o.machineAliases[real]
		if slices.Contains(namedByUser, name) && hints.MachineAliases[real] != name {
			notes = append(notes, fmt.Sprintf("The log says that %s is %s, but --machine overrides that.", name, real))
			continue
		}
		n.nodes[real], settled[nodeSubject(name)] = nodeSubject(name), true
	}
	for real, name := range hints.MachineAliases { // any order: the results are stored in maps
		n.nodes[real], settled[nodeSubject(name)] = nodeSubject(name), true
	}
	notes = append(notes, n.separateNamesakes(o)...)
	for _, s := range o.events {
		settled[n.subjectOf(s.object)] = true
	}
	var subjects []string
	for _, never := range t.ForbiddenEvents {
		subjects = append(subjects, never.Subject)
	}
	for _, e := range t.entries() {
		subjects = append(subjects, e.Subject)
	}
	for _, of := range subjects {
		if workload, is := strings.CutPrefix(of, "workload/"); is {
			n.workloads = append(n.workloads, workload)
		}
		if m := o.stepRecords[strings.TrimPrefix(of, faultTargetPrefix)]; m != nil {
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
	// A node that a log names as the target of a fault is the better guess.
	rank := func(s *eventSeries) int {
		for _, step := range t.Steps {
			if logged := o.stepRecords[step.ID]; logged != nil && slices.Contains(logged.machines, s.object.Name) {
				return 0
			}
		}
		return 1
	}
	slices.SortStableFunc(events, func(a, b *eventSeries) int { return rank(a) - rank(b) })
	for _, e := range t.entries() {
		target := strings.HasPrefix(e.Subject, faultTargetPrefix)
		for _, s := range events {
			real := s.object.Name
			free := n.nodes[real] == "" && !slices.Contains(t.Machines, real) ||
				target && !slices.Contains(subjects, n.subjectOf(s.object))
			if (target || strings.HasPrefix(e.Subject, "node/")) && !settled[e.Subject] && s.object.Kind == "Node" && free &&
				s.kind == e.Event && !s.times[len(s.times)-1].Before(zero) {
				n.nodes[real], settled[e.Subject] = e.Subject, true
				notes = append(notes, fmt.Sprintf("%s is taken to be %s, the first other node with the event %s. "+
					"If it is not, say which it is with --machine.%s", e.Subject, real, e.Event, loggedTargetsNote(t, o, e, real)))
			}
		}
	}
	return n, notes
}

// namesakePrefix begins the subject of a real node whose name the timeline uses for another node.
const namesakePrefix = "real node "

// separateNamesakes gives a subject of its own to each real node whose name the timeline uses for another node. Otherwise the events of
// both would count as those of one node. It returns a note about each.
func (m eventSubjectMapper) separateNamesakes(o *Observation) (notes []string) {
	for _, real := range slices.Sorted(maps.Keys(m.nodes)) {
		name, isNode := strings.CutPrefix(m.nodes[real], "node/")
		hasEvents := slices.ContainsFunc(o.events, func(s *eventSeries) bool { return s.object.Kind == "Node" && s.object.Name == name })
		if isNode && m.nodes[name] == "" && hasEvents {
			m.nodes[name] = namesakePrefix + name
			notes = append(notes, fmt.Sprintf("The timeline's %s is %s, so the events of the real node %[1]s do not count as its own. "+
				"Use --machine to say which machine of the timeline the real %[1]s is.", name, real))
		}
	}
	return notes
}

// loggedTargetsNote returns a sentence about the machines that the log names for the step of an entry, unless the node is one of them.
func loggedTargetsNote(t *Timeline, o *Observation, e *TimelineEntry, node string) string {
	for _, step := range t.Steps {
		logged := o.stepRecords[step.ID]
		for i := range step.Expect {
			if &step.Expect[i] == e && logged != nil && len(logged.machines) > 0 && !slices.Contains(logged.machines, node) {
				return fmt.Sprintf(" The log says that %s hit %s.", step.ID, strings.Join(logged.machines, ", "))
			}
		}
	}
	return ""
}

func compareWithTimeline(t *Timeline, o *Observation, hints VerifyOptions, zero stepTime, origin *TimelineEntry) *timelineComparison {
	c := &timelineComparison{Timeline: t, observed: o, timeZeroEntry: origin, matchedEventTimes: map[*TimelineEntry]time.Time{}, ambiguousEntries: map[*TimelineEntry]bool{},
		Report: Report{Scenario: t.Scenario, Verdict: runner.VerdictPass, FirstStepTime: zero.at, Entries: []ReportRow{},
			UnexpectedEvents: []ReportRow{}, Notes: []string{}}}
	c.setStepTimes(zero, hints)
	c.noteUnknownSteps()
	var notes []string
	c.subjectMapper, notes = mapRealNodeNames(t, o, hints, zero.at.Add(-zero.uncertainty-timestampResolution))
	c.Notes = append(c.Notes, notes...)
	c.occurrences = o.eventTimes(c.subjectMapper, c.stepTimes, c.end)
	c.matchEvents()
	for step := range c.stepTimes {
		for i := range t.Steps[step].Expect {
			c.Entries = append(c.Entries, c.checkEntry(step, &t.Steps[step].Expect[i], hints.Until != nil))
		}
	}
	c.checkUnmatchedEvents()
	if c.countFailures() > 0 {
		c.Verdict = runner.VerdictFail
	}
	return c
}

// setStepTimes determines when each step happened, and when the comparison ends. It leaves out the steps after hints.Until.
func (c *timelineComparison) setStepTimes(zero stepTime, hints VerifyOptions) {
	cutoff := zero.at.Add(ptr.Deref(hints.Until, scenario.MaxDuration))
	var delay time.Duration // how much later than planned the most delayed step happened
	for i, s := range c.Steps {
		planned := zero.at.Add(s.At)
		step := stepTime{planned, zero.uncertainty + s.Tolerance}
		logged := c.observed.stepRecords[s.ID]
		if logged != nil && (i > 0 || hints.Start.IsZero()) {
			step = stepTime{at: logged.at}
		}
		if i > 0 && hints.Until != nil && !step.at.Before(cutoff) {
			appendUnique(&c.Notes, "The steps from %q on are not checked, because they come after --until.", s.ID)
			break
		}
		if logged == nil && i > 0 && len(c.observed.stepRecords) > 0 {
			appendUnique(&c.Notes, "No log has the step %q. It is taken to have happened as planned, %s after time zero.", s.ID,
				scenario.FormatDuration(s.At))
		}
		c.stepTimes = append(c.stepTimes, step)
		delay = max(delay, step.at.Sub(planned)-s.Tolerance)
	}
	c.end = zero.at.Add(ptr.Deref(c.IgnoreEventsAfter, scenario.MaxDuration) + delay)
	if cutoff.Before(c.end) {
		c.end = cutoff
	}
}

// noteUnknownSteps adds a note for each fault that a log records and the timeline does not have. The log may be of another experiment.
func (c *timelineComparison) noteUnknownSteps() {
	for _, id := range slices.Sorted(maps.Keys(c.observed.stepRecords)) {
		isKnown := slices.ContainsFunc(c.Steps, func(s Step) bool { return s.ID == id })
		if !isKnown && strings.HasPrefix(id, "fault ") {
			appendUnique(&c.Notes, "%s has the step %q, but the timeline does not. Check that both belong to the same experiment.",
				c.observed.stepRecords[id].sourceFile, id)
		}
	}
}

// matchEvents assigns an observed event to each timeline entry. An event that spills into the previous or next step
// still matches its entry, provided that no entry of that step expects it. The other events go to unmatchedEventTimes.
func (c *timelineComparison) matchEvents() {
	c.unmatchedEventTimes = map[eventKey]time.Time{}
	for k, occurrences := range c.occurrences { // any order: the results are stored in a map
		c.unmatchedEventTimes[k] = occurrences[0].at
	}
	for _, shift := range []int{0, 1, -1} {
		for step := range c.stepTimes {
			for i := range c.Steps[step].Expect {
				e := &c.Steps[step].Expect[i]
				k := eventKey{step + shift, e.Event, e.Subject}
				_, has := c.matchedEventTimes[e]
				if at, happened := c.unmatchedEventTimes[k]; happened && !has && (shift == 0 || !e.Optional) {
					c.match(e, k, at)
				}
				began := c.stepTimes[step].at
				c.ambiguousEntries[e] = slices.ContainsFunc(c.observed.events, func(s *eventSeries) bool {
					return s.kind == e.Event && s.count > len(s.times) && s.times[0].Before(began.Add(-timestampResolution)) &&
						s.times[len(s.times)-1].After(began) && c.subjectMapper.subjectOf(s.object) == e.Subject
				})
			}
		}
	}
}

// match assigns the occurrence of an event at the given time to an entry. If the event happened again and the entry does not allow that,
// the later occurrence remains unmatched.
func (c *timelineComparison) match(e *TimelineEntry, k eventKey, at time.Time) {
	c.matchedEventTimes[e] = at
	delete(c.unmatchedEventTimes, k)
	c.occurrences[k] = slices.DeleteFunc(c.occurrences[k], func(o eventOccurrence) bool { return o.at.Before(at) })
	if again, found := firstRecurrence(k.event, c.occurrences[k]); found && !e.MayRepeat {
		c.unmatchedEventTimes[k] = again
	}
}

func toJSONSeconds(d *time.Duration) *runner.Seconds { return (*runner.Seconds)(d) }

// checkEntry compares one timeline entry with the observation. If the user truncated the observation with --until,
// events due after the cutoff are not reported as missing.
func (c *timelineComparison) checkEntry(step int, e *TimelineEntry, truncated bool) ReportRow {
	row := ReportRow{Step: c.Steps[step].ID, ID: e.ID, Event: e.Event, Subject: e.Subject, Probe: e.Probe, Metric: e.Metric,
		AfterEntryID: e.AfterEntryID, Expected: toJSONSeconds(cmp.Or(e.ExpectedDelay, e.ExpectedValue)), Tolerance: toJSONSeconds(e.Tolerance), Optional: e.Optional,
		Verdict: VerdictNotChecked}
	if e.Probe != "" {
		return c.checkProbe(step, e, row, truncated)
	}
	at, happened := c.matchedEventTimes[e]
	from := c.stepTimes[step]
	cause := c.entryByID(e.AfterEntryID)
	caused, known := c.matchedEventTimes[cause]
	if cause != nil {
		from = stepTime{at: caused}
	}
	switch {
	case !c.observed.hasEvents:
		row.Reason = "no file has events"
	case c.ambiguousEntries[e] || c.ambiguousEntries[cause]:
		row.Reason = aggregatedEventsReason
	case !happened && e.Optional:
		row.Verdict = verdictOptionalAbsent
	case !happened && truncated && c.latestExpectedTime(step, e, 0).After(c.end):
		row.Reason = "it is due after --until"
	case !happened:
		row.Verdict = verdictMissing
		row.Failed = true
		row.Reason = eventKinds[eventKindIndex(e.Event)].hintIfMissing
		if cause != nil && !known {
			row.Reason = ""
		} else if e.Event == reasonNodeNotReady && cause != nil && cause.Event == reasonNodeNotReady {
			row.Reason = "no pod of this workload ran on the node"
		}
	case cause != nil && !known && c.stepTimes[step].at.Sub(at) > c.stepTimes[step].uncertainty+maxLogDelay:
		row.Verdict = verdictEarly
		row.Failed = true
		row.Reason = "it happened " + scenario.FormatDuration(c.stepTimes[step].at.Sub(at).Round(time.Second)) + " before its step"
	case cause != nil && !known:
		row.Reason = "it happened, but the event that it is counted from did not"
	case e == c.timeZeroEntry:
		row.Reason = "time zero is computed from it"
	default:
		row.Observed, row.Verdict = toJSONSeconds(new(at.Sub(from.at))), VerdictAsExpected
		if e.ExpectedDelay != nil {
			row.checkTolerance(from.uncertainty, verdictEarly, verdictLate)
		}
		if row.Failed {
			row.Reason = c.explainTimingMismatch(e, cause, row)
		}
	}
	return row
}

// entryByID returns the timeline entry with the given ID, or nil if id is empty or unknown.
func (c *timelineComparison) entryByID(id string) *TimelineEntry {
	for _, e := range c.entries() {
		if e.ID == id && id != "" {
			return e
		}
	}
	return nil
}

// latestExpectedTime returns the latest time at which an entry's event is expected.
func (c *timelineComparison) latestExpectedTime(step int, e *TimelineEntry, depth int) time.Time {
	from := c.stepTimes[step].at.Add(c.stepTimes[step].uncertainty)
	// limit the depth: a hand-edited timeline may contain a cycle
	if cause := c.entryByID(e.AfterEntryID); cause != nil && depth < len(eventKinds) {
		from = c.matchedEventTimes[cause]
		if from.IsZero() {
			from = c.latestExpectedTime(step, cause, depth+1)
		}
	}
	if e.ExpectedDelay == nil {
		return from
	}
	return from.Add(*e.ExpectedDelay + *e.Tolerance)
}

// checkTolerance sets the row's verdict by comparing the observed value with the expected range. slack widens the range
// when the step's time is not known exactly.
func (r *ReportRow) checkTolerance(slack time.Duration, below, above string) {
	r.Tolerance, r.Verdict = new(*r.Tolerance+runner.Seconds(slack)), VerdictAsExpected
	if *r.Observed < *r.Expected-*r.Tolerance {
		r.Verdict, r.Failed = below, true
	} else if *r.Observed > *r.Expected+*r.Tolerance {
		r.Verdict, r.Failed = above, true
	}
}

func (c *timelineComparison) checkProbe(step int, e *TimelineEntry, row ReportRow, cut bool) ReportRow {
	p, to := c.stepTimes[step], c.end
	if probed := c.Steps[step].ProbeWindow; probed != nil {
		to = p.at.Add(*probed)
	} else if step+1 < len(c.stepTimes) {
		to = c.stepTimes[step+1].at
	}
	figures := c.observed.probeMetrics(e.Probe, c.stepTimes[0].at, p.at, to)
	value, measured := figures[e.Metric]
	switch {
	case cut && to.After(c.end):
		row.Reason = "it is measured until after --until"
	case figures == nil:
		row.Reason = "no log has probe requests after the step"
	case !measured && len(c.observed.latenciesBefore(e.Probe, c.stepTimes[0].at)) == 0:
		row.Reason = "no log has a successful request before the first step to compare with"
	case !measured && !c.observed.hasRequestsBetween(e.Probe, p.at, to):
		row.Reason = "no log has probe requests in the time that is measured"
	case !measured:
		row.Verdict = verdictMissing
		row.Failed = !e.Optional
		row.Reason = "no request succeeded"
	default:
		row.Observed = toJSONSeconds(&value)
		if e.Metric == metricP50Increase || e.Metric == metricP90Increase {
			p.uncertainty = 0
		}
		row.checkTolerance(p.uncertainty, verdictTooLow, verdictTooHigh)
		logEnd, endsWithFailure := c.observed.probeLogEnd(e.Probe)
		if row.needsLongerLog(p.at, logEnd, to, c.Steps[step].ProbeWindow != nil) || endsWithFailure && row.changesIfOutageLasts(to.Sub(logEnd)) {
			row.Verdict, row.Failed = VerdictNotChecked, false
			row.Reason = "the log of the probe ends too early"
		} else if coverage := c.observed.coverageOf(e.Probe, p.at, to); row.dependsOnGaps(coverage, to.Sub(p.at)) {
			row.Verdict, row.Failed = VerdictNotChecked, false
			row.Reason = "the log of the probe has no requests for " + scenario.FormatDuration(coverage.unobserved.Round(time.Second))
		}
	}
	return row
}

func (r *ReportRow) measuresOutage() bool {
	return r.Metric == metricLongestOutage || r.Metric == metricLastFailure
}

// changesIfOutageLasts reports whether the row would get another verdict if the outage with which the probe's log ends lasted for the
// unobserved rest of the measurement.
func (r *ReportRow) changesIfOutageLasts(unobserved time.Duration) bool {
	if !r.measuresOutage() || unobserved <= 0 {
		return false
	}
	worst := *r
	worst.Observed = new(*r.Observed + runner.Seconds(unobserved))
	worst.checkTolerance(0, verdictTooLow, verdictTooHigh)
	return worst.Verdict != r.Verdict
}

// dependsOnGaps reports whether the row's verdict could depend on what happened in the gaps of the probe's log. window is the length
// of the measurement.
func (r *ReportRow) dependsOnGaps(coverage logCoverage, window time.Duration) bool {
	if !r.measuresOutage() {
		return coverage.unobserved > window/2 // as in needsLongerLog
	}
	if runner.Seconds(coverage.unobserved) <= *r.Tolerance {
		return false
	}
	// A gap can hide a later failure, and it looks like an outage. Only a value that is too high without the gaps is certain.
	lowest := *r.Observed
	if r.Metric == metricLongestOutage {
		lowest = runner.Seconds(coverage.certainOutage)
	}
	return lowest <= *r.Expected+*r.Tolerance
}

// needsLongerLog reports whether a probe's log ends too early to support the row's verdict. The metric is measured between from and to.
// hasWindow is true if the timeline says how long to probe.
func (r *ReportRow) needsLongerLog(from, logEnd, to time.Time, hasWindow bool) bool {
	onlyGrows := r.measuresOutage() // A longer probe log could only increase such a metric.
	if !logEnd.Before(to) || onlyGrows && r.Verdict == verdictTooHigh {
		return false
	}
	if onlyGrows && logEnd.Sub(from) < time.Duration(*r.Expected-*r.Tolerance) {
		return true
	}
	// A heuristic: a probe log is long enough to show the step's effects if it covers half of the measurement window.
	return hasWindow && logEnd.Sub(from) < to.Sub(from)/2
}

// checkUnmatchedEvents lists the events that matched no entry and checks them against the timeline's forbidden events.
func (c *timelineComparison) checkUnmatchedEvents() {
	rest := slices.SortedFunc(maps.Keys(c.unmatchedEventTimes), func(a, b eventKey) int {
		return cmp.Or(c.unmatchedEventTimes[a].Compare(c.unmatchedEventTimes[b]), cmp.Compare(a.event, b.event), cmp.Compare(a.subject, b.subject))
	})
	forbids := func(n ForbiddenEvent, k eventKey) bool {
		return n.Event == k.event && (n.Subject == "" || n.Subject == k.subject)
	}
	for _, n := range c.ForbiddenEvents {
		row := ReportRow{Event: n.Event, Subject: n.Subject, Verdict: VerdictAsExpected}
		if !c.observed.hasEvents {
			row.Verdict, row.Reason = VerdictNotChecked, "no file has events"
		} else if slices.ContainsFunc(rest, func(k eventKey) bool { return forbids(n, k) }) {
			row.Verdict = verdictForbidden
			row.Failed = true
			row.Reason = eventKinds[eventKindIndex(n.Event)].hintIfUnexpected
		} else if concernsOnlyWorkloads(n.Event) && len(c.subjectMapper.workloads) == 0 {
			row.Verdict, row.Reason = VerdictNotChecked, "the timeline names no workload"
		} else if c.isAboutUnidentifiedNode(n, rest) {
			row.Verdict, row.Reason = VerdictNotChecked, "neither a log nor --machine says which node that is"
		} else if c.mayBeHiddenInCount(n) {
			row.Verdict, row.Reason = VerdictNotChecked, aggregatedEventsReason
		}
		c.Entries = append(c.Entries, row)
	}
	for _, k := range rest {
		row := ReportRow{Step: c.Steps[k.step].ID, Event: k.event, Subject: k.subject, Verdict: verdictNotPredicted,
			Observed: toJSONSeconds(new(c.unmatchedEventTimes[k].Sub(c.stepTimes[k.step].at)))}
		if slices.ContainsFunc(c.ForbiddenEvents, func(n ForbiddenEvent) bool { return forbids(n, k) }) {
			row.Verdict, row.Failed = verdictForbidden, true
		}
		c.UnexpectedEvents = append(c.UnexpectedEvents, row)
	}
}

// isAboutUnidentifiedNode reports whether it is unknown which real node a forbidden event is about. A machine of the timeline is taken to be
// the node of that name, unless the event happened to a node that the timeline does not know. unmatched lists the events without an entry.
func (c *timelineComparison) isAboutUnidentifiedNode(never ForbiddenEvent, unmatched []eventKey) bool {
	if slices.Contains(slices.Sorted(maps.Values(c.subjectMapper.nodes)), never.Subject) {
		return false
	}
	if strings.HasPrefix(never.Subject, faultTargetPrefix) {
		return true
	}
	hasOwnEvents := slices.ContainsFunc(c.observed.events, func(s *eventSeries) bool {
		return c.subjectMapper.subjectOf(s.object) == never.Subject
	})
	return strings.HasPrefix(never.Subject, "node/") && !hasOwnEvents && slices.ContainsFunc(unmatched, func(k eventKey) bool {
		name, isNode := strings.CutPrefix(k.subject, "node/")
		isUnknownNode := isNode && !slices.Contains(c.Machines, name) || strings.HasPrefix(k.subject, namesakePrefix)
		return k.event == never.Event && isUnknownNode
	})
}

const aggregatedEventsReason = "a list of events has only the first and the last of several identical ones; collect them with --watch"

// mayBeHiddenInCount reports whether a forbidden event has occurrences of unknown time that may lie within the comparison. That is so
// if the Event began before the end of the comparison, and was last seen after it.
func (c *timelineComparison) mayBeHiddenInCount(never ForbiddenEvent) bool {
	return slices.ContainsFunc(c.observed.events, func(s *eventSeries) bool {
		subject := c.subjectMapper.subjectOf(s.object)
		isForbidden := s.kind == never.Event && subject != "" && (never.Subject == "" || never.Subject == subject)
		return isForbidden && s.count > len(s.times) && s.times[0].Before(c.end) && s.times[len(s.times)-1].After(c.end)
	})
}

// explainTimingMismatch returns a hint that names the setting that would explain an early or late event, with the range of values
// that fit the observation.
func (c *timelineComparison) explainTimingMismatch(e, cause *TimelineEntry, row ReportRow) string {
	observed, tolerance := time.Duration(*row.Observed), time.Duration(*row.Tolerance)
	setting := ""
	switch {
	case e.Event == reasonTaintEviction && cause != nil && cause.Event == reasonNodeNotReady:
		return fmt.Sprintf("the pods' tolerationSeconds is about %.0f, but the scenario implies %.0f; the default comes "+
			"from kube-apiserver's default-unreachable-toleration-seconds", observed.Seconds(), e.ExpectedDelay.Seconds())
	case e.Event == reasonNodeNotReady && (cause == nil || cause.Event == reasonLeaderElection):
		setting = gracePeriodFlag
	case e.Event == reasonLeaderElection && cause == nil:
		setting = leaseDurationFlag
	default:
		return ""
	}
	assumed, known := c.Settings[setting]
	fits := assumed + observed - *e.ExpectedDelay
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
