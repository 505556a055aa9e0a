package scenario

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// FormatScenarioTime formats a time since the start of the scenario, such as "1:50" or "60:00". A time past the first hour has hours, as
// in the timeline: "1:06:50". Tenths of a second are included if nonzero, as in "6:50.5".
func FormatScenarioTime(t time.Duration) string {
	sign := ""
	if t < 0 {
		sign, t = "-", -t
	}
	tenths := int64((t + 50*time.Millisecond) / (100 * time.Millisecond))
	seconds := tenths / 10
	text := fmt.Sprintf("%s%d:%02d", sign, seconds/60, seconds%60)
	if tenths > 36000 {
		text = fmt.Sprintf("%s%d:%02d:%02d", sign, seconds/3600, seconds/60%60, seconds%60)
	}
	if tenths%10 != 0 {
		text += fmt.Sprintf(".%d", tenths%10)
	}
	return text
}

// ParseScenarioTime parses a time since the start of the scenario, written either as in reports ("7:12" or "1:06:50") or as a
// Go duration. It returns false if the text is invalid.
func ParseScenarioTime(text string) (time.Duration, bool) {
	if !strings.Contains(text, ":") {
		d, err := time.ParseDuration(text)
		return d, err == nil && d >= 0
	}
	var t time.Duration
	parts := strings.Split(text, ":")
	for i, part := range parts {
		d, err := time.ParseDuration(part + "s")
		isNumber := strings.Trim(part, "0123456789.") == "" // Otherwise the "s" would turn 1m into 1ms.
		if err != nil || !isNumber || len(parts) > 3 || i > 0 && d >= time.Minute || t > (math.MaxInt64-d)/60 {
			return 0, false
		}
		t = t*60 + d
	}
	return t, true
}

// FormatDuration formats a duration without trailing zero units: "1m" rather than "1m0s".
func FormatDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
