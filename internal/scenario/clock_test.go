package scenario

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestTimesPastTheFirstHourHaveHoursAndCanBeReadBack(t *testing.T) {
	for text, at := range map[string]time.Duration{
		"0:00":      0,
		"6:50.5":    6*time.Minute + 50500*time.Millisecond,
		"60:00":     time.Hour,
		"1:00:00.1": time.Hour + 100*time.Millisecond,
		"1:00:01":   time.Hour + time.Second,
		"3:13:38.2": 193*time.Minute + 38200*time.Millisecond,
	} {
		assert.Equal(t, text, FormatScenarioTime(at))
		parsed, ok := ParseScenarioTime(text)
		assert.True(t, ok, text)
		assert.Equal(t, at, parsed)
	}
}
