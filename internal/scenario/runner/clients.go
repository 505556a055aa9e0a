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
var etcdProtocol func(release *api.Release, apiServers bool) gateway.ProtocolFunc

// RegisterEtcdProtocol enables real etcd clients. It must be called during initialization.
func RegisterEtcdProtocol(protocol func(release *api.Release, apiServers bool) gateway.ProtocolFunc) {
	etcdProtocol = protocol
}

// checkReplayProtocols returns an error if the scenario has recorded requests that this program cannot replay.
func checkReplayProtocols(s *scenario.Scenario) error {
	usesEtcd := slices.ContainsFunc(s.ClientMessages, func(m *gateway.ClientMessage) bool { return m.API == gateway.EtcdAPI })
	if usesEtcd && etcdProtocol == nil {
		return fmt.Errorf("%s has recorded requests of an etcd client; only the ksim command can replay those", s.Name)
	}
	return nil
}

// ClientGateway returns the gateway through which real clients, such as kubectl, connect to the simulated cluster. Their
// connections originate on the admin machine.
func (r *ScenarioRun) ClientGateway() *gateway.Clients {
	if r.clients == nil {
		release, _ := api.ParseRelease(r.Scenario.Release()) // cannot fail: the version was validated during parsing
		served := clientWireProtocols(release, len(r.Cluster.Spec().ControlPlanes()) > 0, r.Cluster.Registry())
		r.clients = gateway.New(r.Cluster.Machine(spec.AdminMachineName), served)
	}
	return r.clients
}

// ReceiveClientMessage schedules a message from a real client as the next event. The caller must first call RunUntil with the
// message's time.
func (r *ScenarioRun) ReceiveClientMessage(m *gateway.ClientMessage) {
	r.receivedMessages = append(r.receivedMessages, m)
	r.Kernel.RunExternalAction(func() { r.scope.At(r.Start.Add(m.At), "client", func() { r.ClientGateway().Receive(m) }) })
}

// ReceivedClientMessages returns all messages received from real clients so far. The caller must not modify the slice.
func (r *ScenarioRun) ReceivedClientMessages() []*gateway.ClientMessage { return r.receivedMessages }

// replayClientMessages delivers recorded client messages, each at its original time.
func (r *ScenarioRun) replayClientMessages(messages []*gateway.ClientMessage) {
	if len(messages) == 0 {
		return
	}
	r.scheduledActions = append(r.scheduledActions, scheduledAction{at: messages[0].At, fire: func(time.Duration) {
		r.ReceiveClientMessage(messages[0])
		r.replayClientMessages(messages[1:])
	}})
	r.sortScheduledActions()
}

// StartedSteps returns the steps and typed commands that have started, beginning at index skip. Only their name, time and command are set.
func (r *ScenarioRun) StartedSteps(skip int) (all []StepResult) {
	for _, run := range r.steps.started[skip:] {
		all = append(all, StepResult{Name: run.Name, T: run.startedAt, Command: run.result.Command})
	}
	return all
}

// StepFailures returns a failed result for each step that has not had its expected outcome so far, in chronological order. It omits the
// first skip failures.
func (r *ScenarioRun) StepFailures(skip int) []ExpectationResult {
	return slices.Clone(r.steps.stepFailures[min(skip, len(r.steps.stepFailures)):])
}

// RunToEnd continues an interactive session until its original scenario would have ended, and returns the result.
// length is that scenario's duration; if it is nil, the run ends after the last step.
func (r *ScenarioRun) RunToEnd(length *time.Duration) (*Result, error) {
	stepsToCome := func() bool {
		if run := r.deferredSteps.stepMovedToBackground(); run != nil {
			return r.Now()-run.startedAt < scenario.StepTimeLimit
		}
		return !r.steps.done || r.RunsRemainingSteps() && len(r.deferredSteps.steps) > 0
	}
	for most := r.Now() + scenario.MaxDuration/2; length == nil && stepsToCome() && r.Now() < most; {
		if err := r.Step(); err != nil {
			return nil, err
		}
	}
	for r.EndAfter(max(ptr.Deref(length, r.steps.endTime)-r.Now(), 0)); !r.Ended(); {
		if err := r.Step(); err != nil {
			return nil, err
		}
	}
	return r.Finish(), nil
}
