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
	maxDrillSearchRounds = 40  // attempts at drawing the whole exam; an attempt fails if a slot cannot be filled
	maxCandidatesPerSlot = 100 // generated incidents to consider, without simulating them, for each drill in one attempt at drawing the exam
	maxRunsPerSlot       = 4   // budget of incident simulations per exam drill, pooled over all drills and attempts
)

// minCausesPerSlot is how many possible root causes an exam entry needs to avoid a warning that students could share answers.
const minCausesPerSlot = 5

// Slot is one drill of a student's exam.
type Slot struct {
	Drill    string // the name of a drill in the exam file, or of a generated incident
	Points   int
	Causes   []string // the names of the drill's root causes, if it lists any
	Incident []byte   // the YAML of a verified incident; nil for other drills
}

// Catalog holds the incident library and the root causes that are needed to choose an exam's drills.
type Catalog struct {
	Library *incident.Library // required only if the exam includes generated incidents
	// Causes has the root causes of the built-in drills and files that the plan names.
	Causes map[string][]string
}

// errNoDrillLeft means that no candidate remains for an exam entry, given the drills chosen so far.
var errNoDrillLeft = errors.New("dead end")

// ChooseSlots chooses the drills for a seed without running anything. No drill and no cause is chosen twice, unless the plan
// gives it to every student. An incident's causes may still change when it is drawn, if it fails its verification.
func (p *Plan) ChooseSlots(seed uint64, catalog Catalog) ([]Slot, error) {
	return (&drillSearch{plan: p, catalog: catalog, seed: seed}).search(false)
}

// ChooseVerifiedSlots is like ChooseSlots, but generates and verifies the incidents, which takes seconds.
func (p *Plan) ChooseVerifiedSlots(seed uint64, catalog Catalog) ([]Slot, error) {
	return (&drillSearch{plan: p, catalog: catalog, seed: seed}).search(true)
}

// drillSearch is the search for one student's drills.
type drillSearch struct {
	plan    *Plan
	catalog Catalog
	seed    uint64

	round             int
	verifiesIncidents bool // whether this pass verifies incidents by simulating them
	runsLeft          int
	chosenSlots       []Slot // the drills that were chosen in this pass
	currentEntryIndex int    // the index of the entry that is being filled
}

// search chooses all of a student's drills. It starts over, for up to maxDrillSearchRounds attempts, if earlier choices leave no drill for
// an entry.
func (d *drillSearch) search(verify bool) ([]Slot, error) {
	order, err := d.plan.entriesByFewestChoices(d.catalog)
	if err != nil {
		return nil, err
	}
	for _, e := range d.plan.Entries {
		d.runsLeft += maxRunsPerSlot * e.Count()
	}
	for d.round = range maxDrillSearchRounds {
		slots, err := d.chooseAllSlots(order, false)
		if err == nil && verify { // Verifying incidents requires simulating them, so do it only once every exam entry has its drills.
			slots, err = d.chooseAllSlots(order, true)
		}
		if !errors.Is(err, errNoDrillLeft) {
			return slots, err
		}
	}
	return nil, d.plan.ErrorAt(entryPath(d.currentEntryIndex), "the other entries leave too little for this one, since a student never gets "+
		"a drill or a cause twice; offer more drills, or use a wider topic or level")
}

// chooseAllSlots chooses drills for the exam's entries, visiting them in the given order. It returns the drills in the order of the exam
// file.
func (d *drillSearch) chooseAllSlots(order []int, verify bool) ([]Slot, error) {
	d.verifiesIncidents = verify
	d.chosenSlots = nil
	byEntry := make([][]Slot, len(order))
	for _, d.currentEntryIndex = range order {
		e := &d.plan.Entries[d.currentEntryIndex]
		for range e.Count() {
			slot, err := d.chooseSlot(e)
			if err != nil {
				return nil, err
			}
			slot.Points = e.Points
			d.chosenSlots = append(d.chosenSlots, slot)
			byEntry[d.currentEntryIndex] = append(byEntry[d.currentEntryIndex], slot)
		}
	}
	return slices.Concat(byEntry...), nil
}

// chooseSlot returns the first candidate for an entry that has nothing in common with the drills chosen so far.
func (d *drillSearch) chooseSlot(e *Entry) (Slot, error) {
	for _, name := range d.candidates(e) {
		slot, err := d.unverifiedSlot(name)
		if err != nil {
			return Slot{}, d.plan.ErrorAt(entryPath(d.currentEntryIndex), "%v", err)
		}
		if e.IsRandomized() && d.overlapsChosenSlots(slot) {
			continue
		}
		if !d.verifiesIncidents || !incident.IsIncidentName(name) {
			return slot, nil
		}
		if d.runsLeft == 0 {
			return Slot{}, d.plan.ErrorAt(entryPath(d.currentEntryIndex), "too many incidents failed their verification or repeated a cause")
		}
		d.runsLeft--
		slot, err = d.generateIncident(name)
		if err != nil && (!e.IsRandomized() || d.runsLeft == 0) {
			return Slot{}, d.plan.ErrorAt(entryPath(d.currentEntryIndex), "%v", err)
		}
		if err == nil && (!e.IsRandomized() || !d.overlapsChosenSlots(slot)) {
			return slot, nil
		}
	}
	return Slot{}, errNoDrillLeft
}

// candidates returns the names of the drills that may fill the current entry, in an order that depends on the seed.
func (d *drillSearch) candidates(e *Entry) []string {
	hash := func(candidate any) uint64 {
		return d.plan.keyedSeed("slot", d.seed, d.currentEntryIndex, d.round, candidate)
	}
	if e.Drill != RandomDrill {
		return slices.SortedStableFunc(slices.Values(e.Names()), func(a, b string) int { return cmp.Compare(hash(a), hash(b)) })
	}
	names := make([]string, maxCandidatesPerSlot)
	for i := range names {
		names[i] = d.plan.incidentRequest(e, hash(i)).Name()
	}
	return names
}

// incidentRequest returns the parameters for generating the incident of an exam entry with "drill: random".
func (p *Plan) incidentRequest(e *Entry, seed uint64) incident.Request {
	return incident.Request{Seed: seed, Level: e.Level, Topic: e.Topic, CauseFolder: p.CauseFolder}
}

// unverifiedSlot returns a drill with its causes, without running it.
func (d *drillSearch) unverifiedSlot(name string) (Slot, error) {
	if !incident.IsIncidentName(name) {
		return Slot{Drill: name, Causes: d.catalog.Causes[name]}, nil
	}
	request, err := incident.ParseName(name)
	if err != nil {
		return Slot{}, err
	}
	causes, err := d.catalog.Library.FirstCandidateCauses(request)
	return Slot{Drill: request.Name(), Causes: causes}, err
}

// generateIncident returns a verified incident.
func (d *drillSearch) generateIncident(name string) (Slot, error) {
	request, err := incident.ParseName(name)
	if err != nil {
		return Slot{}, err
	}
	from, err := d.catalog.Library.Generate(request)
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

// overlapsChosenSlots reports whether the drill or one of its causes has already been chosen.
func (d *drillSearch) overlapsChosenSlots(slot Slot) bool {
	return slices.ContainsFunc(d.chosenSlots, func(other Slot) bool {
		isShared := func(cause string) bool { return slices.Contains(other.Causes, cause) }
		return other.Drill == slot.Drill || slices.ContainsFunc(slot.Causes, isShared)
	})
}

// possibleCauseCounts returns the number of possible root causes for each entry. Each drill that an entry names explicitly counts as one
// cause.
func (p *Plan) possibleCauseCounts(catalog Catalog) ([]int, error) {
	counts := make([]int, len(p.Entries))
	for i := range p.Entries {
		e := &p.Entries[i]
		counts[i] = len(e.Names())
		if e.Drill == RandomDrill {
			causes, err := catalog.Library.PossibleCauses(p.incidentRequest(e, 1))
			if err != nil {
				return nil, p.ErrorAt(entryPath(i), "%v", err)
			}
			counts[i] = len(causes)
		}
	}
	return counts, nil
}

// entriesByFewestChoices returns the indexes of the entries in the order in which they are filled: first those that every student
// gets, then the others from the fewest choices to the most.
func (p *Plan) entriesByFewestChoices(catalog Catalog) ([]int, error) {
	counts, err := p.possibleCauseCounts(catalog)
	if err != nil {
		return nil, err
	}
	order := make([]int, len(p.Entries))
	for i := range order {
		order[i] = i
		if !p.Entries[i].IsRandomized() {
			counts[i] = 0
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(counts[a], counts[b]) })
	return order, nil
}

// VarietyWarnings returns a warning for each entry that has so few possible causes that students can share their answers.
func (p *Plan) VarietyWarnings(catalog Catalog) ([]source.Problem, error) {
	counts, err := p.possibleCauseCounts(catalog)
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
