package validation

import (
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
