package judge_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"ksim/internal/scenario"
)

var regexpCache = map[string]*regexp.Regexp{}

// cachedRegexp compiles a regular expression and caches the result.
func cachedRegexp(pattern string) *regexp.Regexp {
	if regexpCache[pattern] == nil {
		regexpCache[pattern] = regexp.MustCompile(pattern)
	}
	return regexpCache[pattern]
}

func errorIf(wrong bool, text string) string {
	if wrong {
		return text
	}
	return ""
}

func checkStatedCount(what string, is int, stated string) string {
	return errorIf(strconv.Itoa(is) != stated, fmt.Sprintf("%d %s", is, what))
}

// parseClock parses a time as the UI shows it.
func parseClock(text string) time.Duration {
	t, _ := scenario.ParseScenarioTime(text)
	return t
}

// withinASecond reports whether the actual time matches the time shown, which is in whole seconds.
func withinASecond(shown, is time.Duration) bool { return (shown - is).Abs() <= time.Second }

func formatTimeOrNever(at time.Duration, ok bool) string {
	if !ok {
		return "never"
	}
	return "at " + scenario.FormatScenarioTime(at)
}

// componentOf maps a display name to a program name, such as scheduler to kube-scheduler.
func componentOf(name string) string {
	if name == "API server" {
		return "kube-apiserver"
	}
	return "kube-" + strings.ReplaceAll(name, " ", "-")
}

// expandNameList expands a list such as "worker-1, worker-2 and cp-1..3" into individual names.
func expandNameList(list string) []string {
	var names []string
	for part := range strings.SplitSeq(strings.ReplaceAll(list, " and ", ", "), ", ") {
		if strings.HasSuffix(part, " more") { // skip "N more", which names no machine
			continue
		}
		first, last, ranges := strings.Cut(part, "..")
		n, err := strconv.Atoi(last)
		stem := strings.TrimRight(first, "0123456789")
		from, notNumbered := strconv.Atoi(first[len(stem):])
		if !ranges || err != nil || notNumbered != nil {
			names = append(names, part)
			continue
		}
		for i := from; i <= n; i++ {
			names = append(names, stem+strconv.Itoa(i))
		}
	}
	return names
}
