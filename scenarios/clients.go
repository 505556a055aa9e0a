package scenarios

import (
	"strings"
	"time"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/outside"
)

// checkClients reads the recording of real clients.
func (c *checker) checkClients() {
	if c.Clients == "" {
		return
	}
	text := c.Clients
	if !strings.Contains(text, "{") {
		data, ok := c.beside(c.Place(&c.Clients), text)
		if text = string(data); !ok {
			return
		}
	}
	var err error
	if c.Messages, err = readRecording(text, c.Spec); err != nil {
		c.wrong(&c.Clients, "clients: %v", err)
	} else if n := len(c.Messages); n > 0 && c.end > 0 && c.Messages[n-1].At > c.end {
		c.wrong(&c.Clients, "clients: the last line, at %s, is after the end (%s)", Duration(c.Messages[n-1].At),
			Duration(c.end))
	}
}

// Clients returns the real clients of the run, which connect from the administrator's machine.
func (r *Run) Clients() *outside.Clients {
	if r.clients == nil {
		release, _ := api.ParseRelease(r.Scenario.Release()) // it has been checked
		r.clients = outside.New(r.Cluster.Machine(spec.Admin), protocols(release, r.Cluster.Spec().ControlPlanes > 0))
	}
	return r.clients
}

// Receive does what a real client has done, as the next event. Call Reach with the message's time before.
func (r *Run) Receive(m *outside.Message) {
	r.received = append(r.received, m)
	r.Kernel.Outside(func() { r.scope.At(r.Start.Add(m.At), "client", func() { r.Clients().Receive(m) }) })
}

// Received returns all that real clients have done so far. The caller must not change the list.
func (r *Run) Received() []*outside.Message { return r.received }

// replay receives recorded messages, each at its time.
func (r *Run) replay(messages []*outside.Message) {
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
	for most := r.Now() + MaxLength/2; length == nil && stepsToCome() && r.Now() < most; {
		if err := r.Step(); err != nil {
			return nil, err
		}
	}
	for r.Leave(max(or(length, r.steps.finish)-r.Now(), 0)); !r.Ended(); {
		if err := r.Step(); err != nil {
			return nil, err
		}
	}
	return r.Finish(), nil
}
