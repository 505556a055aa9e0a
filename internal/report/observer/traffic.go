package observer

import (
	"slices"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/scenario/runner"
)

// markUserRequest turns a message of a traffic probe into a user's request, whose outcome the probe will report.
func (o *Observer) markUserRequest(m *message, probe string) {
	if m.Kind != film.APIRequest {
		m.Label = "request"
		m.nameOffset = 0
	}
	m.Kind = film.UserRequest
	m.Lens = film.LensTraffic
	m.APIObject = m.Object
	m.Object = probe
	m.Service = o.serviceByProbe[probe]
	o.userRequests[probe] = append(o.userRequests[probe], m)
}

// maxOutcomeDelay is how long a user's request waits for its probe to report an outcome. Some requests never get one, such as a probe's
// cleanup requests. A heuristic: longer than any probe's timeout.
const maxOutcomeDelay = time.Hour

// recordProbeOutcome marks a user's request that has failed. If the request was never sent, it is recorded now.
func (o *Observer) recordProbeOutcome(outcome runner.ProbeOutcome) {
	waiting := o.userRequests[outcome.Probe]
	var request *message
	if i := slices.IndexFunc(waiting, func(m *message) bool { return m.sentAt == outcome.Sent }); i >= 0 {
		request = waiting[i]
	}
	if request == nil && outcome.Failure != "" {
		request = &message{sentAt: outcome.Sent}
		request.Path = []film.Endpoint{film.NewEndpoint(shownName(outcome.Machine), film.Users)}
		request.CauseEventID = uint64(o.kernel.Cause())
		o.markUserRequest(request, outcome.Probe)
		o.add(request)
	}
	o.userRequests[outcome.Probe] = slices.DeleteFunc(o.userRequests[outcome.Probe], func(m *message) bool {
		return m == request || outcome.Sent.Sub(m.sentAt) > maxOutcomeDelay
	})
	if request == nil {
		return
	}
	request.Failed = outcome.Failure != ""
	request.Failure = outcome.Failure
	// The traffic probe decides whether the response counts as a success. For example, a 404 from a pod does, but a page from the wrong
	// application does not.
	if response := request.response; response != nil && response.arrivedAt == o.kernel.Now() {
		response.Failed = request.Failed
		if !response.Failed {
			response.Label = "OK"
		}
	}
}
