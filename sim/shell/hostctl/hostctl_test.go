package hostctl

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestJournalTimestampsAreParsedLikeSystemd(t *testing.T) {
	now := time.Date(2026, 1, 1, 3, 30, 0, 0, time.UTC)
	for text, want := range map[string]string{ // any order: the test cases are independent
		"":                    "0001-01-01 00:00:00",
		"5 min ago":           "2026-01-01 03:25:00",
		"-1h":                 "2026-01-01 02:30:00",
		"1 hour 30 min ago":   "2026-01-01 02:00:00",
		"2 days ago":          "2025-12-30 03:30:00",
		"today":               "2026-01-01 00:00:00",
		"yesterday":           "2025-12-31 00:00:00",
		"03:10":               "2026-01-01 03:10:00",
		"2026-01-01 01:02:03": "2026-01-01 01:02:03",
	} {
		at, ok := parseTimestamp(text, now)
		assert.True(t, ok, text)
		assert.Equal(t, want, at.Format("2006-01-02 15:04:05"), text)
	}
	_, ok := parseTimestamp("whenever", now)
	assert.False(t, ok)
}

func TestAgesAreFormattedLikeSystemd(t *testing.T) {
	for d, want := range map[time.Duration]string{0: "now", 3 * time.Second: "3s ago",
		5*time.Minute + 3*time.Second: "5min 3s ago", 26*time.Hour + time.Minute: "1day 2h ago"} {
		assert.Equal(t, want, formatAgo(d))
	}
}
