package studies

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMismatchedShardResultsAreRejected(t *testing.T) {
	all := newShardResults()
	_, err := all.read("1", []byte(`{"ksim":"1.0","command":["whatif"],"shard":"1/2"}
{"run":"a","result":1}
`))
	require.NoError(t, err)
	for text, want := range map[string]string{ // any order: each case is checked independently
		`{"ksim":"2.0","command":["whatif"],"shard":"2/2"}`: "2:1:1: some results were written by ksim 1.0, and others by ksim 2.0",
		`{"run":"a","result":2}`:                            "2:1:1: conflicting results for the same run: a",
	} {
		_, err := all.read("2", []byte(text+"\n"))
		assert.ErrorContains(t, err, want)
	}
	assert.Equal(t, []string{"whatif", "--require=$$(x)", "--shard=$(JOB_COMPLETION_INDEX)/2"},
		jobArgs([]string{"whatif", "--require=$(x)"}, 2))
}
