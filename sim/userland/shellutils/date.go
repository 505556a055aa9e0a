package shellutils

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/itchyny/timefmt-go"
	"github.com/spf13/pflag"

	"ksim/sim/userland/program"
)

func date(c *program.Call) int {
	flags := pflag.NewFlagSet("date", pflag.ContinueOnError)
	utc := flags.BoolP("utc", "u", false, "")
	at, iso := flags.StringP("date", "d", "", ""), flags.StringP("iso-8601", "I", "", "")
	flags.Lookup("iso-8601").NoOptDefVal = "date"
	rfc := flags.BoolP("rfc-email", "R", false, "")
	set := flags.StringP("set", "s", "", "")
	args := slices.Clone(c.Args[1:])
	for i, arg := range args {
		if strings.HasPrefix(arg, "-I") && len(arg) > 2 {
			args[i] = "--iso-8601=" + arg[2:]
		}
	}
	if err := flags.Parse(args); err != nil {
		return c.Refusef(1, "date: %v (or it is not modelled by ksim)", err)
	}
	if !*utc && !utcZonePattern.MatchString(c.Env.VarValue("TZ")) {
		c.Env.Machine.ReportUnmodeled("date ignores TZ and uses UTC", "a real one reads and shows times in that time zone")
	}
	now := c.Env.Machine.Clock().Now().UTC()
	if given := cmp.Or(*set, *at); given != "" {
		var ok bool
		now, ok = parseDate(given, now)
		if !ok {
			return c.Failf(1, "date: invalid date '%s'", given)
		}
	}
	status := 0
	if m := c.Env.Machine; *set != "" {
		if c.Env.Host == nil || !c.Env.HasCapability("SYS_TIME") {
			status = c.Failf(1, "date: cannot set date: Operation not permitted")
		} else if err := c.Env.Host.SetClock(m, now.Sub(m.Clock().Now())); err != nil {
			status = c.Failf(1, "date: cannot set date: %v", err)
		}
	}
	layout := "%a %b %e %H:%M:%S UTC %Y"
	switch {
	case flags.NArg() > 0 && strings.HasPrefix(flags.Arg(0), "+"):
		layout = flags.Arg(0)[1:]
	case flags.NArg() > 0:
		return c.Refusef(1, "date: %s is not modelled by ksim; to set the clock, use date -s TIME", flags.Arg(0))
	case *rfc:
		layout = "%a, %d %b %Y %H:%M:%S +0000"
	case strings.HasPrefix(*iso, "s"):
		layout = "%FT%T+00:00"
	case *iso != "":
		layout = "%F"
	}
	c.Printf("%s\n", timefmt.Format(now, expandNanoseconds(layout, now)))
	return status
}

// utcZonePattern matches the values of TZ that mean UTC.
var utcZonePattern = regexp.MustCompile(`^:?((Etc/)?(UTC|GMT)0?|/etc/localtime)?$`)

// nanosecondFormatPattern matches %N with an optional number of digits, and %%, whose second % must not start a format.
var nanosecondFormatPattern = regexp.MustCompile(`%%|%[1-9]?N`)

// expandNanoseconds replaces %N in a layout with the fraction of the second, and %3N with its first three digits.
func expandNanoseconds(layout string, now time.Time) string {
	return nanosecondFormatPattern.ReplaceAllStringFunc(layout, func(format string) string {
		if format == "%%" {
			return format
		}
		return fmt.Sprintf("%09d", now.Nanosecond())[:cmp.Or(atoiOrZero(strings.Trim(format, "%N")), 9)]
	})
}

// parseDate parses a time as date -d does. It supports the date strings of coreutils 9 (info coreutils, "Date input
// formats"): a date, a time of day, a zone, a weekday and relative items, in any order. Named zones other than UTC are
// not supported.
func parseDate(text string, now time.Time) (time.Time, bool) {
	m := &parsedDate{now: now, year: now.Year(), month: now.Month(), day: now.Day(), weekday: -1}
	rest := strings.Join(strings.Fields(strings.ToLower(text)), " ")
	if strings.HasPrefix(rest, "@") && strings.Contains(rest, " ") {
		return now, false
	}
next:
	for rest != "" {
		for _, item := range dateSyntaxRules {
			if found := regexp.MustCompile(item.pattern).FindStringSubmatch(rest); found != nil && item.apply(m, found) {
				rest = strings.TrimLeft(rest[len(found[0]):], " ,\t\n")
				continue next
			}
		}
		return now, false
	}
	return m.toTime(), true
}

// parsedDate accumulates the items of a date string during parsing.
type parsedDate struct {
	now                                         time.Time
	year, day, weekday                          int // weekday is -1 if none was given
	month                                       time.Month
	timeOfDay, utcOffset                        time.Duration // time since midnight, and offset east of UTC
	hasDate, hasTime                            bool
	relativeYears, relativeMonths, relativeDays int
	relativeDuration                            time.Duration
}

// dateSyntaxRule is one kind of item in a date string: a regular expression and a function that applies a match.
type dateSyntaxRule struct {
	pattern string
	apply   func(m *parsedDate, found []string) bool
}

const (
	monthNamePattern   = "(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\\.?"
	weekdayNamePattern = "(sun|mon|tue|wed|thu|fri|sat)[a-z]*\\b"
)

var dateSyntaxRules = []dateSyntaxRule{
	{`^@(-?\d+)(\.\d+)?`, func(m *parsedDate, found []string) bool {
		m.now = time.Unix(int64(atoiOrZero(found[1])), 0).UTC()
		return true
	}},
	{`^(\d{4})-(\d\d?)-(\d\d?)t?`, func(m *parsedDate, found []string) bool {
		return m.setDate(found[1], found[2], found[3])
	}},
	{`^(\d{4})(\d\d)(\d\d)\b`, func(m *parsedDate, found []string) bool {
		return m.setDate(found[1], found[2], found[3])
	}},
	{`^(\d\d?)/(\d\d?)/(\d{4})\b`, func(m *parsedDate, found []string) bool {
		return m.setDate(found[3], found[1], found[2])
	}},
	{`^(\d\d?):(\d\d)(?::(\d\d)(?:\.\d+)?)?(?: ?([ap])m\b)?` +
		`(?: ?([+-])(\d\d):?(\d\d)?| ?z)?\b`, (*parsedDate).setTimeOfDay},
	{`^(\d\d?) ?([ap])m\b`, func(m *parsedDate, found []string) bool {
		return m.setTimeOfDay([]string{"", found[1], "", "", found[2], "", "", ""})
	}},
	{`^(?:utc|gmt|z)\b`, func(*parsedDate, []string) bool { return true }},
	{`^(\d\d?)[ -]` + monthNamePattern + `(?:[ -](\d{4})\b)?`, func(m *parsedDate, found []string) bool {
		return m.setDateWithMonthName(found[3], found[2], found[1])
	}},
	{`^` + monthNamePattern + ` (\d\d?)\b(?:,? (\d{4})\b)?`, func(m *parsedDate, found []string) bool {
		return m.setDateWithMonthName(found[3], found[1], found[2])
	}},
	{`^(?:(next|last|this) )?` + weekdayNamePattern, (*parsedDate).setWeekday},
	{`^(?:([+-]?) ?(\d+)|(next|last|this|an?))? ?` +
		`(sec|second|min|minute|hour|day|week|fortnight|month|year)s?\b( ago\b)?`, (*parsedDate).addRelativeOffset},
	{`^(now|today|yesterday|tomorrow|noon|midnight)\b`, func(m *parsedDate, found []string) bool {
		switch found[1] {
		case "yesterday":
			m.relativeDays--
		case "tomorrow":
			m.relativeDays++
		case "noon":
			m.hasTime, m.timeOfDay = true, 12*time.Hour
		case "midnight":
			m.hasTime, m.timeOfDay = true, 0
		}
		return true
	}},
	{`^(\d{4})\b`, func(m *parsedDate, found []string) bool { // a trailing year, as in "Jan 5 10:00:00 2026"
		m.year = atoiOrZero(found[1])
		return m.hasDate
	}},
}

func atoiOrZero(digits string) int {
	n, _ := strconv.Atoi(digits) // the pattern guarantees digits or an empty string, which yields 0
	return n
}

func (d *parsedDate) setDate(year, month, day string) bool {
	d.year = atoiOrZero(year)
	d.month = time.Month(atoiOrZero(month))
	d.day = atoiOrZero(day)
	d.hasDate = true
	at := time.Date(d.year, d.month, d.day, 0, 0, 0, 0, time.UTC)
	return at.Month() == d.month && at.Day() == d.day
}

func (d *parsedDate) setDateWithMonthName(year, month, day string) bool {
	if year == "" {
		year = strconv.Itoa(d.now.Year())
	}
	number := strings.Index("janfebmaraprmayjunjulaugsepoctnovdec", month)/3 + 1
	return d.setDate(year, strconv.Itoa(number), day)
}

func (d *parsedDate) setTimeOfDay(found []string) bool {
	hour := atoiOrZero(found[1])
	minute := atoiOrZero(found[2])
	second := atoiOrZero(found[3])
	if found[4] != "" {
		hour %= 12
		if found[4] == "p" {
			hour += 12
		}
	}
	d.timeOfDay = time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second
	d.utcOffset = time.Duration(atoiOrZero(found[6]))*time.Hour + time.Duration(atoiOrZero(found[7]))*time.Minute
	if found[5] == "-" {
		d.utcOffset = -d.utcOffset
	}
	d.hasTime = true
	return hour < 24 && minute < 60 && second < 61
}

func (d *parsedDate) setWeekday(found []string) bool {
	d.weekday = strings.Index("sunmontuewedthufrisat", found[2]) / 3
	switch found[1] {
	case "last":
		d.relativeDays -= 7
	case "next":
		d.relativeDays += 7
	}
	return true
}

func (d *parsedDate) addRelativeOffset(found []string) bool {
	n := 1
	switch {
	case found[2] != "":
		n = atoiOrZero(found[2])
	case found[3] == "last":
		n = -1
	case found[3] == "this":
		n = 0
	}
	if found[1] == "-" {
		n = -n
	}
	if found[5] != "" {
		n = -n
	}
	switch found[4][:3] {
	case "sec":
		d.relativeDuration += time.Duration(n) * time.Second
	case "min":
		d.relativeDuration += time.Duration(n) * time.Minute
	case "hou":
		d.relativeDuration += time.Duration(n) * time.Hour
	case "day":
		d.relativeDays += n
	case "wee":
		d.relativeDays += 7 * n
	case "for":
		d.relativeDays += 14 * n
	case "mon":
		d.relativeMonths += n
	case "yea":
		d.relativeYears += n
	}
	return true
}

func (d *parsedDate) toTime() time.Time {
	at := d.now
	if d.hasDate || d.hasTime || d.weekday >= 0 {
		at = time.Date(d.year, d.month, d.day, 0, 0, 0, 0, time.UTC).Add(d.timeOfDay - d.utcOffset)
	}
	if d.weekday >= 0 && !d.hasDate {
		ahead := (d.weekday - int(at.Weekday()) + 7) % 7
		if ahead > 0 && d.relativeDays >= 7 { // "next" means the first such weekday after today
			ahead -= 7
		}
		at = at.AddDate(0, 0, ahead)
	}
	return at.AddDate(d.relativeYears, d.relativeMonths, d.relativeDays).Add(d.relativeDuration)
}
