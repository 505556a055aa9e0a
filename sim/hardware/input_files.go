package hardware

import (
	"ksim/sim"
)

// This file finds, for the trace, the command that repaired a program that kept failing. Someone corrects a file and waits, and
// systemd or the kubelet starts the program again by itself. No chain of messages leads from the command to that start, so the two are
// connected through the files that the failed process has read.

// reasonInputFileChanged is the reason of the trace event for an automatic restart that finds an input file changed.
const reasonInputFileChanged = "InputFileChanged"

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
	file, command := p.lastChangedFile(previous.inputFiles, func(name string, change sim.EventID) bool {
		return change != previous.inputFiles[name] && change != previous.startCause
	})
	if command == 0 || !trace.IsCausedBy(p.startCause, previous.cause) {
		return 0
	}
	event := sim.Event{Level: sim.LevelDetail, Reason: reasonInputFileChanged, Object: p.traceName(),
		Cause: command, Message: "the next automatic restart finds " + file + " changed"}
	if trace.Event(p.startCause).Reason == "BackOff" {
		event.Since = p.startCause
	}
	return p.scope.Emit(event)
}

// lastChangedFile returns the path in files that was most recently changed by a command, and that command's trace event. It considers only
// the changes for which isRelevant returns true, and returns zero values if there is none.
func (p *Process) lastChangedFile(files map[string]sim.EventID,
	isRelevant func(name string, change sim.EventID) bool) (file string, command sim.EventID) {
	for name := range files { // any order: the latest change wins, and then the first name
		change := p.machine.Disk().ChangeCause(name)
		if change == 0 || p.Kernel().Trace().Event(change).Level != sim.LevelFault || !isRelevant(name, change) {
			continue
		}
		if change > command || change == command && name < file {
			file, command = name, change
		}
	}
	return file, command
}
