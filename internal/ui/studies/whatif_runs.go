package studies

import (
	"fmt"
	"strings"
	"time"

	"ksim/internal/plan/change"
	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// whatifRuns simulates the runs for ksim whatif, or loads their results from the folder of --results. It implements change.Simulator.
type whatifRuns struct {
	*batch.Batch
	inputDigest string // a hash of the input files and of the values of --nodes and --add
	addNodes    string // the values of --add, joined with commas
	observeFor  time.Duration
}

// startRuns applies --results, --shard and --kubernetes-job, and returns the whatifRuns for this command. It must be
// called after all files have been read.
func (o *WhatifOptions) startRuns(s *cli.Streams, files []string) (*whatifRuns, error) {
	b, err := o.Batch.Start(cli.NewExecutor(s), func() []string { return files })
	if err != nil {
		return nil, err
	}
	r := &whatifRuns{Batch: b, addNodes: strings.Join(o.Add, ","), observeFor: o.For}
	// A result has commands that repeat it, and these name the files as the user has spelled them.
	r.inputDigest = batch.Digest(o.filesDigest, o.changeDigest, o.MadeUpNodes, r.addNodes, batch.Digest(files...))
	return r, nil
}

// runIdentity returns the key under which the result of a run is stored. c is the cluster before or after a change, and what
// describes the run.
func (r *whatifRuns) runIdentity(c change.ClusterVersion, what string) batch.RunIdentity {
	return batch.RunIdentity{Name: fmt.Sprintf("ksim whatif --for %s, %s: %s", scenario.FormatDuration(r.observeFor), c.Version, what),
		InputDigest: r.inputDigest}
}

// caseIdentity returns the key under which the result of a simulated loss or drain is stored.
func (r *whatifRuns) caseIdentity(c change.ClusterVersion, e whatif.Disruption, purpose string) batch.RunIdentity {
	what := e.Action + " " + e.Target
	if e.EvictAtOnce {
		what += ", evicting at once"
	}
	return r.runIdentity(c, what+", "+purpose)
}

// Baselines simulates each cluster without any failure, as a reference for the runs with failures.
func (r *whatifRuns) Baselines(clusters ...change.ClusterVersion) ([]*whatif.Baseline, error) {
	var runs []batch.RunIdentity
	for _, c := range clusters {
		runs = append(runs, r.runIdentity(c, "no loss"))
	}
	stored, err := batch.LoadOrSimulate(r.Batch, "running the cluster without a loss", runs, func(i int) (*whatif.StoredBaseline, error) {
		b, err := whatif.RunBaseline(clusters[i].Copy, r.addNodes, r.observeFor, r.OnProgress)
		if err != nil {
			return nil, err
		}
		return b.Stored(), nil
	})
	if err != nil {
		return nil, err
	}
	var baselines []*whatif.Baseline
	for _, s := range stored {
		baselines = append(baselines, s.Baseline())
	}
	return baselines, nil
}

// WeakNodes finds the workers whose loss or drain can do harm.
func (r *whatifRuns) WeakNodes(c change.ClusterVersion, b *whatif.Baseline) (*whatif.WeakNodes, error) {
	return whatif.FindWeakNodes(c.Copy, b, r.addNodes, r.OnProgress,
		func(n int, place func(i int) (*whatif.WorkloadsAtRisk, error)) ([]*whatif.WorkloadsAtRisk, error) {
			var runs []batch.RunIdentity
			for i := range n {
				runs = append(runs, r.runIdentity(c, fmt.Sprintf("placement %d of %d", i+1, n)))
			}
			return batch.LoadOrSimulate(r.Batch, "runs that place the pods", runs, place)
		})
}

// Cases simulates the given losses and drains on a cluster, so that package change can compare the results before and after a change.
func (r *whatifRuns) Cases(c change.ClusterVersion, b *whatif.Baseline, cases []whatif.Disruption) ([]*whatif.DisruptionResult, error) {
	var runs []batch.RunIdentity
	for _, e := range cases {
		runs = append(runs, r.caseIdentity(c, e, "to compare with"))
	}
	return batch.LoadOrSimulate(r.Batch, "runs to compare with", runs, func(i int) (*whatif.DisruptionResult, error) {
		e := cases[i]
		e.AddNodes = r.addNodes
		onProgress, done := r.TrackRun(scenario.DumpScenarioFaultTime + r.observeFor)
		defer done()
		return whatif.Simulate(c.Copy, b, e, r.observeFor, onProgress)
	})
}

// maintenancePlan plans and simulates a rolling upgrade. cases holds the result of draining each node that is to be upgraded.
func (r *whatifRuns) maintenancePlan(c *scenario.ClusterCopy, b *whatif.Baseline,
	cases []*whatif.DisruptionResult) (*whatif.MaintenancePlan, error) {
	what := "the maintenance of"
	for _, drain := range cases {
		what += " " + drain.DrainedNode
	}
	runs := []batch.RunIdentity{r.runIdentity(change.ExaminedClusterVersion(c), what)}
	plans, err := batch.LoadOrSimulate(r.Batch, "simulating the whole plan", runs, func(int) (*whatif.MaintenancePlan, error) {
		return whatif.PlanMaintenance(c, b, cases, r.observeFor, r.OnProgress)
	})
	return plans[0], err
}
