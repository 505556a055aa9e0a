package hardware

import (
	"cmp"
	"fmt"
	"strings"

	"ksim/sim"
)

// This file explains, for the trace, why a program no longer works after a restart. A mistake in a file does no harm until then, so
// both the change and the restart belong in the explanation. The restart is the Event.Cause of the events here. The change is only known to
// precede the failure, so it is their Event.Since, which "ksim why" shows beside the chain of causes.

// The reasons of the trace events about a program that was restarted with a bad configuration.
const (
	reasonStartFailed     = "StartFailedAfterChange"
	reasonWrongPortDialed = "WrongPortDialed" // Details.Count is the port
)

// IsConfigurationEvent reports whether a trace event connects a program's failure or recovery to a change of its configuration. Such an
// event is the simulator's explanation, and does not belong in the program's log.
func IsConfigurationEvent(e *sim.Event) bool {
	return e.Reason == reasonStartFailed || e.Reason == reasonWrongPortDialed || e.Reason == reasonInputFileChanged
}

// endedProcess is what the next process of a program needs to know about its predecessor.
type endedProcess struct {
	startedAt      sim.Time
	wrongPortEvent sim.EventID
}

func (p *Process) recordEndedProcess() {
	if p.IsCommand || p.isPeriodicCheck {
		return
	}
	if p.machine.endedProcesses == nil {
		p.machine.endedProcesses = map[string]endedProcess{}
	}
	p.machine.endedProcesses[p.Name] = endedProcess{p.startedAt, p.wrongPortEvent}
}

// suspectedInputChange returns the input file that most likely explains an error of the process, and the command that changed it between
// the program's previous start and this one. That is a changed file that the error names, or else the only one that has changed. It
// returns zero values if there is no such file.
func (p *Process) suspectedInputChange(errorText string) (file string, command sim.EventID) {
	previous, isRestart := p.machine.endedProcesses[p.Name]
	if !isRestart {
		return "", 0
	}
	trace := p.Kernel().Trace()
	lastChange := func(matches func(name string, change sim.EventID) bool) (string, sim.EventID) {
		return p.lastChangedFile(p.inputFiles, func(name string, change sim.EventID) bool {
			isBetweenStarts := previous.startedAt < trace.TimeOf(change) && trace.TimeOf(change) <= p.startedAt
			return isBetweenStarts && !trace.IsCausedBy(p.startCause, change) && matches(name, change)
		})
	}
	file, command = lastChange(func(name string, _ sim.EventID) bool { return strings.Contains(errorText, name) })
	if command != 0 || p.InContainer() { // Do not guess for a container: the mistake may be in its pod's spec, which is not among its input files.
		return file, command
	}
	file, command = lastChange(func(string, sim.EventID) bool { return true })
	if _, other := lastChange(func(_ string, change sim.EventID) bool { return change != command }); other != 0 {
		return "", 0
	}
	return file, command
}

// traceFailedStart is called when the process exits with an error message. If it has failed at its first start after a change of an
// input file, an event that says so becomes the trace cause.
func (p *Process) traceFailedStart(message string) {
	if p.changedInputEvent != 0 || p.Kernel().Cause() != p.startCause {
		return
	}
	file, command := p.suspectedInputChange(message)
	if command == 0 {
		return
	}
	p.Kernel().SetCause(p.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: reasonStartFailed, Object: p.traceName(), Since: command,
		Message: fmt.Sprintf("%s fails at its first start after a change of %s: %s", p.Name, file, message)}))
}

// traceWrongPort is called when the process connects to a port on which nothing has ever listened. It returns a trace event that blames the
// process's configuration, or 0 if there is no sign that the configuration was changed.
func (p *Process) traceWrongPort(port int) sim.EventID {
	previous, isRestart := p.machine.endedProcesses[p.Name]
	if p.wrongPortEvent != 0 || !isRestart || p.IsCommand {
		return p.wrongPortEvent
	}
	trace := p.Kernel().Trace()
	if previous.wrongPortEvent != 0 && trace.Event(previous.wrongPortEvent).Count == int64(port) {
		p.wrongPortEvent = previous.wrongPortEvent
		return p.wrongPortEvent
	}
	file, command := p.suspectedInputChange("")
	event := sim.Event{Level: sim.LevelDetail, Reason: reasonWrongPortDialed, Object: p.traceName(), Cause: p.startCause, Since: command,
		Message: fmt.Sprintf("%s connects to port %d, on which its server has never listened", p.Name, port),
		Count:   int64(port)}
	if command != 0 {
		event.Message += "; " + file + " was changed before its start"
	} else if origin := trace.OriginOf(p.startCause); origin == 0 || trace.Event(origin).Reason != "Command" {
		return 0
	}
	p.wrongPortEvent = p.scope.Emit(event)
	return p.wrongPortEvent
}

// recordReconfiguration records this start in the trace as the recovery, if the program's previous process dialed a wrong port. If the port
// is still wrong, the next start replaces that record.
func (p *Process) recordReconfiguration() {
	if event := p.machine.endedProcesses[p.Name].wrongPortEvent; event != 0 {
		p.Kernel().Trace().RecordRecovery(event, p.repairCause())
	}
}

// repairCause returns the trace event that explains why the program works again: the change of an input file, if there was one, or else the
// cause of this start.
func (p *Process) repairCause() sim.EventID { return cmp.Or(p.changedInputEvent, p.startCause) }

func (p *Process) traceName() string { return "process/" + p.machine.Name + "/" + p.Name }
