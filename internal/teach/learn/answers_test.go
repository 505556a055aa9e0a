package learn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

func TestInformalDurationsAreParsed(t *testing.T) {
	q := &scenario.Question{MeasuredExpectation: "something"}
	for text, want := range map[string]time.Duration{ // any order: each case is checked independently
		"50": 50 * time.Second, "50s": 50 * time.Second, " 50 s ": 50 * time.Second, "1m10s": 70 * time.Second,
		"6 minutes": 6 * time.Minute, "about 1 min 30 seconds": 90 * time.Second, "1:10": 70 * time.Second,
		"0.5": 500 * time.Millisecond, "1 hour, 2 minutes and 3 s": 3723 * time.Second, "300ms": 300 * time.Millisecond,
	} {
		reply, err := ParseReply(q, text)
		require.NoError(t, err, text)
		require.Equal(t, want, reply.Time, text)
	}
	for _, text := range []string{"", "soon", "-5", "5 parsecs", "1m 10", "5s later", "1:70", "999999999 hours"} {
		_, err := ParseReply(q, text)
		require.Error(t, err, text)
	}
}

// A choice can be given by its number, its text, or a unique part of its text. Ambiguous answers are rejected.
func TestChoicesAreReadByNumberOrText(t *testing.T) {
	q := &scenario.Question{Choices: []scenario.Scalar{"at once", "after about 50 seconds", "after about 6 minutes",
		"never"}}
	for text, want := range map[string]int{ // any order: each case is checked independently
		"3": 3, "3)": 3, "At once": 1, "after about 6": 3, "6 minutes": 3, "n": 4, "50 seconds": 2,
	} {
		reply, err := ParseReply(q, text)
		require.NoError(t, err, text)
		require.Equal(t, want, reply.Choice, text)
	}
	for _, text := range []string{"0", "5", "50", "after", "a", "later"} {
		_, err := ParseReply(q, text)
		require.ErrorContains(t, err, "a number from 1 to 4", text)
	}
}

func TestAbbreviationsRespectWordAndNumberBoundaries(t *testing.T) {
	q := &scenario.Question{Choices: []scenario.Scalar{"it is NotReady", "after 50 seconds", "15 minutes later", "it is unavailable",
		"in 2.5 s"}}
	for _, text := range []string{"ready", "0 seconds", "after 5", "5 minutes", "available", "5 s", "in 2"} {
		_, err := ParseReply(q, text)
		assert.Error(t, err, text)
	}
}

func TestAnAbbreviationCannotLeaveOutANegation(t *testing.T) {
	q := &scenario.Question{Choices: []scenario.Scalar{"the workers, but not the administrator", "it does not come back", "no, it stays"}}
	for _, text := range []string{"the administrator", "come back", "it does"} {
		_, err := ParseReply(q, text)
		assert.Error(t, err, text)
	}
	// any order: each case is checked independently
	for text, want := range map[string]int{"the workers": 1, "not the administrator": 1, "does not come": 2, "it stays": 3} {
		reply, err := ParseReply(q, text)
		require.NoError(t, err, text)
		assert.Equal(t, want, reply.Choice, text)
	}
}

func TestMeasuredAnswersMayBeOffByTheTolerance(t *testing.T) {
	within := 10 * time.Second
	q := &scenario.Question{MeasuredExpectation: "something", Within: &within}
	shown := runner.QuizAnswer{Time: 50 * time.Second}
	// any order: each case is checked independently
	for seconds, right := range map[int]bool{39: false, 40: true, 60: true, 61: false} {
		reply := ParsedAnswer{Time: time.Duration(seconds) * time.Second, IsAnswered: true}
		require.Equal(t, right, CheckAnswer(q, reply, shown).IsCorrect, seconds)
	}
	require.False(t, CheckAnswer(q, ParsedAnswer{}, runner.QuizAnswer{}).IsCorrect, "no answer is not the answer 0")
}
