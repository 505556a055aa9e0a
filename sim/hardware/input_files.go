package hardware

import (
	"ksim/sim"
)

// This file finds, for the trace, the command that repaired a program that kept failing. Someone corrects a file and waits, and
// systemd or the kubelet starts the program again by itself. No chain of messages leads from the command to that start, so the two are
// connected through the files that the failed process has read.

// ReasonInputFileChanged is the reason of the trace event for an automatic restart that finds an input file changed.
// The event only explains the restart, and does not belong in the program's log.
const ReasonInputFileChanged = "InputFileChanged"

// RecordInputFile records that the process depends on the file at a path of the machine's disk, which need not exist. This affects only
// the causes in the trace. It is called automatically for files that the process reads in its main function or with ReadFile.
func (p *Process) RecordInputFile(path string) {
	if p.IsCommand || p.isPeriodicCheck {
		return
	}
	if p.inputFiles == nil {
		p.inputFiles = map[string]sim.EventID{}
	}
	disk := p.machine.Disk()
	for _, name := range []string{path, disk.Resolve(path)} {
		p.inputFiles[name] = disk.ChangeCause(name)
	}
}

// runMain runs the main function of the process, and records the files that it reads.
func (p *Process) runMain(main func(*Process)) {
	p.mainHasRun = true
	p.Kernel().SetCause(p.changedInputEvent)
	disk := p.machine.Disk()
	disk.startingProcess = p
	main(p)
	disk.startingProcess = nil
}

// emitChangedInput emits an event if the process is an automatic restart after a failure, and a command has changed a file that the
// failed process had read. It returns that event, whose cause is the command, or 0.
func (p *Process) emitChangedInput(previous *programExit) sim.EventID {
	trace := p.Kernel().Trace()
	var file string
	var command sim.EventID
	for name, whenRead := range previous.inputFiles { // any order: the latest change wins, and then the first name
		change := p.machine.Disk().ChangeCause(name)
		if change == whenRead || change == previous.startCause || change == 0 || trace.Event(change).Level != sim.LevelFault {
			continue
		}
		if change > command || change == command && name < file {
			file, command = name, change
		}
	}
	if command == 0 || !trace.IsCausedBy(p.startCause, previous.cause) {
		return 0
	}
	event := sim.Event{Level: sim.LevelDetail, Reason: ReasonInputFileChanged, Object: "process/" + p.machine.Name + "/" + p.Name,
		Cause: command, Message: "the next automatic restart finds " + file + " changed"}
	if trace.Event(p.startCause).Reason == "BackOff" {
		event.Since = p.startCause
	}
	return p.scope.Emit(event)
}
