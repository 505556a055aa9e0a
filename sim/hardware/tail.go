package hardware

import (
	"math/big"
	"time"

	"ksim/sim"
)

// tail is what a message or a sync takes beyond its median. Half of them take nothing more. The other half follow the
// upper half of a log-normal distribution through the median and the p99, up to ten times the p99. chosen: a link or a
// disk is hardly ever much faster than usual, but sometimes much slower. A nil tail adds nothing.
type tail [len(tailShares)]time.Duration

// tailShares are how many of a million draws lie below the points of a tail: the normal distribution in steps of a
// quarter of the distance from its median to its p99. Between two points, draws are uniform.
var tailShares = [...]int64{500_000, 719_578, 877_620, 959_487, 990_000, 998_181, 999_758, 999_977, 1_000_000}

// newTail returns the tail of times with that median and p99; nil unless the p99 is the larger one.
func newTail(median, p99 time.Duration) *tail {
	if median <= 0 || p99 <= median {
		return nil
	}
	product := func(a, b time.Duration) *big.Int { return new(big.Int).Mul(big.NewInt(int64(a)), big.NewInt(int64(b))) }
	between := func(a, b time.Duration) time.Duration { return time.Duration(new(big.Int).Sqrt(product(a, b)).Int64()) }
	half := between(median, p99)
	t := &tail{median, between(median, half), half, between(half, p99), p99}
	for i := 1; i <= 4; i++ { // each step beyond the p99 has the same ratio as one before it
		point := new(big.Int).Quo(product(min(t[i], 10*median), p99), big.NewInt(int64(median)))
		t[4+i] = time.Duration(point.Int64())
	}
	for i := range t {
		t[i] -= median
	}
	return t
}

// draw returns how much longer than the median one message or sync takes.
func (t *tail) draw(random *sim.Stream) time.Duration {
	if t == nil {
		return 0
	}
	n := random.Int64N(1_000_000)
	if n < tailShares[0] {
		return 0
	}
	i := 1
	for n >= tailShares[i] {
		i++
	}
	return random.Between(t[i-1], t[i])
}

// longest returns the most that draw can return.
func (t *tail) longest() time.Duration {
	if t == nil {
		return 0
	}
	return t[len(t)-1]
}
