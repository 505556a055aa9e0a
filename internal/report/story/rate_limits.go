package story

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/controlplane"
)

// RateLimitDelay says how long work waited for a rate limit. Times count from the scenario's start.
type RateLimitDelay struct {
	Kind      controlplane.LimitKind `json:"kind"`
	Component string                 `json:"component"`
	Subject   string                 `json:"subject,omitempty"` // the controller or zone, if each has its own limit
	Flags     map[string]json.Number `json:"flags"`             // the flags that determine the limit
	From      runner.Seconds         `json:"from"`
	To        runner.Seconds         `json:"to"`
	Total     runner.Seconds         `json:"total"`   // the total time between From and To during which work was waiting
	Ongoing   bool                   `json:"ongoing"` // something was still waiting when the run ended

	flagsText string // the Flags field formatted for display, most important flag first
}

// rateLimitDelays returns the rate limits that delayed work between the time from and the end of the run, ordered by their first delay.
// If successive leaders of a component have the same flags, their delays are combined.
func (r *RunRecord) rateLimitDelays(from sim.Time) []RateLimitDelay {
	const noticeable = time.Second // Shorter delays are not worth reporting, because reports show whole seconds.
	end := r.Start.Add(r.Duration)
	all, indexes := []RateLimitDelay{}, map[string]int{}
	for _, log := range r.DelayLogs {
		key := fmt.Sprint(log.Limit)
		for _, delay := range log.Delays {
			first, last := runner.Seconds(max(delay.From, from).Sub(r.Start)), runner.Seconds(min(delay.To, end).Sub(r.Start))
			if first >= last {
				continue
			}
			i, known := indexes[key]
			if !known {
				i = len(all)
				indexes[key] = i
				all = append(all, newRateLimitDelay(log.Limit, first))
			}
			d := &all[i]
			d.From, d.To = min(d.From, first), max(d.To, last)
			d.Total += last - first
			d.Ongoing = d.Ongoing || delay.To > end
		}
	}
	all = slices.DeleteFunc(all, func(d RateLimitDelay) bool { return time.Duration(d.Total) < noticeable })
	slices.SortStableFunc(all, func(a, b RateLimitDelay) int { return cmp.Compare(a.From, b.From) })
	return all
}

func newRateLimitDelay(limit controlplane.Limit, from runner.Seconds) RateLimitDelay {
	d := RateLimitDelay{Kind: limit.Kind, Component: limit.Component, Subject: limit.Subject, From: from, Flags: map[string]json.Number{}}
	var flags []string
	for _, flag := range limit.Flags {
		d.Flags[flag.Name] = json.Number(flag.Value)
		flags = append(flags, flag.Name+layout.NBSP+flag.Value)
	}
	d.flagsText = strings.Join(flags, ", ")
	return d
}

// RateLimitLines returns one sentence for each limit. Zones or controllers that have the same limit share a sentence.
func (l *LargeFailure) RateLimitLines() []string {
	var keys []string
	groups := map[string][]RateLimitDelay{}
	for _, d := range l.RateLimits {
		key := fmt.Sprint(d.Kind, d.Component, d.flagsText)
		if groups[key] == nil {
			keys = append(keys, key)
		}
		groups[key] = append(groups[key], d)
	}
	var lines []string
	for _, key := range keys {
		lines = append(lines, describeRateLimit(groups[key]))
	}
	return lines
}

func describeRateLimit(delays []RateLimitDelay) string {
	const most = 4
	slices.SortStableFunc(delays, func(a, b RateLimitDelay) int { return cmp.Compare(b.Total, a.Total) })
	var waits []string
	for _, d := range delays[:min(len(delays), most)] {
		who := cmp.Or(printable.EscapeLine(d.Subject), "the "+displayName(d.Component))
		if d.Kind != controlplane.LimitAPIRequests {
			who = "nodes in " + who
		}
		waits = append(waits, who+" waited "+d.describeTimes())
	}
	if len(delays) > most {
		waits = append(waits, fmt.Sprintf("%d more waited less", len(delays)-most))
	}
	limit := delays[0]
	var rule string
	switch limit.Kind {
	case controlplane.LimitAPIRequests:
		rule = "The " + displayName(limit.Component) + " limits its API requests per second"
		if limit.Subject != "" {
			rule = "Each controller of the " + displayName(limit.Component) + " limits its API requests per second"
		}
	case controlplane.LimitNodeEviction:
		rule = "Each zone limits the nodes per second whose eviction begins"
	case controlplane.LimitSecondaryNodeEviction:
		rule = "A large unhealthy zone has its own limit on the nodes per second whose eviction begins"
	case controlplane.LimitSmallUnhealthyZone:
		rule = "In a small unhealthy zone, no further eviction begins"
	case controlplane.LimitAllNodesNotReady:
		rule = "While all nodes are NotReady, no eviction begins"
	case controlplane.LimitRateNotRestored:
		rule = "Kubernetes does not resume suspended evictions at a rate of exactly 1 until the controller manager restarts; " +
			"any other rate works"
	}
	return rule + parenthesized(limit.flagsText) + ": " + strings.Join(waits, "; ") + "."
}

func (d *RateLimitDelay) describeTimes() string {
	from, to := FormatClock(time.Duration(d.From)), FormatClock(time.Duration(d.To))
	if d.Ongoing {
		to = "the end of the run"
	}
	// Report waiting for at least 90% of the interval as continuous: the gaps are just the time that the work itself took.
	if d.Total >= (d.To-d.From)/10*9 {
		return "from " + from + " to " + to
	}
	return "for " + FormatDuration(time.Duration(d.Total)) + " in all between " + from + " and " + to
}

// evictionLimitAt returns the rate limit that was delaying evictions in the node's zone at time t, or nil if there was none.
func (r *runIndex) evictionLimitAt(node string, t sim.Time) *RateLimitDelay {
	zone := r.run.nodeZones.at(node, t)
	for _, log := range r.run.DelayLogs {
		if log.Subject == zone && timeDelayed(log, t, t+1) > 0 {
			limit := newRateLimitDelay(log.Limit, 0)
			return &limit
		}
	}
	return nil
}

// timeDelayed returns for how long between two times some work was waiting for a rate limit.
func timeDelayed(log controlplane.DelayLog, from, to sim.Time) time.Duration {
	var total time.Duration
	for _, delay := range log.Delays {
		total += max(min(delay.To, to).Sub(max(delay.From, from)), 0)
	}
	return total
}
