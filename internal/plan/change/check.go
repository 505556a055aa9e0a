// Package change reports what a change to a cluster's manifests makes worse.
//
// The caller simulates losses and drains ("cases") of the changed cluster with package whatif. Check simulates the same cases without
// the change, as far as that is needed, and compares the worst result for each workload and kind of case. If there is no change,
// Weaknesses reports the cluster's existing problems in the same form. A Result can be written as text, Markdown or SARIF.
//
// As with kubectl apply, a change deletes nothing. Start reading at Check.
package change

import (
	"fmt"
	"slices"
	"time"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
)

// Options configures how a check simulates disruptions and reports its findings.
type Options struct {
	ObserveFor time.Duration // how long each run continues after its loss or drain
	// RequireAll makes the check fail for every workload that could not be examined, even if the change does not touch it. Workloads
	// that were excluded with --ignore are exempt.
	RequireAll bool
	// Strict makes the check fail for every input that is not modelled, and for every skipped file that --ignore does not waive.
	Strict bool
	// Skipped lists the disruptions that the whatif report omits because they cannot harm the changed cluster.
	Skipped []whatif.Disruption
	// RequirementOnlyResults lists the disruptions that were simulated only to evaluate --require. They produce no findings.
	RequirementOnlyResults []*whatif.DisruptionResult
	// Command returns the ksim command line that simulates a disruption or, for the zero Disruption, the undisturbed cluster. It is used for
	// findings that do not come from a simulated loss or drain.
	Command func(whatif.Disruption) string

	Simulator Simulator
}

// Simulator runs the simulations that a check needs, possibly in parallel. Its methods correspond to whatif.RunBaseline,
// whatif.FindWeakNodes and whatif.Simulate.
type Simulator interface {
	Baselines(clusters ...ClusterVersion) ([]*whatif.Baseline, error)
	WeakNodes(c ClusterVersion, b *whatif.Baseline) (*whatif.WeakNodes, error)
	Cases(c ClusterVersion, b *whatif.Baseline, cases []whatif.Disruption) ([]*whatif.DisruptionResult, error)
}

// ClusterVersion is one version of the simulated cluster, such as the one before or the one after the change.
type ClusterVersion struct {
	Copy    *scenario.ClusterCopy
	Version string // a label that is unique within one check, such as "before the change"
}

// ExaminedClusterVersion wraps c as the version of the cluster that the whatif report describes. With --change, that is the changed cluster.
func ExaminedClusterVersion(c *scenario.ClusterCopy) ClusterVersion {
	return ClusterVersion{Copy: c, Version: "as given"}
}

// clusterVariant is one version of the cluster, before or after the change, together with the results of the disruptions simulated on it.
type clusterVariant struct {
	cluster  ClusterVersion
	baseline *whatif.Baseline
	results  map[whatif.Disruption]*whatif.DisruptionResult
}

func newClusterVariant(cluster ClusterVersion) *clusterVariant {
	return &clusterVariant{cluster: cluster, results: map[whatif.Disruption]*whatif.DisruptionResult{}}
}

// checker compares a cluster before and after a change.
type checker struct {
	Options
	manifests       *manifests
	report          *whatif.Report             // the whatif report for the changed cluster
	comparedResults []*whatif.DisruptionResult // the disruptions whose results are compared before and after the change
	disruptions     []whatif.Disruption        // the disruptions in comparedResults, plus those in Options.Skipped

	changed, original *clusterVariant
	// variantsBeforeChange holds the versions of the cluster without the change. An outage or blocked drain that occurs in any of them is not
	// blamed on the change. The last one is the original cluster. If the change replaces pods, there is also the original cluster after a
	// rollout restart of the same workloads, because a mere restart could have placed the pods just as badly.
	variantsBeforeChange []*clusterVariant
}

// Check returns what became worse from original to changed. changed must be the result of original.WithChange, and report must hold the
// simulated losses and drains of changed. No findings are returned for the workloads in report.Ignored.
func Check(original, changed *scenario.ClusterCopy, report *whatif.Report, o Options) (*Result, error) {
	c := newChecker(changed, report, o)
	if err := c.runBaselines(original); err != nil {
		return nil, err
	}
	if err := c.runCasesBeforeChange(); err != nil {
		return nil, err
	}
	found, err := c.withoutEffectsOfEvictionOrder(c.regressions())
	if err != nil {
		return nil, err
	}
	hidden, err := c.regressionsHiddenByEvictionQueue(found)
	if err != nil {
		return nil, err
	}
	return c.result(append(found, hidden...)), nil
}

// Weaknesses reports a cluster's existing problems, such as outages and blocked drains, when there is no change to compare. The result is
// what Check would find if every workload were new. It does not use o.Simulator.
func Weaknesses(cluster *scenario.ClusterCopy, report *whatif.Report, o Options) *Result {
	c := newChecker(cluster, report, o)
	return c.result(c.regressions())
}

func newChecker(cluster *scenario.ClusterCopy, report *whatif.Report, o Options) *checker {
	c := &checker{Options: o, manifests: newManifests(cluster), report: report, changed: newClusterVariant(ExaminedClusterVersion(cluster))}
	c.changed.baseline = &report.Baseline
	c.comparedResults = filter(report.Cases, func(result *whatif.DisruptionResult) bool { return !slices.Contains(o.RequirementOnlyResults, result) })
	for _, result := range c.comparedResults {
		c.disruptions = append(c.disruptions, disruptionOf(result))
	}
	c.disruptions = append(c.disruptions, o.Skipped...)
	return c
}

// hasOriginalCluster reports whether there is a cluster from before a change to compare with.
func (c *checker) hasOriginalCluster() bool { return c.original != nil }

// runBaselines builds the versions of the cluster from before the change, and simulates each without any disruption.
func (c *checker) runBaselines(original *scenario.ClusterCopy) error {
	restarts, err := c.manifests.rolloutRestartManifests()
	if err != nil {
		return err
	}
	if len(restarts) > 0 {
		restarted, err := original.WithChange([]scenario.Source{{Name: "restart", Data: restarts}})
		if err != nil {
			return fmt.Errorf("restarting the workloads as they were before the change: %w", err)
		}
		c.variantsBeforeChange = append(c.variantsBeforeChange,
			newClusterVariant(ClusterVersion{Copy: restarted, Version: "before the change, restarted"}))
	}
	c.original = newClusterVariant(ClusterVersion{Copy: original, Version: "before the change"})
	c.variantsBeforeChange = append(c.variantsBeforeChange, c.original)
	var clusters []ClusterVersion
	for _, v := range c.variantsBeforeChange {
		clusters = append(clusters, v.cluster)
	}
	baselines, err := c.Simulator.Baselines(clusters...)
	if err != nil {
		return err
	}
	for i, v := range c.variantsBeforeChange {
		v.baseline = baselines[i]
		v.baseline.AdoptInferredQuorums(c.changed.baseline)
	}
	return nil
}

// runCasesBeforeChange simulates disruptions of the cluster without the change, but only as many as it takes to confirm or rule out each
// regression. It starts with the worst disruption of each suspected regression, because that usually shows that the weakness already
// existed. Further disruptions are simulated only for the regressions that remain.
func (c *checker) runCasesBeforeChange() error {
	for i, v := range c.variantsBeforeChange {
		var likely []whatif.Disruption
		if i == 0 {
			// Simulate one disruption of each kind even if nothing regressed, so that improvementNote can detect most improvements.
			likely = c.firstCaseOfEachKind()
		}
		for _, r := range c.regressions() {
			likely = append(likely, disruptionOf(r.worstCase()))
		}
		if err := c.run(v, likely); err != nil {
			return err
		}
		if err := c.runRemainingCases(v); err != nil {
			return err
		}
	}
	return nil
}

// runRemainingCases simulates on v, a cluster from before the change, every disruption that could show that one of the remaining
// regressions already existed there.
func (c *checker) runRemainingCases(v *clusterVariant) error {
	existing := v.baseline.WorkloadNames()
	remaining := filter(c.regressions(), func(r regression) bool { return slices.Contains(existing, r.workload) })
	if len(remaining) == 0 {
		return nil
	}
	weak, err := c.Simulator.WeakNodes(v.cluster, v.baseline)
	if err != nil {
		return err
	}
	var cases []whatif.Disruption
	for _, r := range remaining {
		cases = append(cases, filter(c.casesOfKind(r.kind), func(e whatif.Disruption) bool { return weak.CanHarm(e, r.workload) })...)
	}
	return c.run(v, cases)
}

func (c *checker) casesOfKind(kind caseKind) []whatif.Disruption {
	return filter(c.disruptions, func(e whatif.Disruption) bool { return kindOf(e) == kind })
}

func (c *checker) firstCaseOfEachKind() []whatif.Disruption {
	return filter(c.disruptions, func(e whatif.Disruption) bool { return e == c.casesOfKind(kindOf(e))[0] })
}

// run simulates those of the given disruptions for which v has no result yet.
func (c *checker) run(v *clusterVariant, cases []whatif.Disruption) error {
	var missing []whatif.Disruption
	for _, e := range cases {
		if v.results[e] == nil && !slices.Contains(missing, e) {
			missing = append(missing, e)
		}
	}
	results, err := c.Simulator.Cases(v.cluster, v.baseline, missing)
	if err != nil {
		return err
	}
	for i, e := range missing {
		v.results[e] = results[i]
	}
	return nil
}

// exposuresIn collects the outages and blocked drains that the given disruptions cause in any of the given versions of the cluster.
// Disruptions that have not been simulated yet are skipped.
func exposuresIn(cases []whatif.Disruption, variants ...*clusterVariant) exposures {
	var results []*whatif.DisruptionResult
	for _, v := range variants {
		for _, e := range cases {
			if result := v.results[e]; result != nil {
				results = append(results, result)
			}
		}
	}
	return exposuresOf(results)
}

// regressions returns the ways in which the changed cluster does worse than the unchanged one, judging by the simulations so far. Further
// simulations may rule some of them out.
func (c *checker) regressions() []regression {
	all := regressions(c.exposuresBeforeChange(), exposuresOf(c.comparedResults))
	return filter(all, func(r regression) bool {
		// If a workload could not be examined before the change, there is no earlier outage to compare with.
		return r.rule == BlockedDrain || !c.wasNotExamined(r.workload)
	})
}

// exposuresBeforeChange returns the outages and blocked drains that are not blamed on the change. It leaves out the drains that are blocked
// only because of unready pods which a restart replaces. Such a block is temporary, and must not excuse a permanent one.
func (c *checker) exposuresBeforeChange() exposures {
	all := exposuresIn(c.disruptions, c.variantsBeforeChange...)
	if len(c.variantsBeforeChange) < 2 {
		return all
	}
	restarted := c.variantsBeforeChange[0]
	afterRestart := exposuresIn(c.disruptions, restarted)
	for key, e := range all { // any order: each entry is updated on its own
		was, is := c.original.baseline.Find(key.workload), restarted.baseline.Find(key.workload)
		if was != nil && is != nil && is.Wanted > was.Wanted {
			e.blockedEvictions = afterRestart[key].blockedEvictions
			all[key] = e
		}
	}
	return all
}

// wasNotExamined reports whether a workload existed before the change, but could not be examined.
func (c *checker) wasNotExamined(workload string) bool {
	return c.hasOriginalCluster() && containsWorkload(c.original.baseline.NotExamined, workload)
}

func containsWorkload(list []whatif.NotExamined, workload string) bool {
	return slices.ContainsFunc(list, func(w whatif.NotExamined) bool { return w.Name == workload })
}

// withoutEffectsOfEvictionOrder removes the regressions in which an outage is longer only by chance. When several nodes are lost,
// Kubernetes evicts the pods of one node every 10 s, in no particular order. So such an outage counts only if it also grows when the
// pods of all nodes are evicted at once.
func (c *checker) withoutEffectsOfEvictionOrder(found []regression) ([]regression, error) {
	isDoubtful := func(r regression) bool {
		return r.rule == LongerOutage && r.kind != caseNodeLoss && r.kind != caseDrain
	}
	before, after, err := c.exposuresWhenEvictedAtOnce(filter(found, isDoubtful))
	if err != nil {
		return nil, err
	}
	return filter(found, func(r regression) bool {
		return !isDoubtful(r) || after[r.exposureKey].worstOutage().isWorseThan(before[r.exposureKey].worstOutage())
	}), nil
}

// maxHarmlessQueueSeconds is how long lost nodes may wait in line for their eviction without using up recoveryMargin.
const maxHarmlessQueueSeconds = 120

// regressionsHiddenByEvictionQueue returns further regressions, besides those in found. In a large zone, an outage can outlast the run only
// because its node waits in line for eviction. It then looks no better than one that never ends. So if the change touches such a workload,
// or one that it needs, its outages are compared again with the pods of all nodes evicted at once.
func (c *checker) regressionsHiddenByEvictionQueue(found []regression) ([]regression, error) {
	var suspects []regression
	original, changed := exposuresIn(c.disruptions, c.variantsBeforeChange...), exposuresOf(c.comparedResults)
	for _, key := range changed.sortedKeys() {
		was, is := original[key].worstOutage(), changed[key].worstOutage()
		if !was.StillDown || !is.StillDown || slices.ContainsFunc(found, func(r regression) bool { return r.exposureKey == key }) {
			continue
		}
		queue := was.caseResult.EvictionOrder
		isTouched := c.manifests.changedObject(key.workload) != nil || slices.ContainsFunc(is.Needs, c.manifests.changesWorkloadOrPDB)
		if isTouched && (queue.Incomplete || queue.Spread > maxHarmlessQueueSeconds) {
			suspects = append(suspects, regression{exposureKey: key, rule: LongerOutage, outages: []outage{is}})
		}
	}
	before, after, err := c.exposuresWhenEvictedAtOnce(suspects)
	if err != nil {
		return nil, err
	}
	var confirmed []regression
	for _, r := range suspects {
		r.before = before[r.exposureKey].worstOutage()
		r.withoutQueue = new(after[r.exposureKey].worstOutage())
		if r.before.Down > 0 && !r.before.StillDown && r.withoutQueue.isWorseThan(r.before) {
			confirmed = append(confirmed, r)
		}
	}
	return confirmed, nil
}

// exposuresWhenEvictedAtOnce simulates all cases of the same kinds as the given regressions, before and after the change, without a limit
// on how many lost nodes are tainted per second.
func (c *checker) exposuresWhenEvictedAtOnce(of []regression) (before, after exposures, err error) {
	var cases []whatif.Disruption
	for _, r := range of {
		for _, e := range c.casesOfKind(r.kind) {
			e.EvictAtOnce = true
			cases = appendMissing(cases, e)
		}
	}
	for _, v := range append([]*clusterVariant{c.changed}, c.variantsBeforeChange...) {
		if err := c.run(v, cases); err != nil {
			return nil, nil, err
		}
	}
	return exposuresIn(cases, c.variantsBeforeChange...), exposuresIn(cases, c.changed), nil
}
