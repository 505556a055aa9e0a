package systemd

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/unit"
)

// defaultStopTimeout is DefaultTimeoutStopSec (systemd-system.conf(5)).
const defaultStopTimeout = 90 * time.Second

// unitFile holds the settings parsed from a unit file.
type unitFile struct {
	description        string
	execStart          []string
	restart            string // the restart policy: no, always or on-failure
	restartAfter       time.Duration
	timeoutStop        time.Duration
	startLimitBurst    int
	startLimitInterval time.Duration
	environments       []string
	// environmentFiles are read at each start. A file whose name starts with "-" is optional.
	environmentFiles []string
}

// parseUnitFile parses a unit file. Keys that have no effect in the simulation are ignored, as systemd ignores unknown
// keys.
func parseUnitFile(text []byte) (*unitFile, error) {
	options, err := unit.Deserialize(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	f := &unitFile{
		restart:            "no",
		restartAfter:       100 * time.Millisecond, // DefaultRestartSec in systemd-system.conf(5)
		timeoutStop:        defaultStopTimeout,
		startLimitBurst:    5,                // systemd's DefaultStartLimitBurst
		startLimitInterval: 10 * time.Second, // systemd's DefaultStartLimitIntervalSec
	}
	for _, o := range options {
		var bad error
		switch o.Name {
		case "Description":
			f.description = o.Value
		case "ExecStart": // an empty ExecStart= in a drop-in resets the earlier ones
			f.execStart = splitCommand(o.Value)
		case "Environment":
			f.environments = append(f.environments, splitCommand(o.Value)...)
		case "EnvironmentFile":
			f.environmentFiles = append(f.environmentFiles, o.Value)
		case "Restart":
			f.restart = o.Value
		case "RestartSec":
			f.restartAfter, bad = parseTimeSpan(o.Value)
		case "TimeoutStopSec":
			f.timeoutStop, bad = parseTimeSpan(o.Value)
		case "StartLimitInterval", "StartLimitIntervalSec":
			f.startLimitInterval, bad = parseTimeSpan(o.Value)
		case "StartLimitBurst":
			f.startLimitBurst, bad = strconv.Atoi(o.Value)
		}
		if bad != nil {
			return nil, fmt.Errorf("failed to parse %s= value %q", o.Name, o.Value)
		}
	}
	if len(f.execStart) == 0 {
		return nil, fmt.Errorf("service has no ExecStart= setting")
	}
	return f, nil
}

// parseTimeSpan parses a systemd time span (systemd.time(7)): a number of seconds, or a number with a unit.
func parseTimeSpan(text string) (time.Duration, error) {
	if n, err := strconv.Atoi(text); err == nil {
		return time.Duration(n) * time.Second, nil
	}
	return time.ParseDuration(strings.Replace(text, "min", "m", 1))
}

// splitCommand splits a command line or a list of assignments at unquoted whitespace. Backslashes left over from line
// continuations are dropped.
func splitCommand(line string) []string {
	var words []string
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimSpace(line) {
		end, skip := strings.IndexAny(line, " \t\n"), 0
		if line[0] == '"' || line[0] == '\'' {
			end, skip = strings.IndexByte(line[1:], line[0])+1, 1
		}
		if end <= 0 {
			end = len(line)
		}
		if word := line[skip:end]; word != `\` {
			words = append(words, strings.Trim(word, `"'`))
		}
		line = line[min(end+skip, len(line)):]
	}
	return words
}
