package proof

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
)

// drillResults holds the results of a drill with one seed. finishedWithoutCommands is for a learner who types "done" immediately,
// and finishedAfterIdling for one who first lets time pass.
type drillResults struct {
	finishedWithoutCommands, finishedAfterIdling *drill.Result
	solutions, wrongSolutions                    []*drill.Result
}

// maxIdleTimeForExtraSeeds limits the run in which the learner only waits, for all seeds but the scenario's own, because that run is the most
// expensive. A heuristic: longer than the eviction timeout, the longest back-off and the forced detachment of a volume together.
const maxIdleTimeForExtraSeeds = 20 * time.Minute

// runDrill runs a scenario's drill without any commands, and with each solution and wrong solution in the file.
func runDrill(s *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*drillResults, error) {
	var failed error
	attempt := func(script string, idle time.Duration) *drill.Result {
		if failed != nil {
			return nil
		}
		var result *drill.Result
		result, failed = drill.Replay(s, drill.SessionFromScript(script), drill.Options{Seed: &seed, IdleBeforeGrading: idle, Progress: progress})
		return result
	}
	idle := maxIdleTimeForExtraSeeds
	if seed == s.DefaultSeed() {
		idle = scenario.MaxDuration // wait until the drill's time limit
	}
	d := &drillResults{finishedWithoutCommands: attempt("", 0), finishedAfterIdling: attempt("", idle)}
	for i := range s.Solutions {
		d.solutions = append(d.solutions, attempt(s.Solutions[i].Run, 0))
	}
	for i := range s.WrongSolutions {
		d.wrongSolutions = append(d.wrongSolutions, attempt(s.WrongSolutions[i].Run, 0))
	}
	return d, failed
}

// checkDrill checks the drill's results for every seed. Each finding is reported once.
func (v *ScenarioVerifier) checkDrill() []Finding {
	if !drill.IsDrill(v.Scenario) {
		return nil
	}
	var findings []Finding
	seen := map[string]bool{}
	add := func(path string, seed uint64, fix, format string, args ...any) {
		if key := path + format; !seen[key] {
			seen[key] = true
			f := v.newFinding(path, seed, fix, format, args...)
			f.Subcommand = "drill"
			findings = append(findings, f)
		}
	}
	if len(v.Scenario.Solutions) == 0 {
		add("grade", 0, "add a session that passes under solutions:", "nothing shows that the drill can be passed")
	}
	for _, p := range v.Runs {
		d := p.drillResults
		// Skip setup failures that checkSteps already reports. checkSteps uses a non-drill run of the scenario, which continues past the time
		// at which the learner's prompt would open.
		failsInPlainRun := slices.ContainsFunc(p.Result.Steps, func(s runner.StepResult) bool { return s.Failed != "" })
		if failures := d.finishedWithoutCommands.SetupFailures; len(failures) > 0 && !failsInPlainRun {
			add("steps", p.Seed, "the prompt opens after the last step, so let every step with exit: or output: end before that",
				"every session is marked for review, because the setup fails: %s", failures[0])
		}
		if d.finishedWithoutCommands.Passed {
			add("grade", p.Seed, "add an entry to grade: that holds only after the task is done",
				"the drill is passed with %s by a learner who does nothing", formatScore(d.finishedWithoutCommands))
		} else if d.finishedAfterIdling.Passed {
			add("grade", p.Seed, "add an entry to grade: that does not hold by itself",
				"the drill is passed with %s by a learner who only waits", formatScore(d.finishedAfterIdling))
		}
		for i, e := range d.finishedWithoutCommands.Harm {
			if !e.Held {
				add(fmt.Sprintf("harm[%d]", i), p.Seed, "do not take off points for what the scenario's own steps have done",
					"%q does not hold even before the learner has typed anything: %s", e.Name, e.Detail)
			}
		}
		for i, r := range d.solutions {
			if !r.Examined {
				add(fmt.Sprintf("then[%d]", r.FailedStepIndex), p.Seed, "check the step; if this exit status is expected, add exit: N or exit: any",
					"with the solution %q the drill cannot be examined: %s", p.Scenario.Solutions[i].Name, r.Reason)
			} else if !r.Passed {
				add(fmt.Sprintf("solutions[%d]", i), p.Seed, "", "the solution %q does not pass: it has %s; %s",
					p.Scenario.Solutions[i].Name, formatScore(r), describeFailedEntries(r))
			} else if r.Score < r.Max {
				add(fmt.Sprintf("solutions[%d]", i), p.Seed, "allow what is normal, such as a request that is lost in a rollout; "+
					"or correct the solution", "the solution %q does not earn all points: it has %s; %s",
					p.Scenario.Solutions[i].Name, formatScore(r), describeFailedEntries(r))
			}
			if len(r.Unmodeled) > 0 {
				add(fmt.Sprintf("solutions[%d]", i), p.Seed, "use only what ksim models, in the solution and in the steps",
					"the solution %q is marked for review: %s", p.Scenario.Solutions[i].Name, r.Unmodeled[0])
			}
		}
		for i, r := range d.wrongSolutions {
			w := &p.Scenario.WrongSolutions[i]
			path := fmt.Sprintf("wrong[%d]", i)
			fails := slices.ContainsFunc(slices.Concat(r.Grade, r.Harm), func(e drill.CriterionResult) bool {
				return e.Name == w.Fails && !e.Held
			})
			switch {
			case r.Passed:
				add(path, p.Seed, "give more points to what it misses, or make that fatal: true",
					"the wrong solution %q passes with %s", w.Name, formatScore(r))
			case fails:
			case !r.Examined:
				add(path, p.Seed, "name an entry that it fails", "%q does not fail because of %q, which holds, but because of %s",
					w.Name, w.Fails, r.Reason)
			default:
				add(path, p.Seed, "", "%q does not fail because of %q, which holds; %s", w.Name, w.Fails, describeFailedEntries(r))
			}
		}
	}
	return findings
}

// checkGradeTimesAreReached returns a finding for each grading criterion whose start time comes after the end of the grading phase with
// every solution. An "always" or "never" criterion would then earn its points untested, and a "that" criterion would be evaluated too
// early.
func (v *ScenarioVerifier) checkGradeTimesAreReached() []Finding {
	var findings []Finding
	for i, entry := range v.Scenario.Grade {
		var begins, end time.Duration
		reached := false
		for _, p := range v.Runs {
			e := &p.Scenario.Grade[i]
			begins = ptr.Deref(e.At, ptr.Deref(e.Between, scenario.Window{}).From)
			for _, r := range p.drillResults.solutions {
				end = max(end, time.Duration(r.After.Duration))
				reached = reached || begins <= end || !r.Examined // a failed examination is reported separately, as a step failure
			}
		}
		if !reached && len(v.Scenario.Solutions) > 0 {
			findings = append(findings, v.newFinding(fmt.Sprintf("grade[%d]", i), 0,
				"times in grade: count from the start of the examination; a later step under then: makes it longer",
				"%q is about %s, but the examination ends at %s", entry.Name,
				scenario.FormatScenarioTime(begins), scenario.FormatScenarioTime(end)))
		}
	}
	return findings
}

func formatScore(r *drill.Result) string { return fmt.Sprintf("%d of %d points", r.Score, r.Max) }

// describeFailedEntries lists the failed criteria from a drill's "grade" and "harm" sections.
func describeFailedEntries(r *drill.Result) string {
	var list []string
	for _, e := range slices.Concat(r.Grade, r.Harm) {
		if !e.Held {
			list = append(list, fmt.Sprintf("%q does not hold: %s", e.Name, e.Detail))
		}
	}
	return strings.Join(list, "; ")
}
