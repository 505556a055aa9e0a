package kubeapi

import (
	"ksim/sim/api"
	"ksim/sim/gateway/kubeapi/streams"
	"ksim/sim/hardware"
)

// serveStream answers the subresources log, exec, attach and portforward of a pod.
func (x *exchange) serveStream() error {
	r := x.request
	if err := x.identify(r); err != nil {
		return err
	}
	if r.Subresource == "exec" || r.Subresource == "attach" { // what is typed there may change anything
		x.call.Changes(r.Subresource + " " + api.ResourceEventName(r.Resource, r.Namespace, r.Name))
	}
	stream := &streams.Stream{Proc: x.p, Call: x.call, Pod: r.Name, Query: x.route.Query, Begin: x.begin,
		Open: func(path string, on func(any), ended func(error)) *hardware.Exchange {
			r.Verb = api.Get
			r.Path = path
			r.Streams = true
			return x.transport.Stream(x.Address, r, on, ended)
		}}
	return stream.Serve(r.Subresource)
}
