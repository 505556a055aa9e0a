package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"ksim/internal/scenario/source"
)

// A variant is a built-in scenario with overridden settings. The title, lesson, questions, step names and expectations
// were written for the original settings and may no longer be true. A variant therefore keeps only the cluster, the
// workloads, the probes and the commands.

// OverrideMode determines whether Parse keeps a scenario's title, lesson and expectations when settings are overridden.
type OverrideMode int

const (
	// OverrideKeepAll keeps the whole scenario. It is used for users' own files, for drills, and for "ksim check".
	OverrideKeepAll OverrideMode = iota
	// OverrideDropExpectations drops the title, lesson and all expectations, so a run can neither pass nor fail.
	OverrideDropExpectations
	// OverrideKeepExpectations drops the title and lesson, but keeps the expectations and the steps' names and expected results.
	OverrideKeepExpectations
)

// overrideMode returns the mode in which the scenario was parsed. It is always OverrideKeepAll if no settings were overridden.
func (s *Scenario) overrideMode() OverrideMode {
	if len(s.overrides) == 0 {
		return OverrideKeepAll
	}
	return s.sourceFile.OverrideMode
}

// ChecksExpectations reports whether a run of the scenario can pass or fail. If not, the run's verdict is "open".
func (s *Scenario) ChecksExpectations() bool { return s.overrideMode() != OverrideDropExpectations }

// Overrides returns the parameter and setting overrides that were passed to Parse.
func (s *Scenario) Overrides() []Param { return s.overrides }

// IsChangedBuiltin reports whether the scenario is built in and has overrides.
func (s *Scenario) IsChangedBuiltin() bool { return s.sourceFile.Builtin && len(s.overrides) > 0 }

// HasParam reports whether the scenario file declares the named parameter in "params" or "vary".
func (s *Scenario) HasParam(name string) bool {
	return slices.ContainsFunc(s.Params, func(p Param) bool { return p.Name == name })
}

// WithoutOverrides reparses the scenario without its overrides. An overridden duration is kept, so that runs of both
// versions cover the same time. It can fail like Parse, because a user's file may be invalid without the overrides.
func (s *Scenario) WithoutOverrides() (*Scenario, error) {
	unchanged, err := parse(s.sourceFile, nil, s.variedParamsSeed)
	if err == nil && slices.ContainsFunc(s.overrides, func(p Param) bool { return p.Name == durationSetting }) {
		unchanged.Duration = s.Duration
	}
	return unchanged, err
}

// Variant reparses the scenario with one more override, dropping its title, lesson and expectations. It can fail like Parse.
func (s *Scenario) Variant(change Param) (*Scenario, error) {
	from := s.sourceFile
	from.OverrideMode = OverrideDropExpectations
	return parse(from, append(slices.Clone(s.overrides), change), s.variedParamsSeed)
}

// HasSameClusterAndParams reports whether another version of the scenario has the same cluster and parameters, and the duration is not
// overridden.
func (s *Scenario) HasSameClusterAndParams(other *Scenario) bool {
	return reflect.DeepEqual(s.Spec, other.Spec) && slices.Equal(s.Params, other.Params) &&
		s.Cluster.StartTime.Equal(other.Cluster.StartTime.Time) &&
		slices.Equal(s.Cluster.Dump, other.Cluster.Dump) && s.Cluster.EtcdSnapshotFile == other.Cluster.EtcdSnapshotFile &&
		!slices.ContainsFunc(s.overrides, func(p Param) bool { return p.Name == durationSetting })
}

// HasOverridesBesidesDuration reports whether an override changes more than the length of the run.
func (s *Scenario) HasOverridesBesidesDuration() bool {
	return slices.ContainsFunc(s.overrides, func(p Param) bool { return p.Name != durationSetting })
}

// FormatOverrides formats the overrides for display, as in "workers=5, kubernetes=v1.30". Long values are truncated.
func (s *Scenario) FormatOverrides() string { return FormatOverrides(s.overrides) }

// FormatOverrides is like Scenario.FormatOverrides, for any list of overrides.
func FormatOverrides(overrides []Param) string {
	const longest = 60
	var texts []string
	for _, p := range overrides {
		value := []rune(strings.Join(strings.Fields(p.Value), " "))
		switch {
		case len(value) <= longest:
		case p.Name == "topology": // an inline topology file, whose first characters would not identify it
			value = []rune("(your own)")
		default:
			value = append(value[:longest], []rune("...")...)
		}
		texts = append(texts, p.Name+"="+string(value))
	}
	return strings.Join(texts, ", ")
}

// stripLessonAndExpectations removes the sections that may no longer be true once a built-in scenario's settings are overridden. It runs
// before validation, so that an expectation about a machine that no longer exists is not an error.
func (s *Scenario) stripLessonAndExpectations() {
	s.Title = "Changed: " + s.FormatOverrides()
	s.Lesson = ""
	s.ClaimIDs = nil
	s.Questions = nil
	s.Notes = nil
	s.Stage.Steps = nil
	s.Task = ""
	s.Hints = nil
	s.Grade = nil
	s.TimeLimit = nil
	s.PassThreshold = nil
	s.Causes = nil
	s.Harm = nil
	s.PostDrillSteps = nil
	s.Solutions = nil
	s.WrongSolutions = nil
	if !s.ChecksExpectations() {
		s.Expect = nil
	}
}

// stripStepExpectations removes the names and expected results of the steps. It runs after validation, which is more
// lenient with steps that are expected to fail.
func (s *Scenario) stripStepExpectations() {
	for i := range s.Steps {
		step := &s.Steps[i]
		step.Name = FirstLine(step.Run)
		step.Exit = ExpectedExit{Any: true}
		step.Output = ""
	}
}

// sortSteps sorts the steps in a YAML tree by start time, which a parameter may have changed. A step without "at" stays
// after the step that precedes it.
func sortSteps(steps *source.Node) {
	if steps == nil {
		return
	}
	times := map[*source.Node]time.Duration{}
	var at time.Duration
	for _, step := range steps.Items {
		if node := step.Get("at"); node != nil {
			var err error
			if at, err = time.ParseDuration(node.Text); err != nil {
				return // the decoder reports the invalid duration later
			}
		}
		times[step] = at
	}
	slices.SortStableFunc(steps.Items, func(a, b *source.Node) int { return cmp.Compare(times[a], times[b]) })
}

// OverrideError reports that a built-in scenario cannot run with the given overrides. Since the user did not write the
// file, the message refers to steps and settings rather than line numbers.
type OverrideError struct {
	Scenario      string
	Overrides     string   // the overrides, as formatted by FormatOverrides
	Reasons       []string // why the scenario cannot run, without duplicates
	ConcernsSteps bool     // true if some reasons concern steps, which can be changed only by editing a copy of the file
}

func (e *OverrideError) Error() string {
	const most = 3 // how many reasons to print; later ones usually repeat the first ones for other steps
	lines := []string{fmt.Sprintf("%s cannot run with %s:", e.Scenario, e.Overrides)}
	for _, reason := range e.Reasons[:min(len(e.Reasons), most)] {
		lines = append(lines, "  "+reason)
	}
	if more := len(e.Reasons) - most; more > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", more))
	}
	if e.ConcernsSteps {
		lines = append(lines, fmt.Sprintf("To change the steps as well, edit a copy:  ksim show %s > mine.yaml", e.Scenario))
	}
	return strings.Join(lines, "\n")
}

// StartupError converts an error from the runner's Prepare method to an *OverrideError, which says that the cluster cannot start with the
// overridden settings.
func (s *Scenario) StartupError(prepareErr error) error {
	return &OverrideError{Scenario: s.Name, Overrides: s.FormatOverrides(), Reasons: []string{prepareErr.Error()}}
}

// toOverrideError converts the validation problems of a scenario with --set overrides to an *OverrideError. Other errors are returned
// unchanged.
func (c *validator) toOverrideError(err error) error {
	var problems *source.Problems
	if !errors.As(err, &problems) {
		return err
	}
	e := &OverrideError{Scenario: c.Name, Overrides: c.FormatOverrides()}
	removed := c.removedMachines()
	for _, problem := range problems.List() {
		reason := problem.Message
		if step := c.stepAtLine(problem.Line); step != nil {
			e.ConcernsSteps = true
			reason = fmt.Sprintf("its step %q: %s", step.Name, reason)
			if needed := step.mentionedMachines(removed); len(needed) > 0 {
				reason = fmt.Sprintf("its step %q needs %s, which this cluster does not have", step.Name,
					strings.Join(needed, " and "))
			}
		}
		if !slices.Contains(e.Reasons, reason) {
			e.Reasons = append(e.Reasons, reason)
		}
	}
	return e
}

// removedMachines returns the machines of the original scenario that no longer exist after the --set overrides.
func (c *validator) removedMachines() []string {
	unchanged, err := c.WithoutOverrides()
	if err != nil {
		return nil
	}
	var names []string
	for _, machine := range unchanged.Spec.Machines() {
		if !c.hasMachine(machine.Name) {
			names = append(names, machine.Name)
		}
	}
	return names
}

// mentionedMachines returns those of the given machine names that appear in the step.
func (s *Step) mentionedMachines(machines []string) []string {
	words := strings.FieldsFunc(s.Machine+" "+string(s.When)+" "+s.Run, func(r rune) bool {
		return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	return slices.DeleteFunc(slices.Clone(machines), func(name string) bool { return !slices.Contains(words, name) })
}

// stepAtLine returns the step whose definition includes the given line of the file, or nil.
func (c *validator) stepAtLine(line int) *Step {
	for i := range c.Steps {
		step := &c.Steps[i]
		node := c.NodeOf(step)
		if node == nil || line < node.Line {
			continue
		}
		for _, field := range node.MapEntries {
			if line <= field.Value.Line+strings.Count(field.Value.Text, "\n") {
				return step
			}
		}
	}
	return nil
}

// finalizeOverriddenScenario cleans up a built-in scenario that --set has changed. It removes the expected results of the steps, unless the
// user wants expectations checked, and it removes file positions from the warnings.
func (c *validator) finalizeOverriddenScenario() {
	if !c.ChecksExpectations() {
		c.stripStepExpectations()
	}
	// Built-in scenarios have no warnings of their own, so all warnings concern overrides, which have no file position.
	var warnings []source.Problem
	for _, w := range c.Warnings {
		warning := source.Problem{File: c.Name, Message: w.Message}
		if !slices.Contains(warnings, warning) {
			warnings = append(warnings, warning)
		}
	}
	c.Warnings = warnings
}

// warnIfDrillOverridden warns if overrides change the cluster for which a built-in drill was written.
func (c *validator) warnIfDrillOverridden() {
	// Commands that serve real clients set the clock by themselves.
	changesCluster := slices.ContainsFunc(c.overrides, func(p Param) bool { return !c.HasParam(p.Name) && p.Name != "clock" })
	if c.sourceFile.Builtin && len(c.Grade) > 0 && changesCluster {
		c.Warnings = append(c.Warnings, source.Problem{File: c.Name, Message: "the task, the hints and the grades " +
			"were written for the drill's own cluster, and may not fit this one"})
	}
}

// warnIfRecordingOverridden warns if overrides change the cluster against which the requests of real clients were recorded.
func (c *validator) warnIfRecordingOverridden() {
	changesCluster := slices.ContainsFunc(c.overrides, func(p Param) bool { return !c.HasParam(p.Name) && p.Name != "duration" })
	if len(c.ClientMessages) > 0 && changesCluster {
		c.Warnings = append(c.Warnings, source.Problem{File: c.Name, Message: "the recorded clients act at their recorded times and do " +
			"not wait for responses, so with other settings their requests may be lost"})
	}
}

// HasOverridesBesidesClock reports whether a setting other than clock is overridden. Commands that serve real clients set the clock by
// themselves.
func (s *Scenario) HasOverridesBesidesClock() bool {
	return slices.ContainsFunc(s.overrides, func(p Param) bool { return p.Name != "clock" })
}
