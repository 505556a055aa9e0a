package matrix

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// Workloads are the user's workloads, which replace the built-in application. They are immutable, and shared by all studies.
type Workloads struct {
	files            []string        // the file names, as given on the command line
	source           scenario.Source // the scenario that runs the workloads
	omittedWorkloads []NotExamined   // workloads that are in the files but were left out of the scenario
	objectsJSON      string          // all objects as JSON
	// systemObjects names the objects of the user's manifests or dump that are in the namespace kube-system, as kind/namespace/name.
	systemObjects []string
	// toleratesControlPlane is true if a workload may depend on a control plane node. A DaemonSet that runs on all nodes does not.
	toleratesControlPlane bool
}

// NewWorkloads reads workloads from manifests or from a dump of a cluster. Every error is a mistake in the files.
func NewWorkloads(files []scenario.Source) (*Workloads, error) {
	source, omitted, err := scenario.WorstCaseWithWorkloads(files)
	if err != nil {
		return nil, err
	}
	w := &Workloads{source: source}
	for _, file := range files {
		w.files = append(w.files, file.Name)
	}
	for _, o := range omitted {
		w.omittedWorkloads = append(w.omittedWorkloads, NotExamined{Name: o.Name, Why: o.Why})
	}
	var text strings.Builder
	for _, o := range source.Copy.Objects() {
		data, err := json.Marshal(o.Object)
		if err != nil {
			return nil, err
		}
		text.Write(data)
		if o.Namespace == metav1.NamespaceSystem {
			w.systemObjects = append(w.systemObjects, strings.ToLower(o.Kind)+"/"+o.Namespace+"/"+o.Name)
		}
		if toleratesControlPlane(data) && !needsOnlyAnyOneNode(o.Object) {
			w.toleratesControlPlane = true
		}
	}
	for _, edits := range source.Copy.PodEdits { // any order: the loop only checks whether any entry matches
		if slices.ContainsFunc(edits.Tolerations, matchesControlPlaneTaint) {
			w.toleratesControlPlane = true
		}
	}
	w.objectsJSON = text.String()
	return w, nil
}

// toleratesControlPlane reports whether a pod, or the pods of a controller, tolerate the taint of a control plane node. The object
// is given as JSON.
func toleratesControlPlane(data []byte) bool {
	var object struct {
		Spec struct {
			Tolerations []corev1.Toleration
			Template    struct {
				Spec struct{ Tolerations []corev1.Toleration }
			}
		}
	}
	if json.Unmarshal(data, &object) != nil { // fails for a custom resource that uses these field names with other types
		return false
	}
	return slices.ContainsFunc(slices.Concat(object.Spec.Tolerations, object.Spec.Template.Spec.Tolerations), matchesControlPlaneTaint)
}

// needsOnlyAnyOneNode reports whether an object is a DaemonSet that runs on all nodes and has no quorum.
func needsOnlyAnyOneNode(obj api.Object) bool {
	set, isDaemonSet := obj.(*appsv1.DaemonSet)
	if !isDaemonSet {
		return false
	}
	template := &set.Spec.Template
	for key := range template.Spec.NodeSelector { // any order: the loop only checks whether any key matches
		if key != corev1.LabelOSStable && key != corev1.LabelArchStable {
			return false
		}
	}
	affinity := template.Spec.Affinity
	hasNodeAffinity := affinity != nil && affinity.NodeAffinity != nil &&
		affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil
	return !hasNodeAffinity && set.Annotations[scenario.QuorumAnnotation] == "" && template.Annotations[scenario.QuorumAnnotation] == ""
}

func matchesControlPlaneTaint(t corev1.Toleration) bool {
	return t.Key == "" || strings.HasPrefix(t.Key, "node-role.kubernetes.io/")
}

// mentionsMachine reports whether a machine's name occurs as a string in any of the objects, for example in a node selector.
func (w *Workloads) mentionsMachine(machine string) bool {
	return strings.Contains(w.objectsJSON, `"`+machine+`"`)
}

// isSystemWorkload reports whether a workload is one that ksim added to kube-system, such as an add-on or a probe's pod, rather than one
// of the user's.
func (w *Workloads) isSystemWorkload(workload string) bool {
	kind, _, inSystemNamespace := strings.Cut(workload, "/"+metav1.NamespaceSystem+"/")
	// An operator's workload is named after its custom resource, which need not be among the objects. ksim adds no operators.
	isBuiltinKind := slices.ContainsFunc(api.Resources(), func(r *api.Resource) bool { return r.Singular == kind })
	return inSystemNamespace && isBuiltinKind && !slices.Contains(w.systemObjects, workload)
}

// workloadImpacts holds the impact of one run on the user's workloads.
type workloadImpacts struct {
	atEnd Impact
	// lackingPodsAtEnd names the workloads that are up at the end, but with fewer pods than before.
	lackingPodsAtEnd []string
	// ifAPIStaysDown is the impact that applies if no kube-proxy reaches the API anymore. Services then keep their old endpoints, even if a
	// controller manager that no longer hears from the nodes marks their pods as not ready, or replaces them.
	ifAPIStaysDown Impact
}

// observeWorkloads advances the run through the fault to its end while tracking the workloads. The run must be paused just before the
// fault.
func (r FailureRun) observeWorkloads(run *runner.ScenarioRun, o *Observation) (*workloadImpacts, error) {
	w := r.study.analysis.workloads
	baseline, err := whatif.FindWorkloads(run)
	if err != nil {
		return nil, err
	}
	isSystem := func(found whatif.Workload) bool { return w.isSystemWorkload(found.Name) }
	own := slices.DeleteFunc(slices.Clone(baseline.Workloads), isSystem)
	// An add-on is tracked only if one of the user's workloads needs it, and has no result of its own.
	baseline.Workloads = slices.DeleteFunc(baseline.Workloads, func(found whatif.Workload) bool {
		return isSystem(found) && !isNeededByAny(own, found.Name)
	})
	baseline.ExaminedWorkloadCount = len(own)
	o.WorkloadNeedsOtherPods = slices.ContainsFunc(own, func(found whatif.Workload) bool { return found.NeedsOtherPods() })
	o.ExaminedWorkloadCount = baseline.ExaminedWorkloadCount
	o.NotExamined = slices.Clone(w.omittedWorkloads)
	for _, n := range baseline.NotExamined {
		if !w.isSystemWorkload(n.Name) {
			o.NotExamined = append(o.NotExamined, NotExamined{Name: n.Name, Why: n.Why})
		}
	}
	o.Assumed = baseline.Assumed
	for _, notice := range baseline.Notices {
		o.Notices = append(o.Notices, notice.What)
	}

	tracker := whatif.NewTracker(run, baseline)
	o.HasUntriedPlacements = run.WorstPlacement.HasCrowdedOutPods() || tracker.NeedsRerun()
	follow := func(until func() bool) error {
		for !run.Ended() && !until() {
			if err := run.Step(); err != nil {
				return err
			}
			tracker.Update(run.Now())
		}
		return nil
	}
	if r.failure.losesPods {
		tracker.SetUnreachableMachines(spec.Names(r.study.analysis.machinesOf(r.failure.targets...)))
	}
	if zone := r.failure.zoneAcrossLink; zone != "" {
		tracker.SetBrokenLink(spec.Names(r.study.analysis.machinesOf(r.failure.targets...)), spec.Names(r.study.analysis.machinesOf(zone)))
	}
	if r.failure.machineInMaintenance != "" { // The fault follows a drain of unknown length, so run until the machine goes down.
		lost := run.Cluster.Machine(r.failure.targets[0])
		if err := follow(func() bool { return !lost.Up() }); err != nil {
			return nil, err
		}
	}
	justAfterFault := run.Now() + time.Second
	if err := follow(func() bool { return run.Now() >= justAfterFault }); err != nil {
		return nil, err
	}
	impacts := &workloadImpacts{ifAPIStaysDown: w.impactSoFar(tracker, baseline, Degraded)}
	if err := follow(func() bool { return false }); err != nil {
		return nil, err
	}
	impacts.atEnd = w.impactSoFar(tracker, baseline, Unaffected)
	for _, degraded := range tracker.DegradedWorkloads() {
		if !degraded.Recovers && !degraded.StillDown && !w.isSystemWorkload(degraded.Name) {
			impacts.lackingPodsAtEnd = append(impacts.lackingPodsAtEnd, degraded.Name)
		}
	}
	return impacts, nil
}

// isNeededByAny reports whether the workload with the given name provides a dependency of any of the workloads.
func isNeededByAny(workloads []whatif.Workload, name string) bool {
	return slices.ContainsFunc(workloads, func(w whatif.Workload) bool {
		return slices.ContainsFunc(w.Needs, func(need whatif.Dependency) bool { return slices.Contains(need.AnyOf, name) })
	})
}

// impactSoFar returns the worst impact on any of the user's workloads, assuming that the current state persists. ifPodsAreMissing is the
// outcome to assign to a workload that is up but still lacks some pods.
func (w *Workloads) impactSoFar(tracker *whatif.Tracker, baseline *whatif.Baseline, ifPodsAreMissing Outcome) Impact {
	if baseline.ExaminedWorkloadCount == 0 {
		return Impact{Outcome: NotApplicable}
	}
	worst := Impact{Outcome: Unaffected}
	for _, degraded := range tracker.DegradedWorkloads() {
		outcome := Unaffected
		switch {
		case w.isSystemWorkload(degraded.Name):
			continue
		case tracker.IsDown(degraded.Name):
			outcome = Down
		case !degraded.Recovers && ifPodsAreMissing != Unaffected:
			outcome = ifPodsAreMissing
		case degraded.Down > 0:
			outcome = Interrupted
		}
		if outcome.rank() > worst.Outcome.rank() {
			worst = Impact{Outcome: outcome}
		}
		if outcome == worst.Outcome && outcome != Unaffected {
			worst.Workloads = append(worst.Workloads, degraded.Name)
		}
		if worst.Outcome == Interrupted {
			worst.Seconds = max(worst.Seconds, degraded.Down)
		}
	}
	return worst
}

// asSentence capitalizes a phrase and ends it with a period.
func asSentence(note string) string {
	return fmt.Sprintf("%s%s.", strings.ToUpper(note[:1]), strings.TrimSuffix(note[1:], "."))
}
