package proof

import (
	"fmt"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
)

// checkSteps returns one finding for each step that did not end as the file specifies.
func (v *ScenarioVerifier) checkSteps() []Finding {
	var findings []Finding
	seen := map[int]bool{} // keyed by step index, because a step's default name is its command, which may repeat
	for _, p := range v.Runs {
		for _, e := range p.Result.Expectations {
			i := e.FailedStepIndex
			if e.FailedStep == "" || seen[i] {
				continue
			}
			seen[i] = true
			findings = append(findings, v.newFinding(fmt.Sprintf("steps[%d]", i), p.Seed, suggestExitStatus(p, i),
				"step %q: %s", e.FailedStep, e.Detail))
		}
	}
	return findings
}

// checkTimesAreReached returns a finding for each note and probe whose time comes after the end of every run. Validation can catch
// these only if the end is known in advance.
func (v *ScenarioVerifier) checkTimesAreReached() []Finding {
	var end time.Duration
	for _, p := range v.Runs {
		end = max(end, time.Duration(p.Result.Duration))
	}
	fix := "choose an earlier time, or set duration: to make the run longer"
	if drill.IsDrill(v.Scenario) { // A drill keeps running after its steps, for the learner and for the examination.
		if len(v.Scenario.PostDrillSteps) > 0 { // The length of the examination is unknown.
			return nil
		}
		end += ptr.Deref(v.Scenario.TimeLimit, scenario.DefaultDrillTimeLimit) + scenario.DefaultTimeAfterLastStep
		fix = "choose an earlier time"
	}
	var findings []Finding
	for _, note := range v.Scenario.Notes {
		if note.At > end { // the notes have been sorted, so their indexes are not those in the file
			findings = append(findings, v.newFinding("notes", 0, fix, "the note at %s is never shown, because the run ends at %s",
				scenario.FormatScenarioTime(note.At), scenario.FormatScenarioTime(end)))
		}
	}
	for i, probe := range v.Scenario.Traffic {
		if probe.StartAt > end {
			findings = append(findings, v.newFinding(fmt.Sprintf("traffic[%d].begins", i), 0, fix,
				"the probe %q sends nothing, because the run ends at %s", probe.Name, scenario.FormatScenarioTime(end)))
		}
	}
	return findings
}

// suggestExitStatus says how to accept the exit status of step i, or returns "" if the exit status is not the problem.
func suggestExitStatus(p *SeedRun, i int) string {
	wanted := &p.Scenario.Steps[i]
	for _, step := range p.Result.Steps {
		if step.Index == i && step.ExitCode > 0 && !wanted.Exit.Any && step.ExitCode != wanted.Exit.Status {
			return fmt.Sprintf("if the step should show this, add exit: %d next to run:", step.ExitCode)
		}
	}
	return ""
}

// checkExpectation checks that expectation i holds in every run, and that it fails when the scenario's steps are left out. An expectation
// marked "steady: true" must hold without the steps too.
func (v *ScenarioVerifier) checkExpectation(i int) []Finding {
	e := &v.Scenario.Expect[i]
	path := fmt.Sprintf("expect[%d]", i)
	if failing := v.failingRuns(i); len(failing) > 0 {
		detail, fix := failing[0].verdict(i).Detail, ""
		if from, to, known := v.firstTrueTimeRange(i); known {
			detail = fmt.Sprintf("it becomes true %s, wanted %s to %s", formatTimeRange(from, to), scenario.FormatScenarioTime(e.Between.From),
				scenario.FormatScenarioTime(e.Between.To))
			fix = fmt.Sprintf("if this is intended, between: [%s, %s] covers these seeds",
				from.Truncate(time.Second), (to + time.Second - 1).Truncate(time.Second))
		}
		return []Finding{v.newFinding(path, failing[0].Seed, fix, "%q fails %s: %s", e.Name, v.describeFractionOfSeeds(failing), detail)}
	}
	if len(v.ControlRuns) == 0 || v.controlRunConfirms(i) {
		return nil
	}
	if e.Steady {
		return []Finding{v.newFinding(path+".steady", 0, "remove steady: true",
			"%q has steady: true, but fails without the steps: %s", e.Name, v.ControlRuns[0].verdict(i).Detail)}
	}
	return []Finding{v.newFinding(path, 0, "expect something that only the steps cause (a recovery: eventually with "+
		"again: true), or add steady: true if the steps must not change it", "%q holds without the steps, too", e.Name)}
}

// firstTrueTimeRange returns the earliest and latest time, across runs, at which an "eventually" expectation with a window
// becomes true. known is false if it never does in some run.
func (v *ScenarioVerifier) firstTrueTimeRange(i int) (from, to time.Duration, known bool) {
	e := &v.Scenario.Expect[i]
	if e.Eventually == "" || e.Between == nil {
		return 0, 0, false
	}
	for n, p := range v.Runs {
		at, becameTrue := p.BecameTrueAt(i)
		if !becameTrue {
			return 0, 0, false
		}
		if n == 0 {
			from, to = at, at
		}
		from, to = min(from, at), max(to, at)
	}
	return from, to, true
}

func formatTimeRange(from, to time.Duration) string {
	if scenario.FormatScenarioTime(from) == scenario.FormatScenarioTime(to) {
		return "at " + scenario.FormatScenarioTime(from)
	}
	return "between " + scenario.FormatScenarioTime(from) + " and " + scenario.FormatScenarioTime(to)
}

// describeFractionOfSeeds returns a phrase such as "with 2 of 5 seeds" for the given subset of v.Runs.
func (v *ScenarioVerifier) describeFractionOfSeeds(runs []*SeedRun) string {
	switch {
	case len(v.Runs) == 1:
		return fmt.Sprintf("with seed %d", runs[0].Seed)
	case len(runs) == len(v.Runs):
		return fmt.Sprintf("with all %d seeds", len(runs))
	}
	return fmt.Sprintf("with %d of %d seeds", len(runs), len(v.Runs))
}
