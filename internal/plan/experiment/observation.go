package experiment

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// Observation holds the Events, step times and probe results collected from a real or simulated cluster.
type Observation struct {
	events         []*eventSeries
	eventsByName   map[string]*eventSeries
	stepRecords    map[string]*performedStep // keyed by step ID
	samplesByProbe map[string][]probeSample  // keyed by probe name
	machineAliases map[string]string         // maps real machine names to the names used in the timeline
	abortedAt      time.Time                 // when the experiment script was aborted; zero if it was not
	watchErrors    []string                  // the messages with which watches of events have ended
	hasEvents      bool                      // true if an events file was read, even one with an empty list
}

// NewObservation returns an empty observation.
func NewObservation() *Observation {
	return &Observation{eventsByName: map[string]*eventSeries{}, stepRecords: map[string]*performedStep{}, samplesByProbe: map[string][]probeSample{},
		machineAliases: map[string]string{}}
}

type objectRef struct{ Kind, Namespace, Name string }

// eventSeries represents one Event object. Kubernetes counts repeated occurrences in a single Event and keeps only the
// first and the last timestamp.
type eventSeries struct {
	kind              string
	object            objectRef
	times             []time.Time // the known occurrence times, in order
	count             int
	hasSubsecondTimes bool // true if the times have sub-second precision
}

// performedStep records when a step was performed and which machines it affected.
type performedStep struct {
	at         time.Time
	machines   []string
	sourceFile string // the log file that recorded the step
}

// probeSample is the result of one probe request.
type probeSample struct {
	sent    time.Time
	latency time.Duration
	ok      bool
}

// eventDocument decodes any form in which kubectl prints Events: a list, a watch event, or a single core/v1 or
// events.k8s.io Event.
type eventDocument struct {
	Kind     string
	Items    []eventDocument
	Object   *eventDocument
	Metadata struct {
		Namespace, Name, UID string
		CreationTimestamp    time.Time
	}
	InvolvedObject, Regarding                         objectRef
	Reason, Message, Note                             string
	Source, DeprecatedSource                          struct{ Component string }
	ReportingComponent, ReportingController           string
	EventTime, FirstTimestamp, LastTimestamp          time.Time
	DeprecatedFirstTimestamp, DeprecatedLastTimestamp time.Time
	Count, DeprecatedCount                            int
	Series                                            struct {
		Count            int
		LastObservedTime time.Time
	}
}

const inputFormatHint = "want what kubectl get events -A -o json prints, or a probe log"

// logStartPattern recognizes an experiment log: its first non-comment line starts with a timestamp.
var logStartPattern = regexp.MustCompile(`^(\s*#.*\n)*\s*\d`)

// Read parses data, which is either kubectl's Event output or an experiment log, and adds it to the observation. file
// is used in error messages.
func (o *Observation) Read(file string, data []byte) error {
	if logStartPattern.Match(data) {
		return o.readLog(file, string(data))
	}
	decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), 4096)
	for read := 0; ; {
		var raw json.RawMessage
		err := decoder.Decode(&raw)
		switch {
		case errors.Is(err, io.EOF) && read > 0:
			o.hasEvents = true
			return nil
		case errors.Is(err, io.EOF):
			err = errors.New("it is empty")
		case err == nil && (len(raw) == 0 || string(raw) == "null"):
			continue
		case err == nil:
			err = o.addJSON(raw)
		}
		read++
		if err != nil {
			return fmt.Errorf("%s: document %d: %w; %s", file, read, err, inputFormatHint)
		}
	}
}

func (o *Observation) addJSON(raw []byte) error {
	var d eventDocument
	var into any = &d
	if raw[0] == '[' {
		d.Kind, into = "List", &d.Items
	} else if raw[0] != '{' {
		return errors.New("it is text, not an object")
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return err
	}
	return o.addEventDocument(&d)
}

func (o *Observation) addEventDocument(d *eventDocument) error {
	if d.Object != nil {
		return o.addEventDocument(d.Object)
	}
	if d.Items != nil || d.Kind == "List" || d.Kind == "EventList" {
		for i := range d.Items {
			if err := o.addEventDocument(&d.Items[i]); err != nil {
				return fmt.Errorf("item %d: %w", i+1, err)
			}
		}
		return nil
	}
	if d.Kind == "Status" { // kubectl prints this among the Events when its watch fails.
		o.watchErrors = append(o.watchErrors, d.Message)
		return nil
	}
	about := cmp.Or(d.InvolvedObject, d.Regarding)
	if about.Name == "" || d.Kind != "" && d.Kind != "Event" {
		return fmt.Errorf("this %s is not an Event", cmp.Or(d.Kind, "object"))
	}
	last := cmp.Or(d.Series.LastObservedTime, d.LastTimestamp, d.DeprecatedLastTimestamp)
	first := cmp.Or(d.EventTime, d.FirstTimestamp, d.DeprecatedFirstTimestamp, last, d.Metadata.CreationTimestamp)
	if first.IsZero() {
		return fmt.Errorf("the event %s of %s has no time", d.Reason, about.Name)
	}
	about.Namespace = cmp.Or(about.Namespace, d.Metadata.Namespace, "default")
	s := eventSeries{object: about, times: []time.Time{first}, count: max(d.Count, d.DeprecatedCount, d.Series.Count, 1),
		hasSubsecondTimes: first.Nanosecond() != 0, kind: eventName(d.Reason, cmp.Or(d.Message, d.Note),
			cmp.Or(d.Source.Component, d.DeprecatedSource.Component, d.ReportingComponent, d.ReportingController))}
	if last.Sub(first) >= timestampResolution {
		s.times = append(s.times, last)
	}
	o.mergeEvent(fmt.Sprint(d.Metadata.Name, d.Reason, about, first), s)
	return nil
}

// mergeEvent adds one version of an Event object, combining it with any earlier versions of the same name.
func (o *Observation) mergeEvent(name string, s eventSeries) {
	switch known := o.eventsByName[name]; {
	case s.kind == "":
	case known == nil:
		o.eventsByName[name], o.events = &s, append(o.events, &s)
	default:
		known.count, known.times = max(known.count, s.count), append(known.times, s.times...)
		slices.SortFunc(known.times, time.Time.Compare)
		known.times = slices.CompactFunc(known.times, time.Time.Equal)
	}
}

// maxLogDelay is how much later than a step its line in a log may be written. A heuristic: the script logs the start of a machine only when
// ssh works, and people who write a log by hand are late, too.
const maxLogDelay = time.Minute

// maxFaultLogSpread is how far apart the lines about one fault may be. A heuristic: the machines that it starts boot within this time.
const maxFaultLogSpread = 10 * time.Minute

// recordStep records when a step was performed. If the step is recorded several times, as for each machine that it starts, the earliest
// time is kept. It returns an error if the records are so far apart that they must belong to different runs.
func (o *Observation) recordStep(id string, m performedStep) error {
	if known := o.stepRecords[id]; known != nil {
		limit := maxLogDelay
		if strings.HasPrefix(id, "fault ") {
			limit = maxFaultLogSpread
		}
		if m.at.Sub(known.at).Abs() > limit {
			return fmt.Errorf("%s already has the step %q, at %s; want the log of a single run", known.sourceFile, id,
				known.at.UTC().Format(time.RFC3339))
		}
		m.machines = append(m.machines, known.machines...)
		if known.at.Before(m.at) {
			m.at, m.sourceFile = known.at, known.sourceFile
		}
	}
	o.stepRecords[id] = &m
	return nil
}

// ParseTime parses a Unix timestamp in seconds, such as 1773478920.25, or an RFC 3339 time, such as
// 2026-03-14T09:02:00Z.
func ParseTime(text string) (time.Time, error) {
	if since, err := time.ParseDuration(text + "s"); err == nil && !strings.ContainsAny(text, "hmnu") {
		return time.Unix(0, 0).Add(since).UTC(), nil
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return at, fmt.Errorf("%q is not a time; want 2026-03-14T09:02:00Z, or seconds since 1970", text)
	}
	return at, nil
}

func (o *Observation) readLog(file, text string) error {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 0 {
			if err := o.readLine(file, words); err != nil {
				return fmt.Errorf("%s:%d: %w", file, i+1, err)
			}
		}
	}
	return nil
}

func (o *Observation) readLine(file string, words []string) error {
	at, err := ParseTime(words[0])
	if err != nil {
		return err
	}
	switch n := len(words); {
	case n == 5 && words[1] == "probe" && (words[3] == "ok" || words[3] == "failed"):
		took, err := time.ParseDuration(words[4] + "s")
		if err != nil {
			return fmt.Errorf("%q is not a number of seconds", words[4])
		}
		o.samplesByProbe[words[2]] = append(o.samplesByProbe[words[2]], probeSample{at, took, words[3] == "ok"})
	case n == 2 && words[1] == "aborted":
		o.abortedAt = at
	case n == 4 && words[1] == "machine":
		o.machineAliases[words[3]] = words[2]
	case n >= 3 && (words[1] == "fault" || words[1] == "step") && isNumber(words[2]):
		return o.recordStep(words[1]+" "+words[2], performedStep{at, words[3:], file})
	default:
		return fmt.Errorf("%q; want a time and then one of: probe NAME ok|failed SECONDS, fault N [HOST...], step N, "+
			"machine NAME HOST, aborted", strings.Join(words, " "))
	}
	return nil
}

func isNumber(word string) bool {
	_, err := strconv.Atoi(word)
	return err == nil
}

// timestampResolution is the precision of most Event timestamps.
const timestampResolution = time.Second

// stepTime is the time at which a step was performed in an observation.
type stepTime struct {
	at          time.Time
	uncertainty time.Duration // the maximum error of the step's time
}

// eventKey matches observed Events to timeline entries by step, event kind and subject.
type eventKey struct {
	step           int
	event, subject string
}

// eventTimes returns, for each step, event kind and subject, the times of such Events between that step and the next, in order.
// Events later than end are ignored.
func (o *Observation) eventTimes(n eventSubjectMapper, phases []stepTime, end time.Time) map[eventKey][]eventOccurrence {
	all := map[eventKey][]eventOccurrence{}
	for _, s := range o.events {
		of := n.subjectOf(s.object)
		for _, at := range s.times {
			k, latest := eventKey{-1, s.kind, of}, at
			if !s.hasSubsecondTimes {
				latest = at.Add(timestampResolution - 1)
			}
			for i, p := range phases {
				if !latest.Before(p.at.Add(-p.uncertainty)) && (k.step < 0 || p.at.After(phases[k.step].at)) {
					k.step = i
				}
			}
			if of != "" && k.step >= 0 && !at.After(end) {
				all[k] = append(all[k], eventOccurrence{at: at, object: s.object})
			}
		}
	}
	for _, occurrences := range all { // any order: each list is sorted by itself
		slices.SortStableFunc(occurrences, func(a, b eventOccurrence) int { return a.at.Compare(b.at) })
	}
	return all
}

// eventOccurrence is one time at which an Event happened to an object.
type eventOccurrence struct {
	at     time.Time
	object objectRef
}

// firstRecurrence returns when a node became NotReady, or a Lease got a new holder, for the second time. occurrences are the Events of
// one kind and subject, in order. It finds nothing for other kinds of Events, which repeat for each pod or retry.
func firstRecurrence(kind string, occurrences []eventOccurrence) (at time.Time, found bool) {
	first := map[objectRef]time.Time{} // a fault's target can be several nodes
	for _, e := range occurrences {
		if kind != reasonLeaderElection && (kind != reasonNodeNotReady || e.object.Kind != "Node") {
			continue
		}
		if earlier, seen := first[e.object]; !seen {
			first[e.object] = e.at
		} else if e.at.Sub(earlier) > timestampResolution { // two files may give one Event with different precision
			return e.at, true
		}
	}
	return time.Time{}, false
}

// Metrics computed from a probe's results in the period after a step.
const (
	metricLongestOutage = "longestOutage" // the longest gap between two successful responses
	metricLastFailure   = "lastFailure"   // time from the step until the last failed request was sent; 0 if no request failed
	metricP50Increase   = "p50Rise"       // increase in latency over the median latency before the first step
	metricP90Increase   = "p90Rise"
)

// probeMetrics computes the metrics of a probe between from and to. Latency percentiles are relative to the median
// latency before time zero, which cancels out the probe's own overhead. The percentiles are omitted if no request
// succeeded in either period, and the result is nil if no request was sent.
func (o *Observation) probeMetrics(probe string, zero, from, to time.Time) map[string]time.Duration {
	var during []time.Duration
	answers := []time.Time{from}
	ends := from
	failed := from
	for _, s := range o.samplesByProbe[probe] {
		answered := s.sent.Add(s.latency)
		ends = maxTime(ends, s.sent)
		switch {
		case s.ok && answered.After(from) && answered.Before(to):
			during, answers = append(during, s.latency), append(answers, answered)
		case !s.ok && s.sent.Before(to):
			failed = maxTime(failed, s.sent)
		}
	}
	if !ends.After(from) {
		return nil
	}
	if ends.After(to) {
		ends = to
	}
	answers = append(answers, ends)
	slices.SortFunc(answers, time.Time.Compare)
	figures := map[string]time.Duration{metricLongestOutage: 0, metricLastFailure: failed.Sub(from)}
	for i, at := range answers[1:] {
		figures[metricLongestOutage] = max(figures[metricLongestOutage], at.Sub(answers[i]))
	}
	if before := o.latenciesBefore(probe, zero); before != nil && during != nil {
		usual := percentile(before, 50)
		figures[metricP50Increase], figures[metricP90Increase] = max(percentile(during, 50)-usual, 0), max(percentile(during, 90)-usual, 0)
	}
	return figures
}

// hasRequestsBetween reports whether a probe sent any request between two times.
func (o *Observation) hasRequestsBetween(probe string, from, to time.Time) bool {
	return slices.ContainsFunc(o.samplesByProbe[probe], func(s probeSample) bool { return !s.sent.Before(from) && s.sent.Before(to) })
}

// probeLogEnd returns when a probe's last request ended, and whether that request failed.
func (o *Observation) probeLogEnd(probe string) (end time.Time, failed bool) {
	for _, s := range o.samplesByProbe[probe] {
		if answered := s.sent.Add(s.latency); answered.After(end) {
			end, failed = answered, !s.ok
		}
	}
	return end, failed
}

// logCoverage says how completely a probe's log covers an interval.
type logCoverage struct {
	// unobserved is the total length of the gaps: times in which no request was under way, although the probe's usual pace would have sent
	// several. That happens if the probe was started late, or its connection was lost for a while. Time after the log ends does not count.
	unobserved time.Duration
	// certainOutage is the longest time without a gap in which all requests failed.
	certainOutage time.Duration
}

// coverageOf examines a probe's log between from and to.
func (o *Observation) coverageOf(probe string, from, to time.Time) (coverage logCoverage) {
	const (
		minSamples = 10 // A heuristic: fewer requests do not show the probe's pace.
		minMissed  = 5  // A heuristic: a busy machine can delay a few requests.
	)
	samples := slices.Clone(o.samplesByProbe[probe])
	if len(samples) < minSamples {
		return coverage
	}
	slices.SortFunc(samples, func(a, b probeSample) int { return a.sent.Compare(b.sent) })
	var intervals []time.Duration
	for i, s := range samples[1:] {
		intervals = append(intervals, s.sent.Sub(samples[i].sent))
	}
	usualInterval := percentile(intervals, 50)
	observedUntil := from
	var failingSince time.Time // zero unless the previous request failed
	for _, s := range samples {
		if gap := minTime(s.sent, to).Sub(observedUntil); gap > max(minMissed*usualInterval, timestampResolution) {
			coverage.unobserved += gap
			failingSince = time.Time{}
		}
		observedUntil = maxTime(observedUntil, s.sent.Add(s.latency))
		if s.ok || s.sent.Before(from) || s.sent.After(to) {
			failingSince = time.Time{}
			continue
		}
		failingSince = cmp.Or(failingSince, s.sent)
		coverage.certainOutage = max(coverage.certainOutage, s.sent.Sub(failingSince))
	}
	return coverage
}

// latenciesBefore returns the latencies of a probe's requests that succeeded before a time.
func (o *Observation) latenciesBefore(probe string, t time.Time) []time.Duration {
	var latencies []time.Duration
	for _, s := range o.samplesByProbe[probe] {
		if s.ok && s.sent.Add(s.latency).Before(t) {
			latencies = append(latencies, s.latency)
		}
	}
	return latencies
}

func minTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// percentile returns the given percentile of values, or 0 if values is empty. It sorts values in place.
func percentile(values []time.Duration, percent int) time.Duration {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[(len(values)-1)*percent/100]
}
