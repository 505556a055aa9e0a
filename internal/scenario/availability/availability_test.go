package availability

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// quorum loses everything while fewer than a majority of n members work, and a fixed time at each failure.
type quorum struct {
	n              int
	failover, back float64
}

func (q quorum) Settled(down Set) float64 {
	if q.n-len(down) < q.n/2+1 {
		return 1
	}
	return 0
}

func (q quorum) Change(down Set, part int) (failover, back float64) {
	if q.Settled(down.With(part)) > 0 {
		return 0, 0
	}
	return q.failover, q.back
}

// alike returns n parts that are down for a share of the time, an hour each time.
func alike(n int, share float64) []Part {
	var all []Part
	for i := range n {
		all = append(all, Part{fmt.Sprint("m", i+1), share / (1 - share) * float64(year/time.Hour), time.Hour})
	}
	return all
}

// With machines that are down for 1 % of the time, a majority is missing as the binomial distribution says. The outages
// begin as often, and take as long, as for independent repairs: C(n,q) A^q p^(n-q) q λ, and 1/((n-q+1) μ).
func TestQuorumAgreesWithTheClosedForms(t *testing.T) {
	missing := map[int]float64{1: 1.00e-2, 2: 1.99e-2, 3: 2.98e-4, 4: 5.92e-4, 5: 9.85e-6, 7: 3.42e-7}
	for n, want := range missing { // any order: each is checked alone
		parts := alike(n, 0.01)
		y := Of(parts, n, quorum{n: n})
		assert.InEpsilon(t, want, y.Settled/minutesInAYear, 0.005, "%d members", n)
		q := n/2 + 1
		frequency := choose(n, q) * math.Pow(0.99, float64(q)) * math.Pow(0.01, float64(n-q)) * float64(q) * parts[0].PerYear
		assert.InEpsilon(t, frequency, y.Outages, 1e-9, "%d members", n)
		assert.InEpsilon(t, 60/float64(n-q+1), y.Length.Minutes(), 0.02, "%d members", n)
	}
}

func choose(n, k int) float64 {
	c := 1.0
	for i := range k {
		c *= float64(n-i) / float64(i+1)
	}
	return c
}

// withCause also loses everything while the last part is down, which stands for a common cause.
type withCause struct{ quorum }

func (w withCause) Settled(down Set) float64 {
	if down.Has(w.n) {
		return 1
	}
	return w.quorum.Settled(down)
}

// One more member makes an odd number of them worse, as the majority grows, and an even number better. Two more are
// always better. A common cause adds the same to all.
func TestMoreMembersLoseTheMajorityLessOften(t *testing.T) {
	settled := func(n int) float64 { return Of(alike(n, 0.01), n, quorum{n: n}).Settled }
	common := Part{"all", 1, time.Hour}
	for n := 1; n <= 5; n++ {
		assert.Equal(t, n%2 == 1, settled(n+1) > settled(n), "%d members", n)
		assert.Less(t, settled(n+2), settled(n), "%d members", n)
		with := Of(append(alike(n, 0.01), common), n+1, withCause{quorum{n: n}}).Settled
		assert.InEpsilon(t, minutesInAYear*common.Down()+settled(n)*(1-common.Down()), with, 1e-9, "%d members", n)
	}
}

// With ten times as many failures, single ones cost ten times as much, and pairs a hundred times. If each repair
// takes no time, only the lost seconds are left.
func TestMinutesFollowTheRates(t *testing.T) {
	often := func(n int, share float64, q quorum) Year { return Of(alike(n, share), n, q) }
	assert.InEpsilon(t, 10*often(1, 1e-6, quorum{n: 1}).Settled, often(1, 1e-5, quorum{n: 1}).Settled, 1e-3)
	assert.InEpsilon(t, 100*often(3, 1e-6, quorum{n: 3}).Settled, often(3, 1e-5, quorum{n: 3}).Settled, 1e-3)
	at := Of([]Part{{"a", 2, 0}, {"b", 2, 0}, {"c", 2, 0}}, 3, quorum{3, 20, 10})
	assert.Zero(t, at.Settled)
	assert.InDelta(t, 3*2*30.0/60, at.Failover, 1e-9)
}

// What is left out by looking at two failures at most is within the bound that is told.
func TestTheBoundHoldsWhatIsLeftOut(t *testing.T) {
	parts, q := alike(5, 0.01), quorum{n: 5, failover: 30}
	whole, two := Of(parts, 5, q), Of(parts, 2, q)
	left := whole.Minutes() - two.Minutes()
	assert.Positive(t, left)
	assert.LessOrEqual(t, left, two.NotCovered*(1+1e-9))
	assert.InDelta(t, 0, whole.NotCovered, 1e-6)
}

// A year that is played a thousand times by dice has as many lost minutes as the sum over all states.
func TestAMonteCarloAgrees(t *testing.T) {
	for _, n := range []int{3, 5} {
		parts, q := alike(n, 0.01), quorum{n: n, failover: 15, back: 10}
		dice := rand.New(rand.NewPCG(1, uint64(n)))
		const years = 2000
		lost := 0.0
		for range years {
			lost += play(parts, q, dice)
		}
		y := Of(parts, n, q)
		assert.InEpsilon(t, y.Minutes(), lost/years, 0.05, "%d members", n)
	}
}

// play lets parts fail and return for a year, and returns the minutes that are lost.
func play(parts []Part, losses Losses, dice *rand.Rand) float64 {
	var down Set
	next := make([]float64, len(parts)) // hours
	works := func(t Part) float64 { return dice.ExpFloat64() * 8760 / t.PerYear }
	for i, t := range parts {
		next[i] = works(t)
	}
	now, lost := 0.0, 0.0
	for {
		first := 0
		for i := range next {
			if next[i] < next[first] {
				first = i
			}
		}
		end := min(next[first], 8760)
		lost += (end - now) * 60 * losses.Settled(down)
		if now = end; now == 8760 {
			return lost
		}
		if down.Has(first) {
			down = Set(strings.ReplaceAll(string(down), string(rune(first)), ""))
			_, back := losses.Change(down, first)
			lost += back / 60
			next[first] = now + works(parts[first])
		} else {
			failover, _ := losses.Change(down, first)
			lost += failover / 60
			down = down.With(first)
			next[first] = now + dice.ExpFloat64()*parts[first].Repair.Hours()
		}
	}
}

// Student's quantiles are those of the published tables.
func TestStudentAgreesWithTheTables(t *testing.T) {
	for _, known := range []struct{ exceeds, freedom, want float64 }{{0.05, 1, 12.706}, {0.05, 2, 4.303},
		{0.05, 5, 2.571}, {0.001, 3, 12.924}, {0.01, 30, 2.750}, {0.05, 1000, 1.962}, {0.0001, 20, 4.837}} {
		assert.InEpsilon(t, known.want, Student(known.exceeds, known.freedom), 0.001, "%v", known)
	}
}
