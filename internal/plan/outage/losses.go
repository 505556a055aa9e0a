package outage

import (
	"slices"
	"strings"

	"ksim/internal/scenario/availability"
)

// sloImpact exposes a study's measured losses for one SLO to the annual downtime calculation in package availability.
type sloImpact struct {
	*Study
	slo SLO
}

// effectiveUnits returns the units that determine the impact when all units in down have failed. A disk or process
// counts as its machine, because neither is simulated in combination with other failures. A machine inside a failed
// zone is dropped.
func (l sloImpact) effectiveUnits(down availability.ComponentSet) failureSequence {
	var parts failureSequence
	for _, i := range down.Indexes() {
		switch part := &l.Units[i]; {
		case part.Kind == KindLink:
			continue
		case len(part.Machines) == 1: // this includes a zone with a single machine
			i = slices.IndexFunc(l.Units, func(p FailureUnit) bool { return p.Name == part.Machines[0] })
		}
		if !slices.Contains(parts, i) {
			parts = append(parts, i)
		}
	}
	inOther := func(i int) bool {
		return slices.ContainsFunc(parts, func(j int) bool { return j != i && l.Units[i].within(l.Units[j].Machines) })
	}
	return slices.DeleteFunc(slices.Clone(parts), inOther)
}

// Settled returns the steady-state fraction of failed requests while the units in down have failed, averaged over all
// failure orders.
func (l sloImpact) Settled(down availability.ComponentSet) float64 {
	parts := failureSequence(down.Indexes())
	if len(parts) == 1 {
		return l.meanLoss(parts, nil, l.slo).Settled
	}
	worst := l.meanLoss(l.effectiveUnits(down), nil, l.slo).Settled
	for _, i := range parts {
		// a broken link or hung process may be worse than losing the machine
		if kind := l.Units[i].Kind; kind == KindLink || kind == KindProcess {
			worst = max(worst, l.meanLoss(failureSequence{i}, nil, l.slo).Settled)
		}
	}
	return worst
}

// Transient returns the seconds of downtime when one more unit fails and when it recovers, averaged over all orders in
// which the units in down may have failed.
func (l sloImpact) Transient(down availability.ComponentSet, part int) (failover, back float64) {
	before, last := l.effectiveUnits(down), failureSequence{part}
	switch {
	case down == "":
	case l.Units[part].Kind == KindLink:
		before = nil
		if l.Settled(down) == 1 {
			return 0, 0
		}
	default:
		after := l.effectiveUnits(down.With(part))
		last = slices.DeleteFunc(slices.Clone(after), func(i int) bool { return slices.Contains(before, i) })
		if len(last) == 0 {
			return 0, 0
		}
		before = slices.DeleteFunc(after, func(i int) bool { return slices.Contains(last, i) })
	}
	loss := l.meanLoss(before, last, l.slo)
	return loss.Failover, loss.Return
}

// meanLoss returns the loss when the units in last fail after those in first, averaged over all orderings of first.
func (s *Study) meanLoss(first, last failureSequence, p SLO) Loss {
	// 0xff is a safe separator: it never occurs in UTF-8
	key := strings.Join([]string{first.key(), last.key(), string(p)}, "\xff")
	mean, known := s.meanLossCache[key]
	if known || len(first)+len(last) == 0 {
		return mean
	}
	orders := first.permutations()
	for _, q := range orders {
		loss, n := s.loss(slices.Concat(q, last), p), float64(len(orders))
		mean.Settled += loss.Settled / n
		mean.Failover += loss.Failover / n
		mean.Return += loss.Return / n
	}
	s.meanLossCache[key] = mean
	return mean
}
