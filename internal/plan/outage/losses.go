package outage

import (
	"slices"
	"strings"

	"ksim/internal/scenario/availability"
)

// sloImpact exposes a study's measured losses for one SLO to the annual downtime calculation in package availability.
type losses struct {
	*Study
	promise Promise
}

// effectiveUnits returns the units that determine the impact when all units in down have failed. A disk or process
// counts as its machine, because neither is simulated in combination with other failures. A machine inside a failed
// zone is dropped.
func (l losses) together(down availability.Set) sequence {
	var parts sequence
	for _, i := range down.Parts() {
		switch part := &l.Parts[i]; {
		case part.Kind == Link:
			continue
		case len(part.Machines) == 1: // this includes a zone with a single machine
			i = slices.IndexFunc(l.Parts, func(p Part) bool { return p.Name == part.Machines[0] })
		}
		if !slices.Contains(parts, i) {
			parts = append(parts, i)
		}
	}
	inOther := func(i int) bool {
		return slices.ContainsFunc(parts, func(j int) bool { return j != i && l.Parts[i].within(l.Parts[j].Machines) })
	}
	return slices.DeleteFunc(slices.Clone(parts), inOther)
}

// Settled returns the steady-state fraction of failed requests while the units in down have failed, averaged over all
// failure orders.
func (l losses) Settled(down availability.Set) float64 {
	parts := sequence(down.Parts())
	if len(parts) == 1 {
		return l.mean(parts, nil, l.promise).Settled
	}
	worst := l.mean(l.together(down), nil, l.promise).Settled
	for _, i := range parts {
		if kind := l.Parts[i].Kind; kind == Link || kind == Process { // a broken link or hung process may be worse than losing the machine
			worst = max(worst, l.mean(sequence{i}, nil, l.promise).Settled)
		}
	}
	return worst
}

// Transient returns the seconds of downtime when one more unit fails and when it recovers, averaged over all orders in
// which the units in down may have failed.
func (l losses) Change(down availability.Set, part int) (failover, back float64) {
	before, last := l.together(down), sequence{part}
	switch {
	case down == "":
	case l.Parts[part].Kind == Link:
		before = nil
		if l.Settled(down) == 1 {
			return 0, 0
		}
	default:
		after := l.together(down.With(part))
		last = slices.DeleteFunc(slices.Clone(after), func(i int) bool { return slices.Contains(before, i) })
		if len(last) == 0 {
			return 0, 0
		}
		before = slices.DeleteFunc(after, func(i int) bool { return slices.Contains(last, i) })
	}
	loss := l.mean(before, last, l.promise)
	return loss.Failover, loss.Return
}

// meanLoss returns the loss when the units in last fail after those in first, averaged over all orderings of first.
func (s *Study) mean(first, last sequence, p Promise) Loss {
	key := strings.Join([]string{first.key(), last.key(), string(p)}, "\xff") // 0xff is a safe separator: it never occurs in UTF-8
	mean, known := s.means[key]
	if known || len(first)+len(last) == 0 {
		return mean
	}
	orders := first.orders()
	for _, q := range orders {
		loss, n := s.loss(slices.Concat(q, last), p), float64(len(orders))
		mean.Settled += loss.Settled / n
		mean.Failover += loss.Failover / n
		mean.Return += loss.Return / n
	}
	s.means[key] = mean
	return mean
}
