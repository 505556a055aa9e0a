// Package samples compares the distributions of simulated and recorded measurements using Kolmogorov-Smirnov tests. It
// is used only by tests.
//
// It does not compute exact probabilities for tiny samples. It uses the asymptotic distribution with Stephens'
// correction, which is accurate for effective sizes of four or more.
//
// Start reading at TwoSampleKS.
package samples

import (
	"math"
	"slices"
	"sort"
)

// Sample is an unordered set of measurements.
type Sample []float64 // float: used only by tests, never in a simulation

// TwoSampleKS returns the p-value of the two-sample Kolmogorov-Smirnov test: the probability that two samples from the
// same distribution differ at least as much as a and b. A small value suggests different distributions.
func Same(a, b Sample) float64 { // float: used only by tests, never in a simulation
	a, b = a.sorted(), b.sorted()
	distance := 0.0
	for _, x := range append(slices.Clone(a), b...) {
		distance = max(distance, math.Abs(a.below(x)-b.below(x)))
	}
	n, m := len(a), len(b)
	return probability(distance, 1/(1/measure(n)+1/measure(m)))
}

// OneSampleKS is like TwoSampleKS but compares a sample with a known distribution, given by its cumulative distribution
// function.
func Follows(a Sample, cdf func(x float64) float64) float64 { // float: used only by tests, never in a simulation
	a = a.sorted()
	distance := 0.0
	for i, x := range a {
		at, n := cdf(x), measure(len(a))
		distance = max(distance, at-measure(i)/n, measure(i+1)/n-at)
	}
	return probability(distance, measure(len(a)))
}

// Quantile returns the q-quantile of the sample, for q between 0 and 1.
func (s Sample) Quantile(q float64) float64 { // float: used only by tests, never in a simulation
	return s.sorted()[int(q*measure(len(s)-1)+0.5)]
}

func (s Sample) sorted() Sample {
	s = slices.Clone(s)
	sort.Float64s(s)
	return s
}

// cdf returns the fraction of a sorted sample that is at most x.
func (s Sample) below(x float64) float64 { // float: used only by tests, never in a simulation
	return measure(sort.Search(len(s), func(i int) bool { return s[i] > x })) / measure(len(s))
}

func measure(n int) float64 { return float64(n) } // float: used only by tests, never in a simulation

// pValue returns the tail probability of the Kolmogorov distribution for a distance and an effective sample size
// (Stephens 1970).
func probability(distance, size float64) float64 { // float: used only by tests, never in a simulation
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
