package systemd

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Status holds the information that systemctl status shows for a service.
type Status struct {
	Name, Description string
	State             State
	UnitFileState     string            // see Manager.UnitFileState
	Path              string            // the unit file
	LoadErr           error             // why the service cannot be started, or nil
	Process           *hardware.Process // the running process; nil if there is none
	PID               int               // the PID of the most recent process; 0 if there has been none since boot
	Argv              []string          // the command line of the most recent process
	Exit              hardware.ExitStatus
	Restarts          int
	Since             sim.Time
	IsInStartPost     bool // the start is waiting for an ExecStartPost command
	NeedsReload       bool // the unit file has changed since it was loaded
}

// Status returns a service's status, or an error if there is no such unit.
func (m *Manager) Status(name string) (Status, error) {
	u, err := m.service(name)
	if err != nil {
		return Status{}, err
	}
	now, err := m.readUnitFile(name)
	return Status{Name: name, Description: u.file.description, State: u.state, UnitFileState: m.UnitFileState(name),
		Path: cmp.Or(m.UnitPath(name+".service"), u.file.path), LoadErr: u.loadErr,
		Process: u.process, PID: u.pid, Argv: u.argv, Exit: u.status, Restarts: u.restarts, Since: u.stateChangedAt,
		IsInStartPost: u.startPost != nil, NeedsReload: err == nil && now != u.file || err != nil && u.loadErr == nil}, nil
}

// readExecutable returns the content of the compiled program at path. It returns nil if there is none, or for a script.
func (m *Manager) readExecutable(path string) hardware.FileContent {
	content, _ := m.machine.Disk().Read(path) // content is nil if the file does not exist
	if _, isText := content.(hardware.FileBytes); isText {
		return nil
	}
	return content
}

// IsExecutableBusy reports whether a service is running the file at path. Such a file cannot be written (ETXTBSY), but
// it can be replaced by a rename.
func (m *Manager) IsExecutableBusy(path string) bool {
	for _, u := range m.loadedServices { // any order: any match gives the same result
		if u.process != nil && u.argv[0] == path && u.executable != nil && u.executable == m.readExecutable(path) {
			return true
		}
	}
	return false
}

// environment returns the variables that a unit sets with Environment= and EnvironmentFile=. It fails if a file that
// is not optional is missing.
func (m *Manager) environment(f *unitFile) (map[string]string, error) {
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
		text, err := m.machine.Disk().ReadFile(strings.TrimPrefix(path, "-"))
		if err != nil && !strings.HasPrefix(path, "-") {
			return nil, err
		}
		for line := range bytes.SplitSeq(text, []byte("\n")) {
			set(string(line))
		}
	}
	return values, nil
}

// expandCommand returns a command line of a service with $NAME, ${NAME} and the common specifiers replaced.
func (m *Manager) expandCommand(u *service, c command) []string {
	value := func(name string) string {
		if name == "MAINPID" && u.process != nil {
			return strconv.Itoa(u.pid)
		}
		return u.environment[name]
	}
	argv := []string{c.argv[0]}
	for _, word := range c.argv[1:] {
		if strings.Contains(word, "%") {
			word = strings.NewReplacer("%%", "%", "%n", u.name+".service", "%N", u.name, "%H", m.machine.Name, "%h", "/root").Replace(word)
		}
		if name, alone := strings.CutPrefix(word, "$"); alone && !strings.HasPrefix(name, "{") && !strings.HasPrefix(name, "$") {
			argv = append(argv, strings.Fields(value(name))...) // a standalone $NAME is split into words
			continue
		}
		expanded := ""
		for {
			before, rest, found := strings.Cut(word, "$")
			expanded += before
			if !found {
				break
			}
			if name, after, closed := strings.Cut(rest, "}"); closed && strings.HasPrefix(name, "{") && !strings.Contains(name, ":") {
				expanded, word = expanded+value(name[1:]), after
			} else {
				expanded, word = expanded+"$", strings.TrimPrefix(rest, "$")
			}
		}
		argv = append(argv, expanded)
	}
	return argv
}
