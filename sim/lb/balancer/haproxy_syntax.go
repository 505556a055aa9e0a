package balancer

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// This file checks the arguments of HAProxy's harmless keywords, which do not affect the simulation. The rules were compared with HAProxy
// 2.6. The real program has more varied messages for a missing argument.

// haproxySyntax gives the number of arguments that some keywords take.
type haproxySyntax struct {
	keywords         string
	minArgs, maxArgs int
	missingArgHint   string // describes the expected argument, for the error when it is missing
}

var haproxySyntaxes = []haproxySyntax{ // read-only
	{"daemon quiet", 0, 0, ""},
	{"master-worker", 0, 1, ""},
	{"gid id maxconn nbthread retries tune.ssl.default-dh-param uid", 1, 1, "an integer argument"},
	{"ca-base chroot crt-base", 1, 1, "a directory as an argument"},
	{"pidfile", 1, 1, "a file name as an argument"},
	{"error-log-format group log-format log-format-sd node ssl-default-bind-ciphers ssl-default-bind-ciphersuites " +
		"ssl-default-bind-curves user", 1, 1, "an argument"},
	{"description errorfiles log log-tag ssl-default-bind-options stats", 1, unlimitedArgs, "an argument"},
	{"cpu-map", 2, unlimitedArgs, "a process number, followed by a list of CPU ranges"},
	{"errorfile", 2, 2, "<status_code> and <file> as arguments"},
}

// checkArguments checks a line of the global section or a proxy section.
func (h *haproxyParser) checkArguments(words []string) error {
	keyword, value := words[0], argument(words, 1)
	i := slices.IndexFunc(haproxySyntaxes, func(s haproxySyntax) bool { return isOneOf(keyword, s.keywords) })
	if i < 0 || strings.Contains(strings.Join(words, " "), "$") { // environment variables are not expanded
		return nil
	}
	number, err := strconv.Atoi(value)
	switch syntax := haproxySyntaxes[i]; {
	case len(words)-1 < syntax.minArgs:
		return fmt.Errorf("'%s' expects %s.", keyword, syntax.missingArgHint)
	case len(words)-1 > syntax.maxArgs:
		return fmt.Errorf("'%s' cannot handle unexpected argument '%s'.", keyword, words[syntax.maxArgs+1])
	case keyword == "nbthread" && err != nil:
		return fmt.Errorf("'nbthread' passed a missing or unparsable integer value in '%s'", value)
	case keyword == "nbthread" && (number < 1 || number > 64):
		return fmt.Errorf("'nbthread' value must be between 1 and 64 (was %d)", number)
	case keyword == "tune.ssl.default-dh-param" && leadingNumber(value) < 1024:
		return fmt.Errorf("'%s' expects a value >= 1024.", keyword)
	case keyword == "id" && leadingNumber(value) < 1:
		return errors.New("custom id has to be > 0.")
	case keyword == "master-worker" && value != "" && value != "no-exit-on-failure":
		return fmt.Errorf("'%s' only supports 'no-exit-on-failure' option.", keyword)
	case keyword == "stats" && h.section == "global" && !isOneOf(value, "socket maxconn bind-process timeout"):
		return fmt.Errorf("'stats' only supports 'socket', 'maxconn', 'bind-process' and 'timeout' (got '%s')", value)
	case keyword == "stats" && h.section != "global" && !isOneOf(value, haproxyStatsParameters):
		return fmt.Errorf("unknown stats parameter '%s'", value)
	case keyword == "log" && (value != "global" || len(words) > 2 || h.section == "global"):
		return checkLog(words[2:])
	}
	return nil
}

// leadingNumber returns the number at the start of a word, or 0 if there is none. HAProxy ignores the rest of some values.
func leadingNumber(word string) int {
	rest := strings.TrimLeft(word, "0123456789")
	number, _ := strconv.Atoi(strings.TrimSuffix(word, rest))
	return number
}

// checkLog checks the words after the address in a log line: options with a value, a facility, and up to two levels.
func checkLog(words []string) error {
	for len(words) > 1 && isOneOf(words[0], "len format sample") {
		words = words[2:]
	}
	if len(words) == 0 {
		return errors.New("log : expects <address> and <facility> as arguments")
	}
	if !isOneOf(words[0], syslogFacilities) {
		return fmt.Errorf("log : unknown log facility '%s'", words[0])
	}
	if len(words) > 3 {
		return fmt.Errorf("log : cannot handle unexpected argument '%s'", words[3])
	}
	for _, level := range words[1:] {
		if !isOneOf(level, "emerg alert crit err warning notice info debug") {
			return fmt.Errorf("log : unknown optional log level '%s'", level)
		}
	}
	return nil
}
