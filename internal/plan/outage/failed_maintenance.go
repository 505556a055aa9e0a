package outage

import (
	"fmt"
	"strings"
)

// failedMaintenance returns a conclusion for each kind of planned work after which some kubelets do not run. A flag that the next release
// has removed does that, for example.
func (s *Study) failedMaintenance() []Conclusion {
	const maxNamed = 3 // more nodes are only counted
	var all []Conclusion
	for _, g := range s.correlatedUnitGroups {
		for _, i := range g.unitIndexes {
			for n, o := range s.singleFailureObservations(i) {
				if len(o.StoppedKubelets) == 0 {
					continue
				}
				work := s.failureUnitsOf(failureSequence{i})[0].Name
				nodes := joinWords(o.StoppedKubelets, "and")
				if len(o.StoppedKubelets) > maxNamed {
					nodes = fmt.Sprintf("%d nodes", len(o.StoppedKubelets))
				}
				all = append(all, Conclusion{
					Text: "after " + work + ", no kubelet runs on " + nodes,
					Runs: []string{StudyRun{s, failureSequence{i}, uint64(n + 1)}.Command()},
				})
				break
			}
		}
	}
	return all
}

// failedMaintenanceFinding names the topologies that planned work leaves broken. The minutes a year do not show that.
func (r *Review) failedMaintenanceFinding() Finding {
	f := newFinding("Failed maintenance")
	var sentences []string
	for _, t := range r.Topologies {
		for _, failed := range t.FailedMaintenance {
			sentences = append(sentences, "In "+t.Name+", "+failed.Text+".")
			f.Runs = append(f.Runs, failed.Runs...)
			f.drawbackByTopology[t.Name] = "planned work that leaves nodes down"
		}
	}
	if sentences != nil {
		f.Text = strings.Join(sentences, " ") + " That lasts until somebody repairs it, which the minutes below leave out."
	}
	return f
}
