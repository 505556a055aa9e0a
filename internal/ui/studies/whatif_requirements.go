package studies

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/source"
	"ksim/internal/ui/cli"
)

// disruptionRequirement is a condition from --require that the result of every simulated loss or drain has to meet.
type disruptionRequirement = condition.StructCondition[whatif.DisruptionResult]

// requirements parses the conditions of --require, and reports all their errors.
func (o *WhatifOptions) requirements() (all []*disruptionRequirement, err error) {
	var wrong []error
	for _, text := range o.Require {
		r, issues := condition.CompileForStruct[whatif.DisruptionResult](text)
		for _, issue := range issues {
			wrong = append(wrong, fmt.Errorf("--require %s: %s", printable.ShellQuote(text), issue.Message))
		}
		all = append(all, r)
	}
	if err := errors.Join(wrong...); err != nil {
		return nil, err
	}
	return all, nil
}

// checkRequirementsCanFail returns an error if a requirement would hold without testing anything. That is so if it names something that
// does not exist, such as a workload, or is about cases that are not simulated.
func (o *WhatifOptions) checkRequirementsCanFail(required []*disruptionRequirement, b *whatif.Baseline, events []whatif.Disruption) error {
	var wrong []error
	for _, r := range required {
		var problems []string
		for _, test := range r.StringComparisons {
			if problem := findUnknownName(test, b, events); problem != "" {
				problems = append(problems, problem)
			}
		}
		if problem := o.findMissingCases(r, events); problem != "" && problems == nil {
			problems = append(problems, problem)
		}
		for _, problem := range problems {
			wrong = append(wrong, fmt.Errorf("--require %s: %s", printable.ShellQuote(r.String()), problem))
		}
	}
	return errors.Join(wrong...)
}

// warnAboutIgnoredNames warns if a requirement names a workload that --ignore hides from it.
func warnAboutIgnoredNames(s *cli.Streams, required []*disruptionRequirement, b *whatif.Baseline) {
	for _, r := range required {
		for _, test := range r.StringComparisons {
			if test.Field == "whatif.DegradedWorkload.name" && test.Function == "" && slices.Contains(b.Ignored, test.Literal) {
				s.PrintNote("warning: --require %s does not test %s, because --ignore hides it", printable.ShellQuote(r.String()), test.Literal)
			}
		}
	}
}

// findMissingCases returns a message if a requirement, or a conjunct of it, holds trivially because none of the simulated cases can affect
// it. Otherwise it returns "".
func (o *WhatifOptions) findMissingCases(r *disruptionRequirement, events []whatif.Disruption) string {
	for _, variable := range []string{"blockedDrains", "stillTerminating"} {
		if r.References.HasVariable(variable) && targetsOf("drain", events) == nil {
			return variable + " is always empty, because no node is drained; --drain names the cases"
		}
	}
	if r.References.HasVariable("drainTook") && targetsOf("drain", events) == nil {
		return "drainTook is always 0, because no node is drained; --drain names the cases"
	}
	if o.Maintenance {
		events = append(slices.Clone(events), whatif.Disruption{}) // the zero Disruption stands for the upgrade of all nodes
	}
	for _, conjunct := range r.Conjuncts {
		readsOutcome := !conjunct.References.HasOnlyVariables("lost", "drained")
		if readsOutcome && !slices.ContainsFunc(events, func(e whatif.Disruption) bool { return !holdsForAnyOutcome(conjunct, e) }) {
			subject := "it"
			if len(r.Conjuncts) > 1 {
				subject = "a part of it"
			}
			return subject + " holds in all cases, whatever happens in them; --lose and --drain name the cases"
		}
	}
	return ""
}

// findUnknownName checks a string comparison in a --require condition. It returns a message if the comparison matches none of the
// values that the field can have, as with a misspelled workload name. It returns "" if a value matches, or if the values are not known.
func findUnknownName(test condition.StringComparison, b *whatif.Baseline, events []whatif.Disruption) string {
	switch test.Field {
	case "whatif.DegradedWorkload.name", "whatif.DegradedWorkload.needs", "whatif.BlockedEviction.workload",
		"whatif.UnfinishedEviction.workload", "whatif.SchedulingObstacle.workload", "whatif.NoRoomReason.workload":
		workloads := namedObjects{kind: "workload", nameForm: "KIND/NAMESPACE/NAME", names: b.WorkloadNames(), abbreviates: whatif.IsNameOf}
		if test.Field == "whatif.DegradedWorkload.needs" {
			workloads.names = b.ProviderNames()
		}
		return workloads.findUnknownName(test)
	case "whatif.BlockedEviction.budget", "whatif.BlockingPDB.name":
		pdbs := namedObjects{kind: "PDB", nameForm: "NAMESPACE/NAME", names: b.PDBs, abbreviates: equalIgnoringNamespace}
		return pdbs.findUnknownName(test)
	case "whatif.DegradedWorkload.state":
		var states []string
		for _, state := range whatif.States() {
			states = append(states, string(state))
		}
		if !slices.ContainsFunc(states, test.Passes) {
			return fmt.Sprintf("state is never %q; it is one of: %s", test.Literal, strings.Join(states, ", "))
		}
	case "whatif.SchedulingObstacle.rule":
		if !matchesAnyObstacleRule(test) {
			problem := fmt.Sprintf("in capacity.obstacles, rule is never %q; it is one of: %s", test.Literal, joinRules(whatif.ObstacleRules()))
			if slices.ContainsFunc(unschedulableRuleNames(b), test.Passes) {
				problem += ". Pods that lack room are in capacity.waiting"
			}
			return problem
		}
	case "whatif.NoRoomReason.rule":
		if rules := unschedulableRuleNames(b); !slices.ContainsFunc(rules, test.Passes) {
			problem := fmt.Sprintf("in capacity.waiting, rule is never %q; it is one of: %s", test.Literal, strings.Join(rules, ", "))
			if matchesAnyObstacleRule(test) {
				problem += ". Pods that more nodes would not help are in capacity.obstacles"
			}
			return problem
		}
	case "lost":
		return findUnknownTarget(test, "lose", events)
	case "drained":
		return findUnknownTarget(test, "drain", events)
	}
	return ""
}

// matchesAnyObstacleRule reports whether a string comparison from --require matches any rule name that can appear in the field
// capacity.obstacles. That field lists the constraints that adding nodes would not overcome.
func matchesAnyObstacleRule(test condition.StringComparison) bool {
	return slices.ContainsFunc(whatif.ObstacleRules(), func(rule whatif.Rule) bool { return test.Passes(string(rule)) })
}

// unschedulableRuleNames returns the rule names that capacity.waiting can list for this cluster: its nodes' resources, and
// whatif.NoRoomRules.
func unschedulableRuleNames(b *whatif.Baseline) []string {
	rules := slices.Clone(b.NodeResources)
	for _, rule := range whatif.NoRoomRules() {
		rules = appendUnique(rules, string(rule))
	}
	return rules
}

func joinRules(rules []whatif.Rule) string {
	var names []string
	for _, rule := range rules {
		names = append(names, string(rule))
	}
	return strings.Join(names, ", ")
}

// namedObjects lists the objects of one kind that a condition can name.
type namedObjects struct {
	kind     string // such as "workload"
	nameForm string // such as "NAMESPACE/NAME"
	names    []string
	// abbreviates reports whether what the user typed is a short form of a name.
	abbreviates func(typed, name string) bool
}

// findUnknownName returns an error message if a string comparison from --require matches none of o.names. Otherwise it returns "".
func (o namedObjects) findUnknownName(test condition.StringComparison) string {
	if slices.ContainsFunc(o.names, test.Passes) {
		return ""
	}
	if test.Function != "" {
		return fmt.Sprintf("%s(%q) holds for no %s's name; names have the form %s", test.Function, test.Literal, o.kind, o.nameForm)
	}
	hint := source.SuggestClosestWord(test.Literal, o.names)
	if i := slices.IndexFunc(o.names, func(name string) bool { return o.abbreviates(test.Literal, name) }); i >= 0 {
		hint = fmt.Sprintf(" (did you mean %q?)", o.names[i])
	}
	return fmt.Sprintf("no %s has the name %q%s; names have the form %s", o.kind, test.Literal, hint, o.nameForm)
}

func equalIgnoringNamespace(a, b string) bool { return path.Base(a) == path.Base(b) }

// findUnknownTarget returns a message if a --require condition tests the field "lost" or "drained" for a target that
// is not simulated. Otherwise it returns "".
func findUnknownTarget(test condition.StringComparison, action string, events []whatif.Disruption) string {
	targets := targetsOf(action, events)
	if test.Passes("") || slices.ContainsFunc(targets, test.Passes) {
		return ""
	}
	if test.Function != "" {
		return fmt.Sprintf("%s.%s(%q) holds in no case; --%s names the cases", test.Field, test.Function, test.Literal, action)
	}
	return fmt.Sprintf("%s is %q in no case%s; --%s names the cases", test.Field, test.Literal,
		source.SuggestClosestWord(test.Literal, targets), action)
}

// targetsOf returns the targets of the events with the given action, which is "lose" or "drain".
func targetsOf(action string, events []whatif.Disruption) []string {
	var targets []string
	for _, e := range events {
		if e.Action == action {
			targets = append(targets, e.Target)
		}
	}
	return targets
}

// readsCapacity reports whether a requirement, or a conjunct of one, needs a capacity analysis.
func readsCapacity(r *disruptionRequirement) bool { return r.References.HasVariable("capacity") }

// readsOnlyCapacity reports whether a conjunct of a requirement is about the capacity and nothing else. Such a conjunct applies only to
// the rows of the capacity table. Every other one applies to all cases.
func readsOnlyCapacity(conjunct *disruptionRequirement) bool {
	return readsCapacity(conjunct) && conjunct.References.HasOnlyVariables("capacity")
}

// needCapacityAfter reports whether any requirement needs a capacity analysis of the given loss, even if the capacity table would not
// normally include that loss.
func needCapacityAfter(required []*disruptionRequirement, loss whatif.Disruption) bool {
	for _, r := range required {
		for _, conjunct := range r.Conjuncts {
			if readsCapacity(conjunct) && !readsOnlyCapacity(conjunct) && !holdsForAnyOutcome(conjunct, loss) {
				return true
			}
		}
	}
	return false
}

// holdsForAnyOutcome reports whether a requirement is true for e based only on what is lost or drained, regardless of the simulation's
// result.
func holdsForAnyOutcome(r *disruptionRequirement, e whatif.Disruption) bool {
	c := &whatif.DisruptionResult{Lost: e.Target}
	if e.Action == "drain" {
		c = &whatif.DisruptionResult{DrainedNode: e.Target}
	}
	return r.HoldsGivenOnly(c, "lost", "drained")
}

// failedRequirements returns the requirements that some case does not meet, disregarding the ignored workloads. A requirement on
// capacity needs at least one case with a capacity analysis. If an outage has not ended with the run, a requirement must hold however
// long it lasts.
func failedRequirements(required []*disruptionRequirement, report *whatif.Report) []whatif.FailedRequirement {
	failed := []whatif.FailedRequirement{}
	hasCapacity := slices.ContainsFunc(report.Cases, func(c *whatif.DisruptionResult) bool { return c.Capacity != nil })
	for _, r := range required {
		var broken []string
		check := func(name string, c *whatif.DisruptionResult) {
			if met, remark := checkRequirement(r, c.Without(report.Ignored), hasCapacity); !met && remark != "" {
				broken = append(broken, name+" ("+remark+")")
			} else if !met {
				broken = append(broken, name)
			}
		}
		for _, c := range report.Cases {
			check(c.Name(), c)
		}
		if plan := report.Plan; plan != nil {
			if i := slices.IndexFunc(plan.Stages, func(s whatif.MaintenanceStage) bool { return s.Failed != "" }); i >= 0 {
				broken = append(broken, "the upgrade (it fails at "+plan.Stages[i].Node+")")
			} else {
				check("the upgrade", plan.AsCase())
			}
		}
		if len(broken) > 0 {
			failed = append(failed, whatif.FailedRequirement{Condition: r.String(), Cases: broken})
		}
	}
	return failed
}

// checkRequirement reports whether one case meets a requirement. remark explains a failure that the case's figures do not show.
// othersHaveCapacity says whether any case of the report has a capacity analysis.
func checkRequirement(r *disruptionRequirement, c *whatif.DisruptionResult, othersHaveCapacity bool) (met bool, remark string) {
	if readsCapacity(r) && !othersHaveCapacity {
		return false, "only a loss has a capacity"
	}
	if met, remark := evaluateRequirement(r, c); !met {
		return false, remark
	}
	if met, _ := evaluateRequirement(r, c.IfOutagesNeverEnd()); !met {
		if r.References.HasVariable("drainTook") && c.DrainedNode != "" && c.DrainSeconds == 0 {
			return false, "the drain has not ended"
		}
		return false, "the outage had not ended with the run; --for makes the run longer"
	}
	return true, ""
}

// evaluateRequirement reports whether all conjuncts of a requirement hold for one case. If none is false but one cannot be evaluated,
// problem says why.
func evaluateRequirement(r *disruptionRequirement, c *whatif.DisruptionResult) (met bool, problem string) {
	for _, conjunct := range r.Conjuncts {
		result := evaluateConjunct(conjunct, c)
		if !result.Holds && result.Err == "" {
			return false, ""
		}
		problem = cmp.Or(problem, result.Err)
	}
	return problem == "", problem
}

// evaluateConjunct evaluates one conjunct of a requirement. It is an error if the result depends on a figure that the case lacks.
func evaluateConjunct(conjunct *disruptionRequirement, c *whatif.DisruptionResult) condition.Result {
	if c.Capacity != nil {
		fields, why := unknownCapacityFields(c.Capacity)
		result, isUnknown := conjunct.EvaluateWithUnknowns(c, fields...)
		if isUnknown {
			result.Err = why
		}
		return result
	}
	if readsOnlyCapacity(conjunct) {
		return condition.Result{Holds: true}
	}
	result := conjunct.Evaluate(c)
	if _, isUnknown := conjunct.EvaluateWithUnknowns(c, "capacity"); result.Err != "" && isUnknown {
		result.Err = "only a loss has a capacity; join the part on capacity to the rest with &&"
	}
	return result
}

// unknownCapacityFields returns the fields that a capacity analysis could not determine, and the reason.
func unknownCapacityFields(k *whatif.Capacity) (fields []string, why string) {
	switch {
	case k.ControlPlaneIsLost():
		return []string{"capacity.moreNodes", "capacity.add", "capacity.least", "capacity.noRoom", "capacity.waiting", "capacity.preempted"},
			"the control plane is lost, so it is unknown whether the lost pods have room"
	case k.NoRoom > 0 && !k.NodesToAddAreMinimal:
		return []string{"capacity.moreNodes", "capacity.add"}, "the search stopped early, so it is unknown how many more nodes are needed"
	}
	return nil, ""
}

// describeFailedRequirements returns one sentence for each requirement that a report does not meet.
func describeFailedRequirements(report *whatif.Report) []string {
	var sentences []string
	for _, r := range report.FailedRequirements {
		sentences = append(sentences, fmt.Sprintf("requirement not met with %s: %s", layout.JoinTruncatedList(r.Cases, 5), r.Condition))
	}
	return sentences
}

// describeUnexaminedWorkloads returns a sentence that names the workloads and files that could not be examined and are not listed in
// --ignore. They make --require fail. It returns "" if there are none.
func describeUnexaminedWorkloads(b *whatif.Baseline) string {
	var names []string
	for _, n := range b.UnexaminedNotIgnored() {
		names = append(names, n.Name)
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf("the requirements could not be examined for %s; to accept that, add --ignore %s", layout.JoinTruncatedList(names, 5),
		printable.ShellQuote(names[0]))
}
