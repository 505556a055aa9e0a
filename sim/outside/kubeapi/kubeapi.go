// Package kubeapi speaks the HTTP of the Kubernetes API for real clients.
package kubeapi

import (
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/outside"
)

// Protocol is the Kubernetes API on one connection.
func Protocol(c *outside.Connection) outside.Handler {
	transport := hardware.NewTransport(c.Process, hardware.TransportConfig{Lost: c.Lost})
	transport.Adopt(c.Address, c.Conn)
	return func(p *sim.Proc, call *outside.Call) error {
		answer, err := transport.Do(p, c.Address, &api.Request{Verb: api.Get, Path: call.URL}, sim.Forever)
		if err != nil {
			return err
		}
		response := answer.(*api.Response)
		call.Head(response.Status, nil)
		call.Write([]byte(response.Body))
		return nil
	}
}
