package hostctl

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/lb/balancer"
	"ksim/sim/node/systemd"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// Models systemctl, service and journalctl (systemd 255). Leaves out: units other than services, dependencies,
// targets, and start-up notification (a Type=notify service counts as started once its process runs).

type programCall = program.Call

// Programs returns the commands, in the order in which help lists them.
func Programs() []*program.Program {
	return slices.Concat(processAndNetworkPrograms(), processSearchPrograms(), []*program.Program{
		{Name: "systemctl", Usage: "systemctl start|stop|restart|enable|disable|mask|status|cat|... SERVICE...",
			Help: "control the services of this machine", Run: systemctl},
		{Name: "service", Usage: "service NAME start|stop|restart|status", Help: "the older form of systemctl",
			Run: runServiceCommand},
		{Name: "journalctl", Usage: "journalctl [-u SERVICE] [-k] [-n N] [--since TIME] [-f]",
			Help: "show the logs of services", Run: journalctl},
		{Name: "crictl", Usage: "crictl ps|pods|logs|inspect|stop|rm|images ...", Help: "control this machine's containers",
			Run: crictl},
		{Name: "reboot", Usage: "reboot", Help: "shut this machine down and start it again", Run: runRebootOrPoweroff},
		{Name: "poweroff", Usage: "poweroff", Help: "shut this machine down", Run: runRebootOrPoweroff},
		{Name: "shutdown", Usage: "shutdown [-r] [-h] [-c] [now|+MINUTES|HH:MM]", Help: "the same, or a reboot, at a given time",
			Run: shutdown},
		{Name: "openssl", Usage: "openssl x509|verify|req|rsa|genrsa [-in FILE] [-out FILE] [-noout] [-enddate] [-subject] ...",
			Help: "show or verify a certificate, or ask for one", Run: openssl},
	})
}

// Exit statuses of systemctl (see its manual; those of status follow the LSB).
const (
	exitInactive     = 3
	exitNoSuchUnit   = 4
	exitNotInstalled = 5
)

func runServiceCommand(c *programCall) int {
	if len(c.Args) > 3 || len(c.Args) == 2 && slices.Contains([]string{"--status-all", "--version", "-V"}, c.Args[1]) {
		return c.Refusef(1, "service %s is not modelled by ksim; there is service NAME COMMAND", program.JoinArgs(c.Args[1:]))
	}
	if len(c.Args) != 3 {
		return c.Failf(1, "Usage: service < option > | --status-all | [ service_name [ command | --full-restart ] ]")
	}
	inner := *c
	inner.Args = []string{"systemctl", c.Args[2], c.Args[1]}
	return systemctl(&inner)
}

// systemdCommand is an invocation of systemctl or journalctl, with the unit that it currently operates on.
type systemdCommand struct {
	*programCall
	systemd        *systemd.Manager
	unit           string
	hasNowFlag     bool     // --now was given
	hasNoBlockFlag bool     // --no-block was given
	kernelOnly     bool     // journalctl -k
	hasAllFlag     bool     // --all was given
	isQuiet        bool     // --quiet was given
	stateFilter    []string // the values of --state; --failed stands for --state=failed
	// jobWaiters has a function for each queued job, which waits for it and returns the exit status. Like the real systemctl, the command
	// queues the jobs of all its units before it waits for any.
	jobWaiters []func() int
}

func systemctl(c *programCall) int {
	var words []string
	r := systemdCommand{programCall: c, systemd: admin.ClusterOf(c.Env).Systemd(c.Env.Machine.Name)}
	for _, arg := range c.Args[1:] {
		switch {
		case arg == "--now":
			r.hasNowFlag = true
		case arg == "--no-block":
			r.hasNoBlockFlag = true
		case arg == "--failed":
			r.stateFilter = append(r.stateFilter, "failed")
		case strings.HasPrefix(arg, "--state="):
			r.stateFilter = append(r.stateFilter, strings.Split(strings.TrimPrefix(arg, "--state="), ",")...)
		case arg == "--all":
			r.hasAllFlag = true
		case arg == "-q" || arg == "--quiet":
			r.isQuiet = true
		case arg == "--no-pager" || arg == "-l" || arg == "--full" || strings.HasPrefix(arg, "--type=service"):
		case strings.HasPrefix(arg, "-"):
			return c.Refusef(1, "systemctl: the option %s is not modelled by ksim", arg)
		default:
			words = append(words, strings.TrimSuffix(arg, ".service"))
		}
	}
	if len(words) == 0 {
		words = []string{"list-units"}
	}
	verb, units := words[0], words[1:]
	if len(units) > 0 && slices.Contains([]string{"daemon-reload", "daemon-reexec", "reboot", "poweroff", "halt"}, verb) {
		return c.Failf(1, "Too many arguments.")
	}
	switch verb {
	case "daemon-reload", "daemon-reexec":
		c.Proc.Sleep(daemonReloadDuration)
		r.systemd.DaemonReload()
		return 0
	case "reset-failed":
		return r.resetFailed(units)
	case "list-units":
		return r.listUnits(units)
	case "list-unit-files":
		return r.listUnitFiles(units)
	case "reboot":
		return reboot(c)
	case "poweroff", "halt":
		return poweroff(c)
	}
	do := unitVerbs[verb]
	switch {
	case do == nil && slices.Contains(strings.Fields(unmodeledSystemctlVerbs), verb):
		return c.Refusef(1, "systemctl %s is not modelled by ksim", verb)
	case do == nil:
		return c.Failf(1, "Unknown command verb '%s'.", verb)
	case len(units) == 0 && (verb == "status" || verb == "show" || verb == "is-failed"):
		return c.Refusef(1, "systemctl %s without a unit is not modelled by ksim", verb)
	case len(units) == 0:
		return c.Failf(1, "Too few arguments.")
	case slices.Contains(units, ""):
		return c.Failf(1, "Failed to mangle unit name: Invalid argument")
	}
	if slices.Contains(unitFileVerbs, verb) && slices.ContainsFunc(units, isUnitPattern) {
		return c.Failf(1, "Glob pattern passed to %s, but globs are not supported for this.", verb)
	}
	var statuses []int
	var first program.Advice
	for _, r.unit = range r.expandUnitPatterns(units) {
		if systemd.IsUnitName(r.unit) {
			statuses = append(statuses, r.handleNonServiceUnit(verb))
			continue
		}
		if verb == "status" && strings.Trim(r.unit, "0123456789") == "" {
			statuses = append(statuses, c.Refusef(1, "systemctl status with a PID is not modelled by ksim"))
			continue
		}
		if verb != "mask" && verb != "unmask" && r.isUnmodeledService(r.unit) { // masking needs no unit file
			statuses = append(statuses, c.Refusef(1, "systemctl: the service %s is not modelled by ksim", r.unit))
			continue
		}
		statuses = append(statuses, do(&r))
		if first.Reason == "" {
			first = r.unknownUnitAdvice(verb)
		}
	}
	for _, wait := range r.jobWaiters {
		statuses = append(statuses, wait())
	}
	c.PrintAdvice(first)
	if strings.HasPrefix(verb, "is-") { // the is-* verbs succeed if at least one unit is in the queried state
		return slices.Min(statuses)
	}
	return slices.Max(statuses)
}

// resetFailed implements reset-failed for the named services, or for all if there are none.
func (c *systemdCommand) resetFailed(patterns []string) (status int) {
	units := c.expandUnitPatterns(patterns)
	if len(patterns) == 0 {
		units = c.systemd.Services()
	}
	for _, unit := range units {
		if _, err := c.systemd.Status(unit); err != nil && !isUnitPattern(unit) && !systemd.IsUnitName(unit) && !c.isUnmodeledService(unit) {
			status = c.Failf(1, "Failed to reset failed state of unit %[1]s.service: Unit %[1]s.service not loaded.", unit)
		}
		c.systemd.ResetFailed(unit)
	}
	return status
}

// unmodeledSystemctlVerbs are the verbs of the real systemctl that ksim lacks, including the old names that it still accepts.
const unmodeledSystemctlVerbs = `add-requires add-wants bind cancel check clean condreload condrestart condstop default edit emergency exit
	force-reload freeze get-default help hibernate hybrid-sleep import-environment is-system-running isolate kexec kill link
	list-automounts list-dependencies list-jobs list-machines list-paths list-sockets list-timers log-level log-target mount-image preset
	preset-all reload-or-try-restart rescue revert service-log-level service-log-target service-watchdogs set-default set-environment
	set-property show-environment soft-reboot suspend suspend-then-hibernate switch-root thaw try-reload-or-restart unset-environment whoami`

// unmodeledBaseServices are services that every server has, but that ksim does not run. Optional ones, such as ufw, count as not installed.
const unmodeledBaseServices = `dbus ssh sshd systemd-journald systemd-logind systemd-modules-load systemd-networkd systemd-resolved
	systemd-sysctl systemd-timesyncd systemd-udevd`

// isUnmodeledService reports whether a real machine has the service, but this one does not.
func (c *systemdCommand) isUnmodeledService(unit string) bool {
	if !slices.Contains(strings.Fields(unmodeledBaseServices), unit) {
		return false
	}
	_, err := c.systemd.Status(unit)
	return err != nil && c.systemd.UnitPath(unit+".service") == ""
}

// unitFileVerbs are the verbs that act on unit files. They accept no patterns.
var unitFileVerbs = []string{"enable", "disable", "reenable", "mask", "unmask", "is-enabled"}

func isUnitPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// expandUnitPatterns replaces each pattern such as kube* with the loaded services that it matches, if there are any. The names that it
// returns lack the suffix ".service".
func (c *systemdCommand) expandUnitPatterns(patterns []string) []string {
	var names []string
	for _, pattern := range patterns {
		pattern = strings.TrimSuffix(pattern, ".service")
		matches := slices.DeleteFunc(c.systemd.Services(), func(name string) bool { return !matchesUnitPatterns([]string{pattern}, name) })
		if len(matches) == 0 {
			matches = []string{pattern}
		}
		names = append(names, matches...)
	}
	return names
}

// unknownUnitAdvice returns a suggestion if the unit does not exist. The verbs is-active, is-enabled, is-failed and show get none,
// because scripts use them to test for a unit.
func (c *systemdCommand) unknownUnitAdvice(verb string) program.Advice {
	if _, err := c.systemd.Status(c.unit); err == nil || strings.HasPrefix(verb, "is-") || verb == "show" {
		return program.Advice{}
	}
	if c.Env.Machine.Disk().Exists(systemd.UnitDir + "/" + c.unit + ".service") {
		return program.Advice{}
	}
	return advice.ForMissingSystemdUnit(admin.ClusterOf(c.Env), c.Env.Machine, verb, c.unit)
}

// daemonReloadDuration is how long systemctl daemon-reload takes. An estimate; not measured.
const daemonReloadDuration = 200 * time.Millisecond

// reportResult prints systemctl's message for a failed verb and returns the exit status, which is 0 if err is nil.
func (c *systemdCommand) reportResult(verb string, err error) int {
	if err == nil {
		return 0
	}
	if errors.Is(err, systemd.ErrMasked) {
		return c.Failf(1, "Failed to %s %s.service: %v", verb, c.unit, err)
	}
	if errors.Is(err, systemd.ErrNotFound) {
		return c.Failf(exitNotInstalled, "Failed to %s %s.service: %v", verb, c.unit, err)
	}
	return c.Failf(1, "Failed to %s %s.service: %v\nSee system logs and 'systemctl status %s.service' for details.", verb,
		c.unit, err, c.unit)
}

// warnIfNeedsReload prints a warning if the unit file has changed since the last daemon-reload.
func (c *systemdCommand) warnIfNeedsReload() {
	if status, err := c.systemd.Status(c.unit); err == nil && status.NeedsReload {
		c.Failf(0, "Warning: The unit file, source configuration file or drop-ins of %s.service changed on disk. "+
			"Run 'systemctl daemon-reload' to reload units.", c.unit)
	}
}

func (c *systemdCommand) start() int {
	c.warnIfNeedsReload()
	err := c.systemd.Start(c.unit)
	c.Proc.Sleep(time.Millisecond)
	if err != nil {
		return c.reportResult("start", err)
	}
	unit := c.unit
	c.addJob(func() int { return c.awaitStart(unit) })
	return 0
}

// addJob registers a function that waits for a job, unless --no-block was given. The function is called after the jobs of all units have
// been queued.
func (c *systemdCommand) addJob(wait func() int) {
	if !c.hasNoBlockFlag {
		c.jobWaiters = append(c.jobWaiters, wait)
	}
}

// awaitStart waits until a unit has started, and prints systemctl's message if that has failed.
func (c *systemdCommand) awaitStart(unit string) int {
	started := sim.NewFuture[string]()
	c.systemd.AfterStart(unit, func(failure string) { started.Resolve(failure, nil) })
	failure, _ := started.Await(c.Proc, sim.NoTimeout) // cannot fail: there is no deadline
	if failure == systemd.StartCanceled {
		return c.Failf(1, "Job for %s.service canceled.", unit)
	}
	if failure != "" {
		return c.Failf(1, "Job for %s.service failed because %s.\nSee \"systemctl status %[1]s.service\" and "+
			"\"journalctl -xeu %[1]s.service\" for details.", unit, failure)
	}
	return 0
}

func (c *systemdCommand) stop() int {
	c.warnIfNeedsReload()
	stopped := sim.NewFuture[struct{}]()
	if c.systemd.Stop(c.unit, func() { stopped.Resolve(struct{}{}, nil) }) != nil {
		return c.Failf(exitNotInstalled, "Failed to stop %s.service: Unit %s.service not loaded.", c.unit, c.unit)
	}
	c.addJob(func() int {
		_, _ = stopped.Await(c.Proc, sim.NoTimeout) // cannot fail: there is no deadline
		return 0
	})
	return 0
}

func (c *systemdCommand) restart() int {
	c.warnIfNeedsReload()
	unit, restarted := c.unit, sim.NewFuture[struct{}]()
	if err := c.systemd.Restart(unit, func() { restarted.Resolve(struct{}{}, nil) }); err != nil {
		return c.reportResult("restart", err)
	}
	c.addJob(func() int {
		_, _ = restarted.Await(c.Proc, sim.NoTimeout) // cannot fail: there is no deadline
		return c.awaitStart(unit)
	})
	return 0
}

// tryRestart restarts a unit unless it is stopped or has failed.
func (c *systemdCommand) tryRestart() int {
	status, err := c.systemd.Status(c.unit)
	if err == nil && (status.State == systemd.StateInactive || status.State == systemd.StateFailed) {
		return 0
	}
	return c.restart()
}

// reload makes a load balancer read its configuration again. The units of the other services have no ExecReload.
func (c *systemdCommand) reload() int {
	status, err := c.systemd.Status(c.unit)
	if err == nil && status.Process != nil && status.Process.StartupWait() > 0 {
		c.Proc.Sleep(status.Process.StartupWait())
		status, err = c.systemd.Status(c.unit)
	}
	switch {
	case err != nil:
		return c.reportResult("reload", err)
	case !slices.Contains([]string{"haproxy", "nginx", "keepalived"}, c.unit):
		return c.Failf(1, "Failed to reload %[1]s.service: Job type reload is not applicable for unit %[1]s.service.", c.unit)
	case status.State != systemd.StateActive || status.Process == nil:
		return c.Failf(1, "%s.service is not active, cannot reload.", c.unit)
	}
	if status.Process.TrySIGHUP() {
		return 0
	}
	if c.unit != "haproxy" {
		c.Env.Machine.ReportUnmodeled("systemctl reload "+c.unit+" restarts the service", "a real reload keeps open connections")
		return c.restart()
	}
	if balancer.ReloadHAProxy(status.Process) != nil {
		return c.Failf(1, "Job for haproxy.service failed.\n"+
			`See "systemctl status haproxy.service" and "journalctl -xeu haproxy.service" for details.`)
	}
	return 0
}

func (c *systemdCommand) isActive() int {
	status, err := c.systemd.Status(c.unit)
	if err != nil {
		c.printState("inactive")
		return exitNoSuchUnit
	}
	c.printState(string(status.State))
	if status.State != systemd.StateActive {
		return exitInactive
	}
	return 0
}

func (c *systemdCommand) isFailed() int {
	status, err := c.systemd.Status(c.unit)
	if err != nil {
		status.State = systemd.StateInactive
	}
	c.printState(string(status.State))
	if status.State != systemd.StateFailed {
		return 1
	}
	return 0
}

func (c *systemdCommand) cat() int {
	disk := c.Env.Machine.Disk()
	path := c.systemd.UnitPath(c.unit + ".service")
	text, err := disk.ReadFile(path)
	if err != nil {
		return c.Failf(1, "No files found for %s.service.", c.unit)
	}
	c.warnIfNeedsReload()
	c.Printf("# %s\n%s", path, text)
	for _, path := range c.systemd.DropIns(c.unit) {
		if text, err := disk.ReadFile(path); err == nil {
			c.Printf("\n# %s\n%s", path, text)
		}
	}
	return 0
}

// show prints a service's properties, like systemctl show.
func (c *systemdCommand) show() int {
	status, err := c.systemd.Status(c.unit)
	active, sub := systemdStateNames(status)
	load := loadState(status)
	if err != nil {
		load = "not-found"
		active = "inactive"
		sub = "dead"
	}
	pid := 0
	if status.Process != nil {
		pid = status.PID
	}
	needsReload := "no"
	if status.NeedsReload {
		needsReload = "yes"
	}
	c.Printf("Id=%s.service\nDescription=%s\nLoadState=%s\nActiveState=%s\nSubState=%s\nUnitFileState=%s\nMainPID=%d\n"+
		"NRestarts=%d\nExecMainStatus=%d\nNeedDaemonReload=%s\n", c.unit, status.Description, load, active, sub,
		status.UnitFileState, pid, status.Restarts, status.Exit.Code,
		needsReload)
	return 0
}

// loadState returns systemd's LoadState of a service.
func loadState(status systemd.Status) string {
	switch {
	case status.LoadErr == nil:
		return "loaded"
	case errors.Is(status.LoadErr, systemd.ErrMasked):
		return "masked"
	case errors.Is(status.LoadErr, systemd.ErrBadSetting):
		return "bad-setting"
	}
	return "not-found"
}

// systemdStateNames returns systemd's ActiveState and SubState of a service.
func systemdStateNames(status systemd.Status) (active, sub string) {
	switch status.State {
	case systemd.StateActive:
		if status.Process == nil {
			return "active", "exited"
		}
		return "active", "running"
	case systemd.StateActivating:
		if status.IsInStartPost {
			return "activating", "start-post"
		}
		if status.Process != nil {
			return "activating", "start"
		}
		return "activating", "auto-restart"
	case systemd.StateDeactivating:
		return "deactivating", "stop-sigterm"
	case systemd.StateFailed:
		return "failed", "failed"
	}
	return "inactive", "dead"
}

// matchesStateFilter reports whether --state is absent or names one of the given states.
func (c *systemdCommand) matchesStateFilter(states ...string) bool {
	return len(c.stateFilter) == 0 || slices.ContainsFunc(states, func(state string) bool { return slices.Contains(c.stateFilter, state) })
}

// printState prints the answer of is-active, is-enabled or is-failed, unless --quiet was given.
func (c *systemdCommand) printState(state string) {
	if !c.isQuiet {
		c.Printf("%s\n", state)
	}
}

// matchesUnitPatterns reports whether there are no patterns, or one of them matches a service. The patterns and the name lack the
// suffix ".service".
func matchesUnitPatterns(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool {
		return program.MatchGlob(pattern, name) || program.MatchGlob(pattern, name+".service")
	})
}

func (c *systemdCommand) listUnits(patterns []string) int {
	rows := [][]string{{"UNIT", "LOAD", "ACTIVE", "SUB", "DESCRIPTION"}}
	for _, name := range c.systemd.Services() {
		status, err := c.systemd.Status(name)
		if err != nil || !matchesUnitPatterns(patterns, name) {
			continue
		}
		active, sub := systemdStateNames(status)
		if c.matchesStateFilter(loadState(status), active, sub) && (active != "inactive" || c.hasAllFlag || len(c.stateFilter) > 0) {
			rows = append(rows, []string{name + ".service", loadState(status), active, sub, status.Description})
		}
	}
	printColumns(c.programCall, rows)
	c.Printf("\n%d loaded units listed.\n", len(rows)-1)
	return 0
}

func (c *systemdCommand) listUnitFiles(patterns []string) int {
	rows := [][]string{{"UNIT FILE", "STATE", "PRESET"}}
	for _, file := range c.systemd.UnitFiles() {
		name, isService := strings.CutSuffix(file, ".service")
		if isService && matchesUnitPatterns(patterns, name) && c.matchesStateFilter(c.systemd.UnitFileState(name)) {
			rows = append(rows, []string{file, c.systemd.UnitFileState(name), "enabled"})
		}
	}
	printColumns(c.programCall, rows)
	c.Printf("\n%d unit files listed.\n", len(rows)-1)
	if len(rows) == 1 {
		return 1
	}
	return 0
}

// printColumns prints rows in columns that are one space wider than their widest cell.
func printColumns(c *programCall, rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len(cell))
		}
	}
	for _, row := range rows {
		var b strings.Builder
		for i, cell := range row {
			fmt.Fprintf(&b, "%-*s ", widths[i], cell)
		}
		c.Printf("%s\n", strings.TrimRight(b.String(), " "))
	}
}

// runRebootOrPoweroff implements the commands reboot and poweroff. With --reboot, poweroff reboots; with --halt, reboot powers off.
func runRebootOrPoweroff(c *programCall) int {
	flags := pflag.NewFlagSet(c.Args[0], pflag.ContinueOnError)
	restart := flags.Bool("reboot", c.Args[0] == "reboot", "")
	halt := flags.Bool("halt", false, "")
	flags.BoolP("poweroff", "p", false, "")
	recordOnly := flags.BoolP("wtmp-only", "w", false, "")
	force := flags.BoolP("force", "f", false, "")
	flags.BoolP("no-wtmp", "d", false, "") // ignored: there is no login history, and no other user to warn
	flags.Bool("no-wall", false, "")
	flags.BoolP("halt-or-poweroff", "h", false, "") // ignored, as by the real commands
	switch {
	case !c.ParseFlags(flags, c.Args[1:]):
		return 1
	case flags.NArg() > 1 || flags.NArg() == 1 && !*restart: // reboot passes one argument, such as "now", to the firmware
		return c.Failf(1, "Too many arguments.")
	case *recordOnly:
		return 0
	case *force:
		c.Env.Machine.ReportUnmodeled(c.Args[0]+" --force stops the services first", "a real one ends them without warning")
	}
	// reboot ignores -p, but not --halt (systemctl-compat-halt.c).
	if *restart && !*halt {
		return reboot(c)
	}
	return poweroff(c)
}

func reboot(c *programCall) int {
	if c.Env.Machine.Name == spec.AdminMachineName {
		return refuseToStopAdminMachine(c)
	}
	if c.Env.Machine.Stopping() {
		return c.Failf(1, "Failed to reboot: a shutdown is already in progress")
	}
	if err := admin.ClusterOf(c.Env).Faults().Reboot(c.Env.Machine.Name, rebootDowntime); err != nil {
		return c.Failf(1, "Failed to reboot: %v", err)
	}
	return 0
}

// rebootDowntime is how long a reboot takes, excluding the boot itself, if nothing delays the shutdown. An estimate; not
// measured.
const rebootDowntime = 10 * time.Second

func poweroff(c *programCall) int {
	if c.Env.Machine.Name == spec.AdminMachineName {
		return refuseToStopAdminMachine(c)
	}
	c.Env.Machine.Shutdown(func() {})
	return 0
}

func formatTimestamp(t time.Time) string { return t.UTC().Format("Mon 2006-01-02 15:04:05") + " UTC" }

// unitVerbs maps each verb of systemctl that takes units to its implementation, which returns the exit status.
var unitVerbs = map[string]func(*systemdCommand) int{
	"start":             (*systemdCommand).start,
	"stop":              (*systemdCommand).stop,
	"restart":           (*systemdCommand).restart,
	"try-restart":       (*systemdCommand).tryRestart,
	"reload-or-restart": (*systemdCommand).restart,
	"reload":            (*systemdCommand).reload,
	"enable":            (*systemdCommand).enable,
	"disable":           (*systemdCommand).disable,
	"reenable":          (*systemdCommand).reenable,
	"mask":              (*systemdCommand).mask,
	"unmask":            (*systemdCommand).unmask,
	"status":            (*systemdCommand).status,
	"is-active":         (*systemdCommand).isActive,
	"is-enabled":        (*systemdCommand).isEnabled,
	"is-failed":         (*systemdCommand).isFailed,
	"cat":               (*systemdCommand).cat,
	"show":              (*systemdCommand).show,
}
