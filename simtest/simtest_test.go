package simtest

import (
	"os"
	"runtime/metrics"
	"testing"

	"github.com/stretchr/testify/assert"
)

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func TestStartDoesNotChangeGCSettings(t *testing.T) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		t.Skip("the environment configures the garbage collector")
	}
	t.Run("cluster", func(t *testing.T) { Start(t, Options{Speed: OnDemand}) })

	const noLimit = uint64(1<<63 - 1)
	assert.EqualValues(t, 100, readMetric("/gc/gogc:percent"))
	assert.Equal(t, noLimit, readMetric("/gc/gomemlimit:bytes"))
	assert.Zero(t, readMetric("/gc/cycles/forced:gc-cycles"))
}
