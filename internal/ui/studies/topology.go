package studies

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/version"
	"ksim/internal/plan/matrix"
	"ksim/internal/plan/outage"
	"ksim/internal/plan/review"
	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// TopologyCompareOptions holds the options of `ksim topology compare`.
type TopologyCompareOptions struct {
	WorkloadFiles []string // the user's workloads, which replace the built-in application

	// Availability adds an estimate of the minutes of downtime per year. The other fields of this block affect only that estimate.
	Availability     bool
	MaxFailures      int
	AllCombinations  bool
	TimeBudget       time.Duration
	FailureRatesFile string

	Settings []string // each entry may list several values, as in SweepOptions
	Question string
	Output   cli.EnumFlagValue
	Batch    batch.Options

	workloadsDigest string // a hash of the files of -f, as they were read

	availabilityRefused  bool // the command line has --availability=false
	reportsPartialResult bool // print the finished part if the runs are stopped; false for the comparisons of ksim site
}

// The defaults of --failures and --budget.
const (
	DefaultSimultaneousFailures = 2
	DefaultTimeBudget           = 30 * time.Second
)

// maxSimultaneousFailures is the largest value of --failures. A heuristic: four failures stop the largest topology, which has seven
// etcd members. Each additional failure takes about five times as many runs.
const maxSimultaneousFailures = 4

// eventsPerBudgetSecond converts the time in --budget to a number of simulation events, so that the output does not depend on the machine.
// It is an estimate of how many events two otherwise idle cores simulate per second.
const eventsPerBudgetSecond = 1_000_000

// maxFailureCombinations is the largest allowed number of failure combinations for a topology. A heuristic: summing that many takes
// a minute.
const maxFailureCombinations = 1_000_000

// availabilityFlags returns the flags that affect only the estimate of downtime per year. Each of them implies --availability.
func availabilityFlags() []string { return []string{"rates", "budget", "failures", "every"} }

// Do simulates the failures of each topology, and compares their impact on users.
func (o *TopologyCompareOptions) Do(s *cli.Streams, words []string) error {
	if o.MaxFailures < 1 || o.MaxFailures > maxSimultaneousFailures {
		return fmt.Errorf("--failures: %d, want 1 to %d", o.MaxFailures, maxSimultaneousFailures)
	}
	if o.TimeBudget < 0 || o.TimeBudget > 24*time.Hour {
		return fmt.Errorf("--budget: %s, want 0s to 24h", o.TimeBudget)
	}
	flags := s.Command.Flags()
	o.availabilityRefused = flags.Changed("availability") && !o.Availability
	for _, name := range availabilityFlags() {
		if !flags.Changed(name) || name == "every" && flags.Lookup(name).Value.String() == "false" {
			continue
		}
		if o.availabilityRefused {
			return fmt.Errorf("--%s affects only the estimate of downtime, so it cannot be combined with --availability=false", name)
		}
		o.Availability = true
	}
	if o.Question != "" && o.Output != "html" {
		s.PrintNote("note: --question has no effect without -o html")
	}
	o.reportsPartialResult = true
	d, err := o.compare(s, words, o.Batch.Start)
	if err != nil {
		return err
	}
	switch o.Output {
	case "json":
		if err := cli.WriteJSON(s.Out, jsonOfComparison(d)); err != nil {
			return err
		}
	case "html":
		if err := d.HTML(s.Out); err != nil {
			return err
		}
	default:
		if err := d.Text(layout.Page{Writer: s.Out, Width: s.Style("never").Width}); err != nil {
			return err
		}
	}
	if d.Review != nil && len(d.Missed) != 0 {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

// compare compares the named topologies, and simulates the runs that have no stored result. Before the first run, it calls
// start with the names of the input files to obtain the batch. With --shard, it simulates only the runs assigned to this
// shard, and returns batch.ErrNoReport. If the runs are stopped, it prints the partial result and returns the reason.
func (o *TopologyCompareOptions) compare(s *cli.Streams, words []string,
	start func(work *cli.Executor, listInputs func() []string) (*batch.Batch, error)) (*review.Document, error) {
	rates, err := readFailureRates(o.FailureRatesFile)
	if err != nil {
		return nil, err
	}
	topologies, err := o.loadTopologies(s, words)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(topologies, hasAvailabilityPolicy); i >= 0 && o.availabilityRefused {
		return nil, fmt.Errorf("%s has a policy, which needs the estimate of downtime, so it cannot be combined with --availability=false",
			topologies[i].Name)
	}
	if i := slices.IndexFunc(topologies, hasApplicationPolicy); i >= 0 && len(o.WorkloadFiles) > 0 {
		return nil, fmt.Errorf("%s: policy.app is checked only for the built-in application, so it cannot be combined with -f. "+
			"To set limits for your workloads, use ksim whatif --require", topologies[i].Name)
	}
	outageStudies, err := o.newOutageStudies(topologies, rates.Reboot.Takes)
	if err != nil {
		return nil, err
	}
	workloads, err := o.readWorkloads()
	if err != nil {
		return nil, err
	}
	files := slices.DeleteFunc(slices.Concat(words, []string{o.FailureRatesFile}), func(word string) bool {
		return word == "" || scenario.IsTopology(word)
	})
	b, err := start(cli.NewExecutor(s), func() []string { return append(files, o.WorkloadFiles...) })
	if err != nil {
		return nil, err
	}
	defer b.PrintSummary()
	var matrixStudies []*matrix.Study
	for _, t := range topologies {
		study := matrix.NewStudy(t, workloads)
		if err := study.TrialStart(b.OnProgress); err != nil {
			return nil, err
		}
		matrixStudies = append(matrixStudies, study)
	}
	if b.IsShard() {
		return nil, o.simulateShardRuns(b, matrixStudies, outageStudies)
	}
	d := &review.Document{Designs: topologies, Question: o.Question, Command: o.commandLine(words), Version: version.Current()}
	if o.reportsPartialResult {
		release := b.StopGracefully()
		defer release()
	}
	d.Matrix, err = o.runMatrix(b, matrixStudies)
	if b.StopReason() != nil {
		d.Matrix = matrix.CompareFinished(matrixStudies)
		return nil, b.ReportPartial(o.Output, partialComparison(d, outageStudies != nil), err)
	}
	if err != nil {
		return nil, err
	}
	if outageStudies != nil {
		for i, study := range matrixStudies {
			down := ""
			if study.IsDownWithoutFailure(matrix.API) {
				down = "the API"
			} else if workloads == nil && study.IsDownWithoutFailure(matrix.Application) {
				down = "the application"
			}
			outageStudies[i].WorstCases = worstCasesOf(d.Matrix, i)
			if down != "" {
				return nil, fmt.Errorf("%s: %s is down even while nothing has failed, so its minutes of downtime per year cannot be "+
					"estimated. To see why: %s", topologies[i].Name, down, study.CommandWithoutFailure())
			}
		}
		err := o.runStudies(b, outageStudies, &rates)
		if b.StopReason() != nil {
			return nil, b.ReportPartial(o.Output, partialComparison(d, true), err)
		}
		if err != nil {
			return nil, err
		}
		d.Review = outage.NewReview(outageStudies, rates)
		if workloads != nil {
			d.Assumptions = append(d.Assumptions,
				outage.Assumption{Text: "The minutes a year are those of the built-in application, not of your workloads."})
		}
	}
	var data bytes.Buffer
	if err := cli.WriteJSON(&data, jsonOfComparison(d)); err != nil {
		return nil, err
	}
	d.Digest = fmt.Sprintf("%x", sha256.Sum256(data.Bytes()))
	return d, nil
}

// worstCasesOf returns the outages that the failure of one part causes in a column of the matrix.
func worstCasesOf(comparison *matrix.Comparison, column int) []outage.WorstCase {
	kindByPart := map[matrix.Part]outage.FailureUnitKind{matrix.PartMachine: outage.KindMachine, matrix.PartZone: outage.KindZone,
		matrix.PartLink: outage.KindZoneLink, matrix.PartDisk: outage.KindDisk, matrix.PartProcess: outage.KindProcess}
	sloBySubject := map[matrix.Subject]outage.SLO{matrix.API: outage.SLOWrite, matrix.Pods: outage.SLOPodReplacement,
		matrix.Application: outage.SLOApp}
	var all []outage.WorstCase
	for _, row := range comparison.Rows {
		kind, isOnePart := kindByPart[row.Part]
		for _, e := range row.Cells[column].Effects {
			if isOnePart && e.Outcome != matrix.Unaffected && e.Outcome != matrix.NotApplicable {
				all = append(all, outage.WorstCase{SLO: sloBySubject[e.Subject], Kind: kind, Description: e.Case, Run: e.Run,
					NeedsRepair: e.Outcome != matrix.Interrupted, Length: time.Duration(e.Seconds * float64(time.Second))})
			}
		}
	}
	return all
}

// partialComparison returns the result of a comparison that was stopped. d.Matrix may be complete, incomplete or nil.
func partialComparison(d *review.Document, wantsAvailability bool) cli.PartialResult {
	var summary string
	switch {
	case d.Matrix == nil:
		summary = "No cell of the failure matrix finished."
	case d.Matrix.Verdict == nil:
		summary = "The failure matrix has only the cells whose runs all finished. There is no verdict, and no list of the smallest " +
			"losses that break a topology."
		for _, t := range d.Designs {
			if !slices.ContainsFunc(d.Matrix.Columns, func(c matrix.Column) bool { return c.Name == t.Name }) {
				summary += " " + t.Name + " has no results."
			}
		}
	default:
		summary = "The failure matrix is complete."
	}
	if wantsAvailability {
		summary += " The minutes of downtime a year are left out, because a sum over only some failures would be too low."
	}
	if slices.ContainsFunc(d.Designs, hasAvailabilityPolicy) {
		summary += " No policy is checked."
	}
	return cli.PartialResult{Summary: summary, FinishedResults: d.Matrix, WriteText: func(page layout.Page) error {
		if d.Matrix != nil {
			d.Matrix.Text(page)
		}
		return nil
	}}
}

// jsonOfComparison returns what -o json prints: one object with the keys of the matrix, and those of the review if there is one.
func jsonOfComparison(d *review.Document) any {
	return struct {
		*matrix.Comparison
		*outage.Review
	}{d.Matrix, d.Review}
}

// readWorkloads reads the files of -f. Without any, it returns nil.
func (o *TopologyCompareOptions) readWorkloads() (*matrix.Workloads, error) {
	if len(o.WorkloadFiles) == 0 {
		return nil, nil
	}
	var files []scenario.Source
	for i, name := range o.WorkloadFiles {
		if name == "-" {
			name = "/dev/stdin"
			o.WorkloadFiles[i] = name
		}
		file, err := cli.ReadFile(name, "manifests, or the output of kubectl get")
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	o.workloadsDigest = digestOfFiles(files)
	return matrix.NewWorkloads(files)
}

// simulateShardRuns simulates and stores the runs that are assigned to this shard, and returns batch.ErrNoReport. Runs that depend
// on the results of other runs are not divided among shards.
func (o *TopologyCompareOptions) simulateShardRuns(b *batch.Batch, matrixStudies []*matrix.Study, outageStudies []*outage.Study) error {
	var matrixRuns []matrix.FailureRun
	for _, study := range matrixStudies {
		matrixRuns = append(matrixRuns, study.UnconditionalRuns()...)
	}
	var outageRuns []outage.StudyRun
	for _, study := range outageStudies {
		outageRuns = append(outageRuns, study.UnconditionalRuns()...)
	}
	if err := batch.SimulateShardRuns(b, "failure matrix", o.identifyMatrixRuns(matrixRuns), simulateFuncFor(b, matrixRuns)); err != nil {
		return cli.InternalError(err)
	}
	if err := batch.SimulateShardRuns(b, "downtime", identifyOutageRuns(outageRuns), simulateFuncFor(b, outageRuns)); err != nil {
		return cli.InternalError(err)
	}
	return b.EndShard()
}

// runMatrix executes the runs of the failure matrix in two rounds. The results of the first round determine the runs of the second.
func (o *TopologyCompareOptions) runMatrix(b *batch.Batch, studies []*matrix.Study) (*matrix.Comparison, error) {
	var first, remaining []matrix.FailureRun
	for _, study := range studies {
		first = append(first, study.FirstRuns()...)
	}
	if err := runAndRecord(b, "failure matrix, round 1 of 2", first, o.identifyMatrixRuns(first)); err != nil {
		return nil, err
	}
	for _, study := range studies {
		remaining = append(remaining, study.RemainingRuns()...)
	}
	if err := runAndRecord(b, "failure matrix, round 2 of 2", remaining, o.identifyMatrixRuns(remaining)); err != nil {
		return nil, err
	}
	return matrix.Compare(studies), nil
}

// identifyMatrixRuns returns the key under which each run's result is stored: the run's command line, and a hash of the
// topology and the workload files.
func (o *TopologyCompareOptions) identifyMatrixRuns(runs []matrix.FailureRun) (all []batch.RunIdentity) {
	for _, run := range runs {
		all = append(all, batch.RunIdentity{Name: run.Command(), InputDigest: batch.Digest(run.Topology().Value, o.workloadsDigest)})
	}
	return all
}

// identifyOutageRuns returns the key under which each run's result is stored. The runs that estimate downtime always use
// the built-in application, so the key omits the user's workload files.
func identifyOutageRuns(runs []outage.StudyRun) (all []batch.RunIdentity) {
	for _, run := range runs {
		all = append(all, batch.RunIdentity{Name: run.Command(), InputDigest: batch.Digest(run.Topology.Value)})
	}
	return all
}

// commandLine returns the command line that reproduces the comparison.
func (o *TopologyCompareOptions) commandLine(words []string) string {
	args := append([]string{"topology", "compare"}, words...)
	for _, set := range o.Settings {
		args = append(args, "--set", set)
	}
	for _, file := range o.WorkloadFiles {
		args = append(args, "-f", file)
	}
	countBeforeAvailabilityFlags := len(args)
	if o.FailureRatesFile != "" {
		args = append(args, "--rates", o.FailureRatesFile)
	}
	if o.MaxFailures != DefaultSimultaneousFailures {
		args = append(args, "--failures", fmt.Sprint(o.MaxFailures))
	}
	if o.TimeBudget != DefaultTimeBudget {
		args = append(args, "--budget", o.TimeBudget.String())
	}
	if o.AllCombinations {
		args = append(args, "--every")
	}
	// --rates, --failures, --budget and --every each imply --availability, so it is needed only without them.
	if o.Availability && len(args) == countBeforeAvailabilityFlags {
		args = append(args, "--availability")
	}
	return formatCommand(args)
}

// readFailureRates reads the failure rates from a file. Without a file, it returns the defaults.
func readFailureRates(file string) (availability.Rates, error) {
	if file == "" {
		return availability.ReadRates("", nil)
	}
	from, err := cli.ReadFile(file, "a file with rates")
	if err != nil {
		return availability.Rates{}, err
	}
	return availability.ReadRates(file, from.Data)
}

// topologyVariants returns each topology with each combination of the --set values applied. The name of each result
// includes the settings whose values differ between the combinations. If there is only one result, it includes all settings.
func (o *TopologyCompareOptions) topologyVariants(s *cli.Streams, topologies []*scenario.Topology) ([]*scenario.Topology, error) {
	sets, err := settingCombinations(o.Settings)
	if err != nil {
		return nil, err
	}
	var all []*scenario.Topology
	for _, t := range topologies {
		for _, set := range sets {
			var params []scenario.Param
			var name []string
			for i, setting := range set {
				field, value, _ := strings.Cut(setting, "=")
				params = append(params, scenario.Param{Name: field, Value: value})
				if slices.ContainsFunc(sets, func(other []string) bool { return other[i] != setting }) {
					name = append(name, settingLabel(set, i)+"="+value)
				}
			}
			variant, example, err := outage.WithOverrides(t, params)
			if err != nil {
				return nil, err
			}
			for _, p := range example.Warnings {
				s.PrintNote("%s: warning: %s", t.Name, p.Message)
			}
			if len(topologies) > 1 || name == nil {
				name = slices.Insert(name, 0, t.Name)
			}
			if len(topologies) == 1 && len(sets) == 1 && variant.Overrides != nil {
				name = append(name, set...) // Or the conclusions would seem to be about the unchanged topology.
			}
			variant.Name = strings.Join(name, " ")
			for _, note := range cli.SideEffectNotes(example) {
				s.PrintNote("%s: %s", variant.Name, note)
			}
			all = append(all, variant)
		}
	}
	return all, nil
}

// loadTopologies returns the topologies to compare.
func (o *TopologyCompareOptions) loadTopologies(s *cli.Streams, words []string) ([]*scenario.Topology, error) {
	topologies, err := cli.LoadTopologies(words)
	if err != nil {
		return nil, err
	}
	for _, t := range topologies {
		if t.HasWorkloads {
			s.PrintNote("note: of %s, only cluster: is used, not its manifests; to compare with your workloads, name them with -f", t.Name)
		}
	}
	variants, err := o.topologyVariants(s, topologies)
	if err != nil {
		return nil, err
	}
	for _, t := range variants {
		if len(t.Spec.Workers()) == 0 {
			return nil, fmt.Errorf("%s: workers: 0, want 1 or more: the application has to run somewhere", t.Name)
		}
		if t.Spec.WorstPlacement != nil {
			return nil, fmt.Errorf("%s: leave out worstPlacement: the comparison sets it for each failure", t.Name)
		}
	}
	return variants, nil
}

func hasAvailabilityPolicy(t *scenario.Topology) bool { return t.AvailabilityPolicy != nil }

func hasApplicationPolicy(t *scenario.Topology) bool {
	return hasAvailabilityPolicy(t) && t.AvailabilityPolicy.App != nil
}

// newOutageStudies returns a study for each topology that estimates its minutes of downtime per year. It returns nil
// unless --availability is set or a topology has an availability policy.
func (o *TopologyCompareOptions) newOutageStudies(topologies []*scenario.Topology, reboot time.Duration) ([]*outage.Study, error) {
	if !o.Availability && !slices.ContainsFunc(topologies, hasAvailabilityPolicy) {
		return nil, nil
	}
	var all []*outage.Study
	for _, t := range topologies {
		study := outage.NewStudy(t, o.MaxFailures, o.AllCombinations, reboot)
		n := study.NumCombinations()
		if n > maxFailureCombinations {
			return nil, fmt.Errorf("%s: --failures: %d, want fewer: %d parts can fail in %s combinations, and at most %s are "+
				"compared", t.Name, o.MaxFailures, len(study.FailureUnits), outage.FormatNumber(n), outage.FormatNumber(maxFailureCombinations))
		}
		if err := study.CheckMaintenanceLength(); err != nil {
			return nil, err
		}
		all = append(all, study)
	}
	return all, nil
}

// runStudies executes the runs that are required to estimate each topology's downtime per year, plus as many extra runs as --budget allows.
// It works in rounds: the results of one round determine the runs of the next.
func (o *TopologyCompareOptions) runStudies(b *batch.Batch, studies []*outage.Study, rates *availability.Rates) error {
	next := func() (runs []outage.StudyRun) {
		for _, s := range studies {
			runs = append(runs, s.NextRuns()...)
		}
		return runs
	}
	budget := &outage.ExtraRunBudget{RemainingSimEvents: uint64(o.TimeBudget.Seconds() * eventsPerBudgetSecond)}
	round := 0
	for runs := next(); len(runs) > 0; runs = outage.PlanExtraRuns(studies, rates, budget) {
		round++
		if err := runAndRecord(b, fmt.Sprintf("downtime, round %d (more may follow)", round), runs, identifyOutageRuns(runs)); err != nil {
			return err
		}
	}
	last := next()
	return runAndRecord(b, "downtime, last round", last, identifyOutageRuns(last))
}

// comparisonRun is a run for the failure matrix or for the estimate of downtime per year. Its result is of type T.
type comparisonRun[T any] interface {
	Command() string
	Simulate(progress func(time.Duration) bool) (*T, error)
	Record(*T)
}

// simulateFuncFor returns a function that simulates the run with a given index.
func simulateFuncFor[T any, R comparisonRun[T]](b *batch.Batch, runs []R) func(i int) (*T, error) {
	return func(i int) (*T, error) {
		result, err := runs[i].Simulate(b.OnProgress)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", runs[i].Command(), err)
		}
		return result, nil
	}
}

// runAndRecord loads or simulates the result of each run, and passes it to the run's Record method. If it returns an error, some results
// have not been recorded. what names the runs in the progress line.
func runAndRecord[T any, R comparisonRun[T]](b *batch.Batch, what string, runs []R, identities []batch.RunIdentity) error {
	results, err := batch.LoadOrSimulate(b, what, identities, simulateFuncFor(b, runs))
	for i, run := range runs {
		if results[i] != nil {
			run.Record(results[i])
		}
	}
	return cli.InternalError(err)
}
