package whatif

import (
	"slices"

	"ksim/internal/scenario/runner"
)

// StoredBaseline is a Baseline in a form that can be encoded as JSON and decoded again without loss. The JSON of a Baseline itself
// omits the fields that reports do not show.
type StoredBaseline struct {
	Shown                  Baseline
	PDBs                   []string
	NodeResources          []string
	NotReadyPods           []MissingPod
	Notices                []runner.Notice
	UnusedPDBs             []string
	InferredQuorums        []string // the names of the workloads with QuorumIsInferred
	WorkloadByController   map[string]string
	UnschedulablePodCounts map[string]int
}

// Stored returns the baseline's stored form.
func (b *Baseline) Stored() *StoredBaseline {
	s := &StoredBaseline{Shown: *b, PDBs: b.PDBs, NodeResources: b.NodeResources, NotReadyPods: b.NotReadyPods, Notices: b.Notices,
		UnusedPDBs: b.UnusedPDBs, WorkloadByController: b.workloadByController, UnschedulablePodCounts: b.unschedulablePodCounts}
	for _, w := range b.Workloads {
		if w.QuorumIsInferred {
			s.InferredQuorums = append(s.InferredQuorums, w.Name)
		}
	}
	return s
}

// Baseline is the inverse of Baseline.Stored.
func (s *StoredBaseline) Baseline() *Baseline {
	b := s.Shown
	b.PDBs = s.PDBs
	b.NodeResources = s.NodeResources
	b.NotReadyPods = s.NotReadyPods
	b.Notices = s.Notices
	b.UnusedPDBs = s.UnusedPDBs
	b.workloadByController = s.WorkloadByController
	b.unschedulablePodCounts = s.UnschedulablePodCounts
	for i := range b.Workloads {
		b.Workloads[i].QuorumIsInferred = slices.Contains(s.InferredQuorums, b.Workloads[i].Name)
	}
	return &b
}
