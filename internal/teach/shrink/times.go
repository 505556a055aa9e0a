package shrink

import (
	"slices"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
)

// shorten ends the run as soon as the failure is there, and lets the first step begin soon. What lies between the steps
// and what they lead to stays as it is: who looks too early sees a failure of another kind.
func (f *search) shorten(expected *scenario.Expectation) {
	duration := f.file.Get("duration")
	if duration == nil { // the cluster never became ready
		return
	}
	if end, known := f.decided(expected); known && end < length(duration) {
		was := duration.Text
		if duration.Text = scenario.Duration(end); !f.fails() {
			duration.Text = was
		}
	}
	times := []*source.Node{duration}
	for _, step := range items(f.file.Get("steps")) {
		times = append(times, step.Get("at"))
	}
	for _, e := range items(f.file.Get("expect")) {
		times = append(append(times, e.Get("at")), items(e.Get("between"))...)
	}
	times = slices.DeleteFunc(times, func(n *source.Node) bool { return n == nil })
	if steps := items(f.file.Get("steps")); len(steps) > 0 && steps[0].Get("at") != nil {
		f.begins(length(steps[0].Get("at")), times)
	}
}

// decided returns when the failure is certain; known is false where only the end of the run decides it.
func (f *search) decided(e *scenario.Expectation) (at time.Duration, known bool) {
	i := slices.IndexFunc(f.last.played.Result.Expectations, func(v runner.ExpectationResult) bool {
		return v.Name == f.failure.name
	})
	at = f.last.played.Result.Expectations[i].T.Truncate(time.Second) +
		time.Second
	if e == nil {
		return at, true
	}
	if between := f.last.played.Scenario.Expect[0].Between; between != nil {
		if late, ever := f.last.played.Becomes(0); ever {
			at = max(at, late.Truncate(time.Second)+time.Second)
		}
		return max(at, between.To), true
	}
	return at, e.Finally == "" && e.Eventually == ""
}

// begins moves the first step, and everything after it, to the first of some round times with which the scenario still
// fails.
func (f *search) begins(first time.Duration, times []*source.Node) {
	was := make([]time.Duration, len(times))
	for i, n := range times {
		was[i] = length(n)
	}
	for at := 10 * time.Second; ; at = next(at) {
		at = min(at, first)
		for i, n := range times {
			if was[i] >= first {
				n.Text = scenario.Duration(was[i] - first + at)
			}
		}
		if at == first || f.fails() {
			return
		}
	}
}

// next returns the round time after one: tens of seconds up to two minutes, then minutes, then a fifth more.
func next(at time.Duration) time.Duration {
	switch {
	case at < 2*time.Minute:
		return at + 10*time.Second
	case at < 10*time.Minute:
		return at + time.Minute
	}
	return (at + at/5).Truncate(time.Minute)
}

// length reads a time of the file, which has been checked.
func length(n *source.Node) time.Duration {
	if n == nil {
		return 0
	}
	d, err := time.ParseDuration(n.Text)
	if err != nil {
		return 0 // "0"
	}
	return d
}
