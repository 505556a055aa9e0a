package runner

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
)

// An answer must be backed by the run: a choice is correct only if its expectation passed, and a measured time counts
// from the start of the question's step.
func TestAnswerToRequiresEvidenceFromRun(t *testing.T) {
	run := &Result{
		Steps: []StepResult{{Name: "crash", T: time.Minute}, {Name: "return", T: 8 * time.Minute}},
		Expectations: []ExpectationResult{{Name: "noticed", Verdict: VerdictPass, T: 110250 * time.Millisecond},
			{Name: "replaced", Verdict: VerdictFail, T: 400 * time.Second, Detail: "still false at 6:40"}},
	}
	third := 3
	for name, c := range map[string]struct { // any order: each test case is independent
		question scenario.Question
		choice   int
		time     time.Duration
		wrong    string
	}{
		"named by the file alone": {scenario.Question{BeforeStep: "crash", Answer: &third}, 3, 0, ""},
		"shown":                   {scenario.Question{BeforeStep: "crash", Answer: &third, DemonstratingExpectation: "noticed"}, 3, 0, ""},
		"not shown":               {scenario.Question{BeforeStep: "crash", Answer: &third, DemonstratingExpectation: "replaced"}, 3, 0, "still false at 6:40"},
		"measured":                {scenario.Question{BeforeStep: "crash", MeasuredExpectation: "noticed"}, 0, 50250 * time.Millisecond, ""},
		"measured too early":      {scenario.Question{BeforeStep: "return", MeasuredExpectation: "noticed"}, 0, 0, "before the step"},
		"its step did not begin":  {scenario.Question{BeforeStep: "nothing", MeasuredExpectation: "noticed"}, 0, 0, "did not start"},
		"its expectation is gone": {scenario.Question{BeforeStep: "crash", MeasuredExpectation: "nothing"}, 0, 0, "not evaluated"},
	} {
		t.Run(name, func(t *testing.T) {
			answer, err := run.CorrectQuizAnswer(&c.question)
			if c.wrong != "" {
				require.ErrorContains(t, err, c.wrong)
				return
			}
			require.NoError(t, err)
			require.Equal(t, [2]any{c.choice, c.time}, [2]any{answer.Choice, answer.Time})
		})
	}
}

// With other settings, a question's expectation may still hold although another choice has become right.
func TestAnAnswerThatTheRunContradictsIsNotCorrect(t *testing.T) {
	run := &Result{
		Steps:        []StepResult{{Name: "crash", T: time.Minute, Stdout: "web 0/1\n"}},
		Expectations: []ExpectationResult{{Name: "replaced", Verdict: VerdictPass, T: 2 * time.Minute, IsMeasurement: true}},
	}
	when := scenario.Question{BeforeStep: "crash", DemonstratingExpectation: "replaced", Choices: []scenario.Scalar{"soon", "late", "never"},
		ChoiceTimes: []*time.Duration{ptr.To(50 * time.Second), ptr.To(6 * time.Minute), nil}}
	prints := scenario.Question{BeforeStep: "crash", Choices: []scenario.Scalar{"not ready", "ready"},
		ChoiceOutputPatterns: []scenario.Scalar{"0/1$", "1/1$"}}
	for _, q := range []scenario.Question{when, prints} {
		q.Answer = new(1)
		_, err := run.CorrectQuizAnswer(&q)
		require.NoError(t, err)
		q.Answer = new(2)
		_, err = run.CorrectQuizAnswer(&q)
		require.Error(t, err, q.Choices[1])
	}
}

func TestAWarningIsNotTakenForTheReasonOfAFailure(t *testing.T) {
	require.Equal(t, "error: unable to drain", firstErrorLine("Warning: ignoring DaemonSet-managed Pods\nerror: unable to drain\n"))
	require.Equal(t, "Warning: nothing else", firstErrorLine("Warning: nothing else\n"))
}
