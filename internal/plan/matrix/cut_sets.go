package matrix

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/layout"
	"ksim/sim/cluster/spec"
)

// cutSetSearch finds the minimal cut sets of the API or of the application: the smallest sets of machines and zones whose loss breaks
// it. It lists all sets up to a certain size, and sorts them into classes of equivalent losses (see topologyAnalysis). One set of each class
// is simulated, unless the outcome follows from the topology alone. The minimal sets are then grouped, and one example of each group is
// simulated to confirm it.
type cutSetSearch struct {
	*topologyAnalysis
	subject    Subject
	maxSetSize int // the largest number of machines in a set
	// candidates lists smaller sets first, and within a size those with fewer zones first.
	candidates      []cutSetCandidate
	representatives []cutSetCandidate // the candidates to simulate: one from each class of equivalent losses whose outcome is not known in advance
}

// cutSetCandidate is a set of machines and zones that may be a cut set.
type cutSetCandidate struct {
	targets          []string // fault targets, with zones before machines
	lost             []spec.Machine
	equivalenceClass string
}

func (c *cutSetCandidate) zones() []string {
	return slices.DeleteFunc(slices.Clone(c.targets), func(target string) bool { return !isZone(target) })
}

// Limits of a search. Heuristics: more than three simultaneous failures are rarely of interest, unless it takes that many to break
// etcd's quorum. The other two limits keep the search to about ten seconds for a topology with many different machines.
const (
	defaultMaxCutSetSize  = 3
	maxEquivalenceClasses = 48
	maxCandidates         = 20_000
)

// newCutSetSearch returns the largest search that stays within the limits. It always covers single machines and zones.
func newCutSetSearch(s *topologyAnalysis, subject Subject) *cutSetSearch {
	wanted := defaultMaxCutSetSize
	if subject == API {
		wanted = max(wanted, len(s.etcdMembers)/2+1)
	}
	search := &cutSetSearch{topologyAnalysis: s, subject: subject}
	search.addSetsOfNextSize()
	for search.maxSetSize < wanted {
		larger := *search
		if !larger.addSetsOfNextSize() {
			break
		}
		search = &larger
	}
	return search
}

// addSetsOfNextSize increases maxSetSize by one and adds the candidate cut sets of that size. It returns false if there are now too many to
// list or simulate. A set that contains a zone has at most two elements.
func (c *cutSetSearch) addSetsOfNextSize() bool {
	c.maxSetSize++
	machines := c.representativeMachines(c.subject, max(defaultMaxCutSetSize, len(c.etcdMembers)))
	if c.maxSetSize > 1 && binomial(len(machines), c.maxSetSize) > maxCandidates {
		return false
	}
	sets := combinations(spec.Names(machines), c.maxSetSize)
	if c.maxSetSize == 2 {
		for _, zone := range c.zones {
			for _, m := range without(machines, c.machinesOf(zone)) {
				sets = append(sets, []string{zone, m.Name})
			}
		}
	}
	if c.maxSetSize <= 2 {
		sets = append(sets, combinations(c.zones, c.maxSetSize)...)
	}
	for _, targets := range sets {
		set := cutSetCandidate{targets: targets, lost: c.machinesOf(targets...)}
		set.equivalenceClass = c.classOf(set.lost)
		c.candidates = append(c.candidates, set)
		isNew := !slices.ContainsFunc(c.representatives, func(other cutSetCandidate) bool { return other.equivalenceClass == set.equivalenceClass })
		if isNew && set.equivalenceClass != lossClassHarmless && set.equivalenceClass != lossClassStopped {
			c.representatives = append(c.representatives, set)
		}
		if c.maxSetSize > 1 && len(c.representatives) > maxEquivalenceClasses {
			return false
		}
	}
	return true
}

func binomial(n, k int) int {
	result := 1
	for i := range k {
		result = result * (n - i) / (i + 1)
	}
	return result
}

func (c *cutSetSearch) classOf(lost []spec.Machine) string {
	if c.subject == API {
		return c.apiLossClass(lost)
	}
	return c.applicationLossClass(lost)
}

// describeScope returns a phrase that says up to which size all cut sets have been found.
func (c *cutSetSearch) describeScope() string {
	switch {
	case c.maxSetSize == 1 && len(c.zones) > 0:
		return "complete for single machines and zones"
	case c.maxSetSize == 1:
		return "complete for single machines"
	case len(c.zones) > 0:
		return fmt.Sprintf("complete up to %d machines, or a zone and one more machine or zone", c.maxSetSize)
	}
	return fmt.Sprintf("complete up to %d machines", c.maxSetSize)
}

// outcomesByClass returns, for each class of equivalent losses, the outcome that persists until a repair. observed must return that
// outcome for the simulated loss of the given targets.
func (c *cutSetSearch) outcomesByClass(observed func(targets []string) Outcome) map[string]Outcome {
	outcomes := map[string]Outcome{lossClassHarmless: Unaffected, lossClassStopped: Down}
	for _, set := range c.representatives {
		outcomes[set.equivalenceClass] = observed(set.targets)
	}
	return outcomes
}

// cutSets returns the groups of minimal cut sets, with their Run fields left empty. A set whose loss makes all requests fail is listed
// even if the loss of a subset already makes some requests fail.
func (c *cutSetSearch) cutSets(outcomes map[string]Outcome) []CutSet {
	var all []CutSet
	for _, outcome := range []Outcome{Down, Degraded} {
		var minimal []cutSetCandidate
		for _, set := range c.candidates {
			if outcomes[set.equivalenceClass].rank() >= outcome.rank() && !slices.ContainsFunc(minimal, set.isRedundantWith) {
				minimal = append(minimal, set)
			}
		}
		minimal = slices.DeleteFunc(minimal, func(set cutSetCandidate) bool { return outcomes[set.equivalenceClass] != outcome })
		for _, family := range splitIntoFamilies(minimal) {
			all = append(all, c.mergeEquivalentSets(family, outcome)...)
		}
	}
	slices.SortStableFunc(all, func(a, b CutSet) int { return a.Size - b.Size })
	return all
}

// isRedundantWith reports whether c is not worth listing because it includes all machines of earlier, a known cut set. There are two
// exceptions: a single zone is always listed, and a set of individual machines is never omitted because of a set with a zone.
func (c *cutSetCandidate) isRedundantWith(earlier cutSetCandidate) bool {
	hasZone := isZone(c.targets[0])
	if hasZone && len(c.targets) == 1 || !hasZone && isZone(earlier.targets[0]) {
		return false
	}
	return len(without(earlier.lost, c.lost)) == 0
}

// splitIntoFamilies partitions cut sets into families, whose members the report may describe in a single phrase. The sets of a family
// have the same size and contain the same zones, except that all pairs of zones form one family.
func splitIntoFamilies(sets []cutSetCandidate) [][][]string {
	var families [][][]string
	indexByKey := map[string]int{}
	for _, set := range sets {
		key := fmt.Sprint(len(set.targets), set.zones())
		if len(set.zones()) > 1 {
			key = "zones"
		}
		if _, known := indexByKey[key]; !known {
			indexByKey[key] = len(families)
			families = append(families, nil)
		}
		families[indexByKey[key]] = append(families[indexByKey[key]], set.targets)
	}
	return families
}

// mergeEquivalentSets merges the cut sets of a family (see splitIntoFamilies) that differ only in interchangeable machines or zones.
// Together, the returned groups cover the sets of the family and no others.
func (c *cutSetSearch) mergeEquivalentSets(family [][]string, outcome Outcome) []CutSet {
	classes := c.interchangeableTargets(family)
	var groups []CutSet
	seen := map[string]bool{}
	for _, set := range family {
		var choices []Choice
		for _, class := range classes {
			chosen := slices.DeleteFunc(slices.Clone(set), func(target string) bool { return !slices.Contains(class, target) })
			if len(chosen) > 0 {
				choices = append(choices, Choice{Count: len(chosen), Of: c.withWholePools(class)})
			}
		}
		if key := fmt.Sprint(choices); !seen[key] {
			seen[key] = true
			groups = append(groups, CutSet{Text: describeChoices(choices), Size: len(set), Outcome: outcome, Choices: choices, Example: set})
		}
	}
	return groups
}

// interchangeableTargets partitions the machines and zones that occur in a family of cut sets into classes. Two of them are in one
// class if they have the same roles, and swapping them in every set gives the same family.
func (c *cutSetSearch) interchangeableTargets(family [][]string) [][]string {
	key := func(set []string) string { return strings.Join(slices.Sorted(slices.Values(set)), " ") }
	inFamily := map[string]bool{}
	var targets []string
	for _, set := range family {
		inFamily[key(set)] = true
		for _, target := range set {
			if !slices.Contains(targets, target) {
				targets = append(targets, target)
			}
		}
	}
	interchangeable := func(a, b string) bool {
		leavesFamily := func(set []string) bool { return !inFamily[key(swapTargets(set, a, b))] }
		return slices.Equal(c.rolesOf(a), c.rolesOf(b)) && !slices.ContainsFunc(family, leavesFamily)
	}
	var classes [][]string
	for _, target := range targets {
		i := slices.IndexFunc(classes, func(class []string) bool { return interchangeable(class[0], target) })
		if i < 0 {
			classes = append(classes, []string{target})
		} else {
			classes[i] = append(classes[i], target)
		}
	}
	return classes
}

// rolesOf returns the roles by which a machine is grouped with others in a cut set, or nil if target is a zone.
func (c *cutSetSearch) rolesOf(target string) []string {
	if isZone(target) {
		return nil
	}
	m := c.machinesOf(target)[0]
	if c.subject == API && m.HasRole(spec.RoleEtcd) { // group all etcd members together, whatever other roles they have
		return []string{string(spec.RoleEtcd)}
	}
	return m.RoleNames()
}

// swapTargets returns the set with a in place of b, and b in place of a.
func swapTargets(set []string, a, b string) []string {
	exchanged := slices.Clone(set)
	for i, target := range set {
		switch target {
		case a:
			exchanged[i] = b
		case b:
			exchanged[i] = a
		}
	}
	return exchanged
}

// withWholePools adds to the given machines all others that are interchangeable with them. The search uses only a sample of each pool
// of interchangeable machines, but the report must name them all.
func (c *cutSetSearch) withWholePools(class []string) []string {
	if isZone(class[0]) {
		return class
	}
	var names []string
	for _, pool := range c.equivalentMachinePools(c.subject) {
		if slices.Contains(class, pool[0]) {
			names = append(names, pool...)
		}
	}
	return spec.Names(c.machinesOf(names...))
}

// maxNamesInChoice is the largest number of machines that a phrase lists in full; longer lists are truncated. It is the size of the
// largest etcd cluster.
const maxNamesInChoice = 7

// describeChoices returns a phrase such as "lb-1 with any 2 of cp-1, cp-2, cp-3".
func describeChoices(choices []Choice) string {
	var fixed, free []string
	for _, choice := range choices {
		names := describeTargets(choice.Of)
		list := strings.Join(names, ", ")
		if len(names) > maxNamesInChoice {
			list = layout.JoinTruncatedList(names, defaultMaxCutSetSize)
		}
		switch choice.Count {
		case len(names):
			fixed = append(fixed, names...)
		case 1:
			free = append(free, "any of "+list)
		default:
			free = append(free, fmt.Sprintf("any %d of %s", choice.Count, list))
		}
	}
	if len(fixed) > 0 {
		free = slices.Insert(free, 0, joinWords(fixed, "and"))
	}
	return strings.Join(free, " with ")
}
