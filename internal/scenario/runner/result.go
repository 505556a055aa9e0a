package runner

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim"
)

// Verdicts of a run or an expectation.
const (
	VerdictPass = "pass"
	VerdictFail = "fail"
	// VerdictUndecided is the verdict of an expectation that was still pending when the run was stopped early, and of a run
	// that was interrupted or whose expectations are not checked.
	VerdictUndecided = "open"
)

// Result is the outcome of a scenario run. Its JSON form is the output of "ksim run -o json".
type Result struct {
	Scenario       string               `json:"scenario"`
	Seed           uint64               `json:"seed"`
	Kubernetes     string               `json:"kubernetes"`
	Duration       Seconds              `json:"duration"`
	Verdict        string               `json:"verdict"`
	Interrupted    bool                 `json:"interrupted,omitempty"` // the run was stopped at Duration, before its end
	Digest         string               `json:"digest"`
	Steps          []StepResult         `json:"steps"`
	Expectations   []ExpectationResult  `json:"expectations"`
	Traffic        []TrafficResult      `json:"traffic"`
	Guidance       []GuidelineViolation `json:"guidance,omitempty"`
	MissingPods    []MissingPods        `json:"missingPods,omitempty"`   // the workloads that lacked pods at time zero
	StartupBacklog []string             `json:"backlog,omitempty"`       // other warnings about time zero, such as outdated endpoints
	Unschedulable  []MissingPods        `json:"unschedulable,omitempty"` // the workloads with pods for which no node was found at time zero
	Unmodeled      []Notice             `json:"unmodelled"`
	Events         []TraceEventJSON     `json:"events,omitzero"` // nil only in a copy whose events are written separately
	// LastFaultEnd is when the last reboot or pause is scheduled to end, which may be after the run.
	LastFaultEnd time.Duration `json:"-"`
	// LastSleepEnd is when the last long sleep command that a step was still running would have ended, or 0 if there was none.
	LastSleepEnd time.Duration `json:"-"`
	// ScheduledShutdowns names the machines that still had a shutdown pending when the run ended.
	ScheduledShutdowns []string `json:"-"`
	// LaggingNodes holds the Nodes whose conditions were about to change when the run ended.
	LaggingNodes LaggingNodes `json:"-"`
	// SetupError is a *ClusterNotReadyError or *ManifestsRejectedError if the run could not start, and nil otherwise.
	SetupError error `json:"-"`
}

// Seconds is a virtual time or duration that is encoded in JSON as a number of seconds, with microsecond precision.
type Seconds time.Duration

// MarshalJSON encodes the duration as seconds with one to six decimal places.
func (s Seconds) MarshalJSON() ([]byte, error) {
	text := fmt.Sprintf("%.6f", time.Duration(s).Round(time.Microsecond).Seconds())
	for text[len(text)-1] == '0' && text[len(text)-2] != '.' {
		text = text[:len(text)-1]
	}
	if text == "-0.0" {
		text = "0.0"
	}
	return []byte(text), nil
}

// UnmarshalJSON decodes a duration from a JSON number of seconds.
func (s *Seconds) UnmarshalJSON(text []byte) error {
	d, err := time.ParseDuration(string(text) + "s")
	*s = Seconds(d)
	return err
}

// newStructWithSeconds returns a new struct like those of type t, but with Seconds in place of each time.Duration, and without methods.
func newStructWithSeconds(t reflect.Type) reflect.Value {
	fields := reflect.VisibleFields(t)
	for i := range fields {
		if fields[i].Type == reflect.TypeFor[time.Duration]() {
			fields[i].Type = reflect.TypeFor[Seconds]()
		}
	}
	return reflect.New(reflect.StructOf(fields)).Elem()
}

// copyFields copies one struct's fields to another by index, converting their types.
func copyFields(to, from reflect.Value) {
	for i := range to.NumField() {
		field := to.Field(i)
		field.Set(from.Field(i).Convert(field.Type()))
		// JSON encoding replaces invalid UTF-8 with U+FFFD. Doing that up front makes the output identical after a round trip.
		if field.Kind() == reflect.String {
			field.SetString(string([]rune(field.String())))
		}
	}
}

// unmarshalSecondsAsDurations is the inverse of marshalDurationsAsSeconds. v is a pointer to the struct.
func unmarshalSecondsAsDurations(text []byte, v any) error {
	to := reflect.ValueOf(v).Elem()
	from := newStructWithSeconds(to.Type())
	if err := json.Unmarshal(text, from.Addr().Interface()); err != nil {
		return err
	}
	copyFields(to, from)
	return nil
}

// marshalDurationsAsSeconds encodes a struct as JSON, with each time.Duration field written as a number of seconds.
func marshalDurationsAsSeconds(v any) ([]byte, error) {
	to := newStructWithSeconds(reflect.TypeOf(v))
	copyFields(to, reflect.ValueOf(v))
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // leave HTML escaping to the outer encoder
	err := encoder.Encode(to.Interface())
	return text.Bytes(), err
}

// StepResult is the outcome of one executed scenario step.
type StepResult struct {
	Name     string        `json:"name"`
	T        time.Duration `json:"t"`
	Command  string        `json:"command" text:"lines"`
	ExitCode int           `json:"exit"` // exit status; -1 if the step was still running when the run ended
	Stdout   string        `json:"stdout" text:"lines"`
	Stderr   string        `json:"stderr" text:"lines"`
	// TerminalOutput holds the terminal output of each command in the script, with stdout and stderr interleaved in time order.
	TerminalOutput []string `json:"-" text:"lines"`
	// LineTimes holds the kernel time at which each line of TerminalOutput was printed, up to the end of the step.
	LineTimes []sim.Time `json:"-"`
	// Event is the step's event in the trace. EndedAt is the scenario time at which the step finished.
	Event   sim.EventID   `json:"-"`
	EndedAt time.Duration `json:"-"`
	Failed  string        `json:"-"` // why the step did not behave as expected; empty if it did
	// FailedCommands are the top-level commands of the script whose exit status was not 0.
	FailedCommands []string `json:"-"`
	// Line is the step's line number in the scenario file. It identifies the step across runs with different settings.
	Line int `json:"-"`
	// Index is the step's position in the scenario's list of steps. Unlike its name and its line, it is unique.
	Index int `json:"-"`
}

// MarshalJSON encodes the step result with its times in seconds.
func (s StepResult) MarshalJSON() ([]byte, error) { return marshalDurationsAsSeconds(s) }

// UnmarshalJSON decodes what MarshalJSON has encoded.
func (s *StepResult) UnmarshalJSON(text []byte) error { return unmarshalSecondsAsDurations(text, s) }

// FirstLine returns the first line of the step's command.
func (s *StepResult) FirstLine() string { return scenario.FirstLine(s.Command) }

// Headline returns the step's name for use as a heading, or "" if the name is just the first line of its command.
func (s *StepResult) Headline() string {
	if s.Name == strings.ReplaceAll(s.FirstLine(), "\t", " ") {
		return ""
	}
	return s.Name
}

// ExpectationResult is the outcome of one expectation.
type ExpectationResult struct {
	Name    string        `json:"name"`
	Verdict string        `json:"verdict"`
	T       time.Duration `json:"t"` // the scenario time at which the expectation was decided
	Detail  string        `json:"detail"`
	// IsMeasurement is true if T is a measured value: the time at which an "eventually" condition became true.
	IsMeasurement bool `json:"-"`
	// StepsStarted is the number of steps that had started when a state change decided the expectation, or 0.
	StepsStarted int `json:"-"`
	// PassDetailSuffix is the part at the end of Detail that shows the observed value of a passing condition. Reports may omit it.
	PassDetailSuffix string `json:"-"`
	// Caveat says why a pass proves nothing: the condition of a "never" could not be evaluated at any time. Detail includes it.
	Caveat string `json:"-"`
	// ObservedState describes the actual cluster state when a drill's expectation failed. It is empty if Detail already explains
	// the failure. For a failed step, it says why the step failed, without the time that Detail gives.
	ObservedState string `json:"-"`
	// FailedLine describes the script line at which an examiner's step failed, for the drill's author. It is empty for other failures.
	FailedLine string `json:"-"`
	// Event is the trace event that made the condition true, if Options.TraceCauses is set. It is 0 if the condition held
	// from the start or does not hold.
	Event sim.EventID `json:"-"`
	// Workload is the object that a generated expectation has checked, such as deployment/NAMESPACE/NAME. It is empty for a scenario's own
	// expectations, and if the object does not exist.
	Workload string `json:"-"`
	// FailedStep is the name of the step whose failure this result reports, or "" if the result is an expectation's. Detail is
	// also in that step's Failed field.
	FailedStep string `json:"-"`
	// FailedStepIndex is the StepResult.Index of the step named by FailedStep. If the step never started, no StepResult has that index.
	FailedStepIndex int `json:"-"`
}

// MarshalJSON encodes the expectation result with its time in seconds.
func (e ExpectationResult) MarshalJSON() ([]byte, error) { return marshalDurationsAsSeconds(e) }

// UnmarshalJSON decodes what MarshalJSON has encoded.
func (e *ExpectationResult) UnmarshalJSON(text []byte) error {
	return unmarshalSecondsAsDurations(text, e)
}

// Evidence returns Detail without the PassDetailSuffix suffix.
func (e *ExpectationResult) Evidence() string {
	return strings.TrimSuffix(e.Detail, e.PassDetailSuffix)
}

// TrafficResult holds the request counts, latencies and outages that one probe observed.
type TrafficResult struct {
	Name            string           `json:"name"`
	OK              int              `json:"ok"`
	Failed          int              `json:"failed"`
	LateRequests    int              `json:"late"`          // number of successful requests that took longer than LateThreshold
	LongestOutage   time.Duration    `json:"longestOutage"` // the longest gap between successes; 0 without an outage
	P50             time.Duration    `json:"p50"`           // latency percentiles cover successful requests only; 0 if there were none
	P90             time.Duration    `json:"p90"`
	P99             time.Duration    `json:"p99"`
	Max             time.Duration    `json:"max"`
	Latencies       LatencyHistogram `json:"-" text:"-"` // the histogram from which the percentiles are computed
	Service         string           `json:"-"`          // the probed Service; empty for an API probe
	APIRequestKind  string           `json:"-"`          // the kind of API probe: write, read, repair, schedule or heartbeat
	From            string           `json:"-"`          // the machine that sends the requests
	RequestInterval time.Duration    `json:"-"`          // the interval between requests
	LateThreshold   time.Duration    `json:"-"`          // how long a request may take before it counts as late
	Outages         []Outage         `json:"-"`          // the intervals during which requests failed

	// LongestOutageGoesOn is true if the longest outage was still ongoing when the run ended.
	LongestOutageGoesOn bool `json:"longestOutageGoesOn,omitempty"`
	// LongestObservedOutage is LongestOutage without the time in which the probe's machine was off or paused. It is set only in
	// machine-readable output, and only if the two differ.
	LongestObservedOutage *Seconds `json:"longestObservedOutage,omitempty"`

	StartAt      time.Duration         `json:"-"`          // when the probe begins to send
	Requests     []Request             `json:"-" text:"-"` // all requests in the order of sending; shared with the run
	FailureKinds []RequestFailureGroup `json:"-"`          // the distinct errors that Request.Failure refers to; their counts are unset
}

// MarshalJSON encodes the probe result with its times in seconds.
func (t TrafficResult) MarshalJSON() ([]byte, error) { return marshalDurationsAsSeconds(t) }

// UnmarshalJSON decodes what MarshalJSON has encoded.
func (t *TrafficResult) UnmarshalJSON(text []byte) error { return unmarshalSecondsAsDurations(text, t) }

// Outage is an interval during which some or all of a probe's requests failed.
type Outage struct {
	From time.Duration // when the first failed request was sent
	// To is the send time of the first successful request after the outage. If Ongoing is true, the outage did not end and To is the
	// end of the run.
	To           time.Duration
	Ongoing      bool
	Sent, Failed int
	LongestGap   time.Duration         // the longest time between two successful responses
	Failures     []RequestFailureGroup // the kinds of failure, in order of first occurrence
	PerSecond    []RequestCounts       // request counts for each second since From

	startCause, endCause    sim.EventID // the trace events that caused the outage to start and to end
	lastFailureCause        sim.EventID // the trace event that caused the last failure
	lastFailureSentAt       time.Duration
	beganWithStaleProxyRule bool          // whether an outdated kube-proxy rule caused the first failure
	endObservedAt           time.Duration // arrival time of the response that ended the outage

	// answeredAt is when the request sent at To succeeded, capped at defaultSlowThreshold after To. It is 0 if no request was sent at To.
	answeredAt time.Duration
}

// End returns the time at which requests succeeded again, or the end of the run if the outage is ongoing.
func (o *Outage) End() time.Duration { return max(o.To, o.answeredAt) }

// RequestCounts holds how many requests a probe sent during one second, and how many of them failed.
type RequestCounts struct {
	Sent, Failed uint16
	Cause        sim.EventID // the trace event that caused the last failure
}

// RequestFailureGroup counts the requests that failed with the same error against the same machine.
type RequestFailureGroup struct {
	What    string // the error, such as "connection refused"
	Machine string // the machine that the requests were sent to; empty if unknown or irrelevant
	Count   int

	// ClientError is the error as the client saw it: What without the cause that the simulator adds.
	ClientError string
}

// bucketIndex returns the index in PerSecond for the given time, or the last index if the time is later.
func (o *Outage) bucketIndex(at time.Duration) int {
	return min(int((at-o.From)/time.Second), len(o.PerSecond)-1)
}

// IsFailingAt reports whether any request failed from shortly before the given time until the end of the outage. A slow response can keep
// an outage open long after its last failure.
func (o *Outage) IsFailingAt(at time.Duration) bool {
	// How far back to look for failed requests. A heuristic: someone watching still perceives such a failure as current.
	const lately = 10 * time.Second
	_, failed := o.CountRequestsBetween(at-lately, o.To)
	return failed > 0
}

// CauseAt returns the trace event that caused the last failure up to the given time, or 0 if it is unknown.
func (o *Outage) CauseAt(at time.Duration) sim.EventID {
	for i := o.bucketIndex(at); i >= 0; i-- {
		if o.PerSecond[i].Failed > 0 {
			return o.PerSecond[i].Cause
		}
	}
	return 0
}

// CountRequestsBetween returns how many requests were sent between two times and how many of them failed, at a granularity of
// one second.
func (o *Outage) CountRequestsBetween(from, to time.Duration) (sent, failed int) {
	for i := int(max(from-o.From, 0) / time.Second); i <= o.bucketIndex(max(to, o.From)); i++ {
		sent, failed = sent+int(o.PerSecond[i].Sent), failed+int(o.PerSecond[i].Failed)
	}
	return sent, failed
}

// TraceEventJSON is the JSON form of one trace event.
type TraceEventJSON struct {
	Seq       uint64  `json:"seq"`
	T         Seconds `json:"t"`
	Cause     uint64  `json:"cause"`
	Machine   string  `json:"machine"`
	Component string  `json:"component"`
	Reason    string  `json:"reason"`
	Object    string  `json:"object"`
	Message   string  `json:"message"`
}

// TraceEventsToJSON converts a trace to its JSON form, with times relative to start. Unless all is set, routine events such
// as heartbeats and Lease renewals are omitted, except where they are the cause of an included event.
func TraceEventsToJSON(trace *sim.Trace, start sim.Time, all bool) []TraceEventJSON {
	events := trace.Events()
	keep := make([]bool, len(events)+1)
	count := 0
	for i := len(events) - 1; i >= 0; i-- { // iterate backward, because causes precede their effects
		e := &events[i]
		if all || e.Level != sim.LevelRoutine {
			keep[e.Seq] = true
		}
		if keep[e.Seq] {
			keep[e.Cause], keep[e.Since] = true, true
			count++
		}
	}
	kept := make([]TraceEventJSON, 0, count)
	for i := range events {
		e := &events[i]
		if !keep[e.Seq] {
			continue
		}
		kept = append(kept, TraceEventJSON{uint64(e.Seq), Seconds(e.T.Sub(start)), uint64(e.Cause), e.Machine, e.Component,
			e.Reason, e.Object, e.Message})
	}
	return kept
}

// ClusterNotReadyError reports that a cluster did not become ready in time.
type ClusterNotReadyError struct {
	Waited      time.Duration
	UnmetChecks []string // the readiness checks that were still unmet
}

func (e *ClusterNotReadyError) Error() string {
	return fmt.Sprintf("the cluster is not ready after %s: %s", scenario.FormatDuration(e.Waited), strings.Join(e.UnmetChecks, "; "))
}

// ManifestsRejectedError reports that the cluster rejected the scenario's manifests.
type ManifestsRejectedError struct{ Stderr string }

func (e *ManifestsRejectedError) Error() string {
	return "the manifests cannot be applied: " + e.Stderr
}

// SetupFailureResult converts a *ClusterNotReadyError or *ManifestsRejectedError from Prepare into a failed Result. It returns nil for any
// other error, which indicates a simulator failure.
func (r *ScenarioRun) SetupFailureResult(err error) *Result {
	var stuck *ClusterNotReadyError
	var refused *ManifestsRejectedError
	e := ExpectationResult{Verdict: VerdictFail}
	switch {
	case errors.As(err, &refused):
		e.Name, e.Detail = "the manifests are applied", refused.Stderr
	case errors.As(err, &stuck):
		e.Name = "the cluster becomes ready"
		e.Detail = fmt.Sprintf("not within %s: %s", scenario.FormatDuration(stuck.Waited), strings.Join(stuck.UnmetChecks, "; "))
	default:
		return nil
	}
	r.Start, r.timeAdvancedTo = r.Kernel.Now(), 0
	result := r.newResult(0)
	result.Verdict = VerdictFail
	result.SetupError = err
	result.Expectations = append(result.Expectations, e)
	return result
}

// QuizAnswer is the correct answer to a scenario's quiz question.
type QuizAnswer struct {
	Choice int           // 1-based number of the correct choice; 0 if the answer is a duration
	Time   time.Duration // the measured duration, counted from the start of the question's step
	// DemonstratingExpectation is the result of the expectation that demonstrates the answer, or nil if the question names none.
	DemonstratingExpectation *ExpectationResult
}

// CorrectQuizAnswer returns the correct answer to a question according to this run. It returns an error if the run does not
// confirm the answer.
func (result *Result) CorrectQuizAnswer(q *scenario.Question) (QuizAnswer, error) {
	answer := QuizAnswer{Choice: ptr.Deref(q.Answer, 0)}
	step := slices.IndexFunc(result.Steps, func(s StepResult) bool { return s.Name == q.BeforeStep })
	if step >= 0 && len(q.ChoiceOutputPatterns) > 0 {
		pattern, output := q.ChoiceOutputPatterns[answer.Choice-1], result.Steps[step].Stdout+result.Steps[step].Stderr
		if !regexp.MustCompile("(?m)" + string(pattern)).MatchString(output) {
			return answer, fmt.Errorf("the step %q does not print %q", q.BeforeStep, pattern)
		}
	}
	name := cmp.Or(q.MeasuredExpectation, q.DemonstratingExpectation)
	if name == "" {
		return answer, nil
	}
	i := slices.IndexFunc(result.Expectations, func(e ExpectationResult) bool { return e.Name == name })
	if i < 0 { // the run failed during setup
		return answer, fmt.Errorf("%q was not evaluated", name)
	}
	answer.DemonstratingExpectation = &result.Expectations[i]
	if answer.DemonstratingExpectation.Verdict != VerdictPass {
		return answer, fmt.Errorf("%q does not hold: %s", name, answer.DemonstratingExpectation.Detail)
	}
	if step >= 0 && len(q.ChoiceTimes) > 0 {
		took := answer.DemonstratingExpectation.T - result.Steps[step].T
		if nearest := q.ChoiceNearestTo(took); nearest != answer.Choice-1 {
			return answer, fmt.Errorf("%q becomes true after %.0f s, which is closer to %q than to %q", name, took.Seconds(),
				q.Choices[nearest], q.Choices[answer.Choice-1])
		}
	}
	if q.MeasuredExpectation == "" {
		return answer, nil
	}
	if step < 0 {
		return answer, fmt.Errorf("the step %q did not start", q.BeforeStep)
	}
	answer.Time = answer.DemonstratingExpectation.T - result.Steps[step].T
	if answer.Time < 0 {
		return answer, fmt.Errorf("%q became true before the step %q began", name, q.BeforeStep)
	}
	return answer, nil
}
