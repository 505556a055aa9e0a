package hardware

import (
	"math/big"
	"time"

	"ksim/sim"
)

// latencyTailDistribution is the distribution of the extra time that a message or fsync takes beyond its median. Half of the
// samples are 0. The rest follow the upper half of a log-normal distribution fitted to the median and p99, capped at
// ten times the p99. A heuristic: links and disks are rarely much faster than usual, but sometimes much slower. A nil
// latencyTailDistribution adds nothing.
type latencyTailDistribution [len(latencyTailCDF)]time.Duration

// latencyTailCDF is the cumulative probability, per million, at each point of a latencyTailDistribution. It samples the normal
// distribution in steps of a quarter of the distance from the median to the p99. Values between two points are
// uniformly distributed.
var latencyTailCDF = [...]int64{500_000, 719_578, 877_620, 959_487, 990_000, 998_181, 999_758, 999_977, 1_000_000}

// newLatencyTailDistribution returns the tail for the given median and p99, or nil unless p99 exceeds the median.
func newLatencyTailDistribution(median, p99 time.Duration) *latencyTailDistribution {
	if median <= 0 || p99 <= median {
		return nil
	}
	product := func(a, b time.Duration) *big.Int { return new(big.Int).Mul(big.NewInt(int64(a)), big.NewInt(int64(b))) }
	between := func(a, b time.Duration) time.Duration { return time.Duration(new(big.Int).Sqrt(product(a, b)).Int64()) }
	half := between(median, p99)
	t := &latencyTailDistribution{median, between(median, half), half, between(half, p99), p99}
	for i := 1; i <= 4; i++ { // each step above the p99 has the same ratio as the corresponding step below it
		point := new(big.Int).Quo(product(min(t[i], 10*median), p99), big.NewInt(int64(median)))
		t[4+i] = time.Duration(point.Int64())
	}
	for i := range t {
		t[i] -= median
	}
	return t
}

// sample returns a random extra latency, beyond the median, for one message or fsync.
func (t *latencyTailDistribution) sample(random *sim.RandomStream) time.Duration {
	if t == nil {
		return 0
	}
	n := random.Int64N(1_000_000)
	if n < latencyTailCDF[0] {
		return 0
	}
	i := 1
	for n >= latencyTailCDF[i] {
		i++
	}
	return random.Between(t[i-1], t[i])
}

// maxLatency returns the maximum value that sample can return.
func (t *latencyTailDistribution) maxLatency() time.Duration {
	if t == nil {
		return 0
	}
	return t[len(t)-1]
}
