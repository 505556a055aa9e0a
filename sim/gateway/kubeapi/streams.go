package kubeapi

import (
	"ksim/sim/api"
	"ksim/sim/gateway/kubeapi/streams"
	"ksim/sim/hardware"
)

// serveStream serves the log, exec, attach and portforward subresources of a pod.
func (x *httpExchange) serveStream() error {
	r := x.request
	if err := x.setCredentials(r); err != nil {
		return err
	}
	if r.Subresource == "exec" || r.Subresource == "attach" { // commands typed into the session may modify anything
		x.call.TraceMutatingRequest(r.Subresource + " " + api.TraceNameForResource(r.Resource, r.Namespace, r.Name))
	}
	stream := &streams.Stream{Proc: x.proc, Call: x.call, Pod: r.Name, Query: x.route.Query, WriteHeader: x.writeHeader,
		OpenAPIServerStream: func(path string, on func(any), ended func(error)) *hardware.ClientRequest {
			r.Verb = api.Get
			r.Path = path
			r.IsStreaming = true
			return x.transport.Stream(x.Address, r, on, ended)
		}}
	return stream.Serve(r.Subresource)
}
