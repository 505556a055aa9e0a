package judge_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"ksim/internal/scenario"
)

var patterns = map[string]*regexp.Regexp{}

// compiled compiles each regular expression once.
func compiled(pattern string) *regexp.Regexp {
	if patterns[pattern] == nil {
		patterns[pattern] = regexp.MustCompile(pattern)
	}
	return patterns[pattern]
}

func wrongIf(wrong bool, text string) string {
	if wrong {
		return text
	}
	return ""
}

func differs(what string, is int, said string) string {
	return wrongIf(strconv.Itoa(is) != said, fmt.Sprintf("%d %s", is, what))
}

// clockOf reads a time that a sentence names.
func clockOf(text string) time.Duration {
	t, _ := scenario.ReadClock(text)
	return t
}

// near reports whether a time is the one that was shown, in whole seconds.
func near(shown, is time.Duration) bool { return (shown - is).Abs() <= time.Second }

func when(at time.Duration, ok bool) string {
	if !ok {
		return "never"
	}
	return "at " + scenario.Clock(at)
}

// componentOf returns the name of a program: kube-scheduler for scheduler.
func componentOf(name string) string {
	if name == "API server" {
		return "kube-apiserver"
	}
	return "kube-" + strings.ReplaceAll(name, " ", "-")
}

// namesIn takes a list of names apart: worker-1, worker-2 and cp-1..3.
func namesIn(list string) []string {
	var names []string
	for _, part := range strings.Split(strings.ReplaceAll(list, " and ", ", "), ", ") {
		if strings.HasSuffix(part, " more") { // so many are not named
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
