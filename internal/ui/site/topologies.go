package site

import (
	"slices"
	"strings"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

// writeTopologies writes the list of topologies, and a page for each topology and each comparison. A site of the user's own
// scenarios has none of them.
func (w *siteWriter) writeTopologies() error {
	if !w.allScenariosBuiltin {
		return nil
	}
	topologies, err := cli.AnalyzeTopologies(scenario.TopologyNames())
	if err != nil {
		return err
	}
	decisions, _, err := studies.ComputeTopologyDecisions(w.work.Streams, studies.RecordedComparisonRuns)
	if err != nil {
		return err
	}
	for _, d := range decisions {
		text, err := d.HTMLFragment()
		if err != nil {
			return err
		}
		page := pageData{Path: "topologies/" + d.Name, Kind: "A design decision", Title: d.Question, About: d.Answer.Verdict, Text: text}
		if err := w.writePage("decision", page); err != nil {
			return err
		}
	}
	for _, t := range topologies {
		page := pageData{Path: "topologies/" + t.Name, Kind: "Topology", Title: t.Title, Design: t,
			About: "The machines, the quorum and the single points of failure of the topology " + t.Name + ".",
			First: defaultScenario + "?topology=" + t.Name}
		if err := w.writePage("topology", page); err != nil {
			return err
		}
	}
	return w.writePage("topologies", pageData{Path: "topologies", Kind: "High availability", Title: "Topologies",
		Topologies: topologies, Decisions: decisions,
		About: "Where the machines of a control plane stand decides which failures a cluster survives."})
}

// zone is a zone of a topology with its machines.
type zone struct {
	Name     string // "" for the machines that are in no zone
	Machines []story.PlacedMachine
}

// zonesOf returns the zones of a topology, sorted by name.
func zonesOf(t *story.Topology) []zone {
	var zones []zone
	for _, machine := range t.Machines {
		i := slices.IndexFunc(zones, func(z zone) bool { return z.Name == machine.Zone })
		if i < 0 {
			i = len(zones)
			zones = append(zones, zone{Name: machine.Zone})
		}
		zones[i].Machines = append(zones[i].Machines, machine)
	}
	slices.SortFunc(zones, func(a, b zone) int { return strings.Compare(a.Name, b.Name) })
	return zones
}
