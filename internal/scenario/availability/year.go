// Package availability computes the minutes a year that users lose when parts of a cluster fail.
//
// Each Part fails at its own rate and is then repaired. Losses says what users lose in each state; it comes from
// simulations. Of sums over all states in which at most a few parts are down, so nothing is sampled. Parts are assumed
// to fail independently of each other. A common cause, such as the power of a zone, is a part of its own.
package availability

import (
	"slices"
	"strings"
	"time"
)

// A year has 365 days here.
const (
	year           = 365 * 24 * time.Hour
	minutesInAYear = 525_600
)

// Part is a part of a cluster that fails as a whole.
type Part struct {
	Name    string
	PerYear float64       // failures in a year of work; 0: never, or not known
	Repair  time.Duration // from the failure until it works again
}

// Down returns the share of the time in which the part is down: MTTR / (MTBF + MTTR).
func (p Part) Down() float64 {
	ratio := p.PerYear * float64(p.Repair) / float64(year) // MTTR / MTBF
	return ratio / (1 + ratio)
}

// Lost returns the minutes a year that a part costs alone: a share of the requests fails while it is down, and so many
// seconds of requests are lost each time.
func (p Part) Lost(settled, seconds float64) float64 {
	return minutesInAYear*p.Down()*settled + p.PerYear*seconds/60
}

// Set is a set of parts: the index of each as a rune, in ascending order. Like any string it can be the key of a map.
type Set string

// With returns the set with one more part.
func (s Set) With(i int) Set {
	if s.Has(i) {
		return s
	}
	at := strings.IndexFunc(string(s), func(r rune) bool { return int(r) > i })
	if at < 0 {
		at = len(s)
	}
	return s[:at] + Set(rune(i)) + s[at:]
}

// Has reports whether a part is in the set.
func (s Set) Has(i int) bool { return strings.ContainsRune(string(s), rune(i)) }

// Parts returns the indexes of the parts in the set.
func (s Set) Parts() []int {
	var all []int
	for _, r := range string(s) {
		all = append(all, int(r))
	}
	return all
}

// sets returns all sets of up to most parts that can fail, the smaller ones first.
func sets(parts []Part, most int) []Set {
	all := []Set{""}
	for begin, size := 0, 1; size <= most; size++ {
		end := len(all)
		for _, s := range all[begin:end] {
			for i := slices.Max(append(s.Parts(), -1)) + 1; i < len(parts); i++ { // ascending, so that each set comes once
				if parts[i].PerYear > 0 {
					all = append(all, s.With(i))
				}
			}
		}
		begin = end
	}
	return all
}

// Losses says what users lose of one promise.
type Losses interface {
	// Settled is the share of the requests that fail while these parts are down, once the cluster has settled.
	Settled(down Set) float64
	// Change is how many seconds of requests are lost in addition when one more part fails, and when it comes back.
	Change(down Set, part int) (failover, back float64)
}

// Year is what users lose of a promise in an average year.
type Year struct {
	Settled    float64 // minutes lost while parts are down, after the cluster has settled
	Failover   float64 // minutes lost until the cluster has settled, after each failure and each return
	NotCovered float64 // upper bound of the minutes lost while more parts are down than were considered
	Outages    float64 // how often an outage begins that lasts until something is repaired
	Length     time.Duration
	Shares     map[Set]float64 // minutes lost while exactly these parts are down, or when the last of them changes
}

// Minutes returns the minutes lost in all states that were considered.
func (y *Year) Minutes() float64 { return y.Settled + y.Failover }

// Lasting is the share of failed requests from which on a state counts as an outage. chosen: fewer may be chance.
const Lasting = 0.01

// Of returns the losses of a year. It considers the states in which at most so many parts are down.
func Of(parts []Part, most int, losses Losses) Year {
	y := Year{Shares: map[Set]float64{}}
	covered, out := 0.0, 0.0
	for _, down := range sets(parts, most) {
		p := probability(parts, down)
		covered += p
		settled := losses.Settled(down)
		y.add(down, minutesInAYear*p*settled, &y.Settled)
		if settled >= Lasting {
			out += p
		}
		if len(down.Parts()) < most {
			y.changes(parts, down, p, losses)
		}
	}
	y.NotCovered = minutesInAYear * max(1-covered, 0)
	if y.Outages > 0 {
		y.Length = time.Duration(out / y.Outages * float64(year))
	}
	return y
}

// add adds minutes to the share of a set, and to a sum.
func (y *Year) add(down Set, minutes float64, sum *float64) {
	if minutes > 0 {
		y.Shares[down] += minutes
		*sum += minutes
	}
}

// probability returns the share of the time in which exactly these parts are down.
func probability(parts []Part, down Set) float64 {
	p := 1.0
	for i, part := range parts {
		if down.Has(i) {
			p *= part.Down()
		} else {
			p *= 1 - part.Down()
		}
	}
	return p
}

// changes adds what is lost when one more part fails, and when it comes back, while others are down for the share p of
// the time. It also counts the outages that begin with that failure.
func (y *Year) changes(parts []Part, down Set, p float64, losses Losses) {
	works := losses.Settled(down) < Lasting
	for i, part := range parts {
		if part.PerYear == 0 || down.Has(i) {
			continue
		}
		failover, back := losses.Change(down, i)
		y.add(down.With(i), p*part.PerYear*(failover+back)/60, &y.Failover)
		if works && losses.Settled(down.With(i)) >= Lasting {
			y.Outages += p * part.PerYear
		}
	}
}
