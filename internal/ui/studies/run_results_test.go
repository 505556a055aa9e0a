package studies

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
)

func TestIncompleteSeriesReportsItsFinishedRunsAsPartial(t *testing.T) {
	first, afterGap, fromFolder := &story.RunRecord{Seed: 1}, &story.RunRecord{Seed: 3}, &story.RunRecord{Seed: 4}
	source := &scenarioRuns{stored: map[*story.RunRecord]*storedRun{fromFolder: {}}}

	complete := []*story.RunRecord{first, afterGap}
	assert.Equal(t, complete, source.runsToReport(complete, true))
	assert.Empty(t, first.Interruption)

	withGap := []*story.RunRecord{first, nil, afterGap, fromFolder}
	assert.Equal(t, []*story.RunRecord{first, fromFolder}, source.runsToReport(withGap, true))
	assert.Equal(t, "after 2 of 4 runs", first.Interruption)
	assert.Equal(t, []*story.RunRecord{first, afterGap, fromFolder}, source.runsToReport(withGap, false))
	assert.Equal(t, "after 3 of 4 runs", first.Interruption)
}
