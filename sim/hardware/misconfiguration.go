package hardware

import (
	"cmp"
	"fmt"

	"ksim/sim"
)

// This file explains, for the trace, why a program no longer works after a restart. A mistake in a file does no harm until then, so
// both the change and the restart belong in the explanation. The restart is the Cause of the events here. The change is their Since,
// because it is only known to precede the failure.

// The reasons of the trace events about a program that was restarted with a bad configuration.
const (
	reasonStartFailed      = "StartFailedAfterChange"
	reasonUnusedPortDialed = "UnusedPortDialed"
)

// IsConfigurationEvent reports whether a trace event connects a program's failure or recovery to a change of its configuration. Such an
// event is the simulator's explanation, and does not belong in the program's log.
func IsConfigurationEvent(e *sim.Event) bool {
	return e.Reason == reasonStartFailed || e.Reason == reasonUnusedPortDialed || e.Reason == reasonInputFileChanged
}

// endedProcess is what the next process of a program needs to know about its predecessor.
type endedProcess struct {
	started         sim.Time
	unusedPortEvent sim.EventID
}

func (p *Process) recordEndedProcess() {
	if p.IsCommand || p.isPeriodicCheck {
		return
	}
	if p.machine.endedProcesses == nil {
		p.machine.endedProcesses = map[string]endedProcess{}
	}
	p.machine.endedProcesses[p.Name] = endedProcess{p.started, p.unusedPortEvent}
}

// inputChangedBeforeStart returns the input file that a command changed last between the program's previous start and this one, and that
// command. It returns zero values if there is none.
func (p *Process) inputChangedBeforeStart() (file string, command sim.EventID) {
	previous, isRestart := p.machine.endedProcesses[p.Name]
	if !isRestart {
		return "", 0
	}
	trace := p.Kernel().Trace()
	return p.lastChangedFile(p.inputFiles, func(_ string, change sim.EventID) bool {
		return previous.started < trace.TimeOf(change) && trace.TimeOf(change) <= p.started && !trace.IsCausedBy(p.startCause, change)
	})
}

// traceFailedStart is called when the process exits with an error message. If it has failed at its first start after a change of an
// input file, an event that says so becomes the trace cause.
func (p *Process) traceFailedStart(message string) {
	if p.changedInputEvent != 0 || p.Kernel().Cause() != p.startCause {
		return
	}
	file, command := p.inputChangedBeforeStart()
	if command == 0 {
		return
	}
	p.Kernel().SetCause(p.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: reasonStartFailed, Object: p.traceName(), Since: command,
		Message: fmt.Sprintf("%s fails at its first start after a change of %s: %s", p.Name, file, message)}))
}

// traceUnusedPort is called when the process connects to a port on which nothing has ever listened. It returns an event that blames
// the process's configuration, or 0 if nothing can have changed that.
func (p *Process) traceUnusedPort(port int) sim.EventID {
	previous, isRestart := p.machine.endedProcesses[p.Name]
	if p.unusedPortEvent != 0 || !isRestart || p.IsCommand {
		return p.unusedPortEvent
	}
	trace := p.Kernel().Trace()
	file, command := p.inputChangedBeforeStart()
	if command == 0 && previous.unusedPortEvent != 0 && trace.Event(previous.unusedPortEvent).Count == int64(port) {
		p.unusedPortEvent = previous.unusedPortEvent
		return p.unusedPortEvent
	}
	event := sim.Event{Level: sim.LevelDetail, Reason: reasonUnusedPortDialed, Object: p.traceName(), Cause: p.startCause, Since: command,
		Message: fmt.Sprintf("%s connects to port %d, on which its server has never listened", p.Name, port),
		Details: sim.Details{Count: int64(port)}}
	if command != 0 {
		event.Message += "; " + file + " was changed before its start"
	} else if origin := trace.OriginOf(p.startCause); origin == 0 || trace.Event(origin).Reason != "Command" {
		return 0
	}
	p.unusedPortEvent = p.scope.Emit(event)
	return p.unusedPortEvent
}

// recordReconfiguration records the start of the process as the repair of its predecessor's wrong port. If the port is still wrong,
// the next start replaces that record.
func (p *Process) recordReconfiguration() {
	if event := p.machine.endedProcesses[p.Name].unusedPortEvent; event != 0 {
		p.Kernel().Trace().RecordRecovery(event, p.repairCause())
	}
}

// repairCause returns the trace event to credit if the process works, although its predecessor did not.
func (p *Process) repairCause() sim.EventID { return cmp.Or(p.changedInputEvent, p.startCause) }

func (p *Process) traceName() string { return "process/" + p.machine.Name + "/" + p.Name }
