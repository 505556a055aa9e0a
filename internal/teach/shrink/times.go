package shrink

import (
	"slices"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
)

// shortenTimes ends the run as soon as the failure is certain, and moves the first step earlier. It keeps the intervals
// between steps and checks, because checking too early causes a different failure.
func (f *shrinker) shortenTimes(expected *scenario.Expectation) {
	duration := f.candidateYAML.Get("duration")
	if duration == nil { // the cluster never became ready
		return
	}
	if end, known := f.failureTime(expected); known && end < parseYAMLDuration(duration) {
		was := duration.Text
		duration.Text = scenario.FormatDuration(end)
		if !f.stillFails() {
			duration.Text = was
		}
	}
	times := []*source.Node{duration}
	for _, step := range yamlListItems(f.candidateYAML.Get("steps")) {
		times = append(times, step.Get("at"))
	}
	for _, e := range yamlListItems(f.candidateYAML.Get("expect")) {
		times = append(append(times, e.Get("at")), yamlListItems(e.Get("between"))...)
	}
	times = slices.DeleteFunc(times, func(n *source.Node) bool { return n == nil })
	if steps := yamlListItems(f.candidateYAML.Get("steps")); len(steps) > 0 && steps[0].Get("at") != nil {
		f.shiftStepsEarlier(parseYAMLDuration(steps[0].Get("at")), times)
	}
}

// failureTime returns when the failure becomes certain. known is false if only the end of the run decides it.
func (f *shrinker) failureTime(e *scenario.Expectation) (at time.Duration, known bool) {
	i := slices.IndexFunc(f.best.run.Result.Expectations, func(v runner.ExpectationResult) bool {
		return v.Name == f.failure.name
	})
	at = f.best.run.Result.Expectations[i].T.Truncate(time.Second) +
		time.Second
	if e == nil {
		return at, true
	}
	if between := f.best.run.Scenario.Expect[0].Between; between != nil {
		if late, becameTrue := f.best.run.BecameTrueAt(0); becameTrue {
			at = max(at, late.Truncate(time.Second)+time.Second)
		}
		return max(at, between.To), true
	}
	return at, e.Finally == "" && e.Eventually == ""
}

// shiftStepsEarlier moves the first step, and everything after it, to the earliest round time at which the scenario still
// fails.
func (f *shrinker) shiftStepsEarlier(first time.Duration, times []*source.Node) {
	was := make([]time.Duration, len(times))
	for i, n := range times {
		was[i] = parseYAMLDuration(n)
	}
	for at := 10 * time.Second; ; at = nextStartTimeToTry(at) {
		at = min(at, first)
		for i, n := range times {
			if was[i] >= first {
				n.Text = scenario.FormatDuration(was[i] - first + at)
			}
		}
		if at == first || f.stillFails() {
			return
		}
	}
}

// nextStartTimeToTry returns the next start time to try: in steps of ten seconds up to two minutes, of a minute up to ten,
// and of 20% after that.
func nextStartTimeToTry(at time.Duration) time.Duration {
	switch {
	case at < 2*time.Minute:
		return at + 10*time.Second
	case at < 10*time.Minute:
		return at + time.Minute
	}
	return (at + at/5).Truncate(time.Minute)
}

// parseYAMLDuration parses an already validated duration in the file.
func parseYAMLDuration(n *source.Node) time.Duration {
	if n == nil {
		return 0
	}
	d, err := time.ParseDuration(n.Text)
	if err != nil {
		return 0 // the only valid value without a unit is "0"
	}
	return d
}
