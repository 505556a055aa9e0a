package runner

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

// Three requests fail. The spell lasts until the requests that it held up are answered, and all that were sent
// meanwhile count. Later answers do not prolong it, however slow they are.
func TestASpellEndsWhenRequestsSucceedAgain(t *testing.T) {
	for _, c := range []struct {
		name     string
		takes    func(number int) int // seconds
		to, sent int
	}{
		{"all are quick", func(int) int { return 0 }, 15, 5},
		{"the next ones are held up", func(i int) int { return max(45-i, 0) }, 45, 35},
		{"a later one is slow", func(i int) int { return map[int]int{16: 30}[i] }, 15, 5},
		{"all are slow", func(int) int { return 2 }, 18, 8},
	} {
		r := newRecord(&scenario.Traffic{})
		for i := range 120 {
			s := r.send(time.Duration(i) * time.Second)
			s.ended = s.at + time.Duration(c.takes(i))*time.Second
			s.what = map[int]string{10: "no answer", 12: "no answer", 14: "no answer"}[i]
			r.note(s)
		}
		spells := r.finish(125 * time.Second)
		require.Len(t, spells, 1, c.name)
		assert.Equal(t, time.Duration(c.to)*time.Second, spells[0].To, c.name)
		assert.Equal(t, []int{c.sent, 3}, []int{spells[0].Sent, spells[0].Failed}, c.name)
		assert.False(t, spells[0].Fails(30*time.Second), c.name)
	}
}

// A third of the requests fail: while one still waits for its answer, those that went well meanwhile say nothing.
func TestARequestWithoutAnAnswerKeepsASpellOpen(t *testing.T) {
	met := newRecord(&scenario.Traffic{})
	for i := range 40 {
		s := met.send(time.Duration(i) * time.Second / 5)
		if i == 30 { // it hangs
			continue
		}
		if s.ended = s.at; i < 15 && i%3 == 0 {
			s.what = "no answer"
		}
		met.note(s)
	}
	spells := met.finish(8 * time.Second)
	require.Len(t, spells, 1)
	assert.True(t, spells[0].Open)
}
