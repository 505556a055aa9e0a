package exam

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/incident"
)

// Limits on the search for drills that have no root cause in common. They are heuristics: even if the other drills rule out nine tenths of
// a slot's causes, a few candidates and one round are enough.
const (
	maxRounds            = 40  // attempts at drawing the whole exam; an attempt fails if a slot cannot be filled
	maxCandidatesPerSlot = 100 // incidents that are considered for a slot in one round, without running them
	maxRunsPerSlot       = 4   // incidents that are simulated per slot, on average, over all rounds
)

// minCausesPerSlot is the number of possible causes below which a slot gets a warning.
const minCausesPerSlot = 5

// Slot is one drill of a student's exam.
type Slot struct {
	Drill    string // the name of a drill in the exam file, or of a generated incident
	Points   int
	Causes   []string // the names of the drill's root causes, if it lists any
	Incident []byte   // the YAML of a verified incident; nil for other drills
}

// Catalog is what drills are drawn from.
type Catalog struct {
	Library *incident.Library // may be nil unless the plan HasIncidents
	// Causes has the root causes of the built-in drills and files that the plan names.
	Causes map[string][]string
}

// errDeadEnd means that the drills chosen so far leave nothing for a slot.
var errDeadEnd = errors.New("dead end")

// Slots chooses the drills for a seed without running anything. No drill and no cause is chosen twice, unless the plan
// gives it to every student. An incident's causes may still change when it is drawn, if it fails its verification.
func (p *Plan) Slots(seed uint64, catalog Catalog) ([]Slot, error) {
	return (&drillSearch{plan: p, catalog: catalog, seed: seed}).search(false)
}

// Draw is like Slots, but generates and verifies the incidents, which takes seconds.
func (p *Plan) Draw(seed uint64, catalog Catalog) ([]Slot, error) {
	return (&drillSearch{plan: p, catalog: catalog, seed: seed}).search(true)
}

// drillSearch is the search for one student's drills.
type drillSearch struct {
	plan    *Plan
	catalog Catalog
	seed    uint64

	round    int
	verify   bool // whether this pass verifies incidents by simulating them
	runsLeft int
	taken    []Slot // the drills that were chosen in this pass
	entry    int    // the index of the entry that is being filled
}

// search tries round after round until all slots are filled.
func (d *drillSearch) search(verify bool) ([]Slot, error) {
	order, err := d.plan.entriesByChoice(d.catalog)
	if err != nil {
		return nil, err
	}
	for _, e := range d.plan.Entries {
		d.runsLeft += maxRunsPerSlot * e.Count()
	}
	for d.round = range maxRounds {
		slots, err := d.fillAll(order, false)
		if err == nil && verify { // simulate the incidents only if the round could fill all slots
			slots, err = d.fillAll(order, true)
		}
		if !errors.Is(err, errDeadEnd) {
			return slots, err
		}
	}
	return nil, d.plan.ErrorAt(entryPath(d.entry), "the other entries leave too little for this one, since a student never gets "+
		"a drill or a cause twice; offer more drills, or use a wider topic or level")
}

// fillAll fills the entries in the given order, and returns the slots in the order of the plan.
func (d *drillSearch) fillAll(order []int, verify bool) ([]Slot, error) {
	d.verify = verify
	d.taken = nil
	byEntry := make([][]Slot, len(order))
	for _, d.entry = range order {
		e := &d.plan.Entries[d.entry]
		for range e.Count() {
			slot, err := d.fill(e)
			if err != nil {
				return nil, err
			}
			slot.Points = e.Points
			d.taken = append(d.taken, slot)
			byEntry[d.entry] = append(byEntry[d.entry], slot)
		}
	}
	return slices.Concat(byEntry...), nil
}

// fill returns the first candidate for an entry that has nothing in common with the drills chosen so far.
func (d *drillSearch) fill(e *Entry) (Slot, error) {
	for _, name := range d.candidates(e) {
		slot, err := d.describe(name)
		if err != nil {
			return Slot{}, d.plan.ErrorAt(entryPath(d.entry), "%v", err)
		}
		if e.IsDrawn() && d.repeats(slot) {
			continue
		}
		if !d.verify || !incident.IsName(name) {
			return slot, nil
		}
		if d.runsLeft == 0 {
			return Slot{}, d.plan.ErrorAt(entryPath(d.entry), "too many incidents failed their verification or repeated a cause")
		}
		d.runsLeft--
		slot, err = d.generateIncident(name)
		if err != nil && (!e.IsDrawn() || d.runsLeft == 0) {
			return Slot{}, d.plan.ErrorAt(entryPath(d.entry), "%v", err)
		}
		if err == nil && (!e.IsDrawn() || !d.repeats(slot)) {
			return slot, nil
		}
	}
	return Slot{}, errDeadEnd
}

// candidates returns the names of the drills that may fill the current entry, in an order that depends on the seed.
func (d *drillSearch) candidates(e *Entry) []string {
	hash := func(candidate any) uint64 { return d.plan.keyedSeed("slot", d.seed, d.entry, d.round, candidate) }
	if e.Drill != RandomDrill {
		return slices.SortedStableFunc(slices.Values(e.Names()), func(a, b string) int { return cmp.Compare(hash(a), hash(b)) })
	}
	names := make([]string, maxCandidatesPerSlot)
	for i := range names {
		names[i] = d.plan.request(e, hash(i)).Name()
	}
	return names
}

// request returns the request for a random entry's incident.
func (p *Plan) request(e *Entry, seed uint64) incident.Request {
	return incident.Request{Seed: seed, Level: e.Level, Topic: e.Topic, CauseFolder: p.CauseFolder}
}

// describe returns a drill with its causes, without running it.
func (d *drillSearch) describe(name string) (Slot, error) {
	if !incident.IsName(name) {
		return Slot{Drill: name, Causes: d.catalog.Causes[name]}, nil
	}
	request, err := incident.ParseName(name)
	if err != nil {
		return Slot{}, err
	}
	causes, err := d.catalog.Library.FirstChoice(request)
	return Slot{Drill: name, Causes: causes}, err
}

// generateIncident returns a verified incident.
func (d *drillSearch) generateIncident(name string) (Slot, error) {
	request, err := incident.ParseName(name)
	if err != nil {
		return Slot{}, err
	}
	from, err := d.catalog.Library.Draw(request)
	if err != nil {
		return Slot{}, err
	}
	s, err := scenario.Parse(from)
	if err != nil {
		return Slot{}, err
	}
	return Slot{Drill: s.Name, Causes: CauseNames(s), Incident: from.Data}, nil
}

// CauseNames returns the names of a drill's root causes.
func CauseNames(s *scenario.Scenario) []string {
	var names []string
	for _, cause := range s.Causes {
		names = append(names, cause.Name)
	}
	return names
}

// repeats reports whether the drill or one of its causes has already been chosen.
func (d *drillSearch) repeats(slot Slot) bool {
	return slices.ContainsFunc(d.taken, func(other Slot) bool {
		isShared := func(cause string) bool { return slices.Contains(other.Causes, cause) }
		return other.Drill == slot.Drill || slices.ContainsFunc(slot.Causes, isShared)
	})
}

// choices returns the number of possible root causes for each entry. Each drill that an entry names explicitly counts as one cause.
func (p *Plan) choices(catalog Catalog) ([]int, error) {
	counts := make([]int, len(p.Entries))
	for i := range p.Entries {
		e := &p.Entries[i]
		counts[i] = len(e.Names())
		if e.Drill == RandomDrill {
			causes, err := catalog.Library.Possible(p.request(e, 1))
			if err != nil {
				return nil, p.ErrorAt(entryPath(i), "%v", err)
			}
			counts[i] = len(causes)
		}
	}
	return counts, nil
}

// entriesByChoice returns the indexes of the entries in the order in which they are filled: first those that every student
// gets, then the others from the fewest choices to the most.
func (p *Plan) entriesByChoice(catalog Catalog) ([]int, error) {
	counts, err := p.choices(catalog)
	if err != nil {
		return nil, err
	}
	order := make([]int, len(p.Entries))
	for i := range order {
		order[i] = i
		if !p.Entries[i].IsDrawn() {
			counts[i] = 0
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(counts[a], counts[b]) })
	return order, nil
}

// VarietyWarnings returns a warning for each entry that has so few possible causes that students can share their answers.
func (p *Plan) VarietyWarnings(catalog Catalog) ([]source.Problem, error) {
	counts, err := p.choices(catalog)
	if err != nil {
		return nil, err
	}
	var warnings []source.Problem
	for i, e := range p.Entries {
		if counts[i] >= minCausesPerSlot {
			continue
		}
		advice := fmt.Sprintf("every student gets this drill; use {drill: %s} or pick", RandomDrill)
		if e.Drill == RandomDrill {
			advice = "leave out the topic or the level, or add causes of your own"
		} else if e.Pick > 0 {
			advice = "add drills to from"
		}
		warnings = append(warnings, p.ProblemAt(entryPath(i),
			"this slot has fewer than five possible causes (%d), so a short answer sheet covers the class: %s", counts[i], advice))
	}
	return warnings, nil
}
