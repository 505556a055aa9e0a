// Package etcdapi speaks etcd's gRPC for real clients.
package etcdapi

import (
	"errors"

	"ksim/sim"
	"ksim/sim/outside"
)

// Protocol is etcd's API on one connection.
func Protocol(c *outside.Connection) outside.Handler {
	c.Conn.OnClose(c.Lost)
	return func(*sim.Proc, *outside.Call) error { return errors.ErrUnsupported }
}
