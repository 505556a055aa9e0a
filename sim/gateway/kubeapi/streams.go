package kubeapi

import (
	"ksim/sim/api"
	"ksim/sim/gateway/kubeapi/streams"
	"ksim/sim/hardware"
)

// serveStream serves the log, exec, attach and portforward subresources of a pod.
func (x *exchange) serveStream() error {
	r := x.request
	if err := x.setCredentials(r); err != nil {
		return err
	}
	if r.Subresource == "exec" || r.Subresource == "attach" { // commands typed into the session may modify anything
		x.call.RecordChange(r.Subresource + " " + api.ResourceEventName(r.Resource, r.Namespace, r.Name))
	}
	stream := &streams.Stream{Proc: x.p, Call: x.call, Pod: r.Name, Query: x.route.Query, WriteHeader: x.writeHeader,
		Open: func(path string, on func(any), ended func(error)) *hardware.Exchange {
			r.Verb = api.Get
			r.Path = path
			r.Streams = true
			return x.transport.Stream(x.Address, r, on, ended)
		}}
	return stream.Serve(r.Subresource)
}
