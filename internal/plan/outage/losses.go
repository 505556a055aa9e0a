package outage

import (
	"slices"
	"strings"

	"ksim/internal/scenario/availability"
)

// losses are what the runs have shown of one promise, for the sum over a year.
type losses struct {
	*Study
	promise Promise
}

// together returns the parts that decide what is lost when all of these are down. A disk and a process count as their
// machine, since neither is tried together with others. A machine in a zone that is down changes nothing.
func (l losses) together(down availability.Set) sequence {
	var parts sequence
	for _, i := range down.Parts() {
		switch part := &l.Parts[i]; {
		case part.Kind == Link:
			continue
		case len(part.Machines) == 1: // also a zone with one machine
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

// Settled returns the mean over all orders in which the parts may have failed.
func (l losses) Settled(down availability.Set) float64 {
	parts := sequence(down.Parts())
	if len(parts) == 1 {
		return l.mean(parts, nil, l.promise).Settled
	}
	worst := l.mean(l.together(down), nil, l.promise).Settled
	for _, i := range parts {
		if kind := l.Parts[i].Kind; kind == Link || kind == Process { // it may be worse than the loss of its machine
			worst = max(worst, l.mean(sequence{i}, nil, l.promise).Settled)
		}
	}
	return worst
}

// Change returns the mean over all orders in which the parts that are down may have failed.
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

// mean returns the mean loss over all orders in which the first parts can fail, before the last ones.
func (s *Study) mean(first, last sequence, p Promise) Loss {
	key := strings.Join([]string{first.key(), last.key(), string(p)}, "\xff") // which no rune has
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
