package validation

import (
	"errors"
	"regexp"
	"strings"

	"github.com/robfig/cron/v3"
)

// cronScheduleError returns the validation message for an invalid CronJob schedule, or "" if it is valid
// (pkg/apis/batch/validation/validation.go validateScheduleFormat, v1.36).
func cronScheduleError(text string) string {
	if strings.Contains(text, "TZ") {
		return "cannot use TZ or CRON_TZ in schedule, use timeZone field instead"
	}
	if _, err := cron.ParseStandard(text); err != nil {
		return err.Error()
	}
	return ""
}

// timeZoneNamePattern matches the form of the names in the IANA time zone database, such as Europe/Berlin, Etc/GMT+1 or UTC.
var timeZoneNamePattern = regexp.MustCompile(`^[A-Z][\w+-]{0,13}(/[A-Z][\w+-]{0,13}){0,2}$`)

// timeZoneErrors returns the validation messages for a CronJob's time zone. Only the form of the name is checked, because the host's
// time zone database must not influence a simulation.
func timeZoneErrors(zone string) []string {
	switch {
	case zone == "":
		return []string{"timeZone must be nil or non-empty string"}
	case strings.EqualFold(zone, "Local"):
		return []string{"timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones"}
	case !timeZoneNamePattern.MatchString(zone):
		return []string{"unknown time zone " + zone}
	}
	return nil
}

// ParseCronSchedule parses the schedule of a stored CronJob, which may be invalid if it comes from a dump.
func ParseCronSchedule(text string) (cron.Schedule, error) {
	if strings.Contains(text, "TZ=") && !strings.Contains(text, " ") { // The cron library panics on a time zone without a schedule.
		return nil, errors.New("the schedule consists of only a time zone")
	}
	return cron.ParseStandard(text)
}
