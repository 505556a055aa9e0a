package systemd

import (
	"errors"
	"fmt"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Models the syntax of unit files and systemd's warnings about them (systemd.syntax(7); src/shared/conf-parser.c and
// src/core/load-fragment.c, v255). Leaves out: templates, and the validation of settings that are not modeled.

// defaultStopTimeout is DefaultTimeoutStopSec (systemd-system.conf(5)).
const defaultStopTimeout = 90 * time.Second

// defaultStartTimeout is DefaultTimeoutStartSec. ksim applies it only to the ExecStartPost commands of a daemon.
const defaultStartTimeout = 90 * time.Second

// forever is the time span "infinity".
const forever = 100 * 365 * 24 * time.Hour

// unitFile holds the settings parsed from a unit file and its drop-ins.
type unitFile struct {
	path                                             string
	description                                      string
	execStartPre, execStart, execStartPost, execStop []command
	oneshot, remainAfterExit                         bool
	awaitsExec                                       bool   // the start fails if the main command cannot be executed
	restart                                          string // the restart policy, such as no, always or on-failure
	restartAfter                                     time.Duration
	timeoutStart, timeoutStop                        time.Duration
	startLimitBurst                                  int
	startLimitInterval                               time.Duration
	environments                                     []string
	// environmentFiles are read at each start. A file whose name starts with "-" is optional.
	environmentFiles []string
	workingDirectory string
	syslogIdentifier string
	conditionPaths   []string // paths that must exist for the service to start; those prefixed with "!" must not exist
	wants            []string // the services that are started with this one
	linkDirs         []string // the directories in which systemctl enable creates a symlink, such as multi-user.target.wants

	warnings      []string // what systemd logs when it loads the unit
	unmodeled     []string // the valid settings that have no effect in ksim
	hasBadSetting bool     // a setting is so bad that the service cannot be started
}

// command is the value of a setting such as ExecStart.
type command struct {
	argv           []string
	ignoresFailure bool // the command has the prefix "-"
}

// unitSource is a unit file or drop-in.
type unitSource struct{ path, text string }

// errInvalidValue makes systemd ignore a setting with a warning.
var errInvalidValue = errors.New("invalid value")

// parseUnit parses the unit file of the named service, followed by its drop-ins.
func parseUnit(name string, sources []unitSource) *unitFile {
	f := &unitFile{
		path:               sources[0].path,
		restart:            "no",
		restartAfter:       100 * time.Millisecond, // DefaultRestartSec in systemd-system.conf(5)
		timeoutStart:       defaultStartTimeout,
		timeoutStop:        defaultStopTimeout,
		startLimitBurst:    5,                // systemd's DefaultStartLimitBurst
		startLimitInterval: 10 * time.Second, // systemd's DefaultStartLimitIntervalSec
	}
	for _, source := range sources {
		f.parseSource(source)
	}
	problem := ""
	switch {
	case f.hasBadSetting:
		problem = "Unit configuration has fatal error, unit will not be started."
	case len(f.execStart) == 0 && len(f.execStop) == 0:
		problem = "Service has no ExecStart=, ExecStop=, or SuccessAction=. Refusing."
	case len(f.execStart) == 0 && !f.oneshot:
		problem = "Service has no ExecStart= setting, which is only allowed for Type=oneshot services. Refusing."
	case len(f.execStart) > 1 && !f.oneshot:
		problem = "Service has more than one ExecStart= setting, which is only allowed for Type=oneshot services. Refusing."
	case f.oneshot && (f.restart == "always" || f.restart == "on-success"):
		problem = "Service has Restart= set to either always or on-success, which isn't allowed for Type=oneshot services. Refusing."
	}
	if problem != "" {
		f.warnings, f.hasBadSetting = append(f.warnings, name+".service: "+problem), true
	}
	return f
}

func (f *unitFile) parseSource(source unitSource) {
	section, continued := "", ""
	for i, line := range strings.Split(source.text+"\n", "\n") {
		line = strings.TrimSuffix(line, "\r")
		if first := strings.TrimSpace(line); strings.HasPrefix(first, "#") || strings.HasPrefix(first, ";") {
			continue
		}
		if start, goesOn := strings.CutSuffix(line, `\`); goesOn {
			continued += start + " "
			continue
		}
		line, continued = strings.TrimSpace(continued+line), ""
		key, value, assigns := strings.Cut(line, "=")
		warning := ""
		switch {
		case line == "":
		case line[0] == '[' && !strings.HasSuffix(line, "]"):
			warning, f.hasBadSetting = fmt.Sprintf("Invalid section header '%s'", line), true
		case line[0] == '[':
			section = line[1 : len(line)-1]
			if settingNames(section) == "" && !strings.HasPrefix(section, "X-") {
				warning = fmt.Sprintf("Unknown section '%s'. Ignoring.", section)
			}
		case section == "":
			warning = "Assignment outside of section. Ignoring."
		case settingNames(section) == "", strings.HasPrefix(key, "X-"):
		case !assigns:
			warning = "Missing '=', ignoring line."
		default:
			warning = f.assign(section, strings.TrimSpace(key), strings.TrimSpace(value))
		}
		if warning != "" {
			f.warnings = append(f.warnings, fmt.Sprintf("%s:%d: %s", source.path, i+1, warning))
		}
	}
}

// settingNames returns the names of the settings in a section, separated by white space, or "" for an unknown section.
func settingNames(section string) string {
	switch section {
	case "Unit":
		return unitSettingNames
	case "Service":
		return serviceSettingNames
	case "Install":
		return installSettingNames
	}
	return ""
}

// assign applies one setting and returns systemd's warning about it, or "".
func (f *unitFile) assign(section, key, value string) (warning string) {
	known := false
	for name := range strings.FieldsSeq(settingNames(section)) {
		known = known || name == key
	}
	if !known {
		return fmt.Sprintf("Unknown key '%s' in section [%s], ignoring.", key, section)
	}
	modeled, err := f.set(key, value)
	if !modeled {
		f.unmodeled = append(f.unmodeled, key+"="+value)
	}
	switch {
	case err == nil:
		return ""
	case !errors.Is(err, errInvalidValue):
		return err.Error()
	case key == "Restart":
		return "Failed to parse service restart specifier, ignoring: " + value
	case key == "Type":
		return "Failed to parse service type, ignoring: " + value
	case key == "StartLimitBurst":
		return "Failed to parse unsigned value, ignoring: " + value
	}
	return "Failed to parse sec value, ignoring: " + value
}

// set applies a known setting. modeled is false if the setting could make a difference that ksim leaves out.
func (f *unitFile) set(key, value string) (modeled bool, err error) {
	switch key {
	case "Description":
		f.description = value
	case "ExecStartPre":
		return f.addCommand(&f.execStartPre, value)
	case "ExecStart":
		return f.addCommand(&f.execStart, value)
	case "ExecStartPost":
		return f.addCommand(&f.execStartPost, value)
	case "ExecStop":
		return f.addCommand(&f.execStop, value)
	case "Type":
		if !slices.Contains([]string{"simple", "exec", "notify", "notify-reload", "idle", "oneshot", "forking", "dbus"}, value) {
			return true, errInvalidValue
		}
		f.oneshot = value == "oneshot"
		f.awaitsExec = value == "exec" || strings.HasPrefix(value, "notify")
		return value != "forking" && value != "dbus", nil
	case "RemainAfterExit":
		f.remainAfterExit = slices.Contains([]string{"1", "yes", "y", "true", "t", "on"}, strings.ToLower(value))
	case "Environment":
		return true, f.addEnvironment(value)
	case "EnvironmentFile":
		f.environmentFiles = appendOrReset(f.environmentFiles, value)
	case "ConditionPathExists":
		f.conditionPaths = appendOrReset(f.conditionPaths, value)
	case "WorkingDirectory":
		f.workingDirectory = value
	case "SyslogIdentifier":
		f.syslogIdentifier = value
	case "Restart":
		if !slices.Contains([]string{"no", "always", "on-success", "on-failure", "on-abnormal", "on-abort", "on-watchdog"}, value) {
			return true, errInvalidValue
		}
		f.restart = value
	case "RestartSec":
		return true, parseTimeSpan(value, &f.restartAfter)
	case "TimeoutStopSec":
		return true, parseTimeout(value, &f.timeoutStop)
	case "TimeoutStartSec": // Only ExecStartPost is subject to it.
		err = parseTimeout(value, &f.timeoutStart)
		return err != nil || f.timeoutStart == forever, err
	case "TimeoutSec":
		if _, err := f.set("TimeoutStopSec", value); err != nil {
			return true, err
		}
		return f.set("TimeoutStartSec", value)
	case "StartLimitInterval", "StartLimitIntervalSec":
		return true, parseTimeSpan(value, &f.startLimitInterval)
	case "StartLimitBurst":
		n, err := strconv.ParseUint(value, 10, 31)
		if err != nil {
			return true, errInvalidValue
		}
		f.startLimitBurst = int(n)
	case "KillMode": // It matters only for containerd: in any other mode than process, stopping it would also kill all containers.
		return value == "process" || path.Base(f.path) != "containerd.service", nil
	case "Wants", "Requires":
		for unit := range strings.FieldsSeq(value) {
			if name, isService := strings.CutSuffix(unit, ".service"); isService {
				f.wants = append(f.wants, name)
			}
		}
		return allHaveSuffix(value, ".target") || key == "Wants" && allHaveSuffix(value, ".target", ".service"), nil
	case "WantedBy", "RequiredBy":
		for target := range strings.FieldsSeq(value) {
			f.linkDirs = append(f.linkDirs, target+map[string]string{"WantedBy": ".wants", "RequiredBy": ".requires"}[key])
		}
		return allHaveSuffix(value, ".target"), nil
	default:
		return isIgnorableSetting(key, value), nil
	}
	return true, nil
}

// parseTimeout is like parseTimeSpan, but 0 turns the timeout off.
func parseTimeout(text string, to *time.Duration) error {
	err := parseTimeSpan(text, to)
	if *to == 0 {
		*to = forever
	}
	return err
}

// isIgnorableSetting reports whether a setting makes no difference to anything that ksim shows.
func isIgnorableSetting(key, value string) bool {
	switch key {
	case "Documentation", "CPUAccounting", "MemoryAccounting", "Delegate":
		return true
	case "After", "Before": // services start after all targets, and wait for containerd themselves
		return allHaveSuffix(value, ".target", "containerd.service")
	case "User", "Group":
		return value == "root"
	case "StandardOutput", "StandardError":
		return strings.HasPrefix(value, "journal")
	case "OOMScoreAdjust": // the OOM killer does not choose services
		return strings.HasPrefix(value, "-")
	case "LimitNOFILE", "LimitNPROC", "LimitCORE", "TasksMax":
		const generous = 4096 // A heuristic: no component of a small cluster needs more.
		n, _ := strconv.Atoi(value)
		return value == "infinity" || n >= generous
	}
	return false
}

// allHaveSuffix reports whether each unit in a list has one of the suffixes.
func allHaveSuffix(list string, suffixes ...string) bool {
	for unit := range strings.FieldsSeq(list) {
		if !slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(unit, suffix) }) {
			return false
		}
	}
	return true
}

// appendOrReset adds a value to a list. An empty value, as in a drop-in, resets the list.
func appendOrReset(list []string, value string) []string {
	if value == "" {
		return nil
	}
	return append(list, value)
}

func (f *unitFile) addEnvironment(value string) (err error) {
	words, balanced := splitWords(value)
	if !balanced {
		return fmt.Errorf("Invalid syntax, ignoring: %s", value)
	}
	if value == "" {
		f.environments = nil
	}
	for _, word := range words {
		if name, _, assigns := strings.Cut(word, "="); !assigns || name == "" || strings.ContainsAny(name, "- ") {
			err = fmt.Errorf("Invalid environment assignment, ignoring: %s", word)
			continue
		}
		f.environments = append(f.environments, word)
	}
	return err
}

// addCommand adds a command line to a list. An empty one resets the list.
func (f *unitFile) addCommand(list *[]command, line string) (modeled bool, err error) {
	if line == "" {
		*list = nil
		return true, nil
	}
	argv, balanced := splitWords(line)
	if !balanced || len(argv) == 0 {
		f.hasBadSetting = true
		return true, fmt.Errorf("Unbalanced quoting, ignoring: %q", line)
	}
	executable := strings.TrimLeft(argv[0], "-+!@:")
	prefix := strings.TrimSuffix(argv[0], executable)
	if executable == "" || !path.IsAbs(executable) && strings.Contains(executable, "/") {
		f.hasBadSetting = true
		return true, fmt.Errorf("Neither a valid executable name nor an absolute path: %s", executable)
	}
	argv[0] = executable
	*list = append(*list, command{argv, strings.Contains(prefix, "-")})
	return !strings.ContainsAny(prefix, "@:") && !slices.Contains(argv, ";") && !hasUnmodeledSpecifier(line), nil
}

// hasUnmodeledSpecifier reports whether text has a specifier, such as %i, that expandCommand does not replace.
func hasUnmodeledSpecifier(text string) bool {
	for _, after := range strings.Split(strings.ReplaceAll(text, "%%", ""), "%")[1:] {
		if after != "" && strings.Contains("abcdefgijklmopqrstuvwxyzABCDEFGIJKLMOPQRSTUVWXYZ", after[:1]) {
			return true
		}
	}
	return false
}

// parseTimeSpan parses a time span (systemd.time(7)) into *to, which it leaves unchanged on failure.
func parseTimeSpan(text string, to *time.Duration) error {
	if text == "infinity" {
		*to = forever
		return nil
	}
	if text == "" {
		return errInvalidValue
	}
	var total time.Duration
	for text != "" {
		term := timeSpanTerm.FindStringSubmatch(text)
		if term == nil || timeUnits[term[2]] == 0 {
			return errInvalidValue
		}
		count, err := strconv.ParseFloat(term[1], 64)
		if err != nil {
			return errInvalidValue
		}
		// float: a single multiplication, which rounds the same way on all CPUs.
		length := min(math.Round(count*float64(timeUnits[term[2]])), float64(forever))
		total = min(total+time.Duration(length), forever)
		text = text[len(term[0]):]
	}
	*to = total
	return nil
}

// timeSpanTerm matches the first number of a time span and its unit.
var timeSpanTerm = regexp.MustCompile(`^\+?([0-9.]+)\s*([a-zM]*)\s*`)

const (
	day  = 24 * time.Hour
	year = 365*day + 6*time.Hour
)

// timeUnits are the units of systemd.time(7).
var timeUnits = map[string]time.Duration{
	"us": time.Microsecond, "usec": time.Microsecond,
	"ms": time.Millisecond, "msec": time.Millisecond,
	"": time.Second, "s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	"M": year / 12, "month": year / 12, "months": year / 12,
	"y": year, "year": year, "years": year,
}

// splitWords splits a command line or a list of assignments at unquoted white space, and removes quotes and escapes.
func splitWords(line string) (words []string, balanced bool) {
	var word []byte
	inWord, quote := false, byte(0)
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && i+1 < len(line) && strings.IndexByte(`\"'nt`, line[i+1]) >= 0:
			i++
			word = append(word, "\\\"'\n\t"[strings.IndexByte(`\"'nt`, line[i])])
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote == 0 && (c == ' ' || c == '\t'):
			if inWord {
				words = append(words, string(word))
			}
			word, inWord = word[:0], false
			continue
		default:
			word = append(word, c)
		}
		inWord = true
	}
	if inWord {
		words = append(words, string(word))
	}
	return words, quote == 0
}
