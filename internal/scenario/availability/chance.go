package availability

import "math"

// Estimate is a mean of samples, and how far chance may have moved it.
type Estimate struct {
	Mean     float64
	Variance float64 // of the mean
	Freedom  float64 // degrees of freedom of the variance; 0: it is 0
}

// EstimateOf returns the mean of samples that are independent of each other. One sample does not show how much they
// vary: then assumed is their standard deviation.
func EstimateOf(samples []float64, assumed float64) Estimate {
	n, sum, squares := float64(len(samples)), 0.0, 0.0
	for _, x := range samples {
		sum += x
	}
	mean := sum / n
	if n < 2 {
		return Estimate{mean, assumed * assumed, 1}
	}
	for _, x := range samples {
		squares += (x - mean) * (x - mean)
	}
	return Estimate{mean, squares / (n - 1) / n, n - 1}
}

// Plus returns the sum of independent estimates. Its degrees of freedom are those of Welch and Satterthwaite.
func (e Estimate) Plus(other Estimate) Estimate {
	return Estimate{e.Mean + other.Mean, e.Variance + other.Variance, joined(e.Variance, e.Freedom, other.Variance,
		other.Freedom)}
}

func joined(a, freeA, b, freeB float64) float64 {
	switch {
	case a == 0:
		return freeB
	case b == 0:
		return freeA
	}
	return (a + b) * (a + b) / (a*a/freeA + b*b/freeB)
}

// Interval returns what holds the true mean, apart from this share of the cases. No time is less than 0.
func (e Estimate) Interval(misses float64) (low, high float64) {
	if e.Variance == 0 {
		return e.Mean, e.Mean
	}
	far := Student(misses, e.Freedom) * math.Sqrt(e.Variance)
	return max(e.Mean-far, 0), e.Mean + far
}

// Least is the fewest minutes a year that a ratio distinguishes from none. chosen: a third of a second.
const Least = 0.005

// Ratio returns the ratio of two means.
func (e Estimate) Ratio(other Estimate) float64 { return max(e.Mean, Least) / max(other.Mean, Least) }

// Over returns what holds the true ratio of two means, apart from this share of the cases.
func (e Estimate) Over(other Estimate, misses float64) (low, high float64) {
	a, b := max(e.Mean, Least), max(other.Mean, Least)
	ratio, varA, varB := a/b, e.Variance/a/a, other.Variance/b/b // of the logarithms
	if varA+varB == 0 {
		return ratio, ratio
	}
	far := math.Exp(Student(misses, joined(varA, e.Freedom, varB, other.Freedom)) * math.Sqrt(varA+varB))
	far = min(far, 100) // chosen: so wide a range says that nothing is known; two samples can make it infinite
	return ratio / far, ratio * far
}

// Student returns the quantile of Student's t distribution that a share of the samples exceeds, up or down. With the
// tangent of an angle in place of t, the density is a power of the cosine: it is added up from the far end.
func Student(exceeds, freedom float64) float64 {
	const steps = 2000
	freedom = min(freedom, 1000)
	step := math.Pi / 2 / steps
	up, _ := math.Lgamma(freedom / 2)
	down, _ := math.Lgamma((freedom + 1) / 2)
	left := exceeds * math.Sqrt(math.Pi) / 2 * math.Exp(up-down) // of the integral from 0 to a right angle
	density := func(i int) float64 { return math.Pow(math.Sin(float64(i)*step), freedom-1) }
	before := density(0)
	for i := range steps {
		after := density(i + 1)
		slice := (before + after) / 2 * step
		if left <= slice {
			return math.Sqrt(freedom) / math.Tan((float64(i)+left/slice)*step)
		}
		left, before = left-slice, after
	}
	return 0
}
