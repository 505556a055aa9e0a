package runner

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// When two in five requests fail, all five requests of one second occasionally fail by chance. Only a longer streak
// indicates a total outage.
func TestShortFailureStreakIsNotTotalOutage(t *testing.T) {
	spell := func(failed ...uint16) *Outage {
		s := &Outage{From: time.Minute}
		for _, f := range failed {
			s.PerSecond = append(s.PerSecond, RequestCounts{Sent: 5, Failed: f})
			s.Sent, s.Failed = s.Sent+5, s.Failed+int(f)
		}
		return s
	}
	for _, c := range []struct {
		spell *Outage
		down  bool
	}{
		{spell(2, 1, 3, 2, 2, 2, 3, 1, 5), false},
		{spell(2, 1, 3, 2, 2, 2, 3, 1, 5, 5), true},
		{spell(1, 5), false}, // too few samples to estimate the failure rate
		{spell(1, 5, 5), true},
		{spell(5), true},
		{spell(5, 4), false},
	} {
		_, down := c.spell.FullyDownSince(c.spell.From + time.Duration(len(c.spell.PerSecond))*time.Second)
		assert.Equal(t, c.down, down, "%v", c.spell.PerSecond)
	}
}
