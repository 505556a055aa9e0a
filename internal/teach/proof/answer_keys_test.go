package proof

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/thorough"
)

// In every question of the course, only the correct choice holds at the moment that the question is about. (ksim check
// uses more seeds.)
func TestCourseAnswerKeysAreCorrect(t *testing.T) {
	for _, name := range scenario.Builtins() {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		s, err := scenario.Parse(from)
		require.NoError(t, err)
		if len(s.Questions) == 0 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			thorough.SkipUnlessSampled(4, t)
			t.Parallel()
			for _, q := range s.Questions {
				decided := q.MeasuredExpectation != "" || len(q.ChoiceConditions) > 0 || len(q.ChoiceOutputPatterns) > 0 || len(q.ChoiceTimes) > 0
				assert.True(t, decided, "nothing says what the choices mean: %s", q.Ask)
			}
			seedRun, err := runWithSteps(s, 1, nil)
			require.NoError(t, err)
			c := &ScenarioVerifier{Scenario: s, Runs: []*SeedRun{seedRun}}
			for i := range s.Questions {
				for _, fault := range c.checkQuestion(i) {
					assert.Fail(t, fault.String())
				}
				c.assertOtherAnswersRejected(t, i)
			}
		})
	}
}

// assertOtherAnswersRejected checks that any other answer key for question i would be reported.
func (v *ScenarioVerifier) assertOtherAnswersRejected(t *testing.T, i int) {
	q := &v.Runs[0].Scenario.Questions[i]
	if q.MeasuredExpectation != "" {
		return
	}
	right := *q.Answer
	for n, choice := range q.Choices {
		if n+1 == right {
			continue
		}
		*q.Answer = n + 1
		assert.NotEmpty(t, v.checkAnswerKey(i), "%q would pass as the answer to %q", choice, q.Ask)
		*q.Answer = right
	}
}

// Regression test: a question asked how many pods are ready ten minutes after a crash, but its key was correct only at
// eight, before the scenario repaired everything. The at: and shown: fields must catch that without holds:.
func TestAnswerKeyMustHoldAtQuestionTime(t *testing.T) {
	for _, name := range []string{"no-room", "zone-loss-spread"} {
		from, err := scenario.Builtin(name)
		require.NoError(t, err)
		text := regexp.MustCompile(`    holds:\n(      - .*\n)+`).ReplaceAllString(string(from.Data), "")
		// the wording of the question is not checked
		text = strings.Replace(text, "eight minutes later", "twenty-five minutes later", 1)
		// any order: each case is checked independently
		for at, message := range map[string]string{
			"8m":  "",
			"10m": `the answer "four" is not right at the moment that the question is about`,
			"2h":  "and the run ends at",
		} {
			from.Data = []byte(strings.Replace(text, "\n    at: 8m\n    because", "\n    at: "+at+"\n    because", 1))
			s, err := scenario.Parse(from)
			require.NoError(t, err)
			seedRun, err := runWithSteps(s, 1, nil)
			require.NoError(t, err)
			faults := (&ScenarioVerifier{Scenario: s, Runs: []*SeedRun{seedRun}}).checkQuestion(0)
			if message == "" {
				require.Empty(t, faults, at)
				continue
			}
			require.Len(t, faults, 1, at)
			require.Contains(t, faults[0].Message, message)
		}
	}
}

// If the choices are times, the correct one must be closest to the time measured in the run.
func TestTimeAnswerMustBeClosestChoice(t *testing.T) {
	const text = `ksim: 1
name: small
cluster: {topology: single, workers: 1}
steps: [{name: it dies, at: 30s, run: fault crash worker-1}]
expect: [{name: NotReady, eventually: 'nodes["worker-1"].ready == "Unknown"'}]
questions:
  - before: it dies
    ask: When is it NotReady?
    choices: [at once, after 50 s, after 6 minutes, never]
    times: [0s, 50s, 6m, ~]
    answer: 2
    shown: NotReady
`
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(text)})
	require.NoError(t, err)
	seedRun, err := runWithSteps(s, 1, nil)
	require.NoError(t, err)
	c := &ScenarioVerifier{Scenario: s, Runs: []*SeedRun{seedRun}}
	require.Empty(t, c.checkQuestion(0))
	for _, wrong := range []int{1, 3, 4} {
		*s.Questions[0].Answer = wrong
		require.Len(t, c.checkQuestion(0), 1)
		require.Contains(t, c.checkQuestion(0)[0].Message, `"after 50 s" is closer`)
	}
}

func TestMistakesInMomentsAndTimesAreReported(t *testing.T) {
	const head = `ksim: 1
name: small
steps: [{name: it dies, run: fault crash worker-1}]
expect: [{name: off, eventually: '!machines["worker-1"].up'}]
questions:
  - {before: it dies, ask: "Is it off ten minutes later?", choices: [a, b], answer: 1, `
	for _, c := range []struct{ rest, want string }{
		{`holds: ["true", "false"]`, "at is missing"},
		{`shown: off, times: [1s]`, "want a time for each of the 2 choices"},
		{`shown: off, times: [~, 1s]`, "the right choice has none"},
		{`times: [1s, 2s]`, "works only if shown names an expectation with eventually"},
	} {
		_, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(head + c.rest + "}\n")})
		assert.ErrorContains(t, err, c.want)
	}
}
