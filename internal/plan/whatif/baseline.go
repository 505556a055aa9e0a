package whatif

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// Baseline is the state of the workloads when nothing is lost. Only differences from it count as effects of a disruption.
// Every workload of the input is in exactly one of Workloads, NotExamined and IdleWorkloads.
type Baseline struct {
	ExaminedWorkloadCount int           `json:"examined"`    // the length of Workloads
	NotExamined           []NotExamined `json:"notExamined"` // workloads whose availability is unknown
	// IdleWorkloads lists the workloads that need not stay available, such as Jobs and workloads that are scaled to zero.
	IdleWorkloads []NotExamined `json:"idle"`
	SkippedFiles  []NotExamined `json:"skippedFiles"` // files that could not be read, and may contain further workloads
	Ignored       []string      `json:"ignored"`      // the workloads and files that the user has excluded with --ignore
	Assumed       []string      `json:"assumed"`      // what the input did not say and ksim chose, one sentence each
	Workloads     []Workload    `json:"examinedWorkloads"`
	Pods          int           `json:"pods"` // number of pods in the dump or, if manifests are applied to it, in the simulated cluster
	PDBs          []string      `json:"-"`    // the PodDisruptionBudgets, as namespace/name
	// HasUntriedPlacements is true if the scheduling rules in the manifests allow placements that may be worse than the simulated ones.
	// Assumed then says why.
	HasUntriedPlacements bool `json:"untriedPlacements"`
	// NodeResources lists the resources that any node offers, such as cpu or nvidia.com/gpu, in alphabetical order.
	NodeResources []string `json:"-"`
	// NotReadyPods lists the pods that are Ready in the real cluster but not in the simulated one.
	NotReadyPods []MissingPod `json:"-"`
	// Notices lists the ways in which the simulation without any fault may differ from the real cluster.
	Notices []runner.Notice `json:"-"`
	// UnusedPDBs lists the PodDisruptionBudgets that select no pod, as kind/namespace/name.
	UnusedPDBs []string `json:"-"`

	workloadByController map[string]string // maps each controller or standalone pod to the name of its workload, examined or not
	// how many new pods of each controller are unschedulable even when nothing is lost; a CronJob's Jobs count under the CronJob's name
	unschedulablePodCounts map[string]int
}

// RunBaseline runs a copy of the cluster without a fault, for as long as disruptions are observed, and determines which
// workloads can be examined. addNodes is the value of the scenario parameter "add". A mistake in an annotation is returned as an
// *AnnotationError.
func RunBaseline(c *scenario.ClusterCopy, addNodes string, observeFor time.Duration, progress func(time.Duration) bool) (*Baseline, error) {
	s, err := c.Scenario(scenario.Param{Name: "add", Value: addNodes})
	if err != nil {
		return nil, err
	}
	s.Expect = nil
	r, err := runUntilDisruption(s, progress)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	v := takeInventory(r)
	v.notReadyPods = v.unexpectedlyNotReady(c.Dump)
	r.EndAfter(observeFor)
	for !r.Ended() {
		if err := r.Step(); err != nil {
			return nil, err
		}
		v.Update(r.Now())
	}
	b, err := v.buildBaseline()
	if err != nil {
		return nil, err
	}
	for _, budget := range v.clusterState.Objects(api.PodDisruptionBudgets) {
		b.PDBs = append(b.PDBs, api.KeyOf(budget).String())
	}
	for _, node := range listObjects[*corev1.Node](v.clusterState, api.Nodes) {
		for name := range node.Status.Allocatable { // any order: the names are sorted below
			b.NodeResources = appendMissing(b.NodeResources, string(name))
		}
	}
	slices.Sort(b.NodeResources)
	if err := v.findRefusedReplacements(b); err != nil {
		return nil, err
	}
	return b, nil
}

// noticesBesidesSkippedFiles returns the notices of a run, except those about the skipped files of its dump. Baseline.SkippedFiles lists
// these, so that the user can ignore them by name.
func noticesBesidesSkippedFiles(r *runner.ScenarioRun) []runner.Notice {
	notices := r.Notices(r.Start)
	if r.Scenario.Dump == nil {
		return notices
	}
	return slices.DeleteFunc(notices, func(n runner.Notice) bool {
		return slices.ContainsFunc(r.Scenario.Dump.SkippedFiles, func(f dump.SkippedFile) bool { return f.String() == n.What })
	})
}

// FindWorkloads returns a Baseline from the present state of a run. Unlike RunBaseline, it cannot know which pods will crash or
// end later.
func FindWorkloads(r *runner.ScenarioRun) (*Baseline, error) { return takeInventory(r).buildBaseline() }

// Find returns the examined workload with the given full name, or nil if there is none.
func (b *Baseline) Find(name string) *Workload {
	for i := range b.Workloads {
		if b.Workloads[i].Name == name {
			return &b.Workloads[i]
		}
	}
	return nil
}

// WorkloadNames returns the names of all workloads, whether or not they are examined.
func (b *Baseline) WorkloadNames() []string {
	var names []string
	for _, w := range b.Workloads {
		names = append(names, w.Name)
	}
	for _, w := range slices.Concat(b.NotExamined, b.IdleWorkloads) {
		names = append(names, w.Name)
	}
	return names
}

// Ignore adds the workloads and skipped files with the given names to b.Ignored. A workload's name may be in any form that IsNameOf
// accepts. Ignore returns an error if a name matches nothing or is ambiguous.
func (b *Baseline) Ignore(words []string) error {
	names := b.WorkloadNames()
	for _, word := range words {
		found := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !IsNameOf(word, name) })
		for _, f := range b.SkippedFiles {
			if f.Name == word || strings.HasSuffix(f.Name, "/"+word) {
				found = appendMissing(found, f.Name)
			}
		}
		switch {
		case len(found) == 0:
			return fmt.Errorf("no workload %q%s; want NAME, NAMESPACE/NAME, KIND/NAME or KIND/NAMESPACE/NAME", word,
				source.SuggestClosestWord(word, spellingsOfNames(names)))
		case len(found) > 1:
			return fmt.Errorf("%q can mean %s; want one of these names", word, strings.Join(found, " or "))
		}
		b.Ignored = appendMissing(b.Ignored, found[0])
	}
	return nil
}

// UnexaminedNotIgnored returns the unexamined workloads and the skipped files, except those in b.Ignored. While this list is not empty, no
// --require condition counts as met.
func (b *Baseline) UnexaminedNotIgnored() []NotExamined {
	return slices.DeleteFunc(slices.Concat(b.NotExamined, b.SkippedFiles), func(n NotExamined) bool { return slices.Contains(b.Ignored, n.Name) })
}

// workloadOf returns the name of the workload to which a controller or standalone pod belongs.
func (b *Baseline) workloadOf(part string) string { return cmp.Or(b.workloadByController[part], part) }

// isIdle reports whether a workload need not stay available, for example because it is a Job or is scaled to zero.
func (b *Baseline) isIdle(workload string) bool {
	return slices.ContainsFunc(b.IdleWorkloads, func(n NotExamined) bool { return n.Name == workload })
}

// inventory holds the state from which a Baseline is built. Its Tracker counts the ready pods of every workload that was found,
// including those that later turn out not to be examinable.
type inventory struct {
	*Tracker
	copy              *scenario.ClusterCopy // the user's dump and manifests; nil if the scenario is not built from such files
	dump              *dump.Dump            // nil if the cluster does not come from a dump
	manifests         []scenario.ManifestObject
	candidates        []*workloadCandidate
	absentWorkloads   []NotExamined                // workloads of the input that do not exist in the run
	customAnnotations map[string]map[string]string // the annotations of custom resources, by kind/namespace/name
	podsAtEnd         map[types.UID]*corev1.Pod
	assumptions       []string
	notices           []runner.Notice // features of the workloads and their dependencies that are not modeled
	notReadyPods      []MissingPod

	backends map[api.Key]volumeBackend // the storage backend of each PersistentVolumeClaim
	// The file servers inside and outside the cluster, and the replicating storage drivers, that back the workloads' volumes. storageAssumptions
	// lists them in the report's assumptions.
	internalFileServers, externalFileServers, replicatingDrivers []string
}

// takeInventory finds the workloads of a run, and starts to count their ready pods.
func takeInventory(r *runner.ScenarioRun) *inventory {
	c := r.Scenario.Copy
	v := &inventory{copy: c, dump: r.Scenario.Dump,
		candidates:        groupIntoWorkloads(listControllersWithPods(r.Cluster.World(), r.Scenario.Dump), r.Scenario.Dump),
		customAnnotations: map[string]map[string]string{}}
	all := &Baseline{}
	for _, one := range v.candidates {
		one.Wanted = one.Replicas
		all.Workloads = append(all.Workloads, one.Workload)
	}
	v.Tracker = NewTracker(r, all)
	if c != nil {
		v.manifests = c.Objects()
	}
	if v.dump != nil {
		for _, obj := range v.dump.CustomResources() {
			v.noteCustomResource(obj.GetKind(), obj)
		}
	}
	for _, obj := range v.manifests {
		if obj.Object != nil {
			v.noteCustomResource(obj.Kind, obj.Object)
		}
	}
	return v
}

// buildBaseline builds the Baseline from the run so far. It decides which workloads run well enough in the simulation for their
// availability to be measured.
func (v *inventory) buildBaseline() (*Baseline, error) {
	v.podsAtEnd = map[types.UID]*corev1.Pod{}
	for _, pod := range listObjects[*corev1.Pod](v.clusterState, api.Pods) {
		v.podsAtEnd[pod.UID] = pod
	}
	v.backends = v.backendsByClaim()
	v.findAbsentWorkloads()
	for _, c := range v.candidates {
		v.classify(c)
		v.noteAbsentControllers(c)
		if err := v.findQuorumAndDependencies(c); err != nil {
			return nil, err
		}
		v.noteDependencyObstacles(c)
	}
	v.excludeDependents()
	b := &Baseline{NotExamined: append([]NotExamined{}, v.absentWorkloads...), IdleWorkloads: v.jobs(), SkippedFiles: []NotExamined{},
		Ignored: []string{},
		Assumed: []string{}, Workloads: []Workload{}, Pods: v.countPods(),
		Notices:      slices.Concat(noticesBesidesSkippedFiles(v.run), v.misplacedAnnotations(), v.noticesForJobsUnderPDBs(), v.notices),
		NotReadyPods: v.notReadyPods, workloadByController: map[string]string{}, unschedulablePodCounts: v.countNewUnschedulablePods()}
	for _, c := range v.candidates {
		for _, part := range c.Parts {
			b.workloadByController[part] = c.Name
		}
		switch {
		case c.needNotStayAvailable:
			b.IdleWorkloads = append(b.IdleWorkloads, NotExamined{c.Name, c.whyNotExamined})
		case c.whyNotExamined != "":
			b.NotExamined = append(b.NotExamined, NotExamined{c.Name, c.whyNotExamined})
		default:
			b.Workloads = append(b.Workloads, c.Workload)
		}
	}
	b.ExaminedWorkloadCount = len(b.Workloads)
	b.UnusedPDBs = v.unusedPDBs()
	if v.copy != nil {
		b.Assumed = append(b.Assumed, v.run.Scenario.Assumed()...)
		b.Assumed = append(b.Assumed, placementAssumptions(v.copy)...)
		limits := v.untriedPlacementCaveats()
		b.Assumed = append(b.Assumed, limits...)
		b.HasUntriedPlacements = len(limits) > 0
	}
	if v.dump != nil {
		for _, f := range v.dump.SkippedFiles {
			b.SkippedFiles = append(b.SkippedFiles, NotExamined{f.Name, f.Why})
		}
	}
	b.Assumed = append(b.Assumed, slices.Concat(v.quorumAssumptions(), v.groupingAssumptions(), v.storageAssumptions(), v.assumptions)...)
	return b, nil
}

// findQuorumAndDependencies determines a workload's quorum and its dependencies, and checks its annotations.
func (v *inventory) findQuorumAndDependencies(c *workloadCandidate) error {
	if err := v.checkAnnotationKeys(c); err != nil {
		return err
	}
	if err := v.findQuorum(c); err != nil {
		return err
	}
	if c.whyNotExamined == "" && c.Wanted < c.Quorum {
		c.whyNotExamined = fmt.Sprintf("it is below its quorum of %d even without a loss, with %d of %d pods ready", c.Quorum, c.Wanted, c.Replicas)
		if c.Missing != "" {
			c.whyNotExamined += ": " + c.Missing
		}
	}
	if c.needNotStayAvailable {
		return nil
	}
	v.findStorageDependencies(c)
	return v.findDependencies(c)
}

// countPods returns the number of pods in the dump or, if manifests have been applied, in the simulated cluster.
func (v *inventory) countPods() int {
	if len(v.manifests) == 0 && v.dump != nil && v.dump.Pods > 0 {
		return v.dump.Pods
	}
	pods := 0
	for _, pod := range v.podsAtStart { // any order: the pods are only counted
		if !ownedBy(pod, "Node") {
			pods++
		}
	}
	return pods
}

// countNewUnschedulablePods counts, for each controller, the pods that were created during the run and have no node.
func (v *inventory) countNewUnschedulablePods() map[string]int {
	found := map[string]int{}
	for _, pod := range listObjects[*corev1.Pod](v.clusterState, api.Pods) {
		if v.podsAtStart[pod.UID] == nil && whyUnschedulable(pod) != "" {
			found[v.topControllerOf(pod)]++
		}
	}
	return found
}

// unusedPDBs returns the names of the PodDisruptionBudgets that select no pod.
func (v *inventory) unusedPDBs() []string {
	var names []string
	budgets, selected := v.podsOfEachPDB()
	for i, budget := range budgets {
		if len(selected[i]) == 0 {
			names = append(names, nameOfObject(budget))
		}
	}
	return names
}

// quorumAssumptions describes the quorums that were inferred from PodDisruptionBudgets.
func (v *inventory) quorumAssumptions() []string {
	var names []string
	for _, c := range v.candidates {
		if c.QuorumIsInferred {
			names = append(names, fmt.Sprintf("%s (%d of %d)", v.displayName(c.Name), c.Quorum, c.Replicas))
		}
	}
	if names == nil {
		return nil
	}
	return []string{fmt.Sprintf("a quorum is needed by %s, judging by the PDB; if one pod is enough, add the annotation %s: none",
		strings.Join(names, ", "), scenario.QuorumAnnotation)}
}

// groupingAssumptions describes the workloads that consist of several controllers.
func (v *inventory) groupingAssumptions() []string {
	var sentences []string
	for _, c := range v.candidates {
		if c.whyNotExamined == "" && len(c.Parts) > 1 && hasKind(c.Parts[0], "deployment", "statefulset") {
			sentences = append(sentences, fmt.Sprintf("%s is one workload, because these have the same owner and containers: %s", c.Name,
				strings.Join(c.Parts, ", ")))
		}
	}
	return sentences
}
