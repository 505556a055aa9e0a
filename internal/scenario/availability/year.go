// Package availability computes a cluster's expected downtime in minutes per year.
//
// Each Component fails at its own rate and is then repaired. A DowntimeModel, which comes from simulations, gives the
// impact of each failure state. ComputeYearlyDowntime sums over all states in which at most a few components are down,
// so no sampling is involved. Components are assumed to fail independently; a common cause, such as a zone's power supply, is
// modeled as a component of its own.
//
// Start reading at ComputeYearlyDowntime.
package availability

import (
	"slices"
	"strings"
	"time"
)

// These calculations assume a year of 365 days.
const (
	yearDuration   = 365 * 24 * time.Hour
	minutesPerYear = 525_600
)

// Component is a piece of a cluster that fails and is repaired as a whole.
type Component struct {
	Name            string
	FailuresPerYear float64       // failures per year of operation; 0 if it never fails or the rate is unknown
	MeanRepairTime  time.Duration // mean time to repair (MTTR)
}

// Unavailability returns the fraction of time that the component is down: MTTR / (MTBF + MTTR).
func (c Component) Unavailability() float64 {
	ratio := c.FailuresPerYear * float64(c.MeanRepairTime) / float64(yearDuration) // the ratio of MTTR to MTBF
	return ratio / (1 + ratio)
}

// AnnualDowntime returns the minutes of downtime per year that the component causes by itself. settled is the fraction
// of requests that fail while it is down, and seconds is the transient downtime per failure.
func (c Component) AnnualDowntime(settled, seconds float64) float64 {
	return minutesPerYear*c.Unavailability()*settled + c.FailuresPerYear*seconds/60
}

// ComponentSet is a set of component indexes, encoded as runes in ascending order so that it can be used as a map key.
type ComponentSet string

// With returns the set with component i added.
func (s ComponentSet) With(i int) ComponentSet {
	if s.Has(i) {
		return s
	}
	at := strings.IndexFunc(string(s), func(r rune) bool { return int(r) > i })
	if at < 0 {
		at = len(s)
	}
	return s[:at] + ComponentSet(rune(i)) + s[at:]
}

// Has reports whether component i is in the set.
func (s ComponentSet) Has(i int) bool { return strings.ContainsRune(string(s), rune(i)) }

// Indexes returns the component indexes in the set, in ascending order.
func (s ComponentSet) Indexes() []int {
	var all []int
	for _, r := range string(s) {
		all = append(all, int(r))
	}
	return all
}

// failureStates returns every set of up to maxFailures components that can fail, smallest sets first.
func failureStates(parts []Component, maxFailures int) []ComponentSet {
	all := []ComponentSet{""}
	for begin, size := 0, 1; size <= maxFailures; size++ {
		end := len(all)
		for _, s := range all[begin:end] {
			// add indexes in ascending order so that each set is generated once
			for i := slices.Max(append(s.Indexes(), -1)) + 1; i < len(parts); i++ {
				if parts[i].FailuresPerYear > 0 {
					all = append(all, s.With(i))
				}
			}
		}
		begin = end
	}
	return all
}

// DowntimeModel describes the impact of component failures on one SLO.
type DowntimeModel interface {
	// SteadyStateFailureFraction returns the fraction of requests that fail in the steady state while the given components are down.
	SteadyStateFailureFraction(down ComponentSet) float64
	// TransientDowntime returns the additional seconds of downtime when one more component fails and when it recovers.
	TransientDowntime(down ComponentSet, part int) (failover, back float64)
}

// YearlyDowntime holds the expected downtime of one SLO in an average year.
type YearlyDowntime struct {
	SteadyStateMinutes float64 // steady-state downtime in minutes, while components are down
	FailoverMinutes    float64 // transient downtime in minutes, after each failure and each recovery
	// upper bound on the minutes of downtime in states with more failed components than were considered
	OmittedStatesMinutes float64
	OutagesPerYear       float64 // number of outages per year that last until a repair
	MeanOutageLength     time.Duration
	// minutes of downtime attributed to each set of failed components, including transitions into and out of it
	MinutesByFailedSet map[ComponentSet]float64
}

// TotalDowntimeMinutes returns the total minutes of downtime over all states that were considered.
func (y *YearlyDowntime) TotalDowntimeMinutes() float64 {
	return y.SteadyStateMinutes + y.FailoverMinutes
}

// OutageErrorRateThreshold is the fraction of failed requests at which a state counts as an outage. A heuristic: fewer failures
// may be noise.
const OutageErrorRateThreshold = 0.01

// ComputeYearlyDowntime returns the expected annual downtime, considering all states in which at most maxFailures components are
// down.
func ComputeYearlyDowntime(parts []Component, maxFailures int, losses DowntimeModel) YearlyDowntime {
	y := YearlyDowntime{MinutesByFailedSet: map[ComponentSet]float64{}}
	covered, out := 0.0, 0.0
	for _, down := range failureStates(parts, maxFailures) {
		p := failureStateProbability(parts, down)
		covered += p
		settled := losses.SteadyStateFailureFraction(down)
		y.addDowntimeMinutes(down, minutesPerYear*p*settled, &y.SteadyStateMinutes)
		if settled >= OutageErrorRateThreshold {
			out += p
		}
		if len(down.Indexes()) < maxFailures {
			y.addTransientDowntime(parts, down, p, losses)
		}
	}
	y.OmittedStatesMinutes = minutesPerYear * max(1-covered, 0)
	if y.OutagesPerYear > 0 {
		y.MeanOutageLength = time.Duration(out / y.OutagesPerYear * float64(yearDuration))
	}
	return y
}

// addDowntimeMinutes adds minutes of downtime both to the entry for the set of failed components and to *sum.
func (y *YearlyDowntime) addDowntimeMinutes(down ComponentSet, minutes float64, sum *float64) {
	if minutes > 0 {
		y.MinutesByFailedSet[down] += minutes
		*sum += minutes
	}
}

// failureStateProbability returns the fraction of time during which exactly the given components are down.
func failureStateProbability(parts []Component, down ComponentSet) float64 {
	p := 1.0
	for i, part := range parts {
		if down.Has(i) {
			p *= part.Unavailability()
		} else {
			p *= 1 - part.Unavailability()
		}
	}
	return p
}

// addTransientDowntime adds the transient downtime from one more component failing and recovering, starting from a state that
// has probability p. It also counts the outages that such a failure starts.
func (y *YearlyDowntime) addTransientDowntime(parts []Component, down ComponentSet, p float64, losses DowntimeModel) {
	works := losses.SteadyStateFailureFraction(down) < OutageErrorRateThreshold
	for i, part := range parts {
		if part.FailuresPerYear == 0 || down.Has(i) {
			continue
		}
		failover, back := losses.TransientDowntime(down, i)
		y.addDowntimeMinutes(down.With(i), p*part.FailuresPerYear*(failover+back)/60, &y.FailoverMinutes)
		if works && losses.SteadyStateFailureFraction(down.With(i)) >= OutageErrorRateThreshold {
			y.OutagesPerYear += p * part.FailuresPerYear
		}
	}
}
