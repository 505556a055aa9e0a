package scenarios_test

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

// The scenario list parses only part of each file, so its summaries must agree with a full parse.
func TestScenarioSummariesMatchFullParse(t *testing.T) {
	all, err := scenario.Summaries()
	require.NoError(t, err)
	require.Len(t, all, len(scenario.Builtins()))
	for _, summary := range all {
		from, err := scenario.Builtin(summary.Name)
		require.NoError(t, err)
		c, err := scenario.Parse(from)
		require.NoError(t, err)
		require.Equal(t, []any{c.Title, append([]string{}, c.ClaimIDs...), len(c.Questions) > 0, len(c.Grade) > 0},
			[]any{summary.Title, summary.ClaimIDs, summary.Questions, summary.Drill}, summary.Name)
		if c.Duration != nil {
			require.Equal(t, int(math.Ceil(c.Duration.Minutes())), summary.DurationMinutes, summary.Name)
		}
	}
}

func TestBuiltinScenariosAreSortedByName(t *testing.T) {
	for _, theme := range scenario.Themes() {
		require.IsIncreasing(t, scenario.BuiltinsInTheme(theme), theme)
	}
}

// Built-in drills must not grade any status that a learner could fake by writing it to the API.
func TestBuiltinDrillsDoNotTrustWritableStatus(t *testing.T) {
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		require.Empty(t, s.SpoofableGradeWarnings(), name)
	}
}

// The title is shown above a question, so it must not give away the answer. It may contain at most half of the correct
// choice's words that appear nowhere else in the question.
func TestTitlesDoNotAnswerTheirQuestions(t *testing.T) {
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		title := wordStems(s.Title)
		for _, q := range s.Questions {
			if q.Answer == nil {
				continue
			}
			right, others := wordStems(string(q.Choices[*q.Answer-1])), wordStems(q.Ask)
			for i, choice := range q.Choices {
				if i != *q.Answer-1 {
					others = append(others, wordStems(string(choice))...)
				}
			}
			givenAway := slices.DeleteFunc(slices.Clone(right), func(w string) bool {
				return !slices.Contains(title, w) || slices.Contains(others, w)
			})
			require.LessOrEqual(t, 2*len(givenAway), len(right), "%s: %q answers %q", name, s.Title, q.Ask)
		}
	}
}

// wordStems returns the first five letters of each longer word in a text, so that "refused" matches "refuses".
func wordStems(text string) []string {
	words := regexp.MustCompile(`[a-z]{4,}`).FindAllString(strings.ToLower(text), -1)
	for i, w := range words {
		words[i] = w[:min(len(w), 5)]
	}
	return words
}
