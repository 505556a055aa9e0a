package kubeapi

import (
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/gateway/kubeapi/streams"
	"ksim/sim/hardware"
)

// streamPingPeriod is how often real clients ping during exec, attach and port-forward (client-go transport/spdy/spdy.go). The
// gateway answers their pings itself, so it sends its own to keep load balancers from finding the connection idle.
const streamPingPeriod = 5 * time.Second

// serveStream serves the log, exec, attach and portforward subresources of a pod.
func (e *httpExchange) serveStream() error {
	r := e.request
	if err := e.setCredentials(r); err != nil {
		return err
	}
	if r.Subresource == "exec" || r.Subresource == "attach" { // commands typed into the session may modify anything
		e.call.TraceMutatingRequest(r.Subresource + " " + api.TraceNameForResource(r.Resource, r.Namespace, r.Name))
	}
	var pingTimer sim.Timer
	defer func() { pingTimer.Stop() }()
	stream := &streams.Stream{Proc: e.proc, Call: e.call, Pod: r.Name, Query: e.route.Query, WriteHeader: e.writeHeader,
		RejectsLogStreamOption: e.release.RejectsLogStream,
		OpenAPIServerStream: func(path string, on func(any), ended func(error)) *hardware.ClientRequest {
			r.Verb = api.Get
			r.Path = path
			r.IsStreaming = true
			request := e.transport.Stream(e.Address, r, on, ended)
			var ping func()
			ping = func() {
				request.Send(nil)
				pingTimer = e.proc.Scope().After(streamPingPeriod, "ping", ping)
			}
			if r.UpgradesConnection() {
				pingTimer = e.proc.Scope().After(streamPingPeriod, "ping", ping)
			}
			return request
		}}
	return stream.Serve(r.Subresource)
}
