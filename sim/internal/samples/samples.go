// Package samples compares the distributions of simulated and recorded measurements using Kolmogorov-Smirnov tests. It
// is used only by tests.
//
// It does not compute exact probabilities for tiny samples. It uses the asymptotic distribution with Stephens'
// correction, which is accurate for effective sizes of four or more.
//
// Start reading at TwoSampleKSPValue.
package samples

import (
	"math"
	"slices"
	"sort"
)

// Sample is an unordered set of measurements.
type Sample []float64 // float: used only by tests, never in a simulation

// TwoSampleKSPValue returns the p-value of the two-sample Kolmogorov-Smirnov test: the probability that two samples from the
// same distribution differ at least as much as a and b. A small value suggests different distributions.
func TwoSampleKSPValue(a, b Sample) float64 { // float: used only by tests, never in a simulation
	a, b = a.sorted(), b.sorted()
	distance := 0.0
	for _, x := range append(slices.Clone(a), b...) {
		distance = max(distance, math.Abs(a.cdf(x)-b.cdf(x)))
	}
	n, m := len(a), len(b)
	return kolmogorovPValue(distance, 1/(1/toFloat(n)+1/toFloat(m)))
}

// OneSampleKSPValue is like TwoSampleKSPValue but compares a sample with a known distribution, given by its cumulative distribution
// function.
func OneSampleKSPValue(a Sample, cdf func(x float64) float64) float64 { // float: used only by tests, never in a simulation
	a = a.sorted()
	distance := 0.0
	for i, x := range a {
		at, n := cdf(x), toFloat(len(a))
		distance = max(distance, at-toFloat(i)/n, toFloat(i+1)/n-at)
	}
	return kolmogorovPValue(distance, toFloat(len(a)))
}

// Quantile returns the q-quantile of the sample, for q between 0 and 1.
func (s Sample) Quantile(q float64) float64 { // float: used only by tests, never in a simulation
	return s.sorted()[int(q*toFloat(len(s)-1)+0.5)]
}

func (s Sample) sorted() Sample {
	s = slices.Clone(s)
	sort.Float64s(s)
	return s
}

// cdf returns the fraction of a sorted sample that is at most x.
func (s Sample) cdf(x float64) float64 { // float: used only by tests, never in a simulation
	return toFloat(sort.Search(len(s), func(i int) bool { return s[i] > x })) / toFloat(len(s))
}

func toFloat(n int) float64 { return float64(n) } // float: used only by tests, never in a simulation

// kolmogorovPValue returns the tail probability of the Kolmogorov distribution for a distance and an effective sample size
// (Stephens 1970).
func kolmogorovPValue(distance, size float64) float64 { // float: used only by tests, never in a simulation
	root := math.Sqrt(size)
	lambda := (root + 0.12 + 0.11/root) * distance
	if lambda < 0.2 { // the series converges too slowly here, and the result is 1 to ten digits
		return 1
	}
	sum, sign := 0.0, 2.0
	for k := 1.0; k <= 100; k++ {
		sum += sign * math.Exp(-2*lambda*lambda*k*k)
		sign = -sign
	}
	return min(max(sum, 0), 1)
}
