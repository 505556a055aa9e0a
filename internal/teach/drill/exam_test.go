package drill

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/scenario"
)

func TestRoundingNeverGivesFullPointsForAPartialRepair(t *testing.T) {
	for _, test := range []struct{ score, max, points, want int }{
		{2, 4, 1, 0}, {3, 4, 2, 1}, {19, 20, 10, 9}, {7, 10, 25, 18}, {1, 3, 10, 3}, {0, 4, 10, 0}, {4, 4, 1, 1}, {0, 0, 5, 5},
	} {
		result := &Result{Score: test.score, Max: test.max, Passed: 2*test.score >= test.max}
		assert.Equal(t, test.want, result.scaledScore(test.points), "%+v", test)
	}
}

func TestPointsThatCouldOverflowAreRefused(t *testing.T) {
	_, err := scenario.Parse(scenario.Source{Data: []byte("ksim: 1\nname: test\ngrade: [{name: a, points: 10000000000000, finally: 'true'}]")})
	assert.ErrorContains(t, err, "points: 10000000000000, want at most 1000000")
}

func TestAnExamIsRecognizedInAnyNotation(t *testing.T) {
	for text, want := range map[string]bool{
		"\ufeffexam: final\r\nksim: 1\r\n": true,
		`{"ksim": 1, "exam": "final"}`:     true,
		"  ksim: 1\n  exam: final\n":       true,
		"ksim: 1\nexam: [\n":               true,
		"ksim: 1\nparams: {exam: final}\n": false,
		"ksim: 1\nparams: {exam: \n":       false,
	} {
		assert.Equal(t, want, IsExam([]byte(text)), text)
	}
}
