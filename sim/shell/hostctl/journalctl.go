package hostctl

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/logs"
	"ksim/sim/node/systemd"
	"ksim/sim/shell/admin"
)

func itoa(n int) string { return strconv.Itoa(n) }

// journalEntry is one line of the systemd journal.
type journalEntry struct {
	at        time.Time // the timestamp on the machine's clock
	writtenAt sim.Time  // the simulation time of the write, which orders the journal even if the machine's clock has jumped
	sortKey   int       // sort key among entries written at the same time
	source    string    // the logging process, such as systemd[1]
	text      string
}

// formatShort formats the entry in journalctl's default output format.
func (e *journalEntry) formatShort(machine string) string {
	return e.at.UTC().Format("Jan 02 15:04:05") + " " + machine + " " + e.source + ": " + e.text
}

// journalEntries returns the log entries of systemd and of the given units, oldest first. If units is empty, it includes all
// units.
func (c *systemdCommand) journalEntries(units []string) []journalEntry {
	if c.kernelOnly {
		return c.kernelEntries()
	}
	var lines []journalEntry
	notes := c.systemd.Journal()
	if len(units) == 0 {
		lines = c.kernelEntries()
		for _, n := range notes {
			if !slices.Contains(units, n.Unit) {
				units = append(units, n.Unit)
			}
		}
	}
	ends := map[int]int{} // maps a PID to the index of the systemd entry that records its exit
	for i, n := range notes {
		if n.ProcessExited {
			ends[n.PID] = i
		}
		if slices.Contains(units, n.Unit) {
			source := "systemd[1]"
			if n.Source != "" {
				source = n.Source + "[" + itoa(n.PID) + "]"
			}
			lines = append(lines, journalEntry{n.At, n.SimTime, i, source, n.Text})
		}
	}
	for _, unit := range units {
		ran := slices.ContainsFunc(notes, func(n systemd.JournalLine) bool { return n.Unit == unit && n.PID > 0 })
		if !ran { // skip units that never ran, so a container of the same name is not included
			continue
		}
		for _, l := range logs.ForComponent(c.Env.Machine, unit, 0, c.Proc.Now()) {
			order := len(notes)
			if l.PID == 0 {
				l.PID = unitPIDAtTime(notes, unit, l.SimTime)
			} else if end, ended := ends[l.PID]; ended {
				order = end - 1 // a process's output precedes the entry for its exit
			}
			lines = append(lines, journalEntry{l.At, l.SimTime, order, unit + "[" + itoa(l.PID) + "]", l.Text})
		}
	}
	slices.SortStableFunc(lines, func(a, b journalEntry) int {
		return cmp.Or(cmp.Compare(a.writtenAt, b.writtenAt), cmp.Compare(a.sortKey, b.sortKey))
	})
	return lines
}

// kernelEntries returns the kernel's messages of all boots.
func (c *systemdCommand) kernelEntries() (lines []journalEntry) {
	for _, l := range c.Env.Machine.Logs(hardware.KernelLogName) {
		lines = append(lines, journalEntry{l.WallTime, l.SimTime, 0, "kernel", l.Line.String()})
	}
	return lines
}

// unitPIDAtTime returns the PID that a unit had at the given time.
func unitPIDAtTime(notes []systemd.JournalLine, unit string, at sim.Time) int {
	pid := 0
	for _, n := range notes {
		if n.Unit == unit && n.SimTime <= at {
			pid = n.PID
		}
	}
	return pid
}

// nonzeroBootOffsetPattern matches a -b that selects more than the current boot or a different one. pflag would mistake an offset such as
// -1 for an option.
var nonzeroBootOffsetPattern = regexp.MustCompile(` (-[efkrx]*b ?|--boot[= ])([-+]?[1-9]|all)`)

func journalctl(c *programCall) int {
	flags := pflag.NewFlagSet("journalctl", pflag.ContinueOnError)
	units := flags.StringArrayP("unit", "u", nil, "")
	count := flags.StringP("lines", "n", "", "")
	since, until := flags.StringP("since", "S", "", ""), flags.StringP("until", "U", "", "")
	follow, reverse := flags.BoolP("follow", "f", false, ""), flags.BoolP("reverse", "r", false, "")
	kernelOnly := flags.BoolP("dmesg", "k", false, "")
	currentBoot := flags.BoolP("boot", "b", false, "")
	output := flags.StringP("output", "o", "short", "")
	for _, plain := range [][2]string{{"no-pager", ""}, {"pager-end", "e"}, {"catalog", "x"}} {
		flags.BoolP(plain[0], plain[1], false, "") // ignored: these flags affect only the pager, or add explanations
	}
	if nonzeroBootOffsetPattern.MatchString(strings.Join(c.Args, " ")) {
		return c.Refusef(1, "journalctl: selecting a boot other than the current one is not modelled by ksim; "+
			"without -b and -k, the journal shows all boots")
	}
	var args []string
	for i, arg := range c.Args[1:] {
		args = append(args, arg)
		if rest := c.Args[i+2:]; (arg == "-n" || arg == "--lines") && (len(rest) == 0 || strings.HasPrefix(rest[0], "-")) {
			args = append(args, "10") // -n without a value means 10 lines
		}
	}
	if !c.ParseFlags(flags, args) {
		return 1
	}
	r := systemdCommand{programCall: c, systemd: admin.ClusterOf(c.Env).Systemd(c.Env.Machine.Name)}
	r.kernelOnly = *kernelOnly
	matches := flags.Args()
	if *currentBoot && flags.Arg(0) == "0" {
		matches = matches[1:]
	}
	now := c.Env.Machine.Clock().Now()
	from, ok := parseTimestamp(*since, now)
	to, okTo := parseTimestamp(*until, now)
	switch {
	case slices.Contains(*units, ""):
		return c.Failf(1, "Failed to add filter for units: Invalid argument")
	case !ok && unmodeledTimestampPattern.MatchString(*since), !okTo && unmodeledTimestampPattern.MatchString(*until):
		return c.Refusef(1, `journalctl: this form of a time is not modelled by ksim; there are "2026-01-01 00:05:00" and "5 min ago"`)
	case strings.HasPrefix(*count, "+"):
		return c.Refusef(1, "journalctl: -n %s is not modelled by ksim; use head", *count)
	case !ok || flags.Changed("since") && *since == "":
		return c.Failf(1, "Failed to parse timestamp: %s", *since)
	case !okTo || flags.Changed("until") && *until == "":
		return c.Failf(1, "Failed to parse timestamp: %s", *until)
	case !to.IsZero() && from.After(to):
		return c.Failf(1, "--since= must be before --until=.")
	case *follow && *reverse:
		return c.Failf(1, "Please specify either --reverse= or --follow=, not both.")
	case *follow && (!to.IsZero() || from.After(now)):
		return c.Refusef(1, "journalctl: -f together with --until, or with --since in the future, is not modelled by ksim")
	case *kernelOnly && len(*units) > 0:
		return c.Refusef(1, "journalctl: -k together with -u is not modelled by ksim")
	case len(matches) > 0:
		return c.Refusef(1, "journalctl: the argument %s is not modelled by ksim; select a unit with -u", matches[0])
	case *output != "short" && *output != "cat":
		return c.Refusef(1, "journalctl: the output format %s is not modelled by ksim; there are short and cat", *output)
	}
	*units = r.expandUnitPatterns(*units)
	if i := slices.IndexFunc(*units, r.isUnmodeledService); i >= 0 {
		return c.Refusef(1, "journalctl: the service %s is not modelled by ksim", (*units)[i])
	}
	lines := slices.DeleteFunc(r.journalEntries(*units), func(l journalEntry) bool {
		isFromEarlierBoot := l.writtenAt < c.Env.Machine.BootTime()
		return (*currentBoot || *kernelOnly) && isFromEarlierBoot || l.at.Before(from) || !to.IsZero() && l.at.After(to)
	})
	n, err := strconv.Atoi(*count)
	switch {
	case *count == "" && *follow && *since == "":
		n = 10
	case *count == "" || *count == "all":
		n = len(lines)
	case err != nil || n < 0:
		return c.Failf(1, "Failed to parse lines '%s'", *count)
	}
	lines = lines[max(len(lines)-n, 0):]
	if *reverse {
		slices.Reverse(lines)
	}
	if len(lines) == 0 && !*follow {
		c.Printf("-- No entries --\n")
	}
	r.printEntries(lines, *output)
	if *follow {
		r.followJournal(*units, *output)
	}
	return 0
}

func (c *systemdCommand) printEntries(lines []journalEntry, output string) {
	for i := range lines {
		if output == "cat" {
			c.Printf("%s\n", lines[i].text)
		} else {
			c.Printf("%s\n", lines[i].formatShort(c.Env.Machine.Name))
		}
	}
}

// followJournal prints new entries until the command is terminated or the reader of its output exits.
func (c *systemdCommand) followJournal(units []string, output string) {
	seen := c.Proc.Now()
	for !c.ReaderClosed() {
		c.Proc.Sleep(time.Second)
		c.printEntries(slices.DeleteFunc(c.journalEntries(units), func(l journalEntry) bool { return l.writtenAt <= seen }), output)
		seen = c.Proc.Now()
	}
}

// unmodeledTimestampPattern matches the formats of systemd.time(7) that parseTimestamp may not support: spans with other units or in the
// future, seconds since the epoch, and times with a weekday, a two-digit year, fractional seconds or a time zone.
var unmodeledTimestampPattern = regexp.MustCompile(`^(tomorrow|@[\d.]+|[-+]` + timeSpanPattern + `|` + timeSpanPattern + ` (ago|left)|` +
	`(?i:mon|tue|wed|thu|fri|sat|sun)\w* \d.*|\d\d-\d\d-\d\d.*|` +
	`.*\d(T\d.*|:\d\d[-+.]\d.*|Z)|.* ([A-Z]{3,4}|\w+/\w+|[-+]\d\d[:\d]*))$`)

const timeSpanPattern = `( *[\d.]+ *([um]s(ec)?|s(ec(onds?)?)?|m(in(utes?)?)?|h(r|ours?)?|d(ays?)?|w(eeks?)?|M|months?|y(ears?)?)?)+`

// daysOrWeeksPattern matches a span that is a whole number of days or weeks.
var daysOrWeeksPattern = regexp.MustCompile(`^(\d{1,4}) *(d|days?|w|weeks?)$`)

// parseTimestamp parses a time in the formats of --since (systemd.time(7)), such as "2026-01-01 00:05:00", "00:05", "5
// min ago", "-5min" or "today".
func parseTimestamp(text string, now time.Time) (at time.Time, ok bool) {
	text = strings.TrimSpace(text)
	switch text {
	case "":
		return time.Time{}, true
	case "now":
		return now, true
	case "today":
		return now.UTC().Truncate(24 * time.Hour), true
	case "yesterday":
		return now.UTC().Truncate(24*time.Hour).AddDate(0, 0, -1), true
	}
	for _, layout := range []string{"2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02", "15:04:05", "15:04"} {
		if t, err := time.Parse(layout, text); err == nil {
			if !strings.HasPrefix(layout, "2006") {
				t = now.UTC().Truncate(24 * time.Hour).Add(time.Duration(t.Hour())*time.Hour +
					time.Duration(t.Minute())*time.Minute + time.Duration(t.Second())*time.Second)
			}
			return t, true
		}
	}
	span, past := strings.CutSuffix(text, " ago")
	if !past {
		span, past = strings.CutPrefix(text, "-")
		if !past {
			return time.Time{}, false
		}
	}
	if found := daysOrWeeksPattern.FindStringSubmatch(span); found != nil {
		days, _ := strconv.Atoi(found[1]) // cannot fail: the pattern matches only digits
		if found[2][0] == 'w' {
			days *= 7
		}
		return now.UTC().AddDate(0, 0, -days), true
	}
	units := strings.NewReplacer("seconds", "s", "second", "s", "sec", "s", "minutes", "m", "minute", "m", "min", "m",
		"hours", "h", "hour", "h", "hr", "h", " ", "")
	d, err := time.ParseDuration(units.Replace(span))
	return now.Add(-d), err == nil
}
