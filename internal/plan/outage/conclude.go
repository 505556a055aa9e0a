package outage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/availability"
)

// Conclusion is a statement in a review, together with the commands that reproduce it.
type Sentence struct {
	Text string   `json:"text"`
	Runs []string `json:"runs"`
}

// Total returns the total minutes of downtime per year over all failure states that were evaluated.
func (m *Minutes) Total() float64 { return m.Settled + m.Failover + m.Planned }

// findSet returns the result for the given failures in this order, or in another order with the same impact. It returns
// nil if there is none.
func (r *Result) set(failed ...string) *Set {
	exact := func(s Set) bool { return slices.Equal(s.Failed, failed) }
	alike := func(s Set) bool {
		other := func(name string) bool { return !slices.Contains(failed, name) }
		return len(s.Failed) == len(failed) && !slices.ContainsFunc(s.Failed, other)
	}
	i := slices.IndexFunc(r.Sets, exact)
	if i < 0 {
		i = slices.IndexFunc(r.Sets, alike)
	}
	if i < 0 {
		return nil
	}
	return &r.Sets[i]
}

// testedSLOs returns the SLOs that were measured, in report order.
func (r *Result) tested() []Promise {
	return slices.DeleteFunc(Promises(), func(p Promise) bool { return r.Promises[p] == nil })
}

// conclude derives the review's conclusions from the results.
func conclude(studies []*Study, r *Review, rates *availability.Rates) []Sentence {
	all, results := []Sentence{}, r.Topologies
	if len(results) > 1 {
		all = compared(studies, r, rates)
	}
	all = slices.Concat(all, commonly(studies, results, rates), causes(results))
	for _, find := range []func(*Result) []Sentence{orders, byHand, hung} {
		all = append(all, together(results, find)...)
	}
	return all
}

// mergeConclusions calls find for each topology and merges identical conclusions. The %s in each text is replaced with
// the names of the topologies to which it applies.
func together(results []*Result, find func(*Result) []Sentence) []Sentence {
	var all []Sentence
	names := map[string][]string{}
	for _, r := range results {
		for _, s := range find(r) {
			if names[s.Text] == nil {
				all = append(all, s)
			}
			names[s.Text] = append(names[s.Text], r.Name)
		}
	}
	for i := range all {
		all[i].Text = strings.Replace(all[i].Text, "%s", listed(names[all[i].Text], "and"), 1)
	}
	return all
}

// mainCauseConclusions names the single unit that causes the most downtime, grouping topologies that have the same one.
// It also compares that downtime with the downtime from combinations of failures that violate the same SLO.
func causes(results []*Result) []Sentence {
	var all []Sentence
	shares, more := map[string][]string{}, map[string]string{} // both maps are keyed by the start of the sentence
	for _, r := range results {
		done := map[string]bool{}
		for _, p := range r.tested() {
			top, run := r.cause(p)
			if top == nil || done[top.Failed[0]] {
				continue
			}
			done[top.Failed[0]] = true
			text := fmt.Sprintf("For %s, %s is the main cause of lost minutes: ", p.What(), Spoken(top.Failed[0]))
			if shares[text] == nil {
				s := Sentence{text, []string{run}}
				if minutes, one := r.combined(p); minutes > 0 && top.Minutes > 10*minutes {
					more[text] = fmt.Sprintf(" Failures that stop it only in combination cost %s times less in %s.",
						Digits(top.Minutes/minutes), r.Name)
					s.Runs = append(s.Runs, one)
				}
				all = append(all, s)
			}
			shares[text] = append(shares[text], fmt.Sprintf("%s of %s in %s", Digits(top.Minutes),
				Digits(r.Promises[p].MinutesPerYear.Total()), r.Name))
		}
	}
	for i, s := range all {
		all[i].Text += listed(shares[s.Text], "and") + "." + more[s.Text]
	}
	return all
}

// mainCause returns the single unit whose failure dominates the downtime of SLO p, and the command that reproduces it.
// It returns nil if no unit dominates.
func (r *Result) cause(p Promise) (*Share, string) {
	sum := r.Promises[p]
	i := slices.IndexFunc(sum.Shares, func(s Share) bool { return !s.common })
	if i < 0 || len(sum.Shares[i].Failed) > 1 {
		return nil, ""
	}
	top, set := &sum.Shares[i], r.set(sum.Shares[i].Failed...)
	if set.Run == "" || top.Minutes < sum.MinutesPerYear.Total()/3 || set.Promises[p].Settled < availability.Lasting {
		return nil, ""
	}
	return top, set.Run
}

// multiFailureDowntime returns the annual downtime, in minutes, from sets of failures that violate SLO p only in
// combination, and the command that reproduces one such set.
func (r *Result) combined(p Promise) (minutes float64, run string) {
	stops := func(s *Set) bool { return s != nil && s.Promises[p].Settled >= availability.Lasting }
	for _, share := range r.Promises[p].Shares {
		alone := func(part string) bool { return stops(r.set(part)) }
		set := r.set(share.Failed...)
		if len(share.Failed) > 1 && stops(set) && set.Run != "" && !slices.ContainsFunc(share.Failed, alone) {
			minutes += share.Minutes
			run = cmp.Or(run, set.Run)
		}
	}
	return minutes, run
}

// failureOrderConclusions reports the pair of failures whose order makes the biggest difference.
func orders(r *Result) []Sentence {
	var best, other *Set
	var promise Promise
	most := 0.1 // fraction of requests; a smaller difference may be noise
	for i := range r.Sets {
		s := &r.Sets[i]
		if !s.Order || len(s.Failed) != 2 || s.Run == "" {
			continue
		}
		reverse := r.set(s.Failed[1], s.Failed[0])
		for _, p := range r.tested() {
			if more := s.Promises[p].Settled - reverse.Promises[p].Settled; more > most && reverse.Run != "" {
				best = s
				other = reverse
				promise = p
				most = more
			}
		}
	}
	if best == nil {
		return nil
	}
	return []Sentence{{fmt.Sprintf("In %%s, the order of failures matters. If %s fails before %s, %s until repair; "+
		"in the other order, %s.", Spoken(best.Failed[0]), Spoken(best.Failed[1]),
		promise.fail(best.Promises[promise].Settled), percent(other.Promises[promise].Settled)),
		[]string{best.Run, other.Run}}}
}

func percent(share float64) string {
	if share < availability.Lasting {
		return "none"
	}
	return Digits(100*share) + " %"
}

// manualRecoveryConclusions reports single units whose replacement is not enough to restore the cluster.
func byHand(r *Result) []Sentence {
	var all []Sentence
	for i := range r.Sets {
		s := &r.Sets[i]
		var lost []string
		for _, p := range r.tested() {
			if s.Promises[p].Recovers == ByHand {
				lost = append(lost, p.What())
			}
		}
		if len(s.Failed) == 1 && lost != nil && s.Run != "" {
			until := "sets up the machine again."
			if s.WritesLost > 0 {
				until = "restores a backup of etcd. Everything written after that backup is lost, although etcd had confirmed it."
			}
			text := fmt.Sprintf("In %%s, it is not enough to replace %s: %s do not work again until somebody %s",
				Spoken(s.Failed[0]), listed(lost, "and"), until)
			all = append(all, Sentence{text, []string{s.Run}})
		}
	}
	return all
}

// hungProcessConclusions reports processes that do more harm when they hang than when their machine is lost.
func hung(r *Result) []Sentence {
	var all []Sentence
	for i := range r.Sets {
		s := &r.Sets[i]
		_, machine, is := strings.Cut(s.Failed[0], "@")
		if !is || s.Run == "" {
			continue
		}
		dead := r.set(machine)
		for _, p := range r.tested() {
			if s.Promises[p].Settled >= availability.Lasting && dead.Promises[p].Settled < availability.Lasting {
				all = append(all, Sentence{fmt.Sprintf("In %%s, %s is worse than the loss of that machine: %s until the process "+
					"responds again.", Spoken(s.Failed[0]), p.fail(s.Promises[p].Settled)), []string{s.Run, dead.Run}})
				break // report each process for one SLO only
			}
		}
	}
	return all
}

// policyViolations lists the limits of the availability policy that the topology exceeds.
func (s *Study) missed(policy *availability.Policy, r *Result, rates *availability.Rates) []Sentence {
	var all []Sentence
	limits := map[Promise]*availability.Limit{Write: policy.Write, Read: policy.Read, Repair: policy.Repair,
		Schedule: policy.Schedule, App: policy.App}
	for _, p := range r.tested() {
		limit := limits[p]
		if limit == nil {
			continue
		}
		sum := r.Promises[p]
		if most := limit.MinutesPerYear; most != nil && sum.MinutesPerYear.Total() > float64(*most) {
			missed := Sentence{Text: fmt.Sprintf("%s is without %s for %s minutes a year; its policy allows %s.", s.Name,
				p.What(), sum.MinutesPerYear.Range(), Digits(float64(*most))), Runs: []string{}}
			if len(sum.Shares) == 0 || sum.Shares[0].Minutes < sum.MinutesPerYear.Planned {
				reboots := sequence{len(s.Parts) + len(s.works) - 1}
				missed.Runs = append(missed.Runs, Play{s, reboots, 1}.Command())
			} else if set := r.set(sum.Shares[0].Failed...); set != nil && set.Run != "" {
				missed.Runs = append(missed.Runs, set.Run)
			}
			all = append(all, missed)
		}
		if limit.Recovery != nil {
			all = append(all, s.slow(p, *limit.Recovery, r, rates)...)
		}
	}
	return all
}

// recoveryViolations reports the single unit whose failure violates SLO p for the longest time, if that exceeds the
// allowed recovery time.
func (s *Study) slow(p Promise, allowed time.Duration, r *Result, rates *availability.Rates) []Sentence {
	worst := -1
	longest := allowed
	lasts := ""
	for i := range s.Parts {
		loss, repair := s.loss(sequence{i}, p), s.Parts[i].Rate(rates).Repair
		gone := time.Duration(loss.Failover * float64(time.Second))
		text := "for " + brief(gone.Round(time.Second))
		switch {
		case loss.Settled < availability.Lasting:
		case repair == 0: // the repair time is unknown
			gone, text = math.MaxInt64, "until repair"
		default:
			gone, text = repair, "until repair, "+brief(repair)+","
		}
		if gone > longest {
			worst = i
			longest = gone
			lasts = text
		}
	}
	if worst < 0 {
		return nil
	}
	name := s.Parts[worst].Name
	return []Sentence{{fmt.Sprintf("%s is without %s %s when %s fails; its policy allows %s.", s.Name, p.What(), lasts,
		Spoken(name), brief(allowed)), []string{r.set(name).Run}}}
}
