package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
)

// maxNamesPerSentence is how many names a sentence lists before it counts the rest.
const maxNamesPerSentence = 4

// result turns the regressions and the baselines into a Result.
func (c *checker) result(found []regression) *Result {
	r := &Result{
		IsChange:              c.hasOriginalCluster(),
		IsStrict:              c.Strict,
		ExaminedWorkloadCount: c.report.ExaminedWorkloadCount,
		Cases:                 len(c.report.Cases),
		UntriedNodeCount:      len(c.report.Untried.Nodes),
		Findings:              []Finding{},
		NotExamined:           c.notExamined(),
		Automation:            c.report.Automation,
		Assumed:               c.report.Assumed,
	}
	if c.report.HasUntriedPlacements {
		r.Notes = append(r.Notes, whatif.UntriedPlacementsCaveat)
	}
	var waived []string
	for _, f := range slices.Concat(c.notReadyFindings(), c.notReplaceableFindings(), c.caseFindings(found)) {
		if slices.Contains(c.report.Ignored, f.Workload) {
			waived = appendMissing(waived, c.report.DisplayName(f.Workload))
		} else {
			r.Findings = append(r.Findings, f)
		}
	}
	if len(waived) > 0 {
		r.Notes = append(r.Notes, "--ignore waives the findings of "+layout.JoinTruncatedList(waived, len(waived))+".")
	}
	if len(c.Skipped) > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("%d more losses and drains need no run, because every workload can spare its pods on those nodes.",
			len(c.Skipped)))
	}
	if c.hasOriginalCluster() {
		r.Notes = slices.Concat(r.Notes, c.improvementNote(), c.scaledToZeroNote(), c.notComparedNote(), c.unusedPDBNote(),
			c.maskedBudgetNote(found),
			c.stillNotReplaceableNote(), c.fullQuotaNote(), c.recreateNote(), c.disconnectedServiceNote(), c.leftOutNote(),
			c.leftOutAutoscalerNote())
	} else {
		r.Notes = append(r.Notes, c.apiOutageNote()...)
	}
	for _, failed := range c.report.FailedRequirements {
		message := fmt.Sprintf("The requirement %s is not met with %s.", failed.Condition, layout.JoinTruncatedList(failed.Cases, maxNamesPerSentence))
		r.UnmetRequirements = append(r.UnmetRequirements, UnmetRequirement{Condition: failed.Condition, Message: message})
	}
	for _, notice := range c.report.Unmodeled {
		r.Unmodeled = append(r.Unmodeled, notice.String())
	}
	r.Unmodeled = append(r.Unmodeled, c.unevaluatedChangeNotice()...)
	return r
}

// notExamined lists the workloads and files that were not examined, and decides which of them fail the check. Unless RequireAll is set, a
// workload does not fail it if it could not be examined before the change either and the change does not touch it.
func (c *checker) notExamined() []NotExamined {
	var all []NotExamined
	for _, w := range c.report.NotExamined {
		entry := NotExamined{Name: w.Name, Why: strings.TrimSuffix(w.Why, "."), Location: c.manifests.definitionOf(w.Name).location()}
		entry.label = c.report.DisplayName(w.Name)
		switch {
		case slices.Contains(c.report.Ignored, w.Name):
			entry.ExemptionReason = "--ignore waives it"
		case c.RequireAll:
			entry.FailsCheck = true
		case c.wasNotExamined(w.Name) && !c.manifests.changesWorkloadOrPDB(w.Name):
			entry.ExemptionReason = "the change does not touch it"
		default:
			entry.FailsCheck = c.hasOriginalCluster()
		}
		all = append(all, entry)
	}
	for _, file := range c.report.SkippedFiles {
		fails := (c.RequireAll || c.Strict) && !slices.Contains(c.report.Ignored, file.Name)
		all = append(all, NotExamined{Name: file.Name, IsFile: true, Why: strings.TrimSuffix(file.Why, "."), FailsCheck: fails})
	}
	return all
}

// notReadyFindings returns a finding for each workload that, without any loss or drain, no longer runs or has more unready pods than
// before the change.
func (c *checker) notReadyFindings() []Finding {
	var all []Finding
	add := func(workload, problem, why string) {
		culprit := c.findCulprit(workload, nil, why)
		subject := c.report.DisplayName(workload)
		if c.hasOriginalCluster() {
			subject = "With this change, " + subject
		}
		message := fmt.Sprintf("%s %s (%s)%s.", subject, problem, strings.TrimSuffix(why, "."), culprit.hint)
		all = append(all, Finding{Rule: NotReady, Workload: workload, Message: message, Cases: []string{},
			Location: culprit.location, Command: c.Command(whatif.Disruption{})})
	}
	for _, w := range c.report.NotExamined {
		m := c.manifests.definitionOf(w.Name)
		needsOperator := m != nil && m.WhyNotSimulated != ""
		if c.workloadBefore(w.Name) != nil && !needsOperator {
			add(w.Name, "can no longer be examined", w.Why)
		}
	}
	for _, w := range c.report.Workloads {
		missingBefore := 0
		if before := c.workloadBefore(w.Name); before != nil {
			missingBefore = before.Replicas - before.Wanted
		}
		if w.Replicas-w.Wanted > missingBefore && !c.wasNotExamined(w.Name) {
			add(w.Name, fmt.Sprintf("has only %d of its %d pods ready although nothing has failed", w.Wanted, w.Replicas), w.Missing)
		}
	}
	return all
}

// notReplaceableFindings returns a finding for each workload whose replacement pods the API server newly refuses.
func (c *checker) notReplaceableFindings() []Finding {
	var all []Finding
	for _, w := range c.report.Workloads {
		refused, before := w.RefusedReplacement, c.workloadBefore(w.Name)
		if refused == nil || before != nil && before.RefusedReplacement != nil {
			continue
		}
		subject := c.report.DisplayName(w.Name)
		if c.hasOriginalCluster() {
			subject = "With this change, " + subject
		}
		location := c.findCulprit(w.Name, nil, "").location
		if m := c.manifests.changedAdmissionRule(w.Name); m != nil {
			location = m.location()
		}
		all = append(all, Finding{Rule: NotReplaceable, Workload: w.Name, Cases: []string{}, Location: location,
			Message: fmt.Sprintf("%s cannot replace a pod that it loses (%s).", subject, strings.TrimSuffix(refused.Why, ".")),
			Command: c.Command(whatif.Disruption{Action: "drain", Target: "node/" + refused.Node})})
	}
	return all
}

// workloadBefore returns the named workload from the cluster before the change, or nil if it did not exist there or its availability could
// not be measured.
func (c *checker) workloadBefore(name string) *whatif.Workload {
	if !c.hasOriginalCluster() {
		return nil
	}
	return c.original.baseline.Find(name)
}

// caseFindings converts regressions to findings. Regressions with the same workload and rule are merged, even if they come from different
// kinds of disruption.
func (c *checker) caseFindings(found []regression) []Finding {
	var merged []regression
	for _, r := range found {
		downAnyway := slices.ContainsFunc(found, func(other regression) bool {
			return other.workload == r.workload && other.kind != caseDrain && other.rule != LongerOutage
		})
		if r.kind == caseDrain && r.rule == LongerOutage && downAnyway {
			continue // The workload already has a finding for a node or zone loss, so a longer outage during a drain adds nothing.
		}
		i := slices.IndexFunc(merged, func(other regression) bool { return other.workload == r.workload && other.rule == r.rule })
		if i < 0 {
			merged = append(merged, r)
			continue
		}
		if compareOutages(r.worstOutage(), merged[i].worstOutage()) > 0 {
			merged[i].before, merged[i].withoutQueue = r.before, r.withoutQueue
		}
		merged[i].outages = slices.Concat(merged[i].outages, r.outages)
	}
	var all []Finding
	for _, r := range merged {
		r.blockedEvictions = c.withChangedPDBFirst(r.blockedEvictions)
		culprit := c.blameRegression(r, found)
		f := Finding{Rule: r.rule, Workload: r.workload, Message: c.describe(r) + culprit.hint + ".", Location: culprit.location,
			Command: r.worstCase().ReplayCommandFor(r.workload)}
		if r.rule == BlockedDrain {
			f.Command = r.worstCase().DrainReplayCommandFor(r.workload)
		}
		if r.withoutQueue != nil {
			for _, setting := range whatif.EvictAtOnceSettings() {
				f.Command += " --set " + setting.Name + "=" + setting.Value
			}
		}
		for _, e := range r.disruptions() {
			f.Cases = append(f.Cases, e.Action+"="+e.Target)
		}
		all = append(all, f)
	}
	return all
}

// culprit is the object in the manifests that a finding names as its likely cause.
type culprit struct {
	location Location
	hint     string // appended to the finding's message if it is not obvious why this object is blamed
}

// blameRegression returns the object that most likely caused r. all lists every regression that was found, including r.
func (c *checker) blameRegression(r regression, all []regression) culprit {
	if r.rule == BlockedDrain {
		return c.blameBlockedDrain(r)
	}
	worst := r.worstOutage()
	var worseNeeds []string
	for _, other := range all {
		if other.rule != BlockedDrain && slices.Contains(worst.Needs, other.workload) {
			worseNeeds = append(worseNeeds, other.workload)
		}
	}
	return c.findCulprit(r.workload, worseNeeds, worst.whyNotRecovered())
}

// blameBlockedDrain returns the object to blame for a blocked drain: the PodDisruptionBudget, or the workload if the change alters it and
// does not include the PodDisruptionBudget. If the change alters neither, it prefers another changed object whose pods the
// PodDisruptionBudget selects.
func (c *checker) blameBlockedDrain(r regression) culprit {
	pdb := c.manifests.pdbNamed(r.blockedEvictions[0].PDBName)
	if pdb != nil && !pdb.changed && c.manifests.changedObject(r.workload) == nil {
		if m := c.manifests.changedObjectCoveredByPDB(pdb); m != nil {
			return culprit{location: m.location()}
		}
	}
	var pdbInChange *manifest
	if pdb != nil && pdb.InProposedChange {
		pdbInChange = pdb
	}
	if m := cmp.Or(pdbInChange, c.manifests.changedObject(r.workload), pdb); m != nil {
		return culprit{location: m.location()}
	}
	return c.findCulprit(r.workload, nil, "")
}

// withChangedPDBFirst reorders blocked evictions so that those whose PodDisruptionBudget the change creates or alters come first.
func (c *checker) withChangedPDBFirst(blocks []blockedEviction) []blockedEviction {
	isChanged := func(b blockedEviction) bool {
		pdb := c.manifests.pdbNamed(b.PDBName)
		return pdb != nil && pdb.changed
	}
	return slices.Concat(filter(blocks, isChanged), slices.DeleteFunc(slices.Clone(blocks), isChanged))
}

// findCulprit returns the object that most likely made a workload worse. worseNeeds lists those of its dependencies that have regressed
// too. why is the reason that its pods do not run, or "" if that is unknown.
func (c *checker) findCulprit(workload string, worseNeeds []string, why string) culprit {
	for _, name := range worseNeeds {
		if m := cmp.Or(c.manifests.changedObject(name), c.manifests.changedPDB(name)); m != nil {
			return culprit{location: m.location()}
		}
	}
	itself := c.manifests.changedObject(workload)
	if m := c.manifests.withLargestRequestIncrease(lackingResources(why)); m != nil && m != itself {
		blamed := m
		// Either the workload's own change or m's larger requests may be the cause. The finding points to the workload, and its hint names m.
		if itself != nil && !changesOnlyImages(itself) {
			blamed = itself
		}
		return culprit{location: blamed.location(), hint: fmt.Sprintf("; %s takes the most new room", c.report.DisplayName(m.name))}
	}
	if m := cmp.Or(itself, c.manifests.changedPDB(workload)); m != nil {
		return culprit{location: m.location()}
	}
	changed := filter(c.manifests.all, func(m *manifest) bool { return m.changed })
	own := c.manifests.definitionOf(workload)
	if len(changed) == 1 || len(changed) > 1 && own == nil {
		return culprit{location: changed[0].location()}
	}
	return culprit{location: own.location()}
}

// lackingResources parses why, a scheduler message, and returns the resources that the nodes lack. The scheduler reports them only as text
// in the PodScheduled condition, as in "0/3 nodes are available: 1 Too many pods, 2 Insufficient cpu."
func lackingResources(why string) []corev1.ResourceName {
	var names []corev1.ResourceName
	why = runner.ShortenUnschedulableMessage(why)
	if strings.Contains(why, "Too many pods") {
		names = append(names, corev1.ResourcePods)
	}
	for _, rest := range strings.Split(why, "Insufficient ")[1:] {
		name, _, _ := strings.Cut(rest, " ")
		names = appendMissing(names, corev1.ResourceName(strings.TrimRight(name, ".,")))
	}
	return names
}

// improvementNote names the workloads that the change touches and makes more resilient. It may miss some, because not every case is
// simulated on the cluster from before the change.
func (c *checker) improvementNote() []string {
	var better []string
	for _, r := range regressions(exposuresOf(c.comparedResults), exposuresIn(c.disruptions, c.variantsBeforeChange...)) {
		if r.rule != LongerOutage && c.report.Find(r.workload) != nil && c.manifests.changesWorkloadOrPDB(r.workload) {
			better = appendMissing(better, c.report.DisplayName(r.workload))
		}
	}
	return noteListingNames("The change improves %s in at least one respect.", better)
}

// apiOutageNote names the losses that take the API down. That is no finding, because findings are about workloads.
func (c *checker) apiOutageNote() []string {
	var names []string
	for _, result := range c.report.Cases {
		if result.Lost != "" && result.API > 0 {
			names = append(names, result.Name())
		}
	}
	return noteListingNames("Each of these losses takes the API down: %s. Findings cover only workloads; -o table also shows the API.",
		names)
}

// scaledToZeroNote names the workloads that the change leaves without replicas.
func (c *checker) scaledToZeroNote() []string {
	var names []string
	for _, w := range c.report.IdleWorkloads {
		if c.workloadBefore(w.Name) != nil {
			names = append(names, c.report.DisplayName(w.Name))
		}
	}
	return noteListingNames("The change scales %s to zero, which is not a finding.", names)
}

// notComparedNote names the workloads whose availability could be measured after the change but not before it, so that there is nothing to
// compare with.
func (c *checker) notComparedNote() []string {
	var names []string
	for _, w := range c.report.Workloads {
		if c.wasNotExamined(w.Name) {
			names = append(names, c.report.DisplayName(w.Name))
		}
	}
	return noteListingNames("The outages of %s are not findings, because there is nothing to compare them with from before the change.", names)
}

// maskedBudgetNote names the workloads with a changed PodDisruptionBudget whose blocked drains are no finding, because their unready pods
// block drains without the change, too.
func (c *checker) maskedBudgetNote(found []regression) []string {
	var names []string
	after := exposuresOf(c.comparedResults)
	for _, key := range after.sortedKeys() {
		before := c.workloadBefore(key.workload)
		hadUnreadyPods := before != nil && before.Wanted < before.Replicas || c.wasNotExamined(key.workload)
		isFinding := slices.ContainsFunc(found, func(r regression) bool { return r.exposureKey == key && r.rule == BlockedDrain })
		if len(after[key].blockedEvictions) > 0 && hadUnreadyPods && !isFinding && c.manifests.changedPDB(key.workload) != nil {
			names = appendMissing(names, c.report.DisplayName(key.workload))
		}
	}
	return noteListingNames("Drains are blocked by %s with and without the change, but some pods are not ready in the dump. Check the new "+
		"PodDisruptionBudget again when they are, or on the manifests alone.", names)
}

// stillNotReplaceableNote names the workloads whose replacement pods the API server refuses both with and without the change.
func (c *checker) stillNotReplaceableNote() []string {
	var names []string
	for _, w := range c.report.Workloads {
		if before := c.workloadBefore(w.Name); w.RefusedReplacement != nil && before != nil && before.RefusedReplacement != nil {
			names = append(names, c.report.DisplayName(w.Name))
		}
	}
	return noteListingNames("The API server refuses replacement pods of %s. That is not a finding, because it does so without the change, too.", names)
}

// fullQuotaNote names the workloads for which the change leaves no room in a ResourceQuota.
func (c *checker) fullQuotaNote() []string {
	var names []string
	for _, w := range c.report.Workloads {
		if before := c.workloadBefore(w.Name); w.QuotaIsFull && (before == nil || !before.QuotaIsFull) {
			names = append(names, c.report.DisplayName(w.Name))
		}
	}
	return noteListingNames("A ResourceQuota has no room for one more pod of %s. That can block a rolling update, and delay the replacement of "+
		"pods on a lost node.", names)
}

// unusedPDBNote names the PodDisruptionBudgets of the change that select no pod, as after a mistake in a label or the namespace.
func (c *checker) unusedPDBNote() []string {
	var names []string
	for _, m := range c.manifests.all {
		if m.changed && slices.Contains(c.report.UnusedPDBs, m.name) {
			names = append(names, whatif.ShortName(m.name))
		}
	}
	return noteListingNames("No pod is selected by the PodDisruptionBudget %s; check its selector and namespace.", names)
}

// recreateNote names the Deployments that go down while the change is rolled out, because they use the Recreate strategy. The simulated
// disruptions begin after the rollouts, so their results do not show this outage.
func (c *checker) recreateNote() []string {
	var names []string
	for _, m := range c.manifests.all {
		d, isDeployment := m.Object.(*appsv1.Deployment)
		if !isDeployment || d.Spec.Paused || ptr.Deref(d.Spec.Replicas, 1) == 0 {
			continue
		}
		if d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType && m.replacesPods() && c.workloadBefore(m.name) != nil {
			names = append(names, c.report.DisplayName(m.name))
		}
	}
	return noteListingNames("Applying the change takes down %s until the new pods are ready, because the strategy Recreate stops all old pods first. "+
		"That is not a finding.", names)
}

// disconnectedServiceNote names the Services in the manifests that select the pods of a workload before the change, and of none after it.
func (c *checker) disconnectedServiceNote() []string {
	var names []string
	for _, m := range c.manifests.all {
		if c.manifests.disconnectsService(m) {
			names = append(names, whatif.ShortName(m.name))
		}
	}
	return noteListingNames("With this change, the Service %s no longer selects the pods of any workload; check its selector and their labels.", names)
}

// leftOutNote names the objects that are in the old manifests but not in the change, workloads and PodDisruptionBudgets first. A pull
// request may have deleted them, but the check keeps them.
func (c *checker) leftOutNote() []string {
	var names, others []string
	for _, m := range c.manifests.all {
		switch {
		case m.InProposedChange:
		case podTemplate(m.Object) != nil || m.Kind == "PodDisruptionBudget":
			names = append(names, m.name)
		default:
			others = append(others, strings.Replace(m.name, "//", "/", 1))
		}
	}
	names = append(names, others...)
	return noteListingNames("Like kubectl apply, the check deletes nothing, so what the change leaves out stays as it is: %s.", names)
}

// leftOutAutoscalerNote names the HorizontalPodAutoscalers of the old manifests that the change leaves out although it contains their
// workload. That is how a chart turns off autoscaling.
func (c *checker) leftOutAutoscalerNote() []string {
	var names []string
	for _, m := range c.manifests.all {
		autoscaler, isAutoscaler := m.Object.(*autoscalingv2.HorizontalPodAutoscaler)
		if !isAutoscaler || m.InProposedChange {
			continue
		}
		target := autoscaler.Spec.ScaleTargetRef
		if workload := c.manifests.definitionOf(objectName(target.Kind, m.Namespace, target.Name)); workload != nil && workload.InProposedChange {
			names = append(names, whatif.ShortName(m.name))
		}
	}
	return noteListingNames("The HorizontalPodAutoscaler %s is not in the change, but still overrides its workload's replicas here. "+
		"If it is to be deleted, examine the new manifests alone.", names)
}

// unevaluatedChangeNotice names the custom resources that the change creates or alters, and that would scale, evict or refuse pods.
// Dumps usually lack custom resources, so one counts as new only if there are old manifests to compare with.
func (c *checker) unevaluatedChangeNotice() []string {
	hasOldManifests := c.hasOriginalCluster() && len(c.original.cluster.Copy.Objects()) > 0
	var names []string
	for _, m := range c.manifests.all {
		custom, isCustom := m.Object.(*unstructured.Unstructured)
		if isCustom && m.changed && (m.Previous != nil || hasOldManifests) && affectsPods(custom.GroupVersionKind().GroupKind()) {
			names = append(names, strings.Replace(m.name, "//", "/", 1))
		}
	}
	return noteListingNames("the change to %s is not evaluated, because no autoscaler or policy engine acts on custom resources here", names)
}

// affectsPods reports whether a kind of custom resource belongs to a well-known autoscaler or policy engine.
func affectsPods(kind schema.GroupKind) bool {
	isPolicy := strings.HasSuffix(kind.Group, "kyverno.io") || strings.HasSuffix(kind.Group, ".gatekeeper.sh") || kind.Group == "policies.kubewarden.io"
	return isPolicy || dump.AutomationOfKind(kind) != ""
}

// noteListingNames returns one sentence, made by substituting a list of the names for the %s in format. It returns nil if there are no names.
func noteListingNames(format string, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf(format, layout.JoinTruncatedList(names, maxNamesPerSentence))}
}

func appendMissing[T comparable](list []T, element T) []T {
	if slices.Contains(list, element) {
		return list
	}
	return append(list, element)
}
