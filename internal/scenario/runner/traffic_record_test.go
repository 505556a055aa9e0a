package runner

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

// After three failed requests, the outage lasts until the requests that it delayed have completed, and includes all
// requests sent in the meantime. Later responses do not extend it, however slow they are.
func TestOutageEndsWhenRequestsSucceedAgain(t *testing.T) {
	for _, c := range []struct {
		name     string
		takes    func(number int) int // returns the latency of the given request, in seconds
		to, sent int
	}{
		{"all are quick", func(int) int { return 0 }, 15, 5},
		{"the next ones are held up", func(i int) int { return max(45-i, 0) }, 45, 35},
		{"a later one is slow", func(i int) int { return map[int]int{16: 30}[i] }, 15, 5},
		{"all are slow", func(int) int { return 2 }, 18, 8},
	} {
		r := newProbeStats(&scenario.Traffic{})
		for i := range 120 {
			s := r.recordSent(time.Duration(i) * time.Second)
			s.endedAt = s.sentAt + time.Duration(c.takes(i))*time.Second
			s.failure = map[int]string{10: "no answer", 12: "no answer", 14: "no answer"}[i]
			r.recordOutcome(s)
		}
		outages := r.finalOutages(125 * time.Second)
		require.Len(t, outages, 1, c.name)
		assert.Equal(t, time.Duration(c.to)*time.Second, outages[0].To, c.name)
		assert.Equal(t, []int{c.sent, 3}, []int{outages[0].Sent, outages[0].Failed}, c.name)
		assert.False(t, outages[0].IsFailingAt(30*time.Second), c.name)
	}
}

// A third of the requests fail. While one request is still in flight, the successes in the meantime do not end the
// outage.
func TestInFlightRequestKeepsOutageOpen(t *testing.T) {
	stats := newProbeStats(&scenario.Traffic{})
	for i := range 40 {
		s := stats.recordSent(time.Duration(i) * time.Second / 5)
		if i == 30 { // this request never completes
			continue
		}
		s.endedAt = s.sentAt
		if i < 15 && i%3 == 0 {
			s.failure = "no answer"
		}
		stats.recordOutcome(s)
	}
	outages := stats.finalOutages(8 * time.Second)
	require.Len(t, outages, 1)
	assert.True(t, outages[0].Ongoing)
}

func TestAFirstRequestThatHangsCountsAsAnOutage(t *testing.T) {
	stats := newProbeStats(&scenario.Traffic{})
	s := stats.recordSent(0)
	assert.True(t, stats.isHanging(5*time.Second))
	s.endedAt = 7 * time.Second
	stats.recordOutcome(s)
	assert.Equal(t, 7*time.Second, stats.longestOutage)
}

func TestFailuresBehindAnUndecidedRequestAreReported(t *testing.T) {
	stats := newProbeStats(&scenario.Traffic{})
	for i := range 4 {
		if s := stats.recordSent(time.Duration(i) * time.Second); i != 1 {
			s.endedAt, s.failure = s.sentAt, "refused"
			stats.recordOutcome(s)
		}
	}
	for range 2 { // A partial result must not change the statistics.
		outages := stats.finalOutages(5 * time.Second)
		require.Len(t, outages, 1)
		assert.Equal(t, 3, outages[0].Failures[0].Count)
	}
}

func TestAProbeWithFewRequestsSeesTheRecovery(t *testing.T) {
	stats := newProbeStats(&scenario.Traffic{})
	for i := range 40 {
		s := stats.recordSent(time.Duration(i) * 30 * time.Second)
		s.endedAt, s.failure = s.sentAt, map[int]string{2: "refused", 20: "refused"}[i]
		stats.recordOutcome(s)
	}
	assert.Len(t, stats.finalOutages(20*time.Minute), 2)
}
