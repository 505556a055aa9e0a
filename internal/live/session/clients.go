package session

import (
	"regexp"
	"slices"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
)

// ReceiveClientMessage timestamps and applies a message from a real client. Unlike a typed command, a message does not suspend the
// scenario's steps or immediately invalidate the forecast.
func (s *Session) ReceiveClientMessage(m *gateway.ClientMessage) {
	m.At = max(s.Now(), time.Nanosecond)
	s.performAction(Action{At: m.At, ClientMessage: m}, nil)
}

// applyClientMessage applies an action that came from a real client.
func (r *InteractiveRun) applyClientMessage(a Action) {
	r.advanceToInputTime(a.At)
	r.Actions, r.cachedReport = append(r.Actions, a), nil
	r.clientActionCount++
	r.run.ReceiveClientMessage(a.ClientMessage)
	r.Advance(a.At, neverStopCondition)
}

// ConnectedClients returns the real clients that are connected to the run.
func (r *InteractiveRun) ConnectedClients() *gateway.Clients { return r.run.ClientGateway() }

// ReceivedClientMessages returns all messages from real clients so far. The caller must not modify the slice.
func (r *InteractiveRun) ReceivedClientMessages() []*gateway.ClientMessage {
	return r.run.ReceivedClientMessages()
}

// RefusesConnectionTo reports whether a connection from a real client to the simulated address would currently be refused.
func (r *InteractiveRun) RefusesConnectionTo(address string) bool {
	return r.run.Cluster.Machine(spec.AdminMachineName).DialWouldBeRefused(address)
}

// IsSameEndpoint reports whether two addresses or URLs name the same port of the same machine.
func (r *InteractiveRun) IsSameEndpoint(a, b string) bool {
	hostA, portA, errA := hardware.SplitAddress(a)
	hostB, portB, errB := hardware.SplitAddress(b)
	m := r.run.Cluster.Machine(hostA)
	return errA == nil && errB == nil && portA == portB && m != nil && m == r.run.Cluster.Machine(hostB)
}

// TimeToNextEvent returns the virtual time until the next event, or an hour if none is scheduled.
func (r *InteractiveRun) TimeToNextEvent() time.Duration {
	if at, more := r.run.NextEventTime(); more {
		return r.drillPhaseStartTime() + at - r.Now()
	}
	return time.Hour
}

// StartedSteps returns the steps and typed commands that have started. known is the number of leading entries to skip.
func (r *InteractiveRun) StartedSteps(known int) []runner.StepResult {
	return r.run.StartedSteps(known)
}

// StepFailures returns the failures of the scenario's steps so far, except for the first known ones.
func (r *InteractiveRun) StepFailures(known int) []runner.ExpectationResult {
	return r.run.StepFailures(known)
}

// TypeWithoutSuspendingSteps is like TypeCommand, but lets the scenario's steps continue.
func (s *Session) TypeWithoutSuspendingSteps(command string) {
	s.TypeCommand(command)
	if len(s.SuspendedSteps()) > 0 {
		s.ToggleScenarioSteps()
	}
}

// HasBegunLastStep reports whether the session is past time zero and the scenario's last step has started. A test of a real client that
// begins now may miss every step.
func (s *Session) HasBegunLastStep() bool {
	return s.Now() > 0 && len(s.StartedSteps(0)) > 0 && len(s.UpcomingSteps()) == 0 && len(s.SuspendedSteps()) == 0
}

// RunToEnd runs the rest of the scenario and checks its steps and, with Options.CheckExpectations, its expectations.
// Afterward, the session can only be closed.
func (s *Session) RunToEnd() *runner.Result {
	result, err := s.run.RunToEnd(s.Scenario.Duration)
	must(err)
	return result
}

// ClientTestResult is the outcome of a scenario against which a real client was tested.
type ClientTestResult struct {
	*runner.Result
	EndedAt time.Duration // when the client's test ended
	// MissedFaults is true if the test ended before the scenario's first step, its first command that may change the cluster, or
	// its first fault, so the client was not tested against the faults. Commands and faults of the test itself do not count.
	MissedFaults bool
	// OutlastedScenario is true if the test ran beyond the scenario's duration, and expectations were checked over that longer time.
	OutlastedScenario bool
	// FirstMissedStep is the name of the first step that began after the test had ended, or "".
	FirstMissedStep string
	// UnfinishedSteps holds the names of the steps that were still running when the test ended. They do not fail the test, because ksim
	// cannot tell whether such a step had already done its harm.
	UnfinishedSteps []string
}

// FinishClientTest runs the rest of the scenario after the test of a real client has ended, and checks the expectations.
func (s *Session) FinishClientTest() ClientTestResult {
	result := ClientTestResult{EndedAt: s.Now(), UnfinishedSteps: s.run.UnfinishedSteps()}
	atTestEnd := s.run.ScenarioProgress()
	// The steps that ksim generates for plain manifests only list the objects, so missing them does not matter. A loss that is generated
	// for a dump is detected below, as a fault.
	if missed := s.UpcomingSteps(); len(missed) > 0 && !s.Scenario.IsGenerated() {
		result.FirstMissedStep = missed[0].Name
		result.MissedFaults = !atTestEnd.AnyStepStarted
	}
	isOverdue := s.Scenario.Duration != nil && s.Now() > *s.Scenario.Duration
	result.Result = s.RunToEnd()
	result.OutlastedScenario = isOverdue && len(result.Expectations) > 0
	final := s.run.ScenarioProgress()
	if final.MayHaveChangedCluster && !atTestEnd.MayHaveChangedCluster || final.InjectedFault && !atTestEnd.InjectedFault {
		result.MissedFaults = true
	}
	// If a background step is still sleeping at the end of the run, the faults after its sleep have never happened.
	awaitsFault := !atTestEnd.InjectedFault && slices.ContainsFunc(s.Scenario.Steps, func(step scenario.Step) bool {
		return slices.ContainsFunc(faultCommandPattern.FindAllStringSubmatch(step.Run, -1), func(match []string) bool {
			return match[1] != "heal" && match[1] != "start"
		})
	})
	if result.LastSleepEnd > time.Duration(result.Duration) && (awaitsFault || !atTestEnd.MayHaveChangedCluster) {
		result.MissedFaults = true
	}
	return result
}

// faultCommandPattern matches a fault command in a script, and captures its verb.
var faultCommandPattern = regexp.MustCompile(`(?m)(?:^|[;&|({]|\b(?:do|then|else) )\s*fault\s+([\w-]+)`)

// EtcdRevision returns the revision of the most up-to-date etcd member.
func (r *InteractiveRun) EtcdRevision() int64 { return r.run.Cluster.World().Etcd().Revision }

// forecastState records when the precomputed future was simulated. An operator sends a request every second or two, and each
// request shifts the run slightly. Simulating the future again each time is too expensive, so it is kept as a forecast
// for a few seconds, unless a client starts a write.
type forecastState struct {
	startedAt            time.Duration    // the time at which the forecast run was started
	clientActionsAtStart int              // the number of gateway.UserAction values at startedAt
	clientWritesAtStart  int              // the number of writes that real clients had started at startedAt
	previous             *story.RunRecord // the previous forecast, used until the next one is ready; nil if there is none
}

// forecastIncludesAllActions reports whether the forecast run includes every action so far, including those of real clients.
func (s *Session) forecastIncludesAllActions() bool {
	return s.forecastRun != nil && len(s.forecastRun.Actions) == len(s.Actions)
}

// dropStaleForecast discards the forecast if it is out of date.
func (s *Session) dropStaleForecast() {
	// recent is how long a forecast is kept even though it lacks the latest requests from real clients. A heuristic: five Lease renewals.
	const recent = 10 * time.Second
	// While the clock stands still, a forecast never gets too old, so any write ends it.
	hasMissedWrite := !s.ClockRunning && s.forecastState.clientWritesAtStart != s.clientWriteCount()
	switch {
	case s.forecastRun == nil || s.forecastIncludesAllActions():
	case s.forecastState.clientActionsAtStart != len(s.ConnectedClients().UserActions):
		s.invalidateForecast()
	case s.resumeBackgroundWork == nil && (hasMissedWrite || s.Now()-s.forecastState.startedAt > recent):
		s.forecastRun.close()
		s.forecastRun, s.forecastState.previous = nil, s.forecastRun.cachedReport
	}
}

// Forecast returns the future as simulated a few seconds ago, if real clients have sent requests since then. It returns
// nil if Report already contains everything that is known.
func (s *Session) Forecast() *story.RunRecord {
	switch {
	case s.ForecastLookahead() == 0:
		return s.forecastState.previous
	case !s.forecastIncludesAllActions():
		return s.forecastRun.cachedReport
	}
	return nil
}

// Digest returns the digest of the run's trace so far. Replaying a saved session produces the same digest.
func (r *InteractiveRun) Digest() string { return r.run.Kernel.Trace().Digest() }
