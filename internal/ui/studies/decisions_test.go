package studies

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/gziptest"
	"ksim/internal/plan/matrix"
	"ksim/internal/plan/outage"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

func TestRecordingHasExactlyTheRunsOfTheDecisions(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	_, needed, err := ComputeTopologyDecisions(&cli.Streams{Err: io.Discard}, RecordedComparisonRuns)
	require.NoError(t, err)
	assert.True(t, gziptest.SameContent(t, RecordedComparisonRuns, needed), "see RecordedComparisonRuns for how to record them again")
}

func TestOnlyOutagesAfterTheFailureOfOnePartAreWorstCases(t *testing.T) {
	row := func(part matrix.Part, effects ...matrix.Effect) matrix.Row {
		return matrix.Row{Part: part, Cells: []matrix.Cell{{Effects: effects}}}
	}
	comparison := &matrix.Comparison{Rows: []matrix.Row{
		row(matrix.PartZone, matrix.Effect{Subject: matrix.API, Outcome: matrix.Unaffected},
			matrix.Effect{Subject: matrix.Application, Outcome: matrix.Interrupted, Seconds: 68, Case: "zone c"}),
		row(matrix.PartProcess, matrix.Effect{Subject: matrix.Pods, Outcome: matrix.Down, Case: "haproxy"}),
		row("", matrix.Effect{Subject: matrix.API, Outcome: matrix.Down, Case: "two control plane nodes"}),
	}}
	assert.Equal(t, []outage.WorstCase{
		{SLO: outage.SLOApp, Kind: outage.KindZone, Description: "zone c", Length: 68 * time.Second},
		{SLO: outage.SLOPodReplacement, Kind: outage.KindProcess, Description: "haproxy", NeedsRepair: true},
	}, worstCasesOf(comparison, 0))
}
