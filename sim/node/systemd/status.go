package systemd

import (
	"bytes"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Status is what systemctl status knows of a service.
type Status struct {
	Name, Description string
	State             State
	Enabled           bool
	Process           *hardware.Process // nil: none
	PID               int               // of the last process; 0: there was none since the boot
	Argv              []string          // of the last process
	Exit              hardware.ExitStatus
	Restarts          int
	Since             sim.Time
	NeedsReload       bool // its file has changed since it was read
}

// Status returns a service's status. Errors: no such unit.
func (s *Manager) Status(name string) (Status, error) {
	u, err := s.service(name)
	if err != nil {
		return Status{}, err
	}
	now, err := s.read(name)
	return Status{Name: name, Description: u.file.description, State: u.state, Enabled: s.enabled[name],
		Process: u.process, PID: u.pid, Argv: u.argv, Exit: u.status, Restarts: u.restarts, Since: u.since,
		NeedsReload: err != nil || now != u.file}, nil
}

// image returns what lies at a path, nil if nothing does.
func (s *Manager) image(path string) hardware.Content {
	content, _ := s.machine.Disk().Read(path) // none is nil
	return content
}

// Busy reports whether a service runs from the very file at a path, which cannot be written then (ETXTBSY); another one
// may be moved into its place.
func (s *Manager) Busy(path string) bool {
	for _, u := range s.loaded { // any order: one is enough
		if u.process != nil && u.argv[0] == path && u.image != nil && u.image == s.image(path) {
			return true
		}
	}
	return false
}

// expand returns the command of a service with its variables filled in, $NAME and ${NAME}.
func (s *Manager) expand(f *file) []string {
	if len(f.environments) == 0 && len(f.environmentFiles) == 0 {
		return f.execStart
	}
	values := map[string]string{}
	set := func(line string) {
		name, value, assigns := strings.Cut(strings.TrimSpace(line), "=")
		if assigns && !strings.HasPrefix(name, "#") {
			values[name] = strings.Trim(value, `"'`)
		}
	}
	for _, line := range f.environments {
		set(line)
	}
	for _, path := range f.environmentFiles {
		text, err := s.machine.Disk().ReadFile(strings.TrimPrefix(path, "-"))
		if err != nil {
			continue
		}
		for _, line := range bytes.Split(text, []byte("\n")) {
			set(string(line))
		}
	}
	var argv []string
	for _, word := range f.execStart {
		name, alone := strings.CutPrefix(word, "$")
		if alone && !strings.HasPrefix(name, "{") { // $NAME alone becomes as many words as it has
			argv = append(argv, strings.Fields(values[name])...)
			continue
		}
		for {
			before, rest, found := strings.Cut(word, "${")
			name, after, closed := strings.Cut(rest, "}")
			if !found || !closed {
				break
			}
			word = before + values[name] + after
		}
		argv = append(argv, word)
	}
	return argv
}
