package steps

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario/runner"
)

// attachCommands gives the narration step of each scenario step its command and output, and chooses the output lines to highlight.
func (n *narrator) attachCommands() {
	earlier := map[string][]string{} // the latest output of each command
	for _, d := range n.scenarioActions() {
		step := d.step
		lines := outputLines(step)
		deciding := n.linesToHighlight(d, step, lines, earlier[step.Command])
		deciding = withoutRepetitions(deciding, lines)
		earlier[step.Command] = lines
		d.command = &film.Command{Text: printable.EscapeText(step.Command)}
		var origins []int
		d.command.Output, d.command.Deciding, origins = shortenOutput(lines, deciding)
		for _, line := range origins {
			d.outputLineTimes = append(d.outputLineTimes, n.timeOfLine(step, line))
		}
		if !d.isReadOnly {
			continue
		}
		if len(deciding) > 0 {
			lines = linesAtIndexes(lines, deciding)
			d.focus = n.machinesAndPodsNamedIn(step, lines, d.at)
		}
		d.reason = n.explainOutput(step, lines)
	}
}

// timeOfLine returns when a step printed one of its outputLines. If that is not known, it returns when the step ended.
func (n *narrator) timeOfLine(step *runner.StepResult, line int) float64 {
	text := strings.Join(step.TerminalOutput, "")
	// Adjust the index for the leading empty lines that outputLines drops.
	line += strings.Count(strings.TrimSuffix(text, strings.TrimLeft(text, "\r\n")), "\n")
	if line < len(step.LineTimes) {
		return n.seconds(step.LineTimes[line])
	}
	return n.endOf(step)
}

// commandAt returns the command of a step with its output, or nil if it has none. If some output was printed well after still, the time
// of the step's still picture, a note such as "[printed later, at 1:30:]" is inserted before it.
func commandAt(d *stepDraft, still float64) *film.Command {
	if len(d.outputLineTimes) == 0 || last(d.outputLineTimes) < still+defaultHoldSimSeconds {
		return d.command
	}
	first := slices.IndexFunc(d.outputLineTimes, func(t float64) bool { return t > still })
	end := formatClock(last(d.outputLineTimes))
	note := "[printed later, until " + end + ":]"
	switch end {
	case formatClock(still):
		note = "[printed a moment later:]"
	case formatClock(d.outputLineTimes[first]):
		note = "[printed later, at " + end + ":]"
	}
	command := &film.Command{Text: d.command.Text, Output: slices.Insert(slices.Clone(d.command.Output), first, note)}
	for _, line := range d.command.Deciding {
		if line >= first {
			line++
		}
		command.Deciding = append(command.Deciding, line)
	}
	return command
}

func linesAtIndexes(lines []string, indexes []int) []string {
	var picked []string
	for _, i := range indexes {
		picked = append(picked, lines[i])
	}
	return picked
}

// withoutRepetitions removes the indexes of lines that repeat an earlier chosen line, as the output of a retry does. A repeated line is
// kept if the line directly above it is also chosen.
func withoutRepetitions(indexes []int, lines []string) []int {
	seen := map[string]bool{}
	return filter(indexes, func(i int) bool {
		isRetry := seen[lines[i]] && !slices.Contains(indexes, i-1)
		seen[lines[i]] = true
		return !isRetry
	})
}

// outputLines returns what the terminal showed for a step, without empty lines at its ends.
func outputLines(step *runner.StepResult) []string {
	text := strings.Join(step.TerminalOutput, "")
	if len(step.TerminalOutput) == 0 { // TerminalOutput is not set while the step is still running
		text = step.Stdout + step.Stderr
	}
	var lines []string
	for line := range strings.Lines(strings.Trim(text, "\r\n")) {
		lines = append(lines, layout.ExpandTabs(printable.EscapeText(strings.TrimRight(line, " \t\r\n"))))
	}
	return lines
}

// linesToHighlight returns the indexes of the output lines to highlight, because they show the point of a step. earlier is the previous
// output of the same command, or nil. It returns no lines rather than guess.
func (n *narrator) linesToHighlight(d *stepDraft, step *runner.StepResult, lines, earlier []string) []int {
	if n.baselineNarrator != nil {
		return highlightsOfChangedRun(lines, n.baselineNarrator.actionOnLine(step.Line))
	}
	for _, change := range n.run.Scenario.Stage.Steps {
		if change.ID == d.id && change.Deciding != "" {
			// MustCompile is safe: the pattern was checked when the scenario was validated.
			return linesWhere(lines, regexp.MustCompile(change.Deciding).MatchString)
		}
	}
	if pattern := n.expectedOutput(step); pattern != "" {
		return linesMatching(lines, pattern)
	}
	if !d.isReadOnly {
		return nil
	}
	if earlier != nil {
		if changed := changedLines(lines, earlier); isWorthHighlighting(changed, lines) {
			return changed
		}
	}
	troubled := n.troubledMachines(d.at)
	naming := linesWhere(lines, func(line string) bool {
		return slices.ContainsFunc(wordsOf(line), func(word string) bool { return slices.Contains(troubled, word) })
	})
	if step.ExitCode == 0 && isWorthHighlighting(naming, lines) {
		return naming
	}
	return nil
}

// expectedOutput returns the pattern that a scenario step's output must match, or "". It comes from the step itself or from the correct
// choice of a question that is asked before the step.
func (n *narrator) expectedOutput(step *runner.StepResult) string {
	for _, written := range n.run.Scenario.Steps {
		if written.Line == step.Line && written.Output != "" {
			return written.Output
		}
	}
	for _, q := range n.run.Scenario.Questions {
		if q.BeforeStep == step.Name && len(q.ChoiceOutputPatterns) > 0 && q.Answer != nil {
			return string(q.ChoiceOutputPatterns[*q.Answer-1])
		}
	}
	return ""
}

// linesMatching returns the indexes of the lines that the matches of a pattern cover. If a match spans more than three lines, only its
// first and last line are returned, because the pattern presumably just skips those in between.
func linesMatching(lines []string, pattern string) []int {
	const longestMatch = 3
	re, err := regexp.Compile("(?m)" + pattern)
	if err != nil {
		return nil
	}
	text := strings.Join(lines, "\n") + "\n"
	var found []int
	for _, match := range re.FindAllStringIndex(text, -1) {
		matched := strings.Trim(text[match[0]:match[1]], "\n")
		if matched == "" {
			continue
		}
		first := strings.Count(text[:match[0]+strings.Index(text[match[0]:], matched)], "\n")
		final := first + strings.Count(matched, "\n")
		for i := first; i <= final; i++ {
			if i == first || i == final || final-first < longestMatch {
				found = append(found, i)
			}
		}
	}
	return slices.Compact(found)
}

// agePattern matches the ages that kubectl and crictl print, which change from one call to the next.
var agePattern = regexp.MustCompile(`\b(\d+[smhd])+\b|\b(\d+|About an?) (second|minute|hour)s? ago`)

// changedLines returns the lines that an earlier output of the same command lacks, apart from ages and spacing.
func changedLines(lines, earlier []string) []int {
	normalize := func(line string) string {
		return strings.Join(strings.Fields(agePattern.ReplaceAllString(line, "")), " ")
	}
	known := map[string]bool{"": true}
	for _, line := range earlier {
		known[normalize(line)] = true
	}
	return linesWhere(lines, func(line string) bool { return !known[normalize(line)] && !isTableHeader(line) })
}

func isTableHeader(line string) bool {
	return line == strings.ToUpper(line) && strings.Contains(line, "  ")
}

// isWorthHighlighting reports whether the chosen lines are worth highlighting: there are one to four of them, and other lines remain.
func isWorthHighlighting(chosen []int, lines []string) bool {
	const most = 4
	return len(chosen) > 0 && len(chosen) <= most && len(chosen) < len(lines)
}

func linesWhere(lines []string, fits func(string) bool) []int {
	var indexes []int
	for i, line := range lines {
		if fits(line) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// wordsOf splits a line of output into words. It does not split at hyphens or dots, so the name of a machine or pod stays one word.
func wordsOf(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(` ,:/"=|`, r) })
}

// troubledMachines returns the machines that are not on, not Ready or cordoned.
func (n *narrator) troubledMachines(t float64) []string {
	var names []string
	for _, m := range n.recording.Machines {
		node := m.Node.At(t)
		if !n.isMachineOn(m.Name, t) || node.Unschedulable || node.Ready != "" && node.Ready != "True" {
			names = append(names, m.Name)
		}
	}
	return names
}

// machinesAndPodsNamedIn returns the machines and pods mentioned in the given output lines, in the format of Step.Focus.
func (n *narrator) machinesAndPodsNamedIn(step *runner.StepResult, lines []string, t float64) []string {
	words := wordsOf(strings.Join(lines, " "))
	focus := filter(words, func(word string) bool { return n.machines[word] != nil })
	for _, p := range n.podsNamedIn(step, lines) {
		if p.API.At(t).Status != "" || p.Runs.At(t).Containers > 0 {
			focus = append(focus, podTraceName(p))
		}
	}
	return distinct(focus, func(name string) string { return name })
}

// podsNamedIn returns the pods mentioned in the given output lines. If several namespaces have a pod of that name, the same line or the
// command must also mention the namespace.
func (n *narrator) podsNamedIn(step *runner.StepResult, lines []string) []*film.Pod {
	words := wordsOf(strings.Join(lines, " "))
	var named []*film.Pod
	for i := range n.recording.Pods {
		if p := &n.recording.Pods[i]; slices.Contains(words, p.Name) {
			named = append(named, p)
		}
	}
	return filter(named, func(p *film.Pod) bool {
		isAmbiguous := slices.ContainsFunc(named, func(other *film.Pod) bool { return other.Name == p.Name && other.Namespace != p.Namespace })
		namesBoth := func(line string) bool {
			return slices.Contains(wordsOf(line), p.Name) && slices.Contains(wordsOf(line), p.Namespace)
		}
		return !isAmbiguous || slices.Contains(wordsOf(step.Command), p.Namespace) || slices.ContainsFunc(lines, namesBoth)
	})
}

// shortenOutput leaves out the middle of a long output, except for the lines to highlight, whose indexes are in deciding. marked has their
// indexes in kept, and origins has the original index of each line in kept.
func shortenOutput(lines []string, deciding []int) (kept []string, marked, origins []int) {
	const longest, head, tail, mostMarked = 16, 5, 5, 8
	if len(lines) <= longest {
		return lines, deciding, linesWhere(lines, func(string) bool { return true })
	}
	deciding = deciding[:min(len(deciding), mostMarked)]
	keep := func(i int) bool { return i < head || i >= len(lines)-tail || slices.Contains(deciding, i) }
	for i := 0; i < len(lines); i++ {
		end := i
		for !keep(end) {
			end++
		}
		if end-i > 1 {
			kept = append(kept, fmt.Sprintf("[%d lines left out]", end-i))
			origins = append(origins, i)
			i = end
		}
		if slices.Contains(deciding, i) {
			marked = append(marked, len(kept))
		}
		kept = append(kept, lines[i])
		origins = append(origins, i)
	}
	return kept, marked, origins
}

// unavailableAPIPattern matches the errors that kubectl prints if the API does not work, as opposed to those about a mistake in the command.
var unavailableAPIPattern = regexp.MustCompile(`(?i)unable to connect|refused|timed out|[^-]timeout|deadline exceeded|\bEOF\b|` +
	`connection (reset|lost)|no route|ServiceUnavailable|InternalError|unable to handle|etcdserver|error on the server`)

// explainOutput returns the reason text for a read-only command: why its output is stale or surprising, or why it failed. It returns ""
// if there is nothing to explain.
func (n *narrator) explainOutput(step *runner.StepResult, lines []string) string {
	t := toSeconds(step.T)
	pods := n.podsNamedIn(step, lines)
	for _, p := range pods {
		if run := p.Runs.At(t); run.Containers > 0 && !n.podExistsInAPI(podTraceName(p), t) {
			return fmt.Sprintf("the kubelet on %s has not noticed that the API no longer has this pod", run.Machine)
		}
	}
	if !n.runsProgram(step, "kubectl") {
		return ""
	}
	hasFailed := step.ExitCode != 0 || len(step.FailedCommands) > 0
	if outage := n.apiOutageReason(t); outage != "" && hasFailed && unavailableAPIPattern.MatchString(step.Stderr+step.Stdout) {
		return outage
	}
	words := wordsOf(strings.Join(lines, " "))
	// A listing with Pending pods is usually about them, and not about the pods that they replace.
	if pending := filter(pods, func(p *film.Pod) bool { return p.API.At(t).Status == "Pending" }); len(pending) > 0 {
		pods = pending
	}
	for _, p := range pods {
		if text := n.explainPodStatus(p, t); text != "" && !p.IsSystemPod && slices.Contains(words, p.API.At(t).Status) {
			return text
		}
	}
	for _, m := range n.recording.Machines {
		if slices.Contains(words, m.Name) && slices.Contains(words, "Ready") && m.Node.At(t).Ready == "True" && !n.isMachineOn(m.Name, t) {
			return "the API is out of date: " + m.Name + " is " + n.downOrFrozen(m.Name, t)
		}
	}
	return ""
}

// podExistsInAPI reports whether the API has a pod of the given name.
func (n *narrator) podExistsInAPI(pod string, t float64) bool {
	return slices.ContainsFunc(n.recording.Pods, func(p film.Pod) bool { return podTraceName(&p) == pod && p.API.At(t).Status != "" })
}

// explainPodStatus says why a pod's status in the API is wrong, or why the pod is stuck in that status. Otherwise it returns "".
func (n *narrator) explainPodStatus(p *film.Pod, t float64) string {
	api, runs := p.API.At(t), p.Runs.At(t).Containers > 0
	switch {
	case api.Status == "Running" && !runs && !n.isMachineOn(api.Node, t):
		return fmt.Sprintf("only the kubelet updates that status, and %s is %s", api.Node, n.downOrFrozen(api.Node, t))
	case api.Status == "Running" && !runs:
		return fmt.Sprintf("the API is wrong: no container of %s runs on %s", n.workloadLabel(p), api.Node)
	case api.Status == "Terminating" && !n.isMachineOn(api.Node, t):
		return fmt.Sprintf("only the kubelet on %s could confirm that the pod has ended", api.Node)
	case api.Status == "Pending" && api.Node == "" && len(n.activeMachines(film.Scheduler, t)) == 0:
		return "no scheduler is active to choose a node"
	}
	return ""
}

// runsProgram reports whether a step of the scenario starts the given program.
func (n *narrator) runsProgram(step *runner.StepResult, program string) bool {
	for id := int(step.Event); id < len(n.trace) && n.timeOf(&n.trace[id]) <= n.endOf(step); id++ {
		if n.trace[id].Object == "command/"+program {
			return true
		}
	}
	return false
}
