package outage

import (
	"slices"
	"strings"

	"ksim/internal/scenario/availability"
)

// sloImpact exposes a study's measurements for one SLO to the annual downtime calculation in package availability.
type sloImpact struct {
	*Study
	slo SLO
}

// relevantFailedUnits returns the units that determine the impact when all units in down have failed. A disk or process counts as its
// machine, because neither is simulated in combination with other failures. Links between zones are dropped, and so is any unit whose
// machines all belong to another failed unit, such as a machine inside a failed zone.
func (s sloImpact) relevantFailedUnits(down availability.ComponentSet) failureSequence {
	var parts failureSequence
	for _, i := range down.Indexes() {
		switch part := &s.FailureUnits[i]; {
		case part.Kind == KindZoneLink:
			continue
		case len(part.Machines) == 1: // treat a disk, a process or a single-machine zone as the machine itself
			i = slices.IndexFunc(s.FailureUnits, func(p FailureUnit) bool { return p.Name == part.Machines[0] })
		}
		if !slices.Contains(parts, i) {
			parts = append(parts, i)
		}
	}
	inOther := func(i int) bool {
		return slices.ContainsFunc(parts, func(j int) bool { return j != i && s.FailureUnits[i].isWithinMachines(s.FailureUnits[j].Machines) })
	}
	return slices.DeleteFunc(slices.Clone(parts), inOther)
}

// SteadyStateFailureFraction returns the steady-state fraction of failed requests while the units in down have failed, averaged over all
// failure orders.
func (s sloImpact) SteadyStateFailureFraction(down availability.ComponentSet) float64 {
	parts := failureSequence(down.Indexes())
	if len(parts) == 1 {
		return s.meanImpact(parts, nil, s.slo).SteadyFailureRatio
	}
	worst := s.meanImpact(s.relevantFailedUnits(down), nil, s.slo).SteadyFailureRatio
	for _, i := range parts {
		// a broken link or hung process may be worse than losing the machine
		if kind := s.FailureUnits[i].Kind; kind == KindZoneLink || kind == KindProcess {
			worst = max(worst, s.meanImpact(failureSequence{i}, nil, s.slo).SteadyFailureRatio)
		}
	}
	return worst
}

// TransientDowntime returns the seconds of downtime when one more unit fails and when it recovers, averaged over all orders in
// which the units in down may have failed.
func (s sloImpact) TransientDowntime(down availability.ComponentSet, part int) (failover, back float64) {
	before := s.relevantFailedUnits(down)
	last := failureSequence{part}
	switch {
	case down == "":
	case s.FailureUnits[part].Kind == KindZoneLink:
		before = nil
		if s.SteadyStateFailureFraction(down) == 1 {
			return 0, 0
		}
	default:
		after := s.relevantFailedUnits(down.With(part))
		last = slices.DeleteFunc(slices.Clone(after), func(i int) bool { return slices.Contains(before, i) })
		if len(last) == 0 {
			return 0, 0
		}
		before = slices.DeleteFunc(after, func(i int) bool { return slices.Contains(last, i) })
	}
	loss := s.meanImpact(before, last, s.slo)
	return loss.FailoverSeconds, loss.FailbackSeconds
}

// meanImpact returns the impact on SLO p when the units in last fail after those in first, averaged over all orderings of first.
func (s *Study) meanImpact(first, last failureSequence, p SLO) FailureImpact {
	// 0xff is a safe separator: it never occurs in UTF-8
	key := strings.Join([]string{first.key(), last.key(), string(p)}, "\xff")
	mean, known := s.meanImpactCache[key]
	if known || len(first)+len(last) == 0 {
		return mean
	}
	orders := first.permutations()
	for _, q := range orders {
		loss := s.impactOfSequence(slices.Concat(q, last), p)
		n := float64(len(orders))
		mean.SteadyFailureRatio += loss.SteadyFailureRatio / n
		mean.FailoverSeconds += loss.FailoverSeconds / n
		mean.FailbackSeconds += loss.FailbackSeconds / n
	}
	s.meanImpactCache[key] = mean
	return mean
}
