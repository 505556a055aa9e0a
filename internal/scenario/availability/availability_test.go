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

// quorumDowntimeModel fails all requests while fewer than a majority of n members are up, and adds a fixed transient downtime
// per failure.
type quorumDowntimeModel struct {
	memberCount                      int
	failoverSeconds, recoverySeconds float64
}

func (q quorumDowntimeModel) SteadyStateFailureFraction(down ComponentSet) float64 {
	if q.memberCount-len(down) < q.memberCount/2+1 {
		return 1
	}
	return 0
}

func (q quorumDowntimeModel) TransientDowntime(down ComponentSet, part int) (failover, back float64) {
	if q.SteadyStateFailureFraction(down.With(part)) > 0 {
		return 0, 0
	}
	return q.failoverSeconds, q.recoverySeconds
}

// identicalComponents returns n components that are each down for the given fraction of time, with a repair time of one
// hour.
func identicalComponents(n int, share float64) []Component {
	var all []Component
	for i := range n {
		all = append(all, Component{fmt.Sprint("m", i+1), share / (1 - share) * float64(yearDuration/time.Hour), time.Hour})
	}
	return all
}

// With machines that are down 1% of the time, the probability of quorum loss must follow the binomial distribution.
// Outage frequency and length must match the formulas for independent repairs: C(n,q) A^q p^(n-q) q λ, and 1/((n-q+1)
// μ).
func TestQuorumMatchesClosedForms(t *testing.T) {
	missing := map[int]float64{1: 1.00e-2, 2: 1.99e-2, 3: 2.98e-4, 4: 5.92e-4, 5: 9.85e-6, 7: 3.42e-7}
	for n, want := range missing { // any order: each test case is independent
		parts := identicalComponents(n, 0.01)
		y := ComputeYearlyDowntime(parts, n, quorumDowntimeModel{memberCount: n})
		assert.InEpsilon(t, want, y.SteadyStateMinutes/minutesPerYear, 0.005, "%d members", n)
		q := n/2 + 1
		frequency := binomial(n, q) * math.Pow(0.99, float64(q)) * math.Pow(0.01, float64(n-q)) * float64(q) * parts[0].FailuresPerYear
		assert.InEpsilon(t, frequency, y.OutagesPerYear, 1e-9, "%d members", n)
		assert.InEpsilon(t, 60/float64(n-q+1), y.MeanOutageLength.Minutes(), 0.02, "%d members", n)
	}
}

func binomial(n, k int) float64 {
	c := 1.0
	for i := range k {
		c *= float64(n-i) / float64(i+1)
	}
	return c
}

// commonCauseDowntimeModel extends quorumDowntimeModel with one more component, a common cause whose failure fails all requests.
type commonCauseDowntimeModel struct{ quorumDowntimeModel }

func (m commonCauseDowntimeModel) SteadyStateFailureFraction(down ComponentSet) float64 {
	if down.Has(m.memberCount) {
		return 1
	}
	return m.quorumDowntimeModel.SteadyStateFailureFraction(down)
}

// Adding one member makes an odd-sized cluster less available, because the quorum grows, and an even-sized one more
// available. Adding two always helps. A common cause adds the same downtime to every size.
func TestMoreMembersLoseQuorumLessOften(t *testing.T) {
	settled := func(n int) float64 {
		return ComputeYearlyDowntime(identicalComponents(n, 0.01), n, quorumDowntimeModel{memberCount: n}).SteadyStateMinutes
	}
	common := Component{"all", 1, time.Hour}
	for n := 1; n <= 5; n++ {
		assert.Equal(t, n%2 == 1, settled(n+1) > settled(n), "%d members", n)
		assert.Less(t, settled(n+2), settled(n), "%d members", n)
		with := ComputeYearlyDowntime(append(identicalComponents(n, 0.01), common), n+1, commonCauseDowntimeModel{quorumDowntimeModel{memberCount: n}}).SteadyStateMinutes
		assert.InEpsilon(t, minutesPerYear*common.Unavailability()+settled(n)*(1-common.Unavailability()), with, 1e-9, "%d members", n)
	}
}

// With ten times the failure rate, single failures cause ten times the downtime and double failures a hundred times.
// With instant repairs, only the transient downtime remains.
func TestDowntimeScalesWithFailureRates(t *testing.T) {
	often := func(n int, share float64, q quorumDowntimeModel) YearlyDowntime {
		return ComputeYearlyDowntime(identicalComponents(n, share), n, q)
	}
	assert.InEpsilon(t, 10*often(1, 1e-6, quorumDowntimeModel{memberCount: 1}).SteadyStateMinutes, often(1, 1e-5, quorumDowntimeModel{memberCount: 1}).SteadyStateMinutes, 1e-3)
	assert.InEpsilon(t, 100*often(3, 1e-6, quorumDowntimeModel{memberCount: 3}).SteadyStateMinutes, often(3, 1e-5, quorumDowntimeModel{memberCount: 3}).SteadyStateMinutes, 1e-3)
	at := ComputeYearlyDowntime([]Component{{"a", 2, 0}, {"b", 2, 0}, {"c", 2, 0}}, 3, quorumDowntimeModel{3, 20, 10})
	assert.Zero(t, at.SteadyStateMinutes)
	assert.InDelta(t, 3*2*30.0/60, at.FailoverMinutes, 1e-9)
}

// The downtime omitted by considering at most two simultaneous failures must be within the reported upper bound.
func TestNotCoveredBoundsOmittedStates(t *testing.T) {
	parts, q := identicalComponents(5, 0.01), quorumDowntimeModel{memberCount: 5, failoverSeconds: 30}
	whole, two := ComputeYearlyDowntime(parts, 5, q), ComputeYearlyDowntime(parts, 2, q)
	left := whole.TotalDowntimeMinutes() - two.TotalDowntimeMinutes()
	assert.Positive(t, left)
	assert.LessOrEqual(t, left, two.OmittedStatesMinutes*(1+1e-9))
	assert.InDelta(t, 0, whole.OmittedStatesMinutes, 1e-6)
}

// A Monte Carlo simulation of many years must give the same mean downtime as the exact sum over all states.
func TestMonteCarloMatchesExactSum(t *testing.T) {
	for _, n := range []int{3, 5} {
		parts, q := identicalComponents(n, 0.01), quorumDowntimeModel{memberCount: n, failoverSeconds: 15, recoverySeconds: 10}
		dice := rand.New(rand.NewPCG(1, uint64(n)))
		const years = 2000
		lost := 0.0
		for range years {
			lost += simulateYear(parts, q, dice)
		}
		y := ComputeYearlyDowntime(parts, n, q)
		assert.InEpsilon(t, y.TotalDowntimeMinutes(), lost/years, 0.05, "%d members", n)
	}
}

// simulateYear lets components fail and recover at random for one year, and returns the minutes of downtime.
func simulateYear(parts []Component, losses DowntimeModel, rng *rand.Rand) float64 {
	var down ComponentSet
	next := make([]float64, len(parts)) // time of each component's next state change, in hours
	works := func(t Component) float64 { return rng.ExpFloat64() * 8760 / t.FailuresPerYear }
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
		lost += (end - now) * 60 * losses.SteadyStateFailureFraction(down)
		now = end
		if now == 8760 {
			return lost
		}
		if down.Has(first) {
			down = ComponentSet(strings.ReplaceAll(string(down), string(rune(first)), ""))
			_, back := losses.TransientDowntime(down, first)
			lost += back / 60
			next[first] = now + works(parts[first])
		} else {
			failover, _ := losses.TransientDowntime(down, first)
			lost += failover / 60
			down = down.With(first)
			next[first] = now + rng.ExpFloat64()*parts[first].MeanRepairTime.Hours()
		}
	}
}

// The computed quantiles of Student's t distribution must match the published tables.
func TestStudentTQuantileMatchesTables(t *testing.T) {
	for _, known := range []struct{ exceeds, freedom, want float64 }{{0.05, 1, 12.706}, {0.05, 2, 4.303},
		{0.05, 5, 2.571}, {0.001, 3, 12.924}, {0.01, 30, 2.750}, {0.05, 1000, 1.962}, {0.0001, 20, 4.837}} {
		assert.InEpsilon(t, known.want, StudentTQuantile(known.exceeds, known.freedom), 0.001, "%v", known)
	}
}
