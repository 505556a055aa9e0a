package hardware

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ksim/sim"
)

func TestLatencyTailMatchesMedianAndP99(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ median, p90, p99, most time.Duration }{ // p90 = median x (p99/median)^0.551
		{ms, 3145 * time.Microsecond, 8 * ms, 64 * ms},
		{10 * ms, 21460 * time.Microsecond, 40 * ms, 160 * ms},
		{100 * ms, 520 * ms, 2 * time.Second, 20 * time.Second},
	} {
		tail, random := newLatencyTailDistribution(c.median, c.p99), sim.New(1).Rand("test")
		all := make([]time.Duration, 100_000)
		for i := range all {
			all[i] = c.median + tail.sample(random)
		}
		slices.Sort(all)
		assert.Equal(t, c.median, all[0])
		assert.InEpsilon(t, c.median, all[50_000], 0.02)
		assert.InEpsilon(t, c.p90, all[90_000], 0.15)
		assert.InEpsilon(t, c.p99, all[99_000], 0.08)
		assert.Equal(t, c.most, c.median+tail.maxLatency())
	}
	assert.Nil(t, newLatencyTailDistribution(ms, ms))
}
