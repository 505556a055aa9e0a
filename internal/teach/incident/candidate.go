package incident

import (
	"fmt"
	"slices"

	"ksim/internal/scenario"
)

// maxCauses is the largest number of causes in one incident.
const maxCauses = 3

// candidateIncident is a generated incident that has not yet been verified by running it.
type candidateIncident struct {
	request        Request
	level          string
	healthyCluster *healthyCluster
	causes         []chosenCause // in the order in which they are injected
}

// chosenCause is a root cause picked for an incident, with the symptom that it produces and the values of its ${name} variables.
type chosenCause struct {
	*cause
	complaint *complaint
	values    variables
}

// randomCandidate picks a random cluster and root causes for the requested incident. attempt counts from 0, and varies the choices on each
// retry.
func (l *Library) randomCandidate(r Request, attempt int) (*candidateIncident, error) {
	possible, err := l.PossibleCauses(r)
	if err != nil {
		return nil, err
	}
	d := seededChooser{seed: r.Seed, attempt: attempt}
	if len(r.Causes) > 0 {
		return l.candidateWithCauses(r, d)
	}
	level := r.Level
	if level == "" {
		level = pick(seededChooser{seed: r.Seed}, "level", scenario.DifficultyLevels())
		leveled := r
		leveled.Level = level
		if narrower, err := l.PossibleCauses(leveled); err == nil { // if no cause of the requested topic fits this level, keep them all
			possible = narrower
		}
	}
	order := d.shuffled("causes", possible)
	// Advanced root causes occur only at the advanced level, so favor them there: move one to the front half of the time.
	hardest := slices.IndexFunc(order, func(name string) bool { return l.causes[name].Level == "advanced" })
	if level == "advanced" && hardest > 0 && pick(d, "begin with an advanced cause", []bool{true, false}) {
		order[0], order[hardest] = order[hardest], order[0]
	}
	c := &candidateIncident{request: r, level: level, healthyCluster: newHealthyCluster(d, pick(d, "cluster", l.causes[order[0]].Clusters))}
	// Causes are added until their total difficulty reaches wanted. An advanced incident therefore has at least two causes.
	wanted := pick(d, "difficulty", map[string][]int{"beginner": {1}, "intermediate": {2, 2, 3}, "advanced": {4, 5}}[level])
	limit := difficultyOf(level)
	for _, name := range order {
		if wanted <= 0 || len(c.causes) == limit {
			break
		}
		if l.addCause(c, l.causes[name]) {
			wanted -= difficultyOf(l.causes[name].Level)
		}
	}
	return c, nil
}

// candidateWithCauses returns a candidate with exactly the causes that the request names.
func (l *Library) candidateWithCauses(r Request, d seededChooser) (*candidateIncident, error) {
	for _, kind := range d.shuffled("cluster", clusterKinds()) {
		if c := l.candidateInCluster(r, newHealthyCluster(d, kind)); c != nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("%s cannot occur together: they touch the same thing, or need different clusters", joinWithAnd(r.Causes))
}

// candidateInCluster returns a candidate incident in cluster w with the root causes that the request names. It returns nil if they are
// incompatible with w or with each other.
func (l *Library) candidateInCluster(r Request, w *healthyCluster) *candidateIncident {
	c := &candidateIncident{request: r, healthyCluster: w}
	for _, name := range r.Causes {
		next := l.causes[name]
		if !l.addCause(c, next) {
			return nil
		}
		if difficultyOf(next.Level) > difficultyOf(c.level) {
			c.level = next.Level
		}
	}
	return c
}

// addCause adds a cause to the candidate if it fits the cluster and the other causes, and reports whether it did.
func (l *Library) addCause(c *candidateIncident, next *cause) bool {
	if !slices.Contains(next.Clusters, c.healthyCluster.kind) {
		return false
	}
	added := chosenCause{cause: next, complaint: l.complaints[next.Complaint], values: c.healthyCluster.variablesFor(next, len(c.causes))}
	if slices.ContainsFunc(c.causes, added.conflictsWith) {
		return false
	}
	c.causes = append(c.causes, added)
	slices.SortStableFunc(c.causes, func(a, b chosenCause) int {
		return slices.Index(stageInjectionOrder(), a.complaint.Stage) - slices.Index(stageInjectionOrder(), b.complaint.Stage)
	})
	return true
}

// conflictsWith reports whether two root causes must not occur in the same incident. Two causes with the same symptom conflict, because the
// first would hide whether the second has any effect.
func (c chosenCause) conflictsWith(other chosenCause) bool {
	if c.Complaint == other.Complaint {
		return true
	}
	for _, mine := range slices.Concat(c.Touches, c.overwrites) {
		for _, theirs := range slices.Concat(other.Touches, other.overwrites) {
			if c.values.expand(mine) == other.values.expand(theirs) {
				return true
			}
		}
	}
	return false
}

// causeNames returns the sorted names of the candidate's causes.
func (c *candidateIncident) causeNames() []string {
	var names []string
	for _, drawn := range c.causes {
		names = append(names, drawn.Name)
	}
	slices.Sort(names)
	return names
}
