package runner

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim"
)

// The verdicts.
const (
	Pass = "pass"
	Fail = "fail"
	// Open is the verdict of an expectation that a run which was ended early did not decide, and that of a run
	// which is not judged.
	Open = "open"
)

// Result is how a run went. Its JSON is the interface of ksim run -o json.
type Result struct {
	Scenario     string              `json:"scenario"`
	Seed         uint64              `json:"seed"`
	Kubernetes   string              `json:"kubernetes"`
	Duration     Seconds             `json:"duration"`
	Verdict      string              `json:"verdict"`
	Digest       string              `json:"digest"`
	Steps        []StepResult        `json:"steps"`
	Expectations []ExpectationResult `json:"expectations"`
	Traffic      []TrafficResult     `json:"traffic"`
	Guidance     []Crossing          `json:"guidance,omitempty"`
	Events       []EventResult       `json:"events"`
	// Obstacle is set if the run could not begin: a *StuckError or a *RefusedError.
	Obstacle error `json:"-"`
}

// Seconds is a time or length of virtual time; in JSON a number of seconds, with at most microseconds.
type Seconds time.Duration

// MarshalJSON writes the number with one decimal at least and six at most.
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

// UnmarshalJSON reads what MarshalJSON has written.
func (s *Seconds) UnmarshalJSON(text []byte) error {
	d, err := time.ParseDuration(string(text) + "s")
	*s = Seconds(d)
	return err
}

// inSeconds is the JSON of a structure whose times are numbers of seconds there.
func inSeconds(v any) ([]byte, error) {
	from, seconds := reflect.ValueOf(v), reflect.TypeFor[Seconds]()
	fields := reflect.VisibleFields(from.Type())
	for i := range fields {
		if fields[i].Type == reflect.TypeFor[time.Duration]() {
			fields[i].Type = seconds
		}
	}
	to := reflect.New(reflect.StructOf(fields)).Elem()
	for i := range fields {
		to.Field(i).Set(from.Field(i).Convert(fields[i].Type))
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // whoever writes the whole decides
	err := encoder.Encode(to.Interface())
	return text.Bytes(), err
}

// StepResult is a step that was run.
type StepResult struct {
	Name    string        `json:"name"`
	T       time.Duration `json:"t"`
	Command string        `json:"command" text:"lines"`
	Exit    int           `json:"exit"` // -1: it had not ended when the run did
	Stdout  string        `json:"stdout" text:"lines"`
	Stderr  string        `json:"stderr" text:"lines"`
	// Screen is what a terminal showed, both streams in the order of time: a text for each command of the script.
	Screen []string `json:"-" text:"lines"`
	// Event is the step's event in the trace; Ended when it ended.
	Event  sim.EventID   `json:"-"`
	Ended  time.Duration `json:"-"`
	Failed string        `json:"-"` // why it did not go as it should; "" if it did
	// FailedCommands are the top-level commands of the script whose exit status was not 0.
	FailedCommands []string `json:"-"`
	// Line is the step's line in the scenario's file. It identifies the step in runs with different settings.
	Line int `json:"-"`
}

// MarshalJSON writes times in seconds.
func (s StepResult) MarshalJSON() ([]byte, error) { return inSeconds(s) }

// FirstLine is the first line of the command.
func (s *StepResult) FirstLine() string { return scenario.FirstLine(s.Command) }

// Headline is what a reader should understand of the step: its name; "" if it has none but its command.
func (s *StepResult) Headline() string {
	if s.Name == strings.ReplaceAll(s.FirstLine(), "\t", " ") {
		return ""
	}
	return s.Name
}

// ExpectationResult is the verdict on an expectation.
type ExpectationResult struct {
	Name    string        `json:"name"`
	Verdict string        `json:"verdict"`
	T       time.Duration `json:"t"` // when it was decided
	Detail  string        `json:"detail"`
	// Becoming is set where T is a measured figure: when an eventually became true.
	Becoming bool `json:"-"`
	// Last is how many steps had begun when a change of the cluster decided it; 0 if none had.
	Last int `json:"-"`
	// Seen is the end of Detail where that says only with which value a condition held, as it should.
	Seen string `json:"-"`
	// Saw says in words what there was in place of what was wanted, in a drill; "" if Detail says it best.
	Saw string `json:"-"`
	// Event is the one by which the condition came to hold, if Options.Causes asks for it; 0: it has held since before
	// the start, or does not hold.
	Event sim.EventID `json:"-"`
	// OfStep is set where it says what went wrong with a step that ran, which has it in Failed, too.
	OfStep bool `json:"-"`
}

// MarshalJSON writes times in seconds.
func (e ExpectationResult) MarshalJSON() ([]byte, error) { return inSeconds(e) }

// Evidence is Detail without the value with which a condition held.
func (e *ExpectationResult) Evidence() string { return strings.TrimSuffix(e.Detail, e.Seen) }

// TrafficResult is what a probe met.
type TrafficResult struct {
	Name          string        `json:"name"`
	OK            int           `json:"ok"`
	Failed        int           `json:"failed"`
	Late          int           `json:"late"` // of those that went well
	LongestOutage time.Duration `json:"longestOutage"`
	P50           time.Duration `json:"p50"` // of the requests that succeeded; 0 if none did
	P90           time.Duration `json:"p90"`
	P99           time.Duration `json:"p99"`
	Max           time.Duration `json:"max"`
	Times         Times         `json:"-" text:"-"` // from which the percentiles come
	Service       string        `json:"-"`          // that it asks; "": the API
	API           string        `json:"-"`          // what it asks the API for: write, read, repair, schedule
	From          string        `json:"-"`          // the machine that its requests come from
	Every         time.Duration `json:"-"`          // how often one is sent
	LateAfter     time.Duration `json:"-"`          // how long a request may take before it counts as late
	Spells        []Spell       `json:"-"`          // when requests failed
}

// MarshalJSON writes times in seconds.
func (t TrafficResult) MarshalJSON() ([]byte, error) { return inSeconds(t) }

// Spell is a time when requests of a probe failed, all of them or some.
type Spell struct {
	From time.Duration // when the first that failed was sent
	// To is when the first of those was sent that went well again; the end of the run if it was not seen to end (Open).
	To           time.Duration
	Open         bool
	Sent, Failed int
	Gap          time.Duration // the longest time between two requests that went well
	Failures     []Failure     // in the order in which they came first
	Seconds      []Requests    // of each second since From

	began, ended sim.EventID // causes
}

// Requests are how many of a probe's requests were sent in a time, and how many of those failed.
type Requests struct {
	Sent, Failed uint16
	Cause        sim.EventID // of the last failure
}

// Failure is a way in which requests failed.
type Failure struct {
	What    string // connection refused
	Machine string // that it was sent to, "" if that is not known or says nothing
	Count   int
}

// second returns the index in Seconds of a time, or of the last second before it.
func (s *Spell) second(at time.Duration) int {
	return min(int((at-s.From)/time.Second), len(s.Seconds)-1)
}

// Down reports whether no request succeeds any more at a time in the spell, and since when. Where only a part of the
// requests fails, several in a row do so by chance. So many must fail that this is unlikely.
func (s *Spell) Down(at time.Duration) (since time.Duration, down bool) {
	const byChance = 0.001 // chosen: less than once in a quarter of an hour of such requests
	failing := 0
	for i := s.second(at); i >= 0; i-- {
		if r := s.Seconds[i]; r.Sent > r.Failed {
			share := float64(s.Failed-failing+1) / float64(s.Sent-failing+1) // before; +1: a few say little
			return s.From + time.Duration(i+1)*time.Second, math.Pow(share, float64(failing)) < byChance
		}
		failing += int(s.Seconds[i].Failed)
	}
	return s.From, true
}

// Fails reports whether requests fail around a time: a slow answer may hold a spell open long after the last failure.
func (s *Spell) Fails(at time.Duration) bool {
	const lately = 10 * time.Second // chosen: people still think of it
	_, failed := s.Between(at-lately, s.To)
	return failed > 0
}

// Cause is that of the last failure up to a time; 0: it is not known.
func (s *Spell) Cause(at time.Duration) sim.EventID {
	for i := s.second(at); i >= 0; i-- {
		if s.Seconds[i].Failed > 0 {
			return s.Seconds[i].Cause
		}
	}
	return 0
}

// Between counts the requests that were sent in the seconds between two times, and those that failed.
func (s *Spell) Between(from, to time.Duration) (sent, failed int) {
	for i := int(max(from-s.From, 0) / time.Second); i <= s.second(max(to, s.From)); i++ {
		sent, failed = sent+int(s.Seconds[i].Sent), failed+int(s.Seconds[i].Failed)
	}
	return sent, failed
}

// EventResult is an event of the trace.
type EventResult struct {
	Seq       uint64  `json:"seq"`
	T         Seconds `json:"t"`
	Cause     uint64  `json:"cause"`
	Machine   string  `json:"machine"`
	Component string  `json:"component"`
	Reason    string  `json:"reason"`
	Object    string  `json:"object"`
	Message   string  `json:"message"`
}

// Events converts a trace: all of it, or all but what repeats while all is well (heartbeats, renewals) unless that
// caused something else, so that every cause named is there. Times are since start.
func Events(trace *sim.Trace, start sim.Time, all bool) []EventResult {
	events := trace.Events()
	keep := make([]bool, len(events)+1)
	for i := len(events) - 1; i >= 0; i-- { // causes come before their effects
		e := &events[i]
		if all || e.Level != sim.Routine {
			keep[e.Seq] = true
		}
		if keep[e.Seq] {
			keep[e.Cause], keep[e.Since] = true, true
		}
	}
	kept := []EventResult{}
	for i := range events {
		e := &events[i]
		if !keep[e.Seq] {
			continue
		}
		kept = append(kept, EventResult{uint64(e.Seq), Seconds(e.T.Sub(start)), uint64(e.Cause), e.Machine, e.Component,
			e.Reason, e.Object, e.Message})
	}
	return kept
}

// StuckError says that a cluster never became ready.
type StuckError struct {
	After   time.Duration
	Missing []string // what it waits for
}

func (e *StuckError) Error() string {
	return fmt.Sprintf("stuck: the cluster is not ready after %s: %s", scenario.Duration(e.After), strings.Join(e.Missing, "; "))
}

// RefusedError says that the cluster did not take the scenario's manifests.
type RefusedError struct{ Said string }

func (e *RefusedError) Error() string { return "the manifests cannot be applied: " + e.Said }

// GiveUp returns the Result of a run that could not begin, from the error of Prepare: the cluster never became ready,
// or refused the manifests. It returns nil for any other error: then the simulator has failed.
func (r *Run) GiveUp(err error) *Result {
	var stuck *StuckError
	var refused *RefusedError
	e := ExpectationResult{Verdict: Fail}
	switch {
	case errors.As(err, &refused):
		e.Name, e.Detail = "the manifests are applied", refused.Said
	case errors.As(err, &stuck):
		e.Name = "the cluster becomes ready"
		e.Detail = fmt.Sprintf("not within %s: %s", scenario.Duration(stuck.After), strings.Join(stuck.Missing, "; "))
	default:
		return nil
	}
	r.Start, r.floor = r.Kernel.Now(), 0
	result := r.result(0)
	result.Verdict = Fail
	result.Obstacle = err
	result.Expectations = append(result.Expectations, e)
	return result
}

// Answer is the right answer to a question.
type Answer struct {
	Choice int           // from 1; 0: the answer is a time
	Time   time.Duration // measured from the start of the question's step
	// Shown is the expectation that shows the answer; nil: the question names none.
	Shown *ExpectationResult
}

// AnswerTo returns the right answer to a question, as a run shows it. Its error says why the run does not show it.
func (result *Result) AnswerTo(q *scenario.Question) (Answer, error) {
	answer := Answer{Choice: ptr.Deref(q.Answer, 0)}
	name := cmp.Or(q.Measured, q.Shown)
	if name == "" {
		return answer, nil
	}
	i := slices.IndexFunc(result.Expectations, func(e ExpectationResult) bool { return e.Name == name })
	if i < 0 { // the run could not begin
		return answer, fmt.Errorf("%q was not judged", name)
	}
	answer.Shown = &result.Expectations[i]
	if answer.Shown.Verdict != Pass {
		return answer, fmt.Errorf("%q does not hold: %s", name, answer.Shown.Detail)
	}
	if q.Measured == "" {
		return answer, nil
	}
	step := slices.IndexFunc(result.Steps, func(s StepResult) bool { return s.Name == q.Before })
	if step < 0 {
		return answer, fmt.Errorf("the step %q did not begin", q.Before)
	}
	answer.Time = answer.Shown.T - result.Steps[step].T
	if answer.Time < 0 {
		return answer, fmt.Errorf("%q became true before the step %q began", name, q.Before)
	}
	return answer, nil
}
