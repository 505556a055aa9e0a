package experiment

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// Timeline describes the Events and probe results expected from a real cluster. Users may edit a generated timeline or
// write their own.
type Timeline struct {
	FormatVersion     int    `yaml:"timeline" must:"be there"`
	Scenario          string `yaml:"scenario"`
	KubernetesVersion string `yaml:"kubernetes"`
	Seeds             int    `yaml:"seeds"`
	// settings of the simulated cluster, used to explain differences
	Settings map[string]time.Duration `yaml:"settings"`
	Machines []string                 `yaml:"machines"`
	// each is namespace/name; Events of other workloads are ignored
	Workloads         []string         `yaml:"workloads"`
	Steps             []Step           `yaml:"steps" must:"be there"`
	ForbiddenEvents   []ForbiddenEvent `yaml:"never"`
	IgnoreEventsAfter *time.Duration   `yaml:"ends"` // time since the first step after which Events are ignored
}

// Step is a fault or another cluster-changing scenario step, together with what is expected to happen before the next
// step.
type Step struct {
	ID        string        `yaml:"id" must:"be there"` // the ID used in the experiment log, such as "fault 1" or "step 3"
	Command   string        `yaml:"run"`
	At        time.Duration `yaml:"at"`        // time since the first step; used only if no log records this step
	Tolerance time.Duration `yaml:"tolerance"` // the allowed deviation from At
	// how long after the step probe results are evaluated; nil means until the next step
	ProbeWindow *time.Duration  `yaml:"probed"`
	Expect      []TimelineEntry `yaml:"expect"`
}

// TimelineEntry is one expectation in a timeline: either the first Event of a kind after a step, or a probe metric.
type TimelineEntry struct {
	ID            string         `yaml:"id"`
	Event         string         `yaml:"event"`
	Subject       string         `yaml:"of"`
	AfterEntryID  string         `yaml:"after"` // the entry from which ExpectedDelay is measured; empty means the step
	ExpectedDelay *time.Duration `yaml:"in"`    // the expected delay; nil means any time
	Probe         string         `yaml:"probe"`
	Metric        string         `yaml:"figure" oneof:"longestOutage|lastFailure|p50Rise|p90Rise"`
	ExpectedValue *time.Duration `yaml:"is"`
	Tolerance     *time.Duration `yaml:"tolerance"`
	Optional      bool           `yaml:"optional"`
	MayRepeat     bool           `yaml:"repeats"` // the node may become NotReady, or the Lease change its holder, more than once
}

// ForbiddenEvent is an Event that must not occur unless a timeline entry expects it.
type ForbiddenEvent struct {
	Event   string `yaml:"event" must:"be there"`
	Subject string `yaml:"of"` // the event's subject; empty matches any subject
}

// These marker lines enclose the timeline in the comments of a script or manifest file.
const (
	timelineStartMarker = "# ---- expected timeline ----"
	timelineEndMarker   = "# ---- end of the expected timeline ----"
)

// faultTargetPrefix begins a subject such as "target of fault 1", which stands for whichever machine that fault hits. The prefix is part
// of the timeline file format.
const faultTargetPrefix = "target of "

var subjectPattern = regexp.MustCompile(`^(node/[^/ ]+|lease/[^/ ]+|workload/[^/ ]+/[^/ ]+|` + faultTargetPrefix + `fault \d+)$`)

// ReadTimeline parses a timeline that is either embedded in the comments of an experiment script or given as a
// standalone YAML file.
func ReadTimeline(file string, data []byte) (*Timeline, error) {
	text, embedded := extractTimeline(string(data))
	if !embedded && !regexp.MustCompile(`\btimeline"?:`).MatchString(text) {
		return nil, fmt.Errorf("%s has no expected timeline; want what ksim run --experiment has written, or a YAML "+
			"file that begins with timeline: 1", file)
	}
	problems := &source.Problems{File: file, ExpectedContent: "a timeline"}
	t, d := &Timeline{}, source.NewDecoder(problems)
	if root := source.Parse([]byte(text), problems); root != nil {
		d.Decode(root, t)
	}
	if problems.Err() == nil {
		t.validate(d)
	}
	return t, problems.Err()
}

// extractTimeline returns the timeline embedded in a document's comments. Line and column positions are preserved for
// error messages.
func extractTimeline(document string) (text string, found bool) {
	var b strings.Builder
	inside := false
	for line := range strings.Lines(document) {
		switch mark := strings.TrimSpace(line); {
		case mark == timelineStartMarker || mark == timelineEndMarker:
			inside, found = mark == timelineStartMarker, true
			line = "\n"
		case inside:
			line = strings.Replace(line, "#", " ", 1)
		default:
			line = "\n"
		}
		b.WriteString(line)
	}
	if !found {
		return document, false
	}
	return b.String(), true
}

// whyNeverMatches says why a forbidden event could not be found even if it happened, so that its entry would always hold. It returns "" if
// the entry's subject is plausible.
func (t *Timeline) whyNeverMatches(never ForbiddenEvent) string {
	if !subjectPattern.MatchString(never.Subject) || eventKindIndex(never.Event) < 0 {
		return "" // the subject is empty, or the entry is invalid for another reason
	}
	kind, name, _ := strings.Cut(never.Subject, "/")
	switch {
	case concernsOnlyWorkloads(never.Event) && kind != "workload":
		return never.Event + " happens to pods; want workload/NAMESPACE/NAME"
	case concernsOnlyNodes(never.Event) && kind == "workload":
		return never.Event + " happens to nodes; want node/NAME or target of fault N"
	case (never.Event == reasonLeaderElection) != (kind == "lease"):
		return "a Lease has only the event LeaderElection, and nothing else has that event"
	case slices.ContainsFunc(t.entries(), func(e *TimelineEntry) bool { return e.Subject == never.Subject }):
		return ""
	case kind == "node" && len(t.Machines) > 0 && !slices.Contains(t.Machines, name):
		return fmt.Sprintf("no machine %q%s; want a name from the list under machines", name, source.SuggestClosestWord(name, t.Machines))
	case kind == "workload" && len(t.Workloads) > 0 && !slices.Contains(t.Workloads, name):
		return fmt.Sprintf("no workload %q%s; want a name from the list under workloads", name, source.SuggestClosestWord(name, t.Workloads))
	}
	return ""
}

// validate reports the timeline errors that decoding alone does not catch.
func (t *Timeline) validate(d *source.Decoder) {
	refuse := func(invalid bool, at any, format string, args ...any) {
		if invalid {
			d.Problems.AddAt(d.NodeOf(at), format, args...)
		}
	}
	checkEvent := func(event, of *string) {
		refuse(eventKindIndex(*event) < 0, event, "event: unknown event %q%s; allowed: %s", *event,
			source.SuggestClosestWord(*event, eventKindNames()), strings.Join(eventKindNames(), ", "))
		refuse(*of != "" && !subjectPattern.MatchString(*of), of,
			"of: %q, want node/NAME, lease/NAME, workload/NAMESPACE/NAME or target of fault N", *of)
		lease, isLease := strings.CutPrefix(*of, "lease/")
		refuse(isLease && !isComponentLease(lease), of, "of: %q is not compared; allowed: lease/kube-controller-manager, lease/kube-scheduler", *of)
	}
	refuse(t.FormatVersion != 1, &t.FormatVersion, "timeline: %d, want 1", t.FormatVersion)
	refuse(len(t.Steps) == 0, &t.Steps, "steps: none, want at least one")
	var steps, ids []string
	for i := range t.Steps {
		s := &t.Steps[i]
		refuse(slices.Contains(steps, s.ID), &s.ID, "id: another step is called %q, too", s.ID)
		refuse(i == 0 && s.At != 0, &s.At, "at: the first step is time zero; want 0s")
		refuse(i > 0 && s.At <= t.Steps[max(i-1, 0)].At, s, "at: want a later time than the previous step's")
		steps = append(steps, s.ID)
		for j := range s.Expect {
			if e := &s.Expect[j]; e.ID != "" && e.Event != "" {
				refuse(slices.Contains(ids, e.ID), &e.ID, "id: another entry is called %q, too", e.ID)
				ids = append(ids, e.ID)
			}
		}
	}
	for _, e := range t.entries() {
		event := e.Event != "" && e.Subject != "" && e.Probe == "" && e.Metric == "" && e.ExpectedValue == nil
		probe := e.Probe != "" && e.Metric != "" && e.ExpectedValue != nil && e.Event+e.Subject+e.AfterEntryID == "" && e.ExpectedDelay == nil
		refuse(!event && !probe, e, "want either {event, of, after, in, tolerance} or {probe, figure, is, tolerance}")
		if event {
			checkEvent(&e.Event, &e.Subject)
		}
		refuse(probe && e.MayRepeat, &e.MayRepeat, "repeats: only an event can repeat; leave it out of a probe's entry")
		refuse((e.ExpectedDelay != nil || e.ExpectedValue != nil) != (e.Tolerance != nil), e,
			"a time and its tolerance must be given together")
		refuse(e.AfterEntryID != "" && (e.AfterEntryID == e.ID || !slices.Contains(ids, e.AfterEntryID)), &e.AfterEntryID,
			"after: no other event has the id %q", e.AfterEntryID)
	}
	for i := range t.ForbiddenEvents {
		never := &t.ForbiddenEvents[i]
		checkEvent(&never.Event, &never.Subject)
		why := t.whyNeverMatches(*never)
		refuse(why != "", &never.Subject, "of: %s", why)
	}
	for i, name := range t.Workloads {
		refuse(!subjectPattern.MatchString("workload/"+name), &t.Workloads[i], "workloads: %q, want NAMESPACE/NAME", name)
	}
}

// entries returns the entries of all steps.
func (t *Timeline) entries() (all []*TimelineEntry) {
	for i := range t.Steps {
		for j := range t.Steps[i].Expect {
			all = append(all, &t.Steps[i].Expect[j])
		}
	}
	return all
}

const timelineLegendText = `
# An entry is the first such event after its step. "in" counts from the entry that "after" names, or else from
# the step. Each tolerance is half the spread over %d seeds, rounded up to 100ms, plus the resolution of the
# measurement: 1s for the timestamps of events, a probe's interval for its outages, 100ms for its percentiles.
# Optional events came with some seeds only; Starting is always optional, and has no time.
# The events under "never" must not happen, except as an entry expects them. You may edit all of this.
`

// renderAsComments renders the timeline as a block of comment lines.
func (t *Timeline) renderAsComments() string {
	var b strings.Builder
	writeLine := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	fmt.Fprintf(&b, timelineLegendText[1:], t.Seeds)
	writeLine("timeline: %d\nscenario: %q\nkubernetes: %s\nseeds: %d", t.FormatVersion, t.Scenario, t.KubernetesVersion, t.Seeds)
	var settings []any
	for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
		settings = append(settings, name, t.Settings[name])
	}
	writeLine("settings: %s\nmachines: [%s]", formatYAMLFlowMapping(settings...), strings.Join(t.Machines, ", "))
	writeLine("workloads: [%s]\nsteps:", strings.Join(t.Workloads, ", "))
	for _, s := range t.Steps {
		writeLine("  - id: %s\n    run: %s\n    at: %s", s.ID, strconv.Quote(s.Command), scenario.FormatDuration(s.At))
		if s.Tolerance > 0 {
			writeLine("    tolerance: %s", scenario.FormatDuration(s.Tolerance))
		}
		if s.ProbeWindow != nil {
			writeLine("    probed: %s", scenario.FormatDuration(*s.ProbeWindow))
		}
		if len(s.Expect) > 0 {
			writeLine("    expect:")
		}
		for _, e := range s.Expect {
			writeLine("      - %s", formatYAMLFlowMapping("id", e.ID, "event", e.Event, "of", e.Subject, "after", e.AfterEntryID, "in", e.ExpectedDelay, "probe",
				e.Probe, "figure", e.Metric, "is", e.ExpectedValue, "tolerance", e.Tolerance, "optional", e.Optional, "repeats", e.MayRepeat))
		}
	}
	writeLine("never:")
	for _, n := range t.ForbiddenEvents {
		writeLine("  - %s", formatYAMLFlowMapping("event", n.Event, "of", n.Subject))
	}
	writeLine("ends: %s", scenario.FormatDuration(*t.IgnoreEventsAfter))
	return timelineStartMarker + "\n" + commentOut(b.String()) + timelineEndMarker + "\n"
}

// formatYAMLFlowMapping formats key-value pairs as a single-line YAML flow mapping, omitting unset values.
func formatYAMLFlowMapping(pairs ...any) string {
	var fields []string
	for pair := range slices.Chunk(pairs, 2) {
		value := pair[1]
		if d, is := value.(*time.Duration); is {
			value = ""
			if d != nil {
				value = *d
			}
		}
		if d, is := value.(time.Duration); is {
			value = scenario.FormatDuration(d)
		}
		if value != "" && value != false {
			fields = append(fields, fmt.Sprintf("%s: %v", pair[0], value))
		}
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// commentOut turns each line of text into a bash or YAML comment.
func commentOut(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(strings.TrimSpace("# "+line) + "\n")
	}
	return b.String()
}
