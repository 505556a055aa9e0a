package site

import (
	"slices"

	"ksim/internal/plan/review"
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
	designs, err := cli.LoadTopologies(scenario.TopologyNames())
	if err != nil {
		return err
	}
	decisions, _, err := studies.ComputeTopologyDecisions(w.executor.Streams, studies.RecordedComparisonRuns)
	if err != nil {
		return err
	}
	for _, d := range decisions {
		text, err := d.HTMLFragment()
		if err != nil {
			return err
		}
		page := pageData{Path: "topologies/" + d.Name, Kind: "A design decision", Title: d.Question, About: d.Matrix.Verdict[0], Text: text}
		if err := w.writePage("decision", page); err != nil {
			return err
		}
	}
	var topologies []*story.Topology
	for _, design := range designs {
		t := story.TopologyOf(design.Name, design.Title, design.Spec)
		topologies = append(topologies, t)
		picture, err := review.DrawingHTML(design.Spec)
		if err != nil {
			return err
		}
		page := pageData{Path: "topologies/" + t.Name, Kind: "Topology", Title: t.Title, Design: t, Text: picture,
			Decisions: decisionsAbout(t.Name, decisions),
			About:     "The machines, the quorum and the single points of failure of the topology " + t.Name + ".",
			First:     defaultScenario + "?topology=" + t.Name}
		if err := w.writePage("topology", page); err != nil {
			return err
		}
	}
	return w.writePage("topologies", pageData{Path: "topologies", Kind: "High availability", Title: "Topologies",
		Topologies: topologies, Decisions: decisions,
		About: "Where the machines of a control plane stand decides which failures a cluster survives."})
}

// decisionsAbout returns the topology comparisons that include the named topology.
func decisionsAbout(topology string, all []studies.TopologyDecision) []studies.TopologyDecision {
	return slices.DeleteFunc(slices.Clone(all), func(d studies.TopologyDecision) bool {
		return !slices.ContainsFunc(d.Designs, func(t *scenario.Topology) bool { return t.Of == topology })
	})
}
