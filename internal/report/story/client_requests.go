package story

import (
	"ksim/internal/scenario"
	"ksim/sim"
)

// errorsOfClientRequests returns the error of each request of a real client that has failed, by the request's trace event.
func (r *RunRecord) errorsOfClientRequests() map[sim.EventID]string {
	byRequest := map[sim.EventID]string{}
	for e := range elementPointers(r.Trace) {
		if e.Reason == "ClientRequestFailed" {
			byRequest[e.Cause] = scenario.FirstLine(e.Message)
		}
	}
	return byRequest
}

// describeClientRequests returns the lines below the timeline entry for a real client's requests in quick succession. The entry's
// headline is the first request. The lines name a few more, and say which ones have failed.
func describeClientRequests(events []*sim.Event, errorOfRequest map[sim.EventID]string) []Line {
	const maxNamed = 3 // how many requests are named, the first one included
	var lines []Line
	unnamed, unnamedFailures := 0, 0
	for i, e := range filter(events, func(e *sim.Event) bool { return e.Reason == "ClientRequest" }) {
		message, hasFailed := errorOfRequest[e.Seq]
		if i >= maxNamed {
			unnamed++
			if hasFailed {
				unnamedFailures++
			}
			continue
		}
		if i > 0 {
			lines = append(lines, Line{ToneDetail, "and " + e.Message})
		}
		if hasFailed {
			lines = append(lines, Line{ToneDetail, "that failed: " + message})
		}
	}
	if unnamed == 0 {
		return lines
	}
	text := "and " + FormatCountWithNoun(unnamed, "more change")
	if unnamedFailures > 0 {
		text += InflectForCount(unnamedFailures, ", of which {n} failed")
	}
	return append(lines, Line{ToneDetail, text})
}
