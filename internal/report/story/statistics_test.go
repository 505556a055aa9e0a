package story

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/scenario/runner"
)

func TestStatisticKindDoesNotDependOnItsName(t *testing.T) {
	const expectation = "traffic recovers"
	run := &RunRecord{
		Expectations: []runner.ExpectationResult{{Name: expectation, Verdict: runner.VerdictPass}},
		Traffic:      []runner.TrafficResult{{Name: "users"}},
	}
	for _, s := range StatisticsAcrossSeeds([]*RunRecord{run}) {
		assert.Equal(t, s.Name != expectation, s.IsMeasurement(), s.Name)
	}
}
