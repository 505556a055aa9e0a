package story

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRunThatIsSlowerThanRealTimeHasNoSpeedFactor(t *testing.T) {
	run := &RunRecord{Duration: 8 * time.Minute, Wall: 4 * time.Minute}
	assert.Equal(t, "simulated 8\u00a0min in 240.00 s, 2x real time", describeSimulationSpeed(run))
	run.Wall = 10 * time.Minute
	assert.Equal(t, "simulated 8\u00a0min in 600.00 s", describeSimulationSpeed(run))
}
