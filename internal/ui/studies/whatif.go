package studies

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"ksim/internal/plan/change"
	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// WhatifOptions holds the options of `ksim whatif`.
type WhatifOptions struct {
	Filename, Lose, Drain, Add, Require, Ignore []string
	Context                                     string // the kubeconfig context of a live cluster
	// The value of --nodes: the synthetic nodes to create for the manifests, as ZONESxNODES, such as 3x2.
	MadeUpNodes string
	Change      []string      // files with the manifests of a change
	For         time.Duration // how long to run after each loss, or how long each upgrade takes
	Output      cli.EnumFlagValue
	Save        cli.OutputFile
	Maintenance bool
	Batch       batch.Options `text:"-"`
	cli.StrictOption

	filesDigest, changeDigest string // hashes of the files of -f and --change, as they were read
}

// DefaultObservationTime is how long a run continues after a loss, unless --for is given.
const DefaultObservationTime = 10 * time.Minute

// Do simulates the user's cluster, takes down or drains parts of it, each in a separate run, and reports the impact.
func (o *WhatifOptions) Do(s *cli.Streams, _ []string) error {
	replaceDashWithStdinPath(o.Filename)
	replaceDashWithStdinPath(o.Change)
	if o.Batch.Shard == "" { // A shard does not write the file, and may run on another machine.
		if err := o.Save.CheckSafeToWrite([]cli.ScenarioInput{{Files: slices.Concat(o.Filename, o.Change)}}); err != nil {
			return err
		}
	}
	if err := o.validate(); err != nil {
		return err
	}
	required, err := o.requirements()
	if err != nil {
		return err
	}
	if err := o.readLiveCluster(s); err != nil {
		return err
	}
	cli.NewExecutor(s) // NewExecutor starts enforcing the memory budget, which must also cover loading.
	stopProgress := s.ShowLoading(o.Filename)
	original, err := o.readCopy()
	stopProgress()
	if err != nil {
		return err
	}
	c, err := o.applyChange(original)
	if err != nil {
		return err
	}
	if o.For, err = change.ObservationTime(c, o.For); err != nil {
		return err
	}
	selection := &caseSelection{}
	if selection.cases, selection.untried, err = o.disruptionsToSimulate(original, c); err != nil {
		return err
	}
	files := slices.Concat(o.Filename, o.Change)
	runs, err := o.startRuns(s, files)
	if err != nil {
		return err
	}
	defer runs.PrintSummary()
	baselines, err := runs.Baselines(change.ExaminedClusterVersion(c))
	if err != nil {
		return baselineError(err)
	}
	b := baselines[0]
	if err := b.Ignore(o.Ignore); err != nil {
		return fmt.Errorf("--ignore: %w", err)
	}
	weakNodes := sync.OnceValues(func() (*whatif.WeakNodes, error) { return runs.WeakNodes(change.ExaminedClusterVersion(c), b) })
	if err := o.addRiskyCases(selection, c, required, weakNodes); err != nil {
		return err
	}
	if err := o.checkRequirementsCanFail(required, b, selection.cases); err != nil {
		return err
	}
	warnAboutIgnoredNames(s, required, b)
	events, skipped, err := o.withoutHarmlessCases(selection.cases, weakNodes)
	if err != nil {
		return err
	}
	measured, err := o.lossesToMeasure(c, events, required)
	if err != nil {
		return err
	}
	release := runs.StopGracefully()
	defer release()
	report, err := o.simulateForReport(runs, c, b, files, events, measured)
	if runs.StopReason() != nil && report != nil {
		return runs.ReportPartial(o.Output, o.partialResult(report, len(events)), err)
	}
	if err != nil {
		return err
	}
	report.Untried = selection.untried
	report.Unmodeled = append(report.Unmodeled, o.untriedNotices(selection, b)...)
	report.Verdict = strings.Join(verdictSentences(report), " ")
	report.FailedRequirements = failedRequirements(required, report)
	if !o.reportsFindings() {
		return o.writeResults(s, c, report)
	}
	result, err := o.findings(runs, original, c, files, report, skipped)
	if runs.StopReason() != nil {
		return runs.ReportPartial(o.Output, o.partialResult(report, len(events)), err)
	}
	if err != nil {
		return err
	}
	return o.writeFindings(s, c, result, report)
}

// stdinPath is the file name that stands for "-".
const stdinPath = "/dev/stdin"

// replaceDashWithStdinPath replaces "-" with stdinPath.
func replaceDashWithStdinPath(files []string) {
	for i, file := range files {
		if file == "-" {
			files[i] = stdinPath
		}
	}
}

// baselineError classifies the error of a baseline run, which is a run without any failure. A mistake in the user's files
// is returned as it is, and anything else as an internal error.
func baselineError(err error) error {
	var badAnnotation *whatif.AnnotationError
	var rejected *runner.ManifestsRejectedError
	switch {
	case errors.As(err, &badAnnotation):
		return badAnnotation
	case errors.As(err, &rejected):
		return rejected
	}
	return cli.InternalError(err)
}

// simulateForReport simulates the disruptions and, with --maintenance, the upgrade of the nodes one after another. files names the
// input files, for the commands in the report that reproduce the runs. measured lists the losses that get a capacity analysis.
// The report has no verdict yet. If runs fail or are stopped, it is returned with the finished cases, together with the error.
func (o *WhatifOptions) simulateForReport(runs *whatifRuns, c *scenario.ClusterCopy, b *whatif.Baseline, files []string,
	events, measured []whatif.Disruption) (*whatif.Report, error) {
	d := c.Dump
	enlarged, err := o.withAddedNodes(c)
	if err != nil {
		return nil, err
	}
	report := &whatif.Report{Baseline: *b, Automation: c.Automation(), FailedRequirements: []whatif.FailedRequirement{},
		Objects: d.ObjectCount, Nodes: d.Nodes(), AddedNodes: enlarged.Dump.Nodes() - d.Nodes()}
	report.Cases, err = o.runDisruptions(runs, c, b, files, events, measured)
	if slices.ContainsFunc(events, func(e whatif.Disruption) bool { return e.Action == "drain" }) {
		report.Assumed = append(slices.Clip(report.Assumed), "a drain also removes pods that have emptyDir data or no controller, "+
			"as with kubectl drain"+strings.TrimSuffix(d.DrainFlags(), " --timeout="))
	}
	if o.Maintenance && d.FlagToKeepGuardPods() != "" {
		report.Assumed = append(slices.Clip(report.Assumed), "OpenShift's guard pods do not delay the plan: the simulated drains leave them in "+
			"place, because nothing would create them again in the copy")
	}
	report.Assumed = append(slices.Clip(report.Assumed), evictionOrderAssumptions(report.Cases)...)
	report.Unmodeled = collectNotices(d, b, report.Cases)
	if err != nil {
		return report, err
	}
	if o.Maintenance {
		if report.Plan, err = runs.maintenancePlan(c, b, report.Cases); err != nil {
			return report, cli.InternalError(err)
		}
		report.Assumed = whatif.MaintenanceAssumptions(c, report.Assumed)
		if len(report.Plan.First) > 0 && !d.Release().Kubectl.WaitForJSONPath { // the newest feature that a plan uses
			report.Assumed = append(slices.Clip(report.Assumed), "the commands of the plan are run with kubectl v1.23 or later; "+
				"the kubectl of this cluster's release may lack some of them")
		}
		report.Unmodeled = append(report.Unmodeled, maintenanceNotices(report.Plan)...)
	}
	return report, nil
}

// evictionOrderAssumptions says how much the results depend on the order in which lost nodes happened to be tainted.
func evictionOrderAssumptions(cases []*whatif.DisruptionResult) []string {
	const negligibleSpread = 15 // seconds; the time until a lost node is noticed varies by as much
	var widest, incomplete *whatif.DisruptionResult
	for _, c := range cases {
		switch order := c.EvictionOrder; {
		case len(c.Workloads) == 0:
		case order.Incomplete:
			incomplete = cmp.Or(incomplete, c)
		case order.Spread > negligibleSpread && (widest == nil || order.Spread > widest.EvictionOrder.Spread):
			widest = c
		}
	}
	var effects []string
	if widest != nil {
		effects = append(effects, fmt.Sprintf("Without %s, a pod may be replaced up to %s sooner or later than shown", widest.Lost,
			describeOutageDuration(widest.EvictionOrder.Spread, false)))
	}
	if incomplete != nil {
		effects = append(effects, fmt.Sprintf("Without %s, only some get their turn during the run, and it is luck which", incomplete.Lost))
	}
	if effects == nil {
		return nil
	}
	return []string{"lost nodes wait in line for eviction, in one of many possible orders. " + strings.Join(effects, ". ")}
}

// writeResults prints the report, and writes its maintenance plan to the --save file. It returns ExitFailed if a --require condition is not
// met, or could not be checked for some workload.
func (o *WhatifOptions) writeResults(s *cli.Streams, c *scenario.ClusterCopy, report *whatif.Report) error {
	var unsaved error
	if report.Plan != nil {
		unsaved = o.Save.Write([]byte(report.Plan.Scenario))
	}
	failures := describeFailedRequirements(report)
	if unwaived := describeUnexaminedWorkloads(&report.Baseline); unwaived != "" && len(o.Require) > 0 {
		failures = append(failures, unwaived)
	}
	var err error
	switch o.Output {
	case "json":
		err = cli.WriteJSON(s.Out, report)
	case "html":
		err = o.writeHTML(s.Out, c, report, failures)
	default:
		text := whatifText{WhatifOptions: o, Report: report}
		err = text.write(layout.Page{Writer: s.Out, Width: max(s.Style("auto").Width, 60)})
	}
	if err := cmp.Or(err, unsaved); err != nil {
		return err
	}
	for _, failure := range failures {
		s.PrintNote("%s", failure)
	}
	if len(failures) > 0 {
		return cli.ExitStatus(cli.ExitFailed)
	}
	notices := slices.Clone(report.Unmodeled)
	for _, file := range report.SkippedFiles {
		if !slices.Contains(report.Ignored, file.Name) {
			notices = append(notices, runner.Notice{What: file.Name + " is skipped"})
		}
	}
	return o.CheckNotices(notices)
}

// maintenanceNotices returns notices about the assumptions behind a maintenance plan that may not hold in a real cluster.
func maintenanceNotices(p *whatif.MaintenancePlan) []runner.Notice {
	if len(p.ReplacedFailingPods) == 0 {
		return nil
	}
	return []runner.Notice{{
		What:       fmt.Sprintf("the replacements of failing pods (%s) become ready in the copy", layout.JoinTruncatedList(p.ReplacedFailingPods, 4)),
		RealEffect: "they may fail in the same way, so that later drains are blocked or cause an outage",
	}}
}

// collectNotices lists where the results may differ from the real cluster.
func collectNotices(d *dump.Dump, b *whatif.Baseline, cases []*whatif.DisruptionResult) []runner.Notice {
	var all []runner.Notice
	for _, note := range slices.Concat(d.NotModelled, notReadyNotes(b)) {
		all = append(all, runner.Notice{What: note})
	}
	all = append(all, b.Notices...)
	for _, c := range cases {
		all = append(all, c.Unmodeled...)
	}
	return runner.MergeNotices(all)
}

// validate checks the flags.
func (o *WhatifOptions) validate() error {
	// The limits of --for; the first two apply with --maintenance. They are heuristics: no real upgrade of a node is faster,
	// and a scenario step may last at most an hour.
	const shortestUpgrade, longestUpgrade, longest = 2 * time.Minute, 30 * time.Minute, scenario.MaxDuration - time.Hour
	if err := o.validateChange(); err != nil {
		return err
	}
	if len(o.Filename) == 0 && len(o.Change) == 0 && o.Context == "" {
		return fmt.Errorf("-f is missing: want a file with %s", dumpCommandHint)
	}
	if o.For > longest {
		return fmt.Errorf("--for: %s, want at most %s", o.For, scenario.FormatDuration(longest))
	}
	if !o.Maintenance && o.Save.Path != "" {
		return errors.New("--save: requires --maintenance")
	}
	if o.Maintenance && o.Output == "html" {
		return errors.New("--output: the plan of --maintenance has no html; want table or json")
	}
	if o.Maintenance && len(o.Lose) > 0 {
		return errors.New("--lose: nothing is lost with --maintenance; --drain names the nodes of the plan")
	}
	if o.Maintenance && len(o.Add) > 0 {
		return errors.New("--add: no nodes are added with --maintenance")
	}
	if o.Maintenance && (o.For < shortestUpgrade || o.For > longestUpgrade) {
		return fmt.Errorf("--for: %s, want %s to %s with --maintenance", o.For, scenario.FormatDuration(shortestUpgrade),
			scenario.FormatDuration(longestUpgrade))
	}
	if o.For < time.Second { // a shorter outage could be rounded down to zero
		return fmt.Errorf("--for: %s, want at least 1s", o.For)
	}
	for _, file := range o.Filename {
		if o.Save.Path != "" && filepath.Dir(file) != filepath.Dir(o.Save.Path) {
			return fmt.Errorf("--save: the plan reads %s again; save it in the same folder", file)
		}
	}
	return nil
}

const dumpCommandHint = "the output of kubectl get nodes,pods,deployments,... -A -o yaml"

// readCopy loads the state of the real cluster and the manifests to apply to it.
func (o *WhatifOptions) readCopy() (*scenario.ClusterCopy, error) {
	var files []scenario.Source
	for _, word := range o.Filename {
		from, err := cli.ReadFile(word, dumpCommandHint)
		if err != nil {
			return nil, err
		}
		files = append(files, from)
	}
	o.filesDigest = digestOfFiles(files)
	return scenario.NewClusterCopy(files, scenario.CopyOptions{Nodes: o.MadeUpNodes, ParallelFor: cli.ParallelFor})
}

// disruptionsToSimulate returns the losses and drains to simulate: those that the user names, or else all relevant ones. untried
// holds those that are left out because the cluster is large. original is the cluster c without --change.
func (o *WhatifOptions) disruptionsToSimulate(original, c *scenario.ClusterCopy) (list []whatif.Disruption, untried whatif.Untried, err error) {
	enlarged, err := o.withAddedNodes(c)
	if err != nil {
		return nil, untried, err
	}
	d := enlarged.Dump
	for _, word := range o.Lose {
		list = append(list, whatif.Disruption{Action: "lose", Target: word})
	}
	for _, word := range o.Drain {
		if !strings.HasPrefix(word, "node/") || strings.Contains(word, ",") {
			return nil, untried, fmt.Errorf("--drain: %q, want node/NAME", word)
		}
		list = append(list, whatif.Disruption{Action: "drain", Target: word})
	}
	for i, e := range list {
		if slices.Contains(list[:i], e) {
			return nil, untried, fmt.Errorf("--%s: %s is given twice", e.Action, e.Target)
		}
		_, err := d.ResolveFaultTarget(e.Target)
		if err != nil {
			return nil, untried, fmt.Errorf("--%s: %v", e.Action, err)
		}
	}
	switch {
	case list != nil:
		return list, untried, nil
	case o.Maintenance:
		return whatif.MaintenanceDrains(enlarged)
	}
	if o.reportsFindings() {
		return o.disruptionsForFindings(original, c)
	}
	return o.relevantDisruptions(c)
}

// withAddedNodes returns a copy of the cluster that includes the nodes from --add. The copy is used only to select and count nodes:
// simulations take the original cluster, and get the added nodes as a parameter.
func (o *WhatifOptions) withAddedNodes(c *scenario.ClusterCopy) (*scenario.ClusterCopy, error) {
	d, err := c.Dump.WithAddedNodes(strings.Join(o.Add, ","))
	if err != nil {
		return nil, fmt.Errorf("--add: %w", err)
	}
	enlarged := *c
	enlarged.Dump = d
	return &enlarged, nil
}

// relevantDisruptions calls whatif.Disruptions on the cluster including the nodes from --add, since those can host pods like any other
// node.
func (o *WhatifOptions) relevantDisruptions(c *scenario.ClusterCopy) (all []whatif.Disruption, untried whatif.Untried, err error) {
	enlarged, err := o.withAddedNodes(c)
	if err != nil {
		return nil, untried, err
	}
	return whatif.Disruptions(enlarged)
}

// lossesToMeasure returns the losses that get a capacity analysis, which takes further runs. These are the rows of the capacity table, if
// the output or a requirement needs that table, and any other loss for which a requirement depends on the capacity.
func (o *WhatifOptions) lossesToMeasure(c *scenario.ClusterCopy, events []whatif.Disruption,
	required []*disruptionRequirement) ([]whatif.Disruption, error) {
	if o.reportsFindings() && !slices.ContainsFunc(required, readsCapacity) {
		return nil, nil
	}
	rows := o.Lose
	if rows == nil {
		enlarged, err := o.withAddedNodes(c)
		if err != nil {
			return nil, err
		}
		rows = whatif.WorstCaseFailureTargets(enlarged.Dump)
	}
	var measured []whatif.Disruption
	for _, e := range events {
		if e.Action == "lose" && (slices.Contains(rows, e.Target) || needCapacityAfter(required, e)) {
			measured = append(measured, e)
		}
	}
	return measured, nil
}

// runDisruptions simulates each loss or drain in a separate run, and returns the finished cases, worst first. With --shard, it
// simulates only the runs assigned to this shard, and returns batch.ErrNoReport.
func (o *WhatifOptions) runDisruptions(runs *whatifRuns, cluster *scenario.ClusterCopy, b *whatif.Baseline, files []string,
	events, measured []whatif.Disruption) ([]*whatif.DisruptionResult, error) {
	var identities []batch.RunIdentity
	for _, e := range events {
		purpose := "for the report"
		if slices.Contains(measured, e) {
			purpose = "with the capacity"
		}
		identities = append(identities, runs.caseIdentity(change.ExaminedClusterVersion(cluster), e, purpose))
	}
	simulate := func(i int) (*whatif.DisruptionResult, error) {
		e, simulateCase := events[i], whatif.Simulate
		if slices.Contains(measured, e) {
			simulateCase = whatif.MeasureCapacity
		}
		e.AddNodes = runs.addNodes
		onProgress, done := runs.TrackRun(scenario.DumpScenarioFaultTime + o.For)
		defer done()
		c, err := simulateCase(cluster, b, e, o.For, onProgress)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", whatifCommand(cluster, files, e, o.For), err)
		}
		// The commands must run for long enough to show every outage of the result, and the end of a drain.
		_, late := c.ObservedLonger()
		length := max(o.For, roundUpToMinutes(max(late.Seconds(), c.DrainSeconds)))
		c.Run = whatifCommand(cluster, files, e, length)
		for j := range c.Reruns {
			again := e
			again.PlaceOnFailingNodes = c.Reruns[j].PlaceOnFailingNodes
			c.Reruns[j].Run = whatifCommand(cluster, files, again, length)
		}
		if c.Capacity != nil {
			e.AddNodes = whatif.FormatNodeAdditions(e.AddNodes, c.Capacity.NodesToAdd)
			c.Capacity.Run = whatifCommand(cluster, files, e, max(o.For, roundUpToMinutes(c.Capacity.SecondsUntilStable)))
		}
		return c, nil
	}
	if runs.IsShard() {
		if err := batch.SimulateShardRuns(runs.Batch, "losses and drains", identities, simulate); err != nil {
			return nil, cli.InternalError(err)
		}
		return nil, runs.EndShard()
	}
	cases, err := batch.LoadOrSimulate(runs.Batch, "losses and drains", identities, simulate)
	cases = batch.NonNilResults(cases)
	whatif.SortWorstFirst(cases)
	return cases, cli.InternalError(err)
}

func roundUpToMinutes(seconds float64) time.Duration {
	return time.Duration(math.Ceil(seconds/60)) * time.Minute
}

// whatifCommand returns the command line that simulates an event and then continues for the given duration.
func whatifCommand(c *scenario.ClusterCopy, files []string, e whatif.Disruption, duration time.Duration) string {
	var set []string
	if c.Nodes != "" {
		set = append(set, "nodes="+c.Nodes)
	}
	if e.Action != "" {
		set = append(set, e.Action+"="+e.Target)
	}
	if e.PlaceOnFailingNodes != "" {
		set = append(set, "placeOnly="+e.PlaceOnFailingNodes)
	}
	if e.AddNodes != "" {
		set = append(set, "add="+e.AddNodes)
	}
	if duration != DefaultObservationTime {
		set = append(set, "for="+scenario.FormatDuration(duration))
	}
	return formatRunCommand(files, set)
}

// notReadyNotes describes the pods that are Ready in the real cluster but not in the simulation.
func notReadyNotes(b *whatif.Baseline) []string {
	if len(b.NotReadyPods) == 0 {
		return nil
	}
	var names []string
	for _, pod := range b.NotReadyPods {
		names = append(names, pod.Pod)
	}
	return []string{fmt.Sprintf("pods that are Ready in the real cluster (%s) do not become Ready in the copy, and so "+
		"do not count. The first one: %s", layout.JoinTruncatedList(names, 4), b.NotReadyPods[0].Why)}
}
