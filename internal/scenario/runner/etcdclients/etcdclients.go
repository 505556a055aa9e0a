// Package etcdclients lets runs serve real etcd clients and replay their recorded requests. Import it for this side
// effect.
//
// It is separate from package runner because etcd's message types depend on gRPC, which adds 14 MB to a program and
// registers debug handlers with http.DefaultServeMux. Programs that import only ksim's Go API get neither.
package etcdclients

import (
	"ksim/internal/scenario/runner"
	"ksim/sim/gateway/etcdapi"
)

func init() { runner.RegisterEtcdProtocol(etcdapi.Protocol) }
