package availability

import "math"

// Estimate is a sample mean together with its statistical uncertainty.
type Estimate struct {
	Mean             float64
	Variance         float64 // variance of the mean (the squared standard error)
	DegreesOfFreedom float64 // degrees of freedom of Variance; 0 means that the variance is exactly zero
}

// EstimateOf estimates the mean of independent samples. A single sample gives no variance, so assumed is used as its
// standard deviation.
func EstimateOf(samples []float64, assumed float64) Estimate {
	n := float64(len(samples))
	sum := 0.0
	squares := 0.0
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

// Plus returns the sum of two independent estimates, with degrees of freedom from the Welch-Satterthwaite equation.
func (e Estimate) Plus(other Estimate) Estimate {
	return Estimate{e.Mean + other.Mean, e.Variance + other.Variance, welchSatterthwaite(e.Variance, e.DegreesOfFreedom, other.Variance,
		other.DegreesOfFreedom)}
}

func welchSatterthwaite(a, freeA, b, freeB float64) float64 {
	switch {
	case a == 0:
		return freeB
	case b == 0:
		return freeA
	}
	return (a + b) * (a + b) / (a*a/freeA + b*b/freeB)
}

// ConfidenceInterval returns the confidence interval of the mean at significance level alpha (0.05 for 95% confidence). The lower
// bound is clamped to 0.
func (e Estimate) ConfidenceInterval(alpha float64) (low, high float64) {
	if e.Variance == 0 {
		return e.Mean, e.Mean
	}
	far := StudentTQuantile(alpha, e.DegreesOfFreedom) * math.Sqrt(e.Variance)
	return max(e.Mean-far, 0), e.Mean + far
}

// NegligibleDowntimeMinutes is the smallest annual downtime, in minutes, that ratios distinguish from zero. A heuristic: about a third
// of a second.
const NegligibleDowntimeMinutes = 0.005

// RatioOfMeans returns the mean of e divided by the mean of other. Each mean is treated as at least NegligibleDowntimeMinutes.
func (e Estimate) RatioOfMeans(other Estimate) float64 {
	return max(e.Mean, NegligibleDowntimeMinutes) / max(other.Mean, NegligibleDowntimeMinutes)
}

// RatioInterval returns the confidence interval of e's mean divided by other's mean, at significance level alpha.
func (e Estimate) RatioInterval(other Estimate, alpha float64) (low, high float64) {
	a, b := max(e.Mean, NegligibleDowntimeMinutes), max(other.Mean, NegligibleDowntimeMinutes)
	ratio := a / b
	varA := e.Variance / a / a
	varB := other.Variance / b / b // varA and varB approximate the variances of the logarithms of the means
	if varA+varB == 0 {
		return ratio, ratio
	}
	far := math.Exp(StudentTQuantile(alpha, welchSatterthwaite(varA, e.DegreesOfFreedom, varB, other.DegreesOfFreedom)) * math.Sqrt(varA+varB))
	// Cap the interval's width, which can be infinite with only two samples. A heuristic: a factor of 100 already means "unknown".
	far = min(far, 100)
	return ratio / far, ratio * far
}

// StudentTQuantile returns the two-sided critical value of Student's t distribution at significance level alpha.
// Substituting the tangent of an angle for t turns the density into a power of the cosine, which is integrated
// numerically from the tail inward.
func StudentTQuantile(alpha, freedom float64) float64 {
	const steps = 2000
	freedom = min(freedom, 1000)
	step := math.Pi / 2 / steps
	up, _ := math.Lgamma(freedom / 2)
	down, _ := math.Lgamma((freedom + 1) / 2)
	// The tail area still to be covered, initially alpha times the density's integral from 0 to pi/2.
	left := alpha * math.Sqrt(math.Pi) / 2 * math.Exp(up-down)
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
