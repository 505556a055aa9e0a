package systemd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// journalEvent is the kind of service event that systemd logs.
type journalEvent uint8

const (
	eventStarted journalEvent = iota
	eventStopping
	eventStopped
	eventDeactivated
	eventExited
	eventFailed
	eventRestartScheduled
	eventText // a free-form line, stored in the entry's description
)

// journalEntry is a journal record that is formatted only when it is read.
type journalEntry struct {
	at                      sim.Time
	event                   journalEvent
	unit                    string
	description             string
	source                  string // the program that wrote the line; "" for systemd
	pid, exitCodeOrRestarts int
}

// JournalLine is a journal line written by systemd itself, or by a script that it runs.
type JournalLine struct {
	At            time.Time // the timestamp on the machine's clock
	SimTime       sim.Time
	Unit          string
	PID           int  // the PID of the service's process at that time
	ProcessExited bool // the line reports that the process exited
	Text          string
	Source        string // the name of the program that wrote the line; "" for systemd
}

func (m *Manager) logEvent(c journalEvent, u *service, n int) {
	m.appendToJournal(journalEntry{event: c, unit: u.name, description: u.file.description, pid: u.pid, exitCodeOrRestarts: n})
}

func (m *Manager) logText(unit, text string) {
	e := journalEntry{event: eventText, unit: unit, description: text}
	if u := m.loadedServices[unit]; u != nil {
		e.pid = u.pid
	}
	m.appendToJournal(e)
}

// maxJournalEntries limits the journal. When it is reached, the older half is dropped. The value is arbitrary.
const maxJournalEntries = 40_000

func (m *Manager) appendToJournal(e journalEntry) {
	if len(m.journal) >= maxJournalEntries {
		m.journal = slices.Delete(m.journal, 0, maxJournalEntries/2)
	}
	e.at = m.machine.Datacenter().Kernel().Now()
	m.journal = append(m.journal, e)
}

// Output returns the standard output of a process that a service has started. Each line goes to the journal.
func (m *Manager) Output(p *hardware.Process) io.Writer {
	u := m.serviceOf(p)
	source := cmp.Or(u.file.syslogIdentifier, p.Name)
	w := &journalWriter{manager: m, entry: journalEntry{event: eventText, unit: u.name, pid: p.PID, source: source}}
	p.Scope().OnKill(func() {
		if len(w.partialLine) > 0 {
			_, _ = w.Write([]byte("\n")) // cannot fail
		}
	})
	return w
}

type journalWriter struct {
	manager     *Manager
	entry       journalEntry
	partialLine []byte
}

// Write implements io.Writer.
func (w *journalWriter) Write(b []byte) (int, error) {
	const maxLineLength = 48 << 10 // LineMax in journald.conf(5)
	for line := range bytes.Lines(b) {
		w.partialLine = append(w.partialLine, line...)
		if text, whole := bytes.CutSuffix(w.partialLine, []byte("\n")); whole || len(text) > maxLineLength {
			w.entry.description = string(text[:min(len(text), maxLineLength)])
			w.manager.appendToJournal(w.entry)
			w.partialLine = w.partialLine[:0]
		}
	}
	return len(b), nil
}

// describeUnit returns how the journal names a service.
func describeUnit(name, description string) string {
	if description == "" {
		return name + ".service"
	}
	return name + ".service - " + description
}

// Journal returns systemd's log of service events, oldest first. The journal persists across reboots.
func (m *Manager) Journal() []JournalLine {
	lines := make([]JournalLine, 0, len(m.journal))
	for i := range m.journal {
		e := &m.journal[i]
		lines = append(lines, JournalLine{At: m.machine.Clock().At(e.at), SimTime: e.at, Unit: e.unit, PID: e.pid,
			ProcessExited: e.event == eventDeactivated || e.event == eventExited, Text: e.text(), Source: e.source})
	}
	return lines
}

// text formats an entry as systemd 255 does (src/core/service.c, unit.c).
func (e *journalEntry) text() string {
	unit := e.unit + ".service"
	named := describeUnit(e.unit, e.description)
	switch e.event {
	case eventText:
		return e.description
	case eventStarted:
		return "Started " + named + "."
	case eventStopping:
		return "Stopping " + named + "..."
	case eventStopped:
		return "Stopped " + named + "."
	case eventDeactivated:
		return unit + ": Deactivated successfully."
	case eventExited:
		return unit + ": Main process exited, " + ExitText(e.exitCodeOrRestarts)
	case eventRestartScheduled:
		return fmt.Sprintf("%s: Scheduled restart job, restart counter is at %d.", unit, e.exitCodeOrRestarts)
	}
	return unit + ": Failed with result '" + ExitResultName(e.exitCodeOrRestarts) + "'."
}

// ExitResultName returns systemd's result name for a nonzero exit status: "signal" for 129 to 159, and "exit-code" otherwise.
func ExitResultName(code int) string {
	if code > 128 && code < 160 {
		return "signal"
	}
	return "exit-code"
}

// ExitText formats an exit status as systemd does, for example "code=exited, status=1/FAILURE".
func ExitText(code int) string {
	switch code {
	case 0:
		return "code=exited, status=0/SUCCESS"
	case 1:
		return "code=exited, status=1/FAILURE"
	case 2:
		return "code=exited, status=2/INVALIDARGUMENT"
	case 137:
		return "code=killed, status=9/KILL"
	case 143:
		return "code=killed, status=15/TERM"
	case exitCodeChdirFailed:
		return "code=exited, status=200/CHDIR"
	case exitCodeExecFailed:
		return "code=exited, status=203/EXEC"
	}
	return fmt.Sprintf("code=exited, status=%d/n/a", code)
}
