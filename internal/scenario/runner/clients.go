package runner

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
)

// etcdProtocol creates the gRPC protocol of etcd. It is nil unless the program imports package etcdclients.
var etcdProtocol func(release *api.Release, apiServers bool) gateway.Protocol

// RegisterEtcdProtocol enables real etcd clients. It must be called during initialization.
func RegisterEtcdProtocol(protocol func(release *api.Release, apiServers bool) gateway.Protocol) {
	etcdProtocol = protocol
}

// checkProtocols returns an error if the scenario has recorded requests that this program cannot replay.
func checkProtocols(s *scenario.Scenario) error {
	usesEtcd := slices.ContainsFunc(s.Messages, func(m *gateway.Message) bool { return m.API == gateway.Etcd })
	if usesEtcd && etcdProtocol == nil {
		return fmt.Errorf("%s has recorded requests of an etcd client; only the ksim command can replay those", s.Name)
	}
	return nil
}

// Clients returns the real clients of the run, which connect from the administrator's machine.
func (r *Run) Clients() *gateway.Clients {
	if r.clients == nil {
		release, _ := api.ParseRelease(r.Scenario.Release()) // it has been checked
		served := protocols(release, r.Cluster.Spec().ControlPlanes > 0, r.Cluster.Registry())
		r.clients = gateway.New(r.Cluster.Machine(spec.Admin), served)
	}
	return r.clients
}

// Receive does what a real client has done, as the next event. Call Reach with the message's time before.
func (r *Run) Receive(m *gateway.Message) {
	r.received = append(r.received, m)
	r.Kernel.Outside(func() { r.scope.At(r.Start.Add(m.At), "client", func() { r.Clients().Receive(m) }) })
}

// Received returns all that real clients have done so far. The caller must not change the list.
func (r *Run) Received() []*gateway.Message { return r.received }

// replay receives recorded messages, each at its time.
func (r *Run) replay(messages []*gateway.Message) {
	if len(messages) == 0 {
		return
	}
	r.boundaries = append(r.boundaries, boundary{at: messages[0].At, fire: func(time.Duration) {
		r.Receive(messages[0])
		r.replay(messages[1:])
	}})
	r.sortBoundaries()
}

// Begun returns the steps that have begun, typed commands among them, without their results. It leaves out the first
// few.
func (r *Run) Begun(known int) (all []StepResult) {
	for _, run := range r.steps.list[known:] {
		all = append(all, StepResult{Name: run.Name, T: run.began, Command: run.result.Command})
	}
	return all
}

// Conclude plays a sandbox on to the end of the scenario that it was made of, unless that has passed, and judges it.
// length is that scenario's duration; nil: it ends after its last step.
func (r *Run) Conclude(length *time.Duration) (*Result, error) {
	stepsToCome := func() bool { return !r.steps.done || r.Follows() && len(r.rest.steps) > 0 }
	for most := r.Now() + scenario.MaxLength/2; length == nil && stepsToCome() && r.Now() < most; {
		if err := r.Step(); err != nil {
			return nil, err
		}
	}
	for r.Leave(max(ptr.Deref(length, r.steps.finish)-r.Now(), 0)); !r.Ended(); {
		if err := r.Step(); err != nil {
			return nil, err
		}
	}
	return r.Finish(), nil
}
