package experiment

import (
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/cluster/spec"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/shellutils"
)

// ksim's shell accepts more than the script and the real programs do. The checks here reject what would mean something else there.

var (
	// faultValuePattern matches the durations and fractions that the function fault in script.sh reads as ksim does.
	faultValuePattern = regexp.MustCompile(`^(-?([\d.]+(h|m|s|ms|us))+|[\d.]+%?)$`)
	fractionPattern   = regexp.MustCompile(`^[\d.]+%?$`)
	// gnuDurationPattern matches the durations of GNU's sleep and timeout.
	gnuDurationPattern = regexp.MustCompile(`^(?i:inf|infinity|\+?[\d.]+(e[-+]?\d+)?)[smhd]?$`)
)

// unusualFaultWord returns the first word of a valid fault command that the script would misread, or "" if there is none.
func unusualFaultWord(args []string) string {
	verb, words := args[1], args[2:]
	var positional []string
	for i := 0; i < len(words); i++ {
		word := words[i]
		option, value, hasValue := strings.Cut(word, "=")
		switch {
		case word == "--one-way" || word == "--reject":
		case word == "-n" || word == "--namespace":
			i++
		case option == "--namespace":
		case option == "--for" || option == "--jitter" || option == "--p99":
			if !hasValue {
				i++
				value = words[i]
			}
			if !faultValuePattern.MatchString(value) {
				return value
			}
		case strings.HasPrefix(word, "-") && !faultValuePattern.MatchString(word):
			return word
		default:
			positional = append(positional, word)
		}
	}
	pattern := faultValuePattern
	switch verb {
	case "drop-link":
		pattern = fractionPattern
	case "slow-link", "slow-disk", "skew-clock":
	default:
		return ""
	}
	if value := positional[len(positional)-1]; !pattern.MatchString(value) {
		return value
	}
	return ""
}

// checkDurations rejects a duration such as 1m30s for the real sleep or timeout. On the admin machine, the script has its own sleep.
func (w *scriptWriter) checkDurations(c *executedCommand) {
	if len(c.args) < 2 || c.args[0] != "timeout" && c.args[0] != "sleep" {
		return
	}
	isScriptSleep := c.args[0] == "sleep" && c.machine == spec.AdminMachineName
	for i, word := range c.args[1:] {
		value, isAttached := attachedKillAfter(word)
		duration, isDuration := shellutils.ParseSleep(value)
		if isDuration && !gnuDurationPattern.MatchString(value) && (!isScriptSleep || !faultValuePattern.MatchString(value)) {
			w.reportUnsupported(c.step, "the real %s does not accept %s; write %s", c.args[0], value, formatSeconds(duration))
		}
		isOptionValue := isAttached || slices.Contains([]string{"-k", "--kill-after", "-s", "--signal"}, c.args[i])
		if c.args[0] == "timeout" && isDuration && !isOptionValue {
			return // The rest is the command.
		}
	}
}

// attachedKillAfter returns the duration in a word such as --kill-after=5s or -k5s, and true. It returns any other word as it is.
func attachedKillAfter(word string) (value string, isAttached bool) {
	if value, isAttached = strings.CutPrefix(word, "--kill-after="); isAttached {
		return value, true
	}
	return strings.CutPrefix(word, "-k")
}

// checkStateFromEarlierSteps rejects a step with "on" that uses a variable or function of an earlier step on that machine, and adds a
// caveat if an earlier one may have changed the directory or environment. In ksim they share a shell; the script logs in for each.
func (w *scriptWriter) checkStateFromEarlierSteps(step int) {
	steps := w.scenario.Steps
	_, needed := bash.DefinitionsOf(steps[step].Run)
	for i, earlier := range steps[:step] {
		if earlier.Machine != steps[step].Machine || earlier.Background {
			continue
		}
		defined, _ := bash.DefinitionsOf(earlier.Run)
		for _, name := range defined {
			if slices.Contains(needed, name) {
				w.reportUnsupported(step, "it needs %s of %s, but the script logs in to %s anew for each step; define it again, "+
					"or join the steps", name, stepID(i), earlier.Machine)
			}
		}
		if mayChangeProgramContext(earlier.Run) {
			appendUnique(&w.caveats, "the script logs in to %s anew for each step, so the cd, export or source of %s ends with that step. "+
				"In ksim it lasts.", earlier.Machine, stepID(i))
		}
	}
}

// mayChangeProgramContext reports whether a script has a command that changes the working directory or the exported variables.
func mayChangeProgramContext(script string) bool {
	file, err := bash.Parse(script, nil)
	if err != nil {
		return false
	}
	for node := range syntax.Preorder(file) {
		switch node := node.(type) {
		case *syntax.CallExpr:
			if slices.Contains([]string{"cd", "pushd", "source", "."}, commandName(node)) {
				return true
			}
		case *syntax.DeclClause:
			if node.Variant.Value == "export" {
				return true
			}
		}
	}
	return false
}
