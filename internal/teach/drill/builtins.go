package drill

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// helpText is the output of "help" at a drill's prompt.
const helpText = `The drill
  task                         show the task again
  status                       show the time left, and what is graded
  hint                         get a hint
  done                         end the drill and get your grade
Find the cause and repair it
  kubectl get pods -A -o wide  kubectl works as usual: describe, logs, ...
  ssh worker-1                 log in to use systemctl, journalctl, ...
  exit                         log out
  fault start worker-1         power a machine on; fault crash cuts its power
Let time pass
  wait 5m                      five minutes for the cluster, an instant for you
Keep the session
  save mine.yaml               save what you have typed so far

help all lists every command, help COMMAND explains one.
`

// RunBuiltin handles the drill's built-in commands, and reports whether line was one. No virtual time passes and
// nothing is sent to the cluster.
func (d *Drill) RunBuiltin(line string) (text string, answered bool) {
	words := wordsBeforeComment(line)
	if len(words) == 0 {
		return "", true
	}
	switch word := words[0]; {
	// A "why" in a compound command is left to the shell, which reports an error and runs the rest.
	case word == "why" && !strings.ContainsAny(line, ";&|"):
		return "The why command is disabled in drills. Find the cause as you would in real life.\n", true
	case word == "save": // handled by the caller, which has access to files
		return "", true
	case len(words) > 1:
		return "", false
	case word == "help":
		return helpText, true
	case word == "task":
		return d.Task + "\n", true
	case word == "status":
		return d.Status(), true
	case word == "hint":
		text = d.nextHint()
	case word == "done":
		d.done = true
	default:
		return "", false
	}
	at := d.NowIfPastLastEvent()
	if d.Ended() { // the time limit was reached
		at = new(time.Duration)
		*at = d.Now()
	}
	d.inputLines = append(d.inputLines, inputLine{builtin: runner.RecordedCommand{Run: words[0], At: at}})
	return text, true
}

// wordsBeforeComment returns the words of a line, without the comment that follows a command.
func wordsBeforeComment(line string) []string {
	words := strings.Fields(line)
	if comment := slices.IndexFunc(words, func(w string) bool { return w[0] == '#' }); comment > 0 {
		return words[:comment]
	}
	return words
}

// isDoneCommand reports whether a line is the command "done", with or without a trailing comment.
func isDoneCommand(line string) bool { return slices.Equal(wordsBeforeComment(line), []string{"done"}) }

// isClusterCommand reports whether a line is a command for the cluster, rather than a comment or a built-in command such as hint or done.
func isClusterCommand(line runner.RecordedCommand) bool {
	command := strings.Join(wordsBeforeComment(line.Run), " ")
	isComment := strings.HasPrefix(command, "#") && !strings.Contains(strings.TrimSpace(line.Run), "\n")
	return !isComment && !slices.Contains(builtinCommands, command) && !slices.Contains([]string{"", "help", "exit", "logout"}, command)
}

// BuiltinCommandList lists the commands that a drill adds to the shell, for its greeting. The list includes "hint" only if the drill has
// hints.
func (d *Drill) BuiltinCommandList() string {
	if len(d.scenario.Hints) == 0 {
		return "task, status, done, help"
	}
	return "task, status, hint, done, help"
}

// nextHint returns the next unused hint whose condition holds. A text that is listed under several conditions is given only once.
func (d *Drill) nextHint() string {
	given := d.GivenHints()
	for i, h := range d.scenario.Hints {
		if slices.Contains(given, strings.TrimSpace(h.Text)) || h.When != "" && !d.ConditionHolds(h.When) {
			continue
		}
		d.hintGiven[i] = true
		return strings.TrimSpace(h.Text) + "\n"
	}
	if len(d.hintGiven) == 0 {
		return "This drill has no hints.\n"
	}
	return "There are no more hints for the current state of the cluster.\n"
}

// ResolvedScenario returns the scenario with its variants resolved for the seed, including steps, solutions and lesson. It
// reveals the answer, so show it only after grading.
func (d *Drill) ResolvedScenario() *scenario.Scenario { return d.scenario }

// GivenHints returns the hints that were given, in scenario order.
func (d *Drill) GivenHints() []string {
	var all []string
	for i, h := range d.scenario.Hints {
		if d.hintGiven[i] {
			all = append(all, strings.TrimSpace(h.Text))
		}
	}
	return all
}

// Status describes the remaining time and what is graded, without revealing the conditions.
func (d *Drill) Status() string {
	var b strings.Builder
	left := (d.TimeLimit() - d.Now()).Truncate(time.Second)
	fmt.Fprintf(&b, "%s of %s left, in the cluster's time\n", scenario.FormatScenarioTime(left), scenario.FormatScenarioTime(d.TimeLimit()))
	most := 0
	list := func(title string, entries []scenario.GradeCriterion, now []runner.ExpectationResult) {
		if len(entries) > 0 {
			b.WriteString(title + "\n")
		}
		for i, g := range entries {
			lost := ""
			if now != nil && now[i].Verdict == runner.VerdictFail {
				lost = "   LOST at " + scenario.FormatScenarioTime(now[i].T)
			}
			fmt.Fprintf(&b, "  %-11s%s%s\n", formatGradeWeight(&g), g.Name, lost)
		}
	}
	list("graded after done", d.scenario.Grade, nil)
	list("deducted if it fails before the cluster is quiet after done", d.scenario.Harm, d.Verdicts())
	for _, g := range d.scenario.Grade {
		most += criterionPoints(&g)
	}
	if most > 0 && !d.options.InExam {
		fmt.Fprintf(&b, "to pass: %s of the %d points\n", formatMillionthsAsPercent(d.passThreshold()), most)
	}
	return b.String()
}

// formatGradeWeight describes the weight of a grade or harm entry: its points, or that it must hold.
func formatGradeWeight(g *scenario.GradeCriterion) string {
	switch {
	case g.Fatal:
		return "must hold"
	case criterionPoints(g) == 1:
		return "1 point"
	}
	return fmt.Sprintf("%d points", criterionPoints(g))
}

// formatMillionthsAsPercent formats a fraction in millionths as a percentage, such as "60%" or "66.6%".
func formatMillionthsAsPercent(millionths int64) string {
	return strings.TrimSuffix(fmt.Sprintf("%d.%d", millionths/10_000, millionths/1000%10), ".0") + "%"
}
