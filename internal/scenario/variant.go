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

// A variant is a built-in scenario with changed settings. Its author wrote the title, the lesson, the questions, the
// names of the steps and the expectations for other settings, so any of them may be false now. A variant therefore
// keeps only what happens: the cluster, the workloads, the probes and the commands.

// Mode says what Parse does with the author's statements if settings are changed.
type Mode int

const (
	// AsWritten keeps everything. It is the mode for a user's own file, for drills, and for checks of scenarios.
	AsWritten Mode = iota
	// Variant drops all statements. Nothing in a run of the scenario can then pass or fail.
	Variant
	// JudgedVariant keeps the expectations, and the names and expected results of the steps.
	JudgedVariant
)

// mode returns the mode in which the scenario was parsed. Without changed settings, that is always AsWritten.
func (s *Scenario) mode() Mode {
	if len(s.set) == 0 {
		return AsWritten
	}
	return s.origin.Mode
}

// Judged reports whether a run of the scenario passes or fails. If not, its verdict is Open.
func (s *Scenario) Judged() bool { return s.mode() != Variant }

// Changes returns the parameters and settings that were passed to Parse.
func (s *Scenario) Changes() []Param { return s.set }

// HasParam reports whether the scenario's file has a parameter of that name, in params or in vary.
func (s *Scenario) HasParam(name string) bool {
	return slices.ContainsFunc(s.Params, func(p Param) bool { return p.Name == name })
}

// Unchanged returns the scenario as its file has it, without Changes. Only a changed duration stays, so that runs of
// both cover the same time. The error is that of Parse: a user's file may be invalid without the changes.
func (s *Scenario) Unchanged() (*Scenario, error) {
	unchanged, err := parse(s.origin, nil, s.seed)
	if err == nil && slices.ContainsFunc(s.set, func(p Param) bool { return p.Name == durationSetting }) {
		unchanged.Duration = s.Duration
	}
	return unchanged, err
}

// SameAs reports whether another version of the scenario has the same cluster and the same parameters.
func (s *Scenario) SameAs(other *Scenario) bool {
	return reflect.DeepEqual(s.Spec, other.Spec) && slices.Equal(s.Params, other.Params) &&
		s.Cluster.Clock.Equal(other.Cluster.Clock.Time) &&
		!slices.ContainsFunc(s.set, func(p Param) bool { return p.Name == durationSetting })
}

// ChangesText writes the changes for people: workers=5, kubernetes=v1.30. Long values are shortened.
func (s *Scenario) ChangesText() string {
	const longest = 60
	var texts []string
	for _, p := range s.set {
		value := []rune(strings.Join(strings.Fields(p.Value), " "))
		if len(value) > longest {
			value = append(value[:longest], []rune("...")...)
		}
		texts = append(texts, p.Name+"="+string(value))
	}
	return strings.Join(texts, ", ")
}

// dropStatements removes what a variant does not keep. It runs before the checks, so that an expectation about a
// machine that no longer exists is not an error.
func (s *Scenario) dropStatements() {
	s.Title = "Changed: " + s.ChangesText()
	s.Lesson, s.Claims, s.Questions, s.Notes = "", nil, nil, nil
	s.Task, s.Hints, s.Grade, s.Harm, s.Then, s.Solutions, s.Wrong = "", nil, nil, nil, nil, nil, nil
	if !s.Judged() {
		s.Expect = nil
	}
}

// dropStepStatements removes the names and expected results of the steps. It runs after the checks, which allow more
// in a step that is expected to fail.
func (s *Scenario) dropStepStatements() {
	for i := range s.Steps {
		step := &s.Steps[i]
		step.Name = FirstLine(step.Run)
		step.Exit = Exit{Any: true}
		step.Output = ""
	}
}

// sortSteps puts the steps of a parsed file in the order of their times, which a parameter may have changed. A step
// without at stays behind the step above it.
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
				return // the decoder reports it
			}
		}
		times[step] = at
	}
	slices.SortStableFunc(steps.Items, func(a, b *source.Node) int { return cmp.Compare(times[a], times[b]) })
}

// VariantError says that a built-in scenario cannot run with the changed settings. The user has not written its file,
// so the message names steps and settings instead of lines.
type VariantError struct {
	Scenario string
	Changes  string   // as ChangesText writes them
	Reasons  []string // without duplicates
	InSteps  bool     // some reasons are about steps, which only a copy of the file can change
}

func (e *VariantError) Error() string {
	const most = 3 // further reasons usually repeat the first ones for other steps
	lines := []string{fmt.Sprintf("%s cannot run with %s:", e.Scenario, e.Changes)}
	for _, reason := range e.Reasons[:min(len(e.Reasons), most)] {
		lines = append(lines, "  "+reason)
	}
	if more := len(e.Reasons) - most; more > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", more))
	}
	if e.InSteps {
		lines = append(lines, fmt.Sprintf("To change the steps as well, edit a copy:  ksim show %s > mine.yaml", e.Scenario))
	}
	return strings.Join(lines, "\n")
}

// CannotBegin returns the *VariantError for a variant whose run does not begin. obstacle is the error of Run.Prepare.
func (s *Scenario) CannotBegin(obstacle error) error {
	reason := strings.TrimPrefix(obstacle.Error(), "stuck: ")
	return &VariantError{Scenario: s.Name, Changes: s.ChangesText(), Reasons: []string{reason}}
}

// variantError converts the problems of a variant to a *VariantError. Other errors are returned as they are.
func (c *checker) variantError(err error) error {
	var problems *source.Problems
	if !errors.As(err, &problems) {
		return err
	}
	e := &VariantError{Scenario: c.Name, Changes: c.ChangesText()}
	removed := c.removedMachines()
	for _, problem := range problems.List() {
		reason := problem.Message
		if step := c.stepAt(problem.Line); step != nil {
			e.InSteps = true
			reason = fmt.Sprintf("its step %q: %s", step.Name, reason)
			if needed := step.mentions(removed); len(needed) > 0 {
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

// removedMachines returns the machines that the unchanged scenario has and the variant does not.
func (c *checker) removedMachines() []string {
	unchanged, err := c.Unchanged()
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

// mentions returns those of the machines whose names appear in the step.
func (s *Step) mentions(machines []string) []string {
	words := strings.FieldsFunc(s.On+" "+string(s.When)+" "+s.Run, func(r rune) bool {
		return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	return slices.DeleteFunc(slices.Clone(machines), func(name string) bool { return !slices.Contains(words, name) })
}

// stepAt returns the step that is written at a line of the file, or nil.
func (c *checker) stepAt(line int) *Step {
	for i := range c.Steps {
		step := &c.Steps[i]
		node := c.Place(step)
		if node == nil || line < node.Line {
			continue
		}
		for _, field := range node.Pairs {
			if line <= field.Value.Line+strings.Count(field.Value.Text, "\n") {
				return step
			}
		}
	}
	return nil
}

// finishVariant completes a variant that has passed the checks.
func (c *checker) finishVariant() {
	if !c.Judged() {
		c.dropStepStatements()
	}
	// Built-in scenarios have no warnings of their own, so these are about the settings, which are on no line.
	var warnings []source.Problem
	for _, w := range c.Warnings {
		warning := source.Problem{File: c.Name, Message: w.Message}
		if !slices.Contains(warnings, warning) {
			warnings = append(warnings, warning)
		}
	}
	c.Warnings = warnings
}

// warnOfChangedDrill warns if a built-in drill is to be played on another cluster than the one it was written for.
func (c *checker) warnOfChangedDrill() {
	changesCluster := slices.ContainsFunc(c.set, func(p Param) bool { return !c.HasParam(p.Name) })
	if c.origin.Builtin && len(c.Grade) > 0 && changesCluster {
		c.Warnings = append(c.Warnings, source.Problem{File: c.Name, Message: "the task, the hints and the grades " +
			"were written for the drill's own cluster, and may not fit this one"})
	}
}
