package studies

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

func TestRecordingHasExactlyTheRunsOfTheDecisions(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	_, needed, err := ComputeTopologyDecisions(&cli.Streams{Err: io.Discard}, RecordedComparisonRuns)
	require.NoError(t, err)
	assert.True(t, bytes.Equal(RecordedComparisonRuns, needed), "see RecordedComparisonRuns for how to record them again")
}
