package steps

// This file compares a run that has a changed setting with the original one. Its methods need narrator.baselineNarrator.

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/scenario/runner"
)

// runSpecificTextPattern matches what differs between any two runs: the generated parts of pods' names, addresses, IDs and times.
var runSpecificTextPattern = regexp.MustCompile(`(-[a-z0-9]{8,10})?-[bcdfghj-np-tv-z0-9]{5}\b|\b\d+(\.\d+){3}\b|\b[0-9a-f]{12,}\b|\d\d:\d\d[:.\d]*`)

// normalizeLine returns a line of output without ages, spacing and incidental parts.
func normalizeLine(line string) string {
	return strings.Join(strings.Fields(agePattern.ReplaceAllString(runSpecificTextPattern.ReplaceAllString(line, ""), "")), " ")
}

func normalizedLines(lines []string) []string {
	var all []string
	for _, line := range lines {
		all = append(all, normalizeLine(line))
	}
	slices.Sort(all)
	return all
}

// highlightsOfChangedRun returns the output lines to highlight for a command in a run with a changed setting. old is the same
// command in the original run, and may be nil. If both printed the same, the same lines are highlighted. Otherwise the new lines are,
// provided that there are only a few.
func highlightsOfChangedRun(lines []string, old *stepDraft) []int {
	if old == nil {
		return nil
	}
	known := normalizedLines(outputLines(old.step))
	if slices.Equal(known, normalizedLines(lines)) {
		marked := normalizedLines(linesAtIndexes(old.command.Output, old.command.Deciding))
		return linesWhere(lines, func(line string) bool { return slices.Contains(marked, normalizeLine(line)) })
	}
	added := linesWhere(lines, func(line string) bool {
		isLog := strings.HasPrefix(line, `{"level"`)
		return line != "" && !isLog && !isTableHeader(line) && !slices.Contains(known, normalizeLine(line))
	})
	if isWorthHighlighting(added, lines) {
		return added
	}
	return nil
}

// reuseSentences copies each action's sentence from the original run, provided that it is likely still true: the machines, the command, its
// result and output, and the kinds of steps that follow it must all be the same.
func (n *narrator) reuseSentences() {
	if !slices.EqualFunc(n.recording.Machines, n.baselineNarrator.recording.Machines, func(a, b film.Machine) bool { return a.Name == b.Name }) {
		return
	}
	for _, d := range n.scenarioActions() {
		old := n.baselineNarrator.actionOnLine(d.step.Line)
		if old == nil || old.step.Headline() == "" || old.step.Command != d.step.Command ||
			describeStepOutcome(old.step) != describeStepOutcome(d.step) {
			continue
		}
		// Never reuse the sentence for a fault command, because it may hit a different machine in this run.
		isFault := slices.ContainsFunc(callsOf(d.step.Command, ""), func(c shellCall) bool { return c.words[0] == "fault" })
		if !isFault && slices.Equal(normalizedLines(outputLines(old.step)), normalizedLines(outputLines(d.step))) &&
			slices.Equal(n.baselineNarrator.stepKindsDuring(old), n.stepKindsDuring(d)) {
			d.sentence = old.sentence
		}
	}
}

// stepKindsDuring returns the kinds of the major steps from an action until shortly after its end, in alphabetical order.
func (n *narrator) stepKindsDuring(action *stepDraft) []string {
	during := filter(n.drafts, func(d *stepDraft) bool {
		return d.isMajorClusterEvent() && d.at >= action.at && d.at <= n.endOf(action.step)+maxEffectDelaySeconds
	})
	return slices.Sorted(slices.Values(distinct(during, (*stepDraft).kind)))
}

// describeStepOutcome says how a step of the scenario ended.
func describeStepOutcome(step *runner.StepResult) string {
	switch {
	case step.ExitCode < 0 || wasInterrupted(step):
		return "did not finish"
	case step.ExitCode > 0 || len(step.FailedCommands) > 0:
		return "failed"
	}
	return "succeeded"
}

// changedResults returns the actions that end differently than in the original run.
func (n *narrator) changedResults() []*stepDraft {
	return filter(n.scenarioActions(), func(d *stepDraft) bool {
		old := n.baselineNarrator.actionOnLine(d.step.Line)
		return old != nil && describeStepOutcome(old.step) != describeStepOutcome(d.step)
	})
}

// stepsThatDiffer returns the steps that show how the run with the changed setting differs from the original: the first two commands that
// end differently, the first major event of a kind that the original run lacks, and the longest outage of each traffic probe that has
// many more failed requests.
func (n *narrator) stepsThatDiffer() []*stepDraft {
	const mostCommands = 2
	changed := n.changedResults()
	changed = changed[:min(len(changed), mostCommands)]
	if i := slices.IndexFunc(n.drafts, func(d *stepDraft) bool {
		return d.isMajorClusterEvent() && d.kind() != "failing" && !slices.ContainsFunc(n.baselineNarrator.drafts, d.correspondsTo)
	}); i >= 0 {
		changed = append(changed, n.drafts[i])
	}
	for i := range n.run.Traffic {
		probe := &n.run.Traffic[i]
		if old := n.baselineNarrator.probeNamed(probe.Name); old == nil || probe.Failed <= old.Failed || !failuresDiffer(old, probe) {
			continue
		}
		outages := filter(n.drafts, func(d *stepDraft) bool {
			return d.kind() == "failing" && strings.Split(d.id, "/")[1] == probe.Name && (probe.Service != "" || d.importance > importanceMinor)
		})
		if len(outages) > 0 {
			changed = append(changed, slices.MaxFunc(outages,
				func(a, b *stepDraft) int { return cmp.Compare(a.stateLastsUntil-a.at, b.stateLastsUntil-b.at) }))
		}
	}
	return changed
}

// compareResults returns a sentence for each command among the given steps that ends differently than in the original run.
func (n *narrator) compareResults(shown []*stepDraft) []string {
	var texts []string
	for _, d := range filter(n.changedResults(), func(d *stepDraft) bool { return slices.Contains(shown, d) }) {
		old := n.baselineNarrator.actionOnLine(d.step.Line).step
		name := "the script"
		script := slices.Concat(d.step.FailedCommands, old.FailedCommands, []string{d.step.Command})[0]
		// A command that is held in a variable has no name that the reader would know.
		if calls := callsOf(script, ""); len(calls) > 0 && !strings.Contains(representativeCommand(calls).name(), "$") {
			name = representativeCommand(calls).name()
		}
		texts = append(texts, fmt.Sprintf("at %s, %s %s; before, it %s", formatClock(d.at), name, describeStepOutcome(d.step),
			describeStepOutcome(old)))
	}
	return texts
}

func (n *narrator) probeNamed(name string) *runner.TrafficResult {
	for i := range n.run.Traffic {
		if n.run.Traffic[i].Name == name {
			return &n.run.Traffic[i]
		}
	}
	return nil
}

// failuresDiffer reports whether two runs' numbers of failed requests are far apart. The threshold is a heuristic.
func failuresDiffer(a, b *runner.TrafficResult) bool {
	return math.Abs(float64(a.Failed-b.Failed)) > max(0.25*float64(max(a.Failed, b.Failed)), 1)
}

// hasMostlyPartialOutages reports whether a probe has far more failed requests than it sent during its downtime, which is in seconds.
func hasMostlyPartialOutages(probe *runner.TrafficResult, downtime float64) bool {
	return float64(probe.Failed)*probe.RequestInterval.Seconds() > 2*downtime
}

// compareProbes returns a sentence for each traffic probe whose downtime or number of failed requests differs much from the original run.
func (n *narrator) compareProbes() []string {
	var texts []string
	for i := range n.run.Traffic {
		probe := &n.run.Traffic[i]
		old := n.baselineNarrator.probeNamed(probe.Name)
		if old == nil {
			continue
		}
		requests := describeProbeRequests(probe)
		isNamesake := func(other runner.TrafficResult) bool {
			return other.Name != probe.Name && describeProbeRequests(&other) == requests
		}
		if slices.ContainsFunc(n.run.Traffic, isNamesake) {
			requests += " of the probe " + probe.Name
		}
		was, is := n.baselineNarrator.run.Downtime(old).Seconds(), n.run.Downtime(probe).Seconds()
		// Report a difference in downtime only if it is too large to be timer jitter. The thresholds are heuristics.
		distance := math.Abs(was - is)
		isLarge := distance > 20 || distance > 2 && distance > 0.25*max(was, is)
		// Downtime counts only the time in which all requests fail, so it says little if most failures lie outside that time.
		isLarge = isLarge && !hasMostlyPartialOutages(old, was) && !hasMostlyPartialOutages(probe, is)
		switch {
		case !isLarge && !failuresDiffer(old, probe):
		case probe.Failed == 0:
			texts = append(texts, fmt.Sprintf("no %s failed; before, %s did", requests, spellOutNumber(old.Failed)))
		case isLarge && old.Failed == 0:
			texts = append(texts, fmt.Sprintf("%s failed for %s in all; before, none failed", requests, formatDuration(is)))
		case isLarge && was > 0 && is > 0:
			texts = append(texts, fmt.Sprintf("%s failed for %s in all; before, for %s", requests, formatDuration(is), formatDuration(was)))
		default:
			texts = append(texts, fmt.Sprintf("%s failed; before, %s did", describeFailedCount(probe.Failed, probe.OK+probe.Failed, requests),
				spellOutNumber(old.Failed)))
		}
	}
	return texts
}
