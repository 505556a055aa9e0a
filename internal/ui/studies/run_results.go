package studies

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// storedRun is the result of one run of ksim run, in a result folder.
type storedRun struct {
	*story.RunSummary
	// Story is the text report of the run, and ColoredStory the same in color. Both are StoryWidth columns wide. They are
	// empty if --runs is greater than 1.
	Story, ColoredStory string
	StoryWidth          int
}

// scenarioRuns simulates the runs for ksim run, or loads their results from the folder of --results.
type scenarioRuns struct {
	*batch.Batch
	options   *RunOptions
	stored    map[*story.RunRecord]*storedRun // maps each record that was loaded from the result folder to its stored form
	isPartial bool                            // runs or their recordings are missing; set before the report is written

	failuresMu    sync.Mutex
	firstFailures map[int]int // for each series of seeds, the lowest index of a run that has failed
}

// runIdentities returns the key under which each run's result is stored. allEvents is true if the runs report all events (--verbose).
func (r *scenarioRuns) runIdentities(inputs []cli.ScenarioInput, allEvents bool) []batch.RunIdentity {
	var runs []batch.RunIdentity
	for i := range inputs {
		in := &inputs[i]
		name := fmt.Sprintf("%s --seed %d", formatCommand([]string{"run", in.Source}), in.ParsedArg.Seed)
		if in.ParsedArg.StartAt != 0 {
			name += " --until " + in.ParsedArg.StartAt.String()
		}
		if allEvents {
			name += " --verbose"
		}
		if len(in.Overrides()) == 0 && in.Source != in.Word {
			name += ", without the settings"
		}
		runs = append(runs, batch.RunIdentity{Name: name, InputDigest: digestOfScenario(r.Batch, in, in.ParsedArg.Seed)})
	}
	return runs
}

// simulate runs a scenario, and returns its record and the form in which it is stored. The stored form always includes the
// events, because a later command may need them. It is nil if the run was interrupted.
func (r *scenarioRuns) simulate(in *cli.ScenarioInput, o runner.Options) (*story.RunRecord, *storedRun, error) {
	o.OmitEvents = false
	run, err := r.RunOne(in, o)
	if err != nil {
		return nil, nil, err
	}
	if run.Paused {
		return run, nil, nil
	}
	stored := &storedRun{RunSummary: story.Summarize(run)}
	if r.options.Runs == 1 {
		stored.StoryWidth = r.Style("never").Width
		var plain, colored strings.Builder
		writeStory(&plain, run, story.Style{Width: stored.StoryWidth, FullOutput: o.AllEvents})
		writeStory(&colored, run, story.Style{Width: stored.StoryWidth, FullOutput: o.AllEvents, Color: true})
		stored.Story, stored.ColoredStory = plain.String(), colored.String()
	}
	return run, stored, nil
}

// runAll runs the scenarios in parallel, like cli.Executor.RunAll, but skips those whose results are in the result folder.
// The records that it returns for those hold only a summary, and so do most records of a series of seeds.
func (r *scenarioRuns) runAll(what string, inputs []cli.ScenarioInput, o runner.Options) ([]*story.RunRecord, error) {
	if !r.KeepsResults() && r.options.Runs == 1 {
		return r.RunAll(what, inputs, o)
	}
	runs := make([]*story.RunRecord, len(inputs))
	if !r.KeepsResults() {
		return runs, r.ForEachParallel(len(inputs), what, func(i int) (err error) {
			runs[i], err = r.RunOne(&inputs[i], o)
			if err == nil && !r.needsTrace(runs[i], i) {
				runs[i] = story.Summarize(runs[i]).Record()
			}
			return err
		})
	}
	simulate := func(i int) (stored *storedRun, err error) {
		runs[i], stored, err = r.simulate(&inputs[i], o)
		if stored != nil && !r.needsTrace(runs[i], i) {
			runs[i] = stored.Record()
		}
		return stored, err
	}
	dropUnwantedEvents := func(result *runner.Result) {
		if o.OmitEvents {
			result.Events = []runner.TraceEventJSON{}
		}
	}
	results, err := batch.LoadOrSimulateTrimmed(r.Batch, what, r.runIdentities(inputs, o.AllEvents), simulate,
		func(stored *storedRun) { dropUnwantedEvents(stored.Result) })
	for i, stored := range results {
		switch {
		case runs[i] != nil:
			dropUnwantedEvents(runs[i].Result) // LoadOrSimulateTrimmed does not trim a run that ends after Ctrl-C, so drop its events here.
		case stored != nil:
			runs[i] = stored.Record()
			r.stored[runs[i]] = stored
		}
	}
	return runs, err
}

// needsTrace reports whether the whole record of the run with index i must stay in memory. For a series of seeds, summaries are enough.
// The exceptions are a run that could not start, and the runs that the page of --html may have to show after Ctrl-C: the first of
// the series, and the first that failed.
func (r *scenarioRuns) needsTrace(run *story.RunRecord, i int) bool {
	o := r.options
	if o.Runs == 1 || run.Result.SetupError != nil {
		return true
	}
	if o.HTML.Path == "" {
		return false
	}
	isFirstSeed := i%o.Runs == 0
	return isFirstSeed || !run.Passed && r.recordFailure(i)
}

// recordFailure records that the run with index i has failed, and reports whether it has the lowest failing seed of its series so far.
func (r *scenarioRuns) recordFailure(i int) (isFirst bool) {
	r.failuresMu.Lock()
	defer r.failuresMu.Unlock()
	series := i / r.options.Runs
	if first, known := r.firstFailures[series]; known && first < i {
		return false
	}
	r.firstFailures[series] = i
	return true
}

// runsToReport returns the runs of one scenario that the report covers. runs has nil for each run without a result. If any are missing, it
// sets Interruption on the others, so that no report presents them as the whole series.
//
// After a stop such as Ctrl-C, newly simulated runs that follow the first missing one are left out, because they would bias the statistics
// toward seeds that finish sooner.
func (r *scenarioRuns) runsToReport(runs []*story.RunRecord, stopped bool) []*story.RunRecord {
	firstGap := slices.Index(runs, nil)
	if firstGap < 0 {
		return runs
	}
	var finished []*story.RunRecord
	for i, run := range runs {
		if run != nil && (i < firstGap || !stopped || r.stored[run] != nil) {
			finished = append(finished, run)
		}
	}
	for _, run := range finished {
		run.Interruption = fmt.Sprintf("after %d of %d runs", len(finished), len(runs))
	}
	return finished
}

// simulateShardRuns simulates and stores the runs that are assigned to this shard, and returns batch.ErrNoReport. If a scenario's settings
// were changed, the runs of the original scenario with the same seeds are divided among the shards too, for the comparison.
func (r *scenarioRuns) simulateShardRuns(inputs []cli.ScenarioInput) error {
	share := func(inputs []cli.ScenarioInput, allEvents bool) error {
		return batch.SimulateShardRuns(r.Batch, "runs", r.runIdentities(inputs, allEvents), func(i int) (*storedRun, error) {
			_, stored, err := r.simulate(&inputs[i], runner.Options{AllEvents: allEvents})
			return stored, err
		})
	}
	if err := share(inputs, r.options.Verbose); err != nil {
		return cli.InternalError(err)
	}
	if err := share(baselineInputs(inputs, r.options.Runs), false); err != nil {
		return cli.InternalError(err)
	}
	return r.EndShard()
}

// baselineInputs returns the original scenario, with the same seed, for each input whose settings were changed. inputs holds
// runsPerScenario consecutive entries for each scenario.
func baselineInputs(inputs []cli.ScenarioInput, runsPerScenario int) []cli.ScenarioInput {
	var unchanged []cli.ScenarioInput
	for first := 0; first < len(inputs); first += runsPerScenario {
		if !hasBaseline(&inputs[first]) {
			continue
		}
		original, err := story.UnchangedScenario(inputs[first].Scenario)
		if err != nil || original == nil { // A shard prints no report, so the final run without --shard reports this error.
			continue
		}
		for _, in := range inputs[first : first+runsPerScenario] {
			in.Scenario = original
			unchanged = append(unchanged, in)
		}
	}
	return unchanged
}

// filesWithBaselinesOf is like inputFileLister, and also lists the files of the unchanged scenarios with which the inputs are compared.
func filesWithBaselinesOf(inputs []cli.ScenarioInput, runsPerScenario int) func() []string {
	return func() []string {
		return inputFileLister(slices.Concat(inputs, baselineInputs(inputs, runsPerScenario)))()
	}
}

// storedStory returns the text report that was stored with a run's result. It returns "" if there is none, if the report
// must include a comparison with the original scenario or say that it is partial, or if the stored text has the wrong width.
func (r *scenarioRuns) storedStory(run *story.RunRecord) string {
	stored, style := r.stored[run], r.Style(r.options.Color)
	if stored == nil || run.Diff != nil || run.Interruption != "" {
		return ""
	}
	// Accept text that is narrower than the terminal rather than repeat the run. After Ctrl-C the run cannot be repeated, so accept any
	// width.
	fitsTerminal := r.OutIsTerminal && stored.StoryWidth < style.Width
	switch {
	case stored.StoryWidth != style.Width && !fitsTerminal && r.StopReason() == nil:
		return ""
	case style.Color:
		return stored.ColoredStory
	}
	return stored.Story
}

// rerunShownRunIfNeeded simulates the run that will be displayed once more, if its record lacks data that the output needs. That
// data can be missing because recording every seed would take too much memory, or because stored results have no traces.
func (r *scenarioRuns) rerunShownRunIfNeeded(in cli.ScenarioInput, group []*story.RunRecord) error {
	o := r.options
	shown := representativeRuns([][]*story.RunRecord{group})[0]
	lacksRecording := o.needsRecording() && shown.Recording == nil
	lacksStory := o.Output == "text" && o.Runs == 1 && shown.IsSummary() && r.storedStory(shown) == ""
	if !lacksRecording && !lacksStory {
		return nil
	}
	in.ParsedArg.Seed = shown.Seed
	again, err := r.RunAll(in.Name, []cli.ScenarioInput{in},
		runner.Options{AllEvents: o.Verbose, OmitEvents: true, RecordAnimation: o.needsRecording()})
	if r.StopReason() != nil { // The rerun was stopped, so report the existing record without an animation.
		shown.Recording = &film.Recording{}
		return nil
	}
	if err != nil {
		return err
	}
	again[0].Result.Events = shown.Result.Events
	again[0].Diff = shown.Diff
	again[0].Interruption = shown.Interruption
	*shown = *again[0]
	delete(r.stored, shown)
	return nil
}
