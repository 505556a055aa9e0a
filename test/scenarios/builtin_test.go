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

// The list reads only parts of each file; it must say what the whole file says.
func TestSummariesSayWhatTheFilesSay(t *testing.T) {
	all, err := scenario.Summaries()
	require.NoError(t, err)
	require.Len(t, all, len(scenario.Builtins()))
	for _, summary := range all {
		from, err := scenario.Builtin(summary.Name)
		require.NoError(t, err)
		c, err := scenario.Parse(from)
		require.NoError(t, err)
		require.Equal(t, []any{c.Title, append([]string{}, c.Claims...), len(c.Questions) > 0, len(c.Grade) > 0},
			[]any{summary.Title, summary.Claims, summary.Questions, summary.Drill}, summary.Name)
		if c.Duration != nil {
			require.Equal(t, int(math.Ceil(c.Duration.Minutes())), summary.Minutes, summary.Name)
		}
	}
}

func TestBuiltinsAreSortedByName(t *testing.T) {
	for _, theme := range scenario.Themes() {
		require.IsIncreasing(t, scenario.BuiltinsOf(theme), theme)
	}
}

// Built-in drills grade nothing that a learner could write into the API instead of achieving it.
func TestBuiltinDrillsBelieveNoStatus(t *testing.T) {
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		require.Empty(t, s.Believed(), name)
	}
}

// The title stands above the question, so it must not say what only the right choice says: at most half of its words.
func TestTitlesDoNotAnswerTheirQuestions(t *testing.T) {
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		title := stems(s.Title)
		for _, q := range s.Questions {
			if q.Answer == nil {
				continue
			}
			right, others := stems(string(q.Choices[*q.Answer-1])), stems(q.Ask)
			for i, choice := range q.Choices {
				if i != *q.Answer-1 {
					others = append(others, stems(string(choice))...)
				}
			}
			said := slices.DeleteFunc(slices.Clone(right), func(w string) bool {
				return !slices.Contains(title, w) || slices.Contains(others, w)
			})
			require.LessOrEqual(t, 2*len(said), len(right), "%s: %q answers %q", name, s.Title, q.Ask)
		}
	}
}

// stems returns the beginnings of the longer words of a text, so that refused is the same as refuses.
func stems(text string) []string {
	words := regexp.MustCompile(`[a-z]{4,}`).FindAllString(strings.ToLower(text), -1)
	for i, w := range words {
		words[i] = w[:min(len(w), 5)]
	}
	return words
}
